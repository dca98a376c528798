"""The explorer's forms without JavaScript, and the requests that its script sends: checks, repeats and the sign-in."""

import base64
import concurrent.futures
import html
import re
import textwrap
import urllib.parse

import pytest
from network import SOMEBODY, Network, bearer, get, post, request, wait_for
from newcomer import Newcomer

MISTYPED = SOMEBODY[:-1] + ("q" if SOMEBODY[-1] != "q" else "p")
SEED_WORDS = "legal winner thank year wave sausage worth useful legal winner thank yellow"
WALLETS = "--wallet", "alice=5btc", "--wallet", "bob"


class Site(Network):
    def sign_in(self):
        return bearer(post(f"{self.pages}/network/session", headers=bearer(self.endpoints["control"]["token"])).text)

    def send(self, path, session=None, **fields):
        return post(self.pages + path, urllib.parse.urlencode(fields), headers=session)

    def act(self, session, **fields):
        return self.send("/network/actions", session, **fields)

    def mempool(self):
        return set(get(f"{self.api}/mempool/txids").json)


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    site = Site(tmp_path_factory.mktemp("forms"), "--test", "--nodes", "2", *WALLETS)
    yield site
    assert site.stop() == 0


def words(response):
    return " ".join(html.unescape(re.sub(r"<[^>]*>", " ", response.text)).split())


def refused_field(response):
    """Returns the name and the content of the one marked field, and the error that directly follows it."""
    marked = r'(<(?:input|textarea)[^>]*aria-invalid[^>]*>)(?:([^<]*)</textarea>)?<p class="refusal"[^>]*>([^<]*)'
    ((tag, content, error),) = re.findall(marked, response.text)
    value = re.search(r' value="([^"]*)"', tag)
    return re.search(r' name="(\w+)"', tag)[1], html.unescape(value[1] if value else content), html.unescape(error)


REFUSALS = [
    ("/faucet/send", {"address": MISTYPED, "amount": "1"}, "address", "mistyped"),
    ("/faucet/send", {"address": "bc1qw508d6qejxtdg4y5r3zarvary0c5xw7kv8f3t4", "amount": "1"}, "address", "another network"),
    ("/faucet/send", {"address": SOMEBODY, "amount": "100sat"}, "amount", "from 294 sat"),
    ("/faucet/send", {"address": SOMEBODY, "amount": "11"}, "amount", "to 10.0"),
    ("/faucet/send", {"address": SOMEBODY, "amount": "much"}, "amount", "such as"),
    ("/names", {"ref": MISTYPED, "name": "Shop"}, "ref", "mistyped"),
    ("/names", {"ref": "00ff", "name": "Shop"}, "ref", "64 digits"),
    ("/names", {"labels": '{"type": "tx", "ref": "' + "00" * 32 + '", "label": "a"}\n{'}, "labels", "line 2"),
    ("/developer/transaction", {"raw": "zz", "action": "test"}, "raw", "PSBT"),
    ("/developer/mine", {"blocks": "101", "payout": SOMEBODY}, "blocks", "1 to 100"),
    ("/developer/mine", {"blocks": "1", "payout": MISTYPED}, "payout", "mistyped"),
    ("/developer/webhooks", {"url": "ftp://127.0.0.1/"}, "url", "http://"),
    ("/developer/webhooks", {"url": "http://127.0.0.1:9/", "subject": MISTYPED}, "subject", "mistyped"),
    ("/developer/webhooks", {"url": "http://127.0.0.1:9/", "secret": "two words"}, "secret", "without spaces"),
]


@pytest.mark.parametrize(("path", "fields", "field", "reason"), REFUSALS)
def test_a_refused_form_keeps_its_input_and_has_the_error_beside_the_field(site, path, fields, field, reason):
    session = site.sign_in()
    response = site.send(path, session, **fields)
    name, content, error = refused_field(response)
    assert (response.status, name, content) == (422, field, fields[field]) and reason in error
    assert all(it in html.unescape(response.text) for it in fields.values())
    assert re.search("[\u4e00-\u9fff]", refused_field(site.send(f"{path}?lang=zh", session, **fields))[2])


