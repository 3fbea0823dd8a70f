"""Lists the tests of a Swift Testing executable, runs some of them, and reads from its event stream what became of each."""
import json
import re
import subprocess
from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any


@dataclass(frozen=True, order=True)
class Test:
    module: str
    file: str  # without its folder
    place: str  # line:column
    name: str
    identifier: str  # what the expression of a filter is searched in: Module.Suite/function()/File.swift:line:column


@dataclass
class Report:
    """What became of the tests that some processes should run."""

    passed: int = 0
    failed: int = 0  # a test counts once, however many failures it has
    durations: list[tuple[float, str]] = field(default_factory=list)  # s, name
    skipped: Counter[str] = field(default_factory=Counter)  # by reason
    known_issues: set[tuple[str, str]] = field(default_factory=set)  # test, comment
    failures: list[str] = field(default_factory=list)


def records(stream: Path, kind: str) -> Iterator[dict[str, Any]]:
    """A process that crashed may have written no stream, or half a line."""
    for line in stream.read_bytes().split(b"\n")[:-1] if stream.exists() else []:
        if (record := json.loads(line))["kind"] == kind:
            yield record["payload"]


@dataclass
class Executable:
    path: Path

    def command(self, stream: Path) -> list[str]:
        return [str(self.path), "--testing-library", "swift-testing", "--event-stream-version", "0", "--event-stream-output-path", str(stream)]

    def tests(self, stream: Path) -> list[Test]:
        subprocess.run([*self.command(stream), "--list-tests"], stdout=subprocess.DEVNULL, check=True)
        found = []
        for test in records(stream, "test"):
            if test["kind"] == "function":
                file, _, place = test["id"].rpartition("/")[2].partition(":")
                found.append(Test(test["id"].partition(".")[0], file, place, test.get("displayName", test["name"]), test["id"]))
        return sorted(found)

    def running(self, tests: Sequence[Test], stream: Path) -> list[str]:
        """The command that runs exactly these tests. One follows the other, so that each takes only its own time."""
        places: defaultdict[str, defaultdict[str, list[str]]] = defaultdict(lambda: defaultdict(list))
        for test in tests:
            places[test.module][test.file].append(test.place)
        filters = []
        for module, files in places.items():
            endings = "|".join(f"{re.escape(file)}:(?:{'|'.join(found)})" for file, found in files.items())
            filters += ["--filter", f"^{module}\\..*/(?:{endings})$"]
        # Line by line, also into a file.
        return ["stdbuf", "-oL", *self.command(stream), "--no-parallel", *filters]


def read(stream: Path, expected: Sequence[Test], report: Report) -> None:
    """Adds one process to the report. Each expected test that did not end or was not skipped exactly once is a failure, and so is any other."""
    names = {test["id"]: test.get("displayName", test["name"]) for test in records(stream, "test") if test["kind"] == "function"}
    starts: dict[str, float] = {}
    ends: Counter[str] = Counter()
    skipped: dict[str, str] = {}  # the reason of each test
    failures: list[tuple[str, str]] = []  # test, finding
    for event in records(stream, "event"):
        test, text = event.get("testID", "outside a test"), "\n".join(message["text"] for message in event["messages"])
        if event["kind"] == "issueRecorded" and not event["issue"]["isKnown"]:
            failures.append((test, text))
        elif event["kind"] == "issueRecorded":
            comments = [message["text"] for message in event["messages"] if message.get("symbol") == "details"]
            report.known_issues.add((names.get(test, test), comments[-1] if comments else text))
        elif test not in names:
            continue
        elif event["kind"] == "testStarted":
            starts[test] = event["instant"]["absolute"]
        elif event["kind"] == "testEnded":
            ends[test] += 1
            report.durations.append((event["instant"]["absolute"] - starts[test], names[test]))
        elif event["kind"] == "testSkipped":
            ends[test] += 1
            skipped[test] = text.partition(" skipped: ")[2].strip('"') or "without a reason"
    wanted = Counter(test.identifier for test in expected)
    for test in sorted(wanted | ends):
        if test in starts and not ends[test]:
            failures.append((test, "began, and did not end"))
        elif ends[test] != wanted[test]:
            failures.append((test, f"ran {ends[test]} times, not {wanted[test]}"))
    failed = {test for test, _ in failures}
    report.passed += len(ends.keys() - skipped.keys() - failed)
    report.failed += len(failed)
    report.skipped.update(reason for test, reason in skipped.items() if test not in failed)
    report.failures += [f"{test}\n{finding}" for test, finding in failures]
