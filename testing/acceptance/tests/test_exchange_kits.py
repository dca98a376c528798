"""An exchange's day through the Python and JavaScript kits. synod/tests/synod/exchange.rs has the same scenario in Rust."""

import os
import shutil
import subprocess

import pytest
from network import PATIENCE_S, ROOT, program
from synod_client import WALLET_PASSPHRASE, ControlError

CUSTOMER = "bcrt1qw508d6qejxtdg4y5r3zarvary0c5xw7kygt080"
COIN = 100_000_000


@pytest.mark.synod("--nodes", "1", "--engine", "pos", "--validators", "2")
def test_an_exchange_pays_restores_its_backup_and_stakes(synod_network):
    network = synod_network
    hot, restored = network.create_wallet("hot", 40 * COIN), network.wallet("new")
    assert hot.deposits()[0]["amount_sat"] == 10 * COIN
    backup = hot.backup(WALLET_PASSPHRASE)

    preview = hot.preview_payment(CUSTOMER, 50_000, reference="INV-1")
    assert (50_000, "INV-1") in [(it["amount_sat"], it.get("reference")) for it in preview["outputs"]]
    payment = {"metadata": {"customer": "alice"}, "reference": "INV-1", "idempotency_key": "w-1"}
    txid = hot.pay(CUSTOMER, 50_000, **payment)
    network.mine()

    hot.call("DELETE", "?confirmed=true")
    restored.restore(backup, WALLET_PASSPHRASE)
    restored.unlock(WALLET_PASSPHRASE)
    with pytest.raises(ControlError) as refused:
        restored.new_address()
    assert refused.value.code == "addresses-restored"
    restored.new_address("bob", min_index=10)
    assert restored.pay(CUSTOMER, 50_000, **payment, restored=True) == txid
    assert restored.withdrawal(txid)["metadata"] == payment["metadata"]
    assert [it["reference"] for it in restored.withdrawal(txid)["references"]] == ["INV-1"]
    assert [it["kind"] for it in restored.call("PUT", "/reconciliation", {"waive_move": True})["steps"]] == ["end"]
    restored.finish_reconciliation()
    assert restored.create_payout(CUSTOMER, 20_000, reference="INV-2")["reference"] == "INV-2"
    restored.flush_payouts()
    network.mine()
    assert network.explorer.address(CUSTOMER)["chain_stats"]["funded_txo_sum"] == 70_000

    first, second = (it["delegate"] for it in network.explorer.call("GET", "/v1/validators")["validators"])
    restored.delegate(first, 25 * COIN)
    network.mine()
    restored.unbond(first, amount_sat=10 * COIN)
    network.mine()
    restored.redelegate(first, second)
    network.mine()
    assert restored.stake()["unbonding_sat"] == 10 * COIN


@pytest.mark.skipif(shutil.which("node") is None, reason="Node.js is not installed")
def test_the_javascript_kit_runs_the_same_scenario():
    environment = {**os.environ, "SYNOD_BIN": os.path.dirname(program("synod"))}
    command = ["node", "--test", "test/scenarios/exchange.test.js"]
    subprocess.run(command, cwd=ROOT / "clients/js", env=environment, timeout=5 * PATIENCE_S, check=True)
