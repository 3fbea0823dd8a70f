"""A running detector, and the peers that talk to it: nodes, a subscriber, and clients of requests and of HTTP."""
import contextlib
import hashlib
import http.client
import itertools
import json
import shlex
import struct
import time
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

import zmq
from harness import MAX_WAIT, Detector, Failure, until

from . import shapes
from .stage import PATIENCE, Stage

GOODBYE, LONG, FAILURE, REASON = 1, 2, 4, 8
INTERVAL = 0.05  # s
# The kind of the incidents about the detector itself.
BLIND = "blind"
NUMBERS = itertools.count()


def connect(stage: Stage, kind: int, endpoint: str) -> "zmq.Socket[bytes]":
    socket: zmq.Socket[bytes] = stage.enter_context(zmq.Context.instance().socket(kind))
    socket.linger, socket.rcvtimeo = 0, PATIENCE * 1000
    socket.connect(endpoint)
    return socket


class StagedDetector(Detector):
    """The stage notes what it answers. The same `name` gives the same socket files, unless `heartbeats` or `sockets` name other endpoints."""

    def __init__(
            self, stage: Stage, command: str, name: str = "detector", serves: bool = False, launcher: Sequence[object] = (),
            heartbeats: str = "", sockets: Mapping[str, str] | None = None) -> None:
        self.stage = stage
        subcommand, *options = shlex.split(command)
        endpoints = {"http": "127.0.0.1:*"} if serves else {}
        endpoints.update(sockets or {})
        if heartbeats:
            endpoints["heartbeats"] = heartbeats
        super().__init__(stage.workspace, *options, "--log=json", command=subcommand, name=name, launcher=launcher, endpoints=endpoints)
        self.heartbeats = self.at["heartbeats"] if heartbeats else self.endpoints["heartbeats"]
        self.events = self.endpoints["events"]
        self.control = self.endpoints["control"]
        self.asking = f"--control {self.control} --timeout {PATIENCE}s"
        self.watching = f"--from {self.events} --control {self.control}"

    def request(self, do: str, **fields: object) -> Any:
        """The whole answer, also if it is an error."""
        with connect(self.stage, zmq.DEALER, self.control) as socket:
            socket.send_json({"id": next(NUMBERS), "do": do, **fields})
            return json.loads(socket.recv())

    def ask(self, do: str, **fields: object) -> Any:
        answer = self.request(do, **fields)
        if "ok" not in answer:
            raise Failure(f"the request {do} {fields} failed: {answer}")
        return answer["ok"]

    def see(self, do: str, variant: str = "", **fields: object) -> Any:
        return self.stage.see(f"request {do} {variant}".strip(), self.ask(do, **fields))

    def logged(self, after: int | None = None, **wanted: object) -> Any:
        """Waits for an event of the log, with a sequence above `after`. Each try asks only for the events that are new."""
        since = {} if after is None else {"since": after}

        def search() -> Any:
            answer = self.ask("events", **since)
            since["since"] = answer["through"]
            return next((event for event in answer["events"] if shapes.has(event, wanted)), None)
        return until(f"an event with {wanted}", search)

    def incidents(self, *states: str) -> list[Any]:
        """Leaves out the incidents about the detector itself, which a busy machine can cause."""
        answer = self.ask("incidents")
        return [incident for state in states for incident in answer[state] if incident["kind"] != BLIND]

    @contextlib.contextmanager
    def http(self, path: str, body: object = None, **headers: str) -> Iterator[http.client.HTTPResponse]:
        """GET, or POST if there is a body. Bytes are sent as they are, and any other body as JSON.

        The status 503 says that the detector was too slow to answer, so the request waits for another status.
        """
        content = body if body is None or isinstance(body, bytes) else json.dumps(body)
        address = self.at["http"].removeprefix("http://").rstrip("/")
        with contextlib.closing(http.client.HTTPConnection(address, timeout=PATIENCE)) as connection:
            def answer() -> http.client.HTTPResponse | None:
                connection.close()
                connection.request("GET" if body is None else "POST", path, content, headers)
                response = connection.getresponse()
                return None if response.status == 503 else response
            with until(f"an answer to {path}", answer) as response:
                yield response


class Relay:
    """A `phi relay` in front of a detector. Nodes connect to it as they do to a detector."""

    def __init__(self, detector: StagedDetector) -> None:
        self.stage = detector.stage
        self.heartbeats = f"ipc://{self.stage.folder}/relay-{next(NUMBERS)}"
        self.program = self.stage.start(f"relay --from {self.heartbeats} --to {detector.heartbeats}")


