"""The scripts that make a detector show its incidents and send them, under the rules of `of_detector.py`."""
import json
import shlex
from functools import partial
from typing import Any
from urllib.parse import urlsplit

from harness import until

from ..peers import FAILURE, LONG, Node, StagedDetector, introduce, see_event
from ..receivers import KINDS, Receivers
from ..stage import PATIENCE, Stage
from ..web import see_metrics, see_route
from .of_detector import levels, see_variables


def incidents(stage: Stage) -> None:
    """An open, a changed, and a closed incident, and a receiver that fails."""
    (stage.folder / "phi.yaml").write_text("incidents: {after: 0s}\nnotify: [{exec: 'false'}]\n")
    detector = StagedDetector(stage, f"detect --config phi.yaml {levels()} --hold off", serves=True)
    stays, goes = Node("lab/stays", detector), Node("lab/goes", detector)
    introduce(detector, stays, goes)
    for node in (stays, goes):
        node.send(LONG | FAILURE)
    until("two incidents", lambda: len(detector.incidents("open")) == 2)
    detector.ask("pause", node="lab/goes", seconds=3600)
    see_event(stage, detector.logged(code="incident-changed"))
    detector.ask("forget", node="lab/goes")
    for code in ("incident-opened", "incident-closed"):
        see_event(stage, detector.logged(code=code))
    until("a receiver that fails", lambda: "failure" in detector.ask("status")["receivers"][0])
    status = detector.ask("status")
    keys = ["open_incidents", "receivers", "alert_scope"]
    stage.see("request status with incidents", {key: status[key] for key in keys})
    detector.see("incidents")
    stage.see_command("incidents", detector.asking)
    stage.see_command("status", detector.asking, name="status with incidents")
    see_route(detector, "/api/v1/incidents")
    see_metrics(detector)
    see_route(detector, "/api/v1/availability?buckets=2&outages=1")
    for path in (
            "availability?group=lab&node=lab/*&label=zone&level=suspect&seconds=3600&limit=1",
            "availability?from=2020-01-01T00:00:00Z&to=2020-01-02T00:00:00Z", "incidents?limit=1"):
        see_route(detector, f"/api/v1/{path}")
    detector.see("availability")
    stage.see_command("history --availability", detector.asking)
    stays.send(LONG | FAILURE, labels=b'{"zone":"b"}')
    see_event(stage, detector.logged(code="relabelled"))
    probed_target(stage, detector)


def probed_target(stage: Stage, detector: StagedDetector) -> None:
    """The target answers each probe with an error, because the receivers accept only POST."""
    probe = {"httpGet": {"path": "/healthz", "port": urlsplit(Receivers(stage).url).port}, "periodSeconds": 0.2, "timeoutSeconds": PATIENCE}
    (stage.folder / "probes.yaml").write_text(json.dumps({"targets": [{"group": "probed", "node": "server", "livenessProbe": probe}]}))
    stage.start(f"probe --file probes.yaml --to {detector.heartbeats}")
    detector.logged(node="server", to="suspected")
    answer = detector.ask("explain", node="probed/server")
    stage.see("request explain of a probed node", {key: answer[key] for key in ("target", "failure")})


def messages(stage: Stage) -> None:
    """What each kind of receiver gets about a node and about a rack: a beginning, a silence, and an end."""
    receivers = Receivers(stage)
    (stage.folder / "secret").write_text("whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw")
    (stage.folder / "secret").chmod(0o600)
    options: dict[str, dict[str, object]] = {"webhook": {"secret_file": "secret"}, "alertmanager": {"alert_labels": {"site": "berlin"}}}
    notify = [{**receivers.item(kind), **options.get(kind, {})} for kind in KINDS]
    notify.append({"exec": "cat >input.new; env >variables; mv input.new input"})
    (stage.folder / "phi.yaml").write_text(json.dumps({"incidents": {"after": "3s"}, "notify": notify}))
    detector = StagedDetector(stage, f"detect --config phi.yaml {levels()} --hold off")
    lone, rack = Node("lab/lone", detector), [Node(f"lab/rack-{number}", detector, labels=b'{"rack":"2"}') for number in range(3)]
    introduce(detector, lone, *rack, *(Node(f"lab/up-{number}", detector) for number in range(6)))

    def wait_for(subjects: list[str], webhooks: int) -> None:
        until(f"alerts about {subjects}", lambda: receivers.open_at_pagerduty() == subjects == receivers.open_at_alertmanager())
        until(f"{webhooks} messages", lambda: all(len(receivers.bodies(kind)) >= webhooks for kind in ("webhook", "slack", "ntfy")))

    lone.send(LONG | FAILURE)
    wait_for(["lab/lone"], 1)
    for node in rack:
        node.send(LONG | FAILURE)
    wait_for(["lab/lone", "rack=2"], 2)
    detector.ask("pause", node="lab/lone", seconds=3600)
    wait_for(["rack=2"], 3)
    for node in rack * 3:
        node.send()
    wait_for([], 4)
    until("a command", (stage.folder / "input").exists)
    detector.program.stop()
    stage.see("input of exec", json.loads((stage.folder / "input").read_text()))
    see_variables(stage, "the receiver exec", (stage.folder / "variables").read_text())
    see_requests(stage, receivers)


