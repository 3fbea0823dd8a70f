"""Measures the time from a death to the suspicion and to the alert, with real processes. Each set-up has its own detector.

    tools/bench --delays                                         the set-ups of docs/explanation/delays.md, twice each; a quarter of an hour
    tools/bench --delays 'sender=http every=2 nodes=4 dead=3'    your own set-ups, each in one argument

`sender=python` needs pyzmq. `Setup` has the keys. A value with spaces needs quotes: "config='incidents: {after: 20s}'".
"""
import concurrent.futures
import dataclasses
import json
import os
import shlex
import signal
import subprocess
import sys
import tempfile
import threading
import time
import urllib.request
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parent.parent / "lib"))
from harness import (
    Detector,
    Failure,
    Program,
    Service,
    Workspace,
    free_port,
    plain_environment,
    prioritise,
    until,
)

CHOICES = {
    "sender": ("beat", "http", "python", "lines", "relay", "probe", "prober"),
    "fault": ("kill", "freeze", "stop", "end"),
    "outage": ("none", "detector", "relay", "prober"),
}
SETUPS = [
    "fault=kill",
    "fault=kill config='on_close: 300ms'",
    "fault=kill every=5",
    "fault=freeze",
    "fault=freeze dead=2",
    "fault=freeze every=5",
    "fault=freeze config='incidents: {after: 30s}'",
    "fault=kill sender=http",
    "fault=kill sender=relay",
    "fault=kill dead=5",
    "fault=kill sender=python nodes=10 dead=10",
    "fault=kill sender=lines dead=5",
    "fault=kill sender=lines nodes=9 dead=3",
    "fault=freeze dead=5",
    "fault=freeze sender=python nodes=3 dead=3",
    "fault=end sender=lines dead=5",
    "fault=freeze nodes=9 dead=3",
    "fault=kill sender=http nodes=3 dead=3",
    "fault=kill sender=http nodes=3 dead=3 every=10",
    "fault=freeze stalls=1",
    "fault=kill stalls=1",
    "fault=kill stalls=1 sender=http",
    "fault=kill stalls=1 nodes=9 dead=3 groups=3",
    "fault=kill stalls=5",
    "fault=freeze stalls=5",
    "fault=kill restarts=5",
    "fault=kill sender=relay outage=relay",
    "fault=kill outage=detector back=1",
    "fault=kill outage=detector back=1 nodes=3 dead=3",
    "fault=kill sender=relay outage=relay back=25",
    "fault=kill sender=relay outage=relay back=60",
    "fault=kill sender=probe every=10 nodes=1",
    "fault=kill sender=probe every=10 nodes=3 dead=3",
    "fault=freeze sender=probe every=10 nodes=1",
    "fault=freeze sender=probe every=10 nodes=3 dead=3",
    "fault=freeze sender=prober every=10 nodes=3 dead=3",
    "fault=kill loop=8",
    "fault=stop loop=8",
    "fault=stop nodes=3 dead=3",
]
STALL = 40  # s
RECOVERY = STALL + 5  # s; a node that has been up for so long has made up for its stall
RESTARTS_APART = 100  # s
UP_IN_LOOP = 2  # s
MAX_DELAY = 900  # s
MAX_TRIALS = 24  # side by side; with 80, the detectors on two cores were seconds late
HTTP_NODE = """
import contextlib, sys, time, urllib.request
due = time.monotonic()
while True:
    with contextlib.suppress(OSError):
        urllib.request.build_opener(urllib.request.ProxyHandler({})).open(sys.argv[1], timeout=5).close()
    due = max(due + float(sys.argv[2]), time.monotonic())
    time.sleep(max(0, due - time.monotonic()))
"""
PYTHON_NODES = """
import sys, time
sys.path.insert(0, sys.argv[1])
import phi_detector as phi
nodes = [phi.heartbeat(*name.split("/"), to=sys.argv[2], every=float(sys.argv[3])) for name in sys.argv[4:]]
time.sleep(86400)
"""
PACKAGE = Path(__file__).resolve().parents[2] / "Sources/Clients/Python"
RECEIVER = 'exec=echo "$(date +%s.%N) $PHI_INCIDENT_TYPE $PHI_INCIDENT_KIND $PHI_INCIDENT_HEADLINE" >> alerts'


