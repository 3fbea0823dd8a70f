"""The table of what each job of tools/test may cost. The first lines of Tests/budgets.txt explain its columns."""
import resource
import subprocess
import tempfile
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from pathlib import Path

# The budget of a job is what it has once needed, times this margin, plus one unit. The sum of many jobs varies less.
JOB_MARGIN, TOTAL_MARGIN = 1.5, 1.25
TOTAL = "all jobs"
# A job that wants the processor for this share of its time belongs in the lanes of the jobs that compute.
COMPUTING_SHARE = 0.95
# The share of a job with a smaller budget shows mostly how its programs start.
COMPUTING_UNITS = 8
# The unit is the processor time in which the compiler optimises this file.
UNIT_SOURCE = "".join(f"public struct S{number}: Codable, Hashable {{ var names: [String]; var count: Int? }}\n" for number in range(12))


class BudgetError(Exception):
    """The table cannot be read, or the unit cannot be measured."""


@dataclass
class Row:
    quick: float | None  # units; None if only --all runs the job
    all: float  # units
    busy_share: float

    def budget(self, is_all: bool) -> float | None:
        return self.all if is_all else self.quick


@dataclass(frozen=True)
class Cost:
    """What a job has needed in one run."""

    units: float
    busy_share: float


def measure_unit() -> float:
    """Seconds. Two compilers run side by side, as jobs do, because a core is slower while its neighbour works."""
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, "Unit.swift").write_text(UNIT_SOURCE)
        command = ["swiftc", "-O", "-parse-as-library", "-c", "Unit.swift", "-o"]
        before = processor_seconds_of_children()
        compilers = [subprocess.Popen([*command, output], cwd=folder) for output in ("a.o", "b.o")]
        statuses = [compiler.wait() for compiler in compilers]
        if any(statuses):
            raise BudgetError("cannot measure the unit of the budgets: swiftc failed")
        return (processor_seconds_of_children() - before) / len(compilers)


def processor_seconds_of_children() -> float:
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


class Budgets:
    def __init__(self, path: Path) -> None:
        self.path = path
        self.heading: list[str] = []
        self.rows: dict[str, Row] = {}
        try:
            text = path.read_text(encoding="utf-8-sig")
        except UnicodeDecodeError:
            raise BudgetError(f"{path.name} is not UTF-8: save it as UTF-8") from None
        for number, line in enumerate(text.splitlines(), 1):
            if line.startswith("#"):
                self.heading.append(line)
            elif line.strip():
                self._read_row(line, f"{path.name}:{number}")

    def _read_row(self, line: str, place: str) -> None:
        try:
            quick, all_tests, share, name = line.strip().split(maxsplit=3)
            row = Row(None if quick == "-" else float(quick), float(all_tests), float(share.removesuffix("%")) / 100)
        except ValueError:
            raise BudgetError(f"{place}: expected two budgets, a share, and a job, such as '- 12 80% GossipTests', not '{line}'") from None
        if name in self.rows:
            raise BudgetError(f"{place}: the job '{name}' has a row already")
        self.rows[name] = row

    def is_left_to_all(self, job: str) -> bool:
        return job in self.rows and self.rows[job].quick is None

    def computes(self, job: str) -> bool:
        if job not in self.rows:
            return False
        row = self.rows[job]
        return row.busy_share >= COMPUTING_SHARE and max(row.all, row.quick or 0) >= COMPUTING_UNITS

    def length(self, job: str, is_all: bool) -> float:
        """How long a job takes, compared with the others. A new job counts as the longest."""
        if job not in self.rows:
            return float("inf")
        row = self.rows[job]
        return (row.budget(is_all) or 0) / max(row.busy_share, 0.02)

    def findings(self, costs: Mapping[str, Cost], is_all: bool) -> Iterator[str]:
        for job, cost in costs.items():
            if job not in self.rows:
                yield f"no budget: {job}, {cost.units:.1f} units"
            elif (budget := self.rows[job].budget(is_all)) is not None and cost.units > budget:
                yield f"over its budget: {job}, {cost.units:.1f} of {budget:g} units"

    def record(self, costs: Mapping[str, Cost], is_all: bool) -> None:
        """Sets the budgets of these jobs for one kind of run. A job that --all finds first is left to --all."""
        for job, cost in costs.items():
            budget = round(cost.units * (TOTAL_MARGIN if job == TOTAL else JOB_MARGIN) + 1)
            row = self.rows.setdefault(job, Row(None, budget, cost.busy_share))
            if is_all:
                row.all = budget
                row.busy_share = cost.busy_share
            else:
                row.quick = budget

    def save(self) -> None:
        lines = list(self.heading)
        for job, row in sorted(self.rows.items()):
            quick = "-" if row.quick is None else f"{row.quick:g}"
            lines.append(f"{quick:>7}{row.all:7g}{row.busy_share:7.0%}  {job}")
        self.path.write_text("".join(f"{line}\n" for line in lines), encoding="utf-8")
