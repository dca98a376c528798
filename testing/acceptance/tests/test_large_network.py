"""What a read of the node, the explorer or JSON-RPC costs does not grow with the network, and no read stops a service.

CI checks that every read has a request that succeeds. With SYNOD_LARGE_NETWORK, the number of blocks and payments, each is also timed on
such a network and on one with a hundredth of it. Both are kept in target/large-networks, beside the tables of their costs.
SYNOD_READS selects reads by a pattern, and SYNOD_CROWDED_READS is how many of the slowest get 16 callers at once.
"""

import contextlib
import json
import os
import re
import sys

import pytest
from large_network.history import kept
from large_network.reads import LOOKUPS
from large_network.report import cost_table, crowd_table
from large_network.run import Run
from network import ROOT
from postgres_servers import PROGRAMS

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="costs are read from /proc")

LARGE = int(os.environ.get("SYNOD_LARGE_NETWORK", "0"))
SELECTED = os.environ.get("SYNOD_READS", "")
CROWDED = int(os.environ.get("SYNOD_CROWDED_READS", "12"))
KEPT = ROOT / "target" / "large-networks"
OF_OTHER_ENGINES = r"validator|owner|reward-pool|/rewards/\{o|stake|evidence|finality|member|slot|duties|agreement|committed"
# These pages and routes show seals, and are measured under every engine.
OF_ALL_ENGINES = r"lookup|explorer /(v1/)?(|blocks|block/\{name\}|blocks/\{block\}|miners|charts)$|node /v1/(chain|blocks/\{hash\})$"
# The explorer audits only blocks that it sees being made, a separate one has no faucet, and two searches are meant to find nothing.
UNAVAILABLE = r"audit|/faucet|/search, a"


def reads_of(run, engine):
    def applies(title):
        return re.search(OF_ALL_ENGINES, title) or (engine == "pow") != bool(re.search(OF_OTHER_ENGINES, title))

    selected = [it for it in run.reads() if applies(it.title) and re.search(SELECTED, it.title)]
    return [it for it in [*LOOKUPS.values(), *selected] if not run.database or it.interface in ("explorer", "electrum")]


def test_every_read_has_a_request_that_succeeds(tmp_path):
    failed = {}
    with contextlib.ExitStack() as stack:
        run = Run(stack, kept(tmp_path, "pow", 20), tmp_path / "run")
        for read in reads_of(run, "pow"):
            with run.client(read.interface) as client:
                reply = client.send(read.target, read.body)
            if reply.status >= 400 and not re.search(UNAVAILABLE, read.title):
                failed[read.title] = reply.status, reply.body[:200].decode(errors="replace")
    assert not failed, json.dumps(failed, indent=1)


@pytest.mark.skipif(not LARGE, reason="SYNOD_LARGE_NETWORK is not set")
@pytest.mark.parametrize("case", ["pow-sqlite", "pow-postgres", "dpos-sqlite", "dpos-postgres", "pos-sqlite", "bft-sqlite"])
def test_a_large_network_serves_what_a_small_one_does(tmp_path, case):
    engine, database = case.split("-")
    if database == "postgres" and not PROGRAMS:
        pytest.skip("PostgreSQL is not installed")
    file = KEPT / f"{case}-{LARGE}.md"
    with contextlib.ExitStack() as stack:
        run = Run(stack, kept(KEPT, engine, LARGE // 100), tmp_path / "small", database == "postgres")
        small = {it.title: run.measure(it) for it in reads_of(run, engine)}
    with contextlib.ExitStack() as stack:
        run = Run(stack, kept(KEPT, engine, LARGE), tmp_path / "large", database == "postgres")
        reads = reads_of(run, engine)
        large = {it.title: run.measure(it) for it in reads}
        file.write_text(cost_table(small, large, run.indexing_s))
        slowest = sorted(reads, key=lambda it: -large[it.title].again_s)[:CROWDED]
        idle = {interface: run.observe(interface) for interface in {it.interface for it in slowest}}
        crowded = {it.title: run.beside_callers(it) for it in slowest}
        file.write_text(f"{file.read_text()}\n{crowd_table(idle, crowded)}")
    print(file.read_text())
    assert {title: it.status for title, it in large.items() if it.status >= 500 > small[title].status} == {}
