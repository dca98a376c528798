"""A call of each command of `synod-wallet`. One that may read the whole history is marked `whole`."""

import json
import re
import shutil
from unittest.mock import ANY

from api_client import Api
from api_scenario import RECIPIENT, UNBONDING_BLOCKS
from network import SOMEBODY
from reference import helps

from .history import NAME, PASSPHRASE, Keychain, address_of, move_to_a_fork, payee, script_of
from .routes import OLD_KEY, after_the_history, validator_key, validators
from .run import Run

NOT_RUN = dict.fromkeys(["address show", "signer list", "signer export"], "needs a hardware signer")
# What every command with a wallet does first.
OPENING = "balance"
PAY = (RECIPIENT, "60000sat", "--fee-rate", "2")


def all_commands() -> set[str]:
    """Returns the commands of the help that can be run, which are those that require no subcommand."""
    names = {name for name, text in helps("synod-wallet").items() if not re.search(r"^Usage: .*<COMMAND>", text, re.M)}
    return {name.removeprefix("synod-wallet ") for name in names - {"synod-wallet"}}


def reads(run: Run) -> None:
    # The first opening can migrate the database.
    run.person.hot("sync")
    for name in OPENING, "sync", "list", "info", "utxo list", "address", "address unused", "exit-codes", "seed":
        run.command(name)
    for name in "history", "tx list":
        run.command(name, "--limit", 50)
    txid = run.command("tx list", "--request-id", OLD_KEY, case="by key")[0]["txid"]
    for name in "tx status", "tx wait", "tx show":
        run.command(name, txid)
    run.command("tx status", txid[:10], case="by prefix")
    run.command("tx proof", txid, "--output", "proof.json")
    run.command("history", "--statement", "--since", after_the_history(), case="statement of a short period")
    for name in "export watch-only", "export descriptors", "export bsms", "export key", "record writer":
        run.command(name)
    run.command("completions", "bash")


def addresses_and_labels(run: Run) -> None:
    issued = run.command("address new", "--label", "newest")
    assert issued["address"] == address_of(script_of(Keychain(0).key(issued["index"])))
    run.command("address verify", issued["address"])
    run.command("address qr", issued["address"])
    run.command("label set", SOMEBODY, "till")
    (run.folder / "labels.jsonl").write_text(json.dumps({"type": "addr", "ref": SOMEBODY, "label": "shop"}))
    run.command("label import", "labels.jsonl")
    coin = run.person.json("utxo", "list")[0]["outpoint"]
    for name in "utxo freeze", "utxo unfreeze":
        run.command(name, coin)


def payments(run: Run) -> None:
    txid = run.command("bump", run.command("send", *PAY)["txid"], "--fee-rate", "10")["txid"]
    run.command("cancel", txid, "--fee-rate", "20")
    run.mine()
    run.command("cpfp", run.person.json("send", RECIPIENT, "61000sat", "--yes")["txid"], "--fee-rate", "30")
    run.mine()
    txid = run.person.json("send", RECIPIENT, "62000sat", "--yes")["txid"]
    Api("control", run.network.endpoints["control"])("dropNetworkTransaction", txid=txid)
    run.command("tx drop", txid)
    run.command("consolidate", "--below", "2btc", "--output", "merges.psbt")
    run.command("utxo release", "--consolidation")


def messages(run: Run) -> None:
    address = run.person.json("address", "new")["address"]
    run.command("message verify", address, run.command("message sign", address, "Hello")["signature"], "Hello")


def psbts(run: Run) -> None:
    run.command("psbt create", RECIPIENT, "63000sat", "--output", "unsigned.psbt")
    for name in "psbt inspect", "psbt qr":
        run.command(name, "unsigned.psbt")
    run.command("psbt sign", "unsigned.psbt", "--output", "signed.psbt")
    run.command("psbt verify", "signed.psbt", "--against", "unsigned.psbt")
    run.command("psbt combine", "unsigned.psbt", "signed.psbt")
    for name in "psbt finalize", "tx broadcast":
        run.command(name, "signed.psbt")
    run.mine()


def payouts(run: Run) -> None:
    first, second = (run.command("payout add", "--to", f"{RECIPIENT}:{sat}sat")["id"] for sat in (50_000, 51_000))
    run.command("payout cancel", first)
    run.person.json("cancel", run.command("payout flush")["txid"], "--fee-rate", "50", "--yes")
    run.settle()
    run.command("payout retry", second)
    run.command("payout show", second)
    run.command("payout list", "--limit", 50)
    run.command("payout queue")
    (run.folder / "payees.csv").write_text(f"address,amount,invoice\n{RECIPIENT},52000sat,A-1\n{RECIPIENT},53000sat,A-2\n")
    for case in "file", "file, repeated":
        run.command("payout add", "--payees", "payees.csv", "--reference-column", "invoice", "--request-id", "month", case=case)
    run.person.hot("payout", "flush", "--yes")
    run.mine()


def contracts_and_proofs(run: Run) -> None:
    run.command("contract secret", "secret")
    key = run.command("contract key")["key"]
    run.command("contract compile", "pk(shop)", "--key", f"shop={key}", "--output", "contract.json")
    address = run.command("contract address", "contract.json")["address"]
    run.command("contract fund", "contract.json", "100000sat")
    run.network.faucet(RECIPIENT, 1_000_000)
    (run.folder / "document").write_text("text")
    run.command("stamp", "document")
    run.mine()
    run.command("stamp verify", "document")
    run.command("contract list")
    run.command("contract export", address)
    run.command("contract status", "contract.json")
    run.command("contract spend", "contract.json", "--to", SOMEBODY)
    (run.folder / "key.wif").write_text("cMahea7zqjxrtgAbB7LSGbcQUr1uX1ojuat9jZodMN87JcbXMTcA")
    run.command("sweep", "--key-file", "key.wif")
    run.mine()
    run.command("reserves sign", "Audit", "--output", "reserves")
    run.command("reserves verify", "reserves", "Audit")


