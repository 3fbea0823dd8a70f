"""Runs tools/phi and tools/build in a copy of the repository, with a stand-in for 'swift'. The argument is the repository."""
import os
import re
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

ROOT = Path(sys.argv.pop(1))
SWIFT = r"""#!/bin/bash
[[ $1 == build ]] || exit 0
while (($#)); do
    case $1 in
        --scratch-path) folder=$2 ;;
        --product) product=$2 ;;
        -c) configuration=$2 ;;
    esac
    shift
done
if [[ $configuration == release ]]; then kind=optimised; else kind=quick; fi
echo "$kind" >>"$HOME/builds"
echo "$PHI_OPTIMIZE_TESTS" >"$HOME/optimised"
[[ ! -e $HOME/broken ]] || exit 1
[[ ! -e $HOME/meanwhile ]] || . "$HOME/meanwhile"
mkdir -p "$folder/triple/$configuration"
ln -sfn "triple/$configuration" "$folder/$configuration"
printf '#!/bin/sh\necho %s "$@"\n' "$kind" >"$folder/$configuration/$product"
chmod +x "$folder/$configuration/$product"
"""


def write_program(path, text):
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text)
    path.chmod(0o755)


class Clone(unittest.TestCase):
    def setUp(self):
        self.home = Path(tempfile.mkdtemp(dir=".")).resolve()
        self.addCleanup(shutil.rmtree, self.home)
        self.clone = self.home / "a clone"
        write_program(self.home / "bin/swift", SWIFT)
        write_program(self.clone / "tools/setup", "#!/bin/sh\n")
        for tool in ("phi", "build", "swift", "debug-flags.txt"):
            shutil.copy(ROOT / "tools" / tool, self.clone / "tools")
        for name in ("Sources/A/a.swift", "Sources/A/b.swift", "Models/any.json", "Package.swift", "README.md", "../builds"):
            (self.clone / name).parent.mkdir(parents=True, exist_ok=True)
            (self.clone / name).touch()

    def shell(self, line, status=0):
        """Runs a line a minute after everything before it."""
        for path in self.clone.rglob("*"):
            if not path.is_symlink():
                os.utime(path, ns=(0, path.stat().st_mtime_ns - 60 * 10**9))
        environment = {"PATH": f"{self.home}/bin:/usr/bin:/bin", "HOME": str(self.home)}
        done = subprocess.run(["bash", "-c", line], cwd=self.clone, env=environment, capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, status, done.stderr)
        return done

    def expect(self, line, output, builds):
        self.assertEqual(self.shell(line).stdout.strip(), output)
        self.assertEqual((self.home / "builds").read_text().split(), builds)

    def build_tests(self):
        write_program(self.clone / ".build/triple/debug/phi", '#!/bin/sh\necho tested "$@"\n')
        (self.clone / ".build/debug").symlink_to("triple/debug")

    def test_commands_after_the_demo_use_its_build(self):
        self.expect("tools/phi demo", "quick demo", ["quick"])
        self.expect("touch README.md; tools/phi status --all", "quick status --all", ["quick"])

    def test_the_links_of_the_pages_work_everywhere_and_follow_the_optimised_build(self):
        self.shell("tools/phi demo")
        for page in ("README.md", "docs/tutorial/first-fleet.md"):
            link = re.search(r"sudo (ln .*) /usr/local/bin/phi", (ROOT / page).read_text())
            assert link
            self.expect(f"{link[1]} ~/bin/phi && cd / && phi --version", "quick --version", ["quick"])
        self.expect("tools/build && cd / && phi --version", "optimised --version", ["quick", "optimised"])

    def test_a_change_is_built_once_in_the_build_that_is_there(self):
        self.shell("tools/phi demo")
        builds = ["quick"]
        for change in ("touch Sources/A/a.swift", "rm Sources/A/b.swift", "touch Models/any.json", "touch Package.swift"):
            builds.append("quick")
            self.expect(f"{change}; tools/phi a; tools/phi b", "quick a\nquick b", builds)
        self.shell("tools/build")
        self.expect("touch Sources/A/a.swift; tools/phi demo", "optimised demo", [*builds, "optimised", "optimised"])

    def test_a_change_during_a_build_is_built_next_time(self):
        (self.home / "meanwhile").write_text('until [[ Package.swift -nt ~/builds ]]; do touch Package.swift; done; rm ~/meanwhile')
        self.expect("tools/phi a; tools/phi b; tools/phi c", "quick a\nquick b\nquick c", ["quick", "quick"])

    def test_a_failed_build_runs_no_old_program(self):
        self.shell("tools/phi demo")
        self.shell("touch ~/broken Package.swift")
        for _ in range(2):
            self.assertEqual(self.shell("tools/phi a", 2).stdout, "")
        self.expect("rm ~/broken; tools/phi a", "quick a", ["quick"] * 4)

    def test_an_unfinished_optimised_build_changes_nothing(self):
        self.shell("tools/phi demo")
        self.shell("touch ~/broken; tools/build", 2)
        self.expect("tools/phi a", "quick a", ["quick", "optimised"])

    def test_the_build_of_the_tests_is_used_while_it_is_up_to_date(self):
        self.build_tests()
        self.expect("tools/phi demo", "tested demo", [])
        self.expect("touch Sources/A/a.swift; tools/phi demo", "quick demo", ["quick"])

    def test_the_demo_keeps_the_modules_optimised_that_the_tests_have_needed(self):
        self.expect("tools/phi a; cat ~/optimised", "quick a\ndetector", ["quick"])
        self.expect("touch .build/all-optimised Package.swift; tools/phi a; cat ~/optimised", "quick a\nall", ["quick"] * 2)

    def test_only_slow_commands_of_an_unoptimised_build_name_the_optimised_one(self):
        self.shell("tools/phi demo")
        for command in ("replay a", "compare a", "fit a", "plan", "simulate a", "swarm"):
            self.assertIn(f"run '{self.clone}/tools/build'", self.shell(f"tools/phi {command}").stderr)
        for command in ("", "status", "replay --help", "detect"):
            self.assertEqual(self.shell(f"tools/phi {command}").stderr, "")
        self.shell("tools/build")
        self.assertEqual(self.shell("tools/phi replay a").stderr, "")


unittest.main()
