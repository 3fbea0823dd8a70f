"""Scripts for members, selections, and replaceable and permanent groups, under the rules of `of_detector.py`."""
import json

from harness import until

from ..peers import (
    FAILURE,
    GOODBYE,
    LONG,
    Node,
    StagedDetector,
    introduce,
    see_event,
)
from ..stage import Stage
from ..web import next_message, note_route, see_labels, see_route

SELECTIONS = (
    "--group web,db", "--group web --group db", "--group 'prod-*'", "--group '!web'", "web/web-1", "web-1", "--node 'web-?'",
    "--node web-1 --node db-1", "'web/*' '!web-test'", "--node '[ad]*'", "--label 'zone=eu-*,us-1'", "--label 'zone!=eu-1'", "--label '!zone'")


def configured(stage: Stage, settings: dict[str, object], options: str = "", heartbeats: str = "") -> StagedDetector:
    """The timeout is fixed, and so long that no silence after a heartbeat makes a node suspected."""
    common = {"retention": "100000d", "hold": "off", "levels": {"suspect": "timeout=1h", "evict": "timeout=2h"}}
    (stage.folder / "phi.yaml").write_text(json.dumps(common | settings))
    return StagedDetector(stage, f"detect --config phi.yaml {options}", serves=True, heartbeats=heartbeats)


def open_subjects(detector: StagedDetector) -> list[str]:
    return sorted(incident["subject"] for incident in detector.incidents("open"))


def members(stage: Stage) -> None:
    """Each kind of change of the members, and the pages of the request."""
    detector = configured(stage, {})
    nodes = {name: Node(f"lab/{name}", detector) for name in ("moved", "suspected", "left", "restarted", "forgotten")}
    introduce(detector, *nodes.values())
    page = detector.see("members", "with limit", level="suspect", group="lab", limit=1)
    detector.see("members", "with cursor", epoch=page["epoch"], cursor=page["cursor"], since=page["through"])
    watch = stage.start(f"watch --members --json --group lab {detector.watching}")

    def see_line(**wanted: str) -> None:
        stage.see(f"phi watch --members --json, {' '.join(wanted.values())}", watch.json_line(in_log=False, **wanted))

    see_line(kind="joined")
    see_line(kind="live")
    nodes["moved"].send(labels=b'{"zone":"b"}')
    see_line(kind="updated")
    nodes["suspected"].send(LONG | FAILURE)
    nodes["left"].send(LONG | GOODBYE)
    nodes["restarted"].incarnation += 1
    nodes["restarted"].send()
    detector.ask("forget", node="lab/forgotten")
    for reason in ("suspected", "left", "restarted", "forgotten"):
        see_line(kind="lost", reason=reason)
    streamed_members(stage, detector)
    kept_members(stage, detector)
    detector.program.stop()
    see_line(kind="stale")


def streamed_members(stage: Stage, detector: StagedDetector) -> None:
    """The same changes as server-sent events."""
    node = Node("web/streamed", detector, labels=b'{"app.tier":"front"}')
    introduce(detector, node)
    see_labels(detector, "streamed")
    path = "/api/v1/events?view=members&group=web&node=web/*&label=app.tier&level=suspect"
    with detector.http(path) as response:
        note_route(detector, f"GET {path}", response)

        def see_change(kind: str) -> None:
            change = next_message(response, kind)
            stage.see(f"server-sent members, {kind}", change)

        see_change("joined")
        see_change("live")
        node.send(labels=b'{"app.tier":"back"}')
        see_change("updated")
        node.send(LONG | GOODBYE, labels=b'{"app.tier":"back"}')
        see_change("lost")


def kept_members(stage: Stage, detector: StagedDetector) -> None:
    """What a listener needs to keep its members from one connection to the next."""
    path = "/api/v1/events?view=members&keep=true&group=lab"
    for kind in ("joined", "lost", "beacon"):
        with detector.http(path) as response:
            note_route(detector, f"GET {path}", response)
            stage.see(f"server-sent members with keep, {kind}", next_message(response, kind))


