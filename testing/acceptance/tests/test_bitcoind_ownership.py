"""REST shows a JSON-RPC wallet's account truthfully, and each payment and lock has one owner."""

import pytest

from drop_in import bitcoind
from network import SOMEBODY, wait_for
from test_bitcoind_wallet import attached, coins, funded, mine, miner, refused, sat, spend, wallet_service


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with bitcoind(tmp_path_factory.mktemp("ownership"), "-fallbackfee=0.0001", "-keypool=5") as node:
        miner(node)
        yield node


def rest(wallet, method, path, body=None):
    return wallet_service(wallet, method, f"wallets/{wallet.getwalletinfo()['walletname']}/{path}", body)


def shown(wallet, txid):
    payment = rest(wallet, "GET", f"payments/{txid}").json
    return payment["direction"], payment["amount_sat"], payment["state"]


def reload(wallet):
    name = wallet.getwalletinfo()["walletname"]
    wallet.unloadwallet()
    wallet.loadwallet(name)


def with_coins(node, *kinds):
    wallet = attached(funded(node))
    node.wallet("miner").sendmany("", {wallet.getnewaddress("", kind): 1 for kind in kinds})
    mine(node)
    return wallet


def test_a_payment_from_a_taproot_coin_stays_outside_the_account(node):
    wallet = with_coins(node, "bech32m")
    wallet.sendtoaddress(SOMEBODY, 0.1)
    assert (rest(wallet, "GET", "payments").json["items"], rest(wallet, "GET", "balance").json["total_sat"]) == ([], 0)


@pytest.mark.parametrize(("kinds", "change"), [("bech32m", "bech32"), ("bech32", "bech32m"), ("bech32 legacy", "p2sh-segwit")])
def test_a_payment_that_crosses_the_account_has_its_true_amount(node, kinds, change):
    wallet = with_coins(node, *kinds.split())
    txid = wallet.send({SOMEBODY: 0.1}, inputs=coins(wallet), change_type=change)["txid"]
    assert shown(wallet, txid) == ("outgoing", sat(0.1), "pending")
    mine(node)
    reload(wallet)
    assert shown(wallet, txid) == ("outgoing", sat(0.1), "confirmed")


def test_change_of_a_raw_transaction_is_not_a_deposit(node):
    wallet = with_coins(node, "bech32m")
    txid = spend(wallet, coins(wallet), {SOMEBODY: 0.1, wallet.getrawchangeaddress(): 0.8999})
    assert shown(wallet, txid) == ("outgoing", sat(0.1), "pending")


def test_a_payment_that_waits_for_its_lock_time_holds_its_coins_and_is_sent(node):
    wallet = attached(funded(node, 1))
    txid = wallet.send({SOMEBODY: 0.1}, locktime=node.getblockcount() + 1)["txid"]
    assert shown(wallet, txid) == ("outgoing", sat(0.1), "unsent")
    assert rest(wallet, "GET", "balance").json["spendable_sat"] == 0
    mine(node)
    assert shown(wallet, txid)[2] == "pending"
    assert txid in node.getrawmempool()


def test_a_payment_that_is_abandoned_over_rest_is_not_sent_again(node):
    wallet = attached(funded(node, 1))
    txid = wallet.send({SOMEBODY: 0.1}, locktime=node.getblockcount() + 1)["txid"]
    assert rest(wallet, "DELETE", f"payments/{txid}").status == 204
    mine(node)
    reload(wallet)
    assert txid not in node.getrawmempool()
    assert (wallet.getbalance(), wallet.gettransaction(txid)["details"][0]["abandoned"]) == (1, True)


def test_the_coin_of_a_psbt_is_not_reported_as_unlocked(node):
    wallet = attached(funded(node, 1))
    held = coins(wallet)
    assert rest(wallet, "POST", "psbts", {"recipients": [{"address": SOMEBODY, "amount_sat": 100_000}]}).status == 201
    assert wallet.listlockunspent() == held
    with refused("-4 A PSBT"):
        wallet.lockunspent(True, held)


@pytest.mark.parametrize("kind", ["bech32", "bech32m"])
def test_a_lock_ends_when_its_coin_is_spent(node, kind):
    wallet = with_coins(node, kind, kind)
    locked, other = coins(wallet)
    wallet.lockunspent(False, [locked])
    reload(wallet)
    spend(wallet, [locked, other], {SOMEBODY: 1.9999})
    spend(wallet, [other], {SOMEBODY: 0.999})
    mine(node)
    assert (wallet.listlockunspent(), coins(wallet)) == ([], [locked])
    wallet.lockunspent(False, [locked])
    reload(wallet)
    assert wallet.listlockunspent() == [locked]


