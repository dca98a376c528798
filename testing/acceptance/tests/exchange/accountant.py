"""Reads the statements of `hot` and the deposits of the watch-only wallet `till` while a run lasts."""

import time

from network import get

from .checker import read_blocks

# Times are in whole seconds.
ROUNDING_S = 2


class Accountant:
    def __init__(self, deployment, journal):
        self.deployment, self.journal = deployment, journal
        self.first_minute = int(time.time()) // 60
        # The closing totals by the period's last minute and its last block.
        self.closings = {}
        # By txid, a time at which the explorer had the deposit.
        self.paid_by = {}
        self.address = deployment.new_address("till")
        self.opened_by = deployment.wallet.process

    def past_minutes(self):
        return range(self.first_minute, int(time.time() - ROUNDING_S) // 60)

    def close_period(self):
        """Reads each period as soon as it is over, while some of its transactions are unconfirmed."""
        if set(self.past_minutes()) - {minute for minute, _ in self.closings}:
            self.read_statement()

    def read_statement(self):
        for minute in self.past_minutes()[-3:]:
            last = next((it.GetHash() for it in read_blocks(self.deployment) if it.nTime // 60 <= minute), None)
            until = time.strftime("%Y-%m-%dT%H:%M", time.gmtime(minute * 60))
            closing = self.statement(f"?until={until}")["closing"]
            if (earlier := self.closings.get((minute, last), closing)) != closing:
                self.journal.violation("changed-statement", f"{until} closed with {earlier}, and now with {closing}")
            self.closings[minute, last] = closing
        return self.closings

    def statement(self, query=""):
        statement = self.deployment.call(f"wallets/hot/history/statement{query}")
        for total in "balance", "stake":
            change_sat = sum(row[f"{total}_change_sat"] for row in statement["rows"])
            if statement["opening"][f"{total}_sat"] + change_sat != statement["closing"][f"{total}_sat"]:
                self.journal.violation("wrong-statement", f"the rows of {query} sum to {change_sat} sat of {statement['closing']}")
        return statement

    def pay_till(self):
        txid = self.deployment.control("POST", "faucet", {"address": self.address, "amount_sat": 50_000})["txid"]
        # An open wallet notes the time of its next sync, which depends on the machine's load.
        is_open = self.opened_by is self.deployment.wallet.process and self.deployment.wallet.is_running
        if not is_open and get(f"{self.deployment.explorer.url}/api/tx/{txid}").status == 200:
            # The explorer follows the network's clock, which each requested block moves ahead under pos.
            self.paid_by[txid] = max(time.time(), self.deployment.control("GET", "time")["unix"])
        return txid in self.paid_by

    def read_till(self):
        paid_by, self.paid_by, self.opened_by = self.paid_by, {}, self.deployment.wallet.process
        for deposit in self.deployment.items("till", "deposits"):
            if (txid := deposit["id"].split(":")[0]) in paid_by:
                block_time = get(f"{self.deployment.explorer.url}/api/tx/{txid}/status").json.get("block_time") or 0
                if deposit["first_seen_at"] > max(paid_by[txid] + ROUNDING_S, block_time):
                    self.journal.violation("late-deposit", f"paid by {paid_by[txid]:.0f}: {deposit}")
        return paid_by
