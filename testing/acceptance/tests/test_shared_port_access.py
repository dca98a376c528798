"""Who may use what under `synod up --listen`: every listener and route, from this machine and from another one."""

import contextlib
import http.client
import json
import os
import pathlib
import re
import socket
import subprocess
import urllib.parse

import pytest
import zmq
from api_client import operations
from network import PATIENCE_S, SOMEBODY, Network, Node, Process, bearer, get, post, program, request, wait_for
from two_machines import SERVER, two_machines

WRONG = "w" * 64
# What a visitor may send besides reads: searches, broadcasts, the faucet, and blocks, which every node validates.
VISITOR_WRITES = {
    "explorer": {"/api/scripthashes/sync", "/api/v1/prevouts", "/api/tx", "/api/txs/package", "/api/txs/test", "/faucet"},
    "node-1": {
        "/v1/mempool/lookup", "/v1/mempool/raw", "/v1/mempool/admit", "/v1/transactions", "/v1/transactions/package",
        "/v1/transactions/test", "/v1/blocks", "/v1/mining/submit", "/v1/evidence",
    },
}
# The reads that are not about the chain.
PRIVATE_READS = {
    "wallet": r"/v1/",
    "control": r"/(logs|doctor|endpoints)$",
    "explorer": r"/block-template",
    "node-1": r"^/v1/(peers|connections|duties|bans)",
}


@contextlib.contextmanager
def running(folder, *options):
    folder.mkdir(exist_ok=True)
    network = Network(folder, *options)
    try:
        yield network
    finally:
        assert network.stop() == 0


def http_services(endpoints):
    services = {name: endpoints[name]["url"] for name in ("explorer", "wallet", "control", "miner") if name in endpoints}
    return services | {it["name"]: it["url"] for it in endpoints["nodes"][:1] + endpoints["validators"][:1]}


def status_of(root, operation, token, has_effect):
    """Sends an operation's example, or a broken body with which nothing happens. It reads no body, since some never end."""
    given = {it["name"]: it.get("example", "1") for it in operation.get("parameters", []) if it.get("required")}
    path = re.sub(r"\{(\w+)\}", lambda it: urllib.parse.quote(str(given.pop(it[1])), safe=""), operation["path"])
    media_type, content = next(iter(operation.get("requestBody", {}).get("content", {"application/json": {}}).items()))
    body = None if operation["method"] == "get" else json.dumps(content.get("example", {})) if has_effect else "{"
    url = urllib.parse.urlsplit(root)
    with contextlib.closing(http.client.HTTPConnection(url.netloc, timeout=PATIENCE_S)) as connection:
        headers = {"Content-Type": media_type} | (bearer(token) if token else {})
        connection.request(operation["method"].upper(), f"{url.path}{path}?{urllib.parse.urlencode(given)}", body, headers)
        return connection.getresponse().status


def needs_token(service, operation):
    if operation["method"] != "get":
        return operation["path"] not in VISITOR_WRITES.get(service, ())
    return bool(operation.get("security") or re.search(PRIVATE_READS.get(service, "$^"), operation["path"]))


def faults_of(service, root, token, is_shared):
    for operation in operations(get(f"{root}/openapi.json").json).values():
        is_peer = operation["path"].startswith("/p2p/")
        if is_peer and not is_shared and not operation["path"].endswith("/handshake"):
            # They need the session of a handshake, or read the chain.
            continue
        # A request to add a node has no body to break.
        for sent in [None, WRONG] if operation["operationId"] == "addNetworkNode" else [None, WRONG, token]:
            is_allowed = not is_peer and (sent == token or not needs_token(service, operation))
            status = status_of(root, operation, sent, has_effect=not is_allowed)
            # A node lacks the test routes that are unsafe under its engine.
            is_absent = operation["path"].startswith("/dev/") and status in (404, 405)
            if not is_absent and (status in (401, 403)) == is_allowed or status in (421, 500):
                yield f"{root} {operation['method']} {operation['path']} with {sent}: {status}"


def listening():
    """The addresses of all listeners of this namespace."""
    rows = [line.split() for name in ("tcp", "tcp6") for line in pathlib.Path(f"/proc/thread-self/net/{name}").read_text().splitlines()]
    places = [row[1].split(":") for row in rows if row[3:4] == ["0A"]]
    return {(socket.inet_ntoa(bytes.fromhex(address)[::-1]), int(port, 16)) for address, port in places}


@pytest.mark.parametrize(("engine", "services"), [("pow", ".*"), ("dpos", "node-1|validator-1"), ("paxos", "node-1")])
def test_every_route_needs_the_token_from_everywhere_unless_it_is_for_visitors(tmp_path, engine, services):
    with two_machines() as on_laptop, running(tmp_path, "--test", "--engine", engine, "--listen", "0.0.0.0") as network:
        token, faults = network.endpoints["control"]["token"], []
        assert {it for it in listening() if it[0] != "127.0.0.1"} == {("0.0.0.0", port) for port in (9300, 9329, 9338)}
        for host, place in (None, contextlib.nullcontext), ("127.0.0.1", contextlib.nullcontext), (SERVER, on_laptop):
            with place():
                endpoints = get(f"http://{host}:9300/control/v1/endpoints", headers=bearer(token)).json if host else network.endpoints
                for service, root in http_services(endpoints).items():
                    if re.fullmatch(services, service):
                        faults += faults_of(service, root, token, is_shared=host is not None)
        assert faults == []


