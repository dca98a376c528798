"""Query parameters are applied, refused or reported, and new routes spell their names as docs/api.md says."""

import json
import re

import pytest
from api_client import operations, resolve
from network import ROOT, SOMEBODY, bearer, request
from synod_client import Network

PAYMENT = {"recipients": [{"address": SOMEBODY, "amount_sat": 5000}]}
ALICE = "/v1/wallets/alice"
RELEASED_SPELLINGS = {
    *((path, "from") for path in ("/p2p/v1/member", "/v1/chain/blocks", "/v1/chain/headers", "/v1/test-wallets/{name}/journal")),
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


def test_a_write_whose_query_contradicts_its_body_has_no_effect(network):
    [key] = (it["delegate"] for it in network.explorer.call("GET", "/v1/validators")["validators"])
    network.wallet("alice").delegate(key, 30 * 10**8)
    network.mine()
    for target, body in [
        (f"wallet {ALICE}/payments?dry_run=true", PAYMENT),
        (f"wallet {ALICE}/payments?dryRun=true", PAYMENT),
        (f"wallet {ALICE}/payments?dry-run=true", PAYMENT),
        (f"wallet {ALICE}/payments?dry_run", PAYMENT),
        (f"wallet {ALICE}/payments?dry_run=true", PAYMENT | {"dry_run": False, "metadata": {"dry_run": "true"}}),
        (f"wallet {ALICE}/payments?fee_rate_sat_vb=2&fee_rate_sat_vb=3", PAYMENT | {"fee_rate_sat_vb": 2}),
        (f"wallet {ALICE}/payments?amount_sat=6000", PAYMENT),
        (f"wallet {ALICE}/stake/unbond?amount_sat=1000000000", {"delegate": key}),
        (f"wallet {ALICE}/stake/psbts?amount_sat=1000000000", {"unbond": {"delegate": key}}),
        (f"wallet {ALICE}/payout-queue/flush?dry_run=true", None),
        (f"wallet {ALICE}/contracts/keys?dry_run=true", {"dry_run": True}),
        ("explorer /faucet?dry_run=true", {"address": SOMEBODY, "amount_sat": 5000}),
    ]:
        assert refused_field(send(network, f"POST {target}", body)) == re.split("[?=]", target)[1]
    assert network.explorer.mempool()["count"] == 0


@pytest.mark.parametrize("query", ["amount=1000000000", "preview=true", "preview", "request_id=order-17", "requestId=order-17"])
def test_no_spend_ignores_an_amount_a_preview_or_a_key(network, query):
    document = json.loads((ROOT / "openapi/wallet.json").read_text())
    targets = ["wallet /v1/psbts/finalize", "control /control/v1/faucet", "explorer /faucet"]
    for it in operations(document).values():
        body = it.get("requestBody", {}).get("content", {}).get("application/json", {})
        if "dry_run" in resolve(document, body.get("schema", {})).get("properties", {}):
            targets.append("wallet " + it["path"].format(name="alice", txid="1" * 64, mending="bump", payout=1, store="cargo"))
    assert len(targets) >= 25
    for target in targets:
        assert refused_field(send(network, f"POST {target}?{query}", {"dry_run": False})) == query.split("=")[0], target


def test_a_spend_only_reports_those_names_beside_the_real_amount_dry_run_or_key(network):
    [key] = (it["delegate"] for it in network.explorer.call("GET", "/v1/validators")["validators"])
    network.create_wallet("carol", 41 * 10**8).delegate(key, 40 * 10**8)
    for target, body, correction, headers, hint in [
        ("stake/unbond?amount=10", {"delegate": key, "amount_sat": None}, {"amount_sat": 10**9}, {}, "amount_sat"),
        ("payments?preview=true", PAYMENT, {"dry_run": True}, {}, "dry_run"),
        ("payments?request_id=17", PAYMENT, {}, {"Idempotency-Key": "17"}, "Idempotency-Key"),
    ]:
        network.mine()
        line = f"POST wallet /v1/wallets/carol/{target}"
        refused = send(network, line, body)
        assert network.explorer.mempool()["count"] == 0
        assert hint in refused.json["hint"]
        accepted = send(network, line, body | correction, **headers)
        assert (accepted.status < 300, accepted.headers["Ignored-Parameters"]) == (True, refused_field(refused)), accepted.text


def test_those_names_are_only_reported_where_they_cost_nothing(network):
    for target, body, ignored in [
        (f"wallet {ALICE}/payments?preview=false&amount=5000", PAYMENT, "preview, amount"),
        (f"wallet {ALICE}/addresses?amount=1&preview=true&request_id=1", {"label": "a"}, "amount, preview, request_id"),
        (f"wallet {ALICE}/payout-queue/flush?trace=1", None, "trace"),
        ("control /control/v1/faucet?amount=5000", {"address": SOMEBODY, "amount": 5000}, "amount"),
    ]:
        response = send(network, f"POST {target}", body)
        assert (response.status < 300, response.headers["Ignored-Parameters"]) == (True, ignored), response.text
    network.mine()


@pytest.mark.parametrize("body", [None, {}])
def test_a_query_beside_an_empty_body_does_not_run_with_the_defaults(network, body):
    assert refused_field(send(network, "POST control /control/v1/mine?count=5", body)) == "count"
    assert refused_field(send(network, f"POST wallet {ALICE}/addresses?customer=7", body)) == "customer"


@pytest.mark.parametrize("name", ["amountSat", "AMOUNT-SAT", "recipients[]", "recipients[0][amount_sat]", "options[dry_run]"])
def test_a_field_is_recognized_in_other_spellings(network, name):
    assert refused_field(send(network, f"POST wallet {ALICE}/payments?{name}=6000", PAYMENT | {"dry_run": True})) == name


def test_other_spellings_may_agree_with_the_body(network):
    preview = PAYMENT | {"dry_run": True}
    [coin] = network.create_wallet("bob", 10**8).call("POST", "/payments", preview)["inputs"]
    line = f"POST wallet /v1/wallets/bob/payments?recipients[0][amountSat]=5000&from[]={coin}"
    response = send(network, line, preview | {"from": [coin]})
    assert response.status == 200, response.text


@pytest.mark.parametrize(("amounts", "status"), [((5000, 5000), 200), ((5000, 7000), 400), ((7000, 5000), 400)])
def test_a_query_must_agree_with_every_recipient(network, amounts, status):
    addresses = SOMEBODY, network.wallet("alice").call("POST", "/addresses", {})["address"]
    recipients = [{"address": address, "amount_sat": amount} for address, amount in zip(addresses, amounts, strict=True)]
    response = send(network, f"POST wallet {ALICE}/payments?amount_sat=5000", {"recipients": recipients, "dry_run": True})
    assert response.status == status, response.text


def test_a_query_that_agrees_with_the_body_is_only_reported(network):
    line = f"POST wallet {ALICE}/payments?label=a+b&fee_rate_sat_vb=2.0&dry_run=false&trace=1"
    body = PAYMENT | {"label": "a b", "fee_rate_sat_vb": 2}
    assert refused_field(send(network, line, body, Prefer="handling=strict")) == "label"
    paid = send(network, line, body)
    assert (paid.status, paid.headers["Ignored-Parameters"]) == (201, "label, fee_rate_sat_vb, dry_run, trace")


@pytest.mark.parametrize("target", [f"wallet {ALICE}/coins", "explorer /v1/blocks", "node /v1/peers", "control /control/v1/nodes"])
def test_a_released_route_names_what_it_ignores(network, target):
    response = send(network, f"GET {target}?limit=1&&limt=1&limt=2&a%0D%2C=")
    assert (response.status, response.headers["Ignored-Parameters"]) == (200, "limt, a%0D%2C")
    assert refused_field(send(network, f"GET {target}?limt=1", Prefer='wait=1, Handling = "strict"')) == "limt"
    response = send(network, f"GET {target}?limit=1", Prefer="handling=strict")
    assert (response.status, response.headers["Ignored-Parameters"]) == (200, None)


def test_new_routes_refuse_unknown_names_and_so_do_those_that_always_have(network):
    for target in f"wallet {ALICE}/history/statement", f"wallet {ALICE}/events", "explorer /v1/reorgs", "explorer /api/state":
        assert refused_field(send(network, f"GET {target}?x=1", Prefer="handling=lenient")) == "x"
    assert refused_field(send(network, f"DELETE wallet {ALICE}/payout-queue/sweep?x=1")) == "x"
    assert refused_field(send(network, "GET node /v1/chain/headers?since=1")) == "since"


def test_esplora_ignores_unknown_names_silently(network):
    response = send(network, "GET explorer /api/blocks/tip/height?x=1", Prefer="handling=strict")
    assert (response.status, response.headers["Ignored-Parameters"]) == (200, None)


def test_wallet_and_explorer_accept_each_others_filters(network):
    network.mine()
    txid = network.wallet("alice").pay(SOMEBODY, 7000)

    def listed(target):
        return [it["txid"] for it in send(network, f"GET {target}", Prefer="handling=strict").json["items"]]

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


def exemptions():
    """Returns the handling of each operation that is not strict, by its package and id."""
    lines = [it.split() for it in (ROOT / "openapi/query-exemptions.txt").read_text().splitlines() if it[:1].isalpha()]
    return {(package, name): handling for handling, package, *names in lines for name in names if handling != "spend"}


def strict_operations():
    """Yields all new operations and the released ones that were strict, each with its document."""
    exempt = exemptions()
    for file in (ROOT / "openapi").glob("*.json"):
        package = {"control": "synod", "wallet": "synod-wallet-service"}.get(file.stem, f"synod-{file.stem}")
        document = json.loads(file.read_text())
        yield from ((document, it) for name, it in operations(document).items() if (package, name) not in exempt)


def test_new_routes_use_the_documented_spellings():
    section = (ROOT / "docs/api.md").read_text().split("\n## Names\n")[1].split("\n## ")[0]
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


def test_no_route_becomes_lenient():
    assert list(exemptions().values()).count("lenient") == 258
