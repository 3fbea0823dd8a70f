"""A new minimal system of this machine's release, in a folder."""
import os
import platform
import shlex
import shutil
import subprocess
import sys


class DebianRoot:
    def __init__(self, folder, packages=()):
        if os.geteuid() != 0 or not shutil.which("debootstrap"):
            sys.exit("a new system needs root and debootstrap: apt-get install debootstrap")
        self.folder = folder
        release = platform.freedesktop_os_release()["VERSION_CODENAME"]
        sources = subprocess.check_output(["apt-get", "indextargets", "--format", "$(REPO_URI)", f"Release: {release}"], text=True).split()
        subprocess.run(["debootstrap", "--variant=minbase", release, folder, *sources[:1]], check=True, stdout=subprocess.DEVNULL)
        folder.chmod(0o755)
        shutil.copy("/etc/hosts", folder / "etc")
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
