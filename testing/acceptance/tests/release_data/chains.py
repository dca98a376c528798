"""A network of each engine with command-line wallets, and cold wallets: for test_releases.py."""

import json
from pathlib import Path
from types import SimpleNamespace

from network import SOMEBODY, Network, Person
from release_data.recording import fund, kept_network
from released import PASSWORD
from test_releases import KINDS, MEMBER_ENGINES

ENGINES = ("pow", "pos", "dpos", *MEMBER_ENGINES)


def settle(network: Network, *txids: str) -> None:
    """Waits for finality where the engine has it, so that the recorded states cannot change later."""
    for txid in txids:
        network.control.wait(txid=txid)
    if network.endpoints["engine"] != "pow":
        network.control.wait(final=True)


def use_keeper(network: Network, person: Person) -> dict:
    """Leaves a funded contract, a used request id, and a frozen coin with a label."""
    for role in "hot", "recovery":
        (person.folder / f"{role}.key").write_text(person.hot("-w", "keeper", "contract", "key"))
    keys, vault = ["--key", "hot=hot.key", "--key", "recovery=recovery.key"], "hot/vault.contract.json"
    person.hot("-w", "keeper", "contract", "compile", "--template", "vault", *keys, "--delay", "1000", "-o", vault)
    person.hot("-w", "keeper", "contract", "fund", vault, "0.02btc", "--yes")
    request = {"id": "invoice-12", "to": f"{SOMEBODY}:70000sat"}
    request["txid"] = person.json("-w", "keeper", "send", "--to", request["to"], "--request-id", request["id"], "--yes")["txid"]
    settle(network, request["txid"])
    [coin] = person.json("-w", "keeper", "utxo", "list")
    person.hot("-w", "keeper", "utxo", "freeze", coin["outpoint"])
    person.hot("-w", "keeper", "label", "set", coin["outpoint"], "réserve, 储备")
    reports = {"balance": ["balance"], "coins": ["utxo", "list"], "labels": ["label", "list"]}
    return {"request": request} | {name: {"data": person.json("-w", "keeper", *command)} for name, command in reports.items()}


def chain(engine: str, folder: Path) -> dict:
    facts = {}
    with kept_network(folder / engine, "--engine", engine) as network:
        person = Person(folder, network, PASSWORD)
        wallets = {"alice": "wpkh", "tap": "tr", "keeper": "wpkh"}
        for name, kind in wallets.items():
            person.hot("create", name, "--type", kind)
        settle(network, *(fund(network, person, name) for name in wallets))
        payee = person.hot("-w", "tap", "address", "new").strip()
        payment = person.json("-w", "alice", "send", "--to", f"{payee}:0.07btc", "--label", "lunch", "--yes")["txid"]
        facts[f"{engine}-keeper"] = use_keeper(network, person)
        settle(network, payment)
        facts[engine] = {name: person.json("-w", name, "balance") for name in ("alice", "tap")}
        facts[engine]["alice_history"] = person.json("-w", "alice", "history")
        if engine == "pow":
            network.control.save_snapshot("kept")
    (folder / "hot").rename(folder / f"{engine}-wallets")
    return facts


def cold_wallets(folder: Path) -> dict:
    home = folder / "cold"
    home.mkdir()
    (home / "words").touch(0o600)
    (home / "words").write_text("zoo " * 11 + "wrong\n")
    person, addresses = Person(home, SimpleNamespace(api=""), PASSWORD), []
    for kind in KINDS:
        person.cold("create", f"v-{kind}", "--type", kind, "--recover", "--seed-file", "words")
        person.cold("-w", f"v-{kind}", "export", "watch-only", "-o", f"{kind}.watch.json")
        addresses.append(json.loads(person.cold("-w", f"v-{kind}", "address", "list", "--json")))
    return {"cold": addresses}
