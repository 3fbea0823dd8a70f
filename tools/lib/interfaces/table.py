"""Collects the processor time of each interface at two sizes, and compares its growth with that of the answer."""
import dataclasses
import resource
from collections.abc import Sequence

from direct.results import aligned

# A shorter time is mostly the start of a program, or the ticking of an idle detector.
NOISE = 0.05  # s
# Caches and the machine's other work make the same code vary by so much.
TOLERANCE = 1.5


def cpu_of_children() -> float:
    """Of all programs that have ended so far, in seconds."""
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


@dataclasses.dataclass
class Row:
    unit: str
    answer_grows: bool
    sizes: list[int] = dataclasses.field(default_factory=list)
    seconds: list[float] = dataclasses.field(default_factory=list)

    @property
    def growth(self) -> float:
        return max(self.seconds[1], NOISE) / max(self.seconds[0], NOISE)

    @property
    def growth_of_answer(self) -> float:
        return self.sizes[1] / self.sizes[0] if self.answer_grows else 1

    @property
    def is_too_steep(self) -> bool:
        return self.growth > TOLERANCE * self.growth_of_answer


class Table:
    def __init__(self) -> None:
        self.rows: dict[str, Row] = {}

    def add(self, name: str, size: int, unit: str, seconds: float, answer_grows: bool = True) -> None:
        row = self.rows.setdefault(name, Row(unit, answer_grows))
        row.sizes.append(size)
        row.seconds.append(seconds)

    @property
    def too_steep(self) -> list[str]:
        return [name for name, row in self.rows.items() if row.is_too_steep]

    def lines(self) -> list[str]:
        cells: list[Sequence[str]] = [["", "SIZES", "CPU s", "CPU s", "GROWTH", "OF ANSWER", ""]]
        for name, row in self.rows.items():
            sizes = f"{row.sizes[0]:,} and {row.sizes[1]:,} {row.unit}"
            times = [f"{seconds:.2f}" for seconds in row.seconds]
            cells.append([name, sizes, *times, f"{row.growth:.1f}", f"{row.growth_of_answer:g}", "too steep" * row.is_too_steep])
        return aligned(cells)
