"""One node on the cached chain: the mempool after `invalidateblock`, options, and the log."""

from verystable.core.test_framework import BitcoinTestFramework
from verystable.core.util import assert_equal, assert_raises_rpc_error, p2p_port
from verystable.core.wallet import MiniWallet


class ChainTest(BitcoinTestFramework):
    def set_test_params(self):
        self.num_nodes = 1
        # With a publisher, each `generate` waits for it in `syncwithvalidationinterfacequeue`.
        self.extra_args = [[f"-zmqpubhashblock=tcp://127.0.0.1:{p2p_port(1)}"]]

    def run_test(self):
        node = self.nodes[0]
        wallet = MiniWallet(node)
        self.chain_limits_do_not_span_invalidated_blocks(node, wallet)
        self.only_ten_blocks_return_to_the_mempool(node, wallet)
        self.valid_blocks_return_from_any_depth(node, wallet)
        self.options_apply_or_are_logged(node)

    def chain_limits_do_not_span_invalidated_blocks(self, node, wallet):
        fork = node.getbestblockhash()
        parent = wallet.send_self_transfer_multi(from_node=node, num_outputs=41)
        (block,) = self.generate(node, 1)
        spare, *coins = parent["new_utxos"]
        children = [wallet.send_self_transfer(from_node=node, utxo_to_spend=coin)["txid"] for coin in coins]
        self.generate(node, 1)
        lines = [f"InvalidChainFound: invalid block={block}  height=201", f"UpdateTip: new best={fork} height=200"]
        with node.assert_debug_log(lines, timeout=60):
            node.invalidateblock(block)
        assert_equal(set(node.getrawmempool()), {parent["txid"], *children})
        assert_raises_rpc_error(-26, "too-long-mempool-chain", wallet.send_self_transfer, from_node=node, utxo_to_spend=spare)
        self.generate(wallet, 1)
        assert_equal(node.getrawmempool(), [])

    def only_ten_blocks_return_to_the_mempool(self, node, wallet):
        coins = [wallet.get_utxo(), wallet.get_utxo()]
        too_deep = wallet.send_self_transfer(from_node=node, utxo_to_spend=coins[0])
        (block,) = self.generate(node, 1)
        returning = wallet.send_self_transfer(from_node=node, utxo_to_spend=coins[1])
        self.generate(node, 10)
        wallet.send_self_transfer(from_node=node, utxo_to_spend=too_deep["new_utxo"])
        node.invalidateblock(block)
        assert_equal(node.getrawmempool(), [returning["txid"]])

    def valid_blocks_return_from_any_depth(self, node, wallet):
        self.generate(wallet, 1)
        other = self.generate(node, 12)
        node.invalidateblock(other[0])
        txid = wallet.send_self_transfer(from_node=node)["txid"]
        active = self.generate(node, 13)
        node.reconsiderblock(other[0])
        # Two blocks become invalid, and the eleven below them lose to the other branch.
        node.invalidateblock(active[-2])
        assert_equal((node.getbestblockhash(), node.getrawmempool()), (other[-1], [txid]))

    def options_apply_or_are_logged(self, node):
        notes = ["-peerblockfilters has no effect", "-port connects only instances of Synod", "legacy wallets are not implemented"]
        with node.assert_debug_log(notes, unexpected_msgs=["-dnsseed"]):
            self.restart_node(0, ["-blockversion=1337", "-printpriority", "-peerblockfilters", "-uacomment=second"])
        assert_equal(node.getnetworkinfo()["subversion"], "/Satoshi:28.1.0(testnode0; second)/")
        assert_equal(node.getblocktemplate({"rules": ["segwit"]})["version"], 1337)
        assert_equal(node.getblockheader(self.generate(node, 1)[0])["version"], 1337)


if __name__ == "__main__":
    ChainTest(__file__).main()
