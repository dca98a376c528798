"""Builds a network with many blocks, coins, payments to one address, unconfirmed transactions, records and delegators."""

import hashlib
import json
import shutil
import struct
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from network import SOMEBODY, Network
from old_wallet.history import CUSTOMERS, Coin, address_of, outpoint, payee, sign

from .services import Http, Rpc

# The address that every payment pays, and one that gets a single payment.
BUSY, QUIET = payee(-1), payee(-2)
STORE, KEY, WALLET = "store", "key", "reader"
FEE_SAT, OUTPUT_SAT, SMALL_SAT, COIN_SAT = 2_000, 1_000, 10_000, 100_000_000
PAYMENTS_PER_BLOCK, KEYS_PER_RECORD, OUTPUTS_PER_FAN = 1_000, 10, 200
Output = tuple[int, bytes]


@dataclass(frozen=True)
class Size:
    blocks: int
    payments: int = 0
    unconfirmed: int = 0
    delegators: int = 0


def size_of(engine: str, units: int) -> Size:
    """The small network has 1,000 units, and the large one 100,000. Sealed blocks take longer to make, so there are fewer."""
    if engine == "pow":
        return Size(blocks=units, payments=units, unconfirmed=units // 5)
    return Size(blocks=units // 100, delegators=units // 50 if engine == "dpos" else 0)


def start(folder: Path, engine: str) -> Network:
    options = ["--preset", "regtest", "--max-data-bytes", "1000", "--nodes", "1"] if engine == "pow" else []
    options += ["--nodes", "1"] if engine in ("pos", "dpos") else []
    return Network(folder, "--engine", engine, "--mine", "manual", "--seed", "1", "--wallet", "shop=1btc", *options)


def shown(txid: bytes) -> str:
    return txid[::-1].hex()


def record(kind: int, data: bytes = b"") -> Output:
    payload = b"SYNK\x01" + bytes([kind]) + short(STORE) + data
    return 0, b"\x6a" + (b"\x4c" if len(payload) > 75 else b"") + bytes([len(payload)]) + payload


def short(text: str) -> bytes:
    return bytes([len(text) - 1]) + text.encode()


def put(key: str) -> bytes:
    return b"\x00" + short(key) + b"\x01\x00\x00v"


def parts(count: int, length: int) -> Iterator[range]:
    return (range(first, min(first + length, count)) for first in range(0, count, length))


class Payer:
    """Pays from one coin that needs no signature. The change is the first output."""

    def __init__(self, network: Network, sat: int) -> None:
        self.network, self.node = network, Http(network.endpoints["nodes"][0])
        # The faucet's own route pays at most 10 coins.
        rpc = Rpc(network.endpoints["rpc"])
        rpc.result("loadwallet", "faucet")
        txid = rpc.result("sendtoaddress", address_of(CUSTOMERS), sat / COIN_SAT)
        rpc.result("unloadwallet", "faucet")
        network.control.mine(1)
        scripts = [it["scriptpubkey"] for it in Http({"url": network.pages}).json(f"/api/tx/{txid}")["vout"]]
        self.coin = Coin(outpoint(bytes.fromhex(txid)[::-1], scripts.index(CUSTOMERS.hex())), sat, None)

    def pay(self, outputs: list[Output]) -> tuple[bytes, bytes]:
        change = self.coin.sat - sum(sat for sat, _ in outputs) - FEE_SAT - 60 * len(outputs)
        raw, txid = sign([self.coin], [(change, CUSTOMERS), *outputs])
        self.coin = Coin(outpoint(txid, 0), change, None)
        return raw, txid

    def confirm(self, transactions: list[tuple[bytes, bytes]]) -> None:
        if self.network.endpoints["engine"] == "pow":
            self.node.json("/dev/v1/blocks", {"payout_script": "51", "transactions": [raw.hex() for raw, _ in transactions]})
            return
        for raw, _ in transactions:
            self.node.json("/v1/transactions", raw.hex())
            self.network.control.mine(1)

    def coins(self, count: int, sat: int) -> list[Coin]:
        """Returns confirmed coins that need no signature."""
        fans = [(self.pay([(sat, CUSTOMERS)] * len(part)), len(part)) for part in parts(count, OUTPUTS_PER_FAN)]
        self.confirm([fan for fan, _ in fans])
        return [Coin(outpoint(txid, 1 + index), sat, None) for (_, txid), length in fans for index in range(length)]


def add_payments(payer: Payer, count: int) -> None:
    """Each payment leaves three coins, and ten payments come with ten new records."""
    for part in parts(count, PAYMENTS_PER_BLOCK):
        payments = [payer.pay([(OUTPUT_SAT, it) for it in (BUSY, payee(2 * n), payee(2 * n + 1))]) for n in part]
        keys = [[KEY, *(f"k{n + it}" for it in range(KEYS_PER_RECORD))] for n in part[::KEYS_PER_RECORD]]
        payer.confirm(payments + [payer.pay([record(3, b"".join(map(put, it)))]) for it in keys])


def add_delegators(payer: Payer, count: int, delegate: str) -> None:
    for part in parts(count, OUTPUTS_PER_FAN):
        votes = [(COIN_SAT, b"\x52\x28" + owner_of(n) + bytes.fromhex(delegate)) for n in part]
        # A stake output at index 1 would be a registration.
        payer.confirm([payer.pay([(OUTPUT_SAT, payee(0)), *votes])])


def owner_of(number: int) -> bytes:
    return hashlib.sha256(struct.pack("<I", number)).digest()[:20]


def fill_mempool(payer: Payer, coins: list[Coin]) -> str:
    """Returns the id of the last transaction. Fee rates differ, and a tenth pay the busy address."""
    for n, coin in enumerate(coins):
        raw, txid = sign([coin], [(coin.sat - 200 - n * 7 % FEE_SAT, payee(n) if n % 10 else BUSY)])
        payer.node.json("/v1/transactions", raw.hex())
    return shown(txid)


def fill(network: Network, size: Size) -> dict[str, Any]:
    """Returns the names of what the reads ask for."""
    rpc, explorer = Rpc(network.endpoints["rpc"]), Http({"url": network.pages})
    network.control.mine(100 if size.delegators else 1)
    payer = Payer(network, (10 + size.delegators) * COIN_SAT)
    rpc.result("createwallet", WALLET)
    own = rpc.result("getnewaddress", "customer")
    received = network.faucet(own, COIN_SAT)
    paid = payer.pay([(OUTPUT_SAT, QUIET), (OUTPUT_SAT, BUSY)])
    written = [payer.pay([record(1)]), payer.pay([record(3, put(KEY))])]
    payer.confirm([paid, *written])
    network.control.mine(1)
    add_payments(payer, size.payments)
    validators = explorer.json("/v1/validators")["validators"] if network.endpoints["engine"] in ("pos", "dpos") else []
    delegate = min((it["delegate"] for it in validators), default="00" * 20)
    add_delegators(payer, size.delegators, delegate)
    # The last block with transactions has the same size in both networks.
    full = payer.node.json("/v1/chain")["height"]
    [spare], coins = payer.coins(1, COIN_SAT // 100), payer.coins(size.unconfirmed + 1, SMALL_SAT)
    for part in parts(size.blocks, 1_000):
        if size.payments:
            # Every sixth block is a second younger, and none may be two hours ahead of the clock.
            network.control.advance_time(len(part))
        network.control.mine(len(part), to=SOMEBODY if size.payments else None)
    return {
        "height": full,
        "txid": shown(paid[1]),
        "write": shown(written[1][1]),
        "unconfirmed": fill_mempool(payer, coins),
        "spare": [spare.outpoint.hex(), spare.sat],
        "delegate": delegate,
        "owner": owner_of(0).hex(),
        "own": own,
        "received": received,
    }


def kept(root: Path, engine: str, units: int) -> Path:
    """Returns the folder of a stopped network, which is built unless an earlier run has left it under `root`."""
    folder, unfinished = root / f"{engine}-{units}", root / f"{engine}-{units}.unfinished"
    if not folder.exists():
        shutil.rmtree(unfinished, ignore_errors=True)
        unfinished.mkdir(parents=True)
        network = start(unfinished, engine)
        try:
            (unfinished / "names.json").write_text(json.dumps(fill(network, size_of(engine, units))))
        finally:
            network.stop()
        unfinished.rename(folder)
    return folder
