"""What a node would refuse is refused in previews and PSBTs, and before a payment is signed. Its key then stays free."""

import re

import pytest
from synod_client import ControlError, Network

from edited_spec import write_spec
from network import SOMEBODY, Person, Services

MAX_CHAIN = 25
BODY = {"recipients": [{"address": SOMEBODY, "amount_sat": 10_000}]}
WAYS = [("/payments", {"dry_run": True}), ("/psbts", {"dry_run": True}), ("/psbts", {}), ("/payments", {})]


@pytest.fixture(scope="module")
def network(tmp_path_factory):
    wallets = [f"--wallet={it}=1btc" for it in ("loop", "cheap", "payer", "carved")]
    with Network.up(tmp_path_factory.mktemp("net"), "--test", "--nodes=1", "--wallet=payee", *wallets) as network:
        yield network


def refusal(wallet, route, body, key=None):
    with pytest.raises(ControlError) as raised:
        wallet.call("POST", route, body, key)
    return raised.value


def codes(wallet, ways=WAYS, **fields):
    return {refusal(wallet, route, BODY | way | fields, "order").code for route, way in ways}


def test_the_26th_payment_in_a_block_leaves_its_key_free(network):
    wallet = network.wallet("loop")
    for _ in range(MAX_CHAIN):
        wallet.call("POST", "/payments", BODY)
    assert codes(wallet) == {"chain-too-long"}
    assert wallet.withdrawals(request_id="order") == []
    network.mine()
    assert wallet.call("POST", "/payments", BODY, "order")["state"] == "pending"


def test_a_fee_below_the_minimum_leaves_the_key_free(network):
    wallet = network.wallet("cheap")
    assert codes(wallet, fee_rate_sat_vb=0.9) == {"fee-too-low"}
    message = refusal(wallet, "/payments", BODY | {"fee_rate_sat_vb": 0.9}).message
    assert re.search(r"fee rate of 1(\.0+)? sat/vB or more", message), message
    assert refusal(wallet, "/coins/consolidate", {"fee_rate_sat_vb": 0.9, "dry_run": True}).code == "fee-too-low"
    assert wallet.call("POST", "/payments", BODY | {"fee_rate_sat_vb": 1}, "order")["state"] == "pending"


def fill_chain_of(network, payer, payments):
    """Lets the payee of a wallet's last payment add descendants, until the chain has 25 transactions."""
    payee = network.wallet("payee")
    for _ in range(payments):
        txid = payer.pay(payee.new_address(), 10_000_000)
    for _ in range(MAX_CHAIN - payments):
        coins = [it["outpoint"] for it in payee.coins() if it["outpoint"].startswith(txid)]
        txid = payee.call("POST", "/payments", BODY | {"from": coins})["txid"]


def test_a_preview_counts_what_others_have_added_to_the_chain(network):
    payer = network.wallet("payer")
    fill_chain_of(network, payer, 2)
    assert codes(payer, WAYS[:3]) == {"chain-too-long"}


def test_the_one_child_that_nodes_allow_beyond_the_limit_is_not_refused(network):
    payer = network.wallet("carved")
    fill_chain_of(network, payer, 1)
    payer.call("POST", "/payments", BODY | {"dry_run": True})
    assert payer.call("POST", "/payments", BODY)["state"] == "pending"


def test_the_preview_of_data_that_nodes_do_not_relay_is_refused(tmp_path):
    with Network.up(tmp_path, "--test", "--nodes=1", "--max-data-bytes=83", "--wallet=shop=1btc") as network:
        shop = network.wallet("shop")
        shop.call("POST", "/stores", {"store": "notes"})
        body = {"put": [{"key": "a", "value": "x" * 100}], "dry_run": True}
        assert refusal(shop, "/stores/notes/records", body).code == "tx-too-large"


def test_a_higher_minimum_of_the_chain_spec_leaves_the_key_free(tmp_path):
    arguments = ["--preset=regtest", "--mine=manual", "--nodes=1"]
    write_spec(tmp_path, {}, *arguments)
    spec = tmp_path / "data/network.toml"
    spec.write_text("min_fee_sat_kvb = 5000\n" + spec.read_text())
    with Network.up(tmp_path, *arguments, "--wallet=shop=1btc") as network:
        wallet = network.wallet("shop")
        assert codes(wallet, WAYS[3:], fee_rate_sat_vb=2) == {"fee-too-low"}
        assert wallet.call("POST", "/payments", BODY | {"fee_rate_sat_vb": 6}, "order")["state"] == "pending"


def test_a_psbt_that_could_not_be_written_leaves_its_key_free(tmp_path):
    with Network.up(tmp_path, "--test", "--nodes=1", "--wallet=shop=1btc") as network:
        user = Person(tmp_path, Services(network.endpoints))
        user.environment["SYNOD_DATA"] = str(tmp_path / "data")
        create = ["synod-wallet", "-w", "shop", "psbt", "create", "--to", f"{SOMEBODY}:10000", "--request-id", "order", "-o"]
        user.run(*create, "missing/order.psbt", code=1)
        user.run(*create, "order.psbt")
        assert (tmp_path / "order.psbt").stat().st_size > 0
