"""A wallet of the wallet service."""

from __future__ import annotations

import contextlib
import http.client
import json
import os
import shutil
import tempfile
import urllib.parse
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Any, Literal, cast

from .events import EventStream
from .inbox import Inbox
from .service import Service, segment
from .webhooks import WebhookService

if TYPE_CHECKING:
    from .types import (
        ContractFileBody,
        Deposit,
        FullBalance,
        FullCoinBody,
        FullPaymentBody,
        FullWalletEvent,
        FullWalletPayment,
        Payout,
        PayoutBatch,
        PayoutQueue,
        RecordWrite,
        SpendPreview,
        SpentContract,
        WalletStakeReport,
        WalletWebhook,
        Withdrawal,
    )

#: The passphrase of the wallets that `Network.create_wallet` creates; their coins are worth nothing.
WALLET_PASSPHRASE = "a wallet for tests"


def _given(**fields: object) -> dict[str, object]:
    return {name: value for name, value in fields.items() if value is not None}


def _query(**filters: str | None) -> str:
    return urllib.parse.urlencode(_given(**filters))


class Wallet(WebhookService):
    """One wallet. Amounts are in satoshis and fee rates in sat/vB.

    A method that moves money returns the transaction's id. Repeated with the same `idempotency_key`, it pays only once.
    """

    _webhooks_path = "/webhooks"

    def __init__(self, url: str, token: str, name: str, *, is_remote: bool = False):
        super().__init__(f"{url}/v1/wallets/{segment(name)}", token, is_remote=is_remote)
        self.name = name
        self._service = Service(url, token)

    def send(self, *arguments: Any, **options: Any) -> http.client.HTTPResponse:
        """Sends an HTTP request, as `Service.send`. To send coins, use `pay`."""
        if not isinstance(arguments[0] if arguments else options.get("connection"), http.client.HTTPConnection):
            raise TypeError("send() sends an HTTP request; to send coins, use pay(address, amount_sat)")
        return super().send(*arguments, **options)

    def new_address(self, label: str | None = None, *, min_index: int | None = None) -> str:
        """A new address; payments to it carry its label. `min_index` keeps it unique after a restore."""
        return str(self.call("POST", "/addresses", {"label": label, **_given(min_index=min_index)})["address"])

    def balance(self) -> FullBalance:
        """Its balance."""
        return cast("FullBalance", self.call("GET", "/balance"))

    def coins(self) -> list[FullCoinBody]:
        """Its unspent outputs."""
        return list(self.items("/coins"))

    def pay(
        self,
        address: str,
        amount_sat: int,
        *,
        fee_rate: float | None = None,
        label: str | None = None,
        reference: str | None = None,
        metadata: Mapping[str, str] | None = None,
        restored: bool | None = None,
        retry: bool | None = None,
        allow_weak_timelock: bool = False,
        idempotency_key: str | None = None,
    ) -> str:
        """Pays an address. `restored` repeats a request that a restored wallet may have paid.

        `reference` is a public text that the payee sees. With `retry`, the key can still pay after a rejected attempt.
        """
        recipient = _given(address=address, amount_sat=amount_sat, reference=reference)
        body: dict[str, object] = {"recipients": [recipient], "label": label, **_given(retry=retry)}
        if metadata:
            body["metadata"] = dict(metadata)
        flags = _given(restored=restored, allow_weak_timelock=allow_weak_timelock or None)
        query = "&".join(f"{name}={str(value).lower()}" for name, value in flags.items())
        return self._spend("/payments" + (query and f"?{query}"), body, fee_rate, idempotency_key)

    def preview_payment(
        self, address: str, amount_sat: int, *, fee_rate: float | None = None, reference: str | None = None
    ) -> SpendPreview:
        """The transaction that `pay` would build. Nothing is reserved or sent."""
        recipient = _given(address=address, amount_sat=amount_sat, reference=reference)
        body = {"recipients": [recipient], "fee_rate_sat_vb": fee_rate, "dry_run": True}
        return cast("SpendPreview", self.call("POST", "/payments", body))

    def payment(self, txid: str) -> FullWalletPayment:
        """A payment that it sent or received."""
        return cast("FullWalletPayment", self.call("GET", f"/payments/{segment(txid)}"))

    def payments(
        self, address: str | None = None, *, state: str | None = None, request_id: str | None = None, payment_id: str | None = None
    ) -> list[FullWalletPayment]:
        """All its payments, or those that pass the filters, newest first."""
        return list(self.items("/payments?" + _query(address=address, state=state, request_id=request_id, payment_id=payment_id)))

    def bump(self, txid: str, *, fee_rate: float | None = None, idempotency_key: str | None = None) -> str:
        """Replaces an unconfirmed payment by one with a higher fee."""
        return self._spend(f"/payments/{segment(txid)}/bump", {}, fee_rate, idempotency_key)

    def cancel(self, txid: str, *, fee_rate: float | None = None, idempotency_key: str | None = None) -> str:
        """Replaces an unconfirmed payment by one to itself."""
        return self._spend(f"/payments/{segment(txid)}/cancel", {}, fee_rate, idempotency_key)

    def create_payout(
        self,
        address: str,
        amount_sat: int,
        *,
        label: str | None = None,
        reference: str | None = None,
        metadata: Mapping[str, str] | None = None,
        idempotency_key: str | None = None,
    ) -> Payout:
        """Queues a payout, which is paid in a batch. `reference` is a public text that the payee sees."""
        body: dict[str, object] = {"address": address, "amount_sat": amount_sat, "label": label, **_given(reference=reference)}
        if metadata:
            body["metadata"] = dict(metadata)
        return cast("Payout", self.call("POST", "/payouts", body, idempotency_key))

    def payout(self, payout_id: int) -> Payout:
        """A payout."""
        return cast("Payout", self.call("GET", f"/payouts/{payout_id}"))

    def payouts(self, *, state: str | None = None, request_id: str | None = None, payment_id: str | None = None) -> list[Payout]:
        """All its payouts, or those that pass the filters, newest first."""
        return list(self.items("/payouts?" + _query(state=state, request_id=request_id, payment_id=payment_id)))

    def cancel_payout(self, payout_id: int) -> Payout:
        """Cancels a payout that is queued, or whose batch can no longer confirm."""
        return cast("Payout", self.call("DELETE", f"/payouts/{payout_id}"))

    def retry_payout(self, payout_id: int) -> PayoutBatch:
        """Makes a new attempt of a failed payout's batch."""
        return cast("PayoutBatch", self.call("POST", f"/payouts/{payout_id}/retry"))

    def flush_payouts(self) -> PayoutBatch:
        """Pays one batch now; a watch-only wallet creates its PSBT."""
        return cast("PayoutBatch", self.call("POST", "/payout-queue/flush"))

    def payout_queue(self) -> PayoutQueue:
        """The length and the settings of its payout queue."""
        return cast("PayoutQueue", self.call("GET", "/payout-queue"))

    def configure_payouts(
        self,
        *,
        batch_size: int | None = None,
        max_age_s: int | None = None,
        fee_rate: float | Literal["estimate"] | None = None,
        paused: bool | None = None,
        max_fee_rate: float | Literal["off"] | None = None,
        retry_failed: bool | None = None,
    ) -> PayoutQueue:
        """Changes the given settings of its payout queue."""
        settings = {"batch_size": batch_size, "max_age_s": max_age_s, "fee_rate_sat_vb": fee_rate, "paused": paused}
        body: dict[str, object] = {name: value for name, value in settings.items() if value is not None}
        if max_fee_rate is not None:
            body["max_fee_rate_sat_vb"] = None if max_fee_rate == "off" else max_fee_rate
        if retry_failed is not None:
            body["retry_failed"] = retry_failed
        if fee_rate == "estimate":
            body["fee_rate_sat_vb"] = None
        return cast("PayoutQueue", self.call("PUT", "/payout-queue", body))

    def deposits(self, address: str | None = None, *, state: str | None = None) -> list[Deposit]:
        """All its deposits, or those that pass the filters, newest first."""
        return list(self.items("/deposits?" + _query(address=address, state=state)))

    def deposit(self, id: str) -> Deposit:
        """The deposit with the id `TXID:VOUT`."""
        return cast("Deposit", self.call("GET", f"/deposits/{segment(id)}"))

    def withdrawal(self, txid: str) -> Withdrawal:
        """The withdrawal that a transaction is an attempt of."""
        return cast("Withdrawal", self.call("GET", f"/withdrawals/{segment(txid)}"))

    def withdrawals(self, *, state: str | None = None, request_id: str | None = None) -> list[Withdrawal]:
        """All its withdrawals, or those that pass the filters, newest first."""
        return list(self.items("/withdrawals?" + _query(state=state, request_id=request_id)))

    def account_events(self, after: str | None = None, *, type: str | None = None) -> list[dict[str, Any]]:
        """The events of deposits, withdrawals and payouts after the one with this id, oldest first. `type` is like `payout.*`."""
        events: list[dict[str, Any]] = []
        while True:
            page = self.call("GET", "/account-events?" + _query(cursor=after or None, type=type))
            events += page["items"]
            if (after := page["next_cursor"]) is None:
                return events

    def backup(self, passphrase: str) -> str:
        """Its encrypted backup, in Base64. For a large wallet, use `download_backup`."""
        return str(self.call("POST", "/backup", {"passphrase": passphrase})["backup"])

    def restore(self, backup: str, passphrase: str) -> None:
        """Creates the wallet of this name from a backup."""
        self.call("POST", "/restore", {"backup": backup, "passphrase": passphrase})

    def download_backup(self, path: str | os.PathLike[str], passphrase: str) -> list[str]:
        """Saves its encrypted backup of any size, and returns the warnings. The file is replaced only by a complete backup."""
        with contextlib.closing(self.connect()) as connection, tempfile.TemporaryDirectory(dir=Path(path).parent) as folder:
            response = self.send(connection, "POST", "/backup/file", {"passphrase": passphrase})
            partial = Path(folder, "backup")
            partial.touch(0o600)
            with partial.open("wb") as file:
                shutil.copyfileobj(response, file)
                # http.client does not report a body that ends early.
                if response.length:
                    raise ConnectionError(f"the backup's download ended {response.length} bytes early")
                file.flush()
                os.fsync(file.fileno())
            partial.replace(path)
        return response.headers.get_all("Backup-Warning", [])

    def upload_backup(self, path: str | os.PathLike[str], passphrase: str) -> list[str]:
        """Creates the wallet of this name from a backup file of any size, and returns the warnings."""
        headers = {"Content-Type": "application/octet-stream", "Backup-Passphrase": segment(passphrase)}
        with contextlib.closing(self.connect()) as connection, Path(path).open("rb") as file:
            return list(json.load(self.send(connection, "POST", "/restore/file", file, headers=headers))["warnings"])

    def unlock(self, passphrase: str) -> None:
        """Lets it sign."""
        self.call("POST", "/unlock", {"passphrase": passphrase})

    def lock(self) -> None:
        """Has the service forget its keys."""
        self.call("POST", "/lock")

    def finish_reconciliation(self) -> PayoutQueue:
        """Confirms that all requests since its backup were repeated; its payout queue then pays again."""
        return cast("PayoutQueue", self.call("PUT", "/payout-queue?reconciled=true"))

    def stake(self) -> WalletStakeReport:
        """Its stake, under pos and dpos."""
        return cast("WalletStakeReport", self.call("GET", "/stake"))

    def bond(
        self,
        delegate: str,
        anchor: str,
        amount_sat: int,
        *,
        name: str | None = None,
        commission_percent: int | None = None,
        idempotency_key: str | None = None,
    ) -> str:
        """Registers a validator or candidate, with the key and anchor that `synod-validator key new` prints."""
        body = {"delegate": delegate, "anchor": anchor, "amount_sat": amount_sat, "name": name}
        if commission_percent is not None:
            body["commission_percent"] = commission_percent
        return self._spend("/stake/bond", body, None, idempotency_key)

    def delegate(self, delegate: str, amount_sat: int, *, idempotency_key: str | None = None) -> str:
        """Delegates coins to a registered key, or votes for it."""
        return self._spend("/stake/delegate", {"delegate": delegate, "amount_sat": amount_sat}, None, idempotency_key)

    def unbond(self, delegate: str, *, amount_sat: int | None = None, idempotency_key: str | None = None) -> str:
        """Starts the unbonding period of its stake with a key, or of a part of it."""
        return self._spend("/stake/unbond", _given(delegate=delegate, amount_sat=amount_sat), None, idempotency_key)

    def redelegate(self, old: str, new: str, *, idempotency_key: str | None = None) -> str:
        """Moves its delegations from one key to another."""
        return self._spend("/stake/redelegate", {"from": old, "delegate": new}, None, idempotency_key)

    def withdraw(self, *outputs: str, idempotency_key: str | None = None) -> str:
        """Returns stake outputs to the balance; by default all whose unbonding period is over."""
        return self._spend("/stake/withdraw", {"outputs": outputs}, None, idempotency_key)

    def contract_key(self) -> str:
        """A new public key for a contract."""
        return str(self.call("POST", "/contracts/keys")["key"])

    def contract_secret(self) -> tuple[str, str]:
        """A new secret for a swap, and its SHA256. The service refuses to publish it while the other party can take the coins back."""
        made = self.call("POST", "/contracts/secrets")
        return str(made["secret"]), str(made["sha256"])

    def compile_contract(self, keys: dict[str, str], **terms: str) -> ContractFileBody:
        """Compiles a contract from a `template` (with its `delay` or `hash`) or a `policy`. Pay its `address` to fund it."""
        return cast("ContractFileBody", self._service.call("POST", "/v1/contracts", {"keys": keys, **terms}))

    def spend_contract(
        self,
        contract: ContractFileBody,
        to: str,
        *,
        branch: str | None = None,
        secrets: Sequence[str] = (),
        recipients: Mapping[str, int] | None = None,
        allow_unsafe_claim: bool = False,
    ) -> SpentContract:
        """Spends the coins of a contract, or returns a PSBT if others must sign.

        `recipients` has amounts by address, and `to` gets the rest.
        """
        body: dict[str, object] = {"contract": contract, "to": to, "branch": branch, "secrets": list(secrets)}
        if recipients:
            body["recipients"] = [{"address": address, "amount_sat": amount_sat} for address, amount_sat in recipients.items()]
        query = "?allow_unsafe_claim=true" if allow_unsafe_claim else ""
        return cast("SpentContract", self.call("POST", "/contracts/spend" + query, body))

    def writer(self) -> str:
        """The address as which it writes records."""
        return str(self.call("GET", "/writer")["address"])

    def create_store(self, store: str, writers: Sequence[str] = (), *, wait: str | None = None) -> RecordWrite:
        """Creates a store of records that it owns."""
        return cast("RecordWrite", self.call("POST", "/stores", {"store": store, "writers": list(writers), "wait": wait}))

    def set_writers(
        self, store: str, writers: Sequence[str], *, wait: str | None = None, if_version: str | None = None, force: bool = False
    ) -> RecordWrite:
        """Replaces the writers of a store that it owns; with `if_version`, only if the store still has that version.

        It first waits for the pending writes of removed writers, unless `force` is set.
        """
        body: dict[str, object] = {"writers": list(writers), "wait": wait}
        if if_version is not None:
            body["if_version"] = if_version
        if force:
            body["force"] = True
        return cast("RecordWrite", self.call("POST", f"/stores/{segment(store)}/writers", body))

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

    def add_webhook(self, url: str, confirmations: int | None = None, *, topics: list[str]) -> WalletWebhook:
        """Has its events posted to a URL, such as those of `["deposit", "withdrawal", "payout"]`. Only this response has the secret."""
        return cast("WalletWebhook", self.call("POST", "/webhooks", {"url": url, "topics": topics, "confirmations": confirmations}))

    def webhooks(self) -> list[WalletWebhook]:
        """Its webhooks."""
        return list(self.items("/webhooks"))

    def inbox(self, confirmations: int | None = None, *, topics: list[str] | None = None, host: str | None = None) -> Inbox:
        """Adds a webhook whose messages the test reads, by default those of the topic `payment`.

        A remote network reaches the test at `host`, by default $SYNOD_INBOX_HOST.
        """
        return Inbox(self, {"topics": topics or ["payment"], "confirmations": confirmations}, host)

    def _spend(self, path: str, body: dict[str, Any], fee_rate: float | None, idempotency_key: str | None) -> str:
        payment: FullPaymentBody = self.call("POST", path, {**body, "fee_rate_sat_vb": fee_rate}, idempotency_key)
        return payment["txid"]