class Node:
    """Sends heartbeats in the long form when it is asked to, over one connection to each detector."""

    def __init__(self, name: str, *detectors: StagedDetector | Relay, labels: bytes = b'{"zone":"a"}') -> None:
        self.name, self.incarnation, self.sequence = name, int(time.time()), -1
        self.labels = labels
        self.sent = 0
        self.sockets = [connect(detector.stage, zmq.XPUB, detector.heartbeats) for detector in detectors]
        for socket in self.sockets:
            socket.recv()  # the subscription

    def send(self, flags: int = LONG, step: int = 1, labels: bytes | None = None) -> None:
        self.sequence += step
        self.sent = time.monotonic_ns() if step else self.sent + 1_000_000
        labels = self.labels if labels is None else labels
        key = hashlib.sha256(self.name.encode()).digest()[:8]
        frame = struct.pack("<2s8sBBfIIq", b"PH", key, 1, flags, INTERVAL, self.incarnation, self.sequence, self.sent)
        if flags & LONG:
            frame += b"".join(bytes([len(part)]) + part for part in self.name.encode().split(b"/"))
            frame += struct.pack("<H", len(labels)) + labels
        for socket in self.sockets:
            socket.send(frame)

    def stop(self) -> None:
        """Says goodbye as after SIGTERM."""
        self.send(LONG | REASON, step=0, labels=b'{"reason":"it was stopped","stopped":"true"}')
        self.send(LONG | GOODBYE)

    def leave(self, back_within: int) -> None:
        """Says goodbye, and announces a return within so many seconds."""
        reason = {"reason": "it restarts", "back_within": str(back_within)}
        self.send(LONG | REASON, step=0, labels=json.dumps(reason).encode())
        self.send(LONG | GOODBYE)


def teach(detector: StagedDetector, samples: int, *nodes: Node) -> None:
    """Sends heartbeats until the detector has learned so many gaps of each node. `until` would not keep their announced pace."""
    end = time.monotonic() + MAX_WAIT
    missing = samples + 1
    while missing > 0:
        if time.monotonic() > end:
            raise Failure(f"waited in vain for {samples} gaps of {nodes[0].name}")
        for _ in range(missing):
            for node in nodes:
                node.send()
            time.sleep(INTERVAL)
        known = {f"{node.get('group')}/{node.get('node')}": node["samples"] for node in detector.ask("nodes")["nodes"]}
        missing = samples - min(known.get(node.name, -1) for node in nodes)


def introduce(detector: StagedDetector, *nodes: Node) -> None:
    """Sends twelve heartbeats, and waits until the detector has read them. A new node is then trusted, and can take part in a hold.

    Unlike `teach`, it needs no learned gap. A detector learns none while it wakes late.
    """
    for _ in range(12):
        for node in nodes:
            node.send()
        time.sleep(INTERVAL)

    def are_read() -> bool:
        known = {f"{node.get('group')}/{node.get('node')}": node.get("sequence") for node in detector.ask("nodes")["nodes"]}
        return all(known.get(node.name) == node.sequence for node in nodes)
    until(f"the heartbeats of {nodes[0].name}", are_read)


class Feed:
    """A subscriber that has received a beacon, and so misses no later event."""

    def __init__(self, detector: StagedDetector) -> None:
        self.stage = detector.stage
        self.socket = connect(self.stage, zmq.SUB, detector.events)
        self.socket.subscribe(b"e1/")
        self.socket.subscribe(b"b1/")
        self.received: list[Any] = []
        self.next(kind="beacon")

    def find(self, **wanted: object) -> Any:
        """Removes the first message with these fields from those that have arrived."""
        while self.socket.poll(0):
            self.received.append(json.loads(self.socket.recv_multipart()[2]))
        message = next((message for message in self.received if shapes.has(message, wanted)), None)
        if message:
            self.received.remove(message)
        return message

    def next(self, **wanted: object) -> Any:
        return until(f"an event with {wanted}", lambda: self.find(**wanted))

    def see(self, **wanted: object) -> None:
        see_event(self.stage, self.next(**wanted))

    def see_beacon(self, section: str) -> None:
        """One that was sent after all that happened so far: of two new ones, the first may have been on its way."""
        while self.find(kind="beacon"):
            pass
        self.next(kind="beacon")
        self.stage.see(section, self.next(kind="beacon"))


def see_event(stage: Stage, event: Any, source: str = "event") -> None:
    stage.see(f"{source} {event['kind']} {event.get('code', '')}".strip(), event)
