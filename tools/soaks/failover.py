"""What on_close: 300ms costs in false suspicions, and what it saves a load balancer. Each part has its own network namespace, so it needs root."""
import re
import sys
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "lib"))
from harness import Detector, Program, prioritise, until
from live import ROOT, Run
from network import Namespace

PORT = 7710
EXAMPLE = ROOT / "examples/python/load_balancer"
PYTHON_NODE = """
import sys, time, phi_detector as phi
with phi.heartbeat("backends", sys.argv[1], every=5):
    time.sleep(3600)
"""
# In seconds. Closings that follow each other sooner can count as many at once, which the detector ignores.
TIME_BETWEEN_FAULTS = 0.7


class Site:
    """A detector, and the programs beside it in its namespace."""

    def __init__(self, run: Run, on_close: str = "300ms") -> None:
        self.namespace = Namespace(run)
        self.detector = Detector(
            run, f"--on-close={on_close}", f"--state=state-{on_close}", name=on_close, endpoints={"heartbeats": f"tcp://127.0.0.1:{PORT}"},
            launcher=["nsenter", f"--net={self.namespace.path}", run.phi])
        self.transitions = run.transitions(self.detector.at["events"])
        if run.judges_real_time:
            prioritise(self.detector.program.pid)
            # A detector takes no closed connection for evidence in its first five seconds.
            time.sleep(5)

    def start(self, *command: object) -> Program:
        program: Program = self.namespace.start(
            "env", f"PYTHONPATH={ROOT}/Sources/Clients/Python", "PHI_INVITATION=none", f"PHI_HEARTBEATS=tcp://127.0.0.1:{PORT}",
            f"PHI_CONTROL={self.detector.at['control']}", *command)
        return program

    def verdict(self, node: str) -> dict[str, object]:
        """The last transition of the node at the first level."""
        return next((event for event in reversed(self.transitions) if event["node"] == node and event["level"] == "suspect"), {})

    def wait_until_trusted(self, node: str) -> None:
        until(f"trust in {node}", lambda: self.verdict(node).get("to") == "trusted", self.detector.program)

    def count_suspicions(self) -> int:
        return sum(event["to"] == "suspected" and event["level"] == "suspect" for event in self.transitions)

    def port_of(self, node: Program) -> str | None:
        """The node's end of its connection with the detector."""
        listed = self.namespace.call("ss", "--tcp", "--numeric", "--processes", "state", "established", f"dport = :{PORT}")
        found = re.search(rf"127\.0\.0\.1\]?:(\d+) .*pid={node.pid},", listed)
        return found[1] if found else None

    def reset(self, node: Program) -> None:
        """The kernel aborts the node's socket, and sends a reset to the detector."""
        port = until("a connection", lambda: self.port_of(node), node)
        self.namespace.call("ss", "--kill", "--tcp", f"sport = :{port} and dport = :{PORT}")
        time.sleep(TIME_BETWEEN_FAULTS)
        until("another connection; the kernel needs CONFIG_INET_DIAG_DESTROY", lambda: self.port_of(node) not in (port, None), node)

    def kill(self, name: str, node: Program) -> float:
        """The seconds until a subscriber has received the suspicion."""
        killed = time.time()
        node.kill()
        until("the suspicion", lambda: self.verdict(name).get("to") == "suspected", self.detector.program)
        time.sleep(TIME_BETWEEN_FAULTS)
        return float(str(self.verdict(name)["received"])) - killed


def reset_and_kill(run: Run, command: list[object]) -> None:
    """The kills show that the detector did take closed connections for evidence."""
    site = Site(run)
    names = [f"node-{number}" for number in range(2 if run.short else 5)]
    nodes = {name: site.start(*command, name) for name in names}
    count = 2 if run.short else 100
    for number in range(count):
        name = names[number % len(names)]
        site.wait_until_trusted(name)
        time.sleep(run.random.uniform(0, 0.1))
        site.reset(nodes[name])
    mistakes = site.count_suspicions()
    times = []
    for name in names[:0 if run.short else len(names)]:
        site.wait_until_trusted(name)
        times.append(round(site.kill(name, nodes[name]), 3))
    print(f"  {mistakes} false suspicions in {count} resets; kills were suspected after {times} s")
    run.expect(run.short or mistakes == 0 and max(times) <= 0.4, "no false suspicion, and each kill within 0.4 s")


def swift(run: Run) -> None:
    """resets the connections of five 'phi beat' in turn, which send every 5 s, and then kills them"""
    reset_and_kill(run, [run.phi, "beat", "--every=5s", "--group=backends", "--node"])


def python(run: Run) -> None:
    """the same with the Python package"""
    reset_and_kill(run, [sys.executable, "-c", PYTHON_NODE])


def count_lost_requests(run: Run, on_close: str, kills: int) -> list[int]:
    site = Site(run, on_close)
    backends = [site.start(sys.executable, EXAMPLE / "backend.py", f"backend-{number}") for number in range(3)]
    client = site.start(sys.executable, EXAMPLE / "balancer.py")

    def wait_for_backends(count: int) -> None:
        until(f"{count} backends", lambda: bool(client.lines) and client.lines[-1][1].endswith(f"of {count} backends"), client)

    lost = []
    for number in range(3, 3 + kills):
        wait_for_backends(3)
        time.sleep(run.random.uniform(3, 4))
        before = client.log().count("failed")
        backends.pop(0).kill()
        wait_for_backends(2)
        lost.append(client.log().count("failed") - before)
        backends.append(site.start(sys.executable, EXAMPLE / "backend.py", f"backend-{number}"))
    for program in [client, *backends]:
        program.kill()
    print(f"  on_close: {on_close}: lost requests for each kill: {lost}")
    return lost


def balancer(run: Run) -> None:
    """kills one of three backends of the example, which get ten requests a second"""
    lost = count_lost_requests(run, "300ms", kills=1 if run.short else 20)
    run.expect(run.short or max(lost) <= 2, "at most two lost requests for each kill")
    if not run.short:
        count_lost_requests(run, "2x", kills=5)


Run(__doc__).main(swift, python, balancer)
