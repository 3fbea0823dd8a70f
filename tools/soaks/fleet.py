"""Three detectors share nodes through etcd, while they, etcd, and nodes fail."""
import collections
import contextlib
import csv
import http.server
import json
import os
import signal
import sqlite3
import subprocess
import sys
import threading
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "lib"))
from etcd import Etcd, below
from harness import free_port, until
from live import ROOT, Cable, Run, call, get, quantile, require
from served import HTTPDetector
from watched import Nodes, Reader

PREFIX = "/phi/shop/"
# On a busy machine, this script's nodes pause.
PATIENT = ["--level=suspect=mistakes=1/1d,after=2s,within=2500ms", "--level=evict=mistakes=1/365d,after=3s,within=3500ms"]
STEADY = {"suspect": "timeout=1h", "evict": "timeout=2h"}
MORTAL_NODES = 20


class Fleet(Nodes):
    """A busy machine may stop the nodes. So unless real time is judged, only some nodes can die, and the others have the levels `STEADY`."""

    def __init__(self, run, members, size, *options, mortal=MORTAL_NODES):
        self.mortal = range(size if run.judges_real_time else mortal)
        steady = json.dumps({f"g/{node}": {"levels": STEADY} for node in range(size) if node not in self.mortal})
        self.etcd = Etcd(run, members)
        self.cables = [Cable(run, *self.etcd.ports) for _ in range(3)]
        detectors = [HTTPDetector(run, "--cluster=shop", f"--name=d{number}", *(f"--etcd=http://{address}" for address in cable.addresses), f"--state=state-{number}", "--replicas=2", *options,
                                  PHI_NODES=steady)
                     for number, cable in enumerate(self.cables)]
        super().__init__(run, detectors, size, 0.5 if run.short else 1)
        self.options = ["--cluster=shop", self.etcd.option]
        self.feed, self.times = Reader(self, *self.options, "--group=g"), collections.defaultdict(list)
        self.until_watched(range(3), size)
        self.feed.until("all nodes", lambda: len({event["node"] for event in self.feed.events(group="g", to="trusted")}) == size)

    def kill(self, count):
        victims = [(node, self.starts[node][0]) for node in self.run.random.sample(self.mortal, count)]
        self.deaths.update(dict.fromkeys(victims, time.time()))
        return victims

    def status(self, number):
        status, text = get(self.detectors[number].address, "/api/v1/status")
        return json.loads(text)["cluster"] if status == 200 else {"detectors": 0, "shards": 0}  # a starved detector does not answer

    def until_watched(self, numbers, nodes):
        """Waits until these detectors own all shards, and then until each node has two opinions. Returns both instants."""
        until("the owners", lambda: all(self.status(number)["detectors"] == len(numbers) for number in numbers), self.detectors[numbers[0]].program)
        owned = time.time()
        until("the votes", lambda: [value["listening"] for value in self.etcd.values(PREFIX + "detectors/").values()] == [True] * len(numbers))
        until("the opinions", lambda: time.sleep(0 if self.run.short else 0.5) or self.etcd.count(PREFIX + "opinions/") >= 2 * nodes)
        return owned, time.time()

    def until_settled(self):
        until("the handover", lambda: sum(self.status(number)["shards"] for number in range(3)) == 512)

    @contextlib.contextmanager
    def fault(self, name, survivors=(0, 1, 2)):
        """Nodes die when the fault begins. They are started again once the feed has their deaths."""
        nodes = self.etcd.count(PREFIX + "present/") - 5
        victims, start = self.kill(5), time.time()
        yield
        owned, watched = self.until_watched(survivors, nodes - (0 if self.run.short else 50))  # the swarm's nodes die, too
        self.feed.until(f"the deaths during '{name}'", lambda: self.feed.suspects(victims))
        found = [at for death, at in self.feed.suspicions() if death in victims]
        for what, instants in [("all shards owned", [owned]), ("two opinions on each node", [watched]), ("deaths found", found)]:
            self.times[name, what] += [at - start for at in instants]
        self.revive(victims)

    def revive(self, victims):
        self.restart({node for node, _ in victims} | set(self.run.random.sample(list(self.starts), 3)))
        self.feed.until("the restarts", lambda: self.restarts <= set(self.feed.restarts()))

    def local(self, number, *options):
        reader = Reader(self, f"--from={self.detectors[number].at['events']}", f"--control={self.detectors[number].at['control']}", "--start=now", *options)
        reader.program.line("up to date")
        return reader

    def check(self):
        run, events = self.run, [event for event in self.feed.events() if event]
        run.expect(all(node in self.mortal for (node, _), _ in self.feed.suspicions()), "no steady node is suspected")
        if run.judges_real_time:
            # This script may be so late that the detectors are right to suspect its nodes.
            found = sorted(start for start, at in self.feed.suspicions() if at > self.deaths.get(start, at) or not self.was_late)
            run.expect(found == sorted(self.deaths), f"each death once, and no living node: {set(found) ^ set(self.deaths)}")
        run.expect(sorted(self.feed.restarts()) == sorted(self.restarts), "each restart once")
        run.expect(all(a["sequence"] < b["sequence"] for a, b in zip(events, events[1:])), "sequences rise")
        last = {}
        for event in self.feed.events(kind="transition"):
            topic = event["level"], event["group"], event["node"]
            run.expect(event["from"] == last.get(topic, event["from"]), f"no transition is missing or repeated before {event}")
            run.expect(event["group"] != "g" or event["life"] == event["incarnation"], f"each restart adds one life: {event}")
            run.expect(event["scope"] == "cluster" and event["votes"] == len(event["opinions"]["for"]) > len(event["opinions"]["against"]), event)
            last[topic] = event["to"]
        print(f"  {self.feed.summary()}; {len(self.feed.restarts())} of {len(self.restarts)} restarts")
        for (name, what), times in self.times.items():
            print(f"  {name}: {what} after {min(times):.1f}, {quantile(times, 0.5):.1f}, {max(times):.1f} s (min, p50, max of {len(times)})")


