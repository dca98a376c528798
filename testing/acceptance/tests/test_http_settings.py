"""What all services share: HTTP settings, secret files and SIGHUP."""

import contextlib
import http.client
import json
import os
import pathlib
import shutil
import signal
import socket
import ssl
import subprocess
import tempfile

import pytest

from network import PATIENCE_S, SOMEBODY, Network, Node, Process, bearer, free_port, get, post, program, wait_for

NEW_TOKEN = "n" * 32


@pytest.fixture
def stack():
    with contextlib.ExitStack() as stack:
        yield stack


@pytest.fixture(scope="module")
def network(tmp_path_factory):
    network = Network(tmp_path_factory.mktemp("network"), "--test", "--nodes", "1")
    yield network
    network.stop()


def new_key(data, passphrase, binary=None, **options):
    command = [binary or program("synod-validator"), "key", "new", "--chain-id", "11" * 32, "--data", data, "--passphrase-file", passphrase]
    done = subprocess.run(command, capture_output=True, text=True, timeout=PATIENCE_S, check=False, **options)
    assert done.returncode == 0, done.stderr


def secret(file, mode=0o600):
    file.write_text("a long passphrase\n")
    file.chmod(mode)
    return file


@pytest.fixture
def start(network, tmp_path, stack):
    def start(name, *options):
        data, address, node = tmp_path / "data", f"127.0.0.1:{free_port()}", ["--node", network.node()]
        own = {
            "node": ["run", "--network", "regtest"],
            "miner": [*node, "--policy", "manual", "--payout", SOMEBODY],
            "validator": ["signer", "--passphrase-file", tmp_path / "pass"],
            "explorer": [*node, "--esplora-listen", "127.0.0.1:0"],
            "wallet": ["serve", "--dir", data, "--explorer", network.api],
            "rpc": node,
        }[name]
        if name == "validator":
            new_key(data, secret(tmp_path / "pass"))
        process = Process([program(f"synod-{name}"), *own, "--data", data, "--listen", address, *options], tmp_path / "log")
        stack.callback(process.kill)
        wait_while_running(process, lambda: get(f"http://{address}/health/live").status == 200)
        return process, f"http://{address}"

    return start


def log_of(process):
    return pathlib.Path(process.log.name).read_text()


def wait_while_running(process, condition):
    wait_for("the service", lambda: process.child.poll() is not None or condition())
    assert process.child.poll() is None, log_of(process)


def reload(process):
    before = log_of(process).count("reloaded certificates")
    process.child.send_signal(signal.SIGHUP)
    wait_while_running(process, lambda: log_of(process).count("reloaded certificates") > before)


def subscribe(stack, url, headers=None):
    """Opens the event stream as a page does, and returns the status."""
    connection = http.client.HTTPConnection(url.removeprefix("http://"), timeout=PATIENCE_S)
    stack.callback(connection.close)
    connection.request("GET", "/v1/events", headers=headers or {})
    return connection.getresponse().status


@pytest.mark.parametrize("name", ["node", "miner", "validator", "explorer", "wallet", "rpc"])
def test_every_service_has_the_same_options_and_survives_sighup(start, name):
    options = "--allowed-host a.test --allowed-origin http://b.test --trusted-proxy 127.0.0.0/8 --limit streams=9 --log-format json"
    process, url = start(name, *options.split(), "--log", "info")
    reload(process)
    assert get(f"{url}/health/live", headers={"Host": "a.test"}).status == 200
    assert get(f"{url}/health/live", headers={"Host": "c.test"}).status == 421
    assert json.loads(log_of(process).splitlines()[0])["level"]


def test_an_unknown_route_points_to_the_documentation(network):
    for url in network.pages, network.node():
        assert "/docs" in get(f"{url}/v1/nothing").json.get("hint", "")
    assert get(f"{network.api}/nothing").text.startswith("endpoint does not exist")
    assert get(f"{network.api}/nothing").headers["Link"] == '</docs>; rel="service-doc"'


