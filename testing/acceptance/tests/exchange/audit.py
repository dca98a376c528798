"""What the checker verifies in addition when features are combined. Its exceptions are limits in docs/guarantees.md."""

import collections

from .application import DIRECT
from .checker import Checker, inputs
from .journal import ACCEPTED, REFUSED, UNKNOWN


class Audit(Checker):
    def __init__(self, application, accountant):
        super().__init__(application.deployment, application.journal)
        self.application, self.accountant = application, accountant
        self.withdrawals = {it.get("request_id"): it for it in self.deployment.items("hot", "withdrawals")}

    def check(self):
        self.inherit_exceptions()
        own = self.check_keys, self.check_limits, self.check_no_fees, self.check_statement, self.check_recovery, self.check_vault
        for check in super().check, *own:
            with self.journal.checking(check.__name__):
                check()

    def inherit_exceptions(self):
        """If detection cannot see that a request has ended, it can be paid besides the one that replaces it."""
        spends = {it.key: it for it in self.journal.spends}
        for spend in (it for it in self.journal.spends if it.replaces):
            spend.is_unprotected |= spends[spend.replaces].is_unprotected

    def has_equal_successor(self, spend):
        """Their outputs are the same, so the checks of the successor cover both."""
        return any(it.replaces == spend.key and it.amount_sat == spend.amount_sat for it in self.journal.spends)

    def check_payment_id(self, spend):
        if not spend.replaces and not spend.is_superseded:
            super().check_payment_id(spend)

    def attempts(self, spend):
        """A redelegation can have the same output as a delegation, but it spends stake."""
        return [txid for txid in super().attempts(spend) if all(it.scriptPubKey.is_witness_v0_keyhash() for it in self.prevouts(txid))]

    def prevouts(self, txid):
        return [self.known[parent].vout[index] for parent, index in inputs(self.known[txid]) if parent in self.known]

    def check_keys(self):
        for spend in self.journal.spends:
            effects = {*self.payments(spend), *(spend.txids & self.confirmed.keys())}
            if len(effects) > 1 and not spend.is_unprotected:
                self.journal.violation("paid-twice", f"{spend} in {effects}")

    def check_spend(self, spend):
        """Sweeps and automatic fee bumps cause conflicts too, so an unpaid request is compared with what the wallet reports."""
        if spend.wallet != "hot":
            return super().check_spend(spend)
        if spend.is_unprotected or spend.is_superseded or not self.application.is_known(spend):
            return
        payments, state = self.payments(spend), self.withdrawals.get(spend.key, {}).get("state")
        if spend.outcome == REFUSED and payments and not state:
            self.journal.violation("refused-but-paid", f"{spend} in {payments}")
        elif spend.kind in DIRECT and (state or spend.outcome == ACCEPTED) and state != ("confirmed" if payments else "cancelled"):
            self.journal.violation("wrong-withdrawal", f"{spend} is {state}, and paid in {payments}")

    def check_payout(self, spend):
        if self.has_equal_successor(spend):
            return
        # The quiet phase has reported a payout that is stuck.
        if spend.is_unprotected or self.payouts.get(spend.key, {}).get("state") in ("queued", "failed") and not self.payments(spend):
            return
        if not self.application.is_known(spend):
            if payments := self.payments(spend):
                self.journal.violation("refunded-but-paid", f"{spend} in {payments}")
            return
        if spend.cancellation == REFUSED and self.application.may_expire(spend):
            spend.cancellation = UNKNOWN
        super().check_payout(spend)

    def fee_share_sat(self, txid):
        """Returns at most what each recipient of a batch has cost in fees."""
        return self.fee_sat(txid) // len(self.confirmed[txid].vout)

    def fee_sat(self, txid):
        """A bump by another caller does not count."""
        if any(spend.kind == "bump" and (txid in spend.txids or spend.outcome == UNKNOWN) for spend in self.journal.spends):
            return 0
        batch = self.confirmed[txid]
        spent_sat = sum(it.nValue for it in self.prevouts(txid))
        return spent_sat - sum(it.nValue for it in batch.vout)

    def check_limits(self):
        """An unpaid payout that a restore has lost counts for the token that has repeated it."""
        costs_sat, today = collections.Counter(), self.deployment.day
        for spend in self.application.spends("payout"):
            if spend.token and not spend.is_approved and not spend.is_unprotected:
                for txid in self.payments(spend):
                    cost_sat, period = spend.amount_sat + self.fee_share_sat(txid), (spend.token, spend.day)
                    # A recovered payout counts from its block, and all blocks are of the first day. A fee may count on a later day.
                    if not (today and spend.is_restored):
                        costs_sat[period] += cost_sat if spend.day == today else spend.amount_sat
                    if self.application.exceeds_limits(cost_sat) or costs_sat[period] > self.application.limits["per_day_sat"]:
                        self.journal.violation("over-limit", f"{spend} cost {cost_sat} sat, and its token {costs_sat[period]}")

    def check_no_fees(self):
        """Only a caller's rate causes a fee: that of a bump, or the queue's for payouts."""
        if self.deployment.has_fees:
            return
        kinds = ("withdrawal", "deposit") if self.deployment.had_queue_rate else ("withdrawal", "deposit", "payout")
        for spend in (it for it in self.journal.spends if it.kind in kinds):
            for txid in self.payments(spend):
                self.journal.count("effects", "payment without a fee")
                if self.fee_sat(txid):
                    self.journal.violation("needless-fee", f"{spend} in {txid}")

    def check_statement(self):
        self.accountant.read_statement()
        self.accountant.read_till()
        holdings = {"balance_sat": self.holdings_sat("hot"), "stake_sat": self.application.call("balance").get("stake_sat") or 0}
        if (closing := self.accountant.statement()["closing"]) != holdings:
            self.journal.violation("wrong-statement", f"it closes with {closing} instead of {holdings}")

    def check_recovery(self):
        deployment, public = self.deployment, self.deployment.call("wallets/hot")
        deployment.recover("recovered")
        deployment.call("wallets", {"name": "watching"} | {it: public[it] for it in ("external_descriptor", "internal_descriptor")})
        coins = {wallet: {it["outpoint"] for it in deployment.items(wallet, "coins")} for wallet in ("hot", "recovered", "watching")}
        for wallet, found in coins.items():
            if found != coins["hot"]:
                self.journal.violation("missed-coins", f"{wallet} differs in {found ^ coins['hot']}")
        stake_sat = [deployment.call(f"wallets/{wallet}/balance").get("stake_sat") or 0 for wallet in ("hot", "recovered")]
        if len(set(stake_sat)) > 1:
            self.journal.violation("missed-stake", stake_sat)

    def check_vault(self):
        self.check_balance("vault")
        requested_sat = {it.amount_sat for it in self.journal.spends}
        for _ in (it for it in self.deployment.items("vault", "coins") if it["amount_sat"] not in requested_sat):
            self.journal.count("effects", "sweep")
