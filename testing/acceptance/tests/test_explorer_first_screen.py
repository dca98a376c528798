"""What the explorer's pages say first."""

import re

import pytest
from browsed import operate
from network import SOMEBODY, Network, get
from test_explorer_figures import chart, text


@pytest.fixture(scope="module")
def network(tmp_path_factory):
    started = Network(tmp_path_factory.mktemp("unnamed"), "--test", "--nodes", "1", "--wallet", "alice=5btc")
    yield started
    assert started.stop() == 0


def receipt(network, txid):
    return re.search(r'id="receipt".*?>(.*?)</section>', get(f"{network.pages}/tx/{txid}").text, re.S)[1]


def test_a_cancelled_payment_begins_with_its_unpaid_output_and_only_a_bumped_one_is_green(network):
    alice = network.control.wallet("alice")
    cancelled = alice.pay(SOMEBODY, 10**6)
    alice.cancel(cancelled)
    network.control.mine()
    bumped = alice.pay(SOMEBODY, 10**6)
    alice.bump(bumped, fee_rate=20)
    network.control.mine()
    assert re.findall(r'"badge (\w+)', receipt(network, cancelled)) == ["stale", "quiet"]
    assert "badge ok" not in get(f"{network.pages}/tx/{cancelled}").text.partition("<main")[2]
    assert "Paid by the replacement" in receipt(network, bumped)


def test_a_steady_load_is_a_flat_line(network):
    for _ in range(10):
        network.control.wallet("alice").pay(SOMEBODY, 10**5)
        network.control.mine()
    ranges = get(f"{network.pages}/v1/charts").json["blocks"]
    assert {it["last_height"] - it["first_height"] for it in ranges[1:]} == {1}
    assert chart(get(f"{network.pages}/charts").text, "Payments")[1][-5:] == [1] * 5


def test_a_filter_is_folded_away_unless_it_is_in_use(network):
    for path, query in ("transactions", "kind=coinbase"), ("payments", f"address={SOMEBODY}"), ("blocks", "from=2020-01-01"):
        assert 'id="filter">' in get(f"{network.pages}/{path}").text
        assert 'id="filter" open>' in get(f"{network.pages}/{path}?{query}").text


def test_a_wallet_has_no_name_by_default(network):
    assert get(f"{network.pages}/search?q=alice").status == 404


def test_named_wallets_are_found_and_differ_from_those_of_the_demo(tmp_path):
    network = Network(tmp_path, "--test", "--nodes", "1", "--wallet", "alice=1btc", "--wallet", "bob", "--name-wallets")
    try:
        txid = network.control.wallet("alice").pay(network.control.wallet("bob").new_address(), 10**7)
        assert re.search(r"From alice .* To bob .* 0\.1 0+ BTC alice .*Change", text(receipt(network, txid)))
        operate(network, action="create", wallet="all")
        network.control.mine()
        for name, balance in ("alice", "0.8999"), ("bob", "0.1 "), ("demo-alice", "10. "):
            shown = text(get(f"{network.pages}/search?q={name}").text)
            assert f"Confirmed {balance}" in shown
            assert ("Demo wallet" in shown) == (name == "demo-alice")
        home = get(f"{network.pages}/").text
        assert "demo-alice pays demo-bob" in home and "Alice" not in home
    finally:
        assert network.stop() == 0


def test_the_newest_demo_payment_is_first_while_the_clock_is_frozen(tmp_path):
    network = Network(tmp_path, "--test", "--nodes", "1", "--time", "2026-02-01")
    try:
        operate(network, action="create", wallet="all")
        network.control.mine()
        txids = [network.control.wallet(f"demo-{name}").pay(SOMEBODY, 5000) for name in ("bob", "alice", "carol")]
        shown = get(f"{network.pages}/network").text.partition("demo-alice →")
        assert txids[2] in shown[0] and "demo-carol →" in shown[0] and "demo-bob →" in shown[2]
    finally:
        assert network.stop() == 0
