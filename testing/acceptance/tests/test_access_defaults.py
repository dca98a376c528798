"""What a network of `synod up` keeps to itself unasked, and its shared port behind a reverse proxy."""

import contextlib
import html
import http.client
import json
import re
import socket
import subprocess
import urllib.parse

import pytest

from network import PATIENCE_S, Network, bearer, free_port, get, post, request
from newcomer import Newcomer

UP = "up --preset regtest --nodes 1 --mine manual --ports auto"
SUB_PATH = {"X-Forwarded-Prefix": "/team/ledger"}


@pytest.fixture
def user(tmp_path):
    user = Newcomer(tmp_path)
    yield user
    user.run("down", code=None)


@pytest.fixture(scope="module")
def local(tmp_path_factory):
    network = Network(tmp_path_factory.mktemp("local"), "--test", "--nodes", "1")
    yield network
    assert network.stop() == 0


@pytest.fixture(scope="module")
def shared(tmp_path_factory):
    network = Network(tmp_path_factory.mktemp("shared"), "--test", "--nodes", "1", "--listen", "127.0.0.1:0")
    yield network
    assert network.stop() == 0


def test_webhooks_are_neither_shown_nor_changed_without_the_token(local):
    token, webhooks = bearer(local.endpoints["control"]["token"]), f"{local.pages}/v1/webhooks"
    url = f"http://127.0.0.1:{free_port()}/?key=receivers-secret"
    own = f"{webhooks}/{post(webhooks, {'url': url}, headers=token).json['id']}"
    for method, target, body in [
        ("GET", webhooks, None), ("GET", f"{own}/deliveries", None), ("GET", f"{local.pages}/webhooks.csv", None),
        ("POST", webhooks, {"url": url}), ("POST", f"{own}/deliveries/1/resend", None), ("POST", f"{own}/deliveries/1/skip", None),
        ("DELETE", own, None),
    ]:
        assert request(method, target, body).status == 401, (method, target)
    pages = [get(f"{local.pages}/developer"), *(post(f"{local.pages}/developer/webhooks", it) for it in ("remove=1", "token=x&remove=1"))]
    assert [it for it in pages if "receivers-secret" in it.text] == []
    assert [it["url"] for it in get(webhooks, headers=token).json] == [url]
    assert request("DELETE", own, headers=token).status == 204


def test_the_form_manages_webhooks_after_a_sign_in_and_shows_a_signing_secret_once(local):
    session = bearer(post(f"{local.pages}/network/session", headers=bearer(local.endpoints["control"]["token"])).text)

    def text(response):
        assert (response.status, response.headers["Cache-Control"]) == (200, "no-store")
        return html.unescape(response.text)

    def send(**fields):
        return text(post(f"{local.pages}/developer/webhooks", urllib.parse.urlencode(fields), headers=session))

    url = "http://127.0.0.1:9/paid"
    assert "whsec_" in send(url=url)
    listed = text(get(f"{local.pages}/developer", headers=session))
    assert url in listed and "whsec_" not in listed
    assert url not in send(remove=re.search(r'name="remove" value="(\d+)"', listed)[1])


def test_a_pipe_gets_no_key_of_the_operator(user):
    assert re.search(r"operate +http://\S+/network\n", user.run(f"{UP} --detach"))
    user.run("down")
    process = user.start(f"{UP} --until-input-ends", stdin=subprocess.PIPE, stdout=subprocess.PIPE)
    line = next(it for it in process.stdout if "operate" in it)
    process.communicate(timeout=PATIENCE_S)
    assert line.endswith("/network\n")


def test_a_terminal_gets_a_key_that_signs_one_browser_in(user):
    page, key = re.search(r"(http://\S+)#key=(\w+)", user.on_terminal(f"{UP} --detach")).groups()
    assert post(f"{page}/actions", "action=heal", headers=bearer(key)).status == 401
    assert [post(f"{page}/session", headers=bearer(key)).status for _ in range(2)] == [200, 401]
    assert key not in get(page).text + user.run("logs")


def test_the_urls_of_the_shared_port_follow_a_sub_path(shared):
    root = shared.endpoints["shared_url"]
    headers = bearer(shared.endpoints["control"]["token"]) | SUB_PATH
    listed = re.findall(r'http://[^"]+', get(f"{root}/control/v1/endpoints", headers=headers).text)
    assert f"{root}/team/ledger/services/wallet" in listed
    assert [it for it in listed if not it.startswith(f"{root}/team/ledger")] == []
    for path in ("", "/services/node-1", "/services/wallet", "/services/explorer"):
        assert get(f"{root}{path}/openapi.json", headers=SUB_PATH).json["servers"] == [{"url": f"/team/ledger{path}/"}]
    for path in ("/control/v1/status", "/services/node-1/openapi.json", "/"):
        assert get(root + path, headers={"X-Forwarded-Prefix": '/"><b>'}).status == 400


@pytest.mark.parametrize("headers", [{}, SUB_PATH], ids=["root", "sub-path"])
@pytest.mark.parametrize("path", ["/control/v1/nodes", "/services/node-1/openapi.json", "/services/wallet/", "/openapi.json", "/names"])
def test_head_gives_the_length_of_get(shared, path, headers):
    head, whole = (request(method, shared.endpoints["shared_url"] + path, headers=headers) for method in ("HEAD", "GET"))
    assert (head.status, int(head.headers["Content-Length"])) == (whole.status, len(whole.text.encode()))


@pytest.mark.parametrize(("option", "is_served"), [("", False), ("--trusted-proxy 127.0.0.1", True)])
def test_a_team_behind_a_trusted_proxy_is_not_one_visitor(user, option, is_served):
    user.run(f"{UP} --detach --listen 127.0.0.1:0 {option}")
    port = urllib.parse.urlsplit(json.loads((user.folder / ".synod/endpoints.json").read_text())["shared_url"]).port
    with contextlib.ExitStack() as stack:
        # All that one address may have.
        for _ in range(256):
            stack.enter_context(socket.create_connection(("127.0.0.1", port)))
        connection = stack.enter_context(contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=PATIENCE_S)))
        with contextlib.nullcontext() if is_served else pytest.raises(ConnectionError):
            connection.request("GET", "/health/live", headers={"X-Forwarded-For": "192.0.2.7"})
            assert connection.getresponse().status == 200


def test_a_trusted_proxy_without_the_shared_port_is_refused(user):
    assert "--trusted-proxy needs --listen" in user.run(f"{UP} --detach --trusted-proxy 127.0.0.1", code=1)
