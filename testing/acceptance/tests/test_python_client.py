"""The Python client of clients/python, as the tests of a shop use it."""

import dataclasses
import json
import multiprocessing
import os
import subprocess
import sys
import urllib.error
from concurrent.futures import ProcessPoolExecutor

import pytest
import synod_client

from network import PATIENCE_S, ROOT, SOMEBODY, get


def test_a_payment_lives_through_a_reorganisation_a_partition_and_a_revert(synod_network):
    network = synod_network
    txid = network.faucet(SOMEBODY, 50_000)
    assert network.wait(txid=txid, confirmations=0).confirmations == 0
    saved = network.save_snapshot("unpaid")
    [block] = network.mine()
    assert network.wait(txid=txid).block_hash == block

    branch = network.reorg(depth=1, drop=[txid])
    assert branch.replaced == [block] and branch.unconfirmed == [txid]
    assert network.wait(txid=txid, confirmations=0).confirmations == 0

    assert [node.side for node in network.part(["node-1", "node-2"])] == [0, 0, 1]
    network.mine()
    longer = network.mine(2, node="node-3")
    network.heal()
    assert network.wait().hash == longer[-1]
    assert network.set_link("node-3", delay_ms=100)[2].delay_ms == 100
    assert network.set_link("node-3", drop_percent=1)[2].delay_ms == 100
    assert network.mine() == [network.wait().hash]
    assert network.heal()[2].drop_percent == 0

    assert [node.state for node in network.set_node("node-2", "stopped")] == ["running", "stopped", "running"]
    network.mine()
    network.set_node("node-2", "running")
    assert network.revert("unpaid") == saved and network.snapshots() == [saved]
    assert network.wait().height == saved.height
    assert network.wait(txid=txid, confirmations=0).confirmations == 0
    network.delete_snapshot("unpaid")
    assert network.add_node().name == "node-4"
    load = network.load(tps=10, seconds=0.2)
    assert (load.wanted, load.refused) == (2, {})


def test_time_and_refusals_are_as_on_the_command_line(synod_network):
    assert synod_network.set_time(2_000_000_000).utc == "2033-05-18T03:33:20Z"
    assert synod_network.time().is_fixed
    with pytest.raises(synod_client.ControlError) as refusal:
        synod_network.wait(final=True)
    assert (refusal.value.status, refusal.value.code) == (409, "no-finality")
    with pytest.raises(synod_client.ControlError) as refusal:
        synod_network.wait(height=1_000_000, timeout_s=0.1)
    assert refusal.value.code == "timeout"


def test_a_network_that_was_brought_up_ends_with_its_block_and_an_attached_one_goes_on(tmp_path):
    with pytest.raises(ZeroDivisionError):
        with synod_client.Network.up(tmp_path, "--nodes", "1", "--preset", "regtest") as network:
            with synod_client.Network.attach(tmp_path / "data") as same:
                assert same.nodes() == network.nodes()
            url = network.nodes()[0].url
            assert {service.name for service in network.status()} == {"node-1", "miner", "explorer", "wallet"}
            1 / 0
    with pytest.raises(urllib.error.URLError):
        get(f"{url}/health/live")
    with pytest.raises(RuntimeError, match="--validators"):
        synod_client.Network.up(tmp_path, "--preset", "regtest", "--validators", "3")


@pytest.mark.synod("--nodes", "1", "--wallet", "shop=1btc")
def test_clients_results_and_refusals_pass_between_processes(synod_network):
    network, shop = synod_network, synod_network.wallet("shop")
    with pytest.raises(synod_client.ControlError) as here:
        shop.pay(SOMEBODY, 10**12)
    with ProcessPoolExecutor(1, multiprocessing.get_context("spawn")) as pool:
        there = pool.submit(shop.pay, SOMEBODY, 10**12).exception()
        assert (type(there), str(there), vars(there)) == (synod_client.ControlError, str(here.value), vars(here.value))
        assert pool.submit(network.explorer.height).result() == network.explorer.height()
        # The worker's copy does not own the network.
        pool.submit(network.stop).result()
        assert pool.submit(network.nodes).result() == network.nodes()


TESTS_OF_A_SUITE = """
import pathlib
import pytest
from synod_client import Network

pytestmark = pytest.mark.synod("--nodes", 2, "--wallet=shop=1btc")


@pytest.mark.parametrize("end", ["", "", "", "stop", "", "down", pytest.param("", marks=pytest.mark.synod("--ephemeral")), ""])
def test_the_first_state(synod_network, tmp_path, end):
    network = synod_network
    assert [node.state for node in network.nodes()] == ["running"] * 2 == ["running"] * len(network.endpoints["nodes"])
    assert network.snapshots() == [] and not network.time().is_fixed
    assert Network.attach(tmp_path / "synod/data").nodes() == network.nodes()
    with pathlib.Path("seen").open("a") as seen:
        print(network.endpoints["control"]["token"], network.explorer.height(), network.wallet("shop").balance()["spendable_sat"], file=seen)
    network.wallet("shop").pay(network.create_wallet("new").new_address(), 10_000)
    network.mine()
    if end:
        return getattr(network, end)()
    network.set_time(2_000_000_000)
    network.set_node("node-2", "stopped")
"""


def test_the_fixture_reuses_a_network_in_its_first_state_unless_a_test_has_stopped_it(tmp_path):
    (tmp_path / "test_suite.py").write_text(TESTS_OF_A_SUITE)
    command = [sys.executable, "-m", "pytest", "-p", "synod_client.fixtures", "--basetemp=tests", "test_suite.py"]
    environment = {**os.environ, "PYTHONPATH": str(ROOT / "clients/python"), "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}
    ran = subprocess.run(command, cwd=tmp_path, env=environment, capture_output=True, text=True, timeout=PATIENCE_S, check=False)
    assert ran.returncode == 0, ran.stdout + ran.stderr
    tokens, heights, balances = zip(*map(str.split, (tmp_path / "seen").read_text().splitlines()))
    assert len(set(heights)) == 1 and set(balances) == {"100000000"}
    # On a slow machine a network may reach its age limit, and so be replaced earlier.
    assert len(set(tokens)) < len(tokens)
    assert tokens.count(tokens[6]) == 1
    for endpoints in tmp_path.glob("tests/*/data/endpoints.json"):
        pytest.fail(f"{endpoints} belongs to a network that still runs")


def test_answers_have_the_fields_of_the_openapi_document():
    schemas = json.loads((ROOT / "openapi" / "control.json").read_text())["components"]["schemas"]
    kinds = [kind for kind in vars(synod_client.answers).values() if dataclasses.is_dataclass(kind)]
    assert len(kinds) > 5
    for kind in kinds:
        fields = {field.name for field in dataclasses.fields(kind)}
        assert fields == set(schemas[kind.__name__]["properties"]), kind
