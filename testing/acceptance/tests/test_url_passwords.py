"""No program prints the password of a URL."""

import json
import os
import subprocess

import pytest
from network import PATIENCE_S, SOMEBODY, bearer, free_port, get, program, wait_for
from test_failover import mine, pay, site  # noqa: F401

SECRET = "hunter2"
PROGRAMS = ["synod", *(f"synod-{it}" for it in ("node", "miner", "validator", "explorer", "rpc", "wallet", "wallet-cold"))]
SERVICE = "--data data --listen 127.0.0.1:0"
EXPLORER = f"synod-explorer {SERVICE} --esplora-listen 127.0.0.1:0"
# URL has a password and PLAIN has none; nothing listens at either.
COMMANDS = [
    *(f"{it} URL" for it in PROGRAMS),
    f"synod-node run {SERVICE} --network regtest --peer URL",
    f"synod-node run {SERVICE} --config broken.toml",
    "synod-node config --data data --announce URL",
    f"synod-miner {SERVICE} --payout {SOMEBODY} --node PLAIN,URL --log-format json",
    f"synod-rpc {SERVICE} --node URL",
    f"synod-validator run {SERVICE} --node URL --remote-signer PLAIN --remote-signer-token-file token",
    f"synod-validator run {SERVICE} --node PLAIN --remote-signer URL --remote-signer-token-file token",
    "synod-validator key new --data data --node URL --passphrase-file token",
    *(f"{EXPLORER} --node PLAIN {it} URL" for it in ("--node", "--other-node", "--lightning")),
    f"synod-explorer postgres://127.0.0.1/index?password={SECRET}",
    *(f"synod {it} URL" for it in ("health", "doctor", "doctor --node", "doctor --json --validator", f"faucet {SOMEBODY} 1btc --explorer")),
    "synod status --json URL",
    "synod fees",
    "synod wallet --help",
    "synod-wallet treasury tokens --help",
    "synod-wallet stake validators",
    "synod-wallet stake validators --json",
    "synod-wallet balance --explorer URL/api",
]


def output(folder, words, **variables):
    environment = {"PATH": os.environ["PATH"], "HOME": str(folder), **variables}
    command = [program(words[0]), *words[1:]]
    done = subprocess.run(command, cwd=folder, env=environment, capture_output=True, text=True, timeout=PATIENCE_S, check=False)
    return done.stdout + done.stderr


def with_login(url, password=SECRET):
    return url.replace("//", f"//ann:{password}@")


@pytest.mark.parametrize("command", COMMANDS)
def test_errors_hints_and_help_have_no_password(tmp_path, command):
    plain = f"http://127.0.0.1:{free_port()}"
    (tmp_path / "token").touch(0o600)
    (tmp_path / "token").write_text("t" * 32)
    urls = [with_login(plain, it) for it in (SECRET, f"a@b:{SECRET}", f"{SECRET}/{SECRET}#", f"{SECRET} and {SECRET}")]
    for url in *urls, with_login(plain).removeprefix("http://"):
        (tmp_path / "broken.toml").write_text(f"peer = [{url}]")
        words = [it.replace("URL", url).replace("PLAIN", plain) for it in command.split()]
        printed = output(tmp_path, words, SYNOD_EXPLORER=url, SYNOD_URL_WALLET=url)
        assert printed and SECRET not in printed, printed


@pytest.mark.parametrize("url", ["http://127.0.0.1:1/@ann", "http://[::1]:1?to=ann@shop", "http://ann@127.0.0.1:1", "http://localhost/a:b@c"])
def test_a_url_without_a_password_is_quoted_as_it_is(tmp_path, url):
    assert f"'{url}'" in output(tmp_path, ["synod-node", url])


@pytest.mark.parametrize("text", ["http://localhost:1, or ann@shop", "http://localhost: ann@shop", "key@localhost:1", "localhost:1/@ann"])
def test_other_text_with_an_at_sign_is_quoted_as_it_is(tmp_path, text):
    assert f"'{text}'" in output(tmp_path, ["synod-node", text])


def test_running_services_show_no_password(site, tmp_path, monkeypatch):  # noqa: F811
    closed = f"http://127.0.0.1:{free_port()}"
    monkeypatch.setenv("OTEL_EXPORTER_OTLP_ENDPOINT", with_login(closed))
    node = site.node("--announce", with_login(closed), "--log-format", "json")
    explorer = site.explorer(node)
    options = ["--explorer", with_login(f"{explorer.url}/api"), "--log", "debug", "--log-format", "json"]
    wallet = site.start("wallet", "serve", "--dir", tmp_path / "wallets", *options)
    secret, webhook = {"passphrase": "a long passphrase"}, {"url": with_login(closed)}
    assert wallet.post("/v1/wallets", {"name": "shop", **secret}).status == 201
    assert wallet.post("/v1/wallets/shop/unlock", secret).status == 200
    watching = webhook | {"address": SOMEBODY}
    for created in (wallet.post("/v1/wallets/shop/webhooks", webhook | {"topics": ["payment"]}), explorer.post("/v1/webhooks", watching)):
        assert created.json["url"] == with_login(closed, "***")
    mine(node, 1)
    wait_for("the block", lambda: explorer.get("/api/blocks/tip/height").text == "1")
    token = (explorer.data / "token").read_text().strip()
    shown = [get(explorer.url + it, headers=bearer(token)).text for it in ("/network", "/v1/webhooks", "/webhooks.csv", "/metrics")]
    shown += [get(f"{explorer.url}/developer", headers=bearer(token)).text]
    shown += [node.post("/v1/peers", webhook).text, output(tmp_path, ["synod", "doctor", with_login(explorer.url)])]
    shown += [output(tmp_path, ["synod", "block"], SYNOD_EXPLORER=with_login(explorer.url))]
    explorer.process.kill()
    wait_for("the outage", lambda: wallet.get("/health/ready").status == 503)
    shown += [pay(wallet).text, wallet.get("/health/ready").text, wallet.get("/metrics").text]
    wallet.process.stop()
    for text in [*shown, *(it.log.read_text() for it in (node, explorer, wallet))]:
        assert SECRET not in text, text
    assert all(json.loads(line) for line in node.log.read_text().splitlines()) and "ann:***@" in node.log.read_text()
