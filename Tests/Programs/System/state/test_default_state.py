"""Without an option, a restart forgets nothing. The converse: no program takes the state of another, and a trial leaves none."""
import json
import subprocess
from pathlib import Path

import pytest
from harness import Detector, Service, free_port, until
from programs import FailingNode


def homes(run):
    return sorted(path.name for path in Path(run.environment["XDG_STATE_HOME"]).glob("phi/*"))


def nodes(detector):
    return {node["node"]: node["state"] for node in json.loads(detector.phi("status", "--all", "--json"))["nodes"]}


def start_node(run, detector, name):
    program = run.start(run.phi, "beat", f"--node=web/{name}", "--every=200ms", f"--to={detector.at['heartbeats']}")
    until("trust", lambda: nodes(detector).get(name) == "trusted", detector.program)
    return program


def alerts(run):
    return (run.folder / "alerts").read_text() if (run.folder / "alerts").exists() else ""


def steps_of_nodes(run):
    """The type of each message about a node. On a busy machine, a watcher may also report a detector that it misses."""
    messages = map(json.loads, alerts(run).split("\n")[:-1])
    return [message["type"] for message in messages if message["data"]["kind"] != "blind"]


def attempt(run, *arguments, **variables):
    return subprocess.run([run.phi, *arguments], cwd=run.folder, env=run.environment | variables, capture_output=True, text=True,
                          timeout=120, check=False)


@pytest.mark.parametrize("kind", ["port", "file", "unit", "agent"])
def test_a_node_that_dies_during_a_restart_alerts(run, kind):
    (run.folder / "phi.yaml").write_text("incidents: {after: 200ms}\nnotify: [{exec: 'cat >> alerts'}]\n")
    port = free_port()
    gossip = ["--cluster=c", "--group=agents", "--node=a", f"--bind=tcp://127.0.0.1:{port}"] if kind == "agent" else []
    detector = Detector(run, "--config=phi.yaml", *gossip, command="gossip" if gossip else "detect",
                        endpoints={"heartbeats": f"tcp://127.0.0.1:{port}"} if kind == "port" else {},
                        variables={"STATE_DIRECTORY": str(run.folder / "unit")} if kind == "unit" else {})
    node = start_node(run, detector, "web-1")
    detector.phi("tune", "--group=web", "timeout=1500ms")
    assert detector.program.stop() == 0
    node.kill()
    detector.start()
    until("the alert", lambda: "web/web-1" in alerts(run), detector.program)
    assert "timeout=1.5s" in detector.phi("tune", "--group=web", "--json").replace("1500ms", "1.5s")
    assert Path(detector.at["state"], "phi.sqlite").exists()
    expected = {"port": [f"detector-{port}"], "agent": [f"agent-{port}"], "unit": [], "file": [Path(detector.at["state"]).name]}
    assert homes(run) == expected[kind]


def test_detectors_share_no_state_and_a_trial_leaves_none(run):
    trial = Detector(run, "--state=none", name="trial")
    assert trial.at["state"] == "none"
    assert homes(run) == []
    first, second = Detector(run, name="first"), Detector(run, name="second")
    start_node(run, first, "web-1")
    assert second.program.stop() == 0
    second.start()
    assert nodes(second) == {}
    assert len(homes(run)) == 2


@pytest.mark.parametrize("arguments", [["detect", "--http=off"], ["detect", "--check-config"], ["watch", "--notify=exec=true"]])
def test_a_default_that_cannot_be_written_names_both_choices(run, arguments):
    (run.folder / "file").touch()
    sockets = {f"PHI_{kind.upper()}": f"ipc://{kind}" for kind in ("heartbeats", "events", "control")}
    done = attempt(run, *arguments, XDG_STATE_HOME=str(run.folder / "file"), **sockets)
    assert done.returncode == 2
    assert "--state DIR" in done.stderr
    assert "--state none" in done.stderr


def test_invitations_and_restores_find_the_detector(run):
    port = free_port()
    options = {"endpoints": {"heartbeats": f"tcp://127.0.0.1:{port}"}}
    detector = Detector(run, f"--listen=127.1.{port // 256}.{port % 256}", **options)
    assert "phi join " in run.output("invite", "web", statuses=(0,))
    run.output("backup", "backup", f"--control={detector.endpoints['control']}", "--timeout=60s", statuses=(0,))
    assert detector.program.stop() == 0
    assert detector.at["state"] in run.output("restore", "backup", statuses=(0,))

    other = free_port()
    Detector(run, f"--listen=127.1.{other // 256}.{other % 256}", name="other")
    done = attempt(run, "invite", "--list")
    assert done.returncode == 2
    assert detector.at["state"] in done.stderr
    assert "web" in attempt(run, "invite", "--list", PHI_HEARTBEATS=f"tcp://127.0.0.1:{port}").stdout


def test_a_watcher_remembers_its_alerts_for_each_source(run):
    (run.folder / "watch.yaml").write_text("incidents: {after: 200ms}\nnotify: [{exec: 'cat >> alerts'}]\n")
    detectors = [Detector(run, "--state=none", "--level=suspect=timeout=1h", name=name) for name in ("first", "second")]
    watchers = [Service(run, run.phi, "watch", "--notify=watch.yaml", f"--from={each.at['events']}", f"--control={each.at['control']}")
                for each in detectors]
    for watcher in watchers:
        watcher.program.line("the state of alerts is in")
    FailingNode(run, "web/web-1", detectors[0]).fail()
    until("the alert", lambda: "incident.opened" in steps_of_nodes(run), watchers[0].program)
    watchers[0].program.stop()
    start_node(run, detectors[0], "web-1")
    watchers[0].start()
    until("its end", lambda: "incident.closed" in steps_of_nodes(run), watchers[0].program)
    assert steps_of_nodes(run).count("incident.opened") == 1
    assert len(homes(run)) == 2
