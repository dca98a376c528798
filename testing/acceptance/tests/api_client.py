"""Calls a service by operation id, validates each response against its OpenAPI document, and records examples."""

import contextlib
import json
import urllib.parse
import urllib.request

import jsonschema_rs
from network import PATIENCE_S, ROOT, bearer, get, request

JSON, BYTES, EVENTS = "application/json", "application/octet-stream", "text/event-stream"
# An example shows this much of a list, and of a text that is not JSON.
MAX_ITEMS, MAX_LINES = 2, 6
MAX_CHARACTERS = 1500
SECRETS = {"token", "secret", "master_key"}
# Compiled schemas, by service and schema.
VALIDATORS = {}


def operations(document):
    """Returns the operations by id, each with its method and path."""
    paths = document["paths"].items()
    return {it["operationId"]: {**it, "method": method, "path": path} for path, methods in paths for method, it in methods.items()}


def resolve(document, part):
    if "$ref" not in part:
        return part
    kind, name = part["$ref"].split("/")[-2:]
    return document["components"][kind][name]


def undocumented_fields(document, schemas, value):
    """Yields the fields that none of the schemas has. JSON Schema allows them, but a generated client lacks them."""
    parts = [resolve(document, it) for it in schemas]
    for part in parts:
        parts += [resolve(document, it) for key in ("allOf", "oneOf", "anyOf") for it in part.get(key, [])]
    if isinstance(value, list):
        for item in value:
            yield from undocumented_fields(document, [it["items"] for it in parts if it.get("items")], item)
    elif isinstance(value, dict):
        for name, field in value.items():
            found = [it.get("properties", {}).get(name, it.get("additionalProperties")) for it in parts]
            found = [it for it in found if isinstance(it, dict)]
            if not found and any("properties" in it for it in parts):
                yield name
            yield from (f"{name}.{it}" for it in undocumented_fields(document, found, field))


def mismatches(document, schema, value):
    key = document["info"]["title"], json.dumps(schema)
    if key not in VALIDATORS:
        VALIDATORS[key] = jsonschema_rs.Draft202012Validator({**schema, "components": {"schemas": document["components"]["schemas"]}})
    errors = [f"{it.instance_path}: {it.message[:300]}" for it in VALIDATORS[key].iter_errors(value)]
    return errors + [f"{it} is not documented" for it in set(undocumented_fields(document, [schema], value))]


