"""The clients reach services behind a TLS proxy, and only if they trust its certificate."""

import contextlib
import http.server
import os
import queue
import select
import shutil
import socket
import socketserver
import ssl
import subprocess
import threading
import urllib.parse

import pytest
from synod_client.service import Service

from network import PATIENCE_S, ROOT, Network, Person, bearer, post, program

pytestmark = pytest.mark.skipif(shutil.which("openssl") is None, reason="openssl is not installed")


@pytest.fixture(scope="module")
def certificates(tmp_path_factory):
    """Two authorities, a certificate of the first for 127.0.0.1, self-signed ones, and an empty file and directory of roots."""
    folder = tmp_path_factory.mktemp("certificates")
    authority = "-addext basicConstraints=critical,CA:TRUE -addext keyUsage=keyCertSign"
    server = "-CA ca.pem -CAkey ca.key -addext basicConstraints=CA:FALSE -addext subjectAltName=IP:127.0.0.1"
    own = "-addext basicConstraints=critical,CA:TRUE -addext subjectAltName=IP:127.0.0.1,DNS:explorer.localhost"
    purposes = [("client", f"{own} -addext extendedKeyUsage=clientAuth"), ("both", f"{own} -addext extendedKeyUsage=clientAuth,serverAuth")]
    for name, options in [("ca", authority), ("other", authority), ("server", server), ("own", own), *purposes]:
        command = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes"
        command += f" -subj /CN={name} -keyout {name}.key -out {name}.pem {options}"
        subprocess.run(command.split(), cwd=folder, check=True, capture_output=True)
    (folder / "empty.pem").touch()
    (folder / "empty").mkdir()
    return folder


@contextlib.contextmanager
def serve_tls(certificates, handler, version=ssl.TLSVersion.TLSv1_3, name="server"):
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(certificates / f"{name}.pem", certificates / f"{name}.key")
    context.maximum_version = version
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), handler) as server:
        server.socket = context.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, args=[0.05], daemon=True).start()
        try:
            yield f"https://127.0.0.1:{server.server_port}"
        finally:
            server.shutdown()


def forward_to(url):
    class Forwarder(socketserver.BaseRequestHandler):
        def handle(self):
            address = ("127.0.0.1", urllib.parse.urlsplit(url).port)
            with socket.create_connection(address) as service, contextlib.suppress(OSError):
                other = {service: self.request, self.request: service}
                while True:
                    source = select.select(list(other), [], [])[0][0]
                    if not (data := source.recv(65536)):
                        return
                    other[source].sendall(data)

    return Forwarder


@pytest.fixture(scope="module")
def network(tmp_path_factory, certificates):
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("SYNOD_CA_FILE", str(certificates / "ca.pem"))
        network = Network(tmp_path_factory.mktemp("network"), "--test", "--nodes", "1")
    yield network
    assert network.stop() == 0


@pytest.fixture(scope="module")
def explorer(network, certificates):
    with serve_tls(certificates, forward_to(network.pages)) as url:
        yield url


def health(url, certificates, **files):
    """Runs `synod health` as on a machine without root certificates; returns its error, or None."""
    files = {"SSL_CERT_FILE": "empty.pem", "SSL_CERT_DIR": "empty", **files}
    environment = {name: str(certificates / file) for name, file in files.items()}
    command = [program("synod"), "health", url]
    result = subprocess.run(command, env=environment, capture_output=True, text=True, timeout=PATIENCE_S, check=False)
    return result.stderr if result.returncode else None


def test_system_roots_and_a_given_authority_are_both_trusted(explorer, certificates):
    assert health(explorer, certificates, SYNOD_CA_FILE="ca.pem") is None
    assert health(explorer, certificates, SSL_CERT_FILE="ca.pem") is None
    assert health(explorer, certificates, SSL_CERT_FILE="ca.pem", SYNOD_CA_FILE="other.pem") is None


def test_tls_1_2_is_accepted(network, certificates):
    with serve_tls(certificates, forward_to(network.pages), ssl.TLSVersion.TLSv1_2) as url:
        assert health(url, certificates, SYNOD_CA_FILE="ca.pem") is None


def test_a_wrong_authority_or_host_name_is_refused(explorer, certificates):
    assert "UnknownIssuer" in health(explorer, certificates, SYNOD_CA_FILE="other.pem")
    assert "not valid for name" in health(explorer.replace("127.0.0.1", "localhost"), certificates, SYNOD_CA_FILE="ca.pem")


@pytest.mark.parametrize("files", [{}, {"SYNOD_CA_FILE": "missing.pem"}, {"SYNOD_CA_FILE": "empty.pem"}])
def test_missing_roots_affect_only_https(network, explorer, certificates, files):
    assert health(network.pages, certificates, **files) is None
    assert "SYNOD_CA_FILE" in health(explorer, certificates, **files)


def test_the_wallet_syncs_with_an_explorer_behind_tls(network, explorer, certificates, tmp_path):
    person = Person(tmp_path, network)
    person.environment |= {"SYNOD_EXPLORER": f"{explorer}/api", "SYNOD_CA_FILE": str(certificates / "ca.pem")}
    person.hot("create", "shop")
    network.faucet(person.hot("address", "new").strip(), 70_000)
    assert person.json("balance")["total_sat"] == 70_000
    person.environment["SYNOD_CA_FILE"] = str(certificates / "other.pem")
    assert "UnknownIssuer" in person.hot("sync", "--json", code=7)


