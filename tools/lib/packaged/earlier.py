"""The releases from which upgrades are tested."""
import os
from pathlib import Path

from debian_root import ORIGINALS
from live import ROOT, call

EARLIER_RELEASE = "eada4522"


def earlier_packages(scratch: Path, release: str = EARLIER_RELEASE) -> Path:
    folder = ORIGINALS / f"packages-{release}"
    if not (folder / "SHA256SUMS").exists():
        print("building the packages of the earlier release, once")
        call("git", "clone", ROOT, scratch)
        call("git", "-C", scratch, "checkout", release)
        call(scratch / "tools/package", "--only", "debian", "--output", folder)
    return folder


def earlier_program(scratch: Path, release: str) -> Path:
    """PHI_EARLIER_PROGRAM may name a `phi` of that release, which saves the build."""
    if given := os.environ.get("PHI_EARLIER_PROGRAM"):
        return Path(given).resolve()
    folder = earlier_packages(scratch, release)
    program = folder / "unpacked/usr/bin/phi"
    if not program.exists():
        call("dpkg-deb", "--extract", next(folder.glob("phi_*.deb")), folder / "unpacked")
    return program
