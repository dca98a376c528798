"""The wallet of the drop-in `bitcoind`. Expected values follow from the rules of Bitcoin Core 28."""

import itertools
import json
import subprocess
from concurrent.futures import ThreadPoolExecutor

import pytest

from drop_in import RpcError, bitcoind
from network import PATIENCE_S, SOMEBODY, bearer, request

PURPOSES = {"legacy": 44, "p2sh-segwit": 49, "bech32": 84, "bech32m": 86}
# The private key 1, compressed, and its P2PKH address.
KEY, KEY_ADDRESS = "cMahea7zqjxrtgAbB7LSGbcQUr1uX1ojuat9jZodMN87JcbXMTcA", "mrCDrCybB6J1vRfbwM5hemdJz73FwDBC8r"
NAMES = (f"w{number}" for number in itertools.count())


def sat(btc):
    return round(btc * 1e8)


def mine(node, blocks=1):
    return node.generatetoaddress(blocks, SOMEBODY)[-1]


def miner(node):
    wallet = node.new_wallet("miner", load_on_startup=True)
    node.generatetoaddress(101, wallet.getnewaddress())
    return wallet


def funded(node, *amounts):
    wallet = node.new_wallet(next(NAMES))
    if amounts:
        node.wallet("miner").sendmany("", {wallet.getnewaddress(): amount for amount in amounts})
        mine(node)
    return wallet


def coins(wallet):
    return [{"txid": coin["txid"], "vout": coin["vout"]} for coin in wallet.listunspent(0)]


def spend(wallet, inputs, outputs):
    return wallet.sendrawtransaction(wallet.signrawtransactionwithwallet(wallet.createrawtransaction(inputs, outputs))["hex"])


def add_descriptor(wallet, text, **options):
    checksum = wallet.getdescriptorinfo(text)["checksum"]
    return wallet.importdescriptors([{"desc": f"{text}#{checksum}", "timestamp": 0, **options}])[0]


def refused(pattern):
    return pytest.raises(RpcError, match=f"^{pattern}")


def wallet_service(node, method, path, body=None, token=None):
    url = (node.folder / "regtest/debug.log").read_text().rsplit("Wallet service on ")[-1].split()[0]
    [file] = node.folder.rglob("wallet.token")
    return request(method, f"{url}/v1/{path}", body, bearer(token or file.read_text().strip()))


def attached(wallet):
    """Makes REST ask for the wallet's account."""
    assert wallet_service(wallet, "GET", f"wallets/{wallet.getwalletinfo()['walletname']}").status == 200
    return wallet


def cli(node, wallet, *arguments):
    words = [word if isinstance(word, str) else json.dumps(word) for word in arguments]
    options = ["-regtest", f"-datadir={node.folder}", f"-rpcport={node.port}", *([f"-rpcwallet={wallet}"] if wallet else [])]
    result = subprocess.run([node.folder / "bin/bitcoin-cli", *options, *words], capture_output=True, text=True, timeout=PATIENCE_S)
    assert result.returncode == 0, result.stderr
    return json.loads(result.stdout) if result.stdout[0] in "[{" else result.stdout.strip()


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with bitcoind(tmp_path_factory.mktemp("wallet"), "-fallbackfee=0.0001") as node:
        miner(node)
        yield node


def test_a_mined_conflict_outside_the_wallet_makes_a_deposit_and_its_child_negative(node):
    payer, shop = funded(node, 1), funded(node)
    inputs = coins(payer)
    deposit = spend(payer, inputs, {shop.getnewaddress(): 0.9999})
    child = spend(shop, coins(shop), {shop.getnewaddress(): 0.9998})
    winner = spend(payer, inputs, {SOMEBODY: 0.999})
    first = mine(node)
    mine(node, 2)
    for listed in (shop.listtransactions(), shop.listsinceblock()["transactions"]):
        assert [(item["category"], item["confirmations"], item["abandoned"]) for item in listed] == [("send", -3, False)]
    assert (shop.gettransaction(deposit)["confirmations"], shop.gettransaction(deposit)["details"]) == (-3, [])
    node.invalidateblock(first)
    for txid in (deposit, child):
        shown = shop.gettransaction(txid)
        assert (shown["confirmations"], shown["mempoolconflicts"]) == (0, [winner])
    assert coins(shop) == []
    node.reconsiderblock(first)


