"""A wallet just past each limit that it reaches with age (docs/reference/limits.md). What takes long to reach is written into its files."""

import contextlib
import http.server
import json
import shutil
import sqlite3
import sys
import threading

import pytest
from embit import script, transaction
from embit.descriptor import Descriptor
from embit.psbt import PSBT, DerivationPath

from api_scenario import RECIPIENT
from network import SOMEBODY, request, wait_for
from old_wallet.history import NAME, Keychain, address_of, kept, script_of
from old_wallet.routes import payment, validators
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
    psbt = run.prepare("createPsbt", payment(address))["psbt"]
    run.prepare("signPsbt", {"psbt": psbt})
    batch = [psbt, run.prepare("createPsbt", payment(address))["psbt"]]
    run.stop()
    (run.folder / "batch.psbt").write_text("\n".join(batch))
    assert [it["sent_sat"] for it in run.person.json("psbt", "inspect", "batch.psbt")["reviews"]] == [0, 0]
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
    # The amounts differ, because a payout is compared with its equals in the batch, and a real batch has at most 1,000.
    sql(run, "INSERT INTO payouts (request, address, amount_sat, created_at, stage, batch, attempt) "
        "SELECT 1000 + i, address, amount_sat + i / 1000, created_at, stage, batch, attempt FROM n, "
        "(SELECT * FROM payouts LIMIT 1)", 20_000)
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


@contextlib.contextmanager
def repeating_explorer(run, count):
    """Yields an explorer at which a script with transactions has `count` of them."""

    class Handler(http.server.BaseHTTPRequestHandler):
        def forward(self):
            sent = self.rfile.read(int(self.headers.get("Content-Length", 0))) or None
            headers = {name: self.headers[name] for name in ("Content-Type", "Accept") if name in self.headers}
            answer = request(self.command, run.network.api + self.path, sent, headers)
            body = answer.body
            if self.path.endswith("/txs"):
                body = json.dumps([it | {"vin": [], "vout": []} for it in answer.json[:1]] * count).encode()
            self.send_response(answer.status)
            self.send_header("Content-Type", answer.headers.get("Content-Type", "text/plain"))
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

        do_GET = do_POST = forward

    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever).start()
        try:
            yield f"http://127.0.0.1:{server.server_port}"
        finally:
            server.shutdown()


def test_a_contract_or_stake_with_10_001_transactions_is_refused(run):
    compile_contract(run)
    run.network.faucet(run.person.json("contract", "address", "contract.json")["address"], 100_000)
    run.person.hot("stake", "delegate", "10btc", "--delegate", validators(run)[0], "--yes")
    run.mine()
    with repeating_explorer(run, 10_001) as explorer:
        for command in ["contract", "status", "contract.json"], ["stake", "status"]:
            assert "more than 10000 transactions" in run.person.hot(*command, "--explorer", explorer, "--json", code=10)


def test_a_webhook_logs_1000_messages_and_holds_back_the_10_001st(run):
    run.start()
    # The service itself is the receiver, and refuses each message.
    webhook = {"id": run.prepare("addWalletWebhook", {"url": f"{run.api.url}/receiver", "topics": ["payment"]})["id"]}
    run.stop()
    columns = "webhook_id, sequence, id, created_at, body"
    sql(run, f"INSERT INTO webhook_messages ({columns}) SELECT id, i, 'old-' || i, unixepoch(), '{{}}' FROM webhooks, n", 11_000)
    sql(run, "UPDATE webhooks SET finished = 1000, queued = 11000")
    run.start()
    txid = run.prepare("createPayment", payment())["txid"]
    run.prepare("getBalance")
    assert sql(run, "SELECT max(sequence) FROM webhook_messages") == [(11_000,)]
    run.prepare("skipWalletWebhookDelivery", sequence=1001, **webhook)
    # An attempt to send the next message deletes one more.
    assert sql(run, "SELECT min(sequence) FROM webhook_messages") in ([(2,)], [(3,)])
    wait_for("the held message", lambda: sql(run, f"SELECT sequence FROM webhook_messages WHERE instr(body, '{txid}')"))


