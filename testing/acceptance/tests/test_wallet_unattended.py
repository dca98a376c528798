"""The wallet service without an operator: restores, lost responses, and a queue under rising fees."""

import contextlib
import http.client
import random
import sqlite3
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest
from synod_client import WALLET_PASSPHRASE, ControlError, Network
from synod_client.service import Service

from drop_in import bitcoind
from exchange.customers import Exchange
from network import PATIENCE_S, SOMEBODY, Process, bearer, free_port, get, program, wait_for
from rejections import LOW_RATE, outdate_minimum
from restoring import declare, reconcile

PASSPHRASE = {"passphrase": WALLET_PASSPHRASE}


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    return tmp_path_factory.mktemp("net")


@pytest.fixture(scope="module")
def shared(folder):
    with Network.up(folder, "--test", "--no-ephemeral", "--nodes", "1") as network:
        yield network


@pytest.fixture
def network(shared):
    shared.set_fees(1)
    shared.mine()
    return shared


def reopen(network, wallet):
    """A rename closes the wallet's database."""
    wallet.call("POST", "/rename", {"name": f"{wallet.name}-2"})
    return network.wallet(f"{wallet.name}-2")


def restore(wallet, backup):
    wallet.call("DELETE", "?confirmed=true")
    wallet.call("POST", "/restore", {"backup": backup, **PASSPHRASE})


def pay_rejected(folder, wallet, amount_sat, key, **options):
    outdate_minimum(folder / f"data/wallet/wallets/{wallet.name}.sqlite")
    with pytest.raises(ControlError) as refusal:
        wallet.pay(SOMEBODY, amount_sat, fee_rate=LOW_RATE, idempotency_key=key, retry=True, **options)
    assert refusal.value.code == "tx-rejected"


def watch(network, wallet, name):
    public = wallet.call("GET", "")
    descriptors = {key: public[key] for key in ("external_descriptor", "internal_descriptor")}
    endpoint = network.endpoints["wallet"]
    Service(endpoint["url"], endpoint["token"]).call("POST", "/v1/wallets", {"name": name, **descriptors})
    return network.wallet(name)


def node_of(network):
    return Service(network.endpoints["nodes"][0]["url"], network.endpoints["control"]["token"])


def miss_a_block(network):
    node_of(network).call("POST", "/dev/v1/blocks", {"payout_script": "51", "transactions": []})


def mempool_rate(network):
    mempool = network.explorer.mempool()
    return mempool["total_fee"] / mempool["vsize"]


def metrics(network):
    return get(f"{network.endpoints['wallet']['url']}/metrics").text.splitlines()


def test_a_restored_wallet_finds_deposits_to_the_addresses_that_it_has_scanned(network):
    wallet = network.create_wallet("restored", 10_000)
    backup = wallet.call("POST", "/backup", PASSPHRASE)["backup"]
    addresses = [wallet.new_address() for _ in range(60)]
    restore(wallet, backup)
    wallet = reopen(network, wallet)
    network.faucet(addresses[-1], 7_000)
    network.mine()
    assert wallet.balance()["total_sat"] == 17_000


def test_a_top_up_to_the_first_address_is_not_a_deposit_of_the_first_customer(network):
    wallet, plain = network.create_wallet("topped-up"), network.create_wallet("unlabelled")
    wallet.new_address("alice")
    network.faucet(wallet.call("GET", "")["first_address"], 7_000)
    assert [deposit["label"] for deposit in wallet.items("/deposits")] == [None]
    assert plain.new_address() != plain.call("GET", "")["first_address"]


def test_a_rescan_finds_a_deposit_beyond_the_lookahead(network):
    original = network.create_wallet("original")
    copy = watch(network, original, "copy")
    copy.call("POST", "/rescan", {"gap_limit": 25})
    network.faucet([original.new_address() for _ in range(40)][-1], 7_000)
    network.mine()
    assert copy.account_events() == []
    copy.call("POST", "/rescan")
    assert [event["deposit"]["amount_sat"] for event in copy.account_events()] == [7_000]


