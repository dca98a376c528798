"""Random requests are stored as an earlier release stores them, so that a key that is repeated after an upgrade finds its payment.

Two networks with the same seed get the same requests, over REST and by the command line. The order of inputs and outputs and
the lock time are random, so transactions and coins are named by their contents.

SYNOD_EARLIER_BIN names the folder with those programs, and SYNOD_REQUESTS the number of requests for each kind of network.
With `-s` the test counts the results.
"""

import collections
import contextlib
import difflib
import hashlib
import json
import os
import random
import re
import sqlite3
import subprocess

import pytest
from bitcoin.core import CTransaction, b2lx
from synod_client import Network

from network import PATIENCE_S, SOMEBODY, bearer, program, request

EARLIER = os.environ.get("SYNOD_EARLIER_BIN")
SEED = int(os.environ.get("SYNOD_SWEEP_SEED", "1"))
REQUESTS = int(os.environ.get("SYNOD_REQUESTS", "150"))
NETWORKS = {
    "pow": ("--preset", "regtest"),
    "pos": ("--engine", "pos", "--validators", "2"),
    "no-fees": ("--engine", "raft", "--no-fees"),
}
ADDRESSES = [SOMEBODY, "bcrt1qw508d6qejxtdg4y5r3zarvary0c5xw7kygt080", "mipcBbFg9gMiCh81Kj8tqqdgoZub1ZJRfn"]
OTHER_NETWORK = "bc1qw508d6qejxtdg4y5r3zarvary0c5xw7kv8f3t4"
# Times, and what depends on the order of outputs, the lock time or the length of a signature.
RANDOM_FIELDS = {"created_at", "requested_at", "expires_at", "held_until", "vout", "lock_time", "weight"}
HASH = re.compile(r"\b([0-9a-f]{64})(?::(\d+))?")
NAME = re.compile(r"<(tx|coin) [^>]+>")


class Side:
    """A network with the wallet `shop`, and the programs of one release."""

    def __init__(self, network, folder, programs):
        self.network, self.folder, self.programs = network, folder, programs
        self.names, self.rows, self.weights = {}, {}, []
        # The default of `retry` differs from that of 0.10.0, and takes no part in matching a repetition.
        self.columns = ", ".join(it["name"] for it in self.query("PRAGMA table_info(requests)") if it["name"] != "is_single")

    def query(self, statement):
        path = self.folder / "data/wallet/wallets/shop.sqlite"
        with contextlib.closing(sqlite3.connect(f"file:{path}?mode=ro", uri=True)) as database:
            database.row_factory = sqlite3.Row
            return [dict(row) for row in database.execute(statement)]

    def learn(self, raw, deposit=None):
        """Names a transaction and its outputs, and describes it. A deposit is named by its amount alone."""
        transaction = CTransaction.deserialize(raw)
        txid, outputs = b2lx(transaction.GetTxid()), [f"{it.nValue} to {it.scriptPubKey.hex()}" for it in transaction.vout]
        if deposit is None:
            inputs = [(self.names[f"{b2lx(it.prevout.hash)}:{it.prevout.n}"], it.nSequence) for it in transaction.vin]
            contents = {"version": transaction.nVersion, "inputs": sorted(inputs), "outputs": sorted(outputs)}
        else:
            contents = deposit
        name = hashlib.sha256(json.dumps(contents).encode()).hexdigest()[:8]
        self.names[txid] = f"<tx {name}>"
        self.names |= {f"{txid}:{vout}": f"<coin {name} {output}>" for vout, output in enumerate(outputs)}
        return {"transaction": contents, "weight": transaction.calc_weight()}

    def fund(self, amount_sat):
        txid = self.network.faucet(self.network.wallet("shop").call("POST", "/addresses", {"min_index": 1})["address"], amount_sat)
        self.learn(bytes.fromhex(self.network.explorer.call("GET", f"/api/tx/{txid}/hex")), amount_sat)

    def comparable(self, value):
        if isinstance(value, dict):
            return {key: self.comparable(item) for key, item in value.items() if key not in RANDOM_FIELDS}
        if isinstance(value, list):
            return sorted(map(self.comparable, value), key=json.dumps)
        if not isinstance(value, str):
            return value
        # A text lists coins in the order of their txids.
        names = iter(sorted(self.names.get(it[0], it[0]) for it in HASH.finditer(value)))
        return HASH.sub(lambda _: next(names), value)

    def stored(self):
        """Returns the requests and attempts that are new or have changed."""
        rows = {("request", row["request"]): row for row in self.query(f"SELECT {self.columns} FROM requests")}
        attempts = "payments LEFT JOIN transactions USING (txid) LEFT JOIN payment_list USING (txid)"
        for row in self.query(f"SELECT id, request, coalesce(payments.raw, transactions.raw, draft) AS raw FROM {attempts} ORDER BY id"):
            rows["attempt", row["id"]] = self.learn(row.pop("raw")) | row
        changed = [row for key, row in rows.items() if self.rows.get(key) != row]
        self.rows, self.weights = rows, [row.get("weight") for row in changed]
        return self.comparable(changed)

    def send(self, wanted):
        """Returns the status or exit code of a request, its code, and what it has stored."""
        ids = {name: real for real, name in self.names.items()}
        route, *arguments = json.loads(NAME.sub(lambda name: ids[name[0]], json.dumps(wanted)))
        status, code = self.run(*arguments) if route == "command" else self.call(route, *arguments)
        return {"status": status, "code": code, "stored": self.stored()}

    def call(self, method, path, body=None, key=None):
        service = self.network.endpoints["wallet"]
        headers = bearer(service["token"]) | ({} if key is None else {"Idempotency-Key": key})
        response = request(method, f"{service['url']}/v1/wallets/shop{path}", body, headers)
        return response.status, response.json.get("code") if response.body else None

    def run(self, *arguments):
        environment = os.environ | {"SYNOD_DATA": str(self.folder / "data"), "SYNOD_WALLET_DIR": str(self.folder / "none")}
        command = [self.programs, "-w", "shop", "--json", "--yes", *arguments]
        done = subprocess.run(command, capture_output=True, text=True, timeout=PATIENCE_S, env=environment, cwd=self.folder)
        return done.returncode, (json.loads(done.stdout).get("error") or {}).get("code")

    def state(self):
        """Returns what the next request can refer to."""
        wallet = self.network.wallet("shop")
        payments, coins = (wallet.call("GET", f"/{name}?limit=1000")["items"] for name in ("payments", "coins"))
        pending = [it for it in payments if it["state"] == "pending"]
        return {
            "payments": [self.names[it["txid"]] for it in pending[:4] or payments[:1]],
            "drafts": [it["id"] for it in self.query("SELECT id FROM payments WHERE state = 'draft' ORDER BY id")],
            "coins": sorted(self.names[it["outpoint"]] for it in coins),
        }


