"""Runs the steps of the files in .github/workflows on the last commit, each workflow in a new system like its container. It needs root.

    tools/soak workflows                        both workflows, so .ci/run runs twice
    tools/soak workflows release                only release.yml, which also has every step of ci.yml
    tools/soak workflows --keep FOLDER          keeps the systems; a second run takes the last commit, and continues at the step that failed
    tools/soak workflows release --keep FOLDER --run 'tools/test --all --skip-build --job README'
                                                runs only this command, in the checkout of a kept system

The commands come from the files. The actions that check out and pass artifacts are imitated, and so is GitHub's API. A matrix runs once,
on this machine's architecture, and a job without a container runs in the same system. Remove a kept FOLDER with 'rm -r': it has no mounts.
"""
import argparse
import hashlib
import json
import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Mapping
from pathlib import Path
from typing import Any

import yaml  # type: ignore[import-untyped]

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "lib"))
from packaged import github
from packaged.runner import CONTAINER, TEMPORARY, Runner

ROOT = Path(__file__).resolve().parents[2]
WORKFLOWS = ROOT / ".github/workflows"
EXPRESSIONS = {"github.token": "token", "github.repository": github.REPOSITORY, "matrix.runner": "this-machine"}
KEYS_OF_STEPS = {"name", "run", "env", "uses", "with"}
Step = Mapping[str, Any]


def read(name: str) -> Any:
    """The workflow with its expressions replaced by their values."""
    def value(expression: re.Match[str]) -> str:
        return EXPRESSIONS.get(expression[1]) or sys.exit(f"the soak cannot imitate the expression {expression[0]} in {name}.yml")

    return yaml.safe_load(re.sub(r"\$\{\{ *(.*?) *\}\}", value, (WORKFLOWS / f"{name}.yml").read_text()))


def git(folder: Path, *arguments: str | Path) -> str:
    return subprocess.check_output(["git", "-C", folder, *arguments], text=True).strip()


def commit_release(checkout: Path, version: str) -> None:
    """Does in the checkout what a maintainer does before a release: the changelog begins with the version, and the commit has its tag."""
    changelog = checkout / "CHANGELOG.md"
    changelog.write_text(re.sub(r"(?m)^## .*", f"## {version}", changelog.read_text(), count=1))
    author = ["-c", "user.name=Maintainer", "-c", "user.email=maintainer@example.org"]
    git(checkout, *author, "commit", "--quiet", "--all", "--allow-empty", "--no-gpg-sign", "--message", f"Release {version}")
    git(checkout, "update-ref", f"refs/tags/v{version}", "HEAD")


