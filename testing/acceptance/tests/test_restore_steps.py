"""What a copy of a wallet holds back, and the list that leads its operator to the end of the restore."""

import contextlib
import json
import shlex
import shutil
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from synod_client import WALLET_PASSPHRASE, Network, Wallet

from network import SOMEBODY, Person, Services, get
from restoring import answer, declare, steps, subjects
from test_requests import Shop, refusal, with_keystore
from test_wallet_restore import create_without_keys

OPEN = "restore-open"
COIN = 100_000_000


@pytest.fixture(scope="module")
def network(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Network]:
    with Network.up(tmp_path_factory.mktemp("net"), "--test", "--nodes", "1") as network:
        yield network


@pytest.fixture
def shop(network: Network, tmp_path: Path, request: pytest.FixtureRequest) -> Iterator[Shop]:
    shop = Shop(network, tmp_path)
    try:
        shop.create(has_keystore=getattr(request, "param", False))
        yield shop
    finally:
        shop.program.kill()


@pytest.fixture
def user(network: Network, tmp_path: Path) -> Person:
    user = Person(tmp_path, Services(network.endpoints))
    user.hot("create", "shop")
    network.faucet(user.hot("address").strip(), 5_000_000)
    network.mine()
    user.hot("sync")
    return user


@contextlib.contextmanager
def lost(shop: Shop) -> Iterator[None]:
    """Puts files from before the block back, as an operator does with `cp`."""
    shop.program.kill()
    shutil.rmtree(shop.folder / "copy", ignore_errors=True)
    shutil.copytree(shop.files, shop.folder / "copy")
    shop.program.start(*shop.unlock_options)
    yield
    shop.copy(shop.folder / "copy", shop.files, is_noticed=True)


def kinds(wallet: Wallet) -> list[str]:
    return [it["kind"] for it in steps(wallet)]


def follow(wallet: Wallet, network: Network, until: str = "", sign: Any = None) -> list[str]:
    """Sends the first request of the first step until the list is empty, or begins with a kind. Returns the kinds."""
    done: list[str] = []
    while (listed := steps(wallet)) and listed[0]["kind"] != until:
        step = listed[0]
        done.append(step["kind"])
        assert len(done) < 20, listed
        if step["kind"] == "wait":
            network.mine(6)
            continue
        request = step["requests"][0]
        body = {"min_index": 10} if step["kind"] == "addresses" else request["body"]
        response = wallet.call(request["method"], "/" + request["path"].split("/", 4)[4], body)
        if request["path"].endswith("/psbts"):
            sign(response)
    return done


def unsent(shop: Shop, route: str, key: str | None, amount_sat: int = 50_000) -> str:
    """Returns a payment or batch that no node has."""
    shop.network.set_node("node-1", "stopped")
    try:
        return str(shop.post(route, key, amount_sat, **({"fee_rate_sat_vb": 2} if route == "/payments" else {})).get("txid") or flush(shop))
    finally:
        shop.program.kill()
        shop.network.set_node("node-1", "running")


def flush(shop: Shop) -> str:
    return str(shop.wallet.flush_payouts()["payment"]["txid"])


def restart_as_copy(shop: Shop) -> None:
    shutil.copytree(shop.files, shop.folder / "stopped")
    shop.copy(shop.folder / "stopped", shop.files, is_noticed=True)


@with_keystore
def test_a_refunded_payout_and_a_revoked_token_pay_nothing(shop: Shop, network: Network) -> None:
    tokens = [shop.wallet.call("POST", "/tokens", {"scope": "spend"}) for _ in range(2)]
    revoked, valid = (Wallet(shop.program.url, it["token"], "shop") for it in tokens)
    refunded, owed = (shop.post("/payouts", key, sat)["id"] for key, sat in [("refunded", 50_000), ("owed", 60_000)])
    with lost(shop):
        shop.wallet.cancel_payout(refunded)
        shop.wallet.call("DELETE", f"/tokens/{tokens[0]['id']}")
    assert kinds(shop.wallet) == ["addresses", "token", "token", "move", "payout", "payout"]
    assert refusal(shop.wallet.flush_payouts) == "payouts-restored"
    assert refusal(shop.wallet.finish_reconciliation) == refusal(shop.wallet.cancel_payout, refunded) == OPEN
    for token in revoked, valid:
        assert refusal(token.pay, shop.payee, 70_000) == refusal(token.create_payout, shop.payee, 70_000) == "token-restored"
        assert token.balance()["total_sat"] == 5_000_000
    answer(shop.wallet, confirm_tokens=[tokens[1]["id"]])
    assert valid.create_payout(shop.payee, 60_000, idempotency_key="owed")["id"] == owed
    new = Wallet(shop.program.url, shop.wallet.call("POST", "/tokens", {"scope": "spend"})["token"], "shop")
    new.create_payout(shop.payee, 80_000)
    assert follow(shop.wallet, network) == ["addresses", "token", "move", "wait", "payout", "end"]
    flush(shop)
    assert (shop.paid(), refusal(revoked.pay, shop.payee, 70_000)) == ([60_000, 80_000], "unauthorized")
    assert [it["amount_sat"] for it in shop.wallet.deposits()] == [5_000_000]


