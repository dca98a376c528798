"""Wallet tokens and the closing of idle wallets, in a service that keeps one wallet open."""

import contextlib
import fcntl
import http.client
import json
import re
import sqlite3
import time
from concurrent.futures import ThreadPoolExecutor

import pytest
from embit import bip32, networks

from network import PATIENCE_S, SOMEBODY, Network, Person, Process, bearer, free_port, get, program, request, wait_for

PASSPHRASE = {"passphrase": "correct horse battery staple"}
RECIPIENT = {"address": SOMEBODY, "amount_sat": 10_000}
PAYMENT = {"recipients": [RECIPIENT]}


class WalletService:
    def __init__(self, folder, network):
        self.network, self.person, self.directory = network, Person(folder, network), folder / "hot"
        self.address = f"127.0.0.1:{free_port()}"
        self.start()

    def start(self):
        command = [program("synod-wallet"), "serve", "--listen", self.address, "--keep-open", "1"]
        self.process = Process(command, self.directory.parent / "log", self.person.environment)
        wait_for("the wallet service", lambda: get(f"http://{self.address}/health/ready").status == 200)
        self.operator = (self.directory / "wallet.token").read_text().strip()

    def send(self, line, body=None, token=None, key=None):
        method, _, path = line.partition(" ")
        headers = bearer(token or self.operator) | ({"Idempotency-Key": key} if key else {})
        return request(method, f"http://{self.address}/v1/wallets{path}", body, headers)

    def ok(self, *arguments, **options):
        response = self.send(*arguments, **options)
        assert response.status < 300, response.text
        return response.body and response.json

    def status(self, line, token, body=None):
        return self.send(line, body, token).status

    def watch(self, name, seed=1):
        root = bip32.HDKey.from_seed(bytes([seed] * 32), version=networks.NETWORKS["regtest"]["xprv"])
        key = f"[{root.my_fingerprint.hex()}/84h/1h/0h]{root.derive('m/84h/1h/0h').to_public()}"
        return self.ok("POST", {"name": name, "definition": f"wpkh({key}/<0;1>/*)"})

    def create_funded(self, name):
        address = self.ok("POST", {"name": name, **PASSPHRASE})["first_address"]
        for _ in range(2):
            self.network.faucet(address, 1_000_000)
        self.network.control.mine()

    def token(self, name, scope):
        return self.ok(f"POST /{name}/tokens", {"scope": scope})["token"]

    def connect(self):
        return contextlib.closing(http.client.HTTPConnection(self.address, timeout=PATIENCE_S))

    def displace(self, name):
        """Uses other wallets until this one is closed, which removes its write-ahead log."""

        def is_closed():
            self.ok("GET /other")
            self.ok("GET /third")
            return not (self.directory / f"{name}.sqlite-wal").exists()

        wait_for(f"{name} to be closed", is_closed)


@pytest.fixture(scope="module")
def network(tmp_path_factory):
    network = Network(tmp_path_factory.mktemp("network"), "--test", "--nodes", "1")
    yield network
    assert network.stop() == 0


@pytest.fixture
def service(tmp_path, network):
    service = WalletService(tmp_path, network)
    try:
        service.watch("other", 2)
        service.watch("third", 3)
        yield service
    finally:
        assert service.process.stop() == 0


def test_each_scope_includes_the_lower_ones_on_one_wallet(service):
    service.create_funded("shop")
    calls = [("GET /{}/balance", None), ("POST /{}/addresses", {}), ("POST /{}/payments", PAYMENT), ("POST /{}/payouts", RECIPIENT)]
    for scope, statuses in [("read", [200, 403, 403, 403]), ("receive", [200, 201, 403, 403]), ("spend", [200, 201, 201, 202])]:
        token = service.token("shop", scope)
        for name, expected in [("shop", statuses), ("other", [401] * 4), ("missing", [401] * 4)]:
            assert [service.status(line.format(name), token, body) for line, body in calls] == expected
    for route in ["tokens", "backup", "unlock", "rename", "psbts/sign", "webhooks"]:
        assert service.send(f"POST /shop/{route}", {}, token).json["code"] == "insufficient-scope"


def test_routes_without_a_declared_scope_are_denied(service):
    token, root = service.token("other", "spend"), f"http://{service.address}"
    paths = get(f"{root}/openapi.json").json["paths"]
    denied = [
        (method.upper(), path)
        for path, methods in paths.items()
        for method, operation in methods.items()
        if path.startswith("/v1/") and "needs the scope" not in operation.get("description", "")
    ]
    assert len(denied) > 40
    for method, path in denied:
        response = request(method, root + re.sub(r"{\w+}", "other", path), headers=bearer(token))
        assert response.status == (403 if "{name}" in path else 401), (method, path)


