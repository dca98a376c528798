"""The standby machine of docs/wallet-restore.md, on a model of a replicated volume. test_exchange_features.py takes its steps at random."""

import contextlib

import pytest
from synod_client import ControlError, Network, Wallet

from exchange.deployment import Service as Program
from network import get, wait_for
from replicated_volume import ReplicatedVolume
from test_requests import Shop, refusal


def test_the_model_keeps_only_synced_data_and_synced_entries(tmp_path):
    volume, files = ReplicatedVolume(tmp_path, "files"), tmp_path / "files"
    files.mkdir()
    for name in "changed", "deleted", "renamed", "unsynced":
        (files / name).write_text("old")
    volume.sync(tmp_path, files, files / "changed", files / "deleted", files / "renamed")
    inodes = {it: it.stat().st_ino for it in (files, *files.iterdir())}
    (files / "changed").write_text("new")
    (files / "deleted").unlink()
    (files / "renamed").rename(files / "moved")
    (files / "directory").mkdir()
    (files / "unlisted").write_text("new")
    volume.sync(files / "directory", files / "unlisted")
    for _ in range(2):
        volume.fail_over()
        assert {it.name: it.read_text() for it in files.iterdir()} == {"changed": "old", "deleted": "old", "renamed": "old", "unsynced": ""}
        assert {it: it.stat().st_ino for it in inodes} == inodes


@pytest.fixture
def shop(tmp_path):
    (tmp_path / "net").mkdir()
    with Network.up(tmp_path / "net", "--test", "--nodes", "1") as network:
        shop = Shop(network, tmp_path)
        shop.volume = ReplicatedVolume(tmp_path, shop.files.name, shop.program.data.name)
        shop.program.environment |= shop.volume.variables
        try:
            shop.create(has_keystore=True)
            yield shop
        finally:
            shop.program.kill()


def fail_over(shop):
    shop.program.kill()
    shop.volume.fail_over()
    shop.program.start(*shop.unlock_options)


def test_a_failover_keeps_what_the_service_has_acknowledged(shop):
    wallet, paid = shop.wallet, shop.post("/payments", "paid")
    queued, refunded = (shop.post("/payouts", key, 60_000)["id"] for key in ("queued", "refunded"))
    wallet.cancel_payout(refunded)
    index, events = wallet.call("POST", "/addresses", {})["index"], wallet.account_events()
    valid, revoked = (wallet.call("POST", "/tokens", {"scope": "spend"}) for _ in range(2))
    wallet.call("DELETE", f"/tokens/{revoked['id']}")
    fail_over(shop)
    assert "restored" not in wallet.payout_queue()
    assert shop.post("/payments", "paid")["txid"] == paid["txid"]
    assert {it["id"]: it["state"] for it in wallet.payouts()} == {queued: "queued", refunded: "cancelled"}
    assert wallet.call("POST", "/addresses", {})["index"] == index + 1
    assert wallet.account_events()[: len(events)] == events
    assert refusal(Wallet(shop.program.url, revoked["token"], "shop").balance) == "unauthorized"
    Wallet(shop.program.url, valid["token"], "shop").flush_payouts()
    assert shop.paid() == [50_000, 60_000]

    # The first key of a finalization makes a new directory, and nothing else is synced after it.
    body = {"psbt": wallet.call("POST", "/psbts/sign", {"psbt": shop.post("/psbts", "draft", 70_000)["psbt"]})["psbt"]}
    shop.service.call("POST", "/v1/psbts/finalize", body, "key")
    fail_over(shop)
    assert refusal(shop.service.call, "POST", "/v1/psbts/finalize", body | {"broadcast": True}, "key") == "request-id-taken"
    assert not wallet.payout_queue().get("unexplained_spends")


@pytest.mark.parametrize("has_keystore", [True, False], ids=["keystore", "test-wallet"])
def test_a_final_deposit_stays_while_the_node_of_the_standby_lags_and_goes_with_a_revert(tmp_path, has_keystore):
    def tip(url):
        return get(f"{url}/blocks/tip/hash").text

    def restart(explorer):
        shop.program.kill()
        shop.program.environment["SYNOD_EXPLORER"] = explorer
        shop.program.launch()
        wait_for("the service", lambda: get(f"{shop.program.url}/health/live").status == 200)

    (tmp_path / "net").mkdir()
    with contextlib.ExitStack() as cleanup:
        network = cleanup.enter_context(Network.up(tmp_path / "net", "--engine", "raft", "--nodes", "3", "--mine", "manual"))
        shop, api = Shop(network, tmp_path), network.endpoints["explorer"]["api"]
        standby = Program(tmp_path, {}, "synod-explorer", "--node", network.endpoints["nodes"][2]["url"], "--esplora-listen", "127.0.0.1:0")
        for program in shop.program, standby:
            cleanup.callback(program.kill)
        standby.start()
        shop.create(has_keystore)
        network.save_snapshot("funded")
        wait_for("the standby's explorer", lambda: tip(f"{standby.url}/api") == tip(api))
        network.part(["node-1", "node-2"], ["node-3"])
        network.faucet(shop.wallet.new_address(), 700_000)
        network.mine()
        last = shop.wallet.account_events()[-1]
        assert (last["type"], last["deposit"]["amount_sat"], last["deposit"]["final"]) == ("deposit.settled", 700_000, True)

        restart(f"{standby.url}/api")
        with pytest.raises(ControlError) as refused:
            shop.wallet.account_events(last["id"])
        assert (refused.value.status, refused.value.code) == (503, "explorer-behind") and "/rescan" in refused.value.hint
        wait_for("the check", lambda: "has a final block" in get(f"{shop.program.url}/health/ready").json["checks"].get("sync", ""))
        assert "which the wallet knows to be final" in shop.program.log.read_text()

        network.heal()
        wait_for("the wallet", lambda: tip(f"{standby.url}/api") == tip(api) and shop.program.is_ready())
        assert shop.wallet.account_events(last["id"]) == []

        restart(api)
        network.revert("funded")
        assert [it["type"] for it in shop.wallet.account_events(last["id"])] == ["deposit.dropped"]
