"""The Python and JavaScript clients on a network that they know only by URL and token, behind a mapped port."""

import contextlib
import functools
import http.server
import json
import os
import re
import socket
import socketserver
import subprocess
import sys
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest
from synod_client import ControlError, Network

import outside
from network import PATIENCE_S, ROOT, SOMEBODY, bearer, free_port, post, request, wait_for

TOKEN = "the-token-of-the-network-that-these-tests-share"
OPTIONS = ["--nodes", "1", "--wallet", "shop=1btc"]
needs_node = pytest.mark.skipif(bool(outside.missing_node()), reason=outside.missing_node() or "")


class Forwarder(socketserver.ThreadingTCPServer):
    """Forwards TCP as Docker's mapped ports do. It shortens leases to a second, and records the paths of their renewals."""

    daemon_threads = True

    def __init__(self, url):
        super().__init__(("127.0.0.1", 0), None)
        self.port, self.renewals, self.has_wait = int(url.rsplit(":", 1)[1]), [], False
        self.lease_requests = 0

    def finish_request(self, caller, _):
        with socket.create_connection(("127.0.0.1", self.port)) as network:
            threading.Thread(target=self.copy, args=(caller, network), daemon=True).start()
            self.copy(network, caller)

    def copy(self, source, sink):
        with contextlib.suppress(OSError):
            while data := source.recv(65536):
                self.renewals += re.findall(r"PUT (/control/v1/lease/\S+)", data.decode("latin-1"))
                self.lease_requests += data.count(b"POST /control/v1/lease ")
                if b"/control/v1/wait " in data:
                    self.has_wait = True
                sink.sendall(re.sub(rb'("ttl_ms": ?)30000', rb"\1 1000", data))
        with contextlib.suppress(OSError):
            sink.shutdown(socket.SHUT_RDWR)


@contextlib.contextmanager
def serving(server):
    server.url = f"http://127.0.0.1:{server.server_address[1]}"
    threading.Thread(target=server.serve_forever, args=(0.02,), daemon=True).start()
    with server:
        yield server
        server.shutdown()


@contextlib.contextmanager
def mapped(folder, *options):
    (folder / "token").write_text(TOKEN)
    (folder / "token").chmod(0o600)
    options = ["--test", "--listen", "127.0.0.1:0", "--token-file", folder / "token", *options]
    with Network.up(folder, *options) as network, serving(Forwarder(network.endpoints["shared_url"])) as port:
        port.network, port.shared_url, port.data = network, network.endpoints["shared_url"], folder / "data"
        yield port


@pytest.fixture(scope="module")
def port(tmp_path_factory):
    with mapped(tmp_path_factory.mktemp("network"), *OPTIONS) as port:
        # The first lease fixes the state that each test starts from.
        with leased(port):
            port.height = port.network.explorer.height()
        yield port


@contextlib.contextmanager
def leased(port):
    """Holds the lease as another test does."""
    response = post(f"{port.shared_url}/control/v1/lease", {"ttl_ms": 600_000}, headers=bearer(TOKEN))
    assert response.status == 200, response.text
    try:
        yield
    finally:
        request("DELETE", f"{port.shared_url}/control/v1/lease/{response.json['id']}", headers=bearer(TOKEN))


def run(command, folder, port, **variables):
    """Runs tests that have no `synod` program, and returns their exit code and output."""
    remote = {"SYNOD_TEST_NETWORK": f"{port.url}/", "SYNOD_REMOTE_TOKEN": f"{TOKEN}\n", "SYNOD_BIN": "/nonexistent"}
    environment = {**os.environ, **remote, "NO_COLOR": "1", "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1", **variables}
    done = subprocess.run(command, cwd=folder, env=environment, capture_output=True, text=True, timeout=PATIENCE_S, check=False)
    assert TOKEN not in done.stdout + done.stderr
    return done.returncode, done.stdout + done.stderr


PYTEST = [sys.executable, "-m", "pytest", "-q", "-p", "no:cacheprovider", "-p", "synod_client.fixtures"]
NODE_TEST = ["node", "--test-reporter", "tap", "suite.js"]


def write_suite(folder, source):
    """Writes tests in the source's language, and returns the command that runs them."""
    if "def test_" in source:
        (folder / "test_suite.py").write_text(f"import os, pytest\n{source}")
        return PYTEST
    client = json.dumps(str(ROOT / "clients/js"))
    imports = "const assert = require('node:assert/strict'), test = require('node:test');"
    (folder / "suite.js").write_text(f"{imports} const {{ Network, testNetwork, withTestNetwork }} = require({client}); {source}")
    return NODE_TEST


def urls(value):
    return re.findall(r'"(http://[^"]*)"', json.dumps(value))


