"""What a new user types by guessing leads to something that works."""

import contextlib
import fcntl
import json
import os
import re
import select
import subprocess
import termios
import tomllib

import pytest

from api_client import operations
from network import PATIENCE_S, SOMEBODY, bearer, free_port, get, post, request, wait_for
from newcomer import Newcomer

UNKNOWN_WORD = "abandon " * 11 + "abuot"


@contextlib.contextmanager
def started(folder, options):
    user = Newcomer(folder)
    (folder / "pass").chmod(0o600)
    try:
        user.run(f"up --detach --nodes 1 --ports auto --wallet alice=100btc --wallet bob=1btc {options}")
        user.urls = user.data("env")
        user.token = bearer(user.urls["SYNOD_TOKEN"])
        user.alice = f"{user.urls['SYNOD_URL_WALLET']}/v1/wallets/alice"
        yield user
    finally:
        user.run("down", code=None)


@pytest.fixture(scope="module")
def user(tmp_path_factory):
    with started(tmp_path_factory.mktemp("guesses"), "--test") as user:
        user.run("wallet create petty --password-file pass")
        yield user


@pytest.fixture(scope="module", params=["pos", "dpos"])
def staker(request, tmp_path_factory):
    with started(tmp_path_factory.mktemp("stakers"), f"--test --engine {request.param} --validators 2") as user:
        user.engine = request.param
        user.keys = {it["name"]: it["delegate"] for it in user.data("wallet stake validators")["validators"]}
        yield user


def error_of(user, line):
    return json.loads(user.run(f"{line} --json", code=None))["error"]


@pytest.mark.parametrize(("service", "guess", "meant"), [
    ("WALLET", "GET /v1/wallets/alice/address", "GET or POST /v1/wallets/{name}/addresses"),
    ("WALLET", "POST /v1/wallets/alice/send", "GET or POST /v1/wallets/{name}/payments"),
    ("WALLET", "POST /v1/wallets/alice/stake/vote", "POST /v1/wallets/{name}/stake/delegate"),
    ("WALLET", "POST /v1/wallets/alice/bump", "POST /v1/wallets/{name}/payments/{txid}/bump"),
    ("WALLET", "POST /v1/wallets/alice/Cancel", "POST /v1/wallets/{name}/payments/{txid}/cancel"),
    ("WALLET", "POST /v1/webhook_endpoints", "GET or POST /v1/wallets/{name}/webhooks"),
    ("EXPLORER", "POST /v1/send", "POST /api/tx"),
    ("EXPLORER", "GET /v1/block/1", "GET /v1/blocks/{block}"),
    ("WALLET", "GET /v1/wallet/alice/balance", "GET /v1/wallets/{name}/balance"),
    ("WALLET", "GET /wallets", "GET or POST /v1/wallets"),
    ("EXPLORER", "GET /v1/addresses", "GET /v1/addresses/{address}"),
    ("NODE", "GET /v1/mempol", "GET /v1/mempool"),
    ("CONTROL", "POST /mine", "POST /control/v1/mine"),
])
def test_an_unknown_route_names_the_nearest_first(user, service, guess, meant):
    method, path = guess.split()
    refused = request(method, user.urls[f"SYNOD_URL_{service}"] + path, headers=user.token)
    assert refused.status == 404 and re.match(rf"The nearest routes: {re.escape(meant)}[,.]", refused.json["hint"]), refused.json


@pytest.mark.parametrize(("service", "path", "status", "meant"), [
    ("NODE", "/", 404, "SYNOD_URL_RPC"),
    ("WALLET", "/v1/faucet", 404, "explorer's POST /faucet"),
    ("WALLET", "/v1/wallets/alice/withdrawals", 405, "POST /v1/wallets/{name}/payments"),
    ("WALLET", "/v1/wallets/alice/deposits", 405, "POST /v1/wallets/{name}/addresses"),
])
def test_a_guessed_post_is_told_where_to_go(user, service, path, status, meant):
    refused = post(user.urls[f"SYNOD_URL_{service}"] + path, {"method": "getblockcount", "id": 1}, headers=user.token)
    assert refused.status == status and meant in refused.json["hint"], refused.json


