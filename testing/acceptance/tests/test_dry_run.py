"""Every spend takes `dry_run`, which changes nothing and leaves the idempotency key for the spend itself."""

import json
import uuid

import pytest
from api_client import mismatches, status_key
from network import ROOT, SOMEBODY, bearer, request
from synod_client import WALLET_PASSPHRASE, ControlError, Network

COIN = 100_000_000
PAYMENT = {"recipients": [{"address": SOMEBODY, "amount_sat": 5000}]}
DOCUMENT = json.loads((ROOT / "openapi/wallet.json").read_text())


@pytest.fixture(scope="module")
def network(tmp_path_factory):
    options = "--test --nodes 1 --engine pos --validators 2 --wallet alice=50btc"
    with Network.up(tmp_path_factory.mktemp("dry-run"), *options.split()) as network:
        yield network


def operation(route):
    return DOCUMENT["paths"]["/v1/wallets/{name}" + route]["post"]


def example(route):
    return operation(route)["requestBody"]["content"]["application/json"]["example"]


def rehearse(network, route, body, name="alice", **parameters):
    """Sends a dry run and then the spend, with one key. Returns both responses."""
    wallet, path, key, dry = network.wallet(name), route.format(**parameters), str(uuid.uuid4()), body | {"dry_run": True}

    def state():
        payments, payouts = sorted(it["txid"] for it in wallet.payments()), [it["state"] for it in wallet.payouts()]
        return wallet.balance(), payments, payouts, network.explorer.mempool()["count"]

    before = state()
    preview = wallet.call("POST", path, dry, key)
    assert state() == before
    spend = operation(route)
    for documented, value in (spend["requestBody"], dry), (spend["responses"][status_key(spend, 200)], preview):
        assert mismatches(DOCUMENT, documented["content"]["application/json"]["schema"], value) == []
    done = wallet.call("POST", path, body | {"dry_run": False}, key)
    assert state() != before
    return preview, done


def test_payments_fee_bumps_and_psbts_are_previewed(network):
    network.create_wallet("shop", COIN, coins=2)
    preview, paid = rehearse(network, "/payments", PAYMENT | {"label": "dry_run"}, "shop")
    assert preview["fee_sat"] == paid["fee_sat"]
    assert PAYMENT["recipients"][0] in preview["outputs"]
    preview, paid = rehearse(network, "/payments/{txid}/{mending}", {"fee_rate_sat_vb": 5}, "shop", txid=paid["txid"], mending="bump")
    assert preview["fee_sat"] == paid["fee_sat"]
    rehearse(network, "/payments/{txid}/{mending}/psbt", {"fee_rate_sat_vb": 9}, "shop", txid=paid["txid"], mending="bump")
    rehearse(network, "/psbts", PAYMENT, "shop")


def test_payouts_and_their_batch_are_previewed(network):
    network.wallet("alice").configure_payouts(paused=True)
    _, payout = rehearse(network, "/payouts", PAYMENT["recipients"][0])
    batch, paid = rehearse(network, "/payout-queue/flush", {})
    assert (batch["payouts"], batch["payment"]) == ([payout["id"]], None)
    assert PAYMENT["recipients"][0] in batch["preview"]["outputs"]
    network.double_spend(paid["payment"]["txid"])
    network.mine(40)
    assert rehearse(network, "/payouts/{payout}/retry", {}, payout=payout["id"])[0]["preview"]["fee_sat"] > 0


def test_records_stamps_contracts_consolidations_and_raw_transactions_are_previewed(network):
    alice = network.wallet("alice")
    contract = alice.compile_contract({"alice": alice.contract_key()}, policy="pk(alice)")
    for address in contract["address"], alice.new_address(), alice.new_address():
        network.faucet(address, COIN)
    for route, body in [
        ("/coins/consolidate", {}),
        ("/contracts/spend", {"contract": contract, "to": SOMEBODY}),
        ("/stamps", example("/stamps")),
        ("/stores", {"store": "cargo"}),
        ("/stores/{store}/records", {"put": [{"key": "a", "value": "1"}]}),
        ("/stores/{store}/writers", {"add": [SOMEBODY], "wait": "pending"}),
    ]:
        network.mine()
        rehearse(network, route, body, store="cargo")
    rehearse(network, "/transactions", example("/transactions"), "faucet")


