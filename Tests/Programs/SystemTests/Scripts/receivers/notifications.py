"""Notifications from real detectors and readers, to real receivers and to a server that records requests. All on loopback.

    notifications.py --phi PHI [--disk SMALL_DISK] PART
"""

import argparse
import base64
import contextlib
import http.server
import json
import os
import re
import signal
import subprocess
import sys
import tempfile
import threading
import time
import urllib.request
from datetime import datetime
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[5] / "tools/lib"))
import zmq
from harness import Detector, Service, Workspace, free_port, until
from secured import ask

ALERTMANAGER = "/usr/bin/prometheus-alertmanager"
NTFY = Path(sys.prefix) / "ntfy/bin/ntfy"
# A node gets a short timeout only once it is dead, so a slow machine makes no suspicion.
POLICY = "levels: {first: 'mistakes=1/7d,after=10m'}\non_close: off\nincidents: {after: 200ms}\n"
OPENER = urllib.request.build_opener(urllib.request.ProxyHandler({}))


def get(url):
    """Waits for the server, which may still be starting."""
    def answer():
        with contextlib.suppress(OSError):
            return OPENER.open(url, timeout=30)

    return until(url, answer).read().decode()


class ConfiguredDetector(Detector):
    def __init__(self, name, configuration="", *options):
        Path(name + ".yaml").write_text(POLICY + configuration)
        super().__init__(RUN, "--config", name + ".yaml", "--state", name, *options, name=name)
        self.beats = self.at["heartbeats"]
        self.reader = ["--from", self.at["events"], "--control", self.at["control"]]

    def ask(self, *words):
        return self.phi(*words, statuses=[0, 1] if words[0] == "status" else [0])

    def has(self, name, state):
        with zmq.Context.instance().socket(zmq.DEALER) as control:
            control.linger, control.rcvtimeo = 0, 60_000
            control.connect(self.at["control"])
            return any(node["node"] == name and node["state"] == state for node in ask(control, "nodes")["ok"]["nodes"])


class Node(Service):
    def __init__(self, name, detectors, *options):
        self.name, self.detectors = name, detectors
        ends = [word for detector in detectors for word in ("--to", detector.beats)]
        super().__init__(RUN, PHI, "beat", "--group", "db", "--node", name, "--every", "100ms", *ends, *options)
        self.becomes("trusted")
        self.trusted_at = time.time()

    def becomes(self, state):
        until(f"{self.name} is {state}", lambda: all(detector.has(self.name, state) for detector in self.detectors))

    def dies(self):
        self.kill()
        for detector in self.detectors:
            detector.ask("tune", "--node", "db/" + self.name, "first=mistakes=1/7d,within=3x")
        self.becomes("suspected")
        return self

    def returns(self, *options):
        """With an interval so long that its short timeout never passes."""
        # A program that starts in the same second has the same incarnation, and is accepted only after three heartbeats.
        until("the next second", lambda: int(time.time()) > self.trusted_at)
        self.line = [*self.line[:self.line.index("--every")], "--every", "10m", "--to", self.detectors[0].beats, *options]
        self.start()
        until(f"{self.name} is back", lambda: not self.detectors[0].has(self.name, "suspected"))


class Recorder:
    """Records what it accepts, by path. It answers with `status`, and never to /hang."""

    def __init__(self):
        self.requests, self.status, self.refused = [], 200, 0
        recorder = self

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_POST(self):
                body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
                if self.path == "/hang":
                    threading.Event().wait()
                status = 302 if self.path.startswith("/moved") else recorder.status
                if status == 200:
                    recorder.requests.append((self.path, dict(self.headers), body))
                else:
                    recorder.refused += 1
                self.send_response(status)
                self.send_header("Location", "/followed")
                self.send_header("Content-Length", "0")
                self.end_headers()

            do_GET = do_POST

            def log_message(self, *_):
                pass

        server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.url = f"http://127.0.0.1:{server.server_port}"

    def bodies(self, path):
        return [json.loads(body or "0") for where, _, body in self.requests if where == path]

    def incident(self, step, subject, path="/hook"):
        def find():
            return [body["data"] for body in self.bodies(path) if body["type"] == "incident." + step and subject in body["data"]["subject"]]

        return until(f"{path} has the incident of {subject} {step}", find)[-1]


