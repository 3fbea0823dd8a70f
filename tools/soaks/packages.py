"""Installs the Debian packages into an empty root, runs them as their units say, upgrades, removes, and purges them. Installs and
runs the wheel. With --dist FOLDER, it tests the packages there, and builds none.

The short form uses 'dpkg --root' and this machine's libraries. The full form uses new systems from debootstrap, and needs root.
It also runs lintian, and the last stage of the Dockerfile.
Programs of a debug build use Swift's libraries where the toolchain has them. tools/release checks that those of a release do not.
"""
import argparse
import functools
import gzip
import json
import os
import re
import shlex
import shutil
import sys
import tempfile
import threading
from collections.abc import Callable
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "lib"))
from debian_root import DebianRoot
from harness import free_port, until
from live import ROOT, Notifications, Run, call, get, require
from packaged.certificates import check_certificates
from packaged.image import check_image
from packaged.wheel import Installation, check_contents, check_demo, check_process, check_removal, check_time_zones

SERVICES = ["phi-relay", "phi-probe", "phi-watch"]


@functools.cache
def dist(run: Run) -> Path:
    """The folder with the packages."""
    if not options.dist:
        built = call(ROOT / "tools/package", "--programs", Path(run.phi).parent, "--output", scratch, *["--no-compression"] * run.short)
        print(re.sub(r"dpkg-shlibdeps: warning: can't extract name.*\n", "", built), end="")  # for each of Swift's libraries
    call("sha256sum", "--check", "SHA256SUMS", cwd=options.dist or scratch)
    return Path(options.dist or scratch).resolve()


def files(run: Run, pattern: str) -> list[Path]:
    """Of the last build: the folder may have older packages, too."""
    paths = [dist(run) / line.split()[1] for line in (dist(run) / "SHA256SUMS").read_text().splitlines()]
    return [path for path in paths if path.match(pattern)]


class Machine:
    """A root with the packages in /packages."""

    def __init__(self, run):
        self.run, self.root = run, run.folder / "root"
        self.system = None if run.short else DebianRoot(self.root)
        (self.root / "var/lib/dpkg").mkdir(parents=True, exist_ok=True)
        (self.root / "packages").mkdir()
        for file in files(run, "*.deb"):
            shutil.copy(file, self.root / "packages")
        self.packages = sorted(f"/packages/{file.name}" for file in self.root.glob("packages/*.deb"))

    def local(self, text):
        """With the paths by which programs find the files of the root."""
        return text if self.system else re.sub(r"(?<!/root)/(usr/bin/phi|usr/share/phi|etc/phi|var/lib/phi|packages/)", lambda path: f"{self.root}{path[0]}", text)

    def command(self, *arguments):
        return self.system.command(*arguments) if self.system else ["env", *map(self.local, arguments)]

    def change(self, action, *packages):
        """Without standard input, so a question would fail."""
        if self.system:
            return call(*self.command("apt-get", action, "-y", "-oDpkg::Options::=--force-confold", "--no-install-recommends", *packages))
        return call(*self.command(f"PATH={os.environ['PATH']}:/usr/sbin:/sbin", "dpkg", f"--root={self.root}", "--log=/dev/null",
                                  "--force-confold,depends,script-chrootless,not-root", f"--{action}", *packages))


class Unit:
    """Does what systemd does with the lines of a unit, for the instance "web" on the host "web-1"."""

    def __init__(self, machine, name):
        self.machine, self.systemd = machine, Notifications()
        self.text = (machine.root / "lib/systemd/system" / name).read_text().replace("%i", "web").replace("%l", "web-1")
        self.environment = self.values("Environment") + [f"{name}={value}" for name, value in self.systemd.environment.items()]
        for file in self.values("EnvironmentFile"):
            if not file.startswith("-"):
                self.environment += shlex.split((machine.root / file[1:]).read_text().replace("\\\n", ""), comments=True)
        for name in self.values("StateDirectory"):
            (machine.root / "var/lib" / name).mkdir(exist_ok=True)
        self.perform("ExecStartPre")
        self.program = machine.run.start(*self.command(*self.values("ExecStart")))
        self.environment.append(f"MAINPID={self.program.pid}")
        self.notifies = self.values("Type") == ["notify"]
        if self.notifies:
            self.systemd.expect("READY=1", self.program)

    def values(self, key):
        return re.findall(f"^{key}=(.*)", self.text, re.MULTILINE)

    def command(self, line):
        return self.machine.command(*self.environment, "sh", "-c", f"export JOURNAL_STREAM=$(stat -L -c %d:%i /proc/$$/fd/2); exec {line}")

    def perform(self, key):
        for line in self.values(key):
            call(*self.command(line))

    def stop(self):
        if self.notifies:
            self.systemd.expect("WATCHDOG=1", self.program)
        self.program.terminate()
        if self.notifies:
            self.systemd.expect("STOPPING=1", self.program)
        self.machine.run.expect(self.program.wait() == 0, "a service stops with status 0")