def kill_leader(fleet):
    leader = fleet.etcd.leader()
    with fleet.fault("etcd's leader killed"):
        fleet.etcd.kill(leader)
    fleet.etcd.start(leader)


def kill_detector(fleet, with_leader=False):
    number, leaders = fleet.run.random.randrange(3), [fleet.etcd.leader()] * with_leader
    with fleet.fault("both killed" if with_leader else "a detector killed", sorted({0, 1, 2} - {number})):
        fleet.etcd.kill(*leaders)
        fleet.detectors[number].kill()
    fleet.etcd.start(*leaders)
    fleet.detectors[number].start()


def kill_both(fleet):
    kill_detector(fleet, with_leader=True)


def cut(fleet):
    number = fleet.run.random.randrange(3)
    local = fleet.local(number, "--to=suspected")
    notices = fleet.local(number, "--kind=notice")
    with fleet.fault("a detector cut off from etcd", sorted({0, 1, 2} - {number})):
        fleet.cables[number].is_whole.clear()
    notices.until("the notice", lambda: notices.events(code="cluster-lost"))
    victims = fleet.kill(10 if fleet.run.short else 20)
    local.until("a local verdict", lambda: local.events(to="suspected", scope="local"))
    fleet.cables[number].is_whole.set()
    notices.until("the return", lambda: notices.events(code="cluster-joined"))
    local.program.kill()
    notices.program.kill()
    fleet.feed.until("the deaths", lambda: fleet.feed.suspects(victims))
    fleet.revive(victims)


def pause(fleet):
    number = fleet.run.random.randrange(3)
    with fleet.fault("a detector stopped", sorted({0, 1, 2} - {number})):
        fleet.detectors[number].program.send_signal(signal.SIGSTOP)
    fleet.detectors[number].program.send_signal(signal.SIGCONT)
    until("its return", lambda: fleet.etcd.count(PREFIX + "detectors/") == 3)


