"""The layout of docs/deployment.md keeps paying when a machine fails, and comes back from its backups.

One short case runs by default. SYNOD_OUTAGE_SECONDS=20 runs all, with outages of at least that length, and `-s` shows the figures.
Most alerts are pending for a minute before they fire."""

import base64
import collections
import concurrent.futures
import contextlib
import itertools
import json
import os
import re
import shutil
import threading
import time

import pytest

from machines import PEER_PORT, machines
from network import SOMEBODY, bearer, wait_for

OUTAGE_S = int(os.environ.get("SYNOD_OUTAGE_SECONDS", "0"))
extended = pytest.mark.skipif(not OUTAGE_S, reason="SYNOD_OUTAGE_SECONDS is not set")

HOSTS = ["one", "two", "three"]
SERVICES = [*((host, 8330) for host in HOSTS), ("one", 8332), ("two", 8332), ("three", 8333)]
# BIP173's example address, and an output that pays it.
PAYEE = "bcrt1qw508d6qejxtdg4y5r3zarvary0c5xw7kygt080"
OUTPUT = re.compile(b"(.{8})" + re.escape(bytes.fromhex("160014751e76e8199196d454941c45d1b3a323f1433bd6")), re.S)
BLOCKS = "127.0.0.1:9330/v1/blocks"
MAX_UNCONFIRMED = 10
PAYMENT_INTERVAL_S = 0.5
AS_SYNOD = "cd /var/lib/synod; runuser -u synod --"


class Shop:
    """An application that pays continuously. A payment's amount is unique, and is also its idempotency key."""

    amounts = itertools.count(10_000)

    def __init__(self, lan):
        self.lan, self.first_height = lan, height(lan, "three") - 20
        self.ordered, self.open, self.refused, self.confirmed_at = [], [], {}, []
        self.last_response = None

    def call(self, path, body=None, headers=None, method=None):
        token = self.lan.path("three", "/var/lib/synod/wallet/wallet.token").read_text().strip()
        return self.lan.request("three", 8333, f"/v1/wallets/shop{path}", body, bearer(token) | (headers or {}), method)

    def pay(self, amount, query=""):
        """Sends or repeats a request, and returns whether the payment is decided."""
        order = {"recipients": [{"address": PAYEE, "amount_sat": amount}], "retry": False}
        response = self.call(f"/payments{query}", order, {"Idempotency-Key": str(amount)})
        self.last_response = response.status, response.text
        if response.status == 422:
            self.refused[amount] = response.text
        elif response.status in (200, 201, 202) and response.json["state"] == "confirmed":
            self.confirmed_at.append(time.monotonic())
        else:
            return False
        self.open.remove(amount)
        return True

    def settle(self):
        return all(self.pay(amount) for amount in list(self.open))

    @contextlib.contextmanager
    def paying(self):
        def work():
            while not done.wait(PAYMENT_INTERVAL_S):
                self.settle()
                if len(self.open) < MAX_UNCONFIRMED:
                    self.open.append(amount := next(self.amounts))
                    self.ordered.append(amount)
                    self.pay(amount)

        done = threading.Event()
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            worker = pool.submit(work)
            try:
                self.wait_for_new_payments()
                yield
            finally:
                done.set()
                worker.result()
        self.wait("the last payments", self.settle)

    def wait(self, what, condition):
        try:
            wait_for(what, condition)
        except AssertionError as error:
            pytest.fail(f"{error}\nopen: {self.open}\nlast response: {self.last_response}\nnot ready: {unready(self.lan)}")

    def wait_for_new_payments(self):
        count = len(self.ordered) + 2
        self.wait("new payments", lambda: len(self.confirmed_at) + len(self.refused) >= count)

    def audit(self):
        """Compares the orders with a node's blocks and the wallet's records."""
        tip = max(height(self.lan, host) for host in HOSTS)
        wait_for("one chain", lambda: len({self.lan.node(host, f"/blocks/at/{tip}").json["hash"] for host in HOSTS}) == 1)
        headers = self.lan.run("three", rf"curl -fsS -w '\n' '{BLOCKS}/at/[{self.first_height}-{tip}]'").splitlines()
        urls = " ".join(f"{BLOCKS}/{json.loads(it)['hash']}/raw" for it in headers)
        blocks = base64.b64decode(self.lan.run("three", f"curl -fsS --fail-early {urls} | base64"))
        paid = collections.Counter(int.from_bytes(it, "little") for it in OUTPUT.findall(blocks))
        [listed] = wait_for("the withdrawals", lambda: [self.call("/withdrawals?state=cancelled").json["items"]])
        cancelled = {int(it["request_id"]) for it in listed} | self.refused.keys()
        return {
            "lost": [it for it in self.ordered if not paid[it] and it not in cancelled],
            "doubled": [it for it in self.ordered if paid[it] > 1],
            "wrongly cancelled": [it for it in self.ordered if it in cancelled],
        }

    def report(self, case, *more):
        faults = self.audit()
        pause = max(later - earlier for earlier, later in itertools.pairwise(self.confirmed_at))
        counts = ", ".join(f"{len(amounts)} {fault}" for fault, amounts in faults.items())
        print(f"\n{case}: longest pause {pause:.1f} s; {len(self.ordered)} payments, {counts}", *more, sep="\n    ")
        assert not any(faults.values()), (faults, self.refused)
        assert [(host, failed) for host in self.lan.names if (failed := self.lan.run(host, "systemctl --failed"))] == []


