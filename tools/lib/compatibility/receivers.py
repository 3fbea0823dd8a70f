"""Stands in for each kind of receiver, and keeps alerts as the real one does."""
import http.server
import json
import threading
import time
from datetime import datetime
from typing import Any

from .peers import BLIND
from .stage import Stage

KINDS = ("alertmanager", "webhook", "slack", "ntfy", "pagerduty")
ROUTING_KEY = "0123456789abcdef0123456789abcdef"
# A request: the kind of its `receiver`, its `path`, its `headers` in lower case, its `body`, and the Unix time `at` which it came.
Request = dict[str, Any]


def is_opening(receiver: str, body: Any) -> bool:
    return receiver == "webhook" and body["type"] == "incident.opened"


class Receivers:
    """One web server for all kinds. The first part of a path names the kind.

    The lists of open alerts leave out those about the detector itself, which a busy machine can cause.
    """

    def __init__(self, stage: Stage, earlier: list[Request] | None = None, address: tuple[str, int] = ("127.0.0.1", 0)) -> None:
        """`earlier` has the requests that the receivers got from another run.

        That run had another port, and a receiver with a new address gets the open alerts once more. So the webhook leaves out the first
        repeat of each opening.
        """
        requests = list(earlier or [])
        repeats = {event["data"]["id"] for request in requests if is_opening(request["receiver"], event := request["body"])}

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_POST(self) -> None:
                text = self.rfile.read(int(self.headers.get("Content-Length", 0))).decode()
                headers = {name.lower(): value for name, value in self.headers.items() if name.lower() != "host"}
                body: Any = json.loads(text) if headers.get("content-type") == "application/json" else text
                receiver = self.path.split("/")[1]
                if is_opening(receiver, body) and body["data"]["id"] in repeats:
                    repeats.remove(body["data"]["id"])
                else:
                    requests.append({"receiver": receiver, "path": self.path, "headers": headers, "body": body, "at": time.time()})
                self.send_response(200)
                self.send_header("Content-Length", "0")
                self.end_headers()

            def log_message(self, *_: object) -> None:
                pass

        server = stage.enter_context(http.server.ThreadingHTTPServer(address, Handler))
        threading.Thread(target=server.serve_forever, daemon=True).start()
        stage.callback(server.shutdown)
        self.requests = requests
        self.url = f"http://{address[0]}:{server.server_port}"

    def item(self, kind: str) -> dict[str, str]:
        """An item of `notify`."""
        url = f"{self.url}/{kind}"
        return {"pagerduty": ROUTING_KEY, "url": url} if kind == "pagerduty" else {kind: url}

    def bodies(self, kind: str) -> list[Any]:
        return [request["body"] for request in list(self.requests) if request["receiver"] == kind]

    def open_at_pagerduty(self) -> list[str]:
        """The subjects of the open alerts. PagerDuty has one alert for each key."""
        last_events = {event["dedup_key"]: event for event in self.bodies("pagerduty")}
        payloads = [event["payload"] for event in last_events.values() if event["event_action"] == "trigger"]
        return sorted(payload["source"] for payload in payloads if payload["class"] != BLIND)

    def open_at_alertmanager(self) -> list[str]:
        """The subjects of the alerts that no request has ended. Alertmanager has one alert for each set of labels."""
        subjects = {}
        for request in list(self.requests):
            for alert in request["body"] if request["receiver"] == "alertmanager" else []:
                end = datetime.fromisoformat(alert["endsAt"][:19] + "+00:00").timestamp()
                is_open = end > request["at"] and alert["labels"]["kind"] != BLIND
                subjects[json.dumps(alert["labels"], sort_keys=True)] = alert["labels"]["subject"] if is_open else None
        return sorted(subject for subject in subjects.values() if subject)

    def open_at_webhook(self) -> list[str]:
        """The ids of the incidents whose end has not arrived."""
        last_events = {event["data"]["id"]: event for event in self.bodies("webhook") if event["data"]["kind"] != BLIND}
        return sorted(name for name, event in last_events.items() if event["type"] != "incident.closed")
