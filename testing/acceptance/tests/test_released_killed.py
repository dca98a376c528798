"""A wallet service of an earlier release was killed, and only its WAL has what it acknowledged last. Nothing of that is lost."""

import json
import shutil
import types

import pytest

import released
from network import Network, Person
from released_shops import Shops, order, paid, payouts, unpack
from restoring import steps
from test_requests import refusal

pytestmark = pytest.mark.parametrize("release", released.full_releases("0.10.0"))

# The database file knows only `refunded`, and has it as queued. No node has seen `unsent`.
PAYOUTS = {"refunded": 11_000, "batched": 12_000, "queued": 14_000}
PAYMENTS = {"paid": 21_000, "unsent": 28_000}
LABEL = "customer 7"


def offline(folder, *arguments, code=0):
    person = Person(folder, types.SimpleNamespace(api="http://127.0.0.1:1"), released.PASSWORD)
    return json.loads(person.hot("-w", "shop", "--offline", "--json", *arguments, code=code))


def queue(folder):
    """Returns whether the wallet is taken for a copy, and the amounts of its queued payouts."""
    is_copy = offline(folder, "payout", "queue")["data"].get("restored", False)
    return is_copy, [it["amount_sat"] for it in offline(folder, "payout", "list")["data"] if it["state"] == "queued"]


def test_the_service_keeps_what_it_has_acknowledged_and_pays_each_order_once(release, tmp_path):
    facts = unpack(release, "killed", tmp_path)
    network = Network(tmp_path)
    try:
        with Shops(tmp_path, network) as shops:
            shop = shops.unlocked("shop")
            assert (payouts(shop), steps(shop)) == (facts["payouts"], [])
            assert {key: shop.withdrawals(request_id=key)[0]["attempts"][0]["txid"] for key in PAYMENTS} == facts["payments"]
            assert shop.call("POST", "/addresses", {})["index"] == facts["address"]["index"] + 1
            assert refusal(shops.wallet("shop", facts["tokens"]["revoked"]).balance) == "unauthorized"

            application = shops.wallet("shop", facts["tokens"]["valid"])
            assert {key: order(application, "/payments", key, sat)["txid"] for key, sat in PAYMENTS.items()} == facts["payments"]
            for key in "batched", "queued":
                order(application, "/payouts", key, PAYOUTS[key])
            assert payouts(shop) == facts["payouts"]
            shop.flush_payouts()
            network.faucet(facts["address"]["address"], 50_000)
            network.control.mine()
            assert paid(network, shop) == [PAYOUTS["batched"], PAYOUTS["queued"], *PAYMENTS.values()]
            assert [it["label"] for it in shop.deposits(facts["address"]["address"])] == [LABEL]
    finally:
        assert network.stop() == 0


@pytest.mark.parametrize("is_copy", [False, True])
def test_a_command_reads_the_wal_also_in_a_copy(release, is_copy, tmp_path):
    unpack(release, "killed", tmp_path, is_copy)
    assert queue(tmp_path) == (is_copy, [PAYOUTS["queued"]])


def test_the_marker_shows_that_the_database_without_its_wal_is_an_older_copy(release, tmp_path):
    unpack(release, "killed", tmp_path)
    (tmp_path / "hot/shop.sqlite-wal").unlink()
    assert queue(tmp_path) == (True, [PAYOUTS["refunded"]])


def test_the_stamps_keep_the_wal_from_an_older_database_until_its_own_is_back(release, tmp_path):
    unpack(release, "killed", tmp_path)
    database, wal = tmp_path / "hot/shop.sqlite", tmp_path / "hot/shop.sqlite-wal"
    own = database.read_bytes()
    shutil.copyfile(tmp_path / "files/older.sqlite", database)
    before = database.read_bytes(), wal.read_bytes()
    assert offline(tmp_path, "payout", "list", code=10)["error"]["code"] == "wallet-database-mismatch"
    assert (database.read_bytes(), wal.read_bytes()) == before
    database.write_bytes(own)
    assert queue(tmp_path) == (False, [PAYOUTS["queued"]])
