"""The exchange's clients. They disconnect at random moments and retry as the documentation says."""

import itertools
import random
import time

from embit.networks import NETWORKS
from embit.script import Script, address_to_scriptpubkey
from network import PATIENCE_S, get

from .deployment import PAYING_WALLETS, STORE, WALLETS, RequestFailed
from .journal import ACCEPTED, REFUSED, UNKNOWN, Spend
from .transports import CONNECTION_ERRORS, send

CLIENTS = 5
# Methods of Client, with their weights.
OPERATIONS = {
    "deposit": 3, "withdraw_rest": 4, "withdraw_rpc": 3, "withdraw_cli": 1, "bump": 2, "cancel": 1, "stake": 1, "write_record": 4,
    "payouts_rest": 3, "payout_cli": 1, "cancel_payout": 1, "amend_batch": 2,
    "read_balance": 3, "read_payments": 1, "read_transactions": 1, "load_pages": 1,
}
DISCONNECT_PROBABILITY = 0.3
RETRY_PAUSE_S = 1
# How often a request may stay without a result after the last fault.
MAX_FINAL_RETRIES = 30


def payee(script, amount_sat):
    """Returns a recipient. Half of them have a reference, which equal ones share."""
    recipient = {"address": script.address(NETWORKS["regtest"]), "amount_sat": amount_sat}
    return recipient | ({"reference": f"INV-{script.data[-3:].hex()}-{amount_sat}"} if script.data[-1] % 2 else {})


