"""A detector with keys, and peers of it that share no code with Phi."""
import hashlib
import json
import signal
import struct

import zmq
from harness import Detector, until
from zmq.utils.monitor import recv_monitor_message

KINDS = {"heartbeats": zmq.XPUB, "events": zmq.XSUB, "control": zmq.DEALER, "address": zmq.DEALER}
GREETING = b"\xff" + bytes(8) + b"\x7f\3\1" + b"CURVE".ljust(52, b"\0")
ANY_PORT = "tcp://127.0.0.1:*"


def heartbeat(node, sequence, incarnation=1, interval=3600, flags=0, labels=b"{}"):
    """A frame of docs/reference/protocol.md. Without labels, it is the compact form. Flag 1 is a goodbye, and 4 a failure."""
    sent = incarnation % 1000 * 10**15 + int(sequence * interval * 1e9)
    frame = struct.pack("<2s8sBBfIIq", b"PH", hashlib.sha256(node.encode()).digest()[:8], 1, flags | (2 if labels else 0), interval,
                        incarnation, sequence, sent)
    if not labels:
        return frame
    return frame + b"".join(bytes([len(part)]) + part for part in node.encode().split(b"/")) + struct.pack("<H", len(labels)) + labels


class Fleet:
    """Keys by name, and role files, in the folder of a run. The key 'admin' has all rights of an operator."""

    def __init__(self, run, **roles):
        self.run, self.keys, self.context = run, {}, zmq.Context()
        self.context.max_sockets, self.context.linger, self.context.rcvtimeo, self.context.sndtimeo = 10_000, 0, 60_000, 60_000
        run.callback(self.context.destroy)
        (run.folder / "roles").mkdir(0o755)
        for role, lines in {"operators": {}, **roles}.items():
            self.write(role, lines)

    def key(self, name):
        """The public and the secret key."""
        if name not in self.keys:
            self.run.output("keygen", name)
            self.keys[name] = [(self.run.folder / f"{name}.{ending}").read_bytes().split()[-1] for ending in ("pub", "key")]
        return self.keys[name]

    def write(self, role, rights):
        rights = {"admin": "*", **rights} if role == "operators" else rights
        path = self.run.folder / "new"
        path.write_text("".join(f"{self.key(name)[0].decode()} {text} {name}\n" for name, text in rights.items()))
        path.chmod(0o644)
        path.rename(self.run.folder / "roles" / role)

    def options(self, name, server="detector"):
        self.key(name), self.key(server)
        return [f"--key={name}.key", f"--server-key={server}.pub"]

    def connect(self, kind, endpoint, name, server="detector", events=0):
        """With `events`, it returns the socket and its monitor."""
        socket = self.context.socket(kind)
        socket.hwm = 0
        if name:
            (socket.curve_publickey, socket.curve_secretkey), socket.curve_serverkey = self.key(name), self.key(server)[0]
        monitor = events and socket.get_monitor_socket(events, f"inproc://{self.run.random.random()}")
        socket.connect(endpoint)
        return (socket, monitor) if events else socket

    def publisher(self, endpoint, name, server="detector"):
        socket = self.connect(zmq.XPUB, endpoint, name, server)
        socket.recv()  # the subscription
        return socket


def monitored(monitor):
    """The events that a monitor has now."""
    found = []
    while monitor.poll(0):
        found.append(recv_monitor_message(monitor)["event"])
    return found


def ask(socket, do, **fields):
    socket.send_json({"do": do, **fields})
    return socket.recv_json()


class SecuredDetector(Detector):
    """It listens on TCP ports. Without a name, it uses no keys."""

    def __init__(self, fleet, *options, command="detect", name="detector", heartbeats=ANY_PORT, program=None):
        self.fleet, self.name = fleet, name
        keys = [fleet.options(name)[0], "--roles=roles"] if name else []
        endpoints = {"heartbeats": heartbeats, "events": ANY_PORT, "control": ANY_PORT}
        super().__init__(fleet.run, *keys, *options, command=command, launcher=[program or fleet.run.phi], endpoints=endpoints)
        self.admin = self.connect("control", name and "admin")

    def connect(self, port, name, **options):
        return self.fleet.connect(KINDS[port], self.at[port], name, self.name, **options)

    def publisher(self, name):
        return self.fleet.publisher(self.at["heartbeats"], name, self.name)

    def until(self, what, find):
        return until(what, find, self.program)

    def status(self):
        return ask(self.admin, "status")["ok"]

    def refused(self, *kinds):
        return sum(count for kind, count in self.status()["security"]["refused"].items() if kind in kinds)

    def received(self):
        return sum(self.status()["heartbeats"].values())

    def node(self, name):
        return ask(self.admin, "nodes", node=name).get("ok", {"nodes": [{}]})["nodes"][0]

    def events(self, **fields):
        found, page = [], {"more": True, "through": 0}
        while page["more"]:
            page = ask(self.admin, "events", since=page["through"])["ok"]
            found += [event for event in page["events"] if fields.items() <= event.items()]
        return found

    def event(self, text="", **fields):
        """Waits for the first event that has these fields, and contains the text."""
        return self.until(f"{text} {fields}", lambda: next((event for event in self.events(**fields) if text in json.dumps(event)), None))

    def change(self, role, rights, hang_up=False):
        """Returns when the new file applies."""
        def changes():
            return sum("roles-changed" in line for _, line in self.program.lines)

        before = changes()
        self.fleet.write(role, rights)
        if hang_up:
            self.program.send_signal(signal.SIGHUP)
        self.until(f"new {role}", lambda: changes() > before)
