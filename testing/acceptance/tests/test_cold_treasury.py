"""A treasury whose keys are on cold machines bumps fees, and moves to a new wallet."""

import base64
import json
import re
import subprocess
import urllib.parse
from collections.abc import Iterator
from pathlib import Path

import pytest
from embit.psbt import PSBT

from api_client import Api
from network import PATIENCE_S, SOMEBODY, Network, Person, program, request


class Desk:
    """A network, a machine that watches the 2-of-2 wallet `old`, and a cold machine with both keys."""

    def __init__(self, folder: Path) -> None:
        self.network = Network(folder, "--preset", "regtest", "--nodes", "1", "--mine", "manual")
        self.folder = folder
        self.person = Person(folder, self.network).with_wallets_of(self.network)
        for key in "a", "b":
            self.person.cold("create", key)
            self.person.cold("-w", key, "export", "key", "-o", f"{key}.key")

    def share(self, name: str, needed: str) -> None:
        for run in self.person.hot, self.person.cold:
            run("create", name, "--multisig", needed, "--key", "a.key", "--key", "b.key")

    def run(self, line: str, code: int = 0) -> subprocess.CompletedProcess[str]:
        """Runs a command line that begins with `synod`, `hot` or `cold`."""
        first, *words = line.split()
        start = {"synod": [program("synod")], "hot": [program("synod-wallet")], "cold": [program("synod-wallet-cold"), "--dir", "cold"]}
        done = subprocess.run(
            [*start[first], *words],
            input="", capture_output=True, text=True, timeout=PATIENCE_S, env=self.person.environment, cwd=self.folder, check=False,
        )
        assert done.returncode == code, (line, done.stdout, done.stderr)
        return done

    def json(self, line: str, code: int = 0) -> dict:
        return json.loads(self.run(f"{line} --json", code).stdout)

    def fund(self, amount: str, label: str = "") -> str:
        """Pays a new address of `old`, and returns it."""
        address = self.run("hot -w old address new" + (f" --label {label}" if label else "")).stdout.strip()
        self.run(f"synod faucet {address} {amount}")
        return address

    def send(self, file: str) -> str:
        self.run(f"cold psbt sign {file} -o signed.psbt --force")
        return self.run("hot tx broadcast signed.psbt").stdout.strip()


@pytest.fixture
def desk(tmp_path: Path) -> Iterator[Desk]:
    desk = Desk(tmp_path)
    try:
        desk.share("old", "2")
        yield desk
    finally:
        assert desk.network.stop() == 0


def test_a_bump_without_a_rate_reaches_the_next_block_and_signers_need_no_option(desk: Desk) -> None:
    desk.fund("1btc")
    desk.run("synod mine")
    desk.run("synod mempool fill --blocks 3")
    desk.run(f"hot -w old psbt create --to {SOMEBODY}:0.1btc --fee-rate 1 -o parent.psbt")
    desk.send("parent.psbt")
    old_fee = desk.json(f"hot -w old psbt create --to {SOMEBODY}:0.2btc --fee-rate 1 -o child.psbt")["data"]["fee_sat"]
    stuck = desk.send("child.psbt")
    new_fee = desk.json(f"hot -w old bump {stuck} -o bump.psbt")["data"]["fee_sat"]
    desk.run(f"hot -w old cancel {stuck} -o cancel.psbt")

    shown = desk.run("cold psbt sign bump.psbt -o bumped.psbt").stderr
    assert f"fee bump     from {old_fee} sat to {new_fee} sat" in shown
    refusal = desk.json("cold psbt sign cancel.psbt --yes", code=5)["error"]
    assert refusal["code"] == "conflicts-with-signed"
    assert f"that one pays 0.20000000 BTC to {SOMEBODY}, and this one pays nothing" in refusal["message"]
    findings = desk.json("cold psbt inspect cancel.psbt")["data"]["findings"]
    assert [f"refused: {it['message']}" for it in findings] == [refusal["message"]]

    bumped = desk.run("hot tx broadcast bumped.psbt").stdout.strip()
    desk.run("synod mine")
    assert "unconfirmed" not in desk.run(f"synod tx show {bumped}").stdout


