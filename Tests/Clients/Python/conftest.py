import os
import sys
from pathlib import Path

import pytest

sys.path.insert(0, str(Path(__file__).parent))
sys.path.insert(0, str(Path(__file__).parent / "startup"))
sys.path.insert(0, str(Path(__file__).resolve().parents[3] / "tools/lib"))
import time_limits
from harness import Workspace

PROGRAM = os.environ.get("PHI_PROGRAM")

time_limits.stretch()  # before the next line imports the package
from support import Bed


@pytest.fixture(autouse=True)
def no_settings(monkeypatch):
    for name in [name for name in os.environ if name.startswith("PHI_")]:
        monkeypatch.delenv(name)


@pytest.fixture(autouse=True)
def stretched_limits_in_programs(monkeypatch):
    monkeypatch.setenv("PYTHONPATH", str(Path(time_limits.__file__).parent), prepend=os.pathsep)


@pytest.fixture
def bed(tmp_path):
    if not PROGRAM:
        pytest.skip("needs the program phi in PHI_PROGRAM: run tools/test")
    with Workspace(PROGRAM, tmp_path) as stack:
        yield Bed(PROGRAM, tmp_path, stack)


@pytest.fixture
def detector(bed):
    return bed.patient_detector()
