"""Checks that tools/test runs each test once, and reports what became of it."""
import os
import re
import signal
import subprocess
import time
from pathlib import Path
from unittest import mock

from runner_case import HERE, WITH_KEYS, RunnerCase, unit

# It waits a hundred times, and prints how often something has asked to sleep meanwhile.
WAITING_PROGRAM = """
#include <poll.h>
#include <stdio.h>
static int sleeps;
int usleep(unsigned microseconds) { return sleeps++, 0; }
int main(void) {
    for (int count = 0; count < 100; count++) poll(0, 0, 1);
    printf("%d", sleeps);
}
"""


class Runner(RunnerCase):
    def expect_no_child(self):
        self.assertFalse(Path("/proc", (self.root / "child").read_text()).exists())

    def test_all_runs_each_test_once_and_some_again_with_keys(self):
        tests = [unit("passes"), unit("passes", 11), "OtherTests.S/passes/A.swift:1:1", "SystemTests.S/Soaks/passes/RelayTests2.swift:1:1", *WITH_KEYS]
        output = self.output(0, [*tests, unit("skips", 2)], "--all")
        self.assertEqual(self.ran(), sorted([f"{test} False" for test in tests] + [f"{test} True" for test in WITH_KEYS]))
        self.assertIn("1 skipped: a reason", output)
        self.assertEqual(output.splitlines()[-1], "23 passed, 0 failed, 1 skipped")  # 16 tests and 7 tools
        for job in ("tools/outside", "tools/compat", "tools/compat --self-test", "tools/pages one", "soak: packages"):
            self.assertIn(f"passed: {job},", output)

    def test_filters_select(self):
        self.output(0, [unit("a"), unit("b", 2), unit("c", 3)], "--filter", "/a/", "--filter", "/b/", "--skip", ":2:")
        self.assertEqual(self.ran(), [f"{unit('a')} False"])
        self.assertIn("none of the 1 tests is selected", self.output(1, [unit("a")], "--filter", "nothing"))

    def test_jobs_run_side_by_side_and_are_logged_whole(self):
        output = self.output(0, ["SystemTests.S/meets-a/A.swift:1:1", "SystemTests.S/meets-b/B.swift:1:1"], "--waiting", "2")
        for name in ("meets-a", "meets-b"):
            self.assertIn(f"{name} begins\n{name} ends\n", self.log(output))

    def test_one_lane_runs_one_job_at_a_time(self):
        output = self.output(0, ["ATests.S/a/A.swift:1:1", "BTests.S/b/A.swift:1:1"], "--waiting", "1")
        self.assertLess(self.log(output).index("passed: ATests"), self.log(output).index("started: BTests"))

    def test_a_test_that_does_not_pass_exactly_once_fails_the_run(self):
        for name, finding in [("fails", "1 is not 2"), ("vanishes", "ran 0 times"), ("repeats", "ran 2 times"), ("crashes", "began, and did not end")]:
            self.assertIn(f"{unit(name)}\n    {finding}", self.output(1, [unit(name)]).partition("Failures:")[2])

    def test_a_known_issue_passes_and_stays_visible(self):
        output = self.output(0, [unit("loses")])
        self.assertIn("1 known issues", output)
        self.assertIn("A timeout is too long.", self.log(output))

    def test_a_job_that_hangs_is_ended_and_named(self):
        self.assertIn("FAILED after 1 s without progress: UnitTests", self.output(1, [unit("hangs")], "--idle-limit", "1"))
        self.assertIn("FAILED after 1 s of processor time: UnitTests", self.output(1, [unit("spins")], "--processor-limit", "1"))

    def test_late_delays_only_detectors(self):
        self.write("wait.c", WAITING_PROGRAM)
        subprocess.run(["clang", "-rdynamic", "-o", self.root / ".build/debug/phi", self.root / "wait.c"], check=True)
        delays = "int(__import__('subprocess').check_output([os.environ['PHI_PROGRAM'], '{}']))".format
        self.python_tests(f"assert 20 < {delays('detect')} < 80", f"assert {delays('beat')} == 0")
        self.assertEqual(self.last_line(0, [], "--late", "--filter", "^Python/"), "2 passed, 0 failed, 0 skipped")
        self.assertEqual(self.last_line(1, [], "--filter", "^Python/"), "1 passed, 1 failed, 0 skipped")

    def test_a_failing_tool_fails_the_run(self):
        self.program("tools/outside", "echo it broke; exit 1")
        self.assertIn("'tools/outside' ended with status 1.\n    it broke", self.output(1, WITH_KEYS, "--all", "--job", "tools/"))

    def test_a_failing_check_ends_the_build_of_ci(self):
        self.program("bin/swift", "exec sleep 600")
        self.program("tools/format", "exit 1")
        self.assertIn("Failures:\nThe job 'tools/format --check'", self.output(1, [unit("passes")], "--ci"))

    def test_a_run_that_passes_prints_one_line_for_each_job(self):
        self.program("tools/setup", "echo 'setup: missing: a'; seq 1000")
        self.program("bin/swift", "echo 'A.swift:1:2: warning: unused'; seq 1000")
        output = self.output(0, [unit("passes", line) for line in range(200)])
        self.assertLess(len(output.splitlines()), 15, output)
        for part in ("passed: UnitTests", "setup: missing: a", "warning: unused"):
            self.assertEqual(output.count(part), 1, output)
        self.assertEqual(self.log(output).count("passes ends"), 200)
        self.assertEqual(self.log(output).count("\n1000\n"), 2)

    def test_only_the_latest_logs_are_kept(self):
        for year in range(2000, 2012):
            self.write(f".build/test-logs/{year}.log")
        self.output(0, [unit("passes")])
        self.assertEqual(min((self.root / ".build/test-logs").iterdir()).name, "2003.log")

    def test_a_failing_job_prints_its_whole_output(self):
        output = self.output(1, [*(unit("passes", line) for line in range(2, 52)), unit("fails"), "OtherTests.S/passes/A.swift:1:1"])
        self.assertEqual(output.count("passes begins"), 50)
        self.assertEqual(output.splitlines()[-1], "51 passed, 1 failed, 0 skipped")

    def test_a_failing_setup_prints_its_whole_output(self):
        self.program("bin/swift", "exec sleep infinity")  # the download must not delay the message
        self.program("tools/setup", "echo no such package; exit 2")
        self.assertIn("no such package\ntools/test: tools/setup failed with status 2", self.output(1, []))

    def test_each_kind_of_failure_is_counted(self):
        for name in ("vanishes", "repeats", "crashes"):
            self.assertEqual(self.last_line(1, [unit(name)]), "0 passed, 1 failed, 0 skipped")
        self.program("bin/stdbuf", 'shift; "$@"; exit 1')  # the process fails after its last test
        self.assertEqual(self.last_line(1, [unit("passes")]), "1 passed, 1 failed, 0 skipped")
        self.program("bin/swift", "exit 1")
        self.assertEqual(self.last_line(1, [unit("passes")]), "0 passed, 1 failed, 0 skipped")

    def test_the_tests_of_pytest_are_counted(self):
        self.python_tests("pass", "pass", "assert False", "assert False", "pytest.skip('a reason')")
        self.assertEqual(self.last_line(1, [unit("passes")]), "3 passed, 2 failed, 1 skipped")
        self.python_tests("os._exit(0)")
        self.assertEqual(self.last_line(1, [unit("passes")]), "1 passed, 1 failed, 0 skipped")

    def test_a_file_of_pytest_may_skip_itself_but_must_have_a_test(self):
        self.python_tests()
        self.assertEqual(self.last_line(1, [], "--filter", "^Python/"), "0 passed, 1 failed, 0 skipped")
        self.write("Tests/Clients/Python/test_a.py", "import pytest\npytest.importorskip('absent', reason='needs a package')")
        output = self.output(0, [], "--filter", "^Python/")
        self.assertIn("1 skipped: needs a package\n", output)
        self.assertNotIn("FAILED", output)

    def test_the_build_shows_its_progress(self):
        with (self.root / "tools/lib/runner/jobs.py").open("a") as file:
            file.write("PROGRESS_INTERVAL = 0.1\n")
        self.program("bin/swift", "printf '[1/2] Compiling A\\nremark: no news\\n'; exec sleep 60")
        with self.start([]) as runner:
            self.assertTrue(any("build: [1/2] Compiling A" in line for line in runner.stdout))
            runner.terminate()
            runner.communicate()

    def test_no_parallel_prints_while_a_test_runs(self):
        with self.start([unit("meets-a")], "--no-parallel") as runner:
            self.assertIn("meets-a begins\n", runner.stdout)
            self.write("meets-b")
            runner.communicate()
        self.assertEqual(runner.returncode, 0)

    def modules(self):
        """Writes three test modules, and returns their tests."""
        self.write("Tests/Core/UnitTests/Deep/WindowTests.swift", '// See SystemTests.\nlet path = "Core/OtherTests/Golden"')
        self.write("Tests/Core/OtherTests/ClockTests.swift", "struct LongWindowTests {}")
        self.write("Tests/Programs/SystemTests/WallClockTests.swift", 'func `reads "Window"`() {}')
        return ["UnitTests.S/a/WindowTests.swift:1:1", "OtherTests.LongWindowTests/a/ClockTests.swift:1:1", "SystemTests.S/a/WallClockTests.swift:1:1"]

    def built(self, *options):
        self.program("bin/swift", '[ "$1" != build ] || printf %s "${PHI_TEST_MODULES-everything}" >built')
        self.output(0, self.modules(), *options)
        return (self.root / "built").read_text()

    def test_a_filter_builds_the_modules_in_which_its_name_occurs(self):
        for rule, targets in [
            ("UnitTests", "UnitTests"), (r"^UnitTests\.S/a", "UnitTests"), ("UnitTests|OtherTests", "OtherTests,UnitTests"),
            ("WindowTests", "OtherTests,UnitTests"), ("SystemTests", "SystemTests,phi,phi-beat"),
            ("ClockTests.swift", "OtherTests,SystemTests,phi,phi-beat"), ("OtherTests", "OtherTests"),
            ("Window", "OtherTests,SystemTests,UnitTests,phi,phi-beat"),
        ]:
            self.assertEqual(self.built("--filter", rule), targets, rule)
        self.assertEqual(self.built("--keys", "--filter", "UnitTests"), "UnitTests,phi,phi-beat")
        self.assertIn("no test module matches '^Typo'", self.output(1, [], "--filter", "^Typo"))

    def test_any_other_filter_builds_everything(self):
        for rule in ("/a/", "Long", "UnitTests|", "U?", "^U*", "(?i)unittests"):
            self.assertEqual(self.built("--filter", "UnitTests", "--filter", rule), "everything", rule)
        with mock.patch.dict(os.environ, PHI_TEST_MODULES="UnitTests"):
            self.assertEqual(self.built(), "everything")

    def test_the_python_tests_need_only_the_programs(self):
        self.python_tests("assert 'PHI_TEST_MODULES' not in os.environ")
        (self.root / ".build/debug/phiPackageTests.xctest").unlink()
        self.assertEqual(self.built("--filter", "^Python/"), "phi,phi-beat")

    def test_skip_build_refuses_a_build_that_lacks_a_module(self):
        partial = self.modules()[:1]
        self.output(0, partial, "--skip-build", "--filter", "UnitTests")
        self.assertIn("no tests of OtherTests: run without", self.output(1, partial, "--skip-build", "--filter", "WindowTests"))
        self.assertIn("no tests of OtherTests, SystemTests: run without", self.output(1, partial, "--skip-build"))

    def test_the_folders_of_the_test_modules_are_those_of_the_manifest(self):
        manifest = (HERE.parents[1] / "Package.swift").read_text()
        folders = {file.relative_to(HERE.parent).parts[1] for file in HERE.parent.glob("*/*Tests/**/*.swift")}
        self.assertEqual(folders, set(re.findall(r'\.tests\(\s*\.\w+,\s*"(\w+)"', manifest)))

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
