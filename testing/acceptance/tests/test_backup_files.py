"""Backups stream, and a restore that cannot finish leaves nothing.

SYNOD_BACKUP_MIB sets the size of the padded wallet.
"""

import base64
import contextlib
import hashlib
import http.client
import http.server
import json
import os
import pathlib
import shutil
import signal
import sqlite3
import subprocess
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import pytest
from synod_client import ControlError, Wallet

from network import PATIENCE_S, ROOT, SOMEBODY, Network, Person, bearer, free_port, post, program, wait_for

MIB = 1 << 20
PADDING_MIB = int(os.environ.get("SYNOD_BACKUP_MIB", "36"))
# A key derivation takes 64 of these.
MAX_MEMORY_MIB = 160
CHUNK_BYTES = 65_536 + 16
# A header can carry none of its ends and its last two words as they are.
PASSPHRASE = " right 100%41 pässe "
# A child's peak memory includes that of its parent, so a small process starts it.
MEASURE = """
import resource, subprocess, sys
subprocess.run(sys.argv[1:], check=True)
usage = resource.getrusage(resource.RUSAGE_CHILDREN)
print(usage.ru_maxrss, usage.ru_utime + usage.ru_stime)
"""


def pad(database, mib):
    """Adds random rows, and returns their digest."""
    with contextlib.closing(sqlite3.connect(database)) as connection, connection:
        connection.execute("CREATE TABLE padding (bytes BLOB)")
        connection.executemany("INSERT INTO padding VALUES (randomblob(2000))", [()] * (mib * 512))
    return digest(database)


def digest(database):
    total = hashlib.sha256()
    with contextlib.closing(sqlite3.connect(database)) as connection:
        for (row,) in connection.execute("SELECT bytes FROM padding"):
            total.update(row)
    return total.digest()


def temporary(directory):
    return list(directory.glob(".*.copy"))


def traces(directory, name):
    return [*directory.glob(f"{name}.*"), *temporary(directory)]


@pytest.fixture(scope="module")
def network(tmp_path_factory):
    address = f"127.0.0.1:{free_port()}"
    options = ["--preset", "regtest", "--mine", "manual", "--nodes", "1"]
    network = Network(tmp_path_factory.mktemp("network"), *options, "--listen", address)
    token = network.endpoints["wallet"]["token"]
    network.wallets, network.headers = f"http://{address}/services/wallet", bearer(token)
    network.wallet = lambda name: Wallet(network.wallets, token, name)
    network.directory = network.folder / "data/wallet/wallets"
    assert network.directory.is_dir()
    yield network
    assert network.stop() == 0


@pytest.fixture(scope="module")
def user(tmp_path_factory, network):
    """Has the wallet `shop` with one coin, and its `backup` of a few chunks."""
    user = Person(tmp_path_factory.mktemp("user"), network, PASSPHRASE)
    user.hot("create", "shop")
    user.environment["SYNOD_WALLET"] = "shop"
    network.faucet(user.json("address", "new")["address"], 1_000_000)
    network.control.mine()
    user.hot("backup", "-o", "backup")
    user.backup, user.directory = (user.folder / "backup").read_bytes(), user.folder / "hot"
    return user


def start(user, *arguments, before=()):
    pipes = dict.fromkeys(["stdin", "stdout", "stderr"], subprocess.PIPE)
    return subprocess.Popen([*before, program("synod-wallet"), *arguments], env=user.environment, cwd=user.folder, **pipes)


def measured(user, *arguments):
    """Runs a command within the memory limit, and returns its standard error."""
    started = time.monotonic()
    with start(user, *arguments, before=[sys.executable, "-S", "-c", MEASURE]) as child:
        output, errors = (it.decode() for it in child.communicate())
    assert child.returncode == 0, errors
    peak, cpu_s = map(float, output.split()[-2:])
    peak /= MIB if sys.platform == "darwin" else 1024
    print(f"{arguments[0]}: {time.monotonic() - started:.1f} s, {cpu_s:.1f} CPU s, {peak:.0f} MiB")
    assert peak < MAX_MEMORY_MIB
    return errors


