"""Collects the source code of the libraries in the wheel with the program.

The LGPL and the MPL demand it of whoever distributes such a library. The sources of the other libraries come along, so that no one
has to judge each licence.
"""
import re
import subprocess
import sys
import tarfile
import zipfile
from pathlib import Path

SOURCE_LISTS = Path("/etc/apt")


def source_packages(wheel: Path) -> list[str]:
    """Each as NAME=VERSION, from the wheel's own list of libraries."""
    with zipfile.ZipFile(wheel) as archive:
        [listing] = [path for path in archive.namelist() if path.endswith("/licenses/libraries/README.txt")]
        return sorted(set(re.findall(r" (\S+=\S+)$", archive.read(listing).decode(), re.MULTILINE)))


def apt_for_sources(folder: Path) -> list[str]:
    """An apt-get that knows the sources of this machine's repositories. It has its own lists, so the machine's settings stay as they are."""
    for part in ("sources.list.d", "lists/partial", "cache"):
        (folder / part).mkdir(parents=True)
    for file in [*SOURCE_LISTS.glob("sources.list"), *SOURCE_LISTS.glob("sources.list.d/*")]:
        text = re.sub(r"(?m)^deb(?=\s)", "deb-src", file.read_text())
        text = re.sub(r"(?m)^Types:.*", "Types: deb-src", text)
        (folder / file.relative_to(SOURCE_LISTS)).write_text(text)
    places = {"Etc::SourceList": "sources.list", "Etc::SourceParts": "sources.list.d", "State::Lists": "lists", "Cache": "cache"}
    apt = ["apt-get", "-qq", *(f"--option=Dir::{name}={folder / place}" for name, place in places.items())]
    # A repository of other programs may have no sources. What is missing shows when a package is fetched.
    subprocess.run([*apt, "update"], check=False)
    return apt


def collect(wheel: Path, folder: Path) -> Path:
    """Writes an archive of Debian's source packages beside the wheel."""
    folder.chmod(0o755)  # apt downloads as a user of its own
    apt = apt_for_sources(folder / "apt")
    downloads = folder / "sources"
    downloads.mkdir()
    for package in source_packages(wheel):
        fetched = subprocess.run([*apt, "source", "--download-only", package], cwd=downloads, capture_output=True, text=True, check=False)
        if fetched.returncode:
            sys.exit(f"tools/package: cannot fetch the sources of {package}. Debian offers only present versions, so upgrade this machine.\n"
                     + fetched.stderr.strip())
    archive = wheel.with_name(f"{wheel.stem}-sources.tar")
    with tarfile.open(archive, "w") as tar:
        for file in sorted(downloads.iterdir()):
            tar.add(file, f"{archive.stem}/{file.name}")
    return archive