def test_a_bump_that_the_checks_on_fees_forbid_names_the_rate(desk: Desk) -> None:
    desk.fund("1btc")
    desk.run("synod mine")
    desk.run(f"hot -w old psbt create --to {SOMEBODY}:50000sat -o pay.psbt")
    txid = desk.send("pay.psbt")
    desk.run("synod fees set 200")
    refusal = desk.json(f"hot -w old bump {txid} -o bump.psbt", code=5)["error"]
    assert refusal["code"] == "fee-share-too-high"
    assert "the next block needs a fee rate of 200.000 sat/vB" in refusal["message"]
    assert "--fee-rate" in refusal["hint"]
    desk.run(f"hot -w old bump {txid} -o bump.psbt --allow-high-fee")


def test_a_signer_remembers_the_coins_of_both_wallets_that_a_transaction_spends(desk: Desk) -> None:
    desk.share("new", "1")
    desk.fund("0.1btc")
    desk.run(f"synod faucet {desk.run('hot -w new address new').stdout.strip()} 0.1btc")
    desk.run("synod mine")
    parts = []
    for name in "old", "new":
        parts.append(PSBT.from_string(desk.json(f"hot -w {name} psbt create --to {SOMEBODY} --max")["data"]["psbt"]))
        own = desk.run(f"hot -w {name} address new").stdout.strip()
        desk.run(f"hot -w {name} utxo release 1")
        desk.run(f"hot -w {name} psbt create --to {own} --max -o {name}.psbt")
    joint, other = parts
    joint.inputs += other.inputs
    joint.outputs += other.outputs
    (desk.folder / "joint.psbt").write_text(joint.to_string())
    for name in "old", "new":
        desk.run(f"cold -w {name} psbt sign joint.psbt --yes")
    for name in "old", "new":
        assert desk.json(f"cold psbt sign {name}.psbt --yes", code=5)["error"]["code"] == "conflicts-with-signed"


def test_missing_funds_are_stated_in_the_figures_of_the_balance(desk: Desk) -> None:
    desk.fund("100000sat")
    desk.fund("1000sat")
    desk.run("synod mine")
    spendable = desk.json("hot -w old balance")["data"]["spendable_sat"]
    message = desk.json(f"hot -w old psbt create --to {SOMEBODY}:100000sat --fee-rate 20", code=6)["error"]["message"]
    assert f"{spendable} sat can be spent, but 1000 sat of that" in message
    missing = re.search(r"(\d+) sat are missing for the fee of a payment of 100000 sat", message)
    assert missing, message
    desk.run(f"hot -w old psbt create --to {SOMEBODY}:{100_000 - int(missing[1])}sat --fee-rate 20")


def shorten(text: str) -> str:
    """Keeps the transaction and its signatures, as a device with a camera does."""
    signed = PSBT.parse(base64.b64decode(text))
    short = PSBT(signed.tx)
    for kept, whole in zip(short.inputs, signed.inputs, strict=True):
        kept.partial_sigs = whole.partial_sigs
    return base64.b64encode(short.serialize()).decode()


def test_a_psbt_with_only_signatures_is_broadcast_by_the_command_and_the_route(desk: Desk) -> None:
    # With several wallets, none is selected.
    desk.share("other", "1")
    desk.fund("1btc")
    desk.run("synod mine")
    desk.run(f"hot -w old psbt create --to {SOMEBODY}:0.1btc -o pay.psbt")
    signed = desk.json("cold psbt sign pay.psbt")["data"]["psbt"]
    (desk.folder / "short.psbt").write_text(shorten(signed))
    txid = desk.run("hot tx broadcast short.psbt").stdout.strip()
    assert txid == PSBT.from_string(signed).tx.txid().hex()

    desk.run("synod mine")
    service = Api("wallet", desk.network.endpoints["wallet"])
    service("createWallet", {"name": "served", "definition": desk.run("hot -w old export watch-only").stdout})
    draft = service("createPsbt", {"recipients": [{"address": SOMEBODY, "amount_sat": 200_000}]}, name="served")
    (desk.folder / "served.psbt").write_text(draft["psbt"])
    signed = desk.json("cold psbt sign served.psbt")["data"]["psbt"]
    assert service("finalizePsbt", {"psbt": shorten(signed), "broadcast": True})["txid"] == draft["txid"]


