"""Scripts that make a single detector show its answers and events. The same ones have run against the last release.

A script waits for each state that it describes, and the state then lasts: most nodes have timeouts of an hour.
The snapshots name the sections and steps, so rename or remove one only with `tools/compat --add`.
"""
import signal
import time
from typing import Any

from harness import until

from ..build import ENVIRONMENT
from ..peers import (
    FAILURE,
    GOODBYE,
    LONG,
    REASON,
    Feed,
    Node,
    StagedDetector,
    introduce,
    see_event,
    teach,
)
from ..stage import Stage
from ..web import see_metrics, see_route, see_stream

HASTY = "mistakes=1/1h,within=300ms"


def levels(hasty: str = HASTY) -> str:
    """Options for two levels that are patient, except with the group `hasty`."""
    patient = "mistakes=1/1d,after=1h,within=2h"
    return " ".join(f"--level {level}={patient} --group-level hasty/{level}={hasty}" for level in ("suspect", "evict"))


def token(stage: Stage) -> dict[str, str]:
    """Makes the folder `roles`, and returns the header of a token with all rights."""
    (stage.folder / "roles").mkdir(0o700)
    (stage.folder / "roles/tokens").touch(0o600)
    (stage.folder / "roles/tokens").write_text(stage.run("keygen --token all").replace(" read ", " * "))
    return {"Authorization": f"Bearer {(stage.folder / 'all.token').read_text().strip()}"}


def teach_if_timed(detector: StagedDetector, *nodes: Node) -> None:
    """A detector that keeps waking late learns no gaps. So only a timed run has the keys that `checking.LEARNED` lists."""
    if detector.stage.is_timed:
        teach(detector, 30, *nodes)
    else:
        introduce(detector, *nodes)


def fall_silent(detector: StagedDetector, node: Node) -> int:
    """The node's last heartbeat arrives twice. Returns the sequence of the suspicion, which says so."""
    def suspicion() -> Any:
        start = detector.ask("status")["sequence"]
        node.send()
        node.send(step=0)
        event = detector.logged(after=start, node=node.name.partition("/")[2], to="suspected", level="evict")
        return event if isinstance(event["discarded"], dict) else None
    # On a busy machine, a suspicion can come before the heartbeat or its copy. The node then falls silent once more.
    return int(until("a suspicion after a discarded heartbeat", suspicion)["sequence"])


def fleet(stage: Stage, options: str = "", serves: bool = False) -> tuple[StagedDetector, Feed, int]:
    """A detector with a trusted, a suspected, a paused, a departed, and a missing node, and with tuned policies.

    The number is the sequence of the event that suspects `hasty/down` for good.
    """
    detector = StagedDetector(
        stage, f"detect {levels()} --hold off --state state --record recording --expect lab/missing "
        f"--join-within 1s {options}", serves=serves)
    feed = Feed(detector)
    up, resting, gone, down = (Node(name, detector) for name in ("lab/up", "lab/resting", "lab/gone", "hasty/down"))
    teach_if_timed(detector, up, resting, gone, down)
    last_suspicion = fall_silent(detector, down)
    gone.send(LONG | GOODBYE)
    up.sockets[0].send(b"no heartbeat")
    detector.ask("pause", node="lab/resting", seconds=3600, reason="new disk")
    detector.ask("tune", level="evict", policy="mistakes=1/2h,within=300ms", group="hasty")
    detector.ask("tune", level="evict", policy="mistakes=1/3h,within=300ms", node="hasty/down")
    wanted = {"up": "trusted", "gone": "left", "down": "suspected", "missing": "suspected"}
    until("the states of the fleet", lambda: wanted == {
        node["node"]: node["levels"]["evict"]["state"] for node in detector.ask("nodes")["nodes"] if node["node"] in wanted})
    until("a malformed message", lambda: detector.ask("status")["malformed"])
    detector.logged(node="gone", to="left")
    until("hasty/down to be down", lambda: any(node.get("down") and node["node"].endswith("down") for node in detector.ask("overview")["nodes"]))
    return detector, feed, last_suspicion