def test_a_restored_wallet_refuses_a_later_cursor_and_reports_no_refund_of_a_paid_payout(network):
    wallet = network.create_wallet("reconciled", 1_000_000)
    wallet.configure_payouts(paused=True)
    payout = wallet.create_payout(SOMEBODY, 50_000)
    backup = wallet.call("POST", "/backup", PASSPHRASE)["backup"]
    wallet.flush_payouts()
    cursor = wallet.account_events()[-1]["id"]
    restore(wallet, backup)
    with pytest.raises(ControlError) as refusal:
        wallet.account_events(cursor)
    assert refusal.value.code == "cursor-gone"
    declare(wallet)
    with pytest.raises(ControlError) as refusal:
        wallet.cancel_payout(payout["id"])
    reconcile(wallet)
    assert (refusal.value.code, wallet.payout(payout["id"])["state"]) == ("payment-restored", "pending")
    assert "payout.cancelled" not in [event["type"] for event in wallet.account_events()]
    wallet.call("DELETE", "?confirmed=true")


def test_a_lost_batch_that_took_its_fee_from_the_amount_is_not_paid_again(network):
    wallet = network.create_wallet("reduced", 1_000_000)
    wallet.configure_payouts(paused=True, batch_size=1)
    paid = wallet.create_payout(SOMEBODY, 997_000)
    unpaid = wallet.create_payout(SOMEBODY, 996_999)
    backup = wallet.call("POST", "/backup", PASSPHRASE)["backup"]
    batch = wallet.flush_payouts()["payment"]["txid"]
    bump = wallet.call("POST", f"/payments/{batch}/bump", {"fee_rate_sat_vb": 60, "fee_from_amount": True})["txid"]
    assert network.explorer.transaction(bump)["vout"][0]["value"] < 997_000
    restore(wallet, backup)
    reconcile(wallet)
    assert [wallet.payout(it["id"])["txid"] for it in (paid, unpaid)] == [bump, None]
    wallet.call("DELETE", "?confirmed=true")


def test_each_output_of_a_lost_batch_pays_one_repeated_payout(network):
    wallet = network.create_wallet("twins", 1_000_000)
    wallet.configure_payouts(paused=True, batch_size=2)
    wallet.pay(SOMEBODY, 50_000)
    backup = wallet.call("POST", "/backup", PASSPHRASE)["backup"]
    ids = [wallet.create_payout(SOMEBODY, 50_000, idempotency_key=key)["id"] for key in "abc"]
    batch = wallet.bump(wallet.flush_payouts()["payment"]["txid"])
    for _ in range(2):
        restore(wallet, backup)
        assert len(wallet.withdrawals()) == 2
        declare(wallet)
        payouts = [wallet.create_payout(SOMEBODY, 50_000, idempotency_key=key) for key in "abc"]
        assert [payout["txid"] for payout in payouts] == [batch, batch, None]
        assert payouts[0]["vout"] != payouts[1]["vout"] and len(wallet.withdrawals()) == 1
        ids += [payout["id"] for payout in payouts]
    assert ids == sorted(set(ids)) and ids[-1] < 2**53
    assert wallet.call("PUT", "/payout-queue?reconciled=true")["queued"] == 1
    wallet.call("POST", "/unlock", PASSPHRASE)
    bumped = wallet.bump(batch)
    network.mine()
    assert [payout["txid"] for payout in wallet.payouts(state="confirmed")] == [bumped] * 2
    wallet.call("DELETE", "?confirmed=true")


def test_the_backup_of_a_wallet_that_was_recovered_from_its_seed_finds_paid_payouts(network):
    endpoint = network.endpoints["wallet"]
    service, request = Service(endpoint["url"], endpoint["token"]), {"name": "moved", "account": 0, **PASSPHRASE}
    words = service.call("POST", "/v1/wallets", request)["seed_words"]
    wallet = network.wallet("moved")
    network.faucet(wallet.new_address(), 1_000_000)
    network.mine()
    wallet.configure_payouts(paused=True)
    wallet.create_payout(SOMEBODY, 50_000, idempotency_key="order")
    batch = wallet.flush_payouts()["payment"]["txid"]
    wallet.call("DELETE", "?confirmed=true")
    service.call("POST", "/v1/wallets", request | {"seed_words": words})
    restore(wallet, wallet.call("POST", "/backup", PASSPHRASE)["backup"])
    declare(wallet)
    assert wallet.create_payout(SOMEBODY, 50_000, idempotency_key="order")["txid"] == batch
    wallet.call("DELETE", "?confirmed=true")


