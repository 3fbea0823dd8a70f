"""An upgrade while a receiver gets reminders: a later program must know when the receiver last heard of the open alert."""
import json
from datetime import datetime
from typing import Any

from harness import until

from ..peers import FAILURE, LONG, Node, StagedDetector, teach
from ..receivers import Receivers, Request
from ..scenes.of_fleets import configured
from ..stage import Stage

NODE = "lab/failed"


def start(stage: Stage, receivers: Receivers) -> StagedDetector:
    settings: dict[str, object] = {"incidents": {"after": "0s"}, "notify": [{**receivers.item("webhook"), "repeat": "2s"}]}
    return configured(stage, settings, "--state state")


def messages(receivers: Receivers, kind: str) -> list[Any]:
    """Those about the node. A busy machine can also cause incidents about the detector."""
    return [event for event in receivers.bodies("webhook") if event["type"] == f"incident.{kind}" and event["data"]["subject"] == NODE]


def unix_time(event: Any) -> float:
    return datetime.fromisoformat(event["timestamp"][:19] + "+00:00").timestamp()


def remind(stage: Stage) -> None:
    """Writes the folder `state`, and the `requests` of a receiver that has got an alert and three reminders."""
    receivers = Receivers(stage)
    detector = start(stage, receivers)
    node = Node(NODE, detector)
    teach(detector, 10, node)
    node.send(LONG | FAILURE)
    until("three reminders", lambda: len(messages(receivers, "reminder")) >= 3)
    until("all deliveries", lambda: not detector.ask("status")["receivers"][0]["pending"])
    detector.program.stop()
    (stage.folder / "requests").write_text(json.dumps(receivers.requests, indent=0))


def continue_reminders(stage: Stage, earlier: list[Request]) -> dict[str, object]:
    """The `timestamp` of a reminder says when it was due. Without the stored time, the first reminder would be due again."""
    receivers = Receivers(stage, earlier)
    former = messages(receivers, "reminder")
    detector = start(stage, receivers)
    reminder = until("a further reminder", lambda: messages(receivers, "reminder")[len(former):])[0]
    node = Node(NODE, detector)

    def is_ended() -> bool:
        node.send()
        return bool(messages(receivers, "closed"))
    until("the end of the alert", is_ended)
    return {
        "incident of the next reminder": reminder["data"]["id"],
        "the next reminder is due after the last one": unix_time(reminder) > unix_time(former[-1]),
        "openings of the incident": len(messages(receivers, "opened"))}
