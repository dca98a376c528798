"""The chain opens a restore, and only for a spend or an address that the wallet has not made (ADR 55)."""

import contextlib
import json
import shutil
import sqlite3
import subprocess

import pytest
from synod_client import Network, Wallet

from network import PATIENCE_S, SOMEBODY, Person, Services, get, program
from restoring import answer, reconcile, steps, subjects
from test_requests import Shop, refusal


class Clerk(Person):
    def __init__(self, folder, network):
        folder.mkdir(exist_ok=True)
        super().__init__(folder, Services(network.endpoints))

    def refusal(self, *arguments):
        command = [program("synod-wallet"), *arguments, "--json"]
        done = subprocess.run(command, env=self.environment, cwd=self.folder, capture_output=True, text=True, timeout=PATIENCE_S)
        return json.loads(done.stdout)["error"]["code"]

    def recover(self, words, *options):
        (self.folder / "words").write_text(words)
        (self.folder / "words").chmod(0o600)
        self.hot("create", "shop", "--recover", "--seed-file", "words", "--type", "wpkh", *options)


@pytest.fixture(scope="module")
def network(tmp_path_factory):
    with Network.up(tmp_path_factory.mktemp("net"), "--test", "--nodes", "1") as network:
        yield network


@pytest.fixture(scope="module")
def other_network(tmp_path_factory):
    with Network.up(tmp_path_factory.mktemp("other"), "--test", "--nodes", "1") as network:
        yield network


@pytest.fixture
def shop(network, tmp_path):
    shop = Shop(network, tmp_path)
    try:
        shop.create(has_keystore=True, heeds_spends=True)
        yield shop
    finally:
        shop.program.kill()


def beside(shop):
    """The command line on the directory of the service."""
    clerk = Clerk(shop.folder / "clerk", shop.network)
    clerk.environment |= {"SYNOD_WALLET_DIR": str(shop.files), "SYNOD_WALLET_PASSWORD_FILE": str(shop.folder / "password")}
    return clerk


def elsewhere(shop):
    """Another program with the same keys."""
    clerk = Clerk(shop.folder / "elsewhere", shop.network)
    clerk.recover(shop.words)
    return clerk


def on(network):
    return f"--explorer={network.endpoints['explorer']['api']}"


def listing(shop):
    return shop.wallet.call("GET", "/reconciliation")


def application(shop, token):
    return Wallet(shop.program.url, token["token"], "shop")


@pytest.mark.parametrize("finder", ["service", "command line"])
def test_a_stale_wallet_holds_back_once_it_sees_a_later_spend(shop, finder):
    token, payout = shop.wallet.call("POST", "/tokens", {"scope": "spend"}), shop.post("/payouts", "refunded")["id"]
    shop.copy(shop.files, shop.folder / "copy")
    shop.wallet.cancel_payout(payout)
    shop.wallet.call("DELETE", f"/tokens/{token['id']}")
    shop.wallet.pay(SOMEBODY, 70_000)
    shop.program.kill()
    if finder == "command line":
        shop.copy(shop.folder / "copy", shop.files)
        shop.program.kill()
        beside(shop).hot("balance")
        shop.program.start(*shop.unlock_options)
    else:
        shop.copy(shop.folder / "copy", shop.files)
    # This request is the first to sync.
    assert refusal(application(shop, token).pay, shop.payee, 9000) == "token-restored"
    assert refusal(shop.wallet.new_address) == "addresses-restored"
    assert refusal(shop.wallet.flush_payouts) == "payouts-restored"
    assert refusal(answer, shop.wallet, nothing_newer=True) == "not-newest"
    assert (listing(shop)["cause"], shop.paid()) == ("spend", [])
    assert "a restore is open" in shop.program.log.read_text()
    assert "synod_wallet_restores_open" in get(f"{shop.program.url}/metrics").text


