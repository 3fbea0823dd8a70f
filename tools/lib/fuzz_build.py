"""Builds the program of tools/fuzz: the table of parsers with libFuzzer.

SwiftPM would instrument and optimise every dependency. This compiles only Phi's own modules again, and takes the other packages, and
the compiler's arguments, from the debug build.
"""
import hashlib
import json
import os
import re
import shlex
import subprocess
import sys
from collections.abc import Iterator, Sequence
from itertools import pairwise
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent.parent
DEBUG = ROOT / ".build/debug"
FOLDER = ROOT / ".build/fuzz"
TABLE = "FuzzTests"
# The fuzzer sees the coverage of the modules that the table imports, and of these. They are optimised.
ALSO_COVERED = {"PhiBasics", "PhiHeartbeatFormat", "PhiClient", "PhiPlatform"}
# Specialising the detector for each model would take minutes, and speed up no parser.
# Without the assertions of a debug build, an unsafe buffer is read beyond its end unnoticed.
COVERED = ["-O", "-Xllvm", "-sil-disable-pass=eager-specializer", "-assert-config", "Debug",
           "-sanitize=fuzzer", "-sanitize-coverage=edge,inline-8bit-counters,trace-cmp"]
USED_PACKAGES = r"/(PhiCRandomFill|DequeModule|HeapModule|OrderedCollections|InternalCollectionsUtilities|ContainersPreview)\.build/"
# Of these modules, only the files with parsers are compiled, and those that they need.
PARTS = {
    "PhiDetectorCluster": "ClusterBallot ClusterEvent ClusterKeys ClusterValues ClusterView EtcdAnswer EtcdError SeenTokens SharedPing Transaction",
    "PhiDetectorHTTP": "Parameters PingURL",
    "PhiDetectorService": "ControlRequest+Reading RequestOutline",
    "PhiEventHooks": "CursorFile WatchRecord",
    "PhiClient": "EventCursor Exports Quorum",
    "PhiCommands": "TimeArgument",
    "PhiSimulation": "Scenario Scenario+Parsing ScenarioLine",
    "PhiTestSupport": "Fixture GoldenEntry TemporaryPath",
}


def imports(files: Sequence[Path]) -> set[str]:
    return {name for file in files for name in re.findall(r"^(?:@\w+ |[a-z]+ )*import (\w+)", file.read_text(), re.MULTILINE)}


def own_modules(sources: dict[str, list[str]]) -> dict[str, list[Path]]:
    """The files of each of Phi's modules, with the generated ones."""
    modules = {}
    for name, paths in sources.items():
        if own := [os.path.dirname(path) for path in paths if "/.build/" not in path]:
            folder = re.findall(r"(?:Sources|Tests|Models)(?:/.*)?$", os.path.commonpath(own))[0]
            modules[name] = sorted((ROOT / folder).rglob("*.swift")) + [Path(path) for path in paths if "/.build/" in path]
    for name, stems in PARTS.items():
        modules[name] = [file for file in modules[name] if file.stem in stems.split()]
    modules[TABLE] = sorted(file for file in (ROOT / "Tests/Programs" / TABLE).glob("*.swift") if file.stem != TABLE)
    return modules


def search_arguments(arguments: Sequence[str]) -> Iterator[str]:
    """Those with which the compiler finds modules."""
    for option, value in pairwise(arguments):
        if option in {"-Xcc", "-module-cache-path", "-package-name", "-swift-version"}:
            yield from (option, value)


def run(step: str, *command: str | Path) -> None:
    print(step, file=sys.stderr, flush=True)
    if subprocess.run(command, check=False).returncode != 0:
        sys.exit(f"tools/fuzz: {step} failed")


def build() -> Path:
    """Compiles what has changed, and returns the program."""
    linked = DEBUG / "phi.product/Objects.LinkFileList"
    if not linked.exists():
        sys.exit("tools/fuzz: build phi first: swift build")
    commands = {command["moduleName"]: command for command in json.loads((DEBUG / "description.json").read_text())["swiftCommands"].values()}
    modules = own_modules({name: command["sources"] for name, command in commands.items()})
    covered = imports(modules[TABLE]) - {"PhiTestSupport"} | ALSO_COVERED | {TABLE}
    out = FOLDER / "modules"
    out.mkdir(parents=True, exist_ok=True)
    common = ["-I", str(out), "-I", str(DEBUG / "Modules"), *search_arguments(commands["PhiCommands"]["otherArguments"])]
    digests: dict[str, str] = {}

    def compiled(name: str) -> str:
        """Returns the digest of the module, and of all below it."""
        if name not in digests:
            below = [compiled(other) for other in sorted(imports(modules[name]) & modules.keys())]
            options = COVERED if name in covered else []
            digests[name] = hashlib.sha256(repr([options, below, [file.read_text() for file in modules[name]]]).encode()).hexdigest()
            stamp = out / f"{name}.digest"
            if not stamp.exists() or stamp.read_text() != digests[name]:
                stamp.unlink(missing_ok=True)
                run(f"compiling {name}", "swiftc", "-c", "-wmo", "-parse-as-library", "-enable-testing", "-gline-tables-only",
                    "-suppress-warnings", "-module-name", name, "-emit-module-path", out / f"{name}.swiftmodule", "-o", out / f"{name}.o",
                    *options, *common, *modules[name])
                stamp.write_text(digests[name])
        return digests[name]

    compiled(TABLE)
    coverage = Path(__file__).with_name("fuzz_coverage.c")
    run("compiling C", "clang", "-O2", "-w", "-fPIC", "-c", "-o", out / "C.o", coverage)
    wrapped = re.findall(r"^\w+ __wrap_(\w+)", coverage.read_text(), re.MULTILINE)
    wrapped += [f"__sanitizer_cov_trace_{name}" for name in re.findall(r"^FOR_SOME_INPUTS\((\w+)", coverage.read_text(), re.MULTILINE)]
    others = [path for path in shlex.split(linked.read_text()) if re.search(USED_PACKAGES, path)]
    program = FOLDER / "phi-fuzz"
    run("linking", "swiftc", "-sanitize=fuzzer", "-o", program, *(word for name in wrapped for word in ("-Xlinker", f"--wrap={name}")),
        *(out / f"{name}.o" for name in [*digests, "C"]), *others)
    return program