def height(lan, host):
    return wait_for(f"the height of {host}", lambda: lan.node(host, "/chain").json["height"])


def unready(lan):
    responses = {f"{host}:{port}": lan.request(host, port, "/health/ready") for host, port in SERVICES}
    return {service: it.text for service, it in responses.items() if it.status != 200}


def alerts(lan, host):
    """What the Prometheus of a machine reports, such as `HealthCheckFails one:8332 database (pending)`."""
    active = wait_for("Prometheus", lambda: lan.request(host, 9090, "/api/v1/alerts").json["data"])["alerts"]
    shown = ("alertname", "instance", "check", "kind")
    return sorted({" ".join([*filter(None, map(it["labels"].get, shown)), f"({it['state']})"]) for it in active})


def found_raft(lan):
    lan.follow("Members")


def start_open_nodes(lan, options, peers_of):
    lan.run("one", f"""{AS_SYNOD} synod-node create-network --data node --name lan {options} network.toml
        chmod 644 network.toml
        for host in {" ".join(lan.names)}; do scp network.toml $host:/etc/synod/; done""")
    urls = {host: f"http://{lan.address(host)}:{PEER_PORT}" for host in lan.names}
    for host in lan.names:
        peers = [urls[it] for it in peers_of if it != host]
        lan.enable(host, "node", listen="0.0.0.0:9330", allowed_host=[host], allow_private=True,
                   peer_listen=f"0.0.0.0:{PEER_PORT}", announce=urls[host], peer=peers)
    wait_for("the nodes", lambda: all(lan.request(host, 9330, "/v1/chain").json["peer_count"] for host in lan.names))


def found_pow(lan):
    """Each machine mines for its own node, which is given only the founder's address."""
    start_open_nodes(lan, "--engine pow --block-time 2s --hash-rate 1000", peers_of=["one"])
    payout = lan.run("one", "cat ~/shop.address")
    for host in lan.names:
        lan.enable(host, "miner", payout=payout, payout_from=f"20={SOMEBODY}", threads=1, cpu_share=1)


def found_pos(lan):
    """Each machine has a validator, and all prefer the same node."""
    data = "--data /var/lib/synod/validator/data"
    for host in lan.names:
        printed = lan.run(host, f"""openssl rand -hex 24 | install -m 600 -o synod /dev/stdin /etc/synod/validator.password
            {AS_SYNOD} synod-validator key new --founder {data} --passphrase-file /etc/synod/validator.password""")
        key = dict(re.findall(r"^(key|anchor) +(\w+)", printed, re.M))
        lan.run("three", f"""{AS_SYNOD} synod-wallet --dir wallet --offline stake founder --name {host} --commission 5 \
            --delegate {key["key"]} --anchor {key["anchor"]} > {host}.toml; scp {host}.toml one:/var/lib/synod/""")
    founders = " ".join(f"--founder {host}.toml" for host in lan.names)
    start_open_nodes(lan, f"--engine pos --block-time 2s {founders}", peers_of=lan.names)
    for host in lan.names:
        for other in lan.names:
            lan.run(other, f"scp /var/lib/synod/node/token {host}:/etc/synod/{other}.token")
        lan.run(host, f"chown synod /etc/synod/*.token; {AS_SYNOD} synod-validator key activate {data} --node http://one:9330")
        lan.enable(host, "validator", payout=SOMEBODY, watch_slots=0, nodes=[f"http://{it}:9330" for it in lan.names],
                   node_token_files=[f"/etc/synod/{it}.token" for it in lan.names])


