"""Records the outcomes that a release gives, and compares those of a later program with them."""
from collections.abc import Iterable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from functools import partial

from harness import JUDGES_REAL_TIME, Failure

from ..build import Build
from ..facts import CHECK, IN_REAL_TIME, Facts, Finding, Rule, broken
from ..release import Interfaces
from ..scripts import Outcome, Script, play
from . import of_leaders, of_subscribers
from .of_leaders import REPORTED, RUNS, STOPPED

ADVICE = "Programs depend on what the release did: restore that behaviour."
# So many runs of a release must agree on an outcome. Of their times, the longest is the promise.
RECORDED_RUNS = 3


def intervals(value: str) -> float | None:
    """None if the value is no time."""
    number, _, unit = value.partition(" ")
    return float(number) if unit == "intervals" else None


def is_not_later(released: str, present: str, tolerance: float) -> bool:
    """A time may be shorter, or longer by `tolerance` intervals. Any other value must stay."""
    before = intervals(released)
    now = intervals(present)
    if before is None or now is None:
        return released == present
    return now <= before + tolerance


def runs_or_is_reported(released: str, present: str) -> bool:
    """A job that ran may wait now, if a receiver is told. A job that did not run is no promise."""
    return released == STOPPED or present in (RUNS, REPORTED)


def still_runs(released: str, present: str) -> bool:
    """A job that did not run is no promise."""
    return released == STOPPED or present == RUNS


# Before a suspicion, the detector may wait for the next heartbeats of other nodes, to rule out a mass silence.
WITHIN_AN_INTERVAL = partial(is_not_later, tolerance=1)
# A better model may move a timeout a little.
IN_VIRTUAL_TIME = partial(is_not_later, tolerance=0.5)


@dataclass(frozen=True)
class Scene:
    script: Script
    keeps: Rule = str.__eq__

    @property
    def name(self) -> str:
        return self.script.__name__.replace("_", "-")

    @property
    def snapshot(self) -> str:
        return f"behaviour/{self.name}"

    def play(self, build: Build, is_timed: bool) -> Outcome:
        """Each section begins with the name of the scene, so that findings and intended breaks name it."""
        outcome = play(build, self.script, is_timed)
        facts = {(f"{self.name}, {section}", thing): value for (section, thing), value in outcome.facts.items()}
        return Outcome(facts, outcome.failure)


SCENES = (
    Scene(of_subscribers.timeouts, IN_VIRTUAL_TIME),
    Scene(of_subscribers.one_node, WITHIN_AN_INTERVAL),
    Scene(of_subscribers.own_program, WITHIN_AN_INTERVAL),
    Scene(of_subscribers.beat_lines, WITHIN_AN_INTERVAL),
    Scene(of_leaders.failover),
    Scene(of_leaders.absence, still_runs),
    Scene(of_leaders.two_commands, runs_or_is_reported),
    Scene(of_leaders.twins),
    Scene(of_leaders.named_jobs),
)


def play_together(build: Build, scenes: list[Scene], is_timed: bool) -> list[Outcome]:
    """Each scene has its own thread, because these scenes do little but wait."""
    with ThreadPoolExecutor(len(SCENES)) as pool:
        return list(pool.map(lambda scene: scene.play(build, is_timed), scenes))


def agreed(scene: Scene, runs: list[Facts]) -> Facts:
    """Fails if the runs differ in more than the tolerance of a time, because a promise must not depend on chance."""
    promised: Facts = {}
    for key in {key for run in runs for key in run}:
        values = [run.get(key, "missing") for run in runs]
        promised[key] = max(values, key=lambda value: intervals(value) or 0)
        is_time = intervals(promised[key]) is not None
        if not all(value == promised[key] or (is_time and scene.keeps(value, promised[key])) for value in values):
            raise Failure(f"the runs of {scene.name} differ in {': '.join(key)}: {values}")
    return promised


def record(build: Build) -> dict[str, Facts]:
    """The outcomes of the scenes, by the names of their snapshots. They include those in real time."""
    # One round after the other, so that the machine is no busier than in a check.
    rounds = [play_together(build, list(SCENES), is_timed=True) for _ in range(RECORDED_RUNS)]
    snapshots = {}
    for scene, *runs in zip(SCENES, *rounds, strict=True):
        for run in runs:
            if run.failure:
                raise Failure(f"{scene.name}: {run.failure}")
        snapshots[scene.snapshot] = agreed(scene, [run.facts for run in runs])
    return snapshots


def compare(scene: Scene, outcome: Outcome, release: Interfaces, is_timed: bool) -> list[Finding]:
    if outcome.failure:
        return [Finding(release.version, CHECK, f"the scene {scene.name}", f"did not reach its end: {outcome.failure}", ADVICE)]
    promised = {key: value for key, value in release.promises(scene.snapshot).items() if is_timed or not key[0].endswith(IN_REAL_TIME)}
    return list(broken(release.version, promised, outcome.facts, ADVICE, scene.keeps))


def check(build: Build, release: Interfaces, scenes: Iterable[Scene] = SCENES) -> list[Finding]:
    """The facts in real time count only on a quiet machine: one that stalls for seconds causes true suspicions of healthy nodes."""
    promised = [scene for scene in scenes if release.promises(scene.snapshot)]
    outcomes = play_together(build, promised, JUDGES_REAL_TIME)
    return [finding for scene, outcome in zip(promised, outcomes, strict=True) for finding in compare(scene, outcome, release, JUDGES_REAL_TIME)]
