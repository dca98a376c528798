"""Payments in a loop, and the SQL work of a busy wallet against a quiet one, counted in the network's log."""

import json
import os
import re
import subprocess
import threading
import uuid
from concurrent.futures import ThreadPoolExecutor

import pytest
from embit.descriptor import Descriptor
from embit.networks import NETWORKS
from synod_client import Network
from synod_client.service import Service

from network import PATIENCE_S, SOMEBODY, bearer, get, post, program
from rejections import LOW_RATE, outdate_minimum

MAX_CHAIN = 25
# Making a wallet busy starts background work, which can outlast several steps.
BUSY_SAMPLES = 16
BODY = {"recipients": [{"address": SOMEBODY, "amount_sat": 10_000}]}
WAIT = {"Prefer": "respond-async, wait=40"}


@pytest.fixture
def network(tmp_path):
    with Network.up(tmp_path, "--test", "--no-ephemeral", "--nodes=1", "--wallet=shop=1btc", "--log=sqlx::query=debug") as network:
        yield network


@pytest.fixture
def shop(network):
    return network.wallet("shop")


@pytest.fixture
def work(tmp_path):
    """Returns the statements of a step plus the rows that they return. Background tasks add some at times, so the least counts."""

    def count(step, samples=4):
        counts = []
        with open(tmp_path / "up.log") as log:
            for _ in range(samples):
                log.read()
                step()
                counts.append(sum(1 + int(it) for it in re.findall(r"rows_returned=(\d+)", log.read())))
        # The first repetition also catches up with what came before.
        assert min(counts[1:]) > 0
        return min(counts[1:])

    return count


def pay(network, headers=None, **fields):
    headers = bearer(network.endpoints["wallet"]["token"]) | (headers or {})
    return post(f"{network.wallet('shop').url}/payments", BODY | fields, headers=headers)


def pay_rejected(network, folder, key=None, **fields):
    outdate_minimum(folder / "data/wallet/wallets/shop.sqlite")
    assert pay(network, key and {"Idempotency-Key": key}, fee_rate_sat_vb=LOW_RATE, **fields).json["code"] == "tx-rejected"


def fill_chain(network):
    assert [pay(network).status for _ in range(MAX_CHAIN)] == [201] * MAX_CHAIN


def fund(network, address, coins):
    network.wallet("faucet").call("POST", "/payments", {"recipients": [{"address": address, "amount_sat": 100_000}] * coins})


def watch(network, shop):
    public = shop.call("GET", "")
    body = {"name": "audit"} | {it: public[it] for it in ("external_descriptor", "internal_descriptor")}
    Service(network.endpoints["wallet"]["url"], network.endpoints["wallet"]["token"]).call("POST", "/v1/wallets", body)
    return network.wallet("audit")


def deposit(network, shop, address, blocks=0):
    network.faucet(address, 5000)
    if blocks:
        network.mine(blocks)
    shop.call("GET", "/account-events?limit=1")


def test_refused_payments_keep_their_withdrawals_and_use_up_no_address(network, shop, tmp_path):
    assert pay(network).status == 201
    [before], keys = shop.coins(), [f"order-{it}" for it in range(30)]
    for key in keys:
        pay_rejected(network, tmp_path, key)
    network.mine()
    assert pay(network, {"Idempotency-Key": keys[0]}).json["code"] == "payment-failed"
    assert pay(network).status == 201
    assert [it["index"] for it in shop.coins()] == [before["index"] + 1]
    assert watch(network, shop).balance()["total_sat"] == shop.balance()["total_sat"]
    assert [it["withdrawal"]["request_id"] for it in shop.account_events() if it["type"] == "withdrawal.cancelled"] == keys


def test_a_psbt_reserves_the_change_address_of_a_refused_payment(network, shop, tmp_path):
    fund(network, shop.new_address(), 1)
    network.mine()
    pay_rejected(network, tmp_path)
    shop.call("POST", "/psbts", BODY)
    assert pay(network).status == 201
    assert [it["index"] for it in shop.coins() if it["keychain"] == "internal"] == [1]


