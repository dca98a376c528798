"""What a wallet's routes and commands cost does not grow with its history.

A plain run counts the rows that each request reads on a small wallet. With SYNOD_OLD_WALLET, the number of payments, deposits and
addresses, every route and command also runs on such a wallet and on one with 1,000. Both are kept in target/old-wallets, beside the
tables of their costs.
"""

import contextlib
import os
import pty
import select
import subprocess
import sys
import termios
from pathlib import Path

import pytest

from network import PATIENCE_S, ROOT, program, wait_for
from old_wallet.commands import run_commands
from old_wallet.history import first_sync_s, kept
from old_wallet.report import LINEAR, misses, table
from old_wallet.routes import payment, run_routes
from old_wallet.run import Run

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="costs are read from /proc")

SMALL, YOUNG, OLD = 800, 1_000, int(os.environ.get("SYNOD_OLD_WALLET", "0"))
KEPT = ROOT / "target" / "old-wallets"
# SQLite takes at least this many steps for a row that it examines and does not return.
STEPS_PER_ROW = 5
FIRST_EVENTS = "GET /account-events, first read"


def costs(history, folder, recipes, is_counting=False):
    folder.mkdir()
    with contextlib.closing(Run(history, folder, is_counting)) as run:
        recipes(run)
    return run.costs


def outcomes(measured):
    return {title: (it.status, it.warnings) for title, it in measured.items()}


@pytest.fixture(scope="module")
def small(tmp_path_factory):
    return kept(tmp_path_factory.mktemp("small"), SMALL)


@pytest.fixture(scope="module")
def counted(small):
    return costs(small, small.parent / "run", run_routes, is_counting=True)


@pytest.fixture
def run(small, tmp_path):
    with contextlib.closing(Run(small, tmp_path)) as opened:
        yield opened


def test_no_request_reads_a_row_for_each_payment(counted):
    # A payment and its deposit are two transactions.
    growing = {title: it for title, it in counted.items() if it.rows >= SMALL or it.steps >= 2 * SMALL * STEPS_PER_ROW}
    assert {title: (it.rows, it.steps) for title, it in growing.items() if not it.is_whole and title != FIRST_EVENTS} == {}
    # The counts notice a request that does.
    assert counted["GET /history/export"].rows >= SMALL
    assert counted["GET /history/export"].steps >= 2 * SMALL * STEPS_PER_ROW


@pytest.mark.parametrize("title", ["GET /deposits, first read", "GET /transactions", "POST /rescan"])
def test_what_reads_the_whole_history_does_not_load_it(counted, title):
    assert "FROM checkpoint" in counted[title].log
    assert "FROM transactions ORDER BY txid" not in counted[title].log


def test_the_first_page_of_account_events_indexes_only_a_part_of_the_history(counted):
    assert counted[FIRST_EVENTS].rows < counted["GET /deposits, first read"].rows / 2


@pytest.mark.parametrize(
    "title",
    ["GET /deposits, first read", "GET /history/statement", "GET /history/export", "GET /payments, first by address", "POST /rescan"],
)
def test_what_reads_the_whole_history_logs_its_progress(counted, title):
    assert "progress" in counted[title].log


def test_the_scan_after_a_restore_logs_its_progress(counted):
    assert "scanning addresses" in counted["POST /restore/file"].log


def is_writing_to_stderr(pid):
    """Returns whether a thread waits in a system call on file descriptor 2."""
    with contextlib.suppress(FileNotFoundError, ProcessLookupError):
        return any(it.read_text().split()[1:2] == ["0x2"] for it in Path(f"/proc/{pid}/task").glob("*/syscall"))


@pytest.mark.skipif(not Path("/proc/self/syscall").exists(), reason="the kernel does not show system calls")
@pytest.mark.parametrize("options", [[], ["--statement"]])
def test_a_payment_succeeds_in_the_middle_of_an_export(run, options):
    """A suspended terminal holds the export at its first report of progress."""
    run.start()
    screen, terminal = pty.openpty()
    termios.tcflow(terminal, termios.TCOOFF)
    line = [program("synod-wallet"), "history", "--csv", *options]
    before = run.person.hot(*line[1:])
    with (
        open(run.folder / "export.csv", "w") as file,
        subprocess.Popen(line, stdout=file, stderr=terminal, env=run.person.environment) as export,
    ):
        try:
            wait_for("the first report", lambda: export.poll() is not None or is_writing_to_stderr(export.pid))
            assert run.prepare("createPayment", payment())["state"] == "pending"
            assert export.poll() is None
        finally:
            termios.tcflow(terminal, termios.TCOON)
    assert export.returncode == 0
    assert select.select([screen], [], [], PATIENCE_S)[0] and f" of {2 * SMALL + 1}" in os.read(screen, 4096).decode()
    assert (run.folder / "export.csv").read_text() == before
    os.close(screen)
    os.close(terminal)


def test_a_printed_export_has_no_byte_order_mark(run):
    run.person.hot("label", "set", run.person.json("history", "--limit", "1")[0]["txid"], "Miete für März")
    run.person.hot("history", "--csv", "--output", "history.csv")
    printed = run.person.hot("history", "--csv")
    assert "Miete für März" in printed
    assert "\ufeff" + printed == (run.folder / "history.csv").read_text()


@pytest.mark.skipif(not OLD, reason="SYNOD_OLD_WALLET is not set")
@pytest.mark.parametrize(("name", "recipes"), [("routes", run_routes), ("commands", run_commands)])
def test_an_old_wallet_does_what_a_young_one_does(tmp_path, name, recipes):
    young, old = (costs(kept(KEPT, size), tmp_path / folder, recipes) for size, folder in ((YOUNG, "young"), (OLD, "old")))
    indexing_s = first_sync_s(kept(KEPT, OLD))
    report = f"{table(young, old)}\nThe old wallet's first sync took {indexing_s * 1000:.0f} ms.\n"
    (KEPT / f"{name}-{OLD}.md").write_text(report)
    print(report)
    assert outcomes(old) == outcomes(young)
    assert LINEAR & set(old)
    assert misses(young, old, OLD / YOUNG, indexing_s) == []
