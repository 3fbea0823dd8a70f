"""What the scripts in tools/soaks share: their options and parts, the events of detectors, and stand-ins for a network and for systemd."""
import argparse
import contextlib
import http.client
import json
import os
import random
import resource
import signal
import socket
import subprocess
import sys
import tempfile
import threading
import time
from pathlib import Path

import zmq
from harness import JUDGES_REAL_TIME, Workspace, socket_files, until

ROOT = Path(__file__).resolve().parents[2]


class Run(Workspace):
    """One run of a script. It ends with status 1 if an expectation failed."""

    def __init__(self, description):
        parser = argparse.ArgumentParser(description=description, formatter_class=argparse.RawDescriptionHelpFormatter)
        parser.add_argument("--phi", required=True, type=os.path.abspath, help="the program")
        parser.add_argument("--short", action="store_true", help="the short form, which expects nothing of the machine's speed")
        parser.add_argument("--seed", type=int, help="by default a new one for the full form of a soak, and otherwise 1")
        parser.add_argument("parts", nargs="*", help="run only these parts")
        options = parser.parse_args()
        if options.seed is None:
            is_full_soak = not options.short and Path(sys.argv[0]).resolve().parent == ROOT / "tools/soaks"
            options.seed = random.randrange(10**9) if is_full_soak else 1
        super().__init__(options.phi, Path.cwd())
        self.short, self.seed, self.parts = options.short, options.seed, list(filter(None, options.parts))
        self.judges_real_time = JUDGES_REAL_TIME or not self.short
        self.random, self.failed = random.Random(self.seed), False
        sys.stdout.reconfigure(line_buffering=True)
        signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
        resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)

    def main(self, *parts):
        """Calls each function with this run, in a new folder, and ends its programs."""
        if unknown := set(self.parts) - {part.__name__ for part in parts}:
            sys.exit(f"unknown part {unknown.pop()}: expected {', '.join(part.__name__ for part in parts)}")
        print(f"--seed {self.seed}")
        for part in parts:
            if part.__name__ in self.parts or not self.parts:
                print(f"\n{part.__name__}: {part.__doc__}")
                with self:
                    self.folder = Path(self.enter_context(tempfile.TemporaryDirectory()))
                    try:
                        part(self)
                    except (Exception, SystemExit) as failure:
                        print(f"FAILED: {failure!r:.300}")  # before the last lines of all programs, where a summary has it
                        raise
        sys.exit(self.failed)

    def expect(self, condition, what):
        if not condition:
            print(f"FAILED: {what}")
            self.failed = True

    def endpoints(self, name):
        """Options for the sockets of a detector, as files."""
        return [f"--{kind}={endpoint}" for kind, endpoint in socket_files(self.folder, name).items()]

    def transitions(self, *endpoints):
        """A list that grows by the transitions that detectors publish, with `received` and the index of the `detector`."""
        found, ended, poller, sockets = [], threading.Event(), zmq.Poller(), []
        for endpoint in endpoints:
            sockets.append(zmq.Context.instance().socket(zmq.SUB))
            sockets[-1].rcvhwm = 0
            sockets[-1].subscribe(b"")
            sockets[-1].connect(endpoint)
            poller.register(sockets[-1], zmq.POLLIN)
        for subscriber in sockets:
            self.expect(subscriber.poll(60_000), "a beacon arrives")

        def receive():
            while not ended.is_set():
                for subscriber, _ in poller.poll(100):
                    event = json.loads(subscriber.recv_multipart()[-1])
                    if event.get("kind") == "transition":
                        found.append({**event, "received": time.time(), "detector": sockets.index(subscriber)})
            for subscriber in sockets:
                subscriber.close(0)

        thread = threading.Thread(target=receive)
        thread.start()
        self.callback(thread.join)
        self.callback(ended.set)
        return found


def call(*command, **options):
    """What a command prints. Ends the script with that if the command fails."""
    done = subprocess.run(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, **options)
    return done.stdout if done.returncode == 0 else sys.exit(f"{command} ended with status {done.returncode}:\n{done.stdout}")


def quantile(values, share):
    return sorted(values)[min(len(values) - 1, int(share * len(values)))] if values else float("nan")


def require(path, package):
    return path if os.path.exists(path) else sys.exit(f"{path} is missing: apt-get install {package}")


def get(address, path, **headers):
    """Status and text of an HTTP response; 0 if there is none."""
    try:
        with contextlib.closing(http.client.HTTPConnection(address, timeout=60)) as connection:
            connection.request("GET", path, headers=headers)
            response = connection.getresponse()
            return response.status, response.read().decode()
    except (OSError, http.client.HTTPException) as error:
        return 0, str(error)


class Cable:
    """Forwards TCP connections to ports of this machine, or to sockets in files. While it is cut, bytes wait, as in a network that drops them, and arrive late."""

    def __init__(self, run, *targets):
        self.is_whole, self.addresses = threading.Event(), []
        self.is_whole.set()
        for target in targets:
            listener = run.enter_context(socket.create_server(("127.0.0.1", 0)))
            self.addresses.append(f"127.0.0.1:{listener.getsockname()[1]}")
            threading.Thread(target=self._accept, args=(listener, target), daemon=True).start()

    def _accept(self, listener, target):
        with contextlib.suppress(OSError):
            while True:
                near, is_port = listener.accept()[0], isinstance(target, int)
                far = socket.socket(socket.AF_INET if is_port else socket.AF_UNIX)
                for end in (near, far)[:1 + is_port]:
                    end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                if far.connect_ex(("127.0.0.1", target) if is_port else target):
                    near.close()
                    continue
                for ends in [(near, far), (far, near)]:
                    threading.Thread(target=self._forward, args=ends, daemon=True).start()

    def _forward(self, source, target):
        with contextlib.suppress(OSError):
            while (data := source.recv(1 << 20)) and self.is_whole.wait():
                target.sendall(data)
        with contextlib.suppress(OSError):
            target.shutdown(socket.SHUT_RDWR)


class Notifications:
    """The socket at which systemd listens to a service."""

    def __init__(self):
        name = f"phi-{random.randrange(10**18)}"
        self.environment, self.lines = {"NOTIFY_SOCKET": f"@{name}", "WATCHDOG_USEC": "30000000"}, []
        self.socket = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        self.socket.bind(f"\0{name}")
        threading.Thread(target=self._read, daemon=True).start()

    def _read(self):
        while True:
            self.lines.extend(self.socket.recv(4096).decode().splitlines())

    def expect(self, line, program):
        until(line, lambda: line in self.lines, program)