def test_transactions_are_listed_in_order_with_the_mock_time_also_if_replaced(node):
    payer, shop = funded(node, 1), funded(node)
    inputs, address = coins(payer), shop.getnewaddress()
    start, expected = node.getblockchaininfo()["time"], []
    for step in (1, 2, 3):
        node.setmocktime(start + 1000 * step)
        expected.append((spend(payer, inputs, {address: f"0.99{9 - step}"}), start + 1000 * step))
    node.setmocktime(0)
    assert [(item["txid"], item["timereceived"]) for item in shop.listtransactions()] == expected


@pytest.mark.parametrize(("amount", "lock_time"), [(1.999, 9999), (2, 0)])
def test_complete_depends_on_scripts_alone(node, amount, lock_time):
    ann, ben = funded(node, 1), funded(node, 1)
    half = ben.signrawtransactionwithwallet(node.createrawtransaction(coins(ann) + coins(ben), {SOMEBODY: amount}, lock_time))["hex"]
    assert ann.signrawtransactionwithwallet(half)["complete"]
    assert not ann.signrawtransactionwithwallet("01" + half[2:])["complete"]


def test_bumpfee_pays_the_rate_up_to_maxtxfee_and_protects_a_child(node):
    payer, shop = funded(node, 1), funded(node)
    first = payer.sendtoaddress(shop.getnewaddress(), 0.001)
    with refused("-4 .*maxtxfee"):
        payer.bumpfee(first, fee_rate=71_000)
    bumped = payer.bumpfee(first, fee_rate=1000)
    assert sat(bumped["fee"]) == 141 * 1000
    spend(shop, coins(shop), {SOMEBODY: 0.0009})
    with refused("-8 .*descendants in the mempool"):
        payer.bumpfee(bumped["txid"], fee_rate=2000)


def test_a_bump_without_change_adds_a_coin_or_takes_from_a_named_output(node):
    wallet = funded(node, 1, 1)
    first = wallet.sendall([SOMEBODY], inputs=coins(wallet)[:1])["txid"]
    assert len(node.decodepsbt(wallet.psbtbumpfee(first)["psbt"])["inputs"]) == 2
    second = wallet.bumpfee(first, fee_rate=20, original_change_index=0)["txid"]
    assert [sat(output["value"]) for output in node.getrawtransaction(second, 1)["vout"]] == [sat(1) - 20 * 110]


def test_a_bump_takes_new_outputs_until_the_payment_is_mined(node):
    wallet = funded(node, 1)
    txid = wallet.bumpfee(wallet.sendtoaddress(SOMEBODY, 0.1), fee_rate=20, outputs={wallet.getrawchangeaddress(): 0.25})["txid"]
    assert [sat(output["value"]) for output in node.getrawtransaction(txid, 1)["vout"]] == [sat(0.25) - 20 * 141, sat(0.75)]
    mine(node)
    with refused("-1 .*is already spent"):
        wallet.bumpfee(txid)


def test_only_unsigned_transactions_are_funded_below_the_minimum_rate(node):
    wallet, outputs = node.wallet("miner"), {SOMEBODY: 0.1}
    assert wallet.fundrawtransaction(node.createrawtransaction([], outputs), feeRate=0)["fee"] == 0
    assert sat(wallet.walletcreatefundedpsbt([], outputs, fee_rate=0.5)["fee"]) == 71
    with refused("-4 .*lower than the minimum"):
        wallet.send(outputs, fee_rate=0.5)


def test_a_payment_pays_for_a_cheaper_parent(node):
    wallet = funded(node, 1)
    txids = [wallet.sendtoaddress(SOMEBODY, 0.1, fee_rate=rate) for rate in (2, 10, 5)]
    # A payment counts with its estimated size, and its parent with the signed size. A short signature makes that 140 vB.
    shortfall = node.getmempoolentry(txids[0])["vsize"] * 10 - 141 * 2
    assert [-sat(wallet.gettransaction(txid)["fee"]) for txid in txids] == [141 * 2, 141 * 10 + shortfall, 141 * 5]


