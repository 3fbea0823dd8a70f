"""A scratch folder in which programs of a build run. Nothing here depends on the speed of the machine."""
import contextlib
import json
import shlex
import subprocess
import tempfile
from collections.abc import Sequence
from pathlib import Path
from typing import Any

from harness import Failure, Program, Workspace, state_home_in, until

from . import shapes
from .build import ENVIRONMENT, Build
from .facts import Facts

# Seconds after which a wait for an answer is in vain. Only a broken program reaches it.
PATIENCE = 45
# The same for a command, which may compute: 'phi compare --synthetic' takes minutes without optimisation.
COMMAND_LIMIT = 600


class Process(Program):
    """Its standard output goes to the file `output`, and its log is its standard error."""

    def __init__(self, words: Sequence[str | Path], folder: Path, variables: dict[str, str]) -> None:
        self.output = Path(tempfile.mkdtemp(dir=folder)) / "output"
        with self.output.open("wb") as output:
            super().__init__(words, stdout=output, cwd=folder, env=ENVIRONMENT | state_home_in(folder) | variables)

    def json_line(self, *, in_log: bool = False, **wanted: object) -> Any:
        """Waits for a line that is a JSON object with these fields."""
        def search() -> Any:
            text = self.log() if in_log else self.output.read_text()
            for line in text.splitlines():
                with contextlib.suppress(ValueError):
                    if shapes.has(value := json.loads(line), wanted):
                        return value
        return until(f"a line with {wanted}", search, self)


class Stage(contextlib.ExitStack[None]):
    """Its programs end with it. `facts` has what was seen. Only if it `is_timed` may a script note what the real clock decides."""

    def __init__(self, build: Build, is_timed: bool = False) -> None:
        super().__init__()
        self.is_timed = is_timed
        self.build = build
        self.facts: Facts = {}
        self.folder = Path(self.enter_context(tempfile.TemporaryDirectory(prefix="phi-compat-")))
        self.workspace = self.enter_context(Workspace(build.phi, self.folder, ENVIRONMENT))

    def launch(self, words: Sequence[str | Path], **variables: str) -> Process:
        process = Process(words, self.folder, variables)
        self.callback(process.wait)
        self.callback(process.kill)
        return process

    def start(self, command: str, **variables: str) -> Process:
        """Starts `phi` with arguments that are quoted as for a shell."""
        return self.launch([self.build.phi, *shlex.split(command)], **variables)

    def attempt(self, command: str, **variables: str) -> subprocess.CompletedProcess[str]:
        try:
            return subprocess.run(
                [str(self.build.phi), *shlex.split(command)], cwd=self.folder, env=ENVIRONMENT | state_home_in(self.folder) | variables,
                stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=COMMAND_LIMIT, check=False)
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

    def see_status(self, name: str, command: str, **variables: str) -> int:
        """Notes the exit status of a command."""
        status = self.attempt(command, **variables).returncode
        self.facts["exit status", f"phi {name}"] = str(status)
        return status

    def see_command(self, command: str, rest: str = "", name: str = "") -> None:
        """Notes what a command prints with --json. `rest` has the arguments that are no part of the section's name."""
        for line in self.run(f"{command} --json {rest}").splitlines():
            self.see(f"phi {name or command} --json", json.loads(line))
