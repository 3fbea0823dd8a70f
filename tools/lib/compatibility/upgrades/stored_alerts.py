"""An upgrade while alerts are open: a release opens them, and a later program must end them when the nodes are back."""
import json
import time
from collections.abc import Callable

from harness import Program, until

from ..peers import BLIND, FAILURE, GOODBYE, LONG, Node, StagedDetector, teach
from ..receivers import KINDS, Receivers, Request
from ..stage import Stage

RACK = b'{"rack":"2"}'
SUBJECTS = ["api", "lab/lone", "rack=2"]


def start(stage: Stage, receivers: Receivers, by_watcher: bool) -> tuple[StagedDetector, Program]:
    """Returns the detector, and the process that notifies. The timeouts are so long that only a report makes a node suspected."""
    settings = {"retention": "100000d", "hold": "off", "levels": {"suspect": "timeout=1h"}, "incidents": {"after": "3s"}}
    alerting = {"groups": {"api": {"min_trusted": 1}}, "notify": [receivers.item(kind) for kind in KINDS]}
    (stage.folder / "alerting.yaml").write_text(json.dumps({**settings, **alerting}))
    (stage.folder / "silent.yaml").write_text(json.dumps(settings))
    detector = StagedDetector(stage, f"detect --config {'silent' if by_watcher else 'alerting'}.yaml --state state")
    if not by_watcher:
        return detector, detector.program
    return detector, stage.start(f"watch --notify alerting.yaml --state state {detector.watching}")


def troubled_nodes(detector: StagedDetector) -> list[Node]:
    rack = [Node(name, detector, labels=RACK) for name in ("db/rack-1", "db/rack-2", "lab/rack-3")]
    return [Node("api/only", detector), Node("lab/lone", detector), *rack]


def open_alerts(stage: Stage, by_watcher: bool, backup: str | None = None) -> list[Request]:
    """A node, a rack, and a group have open alerts, and an earlier incident has ended. Returns what the receivers got.

    `backup` names a file to which the running detector's state is copied at the end.
    """
    receivers = Receivers(stage)
    detector, sender = start(stage, receivers, by_watcher)
    leaving, *failing = troubled_nodes(detector)
    healthy = [Node(f"{group}/up-{number}", detector) for group in ("db", "lab") for number in range(6)]
    teach(detector, 5, leaving, *failing, *healthy)
    healthy[0].send(LONG | FAILURE)
    until("an alert", receivers.open_at_webhook)
    healthy[0].send()
    until("its end", lambda: not receivers.open_at_webhook())
    leaving.send(LONG | GOODBYE)
    for node in failing:
        node.send(LONG | FAILURE)
    # Alertmanager has one alert for each group of the rack.
    until("three alerts", lambda: receivers.open_at_pagerduty() == SUBJECTS == sorted(set(receivers.open_at_alertmanager())))
    until("three incidents", lambda: len(receivers.open_at_webhook()) == len(SUBJECTS))
    if backup:
        until("all deliveries", lambda: not any(receiver["pending"] for receiver in detector.ask("status")["receivers"]))
        time.sleep(2)  # the ledgers are written in the background
        stage.run(f"backup {backup} {detector.asking}")
    sender.stop()
    detector.program.stop()
    return receivers.requests


def end_alerts(stage: Stage, earlier: list[Request], by_watcher: bool) -> dict[str, object]:
    """What the receivers have while the nodes are still down, and what they get when the nodes are back."""
    receivers = Receivers(stage, earlier)
    incidents, known_webhooks = receivers.open_at_webhook(), len(receivers.bodies("webhook"))
    known_repeats = len(receivers.bodies("alertmanager"))
    detector, _ = start(stage, receivers, by_watcher)
    until("a repeat of the alerts", lambda: len(receivers.bodies("alertmanager")) > known_repeats)
    found: dict[str, object] = {"open incidents": incidents}
    pagers: dict[str, Callable[[], list[str]]] = {"PagerDuty": receivers.open_at_pagerduty, "Alertmanager": receivers.open_at_alertmanager}
    for name, subjects in pagers.items():
        found[f"subjects at {name} while the nodes are down"] = sorted(set(subjects()))
    if not by_watcher:
        found["incidents of the detector"] = {state: [each["id"] for each in detector.incidents(state)] for state in ("open", "closed")}
    found["scope"] = detector.ask("status")["alert_scope"]
    nodes = troubled_nodes(detector)

    def are_all_ended() -> bool:
        for node in nodes:
            node.send()
        return not (receivers.open_at_pagerduty() or receivers.open_at_alertmanager() or receivers.open_at_webhook())
    until("the end of all alerts", are_all_ended)
    later = [event for event in receivers.bodies("webhook")[known_webhooks:] if event["type"] != "incident.changed" and event["data"]["kind"] != BLIND]
    found["messages to the webhook"] = sorted(f"{event['type']} {event['data']['id']} {event['data']['end_reason']}" for event in later)
    return found
