"""The changelog's upgrade steps under each engine, on separate processes and the real clock: wallets, explorers, and then nodes.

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

MACHINES = {"pow": 3, "pos": 4, "dpos": 4, "bft": 4, "raft": 3, "paxos": 3}
MEMBER_ENGINES = ["bft", "raft", "paxos"]
STAKE_OPTIONS = {"pos": ["--validators=4", "--slot-time=1s", "--epoch-slots=4"], "dpos": ["--validators=4", "--slot-time=1s"]}
AMOUNT_SAT = 10_000


class Service:
    """A program that keeps its address and data, and starts from the current `SYNOD_BIN`."""

    def __init__(self, stack, name, data, *options, port=None):
        address = f"127.0.0.1:{port or free_port()}"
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
    """Machines with a node each and its validator or miner, an explorer and a wallet service."""

    def __init__(self, folder, stack, engine):
        data, self.engine, self.paid = folder / "data", engine, {}
        network = Network(folder, f"--engine={engine}", f"--nodes={MACHINES[engine]}", *STAKE_OPTIONS.get(engine, []), "--mine=manual")
        try:
            owner = Person(folder, network)
            owner.hot("create", "shop", "--yes")
            network.faucet(owner.json("address", "new")["address"], 100 * AMOUNT_SAT)
            network.control.mine(1)
        finally:
            assert network.stop() == 0
        ports, self.nodes = [free_port() for _ in range(MACHINES[engine])], []
        for at, port in enumerate(ports, 1):
            options = ["--network", data / "network.toml", *(f"--peer=http://127.0.0.1:{it}" for it in ports if it != port)]
            options += ["--payout", SOMEBODY] if engine in MEMBER_ENGINES else []
            self.nodes.append(Service(stack, "node", data / f"nodes/{at}", "run", "--allow-private", *options, port=port))
        self.machines = [[node, *self.start_producers(stack, data, at, node)] for at, node in enumerate(self.nodes, 1)]
        self.explorer = Service(stack, "explorer", folder / "explorer", "--node", self.nodes[0].url, "--esplora-listen=127.0.0.1:0")
        options = ["--dir", folder / "hot", "--explorer", f"{self.explorer.url}/api", "--unlock", f"shop={folder / 'password'}"]
        self.wallet = Service(stack, "wallet", folder / "hot", "serve", *options)

    def start_producers(self, stack, data, at, node):
        options = ["--node", node.url, "--payout", SOMEBODY]
        if self.engine in STAKE_OPTIONS:
            options += ["--node-token-file", node.data / "token", "--passphrase-file", data / "validators/passphrase"]
            return [Service(stack, "validator", data / f"validators/{at}", "run", *options)]
        # In the middle, so that an old miner gets a payment from a new node, and an old node a block from a new miner.
        if self.engine == "pow" and at == 2:
            return [Service(stack, "miner", data.parent / "miner", "--policy=on-tx", "--threads=1", *options)]
        return []

    def pay(self, key):
        headers = bearer((self.wallet.data / "wallet.token").read_text().strip()) | {"Idempotency-Key": key}
        order = {"recipients": [{"address": SOMEBODY, "amount_sat": AMOUNT_SAT}]}
        response = post(f"{self.wallet.url}/v1/wallets/shop/payments", order, headers=headers)
        assert response.status in (200, 201, 202), response.text
        return response.json["txid"]

    def final_height(self, txid):
        """Returns the height of a payment once its block is final on every node; under pow, once it is in their chains."""
        status = self.explorer.get(f"/api/tx/{txid}/status")
        height = status["confirmed"] and status["block_height"]
        chains = [it.get("/v1/chain") for it in self.nodes]
        is_final = height and all((it if self.engine == "pow" else it["finalized"])["height"] >= height for it in chains)
        return is_final and all(it.get(f"/v1/blocks/at/{height}")["hash"] == status["block_hash"] for it in self.nodes) and height

    def check(self, step):
        wait_for("readiness", lambda: all(get(f"{it.url}/health/ready").status == 200 for it in (self.explorer, self.wallet)))
        self.paid[step] = self.pay(step)
        height = wait_for(f"a final payment after {step}", lambda: self.final_height(self.paid[step]))
        if self.engine in STAKE_OPTIONS:
            for node, validator in self.machines:
                assert node.get("/v1/evidence")["evidence"] == []
                assert [it["state"] for it in node.get("/v1/validators")["validators"]] == ["active"] * len(self.nodes)
                assert validator.get("/v1/status")["refused"] == 0
        elif self.engine in MEMBER_ENGINES:
            for node in self.nodes:
                assert [it["contradictions"] for it in node.get("/v1/members")["members"]] == [0] * len(self.nodes)
        print(f"{self.engine}, {step}: the payment is {'confirmed' if self.engine == 'pow' else 'final'} in block {height}")

    def wait_until_healthy(self, node, producer=None):
        doctor = [program("synod"), "doctor", "--node", node.url]
        if self.engine in STAKE_OPTIONS:
            # Under dpos, a block is the vote.
            wait_for("a vote", lambda: producer.get("/v1/status")["voted" if self.engine == "pos" else "sealed"])
            doctor += ["--validator", producer.url]
        elif self.engine in MEMBER_ENGINES:
            wait_for("all members", lambda: all(it["role"] != "silent" for it in node.get("/v1/members")["members"]))
        wait_for("the doctor's ok", lambda: subprocess.run(doctor, capture_output=True, timeout=PATIENCE_S).returncode == 0)


def restart(*services):
    for service in reversed(services):
        service.stop()
    for service in services:
        service.start()


@pytest.mark.parametrize("engine", MACHINES)
def test_a_payment_becomes_final_after_each_step_of_an_upgrade(tmp_path, monkeypatch, engine):
    with contextlib.ExitStack() as stack:
        with monkeypatch.context() as earlier:
            earlier.setenv("SYNOD_BIN", os.environ["SYNOD_EARLIER_BIN"])
            site = Site(tmp_path, stack, engine)
        site.check("start")
        for service in (site.wallet, site.explorer):
            restart(service)
            site.check(service.name)
        for at, machine in enumerate(site.machines, 1):
            restart(*machine)
            site.wait_until_healthy(*machine)
            site.check(f"machine-{at}")
        assert {key: site.pay(key) for key in site.paid} == site.paid
        assert all(site.final_height(txid) for txid in site.paid.values())
        if engine in STAKE_OPTIONS:
            wait_for("a block of each upgraded validator", lambda: all(it.get("/v1/status")["sealed"] for _, it in site.machines))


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
