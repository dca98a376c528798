"""The ticker, accrued rewards, pending amendment and treasury settings of earlier releases are kept, and still apply."""

import json

import pytest
from synod_client.service import Service

import released
from network import SOMEBODY, Network, get

AMENDED_SEATS = 7


def summary(payout):
    decided = payout["decision"]["decided_by"]["label"] if payout.get("decision") else None
    return {name: payout.get(name) for name in ("id", "txid", "amount_sat")} | {"by": payout["requested_by"]["label"], "decided": decided}


@pytest.mark.parametrize("release", released.full_releases("d3c0c8a3"))
def test_terms_and_treasury_continue_where_the_release_stopped(release, tmp_path):
    released.unpack(release, "terms", tmp_path)
    data = (tmp_path / "net").rename(tmp_path / "data")
    terms, state, approved, *payouts, sweep = map(json.loads, (tmp_path / "files/facts.txt").read_text().splitlines())
    with released.without_old_peers(data):
        network = Network(tmp_path)
        try:
            node, hot = network.node(), network.control.wallet("hot")
            parameters = get(f"{node}/v1/chain/parameters").json
            assert {"ticker": parameters["ticker"], "heights": [it["height"] for it in parameters["amendments"]]} == terms
            assert get(f"{node}/v1/state").json.items() >= state.items()

            shop, officer = (Service(hot.url, (tmp_path / "files" / name).read_text().strip()) for name in ("shop", "officer"))
            assert shop.call("POST", "/payouts", {"address": SOMEBODY, "amount_sat": 2_000_000}, "approved")["id"] == approved
            assert [summary(it) for it in hot.items("/payouts")] == payouts
            assert hot.call("GET", "/payout-queue")["sweep"].items() >= sweep.items()

            above_limit = shop.call("POST", "/payouts", {"address": SOMEBODY, "amount_sat": 3_000_000}, "large")
            assert above_limit["hold"]
            assert not officer.call("POST", f"/payouts/{above_limit['id']}/approve").get("hold")

            assert get(f"{node}/v1/validators").json["seats"] != AMENDED_SEATS
            # The seats change with a later round.
            network.control.mine(terms["heights"][-1] - state["height"] + 2 * AMENDED_SEATS)
            assert get(f"{node}/v1/validators").json["seats"] == AMENDED_SEATS
        finally:
            assert network.stop() == 0
