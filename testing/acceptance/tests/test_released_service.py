"""The payouts, queue settings, scoped token and wallet webhook of earlier releases open whole."""

import contextlib
import json
import sqlite3

import pytest
from synod_client import ControlError
from synod_client.service import Service

import released
from network import PATIENCE_S, SOMEBODY, Network, get
from test_released_features import receiver

PAYOUTS = {"paid": 10_000, "cancelled": 20_000, "queued": 40_000}


@pytest.mark.parametrize("release", released.full_releases("6e8a08b9"))
def test_the_wallet_service_continues_where_the_release_stopped(release, tmp_path):
    released.unpack(release, "service", tmp_path)
    data = (tmp_path / "net").rename(tmp_path / "data")
    *payouts, settings, balance, sequences = map(json.loads, (tmp_path / "files/facts.txt").read_text().splitlines())
    with receiver() as (url, events), released.without_old_peers(data):
        # The stored receiver's port may belong to another program now.
        with contextlib.closing(sqlite3.connect(data / "wallet/wallets/shop.sqlite")) as database, database:
            database.execute("UPDATE webhooks SET url = ?", [url])
            undelivered = dict(database.execute("SELECT sequence, body FROM webhook_messages"))
        network = Network(tmp_path)
        try:
            assert [events.get(timeout=PATIENCE_S) for _ in sequences] == [json.loads(undelivered[number]) for number in sequences]

            shop = network.control.wallet("shop")
            for (key, amount), known in zip(PAYOUTS.items(), payouts, strict=True):
                repeated = shop.call("POST", "/payouts", {"address": SOMEBODY, "amount_sat": amount}, key)
                payout = shop.call("GET", f"/payouts/{repeated['id']}")
                assert {name: payout.get(name) for name in known} == known
            assert shop.call("GET", "/payout-queue")["settings"].items() >= settings.items()

            reader = Service(shop.url, (tmp_path / "files/token").read_text().strip())
            assert reader.call("GET", "/balance")["total_sat"] == balance
            with pytest.raises(ControlError) as refused:
                reader.call("POST", "/payout-queue/flush", {})
            assert refused.value.status == 403

            shop.call("POST", "/payout-queue/flush", {})
            network.control.mine()
            received = get(f"{network.api}/address/{SOMEBODY}").json["chain_stats"]["funded_txo_sum"]
            assert received == PAYOUTS["paid"] + PAYOUTS["queued"]
        finally:
            assert network.stop() == 0
