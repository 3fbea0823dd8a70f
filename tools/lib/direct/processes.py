"""The programs of one measurement, and what they use."""
import os
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path

from harness import Failure, Program, Workspace, plain_environment, until


@dataclass(frozen=True)
class Process:
    name: str
    child: Program
    output: Path

    def memory(self) -> int:
        """Resident bytes without the code, and without the kernel's buffers."""
        return int(Path(f"/proc/{self.child.pid}/status").read_text().split("RssAnon:")[1].split()[0]) * 1024

    def write(self, line: str) -> None:
        assert self.child.stdin
        with suppress(BrokenPipeError):  # 'check' reports why it ended
            os.write(self.child.stdin.fileno(), f"{line}\n".encode())

    def check(self) -> None:
        if self.child.poll() is not None:
            lines = (self.child.whole_log() or self.output.read_text(errors="replace")).splitlines()
            raise Failure(": ".join([f"{self.name} ended with status {self.child.returncode}", *lines[-1:]]))

    def wait_for(self, port: int) -> None:
        """Returns when the port is open. It does not connect, since a detector would take that for a node."""
        listening = f":{port:04X} 00000000:0000 0A"
        until(f"port {port} of {self.name}", lambda: listening in Path("/proc/net/tcp").read_text(), self.child)
        time.sleep(0.5)  # until it has started all its threads


@dataclass(frozen=True)
class Counter:
    """The reader of 'open_counter' in shared.h."""
    path: Path

    def read(self) -> int:
        return int.from_bytes(self.path.read_bytes(), sys.byteorder)


class Stage:
    """A folder, and the processes that run in it."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.workspace = Workspace("phi", folder, plain_environment(), shown_lines=0)
        self.processes: list[Process] = []

    def file(self, content: bytes = b"") -> Path:
        descriptor, path = tempfile.mkstemp(dir=self.folder)
        with open(descriptor, "wb") as file:
            file.write(content)
        return Path(path)

    def counter(self) -> Counter:
        return Counter(self.file(bytes(8)))

    def start(self, name: str, *command: object) -> Process:
        output = self.file()
        with output.open("w") as stdout:
            child = self.workspace.start(*command, stdin=subprocess.PIPE, stdout=stdout)
        self.processes.append(Process(name, child, output))
        return self.processes[-1]

    def sleep_until(self, instant: float) -> None:
        """On the monotonic clock. Fails as soon as a process has ended."""
        while True:
            for process in self.processes:
                process.check()
            if (left := instant - time.monotonic()) <= 0:
                return
            time.sleep(min(left, 1))


@contextmanager
def new_stage() -> Iterator[Stage]:
    with tempfile.TemporaryDirectory() as folder:
        stage = Stage(Path(folder))
        try:
            yield stage
        finally:
            # Receivers were started first, and end first: the side that closes keeps its ports for a minute, and they have only one.
            for process in stage.processes:
                process.child.kill()
                process.child.wait()
            stage.workspace.close()
