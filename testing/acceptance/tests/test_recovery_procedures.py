"""Recovery procedures of the manual, each up to a node, member or validator that works again. SYNOD_RECOVERIES=1 runs all."""

import contextlib
import re
import shutil
import sqlite3
import time

import pytest
from edited_spec import network_with
from network import SOMEBODY, Network, bearer, get, post, wait_for
from test_members import MEMBERS, Consortium, node_program
from test_replace_machine import STAKED, LiveNode, extended, run
from test_restarts import call
from test_stake_amendment import COIN, Stakers, amended


@pytest.fixture
def own():
    """Stops a node or network at the end of the test."""
    with contextlib.ExitStack() as stack:
        yield lambda service: stack.callback(service.stop) and service


def restart(node, *options):
    node.stop()
    node.arguments += options
    node.start()


def empty(node, keeps_key):
    data = node.folder / "data"
    data.rename(node.folder / "lost")
    data.mkdir(mode=0o700)
    if keeps_key:
        shutil.copy(node.folder / "lost/member.key", data)


@pytest.mark.parametrize("has_peer", [False, True])
def test_a_node_continues_after_damage_to_its_write_ahead_log(tmp_path, own, has_peer):
    node, peer = (own(LiveNode(tmp_path / name, "regtest", "--dev")) for name in ("node", "peer"))
    node.mine(5, SOMEBODY)
    restart(node)
    log = node.folder / "data/node.sqlite-wal"
    # A reader keeps the later commits in the log.
    with contextlib.closing(sqlite3.connect(f"file:{log.with_suffix('.sqlite')}?mode=ro", uri=True)) as reader:
        reader.execute("BEGIN").execute("SELECT count(*) FROM coins").fetchall()
        node.mine(5, SOMEBODY)
        peer.connect(node)
        wait_for("the blocks", lambda: peer.chain()["height"] == 10)
        peer.disconnect(node)
        node.kill()
    if not has_peer:
        peer.stop()
    log.write_bytes(log.read_bytes()[:32].ljust(log.stat().st_size, b"\xff"))
    assert "--accept-older" in run("synod-node", *node.arguments[1:], code=1)
    restart(node, "--accept-older", *["--peer", peer.url] * has_peer)
    wait_for("the chain", lambda: node.chain()["height"] == (10 if has_peer else 5))
    assert list(node.folder.glob("data/replaced/*.wal"))
    node.mine(1, SOMEBODY)


@pytest.mark.parametrize("table", ["coins", "undo", "transactions"])
def test_a_reindex_repairs_derived_data(tmp_path, own, table):
    node = own(LiveNode(tmp_path, "regtest", "--dev"))
    node.mine(5, SOMEBODY)
    state, verify = node.state(), ["verify", "--data", tmp_path / "data", "--level", "4"]
    node.stop()
    with contextlib.closing(sqlite3.connect(tmp_path / "data/node.sqlite")) as database, database:
        column = database.execute(f"PRAGMA table_info({table})").fetchall()[1][1]
        assert database.execute(f"UPDATE {table} SET {column} = zeroblob(length({column}))").rowcount
    node_program(*verify, code=1)
    restart(node, "--reindex")
    assert node.state() == state
    node.stop()
    node_program(*verify)


@extended
def test_a_pruned_node_is_restored_from_its_backup(tmp_path, own):
    peer = own(LiveNode(tmp_path / "peer", "regtest", "--dev"))
    peer.mine(400, SOMEBODY)
    node = own(LiveNode(tmp_path / "node", "regtest", "--peer", peer.url))
    wait_for("the blocks", lambda: node.chain()["height"] == 400)
    restart(node, "--prune", "0")
    wait_for("pruning", lambda: node.chain()["prune_height"])
    node_program("backup", "--data", node.folder / "data", tmp_path / "copy")
    node.stop()
    peer.mine(5, SOMEBODY)
    shutil.rmtree(node.folder / "data")
    (tmp_path / "copy").rename(node.folder / "data")
    node.start()
    wait_for("the same coins", lambda: node.state() == peer.state())


@pytest.fixture(params=MEMBERS)
def consortium(request, tmp_path, own):
    consortium = Consortium(tmp_path, request.param)
    for node in consortium.nodes:
        own(node).__class__ = LiveNode
    consortium.grow(2)
    return consortium


def recover(consortium, nodes, *options):
    """Replaces the chain spec by the recovery of the node with the greatest height."""

    def height(node):
        arguments = ["--data", node.folder / "data", "--network", consortium.spec, *options, node.folder / "recovered.toml"]
        return int(re.search(r"at height (\d+)", node_program("recover", *arguments))[1])

    shutil.copy(max(nodes, key=height).folder / "recovered.toml", consortium.spec)


@extended
def test_a_member_that_lost_its_disk_votes_with_a_new_key(consortium):
    *others, lost = consortium.nodes
    leaves = consortium.own_key(lost)
    lost.kill()
    empty(lost, keeps_key=False)
    change = {"leaves": leaves, "joins": node_program("member", "--data", lost.folder / "data")}
    consortium.list_follower(change["joins"])
    lost.start()
    consortium.grow(1)
    for node in others:
        response = post(f"{node.url}/v1/members/changes", change, headers=bearer(node.token))
        assert response.status == 200, response.text
    wait_for("the change", lambda: all(consortium.members(node)["changes"] == 1 for node in consortium.nodes))
    others[0].kill()
    consortium.grow(3)


