"""Upgrades of a detector with nodes behind a relay, with probed targets, and with a node that sends by HTTP."""
import json

from harness import until

from ..peers import Node, Relay, StagedDetector
from ..receivers import Receivers, Request
from ..scenes.of_fleets import configured
from ..scenes.of_senders import (
    CARRIED,
    Site,
    behind_relay,
    incident_of_relay,
    start_relay,
)
from ..stage import Stage
from ..web import ping

HEARTBEAT = "/heartbeat/web/by-http?every=1s&label=zone=a&life=first"


def alerting(stage: Stage, receivers: Receivers, options: str = "") -> StagedDetector:
    return behind_relay(stage, {"notify": [receivers.item("webhook")]}, f"--state state {options}")


def open_alerts_of_relay(receivers: Receivers) -> list[str]:
    """Their ids. A busy machine can also cause incidents about the detector."""
    of_relay = {event["data"]["id"] for event in receivers.bodies("webhook") if event["data"]["subject"].startswith("relay")}
    return [name for name in receivers.open_at_webhook() if name in of_relay]


def run_working_relay(stage: Stage) -> None:
    """Writes the folder `state` of a detector that stops while its relay works."""
    detector = behind_relay(stage, {}, "--state state")
    start_relay(detector)
    detector.program.stop()


def find_working_relay(stage: Stage) -> dict[str, object]:
    """The relay does not come back. Only the stored carriers tell the detector that the nodes were behind it."""
    detector = behind_relay(stage, {}, "--state state")
    incident = incident_of_relay(detector)
    return {f"{field} of the incident": incident[field] for field in ("kind", "subject", "nodes")}


def run_silent_relay(stage: Stage) -> None:
    """Writes `state`, `recording`, and the `requests` of a receiver that has an open alert about a killed relay."""
    receivers = Receivers(stage)
    detector = alerting(stage, receivers, "--record recording")
    relay = start_relay(detector)
    detector.ask("record", on=False)
    detector.ask("record", on=True)  # the second file begins with a checkpoint that has the carrier
    relay.program.kill()
    incident_of_relay(detector)
    until("the alert", lambda: open_alerts_of_relay(receivers))
    until("all deliveries", lambda: not detector.ask("status")["receivers"][0]["pending"])
    detector.program.stop()
    (stage.folder / "requests").write_text(json.dumps(receivers.requests, indent=0))


def find_silent_relay(stage: Stage, earlier: list[Request]) -> dict[str, object]:
    """The detector continues the incident, and ends its alert when the nodes are back behind a new relay."""
    receivers = Receivers(stage, earlier)
    detector = alerting(stage, receivers)
    incident = incident_of_relay(detector)
    found: dict[str, object] = {f"{field} of the incident": incident[field] for field in ("id", "kind", "subject", "nodes")}
    relay = Relay(detector)
    nodes = [Node(name, relay) for name in CARRIED]

    def is_ended() -> bool:
        for node in nodes:
            node.send()
        return not open_alerts_of_relay(receivers)
    until("the end of the alert", is_ended)
    found["messages about the incident"] = [
        event["type"] for event in receivers.bodies("webhook") if event["data"]["id"] == incident["id"] and event["type"] != "incident.changed"]
    last_file = max((stage.folder / "recording").iterdir())
    found["replayed carriers"] = replayed_carriers(stage, "recording")
    found["replayed carriers from the checkpoint"] = replayed_carriers(stage, str(last_file))
    return found


def replayed_carriers(stage: Stage, path: str) -> dict[str, object]:
    """The carrier that the suspicion of each node names."""
    stage.run(f"replay {path} --events events")
    events = map(json.loads, (stage.folder / "events").read_text().splitlines())
    return {f"{event['group']}/{event['node']}": event.get("carrier") for event in events if event.get("to") == "suspected"}


def probing(stage: Stage, *nodes: str) -> StagedDetector:
    site = Site(stage, 200)
    return configured(stage, {"probe": [site.target(node) for node in nodes]}, "--state state")


def run_targets(stage: Stage) -> None:
    """Writes the folder `state`, with the file of the detector's two targets."""
    detector = probing(stage, "web/kept", "web/removed")
    for _ in range(3):
        ping(detector, HEARTBEAT)
    for node in ("kept", "removed", "by-http"):
        detector.logged(node=node, to="trusted")
    detector.program.stop()


def find_targets(stage: Stage) -> dict[str, object]:
    """The detector says goodbye for the target that was removed during its restart. The same `life` is no restart."""
    detector = probing(stage, "web/kept")
    goodbye = detector.logged(node="removed", to="left")
    ping(detector, HEARTBEAT)
    ping(detector, "/heartbeat/web/by-http/leave?life=first")
    by_http = detector.logged(node="by-http", to="left")
    found: dict[str, object] = {f"{field} of web/by-http": by_http[field] for field in ("incarnation", "life", "labels")}
    found["cause of the goodbye of web/removed"] = goodbye["cause"]
    found["state of web/kept"] = detector.ask("explain", node="web/kept")["node"]["state"]
    return found
