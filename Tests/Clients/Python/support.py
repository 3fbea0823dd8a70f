"""Real detectors, and programs that use the package. Only a failing test reaches a bound."""
import os
import subprocess
import sys
import textwrap
import time
from pathlib import Path

import phi_detector as phi
from harness import SOCKETS, Detector, free_port

ROOT = Path(__file__).resolve().parents[3]
BOUND = 60  # s


def read(feed, **fields):
    """The events up to the first with these fields."""
    events, end = [], time.monotonic() + BOUND
    while not events or any(getattr(events[-1], name) != value for name, value in fields.items()):
        event = feed.get(timeout=max(0, end - time.monotonic()))
        assert event and time.monotonic() < end, f"no event with {fields} after {events}"
        events.append(event)
    return events


def verdicts(events, node):
    return [event.to for event in events if event.node == node and event.to]


def has_ended(process):
    try:
        return Path(f"/proc/{process}/stat").read_text().rpartition(") ")[2].startswith("Z")
    except (FileNotFoundError, ProcessLookupError):
        return True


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

    def script(self, code, **options):
        """A program that finds this detector by the variables."""
        code = "import asyncio, ctypes, os, signal, sys, time\nimport phi_detector as phi\n" + textwrap.dedent(code)
        return self.bed.start(sys.executable, "-u", "-c", code, env=os.environ | self.variables, stdin=subprocess.PIPE, **options)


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
