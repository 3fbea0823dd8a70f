"""Each token of 'phi lead' belongs to one job, and a leader without a job gives way or is reported."""
import contextlib
import json
import sqlite3
import sys
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "lib"))
from etcd import Etcd, below
from harness import Program, unless_given, until
from live import ROOT, Cable, Run
from served import HTTPDetector

PREFIX = "/phi/shop/"
SLOW = "--level=suspect=mistakes=1/1d,after=10m"
JOB = f"""echo "$PHI_LEADER $PHI_LEADER_TOKEN" >>starts; exec '{ROOT}/examples/fleet/job.sh' jobs.db"""


class Site:
    """A detector that writes its alerts to a file, and the nodes a and b, of which a leads."""

    def __init__(self, run: Run) -> None:
        self.run, self.etcd = run, Etcd(run, 1, "--bcrypt-cost=4")
        (run.folder / "phi.yaml").write_text("notify: [{exec: 'cat >> pages'}]")
        (run.folder / "password").write_text("secret\n")
        for name in ("starts", "pages"):
            (run.folder / name).touch()
        self.detector = HTTPDetector(run, "--config=phi.yaml", "--cluster=shop", self.etcd.option, *self.login("root"), SLOW)
        for name in "ab":
            self.detector.beat(f"g/{name}")
            until("the node", lambda name=name: name in self.etcd.values(PREFIX + "present/g/"))

    @staticmethod
    def login(user: str) -> list[str]:
        return [f"--etcd-user={user}", "--etcd-password-file=password"]

    def lead(self, node: str, *options: str, cable: Cable | None = None) -> Program:
        etcd = f"--etcd=http://{cable.addresses[0]}" if cable else self.etcd.option
        lead: Program = self.run.start(self.run.phi, "lead", "--cluster=shop", etcd, "--group=g", f"--node={node}",
                                       *unless_given(f"--exec={JOB}", options), *options, *["--start-delay=0s"] * self.run.short)
        return lead

    def starts(self, file: str = "starts") -> list[tuple[str, int]]:
        return [(node, int(token)) for node, token in map(str.split, (self.run.folder / file).read_text().splitlines())]

    def rows(self) -> list[int]:
        with contextlib.closing(sqlite3.connect(self.run.folder / "jobs.db", timeout=60)) as database, contextlib.suppress(sqlite3.OperationalError):
            return [token for token, in database.execute("select token from runs order by rowid")]
        return []

    def await_job(self, number: int, node: str, after: str) -> None:
        """Waits until the database has a row of the job with this number, counted from 1."""
        start = time.monotonic()
        name, token = until(f"a job after {after}", lambda: self.starts()[number - 1:])[0]
        print(f"  after {after}: {name} runs the job with token {token}, {time.monotonic() - start:.1f} s later")
        until("its row", lambda: token in self.rows())
        tokens = [token for _, token in self.starts()]
        self.run.expect(name == node and tokens == sorted(set(tokens)), f"{node} runs the job, and each job has a higher token: {self.starts()}")
        self.run.expect(self.rows() == sorted(self.rows()), "the database has no row of a job after one of the next")

    def warnings(self, step: str) -> list[str]:
        messages = map(json.loads, (self.run.folder / "pages").read_text().split("\n")[:-1])
        return [each["data"]["summary"] for each in messages if each["type"] == f"incident.{step}" and each["data"]["subject"] == "unclaimed-lead/g"]


def twins(run: Run) -> None:
    """two processes run under the leader's name, and end one after the other"""
    site = Site(run)
    first = site.lead("a")
    site.await_job(1, "a", "the start")
    second = site.lead("a")
    second.line(f"the command waits, because process {first.pid}")
    site.lead("b")
    first.stop()
    site.await_job(2, "a", "the end of one twin")
    second.stop()
    site.await_job(3, "b", "the end of the other")


def cuts(run: Run) -> None:
    """the leader loses etcd for a moment, and then for good"""
    site = Site(run)
    cable = Cable(run, *site.etcd.ports)
    first = site.lead("a", cable=cable)
    site.lead("b")
    site.await_job(1, "a", "the start")
    cable.is_whole.clear()
    first.line("the leader is unknown")
    cable.is_whole.set()
    site.await_job(2, "a", "a short cut")
    cable.is_whole.clear()
    site.await_job(3, "b", "a lasting cut")
    run.expect(site.etcd.count(PREFIX + "present/") == 2 and not site.warnings("opened"), "both nodes stay present, and no one is warned")


def restarts(run: Run) -> None:
    """only one node runs 'phi lead', which is restarted, and then loses etcd"""
    site = Site(run)
    cable = Cable(run, *site.etcd.ports)
    first = site.lead("a")
    site.await_job(1, "a", "the start")
    first.stop()
    site.lead("a", cable=cable)
    site.await_job(2, "a", "a restart")
    cable.is_whole.clear()
    start = time.monotonic()
    summary = until("the warning", lambda: site.warnings("opened"))[0]
    print(f"  after {time.monotonic() - start:.0f} s: {summary}")


