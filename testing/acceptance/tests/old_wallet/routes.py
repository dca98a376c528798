"""A request for each route of the wallet service. One that may read the whole history is marked `whole`."""

import json
import shutil
import time
from typing import Any

from api_client import Api
from api_scenario import COIN, RECIPIENT, UNBONDING_BLOCKS
from copied_files import as_disk_snapshot
from network import SOMEBODY, wait_for

from .history import NAME, PASSPHRASE, PAYMENT_SAT, SEED_WORDS, address_of, payee
from .run import Run

NOT_RUN = dict.fromkeys(["listSigners", "listSignerAccounts", "showAddressOnSigner", "signPsbtOnSigner"], "needs a hardware signer")
PAGE = {"limit": 3}
# The stake routes have a target for their CPU time, to which the service's background work adds now and then.
STAKE_ROUNDS = 3
# An early payment of the history, and its request.
OLD_KEY, OLD_PAYEE = "order-7", address_of(payee(7))


def payment(address: str = RECIPIENT, amount_sat: int = 60_000, **options: Any) -> dict[str, Any]:
    return {"recipients": [{"address": address, "amount_sat": amount_sat}], "fee_rate_sat_vb": 2, **options}


def after_the_history() -> str:
    return time.strftime("%Y-%m-%dT%H:%M", time.gmtime(time.time() + 86400))


def reads(run: Run) -> None:
    for name in "getLive", "getReady", "getMetrics", "listWallets", "getWallet", "getBalance", "getWriter", "getSignerKey":
        run.call(name)
    for name in "listAddresses", "listLabels", "listHistory", "listPayments", "listCoins", "listWalletOutputs":
        run.call(name, case="next page", cursor=run.call(name, **PAGE)["next_cursor"], **PAGE)
    txid = run.call("listPayments", case="by key", request_id=OLD_KEY)["items"][0]["txid"]
    run.call("listPayments", case="by id", payment_id=txid)
    run.call("listPayments", case="by state", state="pending")
    run.call("listPayments", case="by direction", direction="outgoing", **PAGE)
    run.call("listPayments", case="first by address", whole=True, address=SOMEBODY)
    assert [it["txid"] for it in run.call("listPayments", case="by address", address=OLD_PAYEE)["items"]] == [txid]
    for name in "getPayment", "getWalletTransaction":
        run.call(name, txid=txid)
    run.call("getAddress")
    statement = run.call("getStatement", case="short period", since=after_the_history())
    assert statement["opening"]["balance_sat"] == run.prepare("getBalance")["total_sat"]
    run.call("exportHistory", case="short period", since=after_the_history())
    run.call("mendPayment", case="confirmed long ago", status=422, txid=txid, mending="bump")


def accounts(run: Run) -> None:
    run.call("listAccountEvents", case="first read", **PAGE)
    run.call("listDeposits", case="first read", whole=True, **PAGE)
    run.call("listAccountEvents", **PAGE)
    run.call("listAccountEvents", case="by type", type="deposit.dropped,payout.*", **PAGE)
    deposit = run.call("listDeposits", **PAGE)["items"][0]
    run.call("listDeposits", case="by address", address=deposit["address"])
    run.call("getDeposit", deposit=deposit["id"])
    run.call("listWithdrawals", **PAGE)
    run.call("getWithdrawal", txid=run.call("listWithdrawals", case="by key", request_id=OLD_KEY)["items"][0]["txid"])


def addresses_and_labels(run: Run) -> None:
    run.call("createAddress")
    run.call("setLabel")
    txid = run.prepare("listPayments", request_id=OLD_KEY)["items"][0]["txid"]
    labels = [{"type": "addr", "ref": OLD_PAYEE, "label": "supplier"}, {"type": "tx", "ref": txid, "label": "rent"}]
    assert run.call("importLabels", "\n".join(map(json.dumps, labels)))["imported"] == 2
    coins = {"coins": [run.prepare("listCoins")["items"][0]["outpoint"]]}
    run.call("freezeCoins", coins)
    run.call("unfreezeCoins", coins)
    run.call("revokeWalletToken", token_id=run.call("createWalletToken")["id"])
    run.call("listWalletTokens")
    run.call("lockWallet")
    run.call("unlockWallet")


def payments(run: Run) -> None:
    run.call("createPayment", payment(dry_run=True), case="dry run")
    run.call("createPayment", payment(OLD_PAYEE, PAYMENT_SAT), case="old key", key=OLD_KEY)
    txid = run.call("createPayment", payment(), key="new")["txid"]
    draft = run.call("createMendingPsbt", txid=txid, mending="bump")
    run.call("releasePsbt", payment=run.prepare("getPayment", txid=draft["txid"])["payment"])
    txid = run.call("mendPayment", case="bump", txid=txid, mending="bump")["txid"]
    run.call("mendPayment", {"fee_rate_sat_vb": 20}, case="cancel", txid=txid, mending="cancel")
    run.mine()
    run.call("mendPayment", case="cpfp", txid=run.prepare("createPayment", payment())["txid"], mending="cpfp")
    run.mine()
    txid = run.prepare("createPayment", payment())["txid"]
    Api("control", run.network.endpoints["control"])("dropNetworkTransaction", txid=txid)
    run.call("dropPayment", txid=txid)
    run.call("consolidateCoins", {"below_sat": 2 * COIN, "max_inputs": 100, "psbt": True})
    run.call("releaseConsolidation")


