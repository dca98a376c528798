"""A network with stake rules version 2 adopts the amendment while stake is bonded and unbonding.

With `SYNOD_EARLIER_BIN=DIR`, the network starts on the programs of an earlier release."""

import functools
import os
import shutil
import subprocess

import pytest
from books import check_statement
from edited_spec import network_with
from network import PATIENCE_S, Network, Node, Person, Process, bearer, free_port, get, post, program, wait_for

COIN = 100_000_000
UNBONDING = 64


class Stakers:
    """The wallets of a network, and a validator key that bob registers."""

    def __init__(self, network):
        self.network, self.folder = network, network.folder
        self.key_options = ["--passphrase-file", self.folder / "password", "--data"]

    @functools.cached_property
    def key(self):
        """Is created at its first use, because its file costs a key derivation."""
        command = ["synod-validator", "key", "new", *self.key_options, "key", "--node", self.network.node()]
        return dict(line.split(maxsplit=1) for line in Person(self.folder, self.network).run(*command).splitlines())

    def chain(self, index=0):
        return get(f"{self.network.node(index)}/v1/chain").json

    def mine(self, blocks):
        self.network.control.mine(blocks)

    def send(self, wallet, verb, **body):
        service = self.network.endpoints["wallet"]
        sent = post(f"{service['url']}/v1/wallets/{wallet}/stake/{verb}", body, headers=bearer(service["token"]))
        assert sent.status == 201, sent.text
        self.mine(1)

    def delegate(self, wallet):
        self.send(wallet, "delegate", delegate=self.key["key"], amount_sat=10 * COIN)

    def unbond(self, wallet):
        self.send(wallet, "unbond", delegate=self.key["key"])

    def status(self, wallet, route="stake"):
        service = self.network.endpoints["wallet"]
        return get(f"{service['url']}/v1/wallets/{wallet}/{route}", headers=bearer(service["token"])).json

    def listed(self):
        rows = get(f"{self.network.pages}/v1/validators").json["validators"]
        return next(row for row in rows if row["delegate"] == self.key["delegate"])

    def double_vote(self):
        """Two copies of the key's directory each sign a vote for the present epoch."""
        epoch = get(f"{self.network.node()}/v1/validators").json["epoch"]
        return {side: self.vote(side, epoch, byte * 32) for side, byte in (("first", "11"), ("second", "22"))}

    def vote(self, name, epoch, block):
        copy, listen = shutil.copytree(self.folder / "key", self.folder / name), f"127.0.0.1:{free_port()}"
        shutil.copy(self.folder / "key.high-water", f"{copy}.high-water")
        signer = Process([program("synod-validator"), "signer", *self.key_options, copy, "--listen", listen], f"{copy}.log")
        link = {"source": {"epoch": epoch - 1, "hash": "33" * 32}, "target": {"epoch": epoch, "hash": block}}
        try:
            wait_for("the signer", lambda: get(f"http://{listen}/health/live").status == 200)
            body = {**link, "key": self.key["key"], "chain_id": self.chain()["chain_id"]}
            signed = post(f"http://{listen}/v1/sign/vote", body, headers=bearer((copy / "token").read_text().strip())).json
        finally:
            signer.stop()
        checkpoints = "".join(end["epoch"].to_bytes(8, "little").hex() + end["hash"] for end in link.values())
        return f"02{checkpoints}{self.key['key']}{signed['signature']}"


def refusal(folder, spec):
    """Returns why the first node of a stopped network does not start with a spec."""
    (folder / "refused.toml").write_text(spec)
    command = [program("synod-node"), "run", "--data", "data/nodes/1", "--network", "refused.toml", "--listen", "127.0.0.1:0"]
    done = subprocess.run(command, cwd=folder, capture_output=True, text=True, timeout=PATIENCE_S, check=False)
    assert done.returncode != 0
    return done.stderr


def amended(spec, height):
    return spec.replace("rules_version = 2", f"rules_version = 2\namendment_height = {height}")


