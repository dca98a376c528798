"""`--reindex` keeps final blocks despite a missed amendment or a slow clock, also in a damaged or pruned database."""

import contextlib
import shutil
import sqlite3

import pytest
from founders import Founder
from machine_faults import Clock
from network import SOMEBODY, Network, free_port, get, post, wait_for
from test_operator_mistakes import IS_EXTENDED
from test_replace_machine import run

SPEC = "UPDATE meta SET value = x'00' WHERE name = 'chain-spec'"
VOTES = "UPDATE meta SET value = x'00' WHERE name = 'engine'"
STATE = "UPDATE chain_state SET headers = headers + 1"
BLOCK = "UPDATE block_parts SET checksum = 0 WHERE id = (SELECT id FROM block_parts ORDER BY id DESC LIMIT 1 OFFSET 10)"


@pytest.fixture(scope="module")
def stopped(tmp_path_factory):
    """A node's data, its spec, a spec whose amendment it has missed, and its last state."""
    folder = tmp_path_factory.mktemp("chain")
    network = Network(folder, "--engine", "dpos", "--nodes", "1", "--validators", "2", "--mine", "manual")
    try:
        # Pruning needs more than 288 blocks, and the network starts with 143.
        network.control.mine(200 if IS_EXTENDED else 20)
        chain = get(f"{network.node()}/v1/chain").json
    finally:
        network.stop()
    spec, missed = folder / "data/network.toml", folder / "missed.toml"
    run("synod-node", "amend", "--network", spec, "--height", chain["height"] - 18, "--terms", "reward_interval_blocks=3", missed)
    return folder / "data/nodes/1", spec, missed, chain


@pytest.fixture
def node(stopped, tmp_path):
    founder = Founder(tmp_path / "founder")
    shutil.copytree(stopped[0], founder.data)
    # With a peer, a rebuild may drop the end of the chain.
    founder.options = ["--peer", f"http://127.0.0.1:{free_port()}"]
    yield founder
    founder.kill()


def damage(node, *statements):
    with contextlib.closing(sqlite3.connect(node.data / "node.sqlite")) as database, database:
        assert all(database.execute(it).rowcount == 1 for it in statements)


def test_final_blocks_that_are_ahead_of_the_clock_are_kept(stopped, node):
    """Mining on request has moved the network's clock forward by a slot for each block."""
    _, spec, _, chain = stopped
    node.start(spec, "--reindex")
    assert node.chain()["finalized"] == chain["finalized"]


def test_a_block_stays_protected_when_a_reindex_discards_the_votes_for_it(stopped, node, tmp_path):
    _, spec, _, chain = stopped
    final, above, at = chain["finalized"]["height"], tmp_path / "above.toml", tmp_path / "at.toml"
    for height, amended in (final + 1, above), (final, at):
        run("synod-node", "amend", "--network", spec, "--height", height, "--terms", "reward_interval_blocks=1000", amended)
    for _ in range(2):
        node.start(above, "--reindex")
        assert node.chain()["best_block_hash"] == chain["finalized"]["hash"]
        assert node.chain()["finalized"] == chain["finalized"]
        assert "would discard final blocks" in node.try_start(at, "--reindex")
    node.start(at, "--reindex", "--accept-older")
    # That option also drops the blocks that are ahead of the clock.
    assert node.chain()["height"] < final


def raw_blocks(network):
    headers = get(f"{network.node()}/v1/chain/headers?from=1&limit=2000").json["items"]
    return [get(f"{network.node()}/v1/blocks/{it['hash']}/raw").body for it in headers]


@pytest.fixture(scope="module", params=["pos", "dpos"])
def forked(request, tmp_path_factory):
    """A spec, the blocks of a chain, its final block, and a rival branch up to that height from a copy of the network."""
    folder, copy = tmp_path_factory.mktemp("chain"), tmp_path_factory.mktemp("copy")
    options = ["--engine", request.param, "--nodes", "1", "--validators", "2", "--mine", "manual"]
    with contextlib.ExitStack() as stack:
        network = Network(folder, *options)
        stack.callback(network.stop)
        fork = get(f"{network.node()}/v1/chain").json["height"]
        network.stop()
        shutil.copytree(folder / "data", copy / "data")
        network.start()
        while (final := get(f"{network.node()}/v1/chain").json["finalized"])["height"] <= fork:
            network.control.mine(1)
        if request.param == "pos":
            # The next block carries the deciding votes.
            network.control.mine(1)
        blocks = raw_blocks(network)
        network.stop()
        other = Network(copy, *options)
        stack.callback(other.stop)
        other.faucet(SOMEBODY, 10_000)
        other.control.mine(final["height"] - fork)
        return folder / "data/network.toml", blocks, final, raw_blocks(other)[fork : final["height"]]


