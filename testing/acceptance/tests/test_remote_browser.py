"""A browser in another network namespace uses the explorer under `synod up --listen`. Its origin is not a secure one.

With SYNOD_FIREFOX=PROGRAM, Firefox opens the main pages. With SYNOD_PICTURES=FOLDER, pages are drawn there.
"""

import base64
import json
import os
import pathlib
import re
import subprocess
from types import SimpleNamespace

import outside
import pytest
from browsed import operate
from marionette import firefox
from network import PATIENCE_S, SOMEBODY, Network, get
from test_browser import find_chromium
from two_machines import SERVER, two_machines

FIREFOX, PICTURES = os.environ.get("SYNOD_FIREFOX"), os.environ.get("SYNOD_PICTURES")
URL = f"http://{SERVER}:9300"


@pytest.fixture
def network(tmp_path):
    with two_machines() as on_laptop:
        network = Network(tmp_path, "--test", "--nodes", "2", "--listen", "0.0.0.0", "--wallet", "alice=1btc", "--wallet", "bob")
        network.on_laptop, network.token = on_laptop, network.endpoints["control"]["token"]
        yield network
        network.stop()


@pytest.mark.skipif(bool(outside.missing_node()) or not find_chromium(), reason="it needs Node.js and Chromium")
def test_one_sign_in_serves_all_forms_in_chromium(network):
    task = {"chromium": find_chromium(), "url": URL, "token": network.token, "address": SOMEBODY, "pictures": PICTURES}
    with network.on_laptop():
        command = ["node", "forms.js"]
        done = subprocess.run(command, input=json.dumps(task), capture_output=True, text=True, cwd=outside.NODE, timeout=2 * PATIENCE_S)
    assert done.returncode == 0, done.stderr


def main_pages(network):
    txid = network.control.faucet(SOMEBODY, 50_000)
    (block,) = network.control.mine()
    paths = [
        "/", "/network", "/blocks", f"/block/{block}", "/transactions", f"/tx/{txid}", f"/address/{SOMEBODY}", "/payments",
        f"/statement?address={SOMEBODY}", "/mempool", "/charts", "/miners", "/reorgs", "/stores", "/names", "/faucet", "/developer",
    ]
    return paths + [f"{it}?lang=zh" for it in ("/", "/network", "/names", "/developer")] + ["/payments?address=bcrt1q&lang=zh"]


def look_at(browser, path):
    browser.open(URL + path)
    browser.find(".live.on")
    assert browser.evaluate("document.documentElement.scrollWidth <= document.documentElement.clientWidth"), path
    if PICTURES:
        name = re.sub(r"\W+", "-", path)[:40]
        pathlib.Path(PICTURES, f"firefox{name}.png").write_bytes(base64.b64decode(browser.call("TakeScreenshot", full=True)))


@pytest.mark.skipif(not FIREFOX, reason="run ./test.sh --sweep firefox")
def test_the_main_pages_and_the_forms_work_in_firefox(network, tmp_path):
    paths = main_pages(network)
    with network.on_laptop(), firefox(FIREFOX, tmp_path / "profile") as browser:
        browser.call("SetWindowRect", width=390, height=800)
        for path in paths:
            look_at(browser, path)

        browser.open(URL + next(it for it in paths if it.startswith("/tx/")))
        browser.evaluate("document.querySelectorAll('details').forEach(it => { it.open = true; })")
        browser.click("a[href$='#header']")
        browser.find("#details[open] #header")

        browser.open(f"{URL}/blocks")
        browser.find(".live.on")
        operate(SimpleNamespace(pages=URL, endpoints=network.endpoints), action="mine", blocks=1)
        block = get(f"{URL}/api/blocks/tip/hash").text
        browser.find(f"a.tile[href='/block/{block}']")

        browser.open(f"{URL}/network#key={network.token}")
        browser.find("main[data-operator]")
        browser.click("#pay button")
        browser.find("#outcome.done")
        browser.find("[data-action=bump]")
        browser.open(f"{URL}/faucet")
        browser.fill("#address", SOMEBODY)
        browser.click("main button")
        browser.find(".alert.good")
        assert get(f"{URL}/api/mempool").json["count"] == 2

        browser.open(f"{URL}/developer")
        browser.fill("#url", "http://127.0.0.1:9/paid")
        browser.click("#webhooks .primary")
        browser.find("#signing-secret")
        browser.click("#sign-out")
        browser.find("#sign-in")
        assert network.stop() == 0
        browser.find("#offline:not(:empty)")