class Requests:
    """Draws requests. Most are valid; some have several faults."""

    def __init__(self, chance, validators):
        self.chance, self.validators, self.keyed, self.state = chance, validators, [], {}

    def rarely(self, usual, *others):
        return self.chance.choice(others) if self.chance.random() < 0.06 else usual

    def some(self, share, **fields):
        return {name: value for name, value in fields.items() if self.chance.random() < share}

    def key(self):
        return self.rarely(self.chance.choice([None, *[f"key-{self.chance.randrange(REQUESTS * 2)}"] * 3]), "k" * 129)

    def fee(self):
        return self.some(0.6, fee_rate_sat_vb=self.rarely(self.chance.choice([1, 2, 2, 3.5, 7, 12]), 20_000))

    def amount(self):
        return self.rarely(self.chance.randrange(20_000, 900_000), 100, 10**11)

    def payment_body(self):
        recipients = []
        for address in self.chance.sample(ADDRESSES, self.rarely(self.chance.choice([1, 1, 2, 3]), 0)):
            reference = self.some(0.3, reference=self.rarely(f"INV-{self.chance.randrange(99)}", " x", "r" * 35))
            recipients.append({"address": self.rarely(address, OTHER_NETWORK, SOMEBODY), "amount_sat": self.amount(), **reference})
        coins = self.chance.sample(self.state["coins"], min(len(self.state["coins"]), 2))
        options = self.some(0.25, label=self.rarely("rent", "l" * 2000), metadata={"n": self.rarely("1", "m" * 5000)})
        options |= self.some(0.2, unconfirmed=True, fee_from_amount=True, raise_fee=True) | {"retry": self.chance.random() < 0.8}
        options |= self.some(0.25, **{"from": self.rarely(coins, ["coin"], ["ab" * 32 + ":0"])})
        return {"recipients": recipients, **self.fee(), **options}

    def payment(self):
        query = self.rarely("", "?restored=true", "?restored=false", f"?paid_by={self.txid()}")
        return "POST", f"/payments{query}", self.payment_body() | self.some(0.15, dry_run=True), self.key()

    def draft(self):
        if self.state["drafts"] and self.chance.random() < 0.6:
            return "DELETE", f"/psbts/{self.state['drafts'][0]}"
        return "POST", "/psbts", self.payment_body() | self.some(0.15, dry_run=True), self.key()

    def options(self, body, key=None):
        """Returns the options of a command that say what a body says."""
        options = [f"--{name.replace('_', '-')}" for name in ("unconfirmed", "fee_from_amount", "cancel_later", "dry_run") if name in body]
        options += [f"--from={coin}" for coin in body.get("from", [])]
        values = {"fee-rate": body.get("fee_rate_sat_vb"), "label": body.get("label"), "request-id": key}
        options += [f"--{name}={value}" for name, value in values.items() if value is not None]
        has_references = any("reference" in it for it in body.get("recipients", []))
        for it in body.get("recipients", []):
            link = f"bitcoin:{it['address']}?amount={it['amount_sat'] / 1e8:.8f}&label=Ann"
            options.append("--to=" + self.chance.choice([link, f"{it['address']}:{it['amount_sat']}"]))
            options += self.rarely([f"--reference={it.get('reference', 'INV')}"], []) * has_references
        return options

    def send(self):
        body, key = self.payment_body(), self.key()
        if self.chance.random() < 0.15:
            return "command", "psbt", "create", *self.options(body, key)
        extra = self.rarely([], ["--max"], ["--no-retry"], ["--restored"], ["--allow-high-fee"], ["--recovery-path=1"])
        if self.chance.random() < 0.08 and "from" in body:
            body["recipients"], body["from"], extra = [], body["from"][:1], [SOMEBODY, "--max"]
        return "command", "send", *self.options(body | self.some(0.15, dry_run=True), key), *extra

    def repeat(self):
        """Repeats a request with a key: as it was, with a change, or by another route."""
        method, path, body, key = self.chance.choice(self.keyed[-8:] or [self.payment()])
        if "recipients" not in body:
            return method, path, body, key
        if "from" in body:
            body = body | {"from": body["from"][::-1]}
        body = body | self.some(0.12, label="other", fee_rate_sat_vb=4, unconfirmed=True, metadata={"n": "2"}, dry_run=True)
        if self.chance.random() < 0.3:
            return "command", "send", *self.options(body, key)
        return method, self.chance.choice([path, path, "/payments", "/psbts"]), body, key

    def txid(self):
        return self.rarely(self.chance.choice(self.state["payments"]), "cd" * 32)

    def bump(self):
        action = self.chance.choice(["bump", "bump", "cancel", "cpfp"])
        body = self.some(0.8, fee_rate_sat_vb=self.chance.randrange(1, 40)) | self.some(0.15, dry_run=True)
        body |= self.some(0.5 * (action != "cpfp"), cancel_later=True) | self.some(0.2 * (action == "bump"), fee_from_amount=True)
        if self.chance.random() < 0.3:
            return "command", action, self.txid(), *self.options(body)
        return "POST", f"/payments/{self.txid()}/{action}" + self.chance.choice(["", "", "", "/psbt"]), body, self.key()

    def stake(self):
        delegate = self.rarely(self.chance.choice(self.validators), "ef" * 20)
        amount = self.rarely(self.chance.randrange(10**9, 11 * 10**8), 500)
        action, body = self.chance.choice(["delegate"] * 4 + ["unbond"] * 2 + ["withdraw"]), self.fee()
        if self.chance.random() < 0.3:
            arguments = {"delegate": [f"{amount}sat", "--delegate", delegate], "unbond": ["--delegate", delegate], "withdraw": []}
            return "command", "stake", action, *arguments[action], *self.options(body)
        body |= {"delegate": {"delegate": delegate, "amount_sat": amount}, "unbond": {"delegate": delegate}, "withdraw": {}}[action]
        if self.chance.random() < 0.2:
            return "POST", "/stake/psbts", {action: body}, self.key()
        return "POST", f"/stake/{action}", body | self.some(0.15, dry_run=True), self.key()

    def record(self):
        store, name, body = self.rarely("books", "other", "No Name"), f"k{self.chance.randrange(5)}", self.fee()
        if self.chance.random() < 0.3:
            return "command", "record", "put", store, name, "value", *self.options(body, self.key())
        body |= {"put": [{"key": name, "value": "value"}]} | self.some(0.15, dry_run=True)
        return "POST", f"/stores/{store.replace(' ', '%20')}/records", body, self.key()

    def payout(self):
        if self.chance.random() < 0.4:
            return "POST", "/payout-queue/flush", self.some(0.15, dry_run=True), self.key()
        body = {"address": self.chance.choice(ADDRESSES), "amount_sat": self.amount()} | self.some(0.3, reference="INV", label="wage")
        return "POST", "/payouts", body, self.key()

    def other(self):
        if self.chance.random() < 0.5:
            return "POST", "/coins/consolidate", {"below_sat": 3_000_000, **self.fee()}, self.key()
        # Without a key, a stamp has a random nonce.
        body = {"digests": [self.chance.randbytes(32).hex()], **self.fee()} | self.some(0.15, dry_run=True)
        return "POST", "/stamps", body, f"stamp-{self.chance.randrange(20)}"

    def draw(self, kind, state):
        self.state = state
        weights = {"payment": 6, "draft": 2, "send": 4, "repeat": 4, "bump": 4, "payout": 2, "other": 1}
        weights |= {"stake": 6 if kind == "pos" else 0.2, "record": 0.2 if kind == "pow" else 3}
        (topic,) = self.chance.choices(list(weights), list(weights.values()))
        wanted = getattr(self, topic)()
        if wanted[0] == "POST" and wanted[3] is not None:
            self.keyed.append(wanted)
        return topic, wanted