@contextlib.contextmanager
def watching_memory(network, what):
    """Limits the growth of the network's process, where the system reports it."""
    process = pathlib.Path(f"/proc/{network.process.child.pid}")
    if not process.exists():
        yield
        return

    def read(field):
        return int((process / "status").read_text().split(field)[1].split()[0]) / 1024

    (process / "clear_refs").write_text("5")
    before, started = read("VmRSS:"), time.monotonic()
    yield
    print(f"{what}: {time.monotonic() - started:.1f} s, {read('VmHWM:') - before:.0f} MiB more")
    assert read("VmHWM:") - before < MAX_MEMORY_MIB


def test_a_backup_of_any_size_moves_between_the_command_line_and_the_shared_port(network, user, request):
    user.hot("restore", "backup", "--name", "large")
    expected = pad(user.directory / "large.sqlite", PADDING_MIB)
    file = user.folder / "large.backup"
    request.addfinalizer(file.unlink)
    errors = measured(user, "backup", "-w", "large", "-o", file)
    assert "copying the database: " in errors and "encrypting: " in errors
    user.hot("delete", "large", "--yes")

    large = network.wallet("large")
    with pytest.raises(ControlError, match="wrong password"):
        large.upload_backup(file, "wrong")
    with watching_memory(network, "upload"):
        assert "is restored as of" in large.upload_backup(file, PASSPHRASE)[0]
    with watching_memory(network, "download"):
        assert large.download_backup(file, PASSPHRASE) == []
    large.call("DELETE", "?confirmed=true")

    assert "decrypting: " in measured(user, "restore", file)
    assert digest(user.directory / "large.sqlite") == expected
    assert user.json("balance", "-w", "large")["total_sat"] == 1_000_000
    user.hot("delete", "large", "--yes")
    assert temporary(user.directory) == temporary(network.directory) == []


def test_a_payment_is_made_while_another_process_is_stopped_in_its_copy(network, user):
    user.hot("restore", "backup", "--name", "busy")
    pad(user.directory / "busy.sqlite", 36)
    with start(user, "backup", "-w", "busy", "-o", "busy.backup") as child:
        while not any(it.stat().st_size for folder in temporary(user.directory) for it in folder.glob("*.sqlite")):
            assert child.poll() is None
        child.send_signal(signal.SIGSTOP)
        try:
            user.hot("send", "-w", "busy", "--to", f"{SOMEBODY}:10000", "--yes", "--offline", code=11)
        finally:
            child.send_signal(signal.SIGCONT)
        assert child.wait(PATIENCE_S) == 0
    assert "unsent" not in user.hot("restore", "busy.backup", "--name", "earlier", "--json")


def damaged(file):
    head_bytes = 12 + int.from_bytes(file[8:12], "little") + 24 + 48
    head, chunks = file[:head_bytes], [file[at : at + CHUNK_BYTES] for at in range(head_bytes, len(file), CHUNK_BYTES)]
    yield from [b"", head[:-1], head, file[:-1], file + b"\n"]
    for changed in chunks[:-1], [chunks[0], chunks[2], chunks[1], *chunks[3:]], [*chunks[:2], chunks[2][::-1], *chunks[3:]]:
        yield head + b"".join(changed)


def upload(network, name, file, **headers):
    headers = network.headers | {"Backup-Passphrase": "%20right 100%2541 pässe%20".encode()} | headers
    return post(f"{network.wallets}/v1/wallets/{name}/restore/file", file, headers=headers)


def test_a_truncated_reordered_or_changed_file_leaves_no_wallet(network, user):
    for file in damaged(user.backup):
        response = upload(network, "damaged", file)
        assert (response.status, response.json["code"]) == (422, "backup-malformed")
        assert traces(network.directory, "damaged") == []
    (user.folder / "damaged").write_bytes(file)
    assert "cut short or changed" in user.cold("restore", "damaged", "--json", code=10)
    assert traces(user.folder / "cold", "shop") == []