class Client:
    def __init__(self, number, seed, deployment, journal, calm):
        """While the event `calm` is set there are no faults, and the client does not disconnect."""
        self.deployment, self.journal, self.calm = deployment, journal, calm
        self.random = random.Random(f"{seed} client {number}")
        # The number of retries depends on timing, so they must not consume the numbers that choose operations.
        self.timing = random.Random(f"{seed} timing {number}")
        self.serials = itertools.count(number, CLIENTS)
        self.stakes_left = deployment.stakes // CLIENTS

    def run(self):
        while not self.calm.is_set():
            weights = OPERATIONS if self.stakes_left else OPERATIONS | {"stake": 0}
            [operation] = self.random.choices(list(weights), weights.values())
            started = time.monotonic()
            try:
                self.perform(operation)
            except CONNECTION_ERRORS as error:
                # A read may fail while a service is down.
                if isinstance(error, RequestFailed) and str(error).startswith("500"):
                    self.journal.violation("internal-error", error)
            # The pause grows with the response time, which bounds the load on a slow machine.
            self.calm.wait(self.timing.uniform(0, 0.5) + min(3 * (time.monotonic() - started), 1.5))

    def perform(self, operation):
        self.journal.count("operations", operation)
        return getattr(self, operation)()

    def timeout_s(self, longest_s):
        if self.calm.is_set() or self.timing.random() >= DISCONNECT_PROBABILITY:
            return PATIENCE_S
        return longest_s * self.timing.uniform(0.1, 1) ** 2

    def attempt(self, spend):
        response = send(self.deployment, spend, self.timeout_s(1 if spend.transport == "cli" else 0.1))
        spend.responses.append(response)
        if response.code == "disconnected":
            self.journal.count("faults", "disconnect")
        if response.code.startswith("500"):
            self.journal.violation("internal-error", spend)

    def submit(self, *arguments, **fields):
        spend = Spend(f"key-{next(self.serials)}", *arguments, day=self.deployment.day, **fields)
        self.journal.spends.append(spend)
        self.attempt(spend)
        # JSON-RPC has no idempotency keys, so a call is never repeated.
        if spend.transport != "rpc":
            self.retry(spend)
        self.journal.count("outcomes", f"{spend.outcome} ({spend.responses[-1].code})")
        return spend

    def retry(self, spend):
        if spend.outcome == UNKNOWN or (spend.outcome == REFUSED and not self.calm.is_set() and self.timing.random() < 0.5):
            self.attempt(spend)
        final_retries = 0
        # A retry can overtake the request that was abandoned, so only a second refusal settles the matter.
        while spend.outcome == UNKNOWN or [response.outcome for response in spend.responses[-2:]] == [UNKNOWN, REFUSED]:
            final_retries += self.calm.is_set()
            if final_retries > MAX_FINAL_RETRIES:
                self.journal.violation("no-result", spend)
                return
            time.sleep(RETRY_PAUSE_S)
            self.attempt(spend)

    def pay(self, kind, wallet, transport, script):
        amount_sat = 1_000_000 if kind == "deposit" else self.random.randrange(100_000, 200_000)
        body = {"recipients": [payee(script, amount_sat)]}
        return self.submit(kind, wallet, "payments", body, transport, marker=script.data.hex(), amount_sat=amount_sat)

    def deposit(self):
        address = self.deployment.new_address(self.random.choice(["hot", "core"]))
        return self.pay("deposit", "customers", "rest", address_to_scriptpubkey(address))

    def withdraw(self, wallet, transport):
        return self.pay("withdrawal", wallet, transport, Script(b"\x00\x14" + self.random.randbytes(20)))

    def withdraw_rest(self):
        return self.withdraw(self.random.choice(["hot", "core"]), "rest")

    def withdraw_rpc(self):
        return self.withdraw("core", "rpc")

    def withdraw_cli(self):
        return self.withdraw("hot", "cli")

    def amend(self, kind):
        """Pays, then bumps or cancels the newest payment of any client."""
        self.perform(self.random.choice(["deposit", "withdraw_rest"]))
        time.sleep(self.timing.uniform(0, 0.5))
        body = {"fee_rate_sat_vb": self.random.randrange(5, 20), "cancel_later": self.random.random() < 0.3}
        target = [spend for spend in self.journal.accepted() if spend.route == "payments"][-1]
        return self.submit(kind, target.wallet, f"payments/{target.txid}/{kind}", body, amends=target.key)

    def bump(self):
        return self.amend("bump")

    def cancel(self):
        return self.amend("cancel")

    def payout(self, wallet, transport):
        script, amount_sat = Script(b"\x00\x14" + self.random.randbytes(20)), self.random.randrange(100_000, 200_000)
        body = payee(script, amount_sat)
        return self.submit("payout", wallet, "payouts", body, transport, marker=script.data.hex(), amount_sat=amount_sat)

    def payouts_rest(self):
        wallet = self.random.choice(PAYING_WALLETS)
        return [self.payout(wallet, "rest") for _ in range(3)][-1]

    def payout_cli(self):
        return self.payout("hot", "cli")

    def cancel_payout(self):
        """Races with the queue."""
        spend = self.payouts_rest()
        time.sleep(self.timing.uniform(0, 0.1))
        spend.cancellation = UNKNOWN
        try:
            self.deployment.call(f"wallets/{spend.wallet}/payouts/{spend.responses[-1].payout}", method="DELETE")
            spend.cancellation = ACCEPTED
        except RequestFailed as error:
            if "payout-batched" not in str(error):
                raise
            # It stays in force, and takes effect if the batch fails.
            spend.cancellation = UNKNOWN

    def amend_batch(self, kind=None):
        """Flushes a queue, then bumps or cancels the batch."""
        spend, kind = self.payouts_rest(), kind or self.random.choice(["bump", "cancel"])
        body = {"fee_rate_sat_vb": self.random.randrange(5, 20), "cancel_later": self.random.random() < 0.3}
        self.deployment.call(f"wallets/{spend.wallet}/payout-queue/flush", {})
        if txid := self.deployment.call(f"wallets/{spend.wallet}/payouts/{spend.responses[-1].payout}")["txid"]:
            self.submit(kind, spend.wallet, f"payments/{txid}/{kind}", body, amends=spend.key)

    def stake(self):
        self.stakes_left -= 1
        amount_sat = self.deployment.call("wallets/hot/stake")["terms"]["min_delegation_sat"] + next(self.serials)
        delegate = self.deployment.read_node("validators")["validators"][0]["delegate"]
        body = {"amount_sat": amount_sat, "delegate": delegate}
        return self.submit("stake", "hot", "stake/delegate", body, marker=delegate, amount_sat=amount_sat)

    def write_record(self):
        key = self.random.randbytes(8).hex()
        body = {"put": [{"key": key, "value": "checked"}]}
        return self.submit("record", "hot", f"stores/{STORE}/records", body, marker=key.encode().hex())

    def abort_read(self, url, timeout_s, headers=None):
        try:
            get(url, headers=headers, timeout=timeout_s)
        except TimeoutError:
            self.journal.count("faults", "aborted_read")

    def read_balance(self):
        path = f"wallets/{self.random.choice(WALLETS)}/balance"
        for timeout_s in sorted(self.timing.uniform(0.002, 0.04) for _ in range(4)):
            self.abort_read(f"{self.deployment.wallet.url}/v1/{path}", timeout_s, self.deployment.wallet_auth)
        balance = self.deployment.call(path)
        trusted_sat = balance["confirmed_sat"] + balance["trusted_pending_sat"]
        if trusted_sat != balance["spendable_sat"] + balance.get("held_sat", 0) + balance.get("frozen_sat", 0):
            self.journal.violation("inconsistent-balance", f"{path}: {balance}")

    def read_payments(self):
        wallet = self.random.choice(WALLETS)
        expected = {spend.txid for spend in self.journal.accepted() if spend.wallet == wallet}
        listed = {payment["txid"] for payment in self.deployment.items(wallet, "payments", min(len(expected) // 3 + 5, 1000))}
        if skipped := expected - listed:
            self.journal.violation("skipped-entry", f"the payments of {wallet} lack {skipped}")

    def read_transactions(self):
        self.deployment.call(f"wallets/{self.random.choice(WALLETS)}/transactions")

    def load_pages(self):
        for _ in range(10):
            self.abort_read(f"{self.deployment.explorer.url}/tx/{self.timing.randbytes(32).hex()}", self.timing.uniform(0.001, 0.005))
