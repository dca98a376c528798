"""Final blocks that have left a node's memory: routes, peers and maintenance commands still find them."""

import contextlib

from network import Node, bearer, get, post, request, wait_for
from test_members import SHOP, node_program

# The first block after the bootstrap, and a tip that is more than two windows above it.
OLD, TIP = 144, 180


def check_old_block(node):
    block = get(f"{node.url}/v1/blocks/at/{OLD}").json["hash"]
    assert get(f"{node.url}/v1/blocks/{block}/finality").json["proof"]
    raw = get(f"{node.url}/v1/blocks/{block}/raw").body
    again = request("POST", f"{node.url}/v1/blocks", raw, {"content-type": "application/octet-stream"})
    assert again.json["status"] == "duplicate"
    refused = post(f"{node.url}/dev/v1/chain/invalidate", {"hash": block}, headers=bearer(node.token))
    assert refused.json["code"] == "block-is-final"
    shop_script = "0014d0c4a3ef09e997b6e99e397e518fe3e41a118ca1"
    scan = post(f"{node.url}/v1/outputs/scan", {"scripts": [shop_script]}, headers=bearer(node.token))
    [coin] = [coin for coin in scan.json["coins"] if coin["block_hash"] == block]
    output = get(f"{node.url}/v1/outputs/{coin['txid']}/{coin['vout']}").json
    assert (output["status"], output["height"]) == ("unspent", OLD)


def test_old_final_blocks_are_served_synced_verified_and_reindexed(tmp_path, monkeypatch):
    monkeypatch.setenv("SYNOD_NODE_FINAL_WINDOW", "16")
    data, spec = tmp_path / "member" / "data", tmp_path / "network.toml"
    key = node_program("member", "--data", data)
    node_program(
        "create-network", "--data", data, "--engine", "raft", "--member", key, "--payout", SHOP,
        "--block-time", 3600, spec,
    )
    with contextlib.ExitStack() as running:
        member = Node(data.parent, spec, "--dev", "--payout", SHOP)
        running.callback(member.kill)
        assert len(member.mine(TIP - OLD + 1, SHOP)["blocks"]) == TIP - OLD + 1
        check_old_block(member)
        member.kill()
        member.start()
        check_old_block(member)

        (data / "followers").write_text(node_program("member", "--data", tmp_path / "follower" / "data"))
        follower = Node(tmp_path / "follower", spec, "--peer", member.url)
        running.callback(follower.kill)
        wait_for("the follower to sync", lambda: follower.state() == member.state())

        assert member.stop() == 0
        node_program("verify", "--data", data, "--level", 4, "--blocks", TIP)
        member.arguments.append("--reindex")
        member.start()
        assert member.chain()["height"] >= TIP
        wait_for("the same coins as the follower", lambda: follower.state() == member.state())
        check_old_block(member)