class Api:
    """A service. A request is the document's example, except for the body and parameters that the caller gives."""

    def __init__(self, name, endpoint):
        self.name, self.url, self.headers = name, endpoint["url"], bearer(endpoint.get("token", "none"))
        self.document = get(f"{self.url}/openapi.json").json
        self.operations = operations(self.document)
        self.examples, self.faults, self.timeout = {}, [], PATIENCE_S

    def __call__(self, name, body=None, /, **parameters):
        status, value = self.send(name, body, **parameters)
        assert status < 300, (self.name, name, value)
        return value

    def example(self, name):
        """Returns the example of an operation's body."""
        contents = self.operations[name].get("requestBody", {}).get("content", {})
        return next((it["example"] for it in contents.values() if "example" in it), None)

    def required(self, name):
        return [it["name"] for it in self.operations[name].get("parameters", []) if it.get("required")]

    def send(self, name, body=None, /, **parameters):
        """Returns the status and the body of the response."""
        operation = self.operations[name]
        stated = {it["name"]: it["example"] for it in operation.get("parameters", []) if "example" in it}
        optional = [it for it in operation.get("parameters", []) if not it.get("required") and "examples" in it["schema"]]
        values = {it["name"]: it["schema"]["examples"][0] for it in optional} | stated | parameters
        in_headers = [it["name"] for it in operation.get("parameters", []) if it.get("required") and it["in"] == "header"]
        headers = self.headers | {it: values.pop(it) for it in in_headers}
        query = {key: json.dumps(it) if isinstance(it, bool) else it for key, it in values.items() if f"{{{key}}}" not in operation["path"]}
        url = f"{self.url}{operation['path'].format(**values)}?{urllib.parse.urlencode(query, doseq=True)}"
        sent = self.example(name) if body is None else body
        assert body or not isinstance(sent, dict) or "url" not in sent, f"{name} must not connect to the URL of its example"
        response = request(operation["method"].upper(), url, sent, headers, self.timeout)
        kind = response.headers.get("Content-Type", "").split(";")[0]
        value = response.json if kind.endswith("json") else response.body if kind == BYTES else response.text
        self.faults += [f"{self.name} {name} {response.status}: {it}" for it in self.check(operation, response.status, kind, value)]
        if response.status < 300:
            example = {"parameters": {key: it for key, it in parameters.items() if key in self.required(name) and key not in stated}}
            if isinstance(body, dict | list | str) and self.example(name) is None:
                example["request"] = {"text/plain" if isinstance(body, str) else JSON: body}
            if kind not in ("", BYTES):
                example["responses"] = with_unsent(operation, {status_key(operation, response.status): {kind: shorten(value)}})
            first = self.examples.setdefault(name, {key: it for key, it in example.items() if it})
            if "responses" in first:
                first["responses"] = example.get("responses", {}) | first["responses"]
        return response.status, value

    @contextlib.contextmanager
    def listening(self, name, /, **parameters):
        """Opens an event stream, and checks its first event at the end of the block."""
        operation = self.operations[name]
        opening = urllib.request.Request(self.url + operation["path"].format(**parameters), headers=self.headers)
        with urllib.request.urlopen(opening, timeout=PATIENCE_S) as stream:
            yield
            event = json.loads(next(line[5:] for line in stream if line.startswith(b"data:")))
        self.faults += [f"{self.name} {name}: {it}" for it in self.check(operation, 200, EVENTS, event)]
        self.examples[name] = {"responses": {"200": {EVENTS: event}}}

    def check(self, operation, status, kind, value):
        documented = operation["responses"].get(status_key(operation, status))
        if not documented:
            return ["the status is not documented"]
        contents = resolve(self.document, documented).get("content", {"": {}})
        if kind not in contents:
            return [f"the media type {kind!r} is not documented"]
        faults = [] if kind == BYTES else mismatches(self.document, contents[kind].get("schema", {}), value)
        if kind == "application/problem+json" and f"`{value['code']}`" not in documented["description"]:
            faults.append(f"the code {value['code']} is not documented ({value['detail']})")
        return faults

    def save_examples(self, folder, replaced):
        """Adds the examples that are missing, and replaces those that are named, are invalid or have an empty list."""
        file = ROOT / "openapi/examples" / f"{self.name}.json"
        saved = json.loads(file.read_text())
        for name, example in self.examples.items():
            old, operation = saved.get(name), self.operations[name]
            is_stated = any(it.get("example", []) != [] for it in operation["responses"].get("200", {}).get("content", {}).values())
            if old is None:
                is_needed = example and not (is_stated and operation["method"] == "get")
            else:
                is_needed = emptiness(example) < emptiness(old) or any(self.check(operation, *it) for it in responses(old))
            if is_needed or name in replaced:
                saved[name] = (old or {}) | example
        lines = [f"  {json.dumps(name)}: {json.dumps(it, ensure_ascii=False)}" for name, it in sorted(saved.items())]
        file.write_text("{\n" + ",\n".join(lines).replace(f"{folder}/data", ".synod") + "\n}\n")


def status_key(operation, status):
    """Returns the status if the operation lists it, or else its range, such as `2XX`."""
    return str(status) if str(status) in operation["responses"] else f"{str(status)[0]}XX"


def responses(example):
    return [(status, kind, value) for status, contents in example.get("responses", {}).items() for kind, value in contents.items()]


def emptiness(example):
    return sum(value == [] or isinstance(value, dict) and [] in value.values() for _, _, value in responses(example))


def with_unsent(operation, recorded):
    """Adds status 202, which a payment gets when its broadcast is undecided: the same body, in the state `unsent`."""
    if "202" in operation["responses"] and "202" not in recorded:
        [contents] = recorded.values()
        recorded["202"] = json.loads(json.dumps(contents).replace('"state": "pending"', '"state": "unsent"'))
    return recorded


def shorten(value, name=""):
    """Cuts long lists and texts, and masks secrets."""
    if isinstance(value, dict):
        return {key: shorten(it, key) for key, it in value.items()}
    if isinstance(value, list):
        is_numbers = all(isinstance(it, int | float) for it in value)
        return [shorten(it) for it in value[: 10 if is_numbers else MAX_ITEMS]]
    if isinstance(value, float):
        # How serde_json reads more digits depends on its features.
        return float(f"{value:.10g}")
    if not isinstance(value, str):
        return value
    if name in SECRETS:
        return value[:10] + "0" * len(value[10:])
    value = "".join(value.splitlines(keepends=True)[:MAX_LINES])
    return value if len(value) <= MAX_CHARACTERS else value[:200] + "..."
