"""Adds a release: its program writes the fixtures, and shows the facts of the snapshots."""
import re
import shutil
from collections.abc import Iterator
from functools import partial

from harness import Failure

from . import (
    commands,
    configuration,
    facts,
    fixtures,
    layouts,
    python_api,
    shapes,
    stored,
    swift_api,
    words,
)
from .behaviour import promises
from .build import Build
from .facts import Facts
from .release import Release
from .scripts import SCENES, SLOW, Script, play, side_by_side
from .web import METRICS, ROUTES

# A fact is a promise only if each of these runs shows it.
RUNS = 3
# Patterns for `SECTION: THING` of the keys that are no promise, even if all runs have them.
UNPROMISED = (
    # The model decides whether a policy would have made mistakes.
    r".*: \.after\.most_mistakes\[\].*",
    # The model decides whether a minimum applies, unless a low threshold meets the minimum of an hour.
    r"(?!phi tune --threshold 4 ).*: .*\.at_minimum",
    # A job that follows its own rule needs no threshold, although its later levels show one.
    r".*job.*: .*\.(effective|min|max)_phi",
    # The members are stale only during the first seconds of a detector.
    r"request members with \w+: \.stale",
)


def repeated(build: Build, script: Script) -> list[Facts]:
    outcomes = [play(build, script) for _ in range(RUNS)]
    for outcome in outcomes:
        if outcome.failure:
            raise Failure(f"{getattr(script, '__name__', script)}: {outcome.failure}")
    return [outcome.facts for outcome in outcomes]


def add(build: Build, release: Release) -> list[str]:
    """Returns what the release offers and no script shows."""
    if build.version != release.version:
        raise Failure(f"{build.phi} has version {build.version}: build version {release.version} first")
    if Build(build.debug_folder / "phi", build.source).version != release.version:
        raise Failure(f"the modules in {build.debug_folder} are of another version: run 'swift build' first")
    if release.folder.exists():
        raise Failure(f"{release.folder} exists, and what a release promised never changes")
    release.folder.mkdir(parents=True)
    try:
        return write(build, release)
    except BaseException:
        shutil.rmtree(release.folder)
        raise


def add_behaviour(build: Build, release: Release) -> list[str]:
    """Records the scenes of behaviour that are newer than the snapshots of a release. Returns the names of the new snapshots."""
    if not release.folder.exists():
        raise Failure(f"{build.phi} has version {build.version}, which is no release: add it with --add")
    snapshots = promises.record(build, release)
    for name, snapshot in snapshots.items():
        release.add_snapshot(name, snapshot)
    return list(snapshots)


def write(build: Build, release: Release) -> list[str]:
    fixtures.make(build, release.fixtures)
    configuration.collect(build, release.folder / "configuration")
    program, unused = swift_api.promised(swift_api.Modules.of(build))
    offered = [scene for scene, since in SCENES.items() if build.since(since)]
    too_slow = [scene for scene in offered if scene.__name__ in SLOW and not build.is_optimised]
    scenes = [scene for scene in offered if scene not in too_slow]
    shown = dict(zip(scenes, map(shapes.common, side_by_side(partial(repeated, build, scene) for scene in scenes)), strict=True))
    opened = side_by_side(partial(repeated, build, partial(stored.observe, fixture=fixture)) for fixture in stored.present_in(release.fixtures))
    seen = {key: value for scene in shown.values() for key, value in scene.items()}
    seen_words = set(re.findall(words.WORD, " ".join(f"{section} {thing}" for section, thing in seen)))
    snapshots = {
        "commands": commands.observe(build),
        "configuration": configuration.observe(build, release.folder / "configuration"),
        "layouts": layouts.observe(build),
        "python": python_api.observe(str(build.source / python_api.FOLDER)) if build.since("0.3.0") else {},
        "stored": without_adaptive_times({key: value for runs in opened for key, value in facts.common(runs).items()}),
        "swift": release.without_exceptions(program),
        "words": {key: value for key, value in words.promised(build).items() if key[1] not in seen_words},
        **promises.record(build, release),
        **{f"scene-{scene.__name__}": without_unpromised(shown[scene]) for scene in scenes}}
    for thing, value in snapshots["configuration"].items():
        if value.startswith("refused"):
            raise Failure(f"the release does not accept its own {thing}: {value}")
    for name, snapshot in snapshots.items():
        release.snapshot(name).parent.mkdir(exist_ok=True)
        facts.write(release.snapshot(name), snapshot)
    release.seal()
    gaps = list(unseen(build, seen, snapshots["commands"]))
    gaps += [f"the part {scene.__name__}, which needs an optimised program" for scene in too_slow]
    if unused:
        gaps.append(f"{len(unused)} Swift declarations: {', '.join(unused[:20])}")
    return gaps


def without_unpromised(found: Facts) -> Facts:
    unpromised = re.compile("|".join(UNPROMISED))
    return {key: value for key, value in found.items() if not unpromised.fullmatch(": ".join(key))}


def without_adaptive_times(found: Facts) -> Facts:
    """The digest of a replay's verdicts includes the time of each suspicion, so it would pin the deadlines of the adaptive model too."""
    return {
        (section, thing): value for (section, thing), value in stored.without_adaptive_deadlines(found).items()
        if section != "recording" or not thing.startswith("verdicts")}


def unseen(build: Build, seen: Facts, options: Facts) -> Iterator[str]:
    for command, option in options:
        if option == "--json" and not any(f"{section} ".startswith(f"{command} ") for section, _ in seen):
            yield f"{command} --json"
    routes = [route for section, route in seen if section == ROUTES]
    for file in (build.source / "Sources").rglob("openapi.yaml"):
        for path, method, body in re.findall(r"^  (/\S+):\n    (\w+):\n((?:      .*\n)*)", file.read_text(), re.MULTILINE):
            route = f"{method.upper()} /api/v1{path}"
            asked = [other for other in routes if re.split("[? ]", other.partition(" ")[2])[0] == f"/api/v1{path}"]
            yield from [route] * (not asked)
            for name in re.findall(r"name: (\w+), in: query", body):
                yield from [f"{route}?{name}"] * (not any(re.search(f"[?&]{name}=", other) for other in asked))
    for metric in re.findall(r"^\| `(\w+)` \| (?:gauge|counter|histogram)", build.page("metrics.md"), re.MULTILINE):
        yield from [f"the metric {metric}"] * ((METRICS, metric) not in seen)
