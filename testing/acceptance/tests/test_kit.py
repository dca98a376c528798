"""Snapshots are invisible to a test, control steps compose, and mistakes are reported."""

import base64
import concurrent.futures
import contextlib
import json
import os
import socket
import subprocess
import urllib.parse

import pytest
from synod_client import ControlError, Network
from synod_client.service import Service

PAYEE = "bcrt1q6rz28mcfaxtmd6v789l9rrlrusdprr9pz3cppk"


@pytest.fixture
def kit(tmp_path):
    with Network.up(tmp_path, "--test", "--nodes", "2", "--wallet", "shop=1btc") as network:
        yield network


def service(network, name):
    return Service(network.endpoints[name]["url"], network.endpoints["control"]["token"])


def synod(folder, *words):
    environment = {**os.environ, "SYNOD_DATA": str(folder / "data"), "SYNOD_WALLET_DIR": str(folder / "wallets")}
    program = os.path.join(os.environ["SYNOD_BIN"], "synod")
    return subprocess.run([program, *words], env=environment, capture_output=True, text=True, timeout=120, check=False)


def queued(network):
    """The events of the only webhook, oldest first."""
    [webhook] = network.explorer.webhooks()
    return [delivery["payload"] for delivery in reversed(network.explorer.deliveries(webhook["id"]))]


def test_a_save_keeps_unlocked_wallets_idempotency_keys_and_faults(kit):
    hot = kit.create_wallet("hot", 1_000_000)

    def repeatable():
        return [
            kit.explorer.call("POST", "/faucet", {"address": PAYEE, "amount": 7_000}, "key"),
            service(kit, "miner").call("POST", "/v1/mine", {"blocks": 1}, "key"),
        ]

    first = repeatable()
    nodes = kit.set_link("node-2", delay_ms=1)
    saved = kit.save_snapshot("funded")
    assert repeatable() == first
    assert kit.nodes() == nodes
    hot.pay(PAYEE, 5_000)
    kit.revert("funded")
    hot.pay(PAYEE, 6_000)
    repeatable()
    assert kit.explorer.height() == saved.height + 1


def test_a_revert_does_not_give_a_wallet_the_keys_of_its_namesake(kit):
    kit.save_snapshot("empty")
    hot = kit.create_wallet("hot", 1_000_000)
    kit.save_snapshot("first")
    kit.revert("empty")
    kit.create_wallet("hot")
    kit.revert("first")
    with pytest.raises(ControlError, match="locked"):
        hot.pay(PAYEE, 5_000)


def test_no_port_is_released_during_a_snapshot(kit):
    ends = kit.endpoints
    services = [*ends["nodes"], ends["wallet"], ends["explorer"], ends["miner"], ends["rpc"]]
    ports = [urllib.parse.urlsplit(end["url"]).port for end in services]
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        restarts = pool.submit(lambda: (kit.save_snapshot("one"), kit.revert("one")))
        while concurrent.futures.wait([restarts], timeout=0.002).not_done:
            for port in ports:
                with pytest.raises(OSError, match="in use"):
                    socket.create_server(("127.0.0.1", port)).close()
        restarts.result()


def test_streams_resume_after_a_save_and_report_a_revert(kit):
    shop = kit.wallet("shop")
    with kit.events() as node, kit.explorer.events() as explorer, shop.events() as wallet:

        def pay_and_read(sat, after=None):
            txid = kit.faucet(shop.new_address(), sat)
            [block] = kit.mine()
            for stream in [node, explorer, wallet] if after else []:
                stream.next(after)
            connected, confirmed = node.next("block_connected"), wallet.next("confirmed")
            assert (connected["hash"], explorer.next("tip")["hash"], confirmed["txid"]) == (block, block, txid)
            return connected["id"], confirmed["id"]

        kit.save_snapshot("start")
        before = pay_and_read(5_000)
        kit.revert("start")
        later = pay_and_read(6_000, after="resync")
        assert later[0] > before[0] and later[1] > before[1]
        kit.stop()
        with pytest.raises(ConnectionError):
            node.next("resync")


def test_webhook_events_are_queued_when_a_step_returns_and_numbered_on_after_a_revert(kit):
    with kit.explorer.inbox(PAYEE) as inbox:
        kit.save_snapshot("start")
        kit.wallet("shop").pay(PAYEE, 5_000)
        kit.mine()
        kit.drop(kit.faucet(PAYEE, 6_000))
        assert [event["type"] for event in queued(kit)] == ["payment.seen", "payment.confirmed", "payment.seen", "payment.dropped"]
        kit.revert("start")
        kit.faucet(PAYEE, 7_000)
        assert [(event["sequence"], event["type"]) for event in queued(kit)] == [(5, "network.reverted"), (6, "payment.seen")]
        inbox.next("network.reverted")


def test_an_inbox_that_a_revert_removed_closes_without_taking_a_later_one_along(kit):
    kit.save_snapshot("start")
    with kit.explorer.inbox():
        kit.revert("start")
        later = kit.explorer.add_webhook(kit.explorer.url)
    assert [webhook["id"] for webhook in kit.explorer.webhooks()] == [later["id"]]


def test_open_faucet_requests_are_answered_during_a_save(kit):
    with kit.events() as events, contextlib.ExitStack() as stack:
        callers = [stack.enter_context(contextlib.closing(kit.explorer.connect())) for _ in range(12)]
        for caller in callers:
            caller.request("POST", "/faucet", json.dumps({"address": PAYEE, "amount": 5_000}), {"Content-Type": "application/json"})
        events.next()
        kit.save_snapshot("busy")
        assert len({json.load(caller.getresponse())["txid"] for caller in callers}) == 12


