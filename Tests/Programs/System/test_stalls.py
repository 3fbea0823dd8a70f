"""Pings that wait while a detector is frozen keep the time at which they were sent."""
import json
import signal
import socket
import time
from datetime import datetime

from harness import Detector, until


def send(detector, path):
    """Hangs up without an answer, as a client does that has given up."""
    host, port = detector.at["http"].removeprefix("http://").rstrip("/").split(":")
    with socket.create_connection((host, int(port))) as connection:
        connection.sendall(f"GET /beat/jobs/backup{path} HTTP/1.1\r\nHost: localhost\r\n\r\n".encode())


def runs(detector):
    answer = detector.phi("explain", "jobs/backup", "--json", statuses=(0, 1, 2))
    return json.loads(answer or "{}").get("job", {}).get("runs", [])


def test_a_ping_has_the_time_at_which_it_was_sent(run):
    detector = Detector(run, endpoints={"http": "127.0.0.1:0"})
    detector.program.send_signal(signal.SIGSTOP)
    send(detector, "?every=1d")
    time.sleep(1)
    send(detector, "/3")
    time.sleep(2)
    woken = time.time()
    detector.program.send_signal(signal.SIGCONT)
    found = until("both runs", lambda: len(both := runs(detector)) == 2 and both, detector.program)
    times = {each["status"]: datetime.fromisoformat(each["at"]).timestamp() for each in found}
    assert times["succeeded"] < times["failed"] < woken - 1
    assert "suspected" in detector.phi("status")
