"""A user who follows the advice of an error gets on."""

import json
import os
import re
import socket
import subprocess

import pytest
import synod_client

from network import PATIENCE_S, SOMEBODY, free_port, get, post, request, wait_for
from newcomer import Newcomer


@pytest.fixture(scope="module")
def user(tmp_path_factory):
    user = Newcomer(tmp_path_factory.mktemp("advice"))
    try:
        user.run("up --detach --test --nodes 1 --wallet alice=1btc --wallet bob=1btc")
        user.kit = synod_client.Network.attach(user.folder / ".synod")
        user.urls = user.data("env")
        yield user
    finally:
        user.run("down", code=None)


def advised(text, start, **placeholders):
    """The command between backticks that has these words, as `Newcomer` takes it."""
    command = next(it for it in text.split("`")[1::2] if start in it).removeprefix("synod ")
    return re.sub(r"\b[A-Z]+\b", lambda it: placeholders.get(it[0], it[0]), command)


def error_of(user, line):
    return json.loads(user.run(f"{line} --json", code=None))["error"]


def test_the_node_names_the_field_of_the_latest_block_and_the_form_of_a_transaction(user):
    node = user.urls["SYNOD_URL_NODE"]
    field = get(f"{node}/v1/blocks/latest").json["hint"].split("`")[1]
    assert get(f"{node}/v1/blocks/{get(f'{node}/v1/chain').json[field]}").status == 200
    raw = get(f"{user.urls['SYNOD_EXPLORER']}/tx/{user.run(f'faucet {SOMEBODY} 5000sat')}/hex").text
    as_curl = {"Content-Type": "application/x-www-form-urlencoded"}
    refused = post(f"{node}/v1/transactions", {"hex": raw}, headers=as_curl).json
    assert refused["code"] == "tx-malformed" and "bare hex" in refused["hint"]
    assert post(f"{node}/v1/transactions", raw, headers=as_curl).status == 200

    refused = post(f"{user.urls['SYNOD_URL_EXPLORER']}/v1/transactions", raw)
    assert refused.status == 405
    assert post(user.urls["SYNOD_URL_EXPLORER"] + re.search(r"POST (\S+)", refused.json["hint"])[1], raw).status == 200


def test_the_node_names_the_explorers_route(user):
    for path, status in (f"/v1/addresses/{SOMEBODY}", 404), ("/v1/blocks", 405):
        refused = get(user.urls["SYNOD_URL_NODE"] + path)
        route = re.search(r"explorer's GET ([\w/{}]+)", refused.json["hint"])[1]
        assert (refused.status, get(user.urls["SYNOD_URL_EXPLORER"] + route.format(address=SOMEBODY)).status) == (status, 200)
    assert "/docs" in request("DELETE", f"{user.urls['SYNOD_URL_NODE']}/v1/chain").json["hint"]


def test_a_guessed_command_names_one_that_exists(user):
    for line, meant in [
        ("cold", "synod-wallet-cold"),
        ("wallet cold", "synod-wallet-cold"),
        ("wallet create vault --cold", "synod-wallet-cold"),
        ("wallet psbt broadcast pay.psbt", "tx broadcast"),
        ("tx broadcast pay.psbt", "wallet tx broadcast"),
        ("tx cancel abcdef12", "wallet cancel"),
        ("wallet tx bump abcdef12", "wallet bump"),
        ("wallet psbt send pay.psbt", "tx broadcast"),
        ("tx list", "tx list"),
        ("tx wait abcdef12", "wait --tx"),
        ("wallet stake claim", "stake withdraw"),
        ("wallet stake rewards", "stake status"),
        ("wallet stake vote", "stake delegate"),
        ("wallet stake undelegate", "stake unbond"),
        ("wallet stake unbond", "stake unbond --delegate"),
    ]:
        command = advised(user.run(line, code=2), meant, TXID="abcdef12")
        assert "Usage:" in user.run(f"{'wallet ' * command.startswith('stake')}{command} --help"), line
    assert "synod-wallet-cold" in user.run("--help")


