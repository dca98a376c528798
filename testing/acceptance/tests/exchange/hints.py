"""An application that does what the wallet's errors and hints say. Advice that is right alone can be wrong before a restore."""

from .application import DIRECT, is_open
from .deployment import RequestFailed
from .journal import ACCEPTED, REFUSED

# What the wallet says, and the method of Hints that follows it. The first phrase that a refusal has applies.
REFUSALS = {
    "pay with a new request id": "replace_payment",
    "did not succeed": "replace_payment",
    "`Prefer: wait=30`": "wait_for_block",
    '`"unconfirmed": true`': "spend_unconfirmed",
    "abandons a PSBT": "free_coins",
    "Retry once that is sent or abandoned": "free_coins",
    "balance shows what is unconfirmed": "add_funds",
}
# Advice that an action follows by itself, because a run is too small or too short to get it.
ACTIONS = {
    "Use a new key for each new request": "reuse_key",
    "queue smaller payouts": "split_payout",
    "queue another amount": "split_payout",
    "cancel the other payouts, and queue them again": "requeue_payout",
    "Cancel the payouts of a batch and queue them again": "requeue_payout",
}


class Hints:
    def __init__(self, application):
        self.application, self.call, self.random = application, application.call, application.random
        self.deployment, self.journal = application.deployment, application.journal

    def follow_hints(self):
        """Follows the hints of the newest refused payments, and of one whose withdrawal was cancelled."""
        spends = [it for it in self.application.spends(*DIRECT) if not it.is_superseded and not it.is_restored and it.transport == "rest"]
        cancelled = {it.get("request_id") for it in self.application.listed("withdrawals", "cancelled")}
        for spend in [it for it in spends if it.key in cancelled and it.outcome == ACCEPTED][-1:]:
            self.follow(spend, self.application.send_again(spend, route="payments"))
        for spend in [it for it in spends if it.outcome == REFUSED and not is_open(it)][-2:]:
            # A remedy can end in another refusal: the key of a rejected payment may be closed by the time of its retry.
            for _ in range(2):
                if spend.outcome == REFUSED and not spend.is_superseded:
                    self.follow(spend, spend.responses[-1])
        return self.journal.kinds("hints")

    def follow(self, spend, response):
        text = f"{response.detail} {response.hint}"
        if remedy := next((method for phrase, method in REFUSALS.items() if phrase in text), None):
            self.journal.count("hints", remedy, spend.key)
            getattr(self, remedy)(spend)

    def outgrow_chain(self):
        """Gets a payment refused before it is signed, which leaves its key free."""
        return self.application.fill_chain() and self.follow_hints()

    def wait_for_block(self, spend):
        self.deployment.mine()
        spend.headers["Prefer"] = "wait=1"
        self.application.attempt(spend)

    def spend_unconfirmed(self, spend):
        if spend.kind == "withdrawal":
            spend.body["unconfirmed"] = True
            self.application.attempt(spend)

    def free_coins(self, spend):
        self.application.finish_drafts()
        self.application.attempt(spend)

    def add_funds(self, spend):
        self.deployment.control("POST", "faucet", {"address": self.application.new_address(), "amount_sat": 2 * spend.amount_sat})
        self.deployment.mine()
        self.application.attempt(spend)

    def replace_payment(self, spend):
        if [it["state"] for it in self.call(f"withdrawals?request_id={spend.key}")["items"]] == ["cancelled"]:
            body = {name: value for name, value in spend.body.items() if name != "from"}
            self.replace(spend, "withdrawal", "payments", body, spend.amount_sat)

    def replace(self, spend, kind, route, body, amount_sat):
        spend.is_superseded = True
        return self.application.submit(kind, "hot", route, body, marker=spend.marker, amount_sat=amount_sat, replaces=spend.key)

    def reuse_key(self):
        """The application gives a new order the key of an old one by mistake."""
        if not (old := self.application.pick([it for it in self.application.spends("withdrawal") if it.txids and not it.is_restored])):
            return False
        recipient, marks = self.application.recipient()
        response = self.application.send_again(old, body={"recipients": [recipient]})
        is_advised = "Use a new key" in response.hint
        return is_advised and self.application.submit("withdrawal", "hot", "payments", {"recipients": [recipient]}, **marks)

    def cancel_payout(self):
        """Returns a payout without a limited token, once it is cancelled."""
        self.application.queue_payout()
        payouts = [it for it in self.application.listed("payouts", "queued", "failed") if not self.application.spend_of(it).token]
        # The oldest is the most likely to be in a backup.
        for payout in [it for it in payouts if not self.application.spend_of(it).is_superseded][-1:]:
            if self.application.end_payout(payout, "", "DELETE"):
                return self.application.spend_of(payout)
        raise RequestFailed("409 no payout could be cancelled")

    def split_payout(self):
        spend = self.cancel_payout()
        first_sat = spend.amount_sat // 3
        for amount_sat in first_sat, spend.amount_sat - first_sat:
            self.replace(spend, "payout", "payouts", spend.body | {"amount_sat": amount_sat}, amount_sat)
        return self.application.flush()

    def requeue_payout(self):
        spend = self.cancel_payout()
        self.replace(spend, "payout", "payouts", dict(spend.body), spend.amount_sat)
        return self.application.flush()