def alertmanager():
    """The alert of a dead node fires through restarts of both programs, and ends once."""
    pager, address = Recorder(), f"127.0.0.1:{free_port()}"
    Path("am.yaml").write_text(f"""
global: {{resolve_timeout: 1s}}
route: {{receiver: pager, group_by: ['...'], group_wait: 0s, group_interval: 500ms}}
receivers: [{{name: pager, webhook_configs: [{{url: '{pager.url}/pager'}}]}}]""")
    manager = Service(RUN, ALERTMANAGER, "--config.file=am.yaml", "--storage.path=am", "--cluster.listen-address=", f"--web.listen-address={address}")
    detector = ConfiguredDetector("detector", f"notify: [{{alertmanager: 'http://{address}/', every: 300ms}}]")

    def alerts():
        return json.loads(get(f"http://{address}/api/v2/alerts"))

    def received(status):
        return sum(map(float, re.findall(rf'^alertmanager_alerts_received_total{{status="{status}".*}} (.*)', get(f"http://{address}/metrics"), re.MULTILINE)))

    def statuses():
        return [body["status"] for body in pager.bodies("/pager")]

    node = Node("db-1", [detector], "--label", "app.kubernetes.io/name=postgres", "--label", "node=worker-3", "--label", "version=1").dies()
    (alert,) = until("the alert fires", alerts)
    assert (alert["labels"]["node"], alert["annotations"]["label_app_kubernetes_io_name"]) == ("db-1", "postgres"), alert
    until("it pages", statuses)

    detector.kill()
    time.sleep(1.5)  # at least resolve_timeout
    assert [found["fingerprint"] for found in alerts()] == [alert["fingerprint"]]
    detector.start()
    assert manager.program.stop() == 0
    manager.start()
    (again,) = until("the alert fires again", alerts)
    assert again["fingerprint"] == alert["fingerprint"]
    assert datetime.fromisoformat(again["startsAt"]) == datetime.fromisoformat(alert["startsAt"])
    until("it is repeated", lambda: received("firing") >= 3)
    assert "resolved" not in statuses()

    node.returns("--label", "version=2")
    until("the alert ends", lambda: "resolved" in statuses())
    count = received("resolved")
    until("the end is repeated", lambda: received("resolved") >= count + 5)
    assert (alerts(), statuses().count("resolved"), statuses()[-1]) == ([], 1, "resolved"), statuses()


def ntfy():
    address = f"127.0.0.1:{free_port()}"
    Path("ntfy.yml").write_text("{}")
    Service(RUN, NTFY, "serve", "--config", "ntfy.yml", "--listen-http", address)
    detector = ConfiguredDetector("detector", f"notify: [{{ntfy: 'http://{address}/alerts'}}]")

    def messages():
        return [json.loads(line) for line in get(f"http://{address}/alerts/json?poll=1").splitlines()]

    node = Node("_zürich_", [detector]).dies()
    (opened,) = until("the message arrives", messages)
    assert opened["message"].startswith("db/_zürich_ is down") and opened["priority"] == 4 and "content_type" not in opened, opened
    node.returns()
    assert until("the end arrives", lambda: messages()[1:])[0]["title"].startswith("Resolved: ")


