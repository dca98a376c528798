"""The index, wallets and webhooks when the explorer moves between the sides of a partition."""

import pytest

from network import Network, get


@pytest.fixture
def network(tmp_path):
    network = Network(tmp_path, "--test", "--engine", "bft", "--nodes", "4")
    yield network
    assert network.stop() == 0


def test_a_final_payment_is_undone_in_the_view_of_a_minority_and_paid_only_once(network):
    control = network.control
    alice, shop = control.create_wallet("alice", 10**8), control.create_wallet("shop")
    address = shop.new_address()
    control.part(["node-4"], ["node-1", "node-2", "node-3"])
    with shop.inbox() as wallet_inbox, control.explorer.inbox(address) as explorer_inbox:
        payout = alice.create_payout(address, 50_000)
        alice.flush_payouts()
        control.mine(3)
        (txid,) = {inbox.next("payment.final").data["txid"] for inbox in (wallet_inbox, explorer_inbox)}
        before = alice.balance(), shop.balance()

        for node, event, confirmed in ((3, "payment.unconfirmed", 0), (0, "payment.final", 50_000)):
            tip = get(f"{network.node(node)}/v1/chain").json["best_block_hash"]
            control.follow(f"node-{node + 1}")
            assert get(f"{network.api}/blocks/tip/hash").text == tip
            assert shop.balance()["confirmed_sat"] == confirmed
            assert (alice.payout(payout["id"])["state"] == "confirmed") == bool(confirmed)
            for inbox in (wallet_inbox, explorer_inbox):
                assert inbox.next(event).data["txid"] == txid

    control.heal()
    control.mine()
    assert [wallet.balance()["confirmed_sat"] for wallet in (alice, shop)] == [balance["confirmed_sat"] for balance in before]
    assert [tx["txid"] for tx in get(f"{network.api}/address/{address}/txs").json] == [txid]
