"""The snapshots of what each release stored, and those of the last release's interfaces."""
import hashlib
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

from . import facts
from .build import ROOT, ordered
from .facts import Facts, Finding

SNAPSHOTS = "Tests/Compatibility"
BREAKS = f"{SNAPSHOTS}/breaks.txt"


@dataclass(frozen=True)
class Snapshots:
    """A sealed folder of facts that the program of one version has given."""

    version: str
    root: Path = ROOT

    @property
    def folder(self) -> Path:
        return self.root / SNAPSHOTS / self.version

    @property
    def sealed_folders(self) -> list[Path]:
        return [self.folder]

    def snapshot(self, name: str) -> Path:
        return self.folder / f"{name}.txt"

    def promises(self, name: str) -> Facts:
        return facts.read(self.snapshot(name))

    def write(self, snapshots: dict[str, Facts]) -> None:
        """Writes each snapshot under its name, and seals them."""
        for name, snapshot in snapshots.items():
            self.snapshot(name).parent.mkdir(parents=True, exist_ok=True)
            facts.write(self.snapshot(name), snapshot)
        facts.write(self.snapshot("seal"), self.digests())

    def digests(self) -> Facts:
        files = [file for folder in self.sealed_folders for file in folder.rglob("*") if file.is_file()]
        return {
            ("file", str(file.relative_to(self.root))): hashlib.sha256(file.read_bytes()).hexdigest()[:16]
            for file in files if file.name != "seal.txt"}

    def changed_files(self) -> Iterator[Finding]:
        advice = "The release wrote this file, and it never changes: restore it from git."
        sealed = self.promises("seal")
        if not sealed:
            yield Finding(self.version, "file", str(self.snapshot("seal").relative_to(self.root)), "is gone", advice)
        yield from facts.broken(self.version, sealed, self.digests(), advice)


class Release(Snapshots):
    """What a release has stored. That is checked for ever."""

    @staticmethod
    def all(root: Path = ROOT) -> list["Release"]:
        versions = [folder.name for folder in (root / SNAPSHOTS).glob("[0-9]*")]
        return [Release(version, root) for version in sorted(versions, key=ordered)]

    @property
    def fixtures(self) -> Path:
        return self.root / "Tests/Fixtures" / self.version

    @property
    def sealed_folders(self) -> list[Path]:
        return [self.folder, self.fixtures]


class Interfaces(Snapshots):
    """What the manual of the last release shows. Each release replaces these snapshots."""

    @property
    def folder(self) -> Path:
        return self.root / SNAPSHOTS / "interfaces"

    @property
    def configuration(self) -> Path:
        return self.folder / "configuration"
