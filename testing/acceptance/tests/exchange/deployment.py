"""A network of three nodes, and the exchange's own explorer, wallet service and JSON-RPC server on the first of them."""

import base64
import secrets

from network import Network, Process, bearer, free_port, get, program, request, wait_for
from replicated_volume import ReplicatedVolume

# `hot` has a keystore and is shared with the CLI; `core` is shared with JSON-RPC; `customers` makes the deposits.
WALLETS = ("hot", "core", "customers")
PAYING_WALLETS = WALLETS[:2]
FUNDS_SAT = 1_000_000_000
# Where the engine has stake, `hot` gets funds for this many delegations of the minimum amount, which is FUNDS_SAT.
STAKES = 15
STORE = "audit"
# A wallet that has delivered nothing for this many blocks never will.
MAX_EMPTY_BLOCKS = 12
MAX_SETTLING_BLOCKS = 200


class RequestFailed(OSError):
    """A response has an error status."""


def successful(response):
    if response.status >= 300:
        raise RequestFailed(f"{response.status} {response.text}")
    return response.json if response.body else None


class Service:
    """A process that can be killed and started again on the same port and files."""

    def __init__(self, folder, environment, name, *arguments):
        address = f"127.0.0.1:{free_port()}"
        self.url, self.data, self.log = f"http://{address}", folder / name, folder / f"{name}.log"
        self.arguments = [program(name), *arguments, "--listen", address, "--data", self.data]
        self.environment = environment
        self.process = None

    def launch(self, *arguments):
        self.process = Process([*self.arguments, *arguments], self.log, self.environment)

    def start(self, *arguments):
        self.launch(*arguments)
        wait_for(f"{self.arguments[0]} to be ready", self.is_ready)

    def is_ready(self):
        assert self.process.child.poll() is None, self.log.read_text()
        return get(f"{self.url}/health/ready").status == 200

    @property
    def is_running(self):
        return self.process.child.poll() is None

    def kill(self):
        if self.process:
            self.process.kill()