def reminders(stage: Stage) -> None:
    """Receivers from the command lines of a detector and of a subscriber, and their reminders about a node that stays down."""
    receivers = Receivers(stage)
    (stage.folder / "address").write_text(f"{receivers.url}/ntfy")
    (stage.folder / "address").chmod(0o600)
    webhook = {**receivers.item("webhook"), "repeat": "1s", "timezone": "Asia/Tokyo"}
    keep_first = "[ $PHI_INCIDENT_TYPE != incident.reminder ] || [ -e input ] || { cat >input.new; env >variables; mv input.new input; }"
    command = {"exec": keep_first, "repeat": "1s"}
    items = [f"slack={receivers.url}/slack", "ntfy=file:address", json.dumps(webhook), json.dumps(command)]
    options = " ".join(f"--notify {shlex.quote(item)}" for item in items)
    (stage.folder / "phi.yaml").write_text("incidents: {after: 0s}\n")
    detector = StagedDetector(stage, f"detect --config phi.yaml {levels()} --hold off {options}", serves=True)
    watchers = Receivers(stage)
    stage.start(f"watch --notify webhook={watchers.url}/webhook {detector.watching}", PHI_INCIDENTS="{after: 0s}")
    node = Node("lab/failed", detector)
    introduce(detector, node)
    node.send(LONG | FAILURE)

    def wait_for(senders: Receivers, kind: str) -> Any:
        return until(f"the message {kind}", lambda: next((
            event for event in senders.bodies("webhook") if event["type"] == kind and event["data"]["kind"] == "node"), None))

    stage.see("reminder to webhook", wait_for(receivers, "incident.reminder"))
    stage.see("message of phi watch --notify webhook=URL", wait_for(watchers, "incident.opened"))
    for kind in ("slack", "ntfy"):
        until(f"a message to {kind}", partial(receivers.bodies, kind))
        stage.facts["--notify", kind] = "sent"
    until("a reminder to the command", (stage.folder / "input").exists)
    stage.see("reminder to exec", json.loads((stage.folder / "input").read_text()))
    see_variables(stage, "reminder to exec", (stage.folder / "variables").read_text())
    stage.see("request status with a local page", {"receivers": detector.ask("status")["receivers"]})
    (stage.folder / "phi.yaml").write_text("incidents: {after: 1s}\n")
    advice = until("the advice to reload", lambda: detector.ask("status").get("advice"))
    stage.see("request status with a changed file", {"advice": advice})


def see_requests(stage: Stage, receivers: Receivers) -> None:
    """Besides keys and types, it notes the values by which programs route a message."""
    for request in receivers.requests:
        section = f"message to {request['receiver']}"
        stage.see(section, request["body"])
        stage.facts[section, "path"] = request["path"]
        for header in request["headers"]:
            stage.facts[section, f"header {header}"] = "sent"
    for body in receivers.bodies("alertmanager"):
        for alert in body:
            for name, value in alert["labels"].items():
                stage.facts[f"alert about {alert['labels']['subject']}", f"label {name} is {value}"] = "sent"
    for event in receivers.bodies("webhook"):
        stage.facts["message to webhook", f"{event['type']} of {event['data']['kind']} {event['data']['subject']}"] = "sent"
    for payload in (event["payload"] for event in receivers.bodies("pagerduty") if "payload" in event):
        stage.facts["message to pagerduty", f"{payload['severity']} {payload['class']} from {payload['source']}"] = "sent"
