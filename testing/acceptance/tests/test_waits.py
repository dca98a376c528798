"""One stuck part stops nothing else: held wallets, suspended processes, and outputs that are closed or not read."""

import contextlib
import fcntl
import json
import os
import signal
import sqlite3
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor

import pytest
from synod_client import WALLET_PASSPHRASE

from machine_faults import Disk
from network import PATIENCE_S, ROOT, SOMEBODY, Network, Person, Process, bearer, free_port, get, post, program, request, wait_for

# Above the ten seconds for which one holder is waited for, with time for a pass of the service.
LIMIT_S = 45
PAYOUT = {"address": SOMEBODY, "amount_sat": 10_000}
PAYMENT = {"recipients": [PAYOUT]}
# What a command holds while it syncs, broadcasts, and stores a payout.
HOLDS = {"sync": (".sqlite.lock", "write"), "broadcast": (".records.lock",), "write": ("write",)}


class Service:
    """A wallet service with the funded wallets `shop` and `staff`."""

    def __init__(self, folder, network, variables=None):
        self.network, self.person = network, Person(folder, network, WALLET_PASSPHRASE)
        self.directory, self.log, self.address = folder / "hot", folder / "service.log", f"127.0.0.1:{free_port()}"
        self.start(variables=variables)
        for name in "shop", "staff":
            network.faucet(self.ok("POST", "", {"name": name, "passphrase": WALLET_PASSPHRASE})["first_address"], 1_000_000)
        network.control.mine()
        for name in "shop", "staff":
            assert self.ok("GET", f"/{name}/balance")["spendable_sat"] == 1_000_000

    def start(self, *options, variables=None):
        command = [program("synod-wallet"), "serve", "--listen", self.address, *options]
        self.process = Process(command, self.log, self.person.environment | (variables or {}))
        wait_for("the wallet service", self.is_ready, LIMIT_S)
        self.token = (self.directory / "wallet.token").read_text().strip()

    def is_ready(self):
        return get(f"http://{self.address}/health/ready", timeout=LIMIT_S).status == 200

    def send(self, method, path, body=None, key=None):
        headers = bearer(self.token) | ({"Idempotency-Key": key} if key else {})
        return request(method, f"http://{self.address}/v1/wallets{path}", body, headers, LIMIT_S)

    def ok(self, *arguments):
        response = self.send(*arguments)
        assert response.status < 300, response.text
        return response.json

    def gauge(self, name):
        lines = get(f"http://{self.address}/metrics").text.splitlines()
        return next((int(it.split()[1]) for it in lines if it.startswith(f"synod_wallet_{name} ")), None)

    def is_paid(self, name):
        return self.ok("GET", f"/{name}/payouts")["items"][0]["state"] == "pending"


def read_routes():
    """Lists the GET routes of a wallet that name nothing else, except the event stream."""
    paths = json.loads((ROOT / "openapi/wallet.json").read_text())["paths"]
    routes = [path.removeprefix("/v1/wallets/{name}") for path, it in paths.items() if "get" in it and path.count("{") == 1]
    return [it for it in routes if not it.startswith("/v1/") and it != "/events"]


@contextlib.contextmanager
def held(directory, name, *parts):
    """Holds a wallet as a suspended command does."""
    with contextlib.ExitStack() as stack:
        for part in parts:
            if part == "write":
                database = sqlite3.connect(directory / f"{name}.sqlite", PATIENCE_S)
                stack.enter_context(contextlib.closing(database)).execute("BEGIN IMMEDIATE")
            else:
                fcntl.flock(stack.enter_context((directory / f".{name}{part}").open("a")), fcntl.LOCK_EX)
        yield


@pytest.fixture(scope="module")
def network(tmp_path_factory):
    network = Network(tmp_path_factory.mktemp("network"), "--test", "--nodes", "1")
    yield network
    network.stop()


@pytest.fixture
def service(tmp_path, network):
    service = Service(tmp_path, network)
    yield service
    service.process.kill()


@pytest.mark.parametrize("hold", HOLDS)
def test_a_held_wallet_is_reported_and_read_while_the_others_pay(service, network, hold):
    service.ok("PUT", "/staff/payout-queue", {"max_age_s": 1})
    service.ok("PUT", "/shop/payout-queue", {"max_age_s": 3})
    service.ok("POST", "/shop/payouts", PAYOUT)
    with held(service.directory, "shop", *HOLDS[hold]):
        # The payout of `shop` becomes due, and waits for the lock.
        time.sleep(4)
        service.ok("POST", "/staff/payouts", PAYOUT)
        wait_for("the other wallet's payout", lambda: service.is_paid("staff"), 7)
        wait_for("the alert", lambda: service.gauge("held_wallets") == 1, LIMIT_S)
        assert service.gauge("payouts_queued") == 1
        assert "another process holds the wallet" in service.log.read_text()

        network.control.mine()
        refused = service.send("POST", "/shop/payments", PAYMENT, "order")
        assert (refused.status, refused.json["code"]) == (503, "wallet-held")
        assert service.ok("GET", "/shop/balance")["spendable_sat"] == 1_000_000
        assert service.send("GET", "").status == 200
        assert [it for it in read_routes() if service.send("GET", f"/shop{it}").status >= 500] == []
        assert not service.is_paid("shop") and service.is_ready()
    wait_for("the payout", lambda: service.is_paid("shop"), LIMIT_S)
    assert service.send("POST", "/shop/payments", PAYMENT, "order").status == 201
    wait_for("the end of the alert", lambda: service.gauge("held_wallets") == 0, LIMIT_S)