def receivers():
    """Each kind gets its format, beside receivers that hang or fail. A reload adds one, and an outage loses nothing."""
    from standardwebhooks import Webhook

    server, secret = Recorder(), "whsec_" + base64.b64encode(os.urandom(32)).decode()
    Path("hook.secret").write_text(secret + "\n")
    working = f"""
  - {{webhook: '{server.url}/hook', secret_file: hook.secret, labels: {{team: storage}}}}
  - {{slack: '{server.url}/slack'}}
  - {{pagerduty: ROUTING-SECRET, url: '{server.url}/pagerduty'}}
  - {{exec: 'echo EXEC-SECRET; echo "$PHI_INCIDENT_TYPE $PHI_INCIDENT_SUMMARY" >> mail'}}
  - {{alive: '{server.url}/alive', every: 200ms}}
  - {{webhook: '{server.url}/moved/URL-SECRET', name: moved}}
"""
    detector = ConfiguredDetector("detector", f"notify:\n  - {{webhook: '{server.url}/hang', timeout: 10m}}" + working)
    name = "<!channel> $(touch x)"
    other, storage = Node("other", [detector]), Node(name, [detector], "--label", "team=storage")
    other.dies()
    until("the first is paged", lambda: server.bodies("/pagerduty"))
    storage.dies()
    assert server.incident("opened", name)["nodes"] == ["db/" + name]
    ((headers, body),) = [(headers, body) for path, headers, body in server.requests if path == "/hook"]
    Webhook(secret).verify(body, headers)
    until("Slack has the name as text", lambda: any("&lt;!channel&gt;" in body["text"] for body in server.bodies("/slack")))
    until("the command", Path("mail").exists)
    until("the command has it", lambda: f"incident.opened db/{name} is down" in Path("mail").read_text())
    until("alive is called", lambda: len(server.bodies("/alive")) > 1)
    status = until("status shows the failure", lambda: "302" in (text := detector.ask("status")) and text)
    checked = subprocess.check_output([PHI, "detect", "--config", "detector.yaml", "--check-config"], text=True)
    assert "SECRET" not in status + detector.ask("status", "--json") + checked + detector.program.log()
    assert not server.bodies("/followed") and not Path("x").exists()

    Path("detector.yaml").write_text(f"{POLICY}notify:\n  - {{webhook: '{server.url}/new'}}" + working)
    detector.program.send_signal(signal.SIGHUP)
    server.incident("opened", name, "/new")

    server.status = 503
    storage.returns()
    detector.program.line("receiver slack fails")
    assert detector.program.stop() == 0
    server.status = 200
    detector.start()
    assert server.incident("closed", name)["end_reason"] == "recovered"
    until("PagerDuty has the end", lambda: any(body["event_action"] == "resolve" for body in server.bodies("/pagerduty")))
    assert [body["type"] for body in server.bodies("/hook")] == ["incident.opened", "incident.closed"]

    test = subprocess.run([PHI, "detect", "--config", "detector.yaml", "--test-notify"], text=True, capture_output=True, check=False)
    assert (test.returncode, test.stdout.count(": delivered")) == (1, 6) and "moved: failed: it answered with status 302" in test.stdout, test
    trial = server.incident("closed", "test")
    assert trial["began"] < trial["ended"], trial


def watcher(server, *source):
    Path("watch.yaml").write_text(f"incidents: {{after: 200ms}}\nnotify: [{{webhook: '{server.url}/hook'}}]")
    return Service(RUN, PHI, "watch", "--notify", "watch.yaml", "--state", "watch", "--timeout", "1s", *source)


def reader():
    """A reader pages for a node that is down already, sends an end that it missed, and reports the loss of its detector."""
    server, detector = Recorder(), ConfiguredDetector("detector")
    node = Node("db-1", [detector]).dies()
    watch = watcher(server, *detector.reader)
    opened = server.incident("opened", "db/db-1")
    # A reader sends one message at a time, so a later message shows that it has the answer to the first.
    RUN.output("beat", "--once", "--node", "jobs/later", "--to", detector.beats, "--", "false")
    server.incident("opened", "jobs/later")
    assert watch.program.stop() == 0
    node.returns()
    watch.start()
    assert server.incident("closed", "db/db-1")["id"] == opened["id"]
    assert [body["type"] for body in server.bodies("/hook") if body["data"]["subject"] == "db/db-1"] == ["incident.opened", "incident.closed"]
    lose_and_regain(server, detector)


def lose_and_regain(server, detector):
    def blind():
        return {body["data"]["id"]: body["type"] for body in server.bodies("/hook") if body["data"]["kind"] == "blind"}.values()

    detector.kill()
    until("the reader is blind", lambda: "incident.opened" in blind())
    detector.start()
    until("it sees again", lambda: "incident.opened" not in blind())


