"""A wallet just past each limit that it reaches with age (docs/old-wallets.md). What would take long to reach is written into its files."""

import contextlib
import json
import sqlite3
import sys

import pytest

from api_scenario import RECIPIENT
from old_wallet.history import NAME, Keychain, address_of, kept, script_of
from old_wallet.routes import payment
from old_wallet.run import Run

# Enough for a checkpoint.
SIZE = 200

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="`Run` reads /proc")


@pytest.fixture(scope="module")
def history(tmp_path_factory):
    return kept(tmp_path_factory.mktemp("history"), SIZE)


@pytest.fixture
def run(history, tmp_path):
    with contextlib.closing(Run(history, tmp_path)) as opened:
        yield opened


def sql(run, statement, count=1):
    """Runs a statement, in which the table `n` has the numbers `i` from 1 to `count`."""
    numbers = f"WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < {count}) "
    with contextlib.closing(sqlite3.connect(run.folder / "hot" / f"{NAME}.sqlite")) as database, database:
        return database.execute(numbers + statement).fetchall()


def test_the_200_001st_label_is_stored(run):
    sql(run, "INSERT INTO labels SELECT 'tx', printf('%064x', i), 'order' FROM n", 200_000)
    run.start()
    assert run.prepare("createAddress", {"label": "newest"})["label"] == "newest"


def test_history_accepts_a_limit_above_100_000(run):
    assert len(run.person.json("history", "--limit", "100001")) == 2 * SIZE + 1


def test_an_address_beyond_index_10_000_is_verified_and_signs(run):
    run.start()
    following = run.prepare("createAddress")["index"] + 1
    status, problem = run.api.send("createAddress", {"min_index": following + 10_001}, name=NAME)
    assert (status, problem["code"]) == (422, "address-index")
    address = run.prepare("createAddress", {"min_index": following + 10_000})["address"]
    assert address == address_of(script_of(Keychain(0).key(following + 10_000)))
    run.prepare("signMessage", {"address": address, "message": "Hello"})
    run.prepare("signPsbt", {"psbt": run.prepare("createPsbt", payment(address))["psbt"]})
    run.stop()
    run.person.hot("address", "verify", address)
    run.person.hot("message", "sign", address, "Hello")


def test_the_101st_token_needs_another_to_be_revoked(run):
    run.start()
    tokens = [run.prepare("createWalletToken") for _ in range(100)]
    status, problem = run.api.send("createWalletToken", name=NAME)
    assert (status, problem["code"]) == (409, "too-many-tokens")
    run.prepare("revokeWalletToken", token_id=tokens[0]["id"])
    run.prepare("createWalletToken")


def test_after_30_days_a_key_gets_a_new_address_but_no_second_payment(run):
    run.start()
    txid = run.call("createPayment", payment(), key="old")["txid"]
    address = run.call("createAddress", key="customer")["address"]
    run.stop()
    sql(run, "UPDATE responses SET created_at = created_at - 30 * 86400 - 60")
    run.start()
    run.call("createAddress", key="new")
    assert sql(run, "SELECT request_id FROM responses") == [("new",)]
    assert run.call("createAddress", key="customer")["address"] != address
    assert run.call("createPayment", payment(), key="old")["txid"] == txid


def test_a_page_of_payouts_ends_after_20_000_that_do_not_match(run):
    run.start()
    run.prepare("createPayout")
    run.prepare("flushPayouts")
    run.stop()
    sql(run, "INSERT INTO requests (request, key, kind, details) SELECT 1000 + i, 'old-' || i, kind, details FROM n, "
        "(SELECT * FROM requests ORDER BY request DESC LIMIT 1)", 20_000)
    sql(run, "INSERT INTO payouts (request, address, amount_sat, created_at, stage, batch, attempt) "
        "SELECT 1000 + i, address, amount_sat, created_at, stage, batch, attempt FROM n, (SELECT * FROM payouts LIMIT 1)", 20_000)
    run.start()
    first = run.prepare("listPayouts", state="failed")
    assert first["items"] == [] and first["next_cursor"]
    assert not run.prepare("listPayouts", state="failed", cursor=first["next_cursor"]).get("next_cursor")


def compile_contract(run):
    key = run.person.json("contract", "key")["key"]
    return json.loads(run.person.hot("contract", "compile", "pk(shop)", "--key", f"shop={key}", "--output", "contract.json", "--json"))


def test_the_1001st_contract_is_not_recorded_and_says_so(run):
    contracts = run.folder / "hot" / f"{NAME}.contracts"
    contracts.touch(0o600)
    contracts.write_text(json.dumps([{"address": str(number)} for number in range(1000)]))
    assert "it has 1000 contracts already" in str(compile_contract(run)["warnings"])
    assert (run.folder / "contract.json").exists()


def test_the_10_001st_spend_of_a_contract_replaces_the_oldest_record(run):
    compile_contract(run)
    run.network.faucet(run.person.json("contract", "address", "contract.json")["address"], 100_000)
    run.mine()
    sql(run, "INSERT INTO contract_transactions SELECT i, randomblob(32), '', '' FROM n", 10_000)
    run.person.hot("contract", "spend", "contract.json", "--to", RECIPIENT, "--yes")
    assert sql(run, "SELECT min(id), max(id) FROM contract_transactions") == [(2, 10_001)]
