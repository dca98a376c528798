"""The drop-in `bitcoind` starts its explorer and its wallet service when they are first needed."""

from drop_in import bitcoind
from network import SOMEBODY, get, wait_for
from test_bitcoind_wallet import mine, wallet_service


def logged_url(node, service):
    return (node.folder / "regtest/debug.log").read_text().rsplit(f"{service} on ")[-1].split()[0]


def has_index(node):
    return any(node.folder.rglob("explorer.sqlite"))


def test_the_first_request_starts_the_explorer_and_sees_every_block(tmp_path):
    with bitcoind(tmp_path) as node:
        tip = mine(node, 500)
        assert not has_index(node)
        assert get(f"{logged_url(node, 'Explorer')}/api/address/{SOMEBODY}").json["chain_stats"]["tx_count"] == 500
        assert get(f"{logged_url(node, 'Explorer')}/api/blocks/tip/hash").text == tip


def test_an_explorer_that_has_been_used_starts_without_a_request(tmp_path):
    with bitcoind(tmp_path) as node:
        assert get(f"{logged_url(node, 'Explorer')}/api/blocks/tip/height").json == 0
    for file in tmp_path.rglob("explorer.sqlite*"):
        file.unlink()
    with bitcoind(tmp_path) as node:
        wait_for("the index", lambda: has_index(node))


def test_the_first_request_starts_the_wallet_service(tmp_path):
    with bitcoind(tmp_path) as node:
        assert wallet_service(node, "POST", "test-wallets", {"alias": "shop"}).status == 201
        assert node.listwallets() == ["shop"]


def test_services_that_never_started_do_not_delay_the_stop(tmp_path):
    with bitcoind(tmp_path) as node:
        node.stop()
        wait_for("the stop", lambda: "Shutdown: done" in (tmp_path / "regtest/debug.log").read_text())
        assert not has_index(node)
