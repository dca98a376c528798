"""The records, proofs, receipt, backup, webhook, Raft snapshot and bitcoind directory of earlier releases open whole."""

import contextlib
import http.server
import json
import queue
import sqlite3
import threading
import types

import pytest

import released
from network import PATIENCE_S, SOMEBODY, Network, Person, Process, bearer, free_port, get, post

BITCOIND_TOKENS = {"eaeb0ee3": "synod/node/token"} | dict.fromkeys(released.full_releases("6e8a08b9"), "wallets/synod/wallet.token")


@contextlib.contextmanager
def receiver():
    """Yields the URL of a webhook receiver, and the queue of its events."""
    events = queue.Queue()

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_POST(self):
            events.put(json.loads(self.rfile.read(int(self.headers["Content-Length"]))))
            self.send_response(204)
            self.end_headers()

    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield f"http://127.0.0.1:{server.server_port}/", events
        server.shutdown()


def redirect_webhooks(data, url):
    """Replaces the stored receiver, whose port may belong to another program now; returns the undelivered events."""
    with contextlib.closing(sqlite3.connect(data / "explorer/explorer.sqlite")) as database, database:
        database.execute("UPDATE webhooks SET url = ?", [url])
        return [json.loads(body) for [body] in database.execute("SELECT body FROM webhook_messages ORDER BY sequence")]


@pytest.fixture(scope="module", params=released.full_releases("eaeb0ee3"))
def stored(request, tmp_path_factory):
    folder = tmp_path_factory.mktemp("features")
    released.unpack(request.param, "features", folder)
    data = (folder / "net").rename(folder / "data")
    snapshot = data / "snapshots/kept"
    (folder / "wallets").rename(folder / "hot")
    value, newer, older, payment, webhooks, *bitcoind = (folder / "files/facts.txt").read_text("utf-8").splitlines()
    with receiver() as (url, events), released.without_old_peers(data), released.without_old_peers(snapshot):
        redirect_webhooks(snapshot, url)
        undelivered = redirect_webhooks(data, url)
        network = Network(folder)
        yield types.SimpleNamespace(
            release=request.param,
            folder=folder,
            network=network,
            person=Person(folder, network, released.PASSWORD),
            events=events,
            undelivered=undelivered,
            value=value,
            versions=[newer, older],
            payment=payment,
            webhooks=json.loads(webhooks),
            bitcoind=bitcoind,
        )
        assert network.stop() == 0


def ana(stored, *arguments, **options):
    return stored.person.hot("-w", "ana", *arguments, **options).strip()


def check_state(stored):
    assert ana(stored, "record", "get", "cargo", "box/1") == stored.value
    history = stored.person.json("-w", "ana", "record", "history", "cargo", "box/1")
    assert [entry["version"] for entry in history] == stored.versions
    wallet = stored.network.endpoints["wallet"]
    order = {"recipients": [{"address": SOMEBODY, "amount_sat": 50_000}], "label": "order 1"}
    headers = bearer(wallet["token"]) | {"Idempotency-Key": "order-1"}
    assert post(f"{wallet['url']}/v1/wallets/shop/payments", order, headers=headers).json["txid"] == stored.payment
    webhooks = get(f"{stored.network.pages}/v1/webhooks", headers=bearer(stored.network.endpoints["control"]["token"])).json
    assert [{"id": webhook["id"], "address": webhook["address"]} for webhook in webhooks] == stored.webhooks


def test_undelivered_webhook_events_arrive_in_order(stored):
    assert stored.undelivered
    assert [stored.events.get(timeout=PATIENCE_S) for _ in stored.undelivered] == stored.undelivered


def test_records_idempotency_keys_and_webhooks_are_kept(stored):
    check_state(stored)


def test_proofs_and_receipts_verify(stored):
    owner = ana(stored, "record", "writer")
    stored.person.run("synod-node", "check-record", "--network", "data/network.toml", "--owner", owner, "files/record.json")
    ana(stored, "stamp", "verify", "files/sale.txt")
    ana(stored, "reserves", "verify", "files/audit.proof", "audit-1")


def test_a_backup_restores_keys_and_coins(stored):
    person = stored.person
    person.hot("restore", "files/ana.backup", "--name", "again")
    assert person.hot("-w", "again", "record", "writer").strip() == ana(stored, "record", "writer")
    assert person.json("-w", "again", "balance")["total_sat"] == person.json("-w", "ana", "balance")["total_sat"] > 0


def test_reverting_to_the_raft_snapshot_undoes_a_write(stored):
    ana(stored, "record", "put", "cargo", "box/2", "new", "--wait", "final")
    later = get(f"{stored.network.node()}/v1/chain").json["best_block_hash"]
    stored.person.run("synod", "snapshot", "revert", "kept", "--data", "data")
    assert get(f"{stored.network.node()}/v1/blocks/{later}").status == 404
    check_state(stored)


def test_the_bitcoind_directory_has_its_chain_mempool_and_wallet(stored):
    programs = stored.folder / "bin"
    stored.person.run("synod", "compat", "link", programs)
    options = ["-regtest", f"-datadir={stored.folder / 'core'}", f"-rpcport={free_port()}"]
    token = stored.folder / "core/regtest" / BITCOIND_TOKENS[stored.release]
    secret = token.read_text()
    # By default a saved mempool expires after two weeks, and the archive gets older.
    expiry = "-mempoolexpiry=1000000"
    daemon = Process([programs / "bitcoind", *options, "-listen=0", "-wallet=w", expiry], stored.folder / "bitcoind.log")
    try:
        methods = ["getbestblockhash", "getrawmempool", "getbalance"]
        printed = "".join(stored.person.run(programs / "bitcoin-cli", *options, "-rpcwait", method) for method in methods)
        assert printed.splitlines() == stored.bitcoind
    finally:
        assert daemon.stop() == 0
    assert token.read_text() == secret
