"""What the tour shows beside its own commands, which test_docs.py types: block headers, and forged payments."""

import hashlib
import json
import re
import urllib.parse

import pytest

from network import ROOT, SOMEBODY, get, post
from newcomer import Newcomer

CODE = "mandatory-script-verify-flag-failed"
PLAIN = "was changed after signing, or was signed with another key"


@pytest.fixture(scope="module")
def user(tmp_path_factory):
    user = Newcomer(tmp_path_factory.mktemp("tour"))
    try:
        endpoints = user.data("up --detach --test --nodes 1")
        user.node, user.explorer = endpoints["nodes"][0]["url"], endpoints["explorer"]["url"]
        yield user
    finally:
        user.run("down", code=None)


def test_both_languages_have_the_same_commands_and_outputs_in_each_step():
    english, chinese = (
        [re.findall(r"```.*?```", step, re.S) for step in (ROOT / "docs" / page).read_text().split("\n## ")]
        for page in ("tour.md", "zh/tour.md")
    )
    assert chinese == english
    assert [bool(blocks) for blocks in english] == [True] * 10 + [False]


def test_a_block_shows_its_header_on_a_terminal_and_on_request(user):
    def rows(text):
        return {line[:15].strip(): line[15:] for line in text.splitlines()}

    header = bytes.fromhex(user.data("block")["header"])
    expected = {
        "hash": hashlib.sha256(hashlib.sha256(header).digest()).digest()[::-1].hex(),
        "previous hash": header[4:36][::-1].hex(),
        "Merkle root": header[36:68][::-1].hex(),
        "target": "7fffff".ljust(64, "0"),
        "nonce": str(int.from_bytes(header[76:], "little")),
    }
    for shown in user.on_terminal("block"), user.run("block --header"):
        assert expected.items() <= rows(shown).items()
    assert rows(user.run("block")).keys() & expected.keys() == {"hash"}
    assert user.data("block --header").keys() - user.data("block").keys() == {"merkle_root", "target", "nonce"}


@pytest.mark.parametrize("kind", ["pkh", "sh-wpkh", "wpkh", "tr"])
def test_a_changed_payment_is_explained_and_the_real_one_names_its_key(user, kind):
    wallet = f"wallet -w {kind} --password-file pass"
    user.run(f"wallet create {kind} --type {kind} --password-file pass")
    address = user.run(f"{wallet} address new")
    user.run(f"faucet {address} 1btc")
    user.run("mine")
    user.run(f"{wallet} psbt create --to {SOMEBODY}:0.1btc --fee-rate 5 -o {kind}.psbt")
    user.run(f"{wallet} psbt sign {kind}.psbt -o {kind}.signed --yes")
    signed = user.run(f"{wallet} psbt finalize {kind}.signed")
    forged = signed.replace((10**7).to_bytes(8, "little").hex(), (10**7 + 1).to_bytes(8, "little").hex())

    problem = json.loads(post(f"{user.node}/v1/transactions", forged).text)
    assert problem["code"] == CODE and PLAIN in problem["hint"]
    assert post(f"{user.explorer}/api/tx", forged).text == f"sendrawtransaction RPC error -26: {CODE}, {problem['detail']}"
    (user.folder / "forged.hex").write_text(forged)
    assert PLAIN in user.run(f"{wallet} tx broadcast forged.hex", code=5)
    for action in "test", "send":
        form = urllib.parse.urlencode({"raw": forged, "action": action})
        for language, words in ("en", PLAIN), ("zh", "签名不匹配"):
            page = post(f"{user.explorer}/developer/transaction", form, headers={"Accept-Language": language}).text
            assert words in page and CODE in page

    txid = user.run(f"{wallet} tx broadcast {kind}.signed")
    steps = get(f"{user.explorer}/tx/{txid}").text.partition("From key to address")[2].partition("</dd>")[0]
    assert address in steps


def test_only_blocks_that_members_decided_name_their_certifiers(tmp_path):
    user = Newcomer(tmp_path)
    try:
        explorer = user.data("up --detach --ephemeral --ports auto --engine bft --mine manual")["explorer"]["url"]
        user.run("mine")
        genesis, bootstrap, decided = (get(f"{explorer}/block/{it}").text for it in (0, 1, user.data("block")["height"]))
    finally:
        user.run("down", code=None)
    assert "Certified by" in decided
    assert "Certified by" not in bootstrap
    assert "Certified by" not in genesis and "signed this block" not in genesis


# The last lines that 0.9.0 prints.
@pytest.mark.parametrize("run, figures", [
    ("pow: 8s kill 1; 20s start 1", "9 blocks, 90 messages; digest b014b2d54acfee9d"),
    ("dpos rules=3: 8s kill 1; 20s start 1", "14 blocks, 133 messages; digest 8202addda05897f7"),
    ("raft: 8s remove 1", "21 blocks, 1582 messages; digest 0f4660d0e6dedddd"),
])
def test_a_replay_keeps_its_piped_summary(user, run, figures):
    assert user.run(f"sim replay '{run}'").endswith(f"\n20 of 20 payments are final; {figures}")


def test_a_replay_lists_the_changed_members_on_a_terminal(user):
    assert user.on_terminal("sim replay 'raft: 8s remove 1'").endswith("\nMembers at the end: 0,2,3.\n")


@pytest.mark.parametrize("fault", ["clock all 1s", "lose 1%", "slow 2 1ms"])
def test_a_replay_blames_a_missing_quorum_before_a_harmless_fault(user, fault):
    text = user.run(f"sim replay 'raft nodes=4: 6s {fault}; 8s kill 0,1'")
    assert text.count("not final, as expected") == text.count("have 2 of 4 votes, and need 3") == 2
