"""The work behind a payment through the wallet service, counted from the system calls of `synod up`."""

import collections
import re
import shutil

import pytest

from network import SOMEBODY, Network, bearer, post

PAYMENTS = 20


class TracedNetwork(Network):
    def start(self):
        self.trace = self.folder / "trace"
        calls = "trace=connect,fsync,fdatasync,writev,sendto"
        self.arguments = ["strace", "-Dfy", "-s500", "--seccomp-bpf", "-e", calls, "-o", str(self.trace), *self.arguments]
        super().start()


@pytest.mark.skipif(not shutil.which("strace"), reason="strace is not installed")
@pytest.mark.parametrize(("options", "max_requests"), [({"fee_rate_sat_vb": 2}, 4), ({}, 6)])
def test_requests_connections_and_fsyncs_per_payment(tmp_path, options, max_requests):
    network = TracedNetwork(tmp_path, "--preset", "regtest", "--nodes", "1", "--mine", "manual", "--wallet", "shop=10btc")
    try:
        url = f"{network.endpoints['wallet']['url']}/v1/wallets/shop/payments"
        token = bearer((tmp_path / "data" / "control.token").read_text().strip())

        def pay(order):
            body = {"recipients": [{"address": SOMEBODY, "amount_sat": 1000}], "label": order, **options}
            response = post(url, body, headers={**token, "Idempotency-Key": order, "X-Request-Id": order})
            assert response.status == 201, response.text

        # The first payments open the connections and query the next change scripts.
        for number in range(3):
            pay(f"warm-up-{number}")
        start = network.trace.stat().st_size
        for number in range(PAYMENTS):
            pay(f"order-{number}")
        trace = network.trace.read_text()[start:]
    finally:
        assert network.stop() == 0

    sent = re.findall(r'"((?:GET|POST) /[^ ?"]*)(.*)', trace)
    # Background requests depend on the elapsed time; they lack the request id of a payment.
    requests = collections.Counter(route for route, headers in sent if "x-request-id: order-" in headers)
    connections = trace.count(" connect(")
    fsyncs = len(re.findall(r" f(?:data)?sync\(", trace))
    print(f"{PAYMENTS} payments: {len(sent)} requests, {connections} connections, {fsyncs} fsyncs; in the foreground: {requests}")
    assert requests["POST /tx"] == PAYMENTS
    # The sync, the fee estimate and the broadcast each go to the explorer, and from there to the node.
    assert requests.total() <= max_requests * PAYMENTS, requests
    # Rounding down leaves room for background work, such as checkpoints.
    assert connections // PAYMENTS == 0
    assert fsyncs // PAYMENTS == 2
    assert requests["POST /scripthashes/sync"] == 0, "this query grows with the wallet's history"


@pytest.mark.skipif(not shutil.which("strace"), reason="strace is not installed")
def test_control_steps_reuse_connections_also_after_a_snapshot(tmp_path):
    network = TracedNetwork(tmp_path, "--preset", "regtest", "--nodes", "1", "--mine", "manual")
    try:
        token = bearer((tmp_path / "data" / "control.token").read_text().strip())

        def step(path, body):
            response = post(f"{network.endpoints['control']['url']}/control/v1/{path}", body, headers=token)
            assert response.status in (200, 201), response.text

        payment = {"address": SOMEBODY, "amount_sat": 1000}
        step("faucet", payment)
        step("snapshots", {"name": "start"})
        step("faucet", payment)
        start = network.trace.stat().st_size
        for _ in range(PAYMENTS):
            step("faucet", payment)
        trace = network.trace.read_text()[start:]
    finally:
        assert network.stop() == 0

    # Rounding down leaves room for background work.
    assert len(re.findall(r" connect\(.*AF_INET", trace)) // PAYMENTS == 0
