"""No port that reads JSON can be made to overflow its stack. The operations and their fields come from openapi/."""

import base64
import contextlib
import functools
import itertools
import json
import re
import socket
import struct
import subprocess
from urllib.parse import urlsplit

import pytest
from api_client import JSON, operations, resolve
from network import PATIENCE_S, ROOT, Network, Person, Process, bearer, free_port, get, post, program, request, wait_for

# serde_json parses the string of an object with this key as a new document, and counts its levels from 0 (RUSTSEC-2026-0650).
KEY = "$serde_json::private::RawValue"
# The levels of one such document. The rest of serde_json's 127 is for the request around it.
LEVELS = 120
# The longest line of Electrum. Routes that accept more, up to 1.5 GB, also get this much.
MAX_BYTES = 2 << 20
USUAL_BYTES = 1 << 20
WEBSOCKET_BYTES = 64 << 10
JSON_RPC_BYTES = 32 << 20
# There are hundreds of fields, so each gets only a few times what overflows a stack.
FIELD_BYTES = 64 << 10
HOLE = "the place of the nesting"
NETWORKS = {
    "pow": "--compat nigiri --nodes 1 --mine manual --wallet shop --wallet spare",
    "pos": "--engine pos --nodes 1 --validators 1 --mine manual --listen 127.0.0.1:0",
}