@pytest.mark.parametrize(("path", "fields", "field"), sorted({(it[0], it[2]): it[:3] for it in REFUSALS}.values(), key=str))
def test_no_form_repeats_seed_words(site, path, fields, field):
    response = site.send(path, site.sign_in(), **fields | {field: SEED_WORDS})
    assert "sausage" not in response.text and "seed phrase" in refused_field(response)[2]


def test_seed_words_become_no_name(site):
    assert "sausage" not in site.send("/names", ref=SOMEBODY, name=SEED_WORDS).text
    assert post(f"{site.pages}/v1/names", [{"type": "addr", "ref": SOMEBODY, "label": SEED_WORDS}]).status == 422
    assert "sausage" not in site.act(site.sign_in(), action="snapshot", name=SEED_WORDS).text + get(f"{site.pages}/v1/names").text


@pytest.mark.parametrize(("path", "query", "field"), [
    ("/transactions", {"kind": "payment", "address": MISTYPED}, "address"),
    ("/payments", {"address": MISTYPED, "from": "2026-01-01"}, "address"),
    ("/payments", {"reference": "订单" * 6}, "reference"),
    ("/blocks", {"from": "2026-02-01", "to": "2026-01-01"}, "to"),
    ("/reorgs", {"from": "yesterday"}, "from"),
    ("/statement", {"wallet": "demo-alice", "owner": "abc"}, "owner"),
    ("/wallet", {"q": "demo-alice", "gap_limit": "0"}, "gap_limit"),
])
def test_a_refused_filter_is_shown_again(site, path, query, field):
    response = get(f"{site.pages}{path}?{urllib.parse.urlencode(query)}")
    assert (response.status, *refused_field(response)[:2]) == (400, field, query[field])
    assert f'action="{path}"' in response.text
    assert all(f'name="{name}" value="{value}"' in response.text for name, value in query.items())


@pytest.mark.parametrize(("path", "field"), [("/wallet", "q"), ("/statement", "wallet"), ("/statement", "q")])
def test_a_refused_wallet_is_shown_again_only_if_its_keys_are_public(site, path, field):
    cut_off = site.control.wallet("bob").call("GET", "")["external_descriptor"][:-30]
    for typed, kept in (cut_off, cut_off), ("5e" * 32, ""), (f"{cut_off},{'5e' * 32}", ""), ("legal winner thank year", ""):
        response = get(f"{site.pages}{path}?{urllib.parse.urlencode({field: typed})}")
        assert (response.status, *refused_field(response)[:2]) == (404, field, kept)
        assert "5e5e5e" not in response.text and "winner" not in response.text


@pytest.mark.parametrize("path", ["/block/1", "/blocks", "/transactions", "/faucet", "/names", "/developer", f"/address/{SOMEBODY}"])
def test_forms_keep_the_language_of_the_query(site, path):
    main = get(f"{site.pages}{path}?lang=zh").text.partition("<main")[2].partition("</main>")[0]
    forms = [it for it in re.findall(r"<form.*?</form>", main, re.S) if 'id="sign-in"' not in it]
    assert forms and [it for it in forms if '?lang=zh"' not in it and 'name="lang" value="zh"' not in it] == []


def test_the_errors_of_controls_are_translated(site):
    for fields in {"action": "pay", "wallet": "bob", "to": "alice", "amount": "1000"}, {"action": "reorg", "depth": "x"}:
        assert not re.search("[a-z]{4}", site.send("/network/actions?lang=zh", site.sign_in(), **fields).json["detail"])


