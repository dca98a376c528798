"""JSON-RPC wallets across a snapshot, and in separate processes with a pruned node."""

import contextlib
from urllib.parse import urlsplit

import pytest

from drop_in import Client, RpcError
from network import SOMEBODY, Network, Node, Process, bearer, free_port, get, post, program, wait_for


def test_a_revert_restores_a_loaded_wallet_and_does_not_resend_later_payments(tmp_path):
    def state():
        return rpc.listwallets(), rpc.getrawmempool(), wallet.listtransactions(), wallet.getbalances(), wallet.listlabels()

    network = Network(tmp_path, "--preset", "regtest", "--nodes", "1", "--mine", "manual")
    try:
        login = network.endpoints["rpc"]
        rpc = Client(tmp_path, urlsplit(login["url"]).port, "{user}:{password}".format(**login))
        wallet = rpc.new_wallet("shop")
        network.faucet(wallet.getnewaddress("before", "bech32m"), 1_000_000)
        network.control.mine()
        before = state()
        network.control.save_snapshot("funded")
        for _ in range(2):
            wallet.sendtoaddress(wallet.getnewaddress("after", "legacy"), 0.001)
            network.control.mine()
            wallet.sendtoaddress(rpc.new_wallet("later").getnewaddress(), 0.005)
            network.control.revert("funded")
            assert state() == before
    finally:
        network.stop()


def test_a_wallet_loads_past_pruned_blocks_if_its_account_has_all_its_transactions(tmp_path):
    def start(name, *arguments):
        address = f"127.0.0.1:{free_port()}"
        command = [program(name), *arguments, "--data", tmp_path / name, "--listen", address]
        stack.callback(Process(command, tmp_path / f"{name}.log", {"SYNOD_WALLET_DIR": str(tmp_path / "wallets")}).kill)
        wait_for(name, lambda: get(f"http://{address}/health/ready").status == 200)
        return f"http://{address}"

    with contextlib.ExitStack() as stack:
        node = Node(tmp_path, "regtest", "--dev")
        stack.callback(node.kill)
        explorer = start("synod-explorer", "--node", node.url, "--esplora-listen", f"127.0.0.1:{free_port()}")
        service, token = start("synod-wallet", "serve", "--explorer", f"{explorer}/api"), tmp_path / "synod-wallet/wallet.token"
        node_options = ["--node", node.url, "--node-token-file", tmp_path / "data/token"]
        url = start("synod-rpc", *node_options, "--wallet", service, "--wallet-token-file", token)
        rpc = Client(tmp_path, urlsplit(url).port, (tmp_path / "synod-rpc/.cookie").read_text())
        names = {"unloaded": "bech32", "taproot": "bech32m", "loaded": "bech32m"}
        addresses = {name: rpc.new_wallet(name).getnewaddress("", kind) for name, kind in names.items()}
        rpc.unloadwallet("unloaded")
        rpc.unloadwallet("taproot")
        # Like a wallet of release 0.3, this one has no journal.
        operator = bearer(token.read_text().strip())
        post(f"{service}/v1/test-wallets", {"alias": "rest"}, headers=operator)
        addresses["rest"] = post(f"{service}/v1/wallets/rest/addresses", {}, headers=operator).json["address"]
        blocks = {name: rpc.generatetoaddress(1, address)[0] for name, address in addresses.items()}
        rpc.generatetoaddress(296, SOMEBODY)
        assert rpc.wallet("loaded").getbalance() == 50
        wait_for("the index", lambda: get(f"{explorer}/api/blocks/tip/height").json == 300)
        node.stop()
        node.arguments += ["--prune", "0"]
        node.start()
        rpc.generatetoaddress(1, SOMEBODY)
        wait_for("pruning", lambda: node.chain()["prune_height"] > len(blocks))
        wait_for("the index", lambda: get(f"{explorer}/api/blocks/tip/height").json == 301)
        assert (rpc.getblockheader(blocks["unloaded"])["height"], rpc.getchaintxstats()["txcount"]) == (1, 302)
        with pytest.raises(RpcError, match=r"^-4 .*pruned"):
            rpc.loadwallet("taproot")
        rpc.loadwallet("unloaded")
        assert rpc.listwallets() == ["loaded", "rest", "unloaded"]
        for name in rpc.listwallets():
            wallet = rpc.wallet(name)
            assert [(item["blockhash"], item["amount"]) for item in wallet.listtransactions()] == [(blocks[name], 50)]
            assert wallet.sendtoaddress(SOMEBODY, 1) in rpc.getrawmempool()