@contextlib.contextmanager
def deployment(logs, engine="raft"):
    # Finality under pos needs three of four validators.
    others = ["four"] if engine == "pos" else []
    with machines(logs, HOSTS + others) as lan:
        lan.follow("Installation", "Certificates", "Alerts", "The wallet")
        for host in others:
            lan.run(host, "apt install ./synod.deb")
        {"raft": found_raft, "pow": found_pow, "pos": found_pos}[engine](lan)
        # The first coins are spendable after 100 blocks.
        for goal in (40, 80, 110):
            wait_for(f"block {goal}", lambda goal=goal: all(height(lan, host) >= goal for host in HOSTS))
        lan.follow("PostgreSQL", "Explorers and wallet service")
        shop = Shop(lan)
        wait_for("the first coins", lambda: shop.call("/balance").json["spendable_sat"])
        yield lan


def survive(lan, host, fault):
    shop, witness = Shop(lan), "two" if host == "one" else "one"
    with shop.paying():
        with getattr(lan, fault)(host):
            start, first = time.monotonic(), height(lan, witness)
            time.sleep(OUTAGE_S)
            # The wallet service and the database have no substitute.
            if host != "three" or fault == "left_behind":
                shop.wait_for_new_payments()
            wait_for("a block", lambda: height(lan, witness) > first)
            if fault != "left_behind":
                wait_for("the alert", lambda: any(it.startswith(f"ServiceDown {host}:8330") for it in alerts(lan, witness)))
            chain = lan.node(witness, "/chain").json
            seen = [f"{chain['height'] - first} blocks in an outage of {time.monotonic() - start:.0f} s", *alerts(lan, witness)]
        shop.wait("all services to be ready", lambda: not unready(lan))
        shop.wait_for_new_payments()
    shop.report(f"{chain['engine']}, {host} {fault}", *seen)


def test_payments_continue_when_the_preferred_machine_dies(tmp_path):
    with deployment(tmp_path) as lan:
        survive(lan, "one", "killed")


@extended
def test_everything_is_restored_on_new_machines(tmp_path):
    with deployment(tmp_path / "lost") as lan:
        shop = Shop(lan)
        # Against the guide's advice: in this order, index and wallet have blocks that the restored chain lacks.
        with shop.paying():
            lan.follow("Back up the nodes and the settings")
            # A wallet takes the loss of up to 100 blocks for a reorganization.
            goal = height(lan, "three") + 125
            while height(lan, "three") < goal:
                shop.wait_for_new_payments()
            lan.follow("Back up the wallet and the index")
            shop.wait_for_new_payments()
        for host in HOSTS:
            shutil.copytree(lan.path(host, "/var/backups/synod"), tmp_path / host)

    with machines(tmp_path / "new") as lan:
        shop.lan = lan
        for host in HOSTS:
            shutil.copytree(tmp_path / host, lan.path(host, "/var/backups/synod"))
        lan.follow("Installation", "Restore the files", "PostgreSQL", "Alerts", "Start the restored network")
        shop.wait("the explorer to name its step", lambda: "--reindex" in lan.request("one", 8332, "/health/ready").text)
        lan.follow("Rebuild the index")
        shop.wait("the wallet to name its step", lambda: shop.call("/balance") and "/rescan" in unready(lan).get("three:8333", ""))
        lan.follow("Rescan the wallet")
        repeat_requests(shop)
        with shop.paying():
            shop.wait("all services to be ready", lambda: not unready(lan))
        shop.report("raft, everything restored")


def repeat_requests(shop):
    """The steps of docs/wallet-restore.md, for a wallet without tokens. The network has every transaction of the old machine."""
    assert shop.call("/reconciliation", {"waive_move": True}, method="PUT").json["restored"]
    assert shop.call("/unlock", {"passphrase": shop.lan.run("three", "cat /etc/synod/shop.password")}).status == 200
    assert shop.call("/addresses", {"min_index": 10}).status == 201
    shop.open, confirmed_at = list(shop.ordered), list(shop.confirmed_at)
    for amount in shop.ordered:
        shop.wait(f"the payment of {amount}", lambda amount=amount: shop.pay(amount, "?restored=true"))
    # Each payment counts once.
    shop.confirmed_at = confirmed_at
    assert shop.call("/payout-queue?reconciled=true", method="PUT").status == 200


@extended
@pytest.mark.parametrize("engine", ["raft", "pow", "pos"])
def test_each_machine_is_killed_unplugged_and_left_behind(tmp_path, engine):
    with deployment(tmp_path, engine) as lan:
        lan.run("three", "systemctl reload synod-node synod-wallet")
        for host, fault in itertools.product(HOSTS, ["killed", "unplugged", "left_behind"]):
            survive(lan, host, fault)
