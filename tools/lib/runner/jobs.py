"""Runs commands side by side, prints the whole output of each that fails, and leaves no process behind. It needs Linux."""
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
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path

from .limits import Activity, Limits, Processes

LIBC = ctypes.CDLL(None)
PR_SET_CHILD_SUBREAPER = 36
CLONE_NEWNS, CLONE_NEWNET = 0x20000, 0x40000000
MS_REC, MS_PRIVATE = 0x4000, 0x40000
SIOCSIFFLAGS, IFF_UP = 0x8914, 0x1
STOP_SIGNALS = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)
KEPT_LOGS = 10
PROGRESS_INTERVAL = 10  # s, at the start of a job
LOOK_INTERVAL = 1  # s between two looks at the running jobs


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
    shows_progress: bool = False  # prints its latest line now and then
    harmless_statuses: Collection[int] = ()  # they count as 0


@dataclass
class Outcome:
    job: Job
    status: int
    start: float  # s since the lanes were created
    seconds: float
    processor_seconds: float  # also of the processes that it has started
    busy_share: float  # of its time, in which it wanted the processor
    output: str  # empty if it was shown while the job ran


class Log:
    """A new file for all that a run has to say. The oldest logs in its folder are deleted."""

    def __init__(self, folder: Path) -> None:
        folder.mkdir(parents=True, exist_ok=True)
        self.path = folder / f"{time.strftime('%Y%m%d-%H%M%S', time.gmtime())}-{os.getpid()}.log"
        self.path.touch()
        for old in sorted(folder.glob("*.log"))[:-KEPT_LOGS]:
            old.unlink(missing_ok=True)

    def write(self, text: str, is_shown: bool = False) -> None:
        if is_shown:
            print(text, flush=True)
        with self.path.open("a", encoding="utf-8") as file:
            print(text, file=file)

    def show(self, text: str) -> None:
        self.write(text, is_shown=True)


def isolate() -> bool:
    """Gives this process its own loopback and mounts. Another job then cannot take a port that a test has freed for a restart."""
    if LIBC.unshare(CLONE_NEWNET | CLONE_NEWNS) != 0:
        return False
    LIBC.mount(b"none", b"/", None, MS_REC | MS_PRIVATE, None)
    with socket.socket() as any_socket:
        fcntl.ioctl(any_socket, SIOCSIFFLAGS, struct.pack("16sH22x", b"lo", IFF_UP))
    return True


def set_priority(kind: Kind) -> None:
    """Puts waiting jobs before computing ones. Only root can do that without putting the latter behind all other programs."""
    with contextlib.suppress(PermissionError):
        os.nice(-10)
    if kind is Kind.COMPUTING:
        os.nice(10)


def reset_signals() -> None:
    """Ignored and blocked signals outlast exec, and tests send signals to the programs that they start."""
    if signal.getsignal(signal.SIGHUP) == signal.SIG_IGN:
        # Under nohup, the job must still outlast the terminal, whose SIGHUP goes to the runner's process group.
        os.setpgid(0, 0)
    for number in signal.valid_signals() - {signal.SIGKILL, signal.SIGSTOP}:
        signal.signal(number, signal.SIG_DFL)
    signal.pthread_sigmask(signal.SIG_SETMASK, [])


class Started:
    """A job that runs."""

    def __init__(self, job: Job, output: Path | None, is_alone: bool) -> None:
        self.job, self.output, self.time = job, output, time.monotonic()
        self.is_alone = is_alone
        self.activity = Activity()
        self.exceeded_limit: str | None = None
        self.progress_due = self.time + PROGRESS_INTERVAL
        with output.open("wb") if output else contextlib.nullcontext() as file:
            self.process = subprocess.Popen(
                job.command, stdin=subprocess.DEVNULL, stdout=file, stderr=subprocess.STDOUT, env={**os.environ, **job.environment},
                preexec_fn=self.prepare)  # noqa: PLW1509, since there are no threads

    def prepare(self) -> None:
        reset_signals()
        if self.job.is_isolated:
            isolate()
        if not self.is_alone:
            set_priority(self.job.kind)

    def look(self, processes: Processes, limits: Limits) -> None:
        """Ends the job, with all that it has started, if it has exceeded a limit."""
        process = self.process.pid
        output_bytes = self.output.stat().st_size if self.output else 0
        self.activity.add_look(LOOK_INTERVAL, processes.wants_processor(process), processes.processor_seconds(process), output_bytes)
        self.exceeded_limit = self.exceeded_limit or self.activity.exceeded(limits)
        if self.exceeded_limit:
            for member in processes.family(process):
                with contextlib.suppress(ProcessLookupError):
                    os.kill(member, signal.SIGKILL)

    def text(self) -> str:
        return self.output.read_text(errors="replace") if self.output else ""

    def progress(self, now: float) -> str | None:
        """A line, if one is due. The intervals grow, so that a job of an hour prints fewer than 30 lines."""
        if not self.job.shows_progress or now < self.progress_due:
            return None
        self.progress_due = now + max(PROGRESS_INTERVAL, (now - self.time) / 4)
        lines = [line for line in self.text().splitlines() if line and not line.startswith(("remark: ", "warning: "))]
        latest = lines[-1] if lines else ""
        return f"{self.job.name}: {latest[:120] or 'running'}"


