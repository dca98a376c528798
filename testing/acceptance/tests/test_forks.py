"""Nodes that were started by hand are split and healed, and the one that loses blocks says so."""

import re
import time

import pytest
from network import SOMEBODY, Node, bearer, get, request, wait_for
from test_failover import mine, site  # noqa: F401

OTHER = "bcrt1qw508d6qejxtdg4y5r3zarvary0c5xw7kygt080"


def metric(node, name):
    return int(re.search(rf"^{name} (\d+)$", get(f"{node.url}/metrics").text, re.M)[1])


@pytest.mark.parametrize("depth", [5, 6])
def test_a_reorganization_is_logged_and_counted_and_alerts_from_six_blocks(site, depth):  # noqa: F811
    loser, winner, began = site.node(), site.node(), int(time.time())
    mine(loser, depth)
    mine(winner, depth + 1, OTHER)
    assert metric(loser, "synod_reorganizations_total") == 0
    loser.post("/v1/peers", {"url": winner.url})
    wait_for("the count", lambda: metric(loser, "synod_reorganizations_total") == 1)
    [line] = [it for it in loser.log.read_text().splitlines() if "reorganized" in it]
    assert f"depth={depth} fork_height=0" in line and ("WARN" in line) == (depth == 6)
    deep = metric(loser, "synod_deep_reorganization_time_seconds")
    assert began <= deep <= time.time() if depth == 6 else deep == 0
    assert metric(winner, "synod_reorganizations_total") == 0


def test_a_removed_peer_counts_on_neither_side(site, tmp_path):  # noqa: F811
    first = Node(tmp_path / "first", "regtest", "--dev")
    site.stack.callback(first.kill)
    # An announced name is never dialed, so there is one connection.
    second = Node(tmp_path / "second", "regtest", "--peer", first.url, "--announce", "http://second.invalid:9330")
    site.stack.callback(second.kill)
    first.mine(1, SOMEBODY)
    token = bearer(first.token)
    wait_for("the connection", lambda: get(f"{first.url}/v1/peers/connections", headers=token).json["items"])
    assert [it.chain()["peer_count"] for it in (first, second)] == [1, 1]

    [peer] = get(f"{second.url}/v1/peers", headers=bearer(second.token)).json["peers"]
    assert request("DELETE", f"{second.url}/v1/peers/{peer['id']}", headers=bearer(second.token)).status == 204
    wait_for("the end of the connection", lambda: not get(f"{first.url}/v1/peers/connections", headers=token).json["items"])
    assert [it.chain()["peer_count"] for it in (first, second)] == [0, 0]
    assert not any(it["is_connected"] for it in get(f"{first.url}/v1/peers", headers=token).json["peers"])
    assert metric(first, "synod_peers_inbound") == metric(first, "synod_peers_connected") == 0