@extended
def test_a_member_with_blocks_above_a_recovery_votes_from_an_empty_directory(consortium):
    *restored, ahead = consortium.nodes
    for node in restored:
        node_program("backup", "--data", node.folder / "data", node.folder / "copy")
    consortium.grow(2)
    for node in consortium.nodes:
        node.stop()
    for node in restored:
        empty(node, keeps_key=True)
        shutil.copytree(node.folder / "copy", node.folder / "data", dirs_exist_ok=True)
    recover(consortium, restored, "--keep-members")
    for node in restored:
        node.start()
    consortium.grow(2)
    assert "empty data directory" in run("synod-node", *ahead.arguments[1:], code=1)
    empty(ahead, keeps_key=True)
    ahead.start()
    consortium.grow(2)
    consortium.agree()
    restored[0].kill()
    consortium.grow(3)


@extended
def test_a_removed_member_that_returns_with_the_new_spec_and_a_new_key_follows(consortium):
    *others, lost = consortium.nodes
    key = consortium.own_key(lost)
    lost.kill()
    consortium.grow(2)
    for node in others:
        node.stop()
    recover(consortium, others, "--remove", key)
    (lost.folder / "data/member.key").unlink()
    consortium.list_follower(node_program("member", "--data", lost.folder / "data"))
    for node in consortium.nodes:
        node.start()
    consortium.grow(2)
    consortium.agree()
    assert key not in [member["key"] for member in consortium.members(lost)["members"]]


def options(engine, validators=1):
    return ["--engine", engine, "--mine", "manual", "--nodes", "1", "--slot-time", "1s", "--validators", str(validators)]


@extended
@pytest.mark.parametrize("engine", STAKED)
def test_a_network_of_synod_up_continues_with_renewed_keys(tmp_path, own, engine):
    network = own(network_with(tmp_path, {"rules_version": 1}, *options(engine)))
    network.control.mine(3)
    height = get(f"{network.node()}/v1/chain").json["height"]
    network.stop()
    spec, renewed = tmp_path / "data/network.toml", tmp_path / "renewed.toml"
    node_program("recover", "--renew-keys", "--data", tmp_path / "data/nodes/1", "--network", spec, renewed)
    renewed.replace(spec)
    network.start()
    network.control.mine(32)
    assert get(f"{network.node()}/v1/chain").json["finalized"]["height"] > height


@extended
@pytest.mark.parametrize("engine", STAKED)
def test_a_node_that_missed_the_amendment_catches_up_after_a_reindex(tmp_path, own, engine):
    stakers = Stakers(own(network_with(tmp_path, {"rules_version": 2}, *options(engine), wallets=["bob=20btc"])))
    stakers.send("bob", "bond", delegate=stakers.key["key"], anchor=stakers.key["anchor"], amount_sat=15 * COIN)
    spec, height = tmp_path / "data/network.toml", stakers.chain()["height"] + 1
    stakers.network.stop()
    outdated = shutil.copy(spec, tmp_path / "outdated.toml")
    spec.write_text(amended(spec.read_text(), height))
    stakers.network = own(Network(tmp_path, *options(engine)))
    stakers.mine(1)
    stakers.send("bob", "renew", commission_percent=20)
    stakers.send("bob", "unbond", delegate=stakers.key["key"], amount_sat=2 * COIN)
    node = own(LiveNode(tmp_path / "late", outdated, "--peer", stakers.network.node()))
    wait_for("a rejected block", lambda: '"invalid"' in get(f"{node.url}/v1/chain/tips").text)
    shutil.copy(spec, outdated)
    restart(node, "--reindex")
    wait_for("the network's tip", lambda: node.chain()["best_block_hash"] == stakers.chain()["best_block_hash"])


@extended
def test_a_jailed_delegate_gets_its_seat_back_by_a_renewal(tmp_path, own):
    settings = {"seats": 4, "jail_misses": 2, "jail_rounds": 2}
    stakers = Stakers(own(network_with(tmp_path, settings, *options("dpos", 3), wallets=["bob=11btc"])))

    def mine_until(state):
        wait_for(state, lambda: stakers.mine(1) or stakers.listed()["state"] == state)

    stakers.send("bob", "bond", delegate=stakers.key["key"], anchor=stakers.key["anchor"], amount_sat=10 * COIN)
    mine_until("jailed")
    stakers.mine(16)
    assert stakers.listed()["state"] == "jailed"
    stakers.send("bob", "renew")
    mine_until("active")


@extended
def test_a_recovery_accepts_a_restored_height_however_many_slots_were_empty(tmp_path, own):
    network = own(network_with(tmp_path, {"time": int(time.time()) - 5000, "unbonding_blocks": 10_000}, *options("dpos")))
    node = network.endpoints["nodes"][0]
    # The network's clock is stopped, and must not fall behind the machine's.
    assert call(node, "/dev/v1/slot", {"unix": int(time.time()) + 500}).status == 200
    network.control.mine(1)
    keys = tmp_path.glob("data/validators/1/keys/*")
    printed = run("synod-validator", "key", "restore", "--before-recovery", "--data", tmp_path / "new", "--node", node["url"], *keys)
    network.stop()
    height = int(re.search(r"--resume-sealing (\d+)", printed)[1])
    assert height > 4000
    place = ["--data", tmp_path / "data/nodes/1", "--network", tmp_path / "data/network.toml"]
    node_program("recover", *place, "--resume-sealing", height, tmp_path / "resumed.toml")