def test_python_controls_a_network_through_a_mapped_port(port, monkeypatch):
    with leased(port), Network.connect(f" {port.url}/", f"{TOKEN}\n") as network:
        network.save_snapshot("python")
        assert network.add_node().name == "node-2"
        assert all(url.startswith(port.url) for url in urls(network.endpoints) + [it.url for it in network.status()])
        shop, bob = network.wallet("shop"), network.create_wallet("bob")
        address = bob.new_address()
        for service in network.explorer, bob:
            with pytest.raises(ValueError, match="SYNOD_INBOX_HOST"):
                service.inbox()
        for host in "http://tests", "tests:80", "0.0.0.0":
            with pytest.raises(ValueError, match="name or IP address"):
                bob.inbox(host=host)
        monkeypatch.setenv("SYNOD_INBOX_HOST", "localhost")
        with contextlib.ExitStack() as stack:
            of_node, of_explorer, of_bob = (stack.enter_context(it) for it in (network.events(1), network.explorer.events(), bob.events()))
            # 127.0.0.2 reaches only an inbox that listens beyond 127.0.0.1.
            inboxes = [stack.enter_context(it) for it in (network.explorer.inbox(address, host="127.0.0.2"), bob.inbox())]
            assert inboxes[0]._server.server_address[0] != inboxes[1]._server.server_address[0] == "127.0.0.1"
            txid = shop.pay(address, 50_000)
            [block] = network.mine()
            assert of_node.next("block_connected")["hash"] == of_explorer.next("tip")["hash"] == block
            assert of_bob.next("confirmed")["payment"]["txid"] == txid
            assert [it.next("payment.confirmed").data["txid"] for it in inboxes] == [txid, txid]
            network.revert("python")
            of_explorer.next("resync")
        assert [it["url"] for it in network.endpoints["nodes"]] == [it.url for it in network.nodes()]
        assert shop.balance()["total_sat"] == 100_000_000
    assert port.network.status()


CONNECTS = """
test('connects', async () => {
  const url = process.env.SYNOD_TEST_NETWORK;
  const network = await Network.connect(url, process.env.SYNOD_REMOTE_TOKEN);
  await network.saveSnapshot('javascript');
  await network.addNode();
  assert(network.endpoints.nodes.every((node) => node.url.startsWith(url)));
  const [shop, bob] = [network.wallet('shop'), await network.createWallet('bob')];
  const address = await bob.newAddress();
  for (const service of [network.explorer, bob]) await assert.rejects(service.inbox(), /SYNOD_INBOX_HOST/);
  for (const host of ['http://tests', 'tests:80', '0.0.0.0']) await assert.rejects(bob.inbox({ host }), /name or IP address/);
  process.env.SYNOD_INBOX_HOST = 'localhost';
  const inboxes = [await network.explorer.inbox({ address, host: '127.0.0.2' }), await bob.inbox()];
  const [{ url: local }] = await bob.webhooks();
  await assert.rejects(fetch(local.replace('localhost', '127.0.0.2')), (error) => error.cause.code === 'ECONNREFUSED');
  const [ofNode, ofExplorer, ofBob] = [await network.events(1), await network.explorer.events(), await bob.events()];
  const txid = await shop.pay(address, 50_000);
  const [block] = await network.mine();
  assert.deepEqual([(await ofNode.next('block_connected')).hash, (await ofExplorer.next('tip')).hash], [block, block]);
  assert.equal((await ofBob.next('confirmed')).payment.txid, txid);
  for (const inbox of inboxes) assert.equal((await inbox.next('payment.confirmed')).data.txid, txid);
  await network.revert('javascript');
  await ofExplorer.next('resync');
  for (const it of [...inboxes, ofNode, ofExplorer, ofBob]) await it.close();
  assert.deepEqual(network.endpoints.nodes.map((it) => it.url), (await network.nodes()).map((it) => it.url));
  await network.stop();
  assert.equal((await shop.balance()).total_sat, 100_000_000);
});
"""


@needs_node
def test_javascript_controls_a_network_through_a_mapped_port(port, tmp_path):
    with leased(port):
        code, output = run(write_suite(tmp_path, CONNECTS), tmp_path, port)
    assert code == 0 and "# pass 1\n" in output, output


def in_both_languages(python, javascript):
    cases = [pytest.param(*python, id="python"), pytest.param(*javascript, id="javascript", marks=needs_node)]
    return pytest.mark.parametrize(("source", "summary"), cases)


