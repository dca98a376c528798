"""Founding a network with stake, and the rewards of a delegator."""

import subprocess
import tomllib

import documented
from network import PATIENCE_S, Network, Person, get, program
from reader import Reader

COIN = 100_000_000


def test_founders_start_a_long_lived_pos_network(tmp_path):
    """The tutorial with the other engine. It waits for a block instead of finality, which takes two long epochs."""
    reader = Reader(tmp_path)
    try:
        for command in documented.typed("docs/tutorial-founders.md"):
            text = command.text.replace("--engine dpos", "--engine pos").replace('"final":true', '"final"')
            code, output = reader.type(text)
            assert code == 0, f"{text}\n{output}"
            if "stake validators" in text:
                assert output.count("commission 5 %") == 2
    finally:
        reader.close()
    spec = tomllib.loads((tmp_path / "network.toml").read_text())
    assert (spec["pos"]["rules_version"], spec["pos"]["unbonding_blocks"]) == (2, 14 * 86_400)
    assert spec["subsidy"]["halving_interval"] == 4 * 365.25 * 86_400
    assert [bond["amount_sat"] for bond in spec["bootstrap"]["bonds"]] == [4_725_000 * COIN] * 2


def test_a_delegator_earns_its_share_and_withdraws_it(tmp_path):
    network = Network(tmp_path, "--engine", "dpos", "--nodes", "1", "--validators", "1", "--mine", "manual")
    person = Person(tmp_path, network)

    def mine(blocks):
        subprocess.run([program("synod"), "mine", str(blocks), "--data", tmp_path / "data"], check=True, timeout=PATIENCE_S)

    try:
        person.hot("create", "alice")
        address = person.hot("address", "new").strip()
        for _ in range(2):
            network.faucet(address, 10 * COIN)
        mine(7)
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
    finally:
        assert network.stop() == 0
