"""Follows docs/how-to/install.md on two virtual machines with a real systemd, and then goes through their second day. It needs root.
The part `users` runs in a container instead, and takes about ten minutes.

With --dist FOLDER, it tests the packages there. With --earlier FOLDER, it upgrades from the packages there, and does not build those
of the last release. Each step begins where the one before has ended. The machines are slow, so it judges no times.
"""
import argparse
import json
import re
import shlex
import shutil
import sys
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "lib"))
from live import ROOT, Run, call
from packaged.earlier import earlier_packages
from packaged.guest import Guest
from packaged.shared_machine import try_users

API = "curl -fsS localhost:7780/api/v1"
INSTALL = "dpkg --force-confold --install"
# It stands in for Slack and Alertmanager, and keeps their messages where a full disk does not matter.
RECEIVER = """
import http.server
class Handler(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        with open("/run/alerts", "ab") as file:
            file.write(self.rfile.read(int(self.headers["Content-Length"])) + b"\\n")
        self.send_response(200)
        self.end_headers()
http.server.HTTPServer(("127.0.0.1", 9093), Handler).serve_forever()
"""


def pack_files(run: Run) -> None:
    files = run.folder / "files"
    (files / "earlier").mkdir(parents=True)
    dist = options.dist or run.folder / "dist"
    if not options.dist:
        call(ROOT / "tools/package", "--only", "debian", "--no-compression", "--programs", Path(run.phi).parent, "--output", dist)
    for source, target in ((dist, files), (options.earlier or earlier_packages(run.folder / "source"), files / "earlier")):
        for name in re.findall(r"\S+\.deb", (source / "SHA256SUMS").read_text()):
            shutil.copy(source / name, target)
    (files / "slack.url").write_text("http://127.0.0.1:9093/slack")
    (files / "receiver.py").write_text(RECEIVER)
    (files / "receiver.service").write_text("[Service]\nExecStart=python3 /home/admin/receiver.py\n[Install]\nWantedBy=multi-user.target\n")
    call("tar", "-cf", run.folder / "files.tar", "-C", files, ".")


