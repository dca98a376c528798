"""A running network adopts accrued rewards and grows from four seats to seven.

With `SYNOD_EARLIER_BIN=DIR`, the network starts on the programs of an earlier release."""

import os
import subprocess
from collections import Counter
from contextlib import ExitStack

import pytest
from edited_spec import network_with
from network import PATIENCE_S, Network, Node, bearer, get, program, wait_for
from test_restarts import call
from test_stake_amendment import COIN, Stakers, refusal

INTERVAL, SUBSIDY = 12, 600_000
PAYOUT = "bcrt1q6rz28mcfaxtmd6v789l9rrlrusdprr9pz3cppk"


def amend(folder, height, terms):
    options = ["--network", "data/network.toml", "--height", str(height), "--terms", terms, "amended.toml"]
    subprocess.run([program("synod-node"), "amend", *options], cwd=folder, check=True, timeout=PATIENCE_S)
    (folder / "amended.toml").replace(folder / "data/network.toml")


def restart(network, at):
    for state in ("stopped", "running"):
        assert call(network.endpoints["control"], f"/control/v1/nodes/node-{at + 1}/state", {"state": state}, "PUT").status == 200


def compared(network, at):
    """Returns the amended seats as a node sees them, once it has reached its peer."""
    report = call(network.endpoints["nodes"][at], "/v1/amendments", method="GET").json
    seats = [it for it in report["amendments"] if it["term"] == "seats=7" and report["compared_peers"]]
    return [(it["is_pending"], it["is_adopted"], len(it["lacking_peers"])) for it in seats]


def active(network):
    return [it["delegate"] for it in get(f"{network.node()}/v1/validators").json["validators"] if it["state"] == "active"]


def check_books(stakers, delegate):
    """Bob is the only delegator, so he is paid or owed all that his validator has shared."""
    network = stakers.network
    stake, validator = stakers.status("bob"), get(f"{network.pages}/v1/validators/{delegate}").json
    assert stake["earned_sat"] + stake["accrued_sat"] == validator["history"]["shared_sat"]
    assert validator["history"]["rewards_sat"] // SUBSIDY == validator["history"]["blocks"]
    owner = get(f"{network.pages}/v1/owners/{stake['owner']}").json
    assert (owner["totals"]["rewards_sat"], owner["accrued_sat"]) == (stake["earned_sat"], stake["accrued_sat"])
    payments = get(f"{network.pages}/v1/owners/{stake['owner']}/rewards").json["items"]
    assert {it["delegate"] for it in payments} <= {delegate}
    state, pool = get(f"{network.node()}/v1/state").json, get(f"{network.node()}/v1/reward-pool").json
    assert (state["accrued_sat"], state["burned_sat"]) == (pool["balance_sat"], 0)
    # The faucet has the allocation, owns all validators, and gets their shares.
    founder, validators = stakers.status("faucet"), get(f"{network.pages}/v1/validators").json["validators"]
    own_sat = sum(it["history"]["rewards_sat"] - it["history"]["shared_sat"] for it in validators)
    assert founder["accrued_sat"] == pool["balance_sat"] - stake["accrued_sat"]
    assert founder["earned_sat"] + founder["accrued_sat"] == own_sat
    return stake


def check_payees(network):
    """The statistics by miner agree with the blocks, whose outputs pay what others earned."""
    payees, height = {}, get(f"{network.node()}/v1/chain").json["height"]
    while height >= 0:
        payees |= {it["height"]: it["extras"]["pool"]["slug"] for it in get(f"{network.api}/v1/blocks/{height}").json}
        height = min(payees) - 1
    pools = get(f"{network.api}/v1/mining/pools/all").json["pools"]
    assert {it["slug"]: it["blockCount"] for it in pools} == Counter(payees.values())
    slug = payees[max(payees)]
    listed = [it["height"] for it in get(f"{network.api}/v1/mining/pool/{slug}/blocks").json]
    assert listed[:2] == [height for height, payee in payees.items() if payee == slug][:2]