@dataclasses.dataclass(frozen=True)
class Setup:
    # beat: a 'phi beat' for each node. http: a loop that calls the node's URL. relay: as beat, through 'phi relay'.
    # python: one process for the nodes that die, with a connection for each. lines: 'phi beat --lines', with one connection for them.
    # probe, prober: a web server that the detector, or 'phi probe', checks.
    sender: str = "beat"
    fault: str = "kill"  # SIGKILL, SIGSTOP, SIGTERM, or the end of the input of lines; halfway between two heartbeats of the first node
    nodes: int = 5
    dead: int = 1  # the first nodes die
    groups: int = 1  # the nodes join them in turn
    every: float = 1  # s
    age: int = 30  # heartbeats before the first fault
    stalls: int = 0  # so often before the death, the first node of each group in turn stalls for STALL seconds
    restarts: int = 0  # so often before the death, the first node is killed and started again
    loop: float = 0  # s; again and again, the first node starts after so long, and fails after UP_IN_LOOP seconds
    outage: str = "none"  # this program is killed together with the nodes
    back: float = 0  # s; when that program starts again, or 0 for never
    config: str = ""  # the detector's configuration file

    @classmethod
    def parse(cls, text: str) -> "Setup":
        types: dict[str, Any] = {field.name: field.type for field in dataclasses.fields(cls)}
        values: dict[str, Any] = {}
        for word in shlex.split(text):
            key, _, value = word.partition("=")
            if key not in types:
                raise ValueError(f"'{key}' is none of {', '.join(types)}")
            if key in CHOICES and value not in CHOICES[key]:
                raise ValueError(f"'{key}' must be one of {', '.join(CHOICES[key])}, found '{value}'")
            values[key] = types[key](value)
        setup = cls(**values)
        if not (1 <= setup.dead <= setup.nodes and 1 <= setup.groups <= setup.nodes and setup.every > 0):
            raise ValueError("'dead' and 'groups' must be from 1 to 'nodes', and 'every' above 0")
        if setup.outage not in ("none", "detector", setup.sender):
            raise ValueError(f"'outage={setup.outage}' needs 'sender={setup.outage}'")
        if setup.loop and (setup.fault not in ("kill", "stop") or setup.dead > 1):
            raise ValueError("'loop' needs 'fault=kill' or 'fault=stop', and one dead node")
        if setup.fault == "end" and setup.sender != "lines":
            raise ValueError("'fault=end' needs 'sender=lines'")
        return setup

    @property
    def seconds_before_death(self) -> float:
        return self.age * self.every + self.stalls * self.groups * (STALL + RECOVERY) + self.restarts * RESTARTS_APART


