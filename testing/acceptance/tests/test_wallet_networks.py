"""One wallet on several networks, through snapshot reverts, and its books."""

import contextlib
import csv
import json
import os
import sqlite3
import subprocess

import pytest

from network import PATIENCE_S, SOMEBODY, Process, bearer, free_port, get, program, wait_for

OTHER = "bcrt1qw508d6qejxtdg4y5r3zarvary0c5xw7kygt080"
COIN = 100_000_000


class User:
    """Works in one project directory at a time, each with its own network."""

    def __init__(self, home):
        self.home, self.project, self.projects = home, None, set()
        self.wallets = home / "wallets"
        password = home / "password"
        password.write_text("correct horse battery staple\n")
        password.chmod(0o600)
        self.variables = {"SYNOD_WALLET_DIR": str(self.wallets), "SYNOD_WALLET_PASSWORD_FILE": str(password)}

    def run(self, *words, code=0, stdin=subprocess.DEVNULL, stderr=subprocess.PIPE):
        done = subprocess.run(
            [program("synod"), *map(str, words)], cwd=self.home / self.project, env=os.environ | self.variables,
            stdin=stdin, stdout=subprocess.PIPE, stderr=stderr, text=True, timeout=PATIENCE_S,
        )
        assert code in (None, done.returncode), (words, done.stdout, done.stderr)
        return done

    def wallet(self, *words, code=0):
        return json.loads(self.run("wallet", *words, "--json", code=code).stdout)["data"]

    def up(self, project, *options):
        self.project = project
        self.projects.add(project)
        (self.home / project).mkdir(exist_ok=True)
        kind = ["--test"] if "--engine" in options else ["--preset", "regtest", "--mine", "manual"]
        started = self.run("up", "--detach", *kind, "--nodes", 1, "--ports", "auto", "--json", *options)
        self.api = json.loads(started.stdout)["data"]["explorer"]["api"]

    def fund(self, address=None):
        address = address or self.wallet("address", "new", "--label", "Capital")["address"]
        self.run("faucet", address, "1btc")
        self.run("mine")
        return address

    def pay(self, request_id, amount):
        return self.wallet("send", "--to", f"{SOMEBODY}:{amount}", "--request-id", request_id)

    def paid(self):
        """What the payee has on the network that was started last, including the mempool."""
        return sum(coin["value"] for coin in get(f"{self.api}/address/{SOMEBODY}/utxo").json)

    def txids(self, *options):
        return {row["txid"] for row in self.wallet("history", *options)}


@pytest.fixture
def user(tmp_path):
    user = User(tmp_path)
    yield user
    for project in user.projects:
        user.project = project
        user.run("down", code=None)


def test_networks_share_addresses_and_labels_but_not_payments(user):
    user.up("first")
    user.wallet("create", "alice")
    capital = user.fund()
    payments = {"first": user.pay("order-1", 10_000)}
    user.run("mine")
    histories = {"first": user.txids()}

    user.up("second", "--engine", "raft")
    assert user.run("wallet", "balance").stderr == ""
    assert user.txids() == set()
    assert user.wallet("address", "list")[1]["label"] == "Capital"
    invoice = user.fund(user.wallet("address", "new", "--label", "Invoice")["address"])
    user.wallet("label", "set", capital)
    payments["second"] = user.pay("order-1", 20_000)
    assert user.paid() == 20_000
    histories["second"] = user.txids()

    user.project = "first"
    assert user.wallet("address", "new")["index"] == 3
    assert [row["address"] for row in user.wallet("address", "list") if row["label"]] == [invoice]
    assert user.txids("--explorer", user.api) == histories["second"]
    user.wallet("rename", "alice", "anna")
    user.wallet("backup", "-o", "backup")
    user.wallet("delete", "anna", "--yes")
    assert list(user.wallets.iterdir()) == [user.wallets / ".gitignore"]
    user.wallet("restore", "backup")
    # A backup of version 1 leaves the further database inside the main one, from where the next backup must take it.
    [further] = user.wallets.glob("anna.*.sqlite")
    with contextlib.closing(sqlite3.connect(further)) as database:
        database.execute("PRAGMA journal_mode = DELETE")
    with contextlib.closing(sqlite3.connect(user.wallets / "anna.sqlite")) as database, database:
        database.execute("INSERT INTO packed_databases (key, contents) VALUES (?, ?)", (further.suffixes[0][1:], further.read_bytes()))
    further.unlink()
    user.wallet("backup", "-o", "backup", "--force")
    user.wallet("delete", "anna", "--yes")
    user.wallet("restore", "backup")
    for project, amount in [("second", 20_000), ("first", 10_000)]:
        user.project = project
        assert user.txids("--offline") == histories[project]
        repeated = user.pay("order-1", amount)
        assert (repeated["is_repeat"], repeated["txid"]) == (True, payments[project]["txid"])


