"""Wallet features that meet: standbys, sweeps, retries, limits, restores, restarts and statements."""

import contextlib
import fcntl
import os
import signal
import sqlite3
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor

import pytest
from synod_client import WALLET_PASSPHRASE, ControlError, Network, Wallet

from network import PATIENCE_S, SOMEBODY, get, program, wait_for
from restoring import answer, declare, reconcile, subjects
from test_requests import Shop, limited, refusal, with_keystore

HOUR = 3600
VAULT = "tpubDDpCP2enVUvxjDBm8wwY9aom4iME2fxtC6MxNrhRbR3UeMAi1RwXWCsRWrFSopBaPKJ8VVnKeAZBkW6d4DDP1qtnfFwBjFrpBTV9op1Nyy9"


@pytest.fixture(scope="module")
def network(tmp_path_factory):
    with Network.up(tmp_path_factory.mktemp("net"), "--preset", "regtest", "--nodes", "1", "--mine", "manual") as network:
        yield network


@pytest.fixture
def shop(network, tmp_path, request):
    shop = Shop(network, tmp_path)
    shop.program.environment["SYNOD_WALLET_SERVE_CLOCK_OFFSET_FILE"] = str(tmp_path / "clock")
    try:
        shop.create(has_keystore=getattr(request, "param", False))
        yield shop
    finally:
        shop.program.kill()


def set_clock(shop, ahead_s):
    (shop.folder / "clock.new").write_text(str(ahead_s))
    (shop.folder / "clock.new").rename(shop.folder / "clock")


def await_gauges(shop, **values):
    expected = {f"synod_wallet_{name} {value}" for name, value in values.items()}
    wait_for(expected, lambda: expected <= set(get(f"{shop.program.url}/metrics").text.splitlines()))


def sweep_above(shop, above_sat):
    shop.service.call("POST", "/v1/wallets", {"name": "vault", "definition": f"wpkh([b907b54f/84h/1h/0h]{VAULT}/<0;1>/*)"})
    shop.wallet.configure_payouts(paused=False, max_age_s=HOUR)
    shop.wallet.call("PUT", "/payout-queue/sweep", {"to": "vault", "above_sat": above_sat})


def await_sweep(shop):
    return wait_for("the sweep", lambda: shop.wallet.withdrawals(state="pending"))[0]


@contextlib.contextmanager
def paused(shop):
    """Stops the service's background work, at a time when it has none of the wallet's locks."""
    child = shop.program.process.child
    with contextlib.ExitStack() as locks:
        for name in ".shop.records.lock", ".shop.sqlite.lock":
            fcntl.flock(locks.enter_context((shop.files / name).open()), fcntl.LOCK_EX)
        locks.enter_context(contextlib.closing(sqlite3.connect(shop.files / "shop.sqlite", PATIENCE_S))).execute("BEGIN IMMEDIATE")
        child.send_signal(signal.SIGSTOP)
        os.waitid(os.P_PID, child.pid, os.WSTOPPED)
    try:
        yield
    finally:
        child.send_signal(signal.SIGCONT)


def dismiss(shop, txid):
    return shop.wallet.call("PUT", f"/payout-queue?dismiss={txid}")


def back_up(shop):
    return shop.wallet.call("POST", "/backup", {"passphrase": WALLET_PASSPHRASE})["backup"]


def restore_backup(shop, backup=None):
    backup = backup or back_up(shop)
    shop.wallet.call("DELETE", "?confirmed=true")
    shop.wallet.call("POST", "/restore", {"backup": backup, "passphrase": WALLET_PASSPHRASE})


def upgrade_with_spend(shop, txid, status):
    """Starts the service on a database as earlier versions left it: a spend holds nothing, and has confirmed the order "other"."""
    shop.program.kill()
    with contextlib.closing(sqlite3.connect(shop.files / "shop.sqlite")) as database:
        database.execute("UPDATE account_entries SET state = 'confirmed', is_open = 0, txid = ? WHERE reference = 'other'", [txid])
        database.execute("UPDATE unexplained_spends SET status = ? WHERE status != 'dismissed'", [status])
        database.execute("ALTER TABLE requests DROP COLUMN payee_references")
        database.execute("ALTER TABLE unexplained_spends DROP COLUMN has_blocked")
        database.executescript("ALTER TABLE payouts DROP COLUMN queued_at; ALTER TABLE payments DROP COLUMN stored_at")
        database.executescript("ALTER TABLE restore DROP COLUMN needs_review; DELETE FROM _sqlx_migrations WHERE version > 29")
    shop.copy(shop.files, shop.folder / "copy")


def pay_on_both_hosts(shop, network, route, unshared_sat=None, is_bumped=False, key="order"):
    """Returns the draft or evicted transaction of the host, which runs again, and the confirmed one of its standby."""

    def pay(route, coin):
        shop.wallet.call("POST", "/coins/freeze", {"coins": [it["outpoint"] for it in coins if it != coin]})
        return shop.post(route, key).get("txid") or shop.wallet.flush_payouts()["payment"]["txid"]

    network.faucet(shop.wallet.new_address(), 1_000_000)
    network.mine()
    coins = shop.wallet.coins()
    shop.copy(shop.files, shop.folder / "standby")
    if unshared_sat:
        shop.post(route, "unshared", unshared_sat)
    first = pay(route, coins[0])
    if is_bumped:
        first = shop.wallet.call("POST", f"/payments/{first}/bump", {})["txid"]
    shop.program.kill()
    shop.files.rename(shop.folder / "host")
    if route != "/psbts":
        network.drop(first)
    shop.copy(shop.folder / "standby", shop.files)
    second = pay("/payments" if route == "/psbts" else route, coins[1])
    network.mine()
    shop.copy(shop.folder / "host", shop.files)
    return first, second


