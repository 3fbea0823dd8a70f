"""Plants one break of each kind without building Phi, and expects the check to name it. What no manual shows may be removed."""
import gzip
import shutil
import sqlite3
import subprocess
import sys
import tempfile
from collections.abc import Callable
from contextlib import closing
from functools import partial
from pathlib import Path

from harness import JUDGES_REAL_TIME

from . import (
    checking,
    commands,
    fixtures,
    layouts,
    planted_phi,
    python_api,
    swift_api,
    words,
)
from .behaviour import planted_phi as misbehaving_phi
from .behaviour import promises
from .build import Build
from .facts import IN_REAL_TIME, Finding
from .release import Interfaces, Release
from .scenes import of_detector, of_files
from .scripts import Result, play, side_by_side

LIBRARY = """
public enum Verdict: Sendable { case trusted, suspected }
public struct Watch: Sendable {
    public var level = ""
    public init(every: Double = 1) {}
    public mutating func forget(_ node: String) -> Verdict { .trusted }
    public func phi(of node: String) -> Double { 0 }
}
"""
LIBRARY_BREAKS = {
    "public mutating func forget": "mutating func forget", "case trusted,": "case left, trusted,", "every: Double = 1": "every: Double",
    "public var level": "public let level", "-> Double {": "-> Double? {", "Watch: Sendable": "Watch"}
CODE = "state-store-lost"
# For each planted break, what a finding must name.
Planted = tuple[dict[str, str], list[Finding]]


def wrapped(build: Build, folder: Path, wrapper: str = planted_phi.__file__) -> Build:
    (folder / "phi").write_text(f'#!/bin/sh\nexec "{sys.executable}" -I "{wrapper}" "{build.phi}" "$@"\n')
    (folder / "phi").chmod(0o700)
    (folder / "phi-beat").symlink_to(build.phi_beat)
    return Build(folder / "phi", build.source)


def copied(release: Release, folder: Path) -> Release:
    copy = Release(release.version, folder)
    shutil.copytree(release.folder, copy.folder)
    shutil.copytree(release.fixtures, copy.fixtures)
    return copy


def interfaces(release: Release) -> Interfaces:
    return Interfaces(release.version, release.root)


def web(build: Build, release: Release, folder: Path) -> Planted:
    names = {"a removed metric": f"metrics: {planted_phi.METRIC}", "a removed route": f"routes: GET {planted_phi.ROUTE}"}
    return names, checking.check_scene(wrapped(build, folder), interfaces(release), of_detector.web)


def library(build: Build, release: Release, folder: Path) -> Planted:
    """A small module stands in for Phi's."""
    flags = swift_api.Modules.of(build).flags
    modules = swift_api.Modules(["Sample"], ["Sample"], [], ["-I", str(folder), *flags])

    def emit(source: str) -> None:
        (folder / "Sample.swift").write_text(source)
        subprocess.run(["swiftc", "-emit-module", "-wmo", "-swift-version", "6", "-module-name", "Sample", *flags, "Sample.swift"], cwd=folder, check=True)
    emit(source := LIBRARY)
    program, _ = swift_api.promised(modules)
    for old, new in LIBRARY_BREAKS.items():
        source = source.replace(old, new)
    emit(source)
    names = {
        "a removed public method": "Watch.forget(_:)", "a new case of a public enum": "Verdict has no other case",
        "a removed default": "Watch.init(every:) with defaults", "a property that became constant": "Watch.level can be set",
        "a result that became optional": "Watch.phi(of:)", "a removed conformance": "Watch is Sendable"}
    return {name: f"import Sample: {thing}" for name, thing in names.items()}, list(swift_api.check(modules, release.version, program))


def python(build: Build, release: Release, folder: Path) -> Planted:
    shutil.copytree(build.source / python_api.FOLDER / python_api.PACKAGE, folder / python_api.PACKAGE)
    client = folder / python_api.PACKAGE / "_client.py"
    client.write_text(client.read_text().replace("def incidents(", "def _incidents(").replace("def explain(self, node", "def explain(self, name"))
    names = {"a removed method in Python": "Client.incidents", "a renamed parameter in Python": "Client.explain(node) by name"}
    return names, checking.check_python(folder, interfaces(release))


def word(build: Build, release: Release, folder: Path) -> Planted:
    """The notice of a detector that has lost its state store gets another code."""
    (folder / "Sources").mkdir()
    text = "\n".join(file.read_text() for file in (build.source / "Sources").rglob("*.swift"))
    (folder / "Sources/All.swift").write_text(text.replace(f'"{CODE}"', '"renamed"'))
    return {"a renamed code": f"{words.SECTION}: {CODE}"}, checking.check_words(folder, interfaces(release))


def flipped(data: bytes) -> bytes:
    middle = len(data) // 2
    return data[:middle] + bytes([data[middle] ^ 1]) + data[middle + 1:]


