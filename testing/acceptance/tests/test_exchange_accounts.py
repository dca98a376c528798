"""examples/exchange keeps each customer's account right under faults, and its queue drains without an operator.

The variables of test_exchange.py choose the engine, the seed and the duration.
SYNOD_EXCHANGE_VOLUMES=1 restores copied files instead of backups.
"""

import contextlib
import os
import threading
import time
from concurrent.futures import ThreadPoolExecutor

from exchange.books import Books
from exchange.customers import OPERATIONS, Customers
from exchange.deployment import Deployment
from exchange.faults import MarketFaults
from exchange.journal import Journal
from exchange.volumes import CustomersOnVolumes

ENGINE = os.environ.get("SYNOD_EXCHANGE_ENGINE", "pow")
SEED = int(os.environ.get("SYNOD_EXCHANGE_SEED", "1"))
SECONDS = int(os.environ.get("SYNOD_EXCHANGE_SECONDS", "10"))
MAX_DRAINING_BLOCKS = 120


def settle(deployment, customers):
    """Mines and retries the cancelled batches, until each payout has ended and each deposit is settled."""
    for _ in range(MAX_DRAINING_BLOCKS):
        deployment.mine()
        customers.sync()
        customers.retry_batches()
        if not (waiting := [payout for payout in customers.hot.payouts() if payout["state"] not in ("confirmed", "cancelled")]):
            break
        time.sleep(0.5)
    assert not waiting
    deployment.settle()
    deployment.make_irreversible()
    customers.sync()


def restore_an_older_backup(customers):
    """The backup lacks customers, a deposit, a cancellation, a batch, a paid and an unpaid withdrawal, and the application's cursor."""
    customers.hot.configure_payouts(paused=True)
    refunded, _paid = customers.withdraw(), customers.withdraw()
    customers.back_up()
    customers.names.append("dave")
    customers.outside.pay(customers.exchange.deposit_address("dave"), 2_000_000)
    customers.cancellations.add(customers.hot.cancel_payout(refunded["id"])["amount_sat"])
    customers.flush()
    customers.withdraw()
    unused = customers.exchange.deposit_address("erin")
    customers.restore()
    assert customers.exchange.deposit_address("frank") != unused
    customers.hot.configure_payouts(paused=False)
    customers.back_up()


def test_every_account_matches_the_chain(tmp_path):
    journal, calm = Journal(), threading.Event()
    with contextlib.ExitStack() as cleanup, ThreadPoolExecutor(1) as pool:
        cleanup.callback(lambda: print(f"\n{ENGINE}, seed {SEED}, {SECONDS} s, in {tmp_path}\n{journal.summary()}"))
        deployment = Deployment(tmp_path, ENGINE, SEED, Books(journal, cleanup), cleanup)
        customers = (CustomersOnVolumes if os.environ.get("SYNOD_EXCHANGE_VOLUMES") else Customers)(SEED, deployment, journal)
        customers.hot.call("DELETE", f"/webhooks/{customers.hot.webhooks()[0]['id']}")
        for name in customers.names:
            customers.outside.pay(customers.exchange.deposit_address(name), 100_000_000)
        settle(deployment, customers)
        restore_an_older_backup(customers)
        deployment.mine()
        faults = MarketFaults(SEED, deployment, journal, customers)
        # Even a short run has each operation, a fee spike, and a fork that reverses or a long partition on either side.
        for operation in OPERATIONS:
            customers.perform(operation)
        deployment.control("PUT", "fees", {"sat_per_vb": 30})
        if ENGINE == "pow":
            faults.reversing_fork()
        elif ENGINE in ("pos", "dpos"):
            faults.losing_side()
            faults.winning_side()
        running = pool.submit(customers.run, calm)
        try:
            faults.run(SECONDS)
        finally:
            calm.set()
        running.result()
        settle(deployment, customers)
        customers.check()
    assert not journal.violations, journal.report()