@with_keystore
@pytest.mark.parametrize("route", ["/payments", "/payouts"])
def test_a_returning_host_does_not_send_what_its_standby_has_paid(shop, network, route):
    first, second = pay_on_both_hosts(shop, network, route)
    held = shop.wallet.payment(first)
    assert (shop.paid(), held["state"]) == ([50_000], "unsent")
    assert second in held["error"]
    assert shop.wallet.balance()["spendable_sat"] == sum(it["amount_sat"] for it in shop.wallet.coins() if second in it["outpoint"])
    assert refusal(shop.wallet.bump, first) == "payment-restored"
    await_gauges(shop, payments_unsent=1, unexplained_spends=1)
    restore_backup(shop)
    if route == "/payments":
        assert refusal(reconcile, shop.wallet) == "restore-open"
    assert refusal(dismiss, shop, second) == "duplicate-spend"
    assert (shop.wallet.payment(first)["state"], shop.paid()) == ("unsent", [50_000])


@with_keystore
def test_a_returning_host_neither_signs_nor_sends_a_draft_that_its_standby_has_paid(shop, network):
    def run(*arguments):
        command = [program("synod-wallet"), "--yes", "--password-file", "password", *arguments]
        done = subprocess.run(command, cwd=shop.folder, env=os.environ | shop.program.environment, capture_output=True, timeout=PATIENCE_S)
        return done.returncode, second in done.stderr.decode()

    def send():
        shop.service.call("POST", "/v1/psbts/finalize", {"psbt": signed, "broadcast": True})

    def assert_held():
        assert refusal(shop.wallet.call, "POST", "/psbts/sign", {"psbt": draft["psbt"]}) == "payment-restored"
        assert refusal(send) == "payment-restored"

    first, second = pay_on_both_hosts(shop, network, "/psbts")
    draft = shop.wallet.payment(first)
    shop.service.call("POST", "/v1/wallets", {"name": "signer", "passphrase": WALLET_PASSPHRASE, "seed_words": shop.words, "type": "wpkh"})
    signed = shop.service.call("POST", "/v1/wallets/signer/psbts/sign", {"psbt": draft["psbt"]})["psbt"]
    assert_held()
    (shop.folder / "draft.psbt").write_text(draft["psbt"])
    (shop.folder / "signed.psbt").write_text(signed)
    assert [run("psbt", "sign", "draft.psbt", "-w", "shop"), run("tx", "broadcast", "signed.psbt")] == [(5, True)] * 2
    assert run("tx", "broadcast", "signed.psbt", "-w", "signer") == (5, True)
    assert refusal(dismiss, shop, second) == "duplicate-spend"
    shop.wallet.call("DELETE", f"/psbts/{draft['payment']}")
    assert_held()
    assert shop.post("/payments?restored=true", "order")["txid"] == second
    assert_held()
    shop.program.kill()
    shop.program.start()
    assert refusal(send) == "payment-restored"
    assert [(it["state"], it["txid"]) for it in shop.wallet.withdrawals()] == [("confirmed", second)]
    assert shop.paid() == [50_000]


def test_a_claim_by_the_operator_lets_the_application_repeat_its_request(shop, network):
    shop.wallet.cancel(shop.post("/payments", "order", label="order 4")["txid"])
    network.mine(6)
    with shop.forgotten():
        paid = shop.post("/payments", None)["txid"]
    assert shop.post(f"/payments?paid_by={paid}", "order")["txid"] == paid
    assert shop.post("/payments", "order", label="order 4")["txid"] == paid
    assert shop.paid() == [50_000]


def test_a_claim_that_cannot_be_stored_leaves_its_request_cancelled(shop):
    shop.post_rejected("order", retry=True)
    assert [it["state"] for it in shop.wallet.withdrawals(request_id="order")] == ["cancelled"]
    with shop.forgotten():
        paid = shop.post("/payments", None)["txid"]
    with contextlib.closing(sqlite3.connect(shop.files / "shop.sqlite", PATIENCE_S)) as database:
        database.execute("CREATE TRIGGER fault BEFORE INSERT ON payments BEGIN SELECT raise(ABORT, 'the disk is full'); END")
        refusal(shop.post, f"/payments?paid_by={paid}", "order")
        database.execute("DROP TRIGGER fault")
    assert refusal(shop.post, "/payments?restored=false", "order") == "payment-failed"
    assert shop.paid() == [50_000]


def test_a_cancelled_payout_that_another_copy_has_paid_raises_an_alert(shop):
    shop.wallet.cancel_payout(shop.post("/payouts", "order")["id"])
    with shop.forgotten():
        paid = shop.post("/payments", None)["txid"]
    assert refusal(reconcile, shop.wallet) == "restore-open"
    assert shop.wallet.payout_queue()["unclaimed_outputs"] == [{"txid": paid, "address": shop.payee, "amount_sat": 50_000}]
    assert [it["state"] for it in shop.wallet.payouts()] == ["cancelled"]
    await_gauges(shop, unexplained_spends=1)


def test_the_duplicate_of_a_payment_without_a_key_is_dismissed_after_that_is_abandoned(shop, network):
    first, second = pay_on_both_hosts(shop, network, "/payments", key=None)
    assert shop.wallet.payment(first)["state"] == "unsent"
    assert refusal(dismiss, shop, second) == "duplicate-spend"
    shop.wallet.call("DELETE", f"/payments/{first}")
    assert "unexplained_spends" not in dismiss(shop, second)
    assert (shop.wallet.payment(first)["state"], shop.paid()) == ("dropped", [50_000])


