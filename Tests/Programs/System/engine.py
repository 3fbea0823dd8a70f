"""Plays the services of a Compose file in namespaces, where no container engine runs. It needs root, and a network namespace of its own.

Each container has its own processes, mounts, host name, and address, the user of its image, and a read-only root.
A key that the engine does not know is an error, so the tests cannot fall behind the file.

No image is built or pulled. This machine's /usr stands in for all of them, with the programs under test, the settings of the Dockerfile's
last stage, and Debian's Prometheus and Alertmanager. /etc/hosts stands in for DNS. No container is restarted by itself.
"""
import contextlib
import itertools
import os
import re
import secrets
import shlex
import shutil
import signal
import socket
import subprocess
import threading
from pathlib import Path

import yaml
from harness import until
from packaged.image import Image
from programs import check, need

PLAYED_KEYS = {"image", "command", "environment", "user", "volumes", "ports", "sysctls", "network_mode", "deploy", "depends_on", "profiles"}
IGNORED_KEYS = {"build", "pull_policy", "restart"}
# The entry point and the data directory of each image. Both images run as the user nobody.
OTHER_IMAGES = {"prom/alertmanager": ("prometheus-alertmanager", "alertmanager"), "prom/prometheus": ("prometheus", "prometheus")}
NOBODY = 65534
GATEWAY = "192.0.2.1"


class Engine:
    def __init__(self, run):
        for program in ("unshare", "nsenter", "chroot", "setpriv", "curl"):
            need(program)
        self.run = run
        self.image = Image(run.folder / "image")
        self.mounts = self.make_root()
        self.addresses = (f"192.0.2.{number}" for number in itertools.count(2))
        self.running = []
        # A link would get an IPv6 address a second or two after it is up. Chromium then aborts its requests, as after any change of the network.
        for setting in Path("/proc/sys/net/ipv6/conf/default").glob("disable_ipv6"):
            setting.write_text("1")
        check("ip", "-batch", "-", input=f"link add bridge0 type bridge\naddr add {GATEWAY}/24 dev bridge0\nlink set bridge0 up\n")

    def make_root(self):
        """Returns what each container mounts in the root, by its place."""
        root, phi = self.image.root, Path(self.run.phi)
        for folder in ("usr", "etc/phi", "proc", "dev", "own"):
            (root / folder).mkdir(parents=True)
        for name in ("bin", "sbin", "lib", "lib64"):
            (root / name).symlink_to(f"usr/{name}")
        owned = re.search(r"install -d -o (\d+) -g \d+ /(\S+)", self.image.installation)
        for folder, owner in [(owned[2], int(owned[1])), *((data, NOBODY) for _, data in OTHER_IMAGES.values())]:
            (root / folder).mkdir(parents=True)
            os.chown(root / folder, owner, owner)
        (root / "etc/phi/phi.yaml").write_text(f"state: /{owned[2]}\n")
        mounts = {"usr": "/usr", "usr/local/bin": root / "own", "etc/ld.so.cache": "/etc/ld.so.cache"}
        programs = {"usr/local/bin/phi": phi, "usr/local/bin/phi-beat": phi.with_name("phi-beat"), **self.image.programs}
        for place in programs:
            (root / "own" / Path(place).name).touch()
        # A debug build uses Swift's libraries where the toolchain has them.
        libraries = {Path(path).parent for path in re.findall(r"=> (/\S+)", check("ldd", phi))}
        toolchain = {str(folder)[1:]: folder for folder in libraries if not folder.resolve().is_relative_to("/usr")}
        return mounts | programs | toolchain

    def volume(self, name, place):
        """A new volume gets the owner that its place has in the image."""
        folder, original = self.run.folder / "volumes" / name, self.image.root / place.lstrip("/")
        if not folder.exists():
            folder.mkdir(parents=True)
            if original.exists():
                shutil.chown(folder, original.stat().st_uid, original.stat().st_gid)
        return folder

    def write_hosts(self):
        lines = [f"{each.address} {each.service} {each.name}\n" for each in self.running if each.address]
        (self.image.root / "etc/hosts").write_text("127.0.0.1 localhost\n" + "".join(lines))


