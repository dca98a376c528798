"""A test makes the wallet service or the explorer fail, at their own ports and through the shared one."""

import json
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor, as_completed
from urllib.parse import urlsplit

import pytest
from synod_client import ControlError, Network

import outside
from drop_in import Client
from network import PATIENCE_S, ROOT, SOMEBODY, bearer, get, post, program

PAYMENTS, HEIGHT = "/v1/wallets/shop/payments", "/api/blocks/tip/height"
LONGEST_DELAY_MS = 600_000


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    return tmp_path_factory.mktemp("network")


@pytest.fixture(scope="module")
def local(folder):
    with Network.up(folder, "--test", "--nodes=1", "--wallet=shop=1btc", "--listen=127.0.0.1:0") as network:
        yield network


@pytest.fixture(params=["own ports", "shared port"])
def network(request, local):
    local.heal()
    return local if request.param == "own ports" else Network.connect(local.endpoints["shared_url"], local.endpoints["control"]["token"])


def status(network):
    return get(network.endpoints["explorer"]["url"] + HEIGHT).status


def test_a_refused_payment_is_not_made_and_one_without_a_response_is_made_once(network):
    shop = network.wallet("shop")
    address = shop.new_address()
    for effect in "refuse", "lose-response":
        network.fail("wallet", PAYMENTS, effect, method="POST")
    with pytest.raises(ControlError) as refusal:
        shop.pay(address, 10_000, idempotency_key=address)
    assert refusal.value.status == 503 and shop.call("GET", "/payments") and shop.deposits(address) == []
    with pytest.raises(ConnectionResetError):
        shop.pay(address, 10_000, idempotency_key=address)
    [lost] = shop.withdrawals(request_id=address)
    assert shop.pay(address, 10_000, idempotency_key=address) == lost["txid"]


def test_a_fault_hits_one_request_to_its_own_service_and_path(network):
    ends = network.endpoints["explorer"]
    network.fail("wallet", HEIGHT)
    network.fail("explorer", "/api/blocks")
    network.fail("explorer", HEIGHT, method="POST")
    assert status(network) == 200
    assert [get(f"{ends['api']}/blocks/?unknown").status, get(f"{ends['api']}/blocks").status] == [503, 200]
    network.fail("explorer", "/blocks", "lose-response")
    with pytest.raises(ConnectionResetError):
        get(f"{ends['esplora_root']}/blocks")
    network.fail("explorer", HEIGHT, "delay", delay_ms=300)
    start = time.monotonic()
    assert status(network) == 200 and time.monotonic() - start >= 0.3


def test_the_networks_own_requests_are_spared(local, tmp_path):
    rpc = local.endpoints["rpc"]
    own = [("wallet", "/v1/wallets/faucet/payments"), ("wallet", "/v1/test-wallets"), ("explorer", "/tx"), ("explorer", "/changes")]
    for service, path in own:
        local.fail(service, path)
    Client(tmp_path, urlsplit(rpc["url"]).port, f"{rpc['user']}:{rpc['password']}").new_wallet("core")
    txids = [local.faucet(SOMEBODY, 10_000), local.wallet("shop").pay(SOMEBODY, 10_000)]
    local.mine()
    assert all(local.explorer.transaction(it)["status"]["confirmed"] for it in txids)
    urls = {"wallet": local.endpoints["wallet"]["url"], "explorer": local.endpoints["explorer"]["esplora_root"]}
    assert [get(urls[service] + path).status for service, path in own] == [503] * len(own)


@pytest.mark.parametrize("end", ["heal", "revert"])
def test_a_heal_and_a_revert_end_faults_and_delays_and_a_save_does_not(local, end):
    local.fail("explorer", HEIGHT)
    local.save_snapshot(end)
    assert status(local) == 503
    local.fail("explorer", HEIGHT, "delay", delay_ms=LONGEST_DELAY_MS)
    for _ in range(2):
        local.fail("explorer", HEIGHT)
    with ThreadPoolExecutor() as pool:
        # One of the two is refused, so the other has met the delay.
        requests = [pool.submit(status, local) for _ in range(2)]
        assert next(as_completed(requests)).result() == 503
        local.heal() if end == "heal" else local.revert(end)
        assert sorted(it.result() for it in requests) == [200, 503]
    assert status(local) == 200


def test_a_fault_needs_the_token_a_test_network_and_a_path_that_can_match(local, tmp_path):
    control, fault = local.endpoints["control"], {"service": "explorer", "path": HEIGHT, "effect": "refuse"}
    url = f"{control['url']}/control/v1/faults"
    assert post(url, fault).status == 401
    paths = ["", "api", f"{HEIGHT}?a=b", f"{HEIGHT}#a", "/a b", "/v1/wallets/{name}", "/api/*", "/services/wallet/v1/wallets", "/" * 2049]
    delays = [{"effect": "delay", "delay_ms": it} for it in (None, 0, LONGEST_DELAY_MS + 1)]
    for change in [*({"path": it} for it in paths), *delays, {"delay_ms": 1}, {"method": "FETCH"}, {"service": "node-1"}]:
        assert post(url, fault | change, headers=bearer(control["token"])).status in (400, 422), change
    assert status(local) == 200
    with Network.up(tmp_path, "--preset=regtest", "--nodes=1") as durable, pytest.raises(ControlError, match="not-a-test-network"):
        durable.fail("explorer", HEIGHT)


def test_the_command_asks_for_each_effect(local, folder):
    def fail(*options):
        command = [program("synod"), "net", "fail", "explorer", HEIGHT, *options, "--json", "--data", folder / "data"]
        return json.loads(subprocess.run(command, capture_output=True, check=True, timeout=PATIENCE_S).stdout)["data"]

    assert fail("--method", "get")["effect"] == "refuse" and status(local) == 503
    assert fail("--delay", "20ms")["delay_ms"] == 20 and status(local) == 200
    fail("--lose-response")
    with pytest.raises(ConnectionResetError):
        status(local)


JAVASCRIPT = """
const assert = require('node:assert/strict');
const [client, data, address] = process.argv.slice(1);
require(client).Network.attach(data).then(async (network) => {
  const pay = () => network.wallet('shop').pay(address, 10_000, { idempotencyKey: 'javascript' });
  for (const options of [undefined, { effect: 'lose-response', method: 'POST' }, { effect: 'delay', delayMs: 1 }]) {
    await network.fail('wallet', '/v1/wallets/shop/payments', options);
  }
  await assert.rejects(pay, { status: 503 });
  await assert.rejects(pay, { code: 'ECONNRESET' });
  await pay();
});
"""


@pytest.mark.skipif(bool(outside.missing_node()), reason=outside.missing_node() or "")
def test_the_javascript_client_asks_for_each_effect(local, folder):
    local.heal()
    subprocess.run(["node", "-e", JAVASCRIPT, ROOT / "clients/js", folder / "data", SOMEBODY], check=True, timeout=PATIENCE_S)
    assert len(local.wallet("shop").withdrawals(request_id="javascript")) == 1