def test_a_network_that_is_recreated_with_the_same_blocks_is_another_one(user):
    address = None
    for amount in [10_000, 20_000]:
        user.up("project", "--seed", "same", "--time", "2026-01-01T00:00:00Z")
        if address is None:
            user.wallet("create", "alice")
        address = user.fund(address)
        assert user.wallet("balance")["total_sat"] == COIN
        user.pay("order-1", amount)
        assert user.paid() == amount
        user.run("down", "--delete")


def test_a_database_that_names_no_network_waits_for_the_one_with_its_history(user):
    user.up("first")
    user.wallet("create", "alice")
    user.fund()
    user.pay("order-1", 10_000)
    forget_networks(user)
    user.up("second")
    assert user.txids() == set()
    user.project = "first"
    assert user.pay("order-1", 10_000)["is_repeat"]


def forget_networks(user):
    """Leaves the main database as earlier versions did, which recorded no network."""
    with contextlib.closing(sqlite3.connect(user.wallets / "alice.sqlite")) as database, database:
        database.execute("DELETE FROM networks")


def test_a_database_that_names_no_network_follows_an_earlier_revert(user):
    user.up("project")
    user.wallet("create", "alice")
    user.fund()
    user.run("snapshot", "save", "start")
    user.pay("order-1", 10_000)
    forget_networks(user)
    user.run("snapshot", "revert", "start")
    assert user.wallet("balance")["total_sat"] == COIN
    assert user.paid() == 0


def test_a_network_takes_its_records_from_a_database_that_served_several(user):
    user.up("first")
    user.wallet("create", "alice")
    user.fund()
    plain = user.pay("plain", 10_000)["txid"]
    user.wallet("label", "set", plain, "Rent")
    replaced = user.pay("bumped", 20_000)["txid"]
    bumped = user.wallet("bump", replaced, "--fee-rate", 9)["txid"]
    refunded = ["payout", "add", "--to", f"{SOMEBODY}:40000", "--request-id", "refunded"]
    user.wallet("payout", "cancel", user.wallet(*refunded)["id"])
    # Another network was the first to be used after the upgrade.
    with contextlib.closing(sqlite3.connect(user.wallets / "alice.sqlite")) as database, database:
        database.execute("UPDATE networks SET instance = 'another'")
        database.execute("UPDATE payouts SET created_at = created_at - 86400")
    assert [user.pay("plain", 10_000)["txid"], user.pay("bumped", 20_000)["txid"]] == [plain, bumped]
    assert user.paid() == 30_000
    assert user.wallet("tx", "show", plain)["label"] == "Rent"
    assert [attempt["txid"] for attempt in user.wallet("tx", "show", replaced)["attempts"]] == [replaced, bumped]
    assert user.wallet(*refunded)["state"] == "cancelled"