def test_a_lock_that_is_ended_over_rest_is_in_no_backup(node, tmp_path):
    wallet = attached(funded(node, 1))
    [coin] = coins(wallet)
    wallet.lockunspent(False, [coin])
    assert rest(wallet, "POST", "coins/unfreeze", {"coins": ["{txid}:{vout}".format(**coin)]}).status == 204
    wallet.backupwallet(str(tmp_path / "backup"))
    node.restorewallet("unfrozen", str(tmp_path / "backup"))
    assert wallet.listlockunspent() == node.wallet("unfrozen").listlockunspent() == []


def test_the_sync_returns_only_the_labels_that_it_names(node):
    wallet = attached(node.new_wallet("labels"))
    rent, food = wallet.getnewaddress("rent"), wallet.getnewaddress("food")
    for query, expected in [("", {rent: "rent", food: "food"}), ("?labels=", {}), (f"?labels={SOMEBODY},{rent}", {rent: "rent"})]:
        assert wallet_service(node, "POST", f"test-wallets/labels/sync{query}", {"receiving": 0, "change": 0}).json["labels"] == expected


def test_a_deposit_beyond_the_keypool_is_found_after_the_keypool_has_moved(node):
    wallet, payer = node.new_wallet("invoices"), node.wallet("miner")
    addresses = [wallet_service(node, "POST", "wallets/invoices/addresses", {}).json["address"] for _ in range(6)]
    for address in (addresses[5], addresses[0]):
        payer.sendtoaddress(address, 1)
        mine(node)
    # A call to any wallet applies the blocks to all of them.
    payer.getbalance()
    assert wallet.getbalance() == 2


def test_a_deposit_beyond_the_keypool_is_notified(tmp_path):
    with bitcoind(tmp_path, f"-walletnotify=touch {tmp_path}/%s", "-keypool=1") as node:
        node.createwallet("shop")
        addresses = [wallet_service(node, "POST", "wallets/shop/addresses", {}).json["address"] for _ in range(2)]
        [block] = node.generatetoaddress(1, addresses[1])
        wait_for("the notification", (tmp_path / node.getblock(block)["tx"][0]).exists)


def test_a_payment_that_waits_for_its_lock_time_can_be_bumped(node):
    wallet = attached(funded(node, 1))
    first = wallet.send({SOMEBODY: 0.1}, locktime=node.getblockcount() + 1)["txid"]
    second = wallet.bumpfee(first)["txid"]
    mine(node)
    assert shown(wallet, second) == ("outgoing", sat(0.1), "pending")
    assert {first, second} & set(node.getrawmempool()) == {second}


def test_a_waiting_payment_gives_way_only_to_a_payment_that_is_accepted(node):
    wallet = attached(funded(node, 1))
    inputs = coins(wallet)
    first = wallet.send({SOMEBODY: 0.1}, locktime=9999)["txid"]
    with refused("-4 The transaction was rejected"):
        wallet.send({"data": "00" * 200}, inputs=inputs)
    assert shown(wallet, first)[2] == "unsent"
    second = wallet.send({SOMEBODY: 0.2}, inputs=inputs)["txid"]
    assert second in node.getrawmempool()
    assert (shown(wallet, first)[2], shown(wallet, second)[2]) == ("released", "pending")


def test_a_waiting_payment_does_not_replace_one_in_the_mempool(node):
    wallet = attached(funded(node, 1))
    inputs = coins(wallet)
    wallet.send({SOMEBODY: 0.1}, locktime=9999)
    sent = spend(wallet, inputs, {SOMEBODY: 0.9999})
    assert (shown(wallet, sent)[2], rest(wallet, "GET", "balance").json["total_sat"]) == ("pending", 0)
    wallet.send({SOMEBODY: 0.2}, inputs=inputs, locktime=9999)
    assert shown(wallet, sent)[2] == "pending"


def test_a_transfer_between_the_account_and_another_descriptor_is_internal(node):
    wallet = attached(funded(node, 1))
    for kind in "bech32m", "bech32":
        txid = wallet.sendall([wallet.getnewaddress("", kind)])["txid"]
        assert shown(wallet, txid)[0] == "internal", kind
        mine(node)
