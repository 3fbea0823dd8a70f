"""Runs detectors and other programs for tests and tools. It needs only the standard library."""
import contextlib
import json
import os
import random
import resource
import signal
import socket
import subprocess
import threading
import time
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from typing import Any, Literal, TypeVar

MAX_WAIT = 120  # s; only a broken program reaches it
MIN_REST, MAX_REST = 0.05, 2  # s between two tries of a wait
# Whether a test may assert what the real clock decides, such as a duration. Only soaks may, because they run on a quiet machine.
JUDGES_REAL_TIME = "TESTS_JUDGE_REAL_TIME" in os.environ
SOCKETS = ("heartbeats", "events", "control")
Value = TypeVar("Value")
_port_reservations: list[socket.socket] = []


class Failure(Exception):
    """A program did not do what a script needs to go on."""


class Program(subprocess.Popen[str]):
    """A process whose lines are kept, each with the time at which it was read. If `stdout` is a file, they are those of standard error."""

    def __init__(self, arguments: Sequence[object], stdin: int = subprocess.DEVNULL, stdout: Any = subprocess.PIPE, **options: Any) -> None:
        words = [str(argument) for argument in arguments]
        stderr = subprocess.STDOUT if stdout == subprocess.PIPE else subprocess.PIPE
        super().__init__(words, stdin=stdin, stdout=stdout, stderr=stderr, text=True, errors="replace", **options)
        self.name = " ".join(Path(word).name for word in words[:2])
        self.lines: list[tuple[float, str]] = []
        self._reader = threading.Thread(target=self._read, daemon=True)
        self._reader.start()

    def _read(self) -> None:
        pipe = self.stdout or self.stderr
        assert pipe
        with pipe:
            for line in pipe:
                self.lines.append((time.time(), line.rstrip()))

    def log(self) -> str:
        return "".join(f"{line}\n" for _, line in self.lines)

    def whole_log(self) -> str:
        """Waits until the program and its children have closed their output."""
        until(f"the end of {self.name}", lambda: not self._reader.is_alive())
        return self.log()

    def report(self, count: int) -> str:
        """The command, its status, and its last lines."""
        return "\n  ".join([f"{self.args!r} has status {self.poll()}", *(line for _, line in self.lines[-count:])])

    def line(self, *parts: str) -> str:
        """Waits for the first line that contains one of the parts."""
        return until(repr(parts[0]), lambda: next((line for _, line in self.lines for part in parts if part in line), None), self)

    def ready(self) -> dict[str, str]:
        """The fields of the line with which a service of Phi says that it is ready, in either format of the log."""
        line = self.line("message=ready", '"message":"ready"')
        if line.startswith("{"):
            return dict(json.loads(line))
        return dict(field.split("=", 1) for field in line.split() if "=" in field)

    def send_signal(self, sig: int) -> None:
        """After SIGSTOP, waits until every thread has stopped. On a busy machine, some work on for a while."""
        super().send_signal(sig)
        if sig == signal.SIGSTOP and self.returncode is None:
            os.waitid(os.P_PID, self.pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT)

    def stop(self) -> int:
        """Sends SIGTERM, and returns the exit status."""
        self.terminate()
        until("the end after SIGTERM", lambda: self.poll() is not None, self)
        return self.wait()

    @property
    def cpu_seconds(self) -> float:
        return time.clock_gettime(~self.pid << 3 | 2)  # the clock that clock_getcpuclockid(3) names

    def megabytes(self, kind: str = "Rss") -> float:
        """`Pss` divides shared pages among the processes that use them."""
        return int(Path(f"/proc/{self.pid}/smaps_rollup").read_text().split(f"\n{kind}:")[1].split()[0]) * 1024 / 1e6

    @property
    def descriptors(self) -> int:
        folder = f"/proc/{self.pid}/fd"
        return os.stat(folder).st_size or len(os.listdir(folder))  # the size is the count from Linux 6.2 on


class Workspace(contextlib.ExitStack[Any]):
    """A folder in which programs run. They end with the workspace, and after an exception it prints their last `shown_lines`."""

    def __init__(self, phi: str | Path, folder: Path, environment: Mapping[str, str] = os.environ, shown_lines: int = 5) -> None:
        super().__init__()
        self.phi = str(phi)
        self.folder = folder
        self.environment = environment
        self.shown_lines = shown_lines

    @property
    def environment(self) -> dict[str, str]:
        return {**self._environment, **state_home_in(self.folder)}

    @environment.setter
    def environment(self, variables: Mapping[str, str]) -> None:
        self._environment = variables

    def start(self, *arguments: object, **options: Any) -> Program:
        options.setdefault("env", self.environment)
        program = Program(arguments, cwd=self.folder, **options)
        self.callback(program.wait)
        self.callback(program.kill)
        if self.shown_lines:
            self.push(lambda failure, *_: print(program.report(self.shown_lines)) if failure else None)
        return program

    def output(self, *arguments: object, statuses: Sequence[int] = (0, 1)) -> str:
        """What `phi` prints with these arguments. By default, status 1 is an answer."""
        words = [self.phi, *map(str, arguments)]
        done = subprocess.run(words, cwd=self.folder, env=self.environment, capture_output=True, text=True, check=False)
        if done.returncode not in statuses:
            raise Failure(f"{words} ended with status {done.returncode}: {done.stderr}")
        return done.stdout


