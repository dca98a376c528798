"""Under `--test`, the clients' wallets are created without a key derivation. Their keystores are like any other."""

import re

import pytest
from synod_client import WALLET_PASSPHRASE, ControlError, Network

from network import ROOT, bearer, post


def salt(folder, name):
    return re.search(rb'"salt":"(\w+)"', next(folder.glob(f"data/wallet/wallets/{name}.wallet")).read_bytes())[1]


def test_only_the_clients_passphrase_has_a_known_key_also_after_a_revert(tmp_path):
    with Network.up(tmp_path, "--test", "--no-ephemeral", "--nodes=1") as network:
        network.save_snapshot("empty")
        network.create_wallet("first")
        known = salt(tmp_path, "first")
        network.revert("empty")
        second, service = network.create_wallet("second"), network.endpoints["wallet"]
        assert post(f"{service['url']}/v1/wallets", {"name": "own", "passphrase": "mine"}, headers=bearer(service["token"])).status == 201
        assert salt(tmp_path, "second") == known != salt(tmp_path, "own")
        with pytest.raises(ControlError, match="bad-password"):
            second.call("POST", "/unlock", {"passphrase": "mine"})
        second.call("POST", "/unlock", {"passphrase": WALLET_PASSPHRASE})
        backup = second.call("POST", "/backup", {"passphrase": WALLET_PASSPHRASE})["backup"]
        network.wallet("copy").call("POST", "/restore", {"backup": backup, "passphrase": WALLET_PASSPHRASE})


def test_another_network_derives_each_key(tmp_path):
    with Network.up(tmp_path, "--preset=regtest", "--mine=manual", "--nodes=1") as network:
        for name in "first", "second":
            network.create_wallet(name)
        assert salt(tmp_path, "first") != salt(tmp_path, "second")


@pytest.mark.parametrize("path", ["clients/js/src/wallet.js", "clients/rust/src/network.rs"])
def test_all_clients_have_the_same_passphrase(path):
    assert re.search(rf"WALLET_PASSPHRASE\b.* = ['\"]{WALLET_PASSPHRASE}['\"];", (ROOT / path).read_text())
