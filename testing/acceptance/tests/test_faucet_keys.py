"""An idempotency key pays once at every faucet, whatever becomes of the network's process."""

import pytest

from network import SOMEBODY, Network, bearer, get, post

FAUCETS = ["control", "explorer", "nigiri"]


@pytest.fixture
def network(tmp_path):
    # With a seed the faucet has two coins, and spends the larger one as long as it can.
    options = "--compat", "nigiri", "--nodes", "1", "--mine", "manual", "--seed", "s", "--time", "2026-02-01"
    network = Network(tmp_path, *options)
    yield network
    assert network.stop() == 0


def ask(network, faucet, key, sat=50_000):
    control, headers = network.endpoints["control"], {"Idempotency-Key": key}
    if faucet == "control":
        headers |= bearer(control["token"])
        return post(f"{control['url']}/control/v1/faucet", {"address": SOMEBODY, "amount_sat": sat}, headers=headers)
    root, amount = (network.pages, sat) if faucet == "explorer" else (network.endpoints["nigiri"], sat / 1e8)
    return post(f"{root}/faucet", {"address": SOMEBODY, "amount": amount}, headers=headers)


def pay(network, faucet, key):
    answer = ask(network, faucet, key)
    assert answer.status == 200, answer.text
    return answer.json["txId" if faucet == "nigiri" else "txid"]


def payments(network):
    address = get(f"{network.api}/address/{SOMEBODY}").json
    return address["chain_stats"]["funded_txo_count"] + address["mempool_stats"]["funded_txo_count"]


def restart(network):
    network.process.kill()
    network.start()


def test_a_key_pays_once_across_a_kill(network):
    paid = {faucet: pay(network, faucet, faucet) for faucet in FAUCETS}
    restart(network)
    assert {faucet: pay(network, faucet, faucet) for faucet in FAUCETS} == paid
    restart(network)
    for faucet in "control", "explorer":
        refused = ask(network, faucet, faucet, 60_000)
        assert (refused.status, refused.json["code"]) == (409, "request-id-taken")
    assert payments(network) == len(FAUCETS)


def test_a_key_pays_once_although_the_faucet_has_chosen_its_coin(network):
    # The 26th exceeds the mempool's limit on a chain, so the faucet names its other coin.
    paid = [pay(network, "explorer", f"grant-{number}") for number in range(26)]
    restart(network)
    assert pay(network, "explorer", "grant-25") == paid[25]
    assert payments(network) == 26


def test_a_revert_forgets_the_keys_of_the_payments_that_it_undoes(network):
    faucets = "control", "explorer"
    paid = {faucet: pay(network, faucet, "before") for faucet in faucets}
    network.control.save_snapshot("start")
    for faucet in faucets:
        pay(network, faucet, "after")
    network.control.revert("start")
    assert {faucet: pay(network, faucet, "before") for faucet in faucets} == paid
    assert payments(network) == 2
    for faucet in faucets:
        pay(network, faucet, "after")
    assert payments(network) == 4
