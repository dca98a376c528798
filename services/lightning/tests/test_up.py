"""`synod up --lightning 3`: three nodes in a row, ready to pay."""

import shutil
import subprocess
import time

import pytest
import test_documents
import test_generated_clients
from chains import CHAINS
from network import Network, bearer, get, post, program, request
from nodes import lightning_program, wait_for


def pay_over_two_hops(nodes):
    """The first node pays the last one, with no channel between them."""
    first, last = nodes[0], nodes[-1]
    invoice = post(f"{last['url']}/v1/invoices", {"amount_msat": 5_000_000}, headers=bearer(last["token"]))
    assert invoice.status == 201, invoice.text
    body = {"invoice": invoice.json["invoice"]}
    paid = post(f"{first['url']}/v1/payments", body, headers=bearer(first["token"]))
    assert paid.status == 200 and paid.json["state"] == "succeeded", paid.text
    assert paid.json["fee_msat"] > 0, "the node between takes something"


@pytest.mark.parametrize("engine", CHAINS)
def test_the_first_pays_the_third_within_20_seconds(engine, tmp_path):
    began = time.monotonic()
    network = Network(tmp_path, *CHAINS[engine], "--lightning", "3")
    nodes = network.endpoints["lightning"]
    pay_over_two_hops(nodes)
    seconds = time.monotonic() - began
    print(f"{engine}: first payment over two hops after {seconds:.1f} s")
    assert seconds < 20
    assert network.stop() == 0
    # The next start has the same nodes and channels without being asked for them.
    network = Network(tmp_path, *CHAINS[engine])
    again = network.endpoints["lightning"]
    assert [it["address"] for it in again] == [it["address"] for it in nodes]
    pay_over_two_hops(again)
    command = [lightning_program(), "--data", again[1]["data"], "channels"]
    shown = subprocess.run(command, capture_output=True, text=True, check=True).stdout
    assert len(shown.splitlines()) == 2, "no channel was opened twice"
    assert network.stop() == 0
    for node in again:
        with pytest.raises(OSError):
            request("GET", node["url"])


def test_everybody_may_read_the_channels_once_they_are_announced(tmp_path):
    network = Network(tmp_path, *CHAINS["pow"], "--lightning", "3")
    try:
        nodes = network.endpoints["lightning"]
        assert get(f"{nodes[0]['url']}/v1/graph").json == {"nodes": [], "channels": []}
        network.mine(6)

        def whole():
            graph = get(f"{nodes[0]['url']}/v1/graph").json
            policies = [it[way] for it in graph["channels"] for way in ("one_to_two", "two_to_one")]
            return len(policies) == 4 and all(policies) and all(it["alias"] for it in graph["nodes"]) and graph

        graph = wait_for("both channels and all names", whole, patience=180)
        shown = lambda: get(f"{network.api}/v1/lightning/statistics/latest").json["latest"]["channel_count"] == 2
        wait_for("both channels in the explorer", shown)
    finally:
        assert network.stop() == 0
    announced = [f"{it['node_id']}@{it['addresses'][0]}" for it in graph["nodes"]]
    assert announced == sorted(it["address"] for it in nodes)
    # The first node knows what its own channel holds, and not what the other one does.
    assert {it["capacity_sat"] for it in graph["channels"]} == {10_000_000, None}
    for channel in graph["channels"]:
        assert channel["node_one"] < channel["node_two"]
        assert channel["one_to_two"]["cltv_delta_blocks"] == 72 and channel["one_to_two"]["enabled"]


def test_answers_are_as_documented(tmp_path):
    network = Network(tmp_path, *CHAINS["pow"], "--lightning", "1")
    try:
        # Opening a channel would connect to an address that is made up.
        found = test_documents.ask(tmp_path, network.endpoints["lightning"][0], left_out="openChannel")
    finally:
        assert network.stop() == 0
    assert not found, found


def test_an_invoice_is_made_through_a_generated_client(tmp_path, monkeypatch):
    monkeypatch.syspath_prepend(tmp_path)
    network = Network(tmp_path, *CHAINS["pow"], "--lightning", "1")
    try:
        node = test_generated_clients.GeneratedClient(tmp_path, "lightning", network.endpoints["lightning"][0])
        # BOLT 11: regtest, 10 micro-bitcoin.
        assert node("create_invoice", body=node.models.CreateInvoice(amount_msat=1_000_000)).invoice.startswith("lnbcrt10u1")
    finally:
        assert network.stop() == 0


def test_without_the_program_it_says_how_to_build_it(tmp_path):
    alone = tmp_path / "bin" / "synod"
    alone.parent.mkdir()
    shutil.copy(program("synod"), alone)
    command = [alone, "up", "--data", tmp_path / "data", "--ports", "auto", "--lightning", "3"]
    done = subprocess.run(command, capture_output=True, text=True, env={"PATH": "/usr/bin"}, check=False)
    assert done.returncode == 1
    assert "cargo build --release --locked --manifest-path services/lightning/Cargo.toml" in done.stderr