def test_a_cold_wallet_finds_a_late_address_with_a_higher_limit(run):
    (run.folder / "cold").mkdir(0o700)
    shutil.copy(run.folder / "hot" / f"{NAME}.wallet", run.folder / "cold")
    for index, command, text in (1000, ["address", "verify"], []), (10_000, ["message", "sign"], ["Hello"]):
        line = [*command, address_of(script_of(Keychain(0).key(index))), *text, "--json"]
        assert "address-not-found" in run.person.cold(*line, code=3)
        run.person.cold(*line, "--limit", str(index + 1))


def shared_psbt(descriptors, change_index):
    """Returns a PSBT that spends a coin at a shared wallet's first address, with change at an index."""
    spent, change = (Descriptor.from_string(text.split("#")[0]) for text in descriptors)
    spent, change = spent.derive(0), change.derive(change_index)
    previous = transaction.Transaction(
        vin=[transaction.TransactionInput(change_index.to_bytes(32, "big"), 0)],
        vout=[transaction.TransactionOutput(1_000_000, spent.script_pubkey())],
    )
    outputs = [(100_000 + change_index, script.address_to_scriptpubkey(SOMEBODY)), (899_000 - change_index, change.script_pubkey())]
    psbt = PSBT(
        transaction.Transaction(
            vin=[transaction.TransactionInput(previous.txid(), 0)], vout=[transaction.TransactionOutput(*it) for it in outputs]
        )
    )
    psbt.inputs[0].non_witness_utxo = previous
    for scope, derived in (psbt.inputs[0], spent), (psbt.outputs[1], change):
        scope.witness_script = derived.witness_script()
        for key in derived.keys:
            scope.bip32_derivations[key.get_public_key()] = DerivationPath(key.origin.fingerprint, key.origin.derivation)
    return psbt.to_string()


def test_an_offline_signer_follows_the_change_of_a_shared_wallet_past_index_10_000(run):
    cold = run.person.cold
    del run.person.environment["SYNOD_WALLET"]
    cold("create", "me")
    keys = ["--key", cold("-w", "me", "export", "key").strip(), "--key", run.person.hot("-w", NAME, "export", "key").strip()]
    wallets = {name: json.loads(cold("create", name, "--multisig", needed, *keys, "--json"))["data"] for name, needed in ("a2", "b1")}

    def write(name, change_indexes):
        psbts = [shared_psbt([wallets[name]["external"], wallets[name]["internal"]], it) for it in change_indexes]
        (run.folder / "unsigned.psbt").write_text("\n".join(psbts))

    def sign(name, *change_indexes, code=0):
        write(name, change_indexes)
        return cold("-w", name, "psbt", "sign", "unsigned.psbt", "--yes", "--json", code=code)

    assert "--allow-unverified-change" in sign("a", 10_000, code=5)
    sign("a", 9_999)
    assert json.loads(sign("a", 10_000))["warnings"] == []
    sign("a", 19_998, 19_999)
    for indexes, is_far in ([0], False), ([600], False), ([20_000], False), ([0, 20_000], False), ([30_000], True):
        write("a", indexes)
        unlocked = cold("-w", "a", "psbt", "inspect", "unsigned.psbt")
        assert ("REFUSED" in unlocked) == is_far and "unchecked" not in unlocked
        password = run.person.environment.pop("SYNOD_WALLET_PASSWORD_FILE")
        locked = cold("-w", "a", "psbt", "inspect", "unsigned.psbt")
        run.person.environment["SYNOD_WALLET_PASSWORD_FILE"] = password
        assert "REFUSED" not in locked and "unchecked    whether this replaces" in locked
        assert (f"address {indexes[-1]} is too far ahead" in locked) == (indexes != [0])
    assert "--allow-unverified-change" in sign("a", 30_000, code=5)
    sign("a", 29_999)
    # Another wallet of the same signers starts from its own first address.
    assert "--allow-unverified-change" in sign("b", 10_000, code=5)


def test_an_export_warns_of_a_gap_that_only_an_unconfirmed_payment_bridges(run):
    def warnings():
        return json.loads(run.person.hot("export", "descriptors", "--json"))["warnings"]

    middle = run.person.json("address", "new", "--min-index", str(SIZE + 300))["address"]
    assert warnings() == []
    run.person.hot("address", "new", "--min-index", str(SIZE + 501))
    run.network.faucet(middle, 100_000)
    wait_for("the payment", lambda: run.person.json("history", "--limit", "1")[0]["confirmations"] == 0)
    assert "--gap-limit 501" in str(warnings())
    run.mine()
    run.person.hot("sync")
    assert warnings() == []
