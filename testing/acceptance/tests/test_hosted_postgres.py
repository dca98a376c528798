"""The explorer with what hosted databases come with: poolers, replicas and failovers."""

import concurrent.futures
import contextlib
import itertools
import subprocess

import pytest
from network import PATIENCE_S, SOMEBODY, Network, post, program, wait_for
from postgres_servers import PGBOUNCER, PROGRAMS, PgBouncer, Postgres
from test_failover import Site, mine
from test_frozen_explorer import WRITE_LOCK
from test_webhooks import receiver  # noqa: F401

pytestmark = pytest.mark.skipif(not PROGRAMS, reason="PostgreSQL is not installed")
needs_pgbouncer = pytest.mark.skipif(not PGBOUNCER, reason="PgBouncer is not installed")
IGNORED = {"ignore_startup_parameters": "extra_float_digits"}
TABLES = "SELECT count(*) FROM pg_tables WHERE schemaname = 'public'"
NAMES = (f"index_{number}" for number in itertools.count())


@pytest.fixture
def stack():
    with contextlib.ExitStack() as stack:
        yield stack


@pytest.fixture
def site(tmp_path, stack):
    return Site(tmp_path, stack)


@pytest.fixture(scope="module")
def server():
    with contextlib.ExitStack() as stack:
        yield Postgres(stack)


@pytest.fixture
def database(server):
    server.sql(f"CREATE DATABASE {(name := next(NAMES))}")
    yield name
    server.sql(f"DROP DATABASE {name} WITH (FORCE)")


@pytest.fixture
def pair(stack, server):
    """A primary, its standby, and the connection string of both."""
    primary = Postgres(stack, server)
    primary.sql("SELECT pg_promote()")
    standby = Postgres(stack, primary)
    return primary, standby, f"postgres://admin@127.0.0.1:{primary.port},127.0.0.1:{standby.port}/postgres"


def start_explorer(site, node_url, database_url):
    explorer = site.start("explorer", "--esplora-listen=127.0.0.1:0", "--node", node_url, "--database", database_url)
    explorer.wait_ready()
    return explorer


def run_explorer(*arguments):
    return subprocess.run([program("synod-explorer"), *arguments], capture_output=True, text=True, timeout=PATIENCE_S)


def subscribe(explorer, url):
    assert explorer.post("/v1/webhooks", {"url": url, "address": SOMEBODY, "format": "events", "confirmations": 1}).status == 201


@needs_pgbouncer
@pytest.mark.parametrize(
    "settings",
    [
        {"pool_mode": "transaction", **IGNORED},
        {"pool_mode": "transaction", "server_round_robin": 1, **IGNORED},
        {"pool_mode": "transaction", "default_pool_size": 1, **IGNORED},
        {"pool_mode": "statement", **IGNORED},
        {"pool_mode": "session"},
    ],
    ids=["transaction", "round robin", "one session", "statement", "session without the setting"],
)
def test_an_unsuitable_pooler_is_refused_with_the_cure_and_left_unchanged(server, database, site, stack, tmp_path, settings):
    pooler = PgBouncer(stack, server, **settings)
    with concurrent.futures.ThreadPoolExecutor() as clients:
        list(clients.map(lambda _: pooler.sql("SELECT pg_sleep(0.1)", database), range(3)))
    serve = ["--data", tmp_path / "data", "--node", site.node().url, "--listen=127.0.0.1:0", "--esplora-listen=127.0.0.1:0"]
    for command in ["export", "--out", tmp_path / "out"], serve:
        done = run_explorer(*command, "--database", pooler.url(database))
        assert done.returncode == 1 and "pool_mode = session" in done.stderr and "= extra_float_digits" in done.stderr, done
    traces = f"SELECT current_setting('enable_seqscan'), ({TABLES}), count(*) FROM pg_prepared_statements"
    assert {pooler.sql(traces, database) for _ in range(4)} == {"on|0|0"}