PYTHON_TAKES_TURNS = """
@pytest.mark.synod("--nodes", 1, "--wallet", "shop=1btc")
@pytest.mark.parametrize("is_failing", [False, True, False])
def test_turn(synod_network, is_failing):
    synod_network.create_wallet("only-once", 1000)
    synod_network.stop()
    with pytest.raises(RuntimeError, match="other tests"):
        synod_network.down()
    assert not is_failing, "on purpose"

@pytest.mark.synod("--engine", "raft")
def test_other_options(synod_network):
    pass
"""
JAVASCRIPT_TAKES_TURNS = """
async function turn(network, isFailing) {
  await network.createWallet('only-once', 1000);
  await network.stop();
  await assert.rejects(network.down(), /other tests/);
  assert(!isFailing, 'on purpose');
}
test('fails', async (t) => turn(await testNetwork(t), true));
test('passes on a failure', () => assert.rejects(withTestNetwork((network) => turn(network, true)), /on purpose/));
test('passes', async (t) => turn(await testNetwork(t, '--nodes', 1, '--wallet', 'shop=1btc')));
test('has other options', (t) => testNetwork(t, '--engine', 'raft'));
"""


@in_both_languages((PYTHON_TAKES_TURNS, "1 failed, 2 passed, 1 error"), (JAVASCRIPT_TAKES_TURNS, "# pass 2\n# fail 2\n"))
def test_each_test_gets_the_reverted_network_and_gives_it_back(source, summary, port, tmp_path):
    # Not through the forwarder, whose short leases would expire if they were not released.
    _, output = run(write_suite(tmp_path, source), tmp_path, port, SYNOD_TEST_NETWORK=port.shared_url)
    assert summary in output and "on purpose" in output and "(options-differ)" in output, output
    with leased(port):
        assert port.network.explorer.height() == port.height


PYTHON_MINES = """
def test_mines(synod_network):
    synod_network.mine()
"""
JAVASCRIPT_MINES = "test('mines', async (t) => (await testNetwork(t)).mine());"


@in_both_languages((PYTHON_MINES, "1 passed"), (JAVASCRIPT_MINES, "# pass 1\n"))
def test_a_test_waits_for_the_first_of_several_networks_that_is_free(source, summary, port, tmp_path):
    with mapped(tmp_path, *OPTIONS) as other, leased(port), ThreadPoolExecutor() as pool:
        with leased(other):
            result = pool.submit(run, write_suite(tmp_path, source), tmp_path, port, SYNOD_TEST_NETWORK=f"{port.url}, {other.url}")
            wait_for("a second refusal", lambda: other.lease_requests > 1 or result.done())
        code, output = result.result()
        assert code == 0 and summary in output, output
        assert [it.network.explorer.height() for it in (port, other)] == [port.height, port.height + 1]


PYTHON_IN_PARALLEL = """
@pytest.mark.parametrize("turn", range(4))
def test_alone(synod_network, turn):
    height = synod_network.explorer.height()
    synod_network.mine()
    assert (height, synod_network.explorer.height()) == (int(os.environ["HEIGHT"]), height + 1)
"""


def test_the_workers_of_pytest_take_turns(port, tmp_path):
    command = [*write_suite(tmp_path, PYTHON_IN_PARALLEL), "-p", "xdist.plugin", "-n", "2"]
    code, output = run(command, tmp_path, port, SYNOD_TEST_NETWORK=port.shared_url, HEIGHT=str(port.height))
    assert code == 0 and "4 passed" in output, output


PYTHON_WAITS = """
def test_waits(synod_network):
    synod_network.wait(height=int(os.environ["HEIGHT"]))
"""
JAVASCRIPT_WAITS = "test('waits', async (t) => (await testNetwork(t)).wait({ height: Number(process.env.HEIGHT) }));"


@in_both_languages((PYTHON_WAITS, "\n1 failed in"), (JAVASCRIPT_WAITS, "# pass 0\n# fail 1\n"))
def test_a_lease_is_renewed_and_a_test_that_loses_it_fails(source, summary, port, tmp_path):
    port.renewals.clear()
    with ThreadPoolExecutor() as pool:
        result = pool.submit(run, write_suite(tmp_path, source), tmp_path, port, HEIGHT=str(port.height + 1))
        wait_for("two renewals", lambda: len(port.renewals) > 1 or result.done())
        assert not result.done(), result.result()
        assert request("DELETE", port.shared_url + port.renewals[0], headers=bearer(TOKEN)).status == 204
        port.network.mine()
        code, output = result.result()
    assert code == 1 and summary in output and "(lease-lost)" in output, output