def test_tokens_are_stored_hashed_and_revoked_durably(service):
    kept, revoked = service.token("other", "read"), service.token("other", "read")
    listed = service.ok("GET /other/tokens")["items"]
    assert not any("token" in item for item in listed)
    service.ok(f"DELETE /other/tokens/{listed[1]['id']}")
    assert service.send(f"DELETE /other/tokens/{listed[1]['id']}").json["code"] == "token-not-found"
    service.process.kill()
    assert not any(kept[-32:].encode() in file.read_bytes() for file in service.directory.iterdir())
    service.start()
    assert [service.status("GET /other", token) for token in (kept, revoked)] == [200, 401]


def test_tokens_follow_a_rename_and_never_pass_to_a_new_wallet(service):
    service.watch("shop")
    token = service.token("shop", "read")
    service.ok("POST /shop/rename", {"name": "till"})
    service.watch("shop")
    assert [service.status(f"GET /{name}", token) for name in ("till", "shop")] == [200, 401]
    left_over = (service.directory / "till.tokens.json").read_bytes()
    service.ok("DELETE /till?confirmed=true")
    service.watch("till")
    assert service.status("GET /till", token) == 401
    (service.directory / "other.tokens.json").touch(0o600)
    (service.directory / "other.tokens.json").write_bytes(left_over)
    assert service.status("GET /other", token) == 401


def test_revocation_ends_streams_and_unfinished_requests(service):
    created = service.ok("POST /other/tokens", {"scope": "receive"})
    headers = bearer(created["token"])
    with service.connect() as slow, service.connect() as listener:
        unfinished = {"Content-Type": "application/json", "Content-Length": "2", "Expect": "100-continue"}
        slow.request("POST", "/v1/wallets/other/addresses", headers=headers | unfinished)
        assert b"100 Continue" in slow.sock.recv(100)
        listener.request("GET", "/v1/wallets/other/events", headers=headers)
        stream = listener.getresponse()
        assert stream.readline() == b"event: state\n"
        service.ok(f"DELETE /other/tokens/{created['id']}")
        assert "revoked" in json.load(slow.getresponse())["detail"]
        # An open stream would go on with keep-alive comments.
        assert any(stream.readline() == b"" for _ in range(10))


def test_stored_responses_belong_to_one_wallet_and_need_the_scope_of_their_route(service):
    service.create_funded("shop")
    spend, read = service.token("shop", "spend"), service.token("shop", "read")
    of_operator = service.ok("POST /shop/psbts", PAYMENT, key="order-1")
    assert service.send("POST /shop/psbts", PAYMENT, read, "order-1").status == 403
    assert service.ok("POST /shop/psbts", PAYMENT, spend, "order-1") == of_operator
    assert "psbt" not in service.ok("POST /shop/addresses", {}, service.token("shop", "receive"), "order-1")
    service.create_funded("second")
    assert service.ok("POST /second/psbts", PAYMENT, key="order-1") != of_operator


def test_a_closed_wallet_stays_unlocked_until_its_deadline(service):
    service.create_funded("shop")
    service.displace("shop")
    service.ok("POST /shop/rename", {"name": "till"})
    service.displace("till")
    service.ok("POST /till/payments", PAYMENT)
    service.ok("POST /till/unlock", {**PASSPHRASE, "timeout_s": 1})
    service.displace("till")
    time.sleep(1)
    assert service.send("POST /till/payments", PAYMENT).json["code"] == "wallet-locked"


def test_keys_do_not_pass_to_the_next_wallet_of_a_name(service):
    service.ok("POST", {"name": "shop", **PASSPHRASE})
    service.displace("shop")
    service.person.hot("delete", "shop", "--yes")
    service.person.hot("create", "shop")
    assert service.send("GET /shop/signer-key").json["code"] == "wallet-locked"


def test_the_list_describes_closed_wallets_as_they_are_stored(service, network):
    created = request("POST", f"http://{service.address}/v1/test-wallets", {"alias": "seeded"}, bearer(service.operator))
    assert created.status == 201, created.text
    service.displace("seeded")
    service.watch("shop")
    service.displace("shop")
    service.ok("GET")
    network.control.mine()
    service.person.hot("sync", "-w", "shop")
    listed = {wallet["name"]: wallet for wallet in service.ok("GET")["wallets"]}
    assert list(listed) == ["other", "seeded", "shop", "third"]
    assert listed["shop"]["height"] == get(f"{network.api}/blocks/tip/height").json
    assert listed["shop"] == service.ok("GET /shop")
    assert listed["seeded"]["first_address"] == service.ok("GET /seeded")["first_address"]


