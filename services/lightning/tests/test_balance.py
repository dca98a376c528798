"""In each state of a channel every satoshi is on one line of `balance`, and each command does what it says."""

import hashlib
import re
import secrets
from decimal import Decimal

import pytest
from chains import Chain
from network import SOMEBODY, get
from nodes import LightningNode, fund, open_channels, wait_for

COINS = 2_000_000
CHANNEL = 1_000_000
PUSH = 400_000
HELD = 50_000
# More than all transactions of a channel cost, and less than its reserve of 10,000.
FEES = 6_000
REFUSED = 5


@pytest.fixture(scope="module")
def regtest(tmp_path_factory):
    """A network whose transactions stay in the mempool until the test mines."""
    chain = Chain(tmp_path_factory.mktemp("manual"), "pow", "--mine", "manual")
    yield chain
    assert chain.stop() == 0


@pytest.fixture
def start(regtest, tmp_path):
    started = []

    def start_all(*names):
        started.extend(LightningNode(tmp_path, name, regtest) for name in names)
        fund(regtest, COINS, *started)
        return started

    yield start_all
    for node in started:
        if node.process.child.poll() is None:
            node.stop()


@pytest.fixture
def pair(regtest, start):
    nodes = start("alice", "bob")
    open_channels(regtest, *nodes, sat=CHANNEL, push=PUSH)
    return nodes


def total(node):
    """The sum of the lines of `balance`, in satoshis. What can be received is the peer's."""
    lines = [it for it in node.cli("balance").splitlines() if "can be received" not in it]
    return sum(Decimal(re.search(r"([\d.]+) BTC", it)[1]) for it in lines) * 100_000_000


def check(node, sat):
    assert sat - FEES <= total(node) <= sat, node.cli("balance")


def fee(chain, txid):
    return get(f"{chain.api}/tx/{txid}").json["fee"]


def hold(payer, recipient, sat=HELD):
    """Begins a payment that is held; returns its hash and its secret."""
    secret = secrets.token_bytes(32)
    held, before = hashlib.sha256(secret).hexdigest(), recipient.count("payment_held")
    payer.cli("pay", recipient.cli("invoice", f"{sat}sat", "--hold", held), "--wait", "0", code=8)
    wait_for("the payment to arrive", lambda: recipient.count("payment_held") > before)
    return held, secret.hex()


def mine_and_check(chain, steps, *expected):
    for blocks in steps:
        chain.synod("mine", str(blocks))
        for node, sat in expected:
            check(node, sat)


def test_an_opening_and_an_open_channel_lose_only_the_funding_fee(regtest, start):
    alice, bob = start("alice", "bob")
    channel = alice.json("open", bob.address, f"{CHANNEL}sat")
    own = COINS - fee(regtest, channel["funding"].split(":")[0])
    assert (total(alice), total(bob)) == (own, COINS)
    assert "no channel that is ready" in alice.cli("pay", bob.cli("invoice", "21sat"), code=REFUSED)
    regtest.advance(6, alice, bob)
    wait_for("the channel", lambda: alice.channels()[0]["state"] == bob.channels()[0]["state"] == "ready")
    # Less than an output, less than the reserve, more than the reserve.
    paid = 0
    for sat in 21, 5_000, 20_000:
        held, secret = hold(alice, bob, sat)
        assert total(alice) == own - paid
        bob.cli("settle", held, stdin=secret)
        paid += sat
        assert total(bob) == COINS + paid
        wait_for("the payer to know", lambda: alice.pending() == [])
        assert total(alice) == own - paid
    held, secret = hold(alice, bob)
    alice.stop()
    bob.cli("settle", held, stdin=secret)
    assert total(bob) == COINS + paid + HELD
    assert "not connected" in bob.cli("close", bob.channels()[0]["id"], code=REFUSED)


def test_a_forwarded_payment_is_counted_once(regtest, start):
    alice, bob, carol = start("alice", "bob", "carol")
    open_channels(regtest, alice, bob, carol, push=PUSH)
    before = [total(alice), total(bob), total(carol)]
    hold(alice, carol)
    # Only the recipient has something that is arriving.
    assert [total(alice), total(bob), total(carol) - HELD] == before


@pytest.mark.parametrize("state", ["opening", "ready"])
def test_a_cooperative_close(regtest, start, state):
    alice, bob = start("alice", "bob")
    if state == "ready":
        open_channels(regtest, alice, bob, push=PUSH)
    else:
        alice.cli("open", bob.address, f"{CHANNEL}sat", "--push", f"{PUSH}sat")
    [channel] = alice.channels()
    assert "with the next blocks" in alice.cli("close", channel["id"])
    expected = (alice, COINS - PUSH), (bob, COINS + PUSH)
    for node, sat in expected:
        check(node, sat)
    alice.cli("close", channel["id"], code=2)
    alice.kill()
    alice.start()
    check(*expected[0])
    mine_and_check(regtest, [1, 4, 1, 1], *expected)
    assert alice.pending() == bob.pending() == []


def test_a_cooperative_close_waits_for_a_payment_also_across_a_restart(regtest, pair):
    alice, bob = pair
    held, _ = hold(alice, bob)
    [channel] = alice.channels()
    for _ in range(2):
        assert "once its payments in flight have ended" in alice.cli("close", channel["id"])
        assert alice.cli("channels").endswith("closing")
        check(alice, COINS - PUSH)
        alice.stop()
        alice.start()
    bob.cli("cancel", held)
    wait_for("the close", lambda: alice.channels() == bob.channels() == [])
    mine_and_check(regtest, [1], (alice, COINS - PUSH), (bob, COINS + PUSH))


