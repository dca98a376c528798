"""Services work again, without a restart, when a full disk has space again."""

import resource
import sys

import pytest

from network import SOMEBODY, Network, bearer, get, post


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
