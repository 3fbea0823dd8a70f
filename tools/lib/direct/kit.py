"""What all measurements of a run share: the programs in C, the keys, and the options."""
import ctypes
import ctypes.util
import resource
import subprocess
import time
from collections.abc import Sequence
from dataclasses import dataclass
from functools import cache
from pathlib import Path

from harness import Failure

from direct import schedule
from direct.processes import Counter, Process, Stage
from direct.schedule import SECOND, Node

SOURCES = Path(__file__).resolve().parents[2] / "benchmarks/Direct"
SERVER = "server"  # the owner of the receiver's key
PENDING_CONNECTIONS = 500
ACCEPT_SECONDS = 30


@dataclass(frozen=True)
class KeyPair:
    public: str
    secret: str


@cache
def libzmq() -> ctypes.CDLL:
    return ctypes.CDLL(ctypes.util.find_library("zmq"))


@cache
def keys_of(owner: str) -> KeyPair:
    """The same for the whole run. One 'phi keygen' for each node would take minutes."""
    public, secret = ctypes.create_string_buffer(41), ctypes.create_string_buffer(41)
    if libzmq().zmq_curve_keypair(public, secret):
        raise Failure("this libzmq has no CURVE: leave out the rows with keys")
    return KeyPair(public.value.decode(), secret.value.decode())


@dataclass(frozen=True)
class Port:
    protocol: str  # of nodes.c
    number: int
    owner: Process


@dataclass(frozen=True)
class Senders:
    processes: Sequence[Process]
    counters: Sequence[Counter]

    def start(self) -> float:
        """Returns the instant of round 0, on the monotonic clock."""
        instant = time.monotonic_ns() + SECOND // 20
        for process in self.processes:
            process.write(f"start {instant}")
        return instant / SECOND

    def sent(self) -> int:
        return sum(counter.read() for counter in self.counters)

    def last_heartbeats(self) -> dict[str, int]:
        """Unix nanoseconds, of the nodes that have fallen silent."""
        lines = [line.split() for process in self.processes for line in process.output.read_text().splitlines()]
        return {identity: int(instant) for identity, instant in lines}


@dataclass(frozen=True)
class Kit:
    folder: Path
    nodes: int
    warm_up: int  # s, from the first heartbeat
    seconds: int
    pings: bool

    def program(self, name: str) -> Path:
        path = self.folder / name
        if not path.exists():
            command = ["cc", "-O2", "-Wall", "-o", str(path), str(SOURCES / f"{name}.c"), "-lzmq", "-lsodium"]
            if subprocess.run(command, check=False).returncode:
                raise Failure(f"cannot compile {name}.c: run 'tools/setup --benchmarks'")
        return path

    @property
    def fleet(self) -> list[Node]:
        return schedule.spread(self.nodes)

    def connect(self, stage: Stage, port: Port, nodes: Sequence[Node], interval: int = SECOND) -> Senders:
        """Returns when the receiver has all connections. They send nothing yet, since libzmq hardly accepts while it is busy reading."""
        has_keys = port.protocol == "curve"
        # A socket of libzmq has descriptors for its mailbox besides its connection.
        shares = schedule.shares(nodes, resource.getrlimit(resource.RLIMIT_NOFILE)[0] // (4 if has_keys else 1) - 16)
        files = [stage.file("".join(line(node, has_keys) for node in share).encode()) for share in shares]
        counters = [stage.counter() for _ in shares]
        command = [self.program("nodes"), port.protocol, port.number, interval, int(self.pings)]
        processes = [
            stage.start("a sender", *command, file, counter.path, *([keys_of(SERVER).public] if has_keys else []))
            for file, counter in zip(files, counters, strict=True)]
        others, accepted, progress = port.owner.child.descriptors, 0, time.monotonic()
        while accepted < len(nodes):
            # More would overflow the queue of the port, and the system would reset them.
            for process in processes:
                process.write(f"connect {(accepted + PENDING_CONNECTIONS) // len(processes)}")
            stage.sleep_until(time.monotonic() + 0.05)
            if (count := port.owner.child.descriptors - others) > accepted:
                accepted, progress = count, time.monotonic()
            elif time.monotonic() > progress + ACCEPT_SECONDS:
                raise Failure(f"{port.owner.name} accepted only {accepted:,} of {len(nodes):,} connections")
        stage.sleep_until(time.monotonic() + (1 if has_keys else 0.1))  # the last handshakes
        return Senders(processes, counters)


def line(node: Node, has_keys: bool) -> str:
    keys = keys_of(node.identity) if has_keys else KeyPair("-", "-")
    return f"{node.group} {node.name} {node.phase} {node.last} {keys.public} {keys.secret}\n"
