"""What the explorer's pages say is true: of pasted input, of whole pages of a list, and of what a button has done."""

import base64
import csv
import html
import io
import json
import re
import urllib.parse
from types import SimpleNamespace

import pytest
from displays import part, words
from network import SOMEBODY, Person, get, post, program
from test_api_reference import run_node
from test_browser import find_chromium, reason
from test_explorer_forms import MISTYPED, Site, refused_field

# Addresses of their own for the tests that count transactions.
PAGED = "bcrt1qw508d6qejxtdg4y5r3zarvary0c5xw7kygt080"
MINER = "bcrt1qrp33g0q5c5txsp9arysrx4k6zdkfs4nce4xj0gdcccefvpysxf3qzf4jry"
MANUAL = "--preset", "regtest", "--mine", "manual"


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    folder = tmp_path_factory.mktemp("accuracy")
    site = Site(folder, *MANUAL, "--nodes", "2", "--wallet", "alice=5btc", "--wallet", "bob=1btc")
    site.person = Person(folder, site).with_wallets_of(site, "alice")
    yield site
    assert site.stop() == 0


def page(site, path):
    return get(site.pages + path).text


def search(site, text):
    return page(site, "/search?q=" + urllib.parse.quote(text))


def rows(site, path):
    return list(csv.DictReader(io.StringIO(page(site, path))))


def test_a_list_of_exactly_one_or_two_pages_ends_with_its_last_row(site):
    lists = [(f"/address/{PAGED}", "history"), (f"/address/{PAGED}", "unspent"), (f"/transactions?address={PAGED}&kind=coinbase", "list")]
    lists += [(f"/payments?address={PAGED}&kind=coinbase", "list"), (f"/statement?address={PAGED}", "entries")]
    for pages in (1, 2):
        site.mine(50, PAGED)
        for path, name in lists:
            sizes = []
            while path and len(sizes) <= pages:
                markup = page(site, path).partition(f'id="{name}"')[2].partition("</section>")[0]
                sizes.append(markup.count("<tr") - 1)
                older = re.search(r'href="([^"]*)">(?:Older|Next) →', markup)
                path = older and html.unescape(older[1]).partition("#")[0]
            assert sizes == [50] * pages, name


def test_a_miners_address_has_coins_that_cannot_be_spent_yet_and_leads_to_its_rewards(site):
    site.mine(1, MINER)
    spendable = int(get(f"{site.api}/blocks/tip/height").text) + 100
    assert f"Spendable from block {spendable}" in words(part(page(site, f"/address/{MINER}"), "unspent"))
    assert [it["spendable_height"] for it in rows(site, f"/address/{MINER}/unspent.csv")] == [str(spendable)]
    link = re.search(r'href="([^"]*)">Show block rewards', page(site, f"/payments?address={MINER}"))
    assert page(site, html.unescape(link[1])).count('<tr id="p-') == 1


def test_a_range_without_payments_has_no_fee_rate(site):
    site.control.mine(3)
    assert words(re.findall(r"<td.*?</td>", page(site, "/charts"))[7]) == "–"
    assert rows(site, "/charts.csv")[-1]["median_rate_sat_vb"] == rows(site, "/blocks.csv")[0]["median_rate_sat_vb"] == ""


def test_search_finds_a_timestamp_and_a_txid_among_words(site):
    (site.folder / "contract.txt").write_text("a contract\n")
    txid = site.person.hot("stamp", "contract.txt").split()[0]
    root = get(f"{site.pages}/v1/transactions/{txid}").json["timestamp_hash"]
    for _ in ("in the mempool", "in a block"):
        assert f'href="/tx/{txid}"' in search(site, root)
        site.control.mine()
    for text in (f"{txid}.", f"txid: {txid}", f"Invoice #12 paid in {txid}", f"Did it arrive? {txid}"):
        assert [it["id"] for it in get(f"{site.pages}/v1/search?q={urllib.parse.quote(text)}").json["items"]] == [txid]
    unknown = words(search(site, "ab" * 32))
    assert unknown.index("once it has been broadcast") < unknown.index("stamp verify")


@pytest.mark.parametrize(("kind", "subject"), [("addr", MISTYPED), ("addr", "hello"), ("tx", "00ff"), ("pubkey", "hello")])
def test_every_way_to_give_a_name_refuses_the_same_subjects(site, kind, subject):
    label = {"type": kind, "ref": subject, "label": "Shop"}
    assert site.send("/names", ref=subject, name="Shop").status == 422
    assert site.send("/names", kind=kind, ref=subject, name="Shop").status == 422
    assert "Line 1" in refused_field(site.send("/names", labels=json.dumps(label)))[2]
    assert post(f"{site.pages}/v1/names", [label]).status == 422
    assert subject not in page(site, "/names.csv")


def refusal(site, raw, action="test"):
    found = re.search(r'id="raw-error">([^<]*)', site.send("/developer/transaction", raw=raw, action=action).text)
    return found and html.unescape(found[1])