@pytest.mark.parametrize("ending", ["abandoned PSBTs", "abandoned chain"])
def test_a_watch_only_copy_finds_the_change_after_many_payments_that_never_confirm(network, shop, ending):
    if ending == "abandoned PSBTs":
        for _ in range(30):
            draft = shop.payment(shop.call("POST", "/psbts", BODY)["txid"])
            shop.call("DELETE", f"/psbts/{draft['payment']}")
    else:
        first, *_ = (pay(network).json["txid"] for _ in range(MAX_CHAIN))
        network.drop(first)
        shop.call("DELETE", f"/payments/{first}")
    assert pay(network).status == 201
    network.mine()
    assert watch(network, shop).balance()["total_sat"] == shop.balance()["total_sat"]


def test_a_watch_only_copy_finds_the_change_that_followed_an_abandoned_chain(network, shop):
    first, *_ = (pay(network).json["txid"] for _ in range(MAX_CHAIN))
    network.faucet(shop.new_address(), 1_000_000)
    [coin] = (it["outpoint"] for it in shop.coins() if it["keychain"] == "external")
    later = pay(network, **{"from": [coin], "unconfirmed": True}).json
    last = pay(network, **{"from": [it["outpoint"] for it in shop.coins() if later["txid"] in it["outpoint"]], "unconfirmed": True}).json
    network.drop(first)
    shop.call("DELETE", f"/payments/{first}")
    network.mine()
    change_sat = 980_000 - later["fee_sat"] - last["fee_sat"]
    assert sorted(it["amount_sat"] for it in watch(network, shop).coins()) == [change_sat, 100_000_000]


def test_refused_payments_add_no_work_to_later_requests(network, shop, work, tmp_path):
    def refuse(key=None):
        pay_rejected(network, tmp_path, key, **{"from": [coin]})

    address, coin = shop.new_address(), shop.coins()[0]["outpoint"]
    steps = {
        "refusal": refuse,
        "page": lambda: shop.call("GET", "/withdrawals?limit=3"),
        "lookup": lambda: shop.payments(request_id="first"),
        "settled deposit": lambda: deposit(network, shop, address, blocks=6),
    }
    refuse("first")
    quiet = {name: work(step) for name, step in steps.items()}
    for _ in range(30):
        refuse()
    for name, step in steps.items():
        assert work(step, BUSY_SAMPLES) < 1.5 * quiet[name], name


def test_payments_wait_for_a_block_unsigned_and_hold_up_no_other_request(network, shop):
    fill_chain(network)
    with ThreadPoolExecutor() as pool:
        waiting = [pool.submit(pay, network, WAIT | {"Idempotency-Key": key}) for key in ("one", "two", "two")]
        for headers in {"Prefer": "wait=1"}, {"Prefer": "wait=soon"}, None:
            refusal = pay(network, headers).json
            assert refusal["code"] == "chain-too-long"
            assert all(it in refusal["hint"] for it in ("only on request", "`synod mine`", "more coins", "`--mine auto`"))
        assert not any(it.done() for it in waiting)
        assert shop.payments(request_id="one") == []
        network.mine()
    assert [it.result().status for it in waiting] == [201] * 3
    assert sorted(it["request_id"] for it in shop.withdrawals(state="pending")) == ["one", "two"]


def test_waiting_payments_end_when_their_wallet_is_deleted(tmp_path):
    with Network.up(tmp_path, "--test", "--nodes=1") as network, ThreadPoolExecutor() as pool:
        shop = network.create_wallet("shop", 10_000_000)
        fill_chain(network)
        waiting = [pool.submit(pay, network, WAIT) for _ in range(3)]
        assert pay(network, {"Prefer": "wait=1"}).status == 422
        shop.call("DELETE", "?confirmed=true")
    assert [it.result().json["code"] for it in waiting] == ["wallet-not-found"] * 3


