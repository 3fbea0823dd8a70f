"""Three hosts with etcd and a detector each are one installation, while all of them are replaced, and while etcd fails. It needs root."""
import contextlib
import json
import shutil
import subprocess
import sys
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "lib"))
from etcd import Etcd
from harness import Detector, Program, until
from live import ROOT, Run, call, get, require
from network import Network
from packaged.earlier import earlier_program

SETTINGS = """
cluster: {name: shop, etcd: [%s]}
insecure: true
levels: {suspect: timeout=%s, evict: timeout=1h}
incidents: {after: 3s}
notify: [{exec: 'printf "%%s\\n" "$(cat)" >> pages'}]
"""
TIMEOUT = "4s"
# The timeout of living nodes unless real time is judged, because a busy machine may stop them.
STEADY_TIMEOUT = "30m"
SUBSCRIBER = "import phi_detector\nfor event in phi_detector.cluster_events(): print(event.kind, event.node, event.to, flush=True)"


class Site:
    """The fourth host has the nodes and the operator. Each joins with one invitation."""

    def __init__(self, run: Run, *options: str, program: Path | None = None, size: int = 10) -> None:
        self.program = program or run.phi
        self.run, self.options = run, options
        self.network = Network(run, 4)
        *self.hosts, self.outside = self.network.hosts
        peers = ",".join(f"m{number}=http://{host.address}:2380" for number, host in enumerate(self.hosts))
        self.etcd_options = [f"--initial-cluster={peers}", "--quota-backend-bytes=8000000", "--listen-client-urls=http://0.0.0.0:2379"]
        self.etcd = [self.start_etcd(number) for number in range(3)]
        for member in self.etcd:
            member.line("ready to serve client requests")
        run.output("keygen", "detector")
        urls = ", ".join(f"'http://{host.address}:2379'" for host in self.hosts)
        (run.folder / "phi.yaml").write_text(SETTINGS % (urls, TIMEOUT if run.judges_real_time else STEADY_TIMEOUT))
        (run.folder / "pages").touch()
        self.detectors = [self.start_detector(number) for number in range(3)]
        for number in range(3):
            addresses = run.folder / f"d{number}/keys/cluster"
            until("the addresses of all members", lambda file=addresses: file.exists() and len(file.read_text().split()) == 3, self.detectors[number])
        self.operator = "PHI_INVITATION=" + run.output("invite", "--operator", "--state=d1").split()[-1]
        self.invitation = "PHI_INVITATION=" + run.output("invite", "web", "--state=d0").split()[-1]
        self.everywhere("the invitation", lambda number: "web" in run.output("invite", "--list", f"--state=d{number}"))
        self.nodes = {f"n{number}": self.beat(f"n{number}", rack=number // 2) for number in range(size)}
        self.everywhere("all nodes", lambda number: list(self.states(number).values()) == ["trusted"] * size)
        # A detector that had not yet loaded the invitation has refused the nodes, which then wait before they try again.
        for name in self.nodes:
            self.await_votes(0, name)
        self.start = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())

    def start_etcd(self, number: int, *options: str) -> Program:
        address = f"http://{self.hosts[number].address}"
        return self.hosts[number].start(
            require("/usr/bin/etcd", "etcd-server"), f"--name=m{number}", f"--data-dir=m{number}", f"--advertise-client-urls={address}:2379",
            f"--listen-peer-urls={address}:2380", f"--initial-advertise-peer-urls={address}:2380", *self.etcd_options, *options)

    def start_detector(self, number: int) -> Program:
        host, keys = self.hosts[number], self.run.folder / f"d{number}/keys"
        for folder in (keys.parent, keys):
            folder.mkdir(0o700, exist_ok=True)
        shutil.copy(self.run.folder / "detector.key", keys)
        return host.start(self.program, "detect", "--config=phi.yaml", f"--name=d{number}", f"--state=d{number}", f"--listen={host.address}", *self.options)

    def beat(self, name: str, rack: int) -> Program:
        return self.outside.start("env", self.invitation, self.run.phi, "beat", f"--node={name}", f"--label=rack=r{rack}", "--every=500ms")

    def kill(self, name: str) -> None:
        self.nodes[name].kill()
        self.nodes[name].wait()
        self.set_timeout(name, TIMEOUT)

    def revive(self, name: str) -> None:
        self.set_timeout(name, STEADY_TIMEOUT)
        self.nodes[name] = self.beat(name, rack=int(name[1]) // 2)

    def set_timeout(self, name: str, timeout: str) -> None:
        """If real time is judged, each node keeps `TIMEOUT`."""
        if not self.run.judges_real_time:
            running = next(number for number, detector in enumerate(self.detectors) if detector.poll() is None)
            self.command(running, "tune", f"--node=web/{name}", f"suspect=timeout={timeout}")

    def call(self, number: int, *words: str) -> subprocess.CompletedProcess[str]:
        line = ["nsenter", f"--net={self.network.hosts[number].path}", *words]
        return subprocess.run(line, env=self.run.environment, capture_output=True, text=True, check=False)

    def phi(self, number: int, *words: str) -> subprocess.CompletedProcess[str]:
        return self.call(number, "env", self.operator if number == 3 else "PHI_INVITATION=none", self.run.phi, *words, "--timeout=30s")

    def command(self, number: int, *words: str) -> None:
        """A detector refuses changes while it has no connection to etcd."""
        until(f"phi {words}", lambda: self.phi(number, *words).returncode == 0)

    def get(self, number: int, path: str) -> str:
        return self.call(number, "curl", "--noproxy", "*", "-sf", f"http://127.0.0.1:7780/{path}").stdout

    def ask(self, number: int, path: str) -> Any:
        return json.loads(until(f"an answer to {path}", lambda: self.get(number, f"api/v1/{path}")))

    def explain(self, number: int, node: str) -> Any:
        return json.loads(self.phi(number, "explain", node, "--json").stdout or "{}")

    def states(self, number: int) -> dict[str, str]:
        return {node["node"]: node["state"] for node in self.ask(number, "nodes")["nodes"]}

    def everywhere(self, what: str, holds: Callable[[int], object]) -> None:
        for number in range(3):
            until(f"{what} at d{number}", lambda number=number: holds(number), self.detectors[number])

    def sent(self) -> list[Any]:
        return [json.loads(line) for line in (self.run.folder / "pages").read_text().split("\n")[:-1]]

    def messages(self, subject: str, step: str = "opened") -> list[Any]:
        return [each["data"] for each in self.sent() if each["type"] == f"incident.{step}" and each["data"]["subject"] == subject]

    def open_alerts(self, name: str) -> list[Any]:
        """Those that name a node. From the third death within a minute on, the nodes share the alert of their group."""
        last = {each["data"]["id"]: each for each in self.sent()}.values()
        return [each["data"] for each in last if each["type"] != "incident.closed" and f"web/{name}" in each["data"]["nodes"]]

    def incidents(self, number: int) -> list[list[str]]:
        return sorted(sorted(each["nodes"]) for each in self.ask(number, "incidents")["open"] if each["nodes"])

    def death(self, name: str, stage: str) -> Any:
        start = time.monotonic()
        self.kill(name)
        page = until(f"the page for {name}", lambda: self.open_alerts(name))[0]
        print(f"  {stage}: paged after {time.monotonic() - start:.1f} s")
        return page

    def sender(self) -> int:
        return int(until("a sender", lambda: self.ask(0, "status")["cluster"].get("sender"))[1])

    def replace(self, number: int, victim: str) -> None:
        was_sender = self.sender() == number
        self.detectors[number].kill()
        self.detectors[number].wait()
        shutil.rmtree(self.run.folder / f"d{number}")
        self.death(victim, "the sender is dead" if was_sender else "a detector is dead")
        self.detectors[number] = self.start_detector(number)
        self.detectors[number].line("joined the cluster")
        self.await_votes(number, "n9")

    def await_votes(self, number: int, name: str) -> None:
        """Until each detector that watches the node has heard it."""
        voters = 2 if "--replicas=2" in self.options else 3
        until(f"the votes on {name}", lambda: list(self.explain(number, f"web/{name}").get("votes", {}).values()).count("trusted") >= voters)

    def prepare(self) -> None:
        """Pauses a rack, and reports two jobs."""
        self.command(3, "pause", "--label=rack=r0", "--for=1h")
        self.command(2, "tune", "--node=web/n9", "suspect=timeout=9m")
        self.everywhere("the pause", lambda number: list(self.states(number).values()).count("paused") == 2)
        for name in ("n0", "n1"):
            self.kill(name)
        for number, name in enumerate(("daily", "weekly")):
            assert self.get(number, f"beat/jobs/{name}?every=1d").startswith("OK")

    def compare_availability(self) -> None:
        end = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())
        keys = ("trusted_seconds", "suspected_seconds", "paused_seconds", "unknown_seconds")

        def agrees_with_others(number: int) -> bool:
            own, other = ({row["node"]: row for row in self.ask(each % 3, f"availability?to={end}&from={self.start}")["nodes"]} for each in (number, number + 1))
            return all(abs(own[name][key] - other[name][key]) < 10 for name in self.nodes for key in keys)

        self.everywhere("the same availability", agrees_with_others)

    def check(self, dead: list[str]) -> None:
        wanted = dict.fromkeys([*self.nodes, "daily", "weekly"], "trusted") | dict.fromkeys(("n0", "n1"), "paused") | dict.fromkeys(dead, "suspected")
        self.everywhere(f"the states {wanted}", lambda number: self.states(number) == wanted)
        self.everywhere("the headline", lambda number: self.ask(number, "overview")["headline"]["text"].startswith(f"{len(dead)} of 10 watched nodes"))
        self.everywhere("the tune", lambda number: "timeout=9m" in self.phi(number, "tune", "--json").stdout)
        self.everywhere("a failing status", lambda number: self.phi(number, "status").returncode == 1)
        for name in dead:
            self.everywhere(f"{name} in the history", lambda number: "suspected" in self.phi(number, "history", f"--node=web/{name}").stdout)  # noqa: B023
            self.everywhere(f"the outage of {name}", lambda number: self.ask(number, f"availability?node=web/{name}")["total"]["outages"] == 1)  # noqa: B023
            ends = [each for each in self.messages(f"web/{name}", "closed") if each["end_reason"] != "merged"]
            self.run.expect(self.open_alerts(name) and not ends, f"the alert of {name} stays open")
        self.everywhere("the same incidents", lambda number: self.incidents(number) == self.incidents(0))
        self.compare_availability()
        for subject in ("web/n0", "web/n1", "rack=r0", "jobs/daily", "jobs/weekly"):
            self.run.expect(not self.messages(subject), f"no page for {subject}")


def replace_all(site: Site) -> None:
    site.prepare()
    watcher = site.outside.start("env", site.operator, site.run.phi, "watch", "--cluster=shop", "--to=suspected", "--output=text")
    subscriber = site.outside.start("env", site.operator, f"PYTHONPATH={ROOT}/Sources/Clients/Python", sys.executable, "-c", SUBSCRIBER)
    site.death("n8", "all is well")
    dead = ["n8"]
    first = site.sender()
    for count in range(1 if site.run.short else 3):
        dead.append(f"n{2 + 2 * count}")
        site.replace((first + count) % 3, dead[-1])
        watcher.line(f"web/{dead[-1]}")
        subscriber.line(f"transition {dead[-1]} suspected")
    site.check(dead)
    print(f"  pages for each node: {[len(site.messages(f'web/{name}')) for name in dead]}")
    site.command(first, "forget", "web/n8")
    for name in dead[1:]:
        site.revive(name)
    until("the end of each alert under the id of its page", lambda: not any(map(site.open_alerts, dead)))
    site.command(first, "resume", "web/n0")
    until("the page after the pause", lambda: site.open_alerts("n0"))
    site.run.output("invite", "--revoke=web", f"--state=d{first}")
    site.everywhere("the revocation", lambda number: "web" not in site.run.output("invite", "--list", f"--state=d{number}"))


def replacement(run: Run) -> None:
    """each detector is replaced by an empty one, the sender first"""
    replace_all(Site(run))


def two_replicas(run: Run) -> None:
    """the same in a cluster in which each detector watches only some nodes"""
    replace_all(Site(run, "--replicas=2"))


def restore(run: Run) -> None:
    """a detector gets the history that etcd has compacted from a backup, and the rest from etcd"""
    site = Site(run)
    site.prepare()
    site.death("n2", "before the compaction")
    site.revive("n2")
    until("the end of the alert", lambda: site.messages("web/n2", "closed"))
    revision = json.loads(site.call(0, "etcdctl", "get", "none", "-w", "json").stdout)["header"]["revision"]
    site.call(0, "etcdctl", "compact", str(revision)).check_returncode()
    site.death("n4", "before the backup")
    position = run.folder / "d0/cluster/position"
    until("the position after the compaction", lambda: position.exists() and int(position.read_text().split()[1]) > 10_000 * revision)
    site.command(0, "backup", str(run.folder / "backup"))
    site.detectors[0].kill()
    site.detectors[0].wait()
    shutil.rmtree(run.folder / "d0")
    site.command(1, "pause", "web/n9", "--for=1h")
    site.death("n6", "after the backup")
    time.sleep(10)  # longer than the tolerance for availability
    site.command(1, "resume", "web/n9")
    run.output("restore", "backup", "--state=d0")
    site.detectors[0] = site.start_detector(0)
    site.detectors[0].line("joined the cluster")
    site.check(["n4", "n6"])
    run.expect(site.ask(0, "availability?node=web/n2")["total"]["outages"] == 1, "the outage before the compaction is known")
    stream = site.hosts[0].start("curl", "--noproxy", "*", "-sN", "http://127.0.0.1:7780/api/v1/events?scope=cluster&node=web/n2&to=suspected")
    site.kill("n2")
    stream.line('"scope":"cluster"')


def outages(run: Run) -> None:
    """etcd loses its majority, and then reaches its quota"""
    site = Site(run)
    site.prepare()
    for member in site.etcd[:2]:
        member.kill()
    run.expect("alone" in site.death("n2", "etcd has no majority")["summary"], "the page says that it is from one detector")
    until("the alert about etcd", lambda: site.messages("etcd"))
    run.expect("nothing was changed" in site.phi(0, "resume", "web/n0").stderr, "a command fails, and says why")
    run.expect(site.get(2, "beat/jobs/weekly?every=7d").startswith("OK"), "a ping is kept")
    site.etcd[:2] = [site.start_etcd(number) for number in range(2)]
    until("the end of the alert about etcd", lambda: len(site.messages("etcd", "closed")) >= len(site.messages("etcd")))
    site.everywhere("the ping", lambda number: sum(each["pings"] for each in site.explain(number, "jobs/weekly")["job"]["runs"]) == 2)
    site.check(["n2"])

    alerts = len(site.messages("etcd"))
    until("the quota", lambda: "exceeded" in site.call(0, "etcdctl", "put", "other", "x" * 120_000).stderr)
    site.death("n4", "etcd is full")
    until("the alert about the quota", lambda: any("quota" in page["summary"] for page in site.messages("etcd")[alerts:]))
    site.check(["n2", "n4"])


def isolation(run: Run) -> None:
    """the sender is cut off from all, and reports only itself"""
    site = Site(run)
    site.prepare()
    # The sender then knows its nodes well enough to hold their suspicions.
    site.everywhere("the habits of the nodes", lambda number: max(node["samples"] for node in site.ask(number, "nodes")["nodes"]) > 40)
    site.network.cut([site.hosts[site.sender()]])
    site.death("n2", "the sender is cut off")
    until("the alert about the member", lambda: site.messages("members"), seconds=120)
    site.network.heal()
    until("the ends", lambda: site.messages("members", "closed") and site.messages("etcd", "closed"))
    site.check(["n2"])
    subjects = {each["data"]["subject"] for each in site.sent()}
    run.expect(subjects - {"cut-off"} == {"web/n2", "members", "etcd"}, f"no further alert: {subjects}")


def full_disk(run: Run) -> None:
    """the disk of the sender fills and is freed"""
    for number in range(3):
        disk = run.folder / f"d{number}"
        disk.mkdir()
        call("mount", "-t", "tmpfs", "-o", "size=16m,mode=700", "none", disk)
        run.callback(call, "umount", "--lazy", disk)
    site = Site(run)
    sender = site.sender()
    filler = run.folder / f"d{sender}/filler"
    with contextlib.suppress(OSError):
        filler.write_bytes(bytes(16 << 20))
    site.prepare()
    site.death("n2", "the sender's disk is full")
    until("the loss of the state store", lambda: "lost" in site.ask(sender, "status")["state_store"])
    until("the warning", lambda: site.messages("impaired-members"))
    run.expect(not site.messages("state-store"), "no page for trouble that the others cover")
    filler.unlink()
    site.detectors[sender].line("persistence works again")
    site.detectors[sender].kill()
    site.detectors[sender].wait()
    site.detectors[sender] = site.start_detector(sender)
    site.detectors[sender].line("joined the cluster")
    site.check(["n2"])


def reboots(run: Run) -> None:
    """each machine is away for two minutes, with its detector and its member of etcd"""
    site = Site(run)
    for number in range(3):
        site.etcd[number].stop()
        assert site.detectors[number].stop() == 0
        other = (number + 1) % 3
        until("the note in the status", lambda: f"waits for d{number}" in site.phi(other, "status").stdout)  # noqa: B023
        time.sleep(1 if run.short else 120)
        site.etcd[number] = site.start_etcd(number)
        site.detectors[number] = site.start_detector(number)
        site.detectors[number].line("joined the cluster")
        await_votes(site, "web/n9", "trusted")
    run.expect(not site.sent(), f"no message at all: {site.sent()}")
    site.death("n2", "after the reboots")


def etcd_member(run: Run) -> None:
    """a dead member of etcd is named, and is replaced as the manual says"""
    site = Site(run)
    site.etcd[2].kill()
    site.everywhere("the member's name", lambda number: "lacks its member m2" in site.phi(number, "status").stdout)
    shutil.rmtree(run.folder / "m2")
    member = next(line for line in site.call(0, "etcdctl", "member", "list").stdout.splitlines() if ", m2, " in line).split(",")[0]
    for words in (["remove", member], ["add", "m2", f"--peer-urls=http://{site.hosts[2].address}:2380"]):
        until(f"etcdctl member {words[0]}", lambda: site.call(0, "etcdctl", "member", *words).returncode == 0)  # noqa: B023
    site.etcd[2] = site.start_etcd(2, "--initial-cluster-state=existing")
    site.everywhere("a status without that member", lambda number: "lacks its member" not in site.phi(number, "status").stdout)


def pings_of(site: Site, number: int, job: str) -> int:
    return sum(each["pings"] for each in site.explain(number, job).get("job", {}).get("runs", []))


def await_votes(site: Site, node: str, verdict: str) -> None:
    until(f"three votes for {verdict}", lambda: list(site.explain(0, node).get("votes", {}).values()) == [verdict] * 3)


def secrets(run: Run) -> None:
    """a secret URL works at each detector, also at one without etcd, until it is removed at any of them"""
    site = Site(run, size=0 if run.short else 10)
    secret = "only-for-this-test-0123456789"
    lines = run.output("keygen", "--ping", "jobs", f"--secret={secret}").splitlines()
    text = next(line for line in lines if line.startswith("sha256:")) + "\n"
    (run.folder / "d0/keys/roles/pings").write_text(text)
    site.everywhere("the secret", lambda number: site.get(number, f"ping/{secret}/backup?every=1d"))

    site.etcd[2].kill()
    site.hosts[2].configure("rule add ipproto tcp dport 2379 prohibit")
    if not run.short:
        site.detectors[2].stop()
        site.detectors[2] = site.start_detector(2)
    until("the loss of etcd", lambda: site.ask(2, "status")["cluster"]["scope"] == "local")
    assert site.get(2, f"ping/{secret}/backup")
    site.everywhere("the forwarded ping", lambda number: pings_of(site, number, "jobs/backup") >= 4)
    site.hosts[2].configure("rule del ipproto tcp dport 2379 prohibit")

    (run.folder / "d1/keys/roles/pings").write_text("")
    site.everywhere("the removal", lambda number: not site.get(number, f"ping/{secret}/other"))
    run.expect(run.short or pings_of(site, 0, "jobs/backup") == 4, "the forwarded ping counts once")

    assert site.detectors[0].stop() == 0
    (run.folder / "d0/keys/shared").unlink()
    (run.folder / "d0/keys/roles/pings").write_text(text)
    site.detectors[0] = site.start_detector(0)
    until("the removal from an old copy", lambda: not (run.folder / "d0/keys/roles/pings").read_text(), site.detectors[0])

    count = 20 if run.short else 1000
    lines = [f"sha256:{run.random.randbytes(32).hex()} jobs/job-{number}\n" for number in range(count)]
    (run.folder / "d0/keys/roles/pings").write_text("".join(lines))
    until("a secret for each of many jobs", lambda: (run.folder / "d1/keys/roles/pings").read_text().count("sha256:") == count)
    run.expect(run.short or "lease of this detector has ended" not in site.detectors[1].log(), "they do not hold a detector up")


def upgrade(run: Run) -> None:
    """a cluster of the last release is upgraded one detector at a time"""
    site = Site(run, program=earlier_program(run.folder / "source"))
    site.prepare()
    site.death("n8", "before the upgrade")
    until("the page in etcd", lambda: "acknowledged" in site.call(0, "etcdctl", "get", "/phi/shop/alerts").stdout)
    site.program = run.phi
    dead = ["n8"]
    for number in range(3):
        assert site.detectors[number].stop() == 0
        site.detectors[number] = site.start_detector(number)
        site.detectors[number].line("joined the cluster")
        for addressee in range(3):
            for path, state in (("/3", "suspected"), ("?every=1d", "trusted")):
                assert site.get(addressee, f"beat/jobs/mixed{path}")
                await_votes(site, "jobs/mixed", state)
        dead.append(f"n{2 + 2 * number}")
        site.death(dead[-1], f"{number + 1} of 3 are upgraded")
    site.command(3, "forget", "jobs/mixed")
    site.check(dead)
    site.everywhere("the runs of a job", lambda number: pings_of(site, number, "jobs/daily") == 1)
    site.revive("n8")
    end = until("the end of the earlier alert", lambda: site.messages("web/n8", "closed"))[0]
    pages = [each["id"] for each in site.messages("web/n8")]
    run.expect(pages == [end["id"]], f"an open alert goes on without a new page: {pages} ends as {end['id']}")


def lone_member(run: Run, etcd: Etcd, state: str, *options: str) -> Detector:
    (run.folder / "lone.yaml").write_text("incidents: {after: 0s}\nnotify: [{exec: 'cat >> pages'}]")
    detector = Detector(run, "--config=lone.yaml", "--cluster=shop", etcd.option, f"--state={state}", f"--name={state}", *options,
                        name=state, endpoints={"http": "127.0.0.1:0"})
    detector.program.line("joined the cluster")
    return detector


def total_loss(run: Run) -> None:
    """a backup on an empty etcd keeps the keys of open alerts, and a ping that waits for etcd survives a kill"""
    etcd = Etcd(run, 1)
    first = lone_member(run, etcd, "first")
    get(first.at["http"], "/beat/jobs/backup/3?every=1d")
    until("the stored alert", lambda: any(b"acknowledged" in file.read_bytes() for file in run.folder.glob("first/cluster-alerts.*")))
    scope = json.loads(first.phi("status", "--json"))["service"]["alert_scope"]
    first.phi("backup", "backup")
    first.kill()
    etcd.kill(0)

    etcd = Etcd(run, 1)
    run.output("restore", "backup", "--state=second")
    second = lone_member(run, etcd, "second")
    until("the same scope", lambda: json.loads(second.phi("status", "--json"))["service"]["alert_scope"] == scope)
    until("the job in etcd", lambda: etcd.values("/phi/shop/jobs/") and etcd.values("/phi/shop/alerts"))
    etcd.kill(0)
    assert get(second.at["http"], "/beat/jobs/backup")[0] == 200
    second.kill()
    etcd.start(0)
    second.start()
    until("the success", lambda: etcd.values("/phi/shop/verdicts/suspect/").get("jobs/backup", {}).get("to") == "trusted", second.program)
    until("the end of the alert", lambda: "incident.closed" in (run.folder / "pages").read_text())


def strained_etcd(run: Run) -> None:
    """a login takes seconds, the quota fills, and the past comes in fragments"""
    etcd = Etcd(run, 1, "--bcrypt-cost=15", "--quota-backend-bytes=8000000", "--max-request-bytes=200000")
    first = lone_member(run, etcd, "first")
    get(first.at["http"], "/beat/jobs/backup/3?every=1d")
    control = ["etcdctl", f"--endpoints={etcd.urls[0]}", "--command-timeout=60s"]
    for _ in range(62):
        call(*control, "put", "/phi/shop/unknown", "x" * 100_000)
    first.program.line("of its quota")
    first.kill()
    run.start(*control, "user", "add", "root:word").wait()  # etcd may stop waiting for its own hash
    until("authentication", lambda: run.start(*control, "auth", "enable").wait() == 0)
    (run.folder / "password").write_text("word")
    second = lone_member(run, etcd, "second", "--etcd-user=root", "--etcd-password-file=password")
    until("the job in the history", lambda: "jobs/backup" in second.phi("history"))
    run.expect(etcd.metric(0, 'grpc_server_started_total{grpc_method="Authenticate"') == 1, "one login is enough")


Run(__doc__).main(replacement, two_replicas, restore, outages, isolation, full_disk, reboots, etcd_member, secrets, upgrade, total_loss, strained_etcd)
