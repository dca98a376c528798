"""Limited tokens, approvals, the sweep of a surplus, and the books. SYNOD_SWEEP_COINS sets the number of small coins."""

import csv
import itertools
import os
import re
import time
from concurrent.futures import ThreadPoolExecutor
from types import SimpleNamespace

import pytest
from embit import bip32, networks
from synod_client import ControlError, Network, Wallet
from synod_client.service import Service

from books import check_export, check_statement
from network import PATIENCE_S, SOMEBODY, Person, bearer, get, request, wait_for

FUNDS = 10_000_000
NUMBERS = itertools.count(1)
# Each test takes one. They have no password, which would cost two key derivations.
HOT_WALLETS = [f"hot{number}" for number in range(22)]


@pytest.fixture(scope="module")
def shared_network(tmp_path_factory):
    wallets = [f"--wallet={name}" for name in HOT_WALLETS]
    with Network.up(tmp_path_factory.mktemp("net"), "--test", "--nodes", "1", *wallets) as network:
        yield network


@pytest.fixture
def network(shared_network):
    shared_network.set_fees(2)
    return shared_network


@pytest.fixture
def hot(network):
    hot = network.wallet(HOT_WALLETS.pop())
    network.faucet(hot.new_address(), FUNDS)
    network.mine()
    hot.configure_payouts(max_age_s=3600)
    yield hot
    hot.configure_payouts(paused=True)


def grant(network, hot, scope="spend", cap=2, **limits):
    if limits:
        hot.call("PUT", "/payout-queue", {"max_fee_rate_sat_vb": cap})
    token = hot.call("POST", "/tokens", {"scope": scope, "label": f"{scope} desk", "limits": limits or None})
    wallet = Wallet(network.endpoints["wallet"]["url"], token["token"], hot.name)
    wallet.secret, wallet.recorded = token["token"], {"id": token["id"], "label": token["label"]}
    return wallet


def watch(network, name):
    root = bip32.HDKey.from_seed(bytes([next(NUMBERS)] * 32), version=networks.NETWORKS["regtest"]["xprv"])
    key = f"[{root.my_fingerprint.hex()}/84h/1h/0h]{root.derive('m/84h/1h/0h').to_public()}"
    service = Service(network.endpoints["wallet"]["url"], network.endpoints["wallet"]["token"])
    service.call("POST", "/v1/wallets", {"name": name, "definition": f"wpkh({key}/<0;1>/*)"})
    return network.wallet(name)


def refusal(call, *arguments, **fields):
    with pytest.raises(ControlError) as raised:
        call(*arguments, **fields)
    return raised.value.code


def decide(wallet, verb, payout):
    return wallet.call("POST", f"/payouts/{payout['id']}/{verb}")


def cost(hot):
    return FUNDS - hot.balance()["total_sat"]


def test_split_concurrent_and_repeated_requests_cost_at_most_the_limit(network, hot):
    shop = grant(network, hot, per_day_sat=100_000)
    with ThreadPoolExecutor(8) as pool:
        payouts = list(pool.map(lambda it: shop.create_payout(SOMEBODY, 10_000, idempotency_key=f"key-{it // 2}"), range(40)))
    assert len({it["id"] for it in payouts if "hold" not in it}) == 10
    # The fees leave no room for the tenth.
    assert len(hot.flush_payouts()["payouts"]) == 9
    for amount_sat in 8192, 4096, 2048, 1024, 512, 294, 294:
        shop.create_payout(SOMEBODY, amount_sat)
        hot.flush_payouts()
    print(f"a token with a limit of 100000 sat has cost {cost(hot)} sat")
    assert 99_000 < cost(hot) <= 100_000
    assert cost(hot) == sum(it["amount_sat"] + it["fee_share_sat"] for it in hot.payouts(state="pending"))


def test_a_payout_is_paid_at_the_limit_and_held_one_satoshi_beyond(network, hot):
    shop = grant(network, hot, per_payment_sat=50_000, addresses=[SOMEBODY.upper()])
    network.set_fees(1)
    # A batch and a child count as 264 vB at the cap.
    fitting = 50_000 - 264 * 2
    for amount_sat, state in (fitting + 1, "queued"), (fitting, "pending"):
        payout = shop.create_payout(SOMEBODY, amount_sat)
        hot.flush_payouts()
        assert shop.payout(payout["id"])["state"] == state
    assert cost(hot) == fitting + 141
    assert "address" in shop.create_payout(hot.new_address(), 1000)["hold"]["reason"]
    for limits in {"hold_s": 5}, {"per_day_sat": 1, "hold_s": 0}, {"addresses": [SOMEBODY] * 101}, {"scope": "read", "per_day_sat": 1}:
        assert refusal(grant, network, hot, **limits) == "token-limits"