def listed_at_the_root(url):
    return [f"{it['method']} {it['url']}" for it in get(f"{url}/", headers={"Accept": "application/json"}).json["resources"]]


@pytest.mark.parametrize("service", ["NODE", "MINER", "EXPLORER", "WALLET", "CONTROL"])
def test_the_root_lists_the_section_start_here(user, service):
    url = user.urls[f"SYNOD_URL_{service}"]
    document = get(f"{url}/openapi.json").json
    routes = {name: f"{it['method'].upper()} {it['path']}" for name, it in operations(document).items()}
    assert listed_at_the_root(url) == [routes.get(it) for it in document["x-sections"][0]["operations"]]


def test_the_root_leads_to_payments_and_balances(user):
    first = [it.replace("/v1/wallets/{name}", "") for it in listed_at_the_root(user.urls["SYNOD_URL_WALLET"])[:5]]
    assert first == ["POST /addresses", "POST /payments", "GET /withdrawals/{txid}", "GET /account-events", "GET /balance"]
    assert "GET /v1/addresses/{address}" in listed_at_the_root(user.urls["SYNOD_URL_EXPLORER"])


def test_a_path_without_a_near_route_gets_other_advice(user):
    explorer = user.urls["SYNOD_URL_EXPLORER"]
    assert get(f"{explorer}/v1/xyzzy").json["hint"] == "See /docs for the routes of this service."
    assert "nearest" not in get(f"{explorer}/other/v1/xyzzy").json["hint"]
    assert "synod-explorer export" in get(f"{explorer}/richlist").json["hint"]
    assert get(user.urls["SYNOD_URL_NODE"] + re.search(r"node's GET (\S+)", get(f"{explorer}/v1/supply").json["hint"])[1]).status == 200
    assert get(f"{explorer}/api/adress").text == 'endpoint does not exist "/api/adress"'


def test_the_faucet_names_its_unit(user):
    assert "satoshis" in post(f"{user.urls['SYNOD_URL_EXPLORER']}/faucet", {"address": SOMEBODY, "amount": 1.5}).json["hint"]


def test_a_bond_with_only_an_amount_leads_to_a_key(user):
    assert "synod-validator key new" in post(f"{user.alice}/stake/bond", {"amount_sat": 10**9}, headers=user.token).json["hint"]


@pytest.mark.parametrize(("line", "meant"), [
    ("synod-wallet-cold export watch-only --qr", "export watch-only -o FILE"),
    ("synod-wallet-cold address new --label Rent", "label set ADDRESS TEXT"),
    (f"wallet label {'ab' * 32} text", "label set REFERENCE TEXT"),
    ("wallet label lst", "'list'"),
    ("wallet restore", "create NAME --recover"),
    ("block-time 1s", "synod up --block-time 1s"),
    ("mine --interval 1s", "synod up --block-time 1s"),
    ("up --host 0.0.0.0", "--listen 0.0.0.0:9300"),
    ("up --peer-listen 0.0.0.0", "--accept-peers"),
    ("up --consensus raft", "--engine NAME"),
    ("up --accounts 5", "--wallet alice=1btc"),
    ("revert before", "snapshot revert NAME"),
    (f"wallet -w bob bumpfee {'ab' * 32}", "synod wallet -w NAME bump TXID"),
    ("wallet -w bob getnewaddress", "synod wallet -w NAME address new"),
    ("wallet history bob", "`-w NAME`"),
    ("wallet backup bob", "`-w NAME`"),
    (f"wallet send alice {SOMEBODY} 0.1", "`-w NAME`"),
    (f"wallet send {SOMEBODY} 0.1 btc", "write 0.1btc"),
    ("synod-wallet-cold decodepsbt x.psbt", "psbt inspect FILE"),
    ("synod-wallet-cold xpub", "export descriptors"),
    ("getbalance", "synod wallet -w NAME balance"),
])
def test_a_guessed_command_has_one_tip(user, line, meant):
    refused = user.run(line, code=2)
    assert meant in refused and refused.count("tip:") == 1, refused


