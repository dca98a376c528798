"""The changelog's upgrade steps under pos, on separate processes and the real clock, and an upgrade in the wrong order.

`SYNOD_EARLIER_BIN=DIR` names the programs of the last release. With `-s` the test prints its steps."""

import contextlib
import os
import signal
import subprocess

import pytest
from bitcoin.core import COIN, COutPoint, CTransaction, CTxIn, CTxInWitness, CTxOut, CTxWitness, lx
from bitcoin.core.script import OP_TRUE, CScript, CScriptWitness
from bitcoin.segwit_addr import encode
from bitcoinrpc.authproxy import JSONRPCException
from network import PATIENCE_S, SOMEBODY, Network, Node, Person, Process, bearer, free_port, get, post, program, wait_for
from test_rpc import ANYONE, proxy

pytestmark = pytest.mark.skipif("SYNOD_EARLIER_BIN" not in os.environ, reason="SYNOD_EARLIER_BIN is not set")

MACHINES = [1, 2, 3, 4]
AMOUNT_SAT = 10_000


class Service:
    """A program that keeps its address and data, and starts from the current `SYNOD_BIN`."""

    def __init__(self, stack, name, data, *options):
        address = f"127.0.0.1:{free_port()}"
        self.stack, self.name, self.data, self.url = stack, name, data, f"http://{address}"
        self.options = [*options, "--data", data, "--listen", address]
        self.start()

    def start(self):
        log = self.data.with_suffix(".log")
        self.process = Process([program(f"synod-{self.name}"), *self.options], log)
        self.stack.callback(self.process.kill)
        wait_for(self.name, lambda: self.process.child.poll() is not None or get(f"{self.url}/health/live").status == 200)
        assert self.process.child.poll() is None, log.read_text()

    def stop(self):
        assert self.process.stop(signal.SIGTERM) == 0

    def get(self, path):
        return get(self.url + path).json


class Site:
    """Four nodes with a validator each, an explorer and a wallet service."""

    def __init__(self, folder, stack):
        data, self.nodes, self.validators, self.paid = folder / "data", [], [], {}
        network = Network(folder, "--engine=pos", "--nodes=4", "--validators=4", "--slot-time=1s", "--epoch-slots=4", "--mine=manual")
        try:
            owner = Person(folder, network)
            owner.hot("create", "shop", "--yes")
            network.faucet(owner.json("address", "new")["address"], 100 * AMOUNT_SAT)
            network.control.mine(1)
        finally:
            assert network.stop() == 0
        for at in MACHINES:
            options = ["--network", data / "network.toml", "--allow-private", *(f"--peer={it.url}" for it in self.nodes)]
            self.nodes.append(Service(stack, "node", data / f"nodes/{at}", "run", *options))
        for at, node in zip(MACHINES, self.nodes, strict=True):
            options = ["--node", node.url, "--node-token-file", node.data / "token", "--passphrase-file", data / "validators/passphrase"]
            self.validators.append(Service(stack, "validator", data / f"validators/{at}", "run", "--payout", SOMEBODY, *options))
        self.explorer = Service(stack, "explorer", folder / "explorer", "--node", self.nodes[0].url, "--esplora-listen=127.0.0.1:0")
        options = ["--dir", folder / "hot", "--explorer", f"{self.explorer.url}/api", "--unlock", f"shop={folder / 'password'}"]
        self.wallet = Service(stack, "wallet", folder / "hot", "serve", *options)

    def pay(self, key):
        headers = bearer((self.wallet.data / "wallet.token").read_text().strip()) | {"Idempotency-Key": key}
        order = {"recipients": [{"address": SOMEBODY, "amount_sat": AMOUNT_SAT}]}
        response = post(f"{self.wallet.url}/v1/wallets/shop/payments", order, headers=headers)
        assert response.status in (200, 201, 202), response.text
        return response.json["txid"]

    def final_height(self, txid):
        """Returns the height of a payment once its block is final on every node."""
        status = self.explorer.get(f"/api/tx/{txid}/status")
        height = status["confirmed"] and status["block_height"]
        is_final = height and all(it.get("/v1/chain")["finalized"]["height"] >= height for it in self.nodes)
        return is_final and all(it.get(f"/v1/blocks/at/{height}")["hash"] == status["block_hash"] for it in self.nodes) and height

    def check(self, step):
        wait_for("readiness", lambda: all(get(f"{it.url}/health/ready").status == 200 for it in (self.explorer, self.wallet)))
        self.paid[step] = self.pay(step)
        height = wait_for(f"a final payment after {step}", lambda: self.final_height(self.paid[step]))
        for node, validator in zip(self.nodes, self.validators, strict=True):
            assert node.get("/v1/evidence")["evidence"] == []
            assert [it["state"] for it in node.get("/v1/validators")["validators"]] == ["active"] * len(MACHINES)
            assert validator.get("/v1/status")["refused"] == 0
        print(f"{step}: the payment is final in block {height}")


def restart(*services):
    for service in reversed(services):
        service.stop()
    for service in services:
        service.start()


def wait_until_healthy(node, validator):
    wait_for("a vote", lambda: validator.get("/v1/status")["voted"])
    doctor = [program("synod"), "doctor", "--node", node.url, "--validator", validator.url]
    wait_for("the doctor's ok", lambda: subprocess.run(doctor, capture_output=True, timeout=PATIENCE_S).returncode == 0)


def test_a_payment_becomes_final_after_each_step_of_an_upgrade(tmp_path, monkeypatch):
    with contextlib.ExitStack() as stack:
        with monkeypatch.context() as earlier:
            earlier.setenv("SYNOD_BIN", os.environ["SYNOD_EARLIER_BIN"])
            site = Site(tmp_path, stack)
        site.check("start")
        for at, node, validator in zip(MACHINES, site.nodes, site.validators, strict=True):
            restart(node, validator)
            wait_until_healthy(node, validator)
            site.check(f"machine-{at}")
        for service in (site.explorer, site.wallet):
            restart(service)
            site.check(service.name)
        assert {key: site.pay(key) for key in site.paid} == site.paid
        assert all(site.final_height(txid) for txid in site.paid.values())
        wait_for("a block of each upgraded validator", lambda: all(it.get("/v1/status")["sealed"] for it in site.validators))


def test_json_rpc_that_is_upgraded_before_its_node_sends_no_fee_above_its_limit(tmp_path, monkeypatch):
    with contextlib.ExitStack() as stack:
        with monkeypatch.context() as earlier:
            earlier.setenv("SYNOD_BIN", os.environ["SYNOD_EARLIER_BIN"])
            node = Node(tmp_path / "node", "regtest", "--dev")
        stack.callback(node.kill)
        node.mine(101, encode("bcrt", 0, ANYONE[2:]))
        service = Service(stack, "rpc", tmp_path / "rpc", "--node", node.url)
        rpc = proxy(service.url, *(service.data / ".cookie").read_text().split(":"))
        [coinbase] = get(f"{node.url}/v1/blocks/at/1").json["transactions"]
        witness = CTxWitness([CTxInWitness(CScriptWitness([CScript([OP_TRUE])]))])
        without_change = CTransaction([CTxIn(COutPoint(lx(coinbase), 0))], [CTxOut(COIN, ANYONE)], witness=witness)
        with pytest.raises(JSONRPCException, match="Fee exceeds maximum"):
            rpc.sendrawtransaction(without_change.serialize().hex())
        assert rpc.getrawmempool() == []