def test_a_bond_without_a_key_leads_to_a_key(user):
    command = advised(user.run("wallet stake bond 10btc", code=2), "synod-validator key new", URL=user.urls["SYNOD_URL_NODE"])
    (user.folder / "pass").chmod(0o600)
    assert "anchor" in user.run(f"{command} --passphrase-file pass")


def test_a_value_without_its_option_leads_to_the_option(user):
    user.run("mine 1 " + advised(user.run("mine 1 bob", code=2), "--to", ADDRESS=SOMEBODY))
    user.run("reorg " + advised(user.run("reorg 1", code=2), "--depth"))
    assert "remove the comment" in user.run("mine 1 # one block", code=2)


def test_the_cold_wallet_sends_a_payment_to_the_hot_one(user):
    for line in "send bob 1btc", "balance", "psbt create bob 1btc":
        refused = user.run(f"synod-wallet-cold {line}", code=2)
        assert "`synod wallet` on its watch-only wallet" in refused and "seed" not in refused


def test_a_watch_only_wallet_refuses_before_the_review_and_leads_to_a_psbt(user):
    user.run("wallet -w bob export watch-only -o watch.json")
    user.run("wallet --dir watching create watcher --watch-only watch.json")
    send = f"wallet --dir watching -w watcher send {SOMEBODY} 5000sat"
    refused = user.run(send, code=5)
    assert "has no keys" in refused and "transaction  " not in refused
    command = advised(user.run(f"{send} -o pay.psbt", code=2), "psbt create", RECIPIENT=SOMEBODY, AMOUNT="5000sat", FILE="pay.psbt")
    user.run(f"wallet --dir watching -w watcher {command}")
    assert (user.folder / "pay.psbt").exists()
    assert "psbt create" not in user.run("wallet --dir watching -w watcher seed", code=5)


def test_a_forgotten_password_leads_to_the_same_wallet_under_a_new_name(user):
    (user.folder / "words").write_text("abandon " * 11 + "about")
    (user.folder / "guess").write_text("another passphrase\n")
    wallet = "wallet --offline --dir forgotten"
    create = f"{wallet} create shop --recover --seed-file words"
    user.run(f"{create} --password-file pass")
    wrong = user.run(f"{wallet} -w shop seed --password-file guess", code=4)
    assert advised(wrong, "--recover") == advised(user.run(f"{create} --password-file guess", code=5), "--recover")
    user.run(f"{advised(wrong, '--recover', NAME='again')} --seed-file words --offline")
    assert user.run(f"{wallet} -w again export descriptors") == user.run(f"{wallet} -w shop export descriptors")
    assert "--recover" not in user.run(f"{wallet} create shop --password-file pass", code=5)


def test_a_pending_payment_is_cancelled_instead_of_dropped_and_bumped_at_the_named_rate(user):
    txid = user.run(f"wallet -w alice send {SOMEBODY} 50000sat --fee-rate 5")
    too_low = user.run(f"wallet -w alice bump {txid} --fee-rate 5", code=5)
    txid = user.run(f"wallet -w alice bump {txid} --fee-rate {re.search(r'([0-9.]+) sat/vB', too_low)[1]}")
    assert advised(user.run(f"wallet tx cancel {txid}", code=2), "cancel", TXID=txid) == f"wallet cancel {txid}"
    user.run(advised(user.run(f"wallet -w alice tx drop {txid}", code=3), "cancel"))
    user.run("mine")
    assert "cancel" not in user.run(f"wallet -w alice tx drop {txid}", code=None)


def test_a_payee_file_names_the_block_that_has_paid_it(user):
    (user.folder / "payroll.csv").write_text(f"{SOMEBODY},70000sat\n")
    send = "wallet -w alice send --payees payroll.csv"
    txid = user.run(send)
    assert "both may be mined" in error_of(user, send)["message"]
    user.run("mine")
    error = error_of(user, send)
    assert error["code"] == "same-payment-signed"
    assert f"already paid in block {user.data(f'tx show {txid}')['block']['height']}," in error["message"]
    assert user.run(f"{send} --allow-repeat") != txid


