"""An application keeps its books from the events, and the statement and the exports agree."""

import base64
import hmac
import json
import sqlite3
import time

import pytest
from embit.descriptor import Descriptor
from embit.networks import NETWORKS
from synod_client import WALLET_PASSPHRASE, Wallet

import released
import test_requests
import test_webhooks
from books import check_export, differences
from network import SOMEBODY, Network, Person, Services, bearer, get, post
from restoring import answer, declare, reconcile
from test_requests import refusal, with_keystore

network, shop, receiver = test_requests.network, test_requests.shop, test_webhooks.receiver
TOPICS = ["deposit", "withdrawal", "payout"]
# The periodic sync would take 15 seconds.
PROMPT_S = 8


def types(events):
    return [it["type"] for it in events]


def disagreements(wallet, events=None):
    return differences(wallet.account_events() if events is None else events, lambda resource: wallet.items(f"/{resource}"))


def pay_in_a_batch(shop):
    shop.post("/payouts", "order", 300_000)
    shop.wallet.flush_payouts()


@with_keystore
def test_a_restored_wallet_reports_a_batch_once_and_deposits_with_their_labels(shop, network, receiver):
    wallet = shop.wallet
    wallet.add_webhook(receiver.url, topics=TOPICS)
    shop.copy(shop.files, shop.folder / "copy", is_noticed=True)
    address = wallet.new_address("alice")
    network.faucet(address, 70_000)
    pay_in_a_batch(shop)
    shop.post("/payments", "direct", 60_000)
    keyless = shop.post("/payments", None, 80_000)["txid"]
    network.mine(6)
    shop.program.kill()
    receiver.events.clear()
    shop.copy(shop.folder / "copy", shop.files, is_noticed=True)

    before = wallet.account_events()
    assert types(before) == ["deposit.confirmed"]
    assert [it["amount_sat"] for it in wallet.deposits(address, state="settled")] == [70_000]
    shop.copy(shop.files, shop.folder / "unused")
    wallet.call("PUT", "/labels", {"ref": address, "label": "alice"})
    wallet.call("POST", "/addresses", {"min_index": 10})
    deposits = wallet.account_events(before[-1]["id"])
    assert [(it["type"], it["deposit"]["label"]) for it in deposits] == [("deposit.settled", None), ("deposit.settled", "alice")]

    answer(wallet, waive_move=True)
    shop.post("/payments?restored=true", "direct", 60_000)
    shop.post("/payouts", "order", 300_000)
    claimed = wallet.account_events(deposits[-1]["id"])
    # The payout is queued for a moment, before it claims its batch.
    ends = [it for it in types(claimed) if it != "payout.queued"]
    assert ends == ["withdrawal.confirmed", "withdrawal.settled", "payout.confirmed", "payout.settled"]
    answer(wallet, dismiss=[keyless])
    wallet.finish_reconciliation()
    last = wallet.account_events(claimed[-1]["id"])
    assert [it["withdrawal"]["id"] for it in last] == [keyless] * 2
    assert disagreements(wallet, before + deposits + claimed + last) == disagreements(wallet) == set()
    test_webhooks.drain(wallet)
    assert [it["data"]["id"] for it in receiver.events] == [it["id"] for it in deposits + claimed + last]


def test_a_withdrawal_that_a_late_restore_finds_to_be_a_batch_leaves_the_events(shop):
    with shop.forgotten():
        pay_in_a_batch(shop)
    events = shop.wallet.account_events()
    assert "withdrawal.confirmed" in types(events)
    declare(shop.wallet)
    shop.post("/payouts", "order", 300_000)
    reconcile(shop.wallet)
    later = shop.wallet.account_events(events[-1]["id"])
    assert types(later) == ["withdrawal.removed", "payout.confirmed"]
    assert later[0]["withdrawal"]["amount_sat"] == 0
    assert shop.wallet.account_events(type="withdrawal.*") == []
    assert disagreements(shop.wallet, events + later) == disagreements(shop.wallet) == set()


@with_keystore
def test_a_rescan_that_finds_change_corrects_the_events(shop, network):
    descriptors = {key: it for key, it in shop.wallet.call("GET", "").items() if key.endswith("descriptor")}
    shop.service.call("POST", "/v1/wallets", {"name": "watching", **descriptors})
    watching, change = Wallet(shop.program.url, token_of(shop), "watching"), Descriptor.from_string(descriptors["internal_descriptor"])
    far = [change.derive(index).address(NETWORKS["regtest"]) for index in (1200, 1201)]
    recipients = [{"address": far[0], "amount_sat": 700_000}, {"address": shop.payee, "amount_sat": 1000}]
    shop.wallet.call("POST", "/payments", {"recipients": recipients})
    shop.wallet.pay(far[1], 300_000)
    network.mine(6)
    events = watching.account_events()
    assert sorted(it["amount_sat"] for it in watching.withdrawals()) == [300_000, 701_000]
    watching.call("POST", "/rescan", {"gap_limit": 1300})
    assert [it["amount_sat"] for it in watching.withdrawals()] == [1000]
    assert disagreements(watching, events + watching.account_events(events[-1]["id"])) == disagreements(watching) == set()


