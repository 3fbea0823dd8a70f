"""A scratch folder in which programs of a build run. Nothing here depends on the speed of the machine."""
import contextlib
import json
import shlex
import socket
import subprocess
import tempfile
import time
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any, TypeVar

from . import shapes
from .build import ENVIRONMENT, Build, Failure
from .facts import Facts

# Seconds after which a wait is in vain. Only a broken program reaches it.
PATIENCE = 45
Value = TypeVar("Value")


def until(what: str, attempt: Callable[[], Value | None]) -> Value:
    """The first result that is not None, false, or empty."""
    end = time.monotonic() + PATIENCE
    while not (result := attempt()):
        if time.monotonic() > end:
            raise Failure(f"waited in vain for {what}")
        time.sleep(0.05)
    return result


def free_port() -> int:
    with socket.create_server(("127.0.0.1", 0)) as server:
        return int(server.getsockname()[1])


class Process:
    """A running program, whose output goes to files."""

    def __init__(self, words: Sequence[str | Path], folder: Path, variables: dict[str, str]) -> None:
        self.name = " ".join(Path(word).name for word in words[:2])
        self.output, self.errors = (Path(tempfile.mkdtemp(dir=folder)) / name for name in ("output", "errors"))
        with self.output.open("wb") as output, self.errors.open("wb") as errors:
            self.child = subprocess.Popen(
                words, cwd=folder, env=ENVIRONMENT | variables, stdin=subprocess.DEVNULL, stdout=output, stderr=errors)

    def line(self, *, of: Path | None = None, **wanted: object) -> Any:
        """Waits for a line that is a JSON object with these fields."""
        def search() -> Any:
            has_ended = self.child.poll() is not None
            for line in (of or self.output).read_text().splitlines():
                with contextlib.suppress(ValueError):
                    if shapes.has(value := json.loads(line), wanted):
                        return value
            if has_ended:
                raise Failure(f"{self.name} ended with status {self.child.returncode}: {self.errors.read_text()[-300:].strip()}")
        return until(f"a line with {wanted} from {self.name}", search)

    def wait(self) -> None:
        until(f"the end of {self.name}", lambda: self.child.poll() is not None)

    def stop(self) -> None:
        self.child.terminate()
        try:
            self.child.wait(PATIENCE)
        except subprocess.TimeoutExpired:
            raise Failure(f"{self.name} did not end at SIGTERM") from None

    def kill(self) -> None:
        self.child.kill()
        self.child.wait()


class Stage(contextlib.ExitStack[None]):
    """Its programs end with it. `facts` has what was seen."""

    def __init__(self, build: Build) -> None:
        super().__init__()
        self.build = build
        self.facts: Facts = {}
        self.folder = Path(self.enter_context(tempfile.TemporaryDirectory(prefix="phi-compat-")))

    def launch(self, words: Sequence[str | Path], **variables: str) -> Process:
        process = Process(words, self.folder, variables)
        self.callback(process.kill)
        return process

    def start(self, command: str, **variables: str) -> Process:
        """Starts `phi` with arguments that are quoted as for a shell."""
        return self.launch([self.build.phi, *shlex.split(command)], **variables)

    def attempt(self, command: str, **variables: str) -> subprocess.CompletedProcess[str]:
        try:
            return subprocess.run(
                [str(self.build.phi), *shlex.split(command)], cwd=self.folder, env=ENVIRONMENT | variables,
                stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=4 * PATIENCE, check=False)
        except subprocess.TimeoutExpired:
            raise Failure(f"phi {command} did not end") from None

    def run(self, command: str, **variables: str) -> str:
        """What `phi` prints. Status 1 is an answer."""
        done = self.attempt(command, **variables)
        if done.returncode not in (0, 1):
            raise Failure(f"phi {command} ended with status {done.returncode}: {' '.join(done.stderr.split())[:300]}")
        return done.stdout

    def see(self, section: str, value: Any) -> Any:
        """Notes the keys and types of a JSON value."""
        self.facts.update(shapes.merged(self.facts, shapes.of(section, value)))
        return value

    def see_command(self, command: str, rest: str = "", name: str = "") -> None:
        """Notes what a command prints with --json. `rest` has the arguments that are no part of the section's name."""
        for line in self.run(f"{command} --json {rest}").splitlines():
            self.see(f"phi {name or command} --json", json.loads(line))
