"""`mine` with many blocks and until finality: its results, and the requests that it takes."""

import re
from collections import Counter

import pytest
from synod_client import ControlError, Network

from network import SOMEBODY, get

SIGNED = ["pos", "dpos", "bft", "raft", "paxos"]
LOG = "--log=synod_service::stack=debug"


def requests_of(step, folder):
    """Counts the requests that all services respond to during a step, by path."""
    with open(folder / "up.log") as log:
        log.read()
        step()
        paths = re.findall(r'path="([^"]+)".*responded', log.read())
    return Counter(re.sub(r"/([0-9a-f]{64}|\d+)\b", "/N", it) for it in paths)


def final_heights(network):
    return {get(f"{node['url']}/v1/chain").json["finalized"]["height"] for node in network.endpoints["nodes"]}


@pytest.mark.ci_engines("dpos", "raft")
@pytest.mark.parametrize("engine", SIGNED)
def test_until_final_mines_as_many_blocks_as_finality_needs(tmp_path, engine):
    with Network.up(tmp_path, "--test", "--engine", engine) as network:
        network.faucet(SOMEBODY, 10_000)
        network.save_snapshot("paid")
        height = network.explorer.height() + 1
        blocks = network.mine(until_final=True)
        assert min(final_heights(network)) >= height
        assert network.explorer.height() == height + len(blocks) - 1
        if engine in ("pos", "dpos"):
            network.revert("paid")
            network.mine(len(blocks) - 1)
            assert max(final_heights(network)) < height
        else:
            assert len(blocks) == 1


def test_until_final_gives_the_last_block_six_confirmations_under_pow(tmp_path):
    with Network.up(tmp_path, "--test", "--nodes=1") as network:
        txid = network.faucet(SOMEBODY, 10_000)
        assert len(network.mine(until_final=True)) == 6
        assert network.wait(txid=txid).confirmations == 6
        assert len(network.mine(3, to=SOMEBODY, until_final=True)) == 8


def test_until_final_fails_while_half_of_the_validators_are_cut_off(tmp_path):
    with Network.up(tmp_path, "--test", "--engine=dpos", "--nodes=2", "--validators=2") as network:
        network.part(["node-1"])
        with pytest.raises(ControlError) as refusal:
            network.mine(until_final=True)
        assert (refusal.value.status, refusal.value.code) == (409, "finality-stopped")
        assert "synod net heal" in refusal.value.hint


@pytest.mark.ci_engines("dpos", "raft")
@pytest.mark.parametrize("engine", SIGNED)
def test_many_blocks_take_few_requests_and_include_a_payment_that_is_sent_again_after_the_first(tmp_path, engine):
    with Network.up(tmp_path, "--test", "--engine", engine, "--wallet=shop=1btc", LOG) as network:
        txid = network.wallet("shop").pay(SOMEBODY, 10_000)
        network.drop(txid)
        height, blocks = network.explorer.height(), []
        requests = requests_of(lambda: blocks.extend(network.mine(30)), tmp_path)
        assert requests["/v1/blocks/at/N"] == 0
        assert requests["/dev/v1/time"] <= 10, requests
        assert network.wait(txid=txid, confirmations=0).confirmations == 29
        assert blocks == [network.explorer.call("GET", f"/api/block-height/{height + 1 + it}") for it in range(30)]


def test_the_node_mines_past_the_last_block_that_pays_the_faucet(tmp_path):
    with Network.up(tmp_path, "--test", "--nodes=1", LOG) as network:
        network.mine(1490 - network.explorer.height(), to=SOMEBODY)
        blocks = []
        requests = requests_of(lambda: blocks.extend(network.mine(20)), tmp_path)
        assert (requests["/dev/v1/mine"], requests["/v1/mining/submit"]) == (2, 0)
        paid = [network.explorer.call("GET", f"/api/block/{it}/txs")[0]["vout"][0]["scriptpubkey_address"] for it in blocks]
        assert paid == [paid[0]] * 10 + [paid[-1]] * 10 and paid[0] != paid[-1]