@pytest.mark.parametrize("release", ["repeated", "approved", "abandoned"])
@pytest.mark.parametrize("route", ["/payments", "/payouts"])
def test_an_unsent_payment_waits_until_it_is_released(shop: Shop, network: Network, route: str, release: str) -> None:
    shop.wallet.configure_payouts(fee_rate=2)
    txid = unsent(shop, route, "order")
    restart_as_copy(shop)
    shop.wallet.balance()
    assert (subjects(shop.wallet, "payment"), shop.paid()) == ([txid], [])
    assert refusal(shop.wallet.bump, txid) == OPEN
    if release == "repeated":
        shop.post(route, "order")
    elif release == "approved":
        answer(shop.wallet, approve_payments=[txid])
    follow(shop.wallet, network)
    assert shop.paid() == ([] if release == "abandoned" else [50_000])


def test_a_batch_waits_for_all_its_payouts(shop: Shop, network: Network) -> None:
    shop.wallet.configure_payouts(fee_rate=2)
    owed = shop.post("/payouts", "owed", 60_000)["id"]
    unsent(shop, "/payouts", "refunded")
    restart_as_copy(shop)
    shop.post("/payouts", "owed", 60_000)
    assert follow(shop.wallet, network) == ["addresses", "payment", "move", "wait", "payout", "end"]
    shop.wallet.retry_payout(owed)
    assert shop.paid() == [60_000]


@with_keystore
def test_a_key_is_paid_only_when_no_transaction_of_the_old_machine_can_confirm(shop: Shop, network: Network) -> None:
    with lost(shop):
        old = shop.post("/psbts", "order")
    assert [refusal(shop.post, route, "order") for route in ("/payments", "/payments?restored=true", "/psbts")] == [OPEN] * 3
    assert follow(shop.wallet, network, until="wait") == ["addresses", "move"]
    network.mine(4)
    assert refusal(shop.post, "/payments?restored=true", "order") == OPEN
    # The old machine cannot have spent a later deposit.
    network.faucet(shop.wallet.new_address(), 300_000)
    network.mine(2)
    assert refusal(shop.post, "/payments", "order") == OPEN
    shop.post("/payments?restored=true", "order")
    assert refusal(shop.broadcast, old) == "tx-rejected"
    assert (kinds(shop.wallet), shop.paid()) == (["end"], [50_000])


@pytest.mark.parametrize("route", ["/payments?restored=true", "/payouts"])
def test_an_unclaimed_output_keeps_the_restore_open(shop: Shop, network: Network, route: str) -> None:
    with lost(shop):
        txid = shop.post(route.partition("?")[0], "order").get("txid") or flush(shop)
    follow(shop.wallet, network, until="spend")
    assert refusal(shop.wallet.finish_reconciliation) == OPEN
    [step] = steps(shop.wallet)
    assert step["requests"][0]["path"].endswith(route) and step["requests"][0]["is_repetition"]
    assert shop.post(route, "order")["txid"] == txid
    assert (follow(shop.wallet, network), shop.paid()) == (["end"], [50_000])


@pytest.mark.parametrize("is_batch", [False, True])
def test_a_payout_claims_an_unmarked_spend_only_on_the_operators_word(shop: Shop, is_batch: bool) -> None:
    with lost(shop):
        txid = shop.post("/payments", None)["txid"]
    declare(shop.wallet)
    payout = shop.post("/payouts", "order")
    assert (payout["state"], subjects(shop.wallet, "spend")) == ("queued", [txid])
    assert [it["kind"] for it in answer(shop.wallet, **{"batches" if is_batch else "dismiss": [txid]})] == ["end"]
    shop.wallet.finish_reconciliation()
    shop.wallet.flush_payouts()
    assert shop.paid() == [50_000] * (2 - is_batch)