def test_a_spend_that_was_found_before_the_first_start_of_the_service_opens_a_restore(shop, network):
    clerk, other = beside(shop), Clerk(shop.folder / "elsewhere", network)
    created = clerk.json("create", "till")
    network.faucet(created["first_address"], 100_000)
    network.mine()
    other.recover(created["seed_words"])
    other.hot("send", SOMEBODY, "10000sat", "--yes")
    assert not clerk.json("reconcile", "-w", "till")["restored"]
    assert shop.service.call("GET", "/v1/wallets/till/reconciliation")["cause"] == "spend"


def test_a_clock_that_was_ahead_at_the_upgrade_excuses_no_later_spend(shop):
    shop.wallet.balance()
    with contextlib.closing(sqlite3.connect(shop.files / "shop.sqlite", timeout=PATIENCE_S)) as database, database:
        database.execute("UPDATE key_use SET upgraded_at = strftime('%s', 'now', '+1 year')")
    elsewhere(shop).hot("send", SOMEBODY, "10000sat", "--yes")
    assert listing(shop).get("cause") == "spend"


def test_a_test_network_cannot_declare_a_stale_wallet_the_newest(shop, other_network):
    shop.wallet.balance()
    elsewhere(shop).hot("send", SOMEBODY, "10000sat", "--yes")
    assert listing(shop)["restored"]
    assert beside(shop).refusal("reconcile", "--nothing-newer", on(other_network)) == "not-newest"


def test_a_copy_that_lacks_a_spend_to_its_own_change_is_not_the_newest(shop):
    other = elsewhere(shop)
    other.hot("address", "new", "--min-index", "2")
    [move] = [it for it in other.json("reconcile")["steps"] if it["kind"] == "move"]
    shop.wallet.balance()
    shop.copy(shop.files, shop.folder / "copy", is_noticed=True)
    other.hot(*move["requests"][0]["command"].split()[1:], "--yes")
    shop.copy(shop.folder / "copy", shop.files, is_noticed=True)
    assert "shortcuts" not in listing(shop)
    assert refusal(answer, shop.wallet, nothing_newer=True) == "not-newest"


def test_keys_that_are_used_elsewhere_stop_the_shop_once(shop):
    token, other = shop.wallet.call("POST", "/tokens", {"scope": "spend"}), elsewhere(shop)
    other.hot("send", SOMEBODY, "10000sat", "--yes")
    [shortcut] = listing(shop)["shortcuts"]
    assert answer(shop.wallet, **shortcut["body"]) == []
    other.hot("send", SOMEBODY, "20000sat", "--yes")
    application(shop, token).pay(shop.payee, 9000)
    assert not listing(shop)["restored"]
    answer(shop.wallet, keys_used_elsewhere=False)
    other.hot("send", SOMEBODY, "30000sat", "--yes")
    assert listing(shop)["restored"]


def test_what_the_wallet_has_signed_or_received_is_no_alarm(shop, network):
    other, clerk = elsewhere(shop), beside(shop)

    def drafted(amount):
        network.mine()
        return other.json("psbt", "create", "--to", f"{SOMEBODY}:{amount}sat")

    def bumped_elsewhere():
        other.hot("bump", shop.post("/payments", "bumped")["txid"], "--fee-rate", "20", "--yes")

    def signed_over_rest():
        shop.broadcast(drafted(11_000))

    def signed_by_the_command_line():
        clerk.hot("psbt", "sign", "-", "-o", "signed.psbt", "--yes", stdin=drafted(12_000)["psbt"])
        other.hot("tx", "broadcast", str(clerk.folder / "signed.psbt"))

    def paid_to_a_change_address():
        network.faucet(next(it["address"] for it in shop.wallet.call("GET", "/coins")["items"] if it["keychain"] == "internal"), 30_000)

    def paid_by_the_command_line():
        clerk.hot("send", SOMEBODY, "13000sat", "--yes")

    def reorganized():
        shop.post("/payments", "reorganized", 14_000)
        network.mine()
        shop.wallet.balance()
        network.reorg(1)

    signed = bumped_elsewhere, signed_over_rest, signed_by_the_command_line
    for case in *signed, paid_to_a_change_address, paid_by_the_command_line, reorganized:
        case()
        assert not listing(shop)["restored"], case.__name__