def requests(stage: Stage) -> None:
    """The control socket, and the commands that use it."""
    detector, feed, suspicion = fleet(stage)
    stage.see("log line", detector.at)
    stage.see("answer", {**detector.request("status"), "ok": {}})
    stage.see("error", detector.request("explain", node="lab/unknown"))
    feed.see_beacon("beacon")
    for do in ("status", "nodes", "events", "snapshot", "tune"):
        detector.see(do)
    detector.see("nodes", "with limit", limit=1)
    detector.see("tune", "of a node", node="hasty/down")
    detector.see("what-if", policy="phi=3", level="suspect", group="lab")
    # An explanation gives a reason only for a timeout that is well above its minimum.
    detector.ask("tune", level="suspect", policy=f"{HASTY},after=1ms", node="hasty/down")
    for node in ("lab/up", "lab/resting", "lab/gone", "lab/missing", "hasty/down"):
        detector.see("explain", f"of {node}", node=node)
    for node in ("lab/resting", "hasty/down", "lab/up"):
        stage.see_command("explain", f"{node} {detector.asking}")
    until("the incident of a node with labels", lambda: any(incident["labels"] for incident in detector.ask("incidents")["open"]))
    for command in ("status", "tune", "tune --node lab/up", "tune --what-if phi=3 --group lab"):
        stage.see_command(command, detector.asking)
    watch = stage.start(f"watch --json --start beginning {detector.watching}")
    stage.see("phi watch --json", watch.json_line(sequence=suspicion))
    stage.see("phi watch --json, a notice", watch.json_line(code="paused"))
    hook = stage.start(f"watch --start beginning --group hasty --to suspected --exec 'env; echo {{}}' {detector.watching}")
    until("the variables of a hook", lambda: "\n{}\n" in hook.log())
    see_variables(stage, "phi watch --exec", hook.log())
    for do in ("overview", "groups", "history"):
        detector.see(do)
    detector.see("pause", "of a selection", group="lab", labels=["zone=a"], seconds=60, until_heard=True)
    stage.see_command("pause --list", detector.asking)
    detector.see("resume", "of a selection", group="lab", labels=["zone=a"])
    for command in ("top --once", "history", "pause --group lab --for 1h", "resume --group lab"):
        stage.see_command(command, detector.asking)
    stage.see_command("backup", f"phi.backup {detector.asking}")
    copy = {"from": detector.ask("backup")["from"], "cursor": 0}
    until("a part of the backup", lambda: "size" in detector.see("backup", **copy))
    stage.see("request what-if with a warning", {"warnings": detector.ask("what-if", policy="phi=12", group="lab")["warnings"]})
    thresholds(stage, detector)
    forget_sender(detector, "of a node that sends", node="eager/up")
    forget_sender(detector, "of a selection that sends", group="eager")
    (stage.folder / "tuned.yaml").write_text(stage.run(f"tune --yaml {detector.asking}"))
    stage.see_status("detect with the lines of tune --yaml", "detect --check-config --config tuned.yaml")
    (stage.folder / "bounds.yaml").write_text("levels: {suspect: after=10s}\n")
    stage.see_status("detect with bounds and no rule", "detect --check-config --config bounds.yaml")
    changes(stage, detector)


def thresholds(stage: Stage, detector: StagedDetector) -> None:
    """A threshold replaces only the rule of a policy. The model decides the timeouts, so only their keys are promised."""
    teach_if_timed(detector, Node("tuned/up", detector))
    options = f"--group tuned {detector.asking}"

    def note_policies(change: str) -> None:
        for level in detector.ask("tune", node="tuned/up")["levels"]:
            stage.facts[f"phi tune {change}", f"policy of {level['name']}"] = level["policy"]

    stage.see_command("tune --what-if --threshold 4", options)
    for change in ("--threshold 4", "--threshold evict=6", "--threshold auto", "--unset"):
        stage.see_command(f"tune {change}", options)
        note_policies(change)
    detector.see("tune", "with a threshold", level="suspect", policy="threshold=4", group="tuned")
    detector.ask("tune", level="suspect", unset=True, group="tuned")
    detector.ask("forget", node="tuned/up")