@pytest.mark.parametrize("engine", ["pos", "dpos"])
def test_a_running_network_adopts_the_amendment(tmp_path, monkeypatch, engine):
    options = ["--mine", "manual", "--engine", engine, "--nodes", "2", "--validators", "3"]
    options += ["--epoch-slots", "3"] if engine == "pos" else []
    wallets = ["bob", "left", "stays", "late", "moved"] if engine == "pos" else ["bob", "left", "stays"]
    with monkeypatch.context() as earlier:
        if "SYNOD_EARLIER_BIN" in os.environ:
            earlier.setenv("SYNOD_BIN", os.environ["SYNOD_EARLIER_BIN"])
        settings = {"rules_version": 2, "unbonding_blocks": UNBONDING, "slash_percent": 10}
        stakers = Stakers(network_with(tmp_path, settings, *options, wallets=[f"{name}=11btc" for name in wallets]))
        key = stakers.key
    try:
        stakers.send("bob", "bond", delegate=key["key"], anchor=key["anchor"], amount_sat=10 * COIN)
        stakers.delegate("stays")
        if engine == "pos":
            stakers.delegate("moved")
            stakers.delegate("left")
            stakers.unbond("left")
        else:
            stakers.send("left", "bond", delegate="ab" * 20, anchor="cd" * 32, amount_sat=10 * COIN)
            stakers.send("left", "unbond", delegate="ab" * 20)
        before = stakers.chain()
        if "SYNOD_EARLIER_BIN" not in os.environ:
            assert f"`amendment_height = HEIGHT` under [{engine}]" in before["warnings"][0]
        assert stakers.network.stop() == 0

        spec, height = (tmp_path / "data/network.toml").read_text(), before["height"] + 3
        assert "--reindex" in refusal(tmp_path, amended(spec, before["height"]))
        (tmp_path / "data/network.toml").write_text(amended(spec, height))
        stakers.network = Network(tmp_path, *options)
        assert get(f"{stakers.network.api}/stake").json["amendment_height"] == height
        stakers.mine(15)
        check_amended_rules(stakers, engine, wallets)

        stakers.mine(UNBONDING - 15)
        stakers.send("left", "withdraw")
        after = stakers.chain(1)
        assert (after["chain_id"], after["warnings"]) == (before["chain_id"], [])
        kept = get(f"{stakers.network.node(1)}/v1/blocks/at/{before['height']}").json
        assert kept["hash"] == before["best_block_hash"]
        assert after["finalized"]["height"] > height + 50
    finally:
        assert stakers.network.stop() == 0
    assert f"amendment_height = {height}" in refusal(tmp_path, spec)


def check_amended_rules(stakers, engine, wallets):
    evidence, key = stakers.double_vote(), stakers.key["key"]
    stakers.send("bob", "renew", commission_percent=20)
    row, due = stakers.listed(), stakers.chain()["height"] + UNBONDING
    assert (row["commission_percent"], row["next_commission_percent"], row["next_commission_height"]) == (0, 20, due)
    assert f"0 %, 20 % from block {due}" in get(f"{stakers.network.pages}/validators").text
    if engine == "pos":
        stakers.delegate("late")
        stakers.unbond("late")
        other = get(f"{stakers.network.node()}/v1/validators").json["validators"][0]["delegate"]
        stakers.send("moved", "redelegate", delegate=other, **{"from": key})
    node = stakers.network.endpoints["nodes"][0]
    assert post(f"{node['url']}/v1/evidence", evidence, headers=bearer(node["token"])).status < 300
    stakers.mine(3)
    liable = ["bob", "stays", "moved"] if engine == "pos" else ["bob"]
    assert {name: stakers.status(name)["slashed_sat"] for name in wallets} == {name: COIN if name in liable else 0 for name in wallets}
    for name in wallets:
        statement = stakers.status(name, "history/statement")
        check_statement(statement, stakers.status(name, "balance"), stakers.network.api)
        assert sum(it["stake_change_sat"] for it in statement["rows"] if it["kind"] == "slashing") == -COIN * (name in liable)


