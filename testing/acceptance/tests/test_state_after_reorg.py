"""`GET /v1/state` depends only on the tip, whatever branches the node has left."""

import pytest
from network import SOMEBODY, Node, get, post, wait_for

ANYONE = "bcrt1qft5p2uhsdcdc3l2ua4ap5qqfg4pjaqlp250x7us7a8qqhrxrxfsqseac85"


def rewind(node, height):
    block = get(f"{node.url}/v1/blocks/at/{height + 1}").json
    response = post(f"{node.url}/dev/v1/chain/invalidate", {"hash": block["hash"]})
    assert response.status == 204, response.text


@pytest.mark.parametrize(("fork", "depth"), [(0, 256), (5, 300)])
def test_the_state_returns_to_that_of_the_fork_point(tmp_path, fork, depth):
    node = Node(tmp_path, "regtest", "--dev")
    try:
        if fork:
            node.mine(fork, SOMEBODY)
        before = node.state()
        node.mine(depth, SOMEBODY)
        assert node.state()["coins"] == fork + depth
        # A restarted node knows the state of its tip only.
        node.stop()
        node.start()
        rewind(node, fork)
        assert node.state() == before
    finally:
        node.stop()


def test_the_state_survives_a_crash_after_the_abandoned_branch_is_pruned(tmp_path):
    node = Node(tmp_path, "regtest", "--dev", "--prune", "1")
    try:
        for _ in range(3):
            node.mine(700, SOMEBODY)
        node.state()
        node.stop()
        node.start()
        rewind(node, 2000)
        node.state()
        node.mine(350, ANYONE)
        expected = node.state()
        assert expected["coins"] == 2350
        wait_for("the fork point to be pruned", lambda: get(f"{node.url}/v1/chain").json["prune_height"] > 2001)
        node.kill()
        node.start()
        assert node.state() == expected
    finally:
        node.stop()
