"""Machines that join a detector, and what the detector says when something is wrong."""
import contextlib
import http.client
import json
import re
import signal
import socket
import ssl
import subprocess
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[5] / "tools/lib"))
from harness import Detector, free_port, until
from live import ROOT, Run, call
from network import Network
from served import HTTPDetector

MANUAL = (ROOT / "docs/how-to/add-machines.md").read_text()


class Machine:
    """A home directory, and perhaps a network and a host name of its own."""

    def __init__(self, run, name, host=None):
        self.run = run
        self.file = run.folder / name / "phi/invitation"
        (run.folder / "bin").mkdir(exist_ok=True)
        with contextlib.suppress(FileExistsError):
            (run.folder / "bin/phi").symlink_to(run.phi)
        self.environment = {**run.environment, "XDG_CONFIG_HOME": str(run.folder / name), "PATH": f"{run.folder}/bin:{run.environment['PATH']}"}
        self.prefix = ["nsenter", f"--net={host.path}", "unshare", "--uts"] if host else []
        self.naming = f"hostname {name}.example.org; " if host else ""

    def start(self, line):
        return self.run.start(*self.prefix, "sh", "-c", f"{self.naming}exec {line}", env=self.environment)

    def call(self, line, status=0):
        """Returns all its output. A status of None allows any."""
        done = subprocess.run([*self.prefix, "sh", "-c", self.naming + line], env=self.environment, cwd=self.run.folder, text=True,
                              stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=120, check=False)
        assert status in (None, done.returncode), (line, done.returncode, done.stdout)
        return done.stdout


def token_in(text):
    return re.search(r"^phi join (\S+)$", text, re.MULTILINE)[1]


def manual(run):
    """the commands of add-machines.md on three hosts, a death, and revocations"""
    network = Network(run, 3)
    network.hosts[0].configure("address add 192.0.2.1/32 dev cable")
    network.router.configure("route add 192.0.2.1 dev port0")
    machines = {name: Machine(run, name, host) for name, host in zip(("monitor", "web-1", "laptop"), network.hosts, strict=True)}
    monitor, web, laptop = machines.values()
    monitor.environment["PHI_NOTIFY"] = "[{exec: 'cat >> alerts; echo >> alerts'}]"
    monitor.environment["PHI_STATE"] = "fleet"
    monitor.start("phi detect --listen 192.0.2.1").ready()
    tokens, programs = [], {}
    for name, block in re.findall(r"```sh[^\n]*\n# On (\S+)\n(.*?)```", MANUAL, re.DOTALL):
        for line in block.replace("sudo ", "").replace("/var/lib/phi", "fleet").replace("TOKEN", "".join(tokens[-1:])).splitlines():
            if line.startswith("phi beat --label"):
                programs[name] = web.start(line)
                until("the node", lambda: "1 trusted" in monitor.call("phi status --node web/web-1", None))
            elif line.startswith("phi status"):
                machines[name].call(f"{line} --timeout 60s")
            elif "\nphi join " in (output := machines[name].call(line)):
                tokens.append(token_in(output))
    web.call("phi beat --once --group jobs --node logs --every 1d -- true")
    assert "jobs/logs" in monitor.call("phi status --all --timeout 60s") and "after=5s" in monitor.call("phi tune")
    until("the refusal of the operator", lambda: "does not admit" in laptop.call("phi status", None))
    assert "requires a key" in laptop.call("PHI_INVITATION=none phi status --control 192.0.2.1 --insecure --timeout 60s", 2)
    assert "refused" in laptop.call("bash -c 'echo > /dev/tcp/192.0.2.1/7780'", 1)

    programs["web-1"].kill()
    alerts = run.folder / "alerts"
    until("an alert", lambda: alerts.exists() and "web/web-1 is down" in alerts.read_text())
    web.start("phi beat")
    until("its end", lambda: "is back" in alerts.read_text())
    assert sum("opened" in json.loads(line)["type"] for line in alerts.read_text().splitlines() if line) == 1
    monitor.call("phi invite --revoke web --state fleet")
    until("the refusal of the node", lambda: "web/web-1 is refused" in monitor.call("phi status", None))


def listening(run, *options, kind=Detector):
    address = f"127.{run.random.randrange(1, 250)}.0.2:{free_port()}"
    detector = kind(run, "--state=fleet", f"--listen={address}", *options)
    detector.at |= {name: detector.at[name].split(",")[0] for name in ("heartbeats", "events", "control")}
    return detector, address


