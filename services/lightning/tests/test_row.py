"""The row of `synod up --lightning N` as a student uses it: no command waits or is repeated."""

import contextlib
import os
import pty
import signal
import subprocess

import pytest
from chains import CHAINS
from network import Network, program
from nodes import lightning_program

REFUSED = 5


class Row(Network):
    def run(self, *command, code=0):
        done = subprocess.run(command, capture_output=True, text=True, check=False)
        assert done.returncode == code, (command, done.stdout, done.stderr)
        return (done.stdout + done.stderr).strip()

    def synod(self, *arguments, code=0):
        return self.run(program("synod"), *arguments, "--data", self.folder / "data", code=code)

    def command(self, number, *arguments):
        return [lightning_program(), "--data", self.endpoints["lightning"][number - 1]["data"], *arguments]

    def pay(self, payer, recipient, code=0):
        invoice = self.run(*self.command(recipient, "invoice", "1000sat"))
        return self.run(*self.command(payer, "pay", invoice), code=code)

    def on_terminal(self, number, *arguments):
        screen, terminal = pty.openpty()
        with open(screen, "rb", buffering=0) as shown, open(terminal, "wb") as output:
            subprocess.run(self.command(number, *arguments), stdout=output, check=True)
            return shown.read(4096).decode()


@contextlib.contextmanager
def row(folder, count, *options):
    network = Row(folder, *options, "--lightning", str(count))
    try:
        yield network
    finally:
        assert network.stop() == 0


@pytest.mark.parametrize(("engine", "count"), [("pow", 2), ("pow", 3), ("pow", 4), ("pos", 4), ("bft", 4)])
def test_the_first_pays_the_last_at_once_and_after_any_blocks(tmp_path, engine, count):
    with row(tmp_path, count, *CHAINS[engine]) as network:
        for blocks in 0, 7, 1, 150:
            if blocks:
                network.synod("mine", str(blocks))
            network.pay(1, count)
            network.pay(count, 1)
        assert network.stop() == 0
        network.start()
        network.pay(1, count)


def test_the_first_pays_the_last_through_a_channel_that_was_reopened(tmp_path):
    with row(tmp_path, 4, *CHAINS["pow"]) as network:
        third = network.endpoints["lightning"][2]["address"][:10]
        [middle] = [it for it in network.run(*network.command(2, "channels")).splitlines() if f"with {third}" in it]
        network.run(*network.command(2, "close", middle.split()[0]))
        assert network.stop() == 0
        network.start()
        network.pay(1, 4)


@pytest.mark.parametrize("count", [3, 4])
def test_the_network_outlives_a_lightning_node(tmp_path, count):
    with row(tmp_path, count, *CHAINS["pow"]) as network:
        for end in "stop", "kill":
            assert "stopped" in network.synod("node", end, "lightning-2").splitlines()[1]
            assert any("lightning-2" in it and "stopped" in it for it in network.synod("status").splitlines())
            network.pay(1, count, code=REFUSED)
            assert "does not run" in network.run(*network.command(2, "balance"), code=7)
            network.synod("mine", "7")
            assert "stopped" not in network.synod("node", "start", "lightning-2")
            network.pay(1, count)
        assert "cannot be paused" in network.synod("node", "pause", "lightning-2", code=REFUSED)
        assert "lightning-3" in network.synod("node", "stop", "lightning-9", code=REFUSED)
        network.synod("node", "stop", "lightning-1")


def test_a_node_that_is_killed_from_outside_can_be_started(tmp_path):
    with row(tmp_path, 3, *CHAINS["pow"]) as network:
        listed = network.run("ps", "-ww", "-A", "-o", "pid=,ppid=,args=").splitlines()
        children = [it.split() for it in listed if it.split()[1] == str(network.process.child.pid)]
        [middle] = [int(it[0]) for it in children if "lightning-2" in it]
        os.kill(middle, signal.SIGKILL)
        network.synod("mine", "1")
        network.synod("node", "start", "lightning-2")
        network.pay(1, 3)
        assert "lightning-2 ended" in (tmp_path / "up.log").read_text()


def test_a_terminal_shows_the_networks_coin(tmp_path):
    with row(tmp_path, 2, *CHAINS["pow"], "--ticker", "GOLD") as network:
        invoice = network.run(*network.command(2, "invoice", "0.001gold"))
        assert network.on_terminal(1, "pay", invoice).startswith("Paid 0.00100000 GOLD")
        for command in "balance", "channels", "payments":
            shown, piped = network.on_terminal(1, command), network.run(*network.command(1, command))
            assert "GOLD" in shown and "BTC" not in shown
            assert "BTC" in piped and "GOLD" not in piped
        assert "write 0.1gold" in network.run(*network.command(2, "invoice", "1silver"), code=2)
        assert "write 1250gold" in network.run(*network.command(2, "invoice", "1250"), code=2)
        assert "write 0.5gold" in network.run(*network.command(2, "invoice", "0.5"), code=2)
