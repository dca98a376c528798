"""Only its owner can read a file that holds a secret, whatever the umask and the mode of an earlier file."""

import base64
import contextlib
import os
import stat

import pytest

from network import SOMEBODY, Network, Person


@pytest.fixture(scope="module")
def alice(tmp_path_factory):
    """The receiver of a funded swap, on a network whose programs all run under umask 0."""
    folder = tmp_path_factory.mktemp("private")
    with contextlib.ExitStack() as cleanup:
        cleanup.callback(os.umask, os.umask(0))
        network = Network(folder, "--preset", "regtest", "--mine", "manual", "--nodes", "1", "--wallet", "bob=1btc")
        cleanup.callback(network.stop)
        alice = Person(folder, network).with_wallets_of(network, "alice")
        alice.network = network
        alice.hot("create", "alice")
        for name in "alice", "bob":
            (folder / f"{name}.key").write_text(alice.hot("-w", name, "contract", "key"))
        digest = alice.hot("contract", "secret", "secret.txt").strip()
        keys = "--key", "sender=bob.key", "--key", "receiver=alice.key"
        alice.hot("contract", "compile", "--template", "swap", *keys, "--hash", digest, "--deadline", "24h", "-o", "swap.json")
        network.faucet(alice.hot("contract", "address", "swap.json").strip(), 1_000_000)
        network.control.mine()
        yield alice


def mode(path):
    return stat.S_IMODE(path.stat().st_mode)


def claim(alice, file, *options):
    alice.hot("contract", "spend", "swap.json", "--to", SOMEBODY, "--preimage-file", "secret.txt", "--yes", "-o", file, *options)


def has_secret(alice, path):
    return bytes.fromhex((alice.folder / "secret.txt").read_text()) in base64.b64decode(path.read_text())


def test_a_claim_is_private_at_every_step(alice):
    claim(alice, "claim.psbt")
    alice.hot("psbt", "sign", "claim.psbt", "--yes", "-o", "signed.psbt")
    alice.hot("psbt", "combine", "claim.psbt", "signed.psbt", "-o", "combined.psbt")
    for name in "claim", "signed", "combined":
        path = alice.folder / f"{name}.psbt"
        assert has_secret(alice, path) and mode(path) == 0o600, name
    assert mode(alice.folder / "secret.txt") == 0o600


@pytest.mark.parametrize("through_link", [False, True])
def test_a_claim_does_not_reach_the_readers_of_the_file_that_it_overwrites(alice, tmp_path, through_link):
    old, link = tmp_path / "old.psbt", tmp_path / "link.psbt"
    old.write_text("public")
    link.symlink_to(old)
    with old.open() as reader:
        claim(alice, link if through_link else old, "--force")
        assert reader.read() == "public"
    assert has_secret(alice, old) and mode(old) == 0o600
    assert link.is_symlink() and set(tmp_path.iterdir()) == {old, link}


def test_a_claim_can_be_written_to_a_pipe(alice):
    claim(alice, "/dev/stdout", "--force")


def test_files_for_others_follow_the_umask(alice):
    alice.hot("export", "descriptors", "-o", "descriptors.txt")
    assert {mode(alice.folder / name) for name in ("descriptors.txt", "swap.json")} == {0o666}


def test_no_file_with_the_token_or_the_seed_of_a_network_is_readable(alice):
    data = alice.folder / "data"
    secrets = alice.network.endpoints["wallet"]["token"].encode(), (data / "faucet.seed").read_bytes().strip()
    files = [path for path in data.rglob("*") if path.is_file()]
    holders = {path: mode(path) for path in files if any(it in path.read_bytes() for it in secrets)}
    assert set(holders.values()) == {0o600}, holders


def test_a_database_that_everyone_can_read_becomes_private(alice):
    assert alice.network.stop() == 0
    databases = alice.folder / "hot/alice.sqlite", alice.folder / "data/explorer/explorer.sqlite"
    for path in databases:
        path.chmod(0o644)
    alice.network.start()
    alice.environment["SYNOD_EXPLORER"] = alice.network.api
    alice.hot("balance")
    assert [mode(path) for path in databases] == [0o600, 0o600]
