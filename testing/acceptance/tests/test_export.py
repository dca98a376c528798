"""The chain as Parquet files: the queries of docs/explorer.md run on them, and their sums are the explorer's."""

import re
import subprocess

import duckdb
import pytest

from network import PATIENCE_S, ROOT, Network, get, program, wait_for
from test_outside_wallets import SHOP

QUERIES = re.findall(r"```sql\n(.*?)```", (ROOT / "docs" / "explorer.md").read_text(), re.S)


@pytest.fixture
def exported(tmp_path, monkeypatch):
    """A folder with the export of a network with some payments, and the network."""
    network = Network(tmp_path, "--preset", "regtest", "--nodes", "1")
    for amount in (10_000, 20_000, 30_000):
        network.faucet(SHOP, amount)
    network.mine()
    wait_for("the payments", lambda: get(f"{network.api}/mempool").json["count"] == 0)
    command = [program("synod-explorer"), "export", "--data", str(tmp_path / "data" / "explorer"), "--out", "chain"]
    subprocess.run(command, cwd=tmp_path, check=True, timeout=PATIENCE_S)
    monkeypatch.chdir(tmp_path)
    yield network
    assert network.stop() == 0


def test_the_documented_queries_run_and_agree_with_the_explorer(exported):
    database = duckdb.connect()
    answers = [database.execute(query).fetchall() for query in QUERIES]
    assert len(answers) >= 4 and all(answers)
    count, last = database.execute("SELECT count(*), max(height) FROM 'chain/blocks/*/*.parquet'").fetchone()
    assert count == last + 1
    richest = "SELECT sum(value_sat) FROM 'chain/outputs/*/*.parquet' WHERE address = ?"
    funded = get(f"{exported.api}/address/{SHOP}").json["chain_stats"]["funded_txo_sum"]
    assert database.execute(richest, [SHOP]).fetchone()[0] == funded == 60_000
