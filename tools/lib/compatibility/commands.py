"""Commands and options, as the programs describe them. Hidden ones are described too."""
import json
import subprocess
from collections.abc import Iterator
from typing import Any

from .build import ENVIRONMENT, Build
from .facts import Facts
from .manual import Manual

REQUIRED = "what it requires"


def described(build: Build) -> Iterator[tuple[str, Any]]:
    """Each command by its whole name, also under its aliases."""
    def walk(command: Any, parents: str) -> Iterator[tuple[str, Any]]:
        for name in (command["commandName"], *command.get("aliases", [])):
            yield parents + name, command
            for subcommand in command.get("subcommands", []):
                yield from walk(subcommand, f"{parents}{name} ")
    for program in (build.phi, build.phi_beat):
        if program.exists():
            yield from walk(json.loads(subprocess.check_output([program, "--experimental-dump-help"], env=ENVIRONMENT))["command"], "")


def help_texts(build: Build) -> dict[str, str]:
    """What --help prints for each command that is not hidden."""
    texts = {}
    for command, description in described(build):
        if description["shouldDisplay"]:
            program, *words = command.split()
            texts[f"{command} --help"] = subprocess.check_output([build.phi.with_name(program), *words, "--help"], text=True, env=ENVIRONMENT)
    return texts


def observe(build: Build) -> Facts:
    facts: Facts = {}
    for command, description in described(build):
        required, positions = [], 0
        for argument in description.get("arguments", []):
            positions += argument["kind"] == "positional"
            names = [("--" if name["kind"] == "long" else "-") + name["name"] for name in argument.get("names", [])]
            for name in names or [f"argument {positions}"]:
                values = argument.get("allValues", [])
                facts[command, name] = " ".join([argument["kind"], *["repeatable"] * argument["isRepeating"], *values])
            if not argument["isOptional"]:
                required.append(names[0] if names else f"argument-{positions}")
        facts[command, REQUIRED] = " ".join(["required:", *sorted(required)])
    return facts


def documented(facts: Facts, manual: Manual) -> Facts:
    return {
        (command, thing): value for (command, thing), value in facts.items()
        if manual.has_command(command) and (not thing.startswith("-") or manual.has_option(thing))}


def keeps(released: str, present: str) -> bool:
    """An option may accept more, and a command may require less."""
    old, new = set(released.split()), set(present.split())
    return new <= old if "required:" in old else old <= new
