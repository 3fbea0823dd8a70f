"""What is observed: built programs and modules, with the sources that they were built from."""
import os
import subprocess
from dataclasses import dataclass
from functools import cached_property
from pathlib import Path

ROOT = Path(__file__).resolve().parents[3]
# Settings of the caller must not reach the programs.
ENVIRONMENT = {name: value for name, value in os.environ.items() if not name.startswith("PHI_")}


class Failure(Exception):
    """A program did not do what a script needs to go on."""


def ordered(version: str) -> tuple[int, ...]:
    return tuple(int(part) for part in version.split("."))


@dataclass(frozen=True)
class Build:
    phi: Path
    source: Path

    @property
    def phi_beat(self) -> Path:
        return self.phi.with_name("phi-beat")

    @property
    def debug_folder(self) -> Path:
        """It has the modules of all libraries. An optimised build has only those that the programs use."""
        return self.source / ".build/debug"

    @cached_property
    def version(self) -> str:
        return subprocess.check_output([self.phi, "--version"], text=True, env=ENVIRONMENT).strip()

    def since(self, version: str) -> bool:
        return ordered(self.version) >= ordered(version)

    def page(self, name: str) -> str:
        """A page of the reference; empty if there is none."""
        pages = [self.source / folder / name for folder in ("docs/reference", "docs")]
        return next((page.read_text() for page in pages if page.exists()), "")
