"""Installs the wheel with the program as a user does, and runs it."""
import email
import os
import re
import shutil
import signal
import ssl
import sys
import sysconfig
import time
import zipfile
from pathlib import Path

from debian_root import DebianRoot
from harness import free_port, until
from live import Run, call

SYSTEM_LIBRARIES = re.compile(r"(ld-linux.*|lib(c|m|dl|pthread|rt|resolv|gcc_s|stdc\+\+|z))\.so")


class Installation:
    """A new virtual environment: on this machine, or in a new system of a release of Debian. Its folder has the same path in both."""

    def __init__(self, run: Run, release: str | None) -> None:
        self.run = run
        self.folder: Path = run.folder / f"{release or 'here'}, with spaces"
        self.folder.mkdir()
        self.system = DebianRoot(run.folder / release, ["python3-venv"], release) if release else None
        self.environment = self.folder / "venv"
        self.phi, self.python = self.environment / "bin/phi", self.environment / "bin/python"

    def command(self, *arguments: str | Path) -> list[str | Path]:
        """Without the variables of this process. The first arguments may set some."""
        if self.system:
            return list(self.system.command(*arguments, mounts={self.folder: self.folder}))
        return ["env", "-i", "PATH=/usr/bin:/bin", *arguments]

    def pip(self, *arguments: str | Path) -> None:
        if not self.system:
            call(sys.executable, "-m", "pip", "--python", self.python, *arguments)
            return
        # It reaches the index as pip on this machine does.
        settings = {name: value for name, value in os.environ.items() if re.fullmatch("PIP_INDEX_URL|https?_proxy", name)}
        if authorities := os.environ.get("PIP_CERT") or ssl.get_default_verify_paths().cafile:
            settings["PIP_CERT"] = str(shutil.copy(authorities, self.folder / "index.pem"))
        call(*self.command(*map("=".join, settings.items()), self.python, "-m", "pip", *arguments))

    def install(self, wheel: Path) -> None:
        copy = shutil.copy(wheel, self.folder)
        if self.system:
            call(*self.command("python3", "-m", "venv", self.environment))
            self.pip("install", copy)
            return
        # Without a network, pyzmq comes from the environment of this script.
        call(sys.executable, "-m", "venv", "--without-pip", self.environment)
        [packages] = self.environment.glob("lib/*/site-packages")
        for path in Path(sysconfig.get_path("platlib")).glob("*zmq*"):
            (packages / path.name).symlink_to(path)
        self.pip("install", "--no-index", "--no-compile", copy)


def check_contents(run: Run, pure: Path, wheel: Path) -> None:
    with zipfile.ZipFile(pure) as small, zipfile.ZipFile(wheel) as large:
        names = large.namelist()
        run.expect(all(large.read(name) == small.read(name) for name in small.namelist() if name.startswith("phi_detector/")),
                   "both wheels have the same Python package")
        information = next(name for name in names if name.endswith(".dist-info/METADATA")).removesuffix("METADATA")
        listed = email.message_from_bytes(large.read(f"{information}METADATA")).get_all("License-File", [])
        texts = {name: large.read(f"{information}licenses/{name}").decode(errors="replace") for name in listed}
    run.expect(all(f"\n{name}\n" in texts["program.txt"] for name in ("Phi", "Swift", "swift-nio")), "the program has its licences")
    rows = dict(re.findall(r"^(lib\S+) +(\S+) +\S+=\S+$", texts["libraries/README.txt"], re.MULTILINE))
    libraries = [name.rpartition("/")[2] for name in names if "/libexec/" in name]
    for library in libraries:
        is_of_swift = re.match("lib(swift|_?Foundation|dispatch|BlocksRuntime)", library)
        run.expect(is_of_swift or f"libraries/{rows.get(library)}" in texts, f"{library} has its licence")
    for name in {name for text in texts.values() for name in re.findall(r"common-licenses/([\w.-]*\w)", text)}:
        run.expect(f"libraries/common-licenses/{name}" in texts or not Path("/usr/share/common-licenses", name).exists(), f"{name} is included")
    print(f"  {wheel.name}: {len(libraries)} libraries, {len(texts)} files of licences")


