"""Wallet features that meet: standbys, sweeps, retries, limits, restores, restarts and statements."""

import time

import pytest
from synod_client import WALLET_PASSPHRASE, Network

from network import get, wait_for
from test_requests import Shop, limited, refusal

HOUR = 3600
VAULT = "tpubDDpCP2enVUvxjDBm8wwY9aom4iME2fxtC6MxNrhRbR3UeMAi1RwXWCsRWrFSopBaPKJ8VVnKeAZBkW6d4DDP1qtnfFwBjFrpBTV9op1Nyy9"


@pytest.fixture(scope="module")
def network(tmp_path_factory):
    with Network.up(tmp_path_factory.mktemp("net"), "--preset", "regtest", "--nodes", "1", "--mine", "manual") as network:
        yield network


@pytest.fixture
def shop(network, tmp_path):
    shop = Shop(network, tmp_path)
    shop.program.environment["SYNOD_WALLET_SERVE_CLOCK_OFFSET_FILE"] = str(tmp_path / "clock")
    try:
        shop.create()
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


@pytest.mark.parametrize("route", ["/payments", "/payouts"])
def test_a_returning_host_does_not_send_what_its_standby_has_paid(shop, network, route):
    def pay(coin):
        shop.wallet.call("POST", "/coins/freeze", {"coins": [it["outpoint"] for it in coins if it != coin]})
        return shop.post(route, "order").get("txid") or shop.wallet.flush_payouts()["payment"]["txid"]

    network.faucet(shop.wallet.new_address(), 1_000_000)
    network.mine()
    coins = shop.wallet.coins()
    shop.copy(shop.files, shop.folder / "standby")
    first = pay(coins[0])
    shop.program.kill()
    shop.files.rename(shop.folder / "host")
    network.drop(first)
    shop.copy(shop.folder / "standby", shop.files)
    second = pay(coins[1])
    network.mine()
    shop.copy(shop.folder / "host", shop.files)
    held = shop.wallet.payment(first)
    assert (shop.paid(), held["state"]) == ([50_000], "unsent")
    assert second in held["error"]
    assert shop.wallet.balance()["spendable_sat"] == sum(it["amount_sat"] for it in shop.wallet.coins() if second in it["outpoint"])
    assert refusal(shop.wallet.bump, first) == "payment-restored"
    await_gauges(shop, payments_unsent=1, unexplained_spends=1)
    backup = shop.wallet.call("POST", "/backup", {"passphrase": WALLET_PASSPHRASE})["backup"]
    shop.wallet.call("DELETE", "?confirmed=true")
    shop.wallet.call("POST", "/restore", {"backup": backup, "passphrase": WALLET_PASSPHRASE})
    assert shop.wallet.call("PUT", "/payout-queue?restored=true&reconciled=true")["unexplained_spends"] == [second]
    shop.wallet.call("PUT", f"/payout-queue?dismiss={second}")
    assert shop.wallet.payment(first)["state"] == "pending"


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
    assert "unexplained_spends" not in shop.wallet.call("PUT", "/payout-queue?restored=true&reconciled=true")
    assert [(it["state"], it["txid"]) for it in shop.wallet.payouts()] == [("confirmed", large)] * 2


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
    shop.wallet.call("PUT", "/payout-queue?restored=true")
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
    shop.wallet.call("PUT", "/payout-queue?restored=true")
    sweep_above(shop, 1_000_000)
    assert shop.wallet.call("PUT", "/payout-queue?reconciled=true")["unexplained_spends"] == [other]
    assert shop.wallet.call("GET", f"/withdrawals/{sweep['id']}")["label"] == "surplus to vault"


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
    draft = shop.post("/psbts", "order")
    with shop.forgotten():
        shop.wallet.call("DELETE", f"/psbts/{shop.wallet.payment(draft['txid'])['payment']}")
        paid = shop.post("/payments", "order", fee_rate_sat_vb=9)["txid"]
    shop.wallet.call("PUT", "/payout-queue?restored=true")
    assert [shop.post("/payments?restored=true", "order")["txid"] for _ in range(2)] == [paid] * 2
    assert "unexplained_spends" not in shop.wallet.finish_reconciliation()
    assert [(it["request_id"], it["state"], it["txid"]) for it in shop.wallet.withdrawals()] == [("order", "confirmed", paid)]


def test_an_unreconciled_queue_is_counted_after_a_restart_without_a_request(shop):
    shop.wallet.call("PUT", "/payout-queue?restored=true")
    shop.program.kill()
    shop.program.start()
    await_gauges(shop, payout_queues_stalled=1)
