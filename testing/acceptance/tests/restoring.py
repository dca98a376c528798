"""Settles the steps of a wallet's restore that a test is not about."""

from typing import Any

from synod_client import Wallet


def steps(wallet: Wallet) -> list[dict[str, Any]]:
    return list(wallet.call("GET", "/reconciliation")["steps"])


def subjects(wallet: Wallet, kind: str) -> list[str]:
    return [it["subject"] for it in steps(wallet) if it["kind"] == kind]


def answer(wallet: Wallet, **answers: Any) -> list[dict[str, Any]]:
    """Returns the steps that remain."""
    return list(wallet.call("PUT", "/reconciliation", answers)["steps"])


def declare(wallet: Wallet) -> Any:
    """Begins a restore unless one is open, and leaves only its spends, payments and payouts to settle. Returns the queue."""
    wallet.call("PUT", "/payout-queue?restored=true")
    wallet.call("POST", "/addresses", {"min_index": 0})
    answer(wallet, confirm_tokens=subjects(wallet, "token"), waive_move=True)
    return wallet.payout_queue()


def reconcile(wallet: Wallet) -> Any:
    """Also approves the payouts of the copy, and ends the restore. Returns the queue."""
    declare(wallet)
    while payouts := subjects(wallet, "payout"):
        answer(wallet, approve_payouts=[int(it) for it in payouts])
    return wallet.finish_reconciliation()
