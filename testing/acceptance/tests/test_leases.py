"""Whatever a test changes, the next lease begins in the state of the first one, also after a restart.

`SYNOD_LEASE_SEED` is the first seed of the random test, and `SYNOD_LEASE_ROUNDS` the number of its leases."""

import contextlib
import os
import random
import re
from urllib.parse import urlsplit

import pytest
from synod_client import ControlError, Network
from synod_client.control import Control
from synod_client.remote import Lease
from synod_client.service import Service
from synod_client.wallet import WALLET_PASSPHRASE

from drop_in import Client
from network import SOMEBODY, bearer, get

FIRST_SEED = int(os.environ.get("SYNOD_LEASE_SEED", "1"))
ROUNDS = int(os.environ.get("SYNOD_LEASE_ROUNDS", "1"))
# Streams, what opens a device or starts work, counters, and samples that the clock takes.
NOT_READ = r"/p2p/|/events$|/ws$|/watch$|/signers|/doctor|/logs|/duties|/mining/template|/metrics|/peers/connections|/v1/statistics"
# The fields with ids, counters and readings of a running clock, by a part of the route.
VOLATILE = {
    "": {"request_id", "reverts"},
    "/api/state|/api/changes": {"state"},
    "/v1/events/newest": {"id"},
    "/account-events": {"id", "created_at"},
    "/v1/time": {"unix", "utc"},
    "/v1/charts": {"mempool"},
    "/api/block-template": {"curtime"},
    "/v1/endpoints": {"ready_ms"},
    "/v1/node$": {"database_bytes"},
    # Members elect their leader anew after each revert, and whenever its messages are late.
    "/v1/members": {"last_heard_ms", "leader", "role", "term"},
    "/v1/network": {"is_leader"},
}


@contextlib.contextmanager
def leased(network):
    ends = network.endpoints["control"]
    lease = Lease(Control(ends["url"], ends["token"]), [])
    try:
        yield
    finally:
        lease.release()


def can_pay(wallet):
    try:
        return bool(wallet.pay(SOMEBODY, 10_000))
    except ControlError as error:
        assert error.code == "wallet-locked"
        return False


def test_a_lease_restores_which_wallets_are_locked(tmp_path):
    with Network.up(tmp_path, "--test", "--no-ephemeral", "--nodes=1") as network:
        network.create_wallet("locked", 100_000)
    with Network.up(tmp_path, "--test", "--no-ephemeral") as network:
        locked, unlocked = network.wallet("locked"), network.create_wallet("unlocked", 100_000)
        for _ in range(2):
            with leased(network):
                assert (can_pay(locked), can_pay(unlocked)) == (False, True)
                locked.unlock(WALLET_PASSPHRASE)
                unlocked.call("POST", "/rename", {"name": "other"})


def test_a_test_cannot_delete_a_snapshot_that_the_next_one_expects(tmp_path):
    with Network.up(tmp_path, "--test", "--nodes=1") as network:
        network.save_snapshot("set-up")
        with leased(network), pytest.raises(ControlError, match="leased"):
            network.delete_snapshot("set-up")
        network.delete_snapshot("set-up")
        with leased(network):
            network.save_snapshot("set-up")
        with leased(network):
            assert [it.name for it in network.snapshots()] == ["before-first-lease"]


def contents(network):
    wallets = Service(network.endpoints["wallet"]["url"], network.endpoints["wallet"]["token"]).call("GET", "/v1/wallets")["wallets"]
    snapshots = {it.name for it in network.snapshots()} - {"before-first-lease"}
    return {it["name"] for it in wallets} - {"faucet"}, snapshots, len(network.nodes())


@pytest.mark.ci_engines("dpos")
@pytest.mark.parametrize("engine", ["pow", "pos", "dpos", "bft", "raft", "paxos"])
def test_a_restart_undoes_the_last_test_and_keeps_what_is_set_up_afterwards(tmp_path, engine):
    def start(*options):
        return Network.up(tmp_path, "--test", "--no-ephemeral", *options)

    with start(f"--engine={engine}", "--wallet=shop=1btc") as network:
        network.save_snapshot("set-up")
        height, nodes = network.explorer.height(), len(network.nodes())
        with leased(network):
            network.create_wallet("of-the-test", 100_000)
            network.save_snapshot("of-the-test")
            network.add_node()
    with start("--wallet=later=1btc") as network:
        assert contents(network) == ({"shop", "later"}, {"set-up"}, nodes)
        assert network.explorer.height() == height + 1
    with start() as network:
        assert contents(network) == ({"shop", "later"}, {"set-up"}, nodes)
        assert network.explorer.height() == height + 1