@pytest.mark.parametrize("options", [[], ["--offline"]], ids=["online", "offline"])
def test_a_payout_in_a_database_that_served_several_networks_is_paid_once(user, options):
    user.up("first")
    user.wallet("create", "alice")
    user.fund()
    request = ["payout", "add", "--to", f"{SOMEBODY}:10000", "--request-id", "w-1"]
    first = user.wallet(*request)["id"]
    user.wallet("payout", "flush")
    bumped = user.wallet("bump", user.wallet("payout", "show", first)["txid"], "--fee-rate", 9)["txid"]
    user.run("mine")
    with contextlib.closing(sqlite3.connect(user.wallets / "alice.sqlite")) as database, database:
        database.execute("UPDATE networks SET instance = 'another'")

    repeated = user.wallet(*request, *options)["id"]
    assert user.wallet("payout", "add", "--to", f"{SOMEBODY}:20000", *options)["id"] not in (first, repeated)
    user.wallet("payout", "flush")
    assert user.paid() == 30_000
    shown = user.wallet("payout", "show", repeated)
    assert (shown["state"], shown["txid"]) == ("confirmed", bumped)
    assert options or repeated == first


def test_a_restored_wallet_asks_before_it_repeats_a_payment_whose_request_id_it_lost(user):
    user.up("project")
    user.wallet("create", "alice")
    user.fund()
    user.wallet("backup", "-o", "backup")
    txid = user.pay("order-1", 10_000)["txid"]
    user.run("mine")
    user.wallet("delete", "alice", "--yes")
    user.wallet("restore", "backup")
    refused = user.run("wallet", "send", "--to", f"{SOMEBODY}:10000", "--request-id", "order-1", code=5)
    assert txid in refused.stdout + refused.stderr
    assert user.paid() == 10_000


def test_what_a_revert_undid_stays_undone(user):
    user.up("project")
    user.wallet("create", "alice")
    user.fund()
    kept = user.pay("kept", 10_000)
    user.run("snapshot", "save", "early")
    user.wallet("bump", kept["txid"], "--fee-rate", 5)
    user.wallet("bump", user.pay("undone", 20_000)["txid"], "--fee-rate", 9)
    user.run("mine", 110)
    user.pay("pending", 40_000)
    user.run("snapshot", "save", "late")

    user.run("snapshot", "revert", "early")
    assert "revert undid" in user.run("wallet", "balance").stderr
    assert user.wallet("balance")["spendable_sat"] == COIN - 10_000 - kept["fee_sat"]
    assert user.pay("kept", 10_000)["txid"] == kept["txid"]
    assert user.paid() == 10_000
    user.pay("undone", 80_000)
    assert user.paid() == 90_000

    user.run("snapshot", "revert", "late")
    for request in [("kept", 10_000), ("undone", 20_000), ("pending", 40_000)]:
        assert user.pay(*request)["is_repeat"]
    assert user.paid() == 70_000


def test_a_test_can_repeat_its_steps_after_each_revert(user):
    user.up("project")
    user.wallet("create", "alice")
    user.run("snapshot", "save", "empty")
    address = None
    for _ in range(3):
        address = user.fund(address)
        assert user.wallet("balance")["spendable_sat"] == COIN
        assert not user.pay("order-1", 10_000)["is_repeat"]
        assert user.paid() == 10_000
        user.run("mine")
        user.run("snapshot", "revert", "empty")


def test_a_running_service_uses_its_network_and_follows_a_revert(user):
    user.up("first")
    user.wallet("create", "alice")
    user.up("second")
    user.fund()
    user.run("snapshot", "save", "start")
    payment = user.pay("order-1", 10_000)
    address = f"127.0.0.1:{free_port()}"
    command = [program("synod-wallet"), "serve", "--listen", address, "--explorer", user.api]
    service = Process(command, user.home / "log", user.variables)
    try:
        wait_for("the wallet service", lambda: get(f"http://{address}/health/ready").status == 200)
        url, token = f"http://{address}/v1/wallets/alice", bearer((user.wallets / "wallet.token").read_text().strip())
        assert get(f"{url}/payments/{payment['txid']}", headers=token).json["request_id"] == "order-1"
        user.run("snapshot", "revert", "start")
        assert get(f"{url}/balance", headers=token).json["total_sat"] == COIN
        assert user.paid() == 0
        user.project = "first"
        user.wallet("label", "set", user.wallet("address", "list")[1]["address"], "Equity")
        assert get(f"{url}/addresses", headers=token).json["items"][1]["label"] == "Equity"
        assert "Equity" in str(get(f"{url}/labels", headers=token).json)
    finally:
        service.stop()


