"""Which files a wallet takes for a copy, and which for the original. test_wallet_failover.py has the replicated volume."""

import json
import shutil
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest
from embit import bip32
from embit.networks import NETWORKS
from synod_client import Network, Wallet

import released
from network import PATIENCE_S, SOMEBODY, Person, Services, program, wait_for
from test_requests import Shop, refusal

#: Each copies the files of the directory $1 into $2.
TOOLS = {
    "cp": 'mkdir -p "$2" && cp -a "$1/." "$2"',
    "tar": 'mkdir -p "$2" && tar -c -C "$1" . | tar -x -C "$2"',
    "rsync": 'rsync -a --checksum --delete "$1/" "$2"',
    "rsync-inplace": 'rsync -a --checksum --delete --inplace "$1/" "$2"',
}
PROJECT = "--preset=regtest", "--mine=manual", "--nodes=1", "--wallet=shop=1btc"
NAMESPACE = ["unshare", "--map-root-user", "--mount"]
#: The shell functions for a script in a mount namespace. Their argument is a wallet directory.
FUNCTIONS = """wallet() { dir=$1; shift; "$WALLET" --dir "$dir" "$@"; }
create() { wallet $1 create shop --watch-only "$DESCRIPTOR" >&2; use $1; }
use() { wallet $1 --offline address new --min-index 0 >&2; }
is_copy() { wallet $1 --offline payout queue --json | grep -c '"restored": *true' || true; }
"""


class Owner(Person):
    """Has the watch-only wallet `shop`, which costs no key derivation."""

    def __init__(self, folder: Path, network: Network) -> None:
        super().__init__(folder, Services(network.endpoints))
        root = bip32.HDKey.from_seed(folder.name.encode().ljust(64)[:64], version=NETWORKS["regtest"]["xprv"])
        descriptor = folder / "descriptor"
        descriptor.write_text(f"wpkh([{root.my_fingerprint.hex()}/84h/1h/0h]{root.derive('m/84h/1h/0h').to_public()}/<0;1>/*)")
        self.environment |= {"WALLET": str(program("synod-wallet")), "DESCRIPTOR": str(descriptor)}

    def execute(self, command: list[str]) -> subprocess.CompletedProcess[str]:
        return subprocess.run(command, env=self.environment, cwd=self.folder, capture_output=True, text=True, timeout=PATIENCE_S)

    def script(self, text: str, *prefix: str) -> list[bool]:
        """Runs a script, and returns the results of its calls of `is_copy`."""
        command = [*prefix, "sh", "-ec", FUNCTIONS + text]
        done = self.execute(command)
        assert done.returncode == 0, done.stderr
        assert "error" not in done.stderr, done.stderr
        return [it == "1" for it in done.stdout.split()]

    def require_mount(self, options: str) -> None:
        probe = [*NAMESPACE, "sh", "-c", f"mkdir -p lower upper work root && mount {options} root"]
        if not shutil.which("unshare") or self.execute(probe).returncode:
            pytest.skip(f"not allowed here: mount {options}")


@pytest.fixture(scope="module")
def network(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Network]:
    with Network.up(tmp_path_factory.mktemp("net"), "--test", "--nodes", "1") as network:
        yield network


@pytest.fixture
def shop(network: Network, tmp_path: Path) -> Iterator[Shop]:
    shop = Shop(network, tmp_path)
    try:
        shop.create(has_keystore=False)
        yield shop
    finally:
        shop.program.kill()


@pytest.fixture
def owner(network: Network, tmp_path: Path) -> Owner:
    return Owner(tmp_path, network)


@pytest.fixture(params=TOOLS)
def tool(request: pytest.FixtureRequest) -> str:
    if not shutil.which(name := request.param.split("-")[0]):
        pytest.skip(f"not installed: {name}")
    return f"copy() {{ {TOOLS[request.param]}; }}\n"


