"""Measures the time from a crash until `phi watch --json` prints it, while the detector has many other events.

The detector has its default levels and a state directory, and all connections use TCP.
"""
import csv
import json
import signal
import statistics
import subprocess
import tempfile
import threading
import time
from collections.abc import Mapping
from pathlib import Path

from direct.command import alternating, note
from harness import SOCKETS, Detector, Workspace, free_port, plain_environment, until

Figures = dict[str, float]

WATCHERS = {"all events": (), "--to suspected": ("--to", "suspected")}
IN_TIME = 12  # s


class Watcher:
    """Notes when it has read the last suspicion of each node at the first level."""

    def __init__(self, detector: Detector, *options: str) -> None:
        self.suspected: dict[str, float] = {}
        line = [detector.run.phi, "watch", "--json", "--from", detector.at["events"], "--control", detector.at["control"], *options]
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
    endpoints = {kind: f"tcp://127.0.0.1:{free_port()}" for kind in SOCKETS}
    detector = Detector(run, "--state", "state", endpoints=endpoints, variables=variables)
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
    detector, watchers = start_detector(run, {"PHI_LIMITS": "{new_nodes: off}"})
    common = [run.phi, "swarm", "--to", detector.at["heartbeats"]]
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
    detector, watchers = start_detector(run, {"PHI_LIMITS": "{new_nodes: off}", "PHI_HOLD": "off"})
    common = [run.phi, "swarm", "--to", detector.at["heartbeats"], "--for", "1h"]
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


def main(phi: Path, before: Path | None, nodes: int, rounds: int) -> None:
    programs = {"phi": phi} | ({"before": before} if before else {})
    for scenario in (start, burst):
        found: dict[str, list[Figures]] = {name: [] for name in programs}
        for name, program in alternating(list(programs.items()), rounds):
            with tempfile.TemporaryDirectory() as folder, Workspace(program, Path(folder), plain_environment()) as run:
                found[name].append(scenario(run, nodes))
            note(f"{scenario.__name__}, {name}: " + " ".join(f"{value:.1f}" for value in found[name][-1].values()))
        print(f"{scenario.__doc__}\n{f'medians of {rounds} rounds':44}" + "".join(f"{name:>10}" for name in programs))
        for figure in found["phi"][0]:
            print(f"{figure:44}" + "".join(f"{statistics.median(each[figure] for each in runs):>10.1f}" for runs in found.values()), flush=True)
