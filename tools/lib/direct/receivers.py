"""The rows of the table: how each receiver starts, and how it shows that it has done its work."""
import os
import re
import shutil
import socket
import urllib.request
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from functools import partial
from pathlib import Path

from harness import Detector, free_port

from direct.kit import SERVER, Kit, Port, keys_of
from direct.processes import Process, Stage


@dataclass(frozen=True)
class Receiver:
    port: Port
    processes: Mapping[str, Process]  # by the names of their results
    # Given the number of heartbeats that were sent so far: what is wrong, or nothing.
    fault: Callable[[int], str | None]


@dataclass(frozen=True)
class Row:
    name: str
    start: Callable[[Kit, Stage], Receiver]


def missing(received: float, sent: int) -> str | None:
    """Nodes with keys drop heartbeats until their handshake is done, and plain sockets count two that are read together as one."""
    return f"received {received:,.0f} of {sent:,} heartbeats" if received < 0.9 * sent else None


def total(metrics: str, name: str, *labels: str) -> float:
    """The sum of the samples of a metric that have all these labels."""
    samples = re.findall(rf"^{name}(\{{.*\}})? (\S+)$", metrics, re.MULTILINE)
    return sum(float(value) for found, value in samples if all(label in found for label in labels))


class MeasuredDetector(Detector):
    """'phi detect' with its defaults and a state directory."""

    def __init__(self, phi: Path, stage: Stage, *options: object) -> None:
        self.port = free_port()
        endpoints = {"heartbeats": f"tcp://127.0.0.1:{self.port}", "events": "tcp://127.0.0.1:*", "control": "tcp://127.0.0.1:*", "http": "127.0.0.1:*"}
        super().__init__(stage.workspace, "--state", stage.folder / f"state-{len(stage.processes)}", *options, launcher=[phi], endpoints=endpoints)
        self.process = Process("phi detect", self.program, stage.file())
        stage.processes.append(self.process)
        self.process.wait_for(self.port)

    def fault(self, nodes: int, sent: int) -> str | None:
        direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with direct.open(f"http://{self.at['http']}/metrics", timeout=60) as answer:
            metrics = answer.read().decode()
        trusted = total(metrics, "phi_nodes", 'level="suspect"', 'state="trusted"')
        if trusted != nodes:
            return f"trusts {trusted:,.0f} of {nodes:,} nodes"
        return missing(total(metrics, "phi_heartbeats_total"), sent)


def detector(phi: Path, kit: Kit, stage: Stage) -> Receiver:
    service = MeasuredDetector(phi, stage)
    return Receiver(Port("zmtp", service.port, service.process), {"phi": service.process}, partial(service.fault, kit.nodes))


def detector_with_keys(phi: Path, kit: Kit, stage: Stage) -> Receiver:
    """As in docs/how-to/secure.md: each node has its own key, which may speak only for it."""
    roles = stage.folder / f"roles-{len(stage.processes)}"
    roles.mkdir(mode=0o700)
    lines = [f"{keys_of(node.identity).public} {node.identity} {node.name}\n" for node in kit.fleet]
    stage.file("".join(lines).encode()).rename(roles / "publishers")
    service = MeasuredDetector(phi, stage, "--key", stage.file(f"{keys_of(SERVER).secret}\n".encode()), "--roles", roles)
    return Receiver(Port("curve", service.port, service.process), {"phi-keys": service.process}, partial(service.fault, kit.nodes))


def relay(phi: Path, kit: Kit, stage: Stage) -> Receiver:
    service, port = MeasuredDetector(phi, stage), free_port()
    process = stage.start("phi relay", phi, "relay", "--from", f"tcp://127.0.0.1:{port}", "--to", f"tcp://127.0.0.1:{service.port}")
    process.wait_for(port)
    return Receiver(Port("zmtp", port, process), {"relay": process, "phi behind it": service.process}, partial(service.fault, kit.nodes))


def floor(name: str, way: str, rest: int, protocol: str, kit: Kit, stage: Stage) -> Receiver:
    port, received = free_port(), stage.counter()
    key = [keys_of(SERVER).secret] if protocol == "curve" else []
    process = stage.start(name, kit.program("floor"), way, port, rest, received.path, *key)
    process.wait_for(port)
    return Receiver(Port(protocol, port, process), {name: process}, lambda sent: missing(received.read(), sent))


def redis(kit: Kit, stage: Stage) -> Receiver:
    port = free_port()
    process = stage.start(
        "redis", server_of("redis"), "--bind", "127.0.0.1", "--port", port, "--save", "", "--maxclients", kit.nodes + 16, "--tcp-backlog", 4096)
    process.wait_for(port)

    def fault(_: int) -> str | None:
        with socket.create_connection(("127.0.0.1", port), timeout=60) as connection:
            connection.sendall(b"DBSIZE\r\n")
            keys = connection.recv(64).decode().strip(":\r\n")
        return None if keys == str(kit.nodes) else f"has {keys} of {kit.nodes} keys"

    return Receiver(Port("redis", port, process), {"redis": process}, fault)


def nats(_: Kit, stage: Stage) -> Receiver:
    """It closes a connection at any error, which ends the sender."""
    port = free_port()
    # The senders answer no ping.
    process = stage.start("nats", server_of("nats"), "--config", stage.file(f'listen: "127.0.0.1:{port}"\nping_max: 1000000\n'.encode()))
    process.wait_for(port)
    return Receiver(Port("nats", port, process), {"nats": process}, lambda _: None)


def server_of(name: str) -> str | None:
    return shutil.which(f"{name}-server", path=f"{os.environ['PATH']}:/usr/sbin")


OF_PHI = {"phi": detector, "phi-keys": detector_with_keys, "relay": relay}
FLOORS = {
    "libzmq": ("libzmq", 0, "zmtp"), "libzmq-1ms": ("libzmq", 1000, "zmtp"),
    "libzmq-keys": ("libzmq", 1000, "curve"), "sockets": ("sockets", 1000, "zmtp")}
SERVERS = {"redis": redis, "nats": nats}
NAMES = ["phi", "libzmq-1ms", "redis", "libzmq", "nats", "sockets", "phi-keys", "libzmq-keys", "relay"]


def rows(name: str, programs: Mapping[str, Path]) -> list[Row]:
    """One, or one for each program of Phi. `programs` has them by the ends of the names of their results."""
    if name in OF_PHI:
        return [Row(name + end, partial(renamed, partial(OF_PHI[name], phi), end)) for end, phi in programs.items()]
    return [Row(name, partial(floor, name, *FLOORS[name]) if name in FLOORS else SERVERS[name])]


def renamed(start: Callable[[Kit, Stage], Receiver], end: str, kit: Kit, stage: Stage) -> Receiver:
    receiver = start(kit, stage)
    return Receiver(receiver.port, {name + end: process for name, process in receiver.processes.items()}, receiver.fault)
