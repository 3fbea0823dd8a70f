"""Runs a copy of tools/test with stand-ins for the executable of the tests and for the other tools."""
import json
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import time
import unittest
from pathlib import Path

HERE = Path(__file__).resolve().parent
WITH_KEYS = [f"SystemTests.S/passes/{name}Tests.swift:1:1" for name in ("LifeOfNodes", "Relay", "History", "StatusCommand", "LiveControl", "Gossip")]


def unit(name, line=1):
    return f"UnitTests.S/{name}/A.swift:{line}:1"


class Runner(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory(dir="/var/tmp")
        self.addCleanup(folder.cleanup)
        self.root = Path(folder.name)
        shutil.copytree(HERE.parents[1] / "tools/lib", self.root / "tools/lib")
        shutil.copy(HERE.parents[1] / "tools/test", self.root / "tools")
        self.program(".build/debug/phiPackageTests.xctest", f'exec "{sys.executable}" "{HERE}/fake_tests.py" "$@"')
        for name in (".build/debug/phi", ".venv/bin/python", "bin/swift", *(f"tools/{name}" for name in ("outside", "compat", "commands", "pages", "setup"))):
            self.program(name, "echo one")

    def program(self, name, line):
        (self.root / name).parent.mkdir(parents=True, exist_ok=True)
        (self.root / name).write_text(f"#!/bin/sh\n{line}\n")
        (self.root / name).chmod(0o755)

    def start(self, tests, *options):
        environment = os.environ | {"FAKE_TESTS": json.dumps(tests), "FAKE_FOLDER": str(self.root), "PATH": f"{self.root}/bin:{os.environ['PATH']}"}
        return subprocess.Popen([self.root / "tools/test", *options], env=environment, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)

    def output(self, status, tests, *options):
        with self.start(tests, *options) as runner:
            output = runner.communicate()[0]
        self.assertEqual(runner.returncode, status, output)
        return output

    def ran(self):
        return sorted((self.root / "ran").read_text().splitlines())

    def expect_no_child(self):
        self.assertFalse(Path("/proc", (self.root / "child").read_text()).exists())

    def test_all_runs_each_test_once_and_some_again_with_keys(self):
        tests = [unit("passes"), unit("passes", 11), "OtherTests.S/passes/A.swift:1:1", "SystemTests.S/Soaks/passes/RelayTests2.swift:1:1", *WITH_KEYS]
        output = self.output(0, [*tests, unit("skips", 2)], "--all")
        self.assertEqual(self.ran(), sorted([f"{test} False" for test in tests] + [f"{test} True" for test in WITH_KEYS]))
        self.assertIn("Of 17 tests, 16 ran and 1 were skipped.\n      1  a reason", output)
        for job in ("tools/outside", "tools/compat", "tools/compat --self-test", "tools/pages one", "soak: packages"):
            self.assertIn(f"passed: {job},", output)

    def test_filters_select(self):
        self.output(0, [unit("a"), unit("b", 2), unit("c", 3)], "--filter", "/a/", "--filter", "/b/", "--skip", ":2:")
        self.assertEqual(self.ran(), [f"{unit('a')} False"])
        self.assertIn("none of the 1 tests is selected", self.output(1, [unit("a")], "--filter", "nothing"))

    def test_jobs_run_side_by_side_and_print_whole(self):
        output = self.output(0, ["SystemTests.S/meets-a/A.swift:1:1", "SystemTests.S/meets-b/B.swift:1:1"], "--waiting", "2")
        for name in ("meets-a", "meets-b"):
            self.assertIn(f"{name} begins\n{name} ends\n", output)

    def test_one_lane_runs_one_job_at_a_time(self):
        output = self.output(0, ["ATests.S/a/A.swift:1:1", "BTests.S/b/A.swift:1:1"], "--computing", "1")
        self.assertLess(output.index("passed: ATests"), output.index("started: BTests"))

    def test_a_test_that_does_not_pass_exactly_once_fails_the_run(self):
        for name, finding in [("fails", "1 is not 2"), ("vanishes", "ran 0 times"), ("repeats", "ran 2 times"), ("crashes", "began, and did not end")]:
            self.assertIn(f"{unit(name)}\n    {finding}", self.output(1, [unit(name)]).partition("Failures:")[2])

    def test_a_job_that_hangs_is_ended_and_named(self):
        self.assertIn("FAILED at its time limit: UnitTests", self.output(1, [unit("hangs")], "--limit", "1"))

    def test_a_failing_tool_fails_the_run(self):
        self.program("tools/outside", "echo it broke; exit 1")
        self.assertIn("'tools/outside' ended with status 1.\n    it broke", self.output(1, WITH_KEYS, "--all", "--job", "tools/"))

    def test_a_failing_check_ends_the_build_of_ci(self):
        self.program("bin/swift", "exec sleep 600")
        self.program("tools/format", "exit 1")
        self.assertIn("Failures:\ntools/format --check", self.output(1, [unit("passes")], "--ci"))

    def test_no_process_is_left_at_the_end(self):
        self.output(0, [unit("leaves")])
        self.expect_no_child()

    def test_no_process_is_left_after_a_signal(self):
        for number in (signal.SIGINT, signal.SIGTERM):
            (self.root / "child").unlink(missing_ok=True)
            with self.start([unit("hangs")]) as runner:
                end = time.monotonic() + 60
                while not (self.root / "child").exists() and time.monotonic() < end:
                    time.sleep(0.01)
                runner.send_signal(number)
                self.assertIn("interrupted: UnitTests", runner.communicate()[0])
            self.assertEqual(runner.returncode, 130)
            self.expect_no_child()