@pytest.mark.parametrize("reason", ["an earlier release has leased it", "it has run without --test"])
def test_a_restart_keeps_data_that_may_not_be_a_tests(tmp_path, reason):
    with Network.up(tmp_path, "--test", "--no-ephemeral", "--nodes=1") as network, leased(network):
        network.create_wallet("kept")
    if reason == "an earlier release has leased it":
        (tmp_path / "data/snapshots/before-first-lease/leased.json").unlink()
    else:
        Network.up(tmp_path, "--mine=manual").stop()
    with Network.up(tmp_path, "--test", "--no-ephemeral") as network:
        assert contents(network)[0] == {"kept"}


def services(network):
    ends = network.endpoints
    named = {name: ends[name] for name in ("explorer", "wallet", "control", "miner") if ends.get(name)}
    named |= {it["name"]: it for it in (*ends["nodes"], *ends.get("validators", []))}
    return {name: Service(it["url"], ends["control"]["token"]) for name, it in named.items()}


def rpc(network, folder):
    ends = network.endpoints["rpc"]
    return Client(folder, urlsplit(ends["url"]).port, f"{ends['user']}:{ends['password']}")


def set_up(network, folder):
    """Gives the network what an application would, and returns values for the parameters of paths."""
    shop = network.create_wallet("shop", 10_000_000, coins=6)
    rpc(network, folder).new_wallet("core")
    address = shop.new_address("order")
    txid = shop.pay(address, 50_000)
    [block] = network.mine()
    shop.pay(SOMEBODY, 20_000)
    shop.configure_payouts(paused=True)
    payout = shop.create_payout(SOMEBODY, 30_000)["id"]
    network.save_snapshot("set-up")
    height = network.explorer.height()
    values = {"name": "shop", "address": address, "txid": txid, "payout": payout, "hash": block, "block": block, "vout": 0, "index": 0}
    return values | dict.fromkeys(("height", "start", "from", "to"), height) | {"interval": "all"}


def stable(route, value):
    """Leaves out what differs between two leases in any case."""
    if route == "/v1/peers":
        return sorted(it["url"] for it in value["peers"] if it["direction"] == "outbound")
    names = {name for part, names in VOLATILE.items() if re.search(part, route) for name in names}

    def without(value):
        if isinstance(value, dict):
            return {name: without(it) for name, it in value.items() if name not in names}
        return [without(it) for it in value] if isinstance(value, list) else value

    return without(value)


def read_everything(network, values, folder):
    """Sends each GET of each service's document. A parameter without a value gets 1."""
    seen = {}
    for name, service in services(network).items():
        for route, operations in service.call("GET", "/openapi.json")["paths"].items():
            if "get" in operations and not re.search(NOT_READ, route):
                path = re.sub(r"\{(\w+)}", lambda it: str(values.get(it[1], 1)), route)
                response = get(service.url + path, headers=bearer(network.endpoints["control"]["token"]))
                is_json = "json" in response.headers.get("Content-Type", "")
                seen[f"{name} {route}"] = response.status, stable(route, response.json) if is_json else response.body
    core = rpc(network, folder).wallet("core")
    for method in "listwallets", "getwalletinfo", "listlockunspent", "listlabels", "getprioritisedtransactions":
        seen[f"rpc {method}"] = getattr(core, method)()
    return seen


