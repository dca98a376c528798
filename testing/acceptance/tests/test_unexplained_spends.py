"""A spend is unexplained unless this copy of the wallet has built or funded it, whoever signs it and whichever route sends it.

Each test takes the product of its kinds and routes, with and without a restore. The cases of one test share a restart.
Only the first value of each parameter is tried, unless SYNOD_ALL_SPENDS is set.
"""

import contextlib
import itertools
import os
import sqlite3
import subprocess

import pytest
from synod_client import WALLET_PASSPHRASE, ControlError, Network, Wallet

from exchange.deployment import Service as Program
from network import PATIENCE_S, SOMEBODY, get, post, program
from restoring import declare
from test_requests import Shop, refusal, with_keystore

COIN = 100_000_000
HELD = "payment-restored"
# What has happened to the wallet since it built its transactions.
STATES = ("copied", "running", "declared")


def each(name, *values):
    return pytest.mark.parametrize(name, values if os.environ.get("SYNOD_ALL_SPENDS") else values[:1])


@pytest.fixture(scope="module")
def networks(tmp_path_factory):
    with contextlib.ExitStack() as cleanup:
        started = {}

        def find(engine):
            if engine not in started:
                options = "--engine", engine, "--nodes", "1", "--mine", "manual", *(("--validators", "2") if engine != "pow" else ())
                started[engine] = cleanup.enter_context(Network.up(tmp_path_factory.mktemp(engine), *options))
            return started[engine]

        yield find


@pytest.fixture
def engine():
    return "pow"


@pytest.fixture
def shop(networks, engine, tmp_path, request):
    shop = Shop(networks(engine), tmp_path)
    try:
        shop.create(has_keystore=getattr(request, "param", False))
        yield shop
    finally:
        shop.program.kill()


@contextlib.contextmanager
def followed_by(state, shop):
    with contextlib.nullcontext() if state == "running" else shop.forgotten():
        yield
    if state == "declared":
        declare(shop.wallet)


def other_wallet(shop, name):
    return Wallet(shop.program.url, (shop.program.data / "wallet.token").read_text().strip(), name)


def fund(shop, address, count, amount_sat=1_000_000):
    """Returns the new coins."""
    recipients = [{"address": address, "amount_sat": amount_sat}] * count
    txid = shop.network.wallet("faucet").call("POST", "/payments", {"recipients": recipients})["txid"]
    shop.network.mine()
    return [f"{txid}:{vout}" for vout, it in enumerate(transaction(shop, txid)["vout"]) if it["scriptpubkey_address"] == address]


def transaction(shop, txid):
    return get(f"{shop.network.endpoints['explorer']['api']}/tx/{txid}").json


def listed(wallet):
    wallet.balance()
    return set(wallet.payout_queue().get("unexplained_spends", []))


def result(call, *arguments, **fields):
    """Returns the txid, or the code of the refusal."""
    try:
        return call(*arguments, **fields)["txid"]
    except ControlError as error:
        return error.code


def sign(wallet, psbt):
    return wallet.call("POST", "/psbts/sign", {"psbt": psbt})["psbt"]


def send(shop, route, psbt, name="shop"):
    """Returns the txid."""
    final = shop.service.call("POST", "/v1/psbts/finalize", {"psbt": psbt, "broadcast": route == "finalize"})
    if route == "command":
        command = [program("synod-wallet"), "-w", name, "tx", "broadcast", "-"]
        subprocess.run(command, input=final["hex"].encode(), env=os.environ | shop.program.environment, check=True, timeout=PATIENCE_S)
    elif route == "explorer":
        assert post(f"{shop.network.endpoints['explorer']['api']}/tx", final["hex"].encode()).status == 200
    return final["txid"]


ROUTES = ("finalize", "command", "explorer")