def check_demo(installation: Installation, wheel: Path) -> None:
    """The demo starts the program again for each of its nodes."""
    run, system = installation.run, installation.system
    if system:
        found = call(*installation.command("/sbin/ldconfig", "--print-cache"))
        run.expect(not re.search("libzmq|libsodium|libcurl|libcares|libswift", found), "the system has neither Swift nor the libraries")
    start = time.monotonic()
    installation.install(wheel)
    installed = time.monotonic()
    if system:
        call(*installation.command(installation.phi, "demo"))
        print(f"  {system.folder.name}: {installed - start:.0f} s for venv and pip install, {time.monotonic() - installed:.0f} s for phi demo")
        run.expect(time.monotonic() - start < 60, "installation and demo take less than a minute")
        return
    # Its verdict depends on the machine's speed.
    demo = run.start(*installation.command(installation.phi, "demo", "--keep-running"))
    demo.line("→ trusted")
    demo.terminate()
    demo.wait()


def check_process(installation: Installation) -> None:
    """Nothing stands between whoever starts phi and the program, also through a link, as pipx makes it."""
    run, link = installation.run, installation.folder / "link"
    link.symlink_to(installation.phi)
    ports = {kind: f"tcp://127.0.0.1:{free_port()}" for kind in ("heartbeats", "events", "control")}
    detector = run.start(*installation.command(link, "detect", "--http=none", *(f"--{kind}={port}" for kind, port in ports.items())))
    detector.ready()
    run.expect(os.readlink(f"/proc/{detector.pid}/exe").endswith(str(installation.phi)), "the process that was started is the program")
    loaded = set(re.findall(r" (/.*\.so[.\d]*)$", Path(f"/proc/{detector.pid}/maps").read_text(), re.MULTILINE))
    foreign = [path for path in loaded if str(installation.environment) not in path and not SYSTEM_LIBRARIES.match(Path(path).name)]
    run.expect(any("libzmq" in path for path in loaded) and not foreign, f"the program uses its own libraries: {foreign}")

    def status() -> str:
        return str(call(*installation.command("sh", "-c", '"$@" || true', "sh", link, "status", "--all", f"--control={ports['control']}")))

    node = f"import phi_detector, time\nwith phi_detector.heartbeat('web', 'in-python', every=0.2, to='{ports['heartbeats']}'): time.sleep(600)"
    python = run.start(*installation.command(installation.python, "-c", node))
    until("the node in Python to be trusted", lambda: re.search("in-python.*trusted", status()), python)
    python.kill()

    def inherited(*starter: str | Path) -> set[str]:
        """Ignored signals, except those that glibc uses itself, and variables."""
        text = call(*installation.command(*starter, "sh", "-c", "grep SigIgn /proc/$$/status; env"))
        mask = int(text.split("SigIgn:")[1].split()[0], 16)
        return {f"signal {number}" for number in range(1, 32) if mask >> number - 1 & 1} | set(re.findall("^(?:LC_|LD_|PYTHON).*", text, re.MULTILINE))

    added = inherited(link, "beat", "--group=web", "--node=job", f"--to={ports['heartbeats']}", "--") - inherited()
    run.expect(not added, f"a supervised program inherits nothing more than without phi: {added}")
    detector.send_signal(signal.SIGTERM)
    run.expect(detector.wait() == 0, "SIGTERM stops the detector with status 0")


def check_time_zones(installation: Installation) -> None:
    """The wheel brings the time zones along, for a system without tzdata."""
    if installation.system:
        shutil.rmtree(installation.system.folder / "usr/share/zoneinfo", ignore_errors=True)
    file = installation.folder / "zone.yaml"
    file.write_text("maintenance: [{group: db, cron: '0 3 * * 0', for: 1h, timezone: Europe/Berlin}]")
    call(*installation.command(installation.phi, "detect", "--check-config", f"--config={file}"))
    installation.run.expect((installation.environment / "share/phi-detector/zoneinfo/Europe/Berlin").exists(), "the wheel has time zones")


def check_removal(installation: Installation) -> None:
    installation.pip("uninstall", "--yes", "phi-detector")
    left = [path for pattern in ("bin/phi", "libexec/*", "share/phi-detector/zoneinfo/*/*", "lib/*/*/phi_detector*") for path in installation.environment.glob(pattern)]
    installation.run.expect(not left, f"pip uninstall removes everything: {left}")
