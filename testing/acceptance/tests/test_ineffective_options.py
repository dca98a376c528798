"""No command ignores an option that could change its result, and no import of labels loses a frozen coin."""

import json
import socket

import pytest
from network import SOMEBODY
from newcomer import Newcomer

TXID = "ab" * 32
CREATE = "wallet --offline --password-file pass create new"
SERVE = "wallet serve --listen 127.0.0.1:0"
REFUSALS = {
    f"{CREATE} --words 24 --seed-file seed": "--seed-file",
    f"{CREATE} --watch-only key --seed-file seed": "--seed-file",
    f"{CREATE} --multisig 2 --key a --key b --seed-file seed": "--seed-file",
    **{f"{CREATE} --key a --key b {it}": "--key" for it in ("--account 1", "--words 24", "--bip39-passphrase-file pass", "--watch-only c")},
    f"{CREATE} key --account 1": "--account",
    f"wallet send {SOMEBODY} --max --reference-column invoice": "--reference-column",
    "wallet send --payees file --max-inputs 1": "--max-inputs",
    f"wallet bump {TXID} --request-id 1 --encoding hex": "--encoding",
    "wallet retire --undo --encoding hex": "--encoding",
    **{f"{it} --offline": "remove --offline" for it in ("wallet sync", SERVE, "wallet treasury held --service CLOSED")},
    **{f"wallet tx {it} {TXID} --offline": "remove --offline" for it in ("status", "wait", "proof")},
    f"{SERVE} -w a": "serves all wallets",
    f"{SERVE} --password-file pass": "--unlock",
    "wallet restore backup -w a": "--name",
    **{f"wallet -w a {it}": "two wallets" for it in ("restore backup --name b", "delete b", "rename b c", "info b", "balance b")},
    "synod-wallet-cold delete b -w a": "two wallets",
    f"synod-node run --data node --listen 127.0.0.1:0 --payout {SOMEBODY}": "--payout is for bft",
    "synod-node verify --data node --blocks 100": "--level 4",
    f"synod-node create-network --engine pos --data node --member {TXID} spec": "--member is for bft",
    **{
        f"synod-node {command} proof {option}": f"not checked against {option.split()[0]}"
        for command in ("check-payment", "check-finality", f"check-record --owner {SOMEBODY}")
        for option in ("--data node", f"--trust-checkpoint 1:{TXID}")
    },
    "synod-validator run --data keys --listen 127.0.0.1:0 --node CLOSED --remote-signer-token-file pass": "needs --remote-signer",
    "up --test --name-wallets": "needs --wallet",
    **{f"sim search --engine raft --runs 1 {it}": "pos and dpos" for it in ("--amend", "--rules 2")},
}


@pytest.fixture
def user(tmp_path):
    """A user whose explorer is a port of this test that refuses connections."""
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        user = Newcomer(tmp_path)
        user.variables["SYNOD_EXPLORER"] = f"http://127.0.0.1:{closed.getsockname()[1]}"
        yield user


@pytest.mark.parametrize(("line", "reason"), REFUSALS.items())
def test_an_option_without_effect_is_refused(user, line, reason):
    code = 1 if line.startswith(("synod-node", "synod-validator", "up")) else 2
    printed = user.run(line.replace("CLOSED", user.variables["SYNOD_EXPLORER"]), code)
    assert reason in printed
    assert not list(user.folder.rglob("*.wallet"))


def test_the_selected_wallet_may_be_repeated_and_a_variable_gives_way(user):
    user.run(CREATE)
    assert user.data("wallet -w new info new")["name"] == "new"
    user.variables["SYNOD_WALLET"] = "other"
    assert user.data("wallet info new")["name"] == "new"


def test_a_file_that_freezes_an_unseen_coin_imports_nothing(user):
    user.run(CREATE)
    label = {"type": "addr", "ref": user.run("wallet --offline address new"), "label": "till"}
    coin = {"type": "output", "ref": f"{TXID}:0", "spendable": False}

    def imported(*lines):
        (user.folder / "labels").write_text("\n".join(map(json.dumps, lines)))
        return json.loads(user.run("wallet --offline label import labels --json", code=None))

    for line in coin, coin | {"spendable": "no"}:
        assert imported(label, line)["error"]["code"] == "labels-freeze"
    assert user.run("wallet --offline label list") == ""
    foreign = coin | {"origin": "wpkh([d34db33f/84'/1'/0'])"}
    done = imported(label, foreign, coin | {"spendable": True}, {"type": "note", "ref": "1"})["data"]
    assert (done["imported"], done["foreign"], done["unknown_types"]) == (1, 2, 1)