@with_keystore
@each("state", *STATES)
def test_a_psbt_is_listed_only_by_a_copy_that_has_not_built_it(shop, state):
    """Signing changes the txid of a nested SegWit spend."""
    shop.service.call("POST", "/v1/wallets", {"name": "nested", "passphrase": WALLET_PASSPHRASE, "type": "sh-wpkh"})
    wallets = {"shop": shop.wallet, "nested": other_wallet(shop, "nested")}
    cases = list(itertools.product(wallets, ("before", "after"), ROUTES))
    for wallet in wallets.values():
        fund(shop, wallet.new_address(), len(cases))
        wallet.balance()
    orders = {case: {"recipients": [{"address": shop.payee, "amount_sat": 50_000 + index}]} for index, case in enumerate(cases)}
    with followed_by(state, shop):
        wallets["nested"].unlock(WALLET_PASSPHRASE)
        psbts = {case: wallets[case[0]].call("POST", "/psbts", orders[case], "-".join(case))["psbt"] for case in cases}
        psbts |= {case: sign(wallets[case[0]], psbts[case]) for case in cases if case[1] == "before"}
    wallets["nested"].unlock(WALLET_PASSPHRASE)
    txids, found = {}, {}
    for case in cases:
        name, signed, route = case
        txids[case] = send(shop, route, psbts[case] if signed == "before" else sign(wallets[name], psbts[case]), name)
    for case, txid in txids.items():
        is_listed = txid in listed(wallets[case[0]])
        repeated = result(wallets[case[0]].call, "POST", "/payments", orders[case], "-".join(case))
        found[case] = is_listed, "the same" if repeated == txid else repeated
    assert found == dict.fromkeys(cases, (False, "the same") if state == "running" else (True, HELD))
    assert shop.paid() == [50_000 + index for index in range(len(cases))]


@each("route", *ROUTES)
@each("kind", "sh-wpkh", "wpkh")
def test_a_lost_payment_stays_listed_when_a_psbt_of_this_copy_bumps_its_fee(shop, kind, route):
    shop.service.call("POST", "/v1/wallets", {"name": "bumped", "passphrase": WALLET_PASSPHRASE, "type": kind})
    wallet, order = other_wallet(shop, "bumped"), {"recipients": [{"address": shop.payee, "amount_sat": 50_000}]}
    fund(shop, wallet.new_address(), 2)
    wallet.balance()
    with shop.forgotten(is_mined=False):
        wallet.unlock(WALLET_PASSPHRASE)
        lost = wallet.call("POST", "/payments", order, "order")["txid"]
    wallet.unlock(WALLET_PASSPHRASE)
    assert listed(wallet) == {lost}
    bump = send(shop, route, sign(wallet, wallet.call("POST", f"/payments/{lost}/bump/psbt", {"fee_rate_sat_vb": 20})["psbt"]), "bumped")
    assert (listed(wallet), result(wallet.call, "POST", "/payments", order, "order")) == ({bump}, HELD)
    assert wallet.call("POST", "/payments?restored=true", order, "order")["txid"] == bump
    assert (listed(wallet), shop.paid()) == (set(), [50_000])


@each("state", *STATES)
def test_a_repeated_request_of_any_kind_is_held_after_a_restore(shop, state):
    fund(shop, shop.wallet.new_address(), 5)
    shop.wallet.balance()
    store = f"store-{state}"
    requests = {
        "/payments": {"recipients": [{"address": shop.payee, "amount_sat": 50_000}]},
        "/stamps": {"digests": ["ab" * 32]},
        "/stores": {"store": store, "wait": "pending"},
        f"/stores/{store}/records": {"put": [{"key": "key", "value": "value"}], "wait": "pending"},
    }

    def submit(route):
        response = shop.wallet.call("POST", route, requests[route], route)
        return {"txid": response.get("version") or response.get("payment", response)["txid"]}

    earlier = {it["txid"] for it in shop.wallet.payments()}
    with followed_by(state, shop):
        txids = {route: submit(route)["txid"] for route in requests if shop.network.mine()}
        made = {it["txid"] for it in shop.wallet.payments()} - earlier
    assert made >= set(txids.values()) and listed(shop.wallet) == (set() if state == "running" else made)
    # A store can be created only once, so that request needs no hold.
    refusals = dict.fromkeys(requests, HELD) | {"/stores": "store-exists"}
    assert {route: result(submit, route) for route in requests} == (txids if state == "running" else refusals)


