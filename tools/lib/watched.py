"""Nodes that several detectors watch, and a reader of the verdicts on them."""
import json
import threading
import time

import zmq
from harness import until
from live import Cable, quantile
from secured import heartbeat


class Nodes:
    """Nodes with a connection to each detector. `is_lost(node, detector)` drops heartbeats. The odd nodes reach the last detector through `cable`."""

    def __init__(self, run, detectors, size, interval):
        self.run, self.interval, self.is_lost = run, interval, lambda node, detector: False
        self.detectors = detectors
        self.starts, self.deaths, self.restarts = {node: (1, 0) for node in range(size)}, {}, set()
        self.round, self.was_late, self.ended = 0, False, threading.Event()
        self.cable = Cable(run, detectors[-1].at["heartbeats"].removeprefix("ipc://"))
        sender = threading.Thread(target=self.send)
        sender.start()
        run.callback(sender.join)
        run.callback(self.ended.set)

    def send(self):
        endpoints = [detector.at["heartbeats"] for detector in self.detectors] + [f"tcp://{self.cable.addresses[0]}"]
        sockets, start = [zmq.Context.instance().socket(zmq.PUB) for _ in endpoints], time.time()
        for socket, endpoint in zip(sockets, endpoints):
            socket.linger, socket.immediate = 0, 1
            socket.connect(endpoint)
        while not self.ended.is_set():
            for node, (incarnation, first) in self.starts.items():
                due = start + (self.round + node / len(self.starts)) * self.interval
                time.sleep(max(0, due - time.time()))
                self.was_late |= time.time() > due + 1
                for number, socket in enumerate(sockets[:-2] + [sockets[node % 2 - 2]]):
                    if (node, incarnation) not in self.deaths and not self.is_lost(node, number):
                        socket.send(heartbeat(f"g/{node}", self.round - first, incarnation, self.interval))
            self.round += 1
        for socket in sockets:
            socket.close()

    def kill(self, count):
        victims = [(node, self.starts[node][0]) for node in self.run.random.sample(list(self.starts), count)]
        self.deaths.update(dict.fromkeys(victims, time.time()))
        return victims

    def restart(self, nodes):
        for node in nodes:
            self.starts[node] = (self.starts[node][0] + 1, self.round)
            self.restarts.add((node, self.starts[node][0]))


class Reader:
    """'phi watch', and what it says about such nodes."""

    def __init__(self, fleet, *options):
        self.fleet, self.parsed = fleet, []
        self.program = fleet.run.start(fleet.run.phi, "watch", "--timeout=2m", *options)

    def events(self, **wanted):
        self.parsed += [{**json.loads(line), "received": at} if line.startswith("{") else {} for at, line in self.program.lines[len(self.parsed):]]
        return [event for event in self.parsed if all(event.get(key) == value for key, value in wanted.items())]

    def suspicions(self):
        return [((int(event["node"]), event["incarnation"]), event["received"]) for event in self.events(group="g", level="suspect", to="suspected")]

    def suspects(self, starts):
        """Whether that is the present verdict on all of them."""
        last = {(int(event["node"]), event["incarnation"]): event["to"] for event in self.events(group="g", level="suspect")}
        return all(last.get(start) == "suspected" for start in starts)

    def restarts(self):
        return [(int(event["node"]), event["numbers"]["new_incarnation"]) for event in self.events(group="g", code="restarted")]

    def until(self, what, find):
        return until(what, find, self.program)

    def summary(self):
        deaths, found = self.fleet.deaths, self.suspicions()
        times = [at - deaths[start] for start, at in found if at > deaths.get(start, at)]
        return (f"{len(times)} of {len(deaths)} deaths after {quantile(times, 0.5):.2f} s (p50), {quantile(times, 0.99):.2f} s (p99); "
                f"{len(found) - len(times)} false suspicions")