@pytest.mark.skipif(not IS_EXTENDED, reason="starts three networks for each engine; set SYNOD_OPERATOR_SEEDS")
@pytest.mark.parametrize("is_stored", [True, False], ids=["stored rival", "later rival"])
def test_no_rival_replaces_a_final_block_whose_votes_were_discarded(forked, tmp_path, request, is_stored):
    spec, blocks, final, rival = forked
    node, fork, above = Founder(tmp_path / "founder"), final["height"] - len(rival), tmp_path / "above.toml"
    request.addfinalizer(node.kill)
    node.options = ["--peer", f"http://127.0.0.1:{free_port()}", "--trust-checkpoint", "tip"]
    # Blocks that are mined on request are ahead of the real clock.
    clock = Clock(node.folder)
    clock.set_offset(600)
    node.variables = clock.variables
    node.start(spec)
    # Of two equal branches, the one that arrived first is preferred.
    for block in [*blocks[:fork], *rival * is_stored, *blocks[fork:]]:
        assert (response := post(f"{node.url}/v1/blocks", block)).status < 300, response.text
    assert node.chain()["finalized"] == final
    run("synod-node", "amend", "--network", spec, "--height", final["height"] + 1, "--terms", "reward_interval_blocks=1000", above)
    for options in ["--reindex"], [], ["--reindex"]:
        node.start(above, *options)
        assert post(f"{node.url}/v1/blocks", rival[0]).status >= 400
        assert node.chain()["best_block_hash"] == final["hash"]
        assert node.chain()["finalized"] == node.get("/v1/finality").json["finalized"] == final
        node.kill()


def test_a_block_without_a_quorum_does_not_become_final(tmp_path, request):
    options, spec = ["--engine", "bft", "--nodes", "1", "--mine", "manual"], tmp_path / "data/network.toml"
    network, node = Network(tmp_path, *options), Founder(tmp_path / "follower")
    request.addfinalizer(network.stop)
    request.addfinalizer(node.kill)
    common = raw_blocks(network)
    network.stop()
    shutil.copytree(tmp_path / "data", tmp_path / "copy/data")
    other = Network(tmp_path / "copy", *options)
    request.addfinalizer(other.stop)
    other.faucet(SOMEBODY, 10_000)
    other.control.mine(1)
    rival = raw_blocks(other)[len(common)]
    other.stop()
    network.start()
    network.control.mine(3)
    node.start(spec)
    # A block's certificate is in its child, so the rival and the last block have none.
    for block in [*common, rival, *raw_blocks(network)[len(common) :]]:
        assert (response := post(f"{node.url}/v1/blocks", block)).status < 300, response.text
    final = node.chain()["finalized"]
    assert final["height"] == len(common) + 2
    node.start(spec, "--reindex")
    assert node.chain()["finalized"] == final


def test_a_wrong_checkpoint_discards_no_final_block(stopped, node):
    _, spec, _, chain = stopped
    for height in chain["finalized"]["height"], chain["height"] + 10:
        assert "would discard final blocks" in node.try_start(spec, "--reindex", "--trust-checkpoint", f"{height}:{'11' * 32}")
    node.start(spec)
    assert node.chain()["finalized"] == chain["finalized"]


def test_an_interrupted_reindex_keeps_the_final_height(stopped, node, tmp_path):
    _, spec, _, chain = stopped
    above, height = tmp_path / "above.toml", chain["finalized"]["height"] + 1
    run("synod-node", "amend", "--network", spec, "--height", height, "--terms", "reward_interval_blocks=1000", above)
    # A file in place of this directory stops the reindex just before it swaps the databases.
    (node.data / "replaced").touch()
    assert node.try_start(above, "--reindex") and (node.data / "reindex").exists()
    (node.data / "replaced").unlink()
    for arguments in [spec], [above, "--reindex"], [above]:
        node.start(*arguments)
        assert node.chain()["finalized"] == chain["finalized"]


@pytest.mark.parametrize("statement", [SPEC, VOTES, STATE], ids=["spec", "votes", "state"])
def test_damaged_records_do_not_turn_the_guard_off(stopped, node, statement):
    _, spec, missed, chain = stopped
    damage(node, statement)
    assert "would discard final blocks" in node.try_start(missed, "--reindex")
    assert node.adopt(spec) == ""
    assert node.chain()["best_block_hash"] == chain["best_block_hash"]


@pytest.mark.parametrize("statements", [[BLOCK], [BLOCK, SPEC]], ids=["block", "block and spec"])
def test_a_damaged_final_block_is_dropped_only_under_the_former_spec(stopped, node, statements):
    _, spec, missed, chain = stopped
    damage(node, *statements)
    assert "repair them under the former spec first" in node.try_start(missed, "--reindex")
    node.start(spec, "--reindex")
    assert node.chain()["height"] == chain["height"] - 11 < chain["finalized"]["height"]


@pytest.mark.skipif(not IS_EXTENDED, reason="needs a long chain; set SYNOD_OPERATOR_SEEDS")
def test_a_pruned_node_is_told_to_keep_its_final_blocks(stopped, node):
    _, spec, missed, chain = stopped
    node.start(spec, "--prune", "0", "--prune-keep", "0s")
    wait_for("pruning", lambda: node.chain()["pruned"])
    error = node.adopt(missed)
    assert "were pruned" in error and "with a later height" in error
    node.start(spec)
    assert node.chain()["finalized"] == chain["finalized"]