def signatures(run: Run) -> None:
    for name in "combinePsbts", "drawPsbt", "scanPsbt", "verifyMessage":
        run.call(name)
    run.call("signMessage", {"address": run.prepare("createAddress")["address"], "message": "Hello"})
    signed = run.call("signPsbt", {"psbt": run.call("createPsbt", payment(), key="psbt")["psbt"]})
    run.call("finalizePsbt", {"psbt": signed["psbt"], "broadcast": True})
    run.mine()


def payouts(run: Run) -> None:
    run.call("configurePayouts", {"max_fee_rate_sat_vb": 50})
    token = run.prepare("createWalletToken", {"scope": "spend", "label": "shop", "limits": {"per_payment_sat": 10_000}})["token"]
    limited = Api("wallet", {"url": run.api.url, "token": token})
    rejected, approved = (limited("createPayout", name=NAME)["id"] for _ in range(2))
    run.call("rejectPayout", payout=rejected)
    run.call("approvePayout", payout=approved)
    run.prepare("configurePayouts", {"max_fee_rate_sat_vb": None})
    run.call("cancelPayout", payout=run.call("createPayout")["id"])
    run.prepare("mendPayment", txid=run.call("flushPayouts")["payment"]["txid"], mending="cancel")
    run.settle()
    run.call("retryPayout", payout=approved)
    run.call("getPayout", payout=approved)
    run.call("listPayouts")
    run.call("getPayoutQueue")
    run.mine()


def other_wallets(run: Run) -> None:
    created = run.call("createWallet", {"name": "other", "passphrase": PASSPHRASE})
    run.prepare("createWallet", {"name": "watching", **{key: it for key, it in created.items() if key.endswith("_descriptor")}})
    # Their first syncs would otherwise run in the background, and count for another request.
    for name in "other", "watching":
        run.prepare("getBalance", name=name)
    run.call("setSurplusSweep", {"to": "watching", "above_sat": 1000 * COIN})
    run.call("removeSurplusSweep")


def contracts_and_proofs(run: Run) -> None:
    run.call("createContractKey")
    run.call("createContractSecret")
    run.network.faucet(run.call("compileContract")["address"], 1_000_000)
    # The key in the example of a sweep has this address.
    run.network.faucet(RECIPIENT, 1_000_000)
    stamp = run.call("createStamp")["receipts"][0]
    run.call("createStore", run.api.example("createStore") | {"wait": "pending"})
    run.mine()
    run.call("writeRecords", run.api.example("writeRecords") | {"wait": "pending"})
    run.mine()
    run.call("setWriters", {"add": [RECIPIENT], "wait": "pending"})
    for name in "contractStatus", "spendContract", "sweepKeys":
        run.call(name)
    run.call("verifyStamp", stamp)
    run.mine()
    audit = run.api.example("proveReserves")
    run.call("verifyReserves", audit | {"proof": run.call("proveReserves")["proof"]})
    # This needs Taproot coins, which the wallet lacks.
    run.call("provePrivateReserves", status=422)
    run.call("verifyPrivateReserves")


def validator_key(run: Run, name: str) -> dict[str, str]:
    created = run.person.run("synod-validator", "key", "new", "--passphrase-file", "password", "--data", name, "--node", run.network.node())
    return dict(line.split(maxsplit=1) for line in created.splitlines())


def validators(run: Run) -> list[str]:
    return [it["delegate"] for it in Api("node", run.network.endpoints["nodes"][0])("listValidators")["validators"][:2]]


def stake(run: Run) -> None:
    for number in range(1 if run.is_counting else STAKE_ROUNDS):
        stake_round(run, validator_key(run, f"key-{number}"))


def stake_round(run: Run, key: dict[str, str]) -> None:
    first, second = validators(run)
    for name, body in [
        ("bondStake", {"delegate": key["key"], "anchor": key["anchor"], "amount_sat": 10 * COIN}),
        ("renewStake", {"commission_percent": 5}),
        ("delegateStake", {"delegate": second, "amount_sat": 10 * COIN}),
        ("redelegateStake", {"from": second, "delegate": first}),
    ]:
        run.call(name, body)
        run.mine()
    for psbt in run.call("createStakePsbts", {"unbond": {"delegate": first}})["psbts"]:
        run.prepare("releasePsbt", payment=run.prepare("getPayment", txid=psbt["txid"])["payment"])
    run.call("unbondStake", {"delegate": first})
    run.prepare("unbondStake", {"delegate": key["delegate"]})
    run.mine(UNBONDING_BLOCKS + 1)
    run.call("withdrawStake")
    run.call("getStake")
    run.mine()


