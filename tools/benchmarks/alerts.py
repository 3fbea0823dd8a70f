"""Counts the alerts that traces would have caused with the defaults, by what each trace says about their cause. It prints the table of
docs/explanation/quality.md for these traces.

    tools/bench --alerts recordings/*.csv.gz

A file NAME.truth.csv beside NAME.csv.gz lists the known outages, with the columns node, down_from_ns, and down_to_ns.
'phi replay' says which suspicions have alerted, and its events say how each of them has ended.
"""
import argparse
import codecs
import contextlib
import csv
import io
import json
import math
import subprocess
import sys
import tempfile
from collections import Counter
from collections.abc import Iterable
from dataclasses import dataclass
from datetime import datetime
from pathlib import Path
from typing import Any

OUTAGE_COLUMNS = ["node", "down_from_ns", "down_to_ns"]
CAUSES = ["known outage", "trace ends", "long silence", "short silence"]


@dataclass
class Suspicion:
    """One of the first level. Times are seconds of the trace."""
    node: str
    last_heard: float
    end: float = math.inf
    is_long: bool = False  # the level evict has suspected the node too


def read_suspicions(transitions: Iterable[dict[str, Any]]) -> dict[tuple[str, str], Suspicion]:
    """The suspicions by their node and the time of their event."""
    suspicions: dict[tuple[str, str], Suspicion] = {}
    present: dict[str, Suspicion] = {}
    for event in transitions:
        node = event["node"]
        time = datetime.fromisoformat(event["at"][:26] + "+00:00").timestamp()
        if event["to"] == "suspected" and event["level"] == "suspect":
            present[node] = Suspicion(node, time - event["silence_seconds"])
            suspicions[node, event["at"]] = present[node]
        elif event["to"] == "suspected":
            present[node].is_long = True
        elif node in present and event["level"] == "suspect":
            present.pop(node).end = time
    return suspicions


def seconds(nanoseconds: str) -> float:
    with contextlib.suppress(ValueError):
        if math.isfinite(number := float(nanoseconds)):
            return number / 1e9
    raise ValueError(f"expected nanoseconds, but found {nanoseconds!r}")


def read_outage(row: dict[str, str], nodes: set[str]) -> tuple[str, float]:
    """The node of an outage, and its middle in seconds."""
    node, first, last = (row.get(column, "") for column in OUTAGE_COLUMNS)
    if node not in nodes and "\ufffd" in node:
        raise ValueError(f"the name {node!r} is not UTF-8: save the file as UTF-8")
    if node not in nodes:
        raise ValueError(f"the trace has no node {node!r}")
    start, end = seconds(first), seconds(last)
    if end < start:
        raise ValueError("the outage ends before it begins")
    return node, (start + end) / 2


def read_text(file: Path) -> str:
    """Windows programs may save a file in UTF-16, and then begin it with a byte order mark."""
    data = file.read_bytes()
    is_utf16 = data.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE))
    return data.decode("utf-16" if is_utf16 else "utf-8-sig", errors="replace")


def known_outages(trace: Path, nodes: set[str]) -> list[tuple[str, float]]:
    """The outages in the list beside the trace, if it has one. A bad list ends the program."""
    truth = trace.with_name(trace.name.split(".")[0] + ".truth.csv")
    if not truth.exists():
        return []
    text = read_text(truth)
    first_line = text.partition("\n")[0]
    separator = max(",;\t", key=first_line.count)  # the most frequent one
    reader = csv.reader(io.StringIO(text, newline=""), delimiter=separator, skipinitialspace=True)
    try:
        header = [name.strip().lower() for name in next(reader, [])]
        if not set(OUTAGE_COLUMNS) <= set(header):
            raise ValueError("expected a header with the columns node, down_from_ns, and down_to_ns, in UTF-8")
        rows = ([cell.strip() for cell in row] for row in reader)
        return [read_outage(dict(zip(header, row, strict=False)), nodes) for row in rows if any(row)]
    except (ValueError, csv.Error) as error:
        sys.exit(f"tools/bench: {truth}, line {max(1, reader.line_num)}: {error}")


def cause(alert: Suspicion, outages: list[tuple[str, float]]) -> str:
    if any(node == alert.node and alert.last_heard <= middle <= alert.end for node, middle in outages):
        return "known outage"
    if alert.end == math.inf:
        return "trace ends"
    return "long silence" if alert.is_long else "short silence"


def examine(phi: Path, trace: Path) -> tuple[float, int, Counter[str]]:
    """The days watched, summed over nodes, the false suspicions, and the alerts by cause."""
    with tempfile.NamedTemporaryFile("r") as events:
        replay = subprocess.run([phi, "replay", trace, "--json", "--events", events.name], capture_output=True, text=True, check=False)
        if replay.returncode:
            sys.exit(f"tools/bench: {replay.stderr.strip()}")
        transitions = [event for event in map(json.loads, Path(events.name).read_text().splitlines()) if event["kind"] == "transition"]
    suspicions = read_suspicions(transitions)
    report = json.loads(replay.stdout)
    lasting = [suspicions[alert["node"], alert["suspected_at"]] for alert in report["alerted"]]
    if len(lasting) != report["alerts"]:
        sys.exit(f"tools/bench: {trace} has too many suspicions: 'phi replay' lists only {len(lasting)} of its {report['alerts']} alerts")
    outages = known_outages(trace, {event["node"] for event in transitions})
    return report["observed_seconds"] / 86_400, report["mistakes"], Counter(cause(alert, outages) for alert in lasting)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("phi", type=Path)
    parser.add_argument("traces", metavar="TRACE", nargs="+", type=Path)
    options = parser.parse_args()

    def print_row(name: str, days: float, mistakes: int, counts: Counter[str]) -> None:
        print(f"{name:36}{days:10.2f}{mistakes:18}" + "".join(f"{counts[each]:15}" for each in CAUSES))

    print(f"{'':36}{'node-days':>10}{'false suspicions':>18}" + "".join(f"{each:>15}" for each in CAUSES))
    rows = []
    for trace in options.traces:
        rows.append(examine(options.phi, trace))
        print_row(trace.name, *rows[-1])
    print_row("all", sum(row[0] for row in rows), sum(row[1] for row in rows), sum((row[2] for row in rows), Counter()))


main()