@pytest.mark.parametrize(
    ("case", "shop"),
    [("held", False), ("bumped", False), ("abandoned", False), ("invalidated", False), ("backup", True)],
    indirect=["shop"],
)
@pytest.mark.parametrize("route", ["/payments?restored=true", "/payouts"])
def test_a_repeated_request_claims_the_spend_that_holds_it(shop, network, route, case):
    first, second = pay_on_both_hosts(shop, network, route.partition("?")[0], is_bumped=case == "bumped")
    assert shop.wallet.payment(first)["state"] == "unsent"
    if case in ("abandoned", "invalidated"):
        shop.wallet.call("DELETE", f"/payments/{first}")
    if case == "invalidated":
        everything = {"address": shop.wallet.new_address(), "amount_sat": shop.wallet.balance()["spendable_sat"]}
        shop.wallet.call("POST", "/payments", {"recipients": [everything], "fee_from_amount": True})
        network.mine(6)
    if case == "backup":
        restore_backup(shop)
    assert refusal(dismiss, shop, second) == "duplicate-spend"
    declare(shop.wallet)
    assert [shop.post(route, "order")["txid"] for _ in range(2)] == [second] * 2
    assert "unexplained_spends" not in reconcile(shop.wallet)
    shop.copy(shop.files, shop.folder / "copy")
    network.mine()
    listed = [it for it in shop.wallet.payouts() + shop.wallet.withdrawals() if it["amount_sat"] == 50_000]
    assert [(it["request_id"], it["state"], it["txid"]) for it in listed] == [("order", "confirmed", second)]
    assert shop.wallet.payment(first)["state"] == ("replaced" if case == "invalidated" else "dropped")
    assert (shop.wallet.balance()["held_sat"], shop.paid()) == (0, [50_000])


@with_keystore
def test_the_rest_of_a_held_batch_can_be_retried(shop, network):
    _, second = pay_on_both_hosts(shop, network, "/payouts", unshared_sat=60_000)
    restore_backup(shop)
    assert "unexplained_spends" not in reconcile(shop.wallet)
    paid, rest = shop.wallet.payouts()
    assert (paid["txid"], rest["state"], shop.paid()) == (second, "failed", [50_000])
    shop.wallet.call("POST", "/unlock", {"passphrase": WALLET_PASSPHRASE})
    retry = shop.wallet.retry_payout(rest["id"])["payment"]["txid"]
    network.mine()
    assert [(it["state"], it["txid"]) for it in shop.wallet.payouts()] == [("confirmed", second), ("confirmed", retry)]
    assert shop.paid() == [50_000, 60_000]


def test_a_cancelled_payment_does_not_claim_the_spend_of_its_successor(shop, network):
    shop.wallet.cancel(shop.post("/payments", "order")["txid"])
    network.mine()
    with shop.forgotten():
        paid = shop.post("/payments", "again")["txid"]
    assert refusal(shop.post, "/payments?restored=true", "order") == "payment-failed"
    assert shop.post("/payments?restored=true", "again")["txid"] == paid


@pytest.mark.parametrize("end", ["cancelled", "reported", "rejected"])
def test_an_ended_payment_claims_the_spend_that_its_caller_names(shop, network, end):
    if end == "rejected":
        shop.post_rejected("order")
    else:
        shop.wallet.cancel(shop.post("/payments", "order")["txid"])
        network.mine(6)
    if end == "reported":
        assert [it["state"] for it in shop.wallet.withdrawals(request_id="order")] == ["cancelled"]
    with shop.forgotten():
        paid, other = (shop.post("/payments", None, amount)["txid"] for amount in (50_000, 60_000))
    assert shop.wallet.payment(paid)["state"] == "confirmed"
    if end != "reported":
        assert refusal(dismiss, shop, paid) == "duplicate-spend"
    with pytest.raises(ControlError, match=paid):
        shop.post("/payments?restored=true", "order")
    assert refusal(shop.post, f"/payments?paid_by={other}", "order") == "not-found"
    assert [shop.post(f"/payments?paid_by={paid}", "order")["txid"] for _ in range(2)] == [paid] * 2
    assert refusal(shop.post, f"/payments?paid_by={paid}", "new") == "not-found"
    assert [(it["state"], it["txid"]) for it in shop.wallet.withdrawals(request_id="order")] == [("confirmed", paid)]
    assert (shop.wallet.payout_queue()["unexplained_spends"], shop.paid()) == ([other], [50_000, 60_000])


@with_keystore
def test_a_reconciliation_does_not_cancel_a_rejected_payment_that_was_paid_before_the_backup(shop):
    shop.post_rejected("order")
    with shop.forgotten():
        paid = shop.post("/payments", None)["txid"]
    shop.post("/payouts", "other", 60_000)
    assert shop.wallet.payment(paid)["state"] == "confirmed"
    restore_backup(shop)
    assert refusal(reconcile, shop.wallet) == "restore-open"
    assert [it["state"] for it in shop.wallet.withdrawals(request_id="order")] == ["suspended"]
    assert shop.post(f"/payments?paid_by={paid}", "order")["txid"] == paid


@with_keystore
def test_a_rejected_payment_whose_retry_a_restore_has_lost_alerts_until_it_is_claimed(shop, network):
    shop.post("/payouts", "other", 60_000)
    shop.post_rejected("order", retry=True)
    backup = back_up(shop)
    paid = shop.post("/payments", "order")["txid"]
    network.mine()
    # The second backup has the spend among its own transactions.
    for restored in backup, None:
        restore_backup(shop, restored)
        assert refusal(reconcile, shop.wallet) == "restore-open"
        assert [it["state"] for it in shop.wallet.withdrawals(request_id="order")] == ["suspended"]
        await_gauges(shop, unexplained_spends=1)
    assert shop.post(f"/payments?paid_by={paid}", "order")["txid"] == paid
    await_gauges(shop, withdrawals_suspended=0, unexplained_spends=0)


