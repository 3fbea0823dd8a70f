"""A Debian system that boots a real systemd in a container. It has its own network, with only loopback. It needs no emulation, but shares the kernel."""
import subprocess
import time
from collections.abc import Iterable
from pathlib import Path

from debian_root import DebianRoot
from harness import Failure, until
from live import Run, require

MAX_WAIT = 300  # s


class BootedSystem:
    """It runs until the end of the part. `shared` are folders of this machine that it can read at the same paths."""

    def __init__(self, run: Run, packages: Iterable[str], shared: Iterable[Path]) -> None:
        self.root = run.folder / "root"
        system = DebianRoot(self.root)
        # It keeps the packages from starting their services on this machine.
        policy = self.root / "usr/sbin/policy-rc.d"
        policy.write_text("#!/bin/sh\nexit 101\n")
        policy.chmod(0o755)
        system.install("systemd-sysv", "libnss-systemd", "dbus", *packages)
        policy.unlink()
        self.write("/etc/hostname", "monitor\n")
        self.write("/etc/hosts", "127.0.0.1 localhost monitor\n::1 localhost\n")
        nspawn = run.start(require("/usr/bin/systemd-nspawn", "systemd-container"), "--boot", "--quiet", f"--directory={self.root}",
                           "--private-network", "--register=no", "--keep-unit", "--link-journal=no", "--console=pipe",
                           *(f"--bind-ro={folder}" for folder in shared))
        run.callback(nspawn.stop)
        children = Path(f"/proc/{nspawn.pid}/task/{nspawn.pid}/children")
        self.init = until("systemd", lambda: next(filter(is_systemd, children.read_text().split()), None), nspawn)
        self.until("systemctl is-active multi-user.target")

    def attempt(self, script: str, user: str = "root") -> tuple[bool, str]:
        """Runs a script up to its first failure. Returns whether it succeeded, and its output."""
        line = ["nsenter", f"--target={self.init}", "--mount", "--uts", "--ipc", "--net", "--pid", "env", "-i", "PATH=/usr/sbin:/usr/bin", "LANG=C.UTF-8",
                "runuser", "-u", user, "--", "bash", "-eo", "pipefail", "-c", f"cd /home/admin 2>/dev/null || true\n{script}"]
        done = subprocess.run(line, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=MAX_WAIT, check=False)
        return done.returncode == 0, done.stdout

    def run(self, script: str, user: str = "root", within: float = 0) -> str:
        """Repeats a script until it succeeds, and returns its output. Fails if that takes more than so many seconds."""
        end = time.monotonic() + within
        while True:
            has_succeeded, output = self.attempt(script, user)
            if has_succeeded:
                return output
            if time.monotonic() > end:
                journal = self.attempt("journalctl --no-pager --lines 30 --unit 'phi*'")[1]
                raise Failure(f"as {user}: {script}\n{output}\n{journal}")
            time.sleep(2)

    def until(self, script: str, user: str = "root") -> str:
        return self.run(script, user, within=MAX_WAIT)

    def write(self, path: str, text: str) -> None:
        file = self.root / path.lstrip("/")
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(text)


def is_systemd(process: str) -> bool:
    try:
        return Path(f"/proc/{process}/comm").read_text() == "systemd\n"
    except FileNotFoundError:
        return False
