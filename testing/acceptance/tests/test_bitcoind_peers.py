"""`bitcoind` as the listening side of a connection."""

import contextlib
import http.client

from drop_in import bitcoind
from network import PATIENCE_S, SOMEBODY, free_port, get, post

HEARTBEAT, BLOCK = 0, 1


def read_message(stream):
    head = stream.read(5)
    return head[0], stream.read(int.from_bytes(head[1:], "little"))


def test_a_block_mined_while_a_peer_connects_is_announced_to_it(tmp_path):
    address = f"127.0.0.1:{free_port()}"
    with bitcoind(tmp_path, f"-bind={address}", "-disablewallet") as node:
        chain = get(f"{node.getsynodinfo()['node']}/v1/chain").json
        handshake = {name: chain[name] for name in ("chain_id", "height", "best_block_hash", "chainwork")}
        handshake |= {"protocol_version": 2, "network": "regtest", "agent": "test", "node_id": "01" * 16, "time": 0}
        sessions = [post(f"http://{address}/p2p/v1/handshake", handshake).json["session"] for _ in range(2)]
        [block] = node.generatetoaddress(1, SOMEBODY)
        # Once the first peer has the block, the second is certainly too late for its announcement.
        for session in sessions:
            with contextlib.closing(http.client.HTTPConnection(address, timeout=PATIENCE_S)) as connection:
                connection.request("GET", "/p2p/v1/stream", headers={"x-synod-session": session})
                stream = connection.getresponse()
                assert read_message(stream) == (HEARTBEAT, b"")
                kind, compact = read_message(stream)
                assert kind == BLOCK
                assert node.getblockheader(block, False) in compact.hex()
