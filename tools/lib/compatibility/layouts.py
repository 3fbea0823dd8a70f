"""What the present program writes: while a layout has the number of a release, it has that release's bytes.

Unit tests compare what is written with golden files. These facts pin the golden files, so writing them anew is no way out.
Once a layout has a higher number, a unit test must read the golden files that the release's fixtures keep.
"""
import contextlib
import hashlib
import re
import sqlite3
from collections.abc import Iterator
from pathlib import Path

from harness import Failure

from .build import Build
from .facts import Facts, Finding, broken
from .peers import Node, StagedDetector, introduce
from .stage import Stage

NUMBER = "its number"
GOLDEN_FILES = {
    "node layout": ("node.txt", "policies.txt", "detectors.txt"),
    "recording format": ("records.txt",),
    "state schema": ("database.txt", "journal.txt"),
}
ADVICE = (
    "Released bytes are frozen: undo the change, or give the layout the next number, keep reading the old one, "
    "and only then write the golden file anew.")

READ_ADVICE = "Add a test that decodes each entry from GoldenEntry.all(in:of:), and checks what it means."


def golden_files(source: Path, layout: str) -> list[Path]:
    return [file for name in GOLDEN_FILES[layout] for file in (source / "Tests").glob(f"**/Golden/{name}")]


def numbers(build: Build) -> dict[str, int]:
    """Of the files that a detector writes."""
    with Stage(build) as stage:
        detector = StagedDetector(stage, "detect --state state --record recording")
        introduce(detector, Node("lab/up", detector))
        detector.program.stop()
        try:
            with contextlib.closing(sqlite3.connect(stage.folder / "state/phi.sqlite")) as database:
                (model,) = database.execute("SELECT max(model) FROM learned").fetchone()
                (schema,) = database.execute("SELECT count(*) FROM grdb_migrations").fetchone()
        except sqlite3.Error as error:
            raise Failure(f"cannot read the state folder that the program wrote: {error}") from None
        prefix = min((stage.folder / "recording").iterdir()).read_bytes()[8:12]
    layout = re.search(r"node/(\d+)", model)
    return {"node layout": int(layout[1]) if layout else 0, "recording format": int.from_bytes(prefix, "little"), "state schema": schema}


def pinned(source: Path, written: dict[str, int]) -> Facts:
    """The number of each layout, and a digest of each entry of its golden files."""
    facts: Facts = {}
    for layout in GOLDEN_FILES:
        facts[layout, NUMBER] = str(written[layout])
        for file in golden_files(source, layout):
            for entry, content in re.findall(r"^(\S.*)\n((?:  .*\n)*)", file.read_text(), re.MULTILINE):
                facts[layout, f'"{entry}" in Golden/{file.name}'] = hashlib.sha256(content.encode()).hexdigest()[:12]
    return facts


def observe(build: Build) -> Facts:
    return pinned(build.source, numbers(build))


def check(release: str, promised: Facts, present: Facts, source: Path) -> Iterator[Finding]:
    tests = [text for file in (source / "Tests").rglob("*Tests.swift") if "GoldenEntry.all(" in (text := file.read_text())]
    for layout, names in GOLDEN_FILES.items():
        facts = {key: value for key, value in promised.items() if key[0] == layout}
        if int(present[layout, NUMBER]) <= int(promised[layout, NUMBER]):
            yield from broken(release, facts, present, ADVICE)
            continue
        for name in names:
            is_pinned = any(thing.endswith(f"/{name}") for _, thing in facts)
            if is_pinned and not any(f'"{name}"' in test and f'"{release}"' in test for test in tests):
                yield Finding(release, layout, f"golden/{name}", "has a layout that is no longer written, and no test reads it", READ_ADVICE)
