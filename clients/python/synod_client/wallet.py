"""A wallet of the wallet service."""

from __future__ import annotations

import urllib.parse
from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Any, cast

from .events import EventStream
from .service import Service, segment

if TYPE_CHECKING:
    from .types import (
        CoinBody,
        ContractFileBody,
        FullBalance,
        FullWalletEvent,
        PaymentBody,
        RecordWrite,
        SpentContract,
        WalletPayment,
        WalletStake,
    )

#: The passphrase of the wallets that `Network.create_wallet` creates; their coins are worth nothing.
WALLET_PASSPHRASE = "a wallet for tests"


class Wallet(Service):
    """One wallet. Amounts are in satoshis and fee rates in sat/vB.

    A method that moves money returns the transaction's id. Repeated with the same `idempotency_key`, it pays only once.
    """

    def __init__(self, url: str, token: str, name: str):
        super().__init__(f"{url}/v1/wallets/{segment(name)}", token)
        self.name = name
        self._service = Service(url, token)

    def new_address(self, label: str | None = None) -> str:
        """A new address; payments to it carry its label."""
        return str(self.call("POST", "/addresses", {"label": label})["address"])

    def balance(self) -> FullBalance:
        """Its balance."""
        return cast("FullBalance", self.call("GET", "/balance"))

    def coins(self) -> list[CoinBody]:
        """Its unspent outputs."""
        return list(self.items("/coins"))

    def pay(
        self, address: str, amount_sat: int, *, fee_rate: float | None = None, label: str | None = None, idempotency_key: str | None = None
    ) -> str:
        """Pays an address."""
        body = {"recipients": [{"address": address, "amount_sat": amount_sat}], "label": label}
        return self._spend("/payments", body, fee_rate, idempotency_key)

    def payment(self, txid: str) -> WalletPayment:
        """A payment that it sent or received."""
        return cast("WalletPayment", self.call("GET", f"/payments/{segment(txid)}"))

    def payments(self, address: str | None = None) -> list[WalletPayment]:
        """All its payments, or those to an address, newest first."""
        query = "" if address is None else "?" + urllib.parse.urlencode({"address": address})
        return list(self.items(f"/payments{query}"))

    def bump(self, txid: str, *, fee_rate: float | None = None, idempotency_key: str | None = None) -> str:
        """Replaces an unconfirmed payment by one with a higher fee."""
        return self._spend(f"/payments/{segment(txid)}/bump", {}, fee_rate, idempotency_key)

    def cancel(self, txid: str, *, fee_rate: float | None = None, idempotency_key: str | None = None) -> str:
        """Replaces an unconfirmed payment by one to itself."""
        return self._spend(f"/payments/{segment(txid)}/cancel", {}, fee_rate, idempotency_key)

    def stake(self) -> WalletStake:
        """Its stake, under pos and dpos."""
        return cast("WalletStake", self.call("GET", "/stake"))

    def bond(self, delegate: str, anchor: str, amount_sat: int, *, name: str | None = None, idempotency_key: str | None = None) -> str:
        """Registers a validator or candidate, with the key and anchor that `synod-validator key new` prints."""
        body = {"delegate": delegate, "anchor": anchor, "amount_sat": amount_sat, "name": name}
        return self._spend("/stake/bond", body, None, idempotency_key)

    def delegate(self, delegate: str, amount_sat: int, *, idempotency_key: str | None = None) -> str:
        """Delegates coins to a registered key, or votes for it."""
        return self._spend("/stake/delegate", {"delegate": delegate, "amount_sat": amount_sat}, None, idempotency_key)

    def unbond(self, delegate: str, *, idempotency_key: str | None = None) -> str:
        """Starts the unbonding period of its stake with a key."""
        return self._spend("/stake/unbond", {"delegate": delegate}, None, idempotency_key)

    def withdraw(self, *outputs: str, idempotency_key: str | None = None) -> str:
        """Returns stake outputs to the balance; by default all whose unbonding period is over."""
        return self._spend("/stake/withdraw", {"outputs": outputs}, None, idempotency_key)

    def contract_key(self) -> str:
        """A new public key for a contract."""
        return str(self.call("POST", "/contracts/keys")["key"])

    def compile_contract(self, keys: dict[str, str], **terms: str) -> ContractFileBody:
        """Compiles a contract from a `template` (with its `delay` or `hash`) or a `policy`. Pay its `address` to fund it."""
        return cast("ContractFileBody", self._service.call("POST", "/v1/contracts", {"keys": keys, **terms}))

    def spend_contract(
        self, contract: ContractFileBody, to: str, *, branch: str | None = None, secrets: Sequence[str] = ()
    ) -> SpentContract:
        """Spends the coins of a contract, or returns a PSBT if others must sign."""
        body = {"contract": contract, "to": to, "branch": branch, "secrets": list(secrets)}
        return cast("SpentContract", self.call("POST", "/contracts/spend", body))

    def writer(self) -> str:
        """The address as which it writes records."""
        return str(self.call("GET", "/writer")["address"])

    def create_store(self, store: str, writers: Sequence[str] = (), *, wait: str | None = None) -> RecordWrite:
        """Creates a store of records that it owns."""
        return cast("RecordWrite", self.call("POST", "/stores", {"store": store, "writers": list(writers), "wait": wait}))

    def set_writers(self, store: str, writers: Sequence[str], *, wait: str | None = None) -> RecordWrite:
        """Replaces the writers of a store that it owns."""
        return cast("RecordWrite", self.call("POST", f"/stores/{segment(store)}/writers", {"writers": list(writers), "wait": wait}))

    def write_records(
        self,
        store: str,
        changes: Mapping[str, str | None],
        *,
        expect: Mapping[str, str | None] | None = None,
        wait: str | None = None,
        idempotency_key: str | None = None,
    ) -> RecordWrite:
        """Sets keys atomically, and deletes those whose value is None.

        `expect` has the versions that keys must have, or None for absent ones. `wait` is "pending", "confirmed" or "final"; the
        default is "pending", and with `expect` "confirmed".
        """
        body = {
            "put": [{"key": key, "value": value} for key, value in changes.items() if value is not None],
            "delete": [key for key, value in changes.items() if value is None],
            "conditions": [{"key": key, "version": version} for key, version in (expect or {}).items()],
            "wait": wait,
        }
        return cast("RecordWrite", self.call("POST", f"/stores/{segment(store)}/records", body, idempotency_key))

    def events(self) -> EventStream[FullWalletEvent]:
        """Opens the stream of its payments and balances."""
        return EventStream(self, "/events")

    def _spend(self, path: str, body: dict[str, Any], fee_rate: float | None, idempotency_key: str | None) -> str:
        payment: PaymentBody = self.call("POST", path, {**body, "fee_rate_sat_vb": fee_rate}, idempotency_key)
        return payment["txid"]
