"""Search finds what the pages show, every link leads to a page, and no secret is repeated."""

import csv
import html
import io
import json
import re
from urllib.parse import quote, urlencode

import pytest
from crawled import check
from embit import bip32, ec, hashes
from embit.networks import NETWORKS
from network import SOMEBODY, Network, Person, get, post

COIN = 10**8
OTHER = "bcrt1qw508d6qejxtdg4y5r3zarvary0c5xw7kygt080"
WALLETS = ("--wallet", "alice=30btc", "--wallet", "bob=30btc", "--wallet", "carol=30btc")


def text(page):
    return " ".join(html.unescape(re.sub("<[^>]*>", "", re.sub("</(dt|dd|td|h2)>", " ", page))).split())


def search(network, query):
    return get(f"{network.pages}/v1/search?{urlencode({'q': query})}").json


def states(network, reference):
    return sorted((it["payment"]["amount_sat"], it["payment"]["state"]) for it in search(network, reference)["items"])


def descriptors(wallet):
    return "{external_descriptor}\n{internal_descriptor}".format(**wallet.call("GET", ""))


@pytest.mark.ci_engines("dpos", "raft")
@pytest.mark.parametrize("engine", ["pow", "pos", "dpos", "bft", "raft", "paxos"])
def test_every_link_has_a_page_and_search_finds_what_the_pages_show(tmp_path, engine):
    has_stake = engine in ("pos", "dpos")
    options = ["--nodes", "1"] if has_stake or engine == "pow" else []
    network = Network(tmp_path, "--test", "--engine", engine, *options, *WALLETS, "--name-wallets")
    try:
        control, searched = network.control, set()
        alice, bob, carol = (control.wallet(name) for name in ("alice", "bob", "carol"))
        post(f"{network.pages}/v1/names", [{"type": "addr", "ref": SOMEBODY, "label": "Tea shop #2"}])
        carol.create_store("registry")
        carol.write_records("registry", {"kept key": "1", "gone": "1"})
        control.mine(1)
        txids = [carol.write_records("registry", {"gone": None, "new/key": "2"})["version"]]
        txids.append(alice.pay(SOMEBODY, 1000, reference="0001002", fee_rate=2))
        txids.append(alice.bump(txids[-1], fee_rate=20))
        # Only a transaction that is lost pays this address.
        txids.append(bob.pay(OTHER, 2000, reference="#7 of 9?"))
        txids.append(control.double_spend(txids[-1]))
        if has_stake:
            key = ec.PrivateKey(b"\7" * 32).get_public_key().xonly()
            first = get(f"{network.pages}/v1/validators").json["validators"][0]["delegate"]
            txids.append(bob.bond(key.hex(), "11" * 32, 10 * COIN, name="latecomer" if engine == "dpos" else None))
            txids.append(alice.delegate(first, 10 * COIN))
        named = [f"/tx/{txid}" for txid in txids] + ["/payments", "/wallet?q=alice", "/store/registry"]
        if has_stake:
            named += [f"/validator/{hashes.hash160(bytes([2]) + key).hex()}", f"/owner/{alice.stake()['owner']}"]

        pages = check(network.pages, named, searched)
        assert {("0001002", None), ("#7 of 9?", None), ("gone", "registry/gone"), (OTHER[:12], OTHER)} <= searched
        assert states(network, "0001002") == [(1000, "replaced"), (1000, "unconfirmed")]
        assert search(network, txids[1][:32])["items"][0]["id"] == txids[1]
        assert search(network, f"{txids[1]}:0")["items"][0]["page"] == f"/tx/{txids[1]}#output-0"
        for path in named[-2:] if has_stake else ():
            assert "Unconfirmed change of stake +10.0" in text(pages[path]), path

        if engine == "pow":
            named += [f"/block/{control.mine(1)[0]}", "/reorg/1"]
            control.reorg(1, drop=txids[2])
            control.drop(txids[2])
            expected = "dropped"
        else:
            control.mine(1, until_final=True)
            expected = "final"
        check(network.pages, named, {it for it in searched if it[1] not in (None, *txids)})
        assert (1000, expected) in states(network, "0001002")
    finally:
        assert network.stop() == 0


@pytest.fixture(scope="module")
def network(tmp_path_factory):
    started = Network(tmp_path_factory.mktemp("search"), "--test", "--nodes", "1", *WALLETS, "--log", "info,synod_service=debug")
    yield started
    assert started.stop() == 0


def test_a_reference_matches_as_a_whole_ranks_last_and_never_redirects(network):
    alice = network.control.wallet("alice")
    for amount_sat, reference in (1001, "INV-1002"), (1002, "INV-10020"), (1003, "7"), (1005, 'Order "7"'):
        alice.pay(SOMEBODY, amount_sat, reference=reference)
    alice.pay(OTHER, 1004, reference="INV-1002")
    unconfirmed = get(f"{network.pages}/v1/payments?reference=INV-1002&state=unconfirmed").json["items"]
    network.control.mine(1)
    assert states(network, "INV-1002") == [(1001, "confirmed"), (1004, "confirmed")]
    assert states(network, 'Order "7"') == [(1005, "confirmed")] and states(network, '"INV-10020"') == [(1002, "confirmed")]
    assert [search(network, part)["items"] for part in ("INV-100", "inv-1002", "NV-1002")] == [[]] * 3
    assert [it["kind"] for it in search(network, "7")["items"]] == ["block", "payment"]
    page = text(get(f"{network.pages}/search?q=INV-10020").text)
    assert "One result" in page
    assert f"{SOMEBODY} 0.00001002 BTC Confirmed" in page

    query = "?reference=INV-1002"
    listed = get(f"{network.pages}/v1/payments{query}").json["items"]
    rows = csv.DictReader(io.StringIO(get(f"{network.pages}/payments.csv{query}").text))
    for found in unconfirmed, listed, rows:
        assert sorted(int(it["amount_sat"]) for it in found) == [1001, 1004]
    assert get(f"{network.pages}/payments{query}").text.count('<tr id="p-') == 2
    assert [it["amount_sat"] for it in get(f"{network.pages}/v1/payments{query}&address={OTHER}").json["items"]] == [1004]
    assert [get(f"{network.pages}{path}?reference={'x' * 36}").status for path in ("/payments", "/v1/payments")] == [400, 400]