class Site:
    def __init__(self, run: Run) -> None:
        pack_files(run)
        self.monitor = Guest(run.folder, "monitor", 1, peer="web-1")
        run.callback(self.monitor.cut_power)
        self.web = Guest(run.folder, "web-1", 11, peer="monitor")
        run.callback(self.web.cut_power)
        self.monitor.set_up()
        self.web.set_up()
        self.monitor.run("systemctl enable --now $PWD/receiver.service")

    def await_node(self, node: str, condition: str) -> None:
        self.monitor.until(f"""{API}/nodes | jq -e '.nodes[] | select(.group + "/" + .node == "{node}") | debug | {condition}'""")

    def await_heartbeat(self, node: str = "web/web-1") -> None:
        """A restarted detector trusts a node before it has heard it, so only a new number counts."""
        self.await_node(node, '.state == "trusted"')
        nodes = json.loads(self.monitor.run(f"{API}/nodes"))["nodes"]
        number = next(each["sequence"] for each in nodes if f"{each['group']}/{each['node']}" == node)
        self.await_node(node, f".sequence != {number}")

    def await_goodbye(self, node: str, is_expected_back: bool) -> None:
        self.await_node(node, f'.state == "left" and (.levels.suspect.seconds_left != null) == {json.dumps(is_expected_back)}')

    def invite(self, nodes: str) -> str:
        return self.monitor.run(f"phi invite {nodes} 2>/dev/null").strip()

    def manual(self) -> None:
        """the commands of the manual, as a user with sudo"""
        join = ""
        text = re.sub(r"_[\d.]+_\*", "_*", (ROOT / "docs/how-to/install.md").read_text())
        for name, block in re.findall(r"```sh[^\n]*\n# On (\S+)\n(.*?)```", text, re.DOTALL):
            guest = self.monitor if name == "monitor" else self.web
            output = guest.run(f"runuser -u admin -- bash -ec {shlex.quote(block.replace('phi join TOKEN', join))}")
            join = next(iter(re.findall(r"^phi join \S+", output, re.MULTILINE)), join)
        self.await_heartbeat()
        self.await_node("jobs/dump", ".job != null")
        self.monitor.until("grep test/alert /run/alerts")
        self.monitor.run("adduser app phi-agent; runuser -u app -- test ! -r /etc/phi/slack.url -a ! -r /var/lib/phi/keys/detector.key")
        self.web.run("runuser -u admin -- test ! -r /etc/phi/invitation")
        self.web.run("echo '* * * * * app phi beat --once --node jobs/cron --every 1d -- true' > /etc/cron.d/job")
        print(self.monitor.run("systemd-analyze security --threshold=25 phi").splitlines()[-1])

    def agent(self) -> None:
        """an invited name, a unit without credentials, a stop, and a restart that fails"""
        self.web.run(f"""{self.invite("db/primary")}
            mkdir /run/systemd/system/phi-beat@db.service.d
            printf '[Service]\\nLoadCredential=\\n' > /run/systemd/system/phi-beat@db.service.d/container.conf
            systemctl daemon-reload; systemctl start phi-beat@db""")
        self.await_heartbeat("db/primary")
        self.web.run("echo OPTIONS=--wrong > /etc/default/phi-beat-db; ! systemctl restart phi-beat@db")
        self.await_goodbye("db/primary", is_expected_back=True)
        self.web.run("rm /etc/default/phi-beat-db")
        self.await_heartbeat("db/primary")
        self.web.run("systemctl stop phi-beat@db")
        self.await_goodbye("db/primary", is_expected_back=False)
        self.await_node("jobs/cron", ".job != null")
        self.web.run("rm /etc/cron.d/job")

    def late_address(self) -> None:
        """the detector serves its own machine, and blames no node, until its address is there"""
        self.monitor.run(f"""systemctl stop phi; ifdown eth0; systemctl start phi; sleep 30
            {API}/status | grep 'does not have the address 192.0.2.1'""")
        self.await_node("web/web-1", '.state == "trusted"')
        self.monitor.run(f"ifup eth0; ! {API}/status | grep 'does not have the address'")
        self.await_heartbeat()

    def reboot(self) -> None:
        """the node reboots, and stays away during the next steps"""
        self.web.end("reboot")
        self.await_goodbye("web/web-1", is_expected_back=True)

    def sandbox(self) -> None:
        """secrets, rejected reloads, sendmail, ping, and relative paths"""
        self.monitor.run("chgrp root /etc/phi/slack.url; ! systemctl reload phi")
        self.monitor.until("journalctl -u phi | grep 'chown root:phi /etc/phi/slack.url'")
        self.monitor.run("""chgrp phi /etc/phi/slack.url; cd /etc/phi
            echo 'targets: [{node: ping, livenessProbe: {exec: {command: [ping, -c1, 127.0.0.1]}, timeoutSeconds: 9}}]' > own.yaml
            printf '%s\\n' 'probe: own.yaml' 'record: recording' >> phi.yaml
            sed -i 's/^notify: ./&{exec: sendmail admin}, /' phi.yaml
            systemctl restart phi; ls /var/lib/phi/recording/*
            phi detect --config phi.yaml --test-notify 2>&1 | grep sandbox""")
        self.monitor.until(f"{API}/status | grep 'sandbox forbids sendmail'")
        self.await_heartbeat("probes/ping")
        self.monitor.run("sed -i 's/{exec: sendmail admin}, //' /etc/phi/phi.yaml; systemctl reload phi")

    def other_units(self) -> None:
        """the prober's heartbeats pass the relay, and the watcher reports their end"""
        self.monitor.run("""sed 's/node: ping/node: relayed/' /etc/phi/own.yaml > /etc/phi/probes.yaml
            echo PHI_HEARTBEATS=127.0.0.1:7720 >> /etc/default/phi-probe
            sed -i 's|^OPTIONS="|&--insecure --from tcp://192.0.2.2:7720 |' /etc/default/phi-relay
            systemctl enable --now phi-relay phi-probe phi-watch""")
        self.await_heartbeat("probes/relayed")
        self.monitor.run("ip address add 192.0.2.2/32 dev lo; : < /dev/tcp/192.0.2.2/7720")
        self.monitor.run("systemctl reload phi-probe; echo wrong >> /etc/phi/probes.yaml; ! systemctl reload phi-probe")
        self.monitor.run("systemctl kill --signal=KILL phi-relay; systemctl stop phi-relay")
        self.monitor.until("grep 'probes/relayed is suspected' /run/alerts")
        self.monitor.run("systemctl disable --now phi-probe phi-watch")

    def full_disk(self) -> None:
        """the detector returns from a kill, reloads, alerts, and knows its nodes after a clean stop"""
        self.monitor.run("""fallocate -l 4G /filler || true; cat /dev/zero >> /filler || true
            mkdir -p /filler.d/{1..3000} 2>/dev/null || true; systemctl kill --signal=KILL phi""")
        self.monitor.until("systemctl reload phi; curl -fsS localhost:7780/beat/jobs/full/1")
        self.monitor.until("grep jobs/full /run/alerts")
        self.monitor.run("systemctl stop phi; cat /dev/zero >> /filler || true; systemctl start phi")
        self.await_node("jobs/dump", ".job != null")
        self.monitor.run("rm -rf /filler*; systemctl restart phi")

    def power_cut(self) -> None:
        """the detector keeps a new invitation, and alerts for the node that has not returned from its reboot"""
        self.monitor.run("sync")
        join = self.invite("web --name newest")
        has_alerted = self.monitor.attempt("grep 'web/web-1.*did not come back' /run/alerts")[0]
        self.monitor.cut_power()
        self.monitor.turn_on()
        self.monitor.await_boot()
        if not has_alerted:
            self.monitor.run("grep 'web/web-1.*did not come back' /run/alerts", within=900)
        self.await_goodbye("db/primary", is_expected_back=False)
        self.web.turn_on()
        self.web.await_boot()
        self.await_heartbeat()
        self.web.run(join)

    def example_site(self) -> None:
        """the files of examples/site in /etc/phi"""
        self.monitor.run("cp /usr/share/doc/phi/examples/site/*.yaml /etc/phi; systemctl restart phi")
        self.monitor.until("grep 'PhiIncident.*shop\\|shop.*PhiIncident' /run/alerts")

    def removal(self) -> None:
        """a removal keeps the state and the enabled agents, and a purge deletes them with the invitation"""
        self.web.run(f"dpkg --remove phi-agent; {INSTALL} phi-agent_*; systemctl is-active phi-beat@web")
        self.await_heartbeat()
        self.monitor.run("dpkg --remove phi; test -e /var/lib/phi/keys/detector.key -a -e /etc/phi/phi.yaml; ! systemctl is-active phi")
        self.monitor.run("dpkg --purge phi; test ! -e /var/lib/private/phi; ! ls /etc/systemd/system/*/phi*")
        self.web.run("dpkg --purge phi-agent; test ! -e /etc/phi -a ! -L /usr/bin/phi; ! systemctl is-active phi-beat@web")

    def upgrade(self) -> None:
        """state, keys, names, and drop-ins outlast an upgrade, and the earlier detector understands the new agent"""
        self.monitor.run(f"""{INSTALL} earlier/phi_*
            mkdir /etc/systemd/system/phi.service.d
            printf '[Service]\\nLoadCredential=url:/etc/phi/slack.url\\n' > /etc/systemd/system/phi.service.d/own.conf
            printf '%s\\n' 'listen: 192.0.2.1' 'notify: [{{slack: "file:/run/credentials/phi.service/url"}}]' >> /etc/phi/phi.yaml
            systemctl daemon-reload; systemctl restart phi; curl -fsS 'localhost:7780/beat/jobs/old?every=1d'""")
        self.web.run(f"""{INSTALL} earlier/phi-agent_*; {self.invite("web db").replace("phi ", "phi-beat ")}
            echo NODE=named > /etc/default/phi-beat-db; systemctl enable --now phi-beat@web phi-beat@db""")
        self.await_heartbeat()
        self.web.run(f"{INSTALL} phi-agent_*")
        self.await_heartbeat()
        self.web.run("systemctl restart phi-beat@web")
        self.await_heartbeat()
        epoch = self.monitor.run(f"{API}/status | jq -e 'select(.malformed == {{}}) | .epoch'").strip()
        self.monitor.run(f"""{INSTALL} phi_*; systemctl reload phi; {API}/status | jq -e '.epoch == {epoch}'
            test $(stat -c %u /var/lib/phi/keys/detector.key) = $(grep ^phi: /etc/passwd | cut -d: -f3)
            {API}/nodes | jq -e '[.nodes[].node] | sort == ["named", "old", "web-1"]'""")
        self.await_heartbeat()
        self.await_heartbeat("db/named")

    def shutdown(self) -> None:
        """a machine that is turned off is not expected back"""
        self.web.end("poweroff")
        self.await_goodbye("web/web-1", is_expected_back=False)


def life(run: Run) -> None:
    """from the installation to the removal"""
    began = time.monotonic()
    site = Site(run)
    for step in (site.manual, site.agent, site.late_address, site.reboot, site.sandbox, site.other_units, site.full_disk, site.power_cut,
                 site.example_site, site.removal, site.upgrade, site.shutdown):
        print(f"[{time.monotonic() - began:4.0f} s] {step.__name__}: {step.__doc__}")
        step()


def users(run: Run) -> None:
    """several users of one machine, before and after the first invitation"""
    pack_files(run)
    try_users(run, run.folder / "files")


parser = argparse.ArgumentParser(add_help=False, allow_abbrev=False)
parser.add_argument("--dist", type=Path)
parser.add_argument("--earlier", type=Path)
options, sys.argv[1:] = parser.parse_known_args()
if __name__ == "__main__":
    Run(__doc__).main(users, life)