def compact(fleet):
    cursor = max(event.get("revision", 0) for event in fleet.feed.events())
    victims = fleet.kill(5)
    fleet.feed.until("the deaths", lambda: fleet.feed.suspects(victims))
    # On a busy machine, a node may be suspected already when it dies.
    for node, _ in victims:
        cursor = min(cursor, fleet.feed.events(level="suspect", node=str(node), to="suspected")[-1]["revision"] - 1)
    for is_compacted in (False, True):
        if is_compacted:
            fleet.etcd.compact()
        late = Reader(fleet, *fleet.options, "--group=g", f"--after-revision={cursor}")
        late.until("the missed deaths", lambda: late.suspects(victims))
        late.program.kill()
        said, sequences = "".join(line for _, line in late.program.lines), [event["sequence"] for event in late.events() if event]
        fleet.run.expect(("compacted" in said) == is_compacted, "only a compaction is reported")
        whole = fleet.feed.until("the same events", lambda: (all_ := [e["sequence"] for e in fleet.feed.events() if e.get("revision", 0) > cursor])[-1] >= sequences[-1] and all_)
        fleet.run.expect(set(sequences) <= set(whole) if is_compacted else sequences == whole[:len(sequences)], "a late reader has the same events")
    fleet.revive(victims)


def restart_all(fleet):
    with fleet.fault("all restarted"):
        members = range(len(fleet.etcd.members))
        fleet.etcd.kill(*members)
        for detector in fleet.detectors:
            detector.kill()
        fleet.etcd.start(*members)
        for detector in fleet.detectors:
            detector.start()


def hooks(run):
    """a watcher runs a command for each death, over its own restart, a compaction, and a new cluster"""
    fleet = Fleet(run, 1, 20, *PATIENT, mortal=6)
    done = run.folder / "done"
    done.touch()

    def watch():
        return run.start(run.phi, "watch", *fleet.options, "--level=suspect", "--to=suspected", "--cursor=cursor", "--exec=echo $PHI_EVENT_NODE >>done")
    watcher = watch()
    for is_compacted in (False, True):
        watcher.line("up to date")
        watcher.terminate()
        watcher.wait()
        victims = [(node, 1) for node in range(3 * is_compacted, 3 * is_compacted + 3)]
        fleet.deaths.update(dict.fromkeys(victims, time.time()))
        fleet.feed.until("the deaths", lambda: fleet.feed.suspects(victims))
        if is_compacted:
            fleet.etcd.compact()
        watcher = watch()
        until("the commands", lambda: {str(node) for node, _ in victims} <= set(done.read_text().split()), watcher)
    commands = collections.Counter(done.read_text().split())
    fleet.feed.until(f"a suspicion for each of {commands}", lambda: commands <= collections.Counter(str(node) for (node, _), _ in fleet.feed.suspicions()))
    if run.judges_real_time and not fleet.was_late:
        run.expect(sorted(commands.elements()) == list("012345"), "one command for each death")
    epoch = fleet.feed.events(kind="transition")[0]["epoch"]
    fleet.etcd.call("kv/deleterange", **below(PREFIX))
    watcher.line("has a new event log")
    fleet.feed.until("the new cluster", lambda: len({event["node"] for event in fleet.feed.events(level="suspect", to="trusted") if event["epoch"] != epoch}) == 14)


def relayed(run):
    """shards move while the nodes are behind a relay"""
    etcd = Etcd(run, 1)
    detectors = [HTTPDetector(run, "--cluster=shop", etcd.option, f"--name=d{number}", "--replicas=1", *PATIENT) for number in range(2)]
    relay = run.start(run.phi, "relay", f"--from=ipc://{run.folder}/relay", *(f"--to={detector.at['heartbeats']}" for detector in detectors))
    run.start(run.phi, "swarm", f"--to=ipc://{run.folder}/relay", "--nodes=100", "--every=200ms", "--for=1h")
    until("all nodes", lambda: etcd.count(PREFIX + "present/") == 100, relay)
    detectors[0].program.terminate()
    until("the move", lambda: [key[-2:] for key, value in etcd.values(PREFIX + "opinions/").items() if value["heard"]] == ["d1"] * 100, relay)
    detectors[0].start()
    until("the handover", lambda: sum(detector.get("status")["nodes"] for detector in detectors) == etcd.count(PREFIX + "opinions/") == 100
          and all(detector.get("status")["nodes"] for detector in detectors), relay)
    run.expect(not [event for event in etcd.values(PREFIX + "verdicts/").values() if event["from"] != "new"], "no verdict changed")