class Trial:
    """One set-up, with its detector and its nodes."""

    def __init__(self, setup: Setup, run: Workspace) -> None:
        self.setup = setup
        self.run = run
        self.names = [f"group-{index % setup.groups}/node-{index}" for index in range(setup.nodes)]
        self.ports = {name: free_port() for name in self.names if setup.sender in ("probe", "prober")}
        self.http = f"127.0.0.1:{free_port()}"
        self.endpoint = f"tcp://127.0.0.1:{free_port()}"
        self.services: dict[str, Service] = {}
        self.programs: dict[str, Program] = {}

    def start(self) -> None:
        setup = self.setup
        targets = [{"node": name, "url": f"http://127.0.0.1:{port}/", "every": f"{setup.every}s"} for name, port in self.ports.items()]
        (self.run.folder / "targets.json").write_text(json.dumps(targets))
        (self.run.folder / "phi.yaml").write_text(f"state: state\n{setup.config}\n" + "probe: targets.json\n" * (setup.sender == "probe"))
        for name in self.ports:
            self.start_node(name)
            self.programs[name].line("Serving HTTP")
        self.services["detector"] = Detector(
            self.run, "--config=phi.yaml", "--log=json", "--notify", RECEIVER, endpoints={"heartbeats": self.endpoint, "http": self.http})
        prioritise(self.services["detector"].program.pid)
        if setup.sender == "prober":
            self.services["prober"] = Service(self.run, self.run.phi, "probe", "--file=targets.json", "--to", self.endpoint)
        if setup.sender == "relay":
            entrance = f"tcp://127.0.0.1:{free_port()}"
            self.services["relay"] = Service(self.run, self.run.phi, "relay", "--from", entrance, "--to", self.endpoint)
            self.endpoint = entrance
        for name in self.names:
            if name not in self.programs:
                self.start_node(name)

    def start_node(self, name: str) -> None:
        every = self.setup.every
        beat = [self.run.phi, "beat", "--to", self.endpoint, f"--every={every}s"]
        dying = self.names[:self.setup.dead]
        if name in self.ports:
            self.programs[name] = self.run.start(sys.executable, "-um", "http.server", self.ports[name], "--bind=127.0.0.1")
        elif self.setup.sender == "http":
            self.programs[name] = self.run.start(sys.executable, "-c", HTTP_NODE, f"http://{self.http}/heartbeat/{name}?every={every}s", every)
        elif self.setup.sender == "python" and name in dying:
            self.programs |= dict.fromkeys(dying, self.run.start(sys.executable, "-c", PYTHON_NODES, PACKAGE, self.endpoint, every, *dying))
        elif self.setup.sender == "lines" and name in dying:
            group = name.split("/")[0]
            members = [member for member in dying if member.startswith(f"{group}/")]
            program = self.run.start(*beat, "--lines", "--group", group, stdin=subprocess.PIPE)
            self.programs |= dict.fromkeys(members, program)
            threading.Thread(target=self.feed, args=(program, members), daemon=True).start()
        else:
            self.programs[name] = self.run.start(*beat, "--node", name)

    def feed(self, program: Program, names: list[str]) -> None:
        assert program.stdin
        lines = "".join(f"{name.split('/')[1]}\n" for name in names).encode()
        while program.poll() is None:
            try:
                os.write(program.stdin.fileno(), lines)
            except (BrokenPipeError, ValueError):  # the pipe was closed at either end
                return
            time.sleep(self.setup.every)

    def live(self) -> None:
        """What happens before the death."""
        time.sleep(self.setup.age * self.setup.every)
        for name in self.names[:self.setup.groups] * self.setup.stalls:
            self.programs[name].send_signal(signal.SIGSTOP)
            time.sleep(STALL)
            self.programs[name].send_signal(signal.SIGCONT)
            time.sleep(RECOVERY)
        for _ in range(self.setup.restarts):
            self.programs[self.names[0]].kill()
            self.programs[self.names[0]].wait()
            self.start_node(self.names[0])
            time.sleep(RESTARTS_APART)

    def fail(self, program: Program) -> None:
        if self.setup.fault == "end":
            assert program.stdin
            program.stdin.close()
        else:
            program.send_signal({"kill": signal.SIGKILL, "freeze": signal.SIGSTOP, "stop": signal.SIGTERM}[self.setup.fault])

    def loop_until_alert(self, death: float) -> None:
        while not self.alerts(death, "node") and time.time() < death + MAX_DELAY:
            time.sleep(self.setup.loop)
            self.start_node(self.names[0])
            time.sleep(UP_IN_LOOP)
            self.fail(self.programs[self.names[0]])

    def measure(self) -> str:
        """The first node's timeout, the first suspicion, and each alert until the outage is over, in seconds after the death."""
        setup = self.setup
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(f"http://{self.http}/api/v1/nodes") as answer:
            nodes = {f"{node['group']}/{node['node']}": node for node in json.load(answer)["nodes"]}
        if self.names[0] not in nodes:
            raise Failure(f"the detector has not heard {self.names[0]}")
        first = nodes[self.names[0]]
        time.sleep((setup.every / 2 - first["silence_seconds"]) % setup.every)
        death = time.time()
        if setup.outage != "none":
            self.services[setup.outage].kill()
        for name in self.names[:setup.dead]:
            self.fail(self.programs[name])
        if setup.outage != "none" and setup.back:
            time.sleep(setup.back)
            self.services[setup.outage].start()
        if setup.loop:
            self.loop_until_alert(death)
        until("an alert", lambda: any(at > setup.back for at, _ in self.alerts(death, "node", "domain", "group")), seconds=MAX_DELAY)
        alerts = "; ".join(f"{at:5.1f}  {headline[:60]}" for at, headline in self.alerts(death, "node", "domain", "group", "blind"))
        suspicion = "none" if setup.fault == "stop" else f"{self.first_suspicion(death) - death:.1f}"
        return f"{first['levels']['suspect']['threshold_seconds']:9.1f}{suspicion:>11}  {alerts}"

    def first_suspicion(self, death: float) -> float:
        log = self.services["detector"].program.lines
        return until("a suspicion", lambda: next((at for at, line in log if at > death and '"message":"node suspected"' in line), None))

    def alerts(self, death: float, *kinds: str) -> list[tuple[float, str]]:
        file = self.run.folder / "alerts"
        rows = [line.split(" ", 3) for line in file.read_text().splitlines()] if file.exists() else []
        openings = [(float(at), headline) for at, type_, kind, headline in rows if type_ == "incident.opened" and kind in kinds]
        return [(at - death, headline) for at, headline in openings if at > death]


def run_trial(phi: str, setup: Setup) -> str:
    with tempfile.TemporaryDirectory() as folder, Workspace(phi, Path(folder), plain_environment(), shown_lines=0) as run:
        trial = Trial(setup, run)
        trial.start()
        trial.live()
        return trial.measure()


def main(phi: str, rounds: int, texts: list[str]) -> int:
    try:
        setups = [(text, Setup.parse(text)) for text in texts] * rounds
    except ValueError as error:
        sys.exit(f"invalid set-up: {error}")
    print(f"{'TIMEOUT':>9}{'SUSPICION':>11}  ALERT", flush=True)
    status = 0
    with concurrent.futures.ThreadPoolExecutor(MAX_TRIALS) as pool:
        trials = {}
        for text, setup in sorted(setups, key=lambda pair: -pair[1].seconds_before_death):
            trials[pool.submit(run_trial, phi, setup)] = text
            time.sleep(1.5)  # many starts at once would delay the detectors that already run
        for trial in concurrent.futures.as_completed(trials):
            try:
                result = trial.result()
            except (Failure, OSError) as failure:
                result = f"failed: {failure}"
                status = 1
            print(f"{trials[trial]}  (load {os.getloadavg()[0]:.0f})\n{result}", flush=True)
    return status


if __name__ == "__main__":
    sys.exit(main(sys.argv[1], int(sys.argv[2]), sys.argv[3:] or SETUPS))
