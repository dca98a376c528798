"""Keys and channels outlive the process; a state that is older than what was shown is never used."""

import hashlib
import re
import secrets
import signal

import pytest
from network import get
from nodes import LightningNode, fund, open_channels, pay, wait_for

COINS = 2_000_000


@pytest.fixture
def pair(regtest, tmp_path):
    """Two nodes with a channel that has paid once."""
    alice, bob = (LightningNode(tmp_path, name, regtest) for name in ("alice", "bob"))
    fund(regtest, COINS, alice, bob)
    open_channels(regtest, alice, bob)
    pay(alice, bob, 100_000)
    yield alice, bob
    for node in (alice, bob):
        if node.process.child.poll() is None:
            node.process.child.send_signal(signal.SIGCONT)
            node.stop()


def wait_usable(*nodes):
    for node in nodes:
        wait_for("the channel", lambda: [it["state"] for it in node.channels()] == ["ready"])


def wait_under_way(count, *nodes):
    """A payment is answered with its secret, and both sides take it out of the channel after that."""
    wait_for("the end of the payment", lambda: all(len(node.pending()) == count for node in nodes))


def test_keys_and_channels_survive_kill_and_restart(pair):
    alice, bob = pair
    for end in (alice.kill, bob.kill, alice.stop, bob.stop):
        node = end.__self__
        before = node.get("node")["node_id"], node.channels()[0]["channel_id"]
        end()
        node.start()
        wait_usable(alice, bob)
        assert (node.get("node")["node_id"], node.channels()[0]["channel_id"]) == before
        pay(alice, bob, 1000)
    paid = [it for it in alice.get("payments")["payments"] if it["outgoing"] and not it["onchain"]]
    assert len(paid) == 3 + 4 and all(it["state"] == "succeeded" for it in paid)


def test_a_restored_backup_is_refused_with_its_reason(pair):
    alice, bob = pair
    alice.stop()
    old, newest = alice.copy("old"), None
    alice.start()
    wait_usable(alice, bob)
    pay(alice, bob, 1000)
    alice.stop()
    newest = alice.copy("newest")
    alice.restore(old, with_witness=False)
    code, said = alice.refused()
    assert code == 1
    assert "the data directory is an old copy: the other side of channel" in said
    # Not even on request: it is known to be old.
    assert alice.refused("--trust-state")[0] == 1
    alice.restore(newest, with_witness=False)
    alice.start()
    wait_usable(alice, bob)
    pay(alice, bob, 1000)


def test_a_moved_directory_needs_a_word_and_an_old_one_is_proven_old(pair):
    alice, bob = pair
    alice.stop()
    old = alice.copy("old")
    alice.start()
    wait_usable(alice, bob)
    pay(alice, bob, 1000)
    wait_under_way(0, alice, bob)
    alice.stop()
    newest = alice.copy("newest")
    alice.restore(old, with_witness=False)
    # As on another machine, where only the directory was brought.
    alice.data.with_name("alice.shown").unlink()
    code, said = alice.refused()
    assert code == 1 and "start once with --trust-state" in said
    # The user errs; the other side knows better, and nothing is published.
    code, said = alice.refused("--trust-state")
    assert code == 4 and "another node proved" in said
    code, said = alice.refused()
    assert code == 1 and "another node proved" in said
    assert [it["state"] for it in bob.channels()] == ["offline"]
    alice.restore(newest, with_witness=False)
    alice.start("--trust-state")
    wait_usable(alice, bob)
    pay(alice, bob, 1000)


def test_a_connection_round_the_relay_is_noticed_and_others_are_known_by_their_own_address(pair):
    alice, bob = pair
    assert alice.metric("direct_connections") == bob.metric("direct_connections") == 0
    alice.stop()
    alice.start()
    bob.stop()
    bob.start("--log", "synod_lightning=debug")
    wait_usable(alice, bob)
    bobs, place = bob.address.split("@")
    assert [it["address"] for it in alice.get("peers")["peers"]] == [place]
    alice.ask("DELETE", f"peers/{bobs}")
    [inner] = re.findall(r"behind the relay.*?(127\.0\.0\.1:\d+)", bob.log.read_text())
    wait_for("bob to be alone", lambda: bob.get("node")["connected_peers"] == 0)
    alice.ask("POST", "peers", {"peer": f"{bobs}@{inner}"})
    wait_for("bob to notice", lambda: bob.metric("direct_connections") == 1)
    wait_usable(alice, bob)
    pay(alice, bob, 1000)
    alice.stop()
    wait_for("the connection to be gone", lambda: bob.metric("direct_connections") == 0)