class Workflow:
    """One run of a workflow. Its folder has the system, the artifacts, and the list of the commands that have passed."""

    def __init__(self, name: str, folder: Path) -> None:
        definition = read(name)
        self.name = name
        self.folder = folder
        self.jobs: dict[str, Any] = definition["jobs"]
        self.is_for_tag = "tags" in definition[True]["push"]  # YAML reads the key 'on' as true
        self.version = re.findall(r"(?m)^## ([^,\s]+)", git(ROOT, "show", "HEAD:CHANGELOG.md"))[0]
        self.runner = Runner(folder / "system")
        self.record = folder / "passed.json"
        self.start = time.monotonic()

    def say(self, text: str) -> None:
        print(f"\n[{time.monotonic() - self.start:6.0f} s] {self.name}.yml: {text}", flush=True)

    def workspace(self, job: str) -> str:
        return f"/__w/{job}/phi"

    def check_out(self, job: str, settings: Mapping[str, Any]) -> None:
        """As actions/checkout does, but files that git ignores stay, so that a kept system continues its builds."""
        checkout = self.runner.path(self.workspace(job))
        checkout.mkdir(parents=True, exist_ok=True)
        os.chown(checkout, 0, 0)
        depth = settings.get("fetch-depth", 1)
        git(checkout, "init", "--quiet")
        git(checkout, "fetch", "--quiet", *([f"--depth={depth}"] if depth else []), ROOT, "HEAD")
        git(checkout, "checkout", "--quiet", "--force", "--detach", "FETCH_HEAD")
        if self.is_for_tag:
            commit_release(checkout, self.version)
        self.runner.make_directory(self.workspace(job))

    def imitate(self, job: str, step: Step) -> None:
        action = step["uses"].partition("@")[0]
        settings = step.get("with", {})
        checkout = self.runner.path(self.workspace(job))
        if action == "actions/checkout":
            self.check_out(job, settings)
        elif action == "actions/upload-artifact":
            shutil.copytree(checkout / settings["path"], self.folder / "artifacts" / settings["name"], dirs_exist_ok=True)
        elif action == "actions/download-artifact":
            shutil.copytree(self.folder / "artifacts", checkout / settings["path"], dirs_exist_ok=True)
        else:
            sys.exit(f"the soak cannot imitate the action {action}")

    def execute(self, job: str, script: str, variables: Mapping[str, str]) -> int:
        of_github = {"GITHUB_REF_NAME": f"v{self.version}" if self.is_for_tag else "main", "GH_CONFIG_DIR": TEMPORARY}
        return self.runner.run(script, self.workspace(job), {**of_github, **variables})

    def steps(self) -> list[tuple[str, Step]]:
        """Each step with the name of its job, in the order of the file."""
        found = []
        for name, job in self.jobs.items():
            if job.get("container", CONTAINER) != CONTAINER:
                sys.exit(f"the soak imitates the container {CONTAINER}, but the job {name} has {job['container']}")
            for step in job["steps"]:
                if unknown := set(step) - KEYS_OF_STEPS:
                    sys.exit(f"the soak cannot imitate the key '{min(unknown)}' in a step of the job {name}")
                found.append((name, step))
        return found

    def run_steps(self, skipped: list[str]) -> None:
        """After a command has run, all later ones run too. So do those of a job without a container, whose results are not kept."""
        earlier: list[Step] = json.loads(self.record.read_text())
        passed: list[Step] = []
        for job, step in self.steps():
            if "uses" in step:
                self.say(step["uses"])
                self.imitate(job, step)
            elif step["run"] in skipped:
                self.say(f"SKIPPED: {step['run']}")
            elif step in earlier and "container" in self.jobs[job]:
                self.say(f"passed earlier: {step['run']}")
                passed.append(step)
            else:
                self.say(step["run"])
                earlier = []
                self.record.write_text(json.dumps(passed))
                if status := self.execute(job, step["run"], step.get("env", {})):
                    sys.exit(f"FAILED: '{step['run']}' of {self.name}.yml ended with status {status}")
                passed.append(step)
                self.record.write_text(json.dumps(passed))

    def check_draft(self, server: github.GitHub) -> None:
        built = {file.name: hashlib.sha256(file.read_bytes()).hexdigest() for file in self.folder.glob("artifacts/*/*")}
        attached = {name: hashlib.sha256(content).hexdigest() for name, content in server.assets.items()}
        for name, content in sorted(server.assets.items()):
            print(f"  {name}: {len(content) / 1e6:.1f} MB")
        # The draft has its own list of checksums, for all architectures.
        differing = {name for name, _ in built.items() ^ attached.items()} - {"SHA256SUMS"}
        if differing or not server.release.get("draft"):
            sys.exit(f"FAILED: there is no draft with exactly the files that were built: {sorted(differing)}")

    def run(self, skipped: list[str]) -> None:
        if not self.record.exists():
            self.say("a new system")
            self.runner.create()
            self.record.write_text("[]")
        with github.serving(self.runner.path(TEMPORARY), TEMPORARY) as server:
            self.run_steps(skipped)
            if self.is_for_tag:
                self.check_draft(server)
        # The next run is a new trial, and must not count these steps for another commit.
        self.record.write_text("[]")
        self.say(f"passed, without {', '.join(skipped)}" if skipped else "passed")

    def run_command(self, script: str) -> int:
        """Runs it in the checkout of the first job."""
        job = next(iter(self.jobs))
        if not self.runner.path(self.workspace(job)).exists():
            sys.exit(f"{self.folder} has no system with a checkout: run the workflow with --keep first")
        return self.execute(job, script, {})


def main() -> None:
    names = sorted(file.stem for file in WORKFLOWS.glob("*.yml"))
    parser = argparse.ArgumentParser(prog="tools/soak workflows", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("workflow", nargs="?", choices=names)
    parser.add_argument("--keep", metavar="FOLDER", type=Path)
    parser.add_argument("--skip", metavar="COMMAND", action="append", default=[], help="leave out the step with exactly this command")
    parser.add_argument("--run", metavar="COMMAND")
    options = parser.parse_args()
    if options.run and not (options.keep and options.workflow):
        parser.error("--run needs the name of a workflow, and --keep")
    os.umask(0o022)
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))  # so that the step ends too, and a temporary system is removed
    with tempfile.TemporaryDirectory(dir="/var/tmp") as scratch:
        for name in [options.workflow] if options.workflow else names:
            folder = Path(options.keep or scratch).resolve() / name
            workflow = Workflow(name, folder)
            if options.run:
                sys.exit(workflow.run_command(options.run))
            folder.mkdir(parents=True, exist_ok=True)
            workflow.run(options.skip)


main()