def test_files_are_a_copy_in_a_new_directory_and_over_the_old_ones(owner: Owner, tool: str) -> None:
    script = """create live; copy live saved; use live; is_copy live
        copy saved new; is_copy new
        copy saved live; is_copy live; is_copy live"""
    assert owner.script(tool + script) == [False, True, True, True]


def test_a_command_leaves_all_its_changes_in_the_database(owner: Owner) -> None:
    """SQLite would apply a `-wal` file to an older database that is put back beside it."""
    has_wal = "ls live | grep -c -e -wal || true"
    assert owner.script(f"create live; for _ in $(seq 15); do use live; {has_wal}; done") == [False] * 15


@pytest.mark.parametrize(
    "restore",
    ["rm -r live; cp -a saved live", "cp saved/shop.sqlite live", "rm -r live; mkdir live; cp -p saved/*.json saved/*.sqlite live"],
    ids=["same-path", "database-alone", "without-marker"],
)
def test_files_are_a_copy_however_they_are_put_back(owner: Owner, restore: str) -> None:
    assert owner.script(f"create live; cp -a live saved; use live; {restore}; is_copy live") == [True]


@pytest.mark.parametrize("change", ["payout", "token"])
def test_a_copy_of_a_running_service_lacks_its_next_change(shop: Shop, change: str) -> None:
    payout, token = shop.post("/payouts", "order")["id"], shop.wallet.call("POST", "/tokens", {"scope": "read"})["id"]
    shutil.copytree(shop.files, shop.folder / "saved")
    shop.wallet.call("DELETE", f"/payouts/{payout}" if change == "payout" else f"/tokens/{token}")
    shop.program.kill()
    shutil.copytree(shop.folder / "saved", shop.files, dirs_exist_ok=True)
    shop.program.start()
    assert shop.wallet.payout_queue()["restored"]


@pytest.mark.parametrize("change", ["payout", "token"])
def test_a_database_that_is_put_back_alone_lacks_a_cancellation_or_a_hold(shop: Shop, change: str) -> None:
    token = shop.wallet.call("POST", "/tokens", {"scope": "spend"})
    payout = Wallet(shop.program.url, token["token"], "shop").create_payout(shop.payee, 50_000)["id"]
    shop.wallet.deposits()
    shutil.copytree(shop.files, shop.folder / "saved", ignore=shutil.ignore_patterns("*-mark*", "*.tokens.json"))
    shop.wallet.call("DELETE", f"/payouts/{payout}" if change == "payout" else f"/tokens/{token['id']}")
    shop.program.kill()
    shutil.copytree(shop.folder / "saved", shop.files, dirs_exist_ok=True)
    shop.program.start()
    assert shop.wallet.payout_queue().get("restored")


def test_a_stopped_service_leaves_all_its_changes_in_the_database(shop: Shop) -> None:
    for _ in range(8):
        shop.wallet.new_address()
        assert shop.program.process.stop() == 0
        assert not list(shop.files.glob("*-wal"))
        shop.program.start()


@pytest.mark.parametrize("files", ["shop.sqlite", "*"], ids=["database-alone", "directory"])
def test_a_database_that_is_put_beside_the_wal_of_a_killed_service_is_refused(shop: Shop, owner: Owner, files: str) -> None:
    shop.program.process.stop()
    owner.script("cp -a wallets saved")
    shop.program.start()
    shop.post("/payouts", "order")
    shop.program.process.stop()
    shop.program.start()
    shop.wallet.new_address()
    shop.program.kill()
    owner.script(f"cp -a saved/{files} wallets; cp wallets/shop.sqlite-wal log")
    shop.program.launch()
    assert shop.program.process.child.wait(PATIENCE_S) != 0
    shop.program.kill()
    assert "shop.sqlite-wal belongs to another version" in shop.program.log.read_text()
    owner.script("cmp saved/shop.sqlite wallets/shop.sqlite >&2; cmp log wallets/shop.sqlite-wal >&2")
    (shop.files / "shop.sqlite-wal").unlink()
    shop.program.start()
    assert shop.wallet.payout_queue()["restored"]


