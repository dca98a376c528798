"""A restore that is open at each step, and one of each origin: for test_released_restores.py."""

import shutil
from pathlib import Path
from typing import Any

from synod_client import Wallet

from network import Network, Person
from release_data.recording import kept_network, only, save
from release_data.wallet_service import MANUAL
from released import PASSWORD
from released_shops import Shops, order
from test_released_restores import KEYLESS_SAT, ORIGINS, PAYMENTS, PAYOUTS, Operator, state


def open_shop(network: Network, shops: Shops, name: str) -> dict[str, Any]:
    """Leaves two tokens, two queued payouts and a frozen coin."""
    shops.create(name)
    wallet = shops.wallet(name)
    wallet.configure_payouts(paused=True, fee_rate=2)
    for _ in range(3):
        network.faucet(wallet.new_address(), 1_000_000)
    network.control.mine()
    frozen, reserved, _ = (it["outpoint"] for it in wallet.coins())
    wallet.call("POST", "/coins/freeze", {"coins": [frozen]})
    tokens = {it: only(wallet.call("POST", "/tokens", {"scope": "spend"}), "id", "token") for it in ("valid", "revoked")}
    refunded, _ = (order(wallet, "/payouts", key, PAYOUTS[key])["id"] for key in ("refunded", "batched"))
    return {"frozen": frozen, "reserved": reserved, "tokens": tokens, "refunded": refunded, "txids": {}}


def go_on(network: Network, wallet: Wallet, facts: dict[str, Any]) -> None:
    """Does what the copy does not learn."""
    # A conflict with the abandoned payment would settle its step.
    wallet.call("POST", "/coins/freeze", {"coins": [facts["reserved"]]})
    wallet.call("DELETE", f"/tokens/{facts['tokens']['revoked']['id']}")
    wallet.cancel_payout(facts["refunded"])
    wallet.new_address("customer 7")
    order(wallet, "/payouts", "later", PAYOUTS["later"])
    facts["txids"]["batch"] = wallet.flush_payouts()["payment"]["txid"]
    for name, key, amount_sat in ("paid", "paid", PAYMENTS["paid"]), ("keyless", None, KEYLESS_SAT):
        network.control.mine()
        facts["txids"][name] = order(wallet, "/payments", key, amount_sat)["txid"]
    order(wallet, "/payouts", "owed-payout", PAYOUTS["owed-payout"])


def pay_once(network: Network, shops: Shops, name: str) -> dict[str, str]:
    words, wallet = shops.create(name)["seed_words"], shops.wallet(name)
    network.faucet(wallet.new_address(), 1_000_000)
    network.control.mine()
    txid = order(wallet, "/payments", "paid", PAYMENTS["paid"])["txid"]
    network.control.mine()
    wallet.balance()
    return {"words": words, "txid": txid}


def use_old_machine(folder: Path, network: Network) -> dict[str, Any]:
    """Leaves a copy of the wallet directory in its place, and a backup beside it."""
    with Shops(folder, network) as shops:
        facts: dict[str, Any] = {name: open_shop(network, shops, name) for name in Operator.STEPS}
        facts["files"] = pay_once(network, shops, "files")
        network.control.set_node("node-1", "stopped")
        for name in Operator.STEPS:
            fields = {"from": [facts[name]["reserved"]], "fee_rate_sat_vb": 2}
            facts[name]["txids"]["abandoned"] = order(shops.wallet(name), "/payments", "abandoned", PAYMENTS["abandoned"], **fields)["txid"]
    shutil.copytree(folder / "hot", folder / "copy")
    person = Person(folder, network, PASSWORD)
    for name in Operator.STEPS:
        person.hot("-w", name, "--offline", "tx", "drop", facts[name]["txids"]["abandoned"], "--yes")
    network.control.set_node("node-1", "running")
    with Shops(folder, network) as shops:
        for name in Operator.STEPS:
            go_on(network, shops.unlocked(name), facts[name])
        facts |= {name: pay_once(network, shops, name) for name in ("backup", "words", "unsynced-words")}
        shops.wallet("backup").download_backup(folder / "backup", PASSWORD)
    network.control.mine(10)
    shutil.rmtree(folder / "hot")
    (folder / "copy").rename(folder / "hot")
    return facts


def restores(folder: Path) -> None:
    with kept_network(folder / "net", *MANUAL) as network:
        facts = use_old_machine(folder, network)
        with Shops(folder, network) as shops:
            shops.wallet("backup").upload_backup(folder / "backup", PASSWORD)
            shops.create("words", seed_words=facts["words"]["words"], type="wpkh")
            facts["declared"] = pay_once(network, shops, "declared")
            shops.wallet("declared").call("PUT", "/payout-queue?restored=true")
            # From the last step back, so that only one block follows the move of the wallet `wait`.
            for done, name in reversed(list(enumerate(Operator.STEPS))):
                Operator(network, shops.unlocked(name), facts[name]).take(Operator.STEPS[:done])
            for name in {*Operator.STEPS, *ORIGINS} - {"unsynced-words"}:
                facts[name]["state"] = state(shops.wallet(name))
        assert [facts[name]["state"]["steps"][0][0] for name in Operator.STEPS] == list(Operator.STEPS)
        unsynced = facts["unsynced-words"]
        (folder / "seed").touch(0o600)
        (folder / "seed").write_text(unsynced["words"])
        Person(folder, network, PASSWORD).hot("create", "unsynced-words", "--recover", "--seed-file=seed", "--type=wpkh", "--offline")
        # What its first sync will show.
        unsynced["state"] = {"steps": [["addresses", None], ["move", None], ["spend", unsynced["txid"]]], "payouts": []}
    save(folder, "facts.json", facts)
