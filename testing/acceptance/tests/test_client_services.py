"""Wallets, explorer, events and test steps through the Python client, its generated types, and examples/shop."""

import json
import pathlib
import shutil
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor, wait

import pytest
from synod_client import ControlError, Network
from synod_client.service import Service

from network import PATIENCE_S, ROOT, SOMEBODY


def run(*command, cwd):
    done = subprocess.run(command, cwd=cwd, capture_output=True, text=True, timeout=10 * PATIENCE_S)
    assert done.returncode == 0, done.stdout[-6000:] + done.stderr[-2000:]
    return done.stdout


@pytest.mark.ci_engines("dpos", "bft")
@pytest.mark.parametrize(("engine", "tests"), [("pow", 14), ("pos", 11), ("dpos", 11), ("bft", 10), ("raft", 10), ("paxos", 10)])
def test_the_example_shop_passes_under_every_engine(engine, tests):
    output = run(sys.executable, "-m", "pytest", "-q", "-p", "no:cacheprovider", "-k", f"[{engine}", cwd=ROOT / "examples" / "shop")
    # Nine tests under six engines, two under three, one under pos and dpos, and four under pow.
    assert f"{tests} passed, {66 - tests} deselected" in output


@pytest.mark.skipif(shutil.which("npm") is None, reason="Node.js is not installed")
def test_the_generated_types_are_up_to_date(tmp_path):
    shutil.copytree(ROOT / "clients", tmp_path / "clients")
    for folder in "openapi", "testing":
        (tmp_path / folder).symlink_to(ROOT / folder)
    run(sys.executable, "clients/generate.py", cwd=tmp_path)
    for generated in [tmp_path / "clients/python/synod_client/types.py", *tmp_path.glob("clients/js/types/*")]:
        name = generated.relative_to(tmp_path)
        assert generated.read_text() == (ROOT / name).read_text(), f"{name} is outdated; run clients/generate.py"


@pytest.fixture
def synod_options():
    return ["--nodes", "1"]


@pytest.mark.synod("--wallet", "alice=1btc")
def test_a_payment_is_followed_through_wallets_explorer_and_events(synod_network):
    network, explorer = synod_network, synod_network.explorer
    assert len(network.nodes()) == 1
    alice, bob = network.wallet("alice"), network.create_wallet("bob", 30_000)
    assert [coin["amount_sat"] for coin in bob.coins()] == [30_000]
    address, height = bob.new_address("rent & more"), explorer.height()

    with bob.events() as of_bob, explorer.events() as of_explorer, network.events() as of_node:
        txid = alice.pay(address, 50_000, fee_rate=5)
        assert of_bob.next("payment")["payment"]["label"] == "rent & more"
        # The options did not turn on automatic mining.
        assert (explorer.mempool()["count"], explorer.height()) == (1, height)
        [block] = network.mine()
        assert of_bob.next("confirmed")["payment"] == bob.payment(txid)
        assert of_explorer.next("tip")["hash"] == of_node.next("block_connected")["hash"] == block
        with pytest.raises(TimeoutError, match="reorg"):
            of_explorer.next("reorg", timeout_s=0.1)

    assert explorer.block(block)["height"] == height + 1
    assert [(coin["txid"], coin["value"]) for coin in explorer.utxos(address)] == [(txid, 50_000)]
    assert explorer.address(address)["chain_stats"]["funded_txo_sum"] == 50_000
    assert alice.balance()["total_sat"] == 100_000_000 - 50_000 - explorer.transaction(txid)["fee"]

    mistake = alice.pay(SOMEBODY, 9000)
    cancellation = alice.cancel(mistake)
    assert alice.payment(mistake)["replaced_by"] == cancellation
    assert explorer.broadcast(explorer.call("GET", f"/api/tx/{cancellation}/hex")) == cancellation
    with pytest.raises(ControlError) as refusal:
        network.wallet("no/such?wallet").balance()
    assert refusal.value.status in (404, 422)

    network.set_fees(12)
    assert explorer.fee_estimates()[6] == 12
    with explorer.inbox() as inbox:
        [block] = network.mine()
        assert inbox.next("block.connected").data["block_hash"] == block
        [webhook] = explorer.webhooks()
        assert [it["payload"]["type"] for it in explorer.deliveries(webhook["id"])] == ["block.connected"]
    assert explorer.webhooks() == []


@pytest.mark.synod("--engine", "pos", "--validators", "1", "--wallet", "alice=100btc")
def test_a_wallet_delegates_and_unbonds(synod_network):
    alice = synod_network.wallet("alice")
    [validator] = synod_network.explorer.call("GET", "/v1/validators")["validators"]
    amount = alice.stake()["terms"]["min_delegation_sat"]
    alice.delegate(validator["delegate"], amount)
    synod_network.mine()
    assert alice.stake()["bonded_sat"] == amount
    alice.unbond(validator["delegate"])
    synod_network.mine()
    assert [output["kind"] for output in alice.stake()["stake"]] == ["unbonding"]


def test_down_deletes_a_durable_network(tmp_path: pathlib.Path):
    with Network.up(tmp_path, "--test", "--no-ephemeral", "--nodes", "1") as network:
        assert (tmp_path / "data" / "network.toml").exists()
        network.down(delete=True)
    assert not (tmp_path / "data").exists()