def test_an_empty_list_of_snapshots_says_how_to_save_one(user):
    assert "synod snapshot save NAME" in user.on_terminal("snapshot")
    assert user.run("snapshot") == ""


def test_a_miner_refuses_a_name_as_its_payout(user):
    refused = user.run(f"synod-miner --payout me --listen 127.0.0.1:{free_port()} --node {user.urls['SYNOD_URL_NODE']}", code=1)
    assert "synod-wallet address" in refused


def test_a_miner_says_that_it_waits_for_the_block_time(user):
    options = f"--payout {SOMEBODY} --listen 127.0.0.1:{free_port()} --node {user.urls['SYNOD_URL_NODE']} --block-time-ms 3600000"
    with open(user.folder / "miner.log", "w") as log, user.start(f"synod-miner {options} --policy interval", stderr=log) as miner:
        try:
            wait_for("the reason", lambda: "waiting for the block time" in (user.folder / "miner.log").read_text())
        finally:
            miner.terminate()


def test_an_export_names_the_explorers_directory(user):
    option = re.search(r"use (--data \S+)", user.run("synod-explorer export --data .synod --out tables", code=1))[1]
    user.run(f"synod-explorer export {option} --out tables")


def test_ones_own_wallet_is_shared_by_its_public_keys(user):
    assert "export watch-only" in error_of(user, "wallet -w petty treasury grant read")["hint"]


def test_a_cosigner_without_the_shared_wallet_is_told_to_import_it(user):
    user.run(f"wallet -w bob psbt create {SOMEBODY} 5000sat -o m.psbt")
    assert "--watch-only FILE" in error_of(user, "synod-wallet-cold --dir cosigner psbt sign m.psbt -w board")["hint"]
    # Neither a password nor a confirmation is available.
    refused = error_of(user, "wallet -w petty psbt sign m.psbt -o m.psbt")
    assert refused["code"] == "file-exists" and re.search("another name with -o.*--force", refused["hint"]), refused


@pytest.fixture(scope="module")
def board(user):
    """Creates the 2-of-2 wallet `board`. The directories `ann` and `ben` each have it, and one signer's key. Returns an address."""
    for name in "ann", "ben":
        user.run(f"synod-wallet-cold --dir {name} create {name} --password-file pass")
        user.run(f"synod-wallet-cold --dir {name} export key -o {name}.key --password-file pass")
    for name in "ann", "ben":
        user.run(f"synod-wallet-cold --dir {name} create board --multisig 2 --key ann.key --key ben.key")
    return user.run("wallet --dir ann -w board address new")


@pytest.mark.parametrize("program", ["synod-wallet-cold", "synod-wallet"])
def test_an_address_is_verified_without_selecting_one_of_several_wallets(user, board, program):
    assert user.run(f"{program} --dir ben address verify {board}").endswith("is receiving address 1 of 'board'")
    for arguments in SOMEBODY, f"{board} -w ben":
        assert error_of(user, f"{program} --dir ben address verify {arguments}")["code"] == "address-not-found"


def test_a_batch_says_whether_signatures_are_missing(user, board):
    for _ in range(2):
        user.run(f"faucet {board} 1btc")
    user.run("mine")
    drafts = [user.data(f"wallet --dir ann -w board psbt create {SOMEBODY} {sat}sat")["psbt"] for sat in (500_000, 600_000)]
    (user.folder / "batch").write_text("\n".join(drafts))
    refused = error_of(user, "wallet --dir ann -w board tx broadcast batch")
    assert refused["code"] == "psbt-incomplete" and refused["message"].startswith("PSBT 1 of the batch: "), refused
    assert "sign the same file" in refused["hint"] and "combine" not in refused["hint"], refused
    for name, status in ("ann", "1 more signature is needed"), ("ben", "fully signed and ready for `tx broadcast`"):
        cold = f"synod-wallet-cold --dir {name} psbt"
        assert status in user.on_terminal(f"{cold} sign batch -o batch --force --yes --password-file pass")
        assert status in user.run(f"{cold} inspect batch")


