"""First balances, emission, fees and the name of a network's coin."""

import contextlib
import json
import re
import subprocess
import tomllib

import pytest
from network import PATIENCE_S, SOMEBODY, Network, Node, Person, Process, bearer, free_port, get, post, program, wait_for
from synod_client import ControlError
from test_explorer_figures import text
from test_members import node_program

COIN = 100_000_000
FEES = "bcrt1qw508d6qejxtdg4y5r3zarvary0c5xw7kygt080"
TAPROOT = "bcrt1p0xlxvlhemja6c4dqv22uapctqupfhlxm9h8z3k2e72q4k9hcz7vqc8gma6"


class Founder:
    """Somebody with a wallet, who creates a network and runs its node and explorer."""

    def __init__(self, folder, running):
        self.folder, self.running, self.spec = folder, running, folder / "network.toml"
        self.listen = f"127.0.0.1:{free_port()}"
        self.api = f"http://{self.listen}/api"
        self.person = Person(folder, self)

    def create(self, engine, *options, code=0):
        data = ["--data", self.folder / "data"]
        if engine != "pow":
            options += ("--member", node_program("member", *data), "--block-time", "1h")
        command = [program("synod-node"), "create-network", *data, "--engine", engine, *options, self.spec]
        done = subprocess.run(command, capture_output=True, text=True, timeout=PATIENCE_S)
        assert done.returncode == code, done.stderr
        return done.stderr

    def start(self, miner=SOMEBODY):
        self.node = Node(self.folder, self.spec, "--dev")
        self.running.callback(self.node.kill)
        options = ["--data", self.folder / "explorer", "--node", self.node.url, "--listen", self.listen, "--esplora-listen", "127.0.0.1:0"]
        self.running.callback(Process([program("synod-explorer"), *options], self.folder / "explorer.log").kill)
        self.mine(1, miner)

    def mine(self, blocks, miner=SOMEBODY):
        self.node.mine(blocks, miner)
        height = self.node.chain()["height"]
        wait_for("the index", lambda: get(f"{self.api}/block-height/{height}").status == 200)

    def received(self, address):
        return get(f"{self.api}/address/{address}").json["chain_stats"]["funded_txo_sum"]


@pytest.fixture
def founder(tmp_path):
    with contextlib.ExitStack() as running:
        yield Founder(tmp_path, running)


def test_a_consortium_has_only_its_first_balances_under_their_name(founder, tmp_path):
    person = founder.person
    person.cold("create", "vault")
    person.cold("export", "watch-only", "-o", "vault.json")
    person.hot("--offline", "create", "vault", "--watch-only", "vault.json")
    address = person.hot("--offline", "address", "new").strip()
    (tmp_path / "first.csv").write_text("Address;Amount (GOLD)\n" + f"{TAPROOT};0,5\n" * 299)
    options = ["--ticker", "gold", "--balance", f"{address}=850.5gold", "--balances", tmp_path / "first.csv", "--fee-address", FEES]
    assert "more than 300" in founder.create("raft", *options, "--balance", f"{FEES}=1btc", code=1)
    printed = founder.create("raft", *options)
    assert f"850.50000000 GOLD to {address}" in printed and f"Emission: none\nFees: to {FEES}" in printed
    founder.start()
    assert founder.node.state()["coins"] == 300
    assert "payout" not in str(founder.node.chain()["warnings"])
    for mode in [], ["--offline"]:
        assert "spendable  850.50000000 GOLD" in person.hot(*mode, "balance")
        person.hot(*mode, "consolidate", "--below", "1gold", "--dry-run")

    person.hot("psbt", "create", "--to", f"{TAPROOT}:2silver", code=2)
    person.hot("psbt", "create", "--to", f"{TAPROOT}:2gold", "--to", f"{SOMEBODY}:0.5btc", "-o", "pay.psbt")
    review = person.cold("psbt", "inspect", "pay.psbt")
    assert "sent         2.50000000 GOLD" in review and "BTC" not in review
    person.cold("psbt", "sign", "pay.psbt", "-o", "signed.psbt", "--yes")
    txid = person.json("tx", "broadcast", "signed.psbt", "--yes")["txid"]
    wait_for("the block", lambda: get(f"{founder.api}/tx/{txid}/status").json["confirmed"])
    assert founder.received(FEES) == get(f"{founder.api}/tx/{txid}").json["fee"]
    state = founder.node.state()
    assert (state["supply_sat"], state["total_sat"], state["burned_sat"]) == (1000 * COIN, 1000 * COIN, 0)
    for path in f"tx/{txid}", f"address/{address}", "block/1":
        page = get(f"http://{founder.listen}/{path}").text
        assert "GOLD" in page and not re.search(r"\bBTC\b", page), path


