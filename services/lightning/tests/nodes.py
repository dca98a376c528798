"""Lightning nodes as their users run them."""

import json
import os
import pathlib
import shutil
import signal
import subprocess

from network import Process, bearer, free_port, program, request
from network import wait_for as wait_patiently

# The nodes are fast; only what fails takes so long.
PATIENCE_S = 60


def wait_for(what, condition, patience=PATIENCE_S):
    return wait_patiently(what, condition, patience)


def lightning_program():
    """The program lies where `synod up --lightning` looks for it, or where SYNOD_LIGHTNING says."""
    if "SYNOD_LIGHTNING" in os.environ:
        return os.environ["SYNOD_LIGHTNING"]
    target = pathlib.Path(program("synod")).parents[1] / "lightning"
    found = [path for kind in ("release", "debug") if (path := target / kind / "synod-lightning").exists()]
    assert found, "synod-lightning is not built; services/lightning/test.sh builds it"
    return str(max(found, key=lambda path: path.stat().st_mtime))


class LightningNode:
    """One `synod-lightning run`."""

    def __init__(self, folder, name, chain, *options):
        self.name, self.chain = name, chain
        self.data = pathlib.Path(folder) / name
        self.log = pathlib.Path(folder) / f"{name}.log"
        self.port, self.peer_port = free_port(), free_port()
        self.options = options
        self.start()

    def command(self, *options):
        return [
            lightning_program(), "--data", str(self.data), "run", "--alias", self.name,
            "--listen", f"127.0.0.1:{self.port}", "--peer-listen", f"127.0.0.1:{self.peer_port}",
            "--explorer", self.chain.pages, *self.options, *options,
        ]

    def start(self, *options):
        self.process = Process(self.command(*options), self.log)
        wait_for(f"{self.name} to be ready", self.is_ready)

    def is_ready(self):
        assert self.process.child.poll() is None, self.log.read_text()
        return request("GET", f"http://127.0.0.1:{self.port}/health/ready").status == 200

    def stop(self):
        assert self.process.stop(signal.SIGTERM) == 0, self.log.read_text()

    def kill(self):
        self.process.kill()

    def refused(self, *options):
        """Starts the node, which must not run; returns its exit code and what it says."""
        done = subprocess.run(
            self.command(*options), capture_output=True, text=True, timeout=PATIENCE_S, check=False
        )
        return done.returncode, done.stderr

    def copy(self, name):
        """Copies the data directory of a node that does not run, with the file beside it."""
        folder = self.data.with_name(f"{self.name}.{name}")
        shutil.copytree(self.data, folder)
        shutil.copy(f"{self.data}.shown", f"{folder}.shown")
        return folder

    def restore(self, folder, with_witness):
        """Puts a copy in the place of the data directory."""
        shutil.rmtree(self.data)
        shutil.copytree(folder, self.data)
        if with_witness:
            shutil.copy(f"{folder}.shown", f"{self.data}.shown")

    def ask(self, method, path, body=None, status=None, key=None):
        headers = bearer((self.data / "token").read_text().strip())
        if key:
            headers["Idempotency-Key"] = key
        url = f"http://127.0.0.1:{self.port}/v1/{path}"
        answer = request(method, url, body, headers=headers)
        assert answer.status == status if status else answer.status < 300, (path, answer.text)
        return answer.json if answer.body else None

    def get(self, path):
        return self.ask("GET", path)

    def cli(self, *arguments, code=0, stdin=None):
        """Types a command; returns what it prints."""
        command = [lightning_program(), "--data", str(self.data), *arguments]
        done = subprocess.run(
            command, capture_output=True, text=True, input=stdin, timeout=PATIENCE_S, check=False
        )
        assert done.returncode == code, (arguments, done.stdout, done.stderr)
        said = (done.stdout + done.stderr).strip()
        # What pytest shows with -s.
        print(f"{self.name}$ synod-lightning {' '.join(arguments)}\n{said}")
        return said

    def json(self, *arguments):
        return json.loads(self.cli("--json", *arguments))["data"]

    @property
    def address(self):
        return self.get("node")["address"]

    def onchain(self):
        return self.get("balance")["onchain_sat"]

    def channels(self):
        return self.get("channels")["channels"]

    def pending(self, state=None):
        """What is under way: payments that nobody took, and what closed channels hold."""
        return [it for it in self.get("balance")["pending"] if state in (None, it["state"])]

    def count(self, event):
        """How often something happened since the start."""
        return self.metric(f'event="{event}"')

    def metric(self, name):
        text = request("GET", f"http://127.0.0.1:{self.port}/metrics").text
        found = [line for line in text.splitlines() if name in line and not line.startswith("#")]
        return int(found[0].split()[-1]) if found else 0


def fund(chain, sat, *nodes):
    """Gives nodes confirmed coins."""
    for node in nodes:
        chain.faucet(node.cli("address"), sat)
    chain.advance(1, *nodes)
    for node in nodes:
        wait_for(f"the coins of {node.name}", lambda: node.get("balance")["spendable_sat"] >= sat)


def open_channels(chain, *nodes, sat=1_000_000, push=0):
    """Opens a channel from each node to the next one, and waits until they can pay."""
    for node, following in zip(nodes, nodes[1:]):
        extra = ["--push", f"{push}sat"] if push else []
        node.cli("open", following.address, f"{sat}sat", *extra)
    # Six confirmations, and one in which the others hear of a channel.
    chain.advance(7, *nodes)
    for node in nodes:
        wait_for(f"the channels of {node.name}", lambda: all(it["state"] == "ready" for it in node.channels()))


def pay(payer, receiver, sat):
    """Pays invoices over the command lines of both. A tenth of a channel is under way at once, the last payment with it."""
    while sat > 0:
        part = min(sat, 45_000)
        payer.cli("pay", receiver.cli("invoice", f"{part}sat"))
        sat -= part