def test_a_token_file_that_is_put_back_alone_lets_no_revoked_token_pay(shop: Shop) -> None:
    tokens = [shop.wallet.call("POST", "/tokens", {"scope": "spend"}) for _ in range(2)]
    revoked, valid = (Wallet(shop.program.url, it["token"], "shop") for it in tokens)
    saved = (file := shop.files / "shop.tokens.json").read_bytes()
    shop.wallet.call("DELETE", f"/tokens/{tokens[0]['id']}")
    file.write_bytes(saved)
    assert refusal(revoked.pay, shop.payee, 50_000) == "unauthorized"
    valid.pay(shop.payee, 60_000)
    assert shop.paid() == [60_000]


def test_moves_new_owners_and_new_names_make_no_copy(owner: Owner) -> None:
    script = """create live
        mkdir elsewhere && mv live elsewhere/moved; is_copy elsewhere/moved
        mkdir live && mv elsewhere/moved/* live; is_copy live
        chown -R "$(id -u):$(id -g)" live; chmod -R u+w live; touch live/*; is_copy live
        ln -s live link; is_copy link
        wallet live rename shop till >&2; is_copy live
        cp -a live saved; is_copy saved; is_copy live"""
    assert owner.script(script) == [False] * 5 + [True, False]


def test_a_service_and_commands_on_one_directory_make_no_copy(shop: Shop, network: Network) -> None:
    owner = Owner(shop.folder, network)
    definition = (shop.folder / "descriptor").read_text()
    shop.service.call("POST", "/v1/wallets", {"name": "till", "definition": definition})
    till = Wallet(shop.program.url, (shop.program.data / "wallet.token").read_text().strip(), "till")
    command = [program("synod-wallet"), "--dir", shop.files, "-w", "till", "--offline", "address", "new"]
    for _ in range(3):
        commands = [subprocess.Popen(command, env=owner.environment, stdout=subprocess.DEVNULL) for _ in range(3)]
        while any(it.poll() is None for it in commands):
            till.new_address()
        assert [it.returncode for it in commands] == [0] * 3
    shop.program.kill()
    shop.program.start()
    assert "restored" not in till.payout_queue()


def test_a_new_container_on_the_same_volume_has_no_copy(owner: Owner) -> None:
    owner.require_mount("--bind lower")
    owner.script("mkdir first second; mount --bind lower first; create first", *NAMESPACE)
    assert owner.script("mount --bind lower second; is_copy second; use second; is_copy lower", *NAMESPACE) == [False, False]


@pytest.mark.parametrize("made_in", ["lower", "root"])
def test_overlayfs_makes_no_copy_and_hides_none(owner: Owner, made_in: str) -> None:
    options = "-t overlay overlay -o lowerdir=lower,upperdir=upper,workdir=work"
    owner.require_mount(options)
    mount = f"mount {options} root; "
    first = f"create lower/live; {mount}" if made_in == "lower" else f"{mount} create root/live;"
    assert owner.script(first + "is_copy root/live; use root/live; cp -a root/live saved", *NAMESPACE) == [False]
    script = "is_copy root/live; use root/live; cp -a root/live root/new; is_copy root/new; cp -a saved/. root/live; is_copy root/live"
    assert owner.script(mount + script, *NAMESPACE) == [False, True, True]


def test_a_file_system_without_birth_times_makes_no_copy_and_hides_none(owner: Owner) -> None:
    owner.require_mount("-t ramfs ramfs")
    script = """mount -t ramfs ramfs root; cd root; [ "$(stat -c %W .)" = 0 ]
        create live; is_copy live; mv live moved; use moved; is_copy moved
        cp -a moved saved; cp -a moved new; is_copy new; use moved; cp -a saved/. moved; is_copy moved"""
    assert owner.script(script, *NAMESPACE) == [False, False, True, True]


def test_a_directory_of_0_9_0_is_taken_as_it_is_once(owner: Owner) -> None:
    released.unpack("0.9.0", "pow", owner.folder)
    owner.environment["SYNOD_WALLET"] = "alice"
    script = """cp -a pow-wallets live; is_copy live; use live; is_copy live
        cp -a live new; is_copy new; cp -a pow-wallets/. live; is_copy live"""
    assert owner.script(script) == [False, False, True, True]


