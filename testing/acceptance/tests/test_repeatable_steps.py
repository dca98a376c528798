"""The same steps give the same confirmations, states and balances each time, without a wait between them.

`SYNOD_STEP_SEED` is the first seed, `SYNOD_STEP_SCRIPTS` the number of scripts, `SYNOD_STEP_LENGTH` their steps, and
`SYNOD_STEP_REPEATS` how often each runs."""

import os
import random
import re

import pytest
from synod_client import ControlError, Network
from synod_client.service import Service

from network import SOMEBODY, bearer, get, wait_for

FIRST_SEED = int(os.environ.get("SYNOD_STEP_SEED", "1"))
SCRIPTS = int(os.environ.get("SYNOD_STEP_SCRIPTS", "1"))
REPEATS = int(os.environ.get("SYNOD_STEP_REPEATS", "2"))
STEPS = int(os.environ.get("SYNOD_STEP_LENGTH", "8"))
DAY_S = 24 * 3600
WALLETS = ["alice", "bob"]
OPTIONS = ["--test", *(f"--wallet={name}=1btc" for name in WALLETS)]


@pytest.fixture(scope="module")
def started(tmp_path_factory):
    with Network.up(tmp_path_factory.mktemp("network"), *OPTIONS) as network:
        network.save_snapshot("start")
        yield network


@pytest.fixture
def network(started):
    started.revert("start")
    return started


def confirmations(network, txid, node=0):
    """Asks a node, because a read of the wallet would make it sync."""
    return Service(network.endpoints["nodes"][node]["url"]).call("GET", f"/v1/transactions/{txid}")["confirmations"]


def test_a_payment_that_a_jump_expires_is_in_the_next_block(network):
    for _ in range(3):
        txid = network.wallet("alice").pay(SOMEBODY, 9_000)
        network.advance_time(30 * DAY_S)
        network.mine(6)
        assert confirmations(network, txid) == 6


def test_an_expired_payment_is_sent_again_after_the_one_of_another_wallet_that_it_spends(network):
    alice, bob = (network.wallet(it) for it in WALLETS)
    parent = bob.pay(alice.new_address(), 50_000_000)
    child = alice.call("POST", f"/payments/{parent}/cpfp", {"fee_rate_sat_vb": 20})["txid"]
    network.advance_time(30 * DAY_S)
    assert [confirmations(network, it) for it in (parent, child)] == [0, 0]


def test_a_dropped_payment_is_sent_again_when_the_next_step_has_mined_all_its_blocks(network):
    txid = network.wallet("alice").pay(SOMEBODY, 9_000)
    network.drop(txid)
    network.mine(20)
    assert confirmations(network, txid) == 0


def test_a_jump_pays_the_payouts_that_it_makes_due(network):
    alice = network.wallet("alice")
    alice.configure_payouts(max_age_s=3600)
    payout = alice.create_payout(SOMEBODY, 9_000)
    network.advance_time(3600)
    network.mine()
    assert confirmations(network, alice.payout(payout["id"])["txid"]) == 1


def test_a_step_queues_the_messages_of_account_webhooks(network):
    alice = network.wallet("alice")
    webhook = alice.call("POST", "/webhooks", {"url": network.endpoints["explorer"]["url"] + "/none", "topics": ["deposit"]})
    for count in range(1, 4):
        network.faucet(alice.new_address(), 9_000)
        assert len(alice.deliveries(webhook["id"])) == count


@pytest.mark.parametrize("fault", ["partition", "stop"])
def test_a_node_that_returns_has_the_blocks_and_payments_of_the_others(network, fault):
    network.part(["node-3"]) if fault == "partition" else network.set_node("node-3", "stopped")
    mined = network.faucet(SOMEBODY, 9_000)
    network.mine(30)
    waiting = network.faucet(SOMEBODY, 9_000)
    network.heal() if fault == "partition" else network.set_node("node-3", "running")
    assert [confirmations(network, it, node=2) for it in (mined, waiting)] == [30, 0]


def test_the_wallet_service_is_ready_when_its_only_node_has_returned(tmp_path):
    with Network.up(tmp_path, *OPTIONS, "--nodes=1") as network:
        ready = f"{network.endpoints['wallet']['url']}/health/ready"
        network.set_node("node-1", "stopped")
        wait_for("the wallet service to notice", lambda: get(ready).status == 503)
        network.set_node("node-1", "running")
        response = get(ready)
        assert response.status == 200, response.text


def test_the_explorer_shows_the_branch_that_wins_a_heal(network):
    network.part(["node-3"])
    network.mine()
    blocks = network.mine(30, node="node-3")
    network.heal()
    assert network.explorer.call("GET", "/api/blocks/tip/hash") == blocks[-1]