def test_a_paid_payout_that_nobody_repeats_is_not_cancelled(shop: Shop, network: Network) -> None:
    payout = shop.post("/payouts", "order")["id"]
    with lost(shop):
        batch = shop.wallet.bump(flush(shop))
    follow(shop.wallet, network, until="spend")
    assert refusal(shop.wallet.cancel_payout, payout) == "payment-restored"
    assert refusal(answer, shop.wallet, dismiss=[batch]) == "duplicate-spend"
    [_, step] = answer(shop.wallet, dismiss_before="2200-01-01")
    assert [it["body"] for it in step["requests"]] == [{"approve_payouts": [payout]}]
    answer(shop.wallet, approve_payouts=[payout])
    assert (follow(shop.wallet, network), shop.wallet.payout(payout)["txid"], shop.paid()) == (["end"], batch, [50_000])


@pytest.mark.parametrize("kind", ["spend", "payout"])
def test_one_output_is_listed_for_one_of_two_equal_payouts(shop: Shop, network: Network, kind: str) -> None:
    """They have no keys, so nobody can repeat them. The operator takes all steps of one kind without reading the list again."""
    paid, refunded = (shop.post("/payouts", None)["id"] for _ in range(2))
    with lost(shop):
        shop.wallet.cancel_payout(refunded)
        batch = flush(shop)
    declare(shop.wallet)
    for step in [it for it in steps(shop.wallet) if it["kind"] == kind]:
        request = next(it for it in step["requests"] if not it.get("is_repetition"))
        shop.service.call(request["method"], request["path"], request["body"])
    follow(shop.wallet, network)
    shop.wallet.flush_payouts()
    assert (shop.paid(), shop.wallet.payout(paid)["txid"], shop.wallet.payout(refunded)["state"]) == ([50_000], batch, "cancelled")


def test_the_list_settles_a_batch_that_has_paid_a_failed_payment(shop: Shop, network: Network) -> None:
    shop.post_rejected("order", retry=True)
    with lost(shop):
        shop.post("/payouts", None)
        batch = flush(shop)
    declare(shop.wallet)
    [step] = steps(shop.wallet)
    assert step["requests"][-1]["path"].endswith(route := f"/payments?paid_by={batch}")
    shop.post(route, "order")
    assert (follow(shop.wallet, network), shop.paid()) == (["end"], [50_000])


def test_a_replaced_payout_does_not_take_the_output_of_its_successor(shop: Shop, network: Network) -> None:
    replaced = shop.post("/payouts", "first")["id"]
    with lost(shop):
        shop.wallet.cancel_payout(replaced)
        shop.post("/payouts", "second")
        batch = flush(shop)
    declare(shop.wallet)
    assert refusal(shop.wallet.cancel_payout, replaced) == "payment-restored"
    assert shop.post("/payouts", "second")["txid"] == batch
    assert (follow(shop.wallet, network), shop.wallet.payout(replaced)["state"]) == (["end"], "cancelled")


@with_keystore
@pytest.mark.parametrize("kind", ["watch-only", "multisig"])
def test_a_wallet_without_keys_matches_and_blocks_a_repeated_key(shop: Shop, network: Network, kind: str) -> None:
    cold, order = create_without_keys(shop, kind), {"recipients": [{"address": shop.payee, "amount_sat": 50_000}]}
    network.faucet(cold.new_address(), 5_000_000)
    network.mine()
    draft = cold.call("POST", "/psbts", {"recipients": [{"address": SOMEBODY, "amount_sat": 5_000}]})
    with lost(shop):
        cold.call("DELETE", f"/psbts/{draft['txid']}")
        shop.broadcast(paid := cold.call("POST", "/psbts", order, "order"))
    assert refusal(cold.call, "POST", "/psbts", order, "order") == "payment-restored"
    assert cold.call("POST", "/payments?restored=true", order, "order")["txid"] == paid["txid"]
    assert follow(cold, network, sign=shop.broadcast)[-2:] == ["wait", "end"]
    assert shop.paid() == [50_000]


@with_keystore
def test_a_draft_of_the_copy_is_signed_only_after_its_approval(shop: Shop) -> None:
    draft = shop.post("/psbts", "order")
    shop.program.kill()
    restart_as_copy(shop)
    assert refusal(shop.broadcast, draft) == OPEN
    answer(shop.wallet, approve_payments=[draft["txid"]])
    shop.broadcast(draft)
    assert shop.paid() == [50_000]


