"""What a newcomer types without the manual: wallet names, short txids, bare commands, and a terminal."""

import contextlib
import json
import os
import re
import select
import shlex
import shutil
import subprocess

import pytest
import synod_client

from network import PATIENCE_S, ROOT, SOMEBODY, program


class Newcomer:
    """Types commands in an empty directory, which is also the home."""

    def __init__(self, folder):
        self.folder = folder
        self.variables = {name: value for name, value in os.environ.items() if not name.startswith("SYNOD_")} | {"HOME": str(folder)}
        (folder / "pass").write_text("a long passphrase\n")

    def start(self, line, **streams):
        return subprocess.Popen([program("synod"), *shlex.split(line)], cwd=self.folder, env=self.variables, text=True, **streams)

    def run(self, line, code=0):
        """Returns standard output, or of a failure standard error."""
        process = self.start(line, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE)
        output, errors = process.communicate(timeout=PATIENCE_S)
        assert code in (None, process.returncode), (line, output, errors)
        return errors if code else output.strip()

    def data(self, line):
        return json.loads(self.run(f"{line} --json"))["data"]

    def on_terminal(self, line):
        screen, terminal = os.openpty()
        process = self.start(line, stdin=subprocess.DEVNULL, stdout=terminal, stderr=terminal)
        os.close(terminal)
        shown = b""
        # Reading fails once the terminal is closed.
        with contextlib.suppress(OSError):
            while select.select([screen], [], [], PATIENCE_S)[0] and (part := os.read(screen, 4096)):
                shown += part
        os.close(screen)
        assert process.wait(PATIENCE_S) == 0, shown
        return shown.decode().replace("\r", "")


@pytest.fixture
def user(tmp_path):
    user = Newcomer(tmp_path)
    try:
        user.banner = user.on_terminal("up --detach --test --nodes 1 --wallet alice=1btc --wallet bob")
        user.kit = synod_client.Network.attach(tmp_path / ".synod")
        yield user
    finally:
        user.run("down", code=None)


def test_a_payment_to_a_name_is_made_once_and_found_in_its_block(user):
    pay = "wallet -w alice send bob 0.1btc --request-id rent"
    txid = user.run(pay)
    assert user.data("mempool")["recent"] == [txid]
    user.run("faucet bob 0.5btc")
    user.run("mine")
    user.run("wallet -w bob address new")
    assert user.run(pay) == txid
    assert user.data("balance bob")["total_sat"] == user.kit.wallet("bob").balance()["total_sat"] == 60_000_000
    block = user.data("block latest")
    assert txid in block["txids"] and txid in user.run(f"block {block['height']}")
    assert user.data(f"block {block['hash'][:20]}")["hash"] == user.data(f"tx show {txid[:8]}")["block"]["hash"] == block["hash"]
    assert "0.10000000 BTC" in user.run(f"tx {txid}")
    for line in "fees", "time", "node", "version", "wallet -w bob receive":
        assert user.run(line)


def test_the_new_forms_of_a_payment_need_a_unit_and_one_amount(user):
    send = "wallet -w alice send --dry-run"
    for form in f"{SOMEBODY} 5000", f"{SOMEBODY}:5000", f"--to {SOMEBODY} 5000", f"--to {SOMEBODY} --amount 5000", "--to bob:5000":
        assert "5000sat" in user.run(f"{send} {form}", code=2)
        assert user.data(f"{send} {form}sat")["sent_sat"] == 5000
    assert user.data(f"{send} --to {SOMEBODY}:5000")["sent_sat"] == 5000
    for form in "bob", "bob:5000sat 6000sat", "--to bob --to alice 5000sat", "--to bob:5000sat alice 5000sat":
        user.run(f"{send} {form}", code=2)
    assert "no unit" in user.run("faucet bob 1", code=1)
    assert "synod wallet list" in user.run(f"{send} bobby 5000sat", code=10)
    assert "-w alice" in user.run("wallet send bob 5000sat", code=3)


