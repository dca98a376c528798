"""A network: brought up for a test, or found where it runs."""

from __future__ import annotations

import json
import os
import pathlib
import shutil
import subprocess
import warnings
from types import TracebackType
from typing import TYPE_CHECKING, Any, Dict, Iterable, List, Optional, Type, Union

from .answers import (
    DoubleSpent,
    LoadReport,
    NetworkNode,
    NetworkSnapshot,
    NetworkTime,
    Reached,
    ReplacedBlocks,
    ServiceStatus,
    read,
)
from .control import Control
from .events import EventStream
from .explorer import Explorer
from .remote import as_reached, fetch_endpoints, parse_token, parse_url, service_as_reached
from .service import Service
from .wallet import WALLET_PASSPHRASE, Wallet

if TYPE_CHECKING:
    from .types import Event

# How long services may take to end in order.
STOP_S = 60
# Regtest's rules, and no blocks but those that are asked for.
QUIET = ("--preset", "regtest", "--block-time", "86400s")
# The most that the faucet pays at once.
FAUCET_LIMIT_SAT = 1_000_000_000


def _program() -> str:
    folder = os.environ.get("SYNOD_BIN")
    found = shutil.which("synod", path=folder)
    if found is None:
        place = folder or "the PATH"
        raise FileNotFoundError(f"the program synod is not in {place}; SYNOD_BIN names its folder")
    return found


