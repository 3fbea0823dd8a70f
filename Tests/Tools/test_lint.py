"""Plants faults for tools/lint in a small repository."""
import re
import subprocess
import tempfile
import unittest
from pathlib import Path

LINT = Path(__file__).resolve().parents[2] / "tools/lint"
RELEASED = {
    "tools/lib/old.py": "import os\ndef twice(value):\n    return 2 * value\n",
    "old.sh": "#!/bin/sh\necho $1\n",
    "page/old.js": "const unused = 1;\nexport const shout = (text) => `${text}!`;\nshout(1).nothing();\n",
}


class Lint(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.root = Path(folder.name)
        self.write(RELEASED)
        for command in ("init -q", "add -A", "-c user.name=a -c user.email=a@localhost -c commit.gpgsign=false commit -qm release"):
            subprocess.run(["git", *command.split()], cwd=self.root, check=True)
        self.exempt(*RELEASED)

    def write(self, files):
        for name, text in files.items():
            (self.root / name).parent.mkdir(parents=True, exist_ok=True)
            (self.root / name).write_text(text)

    def exempt(self, *names):
        self.write({"tools/linting/lint-exempt.txt": "".join(f"{name}\n" for name in names)})

    def expect(self, *failing):
        done = subprocess.run([LINT, "--root", self.root, "--release", "HEAD"], capture_output=True, text=True, check=False)
        found = re.findall(r"^(\w+): FAILED", done.stdout, re.MULTILINE)
        self.assertEqual((found, done.returncode), (list(failing), int(bool(failing))), done.stdout + done.stderr)
        return done.stdout

    def test_new_files_may_use_exempt_ones(self):
        self.write({
            "tools/new": "#!/usr/bin/env python3\nfrom old import twice\n\nprint(twice(1))\n",
            "Tests/new.py": "def untyped(value):\n    return value\n",
            "new.sh": '#!/bin/sh\necho "$1"\n',
            "page/new.js": "import { shout } from './old.js';\nexport class A { #a = 1; #b = 2; text = shout(this.#a ?? this.#b)?.at(-1); }\n",
        })
        (self.root / "tools/new").chmod(0o755)
        self.assertEqual(self.expect().count(": passed"), 6)

    def test_each_linter_finds_its_fault(self):
        self.write({
            "Tests/new.py": "import os\n",
            "tools/new": "#!/usr/bin/env python3\ndef untyped(value):\n    return value\n",
            "by-shebang": "#!/usr/bin/env bash\necho $1\n",
            "by-suffix.sh": "# shellcheck shell=sh\necho $1\n",
            "wrong.go": 'package main\n\nfunc main() {\n\tunused := 1\n}\n',
            "Raw.java": "class Raw { java.util.List names; }\n",
            "page/unused.js": "const unused = 1;\nexport {};\n",
            "page/mistyped.js": "import { shout } from './old.js';\nshout('a').nothing();\n",
        })
        output = self.expect("ruff", "mypy", "shellcheck", "eslint", "tsc", "go", "javac")
        for finding in ("not used", "rawtypes", "F401", "no-untyped-def", "In by-shebang line 2", "In by-suffix.sh line 2", "no-unused-vars", "mistyped.js(2,12): error TS2339"):
            self.assertIn(finding, output)
        self.assertNotIn("old.js(", output)

    def test_a_moved_file_stays_exempt(self):
        (self.root / "old.sh").rename(self.root / "page/old.sh")
        self.assertIn("old.sh is in no language that is checked", self.expect("exemptions", "shellcheck"))
        self.exempt("tools/lib/old.py", "page/old.sh", "page/old.js")
        self.expect()

    def test_a_new_file_cannot_be_exempt(self):
        for name in ("new.sh", "page/old.sh"):
            self.write({name: RELEASED["old.sh"]})
            self.exempt(*RELEASED, name)
            self.assertIn(f"{name} is no file of HEAD", self.expect("exemptions"))
            (self.root / name).unlink()
