"""The message for a newcomer's ordinary mistake names its cause and the way on."""

import json
import os
import subprocess

import pytest

from network import PATIENCE_S, Network, Person, bearer, get, post, program
from network import SOMEBODY as PAYEE


@pytest.fixture(scope="module")
def network(tmp_path_factory):
    network = Network(tmp_path_factory.mktemp("mistakes"), "--preset=regtest", "--nodes=1", "--mine=manual")
    yield network
    assert network.stop() == 0


@pytest.fixture
def person(tmp_path, network):
    """Has a funded watch-only wallet `vault`, and its keys in a cold wallet."""
    person = Person(tmp_path, network)
    person.cold("create", "vault")
    person.cold("export", "watch-only", "-o", "vault.json")
    person.hot("create", "vault", "--watch-only", "vault.json")
    network.faucet(person.hot("address", "new").strip(), 1_000_000)
    network.mine()
    return person


def error_of(person, *arguments, code):
    return json.loads(person.hot(*arguments, "--json", code=code))["error"]


def synod(*arguments, **variables):
    return subprocess.run(
        [program("synod"), *arguments], capture_output=True, text=True, timeout=PATIENCE_S, env={**os.environ, **variables}, check=False,
    )


@pytest.mark.parametrize("number", ["1", "0.0001", "50000"])
def test_the_faucet_refuses_an_amount_without_a_unit(network, number):
    refused = synod("faucet", PAYEE, number, "--data", network.folder / "data")
    assert (refused.returncode, refused.stdout) == (2, "")
    assert f"'{number}' has no unit; add btc or sat, as in 0.5btc or 5000sat" in refused.stderr


def test_a_repeated_broadcast_says_that_the_payment_was_made(network, person):
    person.hot("psbt", "create", "--to", f"{PAYEE}:500000", "-o", "pay.psbt")
    assert "--dir" in error_of(person, "psbt", "sign", "pay.psbt", "-o", "signed.psbt", code=5)["hint"]
    person.cold("psbt", "sign", "pay.psbt", "-o", "signed.psbt", "--yes")
    txid = person.hot("tx", "broadcast", "signed.psbt").strip()
    network.mine()
    assert error_of(person, "tx", "broadcast", "signed.psbt", code=5)["hint"] == f"the network already has {txid}: do not pay again"


def test_a_dust_payment_names_the_unit_of_its_amount(person):
    hint = error_of(person, "psbt", "create", "--to", f"{PAYEE}:5", code=5)["hint"]
    assert "a number without a unit is in satoshis" in hint


def test_the_commands_for_a_missing_wallet_do_not_select_it(network, tmp_path):
    hint = error_of(Person(tmp_path, network), "-w", "alice", "balance", code=3)["hint"]
    assert "`synod-wallet list`" in hint
    assert "`synod-wallet create NAME`" in hint


def test_refused_requests_name_the_header_and_where_to_get_the_token(network):
    wallet = network.endpoints["wallet"]
    url = f"{wallet['url']}/v1/wallets/faucet/payments"
    assert "synod env" in get(url).json["detail"]
    headers = {**bearer(wallet["token"]), "Idempotency-Key": "order-1"}
    first, second = (post(url, {"recipients": [{"address": PAYEE, "amount_sat": sat}]}, headers=headers) for sat in (1000, 2000))
    assert (first.status, second.status) == (201, 409)
    assert "Idempotency-Key" in second.json["detail"]


def test_another_network_in_the_directory_of_the_variable_names_the_variable(tmp_path):
    assert Network(tmp_path, "--preset=regtest", "--nodes=1").stop() == 0
    refused = synod("up", "--engine=pos", "--ports=auto", SYNOD_DATA=str(tmp_path / "data"))
    assert refused.returncode != 0
    assert "SYNOD_DATA" in refused.stderr


def test_a_validator_has_no_yield_before_its_first_slot(tmp_path):
    network = Network(tmp_path, "--engine=dpos", "--nodes=1", "--validators=4", "--mine=manual")
    try:
        network.control.mine(1)
        listed = get(f"{network.pages}/v1/validators").json["validators"]
        unknown = [row["yield_percent"] is None for row in listed]
        assert unknown == [row["sealed"] + row["missed"] == 0 for row in listed]
        assert set(unknown) == {True, False}
    finally:
        assert network.stop() == 0


