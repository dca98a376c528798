"""The cases of docs/wallet-restore.md and docs/reference/restore-errors.md that the example lacks."""

import contextlib
import re

import pytest
from synod_client import WALLET_PASSPHRASE, ControlError, Network, Wallet

from network import SOMEBODY, get
from rejections import LOW_RATE, outdate_minimum
from restoring import answer, declare
from test_requests import Shop, refusal, with_keystore


@pytest.fixture(scope="module")
def network(tmp_path_factory):
    with Network.up(tmp_path_factory.mktemp("net"), "--test", "--nodes", "1") as network:
        yield network


@pytest.fixture
def shop(network, tmp_path, request):
    shop = Shop(network, tmp_path)
    try:
        shop.create(has_keystore=getattr(request, "param", False))
        yield shop
    finally:
        shop.program.kill()


def failure(call, *arguments, **fields):
    with pytest.raises(ControlError) as raised:
        call(*arguments, **fields)
    return raised.value


def test_a_key_that_was_replaced_is_left_out_as_its_error_says(shop):
    with shop.forgotten():
        shop.post_rejected("order")
        assert "never repeat this one, not even after a restore" in failure(shop.post, "/payments", "order").message
        paid = shop.post("/payments", "order-again")["txid"]
    declare(shop.wallet)
    assert shop.post("/payments?restored=true", "order-again")["txid"] == paid
    assert "unclaimed_outputs" not in shop.wallet.finish_reconciliation()
    assert shop.paid() == [50_000]


def test_a_replaced_key_shows_that_it_has_taken_the_transaction_of_the_new_one(shop):
    outdate_minimum(shop.files / "shop.sqlite")
    shop.network.set_node("node-1", "stopped")
    try:
        unsent = shop.post("/payments", "order", fee_rate_sat_vb=LOW_RATE)["txid"]
    finally:
        shop.network.set_node("node-1", "running")
    with shop.forgotten():
        shop.wallet.call("DELETE", f"/payments/{unsent}")
        paid = shop.post("/payments", "order-again")["txid"]
    declare(shop.wallet)
    assert [(it["state"], it["txid"]) for it in shop.wallet.withdrawals(request_id="order")] == [("confirmed", paid)]
    assert "unclaimed_outputs" not in shop.wallet.finish_reconciliation()
    assert shop.paid() == [50_000]


@pytest.mark.parametrize("parts", [[20_000, 30_000], [50_000]], ids=["split", "queued-again"])
def test_a_replaced_payout_is_cancelled_after_its_successors_are_repeated(shop, parts):
    def queue_parts():
        return [shop.post("/payouts", f"part-{sat}", sat)["state"] for sat in parts]

    replaced = shop.post("/payouts", "order")["id"]
    with shop.forgotten():
        shop.wallet.cancel_payout(replaced)
        queue_parts()
        shop.wallet.flush_payouts()
    declare(shop.wallet)
    assert set(queue_parts()) == {"confirmed"}
    assert shop.wallet.cancel_payout(replaced)["state"] == "cancelled"
    assert "unclaimed_outputs" not in shop.wallet.finish_reconciliation()
    assert (shop.wallet.flush_payouts()["payouts"], shop.paid()) == ([], parts)


def test_an_event_without_a_label_shows_the_present_one_and_no_event_follows(shop):
    def events():
        found = [it for it in shop.wallet.account_events() if it.get("deposit", {}).get("address") == address]
        return [(it["id"], it["deposit"]["label"]) for it in found]

    def import_label(text):
        assert shop.wallet.call("POST", "/labels", {"type": "addr", "ref": address, "label": text})["imported"] == 1

    with shop.forgotten():
        address = shop.wallet.new_address("alice")
        shop.network.faucet(address, 300_000)
    [(first, label)] = events()
    assert label is None
    import_label("alice")
    assert events() == [(first, "alice")]

    shop.network.mine(5)
    [_, (settled, _)] = events()
    import_label("bob")
    assert events() == [(first, "bob"), (settled, "alice")]


