"""A machine that has joined is heard, or a person is told the true reason. No revoked or unknown key gets in."""
import json
import re
import shutil
import signal
import sys
import urllib.error
import urllib.request
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[5] / "tools/lib"))
from harness import free_port, until
from join import Machine, listening, token_in
from live import Run
from network import Network
from served import HTTPDetector


class Site:
    def __init__(self, run, *options):
        self.run = run
        (run.folder / "phi.yaml").write_text("{hold: 'off', incidents: {after: 0s}, notify: [{exec: 'cat >> alerts; echo >> alerts'}]}")
        (run.folder / "alerts").touch()
        self.detector, self.address = listening(run, "--config=phi.yaml", *options, kind=HTTPDetector)
        self.control = self.detector.at["control"]
        self.monitor = Machine(run, "monitor")

    def invite(self, options):
        return self.monitor.call(f"phi invite {options} --state fleet")

    def phi(self, line, status=None):
        return self.monitor.call(f"phi {line} --control {self.control} --timeout 60s", status)

    def problems(self):
        return [problem["text"] for problem in self.detector.get("status")["problems"]]

    def labels(self, name):
        return next((node["labels"] for node in self.detector.get("nodes")["nodes"] if node["node"] == name), None)

    def users(self):
        return {each["name"]: [user["node"] for user in each["nodes"]] for each in json.loads(self.invite("--list --json"))["invitations"]}

    def await_alert(self, pattern):
        until(pattern, lambda: re.search(pattern, (self.run.folder / "alerts").read_text()))

    def fetch(self, path, **headers):
        try:
            with urllib.request.urlopen(urllib.request.Request(f"http://{self.detector.address}{path}", headers=headers), timeout=60) as answer:
                return answer.status
        except urllib.error.HTTPError as error:
            return error.code


class History(Site):
    """It knows what an operator has done, and so who must get in."""

    def __init__(self, run):
        super().__init__(run, "--level=suspect=timeout=1h")
        self.machines = {name: Machine(run, name) for name in "ab"}
        self.line = self.detector.line
        self.step = 0
        self.invitations = {}
        # Why a machine must be refused.
        self.ended = {}
        self.monitor.call("mkdir -m 700 roles; phi keygen --token me > roles/tokens; phi keygen other")
        for name in self.machines:
            self.join(name)
        self.check()

    def check(self, lockout=None):
        self.step += 1
        labels = {"step": str(self.step)}
        agents = [machine.start(f"phi beat --node {name} --every 100ms --label step={self.step}") for name, machine in self.machines.items()]
        for name in self.machines:
            if lockout or name in self.ended:
                pattern = lockout or f"web/{name}.* refused.*{self.ended[name]}"
                until(pattern, lambda pattern=pattern: any(re.search(pattern, text) for text in self.problems()))
            else:
                until(f"the node {name}", lambda name=name: self.labels(name) == labels)
        assert not any(self.labels(name) == labels for name in (self.machines if lockout else self.ended))
        assert lockout or not any("known nodes" in text for text in self.problems())
        for agent in agents:
            agent.kill()

    def restart(self, _name=None, meanwhile="true", line=None):
        self.detector.program.stop()
        output = self.monitor.call(meanwhile)
        self.detector.line = line or self.line
        self.detector.start()
        return output

    def join(self, name):
        self.invitations[name] = f"{name}{self.step}"
        self.machines[name].call(f"phi join {token_in(self.invite(f'web --name {self.invitations[name]}'))}")
        self.ended.pop(name, None)

    def end(self, name, reason, action):
        if name not in self.ended:
            action()
            self.ended[name] = reason
            self.detector.program.line(f"removed invited {self.invitations[name]} ")

    def revoke(self, name):
        self.end(name, "revoked", lambda: self.invite(f"--revoke {self.invitations[name]}"))

    def expire(self, name):
        edit = f"s/ invited {self.invitations[name]}$/ expires=2001-01-01&/"
        self.end(name, "expired", lambda: self.monitor.call(f"sed -i '{edit}' fleet/keys/roles/publishers"))

    def bring_back_older_keys(self, name):
        self.monitor.call("cp -a fleet/keys older")
        self.revoke(name)
        self.restart(meanwhile="rm -r fleet/keys; mv older fleet/keys")

    def restore_older_backup(self, name):
        self.phi("backup older.backup", 0)
        self.revoke(name)
        self.restart(meanwhile="phi restore older.backup --state fleet")

    def move(self, _name):
        assert "has the detector's secret key" in self.phi("backup whole", 0)
        assert "missing" not in self.restart(meanwhile="rm -r fleet; phi restore whole --state fleet")

    def move_without_key(self, _name):
        self.phi("backup public --include-key none", 0)
        secret = (self.run.folder / "fleet/keys/detector.key").read_bytes().split()[-1]
        assert secret not in (self.run.folder / "public").read_bytes()
        assert "secret key is missing" in self.restart(meanwhile="mv fleet/keys/detector.key .; rm -r fleet; phi restore public --state fleet")
        self.check(lockout="no longer has the key")
        self.restart(line=[*self.line, "--roles=roles", "--key=detector.key"])
        self.check()
        self.restart(meanwhile="mv detector.key fleet/keys")

    def forget_listen(self, _name):
        self.restart(line=[word for word in self.line if not word.startswith("--listen")])
        self.check(lockout=f"--listen {self.address}")
        assert "without --listen" in self.invite("--list")
        self.restart()

    def follow_advice(self, name):
        self.join(name)
        self.restart(line=[*self.line, "--roles=roles", *self.run.random.choice([[], ["--key=other.key"]])])
        self.check()
        assert self.invitations[name] in self.users()
        self.restart()


