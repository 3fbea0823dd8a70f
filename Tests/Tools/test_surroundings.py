"""What the jobs of tools/test inherit from the user who starts it."""
import json
import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import unittest
from collections.abc import Callable
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parents[2]
# Stands in for the executable of the tests, and first notes what it has inherited.
EXECUTABLE = f"""#!{sys.executable}
import json, os, runpy, signal
with open("inherited", "w") as file:
    json.dump(dict(
        environment=dict(os.environ), umask=os.umask(0), user=os.getuid(), sees_invitation=os.path.exists("etc/invitation"),
        blocked=list(signal.pthread_sigmask(signal.SIG_BLOCK, [])),
        ignored=[number for number in signal.valid_signals() if signal.getsignal(number) == signal.SIG_IGN]), file)
runpy.run_path("{ROOT}/Tests/Tools/fake_tests.py")
"""


def ignore_and_block_signals() -> None:
    numbers = (signal.SIGHUP, signal.SIGINT, signal.SIGQUIT, signal.SIGTERM, signal.SIGALRM, signal.SIGCHLD, signal.SIGRTMIN)
    for number in numbers:
        signal.signal(number, signal.SIG_IGN)
    signal.pthread_sigmask(signal.SIG_BLOCK, numbers)


class Surroundings(unittest.TestCase):
    def setUp(self) -> None:
        folder = tempfile.TemporaryDirectory(dir="/var/tmp")
        self.addCleanup(folder.cleanup)
        self.root = Path(folder.name)
        shutil.copytree(ROOT / "tools/lib", self.root / "tools/lib")
        for name in ("test", "debug-flags.txt"):
            shutil.copy(ROOT / "tools" / name, self.root / "tools")
        (self.root / "Tests").mkdir()
        (self.root / "Tests/budgets.txt").touch()
        executable = self.root / ".build/debug/phiPackageTests.xctest"
        executable.parent.mkdir(parents=True)
        executable.write_text(EXECUTABLE)
        executable.chmod(0o755)

    def start(self, test: str, prepare: Callable[[], object] | None = None, **variables: str) -> subprocess.Popen[str]:
        environment = os.environ | variables | {"FAKE_TESTS": json.dumps([f"UnitTests.S/{test}/A.swift:1:1"]), "FAKE_FOLDER": str(self.root)}
        return subprocess.Popen(
            [sys.executable, self.root / "tools/test", "--skip-build", "--no-parallel"], env=environment, stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT, text=True, start_new_session=True, preexec_fn=prepare)  # noqa: PLW1509, since there are no threads

    def inherited(self, prepare: Callable[[], object] | None = None, **variables: str) -> Any:
        with self.start("passes", prepare, **variables) as runner:
            self.output = runner.communicate()[0]
        self.assertEqual(runner.returncode, 0, self.output)
        return json.loads((self.root / "inherited").read_text())

    def join_machine(self, more_code: str = "") -> None:
        """The folder `etc` stands in for /etc/phi."""
        (self.root / "etc").mkdir()
        (self.root / "etc/invitation").touch()
        with (self.root / "tools/lib/runner/surroundings.py").open("a") as file:
            file.write(f"MACHINE_INVITATION = Path('{self.root}/etc/invitation')\n{more_code}\n")

    def test_a_job_has_default_signals(self) -> None:
        inherited = self.inherited(ignore_and_block_signals)
        self.assertEqual(inherited["blocked"], [])
        self.assertEqual(set(inherited["ignored"]), {signal.SIGPIPE, signal.SIGXFSZ})  # Python itself ignores these

    def test_a_run_under_nohup_outlasts_a_hangup(self) -> None:
        with self.start("meets-a", lambda: signal.signal(signal.SIGHUP, signal.SIG_IGN)) as runner:
            self.assertIn("meets-a begins\n", runner.stdout or ())
            os.killpg(runner.pid, signal.SIGHUP)
            (self.root / "meets-b").touch()
            output = runner.communicate()[0]
        self.assertEqual(runner.returncode, 0, output)

    def test_a_job_has_the_usual_umask(self) -> None:
        self.assertEqual(self.inherited(lambda: os.umask(0))["umask"], 0o022)

    def test_a_job_has_no_settings_of_the_user(self) -> None:
        settings = dict.fromkeys(["PHI_CONFIG", "PHI_CONTROL", "PHI_CLUSTER", "CREDENTIALS_DIRECTORY", "NOTIFY_SOCKET", "STATE_DIRECTORY", "XDG_STATE_HOME"], "secret")
        environment = self.inherited(**settings, PHI_INVITATION="secret", XDG_CONFIG_HOME="secret")["environment"]
        self.assertEqual([name for name, value in environment.items() if value == "secret"], [])
        self.assertEqual(environment["PHI_INVITATION"], "none")
        self.assertTrue(environment["XDG_CONFIG_HOME"].startswith(environment["TMPDIR"]))
        self.assertIn("PHI_CONFIG", self.output)
        self.assertNotIn("secret", self.output)

    def test_a_job_has_each_variable_that_the_tests_read(self) -> None:
        sources = "".join(file.read_text() for file in ROOT.glob("Tests/*/**/*.swift") if ".build" not in file.parts)
        names = set(re.findall(r'environment(?:\[|Value\()"(PHI_(?!EVENT_|INCIDENT_)\w+)"', sources))
        names -= {"PHI_ALL_TESTS", "PHI_KEY", "PHI_PYTHON", "PHI_TEST_KEYS"}  # the tests or tools/test set these
        self.assertIn("PHI_GOLDEN", names)
        environment = self.inherited(**dict.fromkeys(names, "7"))["environment"]
        self.assertEqual([name for name in names if environment.get(name) != "7"], [], "add them to TEST_VARIABLES")

    def test_a_job_does_not_see_the_invitation_of_the_machine(self) -> None:
        if subprocess.run(["unshare", "--map-root-user", "--mount", "true"], capture_output=True, check=False).returncode:
            self.skipTest("needs the permission to create namespaces")
        self.join_machine()
        inherited = self.inherited()
        self.assertFalse(inherited["sees_invitation"])
        self.assertEqual(inherited["user"], os.getuid())
        self.assertTrue((self.root / "etc/invitation").exists())

    def test_an_invitation_that_cannot_be_hidden_is_named(self) -> None:
        self.join_machine("LIBC.unshare = lambda _: -1")
        self.inherited()
        self.assertIn(f"Cannot hide {self.root}/etc/invitation", self.output)
