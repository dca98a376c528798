"""An exchange keeps its money right with concurrent callers, lost connections, reorganizations and crashes.

    SYNOD_EXCHANGE_ENGINE=pos SYNOD_EXCHANGE_SEED=7 SYNOD_EXCHANGE_SECONDS=600 testing/acceptance/run.sh tests/test_exchange.py -s

The seed fixes the choice of operations and faults, but not how they interleave. A failed run keeps its directory, with
the logs, the wallets and journal.jsonl.
"""

import contextlib
import dataclasses
import os
import random
import threading
from concurrent.futures import ThreadPoolExecutor, wait

from exchange.books import Books
from exchange.checker import Checker
from exchange.clients import CLIENTS, Client
from exchange.deployment import PAYING_WALLETS, Deployment
from exchange.faults import Faults
from exchange.journal import ACCEPTED, Journal
from exchange.transports import send
from network import post, wait_for

ENGINE = os.environ.get("SYNOD_EXCHANGE_ENGINE", "pow")
SEED = int(os.environ.get("SYNOD_EXCHANGE_SEED", "1"))
SECONDS = int(os.environ.get("SYNOD_EXCHANGE_SECONDS", "40"))
# Few enough for one chain of unconfirmed transactions, so that all of them would succeed one after another.
BURSTS = (
    ("withdraw_rest", "withdraw_rest", "withdraw_rest", "withdraw_rpc", "write_record"),
    ("withdraw_cli", "write_record", "withdraw_rest", "deposit", "deposit"),
)


def spend_concurrently(pool, clients, journal):
    for burst in BURSTS:
        for spend in pool.map(Client.perform, clients, burst):
            if spend.outcome != ACCEPTED:
                journal.violation("concurrent-refusal", spend)


def page_across_a_block(deployment, journal):
    expected = sorted(entry["txid"] for entry in deployment.items("hot", "history"))
    history = deployment.items("hot", "history", limit=1)
    first = next(history)
    deployment.mine()
    listed = sorted(entry["txid"] for entry in [first, *history])
    if listed != expected:
        journal.violation("skipped-entry", f"the history has {listed} instead of {expected}")


def run_with_faults(pool, clients, faults, calm):
    calm.clear()
    running = [pool.submit(client.run) for client in clients]
    try:
        faults.run(SECONDS)
    finally:
        calm.set()
    # The last requests may be waiting for a block.
    while wait(running, timeout=1).not_done:
        faults.deployment.mine()
    for client in running:
        client.result()


def resend_over_rpc(deployment):
    """As in Bitcoin Core, the payments of JSON-RPC that the mempool has lost are sent again when their wallet is loaded."""
    deployment.settle()
    for method in "unloadwallet", "loadwallet":
        response = post(deployment.rpc.url, {"id": 1, "method": method, "params": ["core"]}, headers=deployment.rpc_auth).json
        assert response["error"] is None, response


def finish_payouts(deployment, journal):
    """Waits for the queues, and retries the failed batches once their conflicts are irreversible."""
    for wallet in PAYING_WALLETS:
        wait_for("the payout queue", lambda wallet=wallet: not deployment.call(f"wallets/{wallet}/payout-queue")["queued"])
    deployment.settle()
    deployment.make_irreversible()
    for wallet in PAYING_WALLETS:
        while failed := deployment.call(f"wallets/{wallet}/payouts?state=failed&limit=1")["items"]:
            journal.count("operations", "retry_batch")
            deployment.call(f"wallets/{wallet}/payouts/{failed[0]['id']}/retry", {})
            deployment.mine()


def repeat_requests(deployment, journal, checker):
    """Repeats confirmed spends after a restart, which leaves the wallet `hot` locked."""
    deployment.wallet.kill()
    deployment.wallet.start()
    paid = [spend for spend in journal.accepted() if spend.transport != "rpc" and spend.marker and checker.payments(spend)]
    random.Random(SEED).shuffle(paid)
    paid.sort(key=lambda spend: spend.txid not in checker.contested)
    for spend in [spend for spend in journal.spends if spend.kind == "payout"][:10]:
        if (response := send(deployment, spend)).payout != spend.responses[-1].payout:
            journal.violation("wrong-repeat", f"{spend} got {response}")
    for spend in paid[:SECONDS]:
        journal.count("operations", "repeat")
        response = send(deployment, spend)
        if response.txid not in checker.payments(spend):
            journal.violation("wrong-repeat", f"{spend} got {response}")
        if spend.route == "payments":
            body = {"recipients": [spend.body["recipients"][0] | {"amount_sat": spend.amount_sat + 1}]}
            response = send(deployment, dataclasses.replace(spend, body=body, transport="rest"))
            if response.code != "409 request-id-taken":
                journal.violation("changed-request", f"{spend} got {response}")


def test_an_exchange_keeps_its_money_right(tmp_path):
    journal, calm = Journal(), threading.Event()
    calm.set()
    with contextlib.ExitStack() as cleanup, ThreadPoolExecutor(CLIENTS) as pool:
        cleanup.callback(journal.save, tmp_path / "journal.jsonl")
        cleanup.callback(lambda: print(f"\n{ENGINE}, seed {SEED}, {SECONDS} s, in {tmp_path}\n{journal.summary()}"))
        deployment = Deployment(tmp_path, ENGINE, SEED, Books(journal, cleanup), cleanup)
        clients = [Client(number, SEED, deployment, journal, calm) for number in range(CLIENTS)]
        spend_concurrently(pool, clients, journal)
        page_across_a_block(deployment, journal)
        # Even a short run has a batch to retry.
        clients[0].amend_batch("cancel")
        run_with_faults(pool, clients, Faults(SEED, deployment, journal), calm)
        deployment.mine()
        resend_over_rpc(deployment)
        finish_payouts(deployment, journal)
        spend_concurrently(pool, clients, journal)
        deployment.settle()
        checker = Checker(deployment, journal)
        checker.check()
        repeat_requests(deployment, journal, checker)
    assert not journal.violations, journal.report()