def test_a_key_repeats_only_the_upload_of_the_same_backup(network, user):
    key = {"Idempotency-Key": "once"}
    assert [upload(network, "keyed", user.backup, **it).status for it in (key, key, {})] == [201, 201, 409]
    assert upload(network, "keyed", user.backup[:-1], **key).json["code"] == "backup-malformed"
    another = base64.b64decode(network.wallet("keyed").backup(PASSPHRASE))
    assert upload(network, "keyed", another, **key).json["code"] == "wallet-exists"


def test_a_wrong_password_is_reported_before_an_existing_file(user):
    (user.folder / "mistyped").write_text("mistyped\n")
    user.hot("backup", "-o", "backup", "--password-file", "mistyped", code=4)


@pytest.mark.parametrize("name", ["renamed", "deleted"])
def test_a_rename_or_deletion_waits_for_a_backup(network, user, name):
    move = ("POST", "/rename", {"name": "other"}) if name == "renamed" else ("DELETE", "?confirmed=true")
    assert upload(network, name, user.backup).status == 201
    expected, wallet = pad(network.directory / f"{name}.sqlite", 36), network.wallet(name)
    with ThreadPoolExecutor() as pool:
        download = pool.submit(wallet.download_backup, user.folder / "moved.backup", PASSPHRASE)
        while not (download.done() or temporary(network.directory)):
            time.sleep(0.001)
        wallet.call(*move)
        download.result()
    user.cold("restore", "moved.backup")
    assert digest(user.folder / f"cold/{name}.sqlite") == expected


def test_an_upload_with_a_wrong_token_is_told_so(network, tmp_path):
    with (tmp_path / "backup").open("wb") as file:
        file.truncate(64 * MIB)
    with pytest.raises(ControlError, match="unauthorized"):
        Wallet(network.endpoints["wallet"]["url"], "wrong", "shop").upload_backup(tmp_path / "backup", PASSPHRASE)


@pytest.mark.parametrize("how", [signal.SIGKILL, signal.SIGINT])
def test_a_killed_restore_leaves_only_private_files_which_the_next_command_removes(user, how):
    with start(user, "restore", "-", "--name", "killed") as child:
        child.stdin.write(user.backup[:-1])
        child.stdin.flush()
        [database] = wait_for("the database", lambda: list(user.directory.glob(".*.copy/*.sqlite")))
        assert (database.parent.stat().st_mode & 0o777, database.stat().st_mode & 0o777) == (0o700, 0o600)
        user.hot("list")
        assert database.exists()
        child.send_signal(how)
        child.wait(PATIENCE_S)
    assert "killed" not in user.hot("list")
    assert traces(user.directory, "killed") == []


def test_a_broken_upload_leaves_nothing_and_holds_up_no_other_request(network, user):
    _, _, address, prefix = network.wallets.split("/", 3)
    headers = network.headers | {"Backup-Passphrase": "%20right 100%2541 p%C3%A4sse%20", "Content-Length": len(user.backup)}
    with contextlib.closing(http.client.HTTPConnection(address, timeout=PATIENCE_S)) as connection:
        connection.request("POST", f"/{prefix}/v1/wallets/broken/restore/file", user.backup[:-1], headers)
        wait_for("the upload", lambda: temporary(network.directory))
        assert upload(network, "meanwhile", user.backup).status == 201
    wait_for("the cleanup", lambda: traces(network.directory, "broken") == [])


def test_a_full_disk_leaves_no_wallet_and_keeps_the_last_backup(user):
    limited = ["sh", "-c", 'trap "" XFSZ; ulimit -f 128; exec "$@"', "sh"]
    for arguments in ["restore", "backup", "--name", "full"], ["backup", "-o", "backup", "--force"]:
        with start(user, *arguments, before=limited) as child:
            assert child.wait(PATIENCE_S) == 1, child.stderr.read()
        assert traces(user.directory, "full") == list(user.folder.glob("*.tmp")) == []
    assert (user.folder / "backup").read_bytes() == user.backup


