"""The snapshots and fixtures of one release, and the exceptions from their promises."""
import hashlib
import re
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

from harness import Failure

from . import facts
from .build import ROOT, ordered
from .facts import Facts, Finding

SNAPSHOTS = "Tests/Compatibility"
EXCEPTIONS = f"{SNAPSHOTS}/exceptions.txt"


@dataclass(frozen=True)
class Release:
    version: str
    root: Path = ROOT

    @staticmethod
    def all(root: Path = ROOT) -> list["Release"]:
        versions = [folder.name for folder in (root / SNAPSHOTS).iterdir() if folder.is_dir()]
        return [Release(version, root) for version in sorted(versions, key=ordered)]

    @property
    def folder(self) -> Path:
        return self.root / SNAPSHOTS / self.version

    @property
    def fixtures(self) -> Path:
        return self.root / "Tests/Fixtures" / self.version

    def snapshot(self, name: str) -> Path:
        """From 0.5.0 on, the snapshots of the scenes have their own folder."""
        if name.startswith("scene-") and ordered(self.version) >= ordered("0.5.0"):
            return self.folder / "scenes" / f"{name}.txt"
        return self.folder / f"{name}.txt"

    def promises(self, name: str) -> Facts:
        """The facts of a snapshot, without those that are excepted."""
        return self.without_exceptions(facts.read(self.snapshot(name)))

    def without_exceptions(self, offered: Facts) -> Facts:
        excepted = self.exceptions()
        return {key: value for key, value in offered.items() if not excepted.fullmatch(": ".join(key))}

    def exceptions(self) -> re.Pattern[str]:
        """Lines `VERSION | SECTION: THING | REASON`. `*` is any text, and `@FILE` stands for the lines of that file."""
        patterns = []
        for line in (self.root / EXCEPTIONS).read_text().splitlines():
            if line.startswith(f"{self.version} | "):
                if line.count(" | ") != 2:
                    raise Failure(f"{EXCEPTIONS}: expected VERSION | SECTION: THING | REASON, found '{line}'")
                _, pattern, _ = line.split(" | ")
                start, _, file = pattern.partition("@")
                ends = (self.root / SNAPSHOTS / file).read_text().splitlines() if file else [""]
                patterns.append(f"{re.escape(start)}(?:{'|'.join(map(re.escape, ends))})".replace(r"\*", ".*"))
        return re.compile("|".join(patterns))

    def digests(self) -> Facts:
        files = [file for folder in (self.folder, self.fixtures) for file in folder.rglob("*") if file.is_file()]
        return {
            ("file", str(file.relative_to(self.root))): hashlib.sha256(file.read_bytes()).hexdigest()[:16]
            for file in files if file.name != "seal.txt"}

    def seal(self) -> None:
        facts.write(self.folder / "seal.txt", self.digests())

    def add_snapshot(self, name: str, snapshot: Facts) -> None:
        """Writes a further snapshot of a sealed release. The seal keeps the digests of all other files as they are."""
        file = self.snapshot(name)
        file.parent.mkdir(exist_ok=True)
        facts.write(file, snapshot)
        key = ("file", str(file.relative_to(self.root)))
        sealed = facts.read(self.folder / "seal.txt")
        facts.write(self.folder / "seal.txt", {key: self.digests()[key]} | sealed)

    def changed_files(self) -> Iterator[Finding]:
        advice = "The release wrote this file, and it never changes: restore it from git."
        sealed = facts.read(self.folder / "seal.txt")
        if not sealed:
            yield Finding(self.version, "file", "seal.txt", "is gone", advice)
        yield from facts.broken(self.version, sealed, self.digests(), advice)