@pytest.mark.parametrize("block", ["1", "latest", "1/raw", "1/spent", "1/finality"])
def test_a_height_in_place_of_a_block_hash_points_to_its_route(network, block):
    refused = get(f"{network.node()}/v1/blocks/{block}")
    assert refused.status == 400
    assert "/v1/blocks/at/HEIGHT" in refused.json["hint"]


def test_open_pages_do_not_stop_payments(network, stack):
    assert {subscribe(stack, network.pages) for _ in range(int(os.environ.get("SYNOD_OPEN_PAGES", "600")))} == {200}
    assert get(f"{network.api}/state").status == 200
    assert network.faucet(SOMEBODY, 10_000)


def test_visitors_behind_a_proxy_are_counted_apart_from_each_other_and_from_wallets(start, stack):
    limits = ["--limit", "connections=9", "--limit", "streams=1", "--limit", "streams_per_address=1"]
    process, url = start("explorer", "--trusted-proxy", "127.0.0.1", *limits)
    wait_while_running(process, lambda: get(f"{url}/api/blocks/tip/hash").status == 200)
    assert [subscribe(stack, url, {"X-Forwarded-For": f"192.0.2.{it}"}) for it in (1, 1, 2, 3, 4)] == [200, 429, 200, 200, 503]
    assert get(f"{url}/api/state", headers={"X-Forwarded-For": "192.0.2.1"}).status == 200


def test_webhooks_are_reserved_for_a_token_that_sighup_replaces(start, tmp_path):
    file = tmp_path / "token"
    process, url = start("explorer", "--token-file", file)
    old = file.read_text().strip()

    def add(headers):
        return post(f"{url}/v1/webhooks", {"url": f"{url}/nothing"}, headers=headers).status

    assert [add({}), add(bearer(NEW_TOKEN)), add(bearer(old))] == [401, 401, 201]
    file.write_text(NEW_TOKEN)
    reload(process)
    assert [add(bearer(old)), add(bearer(NEW_TOKEN))] == [401, 201]


@pytest.mark.skipif(shutil.which("openssl") is None, reason="openssl is not installed")
def test_sighup_replaces_the_certificate_of_a_node_unless_it_is_invalid(start, tmp_path):
    cert, key, port = tmp_path / "cert.pem", tmp_path / "key.pem", free_port()

    def issue():
        command = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=node"
        subprocess.run([*command.split(), "-keyout", key, "-out", cert], check=True, capture_output=True)
        return ssl.PEM_cert_to_DER_cert(cert.read_text())

    def presented():
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        with context.wrap_socket(socket.create_connection(("127.0.0.1", port), PATIENCE_S)) as connection:
            return connection.getpeercert(binary_form=True)

    first = issue()
    process, _ = start("node", "--peer-listen", f"127.0.0.1:{port}", "--tls-cert", cert, "--tls-key", key, "--tls-ca", cert)
    assert presented() == first
    key.write_text("")
    reload(process)
    assert presented() == first
    assert str(key) in log_of(process)
    second = issue()
    reload(process)
    assert presented() == second


@pytest.mark.parametrize("mode", [0o440, 0o444])
def test_a_passphrase_may_be_a_link_to_a_read_only_file(tmp_path, mode):
    (tmp_path / "link").symlink_to(secret(tmp_path / "pass", mode))
    new_key(tmp_path / "data", tmp_path / "link")


def test_a_node_restarts_on_a_volume_with_fs_group(tmp_path, stack):
    node = Node(tmp_path)
    stack.callback(node.kill)
    node.stop()
    subprocess.run(["chmod", "-R", "g+rwX", tmp_path / "data"], check=True)
    node.start()


def test_a_validator_needs_no_write_access_outside_its_volume(stack):
    # Permissions do not bind root, and another user may reach neither `tmp_path` nor the build.
    root, user = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory())), os.getuid() or 10001
    binary, passphrase = shutil.copy(program("synod-validator"), root), secret(root / "pass", 0o400)
    (root / "data").mkdir()
    for path in root.iterdir():
        os.chown(path, user, -1)
    root.chmod(0o555)
    stack.callback(root.chmod, 0o700)
    for _ in range(2):
        new_key(root / "data", passphrase, binary, user=user)
    assert (root / "data/high-water").exists()
