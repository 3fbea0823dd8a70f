"""What was measured, and its tables. Pure."""
import json
import math
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime
from statistics import median

BEFORE = ", before"  # ends the name of a result of the program to compare with
# Each result of Phi, and those that it is compared with. Its memory is compared with that of the first one that was measured.
YARDSTICKS = {"phi": ["libzmq-1ms", "libzmq"], "phi-keys": ["libzmq-keys"], "relay": ["libzmq-1ms", "libzmq"]}
PEERS = {"phi": ["redis", "nats"]}


@dataclass(frozen=True)
class Cost:
    microseconds: float  # of processor time per heartbeat
    memory: float  # bytes per node


@dataclass(frozen=True)
class Suspicion:
    identity: str
    deadline: int  # Unix ns
    received: int  # Unix ns
    timeout: float  # s


@dataclass(frozen=True)
class Verdicts:
    """Times are milliseconds."""
    delays: Sequence[float]  # from the deadline of a slow node to the subscriber
    timeouts: Sequence[float]  # of the fast nodes
    detections: Sequence[float]  # from the last heartbeat of a fast node to the subscriber
    fast_mistakes: int
    other_mistakes: int
    microseconds: float  # of processor time per heartbeat, while the fast nodes send


def suspicions(lines: str) -> list[Suspicion]:
    """From the output of subscriber.c, whose last line may be incomplete."""
    found = []
    for line in lines.split("\n")[:-1]:
        if '"to":"suspected"' in line:
            received, text = line.split(" ", 1)
            event = json.loads(text)
            whole, fraction = event["at"].removesuffix("Z").split(".")
            deadline = int(datetime.fromisoformat(whole + "+00:00").timestamp()) * 10**9 + int(fraction)
            found.append(Suspicion(f"{event['group']}/{event['node']}", deadline, int(received), event["threshold"]["seconds"] or math.nan))
    return found


def detections(found: Iterable[Suspicion], last_heartbeats: Mapping[str, int]) -> dict[str, Suspicion]:
    """For each silent node, the suspicion that stays: the last one, if it followed the node's last heartbeat."""
    return {one.identity: one for one in found if one.deadline > last_heartbeats.get(one.identity, math.inf)}


def judge(found: Sequence[Suspicion], slow: Mapping[str, int], fast: Mapping[str, int], microseconds: float) -> Verdicts:
    """`slow` and `fast` have the last heartbeats of the nodes that fell silent."""
    of_slow, of_fast = detections(found, slow).values(), detections(found, fast).values()
    fast_mistakes = sum(one.identity in fast for one in found) - len(of_fast)
    return Verdicts(
        delays=[(one.received - one.deadline) / 1e6 for one in of_slow], timeouts=[one.timeout * 1e3 for one in of_fast],
        detections=[(one.received - fast[one.identity]) / 1e6 for one in of_fast], fast_mistakes=fast_mistakes,
        other_mistakes=len(found) - len(of_slow) - len(of_fast) - fast_mistakes, microseconds=microseconds)


def percentile(values: Iterable[float], percent: int) -> float:
    """By nearest rank."""
    ascending = sorted(values)
    return ascending[math.ceil(percent * len(ascending) / 100) - 1]


def aligned(rows: Sequence[Sequence[str]]) -> list[str]:
    widths = [max(map(len, column)) for column in zip(*rows, strict=True)]
    return ["  ".join([row[0].ljust(widths[0]), *map(str.rjust, row[1:], widths[1:])]).rstrip() for row in rows]


def cost_table(rounds: Mapping[str, Sequence[Cost]]) -> list[str]:
    """The medians, and how Phi's compare with the others."""
    medians = {name: Cost(median(cost.microseconds for cost in costs), median(cost.memory for cost in costs)) for name, costs in rounds.items()}
    rows = [["", "µs PER HEARTBEAT", "BYTES PER NODE", "µs IN EACH ROUND"]]
    rows += [
        [name, f"{cost.microseconds:.1f}", f"{cost.memory:,.0f}", " ".join(f"{one.microseconds:.1f}" for one in rounds[name])]
        for name, cost in medians.items()]
    ratios = []
    for name, cost in medians.items():
        kind = name.removesuffix(BEFORE)
        floors = [other for other in YARDSTICKS.get(kind, []) if other in medians]
        for other in floors + [other for other in [*PEERS.get(kind, []), name + BEFORE] if other in medians]:
            ratios.append([f"CPU of {name} ÷ {other}", f"{cost.microseconds / medians[other].microseconds:.2f}"])
        if floors:
            ratios.append([f"bytes per node of {name} above {floors[0]}", f"{cost.memory - medians[floors[0]].memory:,.0f}"])
    return aligned(rows) + ([""] + aligned(ratios) if ratios else [])


def verdict_table(rounds: Mapping[str, Sequence[Verdicts]]) -> list[str]:
    """A column for each program. Times are medians of the rounds, and counts are sums."""
    def column(runs: Sequence[Verdicts]) -> dict[str, str]:
        return {
            "silent nodes at 1 Hz": str(sum(len(run.delays) for run in runs)),
            **{f"  deadline to subscriber, p{percent}, ms": f"{median(percentile(run.delays, percent) for run in runs):.2f}" for percent in (50, 90, 99)},
            "  p99 in each round": " ".join(f"{percentile(run.delays, 99):.2f}" for run in runs),
            "nodes at 50 Hz": str(sum(len(run.detections) for run in runs)),
            "  false suspicions": str(sum(run.fast_mistakes for run in runs)),
            "  timeout, p50, ms": f"{median(median(run.timeouts) for run in runs):.1f}",
            "  last heartbeat to subscriber, p50, ms": f"{median(median(run.detections) for run in runs):.1f}",
            "  last heartbeat to subscriber, maximum, ms": f"{median(max(run.detections) for run in runs):.1f}",
            "  µs per heartbeat of all nodes meanwhile": f"{median(run.microseconds for run in runs):.1f}",
            "false suspicions of nodes at 1 Hz": str(sum(run.other_mistakes for run in runs))}

    columns = [column(runs) for runs in rounds.values()]
    return aligned([["", *rounds], *([title, *(cells[title] for cells in columns)] for title in columns[0])])
