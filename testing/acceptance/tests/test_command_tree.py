"""What holds for every command, including future ones: the tests walk the help of the programs."""

import json
import re
import socketserver
import threading

import pytest

from network import SOMEBODY, free_port
from newcomer import Newcomer
from programs import has_option, help_of
from reference import PROGRAMS, helps

TXID = "ab" * 32
# These simulate a network, start their own, or take a URL.
WITHOUT_NETWORK = {"attack", "compare", "compat", "health", "manuals", "scenario", "sim"}
# Values for the placeholders of a usage line. Any other gets 1.
VALUES = {"ADDRESS": SOMEBODY, "AMOUNT": "5000sat", "TXID": TXID, "SCOPE": "read", "SHELL": "bash", "TXID:VOUT": f"{TXID}:0"}
VALUES |= {"KEY": TXID, "OLD": TXID, "NEW": TXID, "FINGERPRINT": TXID[:8]}
# The arguments of commands whose usage line does not show what they need.
ARGUMENTS = {
    "synod balance": SOMEBODY,
    "synod faucet": f"{SOMEBODY} 5000sat",
    "synod net fail": "wallet /v1/wallets",
    "synod wait": "--synced",
    "synod-wallet send": f"{SOMEBODY} 5000sat",
    "synod-wallet psbt create": f"{SOMEBODY} 5000sat",
    "synod-wallet payout add": f"--to {SOMEBODY}:5000sat",
    "synod-wallet tx wait": f"{TXID} --timeout 1s",
    "synod-wallet treasury sweep": "--off",
    "synod-wallet contract compile": "--template vault",
    "synod-wallet label import": "file",
    "synod-wallet record put": "store key value",
    "synod-wallet retire": "--to other",
    "synod-wallet stake redelegate": f"--from {TXID} --delegate {TXID}",
    "synod-wallet stake unbond": f"--delegate {TXID}",
    "synod-wallet stamp verify": "file",
    "synod-wallet utxo release": "1",
}


def leaves(program):
    return [name for name, text in helps(program).items() if "[COMMAND]" in text or "\nCommands:\n" not in text]


def with_arguments(command):
    usage = re.search(rf"^Usage: {command}(.*)", help_of(command), re.M)[1]
    required = re.sub(r"\[[^]]*]|\.\.\.", "", usage)
    filled = re.sub(r"<([^<>]+)>", lambda it: VALUES.get(it[1], "1"), required)
    return f"{command.removeprefix('synod ')} {ARGUMENTS.get(command, filled)}"


@pytest.fixture
def user(tmp_path):
    user = Newcomer(tmp_path)
    try:
        for data in ".synod", "trial":
            user.run(f"up --detach --test --no-ephemeral --nodes 1 --wallet shop=1btc --data {data}")
        yield user
    finally:
        for data in ".synod", "trial":
            user.run(f"down --data {data}", code=None)


@pytest.fixture
def contacts(user):
    """Makes the nearest network and all variables lead to a server that only records its connections."""
    seen = []
    with socketserver.TCPServer(("127.0.0.1", 0), lambda _, peer, __: seen.append(peer)) as server:
        def redirect(text):
            return re.sub(r"127\.0\.0\.1:\d+", f"127.0.0.1:{server.server_address[1]}", text)

        threading.Thread(target=server.serve_forever, daemon=True).start()
        user.variables |= {name: redirect(value) for name, value in user.data("env").items()}
        file = user.folder / ".synod/endpoints.json"
        original = file.read_text()
        file.write_text(redirect(original))
        yield seen
        file.write_text(original)
        server.shutdown()


def test_no_command_uses_another_network_than_that_of_its_data_option(user, contacts):
    wrong = {}
    for command in leaves("synod"):
        if command.split()[1] in WITHOUT_NETWORK:
            assert not has_option(command, "--data"), command
        elif command not in ("synod up", "synod wallet"):
            printed = user.run(f"{with_arguments(command)} --data elsewhere --json", code=None)
            if contacts or " elsewhere" not in printed:
                wrong[command] = printed
            contacts.clear()
    # The --data of `serve` is the directory of its token.
    for command in sorted(set(leaves("synod-wallet")) - {"synod-wallet serve"}):
        wallet = "" if command.split()[1] in ("delete", "rename", "restore") else "-w shop"
        printed = user.run(f"{with_arguments(command)} {wallet} --data trial --json", code=None)
        if contacts or "try '--help'" in printed:
            wrong[command] = printed
        contacts.clear()
    assert not wrong, json.dumps(wrong, indent=1)
    user.run("wallet -w shop treasury tokens", code=7)
    assert contacts


def test_treasury_takes_the_service_and_the_token_of_the_selected_network(user):
    def labels(options=""):
        return [it["label"] for it in user.data(f"wallet -w shop treasury tokens {options}")]

    user.run("wallet -w shop treasury grant read --label nearest")
    user.variables |= user.data("env")
    reader = user.run("wallet --data trial -w shop treasury grant read --label experiment")
    assert (labels(), labels("--data trial")) == (["nearest"], ["experiment"])
    other = user.data("env --data trial")["SYNOD_EXPLORER"]
    assert "--service" in user.run(f"wallet -w shop --explorer {other} treasury grant spend", code=2)
    user.variables["SYNOD_TOKEN"] = reader
    user.run("wallet --data trial -w shop treasury grant spend", code=5)
    user.run("down --data trial")
    assert "not running" in user.run("wallet --data trial -w shop treasury tokens", code=7)


def test_commands_that_only_read_use_the_wallets_explorer_unless_a_network_runs_here(user):
    txid = user.run(f"faucet {SOMEBODY} 5000sat --data trial")
    dead = f"http://name:secret@127.0.0.1:{free_port()}/api"
    user.variables["SYNOD_EXPLORER"] = f"{dead},{user.data('env --data trial')['SYNOD_EXPLORER']}"
    assert user.data("mempool")["recent"] == []
    user.run("down")
    assert user.data("mempool")["recent"] == [user.data(f"tx show {txid[:8]}")["txid"]] == [txid]
    assert user.data(f"balance {SOMEBODY}")["total_sat"] == 5000
    assert user.data("block")["hash"] == user.data("block --data trial")["hash"]
    user.variables["SYNOD_EXPLORER"] = dead
    error = user.run("fees", code=7)
    assert "SYNOD_EXPLORER" in error and "secret" not in error


@pytest.mark.parametrize("program", PROGRAMS)
def test_every_short_help_is_wrapped_and_has_a_servers_options_only_for_servers(program):
    wrong = {}
    for command in leaves(program):
        text = help_of(command, "-h")
        lines = text.splitlines()
        serves = command == program or command.split()[-1] in ("run", "serve", "signer")
        if len(lines) > 40 or max(map(len, lines)) > 80 or (not serves and re.search("--listen|--tls-|--trusted-proxy", text)):
            wrong[command] = len(lines), max(map(len, lines))
    assert not wrong
