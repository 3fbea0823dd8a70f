"""Finds other programs, and asks their APIs."""
import json
import os
import shutil
import subprocess
import sys
import urllib.parse
from pathlib import Path

import pytest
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


def answer(address, path, **headers):
    """The JSON of an answer; None while the server does not answer."""
    status, text = get(address, path, **headers)
    return json.loads(text) if status == 200 else None


def query(address, expression):
    """The series that Prometheus has now for an expression."""
    found = answer(address, "/api/v1/query?query=" + urllib.parse.quote(expression))
    return found["data"]["result"] if found else []