@pytest.mark.parametrize("amount", [0.001, "100000", -5])
def test_an_amount_that_is_not_whole_satoshis_names_the_unit(network, amount):
    wallet = network.endpoints["wallet"]
    body = {"recipients": [{"address": PAYEE, "amount_sat": amount}]}
    refused = post(f"{wallet['url']}/v1/wallets/faucet/payments", body, headers=bearer(wallet["token"]))
    assert (refused.status, refused.json["field"]) == (422, "recipients[0].amount_sat")
    assert "whole satoshis" in refused.json["hint"]


def test_a_payout_requested_by_its_key_names_the_query_that_finds_it(network):
    wallet = network.endpoints["wallet"]
    refused = get(f"{wallet['url']}/v1/wallets/faucet/payouts/order-7", headers=bearer(wallet["token"]))
    assert refused.status == 400
    assert "payouts?request_id=" in refused.json["hint"]


def test_a_repeated_cancel_names_the_replacement_and_where_to_see_the_state(network):
    wallet = network.endpoints["wallet"]
    url, headers = f"{wallet['url']}/v1/wallets/faucet/payments", bearer(wallet["token"])
    txid = post(url, {"recipients": [{"address": PAYEE, "amount_sat": 1000}]}, headers=headers).json["txid"]
    first, second = (post(f"{url}/{txid}/cancel", {}, headers=headers) for _ in range(2))
    assert (first.status, second.status) == (201, 404)
    assert first.json["txid"] in second.json["detail"]
    assert "payments/{txid}" in second.json["hint"]


def test_a_repeated_payment_has_its_current_state(network):
    wallet = network.endpoints["wallet"]
    url, headers = f"{wallet['url']}/v1/wallets/faucet/payments", {**bearer(wallet["token"]), "Idempotency-Key": "order-2"}
    body = {"recipients": [{"address": PAYEE, "amount_sat": 1000}]}
    first = post(url, body, headers=headers).json
    network.mine()
    assert first["state"] == "pending"
    assert post(url, body, headers=headers).json == first | {"state": "confirmed"}


@pytest.mark.parametrize("items", ["deposits", "withdrawals"])
def test_a_misspelled_filter_of_an_account_list_is_refused(network, items):
    wallet = network.endpoints["wallet"]
    url, headers = f"{wallet['url']}/v1/wallets/faucet/{items}", bearer(wallet["token"])
    refused = get(f"{url}?stat=confirmed", headers=headers)
    assert (refused.status, refused.json["field"]) == (400, "stat")
    assert "`state`" in refused.json["hint"]
    assert get(f"{url}?state=confirmed&limit=1", headers=headers).status == 200


def test_a_refused_fee_names_the_field_to_lower(network):
    wallet = network.endpoints["wallet"]
    body = {"recipients": [{"address": PAYEE, "amount_sat": 7000}], "fee_rate_sat_vb": 5000}
    refused = post(f"{wallet['url']}/v1/wallets/faucet/payments", body, headers=bearer(wallet["token"])).json
    assert refused["code"] == "fee-share-too-high"
    assert "fee_rate_sat_vb" in refused["hint"]


def test_labels_whose_line_breaks_curl_has_removed_name_the_option_that_keeps_them(network, tmp_path):
    wallet = network.endpoints["wallet"]
    (tmp_path / "labels").write_text(2 * (json.dumps({"type": "addr", "ref": PAYEE, "label": "alice"}) + "\n"))
    curl = ["curl", "-sS", "-H", f"Authorization: Bearer {wallet['token']}", f"{wallet['url']}/v1/wallets/faucet/labels", "-d", "@labels"]
    assert "--data-binary" in json.loads(subprocess.check_output(curl, cwd=tmp_path, timeout=PATIENCE_S))["hint"]


def test_a_fee_rate_in_the_unit_of_bitcoin_core_names_both_units(person):
    error = error_of(person, "psbt", "create", "--to", f"{PAYEE}:5000", "--fee-rate", "0.0001", code=2)
    assert error["code"] == "amount-too-precise"
    assert "0.0001 BTC/kvB is 10 sat/vB" in error["message"]


@pytest.mark.parametrize(("route", "body"), [("backup", {"passphrase": "x"}), ("unlock", {"passphrase": "x"}), ("rename", {"name": "new"})])
def test_a_wallet_of_the_network_is_not_reported_as_missing(network, route, body):
    wallet = network.endpoints["wallet"]
    refused = post(f"{wallet['url']}/v1/wallets/faucet/{route}", body, headers=bearer(wallet["token"]))
    assert refused.status == 404
    assert "belongs to its network" in refused.json["detail"]