def test_a_closed_wallet_pays_its_queued_payouts(service, network):
    service.create_funded("shop")
    address = service.watch("payee", 4)["first_address"]
    service.ok("PUT /shop/payout-queue", {"max_age_s": 2})
    service.ok("POST /shop/payouts", {"address": address, "amount_sat": 12_345})
    service.displace("shop")
    [coin] = wait_for("the payout", lambda: get(f"{network.api}/address/{address}/utxo").json)
    assert coin["value"] == 12_345


def test_a_wallet_that_is_slow_to_open_delays_no_other(service):
    service.watch("shop")
    service.displace("shop")
    with service.connect() as waiting:
        # A command that works on the wallet holds this lock.
        with (service.directory / ".shop.sqlite.lock").open() as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            waiting.request("GET", "/v1/wallets/shop", headers=bearer(service.operator))
            for line in ["GET /other", "GET /third", "GET"]:
                service.ok(line)
        assert waiting.getresponse().status == 200


def test_callers_that_displace_each_others_wallets_get_distinct_addresses(service):
    service.watch("shop")
    with ThreadPoolExecutor(4) as pool:
        responses = pool.map(lambda name: service.ok(f"POST /{name}/addresses", {}), ["shop", "shop", "other", "third"] * 8)
        assert len({response["address"] for response in responses}) == 32


def test_a_damaged_database_does_not_break_the_list(service):
    service.watch("shop")
    service.displace("shop")
    (service.directory / "shop.sqlite").write_bytes(b"x" * 4096)
    assert [wallet["name"] for wallet in service.ok("GET")["wallets"]] == ["other", "shop", "third"]
    assert service.send("GET /shop").status == 500


def test_a_closed_wallet_stores_the_broadcast_of_its_psbt(service):
    service.create_funded("shop")
    draft = service.ok("POST /shop/psbts", PAYMENT)
    signed = service.ok("POST /shop/psbts/sign", {"psbt": draft["psbt"]})
    service.displace("shop")
    body = {"psbt": signed["psbt"], "broadcast": True}
    sent = request("POST", f"http://{service.address}/v1/psbts/finalize", body, bearer(service.operator)).json
    # A request would sync the wallet, and find the transaction in the mempool.
    with contextlib.closing(sqlite3.connect(service.directory / "shop.sqlite")) as database:
        assert (bytes.fromhex(sent["hex"]),) in database.execute("SELECT raw FROM transactions").fetchall()


def test_a_closed_wallet_follows_the_reorganization_of_a_recent_payment(service, network):
    service.create_funded("shop")
    txid = service.ok("POST /shop/payments", PAYMENT)["txid"]
    network.control.mine()
    service.ok("GET /shop/balance")
    service.displace("shop")
    network.control.reorg(1, drop=[txid])
    tip = get(f"{network.api}/blocks/tip/height").json
    # The list syncs no wallet.
    wait_for("a sync", lambda: ("shop", tip) in [(wallet["name"], wallet.get("height")) for wallet in service.ok("GET")["wallets"]])


def test_the_key_of_a_restore_survives_a_crash(service):
    body = {"backup": service.ok("POST /other/backup", PASSPHRASE)["backup"], **PASSPHRASE}
    first = service.ok("POST /copy/restore", body, key="once")
    service.process.kill()
    service.start()
    assert service.ok("POST /copy/restore", body, key="once") == first
    assert [service.send("POST /copy/restore", body, key=key).json["code"] for key in ("other", None)] == ["wallet-exists"] * 2
    assert service.send("POST /copy/restore", body | {"passphrase": "wrong"}, key="once").status == 409


def test_the_key_of_a_finalized_psbt_survives_a_crash(service):
    def finalize(psbt):
        headers = bearer(service.operator) | {"Idempotency-Key": "once"}
        return request("POST", f"http://{service.address}/v1/psbts/finalize", {"psbt": psbt, "broadcast": True}, headers).json

    service.create_funded("shop")
    drafts = [service.ok("POST /shop/psbts", {"recipients": [RECIPIENT | {"amount_sat": sat}]}) for sat in (10_000, 20_000)]
    first, second = (service.ok("POST /shop/psbts/sign", {"psbt": draft["psbt"]}) for draft in drafts)
    sent = finalize(first["psbt"])
    service.ok(f"POST /shop/payments/{sent['txid']}/bump", {})
    service.process.kill()
    service.start()
    assert finalize(first["psbt"]) == sent
    assert finalize(second["psbt"])["code"] == "request-id-taken"
