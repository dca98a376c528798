"""Networks whose blocks the tests ask for, whoever adds them."""

import subprocess

from network import Network, get, program, wait_for

CHAINS = {
    "pow": ["--preset", "regtest"],
    # Nobody can hurry validators: a test that needs 300 blocks takes 300 seconds here.
    "pos": ["--engine", "pos", "--slot-time", "1s"],
    "bft": ["--engine", "bft"],
}
# Blocks that are asked for at once, so that Lightning nodes see the chain grow and act in between.
STEP = 6


class Chain(Network):
    def __init__(self, folder, engine, *options):
        self.engine = engine
        super().__init__(folder, *CHAINS[engine], *options)

    @property
    def height(self):
        return int(get(f"{self.api}/blocks/tip/height").text)

    def advance(self, blocks, *nodes):
        """Adds blocks, a few at a time, and waits each time until Lightning nodes have seen them."""
        end = self.height + blocks
        while (height := self.height) < end:
            target = min(end, height + STEP)
            if self.engine == "pos":
                wait_for(f"height {target}", lambda: self.height >= target)
            else:
                self.synod("mine", str(target - height))
            for node in nodes:
                wait_for(f"{node.name} to see the block", lambda: node.get("node")["height"] >= target)

    def synod(self, *arguments):
        command = [program("synod"), *arguments, "--data", str(self.folder / "data")]
        done = subprocess.run(command, capture_output=True, text=True, check=False)
        assert done.returncode == 0, (arguments, done.stdout, done.stderr)
        return done.stdout

    def explanation(self, txid):
        """What the explorer says that a transaction does to a channel."""
        page = get(f"{self.pages}/tx/{txid}").text
        _, found, rest = page.partition("Payment channel</dt>")
        return rest.split("</dd>")[0].split(">")[-1].strip() if found else None
