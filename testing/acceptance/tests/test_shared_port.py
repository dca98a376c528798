"""A network of `synod up --listen` behind a mapped port: its links, the commands, the lease and the given secrets."""

import base64
import json
import os
import re
import shlex
import socket
import subprocess
import time
from urllib.parse import urlsplit

import pytest
from api_client import mismatches, operations
from network import PATIENCE_S, SOMEBODY, Network, bearer, get, post, program, request, wait_for
from synod_client import ControlError, Wallet
from two_machines import mapped

FIRST, SECOND = "1" * 32, "2" * 32


def synod(line, folder, code=0, **variables):
    own = {name: value for name, value in os.environ.items() if not name.startswith("SYNOD_")}
    options = {"cwd": folder, "env": own | {"HOME": str(folder)} | variables, "stdin": subprocess.DEVNULL}
    done = subprocess.run([program("synod"), *shlex.split(line)], capture_output=True, text=True, timeout=PATIENCE_S, **options)
    assert done.returncode == code, (line, done.stdout, done.stderr)
    return done.stdout if code == 0 else done.stderr


@pytest.fixture(scope="module")
def network(tmp_path_factory):
    options = ["--test", "--listen", "127.0.0.1:0", "--wallet", "shop=1btc", "--ticker", "EUR"]
    network = Network(tmp_path_factory.mktemp("shared"), *options)
    with mapped(network.endpoints["shared_url"]) as network.url:
        network.token = network.endpoints["control"]["token"]
        yield network
    assert network.stop() == 0


def control(network, method, path, body=None):
    """Calls the control API, and checks the response against its document."""
    response = request(method, f"{network.url}/control/v1/{path}", body, bearer(network.token))
    document = get(f"{network.url}/services/control/openapi.json").json
    matches = [it for it in operations(document).values() if re.fullmatch(re.sub(r"\{\w+\}", "[^/]+", it["path"]), f"/control/v1/{path}")]
    [operation] = [it for it in matches if it["method"] == method.lower()]
    if response.status == 200:
        assert mismatches(document, operation["responses"]["200"]["content"]["application/json"]["schema"], response.json) == []
    return response


def test_every_link_leads_to_the_port_that_the_caller_uses(network):
    endpoints = control(network, "GET", "endpoints")
    assert endpoints.json["wallet"]["url"] == f"{network.url}/services/wallet"
    paths = ["control/v1/status", "control/v1/nodes", "network", "v1/network", "reorgs", "tips.csv", "services/miner/v1/status"]
    for text in [endpoints.text, *(get(f"{network.url}/{it}").text for it in paths)]:
        assert set(re.findall(r"http://127\.0\.0\.1:\d+", text)) <= {network.url}, text
    for service in control(network, "GET", "status").json["services"]:
        root = service["url"]
        assert get(f"{root}/health/ready").status == 200
        prefix = root.removeprefix(network.url)
        # The reference must describe and call this service, not the explorer at the root.
        assert get(f"{root}/docs").status == 200
        assert f'"url": "{prefix}/openapi.json"' in get(f"{root}/docs/swagger-initializer.js").text
        assert get(f"{root}/openapi.json").json["servers"][0]["url"] == f"{prefix}/"
        assert get(root, headers={"Accept": "application/json"}).json["documentation"][0]["url"] == f"{prefix}/docs/"
    unknown = get(f"{network.url}/services/node-9/v1/chain")
    assert unknown.status == 404 and "node-3" in unknown.json["hint"]


def test_the_commands_that_only_call_rest_work_without_the_networks_files(network, tmp_path):
    variables = {"SYNOD_REMOTE": network.url + "/", "SYNOD_REMOTE_TOKEN": network.token, "SYNOD_DATA": str(tmp_path / "stale")}

    def run(line, code=0):
        return synod(line, tmp_path, code, **variables)

    def data(line):
        return json.loads(run(f"{line} --json"))["data"]

    run("snapshot save before-commands")
    height = data("status")["services"][0]["height"]
    txid = run("faucet shop 0.5EUR").strip()
    run(f"wait --tx {txid[:12]} --conf 0")
    assert txid in run("mempool")
    run("mine 2")
    assert data(f"wait --tx {txid}")["height"] == height + 1
    assert 50_000_000 in [it["value"] for it in get(f"{network.url}/api/tx/{txid}").json["vout"]]
    assert "EUR" in run(f"tx {txid}")
    assert network.control.wallet("shop").balance()["total_sat"] == 150_000_000
    assert data(f"reorg --depth 2 --drop {txid}")["unconfirmed"] == [txid]
    for line in [f"tx drop {txid}", "block", f"balance {SOMEBODY}", "fees set 5", "time freeze", "time advance 1h", "time reset"]:
        run(line)
    assert data("node add")["nodes"][-1]["url"] == f"{network.url}/services/node-4"
    for line in ["node stop node-2", "status", "node start node-2", "net partition node-1/node-2", "net heal", "wait --synced"]:
        run(line)
    exported = data("env")
    assert exported["SYNOD_EXPLORER"] == f"{network.url}/api" and "SYNOD_DATA" not in exported
    # These would select a network for other commands, or for a test's fixture.
    assert not {"SYNOD_REMOTE", "SYNOD_REMOTE_TOKEN", "SYNOD_TEST_NETWORK", "SYNOD_UP_TOKEN", "SYNOD_UP_RPC_PASSWORD"} & exported.keys()
    for line in ["down", "down --delete", "logs", "wallet -w shop balance", "balance shop"]:
        assert "network's machine" in run(line, 5)
    assert "no network is running" in run("status --data elsewhere", 3)
    run("snapshot revert before-commands")
    assert data("status")["services"][0]["height"] == height


