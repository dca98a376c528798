"""The quiet phase: no more requests or faults, and an operator who acts only on the shipped alerts and the reasons in the API.

A restart or a new request would free a stuck payment by accident. Here, one that raises no alert stays unfinished.
"""

import contextlib
import re
import time

import yaml
from network import ROOT, get

from .application import is_open
from .deployment import FUNDS_SAT, RequestFailed
from .journal import ACCEPTED
from .plan import NEVER_S

RULES = [rule for group in yaml.safe_load((ROOT / "docker/prometheus/alerts.yml").read_text())["groups"] for rule in group["rules"]]
# Methods of QuietPhase. UnexplainedSpend has none, because the operator has completed every restore.
REMEDIES = {
    "HotWalletShort": "refill", "PayoutsAwaitApproval": "approve", "PayoutsAwaitFlush": "unpause", "PayoutsFailed": "retry",
    "PayoutsSetAside": "lower_fees", "PaymentsUnsent": "abandon", "WithdrawalsSuspended": "cancel",
}
# A round is a block and a second. The phase ends after so many rounds without a change; an unsent payment alerts after a minute.
STALLED_ROUNDS, UNSENT_ROUNDS, MAX_ROUNDS = 25, 75, 300


def firing(service):
    """Returns the wallet's alerts whose condition holds. alerts.test.yml tests how long each then waits."""
    metrics, alerts = dict(re.findall(r"^(\w+) (\S+)$", get(f"{service.url}/metrics").text, re.M)), []
    for rule in RULES:
        if "synod_wallet_" in rule["expr"]:
            metric, threshold = re.fullmatch(r"(\w+) > (\d+)", rule["expr"]).groups()
            if float(metrics.get(metric, 0)) > int(threshold):
                alerts.append(rule["alert"])
    return alerts


class QuietPhase:
    def __init__(self, operator):
        self.operator, self.application, self.call = operator, operator.application, operator.call
        self.deployment, self.journal, self.listed = operator.deployment, operator.journal, operator.application.listed

    def run(self):
        self.application.resume()
        self.application.finish_drafts()
        if self.operator.settings["max_age_s"] == NEVER_S:
            self.configure(max_age_s=0)
        self.deployment.mine()
        self.operator.idle()
        for kind, subject in self.respond_to_alerts():
            self.journal.violation(kind, f"{subject}; alerts {firing(self.deployment.wallet)}; queue {self.call('payout-queue')}")
        # The audit needs a wallet that stands still.
        self.operator.stop_sweep()
        self.deployment.settle()

    def respond_to_alerts(self):
        """Returns what is left."""
        earlier, stalled = None, 0
        for _ in range(MAX_ROUNDS):
            self.deployment.mine()
            self.application.resume()
            self.application.finish_drafts()
            alerts = firing(self.deployment.wallet)
            left = [*self.unfinished(), *(("leftover-alert", alert) for alert in alerts)]
            kinds = [kind for kind, _ in left]
            earlier, stalled = kinds, stalled + 1 if kinds == earlier else 0
            if not left or stalled > (UNSENT_ROUNDS if "stuck-unsent-payment" in kinds and not alerts else STALLED_ROUNDS):
                break
            for alert in alerts:
                self.journal.count("alerts", alert)
                if alert in REMEDIES:
                    getattr(self, REMEDIES[alert])()
            time.sleep(1)
        return left

    def unfinished(self):
        yield from (("no-result", it) for it in self.journal.spends if is_open(it) and self.application.is_known(it))
        yield from ((f"stuck-{it['state']}-payout", it) for it in self.listed("payouts", "queued", "unsent", "pending", "failed"))
        yield from ((f"stuck-{it['state']}-payment", it) for it in self.listed("payments", "unsent", "pending"))
        yield from (("stuck-withdrawal", it) for it in self.suspended())
        yield from (("unexplained-spend", self.call(f"payments/{it}")) for it in self.call("payout-queue").get("unexplained_spends", []))

    def suspended(self):
        """No application waits for a withdrawal without a key, such as a sweep."""
        return [it for it in self.listed("withdrawals", "suspended") if it.get("request_id")]

    @contextlib.contextmanager
    def trying(self):
        """A remedy can come too early, or after the wallet has helped itself."""
        try:
            yield
        except RequestFailed as error:
            self.journal.count("outcomes", "remedy refused", str(error))

    def configure(self, **settings):
        self.operator.settings |= settings
        self.operator.apply_settings()

    def refill(self):
        if shortfall_sat := self.call("payout-queue").get("shortfall_sat"):
            body = {"address": self.application.new_address(), "amount_sat": min(shortfall_sat + 1_000_000, FUNDS_SAT)}
            self.deployment.control("POST", "faucet", body)

    def approve(self):
        for payout in self.operator.held():
            with self.trying():
                self.operator.approve(payout)

    def unpause(self):
        self.configure(paused=False)

    def lower_fees(self):
        if any("fee" in (it["error"] or "") for it in self.listed("payouts", "queued")):
            self.configure(fee_rate_sat_vb=1)

    def retry(self):
        """Leaves the retry to a queue that is set to make it, unless the batch was cancelled."""
        settings = self.operator.settings
        for payout in [it for it in self.listed("payouts", "failed") if it["error"]]:
            reasons = f"{payout['error']} {self.call('payout-queue')['error']}"
            if settings["paused"] or not settings["retry_failed"] or self.is_cancelled(payout):
                reasons += self.application.submit("retry", "hot", f"payouts/{payout['id']}/retry", {}).responses[-1].detail
            if "approv" in reasons and self.application.spend_of(payout).token:
                with self.trying():
                    self.operator.approve(payout)

    def is_cancelled(self, payout):
        """Returns whether a transaction that pays no recipient has replaced the batch."""
        payment = self.call(f"payments/{payout['txid']}")
        return bool(payment.get("replaced_by")) and self.call(f"payments/{payment['replaced_by']}")["direction"] == "internal"

    def abandon(self):
        for payment in self.listed("payments", "unsent"):
            if payment["error"]:
                with self.trying():
                    self.call(f"payments/{payment['txid']}", method="DELETE")

    def cancel(self):
        """A request whose PSBT another program has paid claims that transaction instead."""
        for withdrawal in self.suspended():
            spend = self.application.spend_of(withdrawal)
            if not withdrawal["attempts"][-1]["error"]:
                self.journal.violation("no-reason", withdrawal)
            if spend.is_replaced and self.application.send_again(spend, route="payments?restored=true").outcome == ACCEPTED:
                continue
            with self.trying():
                self.call(f"payments/{withdrawal['attempts'][-1]['txid']}/cancel", {})
