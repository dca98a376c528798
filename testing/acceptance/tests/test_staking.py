"""Founding a network with stake, the rewards of a delegator, and the failover of a validator."""

import subprocess
import tomllib

import documented
from edited_spec import network_with
from network import PATIENCE_S, SOMEBODY, Network, Person, Process, bearer, free_port, get, post, program, wait_for
from reader import Reader

COIN = 100_000_000
# Rewards are locked for the longer of the two.
SHORT_LOCKS = {"unbonding_blocks": 16, "coinbase_maturity": 8}


def test_founders_start_a_long_lived_pos_network(tmp_path):
    """The tutorial with the other engine. It waits for a block instead of finality, which takes two long epochs."""
    reader = Reader(tmp_path)
    try:
        for command in documented.typed_in(documented.part("founders")):
            text = command.text.replace("--engine dpos", "--engine pos").replace('"final":true', '"final"')
            if "create-network" in text:
                assert "shorter than 256 blocks" in reader.type(f"{text} --unbonding 14")[1]
            code, output = reader.type(text)
            assert code == 0, f"{text}\n{output}"
            if "create-network" in text:
                assert "loses 5 % of its bond and of the stake delegated to it" in (tmp_path / "errors.log").read_text()
                assert "Failures: 0 of 2 founders may fail" in (tmp_path / "errors.log").read_text()
                assert "the first balances can be spent from block 101" in (tmp_path / "errors.log").read_text()
            if "stake validators" in text:
                assert output.count("commission 5 %") == 2
    finally:
        reader.close()
    spec = tomllib.loads((tmp_path / "network.toml").read_text())
    assert (spec["pos"]["rules_version"], spec["pos"]["unbonding_blocks"]) == (3, 14 * 86_400)
    assert spec["pos"]["slash_percent"] == 5
    assert spec["subsidy"]["halving_interval"] == 4 * 365.25 * 86_400
    assert [bond["amount_sat"] for bond in spec["bootstrap"]["bonds"]] == [4_725_000 * COIN] * 2


def test_a_delegator_earns_its_share_and_withdraws_it(tmp_path):
    regtest = {"initial_sat": 50 * COIN, "halving_interval": 150, "bootstrap_sat": None}
    options = ["--engine", "dpos", "--nodes", "1", "--validators", "1", "--mine", "manual"]
    network = network_with(tmp_path, regtest | SHORT_LOCKS, *options, wallets=["alice=20btc"])
    person = Person(tmp_path, network).with_wallets_of(network, "alice")

    def mine(blocks):
        subprocess.run([program("synod"), "mine", str(blocks), "--data", tmp_path / "data"], check=True, timeout=PATIENCE_S)

    try:
        mine(regtest["halving_interval"] - get(f"{network.node()}/v1/chain").json["height"])
        [validator] = person.json("stake", "validators")["validators"]
        person.hot("stake", "delegate", "12.5btc", "--delegate", validator["delegate"], "--yes")
        mine(5)
        # The vote earns from its third block on: beside a bond of 50 coins, a fifth of the subsidy of 25.
        status = person.json("stake", "status")
        assert (status["earned_sat"], status["rewards_sat"]) == (15 * COIN, 15 * COIN)
        assert get(f"{network.pages}/v1/validators").json["validators"][0]["yield_percent"] > 0

        mine(status["rewards_free_height"] - status["height"] - 2)
        person.hot("stake", "withdraw", "--yes", code=3)
        mine(2)
        before = person.json("balance")["spendable_sat"]
        fee = person.json("stake", "withdraw", "--yes")["fee_sat"]
        person.hot("stake", "withdraw", "--yes", code=3)
        mine(1)
        assert person.json("balance")["spendable_sat"] == before + 10 * COIN - fee
        status = person.json("stake", "status")
        assert status["earned_sat"] - status["rewards_sat"] == 10 * COIN

        # More rewards than one transaction spends.
        mine(100)
        withdrawn = person.json("stake", "withdraw", "--all", "--yes")
        assert [len(get(f"{network.api}/tx/{txid}").json["vin"]) for txid in withdrawn["txids"]] == [100, 1]
        person.hot("stake", "withdraw", "--all", "--yes", code=3)
    finally:
        assert network.stop() == 0