@pytest.fixture(scope="module")
def shared(tmp_path_factory):
    with two_machines() as on_laptop, running(tmp_path_factory.mktemp("shared"), "--test", "--listen", "0.0.0.0") as network:
        network.on_laptop, network.token = on_laptop, network.endpoints["control"]["token"]
        yield network


def test_the_forms_of_editors_and_operators_do_nothing_for_a_visitor_on_loopback(shared):
    height = get(f"{shared.api}/blocks/tip/height").text
    forms = {
        "/developer/mine": f"blocks=1&payout={SOMEBODY}", "/developer/webhooks": "url=http://127.0.0.1:9/",
        "/names": f"type=addr&ref={SOMEBODY}&name=Mallory", "/network/actions": "action=mine",
    }
    kind = {"Content-Type": "application/x-www-form-urlencoded"}
    for root in shared.pages, "http://127.0.0.1:9300":
        for path, form in forms.items():
            assert post(root + path, form, headers=kind).status in (401, 403, 422), root + path
    assert get(f"{shared.api}/blocks/tip/height").text == height
    assert "Mallory" not in get(f"{shared.pages}/names").text
    assert "127.0.0.1:9/" not in get(f"{shared.pages}/v1/webhooks", headers=bearer(shared.token)).text
    assert post(f"{shared.pages}/developer/mine", forms["/developer/mine"], headers=kind | bearer(shared.token)).status == 200
    assert int(get(f"{shared.api}/blocks/tip/height").text) == int(height) + 1


def test_json_rpc_needs_its_password_and_electrum_zmq_and_websockets_serve_a_visitor(shared):
    rpc = shared.endpoints["rpc"]

    def call(root, password):
        login = [] if password is None else ["--user", f"{rpc['user']}:{password}"]
        command = ["curl", "-s", "-o", os.devnull, "-w", "%{http_code}", *login, "-d", '{"method": "getblockcount"}', root]
        return subprocess.run(command, capture_output=True, text=True, timeout=PATIENCE_S).stdout

    passwords = [None, shared.token, rpc["password"]]
    assert [call(rpc["url"], it) for it in passwords] == ["401", "401", "200"]
    with shared.on_laptop():
        # bitcoin-cli has only a host and a port.
        for root in f"http://{SERVER}:9300/", f"http://{SERVER}:9300/services/rpc":
            assert [call(root, it) for it in passwords] == ["401", "401", "200"]
        assert get(f"http://{SERVER}:9300/rest/chaininfo.json").json["chain"] == "regtest"
        endpoints = get(f"http://{SERVER}:9300/control/v1/endpoints", headers=bearer(shared.token)).json
        assert (endpoints["electrum"], endpoints["zmq"]["hashblock"]) == (f"tcp://{SERVER}:9329", f"tcp://{SERVER}:9338")
        with socket.create_connection((SERVER, 9329), PATIENCE_S) as electrum:
            electrum.sendall(b'{"id": 1, "method": "blockchain.headers.subscribe", "params": []}\n')
            assert json.loads(electrum.makefile().readline())["result"]["height"] > 100
        with socket.create_connection((SERVER, 9300), PATIENCE_S) as web, web.makefile("rb") as received:
            upgrade = "Connection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\n"
            upgrade += "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ=="
            web.sendall(f"GET /api/v1/ws HTTP/1.1\r\nHost: {SERVER}:9300\r\n{upgrade}\r\n\r\n".encode())
            assert b" 101 " in received.readline()
            while received.readline().strip():
                pass
            # A masked ping gets a pong (RFC 6455, section 5.5).
            web.sendall(b"\x89\x82\0\0\0\0hi")
            assert received.read(4) == b"\x8a\x02hi"
        with zmq.Context() as context, context.socket(zmq.SUB) as blocks:
            blocks.subscribe("hashblock")
            blocks.connect(endpoints["zmq"]["hashblock"])
            # A subscription takes effect some time after the connection.
            mine = f"http://{SERVER}:9300/control/v1/mine"
            wait_for("a notification", lambda: post(mine, {"blocks": 1}, headers=bearer(shared.token)) and blocks.poll(200))


@pytest.mark.parametrize("path", [
    "/api/blocks/tip/height", "/control/v1/status", "/services/node-1/v1/chain", "/services/wallet/health/live",
    "/services/miner/v1/status", "/services/esplora/blocks/tip/height", "/rest/chaininfo.json",
])
def test_any_address_is_a_valid_host_and_a_name_needs_the_option(shared, path):
    for host in "203.0.113.7:49153", "[2001:db8::1]:9300", "localhost:1":
        assert get(f"http://127.0.0.1:9300{path}", headers={"Host": host}).status == 200, host
    refused = get(f"http://127.0.0.1:9300{path}", headers={"Host": "synod:9300"})
    assert refused.status == 421 and "--allowed-host" in refused.json["hint"]