def histories(run):
    """invitations, restarts, backups, and changed options in random order"""
    site = History(run)
    actions = [site.join, site.join, site.restart, site.revoke, site.expire, site.bring_back_older_keys, site.restore_older_backup, site.move,
               site.move_without_key, site.forget_listen, site.follow_advice]
    for action in run.random.sample(actions, len(actions)):
        name = run.random.choice("ab")
        print(action.__name__, name)
        action(name)
        site.check()


def roles(run):
    """a further join keeps the rights of the first, for commands and for Python"""
    site = Site(run, "--level=suspect=timeout=1h")
    node = Machine(run, "node")
    python = f"{sys.executable} -c 'import phi_detector as phi\n%s'"
    node.call(f"phi join {token_in(site.invite('--operator'))}")
    assert "joined detector is not used" in node.call(python % 'phi.job("jobs", "x")')
    assert "not reported" in node.call("phi beat --once --node x -- touch ran", 2) and (run.folder / "ran").exists()
    for options in ("web/a --subscriber", "jobs"):
        (run.folder / "chat").write_text("".join(f"> {line}\n" for line in site.invite(options).splitlines()) + "Thanks!")
        node.call("phi join chat")
    node.start("phi beat")
    node.call(f"phi beat --once --node jobs/shell --send-output -- sh -c 'tail -1 {node.file}; false'", 1)
    node.call(python % 'with phi.job("jobs", "python"): phi.Client().status()')
    until("the users", lambda: site.users() == {"web/a": ["web/a"], "jobs": ["jobs/python", "jobs/shell"], "operator": []})
    site.await_alert("jobs/shell is down.*phi1_…")
    node.call("phi pause web/a --for 1h --timeout 60s")
    until("the operator's address", lambda: re.search(r"at 127\.[\d.]+ asked to pause", site.phi("history")))
    assert "cuts off jobs/python" in site.invite("--revoke jobs")
    node.call(f"PHI_INVITATION={token_in(site.invite('db --subscriber'))} phi explain web/a --timeout 60s")


def alerts(run):
    """expiries and refusals reach a receiver, and harmless mistakes do not"""
    site = Site(run, "--level=suspect=timeout=1h")
    node = Machine(run, "node")
    site.invite("--subscriber --expires 2d")
    node.call(f"phi join {token_in(site.invite('jobs'))}; phi beat --once --node job/typo", 2)
    until("the typo", site.problems)
    site.phi("forget job/typo", 0)
    assert not site.problems() and not (run.folder / "alerts").read_text()

    node.call(f"phi join {token_in(site.invite('web --expires 2d'))}")
    agent = node.start("phi beat --node web/a")
    site.await_alert("expires at .* group web")
    ping = re.search(r"/ping/[\w-]+", site.monitor.call("phi keygen --ping cron/b >> fleet/keys/roles/pings"))[0]
    until("the secret", lambda: site.fetch(ping, **{"X-Forwarded-For": "192.0.2.9"}) == 200)
    assert site.fetch("/api/v1/status", **{"X-Forwarded-For": "192.0.2.9"}) == 403
    site.monitor.call("rm fleet/keys/roles/pings")
    until("the refusal of the ping", lambda: site.fetch(ping) == 404 and "cron/b is refused" in str(site.problems()))
    agent.send_signal(signal.SIGSTOP)  # A node that keeps trying for 15 s before it is suspected gets another alert.
    site.invite("--revoke web")
    site.detector.program.line("removed invited web ")
    site.phi("tune web/a timeout=100ms", 0)
    site.await_alert("web/a is down: it is refused, because its key .* was revoked")
    site.phi("forget web/a cron/b", 0)
    site.await_alert("no longer in use")
    until("the end of all problems", lambda: not site.problems())


