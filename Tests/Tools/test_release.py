"""Runs a copy of tools/release with stand-ins for the programs and the other tools."""
import hashlib
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

TOOLS = [f"tools/{name}" for name in ("setup", "build", "test", "soak", "outside", "compat", "commands", "pages", "package", "bench")]


class Release(unittest.TestCase):
    def release(self, heading, *options, changes="", failing=None, recording=b"real"):
        with tempfile.TemporaryDirectory(dir="/var/tmp") as folder:
            root = Path(folder)
            lines = {"bin/git": f"printf '{changes}'"} | ({failing: "exit 1"} if failing else {})
            for name in (*TOOLS, "bin/git", ".venv/bin/python", ".build/release/phi", ".build/release/phi-beat"):
                (root / name).parent.mkdir(parents=True, exist_ok=True)
                (root / name).write_text(f"#!/bin/sh\n{lines.get(name, 'echo 1.2.0')}\n")
                (root / name).chmod(0o755)
            (root / "CHANGELOG.md").write_text(f"# Changes\n\n## {heading}\n\n## 1.1.0\n")
            shutil.copy(Path(__file__).resolve().parents[2] / "tools/release", root / "tools")
            (root / "tools/recordings.sha256").write_text(f"{hashlib.sha256(b'real').hexdigest()}  a.csv.gz\n")
            environment = {"PATH": f"{root}/bin:/usr/bin:/bin"}
            if recording:
                (root / "a.csv.gz").write_bytes(recording)
                environment["PHI_TRACES"] = folder
            done = subprocess.run([root / "tools/release", *options], env=environment, capture_output=True, text=True, check=False)
        return done.returncode, (done.stderr or done.stdout).splitlines()[-1].strip()

    def test_a_release_ends_with_the_command_that_keeps_it(self):
        self.assertEqual(self.release("1.2.0"), (0, "tools/compat --add 1.2.0 --phi .build/release/phi"))

    def test_work_in_progress_has_only_a_trial(self):
        self.assertIn("write '## 1.2.0'", self.release("1.2.0, not released yet")[1])
        self.assertIn("not committed", self.release("1.2.0", changes="M file")[1])
        self.assertEqual(self.release("1.2.0, not released yet", "--trial", changes="M file"), (0, "The trial of 1.2.0 passed."))

    def test_the_programs_have_the_version_of_the_changelog(self):
        self.assertEqual(self.release("1.3.0"), (1, "tools/release: phi has the version 1.2.0, but CHANGELOG.md begins with 1.3.0"))

    def test_it_needs_the_real_recordings(self):
        self.assertIn("set PHI_TRACES", self.release("1.2.0", recording=None)[1])
        self.assertIn("has other ones", self.release("1.2.0", recording=b"other")[1])

    def test_each_step_can_stop_it(self):
        for tool in (*TOOLS, ".venv/bin/python"):
            self.assertEqual(self.release("1.2.0", failing=tool), (1, f"tools/release: {tool} failed"))