def test_a_dry_run_shows_what_a_repeated_payment_would_get_and_claims_nothing(shop):
    def preview(query, key, sat=50_000):
        return shop.post(f"/payments?{query}", key, sat, dry_run=True)

    def payers(found):
        return re.findall("Nothing new would be paid: .* ([0-9a-f]{64})", " ".join(found["notes"]))

    assert refusal(preview, "restored=true", "lost") == "not-restored"
    known = shop.post("/payments", "known", 40_000)["txid"]
    shop.post_rejected("ended", 60_000)
    referenced = {"recipients": [{"address": shop.payee, "amount_sat": 80_000, "reference": "INV-1"}], "dry_run": True}
    with shop.forgotten():
        lost, named, bare = (shop.post("/payments", None, sat)["txid"] for sat in (50_000, 60_000, 80_000))
    declare(shop.wallet)

    found, real = preview("restored=true", "lost"), get(f"{shop.network.endpoints['explorer']['api']}/tx/{lost}").json
    assert (payers(found), found["fee_sat"], found["vsize"]) == ([lost], real["fee"], (real["weight"] + 3) // 4)
    assert found["inputs"] == [f"{it['txid']}:{it['vout']}" for it in real["vin"]]
    assert found["outputs"] == [{"address": it["scriptpubkey_address"], "amount_sat": it["value"]} for it in real["vout"]]
    assert payers(preview("restored=true", "known", 40_000)) == [known]
    assert payers(preview(f"paid_by={named}", "ended", 60_000)) == [named]
    assert payers(shop.wallet.call("POST", f"/payments?paid_by={bare}", referenced, "referenced")) == [bare]
    assert payers(preview("restored=true", "unpaid", 70_000)) == payers(preview("restored=false", "known")) == []
    assert refusal(preview, "restored=true", "ended", 60_000) == "payment-failed"
    assert refusal(preview, f"paid_by={lost}", "ended", 60_000) == "not-found"
    assert refusal(shop.wallet.call, "POST", "/payments?restored=true", referenced, "referenced") == "payment-restored"

    assert set(shop.wallet.payout_queue()["unexplained_spends"]) == {lost, named, bare}
    assert shop.post("/payments?restored=true", "lost")["txid"] == lost
    assert shop.paid() == [40_000, 50_000, 60_000, 80_000]


def test_each_wrong_use_of_paid_by_has_its_own_reason(shop):
    shop.post_rejected("order")
    rejected = shop.wallet.withdrawals(request_id="order")[0]["attempts"][0]["txid"]
    own = shop.post("/payments", "own")["txid"]
    with shop.forgotten():
        paid, other = (shop.post("/payments", None, sat)["txid"] for sat in (50_000, 60_000))
        recipient = {"address": shop.payee, "amount_sat": 50_000, "reference": "INV-1"}
        referenced = shop.wallet.call("POST", "/payments", {"recipients": [recipient]})
    for key, txid, reason in [
        (None, paid, "no idempotency key"),
        ("order", "1" * 64, "does not know the transaction"),
        ("order", shop.deposit, "none of the wallet's coins"),
        ("order", rejected, "has replaced it"),
        ("order", other, "other recipients or amounts"),
        ("order", referenced["txid"], "other references"),
        ("order", own, "belongs to another request"),
        ("own", paid, f"already has the transaction {own}"),
        ("new", paid, "restored=true"),
    ]:
        refused = failure(shop.post, f"/payments?paid_by={txid}", key)
        assert (refused.status, refused.code) == (404, "not-found") and reason in refused.message
    assert shop.post(f"/payments?paid_by={paid}", "order")["txid"] == paid


def test_a_draft_is_abandoned_by_its_txid(shop):
    paid, draft = shop.post("/payments", "paid")["txid"], shop.post("/psbts", "order")["txid"]
    assert "number or the txid" in failure(shop.wallet.call, "DELETE", "/psbts/order").message
    assert refusal(shop.wallet.call, "DELETE", f"/psbts/{paid}") == "not-found"
    shop.wallet.call("DELETE", f"/psbts/{draft}")
    assert shop.wallet.balance()["held_sat"] == 0
    assert refusal(shop.wallet.call, "DELETE", f"/psbts/{draft}") == "not-found"


def create_without_keys(shop, kind):
    """Returns the wallet `cold`, for which `shop` signs."""
    if kind == "multisig":
        shop.service.call("POST", "/v1/wallets", {"name": "partner", "passphrase": WALLET_PASSPHRASE})
        fields = {"multisig": 1, "keys": [shop.service.call("GET", f"/v1/wallets/{it}/signer-key")["key"] for it in ("shop", "partner")]}
    else:
        public = shop.service.call("GET", "/v1/wallets/shop")
        fields = {it: public[it] for it in ("external_descriptor", "internal_descriptor")}
    shop.service.call("POST", "/v1/wallets", {"name": "cold"} | fields)
    return Wallet(shop.program.url, (shop.program.data / "wallet.token").read_text().strip(), "cold")


@with_keystore
@pytest.mark.parametrize("kind", ["watch-only", "multisig"])
def test_the_steps_for_a_wallet_without_keys_pay_each_request_once(shop, kind):
    def order(sat):
        return {"recipients": [{"address": shop.payee, "amount_sat": sat}]}

    def flush():
        shop.broadcast(cold.flush_payouts()["draft"])

    cold = create_without_keys(shop, kind)
    shop.network.faucet(cold.new_address(), 5_000_000)
    shop.network.mine()
    cold.balance()
    with shop.forgotten():
        shop.broadcast(paid := cold.call("POST", "/psbts", order(10_000), "paid"))
        cold.create_payout(shop.payee, 20_000, idempotency_key="batched")
        flush()
        shop.broadcast(unclaimed := cold.call("POST", "/psbts", {"recipients": [{"address": SOMEBODY, "amount_sat": 5_000}]}))
        old = cold.call("POST", "/psbts", order(30_000), "unsent")

    cold.call("PUT", "/payout-queue?restored=true")
    everything = {"address": cold.new_address(min_index=10), "amount_sat": cold.balance()["spendable_sat"]}
    shop.broadcast(moved := cold.call("POST", "/psbts", {"recipients": [everything], "fee_from_amount": True}))
    shop.network.mine(6)
    assert cold.withdrawal(moved["txid"])["confirmations"] == 6

    assert cold.call("POST", "/payments?restored=true", order(10_000), "paid")["txid"] == paid["txid"]
    unmatched = refusal(cold.call, "POST", "/payments?restored=true", order(30_000), "unsent")
    assert unmatched == {"watch-only": "wallet-locked", "multisig": "several-signers"}[kind]
    shop.broadcast(cold.call("POST", "/psbts", order(30_000), "unsent"))
    payouts = [cold.create_payout(shop.payee, sat, idempotency_key=key) for key, sat in [("batched", 20_000), ("queued", 40_000)]]
    assert [it["state"] for it in payouts] == ["confirmed", "queued"]
    assert {it["txid"] for it in cold.withdrawals() if not it.get("request_id")} == {moved["txid"], unclaimed["txid"]}

    assert [it["txid"] for it in cold.payout_queue()["unclaimed_outputs"]] == [unclaimed["txid"]]
    answer(cold, dismiss=[unclaimed["txid"]])
    cold.finish_reconciliation()
    flush()
    with contextlib.suppress(ControlError):
        shop.broadcast(old)
    shop.network.mine()
    assert shop.paid() == [10_000, 20_000, 30_000, 40_000]


def test_the_coins_of_a_full_chain_are_moved_after_a_block(shop):
    def move():
        everything = {"address": own, "amount_sat": shop.wallet.balance()["spendable_sat"]}
        return shop.wallet.call("POST", "/payments", {"recipients": [everything], "fee_from_amount": True})

    with shop.forgotten(is_mined=False):
        for number in range(25):
            shop.post("/payments", f"order-{number}", 10_000 + number)
    declare(shop.wallet)
    own = shop.wallet.new_address(min_index=10)
    assert "too-long-mempool-chain" in failure(move).message
    shop.network.mine()
    assert shop.wallet.balance()["trusted_pending_sat"] == 0 and move()
    assert [it["label"] for it in shop.wallet.deposits(address=own)] == [None]
