"""Availability and past incidents from a state store with 30 days of history: are they right, how soon do they come, and do they delay verdicts?"""
import contextlib
import gc
import json
import sqlite3
import statistics
import struct
import sys
import threading
import time
import zlib
from collections.abc import Iterator
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "lib"))
from harness import until
from live import Run, get, quantile
from served import HTTPDetector

DAY = 86_400
OUTAGES_OF_NODE = 60
Event = dict[str, Any]
ROWS = "availability?seconds=2592000&buckets=60&limit=500"


def written(second: int) -> str:
    return datetime.fromtimestamp(second, UTC).strftime("%Y-%m-%dT%H:%M:%S.000000000Z")


def checksum(row: list[int | str | bytes]) -> int:
    """That of a row of the state store."""
    total = 0
    for value in row:
        kind, data = (1, struct.pack("<q", value)) if isinstance(value, int) else (3, value.encode()) if isinstance(value, str) else (4, value)
        total = zlib.crc32(struct.pack("<Q", len(data) << 8 | kind) + data, total)
    return total


class Month:
    """By default, two outages a day for each node, and an hour without the detector each week. It ends an hour ago."""

    def __init__(self, run: Run, nodes: int, days: int = 30, outages: int = OUTAGES_OF_NODE, longest: int = 9000) -> None:
        self.end = int(time.time()) - 3600
        self.start = self.end - days * DAY + 2 * 3600
        self.away = [(self.start + week * 7 * DAY, self.start + week * 7 * DAY + 3600) for week in range(1, (days + 6) // 7)]
        self.outages: dict[str, list[tuple[int, int]]] = {}
        slot = (self.end - self.start) // outages
        for node in range(1, nodes + 1):
            begins = [self.start + index * slot + run.random.randrange(1, slot // 2) for index in range(outages)]
            drawn = [(begin, begin + run.random.randrange(20, longest)) for begin in begins]
            self.outages[f"node-{node}"] = [ends for ends in drawn if not any(start <= end <= stop for start, stop in self.away for end in ends)]

    def events(self, samples: dict[str, Event]) -> Iterator[tuple[int, Event]]:
        """As in a real history, the first heartbeats are missing. Each sixth outage has an incident."""
        started = samples["detector-started"]
        yield self.start, started
        for start, stop in self.away:
            yield stop, {**started, "numbers": {"away_seconds": stop - start}}
        for node, outages in self.outages.items():
            for level in ("suspect", "evict"):
                change = {**samples["suspected"], "group": "swarm", "node": node, "level": level, "incarnation": self.start - 9, "prev": 2}
                for begin, end in outages:
                    yield begin + 10 * (level == "evict"), {**change, "from": "trusted", "to": "suspected", "cause": "timeout"}
                    yield end, {**change, "from": "suspected", "to": "trusted", "cause": None}
            for begin, end in outages[::6]:
                incident = {**samples["incident-opened"]["incident"], "id": f"{node}-{begin}", "began": written(begin), "ended": written(end)}
                yield end, {**samples["incident-opened"], "code": "incident-closed", "incident": incident}
        yield self.end, {**started, "code": "detector-stopped"}

    def store(self, samples: dict[str, Event], file: Path) -> None:
        events, size = sorted(self.events(samples), key=lambda pair: pair[0]), 0
        with contextlib.closing(sqlite3.connect(file)) as database, database:
            for number, (second, event) in enumerate(events, 1):
                place = {"at": written(second), "epoch": 1, "sequence": number + 9 * (number > 1)}
                text = json.dumps({**event, **place}, separators=(",", ":"), sort_keys=True).encode()
                size += len(text) + 150
                row = [number, second * 10**9, *(event.get(name) or "-" for name in ("level", "group", "node")), 0, size, text]
                database.execute("INSERT INTO history VALUES (?,?,?,?,?,?,?,?,?)", [*row, checksum(row)])
        print(f"  {len(self.outages):,} nodes, {len(events):,} events, {size / 1e6:.0f} MB")

    def suspected(self, node: str) -> list[int]:
        """The seconds of each outage in which the detector ran."""
        return [end - begin - sum(stop - start for start, stop in self.away if begin < start < end) for begin, end in self.outages[node]]


def sample_events(detector: HTTPDetector) -> dict[str, Event]:
    """Real events, by their code or verdict, so that those of the history have their size."""
    node = detector.beat("sample/node", "--every=100ms")
    until("a node", lambda: detector.get("overview")["states"]["trusted"])
    node.kill()
    until("an incident", lambda: any(event.get("code") == "incident-opened" for event in detector.get("log")["events"]))
    return {event.get("code") or event["to"]: event for event in detector.get("log")["events"]}


def check(run: Run, detector: HTTPDetector, month: Month) -> None:
    answer = detector.get("availability", group="swarm", to=written(month.end), seconds=month.end - month.start, limit=500, outages=1)
    away = sum(stop - start for start, stop in month.away)
    for row in answer["nodes"]:
        outages = month.suspected(row["node"])
        found = [row[key] for key in ("trusted_seconds", "suspected_seconds", "unknown_seconds", "outages", "longest_outage_seconds")]
        expected = [month.end - month.start - away - sum(outages), sum(outages), away, len(outages), max(outages)]
        run.expect(found == expected, f"{row['node']} has {expected}, not {found}")
        run.expect(row["last_outages"][0]["began"] == written(month.outages[row["node"]][-1][0]), "the last outage is listed")
    run.expect(answer["count"] == len(month.outages), "all nodes are counted")
    run.expect(answer["total"]["suspected_seconds"] == sum(sum(month.suspected(node)) for node in month.outages), "the total has all nodes")
    page, ended = detector.get("incidents", limit=70), []
    while True:
        ended += [incident["id"] for incident in reversed(page["closed"]) if incident["id"].count("-") == 2]
        if "next" not in page:
            break
        page = detector.get("incidents", limit=200, cursor=page["next"])
    ends = {f"{node}-{begin}": end for node, outages in month.outages.items() for begin, end in outages[::6]}
    run.expect(sorted(ended) == sorted(ends), "the pages have each incident once")
    run.expect([ends[name] for name in ended] == sorted(ends.values(), reverse=True), "the newest incident comes first")


def time_answers(run: Run, detector: HTTPDetector) -> None:
    for name, query in [
        ("one node, with bar and outages", "availability?node=swarm/node-7&seconds=2592000&buckets=60&outages=10"),
        ("a group, with its bar", "availability?group=swarm&seconds=2592000&buckets=60&limit=0"),
        ("all nodes, 500 with bars", ROWS), ("50 past incidents", "incidents?limit=50"),
    ]:
        times = []
        for _ in range(20):
            time.sleep(0.25)  # the server rests after each request
            start = time.monotonic()
            status, text = get(detector.address, f"/api/v1/{query}")
            times.append(1000 * (time.monotonic() - start))
            run.expect(status == 200, text[:200])
        print(f"  {name}: {statistics.median(times):.0f} ms (p50), {max(times):.0f} ms (maximum), {len(text) / 1000:.0f} kB")
        run.expect(max(times) < 1000, "it answers within a second")


@contextlib.contextmanager
def asking(detector: HTTPDetector, query: str) -> Iterator[None]:
    """Four clients ask without a break."""
    stop = threading.Event()

    def ask() -> None:
        while not stop.is_set():
            get(detector.address, f"/api/v1/{query}")

    threads = [threading.Thread(target=ask) for _ in range(4)]
    for thread in threads:
        thread.start()
    try:
        yield
    finally:
        stop.set()
        for thread in threads:
            thread.join()


def time_verdicts(run: Run, detector: HTTPDetector, query: str = ROWS) -> None:
    detector.swarm(200, "--group=late", "--every=2s", "--jitter=100ms", "--seed", run.seed)  # each heartbeat ends a suspicion
    time.sleep(8)
    gc.disable()  # it would stop the subscriber for tens of milliseconds
    events = run.transitions(detector.at["events"])

    def measure() -> tuple[float, float, float]:
        first, cpu = len(events), detector.program.cpu_seconds
        time.sleep(8)
        late = [1000 * (e["received"] - datetime.fromisoformat(e["at"]).timestamp()) for e in events[first:] if e["to"] == "suspected"]
        return quantile(late, 0.5), quantile(late, 0.99), 100 * (detector.program.cpu_seconds - cpu) / 8

    without, loaded = [], []
    for _ in range(5):
        without.append(measure())
        with asking(detector, query):
            loaded.append(measure())
    quiet, busy = ([statistics.median(column) for column in zip(*rounds, strict=True)] for rounds in (without, loaded))
    for label, (p50, p99, cpu) in [("without requests", quiet), ("with four clients", busy)]:
        print(f"  from deadline to subscriber, {label}: {p50:.2f} ms (p50), {p99:.2f} ms (p99), {cpu:.0f} % of a core")
    run.expect(busy[0] < quiet[0] + 0.5 and busy[1] < quiet[1] + 5, "requests delay no verdict")
    run.expect(not any(event["group"] == "swarm" and event["to"] == "suspected" for event in events), "no healthy node is suspected")


def month(run: Run) -> None:
    """a detector starts with a month of history, and watches its nodes"""
    detector = HTTPDetector(run, "--state=state", "--detector=fixed,timeout=1500ms", PHI_HOLD="off", PHI_INCIDENTS="{after: 1s}")
    samples = sample_events(detector)
    detector.program.terminate()
    detector.program.wait()
    past = Month(run, 10 if run.short else 1000)
    past.store(samples, run.folder / "state/phi.sqlite")
    detector.start()
    start = time.monotonic()
    detector.get("availability", limit=0)
    print(f"  the first answer comes {time.monotonic() - start:.2f} s after the detector is ready, which has {detector.program.megabytes():.0f} MB")
    check(run, detector, past)
    if not run.short:
        detector.swarm(len(past.outages))
        until("the nodes", lambda: detector.get("overview")["states"]["trusted"] == len(past.outages))
        time_answers(run, detector)
        time_verdicts(run, detector)


def suggestions(run: Run) -> None:
    """'phi tune --suggest' for a fleet in which each node has stalled once a day for a week"""
    nodes = 10 if run.short else 10_000
    detector = HTTPDetector(run, "--state=state", "--level=suspect=timeout=1500ms", PHI_HOLD="off", PHI_INCIDENTS="{after: 1s}")
    samples = sample_events(detector)
    detector.program.terminate()
    detector.program.wait()
    Month(run, nodes, days=7, outages=7, longest=25).store(samples, run.folder / "state/phi.sqlite")
    detector.start()
    detector.swarm(nodes)
    until("the nodes", lambda: detector.get("overview")["states"]["trusted"] == nodes)
    until("one suggestion for the group", lambda: "--group swarm" in detector.phi("tune", "--suggest"))
    if run.short:
        return

    def seconds(*words: str) -> float:
        start = time.monotonic()
        detector.phi(*words)
        return time.monotonic() - start

    ratio = statistics.median(seconds("tune", "--suggest") / seconds("history", "--availability", "--since=7d") for _ in range(15))
    print(f"  it takes {ratio:.2f} times as long as the availability of that week")
    run.expect(ratio <= 2, "it takes at most twice as long")
    time_verdicts(run, detector, "suggest")


Run(__doc__).main(month, suggestions)