def test_a_closed_wallet_that_is_held_is_reported_and_delays_no_broadcast(service):
    service.person.hot("create", "idle")
    service.ok("GET", "")
    signed = service.ok("POST", "/staff/psbts/sign", {"psbt": service.ok("POST", "/staff/psbts", PAYMENT)["psbt"]})
    with held(service.directory, "shop", ".sqlite.lock"):
        body = {"psbt": signed["psbt"], "broadcast": True}
        assert request("POST", f"http://{service.address}/v1/psbts/finalize", body, bearer(service.token), 8).status == 200
    with held(service.directory, "idle", ".sqlite.lock"):
        assert service.send("GET", "/idle/balance").json["code"] == "wallet-held"
        wait_for("the alert", lambda: service.gauge("held_wallets") == 1, LIMIT_S)
    wait_for("the end of the alert", lambda: service.gauge("held_wallets") == 0, LIMIT_S)


def test_a_service_stops_and_starts_while_a_wallet_is_held(service, network, tmp_path):
    service.ok("PUT", "/shop/payout-queue", {"max_age_s": 3})
    service.ok("POST", "/shop/payouts", PAYOUT)
    with held(service.directory, "shop", ".sqlite.lock", ".wallet.lock"):
        network.control.mine()
        # The next sync waits for the lock.
        time.sleep(6)
        assert service.process.stop(signal.SIGTERM, 8) == 0
        service.start(*(f"--unlock={name}={tmp_path / 'password'}" for name in ("shop", "staff")))
        assert service.send("POST", "/staff/payments", PAYMENT).status == 201
        assert service.send("GET", "/shop/balance").json["code"] == "wallet-held"
        assert service.send("POST", "/shop/rename", {"name": "store"}).json["code"] == "wallet-in-use"
        wait_for("the alert", lambda: service.gauge("held_wallets") == 1, LIMIT_S)
        assert service.is_ready()
    wait_for("the payout", lambda: service.is_paid("shop"), LIMIT_S)


def test_a_network_restarts_while_its_wallets_are_held(tmp_path, request):
    network = Network(tmp_path, "--preset", "regtest", "--nodes", "1", "--mine", "manual", "--wallet", "shop=1btc")
    request.addfinalizer(lambda: network.process.kill())
    directory = tmp_path / "data/wallet/wallets"
    with ThreadPoolExecutor() as pool, held(directory, "shop", ".sqlite.lock"), held(directory, "faucet", ".sqlite.lock"):
        network.mine()
        assert network.process.stop(signal.SIGTERM, LIMIT_S) == 0
        pool.submit(network.start).result(LIMIT_S)
    wallet = network.endpoints["wallet"]
    assert post(f"{wallet['url']}/v1/wallets/shop/payments", PAYMENT, headers=bearer(wallet["token"])).status == 201
    network.faucet(SOMEBODY, 10_000)


def test_a_command_gives_up_on_a_held_wallet(tmp_path, network):
    person = Person(tmp_path, network)
    person.hot("create", "shop")
    with held(tmp_path / "hot", "shop", ".sqlite.lock", ".wallet.lock"), contextlib.ExitStack() as stack:
        lines = [[program("synod-wallet"), it, "--json"] for it in ("balance", "seed")]
        commands = [subprocess.Popen(it, env=person.environment, stdout=subprocess.PIPE, text=True) for it in lines]
        for command in commands:
            stack.callback(command.kill)
        for command in commands:
            assert '"wallet-held"' in command.communicate(timeout=LIMIT_S)[0]
            assert command.returncode == 8


def test_a_command_gives_up_on_a_suspended_network(tmp_path, request):
    network = Network(tmp_path, "--test", "--nodes", "1")
    request.addfinalizer(network.process.kill)
    network.process.child.send_signal(signal.SIGSTOP)
    done = subprocess.run([program("synod"), "mine", "--data", tmp_path / "data"], capture_output=True, text=True, timeout=LIMIT_S)
    assert done.returncode == 7 and "suspended" in done.stderr


