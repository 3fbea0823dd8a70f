"""A copy of tools/test with stand-ins for the executable of the tests and for the other tools."""
import json
import os
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path
from unittest import mock

HERE = Path(__file__).resolve().parent
WITH_KEYS = [f"SystemTests.S/passes/{name}Tests.swift:1:1" for name in ("LifeOfNodes", "Relay", "History", "StatusCommand", "LiveControl", "Gossip")]


def unit(name, line=1):
    return f"UnitTests.S/{name}/A.swift:{line}:1"


class RunnerCase(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory(dir="/var/tmp")
        self.addCleanup(folder.cleanup)
        self.root = Path(folder.name)
        # In CI, tools/test starts these tests. Its settings are not meant for the copy.
        inherited = {name: value for name, value in os.environ.items() if not name.startswith("PHI_")}
        environment = mock.patch.dict(os.environ, inherited, clear=True)
        environment.start()
        self.addCleanup(environment.stop)
        shutil.copytree(HERE.parents[1] / "tools/lib", self.root / "tools/lib")
        for name in ("swift", "test", "debug-flags.txt"):
            shutil.copy(HERE.parents[1] / "tools" / name, self.root / "tools")
        self.program(".build/debug/phiPackageTests.xctest", f'exec "{sys.executable}" "{HERE}/fake_tests.py" "$@"')
        for name in (".build/debug/phi", ".venv/bin/python", "bin/swift", *(f"tools/{name}" for name in ("outside", "compat", "commands", "pages", "setup"))):
            self.program(name, "echo one")
        self.program("bin/swiftc", "exit 0")
        self.write("Tests/budgets.txt")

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

    def log(self, output):
        return Path(output.splitlines()[-2].removeprefix("Log: ")).read_text()

    def last_line(self, status, tests, *options):
        return self.output(status, tests, *options).splitlines()[-1]

    def write(self, name, text=""):
        (self.root / name).parent.mkdir(parents=True, exist_ok=True)
        (self.root / name).write_text(text)

    def python_tests(self, *bodies):
        self.program(".venv/bin/python", f'exec "{sys.executable}" "$@"')
        tests = "".join(f"def test_{number}(): {body}\n" for number, body in enumerate(bodies))
        self.write("Tests/Clients/Python/test_a.py", f"import os, pytest\n{tests}")
