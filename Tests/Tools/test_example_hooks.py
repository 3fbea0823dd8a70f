"""The scripts in examples/hooks, with a server that records requests and with a real Alertmanager."""

import contextlib
import http.server
import json
import os
import shutil
import subprocess
import sys
import tempfile
import threading
import unittest
import urllib.request
from datetime import UTC, datetime, timedelta
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "tools/lib"))
from harness import free_port, until

HOOKS = Path(__file__).resolve().parents[2] / "examples/hooks"
NAMES = ("alertmanager", "pagerduty", "slack", "webhook")
ALERTMANAGER = shutil.which("prometheus-alertmanager") or shutil.which("alertmanager")


def event(node, old="trusted", new="suspected", ahead=0, **more):
    at = (datetime.now(UTC) + timedelta(seconds=ahead)).strftime("%Y-%m-%dT%H:%M:%S.%f000Z")
    return {"kind": "transition", "group": "web", "node": node, "level": "suspect", "from": old, "to": new, "at": at, "epoch": 7,
            "sequence": 1, "cause": None, "labels": {}, "silence_seconds": 2.5, "explanation": "Why."} | more


def run(name, url, events, **variables):
    environment = {"PATH": os.environ["PATH"], f"{name.upper()}_URL": url, "PHI_EVENT_ID": "7-1", "PHI_EVENT_ATTEMPT": "1",
                   "ROUTING_KEY": "key", "TIMEOUT": "60", "TMPDIR": "/proc"} | variables
    text = events if isinstance(events, str) else json.dumps(events)
    return subprocess.run([HOOKS / name], input=text, env=environment, text=True, capture_output=True, timeout=120, check=False)


@unittest.skipUnless(shutil.which("curl") and shutil.which("jq"), "needs curl and jq")
class Requests(unittest.TestCase):
    def setUp(self):
        bodies = self.bodies = []

        class Receiver(http.server.BaseHTTPRequestHandler):
            """The path begins with the status of its answer."""

            def do_POST(self):
                bodies.append(json.loads(self.rfile.read(int(self.headers["Content-Length"]))))
                self.send_response(int(self.path[1:4]))
                self.send_header("Content-Length", "10")
                self.end_headers()
                self.wfile.write(b"reason 200")

            def log_message(self, *_):
                pass

        server = http.server.HTTPServer(("127.0.0.1", 0), Receiver)
        threading.Thread(target=server.serve_forever, args=(0.01,)).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        self.url = f"http://127.0.0.1:{server.server_port}/"

    def deliver(self, name, events):
        self.bodies.clear()
        result = run(name, self.url + "202", events)
        self.assertEqual(result.returncode, 0, result.stderr)
        return self.bodies

    def test_only_2xx_is_a_delivery(self):
        for name in NAMES:
            for status in ("301", "308", "400", "503"):
                result = run(name, self.url + status, event("a"))
                self.assertEqual(result.returncode, 1, (name, status))
                self.assertIn(status, result.stderr)
                self.assertIn("reason 200", result.stderr)

    def test_each_prefers_its_own_variable_to_url(self):
        for name in NAMES:
            self.assertEqual(run(name, self.url + "200", event("a"), URL=self.url + "400").returncode, 0)
            self.assertEqual(run(name, "", event("a"), URL=self.url + "200").returncode, 0)

    def test_damaged_input_sends_nothing(self):
        for name in ("alertmanager", "pagerduty", "slack"):
            self.assertNotEqual(run(name, self.url + "200", "[{").returncode, 0)
        self.assertEqual(self.bodies, [])

    def test_gathered_events_all_arrive(self):
        events = [event(f"n{number}") for number in range(300)]
        self.assertEqual(self.deliver("webhook", events), [events])
        self.assertEqual(len(self.deliver("alertmanager", events)[0]), 300)
        self.assertEqual([body["dedup_key"] for body in self.deliver("pagerduty", events)], [f"phi/suspect/web/n{n}" for n in range(300)])
        self.assertTrue(self.deliver("slack", events)[0]["text"].endswith("and 280 more."))

    def test_names_stay_text(self):
        name = '<!channel> & "$(x)" \\n ü'
        self.assertIn('&lt;!channel&gt; &amp; "$(x)" \\n ü', self.deliver("slack", event(name))[0]["text"])
        self.assertEqual(self.deliver("pagerduty", event(name))[0]["payload"]["source"], "web/" + name)

    def test_a_page_ends_with_the_suspicion_unless_the_detector_gave_up(self):
        for new, cause, ends in [("learning", None, True), ("trusted", None, True), ("left", "paused", True), ("forgotten", None, True),
                                 ("forgotten", "retention", False), ("forgotten", "displaced", False)]:
            change = event("a", "suspected", new, cause=cause)
            self.assertEqual([body["event_action"] for body in self.deliver("pagerduty", change)], ["resolve"] * ends)
            self.assertEqual(len(self.deliver("alertmanager", change)), int(ends))

    def test_notices_open_no_alert(self):
        notice = {"kind": "notice", "code": "detector-started", "group": None, "node": None, "explanation": "Why."}
        self.assertEqual(self.deliver("alertmanager", notice) + self.deliver("pagerduty", notice), [])
        self.assertEqual(self.deliver("slack", notice)[0]["text"], "Phi: detector-started. Why.")


@unittest.skipUnless(ALERTMANAGER and shutil.which("curl") and shutil.which("jq"), "needs Alertmanager, curl, and jq")
class RealAlertmanager(unittest.TestCase):
    def setUp(self):
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (folder / "config").write_text("global: {resolve_timeout: 1ms}\nroute: {receiver: none}\nreceivers: [{name: none}]\n")
        address = f"127.0.0.1:{free_port()}"
        server = subprocess.Popen([ALERTMANAGER, "--config.file=config", "--storage.path=data", "--cluster.listen-address=",
                                   "--web.listen-address=" + address], cwd=folder, stderr=subprocess.DEVNULL)
        self.addCleanup(server.wait)
        self.addCleanup(server.kill)
        self.url = f"http://{address}/"
        until("Alertmanager", self.answers)

    def answers(self):
        with contextlib.suppress(OSError):
            return self.firing() is not None

    def firing(self, *events):
        for one in events:
            result = run("alertmanager", self.url, one)
            self.assertEqual(result.returncode, 0, result.stderr)
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(self.url + "api/v2/alerts") as answer:
            return {alert["labels"]["node"]: alert for alert in json.load(answer)}

    def test_the_alerts_are_the_suspected_nodes_whatever_their_labels_and_clocks(self):
        labels = {"node": "worker", "alertname": "x", "app.kubernetes.io/name": "shop", "1ü": ""}
        alerts = self.firing(event("a", labels=labels), event("b", labels=labels), event("c"))
        self.assertEqual(set(alerts), {"web/a", "web/b", "web/c"})
        self.assertEqual(alerts["web/a"]["annotations"]["label_app_kubernetes_io_name"], "shop")
        alerts = self.firing(event("b", "suspected", "learning", labels={"version": "2"}), event("c", "suspected", "trusted", ahead=3600))
        self.assertNotIn("web/b", alerts)
        self.assertEqual([node for node, alert in alerts.items() if alert["endsAt"].startswith("2200")], ["web/a"])
        self.assertIn("web/b", self.firing(event("b")))
