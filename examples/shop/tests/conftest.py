"""One network per engine; each test starts from the same snapshot."""

import pytest
from shop import Shop
from synod_client import Network


@pytest.fixture(scope="session", params=["pow", "pos", "dpos", "bft", "raft", "paxos"])
def shared_network(request, tmp_path_factory):
    options = ["--test", "--engine", request.param, "--wallet", "shop=1btc", "--wallet", "customer=1btc"]
    with Network.up(tmp_path_factory.mktemp("network"), *options) as network:
        network.save_snapshot("start")
        yield network


@pytest.fixture
def network(shared_network):
    shared_network.revert("start")
    return shared_network


@pytest.fixture
def shop(network):
    return Shop(network.wallet("shop"))


@pytest.fixture
def customer(network):
    return network.wallet("customer")
