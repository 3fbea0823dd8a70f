"""A new minimal system in a folder."""
import os
import platform
import shlex
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

# What mmdebstrap made, for each release. It can be removed at any time.
ORIGINALS = Path("/var/cache/phi-debian-roots")


def mirrors(release: str) -> list[str]:
    """Lines for sources.list: the release, its updates, and its security fixes, from the mirrors that this machine uses."""
    own_release = platform.freedesktop_os_release()["VERSION_CODENAME"]
    lines = []
    for suffix in ("", "-updates", "-security"):
        query = ["apt-get", "indextargets", "--format", "$(REPO_URI)", "Origin: Debian", f"Codename: {own_release}{suffix}"]
        addresses = subprocess.check_output(query, text=True).split()
        lines += [f"deb {address} {release}{suffix} main" for address in addresses[:1]]
    return lines


def original(release: str) -> Path:
    """It is made once. It reaches the mirrors through this machine's proxy for apt, if there is one."""
    if not (ORIGINALS / release).exists():
        ORIGINALS.mkdir(exist_ok=True)
        unfinished = tempfile.mkdtemp(dir=ORIGINALS)
        proxies = subprocess.check_output(["apt-config", "dump", "--no-empty", "Acquire::http::Proxy", "Acquire::https::Proxy"], text=True)
        options = ["--quiet", "--variant=minbase", *(f"--aptopt={line}" for line in proxies.splitlines())]
        # If mmdebstrap is killed, its mounts end with the namespace.
        subprocess.run(["unshare", "--mount", "mmdebstrap", *options, release, unfinished, *mirrors(release)], check=True, stdin=subprocess.DEVNULL)
        os.rename(unfinished, ORIGINALS / release)
    return ORIGINALS / release


class DebianRoot:
    def __init__(self, folder, packages=(), release=None):
        """Without a release, it has that of this machine."""
        if os.geteuid() != 0 or not shutil.which("mmdebstrap"):
            sys.exit("a new system needs root and mmdebstrap: apt-get install mmdebstrap")
        self.folder = folder
        own_release = platform.freedesktop_os_release()["VERSION_CODENAME"]
        subprocess.run(["cp", "-aT", "--remove-destination", original(release or own_release), folder], check=True)
        folder.chmod(0o755)
        for name in ("hosts", "resolv.conf"):
            shutil.copy(f"/etc/{name}", folder / "etc")
        subprocess.run(self.command("apt-get", "update"), check=True, stdout=subprocess.DEVNULL)
        self.install(*packages)

    def command(self, *arguments, mounts=None):
        """Runs a program in the system. Its mounts end with it, so removing the folder removes nothing else."""
        steps = []
        for source, path in {self.folder: "", "/proc": "/proc", "/dev": "/dev", **(mounts or {})}.items():
            os.makedirs(f"{self.folder}{path}", exist_ok=True)
            steps.append(shlex.join(["mount", "--rbind", str(source), f"{self.folder}{path}"]))
        return ["unshare", "--mount", "sh", "-c", " && ".join([*steps, 'exec chroot "$@"']), "sh", self.folder, "env", "-i", "HOME=/root",
                "PATH=/usr/sbin:/usr/bin", "LC_ALL=C.UTF-8", "DEBIAN_FRONTEND=noninteractive", *arguments]

    def install(self, *packages):
        subprocess.run(self.command("apt-get", "install", "-y", "--no-install-recommends", *packages), check=True, stdout=subprocess.DEVNULL)
