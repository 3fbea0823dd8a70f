"""Measures what a heartbeat by HTTP costs a detector, beside one by ZeroMQ."""
import json
import selectors
import socket
import tempfile
import threading
import time
import urllib.request
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

from harness import Detector, Workspace, free_port, plain_environment, raise_file_limit

WARM_UP = 15  # s
MEASURED = 20  # s
ZEROMQ = "ZeroMQ, a connection for each node"
KEPT = "HTTP, kept connections"
NEW = "HTTP, a new connection each time"


class Senders:
    """Nodes that each call once a second, evenly spread, without waiting for each other's answers."""

    def __init__(self, port: int, nodes: int, keeps_connections: bool, group: str = "bench") -> None:
        self.port = port
        closing = "" if keeps_connections else "Connection: close\r\n"
        self.requests = [
            f"POST /heartbeat/{group}/node-{number}?every=1s&life=1 HTTP/1.1\r\nHost: localhost\r\nContent-Length: 0\r\n{closing}\r\n".encode()
            for number in range(nodes)]
        self.idle: dict[int, socket.socket] = {}
        self.waiting = selectors.DefaultSelector()
        self.refusals = 0
        self.stop = threading.Event()

    @contextmanager
    def running(self) -> Iterator[None]:
        thread = threading.Thread(target=self.run)
        thread.start()
        try:
            yield
        finally:
            self.stop.set()
            thread.join()

    def run(self) -> None:
        start = time.monotonic()
        sent = 0
        while not self.stop.is_set():
            wait = start + sent / len(self.requests) - time.monotonic()
            if wait > 0:
                time.sleep(wait)
            self.call(sent % len(self.requests))
            sent += 1
            for key, _ in self.waiting.select(0):
                assert isinstance(key.fileobj, socket.socket)
                self.read(key.fileobj, key.data)
        for key in self.waiting.get_map().values():
            assert isinstance(key.fileobj, socket.socket)
            key.fileobj.close()
        for connection in self.idle.values():
            connection.close()

    def call(self, number: int) -> None:
        connection = self.idle.pop(number, None) or socket.create_connection(("127.0.0.1", self.port), timeout=60)
        connection.sendall(self.requests[number])
        self.waiting.register(connection, selectors.EVENT_READ, number)

    def read(self, connection: socket.socket, number: int) -> None:
        self.waiting.unregister(connection)
        answer = connection.recv(4096)
        self.refusals += not answer.startswith(b"HTTP/1.1 200")
        if b"keep-alive" in answer and number not in self.idle:
            self.idle[number] = connection
        else:
            connection.close()


@dataclass
class Result:
    microseconds: float
    heartbeats_per_second: float
    suspicions: int
    refusals: int
    slowest_answer: float  # s


def get(port: int, path: str) -> str:
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(f"http://127.0.0.1:{port}{path}", timeout=60) as answer:
        return str(answer.read().decode())


def heartbeats(port: int) -> int:
    return int(json.loads(get(port, "/api/v1/status"))["heartbeats"]["fresh"])


def seconds_for(port: int, path: str) -> float:
    start = time.monotonic()
    get(port, path)
    return time.monotonic() - start


def measure(run: Workspace, way: str, nodes: int) -> Result:
    port = free_port()
    detector = Detector(run, "--state=state", endpoints={"http": f"127.0.0.1:{port}", "heartbeats": f"tcp://127.0.0.1:{free_port()}"})
    senders = Senders(port, nodes, keeps_connections=way == KEPT)
    if way == ZEROMQ:
        run.start(run.phi, "swarm", "--to", detector.at["heartbeats"], "--nodes", nodes, "--connections", nodes, "--for=1h")
    else:
        run.enter_context(senders.running())
    time.sleep(WARM_UP)
    count_before = heartbeats(port)
    cpu_before = detector.program.cpu_seconds
    time.sleep(MEASURED)
    cpu = detector.program.cpu_seconds - cpu_before
    count = heartbeats(port) - count_before
    slowest = max(seconds_for(port, path) for path in ["/", "/api/v1/overview", "/livez"] * 5)
    suspicions = [line for line in get(port, "/metrics").splitlines() if line.startswith("phi_transitions_total") and 'to="suspected"' in line]
    return Result(cpu / count * 1e6, count / MEASURED, sum(int(float(line.split()[-1])) for line in suspicions), senders.refusals, slowest)


def compare(phi: Path, nodes: int, rounds: int) -> bool:
    """Prints the cheapest round of each way. Returns whether no round had a suspicion or a refusal."""
    raise_file_limit()
    found: dict[str, list[Result]] = {way: [] for way in (ZEROMQ, KEPT, NEW)}
    for way in list(found) * rounds:
        with tempfile.TemporaryDirectory() as folder, Workspace(phi, Path(folder), plain_environment()) as run:
            found[way].append(measure(run, way, nodes))
    reference = min(result.microseconds for result in found[ZEROMQ])
    print(f"{f'{nodes:,} nodes':36}{'µs CPU':>8}{'× ZEROMQ':>10}{'HEARTBEATS/S':>14}{'SUSPICIONS':>12}{'REFUSALS':>10}{'PAGE, /livez MS':>17}")
    for way, results in found.items():
        best = min(results, key=lambda result: result.microseconds)
        print(
            f"{way:36}{best.microseconds:>8.0f}{best.microseconds / reference:>10.1f}{best.heartbeats_per_second:>14,.0f}"
            f"{sum(result.suspicions for result in results):>12}{sum(result.refusals for result in results):>10}"
            f"{max(result.slowest_answer for result in results) * 1000:>17.0f}")
    return not any(result.suspicions or result.refusals for results in found.values() for result in results)