def quorum():
    server, detectors = Recorder(), [ConfiguredDetector("a"), ConfiguredDetector("b")]
    watcher(server, "--quorum", "2", *detectors[0].reader, *detectors[1].reader)
    Node("db-1", detectors).dies()
    server.incident("opened", "db/db-1")
    for detector in detectors:
        detector.ask("pause", "db/db-1", "--for", "1h")
    assert server.incident("changed", "db/db-1")["silenced"]
    lose_and_regain(server, detectors[1])


def cluster():
    server, client, peer = Recorder(), f"http://127.0.0.1:{free_port()}", f"http://127.0.0.1:{free_port()}"
    Service(RUN, "/usr/bin/etcd", "--data-dir", "etcd", "--listen-client-urls", client, "--advertise-client-urls", client,
            "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer, "--initial-cluster", f"default={peer}")
    get(client + "/health")
    membership = ["--cluster", "shop", "--etcd", client]
    detector = ConfiguredDetector("a", "", *membership, "--name", "a", "--replicas", "1")
    watch = watcher(server, *membership)
    beat = Node("db-1", [detector])
    watch.program.line('"trusted"')
    beat.dies()
    server.incident("opened", "db/db-1")
    lose_and_regain(server, detector)


def hidden():
    Path("phi.yaml").write_text("notify: [{slack: 'file:missing'}]")
    ends = [word for end in ("heartbeats", "events", "control") for word in (f"--{end}", f"ipc://{os.getcwd()}/{end}")]
    for options, status in (["--check-config"], 0), (["--test-notify"], 2), (["--check-config", "--test-notify"], 64), ([], 2):
        result = subprocess.run([PHI, "detect", "--config", "phi.yaml", "--http", "off", *ends, *options], env={**os.environ, "MAINPID": "1"},
                                text=True, capture_output=True, check=False, timeout=60)
        assert (result.returncode, "cannot read the file of slack" in result.stderr) == (status, status == 2), result


def disk():
    """Incidents that open on a full disk keep their ids through a restart, and end: at a detector and at a reader."""
    server, ballast = Recorder(), arguments.disk / "ballast"
    for name in "detector", "watch":
        (arguments.disk / name).mkdir(0o700)
        Path(name).symlink_to(arguments.disk / name)
    detector = ConfiguredDetector("detector", f"notify: [{{webhook: '{server.url}/own'}}]")
    node = Node("db-1", [detector])
    watch = watcher(server, *detector.reader)
    watch.program.line('"trusted"')
    with contextlib.suppress(OSError), ballast.open("wb", buffering=0) as file:
        while True:
            file.write(bytes(4096))
    node.dies()
    ids = {path: server.incident("opened", "db/db-1", path)["id"] for path in ("/own", "/hook")}
    until("the state store is lost", lambda: detector.ask("tune", "--node", "db/db-1", "first=mistakes=1/7d,within=3x") and "disabled" in detector.ask("status"))
    lost = server.incident("opened", "state-store", "/own")["id"]
    assert (watch.program.stop(), detector.program.stop()) == (0, 0)
    ballast.unlink()
    detector.start()
    watch.start()
    assert server.incident("closed", "state-store", "/own")["id"] == lost
    node.returns()
    for path, opened in ids.items():
        assert server.incident("closed", "db/db-1", path)["id"] == opened
        assert {body["data"]["id"] for body in server.bodies(path) if body["data"]["kind"] == "node"} == {opened}


parser = argparse.ArgumentParser()
parser.add_argument("--phi", required=True)
parser.add_argument("--disk", type=Path)
parser.add_argument("part", choices=["alertmanager", "ntfy", "receivers", "reader", "quorum", "cluster", "hidden", "disk"])
arguments = parser.parse_args()
PHI = os.path.abspath(arguments.phi)
for variable in [name for name in os.environ if name.startswith("PHI_")]:
    del os.environ[variable]
with tempfile.TemporaryDirectory() as folder, Workspace(PHI, Path(folder), shown_lines=20) as RUN:
    os.chdir(folder)
    globals()[arguments.part]()
