"""Validators come and go on real networks. The engines' own tests enumerate the cases; these show that nodes apply the rules."""

import subprocess
from contextlib import contextmanager

import pytest
from network import PATIENCE_S, Network, Person, get, program, wait_for
from test_stake_amendment import COIN, Stakers

SUBSIDY = 1000


@contextmanager
def stakers_on(folder, *options, **wallets):
    options = ["--mine", "manual", "--ephemeral", *options]
    options += [it for name, amount in wallets.items() for it in ("--wallet", f"{name}={amount}")]
    network = Network(folder, *options)
    try:
        yield Stakers(network)
    finally:
        assert network.stop() == 0


def validators(stakers):
    return {it["delegate"]: it for it in get(f"{stakers.network.node()}/v1/validators").json["validators"]}


def warning_with(stakers, words):
    return wait_for("a warning", lambda: next((it for it in stakers.chain()["warnings"] if words in it), None))


@pytest.mark.parametrize("terms", ["", "none,jail_outliers_only,"])
def test_candidates_that_never_start_are_jailed_or_reported(tmp_path, terms):
    options = ["--engine", "dpos", "--nodes", "1", "--validators", "4", "--terms", f"{terms}seats=7"]
    with stakers_on(tmp_path, *options, bob="102btc") as stakers:
        command = ["synod-validator", "key", "new", *stakers.key_options, "other", "--node", stakers.network.node()]
        other = dict(line.split(maxsplit=1) for line in Person(tmp_path, stakers.network).run(*command).splitlines())
        absent = [stakers.key["delegate"], other["delegate"]]
        for name, key in ("x", stakers.key), ("y", other):
            stakers.send("bob", "bond", amount_sat=50 * COIN, delegate=key["key"], anchor=key["anchor"], name=name)
        stakers.mine(160)
        states = [validators(stakers)[it]["state"] for it in absent]
        if not terms:
            assert (states, stakers.chain()["warnings"]) == (["jailed", "jailed"], [])
        else:
            assert states == ["active", "active"]
            wait_for("both keys", lambda: all(it in warning_with(stakers, "orderly_turnover") for it in absent))


@pytest.mark.parametrize("engine", ["pos", "dpos"])
def test_a_delegator_keeps_its_share_when_its_validator_unbonds(tmp_path, engine):
    options = ["--engine", engine, "--nodes", "1", "--validators", "2", "--terms", "recommended"]
    with stakers_on(tmp_path, *options, bob="11btc") as stakers:
        leaver = next(iter(validators(stakers).values()))
        stakers.send("bob", "delegate", delegate=leaver["delegate"], amount_sat=10 * COIN)
        # A delegation earns after two epochs.
        stakers.mine(32)
        stakers.send("faucet", "unbond", delegate=leaver["delegate"])

        def totals():
            return validators(stakers)[leaver["delegate"]]["sealed"], stakers.status("bob")["accrued_sat"]

        before = totals()
        stakers.mine(16 if engine == "pos" else 4)
        blocks, own_sat = (now - then for now, then in zip(totals(), before, strict=True))
        assert blocks > 0
        assert own_sat / blocks == pytest.approx(SUBSIDY * 10 * COIN / (10 * COIN + leaver["bond_sat"]), abs=1)


def test_a_node_without_the_term_reports_lost_rewards(tmp_path):
    with stakers_on(tmp_path, "--engine", "pos", "--nodes", "1", "--validators", "2", "--terms", "none", bob="11btc") as stakers:
        leaver = next(iter(validators(stakers)))
        stakers.send("bob", "delegate", delegate=leaver, amount_sat=10 * COIN)
        stakers.send("faucet", "unbond", delegate=leaver)
        assert leaver in warning_with(stakers, "orderly_turnover")


@pytest.mark.parametrize("engine", ["pos", "dpos"])
def test_a_node_names_the_key_that_finality_waits_for(tmp_path, engine):
    options = ["--engine", engine, "--nodes", "2", "--validators", "2", *(["--epoch-slots", "3"] if engine == "pos" else [])]
    with stakers_on(tmp_path, *options) as stakers:
        stakers.mine(6)
        subprocess.run([program("synod"), "net", "partition", "node-1/node-2", "--data", tmp_path / "data"], check=True, timeout=PATIENCE_S)
        stakers.mine(30)
        running, stopped = sorted(validators(stakers).values(), key=lambda it: it["missed"])
        assert running["delegate"] not in warning_with(stakers, stopped["delegate"])
