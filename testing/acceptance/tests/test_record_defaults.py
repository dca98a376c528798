"""Without options, a read of records returns only what a block has decided, wherever members make blocks by themselves."""

import json

import pytest
from synod_client import Network

from network import Person, Services


def put(wallet, value, **options):
    return wallet.call("POST", "/stores/jobs/records", {"put": [{"key": "leader", "value": value}], **options})


@pytest.mark.ci_engines("raft")
@pytest.mark.parametrize("engine", ["bft", "raft", "paxos"])
def test_a_member_that_is_cut_off_returns_no_undecided_value(tmp_path, engine):
    with Network.up(tmp_path, f"--engine={engine}", "--nodes=3", "--wallet=shop=1btc") as network:
        shop, explorer, user = network.wallet("shop"), network.explorer, Person(tmp_path, Services(network.endpoints))
        assert shop.call("POST", "/stores", {"store": "jobs"})["state"] != "pending"
        for value in "first", "second":
            put(shop, value)
            assert explorer.record("jobs", "leader")["value"] == value
        network.part(["node-1"])
        put(shop, "undecided", wait="pending")
        assert explorer.record("jobs", "leader", consistency="latest")["value"] == "undecided"
        reads = [explorer.record("jobs", "leader"), *explorer.records("jobs"), explorer.record_history("jobs", "leader")[0]]
        reads.append(json.loads(user.hot("record", "get", "jobs", "leader", "--json"))["data"])
        assert [it["value"] for it in reads] == ["second"] * 4
        assert len(explorer.call("GET", "/v1/stores/jobs?pending=true")["pending"]) == 1


@pytest.mark.parametrize("options", [["--engine=raft", "--mine=manual"], ["--test"]], ids=["raft", "pow"])
def test_where_blocks_come_on_request_a_write_returns_and_is_read_at_once(tmp_path, options):
    with Network.up(tmp_path, *options, "--nodes=1", "--wallet=shop=1btc") as network:
        shop = network.wallet("shop")
        shop.call("POST", "/stores", {"store": "jobs"})
        assert put(shop, "first")["state"] == "pending"
        assert network.explorer.record("jobs", "leader")["value"] == "first"