def forget_sender(detector: StagedDetector, variant: str, **target: str) -> None:
    """Forgets a node that still sends. On a busy machine, its next heartbeat may already be missing, so the step is repeated."""
    node = Node("eager/up", detector)

    def forget() -> Any:
        introduce(detector, node)
        node.send()
        return detector.ask("forget", **target).get("sending")
    detector.stage.see(f"request forget {variant}", {"sending": until("a forgotten node that still sends", forget)})


def changes(stage: Stage, detector: StagedDetector) -> None:
    detector.see("tune", "with a policy", level="suspect", policy="phi=3", group="lab")
    detector.see("tune", "with unset", level="suspect", unset=True, group="lab")
    detector.see("pause", node="lab/up", seconds=3600)
    detector.see("resume", node="lab/up")
    detector.see("record", on=False)
    detector.see("record", on=True)
    detector.see("forget", node="lab/gone")
    for command in (
            "tune suspect=phi=3 --group lab", "tune --unset suspect --group lab", "pause lab/up --for 1h", "resume lab/up",
            "record --off", "record --on", "forget lab/resting"):
        stage.see_command(command, detector.asking)
    detector.see("forget", "of a selection", nodes="hasty/*")
    stage.see_command("forget --group lab", detector.asking)


def see_variables(stage: Stage, section: str, environment: str) -> None:
    for line in environment.splitlines():
        name = line.partition("=")[0]
        if name.startswith("PHI_") and "=" in line and name not in ENVIRONMENT:
            stage.facts[section, name] = "variable"


def events(stage: Stage) -> None:
    """Each kind of event, and the notices that a script can cause."""
    file = stage.folder / "phi.yaml"
    file.write_text("damping: {flaps: 1}\n")
    detector = StagedDetector(stage, f"detect --config phi.yaml {levels()} --hold off")
    feed = Feed(detector)
    up, down = Node("lab/up", detector), Node("hasty/down", detector)
    introduce(detector, up, down)
    feed.see(node="up", to="learning")
    feed.see(node="up", to="trusted")
    feed.see(sequence=fall_silent(detector, Node("hasty/brief", detector)))
    feed.see(node="down", to="suspected")
    down.send()
    feed.see(code="flapping")
    Node("lab/unnamed", detector).send(0)
    feed.see(code="unnamed")
    steps: list[tuple[str, str, dict[str, Any]]] = [
        ("paused", "pause", {"node": "lab/up", "seconds": 3600}),
        ("resumed", "resume", {"node": "lab/up"}),
        ("set", "tune", {"level": "evict", "policy": HASTY, "node": "hasty/down"}),
        ("unset", "tune", {"level": "evict", "unset": True, "node": "hasty/down"})]
    for code, do, fields in steps:
        detector.ask(do, **fields)
        feed.see(code=code)
    see_event(stage, detector.logged(code="detector-started"))
    up.incarnation += 1
    up.send()
    feed.see(code="restarted")
    up.send(LONG | REASON, step=0, labels=b'{"reason":"status 503"}')  # for the field 'failure'
    up.send(LONG | FAILURE)
    feed.see(node="up", cause="failure-reported")
    detector.program.send_signal(signal.SIGSTOP)
    time.sleep(1)  # longer than the detector ever sleeps, so that it wakes late
    detector.program.send_signal(signal.SIGCONT)
    see_event(stage, detector.logged(code="detector-paused"))
    file.write_text("damping: {flaps: 2}\n")
    detector.program.send_signal(signal.SIGHUP)
    feed.see(code="reloaded")
    up.send(LONG | GOODBYE)
    feed.see(node="up", to="left")
    detector.ask("forget", node="lab/up")
    feed.see(node="up", to="forgotten")


