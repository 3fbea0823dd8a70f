"""The keys and types of JSON values, as facts: `.nodes[].phi = number`."""
from collections.abc import Iterator, Mapping
from typing import Any

from .facts import Facts

TYPES = {dict: "object", list: "array", str: "string", bool: "boolean", int: "number", float: "number", type(None): "null"}


def has(value: Any, wanted: Mapping[str, object]) -> bool:
    """A type stands for any value of it."""
    return isinstance(value, dict) and all(field in (value.get(key), type(value.get(key))) for key, field in wanted.items())


def paths(value: Any, path: str = "") -> Iterator[tuple[str, str]]:
    yield path or ".", TYPES[type(value)]
    if isinstance(value, list):
        for element in value:
            yield from paths(element, path + "[]")
    elif isinstance(value, dict):
        # Which events a list has depends on chance. Their fields are noted where a script waits for each one.
        is_listed_event = bool(path) and {"kind", "sequence", "explanation"} <= value.keys()
        if is_listed_event and value["kind"] != "transition":
            return
        for key, field in value.items():
            yield from paths(None if is_listed_event and isinstance(field, dict) else field, f"{path}.{key}")


def of(section: str, value: Any) -> Facts:
    facts: Facts = {}
    for path, kind in paths(value):
        facts[section, path] = either(facts.get((section, path), kind), kind)
    return facts


def either(one: str, other: str) -> str:
    """Null says nothing about a type, so it stands only for a key that never had a value."""
    return "|".join(sorted({*one.split("|"), *other.split("|")} - {"null"})) or "null"


def merged(known: Facts, new: Facts) -> Facts:
    """The new facts, with the types that are known of them."""
    return {key: either(known.get(key, kind), kind) for key, kind in new.items()}


def keeps(released: str, present: str) -> bool:
    return released in ("null", present)


def common(runs: list[Facts]) -> Facts:
    """The keys that all runs have, with the type on which they agree."""
    return {
        key: kind if all(run[key] == kind for run in runs) else "null"
        for key, kind in runs[0].items() if all(key in run for run in runs)}