@needs_pgbouncer
def test_explorers_share_a_pooler_in_session_mode(server, database, site, stack, receiver):  # noqa: F811
    pooler, node = PgBouncer(stack, server, pool_mode="session", default_pool_size=60, **IGNORED), site.node()
    explorers = [start_explorer(site, node.url, pooler.url(database)) for _ in range(2)]
    subscribe(explorers[0], receiver.url)
    for height in 1, 2, 3:
        mine(node, 1)
        assert [it.get(f"/api/address/{SOMEBODY}").json["chain_stats"]["tx_count"] for it in explorers] == [height] * 2
    wait_for("the messages", lambda: len(receiver.events) >= 3)
    assert [it["data"]["block_height"] for it in receiver.events] == [1, 2, 3]
    assert [it.process.stop() for it in explorers] == [0, 0]
    assert pooler.sql("SHOW enable_seqscan", database) == "on"


@pytest.mark.parametrize("lost,is_read", [(1, False), (1, True), (150, True), ("the tables", False)])
def test_the_explorer_is_right_again_before_it_is_ready_after_a_failover(site, pair, lost, is_read):
    (primary, standby, url), node = pair, site.node()
    mine(node, 3)
    if lost == "the tables":
        standby.fall_behind()
    explorer = start_explorer(site, node.url, url)
    if lost != "the tables":
        standby.fall_behind()
        mine(node, lost)
    height = node.get("/v1/chain").json["height"]
    wait_for("the index", lambda: primary.sql("SELECT max(height) FROM blocks") == str(height))
    primary.crash()
    wait_for("the outage", lambda: explorer.get("/health/ready").status == 503)
    standby.take_over()
    if is_read:
        first = wait_for("a response", lambda: (it := explorer.get(f"/api/address/{SOMEBODY}")).status != 503 and it)
        assert first.json["chain_stats"]["tx_count"] == height
    explorer.wait_ready()
    # A request could prompt the repair.
    assert standby.sql("SELECT max(height), (SELECT count(*) FROM meta WHERE key = 'chain_id') FROM blocks") == f"{height}|1"
    mine(node, 1)
    assert explorer.get(f"/api/address/{SOMEBODY}").json["chain_stats"]["tx_count"] == height + 1


def test_events_that_a_failover_repeats_keep_their_ids(site, stack, pair, receiver, tmp_path):  # noqa: F811
    primary, standby, url = pair
    network = Network(tmp_path, "--test", "--engine", "raft", "--nodes", "1", "--wallet", "alice=1btc")
    stack.callback(network.stop)
    subscribe(start_explorer(site, network.node(), url), receiver.url)

    def pay():
        txid = network.control.wallet("alice").pay(SOMEBODY, 7000)
        wait_for("the payment", lambda: receiver.types(txid))
        return txid

    def confirm(txid):
        network.control.mine()
        wait_for("finality", lambda: "final" in receiver.types(txid))
        return txid

    pending = pay()
    standby.fall_behind()
    txids = [confirm(pending), confirm(pay())]
    primary.crash()
    standby.take_over()
    confirm(pay())
    for txid in txids:
        assert [it for it in receiver.types(txid) if it != "seen"] == ["confirmed", "final"] * 2
        ids = [it["id"] for it in receiver.events if it["data"]["txid"] == txid and it["type"] != "payment.seen"]
        assert ids[:2] == ids[2:] and ids[0] != ids[1]