def test_a_bumped_payroll_is_exported_with_a_row_for_each_payee(user):
    user.up("project", "--wallet", "shop=1btc")
    user.variables = {"SYNOD_WALLET_DIR": str(user.wallets), "SYNOD_WALLET": "shop"}
    own = user.wallet("address", "new")["address"]
    payees = [(SOMEBODY, 50_000, "Zoë"), (SOMEBODY, 7_000, "Zoë, expenses"), (OTHER, 60_000, "Bo"), (own, 9_000, "Tax")]
    lines = [("address", "amount_sat", "name"), *payees]
    text = "".join(f"{address};{amount};{name}\r\n" for address, amount, name in lines)
    (user.home / "project/pay.csv").write_bytes(text.encode("utf-8-sig"))
    first = user.wallet("send", "--payees", "pay.csv", "--label", "May")
    bumped = user.wallet("bump", first["txid"], "--fee-rate", 5)
    user.run("mine")
    user.wallet("send", "--payees", "pay.csv", code=5)

    rows = list(csv.DictReader(user.run("wallet", "history", "--csv", "--by-recipient").stdout.splitlines()))
    payroll = [row for row in rows if row["txid"] == bumped["txid"]]
    found = [(row["address"], -int(row["amount_sat"]), row["label"]) for row in payroll]
    assert sorted(found) == sorted([*payees, (own, -9_000, "Tax")])
    assert {(row["transaction_label"], row["state"]) for row in payroll} == {("May", "confirmed")}
    total = sum(int(row["amount_sat"]) - int(row["fee_sat"] or 0) for row in rows)
    assert total == COIN - 117_000 - bumped["fee_sat"] == user.wallet("balance")["total_sat"]
    assert len(user.run("wallet", "history").stdout.splitlines()) == 2
    assert "Zoë, expenses" in user.run("wallet", "history", "--by-recipient").stdout
    for txid in [first["txid"], bumped["txid"][:8]]:
        shown = user.wallet("tx", "show", txid)
        assert (shown["txid"], shown["state"]) == (bumped["txid"], "confirmed")
        assert [attempt["txid"] for attempt in shown["attempts"]] == [first["txid"], bumped["txid"]]
        assert shown["recipients"] == user.wallet("history")[0]["recipients"]
    assert user.wallet("tx", "status", first["txid"])["txid"] == bumped["txid"]
    del user.variables["SYNOD_WALLET"]
    assert user.wallet("tx", "status", first["txid"])["txid"] == bumped["txid"]
    user.variables["SYNOD_WALLET"] = "shop"
    assert "no keystore" in user.run("wallet", "seed", code=5).stderr
    user.run("down")
    assert "not running" in user.run("wallet", "balance", code=7).stderr
    assert user.wallet("balance", "--offline")["total_sat"] == total


def test_a_new_address_follows_those_that_were_paid_or_labelled_elsewhere(user):
    user.up("project")
    user.wallet("create", "alice")
    addresses = [user.wallet("address", "new")["address"] for _ in range(5)]
    user.fund(addresses[1])
    user.wallet("export", "watch-only", "-o", "watch.json")
    user.wallet("create", "copy", "--watch-only", "watch.json")
    assert user.wallet("-w", "copy", "address", "new")["index"] == 3
    user.wallet("-w", "copy", "label", "set", addresses[4], "Invoice")
    assert user.wallet("-w", "copy", "address", "new")["index"] == 6

    user.wallet("create", "vault")
    cold = [program("synod-wallet-cold"), "-w", "vault", "address", "new"]
    subprocess.run(cold, env=os.environ | user.variables, check=True, capture_output=True, timeout=PATIENCE_S)
    user.wallet("-w", "vault", "export", "key")
    assert user.wallet("-w", "vault", "address", "new")["index"] == 2


