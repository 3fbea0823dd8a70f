"""A new minimal system in a folder."""
import os
import platform
import shlex
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

# What debootstrap made, for each release. It can be removed at any time.
ORIGINALS = Path("/var/cache/phi-debian-roots")


def original(release: str, own_release: str) -> Path:
    """It comes from the mirror that this machine uses, once."""
    if not (ORIGINALS / release).exists():
        sources = subprocess.check_output(["apt-get", "indextargets", "--format", "$(REPO_URI)", f"Release: {own_release}"], text=True).split()
        ORIGINALS.mkdir(exist_ok=True)
        unfinished = tempfile.mkdtemp(dir=ORIGINALS)
        subprocess.run(["debootstrap", "--variant=minbase", release, unfinished, *sources[:1]], check=True, stdout=subprocess.DEVNULL)
        os.rename(unfinished, ORIGINALS / release)
    return ORIGINALS / release


class DebianRoot:
    def __init__(self, folder, packages=(), release=None):
        """Without a release, it has that of this machine."""
        if os.geteuid() != 0 or not shutil.which("debootstrap"):
            sys.exit("a new system needs root and debootstrap: apt-get install debootstrap")
        self.folder = folder
        own_release = platform.freedesktop_os_release()["VERSION_CODENAME"]
        subprocess.run(["cp", "-aT", original(release or own_release, own_release), folder], check=True)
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
