"""Requests that spend on-chain coins, and the list of payments."""

import pytest
from nodes import LightningNode, fund

PAYEE = "bcrt1qw508d6qejxtdg4y5r3zarvary0c5xw7kygt080"


@pytest.fixture
def pair(regtest, tmp_path):
    nodes = [LightningNode(tmp_path, name, regtest) for name in ("alice", "bob")]
    fund(regtest, 5_000_000, *nodes)
    yield nodes
    for node in nodes:
        node.stop()


def restart(node):
    node.kill()
    node.start()


def test_a_key_sends_once_across_a_kill(pair):
    alice, _ = pair
    payment = {"address": PAYEE, "amount_sat": 100_000}
    paid = alice.ask("POST", "onchain/payments", payment, key="rent")
    left = alice.onchain()
    restart(alice)
    assert alice.ask("POST", "onchain/payments", payment, key="rent") == paid
    restart(alice)
    other = {**payment, "amount_sat": 200_000}
    assert alice.ask("POST", "onchain/payments", other, status=409, key="rent")["code"] == "request-id-taken"
    assert alice.onchain() == left


def test_a_key_opens_one_channel_across_a_kill(pair):
    alice, bob = pair
    wanted = {"peer": bob.address, "amount_sat": 1_000_000}
    channel = alice.ask("POST", "channels", wanted, key="to-bob")
    restart(alice)
    assert alice.ask("POST", "channels", wanted, key="to-bob")["id"] == channel["id"]
    assert [it["id"] for it in alice.channels()] == [channel["id"]]


def test_a_key_that_has_spent_nothing_is_free_after_a_restart(pair, regtest):
    alice, _ = pair
    payment = {"address": PAYEE, "amount_sat": 8_000_000}
    assert alice.ask("POST", "onchain/payments", payment, status=409, key="car")["code"] == "insufficient-funds"
    fund(regtest, 10_000_000, alice)
    restart(alice)
    alice.ask("POST", "onchain/payments", payment, status=201, key="car")


def test_everything_is_sent_only_on_request(pair):
    alice, _ = pair
    for fields in {}, {"amount_sat": None}, {"amount_sat": 100_000, "all": True}:
        assert alice.ask("POST", "onchain/payments", {"address": PAYEE, **fields}, status=422)["code"] == "bad-amount"
    assert alice.onchain() == 5_000_000
    alice.cli("send", PAYEE, "all")
    assert alice.onchain() == 0


def test_a_request_id_on_the_command_line_spends_once(pair):
    alice, bob = pair
    for field, line in ("txid", ("send", PAYEE, "100000sat")), ("id", ("open", bob.address, "1000000sat")):
        first, again = (alice.json(*line, "--request-id", line[0])[field] for _ in range(2))
        assert first == again
    assert len(alice.channels()) == 1


def test_an_address_that_anyone_can_spend_is_not_paid(pair):
    alice, _ = pair
    for address in "bcrt1zw508d6qejxtdg4y5r3zarvaryv2wuatf", "bcrt1pfeesnyr2tx":
        assert alice.ask("POST", "onchain/payments", {"address": address, "amount_sat": 100_000}, status=422)["code"] == "bad-address"


def test_payments_lists_more_than_one_page(pair):
    alice, _ = pair
    hashes = {alice.ask("POST", "invoices", {"amount_msat": 1000})["payment_hash"] for _ in range(1001)}
    assert hashes <= {it["id"] for it in alice.json("payments")["payments"]}
