"""The scripts that make a detector show its jobs, under the rules of `of_detector.py`."""
import json
import signal
import time

from harness import until

from ..peers import StagedDetector, see_event
from ..stage import Stage
from ..web import ping, see_route

OPTIONS = "schedule=0+3+*+*+*&tz=Europe/Berlin&grace=1h&max_duration=2h&label=team=storage"
GROUP_SECRET = "fqOOd6-F4MMNuCEnzTU01w"
NODE_SECRET = "5bf66975-d4c7-4bf5-bcc8-b8d8a82ea278"
# It exceeds the 200 bytes of a reason, so that events have it in a key of its own.
LONG_OUTPUT = "".join(f"cannot copy file {number}\n" for number in range(15))


def jobs(stage: Stage) -> None:
    """Each URL for pings, and jobs with a successful, a failed, an open, and an overdue run."""
    (stage.folder / "roles").mkdir(0o700)
    secrets = stage.run(f"keygen --ping jobs --secret {GROUP_SECRET}") + stage.run(f"keygen --ping site/router --secret {NODE_SECRET}")
    (stage.folder / "roles/pings").touch(0o600)
    (stage.folder / "roles/pings").write_text(secrets)
    detector = StagedDetector(stage, "detect --roles roles --state state", serves=True)
    for path in (
            f"/beat/jobs/nightly?{OPTIONS}", "/beat/jobs/nightly/start", "/beat/jobs/nightly/log", "/beat/jobs/hourly?every=1h",
            "/beat/jobs/stuck/start?max_duration=1s", f"/ping/{GROUP_SECRET}/report?create=1", f"/ping/{GROUP_SECRET}/report/fail",
            "/beat/jobs/report/leave", f"/ping/{NODE_SECRET}", f"/api/push/{NODE_SECRET}?status=down&msg=offline"):
        see_route(detector, path)
    ping(detector, "/beat/jobs/nightly/3", "disk full")
    see_event(stage, detector.logged(node="nightly", cause="failure-reported"), "failed job's event")
    ping(detector, "/beat/jobs/nightly/4", "no route to host")
    see_event(stage, detector.logged(code="run-failed"))
    ping(detector, "/beat/jobs/nightly/start")
    see_event(stage, detector.logged(node="stuck", cause="run-timeout"), "stuck job's event")
    for node in ("jobs/nightly", "jobs/hourly"):
        detector.see("explain", f"of {node}", node=node)
    detector.see("nodes", "with jobs")
    detector.see("tune", "with jobs")
    detector.see("tune", "of a job", node="jobs/hourly")
    stage.see_command("explain", f"jobs/nightly {detector.asking}", "explain of a job")
    see_route(detector, "/api/v1/node?node=jobs/nightly", variant="of a job")
    see_route(detector, "/beat/jobs/aliases?cron=20/15+*+*+*+%3F&timezone=UTC&rid=first")
    see_route(detector, "/beat/jobs/mistaken?grace=nonsense")
    detector.logged(node="mistaken")  # the ping counts without its option
    detector.program.stop()
    detector.start()
    ping(detector, "/beat/jobs/hourly")
    see_event(stage, detector.logged(code="run-succeeded"))


def runs(stage: Stage) -> None:
    """The output of a failed run, a limit that is corrected, a zone from CRON_TZ, and a run that a downtime hides."""
    def configure(max_duration: str) -> None:
        settings = {"incidents": {"after": "0s"}, "nodes": {"jobs/slow": {"every": "1d", "max_duration": max_duration}}}
        (stage.folder / "phi.yaml").write_text(json.dumps(settings))

    configure("1s")
    detector = StagedDetector(stage, "detect --config phi.yaml --state state", serves=True)
    ping(detector, "/beat/jobs/failing?every=1d")
    ping(detector, "/beat/jobs/failing/3", LONG_OUTPUT)
    see_event(stage, detector.logged(node="failing", cause="failure-reported"), "event with output")
    ping(detector, "/beat/jobs/failing/4", LONG_OUTPUT)
    see_event(stage, detector.logged(code="run-failed"), "event with output")
    incidents = until("an incident", lambda: detector.incidents("open"))
    stage.see("incident with output", {"outputs": incidents[0]["outputs"]})

    ping(detector, "/beat/jobs/slow")
    ping(detector, "/beat/jobs/slow/start")
    detector.logged(node="slow", cause="run-timeout")
    configure("1h")
    detector.program.send_signal(signal.SIGHUP)
    see_event(stage, detector.logged(node="slow", cause="reconfigured"), "reconfigured job's event")

    stage.run(f"beat --once --to {detector.heartbeats} --group jobs --node zoned --schedule @daily", CRON_TZ="Asia/Tokyo")
    detector.logged(node="zoned")
    stage.facts["phi beat --once", "zone from CRON_TZ"] = detector.ask("explain", node="jobs/zoned")["job"]["timezone"]

    ping(detector, "/beat/jobs/hidden?every=5s&grace=1h")
    detector.program.stop()
    time.sleep(6)  # the next run is due during the downtime
    detector.start()
    start = until("an unknown run", lambda: detector.ask("explain", node="jobs/hidden")["job"].get("unknown_run"))
    stage.see("job after a downtime", {"unknown_run": start})
    for node in detector.ask("nodes", nodes="failing,zoned,hidden")["nodes"]:
        stage.facts["request nodes", f"result of {node['node']}"] = node["runs"]["result"]