def absences(stage: Stage) -> None:
    """An alert that waits, a stopped node, a paused node that is away, a node that pauses itself, and requests that select by state."""
    detector = configured(stage, {"incidents": {"after": "1h"}})
    failed, stopped, busy, resting = (Node(name, detector) for name in ("api/failed", "db/stopped", "lab/busy", "lab/resting"))
    introduce(detector, failed, stopped, busy, resting)
    failed.send(LONG | FAILURE)
    until("an alert that waits", lambda: "seconds_left" in detector.ask("explain", node=failed.name).get("alert", {}))
    detector.see("explain", "while an alert waits", node=failed.name)
    see_route(detector, f"/api/v1/node?node={failed.name}", variant="while an alert waits")

    stopped.stop()
    stop = detector.logged(node="stopped", to="left")
    see_event(stage, stop, "stopped node's event")
    stage.facts["goodbye after a stop", "cause"] = stop["cause"]
    see_route(detector, "/heartbeat/web/one")
    see_route(detector, "/heartbeat/web/one/stop")
    stage.facts["heartbeat by HTTP", "cause after /stop"] = detector.logged(node="one", to="left")["cause"]

    detector.see("pause", "of the node itself", node=busy.name, seconds=3600, own=True)
    detector.ask("pause", node=resting.name, seconds=3600)
    detector.ask("tune", level="suspect", policy="timeout=1s", node=resting.name)
    see_event(stage, detector.logged(code="away"))
    resting.send()
    see_event(stage, detector.logged(code="back"))

    page = detector.ask("nodes", having=["pause"])
    stage.see("request nodes with having", {"others": page["others"]})
    stage.facts["request nodes", "nodes for having pause"] = ",".join(sorted(node["node"] for node in page["nodes"]))
    detector.see("overview", "with review", review=True, group="lab,unknown")
    detector.see("forget", "with a state", group="db", state="left")


def selections(stage: Stage) -> None:
    """Which nodes are selected by lists, patterns, and exclusions."""
    detector = configured(stage, {
        "notify": [{"exec": "true", "group": ["web", "db"], "node": "!web-test", "labels": {"!zone": "us-1"}}],
        "maintenance": [{"group": ["prod-*"], "node": "api-*", "label": "zone=eu-*,us-1", "cron": "0 3 1 1 *", "for": "1m"}]})
    zones = {"web/web-1": "eu-1", "db/db-1": "eu-2", "prod-a/api-1": "us-1"}
    nodes = [Node(name, detector, labels=json.dumps({"zone": zone}).encode()) for name, zone in zones.items()]
    failing = Node("web/web-test", detector, labels=b"{}")
    introduce(detector, failing, *nodes)

    def note(section: str, thing: str, selected: list[dict[str, str]]) -> None:
        stage.facts[section, thing] = ",".join(sorted(node["node"] for node in selected))

    for selection in SELECTIONS:
        answer = json.loads(stage.run(f"status --json {selection} {detector.asking}"))
        note("phi status", f"nodes for {selection}", answer["nodes"])
    note("request nodes", "nodes for a list with an exclusion", detector.ask("nodes", group="web,db", nodes="!web-test")["nodes"])
    note("GET /api/v1/nodes", "nodes for a list with an exclusion", see_route(detector, "/api/v1/nodes?group=web,db&node=!web-test")["nodes"])
    status = detector.ask("status")
    stage.see("request status with selections", {key: status[key] for key in ("receivers", "maintenance")})
    failing.send(LONG | FAILURE)
    detector.logged(node="web-test", to="suspected")
    stage.see_command("forget --group web --state suspected", detector.asking)
    note("phi forget", "nodes that stay after --state suspected", detector.ask("nodes")["nodes"])


def groups(stage: Stage) -> None:
    """A replaceable group, a permanent group, a group that should be replaceable, and a goodbye that announces a return."""
    at_once = {"incidents": {"after": "0s"}}
    detector = configured(stage, {
        "incidents": {"after": "1h"}, "join_within": "1s", "nodes": {"db/server": at_once},
        "groups": {"api": {"members": "replaceable", **at_once}, "db": {"members": "permanent"}, "workers": at_once}})
    server = Node("db/server", detector, labels=b"{}")
    rebooting = Node("lab/rebooting", detector, labels=b"{}")
    pods = [Node(name, detector, labels=b"{}") for name in ("api/one", "workers/one", "workers/two")]
    introduce(detector, server, rebooting, *pods, *(Node(f"lab/up-{number}", detector) for number in range(8)))
    server.send(LONG | GOODBYE)
    see_event(stage, detector.logged(node="server", to="suspected"), "permanent node's event")
    rebooting.leave(back_within=1)
    see_event(stage, detector.logged(node="rebooting", to="suspected"), "absent node's event")
    until("the incident of the permanent node", lambda: open_subjects(detector) == ["db/server"])

    def replace(dying: list[Node]) -> None:
        until("the end of the earlier incidents", lambda: not open_subjects(detector))
        for pod in dying:
            pod.send(LONG | FAILURE)
        until("an incident for each pod", lambda: open_subjects(detector) == [pod.name for pod in dying])
        introduce(detector, *(Node(f"{pod.name}-successor", detector) for pod in dying))

    # Three nodes that are down together would share one incident, so at most two are down at a time.
    stage.run(f"forget db/server {detector.asking}")
    replace(pods[:1])
    replace(pods[1:])
    closed = until("the end of the replaced node's incident", lambda: [
        incident for incident in detector.ask("incidents")["closed"] if incident["subject"] == "api/one"])
    stage.facts["incidents", "end for a replaced node"] = closed[0]["end_reason"]
    advice = until("the advice to make a group replaceable", lambda: detector.ask("status").get("advice"))
    stage.see("request status with advice", {"advice": advice})
