"""An open page of the explorer equals a reloaded one, whatever happens to the network."""

import json
import re
import subprocess

import pytest

import outside
from network import SOMEBODY, Network, get
from test_browser import find_chromium, reason

pytestmark = pytest.mark.skipif(bool(reason), reason=reason)

DESCRIPTOR = "wpkh(0279be667ef9dcbbac55a06295ce870b07029bfcdb2dce28d959f2815b16f81798)"
ITS_ADDRESS = "bcrt1qw508d6qejxtdg4y5r3zarvary0c5xw7kygt080"


def assert_pages_follow(network, paths, steps):
    """`#idle` marks a page that also changes without an event: by a mempool sample, or an election."""
    command = ["node", "live_pages.js", find_chromium(), *(network.pages + path for path in paths)]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, cwd=outside.NODE) as browser:
        for name, step in {"opening": lambda: None, **steps}.items():
            step()
            print(name, file=browser.stdin, flush=True)
            faults = json.loads(browser.stdout.readline())
            assert not faults, "\n".join(faults)


@pytest.fixture
def network(tmp_path, request):
    # A stopped clock keeps ages comparable. Under Raft it runs on.
    network = Network(tmp_path, "--test", "--engine", request.param)
    network.control.set_time(network.control.time().unix + 60)
    yield network
    assert network.stop() == 0


@pytest.mark.parametrize("network", ["pow"], indirect=True)
def test_pages_follow_a_replacement_a_reorganization_the_clock_and_a_revert(network):
    control = network.control
    alice, bob = (control.create_wallet(name, 10**8) for name in ("alice", "bob"))
    control.save_snapshot("before")
    alice.create_store("shop")
    control.mine()
    write = alice.write_records("shop", {"tea": "5"})["version"]
    paid = control.faucet(ITS_ADDRESS, 50_000)
    (block,) = control.mine()
    height = int(get(f"{network.api}/blocks/tip/height").text)
    pending = bob.pay(ITS_ADDRESS, 20_000, fee_rate=2)
    paths = [
        "/", "/blocks", f"/block/{height}", f"/block/{height + 1}", f"/block/{block}", f"/tx/{paid}", f"/tx/{pending}",
        f"/address/{ITS_ADDRESS}", f"/wallet?q={DESCRIPTOR}", f"/search?q={height + 1}", "/mempool", "/mempool/block/0", "/charts#idle",
        "/miners", "/reorgs", "/reorg/1", "/stores", "/store/shop", "/store/shop/record?key=tea", "/names", "/developer", "/faucet",
        "/network",
    ]

    def nonce():
        replaced = get(f"{network.api}/block-height/{height}").text
        return get(f"{network.api}/block/{replaced}").json["nonce"]

    def reorganize():
        """The form for other nonces starts with the block's own, and two easy blocks often have the same."""
        before = nonce()
        control.reorg(1, drop=[paid, write])
        while nonce() == before:
            control.reorg(int(get(f"{network.api}/blocks/tip/height").text) - height + 1, keep_mempool=True)

    assert_pages_follow(network, paths, {
        "replacement": lambda: bob.bump(pending, fee_rate=30),
        "reorganization": reorganize,
        "clock": lambda: control.advance_time(3 * 86400),
        "revert": lambda: control.revert("before"),
    })


@pytest.mark.parametrize("network", ["pos", "raft"], indirect=True)
def test_consensus_pages_follow_new_blocks_and_a_revert(network):
    control = network.control
    control.save_snapshot("before")
    paid = control.faucet(SOMEBODY, 50_000)
    validators = re.findall(r"/validator/\w+", get(f"{network.pages}/validators").text)
    paths = ["/validators", validators[0], "/evidence"] if validators else ["/members"]
    assert_pages_follow(network, [*paths, "/#idle", "/finality", f"/tx/{paid}", f"/address/{SOMEBODY}"], {
        "blocks": lambda: control.mine(3),
        "revert": lambda: control.revert("before"),
    })