def subscriptions(run: Run) -> None:
    # The service itself is the receiver, and refuses each message.
    webhook = {"id": run.call("addWalletWebhook", {"url": f"{run.api.url}/receiver", "topics": ["payment"]}, whole=True)["id"]}
    run.call("createPayment", payment(), case="with a webhook")
    run.call("listWalletWebhooks")
    run.call("testWalletWebhook", **webhook)
    wait_for("a delivery", lambda: run.prepare("listWalletWebhookDeliveries", **webhook)["items"])
    oldest = run.call("listWalletWebhookDeliveries", **webhook)["items"][-1]
    for name in "skipWalletWebhookDelivery", "resendWalletWebhookDelivery":
        run.call(name, sequence=oldest["sequence"], **webhook)
    run.call("removeWalletWebhook", whole=True, **webhook)
    run.subscribe("streamWalletEvents", whole=True)
    run.mine()


def restore(run: Run) -> None:
    """The wallet lacks a payment that a copy has made, as after a restore."""
    run.stop()
    shutil.copytree(run.folder / "hot", run.folder / "original")
    lost = payment(address_of(payee(-1)))
    txid = run.person.json("--dir", "original", "send", address_of(payee(-1)), "60000sat", "--yes")["txid"]
    run.mine()
    run.start()
    run.call("configurePayouts", {}, case="restored", whole=True, restored=True)
    assert run.call("createPayment", lost, case="lost, repeated", key="lost", restored=True)["txid"] == txid
    run.call("createPayment", payment(OLD_PAYEE, PAYMENT_SAT), case="stored, repeated", key=OLD_KEY, restored=True)
    run.prepare("createAddress", {"min_index": 0})
    steps = run.call("getReconciliation")["steps"]
    run.call("reconcileWallet", {"confirm_tokens": [it["subject"] for it in steps if it["kind"] == "token"], "waive_move": True})
    run.call("createPayment", payment(address_of(payee(-2))), case="unpaid, repeated", key="unpaid", restored=True)
    run.call("createPayout", case="restored", key="payout")
    run.call("configurePayouts", {}, case="reconciled", reconciled=True)
    # The queue would otherwise pay in the middle of a later request.
    run.prepare("flushPayouts")
    run.mine()


def whole_history(run: Run) -> None:
    statement = run.call("getStatement", whole=True)
    total = run.prepare("getBalance")["total_sat"]
    assert sum(it["balance_change_sat"] for it in statement["rows"]) == statement["closing"]["balance_sat"] == total
    run.call("exportHistory", whole=True)
    run.call("exportHistory", case="statement", whole=True, statement=True)
    run.call("exportLabels", whole=True)
    run.call("uploadWalletBackup", run.call("downloadWalletBackup", whole=True), whole=True, name="uploaded")
    run.prepare("deleteWallet", name="uploaded")
    backup = run.call("backUpWallet", whole=True)["backup"]
    run.call("restoreWallet", {"backup": backup, "passphrase": PASSPHRASE}, whole=True, name="copy")
    # A wallet is opened again under its new name.
    run.call("renameWallet", {"name": "renamed"}, whole=True, name="copy")
    run.call("deleteWallet", name="renamed")
    run.call("listWalletTransactions", whole=True, **PAGE)
    run.call("rescanWallet", whole=True)
    run.prepare("getBalance")


def as_test_wallet(run: Run) -> None:
    """The routes behind JSON-RPC accept only a test wallet, so one gets the same keys and database."""
    run.stop()
    directory = run.folder / "hot"
    for file in directory.glob(f"{NAME}.sqlite*"):
        shutil.copy(file, directory / file.name.replace(NAME, "aged"))
    as_disk_snapshot(directory)
    (directory / "aged.test.json").touch(0o600)
    (directory / "aged.test.json").write_text(json.dumps({"alias": "aged", "type": "wpkh", "seed_words": SEED_WORDS}))
    run.start()
    for name in "createTestWallet", "listTestWallets", "unloadTestWallet":
        run.call(name)
    run.call("loadTestWallet", {"alias": "aged"}, whole=True)
    run.name = "aged"
    for name in "getTestWalletKeys", "readTestWalletJournal", "appendTestWalletJournal":
        run.call(name)
    run.call("syncTestWallet", labels=SOMEBODY)
    run.call("sendWalletTransaction")
    raw = run.call("signWalletTransaction", {"raw": run.call("fundWalletTransaction")["raw"]})["raw"]
    txid = Api("node", run.network.endpoints["nodes"][0])("testTransaction", raw)["txid"]
    run.call("broadcastTestWalletTransaction", {"raw": raw, "unspent_inputs": []}, txid=txid)
    run.call("addTestWalletSiblings")
    run.name = NAME


RECIPES = [reads, accounts, addresses_and_labels, payments, signatures, payouts, other_wallets, contracts_and_proofs, stake]
RECIPES += [subscriptions, restore, whole_history, as_test_wallet]


def run_routes(run: Run) -> None:
    """Measures every route, and fails for one that has no recipe."""
    run.start()
    for recipe in RECIPES:
        recipe(run)
    missing = set(run.api.operations) - {it.subject for it in run.costs.values()} - set(NOT_RUN)
    assert not missing, f"these routes have no recipe; add one to old_wallet/routes.py: {sorted(missing)}"
