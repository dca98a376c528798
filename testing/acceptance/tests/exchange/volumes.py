"""Restores of the wallet's directory, with a second application on the wallet that goes on as usual meanwhile."""

import collections
import contextlib
import shutil

from embit.script import address_to_scriptpubkey
from network import SOMEBODY
from synod_client import ControlError

from .checker import read_chain
from .customers import Customers


class CustomersOnVolumes(Customers):
    """The second application pays salaries, directly or as payouts, and each time repeats its last requests."""

    salaries = range(700_000, 700_000)

    def copy(self, source, target):
        deployment = self.deployment
        deployment.wallet.kill()
        target.mkdir(exist_ok=True)
        for file in target.glob("hot.*"):
            file.unlink()
        for file in source.glob("hot.*"):
            shutil.copy(file, target)
        deployment.wallet.start("--unlock", f"hot={deployment.password_file}")

    def back_up(self):
        with self.running:
            self.copy(self.deployment.folder / "wallets", self.deployment.folder / "volume")

    def restore(self):
        with self.running:
            self.copy(self.deployment.folder / "volume", self.deployment.folder / "wallets")
            self.pay_salaries()
            # The queue and the second application run before the operator reacts.
            if not self.hot.payout_queue()["settings"]["paused"]:
                with contextlib.suppress(ControlError):
                    self.hot.flush_payouts()

    def end_restore(self):
        """The list shows the operator that the second application has to repeat its requests."""
        for amount_sat in self.salaries:
            with contextlib.suppress(ControlError):
                if amount_sat % 2:
                    self.hot.pay(SOMEBODY, amount_sat, idempotency_key=f"salary-{amount_sat}", restored=True)
                else:
                    self.hot.create_payout(SOMEBODY, amount_sat, idempotency_key=f"salary-{amount_sat}")
        super().end_restore()

    def transfer(self):
        self.salaries = range(self.salaries.start, self.salaries.stop + 1)
        self.pay_salaries()
        super().transfer()

    def pay_salaries(self):
        for amount_sat in self.salaries[-6:]:
            try:
                (self.hot.pay if amount_sat % 2 else self.hot.create_payout)(SOMEBODY, amount_sat, idempotency_key=f"salary-{amount_sat}")
            except ControlError as error:
                self.journal.count("outcomes", f"salary ({error.code})")

    def run(self, calm):
        super().run(calm)
        self.hot.call("PUT", "/payout-queue?restored=true")

    def check(self):
        super().check()
        script = address_to_scriptpubkey(SOMEBODY).data
        outputs = (it for transaction in read_chain(self.deployment) for it in transaction.vout)
        paid = collections.Counter(it.nValue for it in outputs if it.scriptPubKey == script)
        for amount_sat, count in paid.items():
            self.journal.count("outcomes", "salary paid")
            if count > 1:
                self.journal.violation("paid-twice", f"the salary of {amount_sat} sat")
