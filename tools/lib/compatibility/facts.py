"""Facts about a build, the files that hold those of a release, and what differs."""
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass
from pathlib import Path

# A value, by its section and the thing that has it: ("phi detect", "--config") is "option".
Facts = dict[tuple[str, str], str]
# Whether the present value, the second, keeps the promise of the released one.
Rule = Callable[[str, str], bool]
# The section of the findings about a check that could not be made.
CHECK = "check"
# It ends the sections whose facts depend on the speed of the machine.
IN_REAL_TIME = " in real time"


@dataclass(frozen=True, order=True)
class Finding:
    release: str
    section: str
    thing: str
    problem: str
    advice: str

    @property
    def name(self) -> str:
        return f"{self.section}: {self.thing}"

    def __str__(self) -> str:
        return f"{self.release}: {self.name} {self.problem}. {self.advice}"


def read(path: Path) -> Facts:
    facts: Facts = {}
    section = ""
    for line in path.read_text().splitlines() if path.exists() else []:
        if line.startswith("  "):
            thing, _, value = line[2:].partition(" = ")
            facts[section, thing] = value
        else:
            section = line
    return facts


def write(path: Path, facts: Facts) -> None:
    """Each section is a line, followed by its facts as `  THING = VALUE`. No facts, no file."""
    lines, last = [], None
    for (section, thing), value in sorted(facts.items()):
        lines += [section] * (section != last) + [f"  {thing} = {value}"]
        last = section
    if lines:
        path.write_text("\n".join(lines) + "\n")


def common(runs: Iterable[Facts]) -> Facts:
    """The facts on which all runs agree."""
    first, *others = runs
    return {key: value for key, value in first.items() if all(other.get(key) == value for other in others)}


def broken(release: str, promised: Facts, present: Facts, advice: str, keeps: Rule = str.__eq__) -> Iterator[Finding]:
    for (section, thing), value in promised.items():
        now = present.get((section, thing))
        if now is None:
            yield Finding(release, section, thing, f"is gone (was {value})", advice)
        elif not keeps(value, now):
            yield Finding(release, section, thing, f"was {value}, and is now {now}", advice)