def problems(detector):
    return {problem["kind"]: problem["text"] for problem in detector.get("status")["problems"]}


def rights(run):
    """what each kind of invitation allows, also to a client that ignores its stated purpose"""
    from phi_detector._host.invitation import parse

    detector, address = listening(run, kind=HTTPDetector)
    node, reader = Machine(run, "node"), Machine(run, "reader")
    token = token_in(node.call("phi invite web/a 'jobs/a-*' --state fleet"))
    node.call(f"echo {token} | phi join -")
    reader.environment["PHI_INVITATION"] = token_in(reader.call("phi invite --subscriber --state fleet"))
    assert node.file.stat().st_mode & 0o777 == 0o600
    local = f"phi watch --from {detector.at['events']} --control {detector.at['control']}"
    python = f"{sys.executable} -u -c 'import phi_detector as phi\n%s'"
    watchers = [reader.start("phi watch"), node.start(local), reader.start(python % "for event in phi.events(): print(event)")]
    node.start("phi beat --every 1h")
    until("the node", lambda: detector.get("nodes", group="web")["nodes"])
    node.call(python % 'with phi.job("jobs", "a-python"): pass')
    for watcher in watchers:
        watcher.line("a-python")
    assert "forbidden" in reader.call("phi tune after=9s", 2)

    secret = parse(token).secret_key
    (run.folder / "stolen.key").touch(0o600)
    (run.folder / "stolen.key").write_text(secret)
    host, port = address.split(":")
    keys = "--key stolen.key --server-key fleet/keys/detector.pub"
    assert "does not admit" in node.call(f"phi tune suspect=after=9s --timeout 60s --control {host}:{int(port) + 2} {keys}", 2)
    node.start(f"phi watch --from {host}:{int(port) + 1} {keys}").line("does not admit")
    assert not problems(detector)
    assert "refuses db/b" in node.call("phi beat --once --group db --node b -- touch ran", 2) and (run.folder / "ran").exists()
    assert "refuses this node" in node.call(python % 'with phi.job("db", "b"): pass')
    until("the problem", lambda: "db/b" in problems(detector).get("refused-sender", ""))
    assert "db/b" in detector.get("overview")["headline"]["text"] and "db/b" not in [each["node"] for each in detector.get("nodes")["nodes"]]
    assert "no node matches" in reader.call("phi status --group db --timeout 60s", 1)
    reader.call("phi status --node web/a --timeout 60s")

    shown = detector.program.log() + detector.phi("history") + json.dumps([detector.get(path) for path in ("overview", "configuration")])
    shown += reader.call(f"phi detect --listen {address} --state fleet --check-config; phi invite --list --state fleet; phi join a {token}", 64)
    own = (run.folder / "fleet/keys/detector.key").read_text().split()[-1]
    assert not any(text in shown for text in (secret, own, token[5:40], reader.environment["PHI_INVITATION"][5:40]))


def mistakes(run):
    """each way in which a join fails has its own message, and leaves the former file alone"""
    detector, _ = listening(run)
    machine = Machine(run, "node")

    def invite(options=""):
        return token_in(machine.call(f"phi invite web --state fleet {options}"))

    good = invite()
    detector.kill()
    detector.start()
    machine.call(f"phi join {good}")
    revoked = invite("--name old")
    machine.call("phi invite --revoke old --state fleet")
    cases = {"cut off": good[:-9], "cannot look up": invite("--address a..invalid"), "no detector answers": invite("--address 127.251.0.1"),
             "revoked or has expired": revoked}
    for message, token in cases.items():
        assert message in machine.call(f"phi join {token}", 2) and good in machine.file.read_text()
    machine.file.write_text(good[:-9])
    assert "cut off" in machine.call("phi beat --once --group web --node a -- touch ran", 2) and (run.folder / "ran").exists()


def lasting(run):
    """faults stay listed while they last"""
    configuration = run.folder / "phi.yaml"
    configuration.write_text("levels: {suspect: timeout=1h}")
    detector, _ = listening(run, "--config=phi.yaml", kind=HTTPDetector)
    configuration.write_text("level: 1")
    detector.program.send_signal(signal.SIGHUP)
    run.output("invite", "web", "--expires=2d", "--state=fleet")
    clones = [run.start(run.phi, "beat", "--group=web", "--node=a", "--every=100ms", "--to", detector.at["heartbeats"]) for _ in range(3)]
    until("three problems", lambda: set(problems(detector)) >= {"reload", "expiring-key", "shared-name"})
    listed = json.loads(detector.phi("status", "--json", statuses=[1]))["service"]["problems"]
    assert {problem["kind"] for problem in listed} >= {"reload", "expiring-key"}, listed
    configuration.write_text("levels: {suspect: timeout=1h}")
    detector.program.send_signal(signal.SIGHUP)
    run.output("invite", "--revoke=web", "--state=fleet")
    for clone in clones:
        clone.stop()
    detector.phi("forget", "web/a")
    until("their end", lambda: not problems(detector))


