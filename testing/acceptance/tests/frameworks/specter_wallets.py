"""Specter's own node, device and wallet classes receive, pay and bump a fee. Its web server and update check are not started.

Arguments: a data directory, and the JSON-RPC port of a new `bitcoind` with the login `user` and `pass`."""

import sys

from cryptoadvance.specter.specter import Specter

folder, port = sys.argv[1:]
specter = Specter(folder, {"tor_type": "disabled"}, checker_threads=False)
node = specter.node_manager.add_external_node("BTC", "Synod", False, folder, "user", "pass", port, "127.0.0.1", "http")
node.rpc.createwallet("miner")
miner = node.rpc.wallet("miner")
payee = miner.getnewaddress()
miner.generatetoaddress(101, payee)
specter.update_active_node(node.alias)
specter.check()
assert node.test_rpc()["code"] == 0
assert (specter.chain, specter.info["blocks"]) == ("regtest", 101)
specter.wallet_manager.update(use_threading=False)

devices = []
for name, words in [("first", "abandon " * 11 + "about"), ("second", "zoo " * 11 + "wrong")]:
    device = specter.device_manager.add_device(name, "bitcoincore", [])
    device.setup_device("", specter.wallet_manager)
    device.add_hot_wallet_keys(words, "", ["m/84h/1h/0h", "m/86h/1h/0h", "m/48h/1h/0h/2h"], "", specter.wallet_manager, True, [0, 20])
    devices.append(device)


def send(wallet, signers, psbt):
    signed = [device.sign_psbt(str(psbt), wallet)["psbt"] for device in signers]
    return specter.broadcast(specter.finalize(specter.combine(signed))["hex"])


for index, (kind, signers) in enumerate([("wpkh", devices[:1]), ("tr", devices[:1]), ("wsh", devices)]):
    wallet = specter.wallet_manager.create_wallet(kind, len(signers), kind, [device.keys[index] for device in signers], signers)
    deposit = miner.sendtoaddress(wallet.getnewaddress(), 2)
    miner.generatetoaddress(1, payee)
    wallet.update()
    assert wallet.amount_total == 2
    first = send(wallet, signers, wallet.createpsbt([payee], [0.5], fee_rate=2))
    wallet.update()
    second = send(wallet, signers, wallet.bumpfee(first, 10)["base64"])
    assert miner.getrawmempool() == [second]
    fee = miner.getmempoolentry(second)["fees"]["base"]
    miner.generatetoaddress(1, payee)
    wallet.update()
    assert round(wallet.amount_total + fee, 8) == 1.5
    assert {deposit, second} <= {transaction["txid"] for transaction in wallet.txlist()}
