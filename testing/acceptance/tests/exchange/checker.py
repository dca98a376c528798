"""Verifies the responses against the node's blocks, with python-bitcoinlib and embit: no code is shared with the wallet.

Transactions that never confirmed are read from the wallets, but only as bytes, which their txids authenticate.
"""

import collections
import contextlib
import itertools
import sqlite3

from bitcoin.core import CBlock, CTransaction, b2lx
from books import differences
from embit.descriptor import Descriptor
from network import PATIENCE_S, get, wait_for
from payment_references import references

from .deployment import PAYING_WALLETS, WALLETS
from .journal import ACCEPTED, REFUSED, UNKNOWN

GAP_LIMIT = 200


def inputs(transaction):
    return [(b2lx(txin.prevout.hash), txin.prevout.n) for txin in transaction.vin]


def by_txid(transactions):
    return {b2lx(transaction.GetTxid()): transaction for transaction in transactions}


def read_blocks(deployment):
    """Yields the newest first."""
    block_hash = deployment.read_node("chain")["best_block_hash"]
    while int(block_hash, 16):
        block = CBlock.deserialize(get(f"{deployment.node}/v1/blocks/{block_hash}/raw").body)
        yield block
        block_hash = b2lx(block.hashPrevBlock)


def read_chain(deployment):
    return (transaction for block in read_blocks(deployment) for transaction in block.vtx)


def read_stored(deployment):
    """No route returns the bytes of a transaction that never reached the network."""
    for wallet in WALLETS:
        uri = (deployment.folder / "wallets" / f"{wallet}.sqlite").as_uri()
        with contextlib.closing(sqlite3.connect(f"{uri}?mode=ro", uri=True, timeout=PATIENCE_S)) as database:
            rows = database.execute("SELECT raw FROM transactions WHERE raw IS NOT NULL").fetchall()
        yield from (CTransaction.deserialize(raw) for [raw] in rows)


