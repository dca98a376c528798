"""The requests and SQL calls of the steps that tests repeat most, counted in the network's log."""

import json
import re
import shutil
import urllib.request
from collections import Counter
from functools import reduce
from operator import and_

import pytest
from synod_client import Network
from synod_client.service import Service

from network import SOMEBODY, get

#: Background tasks add calls at times, so only what all repetitions have in common counts.
REPETITIONS = 20


@pytest.fixture
def network(tmp_path):
    with Network.up(tmp_path, "--test", "--nodes=1", "--log=synod_service::stack=debug,sqlx::query=debug") as network:
        yield network


def count(step, folder):
    """Returns the paths of a step's requests, and the wallet's SQL calls. The other services log none."""
    # The first one is cheaper, since the wallet has no change to apply.
    step()
    requests, calls = [], []
    with open(folder / "up.log") as log:
        for _ in range(REPETITIONS):
            log.read()
            step()
            text = re.sub("[0-9a-f]{64}", "HASH", log.read())
            requests.append(Counter(re.findall(r'path="([^"]+)".*responded', text)))
            # BEGIN and COMMIT are calls too, but are not logged.
            calls.append(text.count("sqlx::query") + 2 * text.count("RETURNING revision"))
    return list(reduce(and_, requests).elements()), min(calls)


def test_the_round_trips_of_a_payment(network, tmp_path):
    wallet = network.wallet("faucet")
    requests, calls = count(lambda: wallet.pay(SOMEBODY, 10_000), tmp_path)
    assert 0 < len(requests) <= 6, requests
    assert 0 < calls <= 14


def test_the_round_trips_of_pay_mine_and_check(network, tmp_path):
    def step():
        txid = network.faucet(SOMEBODY, 10_000)
        network.mine()
        assert get(f"{network.endpoints['explorer']['api']}/tx/{txid}/status").json["confirmed"]

    requests, calls = count(step, tmp_path)
    assert 0 < len(requests) <= 15 and "/dev/v1/time" not in requests, requests
    assert 0 < calls <= 17


def test_the_miner_counts_the_blocks_that_the_node_mines_in_its_place(network):
    miner = network.endpoints["miner"]["url"]
    found = get(f"{miner}/v1/status").json["blocks_found"] + 3
    network.mine(2)
    network.faucet(SOMEBODY, 10_000)
    [last] = network.mine()
    block = network.explorer.call("GET", f"/api/block/{last}")
    reward = sum(output["value"] for output in network.explorer.call("GET", f"/api/block/{last}/txs")[0]["vout"])
    status = get(f"{miner}/v1/status").json
    assert status["blocks_found"] == found
    assert status["last_block"] == {"hash": last, "height": block["height"], "time": block["timestamp"], "coinbase_value_sat": reward}
    with urllib.request.urlopen(f"{miner}/metrics") as metrics:
        assert f'miner_blocks_total{{result="found"}} {found}' in metrics.read().decode().splitlines()


def test_each_payment_uses_the_current_estimate(network):
    for rate in 7, 30, 2:
        network.set_fees(rate)
        paid = get(f"{network.endpoints['explorer']['api']}/tx/{network.faucet(SOMEBODY, 10_000)}").json
        assert round(4 * paid["fee"] / paid["weight"]) == rate


def test_the_list_of_wallets_is_right_whatever_became_of_their_saved_summaries(tmp_path):
    folder = tmp_path / "data/wallet/wallets"
    summaries = folder / ".summaries.json"
    options = "--preset=regtest", "--mine=manual", "--nodes=1", "--wallet=shop=1btc"

    def service(network):
        return Service(network.endpoints["wallet"]["url"], network.endpoints["wallet"]["token"])

    def first_list():
        with Network.up(tmp_path, *options) as network:
            return {it["name"]: it["first_address"] for it in service(network).call("GET", "/v1/wallets")["wallets"]}

    with Network.up(tmp_path, *options) as network:
        for name in "faucet", "shop":
            public = network.wallet(name).call("GET", "")
            descriptors = {key: public[key] for key in ("external_descriptor", "internal_descriptor")}
            service(network).call("POST", "/v1/wallets", {"name": f"{name}-watched", **descriptors})
    for number in range(40):
        shutil.copy(folder / "faucet-watched.watch.json", folder / f"z{number}.watch.json")
    expected = first_list()
    assert len(expected) == 44
    assert summaries.stat().st_mode & 0o077 == 0

    shutil.copy(folder / "shop-watched.watch.json", folder / "z9.watch.json")
    (folder / "z8.watch.json").unlink()
    expected["z9"] = expected["shop"]
    del expected["z8"]
    assert first_list() == expected
    assert "z8" not in json.loads(summaries.read_text())["wallets"]

    summaries.write_text("{")
    assert first_list() == expected
