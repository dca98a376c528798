"""One network per engine, or the one that SYNOD_TEST_NETWORK names; each test starts from the same snapshot."""

import functools

import pytest
from shop import Shop
from synod_client import Network


@pytest.fixture(scope="session", params=["pow", "pos", "dpos", "bft", "raft", "paxos"])
def engine(request, synod_remote_engine):
    if synod_remote_engine not in (None, request.param):
        pytest.skip(f"the network of SYNOD_TEST_NETWORK runs {synod_remote_engine}")
    return request.param


@pytest.fixture(scope="session")
def synod_options(engine):
    return ["--engine", engine, "--wallet", "shop=1btc", "--wallet", "customer=1btc"]


@pytest.fixture(scope="session")
def local_network(synod_options, tmp_path_factory):
    with Network.up(tmp_path_factory.mktemp("network"), "--test", *synod_options) as network:
        network.save_snapshot("start")
        yield network


@pytest.fixture
def network(request, engine, synod_remote_engine):
    if synod_remote_engine:
        return request.getfixturevalue("synod_network")
    network = request.getfixturevalue("local_network")
    network.revert("start")
    return network


@pytest.fixture
def shop(network):
    return Shop(network.wallet("shop"))


@pytest.fixture
def customer(network):
    return network.wallet("customer")


@pytest.fixture
def settle(network):
    """Mines enough blocks to settle what is in the mempool."""
    return functools.partial(network.mine, until_final=True)
