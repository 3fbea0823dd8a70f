"""The jobs of 'phi lead' and the readers of a cluster, while processes are killed and frozen, networks split, and etcd is restored."""
import contextlib
import fcntl
import itertools
import json
import os
import shutil
import signal
import subprocess
import sys
import time
from collections import Counter
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "lib"))
from etcd import Etcd, below, encoded
from harness import Program, until
from live import Cable, Run, call, quantile
from packaged.earlier import earlier_program
from served import HTTPDetector

PREFIX = "/phi/shop/"
# On a busy machine, the nodes pause.
PATIENT = "--level=suspect=mistakes=1/1d,after=2s,within=2500ms"
SLOW = "--level=suspect=mistakes=1/1d,after=10m"
# The worst job: it ignores SIGTERM, and its worker leaves the process group. Both hold a lock for as long as they exist.
JOB = """trap '' TERM; exec 9>>lock; flock -n 9 && state=alone || state=overlap
setsid sleep 3600 & echo "$state $PHI_LEADER $PHI_LEADER_TOKEN $PPID $(date +%s.%N)" >>jobs; flock 9; wait"""


def jobs(run: Run) -> list[list[str]]:
    """Of each job that has begun: whether it was alone, its node, its token, its parent, and the time."""
    path = run.folder / "jobs"
    return [line.split() for line in path.read_text().splitlines()] if path.exists() else []


def has_job(run: Run) -> bool:
    with (run.folder / "lock").open("a") as file:
        try:
            fcntl.flock(file, fcntl.LOCK_SH | fcntl.LOCK_NB)
        except BlockingIOError:
            return True
    return False


def printed(program: Program) -> list[dict[str, Any]]:
    return [json.loads(line) for _, line in program.lines if line.startswith("{")]


def verdicts(watcher: Program) -> dict[str, str]:
    """What a reader believes that starts over when it is told to."""
    found: dict[str, str] = {}
    for _, line in list(watcher.lines):
        if "the current state follows" in line:
            found.clear()
        elif line.startswith("{") and (event := json.loads(line)).get("kind") == "transition":
            found[event["node"]] = event["to"]
    return found


def save(run: Run, etcd: Etcd) -> None:
    call("etcdctl", f"--endpoints={etcd.urls[etcd.leader()]}", "snapshot", "save", "snapshot", cwd=run.folder)


def restore(run: Run, etcd: Etcd, cables: list[Cable], *, has_snapshot: bool, other_writes: int) -> None:
    """Another program reaches the new etcd before anything behind the cables does."""
    numbers, whole = range(len(etcd.ports)), [cable for cable in cables if cable.is_whole.is_set()]
    members = ",".join(f"m{number}={peer}" for number, peer in enumerate(etcd.peers))
    etcd.kill(*numbers)
    for cable in whole:
        cable.is_whole.clear()
    for number in numbers:
        folder = run.folder / f"etcd-{etcd.ports[number]}"
        shutil.rmtree(folder)
        if has_snapshot:
            call(shutil.which("etcdutl") or "etcdctl", "snapshot", "restore", "snapshot", f"--data-dir={folder}", f"--name=m{number}",
                 f"--initial-cluster={members}", f"--initial-advertise-peer-urls={etcd.peers[number]}", cwd=run.folder)
    etcd.start(*numbers)
    for _ in range(other_writes):
        etcd.call("kv/put", key=encoded("/other"))
    for cable in whole:
        cable.is_whole.set()


def through(cable: Cable) -> list[str]:
    return ["--cluster=shop", *(f"--etcd=http://{address}" for address in cable.addresses)]


