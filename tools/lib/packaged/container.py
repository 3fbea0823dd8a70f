"""Builds the container image with buildah, and runs its command as a container engine does. It needs no engine and no registry."""
import json
import os
import re
import shlex
import shutil
import signal
import subprocess
from collections.abc import Sequence
from pathlib import Path

from debian_root import DebianRoot
from harness import Failure, until
from live import ROOT, Run, call, require

from packaged.image import Image


class BuiltImage:
    """The files of a container of the image, in `root`, and the settings that buildah has recorded. All of them lie in `folder`."""

    def __init__(self, folder: Path, packages: Sequence[Path]) -> None:
        self.folder = folder
        self.make_base(Image(folder).release)
        context = folder / "context"
        shutil.copytree(ROOT / "examples/containers", context / "examples/containers")
        (context / "dist").mkdir()
        for package in packages:
            shutil.copy(package, context / "dist")
        # Only Docker's format has health checks.
        self.buildah("build", "--isolation=chroot", "--pull-never", "--format=docker", "--build-arg=PACKAGES=dist", "--tag=phi",
                     "--file", context / "examples/containers/Dockerfile", context)
        self.root = Path(self.buildah("mount", self.buildah("from", "--pull-never", "phi")))
        settings = json.loads(self.buildah("inspect", "--type=image", "phi"))["Docker"]["config"]
        self.user: str = settings["User"]
        self.directory: str = settings["WorkingDir"]
        self.variables: list[str] = ["HOME=/", *settings["Env"]]
        self.volumes = list[str](settings["Volumes"])
        self.ports = [port.removesuffix("/tcp") for port in settings["ExposedPorts"]]
        self.command: list[str] = settings["Cmd"]
        self.health_check: list[str] = settings["Healthcheck"]["Test"][1:]  # after the word CMD

    def buildah(self, *arguments: str | Path) -> str:
        """The driver vfs keeps each layer as a plain directory. The mounts of a build end with the command."""
        storage = ["--storage-driver=vfs", f"--root={self.folder}/storage", f"--runroot={self.folder}/run"]
        command = ["unshare", "--mount", require("/usr/bin/buildah", "buildah"), *storage, *arguments]
        done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)
        if done.returncode:
            raise Failure(f"buildah {arguments[0]} ended with status {done.returncode}:\n{done.stdout}{done.stderr}")
        return done.stdout.strip()

    def make_base(self, release: str) -> None:
        """A new system stands in for Debian's slim image, which leaves out the documents of packages."""
        system = DebianRoot(self.folder / "base", release=release)
        (system.folder / "etc/dpkg/dpkg.cfg.d/slim").write_text("path-exclude /usr/share/doc/*\npath-exclude /usr/share/man/*\n")
        container = self.buildah("from", "scratch")
        self.buildah("add", container, system.folder, "/")
        self.buildah("config", "--env=PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", container)
        self.buildah("commit", "--rm", container, f"docker.io/library/debian:{release}-slim")

    def entering(self, *arguments: str) -> list[str | Path]:
        """As in kubernetes.yaml, the program has no capabilities, and can gain none."""
        user, group = self.user.split(":")
        return ["chroot", self.root, "setpriv", f"--reuid={user}", f"--regid={group}", "--clear-groups", "--bounding-set=-all",
                "env", "-i", f"--chdir={self.directory}", *self.variables, *arguments]


class Container:
    """It has its own processes, network, and mounts. As in kubernetes.yaml, it can write only to its volumes."""

    def __init__(self, run: Run, image: BuiltImage) -> None:
        self.image, root = image, image.root
        steps = [["mount", "--bind", f"{root}", f"{root}"], *(["mount", "--bind", f"{root}{path}", f"{root}{path}"] for path in image.volumes),
                 ["mount", "-t", "proc", "proc", f"{root}/proc"], ["mount", "--rbind", "/dev", f"{root}/dev"],
                 ["mount", "-t", "tmpfs", "shm", f"{root}/dev/shm"], ["sh", "-c", "echo 10001 10001 >/proc/sys/net/ipv4/ping_group_range"],
                 ["mount", "-o", "remount,bind,ro", f"{root}"], ["ip", "link", "set", "lo", "up"]]
        script = " && ".join([*map(shlex.join, steps), 'exec "$@"'])
        self.engine = run.start("unshare", "--mount", "--net", "--pid", "--fork", "sh", "-c", script, "sh", *image.entering(*image.command))
        self.pid = int(until("process 1", Path(f"/proc/{self.engine.pid}/task/{self.engine.pid}/children").read_text, self.engine))
        run.callback(self.stop, signal.SIGKILL)
        self.engine.ready()
        until("the health check", lambda: subprocess.run(self.inside(*image.health_check), capture_output=True, check=False).returncode == 0, self.engine)

    def inside(self, *arguments: str) -> list[str | Path]:
        return ["nsenter", f"--target={self.pid}", "--mount", "--net", "--pid", *self.image.entering(*arguments)]

    def get(self, path: str) -> str:
        return str(call(*self.inside("curl", "--fail", "--silent", f"http://127.0.0.1:7780{path}")))

    def stop(self, number: signal.Signals) -> int:
        if self.engine.poll() is None:
            os.kill(self.pid, number)
        return int(self.engine.wait(60))


def check_image(run: Run, packages: Sequence[Path]) -> None:
    image = BuiltImage(run.folder, packages)
    container = Container(run, image)
    status = Path(f"/proc/{container.pid}/status").read_text()
    run.expect(re.search(r"^Name:\sphi$.*^Uid:\s10001\s.*^NSpid:[\s\d]*\s1$", status, re.MULTILINE | re.DOTALL), "phi is process 1, and not root")
    listening = re.findall(r":([0-9A-F]{4}) 0+:0000 0A", "".join(file.read_text() for file in Path(f"/proc/{container.pid}/net").glob("tcp*")))
    run.expect({int(port, 16) for port in listening} == set(map(int, image.ports)), "it listens at the ports that the image exposes")

    for line in ("ping -c 1 127.0.0.1", "jq -n 1", "test -s /usr/share/doc/phi/docs/how-to/runbook.md", "phi keygen --token me"):
        call(*container.inside(*line.split()))

    # The shell ends at once, so process 1 inherits the node.
    node = call(*container.inside("sh", "-c", "phi-beat --group web --node web-1 --every 200ms >/dev/null 2>&1 & echo $!")).strip()
    sample = 'phi_node_state{{group="web",node="web-1",level="suspect",state="{}"}} 1'
    until("the node to be trusted", lambda: sample.format("trusted") in container.get("/metrics"), container.engine)
    call(*container.inside("sh", "-c", f"kill -KILL {node}"))
    until("the node to be suspected", lambda: sample.format("suspected") in container.get("/metrics"), container.engine)
    run.expect(node not in call(*container.inside("ls", "/proc")).split(), "process 1 reaps an orphan")

    epoch = json.loads(container.get("/api/v1/status"))["epoch"]
    run.expect(container.stop(signal.SIGTERM) == 0, "SIGTERM stops the container with status 0")
    container = Container(run, image)
    run.expect(json.loads(container.get("/api/v1/status"))["epoch"] == epoch and sample.format("suspected") in container.get("/metrics"),
               "a new container continues from the volume")
    run.expect(container.stop(signal.SIGINT) == 0, "SIGINT stops the container with status 0")