@each("state", *STATES)
@each("engine", "pos", "dpos")
def test_a_repeated_stake_request_is_held_after_a_restore(shop, engine, state):
    """A whole output pays its own fee, so no sync finds its unbonding. Under dpos, to unbond is to withdraw votes."""
    wallet, network = shop.wallet, shop.network
    first, second = (it["delegate"] for it in get(f"{network.endpoints['nodes'][0]['url']}/v1/validators").json["validators"])
    fund(shop, wallet.new_address(), 2, 50 * COIN)
    outputs = [f"{wallet.delegate(first, 10 * COIN)}:0" for _ in range(4) if network.mine()]
    wallet.delegate(second, 30 * COIN)
    network.mine()
    unseen = {
        "named output": ("/stake/unbond", {"outputs": outputs[:1]}),
        "whole output": ("/stake/unbond", {"delegate": first, "amount_sat": 10 * COIN}),
    }
    others = {
        "part": ("/stake/unbond", {"delegate": second, "amount_sat": 10 * COIN}),
        "all": ("/stake/unbond", {"delegate": second}),
        "redelegation": ("/stake/redelegate", {"from": first, "delegate": second}),
        "delegation": ("/stake/delegate", {"delegate": first, "amount_sat": 10 * COIN}),
    }
    for requests in unseen, others:
        with followed_by(state, shop):
            txids = {key: wallet.call("POST", *it, key.replace(" ", "-"))["txid"] for key, it in requests.items() if network.mine()}
        expected = set() if state == "running" else set(txids.values())
        if state == "declared":
            assert listed(wallet) == expected
        repeated = {key: result(wallet.call, "POST", *it, key.replace(" ", "-")) for key, it in requests.items()}
        assert repeated == (txids if state == "running" else dict.fromkeys(requests, HELD))
        assert listed(wallet) == expected
        for txid in expected:
            assert wallet.payment(txid)["state"] == "confirmed"
            wallet.call("PUT", f"/payout-queue?dismiss={txid}")
        wallet.finish_reconciliation()
    assert wallet.unbond(first, idempotency_key="new")
    assert not listed(wallet)


@each("kind", "sh-wpkh", "wpkh")
def test_what_json_rpc_or_a_raw_route_has_funded_is_never_listed(shop, kind):
    shop.service.call("POST", "/v1/test-wallets", {"alias": "core", "type": kind, "load_on_startup": True})
    wallet, node = other_wallet(shop, "core"), shop.network.endpoints["nodes"][0]["url"]
    options = "--node", node, "--wallet", shop.program.url, "--wallet-token-file", shop.program.data / "wallet.token"
    server = Program(shop.folder, {"SYNOD_RPC_USER": "a", "SYNOD_RPC_PASSWORD": "b"}, "synod-rpc", *options)

    def rpc(method, *parameters):
        response = post(f"{server.url}/wallet/core", {"method": method, "params": parameters}, headers={"Authorization": "Basic YTpi"}).json
        assert not response["error"], (method, response)
        return response["result"]

    def raw_by_hand():
        txid, vout = coins.pop().split(":")
        return rpc("createrawtransaction", [{"txid": txid, "vout": int(vout)}], {SOMEBODY: 0.00999})

    def coin():
        return rpc("decoderawtransaction", raw_by_hand())["vin"][:1]

    def from_raw(raw):
        return rpc("converttopsbt", raw, True)

    def fund_over_rest():
        body = {"raw": rpc("createrawtransaction", coin(), paid), "fee_rate_sat_vb": 2, "max_fee_sat": 10_000, "add_inputs": False}
        return wallet.call("POST", "/transactions/fund", body | {"replaceable": True})["raw"]

    def send_for_another_program():
        txid = rpc("sendrawtransaction", rpc("walletprocesspsbt", from_raw(raw_by_hand()))["hex"])
        assert txid in listed(wallet)
        return txid

    paid, fees = {SOMEBODY: 0.001}, (None, "unset", 2)
    builders = {
        "fundrawtransaction": lambda: from_raw(rpc("fundrawtransaction", rpc("createrawtransaction", coin(), paid))["hex"]),
        "walletcreatefundedpsbt": lambda: rpc("walletcreatefundedpsbt", coin(), paid)["psbt"],
        "send": lambda: rpc("send", paid, *fees, {"inputs": coin(), "add_to_wallet": False})["psbt"],
        "sendall": lambda: rpc("sendall", [SOMEBODY], *fees, {"inputs": coin(), "psbt": True})["psbt"],
        "psbtbumpfee": lambda: rpc("psbtbumpfee", rpc("send", paid, *fees, {"inputs": coin()})["txid"])["psbt"],
        "signrawtransactionwithwallet": lambda: from_raw(rpc("signrawtransactionwithwallet", raw_by_hand())["hex"]),
        "transactions/fund": lambda: from_raw(fund_over_rest()),
        "transactions/sign": lambda: from_raw(wallet.call("POST", "/transactions/sign", {"raw": raw_by_hand()})["raw"]),
        "another program": lambda: from_raw(raw_by_hand()),
        "another program, bumped here": lambda: rpc("psbtbumpfee", send_for_another_program(), {"original_change_index": 0})["psbt"],
    }
    cases, found = list(itertools.product(builders, ("finalize", "sendrawtransaction"))), {}
    wallet.balance()
    coins = fund(shop, wallet.new_address(), len(cases))
    try:
        server.start()
        for builder, route in cases:
            signed = rpc("walletprocesspsbt", builders[builder]())
            txid = send(shop, route, signed["psbt"]) if route == "finalize" else rpc(route, signed["hex"])
            shop.network.mine()
            found[builder, route] = txid in listed(wallet)
    finally:
        server.kill()
    assert found == {case: case[0].startswith("another program") for case in cases}


