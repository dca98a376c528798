"""Every payment ends or alerts, whichever features of the wallet a seed combines.

    SYNOD_FEATURE_RUNS="pos:7 raft:8" testing/acceptance/run.sh tests/test_exchange_features.py -s -k ends_or_alerts
    SYNOD_FEATURE_MINUTES=60 SYNOD_EXCHANGE_SEED=100 testing/acceptance/run.sh tests/test_exchange_features.py -s -k search

A run is ENGINE:SEED[:STEPS[:EXTRAS]], such as pow:7:40:days,vault. The seed fixes the features, settings and actions, but not the wallet's
keys or the timing of its background work. A failed run keeps its directory, with the logs, the wallets and journal.jsonl.
"""

import collections
import itertools
import json
import os
import random
import re
import shutil
import time

import pytest
from exchange import hints, scenario
from exchange.plan import ALWAYS, EXTRAS, FAILOVER, FEATURES, LOOP, OMITTED_ROUTES, RECOVERIES, ROUTES, Plan
from network import ROOT
from test_hints import messages

# Sweeps with failed batches, restores with limits, a standby whose old host returns, failovers, a network without fees,
# a restore after orders were paid with new keys, and an operator who takes the steps of a restore in any order.
DEFAULT_RUNS = "pow:250:20: pos:301:60: raft:49581:4: raft:5332:20:failover raft:385:15:no-fees pow:48209:4:hints raft:2:16:careless"
RUNS = os.environ.get("SYNOD_FEATURE_RUNS", DEFAULT_RUNS).split()
MINUTES = int(os.environ.get("SYNOD_FEATURE_MINUTES", "0"))
STEPS = 80
ENGINES = ("pow", "pos", "raft")
ACTIONS = {*ALWAYS, *LOOP, *itertools.chain(*FEATURES.values(), *EXTRAS.values(), *FAILOVER.values()), *RECOVERIES.values()}
# A shorter search can miss a rare action by chance.
RUNS_FOR_ALL_ACTIONS = 40


def test_each_route_that_can_move_money_is_an_action_or_has_a_reason():
    paths = json.loads((ROOT / "openapi/wallet.json").read_text())["paths"]
    routes = [f"{method.upper()} {path.replace('/v1/wallets/{name}', '~')}" for path in paths for method in paths[path] if method != "get"]
    assert sorted(itertools.chain(*ROUTES.values(), *OMITTED_ROUTES.values())) == sorted(routes)
    assert ROUTES.keys() <= ACTIONS


def test_all_advice_to_make_a_new_request_is_followed():
    texts = [text.replace('\\"', '"') for path, text in messages() if path.startswith(("wallet/rules/", "wallet/hot/", "services/wallet/"))]
    phrases = hints.REFUSALS | hints.ACTIONS
    assert [phrase for phrase in phrases if not any(phrase in text for text in texts)] == []
    advice = [text for text in texts if re.search(r"([Uu]se|with) a new (request id|key)|( and|,) queue ", text)]
    assert advice and [text for text in advice if not any(phrase in text for phrase in phrases)] == []
    assert all(hasattr(hints.Hints, it) for it in phrases.values()) and set(hints.ACTIONS.values()) <= ACTIONS


@pytest.mark.parametrize("run", RUNS)
def test_every_payment_ends_or_alerts(tmp_path, run):
    engine, seed, *rest = run.split(":")
    extras = [it for it in rest[1].split(",") if it] if len(rest) > 1 else None
    journal = scenario.run(Plan(engine, int(seed), extras), int(rest[0]) if rest else STEPS, tmp_path)
    assert not journal.violations, journal.report()


@pytest.mark.skipif(not MINUTES, reason="SYNOD_FEATURE_MINUTES is not set")
def test_a_search_of_further_seeds_finds_no_violation(tmp_path):
    first = seed = int(os.environ.get("SYNOD_EXCHANGE_SEED", random.randrange(10**6)))
    deadline, effects, requests, failures = time.monotonic() + 60 * MINUTES, collections.Counter(), 0, []
    while time.monotonic() < deadline:
        plan, folder = Plan(ENGINES[seed % len(ENGINES)], seed), tmp_path / str(seed)
        folder.mkdir()
        journal = scenario.run(plan, STEPS, folder)
        effects += journal.kinds("effects")
        requests += sum(len(spend.responses) for spend in journal.spends)
        if journal.violations:
            failures.append(f"SYNOD_FEATURE_RUNS={plan.engine}:{seed}, in {folder}\n{journal.report()}")
        else:
            shutil.rmtree(folder)
        seed += 1
    idle = sorted({*ACTIONS, "sweep"} - effects.keys())
    print(f"\nseeds {first} to {seed - 1}: {requests} requests with a key, {len(failures)} failed runs; without effect: {idle}\n{effects}")
    assert not failures, "\n".join(failures)
    assert not idle or seed - first < RUNS_FOR_ALL_ACTIONS
