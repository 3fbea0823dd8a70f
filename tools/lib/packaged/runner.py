"""A stand-in for the container in which GitHub runs the workflows: Debian 12 with the packages of Swift's image, and Swift in /usr.

It shares this machine's kernel and network. So that it reaches the same servers, it inherits this machine's mirrors of Debian,
local CA certificates, proxies, configuration of pip, and the addresses that git replaces. It inherits nothing else.
"""
import json
import os
import shlex
import subprocess
import sys
from collections.abc import Mapping
from pathlib import Path

from debian_root import DebianRoot

# What the stand-in imitates. A workflow with another container needs another stand-in.
CONTAINER = {"image": "swift:6.3-bookworm", "options": "--privileged --init --tmpfs /dev/shm:exec,size=4g"}
# From 6.3/debian/12/Dockerfile in github.com/swiftlang/swift-docker, which also installs what they recommend.
IMAGE_PACKAGES = ["binutils", "gcc", "git", "libcurl4-openssl-dev", "libedit-dev", "libicu-dev", "libncurses-dev", "libpython3-dev",
                  "libsqlite3-dev", "libstdc++-12-dev", "libxml2-dev", "pkg-config", "tzdata", "uuid-dev"]
HOME = "/github/home"
TEMPORARY = "/__w/_temp"
RUNNER_USER = 1001  # owns the directories that the runner gives to the container
VARIABLES = {"PATH": "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "HOME": HOME, "RUNNER_TEMP": TEMPORARY,
             "CI": "true", "GITHUB_ACTIONS": "true"}
INHERITED_VARIABLES = ["http_proxy", "https_proxy", "no_proxy", "PIP_INDEX_URL", "PIP_DEFAULT_TIMEOUT"]


def toolchain() -> Path:
    """The directory with the bin, lib, and share of this machine's Swift."""
    target = json.loads(subprocess.check_output(["swift", "-print-target-info"], text=True))
    folder = Path(target["paths"]["runtimeResourcePath"]).resolve().parents[1]
    if folder == Path("/usr"):
        sys.exit("cannot copy Swift out of /usr: unpack a toolchain into a directory of its own, and put its bin first in PATH")
    return folder


def replaced_addresses() -> list[tuple[str, str]]:
    """The settings url.BASE.insteadOf of this machine's git, as pairs of the base and the address that it replaces."""
    found = subprocess.run(["git", "config", "--null", "--get-regexp", r"^url\..*\.insteadof$"], capture_output=True, text=True, check=False)
    settings = [entry.split("\n", 1) for entry in found.stdout.split("\0") if entry]
    return [(key.removeprefix("url.").removesuffix(".insteadof"), address) for key, address in settings]


class Runner:
    """Its files are in `root`. Each command has private mounts that end with it, so removing `root` removes nothing else."""

    def __init__(self, root: Path) -> None:
        self.root = root

    def path(self, inside: str) -> Path:
        return self.root / inside.lstrip("/")

    def create(self) -> None:
        swift = toolchain()
        system = DebianRoot(self.root, release="bookworm")
        # As in Debian's image, packages start no services.
        policy = self.path("/usr/sbin/policy-rc.d")
        policy.write_text("#!/bin/sh\nexit 101\n")
        policy.chmod(0o755)
        for inherited in map(Path, ["/usr/local/share/ca-certificates", "/etc/pip.conf"]):
            if inherited.exists():
                subprocess.run(["cp", "-aL", "--parents", inherited, self.root], check=True)
        system.install("--install-recommends", *IMAGE_PACKAGES)
        subprocess.run(system.command("sh", "-c", "apt-get clean && rm -r /var/lib/apt/lists/*"), check=True)
        subprocess.run(["cp", "-aT", "--remove-destination", swift, self.path("/usr")], check=True)
        for base, address in replaced_addresses():
            subprocess.run(["git", "config", "--file", self.path("/etc/gitconfig"), "--add", f"url.{base}.insteadOf", address], check=True)
        self.make_directory(HOME)
        self.make_directory(TEMPORARY)

    def make_directory(self, inside: str) -> None:
        self.path(inside).mkdir(parents=True, exist_ok=True)
        os.chown(self.path(inside), RUNNER_USER, RUNNER_USER)

    def mounts(self) -> list[list[str]]:
        """As Docker makes them with the options of `CONTAINER`, and the directories that git reads instead of a server."""
        root = str(self.root)
        steps = [["mount", "--bind", root, root],
                 ["mount", "-t", "proc", "proc", f"{root}/proc"],
                 ["mount", "--rbind", "/sys", f"{root}/sys"],
                 ["mount", "--rbind", "/dev", f"{root}/dev"],
                 ["mount", "-t", "tmpfs", "-o", "nosuid,nodev,exec,size=4g", "shm", f"{root}/dev/shm"]]
        local_repositories = {base for base, _ in replaced_addresses() if os.path.isabs(base) and os.path.isdir(base)}
        return steps + [["mount", "--mkdir", "--bind", "--read-only", folder, root + folder] for folder in sorted(local_repositories)]

    def run(self, script: str, directory: str, variables: Mapping[str, str]) -> int:
        """Runs a script as GitHub does in a container, with 'sh -e'. Its processes end with it. Returns its exit status."""
        inherited = {name: os.environ[name] for name in INHERITED_VARIABLES if name in os.environ}
        settings = [f"{name}={value}" for name, value in {**VARIABLES, **inherited, **variables}.items()]
        # After chroot, Linux would refuse user namespaces, and entering a mount namespace would lead back to this machine's files.
        entering = [["cd", str(self.root)], ["pivot_root", ".", "mnt"], ["umount", "--lazy", "/mnt"]]
        command = ["env", "-i", f"--chdir={directory}", *settings, "/bin/sh", "-ec", script]
        # The outer shell stays process 1, and reaps orphans as the option --init does.
        lines = [*map(shlex.join, [*self.mounts(), *entering, command]), "exit"]
        namespaces = ["unshare", "--mount", "--propagation=private", "--pid", "--ipc", "--kill-child"]
        return subprocess.run([*namespaces, "sh", "-ec", "\n".join(lines)], env={"PATH": VARIABLES["PATH"]}, stdin=subprocess.DEVNULL,
                              check=False).returncode
