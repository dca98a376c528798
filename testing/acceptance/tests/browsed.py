"""Networks whose explorers a browser walks through: busy, empty, sealed by stake, and decided by members.

Each is started when it is made, `live()` has something happen there, and then `pages` are to be looked at.
"""

import re
import subprocess
import urllib.parse

from network import SOMEBODY, Network, Node, Person, Process, free_port, get, post, program, wait_for

# A miner beside the network's own, and a receiver.
OTHER = "bcrt1qw508d6qejxtdg4y5r3zarvary0c5xw7kygt080"
GENESIS = "0f9188f13cb7b2c71f2a335e3a4fc328bf5beb436012afca590b1a11466e2206"
FIRST_TX = "4a5e1e4baab89f3a32518a88c31bc87f618f76673e2cc77ab2127b7afdeda33b"
# Outputs of one payment to each of two receivers, together more than a page lists.
MANY = 30
WIDE_REFERENCE = "W" * 35


def page(path, status=200, **given):
    return {"path": path, "status": status, **given}


def operated(network, query=""):
    """The Network page in an authorized browser."""
    return page(f"/network{query}#key={network.endpoints['control']['token']}", wait="#sign-out")


def operate(network, **fields):
    """Sends what a control of the Network page sends."""
    token = post(f"{network.pages}/network/session", "", headers={"Authorization": f"Bearer {network.endpoints['control']['token']}"}).text
    done = post(f"{network.pages}/network/actions", urllib.parse.urlencode(fields), headers={"Authorization": f"Bearer {token}"})
    assert done.status == 204, done.text


class Busy:
    """Payments of all kinds, two miners, a reorganisation that took a payment back, and one that was replaced."""

    name = "busy"

    def __init__(self, folder):
        self.network = Network(folder, "--preset", "regtest", "--nodes", "2", "--block-time", "86400s", "--wallet=till")
        self.url = self.network.pages
        self.person = Person(folder, self.network).with_wallets_of(self.network)

    def send(self, *arguments):
        return self.person.hot("-w", "till", *arguments, "--yes").split()[-1]

    def live(self):
        network, person = self.network, self.person
        own = person.hot("-w", "till", "address", "new").strip()
        for amount in (40_000_000, 30_000_000, 20_000_000):
            network.faucet(own, amount)
        network.mine(1)
        network.mine(30, OTHER)
        many = [f"{receiver}:{amount}sat" for amount in range(1_000, 1_000 + MANY) for receiver in (own, OTHER)]
        self.wide = self.send("send", *(word for it in many for word in ("--to", it)))
        network.mine(2)
        # The payment of the last block is left out of the new ones, and then pays more.
        self.lost = self.send("send", "--to", f"{SOMEBODY}:0.01btc", "--reference", WIDE_REFERENCE)
        self.stale = network.mine(1)[0]
        folder = str(network.folder / "data")
        reorg = [program("synod"), "reorg", "--depth", "1", "--keep-mempool", "--data", folder]
        subprocess.run(reorg, check=True, capture_output=True)
        self.paid = self.send("bump", self.lost, "--fee-rate", "20")
        network.mine(1)
        self.replaced = self.send("send", "--to", f"{OTHER}:0.02btc", "--fee-rate", "2", "--reference", WIDE_REFERENCE)
        self.waiting = self.send("bump", self.replaced, "--fee-rate", "30")
        for amount in range(10_000, 10_040):
            network.faucet(SOMEBODY, amount)
        name = {"ref": SOMEBODY, "name": "Tea shop"}
        assert post(f"{self.url}/names", urllib.parse.urlencode(name)).status == 200
        self.descriptor = person.hot("-w", "till", "export", "descriptors").split()[0]

    @property
    def pages(self):
        height = get(f"{self.network.api}/blocks/tip/height").text
        txs = (self.wide, self.lost, self.paid, self.replaced, self.waiting, "11" * 32)
        raw = get(f"{self.network.api}/tx/{self.waiting}/hex").text
        coinbase = get(f"{self.network.api}/block/{self.stale}/txids").json[0]
        return [
            page("/", order=["#latest", "#step", "#glance"]),
            *map(page, (
                "/?lang=zh", "/blocks", f"/block/{height}", f"/block/{self.stale}", "/mempool", "/mempool?lang=zh",
                "/mempool/block/0", "/miners", "/reorgs", "/reorgs?lang=zh", "/reorg/1", "/names", "/developer",
                "/faucet", "/agreement", f"/address/{SOMEBODY}", f"/address/{OTHER}", f"/tx/{coinbase}",
                f"/wallet?q={urllib.parse.quote(self.descriptor, safe='')}", "/search?q=bcrt1q", "/transactions",
                "/payments", f"/statement?address={OTHER}",
            )),
            page("/charts", point=".plot"),
            *(page(f"/tx/{txid}", 404 if txid == "11" * 32 else 200) for txid in txs),
            page(f"/tx/{self.waiting}?lang=zh"),
            page(f"/block/{height}?nonce=0&lang=zh", fill={"#nonce input": "1,000"}, press="#nonce button"),
            page("/network"),
            operated(self.network, "?lang=zh"),
            page("/nowhere", 404),
            page("/search?q=nothing+like+it", 404),
            page("/developer", fill={"#raw": raw}, press="button[value=decode]"),
            page("/developer", 422, fill={"#raw": "zz"}, press="button[value=test]"),
            page("/faucet", fill={"#address": OTHER, "#amount": "0.001"}, press="main button"),
        ]

    def stop(self):
        assert self.network.stop() == 0


