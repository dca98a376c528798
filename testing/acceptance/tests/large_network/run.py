"""Runs the reads on a copy of a network, and records what each costs."""

import contextlib
import json
import multiprocessing
import shutil
import statistics
import threading
import time
from collections.abc import Iterator
from dataclasses import dataclass
from multiprocessing.synchronize import Event
from pathlib import Path

import psutil
from network import PATIENCE_S, Process, free_port, get, program, wait_for
from old_wallet.history import Coin, sign
from old_wallet.run import cpu_s, proc
from postgres_servers import Postgres

from .history import FEE_SAT, WALLET, payee, shown, start
from .reads import LOOKUPS, Catalog, Read
from .services import CLIENTS, OK, Client, Http, Reply, Rpc

CALLERS, CROWD_S, LOOKUPS_PER_BLOCK = 16, 1.5, 20
# A read that takes longer is not repeated.
LONG_S = 0.1
# A service that uses less than this share of a core for this long has nothing to do.
IDLE_SHARE, IDLE_S = 0.1, 0.003
# The wait after a response, and the least cost that is reported.
SETTLE_S, MIN_S = 0.001, 0.00005


@dataclass
class Cost:
    """The CPU time of a read: its first call since the start, its first after a payment, and a later one."""

    status: int
    size: int
    first_s: float
    changed_s: float
    again_s: float
    peak_mb: float


@dataclass
class Crowd:
    """The elapsed times of a lookup, and of storing and indexing a block, beside many callers of a read."""

    lookup_s: float
    block_s: float