class Checker:
    """Reads a deployment that has settled."""

    def __init__(self, deployment, journal):
        self.deployment, self.journal = deployment, journal
        self.confirmed = by_txid(read_chain(deployment))
        self.spent = {outpoint for transaction in self.confirmed.values() for outpoint in inputs(transaction)}
        self.known = by_txid(read_stored(deployment)) | self.confirmed
        self.listed = {wallet: list(deployment.items(wallet, "payments")) for wallet in WALLETS}
        self.failed = {payment["txid"] for payments in self.listed.values() for payment in payments if payment["state"] == "failed"}
        self.payouts = {payout["request_id"]: payout for wallet in PAYING_WALLETS for payout in deployment.items(wallet, "payouts")}
        self.outputs_by_amount = collections.defaultdict(list)
        for txid, transaction in self.known.items():
            for output in transaction.vout:
                self.outputs_by_amount[output.nValue].append((txid, output.scriptPubKey.hex()))
        amendments = [spend for spend in journal.spends if spend.amends and spend.outcome != REFUSED]
        amended = {spend.amends for spend in amendments}
        # The transactions that conflict because a client asked for it.
        self.contested = {spend.txid for spend in amendments}
        self.contested.update(txid for spend in journal.spends if spend.key in amended for txid in self.attempts(spend))

    def attempts(self, spend):
        return [txid for txid, script in self.outputs_by_amount[spend.amount_sat] if spend.marker and spend.marker in script]

    def payments(self, spend):
        return [txid for txid in self.attempts(spend) if txid in self.confirmed]

    def is_excluded(self, txid):
        """Returns whether it or an ancestor lost a conflict that a bump or cancellation caused."""
        lineage, queue, has_conflict = {txid}, [txid], False
        for member in queue:
            if member in self.known and member not in self.confirmed:
                outpoints = inputs(self.known[member])
                has_conflict |= not self.spent.isdisjoint(outpoints)
                parents = {parent for parent, _ in outpoints} - lineage
                lineage |= parents
                queue += parents
        if has_conflict:
            return not lineage.isdisjoint(self.contested)
        # A replaced ancestor can confirm after all, but a payment that was reported as failed is not sent again.
        return txid in self.failed and not self.contested.isdisjoint(lineage - {txid})

    def check(self):
        for spend in self.journal.spends:
            if spend.kind == "payout":
                self.check_payout(spend)
            elif spend.marker:
                self.check_spend(spend)
            if spend.marker and not spend.is_restored and not spend.is_replaced:
                self.check_payment_id(spend)
        for wallet in WALLETS:
            with self.journal.checking("balance"):
                self.check_states(wallet)
                self.check_balance(wallet)
        with self.journal.checking("events"):
            self.check_events()
        with self.journal.checking("references"):
            self.check_references()
        self.check_explorer()

    def check_spend(self, spend):
        payments = self.payments(spend)
        if len(payments) > 1:
            self.journal.violation("paid-twice", f"{spend} in {payments}")
        if spend.outcome == REFUSED and payments:
            self.journal.violation("refused-but-paid", f"{spend} in {payments}")
        if spend.outcome == ACCEPTED:
            if spend.txid in self.known and spend.txid not in self.attempts(spend):
                self.journal.violation("wrong-transaction", spend)
            elif not payments and not self.is_excluded(spend.txid):
                self.journal.violation("not-delivered", spend)

    def check_payout(self, spend):
        """Each payout is accepted, and has exactly one output on the chain unless it was cancelled."""
        payout, payments = self.payouts.get(spend.key), self.payments(spend)
        if not payout or payout["id"] != spend.responses[-1].payout:
            self.journal.violation("lost-payout", f"{spend} is {payout}")
            return
        is_cancelled = spend.cancellation == ACCEPTED or (spend.cancellation == UNKNOWN and payout["state"] == "cancelled")
        self.journal.count("outcomes", f"payout {payout['state']}")
        if (payout["state"], payments) != (("cancelled", []) if is_cancelled else ("confirmed", [payout["txid"]])):
            self.journal.violation("wrong-payout", f"{payout}, cancellation {spend.cancellation}, is paid in {payments}")
        elif payments and self.confirmed[payout["txid"]].vout[payout["vout"]].scriptPubKey.hex() != spend.marker:
            self.journal.violation("wrong-output", payout)

    def check_references(self):
        """Each attempt has the reference of its request, and a payee's deposit shows what its transaction has."""
        published = {txid: references(transaction) for txid, transaction in self.known.items()}
        for spend in self.journal.spends:
            for txid in self.attempts(spend) if spend.kind in ("deposit", "withdrawal", "psbt", "payout") and not spend.is_replaced else []:
                self.journal.count("effects", "reference" if spend.reference else "no reference")
                if (found := published[txid].get(bytes.fromhex(spend.marker))) != spend.reference:
                    self.journal.violation("wrong-reference", f"{spend} has {spend.reference}, and {txid} has {found}")
        for deposit in (it for wallet in PAYING_WALLETS for it in self.deployment.items(wallet, "deposits")):
            txid, vout = deposit["id"].split(":")
            if txid in self.known and deposit.get("reference") != published[txid].get(bytes(self.known[txid].vout[int(vout)].scriptPubKey)):
                self.journal.violation("wrong-reference", deposit)

    def check_events(self):
        def items(resource):
            return self.deployment.items("hot", resource)

        if found := differences(items("account-events"), items):
            self.journal.violation("wrong-events", f"only the events or only the lists have {found}")

    def check_payment_id(self, spend):
        attempts = self.attempts(spend)
        announced = [message["data"]["payment"] for message in self.deployment.books.messages[spend.wallet]]
        ids = {payment["payment_id"] for payment in self.listed[spend.wallet] + announced if payment["txid"] in attempts}
        ids |= {response.payment_id for response in spend.responses} | {self.payouts.get(spend.key, {}).get("payment_id")}
        if len(ids - {None}) > 1:
            self.journal.violation("changed-id", f"{spend} has {ids}")

    def check_states(self, wallet):
        for payment in self.listed[wallet]:
            is_confirmed = payment["txid"] in self.confirmed
            if (payment["state"] == "confirmed") != is_confirmed or payment["state"] in ("unsent", "pending"):
                self.journal.violation("wrong-state", f"{wallet}, {'in a' if is_confirmed else 'in no'} block: {payment}")

    def holdings_sat(self, wallet):
        unspent_sat = collections.Counter()
        for txid, transaction in self.confirmed.items():
            for index, output in enumerate(transaction.vout):
                unspent_sat[bytes(output.scriptPubKey)] += 0 if (txid, index) in self.spent else output.nValue
        public, expected_sat = self.deployment.call(f"wallets/{wallet}"), 0
        for keychain in ("external_descriptor", "internal_descriptor"):
            descriptor, last_used = Descriptor.from_string(public[keychain]), 0
            for index in itertools.count():
                script = descriptor.derive(index).script_pubkey().data
                if script in unspent_sat:
                    expected_sat, last_used = expected_sat + unspent_sat[script], index
                elif index > last_used + GAP_LIMIT:
                    break
        return expected_sat

    def check_balance(self, wallet):
        expected_sat, balance = self.holdings_sat(wallet), self.deployment.call(f"wallets/{wallet}/balance")
        if not expected_sat == balance["confirmed_sat"] == balance["total_sat"]:
            self.journal.violation("wrong-balance", f"{wallet} has {expected_sat} sat and reports {balance}")
        if wallet in self.deployment.books.secrets:
            self.check_books(wallet, expected_sat)

    def check_books(self, wallet, expected_sat):
        wait_for("the webhook", lambda: not any(webhook["pending"] for webhook in self.deployment.items(wallet, "webhooks")))
        books = self.deployment.books
        unconfirmed = [txid for txid, entry in books.entries[wallet].items() if txid not in self.confirmed or not entry["confirmations"]]
        if books.balance_sat(wallet) != expected_sat or unconfirmed:
            detail = f"{wallet} has {expected_sat} sat and its books {books.balance_sat(wallet)}; unconfirmed: {unconfirmed}"
            self.journal.violation("wrong-books", detail)

    def check_explorer(self):
        """It has shown the tip once, so each of its database connections must."""
        tips = {self.deployment.explorer_tip() for _ in range(16)}
        if tips != {self.deployment.read_node("chain")["best_block_hash"]}:
            self.journal.violation("stale-explorer", tips)