def test_stake_operations_are_previewed(network):
    first, second = (it["delegate"] for it in network.explorer.call("GET", "/v1/validators")["validators"])
    for name, body in [
        ("delegate", {"delegate": first, "amount_sat": 25 * COIN}),
        ("unbond", {"delegate": first, "amount_sat": 10 * COIN}),
        ("redelegate", {"from": first, "delegate": second}),
        ("bond", example("/stake/bond")),
        ("renew", {"commission_percent": 5}),
        ("psbts", {"unbond": {"delegate": second}}),
    ]:
        network.mine()
        rehearse(network, f"/stake/{name}", body)


def test_a_dry_run_needs_no_keys_and_is_refused_like_the_spend(network):
    locked = network.wallet("locked")
    locked._service.call("POST", "/v1/wallets", {"name": "locked", "passphrase": WALLET_PASSPHRASE})
    network.faucet(locked.new_address(), COIN)
    network.mine()
    assert locked.call("POST", "/payments", PAYMENT | {"dry_run": True})["fee_sat"] > 0
    for path, body, code in [
        ("/payments", PAYMENT | {"dry_run": "true"}, "bad-body"),
        ("/payments", PAYMENT | {"lable": "x"}, "bad-body"),
        ("/payments", PAYMENT | {"fee_rate_sat_vb": 5000}, "fee-share-too-high"),
        ("/payouts", {"address": SOMEBODY, "amount_sat": 2 * COIN}, "insufficient-funds"),
        ("/payout-queue/flush", {"dry_run": 1}, "bad-body"),
        ("/stake/withdraw", {}, "nothing-free"),
    ]:
        with pytest.raises(ControlError) as refused:
            locked.call("POST", path, {"dry_run": True} | body)
        assert refused.value.code == code


def test_a_route_without_other_fields_never_ignores_a_dry_run(network):
    wallet = network.create_wallet("queue", COIN)
    wallet.configure_payouts(paused=True)
    payout = wallet.create_payout(SOMEBODY, 5000)["id"]
    dry = {"dry_run": True}
    for method, path, body in [
        *(("POST", "/payout-queue/flush", it) for it in ({"dryRun": True}, {"preview": True}, {"options": dry})),
        ("POST", f"/payouts/{payout}/approve", dry),
        ("POST", f"/payouts/{payout}/reject", dry),
        ("DELETE", f"/payouts/{payout}", dry),
        ("DELETE", "?confirmed=true", dry),
    ]:
        with pytest.raises(ControlError) as refused:
            wallet.call(method, path, body)
        assert refused.value.code == ("bad-body" if path.endswith("flush") else "bad-request")
    assert wallet.call("POST", "/payout-queue/flush")["payouts"] == [payout]


def test_a_repeated_request_may_add_the_default(network):
    wallet = network.create_wallet("repeats", COIN)
    first = wallet.call("POST", "/psbts", PAYMENT, "once")
    assert wallet.call("POST", "/psbts", PAYMENT | {"dry_run": False}, "once") == first


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16", "utf-16-be"])
def test_a_flush_does_not_ignore_a_dry_run_that_windows_has_saved(network, encoding):
    wallet = network.create_wallet(encoding, COIN)
    wallet.configure_payouts(paused=True)
    payout = wallet.create_payout(SOMEBODY, 5000)["id"]
    service = network.endpoints["wallet"]
    headers = bearer(service["token"]) | {"Content-Type": "application/json"}
    url = f"{service['url']}/v1/wallets/{encoding}/payout-queue/flush"
    assert request("POST", url, '{"dry_run": true}\r\n'.encode(encoding), headers).status == 400
    assert wallet.call("GET", f"/payouts/{payout}")["state"] == "queued"


@pytest.mark.parametrize("body", [{"dry_run": True}, {"dry run": True}, {"options": [{"dryRun": "yes"}]}, "dry-run=true"])
def test_no_service_ignores_a_dry_run_of_a_write_without_a_body(network, body):
    for service, path in [
        (network.endpoints["nodes"][0], f"/dev/v1/mempool/{'1' * 64}"),
        (network.endpoints["control"], "/control/v1/snapshots/missing"),
        (network.endpoints["wallet"], "/v1/wallets/alice/webhooks/1"),
    ]:
        url, headers = service["url"] + path, bearer(service["token"])
        refused = request("DELETE", url, body, headers)
        assert (refused.status, refused.json["detail"]) == (400, "This route takes no body.")
        assert request("DELETE", url, {}, headers).status == request("DELETE", url, None, headers).status != 400
