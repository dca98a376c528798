"""The drop-in attaches a wallet's account when REST first asks for it, with all that JSON-RPC has done until then."""

from concurrent.futures import ThreadPoolExecutor

import pytest

from drop_in import bitcoind
from network import SOMEBODY, get, wait_for
from test_bitcoind_results import OTHER, lose_mempool, rest
from test_bitcoind_services import has_index, logged_url
from test_bitcoind_wallet import coins, funded, mine, miner, sat, spend, wallet_service

PAYMENT = {"recipients": [{"address": SOMEBODY, "amount_sat": 5_000_000}]}


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with bitcoind(tmp_path_factory.mktemp("accounts"), "-fallbackfee=0.0001", "-keypool=5") as node:
        miner(node)
        yield node


def shown(wallet, txid):
    payment = rest(wallet, "GET", f"payments/{txid}").json
    return payment["direction"], payment["amount_sat"], payment["state"]


def test_the_account_gets_what_was_acknowledged_before_a_kill(tmp_path):
    with bitcoind(tmp_path, "-keypool=5") as node:
        wallet = miner(node)
        issued = [wallet.getnewaddress("rent"), *(wallet.getnewaddress() for _ in range(1100))]
        paid = wallet.sendtoaddress(SOMEBODY, 1, "March")
        mine(node, 3)
        locked, spent = coins(wallet)[:2]
        wallet.lockunspent(False, [locked])
        signed = wallet.signrawtransactionwithwallet(wallet.createrawtransaction([spent], {issued[-1]: 49.999}))["hex"]
        assert get(f"{logged_url(node, 'Wallet service')}/health/ready").status == 200
        assert not has_index(node) and not any(tmp_path.rglob("miner.sqlite"))
    with bitcoind(tmp_path) as node:
        wallet = node.wallet("miner")
        assert (shown(wallet, paid), rest(wallet, "GET", f"payments/{paid}").json["label"]) == (("outgoing", sat(1), "confirmed"), "March")
        assert rest(wallet, "GET", f"addresses/{issued[0]}").json["label"] == "rent"
        assert shown(wallet, node.sendrawtransaction(signed))[0] == "internal"
        assert not rest(wallet, "GET", "payout-queue").json.get("unexplained_spends")
        fresh = rest(wallet, "POST", "addresses", {}).json["address"]
        assert fresh not in issued
        assert wallet.listlockunspent() == [locked]
        assert rest(wallet, "POST", "coins/unfreeze", {"coins": ["{txid}:{vout}".format(**locked)]}).status == 204
    with bitcoind(tmp_path) as node:
        assert node.getnewaddress() not in {*issued, fresh}
        assert node.listlockunspent() == []


def test_the_first_payment_over_rest_replaces_none_of_json_rpc(node):
    for _ in range(3):
        wallet = funded(node, 1)
        with ThreadPoolExecutor(4) as pool:
            by_rpc = pool.submit(lambda it=wallet: [it.sendtoaddress(SOMEBODY, 0.001, fee_rate=rate) for rate in range(10, 26)])
            by_rest = list(pool.map(lambda _, it=wallet: rest(it, "POST", "payments", PAYMENT | {"fee_rate_sat_vb": 40}), range(3)))
        assert [response.text for response in by_rest if response.status != 201] == []
        assert {*by_rpc.result(), *(response.json["txid"] for response in by_rest)} == set(node.getrawmempool())
        mine(node)


@pytest.mark.parametrize("is_lost", [False, True])
def test_an_earlier_payment_outside_the_mempool_holds_its_coin(node, is_lost):
    wallet = funded(node, 1)
    txid = wallet.send({SOMEBODY: 0.1}, locktime=0 if is_lost else 9999)["txid"]
    if is_lost:
        lose_mempool(node)
    assert shown(wallet, txid) == ("outgoing", sat(0.1), "unsent")
    assert rest(wallet, "POST", "payments", PAYMENT).json["code"] == "insufficient-funds"
    assert rest(wallet, "DELETE", f"payments/{txid}").status == 204
    assert (wallet.getbalance(), node.getrawmempool()) == (1, [])
    mine(node, 13)


def attached(node, *amounts):
    wallet = funded(node, *amounts)
    assert rest(wallet, "GET", "balance").status == 200
    return wallet


def reload(node, wallet):
    wallet.unloadwallet()
    node.loadwallet(wallet.path.removeprefix("/wallet/"))


def test_loading_a_wallet_sends_no_payment_that_the_account_has_blocked(node):
    wallet, other = attached(node, 1, 2), node.new_wallet("second", blank=True)
    other.importdescriptors([{"desc": it["desc"], "timestamp": 0} for it in wallet.listdescriptors(True)["descriptors"]])
    txid = rest(wallet, "POST", "payments", PAYMENT).json["txid"]
    [coin] = other.listunspent(1)
    unsigned = other.createrawtransaction([coin], {SOMEBODY: 0.05, OTHER: round(coin["amount"] - 0.0501, 8)})
    duplicate = other.signrawtransactionwithwallet(unsigned)["hex"]
    wallet.getbalance()
    first = node.generatetoaddress(12, OTHER)[0]
    assert shown(wallet, txid)[2] == "confirmed"
    other.unloadwallet()
    node.invalidateblock(first)
    node.generateblock(OTHER, [duplicate])
    assert shown(wallet, txid)[2] == "unsent"
    reload(node, wallet)
    assert node.getrawmempool() == []
    mine(node, 13)


