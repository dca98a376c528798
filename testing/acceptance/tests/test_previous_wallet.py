"""Over random histories, the wallet service responds as that of an earlier release does, and also on that release's files.

SYNOD_PREVIOUS_BIN names the folder with its programs, and SYNOD_HISTORIES the number of histories.
"""

import contextlib
import os
import random
import re

import pytest
from synod_client import ControlError, Network

from network import SOMEBODY, Person, Services

PREVIOUS = os.environ.get("SYNOD_PREVIOUS_BIN")
FIRST_SEED = int(os.environ.get("SYNOD_SWEEP_SEED", "0"))
OPTIONS = ("--preset", "regtest", "--mine", "manual", "--nodes", "1", "--seed", "1", "--wallet", "shop=1btc")
STEPS = 50
# The length of a signature depends on the txids that it covers. Fees are compared.
RANDOM_FIELDS = ("created_at", "vout", "vsize", "fee_rate_sat_vb")
NEW_FIELDS = ("fee_share_sat", "first_seen_at")


def comparable(value, txids):
    """Leaves out times and what is random: event ids, the order of a replacement's outputs, and so txids, which are numbered."""
    if isinstance(value, dict):
        kept = {key: item for key, item in value.items() if key not in RANDOM_FIELDS + NEW_FIELDS and not str(item).startswith("evt_")}
        if "first_seen_at" in value:
            del kept["payment_id"]
        if "recipients" in kept:
            kept["recipients"] = sorted(kept["recipients"], key=lambda it: it["amount_sat"])
        return {key: comparable(item, txids) for key, item in kept.items()}
    if isinstance(value, list):
        return [comparable(item, txids) for item in value]
    return re.sub("[0-9a-f]{64}", lambda txid: f"<{txids.setdefault(txid[0], len(txids))}>", value) if isinstance(value, str) else value


def respond(network, method, path, *rest):
    path = re.sub(r"<(\d+)>", lambda number: list(network.txids)[int(number[1])], path)
    try:
        return comparable(network.wallet("shop").call(method, path, *rest), network.txids)
    except ControlError as error:
        return error.status, error.code


def lists(network):
    names = ("payments", "withdrawals", "payouts", "account-events")
    return {name: respond(network, "GET", f"/{name}?limit=1000")["items"] for name in names}


def next_request(chance, step, seen):
    number = chance.randrange(STEPS // 3)
    recipient, details = {"address": SOMEBODY, "amount_sat": 500_000 + number}, {"label": f"l{number}", "metadata": {"n": f"a\n{number}"}}
    payment = {"recipients": [recipient], "fee_rate_sat_vb": chance.choice([0.01, 2, 2]), **details}
    txid = chance.choice(seen["payments"][:3])["txid"]
    higher = {"fee_rate_sat_vb": 5 + 3 * step, "cancel_later": chance.random() < 0.5}
    requests = [("POST", "/payments", payment, f"key-{number}"), ("POST", "/payouts", recipient | details, f"key-{number}")] * 2
    requests += [("POST", f"/payments/{txid}/{verb}", higher, f"{verb}-{step}") for verb in ("bump", "cancel", "cpfp")]
    requests += [("POST", "/payout-queue/flush"), ("POST", "/payments", payment)]
    requests += [("POST", f"/payouts/{it['id']}/retry") for it in seen["payouts"] if it["state"] == "failed"][:1]
    requests += [("DELETE", f"/payouts/{it['id']}") for it in seen["payouts"] if it["state"] == "queued"][1:2]
    return chance.choice(requests)


@pytest.mark.skipif(not PREVIOUS, reason="SYNOD_PREVIOUS_BIN is not set")
@pytest.mark.parametrize("seed", range(FIRST_SEED, FIRST_SEED + int(os.environ.get("SYNOD_HISTORIES", "1"))))
def test_the_responses_are_those_of_the_previous_release(seed, tmp_path_factory, monkeypatch):
    chance, folder, keyed = random.Random(seed), tmp_path_factory.mktemp("previous"), []
    with contextlib.ExitStack() as cleanup:
        with monkeypatch.context() as patch:
            patch.setenv("SYNOD_BIN", PREVIOUS)
            old = cleanup.enter_context(Network.up(folder, *OPTIONS))
        new = cleanup.enter_context(Network.up(tmp_path_factory.mktemp("current"), *OPTIONS))
        for network in old, new:
            network.txids = {}
            network.wallet("shop").configure_payouts(paused=True, fee_rate=2)
        seen = lists(old)
        assert lists(new) == seen
        for step in range(STEPS):
            request, blocks = next_request(chance, step, seen), chance.choice([0] * 12 + [1, 2, 6])
            assert respond(new, *request) == respond(old, *request), request
            keyed += [request] * (len(request) == 4)
            for network in (old, new) * bool(blocks):
                network.mine(blocks)
                if blocks == 2:
                    network.reorg(2, keep_mempool=True)
            seen = lists(old)
            assert lists(new) == seen, request
        events = old.wallet("shop").account_events()
        old.stop()
        migrated = cleanup.enter_context(Network.up(folder, *OPTIONS))
        migrated.txids = old.txids
        assert (lists(migrated), migrated.wallet("shop").account_events()) == (seen, events)
        for request in keyed:
            assert respond(migrated, *request) == respond(new, *request), request


@pytest.mark.skipif(not PREVIOUS, reason="SYNOD_PREVIOUS_BIN is not set")
def test_the_previous_wallet_pays_on_a_network_without_fees(tmp_path, monkeypatch):
    with Network.up(tmp_path, "--test", "--engine", "raft", "--no-fees") as network:
        monkeypatch.setenv("SYNOD_BIN", PREVIOUS)
        person = Person(tmp_path, Services(network.endpoints))
        person.hot("create", "old")
        network.faucet(person.hot("address", "new").strip(), 100_000)
        network.mine()
        txid = person.json("send", "--to", f"{SOMEBODY}:10000", "--yes")["txid"]
        network.mine()
        paid = network.explorer.transaction(txid)
        assert paid["status"]["confirmed"] and person.json("balance")["spendable_sat"] == 90_000 - paid["fee"]
