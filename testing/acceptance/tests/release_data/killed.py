"""A wallet service that was killed with work in its WAL, and an older version of its database: for test_released_killed.py."""

import contextlib
import shutil
import sqlite3
import tempfile
from pathlib import Path

from network import Network
from release_data.recording import kept_network, only, save
from release_data.wallet_service import MANUAL
from released_shops import Shops, order, payouts
from test_released_killed import LABEL, PAYMENTS, PAYOUTS


def contents(database: Path, mode: str) -> dict[str, int]:
    """Reads the stamps (ADR 47), the revision and the number of requests."""
    queries = {
        "stamp": "PRAGMA user_version",
        "stamp_before": "PRAGMA application_id",
        "revision": "SELECT revision FROM wallet",
        "requests": "SELECT count(*) FROM requests",
    }
    with contextlib.closing(sqlite3.connect(f"file:{database}?{mode}", uri=True)) as connection:
        return {name: connection.execute(query).fetchone()[0] for name, query in queries.items()}


def work_until_killed(network: Network, shops: Shops, refunded: int, revoked: dict[str, str]) -> dict[str, object]:
    shop = shops.unlocked("shop")
    token = shop.call("POST", "/tokens", {"scope": "spend"})["token"]
    application = shops.wallet("shop", token)
    shop.cancel_payout(refunded)
    shop.call("DELETE", f"/tokens/{revoked['id']}")
    order(application, "/payouts", "batched", PAYOUTS["batched"])
    shop.flush_payouts()
    payments = {"paid": order(application, "/payments", "paid", PAYMENTS["paid"])["txid"]}
    # Deep enough that further blocks change no state.
    network.control.mine(10)
    order(application, "/payouts", "queued", PAYOUTS["queued"])
    address = only(shop.call("POST", "/addresses", {"label": LABEL}), "address", "index")
    facts = {"payouts": payouts(shop), "address": address, "tokens": {"valid": token, "revoked": revoked["token"]}}
    network.control.set_node("node-1", "stopped")
    payments["unsent"] = order(application, "/payments", "unsent", PAYMENTS["unsent"])["txid"]
    shops.program.kill()
    network.control.set_node("node-1", "running")
    return facts | {"payments": payments}


def killed(folder: Path) -> None:
    database = folder / "hot/shop.sqlite"
    (folder / "files").mkdir()
    with kept_network(folder / "net", *MANUAL) as network:
        with Shops(folder, network) as shops:
            shops.create("shop")
            shop = shops.wallet("shop")
            shop.configure_payouts(paused=True, fee_rate=2)
            for _ in range(2):
                network.faucet(shop.new_address(), 1_000_000)
            network.control.mine()
        shutil.copy(database, folder / "files/older.sqlite")
        with Shops(folder, network) as shops:
            shop = shops.wallet("shop")
            refunded = order(shop, "/payouts", "refunded", PAYOUTS["refunded"])["id"]
            revoked = shop.call("POST", "/tokens", {"scope": "spend"})
        with Shops(folder, network) as shops:
            facts = work_until_killed(network, shops, refunded, revoked)
    # Even a reader rewrites the WAL's index, so it gets a copy.
    with tempfile.TemporaryDirectory() as scratch:
        copy = shutil.copytree(folder / "hot", Path(scratch, "hot")) / database.name
        alone, with_wal = contents(copy, "immutable=1"), contents(copy, "mode=ro")
    assert (alone["requests"], with_wal["stamp_before"]) == (1, alone["stamp"]), "a checkpoint has merged the WAL"
    save(folder, "facts.json", facts | {"database": alone, "with_wal": with_wal})
