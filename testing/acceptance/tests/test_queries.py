"""Query parameters and body fields are applied or refused, and new routes spell their names as contributing/recipes.md says."""

import json
import re

import pytest
from api_client import operations, resolve
from network import ROOT, SOMEBODY, bearer, request
from newcomer import Newcomer
from synod_client import Network
from unknown_names import TOLERANT_TAGS, check_every_route

PAYMENT = {"recipients": [{"address": SOMEBODY, "amount_sat": 5000}]}
ALICE = "/v1/wallets/alice"
PERIODS_BY_FROM_AND_TO = [
    "/v1/blocks",
    "/v1/transactions",
    *(f"/v1/owners/{{owner}}/{it}" for it in ("events", "income", "rewards")),
    *(f"/v1/validators/{{validator}}/{it}" for it in ("blocks", "events", "income", "missed-slots", "slashings")),
]
RELEASED_SPELLINGS = {
    ("/faucet", "amount"),
    ("/v1/transactions", "status"),
    *((path, name) for path in PERIODS_BY_FROM_AND_TO for name in ("from", "to")),
    *((path, "from") for path in ("/v1/chain/blocks", "/v1/chain/headers", "/v1/test-wallets/{name}/journal")),
    *((path, "before") for path in ("/v1/reorgs", "/v1/webhooks/{id}/deliveries", "/v1/wallets/{name}/webhooks/{id}/deliveries")),
}


@pytest.fixture(scope="module")
def network(tmp_path_factory):
    options = "--test --nodes 1 --engine pos --validators 1 --wallet alice=50btc"
    with Network.up(tmp_path_factory.mktemp("queries"), *options.split()) as network:
        yield network


def send(network, line, body=None, **headers):
    method, service, path = line.split()
    endpoint = network.endpoints["nodes"][0] if service == "node" else network.endpoints[service]
    return request(method, endpoint["url"] + path, body, bearer(endpoint.get("token", network.endpoints["control"]["token"])) | headers)


def refused_field(response):
    assert (response.status, response.json.get("code")) == (400, "bad-request"), response.text
    return response.json["field"]


@pytest.mark.parametrize("service", ["nodes", "validators", "explorer", "wallet", "control"])
def test_every_route_refuses_an_unknown_parameter_and_an_unknown_field(network, service):
    endpoint = network.endpoints[service]
    token = {"token": network.endpoints["control"]["token"]}
    check_every_route(token | (endpoint[0] if isinstance(endpoint, list) else endpoint))


def test_so_does_every_route_of_a_miner(tmp_path):
    with Network.up(tmp_path, "--test", "--nodes", "1") as network:
        check_every_route(network.endpoints["miner"])


def test_only_the_routes_of_other_protocols_have_a_tolerant_tag():
    for file in (ROOT / "openapi").glob("*.json"):
        for it in operations(json.loads(file.read_text())).values():
            is_foreign = it["path"].startswith("/p2p/") or (it["path"].startswith("/api/") and it["tags"] != ["synod"])
            assert is_foreign == bool(TOLERANT_TAGS & set(it["tags"])), it["path"]


@pytest.mark.parametrize(
    ("line", "body", "nearest"),
    [
        ("GET explorer /v1/blocks?limt=1", None, "`limit`"),
        (f"GET wallet {ALICE}/payments?requestId=1", None, "`request_id`"),
        (f"GET wallet {ALICE}/history?until=2001", None, "takes `cursor`, `limit`"),
        (f"PUT wallet {ALICE}/payout-queue?restore=true", {"max_age_s": 1}, "`restored`"),
        (f"POST wallet {ALICE}/payments?idempotency_key=1", PAYMENT, "header `Idempotency-Key`"),
        (f"POST wallet {ALICE}/payments?dry_run=true", PAYMENT, "field `dry_run`"),
        (f"POST wallet {ALICE}/payments?recipients[0][amountSat]=5000", PAYMENT, "field `amount_sat`"),
        (f"POST wallet {ALICE}/stake/unbond?amount=1", {}, "field `amount_sat`"),
        (f"POST wallet {ALICE}/payments", PAYMENT | {"lable": "a"}, "`label`"),
        (f"POST wallet {ALICE}/payments", PAYMENT | {"dryRun": True}, "`dry_run`"),
        (f"POST wallet {ALICE}/payments", {"recipients": [{"adress": SOMEBODY}]}, "`address`"),
        (f"POST wallet {ALICE}/payout-queue/flush", {"dry-run": True}, "`dry_run`"),
        ("POST control /control/v1/members/changes", {"leave": "1" * 64}, "`leaves`"),
    ],
)
def test_a_refusal_names_the_nearest_and_has_no_effect(network, line, body, nearest):
    pending = network.explorer.mempool()["count"]
    response = send(network, line, body)
    assert response.status in (400, 422) and nearest in response.json["hint"], response.text
    assert network.explorer.mempool()["count"] == pending


@pytest.mark.parametrize("body", [None, "{}", "null", "\n"])
def test_a_route_without_a_body_accepts_an_empty_one(network, body):
    assert send(network, f"POST wallet {ALICE}/contracts/secrets", body).status < 300


def test_peers_and_esplora_ignore_unknown_names(network):
    for target in "explorer /api/blocks/tip/height", "explorer /api/v1/fees/recommended":
        assert send(network, f"GET {target}?unheard=1").status == 200
    for it in operations(send(network, "GET node /openapi.json").json).values():
        if it["path"].startswith("/p2p/"):
            response = send(network, f"{it['method'].upper()} node {it['path'].format(hash='1' * 64)}?unheard=1")
            assert "unheard" not in response.text, it["path"]