class Deployment:
    def __init__(self, folder, engine, seed, books, cleanup, is_replicated=False, has_fees=True):
        self.books, self.has_fees = books, has_fees
        self.folder, self.engine, self.cleanup = folder, engine, cleanup
        self.stakes = STAKES if engine in ("pos", "dpos") else 0
        fees = [] if has_fees else ["--no-fees"]
        self.network = Network(folder, "--test", "--nodes", "3", "--engine", engine, "--seed", str(seed), *fees)
        cleanup.callback(self.network.stop)
        self.node = self.network.node()
        self.password_file = folder / "password"
        self.password_file.touch(0o600)
        self.password_file.write_text(secrets.token_hex())
        self.environment = {"SYNOD_WALLET_DIR": str(folder / "wallets"), "SYNOD_WALLET_SERVE_CLOCK_OFFSET_FILE": str(folder / "clock")}
        self.day, self.had_queue_rate = 0, False
        self.explorer = self.launch("synod-explorer", "--node", self.node, "--esplora-listen", "127.0.0.1:0")
        self.environment["SYNOD_EXPLORER"] = f"{self.explorer.url}/api"
        if is_replicated:
            self.volume = ReplicatedVolume(folder, "wallets", "synod-wallet")
            self.environment |= self.volume.variables
        self.wallet = self.launch("synod-wallet", "serve")
        token_file = self.wallet.data / "wallet.token"
        self.wallet_auth = bearer(token_file.read_text().strip())
        password = secrets.token_hex()
        self.environment |= {"SYNOD_RPC_USER": "exchange", "SYNOD_RPC_PASSWORD": password}
        self.rpc_auth = {"Authorization": "Basic " + base64.b64encode(f"exchange:{password}".encode()).decode()}
        self.rpc = self.launch("synod-rpc", "--node", self.node, "--wallet", self.wallet.url, "--wallet-token-file", token_file)
        self.create_wallets()

    def launch(self, *command):
        service = Service(self.folder, dict(self.environment), *command)
        self.cleanup.callback(service.kill)
        service.start()
        return service

    def create_wallets(self):
        """Apart from stake each gets a single coin, for which the first concurrent requests compete."""
        self.seed_words = self.call("wallets", {"name": "hot", "passphrase": self.password_file.read_text()})["seed_words"]
        for wallet in WALLETS[1:]:
            self.call("test-wallets", {"alias": wallet, "load_on_startup": True})
        for wallet in PAYING_WALLETS:
            self.books.subscribe(self, wallet)
            self.call(f"wallets/{wallet}/payout-queue", {"batch_size": 5, "max_age_s": 3}, "PUT")
        for wallet in WALLETS + ("hot",) * self.stakes:
            self.control("POST", "faucet", {"address": self.new_address(wallet), "amount_sat": FUNDS_SAT})
        self.settle()
        self.call("wallets/hot/stores", {"store": STORE, "wait": "pending"})
        self.settle()

    def call(self, path, body=None, method=None):
        """Calls the wallet service."""
        method = method or ("GET" if body is None else "POST")
        self.had_queue_rate |= path.endswith("/payout-queue") and bool((body or {}).get("fee_rate_sat_vb"))
        return successful(request(method, f"{self.wallet.url}/v1/{path}", body, self.wallet_auth))

    def next_day(self):
        """Moves the clock of the wallet service, but not that of the network, past every period of 24 hours."""
        self.day += 1
        (self.folder / "clock.new").write_text(str(self.day * 25 * 3600))
        (self.folder / "clock.new").rename(self.folder / "clock")

    def recover(self, name):
        """Creates a wallet from the seed words of `hot`."""
        self.call("wallets", {"name": name, "passphrase": self.password_file.read_text(), "seed_words": self.seed_words, "type": "wpkh"})

    def new_address(self, wallet):
        return self.call(f"wallets/{wallet}/addresses", {})["address"]

    def items(self, wallet, resource, limit=1000):
        """Yields a wallet's list; a page is requested when its first item is needed."""
        path = f"wallets/{wallet}/{resource}?limit={limit}"
        page = self.call(path)
        yield from page["items"]
        while page["next_cursor"]:
            page = self.call(f"{path}&cursor={page['next_cursor']}")
            yield from page["items"]

    def control(self, method, path, body=None):
        control = self.network.endpoints["control"]
        return successful(request(method, f"{control['url']}/control/v1/{path}", body, bearer(control["token"])))

    def read_node(self, path):
        return successful(get(f"{self.node}/v1/{path}"))

    def explorer_tip(self):
        return get(f"{self.explorer.url}/api/blocks/tip/hash").text

    def mine(self):
        """Mines a block, once the nodes have recovered from the last fault, and waits for the explorer."""
        wait_for("a block", lambda: self.control("POST", "mine", {}))
        self.wait_for_explorer()

    def make_irreversible(self):
        """Mines until the present tip is final or, under proof of work, has 6 confirmations."""
        height = self.read_node("chain")["height"]
        for _ in range(MAX_SETTLING_BLOCKS):
            chain = self.read_node("chain")
            if height <= (chain["height"] - 5 if self.engine == "pow" else (chain.get("finalized") or {"height": 0})["height"]):
                return
            self.mine()
        raise AssertionError(f"block {height} is not final after {MAX_SETTLING_BLOCKS} blocks")

    def wait_for_explorer(self):
        wait_for("the explorer", lambda: self.explorer_tip() == self.read_node("chain")["best_block_hash"])

    def settle(self):
        """Mines until the wallets have nothing left to deliver. It only reads them, and repeats no request."""
        empty_blocks = 0
        for _ in range(MAX_SETTLING_BLOCKS):
            self.mine()
            states = {payment["state"] for wallet in WALLETS for payment in self.items(wallet, "payments")}
            empty_blocks = 0 if self.read_node("mempool")["transactions"] else empty_blocks + 1
            if empty_blocks >= (MAX_EMPTY_BLOCKS if states & {"unsent", "pending", "dropped"} else 2):
                return
        raise AssertionError(f"the mempool is not empty after {MAX_SETTLING_BLOCKS} blocks")
