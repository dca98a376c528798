"""Builds a network and a wallet with many payments, deposits and labelled addresses.

Paying through the service is too slow for that. The transactions are signed here and sent to the node, the wallet's database gets the
rows that its requests would have left, and a sync finds the rest.
"""

import contextlib
import hashlib
import http.client
import json
import os
import shutil
import sqlite3
import struct
import subprocess
import time
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

import coincurve
from api_scenario import UNBONDING_BLOCKS
from edited_spec import network_with
from embit import bip32, bip39, hashes, networks, script
from network import Network, Process, bearer, free_port, get, post, program, wait_for

NAME = "shop"
# The wallet of the examples in the OpenAPI document.
SEED_WORDS = " ".join(["abandon"] * 11 + ["about"])
PASSPHRASE = "correct horse battery staple"
NETWORK_OPTIONS = ("--engine", "pos", "--mine", "manual", "--seed", "1", "--nodes", "1", "--validators", "2", "--epoch-slots", "3")
# Each lane has one deposit and one payment in each block. The wallet keeps one coin per lane, whatever its age.
LANES = 50
LANE_SAT, DEPOSIT_SAT, PAYMENT_SAT, FEE_SAT = 100_000_000, 50_000, 49_000, 1_000
# The customers' coins need no signature.
OP_TRUE = b"\x51"
CUSTOMERS = b"\x00\x20" + hashlib.sha256(OP_TRUE).digest()
SEQUENCE = struct.pack("<I", 0xFFFFFFFD)
FIRST_SYNC = "first-sync-seconds"
VERSION, LOCK_TIME = struct.pack("<I", 2), bytes(4)


@dataclass(frozen=True)
class Coin:
    outpoint: bytes
    sat: int
    key: coincurve.PrivateKey | None


class Keychain:
    """The receiving (0) or change (1) keys of the wallet, by BIP32."""

    def __init__(self, number: int) -> None:
        self.parent = bip32.HDKey.from_seed(bip39.mnemonic_to_seed(SEED_WORDS)).derive(f"m/84h/1h/0h/{number}")

    def key(self, index: int) -> coincurve.PrivateKey:
        return coincurve.PrivateKey(self.parent.child(index).key.secret)


def sha256d(data: bytes) -> bytes:
    return hashlib.sha256(hashlib.sha256(data).digest()).digest()


def sized(data: bytes) -> bytes:
    return bytes([len(data)]) + data


def script_of(key: coincurve.PrivateKey | None) -> bytes:
    return b"\x00\x14" + hashes.hash160(key.public_key.format()) if key else CUSTOMERS


def address_of(output_script: bytes) -> str:
    return str(script.Script(output_script).address(networks.NETWORKS["regtest"]))


def payee(number: int) -> bytes:
    """Returns the script that a payment pays."""
    return b"\x00\x14" + hashes.hash160(str(number).encode())


def sign(coins: list[Coin], outputs: list[tuple[int, bytes]]) -> tuple[bytes, bytes]:
    """Returns a transaction and its id, in the byte order of outpoints (BIP143, BIP144)."""
    paid = b"".join(struct.pack("<Q", sat) + sized(to) for sat, to in outputs)
    body = bytes([len(coins)]) + b"".join(it.outpoint + b"\x00" + SEQUENCE for it in coins) + bytes([len(outputs)]) + paid
    head = VERSION + sha256d(b"".join(it.outpoint for it in coins)) + sha256d(SEQUENCE * len(coins))
    tail = SEQUENCE + sha256d(paid) + LOCK_TIME + struct.pack("<I", 1)
    witnesses = b""
    for coin in coins:
        items = [OP_TRUE]
        if coin.key:
            code = b"\x76\xa9" + script_of(coin.key)[1:] + b"\x88\xac"
            digest = sha256d(head + coin.outpoint + sized(code) + struct.pack("<Q", coin.sat) + tail)
            items = [coin.key.sign(digest, hasher=None) + b"\x01", coin.key.public_key.format()]
        witnesses += bytes([len(items)]) + b"".join(map(sized, items))
    return VERSION + b"\x00\x01" + body + witnesses + LOCK_TIME, sha256d(VERSION + body + LOCK_TIME)


def outpoint(txid: bytes, vout: int) -> bytes:
    return txid + struct.pack("<I", vout)


