"""The intended breaks of the last release's interfaces, each with its upgrade step."""
import re
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

from harness import Failure

from .facts import CHECK, Finding

# Stored data always opens, so no break can be intended in these parts.
STORED_PARTS = ("stored", "killed-starts", "layouts", "seals")


@dataclass(frozen=True)
class Break:
    part: str
    # `SECTION: THING`, in which `*` is any text.
    pattern: str
    step: str

    def explains(self, finding: Finding) -> bool:
        """A script that stops has checked nothing after that step, so no line explains it."""
        return finding.section != CHECK and bool(re.fullmatch(re.escape(self.pattern).replace(r"\*", ".*"), finding.name))


def read(file: Path, parts: list[str]) -> list[Break]:
    """Lines `PART | SECTION: THING | UPGRADE STEP`. `parts` has the names of all parts."""
    listed = []
    for number, line in enumerate(file.read_text().splitlines(), 1):
        if not line.strip() or line.startswith("#"):
            continue
        fields = [field.strip() for field in line.split("|", 2)]
        if len(fields) < 3 or not all(fields):
            raise Failure(f"{file}:{number}: a break needs its upgrade step: write PART | SECTION: THING | UPGRADE STEP")
        entry = Break(*fields)
        if entry.part in STORED_PARTS:
            raise Failure(f"{file}:{number}: stored data must open, so the part {entry.part} has no intended breaks")
        if entry.part not in parts:
            raise Failure(f"{file}:{number}: unknown part {entry.part}: expected one of {', '.join(parts)}")
        listed.append(entry)
    return listed


def clear(file: Path) -> None:
    """Keeps the comments."""
    file.write_text("".join(line for line in file.read_text().splitlines(keepends=True) if line.startswith("#")))


def unexplained(release: str, part: str, findings: list[Finding], listed: list[Break]) -> Iterator[Finding]:
    """The findings of a part that are not intended, and a finding for each break of that part that no longer happens."""
    own = [entry for entry in listed if entry.part == part]
    yield from (finding for finding in findings if not any(entry.explains(finding) for entry in own))
    if any(finding.section == CHECK for finding in findings):
        return
    for entry in own:
        if not any(map(entry.explains, findings)):
            yield Finding(release, "intended break", entry.pattern, "does not happen", "Delete its line, and its step in the changelog.")
