"""Keys and codes that no script can cause in a minute, such as those of an overload: they must still stand in the sources.

This finds a renamed or deleted one. It cannot find one that is still written down, but no longer used.
"""
import re

from .build import Build
from .facts import Facts

SECTION = "key or code"
PAGES = ("protocol.md", "events.md", "cluster.md", "http.md", "metrics.md", "probes.md", "roles.md", "simulation.md")
WORD = r"[A-Za-z]\w*(?:-\w+)*"


def code(build: Build) -> str:
    """The Swift sources without their comments, and without the present names in the table of `FormerName`, which writes none."""
    text = "\n".join(file.read_text() for file in (build.source / "Sources").rglob("*.swift"))
    return re.sub(r'(?m)(^|\s)//.*$|, now: "[^"]*"', "", text)


def promised(build: Build) -> Facts:
    """The spellings that enums give to their cases, as `CodingKeys` do, the words of the reference that the code has, and the
    variables that other programs set, such as systemd."""
    text = code(build)
    spelled = {word for line in re.findall(r"(?m)^\s*case \w+(?:, \w+)* = \".*$", text) for word in re.findall(f'= "({WORD})"', line)}
    documented = set(re.findall(f"`({WORD})`", "".join(map(build.page, PAGES))))
    # A plain word such as `count` stands in any program.
    telling = {word for word in spelled | (documented & set(re.findall(WORD, text))) if re.match("[a-z].*[-_A-Z]", word)}
    variables = set(re.findall(r'\b(?:getenv|variable|environmentValue)\("(?!PHI_)([A-Z_]+)"\)', text))
    return {(SECTION, word): "in the sources" for word in telling | variables}


def observe(build: Build) -> Facts:
    return {(SECTION, word): "in the sources" for word in set(re.findall(WORD, code(build)))}