def test_one_transaction_spends_all_address_types(node):
    wallet = funded(node)
    addresses = [wallet.getnewaddress(kind, kind) for kind in PURPOSES]
    for address, (kind, purpose) in zip(addresses, PURPOSES.items(), strict=True):
        info, change = wallet.getaddressinfo(address), wallet.getaddressinfo(wallet.getrawchangeaddress(kind))
        assert (info["hdkeypath"], info["labels"], info["ischange"]) == (f"m/{purpose}h/1h/0h/0/0", [kind], False)
        assert (change["hdkeypath"], change["ischange"]) == (f"m/{purpose}h/1h/0h/1/0", True)
        assert node.deriveaddresses(info["desc"]) == node.deriveaddresses(info["parent_desc"], 0) == [address]
    assert node.verifymessage(addresses[0], wallet.signmessage(addresses[0], "hello"), "hello")
    wallet.setlabel(SOMEBODY, "legacy")
    assert wallet.listlabels() == sorted(PURPOSES)
    assert wallet.getaddressesbylabel("legacy") == {addresses[0]: {"purpose": "receive"}, SOMEBODY: {"purpose": "send"}}
    node.wallet("miner").sendmany("", dict.fromkeys(addresses, 1))
    mine(node)
    entry = node.getmempoolentry(wallet.sendall([SOMEBODY, {addresses[3]: 0.5}], fee_rate=7)["txid"])
    assert entry["vsize"] <= sat(entry["fees"]["base"]) / 7 <= entry["vsize"] + 3
    assert wallet.getbalance() == 0.5
    assert [wallet.getreceivedbyaddress(addresses[3], depth) for depth in (0, 1, 2)] == [1.5, 1, 0]


def test_an_import_finds_earlier_coins_from_its_timestamp(node):
    node.wallet("miner").sendtoaddress(KEY_ADDRESS, 1)
    mine(node)
    blank, watching = node.new_wallet("blank", blank=True), node.new_wallet("watching", disable_private_keys=True)
    with refused("-4 .*no available keys"):
        blank.getnewaddress()
    assert add_descriptor(blank, f"addr({KEY_ADDRESS})")["error"]["code"] == -4
    assert add_descriptor(watching, f"pkh({KEY})")["error"]["code"] == -4
    assert add_descriptor(blank, f"pkh({KEY})", active=True)["error"]["code"] == -8
    assert add_descriptor(watching, f"addr({KEY_ADDRESS})", timestamp=2**32) == {"success": True}
    assert watching.getbalance() == 0
    watching.rescanblockchain()
    assert [(coin["amount"], coin["solvable"]) for coin in watching.listunspent()] == [(1, False)]
    assert add_descriptor(blank, f"combo({KEY})", label="old") == {"success": True}
    assert [item["amount"] for item in blank.listtransactions("old")] == [1]
    with refused("-6 .*needs a change address"):
        blank.sendtoaddress(node.wallet("miner").getnewaddress(), 0.001)
    blank.sendall([node.wallet("miner").getnewaddress()])
    assert watching.getbalance() == 0


def test_funding_takes_foreign_and_already_spent_inputs_and_locks_its_own(node):
    ann, ben = funded(node, 1), funded(node, 1)
    [own], [foreign], descriptor = coins(ann), coins(ben), ben.listunspent()[0]["desc"]
    replaced = ben.sendtoaddress(SOMEBODY, 0.1, fee_rate=1)
    raw = node.createrawtransaction([foreign], {SOMEBODY: 1.5})
    assert ben.fundrawtransaction(node.createrawtransaction([foreign], {SOMEBODY: 0.5}), add_inputs=False)["changepos"] == 1
    with refused("-4 Not solvable"):
        ann.fundrawtransaction(raw)
    assert sat(ann.fundrawtransaction(raw, solving_data={"descriptors": [descriptor]})["fee"]) == 10 * (141 + 68)
    result = ann.fundrawtransaction(raw, {"input_weights": [{**foreign, "weight": 1000}], "lockUnspents": True, "change_position": 0})
    assert (sat(result["fee"]), result["changepos"], ann.listlockunspent()) == (10 * (141 + 250), 0, [own])
    node.sendrawtransaction(ben.signrawtransactionwithwallet(ann.signrawtransactionwithwallet(result["hex"])["hex"])["hex"])
    assert replaced not in node.getrawmempool()
    assert ann.listlockunspent() == []


def test_a_transaction_outside_the_mempool_holds_its_coins_until_it_is_abandoned(node):
    wallet = funded(node, 1)
    waiting = wallet.send({SOMEBODY: 0.5}, locktime=9999)["txid"]
    assert wallet.getbalance() == 0
    wallet.abandontransaction(waiting)
    assert (wallet.getbalance(), wallet.gettransaction(waiting)["details"][0]["abandoned"]) == (1, True)
    sent = wallet.send({SOMEBODY: 0.5})["txid"]
    with refused("-5 .*not eligible"):
        wallet.abandontransaction(sent)


