"""The public names of the Python package, with the parameters of its functions and the members of its classes."""
import importlib
import importlib.util
import inspect
import json
import subprocess
import sys
from collections.abc import Callable, Iterator
from typing import Any

PACKAGE = "phi_detector"
FOLDER = "Sources/Clients/Python"
# Methods that programs call without naming them, as in `with` and `for`.
IMPLICIT_METHODS = {"__init__", "__enter__", "__exit__", "__aenter__", "__aexit__", "__iter__", "__next__", "__aiter__", "__anext__"}


def observe(folder: str) -> dict[tuple[str, str], str]:
    """Imports the package in another process, so that two versions of it can be observed in one run."""
    described = subprocess.check_output([sys.executable, "-I", "-B", __file__, folder], text=True)
    return {(f"import {PACKAGE}", thing): value for thing, value in json.loads(described).items()}


def of_function(name: str, function: Callable[..., object]) -> Iterator[tuple[str, str]]:
    yield name, "coroutine" if inspect.iscoroutinefunction(function) else "function"
    required = []
    for position, parameter in enumerate(inspect.signature(function).parameters.values()):
        if parameter.kind in (parameter.POSITIONAL_ONLY, parameter.POSITIONAL_OR_KEYWORD):
            yield f"{name}({parameter.name}) by position", str(position)
        if parameter.kind in (parameter.POSITIONAL_OR_KEYWORD, parameter.KEYWORD_ONLY):
            yield f"{name}({parameter.name}) by name", "accepted"
        if parameter.kind in (parameter.VAR_POSITIONAL, parameter.VAR_KEYWORD):
            yield f"{name} takes further arguments", parameter.kind.description
        elif parameter.default is parameter.empty:
            required.append(parameter.name)
        else:
            yield f"{name}({parameter.name}) defaults to", repr(parameter.default)
    yield f"{name} requires", ", ".join(required) or "nothing"


def of_class(name: str, kind: type[Any]) -> Iterator[tuple[str, str]]:
    yield name, "class"
    for base in kind.__mro__[1:-1]:
        if not base.__name__.startswith("_"):
            yield f"{name} is a {base.__name__}", "yes"
    own_classes = [base for base in kind.__mro__ if base.__module__.startswith(PACKAGE)]
    members = {member for base in own_classes for member in [*vars(base), *vars(base).get("__annotations__", {})]}
    for member in sorted(members):
        if member.startswith("_") and member not in IMPLICIT_METHODS:
            continue
        value = getattr(kind, member, None)
        if inspect.isfunction(value) or inspect.ismethod(value):
            yield from of_function(f"{name}.{member}", value)
        else:
            yield f"{name}.{member}", "attribute"


def describe(folder: str) -> dict[str, str]:
    sys.path.insert(0, folder)
    package = importlib.import_module(PACKAGE)
    facts = {"__version__": type(package.__version__).__name__}
    for name in package.__all__:
        value = getattr(package, name)
        facts.update(of_class(name, value) if inspect.isclass(value) else of_function(name, value))
    if importlib.util.find_spec(f"{PACKAGE}.testing"):
        facts.update(of_class("testing.Detector", importlib.import_module(f"{PACKAGE}.testing").Detector))
    return facts


if __name__ == "__main__":
    print(json.dumps(describe(sys.argv[1])))
