"""The explorer as operators run it: on a founded network of separate processes, on PostgreSQL, and with TLS on both sides."""

import contextlib
import csv
import http.server
import io
import queue
import shutil

import pytest
from displays import part, words
from filed_tables import compare
from founders import Founder, Founders
from network import SOMEBODY, Network, Process, bearer, free_port, get, post, program, wait_for
from postgres_servers import PROGRAMS, Postgres
from test_api_reference import run_node
from test_browser import find_chromium, reason
from test_remote_proxy import NGINX, is_listening
from test_tls import certificates, serve_tls  # noqa: F401

needs_openssl = pytest.mark.skipif(not shutil.which("openssl"), reason="openssl is not installed")


def start_explorer(stack, folder, *options):
    url = f"http://127.0.0.1:{free_port()}"
    command = [program("synod-explorer"), "--data", folder / "explorer", "--listen", url.removeprefix("http://")]
    explorer = Process([*command, "--esplora-listen", f"127.0.0.1:{free_port()}", *options], folder / "explorer.log")
    stack.callback(explorer.stop)
    wait_for("the explorer", lambda: get(f"{url}/health/ready").status == 200)
    return url


@pytest.mark.skipif(not PROGRAMS, reason="PostgreSQL is not installed")
def test_registered_names_and_a_late_node_are_shown_on_a_founded_network(tmp_path):
    network, late = Founders(tmp_path, "dpos"), Founder(tmp_path / "late")
    with contextlib.ExitStack() as stack:
        stack.callback(lambda: [it.kill() for it in (*network.all, late)])
        database = Postgres(stack).url()
        network.found(1)
        (founder,) = network.all
        wait_for("sealed blocks", lambda: founder.get("/v1/validators").json["validators"][0]["sealed"] >= 2)
        founder.validator.stop()
        url = start_explorer(stack, tmp_path, "--node", founder.url, "--other-node", late.url, "--database", database)

        height, owner = founder.chain()["height"], founder.key[::-1]
        bond = get(f"{url}/v1/owners/{owner}/outputs").json["items"][0]["txid"]
        for path in ("/", "/validators", f"/block/{height}", f"/owner/{owner}", f"/tx/{bond}", f"/statement?validator={founder.key}"):
            links = [it.partition("</a>")[0] for it in get(url + path).text.split(f'href="/validator/{founder.key}"')[1:]]
            assert all(it.endswith(">founder-0") for it in links) and (links or path == "/"), path
        for path in ("/blocks.csv", "/validators.csv", f"/owner/{owner}/outputs.csv", f"/owner/{owner}/events.csv"):
            assert "founder-0" in get(url + path).text, path
        for path in (f"/validator/{founder.key}", f"/owner/{owner}"):
            assert compare(url, path)

        def states():
            return [it["state"] for it in csv.DictReader(io.StringIO(get(f"{url}/tips.csv").text))]

        assert states() == ["in_sync", "unreachable"]
        late.start(network.spec, "--peer", founder.url)
        wait_for("the late node", lambda: states() == ["in_sync", "in_sync"])


@needs_openssl
@pytest.mark.skipif(bool(reason) or not NGINX, reason=reason or "nginx is not installed")
def test_a_browser_signs_in_pays_and_is_updated_behind_a_tls_proxy(certificates, tmp_path):  # noqa: F811
    port = free_port()
    with contextlib.ExitStack() as stack:
        network = Network(tmp_path, "--test", "--listen", "127.0.0.1:0", "--wallet", "alice=1btc", "--wallet", "bob")
        stack.callback(network.stop)
        paths = "".join(f"{it}_temp_path {it};" for it in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
        (tmp_path / "main.conf").write_text(f"""daemon off; master_process off; pid nginx.pid; events {{}}
            http {{ access_log off; {paths} server {{
                listen 127.0.0.1:{port} ssl; ssl_certificate {certificates}/server.pem; ssl_certificate_key {certificates}/server.key;
                location / {{ proxy_pass {network.endpoints["shared_url"]}; proxy_set_header Host $http_host;
                    proxy_set_header X-Forwarded-Proto https; proxy_http_version 1.1; }}
            }} }}""")
        stack.callback(Process([NGINX, "-p", tmp_path, "-c", "main.conf", "-e", "stderr"], tmp_path / "nginx.log").kill)
        wait_for("nginx", lambda: is_listening(port))
        run_node("behind_tls.js", find_chromium(), f"https://127.0.0.1:{port}", network.endpoints["control"]["token"])


@needs_openssl
def test_a_webhook_reaches_an_https_receiver_and_its_list_shows_one_that_fails(certificates, tmp_path, monkeypatch):  # noqa: F811
    received = queue.Queue()

    class Receiver(http.server.BaseHTTPRequestHandler):
        def do_POST(self):
            received.put((self.path, self.rfile.read(int(self.headers["Content-Length"])).decode()))
            self.send_response(500 if self.path == "/broken" else 204)
            self.send_header("Content-Length", "0")
            self.end_headers()

    monkeypatch.setenv("SYNOD_CA_FILE", str(certificates / "ca.pem"))
    with contextlib.ExitStack() as stack:
        trusted = stack.enter_context(serve_tls(certificates, Receiver))
        untrusted = stack.enter_context(serve_tls(certificates, Receiver, name="own"))
        network = Network(tmp_path, "--test")
        stack.callback(network.stop)
        token = bearer(network.endpoints["control"]["token"])
        for url in (f"{trusted}/paid", f"{trusted}/broken", f"{untrusted}/untrusted"):
            assert post(f"{network.pages}/v1/webhooks", {"url": url, "address": SOMEBODY, "format": "events"}, headers=token).status == 201
        txid = network.control.faucet(SOMEBODY, 50_000)

        def outcomes():
            listed = list(csv.DictReader(io.StringIO(get(f"{network.pages}/webhooks.csv", headers=token).text)))
            return received.qsize() >= 2 and all(it["last_error"] for it in listed[1:]) and listed[0]["pending"] == "0" and listed

        assert "500" in wait_for("the attempts", outcomes)[1]["last_error"]
        assert {path for path, body in list(received.queue) if txid in body} == {"/paid", "/broken"}
        rows = part(get(f"{network.pages}/developer", headers=token).text, "webhook-list").split("<tr id")[1:]
        assert ["Failing" in words(it) for it in rows] == [False, True, True]