class Lanes:
    """Runs some jobs of each kind at a time. Use it within `no_process_left`."""

    def __init__(self, counts: Mapping[Kind, int], log: Log, limits: Limits | None = None, is_live: bool = False) -> None:
        """Live jobs run one at a time, and print directly instead of into the log."""
        self.counts = counts
        self.log = log
        self.limits = limits
        self.is_live = is_live
        self.start = time.monotonic()
        self.look_due = self.start + LOOK_INTERVAL

    def say(self, text: str, is_shown: bool = True) -> None:
        self.log.write(f"[{time.monotonic() - self.start:6.0f} s] {text}", is_shown)

    def has_room(self, job: Job, running: Collection[Started]) -> bool:
        if self.is_live:
            return not running
        return sum(other.job.kind is job.kind for other in running) < self.counts[job.kind]

    def watch(self, running: Collection[Started]) -> None:
        """Shows the progress of jobs, and applies the limits. Returns when a process has ended."""
        while True:
            now = time.monotonic()
            if self.limits and now >= self.look_due:
                self.look_due = now + LOOK_INTERVAL
                processes = Processes()
                for started in running:
                    started.look(processes, self.limits)
            for started in running:
                if line := started.progress(now):
                    self.say(line)
            if os.waitid(os.P_ALL, 0, os.WEXITED | os.WNOHANG | os.WNOWAIT):
                return
            time.sleep(0.02)

    def run(self, jobs: Sequence[Job]) -> Iterator[Outcome]:
        """Starts the jobs in their order, and yields each when it ends."""
        queue = list(enumerate(jobs))
        running: dict[int, Started] = {}
        with tempfile.TemporaryDirectory() as folder:
            try:
                while queue or running:
                    for number, job in list(queue):
                        if self.has_room(job, running.values()):
                            queue.remove((number, job))
                            self.say(f"started: {job.name}", is_shown=self.is_live or job.shows_progress)
                            output = None if self.is_live else Path(folder, str(number))
                            started = Started(job, output, is_alone=self.is_live or len(jobs) == 1)
                            running[started.process.pid] = started
                    self.watch(running.values())
                    # Also the orphans of jobs: tests wait until a process is gone.
                    process, status, usage = os.wait4(-1, 0)
                    if process in running:
                        yield self.finish(running.pop(process), os.waitstatus_to_exitcode(status), usage.ru_utime + usage.ru_stime)
            except KeyboardInterrupt:
                for started in running.values():
                    self.say("\n".join([f"interrupted: {started.job.name}", *started.text().splitlines()[-10:]]))
                    self.log.write(started.text())
                raise

    def finish(self, started: Started, status: int, processor_seconds: float) -> Outcome:
        started.process.returncode = status
        if status in started.job.harmless_statuses:
            status = 0
        seconds = time.monotonic() - started.time
        # No one waits for the processes that end with their namespace, so only the looks have seen their time.
        processor_seconds = max(processor_seconds, started.activity.processor_seconds)
        # A short job may have had no look.
        busy_share = min(1, max(started.activity.busy_share, processor_seconds / seconds))
        outcome = Outcome(started.job, status, started.time - self.start, seconds, processor_seconds, busy_share, started.text())
        result = f"FAILED {started.exceeded_limit or f'with status {status}'}" if status else "passed"
        self.say(f"{result}: {outcome.job.name}, {outcome.seconds:.0f} s, {processor_seconds:.0f} s of processor time")
        if outcome.output:
            self.log.write(outcome.output.rstrip(), is_shown=status != 0)
        return outcome


@contextlib.contextmanager
def no_process_left() -> Iterator[None]:
    """Ends all processes that were started inside, also those in other sessions. Each stop signal acts like Ctrl-C."""
    # This process then inherits the children of each one that ends.
    LIBC.prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)
    signal.signal(signal.SIGCHLD, signal.SIG_DFL)  # if it is ignored, the system discards exit statuses
    for number in STOP_SIGNALS:
        if number == signal.SIGINT or signal.getsignal(number) != signal.SIG_IGN:
            signal.signal(number, signal.default_int_handler)
    try:
        yield
    finally:
        blocked = signal.pthread_sigmask(signal.SIG_BLOCK, STOP_SIGNALS)
        while left := Processes().children[os.getpid()]:
            for process in left:
                os.kill(process, signal.SIGKILL)
            for process in left:
                os.waitpid(process, 0)
        signal.pthread_sigmask(signal.SIG_SETMASK, blocked)
