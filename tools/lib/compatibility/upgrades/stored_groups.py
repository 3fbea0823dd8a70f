"""An upgrade with a replaced node, a permanent group, an announced absence, an incident of a minority, and the output of a failed job."""
import json
import time

from harness import until

from ..peers import FAILURE, GOODBYE, LONG, Node, teach
from ..scenes.of_fleets import configured, open_subjects
from ..scenes.of_jobs import LONG_OUTPUT
from ..stage import Stage
from ..web import ping

SETTINGS: dict[str, object] = {
    "incidents": {"after": "3s"}, "join_within": "5s", "groups": {"api": {"members": "replaceable"}, "db": {"members": "permanent"}}}
MINORITY = ("web/failed-1", "web/failed-2", "web/failed-3")
INCIDENT_FIELDS = ("id", "kind", "outputs")


def run_groups(stage: Stage) -> None:
    """Writes the folders `state` and `recording`. The detector stops before it misses the two nodes named `away`."""
    detector = configured(stage, SETTINGS, "--state state --record recording")
    healthy = [f"web/up-{number}" for number in range(8)]
    names = ["api/replaced", "db/away", "db/missed", "lab/away", "lab/missed", "lab/gone", *MINORITY, *healthy]
    nodes = {name: Node(name, detector, labels=b"{}") for name in names}
    teach(detector, 10, *nodes.values())
    # One step after the other, because nodes that fail together would share one incident.
    nodes["api/replaced"].send(LONG | FAILURE)
    until("the incident of the dead node", lambda: open_subjects(detector) == ["api/replaced"])
    teach(detector, 10, Node("api/successor", detector))
    until("the replacement", lambda: not open_subjects(detector))
    for name in MINORITY:
        nodes[name].send(LONG | FAILURE)
    until("the incident of the minority", lambda: open_subjects(detector) == ["web"])
    time.sleep(75)  # failures within about a minute count as one outage
    for name in ("db/missed", "lab/gone"):
        nodes[name].send(LONG | GOODBYE)
    nodes["lab/missed"].leave(back_within=2)
    ping(detector, "/beat/jobs/failed/3?every=1d", LONG_OUTPUT)
    until("four incidents", lambda: open_subjects(detector) == ["db/missed", "jobs/failed", "lab/missed", "web"])
    nodes["db/away"].send(LONG | GOODBYE)
    nodes["lab/away"].leave(back_within=5)
    for group in ("db", "lab"):
        detector.logged(group=group, node="away", to="left")
    detector.program.stop()


def find_groups(stage: Stage) -> dict[str, object]:
    """The detector misses the nodes that are away, continues the incidents, and opens no incident for the replaced node."""
    detector = configured(stage, SETTINGS, "--state state")
    until("the incidents of the nodes that are away", lambda: {"db/away", "lab/away"} <= set(open_subjects(detector)))
    found: dict[str, object] = {"subjects": open_subjects(detector)}
    for incident in detector.ask("incidents")["open"]:
        if incident["subject"] in ("jobs/failed", "web"):
            found |= {f"{field} of the incident {incident['subject']}": incident[field] for field in INCIDENT_FIELDS if field in incident}
    found["state of lab/gone"] = detector.ask("explain", node="lab/gone")["node"]["state"]
    return found | replayed_suspicions(stage)


def replayed_suspicions(stage: Stage) -> dict[str, object]:
    """Only reports and absences cause the suspicions in this recording, so their times do not depend on the model."""
    stage.run("replay recording --events events")
    events = map(json.loads, (stage.folder / "events").read_text().splitlines())
    return {
        f"replayed suspicion of {event['group']}/{event['node']}": [event["cause"], event["at"]]
        for event in events if event.get("to") == "suspected" and event["level"] == "suspect"}
