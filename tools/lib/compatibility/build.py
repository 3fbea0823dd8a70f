"""What is observed: built programs and modules, with the sources that they were built from."""
import subprocess
from dataclasses import dataclass
from functools import cached_property
from pathlib import Path

from harness import plain_environment

ROOT = Path(__file__).resolve().parents[3]
ENVIRONMENT = plain_environment()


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
