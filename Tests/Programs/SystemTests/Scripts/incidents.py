"""Incidents and notifications of a running detector."""
import http.server
import json
import shutil
import signal
import sys
import threading
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[4] / "tools/lib"))
import zmq
from live import Run, get, until
from secured import heartbeat
from served import Detector

SECRET = "T0PSECRET"
GOODBYE, FAILURE = 1, 4


class Receiver(http.server.ThreadingHTTPServer):
    """Keeps the webhooks that it accepts, and counts the calls of a dead man's switch."""

    def __init__(self, run):
        super().__init__(("127.0.0.1", 0), Handler)
        self.status, self.messages, self.calls = 200, [], 0
        self.url = f"http://127.0.0.1:{self.server_port}"
        self.notify = f"notify: [{{webhook: '{self.url}/{SECRET}'}}]"
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def wait(self, step, text):
        return until(f"incident.{step} with {text}", lambda: next(
            (each["data"] for each in self.messages if each["type"] == f"incident.{step}" and text in each["data"]["summary"]), None))


class Handler(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        body, status = self.rfile.read(int(self.headers.get("Content-Length", 0))), self.server.status
        if self.path == "/alive":
            self.server.calls += 1
        elif status == 200:
            self.server.messages.append(json.loads(body))
        self.send_response(status)
        self.send_header("Content-Length", "0")
        self.end_headers()

    do_GET = do_POST

    def log_message(self, *_):
        pass


class Site(Detector):
    """A detector whose nodes have timeouts of hours, and change only when a test says so."""

    def __init__(self, run, *lines, **options):
        self.file, self.lives = run.folder / "phi.yaml", {}
        self.file.write_text("\n".join(lines))
        super().__init__(run, "--config=phi.yaml", "--state=state", "--level=soon=phi=8", "--level=sure=phi=12", **options)

    def start(self):
        super().start()
        self.nodes = self.run.enter_context(zmq.Context.instance().socket(zmq.XPUB))
        self.nodes.linger, self.nodes.sndhwm, self.nodes.rcvtimeo = 0, 0, 60_000
        self.nodes.connect(self.at["heartbeats"])
        self.nodes.recv()

    def up(self, *names, labels=b"{}"):
        for sequence in range(3):
            for name in names:
                self.lives[name] = self.lives.get(name, 0) + (sequence == 0)
                self.nodes.send(heartbeat(name, sequence, self.lives[name], labels=labels))
            until(f"heartbeat {sequence} of {names}", lambda sequence=sequence: all(
                self.heard().get(name) == (self.lives[name], sequence) for name in names))

    def heard(self):
        return {f"{node['group']}/{node['node']}": (node["incarnation"], node.get("sequence")) for node in self.get("nodes")["nodes"]}

    def end(self, *names, flags=FAILURE, labels=b"{}"):
        for name in names:
            self.nodes.send(heartbeat(name, 3, self.lives[name], flags=flags, labels=labels))

    def reload(self, *lines):
        def reloads():
            return sum("configuration reloaded" in line for _, line in self.program.lines)
        before = reloads()
        self.file.write_text("\n".join(lines))
        self.program.send_signal(signal.SIGHUP)
        until("the reload", lambda: reloads() > before, self.program)

    def phi(self, *arguments):
        return self.run.output(*arguments, "--control", self.at["control"], "--timeout=60s")

    def open(self, count):
        return until(f"{count} open incidents", lambda: len((answer := self.get("incidents"))["open"]) == count and answer, self.program)["open"]

    def notices(self):
        return [(event["code"], event["incident"]["id"]) for event in self.get("log")["events"] if "incident" in event]


def life(run):
    """an incident keeps its identity through a kill, and a receiver that was away learns of it, without its secret anywhere"""
    receiver = Receiver(run)
    receiver.status = 503
    site = Site(run, "incidents: {after: 0s}", receiver.notify)
    site.up("db/a", "db/b")
    site.end("db/a")
    [incident] = site.open(1)
    until("a failing receiver", lambda: "failure" in site.get("status")["receivers"][0])
    status = site.phi("status")
    assert "db/a is down" in status.splitlines()[1] and "receiver webhook fails" in status and "503" in status, status
    assert [each["id"] for each in json.loads(site.phi("status", "--json"))["incidents"]] == [incident["id"]]
    assert incident["id"] in site.phi("incidents") and incident["id"] not in site.phi("incidents", "--node=b")
    assert site.metric('phi_incidents_open{kind="node",silenced="false"}') == 1 and site.metric("phi_notifications_failed_total") > 0
    shown = [status, run.output("detect", "--config=phi.yaml", "--check-config"), get(site.address, "/metrics")[1], str(site.program.lines)]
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
    assert [get(site.address, "/api/v1/incidents", **site.headers(name))[0] for name in ("reader", "watcher")] == [200, 403]


Run(__doc__).main(life, down_already, reloads, lost_store)
