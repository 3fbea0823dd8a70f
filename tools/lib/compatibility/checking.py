"""Compares a build with what the releases promised. Each job is one part of that, and returns its findings."""
import re
from collections.abc import Callable, Iterator
from functools import partial
from pathlib import Path

from harness import JUDGES_REAL_TIME

from . import (
    breaks,
    commands,
    configuration,
    layouts,
    python_api,
    shapes,
    stored,
    swift_api,
    words,
)
from .behaviour import promises
from .build import Build
from .facts import CHECK, Facts, Finding, broken
from .release import Interfaces, Release
from .scenes import of_detector
from .scripts import (
    SCENES,
    SLOW,
    SURPRISES,
    Outcome,
    Script,
    play,
    side_by_side,
    snapshot_of,
)
from .upgrades import killed_starts

# A pattern for the keys that an answer has only if the detector has learned gaps. That depends on the speed of the machine.
LEARNED = re.compile(r".*\.(arrivals\[\]|calibration\[\]|histogram\[\]|gaps_seconds\[\]|jitter_seconds|after_day|timeout_reason)([.\[].*)?")
Job = Callable[[], list[Finding]]
KEEP = "The manual of that release shows it, so programs may depend on it."
READ = "Keep reading what the release stored: a layout that changes needs the next number, and the old one its own branch."


def check_commands(build: Build, release: Interfaces) -> list[Finding]:
    return compare_commands(release, commands.observe(build))


def compare_commands(release: Interfaces, present: Facts) -> list[Finding]:
    return list(broken(release.version, release.promises("commands"), present, KEEP, commands.keeps))


def check_configuration(build: Build, release: Interfaces) -> list[Finding]:
    return list(broken(release.version, release.promises("configuration"), configuration.observe(build, release.configuration), KEEP))


def check_words(source: Path, release: Interfaces) -> list[Finding]:
    return list(broken(release.version, release.promises("words"), words.observe(source), KEEP))


def check_swift(build: Build, release: Interfaces) -> list[Finding]:
    return list(swift_api.check(swift_api.Modules.of(build), release.version, release.promises("swift")))


def check_python(folder: Path, release: Interfaces) -> list[Finding]:
    return list(broken(release.version, release.promises("python"), python_api.observe(str(folder)), KEEP))


def check_layouts(build: Build, releases: list[Release]) -> list[Finding]:
    present = layouts.observe(build)
    return [finding for release in releases for finding in layouts.check(release.version, release.promises("layouts"), present, build.source)]


def check_scene(build: Build, release: Interfaces, scene: Script) -> list[Finding]:
    return compare_scene(release, scene, play(build, scene, JUDGES_REAL_TIME))


def compare_scene(release: Interfaces, scene: Script, outcome: Outcome) -> list[Finding]:
    if outcome.failure:
        return [stopped(release.version, f"the script {scene.__name__}", outcome.failure)]
    promised = release.promises(snapshot_of(scene))
    if scene in (of_detector.requests, of_detector.web) and not JUDGES_REAL_TIME:
        promised = {key: value for key, value in promised.items() if key in outcome.facts or not LEARNED.fullmatch(key[1])}
    findings = list(broken(release.version, promised, outcome.facts, KEEP, shapes.keeps))
    # An object that is gone stands for its keys.
    gone = tuple(finding.name + separator for finding in findings for separator in ".[")
    return [finding for finding in findings if not finding.name.startswith(gone)]


def check_fixture(build: Build, release: Release, fixture: Path, observe: Callable[..., None] = stored.observe) -> list[Finding]:
    promised: Facts = {key: value for key, value in release.promises("stored").items() if key[0] == fixture.name}
    promised = stored.without_adaptive_deadlines(promised)
    outcome = play(build, partial(observe, fixture=fixture))
    if outcome.failure:
        return [Finding(release.version, fixture.name, f"the fixture {fixture.relative_to(release.root)}", f"does not open: {outcome.failure}", READ)]
    due = stored.with_labels_of_events(stored.still_due(promised, release.fixtures), release.fixtures)
    return list(broken(release.version, due, outcome.facts, READ))


def stopped(version: str, part: str, reason: str) -> Finding:
    return Finding(version, CHECK, part, f"did not reach its end: {reason}", "It worked with the release: find the change that stops it.")


def jobs(build: Build, releases: list[Release]) -> Iterator[tuple[str, Job]]:
    """Each with the name of its part."""
    last = Interfaces(releases[-1].version, releases[-1].root)
    yield "behaviour", partial(promises.check, build, last)
    for scene in SCENES:
        yield scene.__name__, partial(check_scene, build, last, scene)
    yield "swift", partial(check_swift, build, last)
    yield "configuration", partial(check_configuration, build, last)
    for release in releases:
        for fixture in stored.present_in(release.fixtures):
            yield "stored", partial(check_fixture, build, release, fixture)
            for seed in killed_starts.SEEDS if fixture.name in killed_starts.FIXTURES else ():
                yield "killed-starts", partial(check_fixture, build, release, fixture, partial(killed_starts.observe, seed=seed))
    yield "python", partial(check_python, build.source / python_api.FOLDER, last)
    yield "layouts", partial(check_layouts, build, releases)
    yield "commands", partial(check_commands, build, last)
    yield "words", partial(check_words, build.source, last)
    yield "seals", lambda: [finding for sealed in (*releases, last) for finding in sealed.changed_files()]


def check(build: Build, releases: list[Release], parts: list[str], intended: list[breaks.Break]) -> list[Finding]:
    """All parts but the slow ones if none is named. Each part that can have intended breaks is one job."""
    version = releases[-1].version

    def guarded(part: str, job: Job) -> list[Finding]:
        try:
            return list(breaks.unexplained(version, part, job(), intended))
        except SURPRISES as error:
            return [stopped(version, part, str(error))]
    chosen = [partial(guarded, part, job) for part, job in jobs(build, releases) if part in parts or not (parts or part in SLOW)]
    return sorted({finding for findings in side_by_side(chosen) for finding in findings})