def test_a_form_that_is_sent_twice_pays_once(site):
    def faucet_key():
        return re.search(r'name="key" value="(\w+)"', get(f"{site.pages}/faucet").text)[1]

    session, first = site.sign_in(), faucet_key()
    for path, fields, other_key in (
        ("/faucet/send", {"address": SOMEBODY, "amount": "0.01"}, faucet_key()),
        ("/network/actions", {"action": "pay", "wallet": "alice", "to": "bob", "amount": "0.01"}, "another"),
    ):
        def send(change, path=path, fields=fields):
            assert site.send(path, session, **fields | {"key": first} | change).status in (200, 204)

        before = site.mempool()
        with concurrent.futures.ThreadPoolExecutor() as pool:
            list(pool.map(send, [{}] * 3))
        send({})
        assert len(site.mempool() - before) == 1
        send({"amount": "0.02"})
        send({"key": other_key})
        assert len(site.mempool() - before) == 3


def test_the_faucet_reports_no_payment_that_does_not_exist(site):
    response = get(f"{site.pages}/faucet?sent={'ab' * 32}")
    assert response.status == 404 and "✓" not in response.text


def test_a_session_opens_only_the_forms_and_ends_with_its_sign_out(site):
    session, other, ends = site.sign_in(), site.sign_in(), site.endpoints
    for url in (
        f"{site.pages}/v1/webhooks", f"{ends['wallet']['url']}/v1/wallets", f"{site.node()}/v1/peers",
        f"{ends['control']['url']}/control/v1/logs",
    ):
        assert get(url, headers=session).status == 401, url
    assert post(f"{site.pages}/network/session", headers=session).status == 401
    page = get(f"{site.pages}/network", headers=session)
    assert page.headers["Cache-Control"] == "no-store" and "Set-Cookie" not in page.headers
    assert site.act(session | {"Origin": "http://shop.example"}, action="heal").status == 403

    site.control.save_snapshot("signed-in")
    assert request("DELETE", f"{site.pages}/network/session", headers=session).status == 204
    site.control.revert("signed-in")
    assert [site.act(it, action="heal").status for it in (session, other)] == [401, 204]
    assert site.send("/developer/webhooks", session, url="http://127.0.0.1:9/").status == 422


def test_only_the_operator_sees_and_uses_the_wallets_of_the_command_line(site):
    def shown(session):
        return re.findall(r'data-wallet="([^"]+)"', get(f"{site.pages}/network", headers=session).text)

    session = site.sign_in()
    assert site.act(session, action="pay", wallet="alice", to="bob", amount="0.125").status == 204
    assert shown(session) == ["alice", "bob"] and "alice → bob 0.125" in words(get(f"{site.pages}/network", headers=session))
    assert shown(None) == [] and not re.search(r"(?<!-)\b(alice|bob)\b", get(f"{site.pages}/network").text)
    assert site.act(None, action="pay", wallet="alice", to="bob", amount="1").status == 401
    for payer, payee in ("faucet", "bob"), ("alice", SOMEBODY):
        assert site.act(session, action="pay", wallet=payer, to=payee, amount="1").status == 400


def test_names_mean_the_same_wallets_as_on_the_command_line_across_a_restart(tmp_path):
    user, site = Newcomer(tmp_path), Site(tmp_path, "--preset", "regtest", "--nodes", "1", "--mine", "manual", *WALLETS, "--name-wallets")
    try:
        assert site.act(site.sign_in(), action="create", wallet="all").status == 204
        demo = ["demo-alice", "demo-bob", "demo-carol"]
        assert re.findall(r'wallet\?q=([^"]+)">\1<', get(f"{site.pages}/network").text) == ["alice", "bob", *demo]
        site.stop()
        site.arguments = site.arguments[:site.arguments.index("--wallet")]
        site.start()
        for session, expected in (None, demo), (site.sign_in(), ["alice", "bob", *demo]):
            accounts = get(f"{site.pages}/network", headers=session).text.partition('id="accounts"')[2]
            assert re.findall(r"<strong>(?:<a[^>]*>)?([^<]+)", accounts)[:len(expected)] == expected
        assert "10.0" in user.run("balance demo-alice --data data")

        session = site.sign_in()
        assert site.act(session, action="stop", node="node-1").status == 204
        paid = site.act(session, action="pay", wallet="alice", to="bob", amount="1")
        assert paid.status == 202 and paid.text.startswith("Not sent yet")
    finally:
        assert site.stop() == 0


