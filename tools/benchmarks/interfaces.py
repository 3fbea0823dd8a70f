"""Prints the processor time of each interface at two sizes. Exit status 1 if one grows faster than its answer.

    tools/bench --interfaces [PART...]
"""
import sys
import tempfile
from collections.abc import Callable, Sequence
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tools/lib"))
from harness import Workspace, plain_environment, raise_file_limit
from interfaces import service, traces
from interfaces.table import Table

# Each with the smaller size. The other one is ten times that.
PARTS: dict[str, tuple[Callable[[Workspace, Table, int], None], int]] = {
    "fleet": (service.fleet, 3000),
    "single": (service.single_nodes, 300),
    "python": (service.python_nodes, 100),
    "listeners": (service.listeners, 10),
    "replay": (traces.replays, 100_000),
    "compare": (traces.comparison, 20_000),
}


def main(phi: str, parts: Sequence[str]) -> int:
    if not set(parts) <= set(PARTS):
        sys.exit(f"the parts are: {', '.join(PARTS)}")
    raise_file_limit()
    environment = plain_environment() | {"PYTHONPATH": str(ROOT / "Sources/Clients/Python")}
    table = Table()
    for part in parts or PARTS:
        measure, smaller = PARTS[part]
        for size in (smaller, 10 * smaller):
            print(f"measuring {part} at {size:,}", file=sys.stderr)
            with tempfile.TemporaryDirectory() as folder, Workspace(Path(phi).resolve(), Path(folder), environment) as run:
                measure(run, table, size)
    print(*table.lines(), sep="\n")
    return 1 if table.too_steep else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1], sys.argv[2:]))