def short(fault, members):
    def part(run):
        fleet = Fleet(run, members, 60, *PATIENT)
        fault(fleet)
        fleet.check()
    part.__name__, part.__doc__ = fault.__name__, "60 nodes"
    return part


def faults(run):
    """10,000 nodes of the swarm, and ten rounds of all faults"""
    fleet, rounds, size = Fleet(run, 3, 100), int(os.environ.get("PHI_SOAK_ROUNDS", 10)), 10_000
    targets = [f"--to={detector.at['heartbeats']}" for detector in fleet.detectors]
    feed = Reader(fleet, *fleet.options, "--group=swarm", "--level=suspect")
    swarm = run.start(run.phi, "swarm", *targets, f"--nodes={size}", f"--crash={60 * rounds}", f"--for={300 * rounds}s", f"--seed={run.seed}", "--truth=truth.csv")
    fleet.until_watched(range(3), size)
    fleet.until_settled()
    for _ in range(rounds):
        for fault in (kill_leader, compact, kill_detector, kill_both, cut, restart_all):
            start = time.time()
            fault(fleet)
            fleet.until_watched(range(3), size - 60 * rounds)
            fleet.until_settled()
            print(f"  {fault.__name__}: {time.time() - start:.0f} s until all was as before")
    swarm.terminate()
    swarm.wait()
    truth = {row["node"].split("/")[-1]: row for row in csv.DictReader((run.folder / "truth.csv").open()) if row["event"] != "start"}

    def verdicts():
        return {event["node"]: event["to"] for event in feed.events(level="suspect")}
    feed.until("the end of the swarm", lambda: time.sleep(1) or "trusted" not in verdicts().values())
    run.expect(verdicts() == {node: {"crash": "suspected", "leave": "left"}[row["event"]] for node, row in truth.items()}, "the feed agrees with the truth")
    times = [event["received"] - int(truth[event["node"]]["at_unix_ns"]) / 1e9 for event in feed.events(to="suspected")]
    for node, count in collections.Counter(event["node"] for event in feed.events(to="suspected")).items():
        run.expect(count == 1 and truth[node]["event"] == "crash", [truth[node], *(feed.events(node=node) if count > 1 or truth[node]["event"] != "crash" else [])])
    crashes = sum(row["event"] == "crash" for row in truth.values())
    run.expect(len(times) == crashes and min(times) > 0, "each crash of the swarm once, and no living node")
    print(f"  swarm: {len(times)} suspicions for {crashes} crashes, after {quantile(times, 0.5):.2f} s (p50), {quantile(times, 0.99):.2f} s (p99); {sum(t <= 0 for t in times)} false")
    fleet.check()