def test_a_wrong_url_or_token_names_its_cause(network, tmp_path):
    for url, token, code, cause in [
        (network.url, "", 2, "SYNOD_REMOTE_TOKEN"),
        (network.url, FIRST, 5, "another token"),
        (network.url.removeprefix("http://"), network.token, 2, "is not a URL"),
        (f"{network.url}/api", network.token, 3, "no network responds"),
    ]:
        assert cause in synod(f"status --remote {url}", tmp_path, code, SYNOD_REMOTE_TOKEN=token, SYNOD_TOKEN=network.token)


def test_each_lease_finds_the_same_network_and_excludes_a_second_test(network):
    def take(*options, **more):
        return control(network, "POST", "lease", {"options": options, **more})

    def state():
        snapshots = [it.name for it in network.control.snapshots()]
        return get(f"{network.api}/blocks/tip/hash").text, [it.state for it in network.control.nodes()], snapshots

    for options in ["--engine", "raft"], ["--wallet", "shop=2btc"], ["--nodes=1"], ["--no-fees"]:
        refused = take(*options)
        assert refused.json["code"] == "options-differ" and options[0].split("=")[0] in refused.json["detail"]
    assert take("--knots").status == take(ttl_ms=999).status == take(ttl_ms=600_001).status == 422
    first = take("--test", "--engine=pow", "--nodes", "3", "--wallet", "shop=1btc", ttl_ms=600_000).json["id"]
    start = state()
    pay = {"headers": bearer(network.token) | {"Idempotency-Key": "the-same-in-each-test"}, "body": {"blocks": 1, "to": SOMEBODY}}
    post(f"{network.url}/control/v1/mine", **pay)
    network.control.save_snapshot("of-the-test")
    network.control.set_node("node-2", "stopped")
    assert take().json["code"] == control(network, "DELETE", "snapshots/before-first-lease").json["code"] == "leased"
    assert control(network, "PUT", f"lease/{first}").json == {"id": first, "ttl_ms": 600_000}
    assert control(network, "DELETE", f"lease/{first}").status == 204
    second = take(ttl_ms=1000).json["id"]
    assert state() == start
    post(f"{network.url}/control/v1/mine", **pay)
    assert state() != start
    # A test that is killed releases nothing.
    time.sleep(1)
    third = take().json["id"]
    assert control(network, "PUT", f"lease/{second}").json["code"] == "lease-lost"
    assert control(network, "DELETE", f"lease/{third}").status == 204


def test_the_first_lease_of_each_start_keeps_what_was_set_up_and_faults_are_refused(tmp_path):
    def lease(*options):
        network = Network(tmp_path, "--test", "--no-ephemeral", "--nodes", "2", *options)
        try:
            [block] = network.mine()
            ends = network.endpoints["control"]
            taken = post(f"{ends['url']}/control/v1/lease", {}, headers=bearer(ends["token"]))
            assert get(f"{network.node()}/v1/chain").json["best_block_hash"] == block
            return taken
        finally:
            network.stop()

    assert lease().status == lease().status == 200
    (tmp_path / "slow.toml").write_text('faults.delay.node-2 = "1ms"')
    assert "[faults]" in lease("--config", str(tmp_path / "slow.toml")).json["detail"]


def test_a_wait_ends_when_the_remote_network_stops_and_health_means_that_the_faucet_can_pay(tmp_path):
    network = Network(tmp_path, "--test", "--nodes", "1", "--listen", "127.0.0.1:0")
    url, token = network.endpoints["shared_url"], network.endpoints["control"]["token"]
    try:
        synod(f"health {url}", tmp_path)
        network.control.set_node("node-1", "stopped")
        wait_for("the check to fail", lambda: get(f"{url}/health/ready").status == 503)
        assert get(f"{url}/health/live").status == 200
        assert get(f"{url}/services/node-1/v1/chain").json["code"] == "unreachable"
        network.control.set_node("node-1", "running")
        command = [program("synod"), "wait", "--height", "9999", "--remote", url]
        waiting = subprocess.Popen(command, env=os.environ | {"SYNOD_REMOTE_TOKEN": token}, stderr=subprocess.PIPE, text=True)
        assert "still waiting" in waiting.stderr.readline()
    finally:
        assert network.stop() == 0
    assert f"the network at {url} was stopped" in waiting.communicate(timeout=PATIENCE_S)[1] and waiting.returncode == 3


