"""What the system tests assume about the programs that they start."""
import os
import signal
import sys
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "tools/lib"))
from harness import Program

THREADS = """
import threading, time
for _ in range(50):
    threading.Thread(target=time.sleep, args=[600]).start()
print("ready", flush=True)
"""


def states(program):
    """The kernel's letter for each thread."""
    folder = Path(f"/proc/{program.pid}/task")
    return {(folder / thread / "stat").read_text().rpartition(")")[2].split()[0] for thread in os.listdir(folder)}


class Freezing(unittest.TestCase):
    def test_no_thread_works_after_sigstop(self):
        program = Program([sys.executable, "-c", THREADS])
        self.addCleanup(program.wait)
        self.addCleanup(program.kill)
        program.line("ready")
        for number in range(50):
            for _ in range(1 + number % 2):
                program.send_signal(signal.SIGSTOP)
                assert states(program) == {"T"}
            program.send_signal(signal.SIGCONT)

    def test_a_program_that_has_ended_keeps_its_status(self):
        program = Program(["sh", "-c", "exit 3"])
        program.whole_log()
        program.send_signal(signal.SIGSTOP)
        assert program.wait() == 3
