"""Unmodified wallets over the Electrum protocol: BDK and Electrum."""

import json
import shutil
import urllib.parse
from base64 import b64encode

import bdkpython as bdk
import pytest

import outside
from network import SOMEBODY, Network, Process, free_port, get, post, wait_for

WORDS = "legal winner thank year wave sausage worth useful legal winner thank yellow"


@pytest.fixture(scope="module")
def regtest(tmp_path_factory):
    network = Network(tmp_path_factory.mktemp("regtest"), "--preset", "regtest", "--nodes", "1", "--block-time", "86400s")
    yield network
    assert network.stop() == 0


class Bdk:
    """A BDK wallet with one unconfirmed coin, and its Electrum client."""

    def __init__(self, network, kind, amount_sat):
        self.wallet = outside.Bdk(kind, WORDS).wallet
        self.client = bdk.ElectrumClient(network.endpoints["electrum"])
        network.faucet(str(self.wallet.peek_address(bdk.KeychainKind.EXTERNAL, 3).address), amount_sat)
        self.wallet.apply_update(self.client.full_scan(self.wallet.start_full_scan().build(), 5, 5, True))

    def sync(self):
        """Returns the confirmed and the total balance."""
        self.wallet.apply_update(self.client.sync(self.wallet.start_sync_with_revealed_spks().build(), 5, True))
        balance = self.wallet.balance()
        return balance.confirmed.to_sat(), balance.total.to_sat()

    def pay(self, address, amount_sat):
        recipient = bdk.Address(address, bdk.Network.REGTEST).script_pubkey()
        builder = bdk.TxBuilder().add_recipient(recipient, bdk.Amount.from_sat(amount_sat))
        return self.send(builder.fee_rate(bdk.FeeRate.from_sat_per_vb(2)))

    def bump(self, txid):
        self.sync()
        return self.send(bdk.BumpFeeTxBuilder(bdk.Txid.from_string(txid), bdk.FeeRate.from_sat_per_vb(20)))

    def send(self, builder):
        psbt = builder.finish(self.wallet)
        assert self.wallet.sign(psbt)
        return str(self.client.transaction_broadcast(psbt.extract_tx()))


def fee_of(network, txid):
    return get(f"{network.api}/tx/{txid}").json["fee"]


def test_bdk_receives_pays_bumps_and_follows_a_reorganization(regtest):
    wallet = Bdk(regtest, "wpkh", 1_000_000)
    assert wallet.sync() == (0, 1_000_000)
    regtest.control.mine()
    assert wallet.sync() == (1_000_000, 1_000_000)

    first = wallet.pay(SOMEBODY, 600_000)
    assert wallet.sync() == (0, 400_000 - fee_of(regtest, first))
    bumped = wallet.bump(first)
    change = 400_000 - fee_of(regtest, bumped)
    assert wallet.sync() == (0, change)
    regtest.control.mine()
    assert wallet.sync() == (change, change)

    regtest.control.reorg(1, keep_mempool=True)
    assert wallet.sync() == (0, change)


class Electrum:
    """Electrum's daemon with a new wallet. It knows one server, and its directory is its own."""

    def __init__(self, folder, server):
        self.port = free_port()
        config = {"use_exchange_rate": False, "rpcport": self.port, "rpcuser": "test", "rpcpassword": "test"}
        (folder / "regtest").mkdir()
        (folder / "regtest" / "config").write_text(json.dumps(config))
        daemon = ["daemon", "-v", "--oneserver", "--server", f"{server}:t"]
        self.process = Process(["electrum", "--regtest", "--dir", str(folder), *daemon], folder / "electrum.log")

    def __call__(self, method, **params):
        login = {"Authorization": "Basic " + b64encode(b"test:test").decode()}
        response = post(f"http://127.0.0.1:{self.port}", {"id": 0, "method": method, "params": params}, headers=login).json
        assert "result" in response, (method, response)
        return response["result"]

    def wait_for_history(self, confirmations):
        """Electrum counts confirmations only after it has verified the Merkle proof against its own headers."""

        def history():
            return {entry["txid"]: entry["confirmations"] for entry in self("onchain_history")["transactions"]}

        wait_for(f"the history {confirmations}", lambda: self("is_synchronized") and history() == confirmations)


@pytest.fixture
def electrum(tmp_path, regtest):
    if not shutil.which("electrum"):
        pytest.skip("Electrum is not installed (Debian: apt-get install electrum)")
    electrum = Electrum(tmp_path, urllib.parse.urlsplit(regtest.endpoints["electrum"]).netloc)
    try:
        wait_for("Electrum to connect", lambda: electrum("getinfo")["connected"])
        yield electrum
    finally:
        electrum.process.kill()


def test_electrum_receives_pays_and_follows_a_replacement_and_a_reorganization(regtest, electrum):
    """The sender bumps the fee: Debian has disabled Electrum's own `bumpfee` (CVE-2026-117601)."""
    electrum("create")
    assert electrum("load_wallet")
    sender = Bdk(regtest, "tr", 2_000_000)
    regtest.control.mine()
    sender.sync()
    first = sender.pay(electrum("getunusedaddress"), 1_000_000)
    electrum.wait_for_history({first: 0})
    received = sender.bump(first)
    electrum.wait_for_history({received: 0})
    regtest.control.mine()
    electrum.wait_for_history({received: 1})

    paid = electrum("broadcast", tx=electrum("payto", destination=SOMEBODY, amount="0.006", feerate=2))
    electrum.wait_for_history({received: 1, paid: 0})
    regtest.control.mine()
    electrum.wait_for_history({received: 2, paid: 1})

    regtest.control.reorg(1, keep_mempool=True)
    electrum.wait_for_history({received: 3, paid: 0})
    regtest.control.mine()
    electrum.wait_for_history({received: 4, paid: 1})
    assert round(float(electrum("getbalance")["confirmed"]) * 1e8) == 400_000 - fee_of(regtest, paid)
    assert electrum("getinfo")["spv_nodes"] == 1