def test_a_payout_with_an_open_cancellation_claims_what_a_standby_has_paid(shop, network):
    first, second = pay_on_both_hosts(shop, network, "/payouts")
    refusal(shop.wallet.cancel_payout, shop.wallet.payouts()[0]["id"])
    shop.wallet.call("DELETE", f"/payments/{first}")
    assert refusal(dismiss, shop, second) == "duplicate-spend"
    assert "unexplained_spends" not in reconcile(shop.wallet)
    assert [(it["state"], it["txid"]) for it in shop.wallet.payouts()] == [("confirmed", second)]


@with_keystore
def test_a_larger_batch_of_a_standby_is_not_just_a_fee_bump(shop, network):
    shop.post("/payouts", "first")
    shop.copy(shop.files, shop.folder / "standby")
    small = shop.wallet.flush_payouts()["payment"]["txid"]
    shop.post("/payouts", "second", 60_000)
    shop.program.kill()
    shop.files.rename(shop.folder / "host")
    network.drop(small)
    shop.copy(shop.folder / "standby", shop.files)
    shop.post("/payouts", "second", 60_000)
    large = shop.wallet.flush_payouts()["payment"]["txid"]
    network.mine()
    shop.copy(shop.folder / "host", shop.files)
    assert refusal(shop.wallet.flush_payouts) == "payment-restored"
    assert shop.wallet.payout_queue()["unclaimed_outputs"] == [{"txid": large, "address": shop.payee, "amount_sat": 60_000}]
    assert "unexplained_spends" not in reconcile(shop.wallet)
    assert [(it["state"], it["txid"]) for it in shop.wallet.payouts()] == [("confirmed", large)] * 2


@pytest.mark.parametrize("unknown_sat", [[], [70_000]])
@with_keystore
def test_a_standby_that_merges_two_batches_leaves_no_alert(shop, network, unknown_sat):
    def request(amounts_sat):
        for amount_sat in amounts_sat:
            shop.post("/payouts", f"order {amount_sat}", amount_sat)

    shop.copy(shop.files, shop.folder / "standby")
    for amount_sat in 50_000, 60_000:
        request([amount_sat])
        txid = shop.wallet.flush_payouts()["payment"]["txid"]
        network.drop(txid)
        shop.wallet.call("DELETE", f"/payments/{txid}")
    amounts_sat = [50_000, 60_000, *unknown_sat]
    with shop.forgotten():
        shop.copy(shop.folder / "standby", shop.files)
        request(amounts_sat)
        merged = shop.wallet.flush_payouts()["payment"]["txid"]
    shop.wallet.balance()
    queue = declare(shop.wallet)
    assert [it["amount_sat"] for it in queue.get("unclaimed_outputs", [])] == unknown_sat
    request(amounts_sat)
    assert "unexplained_spends" not in reconcile(shop.wallet)
    assert {(it["state"], it["txid"]) for it in shop.wallet.payouts()} == {("confirmed", merged)}
    assert shop.paid() == amounts_sat


@pytest.mark.parametrize("routes", ["/payouts /payouts", "/payments /payouts", "/payments /payments"])
def test_one_output_of_a_standby_pays_one_of_two_equal_orders(shop, network, routes):
    def pay(key, **fields):
        return shop.post(orders[key], key, **fields).get("txid") or shop.wallet.flush_payouts()["payment"]["txid"]

    def states():
        listed = {it["request_id"]: it["state"] for it in shop.wallet.payouts() + shop.wallet.withdrawals()}
        return [listed[it] for it in orders]

    orders = dict(zip(("first", "second"), routes.split(), strict=True))
    shop.copy(shop.files, shop.folder / "standby")
    for key in orders:
        txid = pay(key)
        network.drop(txid)
        shop.wallet.call("DELETE", f"/payments/{txid}")
    with shop.forgotten():
        shop.copy(shop.folder / "standby", shop.files)
        shop.wallet.call("PUT", "/payout-queue", {"fee_rate_sat_vb": 9})
        paid = pay("first") if orders["first"] == "/payouts" else pay("first", fee_rate_sat_vb=9)
    network.mine(6)
    assert set(states()) <= {"failed", "suspended"}
    assert refusal(dismiss, shop, paid) == "duplicate-spend"
    declare(shop.wallet)
    assert shop.post(orders["first"].replace("/payments", "/payments?restored=true"), "first")["txid"] == paid
    assert "unexplained_spends" not in reconcile(shop.wallet)
    if orders["second"] == "/payouts":
        shop.wallet.retry_payout(shop.post("/payouts", "second")["id"])
        assert (states(), shop.paid()) == (["confirmed", "pending"], [50_000] * 2)
    else:
        assert refusal(shop.post, "/payments", "second") == "payment-failed"
        assert (states(), shop.paid()) == (["confirmed", "cancelled"], [50_000])