@pytest.mark.parametrize("engine, options", [("pow", ["--hash-rate=2", "--block-time=1h"]), ("bft", ["--fee-address", FEES])])
def test_blocks_mint_the_chosen_emission(founder, engine, options):
    founder.create(engine, *options, "--balance", f"{TAPROOT}=7btc", "--emission", "2000btc", "--halving", "1000h")
    founder.start()
    state = founder.node.state()
    assert founder.received(TAPROOT) == 7 * COIN
    assert state["total_sat"] == state["supply_sat"] == (7 + state["height"]) * COIN
    assert get(f"{founder.api}/v1/backend-info").json["supply_sat"] == state["supply_sat"]
    totals = get(f"http://{founder.listen}/v1/addresses/{TAPROOT}/statement").json["totals"]
    assert (totals["rewards_sat"], totals["transfers_sat"]) == (0, 7 * COIN)


def test_a_first_balance_is_no_income_even_beside_a_reward_of_the_same_block(founder):
    person, pages = founder.person, f"http://{founder.listen}"
    person.hot("--offline", "create", "miner")
    miner = person.hot("--offline", "address", "new").strip()
    balances = ["--ticker", "GOLD", "--balance", f"{TAPROOT}=500gold", "--balance", f"{miner}=1gold"]
    founder.create("pow", "--hash-rate=2", "--block-time=1h", "--emission", "2000gold", "--halving", "1000h", *balances)
    founder.start(miner)
    founder.mine(1, miner)

    for address, expected in (TAPROOT, [("received", 0, 500 * COIN)]), (miner, [("received", COIN, COIN), ("reward", COIN, 0)]):
        statement = get(f"{pages}/v1/addresses/{address}/statement").json
        assert [(it["kind"], it["reward_sat"], it["transfer_sat"]) for it in statement["items"]] == expected
        assert statement["totals"]["rewards_sat"] == sum(it[1] for it in expected)
    block = get(f"{pages}/v1/blocks/1").json
    assert (block["reward_sat"], block["proposer"]["id"]) == (COIN, miner)
    assert [(it["address"], it["block_count"]) for it in get(f"{pages}/v1/miners").json["items"]] == [(miner, 2)]
    assert [len(get(f"{founder.api}/v1/mining/pool/{it}/blocks").json) for it in (miner, TAPROOT)] == [2, 0]
    assert get(f"{founder.api}/v1/mining/reward-stats/2").json["totalReward"] == str(2 * COIN)
    assert re.search(r"First balance of 501\..* Block reward of 1\.", text(get(f"{pages}/block/1").text))
    assert "Supply 503 GOLD" in text(get(f"{pages}/").text)

    for mode in [], ["--offline"]:
        assert sorted(it["kind"] for it in person.json(*mode, "history", "--statement")["rows"]) == ["deposit", "reward", "reward"]
    refusal = person.hot("send", "--to", f"{TAPROOT}:1gold", "--yes", "--json", code=6)
    assert "0.00000000 GOLD can be spent; 3.00000000 GOLD are immature" in refusal
    assert "2.00000000 GOLD can be spent after block 100, in 98 blocks" in refusal


def test_the_wallets_of_a_development_network_know_its_ticker_and_first_balances(tmp_path):
    network = Network(tmp_path, "--engine", "raft", "--nodes", "1", "--mine", "manual", "--ticker", "GOLD")
    try:
        with pytest.raises(ControlError, match=r"GOLD are needed, .* GOLD are immature, of which .* GOLD can be spent after block \d+"):
            network.control.wallet("faucet").pay(SOMEBODY, 10**6 * COIN)
    finally:
        assert network.stop() == 0
    command = [program("synod"), "wallet", "--data", tmp_path / "data", "-w", "faucet", "--offline", "--json", "history", "--statement"]
    rows = json.loads(subprocess.check_output(command, timeout=PATIENCE_S))["data"]["rows"]
    assert {it["kind"] for it in rows} == {"deposit"}


def test_burned_coins_are_part_of_the_supply(tmp_path):
    node = Node(tmp_path, "regtest", "--dev")
    try:
        node.mine(2, SOMEBODY)
        post(f"{node.url}/dev/v1/blocks", {"payout_script": "6a"}, headers=bearer(node.token))
        assert [node.state()[it] for it in ("supply_sat", "total_sat", "burned_sat")] == [150 * COIN, 100 * COIN, 50 * COIN]
    finally:
        node.kill()


