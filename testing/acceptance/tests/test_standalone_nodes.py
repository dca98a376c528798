"""Nodes that an operator runs one by one: snapshots, the first sync, and warnings with a single peer."""

import contextlib
import hashlib
import http.server
import json
import os
import pathlib
import struct
import subprocess
import threading
import time

import pytest

from network import PATIENCE_S, SOMEBODY, Process, bearer, free_port, get, post, program, wait_for

RIVAL = "bcrt1qw508d6qejxtdg4y5r3zarvary0c5xw7kygt080"
TEMPLATE = f"/v1/mining/template?payout={SOMEBODY}"


def tool(*arguments):
    done = subprocess.run([program("synod-node"), *arguments], capture_output=True, text=True, timeout=PATIENCE_S)
    assert done.returncode == 0, done.stderr
    return done.stdout


class Node:
    def __init__(self, data, network, options):
        address = f"127.0.0.1:{free_port()}"
        self.data, self.url, self.log = data, f"http://{address}", data.with_suffix(".log")
        command = [program("synod-node"), "run", "--dev", "--data", data, "--network", network, "--listen", address]
        self.process = Process([*command, *options], self.log)

    def get(self, path):
        return get(self.url + path)

    def post(self, path, body=None):
        response = post(self.url + path, body, headers=bearer((self.data / "token").read_text().strip()))
        assert response.status < 300, response.text
        return response

    def chain(self):
        return self.get("/v1/chain").json

    def mine(self, blocks, payout=SOMEBODY):
        return self.post("/dev/v1/mine", {"blocks": blocks, "payout": payout}).json["blocks"]

    def copy_blocks(self, source, hashes):
        for block in hashes:
            self.post("/v1/blocks", source.get(f"/v1/blocks/{block}/raw").body)

    def set_time(self, unix):
        self.post("/dev/v1/time", {"unix": unix})

    def warns(self, text):
        return any(text in warning for warning in self.chain()["warnings"])

    def assert_reports(self, text):
        """The status, the log and the doctor name a cause."""
        assert self.warns(text), self.chain()["warnings"]
        wait_for("the log line", lambda: text in self.log.read_text())
        done = subprocess.run([program("synod"), "doctor", "--node", self.url], capture_output=True, text=True, timeout=PATIENCE_S)
        assert done.returncode and text in done.stdout + done.stderr


@pytest.fixture
def start(tmp_path):
    with contextlib.ExitStack() as stack:

        def start(name, network="regtest", *options):
            node = Node(tmp_path / name, network, options)
            stack.callback(node.process.kill)
            wait_for("the node", node.chain)
            return node

        yield start


@pytest.fixture
def founded(tmp_path):
    """A block a minute, which may be 450 seconds ahead of a node's clock."""
    tool("create-network", "--engine=pow", "--name=example", "--hash-rate=2", tmp_path / "founded.toml")
    return tmp_path / "founded.toml"


def load_snapshot(source, folder):
    """Loads a snapshot of a running node into the directory `new`; returns the spec that trusts it."""
    tool("backup", "--data", source.data, folder / "copy")
    spec = folder / "trusting.toml"
    spec.write_text('base = "regtest"\n' + tool("snapshot", "write", "--data", folder / "copy", folder / "coins"))
    tool("snapshot", "load", "--data", folder / "new", "--network", spec, folder / "coins")
    return spec


@pytest.mark.parametrize(("options", "prune_height"), [([], None), (["--prune=1000"], 13)])
def test_a_node_from_a_snapshot_keeps_the_history_and_leaves_a_stale_block(tmp_path, start, options, prune_height):
    old = start("old")
    blocks = old.mine(300)
    spec = load_snapshot(old, tmp_path)
    new = start("new", spec, "--peer", old.url, *options)
    wait_for("the validation", lambda: new.chain()["snapshot"]["validated"])
    assert new.chain().get("prune_height") == prune_height
    coinbase = old.get(f"/v1/blocks/{blocks[12]}/raw").body[36:68][::-1].hex()
    for path in (f"/v1/blocks/{blocks[12]}", f"/v1/transactions/{coinbase}"):
        assert new.get(path).json == old.get(path).json

    old.post("/dev/v1/chain/invalidate", {"hash": blocks[-1]})
    old.mine(2, RIVAL)
    wait_for("the reorganization", lambda: new.chain()["height"] == 301)
    assert new.get("/v1/state").json == old.get("/v1/state").json
    assert new.process.stop() == 0
    tool("verify", "--data", new.data, "--level=4", "--blocks=20")
    if prune_height:
        new = start("new", spec, "--peer", old.url)
        wait_for("the rest of the history", lambda: new.get(f"/v1/blocks/{blocks[0]}/raw").status == 200)