def endings(run: Run) -> None:
    """the job ends with 'phi lead', and 'phi lead' says when the job ends"""
    etcd = Etcd(run, 1)
    detector = HTTPDetector(run, "--cluster=shop", etcd.option, SLOW)
    detector.beat("g/a")
    line = [run.phi, "lead", "--cluster=shop", etcd.option, "--group=g", "--node=a", "--start-delay=0s"]
    reading, stalled = os.pipe()
    run.callback(os.close, reading)
    run.callback(os.close, stalled)
    os.write(stalled, bytes(fcntl.fcntl(stalled, fcntl.F_GETPIPE_SZ)))
    for target, number, status in [("lead", signal.SIGKILL, -9), ("lead", signal.SIGTERM, 0), ("guard", signal.SIGKILL, 1), ("lead", signal.SIGSTOP, None)]:
        etcd.call("kv/deleterange", **below(PREFIX + "candidates/"))  # saves the wait for the lease of a killed process
        before = len(jobs(run))
        lead = subprocess.Popen([*line, "--stop-timeout=3s", f"--exec={JOB}"], cwd=run.folder, stdout=stalled, stderr=stalled)
        run.callback(lead.wait)
        run.callback(lead.kill)
        parent = until("the job", lambda before=before: jobs(run)[before:])[-1][3]
        os.kill(lead.pid if target == "lead" else int(parent), number)
        until(f"the end of the job after {number.name} to the {target}, with a stalled log", lambda: not has_job(run))
        run.expect(status is None or lead.wait(120) == status, f"status {status} after {number.name} to the {target}")
    lead.kill()
    etcd.call("kv/deleterange", **below(PREFIX + "candidates/"))

    failed = run.start(*line, f"--exec={JOB.replace('flock 9; wait', 'exit 3')}")
    failed.line("ended with exit status 3")
    run.expect(failed.wait() == 1 and not has_job(run), "a job that fails leaves no process")
    idle = run.start(*line, "--exec=(sleep 0.2; touch worked) &")
    idle.line("keeps the lead")
    run.expect((run.folder / "worked").exists() and idle.poll() is None, "a job that succeeds lasts as long as its processes")
    detector.beat("g/b")
    until("the second node", lambda: "b" in etcd.values(PREFIX + "present/g/"))
    resigning = run.start(*line, "--exec=true", "--resign")
    resigning.line("the command waits")
    idle.stop()
    run.expect(resigning.wait(120) == 0, "it exits after it has resigned")
    until("the next leader", lambda: etcd.values(PREFIX + "leader/")["g"]["node"] == "b")
    tokens = [job[2] for job in jobs(run)]
    run.expect(len(set(tokens)) == len(tokens), f"each job has a token of its own: {tokens}")


def readers(run: Run) -> None:
    """readers notice a restore without the help of a detector, and say when there is none"""
    etcd = Etcd(run, 1, "--bcrypt-cost=4")
    cable = Cable(run, *etcd.ports)
    (run.folder / "password").write_text("secret\n")
    # etcd has not enabled authentication yet.
    options = [*through(cable), "--etcd-user=root", "--etcd-password-file=password"]
    detector = HTTPDetector(run, *options, "--name=d", "--state=state", SLOW)
    watcher, lead = run.start(run.phi, "watch", *options, "--timeout=2m"), run.start(run.phi, "lead", *options, "--group=g")
    detector.beat("g/a")
    lead.line('"node":"a"')
    save(run, etcd)
    detector.beat("g/b")
    until("both verdicts", lambda: verdicts(watcher) == {"a": "trusted", "b": "trusted"}, watcher)
    run.start(run.phi, "lead", *options, "--group=g", "--node=a", "--start-delay=0s", "--resign", "--exec=true")
    token = json.loads(lead.line('"node":"b"'))["token"]
    # A reader may see the token before the detector does, and only what the detector has seen outlasts the restore.
    seen = run.folder / "state/cluster-tokens"
    until("the stored token", lambda: seen.exists() and f'"highest":{token},' in seen.read_text(), detector.program)
    detector.program.stop()
    for reader in (watcher, lead):
        reader.line("has no detector")
    restore(run, etcd, [cable], has_snapshot=True, other_writes=50)
    until("the state of the snapshot", lambda: verdicts(watcher) == {"a": "trusted"}, watcher)
    for path, body in [("user/add", {"name": "root", "password": "secret"}), ("role/add", {"name": "root"}),
                       ("user/grant", {"user": "root", "role": "root"}), ("enable", {})]:
        etcd.call(f"auth/{path}", **body)
    detector.start()
    until("the present state", lambda: verdicts(watcher) == {"a": "trusted", "b": "trusted"}, watcher)
    until("a new token", lambda: printed(lead)[-1].get("token", 0) > token, lead)
    check_tokens(run, [(line["token"], line["node"]) for line in printed(lead) if "token" in line])


