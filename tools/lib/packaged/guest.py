"""Virtual machines with Debian and a real systemd. QEMU emulates their CPU, so they need no KVM. Their only network is one cable."""
import base64
import json
import shlex
import shutil
import socket
import subprocess
import tempfile
import time
from pathlib import Path
from typing import Any

from debian_root import ORIGINALS, DebianRoot
from harness import Failure
from live import call

# A guest cannot download, so it gets the dependencies of Phi's packages in advance.
PACKAGES = ["linux-image-cloud-amd64", "tiny-initramfs", "systemd-sysv", "libnss-systemd", "udev", "dbus", "qemu-guest-agent", "ifupdown",
            "iproute2", "iputils-ping", "sudo", "cron", "dma", "adduser", "curl", "jq", "python3", "tzdata", "ca-certificates",
            "libzmq5", "libc-ares2", "libsqlite3-0", "libyaml-0-2"]
MAX_WAIT = 900  # s


def image() -> Path:
    """The folder with the kernel and the disk from which each guest starts. It is made once."""
    folder = ORIGINALS / "guest"
    if (folder / "kernel").exists():
        return folder
    with tempfile.TemporaryDirectory(dir="/var/tmp") as scratch:
        root = Path(scratch, "root")
        system = DebianRoot(root)
        # It keeps the packages from starting their services on this machine.
        policy = root / "usr/sbin/policy-rc.d"
        policy.write_text("#!/bin/sh\nexit 101\n")
        policy.chmod(0o755)
        system.install(*PACKAGES)
        policy.unlink()
        call(*system.command("sh", "-ec", """
            useradd --create-home admin; useradd --create-home app
            echo 'admin ALL=(ALL) NOPASSWD: ALL' > /etc/sudoers.d/admin
            systemctl mask getty.target timers.target e2scrub_reap.service
            apt-get clean; rm -r /var/lib/apt/lists/* /etc/apt/sources.list /etc/resolv.conf"""))
        folder.mkdir(exist_ok=True)
        call("mke2fs", "-qF", "-t", "ext4", "-m", "0", "-d", root, folder / "disk", "3G")
        shutil.copy(next(root.glob("boot/vmlinuz-*")), folder / "kernel")
    return folder


class Guest:
    """It unpacks files.tar of its folder for the user admin. A reboot turns it off, so that the caller decides when it returns."""

    def __init__(self, folder: Path, name: str, number: int, peer: str) -> None:
        self.folder = folder
        self.name = name
        self.number = number
        self.peer = peer
        call("cp", "--sparse=always", image() / "disk", folder / f"{name}.disk")
        self.turn_on()

    def turn_on(self) -> None:
        # The cloud kernel has the driver for NVMe built in, so it needs no initramfs.
        self.qemu = subprocess.Popen(shlex.split(f"""
            qemu-system-x86_64 -nodefaults -no-reboot -display none -m 1G -kernel {image()}/kernel
            -append 'root=/dev/nvme0n1 rootwait rw quiet console=ttyS0 net.ifnames=0 mitigations=off cryptomgr.notests no_timer_check'
            -serial file:{self.name}.console -device virtio-rng
            -drive id=disk,if=none,format=raw,cache=unsafe,file={self.name}.disk -device nvme,serial=1,drive=disk
            -drive if=virtio,format=raw,readonly=on,file=files.tar
            -chardev socket,id=agent,server=on,wait=off,path={self.name}.agent
            -device virtio-serial -device virtserialport,chardev=agent,name=org.qemu.guest_agent.0
            -netdev dgram,id=cable,local.type=unix,local.path={self.name}.cable,remote.type=unix,remote.path={self.peer}.cable
            -device virtio-net,netdev=cable,romfile=,mac=02:00:00:00:00:{self.number:02}"""), cwd=self.folder, stdin=subprocess.DEVNULL)

    def await_boot(self) -> None:
        end = time.monotonic() + MAX_WAIT
        while self.qemu.poll() is None and time.monotonic() < end:
            try:
                self.ask("guest-ping", {}, seconds=5)
            except (OSError, ValueError):
                time.sleep(1)
            else:
                self.run("systemctl is-system-running --wait || true")
                return
        raise Failure(f"{self.name} does not boot: {(self.folder / f'{self.name}.console').read_text(errors='replace')[-2000:]}")

    def set_up(self) -> None:
        self.await_boot()
        self.run(f"""
            tar -xf /dev/vda --no-overwrite-dir
            echo {self.name} > /etc/hostname; hostname {self.name}; echo 127.0.0.1 localhost {self.name} > /etc/hosts
            printf '%s\\n' 'auto eth0' 'iface eth0 inet static' 'address 192.0.2.{self.number}/24' > /etc/network/interfaces.d/eth0
            ifup eth0""")

    def ask(self, command: str, arguments: dict[str, Any], seconds: float = MAX_WAIT) -> dict[str, Any]:
        """One request to QEMU's guest agent. Answers to earlier requests may come first."""
        number = time.monotonic_ns()
        with socket.socket(socket.AF_UNIX) as connection:
            connection.settimeout(seconds)
            connection.connect(str(self.folder / f"{self.name}.agent"))
            connection.sendall(json.dumps({"execute": command, "arguments": arguments, "id": number}).encode() + b"\n")
            with connection.makefile() as lines:
                for answer in map(json.loads, lines):
                    if answer.get("id") == number:
                        return dict(answer["return"])
        raise ConnectionError(f"{self.name} is off")

    def begin(self, script: str) -> dict[str, Any]:
        return self.ask("guest-exec", {"path": "/bin/bash", "arg": ["-ec", f"exec 2>&1; cd /home/admin\n{script}"],
                                       "env": ["PATH=/usr/sbin:/usr/bin", "HOME=/root", "LANG=C.UTF-8"], "capture-output": True})

    def attempt(self, script: str) -> tuple[bool, str]:
        """Runs a script as root, up to its first failure. Returns whether it succeeded, and its output."""
        process = self.begin(script)
        end = time.monotonic() + MAX_WAIT
        while not (status := self.ask("guest-exec-status", process))["exited"] and time.monotonic() < end:
            time.sleep(0.3)
        return status.get("exitcode") == 0, base64.b64decode(status.get("out-data", "")).decode(errors="replace")

    def run(self, script: str, within: float = 0) -> str:
        """Repeats a script until it succeeds, and returns its output. Fails if that takes more than so many seconds."""
        end = time.monotonic() + within
        while True:
            has_succeeded, output = self.attempt(script)
            if has_succeeded:
                return output
            if time.monotonic() > end:
                journal = self.attempt("journalctl --no-pager --lines 30 --unit 'phi*'")[1]
                raise Failure(f"on {self.name}: {script}\n{output}\n{journal}")
            time.sleep(3)

    def until(self, script: str) -> str:
        return self.run(script, within=180)

    def end(self, how: str) -> None:
        self.begin(f"systemctl {how}")
        self.qemu.wait(MAX_WAIT)

    def cut_power(self) -> None:
        self.qemu.kill()
        self.qemu.wait()
