"""Finds other programs, and asks their APIs."""
import json
import os
import shutil
import subprocess
import sys
import urllib.parse
from pathlib import Path

import pytest
from harness import Detector, free_port, until
from live import get

ROOT = Path(__file__).resolve().parents[3]
CONTAINERS = ROOT / "examples/containers"
RULES = ROOT / "tools/prometheus"
SEARCH_PATH = f"{Path(sys.executable).parent}:{os.environ['PATH']}:/usr/sbin"


def need(program):
    """The path of a program. Skips the test if it is missing."""
    return shutil.which(program, path=SEARCH_PATH) or pytest.skip(f"needs {program}: run tools/setup --all-tests")


def check(program, *arguments, **options):
    """What a program prints. Fails the test with that text if the program fails."""
    done = subprocess.run([need(program), *arguments], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False, **options)
    assert done.returncode == 0, done.stdout
    return done.stdout


class InvitingDetector(Detector):
    """A detector with `listen` and HTTP, whose state directory has its name."""

    def __init__(self, run, name, *options, **variables):
        self.address = f"127.0.0.1:{free_port()}"
        self.state = f"--state={name}"
        # It takes three ports in a row, so it gets an address that no other test has.
        port = free_port()
        listen = f"--listen=127.1.{port // 256}.{port % 256}"
        super().__init__(run, self.state, listen, *options, name=name, endpoints={"http": self.address}, variables=variables)

    def start(self):
        super().start()
        self.at["control"] = self.endpoints["control"]

    def invite(self, *arguments):
        """The lines that `phi invite` prints."""
        return self.run.output("invite", self.state, *arguments, statuses=(0,)).splitlines()


class FailingNode:
    """A node that runs until `fail` makes it report a failure. It returns once each detector trusts it."""

    def __init__(self, run, name, *detectors):
        targets = [f"--to={detector.at['heartbeats']}" for detector in detectors]
        self.program = run.start(run.phi, "beat", f"--node={name}", "--every=200ms", *targets, "--", "sh", "-c", "read line", stdin=subprocess.PIPE)
        for detector in detectors:
            until(f"{name} to be trusted", lambda at=detector: json.loads(at.phi("status", name, "--state=trusted", "--json"))["nodes"], self.program)

    def fail(self):
        self.program.stdin.close()
        self.program.wait()


def set_timeout(detector, timeout, *selection):
    """Tests let all nodes begin with an hour, so that a busy machine causes no suspicion. Only nodes that are about to fall silent get less."""
    detector.phi("tune", *selection, f"timeout={timeout}", statuses=(0,))


def is_about_speed(incident):
    """Whether the incident says that the detector itself is too slow, as it may be at any time on a busy machine."""
    return incident["kind"] == "blind" and incident["subject"].partition("/")[0] in ("stalled", "overload")


def answer(address, path, **headers):
    """The JSON of an answer; None while the server does not answer."""
    status, text = get(address, path, **headers)
    return json.loads(text) if status == 200 else None


def query(address, expression):
    """The series that Prometheus has now for an expression."""
    found = answer(address, "/api/v1/query?query=" + urllib.parse.quote(expression))
    return found["data"]["result"] if found else []