@in_both_languages((PYTHON_WAITS, "\n1 failed in"), (JAVASCRIPT_WAITS, "# pass 0\n# fail 1\n"))
def test_a_test_whose_network_is_gone_fails_once_and_names_the_cause(source, summary, port, tmp_path):
    with ThreadPoolExecutor() as pool:
        # The connection of the test's `wait` outlasts the closed port.
        with serving(Forwarder(port.shared_url)) as closing:
            result = pool.submit(run, write_suite(tmp_path, source), tmp_path, closing, HEIGHT=str(port.height + 1))
            wait_for("the wait and a renewal", lambda: (closing.has_wait and closing.renewals) or result.done())
        port.network.mine()
        code, output = result.result()
    request("DELETE", port.shared_url + closing.renewals[0], headers=bearer(TOKEN))
    assert code == 1 and summary in output and "the network stopped responding during the test" in output, output


PYTHON_OWN_INBOX = """
from synod_client import Network
def test_inbox():
    shop = Network.attach(os.environ["DATA"]).wallet("shop")
    with shop.inbox():
        assert shop.webhooks()[0]["url"].startswith("http://127.0.0.1:")
"""
JAVASCRIPT_OWN_INBOX = """
test('inbox', async () => {
  const shop = (await Network.attach(process.env.DATA)).wallet('shop');
  await shop.inbox();
  assert.match((await shop.webhooks())[0].url, /^http:..127.0.0.1:/);
});
"""


@in_both_languages((PYTHON_OWN_INBOX, "1 passed"), (JAVASCRIPT_OWN_INBOX, "# pass 1\n"))
def test_the_inbox_of_a_local_network_ignores_the_host_of_the_shared_one(source, summary, port, tmp_path):
    with leased(port):
        code, output = run(write_suite(tmp_path, source), tmp_path, port, DATA=str(port.data), SYNOD_INBOX_HOST="localhost")
    assert code == 0 and summary in output, output


@pytest.fixture
def other_server(tmp_path):
    files = functools.partial(http.server.SimpleHTTPRequestHandler, directory=tmp_path)
    with serving(http.server.HTTPServer(("127.0.0.1", 0), files)) as server:
        yield server


PYTHON_MISTAKES = """
import json
@pytest.fixture(autouse=True, params=json.loads(os.environ["MISTAKES"]))
def mistake(request, monkeypatch):
    for name, value in request.param.items():
        monkeypatch.setenv(name, value)

def test_refused(synod_network):
    pass
"""
JAVASCRIPT_MISTAKES = """
const environment = { ...process.env };
for (const mistake of JSON.parse(process.env.MISTAKES)) {
  test('refused', (t) => Object.assign(process.env, environment, mistake) && testNetwork(t));
}
"""


@in_both_languages((PYTHON_MISTAKES, "\n{} errors in"), (JAVASCRIPT_MISTAKES, "# pass 0\n# fail {}\n"))
def test_a_fixture_names_what_keeps_it_from_the_network(source, summary, port, other_server, tmp_path):
    closed = f"http://127.0.0.1:{free_port()}"
    mistakes = {
        "SYNOD_REMOTE_TOKEN is missing": {"SYNOD_REMOTE_TOKEN": ""},
        "SYNOD_REMOTE_TOKEN must be one line": {"SYNOD_REMOTE_TOKEN": f"{TOKEN}\nmore"},
        "refuses SYNOD_REMOTE_TOKEN": {"SYNOD_REMOTE_TOKEN": "wrong"},
        "SYNOD_TEST_NETWORK must have the form http://HOST:PORT": {"SYNOD_TEST_NETWORK": port.url.removeprefix("http://")},
        f"cannot reach a network at {closed}": {"SYNOD_TEST_NETWORK": closed},
        f"{other_server.url} is not the shared port": {"SYNOD_TEST_NETWORK": other_server.url},
        "SYNOD_TEST_NETWORK must have the form": {"SYNOD_TEST_NETWORK": f"{port.url},localhost"},
    }
    with leased(port):
        _, output = run(write_suite(tmp_path, source), tmp_path, port, MISTAKES=json.dumps(list(mistakes.values())))
    assert summary.format(len(mistakes)) in output and [it for it in mistakes if it not in output] == [], output


def test_a_refused_token_is_a_control_error(port):
    with pytest.raises(ControlError, match="refuses the token") as refusal:
        Network.connect(port.url, SOMEBODY)
    assert refusal.value.status == 401


def test_the_example_shop_runs_under_the_engine_of_a_shared_network(tmp_path):
    with mapped(tmp_path, "--engine", "raft", "--wallet", "shop=1btc", "--wallet", "customer=1btc") as port:
        code, output = run([*PYTEST, "-k", "webhook"], ROOT / "examples/shop", port, SYNOD_INBOX_HOST="127.0.0.1")
    assert code == 0 and "1 passed, 5 skipped" in output, output