def test_a_payout_does_not_claim_an_equal_payment_without_a_key_that_was_dismissed_first(shop):
    with followed_by("declared", shop):
        txid = shop.wallet.pay(shop.payee, 50_000)
    shop.wallet.call("PUT", f"/payout-queue?dismiss={txid}")
    assert shop.post("/payouts", "order")["state"] == "queued"
    shop.wallet.finish_reconciliation()
    shop.wallet.flush_payouts()
    assert shop.paid() == [50_000, 50_000]


def spend_change(shop):
    """Makes two payments, and returns the address that the second comes from."""
    shop.post("/payments", "first", 70_000)
    shop.network.mine()
    return transaction(shop, shop.post("/payments", "second", 80_000)["txid"])["vin"][0]["prevout"]["scriptpubkey_address"]


def pay_back(shop, address):
    """The customer also pays a third party, to which the shop owes the same amount."""
    recipients = [{"address": address, "amount_sat": 80_000}, {"address": shop.payee, "amount_sat": 50_000}]
    return shop.network.wallet("faucet").call("POST", "/payments", {"recipients": recipients})["txid"]


def deposits(shop, address):
    return [it["state"] for it in shop.wallet.deposits(address)]


@each("timing", "later block", "same block")
def test_a_returned_payment_is_a_deposit_if_its_address_was_spent_from_before(shop, timing):
    address, is_incoming = spend_change(shop), timing == "later block"
    if is_incoming:
        shop.network.mine()
    txid = pay_back(shop, address)
    for state in "pending", "confirmed":
        assert (listed(shop.wallet), deposits(shop, address)) == ((set(), [state]) if is_incoming else ({txid}, []))
        shop.network.mine()
    shop.post("/payouts", "third")
    assert bool(shop.wallet.flush_payouts()["payouts"]) if is_incoming else refusal(shop.wallet.flush_payouts) == HELD


@each("is_declared_first", False, True)
def test_a_returned_payment_is_listed_while_the_wallet_is_declared_restored(shop, is_declared_first):
    address = spend_change(shop)
    shop.network.mine()
    if is_declared_first:
        declare(shop.wallet)
    txid = pay_back(shop, address)
    shop.network.mine()
    shop.wallet.balance()
    declare(shop.wallet)
    assert (listed(shop.wallet), deposits(shop, address)) == ({txid}, [])
    shop.wallet.finish_reconciliation()
    assert (listed(shop.wallet), deposits(shop, address)) == (set(), ["confirmed"])