def test_a_broadcast_refuses_a_dry_run_and_ignores_other_names(network, tmp_path):
    wallet = network.create_wallet("broadcasts", 10**8)
    signed = wallet.call("POST", "/psbts/sign", {"psbt": wallet.call("POST", "/psbts", PAYMENT)["psbt"]})["psbt"]
    (tmp_path / "signed.psbt").write_text(signed)
    raw = Newcomer(tmp_path).run("synod-wallet-cold psbt finalize signed.psbt")
    for path, body in ("/api/tx", raw), ("/api/v1/tx", raw), ("/api/txs/package", [raw]):
        for query in "dry_run=true", "dryRun=1", "x=1&dry-run":
            response = send(network, f"POST explorer {path}?{query}", body)
            assert response.status == 400 and "/txs/test" in response.text, response.text
    assert network.explorer.mempool()["count"] == 0
    assert send(network, "POST explorer /api/tx?unheard=1", raw).status == 200


def test_a_page_shows_its_form_and_names_the_filter_that_it_does_not_know(network):
    for path in "/transactions", "/payments", "/blocks", "/reorgs":
        page = send(network, f"GET explorer {path}?untill=2001&lang=en")
        assert page.status == 200 and 'type="date"' in page.text
        assert re.search('id="unknown-filter".*“untill”.*“until”', page.text), path
        assert "unknown-filter" not in send(network, f"GET explorer {path}?since=2001&until=2099&lang=en").text
    assert "<b>" not in send(network, "GET explorer /transactions?%3Cb%3E=1").text.split("unknown-filter")[1].split("</p>")[0]


def test_wallet_and_explorer_accept_each_others_filters(network):
    network.mine()
    txid = network.wallet("alice").pay(SOMEBODY, 7000)

    def listed(target):
        return [it["txid"] for it in send(network, f"GET {target}").json["items"]]

    for query in "state=pending", "status=pending", "state=unconfirmed", "status=unconfirmed":
        assert listed(f"explorer /v1/transactions?{query}") == listed(f"wallet {ALICE}/payments?{query}") == [txid]
    assert listed("explorer /v1/transactions?since=2099-01-01") == listed("explorer /v1/transactions?until=2001-01-01") == []
    network.mine()
    assert txid in send(network, f"GET wallet {ALICE}/history/export?from=2001-01-01&to=2099-01-01").text
    assert txid not in send(network, f"GET wallet {ALICE}/history/export?to=2001-01-01").text
    assert refused_field(send(network, f"GET wallet {ALICE}/deposits?state=pending&status=settled")) == "status"


def test_new_lists_and_downloads_apply_both_spellings(network):
    txid = network.wallet("alice").pay(SOMEBODY, 8000)
    for query in "state=pending", "status=unconfirmed":
        assert txid in send(network, f"GET explorer /v1/payments?{query}").text
    network.mine()
    for path in "/v1/payments?", f"/v1/addresses/{SOMEBODY}/statement?", f"/statement.csv?address={SOMEBODY}&":
        for query in "since=2099-01-01", "from=2099-01-01", "until=2001-01-01", "to=2001-01-01", "since=2001-01-01":
            response = send(network, f"GET explorer {path}{query}")
            assert (response.status, txid in response.text) == (200, query == "since=2001-01-01"), path + query


@pytest.mark.parametrize("rest", ["-12-01T00:00:00.000Z", "-12-01T00:00:00%2B02:00", "-12-01+00:00:00.123456", "-1-1", ""])
def test_wallet_and_explorer_read_the_dates_of_javascript_and_python(network, rest):
    txid = network.wallet("alice").pay(SOMEBODY, 9000)
    network.mine()
    for target in f"wallet {ALICE}/history/statement", f"wallet {ALICE}/history/export", "explorer /v1/transactions":
        for query, is_listed in (f"since=2001{rest}", True), (f"since=2099{rest}", False), (f"since=0001-01-01&until=2099{rest}", True):
            response = send(network, f"GET {target}?{query}")
            assert (response.status, txid in response.text) == (200, is_listed), f"{target}?{query}"


def strict_operations():
    """Yields the operations for users, each with its document."""
    for file in (ROOT / "openapi").glob("*.json"):
        document = json.loads(file.read_text())
        yield from ((document, it) for it in operations(document).values() if not TOLERANT_TAGS & set(it["tags"]))


def test_new_routes_use_the_documented_spellings():
    section = (ROOT / "contributing/recipes.md").read_text().split("\n## Names\n")[1].split("\n## ")[0]
    avoided = {name for row in re.findall(r"^\|.*\|(.*)\|$", section, re.M) for name in re.findall(r"`(\w+)`", row)}
    assert {"from", "status"} <= avoided
    names = []
    for document, it in strict_operations():
        names += [(it["path"], parameter["name"]) for parameter in it.get("parameters", []) if parameter["in"] == "query"]
        for body in it.get("requestBody", {}).get("content", {}).values():
            # In a body, these two are the source and the destination of coins.
            fields = resolve(document, body.get("schema", {})).get("properties", {}).keys() - {"from", "to"}
            names += [(it["path"], name) for name in fields]
    misspelled = {(path, name) for path, name in names if name in avoided or not re.fullmatch("[a-z][a-z0-9_]*", name)}
    assert misspelled == RELEASED_SPELLINGS