def changes(network, values, folder):
    """Lists all kinds of change that a test can make."""
    shop, apis, core = network.wallet("shop"), services(network), rpc(network, folder).wallet("core")
    node, explorer, wallets = apis["node-1"], apis["explorer"], apis["wallet"]
    hook = f"{explorer.url}/none"
    producer = apis.get("miner") or apis.get("validator-1")

    def waiting():
        return network.faucet(values["address"], 500_000)

    made = [
        network.mine,
        lambda: network.drop(waiting()),
        lambda: network.double_spend(waiting()),
        lambda: network.advance_time(7200),
        lambda: network.set_fees(7),
        lambda: network.save_snapshot("of-the-test"),
        network.add_node,
        lambda: network.follow("node-2"),
        lambda: network.create_wallet("other"),
        lambda: shop.pay(SOMEBODY, 500_000, idempotency_key="key"),
        lambda: shop.new_address("other"),
        lambda: shop.call("POST", "/coins/freeze", {"coins": [shop.coins()[0]["outpoint"]]}),
        lambda: shop.call("POST", "/psbts", {"recipients": [{"address": SOMEBODY, "amount_sat": 500_000}]}),
        lambda: shop.call("POST", "/tokens", {"scope": "read"}),
        lambda: shop.configure_payouts(paused=False, batch_size=1),
        lambda: shop.create_payout(SOMEBODY, 500_000),
        lambda: shop.add_webhook(hook, topics=["payment"]),
        lambda: shop.events().close(),
        lambda: network.explorer.add_webhook(hook, values["address"]),
        lambda: explorer.call("POST", "/v1/names", [{"type": "addr", "ref": values["address"], "label": "a name"}]),
        lambda: node.call("POST", f"/v1/mempool/{waiting()}/priority", {"fee_delta_sat": 1000}),
        lambda: core.settxfee(0.0005),
        lambda: core.getnewaddress("label"),
        lambda: core.createwallet("second"),
    ]
    # These can keep the others from being made, so they follow.
    disruptive = [
        lambda: network.part(["node-3"]),
        lambda: network.set_link("node-2", delay_ms=5),
        lambda: network.set_node("node-2", "paused"),
        lambda: network.set_node("node-3", "stopped"),
        lambda: network.fail("explorer", "/api/blocks"),
        lambda: network.fail("wallet", "/v1/wallets/shop/balance"),
        lambda: shop.call("POST", "/rename", {"name": "renamed"}),
        lambda: wallets.call("POST", "/v1/test-wallets/unload", {"alias": "core"}),
        lambda: node.call("DELETE", f"/v1/peers/{node.call('GET', '/v1/peers')['peers'][0]['id']}"),
    ]
    if network.endpoints["engine"] in ("pow", "pos", "dpos"):
        made.append(lambda: (network.mine(), network.reorg(1)))
    if producer:
        disruptive.append(lambda: producer.call("POST", "/v1/stop"))
    if "miner" in apis:
        disruptive.append(lambda: node.call("POST", "/dev/v1/chain/invalidate", {"hash": values["block"]}))
        disruptive.append(lambda: producer.call("PUT", "/v1/policy", {"policy": "on-tx"}))
        made.append(lambda: producer.call("PUT", "/v1/payout", {"address": SOMEBODY}))
        made.append(lambda: producer.call("PUT", "/v1/threads", {"threads": 2}))
    return made, disruptive


def differences(one, other, path=""):
    if isinstance(one, dict) and isinstance(other, dict):
        return [it for name in one.keys() | other.keys() for it in differences(one.get(name), other.get(name), f"{path}.{name}")]
    if isinstance(one, (list, tuple)) and isinstance(other, (list, tuple)) and len(one) == len(other):
        return [it for pair in zip(one, other, strict=True) for it in differences(*pair, path)]
    return [] if one == other else [f"{path}: {one!r:.200} -> {other!r:.200}"]


@pytest.mark.ci_engines()
@pytest.mark.parametrize("engine", ["pow", "pos", "dpos", "bft", "raft", "paxos"])
def test_every_route_reads_the_same_after_a_test_that_changes_everything(tmp_path, engine):
    with Network.up(tmp_path, "--test", f"--engine={engine}") as network:
        values, endpoints = set_up(network, tmp_path), network.endpoints
        with leased(network):
            first = read_everything(network, values, tmp_path)
        for seed in range(FIRST_SEED, FIRST_SEED + ROUNDS):
            chance = random.Random(seed)
            with leased(network):
                for group in changes(network, values, tmp_path):
                    for change in chance.sample(group, len(group)):
                        change()
            with leased(network):
                found = differences(first, read_everything(Network(endpoints), values, tmp_path))
            assert not found, f"seed {seed}:\n" + "\n".join(sorted(set(found)))
