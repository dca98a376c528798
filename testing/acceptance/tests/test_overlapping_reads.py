"""The write-ahead logs of a node and an explorer stay bounded while a read is always open."""

import concurrent.futures
import contextlib
import sqlite3
import threading

from network import Network

MIB = 1 << 20
# Longer than a lookup, and than a commit.
READ_S = 0.3


def keep_reading(databases, stop):
    """Begins each read before the last one ends."""
    with contextlib.ExitStack() as last:
        while not stop.wait(READ_S):
            with contextlib.ExitStack() as following:
                for path in databases:
                    reader = following.enter_context(contextlib.closing(sqlite3.connect(f"file:{path}?mode=ro", uri=True)))
                    reader.execute("BEGIN")
                    reader.execute("SELECT count(*) FROM sqlite_master").fetchall()
                last.close()
                last.push(following.pop_all())


def test_overlapping_reads_do_not_grow_a_write_ahead_log(tmp_path):
    network, stop = Network(tmp_path, "--preset", "regtest", "--nodes", "1", "--mine", "manual"), threading.Event()
    with contextlib.ExitStack() as stack:
        stack.callback(network.stop)
        [node], [index] = tmp_path.glob("data/nodes/*/node.sqlite"), tmp_path.glob("data/explorer/**/*.sqlite")
        # The limit, the 4 MiB after which the writer pauses, and as much for the commits during a read.
        bounds = {node: (4 + 8) * MIB, index: (16 + 8) * MIB}
        reading = stack.enter_context(concurrent.futures.ThreadPoolExecutor()).submit(keep_reading, bounds, stop)
        stack.callback(stop.set)
        sizes = dict.fromkeys(bounds, 0)
        for _ in range(1000):
            network.mine()
            sizes = {path: max(size, path.with_name(f"{path.name}-wal").stat().st_size) for path, size in sizes.items()}
        stop.set()
        reading.result()
    assert {path.name: size for path, size in sizes.items() if size > bounds[path]} == {}