def arrays(max_bytes):
    return "[" * (max_bytes // 2) + "]" * (max_bytes // 2)


def objects(max_bytes):
    levels = (max_bytes - 1) // len('{"":}')
    return '{"":' * levels + "0" + "}" * levels


@functools.cache
def strings(max_bytes, key=KEY):
    """Arrays in a string in arrays in a string, and so on. Escapes by number make a quote grow by five bytes a string."""
    opening, closing, quote, size = [], [], '"', 1
    for depth in itertools.count():
        inner_key = key.replace("\\", "\\" + "u005c" * depth)
        before, after = f"{{{quote}{inner_key}{quote}:{quote}{'[' * LEVELS}", f"{']' * LEVELS}{quote}}}"
        size += len(before + after)
        if size > max_bytes:
            return "".join([*opening, "0", *reversed(closing)])
        opening.append(before)
        closing.append(after)
        quote = "\\" + "u005c" * depth + "u0022"


def strings_with_escaped_key(max_bytes):
    return strings(max_bytes, KEY.replace("$", "\\u0024"))


def one_string(_):
    """Twice the usual limit, which serde_json still accepts, and which the code behind it must survive."""
    return "[" * LEVELS + json.dumps({KEY: arrays(2 * LEVELS)}) + "]" * LEVELS


SHAPES = [arrays, objects, strings, strings_with_escaped_key, one_string]


def filled(template, nesting):
    return json.dumps(template).replace(json.dumps(HOLE), nesting).encode()


def messages(template, max_bytes):
    """Yields the template with each shape, as deep as fits."""
    for shape in SHAPES:
        yield filled(template, shape(max_bytes - len(filled(template, ""))))


@pytest.fixture(scope="module")
def running():
    networks = {}
    yield networks
    assert [it.stop() for it in networks.values()] == [0] * len(networks)


@pytest.fixture
def network(request, running, tmp_path_factory):
    """The network of an engine, which must outlive the test. If it does not, the next test gets a new one."""
    engine = getattr(request, "param", "pow")
    if engine not in running:
        running[engine] = Network(tmp_path_factory.mktemp(engine), *NETWORKS[engine].split())
    network = running.pop(engine)
    yield network
    try:
        assert get(f"{network.node()}/health/live").status == 200
    except OSError:
        with contextlib.suppress(subprocess.TimeoutExpired):
            network.process.child.wait(5)
        pytest.fail(f"exit code {network.process.kill()}: {(network.folder / 'up.log').read_text()[-500:]}")
    running[engine] = network


@contextlib.contextmanager
def signer(network, folder):
    """Yields the endpoint of a signer, which `synod up` does not start."""
    listen = f"127.0.0.1:{free_port()}"
    options = ["--data", folder / "keys", "--passphrase-file", folder / "password"]
    Person(folder, network).run("synod-validator", "key", "new", "--node", network.node(), *options)
    process = Process([program("synod-validator"), "signer", "--listen", listen, *options], folder / "signer.log")
    try:
        wait_for("the signer", lambda: get(f"http://{listen}/health/live").status == 200)
        yield {"url": f"http://{listen}", "token": (folder / "keys/token").read_text().strip()}
    finally:
        assert process.stop() == 0, (folder / "signer.log").read_text()


@pytest.fixture
def service(request, network, tmp_path):
    name = request.param
    if name == "signer":
        with signer(network, tmp_path) as endpoint:
            yield Service(network, name, endpoint)
    else:
        yield Service(network, name, network.endpoints.get(name) or network.endpoints[f"{name}s"][0])


# Lightning is not a part of the workspace's build.
SERVICES = sorted({it.stem for it in (ROOT / "openapi").glob("*.json")} - {"lightning"} | {"signer"})
each_service = pytest.mark.parametrize(
    ("service", "network"), [(it, "pos" if it in ("validator", "signer") else "pow") for it in SERVICES], indirect=True
)


class Service:
    """Sends requests with all that they need to get as far as the parser."""

    def __init__(self, network, name, endpoint):
        self.url = endpoint["url"]
        self.headers = bearer(endpoint.get("token", network.endpoints["control"]["token"])) | {"Content-Type": JSON}
        self.document = json.loads((ROOT / f"openapi/{name.replace('signer', 'validator')}.json").read_text())
        self.operations = {key: it for key, it in operations(self.document).items() if ("signer" in it["tags"]) == (name == "signer")}
        self.keys = itertools.count()
        if name == "node":
            hello = body_of(self.operations["shakeHands"])["example"] | {"chain_id": network.endpoints["chain_id"]}
            self.session = post(f"{self.url}/p2p/v1/handshake", hello).json["session"]

    def send(self, operation, body, **headers):
        parameters = {it["name"]: it for it in operation.get("parameters", [])}
        values = {name: it.get("example") for name, it in parameters.items()}
        # Whatever a journal accepts must not keep later requests to the shop from being read.
        path = operation["path"].replace("/test-wallets/{name}", "/test-wallets/spare").replace("/wallets/{name}", "/wallets/shop")
        path = path.format(**values)
        headers |= {name: values[name] for name, it in parameters.items() if it["in"] == "header" and it.get("required")}
        if "Idempotency-Key" in parameters:
            headers["Idempotency-Key"] = f"nested-{next(self.keys)}"
        if path.startswith("/p2p/"):
            headers["x-synod-session"] = self.session
        return request(operation["method"].upper(), self.url + path, body, self.headers | headers)

    def send_deepest(self, operation, shape):
        """Fills the route's limit, which a refusal names unless it is the usual one."""
        answer = self.send(operation, shape(MAX_BYTES if "requestBody" in operation else USUAL_BYTES).encode())
        if answer.status != 413:
            return answer
        return self.send(operation, shape(answer.json["limit"] if is_problem(answer) else USUAL_BYTES).encode())

    def fields(self, schema, example, seen=()):
        """Yields the example with a hole at each place of the schema, and whether a string belongs there."""
        if schema.get("$ref") in seen:
            return
        seen += (schema["$ref"],) if "$ref" in schema else ()
        schema = resolve(self.document, schema)
        parts = [it for key in ("allOf", "oneOf", "anyOf") for it in schema.get(key, [])]
        for part in parts:
            yield from self.fields(part, example, seen)
        known = example if isinstance(example, dict) else {}
        properties = dict(schema.get("properties", {}))
        if isinstance(schema.get("additionalProperties"), dict):
            properties[next(iter(known), "any")] = schema["additionalProperties"]
        for name, field in properties.items():
            yield from ((known | {name: it}, is_text) for it, is_text in self.fields(field, known.get(name), seen))
        if schema.get("items", False) is not False:
            first = example[0] if isinstance(example, list) and example else None
            yield from (([it], is_text) for it, is_text in self.fields(schema["items"], first, seen))
        elif not parts and not properties:
            kind = schema.get("type", "object")
            if "object" in kind:
                yield {"any": HOLE}, False
            elif "string" in kind:
                yield HOLE, True


def body_of(operation):
    return operation.get("requestBody", {}).get("content", {}).get(JSON)


def is_problem(answer):
    return answer.headers["Content-Type"] == "application/problem+json"


@each_service
def test_every_write_refuses_the_deepest_body(service):
    for name, operation in service.operations.items():
        # A route without a body parses one too, to see whether it is empty.
        kinds = operation.get("requestBody", {}).get("content", [JSON])
        if operation["method"] != "get" and any("json" in it for it in kinds):
            for shape in arrays, strings:
                answer = service.send_deepest(operation, shape)
                assert answer.status in (400, 422), (name, shape.__name__, answer.text[:300])


@each_service
def test_every_field_survives_nesting_as_its_value_or_in_its_text(service):
    for name, operation in service.operations.items():
        # These would open a device.
        if not (body := body_of(operation)) or "/signers/" in operation["path"]:
            continue
        # An example's URL must not be called.
        example = None if "://" in json.dumps(body["example"]) else body["example"]
        for template, is_text in service.fields(body["schema"], example):
            for shape in (arrays, strings) if is_text else SHAPES:
                nesting = shape(FIELD_BYTES)
                answer = service.send(operation, filled(template, json.dumps(nesting) if is_text else nesting))
                # A label may be any text, and a free-form field anything that the parser accepts.
                is_valid = (is_text or shape is one_string) and answer.status not in (401, 403, 429, 500)
                assert is_valid or answer.status in (400, 422), (name, template, shape.__name__, answer.text[:300])


@each_service
def test_a_read_refuses_the_deepest_body(service):
    read = next(it for it in service.operations.values() if it["method"] == "get" and re.match(r"(/control)?/v1/[a-z]+$", it["path"]))
    for body in messages(HOLE, USUAL_BYTES):
        assert service.send(read, body).status == 400


@pytest.mark.parametrize(("path", "template"), [("", {"name": "new", "definition": HOLE}), ("/shop/sweep", {"keys": HOLE})])
def test_the_wallet_service_refuses_nesting_in_a_file_that_a_field_holds(path, template, network):
    wallet = network.endpoints["wallet"]
    for shape in SHAPES:
        body = filled(template, json.dumps(shape(USUAL_BYTES // 2)))
        answer = post(f"{wallet['url']}/v1/wallets{path}", body, headers=bearer(wallet["token"]) | {"Content-Type": JSON})
        assert answer.status == 422, answer.text[:300]


@pytest.mark.parametrize("path", ["/txs/package", "/txs/test", "/scripthashes/sync"])
def test_the_port_with_esplora_at_its_root_refuses_the_deepest_body(path, network):
    for body in messages(HOLE, USUAL_BYTES):
        assert post(network.esplora_root + path, body, headers={"Content-Type": JSON}).status in (400, 422)


@pytest.mark.parametrize("template", [HOLE, {"address": HOLE}, {"unknown": HOLE}])
def test_nigiris_faucet_refuses_the_deepest_body(template, network):
    for body in messages(template, MAX_BYTES):
        assert post(f"{network.endpoints['nigiri']}/faucet", body, headers={"Idempotency-Key": "nested"}).status == 400


@pytest.mark.parametrize("network", ["pos"], indirect=True)
@pytest.mark.parametrize("path", ["/faucet", "/control/v1/mine", "/services/wallet/v1/wallets", "/services/node-1/dev/v1/slot"])
def test_the_shared_port_refuses_the_deepest_body(path, network):
    headers = bearer(network.endpoints["control"]["token"]) | {"Content-Type": JSON, "Idempotency-Key": "nested"}
    for body in messages(HOLE, USUAL_BYTES):
        assert post(network.endpoints["shared_url"] + path, body, headers=headers).status in (400, 422)


def call(network, body):
    rpc = network.endpoints["rpc"]
    login = base64.b64encode(f"{rpc['user']}:{rpc['password']}".encode()).decode()
    return post(f"{rpc['url'].rstrip('/')}/wallet/till", body, headers={"Authorization": f"Basic {login}"})


def test_json_rpc_refuses_the_deepest_request(network):
    """Its parser has no limit on depth, because it keeps parameters as text."""
    assert call(network, filled({"method": "getblock", "params": HOLE}, arrays(JSON_RPC_BYTES - 100))).json["error"]["code"] == -3
    for template in [HOLE], {"method": HOLE}, {"method": "getblock", "params": [HOLE]}:
        for body in messages(template, MAX_BYTES):
            answer = call(network, body).json
            assert (answer[0] if isinstance(answer, list) else answer)["error"]


def test_every_json_rpc_method_refuses_nesting_in_its_parameters(network):
    assert call(network, {"method": "createwallet", "params": ["till"]}).json["error"] is None
    usages = [it.split() for it in call(network, {"method": "help"}).json["result"].splitlines() if it and not it.startswith("==")]
    assert len(usages) > 100 and call(network, {"method": "getbalance"}).json["error"] is None
    for method, *words in usages:
        parameters = [HOLE for it in words if it not in "()"]
        if parameters and method != "stop":
            for shape in arrays, strings:
                answer = call(network, filled({"method": method, "params": parameters}, shape(FIELD_BYTES)))
                assert answer.json["error"], (method, shape.__name__)


def connect(url):
    return socket.create_connection((urlsplit(url).hostname, urlsplit(url).port), PATIENCE_S)


@pytest.mark.parametrize("template", [[HOLE], {"id": HOLE}, {"id": 1, "method": "blockchain.transaction.get", "params": [HOLE]}])
def test_electrum_refuses_the_deepest_line(template, network):
    for line in messages(template, MAX_BYTES):
        with connect(network.endpoints["electrum"]) as connection, connection.makefile("rb") as received:
            connection.sendall(line + b"\n")
            assert b'"error":{"code":-32' in received.readline()


@pytest.mark.parametrize("field", ["track-rbf", "track-addresses", "data", "unknown"])
def test_the_websocket_refuses_the_deepest_message(field, network):
    upgrade = f"Connection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: {'A' * 22}==\r\n"
    with connect(network.pages) as connection, connection.makefile("rb") as received:
        connection.sendall(f"GET /api/v1/ws HTTP/1.1\r\nHost: localhost\r\n{upgrade}\r\n".encode())
        assert b" 101 " in received.readline()
        while received.readline().strip():
            pass
        # Where the nesting is ignored, the invalid id that follows it causes the error.
        for message in messages({field: HOLE, "track-tx": "none"}, WEBSOCKET_BYTES - 1):
            # A text frame with a length of 16 bits and a mask of zeros (RFC 6455, section 5.2).
            connection.sendall(struct.pack(">BBHI", 0x81, 0xFE, len(message), 0) + message)
            kind, length = received.read(2)
            assert kind == 0x81 and json.loads(received.read(length))["error"]
