"""What a detector serves over HTTP: routes with their parameters, their answers, server-sent events, and metrics."""
import json
import re
import time
from collections.abc import Iterator
from http.client import HTTPResponse
from typing import Any

from harness import Failure, until

from .peers import StagedDetector
from .stage import PATIENCE

ROUTES, METRICS = "routes", "metrics"
# Their values name what a fleet has, not what the program knows.
OPEN_LABELS = {"group", "node", "level", "version", "receiver", "incident", "subject", "summary", "scope", "error"}


def see_route(detector: StagedDetector, path: str, body: object = None, variant: str = "", **headers: str) -> Any:
    """Notes the status and the type of an answer, and its keys if it is JSON."""
    method = "GET" if body is None else "POST"
    with detector.http(path, body, **headers) as response:
        note_route(detector, f"{method} {path} {variant}".strip(), response)
        if response.headers.get_content_type() != "application/json":
            return None
        section = "HTTP error" if response.status >= 400 else f"{method} {path.partition('?')[0]} {variant}".strip()
        return detector.stage.see(section, json.load(response))


def ping(detector: StagedDetector, path: str, output: str = "") -> None:
    with detector.http(path, output.encode()) as response:
        if response.status != 200:
            raise Failure(f"the ping {path} got status {response.status}: {response.read().decode()}")


def note_route(detector: StagedDetector, route: str, response: HTTPResponse) -> None:
    detector.stage.facts[ROUTES, route] = f"{response.status} {response.headers.get_content_type()}"


def messages(response: HTTPResponse) -> Iterator[tuple[str, Any]]:
    fields: dict[str, str] = {}
    for line in response:
        name, _, value = line.decode().rstrip("\n").partition(": ")
        fields[name] = value
        if not name:
            if "data" in fields:
                yield fields.get("event", "message"), json.loads(fields["data"])
            fields = {}


def next_message(response: HTTPResponse, kind: str) -> Any:
    """Waits for a server-sent message whose data has this `kind`. The comments that arrive each second keep the wait bounded."""
    end = time.monotonic() + PATIENCE
    for line in response:
        name, _, value = line.decode().partition(": ")
        if name == "data" and (message := json.loads(value))["kind"] == kind:
            return message
        if time.monotonic() > end:
            break
    raise Failure(f"waited in vain for the server-sent {kind}")


def see_stream(detector: StagedDetector, query: str, *kinds: str) -> None:
    """Notes the server-sent messages of these kinds, until one of each has come."""
    with detector.http(f"/api/v1/events?{query}") as response:
        note_route(detector, f"GET /api/v1/events?{query}", response)
        missing, beacons = set(kinds), 0
        for kind, data in messages(response) if missing else ():
            if kind in kinds:
                missing.discard(kind)
                detector.stage.see(f"server-sent {kind}", data)
            beacons += kind == "beacon"
            if not missing or beacons > PATIENCE:
                break
        if missing and response.status == 200:
            raise Failure(f"waited in vain for the server-sent {sorted(missing)}")


def see_metrics(detector: StagedDetector, prefix: str = "") -> None:
    """Notes the type of each metric whose name has the prefix, its labels, and their values where the program chooses them."""
    with detector.http("/metrics") as response:
        text = response.read().decode()
    facts = detector.stage.facts
    for name, kind in re.findall(rf"^# TYPE ({prefix}\S+) (\S+)$", text, re.MULTILINE):
        facts[METRICS, name] = kind
    for name, labels in re.findall(rf"^({prefix}\w+)(\{{.*\}})? \S+$", text, re.MULTILINE):
        # Each node has other labels, which `see_labels` notes.
        pairs = [pair for pair in re.findall(r'(\w+)="([^"]*)"', labels) if not pair[0].startswith("label_")]
        # A new label splits the series, so the queries and alerts of users change their meaning.
        facts[METRICS, f"labels of {name}"] = ",".join(sorted(label for label, _ in pairs)) or "none"
        for label, value in pairs:
            if label not in OPEN_LABELS:
                facts[METRICS, f'{name}{{{label}="{value}"}}'] = "series"


def see_labels(detector: StagedDetector, node: str) -> None:
    """Notes the series that has the labels of a node."""
    def find() -> list[tuple[str, str]]:
        with detector.http("/metrics") as response:
            return re.findall(rf'^phi_node_labels\{{(.*node="{node}".*)\}} (\S+)$', response.read().decode(), re.MULTILINE)
    labels, value = until(f"the labels of {node} in the metrics", find)[0]
    series = ",".join(sorted(labels.split(",")))
    detector.stage.facts[METRICS, f"phi_node_labels{{{series}}}"] = value
