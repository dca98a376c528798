"""Records, proofs, a backup, a webhook, a Raft snapshot and a bitcoind directory: for test_released_features.py."""

import functools
import shutil
from pathlib import Path

from network import SOMEBODY, Person, Process, bearer, free_port, post
from release_data.recording import absent_receiver, fund, kept_network, only, save
from released import PASSWORD


def bitcoind(person: Person) -> list[str]:
    """Leaves a chain, a wallet and an unconfirmed payment; returns the tip, the mempool and the balance."""
    programs, data = person.folder / "bin", person.folder / "core"
    data.mkdir()
    person.run("synod", "compat", "link", programs)
    options = ["-regtest", f"-datadir={data}", f"-rpcport={free_port()}"]
    call = functools.partial(person.run, programs / "bitcoin-cli", *options, "-rpcwait")
    daemon = Process([programs / "bitcoind", *options, "-listen=0", "-fallbackfee=0.0001"], person.folder / "bitcoind.log")
    try:
        call("createwallet", "w")
        call("generatetoaddress", "101", call("getnewaddress").strip())
        call("sendtoaddress", SOMEBODY, "2")
        return [call(method) for method in ("getbestblockhash", "getrawmempool", "getbalance")]
    finally:
        assert daemon.stop() == 0
        shutil.rmtree(programs)


def features(folder: Path) -> None:
    save(folder, "sale.txt", "Twelve crates, delivered on Monday.")
    with kept_network(folder / "net", "--engine", "raft", "--wallet", "shop=1btc") as network:
        person = Person(folder, network, PASSWORD)
        ana = functools.partial(person.hot, "-w", "ana", "--yes")
        person.hot("create", "ana")
        network.control.wait(txid=fund(network, person, "ana"))
        subscription = {"url": absent_receiver(), "address": SOMEBODY, "format": "events"}
        webhook = post(f"{network.pages}/v1/webhooks", subscription, headers=bearer(network.endpoints["control"]["token"])).json
        payment = network.control.wallet("shop").pay(SOMEBODY, 50_000, label="order 1", idempotency_key="order-1")
        ana("record", "create", "cargo", "--wait", "final")
        for value in "loaded", "geöffnet, 已开":
            ana("record", "put", "cargo", "box/1", value, "--wait", "final")
        ana("record", "get", "cargo", "box/1", "--proof", "files/record.json")
        versions = [entry["version"] for entry in person.json("-w", "ana", "record", "history", "cargo", "box/1")]
        ana("stamp", "files/sale.txt")
        ana("stamp", "verify", "files/sale.txt", "--wait")
        ana("reserves", "sign", "audit-1", "-o", "files/audit.proof")
        ana("backup", "-o", "files/ana.backup")
        network.control.save_snapshot("kept")
    (folder / "hot").rename(folder / "wallets")
    save(folder, "facts.txt", value, *versions, payment, [only(webhook, "id", "address")], *bitcoind(person))