def hold_payment(alice, bob):
    """Begins a payment that the receiver does not take; returns its hash."""
    held = hashlib.sha256(secrets.token_bytes(32)).hexdigest()
    alice.cli("pay", bob.cli("invoice", "20000sat", "--hold", held), "--wait", "0", code=8)
    wait_for("bob to hold the payment", lambda: bob.count("payment_held") == 1)
    return held


def let_payment_run_out(chain, node):
    [payment] = node.pending("refund-after-timeout")
    chain.advance(payment["height"] - chain.height + 6, node)


def is_closed_on_chain(chain, channel):
    txid, vout = channel["funding"].split(":")
    return get(f"{chain.api}/tx/{txid}/outspend/{vout}").json["spent"]


def check_held_back(chain, node, channel):
    wait_for("the closing to be held back", lambda: node.count("closing_held_back") > 0)
    chain.advance(1, node)
    assert not is_closed_on_chain(chain, channel)
    assert "start once with --trust-state" in node.log.read_text()


@pytest.mark.parametrize("other_side", ["paused", "restarted"])
def test_an_image_of_the_disk_publishes_nothing_when_a_payment_runs_out(regtest, pair, other_side):
    alice, bob = pair
    held, [channel] = hold_payment(alice, bob), alice.channels()
    alice.stop()
    image = alice.copy("image")
    alice.start()
    wait_usable(alice, bob)
    bob.cli("cancel", held)
    pay(alice, bob, 50_000)
    wait_under_way(0, alice, bob)
    before = alice.onchain()
    alice.stop()
    if other_side == "paused":
        bob.process.child.send_signal(signal.SIGSTOP)
    else:
        bob.stop()
    alice.restore(image, with_witness=True)
    alice.start()
    let_payment_run_out(regtest, alice)
    check_held_back(regtest, alice, channel)
    alice.kill()
    alice.start()
    check_held_back(regtest, alice, channel)
    # The other side comes back and closes with the last state, which pays her what is hers.
    if other_side == "paused":
        bob.process.child.send_signal(signal.SIGCONT)
    else:
        # Nobody has confirmed his state since his start either.
        bob.start()
        check_held_back(regtest, bob, channel)
        bob.stop()
        bob.start("--trust-state")
    wait_for("bob to close", lambda: is_closed_on_chain(regtest, channel))
    regtest.advance(12, alice, bob)
    wait_for("alice's money", lambda: alice.onchain() > before + 1_000_000 - 150_000 - 10_000)


@pytest.mark.parametrize("word", ["the other side's", "--trust-state", "--trust-witness"])
def test_after_a_restart_a_payment_that_runs_out_comes_back_on_a_word(regtest, pair, word):
    alice, bob = pair
    held, [channel] = hold_payment(alice, bob), alice.channels()
    alice.kill()
    if word == "the other side's":
        alice.start()
        wait_usable(alice, bob)
        pay(alice, bob, 1000)
        wait_under_way(1, alice, bob)
        bob.kill()
    else:
        bob.kill()
        alice.start(*[word] * (word == "--trust-witness"))
    let_payment_run_out(regtest, alice)
    if word == "--trust-state":
        check_held_back(regtest, alice, channel)
        alice.stop()
        alice.start(word)
    wait_for("the closing", lambda: is_closed_on_chain(regtest, channel))
    # Once is enough.
    alice.stop()
    alice.start()
    regtest.advance(18, alice)
    wait_for("the payment to come back", lambda: alice.get(f"payments/{held}")["state"] == "failed")
    assert alice.count("closing_held_back") == 0