def test_retiring_moves_coins_with_their_labels_and_names_the_rest(desk: Desk) -> None:
    desk.share("new", "1")
    for amount, label in ("0.1btc", "Reserve"), ("0.2btc", "Reserve"), ("0.4btc", "Payroll"), ("0.05btc", ""), ("400sat", "Tip"):
        desk.fund(amount, label)
    disputed = desk.fund("0.07btc")
    desk.run("synod mine")
    frozen = next(it["outpoint"] for it in desk.json("hot -w old utxo list")["data"] if it["address"] == disputed)
    desk.run(f"hot -w old utxo freeze {frozen}")
    desk.run(f"hot -w old label set {SOMEBODY} Landlord")
    desk.fund("0.03btc")
    desk.run("hot -w old retire --to old", code=2)
    desk.run("hot -w old retire --to nowhere", code=3)

    moved = desk.json("hot -w old retire --to new --fee-rate 2 -o move.psbt")
    left = {it["amount_sat"]: it["reason"] for it in moved["data"]["left"]}
    assert "are missing" in left.pop(400)
    assert left == {7_000_000: "it is frozen", 3_000_000: "it is unconfirmed"}
    assert any(frozen in it for it in moved["warnings"])
    assert desk.run("cold psbt sign move.psbt -o signed.psbt").stderr.count("of 'new'") == 3
    stuck = desk.run("hot -w old tx broadcast signed.psbt").stdout.split()[0]
    desk.run(f"hot -w old bump {stuck} --fee-rate 5 -o bump.psbt")
    desk.send("bump.psbt")
    desk.run("synod mine")

    coins = desk.json("hot -w new utxo list")["data"]
    assert {it.get("label"): round(it["amount_sat"], -5) for it in coins} == {"Reserve": 30_000_000, "Payroll": 40_000_000, None: 5_000_000}
    labels = desk.run("hot -w new label list").stdout
    assert "Landlord" in labels and "Tip" not in labels
    for line in "-w old address new", "-w old address unused", "-w new psbt create --to old:0.01btc", "-w new retire --to old":
        assert desk.json(f"hot {line}", code=5)["error"]["code"] == "wallet-retired"
    assert "is retired, but has 0.03000400 BTC in 2 coins" in desk.json("hot -w old balance")["warnings"][0]
    desk.run("hot -w old payout queue")
    desk.run("hot -w old retire --undo")
    desk.run("hot -w old address new")


def test_retiring_again_does_not_report_the_coins_of_the_first_file_as_left(desk: Desk) -> None:
    desk.share("new", "1")
    desk.fund("0.1btc")
    desk.run("synod mine")
    desk.run(f"hot -w old psbt create --to {SOMEBODY}:0.01btc -o pay.psbt")
    desk.fund("0.2btc", "Reserve")
    desk.fund("0.3btc", "Payroll")
    desk.run("synod mine")
    desk.fund("0.4btc")
    desk.run("hot -w old retire --to new -o move.psbt")
    desk.run("synod mine")

    again = desk.json("hot -w old retire --to new -o rest.psbt")
    assert [(it["amount_sat"], it["reason"]) for it in again["data"]["left"]] == [(10_000_000, "it is reserved by payment 1")]
    assert "move 0.50000000 BTC in 2 coins" in again["warnings"][-1]
    assert len(again["data"]["txids"]) == 1


def test_the_service_issues_no_address_of_a_wallet_that_was_retired_while_it_runs(desk: Desk) -> None:
    service = Api("wallet", desk.network.endpoints["wallet"])
    service("createWallet", {"name": "served", "definition": desk.run("hot -w old export watch-only").stdout})
    service("createAddress", {}, name="served")
    desk.share("new", "1")
    desk.run("hot -w served retire --to new")
    status, problem = service.send("createAddress", {}, name="served")
    assert (status, problem["code"]) == (409, "wallet-retired")


def test_the_explorer_finalizes_a_signed_psbt_before_it_sends_it(desk: Desk) -> None:
    desk.fund("1btc")
    desk.run("synod mine")
    desk.run(f"hot -w old psbt create --to {SOMEBODY}:0.1btc -o pay.psbt")
    signed = desk.json("cold psbt sign pay.psbt")["data"]["psbt"]
    form = urllib.parse.urlencode({"raw": signed, "action": "send"})
    request("POST", f"{desk.network.pages}/developer/transaction", form, {"Content-Type": "application/x-www-form-urlencoded"})
    desk.run(f"synod tx show {PSBT.from_string(signed).tx.txid().hex()}")