def test_limited_and_approving_tokens_are_denied_all_other_routes(network, hot):
    root, prefix = network.endpoints["wallet"]["url"], "/v1/wallets/{name}"
    paths = {path: it for path, it in get(f"{root}/openapi.json").json["paths"].items() if path.startswith("/v1/")}
    routes = [
        (method.upper(), path)
        for path, methods in paths.items()
        for method, it in methods.items()
        if method != "get" or "scope `read`" not in it.get("description", "")
    ]

    def allowed(wallet):
        sent = {it: request(it[0], root + re.sub(r"{\w+}", hot.name, it[1]), headers=bearer(wallet.secret)) for it in routes}
        return {f"{method} {path.removeprefix(prefix)}" for (method, path), it in sent.items() if it.status not in (401, 403)}

    shop = grant(network, hot, per_day_sat=1)
    assert allowed(shop) == {"POST /addresses", "POST /payouts", "DELETE /payouts/{payout}"}
    assert allowed(grant(network, hot, "approve")) == {"POST /payouts/{payout}/approve", "POST /payouts/{payout}/reject"}
    own, other = (it.create_payout(SOMEBODY, 1000) for it in (shop, hot))
    assert refusal(shop.cancel_payout, other["id"]) == refusal(decide, grant(network, hot), "approve", own) == "insufficient-scope"
    assert shop.cancel_payout(own["id"])["state"] == "cancelled"


def test_a_held_payout_blocks_nothing_and_is_approved_rejected_or_expires(network, hot):
    shop, officer = grant(network, hot, per_payment_sat=10_000), grant(network, hot, "approve")
    expired = grant(network, hot, addresses=[], hold_s=1).create_payout(SOMEBODY, 1000)
    rejected, approved, small = (shop.create_payout(SOMEBODY, it) for it in (2 * FUNDS, 50_000, 5000))
    assert hot.flush_payouts()["payouts"] == [small["id"]]
    assert [hot.payout_queue().get(it) for it in ("due_at", "error", "shortfall_sat")] == [None] * 3
    hot.account_events()
    assert decide(officer, "approve", approved) == decide(hot, "approve", approved)
    assert decide(officer, "reject", rejected)["state"] == "cancelled"
    first, second = (it["payout"] for it in hot.account_events() if it.get("payout", {}).get("id") == approved["id"])
    assert (first["state"], first["requested_by"], "per payment" in first["error"]) == ("queued", shop.recorded, True)
    assert (second.get("hold"), second["decision"]["decided_by"]) == (None, officer.recorded)
    wait_for("the expiry", lambda: hot.payout(expired["id"])["state"] == "cancelled")
    for verb, payout in ("approve", expired), ("approve", rejected), ("reject", approved), ("reject", small):
        assert refusal(decide, officer, verb, payout) == "payout-not-held"
    assert hot.flush_payouts()["payouts"] == [approved["id"]]


@pytest.mark.parametrize("limits", [{"per_day_sat": 100_000}, {}], ids=["limited", "unlimited"])
def test_a_revocation_holds_the_payouts_of_a_token_unless_it_keeps_them(network, hot, limits):
    leaked, replaced = grant(network, hot, **limits), grant(network, hot, **limits)
    held, rejected, sent = (it.create_payout(SOMEBODY, 5000) for it in (leaked, leaked, replaced))
    hot.call("DELETE", f"/tokens/{leaked.recorded['id']}")
    hot.call("DELETE", f"/tokens/{replaced.recorded['id']}?keep_payouts=true")
    assert hot.flush_payouts()["payouts"] == [sent["id"]]
    assert "revoked" in hot.payout(held["id"])["hold"]["reason"]
    assert decide(hot, "reject", rejected)["state"] == "cancelled"
    decide(hot, "approve", held)
    assert hot.flush_payouts()["payouts"] == [held["id"]]


def fail_batch(network, hot):
    """Pays the queue with a batch that is double spent."""
    network.double_spend(hot.flush_payouts()["payment"]["txid"])
    network.mine(6)


