"""How nodes find each other and lose each other. Those on a LAN run in a network namespace without a way out."""

import contextlib
import json
import os
import signal

import pytest

from containers import own_network, run
from network import SOMEBODY, Process, bearer, free_port, get, post, program, wait_for


class Node:
    def __init__(self, data, options):
        address = f"127.0.0.1:{free_port()}"
        self.data, self.url = data, f"http://{address}"
        command = [program("synod-node"), "run", "--dev", "--data", data, "--network=regtest", "--listen", address]
        self.process = Process([*command, "--allow-private", *options], data.with_suffix(".log"))

    def height(self):
        return get(f"{self.url}/v1/chain").json["height"]

    def token(self):
        return bearer((self.data / "token").read_text().strip())

    def post(self, path, body=None):
        response = post(self.url + path, body, headers=self.token())
        assert response.status < 300, response.text

    def peers(self, direction):
        connections = get(f"{self.url}/v1/peers", headers=self.token()).json["peers"]
        return {it.get("url") for it in connections if it["direction"] == direction and it["is_connected"]}

    def wait_until_dialed(self, url):
        wait_for(f"a connection to {url}", lambda: url in self.peers("outbound"))


@pytest.fixture
def start(tmp_path):
    with contextlib.ExitStack() as stack:

        def start(name, *options):
            node = Node(tmp_path / name, options)
            stack.callback(node.process.kill)
            wait_for("the node", lambda: node.height() == 0)
            return node

        yield start


@pytest.mark.parametrize(("host", "wildcard"), [("10.0.0.1", "0.0.0.0"), ("[fd00::1]", "[::]")])
def test_nodes_on_a_lan_stay_connected_without_the_founder(start, host, wildcard):
    with own_network():
        run("ip", "address", "add", host.strip("[]"), "dev", "lo")
        urls = [f"http://{host}:{port}" for port in (9340, 9341, 9342)]
        founder = start("founder", f"--peer-listen={wildcard}:9340")
        one = start("one", f"--peer-listen={wildcard}:9341", "--peer", urls[0])
        founder.wait_until_dialed(urls[1])
        two = start("two", f"--peer-listen={wildcard}:9342", "--peer", urls[0])
        two.wait_until_dialed(urls[1])
        one.wait_until_dialed(urls[2])
        founder.process.kill()
        two.post("/dev/v1/mine", {"blocks": 1, "payout": SOMEBODY})
        wait_for("the block", lambda: one.height() == 1)


def test_addresses_are_learned_from_a_peer_with_a_host_name(start):
    founder = start("founder")
    one = start("one", "--peer", founder.url)
    founder.wait_until_dialed(one.url)
    # The founder cannot dial back, so only its response has the address.
    two = start("two", "--peer", founder.url.replace("127.0.0.1", "localhost"), "--announce", f"http://localhost:{free_port()}")
    two.wait_until_dialed(one.url)


def test_a_node_learns_of_those_that_join_after_it(start):
    founder = start("founder")
    founder.post("/dev/v1/mine", {"blocks": 1, "payout": SOMEBODY})
    early = start("early", "--announce", f"http://localhost:{free_port()}")
    early.post("/v1/peers", {"url": founder.url})
    wait_for("the block", lambda: early.height() == 1)
    late = start("late")
    late.post("/v1/peers", {"url": founder.url})
    early.wait_until_dialed(late.url)


def test_an_address_is_dialed_however_often_it_has_failed(start):
    node = start("node")
    peer = start("peer")
    assert node.process.stop() == 0
    book = json.loads((node.data / "peers.json").read_text())
    address = {"url": peer.url, "source": [4, 127, 0, 0, 0], "added": 1, "last_success": 1, "failures": 100, "is_tried": True}
    (node.data / "peers.json").write_text(json.dumps(book | {"addresses": [address]}))
    start("node").wait_until_dialed(peer.url)


def test_an_announced_ipv6_address_is_an_allowed_host(start):
    node = start("node", "--announce", "http://[2001:db8::1]:9330")
    assert get(f"{node.url}/v1/chain", headers={"Host": "[2001:db8::1]:9330"}).status == 200


@pytest.mark.skipif("SYNOD_DEAD_PEERS" not in os.environ, reason="takes over a minute; set SYNOD_DEAD_PEERS=1")
def test_a_dead_peer_is_dropped_although_its_connection_stays_open(start):
    node = start("node")
    peer = start("peer", "--peer", node.url)
    node.wait_until_dialed(peer.url)
    peer.process.child.send_signal(signal.SIGSTOP)
    wait_for("the timeout", lambda: not node.peers("inbound") and not node.peers("outbound"))
    peer.process.child.send_signal(signal.SIGCONT)
    wait_for("the new session", lambda: node.peers("inbound"))
