"""Kills the start that migrates a release's state folder, again and again. The folder must then still open whole."""
import json
import random
import shlex
import shutil
import signal
from pathlib import Path

from harness import Detector, Failure, until

from .. import stored
from ..peers import StagedDetector
from ..stage import Stage

FIXTURES = ("stopped", "killed", "backup")
SEEDS = range(3)


def is_killed(stage: Stage, options: list[str], writes: int) -> bool:
    """Starts a detector that strace kills at one of its writes. False if the detector was ready before that."""
    if not (strace := shutil.which("strace")):
        raise Failure("strace is missing: run 'tools/setup --all-tests'")
    injection = f"--inject=pwrite64:signal=KILL:when={writes}"
    launcher = [strace, "--daemonize", "--follow-forks", "--trace=pwrite64", injection, "--output=/dev/null", stage.build.phi]
    line = Detector(stage.workspace, *options, name="killed", launcher=launcher, starts=False).line
    program = stage.launch(line)
    until("the start or the kill", lambda: program.poll() is not None or "message=ready" in program.log())
    program.kill()
    if program.wait() != -signal.SIGKILL:
        raise Failure(program.report(5))
    return "message=ready" not in program.whole_log()


def observe(stage: Stage, fixture: Path, seed: int) -> None:
    command = stored.prepare_state(stage, fixture)
    options = shlex.split(command)[1:]
    chance = random.Random(seed)
    kills = 0
    # SQLite needs two writes for each page. The range grows, so that the largest transaction ends too.
    while is_killed(stage, options, writes=chance.randint(1, 10 + 4 * kills)):
        kills += 1
    if not kills:
        raise Failure("the first start was not killed")
    for thing, value in stored.find_state(StagedDetector(stage, command), fixture).items():
        stage.facts[fixture.name, thing] = json.dumps(value, sort_keys=True)
