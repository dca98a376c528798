"""An exchange that keeps an account for each customer, from the events of one wallet."""

import sqlite3
from typing import Any

from synod_client import ControlError, Wallet

SETTINGS = {"max_fee_rate_sat_vb": 50, "retry_failed": True}
SCHEMA = """
CREATE TABLE IF NOT EXISTS addresses (address TEXT PRIMARY KEY, customer TEXT UNIQUE, number INTEGER UNIQUE);
CREATE TABLE IF NOT EXISTS deposits (id TEXT PRIMARY KEY, address TEXT, amount_sat INTEGER, state TEXT);
CREATE TABLE IF NOT EXISTS withdrawals (id TEXT PRIMARY KEY, customer TEXT, address TEXT, amount_sat INTEGER, state TEXT);
CREATE TABLE IF NOT EXISTS progress AS SELECT NULL AS cursor;
"""
BALANCE = """
SELECT (SELECT total(amount_sat) FROM deposits JOIN addresses USING (address) WHERE customer = :name AND state = 'settled')
     - (SELECT total(amount_sat) FROM withdrawals WHERE customer = :name AND state != 'cancelled')
"""


class Exchange:
    """For one thread at a time. After an error or a crash, any call can be repeated."""

    def __init__(self, wallet: Wallet, database: sqlite3.Connection):
        self.wallet, self.database = wallet, database
        database.executescript(SCHEMA)
        wallet.call("PUT", "/payout-queue", SETTINGS)

    def deposit_address(self, customer: str) -> str:
        if row := self.database.execute("SELECT address FROM addresses WHERE customer = ?", [customer]).fetchone():
            return str(row[0])
        with self.database:
            issued = self.wallet.call("POST", "/addresses", {"label": customer, "min_index": self._next_index()})
            self.database.execute("INSERT INTO addresses VALUES (?, ?, ?)", [issued["address"], customer, issued["index"]])
        return str(issued["address"])

    def balance_sat(self, customer: str) -> int:
        return int(self.database.execute(BALANCE, {"name": customer}).fetchone()[0])

    def withdraw(self, request_id: str, customer: str, address: str, amount_sat: int) -> None:
        """Debits the account. The next `sync` hands the withdrawal to the wallet."""
        with self.database:
            values = [request_id, customer, address, amount_sat]
            self.database.execute("INSERT OR IGNORE INTO withdrawals VALUES (?, ?, ?, ?, 'new')", values)
            if amount_sat <= 0 or self.balance_sat(customer) < 0:
                raise ValueError(f"{customer} cannot withdraw {amount_sat} sat")

    def sync(self) -> list[dict[str, Any]] | None:
        """Applies the new events, and queues the new withdrawals.

        While a restored wallet waits for its operator, it queues none, and returns the outputs that no application has claimed.
        """
        self._apply_events()
        if (queue := self.wallet.call("GET", "/payout-queue")).get("restored"):
            return list(queue.get("unclaimed_outputs", []))
        # The wallet may have a submitted withdrawal even if its response is lost, so that one is repeated after a restore.
        with self.database:
            self.database.execute("UPDATE withdrawals SET state = 'submitted' WHERE state = 'new'")
        for row in self.database.execute("SELECT id, address, amount_sat FROM withdrawals WHERE state = 'submitted'").fetchall():
            with self.database:
                self.database.execute("UPDATE withdrawals SET state = ? WHERE id = ?", [self._queue(*row), row[0]])
        return None

    def _apply_events(self) -> None:
        """Stores the new states in one transaction with their cursor."""
        with self.database:
            for event in self._new_events():
                if deposit := event.get("deposit"):
                    self.database.execute("REPLACE INTO deposits VALUES (:id, :address, :amount_sat, :state)", deposit)
                if payout := event.get("payout"):
                    self.database.execute("UPDATE withdrawals SET state = :state WHERE id = :request_id AND state != 'cancelled'", payout)
                self.database.execute("UPDATE progress SET cursor = :id", event)

    def _next_index(self) -> int:
        return int(self.database.execute("SELECT coalesce(max(number) + 1, 0) FROM addresses").fetchone()[0])

    def _queue(self, request_id: str, address: str, amount_sat: int) -> str:
        try:
            self.wallet.create_payout(address, amount_sat, idempotency_key=request_id)
        except ControlError as error:
            if error.status not in (400, 413, 422):
                raise
            return "cancelled"
        return "queued"

    def _new_events(self) -> list[dict[str, Any]]:
        [cursor] = self.database.execute("SELECT cursor FROM progress").fetchone()
        try:
            if not self.wallet.payout_queue().get("restored"):
                return self.wallet.account_events(cursor)
        except ControlError as error:
            if error.code != "cursor-gone":
                raise
            self.wallet.call("PUT", "/payout-queue?restored=true")
        self._repeat_requests()
        self.database.execute("DELETE FROM deposits")
        return self.wallet.account_events()

    def _repeat_requests(self) -> None:
        """Repeats the requests that a restored wallet may have lost. It then watches every address, and finds what was paid."""
        self.wallet.call("PUT", "/payout-queue", SETTINGS)
        # The key keeps each further `sync` from using up an address.
        index = self._next_index()
        self.wallet.call("POST", "/addresses", {"min_index": index}, f"exchange-restore-{index}")
        # A copy that has this key from an earlier restore has only repeated its response.
        if any(step["kind"] == "addresses" for step in self.wallet.call("GET", "/reconciliation")["steps"]):
            self.wallet.call("POST", "/addresses", {"min_index": index})
        submitted = "SELECT id, address, amount_sat FROM withdrawals WHERE state NOT IN ('new', 'cancelled') ORDER BY rowid"
        for row in self.database.execute(submitted):
            self._queue(*row)
