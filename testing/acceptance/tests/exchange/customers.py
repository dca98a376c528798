"""The customers of examples/exchange, whose wallet is `hot`. They all keep their own coins in the wallet `customers`."""

import collections
import contextlib
import itertools
import random
import runpy
import sqlite3
import threading

from books import differences
from embit.script import address_to_scriptpubkey
from network import ROOT, get, post
from restoring import answer
from synod_client import ControlError, Wallet

from .checker import read_chain
from .deployment import successful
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
        # The deposits that the exchange has ever credited.
        self.credited = set()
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
        """The operator ends a restore as soon as the applications have repeated their requests."""
        if self.exchange.sync() is not None:
            self.end_restore()
            self.exchange.sync()
        self.credited.update(row[0] for row in self.exchange.database.execute("SELECT id FROM deposits WHERE state = 'settled'"))

    def end_restore(self):
        """A fault may keep blocks from coming, so the move is waived. test_exchange_features.py makes it."""
        for step in answer(self.hot, waive_move=True):
            if step["kind"] in ("payment", "payout"):
                request = step["requests"][0]
                self.hot.call(request["method"], request["path"].removeprefix("/v1/wallets/hot"), request["body"])
        self.hot.finish_reconciliation()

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

    def retry_batches(self):
        """The queue leaves the retry of a cancelled batch to its operator."""
        for payout in self.hot.payouts(state="failed"):
            with contextlib.suppress(ControlError):
                self.hot.retry_payout(payout["id"])

    def send_across(self, raw):
        """Hands a transaction to the second node, which a partition has cut off from the exchange."""
        post(f"{self.deployment.network.node(1)}/v1/transactions", raw)

    def rpc(self, method, *params):
        url = f"{self.deployment.rpc.url}/wallet/customers"
        return successful(post(url, {"id": 1, "method": method, "params": params}, headers=self.deployment.rpc_auth))["result"]

    def split_deposit(self):
        """The customer spends the coin of a deposit otherwise on the other side."""
        coins = [it for it in self.deployment.items("customers", "coins") if it["confirmations"] and it["spendable"]]
        if not coins:
            return
        coin = max(coins, key=lambda it: it["amount_sat"])
        txid, vout = coin["outpoint"].split(":")
        output = {self.outside.new_address(): (coin["amount_sat"] - 20_000) / 10**8}
        raw = self.rpc("signrawtransactionwithwallet", self.rpc("createrawtransaction", [{"txid": txid, "vout": int(vout)}], output))["hex"]
        recipients = [{"address": self.any_address(), "amount_sat": 1_000_000}]
        self.outside.call("POST", "/payments", {"recipients": recipients, "from": [coin["outpoint"]]})
        self.send_across(raw)

    def split_payout(self):
        """The exchange cancels a payout with its batch, which the other side confirms."""
        if txid := (payout := self.flush())["txid"]:
            self.send_across(get(f"{self.deployment.explorer.url}/api/tx/{txid}/hex").text)
            self.hot.cancel(txid)
            self.cancellations.add(payout["amount_sat"])
            self.hot.cancel_payout(payout["id"])

    def check(self):
        """Compares the accounts with the node's blocks. Where blocks become final, no credit was ever taken back."""
        paid, confirmed = collections.defaultdict(list), set()
        for transaction in read_chain(self.deployment):
            confirmed.add(transaction.GetTxid()[::-1].hex())
            for output in transaction.vout:
                paid[bytes(output.scriptPubKey)].append(output.nValue)
        if self.deployment.engine != "pow" and (lost := [it for it in self.credited if it.split(":")[0] not in confirmed]):
            self.journal.violation("wrong-credit", f"the settled deposits {lost} are in no block")
        expected = {name: sum(paid[address_to_scriptpubkey(self.exchange.deposit_address(name)).data]) for name in self.names}
        for amount_sat, (customer, address) in self.withdrawals.items():
            count = paid[address_to_scriptpubkey(address).data].count(amount_sat)
            expected[customer] -= count * amount_sat
            self.journal.count("outcomes", "paid" if count else "refunded")
            if count > 1 or not (count or amount_sat in self.cancellations):
                self.journal.violation("wrong-payout", f"{amount_sat} sat are paid {count} times")
        if expected != (accounts := {name: self.exchange.balance_sat(name) for name in self.names}):
            self.journal.violation("wrong-accounts", f"{accounts} instead of {expected}")
        if found := differences(self.hot.account_events(), lambda resource: self.hot.items(f"/{resource}")):
            self.journal.violation("wrong-events", f"only the events or only the lists have {found}")
