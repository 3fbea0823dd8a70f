"""The public Swift API: a program that uses it must compile against the modules of the build.

Each section of its facts is a file, named by its imports. The compiler is outside the package, as that of a user is.
"""
import json
import re
import subprocess
import tempfile
from collections.abc import Iterator
from dataclasses import dataclass
from itertools import pairwise
from pathlib import Path

from harness import Failure

from . import swift_uses
from .build import Build
from .facts import Facts, Finding

ADVICE = "Restore the declaration, and add the new form beside it. A public enum gets no new case."
# Public declarations name types of these packages.
FOREIGN = ["ServiceLifecycle"]


@dataclass(frozen=True)
class Modules:
    products: list[str]
    # The products, and the modules of the package that they depend on.
    own: list[str]
    foreign: list[str]
    flags: list[str]

    @staticmethod
    def of(build: Build) -> "Modules":
        """From the plan that SwiftPM left in the folder of the build."""
        folder = build.debug_folder
        products = re.findall(r'\.library\(\s*name: "(\w+)"', (build.source / "Package.swift").read_text())
        if not all((folder / f"Modules/{product}.swiftmodule").exists() for product in products):
            raise Failure(f"{folder} lacks the modules of the libraries: run 'swift build' first")
        plan = json.loads((folder / "description.json").read_text())
        commands = {command["moduleName"]: command for command in plan["swiftCommands"].values()}
        needed = {name for product in products for name in (product, *plan["targetDependencyMap"][product])} & commands.keys()
        pairs = {
            (flag, value) for product in products for flag, value in pairwise(commands[product]["otherArguments"])
            if flag in ("-target", "-sdk", "-module-cache-path") or (flag == "-Xcc" and value.startswith("-fmodule-map-file"))}
        return Modules(
            products, sorted(name for name in needed if "/checkouts/" not in commands[name]["sources"][0]),
            sorted(needed.intersection(FOREIGN)), ["-I", str(folder / "Modules"), *(word for pair in sorted(pairs) for word in pair)])


def imports(section: str) -> list[str]:
    return section.removeprefix("import ").split(", ")


def errors(modules: Modules, program: Facts) -> Facts:
    """The first error of each line that does not compile."""
    files: dict[str, list[tuple[str, str]]] = {}
    for key in program:
        files.setdefault(key[0], []).append(key)
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, "prelude.swift").write_text(swift_uses.PRELUDE)
        places = {}
        for number, (section, keys) in enumerate(files.items()):
            lines = ["; ".join(f"import {name}" for name in imports(section))]
            lines += [program[key].replace("func use", f"func use{number}_{line}", 1) for line, key in enumerate(keys)]
            Path(folder, f"{number}.swift").write_text("\n".join(lines) + "\n")
            places[str(number)] = [(section, "the import"), *keys]
        done = subprocess.run(
            ["swiftc", "-typecheck", "-wmo", "-parse-as-library", "-swift-version", "6", "-suppress-warnings", "-module-name", "User",
             "-enable-upcoming-feature", "MemberImportVisibility", "-diagnostic-style", "llvm", "-continue-building-after-errors",
             *modules.flags, "prelude.swift", *(f"{number}.swift" for number in places)],
            cwd=folder, capture_output=True, text=True, check=False)
    found: Facts = {}
    for file, line, message in re.findall(r"^(?:.*/)?(\d+)\.swift:(\d+):\d+: error: (.*)$", done.stderr, re.MULTILINE):
        found.setdefault(places[file][int(line) - 1], message)
    if done.returncode and not found:
        raise Failure(f"swiftc failed: {done.stderr[:500]}")
    return found


def compiling(modules: Modules, program: Facts) -> Facts:
    """Some errors hide others, so it asks until none is left."""
    while failed := errors(modules, program):
        if not failed.keys() & program.keys():
            raise Failure(f"the modules cannot be imported: {failed}")
        program = {key: line for key, line in program.items() if key not in failed}
    return program


def promised(modules: Modules) -> tuple[Facts, list[str]]:
    """The program, and the public declarations that it cannot use."""
    with tempfile.TemporaryDirectory() as folder:
        for module in modules.own:
            subprocess.run(
                ["swift-symbolgraph-extract", "-module-name", module, "-skip-synthesized-members", "-output-dir", folder, *modules.flags],
                check=True)
        graphs = [json.loads(file.read_text()) for file in sorted(Path(folder).iterdir())]
    lines = swift_uses.uses(graphs)
    types = [thing for thing, line in lines.items() if "typealias Named" in line and "." not in thing]
    program: Facts = {}
    for product in modules.products:
        qualified = {f"{product}.{name}": f"func use() {{ typealias Named = {product}.{name} }}" for name in types}
        program |= compiling(modules, {(f"import {product}", thing): line for thing, line in (lines | qualified).items()})
    used = {thing for _, thing in program}
    together = "import " + ", ".join(modules.products + modules.foreign)
    program |= compiling(modules, {(together, thing): line for thing, line in lines.items() if thing not in used})
    used = {thing for _, thing in program}
    public = {".".join(symbol["pathComponents"]) for graph in graphs for symbol in graph["symbols"]}
    return program, sorted(public - {thing.split()[0].rstrip("'") for thing in used})


def check(modules: Modules, release: str, program: Facts) -> Iterator[Finding]:
    # A module that is no product any more can still be imported here, but not by another package.
    for section in {section for section, _ in program}:
        for name in set(imports(section)).difference(modules.products, FOREIGN):
            yield Finding(release, section, name, "is no library product", "Keep it in the products of Package.swift.")
    for (section, thing), message in errors(modules, program).items():
        yield Finding(release, section, thing, f"does not compile: {message}", ADVICE)