def test_a_step_does_not_wait_for_an_explorer_that_keeps_its_chain(tmp_path, request):
    network = Network(tmp_path, "--engine", "pos", "--nodes", "4", "--mine", "manual", "--epoch-slots", "4")
    request.addfinalizer(network.stop)

    def synod(*arguments):
        command = [program("synod"), *arguments, "--data", tmp_path / "data"]
        return subprocess.run(command, capture_output=True, timeout=PATIENCE_S).returncode

    assert synod("net", "partition", "node-1,node-3,node-4/node-2") == 0
    assert synod("mine", "--until-final") == 0
    assert synod("node", "follow", "node-2") == 0
    shown = get(f"{network.api}/blocks/tip/hash").text
    assert synod("mine") == 0
    assert get(f"{network.api}/blocks/tip/hash").text == shown


@contextlib.contextmanager
def closed_pipe():
    reader, writer = os.pipe()
    os.close(reader)
    with open(writer, "wb") as pipe:
        yield pipe


def test_commands_finish_although_their_output_is_closed(tmp_path, network):
    person = Person(tmp_path, network)

    def run(name, *arguments):
        with closed_pipe() as pipe:
            streams = {"stdin": subprocess.DEVNULL, "stdout": pipe, "stderr": pipe}
            return subprocess.run([program(name), *arguments], env=person.environment, timeout=PATIENCE_S, **streams).returncode

    assert run("synod-wallet", "create", "shop") == 0
    for _ in range(3):
        network.faucet(person.hot("address").strip(), 100_000)
    network.control.mine()
    assert run("synod-wallet", "consolidate", "--yes") == 0
    assert len(person.hot("utxo", "list").splitlines()) == 1

    data = ["--data", tmp_path / "detached"]
    try:
        assert run("synod", "up", "--detach", "--preset", "regtest", "--nodes", "1", "--ports", "auto", *data) == 0
    finally:
        assert run("synod", "down", *data) == 0
    node = ["--data", tmp_path / "detached/nodes/1", "--network", tmp_path / "detached/network.toml"]
    assert run("synod-node", "export", *node, tmp_path / "blocks.dat") == 0


def test_a_service_goes_on_while_its_log_is_not_read(tmp_path, request):
    url = f"http://127.0.0.1:{free_port()}"
    command = [program("synod-node"), "run", "--data", tmp_path, "--network", "regtest", "--listen", url[7:], "--log", "trace"]
    node = subprocess.Popen(command, stdin=subprocess.DEVNULL, stderr=subprocess.PIPE)
    request.addfinalizer(node.communicate)
    request.addfinalizer(node.kill)
    wait_for("the node", lambda: get(f"{url}/health/ready", timeout=LIMIT_S).status == 200, LIMIT_S)
    for _ in range(600):
        assert get(f"{url}/v1/chain", timeout=LIMIT_S).status == 200
    node.terminate()
    assert node.wait(LIMIT_S) == 0
    assert len(node.stderr.read()) > 30_000, "the log has not filled the pipe"


def test_a_full_disk_is_named_by_the_wallet_service(tmp_path, network, request):
    (tmp_path / "hot").mkdir(0o700)
    disk = Disk(tmp_path / "hot")
    service = Service(tmp_path, network, disk.variables)
    request.addfinalizer(service.process.kill)
    disk.fill()
    for path, body in [
        ("/shop/payments", PAYMENT),
        ("/shop/payouts", PAYOUT),
        ("/shop/addresses", {}),
        ("/shop/tokens", {"scope": "read"}),
        ("/shop/webhooks", {"url": f"http://{service.address}/receiver", "topics": ["payment"]}),
        ("/shop/backup", {"passphrase": WALLET_PASSPHRASE}),
        ("", {"name": "third", "passphrase": WALLET_PASSPHRASE}),
    ]:
        response = service.send("POST", path, body)
        assert (path, response.status, response.json.get("code")) == (path, 503, "storage-full")
    disk.free()
    assert service.send("POST", "/shop/payments", PAYMENT).status == 201


def test_a_full_disk_is_named_by_the_services_of_a_network(tmp_path, request, monkeypatch):
    (tmp_path / "data").mkdir(0o700)
    disk = Disk(tmp_path / "data")
    with monkeypatch.context() as patch:
        for name, value in disk.variables.items():
            patch.setenv(name, value)
        network = Network(tmp_path, "--preset", "regtest", "--nodes", "1", "--mine", "manual")
    request.addfinalizer(network.process.kill)
    token = bearer(network.endpoints["control"]["token"])
    disk.fill()
    webhook = {"url": f"{network.pages}/receiver", "address": SOMEBODY}
    for url, body in [
        (f"{network.pages}/v1/webhooks", webhook),
        (f"{network.endpoints['control']['url']}/control/v1/faucet", PAYOUT),
        (f"{network.endpoints['control']['url']}/control/v1/mine", {"blocks": 1}),
    ]:
        response = post(url, body, headers=token)
        assert (url, response.status, response.json.get("code")) == (url, 503, "storage-full"), response.text