def test_a_validator_that_is_cut_off_asks_no_node_of_the_other_side(tmp_path):
    """That node would wait for the validator in each of its slots."""

    def polls(node):
        metrics = get(f"{node['url']}/metrics", headers=bearer(node["token"])).body.decode()
        return sum(map(int, re.findall(r'http_requests_total\{.*"/v1/duties".*} (\d+)', metrics)))

    with Network.up(tmp_path, "--test", "--engine=pos", "--validators=1") as network:
        own, *others = network.endpoints["nodes"]
        network.part(["node-1"])
        before = polls(own)
        wait_for("the end of the validator's poll", lambda: polls(own) > before)
        assert [polls(it) for it in others] == [0, 0]


class Run:
    """One run of a script. A step takes a number that selects its arguments."""

    def __init__(self, network):
        self.network, self.wallets = network, [network.wallet(it) for it in WALLETS]
        self.payments, self.payouts = [], []
        self.wallets[0].configure_payouts(batch_size=2, max_age_s=DAY_S)

    def pay(self, number):
        payer, payee = self.wallets[number % 2], self.wallets[1 - number % 2]
        self.payments.append((payer, payer.pay(payee.new_address(), 10_000 + number)))

    def faucet(self, number):
        payee = self.wallets[number % 2]
        self.payments.append((payee, self.network.faucet(payee.new_address(), 10_000 + number)))

    def payout(self, number):
        self.payouts.append(self.wallets[0].create_payout(self.wallets[1].new_address(), 10_000 + number)["id"])
        # The request is no step, so a full batch follows it in the background.
        self.network.set_fees(2 + number % 5)

    def mine(self, number):
        self.network.mine([1, 1, 2, 6][number % 4])

    def mine_apart(self, _):
        self.network.mine(3, node="node-3")

    def jump(self, number):
        self.network.advance_time([600, 2 * DAY_S, 30 * DAY_S][number % 3])

    def drop(self, _):
        self.network.drop(self.payments[-1][1])

    def double_spend(self, _):
        self.network.double_spend_with_report(self.payments[-1][1])

    def reorg(self, number):
        self.network.reorg(1, keep_mempool=bool(number % 2))

    def part(self, _):
        self.network.part(["node-3"])

    def heal(self, _):
        self.network.heal()

    def restart(self, number):
        name = f"node-{1 + number % 3}"
        self.network.set_node(name, "stopped")
        self.network.set_node(name, "running")

    def look(self, _):
        payments = [wallet.payment(txid) for wallet, txid in self.payments]
        return {
            "height": self.network.explorer.height(),
            "mempool": self.network.explorer.mempool()["count"],
            "payments": [(it["confirmations"], it["state"]) for it in payments],
            "payouts": [self.wallets[0].payout(it)["state"] for it in self.payouts],
            "deposits": [sorted((it["amount_sat"], it["state"]) for it in wallet.deposits()) for wallet in self.wallets],
            "balances": [wallet.balance() for wallet in self.wallets],
        }


def script(seed):
    """Reads are rare, because each makes a wallet sync, which hides a race."""
    chance = random.Random(seed)
    weights = {"pay": 5, "faucet": 1, "payout": 2, "mine": 5, "jump": 3, "drop": 2}
    weights |= dict.fromkeys(("double_spend", "reorg", "restart", "look", "part"), 1)
    steps = ["pay"]
    while len(steps) < STEPS:
        [step] = chance.choices(list(weights), list(weights.values()))
        steps += ["part", "pay", chance.choice(["mine", "mine_apart"]), "heal"] if step == "part" else [step]
    return [(step, chance.randrange(1_000)) for step in (*steps, "look", "mine", "look")]


def results(network, steps):
    network.revert("start")
    run, seen = Run(network), []
    for step, number in steps:
        try:
            seen.append((step, getattr(run, step)(number)))
        except ControlError as error:
            assert error.status < 500, (steps, len(seen), error)
            seen.append((step, error.code))
    return seen


@pytest.mark.ci_engines("raft")
@pytest.mark.parametrize("engine", ["pow", "pos", "dpos", "bft", "raft", "paxos"])
def test_a_random_script_gives_the_same_results_each_time(tmp_path, engine):
    with Network.up(tmp_path, *OPTIONS, f"--engine={engine}") as network:
        network.save_snapshot("start")
        for seed in range(FIRST_SEED, FIRST_SEED + SCRIPTS):
            steps = script(seed)
            first = results(network, steps)
            assert isinstance(first[-1][1], dict), first
            for repeat in range(1, REPEATS):
                assert results(network, steps) == first, f"seed {seed}, repeat {repeat}: {steps}"