@with_keystore
def test_each_change_of_the_service_is_posted_without_a_timer(shop, receiver):
    wallet = shop.wallet
    wallet.add_webhook(receiver.url, topics=TOPICS)

    def posted(kind, change):
        count, deadline = len(receiver.events), time.monotonic() + PROMPT_S
        result = change()
        while kind not in types(receiver.events[count:]):
            assert time.monotonic() < deadline, kind
            time.sleep(0.01)
        return result

    for _ in range(2):
        payout = posted("payout.queued", lambda: wallet.create_payout(SOMEBODY, 50_000))
        posted("payout.cancelled", lambda payout=payout: wallet.cancel_payout(payout["id"]))
        draft = posted("withdrawal.draft", lambda: shop.post("/psbts", None))
        number = wallet.payment(draft["txid"])["payment"]
        posted("withdrawal.suspended", lambda number=number: wallet.call("DELETE", f"/psbts/{number}"))
    posted("withdrawal.pending", lambda: shop.post("/payments", None))


def test_a_webhook_must_name_its_topics(shop, receiver):
    for topics in {}, {"topics": []}, {"topics": ["deposits"]}:
        refused = post(f"{shop.program.url}/v1/wallets/shop/webhooks", {"url": receiver.url, **topics}, headers=bearer(token_of(shop)))
        assert (refused.status, refused.json["code"]) == (422, "bad-webhook")
        assert json.dumps(TOPICS) in refused.json["hint"]
    assert shop.wallet.webhooks() == []


def token_of(shop):
    return (shop.program.data / "wallet.token").read_text().strip()


def test_a_test_message_is_signed_has_no_money_and_blocks_nothing(shop, receiver):
    webhook = shop.wallet.add_webhook(receiver.url, topics=TOPICS)
    receiver.refusals.append((500, {}))
    results = [shop.wallet.call("POST", f"/webhooks/{webhook['id']}/test") for _ in range(2)]
    assert [(it["status"], it["response_status"]) for it in results] == [("failed", 500), ("delivered", 204)]
    [message], (headers, body) = receiver.events, receiver.requests[-1]
    assert (message["type"], message["sequence"], message["data"]) == ("webhook.test", 0, {"wallet": "shop"})
    signed = f"{headers['webhook-id']}.{headers['webhook-timestamp']}.".encode() + body
    mac = hmac.digest(base64.b64decode(webhook["secret"].removeprefix("whsec_")), signed, "sha256")
    assert headers["webhook-signature"] == "v1," + base64.b64encode(mac).decode()
    shop.wallet.create_payout(SOMEBODY, 50_000)
    test_webhooks.drain(shop.wallet)
    assert [(it["type"], it["sequence"]) for it in receiver.events[1:]] == [("payout.queued", 1)]
    assert refusal(shop.wallet.call, "POST", "/webhooks/1/test") == "not-found"


@with_keystore
def test_a_reader_finds_one_deposit_and_the_events_of_some_types(shop, network):
    reader = Wallet(shop.program.url, shop.wallet.call("POST", "/tokens", {"scope": "read"})["token"], "shop")
    [deposit] = reader.deposits()
    assert reader.deposit(deposit["id"]) == reader.deposit(deposit["id"].upper()) == deposit
    assert [refusal(reader.deposit, it) for it in (f"{shop.deposit}:7", shop.deposit)] == ["not-found", "bad-request"]
    pay_in_a_batch(shop)
    shop.post("/payments", "direct")
    reader.account_events()
    network.mine(6)
    events = reader.account_events()
    for wanted, expected in [
        ("payout.*", ["payout.pending", "payout.confirmed", "payout.settled"]),
        ("withdrawal.settled,deposit.settled,withdrawal.settled", ["deposit.settled", "withdrawal.settled"]),
        ("deposit.dropped", []),
    ]:
        found = list(reader.items(f"/account-events?type={wanted}&limit=1"))
        assert found == [it for it in events if it["type"] in expected]
        assert sorted(types(found)) == sorted(expected)
    assert {refusal(reader.account_events, type=it) for it in ("deposit", "payout.paid", "payment.*", "payout.*,")} == {"bad-request"}


@with_keystore
def test_only_the_operator_locks_a_wallet_and_it_then_signs_nothing(shop):
    wallet = shop.wallet
    spender = Wallet(shop.program.url, wallet.call("POST", "/tokens", {"scope": "spend"})["token"], "shop")
    assert refusal(spender.lock) == "insufficient-scope"
    draft = shop.post("/psbts", "draft", 4_000_000)
    shop.post("/payouts", "order")
    wallet.lock()
    wallet.lock()
    assert wallet.payout_queue()["locked"]
    assert {refusal(shop.post, "/payments", "direct"), refusal(wallet.flush_payouts), refusal(shop.broadcast, draft)} == {"wallet-locked"}
    wallet.unlock(WALLET_PASSPHRASE)
    shop.broadcast(draft)
    assert shop.paid() == [4_000_000]