@pytest.mark.parametrize("is_available", [True, False])
def test_a_snapshot_of_a_stale_block_does_not_strand_the_node(tmp_path, start, is_available):
    lost, peer = start("lost"), start("peer")
    blocks = lost.mine(5)
    spec = load_snapshot(lost, tmp_path)
    peer.copy_blocks(lost, blocks[:4])
    peer.mine(2, RIVAL)
    if is_available:
        peer.copy_blocks(lost, blocks[4:])
    new = start("new", spec, "--peer", peer.url)
    wait_for("the peer's chain", lambda: new.chain()["height"] == 6)
    assert new.get("/v1/state").json == peer.get("/v1/state").json
    assert (new.data / "replaced").exists() != is_available
    assert new.process.stop() == 0


@pytest.fixture
def slow_peer():
    """The URL of a peer that claims five blocks and has not sent their headers yet."""
    ended = threading.Event()

    class Peer(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            ended.wait()

        def do_POST(self):
            if not self.path.endswith("/handshake"):
                return self.do_GET()
            theirs = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
            own = {"node_id": "cd" * 16, "session": "ef" * 16, "best_block_hash": "aa" * 32, "chainwork": "0f" * 32, "height": 5}
            self.send_response(200)
            self.send_header("Content-Type", "application/json")
            self.end_headers()
            self.wfile.write(json.dumps(theirs | own).encode())

    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Peer) as server:
        threading.Thread(target=server.serve_forever, args=[0.01]).start()
        yield f"http://127.0.0.1:{server.server_port}"
        ended.set()
        server.shutdown()


def test_only_the_first_sync_from_a_configured_peer_stops_mining(start, founded, slow_peer):
    other = start("other", founded)
    other.post("/v1/peers/connections", {"url": slow_peer, "dial": "once"})
    wait_for("the claim", lambda: other.chain()["initial_sync"])
    assert other.get(TEMPLATE).status == 200

    node = start("node", founded, "--peer", slow_peer)
    wait_for("the claim", lambda: node.chain()["initial_sync"])
    assert node.get(TEMPLATE).status == 503
    wait_for("an unready node", lambda: node.get("/health/ready").status == 503)


def test_a_peer_that_is_new_too_does_not_end_the_first_sync_from_another(start, founded, slow_peer):
    node = start("node", founded, "--peer", start("fresh", founded).url)
    wait_for("the connection", lambda: "connected to a peer" in node.log.read_text())
    node.post("/v1/peers", {"url": slow_peer})
    wait_for("the claim", lambda: node.chain()["initial_sync"])
    assert node.get(TEMPLATE).status == 503


def test_a_node_without_its_peers_leaves_a_premature_transaction_undecided(start, founded):
    output = struct.pack("<qB", 10_000, 22) + b"\0\x14" + bytes(20)
    locked = b"\2\0\0\0\1" + b"\7" * 32 + bytes(9) + b"\1" + output + struct.pack("<I", 9)
    alone, cut_off = start("alone", founded), start("cut-off", founded, "--peer", f"http://127.0.0.1:{free_port()}")
    for node, expected in ((alone, (422, "non-final")), (cut_off, (503, "node-behind"))):
        response = post(f"{node.url}/v1/transactions", locked)
        assert (response.status, response.json["code"]) == expected


def test_a_mined_chain_without_blocks_is_reported_until_the_next_one(start, founded):
    node = start("node", founded)
    node.mine(1)
    due = node.chain()["time"] + 20 * 60
    node.set_time(due)
    assert node.chain()["warnings"] == []
    node.set_time(due + 1)
    node.assert_reports("the miners are down")
    node.set_time(due + 301)
    wait_for("a reminder", lambda: "No block for 1501 s" in node.log.read_text())
    assert node.get("/health/ready").status == 200
    node.mine(1)
    assert node.chain()["warnings"] == []


