import ctypes
import os
import subprocess
import sys
from pathlib import Path

import pytest

sys.path.insert(0, str(Path(__file__).parent))
sys.path.insert(0, str(Path(__file__).resolve().parents[3] / "tools/lib"))
from harness import Workspace, plain_environment
from programs import ROOT, check, need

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


@pytest.fixture(scope="module")
def example(tmp_path_factory):
    """Returns the command of an example, which it compiles if the language needs that."""
    folder = tmp_path_factory.mktemp("examples")

    def command(language, name):
        source = ROOT / "examples" / language
        if language == "nodejs":
            return [need("node"), source / f"{name}.mjs"]
        if language == "java":
            need("javac")
            return [need("java"), source / f"{name.title()}.java"]
        check("go", "build", "-o", folder / name, source / f"{name}.go", env={"GOCACHE": str(folder / "cache"), "HOME": str(folder), "CGO_ENABLED": "0"})
        return [folder / name]
    return command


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
