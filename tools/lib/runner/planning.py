"""Divides the tests and the checks of a run into jobs."""
import argparse
import re
import subprocess
import sys
from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path

from . import surroundings
from .budgets import Budgets
from .filtered_modules import Modules
from .jobs import Job, Kind
from .swift_tests import Executable, Report, Test

ROOT = Path(__file__).resolve().parents[3]
PHI = ROOT / ".build/debug/phi"
EXECUTABLE = Executable(ROOT / ".build/debug/phiPackageTests.xctest")
PYTHON = ROOT / ".venv/bin/python"

BUILD = "build"
# What CI checks beside the build, in this order: the first one installs what later ones need.
CHECKS = {
    **{line: line.split() for line in (
        "tools/setup --all-tests", "tools/format --check", "tools/tidy", "tools/lint", "tools/tidy --self-test", "tools/commands --self-test")},
    "tests of the tools": [str(PYTHON), "-m", "unittest", "discover", "Tests/Tools"],
}
# The system tests whose peers can all use keys, except those that expect no audit events or no key, or whose nodes are a script.
FILES_WITH_KEYS = [f"{name}Tests.swift" for name in ("LifeOfNodes", "Relay", "History", "StatusCommand", "LiveControl", "Gossip")]
WITHOUT_KEYS = "in two languages|refuse a configuration|gives availability"
# The exit status of pytest if a file has skipped itself as a whole, or has no test. Its results tell these apart.
NO_TEST_RAN = 5


@dataclass
class TestJob(Job):
    tests: Sequence[Test] = ()
    stream: Path = Path()


@dataclass
class PythonJob(Job):
    results: Path = Path()  # in JUnit's format


def job_name(test: Test, budgets: Budgets) -> str:
    """A module is one job, because each process takes half a second to start. A file is a job of its own if it has a budget of its own,
    and so is each file of the system tests."""
    file = f"{test.module}/{test.file}"
    if test.module != "SystemTests" and file not in budgets.rows:
        return test.module
    return f"soak: {test.name}" if "/Soaks/" in test.identifier else file


def test_jobs(tests: Sequence[Test], budgets: Budgets, folder: Path, environment: Mapping[str, str], is_serial: bool, prefix: str = "") -> list[Job]:
    """Each test is in exactly one of the jobs."""
    groups = defaultdict(list)
    for test in tests:
        groups[prefix + ("tests" if is_serial else job_name(test, budgets))].append(test)
    jobs: list[Job] = []
    for name, group in groups.items():
        stream = folder / f"{prefix}{len(jobs)}.jsonl"
        # Alone, a test keeps the machine's network: the full form of a soak may need it.
        jobs.append(TestJob(name, EXECUTABLE.running(group, stream), environment=environment, is_isolated=not is_serial, tests=group, stream=stream))
    return jobs


def python_jobs(folder: Path, variables: Mapping[str, str]) -> list[Job]:
    environment = {"PHI_PROGRAM": str(PHI), "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1", **variables}
    jobs: list[Job] = []
    for pattern in ("Tests/Clients/Python/test_*.py", "Tests/Clients/Python/core", "examples/python/*/test_*.py", "Tests/Programs/System/**/test_*.py"):
        for path in sorted(ROOT.glob(pattern)):
            results = folder / f"{path.stem}.xml"
            command = [str(PYTHON), "-m", "pytest", "-q", "-rs", "-p", "no:cacheprovider", f"--junitxml={results}", str(path)]
            name = f"Python/{path.name}"
            jobs.append(PythonJob(name, command, environment=environment, is_isolated=True, harmless_statuses=[NO_TEST_RAN], results=results))
    return jobs


def with_keys(tests: Sequence[Test]) -> list[Test]:
    found = [test for test in tests if test.module == "SystemTests" and test.file in FILES_WITH_KEYS]
    if missing := set(FILES_WITH_KEYS) - {test.file for test in found}:
        sys.exit(f"tools/test: no system test is in {min(missing)}: update FILES_WITH_KEYS")
    return [test for test in found if not re.search(WITHOUT_KEYS, test.identifier)]