def check_tokens(run: Run, leaders: list[tuple[int, str]]) -> None:
    run.expect(all(a == b or a[0] < b[0] for a, b in itertools.pairwise(leaders)), f"tokens only rise: {leaders}")


class Machine:
    """A node and its 'phi lead', behind their own cables."""

    def __init__(self, run: Run, name: str, etcd: Etcd, detectors: list[HTTPDetector]) -> None:
        self.run, self.name = run, name
        self.to_etcd = Cable(run, *etcd.ports)
        self.to_detectors = Cable(run, *(detector.at["heartbeats"].removeprefix("ipc://") for detector in detectors))
        self.leads: list[Program] = []
        self.start()

    def start(self) -> None:
        targets = [f"--to=tcp://{address}" for address in self.to_detectors.addresses]
        self.beat: Program = self.run.start(self.run.phi, "beat", "--group=g", f"--node={self.name}", "--every=300ms", *targets)
        self.start_lead()

    def start_lead(self) -> None:
        if self.leads:
            self.leads[-1].kill()
        self.leads.append(self.run.start(
            self.run.phi, "lead", *through(self.to_etcd), "--group=g", f"--node={self.name}", f"--exec={JOB}", *["--start-delay=0s"] * self.run.short))


class World:
    def __init__(self, run: Run) -> None:
        self.run, self.etcd = run, Etcd(run, 1 if run.short else 3)
        *self.cables, to_watcher = (Cable(run, *self.etcd.ports) for _ in range(3 if run.short else 4))
        self.detectors = [HTTPDetector(run, *through(cable), f"--name=d{number}", f"--state=state-{number}", PATIENT) for number, cable in enumerate(self.cables)]
        self.machines = [Machine(run, name, self.etcd, self.detectors) for name in ("abc" if run.short else "abcde")]
        self.watcher: Program = run.start(run.phi, "watch", *through(to_watcher), "--timeout=2m")
        self.all_cables = [*self.cables, to_watcher, *(machine.to_etcd for machine in self.machines)]

    def until_calm(self) -> Machine:
        """Returns the leader, whose job runs."""
        def find() -> Machine | None:
            leader, last = self.etcd.values(PREFIX + "leader/").get("g", {}).get("node"), jobs(self.run)[-1:]
            machine = next((machine for machine in self.machines if machine.name == leader), None)
            token = machine and printed(machine.leads[-1]) and printed(machine.leads[-1])[-1].get("token")
            is_whole = self.etcd.count(PREFIX + "present/") == len(self.machines) and self.etcd.count(PREFIX + "detectors/") == len(self.detectors)
            is_trusted = list(verdicts(self.watcher).values()) == ["trusted"] * len(self.machines)
            is_working = bool(last) and last[0][1:3] == [leader, str(token)] and Path("/proc", last[0][3]).exists()
            time.sleep(0.2)
            return machine if is_whole and is_trusted and is_working else None
        leader: Machine = until("all nodes, and the job of the leader", find, self.watcher)
        return leader


@contextlib.contextmanager
def cut(*cables: Cable) -> Iterator[None]:
    for cable in cables:
        cable.is_whole.clear()
    yield
    for cable in cables:
        cable.is_whole.set()


@contextlib.contextmanager
def frozen(*programs: Program) -> Iterator[None]:
    for program in programs:
        program.send_signal(signal.SIGSTOP)
    yield
    for program in programs:
        program.send_signal(signal.SIGCONT)


@contextlib.contextmanager
def between(begin: Callable[[], None], end: Callable[[], None] = lambda: None) -> Iterator[None]:
    begin()
    yield
    end()


@contextlib.contextmanager
def stopping(machine: Machine, fault: contextlib.AbstractContextManager[None]) -> Iterator[None]:
    with between(machine.leads[-1].terminate, machine.start_lead), fault:
        yield


