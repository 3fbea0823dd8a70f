"""Finds the types of Swift code, and how large they are. The code must have no comments and no string literals."""
import re
from collections.abc import Iterator
from dataclasses import dataclass, field

# 'class' is also a modifier, and the other words also stand in imports and as names of members.
DECLARATION = re.compile(
    r"^[ \t]*(?:(?:@\w+(?:\([^)\n]*\))?|public|package|internal|fileprivate|private|final|indirect|open|nonisolated)\s+)*"
    r"(?P<kind>struct|class|enum|actor|protocol|extension)\s+(?!(?:func|var|let|subscript)\b)(?P<name>[\w.]+|\[[^\]]*\])[^{}]*\{",
    re.MULTILINE,
)
PROPERTY = re.compile(r"(?P<modifiers>(?:\b\w+(?:\(\s*\))?[ \t]+)*)\b(?:let|var)\b(?P<bindings>(?:,\s*|[^\n;])*)(?P<next>\s*\{)?")
OBSERVER = re.compile(r"\s*(?:willSet|didSet)\b")


@dataclass
class Part:
    """The declaration of a type, or one of its extensions."""

    name: str  # with the types around it: 'Outer.Inner'
    is_extension: bool
    first_line: int
    lines: int  # without those of the types in it
    stored_properties: list[str] = field(default_factory=list)


def parts(code: str) -> list[Part]:
    """All declarations and extensions of types, also the nested ones."""
    found: list[Part] = []
    around: list[tuple[Part, int]] = []  # each with the offset of its end
    for match in DECLARATION.finditer(code):
        around = [(part, end) for part, end in around if end > match.start()]
        end = closing(code, match.end() - 1)
        part = Part(match["name"], match["kind"] == "extension", code.count("\n", 0, match.start()) + 1, code.count("\n", match.start(), end) + 1)
        if around:
            outer = around[-1][0]
            part.name = f"{outer.name}.{part.name}"
            outer.lines -= part.lines
        if match["kind"] in ("struct", "class", "actor"):
            part.stored_properties = list(stored_properties(code[match.end():end]))
        found.append(part)
        around.append((part, end))
    return found


def closing(code: str, opening: int) -> int:
    """The offset of the brace that closes the one at this offset."""
    depth = 0
    for brace in re.compile("[{}]").finditer(code, opening):
        depth += 1 if brace[0] == "{" else -1
        if depth == 0:
            return brace.start()
    return len(code)


def outline(body: str) -> str:
    """The text with spaces in place of everything in brackets. Offsets stay the same."""
    depth, kept = 0, []
    for character in body:
        depth -= character in ")]}"
        kept.append(character if depth == 0 else " ")
        depth += character in "([{"
    return "".join(kept)


def stored_properties(body: str) -> Iterator[str]:
    """The names of the properties that each instance stores."""
    for match in PROPERTY.finditer(outline(body)):
        if {"static", "class"} & set(match["modifiers"].split()):
            continue
        head, brace, _ = (match["bindings"] + (match["next"] or "")).partition("{")
        if brace and "=" not in head and not OBSERVER.match(body, match.start("bindings") + len(head) + 1):
            continue
        # Commas also separate generic arguments.
        while (plain := re.sub(r"<[^<>=]*>", "", head.replace("->", ""))) != head:
            head = plain
        for binding in head.split(","):
            if name := re.match(r"\s*`?(\w+)", binding):
                yield name[1]