@pytest.mark.parametrize("limits", [{"per_day_sat": 100_000}, {}], ids=["limited", "unlimited"])
def test_the_failed_batch_of_a_revoked_token_is_retried_only_after_approval(network, hot, limits):
    shop = grant(network, hot, **limits)
    payout = shop.create_payout(SOMEBODY, 50_000)
    fail_batch(network, hot)
    hot.call("DELETE", f"/tokens/{shop.recorded['id']}")
    hot.call("PUT", "/payout-queue", {"retry_failed": True})
    wait_for("the retry", lambda: hot.payout(payout["id"])["state"] != "failed" or "revoked" in str(hot.payout_queue()["error"]))
    assert hot.payout(payout["id"])["state"] == "failed"
    assert refusal(hot.retry_payout, payout["id"]) == "payout-over-limit"
    decide(hot, "approve", payout)
    network.mine()
    wait_for("the approved retry", lambda: hot.payout(payout["id"])["state"] in ("pending", "confirmed"))


def test_a_failed_payout_of_a_revoked_token_can_be_approved_before_its_first_retry(network, hot):
    shop = grant(network, hot)
    payout = shop.create_payout(SOMEBODY, 50_000)
    fail_batch(network, hot)
    hot.call("DELETE", f"/tokens/{shop.recorded['id']}")
    assert decide(hot, "approve", payout)["decision"]["approved"]
    assert hot.retry_payout(payout["id"])["payouts"] == [payout["id"]]


def test_an_approval_from_before_the_revocation_allows_no_retry(network, hot):
    shop = grant(network, hot, per_payment_sat=10_000)
    payout = shop.create_payout(SOMEBODY, 50_000)
    decide(hot, "approve", payout)
    fail_batch(network, hot)
    hot.call("DELETE", f"/tokens/{shop.recorded['id']}")
    assert refusal(hot.retry_payout, payout["id"]) == "payout-over-limit"
    decide(hot, "approve", payout)
    assert hot.retry_payout(payout["id"])["payouts"] == [payout["id"]]


def test_a_cancelled_batch_is_retried_only_on_request(network, hot):
    cancelled = hot.create_payout(SOMEBODY, 40_000)
    hot.cancel(hot.flush_payouts()["payment"]["txid"])
    network.mine()
    lost = hot.create_payout(SOMEBODY, 50_000)
    fail_batch(network, hot)
    hot.call("PUT", "/payout-queue", {"retry_failed": True})
    # The service examines the older batch first.
    wait_for("the retry", lambda: hot.payout(lost["id"])["state"] == "pending")
    assert hot.payout(cancelled["id"])["state"] == "failed"
    assert hot.retry_payout(cancelled["id"])["payouts"] == [cancelled["id"]]


@pytest.mark.parametrize("limit", ["per_payment_sat", "per_day_sat"])
def test_a_limit_on_amounts_needs_a_fee_cap(network, hot, limit):
    held = grant(network, hot, **{limit: 100_000}).create_payout(SOMEBODY, 5000)
    sent = grant(network, hot, cap=None, addresses=[SOMEBODY]).create_payout(SOMEBODY, 5000)
    assert hot.flush_payouts()["payouts"] == [sent["id"]]
    assert "max_fee_rate_sat_vb" in hot.payout(held["id"])["hold"]["reason"]
    assert refusal(grant, network, hot, cap=None, **{limit: 100_000}) == "token-limits"


@pytest.mark.parametrize("limit", ["per_payment_sat", "per_day_sat"])
def test_small_payouts_do_not_hide_the_inputs_of_a_large_one(network, limit):
    hot = network.create_wallet(f"small{next(NUMBERS)}")
    hot.configure_payouts(paused=True)
    network.wallet("faucet").call("POST", "/payments", {"recipients": [{"address": hot.new_address(), "amount_sat": 10_000}] * 30})
    network.mine()
    shop = grant(network, hot, **{limit: 200_000})
    small = [(hot if limit == "per_day_sat" else shop).create_payout(SOMEBODY, 1000)["id"] for _ in range(9)]
    # Its 21 inputs cost 2,856 sat.
    large = shop.create_payout(SOMEBODY, 198_000)
    assert hot.flush_payouts()["payouts"] == small
    assert "fees" in hot.payout(large["id"])["hold"]["reason"]