def faults(world: World, leader: Machine) -> list[dict[str, Callable[[], contextlib.AbstractContextManager[None]]]]:
    """Those of etcd, of a detector, and of the leader's machine."""
    run, etcd, number = world.run, world.etcd, world.run.random.randrange(len(world.detectors))
    detector, member, writes = world.detectors[number], etcd.leader(), run.random.choice([0, 300])
    return [{
        "etcd restored": lambda: between(lambda: restore(run, etcd, world.all_cables, has_snapshot=True, other_writes=writes)),
        "etcd emptied": lambda: between(lambda: restore(run, etcd, world.all_cables, has_snapshot=False, other_writes=writes)),
        "etcd's leader killed": lambda: between(lambda: etcd.kill(member), lambda: etcd.start(member)),
        "etcd's leader frozen": lambda: frozen(etcd.members[member]),
        "etcd compacted": lambda: between(etcd.compact),
    }, {
        "detector killed": lambda: between(detector.kill, detector.start),
        "detector frozen": lambda: frozen(detector.program),
        "detector cut off": lambda: cut(world.cables[number]),
    }, {
        "leader cut off": lambda: cut(leader.to_etcd, leader.to_detectors),
        "leader cut from etcd": lambda: cut(leader.to_etcd),
        "leader cut from detectors": lambda: cut(leader.to_detectors),
        "leader frozen": lambda: frozen(leader.beat, leader.leads[-1]),
        "'phi lead' killed": lambda: between(leader.start_lead),
        "'phi lead' stopped": lambda: between(leader.leads[-1].terminate, leader.start_lead),
        "'phi lead' stopped, and cut from etcd": lambda: stopping(leader, cut(leader.to_etcd)),
        "'phi lead' stopped, and cut from detectors": lambda: stopping(leader, cut(leader.to_detectors)),
    }]


def lives(run: Run) -> None:
    """in each round a node dies during up to three faults"""
    world, seen, times = World(run), Counter[str](), list[float]()
    for turn in range(1 if run.short else int(os.environ.get("PHI_SOAK_ROUNDS", "40"))):
        leader = world.until_calm()
        if turn == 0 or run.random.random() < 0.3:
            save(run, world.etcd)
        kinds = faults(world, leader)
        chosen = [run.random.choice(list(kind.items())) for kind in run.random.sample(kinds, run.random.randint(1, 3))]
        if run.short:
            chosen = [("etcd restored", kinds[0]["etcd restored"])]
        victim, duration, start = run.random.choice([leader, *world.machines]), run.random.uniform(0, 0 if run.short else 15), time.time()
        print(f"  {', '.join(name for name, _ in chosen)} for {duration:.0f} s; {leader.name} leads, {victim.name} dies")
        seen.update(name for name, _ in chosen)
        with contextlib.ExitStack() as stack:
            steps = [*(fault() for _, fault in chosen), between(victim.beat.kill)]
            for step in run.random.sample(steps, len(steps)):
                stack.enter_context(step)
            time.sleep(duration)
        healed = time.time()
        until(f"the death of {victim.name} in the feed", lambda name=victim.name: verdicts(world.watcher).get(name) == "suspected", world.watcher)
        until("the end of its presence", lambda name=victim.name: name not in world.etcd.values(PREFIX + "present/g/"))
        times.append(time.time() - healed)
        victim.start()
        # On a busy machine, a job may be killed late.
        run.expect(run.short or all(job[0] == "alone" for job in jobs(run) if float(job[4]) > start), f"no two jobs overlap: {jobs(run)[-3:]}")
    world.until_calm()
    run.expect(run.short or all(job[0] == "alone" for job in jobs(run)), "no two jobs overlap")
    if not run.short:  # without the delay, a new 'phi lead' may start a job with the token of a snapshot
        check_tokens(run, [(int(job[2]), job[1]) for job in jobs(run)])
        run.expect(len({job[2] for job in jobs(run)}) == len(jobs(run)), "each job has a token of its own")
    for lead in (lead for machine in world.machines for lead in machine.leads):
        check_tokens(run, [(line["token"], line["node"]) for line in printed(lead) if "token" in line])
    print(f"  {seen.total()} faults: {dict(seen)}\n  {len(jobs(run))} jobs, {sum(job[0] != 'alone' for job in jobs(run))} overlaps; "
          f"{len(times)} deaths in the feed, {quantile(times, 0.5):.1f} s (p50) and {max(times):.1f} s (max) after the faults ended")


