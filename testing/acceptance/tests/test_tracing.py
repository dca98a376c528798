"""One request is followed through all services that work for it: by its id in the log, and as an OpenTelemetry trace."""

import http.server
import threading

import pytest
import synod_client

from network import SOMEBODY, bearer, post

TRACE, CALLER = "4bf92f3577b34da6a3ce929d0e0e4736", "00f067aa0ba902b7"


def fields(message):
    """Reads a message of Protocol Buffers: the values of each field that has a length."""
    found, place = {}, 0

    def number():
        nonlocal place
        value = shift = 0
        while True:
            byte, place = message[place], place + 1
            value, shift = value | (byte & 0x7F) << shift, shift + 7
            if byte < 0x80:
                return value

    while place < len(message):
        field, kind = divmod(number(), 8)
        if kind == 0:
            number()
            continue
        size = number() if kind == 2 else {1: 8, 5: 4}[kind]
        found.setdefault(field, []).append(message[place : place + size])
        place += size
    return found


def spans_of(export):
    """Reads an `ExportTraceServiceRequest`: service, name, trace, id and parent of each span."""
    for part in map(fields, fields(export)[1]):
        attributes = map(fields, fields(part[1][0])[1])
        [service] = [fields(it[2][0])[1][0].decode() for it in attributes if it[1] == [b"service.name"]]
        for span in (fields(span) for scope in part[2] for span in fields(scope)[2]):
            yield service, span[5][0].decode(), span[1][0].hex(), span[2][0].hex(), span.get(4, [b""])[0].hex()


@pytest.fixture
def spans(monkeypatch):
    """What a collector gets from the programs that the test starts."""
    collected = []

    class Collector(http.server.BaseHTTPRequestHandler):
        def do_POST(self):
            assert self.path == "/v1/traces"
            collected.extend(spans_of(self.rfile.read(int(self.headers["Content-Length"]))))
            self.send_response(200)
            self.send_header("Content-Length", "0")
            self.end_headers()

    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Collector) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        monkeypatch.setenv("OTEL_EXPORTER_OTLP_ENDPOINT", f"http://127.0.0.1:{server.server_port}")
        yield collected
        server.shutdown()


@pytest.mark.parametrize(("entry", "route"), [("control", "/control/v1/faucet"), ("explorer", "/faucet")])
def test_a_payment_of_the_faucet_is_one_trace_and_one_id_through_all_services(tmp_path, spans, entry, route):
    options = ["--preset", "regtest", "--nodes", "1", "--mine", "manual", "--log", "synod_service=debug"]
    with synod_client.Network.up(tmp_path, *options) as network:
        control = network.endpoints["control"]
        headers = {**bearer(control["token"]), "x-request-id": "order-17", "traceparent": f"00-{TRACE}-{CALLER}-01"}
        answer = post(network.endpoints[entry]["url"] + route, {"address": SOMEBODY, "amount_sat": 9000}, headers=headers)
        assert answer.status == 200 and answer.headers["x-request-id"] == "order-17"
    logged = "".join(line for line in (tmp_path / "up.log").open() if "order-17" in line)
    for path in [route, "/v1/wallets/faucet/payments", "/tx", "/v1/transactions"]:
        assert f'path="{path}"' in logged, logged

    # The last ones were sent when the network stopped.
    by_id = {span[3]: span for span in spans if span[2] == TRACE}
    [span] = [it for it in by_id.values() if it[1] == "POST /v1/transactions"]
    services = []
    while span:
        services.append(span[0])
        parent, span = span[4], by_id.get(span[4])
    assert services == ["synod-node", "synod-explorer", "synod-wallet", f"synod-{entry}"]
    assert parent == CALLER


def test_a_collector_that_cannot_be_used_is_told_and_stops_nothing(tmp_path, monkeypatch):
    monkeypatch.setenv("OTEL_EXPORTER_OTLP_ENDPOINT", "grpc://127.0.0.1:1")
    with synod_client.Network.up(tmp_path, "--preset", "regtest", "--nodes", "1") as network:
        network.mine()
    assert "needs an http:// or https:// address" in (tmp_path / "up.log").read_text()


def test_spans_reach_a_local_collector_without_the_proxy(tmp_path, spans, monkeypatch):
    with http.server.HTTPServer(("127.0.0.1", 0), None, bind_and_activate=False) as refusing:
        refusing.server_bind()
        for name in ["http_proxy", "HTTP_PROXY"]:
            monkeypatch.setenv(name, f"http://127.0.0.1:{refusing.server_port}")
        for name in ["no_proxy", "NO_PROXY"]:
            monkeypatch.delenv(name, raising=False)
        with synod_client.Network.up(tmp_path, "--test", "--nodes", "1") as network:
            network.faucet(SOMEBODY, 9000)
    assert spans
