"""Produces the blocks, and between them one fault at a time. Each fault is over when its method returns."""

import contextlib
import random
import time

from network import Process, get, program, wait_for

from .deployment import RequestFailed

# Methods of Faults; each round has all of them, in a random order.
FAULTS = ("reorg", "reorg", "drop", "drop", "drop", "partition", "stop_node", "kill_explorer", "kill_wallet", "kill_rpc")
FAULTS += ("suspend_service", "suspend_command")
# In seconds. The last exceeds the time for which the holder of a lock is waited for.
SUSPENSIONS = (0.5, 2, 11)
NODES = ("node-1", "node-2", "node-3")


class Faults:
    kinds = FAULTS
    reorg_depths = (1, 2, 3, 15)

    def __init__(self, seed, deployment, journal):
        self.deployment, self.journal = deployment, journal
        self.random = random.Random(f"{seed} faults")
        # The blocks that funded the wallets stay.
        self.first_height = deployment.read_node("chain")["height"]

    def run(self, duration_s):
        deadline, remaining = time.monotonic() + duration_s, []
        while time.monotonic() < deadline:
            remaining = remaining or self.random.sample(self.kinds, len(self.kinds))
            fault = remaining.pop()
            self.deployment.mine()
            self.pause()
            try:
                self.journal.count("faults", fault, getattr(self, fault)())
            except RequestFailed as error:
                # Blocks may be final, and a transaction may have left the mempool.
                self.journal.count("faults not applied", fault, str(error))
            self.pause()

    def pause(self):
        time.sleep(self.random.uniform(0.3, 1.2))

    def reorg(self):
        chain = self.deployment.read_node("chain")
        floor = max(self.first_height, (chain.get("finalized") or {"height": 0})["height"])
        depth = min(self.random.choice(self.reorg_depths), chain["height"] - floor)
        return self.deployment.control("POST", "reorg", {"depth": depth, "keep_mempool": self.random.random() < 0.8})

    def drop(self):
        position = self.random.random()
        txids = self.deployment.read_node("mempool/txids")["txids"]
        if not txids:
            raise RequestFailed("the mempool is empty")
        return self.deployment.control("DELETE", f"transactions/{txids[int(position * len(txids))]}")

    def partition(self):
        """Isolates the exchange's node. Under proof of work both sides mine, and the other side wins."""
        try:
            self.deployment.control("PUT", "partition", {"sides": [[NODES[0]], NODES[1:]]})
            self.pause()
            if self.deployment.engine == "pow":
                self.deployment.control("POST", "mine", {"node": NODES[0]})
                self.deployment.control("POST", "mine", {"node": NODES[1], "blocks": 2})
            self.pause()
        finally:
            wait_for("the partition to end", lambda: self.deployment.control("DELETE", "partition"))

    @contextlib.contextmanager
    def stopped(self, node):
        path = f"nodes/{node}/state"
        try:
            self.deployment.control("PUT", path, {"state": "stopped", "at_once": True})
            yield path
        finally:
            wait_for("the node to start", lambda: self.deployment.control("PUT", path, {"state": "running"}))

    def stop_node(self):
        with self.stopped(self.random.choice(NODES[:2])) as path:
            self.pause()
        return path

    def kill_explorer(self):
        self.deployment.explorer.kill()
        self.pause()
        self.deployment.explorer.start()

    def kill_wallet(self):
        self.deployment.wallet.kill()
        self.deployment.wallet.start("--unlock", f"hot={self.deployment.password_file}")

    def kill_rpc(self):
        self.deployment.rpc.kill()
        self.deployment.rpc.start()

    def suspend_service(self):
        deployment = self.deployment
        service = self.random.choice([deployment.explorer, deployment.wallet, deployment.rpc])
        service.process.suspend(self.random.choice(SUSPENSIONS))
        return service.data.name

    def suspend_command(self):
        """A command holds the wallet's locks for a good part of its time."""
        arguments = [program("synod-wallet"), "-w", "hot", "balance"]
        command = Process(arguments, self.deployment.folder / "command.log", self.deployment.environment)
        time.sleep(self.random.uniform(0, 0.2))
        command.suspend(self.random.choice(SUSPENSIONS))
        # Signal 0 only waits for the exit.
        command.stop(0)

    def fee_spike(self):
        return self.deployment.control("PUT", "fees", {"sat_per_vb": self.random.choice([1, 10, 30, 80])})

    def reversing_fork(self):
        """The exchange's node leaves its branch for that of the second node, and returns when the third has extended it."""
        if self.deployment.engine != "pow":
            raise RequestFailed("only miners fork")
        control, (own, rival, keeper) = self.deployment.control, NODES
        try:
            control("PUT", "partition", {"sides": [[own, keeper], [rival]]})
            self.pause()
            control("POST", "mine", {"node": own})
            control("POST", "mine", {"node": rival, "blocks": 2})
            control("PUT", "partition", {"sides": [[own, rival], [keeper]]})
            self.pause()
            control("POST", "mine", {"node": keeper, "blocks": 3})
        finally:
            wait_for("the partition to end", lambda: control("DELETE", "partition"))


class MarketFaults(Faults):
    """Adds fee spikes, forks that reverse, long partitions, and restores of an older backup."""

    kinds = (*FAULTS, "fee_spike", "fee_spike", "reversing_fork", "losing_side", "winning_side", "back_up", "restore")

    def __init__(self, seed, deployment, journal, customers):
        super().__init__(seed, deployment, journal)
        self.customers, self.back_up, self.restore = customers, customers.back_up, customers.restore

    def losing_side(self):
        self.long_partition([NODES[0]], NODES[1:], blocks=(7, 20))

    def winning_side(self):
        self.long_partition([NODES[0], NODES[2]], [NODES[1]], blocks=(20, 7))

    def long_partition(self, own, other, blocks):
        """Both sides add more than six blocks, which disagree about a deposit and a payout. The exchange keeps reading its events."""
        if self.deployment.engine not in ("pos", "dpos"):
            raise RequestFailed("only stake has both finality and long forks")
        control = self.deployment.control
        self.deployment.mine()
        try:
            control("PUT", "partition", {"sides": [own, other]})
            self.customers.perform("split_deposit")
            self.customers.perform("split_payout")
            for side, count in zip((own, other), blocks, strict=True):
                control("POST", "mine", {"node": side[0], "blocks": count})
            self.deployment.wait_for_explorer()
            self.customers.perform("sync")
        finally:
            wait_for("the partition to end", lambda: control("DELETE", "partition"))
        urls = [f"{self.deployment.network.node(it)}/v1/chain" for it in range(len(NODES))]
        wait_for("one chain", lambda: len({get(it).json["best_block_hash"] for it in urls}) == 1)