def handovers(run: Run) -> None:
    """the leader is stopped as in a deploy, also together with its 'phi beat', and beside a 'phi lead' of the last release"""
    etcd = Etcd(run, 1)
    detector = HTTPDetector(run, "--cluster=shop", etcd.option, SLOW)
    programs = {"a": run.phi, "b": run.phi} | ({} if run.short else {"c": run.phi, "old": str(earlier_program(run.folder / "source"))})
    job = """exec 9>>lock; flock -n 9 && state=alone || state=overlap; trap 'sleep 3; date +%s.%N >>ends; exit' TERM
echo "$state $PHI_LEADER $PHI_LEADER_TOKEN $PPID $(date +%s.%N)" >>jobs; sleep 3600 & wait"""
    ends = run.folder / "ends"
    ends.touch()

    def lead(name: str) -> Program:
        program: Program = run.start(programs[name], "lead", "--cluster=shop", etcd.option, "--group=g", f"--node={name}", f"--exec={job}")
        return program

    beats, leads, gaps = {name: detector.beat(f"g/{name}") for name in programs}, {name: lead(name) for name in programs}, []
    for turn in range(1 if run.short else 16):
        until("all candidates", lambda: etcd.count(PREFIX + "candidates/") == etcd.count(PREFIX + "present/") == len(programs))
        name = until("a job", lambda turn=turn: jobs(run)[turn:])[0][1]
        finished, with_beat = len(ends.read_text().split()), turn % 5 == 4
        leads[name].terminate()
        if with_beat:
            beats[name].stop()
        leads[name].wait(120)
        successor = until("the next job", lambda turn=turn: jobs(run)[turn + 1:])[0]
        if not with_beat:
            run.expect(len(ends.read_text().split()) == finished + 1, f"the job of {name} has finished")
            gaps.append(float(successor[4]) - float(ends.read_text().split()[-1]))
            run.expect(not any("the command starts in" in line for _, line in leads[successor[1]].lines[-3:]), "the next job does not wait")
        if with_beat:
            beats[name] = detector.beat(f"g/{name}")
        leads[name] = lead(name)
    print(f"  {len(jobs(run))} jobs; {len(gaps)} planned handovers left gaps of {min(gaps):.2f} to {max(gaps):.2f} s")
    run.expect(all(each[0] == "alone" for each in jobs(run)), "no two jobs overlap")
    run.expect(run.short or max(gaps) <= 2, "a planned handover leaves a gap of at most 2 s")
    check_tokens(run, [(int(each[2]), each[1]) for each in jobs(run)])


def upgrade(run: Run) -> None:
    """a cluster of the last release is upgraded one detector at a time, and then its leader dies"""
    present, run.phi = run.phi, str(earlier_program(run.folder / "source"))
    world = World(run)
    run.phi = present
    for detector in world.detectors:
        world.until_calm()
        before = jobs(run)
        detector.program.stop()
        detector.line[0] = present
        detector.start()
        detector.program.line("joined the cluster")
        leader = world.until_calm()
        run.expect(jobs(run) == before, "the job of the leader goes on")
        start = time.monotonic()
        leader.beat.kill()
        until("the next leader", lambda name=leader.name: world.etcd.values(PREFIX + "leader/").get("g", {}).get("node", name) != name)
        print(f"  the next node leads after {time.monotonic() - start:.1f} s")
        leader.start()
    world.until_calm()
    run.expect(all(job[0] == "alone" for job in jobs(run)), "no two jobs overlap")
    check_tokens(run, [(int(job[2]), job[1]) for job in jobs(run)])


Run(__doc__).main(endings, readers, handovers, lives, upgrade)
