"""The explorer's lists take one period in all their formats, and say why they have nothing."""

import csv
import html
import re

import pytest
from network import SOMEBODY, bearer, get
from synod_client import Network

MARCH_15_2040 = 2_215_382_400
KEY = "751e76e8199196d454941c45d1b3a323f1433bd6"


@pytest.fixture(scope="module")
def network(tmp_path_factory):
    """Has one reorganization, then 52 blocks in March 2040 and one in April."""
    with Network.up(tmp_path_factory.mktemp("lists"), "--test", "--nodes", "1", "--engine", "pow", "--wallet", "alice=1btc") as network:
        network.mine()
        network.reorg(1)
        network.set_time(MARCH_15_2040)
        network.mine(52, SOMEBODY)
        network.advance_time(30 * 86_400)
        network.mine()
        yield network


def fetch(network, path):
    return get(network.endpoints["explorer"]["url"] + path)


def link(page, words):
    return html.unescape(re.search(rf'href="([^"]*)">{words}', page)[1])


def column(network, path, name):
    return [int(row[name]) for row in csv.DictReader(fetch(network, path).text.splitlines())]


@pytest.mark.parametrize("period", ["since=2040&until=2040-03", "from=2040-03-15&to=2040-03-15"])
def test_blocks_and_miners_of_a_period(network, period):
    tip = fetch(network, "/v1/blocks?limit=1").json["items"][0]["height"]
    expected = list(range(tip - 1, tip - 53, -1))
    first = fetch(network, f"/v1/blocks?{period}").json
    second = fetch(network, f"/v1/blocks?{period}&cursor={first['next_cursor']}").json
    assert ([it["height"] for it in first["items"] + second["items"]], second["next_cursor"]) == (expected, None)
    page = fetch(network, f"/blocks?{period}").text
    assert column(network, link(page, "Table"), "height") == expected
    older = fetch(network, link(page, "Older")).text
    assert re.findall(r'"tile[^"]*" href="/block/(\w+)"', older) == [it["hash"] for it in second["items"]]
    assert fetch(network, f"/v1/miners?{period}").json["block_count"] == 52
    assert column(network, link(fetch(network, f"/miners?{period}").text, "Table"), "blocks") == [52]


def test_a_number_in_from_is_a_height(network):
    assert column(network, "/blocks.csv?from=2", "height") == [2, 1, 0]
    assert column(network, "/blocks.csv?from=2&to=2000", "height") == [2, 1, 0]
    assert fetch(network, "/blocks.csv?from=2040").text == fetch(network, "/blocks.csv").text


def test_reorganizations_of_a_period(network):
    for period, ids in ("since=2020", [1]), ("until=2020", []), ("since=2050", []):
        page = fetch(network, f"/reorgs?{period}").text
        assert ("Nothing in this period" in page) == (not ids)
        assert column(network, link(page, "Table"), "id") == ids
        assert [it["id"] for it in fetch(network, f"/v1/reorgs?{period}").json["items"]] == ids


def test_a_reversed_period_is_refused_except_for_transactions(network):
    period = "since=2020-01-02&until=2020-01-01"
    for name in "transactions", "payments", "blocks", "miners", "reorgs":
        for path in f"/{name}", f"/{name}.csv", f"/v1/{name}":
            response = fetch(network, f"{path}?{period}")
            expected = (200, False) if name == "transactions" else (400, True)
            assert (response.status, "ends before it begins" in response.text) == expected, path
    assert "截止日期早于起始日期" in fetch(network, f"/blocks?{period}&lang=zh").text


def test_wallet_and_explorer_read_the_same_dates(network):
    wallet = network.endpoints["wallet"]
    valid = "2020", "2020-03", "2020-03-31", "2020-03-31T09:30", "2020-03-31%2009:30", "2020-03-31t09:30:15", "2020-03-31T09:30:15Z"
    for date in *valid, "20", "20200331", "2020-13", "31-03-20", "2020-03-31T09", "2020-03T09:30":
        export = get(f"{wallet['url']}/v1/wallets/alice/history/export?since={date}", headers=bearer(wallet["token"]))
        listed = fetch(network, f"/v1/payments?since={date}")
        assert (export.status, listed.status) == ((200, 200) if date in valid else (422, 400)), date


def test_consensus_routes_say_why_they_have_nothing(network):
    for path, reason in [
        ("/v1/validators", "has no stake"),
        ("/v1/evidence", "has no stake"),
        ("/v1/finality", "never final"),
        ("/v1/members", "not permissioned"),
        ("/validators.csv", "does not use stake"),
        (f"/statement?owner={KEY}", "does not use stake"),
        (f"/statement.csv?validator={KEY}", "does not use stake"),
    ]:
        response = fetch(network, path)
        assert (response.status, reason in response.text) == (404, True), path


def test_a_request_for_2020_returns_nothing_later(network):
    assert column(network, "/blocks.csv?from=2020-01&to=2020", "height") == []
    assert "Closing balance" in fetch(network, f"/address/{SOMEBODY}?until=2020").text
    assert "2026-01-31" in fetch(network, "/blocks?since=31.12.2020").text
