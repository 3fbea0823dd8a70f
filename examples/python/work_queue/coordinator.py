"""Gives tasks to the living workers, and gives a lost worker's task to another one.

    python3 coordinator.py 100    # squares the numbers from 0 to 99
"""
import asyncio
import sys

import phi_detector as phi
import zmq
import zmq.asyncio


class WorkQueue:
    def __init__(self, numbers: range) -> None:
        self.results: dict[int, int] = {}
        self.waiting: asyncio.Queue[int] = asyncio.Queue()
        for number in numbers:
            self.waiting.put_nowait(number)

    async def follow_workers(self) -> None:
        feeders: dict[phi.Member, asyncio.Task[None]] = {}
        async for change in phi.members(group="workers"):
            if change.kind == "lost" or change.kind == "updated":
                feeders.pop(change.member).cancel()  # puts its task back
            if change.kind == "joined" or change.kind == "updated":
                feeders[change.member] = asyncio.create_task(self.feed(change.member))

    async def feed(self, worker: phi.Member) -> None:
        """Gives the worker one task at a time. It needs no timeout, because Phi says when the worker is gone."""
        with zmq.asyncio.Context.instance().socket(zmq.REQ) as socket:
            socket.linger = 0
            socket.connect(worker.labels["address"])
            while True:
                number = await self.waiting.get()
                try:
                    await socket.send_string(str(number))
                    self.results[number] = int(await socket.recv_string())
                finally:
                    if number not in self.results:
                        self.waiting.put_nowait(number)
                    self.waiting.task_done()

    async def run(self) -> dict[int, int]:
        """Returns when each task has a result."""
        activities = [asyncio.create_task(self.follow_workers()), asyncio.create_task(self.waiting.join())]
        ended, _ = await asyncio.wait(activities, return_when=asyncio.FIRST_COMPLETED)
        for activity in ended:
            activity.result()  # raises its error, if any
        return self.results


if __name__ == "__main__":
    results = asyncio.run(WorkQueue(range(int(sys.argv[1]))).run())
    print(f"{len(results)} tasks are done, and their sum is {sum(results.values())}")