def test_a_batch_that_was_retried_after_the_backup_is_not_failed_again(network):
    wallet = network.create_wallet("retried", 1_000_000)
    wallet.configure_payouts(paused=True)
    payout = wallet.create_payout(SOMEBODY, 50_000)["id"]
    wallet.cancel(wallet.flush_payouts()["payment"]["txid"])
    network.mine(6)
    backup = wallet.call("POST", "/backup", PASSPHRASE)["backup"]
    wallet.retry_payout(payout)
    paid = wallet.payout(payout)
    restore(wallet, backup)
    wallet.call("PUT", "/payout-queue", {"retry_failed": True})
    reconcile(wallet)
    assert wallet.payouts(payment_id=paid["payment_id"]) == [paid]
    wallet.call("DELETE", "?confirmed=true")


def test_a_withdrawal_that_was_retried_after_the_backup_is_not_cancelled(network, folder):
    wallet = network.create_wallet("repeated", 1_000_000)
    pay_rejected(folder, wallet, 50_000, "order")
    wallet.pay(SOMEBODY, 60_000)
    backup = wallet.call("POST", "/backup", PASSPHRASE)["backup"]
    wallet.pay(SOMEBODY, 50_000, idempotency_key="order")
    restore(wallet, backup)
    assert [it["state"] for it in wallet.withdrawals(request_id="order")] == ["suspended"]
    with pytest.raises(ControlError, match="no request has claimed"):
        reconcile(wallet)
    wallet.call("POST", "/unlock", PASSPHRASE)
    pay_rejected(folder, wallet, 55_000, "later", restored=True)
    assert [wallet.withdrawals(request_id=key)[0]["state"] for key in ("order", "later")] == ["suspended", "cancelled"]


def test_a_restored_wallet_issues_no_address_that_a_customer_holds(network):
    wallet = network.create_wallet("issuer", 10_000)
    wallet.account_events()
    backup = wallet.call("POST", "/backup", PASSPHRASE)["backup"]
    wallet.new_address("alice")
    restore(wallet, backup)
    for body, code in [({}, "addresses-restored"), ({"min_index": 20_000}, "address-index"), ({}, "addresses-restored")]:
        with pytest.raises(ControlError) as refusal:
            wallet.call("POST", "/addresses", body)
        assert refusal.value.code == code
    # This one is beyond the scan of a restore.
    network.faucet(wallet.call("POST", "/addresses", {"min_index": 600})["address"], 7_000)
    network.mine()
    restore(wallet, backup)
    assert [wallet.call("POST", "/addresses", body)["index"] for body in ({"min_index": 601}, {"min_index": 5}, {})] == [601, 602, 603]
    assert wallet.balance()["total_sat"] == 17_000


def repeat_payment(wallet, key, amount_sat, **options):
    body = {"recipients": [{"address": SOMEBODY, "amount_sat": amount_sat}], "metadata": {"order": key}, **options}
    return wallet.call("POST", "/payments?restored=true", body, idempotency_key=key)["txid"]