@pytest.mark.skipif(not EARLIER, reason="SYNOD_EARLIER_BIN is not set")
@pytest.mark.parametrize("kind", NETWORKS)
def test_requests_are_stored_as_in_the_earlier_release(kind, tmp_path_factory, monkeypatch):
    chance, results = random.Random(f"{SEED} {kind}"), collections.Counter()
    with contextlib.ExitStack() as cleanup:

        def start():
            folder, options = tmp_path_factory.mktemp(kind), ("--mine", "manual", "--seed", "1", "--wallet", "shop")
            return Side(cleanup.enter_context(Network.up(folder, *NETWORKS[kind], *options)), folder, program("synod-wallet"))

        with monkeypatch.context() as patch:
            patch.setenv("SYNOD_BIN", EARLIER)
            old = start()
        new = start()
        # A later migration may have added columns.
        new.columns = old.columns

        def compare(wanted):
            expected, found = old.send(wanted), new.send(wanted)
            lines = (json.dumps(it, indent=1).splitlines() for it in (expected, found))
            if found["stored"] != expected["stored"]:
                pytest.fail("\n".join([repr(wanted), *difflib.unified_diff(*lines, "earlier", "current", lineterm="")]))
            return expected

        def mine():
            for side in old, new:
                side.network.mine()

        def fund(count, least_sat=10**6):
            for amount_sat in [chance.randrange(least_sat, min(least_sat * chance.choice([10, 100]), 10**9)) for _ in range(count)]:
                for side in old, new:
                    side.fund(amount_sat)

        for side in old, new:
            side.network.wallet("shop").configure_payouts(paused=True)
            if kind != "no-fees":
                side.network.set_fees(3)
        fund(12)
        if kind == "pos":
            fund(12, least_sat=9 * 10**8)
        mine()
        assert compare(("POST", "/stores", {"store": "books", "wait": "pending"}))["status"] == 201
        mine()
        validators = old.network.explorer.call("GET", "/v1/validators")["validators"] if kind == "pos" else [{"delegate": "ab" * 20}]
        requests = Requests(chance, sorted(it["delegate"] for it in validators))
        if kind == "pos":
            assert compare(("POST", "/stake/delegate", {"delegate": requests.validators[0], "amount_sat": 10**9}))["status"] == 201
        for _ in range(REQUESTS):
            state = old.state()
            assert new.state() == state
            topic, wanted = requests.draw(kind, state)
            result = compare(wanted)
            results[topic, result["status"], result["code"] or ""] += 1
            # The fee of a child or a replacement depends on the length of its parent's signatures, which is rarely shorter.
            if chance.random() < 0.12 or old.weights != new.weights:
                mine()
            if chance.random() < 0.05:
                fund(1)
    print(*(f"{count:4} {topic} {status} {code}" for (topic, status, code), count in sorted(results.items())), sep="\n")
    assert {0, 201, 422} <= {status for _, status, _ in results}, "too few requests were paid or refused"
