"""A pause of alerts spares people, and hides no death from subscribers."""
import json
import signal
from datetime import UTC, datetime

import pytest
from etcd import Etcd
from harness import Detector, Service, free_port, until
from programs import FailingNode

SETTINGS = """
levels: {suspect: timeout=1h}
incidents: {after: 1s}
notify: [{exec: 'cat >> %s'}]
"""
WINDOW = "maintenance: [{group: shop, cron: '* * * * *', for: 1m, alerts_only: true}]\n"


def paged(run, file):
    """By node, the incident of its first page."""
    path = run.folder / file
    lines = path.read_text().splitlines(keepends=True) if path.exists() else []
    incidents = [json.loads(line)["data"] for line in lines if line.endswith("\n")]
    return {node: incident for incident in reversed(incidents) for node in incident["nodes"]}


def silenced(watcher):
    incidents = json.loads(watcher.phi("status", "--json"))["incidents"]
    return [node for incident in incidents if incident["silenced"] for node in incident["nodes"]]


def await_page_of_other_node(run, name, watchers, files):
    """A page that comes after the one that must not come."""
    FailingNode(run, name, *watchers).fail()
    for file in files:
        until(f"the page of {name} in {file}", lambda file=file: name in paged(run, file), watchers[0].program)
        assert "shop/backend" not in paged(run, file)


@pytest.mark.parametrize("kind", ["request", "window"])
def test_subscribers_learn_of_a_death_at_once_and_people_when_the_pause_ends(run, kind):
    (run.folder / "phi.yaml").write_text(SETTINGS % "alerts" + (WINDOW if kind == "window" else ""))
    (run.folder / "watch.yaml").write_text(SETTINGS.replace("1s", "5s") % "remote")
    watcher = Detector(run, "--config=phi.yaml", "--state=state")
    backend = FailingNode(run, "shop/backend", watcher)
    if kind == "request":
        assert "Hooks still run" in watcher.phi("pause", "--group=shop", "--for=1h", "--alerts-only", statuses=(0,))
    sockets = ["--from", watcher.at["events"], "--control", watcher.at["control"]]
    members = run.start(run.phi, "watch", "--members", "--json", *sockets)
    members.line('"live"')
    remote = Service(run, run.phi, "watch", "--notify=watch.yaml", "--state=remote-state", *sockets)
    files = ["alerts", "remote"]

    backend.fail()
    members.line('"lost"')
    until("a silenced incident", lambda: silenced(watcher) == ["shop/backend"], watcher.program)
    lost = datetime.now(UTC)
    assert "alerts of group shop are paused until" in watcher.phi("status", statuses=(1,))
    assert "alerts only" in watcher.phi("pause", "--list")
    assert "Its alerts are paused" in watcher.phi("explain", "shop/backend")
    await_page_of_other_node(run, "db/first", [watcher], files)

    for service in (watcher, remote):
        service.program.stop()
        service.start()
    await_page_of_other_node(run, "cache/second", [watcher], files)

    if kind == "window":
        (run.folder / "phi.yaml").write_text(SETTINGS % "alerts")
        watcher.program.send_signal(signal.SIGHUP)
        watcher.program.line("maintenance now lists")
    assert json.loads(watcher.phi("resume", "--group=shop", "--json", statuses=(0,))) == {"nodes": 1}
    for file in files:
        incident = until(f"the page in {file}", lambda file=file: paged(run, file).get("shop/backend"), watcher.program)
        assert datetime.fromisoformat(incident["began"]) < lost


def test_a_pause_at_one_detector_of_a_cluster_holds_at_all_of_them(run):
    etcd = Etcd(run, 1)
    (run.folder / "phi.yaml").write_text(SETTINGS % "alerts")
    watchers = [
        Detector(run, "--config=phi.yaml", "--cluster=shop", etcd.option, f"--name={name}", f"--state={name}", name=name,
                 endpoints={"heartbeats": f"tcp://127.0.0.1:{free_port()}"})
        for name in ("d1", "d2", "d3")]
    backend = FailingNode(run, "shop/backend", *watchers)
    watchers[1].phi("pause", "shop/backend", "--for=1h", "--alerts-only", statuses=(0,))
    for file, source in [("from-etcd", [etcd.option]), ("from-detector", ["--from", watchers[0].at["events"], "--control", watchers[0].at["control"]])]:
        (run.folder / f"{file}.yaml").write_text(SETTINGS.replace("1s", "5s") % file)
        run.start(run.phi, "watch", "--cluster=shop", *source, f"--notify={file}.yaml", "--state=none").line("up to date")
    backend.fail()
    for watcher in watchers:
        until("a silenced incident", lambda watcher=watcher: silenced(watcher) == ["shop/backend"], watcher.program)
        assert "backend" in watcher.phi("status", "--state=suspected")
    files = ["alerts", "from-etcd", "from-detector"]
    await_page_of_other_node(run, "db/first", watchers, files)
    watchers[2].phi("resume", "shop/backend", statuses=(0,))
    for file in files:
        until(f"the page in {file}", lambda file=file: "shop/backend" in paged(run, file), watchers[0].program)
