"""The script for what the detectors of a cluster share, and for the cluster's feed, under the rules of `of_detector.py`."""
import json

from harness import Failure, until

from ..peers import FAILURE, LONG, Node, StagedDetector, introduce
from ..receivers import Receivers
from ..stage import Stage
from ..web import ping, see_stream
from .invitations import add_secrets, free_address, invite
from .of_many import Etcd, member

# The beginning of each kind of key, with a text that its value must have.
RECORDS = {
    "pauses/": "new disk", "tuning/evict/lab/up": "", "tuning/evict/db": "", "jobs/jobs/nightly": "", "forgotten/lab/gone": "",
    "invitations/": "", "members/one": "", "sender": "", "alerts": "failed", "incidents": "", "verdicts/-/history": "",
}
# Their values have the stored layouts of incidents, whose keys change with their version. Fixtures check that those stay readable.
STORED_LAYOUTS = ("alerts", "incidents", "verdicts/-/history")


def alerting_member(stage: Stage, etcd: Etcd, receivers: Receivers) -> StagedDetector:
    settings = {
        "retention": "100000d", "limits": {"history": "100000d"}, "hold": "off", "incidents": {"after": "0s"},
        "notify": [receivers.item("pagerduty")]}
    (stage.folder / "phi.yaml").write_text(json.dumps(settings))
    return member(stage, etcd, f"--config phi.yaml --state state --listen {free_address()}")


def record(etcd: Etcd, start: str) -> str:
    """Waits for a key with this beginning, and for the text that `RECORDS` expects in its value."""
    return until(f"the key {start}", lambda: next((
        value for key, value in etcd.values().items() if key.startswith(f"/phi/shop/{start}") and RECORDS.get(start, "") in value), None))


def share(stage: Stage, etcd: Etcd, receivers: Receivers, pause_seconds: int) -> StagedDetector:
    """A member that has written all `RECORDS`, and has opened an alert about lab/failed."""
    detector = alerting_member(stage, etcd, receivers)
    nodes = {name: Node(name, detector) for name in ("lab/up", "lab/failed", "lab/gone", "db/resting")}
    introduce(detector, *nodes.values())
    until("the nodes in etcd", lambda: {f"/phi/shop/present/{name}" for name in nodes} <= etcd.values().keys())
    detector.ask("pause", node="db/resting", seconds=pause_seconds, reason="new disk")
    detector.ask("tune", level="evict", policy="timeout=3h", node="lab/up")
    detector.ask("tune", level="evict", policy="timeout=4h", group="db")
    detector.ask("forget", node="lab/gone")
    ping(detector, "/beat/jobs/nightly?schedule=0+3+*+*+*&tz=UTC&grace=1h", "copied 12 files")
    invite(stage, "web")
    nodes["lab/failed"].send(LONG | FAILURE)
    until("an alert", lambda: "lab/failed" in receivers.open_at_pagerduty())
    for start in RECORDS:
        record(etcd, start)
    return detector


def sharing(stage: Stage) -> None:
    etcd = Etcd(stage)
    receivers = Receivers(stage)
    detector = share(stage, etcd, receivers, pause_seconds=3600)
    for start in RECORDS:
        stage.facts["keys in etcd", start] = "written"
        if start not in STORED_LAYOUTS:
            stage.see(f"etcd {start}", json.loads(record(etcd, start)))
    if json.loads(record(etcd, "jobs/jobs/nightly"))["layout"] != 10:
        raise Failure("jobs in etcd have another layout than in version 0.5.0, whose detectors would refuse them during an upgrade")
    until("the sender in the status", lambda: detector.ask("status")["cluster"].get("sender"))
    stage.see("request status of a sender", {"cluster": detector.ask("status")["cluster"]})
    stage.see("request explain in a cluster", {"votes": detector.ask("explain", node="lab/failed")["votes"]})

    watch = stage.start(f"watch --json --cluster shop --start beginning {detector.watching}")
    stage.see("phi watch --cluster --json without etcd", watch.json_line(node="failed", to="suspected", level="suspect", scope="cluster"))
    for do in ("events", "snapshot", "wait"):
        answer = detector.see(do, "of a cluster", prefix="cluster/e1/suspect/", state="suspected")
        for event in answer.get("events", []):
            stage.facts[f"request {do} of a cluster", f"scope of {event['node']}"] = event["scope"]
    see_stream(detector, "scope=cluster&kind=transition&to=suspected&tail=1000", "message")
    detector.see("members", "of a cluster", group="lab")
    members = stage.start(f"watch --members --json {detector.watching}")
    stage.see("phi watch --members --json", members.json_line(kind="joined"))
    add_secrets(stage)
    ping(detector, "/beat/jobs/nightly", "copied 14 files")
    for start in ("runs/jobs/nightly/", "secrets/tokens/", "secrets/pings/", "reports/one"):
        stage.see(f"etcd {start}", json.loads(record(etcd, start)))
    etcd.program.kill()
    stale = until("stale members", lambda: detector.ask("members").get("stale"))
    stage.see("request members without etcd", {"stale": stale})
    alerts = until("the alert about etcd", lambda: [
        event["payload"] for event in receivers.bodies("pagerduty") if event.get("payload", {}).get("source") == "etcd"])
    stage.facts["message to pagerduty", "alert about etcd"] = f"{alerts[0]['severity']} {alerts[0]['class']}"