@pytest.mark.ci_engines("dpos")
@pytest.mark.parametrize("engine", ["pos", "dpos"])
def test_a_running_network_adopts_the_terms_and_grows(tmp_path, monkeypatch, engine):
    options = ["--mine", "manual", "--engine", engine, "--nodes", "2", "--validators", "7"]
    options += ["--epoch-slots", "3"] if engine == "pos" else []
    settings = {"max_validators" if engine == "pos" else "seats": 4, "initial_sat": SUBSIDY, "amendments": None}
    with monkeypatch.context() as earlier:
        if "SYNOD_EARLIER_BIN" in os.environ:
            earlier.setenv("SYNOD_BIN", os.environ["SYNOD_EARLIER_BIN"])
        stakers = Stakers(network_with(tmp_path, settings, *options, wallets=["bob=41btc"]))
    try:
        delegate, *others = active(stakers.network)
        assert len(others) == 3
        stakers.send("bob", "delegate", delegate=delegate, amount_sat=40 * COIN)
        stakers.mine(10)
        if "SYNOD_EARLIER_BIN" in os.environ:
            assert stakers.network.stop() == 0
            stakers.network = Network(tmp_path, *options)
        network, before, former = stakers.network, stakers.chain(), (tmp_path / "data/network.toml").read_text()

        amend(tmp_path, before["height"] + 3, f"recommended,seats=7,reward_interval_blocks={INTERVAL}")
        restart(network, 1)
        wait_for("a peer that lacks it", lambda: compared(network, 1) == [(True, True, 1)])
        restart(network, 0)
        wait_for("agreement", lambda: compared(network, 1) == [(True, True, 0)])

        stakers.mine(36)
        assert len(active(network)) == 7
        assert stakers.chain()["chain_id"] == before["chain_id"]
        assert stakers.chain()["finalized"]["height"] > before["height"] + 15
        wait_for("a block of Bob's validator", lambda: stakers.mine(1) or stakers.status("bob")["accrued_sat"])
        owed = check_books(stakers, delegate)
        stakers.mine(INTERVAL)
        assert check_books(stakers, delegate)["earned_sat"] >= owed["earned_sat"] + owed["accrued_sat"]
        check_payees(network)
        coinbases = get(f"{network.pages}/transactions?kind=coinbase").text
        assert "Accrued rewards of" in coinbases and "to be paid later" in coinbases
    finally:
        assert stakers.network.stop() == 0
    assert "has applied the amendment seats=7" in refusal(tmp_path, former)


def test_a_founder_who_unbonds_is_still_owed_her_share(tmp_path):
    options = ["--mine", "manual", "--engine", "dpos", "--nodes", "1", "--validators", "2", "--terms", "recommended"]
    network = Network(tmp_path, *options, "--ephemeral")
    try:
        stakers = Stakers(network)
        stakers.mine(4)
        stakers.send("faucet", "unbond", delegate=active(network)[0])
        assert stakers.status("faucet")["accrued_sat"] == get(f"{network.node()}/v1/reward-pool").json["balance_sat"] > 0
    finally:
        assert network.stop() == 0


def test_a_node_that_lacks_an_amendment_names_it_after_losing_its_peer(tmp_path):
    for command in (
        "create-network --engine pow --hash-rate 10 --terms none former.toml",
        "amend --network former.toml --height 3 --terms half_life_s=600 amended.toml",
    ):
        subprocess.run([program("synod-node"), *command.split()], cwd=tmp_path, check=True, timeout=PATIENCE_S)
    with ExitStack() as nodes:
        late = Node(tmp_path / "late", tmp_path / "former.toml")
        nodes.callback(late.stop)
        ahead = Node(tmp_path / "ahead", tmp_path / "amended.toml", "--dev")
        nodes.callback(ahead.stop)
        ahead.mine(4, PAYOUT)
        late.connect(ahead)
        wait_for("the split", lambda: "invalid headers" in (late.folder / "node.log").read_text())
        assert any("half_life_s=600" in text for text in late.chain()["warnings"])
        report = get(f"{late.url}/v1/amendments", headers=bearer(late.token)).json
        assert [(it["term"], it["is_adopted"]) for it in report["amendments"]] == [("half_life_s=600", False)]
