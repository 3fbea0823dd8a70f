"""Incidents and notifications of a running detector."""
import json
import shutil
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[5] / "tools/lib"))
from harness import until
from live import Run, get
from sites import GOODBYE, SECRET, Receiver, Site


def life(run):
    """an incident keeps its identity through a kill, and a receiver that was away learns of it, without its secret anywhere"""
    receiver = Receiver(run)
    receiver.status = 503
    site = Site(run, "incidents: {after: 0s}", receiver.notify)
    site.up("db/a", "db/b")
    site.end("db/a")
    [incident] = site.open(1)
    site.await_failing("webhook")
    status = site.phi("status")
    assert "db/a is down" in status.splitlines()[1] and "receiver webhook fails" in status and "503" in status, status
    assert [each["id"] for each in json.loads(site.phi("status", "--json"))["incidents"]] == [incident["id"]]
    assert incident["id"] in site.phi("incidents") and incident["id"] not in site.phi("incidents", "--node=b")
    assert site.metric('phi_incidents_open{kind="node",silenced="false"}') == 1 and site.metric("phi_notifications_failed_total") > 0
    shown = [status, run.output("detect", f"--config={site.file}", "--check-config"), get(site.address, "/metrics")[1], str(site.program.lines)]
    assert SECRET not in str(shown + [site.get(path) for path in ("status", "configuration", "log")])

    site.kill()
    receiver.status = 200
    site.start()
    assert [(each["id"], each["began"]) for each in site.open(1)] == [(incident["id"], incident["began"])]
    assert receiver.wait("opened", "db/a")["id"] == incident["id"]
    until("the acknowledgement", lambda: site.metric("phi_notifications_sent_total") == 1)
    site.program.terminate()
    assert site.program.wait() == 0
    receiver.messages.clear()
    site.start()
    site.up("db/a")
    receiver.wait("closed", "db/a")
    assert [each["type"] for each in receiver.messages] == ["incident.closed"]
    assert [each["end_reason"] for each in json.loads(site.phi("incidents", "--json"))["closed"]] == ["recovered"]
    assert site.notices() == [("incident-opened", incident["id"]), ("incident-closed", incident["id"])]
    assert site.phi("history").count("incident-") == 2
    assert not any(SECRET.encode() in file.read_bytes() for file in (run.folder / "state").iterdir() if file.suffix != ".new")


def down_already(run):
    """nodes that were down before the start get their incidents, with their labels and pauses, also if the files are damaged"""
    site, rack = Site(run, "incidents: {after: 1h}"), [f"{group}/{number}" for group in ("a", "b") for number in (1, 2)]
    site.up(*(f"{group}/{number}" for group in ("a", "b") for number in range(3, 9)), "c/paused", labels=b'{"rack":"1"}')
    site.up(*rack, labels=b'{"rack":"2"}')
    site.end(*rack, labels=b'{"rack":"2"}')
    site.end("c/paused", labels=b'{"rack":"1"}')
    until("the suspicions", lambda: len(site.get("nodes", state="suspected")["nodes"]) == 5)
    site.phi("pause", "c/paused", "--for=1h")
    site.kill()
    for name in ("incidents", "notifications"):
        (run.folder / "state" / name).write_bytes(run.random.randbytes(100))
    site.file.write_text("incidents: {after: 0s}")
    site.start()
    assert {(each["subject"], each["count"], each["silenced"]) for each in site.open(2)} == {("rack=2", 4, False), ("c/paused", 1, True)}


def reloads(run):
    """a reload adds a receiver, a minimum of trusted nodes, and another level"""
    receiver, site = Receiver(run), Site(run, "incidents: {after: 0s}")
    site.up("api/a", "api/b", "db/a")
    site.end("api/a", "api/b", flags=GOODBYE)
    site.end("db/a")
    [incident] = site.open(1)
    site.reload("incidents: {after: 0s, level: sure}", "groups: {api: {min_trusted: 1}}", receiver.notify)
    assert receiver.wait("opened", "api has 0")["kind"] == "group"
    assert run.start(run.phi, "status", "--group=api", "--control", site.at["control"], "--timeout=60s").wait() == 1
    site.reload("incidents: {after: 0s}", receiver.notify)
    receiver.wait("closed", "api")
    assert [each["subject"] for each in site.open(1)] == [incident["subject"]]
    assert SECRET not in str(site.get("log")) + str(site.program.lines)


def lost_store(run):
    """a lost state store is an incident, and alerts still arrive; only those who may read see them"""
    receiver = Receiver(run)
    notify = f"notify: [{{webhook: '{receiver.url}'}}, {{alive: '{receiver.url}/alive'}}]"
    site = Site(run, "incidents: {after: 0s}", notify, tokens={"reader": "read", "watcher": "e1/soon/db/"})
    until("a sign of life", lambda: receiver.calls)
    site.up("db/a")
    shutil.move(run.folder / "state", run.folder / "elsewhere")
    assert receiver.wait("opened", "")["kind"] == "blind"
    site.end("db/a")
    receiver.wait("opened", "db/a")
    assert [site.fetch("/api/v1/incidents", **site.headers(name))[0] for name in ("reader", "watcher")] == [200, 403]


Run(__doc__).main(life, down_already, reloads, lost_store)
