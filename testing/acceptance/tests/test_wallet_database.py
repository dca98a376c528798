"""Migrating a wallet's database beside other programs."""

import contextlib
import json
import sqlite3

import released
from network import Person, Services, free_port


def test_a_wallet_is_not_migrated_while_an_earlier_program_has_it_open(tmp_path):
    released.unpack("4a06b028", "pow", tmp_path)
    (tmp_path / "pow-wallets").rename(tmp_path / "hot")
    offline = Services({"explorer": {"api": f"http://127.0.0.1:{free_port()}/api"}})
    person, balance = Person(tmp_path, offline, released.PASSWORD), ["-w", "alice", "balance", "--offline"]
    with contextlib.closing(sqlite3.connect(tmp_path / "hot/alice.sqlite")) as earlier:
        version = "SELECT max(version) FROM _sqlx_migrations"
        assert earlier.execute(version).fetchall() == [(20,)]
        assert json.loads(person.hot(*balance, "--json", code=5))["error"]["code"] == "wallet-in-use"
        assert earlier.execute(version).fetchall() == [(20,)]
    assert person.json(*balance)["total_sat"] == released.facts("4a06b028")["pow"]["alice"]["total_sat"]
