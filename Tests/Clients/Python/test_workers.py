"""The workers of a pool share the program's node under each start method."""
import os
import sys

import pytest
from harness import until
from support import BOUND

PROGRAM = """
import multiprocessing, sys, time
import phi_detector as phi

node = phi.Node("train", "main", min_interval=0.05)

@phi.heartbeat("train", "call")
def call():
    time.sleep(0.2)

def step(_):
    time.sleep(0.1)
    node.beat()

def main():
    with node:
        pool = multiprocessing.get_context(sys.argv[1]).Pool(2)
        while not any(known["node"] == "main" and known.get("sequence", 0) >= 5 for known in phi.Client(timeout=60).nodes()):
            pool.map(step, range(4), 1)
        pool.apply(call)
        pool.close()
        pool.join()

if __name__ == "__main__":
    main()
"""
OWN_NODES = """
import multiprocessing, os
import phi_detector as phi

node = phi.heartbeat("own", f"w-{os.getpid()}")

def work():
    assert node.wait_until_known(60)
    node.leave()

if __name__ == "__main__":
    worker = multiprocessing.get_context("spawn").Process(target=work)
    worker.start()
    worker.join()
    work()
"""


@pytest.mark.parametrize("command", [["train.py"], ["-m", "package"]])
@pytest.mark.parametrize("method", ["fork", "forkserver", "spawn"])
def test_workers_beat_for_the_node_of_their_program(bed, method, command):
    detector = bed.detector("--level=suspect=timeout=1h")
    (bed.folder / "train.py").write_text(PROGRAM)
    (bed.folder / "package").mkdir()
    (bed.folder / "package/__main__.py").write_text("import train; train.main()")  # the workers do not import it again
    program = bed.start(sys.executable, *command, method, env=os.environ | detector.variables)
    assert program.wait(BOUND) == 0
    until("both goodbyes", lambda: len(detector.client.nodes(state="left")) == 2)
    assert detector.client.explain("train/main")["node"]["restarts"] == 0


def test_a_worker_keeps_a_node_with_a_name_of_its_own(bed, detector):
    (bed.folder / "own.py").write_text(OWN_NODES)
    assert bed.start(sys.executable, "own.py", env=os.environ | detector.variables).wait(BOUND) == 0
    until("both goodbyes", lambda: len(detector.client.nodes(state="left")) == 2)
