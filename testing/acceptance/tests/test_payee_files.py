"""The columns of a payee file, and files that are longer than one payment."""

import json
import subprocess

import pytest
from synod_client import Network

from network import PATIENCE_S, SOMEBODY
from newcomer import Newcomer

EUR = 10**8
SENDER = "bcrt1qw508d6qejxtdg4y5r3zarvary0c5xw7kygt080"
EXPORT = f"Payment,From address,To,Total,Currency\n1001,{SENDER},{SOMEBODY},25.00,EUR\n"
CHOICE = "--address-column to --amount-column 4"


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    return tmp_path_factory.mktemp("payee-files")


@pytest.fixture(scope="module")
def network(folder):
    options = "--engine raft --nodes 1 --no-fees --ticker EUR --wallet firm=2000eur --wallet payroll=100eur"
    with Network.up(folder, *options.split()) as network:
        yield network


@pytest.fixture
def clerk(network, folder, tmp_path):
    clerk = Newcomer(tmp_path)
    clerk.variables["SYNOD_DATA"] = str(folder / "data")
    return clerk


def test_an_export_with_several_readings_is_paid_as_the_options_say(network, clerk):
    network.wallet("firm").configure_payouts(paused=True)
    (clerk.folder / "export.csv").write_text(EXPORT)
    for command in "send --yes", "psbt create", "payout add --request-id may":
        line = f"wallet -w firm {command} --payees export.csv"
        refusal = clerk.run(line, code=10)
        assert all(it in refusal for it in ("export.csv, line 2", SENDER, SOMEBODY, "--address-column")), refusal
        refusal = clerk.run(f"{line} --address-column 3", code=10)
        assert all(it in refusal for it in ("'Payment' has '1001'", "'Total' has '25.00'", "--amount-column")), refusal
    review = clerk.data(f"wallet -w firm send --payees export.csv {CHOICE} --dry-run")
    paid = [it for it in review["outputs"] if it["role"] == "payment"]
    paid += clerk.data(f"wallet -w firm payout add --payees export.csv {CHOICE} --request-id may")["payouts"]
    assert [(it["address"], it["amount_sat"]) for it in paid] == [(SOMEBODY, 25 * EUR)] * 2
    # A repeat is recognized by what it pays, not by the layout.
    (clerk.folder / "plain.csv").write_text(f"{SOMEBODY},25eur\n")
    assert "already queued" in clerk.run("wallet -w firm send --payees plain.csv --yes", code=5)


def test_the_options_need_a_file(clerk):
    for option in "--address-column", "--amount-column":
        for line in f"send {SOMEBODY} 1eur", f"send {SOMEBODY} --max", f"payout add --to {SOMEBODY}:1eur":
            clerk.run(f"wallet -w firm {line} {option} 1", code=2)


def test_first_balances_take_the_same_options(tmp_path):
    (tmp_path / "first.csv").write_text(EXPORT + "# total,,,25.00\n")
    founder, line = Newcomer(tmp_path), "synod-node create-network --engine pow --ticker EUR --balances first.csv spec.toml"
    assert "--address-column" in founder.run(line, code=1)
    process = founder.start(f"{line} {CHOICE}", stderr=subprocess.STDOUT, stdout=subprocess.PIPE)
    output = process.communicate(timeout=PATIENCE_S)[0]
    assert f"25.00000000 EUR to {SOMEBODY}" in output and "line 3 is not paid" in output


def test_a_file_fills_the_queue_and_a_longer_one_queues_nothing(network, clerk):
    payroll = network.wallet("payroll")
    payroll.configure_payouts(paused=True)

    def add(rows, request_id):
        (clerk.folder / "long.csv").write_text("address,amount_sat\n" + "".join(f"{SOMEBODY},{1000 + it}\n" for it in range(rows)))
        return json.loads(clerk.run(f"wallet -w payroll payout add --payees long.csv --request-id {request_id} --json", None))

    first = add(1001, "may")["data"]
    assert (len(first["payouts"]), first["repeated"]) == (1001, 0)
    assert "payout add --payees" in clerk.run("wallet -w payroll send --payees long.csv", code=10)
    error = add(9000, "june")["error"]
    assert error["code"] == "payout-queue-full" and "line 9001" in error["message"] and "repeat" in error["hint"]
    assert add(10_001, "june")["error"]["hint"].startswith("split the file")
    assert clerk.data("wallet -w payroll payout queue")["queued"] == 1001
    again = add(10_000, "may")["data"]
    assert (len(again["payouts"]), again["repeated"]) == (10_000, 1001)
    assert again["payouts"][:1001] == first["payouts"]
