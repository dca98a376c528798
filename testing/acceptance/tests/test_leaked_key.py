"""The steps of "A leaked key" in docs/stake.md, on the real clock."""

import contextlib
import re

import pytest
from network import PATIENCE_S, SOMEBODY, Network, get, wait_for
from test_failover import Service
from test_operator_mistakes import IS_EXTENDED
from test_replace_machine import run


def field(name, printed):
    return re.search(rf"^{name} +(\w+)", printed, re.M)[1]


@pytest.mark.skipif(not IS_EXTENDED, reason="takes minutes; set SYNOD_OPERATOR_SEEDS")
def test_a_validator_replaces_its_key_and_keeps_its_bond_and_its_delegator(tmp_path):
    secret = tmp_path / "pass"
    secret.touch(0o600)
    secret.write_text("a long passphrase\n")
    stack = contextlib.ExitStack()

    def wallet(name, *words, code=0):
        options = ["--dir", tmp_path / "wallets", "--explorer", network.api, "--password-file", secret, "-w", name, "--yes"]
        return run("synod-wallet", *options, *words, code=code).strip()

    def stake(name, *words):
        network.wait_confirmed(wallet(name, "stake", *words))

    def key(name, *words):
        return run("synod-validator", "key", *words, "--data", tmp_path / name, "--passphrase-file", secret)

    def proof(name):
        return ["--proof", field("proof", key(name, "prove", "--owner", field("owner", wallet("bob", "stake", "status"))))]

    def height():
        return int(get(f"{network.api}/blocks/tip/height").text)

    def state(registration):
        rows = get(f"{network.node()}/v1/validators").json["validators"]
        return next((it["state"] for it in rows if it["delegate"] == field("delegate", registration)), None)

    def bond_and_run(name, is_proven):
        printed = key(name, "new", "--node", network.node())
        stake("bob", "bond", "10btc", "--delegate", field("key", printed), "--anchor", field("anchor", printed), *proof(name) * is_proven)
        node = ["--node", network.node(), "--node-token-file", tmp_path / "data/nodes/1/token"]
        service = Service(tmp_path / name, "validator", ["run", *node, "--payout", SOMEBODY, "--passphrase-file", secret])
        stack.callback(service.process.kill)
        wait_for("the seat", lambda: state(printed) == "active")
        service.wait_ready()
        return printed, service

    with stack:
        network = Network(tmp_path, "--engine", "pos", "--nodes", "1", "--slot-time", "1s", "--epoch-slots", "4")
        stack.callback(network.stop)
        for name, coins in (("bob", 3), ("dana", 2)):
            wallet(name, "create", name)
            for _ in range(coins):
                network.wait_confirmed(network.faucet(wallet(name, "address", "new"), 10**9))
        old, old_validator = bond_and_run("old", is_proven=False)
        stake("dana", "delegate", "10btc", "--delegate", field("key", old))

        stake("bob", "renew", *proof("old"))
        new, _ = bond_and_run("new", is_proven=True)
        stake("bob", "unbond", "--delegate", field("key", old))
        wait_for("the end of the old key's duties", lambda: state(old) not in ("active", "unbonding"))
        old_validator.process.stop()
        assert "validator-inactive" in wallet("dana", "stake", "status", "--json")
        stake("dana", "redelegate", "--from", field("key", old), "--delegate", field("key", new))
        status = wallet("dana", "stake", "status", "--json")
        assert "validator-inactive" not in status and field("delegate", new) in status
        wallet("bob", "stake", "withdraw", code=3)
        unbonded = height() + 256
        wait_for("the end of the unbonding period", lambda: height() > unbonded, 3 * PATIENCE_S)
        stake("bob", "withdraw")
        # Of 30 coins, 10 are in the new bond, and a little went to fees.
        assert re.search(r"spendable +19\.99", wallet("bob", "balance"))
        assert state(new) == "active" and not get(f"{network.node()}/v1/evidence").json["evidence"]