def test_everything_goes_to_one_recipient(user):
    send = f"wallet -w alice send --dry-run --max --to {SOMEBODY}"
    error = error_of(user, f"{send} --to bob")
    assert (error["code"], error["message"]) == ("recipients", "--max takes one recipient")
    user.run(send)


@pytest.mark.parametrize(("line", "pattern"), [
    (f"wallet -w alice send {SOMEBODY} 50000sat --dry-run --fee-rate", r"such as (\S+) or (\S+)"),
    ("wallet -w alice balance --explorer-timeout", r"such as (\w+) or (\w+)"),
])
def test_an_option_accepts_the_examples_of_its_error(user, line, pattern):
    for example in re.search(pattern, user.run(f"{line} 5x", code=2)).groups():
        user.run(f"{line} {example}")


def test_a_network_without_stake_says_so(user):
    listed = json.loads(user.run("wallet stake validators --json"))
    assert listed["data"] == {"validators": []} and "neither pos nor dpos" in listed["warnings"][0]
    # This network may have the default ports.
    assert "--ports auto" in advised(user.run("wallet -w alice stake status", code=5), "--engine pos")


def test_the_hint_for_an_explorer_fits_its_response_and_the_command(user):
    pages, nobody = user.urls["SYNOD_URL_EXPLORER"], f"http://127.0.0.1:{free_port()}/api"
    status = f"wallet tx status {user.run(f'faucet {SOMEBODY} 5000sat')} --explorer"
    user.run("wallet --dir lone create lone --password-file pass")
    assert "ends in /api" in error_of(user, f"wallet --dir lone sync --explorer {pages}/v1")["hint"]
    user.run(f"{status} {pages}/api")
    assert "--offline" in error_of(user, f"wallet --dir lone balance --explorer {nobody}")["hint"]
    assert "--offline" not in error_of(user, f"wallet stake validators --explorer {nobody}")["hint"]


def test_refusals_of_other_services_name_options(user):
    (user.folder / "token").write_text("wrong\n")
    assert "--token-file" in error_of(user, "wallet -w alice treasury tokens --token-file token")["hint"]
    user.run("mine")
    create = advised(user.run("wallet -w alice record put notes key value", code=3), "record create", STORE="notes")
    user.run(f"{create} --wait pending")
    option = advised(error_of(user, "wallet record list notes --consistency confirmed")["hint"], "consistency")
    user.run(f"wallet record list notes {option}")
    user.run("mine")


def test_the_kit_points_to_pay_and_drops_a_single_txid(user):
    wallet = user.kit.wallet("alice")
    with pytest.raises(TypeError, match=r"pay\(address, amount_sat\)"):
        wallet.send(SOMEBODY, 1000)
    txid = wallet.pay(SOMEBODY, 1000)
    user.run("mine")
    assert txid in user.data("block latest")["txids"]
    user.kit.reorg(1, drop=txid)
    assert txid not in user.data("block latest")["txids"]


def test_a_node_names_the_form_and_the_option_of_its_address(tmp_path):
    user, port = Newcomer(tmp_path), free_port()
    run = "synod-node run --network regtest --data node"
    with socket.create_server(("127.0.0.1", 0)) as taken:
        assert "--listen 127.0.0.1:PORT" in user.run(f"{run} --listen 127.0.0.1:{taken.getsockname()[1]}", code=1)
    (option,) = {re.search(r"as in (--listen \S+)", user.run(f"{run} --listen {it}", code=2))[1] for it in (port, f"localhost:{port}")}
    with user.start(f"{run} {option}", stderr=subprocess.DEVNULL) as node:
        try:
            wait_for("the node", lambda: get(f"http://127.0.0.1:{port}/v1/chain").status == 200)
        finally:
            node.terminate()
    assert "--listen" in user.run("synod-validator run -h")


