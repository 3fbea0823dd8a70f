"""What the user docs of a release show. Only that is a promise to programs.

A name is shown if a page has it as code: between backticks, in a block of code, in an example, in openapi.yaml, or quoted in --help.
The rules here only see names, so they err on the side of the promise: a name that is shown for one thing counts for its namesakes.
"""
import re
import textwrap
from collections.abc import Iterator
from dataclasses import dataclass
from functools import cached_property
from pathlib import Path

from .facts import Facts

PAGES = ("README.md", "docs/**/*", "examples/**/*", "Sources/**/openapi.yaml", "Sources/**/README.md", "Sources/**/*.docc/*.md")
NO_PAGES = re.compile(r"^docs/internals/|(^|/)(\.|__pycache__)|\.(png|gif|svg)$")
WORD = r"[A-Za-z_]\w*(?:-\w+)*"
OPTION = r"(?<![\w-])--?[A-Za-z][\w-]*"
# Detectors of two releases read these from each other while a cluster is upgraded, which the manual promises.
SHARED_SECTIONS = ("etcd ", "keys in etcd")


def code_of(name: str, text: str) -> str:
    """Options and names with an underscore are code wherever they stand."""
    if name.endswith(".md"):
        spans = re.findall(r"```.*?```|``.+?``|`[^`\n]+`", text, re.DOTALL)
    elif name.endswith("--help"):
        spans = re.findall(r"^USAGE: .*|(?<!\w)'[^']+'", text, re.MULTILINE)
    else:
        return text
    return "\n".join([*spans, *re.findall(rf"{OPTION}|\b\w*_\w+", text), *abbreviated_variables(text)])


def abbreviated_variables(text: str) -> Iterator[str]:
    """`PHI_INCIDENT_TYPE`, `_ID` stands for `PHI_INCIDENT_ID` too."""
    for prefix, rest in re.findall(r"\b(PHI_[A-Z]+)_(.*)", text):
        for suffix in re.findall(r"\b_[A-Z_]+\b", rest):
            yield prefix + suffix


@dataclass(frozen=True)
class Manual:
    # The text of each page, by its path, or by the command that prints it.
    pages: dict[str, str]

    @staticmethod
    def of(source: Path, help_texts: dict[str, str]) -> "Manual":
        files = {str(file.relative_to(source)): file for pattern in PAGES for file in source.glob(pattern) if file.is_file()}
        return Manual({name: file.read_text() for name, file in sorted(files.items()) if not NO_PAGES.search(name)} | help_texts)

    @cached_property
    def code(self) -> str:
        return "\n".join(code_of(name, text) for name, text in self.pages.items())

    @cached_property
    def words(self) -> set[str]:
        return set(re.findall(WORD, self.code))

    @cached_property
    def options(self) -> set[str]:
        return set(re.findall(OPTION, self.code))

    def has(self, name: str) -> bool:
        return name in self.words

    def has_option(self, option: str) -> bool:
        return option in self.options

    def has_command(self, command: str) -> bool:
        return bool(re.search(rf"(?<![\w-]){re.escape(command)}(?![\w-])", self.code))

    def yaml(self) -> dict[str, str]:
        """Each file and each block of YAML, by its place."""
        found = {name: text for name, text in self.pages.items() if name.startswith("examples/") and name.endswith(".yaml")}
        for name, text in self.pages.items():
            for number, block in enumerate(re.findall(r"```yaml\n(.*?) *```", text, re.DOTALL), 1):
                found[f"sample {number} of {name}"] = textwrap.dedent(block)
        return found

    def shown(self, facts: Facts) -> Facts:
        """The facts of a script whose names are all shown."""
        return {key: value for key, value in facts.items() if self.shows(*key)}

    def shows(self, section: str, thing: str) -> bool:
        if section.startswith(SHARED_SECTIONS):
            return True
        text = f"{section} {thing}"
        if not all(map(self.has_option, re.findall(OPTION, text))):
            return False
        # The path of a key in JSON, such as `.nodes[].phi`, has only names.
        names = re.findall(WORD, thing) if thing.startswith((".", "[]")) else names_in(text)
        return all(map(self.has, names))

    def shown_declarations(self, facts: Facts) -> Facts:
        """The facts about Swift or Python, each of which begins with a name such as `Client.explain(node)`.

        The libraries have the fields of the protocol, so `seconds_left` in the manual also shows `secondsLeft`.
        """
        known = set(map(without_style, self.words))
        return {key: value for key, value in facts.items() if without_style(declared_name(key[1])) in known}


def without_style(name: str) -> str:
    return re.sub("[-_]", "", name).lower()


def names_in(text: str) -> list[str]:
    """Variables, metrics, and other names with an underscore, and the parameters of a URL. The series of a histogram have its name."""
    names = re.findall(r"\b[A-Za-z]+_\w+", text) + re.findall(r"[?&](\w+)=", text)
    return [re.sub(r"_(bucket|sum|count)$", "", name) if name.startswith("phi_") else name for name in names]


def declared_name(thing: str) -> str:
    """The last name of its path, because a program can use a member without naming its type. An initialiser goes by its type."""
    path = re.split(r"[ (']", thing)[0].split(".")
    spoken = [name for name in path if re.fullmatch(r"(?!__|init$)\w+", name)]
    return spoken[-1] if spoken else path[0]
