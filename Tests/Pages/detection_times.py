"""Prints the table of detection times in docs/how-to/tune.md, from the 'phi' on the PATH."""
import json
import random
import subprocess
import tempfile
from pathlib import Path
from typing import Any

INTERVALS = {"200ms": 0.2, "1s": 1.0, "5s": 5.0}
PROFILES = ["lan", "wan", "cellular"]


def phi(*arguments: str | Path) -> Any:
    """Status 1 is an answer: a budget cannot be met."""
    done = subprocess.run(["phi", *arguments, "--json"], capture_output=True, text=True, check=False)
    if done.returncode not in (0, 1) or not done.stdout:
        raise SystemExit(done.stderr)
    return json.loads(done.stdout)


def duration(seconds: float) -> str:
    return f"{seconds:.1f} s" if seconds < 9.95 else f"{seconds:.0f} s"


def killed(folder: Path) -> list[str]:
    """With the longest timeout that the default policy can give, so that the closed connection decides."""
    cells, scenario = [], folder / "killed.txt"
    for every, seconds in INTERVALS.items():
        scenario.write_text(f"nodes 10 every={every}\nlearn {30 * seconds}s\nrun {100 * seconds}s\nat 1s crash apart={7.3 * seconds}s\n")
        first_level = phi("simulate", scenario, "--alone", "--policy=mistakes=1/1d,after=15x")["rows"][0]
        cells.append(duration(first_level["detection_time_max_seconds"]))
    return cells


def silent(*network: str | Path) -> list[str]:
    plan = phi("plan", *network, *(f"--every={every}" for every in INTERVALS), "--nodes=3", "--no-timing")
    return [duration(row["detection_time_median_seconds"]) for row in plan["policies"] if row["level"] == "suspect"]


def quiet_link(folder: Path) -> Path:
    """A trace of heartbeats that are up to 4 ms late."""
    numbers, trace = random.Random(1), folder / "quiet.txt"
    trace.write_text("".join(f"{0.2 * number + 0.004 * numbers.random():.6f}\n" for number in range(1, 30_001)))
    return trace


def show(name: str, cells: list[str]) -> None:
    print("|", " | ".join([name, *cells]), "|", flush=True)


def main() -> None:
    with tempfile.TemporaryDirectory() as name:
        show("killed process, at most", killed(Path(name)))
        show("silent, quiet link (±2 ms)", silent(quiet_link(Path(name))))
    for profile in PROFILES:
        show(f"silent, `{profile}`", silent("--profile", profile))


main()
