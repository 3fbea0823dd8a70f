"""The script that makes a detector show its incidents, under the rules of `scenes.py`."""
from .peers import FAILURE, LONG, Detector, Node, see_event, teach
from .scenes import levels
from .stage import Stage, until
from .web import see_metrics, see_route


def incidents(stage: Stage) -> None:
    """An open, a changed, and a closed incident, and a receiver that fails."""
    (stage.folder / "phi.yaml").write_text("incidents: {after: 0s}\nnotify: [{exec: 'false'}]\n")
    detector = Detector(stage, f"detect --config phi.yaml {levels(stage.build)} --hold off", serves=True)
    stays, goes = Node("lab/stays", detector), Node("lab/goes", detector)
    teach(detector, 10, stays, goes)
    for node in (stays, goes):
        node.send(LONG | FAILURE)
    until("two incidents", lambda: len(detector.ask("incidents")["open"]) == 2)
    detector.ask("pause", node="lab/goes", seconds=3600)
    see_event(stage, detector.logged(code="incident-changed"))
    detector.ask("forget", node="lab/goes")
    for code in ("incident-opened", "incident-closed"):
        see_event(stage, detector.logged(code=code))
    until("a receiver that fails", lambda: "failure" in detector.ask("status")["receivers"][0])
    status = detector.ask("status")
    stage.see("request status with incidents", {key: status[key] for key in ("open_incidents", "receivers")})
    detector.see("incidents")
    stage.see_command("incidents", detector.asking)
    stage.see_command("status", detector.asking, name="status with incidents")
    see_route(detector, "/api/v1/incidents")
    see_metrics(detector)