@with_keystore
def test_seed_words_with_a_history_are_a_copy(shop: Shop, network: Network) -> None:
    def recover(name: str, words: str) -> Wallet:
        shop.service.call("POST", "/v1/wallets", {"name": name, "passphrase": WALLET_PASSPHRASE, "seed_words": words, "type": "wpkh"})
        return Wallet(shop.program.url, (shop.program.data / "wallet.token").read_text().strip(), name)

    unused = recover("unused", "legal winner thank year wave sausage worth useful legal winner thank yellow")
    network.faucet(unused.new_address(), 10_000)
    assert steps(unused) == []
    paid = [shop.post("/payments", f"order-{sat}", sat)["txid"] for sat in (50_000, 60_000)]
    network.mine()
    wallet = recover("again", shop.words)
    assert (refusal(wallet.new_address), refusal(answer, wallet, nothing_newer=True)) == ("addresses-restored", "not-newest")
    assert refusal(wallet.pay, shop.payee, 50_000, idempotency_key="order-50000") == "payment-restored"
    assert sorted(it["subject"] for it in answer(wallet, dismiss_before="2001-01-01") if it["kind"] == "spend") == sorted(paid)
    answer(wallet, dismiss_before="2200-01-01")
    assert follow(wallet, network) == ["addresses", "move", "wait", "end"]


@with_keystore
def test_a_keystore_without_its_database_is_a_copy(shop: Shop, network: Network) -> None:
    revoked = Wallet(shop.program.url, shop.wallet.call("POST", "/tokens", {"scope": "spend"})["token"], "shop")
    txid = shop.post("/payments", "order")["txid"]
    network.mine()
    shutil.copytree(shop.files, shop.folder / "keys", ignore=shutil.ignore_patterns("*.sqlite*"))
    shop.copy(shop.folder / "keys", shop.files, is_noticed=True)
    assert refusal(revoked.pay, shop.payee, 70_000) == "token-restored"
    assert (refusal(shop.post, "/payments", "order"), refusal(shop.wallet.new_address)) == ("payment-restored", "addresses-restored")
    assert (shop.post("/payments?restored=true", "order")["txid"], shop.paid()) == (txid, [50_000])


def test_new_keys_are_no_copy_although_they_are_paid_before_the_first_sync(network: Network, tmp_path: Path) -> None:
    user = Person(tmp_path, Services(network.endpoints))
    user.hot("create", "shop", "--offline")
    network.faucet(user.hot("address", "new", "--label", "alice", "--offline").strip(), 1_000_000)
    assert user.json("reconcile")["steps"] == []


def test_the_list_ends_with_coins_of_every_kind_and_after_a_second_restore(shop: Shop, network: Network) -> None:
    address, faucet = shop.wallet.new_address(), network.wallet("faucet")
    for _ in range(3):
        faucet.call("POST", "/payments", {"recipients": [{"address": address, "amount_sat": 20_000}] * 170})
    network.faucet(address, 600)
    network.mine(to=address)
    shop.wallet.call("POST", "/coins/freeze", {"coins": [it["outpoint"] for it in shop.wallet.coins() if it["amount_sat"] == 5_000_000]})
    with lost(shop):
        pass
    assert follow(shop.wallet, network, until="wait") == ["addresses", "frozen", "move", "move"]
    shop.program.kill()
    restart_as_copy(shop)
    assert refusal(answer, shop.wallet, nothing_newer=True) == "not-newest"
    assert follow(shop.wallet, network) == ["addresses", "move", "wait", "end"]


def test_the_list_ends_with_records_on_a_network_without_fees(tmp_path: Path) -> None:
    with Network.up(tmp_path / "net", "--engine", "raft", "--no-fees", "--nodes", "1", "--mine", "manual") as network:
        wallet = network.create_wallet("shop", COIN)
        wallet.call("POST", "/stores", {"store": "books", "wait": "pending"})
        network.mine()
        wallet.call("PUT", "/payout-queue?restored=true")
        assert follow(wallet, network) == ["addresses", "move", "wait", "end"]


