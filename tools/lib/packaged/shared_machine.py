"""The packages on one machine with an administrator, a cron job, Prometheus, Alertmanager, and phi-watch as separate users. The steps come from the manual."""
import re
import shutil
import time
from pathlib import Path

from live import ROOT, Run, call

from packaged.booted import BootedSystem

PACKAGES = ["iproute2", "sudo", "cron", "adduser", "curl", "jq", "tzdata", "ca-certificates", "prometheus", "prometheus-alertmanager",
            "libzmq5", "libc-ares2", "libsqlite3-0", "libyaml-0-2"]
API = "curl -fsS localhost:7780/api/v1"
UP = """curl -fsS 'localhost:9090/api/v1/query?query=up' | jq -e '.data.result[] | select(.metric.job == "phi") | .value[1] == "{}"'"""
REFUSALS = f"""{API}/status | jq -r '.problems[] | select(.kind == "refused-sender") | .text'"""
# Debian gives Alertmanager the user of Prometheus.
OWN_USER = "[Service]\nUser=alertmanager\nStateDirectory=alertmanager\nExecStart=\nExecStart=prometheus-alertmanager --storage.path=/var/lib/alertmanager --cluster.listen-address=\n"


def block(page: str, part: str) -> str:
    """The first block of code on a page of the manual that contains the part."""
    blocks: list[str] = re.findall(r"```\w+[^\n]*\n(.*?)```", (ROOT / f"docs/how-to/{page}.md").read_text(), re.DOTALL)
    return next(text for text in blocks if part in text)


class SharedMachine:
    def __init__(self, run: Run, files: Path) -> None:
        """`files` has the packages, and those of the earlier release in the folder `earlier`."""
        # The programs of a debug build use Swift's libraries where the toolchain has them.
        libraries = {Path(path).parent for path in re.findall(r"=> (\S+/libswiftCore\S+)", call("ldd", run.phi))}
        self.system = BootedSystem(run, PACKAGES, libraries)
        self.system.write("/etc/systemd/system/prometheus-alertmanager.service.d/user.conf", OWN_USER)
        self.system.run("""useradd --create-home admin; useradd --create-home app; useradd --system alertmanager
            echo 'admin ALL=(ALL) NOPASSWD: ALL' > /etc/sudoers.d/admin
            ip address add 192.0.2.1/32 dev lo; systemctl daemon-reload""")
        shutil.copytree(files, self.system.root / "home/admin/files")
        self.prometheus = block("prometheus", "scrape_configs").replace("rule_files:\n", "rule_files:\n  - watchdog.yml\n")
        self.alertmanager = block("prometheus", "receivers:")
        self.installation, self.invitation = block("install", "phi invite").split("sudo phi invite")

    def configure(self, prometheus: str, alertmanager: str, crontab: str) -> None:
        self.system.write("/etc/prometheus/prometheus.yml", prometheus)
        self.system.write("/etc/prometheus/alertmanager.yml", alertmanager)
        self.system.write("/home/app/crontab", crontab.replace("0 3 * * 1-5", "* * * * *"))
        self.system.run("crontab -u app /home/app/crontab; systemctl restart prometheus prometheus-alertmanager")

    def expect_all_to_work(self, name: str) -> None:
        """The jobs are forgotten first, so only new pings count."""
        self.system.run("phi forget jobs/backup || true; phi forget monitoring/prometheus || true")
        self.system.run(f"phi beat --once --node test/{name} -- false || true", user="admin")
        self.system.until(f"curl -fsS localhost:9093/api/v2/alerts | grep test/{name}")
        self.system.run(f"phi forget test/{name}", user="admin")
        self.system.until(UP.format(1))
        for node in ("jobs/backup", "monitoring/prometheus", "web/monitor"):
            self.system.until(f"""{API}/nodes | jq -e '.nodes[] | select(.group + "/" + .node == "{node}") | .state == "trusted"'""", user="admin")
        self.system.until(f'test -z "$({REFUSALS})"')
        users = self.system.run("for unit in phi phi-watch prometheus prometheus-alertmanager; do stat -c %U /proc/$(systemctl show -P MainPID $unit); done")
        assert users.split() == ["phi", "phi-watch", "prometheus", "alertmanager"], users

    def without_keys(self) -> None:
        """after an upgrade under a running phi-watch, and before the first invitation, all users get in"""
        self.system.run("dpkg --install files/earlier/phi*.deb; systemctl enable --now phi-watch phi-beat@web")
        self.system.run("dpkg --force-confold --install files/phi*.deb")
        self.system.run(re.sub(r"sudo apt .*\n", "", self.installation), user="admin")
        self.system.write("/usr/local/bin/backup", "#!/bin/sh\n")
        self.system.run("chmod +x /usr/local/bin/backup")
        self.system.write("/etc/prometheus/watchdog.yml", "groups: [{name: watchdog, rules: [{alert: Watchdog, expr: vector(1)}]}]")
        self.configure(self.prometheus, self.alertmanager, block("watch-a-job", "/usr/local/bin/backup"))
        self.expect_all_to_work("open")
        self.system.run("phi status --all || test $? = 1", user="app")

    def first_invitation(self) -> None:
        """the job, Prometheus, and Alertmanager are refused, and phi status says what they need"""
        notes = self.system.run(f"sudo phi invite{self.invitation}", user="admin")
        assert "the group phi" in notes, notes
        self.system.run("(phi forget jobs/backup 2>&1 || true) | grep 'requires a key from this user'; curl -fsS localhost:7780/readyz", user="app")
        self.system.until(UP.format(0))
        for refusal in ("jobs/backup .* user app ", "/metrics .* user prometheus ", "monitoring/prometheus .* user alertmanager "):
            print(self.system.until(f"(phi status || true) | grep -i '{refusal}'", user="admin"), end="")

    def tokens(self) -> None:
        """the steps of the manual let all of them in again, also after a restart"""
        self.system.run(block("watch-a-job", "phi invite") + block("prometheus", "--name prometheus"), user="admin")
        self.system.run(block("prometheus", "phi invite --http monitoring").replace("-o prometheus", "-o alertmanager"), user="admin")
        prometheus = self.prometheus.replace("alerting:", block("prometheus", "    authorization:") + "alerting:")
        alertmanager = self.alertmanager[:self.alertmanager.index("    webhook_configs")] + block("prometheus", "http_config")
        self.configure(prometheus, alertmanager, block("watch-a-job", "-H @"))
        self.expect_all_to_work("invited")
        self.system.run("systemctl restart phi phi-watch phi-beat@web prometheus-alertmanager")
        self.expect_all_to_work("restarted")


def try_users(run: Run, files: Path) -> None:
    began = time.monotonic()
    machine = SharedMachine(run, files)
    for step in (machine.without_keys, machine.first_invitation, machine.tokens):
        print(f"[{time.monotonic() - began:4.0f} s] {step.__name__}: {step.__doc__}")
        step()