@pytest.mark.parametrize("way", ["bumpfee", "send"])
def test_rest_follows_the_payment_that_takes_the_coin_of_a_lost_one(node, way):
    wallet = attached(node, 1)
    inputs, lost = coins(wallet), wallet.sendtoaddress(SOMEBODY, 0.1)
    lose_mempool(node)
    assert shown(wallet, lost)[2] == "unsent"
    txid = (wallet.bumpfee(lost) if way == "bumpfee" else wallet.send({OTHER: 0.2}, inputs=inputs))["txid"]
    balance = sat(wallet.getbalance())
    assert (shown(wallet, txid)[2], rest(wallet, "GET", "balance").json["spendable_sat"]) == ("pending", balance)
    mine(node, 13)


def test_a_lost_payment_of_rest_is_sent_again_with_its_parent_of_json_rpc(node):
    wallet = attached(node, 1)
    txids = [wallet.sendtoaddress(SOMEBODY, 0.1), rest(wallet, "POST", "payments", PAYMENT).json["txid"]]
    node.invalidateblock(node.generatetoaddress(12, OTHER)[0])
    assert [shown(wallet, it)[2] for it in txids] == ["pending"] * 2
    mine(node, 13)


def test_the_lock_of_a_coin_that_the_chain_lacks_is_handed_over(node):
    wallet = funded(node)
    node.wallet("miner").sendtoaddress(wallet.getnewaddress(), 1)
    first = node.generatetoaddress(12, OTHER)[0]
    wallet.lockunspent(False, coins(wallet), True)
    node.invalidateblock(first)
    assert rest(wallet, "GET", "balance").status == 200
    node.reconsiderblock(first)
    assert rest(wallet, "POST", "payments", PAYMENT).json["code"] == "insufficient-funds"


def test_abandoning_a_lost_fee_bump_over_rest_does_not_bring_its_original_back(node):
    wallet = funded(node, 1)
    bump = wallet.bumpfee(wallet.sendtoaddress(SOMEBODY, 0.1))["txid"]
    lose_mempool(node)
    assert rest(wallet, "DELETE", f"payments/{bump}").status == 204
    assert rest(wallet, "GET", "balance").json["spendable_sat"] == sat(1)
    reload(node, wallet)
    assert node.getrawmempool() == []
    mine(node, 13)


def test_an_earlier_payment_that_crosses_the_account_has_its_true_amount(node):
    wallet = funded(node, 1)
    node.wallet("miner").sendtoaddress(wallet.getnewaddress("", "legacy"), 1)
    mine(node)
    txid = wallet.send({SOMEBODY: 0.1}, inputs=coins(wallet), change_type="bech32m")["txid"]
    assert shown(wallet, txid) == ("outgoing", sat(0.1), "pending")
    mine(node)


def test_rest_bumps_an_earlier_payment(node):
    wallet = funded(node, 1)
    first = wallet.sendtoaddress(SOMEBODY, 0.1)
    second = rest(wallet, "POST", f"payments/{first}/bump", {"fee_rate_sat_vb": 30}).json["txid"]
    assert (node.getrawmempool(), wallet.gettransaction(first)["replaced_by_txid"]) == ([second], second)
    mine(node)


def test_a_later_sibling_is_reported_without_a_wallet_call(node):
    wallet = funded(node)
    taproot, own = wallet.getnewaddress("", "bech32m"), wallet.getnewaddress()
    signer = node.new_wallet("signer", blank=True)
    signer.importdescriptors([{"desc": it["desc"], "timestamp": "now"} for it in wallet.listdescriptors(True)["descriptors"]])
    assert rest(wallet, "GET", "balance").status == 200
    node.wallet("miner").sendtoaddress(taproot, 1)
    txid = spend(signer, coins(signer), {own: 0.9999})
    wait_for("the report", lambda: shown(wallet, txid)[0] == "internal")
    mine(node)


def test_a_label_that_rest_would_refuse_stays_with_json_rpc(node):
    wallet = funded(node)
    address = wallet.getnewaddress("x" * 300)
    assert rest(wallet, "GET", f"addresses/{address}").json["label"] is None
    assert wallet.getaddressinfo(address)["labels"] == ["x" * 300]


def test_the_list_has_the_loaded_wallets(tmp_path):
    with bitcoind(tmp_path, "-keypool=1") as node:
        for name in "first", "second", "unloaded":
            node.createwallet(name)
        node.unloadwallet("unloaded")
        assert wallet_service(node, "GET", "wallets/first/balance", token="wrong").status == 401
        assert wallet_service(node, "GET", "wallets/unloaded/balance").status == 404
        assert not has_index(node)
        assert [it["name"] for it in wallet_service(node, "GET", "wallets").json["wallets"]] == ["first", "second"]