def test_listsinceblock_reports_what_a_reorganization_removed(node):
    wallet, fork = funded(node, 1), node.getbestblockhash()
    txid, lost = wallet.sendtoaddress(SOMEBODY, 0.5), mine(node)
    assert wallet.listsinceblock(lost, 2) == {"transactions": [], "removed": [], "lastblock": fork}
    node.invalidateblock(lost)
    tip = node.generateblock(SOMEBODY, [])["hash"]
    since = wallet.listsinceblock(lost)
    assert [[item["txid"] for item in since[part]] for part in ("transactions", "removed")] == [[txid], [txid]]
    assert since["lastblock"] == tip


def test_rest_and_json_rpc_share_an_account_without_replacing_payments(node):
    wallet = funded(node, 1)
    path = f"wallets/{wallet.getwalletinfo()['walletname']}"
    address = wallet_service(node, "POST", f"{path}/addresses", {"label": "rent"}).json["address"]
    assert wallet.getaddressinfo(address)["labels"] == ["rent"]
    assert wallet.getnewaddress() != address
    payment = {"recipients": [{"address": SOMEBODY, "amount_sat": 100_000}]}
    with ThreadPoolExecutor(1) as pool:
        by_rpc = pool.map(lambda rate: wallet.sendtoaddress(SOMEBODY, 0.001, fee_rate=rate), range(10, 18))
        by_rest = [wallet_service(node, "POST", f"{path}/payments", payment) for _ in range(8)]
    assert [response.text for response in by_rest if response.status != 201] == []
    assert {*by_rpc, *(response.json["txid"] for response in by_rest)} <= set(node.getrawmempool())
    assert wallet_service(node, "GET", f"{path}/balance").json["total_sat"] == sat(wallet.getbalance())


def test_payments_and_fee_bumps_of_either_interface_show_in_the_other(node):
    wallet = attached(funded(node, 1))
    path = f"wallets/{wallet.getwalletinfo()['walletname']}"
    first = wallet.sendtoaddress(SOMEBODY, 0.1, "March")
    second = wallet.bumpfee(first)["txid"]
    listed = wallet_service(node, "GET", f"{path}/payments?direction=outgoing").json["items"]
    shown = [(item["txid"], item["payment"], item["payment_id"], item["state"], item["label"]) for item in listed]
    assert shown == [(second, 2, first, "pending", "March"), (first, 1, first, "replaced", "March")]
    assert wallet_service(node, "GET", f"{path}/transactions/{second}").json["replaces"] == first
    third = wallet_service(node, "POST", f"{path}/payments/{second}/bump", {"fee_rate_sat_vb": 30}).json["txid"]
    assert (wallet.gettransaction(second)["replaced_by_txid"], wallet.gettransaction(third)["replaces_txid"]) == (third, second)


def test_only_test_wallets_give_out_keys_and_a_stale_append_is_refused(node):
    assert wallet_service(node, "POST", "wallets", {"name": "savings", "passphrase": "correct horse battery"}).status == 201
    assert wallet_service(node, "GET", "test-wallets/savings/keys").json["code"] == "not-a-test-wallet"
    token = wallet_service(node, "POST", "wallets/miner/tokens", {"scope": "spend"}).json["token"]
    paths = ["wallets/miner/balance", "test-wallets/miner/keys", "test-wallets/miner/journal"]
    assert [wallet_service(node, "GET", path, token=token).status for path in paths] == [200, 403, 403]
    assert wallet_service(node, "POST", "test-wallets/miner/journal", {"position": 0, "entries": [{}]}).json["code"] == "journal-changed"


def test_a_wallet_survives_a_kill_a_torn_write_and_deep_reorganizations(tmp_path):
    def state(wallet):
        return wallet.listdescriptors(True), wallet.listtransactions("*", 200), wallet.listlockunspent(), wallet.getbalances()

    with bitcoind(tmp_path) as node:
        wallet = miner(node)
        assert wallet_service(node, "GET", "wallets/miner/balance").status == 200
        first = node.getblockhash(1)
        node.invalidateblock(first)
        node.generatetoaddress(102, wallet.getnewaddress())
        assert wallet.getbalance() == 100
        assert wallet_service(node, "GET", "wallets/miner/balance").status == 200
        txid = wallet.bumpfee(wallet.sendtoaddress(wallet.getnewaddress("rent", "bech32m"), 1, "March", "Ann"))["txid"]
        mine(node)
        wallet.lockunspent(False, [{"txid": txid, "vout": vout} for vout in (0, 1)])
        node.createwallet("watching", True)
        before = state(wallet)
    [journal] = tmp_path.rglob("miner.test.log")
    assert journal.stat().st_mode & 0o077 == 0
    journal.write_bytes(journal.read_bytes() + b'[{"rewound":')
    with bitcoind(tmp_path) as node:
        assert state(node) == before
        node.unloadwallet("miner")
        node.reconsiderblock(first)
        node.invalidateblock(node.getblockhash(1))
        node.loadwallet("miner")
        assert node.getbalances()["mine"] == {"trusted": 50, "untrusted_pending": 0, "immature": 5000}
        node.loadwallet("watching")
        assert not node.wallet("watching").getwalletinfo()["private_keys_enabled"]