def records(run: Run) -> None:
    (run.folder / "batch.json").write_text(json.dumps({"put": [{"key": "second", "value": "2"}]}))
    for name, *arguments in [
        ("record create", "registry"),
        ("record put", "registry", "first", "1"),
        ("record batch", "registry", "batch.json"),
        ("record delete", "registry", "second"),
        ("record writers", "registry", "--add", RECIPIENT),
    ]:
        run.command(name, *arguments, "--wait", "pending")
        run.mine()
    run.mine(12)
    run.command("record stores")
    run.command("record list", "registry")
    for name in "record get", "record history":
        run.command(name, "registry", "first")
    run.command("record watch", "registry", "--from-start", "--count", "1")


def stake(run: Run) -> None:
    (first, second), key = validators(run), validator_key(run, "key")
    candidate = ("--delegate", key["key"], "--anchor", key["anchor"])
    for name, *arguments in [
        ("stake bond", "10btc", *candidate),
        ("stake renew", "--commission", "5"),
        ("stake delegate", "10btc", "--delegate", second),
        ("stake redelegate", "--from", second, "--delegate", first),
        ("stake unbond", "--delegate", first),
    ]:
        run.command(name, *arguments)
        run.mine()
    run.person.hot("stake", "unbond", "--delegate", key["delegate"], "--yes")
    run.mine(UNBONDING_BLOCKS + 1)
    for name in "stake withdraw", "stake status", "stake validators":
        run.command(name)
    run.command("stake founder", *candidate)
    run.mine()


def treasury(run: Run) -> None:
    """These commands call the service. Its start counts as the command `serve`."""
    run.start()
    service = ("--service", run.api.url, "--token-file", run.folder / "hot" / "wallet.token")
    run.prepare("configurePayouts", {"max_fee_rate_sat_vb": 50})
    granted = run.command("treasury grant", "spend", "--per-payment", "10000sat", *service)
    limited = Api("wallet", {"url": run.api.url, "token": granted["token"]})
    held = [limited("createPayout", name=NAME)["id"] for _ in range(2)]
    for name in "treasury tokens", "treasury held":
        run.command(name, *service)
    for name, payout in zip(("treasury approve", "treasury reject"), held, strict=True):
        run.command(name, payout, *service)
    run.command("treasury revoke", granted["id"], *service)
    run.command("treasury sweep", "--off", *service)
    run.stop()
    # The revocation has held the approved payout again, and a restore could not end with it.
    run.person.hot("payout", "cancel", str(held[0]))


def restore(run: Run) -> None:
    shutil.copytree(run.folder / "hot", run.folder / "original")
    lost = (address_of(payee(-1)), "60000sat")
    txid = run.person.json("--dir", "original", "send", *lost, "--yes")["txid"]
    run.mine()
    run.command("payout queue", "--restored", case="restored", whole=True)
    assert run.command("send", *lost, "--request-id", "lost", "--restored", case="lost, repeated")["txid"] == txid
    run.person.hot("address", "new", "--min-index", "0")
    run.command("reconcile")
    run.command("reconcile", "--waive-move", case="waiver")
    run.command("payout queue", "--reconciled", case="reconciled")


def whole_history(run: Run) -> None:
    written = run.command("history", "--csv", "--output", "history.csv", case="CSV", whole=True)["transactions"]
    assert written > 2 * len(run.person.json("label", "list")) - 100, "each customer has a label, a deposit and a payment"
    run.command("history", "--statement", "--csv", "--output", "statement.csv", case="statement", whole=True)
    for name in "address list", "label list":
        run.command(name, whole=True)
    run.command("label export", "--output", "exported.jsonl", whole=True)
    run.command("backup", "--output", "backup", whole=True)
    run.command("restore", "backup", "--name", "copy", whole=True)
    run.command("rename", "copy", "renamed")
    run.command("delete", "renamed")
    run.command("sync", "--full", case="full", whole=True)
    run.settle()
    balance = run.person.json("balance") | {"synced_at": ANY}
    move_to_a_fork(run.folder / "hot" / f"{NAME}.sqlite")
    run.command("sync", case="deep reorganization", whole=True)
    assert run.person.json("balance") == balance
    run.command("create", "other")
    run.command("retire", "--undo")
    (run.folder / "new-password").touch(0o600)
    (run.folder / "new-password").write_text(PASSPHRASE.upper())
    run.command("passwd", "--new-password-file", "new-password")


RECIPES = [reads, addresses_and_labels, payments, messages, psbts, payouts, contracts_and_proofs, records, stake, treasury]
RECIPES += [restore, whole_history]


def run_commands(run: Run) -> None:
    """Measures every command, and fails for one that has no recipe."""
    for recipe in RECIPES:
        recipe(run)
    missing = all_commands() - {it.subject for it in run.costs.values()} - set(NOT_RUN)
    assert not missing, f"these commands have no recipe; add one to old_wallet/commands.py: {sorted(missing)}"