def restarts(run):
    """a restart keeps the alert for a job whose key has expired, and survives an invalid role file that --roles once hid"""
    site = Site(run)
    Machine(run, "node").call(f"phi join {token_in(site.invite('jobs'))}; phi beat --once --node a --every 1d")
    until("the job", lambda: site.users() == {"jobs": ["jobs/a"]})
    site.detector.program.stop()
    site.monitor.call("mkdir -m 700 roles; cd fleet/keys/roles; sed -i 's/ invited/ expires=2001-01-01&/' publishers; echo wrong > watchers")
    site.detector.line.append("--roles=roles")
    site.detector.start()
    site.await_alert("has expired, and nodes of group jobs")
    until("the invalid file", lambda: "watchers:1" in str(site.problems()))


def advice(run):
    """no node is lost by what the errors of a detector advise"""
    site = History(run)
    for path, words, command in (
            ("/api/v1/status", "phi invite --http", "phi invite --http --subscriber --state fleet"),
            ("/ping/" + "a" * 22, "keys/roles/pings in the state directory", "phi keygen --ping cron/b >> fleet/keys/roles/pings")):
        site.restart()  # the log would only count a second refusal
        assert site.fetch(path, Host="phi.example.org") >= 400
        site.detector.program.line(words)
        site.monitor.call(command)
        site.check()
    check = f"phi detect --check-config --state fleet --listen {site.address}"
    assert "phi keygen --init DIR" in site.monitor.call(f"{check} --key other.key", None)
    site.monitor.call("phi keygen --init made")
    for options in (["--roles=made/roles"], ["--roles=made/roles", "--key=made/detector.key"], ["--insecure"], []):
        site.restart(line=[*site.line, *options])
        site.check()
    site.restart(meanwhile="rm -r fleet/keys")
    site.check(lockout="let the machines join again")
    for name in site.machines:
        site.join(name)
    site.check()


def addresses(run):
    """an address that comes late, all addresses, and a name; only 127.0.0.1 needs no key"""
    network = Network(run, 2)
    network.router.configure("route add 192.0.2.1 dev port0")
    monitor, web = (Machine(run, name, host) for name, host in zip(("monitor", "web"), network.hosts, strict=True))
    for index, listen in enumerate(["192.0.2.1", "0.0.0.0", "phi.example.org"]):
        detector = monitor.start(f"phi detect --state fleet --listen {listen} --http 192.0.2.1:7780")
        detector.ready()
        if index == 0:
            assert "does not have the address 192.0.2.1" in monitor.call("phi status --timeout 60s", 1)
            network.hosts[0].configure("address add 192.0.2.1/32 dev cable")
            web.call(f"phi join {token_in(monitor.call('phi invite jobs --state fleet'))}")
        until("HTTP", lambda: "401" in web.call("curl --noproxy '*' -fsS 192.0.2.1:7780/api/v1/status", None))
        web.call(f"phi beat --once --node job-{index} --every 1d")
        until("the job", lambda index=index: f"job-{index}" in monitor.call("phi status --all --timeout 60s"))
        assert "job-" not in web.call("phi status --all --control 192.0.2.1 --insecure", 2)
        assert "in use" in monitor.call(f"phi detect --state other --listen {listen} --http off", 2)
        detector.stop()


def returns(run):
    """a goodbye announces a return only if the unit has left its mark"""
    site = Site(run)
    site.monitor.call("mkdir -p restart/phi-returns stop")
    for name in ("restart", "stop"):
        agent = site.monitor.start(f"env RUNTIME_DIRECTORY={name} phi beat --node web/{name} --label a=b --to {site.detector.at['heartbeats']}")
        until("the node", lambda name=name: site.labels(name))
        agent.stop()
    for _ in range(2):
        until("the goodbyes", lambda: {node["node"]: node["levels"]["suspect"].get("seconds_left", 0) > 300
                                       for node in site.detector.get("nodes")["nodes"] if node["state"] == "left"} == {"restart": True, "stop": False})
        site.detector.program.stop()
        site.detector.start()


def relays(run):
    """a relay tells the detector why it refuses a node"""
    site = Site(run, "--level=suspect=timeout=10s")
    site.monitor.call("echo \"$(phi keygen relay) *\" >> fleet/keys/roles/publishers; mkdir -m 700 roles")
    site.monitor.call("echo \"$(phi keygen node) web/*\" > roles/publishers")
    site.detector.program.line("Roles changed")
    address = f"tcp://127.0.0.1:{free_port()}"
    site.monitor.start(f"phi relay --from {address} --to tcp://{site.address} --key relay.key --roles roles --server-key fleet/keys/detector.pub")
    site.monitor.start(f"phi beat --node web/a --label a=b --to {address} --key node.key --server-key relay.pub")
    until("the node", lambda: site.labels("a"))
    shutil.move(run.folder / "roles/publishers", run.folder)
    site.await_alert("web/a is down: it is refused by its relay")


Run(__doc__).main(histories, roles, alerts, restarts, advice, addresses, returns, relays)
