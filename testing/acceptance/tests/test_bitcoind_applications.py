"""The methods and options of `bitcoind` that applications use. Expected values follow from the rules of Bitcoin Core 28."""

from concurrent.futures import ThreadPoolExecutor
from urllib.parse import quote

import pytest

from drop_in import bitcoind
from network import SOMEBODY, free_port, wait_for
from test_bitcoind_wallet import KEY, add_descriptor, coins, funded, mine, miner, refused, sat, spend


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with bitcoind(tmp_path_factory.mktemp("applications"), "-fallbackfee=0.0001", "-keypool=5") as node:
        miner(node)
        yield node


def test_without_a_scan_there_is_no_status_and_nothing_to_abort(node):
    assert (node.scantxoutset("status", []), node.scantxoutset("abort")) == (None, False)
    with refused("-8 Invalid action"):
        node.scantxoutset("stop")


def test_a_running_scan_is_aborted(tmp_path):
    with bitcoind(tmp_path, "-keypool=1") as node, ThreadPoolExecutor(1) as pool:
        descriptor = node.new_wallet("keys").listdescriptors()["descriptors"][0]["desc"]
        scan = pool.submit(node.scantxoutset, "start", [{"desc": descriptor, "range": 99_000}])
        wait_for("the scan", lambda: node.scantxoutset("status") is not None)
        assert (node.scantxoutset("abort"), scan.result()["success"], node.scantxoutset("status")) == (True, False, None)


def test_received_totals_count_spent_outputs_and_no_change(node):
    wallet, payer = funded(node), node.wallet("miner")
    first, second, unused = wallet.getnewaddress("rent"), wallet.getnewaddress("rent", "bech32m"), wallet.getnewaddress("food")
    mined = payer.sendmany("", {first: 1, second: 2})
    mine(node, 2)
    wallet.sendtoaddress(SOMEBODY, 2.5)
    pending = payer.sendtoaddress(first, 4)
    assert wallet.getunconfirmedbalance() == 4
    assert [wallet.getreceivedbylabel("rent", depth) for depth in (0, 2, 3)] == [7, 3, 0]
    assert wallet.listreceivedbylabel() == [{"label": "rent", "amount": 3, "confirmations": 2}]
    assert {row["address"]: row["amount"] for row in wallet.listreceivedbyaddress(0, True)} == {first: 5, second: 2, unused: 0}
    expected = {"address": first, "amount": 5, "confirmations": 0, "label": "rent", "txids": [mined, pending]}
    assert wallet.listreceivedbyaddress(0, address_filter=first) == [expected]
    with refused("-4 Label not found"):
        wallet.getreceivedbylabel("tax")
    with refused("-4 address_filter"):
        wallet.listreceivedbyaddress(address_filter="x")


def test_a_deposit_that_a_reorganization_replaces_is_listed_as_removed(node):
    payer, shop = funded(node, 1), funded(node)
    inputs = coins(payer)
    deposit, lost = spend(payer, inputs, {shop.getnewaddress(): 0.9999}), mine(node)
    node.invalidateblock(lost)
    spend(payer, inputs, {SOMEBODY: 0.999})
    mine(node)
    since = shop.listsinceblock(lost)
    assert (since["transactions"], [(item["txid"], item["confirmations"]) for item in since["removed"]]) == ([], [(deposit, -1)])


def test_settxfee_applies_to_one_wallet(node):
    wallet = funded(node, 1)
    for rate, sat_vb in [(0.0003, 30), (0, 10)]:
        assert wallet.settxfee(rate)
        assert (wallet.getwalletinfo()["paytxfee"], node.wallet("miner").getwalletinfo()["paytxfee"]) == (rate, 0)
        assert sat(wallet.gettransaction(wallet.sendtoaddress(SOMEBODY, 0.1))["fee"]) == -141 * sat_vb
    for rate in ("0.00000999", "0.10000001"):
        with refused("-8 txfee cannot be"):
            wallet.settxfee(rate)


def test_the_keypool_decides_which_addresses_are_watched(node):
    wallet = funded(node)
    assert wallet.getwalletinfo()["keypoolsize"] == 4 * 5
    [far] = node.deriveaddresses(wallet.getaddressinfo(wallet.getnewaddress())["parent_desc"], [8, 8])
    assert not wallet.getaddressinfo(far)["ismine"]
    wallet.keypoolrefill(8)
    assert (wallet.getaddressinfo(far)["ismine"], wallet.getwalletinfo()["keypoolsize_hd_internal"]) == (True, 4 * 8)
    for size in (-1, 1_000_000):
        with refused("-8"):
            wallet.keypoolrefill(size)