def test_a_name_means_the_own_wallet_before_the_networks_and_never_an_address(user):
    carol = user.kit.create_wallet("carol", 70_000)
    assert user.data("wallet balance carol")["total_sat"] == 70_000
    (user.folder / "carol").write_text(synod_client.wallet.WALLET_PASSPHRASE)
    txid = user.run("wallet -w carol --password-file carol send bob 5000sat --request-id one")
    assert carol.payment(txid)["request_id"] == "one"
    assert user.data("balance faucet")["total_sat"] > 0

    paid = "wallet -w alice send bob 5000sat --request-id two"
    user.run(paid)
    user.run("wallet create bob --password-file pass")
    user.run(paid, code=5)
    balance = json.loads(user.run("balance bob --json"))
    assert balance["data"]["total_sat"] == 0 and "two wallets" in balance["warnings"][0]
    assert [it["name"] for it in user.data("wallet list --all")] == ["bob", "alice", "carol"]
    with pytest.raises(synod_client.ControlError, match="synod wallet serve"):
        user.kit.wallet("dave").balance()

    user.kit.create_wallet(SOMEBODY)
    assert user.data(f"faucet {SOMEBODY} 5000sat")["address"] == SOMEBODY
    user.run(f"wallet -w bob label set {user.run('wallet -w bob address')} 'Customer 1'")
    assert "Customer 1" in user.run("wallet -w alice send bob 5000sat", code=5)


def test_a_wait_follows_fee_bumps_but_no_cancellation(user):
    user.run("wallet create own --password-file pass")
    user.run("faucet own 1btc")
    user.run("mine")
    for wallet in "wallet -w own --password-file pass", "wallet -w alice":
        first = user.run(f"{wallet} send {SOMEBODY} 0.1btc")
        second = user.run(f"{wallet} bump {first[:8]}")
        user.run("mine")
        assert user.data(f"wait --tx {first[:8]} --follow-bumps")["txid"] == user.data(f"wallet tx wait {first[:8]}")["txid"] == second
    assert user.kit.wait(txid=first, follow_bumps=True).txid == second
    user.run(f"wait --tx {first} --timeout 1s", code=8)
    with pytest.raises(synod_client.ControlError, match="time limit"):
        user.kit.wait(txid=first, timeout_s=1)
    cancelled = user.run("wallet -w alice send bob 0.2btc")
    user.run(f"wallet -w alice cancel {cancelled[:8]}")
    user.run("mine")
    user.run(f"wait --tx {cancelled} --follow-bumps --timeout 1s", code=8)


def test_a_script_lists_the_networks_wallets_only_on_request(user):
    assert user.data("wallet list") == [] and user.run("wallet list").startswith("No wallets")
    assert "alice" in user.run("wallet list --all") and "alice" in user.on_terminal("wallet list")
    assert json.loads(user.on_terminal("wallet list --json"))["data"] == []


def test_a_word_or_digits_that_match_nothing_are_a_usage_error(user):
    wallet = [f"wallet -w alice {it}" for it in ("tx status", "tx wait", "tx drop", "cancel", "payout queue --dismiss")]
    for command in "balance", "balance --data nowhere", "wait --tx", "tx drop", "reorg --depth 1 --drop", *wallet:
        user.run(f"{command} abcdef12", code=2)
    user.run("wallet -w alice tx show abcdef12", code=3)
    user.run("wallet -w alice send --to word:x", code=2)
    for command in "balance", "faucet":
        assert json.loads(user.run(f"{command} word --json", code=None))["error"]["code"] == "usage"


def test_short_txids_work_for_other_wallets_payments_and_for_payouts(user):
    txid = user.run(f"faucet {SOMEBODY} 1btc")
    assert user.data(f"wallet -w bob tx status {txid[:8]}")["txid"] == txid
    user.run(f"tx double-spend {txid[:8]} --to bob")
    assert user.data("balance bob")["total_sat"] > 0
    user.run("wallet -w alice payout add --to bob:5000sat --request-id one")
    batch = user.data("wallet -w alice payout flush")["txid"]
    assert len(user.data(f"wallet -w alice payout list --payment-id {batch[:8]}")) == 1