def test_a_repeated_direct_payment_is_neither_paid_again_nor_taken_for_an_equal_payout(network, folder):
    wallet = network.create_wallet("direct", 1_000_000)
    wallet.configure_payouts(paused=True)
    payout = wallet.create_payout(SOMEBODY, 50_000)["id"]
    pay_rejected(folder, wallet, 70_000, "retried")
    wallet.pay(SOMEBODY, 50_000)
    backup = wallet.call("POST", "/backup", PASSPHRASE)["backup"]
    paid = {"retried": wallet.pay(SOMEBODY, 70_000, idempotency_key="retried"), "equal": wallet.bump(wallet.pay(SOMEBODY, 50_000))}
    reduced = {"recipients": [{"address": SOMEBODY, "amount_sat": 60_000}], "fee_from_amount": True}
    paid["reduced"] = wallet.call("POST", "/payments", reduced)["txid"]
    restore(wallet, backup)
    wallet.call("POST", "/unlock", PASSPHRASE)
    declare(wallet)
    wallet.account_events()
    for key, amount_sat in [("retried", 70_000), ("equal", 50_000), ("reduced", 60_000)] * 2:
        assert repeat_payment(wallet, key, amount_sat, fee_from_amount=key == "reduced") == paid[key]
        assert [(it["txid"], it["metadata"]) for it in wallet.withdrawals(request_id=key)] == [(paid[key], {"order": key})]
    assert repeat_payment(wallet, "unpaid", 50_000) not in paid.values()
    reconcile(wallet)
    assert (wallet.payout(payout)["state"], len(wallet.withdrawals())) == ("queued", 5)
    with pytest.raises(ControlError) as refusal:
        repeat_payment(wallet, "late", 50_000)
    assert refusal.value.code == "not-restored"
    wallet.call("DELETE", "?confirmed=true")


def test_an_ordinary_retry_after_a_restore_is_refused_instead_of_paid_again(network):
    wallet = network.create_wallet("retrying", 1_000_000)
    backup = wallet.call("POST", "/backup", PASSPHRASE)["backup"]
    first = wallet.pay(SOMEBODY, 50_000, idempotency_key="lost")
    restore(wallet, backup)
    wallet.call("POST", "/unlock", PASSPHRASE)
    with pytest.raises(ControlError) as refusal:
        wallet.pay(SOMEBODY, 50_000, idempotency_key="lost")
    assert (refusal.value.code, len(wallet.withdrawals())) == ("payment-restored", 1)
    with pytest.raises(ControlError, match="waits for the end"):
        wallet.pay(SOMEBODY, 60_000, idempotency_key="other")
    body = {"recipients": [{"address": SOMEBODY, "amount_sat": 50_000}]}
    second = wallet.call("POST", "/payments?restored=false", body, idempotency_key="new")["txid"]
    assert first != second == wallet.pay(SOMEBODY, 50_000, idempotency_key="new")
    assert repeat_payment(wallet, "lost", 50_000) == first
    wallet.call("DELETE", "?confirmed=true")


def test_similar_payments_are_told_apart_after_a_restore(network):
    wallet = network.create_wallet("similar", 1_000_000)
    backup = wallet.call("POST", "/backup", PASSPHRASE)["backup"]
    paid = []
    for amount_sat, is_reduced in (60_000, False), (60_050, True), (60_000, True):
        body = {"recipients": [{"address": SOMEBODY, "amount_sat": amount_sat}], "fee_from_amount": is_reduced}
        paid.append((body, wallet.call("POST", "/payments", body)["txid"]))
        network.mine()
    [change] = wallet.coins()
    body = {"recipients": [{"address": address, "amount_sat": 9_000} for address in (SOMEBODY, change["address"])]}
    paid.insert(0, (body, wallet.call("POST", "/payments", body)["txid"]))
    restore(wallet, backup)
    declare(wallet)
    # The wallet's order need not be that of the requests: they were concurrent, or share a block.
    for body, txid in reversed(paid):
        assert wallet.call("POST", "/payments?restored=true", body, idempotency_key=txid)["txid"] == txid
    wallet.call("DELETE", "?confirmed=true")


def test_one_request_abandons_the_psbts_of_a_consolidation(network):
    wallet = network.create_wallet("merged")
    for _ in range(4):
        network.faucet(wallet.new_address(), 50_000)
    network.mine()
    assert len(wallet.call("POST", "/coins/consolidate", {"psbt": True, "max_inputs": 2})["psbts"]) == 2
    wallet.call("DELETE", "/coins/consolidate")
    assert wallet.balance()["spendable_sat"] == 200_000


def test_the_withdrawal_of_a_released_psbt_can_be_cancelled(network):
    wallet = network.create_wallet("released", 1_000_000)
    txid = wallet.call("POST", "/psbts", {"recipients": [{"address": SOMEBODY, "amount_sat": 50_000}]})["txid"]
    wallet.call("DELETE", f"/psbts/{wallet.payment(txid)['payment']}")
    wallet.cancel(txid)
    network.mine(6)
    assert [it["state"] for it in wallet.withdrawals()] == ["cancelled"]


