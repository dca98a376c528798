"""Explorers that share PostgreSQL take over from a frozen one. Run it with testing/acceptance/postgres.sh."""

import contextlib
import os
import signal
import subprocess
import time

import pytest
from network import PATIENCE_S, SOMEBODY, free_port, wait_for
from test_failover import Site, mine
from test_operator_mistakes import IS_EXTENDED

SERVER = os.environ.get("SYNOD_POSTGRES")
WRITE_LOCK, SCAN_LOCK = 495788715876, 495788715877


@pytest.mark.skipif(not SERVER, reason="SYNOD_POSTGRES is not set")
def test_an_explorer_takes_over_from_one_that_freezes_while_it_writes(tmp_path):
    subprocess.run(["psql", f"{SERVER}/postgres", "-c", "CREATE DATABASE frozen"], check=True, timeout=PATIENCE_S)
    with contextlib.ExitStack() as stack:
        site, url = Site(tmp_path, stack), f"{SERVER}/frozen"
        psql = stack.enter_context(subprocess.Popen(["psql", "-qAt", url], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True))

        def select(sql):
            print(f"SELECT {sql};", file=psql.stdin, flush=True)
            return psql.stdout.readline().strip()

        def session(lock, state):
            return select(f"max(pid) FROM pg_locks WHERE locktype = 'advisory' AND objid = {lock % 2**32} AND {state}")

        node = site.node()
        options = ["--esplora-listen=127.0.0.1:0", "--node", node.url, "--database", url]
        first = site.start("explorer", *options)
        first.wait_ready()
        webhook = {"url": f"http://127.0.0.1:{free_port()}", "address": SOMEBODY}
        assert first.post("/v1/webhooks", webhook).status == 201
        scanner = wait_for("the scan for webhooks", lambda: session(SCAN_LOCK, "granted"))

        # The explorer is frozen while it waits for the write lock, and then gets it.
        select(f"pg_advisory_lock({WRITE_LOCK})")
        mine(node, 1)
        wait_for("a write", lambda: session(WRITE_LOCK, "NOT granted"))
        first.process.child.send_signal(signal.SIGSTOP)
        select(f"pg_advisory_unlock({WRITE_LOCK})")

        second = site.start("explorer", *options)
        wait_for("the block", lambda: second.get("/api/blocks/tip/height").text == "1")
        wait_for("the other's scan", lambda: session(SCAN_LOCK, "granted") not in ("", scanner))
        second.process.kill()
        first.process.child.send_signal(signal.SIGCONT)
        mine(node, 1)
        wait_for("the thawed explorer", lambda: first.get("/api/blocks/tip/height").text == "2")


@pytest.mark.skipif(not (SERVER and IS_EXTENDED), reason="SYNOD_POSTGRES or SYNOD_OPERATOR_SEEDS is not set")
def test_a_session_that_has_released_its_locks_may_be_idle(tmp_path):
    def query(sql):
        return subprocess.check_output(["psql", "-qAt", f"{SERVER}/postgres", "-c", sql], text=True, timeout=PATIENCE_S).strip()

    query("CREATE DATABASE idle")
    scanner = f"SELECT pid FROM pg_locks JOIN pg_stat_activity USING (pid) WHERE datname = 'idle' AND objid = {SCAN_LOCK % 2**32}"
    with contextlib.ExitStack() as stack:
        site = Site(tmp_path, stack)
        node = site.node()
        explorer = site.start("explorer", "--esplora-listen=127.0.0.1:0", "--node", node.url, "--database", f"{SERVER}/idle")
        explorer.wait_ready()
        assert explorer.post("/v1/webhooks", {"url": f"http://127.0.0.1:{free_port()}", "address": SOMEBODY}).status == 201
        session = wait_for("the scan for webhooks", lambda: query(scanner))
        node.process.kill()
        wait_for("the release of the lock", lambda: not query(scanner))
        # This write takes its turn on the same session, so the release is complete.
        assert explorer.post("/v1/webhooks", {"url": f"http://127.0.0.1:{free_port()}", "address": SOMEBODY}).status == 201
        explorer.process.child.send_signal(signal.SIGSTOP)
        # A session with a lock ends after 15 seconds.
        time.sleep(17)
        assert query(f"SELECT pid FROM pg_stat_activity WHERE pid = {session}") == session