def test_a_restored_wallet_has_everything_and_finds_later_payments(node, tmp_path):
    def state(wallet):
        return wallet.listdescriptors(True)["descriptors"], wallet.getbalances(), wallet.listlockunspent(), wallet.listlabels()

    wallet, file = funded(node, 1, 2), tmp_path / "wallet.bak"
    add_descriptor(wallet, f"pkh({KEY})", label="old")
    wallet.backupwallet(str(file))
    wallet.lockunspent(False, coins(wallet)[:1], True)
    txid = wallet.sendtoaddress(wallet.getnewaddress("rent"), 0.1, "March")
    wallet.backupwallet(str(file))
    assert file.stat().st_mode & 0o077 == 0
    node.wallet("miner").sendtoaddress(wallet.getnewaddress(), 3)
    mine(node)
    assert node.restorewallet("restored", str(file)) == {"name": "restored"}
    restored = node.wallet("restored")
    assert (state(restored), restored.gettransaction(txid)) == (state(wallet), wallet.gettransaction(txid))
    assert restored.sendtoaddress(SOMEBODY, 3.5) in node.getrawmempool()
    with refused("-36"):
        node.restorewallet("restored", str(file))
    file.write_bytes(file.read_bytes()[:-2])
    for path, code in [(file, -18), (tmp_path, -18), (tmp_path / "none", -8)]:
        with refused(f"{code} "):
            node.restorewallet("damaged", str(path))
    assert {"name": "damaged"} not in node.listwalletdir()["wallets"]
    file.write_text("notes")
    with refused("-4 .*not a wallet backup"):
        wallet.backupwallet(str(file))
    assert file.read_text() == "notes"


def test_the_default_wallet_honors_load_on_startup(tmp_path):
    with bitcoind(tmp_path, "-keypool=1") as node:
        node.createwallet("")
        node.createwallet("shop")
    # The format of release 0.4.
    startup = next(tmp_path.rglob("shop.test.json")).with_name("test-wallets.json")
    startup.touch(0o600)
    startup.write_text('["shop"]')
    with bitcoind(tmp_path) as node:
        assert node.listwallets() == ["", "shop"]
        node.unloadwallet("", False)
    with bitcoind(tmp_path) as node:
        assert node.listwallets() == ["shop"]


@pytest.mark.parametrize("placeholder", ["%w", '"%w"'])
def test_commands_are_notified_and_a_wallet_name_stays_text(tmp_path, placeholder):
    def expect(*lines):
        expected.extend(lines)
        wait_for(f"{expected}", lambda: sorted(log.read_text().splitlines()) == sorted(expected))

    log, expected, name = tmp_path / "notified", [], 'Ann\'s "$(echo run)"; `echo run` %s'
    log.touch()
    with bitcoind(tmp_path, f"-blocknotify=echo %s >> {log}", f"-walletnotify=echo {placeholder} %s %b %h >> {log}", "-keypool=1") as node:
        node.createwallet(name)
        payer = node.wallet(quote(name))
        [first] = node.generatetoaddress(1, payer.getnewaddress())
        expect(first, f"{name} {node.getblock(first)['tx'][0]} {first} 1", *node.generatetoaddress(100, SOMEBODY))
        txid, parent = payer.sendtoaddress(SOMEBODY, 1), node.getbestblockhash()
        expect(f"{name} {txid} unconfirmed -1")
        block = mine(node)
        expect(block, f"{name} {txid} {block} 102")
        node.invalidateblock(block)
        expect(parent, f"{name} {txid} unconfirmed -1")


def test_a_transaction_is_announced_only_when_it_is_submitted(node, tmp_path):
    wallets, address = [funded(node, 1) for _ in range(3)], f"127.0.0.1:{free_port()}"
    with bitcoind(tmp_path, f"-bind={address}", "-disablewallet") as peer:
        for height in range(1, node.getblockcount() + 1):
            peer.submitblock(node.getblock(node.getblockhash(height), 0))
        returned = wallets[0].sendtoaddress(SOMEBODY, 0.1)
        mine(node)
        waiting, tip = wallets[1].sendtoaddress(SOMEBODY, 0.1), mine(peer, 2)
        node.addnode(address, "onetry")
        wait_for("the reorganization", lambda: node.getbestblockhash() == tip)
        # Announcements keep their order, so the others would have arrived before this one.
        later = wallets[2].sendtoaddress(SOMEBODY, 0.1)
        wait_for("the new payment", lambda: later in peer.getrawmempool())
        assert (set(node.getrawmempool()), peer.getrawmempool()) == ({returned, waiting, later}, [later])
        node.sendrawtransaction(node.getrawtransaction(returned))
        wait_for("the repeated payment", lambda: returned in peer.getrawmempool())
        assert node.getpeerinfo()[0]["startingheight"] == peer.getblockcount()
        assert peer.getpeerinfo()[0]["last_transaction"] > 0
