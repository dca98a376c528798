"""A limit on text counts the unit that docs/reference/limits.md names, on every route and command."""

import csv
import io
import itertools
import json
import re
import subprocess
import urllib.parse

import pytest

from network import PATIENCE_S, ROOT, SOMEBODY, Network, Person, bearer, program, request

# An unfunded transaction that pays 50,000 sat.
RAW = "020000000001000150c3000000000000160014751e76e8199196d454941c45d1b3a323f1433bd600000000"
FUND = {"raw": RAW, "add_inputs": True, "fee_rate_sat_vb": 2, "max_fee_sat": 100_000, "replaceable": True}
NUMBERS = itertools.count()


class User(Person):
    """Each method returns whether its request is accepted."""

    def __init__(self, folder, network):
        super().__init__(folder, network)
        self.with_wallets_of(network, "payer")
        self.service = network.endpoints["wallet"]

    def types(self, *words, name="synod-wallet"):
        done = subprocess.run(
            [program(name), *words], env=self.environment, cwd=self.folder,
            stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=PATIENCE_S,
        )
        self.said = done.stdout + done.stderr
        return done.returncode == 0

    def types_cold(self, *words):
        return self.types("--dir", "cold", "-w", "safe", *words, name="synod-wallet-cold")

    def sends(self, path, body, method="POST"):
        path = path if path.startswith("/") else f"/v1/wallets/payer/{path}"
        response = request(method, self.service["url"] + path, body, bearer(self.service["token"]))
        self.said = response.body.decode(errors="replace")
        assert response.status < 500, self.said
        return response.status < 300

    def file(self, text):
        (self.folder / "text").write_text(text)
        return "text"


@pytest.fixture(scope="module")
def user(tmp_path_factory):
    folder = tmp_path_factory.mktemp("texts")
    network = Network(folder, "--test", "--nodes", "1", "--wallet", "payer=1btc")
    try:
        user = User(folder, network)
        user.cold("create", "safe")
        descriptors = user.cold("-w", "safe", "export", "descriptors")
        assert user.sends("/v1/wallets", {"name": "watched", "definition": descriptors}), user.said
        user.address = user.json("address", "new")["address"]
        assert user.sends("stores", {"store": "shelf"}), user.said
        yield user
    finally:
        assert network.stop() == 0


def amount():
    """An amount that no earlier payment has, so that none is refused as a repeat."""
    return 10_000 + next(NUMBERS)


def payment(**fields):
    return {"recipients": [{"address": SOMEBODY, "amount_sat": amount(), **fields}]}


def payout(**fields):
    return {"address": SOMEBODY, "amount_sat": amount(), **fields}


def to():
    return "--to", f"{SOMEBODY}:{amount()}sat"


def name():
    return f"name{next(NUMBERS)}"


def metadata(text):
    """An object that is as long in JSON as the text."""
    # `{"a":""}` takes as many bytes as four of its letters.
    return {"a": text[4:]}


