"""A goodbye after SIGTERM is a stop, and any other one is finished work. Only stops alert if they leave nothing."""
import json
import signal
import socket
import subprocess
import urllib.request

import pytest
from harness import Detector, free_port, until
from programs import is_about_speed

SETTINGS = """
levels: {suspect: timeout=1h}
join_within: 2s
incidents: {after: 1s}
groups: {optional: {min_trusted: 0}}
notify: [{exec: 'cat >> alerts'}]
"""


def start_detector(run, *options):
    (run.folder / "phi.yaml").write_text(SETTINGS)
    return Detector(run, "--config=phi.yaml", "--state=state", *options, endpoints={"http": f"127.0.0.1:{free_port()}"})


@pytest.fixture
def detector(run):
    return start_detector(run)


def incidents(detector):
    found = json.loads(detector.phi("incidents", "--json"))["open"]
    return {incident["subject"]: incident for incident in found if not is_about_speed(incident)}


def nodes(detector, *states):
    found = json.loads(detector.phi("status", "--all", "--json"))["nodes"]
    return {f"{node['group']}/{node['node']}" for node in found if node["levels"]["suspect"]["state"] in states}


def beat(detector, name, *options, **keywords):
    node = detector.run.start(detector.run.phi, "beat", "--every=200ms", "--to", detector.at["heartbeats"], *options, **keywords)
    if "stdin" in keywords:
        until(name, lambda: print(name.split("/")[1], file=node.stdin, flush=True) or name in nodes(detector, "trusted"), node)
    else:
        until(name, lambda: name in nodes(detector, "trusted", "left"), node)
    return node


@pytest.mark.parametrize("way", [(), ("--", "sleep", "600"), ("--while", "trap 'exit 0' TERM INT; sleep 600 & wait"), ("--lines",)])
def test_only_sigterm_leaves_a_group_short(detector, way):
    for group, number in (("finished", signal.SIGINT), ("optional", signal.SIGTERM), ("stopped", signal.SIGTERM)):
        if way == ("--lines",):
            node = beat(detector, f"{group}/a", f"--group={group}", *way, stdin=subprocess.PIPE)
        else:
            node = beat(detector, f"{group}/a", f"--node={group}/a", *way)
        node.send_signal(number)
        node.wait()
    assert list(until("the incident", lambda: incidents(detector), detector.program)) == ["stopped"]


def test_a_time_limit_and_leave_are_no_stops(detector):
    beat(detector, "timed/a", "--node=timed/a", "--for=2s", "--", "sleep", "600").wait()
    for group, suffix in (("finished", "leave"), ("stopped", "stop")):
        for path in (f"{group}/a", f"{group}/a/{suffix}"):
            urllib.request.urlopen(f"http://{detector.endpoints['http']}/heartbeat/{path}?every=100ms").close()
    assert list(until("the incident", lambda: incidents(detector), detector.program)) == ["stopped"]


def test_the_alert_outlasts_retention_and_restarts_until_a_node_comes_or_the_group_is_forgotten(run):
    detector = start_detector(run, "--retention=4s")
    for name in ("db/a", "web/a"):
        beat(detector, name, f"--node={name}").stop()
    until("both incidents", lambda: len(incidents(detector)) == 2, detector.program)
    before = {subject: incident["id"] for subject, incident in incidents(detector).items()}
    until("the end of the retention", lambda: not nodes(detector, "left"), detector.program)
    detector.kill()
    detector.start()
    beat(detector, "other/a", "--node=other/a")
    assert {subject: incident["id"] for subject, incident in incidents(detector).items()} == before
    beat(detector, "web/b", "--node=web/b")
    detector.phi("forget", "db/a")
    until("the ends", lambda: not incidents(detector), detector.program)
    closed = json.loads(detector.phi("incidents", "--json", "--all"))["closed"]
    reasons = {incident["subject"]: incident["end_reason"] for incident in closed if not is_about_speed(incident)}
    assert reasons == {"db": "forgotten", "web": "recovered"}


def test_the_targets_of_a_stopped_prober_alert_until_they_are_forgotten(detector):
    run = detector.run
    beat(detector, "web/direct", "--node=web/direct")
    with socket.create_server(("127.0.0.1", 0), backlog=4096) as server:
        def list_targets(names):
            url = f"tcp://127.0.0.1:{server.getsockname()[1]}"
            (run.folder / "probes.yaml").write_text("".join(f"- {{node: web/{name}, url: '{url}', every: 500ms}}\n" for name in names))

        list_targets("abc")
        prober = run.start(run.phi, "probe", "--file=probes.yaml", "--to", detector.at["heartbeats"])
        until("the targets", lambda: len(nodes(detector, "trusted")) == 4, prober)
        list_targets("ab")
        prober.send_signal(signal.SIGHUP)
        until("the removal", lambda: len(nodes(detector, "trusted")) == 3, prober)
        prober.stop()
    until("both incidents", lambda: sorted(incidents(detector)) == ["web/a", "web/b"], detector.program)
    assert incidents(detector)["web/a"]["summary"] == "web/a is not watched: its prober has stopped"
    detector.program.stop()
    detector.start()
    detector.phi("forget", "web/a")
    until("one end", lambda: list(incidents(detector)) == ["web/b"], detector.program)
