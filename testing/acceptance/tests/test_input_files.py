"""Text encodings, password files, `~/` and size limits, in every program."""

import json
import os
import socket
import subprocess

import pytest

from network import PATIENCE_S, program

PASSWORD = "a long pässword"
WORDS = "abandon " * 11 + "about"
COLD = ("synod-wallet-cold", "--dir", "wallets")
NEW_KEY = ("synod-validator", "key", "new", "--founder", "--data", "validator", "--passphrase-file")


class User:
    """Runs programs in a working directory that is not the home directory."""

    def __init__(self, folder, nowhere):
        self.variables = {"HOME": str(folder / "home"), "SYNOD_EXPLORER": nowhere, "SYNOD_EXPLORER_NODE": nowhere}
        self.home, self.here = folder / "home", folder / "here"
        self.home.mkdir()
        self.here.mkdir()
        self.write("password", PASSWORD + "\n")

    def write(self, name, content, encoding="utf-8"):
        path = self.here / name
        path.write_bytes(content.encode(encoding))
        path.chmod(0o600)
        return name

    def attempt(self, name, *words, **variables):
        inherited = {key: value for key, value in os.environ.items() if not key.startswith("SYNOD_")}
        return subprocess.run(
            [program(name), *words], cwd=self.here, env=inherited | self.variables | variables,
            stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=PATIENCE_S,
        )

    def run(self, *words, **variables):
        done = self.attempt(*words, **variables)
        assert done.returncode == 0, done.stderr
        return done.stdout

    def error(self, *words, **variables):
        done = self.attempt(*words, **variables)
        assert done.returncode > 0, done.stdout
        return done.stderr


@pytest.fixture
def user(tmp_path):
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        yield User(tmp_path, f"http://127.0.0.1:{closed.getsockname()[1]}")


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16"])
def test_a_password_is_the_same_however_its_file_was_saved(user, encoding):
    saved = user.write("saved", PASSWORD + "\r\n", encoding)
    user.run(*COLD, "create", "shop", "--password-file", saved)
    user.run(*COLD, "passwd", "--password-file", "password", "--new-password-file", saved)
    # A second key needs the passphrase of the first.
    user.run(*NEW_KEY, saved)
    user.run(*NEW_KEY, "password")


@pytest.mark.parametrize("encoding", ["utf-16-le", "utf-16-be", "cp1252"])
def test_no_key_is_made_from_a_file_that_does_not_name_its_encoding(user, encoding):
    saved = user.write("saved", (PASSWORD if encoding == "cp1252" else "a long password") + "\r\n", encoding)
    for command in [
        (*COLD, "create", "shop", "--password-file"),
        (*COLD, "create", "shop", "--password-file", "password", "--bip39-passphrase-file"),
        NEW_KEY,
    ]:
        assert "save the file as UTF-8" in user.error(*command, saved)
    assert not [*user.here.rglob("*.wallet"), *user.here.rglob("*.key")]


def test_only_a_recovery_accepts_a_space_around_a_bip39_passphrase(user):
    create = (*COLD, "--password-file", "password", "--json", "create")
    recover = ("--recover", "--seed-file", user.write("words", WORDS))
    addresses = set()
    for number, passphrase in enumerate(["green kettle ", " green kettle", "green kettle"]):
        option = ("--bip39-passphrase-file", user.write("passphrase", passphrase + "\r\n"))
        created = json.loads(user.attempt(*create, f"new{number}", *option).stdout)
        assert (created["error"] or {}).get("code") == (None if passphrase == "green kettle" else "passphrase-space")
        addresses.add(json.loads(user.run(*create, f"old{number}", *recover, *option))["data"]["first_address"])
    assert len(addresses) == 3


def test_a_tilde_means_home_in_options_variables_and_files(user):
    (user.here / "password").rename(user.home / "password")
    (user.home / "words").write_text(WORDS)
    user.run("synod-wallet-cold", "create", "a", "--dir=~/cold", "--password-file=~/password", "--recover", "--seed-file=~/words")
    user.run("synod", "wallet", "create", "b", SYNOD_WALLET_DIR="~/hot", SYNOD_WALLET_PASSWORD_FILE="~/password")
    user.run("synod-validator", "key", "new", "--founder", "--data=~/validator", "--passphrase-file=~/password")
    assert {it.name for it in user.home.iterdir()} >= {"cold", "hot", "validator"}

    (user.home / "explorer.toml").write_text('node_token_file = "~/missing"\n')
    explorer = ("synod-explorer", "--data=~/explorer", "--listen", "127.0.0.1:0", "--esplora-listen", "127.0.0.1:0")
    assert str(user.home / "missing") in user.error(*explorer, "--config=~/explorer.toml")
    assert str(user.home / "missing") in user.error(*explorer, SYNOD_EXPLORER_NODE_TOKEN_FILE="~/missing")

    user.write("up.toml", 'data = "~/shop"\npreset = "regtest"\nnodes = 1\nmine = "manual"\n')
    user.run("synod", "up", "--detach", "--ports", "auto", "--config", "up.toml")
    try:
        assert (user.home / "shop").is_dir()
        user.run("synod", "wallet", "list", SYNOD_DATA="~/shop")
    finally:
        user.run("synod", "down", "--data=~/shop")
    assert [it.name for it in user.here.iterdir()] == ["up.toml"]


def test_a_tilde_is_refused_beside_a_directory_of_that_name(user):
    user.run("synod-wallet-cold", "--dir=./~/cold", "create", "savings", "--password-file", "password")
    for error in [
        user.error("synod-wallet-cold", "--dir=~/cold", "list"),
        user.error("synod", "wallet", "list", SYNOD_WALLET_DIR="~/cold"),
        user.error("synod", "wallet", "list", SYNOD_DATA="~/shop"),
        user.error("synod", "up", "--config", user.write("up.toml", 'data = "~/shop"\nnodes = "none"')),
        user.error("synod-node", "verify", "--config", user.write("node.toml", 'data = "~/node"')),
    ]:
        assert f"to {user.home}, then run `rmdir '{user.here}/~'`" in error
    (user.here / "~/cold").rename(user.home / "cold")
    (user.here / "~").rmdir()
    assert "savings" in user.run("synod-wallet-cold", "--dir=~/cold", "list")


@pytest.mark.parametrize("command", [
    "synod-explorer --data explorer --listen 127.0.0.1:0 --esplora-listen 127.0.0.1:0 --node-token-file big",
    "synod-node amend --network big --height 9 --terms recommended new.toml",
    "synod-node create-network --data node --engine pos --founder big new.toml",
    "synod-miner --config big",
    "synod up --config big",
])
def test_a_wrong_large_file_is_refused_with_the_limit(user, command):
    os.truncate(user.here / user.write("big", ""), 100 << 20)
    assert "is larger than" in user.error(*command.split())


def test_an_error_quotes_at_most_200_characters(user):
    for value in "ж" * 5000, "ж " * 5000:
        for command in [
            ("synod", "mine", value),
            ("synod", "wallet", "send", "--fee-rate", value),
            ("synod-wallet-cold", value),
            ("synod-node", "verify", "--data", "node", "--config", user.write("wrong.toml", f'listen = "{value}"')),
            ("synod-miner", "--config", user.write("malformed.toml", f"threads = {value}")),
            ("synod", "up", "--config", user.write("up.toml", f'nodes = "{value}"')),
        ]:
            assert user.error(*command).count("ж") <= 200, command[:2]