def shake_hands_until(node, condition):
    """Lets time pass on a node, with a handshake at each step."""

    def step():
        node.set_time(node.get("/dev/v1/time").json["unix"] + 1)
        node.post("/v1/peers/ping")
        return condition()

    wait_for("the warnings to change", step)


def test_blocks_that_a_single_peer_refuses_are_reported_until_it_accepts_them(start, founded):
    peer, node, now = start("peer", founded), start("node", founded), int(time.time())
    peer.set_time(now)
    node.set_time(now + 500)
    node.mine(1)
    node.post("/v1/peers", {"url": peer.url})
    shake_hands_until(node, lambda: node.warns("does not adopt this node's blocks"))
    node.assert_reports("time-too-new")
    node.assert_reports("off those of its peers")
    # A corrected clock does not make the block valid.
    node.set_time(now)
    node.post("/v1/peers/ping")
    wait_for("the next handshake", lambda: node.warns("behind its last block"))
    assert node.warns("time-too-new")
    for each in (peer, node):
        each.set_time(now + 500)
    shake_hands_until(node, lambda: not node.chain()["warnings"])
    assert peer.chain()["height"] == 1


def test_a_branch_of_its_own_is_reported_with_the_invalid_block(start):
    peer, node = start("peer"), start("node")
    blocks = peer.mine(3)
    node.copy_blocks(peer, blocks)
    node.post("/dev/v1/chain/invalidate", {"hash": blocks[1]})
    node.mine(1, RIVAL)
    node.post("/v1/peers", {"url": peer.url})
    shake_hands_until(node, lambda: node.warns("is on another chain"))
    node.assert_reports(f"its block {blocks[1]} is invalid here")
    node.post("/dev/v1/chain/reconsider", {"hash": blocks[1]})
    shake_hands_until(node, lambda: not node.chain()["warnings"])


@pytest.mark.parametrize("is_dialed_back", [True, False])
def test_a_founder_reports_the_loss_of_its_only_peer(start, founded, is_dialed_back):
    options = [] if is_dialed_back else ["--announce", f"http://127.0.0.1:{free_port()}"]
    founder, guest = start("founder", founded, *options), start("guest", founded)
    guest.mine(1)
    founder.post("/v1/peers/connections", {"url": guest.url, "dial": "once"})
    wait_for("the connection", lambda: "connected to a peer" in founder.log.read_text())
    wait_for("the guest's block", lambda: founder.chain()["height"] == 1)
    assert founder.chain()["warnings"] == []
    guest.process.kill()
    shake_hands_until(founder, lambda: founder.warns("cut off from its peers"))
    assert founder.process.stop() == 0
    founder = start("founder", founded)
    founder.set_time(int(time.time()) + 60)
    assert founder.warns("cut off from its peers")


@pytest.mark.parametrize("is_alone", [True, False])
def test_a_node_names_the_block_for_which_it_drops_a_peer(start, founded, is_alone):
    node, guest = start("node", founded), start("guest", founded)
    block = guest.mine(2)[0]
    node.copy_blocks(guest, [block])
    node.post("/dev/v1/chain/invalidate", {"hash": block})
    if not is_alone:
        node.mine(3, RIVAL)
        witness = start("witness", founded, "--peer", node.url)
        wait_for("the witness", lambda: witness.chain()["height"] == 3)
        # The guest finds the witness too, which would otherwise adopt its chain.
        witness.copy_blocks(guest, [block])
        witness.post("/dev/v1/chain/invalidate", {"hash": block})
        guest.mine(2)
    guest.post("/v1/peers", {"url": node.url})
    wait_for("the log line", lambda: f'address=127.0.0.1 why="invalid headers" refusal="block {block}' in node.log.read_text())
    if is_alone:
        wait_for("the warning", lambda: node.warns(f"block {block} is invalid"))
    else:
        assert not node.warns("was dropped")
    assert node.get(TEMPLATE).status == 200


