"""What a detector costs, as far as that can be counted without a clock, and whether its memory and its files level off."""
import contextlib
import functools
import http.client
import http.server
import itertools
import json
import os
import re
import struct
import sys
import threading
import time
from collections.abc import Callable, Iterable
from pathlib import Path
from typing import ClassVar, NamedTuple

import zmq

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "lib"))
from harness import Detector, unless_given, until
from live import ROOT, Run, call, require
from secured import ask, heartbeat
from served import HTTPDetector

# The limits notice a further 150 bytes per node, and one more allocation or system call per heartbeat. If a change needs more,
# say in its commit message what that pays for.
MAX_BYTES_PER_NODE = 2450
MAX_BYTES_PER_GONE_NODE = 2350
MAX_ALLOCATIONS_PER_HEARTBEAT = 0.2
MAX_ALLOCATIONS_PER_EVENT = {"detector": 36, "watcher": 21}
MAX_CALLS_PER_BATCHED_HEARTBEAT = 0.5
MAX_CALLS_PER_LONE_HEARTBEAT = 15.5

GOODBYE = 1
NAMES_PER_WEEK = 7 * 86_400 // 3


class Sender:
    """A connection that drops no heartbeat."""

    def __init__(self, run: Run, endpoint: str) -> None:
        self.socket: zmq.Socket[bytes] = run.enter_context(zmq.Context.instance().socket(zmq.XPUB))
        self.socket.linger, self.socket.sndhwm, self.socket.rcvtimeo = 0, 0, 60_000
        self.socket.connect(endpoint)
        self.socket.recv()

    def send(self, frames: Iterable[bytes]) -> None:
        for frame in frames:
            self.socket.send(frame)


class Heap(NamedTuple):
    allocations: int
    bytes: int

    @staticmethod
    def read(file: Path) -> "Heap":
        return Heap(*struct.unpack("qq", file.read_bytes()))


class CountedDetector(Detector):
    """A detector whose allocations and system calls are counted. Its nodes announce an interval of an hour, so none is suspected."""

    def __init__(self, run: Run, *options: str, is_traced: bool = False, kept_events: int = 100) -> None:
        self.counts, self.calls = run.folder / "heap", run.folder / "calls"
        self.counts.write_bytes(bytes(16))
        call("cc", "-O2", "-shared", "-fPIC", "-o", run.folder / "counter.so", ROOT / "tools/lib/heap_counter.c")
        tracer = [require("/usr/bin/strace", "strace"), "--daemonize", "--follow-forks", "-qq", "--output", self.calls] if is_traced else []
        libraries = f"{run.folder}/counter.so {os.environ.get('LD_PRELOAD', '')}"
        variables = [f"LD_PRELOAD={libraries}", f"HEAP_COUNTS={self.counts}", f"PHI_LIMITS={{new_nodes: off, events: {kept_events}}}"]
        state = unless_given("--state=none", options)
        super().__init__(run, *state, *options, name="counted", launcher=[*tracer, "env", *variables, run.phi])
        self.sender = Sender(run, self.at["heartbeats"])
        self.control: zmq.Socket[bytes] = run.enter_context(zmq.Context.instance().socket(zmq.DEALER))
        self.control.linger, self.control.rcvtimeo = 0, 120_000
        self.control.connect(self.at["control"])
        self.sent = 0

    def heap(self) -> Heap:
        return Heap.read(self.counts)

    def system_calls(self) -> int:
        return sum(b" resumed>" not in line for line in self.calls.read_bytes().splitlines())

    def receive(self, frames: list[bytes]) -> None:
        """Returns when the detector has applied them, and has published what follows from them."""
        self.sender.send(frames)
        self.sent += len(frames)
        pause = 0.05
        while self.received() < self.sent:
            time.sleep(pause)
            pause *= 1.5  # a slow machine must not add many requests to the counts

    def received(self) -> int:
        return int(ask(self.control, "status")["ok"]["heartbeats"].get("fresh", 0))

    def add_nodes(self, numbers: range) -> None:
        for sequence in range(3):
            self.receive([heartbeat(f"web/node-{number}", sequence) for number in numbers])

    def add_pods_that_leave(self, numbers: range) -> None:
        for start in numbers[::500]:
            pods = {f"shop/checkout-7d9f8b6c5d-{number:06x}": f'{{"host":"machine-{number % 97}"}}'.encode() for number in range(start, start + 500)}
            for sequence, flags in enumerate((0, 0, 0, GOODBYE)):
                self.receive([heartbeat(name, sequence, flags=flags, labels=labels) for name, labels in pods.items()])


