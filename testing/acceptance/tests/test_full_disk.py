"""Services work again, without a restart, when a full disk has space again."""

import resource
import sys

import pytest
from synod_client import WALLET_PASSPHRASE, ControlError, Wallet

from network import SOMEBODY, Network, Process, bearer, free_port, get, post, program, wait_for


class LimitedNetwork(Network):
    """Past the limit on file sizes its writes fail, where by default a signal would end it."""

    def start(self):
        self.arguments = ["sh", "-c", 'trap "" XFSZ; exec "$@"', "sh", *self.arguments]
        super().start()

    def limit_files(self, size):
        resource.prlimit(self.process.child.pid, resource.RLIMIT_FSIZE, (size, resource.RLIM_INFINITY))


@pytest.mark.skipif(sys.platform != "linux", reason="only Linux changes the limits of a running process")
def test_a_payment_that_could_not_be_stored_is_made_once_by_its_retry(tmp_path):
    network = LimitedNetwork(tmp_path, "--preset", "regtest", "--nodes", "1", "--mine", "manual", "--wallet", "shop=1btc")
    try:
        wallet = network.endpoints["wallet"]

        def pay():
            body = {"recipients": [{"address": SOMEBODY, "amount_sat": 1000}]}
            headers = {**bearer(wallet["token"]), "Idempotency-Key": "order"}
            return post(f"{wallet['url']}/v1/wallets/shop/payments", body, headers=headers)

        def mempool():
            return get(f"{network.endpoints['explorer']['url']}/api/mempool/txids").json

        # Enough for the log, and less than the write-ahead log has already.
        network.limit_files(16_384)
        assert pay().status == 500
        assert mempool() == []
        network.limit_files(resource.RLIM_INFINITY)
        paid = pay()
        assert paid.status == 201, paid.text
        assert mempool() == [paid.json["txid"]]
    finally:
        assert network.stop() == 0


@pytest.mark.skipif(sys.platform != "linux", reason="only Linux changes the limits of a running process")
def test_a_request_takes_effect_once_wherever_the_disk_fills_up(tmp_path, request):
    network = Network(tmp_path, "--test", "--nodes", "1")
    request.addfinalizer(network.stop)
    address, passphrase = f"127.0.0.1:{free_port()}", {"passphrase": WALLET_PASSPHRASE}
    serve = [program("synod-wallet"), "serve", "--listen", address, "--data", tmp_path / "service"]
    environment = {"SYNOD_WALLET_DIR": str(tmp_path / "own"), "SYNOD_EXPLORER": network.api}
    service = Process(["sh", "-c", 'trap "" XFSZ; exec "$@"', "sh", *serve], tmp_path / "service.log", environment)
    request.addfinalizer(service.stop)
    wait_for("the wallet service", lambda: get(f"http://{address}/health/ready").status == 200)
    token = (tmp_path / "service/wallet.token").read_text().strip()
    assert post(f"http://{address}/v1/wallets", {"name": "shop", **passphrase}, headers=bearer(token)).status == 201
    wallet = Wallet(f"http://{address}", token, "shop")

    def squeeze(method, path, body=None, file="shop.sqlite-wal"):
        """Repeats a request with space for one more page each time, so that each of its commits fails."""
        file = tmp_path / "own" / file
        size = file.stat().st_size if file.exists() else 0
        for pages in range(1000):
            resource.prlimit(service.child.pid, resource.RLIMIT_FSIZE, (size + 4096 * pages, resource.RLIM_INFINITY))
            try:
                response = wallet.call(method, path, body, path)
                assert pages > 0
                return response
            except ControlError as error:
                assert error.status == 500
            finally:
                resource.prlimit(service.child.pid, resource.RLIMIT_FSIZE, (resource.RLIM_INFINITY,) * 2)
        raise AssertionError(f"{path} never succeeded")

    issued = squeeze("POST", "/addresses", {"label": "alice"})
    assert (issued["index"], [it["label"] for it in wallet.items("/addresses")]) == (1, [None, "alice"])
    for _ in range(3):
        network.faucet(issued["address"], 1_000_000)
    network.control.mine()
    assert [event["type"] for event in squeeze("GET", "/account-events")["items"]] == ["deposit.confirmed"] * 3
    recipient = {"address": SOMEBODY, "amount_sat": 50_000}
    assert [squeeze("POST", "/psbts", {"recipients": [recipient]})["txid"]] == [it["txid"] for it in wallet.payments(state="draft")]
    assert [squeeze("POST", "/tokens", {"scope": "read"}, "shop.tokens.json")["id"]] == [it["id"] for it in wallet.items("/tokens")]
    wallet.configure_payouts(paused=True, batch_size=1)
    first = squeeze("POST", "/payouts", recipient)["id"]
    wallet.create_payout(**recipient)
    backup = wallet.call("POST", "/backup", passphrase)["backup"]
    assert squeeze("POST", "/payout-queue/flush")["payouts"] == [first]
    webhook = {"url": f"http://{address}/receiver", "topics": ["payment"]}
    assert [squeeze("POST", "/webhooks", webhook)["id"]] == [it["id"] for it in wallet.webhooks()]
    wallet.call("DELETE", "?confirmed=true")
    wallet.call("POST", "/restore", {"backup": backup, **passphrase})
    wallet.new_address(min_index=10)
    drafts = [it["txid"] for it in wallet.payments(state="draft")]
    answers = {"approve_payouts": [it["id"] for it in wallet.payouts()], "approve_payments": drafts}
    squeeze("PUT", "/reconciliation", answers | {"waive_move": True})
    squeeze("PUT", "/payout-queue?reconciled=true")
    assert [payout["state"] for payout in wallet.payouts()] == ["queued", "pending"]