@pytest.mark.parametrize("payment", ["none", "refunded", "settled"])
@pytest.mark.parametrize("closer", ["alice", "bob"])
def test_a_forced_close(regtest, pair, closer, payment):
    alice, bob = pair
    closer, other = pair if closer == "alice" else reversed(pair)
    held, secret = hold(alice, bob) if payment != "none" else (None, None)
    # Otherwise it broadcasts its own state too.
    other.stop()
    closer.cli("close", closer.channels()[0]["id"], "--force")
    arriving = HELD if held else 0
    check(closer, COINS - PUSH if closer is alice else COINS + PUSH + arriving)
    assert "until a block confirms the close" in closer.cli("balance")
    regtest.synod("mine", "1")
    closer.stop()
    closer.start()
    other.start()
    check(alice, COINS - PUSH)
    check(bob, COINS + PUSH + arriving)
    if payment == "refunded":
        assert "channel is closed" in bob.cli("cancel", held, code=REFUSED)
        [refund] = alice.pending("refund-after-timeout")
        mine_and_check(regtest, [refund["height"] - regtest.height, 1, 1], (alice, COINS - PUSH))
    paid = HELD if payment == "settled" else 0
    if paid:
        bob.cli("settle", held, stdin=secret)
        mine_and_check(regtest, [1, 1], (bob, COINS + PUSH + paid))
    mine_and_check(regtest, [1, 3, 1, 1, 1, 135, 1, 1, 1, 6], (alice, COINS - PUSH - paid), (bob, COINS + PUSH + paid))
    assert alice.pending() == bob.pending() == []


def test_a_held_payment_without_an_output_is_gone_with_its_channel(regtest, pair):
    alice, bob = pair
    (small, secret), (large, _) = hold(alice, bob, 353), hold(alice, bob, 354)
    alice.cli("close", alice.channels()[0]["id"], "--force")
    regtest.synod("mine", "1")
    assert "channel is closed" in bob.cli("cancel", large, code=REFUSED)
    assert [it["amount_sat"] for it in bob.pending("secret-unknown")] == [354]
    bob.cli("settle", small, stdin=secret, code=REFUSED)
    assert bob.get(f"payments/{small}")["invoice_state"] == "unpaid"
    assert "is being returned" not in bob.cli("cancel", small)


def test_a_close_outlasts_an_outage_of_the_chain_and_nothing_is_spent_meanwhile(tmp_path):
    chain = Chain(tmp_path, "pow", "--mine", "manual", "--nodes", "1")
    alice, bob = nodes = [LightningNode(tmp_path, name, chain) for name in ("alice", "bob")]
    try:
        fund(chain, COINS, *nodes)
        open_channels(chain, *nodes, push=PUSH)
        chain.synod("node", "stop", "node-1")
        assert "keeps sending" in alice.cli("close", alice.channels()[0]["id"], code=8)
        assert "not ready" in alice.cli("send", SOMEBODY, "1000sat", code=7)
        assert "not ready" in alice.cli("open", bob.address, "100000sat", code=7)
        assert alice.channels() == []
        check(alice, COINS - PUSH)
        bob.kill()
        alice.kill()
        alice.start()
        chain.synod("node", "start", "node-1")
        wait_for("the close to arrive", lambda: alice.pending() == [])
        mine_and_check(chain, [1], (alice, COINS - PUSH))
        assert alice.get("balance")["spendable_sat"] == total(alice)
    finally:
        for node in nodes:
            node.kill()
        assert chain.stop() == 0


def test_a_penalty_is_counted_once(regtest, pair):
    mallory, bob = pair
    mallory.stop()
    old = mallory.copy("old")
    mallory.start()
    wait_for("the channel", lambda: mallory.channels()[0]["state"] == "ready")
    mallory.cli("pay", bob.cli("invoice", f"{HELD}sat"))
    bob.stop()
    mallory.stop()
    mallory.restore(old, with_witness=True)
    mallory.start()
    mallory.cli("close", mallory.channels()[0]["id"], "--force", "--trust-state")
    regtest.synod("mine", "1")
    bob.start()
    check(bob, COINS + CHANNEL)
    mine_and_check(regtest, [1, 1, 4, 1, 1], (bob, COINS + CHANNEL), (mallory, COINS - CHANNEL))


def test_payments_on_the_chain_one_after_the_other_all_arrive(regtest, start):
    [alice] = start("alice")
    assert "at least 294 satoshis" in alice.cli("send", SOMEBODY, "293sat", code=REFUSED)
    sent = [alice.cli("send", SOMEBODY, f"{sat}sat") for sat in (294, 20_000, 30_000)]
    left = COINS - 50_294 - sum(fee(regtest, it) for it in sent)
    assert total(alice) == left
    regtest.faucet(alice.cli("address"), 70_000)
    wait_for("the faucet's payment", lambda: total(alice) == left + 70_000)
    regtest.synod("mine", "1")
    assert all(get(f"{regtest.api}/tx/{it}/status").json["confirmed"] for it in sent)
