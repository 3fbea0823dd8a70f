"""Finds other programs, and asks their APIs."""
import json
import os
import shutil
import subprocess
import sys
import urllib.parse
from pathlib import Path

import pytest
from harness import Detector, free_port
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


def answer(address, path, **headers):
    """The JSON of an answer; None while the server does not answer."""
    status, text = get(address, path, **headers)
    return json.loads(text) if status == 200 else None


def query(address, expression):
    """The series that Prometheus has now for an expression."""
    found = answer(address, "/api/v1/query?query=" + urllib.parse.quote(expression))
    return found["data"]["result"] if found else []
