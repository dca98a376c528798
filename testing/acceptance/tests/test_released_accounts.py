"""The deposits, withdrawals, event cursors and idempotency keys of earlier releases are kept, and no key pays again."""

import contextlib
import json
import sqlite3
import time
import types

import pytest
from synod_client import ControlError

import released
from network import SOMEBODY, Network, Person, get

BUMPED_SAT, CANCELLED_SAT, DRAFT_SAT, RENT_SAT = 10_000, 20_000, 40_000, 5_000
DAY_S = 86_400


def read_facts(folder):
    address, bumped, psbt, rent, other_rent, *documents = (folder / "files/facts.txt").read_text("utf-8").splitlines()
    *entries, events, balance = map(json.loads, documents)
    return types.SimpleNamespace(
        address=address,
        bumped=bumped,
        psbt=psbt,
        rents={"net": rent, "other": other_rent},
        deposits=[entry for entry in entries if "attempts" not in entry],
        withdrawals=[entry for entry in entries if "attempts" in entry],
        cursor=(folder / "files/cursor").read_text().strip(),
        last_events={event["of"]: (event["id"], event["type"]) for event in events},
        balance=balance,
    )


def set_age(data, age_s):
    """Stored responses and drafts expire, so their age must not be that of the archive."""
    created_at = int(time.time()) - age_s
    with contextlib.closing(sqlite3.connect(data / "wallet/wallets/shop.sqlite")) as database, database:
        database.execute("UPDATE responses SET created_at = ?", [created_at])
        database.execute("UPDATE payments SET expires_at = expires_at - created_at + ?", [created_at])


@pytest.fixture(scope="module", params=released.full_releases("4a06b028"))
def stored(request, tmp_path_factory):
    folder = tmp_path_factory.mktemp("accounts")
    released.unpack(request.param, "accounts", folder)
    (folder / "wallets").rename(folder / "hot")
    set_age(folder / "net", 0)
    networks = {}
    try:
        for name in ("net", "other"):
            project = folder / f"{name}-project"
            project.mkdir()
            (folder / name).rename(project / "data")
            networks[name] = Network(project)
        yield types.SimpleNamespace(folder=folder, networks=networks, shop=networks["net"].control.wallet("shop"), facts=read_facts(folder))
    finally:
        assert {network.stop() for network in networks.values()} <= {0}


def check_accounts(shop, facts):
    def fields(entry, *names):
        return {name: entry.get(name) for name in ("id", "state", "label", *names)}

    assert [fields(it, "amount_sat") for it in shop.items("/deposits")] == facts.deposits
    withdrawals = [fields(it, "metadata") | {"attempts": [sent["txid"] for sent in it["attempts"]]} for it in shop.items("/withdrawals")]
    assert withdrawals == facts.withdrawals
    events = shop.account_events(facts.cursor)
    assert {(it.get("deposit") or it["withdrawal"])["id"]: (it["id"], it["type"]) for it in events} == facts.last_events
    assert shop.balance()["total_sat"] == facts.balance


def received_sat(network):
    network.control.mine()
    return get(f"{network.api}/address/{SOMEBODY}").json["chain_stats"]["funded_txo_sum"]


def test_repeated_requests_keep_their_results_and_change_no_account(stored):
    shop, facts = stored.shop, stored.facts

    def spend(route, key, amount_sat, **fields):
        return shop.call("POST", route, {"recipients": [{"address": SOMEBODY, "amount_sat": amount_sat}], **fields}, key)

    assert shop.call("POST", "/addresses", {"label": "customer 7"}, "customer-7")["address"] == facts.address
    assert spend("/payments", "bumped", BUMPED_SAT, label="Zoë", metadata={"customer": "7"})["txid"] == facts.bumped
    assert spend("/psbts", "draft", DRAFT_SAT)["psbt"] == facts.psbt
    check_accounts(shop, facts)

    with pytest.raises(ControlError) as refusal:
        spend("/payments", "cancelled", CANCELLED_SAT)
    assert refusal.value.status == 409
    assert received_sat(stored.networks["net"]) == BUMPED_SAT + RENT_SAT
    check_accounts(shop, facts)


@pytest.mark.parametrize(("name", "total_sat"), [("net", BUMPED_SAT + RENT_SAT), ("other", RENT_SAT)])
def test_a_request_id_keeps_its_payment_on_each_network(stored, name, total_sat):
    alice = Person(stored.folder, stored.networks[name], released.PASSWORD)
    repeated = alice.json("-w", "alice", "send", "--to", f"{SOMEBODY}:{RENT_SAT}sat", "--label", f"rent {name}", "--request-id", "rent")
    assert repeated["txid"] == stored.facts.rents[name]
    assert received_sat(stored.networks[name]) == total_sat


@pytest.mark.parametrize("release", released.full_releases("4a06b028"))
def test_a_draft_that_expired_before_the_upgrade_is_suspended_and_frees_its_coins(release, tmp_path):
    released.unpack(release, "accounts", tmp_path)
    facts = read_facts(tmp_path)
    [draft] = [it for it in facts.withdrawals if it["state"] == "draft"]
    data = (tmp_path / "net").rename(tmp_path / "data")
    set_age(data, DAY_S)
    network = Network(tmp_path)
    try:
        shop = network.control.wallet("shop")
        assert shop.call("GET", f"/withdrawals/{draft['id']}")["state"] == "suspended"
        balance = shop.balance()
        assert (balance["held_sat"], balance["total_sat"]) == (0, facts.balance)
    finally:
        assert network.stop() == 0
