"""Adds a release: its program writes the fixtures, and shows the facts of the snapshots."""
import re
import shutil
import tempfile
from collections.abc import Iterator
from functools import partial
from pathlib import Path

from harness import Failure

from . import (
    breaks,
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
from .build import Build, ordered
from .facts import Facts
from .manual import WORD, Manual
from .release import BREAKS, Interfaces, Release
from .scripts import SCENES, SLOW, Script, play, side_by_side, snapshot_of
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
    # On a busy machine, the model learns more of a node, and has a reason for a longer timeout.
    r".*: \.learned.*|GET /api/v1/node: \.levels\[\]\.timeout_reason",
    # The status has advice only now and then, unless a script waits for it.
    r"(request status|GET /api/v1/status|phi status --json): (\.service)?\.(advice.*|warnings\[\])",
    # A detector measures these limits only after its first seconds.
    r'metrics: phi_limit_usage_ratio\{limit="limits\.(connections|memory)"\}',
    # The members are stale only during the first seconds of a detector.
    r"request members with \w+: \.stale",
)


def repeated(build: Build, script: Script) -> list[Facts]:
    """A slow script computes, and its result does not depend on chance."""
    name = getattr(script, "__name__", str(script))
    outcomes = [play(build, script, is_timed=True) for _ in range(1 if name in SLOW else RUNS)]
    for outcome in outcomes:
        if outcome.failure:
            raise Failure(f"{name}: {outcome.failure}")
    return [outcome.facts for outcome in outcomes]


def add(build: Build, release: Release) -> list[str]:
    """Returns what the release offers and no script shows."""
    if build.version != release.version:
        raise Failure(f"{build.phi} has version {build.version}: build version {release.version} first")
    if Build(build.debug_folder / "phi", build.source).version != release.version:
        raise Failure(f"the modules in {build.debug_folder} are of another version: run 'swift build' first")
    if release.folder.exists():
        raise Failure(f"{release.folder} exists, and what a release promised never changes")
    if any(ordered(other.version) > ordered(release.version) for other in Release.all(release.root)):
        raise Failure(f"{release.version} is older than the last release, whose interfaces it would replace")
    fixtures.make(build, release.fixtures)
    stored_facts = observe_stored(build, release)
    gaps = replace_interfaces(build, Interfaces(release.version, release.root))
    release.write(stored_facts)
    breaks.clear(release.root / BREAKS)
    return gaps


def observe_stored(build: Build, release: Release) -> dict[str, Facts]:
    opened = side_by_side(partial(repeated, build, partial(stored.observe, fixture=fixture)) for fixture in stored.present_in(release.fixtures))
    found = {key: value for runs in opened for key, value in facts.common(runs).items()}
    return {"layouts": layouts.observe(build), "stored": without_adaptive_times(found)}


def replace_interfaces(build: Build, interfaces: Interfaces) -> list[str]:
    """The snapshots of the former release stay until all new ones are known. Returns what no script shows."""
    with tempfile.TemporaryDirectory(prefix="phi-compat-") as scratch:
        samples = Path(scratch, "configuration")
        snapshots, gaps = observe_interfaces(build, samples)
        shutil.rmtree(interfaces.folder, ignore_errors=True)
        shutil.copytree(samples, interfaces.configuration)
    interfaces.write(snapshots)
    return gaps


def observe_interfaces(build: Build, samples: Path) -> tuple[dict[str, Facts], list[str]]:
    """The snapshots of what the manual shows, by their names, and what no script shows. It writes the folder `samples`."""
    manual = Manual.of(build.source, commands.help_texts(build))
    configuration.collect(build, manual, samples)
    settings = configuration.observe(build, samples)
    for thing, value in settings.items():
        if value.startswith("refused"):
            raise Failure(f"the release does not accept its own {thing}: {value}")
    program, unused = swift_api.promised(swift_api.Modules.of(build))
    runs = side_by_side(partial(repeated, build, scene) for scene in SCENES)
    scenes = {snapshot_of(scene): shapes.common(of_scene) for scene, of_scene in zip(SCENES, runs, strict=True)}
    seen = {key: value for scene in scenes.values() for key, value in scene.items()}
    checked = [f"{section} {thing}" for section, thing in seen | settings] + list(configuration.files(samples).values())
    seen_words = set(re.findall(WORD, " ".join(checked)))
    snapshots = {
        "commands": commands.documented(commands.observe(build), manual),
        "configuration": {key: value for key, value in settings.items() if not key[1].startswith("PHI_") or manual.has(key[1])},
        "python": manual.shown_declarations(python_api.observe(str(build.source / python_api.FOLDER))),
        "swift": manual.shown_declarations(program),
        "words": {key: value for key, value in words.observe(build.source).items() if manual.has(key[1]) and key[1] not in seen_words},
        **promises.record(build),
        **{name: manual.shown(without_unpromised(scene)) for name, scene in scenes.items()}}
    gaps = list(unseen(build, manual, seen, snapshots["commands"]))
    if unused:
        gaps.append(f"{len(unused)} Swift declarations: {', '.join(unused[:20])}")
    return snapshots, gaps


def without_unpromised(found: Facts) -> Facts:
    unpromised = re.compile("|".join(UNPROMISED))
    return {key: value for key, value in found.items() if not unpromised.fullmatch(": ".join(key))}


def without_adaptive_times(found: Facts) -> Facts:
    """The digest of a replay's verdicts includes the time of each suspicion, so it would pin the deadlines of the adaptive model too."""
    return {
        (section, thing): value for (section, thing), value in stored.without_adaptive_deadlines(found).items()
        if section != "recording" or not thing.startswith("verdicts")}


def unseen(build: Build, manual: Manual, seen: Facts, options: Facts) -> Iterator[str]:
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
    for metric in re.findall(r"^\| `(\w+)` \| (?:gauge|counter|histogram)", manual.pages["docs/reference/metrics.md"], re.MULTILINE):
        yield from [f"the metric {metric}"] * ((METRICS, metric) not in seen)