@pytest.mark.parametrize(
    ("routes", "other_key", "fields"),
    [
        ("/psbts /payments", "other", {}),
        ("/payments /psbts", "other", {}),
        ("/psbts /payouts", "other", {}),
        ("/payments /payments", None, {}),
        ("/payments /payments", "other", {"fee_from_amount": True, "amount_sat": 5_000_000}),
    ],
)
def test_an_output_that_fits_two_orders_confirms_only_the_one_that_claims_it(shop, network, routes, other_key, fields):
    def confirmed():
        orders = shop.wallet.payouts(state="confirmed") + shop.wallet.withdrawals(state="confirmed")
        # An unclaimed spend is listed too, without a key.
        return [it["request_id"] for it in orders if it["request_id"]]

    shop.copy(shop.files, shop.folder / "standby")
    for route, key, changes in zip(routes.split(), (other_key, "paid"), ({"amount_sat": 50_000}, {}), strict=True):
        txid = shop.post(route, key, **fields | changes).get("txid") or shop.wallet.flush_payouts()["payment"]["txid"]
        if route == "/psbts":
            shop.wallet.call("DELETE", f"/psbts/{shop.wallet.payment(txid)['payment']}")
        else:
            network.drop(txid)
            shop.wallet.call("DELETE", f"/payments/{txid}")
    with shop.forgotten():
        shop.copy(shop.folder / "standby", shop.files)
        paid = shop.post("/payments", "paid", fee_rate_sat_vb=9, **fields)["txid"]
    network.mine(6)
    assert confirmed() == []
    assert shop.wallet.call("GET", "/payout-queue").get("unexplained_spends") == [paid]
    for status in "explained", "reconciled", "dismissed":
        upgrade_with_spend(shop, paid, status)
        assert shop.wallet.call("GET", "/payout-queue").get("unexplained_spends") == [paid]
    declare(shop.wallet)
    answer(shop.wallet, batches=[paid] if route == "/payouts" else [])
    assert shop.post(route if route == "/payouts" else "/payments?restored=true", "paid", **fields)["txid"] == paid
    assert "unexplained_spends" not in reconcile(shop.wallet)
    assert confirmed() == ["paid"]
    assert [it["request_id"] for it in shop.wallet.withdrawals(state="cancelled")] == [other_key]


@pytest.mark.parametrize(("route", "status"), [("/payouts", "reconciled"), ("/payments", "dismissed")])
def test_after_an_upgrade_two_equal_orders_claim_both_spends_of_a_standby(shop, network, route, status):
    keys = ("first", "other")
    # Neither this older spend nor the later one of 33,000 sat can have paid an order.
    with shop.forgotten():
        older = shop.post("/payments", None)["txid"]
    shop.wallet.balance()
    dismiss(shop, older)
    shop.copy(shop.files, shop.folder / "standby")
    for key in keys:
        txid = shop.post(route, key).get("txid") or shop.wallet.flush_payouts()["payment"]["txid"]
        network.drop(txid)
        shop.wallet.call("DELETE", f"/payments/{txid}")
    with shop.forgotten():
        shop.copy(shop.folder / "standby", shop.files)
        paid = [shop.post("/payments", key, fee_rate_sat_vb=9)["txid"] for key in keys]
        shop.post("/payments", None, 33_000)
    network.mine(6)
    shop.wallet.balance()
    upgrade_with_spend(shop, paid[0], status)
    assert set(declare(shop.wallet)["unexplained_spends"]) == set(paid)
    answer(shop.wallet, batches=paid if route == "/payouts" else [])
    assert {shop.post(route if route == "/payouts" else "/payments?restored=true", key)["txid"] for key in keys} == set(paid)
    assert "unexplained_spends" not in reconcile(shop.wallet)
    assert sorted(shop.paid()) == [33_000] + [50_000] * 3


def abandon_batch(shop, network):
    txid = shop.wallet.flush_payouts()["payment"]["txid"]
    network.drop(txid)
    shop.wallet.call("DELETE", f"/payments/{txid}")


def test_a_payout_that_claims_another_spend_leaves_a_shared_replacement_to_its_equal(shop, network):
    keys, [coin] = ("first", "second"), shop.wallet.coins()
    shop.copy(shop.files, shop.folder / "standby")
    for key in keys:
        shop.post("/payouts", key)
        abandon_batch(shop, network)
    network.faucet(shop.wallet.new_address(), 1_000_000)
    network.mine()
    paid = []
    # Only the standby's second payment has the coin of the two batches.
    for key in keys:
        with shop.forgotten():
            shop.copy(shop.folder / "standby", shop.files)
            frozen = [it["outpoint"] for it in shop.wallet.coins() if (it["outpoint"] == coin["outpoint"]) == (key == "first")]
            shop.wallet.call("POST", "/coins/freeze", {"coins": frozen})
            paid.append(shop.post("/payments?restored=false", key, fee_rate_sat_vb=9)["txid"])
        shop.wallet.balance()
    declare(shop.wallet)
    answer(shop.wallet, batches=paid)
    assert [shop.post("/payouts", key)["txid"] for key in keys] == paid
    assert "unexplained_spends" not in reconcile(shop.wallet)


@with_keystore
def test_a_batch_is_retried_after_a_standby_has_paid_another_batch_to_the_same_addresses(shop, network):
    def queue(amount_sat):
        shop.wallet.call("POST", "/payouts", {"address": SOMEBODY, "amount_sat": 50_000}, f"equal-{amount_sat}")
        return shop.post("/payouts", f"order-{amount_sat}", amount_sat)["id"]

    shop.copy(shop.files, shop.folder / "standby")
    for amount_sat in 20_000, 30_000:
        unpaid = queue(amount_sat)
        abandon_batch(shop, network)
    with shop.forgotten():
        shop.copy(shop.folder / "standby", shop.files)
        shop.wallet.call("PUT", "/payout-queue", {"fee_rate_sat_vb": 9})
        queue(20_000)
        shop.wallet.flush_payouts()
    network.mine(6)
    shop.wallet.retry_payout(unpaid)
    network.mine()
    assert ([it["state"] for it in shop.wallet.payouts()], shop.paid()) == (["confirmed"] * 4, [20_000, 30_000])