def test_a_stale_snapshot_without_a_configured_peer_is_reported_with_the_remedy(tmp_path, start):
    lost, peer = start("lost"), start("peer")
    lost.mine(2)
    peer.mine(3, RIVAL)
    new = start("new", load_snapshot(lost, tmp_path))
    new.post("/v1/peers/connections", {"url": peer.url, "dial": "once"})
    shake_hands_until(new, lambda: new.warns("is on another chain"))
    assert new.warns("snapshot") and new.warns("--peer")


def test_a_slow_clock_is_not_reported_as_another_chain(start, founded):
    peer, node = start("peer", founded), start("node", founded)
    peer.set_time(int(time.time()) + 5000)
    peer.mine(1)
    node.post("/v1/peers", {"url": peer.url})
    shake_hands_until(node, lambda: node.warns("time-too-new"))
    assert not node.warns("another chain")


def test_a_node_below_the_blocks_of_its_configured_peer_gives_no_work(tmp_path, start):
    old = start("old")
    old.mine(150)
    spec = load_snapshot(old, tmp_path)
    node = start("node", spec, "--peer", start("new", spec).url)
    wait_for("the claim", lambda: node.chain()["initial_sync"])
    response = node.get(TEMPLATE)
    assert response.status == 503 and "a peer that still has them" in response.text


def sha256d(data):
    return hashlib.sha256(hashlib.sha256(data).digest()).digest()


def write_chain(path, count):
    """Writes empty regtest blocks in Bitcoin Core's framing."""
    previous = bytes.fromhex("0f9188f13cb7b2c71f2a335e3a4fc328bf5beb436012afca590b1a11466e2206")[::-1]
    output = struct.pack("<qB", 0, 34) + b"\0\x20" + bytes(32)
    with open(path, "wb") as file:
        for height in range(1, count + 1):
            number = height.to_bytes(height.bit_length() // 8 + 1, "little")
            script = (bytes([80 + height]) if height <= 16 else bytes([len(number)]) + number) + b"\0"
            coinbase = b"\2\0\0\0\1" + bytes(32) + b"\xff" * 4 + bytes([len(script)]) + script + b"\xff" * 4 + b"\1" + output + bytes(4)
            prefix = b"\0\0\0\x20" + previous + sha256d(coinbase) + struct.pack("<II", 1_600_000_000 + height, 0x207FFFFF)
            headers = (prefix + struct.pack("<I", nonce) for nonce in range(1000))
            header = next(it for it in headers if sha256d(it)[31] < 0x7F)
            previous = sha256d(header)
            file.write(b"\xfa\xbf\xb5\xda" + struct.pack("<I", 81 + len(coinbase)) + header + b"\1" + coinbase)


@pytest.mark.skipif("SYNOD_SYNC_BLOCKS" not in os.environ, reason="set SYNOD_SYNC_BLOCKS to 20000 or more")
def test_a_sync_needs_disk_space_and_writes_in_proportion_to_its_blocks(tmp_path, start):
    count, sizes = int(os.environ["SYNOD_SYNC_BLOCKS"]), []
    write_chain(tmp_path / "chain.dat", count)
    tool("import", "--data", tmp_path / "old", "--network=regtest", tmp_path / "chain.dat")
    new = start("new", "regtest", "--peer", start("old").url)

    def is_synced():
        sizes.append(sum(file.stat().st_size for file in new.data.iterdir()))
        return new.chain()["height"] == count and new.get("/v1/node").json["transaction_index_behind"] == 0

    wait_for("the sync", is_synced, PATIENCE_S + count / 100)
    process = pathlib.Path(f"/proc/{new.process.child.pid}")
    written = int((process / "io").read_text().split("wchar:")[1].split()[0])
    cpu_s = sum(map(int, (process / "stat").read_text().split()[13:15])) / os.sysconf("SC_CLK_TCK")
    assert new.process.stop() == 0
    database = (new.data / "node.sqlite").stat().st_size
    print(f"database {database / 1e6:.0f} MB, peak {max(sizes) / 1e6:.0f} MB, written {written / 1e6:.0f} MB, CPU {cpu_s:.1f} s")
    assert max(sizes) < 2 * database
    assert written < 8 * database
