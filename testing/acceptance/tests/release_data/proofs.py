"""Proofs of payments beside their chain specs: for test_released_proofs.py."""

import functools
import shutil
from pathlib import Path

from network import SOMEBODY, Person
from release_data.recording import kept_network


def proofs(folder: Path) -> None:
    (folder / "files").mkdir()
    for engine in "bft", "raft", "paxos", "pow":
        with kept_network(folder / engine, "--engine", engine, "--wallet", "alice=1btc") as network:
            alice = functools.partial(Person(folder, network).run, "synod", "wallet", "--data", "data", "-w", "alice")
            txid = network.control.wallet("alice").pay(SOMEBODY, 10_000_000)
            network.control.wait(txid=txid)
            alice("tx", "proof", txid, "-o", f"files/{engine}.json")
        shutil.copy(folder / engine / "network.toml", folder / f"files/{engine}.toml")
        shutil.rmtree(folder / engine)