@with_keystore
def test_an_upgrade_does_not_renew_a_hold_that_a_reconciliation_has_ended(shop, network):
    with shop.forgotten():
        txid = shop.post("/payments", "lost")["txid"]
    network.mine(6)
    shop.wallet.balance()
    upgrade_with_spend(shop, txid, "reconciled")
    shop.post("/payments", "new")
    assert shop.paid() == [50_000] * 2


@with_keystore
def test_a_psbt_stays_held_while_its_wallet_is_renamed(shop, network):
    def rename():
        for old, new in [("shop", "till"), ("till", "shop")] * 5:
            call("POST", f"/v1/wallets/{old}/rename", {"name": new})

    call, (draft, _) = shop.service.call, pay_on_both_hosts(shop, network, "/psbts")
    call("POST", "/v1/wallets", {"name": "signer", "passphrase": WALLET_PASSPHRASE, "seed_words": shop.words, "type": "wpkh"})
    signed = call("POST", "/v1/wallets/signer/psbts/sign", {"psbt": shop.wallet.payment(draft)["psbt"]})["psbt"]
    with ThreadPoolExecutor() as pool:
        renames = pool.submit(rename)
        while not renames.done():
            assert refusal(call, "POST", "/v1/psbts/finalize", {"psbt": signed, "broadcast": True}) == "payment-restored"
    renames.result()
    assert shop.paid() == [50_000]


@with_keystore
@pytest.mark.parametrize("by", ["service", "command"])
def test_a_payment_that_is_abandoned_before_the_next_sync_is_not_sent_again(shop, network, by):
    first, _ = (shop.post("/payments", key)["txid"] for key in ("parent", "child"))
    if by == "service":
        network.drop(first)
        shop.wallet.call("DELETE", f"/payments/{first}")
    else:
        with paused(shop):
            network.drop(first)
            command = [program("synod-wallet"), "-w", "shop", "tx", "drop", first]
            subprocess.run(command, env=os.environ | shop.program.environment, check=True, timeout=PATIENCE_S)
    network.mine()
    assert ([it["state"] for it in shop.wallet.withdrawals()], shop.paid()) == (["suspended"] * 2, [])


@with_keystore
@pytest.mark.parametrize("amendment", ["cancel", "bump"])
def test_a_payment_whose_replacement_was_abandoned_can_be_cancelled(shop, network, amendment):
    first = shop.post("/payments", "order")["txid"]
    replacement = shop.wallet.call("POST", f"/payments/{first}/{amendment}", {})["txid"]
    assert shop.wallet.payment(replacement)["state"] == "pending"
    with paused(shop):
        network.drop(replacement)
        command = [program("synod-wallet"), "-w", "shop", "tx", "drop", replacement]
        subprocess.run(command, env=os.environ | shop.program.environment, check=True, timeout=PATIENCE_S)
    assert [it["state"] for it in shop.wallet.withdrawals(request_id="order")] == ["suspended"]
    shop.wallet.cancel(first)
    network.mine(6)
    assert ([it["state"] for it in shop.wallet.withdrawals(request_id="order")], shop.paid()) == (["cancelled"], [])


def test_a_failed_batch_is_still_owed(shop, network):
    payout = shop.post("/payouts", "order", 3_000_000)["id"]
    shop.wallet.cancel(shop.wallet.flush_payouts()["payment"]["txid"])
    network.mine(6)
    sweep_above(shop, 500_000)
    assert await_sweep(shop)["amount_sat"] == pytest.approx(1_500_000, abs=5000)
    shop.post("/payments", "other", 1_500_000)
    shortfall = shop.wallet.payout_queue()["shortfall_sat"]
    assert shortfall == pytest.approx(1_000_000, abs=5000)
    network.faucet(shop.wallet.new_address(), shortfall)
    network.mine()
    assert shop.wallet.retry_payout(payout)["payouts"] == [payout]
    assert "shortfall_sat" not in shop.wallet.payout_queue()


def test_raising_the_fee_of_a_sweep_leaves_what_is_owed(shop, network):
    def total_sat():
        return shop.wallet.balance()["total_sat"]

    shop.wallet.configure_payouts(fee_rate=1, max_fee_rate=50)
    payout = shop.post("/payouts", "order", 3_000_000)["id"]
    # The reorganization below then leaves the deposit confirmed.
    network.mine()
    sweep_above(shop, 0)
    sweep, kept_sat = await_sweep(shop), total_sat()
    # One more block, without the sweep.
    network.reorg(1, keep_mempool=True)
    network.set_fees(50)
    try:
        wait_for("the higher fee", lambda: shop.wallet.withdrawals()[0]["txid"] != sweep["txid"] or total_sat() != kept_sat)
    finally:
        network.set_fees(None)
    network.mine()
    assert total_sat() == kept_sat
    assert [it["state"] for it in shop.wallet.withdrawals()] == ["confirmed"]
    assert shop.wallet.flush_payouts()["payouts"] == [payout]


