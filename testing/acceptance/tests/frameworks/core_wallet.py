"""Two connected nodes whose wallets own the coinbases of the cached chain."""

from verystable.core.test_framework import BitcoinTestFramework
from verystable.core.util import assert_equal


class WalletTest(BitcoinTestFramework):
    def add_options(self, parser):
        self.add_wallet_options(parser, legacy=False)

    def set_test_params(self):
        self.num_nodes = 2

    def skip_test_if_missing_module(self):
        self.skip_if_no_wallet()

    def run_test(self):
        payer, payee = self.nodes
        # The cached chain gives each node 25 mature coinbases.
        assert_equal([payer.getbalance(), payee.getbalance()], [25 * 50, 25 * 50])
        txid = payer.sendtoaddress(payee.getnewaddress(), 10)
        self.sync_mempools(wait=0.05)
        assert_equal(payee.getbalances()["mine"]["untrusted_pending"], 10)
        (block,) = self.generate(payer, 1)
        self.restart_node(1)
        assert_equal(payee.gettransaction(txid)["blockhash"], block)
        assert_equal(payee.cli.getbalance(), 25 * 50 + 10)


if __name__ == "__main__":
    WalletTest(__file__).main()
