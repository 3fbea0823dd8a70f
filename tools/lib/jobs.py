"""Runs commands side by side, prints the output of each whole, and leaves no process behind. It needs Linux."""
import contextlib
import ctypes
import enum
import fcntl
import os
import signal
import socket
import struct
import subprocess
import tempfile
import time
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path

LIBC = ctypes.CDLL(None)
PR_SET_CHILD_SUBREAPER = 36
CLONE_NEWNS, CLONE_NEWNET = 0x20000, 0x40000000
MS_REC, MS_PRIVATE = 0x4000, 0x40000
SIOCSIFFLAGS, IFF_UP = 0x8914, 0x1
STOP_SIGNALS = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)


class Kind(enum.Enum):
    """What a job does most of the time. Each kind has its own lanes."""

    WAITING = "waiting"  # for timers and other processes, and must not be kept from the processor
    COMPUTING = "computing"  # with the processor time that the waiting jobs leave


@dataclass
class Job:
    name: str
    command: Sequence[str | Path]
    kind: Kind = Kind.WAITING
    environment: Mapping[str, str] = field(default_factory=dict)  # in addition to that of this process
    is_isolated: bool = False  # with its own ports and mounts, if this user may have them


@dataclass
class Outcome:
    job: Job
    status: int
    start: float  # s since the lanes were created
    seconds: float
    processor_seconds: float  # also of the processes that it waited for
    output: str  # empty if it was shown while the job ran


def isolate() -> bool:
    """Gives this process its own loopback and mounts. Another job then cannot take a port that a test has freed for a restart."""
    if LIBC.unshare(CLONE_NEWNET | CLONE_NEWNS) != 0:
        return False
    LIBC.mount(b"none", b"/", None, MS_REC | MS_PRIVATE, None)
    with socket.socket() as any_socket:
        fcntl.ioctl(any_socket, SIOCSIFFLAGS, struct.pack("16sH22x", b"lo", IFF_UP))
    return True


class Started:
    """A job that runs."""

    def __init__(self, job: Job, output: Path | None, limit: int) -> None:
        self.job, self.output, self.limit, self.time = job, output, limit, time.monotonic()
        with output.open("wb") if output else contextlib.nullcontext() as file:
            self.process = subprocess.Popen(
                job.command, stdin=subprocess.DEVNULL, stdout=file, stderr=subprocess.STDOUT, env={**os.environ, **job.environment},
                preexec_fn=self.prepare)  # noqa: PLW1509, since there are no threads

    def prepare(self) -> None:
        if self.job.is_isolated:
            isolate()
        if self.job.kind is Kind.COMPUTING and self.output:
            os.nice(10)
        signal.alarm(self.limit)  # it outlasts exec, and ends the program

    def text(self) -> str:
        return self.output.read_text(errors="replace") if self.output else ""


class Lanes:
    """Runs some jobs of each kind at a time. Use it within `no_process_left`."""

    def __init__(self, counts: Mapping[Kind, int], limit: int = 0) -> None:
        """A job is ended after `limit` seconds; with 0, never."""
        self.counts, self.limit, self.start = counts, limit, time.monotonic()

    def say(self, text: str) -> None:
        print(f"[{time.monotonic() - self.start:6.0f} s] {text}", flush=True)

    def run(self, jobs: Sequence[Job]) -> Iterator[Outcome]:
        """Starts the jobs in their order, and yields each when it ends. A single job prints while it runs."""
        queue = list(enumerate(jobs))
        running: dict[int, Started] = {}
        with tempfile.TemporaryDirectory() as folder:
            try:
                while queue or running:
                    for number, job in list(queue):
                        if sum(other.job.kind is job.kind for other in running.values()) < self.counts[job.kind]:
                            queue.remove((number, job))
                            self.say(f"started: {job.name}")
                            started = Started(job, Path(folder, str(number)) if len(jobs) > 1 else None, self.limit)
                            running[started.process.pid] = started
                    # Also the orphans of jobs: tests wait until a process is gone.
                    process, status, usage = os.wait4(-1, 0)
                    if process in running:
                        yield self.finish(running.pop(process), os.waitstatus_to_exitcode(status), usage.ru_utime + usage.ru_stime)
            except KeyboardInterrupt:
                for started in running.values():
                    self.say("\n".join([f"interrupted: {started.job.name}", *started.text().splitlines()[-10:]]))
                raise

    def finish(self, started: Started, status: int, processor_seconds: float) -> Outcome:
        started.process.returncode = status
        outcome = Outcome(started.job, status, started.time - self.start, time.monotonic() - started.time, processor_seconds, started.text())
        result = {0: "passed", -signal.SIGALRM: "FAILED at its time limit"}.get(status, f"FAILED with status {status}")
        self.say(f"{result}: {outcome.job.name}, {outcome.seconds:.0f} s, {processor_seconds:.0f} s of processor time\n{outcome.output}".rstrip())
        return outcome


def children() -> Iterator[int]:
    for path in Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(OSError):
            if int((path / "stat").read_bytes().rpartition(b")")[2].split()[1]) == os.getpid():
                yield int(path.name)


@contextlib.contextmanager
def no_process_left() -> Iterator[None]:
    """Ends all processes that were started inside, also those in other sessions. Each stop signal acts like Ctrl-C."""
    # This process then inherits the children of each one that ends.
    LIBC.prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)
    for number in STOP_SIGNALS:
        if number == signal.SIGINT or signal.getsignal(number) != signal.SIG_IGN:
            signal.signal(number, signal.default_int_handler)
    try:
        yield
    finally:
        blocked = signal.pthread_sigmask(signal.SIG_BLOCK, STOP_SIGNALS)
        while left := list(children()):
            for process in left:
                os.kill(process, signal.SIGKILL)
            for process in left:
                os.waitpid(process, 0)
        signal.pthread_sigmask(signal.SIG_SETMASK, blocked)
