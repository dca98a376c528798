"""Behind nginx with TLS and without forwarding headers, every client stays on the URL that it was given."""

import json
import os
import re
import socket
import subprocess
import sys

import pytest
from synod_client import Network

import outside
from network import PATIENCE_S, ROOT, Process, free_port, program, wait_for
from test_private_network import NGINX

pytestmark = pytest.mark.skipif(not NGINX, reason="nginx is not installed")

TOKEN = "the-token-that-must-not-travel-in-clear-text"
PYTHON = """
import json, os
from synod_client import Network
network = Network.connect(os.environ["SYNOD_REMOTE"], os.environ["SYNOD_REMOTE_TOKEN"])
network.wallet("shop").balance()
print(network.add_node(), network.nodes(), network.heal(), network.status(), json.dumps(network.endpoints))
"""
JAVASCRIPT = f"""
const {{ Network }} = require({json.dumps(str(ROOT / "clients/js"))});
Network.connect(process.env.SYNOD_REMOTE, process.env.SYNOD_REMOTE_TOKEN).then(async (network) => {{
  await network.wallet('shop').balance();
  const lists = [await network.addNode(), await network.nodes(), await network.heal(), await network.status()];
  console.log(JSON.stringify([lists, network.endpoints]));
}});
"""


@pytest.fixture(scope="module")
def proxy(tmp_path_factory):
    """The URL of nginx, and its certificate."""
    folder, port = tmp_path_factory.mktemp("proxy"), free_port()
    (folder / "token").write_text(TOKEN)
    (folder / "token").chmod(0o600)
    command = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=one -keyout host.key -out host.pem"
    subprocess.run([*command.split(), "-addext", "subjectAltName=IP:127.0.0.1"], cwd=folder, check=True, timeout=PATIENCE_S)
    options = ["--test", "--engine", "pos", "--nodes", "2", "--wallet", "shop=1btc"]
    options += ["--listen", "127.0.0.1:0", "--token-file", folder / "token"]
    with Network.up(folder, *options) as network:
        forward = f"proxy_pass {network.endpoints['shared_url']}/;"
        paths = "".join(f"{it}_temp_path {it};" for it in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
        (folder / "main.conf").write_text(f"""daemon off; master_process off; pid nginx.pid; events {{}}
            http {{ access_log off; {paths} server {{
                listen 127.0.0.1:{port} ssl; ssl_certificate host.pem; ssl_certificate_key host.key;
                location / {{ {forward} proxy_set_header Host $http_host; }}
                location /team/ledger/ {{ {forward} }}
                location /moved/ {{ return 302 {network.endpoints["shared_url"]}/control/v1/endpoints; }}
            }} }}""")
        nginx = Process([NGINX, "-p", folder, "-c", "main.conf", "-e", "stderr"], folder / "nginx.log")
        try:
            wait_for("nginx", lambda: is_listening(port))
            yield f"https://127.0.0.1:{port}", str(folder / "host.pem")
        finally:
            nginx.kill()


def is_listening(port):
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


def run_behind(url, certificate, command, folder):
    variables = dict.fromkeys(["SSL_CERT_FILE", "NODE_EXTRA_CA_CERTS", "SYNOD_CA_FILE"], certificate)
    variables |= {"SYNOD_REMOTE": url, "SYNOD_REMOTE_TOKEN": TOKEN}
    done = subprocess.run(command, env=os.environ | variables, cwd=folder, capture_output=True, text=True, timeout=PATIENCE_S)
    assert done.returncode == 0, done.stderr
    return done


def test_a_revert_asks_the_nodes_for_their_peers_through_tls(proxy, tmp_path):
    """At this URL the shared port lists the proxy's own port with http://, where nginx refuses every request."""
    script = '"$0" snapshot save before; "$0" snapshot revert before'
    assert "outside peer" not in run_behind(*proxy, ["sh", "-ec", script, program("synod")], tmp_path).stderr


def test_the_python_client_follows_no_redirect_with_its_token(proxy, monkeypatch):
    monkeypatch.setenv("SSL_CERT_FILE", proxy[1])
    with pytest.raises(ConnectionError, match="is not the shared port"):
        Network.connect(f"{proxy[0]}/moved", TOKEN)


@pytest.mark.parametrize("prefix", ["", "/team/ledger"])
@pytest.mark.parametrize("client", ["python", "javascript", "commands"])
def test_a_client_keeps_the_scheme_the_host_and_the_path_prefix(proxy, prefix, client, tmp_path):
    if client == "javascript" and outside.missing_node():
        pytest.skip(outside.missing_node())
    url = proxy[0] + prefix
    command = {
        "python": [sys.executable, "-c", PYTHON],
        "javascript": ["node", "-e", JAVASCRIPT],
        "commands": ["sh", "-ec", '"$0" faucet shop 1000sat >&2; "$0" status; "$0" node list; "$0" net heal; "$0" env', program("synod")],
    }[client]
    done = run_behind(url, proxy[1], command, tmp_path)
    listed = re.findall(r"""https?://[^\s"']+""", done.stdout)
    assert f"{url}/services/wallet" in listed
    assert [it for it in listed if not it.startswith(url)] == []
