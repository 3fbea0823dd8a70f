import ctypes
import os
import subprocess
import sys
from pathlib import Path

import pytest

sys.path.insert(0, str(Path(__file__).parent))
sys.path.insert(0, str(Path(__file__).resolve().parents[3] / "tools/lib"))
from harness import Workspace, plain_environment
from programs import need

CLONE_NEWNET = 0x40000000


@pytest.fixture
def run(tmp_path):
    """A folder in which programs run until the test ends. The report of a failed test has their last lines."""
    program = os.environ.get("PHI_PROGRAM")
    if not program:
        pytest.skip("needs the program phi in PHI_PROGRAM: run tools/test")
    workspace = Workspace(os.path.abspath(program), tmp_path, plain_environment(), shown_lines=8)
    yield workspace
    # pytest passes no exception to a fixture, and shows what it prints only after a failure.
    workspace.__exit__(Exception, Exception(), None)


@pytest.fixture
def own_network():
    """Moves the test, and the threads and programs that it starts, into a new network namespace."""
    need("ip")
    libc = ctypes.CDLL(None)
    with open("/proc/thread-self/ns/net") as former:
        if libc.unshare(CLONE_NEWNET) != 0:
            pytest.skip("needs root, for namespaces")
        try:
            subprocess.run([need("ip"), "link", "set", "lo", "up"], check=True)
            yield
        finally:
            assert libc.setns(former.fileno(), CLONE_NEWNET) == 0
