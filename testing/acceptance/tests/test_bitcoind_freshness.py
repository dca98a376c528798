"""A read of a JSON-RPC wallet sees every acknowledged write, and nothing that a reorganization has undone."""

import re
import urllib.request

import pytest

from drop_in import bitcoind
from network import SOMEBODY, post
from test_bitcoind_results import OTHER, rest
from test_bitcoind_services import logged_url
from test_bitcoind_wallet import coins, funded, mine, miner, refused, wallet_service


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with bitcoind(tmp_path_factory.mktemp("freshness"), "-fallbackfee=0.0001", "-keypool=5") as node:
        miner(node)
        yield node


def balances(wallet):
    mine = wallet.getbalances()["mine"]
    return mine["trusted"], mine["untrusted_pending"], mine["immature"]


def test_a_read_asks_the_wallet_service_once(node):
    def counts():
        with urllib.request.urlopen(f"{logged_url(node, 'Wallet service')}/metrics") as response:
            lines = re.findall(r'^http_requests_total{.*route="(/v1[^"]*)".*} (\d+)$', response.read().decode(), re.MULTILINE)
        return {route: sum(int(count) for other, count in lines if other == route) for route, _ in lines}

    wallet = funded(node, 1)
    wallet.getbalance()
    before = counts()
    for _ in range(10):
        wallet.getbalance()
    assert [route for route, count in counts().items() if count >= before.get(route, 0) + 10] == ["/v1/test-wallets/{name}/sync"]


def test_a_read_sees_what_the_node_has_acknowledged_over_rest(node):
    payer, payee, url = funded(node, 1), funded(node), logged_url(node, "Node's REST API")
    raw = payer.signrawtransactionwithwallet(payer.createrawtransaction(coins(payer), {payee.getnewaddress(): 0.9999}))["hex"]
    assert (balances(payer), balances(payee)) == ((1, 0, 0), (0, 0, 0))
    assert post(f"{url}/v1/transactions", bytes.fromhex(raw), headers={"Content-Type": "application/octet-stream"}).status < 300
    assert (balances(payer), balances(payee)) == ((0, 0, 0), (0, 0.9999, 0))
    mine(node)
    assert balances(payee) == (0.9999, 0, 0)


def test_a_read_sees_what_the_wallet_service_has_acknowledged(node):
    wallet = funded(node, 1)
    [coin], name = wallet.listunspent(), wallet.getwalletinfo()["walletname"]
    named = {"coins": ["{txid}:{vout}".format(**coin)]}
    assert rest(wallet, "POST", "coins/freeze", named).status == 204
    assert wallet.listunspent() == []
    assert rest(wallet, "POST", "coins/unfreeze", named).status == 204
    assert wallet.listunspent() == [coin]
    assert rest(wallet, "POST", "payments", {"recipients": [{"address": SOMEBODY, "amount_sat": 50_000_000}]}).status == 201
    assert 0.49 < wallet.getbalance() < 0.5
    assert wallet_service(node, "POST", "test-wallets/unload", {"alias": name}).status == 200
    with refused("-18"):
        wallet.getbalance()
    mine(node)


def test_a_call_without_a_path_sees_what_rest_has_loaded(tmp_path):
    with bitcoind(tmp_path, "-keypool=1") as node:
        node.createwallet("first")
        assert node.getwalletinfo()["walletname"] == "first"
        assert wallet_service(node, "POST", "test-wallets", {"alias": "second"}).status == 201
        with refused("-19"):
            node.getwalletinfo()
        assert wallet_service(node, "POST", "test-wallets/unload", {"alias": "first"}).status == 200
        assert node.getwalletinfo()["walletname"] == "second"


def test_balances_follow_maturity_and_reorganizations(node):
    payer, payee = funded(node, 1), funded(node)
    inputs = coins(payer)
    rival = payer.signrawtransactionwithwallet(payer.createrawtransaction(inputs, {SOMEBODY: 0.999}))["hex"]
    payer.send({payee.getnewaddress(): 0.5}, inputs=inputs)
    block = mine(node)
    assert balances(payee) == (0.5, 0, 0)
    node.invalidateblock(block)
    assert balances(payee) == (0, 0.5, 0)
    node.generateblock(OTHER, [rival])
    assert (balances(payee), payee.listunspent(0)) == ((0, 0, 0), [])
    [block] = node.generatetoaddress(1, payee.getnewaddress())
    mine(node, 99)
    assert balances(payee) == (0, 0, 50)
    last = mine(node)
    assert balances(payee) == (50, 0, 0)
    node.invalidateblock(last)
    assert balances(payee) == (0, 0, 50)
    node.invalidateblock(block)
    assert balances(payee) == (0, 0, 0)


def test_a_coin_goes_when_the_mempool_replaces_or_expires_it(node):
    payer, payee = funded(node, 1), funded(node)
    inputs = coins(payer)
    payer.send({payee.getnewaddress(): 0.5}, inputs=inputs, fee_rate=1)
    assert balances(payee) == (0, 0.5, 0)
    payer.send({SOMEBODY: 0.5}, inputs=inputs, fee_rate=20)
    assert (balances(payee), len(coins(payer))) == ((0, 0, 0), 1)
    node.setmocktime(node.getblockchaininfo()["time"] + 15 * 86_400)
    assert (node.getrawmempool(), coins(payer)) == ([], [])
    node.setmocktime(0)
