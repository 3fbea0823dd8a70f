"""The release from which upgrades are tested."""
from pathlib import Path

from debian_root import ORIGINALS
from live import ROOT, call

EARLIER_RELEASE = "eada4522"


def earlier_packages(scratch: Path) -> Path:
    folder = ORIGINALS / f"packages-{EARLIER_RELEASE}"
    if not (folder / "SHA256SUMS").exists():
        print("building the packages of the earlier release, once")
        call("git", "clone", ROOT, scratch)
        call("git", "-C", scratch, "checkout", EARLIER_RELEASE)
        call(scratch / "tools/package", "--only", "debian", "--output", folder)
    return folder


def earlier_program(scratch: Path) -> Path:
    folder = earlier_packages(scratch)
    program = folder / "unpacked/usr/bin/phi"
    if not program.exists():
        call("dpkg-deb", "--extract", next(folder.glob("phi_*.deb")), folder / "unpacked")
    return program