def backups(run):
    """no changed or shortened backup replaces a state"""
    Detector(run, "--state=state").phi("backup", "whole")
    whole = (run.folder / "whole").read_bytes()
    run.output("restore", "whole", "--state=trial", statuses=[0])
    before = (run.folder / "trial/phi.sqlite").read_bytes()
    for place in [*(run.random.randrange(len(whole)) for _ in range(10)), *(len(whole) - count for count in (1, 5, 12, 13, 4108))]:
        for damaged in (whole[:place], whole[:place] + bytes([whole[place] ^ 1]) + whole[place + 1:]):
            (run.folder / "damaged").write_bytes(damaged)
            run.output("restore", "damaged", "--state=trial", statuses=[2])
    assert (run.folder / "trial/phi.sqlite").read_bytes() == before


def proxies(run):
    """the manual's recipes for Caddy and nginx, and Debian's settings for nginx, let no request through without a secret"""
    detector, _ = listening(run, kind=HTTPDetector)
    machine = Machine(run, "monitor")
    machine.call("phi keygen --token browser >> fleet/keys/roles/tokens")
    ping = re.search(r"/ping/[\w-]+", machine.call("phi keygen --ping jobs/a >> fleet/keys/roles/pings"))[0]
    bearer = {"Authorization": "Bearer " + (run.folder / "browser.token").read_text().strip()}
    folder = run.folder
    call("openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=phi.example.org", "-addext", "subjectAltName=DNS:phi.example.org",
         "-keyout", folder / "key", "-out", folder / "crt")
    recipes = dict(re.findall(r"```text about=(\S+)\n(.*?)```", MANUAL.replace("127.0.0.1:7780", detector.address), re.DOTALL))
    ports = [free_port(), free_port(), free_port()]
    site = recipes["Caddyfile"].replace(" {", f":{ports[0]} {{\nbind 127.0.0.1\ntls crt key")
    (folder / "Caddyfile").write_text("{\nadmin off\nauto_https off\nservers {\nprotocols h1\n}\n}\n" + site)
    machine.start(f"env HOME={folder} caddy run --config Caddyfile")
    server = f"listen 127.0.0.1:{ports[1]} ssl; ssl_certificate crt; ssl_certificate_key key; {recipes['nginx.conf']}"
    usual = f"location / {{ proxy_pass http://{detector.address}; include /etc/nginx/proxy_params; }}"
    server += f"}} server {{ listen 127.0.0.1:{ports[2]} ssl; ssl_certificate crt; ssl_certificate_key key; {usual}"
    folders = "".join(f"{kind}_temp_path temp; " for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
    (folder / "nginx.conf").write_text(f"daemon off; master_process off; pid pid; events {{}} http {{ access_log off; {folders}server {{ {server} }} }}")
    machine.start(f"/usr/sbin/nginx -p {folder} -c nginx.conf -e stderr")

    def get(port, path, headers):
        with contextlib.suppress(ConnectionError), contextlib.closing(http.client.HTTPConnection("phi.example.org", port)) as connection:
            plain = socket.create_connection(("127.0.0.1", port), 60)
            connection.sock = ssl.create_default_context(cafile=folder / "crt").wrap_socket(plain, server_hostname="phi.example.org")
            connection.request("GET", path, headers=headers)
            answer = connection.getresponse()
            return answer.status, answer.read()
        return None, b""

    for port in ports:
        until("the proxy", lambda port=port: get(port, "/api/v1/status", bearer)[0] == get(port, ping, {})[0] == 200)
        assert b"Stay signed in" in get(port, "/", {})[1] and get(port, "/page/main.js", {})[0] == 200
        for path in ("/api/v1/status", "/metrics", "/beat/jobs/forged"):
            assert get(port, path, {})[0] == 401
            # Caddy has no such site, and answers with nothing.
            status, body = get(port, path, {"Host": "localhost"})
            assert status == 401 or not body
    assert [node["node"] for node in detector.get("nodes")["nodes"]] == ["a"]


if __name__ == "__main__":
    Run(__doc__).main(manual, rights, mistakes, lasting, backups, proxies)