def make_keys(folder: Path) -> dict[str, str]:
    """One key with every role. Returns the variable by which the system tests find it."""
    folder.mkdir(mode=0o700)
    key = subprocess.check_output([PHI, "keygen", folder / "all"], text=True).strip()
    for role, rights in [("publishers", "*"), ("operators", "*"), ("peers", "gossip")]:
        (folder / role).write_text(f"{key} {rights}\n")
    for file in folder.iterdir():
        file.chmod(0o600)
    return {"PHI_TEST_KEYS": str(folder)}


def tool(line: str, *more: str | Path) -> Job:
    return Job(line, [*line.split(), *more])


def tool_jobs() -> list[Job]:
    """What --all checks besides the tests."""
    pages = subprocess.check_output(["tools/pages", "--list"], text=True).splitlines()
    if not pages:
        sys.exit("tools/test: tools/pages lists no page")
    return [
        tool("tools/outside"),
        tool("tools/compat"),
        tool("tools/compat --self-test"),
        tool("tools/commands --check", "--phi", PHI),
        # Programs in /dev/shm may not be executable.
        Job("soak: packages", [PYTHON, "tools/soaks/packages.py", "--phi", PHI, "--short"], environment={"TMPDIR": "/var/tmp"}, is_isolated=True),
        *(tool(f"tools/pages {page}", "--phi", PHI) for page in pages),
        tool("tools/pages --self-test"),
    ]


def is_selected(name: str, options: argparse.Namespace) -> bool:
    return (any(re.search(rule, name) for rule in options.filter or ["^SystemTests\\." if options.libzmq else ""])
            and not any(re.search(rule, name) for rule in options.skip))


def built_tests(options: argparse.Namespace, folder: Path) -> list[Test]:
    """Refuses an executable that lacks a module in which the filters may select a test."""
    modules = Modules(ROOT)
    needed = modules.selected_by(options.filter)
    if needed is None:
        needed = set(modules.files)
    elif not needed:
        return []
    listed = EXECUTABLE.tests(folder / "list.jsonl")
    if missing := needed - {test.module for test in listed}:
        advice = "run without --skip-build" if options.skip_build else "each test module needs a test, and a target in Package.swift"
        sys.exit(f"tools/test: the last build has no tests of {', '.join(sorted(missing))}: {advice}")
    return listed


def is_whole_run(options: argparse.Namespace) -> bool:
    return not (options.filter or options.skip or options.job or options.keys or options.libzmq)


def plan(options: argparse.Namespace, budgets: Budgets, folder: Path, report: Report) -> list[Job]:
    """The jobs, the longest first, so that the run does not end with one of them alone. The report gets the tests that it leaves out."""
    listed = built_tests(options, folder)
    is_filtered = bool(options.filter or options.skip)
    tests = [test for test in (with_keys(listed) if options.keys and not is_filtered else listed) if is_selected(test.identifier, options)]
    environment = ({"PHI_ALL_TESTS": "1"} if options.all else {}) | (make_keys(folder / "keys") if options.keys else {})
    environment |= surroundings.empty_configuration(folder)
    jobs = test_jobs(tests, budgets, folder, environment, options.no_parallel)
    if not options.keys:
        jobs += [job for job in python_jobs(folder, environment) if is_selected(job.name, options)]
    if options.all and not (is_filtered or options.keys or options.libzmq):
        jobs += test_jobs(with_keys(listed), budgets, folder, environment | make_keys(folder / "keys"), options.no_parallel, "with keys: ")
        jobs += tool_jobs()
    if is_whole_run(options) and not options.all:
        for job in [job for job in jobs if budgets.is_left_to_all(job.name)]:
            jobs.remove(job)
            report.skipped["slow: run tools/test --all"] += len(job.tests) if isinstance(job, TestJob) else 1
    jobs = [job for job in jobs if re.search(options.job, job.name)]
    if not jobs:
        sys.exit(f"tools/test: none of the {len(listed)} tests is selected")
    for job in jobs:
        job.kind = Kind.COMPUTING if budgets.computes(job.name) else Kind.WAITING
    return sorted(jobs, key=lambda job: -budgets.length(job.name, options.all))