def costs(run):
    """requests to etcd in a calm cluster and for 1,000 deaths at once, and the time that it adds"""
    fleet = Fleet(run, 3, 100)
    targets = [f"--to={detector.at['heartbeats']}" for detector in fleet.detectors]
    fleet.until_settled()
    for size, group in [(1000, "mass"), (9000, "calm")]:
        swarm = run.start(run.phi, "swarm", *targets, f"--nodes={size}", f"--group={group}", "--for=1h")
        mass = swarm if group == "mass" else mass
        until("the swarm", lambda: fleet.etcd.count(f"{PREFIX}opinions/{group}/") == 2 * size)
        time.sleep(3)
        before = fleet.etcd.requests()
        time.sleep(15)
        print(f"  {fleet.etcd.count(PREFIX + 'present/')} nodes: {(calm := (fleet.etcd.requests() - before) / 15):.1f} requests a second, with one reader; "
              f"a detector has {fleet.detectors[0].program.megabytes():.0f} MB, a member of etcd {fleet.etcd.members[0].megabytes():.0f} MB")
    locals_ = [fleet.local(number, "--group=g") for number in range(3)]
    for _ in range(20):
        victims = fleet.kill(2)
        fleet.feed.until("the deaths", lambda: fleet.feed.suspects(victims))
        fleet.revive(victims)
    owners = collections.defaultdict(list)
    for death, at in (pair for reader in locals_ for pair in reader.suspicions()):
        owners[death].append(at)
    for name, choose in [("first", min), ("second", max)]:
        added = [(at - choose(owners[death])) * 1000 for death, at in fleet.feed.suspicions()]
        print(f"  verdict after the {name} owner's own: {quantile(added, 0.5):.0f} ms (p50), {max(added):.0f} ms (max of {len(added)})")
    feed = Reader(fleet, *fleet.options, "--group=mass", "--start=now")
    feed.program.line("up to date")
    mass.kill()
    feed.until("the hold", lambda: feed.events(kind="hold", code="begins"))
    run.expect(list(fleet.etcd.values(PREFIX + "hold/")) == ["mass"] and not feed.events(group="mass", to="suspected"), "one hold, and no verdict")
    before, start = fleet.etcd.requests(), time.time()
    feed.until("the deaths", lambda: len(feed.events(group="mass", to="suspected")) == 2000)
    requests, events = fleet.etcd.requests() - before - (calm + 1) * (time.time() - start), feed.events(group="mass", to="suspected")
    batches = collections.Counter(event["revision"] for event in events if event["level"] == "suspect")
    run.expect(max(batches.values()) <= 128, "small batches")
    print(f"  1,000 deaths, 2,000 transitions: {requests:.0f} further requests, {len(batches)} revisions, all within {events[-1]['received'] - events[0]['received']:.1f} s")


def leaders(run):
    """leaders and other nodes crash and restart"""
    fleet = Fleet(run, 1 if run.short else 3, 20, *PATIENT * run.short)
    readers = [run.start(run.phi, "lead", *fleet.options, "--group=g") for _ in range(2)]

    def elections(reader=readers[0]):
        return [{**json.loads(line), "received": at} for at, line in reader.lines if line.startswith("{")]
    gaps, stale = [], []
    while len(fleet.deaths) < (3 if run.short else 200):
        turn = len(gaps)
        leader = until("a leader", lambda: elections() and elections()[-1].get("node") and elections()[-1], readers[0])
        start = int(leader["node"]), fleet.starts[int(leader["node"])][0]
        victims = {start, *fleet.kill(1)}
        fleet.deaths.setdefault(start, time.time())
        if turn % 25 == 10:
            fleet.detectors[turn % 3].kill()
            fleet.detectors[turn % 3].start()
        for victim in victims:
            fleet.feed.until("the death", lambda: fleet.feed.suspects([victim]))
            name = str(victim[0])
            revision = fleet.feed.events(level="suspect", to="suspected", node=name)[-1]["revision"]
            stale += [victim] * (name in fleet.etcd.values(PREFIX + "present/g/", revision))
        dead = {str(node) for node, _ in victims}
        new = until("a new leader", lambda: elections()[-1].get("node") not in dead | {None} and elections()[-1], readers[0])
        gaps.append((new["received"] - fleet.deaths[start], fleet.feed.events(level="suspect", to="suspected", node=leader["node"])[-1]["threshold"]["seconds"]))
        fleet.restart(node for node, _ in victims)
        fleet.feed.until("the restarts", lambda: fleet.restarts <= set(fleet.feed.restarts()))
        if run.judges_real_time and not fleet.was_late:
            run.expect(fleet.etcd.values(PREFIX + "leader/")["g"]["node"] == new["node"], "a node that returns does not take the lead")
    holders = {(line["token"], line["node"]) for reader in readers for line in elections(reader) if "token" in line}
    tokens = [line["token"] for line in elections() if "token" in line]
    run.expect(len(dict(holders)) == len(holders) and tokens == sorted(set(tokens)), "each token has one leader, and tokens rise")
    run.expect(not stale, f"no suspected node is present: {stale}")
    run.expect(run.short or all(gap <= timeout + 5 for gap, timeout in gaps), "a new leader within the timeout and 5 s")
    times = [gap for gap, _ in gaps]
    print(f"  {len(fleet.deaths)} crashes, {len(tokens)} leaders; a new one after {quantile(times, 0.5):.2f} s (p50), {max(times):.2f} s (max), "
          f"at most {max(gap - timeout for gap, timeout in gaps):.2f} s after the timeout; {len(stale)} keys of suspected nodes")
    fleet.check()
    if not run.short:
        for cable in fleet.cables:
            cable.is_whole.clear()
        start = time.time()
        until("the end of presence", lambda: not fleet.etcd.count(PREFIX + "present/") and not fleet.etcd.count(PREFIX + "leader/"))
        print(f"  all detectors cut off: the keys ended after {time.time() - start:.1f} s")
        for cable in fleet.cables:
            cable.is_whole.set()
        until("presence", lambda: fleet.etcd.count(PREFIX + "present/") == 20 and elections()[-1].get("token", 0) > tokens[-1])


