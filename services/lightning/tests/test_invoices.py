"""Each command against each state of an invoice: the table in docs/reference/lightning.md, before and after a restart."""

import hashlib
import json
import secrets

import pytest
from nodes import LightningNode, fund, open_channels, wait_for
from unknown_names import check_every_route

REFUSED = 5
IN_FLIGHT = 8


@pytest.fixture(scope="module")
def shop(regtest, tmp_path_factory):
    """A node between two payers."""
    folder = tmp_path_factory.mktemp("invoices")
    nodes = [LightningNode(folder, name, regtest) for name in ("alice", "shop", "carol")]
    fund(regtest, 11_000_000, *nodes)
    open_channels(regtest, *nodes, sat=10_000_000, push=5_000_000)
    yield Shop(*nodes)
    for node in nodes:
        node.stop()


class Shop:
    def __init__(self, alice, node, carol):
        self.alice, self.node, self.carol = alice, node, carol

    def restart(self, node):
        node.kill()
        node.start()
        self.wait_for_channels()

    def wait_for_channels(self):
        nodes = self.alice, self.node, self.carol
        wait_for("the channels", lambda: all(it["state"] == "ready" for node in nodes for it in node.channels()))


class Invoice:
    """An invoice of the shop that was brought into a state."""

    def __init__(self, shop, kind, state, amount="2000sat"):
        self.shop, self.secret = shop, secrets.token_hex(32)
        options = ["--hold", hashlib.sha256(bytes.fromhex(self.secret)).hexdigest()] if kind == "hold" else []
        made = shop.node.json("invoice", amount, *options, "--expiry", "1s" if state == "expired" else "1h")
        self.text, self.hash = made["invoice"], made["payment_hash"]
        if kind == "hold" and state in ("held", "paid", "returned"):
            before = shop.node.count("payment_held")
            shop.alice.cli("pay", self.text, "--wait", "0", code=IN_FLIGHT)
            if state == "paid":
                shop.node.cli("settle", self.hash, stdin=self.secret)
            else:
                wait_for("the payment to arrive", lambda: shop.node.count("payment_held") > before)
        elif state == "paid":
            self.secret = shop.alice.json("pay", self.text)["preimage"]
        if state in ("cancelled", "returned"):
            shop.node.cli("cancel", self.hash)

    def state(self):
        return self.shop.node.get(f"payments/{self.hash}")["invoice_state"]

    def wait_for_payer(self, state):
        wait_for(f"the payment to be {state}", lambda: self.shop.alice.get(f"payments/{self.hash}")["state"] == state)


def refusal(node, *arguments, stdin=None):
    return json.loads(node.cli("--json", *arguments, code=REFUSED, stdin=stdin))["error"]["code"]


# The error codes of `cancel`, `settle`, `invoice --hold` with the same hash, and `pay` by a second payer.
# None is left to the tests of commands that succeed.
REFUSALS = {
    ("ordinary", "unpaid"): ("not-cancellable", "not-held", "hash-in-use", None),
    ("ordinary", "expired"): ("not-cancellable", "not-held", "hash-in-use", "bad-body"),
    ("ordinary", "paid"): ("already-paid", "not-held", "hash-in-use", "payment-failed"),
    ("hold", "unpaid"): (None, "not-held", None, None),
    ("hold", "expired"): (None, "not-held", None, "bad-body"),
    ("hold", "held"): (None, None, "hash-in-use", "payment-failed"),
    ("hold", "paid"): ("already-paid", "not-held", "hash-in-use", "payment-failed"),
    ("hold", "cancelled"): (None, "not-held", "hash-in-use", "payment-failed"),
    ("hold", "returned"): (None, "not-held", "hash-in-use", "payment-failed"),
}
RESTARTS = pytest.mark.parametrize("restarts", [False, True], ids=["running", "restarted"])


