"""What a run of pytest includes. Tests/TestSupport/SlowTests.swift has the same for Swift. tools/test and tools/soak set the variables."""
import os
from collections.abc import Iterable
from typing import TypeVar

import pytest
from harness import JUDGES_REAL_TIME

HAS_SLOW_TESTS = "PHI_ALL_TESTS" in os.environ
HAS_FULL_COUNTS = "PHI_FULL_COUNTS" in os.environ
Case = TypeVar("Case")

# Leaves a test to 'tools/test --all', which CI runs.
slow = pytest.mark.skipif(not HAS_SLOW_TESTS, reason="slow: run tools/test --all")
# For a test whose whole claim is about real time.
real_time = pytest.mark.skipif(not JUDGES_REAL_TIME, reason="a claim about real time: run tools/soak timing")


def seeds(full: int, quickly: int) -> list[int]:
    """Seeds for a test that takes long with many of them: all in a soak, and else only the first ones."""
    return list(range(full if HAS_FULL_COUNTS else quickly))


def cases(all_cases: Iterable[Case], quickly_one_in: int) -> list[Case]:
    """All cases with 'tools/test --all', and else evenly spaced ones, from the first on."""
    step = 1 if HAS_SLOW_TESTS else quickly_one_in
    return list(all_cases)[::step]