def test_a_misspelled_seed_word_is_reported_at_once(user):
    keyboard, terminal = os.openpty()
    process = user.start(
        "synod-wallet-cold --dir cold create found --recover --password-file pass", stdin=terminal, stdout=terminal, stderr=terminal,
        start_new_session=True, preexec_fn=lambda: fcntl.ioctl(0, termios.TIOCSCTTY, 0),
    )

    def read_until(pattern):
        shown = ""
        while not re.search(pattern, shown) and select.select([keyboard], [], [], PATIENCE_S)[0]:
            shown += os.read(keyboard, 4096).decode()
        return shown

    with process, open(keyboard, "wb", buffering=0) as keys, open(terminal):
        try:
            read_until("Seed words: ")
            keys.write(f"{UNKNOWN_WORD}\n".encode())
            assert "word 12" in read_until("word 12|Next line")
        finally:
            process.kill()


def test_a_recovery_names_the_network_that_it_has_searched(user):
    (user.folder / "words").write_text("legal winner thank year wave sausage worth useful legal winner thank yellow\n")
    shown = user.on_terminal("wallet --dir recovered create found --recover --seed-file words --password-file pass")
    assert re.search(r"pow network in \S+: searched", shown), shown


def test_used_seed_words_lead_through_their_restore(user):
    wallets, words = f"{user.urls['SYNOD_URL_WALLET']}/v1/wallets", "abandon " * 11 + "about"

    def create(name):
        return post(wallets, {"name": name, "seed_words": words, "passphrase": "a long passphrase"}, headers=user.token).json

    first = create("unused")
    assert "restore is open" not in str(first["warnings"])
    user.run(f"faucet {first['first_address']} 1btc")
    user.run("mine")
    order = {"recipients": [{"address": SOMEBODY, "amount_sat": 50_000}]}
    assert post(f"{wallets}/unused/payments", order, headers=user.token).json["txid"]
    user.run("mine")
    assert "GET /v1/wallets/used/reconciliation" in create("used")["warnings"][-1]
    (user.folder / "used-words").write_text(words)
    wallet = "wallet --dir used"
    assert "reconcile -w used" in user.on_terminal(f"{wallet} create used --recover --seed-file used-words --password-file pass")
    blocked = error_of(user, f"{wallet} send {SOMEBODY} 50000sat --request-id rent --yes --password-file pass")
    dismissal = re.search(r"reconcile --dismiss \w+", blocked["hint"])[0]
    assert "open no further restore" in user.run(f"{wallet} reconcile --keys-used-elsewhere")
    user.run(f"{wallet} address new --min-index 5")
    user.run(f"{wallet} {dismissal} --waive-move")
    assert "The restore has ended." in user.on_terminal(f"{wallet} payout queue --reconciled")


def test_a_terminal_shows_the_labels_of_payment_and_recipient(user):
    user.run("wallet -w alice send bob 0.1btc --label Lunch --yes")
    user.run(f"wallet -w alice send {SOMEBODY} 0.1btc --label 'Rent April' --yes")
    assert user.on_terminal(f"wallet -w alice label set {SOMEBODY} Landlord").strip() == ""
    user.run("mine")
    for line in "history", "history --statement":
        shown = user.on_terminal(f"wallet -w alice {line}")
        assert "Lunch (wallet bob)" in shown and "Rent April (Landlord)" in shown, shown
    assert "Lunch (wallet bob)" in user.run("wallet -w alice history --by-recipient")
    assert "end in .csv" in user.on_terminal("wallet -w alice history --csv -o books.xlsx")


def test_a_wait_that_times_out_gives_the_cause(user):
    miner = user.urls["SYNOD_URL_MINER"]
    (user.folder / "contract.txt").write_text("agreed")
    assert post(f"{miner}/v1/stop", headers=user.token).status == 200
    try:
        txid = user.run("wallet -w alice send bob 0.1btc --yes")
        user.run("wallet -w alice stamp contract.txt --yes")
        cause = error_of(user, f"wait --tx {txid} --timeout 1s")["hint"]
        assert "the miner is stopped" in cause
        for line in f"tx wait {txid}", "stamp verify contract.txt --wait", "record create notes --wait confirmed":
            assert error_of(user, f"wallet -w alice {line} --timeout 1s")["hint"].startswith(cause), line
        assert "has not found" in error_of(user, f"wallet tx wait {'ab' * 32} --timeout 1s")["hint"]
    finally:
        post(f"{miner}/v1/start", headers=user.token)