def test_a_wrong_password_is_told_which_one_is_needed(network, user):
    (user.folder / "wrong").write_text("a new password for the backup\n")
    hint = json.loads(user.hot("backup", "-o", "other", "--password-file", "wrong", "--json", code=4))["error"]["hint"]
    assert "password of wallet 'shop', not a new one" in hint and "--recover" in hint
    hint = json.loads(user.hot("restore", "backup", "--password-file", "wrong", "--json", code=4))["error"]["hint"]
    assert "the password that it was made with" in hint
    assert upload(network, "asked", user.backup).status == 201
    refused = post(f"{network.wallets}/v1/wallets/asked/backup", {"passphrase": "new"}, headers=network.headers)
    assert "the wallet's passphrase" in refused.json["hint"]


def test_both_routes_warn_of_a_shared_wallet(network, user):
    def create(**body):
        assert post(f"{network.wallets}/v1/wallets", body, headers=network.headers).status == 201

    for name in "anna", "ben":
        create(name=name, passphrase=PASSPHRASE)
    keys = [network.wallet(name).call("GET", "/signer-key")["key"] for name in ("anna", "ben")]
    create(name="joint", definition=f"wsh(sortedmulti(2,{keys[0]}/<0;1>/*,{keys[1]}/<0;1>/*))")
    [warning] = network.wallet("anna").call("POST", "/backup", {"passphrase": PASSPHRASE})["warnings"]
    assert "'joint'" in warning
    assert network.wallet("anna").download_backup(user.folder / "anna.backup", PASSPHRASE) == [warning]


def test_a_download_that_ends_early_keeps_the_last_backup(tmp_path):
    class Short(http.server.BaseHTTPRequestHandler):
        def do_POST(self):
            self.rfile.read(int(self.headers["Content-Length"]))
            self.wfile.write(b"HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\nSYND")

    (tmp_path / "backup").write_text("good")
    with http.server.HTTPServer(("127.0.0.1", 0), Short) as server, pytest.raises(ConnectionError, match="5 bytes early"):
        threading.Thread(target=server.handle_request, daemon=True).start()
        Wallet(f"http://127.0.0.1:{server.server_port}", "token", "shop").download_backup(tmp_path / "backup", PASSPHRASE)
    assert [it.read_text() for it in tmp_path.iterdir()] == ["good"]


@pytest.mark.skipif(not shutil.which("node"), reason="Node.js is not installed")
def test_the_javascript_client_uploads_and_downloads(network, user):
    script = """
        const [module, url, token, passphrase] = process.argv.slice(1);
        const wallet = new (require(module).Wallet)(url, token, 'script');
        const refusal = (file, text) => wallet.uploadBackup(file, text).catch((error) => console.log(error.code));
        refusal('missing', passphrase).then(() => refusal('backup', 'wrong'))
            .then(() => wallet.uploadBackup('backup', passphrase)).then(() => wallet.downloadBackup('script.backup', passphrase));
    """
    arguments = [ROOT / "clients/js/src/wallet.js", network.wallets, network.endpoints["wallet"]["token"], PASSPHRASE]
    done = subprocess.run(["node", "-e", script, *arguments], cwd=user.folder, capture_output=True, text=True, timeout=PATIENCE_S)
    assert (done.returncode, done.stdout.split()) == (0, ["ENOENT", "bad-password"]), done.stderr
    assert user.json("restore", "script.backup")["name"] == "script"


@pytest.mark.skipif(not shutil.which("node"), reason="Node.js is not installed")
def test_a_javascript_upload_with_a_wrong_token_is_told_so(network, tmp_path):
    with (tmp_path / "backup").open("wb") as file:
        file.truncate(64 * MIB)
    # A client that sends at once races with the refusal, so one attempt could pass by chance.
    script = """
        const wallet = new (require(process.argv[1]).Wallet)(process.argv[2], 'wrong', 'shop');
        for (let i = 0; i < 20; i++) wallet.uploadBackup('backup', 'any').catch((error) => console.log(error.code));
    """
    arguments = [ROOT / "clients/js/src/wallet.js", network.endpoints["wallet"]["url"]]
    done = subprocess.run(["node", "-e", script, *arguments], cwd=tmp_path, capture_output=True, text=True, timeout=PATIENCE_S)
    assert done.stdout.split() == ["unauthorized"] * 20, done.stderr
