"""Three nodes in a line, on the cached chain: connections, a partition, and added peers."""

from verystable.core.test_framework import BitcoinTestFramework
from verystable.core.util import assert_equal, assert_greater_than, assert_raises_rpc_error, p2p_port
from verystable.core.wallet import MiniWallet


def address(index):
    return f"127.0.0.1:{p2p_port(index)}"


class PeersTest(BitcoinTestFramework):
    def set_test_params(self):
        self.num_nodes = 3

    def counts(self):
        return [node.getconnectioncount() for node in self.nodes]

    def run_test(self):
        self.each_link_is_one_entry_on_each_side()
        self.a_partition_holds_until_it_is_healed()
        self.a_link_survives_an_invalidation_on_one_side()
        self.an_added_peer_is_dialed_until_it_is_removed()
        self.connect_dials_only_its_peer()

    def each_link_is_one_entry_on_each_side(self):
        first, middle, last = self.nodes
        txid = MiniWallet(first).send_self_transfer(from_node=first)["txid"]
        self.sync_mempools(wait=0.05)
        assert_equal(last.getrawmempool(), [txid])
        assert_equal(self.counts(), [1, 2, 1])
        assert_equal(
            [(peer["addr"], peer["subver"], peer["connection_type"]) for peer in middle.getpeerinfo()],
            [(address(0), "/Satoshi:28.1.0(testnode0)/", "manual"), (address(2), "/Satoshi:28.1.0(testnode2)/", "inbound")],
        )

    def a_partition_holds_until_it_is_healed(self):
        first, middle, last = self.nodes
        # Either side may end the connection, and either may have the longer branch.
        for ends, winner in [((1, 2), last), ((2, 1), first)]:
            received = last.getpeerinfo()[0]["bytesrecv"]
            self.disconnect_nodes(*ends)
            assert_greater_than(last.getnettotals()["totalbytesrecv"], received - 1)
            tips = {node: self.generate(node, 3 if node is winner else 2, sync_fun=self.no_op)[-1] for node in (first, last)}
            self.sync_blocks([first, middle], wait=0.05)
            assert_equal([node.getbestblockhash() for node in self.nodes], [tips[first], tips[first], tips[last]])
            assert_equal(self.counts(), [1, 1, 0])
            self.connect_nodes(2, 1)
            self.sync_blocks(wait=0.05)
            assert_equal(middle.getbestblockhash(), tips[winner])

    def a_link_survives_an_invalidation_on_one_side(self):
        _, middle, last = self.nodes
        middle.invalidateblock(middle.getbestblockhash())
        # Each ping makes `last` offer its branch. The periodic handshakes alone would not reach the target before the timeout.
        target = last.getpeerinfo()[0]["bytesrecv_per_msg"]["pong"] + 10_000
        self.wait_until(lambda: last.ping() is None and last.getpeerinfo()[0]["bytesrecv_per_msg"]["pong"] > target)
        self.generate(middle, 2)
        assert_equal(self.counts(), [1, 2, 1])

    def an_added_peer_is_dialed_until_it_is_removed(self):
        last = self.nodes[2]
        assert_raises_rpc_error(-24, "not been added", last.addnode, address(1), "remove")
        last.addnode(address(1), "add")
        assert_raises_rpc_error(-23, "already added", last.addnode, address(1), "add")
        self.restart_node(1)
        self.wait_until(lambda: self.counts() == [0, 1, 1])
        last.disconnectnode(address(1))
        assert_equal(last.getaddednodeinfo(), [{"addednode": address(1), "connected": False, "addresses": []}])
        self.wait_until(lambda: self.counts() == [0, 0, 0])
        self.connect_nodes(2, 1)
        last.addnode(address(1), "remove")
        assert_equal((last.getaddednodeinfo(), self.counts()), ([], [0, 1, 1]))
        assert_raises_rpc_error(-29, "not found", last.disconnectnode, address(0))
        assert_raises_rpc_error(-29, "not found", last.disconnectnode, nodeid=999)
        assert_raises_rpc_error(-32602, "Only one", last.disconnectnode, address(1), 0)
        assert_raises_rpc_error(-8, "HOST:PORT", last.addnode, "127.0.0.1:port", "onetry")
        assert_raises_rpc_error(-1, "addnode", last.addnode, address(0), "connect")

    def connect_dials_only_its_peer(self):
        self.restart_node(0, [f"-connect={address(1)}"])
        self.wait_until(lambda: self.counts() == [1, 2, 1])
        self.generate(self.nodes[0], 1)
        self.restart_node(1)
        # Unlike the peer that was removed, the one of -connect returns.
        self.wait_until(lambda: self.counts() == [1, 1, 0])


if __name__ == "__main__":
    PeersTest(__file__).main()