def test_a_double_spend_and_a_revert_are_no_alarm(tmp_path):
    with Network.up(tmp_path, "--test", "--nodes", "1") as network:
        wallet = network.create_wallet("shop")
        network.faucet(wallet.new_address(), 1_000_000)
        network.mine()
        network.save_snapshot("funded")
        network.double_spend(wallet.pay(SOMEBODY, 50_000))
        network.mine()
        assert not wallet.call("GET", "/reconciliation")["restored"]
        network.revert("funded")
        assert not wallet.call("GET", "/reconciliation")["restored"]


@pytest.mark.parametrize("evidence", ["spend", "address"])
def test_seed_words_open_a_restore_on_the_network_that_has_their_history(shop, other_network, evidence):
    if evidence == "spend":
        shop.post("/payments", "invoice")
    clerk, real = Clerk(shop.folder / "new", other_network), on(shop.network)
    clerk.recover(shop.words)
    assert not clerk.json("reconcile")["restored"]
    assert clerk.refusal("address", "new", real) == "addresses-restored"
    assert clerk.refusal("address", "new") == "addresses-restored"
    expected = "payment-restored" if evidence == "spend" else "restore-open"
    assert clerk.refusal("send", shop.payee, "50000sat", "--request-id", "invoice", "--yes", real) == expected


def test_seed_words_open_a_restore_after_any_number_of_empty_syncs(network, tmp_path):
    original, clerk = Clerk(tmp_path / "old", network), Clerk(tmp_path / "new", network)
    created = original.json("create", "shop")
    clerk.recover(created["seed_words"])
    clerk.hot("sync")
    network.faucet(created["first_address"], 100_000)
    assert not clerk.json("reconcile")["restored"]
    original.hot("address", "new")
    network.faucet(original.json("address", "new")["address"], 100_000)
    assert clerk.refusal("address", "new") == "addresses-restored"
    assert "has index 2," in clerk.hot("reconcile")
    assert clerk.json("address", "new", "--min-index", "9")["index"] == 9


def test_seed_words_get_one_line_for_all_old_spends(shop, network):
    for number in range(3):
        shop.post("/payments", f"order-{number}", 50_000 + number)
    network.mine()
    clerk = elsewhere(shop)
    [command] = [line.split() for line in clerk.hot("reconcile").splitlines() if "--dismiss" in line]
    assert [it["kind"] for it in clerk.json(*command[1:])["steps"]] == ["addresses", "move"]


def test_a_lost_database_of_a_further_network_opens_a_restore(network, other_network, tmp_path):
    clerk, real = Clerk(tmp_path, other_network), on(network)
    clerk.hot("create", "shop")
    other_network.faucet(clerk.json("address", "new")["address"], 100_000)
    clerk.hot("sync")
    network.faucet(clerk.json("address", "new", real)["address"], 100_000)
    network.mine()
    pay = "send", SOMEBODY, "5000sat", "--request-id", "invoice", "--yes", real
    clerk.hot(*pay)
    [database] = (tmp_path / "hot").glob("shop.*.sqlite")
    database.unlink()
    assert clerk.refusal(*pay) == "payment-restored"


