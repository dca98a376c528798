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


def test_bdk_receives_pays_bumps_and_follows_a_reorganization(regtest):
    wallet = outside.Bdk("wpkh", WORDS).wallet
    client = bdk.ElectrumClient(regtest.endpoints["electrum"])

    def sync():
        wallet.apply_update(client.full_scan(wallet.start_full_scan().build(), 5, 5, True))
        balance = wallet.balance()
        return balance.confirmed.to_sat(), balance.total.to_sat()

    def send(psbt):
        assert wallet.sign(psbt)
        return client.transaction_broadcast(psbt.extract_tx()), psbt.fee()

    regtest.faucet(str(wallet.reveal_next_address(bdk.KeychainKind.EXTERNAL).address), 1_000_000)
    assert sync() == (0, 1_000_000)
    regtest.control.mine()
    assert sync() == (1_000_000, 1_000_000)

    recipient = bdk.Address(SOMEBODY, bdk.Network.REGTEST).script_pubkey()
    builder = bdk.TxBuilder().add_recipient(recipient, bdk.Amount.from_sat(600_000))
    first, fee = send(builder.fee_rate(bdk.FeeRate.from_sat_per_vb(2)).finish(wallet))
    assert sync() == (0, 400_000 - fee)
    bumped, fee = send(bdk.BumpFeeTxBuilder(first, bdk.FeeRate.from_sat_per_vb(20)).finish(wallet))
    assert get(f"{regtest.api}/mempool/txids").json == [str(bumped)]
    regtest.control.mine()
    assert sync() == (400_000 - fee, 400_000 - fee)

    regtest.control.reorg(1, keep_mempool=True)
    assert sync() == (0, 400_000 - fee)


class Electrum:
    """Electrum's daemon with a new wallet. It knows one server, and its directory is its own."""

    def __init__(self, folder, server):
        self.port = free_port()
        config = {
            "server": f"{server}:t", "oneserver": True, "auto_connect": False, "use_exchange_rate": False, "check_updates": False,
            "rpcport": self.port, "rpcuser": "test", "rpcpassword": "test",
        }
        (folder / "regtest").mkdir()
        (folder / "regtest" / "config").write_text(json.dumps(config))
        self.process = Process(["electrum", "--regtest", "--dir", str(folder), "daemon", "-v"], folder / "electrum.log")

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


def test_electrum_receives_pays_bumps_and_follows_a_reorganization(regtest, electrum):
    electrum("create")
    assert electrum("load_wallet")
    received = regtest.faucet(electrum("getunusedaddress"), 1_000_000)
    electrum.wait_for_history({received: 0})
    regtest.control.mine()
    electrum.wait_for_history({received: 1})

    payment = electrum("payto", destination=SOMEBODY, amount="0.006", feerate=2, rbf=True)
    first = electrum("broadcast", tx=payment)
    electrum.wait_for_history({received: 1, first: 0})
    bumped = electrum("broadcast", tx=electrum("bumpfee", tx=payment, new_fee_rate=20))
    assert first not in get(f"{regtest.api}/mempool/txids").json
    electrum.wait_for_history({received: 1, bumped: 0})
    regtest.control.mine()
    electrum.wait_for_history({received: 2, bumped: 1})

    regtest.control.reorg(1, keep_mempool=True)
    electrum.wait_for_history({received: 3, bumped: 0})
    regtest.control.mine()
    electrum.wait_for_history({received: 4, bumped: 1})
    change = 400_000 - get(f"{regtest.api}/tx/{bumped}").json["fee"]
    assert round(float(electrum("getbalance")["confirmed"]) * 1e8) == change
    assert electrum("getinfo")["spv_nodes"] == 1
