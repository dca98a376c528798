"""A client that uses every feature of the wallet `hot`. An action returns whether it took effect, or its spend."""

import contextlib
import dataclasses
from concurrent.futures import ThreadPoolExecutor

from embit.script import Script, address_to_scriptpubkey

from .clients import Client, payee
from .deployment import RequestFailed
from .journal import ACCEPTED, REFUSED, UNKNOWN
from .transports import send

# The kinds of requests that a restored wallet matches to their transactions, in the order in which they are repeated.
DIRECT = ("withdrawal", "psbt")
MATCHED = (*DIRECT, "payout")
# It only holds these.
UNMATCHED = ("stake", "unbond", "redelegate", "record", "stamp")
MAX_CHAIN = 25
HELD = ("409 payment-restored", "409 restore-open")
# More than the fees that a limit counts for one payout: a batch with 40 inputs and its child at 50 sat/vB.
FEE_ALLOWANCE_SAT = 160_000


def is_open(spend):
    """A retry can overtake the request that was abandoned, so only a second refusal settles the matter."""
    return spend.outcome == UNKNOWN or [response.outcome for response in spend.responses[-2:]] == [UNKNOWN, REFUSED]


class Application(Client):
    def __init__(self, plan, deployment, journal, calm):
        super().__init__(0, plan.seed, deployment, journal, calm)
        self.limits, self.next_index = plan.limits, deployment.stakes + 3
        # The operator hands out the limited token.
        self.token, self.revoked = None, []

    def call(self, path, body=None, method=None):
        return self.deployment.call(f"wallets/hot/{path}", body, method)

    def listed(self, resource, *states):
        return [it for it in self.deployment.items("hot", resource) if it["state"] in states]

    def pick(self, items):
        return self.random.choice(items) if items else None

    def spends(self, *kinds):
        return [it for it in self.journal.spends if it.wallet == "hot" and it.kind in kinds]

    def spend_of(self, payout):
        return next(it for it in self.journal.spends if it.key == payout["request_id"])

    def is_known(self, spend):
        """Returns whether the wallet must know the key, despite the restores."""
        return not spend.is_restored or spend.kind in MATCHED and spend.cancellation != ACCEPTED and not spend.is_superseded

    def retry(self, spend):
        """Retries once and leaves the rest to `resume`, since an outage lasts until the action has returned."""
        if spend.responses[-1].code == "disconnected":
            self.attempt(spend)

    def resume(self):
        for spend in self.journal.spends:
            if is_open(spend) and self.is_known(spend):
                self.attempt(spend)

    def repeat(self):
        if spend := self.pick([it for it in self.journal.spends if it.outcome == ACCEPTED and it.txids and self.is_known(it)]):
            self.send_again(spend)
        return spend

    def send_again(self, spend, **changes):
        """A refusal is not recorded, because it does not take back what was accepted."""
        response = send(self.deployment, dataclasses.replace(spend, transport="rest", **changes))
        self.journal.count("outcomes", f"repeated ({response.code})", f"{spend.key} {response}")
        if response.code.startswith("500"):
            self.journal.violation("internal-error", f"{spend} got {response}")
        if response.outcome == ACCEPTED:
            spend.responses.append(response)
        return response

    def new_address(self):
        issued = self.call("addresses", {"min_index": self.next_index})
        self.next_index = issued["index"] + 1
        return issued["address"]

    def deposit(self):
        return self.pay("deposit", "customers", "rest", address_to_scriptpubkey(self.new_address()))

    def recipient(self, script=None):
        """Returns a new recipient, and the fields by which the checker finds its output."""
        script = script or Script(b"\x00\x14" + self.random.randbytes(20))
        amount_sat = self.random.choice([200_000, 1_000_000, 30_000_000]) + self.random.randrange(100_000)
        marks = {"marker": script.data.hex(), "amount_sat": amount_sat}
        return payee(script, amount_sat), marks

    def withdraw_rest(self, script=None):
        recipient, marks = self.recipient(script)
        body = {"recipients": [recipient], "raise_fee": self.random.random() < 0.5, "retry": self.random.random() < 0.5}
        return self.submit("withdrawal", "hot", "payments", body, **marks)

    def extend_chain(self, wait_s):
        recipient, marks = self.recipient()
        recipient["amount_sat"] = marks["amount_sat"] = 20_000 + marks["amount_sat"] % 10_000
        coins = sorted(self.deployment.items("hot", "coins"), key=lambda it: (it["confirmations"] == 0, it["amount_sat"]))
        body = {"recipients": [recipient], "from": [it["outpoint"] for it in coins[-1:]], "retry": self.random.random() < 0.5}
        return self.submit("withdrawal", "hot", "payments", body, headers={"Prefer": f"wait={wait_s}"}, **marks)

    def fill_chain(self):
        """Extends one chain until a payment is refused, and returns whether one was."""
        return not all(self.extend_chain(0).outcome == ACCEPTED for _ in range(MAX_CHAIN + 1))

    def pay_in_loop(self):
        """After a full chain, two payments wait: one in vain, and one until a block is mined."""
        if not self.fill_chain():
            return False
        with ThreadPoolExecutor() as pool:
            waiting = pool.submit(self.extend_chain, 5)
            self.extend_chain(1)
            self.deployment.control("POST", "mine", {})
        return waiting.result()

    def abandon_chain(self):
        """Gives up a full chain of payments after a later one, which leaves a gap in the change addresses."""
        count = len(self.journal.spends)
        self.fill_chain()
        self.withdraw_rest()
        if root := self.journal.spends[count].txid:
            self.deployment.control("DELETE", f"transactions/{root}")
            self.call(f"payments/{root}", method="DELETE")
        return root

    def pay_now(self, script=None):
        """Pays directly or in a batch."""
        if self.random.random() < 0.5:
            return self.withdraw_rest(script)
        self.queue_payout(script=script)
        return self.flush()

    def pay_vault(self):
        """After a restore, such a payment looks like a sweep."""
        return self.pay_now(address_to_scriptpubkey(self.deployment.new_address("vault")))

    def burst(self):
        with ThreadPoolExecutor() as pool:
            running = [pool.submit(it) for it in (self.withdraw_rest, self.withdraw_rest, self.queue_payout, self.flush)]
        return [it.result() for it in running][0]

    def amend(self, kind):
        """Takes one of the newest unconfirmed transactions, which may be a batch or a sweep."""
        if self.random.random() < 0.4:
            self.queue_payout()
            self.flush()
        if target := self.pick([it for it in self.listed("payments", "pending") if it["direction"] != "incoming"][:2]):
            rate = 2 * (target["fee_sat"] or 0) // target["vsize"] + self.random.randrange(5, 20)
            body = {"fee_rate_sat_vb": min(rate, 200), "cancel_later": kind != "cpfp" and self.random.random() < 0.7}
            return self.submit(kind, "hot", f"payments/{target['txid']}/{kind}", body)

    def cpfp(self):
        return self.amend("cpfp")

    def abandon(self):
        if payment := self.pick(self.listed("payments", "unsent")):
            self.call(f"payments/{payment['txid']}", method="DELETE")
        return payment

    def queue_payout(self, token=None, script=None):
        recipient, marks = self.recipient(script)
        return self.submit("payout", "hot", "payouts", recipient, token=token, **marks)

    def exceeds_limits(self, cost_sat):
        return any(self.limits[it] is not None and cost_sat > self.limits[it] for it in ("per_payment_sat", "per_day_sat"))

    def may_expire(self, spend):
        """Returns whether a payout can have had a hold that has expired."""
        return spend.token and (self.limits["hold_s"] or spend.day < self.deployment.day)

    def limited_payout(self):
        """A payout that alone exceeds a limit is held or approved, and so never counts toward the daily one."""
        spend = self.queue_payout(self.token["token"])
        counted = [it for it in self.spends("payout") if it.token and not it.is_past and not self.exceeds_limits(it.amount_sat)]
        used_sat = sum(it.amount_sat + FEE_ALLOWANCE_SAT for it in counted)
        fits = used_sat <= self.limits["per_day_sat"] and not self.exceeds_limits(spend.amount_sat + FEE_ALLOWANCE_SAT)
        if fits and (hold := spend.responses[-1].hold):
            self.journal.violation("needless-hold", f"{spend}, with at most {used_sat} sat in a day: {hold}")
        return spend

    def use_revoked_token(self):
        for token in self.revoked:
            if (spend := self.queue_payout(token["token"])).outcome == ACCEPTED:
                self.journal.violation("revoked-token", spend)
            else:
                self.journal.spends.remove(spend)
        return self.revoked

    def flush(self):
        return self.submit("flush", "hot", "payout-queue/flush", {}).txid

    def retry_batch(self):
        if payout := self.pick(self.listed("payouts", "failed")):
            return self.submit("retry", "hot", f"payouts/{payout['id']}/retry", {})

    def withdraw_payout(self):
        if payout := self.pick(self.listed("payouts", "queued", "pending", "failed")):
            return self.end_payout(payout, "", "DELETE")

    def end_payout(self, payout, suffix, method):
        """After an error the cancellation may still take effect."""
        spend = self.spend_of(payout)
        if spend.cancellation == REFUSED:
            spend.cancellation = UNKNOWN
        if self.call(f"payouts/{payout['id']}{suffix}", method=method)["state"] == "cancelled":
            spend.cancellation = ACCEPTED
        return spend.cancellation == ACCEPTED

    def draft(self):
        recipient, marks = self.recipient()
        return self.submit("psbt", "hot", "psbts", {"recipients": [recipient]}, **marks)

    def signed_psbt(self, txid):
        return self.call("psbts/sign", {"psbt": self.call(f"payments/{txid}")["psbt"]})["psbt"]

    def send_psbt(self, psbt):
        return self.deployment.call("psbts/finalize", {"psbt": psbt, "broadcast": True})

    def sign(self, draft=None):
        if draft := draft or self.pick(self.listed("payments", "draft")):
            return self.send_psbt(self.signed_psbt(draft["txid"]))

    def abandon_draft(self, draft=None):
        if draft := draft or self.pick(self.listed("payments", "draft")):
            self.call(f"psbts/{draft['payment']}", method="DELETE")
        return draft

    def finish_drafts(self):
        for draft in self.listed("payments", "draft"):
            with contextlib.suppress(RequestFailed):
                self.sign(draft)
        for draft in self.listed("payments", "draft"):
            self.abandon_draft(draft)

    def consolidate(self):
        return self.submit("consolidation", "hot", "coins/consolidate", {"max_inputs": self.random.choice([2, 1000])}).txid

    def stamp(self):
        return self.submit("stamp", "hot", "stamps", {"digests": [self.random.randbytes(32).hex()]})

    def move_stake(self, kind, **body):
        if stake := self.pick([it for it in self.call("stake")["stake"] if it["kind"] in ("delegation", "vote")]):
            by_amount = kind == "unbond" and self.random.random() < 0.5
            selection = {it: stake[it] for it in ("delegate", "amount_sat")} if by_amount else {"outputs": [stake["outpoint"]]}
            return self.submit(kind, "hot", f"stake/{kind}", selection | body)

    def unbond(self):
        return self.move_stake("unbond")

    def redelegate(self):
        return self.move_stake("redelegate", delegate=self.pick(self.deployment.read_node("validators")["validators"])["delegate"])

    def owed(self, *kinds):
        """Returns the requests that it has not refunded, given up or replaced, oldest first."""
        live = [it for it in self.spends(*kinds) if it.cancellation != ACCEPTED and not it.is_superseded]
        return [it for it in live if it.outcome == ACCEPTED or is_open(it)]

    def repeat_payments(self):
        """Returns the requests that the wallet cannot decide yet."""
        undecided = []
        for spend in self.owed(*DIRECT):
            response = self.send_again(spend, route="payments?restored=true")
            if response.code == "409 not-restored":
                response = self.send_again(spend, route="payments")
            if response.outcome == UNKNOWN or response.code in HELD:
                undecided.append(spend)
            elif response.outcome == ACCEPTED:
                spend.route = "payments"
            elif not self.call(f"withdrawals?request_id={spend.key}")["items"]:
                spend.responses += [response, response]
        return undecided

    def claim_ended(self):
        """Names the transactions with which another copy has paid what is a draft or has failed in this one."""
        spends = {it.body["recipients"][0]["address"]: it for it in self.spends(*DIRECT)}
        drafts = {it["request_id"]: it for it in self.listed("payments", "draft")}
        for payment in self.listed("payments", "pending", "confirmed"):
            if not payment["request_id"] and payment["recipients"] and (spend := spends.get(payment["recipients"][0]["address"])):
                if spend.key in drafts:
                    self.abandon_draft(drafts.pop(spend.key))
                if self.send_again(spend, route=f"payments?paid_by={payment['txid']}").outcome == ACCEPTED:
                    spend.route = "payments"

    def repeat_payouts(self):
        known = {it["request_id"] for it in self.deployment.items("hot", "payouts")}
        for spend in self.owed("payout"):
            if self.send_again(spend, token=spend.token and self.token["token"]).outcome != ACCEPTED:
                self.journal.violation("wrong-repeat", spend)
            elif spend.token and spend.key not in known and not self.call(f"payouts/{spend.responses[-1].payout}")["txid"]:
                spend.token = self.token["token"]