def test_a_payment_waits_if_a_recipient_has_filled_its_chain(network, shop):
    payer = network.create_wallet("payer", 10_000_000)
    shop.call("POST", "/coins/freeze", {"coins": [shop.coins()[0]["outpoint"]]})
    payer.pay(shop.new_address(), 5_000_000)
    assert [pay(network, unconfirmed=True).status for _ in range(MAX_CHAIN - 1)] == [201] * (MAX_CHAIN - 1)
    # Nodes accept one more child of the first transaction (the CPFP carve-out).
    payer.pay(SOMEBODY, 10_000)
    with ThreadPoolExecutor() as pool:
        waiting = pool.submit(post, f"{payer.url}/payments", BODY, headers=bearer(network.endpoints["wallet"]["token"]) | WAIT)
        assert pay(network, {"Prefer": "wait=1"}, unconfirmed=True).status == 422
        network.mine()
    assert waiting.result().status == 201


def test_a_loop_of_200_waiting_payments_succeeds_on_a_test_network_that_mines_by_itself(tmp_path):
    with Network.up(tmp_path, "--test", "--nodes=1", "--mine=auto", "--wallet=shop=1btc") as network:
        assert [pay(network, WAIT).status for _ in range(200)] == [201] * 200


def test_the_refusal_recommends_the_header_where_blocks_come_by_themselves(tmp_path):
    with Network.up(tmp_path, "--test", "--nodes=1", "--block-time=1h", "--wallet=shop=1btc") as network:
        fill_chain(network)
        hint = pay(network).json["hint"]
        assert "Prefer: wait" in hint and "/payouts" in hint and "on request" not in hint


@pytest.mark.skipif("SYNOD_LOOP_PAYMENTS" not in os.environ, reason="SYNOD_LOOP_PAYMENTS is not set")
def test_a_loop_of_payments_with_curl_succeeds_on_the_default_network(tmp_path):
    with Network.up(tmp_path, "--wallet=shop=1btc") as network:
        command = ["curl", "-sS", "--fail-with-body", f"{network.wallet('shop').url}/payments", "-d", json.dumps(BODY)]
        command += ["-H", f"Authorization: Bearer {network.endpoints['wallet']['token']}", "-H", "Prefer: wait=30"]
        count = int(os.environ["SYNOD_LOOP_PAYMENTS"])
        assert len({json.loads(subprocess.check_output(command))["txid"] for _ in range(count)}) == count


def test_a_copy_finds_change_behind_the_gap_that_0_6_0_has_left(network, shop, tmp_path):
    def cli(*arguments):
        options = ["--dir", tmp_path / "cli", "--explorer", network.endpoints["explorer"]["api"], "--json", "--yes"]
        return json.loads(subprocess.check_output([program("synod-wallet"), *options, *arguments]))["data"]

    public = shop.call("GET", "")
    # This is where 0.6.0 sent change after 499 refusals or more.
    change = Descriptor.from_string(public["internal_descriptor"]).derive(499).address(NETWORKS["regtest"])
    paid = pay(network, recipients=[{"address": change, "amount_sat": 100_000_000}], fee_from_amount=True).json
    network.mine()
    audit, expected_sat = watch(network, shop), 100_000_000 - paid["fee_sat"]
    assert audit.balance()["total_sat"] == expected_sat
    audit.call("POST", "/rescan", {"gap_limit": 1000})
    assert audit.balance()["total_sat"] == expected_sat
    (tmp_path / "shop.txt").write_text(f"{public['external_descriptor']}\n{public['internal_descriptor']}\n")
    cli("create", "audit", "--watch-only", tmp_path / "shop.txt")
    assert cli("balance")["total_sat"] == expected_sat
    cli("sync", "--full", "--gap-limit", "1000")
    assert cli("balance")["total_sat"] == expected_sat


