"""An upgrade with nodes whose events the log no longer has, with tuned thresholds, and with a node that has learned a regular stall.

Each release may change what its model concludes from a stall. So the facts name neither a timeout nor a lesson.
"""
import contextlib
import json
import sqlite3
import time

from harness import Failure, until

from ..peers import (
    FAILURE,
    GOODBYE,
    INTERVAL,
    LONG,
    REASON,
    Node,
    StagedDetector,
    teach,
)
from ..stage import Stage

PATIENT = "price=15000,after=1h,within=2h"
SETTINGS = {
    "retention": "100000d", "hold": "off", "limits": {"events": 1, "history": "100000d"}, "incidents": {"after": "1h"},
    "levels": {"suspect": PATIENT, "evict": PATIENT}}
NODE_FIELDS = ("labels", "incarnation", "sequence", "samples", "life", "restarts", "state")


def start(stage: Stage, options: str = "") -> StagedDetector:
    (stage.folder / "phi.yaml").write_text(json.dumps(SETTINGS))
    return StagedDetector(stage, f"detect --config phi.yaml --state state {options}")


def teach_stall(detector: StagedDetector, node: Node) -> None:
    """The node sends for three seconds and stalls for one, until the detector expects the next stall."""
    def work() -> None:
        for _ in range(60):
            node.send()
            time.sleep(INTERVAL)

    def stall() -> bool:
        time.sleep(1)
        work()
        return any("recurring stall" in lesson for lesson in detector.ask("explain", node=node.name).get("learned", []))
    work()
    until("a recurring stall", stall)


def count_rows(stage: Stage, table: str) -> int:
    with contextlib.closing(sqlite3.connect(stage.folder / "state/phi.sqlite")) as database:
        return int(database.execute(f"SELECT count(*) FROM {table}").fetchone()[0])


def cause_merge(detector: StagedDetector) -> None:
    """The store appends each change of a node to `node_changes`, and merges them into the table `nodes` after about a thousand."""
    # Each node causes six changes: it is learning, trusted, and forgotten at two levels.
    for batch in range(6):
        teach(detector, 3, *(Node(f"brief/n{batch}-{number}", detector) for number in range(50)))
        detector.ask("forget", group="brief")
    until("a merge of the changes", lambda: count_rows(detector.stage, "nodes"))


def run_nodes(stage: Stage) -> None:
    """Writes the folder `state`, and a `recording` that begins with a checkpoint of the same nodes."""
    detector = start(stage, "--record recording")
    nodes = {name: Node(f"lab/{name}", detector) for name in ("moved", "restarted", "failed", "gone", "tuned")}
    teach(detector, 10, *nodes.values())
    nodes["restarted"].incarnation += 1
    nodes["restarted"].send()
    nodes["failed"].send(LONG | REASON, step=0, labels=b'{"reason":"status 503"}')
    nodes["failed"].send(LONG | FAILURE)
    cause_merge(detector)
    stalling = Node("workers/stalling", detector)
    teach_stall(detector, stalling)
    nodes["moved"].send(labels=b'{"zone":"b"}')
    nodes["gone"].send(LONG | GOODBYE)
    detector.ask("tune", level="suspect", policy="threshold=4", group="lab")
    detector.ask("tune", level="evict", policy="threshold=6,within=3h", node="lab/tuned")
    detector.ask("record", on=False)
    for file in (stage.folder / "recording").iterdir():
        file.unlink()
    detector.ask("record", on=True)
    teach(detector, detector.ask("explain", node=stalling.name)["node"]["samples"] + 10, stalling)
    detector.program.stop()
    if not count_rows(stage, "node_changes"):
        raise Failure("no change of a node awaits its merge: try again")


def find_nodes(stage: Stage) -> dict[str, object]:
    detector = start(stage)
    found: dict[str, object] = {}
    for node in detector.ask("nodes")["nodes"]:
        found |= {f"{field} of {node['group']}/{node['node']}": node[field] for field in NODE_FIELDS}
    for event in detector.ask("snapshot", prefix="e1/suspect/", state="suspected")["events"]:
        found[f"failure of {event['group']}/{event['node']}"] = event.get("failure")
    found["start of the suspicion of lab/failed"] = detector.ask("explain", node="lab/failed")["node"]["since"]
    for override in detector.ask("tune")["overrides"]:
        found[f"policy of {override['level']} from {override['origin']}"] = override["policy"]
    return found