def test_an_impossible_coin_is_refused(founder, tmp_path):
    (tmp_path / "bare.csv").write_text(f"address,amount\n{FEES},600000\n")
    assert "line 2: '600000' has no unit" in founder.create("pow", "--balances", tmp_path / "bare.csv", code=1)
    for engine, options, reason in [
        ("pow", f"--balance {FEES}=1btc --emission 21000000btc", "21 million"),
        ("raft", f"--balance {FEES}=21000000btc --balance {FEES}=1btc --fee-address {FEES}", "21 million"),
        ("raft", f"--balance {FEES}=1btc", "--fee-address"),
        ("pow", f"--balance {FEES}=1000", "has no unit"),
        ("pow", f"--ticker GOLD --balance {FEES}=1000", "write 1000gold"),
        ("pow", "--balance nobody=1btc", "nobody"),
        ("pow", "--emission 0", "no coins"),
        ("pow", "--emission 1000sat", "less than 1 sat"),
        ("pow", f"--fee-address {FEES}", "with members"),
    ]:
        assert reason in founder.create(engine, *options.split(), code=1)
        assert not founder.spec.exists()


def test_the_payout_of_a_founder_gets_the_rewards_of_later_blocks_too(founder):
    assert f"Fees: to {FEES}" in founder.create("raft", "--payout", FEES)
    founder.start()
    assert founder.node.chain()["warnings"] == []
    block = get(f"{founder.api}/block-height/{founder.node.chain()['height']}").text
    assert get(f"{founder.api}/block/{block}/txs").json[0]["vout"][0]["scriptpubkey_address"] == FEES


@pytest.mark.parametrize("secret", [3, 6], ids=["even", "odd"])
def test_a_member_without_a_payout_warns_and_its_coins_can_be_swept(founder, tmp_path, secret):
    node_program("member", "--data", tmp_path / "data")
    (tmp_path / "data/member.key").write_text(f"{secret:064x}\n")
    founder.create("raft", "--payout", FEES)
    assert tomllib.loads(founder.spec.read_text())["subsidy"] == {"initial_sat": 50 * COIN, "halving_interval": 150}
    founder.spec.write_text(founder.spec.read_text().replace(f'fee_address = "{FEES}"\n', ""))
    founder.start()
    assert "--payout" in str(founder.node.chain()["warnings"])
    founder.mine(100)
    founder.person.hot("create", "member")
    founder.person.hot("sweep", "--key-file", "data/member.key", "--yes", code=8)
    assert founder.person.json("balance")["total_sat"] > 49 * COIN


def test_a_key_with_many_rewards_is_swept_in_several_runs(founder, tmp_path):
    founder.spec = "regtest"
    founder.start()
    founder.node.mine(520, FEES)
    founder.mine(95)
    (tmp_path / "key").write_text(f"{1:064x}\n")  # The key of FEES.
    founder.person.hot("create", "member")
    sweep = ["sweep", "--key-file", "key", "--fee-rate", "1", "--yes"]
    partial = [json.loads(founder.person.hot(*sweep, "--json", code=8)) for _ in range(2)]
    assert [it["error"]["code"] for it in partial] == ["sweep-partial"] * 2
    runs = [it["data"] for it in partial]
    founder.mine(4)
    runs.append(founder.person.json(*sweep))
    assert [(it["coins"], it["coins_left"]) for it in runs] == [(500, 20), (16, 4), (4, 0)]
    assert sum(it["amount_sat"] + it["fee_sat"] for it in runs) == founder.received(FEES)


def test_a_development_network_names_its_coin_and_states_the_risk_of_stake(tmp_path):
    network = Network(tmp_path, "--engine", "dpos", "--nodes", "1", "--validators", "1", "--mine", "manual", "--ticker", "GOLD")
    person, data = Person(tmp_path, network), ["--data", str(tmp_path / "data")]
    try:
        person.hot("create", "alice")
        address = person.hot("address", "new").strip()
        person.run("synod", "faucet", address, "10silver", *data, code=2)
        for amount in "10gold", "1btc":
            person.run("synod", "faucet", address, amount, *data)
        person.run("synod", "mine", "1", *data)
        assert "11.00000000 GOLD" in person.run("synod", "balance", address, *data)
        for path in "", "faucet", "validators", "network":
            assert not re.search(r"\bBTC\b", get(f"{network.pages}/{path}").text), path
        [validator] = get(f"{network.node()}/v1/validators").json["validators"]
        vote = person.hot("stake", "delegate", "--delegate", validator["delegate"], "5gold", "--dry-run")
        assert "never slashed" in vote and vote.count("slashed") == 1
        bond = person.hot("stake", "bond", "--delegate", "11" * 20, "--anchor", "22" * 32, "10gold", "--dry-run")
        assert "starts a new unbonding period for the rest" in bond and "never slashed" not in bond
    finally:
        network.stop()