def holds(stage: Stage) -> None:
    """A mass silence. The timeout is far above the gaps of a busy machine, so all nodes are overdue when the first one is due.

    The hold lasts until the nodes are back.
    """
    policy = "mistakes=1/1h,after=5s,within=6s"
    (stage.folder / "phi.yaml").write_text("hold: {max_duration: 1h}\n")
    detector = StagedDetector(stage, f"detect --config phi.yaml {levels(policy)}")
    feed = Feed(detector)
    nodes = [Node(f"hasty/n{number}", detector) for number in range(6)]
    introduce(detector, *nodes)
    feed.see(kind="hold", code="begins")
    held = until("a held node", lambda: [
        answer for node in nodes if "held_seconds" in (answer := detector.ask("explain", node=node.name))])
    stage.see("request explain in a hold", {"held_seconds": held[0]["held_seconds"]})
    stage.see("request status in a hold", {"holds": detector.ask("status")["holds"]})
    feed.see_beacon("beacon in a hold")

    def release() -> Any:
        for node in nodes:
            node.send()
        return feed.find(kind="hold", code="released")
    see_event(stage, until("the end of the hold", release))


def web(stage: Stage) -> None:
    """Every route with every parameter, and the metrics."""
    rights = token(stage)
    detector, _, _ = fleet(stage, "--roles roles", serves=True)
    see_metrics(detector)
    for path in ("/", "/livez", "/readyz", "/metrics", "/api/v1/openapi.yaml"):
        see_route(detector, path)
    see_route(detector, "/metrics", variant="as OpenMetrics", Accept="application/openmetrics-text")
    selection = "group=lab&node=lab/*&label=zone"
    for path in (
            "status", "overview", f"overview?{selection}&limit=2&order=name", "nodes", "nodes?limit=1",
            f"nodes?{selection}&state=trusted&fields=node,phi&cursor=0", "node?node=lab/up", "node?node=lab/resting",
            "node?node=hasty/down", "node?node=lab/unknown", "groups", "groups?limit=1&cursor=0", "log",
            "log?since=1&prefix=e1/suspect/&limit=5", "log?epoch=1", "history", "configuration", "policies", "policies?node=lab/up",
            "history?from=2020-01-01T00:00:00Z&to=2200-01-01T00:00:00Z&level=suspect&group=hasty&node=hasty/*&cursor=0"):
        see_route(detector, f"/api/v1/{path}")
    see_stream(detector, "kind=transition", "hello", "snapshot", "state", "live", "beacon")
    see_stream(detector, f"{selection}&level=suspect&from_state=learning&to=trusted&tail=1000", "message")
    see_stream(detector, "view=fleet&follow=lab/up")  # their messages may change
    bodies: list[tuple[str, str, dict[str, object]]] = [
        ("what-if", "", {"policy": "phi=3", "level": "suspect", "group": "lab"}),
        ("tune", "", {"level": "suspect", "policy": "phi=3", "group": "lab"}),
        ("tune", "with unset", {"level": "evict", "unset": True, "node": "hasty/down"}),
        ("pause", "", {"node": "lab/up", "seconds": 3600, "until_heard": True, "reason": "new disk"}),
        ("pause-alerts", "", {"node": "lab/up", "seconds": 3600, "reason": "new disk"}),
        ("resume", "", {"node": "lab/up"}),
        ("forget", "", {"node": "lab/gone"}),
        ("pause", "of a selection", {"nodes": "lab/*", "group": "lab", "labels": ["zone"], "seconds": 3600}),
        ("resume", "of a selection", {"nodes": "lab/*", "group": "lab", "labels": ["zone"]}),
        ("forget", "of a selection", {"group": "hasty"})]
    for path, variant, body in bodies:
        see_route(detector, f"/api/v1/{path}", body, variant, **rights)
    see_route(detector, "/api/v1/forget", {"node": "lab/up"}, "without a token")
    for code in ("operator-request", "access-refused"):
        see_event(stage, detector.logged(code=code))
    stage.see("request status with roles", {"security": detector.ask("status")["security"]})