@pytest.mark.synod("--wallet", "alice=1btc", "--wallet", "bob=1btc")
def test_records_are_written_read_and_watched(synod_network):
    network, explorer = synod_network, synod_network.explorer
    alice, bob = network.wallet("alice"), network.wallet("bob")
    alice.create_store("registry", [bob.writer()])
    network.mine()
    version = bob.write_records("registry", {"a&b": "1", "a/c": "2", "other": "3"})["version"]
    network.mine()
    position = explorer.watch_records("registry")["position"]

    alice.write_records("registry", {"a&b": None}, expect={"a&b": version}, wait="pending")
    with pytest.raises(ControlError, match="record-conflict"):
        bob.write_records("registry", {"other": "4"}, expect={"other": None})
    assert explorer.record("registry", "a&b") is None
    assert explorer.record("registry", "a&b", consistency="confirmed")["value"] == "1"
    assert [record["key"] for record in explorer.records("registry", "a")] == ["a/c"]
    assert [record["value"] for record in explorer.record_history("registry", "a&b")] == [None, "1"]

    with pytest.raises(ControlError, match="record-conflict"):
        alice.set_writers("registry", [], if_version=version)
    alice.set_writers("registry", [])
    network.mine()
    assert explorer.store("registry")["writers"] == []
    assert [record["key"] for record in explorer.watch_records("registry", after=position)["changes"]] == ["a&b"]


@pytest.mark.synod("--wallet", "alice=1btc", "--wallet", "bob=1btc")
def test_a_writer_whose_records_stay_pending_is_removed_and_blocks_nobody(synod_network):
    network, explorer = synod_network, synod_network.explorer
    alice, bob = network.wallet("alice"), network.wallet("bob")
    alice.create_store("registry", [bob.writer()])
    network.mine()
    keys = [chr(0x100 + number) for number in range(1000)]
    for _ in range(20):
        bob.write_records("registry", dict.fromkeys(keys))
    assert explorer.call("GET", "/v1/stores/registry?pending=true")["has_more_pending"]

    with ThreadPoolExecutor() as pool:
        put = pool.submit(alice.write_records, "registry", {keys[0]: "kept"})
        assert not wait([put], timeout=0.5).done
        removal = alice.set_writers("registry", [], if_version=explorer.store("registry")["version"], force=True)
        assert explorer.store("registry")["writers"] == []
        node, raw = network.endpoints["nodes"][0], explorer.call("GET", f"/api/tx/{removal['version']}/hex")
        Service(node["url"], node["token"]).call("POST", "/dev/v1/blocks", {"payout_script": "51", "transactions": [raw]})
        put.result()
    network.mine()
    assert explorer.record("registry", keys[0], consistency="confirmed")["value"] == "kept"


@pytest.mark.synod("--wallet", "shop=1btc")
def test_payout_settings_that_are_left_out_keep_their_values(synod_network):
    shop = synod_network.wallet("shop")
    settings = {"paused": True, "batch_size": 7, "max_age_s": 99, "fee_rate_sat_vb": 2.5}
    for name, value in settings.items():
        shop.call("PUT", "/payout-queue", {name: value})
    assert shop.call("PUT", "/payout-queue?reconciled=true")["settings"] == settings


@pytest.mark.synod("--wallet", "shop=1btc")
def test_an_early_payout_retry_has_its_own_error_code(synod_network):
    shop = synod_network.wallet("shop")
    shop.configure_payouts(paused=True)
    payout = shop.create_payout(SOMEBODY, 20_000)["id"]
    shop.cancel(shop.flush_payouts()["payment"]["txid"])
    with pytest.raises(ControlError) as refused:
        shop.retry_payout(payout)
    assert (refused.value.status, refused.value.code) == (503, "payment-undecided")


@pytest.mark.synod("--wallet", "shop=1btc")
def test_payouts_are_paid_in_a_batch_which_a_wallet_webhook_reports(synod_network):
    shop = synod_network.wallet("shop")
    shop.configure_payouts(paused=True, fee_rate=2)
    assert shop.configure_payouts(fee_rate="estimate")["settings"]["fee_rate_sat_vb"] is None
    assert shop.configure_payouts(fee_rate=3)["settings"]["paused"]
    kept = shop.create_payout(SOMEBODY, 20_000, idempotency_key="a&b")["id"]
    shop.cancel_payout(shop.create_payout(SOMEBODY, 30_000)["id"])
    assert shop.payout_queue()["queued_sat"] == 20_000
    with shop.inbox() as inbox:
        payment_id = shop.flush_payouts()["payment"]["payment_id"]
        seen = inbox.next("payment.seen")
        synod_network.double_spend(payment_id)
        synod_network.mine(6)
        assert shop.payouts(state="failed", request_id="a&b") == [shop.payout(kept)]
        txid = shop.retry_payout(kept)["payment"]["txid"]
        assert [payment["txid"] for payment in shop.payments(payment_id=payment_id)] == [txid, payment_id]
        while (message := inbox.next("payment.seen")).data["txid"] != txid:
            pass
        assert message.data["payment"]["payment_id"] == payment_id
        [webhook] = shop.webhooks()
        shop.resend_delivery(webhook["id"], json.loads(seen.body)["sequence"])
        assert inbox.next("payment.seen").body == seen.body
    assert shop.webhooks() == []


@pytest.mark.parametrize("timeout_s", [0, 0.1])
def test_an_event_stream_goes_on_after_a_timeout(synod_network, timeout_s):
    with synod_network.events() as events:
        for _ in range(2):
            with pytest.raises(TimeoutError):
                events.next("block_connected", timeout_s=timeout_s)
            for block in synod_network.mine(2):
                assert events.next("block_connected")["hash"] == block