def test_an_undecided_write_quotes_the_explorers_notice(tmp_path):
    with started(tmp_path, "--block-time 1h") as user:
        assert post(f"{user.urls['SYNOD_URL_MINER']}/v1/stop", headers=user.token).status == 200
        cause = wait_for("the explorer to notice", lambda: get(f"{user.urls['SYNOD_URL_EXPLORER']}/v1/network/condition").json["detail"])
        assert cause.rstrip(".") in error_of(user, "wallet -w alice record create notes --wait confirmed --timeout 1s")["message"]


def test_a_founder_is_selected_by_its_name_and_no_other_validator(staker):
    if staker.engine == "dpos":
        for name, key in ("validator-1", "11"), ("acme", "22"):
            staker.run(f"wallet -w alice stake bond 10btc --delegate {key * 20} --anchor {key * 32} --name {name} --yes")
            staker.run("mine")
        refused = error_of(staker, "wallet -w alice stake delegate 10btc --delegate acme --yes")
        assert "anyone can register" in refused["message"] and "22" * 20 in refused["message"]
        assert "22" * 20 in post(f"{staker.alice}/stake/delegate", {"delegate": "acme", "amount_sat": 10**9}, headers=staker.token).text
    assert "stake validators" in error_of(staker, "wallet -w alice stake delegate 10btc --delegate nobody --yes")["hint"]

    def delegated():
        staker.run("mine")
        listed = {it["delegate"]: it["delegated_sat"] for it in staker.data("wallet stake validators")["validators"]}
        return [listed[staker.keys[name]] for name in ("validator-1", "validator-2")]

    assert post(f"{staker.alice}/stake/delegate", {"delegate": "validator-1", "amount_sat": 2 * 10**9}, headers=staker.token).status == 201
    assert delegated() == [2 * 10**9, 0]
    staker.run("wallet -w alice stake redelegate --from validator-1 --delegate validator-2 --yes")
    assert delegated()[0] == 0
    staker.run("wallet -w alice stake unbond --delegate validator-2 --yes")
    assert delegated() == [0, 0]


def test_a_recovery_removes_a_founder_by_its_name(tmp_path):
    with started(tmp_path, "--engine dpos --validators 2") as user:
        keys = {it["name"]: it["delegate"] for it in user.data("wallet stake validators")["validators"]}
    user.run("synod-node recover --data .synod/nodes/1 --network .synod/network.toml --remove validator-2 next.toml")
    (recovery,) = tomllib.loads((tmp_path / "next.toml").read_text())["recoveries"]
    assert recovery["excluded"] == [keys["validator-2"]]


def test_a_clock_that_cannot_go_back_names_the_steps(tmp_path):
    with started(tmp_path, "--engine pos --validators 1") as user:
        user.run("time advance 1h")
        assert "delete the file `clock`" in error_of(user, "time reset")["hint"]


as_root = pytest.mark.skipif(os.geteuid() != 0, reason="only root can create the files of another user")