@with_keystore
def test_what_has_not_ended_is_counted_after_a_restart_without_a_request(shop, network):
    payout = shop.post("/payouts", "payout")["id"]
    shop.wallet.cancel(shop.wallet.flush_payouts()["payment"]["txid"])
    network.mine(6)
    draft = shop.post("/psbts", "withdrawal", 60_000)["txid"]
    set_clock(shop, 24 * HOUR)
    assert shop.wallet.balance()["held_sat"] == 0
    shop.program.kill()
    shop.program.start()
    await_gauges(shop, payouts_failed=1, withdrawals_suspended=1)
    shop.copy(shop.files, shop.folder / "copy")
    assert "expired" in shop.wallet.withdrawals(state="suspended")[0]["attempts"][-1]["error"]
    shop.wallet.cancel_payout(payout)
    shop.wallet.cancel(draft)
    network.mine(6)
    shop.post("/payments", "slow")
    shop.post("/payouts", "paused")
    set_clock(shop, 25 * HOUR)
    await_gauges(shop, payouts_failed=0, withdrawals_suspended=0, payments_overdue=1, payout_queues_manual=1)


def test_recovered_payouts_count_from_their_block_unless_they_were_approved(shop):
    def request(amount_sat):
        return token.create_payout(shop.payee, amount_sat, idempotency_key=str(amount_sat))

    token = limited(shop, per_day_sat=100_000)
    with shop.forgotten():
        request(60_000)
        shop.wallet.call("POST", f"/payouts/{request(2_000_000)['id']}/approve")
        shop.wallet.flush_payouts()
    set_clock(shop, 23 * HOUR)
    declare(shop.wallet)
    assert [request(it)["state"] for it in (60_000, 2_000_000)] == ["confirmed"] * 2
    shop.wallet.call("PUT", "/payout-queue?reconciled=true")
    assert ["hold" in request(it) for it in (40_000, 30_000)] == [True, False]
    set_clock(shop, 25 * HOUR)
    assert "hold" not in request(70_000)


def test_a_restore_explains_its_sweeps_and_no_other_spend(shop):
    with shop.forgotten():
        other = shop.post("/payments", "order")["txid"]
        shop.network.mine()
        sweep_above(shop, 1_000_000)
        sweep = await_sweep(shop)
    declare(shop.wallet)
    sweep_above(shop, 1_000_000)
    assert subjects(shop.wallet, "spend") == [other]
    dismiss(shop, other)
    assert "unexplained_spends" not in shop.wallet.finish_reconciliation()
    assert shop.wallet.call("GET", f"/withdrawals/{sweep['id']}")["label"] == "surplus to vault"


def test_a_lost_payment_that_looks_like_a_sweep_is_paid_once(shop):
    sweep_above(shop, 50_000_000)
    shop.payee = shop.service.call("POST", "/v1/wallets/vault/addresses", {"min_index": 10})["address"]
    with shop.forgotten():
        paid = shop.post("/payments", "order")["txid"]
    reconcile(shop.wallet)
    assert refusal(shop.post, "/payments", "order") == "payment-restored"
    assert shop.post("/payments?restored=true", "order")["txid"] == paid
    assert [(it["request_id"], it["txid"]) for it in shop.wallet.withdrawals()] == [("order", paid)]
    shop.post("/payments", "next order")
    assert shop.paid() == [50_000] * 2


def test_a_lost_payment_that_looks_like_a_sweep_is_paid_once_and_in_full_after_a_fee_bump(shop, network):
    sweep_above(shop, 50_000_000)
    shop.payee = shop.service.call("POST", "/v1/wallets/vault/addresses", {"min_index": 14})["address"]
    with shop.forgotten(is_mined=False):
        lost = shop.post("/payments", "order")["txid"]
    wait_for("the lost payment", lambda: shop.wallet.payout_queue().get("unexplained_spends") == [lost])
    assert "unexplained_spends" not in reconcile(shop.wallet)
    shop.wallet.bump(lost, fee_rate=20)
    network.mine(7)
    with contextlib.suppress(ControlError):
        shop.post("/payments?restored=true", "order")
    assert shop.paid() == [50_000]


@with_keystore
def test_a_lost_payout_that_looks_like_a_sweep_is_paid_once(shop):
    sweep_above(shop, 50_000_000)
    shop.payee = shop.service.call("POST", "/v1/wallets/vault/addresses", {"min_index": 12})["address"]
    with shop.forgotten():
        shop.post("/payouts", "order")
        paid = shop.wallet.flush_payouts()["payment"]["txid"]
    restore_backup(shop)
    shop.wallet.call("POST", "/unlock", {"passphrase": WALLET_PASSPHRASE})
    assert refusal(reconcile, shop.wallet) == "restore-open"
    assert shop.wallet.payout_queue()["unexplained_spends"] == [paid]
    shop.post("/payouts", "order")
    assert "unexplained_spends" not in reconcile(shop.wallet)
    assert ([it["txid"] for it in shop.wallet.payouts()], shop.wallet.withdrawals()) == ([paid], [])
    shop.post("/payouts", "next order")
    shop.wallet.flush_payouts()
    assert shop.paid() == [50_000] * 2


@with_keystore
def test_a_failed_payout_is_counted_after_an_upgrade_without_a_request(shop, network):
    shop.post("/payouts", "order")
    shop.wallet.cancel(shop.wallet.flush_payouts()["payment"]["txid"])
    network.mine(8)
    assert shop.wallet.payouts()[0]["state"] == "failed"
    shop.program.kill()
    # The schema of version 0.6.0.
    with contextlib.closing(sqlite3.connect(shop.files / "shop.sqlite")) as database:
        database.executescript(
            "DROP VIEW ended_attempts; DROP INDEX unclosed_payments; DROP TABLE expected_deposits;"
            "ALTER TABLE wallet DROP COLUMN allocation; DROP INDEX suspected_payers; ALTER TABLE payments DROP COLUMN suspected_payer;"
            "ALTER TABLE payments DROP COLUMN is_closed; ALTER TABLE unexplained_spends DROP COLUMN swept_to;"
            "DROP TRIGGER charge_added; DROP TRIGGER charge_changing; DROP TRIGGER charge_changed;"
            "DROP TABLE token_usage; DROP VIEW token_charges; DROP INDEX held_payouts;"
            "DROP INDEX revivable_withdrawals; ALTER TABLE account_entries DROP COLUMN is_refused;"
            "ALTER TABLE requests DROP COLUMN payee_references; ALTER TABLE unexplained_spends DROP COLUMN has_blocked;"
            "ALTER TABLE payouts DROP COLUMN queued_at; ALTER TABLE payments DROP COLUMN stored_at;"
            "ALTER TABLE restore DROP COLUMN needs_review; DELETE FROM _sqlx_migrations WHERE version >= 24"
        )
    shop.program.start()
    await_gauges(shop, payouts_failed=1)


