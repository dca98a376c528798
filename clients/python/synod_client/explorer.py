"""The explorer: the chain, its events and webhooks."""

from __future__ import annotations

import urllib.parse
from typing import TYPE_CHECKING, cast

from .control import ControlError
from .events import EventStream
from .inbox import Inbox
from .service import segment
from .webhooks import WebhookService

if TYPE_CHECKING:
    from .types import (
        Block,
        FinalityDetails,
        LiveEvent,
        Mempool,
        RecordChanges,
        RecordVersion,
        ScriptStats,
        StoreDetails,
        Tx,
        Utxo,
        Webhook,
    )


def _of_store(store: str, route: str, **query: str | int | None) -> str:
    given = {name: value for name, value in query.items() if value is not None}
    return f"/v1/stores/{segment(store)}/{route}?{urllib.parse.urlencode(given)}"


class Explorer(WebhookService):
    """The explorer of a network."""

    def height(self) -> int:
        """The height of the tip."""
        return int(self.call("GET", "/api/blocks/tip/height"))

    def block(self, hash: str) -> Block:
        """A block."""
        return cast("Block", self.call("GET", f"/api/block/{segment(hash)}"))

    def transaction(self, txid: str) -> Tx:
        """A transaction of the chain or the mempool."""
        return cast("Tx", self.call("GET", f"/api/tx/{segment(txid)}"))

    def address(self, address: str) -> ScriptStats:
        """The totals of an address."""
        return cast("ScriptStats", self.call("GET", f"/api/address/{segment(address)}"))

    def utxos(self, address: str) -> list[Utxo]:
        """The unspent outputs of an address."""
        return list(self.call("GET", f"/api/address/{segment(address)}/utxo"))

    def mempool(self) -> Mempool:
        """The totals of the mempool."""
        return cast("Mempool", self.call("GET", "/api/mempool"))

    def fee_estimates(self) -> dict[int, float]:
        """Fee rates in sat/vB, by confirmation target in blocks."""
        return {int(target): rate for target, rate in self.call("GET", "/api/fee-estimates").items()}

    def finality(self) -> FinalityDetails:
        """The last final block."""
        return cast("FinalityDetails", self.call("GET", "/v1/finality"))

    def broadcast(self, transaction: str) -> str:
        """Sends a transaction in hex, and returns its id."""
        return str(self.call("POST", "/api/tx", transaction))

    def store(self, store: str) -> StoreDetails:
        """A store of records, with its owner and writers."""
        return cast("StoreDetails", self.call("GET", f"/v1/stores/{segment(store)}"))

    def record(self, store: str, key: str, *, consistency: str | None = None, proof: bool = False) -> RecordVersion | None:
        """The current version of a key, or None if it is absent."""
        path = _of_store(store, "record", key=key, consistency=consistency, proof="true" if proof else None)
        try:
            return cast("RecordVersion", self.call("GET", path))
        except ControlError as error:
            if error.code == "record-not-found":
                return None
            raise

    def records(self, store: str, prefix: str = "", *, consistency: str | None = None) -> list[RecordVersion]:
        """The current versions of all keys that begin with a prefix."""
        return list(self.items(_of_store(store, "records", prefix=prefix, consistency=consistency)))

    def record_history(self, store: str, key: str, *, consistency: str | None = None) -> list[RecordVersion]:
        """All versions of a key, newest first."""
        return list(self.items(_of_store(store, "history", key=key, consistency=consistency)))

    def watch_records(self, store: str, prefix: str = "", *, after: str | None = None, wait_ms: int | None = None) -> RecordChanges:
        """Waits for changes after the `position` of an earlier response; "0" is the beginning, and None returns the position."""
        return cast("RecordChanges", self.call("GET", _of_store(store, "watch", prefix=prefix, after=after, wait_ms=wait_ms)))

    def events(self) -> EventStream[LiveEvent]:
        """Opens the stream of new tips, reorganizations and mempool changes."""
        return EventStream(self, "/v1/events")

    def add_webhook(self, url: str, address: str | None = None, confirmations: int | None = None) -> Webhook:
        """Has the payments of an address, or else blocks, posted to a URL. Only this response contains the secret."""
        body = {"url": url, "address": address or "", "confirmations": confirmations, "format": "events"}
        return cast("Webhook", self.call("POST", "/v1/webhooks", body))

    def webhooks(self) -> list[Webhook]:
        """All webhooks."""
        return list(self.call("GET", "/v1/webhooks"))

    def inbox(self, address: str | None = None, confirmations: int | None = None, *, host: str | None = None) -> Inbox:
        """Adds a webhook whose messages the test reads. A remote network reaches the test at `host`, by default $SYNOD_INBOX_HOST."""
        return Inbox(self, {"address": address, "confirmations": confirmations}, host)