def test_a_page_of_another_site_cannot_write_and_a_host_cannot_add_markup(shared):
    url, body = "http://127.0.0.1:9300/control/v1/mine", {"blocks": 1}
    assert post(url, body, headers=bearer(shared.token) | {"Origin": "http://other.example"}).status == 403
    assert post(url, body, headers=bearer(shared.token) | {"Origin": "http://127.0.0.1:9300"}).status == 200
    assert get("http://127.0.0.1:9300/network", headers={"Host": "127.0.0.1:<b>"}).status == 400


def refusals_of(node):
    peers = get(f"{node.url}/v1/peers", headers=bearer(node.token)).json["peers"]
    assert not any(it["is_connected"] for it in peers)
    return all(it.get("last_error") for it in peers) and [it["last_error"] for it in peers]


def test_without_the_option_no_outside_node_joins_at_any_port(shared, tmp_path):
    spec = tmp_path / "network.toml"
    spec.write_text(get("http://127.0.0.1:9300/control/v1/spec").text)
    for name, place, peers in [
        ("laptop", shared.on_laptop, [f"http://{SERVER}:9300"]),
        ("tunnel", contextlib.nullcontext, ["http://127.0.0.1:9300", shared.node()]),
    ]:
        with place():
            node = Node(tmp_path / name, spec, *(f"--peer={it}" for it in peers))
            try:
                errors = wait_for("the refusals", lambda node=node: refusals_of(node))
                assert len(errors) == len(peers) and all("--accept-peers" in it for it in errors)
                assert node.chain()["height"] == 0
            finally:
                node.stop()


@pytest.mark.parametrize("engine", ["pow", "pos", "raft"])
def test_a_laptop_joins_by_the_printed_commands(tmp_path, engine):
    options = ["--test", "--ports", "default", "--engine", engine, "--listen", "0.0.0.0", "--accept-peers", "--no-link"]
    options += ["--mine", "auto", "--slot-time", "1s"] if engine == "pos" else []
    laptop = tmp_path / "laptop"
    laptop.mkdir()
    (laptop / "password").write_text("correct horse battery staple")
    (laptop / "password").chmod(0o600)
    variables = {"PATH": os.path.dirname(program("synod")) + os.pathsep + os.environ["PATH"], "HOME": str(laptop)}
    with two_machines() as on_laptop, contextlib.ExitStack() as stack:
        up = Process([program("synod"), "up", "--data", str(tmp_path / "data"), *options], tmp_path / "up.log")
        stack.callback(up.stop)
        while "To join" not in (line := up.line()):
            assert line and "#key" not in line, (tmp_path / "up.log").read_text()
        assert up.line() == "\n"
        commands = "".join(iter(up.line, "\n"))
        assert ("synod-miner" in commands) == (engine == "pow")
        assert (tmp_path / "up.log").read_text().count("trusted networks") == 1
        token = bearer((tmp_path / "data/control.token").read_text().strip())
        control = "http://127.0.0.1:9300/control/v1"
        [block] = post(f"{control}/mine", {"blocks": 1}, headers=token).json["blocks"]
        with on_laptop(), open(laptop / "log", "w") as log:
            variables["SYNOD_WALLET_PASSWORD_FILE"] = str(laptop / "password")
            place = {"cwd": laptop, "env": variables, "stdout": log, "stderr": log}
            shell = subprocess.Popen(["sh", "-ec", commands + "wait"], start_new_session=True, **place)
            stack.callback(shell.wait)
            stack.callback(os.killpg, shell.pid, 9)
            wait_for("the laptop to have the chain", lambda: get(f"http://127.0.0.1:9330/v1/blocks/{block}").status == 200)
            # No command may send its requests, and the token, to a proxy.
            remote = variables | {"SYNOD_REMOTE_TOKEN": token["Authorization"].split()[1], "http_proxy": "http://127.0.0.1:1"}
            for command in ["block", "doctor"] if engine == "pow" else []:
                subprocess.run(["synod", command, "--remote", f"http://{SERVER}:9300"], env=remote, check=True, timeout=PATIENCE_S)
        # Its node listens at 127.0.0.1:9330 there, as the network's first one does here.
        refused = request("POST", f"{control}/lease", {}, token)
        assert (refused.status, refused.json["code"]) == (409, "outside-peer")
        if engine == "pow":
            height = get(f"http://127.0.0.1:9330/v1/blocks/{block}").json["height"]
            txid = post(f"{control}/faucet", {"address": SOMEBODY, "amount_sat": 50_000}, headers=token).json["txid"]
            # The network itself mines only on request.
            reached = post(f"{control}/wait", {"txid": txid, "timeout_ms": PATIENCE_S * 900}, headers=token)
            assert reached.status == 200 and reached.json["height"] > height, (laptop / "log").read_text()