@pytest.mark.parametrize("newer", ["nothing", "spend", "deposit"])
def test_a_planned_move_is_refused_if_the_chain_shows_something_newer(shop: Shop, newer: str) -> None:
    payout = shop.post("/payouts", "order")["id"]
    with lost(shop):
        if newer == "spend":
            shop.post("/payments", None, 60_000)
        elif newer == "deposit":
            shop.network.faucet(shop.wallet.new_address(), 60_000)
    if newer == "nothing":
        assert answer(shop.wallet, nothing_newer=True) == []
        assert shop.wallet.flush_payouts()["payouts"] == [payout]
    else:
        assert refusal(answer, shop.wallet, nothing_newer=True) == "not-newest"


@pytest.mark.parametrize("settled_by", ["dismissal", "repeat", "payout"])
def test_a_later_spend_rules_out_a_planned_move_after_it_is_settled_too(shop: Shop, settled_by: str) -> None:
    if settled_by == "payout":
        shop.post("/payouts", "order")
    with lost(shop):
        paid = shop.wallet.flush_payouts() if settled_by == "payout" else shop.post("/payments", "order")
    if settled_by == "dismissal":
        answer(shop.wallet, dismiss=[paid["txid"]])
    elif settled_by == "repeat":
        assert shop.post("/payments?restored=true", "order")["txid"] == paid["txid"]
    assert "shortcuts" not in shop.wallet.call("GET", "/reconciliation")
    assert refusal(answer, shop.wallet, nothing_newer=True) == "not-newest"


def test_a_restored_backup_pays_at_once_and_its_commands_lead_to_the_end(user: Person, network: Network) -> None:
    payee = "bcrt1qw508d6qejxtdg4y5r3zarvary0c5xw7kygt080"
    network.faucet(user.hot("address", "new").strip(), 1_000_000)
    network.mine()
    user.hot("sync")
    abandoned = json.loads(user.hot("send", payee, "50000sat", "--yes", "--offline", "--json", code=11))["data"]["txid"]
    user.hot("backup", "-o", "shop.backup")
    user.hot("tx", "drop", abandoned)
    alice = user.json("address", "new", "--label", "alice")
    user.environment["SYNOD_WALLET_DIR"] = str(user.folder / "restored")
    user.hot("restore", "shop.backup")
    user.hot("balance")
    assert json.loads(user.hot("address", "new", "--label", "bob", "--json", code=5))["error"]["code"] == "addresses-restored"
    # Its next address is Alice's.
    assert json.loads(user.hot("address", "unused", "--json", code=5))["error"]["code"] == "addresses-restored"
    user.hot("send", payee, "60000sat", "--yes")
    assert "--min-index INDEX" in user.hot("reconcile")
    while listed := user.json("reconcile")["steps"]:
        if listed[0]["kind"] == "wait":
            network.mine(6)
        else:
            user.hot(*shlex.split(listed[0]["requests"][0]["command"].replace("INDEX", str(alice["index"] + 1)))[1:], "--yes")
    assert user.json("address", "new", "--label", "bob")["index"] > alice["index"]
    assert [it["value"] for it in get(f"{network.endpoints['explorer']['api']}/address/{payee}/utxo").json] == [60_000]


def test_the_listed_command_repeats_a_payout(user: Person) -> None:
    shutil.copytree(user.folder / "hot", user.folder / "copy")
    user.hot("payout", "add", "--to", f"{SOMEBODY}:50000sat", "--request-id", "order")
    user.hot("payout", "flush", "--yes")
    user.environment["SYNOD_WALLET_DIR"] = str(user.folder / "copy")
    command = user.json("reconcile")["steps"][-1]["requests"][0]["command"]
    user.hot(*shlex.split(command.replace("ADDRESS:AMOUNT", f"{SOMEBODY}:50000sat").replace("KEY", "order"))[1:])
    assert [it["kind"] for it in user.json("reconcile")["steps"]] == ["addresses", "move"]


def test_seed_words_that_are_used_nowhere_else_start_unattended(network: Network, tmp_path: Path) -> None:
    """As the faucet of the containers does."""
    user = Person(tmp_path, Services(network.endpoints))
    (tmp_path / "words").write_text("letter advice cage absurd amount doctor acoustic avoid letter advice cage above")
    user.hot("create", "faucet", "--recover", "--seed-file", "words", "--type", "wpkh", "--offline")
    user.hot("reconcile", "--nothing-newer", "--offline")
    network.faucet(user.hot("address", "new", "--offline").strip(), 1_000_000)
    network.mine()
    user.hot("send", SOMEBODY, "50000sat", "--request-id", "first", "--yes")
