"""Calls after which a test could pass on the drop-in and fail on Bitcoin Core, or the reverse. The expected values are Core 31.1's."""

import pytest

from drop_in import bitcoind
from network import SOMEBODY
from test_bitcoind_wallet import NAMES, add_descriptor, coins, funded, mine, miner, refused, sat, spend, wallet_service

OTHER = "bcrt1qw508d6qejxtdg4y5r3zarvary0c5xw7kygt080"


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with bitcoind(tmp_path_factory.mktemp("results"), "-fallbackfee=0.0001", "-keypool=5") as node:
        miner(node)
        yield node


def rest(wallet, method, path, body=None):
    return wallet_service(wallet, method, f"wallets/{wallet.path.removeprefix('/wallet/')}/{path}", body)


def lose_mempool(node):
    """Only the top ten invalidated blocks return their transactions."""
    node.invalidateblock(node.generatetoaddress(12, OTHER)[0])
    assert node.getrawmempool() == []


@pytest.mark.parametrize("rest_asks", ["never", "before the payment", "after the payment", "after the loss"])
@pytest.mark.parametrize("way", ["sendtoaddress", "bumpfee", "sendrawtransaction"])
def test_a_lost_payment_can_be_abandoned(node, way, rest_asks):
    def ask(now):
        if rest_asks in now:
            assert rest(payer, "GET", "balance").status == 200

    payer, payee = funded(node, 2), funded(node)
    ask({"before the payment"})
    if way == "sendrawtransaction":
        txid = spend(payer, coins(payer), {payee.getnewaddress(): 1.9999})
    else:
        txid = payer.sendtoaddress(payee.getnewaddress(), 1)
    if way == "bumpfee":
        first, txid = txid, payer.bumpfee(txid)["txid"]
    ask({"before the payment", "after the payment"})
    lose_mempool(node)
    ask({"before the payment", "after the payment", "after the loss"})
    payer.abandontransaction(txid)
    if way == "bumpfee":
        payer.abandontransaction(first)
    mine(node, 13)
    assert (payer.getbalance(), payee.getbalance(), node.getrawmempool()) == (2, 0, [])
    assert rest(payer, "GET", "balance").json["spendable_sat"] == sat(2)


@pytest.mark.parametrize("has_account", [False, True])
def test_a_lost_payment_is_sent_again_when_its_wallet_is_loaded(node, has_account):
    wallet = funded(node, 1)
    assert not has_account or rest(wallet, "GET", "balance").status == 200
    txid = wallet.sendtoaddress(SOMEBODY, 0.1)
    lose_mempool(node)
    name = wallet.getwalletinfo()["walletname"]
    assert node.getrawmempool() == []
    wallet.unloadwallet()
    node.loadwallet(name)
    assert node.getrawmempool() == [txid]
    mine(node)


def test_a_lost_payment_of_rest_is_sent_again(node):
    wallet = funded(node, 1)
    txid = rest(wallet, "POST", "payments", {"recipients": [{"address": SOMEBODY, "amount_sat": 100_000}]}).json["txid"]
    node.invalidateblock(node.generatetoaddress(12, OTHER)[0])
    assert rest(wallet, "GET", f"payments/{txid}").json["state"] == "pending"
    assert node.getrawmempool() == [txid]
    mine(node)


@pytest.mark.parametrize("marks_change", [False, True])
def test_the_change_of_inactive_descriptors_is_not_received(node, marks_change):
    owner, watcher = funded(node), node.new_wallet(next(NAMES), disable_private_keys=True)
    for it in owner.listdescriptors()["descriptors"]:
        if it["desc"].startswith("wpkh"):
            request = {"desc": it["desc"], "timestamp": "now", "internal": marks_change and it["internal"]}
            assert watcher.importdescriptors([request])[0]["success"]
    node.wallet("miner").sendtoaddress(owner.getnewaddress(), 5)
    mine(node)
    owner.sendtoaddress(SOMEBODY, 1)
    mine(node)
    assert [(it["category"], it["amount"]) for it in watcher.listtransactions()] == [("receive", 5), ("send", -1)]
    assert watcher.listreceivedbyaddress() == []


def test_an_issued_address_stays_a_receiving_one_when_its_descriptor_is_replaced(node):
    wallet = funded(node)
    issued = wallet.getnewaddress()
    unissued = node.deriveaddresses(wallet.getaddressinfo(issued)["parent_desc"], [1, 1])[0]
    assert add_descriptor(wallet, f"wpkh({master_key(wallet)}/7/*)", active=True)["success"]
    assert [wallet.getaddressinfo(it)["labels"] for it in (issued, unissued)] == [[""], []]