@pytest.mark.parametrize("route", ["send", "queue"])
def test_a_payee_file_that_the_original_has_paid_is_refused_during_and_after_a_restore(shop, network, route):
    clerk = beside(shop)
    (clerk.folder / "payroll.csv").write_text(f"address,amount_sat\n{shop.payee},30000\n{SOMEBODY},20000\n")
    pay = "send", "--payees", "payroll.csv", "--yes"
    shop.program.kill()
    shutil.copytree(shop.files, shop.folder / "copy")
    shop.program.start(*shop.unlock_options)
    if route == "send":
        clerk.hot(*pay)
    else:
        for address, amount in (shop.payee, 30_000), (SOMEBODY, 20_000):
            shop.wallet.create_payout(address, amount)
            shop.wallet.flush_payouts()
    network.mine()
    shop.copy(shop.folder / "copy", shop.files, is_noticed=True)
    assert clerk.refusal(*pay) == "same-payment-signed"
    answer(shop.wallet, dismiss=subjects(shop.wallet, "spend"))
    reconcile(shop.wallet)
    assert clerk.refusal(*pay) == clerk.refusal("psbt", "create", "--payees", "payroll.csv") == "same-payment-signed"
    assert shop.paid() == [30_000]


def test_a_moved_wallet_is_told_the_short_way_first_and_keeps_its_tokens(shop):
    token = shop.wallet.call("POST", "/tokens", {"scope": "spend"})
    shop.copy(shop.files, shop.folder / "laptop", is_noticed=True)
    shop.copy(shop.folder / "laptop", shop.files, is_noticed=True)
    clerk = beside(shop)
    assert clerk.refusal("address", "new") == clerk.refusal("address", "unused") == "addresses-restored"
    condition, command, *_ = clerk.hot("reconcile").splitlines()
    assert "was not used after the copy" in condition
    assert clerk.hot(*command.split()[1:]) == "No restore is open.\n"
    application(shop, token).pay(shop.payee, 9000)


@pytest.mark.parametrize("options", ["", "?keep_payouts=true"])
def test_an_old_token_file_revives_no_token(shop, options):
    kept, revoked = (shop.wallet.call("POST", "/tokens", {"scope": "spend"}, key) for key in ("kept", "revoked"))
    saved = (shop.files / "shop.tokens.json").read_bytes()
    shop.wallet.call("DELETE", f"/tokens/{revoked['id']}{options}")
    (shop.files / "shop.tokens.json").write_bytes(saved)
    shop.wallet.call("POST", "/tokens", {"scope": "spend"}, "revoked")
    assert refusal(application(shop, revoked).pay, shop.payee, 8000) == ("token-restored" if options else "unauthorized")
    assert [it["subject"] for it in steps(shop.wallet)] == ([revoked["id"]] if options else [])
    application(shop, kept).pay(shop.payee, 9000)
    assert not listing(shop)["restored"]


def test_the_wal_of_a_missing_database_is_kept(shop):
    shop.post("/payouts", "accepted")
    shop.program.kill()
    (shop.files / "shop.sqlite").rename(shop.folder / "aside")
    assert beside(shop).refusal("balance") == "wallet-database-mismatch"
    (shop.folder / "aside").rename(shop.files / "shop.sqlite")
    shop.program.start()
    assert shop.wallet.payout_queue()["queued"] == 1
    assert not listing(shop)["restored"]


def test_the_same_rent_is_signed_again_with_an_override_or_a_new_reference(shop, network):
    def draft(month, **fields):
        network.mine()
        recipient = {"address": shop.payee, "amount_sat": 50_000 + len(fields)} | fields
        return shop.wallet.call("POST", "/psbts", {"recipients": [recipient]}, month)

    shop.broadcast(draft("january"))
    body = {"psbt": draft("february")["psbt"]}
    assert refusal(shop.wallet.call, "POST", "/psbts/sign", body) == "same-payment-signed"
    signed = shop.wallet.call("POST", "/psbts/sign?allow_repeat=true", body)
    shop.service.call("POST", "/v1/psbts/finalize", {"psbt": signed["psbt"], "broadcast": True})
    for month in "march", "april":
        shop.broadcast(draft(month, reference=month))
    assert shop.paid() == [50_000, 50_000, 50_001, 50_001]