LABELS = {
    "POST addresses": lambda user, text: user.sends("addresses", {"label": text}),
    "PUT labels": lambda user, text: user.sends("labels", {"ref": user.address, "label": text}, "PUT"),
    "POST payments": lambda user, text: user.sends("payments", payment() | {"label": text}),
    "POST payouts": lambda user, text: user.sends("payouts", payout(label=text)),
    "POST transactions": lambda user, text: user.sends("transactions", {"fund": FUND, "label": text}),
    "POST tokens": lambda user, text: user.sends("tokens", {"scope": "read", "label": text}),
    "address new": lambda user, text: user.types("address", "new", "--label", text),
    "label set": lambda user, text: user.types("label", "set", user.address, text),
    "cold label set": lambda user, text: user.types_cold("label", "set", SOMEBODY, text),
    "send": lambda user, text: user.types("send", *to(), "--label", text, "--dry-run"),
    "payout add": lambda user, text: user.types("payout", "add", *to(), "--label", text),
}
# By the row of limits.md.
WAYS = {
    "a label": LABELS,
    "the name of a wallet": {
        "POST wallets": lambda user, text: user.sends("/v1/wallets", {"name": text, "passphrase": "a long passphrase"}),
        "create": lambda user, text: user.types_cold("create", text),
    },
    "a password or passphrase": {
        "POST wallets": lambda user, text: user.sends("/v1/wallets", {"name": name(), "passphrase": text}),
        "POST backup/file": lambda user, text: user.sends("/v1/wallets/watched/backup/file", {"passphrase": text}),
        "create": lambda user, text: user.types_cold("create", name(), "--password-file", user.file(text)),
    },
    "`metadata` of a payment or payout": {
        "POST payments": lambda user, text: user.sends("payments", payment() | {"metadata": metadata(text), "dry_run": True}),
        "POST payouts": lambda user, text: user.sends("payouts", payout(metadata=metadata(text))),
        "payout add": lambda user, text: user.types("payout", "add", *to(), "--metadata", "a=" + metadata(text)["a"]),
    },
    "a reference": {
        "POST payments": lambda user, text: user.sends("payments", payment(reference=text) | {"dry_run": True}),
        "POST payouts": lambda user, text: user.sends("payouts", payout(reference=text)),
        "send": lambda user, text: user.types("send", *to(), "--reference", text, "--dry-run"),
        "payout add": lambda user, text: user.types("payout", "add", *to(), "--reference", text),
    },
    "name of a store": {
        "POST stores": lambda user, text: user.sends("stores", {"store": text}),
        "record create": lambda user, text: user.types("record", "create", "y" + text[1:]),
    },
    "key": {
        "POST records": lambda user, text: user.sends("stores/shelf/records", {"put": [{"key": text, "value": "1"}]}),
        "record put": lambda user, text: user.types("record", "put", "shelf", text, "2"),
    },
    "value": {
        "POST records": lambda user, text: user.sends("stores/shelf/records", {"put": [{"key": "a", "value": text}]}),
        "record put": lambda user, text: user.types("record", "put", "shelf", "b", text),
    },
    "a signed message, or the text of a proof of reserves": {
        "POST messages": lambda user, text: user.sends("messages", {"address": user.address, "message": text}),
        "POST reserves": lambda user, text: user.sends("reserves", {"message": text}),
        "message sign": lambda user, text: user.types("message", "sign", user.address, text),
        "reserves sign": lambda user, text: user.types("reserves", "sign", text),
    },
}
ASCII_ONLY = {"the name of a wallet", "name of a store"}


def documented_limit(row):
    table = (ROOT / "docs/reference/limits.md").read_text()
    ((number, unit),) = re.findall(rf"^\| {re.escape(row)} \| (?:1 to )?([\d,]+) (characters|bytes)", table, re.M)
    return int(number.replace(",", "")), unit


@pytest.mark.parametrize("row, way", [(row, way) for row, ways in WAYS.items() for way in ways])
def test_a_text_is_accepted_at_its_limit_and_refused_one_past_it(user, row, way):
    limit, unit = documented_limit(row)
    if row in ASCII_ONLY:
        text = "x" * limit
    elif unit == "characters":
        text = "😀" * limit
    else:
        text = "é" * (limit // 2) + "x" * (limit % 2)
    assert not WAYS[row][way](user, text + "x"), user.said
    assert WAYS[row][way](user, text), user.said
    # The next test needs confirmed coins, and a short chain of unconfirmed ones.
    assert user.types("mine", name="synod"), user.said


def test_an_imported_label_is_cut_at_the_same_length_everywhere(user):
    line = json.dumps({"type": "addr", "ref": user.address, "label": "é" * 256})
    for run in user.hot, lambda *words: user.cold("-w", "safe", *words):
        run("label", "import", user.file(line))
        assert json.loads(run("label", "list", "--json"))["data"][user.address] == "é" * 255


@pytest.mark.parametrize("way", LABELS)
def test_a_label_keeps_its_joiners(user, way):
    # A Persian word with U+200C, and an emoji with U+200D.
    text = f"{name()} می\u200cخواهم 👩\u200d💻"
    if way == "send":
        assert user.types("send", *to(), "--label", text, "--yes"), user.said
    else:
        assert LABELS[way](user, text), user.said
    if "payout" in way or "tokens" in way:
        assert user.sends("tokens" if "tokens" in way else "payouts", None, "GET")
    else:
        assert (user.types_cold if "cold" in way else user.types)("label", "list")
    assert text in user.said


def test_the_history_has_the_label_and_the_message_of_a_payment_link(user):
    query = urllib.parse.urlencode({"amount": "0.001", "label": "Corner Shop 👩\u200d💻", "message": "Order 4711, C++"})
    txid = user.json("send", f"bitcoin:{SOMEBODY}?{query}", "--yes")["txid"]
    rows = csv.DictReader(io.StringIO(user.hot("history", "--csv", "--by-recipient")))
    assert "Corner Shop 👩\u200d💻: Order 4711, C++" in [row["label"] for row in rows if row["txid"] == txid]