def install_earlier_version(machine):
    """Version 0.1 had no package. This one has its number, and the state folder is one that it wrote."""
    folder, control = machine.run.folder / "earlier", machine.run.folder / "earlier/DEBIAN/control"
    call("dpkg-deb", "--raw-extract", *machine.root.glob("packages/phi_*"), folder)
    control.write_text(re.sub("Version: .*", "Version: 0.1.0", control.read_text()))
    with open(folder / "etc/phi/phi.yaml", "a") as file:
        file.write("# The next version changes this file, too.\n")
    call("dpkg-deb", "-Znone", "--build", folder, machine.root / "packages/earlier.deb")
    machine.change("install", "/packages/earlier.deb")
    (machine.root / "var/lib/phi").mkdir()
    for file in (ROOT / "Tests/Fixtures/0.1.0/stopped").iterdir():
        (machine.root / "var/lib/phi" / file.stem).write_bytes(gzip.decompress(file.read_bytes()))
    return json.loads(gzip.decompress((ROOT / "Tests/Fixtures/0.1.0/stopped.events.gz").read_bytes()).splitlines()[-1])


def dead_links(root: Path) -> list[str]:
    """Links of the installed pages, and paths to them in units, configuration, alerts, and man pages, that lead nowhere."""
    dead = []
    for page in root.glob("usr/share/doc/phi/**/*.md"):
        links = re.findall(r"\]\((?![a-z]+:)([^)#\s]+)", page.read_text())
        dead += [f"{page.name}: {link}" for link in links if not (page.parent / link).exists()]
    for pattern in ("lib/systemd/system/phi*", "etc/default/phi*", "etc/phi/*", "usr/share/phi/*.*", "usr/share/man/man1/phi*"):
        for file in root.glob(pattern):
            text = gzip.decompress(file.read_bytes()).decode().replace("\\-", "-") if file.suffix == ".gz" else file.read_text()
            for path, anchor in re.findall(r"/(usr/share/doc/phi/[\w./-]*\w)(?:#(\w+))?", text):
                if not (root / path).exists() or anchor and f"\n## {anchor}\n" not in (root / path).read_text().lower():
                    dead.append(f"{file.name}: /{path} {anchor}")
    return dead


def verify_units(run: Run, root: Path) -> None:
    copies = []
    for unit in sorted(root.glob("lib/systemd/system/phi*.service")):
        copies.append(run.folder / unit.name.replace("@", "@web"))
        copies[-1].write_text(unit.read_text().replace("=/usr/bin/phi", f"={root}/usr/bin/phi"))
        print(" ", call("systemd-analyze", "security", "--offline=true", "--threshold=30", copies[-1]).splitlines()[-1])
    findings = call("systemd-analyze", "verify", "--man=no", *copies)
    run.expect(len(copies) == 5 and not any(copy.name in findings for copy in copies), findings)