class Service:
    """A program that can end, and start again with the same command `line`."""

    def __init__(self, run: Workspace, *line: object, variables: Mapping[str, str] | None = None, starts: bool = True) -> None:
        self.run = run
        self.line = [str(word) for word in line]
        self.environment = {**run.environment, **(variables or {})}
        if starts:
            self.start()

    def start(self) -> None:
        self.program = self.run.start(*self.line, env=self.environment)

    def kill(self) -> None:
        self.program.kill()
        self.program.wait()


class Detector(Service):
    """`phi detect` or `phi gossip`. A start returns when the detector is ready, and `at` then has the fields of that line of its log.

    Unless `endpoints` say otherwise, it serves no HTTP, and its sockets are files that begin with `name`.
    `launcher` replaces the path of `phi`: with another build, or with a command that runs it.
    """

    def __init__(
            self, run: Workspace, *options: object, command: str = "detect", name: str = "detector", launcher: Sequence[object] = (),
            endpoints: Mapping[str, str] | None = None, variables: Mapping[str, str] | None = None, starts: bool = True) -> None:
        self.endpoints = {**socket_files(run.folder, name), "http": "off", **(endpoints or {})}
        addresses = [f"--{kind}={self.endpoints[kind]}" for kind in self.endpoints if kind != "http"]
        addresses += unless_given(f"--http={self.endpoints['http']}", options)
        super().__init__(run, *(launcher or [run.phi]), command, *addresses, *options, variables=variables, starts=starts)

    def start(self) -> None:
        super().start()
        self.at = self.program.ready()

    def phi(self, *arguments: object, statuses: Sequence[int] = (0, 1)) -> str:
        """What a command prints that asks this detector."""
        return self.run.output(*arguments, "--control", self.at["control"], "--timeout=60s", statuses=statuses)


def unless_given(default: str, options: Sequence[object]) -> list[str]:
    """A default such as `--for=1h`, or nothing if the options have that option. Phi refuses an option with two values."""
    names = [str(option).partition("=")[0] for option in options]
    return [] if default.partition("=")[0] in names else [default]


def prioritise(process: int) -> None:
    """Lets a detector that is ready wake on time on a busy machine. Without root, it does nothing.

    A detector that has just woken 10 ms late ignores closed connections. Call this only after the start, which would starve other programs.
    """
    for thread in os.listdir(f"/proc/{process}/task"):
        with contextlib.suppress(PermissionError, ProcessLookupError):
            os.setpriority(os.PRIO_PROCESS, int(thread), -20)


def raise_file_limit() -> None:
    """Lets this process and its children open as many files as the system allows."""
    limit = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (limit, limit))


def socket_files(folder: Path, name: object) -> dict[str, str]:
    return {kind: f"ipc://{folder}/{name}-{kind}" for kind in SOCKETS}


def state_home_in(folder: Path) -> dict[str, str]:
    """The variables that put the default state directories into this folder, and not into the user's home."""
    return {"XDG_STATE_HOME": os.path.abspath(folder / "state-home"), "STATE_DIRECTORY": ""}


def plain_environment() -> dict[str, str]:
    """The environment without the caller's settings of Phi, in which programs search for no invitation."""
    return {name: value for name, value in os.environ.items() if not name.startswith("PHI_")} | {"PHI_INVITATION": "none"}


def until(what: str, find: Callable[..., Value | Literal[False] | None], program: Program | None = None, seconds: float = MAX_WAIT) -> Value:
    """The first true result of `find`. Fails, with the last lines of `program`, if there is none in time or the program has ended.

    It sleeps four times as long as the last try took, so a wait that runs a command takes at most a fifth of a core.
    """
    end = time.monotonic() + seconds
    while True:
        began = time.monotonic()
        if found := find():
            return found
        if began > end:
            raise Failure(f"waited in vain for {what}" + (f": {program.report(20)}" if program else ""))
        if program and program.poll() is not None:
            end = min(end, time.monotonic() + 2)  # its last lines may not be read yet
        time.sleep(min(MAX_REST, max(MIN_REST, 4 * (time.monotonic() - began))))


def free_port() -> int:
    """A TCP port below those that the system gives to connections.

    This process keeps the UDP port of the same number, so no other call, in any process, returns the port before a program binds it.
    """
    reservation = socket.socket(type=socket.SOCK_DGRAM)
    _port_reservations.append(reservation)
    for port in random.sample(range(20_000, 32_000), 1000):
        with socket.socket() as trial, contextlib.suppress(OSError):
            trial.bind(("127.0.0.1", port))
            reservation.bind(("127.0.0.1", port))
            return port
    raise Failure("no port is free on 127.0.0.1")
