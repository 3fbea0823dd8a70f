"""Real detectors, and programs that use the package. Only a failing test reaches a bound."""
import importlib.util
import os
import subprocess
import sys
import textwrap
import time
from pathlib import Path

import phi_detector as phi
import pytest
import zmq
from harness import SOCKETS, Detector, free_port, until
from phi_detector._core.frames import Announcement, Heartbeat
from time_limits import KEPT_LIMIT

ROOT = Path(__file__).resolve().parents[3]
BOUND = 60  # s
#: With these options, a detector suspects no node that the machine keeps from the CPU.
PATIENT = ("--level=suspect=timeout=1h", "--level=evict=timeout=2h", "--on-close=off", "--hold=off")


def needs(module):
    return pytest.mark.skipif(not importlib.util.find_spec(module), reason=f"needs {module}: run tools/setup --all-tests")


def read(feed, **fields):
    """The events up to the first with these fields."""
    events, end = [], time.monotonic() + BOUND
    while not events or any(getattr(events[-1], name) != value for name, value in fields.items()):
        event = feed.get(timeout=max(0, end - time.monotonic()))
        assert event and time.monotonic() < end, f"no event with {fields} after {events}"
        events.append(event)
    return events


def changes(view, count):
    """The next changes of members, each with its label `port` and its reason."""
    found, end = [], time.monotonic() + BOUND
    while len(found) < count:
        change = view.get(timeout=max(0, end - time.monotonic()))
        assert change and time.monotonic() < end, f"no change after {found}"
        if change.member:
            found.append(f"{change.kind} {change.member.labels.get('port')} {change.reason or ''}".strip())
    return found


class RawNode:
    """Sends single heartbeats of any node, with any incarnation and labels."""

    def __init__(self, bed, *detectors):
        context = bed.stack.enter_context(zmq.Context())
        self.sockets = [bed.stack.enter_context(context.socket(zmq.XPUB)) for _ in detectors]
        self.sequence = 0
        for socket, detector in zip(self.sockets, detectors, strict=True):
            socket.linger = socket.sndhwm = 0
            socket.connect(detector.heartbeats)
            assert socket.poll(1000 * BOUND)

    def beat(self, incarnation, node="w", group="workers", **labels):
        self.sequence += 1
        for socket in self.sockets:
            socket.send(Announcement(group, node, labels).frame(Heartbeat(1, incarnation, self.sequence, time.monotonic_ns())))


def verdicts(events, node):
    return [event.to for event in events if event.node == node and event.to]


def has_ended(process):
    try:
        return Path(f"/proc/{process}/stat").read_text().rpartition(") ")[2].startswith("Z")
    except (FileNotFoundError, ProcessLookupError):
        return True


def wait_until_reading(process):
    """Until the main thread waits in a system call on descriptor 0. Python would not handle a signal that came just before that call."""
    until("the read of standard input", lambda: Path(f"/proc/{process.pid}/syscall").read_text().split()[1:2] == ["0x0"])


class ClientDetector(Detector):
    """Its ports are known before it starts, and stay the same over restarts."""

    def __init__(self, bed, options, host, keys):
        super().__init__(bed.stack, *options, endpoints={kind: f"tcp://{host}:{free_port()}" for kind in SOCKETS}, starts=False)
        self.bed = bed
        self.keys = keys
        self.heartbeats, self.events, self.control = (self.endpoints[kind] for kind in SOCKETS)
        self.client = phi.Client(self.control, timeout=BOUND, **keys)
        self.variables = {"PHI_HEARTBEATS": self.heartbeats, "PHI_EVENTS": self.events, "PHI_CONTROL": self.control}

    def start(self):
        super().start()
        self.run.callback(lambda program: print(program.log()), self.program)  # pytest shows it if the test fails
        return self

    def feed(self, **options):
        options = {"level": "suspect", "start": "beginning"} | self.keys | options
        return self.bed.stack.enter_context(phi.events(endpoint=self.events, control=self.control, **options))

    def state(self, node):
        """None if it does not know the node "group/name"."""
        group, name = node.split("/")
        return next((known["state"] for known in self.client.nodes(group=group) if known.get("node") == name), None)

    def expect_silence(self, node, timeout="1s"):
        """Gives the node a timeout that is longer than its interval, only until it is suspected."""
        self.client.tune("suspect", f"timeout={timeout}", node=node)
        until(f"the suspicion of {node}", lambda: self.state(node) == "suspected")
        self.client.tune("suspect", unset=True, node=node)

    def script(self, code, kept_limit="", **options):
        """A program that finds this detector by the variables. time_limits.py explains `kept_limit`."""
        code = "import asyncio, ctypes, os, signal, sys, time\nimport phi_detector as phi\n" + textwrap.dedent(code)
        environment = os.environ | self.variables | {KEPT_LIMIT: kept_limit}
        return self.bed.start(sys.executable, "-u", "-c", code, env=environment, stdin=subprocess.PIPE, **options)


class Bed:
    def __init__(self, program, folder, stack):
        self.program, self.folder, self.stack = program, folder, stack

    def start(self, *command, stdout=subprocess.PIPE, **options):
        process = self.stack.enter_context(subprocess.Popen(command, cwd=self.folder, stdout=stdout, text=True, **options))
        self.stack.callback(process.kill)
        return process

    def run(self, *arguments):
        return subprocess.check_output([self.program, *arguments], cwd=self.folder, text=True, timeout=BOUND)

    def planned_detector(self, *options, host="127.0.0.1", **keys):
        return ClientDetector(self, options, host, keys)

    def detector(self, *options, **more):
        return self.planned_detector(*options, **more).start()

    def patient_detector(self, *options, **more):
        return self.detector(*PATIENT, *options, **more)