def compact(nodes: int, sequences: range) -> list[bytes]:
    return [heartbeat(f"web/node-{number}", sequence, labels=None) for sequence in sequences for number in range(nodes)]


def memory(run: Run) -> None:
    """the bytes that each further node holds"""
    detector = CountedDetector(run)
    expect_memory(run, detector, detector.add_nodes, 3000, MAX_BYTES_PER_NODE)


def gone(run: Run) -> None:
    """the bytes that each further pod holds after its goodbye"""
    detector = CountedDetector(run, "--state=state")
    # With fewer nodes, the inputs that a detector keeps for 'phi tune --what-if' would count too.
    expect_memory(run, detector, detector.add_pods_that_leave, 24_000, MAX_BYTES_PER_GONE_NODE)


def expect_memory(run: Run, detector: CountedDetector, add: Callable[[range], None], nodes: int, limit: int) -> None:
    # Tables double their size, so the numbers of nodes lie a factor of two apart.
    add(range(nodes))
    time.sleep(6)  # the thread that computes availability takes its events every five seconds
    before = detector.heap().bytes
    add(range(nodes, 2 * nodes))
    # Queues of events empty, and the event log gives memory back, some seconds after a burst.
    for _ in range(20):
        time.sleep(6)
        if (each := (detector.heap().bytes - before) / nodes) <= limit:
            break
    print(f"  {each:.0f} bytes per node")
    run.expect(each <= limit, f"at most {limit} bytes per node")


def allocations(run: Run) -> None:
    """allocations for the heartbeats of known nodes"""
    detector = CountedDetector(run)
    detector.add_nodes(range(1000))
    counts = []
    # Other threads work on the first events meanwhile, which only adds to some rounds.
    for start in range(3, 303, 50):
        frames, before = compact(1000, range(start, start + 50)), detector.heap().allocations
        detector.receive(frames)
        counts.append((detector.heap().allocations - before) / len(frames))
        if run.short and counts[-1] <= MAX_ALLOCATIONS_PER_HEARTBEAT:
            break
    each = min(counts)
    run.expect(detector.heap().allocations > 10_000, "the allocations of the first events are counted")
    print(f"  {each:.3f} per heartbeat")
    run.expect(each <= MAX_ALLOCATIONS_PER_HEARTBEAT, f"at most {MAX_ALLOCATIONS_PER_HEARTBEAT} allocations per heartbeat")


def events(run: Run) -> None:
    """allocations for an event, in a detector with a state directory and in 'phi watch --json'"""
    detector = CountedDetector(run, "--state=state", kept_events=100_000)
    counts = {"detector": detector.counts, "watcher": run.folder / "watcher"}
    counts["watcher"].write_bytes(bytes(16))
    watcher = run.start(
        "env", f"LD_PRELOAD={run.folder}/counter.so", f"HEAP_COUNTS={counts['watcher']}",
        run.phi, "watch", "--json", "--from", detector.at["events"], "--control", detector.at["control"])
    watcher.line("up to date")
    nodes = 2000
    events = 4 * nodes  # each of two levels learns a node, and then trusts it
    before = {name: Heap.read(file).allocations for name, file in counts.items()}
    detector.add_nodes(range(nodes))
    until("all events", lambda: len(watcher.lines) > events, watcher)
    # Only then has it stored them all.
    detector.program.stop()
    for name, file in counts.items():
        each = (Heap.read(file).allocations - before[name]) / events
        print(f"  {each:.1f} per event in the {name}")
        run.expect(1 < each <= MAX_ALLOCATIONS_PER_EVENT[name], f"at most {MAX_ALLOCATIONS_PER_EVENT[name]} allocations per event in the {name}")