def test_a_psbt_that_was_changed_after_signing_has_a_bad_signature(site):
    site.person.hot("create", "dev")
    site.control.faucet(site.person.hot("-w", "dev", "address", "new").strip(), 10**8)
    site.control.mine()
    site.person.hot("-w", "dev", "psbt", "create", SOMEBODY, "0.2btc", "-o", "unsigned.psbt", "--yes")
    site.person.hot("-w", "dev", "psbt", "sign", "unsigned.psbt", "-o", "signed.psbt", "--yes")
    unsigned, signed = (base64.b64decode((site.folder / f"{it}.psbt").read_text()) for it in ("unsigned", "signed"))
    changed = signed.replace((20_000_000).to_bytes(8, "little"), (19_999_999).to_bytes(8, "little"), 1)
    assert refusal(site, signed.hex()) is None
    assert "Sign the PSBT first" in refusal(site, unsigned.hex())
    assert "signature" in refusal(site, changed.hex()) and "Sign the PSBT" not in refusal(site, changed.hex())


def test_a_psbt_that_begins_like_a_private_key_is_decoded(site):
    # One input with a chosen txid and no output. Up to its first slash, the Base64 has the form of a private key.
    start = base64.b64decode("cHNidP8BADMCAAAAAa" + "bC" * 17 + "/AAA")
    lookalike = base64.b64encode(start.ljust(49, b"\0") + bytes.fromhex("00 fdffffff 00 00000000 00 00")).decode()
    assert refusal(site, lookalike, "decode") is None


def test_an_exported_wallet_is_scanned_with_its_gap_limit(site):
    exported = json.loads(site.person.hot("-w", "bob", "export", "watch-only"))
    for path in ("/search", "/wallet"):
        query = urllib.parse.quote(json.dumps(exported | {"gap_limit": 777}))
        assert 'value="777"' in part(page(site, f"{path}?q={query}"), "sums")


def test_a_wallets_history_has_dates_no_change_as_a_payee_and_a_count_of_the_rest(site):
    query = urllib.parse.quote(site.person.hot("-w", "bob", "export", "descriptors"))
    txid = site.person.hot("-w", "bob", "send", "--to", f"{SOMEBODY}:1000sat", "--reference", "INV-7", "--yes").split()[-1]
    (row,) = (it for it in part(page(site, f"/wallet?q={query}"), "history").split("<tr>") if txid in it)
    assert re.findall(r'href="/address/(\w+)', row) == [SOMEBODY] and re.search(r"\d{4}-\d\d-\d\d [\d:]{8} UTC", row)
    assert "INV-7" in part(page(site, f"/tx/{txid}"), "receipt").split('<div class="end')[1]
    address = site.person.hot("-w", "bob", "address", "new").strip()
    for amount_sat in range(10_000, 10_021):
        site.control.faucet(address, amount_sat)
    assert "Further unconfirmed transactions: 2" in page(site, f"/wallet?q={query}")
    site.control.mine()


def test_a_statements_file_names_its_subject_and_dates_its_balances(site):
    response = get(f"{site.pages}/statement.csv?address={SOMEBODY}&since=2020-01&until=2020-03")
    assert f"statement-{SOMEBODY}-from-2020-01-01-to-2020-03-31.csv" in response.headers["Content-Disposition"]
    dates = [(it["kind"], it["time"]) for it in csv.DictReader(io.StringIO(response.text))]
    assert dates == [("opening", "2020-01-01T00:00:00Z"), ("closing", "2020-03-31T23:59:59Z")]


@pytest.mark.parametrize(
    ("fields", "rule"), [({"action": "snapshot", "name": "a/b"}, "快照名称"), ({"action": "partition"}, "至少选择一个节点")]
)
def test_a_refusal_in_chinese_says_what_is_expected(site, fields, rule):
    assert rule in site.send("/network/actions?lang=zh", site.sign_in(), **fields).json["detail"]


def test_a_node_that_joins_later_has_a_tip(site):
    site.control.add_node()
    assert [it["name"] for it in rows(site, "/tips.csv")] == ["node-1", "node-2", "node-3"]
    assert "node-3" in page(site, "/reorgs")


def test_demo_wallets_are_funded_after_an_attempt_without_a_node(tmp_path):
    site = Site(tmp_path, *MANUAL, "--nodes", "1")
    try:
        session = site.sign_in()
        site.control.set_node("node-1", "stopped")
        assert site.act(session, action="create", wallet="all").status == 503
        site.control.set_node("node-1", "running")
        for _ in range(2):
            assert site.act(session, action="create", wallet="all").status == 204
        for name in ("demo-alice", "demo-bob", "demo-carol"):
            assert get(f"{site.pages}/v1/wallet?q={name}").json["unconfirmed_sat"] == 10**9
    finally:
        assert site.stop() == 0


def test_a_restart_suggests_no_second_wallet_of_the_same_name(tmp_path):
    person, up = Person(tmp_path, SimpleNamespace(api="")), ("up", "--detach", "--ports", "auto")
    try:
        person.run("synod", *up, *MANUAL, "--nodes", "1", "--wallet", "alice=1btc")
        person.run("synod", "down")
        assert person.run("synod", *up).partition("Next:")[2].split() == ["synod", "faucet", "alice", "0.5btc"]
    finally:
        person.run("synod", "down")


@pytest.mark.skipif(bool(reason), reason=reason)
def test_no_button_can_be_pressed_in_vain_while_an_action_runs():
    run_node("busy_buttons.js", program("synod"), find_chromium())
