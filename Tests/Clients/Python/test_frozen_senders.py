"""Rule 2 of docs/reference/protocol.md#rules-for-senders, for real processes that are stopped and continued."""
import shutil
import signal
import struct
import subprocess
import time
from pathlib import Path

import pytest
import zmq
from marks import slow
from support import BOUND, ROOT

INTERVAL_MS = 100
JEROMQ = Path("/usr/share/java/jeromq.jar")


def phi_beat(bed, endpoint):
    return [bed.program, "beat", "--to", endpoint, "--group=lab", "--node=n", f"--every={INTERVAL_MS}ms"]


def c_example(bed, endpoint):
    if not shutil.which("cc"):
        pytest.skip("needs cc")
    program = bed.folder / "node"
    subprocess.run(["cc", "-std=c11", ROOT / "examples/c/node.c", "-o", program, "-lzmq", "-lsodium"], check=True)
    return [program, endpoint, "lab", "n", str(INTERVAL_MS)]


def java_example(_bed, endpoint):
    if not (shutil.which("javac") and JEROMQ.exists()):
        pytest.skip("needs libjeromq-java and default-jdk-headless")
    return ["java", "-cp", JEROMQ, ROOT / "examples/java/Node.java", endpoint, "lab", "n", str(INTERVAL_MS)]


@pytest.mark.parametrize("command", [phi_beat, c_example, pytest.param(java_example, marks=slow)])
def test_a_sender_that_wakes_sends_no_heartbeat_of_a_past_interval(bed, command):
    send_times = {}  # ns, by sequence number
    with zmq.Context() as context, context.socket(zmq.SUB) as socket:
        socket.rcvtimeo = BOUND * 1000
        socket.subscribe(b"")
        port = socket.bind_to_random_port("tcp://127.0.0.1")
        program = bed.start(*command(bed, f"tcp://127.0.0.1:{port}"))

        def receive(count):
            for _ in range(count):
                sequence, sent = struct.unpack_from("<Iq", socket.recv(), offset=20)
                send_times[sequence] = sent

        receive(3)
        program.send_signal(signal.SIGSTOP)
        time.sleep(10 * INTERVAL_MS / 1000)
        program.send_signal(signal.SIGCONT)
        receive(5)

    # However busy the machine is, each send time lies within the interval that has the heartbeat's number.
    interval = INTERVAL_MS * 1_000_000
    offsets = [sent - sequence * interval for sequence, sent in send_times.items()]
    assert max(offsets) - min(offsets) < interval, send_times