class Network:
    """Controls a running network. As a context manager it stops one that it has brought up."""

    def __init__(
        self,
        endpoints: Dict[str, Any],
        process: Optional["subprocess.Popen[bytes]"] = None,
        *,
        is_remote: bool = False,
        is_leased: bool = False,
    ):
        #: Where everything answers, and the tokens: the content of `endpoints.json`.
        self.endpoints = endpoints
        self._process, self._is_remote, self._is_leased = process, is_remote, is_leased
        self._control = Control(endpoints["control"]["url"], endpoints["control"]["token"])
        self.explorer = Explorer(endpoints["explorer"]["url"], endpoints["control"]["token"], is_remote=is_remote)

    @classmethod
    def up(cls, folder: Union[str, "os.PathLike[str]"], *options: Union[str, int, "os.PathLike[str]"]) -> "Network":
        """Brings up a network on free ports, with its files in a folder; options are those of `synod up`.

        Without options it has regtest's rules, and blocks come only when asked for. Options replace these defaults,
        unless the first is `--test`. Its log is `up.log` in the folder.
        """
        folder = pathlib.Path(folder)
        folder.mkdir(parents=True, exist_ok=True)
        command = [_program(), "up", "--ci", "--until-input-ends", "--ports", "auto", "--data", str(folder / "data")]
        with open(folder / "up.log", "ab") as log:
            process = subprocess.Popen(
                [*command, *(str(it) if isinstance(it, int) else it for it in options or QUIET)],
                # Its end is noticed, also when this process is killed.
                stdin=subprocess.PIPE,
                stdout=subprocess.PIPE,
                stderr=log,
            )
        assert process.stdout is not None
        try:
            with process.stdout as output:
                line = output.readline()
            if not line:
                process.wait()
                raise RuntimeError(f"no network came up: {(folder / 'up.log').read_text()}")
            return cls(json.loads(line), process)
        except BaseException:
            assert process.stdin is not None
            process.stdin.close()
            process.kill()
            process.wait()
            raise

    @classmethod
    def attach(cls, data: Union[str, "os.PathLike[str]"] = ".synod") -> "Network":
        """Controls the network of a data directory, which goes on afterwards."""
        return cls(json.loads((pathlib.Path(data) / "endpoints.json").read_text()))

    @classmethod
    def connect(cls, url: str, token: str) -> "Network":
        """Controls the network of `synod up --listen` at a URL, which goes on afterwards. Needs no program and no files."""
        return cls(fetch_endpoints(parse_url(url, "the URL"), parse_token(token, "the token"), "the token"), is_remote=True)

    def stop(self) -> None:
        """Stops a network that this value has brought up, and waits for its end."""
        if self._process is None:
            return
        process, self._process = self._process, None
        assert process.stdin is not None
        # A forked child holds the input open, so closing it is not enough.
        process.terminate()
        process.stdin.close()
        try:
            process.wait(STOP_S)
        except subprocess.TimeoutExpired:
            process.kill()
            process.wait()
            raise

    def __getstate__(self) -> Dict[str, Any]:
        # A copy, such as that of a worker process, controls the network but does not own it.
        return {**vars(self), "_process": None}

    def __enter__(self) -> "Network":
        return self

    def __exit__(
        self,
        kind: Optional[Type[BaseException]],
        error: Optional[BaseException],
        trace: Optional[TracebackType],
    ) -> None:
        self.stop()

    def status(self) -> List[ServiceStatus]:
        """All services, and how far they are."""
        return [read(ServiceStatus, it) for it in self._as_reached(self._control.request("GET", "status")["services"])]

    def down(self, delete: bool = False) -> None:
        """Stops any network, also an attached one, and may delete its files. Refuses for the one that tests share."""
        if self._is_leased:
            raise RuntimeError("down() would stop the network of SYNOD_TEST_NETWORK, which other tests need; use Network.up for this test")
        self._control.request("POST", "stop", {"delete": delete})
        self.stop()

    def wallet(self, name: str) -> Wallet:
        """An existing wallet, such as one from `--wallet NAME=AMOUNT`."""
        return Wallet(self.endpoints["wallet"]["url"], self.endpoints["wallet"]["token"], name, is_remote=self._is_remote)

    def create_wallet(self, name: str, amount_sat: int = 0, *, coins: int = 1, confirm: bool = True) -> Wallet:
        """Creates an unlocked wallet. An amount is paid to it from the faucet, and confirmed by mining a block.

        It is split into at least `coins` equal coins, each good for 25 payments per block. Without `confirm` no block is mined.
        """
        service = Service(self.endpoints["wallet"]["url"], self.endpoints["wallet"]["token"])
        service.call("POST", "/v1/wallets", {"name": name, "passphrase": WALLET_PASSPHRASE})
        wallet = self.wallet(name)
        if amount_sat:
            count = max(1, coins, -(-amount_sat // FAUCET_LIMIT_SAT))
            txids = [self.faucet(wallet.new_address(), (amount_sat + index) // count) for index in range(count)]
            if confirm:
                self.mine()
                for txid in txids:
                    self.wait(txid=txid)
        return wallet

    def events(self, node: int = 0) -> "EventStream[Event]":
        """Opens the event stream of a node, counted from 0."""
        return EventStream(Service(self.endpoints["nodes"][node]["url"]), "/v1/events")

    def faucet(self, address: str, amount_sat: int) -> str:
        """Pays an address; returns the transaction's id."""
        body = {"address": address, "amount_sat": amount_sat}
        return str(self._control.request("POST", "faucet", body)["txid"])

    def mine(self, blocks: int = 1, to: Optional[str] = None, node: Optional[str] = None, *, until_final: bool = False) -> List[str]:
        """Mines blocks, and returns their hashes when all nodes and the explorer have them.

        With `until_final` it mines on until the last of them is final; under pow, until it has six confirmations.
        """
        body = {"blocks": blocks, "to": to, "node": node}
        return list(self._control.request("POST", "mine", body, query="until_final=true" if until_final else "")["blocks"])

    def wait(
        self,
        height: Optional[int] = None,
        txid: Optional[str] = None,
        confirmations: Optional[int] = None,
        final: bool = False,
        timeout_s: float = 600,
        *,
        follow_bumps: bool = False,
    ) -> Reached:
        """Waits for a height, a transaction or finality; with none of them until all have the same tip.

        With `follow_bumps`, a fee bump of the transaction counts too.
        """
        body = {
            "height": height,
            "txid": txid,
            "confirmations": confirmations,
            "final": final,
            "timeout_ms": int(timeout_s * 1000),
        }
        return read(Reached, self._control.request("POST", "wait", body, query="follow_bumps=true" if follow_bumps else ""))

    def reorg(self, depth: int, drop: Union[str, Iterable[str]] = (), keep_mempool: bool = False) -> ReplacedBlocks:
        """Replaces the last blocks by a branch with more work."""
        body = {"depth": depth, "drop": [drop] if isinstance(drop, str) else list(drop), "keep_mempool": keep_mempool}
        return read(ReplacedBlocks, self._control.request("POST", "reorg", body))

    def double_spend(self, txid: str, to: Optional[str] = None) -> str:
        """Replaces a payment, by a reorganization if it is confirmed; returns the conflicting transaction's id."""
        report = self.double_spend_with_report(txid, to)
        if report.dropped:
            warnings.warn(f"the descendants of {txid} are lost with it: {', '.join(report.dropped)}", stacklevel=2)
        return report.replaced_by

    def double_spend_with_report(self, txid: str, to: Optional[str] = None) -> DoubleSpent:
        """As `double_spend`, but returns the descendants that are lost with the payment instead of warning of them."""
        body = self._control.request("POST", f"transactions/{txid}/double-spend", {"to": to})
        return read(DoubleSpent, {**body, "reorg": body.get("reorg") and read(ReplacedBlocks, body["reorg"])})

    def drop(self, txid: str) -> List[str]:
        """Removes a transaction and its descendants from all mempools, and returns their ids.

        Its wallet sends it again after the next block; `double_spend` removes it for good.
        """
        return list(self._control.request("DELETE", f"transactions/{txid}")["dropped"])

    def set_fees(self, fee_rate: Optional[float]) -> None:
        """Sets the rate in sat/vB that all fee estimates report; with None they follow the mempool again."""
        self._control.request("PUT", "fees", {"sat_per_vb": fee_rate})

    def fill_mempool(self, fee_rate: float = 20, blocks: int = 1) -> int:
        """Fills the next blocks with transactions at a rate in sat/vB, and returns their number."""
        return int(self._control.request("POST", "mempool/fill", {"sat_per_vb": fee_rate, "blocks": blocks})["transactions"])

    def load(self, tps: int, seconds: float, fee_rate: Optional[float] = None) -> LoadReport:
        """Sends payments at a steady rate, and returns at the end."""
        body = {"tps": tps, "duration_ms": int(seconds * 1000), "sat_per_vb": fee_rate}
        return read(LoadReport, self._control.request("POST", "load", body, more_s=seconds))

    def time(self) -> NetworkTime:
        """The time of all nodes."""
        return read(NetworkTime, self._control.request("GET", "time"))

    def set_time(self, unix: Optional[int]) -> NetworkTime:
        """Stops the clock at a moment; None lets it run again."""
        return read(NetworkTime, self._control.request("PUT", "time", {"unix": unix}))

    def advance_time(self, seconds: int) -> NetworkTime:
        """Moves the clock forward."""
        return read(NetworkTime, self._control.request("POST", "time/advance", {"seconds": seconds}))

    def nodes(self) -> List[NetworkNode]:
        """The nodes, and what they do."""
        return self._nodes(self._control.request("GET", "nodes"))

    def add_node(self) -> NetworkNode:
        """Starts one more node, and returns it when it has the chain."""
        node = self._nodes(self._control.request("POST", "nodes"))[-1]
        self._update_nodes()
        return node

    def set_node(self, name: str, state: str, at_once: bool = False) -> List[NetworkNode]:
        """Makes a node `running`, `paused` or `stopped`."""
        body = {"state": state, "at_once": at_once}
        return self._nodes(self._control.request("PUT", f"nodes/{name}/state", body))

    def part(self, *sides: Iterable[str]) -> List[NetworkNode]:
        """Cuts the network into sides; nodes that are not named are one more."""
        body = {"sides": [list(side) for side in sides]}
        return self._nodes(self._control.request("PUT", "partition", body))

    def set_link(
        self, name: str, delay_ms: Optional[int] = None, drop_percent: Optional[int] = None
    ) -> List[NetworkNode]:
        """Lets what a node sends and gets arrive late, or loses some of it; None leaves a value as it is."""
        body = {"delay_ms": delay_ms, "drop_percent": drop_percent}
        return self._nodes(self._control.request("PUT", f"nodes/{name}/link", body))

    def follow(self, node: str) -> None:
        """Makes the explorer, and so wallets and later steps, use this node."""
        self._control.request("PUT", "explorer/node", {"node": node})

    def fail(
        self, service: str, path: str, effect: str = "refuse", *, method: Optional[str] = None, delay_ms: Optional[int] = None
    ) -> None:
        """Makes the next request to a path of the `wallet` service or the `explorer` fail; only under `--test`.

        The effect is `refuse` (503), `delay` (by `delay_ms`), or `lose-response`, which executes the request first.
        """
        body = {"service": service, "path": path, "effect": effect, "method": method, "delay_ms": delay_ms}
        self._control.request("POST", "faults", body)

    def heal(self) -> List[NetworkNode]:
        """Lets all nodes reach each other again, without delays and losses, and ends what `fail` has asked for."""
        return self._nodes(self._control.request("DELETE", "partition"))

    def snapshots(self) -> List[NetworkSnapshot]:
        """All snapshots, the oldest first."""
        answer = self._control.request("GET", "snapshots")
        return [read(NetworkSnapshot, it) for it in answer["snapshots"]]

    def save_snapshot(self, name: str) -> NetworkSnapshot:
        """Saves this moment of the whole network."""
        return read(NetworkSnapshot, self._control.request("POST", "snapshots", {"name": name}))

    def revert(self, name: str) -> NetworkSnapshot:
        """Puts the whole network back to a snapshot."""
        snapshot = read(NetworkSnapshot, self._control.request("POST", f"snapshots/{name}/revert"))
        self._update_nodes()
        return snapshot

    def delete_snapshot(self, name: str) -> None:
        """Deletes a snapshot."""
        self._control.request("DELETE", f"snapshots/{name}")

    def _update_nodes(self) -> None:
        listed = as_reached(self._control.request("GET", "endpoints"), self.endpoints["control"]["url"])
        self.endpoints = {**self.endpoints, "nodes": listed["nodes"]}

    def _nodes(self, answer: Dict[str, Any]) -> List[NetworkNode]:
        return [read(NetworkNode, it) for it in self._as_reached(answer["nodes"])]

    def _as_reached(self, services: List[Dict[str, Any]]) -> List[Dict[str, Any]]:
        return [service_as_reached(it, self.endpoints["control"]["url"]) for it in services]
