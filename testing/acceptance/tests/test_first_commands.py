"""What a newcomer types without the manual: wallet names, short txids, bare commands, and a terminal."""

import json
import re
import shutil
import subprocess

import pytest
import synod_client

from network import PATIENCE_S, ROOT, SOMEBODY
from newcomer import Newcomer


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
    assert "no unit" in user.run("faucet bob 1", code=2)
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
    user.run(f"wallet -w bob label set {user.data('faucet bob 5000sat')['address']} 'Customer 1'")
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
        screen = user.run("up --detach --ports auto --nodes 1 --engine dpos --wallet bob --data 'a b/net'")
        assert "synod down --data 'a b/net';" in screen and "Next:" in screen and "\x1b" not in screen
        assert (user.folder / "a b/net/control.token").read_text().strip() not in screen
        user.variables["SYNOD_DATA"] = "a b/net"
        assert "stake validators" in user.run("wallet -w bob stake delegate 1btc --delegate validator-9", code=2)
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


def pay_by_name(user, name, **options):
    lines = f"faucet {name} 0.5btc", f"wallet -w faucet send {name} 0.1btc"
    lines += f"mine --to {name}", f"wallet -w faucet payout add --to {name}:5000sat"
    return [json.loads(user.run(f"{line} --json", **options)) for line in lines]


def test_a_name_stands_for_an_address_that_no_customer_gets(user):
    orders = {"bob": user.kit.wallet("bob").new_address()}
    for name, command in ("own", "address new"), ("other", "address unused"):
        user.run(f"wallet create {name} --password-file pass")
        orders[name] = user.run(f"wallet -w {name} {command}")
    user.run("wallet -w own backup -o late --password-file pass")
    user.run("wallet restore late --name copy --password-file pass")
    user.run("wallet -w other export watch-only -o other.json")
    user.run("wallet create watched --watch-only other.json")
    for name in "bob", "own", "copy", "watched", "watched", "other":
        assert [it["warnings"] for it in pay_by_name(user, name)] == [[]] * 4
    assert [user.data(f"balance {it}")["total_sat"] for it in orders.values()] == [0] * 3


def test_the_name_of_an_imported_wallet_in_use_is_refused(user):
    user.run("wallet create own --password-file pass")
    user.run(f"faucet {user.run('wallet -w own address new')} 0.5btc")
    user.run("wallet -w own export watch-only -o own.json")
    user.run("wallet create copy --watch-only own.json")
    assert [it["error"]["code"] for it in pay_by_name(user, "copy", code=None)] == ["address-issued"] * 4


def test_a_wait_names_the_fee_bump_at_once_and_in_its_error(user):
    first = user.run("wallet -w alice send bob 0.1btc")
    last = user.run(f"wallet -w alice bump {user.run(f'wallet -w alice bump {first}')}")
    user.run("mine")
    advice = f"{last}; add --follow-bumps"
    error = json.loads(user.run(f"wait --tx {first} --timeout 1s --json", code=None))["error"]
    assert advice in error["hint"] and "synod mine" not in error["hint"]
    with user.start(f"wait --tx {first} --timeout {PATIENCE_S}s", stderr=subprocess.PIPE) as waiting:
        line = next(it for it in waiting.stderr if advice in it)
        waiting.kill()
    assert line.startswith("note: ")


def test_a_wait_ends_when_the_fee_bump_is_final(tmp_path):
    user = Newcomer(tmp_path)
    try:
        user.run("up -d --test --engine raft --wallet alice=1btc")
        first = user.run(f"wallet -w alice send {SOMEBODY} 0.1btc")
        second = user.run(f"wallet -w alice bump {first}")
        user.run("mine")
        error = user.run(f"wait --tx {first}", code=8).splitlines()[-1]
        assert "is final" in error and f"{second}; add --follow-bumps" in error
    finally:
        user.run("down", code=None)


@pytest.mark.skipif(not shutil.which("git"), reason="Git is not installed")
def test_git_ignores_new_data_directories_but_no_directory_of_the_user(user):
    (user.folder / "project").mkdir()
    for line in "wallet --dir keys create own --password-file pass", "synod-node member --data node", "synod-node member --data project":
        user.run(line)
    try:
        user.run("up --detach --test --no-ephemeral --nodes 1 --data durable")
        subprocess.run(["git", "init", "-q"], cwd=user.folder, check=True)
        added = subprocess.check_output(["git", "ls-files", "--others", "--exclude-standard"], cwd=user.folder, text=True)
        assert {it.split("/")[0] for it in added.split()} == {"pass", "project"}
    finally:
        user.run("down --delete --data durable")
    assert not (user.folder / "durable").exists()


