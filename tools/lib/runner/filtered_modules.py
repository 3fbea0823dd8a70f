"""Finds, before anything is built, the test modules in which a filter may select a test.

A filter is a regular expression that is searched in identifiers such as Module.Suite/function()/File.swift:line:column. Only a built
executable can list those. But if a filter begins with a word, each identifier that it selects contains that word, and the word comes
from the name of a module, the name of a file, or the code in a file. The answer may have too many modules, and never has too few.
"""
import re
from collections.abc import Sequence
from pathlib import Path

# A quantifier after the word could make its last letter optional.
FIRST_WORD = re.compile(r"(\^?)([A-Za-z]\w*)(?![\w?*{])")
# Comments and paths often name another module. A name in backticks may contain quotes, so a string with a backtick later in its line stays.
COMMENT_OR_PATH = re.compile(r'^ *//.*|"[\w./-]+(?=["\\])(?!.*`)', re.MULTILINE)


class Modules:
    """The test modules of a checkout. Each is a folder Tests/AREA/NAMETests."""

    def __init__(self, root: Path) -> None:
        found = {folder.name: list(folder.rglob("*.swift")) for folder in root.glob("Tests/*/*Tests")}
        self.files = {module: files for module, files in found.items() if files}

    def selected_by(self, filters: Sequence[str]) -> set[str] | None:
        """None if the filters may select a test in any module."""
        # Flags, such as (?i), change what a word matches.
        if not filters or any("(?" in rule for rule in filters):
            return None
        modules: set[str] = set()
        # This also splits within parentheses, which can only add modules.
        for alternative in "|".join(filters).split("|"):
            start = FIRST_WORD.match(alternative)
            if not start:
                return None
            anchor, word = start.groups()
            if anchor:
                modules |= {module for module in self.files if module.startswith(word)}
            elif named := self.named(word):
                modules |= named | self.mentioning(word)
            else:
                return None
        return modules

    def named(self, word: str) -> set[str]:
        return {module for module, files in self.files.items() if word in module or any(word in file.name for file in files)}

    def mentioning(self, word: str) -> set[str]:
        return {
            module for module, files in self.files.items()
            if any(word in COMMENT_OR_PATH.sub("", file.read_text(encoding="utf-8")) for file in files)}
