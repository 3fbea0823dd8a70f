"""Upgrades with nodes that are away: stopped groups, loops, short runs of the detector, displaced nodes, and paused members."""
import json
import time
from typing import Any

from harness import until

from ..peers import (
    FAILURE,
    GOODBYE,
    LONG,
    Node,
    Relay,
    StagedDetector,
    introduce,
    teach,
)
from ..scenes.of_fleets import configured, open_subjects
from ..scenes.of_senders import CARRIED, Site
from ..stage import Stage
from .stored_waits import PAUSE

AT_ONCE: dict[str, object] = {"incidents": {"after": "0s"}}
PATIENT: dict[str, object] = {"incidents": {"after": "1h"}}
BRIEF: dict[str, object] = {"levels": {"suspect": "timeout=2s", "evict": "timeout=3s"}}
STOPS: dict[str, object] = {"join_within": "5s", "incidents": {"after": "1s"}}
# So many absences in a row are a loop.
LOOP = 5
INCIDENT_FIELDS = ("id", "kind", "nodes")


def incident_facts(detector: StagedDetector, subject: str) -> dict[str, object]:
    """Waits for the open incident."""
    incident = until(f"the incident {subject}", lambda: next((each for each in detector.incidents("open") if each["subject"] == subject), None))
    return {f"{field} of the incident {subject}": incident[field] for field in INCIDENT_FIELDS}


def cause_stops(detector: StagedDetector) -> None:
    """The stops of the group `db` have alerted. Those of the group `cache` and of a prober's target are still awaited."""
    stage = detector.stage
    alerted = [Node(name, detector) for name in ("db/one", "db/two")]
    awaited = Node("cache/only", detector)
    teach(detector, 10, awaited, *alerted)
    (stage.folder / "probes.yaml").write_text(json.dumps([Site(stage, 200).target("web/probed")]))
    prober = stage.start(f"probe --file probes.yaml --to {detector.heartbeats}")
    detector.logged(node="probed", to="trusted")
    for node in alerted:
        node.stop()
    until("the incident of the stopped group", lambda: open_subjects(detector) == ["db"])
    time.sleep(6)  # the incident reaches etcd in the background
    awaited.stop()
    prober.stop()
    for name in ("only", "probed"):
        detector.logged(node=name, to="left")
    time.sleep(1)  # so do the goodbyes


def find_stops(detector: StagedDetector) -> dict[str, object]:
    """The detector continues the incident, and alerts for the stops that were awaited. A new node ends the incident."""
    found = incident_facts(detector, "db")
    until("the incidents of the awaited stops", lambda: {"cache", "web/probed"} <= set(open_subjects(detector)))
    introduce(detector, Node("db/three", detector))
    until("the end of the incident", lambda: "db" not in open_subjects(detector))
    return found


def find_restored_stops(detector: StagedDetector) -> dict[str, object]:
    """Only the incident's id is promised, because version 0.10.0 ends this incident when a new event log begins."""
    return {"incidents of db": [incident["id"] for incident in detector.incidents("open", "closed") if incident["subject"] == "db"]}


def looping(stage: Stage) -> StagedDetector:
    """Only a loop opens an incident, because no absence lasts for the wait."""
    groups = {name: {"levels": {"suspect": "timeout=2s"}} for name in ("api", "db", "rack")}
    settings: dict[str, object] = {"hold": {"max_duration": "1m"}, "incidents": {"after": "15s"}, "groups": groups}
    return configured(stage, settings, "--state state", heartbeats="tcp://127.0.0.1:*")


def run_loops(stage: Stage) -> None:
    """Writes `state`, and the `incidents` that are open in it. A node, a group, and a relay are in loops, and the last holds go on."""
    detector = looping(stage)
    relay = Relay(detector)
    crashing = Node("lab/crashing", detector)
    silent = [*(Node(name, relay) for name in CARRIED), *(Node(f"rack/n{number}", detector) for number in range(6))]
    healthy = [Node(f"lab/up-{number}", detector) for number in range(16)]

    def work(seconds: int, *nodes: Node) -> None:
        for _ in range(seconds * 10):
            for node in (*healthy, *nodes):
                node.send()
            time.sleep(0.1)

    teach(detector, 30, crashing, *silent, *healthy)
    for _ in range(LOOP + 1):
        work(2, crashing, *silent)
        crashing.send(LONG | FAILURE)
        work(7)
    until("three incidents", lambda: len(detector.ask("incidents")["open"]) >= 3)
    (stage.folder / "incidents").write_text(json.dumps(detector.ask("incidents")["open"], indent=0))
    detector.program.stop()


def find_incidents(detector: StagedDetector, stored: list[Any]) -> dict[str, object]:
    """A loop is over after five minutes, so its incident may have ended. A detector that cannot read the loops loses all incidents."""
    answer = detector.ask("incidents")
    known = {incident["id"]: incident for incident in answer["open"] + answer["closed"]}
    return {
        f"incident {incident['id']}": [known[incident["id"]][field] for field in ("kind", "subject", "began")]
        for incident in stored if incident["id"] in known}