def test_a_given_token_replaces_the_previous_one_also_in_snapshots_and_listen_holds_for_one_start(tmp_path, monkeypatch):
    def accepted(network, token):
        ends = network.endpoints
        roots = [ends["control"]["url"] + "/control/v1/endpoints", ends["wallet"]["url"] + "/v1/wallets", network.node() + "/v1/peers"]
        statuses = [get(it, headers=bearer(token)).status for it in roots]
        statuses.append(post(ends["miner"]["url"] + "/v1/stop", headers=bearer(token)).status)
        return {it < 400 for it in statuses}

    options = ["--preset", "regtest", "--nodes", "1", "--mine", "manual"]
    monkeypatch.setenv("SYNOD_UP_TOKEN", FIRST)
    monkeypatch.setenv("SYNOD_UP_RPC_PASSWORD", "p4ss:word")
    network = Network(tmp_path, *options, "--listen", "127.0.0.1:0")
    try:
        assert accepted(network, FIRST) == {True} and network.endpoints["rpc"]["password"] == "p4ss:word"
        login = {"Authorization": "Basic " + base64.b64encode(b"synod:p4ss:word").decode()}
        assert post(network.endpoints["rpc"]["url"], {"method": "getblockcount"}, headers=login).json["result"] > 0
        refused = post(network.endpoints["shared_url"] + "/control/v1/lease", {}, headers=bearer(FIRST))
        assert refused.json["code"] == "not-a-test-network"
        network.control.save_snapshot("with-the-first-token")
    finally:
        network.stop()
    # A line of an .env file, as Notepad saves it. The option overrides the variable.
    (tmp_path / "token").write_bytes(f"\ufeffSYNOD_UP_TOKEN={SECOND}\r\n".encode())
    Network(tmp_path, "--token-file", str(tmp_path / "token")).stop()
    monkeypatch.setenv("SYNOD_UP_TOKEN", "")
    network = Network(tmp_path)
    try:
        assert "shared_url" not in network.endpoints
        network.control.revert("with-the-first-token")
        assert (accepted(network, FIRST), accepted(network, SECOND)) == ({False}, {True})
        assert len(network.mine()) == 1
    finally:
        network.stop()


@pytest.mark.parametrize(("options", "variables", "code", "cause"), [
    ("--listen 127.0.0.1:0 --compat nigiri", {}, 1, "password is public"),
    ("--accept-peers", {}, 1, "needs --listen"),
    ("--listen 127.0.0.1:0 --accept-peers --engine dpos", {}, 1, "needs --mine auto"),
    ("--token-file /dev/null", {}, 1, "is empty"),
    ("--listen 9300", {}, 2, "0.0.0.0"),
    ("--token-file missing", {}, 1, "missing"),
    ("", {"SYNOD_UP_TOKEN": "short-secret"}, 1, "SYNOD_UP_TOKEN must have 32"),
    ("", {"SYNOD_UP_RPC_PASSWORD": "a#secret"}, 1, "SYNOD_UP_RPC_PASSWORD must have"),
])
def test_a_wrong_option_is_refused_with_its_cause(tmp_path, options, variables, code, cause):
    error = synod(f"up --test --until-input-ends {options}", tmp_path, code, **variables)
    assert cause in error and "secret" not in error


@pytest.mark.parametrize("size", [450_000, 64 << 20])
def test_a_refusal_arrives_although_the_service_has_not_read_the_body(network, tmp_path, size):
    with (tmp_path / "backup").open("wb") as file:
        file.truncate(size)
    # The refusal races with the body, so one attempt could pass by chance.
    for _ in range(10):
        with pytest.raises(ControlError, match="unauthorized"):
            Wallet(f"{network.endpoints['shared_url']}/services/wallet", "wrong", "new").upload_backup(tmp_path / "backup", "any")


@pytest.mark.parametrize("body", [b"", b"{}"])
@pytest.mark.parametrize("has_token", [False, True])
def test_a_caller_is_asked_for_its_body_only_if_the_service_reads_it(network, has_token, body):
    port = urlsplit(network.endpoints["shared_url"])
    token = network.endpoints["wallet"]["token"] if has_token else "wrong"
    lines = ["POST /services/wallet/v1/wallets/shop/addresses HTTP/1.1", f"Host: {port.netloc}", f"Authorization: Bearer {token}"]
    lines += ["Content-Type: application/json", f"Content-Length: {len(body)}", "Expect: 100-Continue", "", ""]
    with socket.create_connection((port.hostname, port.port), PATIENCE_S) as caller, caller.makefile("rb") as response:
        caller.sendall("\r\n".join(lines).encode())
        if has_token and body:
            assert response.readline() + response.readline() == b"HTTP/1.1 100 Continue\r\n\r\n"
            caller.sendall(body)
        assert response.readline().split()[1] == (b"201" if has_token else b"401")
