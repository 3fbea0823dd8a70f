"""Compares a build with what the releases promised. Each job is one part of that, and returns its findings."""
from collections.abc import Callable, Iterator
from functools import partial
from pathlib import Path

from . import (
    commands,
    configuration,
    killed_starts,
    layouts,
    python_api,
    shapes,
    stored,
    swift_api,
    words,
)
from .behaviour import promises
from .build import Build
from .facts import Facts, Finding, broken
from .release import Release
from .scripts import SCENES, SLOW, SURPRISES, Script, play, side_by_side

Job = Callable[[], list[Finding]]
KEEP = "Keep it working beside what replaces it."
READ = "Keep reading what the release stored: a layout that changes needs the next number, and the old one its own branch."


def check_commands(build: Build, releases: list[Release]) -> list[Finding]:
    present = commands.observe(build)
    advice = "Keep accepting it, at least as a hidden alias."
    return [finding for release in releases for finding in broken(release.version, release.promises("commands"), present, advice, commands.keeps)]


def check_configuration(build: Build, release: Release) -> list[Finding]:
    present = configuration.observe(build, release.folder / "configuration")
    promised = release.promises("configuration") | configuration.combinations(release.version)
    return list(broken(release.version, promised, present, "Keep accepting it, at least as an alias."))


def check_words(build: Build, releases: list[Release]) -> list[Finding]:
    present = words.observe(build)
    return [finding for release in releases for finding in broken(release.version, release.promises("words"), present, KEEP)]


def check_swift(build: Build, releases: list[Release]) -> list[Finding]:
    return list(swift_api.check(swift_api.Modules.of(build), {release.version: release.promises("swift") for release in releases}))


def check_python(folder: Path, releases: list[Release]) -> list[Finding]:
    present = python_api.observe(str(folder))
    return [finding for release in releases for finding in broken(release.version, release.promises("python"), present, KEEP)]


def check_layouts(build: Build, releases: list[Release]) -> list[Finding]:
    present = layouts.observe(build)
    return [finding for release in releases for finding in layouts.check(release.version, release.promises("layouts"), present, build.source)]


def check_scene(build: Build, releases: list[Release], scene: Script) -> list[Finding]:
    outcome = play(build, scene)
    findings: list[Finding] = []
    for release in releases:
        findings += broken(release.version, release.promises(f"scene-{scene.__name__}"), outcome.facts, KEEP, shapes.keeps)
    if outcome.failure:
        versions = sorted({finding.release for finding in findings})
        return [stopped(version, f"the script {scene.__name__}", outcome.failure) for version in versions]
    # An object that is gone stands for its keys.
    gone = [(finding.release, finding.name) for finding in findings]
    return [
        finding for finding in findings
        if not any(finding.release == release and finding.name.startswith((f"{name}.", f"{name}[")) for release, name in gone)]


def check_fixture(build: Build, release: Release, fixture: Path, observe: Callable[..., None] = stored.observe) -> list[Finding]:
    promised: Facts = {key: value for key, value in release.promises("stored").items() if key[0] == fixture.name}
    promised = stored.without_adaptive_deadlines(promised)
    outcome = play(build, partial(observe, fixture=fixture))
    if outcome.failure:
        return [Finding(release.version, fixture.name, f"the fixture {fixture.relative_to(release.root)}", f"does not open: {outcome.failure}", READ)]
    due = stored.with_labels_of_events(stored.still_due(promised, release.fixtures), release.fixtures)
    return list(broken(release.version, due, outcome.facts, READ))


def stopped(version: str, part: str, reason: str) -> Finding:
    return Finding(version, "check", part, f"did not reach its end: {reason}", "It worked with the release: find the change that stops it.")


def jobs(build: Build, releases: list[Release]) -> Iterator[tuple[str, Job]]:
    """Each with the name of its part."""
    yield "behaviour", partial(promises.check, build, releases)
    for scene in SCENES:
        yield scene.__name__, partial(check_scene, build, releases, scene)
    yield "swift", partial(check_swift, build, releases)
    for release in releases:
        yield "configuration", partial(check_configuration, build, release)
        for fixture in stored.present_in(release.fixtures):
            yield "stored", partial(check_fixture, build, release, fixture)
            for seed in killed_starts.SEEDS if fixture.name in killed_starts.FIXTURES else ():
                yield "killed-starts", partial(check_fixture, build, release, fixture, partial(killed_starts.observe, seed=seed))
    yield "python", partial(check_python, build.source / python_api.FOLDER, releases)
    yield "layouts", partial(check_layouts, build, releases)
    yield "commands", partial(check_commands, build, releases)
    yield "words", partial(check_words, build, releases)
    yield "seals", lambda: [finding for release in releases for finding in release.changed_files()]


def check(build: Build, releases: list[Release], parts: list[str]) -> list[Finding]:
    """All parts but the slow ones if none is named."""
    def guarded(part: str, job: Job) -> list[Finding]:
        try:
            return job()
        except SURPRISES as error:
            return [stopped(releases[-1].version, part, str(error))]
    chosen = [partial(guarded, part, job) for part, job in jobs(build, releases) if part in parts or not (parts or part in SLOW)]
    return sorted({finding for findings in side_by_side(chosen) for finding in findings})