def test_a_repeated_request_gets_the_same_wallet_and_token(network):
    endpoint = network.endpoints["wallet"]
    service, request = Service(endpoint["url"], endpoint["token"]), {"name": "once", **PASSPHRASE}
    words = service.call("POST", "/v1/wallets", request, "key")["seed_words"]
    wallet = network.wallet("once")
    tokens = [wallet.call("POST", "/tokens", {"scope": "read"}, "key") for _ in range(2)]
    assert service.call("POST", "/v1/wallets", request, "key")["seed_words"] == words
    for change, key in ({}, "other"), ({}, None), ({"birthday": 1}, "key"), ({"passphrase": "another passphrase"}, "key"):
        with pytest.raises(ControlError):
            service.call("POST", "/v1/wallets", request | change, key)
    with pytest.raises(ControlError):
        wallet.call("POST", "/tokens", {"scope": "spend"}, "key")
    assert tokens[0] == tokens[1]
    [listed] = wallet.items("/tokens")
    assert [get(wallet.url, headers=bearer(it["token"])).status for it in tokens] == [200, 200]
    wallet.call("DELETE", f"/tokens/{listed['id']}")
    assert [get(wallet.url, headers=bearer(it["token"])).status for it in tokens] == [401, 401]


def test_a_record_write_prefers_a_confirmed_coin_to_larger_change(network):
    endpoint = network.endpoints["wallet"]
    Service(endpoint["url"], endpoint["token"]).call("POST", "/v1/test-wallets", {"alias": "writer"})
    wallet = network.wallet("writer")
    for amount_sat in 5_000_000, 1_000_000:
        network.faucet(wallet.new_address(), amount_sat)
    network.mine()
    wallet.pay(SOMEBODY, 2_000_000)
    change = max(wallet.coins(), key=lambda coin: coin["amount_sat"])
    wallet.create_store("selection", wait="pending")
    assert change in wallet.coins()


def test_responses_and_the_psbt_of_a_batch_are_stored_with_the_wallet(network):
    cold = watch(network, network.create_wallet("keys", 1_000_000), "cold")
    cold.create_payout(SOMEBODY, 50_000)
    receiver = {"url": f"{network.endpoints['wallet']['url']}/receiver", "topics": ["payment"]}
    requests = [("/payout-queue/flush", None), ("/addresses", {"label": "alice"}), ("/webhooks", receiver), ("/contracts/keys", None)]
    first = [cold.call("POST", *request, "key") for request in requests]
    cold = reopen(network, cold)
    assert [cold.call("POST", *request, "key") for request in requests] == first
    assert cold.payment(cold.payout(1)["txid"])["psbt"] == first[0]["draft"]["psbt"]
    with pytest.raises(ControlError) as refusal:
        cold.call("POST", "/addresses", {"label": "bob"}, "key")
    assert refusal.value.code == "request-id-taken"


def test_a_webhook_gets_only_the_events_of_its_topics(network):
    wallet = network.create_wallet("topics", 1_000_000)
    receiver = {"url": f"{network.endpoints['wallet']['url']}/receiver"}
    webhooks = [wallet.call("POST", "/webhooks", receiver | topics) for topics in ({"topics": ["payment"]}, {"topics": ["deposit"]})]
    wallet.pay(wallet.new_address("bob"), 7_000)
    assert [webhook["pending"] for webhook in wallet.webhooks()] == [1, 1]
    payment, chosen = (wallet.deliveries(webhook["id"])[0]["payload"] for webhook in webhooks)
    assert (payment["type"], chosen["type"], chosen["data"]["deposit"]["label"]) == ("payment.seen", "deposit.pending", "bob")