def test_the_developer_page_says_what_is_known_of_a_transaction(site):
    def send(raw, action):
        response = site.send("/developer/transaction", raw=raw, action=action)
        return response.status, words(response)

    user, wallet = Newcomer(site.folder), "wallet --data data --password-file pass"
    user.run(f"{wallet} create signer")
    site.control.faucet(user.run(f"{wallet} -w signer address new"), 10**8)
    site.control.mine()
    user.run(f"{wallet} -w signer psbt create --to {SOMEBODY}:0.1btc -o pay.psbt")
    user.run(f"{wallet} -w signer psbt sign pay.psbt -o signed.psbt --yes")
    stored = [(site.folder / name).read_bytes() for name in ("pay.psbt", "signed.psbt")]
    unsigned, signed = (it if it.startswith(b"psbt") else base64.b64decode(it) for it in stored)
    for text in "\r\n".join(textwrap.wrap(base64.b64encode(signed).decode(), 64)), signed.hex():
        status, shown = send(text, "test")
        assert status == 200 and "would accept" in shown
    status, shown = send(unsigned.hex(), "test")
    assert status == 422 and "lack a valid signature" in shown and "does not match" not in shown

    raw = re.search(r"\b0200000001[0-9a-f]{100,}", send(unsigned.hex(), "decode")[1])[0]
    # The first bytes of the input are the last digits of its txid.
    other_coin = raw[:10] + "deadbeef" + raw[18:]
    assert "Fee Unknown" in send(other_coin, "decode")[1]
    amount = (10**7).to_bytes(8, "little").hex()
    assert "outputs exceed the inputs" in send(raw.replace(amount, (10**12).to_bytes(8, "little").hex()), "decode")[1]
    assert send(raw.replace(amount, "ff" * 7 + "7f"), "decode")[0] == 422
    txid = bytes.fromhex(other_coin[10:74])[::-1].hex()
    assert post(f"{site.pages}/api/v1/prevouts", [{"txid": txid, "vout": vout} for vout in (0, 1)]).json == [None, None]


def test_a_script_hash_with_another_ending_has_no_page(site):
    site.control.faucet(SOMEBODY, 5000)
    site.control.mine()
    real = get(f"{site.pages}/v1/addresses/{SOMEBODY}").json["script_hash"]
    assert [get(f"{site.pages}/scripthash/{it}").status for it in (real, real[:-8] + "deadbeef")] == [200, 404]


def test_the_log_tells_a_reorganization_from_a_move_of_the_explorer(site):
    def newest():
        return get(f"{site.pages}/v1/reorgs").json["items"][0]

    def act(action, **fields):
        assert site.act(session, action=action, **fields).status == 204

    session = site.sign_in()
    act("try-partition")
    losing = get(f"{site.api}/blocks/tip/hash").text
    act("heal")
    wait_for("the reorganization", lambda: get(f"{site.pages}/v1/reorgs").json["items"])
    assert (newest()["old_tip"]["hash"], newest()["node_changed"]) == (losing, False)
    assert get(f"{site.pages}/block/{losing}").status == 200 and "Explorer moved" not in get(f"{site.pages}/reorgs").text

    act("partition", **{"node-2": "on"})
    act("mine", blocks="1", node="node-1")
    act("mine", blocks="2", node="node-2")
    for node, depth in ("node-1", 2), ("node-2", 1):
        act("follow", node=node)
        assert (newest()["depth"], newest()["node_changed"]) == (depth, True)
    assert "Explorer moved" in get(f"{site.pages}/reorgs").text

    act("mine", blocks="1", node="node-1")
    act("heal")
    assert "The next block decides" in get(f"{site.pages}/network").text


def test_the_printed_link_leads_to_the_shared_port(tmp_path):
    user = Newcomer(tmp_path)
    try:
        printed = user.run("up --detach --test --nodes 1 --listen 127.0.0.1:0")
        assert re.search(r"operate +(\S+)/network", printed)[1] == re.search(r"shared at (\S+)", printed)[1]
    finally:
        user.run("down", code=None)