def test_fees_are_raised_within_limits_and_for_payments_that_opt_in(network, hot):
    network.faucet(hot.new_address(), FUNDS)
    network.mine()
    payout = grant(network, hot, per_payment_sat=51_000).create_payout(SOMEBODY, 50_000)
    batch = hot.flush_payouts()["payment"]
    direct = hot.call("POST", "/payments", {"recipients": [{"address": SOMEBODY, "amount_sat": 60_000}], "raise_fee": True})
    network.mine()
    network.reorg(1, drop=[batch["txid"], direct["txid"]])
    network.set_fees(40)
    hot.call("PUT", "/payout-queue", {"max_fee_rate_sat_vb": 30})

    def children():
        return [it["fee_sat"] for it in hot.payments(state="pending") if it["direction"] == "internal"]

    # A pass raises batches before direct payments.
    wait_for("the child of the direct payment", children)
    assert hot.payout(payout["id"])["fee_share_sat"] == batch["fee_sat"]
    assert f"until payout {payout['id']} is approved" in hot.payout_queue()["error"]
    decide(hot, "approve", payout)
    assert "approved" not in str(hot.call("PUT", "/payout-queue", {"max_fee_rate_sat_vb": 31})["error"])
    wait_for("the child of the batch", lambda: len(children()) == 2)
    assert hot.payout(payout["id"])["fee_share_sat"] == batch["fee_sat"] + children()[0]


def test_a_limit_covers_what_a_later_batch_pays_for_its_ancestors(network, hot):
    shop = grant(network, hot, cap=50, per_day_sat=30_000)
    for _ in range(5):
        shop.create_payout(SOMEBODY, 1000)
        hot.flush_payouts()
    network.set_fees(50)
    hot.create_payout(SOMEBODY, 1_000_000)
    hot.flush_payouts()
    assert 10_000 < cost(hot) - (1_000_000 + 141 * 50) <= 30_000


def test_a_payout_at_its_limit_does_not_keep_others_below_the_cap(network, hot):
    shop = grant(network, hot, cap=30, per_payment_sat=50_000)
    _, fitting = (shop.create_payout(SOMEBODY, it)["id"] for it in (49_800, 50_000 - 264 * 30))
    other = hot.create_payout(SOMEBODY, 1_000_000)["id"]
    batch = hot.flush_payouts()
    assert batch["payouts"] == [fitting, other]
    network.mine()
    network.reorg(1, drop=[batch["payment"]["txid"]])
    network.set_fees(40)
    wait_for("the higher fee", lambda: hot.payout(other).get("fee_share_sat", 0) > 2500)
    assert hot.payout(fitting)["fee_share_sat"] <= 4500


def test_a_sweep_leaves_the_threshold_and_the_queue_and_respects_the_cap(network, hot):
    cold, coins = watch(network, "cold"), int(os.environ.get("SYNOD_SWEEP_COINS", "50"))
    for left in range(coins, 0, -250):
        recipients = [{"address": hot.new_address(), "amount_sat": 10_000}] * min(left, 250)
        network.wallet("faucet").call("POST", "/payments", {"recipients": recipients})
        network.mine()
    queued = hot.create_payout(SOMEBODY, 2_000_000)
    held = grant(network, hot, per_day_sat=1).create_payout(SOMEBODY, 5_000_000)
    network.set_fees(40)
    hot.call("PUT", "/payout-queue", {"max_fee_rate_sat_vb": 3})
    assert refusal(hot.call, "PUT", "/payout-queue/sweep", {"to": "faucet", "above_sat": 0}) == "sweep-target"
    hot.call("PUT", "/payout-queue/sweep", {"to": "cold", "above_sat": 1_000_000})
    wait_for("the sweep", lambda: 3_000_000 < hot.balance()["spendable_sat"] < 3_002_000, PATIENCE_S + coins / 20)
    sweeps = [it["attempts"][0] for it in hot.withdrawals()]
    assert len({it["address"] for it in cold.deposits()}) == len(sweeps) == coins // 1000 + 1
    assert all(it["fee_sat"] / it["vsize"] < 3.03 for it in sweeps)
    network.mine(2)
    assert hot.flush_payouts()["payouts"] == [queued["id"]]
    assert hot.balance()["total_sat"] >= 1_000_000

    decide(hot, "approve", held)
    assert refusal(hot.flush_payouts) == "insufficient-funds"
    shortfall = hot.payout_queue()["shortfall_sat"]
    assert shortfall == pytest.approx(4_000_000, abs=2000)
    metrics = f"{network.endpoints['wallet']['url']}/metrics"
    wait_for("the metric", lambda: f"synod_wallet_payout_shortfall_satoshis {shortfall}" in get(metrics).text)
    network.faucet(hot.new_address(), shortfall)
    network.mine()
    assert hot.flush_payouts()["payouts"] == [held["id"]]

    cold.call("POST", "/rename", {"name": "vault"})
    other = watch(network, "cold")
    network.faucet(hot.new_address(), FUNDS)
    network.mine()
    wait_for("the refusal", lambda: "other keys" in str(hot.payout_queue()["error"]))
    assert (other.deposits(), hot.call("DELETE", "/payout-queue/sweep")["error"]) == ([], None)