def system_calls(run: Run) -> None:
    """system calls of all threads, for heartbeats that arrive together and for ones that arrive alone"""
    if not run.judges_real_time:
        print("  skipped: the machine's speed decides which heartbeats arrive together, and how often timers fire meanwhile")
        return
    detector = CountedDetector(run, is_traced=True)
    detector.add_nodes(range(1000))
    frames, before = compact(1000, range(3, 103)), detector.system_calls()
    detector.receive(frames)
    batched = (detector.system_calls() - before) / len(frames)

    # Timers add calls to a round in which the machine is slow. Heartbeats that arrive together then only lower the count.
    counts = []
    for sequence in range(103, 108):
        frames, before = compact(300, range(sequence, sequence + 1)), detector.system_calls()
        for frame in frames:
            detector.sender.send([frame])
            time.sleep(0.004)
        detector.sent += len(frames)
        detector.receive([])
        counts.append((detector.system_calls() - before) / len(frames))
    alone = min(counts)
    print(f"  {batched:.3f} per heartbeat in batches, {alone:.1f} alone")
    run.expect(batched <= MAX_CALLS_PER_BATCHED_HEARTBEAT, f"at most {MAX_CALLS_PER_BATCHED_HEARTBEAT} per heartbeat in batches")
    run.expect(alone <= MAX_CALLS_PER_LONE_HEARTBEAT, f"at most {MAX_CALLS_PER_LONE_HEARTBEAT} per heartbeat that arrives alone")


class Webhook(http.server.BaseHTTPRequestHandler):
    calls = 0
    paged_racks: ClassVar[set[str]] = set()

    def do_POST(self) -> None:
        body = self.rfile.read(int(self.headers["Content-Length"])).decode()
        if "opened" in json.loads(body)["type"]:
            Webhook.paged_racks.update(re.findall(r"/node-(\d+)-", body))
        Webhook.calls += 1
        self.send_response(204)
        self.end_headers()

    def log_message(self, *_: object) -> None:
        pass


def churn(run: Run) -> None:
    """as many new names as two weeks have if a node is replaced every three seconds, with failing racks and pings"""
    server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Webhook)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    run.callback(server.shutdown)
    (run.folder / "phi.yaml").write_text(json.dumps({
        "state": "state", "retention": "2s", "hold": "off", "incidents": {"after": "200ms"},
        "limits": {"new_nodes": "off", "history_size": "50MB"},
        "notify": [{"webhook": f"http://127.0.0.1:{server.server_port}/"}]}))
    detector = HTTPDetector(run, "--config=phi.yaml")
    detector.swarm(200)
    sender = Sender(run, detector.at["heartbeats"])
    jobs = run.enter_context(contextlib.closing(http.client.HTTPConnection(detector.address, timeout=60)))
    rack_size, racks, steps = 200, 2 * NAMES_PER_WEEK // 200, 8
    sizes: list[tuple[float, float]] = []
    sequences = itertools.count()

    def is_paged(rack: int) -> bool:
        # A connection that carried nothing more would be a failed relay, and the page would be about that and not about the rack.
        sender.send([heartbeat("survivors/one", next(sequences), interval=3600)])
        return str(rack) in Webhook.paged_racks

    for rack in range(1, racks + 1):
        # The nodes of every fourth rack die. The others end with a goodbye.
        labels = json.dumps({"rack": f"r{rack}"}).encode()
        names = [f"fleet-{rack % 7}/node-{rack}-{number}" for number in range(rack_size)]
        dies = rack % 4 == 0
        for sequence in range(3):
            sender.send(heartbeat(name, sequence, interval=0.05 if dies else 3600, labels=labels) for name in names)
        if not dies:
            sender.send(heartbeat(name, 3, flags=GOODBYE, interval=0.05, labels=labels) for name in names)
        for number in range(10):
            jobs.request("POST", f"/beat/jobs/job-{run.random.randrange(100)}/{number // 9}?every=1d", "output " * 100)
            jobs.getresponse().read()
        until("the detector to keep up", lambda: detector.get("status")["nodes"] < 20_000, detector.program)
        if dies:
            until(f"a page for rack {rack}", functools.partial(is_paged, rack), detector.program)
        if rack % (racks // steps) == 0:
            disk = sum(file.stat().st_size for file in (run.folder / "state").iterdir()) / 1e6
            sizes.append((detector.program.megabytes("Anonymous"), disk))
            print(f"  {rack * rack_size} names, {Webhook.calls} alerts: {sizes[-1][0]:.0f} MB of memory, {disk:.0f} MB on disk")
    for what, values in zip(("memory", "disk space"), zip(*sizes, strict=True), strict=True):
        run.expect(max(values[-2:]) < 1.1 * max(values[:-2]), f"{what} levels off")


run = Run(__doc__)
run.main(memory, allocations, events, system_calls, *[] if run.short else [gone, churn])
