"""An upgrade with jobs: a release stores their schedules and runs, and a later program must find them at any date.

For the later program, the time since the release is one long downtime. A downtime moves the due time to the next run, and
turns an open run into an unfinished run. So the facts name only what a downtime leaves unchanged.
"""
import json
import time
from typing import Any

from harness import until

from ..peers import StagedDetector
from ..stage import Stage
from ..web import ping

SETTINGS = {
    "retention": "100000d",
    "nodes": {"jobs/configured": {"schedule": "15 4 1 * *", "timezone": "Asia/Kolkata", "grace": "3h"}},
}
# Each path below /beat/jobs, with the output of the run.
PINGS = [
    ("nightly/start?schedule=0+5+*+*+mon-fri&tz=Europe/Berlin&grace=1h&label=team=storage", ""),
    ("nightly/2", "no route to host"),
    ("nightly/start", ""),
    ("nightly/0", "copied 12 files"),
    ("failed?schedule=@daily&tz=UTC&grace=30m", ""),
    ("failed/start", ""),
    ("failed/3", "disk full"),
    ("running?schedule=30+6+*+*+0&tz=Asia/Tokyo&grace=2h&max_duration=6h", ""),
    ("running/start", ""),
    ("hourly?every=1h&grace=10m", "first attempt"),
    ("hourly", "second attempt"),
    ("irregular", ""),
    ("configured", ""),
]
# These zones have no daylight saving time, so their jobs are always due at the same time of day in UTC.
FIXED_ZONES = ("UTC", "Asia/Kolkata", "Asia/Tokyo")
JOB_FIELDS = ("schedule", "timezone", "interval_seconds", "margin_seconds")
RUN_FIELDS = ("at", "status", "pings", "duration_seconds", "reason", "output")


def start(stage: Stage) -> StagedDetector:
    (stage.folder / "phi.yaml").write_text(json.dumps(SETTINGS))
    return StagedDetector(stage, "detect --config phi.yaml --state state", serves=True)


def run_jobs(stage: Stage) -> None:
    detector = start(stage)
    for path, output in PINGS:
        ping(detector, f"/beat/jobs/{path}", output)
        time.sleep(0.2)  # gives each run a duration
    detector.logged(node="failed", to="suspected")
    until("the incident of the failed job", lambda: detector.ask("incidents")["open"])
    detector.program.stop()


def find_jobs(stage: Stage) -> dict[str, object]:
    detector = start(stage)
    nodes = {f"{node['group']}/{node['node']}": node for node in detector.ask("nodes")["nodes"]}
    found: dict[str, object] = {"jobs": sorted(nodes), "state of jobs/failed": nodes["jobs/failed"]["state"]}
    found["incidents of jobs/failed"] = [
        incident["id"] for incident in detector.ask("incidents")["open"] if incident["subject"] == "jobs/failed"]
    for name, node in nodes.items():
        found[f"labels of {name}"] = node["labels"]
        for thing, value in lasting_facts(detector.ask("explain", node=name)["job"]).items():
            found[f"{thing} of {name}"] = value
    return found


def lasting_facts(job: Any) -> dict[str, object]:
    found: dict[str, object] = {field: job[field] for field in JOB_FIELDS if field in job}
    for name, value in job["parameters"].items():
        found[f"parameter {name}"] = value
    found["ended runs"] = [
        {field: run[field] for field in RUN_FIELDS if field in run} for run in job["runs"] if run["status"] != "unfinished"]
    starts = [run["at"] for run in job["runs"] if run["status"] == "unfinished"]
    if "started" in job:
        starts.append(job["started"])
    found["open or unfinished runs"] = sorted(starts)
    if job.get("timezone") in FIXED_ZONES:
        found["due time in UTC"] = job["due"].partition("T")[2][:len("00:00")]
    return found
