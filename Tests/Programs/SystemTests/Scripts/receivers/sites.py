"""A detector whose nodes fail when a test says so, and a receiver of its messages."""
import http.server
import json
import signal
import sys
import threading
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[5] / "tools/lib"))
import zmq
from harness import until
from secured import heartbeat
from served import HTTPDetector

SECRET = "T0PSECRET"
GOODBYE, FAILURE = 1, 4


class Receiver(http.server.ThreadingHTTPServer):
    """Keeps the webhooks that it accepts, and counts the calls of a dead man's switch."""

    def __init__(self, run):
        super().__init__(("127.0.0.1", 0), Handler)
        self.status, self.text, self.messages, self.calls = 200, "", [], 0
        self.url = f"http://127.0.0.1:{self.server_port}"
        self.notify = f"notify: [{{webhook: '{self.url}/{SECRET}'}}]"
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def wait(self, step, text):
        return until(f"incident.{step} with {text}", lambda: next(
            (each["data"] for each in self.messages if each["type"] == f"incident.{step}" and text in each["data"]["summary"]), None))

    def steps(self, subject):
        return [each["type"].removeprefix("incident.") for each in self.messages if each["data"]["subject"] == subject]


class Handler(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        body, status = self.rfile.read(int(self.headers.get("Content-Length", 0))), self.server.status
        if self.path == "/alive":
            self.server.calls += 1
        elif status == 200:
            self.server.messages.append(json.loads(body))
        self.send_response(status)
        self.send_header("Content-Length", str(len(self.server.text)))
        self.end_headers()
        self.wfile.write(self.server.text.encode())

    do_GET = do_POST

    def log_message(self, *_):
        pass


class Site(HTTPDetector):
    """A detector whose nodes have timeouts of hours, and change only when a test says so."""

    def __init__(self, run, *lines, name="state", arguments=(), **options):
        """`name` is that of its state folder."""
        self.file, self.lives = run.folder / f"{name}.yaml", {}
        self.file.write_text("\n".join(lines))
        super().__init__(run, f"--config={self.file}", f"--state={name}", "--level=soon=phi=8", "--level=sure=phi=12", *arguments, **options)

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

    def end(self, *names, flags=FAILURE, labels=b"{}", sequence=3):
        for name in names:
            self.nodes.send(heartbeat(name, sequence, self.lives[name], flags=flags, labels=labels))

    def await_suspicion(self, *names):
        def suspected():
            return {f"{node['group']}/{node['node']}" for node in self.get("nodes", state="suspected")["nodes"]}
        until(f"the suspicion of {names}", lambda: suspected() >= set(names), self.program)

    def await_failing(self, *receivers):
        def failing():
            return {each["name"] for each in self.get("status")["receivers"] if "failure" in each}
        until(f"the failure of {receivers}", lambda: failing() >= set(receivers), self.program)

    def evict(self, *names):
        """Makes the last level suspect the nodes, so that their retention begins."""
        for name in names:
            self.phi("tune", "--node", name, "sure=timeout=100ms")

    def reload(self, *lines):
        def reloads():
            return sum("configuration reloaded" in line for _, line in self.program.lines)
        before = reloads()
        self.file.write_text("\n".join(lines))
        self.program.send_signal(signal.SIGHUP)
        until("the reload", lambda: reloads() > before, self.program)

    def open(self, count):
        return until(f"{count} open incidents", lambda: len((answer := self.get("incidents"))["open"]) == count and answer, self.program)["open"]

    def notices(self):
        return [(event["code"], event["incident"]["id"]) for event in self.get("log")["events"] if "incident" in event]
