"""Checks which seeds the soaks get, and how tools/soak calls the other tools."""
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]


def script_seeds(script, *options):
    """The different seeds of three runs of a script."""
    code = "import live, sys; del sys.argv[0]; print(*(live.Run('').seed for _ in range(3)))"
    return set(subprocess.check_output([sys.executable, "-c", code, ROOT / script, "--phi=phi", *options], cwd=ROOT / "tools/lib", text=True).split())


def soak(*arguments, stream="stdout"):
    """The output of a copy of tools/soak. The tools that it calls only print their arguments, and their variables on standard error."""
    with tempfile.TemporaryDirectory(dir="/var/tmp") as folder:
        Path(folder, "tools").mkdir()
        shutil.copy(ROOT / "tools/soak", Path(folder, "tools"))
        Path(folder, "Tests").symlink_to(ROOT / "Tests")
        for name in ("test", "setup", "swift", "fuzz", "verdicts"):
            Path(folder, "tools", name).write_text('#!/bin/sh\necho "${TESTS_JUDGE_REAL_TIME:+timed}${PHI_FULL_COUNTS:+counted}" >&2\necho "$@"\n')
            Path(folder, "tools", name).chmod(0o755)
        environment = {"PATH": f"{folder}/tools:/usr/bin:/bin"}
        return getattr(subprocess.run([f"{folder}/tools/soak", *arguments], env=environment, capture_output=True, text=True, check=True), stream)


class Soaks(unittest.TestCase):
    def test_tests_and_short_forms_have_a_fixed_seed(self):
        self.assertEqual(script_seeds("Tests/Programs/SystemTests/Scripts/api.py"), {"1"})
        self.assertEqual(script_seeds("tools/soaks/fleet.py", "--short"), {"1"})

    def test_full_forms_draw_their_seeds(self):
        self.assertGreater(len(script_seeds("tools/soaks/fleet.py")), 1)
        for name in ("fuzz", "verdicts"):
            outputs = {soak(name) for _ in range(3)}
            self.assertGreater(len(outputs), 1)
            self.assertRegex(outputs.pop(), r"(?s)full form: (--seed \d+\n).*\1$")

    def test_a_given_seed_is_used(self):
        self.assertEqual(script_seeds("tools/soaks/fleet.py", "--seed=0"), {"0"})
        self.assertEqual(soak("verdicts", "--seed", "7").splitlines()[-1], "--seed 7")

    def test_soaks_print_while_they_run(self):
        for name in ("packages", "fuzz", "kills"):
            self.assertIn("--no-parallel", soak(name, "--short"))

    def test_soaks_take_what_ci_leaves_out(self):
        self.assertEqual(soak("counts", "--filter", "A"), "--all --processor-limit 36000 --filter A\n")
        self.assertEqual(soak("counts", stream="stderr"), "counted\n")
        for arguments in (["timing"], ["kills"], ["kills", "--short"]):
            self.assertEqual(soak(*arguments, stream="stderr"), "timed\n")

    def test_each_soak_selects_its_tests(self):
        names = {line.split()[0] for line in soak("--list").splitlines()}
        for name in names - {"machine", "newest", "packages", "fuzz", "workflows", "counts", "timing"}:
            self.assertRegex(soak(name, "--short"), r"--filter \w+\.swift")
        self.assertIn("InstallationTests.swift", soak("twins"))
        self.assertIn("ColdStartTests.swift", soak("cold-start", "--short"))