def test_a_self_signed_certificate_is_trusted_only_if_given_and_for_its_names(network, certificates):
    with serve_tls(certificates, forward_to(network.pages), name="own") as url:
        assert health(url, certificates, SYNOD_CA_FILE="own.pem") is None
        assert "self-signed; to trust this server, set SYNOD_CA_FILE" in health(url, certificates, SYNOD_CA_FILE="ca.pem")
        assert "not valid for name" in health(url.replace("127.0.0.1", "localhost"), certificates, SYNOD_CA_FILE="own.pem")


@pytest.mark.parametrize(("name", "remedy"), [("ca", "subjectAltName=IP:127.0.0.1"), ("client", "Usage=serverAuth"), ("both", None)])
def test_a_trusted_certificate_needs_the_name_and_the_purpose_of_a_server(network, certificates, name, remedy):
    with serve_tls(certificates, forward_to(network.pages), name=name) as url:
        error = health(url, certificates, SYNOD_CA_FILE=f"{name}.pem")
    assert remedy in error if remedy else error is None


def test_doctor_reports_an_untrusted_certificate_as_such(explorer, certificates):
    command, environment = [program("synod"), "doctor", explorer], {"SYNOD_CA_FILE": str(certificates / "other.pem")}
    error = subprocess.run(command, env=environment, capture_output=True, text=True, timeout=PATIENCE_S, check=False).stderr
    assert f"TLS connection to {explorer} failed: invalid peer certificate" in error and "SYNOD_CA_FILE" in error


@contextlib.contextmanager
def tunnel_to(url):
    """An HTTP and SOCKS5 proxy that connects every client to one URL; yields its address and the requests."""
    requests = []

    class Tunnel(forward_to(url)):
        def handle(self):
            request, response = self.request.recv(4096), b"HTTP/1.1 200 OK\r\n\r\n"
            if request[0] == 5:
                self.request.sendall(bytes([5, 0]))
                request, response = self.request.recv(4096), bytes([5, 0, 0, 1]) + bytes(6)
            requests.append(request)
            self.request.sendall(response)
            super().handle()

    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Tunnel) as server:
        threading.Thread(target=server.serve_forever, args=[0.05], daemon=True).start()
        try:
            yield f"127.0.0.1:{server.server_port}", requests
        finally:
            server.shutdown()


@pytest.fixture
def person(network, tmp_path):
    person = Person(tmp_path, network)
    person.environment = {name: value for name, value in person.environment.items() if not name.lower().endswith("_proxy")}
    return person


@pytest.mark.parametrize(("variable", "scheme"), [("HTTPS_PROXY", "http://"), ("https_proxy", ""), ("ALL_PROXY", "socks5h://")])
def test_the_wallet_uses_the_proxy_or_names_its_variable(network, certificates, person, variable, scheme):
    person.hot("create", "shop")
    with serve_tls(certificates, forward_to(network.pages), name="own") as url, tunnel_to(url) as (proxy, requests):
        explorer = url.replace("127.0.0.1", "explorer.localhost")
        person.environment |= {"SYNOD_EXPLORER": explorer, "SYNOD_CA_FILE": str(certificates / "own.pem"), variable: scheme + proxy}
        person.hot("sync")
        assert b"explorer.localhost" in requests[0]
        person.environment[variable] = f"ftp://user:secret@{proxy}"
        error = person.hot("sync", "--json", code=7)
        assert f"{variable} is not a proxy URL" in error and "secret" not in error


def test_doctor_reaches_loopback_without_the_proxy(network, person):
    with tunnel_to(network.pages) as (proxy, requests):
        person.environment["http_proxy"] = proxy
        person.run("synod", "doctor", network.api)
        assert requests == []


def test_a_webhook_is_delivered_over_tls(network, certificates):
    bodies = queue.Queue()

    class Receiver(http.server.BaseHTTPRequestHandler):
        def do_POST(self):
            bodies.put(self.rfile.read(int(self.headers["Content-Length"])).decode())
            self.send_response(204)
            self.end_headers()

    with serve_tls(certificates, Receiver) as url:
        headers = bearer(network.endpoints["control"]["token"])
        assert post(f"{network.pages}/v1/webhooks", {"url": url, "format": "events"}, headers=headers).status == 201
        network.control.mine()
        assert Service(network.api).call("GET", "/blocks/tip/hash") in bodies.get(timeout=PATIENCE_S)


def test_the_python_client_verifies_certificates(explorer, certificates, monkeypatch):
    monkeypatch.setenv("SSL_CERT_FILE", str(certificates / "ca.pem"))
    assert Service(explorer).call("GET", "/api/blocks")
    monkeypatch.setenv("SSL_CERT_FILE", str(certificates / "other.pem"))
    with pytest.raises(ssl.SSLCertVerificationError):
        Service(explorer).call("GET", "/api/blocks")


@pytest.mark.skipif(shutil.which("node") is None, reason="Node.js is not installed")
@pytest.mark.parametrize(("authority", "exit_code"), [("ca.pem", 0), ("other.pem", 1)])
def test_the_javascript_client_verifies_certificates(explorer, certificates, authority, exit_code):
    script = f"import {{ Service }} from './src/service.js'; await new Service('{explorer}').call('GET', '/api/blocks');"
    environment = {**os.environ, "NODE_EXTRA_CA_CERTS": str(certificates / authority)}
    command = ["node", "--input-type=module", "--eval", script]
    result = subprocess.run(command, cwd=ROOT / "clients/js", env=environment, timeout=PATIENCE_S, check=False)
    assert result.returncode == exit_code
