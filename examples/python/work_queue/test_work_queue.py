"""Run these with `pytest`. They need the program `phi` in PATH, or its path in PHI_PROGRAM."""
import contextlib
import random
import signal
import subprocess
import sys
import time
from pathlib import Path

import pytest

pytest_plugins = ["phi_detector.testing"]  # has the fixture `detector`

FOREVER = 3600  # s


@pytest.fixture
def start(detector):
    """Starts a program of the example, which finds the detector by the environment."""
    with contextlib.ExitStack() as stack:
        def start_program(name, *arguments):
            command = [sys.executable, Path(__file__).with_name(f"{name}.py"), *map(str, arguments)]
            process = stack.enter_context(subprocess.Popen(command, stdout=subprocess.PIPE, text=True))
            stack.callback(process.kill)
            return process

        yield start_program


def expect_all_results(coordinator, count):
    output, _ = coordinator.communicate(timeout=300)
    assert output == f"{count} tasks are done, and their sum is {sum(number**2 for number in range(count))}\n"


@pytest.mark.parametrize(("fate", "successor"), [("SIGKILL", "first"), ("SIGKILL", "second"), ("SIGSTOP", "second"), ("SIGTERM", "second")])
def test_a_task_outlives_its_worker(start, fate, successor):
    coordinator = start("coordinator", 3)
    worker = start("worker", "first", FOREVER)
    assert worker.stdout.readline() == "working on 0\n"
    worker.send_signal(signal.Signals[fate])
    start("worker", successor, 0)
    expect_all_results(coordinator, 3)


def test_no_task_is_lost_while_workers_and_the_detector_are_killed(start, detector):
    dice = random.Random(1)
    coordinator = start("coordinator", 1000)
    workers = {name: start("worker", name, 0.06) for name in "abcd"}
    for _ in range(40):
        time.sleep(dice.uniform(0, 0.6))
        victim = dice.choice([*workers, "detector"])
        if victim == "detector":
            detector.restart(keep_state=dice.random() < 0.5)
        else:
            workers[victim].kill()
            workers[victim] = start("worker", victim, 0.06)
    expect_all_results(coordinator, 1000)
