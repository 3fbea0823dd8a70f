"""An upgrade with what makes alerts wait: pauses of alerts, the stall of a group, and a suspected node that is heard again."""
import json
import time
from typing import Any

from harness import until

from ..peers import FAILURE, LONG, Node, StagedDetector, teach
from ..scenes.of_fleets import configured
from ..stage import Stage

SETTINGS: dict[str, object] = {"groups": {"workers": {"levels": {"suspect": "timeout=2s"}}}}
# A suspected node needs more heartbeats than any script sends.
WARY: dict[str, object] = {"trust_again_after": 1000, "levels": {"suspect": "timeout=3s"}}
# The facts with these beginnings hold only for a while.
PAUSE = "pause of "
STALL = "stall of "


def outlook(detector: StagedDetector, node: str) -> Any:
    """When a silence of the node would alert, and why."""
    return detector.request("explain", node=node).get("ok", {}).get("alert", {})


def cause_waits(detector: StagedDetector, pause_seconds: int) -> None:
    """The alerts of a failed node and of a group are paused, and a worker comes back from a stall that has alerted."""
    failed = Node("lab/failed", detector)
    stalling = Node("workers/stalling", detector)
    teach(detector, 10, failed, stalling, Node("db/one", detector))
    detector.ask("pause-alerts", node=failed.name, seconds=pause_seconds, reason="new disk")
    detector.ask("pause-alerts", group="db", seconds=pause_seconds, reason="new rack")
    failed.send(LONG | FAILURE)
    until("the incident of the worker", lambda: any(incident["subject"] == stalling.name for incident in detector.ask("incidents")["open"]))

    def has_stalled() -> bool:
        stalling.send()
        return "last_stall" in outlook(detector, stalling.name)
    until("the stall", has_stalled)
    # The incidents reach the state folder and etcd in the background.
    for _ in range(120):
        stalling.send()
        time.sleep(0.05)


def find_pauses(detector: StagedDetector) -> dict[str, object]:
    until("two pauses of alerts", lambda: len(detector.ask("status").get("alert_pauses", [])) == 2)
    found: dict[str, object] = {}
    for pause in detector.ask("status")["alert_pauses"]:
        found[f"{PAUSE}the alerts for a {pause['reason']}"] = [pause.get("node"), pause.get("selection"), pause["until"][:16]]
    # It must not have become a pause of the node.
    teach(detector, 0, Node("db/two", detector))
    explanation = detector.ask("explain", node="db/two")
    found[f"{PAUSE}a new node"] = [key for key in ("pause", "alert_pause") if key in explanation | explanation["node"]]
    return found


def find_stall(detector: StagedDetector) -> dict[str, object]:
    node = Node("workers/new", detector)

    def last_stall() -> Any:
        node.send()
        return outlook(detector, node.name).get("last_stall")
    return {f"{STALL}workers": until("the stored stall", last_stall)}


def run_heard_again(stage: Stage) -> None:
    """Writes `state`, and a `recording` whose second file begins with a checkpoint of a suspected node that is heard."""
    detector = configured(stage, WARY, "--state state --record recording")
    node = Node("lab/wary", detector)
    teach(detector, 10, node)
    detector.logged(node="wary", to="suspected")

    def wait_until_heard(times: int) -> None:
        def is_heard() -> bool:
            node.send()
            return sum(event.get("code") == "heard-again" for event in detector.ask("events")["events"]) >= times
        until("the notice heard-again", is_heard)
    wait_until_heard(1)
    detector.ask("record", on=False)
    detector.ask("record", on=True)
    detector.logged(code="silent-again")
    wait_until_heard(2)
    detector.program.stop()


def find_heard_again(stage: Stage) -> dict[str, object]:
    """Only a node that the checkpoint knows to be heard can be silent again."""
    stage.run(f"replay {max((stage.folder / 'recording').iterdir())} --events events")
    events = map(json.loads, (stage.folder / "events").read_text().splitlines())
    codes = [event["code"] for event in events if event.get("code") in ("heard-again", "silent-again")]
    node = configured(stage, WARY, "--state state").ask("explain", node="lab/wary")["node"]
    return {"replayed notices from the checkpoint": codes} | {field: node[field] for field in ("state", "since", "incarnation", "sequence")}