class Service:
    """The wallet service as a process of its own, so that its cost can be measured."""

    def __init__(self, folder: Path, explorer: str, *options: str) -> None:
        listen = f"127.0.0.1:{free_port()}"
        self.url, self.log = f"http://{listen}", folder / "wallet.log"
        command = [program("synod-wallet"), "--dir", str(folder / "hot"), "serve", "--explorer", explorer, "--listen", listen, *options]
        self.process = Process(command, self.log)
        wait_for("the wallet service", lambda: get(f"{self.url}/health/live").status == 200)
        self.token = (folder / "hot" / "wallet.token").read_text().strip()


class Chain:
    """Sends transactions to the node over one connection."""

    def __init__(self, network: Network) -> None:
        self.network = network
        self.connection = http.client.HTTPConnection(network.node().removeprefix("http://"))

    def send(self, coins: list[Coin], outputs: list[tuple[int, bytes]]) -> tuple[bytes, bytes]:
        raw, txid = sign(coins, outputs)
        self.connection.request("POST", "/v1/transactions", raw.hex(), {"Content-Type": "text/plain"})
        response = self.connection.getresponse()
        text = response.read()
        assert response.status < 300, text
        return raw, txid

    def mine(self, blocks: int = 1) -> None:
        self.connection.close()
        self.network.control.mine(blocks)

    def fund(self, first: coincurve.PrivateKey, size: int) -> tuple[list[Coin], list[Coin]]:
        """Returns a coin of the customers and one of the wallet for each lane."""
        budget = (size // LANES + 2) * (DEPOSIT_SAT + FEE_SAT)
        total = LANES * (budget + LANE_SAT + FEE_SAT)
        funding = self.network.control.wallet("founder").pay(address_of(CUSTOMERS), total)
        outputs = get(f"{self.network.api}/tx/{funding}").json["vout"]
        coin = Coin(outpoint(bytes.fromhex(funding)[::-1], [it["value"] for it in outputs].index(total)), total, None)
        _, txid = self.send([coin], [(budget, CUSTOMERS)] * LANES + [(LANE_SAT, script_of(first))] * LANES)
        self.mine()
        coins = [Coin(outpoint(txid, vout), *((budget, None) if vout < LANES else (LANE_SAT, first))) for vout in range(2 * LANES)]
        return coins[:LANES], coins[LANES:]


def transact(network: Network, size: int) -> Iterator[tuple[str, bytes, bytes]]:
    """Yields the address of each deposit, and the payment that spends it with its txid."""
    chain, receiving, change = Chain(network), Keychain(0), Keychain(1)
    theirs, ours = chain.fund(receiving.key(0), size)
    for number in range(size):
        lane, key, change_key = number % LANES, receiving.key(number + 1), change.key(number)
        left = theirs[lane].sat - DEPOSIT_SAT - FEE_SAT
        _, deposit = chain.send([theirs[lane]], [(DEPOSIT_SAT, script_of(key)), (left, CUSTOMERS)])
        theirs[lane] = Coin(outpoint(deposit, 1), left, None)
        coins = [ours[lane], Coin(outpoint(deposit, 0), DEPOSIT_SAT, key)]
        raw, txid = chain.send(coins, [(PAYMENT_SAT, payee(number)), (LANE_SAT, script_of(change_key))])
        ours[lane] = Coin(outpoint(txid, 1), LANE_SAT, change_key)
        yield address_of(script_of(key)), raw, txid
        if lane == LANES - 1:
            chain.mine()
    chain.mine(7)


def store_requests(database: sqlite3.Connection, network: Network, size: int) -> None:
    """Stores what `POST /addresses` with a label and `POST /payments` with a key store, and makes the next sync a first one."""
    fingerprint = json.dumps([[], False, False, None, None], separators=(",", ":"))
    for number, (address, raw, txid) in enumerate(transact(network, size)):
        details, now = json.dumps([[address_of(payee(number)), PAYMENT_SAT]], separators=(",", ":")), int(time.time())
        database.execute("INSERT INTO labels VALUES ('addr', ?, ?)", (address, f"customer {number}"))
        request = "INSERT INTO requests (key, kind, details, fingerprint) VALUES (?, 'payment', ?, ?)"
        row = database.execute(request, (f"order-{number}", details, fingerprint)).lastrowid
        payment = "INSERT INTO payments (request, state, txid, raw, created_at, stored_at) VALUES (?, 'broadcast', ?, ?, ?, ?)"
        database.execute(payment, (row, txid, raw, now, now))
    for keychain, last in (0, size), (1, size - 1):
        reveal = "REPLACE INTO revealed SELECT descriptor_id, ? FROM scripts WHERE script = ?"
        assert database.execute(reveal, (last, script_of(Keychain(keychain).key(0)))).rowcount == 1
    # 25 is the gap limit of a wallet whose keys were created here.
    database.executescript(
        "UPDATE wallet SET synced_height = NULL, watched_external = 0, watched_internal = 0; UPDATE gap_limit SET addresses = 25"
    )


def children_cpu_s() -> float:
    times = os.times()
    return times.children_user + times.children_system


def first_sync_s(folder: Path) -> float:
    """Returns the CPU time that the wallet of a history has taken to find and store it."""
    return float((folder / FIRST_SYNC).read_text())


def move_to_a_fork(path: Path) -> None:
    """Makes a wallet believe in a branch that leaves the chain two of its blocks below the checkpoint.

    The network's blocks are final, so it cannot reorganize. To the wallet's next sync this is the same.
    """
    with contextlib.closing(sqlite3.connect(path)) as database:
        (trigger,) = database.execute("SELECT sql FROM sqlite_schema WHERE name = 'block_replaced'").fetchone()
        below = "SELECT height FROM blocks WHERE height < (SELECT height FROM checkpoint) ORDER BY height DESC LIMIT 1 OFFSET 2"
        (fork,) = database.execute(below).fetchone()
        database.executescript(f"""
            DROP TRIGGER block_replaced;
            DELETE FROM anchors WHERE height > {fork} AND block_hash NOT IN (SELECT hash FROM blocks);
            UPDATE blocks SET hash = randomblob(32) WHERE height > {fork};
            UPDATE anchors SET block_hash = (SELECT hash FROM blocks WHERE height = anchors.height) WHERE height > {fork};
            {trigger}
        """)


def build(folder: Path, size: int) -> None:
    """Leaves a stopped network in `data`, and in `hot` a wallet with `size` payments, deposits and addresses."""
    network = network_with(folder, {"unbonding_blocks": UNBONDING_BLOCKS}, *NETWORK_OPTIONS, wallets=["founder=200btc"])
    try:
        service = Service(folder, network.api)
        body = {"name": NAME, "passphrase": PASSPHRASE, "seed_words": SEED_WORDS, "type": "wpkh"}
        created = post(f"{service.url}/v1/wallets", body, headers=bearer(service.token))
        service.process.stop()
        assert created.status == 201, created.text
        path = folder / "hot" / f"{NAME}.sqlite"
        with contextlib.closing(sqlite3.connect(path)) as database:
            store_requests(database, network, size)
        sync = [program("synod-wallet"), "--dir", str(folder / "hot"), "--explorer", network.api, "--wallet", NAME, "sync"]
        started_s = children_cpu_s()
        subprocess.run(sync, check=True, stdout=subprocess.DEVNULL)
        (folder / FIRST_SYNC).write_text(str(children_cpu_s() - started_s))
        with contextlib.closing(sqlite3.connect(path)) as database:
            times = "SELECT block_time, block_time FROM anchors WHERE txid = transactions.txid"
            database.executescript(f"UPDATE transactions SET (first_seen, last_seen) = ({times})")
            assert database.execute("SELECT count(*) FROM checkpoint_transactions").fetchone() == (2 * size + 1,)
            assert database.execute("SELECT count(*) FROM unexplained_spends").fetchone() == (0,)
    finally:
        network.stop()


def kept(root: Path, size: int) -> Path:
    """Returns the folder of a history, which is built unless an earlier run has left it under `root`."""
    folder, unfinished = root / str(size), root / f"{size}.unfinished"
    if not (folder / FIRST_SYNC).exists():
        for old in folder, unfinished:
            shutil.rmtree(old, ignore_errors=True)
        unfinished.mkdir(parents=True)
        build(unfinished, size)
        os.rename(unfinished, folder)
    return folder
