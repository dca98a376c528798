"""A test with the `bitcoind` fixture of `pyln-testing`."""


def test_a_reorganization_moves_a_payment_to_a_later_block(bitcoind):
    txid = bitcoind.send_and_mine_block(bitcoind.getnewaddress(), 1_000_000)
    stale = bitcoind.rpc.getbestblockhash()
    assert bitcoind.rpc.gettransaction(txid)["blockheight"] == 102

    branch = bitcoind.simple_reorg(102, shift=2)

    payment = bitcoind.rpc.gettransaction(txid)
    assert (payment["blockheight"], payment["blockhash"]) == (104, branch[2])
    assert bitcoind.rpc.getblockheader(stale)["confirmations"] == -1