def state(build: Build, release: Release, folder: Path) -> Planted:
    copy = copied(release, folder)
    fixtures.unpack(copy.fixtures / "stopped", folder / "state")
    with closing(sqlite3.connect(folder / "state/phi.sqlite")) as database, database:
        database.create_function("flipped", 1, flipped)
        database.execute("UPDATE learned SET state = flipped(state) WHERE node = 'dead'")
    fixtures.pack(folder / "state/phi.sqlite", copy.fixtures / "stopped/phi.sqlite")
    names = {"a changed byte of a state folder": "stopped: samples of lab/dead", "a fixture that was written anew": "stopped/phi.sqlite.gz"}
    return names, [*checking.check_fixture(build, copy, copy.fixtures / "stopped"), *copy.changed_files()]


def recording(build: Build, release: Release, folder: Path) -> Planted:
    copy = copied(release, folder)
    file = min((copy.fixtures / "recording").iterdir())
    file.write_bytes(gzip.compress(flipped(gzip.decompress(file.read_bytes()))))
    return {"a changed byte of a recording": "recording: arrivals"}, checking.check_fixture(build, copy, copy.fixtures / "recording")


def golden(build: Build, release: Release, folder: Path) -> Planted:
    """As if the present layouts were released, and the writer and its golden file then changed together."""
    written = dict.fromkeys(layouts.GOLDEN_FILES, 1)
    (folder / "Tests/Golden").mkdir(parents=True)
    original = next((build.source / "Tests").glob("**/Golden/node.txt")).read_text()
    (folder / "Tests/Golden/node.txt").write_text(original.replace("flag paused\n  02", "flag paused\n  03"))
    findings = layouts.check(release.version, layouts.pinned(build.source, written), layouts.pinned(folder, written), folder)
    return {"a golden file that was written anew": 'node layout: "flag paused" in Golden/node.txt'}, list(findings)


def unread(build: Build, release: Release, folder: Path) -> Planted:
    """As if each layout had a higher number, and there were no tests."""
    present = layouts.pinned(folder, dict.fromkeys(layouts.GOLDEN_FILES, 1000))
    findings = layouts.check(release.version, release.promises("layouts"), present, folder)
    return {"a former layout that no test reads": "node layout: golden/node.txt"}, list(findings)


def variable(build: Build, release: Release, folder: Path) -> Planted:
    findings = checking.check_scene(wrapped(build, folder), interfaces(release), of_files.variables)
    return {"a removed variable": f"variables of phi relay: {planted_phi.VARIABLE}"}, findings


def behaviour(build: Build, release: Release, folder: Path) -> Planted:
    names = {
        "a later suspicion": "timeouts, silence after 1000 heartbeats: timeout of the level suspect",
        "a job that runs twice": "twins, after the end of the first process: token"}
    if JUDGES_REAL_TIME:
        names["a job that starts too early"] = f"twins, beside the first process{IN_REAL_TIME}: job of the second process"
        names["another event for a kill"] = f"one-node, kill{IN_REAL_TIME}: cause"
    scenes = [scene for scene in promises.SCENES if any(name.startswith(f"{scene.name},") for name in names.values())]
    return names, promises.check(wrapped(build, folder, misbehaving_phi.__file__), interfaces(release), scenes)


def removed_names(build: Build, release: Release, folder: Path) -> tuple[Planted, int]:
    """The planted program also lacks names that the manual does not show. The number counts the wrong outcomes for those."""
    planted = wrapped(build, folder)
    described = commands.observe(planted)
    outcome = play(planted, of_files.analyses)
    findings = checking.compare_commands(interfaces(release), described) + checking.compare_scene(interfaces(release), of_files.analyses, outcome)
    wrong = 0
    for name in (planted_phi.HIDDEN_COMMAND, planted_phi.UNDOCUMENTED_KEY):
        is_removed = any(planted_phi.REMOVED + name in " ".join(key) for key in described | outcome.facts)
        reported = [str(finding) for finding in findings if name in finding.name]
        if is_removed and not reported:
            print(f"accepted the removal of the undocumented name {name}")
        else:
            print(f"NOT ACCEPTED: {reported}" if is_removed else f"NOT PLANTED: the program has no {name}")
            wrong += 1
    names = {
        "a removed documented option": f"phi detect: --{planted_phi.OPTION}", "a removed JSON key": f"phi replay --json: .{planted_phi.KEY}"}
    return (names, findings), wrong


def run(build: Build, release: Release) -> int:
    def plant(planter: Callable[[Build, Release, Path], Result]) -> Result:
        with tempfile.TemporaryDirectory(prefix="phi-compat-") as folder:
            return planter(build, release, Path(folder))
    removed, missed = plant(removed_names)
    planters = (behaviour, web, library, python, variable, word, state, recording, golden, unread)
    for names, findings in [removed, *side_by_side(partial(plant, planter) for planter in planters)]:
        for planted, name in names.items():
            finding = next((finding for finding in findings if finding.name.endswith(name)), None)
            print(f"found {planted}: {finding}" if finding else f"NOT FOUND: {planted}; the findings are {list(map(str, findings[:3]))}")
            missed += not finding
    return int(missed > 0)
