"""The release from which upgrades are tested."""
import os
from pathlib import Path

from debian_root import ORIGINALS
from live import ROOT, call

# The commit of the last release, 0.10.0.
EARLIER_RELEASE = "ffa0cb0d"


def earlier_packages(scratch: Path) -> Path:
    folder = ORIGINALS / f"packages-{EARLIER_RELEASE}"
    if not (folder / "SHA256SUMS").exists():
        print("building the packages of the earlier release, once")
        call("git", "clone", ROOT, scratch)
        call("git", "-C", scratch, "checkout", EARLIER_RELEASE)
        call(scratch / "tools/package", "--only", "debian", "--output", folder)
    return folder


def earlier_program(scratch: Path) -> Path:
    """PHI_EARLIER_PROGRAM may name a `phi` of that release, which saves the build."""
    if given := os.environ.get("PHI_EARLIER_PROGRAM"):
        return Path(given).resolve()
    folder = earlier_packages(scratch)
    program = folder / "unpacked/usr/bin/phi"
    if not program.exists():
        call("dpkg-deb", "--extract", next(folder.glob("phi_*.deb")), folder / "unpacked")
    return program
