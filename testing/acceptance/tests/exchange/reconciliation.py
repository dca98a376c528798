"""One restore of the wallet `hot`. Its operator gives true answers and uses no override, but need not keep to the list's order."""

import contextlib
from typing import TYPE_CHECKING, Any

from bitcoin.core import CTransaction

from .application import MATCHED, UNMATCHED
from .deployment import RequestFailed

if TYPE_CHECKING:
    from .procedures import Operator

Step = dict[str, Any]
MAX_BLUNDERS = 12
MAX_STEPS = 150


class Reconciliation:
    def __init__(self, operator: "Operator") -> None:
        self.operator, self.application, self.call, self.random = operator, operator.application, operator.call, operator.random
        self.deployment, self.journal = operator.deployment, operator.journal
        self.has_repeated = False

    def run(self, is_careless: bool) -> bool:
        self.journal.count("effects", "careless restore" if is_careless else "orderly restore")
        if not self.steps():
            self.journal.violation("unnoticed-copy", "no restore is open")
        self.call("unlock", self.operator.passphrase)
        self.operator.apply_settings()
        token = self.application.token
        if token and token["id"] not in {it["id"] for it in self.call("tokens")["items"]}:
            self.operator.issue_token()
        for _ in range(self.random.randrange(MAX_BLUNDERS) if is_careless else 0):
            with contextlib.suppress(RequestFailed):
                self.blunder()
        self.follow_the_list()
        # The restore may have ended before the applications had their turn. The example then begins another one.
        self.repeat_requests()
        self.follow_the_list()
        self.application.use_revoked_token()
        return True

    def steps(self) -> list[Step]:
        return list(self.call("reconciliation")["steps"])

    def follow_the_list(self) -> None:
        for _ in range(MAX_STEPS):
            if not (steps := self.steps()):
                return
            if steps[0]["kind"] in ("spend", "payout", "end") and not self.has_repeated:
                self.repeat_requests()
                continue
            try:
                self.settle(steps[0])
            except RequestFailed as error:
                # A cancellation is refused until it is safe, and a move until its chain of payments is short enough.
                self.journal.count("outcomes", f"step {steps[0]['kind']} refused", str(error))
                self.deployment.mine()
        raise AssertionError(f"the list does not end: {steps[:3]}")

    def blunder(self) -> None:
        """Does something of a restore, whether or not it is due."""
        steps = self.steps()
        actions = {
            "end": lambda: self.call("payout-queue?reconciled=true", method="PUT"),
            "flush": self.application.flush,
            "retry": self.application.retry_batch,
            "sign": self.application.sign,
            "address": self.ask_for_address,
            "revoked token": self.application.use_revoked_token,
            "go on": self.go_on_as_usual,
            "repeat payments": self.application.repeat_payments,
            "restart": lambda: self.operator.crash() and self.operator.restart(),
            "block": self.operator.block,
            "declare": lambda: self.call("payout-queue?restored=true", method="PUT"),
        }
        if not steps:
            return
        if self.random.random() < 0.5:
            step = self.random.choice(steps)
            self.journal.count("operations", f"early step {step['kind']}")
            for _ in range(self.random.choice([1, 1, 2])):
                self.settle(step)
        else:
            name = self.random.choice(list(actions))
            self.journal.count("operations", f"early {name}")
            actions[name]()

    def ask_for_address(self) -> None:
        if (index := self.call("addresses", {})["index"]) < self.application.next_index:
            self.journal.violation("reused-address", index)
        self.application.next_index = index + 1

    def go_on_as_usual(self) -> None:
        """Nobody has told the application, which repeats its last requests as after any outage."""
        for spend in self.application.owed(*MATCHED, *UNMATCHED)[-8:]:
            self.application.send_again(spend)
        self.application.use_revoked_token()

    def repeat_requests(self) -> None:
        application, self.has_repeated = self.application, True
        if application.repeat_payments():
            self.operator.block(1)
            self.deployment.make_irreversible()
            for spend in application.repeat_payments():
                self.journal.violation("leftover-hold", spend)
        was_open = self.call("payout-queue").get("restored")
        self.operator.sync_example()
        if was_open and not self.call("payout-queue").get("restored"):
            self.journal.violation("reconciled-early", "the example has ended the restore of another application")
        application.repeat_payouts()
        application.claim_ended()

    def settle(self, step: Step) -> None:
        kind, subject, requests = step["kind"], step["subject"], step["requests"]
        if kind == "addresses":
            self.application.new_address()
        elif kind == "token":
            self.send(requests[bool(self.application.token) and subject == self.application.token["id"]])
        elif kind == "wait":
            self.operator.block(1)
            self.deployment.make_irreversible()
        elif kind == "spend":
            # The steps of the payouts have the same approvals.
            self.explain(subject, [it for it in requests if "approve_payouts" not in (it["body"] or {})][-1])
        elif kind == "payout" and requests[0]["method"] == "DELETE":
            self.application.end_payout(self.call(f"payouts/{subject}"), "", "DELETE")
        else:
            self.send(requests[0])

    def send(self, request: dict[str, Any]) -> None:
        self.deployment.call(request["path"].removeprefix("/v1/"), request["body"], request["method"])

    def explain(self, txid: str, dismissal: dict[str, Any]) -> None:
        """Dismisses a spend only if no application will repeat its request."""
        transaction = CTransaction.deserialize(bytes.fromhex(self.call(f"transactions/{txid}")["raw"]))
        spends = [it for it in self.journal.spends if it.kind in UNMATCHED or it.is_unprotected]
        # Only records, stamps and stake have scripts other than P2WPKH.
        is_special = not all(it.scriptPubKey.is_witness_v0_keyhash() for it in transaction.vout)
        is_sweep = not self.operator.sweep and txid in {it["txid"] for it in self.deployment.items("vault", "payments")}
        is_owed = any(it.is_paid_by(txid, transaction) for it in self.application.owed(*MATCHED))
        if is_special and not is_owed or is_sweep and not is_owed or any(it.is_paid_by(txid, transaction) for it in spends):
            self.send(dismissal)
        elif self.has_repeated:
            # A spend that has a conflict can be claimed, or is gone, once that is decided.
            self.operator.block()
            self.repeat_requests()