def test_a_pipe_gets_the_plain_text_of_up_and_down_and_a_hint_for_a_validators_name(tmp_path):
    user = Newcomer(tmp_path)
    try:
        assert "--data a b/net;" in user.run("up --detach --ports auto --nodes 1 --engine dpos --wallet bob --data 'a b/net'")
        user.variables["SYNOD_DATA"] = "a b/net"
        assert "stake validators" in user.run("wallet -w bob stake delegate 1btc --delegate validator-1", code=2)
        assert user.run("down --delete") == "deleted the network in a b/net"
    finally:
        user.run("down --data 'a b/net'", code=None)


def test_a_terminal_gets_a_next_step_a_narrow_review_and_links(user):
    assert len(user.banner.splitlines()) < 16
    shown = user.on_terminal(user.banner.split("Next:\n  synod ")[1])
    address = user.data("faucet bob 5000sat")["address"]
    assert " ".join(re.findall(".{1,4}", address)) in shown and '"wallet bob"' in shown
    link = f"{user.kit.endpoints['explorer']['url']}/tx/"
    assert "Sent 0.00010000 BTC to wallet bob" in shown and link in shown
    assert all(len(line) <= 80 for line in shown.splitlines() if "/" not in line)
    assert link in user.on_terminal("faucet bob 1btc")
    assert "electrum" in user.on_terminal("status")
    assert "synod down" in user.run("up --test", code=1)


def test_the_label_of_a_payee_can_be_imported(user):
    user.run(f"wallet -w alice send {SOMEBODY} 5000sat")
    (user.folder / "labels").write_text(json.dumps({"type": "addr", "ref": SOMEBODY, "label": "Landlord"}))
    assert [user.data(f"wallet -w {name} label import labels")["imported"] for name in ("alice", "bob")] == [1, 0]


def test_the_short_help_fits_a_screen_and_a_wrong_command_names_the_right_one(tmp_path):
    user = Newcomer(tmp_path)
    for command, rows in ("", 24), ("wallet", 24), ("up", 28), ("wallet send", 40):
        lines = user.run(f"{command} -h").splitlines()
        assert len(lines) <= rows and max(map(len, lines)) <= 80, command
    for line, tip in ("send", "wallet -w NAME send"), ("height", "block"), ("wallet recover", "--recover"), ("wallet use a", "-w NAME"):
        assert tip in user.run(line, code=2)


def test_a_multisig_wallet_takes_m_of_n_and_a_list_of_keys(tmp_path):
    user = Newcomer(tmp_path)
    for name in "ab":
        user.run(f"wallet --offline --password-file pass create {name}")
        user.run(f"wallet --offline --password-file pass -w {name} export key -o {name}.key")
    create = "wallet --offline create"
    assert "needs 3 keys" in user.run(f"{create} one --multisig 2-of-3 --key a.key b.key", code=2)
    listed = user.data(f"{create} one --multisig 2-of-2 --key a.key b.key")
    assert listed["checksum"] == user.data(f"{create} --multisig 2 --key a.key --key b.key two")["checksum"]


def test_the_kit_creates_its_folder_and_funds_a_wallet_with_any_amount(tmp_path):
    with synod_client.Network.up(tmp_path / "new", "--test", "--nodes", 1) as network:
        assert network.create_wallet("whale", 2_000_000_001).balance()["confirmed_sat"] == 2_000_000_001
        height = network.explorer.height()
        assert len(network.create_wallet("busy", 90_000, coins=3, confirm=False).coins()) == 3
        assert network.explorer.height() == height


@pytest.mark.skipif(not shutil.which("node"), reason="Node.js is not installed")
def test_the_javascript_kit_takes_bigints_and_funds_a_wallet_with_any_amount(user):
    script = """require(process.argv[1]).Network.attach().then(async (network) => {
        await network.faucet(process.argv[2], 50_000n);
        await (await network.createWallet('whale', 2_000_000_001n)).pay(process.argv[2], 7_000n);
    })"""
    subprocess.run(["node", "-e", script, ROOT / "clients/js/src/index.js", SOMEBODY], cwd=user.folder, check=True, timeout=PATIENCE_S)
    assert user.data(f"balance {SOMEBODY}")["total_sat"] == 57_000
    assert sum(it["amount_sat"] for it in user.kit.wallet("whale").deposits()) == 2_000_000_001
