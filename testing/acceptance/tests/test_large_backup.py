"""The backup of a wallet with many customers is restored over REST and by the command line.

SYNOD_BACKUP_CUSTOMERS sets their number. Each has a labelled address and a deposit.
"""

import base64
import json
import os
import time

from synod_client import WALLET_PASSPHRASE, Network

from network import Person, Services, bearer, post

CUSTOMERS = int(os.environ.get("SYNOD_BACKUP_CUSTOMERS", "20"))
DEPOSIT_SAT = 1_000
MAX_SKIPPED = 10_000
DEPOSITS_PER_PAYMENT = 250
# A read indexes the new deposits, and must stay within the request timeout.
DEPOSITS_PER_READ = 2_500
# More than any other route accepts. The request for a small backup is padded to it.
MIN_BODY_BYTES = 40 << 20
PASSPHRASE = {"passphrase": WALLET_PASSPHRASE}


def add_customers(network, wallet):
    """Returns the label of each address."""
    for index in [*range(MAX_SKIPPED, CUSTOMERS, MAX_SKIPPED), CUSTOMERS]:
        wallet.call("POST", "/addresses", {"min_index": index})
    labels = {it["address"]: f"customer {it['index']}" for it in wallet.items("/addresses?limit=1000") if it["index"]}
    wallet.call("POST", "/labels", "\n".join(json.dumps({"type": "addr", "ref": ref, "label": label}) for ref, label in labels.items()))
    payer = network.create_wallet("payer", 2 * CUSTOMERS * DEPOSIT_SAT)
    recipients = [{"address": address, "amount_sat": DEPOSIT_SAT} for address in labels]
    for first in range(0, CUSTOMERS, DEPOSITS_PER_PAYMENT):
        payer.call("POST", "/payments", {"recipients": recipients[first : first + DEPOSITS_PER_PAYMENT]})
        network.mine()
        if first % DEPOSITS_PER_READ == 0:
            wallet.call("GET", "/deposits?limit=1")
    network.mine(6)
    return labels


def test_a_backup_of_many_customers_is_restored(tmp_path):
    with Network.up(tmp_path, "--test", "--nodes", "1") as network:
        wallet = network.create_wallet("exchange")
        labels = add_customers(network, wallet)
        deposits = list(wallet.items("/deposits?limit=1000"))
        assert {it["address"]: it["label"] for it in deposits} == labels
        backup = wallet.call("POST", "/backup", PASSPHRASE)["backup"]
        size = (tmp_path / "backup").write_bytes(base64.b64decode(backup))
        wallet.call("DELETE", "?confirmed=true")

        body = json.dumps({"backup": backup, **PASSPHRASE}).ljust(MIN_BODY_BYTES)
        headers = bearer(network.endpoints["wallet"]["token"]) | {"Content-Type": "application/json"}
        started = time.monotonic()
        response = post(f"{wallet.url}/restore", body, headers=headers, timeout=3600)
        assert response.status == 201, response.text
        print(f"{CUSTOMERS} customers, {size / 2**20:.1f} MiB, restored over REST in {time.monotonic() - started:.1f} s")
        assert "not scanned" not in response.text
        assert list(wallet.items("/deposits?limit=1000")) == deposits

        operator = Person(tmp_path, Services(network.endpoints), WALLET_PASSPHRASE)
        assert "not scanned" not in operator.hot("restore", "backup", "--json")
        assert operator.json("balance")["total_sat"] == wallet.balance()["total_sat"] == CUSTOMERS * DEPOSIT_SAT
        assert {it["address"]: it["label"] for it in operator.json("address", "list") if it["label"]} == labels
