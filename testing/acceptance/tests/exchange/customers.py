"""The customers of examples/exchange, whose wallet is `hot`. They all keep their own coins in the wallet `customers`."""

import collections
import contextlib
import itertools
import random
import runpy
import sqlite3
import threading

from embit.script import address_to_scriptpubkey
from network import ROOT
from synod_client import ControlError, Wallet

from .checker import read_chain
from .transports import CONNECTION_ERRORS

EXAMPLE = runpy.run_path(ROOT / "examples/exchange/exchange.py")
Exchange = EXAMPLE["Exchange"]
# Methods of Customers; each round has all of them, in a random order.
OPERATIONS = ("deposit", "bump_deposit", "cancel_deposit", "withdraw", "transfer", "cancel_withdrawal", "pin_batch", "cancel_batch")


class Customers:
    def __init__(self, seed, deployment, journal):
        self.deployment, self.journal, self.random = deployment, journal, random.Random(f"{seed} customers")
        token = deployment.wallet_auth["Authorization"].split()[1]
        self.hot, self.outside = (Wallet(deployment.wallet.url, token, name) for name in ("hot", "customers"))
        database = sqlite3.connect(deployment.folder / "exchange.sqlite", check_same_thread=False)
        self.exchange = Exchange(self.hot, deployment.cleanup.enter_context(contextlib.closing(database)))
        self.names = ["alice", "bob", "carol"]
        # Each withdrawal has its own amount, which is also its request id.
        self.amounts, self.withdrawals, self.cancellations = itertools.count(300_000), {}, set()
        self.passphrase, self.backup = {"passphrase": deployment.password_file.read_text()}, None
        # The application is stopped while its wallet is restored.
        self.running = threading.Lock()

    def back_up(self):
        self.backup = self.hot.call("POST", "/backup", self.passphrase)["backup"]

    def restore(self):
        with self.running:
            self.hot.call("DELETE", "?confirmed=true")
            self.hot.call("POST", "/restore", {"backup": self.backup, **self.passphrase})
            self.hot.call("POST", "/unlock", self.passphrase)

    def sync(self):
        """The operator ends a reconciliation as soon as the application has repeated its requests."""
        if self.exchange.sync() is not None:
            self.hot.finish_reconciliation()
            self.exchange.sync()

    def run(self, calm):
        while not calm.is_set():
            for operation in self.random.sample(OPERATIONS, len(OPERATIONS)):
                self.perform(operation)
                if calm.wait(0.5):
                    break

    def perform(self, operation):
        self.journal.count("operations", operation)
        try:
            with self.running:
                getattr(self, operation)()
                self.sync()
        except ControlError as error:
            self.journal.count("outcomes", f"{operation} ({error.code})")
            if error.status == 500:
                self.journal.violation("internal-error", error)
        except CONNECTION_ERRORS:
            self.journal.count("outcomes", "unreachable")

    def any_address(self):
        return self.exchange.deposit_address(self.random.choice(self.names))

    def deposit(self):
        return self.outside.pay(self.any_address(), 1_000_000, fee_rate=2)

    def bump_deposit(self):
        self.outside.bump(self.deposit())

    def cancel_deposit(self):
        self.outside.cancel(self.deposit())

    def withdraw(self, address=None):
        address, amount_sat = address or self.outside.new_address(), next(self.amounts)
        customer = max(self.random.sample(self.names, 2), key=self.exchange.balance_sat)
        self.exchange.withdraw(str(amount_sat), customer, address, amount_sat)
        self.withdrawals[amount_sat] = customer, address
        self.sync()
        return self.hot.payouts(request_id=str(amount_sat))[0]

    def transfer(self):
        self.withdraw(self.any_address())

    def cancel_withdrawal(self):
        payout = self.withdraw()
        self.cancellations.add(payout["amount_sat"])
        self.hot.cancel_payout(payout["id"])

    def flush(self):
        payout = self.withdraw()
        self.hot.flush_payouts()
        return self.hot.payout(payout["id"])

    def pin_batch(self):
        """The recipient spends the unconfirmed output at a high fee, so that nodes refuse a fee bump."""
        if (payout := self.flush())["txid"]:
            recipients = [{"address": self.outside.new_address(), "amount_sat": 250_000}]
            coin = f"{payout['txid']}:{payout['vout']}"
            self.outside.call("POST", "/payments", {"recipients": recipients, "from": [coin], "fee_rate_sat_vb": 40})
            self.hot.bump(payout["txid"])

    def cancel_batch(self):
        if txid := self.flush()["txid"]:
            self.hot.cancel(txid)

    def check(self):
        """Compares the accounts with the node's blocks."""
        paid = collections.defaultdict(list)
        for transaction in read_chain(self.deployment):
            for output in transaction.vout:
                paid[bytes(output.scriptPubKey)].append(output.nValue)
        expected = {name: sum(paid[address_to_scriptpubkey(self.exchange.deposit_address(name)).data]) for name in self.names}
        for amount_sat, (customer, address) in self.withdrawals.items():
            count = paid[address_to_scriptpubkey(address).data].count(amount_sat)
            expected[customer] -= count * amount_sat
            self.journal.count("outcomes", "paid" if count else "refunded")
            if count > 1 or not (count or amount_sat in self.cancellations):
                self.journal.violation("wrong-payout", f"{amount_sat} sat are paid {count} times")
        if expected != (accounts := {name: self.exchange.balance_sat(name) for name in self.names}):
            self.journal.violation("wrong-accounts", f"{accounts} instead of {expected}")