@pytest.mark.parametrize("is_removal_lost", [True, False])
def test_a_confirmation_has_a_new_id_after_each_removal_also_a_repeated_one(site, pair, receiver, tmp_path, is_removal_lost):  # noqa: F811
    primary, standby, url = pair
    network = Network(tmp_path, "--test", "--engine", "pow", "--nodes", "1", "--wallet", "alice=1btc")
    site.stack.callback(network.stop)
    longer_branch = {"hash": network.control.mine(2)[0]}
    assert post(f"{network.node()}/dev/v1/chain/invalidate", longer_branch).status < 300
    subscribe(start_explorer(site, network.node(), url), receiver.url)

    def pay():
        txid = network.control.wallet("alice").pay(SOMEBODY, 7000)
        network.control.mine()
        wait_for("the confirmation", lambda: "confirmed" in receiver.types(txid))
        return txid

    def fall_behind():
        wait_for("the record of the delivery", lambda: primary.sql("SELECT finished = queued FROM webhooks") == "t")
        standby.fall_behind()

    txid = pay()
    if is_removal_lost:
        fall_behind()
    assert post(f"{network.node()}/dev/v1/chain/reconsider", longer_branch).status < 300
    wait_for("the removal", lambda: "unconfirmed" in receiver.types(txid))
    if not is_removal_lost:
        fall_behind()
    network.control.mine()
    wait_for("the second confirmation", lambda: receiver.types(txid).count("confirmed") == 2)
    primary.crash()
    standby.take_over()
    pay()

    assert receiver.types(txid).count("confirmed") == 3
    accepted = {it["id"]: it["type"] for it in receiver.events if it["data"]["txid"] == txid and it["type"] != "payment.seen"}
    assert list(accepted.values()) == ["payment.confirmed"] + ["payment.unconfirmed", "payment.confirmed"] * (1 + is_removal_lost)


def test_an_export_only_reads(server, database, site, stack, tmp_path):
    def export(url, out="refused"):
        done = run_explorer("export", "--database", url, "--out", tmp_path / out)
        files = {it.relative_to(tmp_path / out): it.read_bytes() for it in (tmp_path / out).rglob("*.parquet")}
        assert (done.returncode == 0) == bool(files), done
        return files or done.stderr

    assert "has no index" in export(server.url(database)) and server.sql(TABLES, database) == "0"
    node = site.node()
    mine(node, 3)
    start_explorer(site, node.url, server.url(database)).process.stop()
    expected = export(server.url(database), "owner")
    server.sql("CREATE ROLE analyst LOGIN; GRANT SELECT ON ALL TABLES IN SCHEMA public TO analyst", database)
    server.sql("REVOKE SELECT ON webhooks FROM analyst; REVOKE CREATE ON SCHEMA public FROM PUBLIC", database)
    server.sql(f"ALTER DATABASE {database} SET default_transaction_isolation = serializable")
    assert export(server.url(database, "analyst"), "analyst") == expected
    assert export(Postgres(stack, server).url(database, "analyst"), "replica") == expected

    server.sql("DELETE FROM schema_steps WHERE step > 6", database)
    assert "start the explorer once" in export(server.url(database))
    assert server.sql("SELECT max(step) FROM schema_steps", database) == "6"
    server.sql("INSERT INTO schema_steps VALUES (1000)", database)
    assert "newer release" in export(server.url(database))


def test_a_write_sees_the_commit_that_it_waited_for_whatever_the_default_isolation(server, database, site):
    server.sql(f"ALTER DATABASE {database} SET default_transaction_isolation = 'repeatable read'")
    explorer = start_explorer(site, site.node().url, server.url(database))
    names = f"{explorer.url}/v1/names", [{"type": "addr", "ref": SOMEBODY, "label": "Shop"}]
    assert post(*names).status == 200
    with (
        concurrent.futures.ThreadPoolExecutor() as client,
        subprocess.Popen(server.psql(database), stdin=subprocess.PIPE, text=True) as other,
    ):
        print(f"BEGIN; SELECT pg_advisory_xact_lock({WRITE_LOCK}); UPDATE names SET name = 'Other';", file=other.stdin, flush=True)
        wait_for("the lock", lambda: server.sql("SELECT count(*) FROM pg_stat_activity WHERE query LIKE 'UPDATE names%'") == "1")
        response = client.submit(post, *names)
        wait_for("the write", lambda: server.sql("SELECT count(*) FROM pg_locks WHERE NOT granted") == "1")
        other.communicate("COMMIT;")
        assert response.result().status == 200