def test_a_labelled_address_is_shown_for_no_other_purpose(user):
    user.up("project")
    first = user.wallet("create", "alice")["first_address"]
    customer = user.wallet("address", "new", "--label", "Customer")["address"]
    assert customer != first
    spare = user.wallet("address", "unused")["address"]
    assert len({first, customer, spare, user.wallet("address", "new", "--label", "Next")["address"]}) == 4


def test_a_command_never_uses_the_network_that_has_taken_the_port_of_its_own(user):
    user.up("stopped")
    user.run("down")
    data, old_api = user.home / "stopped/.synod", user.api
    user.up("running")
    user.wallet("create", "alice")
    user.fund()
    # As if both had the default ports.
    (data / "endpoints.json").write_text((data / "endpoints.json").read_text().replace(old_api, user.api))
    send = ["wallet", "-w", "alice", "send", "--to", f"{SOMEBODY}:10000", "--yes"]
    assert "not running" in user.run(*send, "--data", data, code=7).stderr
    user.wallet("payout", "add", "--to", f"{SOMEBODY}:10000", "--data", data, code=None)
    user.project = "stopped"
    user.run(*send, code=7)
    assert user.wallet("balance", "--explorer", user.api)["total_sat"] == COIN

    user.project = "running/.synod"
    with pytest.MonkeyPatch.context() as variables:
        variables.setenv("SYNOD_DATA", "mistyped")
        for command in (send, ["wallet", "balance"]):
            assert "no network in mistyped" in user.run(*command, code=7).stderr
        user.wallet("create", "early")
        variables.setenv("SYNOD_DATA", str(data))
        variables.setenv("SYNOD_EXPLORER", user.api)
        user.run(*send, code=7)
    user.wallet("-w", "alice", "payout", "flush", code=None)
    assert user.paid() == 0


@pytest.mark.parametrize("is_inherited", [False, True], ids=["found", "inherited"])
def test_a_script_in_a_subfolder_moves_a_durable_network_aside(user, is_inherited):
    user.up("project", "--wallet", "shop=1btc")
    user.run("snapshot", "save", "kept")
    data = user.home / "project/.synod"
    (data / "notes").write_text("mine")
    user.project = "project/tests"
    (user.home / user.project).mkdir()
    if is_inherited:
        user.variables["SYNOD_DATA"] = str(data)
    report = json.loads(user.run("down", "--delete", "--json").stdout)["data"]
    aside = data / "deleted-1"
    assert (set(data.iterdir()), report.get("moved_to")) == ({aside, data / "notes", data / ".gitignore"}, str(aside))

    user.variables["SYNOD_DATA"] = str(aside)
    user.run("up", "--detach", "--ports", "auto")
    user.run("snapshot", "revert", "kept")
    assert user.wallet("-w", "shop", "balance")["total_sat"] == COIN
    user.run("down", "--delete", "--data", aside)
    assert not aside.exists()


def test_a_terminal_in_a_subfolder_asks_before_it_deletes_a_durable_network(user):
    user.up("project")
    user.project = "project/tests"
    (user.home / user.project).mkdir()
    keyboard, terminal = os.openpty()
    with open(keyboard, "wb", buffering=0) as keys, open(terminal):
        keys.write(b"\n")
        user.run("down", "--delete", code=5, stdin=terminal, stderr=terminal)
        user.run("mine")
        keys.write(b"y\n")
        user.run("down", "--delete", stdin=terminal, stderr=terminal)
    assert not (user.home / "project/.synod").exists()