def test_the_queue_leaves_capacity_in_its_chain_and_raises_fees_up_to_its_cap(network):
    wallet = network.create_wallet("stuck", 100_000_000)
    wallet.configure_payouts(paused=True, batch_size=1)
    for _ in range(21):
        wallet.create_payout(SOMEBODY, 2_000_000)
    batches = [wallet.flush_payouts()["payment"]["txid"] for _ in range(20)]
    with pytest.raises(ControlError) as refusal:
        wallet.flush_payouts()
    assert refusal.value.code == "payout-chain-full"
    miss_a_block(network)
    wallet.call("PUT", "/payout-queue", {"paused": False, "max_fee_rate_sat_vb": 20})
    for estimate, expected in (10, 10), (90, 20):
        network.set_fees(estimate)
        wait_for("the higher fee", lambda expected=expected: mempool_rate(network) == pytest.approx(expected, rel=0.02))
    assert network.explorer.mempool()["count"] == 21
    network.mine()
    assert [payout["txid"] for payout in wallet.payouts(state="confirmed")] == batches[::-1]
    wait_for("the last payout", lambda: wallet.payout(21)["state"] == "pending")


@pytest.mark.parametrize("relative", ["parent", "child"])
def test_the_queue_does_not_raise_a_large_cheap_payment_for_a_small_batch(network, relative):
    def pay_many():
        wallet.call("POST", "/payments", {"recipients": [{"address": SOMEBODY, "amount_sat": 1000}] * 250})

    def child_fees():
        return [it["fee_sat"] for it in wallet.payments(state="pending") if it["direction"] == "internal"]

    wallet = network.create_wallet(f"cheap-{relative}", 20_000_000, coins=2)
    spare = [wallet.coins()[0]["outpoint"]]
    wallet.call("POST", "/coins/freeze", {"coins": spare})
    wallet.create_payout(SOMEBODY, 50_000)
    for step in (pay_many, wallet.flush_payouts) if relative == "parent" else (wallet.flush_payouts, pay_many):
        step()
    wallet.call("POST", "/coins/unfreeze", {"coins": spare})
    wallet.call("POST", "/payments", {"recipients": [{"address": SOMEBODY, "amount_sat": 60_000}], "from": spare, "raise_fee": True})
    miss_a_block(network)
    network.set_fees(50)
    wallet.configure_payouts(max_fee_rate=50)
    # A pass raises batches before direct payments. That payment and its child have 251 vB.
    wait_for("the child of the direct payment", child_fees)
    assert sum(child_fees()) < 251 * 50
    assert "other transactions with a low fee rate" in wallet.payout_queue()["error"]
    network.mine()
    assert wallet.payout(1)["state"] == "confirmed"
    assert wallet.payout_queue()["error"] is None


def test_the_queue_says_why_it_does_not_raise_a_direct_payment(network):
    wallet = network.create_wallet("cheap-direct", 20_000_000)
    wallet.call("POST", "/payments", {"recipients": [{"address": SOMEBODY, "amount_sat": 1000}] * 250})
    txid = wallet.call("POST", "/payments", {"recipients": [{"address": SOMEBODY, "amount_sat": 60_000}], "raise_fee": True})["txid"]
    miss_a_block(network)
    network.set_fees(50)
    wallet.configure_payouts(max_fee_rate=50)
    reason = wait_for("the queue's next pass", lambda: wallet.payout_queue()["error"])
    assert f"payment {txid} is unconfirmed, and its fee is not raised" in reason
    network.mine()


def test_payouts_that_cannot_be_paid_are_set_aside_and_a_stalled_queue_shows(tmp_path, request):
    # The gauges count all wallets, and other tests leave restores open.
    network = Network.up(tmp_path, "--test", "--nodes", "1")
    request.addfinalizer(network.stop)
    network.set_fees(1)
    wallet = network.create_wallet("small", 100_000_000)
    wallet.configure_payouts(paused=True, batch_size=10, max_age_s=0, fee_rate=80)
    *small, unfunded, large = (wallet.create_payout(SOMEBODY, sat)["id"] for sat in [2_000] * 19 + [200_000_000, 50_000_000])
    assert wallet.flush_payouts()["payouts"] == [*small[:9], large]
    assert "10 %" in wallet.payout(small[9])["error"] and "coins" in wallet.payout(unfunded)["error"]
    wallet.configure_payouts(fee_rate=1)
    assert wallet.flush_payouts()["payouts"] == small[9:]
    wallet.call("POST", "/unlock", {"timeout_s": 1, **PASSPHRASE})
    wallet.configure_payouts(paused=False)
    gauges = {f"synod_wallet_{name} 1" for name in ("payouts_set_aside", "payout_queues_stalled", "payout_queues_locked")}
    wait_for("the metrics", lambda: gauges <= set(metrics(network)))
    assert wallet.payout_queue()["locked"]


