"""The programs of one measurement, and what they use."""
import os
import socket
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path

START_SECONDS = 60


class Failure(Exception):
    """The run has no valid result. The text says why."""


@dataclass(frozen=True)
class Process:
    name: str
    child: subprocess.Popen[bytes]
    output: Path
    errors: Path

    def processor_seconds(self) -> float:
        """Of all its threads. The clock is that of clock_getcpuclockid(3), which Python lacks: /proc counts only hundredths."""
        return time.clock_gettime(~self.child.pid << 3 | 2)

    def memory(self) -> int:
        """Resident bytes without the code, and without the kernel's buffers."""
        return int(Path(f"/proc/{self.child.pid}/status").read_text().split("RssAnon:")[1].split()[0]) * 1024

    def descriptors(self) -> int:
        folder = f"/proc/{self.child.pid}/fd"
        return os.stat(folder).st_size or len(os.listdir(folder))  # the size is the count from Linux 6.2 on

    def write(self, line: str) -> None:
        assert self.child.stdin
        with suppress(BrokenPipeError):  # 'check' reports why it ended
            self.child.stdin.write(f"{line}\n".encode())

    def check(self) -> None:
        if self.child.poll() is not None:
            lines = (self.errors.read_text(errors="replace") or self.output.read_text(errors="replace")).splitlines()
            raise Failure(": ".join([f"{self.name} ended with status {self.child.returncode}", *lines[-1:]]))

    def wait_for(self, port: int) -> None:
        """Returns when the port is open. It does not connect, since a detector would take that for a node."""
        listening = f":{port:04X} 00000000:0000 0A"
        end = time.monotonic() + START_SECONDS
        while listening not in Path("/proc/net/tcp").read_text():
            self.check()
            if time.monotonic() > end:
                raise Failure(f"{self.name} did not open port {port} within {START_SECONDS} s")
            time.sleep(0.05)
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
        self.processes: list[Process] = []

    def file(self, content: bytes = b"") -> Path:
        descriptor, path = tempfile.mkstemp(dir=self.folder)
        with open(descriptor, "wb") as file:
            file.write(content)
        return Path(path)

    def counter(self) -> Counter:
        return Counter(self.file(bytes(8)))

    def start(self, name: str, *command: object) -> Process:
        output, errors = self.file(), self.file()
        with output.open("w") as stdout, errors.open("w") as stderr:
            child = subprocess.Popen(
                list(map(str, command)), bufsize=0, stdin=subprocess.PIPE, stdout=stdout, stderr=stderr, cwd=self.folder, env=plain_environment())
        self.processes.append(Process(name, child, output, errors))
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
                process.child.communicate()


def plain_environment() -> dict[str, str]:
    """Without settings of Phi, so that the defaults are measured."""
    return {name: value for name, value in os.environ.items() if not name.startswith("PHI_")}


def free_port() -> int:
    with socket.create_server(("127.0.0.1", 0)) as server:
        return int(server.getsockname()[1])