def test_pending_withdrawals_add_no_work_to_a_deposit(network, shop, work):
    address = shop.new_address()
    quiet = work(lambda: deposit(network, shop, address))
    fill_chain(network)
    assert work(lambda: deposit(network, shop, address), BUSY_SAMPLES) < 1.5 * quiet


def test_a_batch_reads_its_payouts_once(shop, tmp_path):
    shop.call("PUT", "/payout-queue", {"paused": True})
    ids = [shop.call("POST", "/payouts", BODY["recipients"][0])["id"] for _ in range(17)]
    with open(tmp_path / "up.log") as log:
        log.read()
        assert shop.call("POST", "/payout-queue/flush", {})["payouts"] == ids
        assert len(re.findall(r"FROM payouts.*rows_returned=17\b", log.read())) == 1


def test_a_page_of_coins_reads_no_other_coins(network, shop, work):
    address, txids = shop.new_address(), [shop.coins()[0]["outpoint"][:64]]
    quiet = work(lambda: shop.call("GET", "/coins?limit=1"))
    txids += [network.faucet(address, 5000) for _ in range(20)]
    assert work(lambda: shop.call("GET", "/coins?limit=1"), BUSY_SAMPLES) < 1.5 * quiet
    assert [it["outpoint"][:64] for it in shop.items("/coins?limit=8")] == txids


def test_neither_a_payment_nor_an_address_lookup_reads_coins_or_history(network, shop, work, tmp_path):
    address = shop.new_address()
    quiet = work(lambda: shop.pay(SOMEBODY, 10_000))
    for _ in range(2):
        fund(network, address, 250)
    network.mine()
    assert work(lambda: shop.pay(SOMEBODY, 10_000), BUSY_SAMPLES) < 1.5 * quiet
    # A wallet makes a checkpoint once 500 inputs have settled.
    shop.pay(SOMEBODY, shop.balance()["total_sat"] - 50_000, fee_rate=1)
    network.mine(6)
    shop.balance()
    with open(tmp_path / "up.log") as log:
        assert "INTO checkpoint_coins" in log.read()
        assert shop.call("GET", f"/addresses/{address}")["used"]
        assert "FROM transactions" not in log.read()


def test_a_rename_ends_running_requests_without_an_internal_error_or_a_false_refusal(tmp_path):
    with Network.up(tmp_path, "--test", "--nodes=1") as network, ThreadPoolExecutor(12) as pool:
        shop = network.create_wallet("shop-0", 10_000_000)
        fund(network, shop.new_address(), 100)
        network.mine()
        service, token = network.endpoints["wallet"]["url"], bearer(network.endpoints["wallet"]["token"])
        routes = [("payments", BODY), ("addresses", {}), *((it, None) for it in ("labels", "payments", "account-events", "balance"))] * 2
        responses = []

        def call_until_renamed(url, route, body, running):
            for count in range(1000):
                key = str(uuid.uuid4())
                headers = token | {"Idempotency-Key": key}
                response = get(f"{url}/{route}", headers=token) if body is None else post(f"{url}/{route}", body, headers=headers)
                responses.append((key, body, response))
                if count == 0:
                    running.wait(PATIENCE_S)
                if response.status >= 400:
                    assert response.json["code"] in ("wallet-not-found", "unavailable"), route
                    return

        for number in range(8):
            url, running = f"{service}/v1/wallets/shop-{number}", threading.Barrier(len(routes) + 1)
            callers = [pool.submit(call_until_renamed, url, *it, running) for it in routes]
            running.wait(PATIENCE_S)
            assert get(f"{url}/balance", headers=token).status == 200
            assert post(f"{url}/rename", {"name": f"shop-{number + 1}"}, headers=token).status == 200
            for it in callers:
                it.result()
            network.mine()

        shop = network.wallet("shop-8")
        for key, body, response in responses:
            if body is BODY and response.status != 503:
                assert len(shop.payments(request_id=key)) == (response.status < 400), response.text