@with_keystore
def test_a_returned_payment_that_an_earlier_version_has_listed_becomes_a_deposit(shop):
    address = spend_change(shop)
    shop.network.mine()
    txid = pay_back(shop, address)
    shop.network.mine(7)
    assert deposits(shop, address)
    shop.program.kill()
    with contextlib.closing(sqlite3.connect(shop.files / "shop.sqlite")) as database:
        database.executescript(
            f"DELETE FROM account_events; DELETE FROM account_entries WHERE reference = '{address}';"
            f"INSERT INTO unexplained_spends (txid, status) VALUES (x'{bytes.fromhex(txid)[::-1].hex()}', 'open');"
            "ALTER TABLE requests DROP COLUMN payee_references; ALTER TABLE unexplained_spends DROP COLUMN has_blocked;"
            "ALTER TABLE payouts DROP COLUMN queued_at; ALTER TABLE payments DROP COLUMN stored_at;"
            "DROP TRIGGER checkpoint_change_discarded; DROP TABLE checkpoint_change; DELETE FROM _sqlx_migrations WHERE version > 31"
        )
    shop.program.start()
    assert (listed(shop.wallet), deposits(shop, address)) == (set(), ["settled"])


def test_a_payment_is_returned_to_an_address_of_the_settled_history(shop):
    address = spend_change(shop)
    # So many inputs advance the checkpoint.
    for _ in range(2):
        fund(shop, shop.wallet.new_address(), 250, 10_000)
    shop.wallet.call("POST", "/coins/consolidate", {"fee_rate_sat_vb": 1})
    shop.network.mine(7)
    shop.wallet.balance()
    shop.copy(shop.files, shop.folder / "copy")
    with contextlib.closing(sqlite3.connect(shop.folder / "copy/shop.sqlite")) as database:
        assert database.execute("SELECT height FROM checkpoint").fetchone()
    pay_back(shop, address)
    assert (listed(shop.wallet), deposits(shop, address)) == (set(), ["pending"])


@with_keystore
@each("is_spent_between", True, False)
@each("state", "copied", "running")
def test_psbts_that_share_a_change_address_are_paid_once(shop, state, is_spent_between):
    """The copy knows none of their coins, and all PSBTs from the 20th on have the same change address."""
    wallet, network = shop.wallet, shop.network
    with followed_by(state, shop):
        coins = fund(shop, wallet.new_address(min_index=300), 21)
        drafts = [shop.post("/psbts", f"order-{index}", 50_000 + index, **{"from": [coin]}) for index, coin in enumerate(coins)]
        earlier = send(shop, "finalize", sign(wallet, drafts[19]["psbt"]))
        network.mine()
        [change] = [it for it in wallet.coins() if it["outpoint"].startswith(earlier)]
        if is_spent_between:
            shop.post("/payments", "between", 90_000, **{"from": [change["outpoint"]]})
            network.mine()
        later = send(shop, "finalize", sign(wallet, drafts[20]["psbt"]))
        network.mine()
    assert change["address"] in [it["scriptpubkey_address"] for it in transaction(shop, later)["vout"]]
    if state == "running":
        assert (listed(wallet), deposits(shop, change["address"])) == (set(), [])
        return
    # The manual has this limit: until the wallet is declared restored, the later one can pass for a returned payment.
    assert listed(wallet) & {earlier, later} == ({earlier} if is_spent_between else {earlier, later})
    assert deposits(shop, change["address"]) == (["confirmed"] if is_spent_between else [])
    declare(shop.wallet)
    assert listed(wallet) >= {earlier, later}
    wallet.new_address(min_index=301)
    assert [shop.post("/payments?restored=true", f"order-{it}", 50_000 + it)["txid"] for it in (19, 20)] == [earlier, later]
    if is_spent_between:
        shop.post("/payments?restored=true", "between", 90_000)
    wallet.finish_reconciliation()
    assert deposits(shop, change["address"]) == (["dropped"] if is_spent_between else [])
    assert shop.paid()[:2] == [50_019, 50_020] and len(shop.paid()) == 2 + is_spent_between