@as_root
def test_root_leaves_no_file_in_a_services_directory(tmp_path):
    user = Newcomer(tmp_path)
    (tmp_path / "pass").chmod(0o600)
    key, chain = user.run("synod-node member --data node"), "--chain-id " + "ab" * 32
    founding = f"--engine raft --member {key} --payout {SOMEBODY}"
    user.run(f"synod-node create-network --data node {founding} network.toml")
    user.run("synod-node export --data node blocks.dat")
    user.run("synod-node backup --data node restored")
    user.run(f"synod-validator key new --data validator {chain} --passphrase-file pass")
    user.run("synod-wallet --dir wallets create shop --password-file pass")
    for name in "empty", "explorer":
        (tmp_path / name).mkdir()
    directories = [tmp_path / name for name in ("node", "restored", "validator", "wallets", "empty", "explorer")]
    subprocess.run(["chown", "-R", "65534:65534", *directories], check=True)

    listen = f"--listen 127.0.0.1:{free_port()}"
    for line in [
        *(f"synod-node {it} --data node" for it in (
            "compact", "import blocks.dat", "repair node", "snapshot load coins",
            f"run --reindex {listen}", "recover --network network.toml --keep-members next.toml",
        )),
        # These would create the lock file.
        *(f"synod-node {it} --data restored" for it in ("verify", "export more.dat", "snapshot write coins")),
        "synod-node member --data empty",
        f"synod-node create-network --data empty {founding} other.toml",
        f"synod-explorer --reindex --data explorer {listen}",
        *(f"synod-validator {it} --data validator" for it in (f"key new {chain}", f"key activate {chain}", "protection show")),
        "synod-wallet --dir wallets --offline address new",
        "synod-wallet-cold --dir wallets create other --password-file pass",
    ]:
        assert "`sudo -u '#65534'`" in user.run(line, code=5 if "wallet" in line else 1), line
    assert user.run("synod-node member --data node") == key
    for line in "synod-node backup --data node copy", "synod-validator key list --data validator", "synod-wallet --dir wallets list":
        user.run(line)
    assert [it for folder in directories for it in folder.rglob("*") if it.stat().st_uid != 65534] == []


@pytest.fixture(scope="module")
def foreign(tmp_path_factory):
    """A stopped network and a wallet that belong to another user."""
    with started(tmp_path_factory.mktemp("foreign"), "--preset regtest") as user:
        for line in "create shop --password-file pass", "balance":
            user.run(f"wallet --dir wallets {line}")
    (user.folder / "copy").mkdir()
    user.given = [user.folder / name for name in (".synod", "wallets", "copy")]
    subprocess.run(["chown", "-R", "65534:65534", *user.given], check=True)
    return user


@as_root
@pytest.mark.parametrize(("line", "code"), [
    *((f"synod-node {it} --data .synod/nodes/1", 0) for it in ("verify", "export blocks.dat", "snapshot write coins", "backup copy")),
    *((f"synod-wallet --dir wallets {it}", 0) for it in ("info", "export watch-only", "--offline balance", "exit-codes")),
    ("synod-wallet --data .synod -w alice --offline history", 0),
    ("synod-wallet-cold --dir wallets list", 0),
    ("up --detach --data .synod", 1),
])
def test_root_can_read_the_files_of_another_user_but_not_run_their_network(foreign, line, code):
    try:
        foreign.run(line, code=code)
    finally:
        foreign.run("down --data .synod", code=None)
    assert [it for folder in foreign.given for it in folder.rglob("*") if it.lstat().st_uid != 65534] == []


@as_root
@pytest.mark.parametrize("name", ["tip.mark", "node.sqlite", "node.sqlite-shm", "node.sqlite-wal", "node.sqlite-journal"])
@pytest.mark.parametrize("left", ["link", "dangling link", "empty file"])
def test_a_backup_by_root_replaces_what_it_finds_in_the_target(foreign, tmp_path, name, left):
    target, outside = tmp_path / "target", tmp_path / "outside"
    target.mkdir()
    os.chown(target, 65534, 65534)
    if left == "empty file":
        (target / name).touch()
    else:
        (target / name).symlink_to(outside)
    if left == "link":
        outside.touch()
    foreign.run(f"synod-node backup --data .synod/nodes/1 {target}")
    assert outside.read_bytes() == b"" if left == "link" else not outside.exists()
    assert {it.name: it.lstat().st_uid for it in target.iterdir()} == {"tip.mark": 65534, "node.sqlite": 65534}


@as_root
@pytest.mark.parametrize("name", ["tip.mark", "node.sqlite-shm"])
def test_a_failed_backup_names_the_obstacle_and_can_be_repeated(foreign, tmp_path, name):
    obstacle = tmp_path / "target" / name
    obstacle.mkdir(parents=True)
    line = f"synod-node backup --data .synod/nodes/1 {obstacle.parent}"
    assert f"cannot create {obstacle}: Is a directory" in foreign.run(line, code=1)
    obstacle.rmdir()
    foreign.run(line)
