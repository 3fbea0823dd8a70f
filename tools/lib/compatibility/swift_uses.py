"""Turns the symbol graph of a module into lines of Swift. Each compiles only while one declaration stays as it is."""
import re
from collections.abc import Iterator
from typing import Any

# Each line is a function named `use`. `exactly` rules out conversions, such as that to an optional.
PRELUDE = "func exactly<Value>(_: inout Value, _: Value.Type) {}\n"
TYPES = {"struct", "class", "enum", "actor", "protocol", "typealias"}


def split(text: str) -> list[str]:
    """At the commas outside of brackets."""
    parts, depth = [""], 0
    for token in re.findall(r'"[^"]*"|->|.', text):
        depth += (token in ("(", "[", "<")) - (token in (")", "]", ">"))
        if token == "," and depth == 0:
            parts.append("")
        else:
            parts[-1] += token
    return [part.strip() for part in parts if part]


def around_parameters(declaration: str) -> tuple[str, list[str], str]:
    """What precedes the list of parameters, the list, and what follows it."""
    start, depth = declaration.index("("), 0
    for end in range(start, len(declaration)):
        depth += (declaration[end] == "(") - (declaration[end] == ")")
        if depth == 0:
            break
    return declaration[:start], split(declaration[start + 1:end]), declaration[end + 1:]


def function(parameters: str, effects: str, expression: str, result: str, constraints: str = "") -> str:
    """With the effects of the declaration, so that a new one does not compile."""
    marks = "try " * ("throws" in effects) + "await " * ("async" in effects)
    signature = " ".join(filter(None, [f"func use{parameters}", effects, constraints and f"where {constraints}"]))
    return f"{signature} {{ var r = {marks}{expression}; exactly(&r, ({result}).self) }}"


def calls(kind: str, owner: str, name: str, declaration: str) -> Iterator[tuple[str, str]]:
    """A call with all arguments, and one without those that have defaults."""
    head, parameters, tail = around_parameters(declaration)
    tail, _, constraints = tail.partition(" where ")
    effects, _, result = re.sub(r"\{.*", "", tail).partition("->")
    effects = effects.replace("rethrows", "throws").strip()
    result = owner + "?" * ("init?" in head) if kind in ("init", "enum.case") else result.strip() or "Void"
    generics = "" if kind == "func.op" else "".join(re.findall(r"<.*>", head))
    declared, arguments = [], []
    for number, parameter in enumerate(parameters):
        names, _, rest = parameter.partition(": ") if re.match(r"\w+( \w+)?: ", parameter) else ("_", "", parameter)
        annotation, has_default, _ = rest.partition(" = ")
        label = names.split()[0] if kind != "subscript" or " " in names else "_"
        declared.append(f"a{number}: {annotation.removesuffix('...')}")
        arguments.append((f"{label}: " * (label != "_") + "&" * annotation.startswith("inout") + f"a{number}", has_default))
    if kind in ("method", "subscript"):
        declared.insert(0, f"value: {'inout ' * ('mutating' in head)}{owner}")
    base = name.partition("(")[0]
    callee = {"init": owner, "func": base, "method": f"value.{base}"}.get(kind, f"{owner}.{base}")
    forms = {", ".join(argument for argument, has_default in arguments if not has_default): " with defaults"}
    forms[", ".join(argument for argument, _ in arguments)] = ""
    for listed, variant in forms.items():
        call = {"func.op": f"a0 {base} a1", "subscript": f"value[{listed}]"}.get(kind, f"{callee}({listed})")
        yield variant + " async" * ("async" in effects), function(f"{generics}({', '.join(declared)})", effects, call, result, constraints)


def uses_of(symbol: Any, cases: list[str]) -> Iterator[tuple[str, str]]:
    """Lines for one symbol, each with a few words that say which use it is. The first is the plain use."""
    kind, path = symbol["kind"]["identifier"].removeprefix("swift."), symbol["pathComponents"]
    owner, name = ".".join(path[:-1]), path[-1]
    declaration = "".join(fragment["spelling"] for fragment in symbol["declarationFragments"])
    declaration = re.sub(r"\bSelf\b", owner, re.sub(r"^(@\w+(\(.*?\))? )+", "", " ".join(declaration.split())))
    if kind in TYPES:
        whole = ".".join(path)
        yield "", f"func use() {{ typealias Named = {whole} }}"
        if cases:
            yield " has no other case", f"func use(value: {whole}) {{ switch value {{ {'; '.join(f'case .{case}: break' for case in cases)} }} }}"
    elif kind in ("property", "type.property", "var") or (kind == "enum.case" and "(" not in declaration):
        annotation = owner if kind == "enum.case" else declaration.partition(": ")[2].partition(" {")[0]
        place = {"property": f"value.{name}", "var": name}.get(kind, f"{owner}.{name}")
        getter = declaration.partition(" {")[2]
        parameter = f"value: {'inout ' * ('mutating get' in getter)}{owner}" * (kind == "property")
        yield "", function(f"({parameter})", " ".join(re.findall("async|throws", getter)), place, annotation)
        if kind == "property":
            yield " can be set", f"func use(value: inout {owner}, new: {annotation}) {{ {place} = new }}"
    elif "(" in declaration:
        yield from calls(kind, owner, name, declaration)


def uses(graphs: list[Any]) -> dict[str, str]:
    """Lines by what they use. Not all compile: a property may be constant, or a protocol not public."""
    symbols = {symbol["identifier"]["precise"]: symbol for graph in graphs for symbol in graph["symbols"]}
    names = {key: ".".join(symbol["pathComponents"]) for key, symbol in symbols.items()}
    found: dict[str, str] = {}
    for key, symbol in sorted(symbols.items()):
        cases = sorted(
            other["pathComponents"][-1].partition("(")[0] for other in symbols.values()
            if other["kind"]["identifier"] == "swift.enum.case" and other["pathComponents"][:-1] == symbol["pathComponents"])
        for variant, line in uses_of(symbol, cases):
            thing = names[key] + variant
            while thing in found:
                thing += "'"  # an overload
            found[thing] = line
    for relation in (relation for graph in graphs for relation in graph["relationships"] if relation["kind"] == "conformsTo"):
        protocol = names.get(relation["target"]) or relation.get("targetFallback", "").partition(".")[2]
        if relation["source"] in names and protocol not in ("", "SendableMetatype", "Copyable", "Escapable"):
            found[f"{names[relation['source']]} is {protocol}"] = f"func use(value: {names[relation['source']]}) -> some {protocol} {{ value }}"
    return found