class Run:
    """The explorer is a process of its own, so that its cost can be told from the node's."""

    def __init__(self, stack: contextlib.ExitStack, history: Path, folder: Path, has_postgres: bool = False) -> None:
        shutil.copytree(history, folder)
        self.names = json.loads((folder / "names.json").read_text())
        self.network = start(folder, history.name.split("-")[0])
        stack.callback(self.network.stop)
        self.database = Postgres(stack) if has_postgres else None
        listen, esplora, electrum = (f"127.0.0.1:{free_port()}" for _ in range(3))
        self.endpoints = {
            "node": self.network.endpoints["nodes"][0],
            "rpc": self.network.endpoints["rpc"],
            "explorer": {"url": f"http://{listen}"},
            "electrum": {"url": f"tcp://{electrum}"},
        }
        self.command = [program("synod-explorer"), "--data", str(folder / "index"), "--node", self.network.node()]
        self.command += ["--listen", listen, "--esplora-listen", esplora, "--electrum-listen", electrum]
        self.command += ["--database", self.database.url()] if self.database else []
        self.explorer = Process(self.command, folder / "explorer.log")
        stack.callback(lambda: self.explorer.stop())
        self.wait_for_index()
        self.endpoints["explorer"]["token"] = (folder / "index/token").read_text().strip()
        self.indexing_s = sum(map(cpu_s, self.processes("explorer")))
        self.explorer.stop()
        self.explorer = Process(self.command, folder / "explorer.log")
        self.wait_for_index()
        self.fee_sat = FEE_SAT

    def wait_for_index(self) -> None:
        url, node = self.endpoints["explorer"]["url"], self.network.node()
        tip, count = get(f"{node}/v1/chain").json["height"], get(f"{node}/v1/mempool").json["transactions"]

        def is_indexed() -> bool:
            assert self.explorer.child.poll() is None, Path(self.explorer.log.name).read_text()
            return get(f"{url}/api/blocks/tip/height").text == str(tip)

        wait_for("the index", is_indexed, 10 * PATIENCE_S)
        wait_for("the mempool", lambda: get(f"{url}/api/mempool").json["count"] == count)

    def processes(self, interface: str) -> list[int]:
        if interface in ("node", "rpc"):
            return [self.network.process.child.pid]
        database = psutil.Process(self.database.child.pid).children() if self.database else []
        return [self.explorer.child.pid, *(it.pid for it in database)]

    @contextlib.contextmanager
    def client(self, interface: str) -> Iterator[Client]:
        with contextlib.closing(CLIENTS[interface](self.endpoints[interface])) as client:
            yield client

    def reads(self) -> list[Read]:
        rpc, wallets = Rpc(self.endpoints["rpc"]), Http(self.network.endpoints["wallet"])
        if WALLET not in rpc.result("listwallets"):
            rpc.result("loadwallet", WALLET)
        key = wallets.json("/v1/wallets/shop")["external_descriptor"].split("]")[1].split("/")[0]
        # It would replace every payment of `pay`.
        names = self.names | {"wallet": key, "raw": self.payment(self.names["spare"][1] // 2)[0].hex()}
        return Catalog(names, Http(self.endpoints["node"]), Http(self.endpoints["explorer"]), rpc).all()

    def payment(self, fee_sat: int) -> tuple[bytes, bytes]:
        point, sat = self.names["spare"]
        return sign([Coin(bytes.fromhex(point), sat, None)], [(sat - fee_sat, payee(0))])

    def pay(self) -> None:
        """Changes the mempool without growing it: each payment replaces the last."""
        self.fee_sat += 200
        raw, txid = self.payment(self.fee_sat)
        with self.client("node") as node:
            assert node.send("/v1/transactions", raw.hex()).status < 300
        self.poll(f"/api/tx/{shown(txid)}/hex")

    def add_block(self) -> None:
        """Under `pow` the block is empty, so that the mempool stays as it is."""
        with contextlib.closing(Http(self.endpoints["node"])) as node:
            if self.network.endpoints["engine"] == "pow":
                node.json("/dev/v1/blocks", {"payout_script": "51", "transactions": []})
            else:
                self.network.control.mine(1)
            self.poll(f"/api/block-height/{node.json('/v1/chain')['height']}")

    def poll(self, target: str) -> None:
        deadline = time.monotonic() + PATIENCE_S
        with self.client("explorer") as explorer:
            while explorer.send(target).status != OK:
                assert time.monotonic() < deadline, f"the explorer lacks {target}"
                time.sleep(0.001)

    def clocks(self, interface: str) -> dict[int, float]:
        found = {}
        for pid in self.processes(interface):
            # PostgreSQL has a process for each connection.
            with contextlib.suppress(OSError):
                found[pid] = cpu_s(pid)
        return found

    def used_since(self, interface: str, before: dict[int, float]) -> float:
        return sum(now - before.get(pid, 0) for pid, now in self.clocks(interface).items())

    def timed(self, client: Client, read: Read) -> tuple[float, Reply]:
        for _ in range(int(1 / IDLE_S)):
            before = self.clocks(read.interface)
            time.sleep(IDLE_S)
            if self.used_since(read.interface, before) < IDLE_S * IDLE_SHARE:
                break
        before = self.clocks(read.interface)
        reply = client.send(read.target, read.body)
        # Linux adds the time of a running thread to the clock only at its next tick, or when it sleeps.
        time.sleep(SETTLE_S)
        return max(self.used_since(read.interface, before), MIN_S), reply

    def measure(self, read: Read) -> Cost:
        pid = self.processes(read.interface)[0]
        Path(f"/proc/{pid}/clear_refs").write_text("5")
        memory = proc(pid, "status", "VmRSS")
        with self.client(read.interface) as client:
            client.send(LOOKUPS[read.interface].target, LOOKUPS[read.interface].body)
            first_s, reply = self.timed(client, read)
            peak_mb = max(proc(pid, "status", "VmHWM") - memory, 0) / 1024
            self.pay()
            # A slow read with a short response may have filled a cache.
            is_download = first_s > 10 * LONG_S and len(reply.body) > 1 << 20
            changed_s = first_s if is_download else self.timed(client, read)[0]
            again_s = changed_s if changed_s > LONG_S else min(self.timed(client, read)[0] for _ in range(2))
        return Cost(reply.status, len(reply.body), first_s, changed_s, again_s, peak_mb)

    def observe(self, interface: str) -> Crowd:
        """Adds blocks and makes lookups for a while, all of which must succeed."""
        lookup, lookups, blocks, end = LOOKUPS[interface], [], [], time.monotonic() + CROWD_S
        with self.client(interface) as client:
            while time.monotonic() < end:
                started = time.monotonic()
                self.add_block()
                blocks.append(time.monotonic() - started)
                for _ in range(LOOKUPS_PER_BLOCK):
                    started = time.monotonic()
                    assert client.send(lookup.target, lookup.body).status == OK
                    lookups.append(time.monotonic() - started)
                    if time.monotonic() > end:
                        break
        return Crowd(statistics.median(lookups), statistics.median(blocks))

    def beside_callers(self, read: Read) -> Crowd:
        """The callers are another process, so that they do not hold up this interpreter."""
        context = multiprocessing.get_context("fork")
        have_begun = context.Event()
        callers = context.Process(target=self.call_in_threads, args=(read, have_begun))
        callers.start()
        try:
            assert have_begun.wait(PATIENCE_S)
            return self.observe(read.interface)
        finally:
            callers.kill()
            callers.join()
            # What the callers have left running ends before the next measurement.
            with self.client(read.interface) as client:
                self.timed(client, read)

    def call_in_threads(self, read: Read, have_begun: Event) -> None:
        def call() -> None:
            with self.client(read.interface) as client:
                while True:
                    client.send(read.target, read.body)

        threads = [threading.Thread(target=call) for _ in range(CALLERS)]
        for thread in threads:
            thread.start()
        have_begun.set()
        for thread in threads:
            thread.join()