def test_the_smallest_rewards_are_collected_unless_the_fee_takes_most_of_them(tmp_path):
    options = ["--engine", "dpos", "--nodes", "1", "--validators", "1", "--mine", "manual"]
    network = network_with(tmp_path, SHORT_LOCKS, *options, wallets=["alice=501btc"])
    service = network.endpoints["wallet"]

    def stake(verb, **body):
        return post(f"{service['url']}/v1/wallets/alice/stake/{verb}", body, headers=bearer(service["token"]))

    try:
        [validator] = get(f"{network.node()}/v1/validators").json["validators"]
        assert stake("delegate", delegate=validator["delegate"], amount_sat=500 * COIN).status == 201
        network.control.mine(SHORT_LOCKS["unbonding_blocks"] + 45)
        assert stake("withdraw", fee_rate_sat_vb=10).json["code"] == "fee-share-too-high"
        collected = stake("withdraw", fee_rate_sat_vb=6)
        assert collected.status == 201, collected.text
    finally:
        assert network.stop() == 0


def test_a_development_network_has_a_plausible_yield(tmp_path):
    network = Network(tmp_path, "--engine", "dpos", "--nodes", "1", "--mine", "manual", "--ephemeral")
    try:
        network.control.mine(40)
        listed = get(f"{network.pages}/v1/validators").json["validators"]
        # 1,000 sat every two seconds are 158 coins a year, for 200 that are bonded.
        assert all(0 < row["yield_percent"] < 100 for row in listed), listed
    finally:
        assert network.stop() == 0


def test_equal_validators_have_the_same_expected_yield_whatever_their_luck(tmp_path):
    options = ["--engine", "pos", "--nodes", "1", "--validators", "2", "--mine", "manual", "--seed", "yields"]
    network = Network(tmp_path, *options, "--ephemeral")
    try:
        # The first block comes 50 slots late, which is no validator's fault. The clock is then ahead, so no other is missed.
        node, late = network.endpoints["nodes"][0], get(f"{network.node()}/dev/v1/time").json["unix"] + 100
        assert post(f"{node['url']}/dev/v1/slot", {"unix": late}, headers=bearer(node["token"])).status == 200
        network.control.mine(41)
        listed = get(f"{network.node()}/v1/validators").json["validators"]
        assert sum(row["missed"] for row in listed) >= 49
        first, second = (row["yield_percent"] for row in listed)
        assert abs(first / second - 1) < 0.01
    finally:
        assert network.stop() == 0


def test_a_new_validator_takes_the_seat_and_leaves_a_cut_off_node(tmp_path):
    network = Network(tmp_path, "--engine", "dpos", "--nodes", "3", "--validators", "1", "--slot-time", "1s", "--ephemeral")
    person, listen, validator = Person(tmp_path, network), f"127.0.0.1:{free_port()}", None
    key_options = ["--data", tmp_path / "validator", "--passphrase-file", tmp_path / "password"]
    command = [program("synod-validator"), "run", *key_options, "--listen", listen, "--payout", SOMEBODY, "--watch-slots", "0"]
    for node in network.endpoints["nodes"][1:]:
        (tmp_path / node["name"]).write_text(node["token"])
        command += ["--node", node["url"], "--node-token-file", tmp_path / node["name"]]

    def status():
        return get(f"http://{listen}/v1/status").json

    try:
        created = person.run("synod-validator", "key", "new", *key_options, "--node", network.node())
        key = dict(line.split(maxsplit=1) for line in created.splitlines())
        validator = Process(command, tmp_path / "validator.log")
        wait_for("the first node to be used", lambda: status()["node"] == network.node(1))
        person.run("synod", "net", "partition", "node-2/node-1,node-3", "--data", tmp_path / "data")
        wallet = network.endpoints["wallet"]
        bond = {"amount_sat": 100 * COIN, "delegate": key["key"], "anchor": key["anchor"], "name": "new", "commission_percent": 7}
        assert post(f"{wallet['url']}/v1/wallets/faucet/stake/bond", bond, headers=bearer(wallet["token"])).status == 201
        wait_for("blocks through the other node", lambda: status()["sealed"] >= 2)
        assert status()["node"] == network.node(2)
        person.run("synod", "net", "heal", "--data", tmp_path / "data")
        wait_for("the return to the first node", lambda: status()["node"] == network.node(1))

        def displaced():
            listed = get(f"{network.node()}/v1/validators").json["validators"]
            return listed[1]["state"] == "standby" and listed

        new, old = wait_for("the handover", displaced)
        assert (new["commission_percent"], new["state"]) == (7, "active")
        assert old["sealed"] > 0
        assert old["yield_percent"] == 0
    finally:
        if validator:
            validator.stop()
        assert network.stop() == 0