def test_a_transaction_is_always_found_while_it_is_mined(tmp_path, request):
    # Unlike a test network, this one waits for the disk, which widens the race.
    network = Network.up(tmp_path, "--preset", "regtest", "--nodes", "1", "--mine", "manual")
    request.addfinalizer(network.stop)
    node = network.endpoints["nodes"][0]["url"].removeprefix("http://")

    def poll(txid, done, seed):
        statuses, pauses = set(), random.Random(seed)
        with contextlib.closing(http.client.HTTPConnection(node, timeout=PATIENCE_S)) as connection:
            while not done.wait(pauses.uniform(0, 0.008)):
                connection.request("GET", f"/v1/transactions/{txid}/raw")
                response = connection.getresponse()
                response.read()
                statuses.add(response.status)
        return statuses

    with ThreadPoolExecutor(10) as pool:
        for _ in range(15):
            txid, done = network.faucet(SOMEBODY, 9_000), threading.Event()
            polls = [pool.submit(poll, txid, done, seed) for seed in range(10)]
            try:
                node_of(network).call("POST", "/dev/v1/mine", {"blocks": 1, "payout": SOMEBODY})
            finally:
                done.set()
            assert not any(404 in poll.result() for poll in polls)


def test_an_evicted_payment_is_not_sent_after_abandontransaction(tmp_path):
    with bitcoind(tmp_path) as node:
        wallet = node.new_wallet("shop", load_on_startup=True)
        node.generatetoaddress(101, wallet.getnewaddress())
        abandoned = wallet.sendtoaddress(SOMEBODY, 0.1, fee_rate=1)
    with bitcoind(tmp_path, "-minrelaytxfee=0.0001") as node:
        node.wallet("shop").abandontransaction(abandoned)
    with bitcoind(tmp_path) as node:
        paid = node.wallet("shop").sendtoaddress(SOMEBODY, 0.2, fee_rate=1)
        assert node.getrawmempool() == [paid]


def test_the_service_reads_a_file_below_its_variables_and_options(network, tmp_path):
    address, file = f"127.0.0.1:{free_port()}", tmp_path / "wallet.toml"
    explorer = network.endpoints["explorer"]["api"]
    file.write_text(f'listen = "127.0.0.1:0"\ndir = "{tmp_path}/wallets"\ndata = "{tmp_path}/unused"\nexplorer = "{explorer}"\n')
    command = [program("synod-wallet"), "serve", "--config", file, "--listen", address]
    service = Process(command, tmp_path / "log", {"SYNOD_WALLET_SERVE_DATA": str(tmp_path / "data")})
    try:
        wait_for("the wallet service", lambda: get(f"http://{address}/health/ready").status == 200)
        assert get(f"http://{address}/v1/wallets", headers=bearer((tmp_path / "data/wallet.token").read_text().strip())).status == 200
        assert (tmp_path / "wallets").is_dir()
    finally:
        service.stop()


def test_the_example_refunds_an_invalid_withdrawal_and_serves_the_next(network):
    wallet = network.create_wallet("example")
    with contextlib.closing(sqlite3.connect(":memory:")) as database:
        exchange = Exchange(wallet, database)
        network.faucet(exchange.deposit_address("alice"), 1_000_000)
        network.faucet(wallet.call("GET", "")["first_address"], 7_000)
        network.mine(6)
        exchange.sync()
        for request_id, address in ("x" * 200, SOMEBODY), ("mistyped", "bcrt1"), ("valid", SOMEBODY):
            exchange.withdraw(request_id, "alice", address, 100_000)
        exchange.sync()
        assert exchange.balance_sat("alice") == 900_000
    assert [payout["request_id"] for payout in wallet.payouts()] == ["valid"]
    wallet.call("DELETE", "?confirmed=true")
