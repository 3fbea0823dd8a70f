"""Carries out the last stage of the Dockerfile in a new system, and runs its command as a container engine does. It needs no engine."""
import json
import os
import re
import shlex
import shutil
import signal
import subprocess
from pathlib import Path

from debian_root import DebianRoot
from harness import until
from live import ROOT, Run, call


class Image:
    """An instruction that it does not know is an error, so the test cannot fall behind the Dockerfile."""

    def __init__(self, folder: Path) -> None:
        text = (ROOT / "examples/containers/Dockerfile").read_text().replace("\\\n", "")
        self.root, self.user, self.volumes, self.ports = folder, "0:0", list[str](), list[str]()
        self.variables = ["PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "HOME=/"]
        self.directory = "/"
        self.programs: dict[str, Path] = {}
        for instruction, rest in re.findall(r"^([^#\s]+) +(.*)", text[text.rindex("\nFROM "):], re.MULTILINE):
            if instruction == "FROM" and (base := re.fullmatch(r"debian:(\w+)-slim", rest)):
                self.release = base[1]
            elif instruction == "RUN" and (step := re.fullmatch(r"--mount=from=packages,source=/dist,target=/dist +(.*)", rest)):
                self.installation = step[1]
            elif instruction == "COPY" and (copy := re.fullmatch(r"--chmod=755 (\S+) /(\S+)", rest)):
                self.programs[copy[2]] = ROOT / copy[1]
            elif instruction == "USER":
                self.user = rest
            elif instruction == "WORKDIR":
                self.directory = rest
            elif instruction == "ENV":
                self.variables += shlex.split(rest)
            elif instruction == "VOLUME":
                self.volumes += rest.split()
            elif instruction == "EXPOSE":
                self.ports += rest.split()
            elif instruction == "HEALTHCHECK":
                self.health_check: list[str] = json.loads(rest.partition(" CMD ")[2])
            elif instruction == "CMD":
                self.command: list[str] = json.loads(rest)
            else:
                raise ValueError(f"the test of the image does not know this line of the Dockerfile: {instruction} {rest}")

    def build(self, dist: Path) -> None:
        system = DebianRoot(self.root, release=self.release)
        (self.root / "etc/dpkg/dpkg.cfg.d/slim").write_text("path-exclude /usr/share/doc/*\npath-exclude /usr/share/man/*\n")
        call(*system.command("sh", "-c", self.installation, mounts={dist: "/dist"}))
        for place, file in self.programs.items():
            shutil.copy(file, self.root / place)

    def entering(self, *arguments: str) -> list[str | Path]:
        """As in kubernetes.yaml, the program has no capabilities, and can gain none."""
        user, group = self.user.split(":")
        return ["chroot", self.root, "setpriv", f"--reuid={user}", f"--regid={group}", "--clear-groups", "--bounding-set=-all",
                "env", "-i", f"--chdir={self.directory}", *self.variables, *arguments]


class Container:
    """It has its own processes, network, and mounts. As in kubernetes.yaml, it can write only to its volumes."""

    def __init__(self, run: Run, image: Image) -> None:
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


def check_image(run: Run, dist: Path) -> None:
    image = Image(run.folder / "image")
    image.build(dist)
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
