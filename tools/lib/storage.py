"""Measures the disk writes and the memory of detectors that have a state directory and keys."""
import contextlib
import os
import sqlite3
import time
from pathlib import Path

from harness import Detector, Workspace, free_port, until
from scenarios import Figures, swarm_for, with_keys

WARM_UP = 300  # s
# A detector writes all statistics once in this time.
REFRESH_INTERVAL = 1200  # s


def field(detector: Detector, file: str, name: str) -> int:
    return int(Path(f"/proc/{detector.program.pid}/{file}").read_text().split(f"\n{name}:")[1].split()[0])


def written_megabytes(detector: Detector) -> float:
    return field(detector, "io", "write_bytes") / 1e6


def peak_megabytes(detector: Detector) -> float:
    """Without the program's code."""
    return (field(detector, "status", "VmHWM") - field(detector, "status", "RssFile")) * 1024 / 1e6


def cpu_seconds(detector: Detector, *threads: str) -> float:
    ticks = 0
    for task in Path(f"/proc/{detector.program.pid}/task").iterdir():
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            if (task / "comm").read_text().strip() in threads:
                ticks += sum(map(int, (task / "stat").read_text().rsplit(")", 1)[1].split()[11:13]))
    return ticks / os.sysconf("SC_CLK_TCK")


def persisted_nodes(state: Path) -> int:
    with contextlib.closing(sqlite3.connect(f"file:{state}/phi.sqlite?mode=ro", uri=True)) as database:
        return int(database.execute("SELECT count(*) FROM learned").fetchone()[0])


def start_and_restart(run: Workspace, nodes: int) -> Figures:
    """All nodes start within ten seconds, and send a heartbeat every five. The detector is killed once it has persisted them."""
    detector = with_keys(run, "state", "--max-nodes", 2 * nodes)
    began = time.monotonic()
    swarm = run.start(*swarm_for(detector), "--nodes", nodes, "--every=5s", "--begin-within=10s", "--for=1h")
    time.sleep(60)
    figures = {
        "first minute: MB written": written_megabytes(detector),
        "first minute: CPU of feed and store, s": cpu_seconds(detector, "phi-feed", "phi-store")}
    while persisted_nodes(run.folder / "state") < nodes:
        assert swarm.poll() is None and detector.program.poll() is None, detector.program.report(20)
        time.sleep(5)
    figures["all nodes persisted after, s"] = time.monotonic() - began
    figures["MB on disk"] = sum(file.stat().st_size for file in (run.folder / "state").iterdir()) / 1e6
    figures["memory: peak of the start, MB"] = peak_megabytes(detector)
    figures["memory: settled, MB"] = detector.program.megabytes("Anonymous")
    detector.kill()
    began = time.monotonic()
    detector.start()
    figures["restart: ready after, s"] = time.monotonic() - began
    time.sleep(10)
    figures["memory: peak of the restart, MB"] = peak_megabytes(detector)
    return figures


def rest(run: Workspace, nodes: int) -> Figures:
    """Healthy nodes send a heartbeat every second, to a single detector and to three of a cluster."""
    url = f"http://127.0.0.1:{free_port()}"
    etcd = run.start("etcd", f"--listen-client-urls={url}", f"--advertise-client-urls={url}", f"--listen-peer-urls=http://127.0.0.1:{free_port()}")
    etcd.line("ready to serve client requests")
    members = [with_keys(run, name, "--cluster=shop", f"--etcd={url}", f"--name={name}") for name in "abc"]
    until("the cluster", lambda: all("joined the cluster" in member.program.log() for member in members))
    measured = {"single": with_keys(run, "single"), "cluster": members[0]}
    empty = {name: detector.program.megabytes("Anonymous") for name, detector in measured.items()}
    run.start(*swarm_for(measured["single"], *members), "--nodes", nodes, "--begin-within=30s", "--for=1h")
    time.sleep(WARM_UP)
    before = {name: (written_megabytes(detector), detector.program.cpu_seconds) for name, detector in measured.items()}
    time.sleep(REFRESH_INTERVAL)
    figures = {}
    for name, detector in measured.items():
        written, cpu = before[name]
        figures[f"{name}: MB written a day"] = (written_megabytes(detector) - written) / REFRESH_INTERVAL * 86_400
        figures[f"{name}: % of a core"] = (detector.program.cpu_seconds - cpu) / REFRESH_INTERVAL * 100
        figures[f"{name}: memory, kB per node"] = (detector.program.megabytes("Anonymous") - empty[name]) * 1000 / nodes
    return figures