def test_first_coins_can_be_given_in_the_ticker(tmp_path):
    user = Newcomer(tmp_path)
    up = "up --detach --test --no-ephemeral --nodes 1"
    try:
        assert "0.1acme" in user.run(f"{up} --wallet alice=100gold --ticker ACME", code=2)
        user.run(f"{up} --wallet alice=20acme --ticker ACME")
        user.run("down")
        user.run(f"{up} --wallet bob=2ACME")
        assert [user.data(f"balance {it}")["total_sat"] for it in ("alice", "bob")] == [20 * 10**8, 2 * 10**8]
        assert "add acme or sat" in user.run("faucet bob 1", code=2)
    finally:
        user.run("down", code=None)


@pytest.mark.parametrize(("rows", "code", "expected"), [
    ("address,balance\n@,100 ACME", 0, "100.00000000 ACME"),
    ("Address;Opening balance (ACME)\n@;2,5", 0, "2.50000000 ACME"),
    ("address,balance,amount\n@,9 ACME,3 ACME", 1, "--amount-column"),
    ("address,balance\n@,1 ACME\n@,1 ACME", 0, "more than once"),
    ("address,balance\n@,1000", 1, "no unit"),
    ('address,Amount (ACME)\n@,"1,000"', 1, "write 1000 "),
    ("address,Amount (ACME)\n@,0", 1, "acme' is out of range"),
    ("address,Amount (ACME)\n@,1\nTotal,1", 1, "such as totals"),
])
def test_a_file_of_first_balances_is_read_or_names_its_fault(tmp_path, rows, code, expected):
    (tmp_path / "first.csv").write_text(rows.replace("@", SOMEBODY))
    line = "synod-node create-network --engine pow --ticker ACME --balances first.csv spec.toml"
    process = Newcomer(tmp_path).start(line, stderr=subprocess.STDOUT, stdout=subprocess.PIPE)
    assert expected in process.communicate(timeout=PATIENCE_S)[0] and process.returncode == code


def test_a_guessed_command_names_the_one_that_works(user):
    (user.folder / "names.csv").write_text("address,amount_sat\nbob,5000\n")
    (user.folder / "balances.csv").write_text(f"address,balance\n{SOMEBODY},1 btc\n")
    for name in "ab":
        user.run(f"wallet create {name} --password-file pass")
    txid = user.run(f"wallet -w alice send {SOMEBODY} 5000sat")
    for line, tip in [
        ("faucet bob 1 BTC", "write 1btc"),
        ("faucet bob 20btc", "10 coins"),
        ("status # a comment", "remove the comment"),
        ("create-network", "synod-node create-network"),
        ("wallet -w alice send bob 0.1 BTC", "write 0.1btc"),
        ("wallet -w alice send bob .5btc", "write 50000sat or"),
        ("wallet -w alice send bob all", "--max"),
        ("wallet -w alice send 0.1btc bob", "recipient first"),
        ("wallet -w alice send --payees names.csv", "address -w bob"),
        ("wallet -w alice send --payees balances.csv", "no column holds the amount"),
        ("wallet send bob 1btc --from alice", "-w alice"),
        ("wallet restore carol", "create carol --recover"),
        ("wallet export -o file", "export watch-only"),
        (f"wallet bump {txid[:8]}", "-w alice"),
        ("wallet -w alice treasury grant spend --per-day 1btc", "payout queue --max-fee-rate"),
        ("wallet -w alice treasury grant spend --address bob", "address -w bob"),
        ("synod-node run", "add --data DIR"),
        ("synod-node --data node", "'run'"),
        ("synod-miner run", "remove 'run'"),
    ]:
        process = user.start(line, stdin=subprocess.DEVNULL, stderr=subprocess.PIPE)
        assert tip in process.communicate(timeout=PATIENCE_S)[1] and process.returncode, line


@pytest.mark.parametrize("page", ["README.md", "README.zh.md"])
def test_the_readme_has_no_shell_comment_for_zsh_to_pass_on(page):
    blocks = re.findall(r"```sh\n(.*?)```", (ROOT / page).read_text(), re.S)
    assert blocks and [it for it in blocks if re.search(r"(^|\s)#", it)] == []