def test_a_wallet_and_its_statement_show_what_each_transaction_did(network):
    shop = network.control.create_wallet("shop")
    network.control.wallet("bob").pay(shop.new_address(), COIN // 2, reference="=ORDER-1")
    network.control.mine(1)
    fee_sat = get(f"{network.api}/tx/{shop.pay(SOMEBODY, COIN // 10, reference='RENT')}").json["fee"]
    network.control.mine(1)
    network.control.mine(1, to=shop.new_address())
    query, height = urlencode({"q": descriptors(shop)}), int(get(f"{network.api}/blocks/tip/height").text)
    wallet = get(f"{network.pages}/v1/wallet?{query}").json
    (coin,) = wallet["immature_coins"]
    assert [it["net_sat"] for it in wallet["transactions"]] == [coin["amount_sat"], -COIN // 10 - fee_sat, COIN // 2]
    assert wallet["immature_sat"] == shop.balance()["immature_sat"]
    page = get(f"{network.pages}/wallet?{query}").text
    for shown in "+0.50000000", f"-0.1{fee_sat:07}", "Coins that cannot be spent yet":
        assert shown in text(page)
    assert "tpub" not in text(page.partition("<footer")[2])

    statement = get(f"{network.pages}/v1/wallet/statement?{query}").json
    assert (statement["received_sat"], statement["sent_sat"]) == (COIN // 2, COIN // 10 + fee_sat)
    assert [it.get("references") for it in statement["items"]] == [["=ORDER-1"], ["RENT"], None]
    assert "RENT" in get(f"{network.pages}/statement?{query}").text
    rows = csv.DictReader(io.StringIO(get(f"{network.pages}/statement.csv?{query}&references=true").text))
    assert [it["reference"] for it in rows] == ["", "'=ORDER-1", "RENT", "", ""]

    network.control.mine(coin["spendable_height"] - height - 2)
    for expected_sat in coin["amount_sat"], 0:
        assert get(f"{network.pages}/v1/wallet?{query}").json["immature_sat"] == shop.balance()["immature_sat"] == expected_sat
        network.control.mine(1)


def test_a_records_history_marks_the_current_version_and_a_deleted_key_has_a_link(network):
    carol = network.control.wallet("carol")
    carol.create_store("prices")
    for changes in {"tea": "1", "jam": "1"}, {"tea": "2", "jam": None}:
        carol.write_records("prices", changes)
        network.control.mine(1)
    assert 'href="/store/prices/record?key=jam"' in get(f"{network.pages}/store/prices").text
    for key, current in ("tea", "Current value"), ("jam", "Deleted; no current value"):
        page = get(f"{network.pages}/store/prices/record?key={key}").text
        assert re.findall("<h2>(.*?)</h2>", page) == [current, "Earlier value"]


def test_exported_files_open_their_wallet_and_printed_secrets_are_never_repeated(network, tmp_path):
    person = Person(tmp_path, network)
    created = person.cold("create", "vault")
    address = re.search(r"bcrt1\w+", created)[0]
    for export in "watch-only", "descriptors", "bsms":
        assert address in get(f"{network.pages}/search?{urlencode({'q': person.cold('export', export)})}").text, export
    descriptor = person.cold("export", "descriptors").split()[0]
    for query, expected in [
        (descriptor[:-20], "This descriptor is incomplete"),
        (descriptor[:-1], "This descriptor is incomplete"),
        (descriptor.replace("/0/*", "/1/*"), "This descriptor is mistyped"),
        (f"addr({address})", address),
        ("abcde", "at least six characters"),
        ("99999", "at least six characters"),
        ("ab" * 32, "once it has been broadcast"),
    ]:
        assert expected in text(get(f"{network.pages}/search?{urlencode({'q': query})}").text), query

    words = re.findall(r"\d+\. (\w+)$", created, re.MULTILINE)
    root = bip32.HDKey.from_seed(b"\1" * 32, version=NETWORKS["regtest"]["xprv"])
    wif, tprv = root.key.wif(NETWORKS["regtest"]), root.to_base58()
    seeds = [created, person.cold("seed", "--yes"), person.cold("seed", "--yes", "--json"), " ".join(words).capitalize()]
    keys = [wif, f"wpkh({wif})", f"p2wpkh:{wif}", tprv, json.dumps({"descriptors": [{"desc": f"tr({tprv}/0/*)"}]})]
    pages = ["/search?q=", "/wallet?q=", "/statement?wallet=", "/payments?address=", "/preferences?back=/", "/address/", "/"]
    routes = ["/v1/search?q=", "/v1/search?", "/v1/wallet?q=", "/v1/transactions?kind=", "/v1/transactions/", "/api/address/"]
    repeated = re.compile(rf"{wif[:20]}|{tprv[20:40]}|{words[1]}(\W|\d|%[0-9A-F]{{2}})+{words[2]}")
    for secret in seeds + keys:
        for path in pages + routes:
            response = get(network.pages + path + quote(secret, safe=""))
            assert not repeated.search(f"{response.headers} {response.text}"), (path, secret)
            assert path in routes or "This is a secret" in response.text, (path, secret)
    assert not repeated.search((network.folder / "up.log").read_text())
