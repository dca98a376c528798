"""Channels outlive `kill -9` at any moment of a payment. SYNOD_CHANNEL_KILLS says how many kills each test makes."""

import concurrent.futures
import http.client
import os
import random
import threading
import time

import pytest
from nodes import LightningNode, fund, open_channels, wait_for

KILLS = int(os.environ.get("SYNOD_CHANNEL_KILLS", "15"))
CHANNEL = 10_000_000
AMOUNT_MSAT = 500_000
PAYERS = 3


class Row:
    """Three nodes in a row, and what the first was told of its payments to the third."""

    def __init__(self, chain, folder):
        self.nodes = [LightningNode(folder, name, chain) for name in ("alice", "bob", "carol")]
        self.alice, self.bob, self.carol = self.nodes
        fund(chain, 2 * CHANNEL, *self.nodes)
        open_channels(chain, *self.nodes, sat=CHANNEL, push=CHANNEL // 10)
        self.before = self.carol.get("balance")["payable_msat"]
        self.told = {}

    def pay(self):
        invoice = self.carol.ask("POST", "invoices", {"amount_msat": AMOUNT_MSAT})
        paid = self.alice.ask("POST", "payments", {"invoice": invoice["invoice"], "wait_s": 1})
        self.told[paid["id"]] = paid["state"]
        return paid["state"] == "succeeded"

    def try_to_pay(self):
        try:
            return self.pay()
        # A node is away, or there is no way through it.
        except (OSError, http.client.HTTPException, AssertionError):
            return False

    def pay_until(self, end):
        while not end.is_set() and self.try_to_pay():
            pass

    def are_channels_ready(self):
        states = [[it["state"] for it in node.channels()] for node in self.nodes]
        assert [len(it) for it in states] == [1, 2, 1], "a channel was closed"
        return all(state == "ready" for of_node in states for state in of_node)

    def restart(self, node):
        node.start()
        wait_for("the channels", self.are_channels_ready)
        wait_for("a payment", self.try_to_pay)

    def check_money(self):
        """All that was told is true, and the receiver has the money of each payment that it lists."""
        wait_for("all payments to end", lambda: not any(node.pending() for node in self.nodes))
        assert self.are_channels_ready()
        states = {name: self.carol.get(f"payments/{name}")["state"] for name in self.told}
        for name, told in self.told.items():
            assert told == "pending" or (told == "succeeded") == (states[name] == "succeeded"), name
            wait_for("the payer to know", lambda: self.alice.get(f"payments/{name}")["state"] != "pending")
            assert (self.alice.get(f"payments/{name}")["state"] == "succeeded") == (states[name] == "succeeded")
        paid = list(states.values()).count("succeeded")
        gained = self.carol.get("balance")["payable_msat"] - self.before
        print(f"{KILLS} kills, {paid} payments, no channel closed")
        return gained // AMOUNT_MSAT - paid


@pytest.fixture
def row(regtest, tmp_path):
    row = Row(regtest, tmp_path)
    yield row
    for node in row.nodes:
        if node.process.child.poll() is None:
            node.stop()


def test_a_kill_right_after_a_payment_closes_no_channel(row):
    assert row.pay()
    for kill in range(KILLS):
        node = row.nodes[kill % 3]
        node.kill()
        row.restart(node)
    assert row.check_money() == 0


def test_a_kill_during_payments_closes_no_channel(row):
    for kill in range(KILLS):
        node, end = row.nodes[kill % 3], threading.Event()
        with concurrent.futures.ThreadPoolExecutor(PAYERS) as payers:
            for _ in range(PAYERS):
                payers.submit(row.pay_until, end)
            # Waits for nothing: it chooses the moment.
            time.sleep(random.uniform(0.02, 0.6))
            if random.random() < 0.3:
                node.process.suspend(random.uniform(0.1, 2))
            node.kill()
            end.set()
        row.restart(node)
    # Where the payer was killed, payments arrive of which nobody was told.
    assert 0 <= row.check_money() <= PAYERS * len(range(0, KILLS, 3))
