"""Lists the reads of each interface from its own table, and fills in their parameters. Only a new parameter needs an entry."""

import hashlib
import re
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any
from urllib.parse import quote, urlencode

from api_client import EVENTS, operations
from network import ROOT, SOMEBODY
from old_wallet.history import address_of

from .history import BUSY, KEY, QUIET, STORE
from .services import Http, Rpc

EXPLORER_SOURCE = ROOT / "services/explorer/src"
# A key of the private key 1, and its first address.
WIF, LEGACY = "cMahea7zqjxrtgAbB7LSGbcQUr1uX1ojuat9jZodMN87JcbXMTcA", "mrCDrCybB6J1vRfbwM5hemdJz73FwDBC8r"
PUBLIC_KEY = "0279be667ef9dcbbac55a06295ce870b07029bfcdb2dce28d959f2815b16f81798"
# The highest one that Electrum accepts.
MAX_CHECKPOINT = 100_000
# Requests of peers need a handshake, and these others a WebSocket, a Lightning network, a reorganization, a webhook or a sign-in.
NOT_MEASURED = r"/p2p/|/api/v1/ws|/api/v1/lightning/|/reorg/|/v1/webhooks/|.*\{\*rest\}|/assets/"
WRITING_ROUTES = (
    r"/dev/|/faucet|/api/(tx|txs/package)$|/v1/(blocks|evidence|members/changes|mempool/admit|mempool/\{txid\}/priority|mining/submit"
    r"|names|peers.*|transactions|transactions/package|votes|webhooks)$"
)
WRITING_METHODS = (
    r"abandontransaction|addnode|(backup|create|load|restore|unload)wallet|(psbt)?bumpfee|disconnectnode|generate.*|getnewaddress"
    r"|getrawchangeaddress|importdescriptors|(invalidate|reconsider)block|keypoolrefill|lockunspent|prioritisetransaction|send.*|set.*|stop"
    r"|submit.*|fundrawtransaction|walletcreatefundedpsbt|blockchain\.transaction\.broadcast.*"
)
# The last part of a page's path.
TABLES = {
    "address": ["history.csv", "unspent.csv"],
    "scripthash": ["history.csv", "unspent.csv"],
    "block": ["transactions.csv", "1"],
    "tx": ["inputs.csv", "outputs.csv"],
    "owner": ["events.csv", "rewards.csv", "outputs.csv"],
    "validator": ["events.csv", "blocks.csv", "missed-slots.csv", "slashings.csv", "delegators.csv", "commissions.csv"],
}


@dataclass(frozen=True)
class Read:
    interface: str
    # The route or method as its table has it, and what distinguishes this case.
    name: str
    target: str
    body: Any = None

    @property
    def title(self) -> str:
        return f"{self.interface} {self.name}"


def script_hash(script: bytes) -> str:
    return hashlib.sha256(script).hexdigest()


def electrum_hash(script: bytes) -> str:
    return hashlib.sha256(script).digest()[::-1].hex()


LOOKUPS = {
    "node": Read("node", "lookup", "/v1/blocks/at/1"),
    "explorer": Read("explorer", "lookup", f"/api/address/{address_of(QUIET)}"),
    "rpc": Read("rpc", "lookup", "getblockhash", [1]),
    "electrum": Read("electrum", "lookup", "blockchain.scripthash.get_balance", [electrum_hash(QUIET)]),
}