def restarting(stage: Stage) -> StagedDetector:
    """The alert of the group `slow` waits. The detector awaits the node of the group `lab` for longer than its runs last."""
    groups = {"slow": PATIENT, "lab": {"levels": {"suspect": "timeout=15s"}}}
    return configured(stage, AT_ONCE | {"groups": groups}, "--state state")


def run_restarts(stage: Stage) -> None:
    """Writes the `state` of a detector whose last five runs were too short to judge a node, and to give an alert its wait."""
    detector = restarting(stage)
    failed = Node("slow/failed", detector)
    teach(detector, 10, failed, Node("lab/silent", detector))
    failed.send(LONG | FAILURE)
    detector.logged(node="failed", to="suspected")
    for _ in range(LOOP):
        detector.program.stop()
        detector.start()
        time.sleep(2)
    detector.program.stop()


def find_restarts(stage: Stage) -> dict[str, object]:
    """This start is the sixth in a row. The incident ends after 30 s."""
    detector = restarting(stage)

    def incident() -> Any:
        answer = detector.ask("incidents")
        return next((each for each in answer["open"] + answer["closed"] if each["subject"] == "restarts"), None)
    return {"kind of the incident restarts": until("the incident about the restarts", incident)["kind"]}


def run_displaced(stage: Stage) -> None:
    """Writes `state` and `recording`. New nodes have displaced three nodes: one that left, one that has alerted, and one whose alert waits."""
    detector = configured(stage, AT_ONCE | {"groups": {"slow": PATIENT}}, "--state state --record recording --max-nodes 3")
    gone, alerted, waiting = (Node(name, detector, labels=b"{}") for name in ("lab/gone", "lab/alerted", "slow/waiting"))
    teach(detector, 10, gone, alerted, waiting)
    gone.send(LONG | GOODBYE)
    for node in (alerted, waiting):
        node.send(LONG | FAILURE)
    time.sleep(12)  # no node loses its place at once
    detector.ask("record", on=False)
    detector.ask("record", on=True)  # the second file begins with the checkpoint of a full detector
    teach(detector, 10, *(Node(f"web/new-{number}", detector) for number in range(3)))
    detector.program.stop()


def find_displaced(stage: Stage) -> dict[str, object]:
    """The alert that waited is due now. Both incidents are about nodes that the detector no longer has."""
    detector = configured(stage, AT_ONCE, "--state state --max-nodes 3")
    found = incident_facts(detector, "lab/alerted")
    until("the incident of the node that waited", lambda: "slow/waiting" in open_subjects(detector))
    found["nodes"] = sorted(f"{node['group']}/{node['node']}" for node in detector.ask("nodes")["nodes"])
    stage.run(f"replay {max((stage.folder / 'recording').iterdir())} --events events")
    events = map(json.loads, (stage.folder / "events").read_text().splitlines())
    found["replayed displacements"] = sorted({f"{event['group']}/{event['node']}" for event in events if event.get("cause") == "displaced"})
    return found


def paused_settings(brief_group: str) -> dict[str, object]:
    """The nodes of the other groups have timeouts of hours."""
    return {"groups": {brief_group: BRIEF}}


def members(detector: StagedDetector) -> list[str]:
    last_verdicts = {f"{event['group']}/{event['node']}": event["to"] for event in detector.ask("members")["events"] if "to" in event}
    return sorted(node for node, verdict in last_verdicts.items() if verdict == "trusted")


def cause_absences(detector: StagedDetector, pause_seconds: int) -> None:
    """The paused node db/away is away. In the group `workers`, an operator has paused one node, and another has paused itself."""
    away, busy, resting = (Node(name, detector) for name in ("db/away", "workers/busy", "workers/resting"))
    teach(detector, 10, away, busy, resting)
    for node in (away, resting):
        detector.ask("pause", node=node.name, seconds=pause_seconds, reason="new disk")
    detector.ask("pause", node=busy.name, seconds=pause_seconds, reason="long task", own=True)
    detector.logged(node="away", code="away")
    time.sleep(6)  # the node is away at both levels, and that reaches etcd in the background


def find_absences(detector: StagedDetector) -> dict[str, object]:
    """The timeouts have changed places. So only stored facts keep db/away out of the members, and workers/busy among them."""
    workers = [Node(name, detector) for name in ("workers/busy", "workers/resting")]
    until("three paused nodes", lambda: sum(node["state"] == "paused" for node in detector.ask("nodes")["nodes"]) == 3)

    def are_trusted() -> bool:
        for node in workers:
            node.send()
        return {"busy", "resting"} <= {event["node"] for event in detector.ask("events")["events"] if event.get("to") == "trusted"}
    until("trust in the workers", are_trusted)
    detector.logged(node="resting", code="away")
    until("workers/busy as the only member", lambda: members(detector) == ["workers/busy"])
    return {f"{PAUSE}{name}": detector.ask("explain", node=name)["pause"]["reason"] for name in ("db/away", "workers/busy")}
