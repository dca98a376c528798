"""Lists the commands, options, variables, routes and fields of a release: for test_surface.py."""

import json
import re
import subprocess
from collections.abc import Iterator

from network import ROOT
from programs import help_of
from test_surface import TRANSPARENT

PROGRAMS = ("synod", *(f"synod-{it}" for it in ("explorer", "miner", "node", "rpc", "validator", "wallet", "wallet-cold")))
SERVICES = ("control", "explorer", "lightning", "miner", "node", "validator", "wallet")


def of_command(command: str) -> Iterator[str]:
    text = help_of(command)
    if not text:
        return
    yield f"command {command}"
    yield from (f"option {command} {name}" for name in re.findall(r"^  (?:-\w, |    )(--[\w-]+)", text, re.M))
    yield from (f"variable {command} {name}" for name in re.findall(r"\[env: (\w+)=", text))
    for values in re.findall(r"\[possible values: ([\w, -]+)\]", text) + re.findall(r"^ +- ([\w-]+):", text, re.M):
        yield from (f"value {command} {name}" for name in values.split(", "))
    for name in re.findall(r"^  ([a-z][\w-]*)(?:  |$)", text, re.M):
        yield from of_command(f"{command} {name}")


def fields(schemas: dict, schema: dict, enclosing: tuple[str, ...] = ()) -> Iterator[str]:
    """The dotted names of a schema's fields. A schema that contains itself is listed once."""
    if (reference := schema.get("$ref")) and reference not in enclosing:
        yield from fields(schemas, schemas[reference.rsplit("/", 1)[1]], (*enclosing, reference))
    for name, field in schema.get("properties", {}).items():
        yield name
        yield from (f"{name}.{inner}" for inner in fields(schemas, field, enclosing))
    for parts in map(schema.get, TRANSPARENT):
        for part in parts if isinstance(parts, list) else [parts]:
            if isinstance(part, dict):
                yield from fields(schemas, part, enclosing)


def of_service(service: str, commit: str) -> Iterator[str]:
    document = json.loads(subprocess.check_output(["git", "show", f"{commit}:openapi/{service}.json"], cwd=ROOT))
    for path, methods in document["paths"].items():
        for method, operation in methods.items():
            route = f"{service} {method.upper()} {re.sub('{[^}]*}', '{}', path)}"
            yield f"route {route}"
            yield from (f"query {route} {it['name']}" for it in operation.get("parameters", []) if it["in"] == "query")
            bodies = [("answered", body) for status, body in operation["responses"].items() if status.startswith("2")]
            for kind, body in [("sent", operation.get("requestBody", {})), *bodies]:
                for content in body.get("content", {}).values():
                    yield from (f"{kind} {route} {name}" for name in fields(document["components"]["schemas"], content.get("schema", {})))


def lines(commit: str) -> list[str]:
    routes = {line for service in SERVICES for line in of_service(service, commit)}
    return sorted(routes | {line for name in PROGRAMS for line in of_command(name)})