def test_rpc_calls_that_mine_wait_for_a_save(kit):
    rpc, height = kit.endpoints["rpc"], kit.explorer.height()
    login = base64.b64encode(f"{rpc['user']}:{rpc['password']}".encode()).decode()
    batch = [{"id": number, "method": "generatetoaddress", "params": [1, PAYEE]} for number in range(6)]
    with kit.events() as events, contextlib.closing(Service(rpc["url"]).connect()) as caller:
        caller.request("POST", "/", json.dumps(batch), {"Authorization": f"Basic {login}"})
        events.next("block_connected")
        kit.save_snapshot("busy")
        assert [reply["error"] for reply in json.load(caller.getresponse())] == [None] * 6
    assert kit.explorer.height() == height + 6


@pytest.mark.parametrize("engine", ["pow", "pos", "raft"])
def test_only_the_users_files_outlast_a_revert_and_a_deletion(tmp_path, engine):
    data = tmp_path / "data"
    own = ["nodes/1/node.sqlite.bak", "nodes/4/a.md", "validators/1/a.md", "lightning/1/a.md", "wallet/wallets/a.py", "wallet/seeded/a.py"]

    def write(text):
        for name in own:
            (data / name).parent.mkdir(parents=True, exist_ok=True)
            (data / name).write_text(text)

    write("first")
    with Network.up(tmp_path, "--test", "--no-ephemeral", "--engine", engine, "--wallet", "shop=1btc") as network:
        network.save_snapshot("start")
        network.add_node()
        write("edited")
        network.revert("start")
        assert len(network.nodes()) == 3
        network.create_wallet("hot", 10_000).pay(PAYEE, 5_000)
        own.append("clock")
        (data / "clock").write_text("edited")
        with pytest.raises(ControlError, match="name-taken"):
            network.revert("start")
        network.down(delete=True)
    left = {str(path.relative_to(data)): path.read_bytes() for path in data.rglob("*") if path.is_file()}
    assert left == dict.fromkeys(own, b"edited")


@pytest.mark.ci_engines("pos", "paxos")
@pytest.mark.parametrize("engine", ["pow", "pos", "dpos", "bft", "raft", "paxos"])
def test_steps_of_several_callers_add_up(tmp_path, engine):
    with Network.up(tmp_path, "--test", "--engine", engine) as network, concurrent.futures.ThreadPoolExecutor(8) as pool:
        height, unix = network.explorer.height(), network.time().unix
        mined = [pool.submit(network.mine, 2) for _ in range(2)]
        mined += [pool.submit(lambda: json.loads(synod(tmp_path, "mine", "2", "--json").stdout)["data"]["blocks"]) for _ in range(2)]
        others = [pool.submit(network.save_snapshot, "between"), *(pool.submit(network.advance_time, 600) for _ in range(3))]
        assert len({block for step in mined for block in step.result()}) == 8
        assert all(step.result() for step in others)
        assert network.explorer.height() == height + 8
        assert network.time().unix >= unix + 1800


def test_a_step_runs_to_its_end_when_its_caller_disconnects(tmp_path):
    with Network.up(tmp_path, "--test", "--engine", "pos", "--nodes", "1") as network, network.events() as events:
        height, token = network.explorer.height(), network.endpoints["control"]["token"]
        with contextlib.closing(service(network, "control").connect()) as caller:
            headers = {"Authorization": f"Bearer {token}", "Content-Type": "application/json"}
            caller.request("POST", "/control/v1/mine", '{"blocks": 20}', headers)
            events.next("block_connected")
        network.mine()
        assert network.explorer.height() == height + 21


def test_a_refused_reorg_leaves_the_chain(tmp_path):
    with Network.up(tmp_path, "--test", "--engine", "dpos", "--nodes", "1", "--seed", "a") as network:
        tip, codes = network.mine(10)[-1], set()
        for depth in [2, 2, 3] * 4:
            try:
                tip = network.reorg(depth).blocks[-1]
            except ControlError as error:
                codes.add(error.code)
            assert network.wait().hash == tip
        assert codes == {"locked"}
        network.mine()


def test_mining_without_a_validator_is_refused_before_the_clock_moves(tmp_path):
    with Network.up(tmp_path, "--test", "--engine", "pos", "--nodes", "2", "--validators", "1") as network:
        network.part(["node-1"])
        before = network.time()
        with pytest.raises(ControlError, match="no validator is on this side"):
            network.mine(node="node-2")
        assert network.time() == before


def test_a_query_in_place_of_the_body_is_refused_and_both_faucets_take_both_fields(kit):
    for name, path in [("control", "/control/v1/mine"), ("miner", "/v1/mine")]:
        with pytest.raises(ControlError, match="the field `blocks` of the JSON body"):
            service(kit, name).call("POST", path + "?blocks=5")
    for name, path in [("explorer", "/faucet"), ("control", "/control/v1/faucet")]:
        for field in ["amount", "amount_sat"]:
            service(kit, name).call("POST", path, {"address": PAYEE, field: 5_000})
    assert kit.explorer.address(PAYEE)["mempool_stats"]["funded_txo_sum"] == 20_000


def test_stop_works_while_a_child_process_holds_the_input(kit):
    with subprocess.Popen(["cat"], stdin=subprocess.PIPE, pass_fds=[kit._process.stdin.fileno()]):
        kit.stop()


@pytest.mark.usefixtures("kit")
def test_the_command_line_points_to_down_and_reads_a_wallet_of_the_network(tmp_path):
    assert "'down'" in synod(tmp_path, "stop").stderr
    assert "spendable" in synod(tmp_path, "wallet", "-w", "shop", "balance").stdout
