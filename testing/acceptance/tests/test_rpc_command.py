"""`synod rpc`, and the tips for methods of Bitcoin Core that are typed as commands."""

import json

import pytest
from network import SOMEBODY
from newcomer import Newcomer


@pytest.fixture(scope="module")
def user(tmp_path_factory):
    user = Newcomer(tmp_path_factory.mktemp("rpc"))
    user.run("up --detach --test --nodes 1")
    yield user
    user.run("down")


def test_a_call_reaches_the_nearest_network_and_prints_as_bitcoin_cli(user):
    tip = user.data("block")
    assert user.run("rpc getblockcount") == str(tip["height"])
    assert user.run(f"rpc getblockhash {tip['height']}") == tip["hash"]
    assert json.loads(user.run(f"rpc -named getblockheader blockhash={tip['hash']}"))["height"] == tip["height"]
    assert user.data("rpc getblockcount") == {"result": tip["height"]}
    assert user.data("rpc ping") == {"result": None}


def test_a_wallet_is_selected_as_in_bitcoin_cli(user):
    user.run("rpc loadwallet faucet")
    user.run("rpc createwallet empty")
    assert user.run("rpc -rpcwallet=empty getbalance") == "0.00000000"
    txid = user.run(f"rpc --rpcwallet faucet sendtoaddress {SOMEBODY} 0.1")
    assert user.data("mempool")["recent"] == [txid]
    assert "-rpcwallet" in user.run("rpc getbalance", code=19)


def test_an_error_has_the_code_of_bitcoin_core(user):
    assert user.run("rpc getblockhash -1", code=8).startswith("error code: -8\n")
    assert json.loads(user.run("rpc getblockhash -1 --json", code=None))["error"]["code"] == "rpc-error"
    assert "Error parsing JSON: one" in user.run("rpc getblockhash one", code=1)


@pytest.mark.parametrize("prefix", ["", "wallet", "wallet -w shop"])
@pytest.mark.parametrize("method", ["getblockcount", "listunspent", "sendtoaddress", "createwallet"])
def test_a_method_that_is_typed_as_a_command_points_to_rpc(tmp_path, prefix, method):
    error = Newcomer(tmp_path).run(f"{prefix} {method}", code=2)
    assert f"`synod rpc {method}`" in error and "similar" not in error