def serve(run, text):
    """The address of a server that answers everything with this text."""
    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            self.wfile.write(f"HTTP/1.0 200 OK\r\n\r\n{text}".encode())
    server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    run.callback(server.shutdown)
    return f"127.0.0.1:{server.server_port}"


def examples(run):
    """nginx follows the present nodes, and a job runs on the leader alone"""
    etcd, folder, port = Etcd(run, 1), ROOT / "examples/fleet", free_port()
    detector = HTTPDetector(run, "--cluster=shop", etcd.option, *(f"--level={name}={policy}" for name, policy in STEADY.items()))
    nodes = {name: detector.beat(f"web/{name}", "--every=200ms", f"--label=address={serve(run, name)}") for name in "ab"}
    detector.beat("other/a")
    paths = " ".join(f"{kind}_temp_path {run.folder};" for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
    (run.folder / "template").write_text("pid nginx.pid;\n" + (folder / "nginx.conf.template").read_text().replace("8080", str(port)).replace("http {", "http { " + paths))
    nginx = [require("/usr/sbin/nginx", "nginx-light"), "-p", run.folder, "-c", "nginx.conf", "-e", "stderr"]
    script = run.start(folder / "upstreams.sh", "shop", "web", "template", "nginx.conf", *nginx, "-s", "reload",
                       env={**os.environ, "ETCDCTL_ENDPOINTS": etcd.urls[0]}, start_new_session=True)
    run.callback(os.killpg, script.pid, signal.SIGKILL)
    jobs = {name: run.start(run.phi, "lead", "--cluster=shop", etcd.option, "--group=web", f"--node={name}", f"--exec=echo running $$; exec '{folder}/job.sh' jobs.db")
            for name in nodes}
    for job in jobs.values():
        run.callback(job.wait)
        run.callback(job.terminate)

    def servers():
        return (run.folder / "nginx.conf").exists() and (run.folder / "nginx.conf").read_text().count("server 127")

    def tokens():
        with contextlib.closing(sqlite3.connect(run.folder / "jobs.db", timeout=60)) as database, contextlib.suppress(sqlite3.OperationalError):
            return [token for token, in database.execute("select token from runs order by rowid")]
    until("both servers", lambda: servers() == 2, script)
    proxy = run.start(*nginx, "-g", "daemon off;")
    run.callback(proxy.wait)
    run.callback(proxy.terminate)
    until("answers of both", lambda: {get(f"127.0.0.1:{port}", "/")[1] for _ in range(4)} == {"a", "b"}, proxy)
    first = until("the job", tokens, jobs["a"])[0]
    leader = etcd.values(PREFIX + "leader/")["web"]["node"]
    (other,) = set(nodes) - {leader}
    run.expect(not any("running" in line for _, line in jobs[other].lines), "only the leader runs the job")
    nodes[leader].kill()  # its server goes on, so only the new configuration can avoid it
    detector.phi("tune", f"--node=web/{leader}", "suspect=timeout=2s", statuses=[0])
    until("answers of one", lambda: {get(f"127.0.0.1:{port}", "/")[1] for _ in range(10)} == {other}, script)
    jobs[other].line("running")
    rows = until("the job of the new leader", lambda: (rows := tokens()) and rows[-1] > first and rows, jobs[other])
    run.expect(rows == sorted(rows), "the database has no row of a former leader after one of the next")
    until("the end of the first job", lambda: not Path("/proc", jobs[leader].line("running").split()[1]).exists())


def refusals(run):
    """what cannot be a cluster"""
    etcd = Etcd(run, 1, "--max-txn-ops=16")
    member = ["--cluster=shop", etcd.option]
    first = HTTPDetector(run, *member, "--name=a", "--state=a")
    first.program.line("joined the cluster")
    twin = HTTPDetector(run, *member, "--name=a")
    for options, status, words in [
        (["--cluster=a/b", etcd.option], 64, "invalid cluster name"), (["--cluster=shop"], 2, "needs etcd"), ([etcd.option], 2, "add --cluster"),
        (["--cluster=shop", "--etcd=etcd:2379"], 64, "not a URL of etcd"), ([*member, etcd.option], 2, "named twice"),
        (["--cluster=shop", "--etcd=http://192.0.2.1:2379"], 2, "--insecure"), ([*member, "--shard=1/2"], 2, "leave out --shard"),
        ([*member, "--presence=gone"], 2, "expected suspect, evict, or off"), ([*member, "--replicas=2"], 2, "has --replicas 3"),
        ([*member, "--level=evict=phi=3", "--level=suspect=phi=8"], 2, "levels suspect, evict, and this detector has evict, suspect"),
        ([*member, "--presence=evict"], 2, "has --presence suspect"), ([*member, "--cluster-id=other"], 2, "this detector belongs to other"),
    ]:
        done = subprocess.run([run.phi, "detect", "--http=off", *run.endpoints("refused"), *options], cwd=run.folder, capture_output=True, text=True, timeout=120)
        run.expect(done.returncode == status and words in done.stderr, done)
    # Other policies are accepted, and so is an etcd with small transactions.
    second = HTTPDetector(run, *member, "--name=b", *PATIENT)
    nodes = Nodes(run, [first, second], 50, 0.2)
    feed = Reader(nodes, *member)
    until("both opinions", lambda: etcd.count(PREFIX + "opinions/") == 100 and all(value["listening"] for value in etcd.values(PREFIX + "detectors/").values()))
    # Not by the event: a detector whose lease has just begun abstains from a suspicion, and then has no policy in it.
    until("both policies", lambda: len({opinion["levels"][0].get("policy") for opinion in etcd.values(PREFIX + "opinions/").values()} - {None}) == 2)
    (victim,) = nodes.kill(1)
    feed.until("the death", lambda: feed.suspects([victim]))
    event = feed.events(level="suspect", node=str(victim[0]), to="suspected")[-1]
    run.expect(all("policy" in opinion for opinion in event["opinions"]["for"]), event)
    twin.program.line("another detector is up under the name a")
    run.expect(twin.program.wait() == 2, "a second detector of one name ends")
    # Its state folder keeps a detector from joining another cluster of the same name.
    first.kill()
    other = Etcd(run, 1)
    HTTPDetector(run, "--cluster=shop", other.option).program.line("joined the cluster")
    HTTPDetector(run, "--cluster=shop", other.option, "--name=a", "--state=a").program.line("this detector belongs to")


def outages(run):
    """etcd is misconfigured, full, or old: one sentence each, and the detector goes on alone"""
    def local(words, *options):
        detector = HTTPDetector(run, "--cluster=shop", f"--name=d{free_port()}", *options)
        detector.program.line(words)
        until(f"local verdicts after '{words}'",
              lambda: detector.get("status")["cluster"]["scope"] == "local" and "its verdicts are local" in detector.phi("status"), detector.program)
        return detector
    local("use 3.4 or later", "--etcd=http://" + serve(run, '{"etcdserver":"3.3.25"}')).kill()
    local("does not answer as etcd does", "--etcd=http://" + serve(run, "<html>")).kill()
    alone = local("cannot reach etcd", "--etcd=http://127.0.0.1:1")
    alone.beat("g/1")
    run.start(run.phi, "watch", f"--from={alone.at['events']}", f"--control={alone.at['control']}").line('"scope":"local"')
    alone.kill()

    call("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-subj", "/O=test", "-addext", "subjectAltName=IP:127.0.0.1",
         "-keyout", "key", "-out", "cert", cwd=run.folder)
    secure = Etcd(run, 1, "--cert-file=cert", "--key-file=key", "--client-cert-auth", "--trusted-ca-file=cert", scheme="https")
    local("check --etcd-ca-file", secure.option).kill()
    local("check --etcd-ca-file", secure.option, "--etcd-ca-file=cert").kill()
    HTTPDetector(run, "--cluster=shop", secure.option, "--etcd-ca-file=cert", "--etcd-cert-file=cert", "--etcd-key-file=key").program.line("joined the cluster")

    etcd = Etcd(run, 1, "--bcrypt-cost=4")
    alarm = {"memberID": etcd.call("maintenance/status")["header"]["member_id"], "alarm": "NOSPACE"}
    etcd.call("maintenance/alarm", action="ACTIVATE", **alarm)
    detector = local("reached its quota", etcd.option)
    detector.beat("g/1")
    etcd.call("maintenance/alarm", action="DEACTIVATE", **alarm)
    detector.program.line("joined the cluster")
    until("presence", lambda: etcd.count(PREFIX + "present/"))
    if not run.short:
        etcd.call("maintenance/alarm", action="ACTIVATE", **alarm)
        detector.beat("g/2")
        until("the end of presence, which would go out of date", lambda: not etcd.count(PREFIX + "present/"))
        etcd.call("maintenance/alarm", action="DEACTIVATE", **alarm)
        until("presence", lambda: etcd.count(PREFIX + "present/") == 2)
    detector.program.terminate()
    run.expect(detector.program.wait() == 0, "it stops")
    for user, kind in [("root", "READWRITE"), ("writer", "READWRITE"), ("reader", "READ")]:
        etcd.call("auth/user/add", name=user, password="secret")
        etcd.call("auth/role/add", name=user)
        etcd.call("auth/role/grant", name=user, perm={"permType": kind, **below(PREFIX)})
        etcd.call("auth/user/grant", user=user, role=user)
    etcd.call("auth/enable")
    (run.folder / "password").write_text("wrong\n")
    local("refused the login", etcd.option).kill()
    detector = local("refused the login", etcd.option, "--etcd-user=writer", "--etcd-password-file=password")
    (run.folder / "password").write_text("secret\n")
    detector.program.line("joined the cluster")
    local("denied permission", etcd.option, "--etcd-user=reader", "--etcd-password-file=password")
    detector.beat("g/1")
    run.start(run.phi, "watch", "--cluster=shop", etcd.option, "--etcd-user=reader", "--etcd-password-file=password").line('"to":"trusted"')


run = Run(__doc__)
SHORT = [short(kill_leader, 3), short(kill_detector, 1), short(kill_both, 3), short(cut, 1), short(pause, 1), short(compact, 1), short(restart_all, 1)]
run.main(refusals, outages, examples, hooks, leaders, *SHORT if run.short else [relayed, costs, faults])
