"""A browser in another network namespace uses the explorer under `synod up --listen`. Its origin is not a secure one.

With SYNOD_FIREFOX=PROGRAM, Firefox does the same and opens the main pages. With SYNOD_PICTURES=FOLDER they are drawn there.
"""

import json
import os
import shutil
import subprocess

import outside
import pytest
from network import PATIENCE_S, SOMEBODY, Network
from test_browser import find_chromium
from two_machines import SERVER, two_machines

FIREFOX = os.environ.get("SYNOD_FIREFOX")
pytestmark = pytest.mark.skipif(bool(outside.missing_node()), reason=outside.missing_node() or "")


def use_from_laptop(folder, browser, path, list_pages):
    with two_machines() as on_laptop:
        network = Network(folder, "--test", "--nodes", "2", "--listen", "0.0.0.0", "--wallet", "alice=1btc", "--wallet", "bob")
        try:
            task = {
                "browser": browser, "path": path, "url": f"http://{SERVER}:9300", "token": network.endpoints["control"]["token"],
                "address": SOMEBODY, "pages": list_pages(network), "pictures": os.environ.get("SYNOD_PICTURES"),
            }
            with on_laptop():
                done = subprocess.run(
                    ["node", "forms.js"], input=json.dumps(task), capture_output=True, text=True, cwd=outside.NODE, timeout=2 * PATIENCE_S,
                )
            assert done.returncode == 0, done.stderr
        finally:
            network.stop()


def main_pages(network):
    txid = network.control.faucet(SOMEBODY, 50_000)
    (block,) = network.control.mine()
    paths = [
        "/", "/network", "/blocks", f"/block/{block}", "/transactions", f"/tx/{txid}", f"/address/{SOMEBODY}", "/payments",
        f"/statement?address={SOMEBODY}", "/mempool", "/charts", "/miners", "/reorgs", "/stores", "/names", "/faucet", "/developer",
    ]
    return paths + [f"{it}?lang=zh" for it in ("/", "/network", "/faucet", "/developer")] + ["/payments?address=bcrt1q&lang=zh"]


@pytest.mark.skipif(not find_chromium(), reason="chromium is not installed, nor named in SYNOD_CHROMIUM")
def test_one_sign_in_serves_all_forms_in_chromium(tmp_path):
    use_from_laptop(tmp_path, "chromium", find_chromium(), lambda _: [])


@pytest.mark.skipif(not FIREFOX, reason="run ./test.sh --sweep firefox")
def test_the_main_pages_and_the_forms_work_in_firefox(tmp_path):
    path = shutil.which(FIREFOX)
    assert path, f"{FIREFOX} is not installed"
    use_from_laptop(tmp_path, "firefox", path, main_pages)