@with_keystore
def test_a_deposit_during_an_outage_has_the_time_of_its_arrival(shop, network):
    address = shop.wallet.new_address()
    shop.program.kill()
    txid = network.wallet("faucet").pay(address, 70_000)
    arrival = get(f"{network.endpoints['explorer']['api']}/v1/transaction-times?txId[]={txid}").json
    wait_for("the next second", lambda: time.time() >= arrival[0] + 1)
    for _ in range(2):
        shop.program.start()
        assert [it["first_seen_at"] for it in shop.wallet.deposits(state="pending")] == arrival
        shop.program.kill()


@with_keystore
def test_a_wallet_that_expects_a_deposit_is_synced_after_a_restart_without_a_request(shop, network):
    def listed_height():
        return shop.service.call("GET", "/v1/wallets")["wallets"][0]["height"]

    shop.wallet.new_address("order 17")
    shop.wallet.balance()
    height = listed_height()
    shop.program.kill()
    network.mine()
    shop.program.start()
    wait_for("the sync", lambda: listed_height() == height + 1)


def test_a_fee_bump_does_not_change_a_past_closing_balance(shop):
    def closing(query=""):
        return shop.wallet.call("GET", f"/history/statement{query}")["closing"]["balance_sat"]

    txid = shop.post("/payments", "order")["txid"]
    past = time.strftime("?until=%Y-%m-%dT%H:%M", time.gmtime(time.time() + HOUR))
    set_clock(shop, 2 * HOUR)
    assert closing(past) == 5_000_000
    shop.wallet.bump(txid)
    assert (closing(past), closing()) == (5_000_000, shop.wallet.balance()["total_sat"])


def test_a_restored_draft_follows_the_payment_that_replaced_it(shop):
    draft = shop.post("/psbts", "order", retry=True)
    with shop.forgotten():
        shop.wallet.call("DELETE", f"/psbts/{shop.wallet.payment(draft['txid'])['payment']}")
        paid = shop.post("/payments", "order", fee_rate_sat_vb=9)["txid"]
    declare(shop.wallet)
    assert [shop.post("/payments?restored=true", "order")["txid"] for _ in range(2)] == [paid] * 2
    assert "unexplained_spends" not in reconcile(shop.wallet)
    assert [(it["request_id"], it["state"], it["txid"]) for it in shop.wallet.withdrawals()] == [("order", "confirmed", paid)]


@with_keystore
@pytest.mark.parametrize("paid_sat", [50_000, 30_000])
def test_a_psbt_that_another_program_has_replaced_raises_an_alert(shop, network, paid_sat):
    shop.post("/psbts", "order")
    shop.service.call("POST", "/v1/wallets", {"name": "other", "passphrase": WALLET_PASSPHRASE, "seed_words": shop.words, "type": "wpkh"})
    body = {"recipients": [{"address": shop.payee, "amount_sat": paid_sat}], "fee_rate_sat_vb": 9}
    paid = shop.service.call("POST", "/v1/wallets/other/payments", body)["txid"]
    network.mine(6)
    assert [it["state"] for it in shop.wallet.withdrawals(request_id="order")] == ["suspended"]
    assert paid in shop.wallet.withdrawals(request_id="order")[0]["attempts"][-1]["error"]
    shop.copy(shop.files, shop.folder / "copy")
    await_gauges(shop, withdrawals_suspended=1)
    if paid_sat == 50_000:
        assert refusal(dismiss, shop, paid) == "duplicate-spend"
        assert shop.post("/payments?restored=true", "order")["txid"] == paid
    else:
        dismiss(shop, paid)
    assert [it["state"] for it in shop.wallet.withdrawals(request_id="order")] == ["confirmed" if paid_sat == 50_000 else "suspended"]
    await_gauges(shop, withdrawals_suspended=0, unexplained_spends=0)


def test_a_watch_only_wallet_claims_the_replacement_of_its_psbt(shop, network):
    public = shop.wallet.call("GET", "")
    shop.service.call("POST", "/v1/wallets", {"name": "cold"} | {it: public[it] for it in ("external_descriptor", "internal_descriptor")})
    cold = Wallet(shop.program.url, (shop.program.data / "wallet.token").read_text().strip(), "cold")
    body = {"recipients": [{"address": shop.payee, "amount_sat": 50_000}]}
    cold.call("POST", "/psbts", body, "order")
    paid = shop.post("/payments", "signer", fee_rate_sat_vb=9)["txid"]
    network.mine()
    assert cold.call("POST", "/payments?restored=true", body, "order")["txid"] == paid
    assert [(it["request_id"], it["state"], it["txid"]) for it in cold.withdrawals()] == [("order", "confirmed", paid)]


@with_keystore
def test_an_unreconciled_queue_is_counted_after_a_restart_without_a_request(shop):
    declare(shop.wallet)
    shop.program.kill()
    shop.program.start()
    await_gauges(shop, payout_queues_stalled=1)
