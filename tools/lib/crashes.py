"""Measures the time from a crash until `phi watch --json` prints it, while the detector has many other events.

The detector has its default levels, a state directory, and keys, and all connections use TCP.
"""
import csv
import json
import signal
import statistics
import subprocess
import threading
import time
from collections.abc import Mapping

from harness import Detector, Workspace, plain_environment, until
from scenarios import Figures, client_keys, swarm_for, with_keys

WATCHERS = {"all events": (), "--to suspected": ("--to", "suspected")}
IN_TIME = 12  # s


class Watcher:
    """Notes when it has read the last suspicion of each node at the first level."""

    def __init__(self, detector: Detector, *options: str) -> None:
        self.suspected: dict[str, float] = {}
        line = [detector.run.phi, "watch", "--json", "--from", detector.at["events"], "--control", detector.at["control"],
                *client_keys(detector.run), *options]
        self._process = subprocess.Popen(line, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, env=plain_environment())
        detector.run.callback(self._process.wait)
        detector.run.callback(self._process.kill)
        threading.Thread(target=self._read, daemon=True).start()

    def _read(self) -> None:
        for line in self._process.stdout or ():
            if line.endswith(b'"to":"suspected"}\n') and b'"level":"suspect"' in line:
                event = json.loads(line)
                self.suspected[f"{event['group']}/{event['node']}"] = time.time()


def start_detector(run: Workspace, variables: Mapping[str, str]) -> tuple[Detector, dict[str, Watcher]]:
    detector = with_keys(run, "state", variables=variables)
    return detector, {name: Watcher(detector, *options) for name, options in WATCHERS.items()}


def delays(watchers: Mapping[str, Watcher], crashes: Mapping[str, float]) -> Figures:
    """A crash that was not printed has an infinite delay."""
    figures: Figures = {"crashes": len(crashes)}
    for name, watcher in watchers.items():
        found = [watcher.suspected[node] - at if watcher.suspected.get(node, 0) > at else float("inf") for node, at in crashes.items()]
        figures[f"{name}: printed within {IN_TIME} s"] = sum(delay <= IN_TIME for delay in found)
        figures[f"{name}: median, s"] = statistics.median(found)
        figures[f"{name}: maximum, s"] = max(found)
    return figures


def start(run: Workspace, nodes: int) -> Figures:
    """All nodes start at once, and one in 500 crashes within a minute."""
    detector, watchers = start_detector(run, {})
    common = swarm_for(detector)
    crashing = max(1, nodes // 500)
    run.start(*common, "--nodes", nodes - 10 * crashing, "--for", "1h")
    # Most of this group stays alive, so that its crashes are no mass silence.
    doomed = run.start(*common, "--group", "doomed", "--nodes", 10 * crashing, "--crash", crashing, "--for", "60s", "--truth", "truth.csv")
    time.sleep(60)
    costs = {"detector: CPU in the first minute, s": detector.program.cpu_seconds}
    time.sleep(IN_TIME)
    costs["detector: kB per node"] = detector.program.megabytes("Anonymous") * 1000 / nodes
    doomed.wait()
    with (run.folder / "truth.csv").open() as file:
        crashes = {f"doomed/{row['node']}": int(row["at_unix_ns"]) / 1e9 for row in csv.DictReader(file) if row["event"] == "crash"}
    return delays(watchers, crashes) | costs


def burst(run: Workspace, nodes: int) -> Figures:
    """A fleet of half the size has settled, and two fifths of its nodes stop at once. Holds are off, because one would delay the suspicions."""
    detector, watchers = start_detector(run, {"PHI_HOLD": "off"})
    common = [*swarm_for(detector), "--for", "1h"]
    stopping = nodes // 5
    run.start(*common, "--nodes", nodes // 2 - stopping)
    zone = run.start(*common, "--group", "zone", "--nodes", stopping)
    time.sleep(40)
    stopped = time.time()
    zone.send_signal(signal.SIGSTOP)
    until("all suspicions", lambda: all(len(watcher.suspected) >= stopping for watcher in watchers.values()), detector.program, 300)
    time.sleep(1)
    zone.kill()
    return delays(watchers, {f"zone/node-{number}": stopped for number in range(1, stopping + 1)})