@pytest.mark.parametrize(
    ("line", "form"),
    [
        ("wallet stake renew --commission 0.05", "a whole percentage from 0 to 100, such as 5 or 5%"),
        ("wallet stake renew --commission 101%", "a whole percentage from 0 to 100"),
        ("wallet consolidate --max-inputs many", "a whole number from 2 to 1000, such as"),
        ("wallet send --max-inputs 1001", "a whole number from 1 to 1000, such as"),
        ("wallet payout cancel first", "a whole number, 0 or more, such as"),
        ("synod-miner --threads 1.5", "a whole number from 1 to 1024, such as"),
        ("synod-miner --limit connections=many", "NAME=NUMBER with a whole number, such as"),
        ("wallet psbt sign --signer mine", "the 8 hex digits"),
        ("up --nodes 0", "a whole number from 1 to"),
        ("fees set 1,5", "a number without a unit, such as 2 or 1.5"),
    ],
)
def test_an_error_about_a_value_names_its_form(user, line, form):
    assert f"expected {form}" in user.run(line, code=2)


@pytest.mark.parametrize("option", ["--listen", "--esplora-listen", "--electrum-listen"])
def test_the_explorer_names_the_form_of_its_addresses(user, option):
    line = f"synod-explorer --node {user.urls['SYNOD_URL_NODE']} {option} localhost:{free_port()}"
    assert f"as in {option} 127.0.0.1:PORT" in user.run(line, code=1)


@pytest.mark.parametrize("command", ["config", "member"])
def test_a_closed_pipe_ends_a_command_quietly(tmp_path, command):
    reader, writer = os.pipe()
    os.close(reader)
    process = Newcomer(tmp_path).start(f"synod-node {command} --data node", stdout=writer, stderr=subprocess.PIPE)
    os.close(writer)
    assert (process.communicate(timeout=PATIENCE_S)[1], process.returncode) == ("", 0)


def test_an_added_node_becomes_a_member_by_its_name(tmp_path):
    user = Newcomer(tmp_path)
    try:
        user.run("up --detach --test --engine raft --nodes 2")
        user.run(advised(user.run("members add node-3", code=2), "node add"))
        key = user.run("synod-node member --data .synod/ephemeral-network/nodes/3")
        assert key in user.run("members add node-3")
    finally:
        user.run("down", code=None)


def test_a_new_member_that_lacks_the_change_is_not_reported_as_unreachable(tmp_path):
    user = Newcomer(tmp_path)
    try:
        user.run("up --detach --test --engine bft --nodes 1")
        user.run("node add")
        user.run("net delay node-2 400ms")
        user.run("members add node-2 --force")
        user.run("mine")
        user.run("node stop node-2")
        assert error_of(user, "mine")["code"] == "no-quorum"
    finally:
        user.run("down", code=None)


def test_a_lagging_node_does_not_count_for_a_stopped_member(tmp_path):
    user = Newcomer(tmp_path)
    try:
        user.run("up --detach --test --engine raft --nodes 3")
        user.run("node add")
        user.run("net delay node-4 2000ms")
        user.run("members remove node-3")
        user.run("node stop node-2")
        assert "no block can be decided" in str(json.loads(user.run("members --json"))["warnings"])
    finally:
        user.run("down", code=None)


def test_a_stopped_network_names_its_variable(tmp_path):
    user = Newcomer(tmp_path)
    try:
        user.run("up --detach --test --no-ephemeral --engine raft --nodes 1")
        user.variables |= user.data("env")
    finally:
        user.run("down", code=None)
    user.run("wallet create shop --password-file pass")
    for line in "block latest", "balance shop", f"wallet tx status {'ab' * 32}":
        assert "`unset SYNOD_DATA`" in error_of(user, line)["hint"], line