class Catalog:
    """The reads of one running network. `names` has what its history returned, the key of a wallet, and a valid transaction."""

    def __init__(self, names: dict[str, Any], node: Http, explorer: Http, rpc: Rpc) -> None:
        self.names, self.node, self.explorer, self.rpc = names, node, explorer, rpc
        self.block = rpc.result("getblockhash", names["height"])
        self.txid = rpc.result("getblock", self.block)["tx"][-1]
        self.tip = rpc.result("getblockcount")
        by_value = [
            (address_of(BUSY), "address"),
            (self.block, "hash block name"),
            (self.txid, "txid txids txId[]"),
            (names["txid"], "last"),
            (names["height"], "height start from"),
            (names["height"] + 1, "to"),
            (0, "vout index start_index"),
            (names["delegate"], "validator delegate"),
            (names["owner"], "owner"),
            (SOMEBODY, "payout slug"),
            ("bcrt1qq", "prefix"),
            ("all", "interval"),
            (144, "block_count"),
            (rpc.result("getblockheader", self.block)["time"], "timestamp"),
            (STORE, "store"),
            (KEY, "key"),
            (PUBLIC_KEY[2:], "keys"),
            (names["wallet"], "q"),
        ]
        self.values = {name: value for value, listed in by_value for name in listed.split()}

    def all(self) -> list[Read]:
        routes = [*self.routes("node", self.node), *self.routes("explorer", self.explorer), *self.pages()]
        return [*routes, *self.other_cases(), *self.electrum_methods(), *self.rpc_methods()]

    def values_for(self, path: str) -> dict[str, Any]:
        exceptions = [
            ("scripthash/", "hash", script_hash(BUSY)),
            ("mempool/|cpfp/", "txid", self.names["unconfirmed"]),
            ("writes/", "txid", self.names["write"]),
            ("^/store/", "name", STORE),
            ("search", "q", self.txid[:8]),
        ]
        return self.values | {name: value for pattern, name, value in exceptions if re.search(pattern, path)}

    def target(self, path: str, required: list[str], **more: str) -> str:
        values = self.values_for(path) | more
        query = urlencode({name: values[name] for name in required})
        return path.format(**values) + (f"?{query}" if query else "")

    def routes(self, interface: str, service: Http) -> Iterator[Read]:
        unconfirmed, raw = {"txids": [self.names["unconfirmed"]]}, self.names["raw"]
        bodies = {
            "/v1/mempool/lookup": unconfirmed,
            "/v1/mempool/raw": unconfirmed,
            "/v1/outputs/scan": {"scripts": [QUIET.hex()]},
            "/v1/transactions/test": raw,
            "/api/scripthashes/sync": {"scripthashes": [script_hash(BUSY)]},
            "/api/txs/test": [raw],
            "/api/v1/prevouts": [{"txid": self.txid, "vout": 0}],
        }
        for it in operations(service.json("/openapi.json")).values():
            path, is_get = it["path"], it["method"] == "get"
            is_stream = EVENTS in it["responses"].get("200", {}).get("content", {})
            if is_stream or re.match(NOT_MEASURED, path) or (not is_get and (it["method"] != "post" or re.match(WRITING_ROUTES, path))):
                continue
            required = [each["name"] for each in it.get("parameters", []) if each.get("required") and each["in"] == "query"]
            # A long poll returns at once.
            more = {"wait_ms": "0"} if any(each["name"] == "wait_ms" for each in it.get("parameters", [])) else {}
            yield Read(interface, path, self.target(path, [*required, *more], **more), None if is_get else bodies[path])

    def pages(self) -> Iterator[Read]:
        source = "".join(it.read_text() for it in sorted(EXPLORER_SOURCE.rglob("*.rs")))
        paths = sorted(set(re.findall(r'\.route\(\s*"([^"]+)",\s*get\(', source)))
        assert "/blocks.csv" in paths, "the table of pages is not found"
        required = {"/search": ["q"], "/wallet": ["q"], "/statement": ["address"], "/store/{name}/record": ["key"]}
        for path in paths:
            has_table = re.search(r"\{(table|part)\}$", path)
            names = [path[: has_table.start()] + it for it in TABLES[path.split("/")[1]]] if has_table else [path]
            for name in names if not re.match(NOT_MEASURED, path) else []:
                yield Read("explorer", name, self.target(name, required.get(name.removesuffix(".csv"), [])))

    def other_cases(self) -> Iterator[Read]:
        busy, quiet, delegate = address_of(BUSY), address_of(QUIET), self.names["delegate"]
        cases = {
            "/address/{address}, quiet": f"/address/{quiet}",
            "/address/{address}, a miner": f"/address/{SOMEBODY}",
            "/search, an address's beginning": "/search?q=bcrt1qq",
            "/search, a word": "/search?q=" + quote("INV-1002"),
            "/statement, a validator": f"/statement?validator={delegate}",
            "/v1/payments, quiet": f"/v1/payments?address={quiet}",
            "/v1/payments, busy": f"/v1/payments?address={busy}",
            "/v1/transactions, quiet": f"/v1/transactions?address={quiet}",
            "/v1/transactions, busy": f"/v1/transactions?address={busy}",
            "/v1/stores/{store}/records, a prefix": f"/v1/stores/{STORE}/records?prefix={KEY}",
        }
        yield from (Read("explorer", name, target) for name, target in cases.items())
        yield Read("node", "/v1/outputs/stats, muhash", "/v1/outputs/stats?muhash=true")
        yield Read("rpc", "getblock, with inputs", "getblock", [self.block, 3])
        yield Read("rpc", "getblockfilter, at the tip", "getblockfilter", [self.rpc.result("getblockhash", self.tip)])
        yield Read("rpc", "getrawmempool, verbose", "getrawmempool", [True])
        yield Read("rpc", "getrawtransaction, verbose", "getrawtransaction", [self.txid, 2])
        yield Read("electrum", "blockchain.block.header, with a checkpoint", "blockchain.block.header", [1, min(self.tip, MAX_CHECKPOINT)])
        # The history of the busy address is too long for Electrum, and the miner's is just short enough.
        miner = electrum_hash(bytes.fromhex(self.rpc.result("validateaddress", SOMEBODY)["scriptPubKey"]))
        for method in "blockchain.scripthash.subscribe", "blockchain.scripthash.get_history":
            yield Read("electrum", f"{method}, a miner", method, [miner])

    def electrum_methods(self) -> Iterator[Read]:
        source = "".join(it.read_text() for it in sorted(EXPLORER_SOURCE.rglob("session.rs")))
        methods = re.findall(r'"((?:blockchain|mempool|server)\.[a-z_.]+)" =>', source)
        assert "server.ping" in methods, "the table of Electrum's methods is not found"
        height = self.names["height"]
        parameters = {
            "blockchain.block.header": [height],
            "blockchain.block.headers": [1, 100],
            "blockchain.estimatefee": [2],
            "blockchain.transaction.get": [self.txid],
            "blockchain.transaction.get_merkle": [self.txid, height],
            "blockchain.transaction.id_from_pos": [height, 0],
            "server.version": ["test", "1.4"],
        }
        for method in methods:
            if not re.fullmatch(WRITING_METHODS, method):
                yield Read("electrum", method, method, [electrum_hash(BUSY)] if ".scripthash." in method else parameters.get(method))

    def rpc_methods(self) -> Iterator[Read]:
        values = self.rpc_values()
        for usage in self.rpc.result("help").splitlines():
            method, *required = usage.split("(")[0].replace('"', "").split() or ["=="]
            if method != "==" and not re.fullmatch(WRITING_METHODS, method):
                parameters = values[method] if method in values else [values[it] for it in required]
                yield Read("rpc", method, method, parameters)

    def rpc_values(self) -> dict[str, Any]:
        """Returns values by the name of a parameter, and whole lists by the name of a method."""
        raw, unconfirmed, own = self.names["raw"], self.names["unconfirmed"], self.names["own"]
        point = {"txid": self.txid, "vout": 0}
        psbt, other = (self.rpc.result("createpsbt", [point | {"vout": it}], {SOMEBODY: 1}) for it in (0, 1))
        descriptor = self.rpc.result("getdescriptorinfo", f"addr({address_of(QUIET)})")["descriptor"]
        by_value = [
            (self.block, "blockhash"),
            (self.names["height"], "height hash_or_height"),
            (self.txid, "txid"),
            ([self.txid], "txids"),
            (0, "n"),
            (2, "conf_target"),
            (self.rpc.result("gettxoutproof", [self.txid]), "proof"),
            ({"rules": ["segwit"]}, "template_request"),
            (psbt, "psbt"),
            ([psbt, psbt], "txs"),
            (raw, "hexstring"),
            ([raw], "rawtxs"),
            ([point], "inputs"),
            ({SOMEBODY: 1}, "outputs"),
            (WIF, "privkey"),
            ([WIF], "privkeys"),
            (descriptor, "descriptor"),
            (own, "address"),
            ("customer", "label message"),
            ([unconfirmed], "getmempoolancestors getmempooldescendants getmempoolentry"),
            ([[point]], "gettxspendingprevout"),
            (["start", [descriptor]], "scantxoutset"),
            ([raw, True], "converttopsbt"),
            ([[psbt, other]], "joinpsbts"),
            ([1, [PUBLIC_KEY]], "createmultisig"),
            ([LEGACY, self.rpc.result("signmessagewithprivkey", WIF, "text"), "text"], "verifymessage"),
            ([self.rpc.result("getnewaddress", "", "legacy"), "text"], "signmessage"),
            ([self.names["received"]], "gettransaction"),
        ]
        return {name: value for value, listed in by_value for name in listed.split()}