def test_synod_up_and_the_wallet_explain_rules_version_1(tmp_path):
    options = ["--mine", "manual", "--engine", "dpos", "--nodes", "1", "--validators", "1"]
    network = network_with(tmp_path, {"rules_version": 1}, *options, wallets=["bob=11btc"])
    try:
        stakers = Stakers(network)
        stakers.send("bob", "bond", delegate=stakers.key["key"], anchor=stakers.key["anchor"], amount_sat=10 * COIN)
        with pytest.raises(AssertionError, match="rules version 1 has no commissions"):
            stakers.send("bob", "renew", commission_percent=5)
    finally:
        assert network.stop() == 0
    log = tmp_path / "terminal.log"
    up = Process([program("synod"), "up", "--ports", "auto", "--data", tmp_path / "data"], log)
    try:
        assert up.line(), log.read_text()
    finally:
        up.stop()
    assert log.read_text().count("`amendment_height = HEIGHT` under [dpos]") == 1


def test_rewards_below_their_fee_are_not_reported_as_a_lack_of_coins(tmp_path):
    options = ["--mine", "manual", "--engine", "dpos", "--nodes", "1", "--validators", "1"]
    network = network_with(tmp_path, {"unbonding_blocks": 16, "coinbase_maturity": 16}, *options, wallets=["bob=201btc"])
    try:
        stakers = Stakers(network)
        [validator] = get(f"{network.node()}/v1/validators").json["validators"]
        stakers.send("bob", "delegate", delegate=validator["delegate"], amount_sat=200 * COIN)
        stakers.mine(16 + 15)
        with pytest.raises(AssertionError, match="too small to pay the fee"):
            stakers.send("bob", "withdraw", fee_rate_sat_vb=50)
        stakers.send("bob", "withdraw", fee_rate_sat_vb=1)
    finally:
        assert network.stop() == 0


def test_a_proof_takes_a_key_back_and_the_displaced_wallet_is_notified(tmp_path):
    options = ["--mine", "manual", "--engine", "dpos", "--nodes", "1", "--validators", "1"]
    network = Network(tmp_path, *options, "--ephemeral", "--wallet=bob=11btc", "--wallet=eve=11btc")
    try:
        stakers = Stakers(network)
        bond = {"delegate": stakers.key["key"], "anchor": stakers.key["anchor"], "amount_sat": 10 * COIN}
        stakers.send("eve", "bond", **bond)
        owner = stakers.status("bob")["owner"]
        printed = Person(tmp_path, network).run("synod-validator", "key", "prove", *stakers.key_options, "key", "--owner", owner)
        stakers.send("bob", "bond", **bond, proof=printed.split()[1])
        assert (stakers.listed()["owner"], stakers.status("bob")["notices"]) == (owner, [])
        assert [notice["code"] for notice in stakers.status("eve")["notices"]] == ["owner-displaced"]
    finally:
        assert network.stop() == 0


def test_a_node_whose_spec_has_no_rules_version_keeps_its_chain_and_warns_at_start(tmp_path):
    (tmp_path / "old.toml").write_text('base = "sealed"\n[pos]\nrules_version = 1\n')
    Node(tmp_path, tmp_path / "old.toml", "--trust-checkpoint", "tip").stop()
    Node(tmp_path, "sealed", "--trust-checkpoint", "tip").stop()
    log = (tmp_path / "node.log").read_text()
    assert "stake rules version 1" in log
    assert "`amendment_height = HEIGHT` under [pos]" in log


def test_a_delegator_gets_a_notice_when_its_validator_leaves(tmp_path):
    options = ["--engine=pos", "--mine=manual", "--nodes=1", "--validators=2", "--epoch-slots=4"]
    network = Network(tmp_path, *options, "--ephemeral", "--wallet=bob=11btc", "--wallet=carol=11btc")
    try:
        stakers = Stakers(network)
        stakers.send("bob", "bond", delegate=stakers.key["key"], anchor=stakers.key["anchor"], amount_sat=10 * COIN)
        stakers.delegate("carol")
        assert stakers.status("carol")["notices"] == []
        stakers.unbond("bob")
        assert [notice["code"] for notice in stakers.status("carol")["notices"]] == ["validator-inactive"]
    finally:
        network.stop()
