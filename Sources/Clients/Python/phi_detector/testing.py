"""A real detector for your tests.

    with phi_detector.testing.Detector() as detector:
        ...

Under pytest, put `pytest_plugins = ["phi_detector.testing"]` into conftest.py, and give a test the argument `detector`.
The marker PYTEST_DONT_REWRITE tells pytest that the module may be imported before that.
"""
import contextlib
import os
import random
import shutil
import socket
import subprocess
import sys
import sysconfig
import tempfile
import time
import weakref
from collections.abc import Iterator
from pathlib import Path

from ._client import Client
from ._errors import Error

__all__ = ["Detector"]

_START_TIMEOUT = 60.0  # s
#: Below the ports that the system gives to connections, so that no connection takes one during a restart.
_PORTS = range(20_000, 32_000)


class Detector:
    """Starts `phi detect` on free ports of this machine, with a temporary state directory, and returns when it is ready.

    Within `with`, the environment points to it, so `heartbeat`, `members`, `Client`, and child processes find it without arguments.
    Your own detector, keys, and invitation are hidden meanwhile.

    Args:
        options: Further options of `phi detect`, such as "--config", "phi.yaml".
        timeout: A fixed timeout in seconds for the level "suspect". The level "evict" then gets ten times as much.
        program: The path of `phi`. By default PHI_PROGRAM, the program of this Python environment, or the one in PATH.

    Raises:
        Error: If there is no such program, or it does not start.
    """

    def __init__(self, *options: str, timeout: float | None = None, program: str | os.PathLike[str] | None = None) -> None:
        self._command = [_find_program(program), "detect"]
        self._resources = contextlib.ExitStack()
        self._release = weakref.finalize(self, self._resources.close)
        self._folder = Path(self._resources.enter_context(tempfile.TemporaryDirectory(prefix="phi-")))
        self.heartbeats = self._free_endpoint()
        self.events = self._free_endpoint()
        self.control = self._free_endpoint()
        #: The variables by which a program finds this detector.
        self.environment = {
            "PHI_HEARTBEATS": self.heartbeats, "PHI_EVENTS": self.events, "PHI_CONTROL": self.control, "PHI_INVITATION": "none", "PHI_KEY": "none"}
        self.client = Client(self.control, timeout=_START_TIMEOUT, key="none")
        self._command += [f"--heartbeats={self.heartbeats}", f"--events={self.events}", f"--control={self.control}"]
        given = {option.partition("=")[0] for option in options}
        defaults = {"--http": "off", "--state": f"{self._folder}/state"}
        self._command += [f"{name}={value}" for name, value in defaults.items() if name not in given]
        if timeout is not None:
            self._command += [f"--level=suspect=timeout={timeout:f}s", f"--level=evict=timeout={10 * timeout:f}s"]
        self._command += options
        try:
            self._start()
        except BaseException:
            self.close()
            raise

    @property
    def log(self) -> str:
        """What the detector has logged since its last start."""
        return (self._folder / "log").read_text(errors="replace")

    def kill(self) -> None:
        """Ends the detector like a crash."""
        self.process.kill()
        self.process.wait()

    def restart(self, *, keep_state: bool = True) -> None:
        """Kills the detector if it still runs, and starts it again on the same ports."""
        self.kill()
        if not keep_state:
            shutil.rmtree(self._folder / "state")
        self._start()

    def close(self) -> None:
        """Ends the detector, removes its files, and restores the environment."""
        self._release()

    def __enter__(self) -> "Detector":  # noqa: PYI034 (Python 3.10 lacks Self)
        for name, value in self.environment.items():
            self._resources.callback(_restore_variable, name, os.environ.get(name))
            os.environ[name] = value
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def _start(self) -> None:
        environment = {name: value for name, value in os.environ.items() if not name.startswith("PHI_")}
        with (self._folder / "log").open("wb") as log:
            self.process = subprocess.Popen(self._command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, env=environment)
        self._resources.callback(self.process.wait)
        self._resources.callback(self.process.kill)
        end = time.monotonic() + _START_TIMEOUT
        while not self._answers():
            if self.process.poll() is not None or time.monotonic() > end:
                raise Error(f"{self._command[0]} detect did not start:\n{self.log}")

    def _answers(self) -> bool:
        try:
            Client(self.control, timeout=0.5, key="none").status()
        except Error:
            return False
        return True

    def _free_endpoint(self) -> str:
        """It keeps the UDP port of the same number, so that no other test takes the port while the detector is down."""
        reservation = self._resources.enter_context(socket.socket(type=socket.SOCK_DGRAM))
        for port in random.SystemRandom().sample(_PORTS, 1000):
            with socket.socket() as trial, contextlib.suppress(OSError):
                trial.bind(("127.0.0.1", port))
                reservation.bind(("127.0.0.1", port))
                return f"tcp://127.0.0.1:{port}"
        raise Error("no port is free on 127.0.0.1")


def _find_program(given: str | os.PathLike[str] | None) -> str:
    name = os.fspath(given or os.environ.get("PHI_PROGRAM") or "phi")
    if found := shutil.which(name, path=sysconfig.get_path("scripts")) or shutil.which(name):
        return os.path.abspath(found)
    raise Error(f"cannot find the program {name!r}: install Phi's package or its wheel with the program, or set PHI_PROGRAM to its path")


def _restore_variable(name: str, value: str | None) -> None:
    if value is None:
        os.environ.pop(name, None)
    else:
        os.environ[name] = value


if "pytest" in sys.modules:
    import pytest

    @pytest.fixture
    def detector() -> Iterator[Detector]:
        """A detector with the default settings, for one test."""
        with Detector() as running:
            yield running
            print(running.log)  # pytest shows it if the test fails
