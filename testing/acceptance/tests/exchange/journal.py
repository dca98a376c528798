"""What the clients requested, what the responses were, and which guarantees were violated."""

import collections
import contextlib
import dataclasses
import json
import threading
import time
import traceback

ACCEPTED, REFUSED, UNKNOWN = "accepted", "refused", "unknown"


@dataclasses.dataclass
class Response:
    outcome: str
    # The status, error code or exit code.
    code: str
    txid: str | None = None
    detail: str = ""
    payout: int | None = None
    payment_id: str | None = None
    hold: str | None = None
    hint: str = ""
    at: float = dataclasses.field(default_factory=time.time)


@dataclasses.dataclass
class Spend:
    """One request to move money, with all its retries."""

    key: str
    kind: str
    wallet: str
    route: str
    body: dict
    transport: str = "rest"
    # Only this spend has an output with this amount and this hex in its script. Bumps and cancellations have no marker.
    marker: str | None = None
    amount_sat: int = 0
    # The key of the spend that it bumps or cancels.
    amends: str | None = None
    # The outcome of the request to cancel a payout; REFUSED if there was none.
    cancellation: str = REFUSED
    # The secret of a wallet token; None for the operator's token.
    token: str | None = None
    headers: dict = dataclasses.field(default_factory=dict)
    is_approved: bool = False
    # The deployment's day when it was first sent.
    day: int = 0
    # Whether it was paid on an earlier day, and so no longer counts toward a limit.
    is_past: bool = False
    # Whether another program has paid its PSBT with a different transaction.
    is_replaced: bool = False
    # Whether it has ended, and the application has paid its order with new keys; and the key that it replaces in that way.
    is_superseded: bool = False
    replaces: str | None = None
    # Whether a restore has come after it.
    is_restored: bool = False
    # Whether an old machine that still runs may have paid it, which docs/wallet-restore.md lists as unknowable.
    is_unprotected: bool = False
    responses: list[Response] = dataclasses.field(default_factory=list)

    @property
    def outcome(self):
        return self.responses[-1].outcome if self.responses else UNKNOWN

    @property
    def txid(self):
        return self.responses[-1].txid

    @property
    def txids(self):
        return {response.txid for response in self.responses} - {None}

    @property
    def reference(self):
        """JSON-RPC has no references."""
        return None if self.transport == "rpc" else self.body.get("recipients", [self.body])[0].get("reference")

    def is_paid_by(self, txid, transaction):
        scripts = [output.scriptPubKey.hex() for output in transaction.vout if output.nValue == self.amount_sat]
        return txid in self.txids or any(self.marker and self.marker in script for script in scripts)

    def __str__(self):
        codes = ", ".join(response.code for response in self.responses[-6:])
        return f"{self.key} ({self.kind} of {self.wallet} over {self.transport}: {codes}; {self.txid or self.responses[-1].detail})"


class Journal:
    def __init__(self):
        self.lock = threading.Lock()
        self.spends = []
        self.events = []
        self.violations = []

    def count(self, group, kind, detail=None):
        with self.lock:
            self.events.append({"at": time.time(), "group": group, "kind": kind, "detail": detail})

    def violation(self, kind, detail):
        self.count("violations", kind, str(detail))
        self.violations.append(f"{kind}: {detail}")

    @contextlib.contextmanager
    def checking(self, name):
        """Records an error as a violation, so that the remaining checks still run."""
        try:
            yield
        except (AssertionError, LookupError, OSError, StopIteration):
            self.violation(f"aborted-{name}", traceback.format_exc(limit=10, chain=False))

    def kinds(self, group):
        return collections.Counter(event["kind"] for event in self.events if event["group"] == group)

    def report(self):
        """Returns every violated check, with its first cases."""
        lines = []
        for kind, count in self.kinds("violations").items():
            lines += [f"{count} x {kind}", *[f"    {it}" for it in self.violations if it.startswith(f"{kind}:")][:5]]
        return "\n".join(lines)

    def accepted(self):
        """Returns the spends that were given a transaction."""
        return [spend for spend in list(self.spends) if spend.outcome == ACCEPTED and spend.kind != "payout"]

    def summary(self):
        lines = []
        for group in ("operations", "effects", "alerts", "hints", "outcomes", "messages", "faults", "faults not applied", "violations"):
            counts = self.kinds(group)
            lines.append(f"{counts.total()} {group}: " + ", ".join(f"{kind} {count}" for kind, count in sorted(counts.items())))
        return "\n".join(line.removesuffix(": ") for line in lines)

    def save(self, path):
        entries = [*map(dataclasses.asdict, self.spends), *self.events]
        path.write_text("".join(json.dumps(entry) + "\n" for entry in entries))