class Empty:
    """Block 0 alone, in front of a node without a miner and a faucet."""

    name = "empty"

    def __init__(self, folder):
        self.node = Node(folder / "node")
        ports = free_port(), free_port()
        self.url = f"http://127.0.0.1:{ports[0]}"
        arguments = [
            program("synod-explorer"), "--data", str(folder / "explorer"), "--node", self.node.url,
            "--listen", f"127.0.0.1:{ports[0]}", "--esplora-listen", f"127.0.0.1:{ports[1]}",
        ]
        self.explorer = Process(arguments, folder / "explorer.log")

    def live(self):
        wait_for("the explorer", lambda: get(f"{self.url}/health/ready").status == 200)

    @property
    def pages(self):
        return [page(path) for path in (
            "/", "/blocks", "/block/0", f"/block/{GENESIS}", f"/tx/{FIRST_TX}", "/mempool", "/charts", "/miners", "/reorgs",
            "/names", "/stores", "/developer", f"/address/{OTHER}", "/validators", "/network",
        )]

    def stop(self):
        assert self.explorer.stop() == 0
        assert self.node.stop() == 0


class Sealed:
    """Validators who seal by their stake."""

    name = "sealed"

    def __init__(self, folder):
        self.network = Network(folder, "--engine", "pos", "--nodes", "1", "--slot-time", "1s", "--epoch-slots", "2")
        self.url = self.network.pages

    def live(self):
        operate(self.network, action="create", wallet="all")
        height = self.network.wait_confirmed(self.network.faucet(SOMEBODY, 10_000))["block_height"]
        wait_for("the payment to be final", lambda: get(f"{self.network.node()}/v1/chain").json["finalized"]["height"] >= height)

    @property
    def pages(self):
        height = get(f"{self.network.api}/blocks/tip/height").text
        (delegate, *_) = re.findall(r"/validator/(\w+)", get(f"{self.url}/validators").text)
        owner = get(f"{self.url}/v1/validators").json["validators"][0]["owner"]
        return [page(path) for path in (
            "/", "/validators", "/validators?lang=zh", f"/validator/{delegate}", f"/owner/{owner}",
            "/finality", "/evidence", f"/statement?validator={delegate}&lang=zh",
        )] + [page(f"/block/{height}", early="#transactions tbody tr"), operated(self.network)]

    def stop(self):
        assert self.network.stop() == 0


class Members:
    """Known members who decide on each block."""

    name = "members"

    def __init__(self, folder):
        self.network = Network(folder, "--engine", "bft")
        self.url = self.network.pages

    def live(self):
        self.network.wait_confirmed(self.network.faucet(SOMEBODY, 10_000))
        operate(self.network, action="create", wallet="all")
        operate(self.network, action="pay", wallet="demo-alice", to="demo-bob", amount="1")
        operate(self.network, action="stop", node="node-4")
        members = f"{self.network.node()}/v1/members"
        wait_for("a silent member", lambda: any(it["role"] == "silent" for it in get(members).json["members"]))

    @property
    def pages(self):
        height = get(f"{self.network.api}/blocks/tip/height").text
        return [page(path) for path in ("/", "/members", "/members?lang=zh", f"/block/{height}")] + [operated(self.network)]

    def stop(self):
        assert self.network.stop() == 0
