"""Keys and codes that no script can cause in a minute, such as those of an overload: they must still be strings in the sources.

This finds a renamed or deleted one. It cannot find one that is still written down, but no longer used.
"""
import re
from pathlib import Path

from .facts import Facts
from .manual import WORD

SECTION = "key or code"


def observe(source: Path) -> Facts:
    """Each string of the Swift sources that is one name with several parts. A plain word such as `count` stands in any program."""
    text = "\n".join(file.read_text() for file in (source / "Sources").rglob("*.swift"))
    code = re.sub(r"(?m)(^|\s)//.*$", "", text)
    return {(SECTION, word): "in the sources" for word in re.findall(f'"({WORD})"', code) if re.search("[^_][-_]", word)}
