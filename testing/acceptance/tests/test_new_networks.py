"""The defaults of `create-network`, `synod up` and `amend`."""

import re
import subprocess
import tomllib
from pathlib import Path

import pytest
from bitcoin.core import COutPoint, CTransaction, CTxIn, CTxInWitness, CTxOut, CTxWitness, lx
from bitcoin.core.script import CScript, CScriptWitness
from books import check_statement
from edited_spec import network_with, write_spec
from network import PATIENCE_S, Network, bearer, get, post, program
from test_csv_formulas import ANYONE, ANYONE_ADDRESS
from test_stake_amendment import COIN, Stakers

SOMEBODY = "bcrt1q6rz28mcfaxtmd6v789l9rrlrusdprr9pz3cppk"
PROTECTIONS = {"pos": ["misses_use_age"], "dpos": ["jail_outliers_only", "handover_needs_votes"]}


def tool(*arguments):
    return subprocess.run([program("synod-node"), *arguments], capture_output=True, text=True, timeout=PATIENCE_S, check=True)


def test_mined_networks_that_are_founded_alike_have_different_chain_ids(tmp_path):
    # The time in the spec has whole seconds, so some of these share it.
    printed = [tool("create-network", "--engine=pow", tmp_path / f"{number}.toml").stdout for number in range(5)]
    assert len({re.search("[0-9a-f]{64}", it)[0] for it in printed}) == 5


def terms_of(file: Path) -> dict[str, int | bool]:
    [terms] = tomllib.loads(file.read_text())["amendments"]
    return terms


def test_the_gap_of_a_mined_network_is_the_half_life(tmp_path):
    for number, (options, expected) in enumerate([([], 1800), (["--terms=recommended"], 1800), (["--terms=half_life_s=900"], 900)]):
        file = tmp_path / f"{number}.toml"
        printed = tool("create-network", "--engine=pow", *options, file).stderr
        assert "warning" not in printed and "can be spent from block 101, about 100 min after" in printed
        assert terms_of(file)["max_gap_s"] == expected


@pytest.mark.parametrize("engine", ["pos", "dpos"])
def test_a_stake_network_has_every_protection_however_it_is_made(tmp_path, engine):
    Network(tmp_path, "--mine", "manual", "--engine", engine, "--nodes", "1", "--validators", "4").stop()
    spec = tmp_path / "data/network.toml"
    expected = {"height": 1} | dict.fromkeys(["orderly_turnover", "slashing_in_place", *PROTECTIONS[engine]], True)
    assert terms_of(spec) == expected

    founders = []
    for number, bond in enumerate(tomllib.loads(spec.read_text())["bootstrap"]["bonds"]):
        file = tmp_path / f"founder-{number}.toml"
        file.write_text(f'address = "{SOMEBODY}"\n' + "".join(f'{it} = "{bond[it]}"\n' for it in ("owner", "delegate", "anchor")))
        founders += ["--founder", file]
    for name, options, rewards in ("daily", [], {"reward_interval_blocks": 8640}), ("each", ["--no-daily-rewards"], {}):
        file = tmp_path / f"{name}.toml"
        printed = tool("create-network", "--engine", engine, "--data", tmp_path / name, *founders, *options, file).stderr
        assert terms_of(file) == expected | rewards
        assert "warning" not in printed and "Failures: 1 of 4 founders may fail" in printed


@pytest.mark.parametrize("engine, count, tolerated", [("raft", 2, 0), ("raft", 3, 1), ("bft", 3, 0), ("bft", 4, 1)])
def test_a_consortium_learns_how_many_founders_may_fail(tmp_path, engine, count, tolerated):
    members = [f"--member={tool('member', '--data', tmp_path / str(it)).stdout.strip()}" for it in range(count)]
    options = ["--engine", engine, "--data", tmp_path / "0", "--payout", SOMEBODY, *members]
    printed = tool("create-network", *options, tmp_path / "network.toml").stderr
    assert f"Failures: {tolerated} of {count} founders may fail" in printed and "can be spent at once" in printed


@pytest.mark.parametrize("terms", ["recommended", "reward_interval_blocks=5"])
def test_rewards_never_accrue_for_a_founder_who_declined_that(tmp_path, terms):
    founder, file = tmp_path / "founder.toml", tmp_path / "network.toml"
    founder.write_text(f'address = "{SOMEBODY}"\nowner = "{"11" * 20}"\ndelegate = "{"22" * 20}"\nanchor = "{"33" * 32}"\n')
    options = ["--engine=pos", "--data", tmp_path / "node", "--founder", founder, "--no-daily-rewards", "--terms", terms]
    with pytest.raises(subprocess.CalledProcessError) as refusal:
        tool("create-network", *options, file)
    assert "--no-daily-rewards contradicts --terms" in refusal.value.stderr and not file.exists()


