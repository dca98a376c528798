"""A wallet service apart from its network, as the archives `killed` and `restores` are recorded and opened."""

import hashlib
import json
import signal
from pathlib import Path
from typing import Any

from bitcoin.segwit_addr import encode
from synod_client import Wallet
from synod_client.service import Service

import released
from copied_files import as_original
from exchange.deployment import Service as Program
from network import Network, get


def unpack(release: str, archive: str, folder: Path, is_copy: bool = False) -> Any:
    """Returns the facts of an archive. Unless `is_copy`, its wallets have true markers with their revisions, as in an upgrade."""
    released.unpack(release, archive, folder, is_copy=True)
    (folder / "net").rename(folder / "data")
    if not is_copy:
        as_original(folder / "hot")
    return json.loads((folder / "files/facts.json").read_text())


def payee(wallet: Wallet) -> str:
    """An address that only this wallet pays."""
    return encode("bcrt", 0, hashlib.sha256(wallet.name.encode()).digest()[:20])


def paid(network: Network, wallet: Wallet) -> list[int]:
    """The amounts that a wallet's payee has, also in the mempool."""
    return sorted(coin["value"] for coin in get(f"{network.api}/address/{payee(wallet)}/utxo").json)


def order(wallet: Wallet, route: str, key: str | None, amount_sat: int, **fields: Any) -> Any:
    recipient = {"address": payee(wallet), "amount_sat": amount_sat}
    return wallet.call("POST", route, (recipient if route == "/payouts" else {"recipients": [recipient]}) | fields, key)


def payouts(wallet: Wallet) -> list[dict[str, Any]]:
    return [{name: it.get(name) for name in ("id", "request_id", "amount_sat", "state", "txid")} for it in wallet.payouts()]


class Shops:
    """Serves the wallets in `folder/hot` until the end of a `with` block, which stops it cleanly unless it was killed."""

    def __init__(self, folder: Path, network: Network) -> None:
        self.program = Program(folder, {"SYNOD_WALLET_DIR": str(folder / "hot"), "SYNOD_EXPLORER": network.api}, "synod-wallet", "serve")

    def __enter__(self) -> "Shops":
        try:
            self.program.start()
        except BaseException:
            self.program.kill()
            raise
        self.token = (self.program.data / "wallet.token").read_text().strip()
        return self

    def __exit__(self, *_: object) -> None:
        self.program.process.stop(signal.SIGTERM)

    def wallet(self, name: str, token: str | None = None) -> Wallet:
        return Wallet(self.program.url, token or self.token, name)

    def unlocked(self, name: str) -> Wallet:
        wallet = self.wallet(name)
        wallet.unlock(released.PASSWORD)
        return wallet

    def create(self, name: str, **fields: str) -> Any:
        """Creates a wallet with a keystore, and leaves it unlocked."""
        return Service(self.program.url, self.token).call("POST", "/v1/wallets", {"name": name, "passphrase": released.PASSWORD, **fields})
