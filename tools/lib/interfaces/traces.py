"""The commands that read traces. Twenty sensors report every five seconds, with jitter and a few losses."""
import json
import random
from collections.abc import Callable
from datetime import UTC, datetime, timedelta
from pathlib import Path

from harness import Workspace

from .table import Table, cpu_of_children

SENSORS = 20
# The header, and the line for a time, a node, and a reading.
FORMATS: dict[str, tuple[str, Callable[[str, str, float], str]]] = {
    "csv": ("time,sensor,temperature\n", lambda time, node, reading: f"{time},{node},{reading:.1f}"),
    "jsonl": ("", lambda time, node, reading: json.dumps({"timestamp": time, "host": node, "load": round(reading, 2)})),
    "log": ("", lambda time, node, reading: f"{time} INFO heartbeat from {node} took {reading:.0f} ms"),
}


def write(folder: Path, kind: str, rows: int) -> str:
    draws = random.Random(rows)
    header, line = FORMATS[kind]
    with (folder / f"trace.{kind}").open("w") as file:
        file.write(header)
        for row in range(rows):
            time = datetime(2025, 3, 17, tzinfo=UTC) + timedelta(seconds=5 * row / SENSORS + draws.uniform(0, 0.2))
            if draws.random() > 0.002:
                file.write(line(time.isoformat(timespec="milliseconds"), f"probe-{row % SENSORS}", draws.gauss(21, 2)) + "\n")
    return f"trace.{kind}"


def measure(run: Workspace, table: Table, rows: int, command: str, trace: str, *options: str) -> None:
    before = cpu_of_children()
    run.output(command, trace, *options)
    table.add(" ".join(["phi", command, trace, *options]), rows, "rows", cpu_of_children() - before)


def replays(run: Workspace, table: Table, rows: int) -> None:
    for kind in FORMATS:
        measure(run, table, rows, "replay", write(run.folder, kind, rows))
    measure(run, table, rows, "replay", "trace.csv", "--html=report.html")
    measure(run, table, rows, "fit", "trace.csv", "--name=sensors", "--output=profile.json")


def comparison(run: Workspace, table: Table, rows: int) -> None:
    measure(run, table, rows, "compare", write(run.folder, "csv", rows))