def test_the_help_lists_only_what_a_founder_chooses():
    listed = set(re.findall(r"(?m)^ +(?:-\w, )?(--[\w-]+)", tool("create-network", "--help").stdout))
    assert {"--data", "--member", "--payout", "--founder", "--unbonding"} <= listed
    assert not listed & {"--threads", "--no-batch-verify", "--listen", "--network", "--activation"}


def test_synod_up_continues_a_chain_without_a_rules_version_but_begins_none(tmp_path):
    options = ["--mine", "manual", "--engine", "dpos", "--validators", "1"]
    write_spec(tmp_path, {"rules_version": None}, *options, "--nodes", "1")
    with pytest.raises(AssertionError, match="no rules_version"):
        Network(tmp_path, *options, "--nodes", "1").stop()
    spec, chain_ids = tmp_path / "data/network.toml", set()
    unstated = spec.read_text()
    for nodes, text in enumerate([unstated.replace("[dpos]", "[dpos]\nrules_version = 1"), unstated], 1):
        spec.write_text(text)
        network = Network(tmp_path, *options, "--nodes", str(nodes))
        try:
            chain_ids.add(get(f"{network.node(nodes - 1)}/v1/chain").json["chain_id"])
        finally:
            assert network.stop() == 0
    assert len(chain_ids) == 1


def test_more_seats_come_with_the_jail_term(tmp_path):
    spec = tmp_path / "network.toml"
    spec.write_text('base = "sealed"\nengine = "dpos"\n[dpos]\nrules_version = 3\nseats = 4\n')
    for terms, has_term in [("seats=7", True), ("seats=7,recommended", True), ("seats=3", False)]:
        tool("amend", "--network", spec, "--height=500", "--terms", terms, tmp_path / terms)
        assert ("jail_outliers_only" in terms_of(tmp_path / terms)) == has_term


def test_a_slashing_takes_its_penalty_and_nothing_else(tmp_path):
    options = ["--mine", "manual", "--engine", "pos", "--nodes", "1", "--validators", "1", "--epoch-slots", "2"]
    stakers = Stakers(Network(tmp_path, *options, "--wallet=bob=11btc", "--wallet=carol=31btc", "--wallet=dave=11btc"))
    try:
        network, key = stakers.network, stakers.key
        honest = get(f"{network.node()}/v1/validators").json["validators"][0]["delegate"]
        stakers.send("bob", "bond", delegate=key["key"], anchor=key["anchor"], amount_sat=10 * COIN)
        stakers.send("carol", "delegate", delegate=key["key"], amount_sat=30 * COIN)
        stakers.delegate("dave")
        stakers.mine(8)
        evidence = stakers.double_vote()
        stakers.send("carol", "redelegate", delegate=honest, **{"from": key["key"]})
        stakers.unbond("dave")
        [leaving] = stakers.status("dave")["stake"]
        stakers.mine(10)
        node = network.endpoints["nodes"][0]
        assert post(f"{node['url']}/v1/evidence", evidence, headers=bearer(node["token"])).status < 300
        stakers.mine(3)

        # The preset slashes half.
        carol, dave = stakers.status("carol"), stakers.status("dave")
        assert [(it["kind"], it["delegate"], it["amount_sat"]) for it in carol["stake"]] == [("delegation", honest, 15 * COIN)]
        [rest] = dave["stake"]
        assert (rest["kind"], rest["free_height"]) == ("remainder", leaving["free_height"])
        assert (carol["slashed_sat"], dave["slashed_sat"]) == (15 * COIN, leaving["amount_sat"] - rest["amount_sat"])
        assert stakers.listed()["state"] == "slashed"
        for name, stake in ("carol", carol), ("dave", dave):
            assert get(f"{network.pages}/v1/owners/{stake['owner']}").json["totals"]["slashed_sat"] == stake["slashed_sat"]
            check_statement(stakers.status(name, "history/statement"), stakers.status(name, "balance"), network.api)
        stakers.mine(rest["free_height"] - 1 - stakers.chain()["height"])
        stakers.send("dave", "withdraw")
        assert stakers.status("dave")["stake"] == []
    finally:
        assert stakers.network.stop() == 0


