"""What the scripts in tools/soaks share: programs that end with the script, their events, and their use of the machine."""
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

ROOT = Path(__file__).resolve().parents[2]


class Program(subprocess.Popen):
    """A process whose lines are kept, each with the time at which it was read."""

    def __init__(self, arguments, **options):
        super().__init__(
            [str(argument) for argument in arguments], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT, text=True, errors="replace", **options)
        self.lines = []
        threading.Thread(target=self._read, daemon=True).start()

    def _read(self):
        for line in self.stdout:
            self.lines.append((time.time(), line.rstrip()))

    def line(self, part):
        """Waits for the first line that contains `part`."""
        return until(f"{part!r} from {self.args}", lambda: next((line for _, line in self.lines if part in line), None), self)

    def ready(self):
        """The fields of the line with which a service of Phi says that it is ready."""
        return dict(field.split("=", 1) for field in self.line("message=ready").split() if "=" in field)

    @property
    def cpu_seconds(self):
        return time.clock_gettime(~self.pid << 3 | 2)  # the clock that clock_getcpuclockid(3) names

    def megabytes(self, kind="Rss"):
        """`Pss` divides shared pages among the processes that use them."""
        return int(Path(f"/proc/{self.pid}/smaps_rollup").read_text().split(f"\n{kind}:")[1].split()[0]) * 1024 / 1e6

    @property
    def descriptors(self):
        return len(os.listdir(f"/proc/{self.pid}/fd"))


class Run(contextlib.ExitStack):
    """One run of a script. It ends with status 1 if an expectation failed."""

    def __init__(self, description):
        super().__init__()
        parser = argparse.ArgumentParser(description=description, formatter_class=argparse.RawDescriptionHelpFormatter)
        parser.add_argument("--phi", required=True, type=os.path.abspath, help="the program")
        parser.add_argument("--short", action="store_true", help="the short form, which expects nothing of the machine's speed")
        parser.add_argument("--seed", type=int, help="by default a new one for the full form of a soak, and otherwise 1")
        parser.add_argument("parts", nargs="*", help="run only these parts")
        options = parser.parse_args()
        if options.seed is None:
            is_full_soak = not options.short and Path(sys.argv[0]).resolve().parent == ROOT / "tools/soaks"
            options.seed = random.randrange(10**9) if is_full_soak else 1
        self.phi, self.short, self.seed, self.parts = options.phi, options.short, options.seed, list(filter(None, options.parts))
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

    def start(self, *arguments, **options):
        program = Program(arguments, cwd=self.folder, **options)
        self.callback(program.wait)
        self.callback(program.kill)
        self.push(lambda failure, *_: failure and print(program.args, f"has status {program.poll()}", *(line for _, line in program.lines[-5:]), sep="\n  "))
        return program

    def output(self, *arguments):
        """What `phi` prints with these arguments. Status 1 is an answer."""
        done = subprocess.run([self.phi, *map(str, arguments)], cwd=self.folder, capture_output=True, text=True)
        return done.stdout if done.returncode in (0, 1) else sys.exit(done.stderr)

    def endpoints(self, name):
        """Options for the sockets of a detector, as files."""
        return [f"--{kind}=ipc://{self.folder}/{name}-{kind}" for kind in ("heartbeats", "events", "control")]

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


def until(what, find, program=None, seconds=120):
    """The first true result of `find`. Ends the script, with the last lines of `program`, if there is none in time."""
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        has_ended = program and program.poll() is not None
        if found := find():
            return found
        if has_ended:
            end = min(end, time.monotonic() + 2)  # its last lines may not be read yet
        time.sleep(0.05)
    sys.exit("\n".join([f"waited in vain for {what}", *(line for _, line in (program.lines[-20:] if program else []))]))


def free_port():
    """Below the ports that the system gives to connections."""
    while True:
        with socket.socket() as trial, contextlib.suppress(OSError):
            trial.bind(("127.0.0.1", random.randrange(20_000, 32_000)))
            return trial.getsockname()[1]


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