def test_a_deposit_keeps_its_time_through_a_bump_and_a_reward_matures(network, hot):
    payee = network.create_wallet("payee")
    txid = hot.pay(payee.new_address(), 50_000)
    [first] = payee.deposits()
    wait_for("the next second", lambda: time.time() >= first["first_seen_at"] + 1)
    hot.bump(txid, fee_rate=10)
    network.mine(to=payee.new_address("mining"))
    bumped, reward = sorted(payee.deposits(state="confirmed"), key=lambda it: "immature" in it)
    assert (bumped["first_seen_at"], bumped["payment_id"], reward["immature"]) == (first["first_seen_at"], txid, True)
    for blocks, expected in (98, ("deposit.confirmed", True)), (1, ("deposit.settled", False)):
        network.mine(blocks)
        last = [it for it in payee.account_events() if it["deposit"]["id"] == reward["id"]][-1]
        assert (last["type"], "immature" in last["deposit"]) == expected


@pytest.fixture
def person(network, tmp_path):
    person = Person(tmp_path, SimpleNamespace(api=network.endpoints["explorer"]["api"]))
    person.hot("create", "books")
    network.faucet(person.hot("address", "new").strip(), FUNDS)
    network.mine()
    return person


def test_the_statement_books_a_cancellation_as_its_fee_and_payees_survive_an_export(network, person):
    (person.folder / "pay.csv").write_text(f"name,address,amount_sat\nAnna,{SOMEBODY},50000\n")
    person.hot("send", "--payees", "pay.csv", "--yes")
    network.mine()
    person.hot("cancel", person.json("send", "--to", f"{SOMEBODY}:70000sat", "--label", "Rent", "--yes")["txid"], "--yes")
    network.mine()
    statement = person.json("history", "--statement")
    kinds = check_statement(statement, person.json("balance"), network.endpoints["explorer"]["api"])
    assert kinds == {"deposit", "payment", "fee", "cancellation", "signed"}
    for options in [], ["--by-recipient"]:
        check_export(statement, person.hot("history", "--csv", *options))
    rows = {it["kind"]: it for it in csv.DictReader(person.hot("history", "--statement", "--csv").splitlines())}
    assert [rows["payment"]["label"], *map(rows["signed"].get, ("signed_sat", "state", "label"))] == ["Anna", "70000", "replaced", "Rent"]
    assert person.json("history", "--statement", "--since", "2100") == statement | {"rows": [], "opening": statement["closing"]}
    assert "internal transfer" in person.hot("history", "--csv", "--by-recipient")
    person.hot("label", "export", "-o", "labels.jsonl")
    person.hot("export", "watch-only", "-o", "watch.json")
    person.hot("create", "copy", "--watch-only", "watch.json")
    person.hot("-w", "copy", "label", "import", "labels.jsonl")
    assert all("Anna" in person.hot("-w", "copy", "history", it) for it in ("--by-recipient", "--statement"))


def test_the_statement_books_a_bumped_cancellation_and_orders_its_payment_by_date(network, hot):
    hot.bump(hot.cancel(hot.pay(SOMEBODY, 70_000)), fee_rate=20)
    network.advance_time(3600)
    network.mine()
    *earlier, last = hot.call("GET", "/history/statement?order=oldest")["rows"]
    assert (last["kind"], last["balance_change_sat"]) == ("cancellation", -cost(hot))
    assert [it["signed_sat"] for it in earlier if it["kind"] != "deposit"] == [70_000]


def test_a_contract_shows_how_certain_its_coins_are_and_warns_of_a_delay(tmp_path):
    with Network.up(tmp_path, "--test", "--engine", "raft", "--wallet", "shop=1btc") as network:
        shop, service = network.wallet("shop"), Service(network.endpoints["wallet"]["url"], network.endpoints["wallet"]["token"])
        keys = {name: shop.contract_key() for name in ("hot", "recovery")}

        def status(contract, *fields):
            return list(map(service.call("POST", "/v1/contracts/status", {"contract": contract}).get, fields))

        for delay, warning in ("144", "can pass early"), ("2d", "[[]]"), ("2001-01-01", "passed at"), ("2037-12-31", "[[]]"):
            vault = shop.compile_contract(keys, template="vault", delay=delay)
            assert warning in str(status(vault, "warnings"))
        shop.pay(vault["address"], 70_000)
        network.mine()
        shop.pay(vault["address"], 20_000)
        assert status(vault, "unconfirmed_sat", "confirmed_sat", "final_sat") == [20_000, 0, 70_000]
