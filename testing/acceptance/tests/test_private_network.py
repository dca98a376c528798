"""docs/access.md closes a consortium. Its blocks are typed with a folder in the place of each machine's /etc/synod."""

import json
import os
import re
import shutil
import subprocess

import documented
import pytest
from founders import Founder, each
from network import PATIENCE_S, ROOT, SOMEBODY, Process, free_port, get, request, wait_for
from test_failover import pay, site  # noqa: F401
from test_replace_machine import run

NGINX = shutil.which("nginx", path=f"{os.environ['PATH']}:/usr/sbin")
FOLLOWER, CLOSE, LOGIN, LEAVE = re.findall(r"^```sh.*?\n(.*?)^```", documented.text_of(documented.part("private-network")), re.M | re.S)
# The programs connect from 127.0.0.1, which is not listed.
VALUES = {"IP1": "127.0.0.11", "IP2": "127.0.0.12", "IP3": "127.0.0.13", "PASSWORD": "hunter2"}
CAROL, FROM_TWO, FROM_THREE = ["--user", "carol:hunter2"], ["--interface", VALUES["IP2"]], ["--interface", VALUES["IP3"]]


class Proxy:
    """nginx with the packaged settings, on free ports."""

    def __init__(self, folder, node, explorer):
        self.folder, self.process = folder, None
        ports = {"8330": free_port(), "8332": free_port(), "8333": free_port(), "9333": free_port()}
        ports |= {"9330": node.rpartition(":")[2], "9332": explorer.rpartition(":")[2]}
        self.node, self.explorer = (f"https://127.0.0.1:{ports[it]}" for it in ("8330", "8332"))
        text = re.sub(r"\b[89]33\d\b", lambda it: str(ports[it[0]]), (ROOT / "packaging/etc/nginx.conf").read_text())
        (folder / "nginx.conf").write_text(text.replace("listen ", "listen 127.0.0.1:").replace("/etc/synod", str(folder)))
        paths = "".join(f"{it}_temp_path {it};" for it in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
        http = f"http {{ access_log off; {paths} include nginx.conf; }}"
        (folder / "main.conf").write_text(f"daemon off; master_process off; pid nginx.pid; events {{}} {http}")
        command = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=one -keyout host.key -out host.pem"
        subprocess.run([*command.split(), "-addext", "subjectAltName=IP:127.0.0.1"], cwd=folder, check=True, timeout=PATIENCE_S)

    def restart(self):
        self.stop()
        self.process = Process([NGINX, "-p", self.folder, "-c", "main.conf", "-e", "stderr"], self.folder / "nginx.log")
        wait_for("nginx", lambda: self.process.child.poll() is not None or 0 not in self.statuses())

    def stop(self):
        if self.process:
            self.process.kill()

    def statuses(self, *options):
        """Returns the statuses of reads, and of posts of an invalid transaction."""
        requests = [[f"{self.node}/v1/chain"], [f"{self.explorer}/"], [f"{self.explorer}/api/blocks"]]
        requests += [[it, "-H", "Content-Type: text/plain", "-d00"] for it in (f"{self.node}/v1/transactions", f"{self.explorer}/api/tx")]
        curl = ["curl", "-so", os.devnull, "-w", "%{http_code}", "--noproxy", "*", "--cacert", self.folder / "host.pem", *options]
        return [int(subprocess.run(curl + it, capture_output=True, timeout=PATIENCE_S, check=False).stdout) for it in requests]


def assert_is_locked_out(node, member):
    def errors():
        return [it.get("last_error") or "" for it in node.get("/v1/peers").json["peers"]]

    wait_for("the refusal", lambda: any("member" in it for it in errors()) and node.get("/v1/peers/connections").json["items"] == [])
    height = node.chain()["height"]
    wait_for("more blocks", lambda: member.chain()["height"] > height + 2)
    assert node.chain()["height"] == height


def assert_serves_only_peers(url):
    """No route of the node works on the port for peers without a signature, except those that show nothing of the ledger."""
    for path, operations in json.loads((ROOT / "openapi/node.json").read_text())["paths"].items():
        for method in operations if path.startswith(("/v1/", "/dev/", "/p2p/")) and path != "/p2p/v1/member" else []:
            status = request(method.upper(), url + re.sub(r"\{.*?\}", "1", path), {} if method == "post" else None).status
            assert status in ((401, 403) if path.startswith("/p2p/") else (404,)), (method, path, status)
    assert "height" not in get(f"{url}/metrics").text


@pytest.mark.skipif(not NGINX, reason="nginx is not installed")
def test_outsiders_and_former_members_can_neither_read_nor_write(site, tmp_path, monkeypatch):  # noqa: F811
    one, two, three, outsider = machines = [Founder(tmp_path / it) for it in ("one", "two", "three", "outsider")]
    members, spec, secret = machines[:3], tmp_path / "network.toml", tmp_path / "password"
    keys = {f"KEY{number}": it.new_member_key() for number, it in enumerate(members, 1)}
    secret.write_text("a long passphrase")
    wallet = ["--dir", tmp_path / "wallets"]
    run("synod-wallet", *wallet, "create", "shop", "--password-file", secret)
    address = run("synod-wallet", *wallet, "--offline", "address", "new").strip()
    terms = ["--engine", "raft", "--block-time", "1s", "--balance", f"{address}=1btc", "--fee-address", SOMEBODY]
    run("synod-node", "create-network", "--data", one.data, *terms, "--public", *each("--member", keys.values()), spec)
    listen = {it: f"127.0.0.1:{free_port()}" for it in machines}
    for machine in machines:
        site.stack.callback(machine.kill)
        (machine.folder / "nginx.conf").touch()
        machine.options = ["--peer-listen", listen[machine]]
        machine.options += each("--peer", [f"http://{listen[it]}" for it in members if it is not machine])
        machine.start(shutil.copy(spec, machine.folder))
    founded = one.chain()["height"]
    proxy = Proxy(one.folder, one.url, site.explorer(one).url)
    site.stack.callback(proxy.stop)
    proxy.restart()

    def type_block(block, machines):
        for machine in machines:
            script = 'systemctl() { echo "$@"; }\n' + re.sub("/etc/synod|/var/lib/synod", str(machine.folder), block)
            units = subprocess.check_output(["bash", "-euc", script], env=os.environ | VALUES | keys, text=True, timeout=PATIENCE_S)
            if "synod-node" in units:
                machine.start(machine.spec)
            if "nginx" in units and machine is one:
                proxy.restart()

    wait_for("the outsider's sync of the open network", lambda: outsider.chain()["height"] > founded)
    admitted, refused = proxy.statuses(), [401] * 5
    assert admitted[:3] == [200] * 3 and set(admitted[3:]) <= {400, 422}

    type_block(CLOSE, members)
    type_block(LOGIN, members)
    assert_is_locked_out(outsider, one)
    keys["KEY"] = outsider.new_member_key()
    outsider.start(one.spec)
    assert_is_locked_out(outsider, one)
    type_block(FOLLOWER, members)
    listed = one.chain()["height"]
    wait_for("the follower's sync", lambda: outsider.chain()["height"] > listed)
    assert_serves_only_peers(f"http://{listen[one]}")
    for options in ([], ["--user", "carol:wrong"], ["-H", f"X-Forwarded-For: {VALUES['IP2']}"]):
        assert proxy.statuses(*options) == refused
    assert proxy.statuses(*CAROL) == proxy.statuses(*FROM_THREE) == admitted

    monkeypatch.setenv("SYNOD_CA_FILE", str(one.folder / "host.pem"))
    monkeypatch.setenv("SYNOD_EXPLORER", proxy.explorer.replace("//", "//carol:hunter2@") + "/api")
    service = site.start("wallet", "serve", *wallet, "--explorer", os.environ["SYNOD_EXPLORER"], "--unlock", f"shop={secret}")
    txid = pay(service).json["txid"]
    wait_for("the confirmation", lambda: get(f"{two.url}/v1/transactions/{txid}").json.get("confirmations"))

    for member in (one, two):
        assert member.post("/v1/members/changes?force=true", {"leaves": three.key}).status == 200
    wait_for("the change", lambda: all(it.get("/v1/members").json["changes"] for it in (one, two)))
    assert_is_locked_out(three, one)
    type_block(LEAVE, [one, two])
    assert proxy.statuses(*CAROL) == proxy.statuses(*FROM_THREE) == refused
    assert proxy.statuses(*FROM_TWO) == admitted
