"""A small shop: it takes orders, decides when they are paid, refunds them, and keeps its takings in a vault."""

from __future__ import annotations

import base64
import hmac
import time
from dataclasses import dataclass
from typing import TYPE_CHECKING, Literal

from synod_client import Wallet

if TYPE_CHECKING:
    from synod_client.types import ContractFileBody

CONFIRMATIONS = 2
VAULT_DELAY_S = 24 * 3600
MAX_WEBHOOK_AGE_S = 300


@dataclass(frozen=True)
class Order:
    address: str
    price_sat: int


class Shop:
    def __init__(self, wallet: Wallet):
        self.wallet = wallet

    def order(self, price_sat: int) -> Order:
        return Order(self.wallet.new_address(), price_sat)

    def status(self, order: Order) -> Literal["unpaid", "pending", "paid"]:
        """An order is paid when enough of its payments are final or have enough confirmations."""
        seen = settled = 0
        for payment in self.wallet.payments(order.address):
            amount = sum(it["amount_sat"] for it in payment["recipients"] if it.get("address") == order.address)
            if payment["state"] in ("pending", "confirmed"):
                seen += amount
            if payment["final"] or payment["confirmations"] >= CONFIRMATIONS:
                settled += amount
        return "paid" if settled >= order.price_sat else "pending" if seen >= order.price_sat else "unpaid"

    def refund(self, order: Order, address: str) -> str:
        """Pays the price back; only once, however often it is called."""
        return self.wallet.pay(address, order.price_sat, label="refund", idempotency_key=f"refund-{order.address}")

    def save(self, amount_sat: int, recovery_key: str) -> ContractFileBody:
        """Moves coins into a vault, which the shop's own key opens only after a delay."""
        keys = {"hot": self.wallet.contract_key(), "recovery": recovery_key}
        vault = self.wallet.compile_contract(keys, template="vault", delay=f"{VAULT_DELAY_S // 3600}h")
        self.wallet.pay(vault["address"], amount_sat)
        return vault

    def withdraw(self, vault: ContractFileBody) -> str:
        return self.wallet.spend_contract(vault, self.wallet.new_address(), branch="hot")["txid"]


def is_authentic(secret: str, headers: dict[str, str], body: bytes) -> bool:
    """Verifies a webhook message as Standard Webhooks specifies."""
    timestamp = headers["webhook-timestamp"]
    signed = f"{headers['webhook-id']}.{timestamp}.".encode() + body
    signature = base64.b64encode(hmac.digest(base64.b64decode(secret.removeprefix("whsec_")), signed, "sha256"))
    is_recent = abs(time.time() - int(timestamp)) <= MAX_WEBHOOK_AGE_S
    return is_recent and hmac.compare_digest(b"v1," + signature, headers["webhook-signature"].encode())