class Container:
    def __init__(self, engine, service, settings, folder=None):
        """`settings` are those of a service of Compose, and relative paths in them start at `folder`."""
        assert not set(settings) - PLAYED_KEYS - IGNORED_KEYS, f"the engine does not know all keys of {service}"
        self.engine, self.service, self.settings = engine, service, settings
        self.name = secrets.token_hex(6)
        image = engine.image
        if other := OTHER_IMAGES.get(settings.get("image", "").partition(":")[0]):
            self.user, self.directory, variables = f"{NOBODY}:{NOBODY}", f"/{other[1]}", []
            self.command = [need(other[0]), *settings["command"]]
        else:
            self.user, self.directory, variables = settings.get("user", image.user), image.directory, image.variables
            self.command = settings.get("command", image.command)
        assert "$" not in repr(settings), "the engine substitutes no variables"
        self.variables = [*variables, *(f"{name}={value}" for name, value in settings.get("environment", {}).items())]
        self.mounts = [(source, place, ["ro"]) for place, source in engine.mounts.items()]
        for source, place, *options in (volume.split(":") for volume in settings.get("volumes", [])):
            self.mounts.append((folder / source if source.startswith(".") else engine.volume(source, place), place[1:], options))
        if not other and not any(f"/{place}" in image.volumes for _, place, _ in self.mounts):
            self.mounts += [(engine.volume(self.name, place), place[1:], []) for place in image.volumes]

    def entering(self, *arguments):
        user, group = self.user.split(":")
        return [need("chroot"), self.engine.image.root, "setpriv", f"--reuid={user}", f"--regid={group}", "--clear-groups", "--pdeathsig=keep",
                "env", "-i", f"--chdir={self.directory}", *self.variables, *arguments]

    def script(self):
        """It runs in the new namespaces, once the network is there."""
        root = self.engine.image.root
        steps = [["read", "line"], ["hostname", self.name], ["ip", "link", "set", "lo", "up"], ["mount", "--bind", root, root]]
        if self.address:
            steps += [["ip", "addr", "add", f"{self.address}/24", "dev", "eth0"], ["ip", "link", "set", "eth0", "up"]]
        steps += [["sysctl", "-q", f"{name}={value}"] for name, value in self.settings.get("sysctls", {}).items()]
        for source, place, options in self.mounts:
            if not place.startswith("usr/"):
                (root / place).parent.mkdir(parents=True, exist_ok=True)
                (root / place).mkdir(exist_ok=True) if Path(source).is_dir() else (root / place).touch()
            steps.append(["mount", "-o", ",".join(["bind", *options]), source, root / place])
        steps += [["mount", "-t", "proc", "proc", root / "proc"], ["mount", "--rbind", "/dev", root / "dev"],
                  ["mount", "-t", "tmpfs", "shm", root / "dev/shm"], ["mount", "-o", "remount,bind,ro", root]]
        return " && ".join([*(shlex.join(map(str, step)) for step in steps), 'exec "$@" </dev/null'])

    def start(self):
        """As in Docker, a container may have another address after each start."""
        engine = self.engine
        self.address = None if self.settings.get("network_mode") == "none" else next(engine.addresses)
        engine.running.append(self)
        engine.write_hosts()
        self.program = engine.run.start(
            "unshare", "--mount", "--net", "--uts", "--ipc", "--pid", "--kill-child", "sh", "-c", self.script(), "sh", *self.entering(*self.command),
            stdin=subprocess.PIPE, env={"PATH": "/usr/sbin:/usr/bin"})
        self.pid = int(until("process 1", Path(f"/proc/{self.program.pid}/task/{self.program.pid}/children").read_text, self.program))
        if self.address:
            link = "veth" + self.address.rpartition(".")[2]
            check("ip", "-batch", "-", input=f"link add {link} type veth peer name eth0 netns {self.pid}\nlink set {link} master bridge0 up\n")
        self.published = engine.run.enter_context(contextlib.ExitStack())
        for host, outer, inner in (port.split(":") for port in self.settings.get("ports", [])):
            publish(self.published, (host, int(outer)), (self.address, int(inner)))
        self.program.stdin.write("\n")
        self.program.stdin.close()
        until("the mounts", lambda: self.program.poll() is not None or self.has_own_root(), self.program)
        return self

    def has_own_root(self):
        with contextlib.suppress(OSError):
            return os.path.samefile(f"/proc/{self.pid}/root", self.engine.image.root)

    def execute(self, *arguments):
        line = ["nsenter", f"--target={self.pid}", "--mount", "--net", "--uts", "--ipc", "--pid", *self.entering(*arguments)]
        return subprocess.run(line, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)

    def health(self):
        """0 for healthy, and 1 for unhealthy."""
        return self.execute(*self.engine.image.health_check).returncode

    def stop(self, number=signal.SIGTERM):
        if self.program.poll() is None:
            os.kill(self.pid, number)
        until(f"the end of {self.service}", lambda: self.program.poll() is not None, self.program)
        self.published.close()
        if self in self.engine.running:
            self.engine.running.remove(self)
        self.engine.write_hosts()


def publish(stack, outer, inner):
    """Forwards the connections to a port, as docker-proxy does."""
    listener = stack.enter_context(socket.create_server(outer))
    stack.callback(listener.shutdown, socket.SHUT_RDWR)

    def pump(source, sink):
        with contextlib.suppress(OSError):
            while data := source.recv(65536):
                sink.sendall(data)
        with contextlib.suppress(OSError):
            sink.shutdown(socket.SHUT_RDWR)

    def serve(client):
        with contextlib.suppress(OSError), client, socket.create_connection(inner) as server:
            threading.Thread(target=pump, args=(server, client), daemon=True).start()
            pump(client, server)

    def accept():
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=serve, args=(listener.accept()[0],), daemon=True).start()

    threading.Thread(target=accept, daemon=True).start()


class Compose:
    def __init__(self, engine, file):
        self.engine, self.folder = engine, file.parent
        self.services = yaml.safe_load(file.read_text())["services"]
        self.containers = {}

    def up(self, profile=None, **scale):
        """Starts the containers that do not run, each after those that it depends on. The order of `containers` is that of their start."""
        started = set()

        def start(name):
            if name in started:
                return
            started.add(name)
            settings = self.services[name]
            needs = settings.get("depends_on", {})
            for other in needs:
                start(other)
                self.wait(other, needs[other]["condition"] if isinstance(needs, dict) else "service_started")
            containers = self.containers.setdefault(name, [])
            while len(containers) < scale.get(name, settings.get("deploy", {}).get("replicas", 1)):
                containers.append(Container(self.engine, name, settings, self.folder))
            for container in containers:
                if container not in self.engine.running:
                    container.start()

        for name, settings in self.services.items():
            if profile in settings.get("profiles", [profile]):
                start(name)

    def wait(self, name, condition):
        for container in self.containers[name]:
            if condition == "service_healthy":
                until(f"{name} to be healthy", lambda container=container: container.health() == 0, container.program)
            elif condition == "service_completed_successfully":
                log = container.program.whole_log()
                assert container.program.wait() == 0, log
                container.stop()
            else:
                assert condition == "service_started"

    def stop(self):
        for containers in reversed(self.containers.values()):
            for container in containers:
                container.stop()

    def down(self):
        """Removes the containers, and keeps the volumes."""
        self.stop()
        self.containers = {}
