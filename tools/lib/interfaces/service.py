"""The interfaces of a running detector. A row has the time of the detector and of the programs that ask it, until it is idle again."""
import contextlib
import http.client
import json
import signal
import sys
import time
import zlib
from collections.abc import Iterator, Sequence
from typing import Any

import zmq
from harness import Failure, Workspace, until
from secured import heartbeat
from served import HTTPDetector, Listener

from .table import Table, cpu_of_children

GOODBYE, FAILURE = 1, 4  # flags of a frame
NODES_PER_GROUP = 100
MEMBERS = """
import sys, phi_detector
next(change for change in phi_detector.members(control=sys.argv[1]) if change.kind == "live")
"""
PYTHON_NODES = """
import sys, phi_detector
nodes = [phi_detector.heartbeat("python", f"worker-{number}", every=600, to=sys.argv[1]) for number in range(int(sys.argv[2]))]
"""


def names(count: int) -> list[str]:
    return [f"service-{number // NODES_PER_GROUP}/pod-{number * 2654435761 % 16 ** 8:08x}" for number in range(count)]


class Site:
    """A detector that admits new nodes at any rate. Its nodes have labels, and send so rarely that it is idle between two measurements."""

    def __init__(self, run: Workspace, table: Table, size: int, unit: str) -> None:
        self.run, self.table, self.size, self.unit = run, table, size, unit
        self.configure()
        self.detector = HTTPDetector(run, "--config=phi.yaml", "--state=state", tokens={"operator": "pause"})
        self.sender: zmq.Socket[bytes] = run.enter_context(zmq.Context.instance().socket(zmq.XPUB))
        self.sender.linger, self.sender.sndhwm = 0, 0
        self.sender.connect(self.detector.at["heartbeats"])
        self.sender.recv()
        self.sequence = 0
        self.background = 0.0  # the share of a core that the detector uses without being asked

    def configure(self, **keys: Any) -> None:
        (self.run.folder / "phi.yaml").write_text(json.dumps({"limits": {"new_nodes": "off"}, **keys}))

    def send(self, nodes: Sequence[str], flags: int = 0) -> None:
        self.sequence += 1
        for name in nodes:
            machine = zlib.crc32(name.encode()) % (self.size // 8 + 1)
            labels = json.dumps({"host": f"machine-{machine}", "zone": "abc"[machine % 3]}).encode()
            self.sender.send(heartbeat(name, self.sequence, flags=flags, labels=labels))

    def admit(self, nodes: Sequence[str]) -> None:
        for _ in range(3):
            self.send(nodes)
        until("the nodes", lambda: self.detector.get("status")["nodes"] >= len(nodes), self.detector.program)

    def wait_until_idle(self) -> None:
        """A detector spreads the saving of many nodes over minutes. So after a quarter of a minute, what is left is its background."""
        limit = max(0.02, 1.3 * self.background)
        for _ in range(25):
            before = self.detector.program.cpu_seconds
            time.sleep(0.6)
            self.background = (self.detector.program.cpu_seconds - before) / 0.6
            if self.background < limit:
                return

    @contextlib.contextmanager
    def row(self, name: str, answer_grows: bool = True) -> Iterator[None]:
        before = cpu_of_children() + self.detector.program.cpu_seconds
        start, background = time.monotonic(), self.background
        yield
        self.wait_until_idle()
        seconds = cpu_of_children() + self.detector.program.cpu_seconds - before
        seconds -= min(background, self.background) * (time.monotonic() - start)
        self.table.add(name, self.size, self.unit, max(0, seconds), answer_grows)

    def command(self, *words: str, answer_grows: bool = True, name: str = "") -> None:
        with self.row(name or " ".join(["phi", *words]), answer_grows):
            self.detector.phi(*words)

    def reload(self, name: str, **keys: Any) -> None:
        self.configure(**keys)
        with self.row(name):
            self.detector.program.send_signal(signal.SIGHUP)

    def call(self, method: str, requests: Sequence[tuple[str, object]]) -> None:
        """Sends each path with its body, one after the other on one connection."""
        with contextlib.closing(http.client.HTTPConnection(self.detector.address, timeout=120)) as connection:
            for path, body in requests:
                connection.request(method, path, json.dumps(body) if body else None, self.detector.headers(body and "operator"))
                response = connection.getresponse()
                answer = response.read()
                if response.status != 200:
                    raise Failure(f"{path} has the status {response.status}: {answer!r}")

    def python(self, program: str, *arguments: object) -> None:
        process = self.run.start(sys.executable, "-c", program, *arguments)
        if process.wait() != 0:
            raise Failure(process.report(10))


def fleet(run: Workspace, table: Table, size: int) -> None:
    site = Site(run, table, size, "nodes")
    nodes = names(size)
    with site.row("new nodes are admitted and saved"):
        site.admit(nodes)
    site.command("status", nodes[0], answer_grows=False, name="phi status NODE")
    site.command("explain", nodes[0], answer_grows=False, name="phi explain NODE")
    site.command("history", nodes[0], answer_grows=False, name="phi history NODE")
    for line in ("status --group=service-1", "pause --list", "incidents", "pause --group=service-1 --for=1h", "resume --group=service-1"):
        site.command(*line.split(), answer_grows=False)
    for line in ("status", "status --all --json", "top --once", "history", "history --availability", "tune --suggest", "tune --what-if=after=5x",
                 "tune after=4x", "backup saved"):
        site.command(*line.split())
    with site.row("phi restore"):
        run.output("restore", "saved", "--state=restored")
    for path, answer_grows in (("/metrics", True), ("/api/v1/status", False), ("/api/v1/overview", True), ("/api/v1/availability", True)):
        with site.row(f"GET {path}", answer_grows):
            site.call("GET", [(path, None)])
    with site.row("Python: all members"):
        site.python(MEMBERS, site.detector.at["control"])
    with site.row("a tenth of the nodes fail, and alert"):
        site.send(nodes[::10], FAILURE)
        until("an incident", lambda: site.detector.get("incidents")["open"], site.detector.program)
    site.command("status", name="phi status, after those failures")
    site.command("incidents", name="phi incidents, after those failures")
    site.command("forget", "--state=suspected")
    with site.row("a tenth of the nodes leave"):
        site.send(nodes[1::10], GOODBYE)
    site.command("pause", "*", "--for=1h")
    site.command("resume", "*")
    site.detector.kill()
    site.detector.start()
    site.wait_until_idle()
    table.add("restart after SIGKILL", size, site.unit, site.detector.program.cpu_seconds)


def single_nodes(run: Workspace, table: Table, size: int) -> None:
    site = Site(run, table, size, "nodes")
    nodes = names(size)
    with site.row("first heartbeats by HTTP"):
        site.call("GET", [(f"/heartbeat/{name}?every=1h", None) for name in nodes])
    with site.row("first pings of jobs"):
        site.call("GET", [(f"/beat/jobs-{name}?every=1h", None) for name in nodes])
    for request in ("pause-alerts", "pause"):
        with site.row(f"POST {request} for each node"):
            site.call("POST", [(f"/api/v1/{request}", {"node": name, "seconds": 3600}) for name in nodes])
    site.reload("a policy for each node", nodes={name: {"levels": {"suspect": "after=5x"}} for name in nodes})
    site.reload("a maintenance window for each node", maintenance=[{"node": name, "cron": "0 * * * *", "for": "2h"} for name in nodes])
    site.command("pause", "--list", name="phi pause --list, during those windows")


def python_nodes(run: Workspace, table: Table, size: int) -> None:
    site = Site(run, table, size, "nodes")
    with site.row("Python: nodes in one process start and leave"):
        site.python(PYTHON_NODES, site.detector.at["heartbeats"], size)


def listeners(run: Workspace, table: Table, size: int) -> None:
    site = Site(run, table, size, "listeners")
    nodes = names(400)
    site.admit(nodes)
    for part, (name, query) in enumerate({"events": "", "members": "view=members"}.items()):
        streams = [Listener(site.detector, query).response for _ in range(size)]
        for stream in streams:
            next(line for line in stream if line == b"event: live\n" or b'"live"' in line)
        with site.row(f"200 goodbyes to listeners of {name}"):
            site.send(nodes[part::2], GOODBYE)
            last = nodes[part::2][-1].partition("/")[2].encode()
            for stream in streams:
                next(line for line in stream if last in line)