def test_a_transaction_is_found_in_a_stale_block(node):
    wallet = funded(node, 1)
    unsigned = [wallet.createrawtransaction(coins(wallet), {SOMEBODY: amount}) for amount in (0.999, 0.998, 0.997)]
    first, second, never_mined = (wallet.signrawtransactionwithwallet(it)["hex"] for it in unsigned)
    txid = node.sendrawtransaction(first)
    unconnected = node.generateblock(OTHER, [never_mined], False)["hex"]
    stale = node.generatetoaddress(2, SOMEBODY)[0]
    node.submitblock(unconnected)
    assert node.getrawtransaction(txid, True)["confirmations"] == 2
    with refused("-5 No such mempool or blockchain"):
        node.getrawtransaction(node.decoderawtransaction(never_mined)["txid"])
    node.invalidateblock(node.getchaintips()[[it["status"] for it in node.getchaintips()].index("valid-headers")]["hash"])
    node.invalidateblock(stale)
    node.generateblock(OTHER, [second])
    found = node.getrawtransaction(txid, True)
    assert (found["confirmations"], found["blockhash"], node.getrawtransaction(txid)) == (0, stale, first)
    assert not {"in_active_chain", "blocktime"} & set(found)
    mine(node, 2)


@pytest.mark.parametrize(
    ("option", "value", "message"),
    [
        ("subtractFeeFromOutputs", [0], "Use subtract_fee_from_outputs instead of subtractFeeFromOutputs"),
        ("changeAddress", OTHER, "Use change_address instead of changeAddress"),
        ("changePosition", 0, "Use change_position instead of changePosition"),
        ("lockUnspents", False, "Use lock_unspents instead of lockUnspents"),
        ("conf_target", 6, "Specify estimate_mode"),
    ],
)
def test_send_and_sendall_refuse_the_options_of_other_methods(node, option, value, message):
    wallet, options = node.wallet("miner"), {option: value, "add_to_wallet": False}
    with refused(f"-8 {message}"):
        wallet.send({SOMEBODY: 1}, None, None, None, options)
    with refused(f"-8 {message}"):
        wallet.sendall([SOMEBODY], None, None, None, options)


@pytest.mark.parametrize(("option", "is_applied"), [("subtractFeeFromOutputs", True), ("subtract_fee_from_outputs", False)])
def test_funding_takes_the_fee_from_outputs_under_one_spelling(node, option, is_applied):
    wallet, options = node.wallet("miner"), {option: [0], "changePosition": 1}
    psbt = node.decodepsbt(wallet.walletcreatefundedpsbt([], {SOMEBODY: 1}, 0, options)["psbt"])["tx"]
    raw = node.decoderawtransaction(wallet.fundrawtransaction(node.createrawtransaction([], {SOMEBODY: 1}), options)["hex"])
    assert [it["vout"][0]["value"] < 1 for it in (psbt, raw)] == [is_applied] * 2


def master_key(wallet):
    private = next(it["desc"] for it in wallet.listdescriptors(True)["descriptors"] if it["desc"].startswith("wpkh"))
    return private.removeprefix("wpkh(").split("/")[0]


def test_a_taproot_payment_pays_for_its_key_path_and_needs_no_previous_transaction(node):
    key, wallet = master_key(funded(node)), node.new_wallet(next(NAMES), blank=True)
    assert add_descriptor(wallet, f"tr({key}/0/*,pk({key}/1/*))", active=True)["success"]
    node.wallet("miner").sendtoaddress(wallet.getnewaddress("", "bech32m"), 1)
    mine(node)
    [spent] = node.decodepsbt(wallet.sendall([SOMEBODY], fee_rate=10, psbt=True)["psbt"])["inputs"]
    assert ("witness_utxo" in spent, "non_witness_utxo" in spent) == (True, False)
    entry = node.getmempoolentry(wallet.sendall([SOMEBODY], fee_rate=10)["txid"])
    assert (entry["vsize"], sat(entry["fees"]["base"])) == (99, 1000)
    mine(node)


def test_listunspent_refuses_a_repeated_address_and_an_unknown_option(node):
    with refused("-8 Invalid parameter, duplicated address"):
        node.wallet("miner").listunspent(0, 9, [SOMEBODY, SOMEBODY])
    with refused("-3 Unexpected key minimumamount"):
        node.wallet("miner").listunspent(0, 9, [], True, {"minimumamount": 1})


def test_a_conflicting_block_ends_an_abandonment(node):
    wallet = funded(node, 1)
    inputs = coins(wallet)
    first = wallet.send({SOMEBODY: 0.1}, locktime=9999)["txid"]
    wallet.abandontransaction(first)
    spend(wallet, inputs, {SOMEBODY: 0.9999})
    block = mine(node)
    node.invalidateblock(block)
    assert not wallet.gettransaction(first)["details"][0]["abandoned"]
    node.reconsiderblock(block)
