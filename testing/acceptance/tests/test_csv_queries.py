"""The explorer's CSV files take the filters of their JSON routes, and refuse other parameters."""

import re

import pytest
from network import ROOT, SOMEBODY, get
from synod_client import Network

# The master key of BIP32's first test vector.
XPUB = "tpubD6NzVbkrYhZ4XgiXtGrdW5XDAPFCL9h7we1vwNCpn8tGbBcgfVYjXyhWo4E1xkh56hjod1RhGjxbaTLV3X4FyWuejifB9jusQ46QzG87VKp"
OWNER = "751e76e8199196d454941c45d1b3a323f1433bd6"
FILTERS = dict.fromkeys(("since", "from"), "2001-01") | dict.fromkeys(("until", "to"), "2099-01")
FILTERS |= {"kind": "payment", "state": "pending", "status": "pending", "address": SOMEBODY, "span": "24h", "sort": "stake", "owner": OWNER}
FILTERS |= {"gap_limit": 30, "reference": "INV-1"}
PAGING = {"limit", "cursor", "before"}
LISTS = ["blocks", "charts", "evidence", "finality", "miners", "names", "payments", "reorgs", "transactions", "validators"]
JSON_ROUTES = {
    **{f"/{it}.csv?": f"/v1/{it}" for it in LISTS},
    **{f"/owner/{OWNER}/{it}.csv?": f"/v1/owners/{{owner}}/{it}" for it in ("events", "outputs", "rewards")},
    **{
        f"/validator/{OWNER}/{it}.csv?": f"/v1/validators/{{validator}}/{it}"
        for it in ("blocks", "commissions", "delegators", "events", "missed-slots", "slashings")
    },
    "/block/1/transactions.csv?": "/v1/blocks/{block}/transactions",
    f"/statement.csv?address={SOMEBODY}&": "/v1/addresses/{address}/statement",
    f"/statement.csv?q={XPUB}&": "/v1/wallet/statement",
    f"/wallet.csv?q={XPUB}&": "/v1/wallet",
}


@pytest.fixture(scope="module")
def network(tmp_path_factory):
    options = "--test --nodes 1 --engine pos --validators 1 --wallet alice=1btc"
    with Network.up(tmp_path_factory.mktemp("csv"), *options.split()) as network:
        yield network


def fetch(network, path):
    return get(network.endpoints["explorer"]["url"] + path)


def test_every_file_refuses_an_unknown_name(network):
    routed = re.findall(r'"(/\w+\.(?:csv|jsonl))"', (ROOT / "services/explorer/src/pages.rs").read_text())
    assert "/tips.csv" in routed
    others = [*routed, "/reorg/1/payments.csv", f"/tx/{'1' * 64}/inputs.csv", f"/scripthash/{'1' * 64}/history.csv"]
    for file in *JSON_ROUTES, *(f"{it}?" for it in others):
        refused = fetch(network, f"{file}adress=x")
        assert (refused.status, refused.json["field"]) == (400, "adress"), file


def test_every_file_takes_the_filters_of_its_json_route(network):
    paths = fetch(network, "/openapi.json").json["paths"]
    for file, route in JSON_ROUTES.items():
        names = {it["name"] for it in paths[route]["get"].get("parameters", []) if it["in"] == "query"}
        for name in names - PAGING - {"q"}:
            assert fetch(network, f"{file}{name}={FILTERS[name]}").status == 200, file + name
        takes_period = fetch(network, f"{file}since=2001").status != 400
        assert takes_period == bool(names & {"since", "from"}), file


def test_the_spellings_of_the_json_routes_select_the_same_rows(network):
    txid = network.wallet("alice").pay(SOMEBODY, 7000)
    for file in "/transactions.csv", "/payments.csv":
        assert txid in fetch(network, f"{file}?state=pending").text
        assert txid not in fetch(network, f"{file}?state=confirmed").text
    assert fetch(network, f"/statement.csv?q={XPUB}").text == fetch(network, f"/statement.csv?wallet={XPUB}").text


@pytest.mark.parametrize(
    ("path", "refused"),
    [
        ("/blocks.csv?limit=1", "limit"),
        ("/charts.csv?span=week", "span"),
        (f"/statement.csv?address={SOMEBODY}&q=x", "q"),
        (f"/address/{SOMEBODY}/unspent.csv?since=2099", "since"),
        (f"/address/{SOMEBODY}/history.csv?since=2099", None),
    ],
)
def test_a_known_name_is_refused_where_it_has_no_effect(network, path, refused):
    response = fetch(network, path)
    assert (response.json["field"] == refused) if refused else (response.status == 200)