def roles(run: Run) -> None:
    """a user who may only read runs the job with a warning, and the rights that the warning names are enough"""
    site = Site(run)
    writable = [{"key": below(PREFIX + key)["key"]} for key in ("leader/g", "claims/g")] + [below(PREFIX + "candidates/g/")]
    for user in ("root", "reader", "candidate"):
        site.etcd.call("auth/user/add", name=user, password="secret")
        site.etcd.call("auth/role/add", name=user)
        site.etcd.call("auth/role/grant", name=user, perm={"permType": "READ", **below(PREFIX)})
        site.etcd.call("auth/user/grant", user=user, role=user)
    for keys in writable:
        site.etcd.call("auth/role/grant", name="candidate", perm={"permType": "READWRITE", **keys})
    site.etcd.call("auth/enable")
    reader = site.lead("a", *site.login("reader"))
    reader.line(f"readwrite on {PREFIX}leader/g, {PREFIX}claims/g, and the prefix {PREFIX}candidates/g/")
    site.await_job(1, "a", "the start of a reader")
    reader.stop()
    (run.folder / "starts").write_text("")
    first = site.lead("a", *site.login("candidate"))
    site.await_job(1, "a", "the start of a candidate")
    site.lead("a", *site.login("candidate")).line("the command waits")
    first.stop()
    site.await_job(2, "a", "its end")


def idle_leader(run: Run) -> None:
    """a candidate waits behind a leader that runs no 'phi lead'"""
    site = Site(run)
    site.lead("b")
    start = time.monotonic()
    summary = until("the warning", lambda: site.warnings("opened"))[0]
    print(f"  after {time.monotonic() - start:.0f} s: {summary}")
    run.expect(not site.starts() and site.etcd.values(PREFIX + "leader/")["g"]["node"] == "a", "the leader keeps the lead")
    site.lead("a")
    site.await_job(1, "a", "the start of 'phi lead'")
    until("the end of the warning", lambda: site.warnings("closed"))


def named_jobs(run: Run) -> None:
    """two named jobs and one without a name run on the leader, and each restarts without the others"""
    site = Site(run)

    def lead(node: str, job: str) -> Program:
        return site.lead(node, f"--job={job}", f'--exec=echo "$PHI_LEADER $PHI_LEADER_TOKEN" >>{job}; exec sleep 600')

    def await_starts(job: str, *nodes: str) -> None:
        (run.folder / job).touch()
        starts = until(f"{len(nodes)} starts of {job}", lambda: len(site.starts(job)) >= len(nodes) and site.starts(job))
        tokens = [token for _, token in starts]
        run.expect(tuple(node for node, _ in starts) == nodes and tokens == sorted(set(tokens)), f"{job} starts on {nodes} with rising tokens: {starts}")

    unnamed, cron, mail = site.lead("a"), lead("a", "cron"), lead("a", "mail")
    lead("b", "cron")
    site.await_job(1, "a", "the start")
    await_starts("cron", "a")
    await_starts("mail", "a")
    twin = lead("a", "mail")
    twin.line(f"the command waits, because process {mail.pid}")
    mail.stop()
    await_starts("mail", "a", "a")
    unnamed.stop()
    unnamed = site.lead("a")
    site.await_job(2, "a", "its restart")
    await_starts("mail", "a", "a")
    for process in (unnamed, twin, cron):
        process.stop()
    await_starts("cron", "a", "b")


def failed_job(run: Run) -> None:
    """one of two jobs fails on the leader, and the next node has both"""
    site = Site(run)
    site.lead("a")
    site.await_job(1, "a", "the start")
    site.lead("b")
    site.lead("b", "--job=mail", "--exec=touch mailed; exec sleep 600")
    until("the candidates", lambda: site.etcd.count(PREFIX + "candidates/") == 3)
    site.lead("a", "--job=mail", "--exec=exit 1")
    site.await_job(2, "b", "the failure of the other job")
    until("the job that had failed", (run.folder / "mailed").exists)


def other_command(run: Run) -> None:
    """a second command without a name waits on the leader"""
    site = Site(run)
    site.lead("a")
    site.await_job(1, "a", "the start")
    second = site.lead("a", "--exec=exec sleep 600")
    second.line("give each its own --job NAME")
    start = time.monotonic()
    summary = until("the warning", lambda: site.warnings("opened"))[0]
    print(f"  after {time.monotonic() - start:.0f} s: {summary}")
    run.expect("--job NAME" in summary, "the warning names the remedy")
    second.stop()
    until("the end of the warning", lambda: site.warnings("closed"))


main = Run(__doc__)
main.main(twins, roles, named_jobs, failed_job, *[] if main.short else [cuts, restarts, idle_leader, other_command])
