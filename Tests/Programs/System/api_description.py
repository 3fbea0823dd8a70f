"""Compares answers, and the keys of their Swift types, with `openapi.yaml`.

The published description allows further fields, so that clients survive later versions. Here, a field that it does not name is an error.
"""
import functools
import re
import urllib.parse

import pytest
from programs import ROOT
from swift_source import pieces
from swift_types import parts

REASON = "needs jsonschema and PyYAML: run tools/setup --all-tests"
jsonschema = pytest.importorskip("jsonschema", reason=REASON)
yaml = pytest.importorskip("yaml", reason=REASON)

FILE = ROOT / "Sources/Services/DetectorHTTP/Page/openapi.yaml"


def objects(value):
    """All objects in a JSON value, at any depth."""
    if isinstance(value, dict):
        yield value
        value = list(value.values())
    if isinstance(value, list):
        for item in value:
            yield from objects(item)


class Description:
    def __init__(self):
        self.document = yaml.safe_load(FILE.read_text())
        self.operations = {}
        for path, item in self.document["paths"].items():
            base = item.get("servers", self.document["servers"])[0]["url"].rstrip("/")
            for method in item.keys() - {"servers", "parameters"}:
                self.operations[method.upper(), base + path] = item[method]
        self.exercised = set()
        self.validators = {}

    def resolved(self, part):
        """A part of the document, or the part that it refers to."""
        if "$ref" not in part:
            return part
        return self.resolved(functools.reduce(dict.__getitem__, part["$ref"].split("/")[1:], self.document))

    def closed(self, schema):
        """The same schema without references, in which no object allows fields that it does not name."""
        schema = dict(self.resolved(schema))
        if "properties" in schema:
            schema["properties"] = {name: self.closed(field) for name, field in schema["properties"].items()}
        for key in schema.keys() & {"items", "additionalProperties"}:
            schema[key] = self.closed(schema[key])
        for key in schema.keys() & {"anyOf", "prefixItems"}:
            schema[key] = [self.closed(each) for each in schema[key]]
        return schema if "anyOf" in schema else {"additionalProperties": False, **schema}

    def operation(self, method, url):
        path = urllib.parse.urlsplit(url).path
        found = [key for key in self.operations if key[0] == method and re.fullmatch(re.sub(r"\{\w+\}", "[^/]+", key[1]), path)]
        assert found, f"{method} {path} is not described"
        return found[0]

    def media(self, method, url, status, content_type):
        """What describes the body of an answer. A range of statuses, or the default, counts only for those that its text names."""
        key = self.operation(method, url)
        responses = self.operations[key]["responses"]
        name = next(name for name in (str(status), f"{status // 100}XX", "default") if name in responses)
        response = self.resolved(responses[name])
        assert name == str(status) or str(status) in response["description"], f"status {status} of {key} is not described"
        assert content_type in response["content"], f"{content_type} of {key} with status {status} is not described"
        if status < 300:
            self.exercised.add(key)
        return response["content"][content_type]

    def validate(self, value, schema, what):
        if id(schema) not in self.validators:
            self.validators[id(schema)] = jsonschema.Draft202012Validator(self.closed(schema))
        errors = [cause for error in self.validators[id(schema)].iter_errors(value) for cause in error.context or [error]]
        assert not errors, "\n".join([what, *sorted({f"{error.json_path}: {error.message}" for error in errors})])


def encoded_keys(file):
    """The name of each type in a Swift file that is written as a JSON object, and its keys."""
    text = "".join(piece if kind != "comment" else "" for kind, piece in pieces(file.read_text()))
    code = "".join(piece if kind == "code" else "\n" * piece.count("\n") for kind, piece in pieces(text))
    lines = text.splitlines()
    all_parts = parts(code)
    names = {part.name for part in all_parts}
    for part in all_parts:
        declaration = lines[part.first_line - 1]
        body = "\n".join(lines[part.first_line - 1:][:part.lines])
        if re.search(r"enum .*\bCodingKey\b", declaration):
            cases = body[body.index("{") + 1:body.index("}")].replace("case ", " ")
            yield part.name.rpartition(".")[0], {key or name for name, key in re.findall(r'(\w+)(?: = "(\w+)")?', cases)}
        elif re.search(r"\bJSONObject\b", declaration) and part.is_extension:
            yield part.name, set(re.findall(r'fields\.(?:field|constant)\("(\w+)"', body))
        elif re.search(r"struct .*\b(Codable|Encodable)\b.*\{", declaration) and f"{part.name}.CodingKeys" not in names:
            yield part.name, set(part.stored_properties)