def test_a_dated_output_from_a_stranger_blocks_no_withdrawal_on_a_network_without_the_term(tmp_path):
    options = ["--mine", "manual", "--engine", "pos", "--nodes", "1", "--validators", "1", "--epoch-slots", "2"]
    network = network_with(tmp_path, {"amendments": None, "unbonding_blocks": 8}, *options, wallets=["dave=11btc"])
    stakers = Stakers(network)
    try:
        validator = get(f"{network.node()}/v1/validators").json["validators"][0]["delegate"]
        network.faucet(ANYONE_ADDRESS, 100_000)
        stakers.send("dave", "delegate", delegate=validator, amount_sat=10 * COIN)
        stakers.send("dave", "unbond", delegate=validator)
        stakers.mine(8)

        # The wallet finds the gift because it also pays a script of its stake.
        owner = bytes.fromhex(stakers.status("dave")["owner"])
        delegates = bytes.fromhex(validator), b"synod/release/1/" + (1).to_bytes(4, "big")
        outputs = [CTxOut(40_000, CScript([3, owner + delegate])) for delegate in delegates]
        [coin] = get(f"{network.api}/address/{ANYONE_ADDRESS}/utxo").json
        witness = CTxWitness([CTxInWitness(CScriptWitness([ANYONE]))])
        gift = CTransaction([CTxIn(COutPoint(lx(coin["txid"]), coin["vout"]))], outputs, witness=witness)
        assert post(f"{network.api}/tx", gift.serialize().hex()).status == 200
        stakers.mine(1)

        stakers.send("dave", "withdraw")
        left = stakers.status("dave")["stake"]
        assert [(it["amount_sat"], it["free_height"] - it["height"]) for it in left] == [(40_000, 8)] * 2
        # A date is no validator, so no page links to it as one.
        assert delegates[1].hex() not in " ".join(re.findall(r'href="[^"]*"', get(f"{network.pages}/tx/{gift.GetTxid()[::-1].hex()}").text))
    finally:
        assert network.stop() == 0


def test_the_terms_that_0_9_0_recommended_still_count_as_recommended(tmp_path):
    options = ["--mine", "manual", "--engine", "pos", "--nodes", "1", "--validators", "1", "--slot-time", "2s"]
    for terms in ["--terms=none,reward_interval_blocks=43200,misses_use_age,orderly_turnover"], ["--terms=recommended"], []:
        assert Network(tmp_path, *options, *terms).stop() == 0
    assert "slashing_in_place" not in terms_of(tmp_path / "data/network.toml")


@pytest.mark.parametrize("engine, former", [("dpos", "jail_outliers_only"), ("pos", "misses_use_age")])
def test_the_terms_that_0_7_0_recommended_still_count_as_recommended(tmp_path, engine, former):
    options = ["--mine", "manual", "--engine", engine, "--nodes", "1", "--validators", "1", "--slot-time", "2s", "--terms"]
    for terms in f"none,reward_interval_blocks=43200,{former}", "recommended":
        assert Network(tmp_path, *options, terms).stop() == 0
    with pytest.raises(AssertionError, match="--terms is fixed"):
        Network(tmp_path, *options, "recommended,orderly_turnover").stop()


def test_the_terms_that_0_8_0_recommended_still_count_as_recommended(tmp_path):
    options = ["--mine", "manual", "--engine", "dpos", "--nodes", "1", "--validators", "1", "--slot-time", "2s", "--terms"]
    for terms in "none,reward_interval_blocks=43200,jail_outliers_only,orderly_turnover", "recommended":
        assert Network(tmp_path, *options, terms).stop() == 0
    with pytest.raises(AssertionError, match="--terms is fixed"):
        Network(tmp_path, *options, "recommended,handover_needs_votes").stop()


def test_the_terms_that_0_6_0_recommended_still_count_as_recommended(tmp_path):
    options = ["--mine", "manual", "--engine", "dpos", "--nodes", "1", "--validators", "1", "--slot-time", "2s", "--terms"]
    for terms in "none,reward_interval_blocks=43200", "recommended":
        assert Network(tmp_path, *options, terms).stop() == 0
    for terms in "recommended,jail_outliers_only", "reward_interval_blocks=5":
        with pytest.raises(AssertionError, match="--terms is fixed"):
            Network(tmp_path, *options, terms).stop()