@RESTARTS
@pytest.mark.parametrize(("kind", "state"), REFUSALS)
def test_a_refusal_has_its_reason_and_changes_nothing(shop, kind, state, restarts):
    invoice = Invoice(shop, kind, state)
    if restarts:
        shop.restart(shop.node)
    if state == "expired":
        wait_for("the expiry", lambda: invoice.state() == "expired")
    cancel, settle, reuse, pay = REFUSALS[kind, state]
    assert not cancel or refusal(shop.node, "cancel", invoice.hash) == cancel
    assert not settle or refusal(shop.node, "settle", invoice.hash, stdin=invoice.secret) == settle
    assert not reuse or refusal(shop.node, "invoice", "1sat", "--hold", invoice.hash) == reuse
    assert not pay or refusal(shop.carol, "pay", invoice.text) == pay
    assert refusal(shop.node, "pay", invoice.text) == ("bad-body" if state == "expired" else "own-invoice")
    assert refusal(shop.node, "settle", invoice.hash, stdin="00" * 32) == "not-held"
    assert invoice.state() == state.replace("returned", "cancelled")
    [line] = [it for it in shop.node.cli("payments").splitlines() if it.startswith(invoice.hash)]
    assert ("received" in line) == (state in ("held", "paid")), line
    if state in ("held", "paid"):
        assert refusal(shop.alice, "pay", invoice.text) == "already-paid"
        assert refusal(shop.alice, "cancel", invoice.hash) == "not-cancellable"
        assert refusal(shop.alice, "settle", invoice.hash, stdin=invoice.secret) == "not-held"
        assert refusal(shop.alice, "invoice", "--hold", invoice.hash) == "hash-in-use"
        invoice.wait_for_payer("pending" if state == "held" else "succeeded")
    if state == "held":
        shop.node.cli("cancel", invoice.hash)


@RESTARTS
@pytest.mark.parametrize("state", ["unpaid", "expired", "held", "cancelled"])
def test_no_payment_of_a_cancelled_invoice_stays_in_flight(shop, state, restarts):
    invoice = Invoice(shop, "hold", state)
    if restarts:
        shop.restart(shop.node)
    said = shop.node.cli("cancel", invoice.hash)
    assert ("is being returned" in said) == (state == "held")
    if restarts:
        shop.restart(shop.node)
    if state == "held":
        invoice.wait_for_payer("failed")
    if state != "expired":
        assert "the recipient rejected it" in shop.alice.cli("pay", invoice.text, "--wait", "20s", code=REFUSED)
    assert invoice.state() == "cancelled"
    assert shop.node.pending() == []


@RESTARTS
@pytest.mark.parametrize("amount", ["2000sat", "21sat"])
def test_a_held_payment_is_settled(shop, amount, restarts):
    invoice = Invoice(shop, "hold", "held", amount)
    if restarts:
        shop.restart(shop.node)
    shop.node.cli("settle", invoice.hash, stdin=invoice.secret)
    assert invoice.state() == "paid"
    invoice.wait_for_payer("succeeded")


@pytest.mark.parametrize(("command", "result"), [("cancel", "failed"), ("settle", "succeeded")])
def test_an_absent_payer_gets_the_result_when_it_is_back(shop, command, result):
    invoice = Invoice(shop, "hold", "held")
    shop.alice.stop()
    shop.node.cli(command, invoice.hash, stdin=invoice.secret)
    assert shop.node.pending() == []
    shop.node.kill()
    shop.node.start()
    shop.alice.start()
    shop.wait_for_channels()
    invoice.wait_for_payer(result)


def test_an_unpaid_hold_invoice_can_be_issued_again(shop):
    invoice = Invoice(shop, "hold", "unpaid")
    again = shop.node.cli("invoice", "3000sat", "--hold", invoice.hash)
    shop.alice.cli("pay", again, "--wait", "0", code=IN_FLIGHT)
    shop.node.cli("settle", invoice.hash, stdin=invoice.secret)
    assert shop.node.get(f"payments/{invoice.hash}")["amount_msat"] == 3_000_000


def test_a_payment_that_has_gone_back_by_itself_cannot_be_settled(regtest, shop):
    invoice = Invoice(shop, "hold", "held")
    [payment] = shop.node.pending("secret-unknown")
    # The library returns it 39 blocks before it expires.
    regtest.advance(payment["height"] - 39 - regtest.height, shop.alice, shop.node, shop.carol)
    assert refusal(shop.node, "settle", invoice.hash, stdin=invoice.secret) == "not-held"
    invoice.wait_for_payer("failed")
    assert invoice.state() == "unpaid"


def test_every_route_refuses_an_unknown_parameter_and_an_unknown_field(shop):
    check_every_route({"url": f"http://127.0.0.1:{shop.node.port}", "token": (shop.node.data / "token").read_text().strip()})


def test_an_unknown_hash_is_refused(shop):
    secret = secrets.token_bytes(32)
    unknown = hashlib.sha256(secret).hexdigest()
    assert refusal(shop.node, "cancel", unknown) == "not-found"
    assert refusal(shop.node, "settle", unknown, stdin=secret.hex()) == "not-held"