def test_a_wallet_without_a_journal_keeps_its_history_labels_and_locks(node):
    """Release 0.3 stored only the account."""

    def state():
        listed = {item["txid"]: item | {"time": 0, "timereceived": 0} for item in wallet.listtransactions()}
        return listed, wallet.listlockunspent(), wallet.listunspent(0), wallet.getbalances()

    wallet = attached(node.new_wallet("released"))
    node.wallet("miner").sendtoaddress(wallet.getnewaddress("rent"), 1)
    mine(node)
    wallet.bumpfee(wallet.sendtoaddress(SOMEBODY, 0.1, "March"))
    mine(node)
    wallet.sendtoaddress(SOMEBODY, 0.2)
    wallet.lockunspent(False, coins(wallet))
    before = state()
    node.unloadwallet("released")
    next(node.folder.rglob("released.test.log")).unlink()
    node.loadwallet("released")
    assert state() == before


def test_the_multisig_workflow_by_bitcoin_cli(node):
    signers, keys = ["first", "second", "third"], {False: [], True: []}
    for name in signers:
        cli(node, None, "createwallet", name)
        for item in cli(node, name, "listdescriptors")["descriptors"]:
            if item["desc"].startswith("wpkh("):
                keys[item["internal"]].append(item["desc"].removeprefix("wpkh(").split(")")[0])
    cli(node, None, "-named", "createwallet", "wallet_name=shared", "disable_private_keys=true", "blank=true")
    for internal, three in keys.items():
        text = cli(node, None, "getdescriptorinfo", f"wsh(sortedmulti(2,{','.join(three)}))")["descriptor"]
        request = {"desc": text, "active": True, "internal": internal, "timestamp": "now"}
        assert cli(node, "shared", "importdescriptors", [request])[0]["success"]
    cli(node, "miner", "sendtoaddress", cli(node, "shared", "getnewaddress"), 3)
    mine(node)
    balance = sat(3)
    for is_parallel in (True, False):
        unsigned = cli(node, "shared", "-named", "walletcreatefundedpsbt", f"outputs={json.dumps({SOMEBODY: 1})}")
        assert cli(node, None, "analyzepsbt", unsigned["psbt"])["next"] == "signer"
        one = cli(node, "first", "walletprocesspsbt", unsigned["psbt"])
        other = cli(node, "third", "walletprocesspsbt", (unsigned if is_parallel else one)["psbt"])
        assert (one["complete"], other["complete"]) == (False, not is_parallel)
        signed = cli(node, None, "combinepsbt", [one["psbt"], other["psbt"]]) if is_parallel else other["psbt"]
        cli(node, None, "sendrawtransaction", cli(node, None, "finalizepsbt", signed)["hex"])
        balance -= sat(1) + sat(unsigned["fee"])
        assert sat(cli(node, "shared", "getbalances")["mine"]["trusted"]) == balance


def test_the_offline_signing_workflow_by_bitcoin_cli(node, tmp_path):
    with bitcoind(tmp_path) as offline:
        cli(offline, None, "createwallet", "keys")
        cli(node, None, "-named", "createwallet", "wallet_name=online", "disable_private_keys=true")
        assert cli(node, "online", "importdescriptors", cli(offline, "keys", "listdescriptors")["descriptors"]) == [{"success": True}] * 8
        cli(node, "miner", "sendmany", "", {cli(node, "online", "getnewaddress", "", kind): 1 for kind in PURPOSES})
        mine(node)
        unsigned = cli(node, "online", "send", {SOMEBODY: 3.5})
        assert not unsigned["complete"]
        fee = cli(offline, None, "decodepsbt", unsigned["psbt"])["fee"]
        signed = cli(offline, "keys", "walletprocesspsbt", unsigned["psbt"])
    txid = cli(node, None, "sendrawtransaction", signed["hex"])
    assert cli(node, "online", "listtransactions")[-1]["txid"] == txid
    assert sat(cli(node, "online", "getbalances")["mine"]["trusted"]) == sat(0.5) - sat(fee)
