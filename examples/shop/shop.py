"""A small shop: it takes orders, decides when they are paid, refunds them, and keeps its takings in a vault."""

from __future__ import annotations

import base64
import hmac
import time
from dataclasses import dataclass
from typing import TYPE_CHECKING, Literal

from synod_client import ControlError, Wallet

if TYPE_CHECKING:
    from synod_client.types import ContractFileBody, Deposit

ORDER_VALID_S = 3600
DUST_SAT = 546
VAULT_DELAY_S = 24 * 3600
MAX_WEBHOOK_AGE_S = 300
RETRY_PAUSES_S = (0.1, 1, 5)


@dataclass(frozen=True)
class Order:
    address: str
    price_sat: int
    expires_at: int


class Shop:
    def __init__(self, wallet: Wallet):
        self.wallet = wallet

    def order(self, price_sat: int, valid_s: int = ORDER_VALID_S) -> Order:
        return Order(self.wallet.new_address("order"), price_sat, int(time.time()) + valid_s)

    def status(self, order: Order) -> Literal["unpaid", "pending", "paid"]:
        """An order is paid when enough of the deposits that were first seen in time are settled, and were not refunded."""
        deposits, (_, refunded) = self._deposits(order), self._refunds(order)

        def is_covered(counted: list[Deposit]) -> bool:
            timely = [it for it in counted if (it.get("first_seen_at") or 0) <= order.expires_at]
            return min(total(timely), total(counted) - refunded) >= order.price_sat

        return "paid" if is_covered(settled(deposits)) else "pending" if is_covered(deposits) else "unpaid"

    def refund(self, order: Order, address: str, *, keep_sat: int = 0) -> str | None:
        """Pays back what has settled and was not refunded yet, however often it is called. To return an excess, keep the price."""
        count, refunded = self._refunds(order)
        owed = total(settled(self._deposits(order))) - refunded - keep_sat
        if owed < DUST_SAT:
            return None
        return self._pay(address, owed, key=f"refund-{order.address}-{count}")

    def _pay(self, address: str, amount_sat: int, key: str) -> str:
        """Retries with the same key, since a request without a response may have paid."""
        pauses = list(RETRY_PAUSES_S)
        while True:
            try:
                return self.wallet.pay(address, amount_sat, label="refund", idempotency_key=key)
            except (ControlError, OSError) as error:
                if not pauses or (isinstance(error, ControlError) and error.status < 500):
                    raise
            time.sleep(pauses.pop(0))

    def _deposits(self, order: Order) -> list[Deposit]:
        """A fee bump drops a deposit and makes another, with the time of the first."""
        return [it for it in self.wallet.deposits(order.address) if it["state"] != "dropped"]

    def _refunds(self, order: Order) -> tuple[int, int]:
        """Returns the number of an order's refunds, and the sum of those that can confirm."""
        count = amount_sat = 0
        while found := self.wallet.withdrawals(request_id=f"refund-{order.address}-{count}"):
            count += 1
            amount_sat += sum(it["amount_sat"] for it in found if it["state"] != "cancelled")
        return count, amount_sat

    def save(self, amount_sat: int, recovery_key: str) -> ContractFileBody:
        """Moves coins into a vault, which the shop's own key opens only after a delay."""
        keys = {"hot": self.wallet.contract_key(), "recovery": recovery_key}
        vault = self.wallet.compile_contract(keys, template="vault", delay=f"{VAULT_DELAY_S // 3600}h")
        self.wallet.pay(vault["address"], amount_sat)
        return vault

    def withdraw(self, vault: ContractFileBody) -> str:
        return self.wallet.spend_contract(vault, self.wallet.new_address(), branch="hot")["txid"]


def settled(deposits: list[Deposit]) -> list[Deposit]:
    return [it for it in deposits if it["state"] == "settled"]


def total(deposits: list[Deposit]) -> int:
    return sum(it["amount_sat"] for it in deposits)


def is_authentic(secret: str, headers: dict[str, str], body: bytes) -> bool:
    """Verifies a webhook message as Standard Webhooks specifies."""
    timestamp = headers["webhook-timestamp"]
    signed = f"{headers['webhook-id']}.{timestamp}.".encode() + body
    signature = base64.b64encode(hmac.digest(base64.b64decode(secret.removeprefix("whsec_")), signed, "sha256"))
    is_recent = abs(time.time() - int(timestamp)) <= MAX_WEBHOOK_AGE_S
    return is_recent and hmac.compare_digest(b"v1," + signature, headers["webhook-signature"].encode())