def test_a_database_of_0_9_0_that_is_put_back_right_after_the_upgrade_is_a_copy(owner: Owner) -> None:
    released.unpack("0.9.0", "pow", owner.folder)
    owner.environment["SYNOD_WALLET"] = "alice"
    assert owner.script("cp -a pow-wallets live; is_copy live; cp pow-wallets/alice.sqlite live; is_copy live") == [False, True]


def test_a_database_of_0_9_0_is_refused_beside_the_first_wal_after_the_upgrade(owner: Owner, network: Network) -> None:
    released.unpack("0.9.0", "pow", owner.folder)
    shop = Shop(network, owner.folder)
    shutil.copytree(owner.folder / "pow-wallets", shop.files)
    try:
        shop.program.start()
        Wallet(shop.program.url, (shop.program.data / "wallet.token").read_text().strip(), "alice").payout_queue()
    finally:
        shop.program.kill()
    shutil.copy(owner.folder / "pow-wallets/alice.sqlite", shop.files)
    done = owner.execute([owner.environment["WALLET"], "--dir", "wallets", "-w", "alice", "--offline", "balance"])
    assert done.returncode == 10 and "alice.sqlite-wal belongs to another version" in done.stderr


def test_the_first_start_of_the_service_marks_the_wallets_of_0_9_0_that_it_does_not_open(owner: Owner, network: Network) -> None:
    released.unpack("0.9.0", "pow", owner.folder)
    shop = Shop(network, owner.folder)
    (owner.folder / "pow-wallets").rename(shop.files)
    try:
        shop.program.start()
        wait_for("the service to look at the wallet", (shop.files / "tap.sqlite-mark").exists)
    finally:
        shop.program.kill()
    owner.environment["SYNOD_WALLET"] = "tap"
    assert owner.script("cp -a wallets new; is_copy new; is_copy wallets") == [True, False]


def test_a_backup_file_of_0_9_0_is_a_copy(owner: Owner) -> None:
    released.unpack("0.9.0", "features", owner.folder)
    (owner.folder / "password").write_text(released.PASSWORD)
    assert owner.script("wallet new --offline restore files/ana.backup >&2; is_copy new") == [True]


def pays(project: Network, key: str) -> bool:
    """Returns whether the wallet `shop` is no copy, after paying with it if so."""
    wallet = project.wallet("shop")
    is_original = "restored" not in wallet.payout_queue()
    return is_original and bool(wallet.pay(SOMEBODY, 10_000, idempotency_key=key))


def test_wallets_that_go_back_with_their_chain_are_no_copies(tmp_path: Path) -> None:
    first, second, third = (tmp_path / name for name in ("first", "second", "third"))
    with Network.up(first, *PROJECT) as project:
        project.save_snapshot("start")
        for _ in range(2):
            assert pays(project, "reverted")
            project.revert("start")
        assert pays(project, "first")
    for target in second, third:
        shutil.copytree(first, target, symlinks=True)
    with Network.up(second, *PROJECT) as project:
        assert pays(project, "second")

    # The command line opens a copy before its network does.
    command = [program("synod"), "wallet", "-w", "shop", "--offline", "payout", "queue", "--json"]
    variables = {"SYNOD_DATA": str(third / "data"), "HOME": str(tmp_path)}
    queue = subprocess.run(command, env=variables, capture_output=True, timeout=PATIENCE_S, check=True)
    assert "restored" not in json.loads(queue.stdout)["data"]

    shutil.copytree(first, second, dirs_exist_ok=True)
    with Network.up(second, *PROJECT) as project:
        assert pays(project, "in place")
    shutil.copytree(first / "data/wallet", second / "data/wallet", dirs_exist_ok=True)
    with Network.up(second, *PROJECT) as project:
        assert not pays(project, "without the chain")