def inspect(run, machine):
    of_swift = [] if Path(run.phi).parent.name == "debug" else ["swift", "Foundation"]
    for program, foreign in [("phi", of_swift), ("phi-beat", [*of_swift, "sqlite", "curl"])]:
        libraries = call(*machine.command("ldd", f"/usr/bin/{program}"))
        run.expect(not re.search("|".join([*foreign, "not found"]), libraries), f"{program} needs only what it should: {libraries}")
        print(f"  {program}: {(machine.root / 'usr/bin' / program).stat().st_size / 1e6:.1f} MB")
    verify_units(run, machine.root)
    dead = dead_links(machine.root)
    run.expect(not dead, f"every link in the packages leads somewhere: {dead}")
    licences = (machine.root / "usr/share/doc/phi/copyright").read_text()
    run.expect(all(f"\n{name}\n" in licences for name in ("hummingbird", "swift-nio")), "licences are included")
    every_key = re.sub(r"^( *)#(?=\w)", r"\1", (machine.root / "etc/phi/phi.yaml").read_text(), flags=re.MULTILINE)
    (machine.root / "packages/zone.yaml").write_text("maintenance: [{group: db, cron: '0 3 * * 0', for: 1h, timezone: Europe/Berlin}]")
    call(*machine.command("/usr/bin/phi", "detect", "--check-config", "--config=/packages/zone.yaml"))
    (machine.root / "packages/all.yaml").write_text(re.sub(r"\S*/var/lib/phi", machine.local("/var/lib/phi"), every_key))
    call(*machine.command("/usr/bin/phi", "detect", "--check-config", "--config=/packages/all.yaml"))


def run_other_services(machine: Machine, edit: Callable[[Path], str], ports: dict[str, str], address: str) -> None:
    """The prober's heartbeats pass the relay. When they end, the watcher's script sends an alert."""
    alerts = []
    if machine.system:
        machine.system.install("curl", "jq")

    class Alertmanager(BaseHTTPRequestHandler):
        def do_POST(self) -> None:
            alerts.extend(json.loads(self.rfile.read(int(self.headers["Content-Length"]))))
            self.send_response_only(200)
            self.end_headers()

    server = machine.run.enter_context(ThreadingHTTPServer(("127.0.0.1", int(ports["9093"])), Alertmanager))
    threading.Thread(target=server.serve_forever, daemon=True).start()
    machine.run.callback(server.shutdown)
    probe = machine.root / "etc/default/phi-probe"
    probe.write_text(probe.read_text() + "PHI_HEARTBEATS=127.0.0.1:7720\n")
    watch = machine.root / "etc/default/phi-watch"
    watch.write_text(watch.read_text() + "PHI_EVENTS=tcp://127.0.0.1:7711\nPHI_CONTROL=tcp://127.0.0.1:7712\n")
    check = {"httpGet": {"path": "/livez", "port": int(ports["7780"])}, "periodSeconds": 0.2}
    (machine.root / "etc/phi/probes.yaml").write_text(json.dumps({"targets": [{"node": "probed", "livenessProbe": check}]}))
    for name in SERVICES:
        edit(machine.root / "etc/default" / name)
    relay, prober, watcher = (Unit(machine, f"{name}.service") for name in SERVICES)
    until("the target to be trusted", lambda: 'node="probed",level="suspect",state="trusted"} 1' in get(address, "/metrics")[1], prober.program)
    watcher.program.line("probes/probed")
    prober.program.kill()
    until("an alert", lambda: any(alert["annotations"]["summary"] == "probes/probed is suspected" for alert in alerts), watcher.program)
    watcher.stop()
    relay.stop()
    (machine.root / "etc/phi/probes.yaml").unlink()