def test_a_wallet_that_was_closed_while_unlocked_is_locked_too(shop):
    shop.program.kill()
    shop.program.start("--keep-open", "1")
    first = Wallet(shop.program.url, token_of(shop), "first")
    for name in "first", "second":
        shop.service.call("POST", "/v1/wallets", {"name": name, "passphrase": WALLET_PASSPHRASE})
    first.lock()
    assert first.payout_queue()["locked"]
    assert not Wallet(shop.program.url, token_of(shop), "second").payout_queue()["locked"]


def test_the_statement_and_both_exports_have_the_same_balance_fees_and_labels(network, tmp_path):
    person = Person(tmp_path, Services(network.endpoints))
    person.hot("create", "old")
    network.faucet(person.hot("address", "new", "--label", "Payroll").strip(), 50_000_000)
    network.faucet(person.hot("address", "new").strip(), 1_000_000)
    network.mine()
    coin = next(it["outpoint"] for it in person.json("utxo", "list") if it["amount_sat"] == 1_000_000)
    person.hot("label", "set", coin, "Gift")
    rent = person.json("send", SOMEBODY, "0.1btc", "--label", "Rent", "--yes")["txid"]
    network.mine()
    person.hot("send", SOMEBODY, "0.2btc", "--yes")
    person.hot("label", "set", SOMEBODY, "Landlord")
    network.mine()
    person.hot("cancel", person.json("send", SOMEBODY, "0.05btc", "--yes")["txid"], "--yes")
    network.mine()

    statement = person.json("history", "--statement")
    labels = {(it["txid"], it["vout"]): it["label"] for it in statement["rows"] if it["kind"] in ("deposit", "payment")}
    assert sorted(labels.values()) == ["Gift", "Landlord", "Landlord", "Payroll"]
    rows = check_export(statement, person.hot("history", "--csv", "--by-recipient"))
    assert labels.items() <= {(it["txid"], int(it["vout"])): it["label"] for it in rows}.items()
    for options in [], ["--limit", "9"]:
        rows = check_export(statement, person.hot("history", "--csv", *options))
        assert {it["txid"]: it["label"] for it in rows if it["label"]} == {txid: it for (txid, _), it in labels.items()} | {rent: "Rent"}
    assert all(it["fee_sat"] == get(f"{network.endpoints['explorer']['api']}/tx/{it['txid']}").json["fee"] for it in person.json("history"))

    person.hot("label", "set", person.json("history")[0]["txid"], "Mistake")
    person.hot("create", "new")
    person.hot("-w", "old", "retire", "--to", "new", "-o", "move.psbt")
    person.hot("-w", "old", "psbt", "sign", "move.psbt", "-o", "signed.psbt", "--yes")
    person.hot("-w", "old", "tx", "broadcast", "signed.psbt")
    assert {it["label"] for it in person.json("-w", "new", "history", "--statement")["rows"]} - {"Gift"} == {"moved from old"}


def test_retiring_does_not_link_the_change_of_payments_with_different_labels(network, tmp_path):
    person = Person(tmp_path, Services(network.endpoints))
    person.hot("create", "old")
    for _ in range(2):
        network.faucet(person.hot("address", "new").strip(), 1_000_000)
    network.mine()
    for label, coin in zip(("Rent", "Gas"), person.json("utxo", "list"), strict=True):
        person.hot("send", SOMEBODY, "50000sat", "--from", coin["outpoint"], "--label", label, "--yes")
    network.mine()
    person.hot("create", "new")
    person.hot("-w", "old", "retire", "--to", "new", "-o", "move.psbt")
    assert person.hot("-w", "new", "label", "list").count("moved from old") == 2


@pytest.mark.parametrize("depth", [5, 6])
def test_the_upgrade_announces_only_what_settles_after_it(tmp_path, depth):
    """The recorded withdrawal has 12 confirmations. With a lower tip, the wallet is that of an earlier moment."""
    released.unpack("0.10.0", "accounts", tmp_path)
    data = (tmp_path / "net").rename(tmp_path / "data")
    with sqlite3.connect(data / "wallet/wallets/shop.sqlite") as database:
        [(paid, cursor)] = database.execute(
            "SELECT txid, (SELECT id FROM account_events ORDER BY sequence DESC) FROM account_entries "
            "WHERE kind = 'withdrawal' AND state = 'confirmed'"
        )
        stored = bytes.fromhex(paid)[::-1]
        database.execute("""UPDATE account_transactions SET stage = '"confirmed"' WHERE txid = ?""", [stored])
        [(height,)] = database.execute("SELECT height FROM anchors WHERE txid = ?", [stored])
        database.execute("DELETE FROM blocks WHERE height >= ?", [height + depth - 1])
        database.execute("INSERT INTO blocks VALUES (?, randomblob(32))", [height + depth - 1])
    database.close()
    network = Network(tmp_path)
    try:
        shop = network.control.wallet("shop")
        assert types(shop.account_events(cursor, type="withdrawal.confirmed,withdrawal.settled")) == ["withdrawal.settled"] * (depth < 6)
        assert shop.withdrawal(paid)["settled"]
        assert disagreements(shop) == set()
    finally:
        assert network.stop() == 0