def life(run):
    """from an earlier version to the purge"""
    machine = Machine(run)
    last_event = install_earlier_version(machine)
    ports = {port: str(free_port()) for port in ("7710", "7711", "7712", "7720", "7780", "9093")}

    def edit(file):
        file.write_text(machine.local(re.sub("|".join(ports), lambda port: ports[port[0]], file.read_text())))
        return file.read_text()

    def state_of_node(state):
        sample = f'phi_node_state{{group="web",node="web-1",level="suspect",state="{state}"}} 1'
        until(f"the node to be {state}", lambda: sample in get(address, "/metrics")[1], detector.program)

    configuration, address = machine.root / "etc/phi/phi.yaml", f"127.0.0.1:{ports['7780']}"
    edited, detector = edit(configuration), Unit(machine, "phi.service")
    machine.change("install", *machine.packages)
    run.expect(configuration.read_text() == edited, "an upgrade keeps a changed configuration")
    run.expect(get(address, "/readyz")[0] == 200, "the detector runs on during an upgrade")
    enabled = machine.root / "etc/systemd/system/multi-user.target.wants/phi.service"
    run.expect(enabled.is_symlink(), "the service is enabled")
    others = [enabled.with_stem(name) for name in SERVICES]
    run.expect(not any(map(os.path.lexists, others)), "relay, prober, and watcher are not enabled")
    detector.stop()
    detector = Unit(machine, "phi.service")
    status = json.loads(get(address, "/api/v1/status")[1])
    run.expect(status["epoch"] == last_event["epoch"] and status["sequence"] > last_event["sequence"], "the event log of 0.1 goes on")
    run.expect(detector.program.line("message=ready").startswith("level="), "lines for the journal have no time")

    agent = machine.root / "etc/default/phi-beat"
    agent.write_text(agent.read_text() + f"PHI_HEARTBEATS=127.0.0.1:{ports['7710']}\n")
    node = Unit(machine, "phi-beat@.service")
    inspect(run, machine)
    state_of_node("trusted")
    node.program.kill()
    state_of_node("suspected")
    node = Unit(machine, "phi-beat@.service")
    state_of_node("trusted")
    node.stop()
    state_of_node("left")
    run.expect(run.start(*machine.command("/usr/bin/phi-beat", "--group=a", "--node=b", "--while=exit 7")).wait() == 7, "--while works")
    run_other_services(machine, edit, ports, address)
    detector.perform("ExecReload")
    detector.systemd.expect("RELOADING=1", detector.program)
    detector.stop()
    if not run.short:
        call(*machine.command("/usr/bin/phi", "demo"))

    kept = [configuration, machine.root / "var/lib/phi", machine.root / "etc/default/phi-beat",
            machine.root / "etc/default/phi-watch", machine.root / "var/lib/phi-watch/cursor"]
    for link in others:
        link.symlink_to(f"/lib/systemd/system/{link.name}")  # as 'systemctl enable' does
    machine.change("remove", "phi", "phi-agent")
    run.expect(all(path.exists() for path in kept) and not list(machine.root.glob("usr/bin/phi*")), "remove keeps state and configuration")
    machine.change("purge", "phi", "phi-agent")
    run.expect(not any(os.path.lexists(path) for path in [*kept, enabled, *others]), "purge removes both")


def lintian(run: Run) -> None:
    """lintian finds no error in the Debian packages"""
    if run.short:
        return print("  only in the full form")
    findings = call(require("/usr/bin/lintian", "lintian"), "--allow-root", "--fail-on", "none", "--show-overrides", *files(run, "*.deb"))
    print(findings, end="")
    # The address is that of whoever builds, and matters only for Debian's archive.
    errors = re.findall(r"^E: \S+ (?!bogus-mail-host|root-in-contact).*", findings, re.MULTILINE)
    run.expect(not errors, errors)


def wheel(run: Run) -> None:
    """pip installs the program and the Python package: here, or in new systems of Debian 12 and 13"""
    [pure], [file] = files(run, "*-any.whl"), files(run, "*-manylinux*.whl")
    check_contents(run, pure, file)
    for release in [None] if run.short else ["bookworm", "trixie"]:
        installation = Installation(run, release)
        check_demo(installation, file)
        check_process(installation)
        check_certificates(installation)
        check_time_zones(installation)
        check_removal(installation)


def image(run: Run) -> None:
    """the last stage of the Dockerfile runs as process 1"""
    if run.short:
        return print("  only in the full form")
    for file in files(run, "*.deb"):
        (run.folder / "dist").mkdir(exist_ok=True)
        shutil.copy(file, run.folder / "dist")
    check_image(run, run.folder / "dist")


def examples(run):
    """the files for Kubernetes and Compose fit their schemas"""
    programs, folder = Path(sys.executable).parent, ROOT / "examples/containers"
    if not (programs / "kubernetes-validate").exists():
        return print("  skipped: run tools/setup --all-tests")
    call(programs / "kubernetes-validate", "--strict", folder / "kubernetes.yaml")
    call(programs / "check-jsonschema", "--builtin-schema", "vendor.compose-spec", folder / "compose.yaml")


if not all(map(shutil.which, ["dpkg-shlibdeps", "systemd-analyze"])):
    print("skipped: the packages need dpkg-dev and systemd; run tools/setup --all-tests")
else:
    parser = argparse.ArgumentParser(add_help=False, allow_abbrev=False)
    parser.add_argument("--dist")
    options, sys.argv[1:] = parser.parse_known_args()
    with tempfile.TemporaryDirectory() as scratch:
        Run(__doc__).main(life, lintian, wheel, image, examples)
