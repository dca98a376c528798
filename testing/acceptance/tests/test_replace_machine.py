"""The steps of "Replace a machine" on real processes and the real clock, and the other ways in which a validator's key comes back.

SYNOD_RECOVERIES=1 runs all cases; with -s they print the slots that they cost.
"""

import itertools
import json
import os
import re
import shutil
import subprocess
import threading
import time
from http.server import BaseHTTPRequestHandler, HTTPServer

import documented
import pytest
from edited_spec import network_with
from network import PATIENCE_S, SOMEBODY, Network, Node, Process, free_port, get, program, wait_for
from reader import Reader

extended = pytest.mark.skipif("SYNOD_RECOVERIES" not in os.environ, reason="set SYNOD_RECOVERIES=1")
STAKED = ["pos", "dpos"]
GUIDE = [it for name in ["machine-backup", "replace-machine"] for it in documented.typed_in(documented.part(name))]


def run(name, *arguments, code=0):
    done = subprocess.run([program(name), *map(str, arguments)], capture_output=True, text=True, timeout=PATIENCE_S)
    assert done.returncode == code, done.stdout + done.stderr
    return done.stderr if code else done.stdout


def restore(data, node, *arguments, code=0):
    return run("synod-validator", "key", "restore", "--data", data, "--node", node, *arguments, code=code)


class LiveNode(Node):
    """A node that need not be ready, such as one of a halted network."""

    def is_ready(self):
        return super().is_ready() or get(f"{self.url}/v1/chain").status == 200


class Machine:
    """A directory and a shell in which the guide's sections are typed."""

    def __init__(self, folder, peer):
        folder.mkdir()
        self.folder, self.data, self.reader = folder, folder / "validator", Reader(folder)
        self.node = f"http://{self.reader.port('9330')}"
        self.reader.shell.run(f"PEER={peer} PAYOUT={SOMEBODY}")

    def type(self, text):
        code, output = self.reader.type(text)
        assert code == 0, f"{text}\n{output}"
        return output

    def follow(self, *sections):
        blocks = [[it.text for it in GUIDE if it.section == name] for name in sections]
        assert all(blocks), sections
        return "".join(self.type(text) for block in blocks for text in block)

    def kill(self):
        self.type("kill -KILL $(jobs -p); wait")

    def status(self):
        log = (self.folder / "validator.log").read_text()
        assert "Error:" not in log, log
        return get(f"http://{self.reader.port('9334')}/v1/status").json

    def start_validator(self, options=""):
        """Starts it without the wait for doppelgangers."""
        [start] = [it.text for it in GUIDE if it.section == "Start the validator"]
        self.type(start.replace(" run ", f" run --watch-slots 0 {options} "))

    def signatures(self):
        file = self.folder / "signed.json"
        run("synod-validator", "protection", "export", "--data", self.data, file)
        [key] = json.loads(file.read_text())["data"]
        return [
            [{name: int(value) for name, value in it.items() if name != "signing_root"} for it in key[kind] if "signing_root" in it]
            for kind in ("signed_blocks", "signed_votes")
        ]


class Site:
    """The machine that is lost, the one that replaces it, and a peer with the other validators."""

    def __init__(self, folder):
        self.folder, self.spec = folder, folder / "data/network.toml"
        self.peer, self.machines, self.others = None, [], []

    def found(self, engine, validators=4, **spec):
        self.engine, data = engine, self.spec.parent
        if engine == "pow":
            data.mkdir()
            run("synod-node", "create-network", "--engine", "pow", "--block-time", "5s", "--hash-rate", 1000, self.spec)
        else:
            options = ["--engine", engine, "--nodes", "1", "--validators", str(validators), "--slot-time", "1s", "--mine", "manual"]
            # A slow test machine must not get the delegate jailed.
            jail = {"jail_window_slots": 1024, "jail_misses": 1024, **spec}
            network = network_with(self.folder, jail, *options) if engine == "dpos" else Network(self.folder, *options, "--epoch-slots=4")
            assert network.stop() == 0
            shutil.copytree(data / "nodes/1", self.folder / "peer/data")
        self.peer = LiveNode(self.folder / "peer", self.spec)
        self.old, self.new = self.machines = [Machine(self.folder / name, self.peer.url) for name in ("old", "new")]
        shutil.copy(self.spec, self.old.folder)
        self.old.follow("Start the node")
        if engine in STAKED:
            for machine in self.machines:
                shutil.copy(data / "validators/passphrase", machine.folder / "pass")
            for suffix in ("", ".high-water"):
                (data / f"validators/1{suffix}").rename(f"{self.old.data}{suffix}")
            self.old.type("mkdir backup && cp -a validator validator.high-water backup")
            self.old.start_validator()
            self.start_others()
            self.wait_until_signing(self.old)
        return self.old, self.new

    def start_others(self):
        for data in self.folder.glob("data/validators/[0-9]"):
            command = [program("synod-validator"), "run", "--data", data, "--listen", f"127.0.0.1:{free_port()}", "--watch-slots", "0"]
            command += ["--node", self.peer.url, "--node-token-file", self.folder / "peer/data/token", "--payout", SOMEBODY]
            self.others.append(Process([*command, "--passphrase-file", data.parent / "passphrase"], f"{data}.log"))

    def stop_others(self):
        while self.others:
            self.others.pop().stop()

    def close(self):
        self.stop_others()
        for machine in self.machines:
            machine.reader.close()
        if self.peer:
            self.peer.stop()

    def slot(self):
        return get(f"{self.peer.url}/v1/validators").json["slot"]

    def wait_until_signing(self, machine):
        wait_for("a seal and a vote", lambda: machine.status()["sealed"] and (self.engine == "dpos" or machine.status()["voted"]))

    def advance(self):
        """Waits for a new block, which with stake is final."""
        height = self.peer.chain()["height"]
        wait_for(f"a block above {height}", lambda: (self.peer.chain()["finalized"] or self.peer.chain())["height"] > height)

    def back_up(self):
        self.old.follow("What to back up")
        if self.engine in STAKED:
            self.old.follow("A validator's keys")
        self.old.type("mv backup ../new")

    def restore_node(self, source="backup"):
        if source == "snapshot":
            self.new.type("synod-node backup --data ../peer/data ../copy")
            self.new.type("synod-node snapshot write --data ../copy coins.snapshot > trusted.toml")
        self.new.follow(f"Node from a {source}", "Start the node")

    def check_no_offense(self):
        """Compares all signatures of the two machines, whether or not a node has seen them."""
        assert get(f"{self.peer.url}/v1/evidence").json["evidence"] == []
        self.new.kill()
        (old_seals, old_votes), (new_seals, new_votes) = self.old.signatures(), self.new.signatures()
        assert old_seals and new_seals and (self.engine == "dpos" or old_votes and new_votes)
        for old, new in itertools.product(old_seals, new_seals):
            assert old["slot"] < new["slot"]
            if self.engine == "dpos":
                assert max(old["height"], old["previously_sealed"]) <= new["previously_sealed"]
                assert (old["prevoted"], old["height"]) < (new["prevoted"], new["height"])
        for old, new in itertools.product(old_votes, new_votes):
            assert old["source_epoch"] <= new["source_epoch"] and old["target_epoch"] < new["target_epoch"]


@pytest.fixture
def site(tmp_path):
    site = Site(tmp_path)
    yield site
    site.close()


@pytest.mark.parametrize("source", ["backup", "snapshot"])
def test_a_miner_replaces_its_machine(site, source):
    old, new = site.found("pow")
    old.follow("2. A miner")
    site.advance()
    site.back_up()
    site.advance()
    old.kill()
    site.restore_node(source)
    before = site.peer.chain()
    new.follow("2. A miner")
    site.advance()
    assert get(f"{site.peer.url}/v1/blocks/at/{before['height']}").json["hash"] == before["best_block_hash"]


@pytest.mark.parametrize("engine", [pytest.param("pos", marks=extended), "dpos"])
@pytest.mark.parametrize("source", [pytest.param("backup", marks=extended), "snapshot"])
def test_a_validator_replaces_its_machine(site, engine, source):
    old, new = site.found(engine)
    if source == "snapshot":
        old.type("rm -r backup")
    site.back_up()
    site.advance()
    old.kill()
    lost = site.slot()
    site.restore_node(source)
    synced = site.slot()
    new.follow("Validator from a backup" if source == "backup" else "Validator from its key files", "Start the validator")
    restored = site.slot()
    wait_for("the end of the watch", lambda: new.status()["phase"] == "active")
    print(f"\n{engine}, {source}: slots for the node {synced - lost}, the restore {restored - synced}, the start {site.slot() - restored}")
    # Finality now needs the restored key.
    site.others.pop().stop()
    site.advance()
    site.wait_until_signing(new)
    assert new.status()["refused"] == 0
    site.check_no_offense()


@extended
@pytest.mark.parametrize("engine", STAKED)
@pytest.mark.parametrize("way", ["restore", "import"])
def test_a_key_contradicts_no_signature_that_only_its_old_machine_had(site, engine, way):
    old, new = site.found(engine)
    site.back_up()
    site.stop_others()
    site.peer.stop()
    sealed = old.status()["sealed"]
    wait_for("a branch of its own", lambda: old.status()["sealed"] >= sealed + 3)
    old.kill()
    site.peer.start()
    site.start_others()
    site.restore_node()
    if way == "restore":
        new.follow("Validator from its key files")
    else:
        old.type("synod-validator protection export --data validator ../new/moved.json")
        new.type("synod-validator protection import --data validator moved.json && cp -a ../old/validator/keys validator")
        site.advance()
    new.start_validator()
    site.wait_until_signing(new)
    site.check_no_offense()


@extended
@pytest.mark.parametrize("engine", STAKED)
@pytest.mark.parametrize("validators", [1, 2, 4])
def test_a_key_that_finality_needs_returns_by_a_recovery(site, engine, validators):
    old, new = site.found(engine, validators)
    site.back_up()
    old.kill()
    if validators == 4:
        site.stop_others()
        shutil.rmtree(site.folder / "data/validators/4")
        site.start_others()
    site.restore_node()
    keys = new.folder.glob("backup/validator/keys/*.key")
    assert "--before-recovery" in run("synod-validator", "key", "restore", "--data", new.data, "--node", new.node, *keys, code=1)
    assert not (new.data / "keys").exists()
    advice = re.search("`synod-node recover (.*)`", new.follow("If finality needs the key"))[1]
    if engine == "pos":
        new.start_validator()
        wait_for("a block", lambda: new.status()["sealed"])
        new.type("kill $! && wait $!")
    site.stop_others()
    wait_for("one tip", lambda: get(f"{new.node}/v1/chain").json["best_block_hash"] == site.peer.chain()["best_block_hash"])
    new.kill()
    site.peer.stop()
    new.type(f"synod-node recover --data node --network network.toml {advice} resumed.toml && mv resumed.toml network.toml")
    shutil.copy(new.folder / "network.toml", site.spec)
    site.peer.start()
    assert ("signed_height" in get(f"{site.peer.url}/v1/chain/parameters").json) == (engine == "dpos")
    new.follow("Start the node")
    new.start_validator()
    site.start_others()
    site.advance()
    site.check_no_offense()


@extended
def test_a_restore_fails_while_the_old_machine_signs(site):
    old, new = site.found("dpos")
    site.others.pop().stop()
    refusal = run("synod-validator", "key", "restore", "--data", new.data, "--node", site.peer.url, *old.data.glob("keys/*"), code=1)
    assert "another validator runs with the same key" in refusal


@pytest.mark.parametrize("engine", [pytest.param("pos", marks=extended), "dpos"])
@pytest.mark.parametrize("files", ["validator", pytest.param("validator*", marks=extended)])
def test_the_dangerous_option_continues_from_a_backup(site, engine, files):
    old, new = site.found(engine, validators=1)
    site.back_up()
    old.kill()
    site.restore_node()
    new.type(f"cp -a backup/{files} .")
    new.start_validator("--dangerously-accept-protection-loss")
    site.wait_until_signing(new)


def test_any_backup_is_restored_and_the_high_water_check_stays(site):
    old, new = site.found("dpos", validators=1)
    old.kill()
    last_slot = old.signatures()[0][-1]["slot"]
    show = ["synod-validator", "protection", "show", "--data", new.data]
    for damage, advice in [
        ("rm validator.high-water", "key restore"),
        ("rm validator/protection.sqlite*", "key restore"),
        ("rm validator.high-water validator/protection.sqlite*", "no slashing protection"),
        ("rm validator.high-water validator/protection.sqlite*; mv validator/keys validator/founder-keys", "key restore"),
        (r"printf '\377' > validator.high-water", "key restore"),
        ("sed -i s/prevoted_height/prevoted_heighu/g validator/protection.sqlite", "key restore"),
        ("rm -f validator/*-wal; truncate -s 5000 validator/protection.sqlite", "malformed"),
        ("rm -f validator.high-water validator/*-wal; seq 9999 > validator/protection.sqlite", "key restore"),
    ]:
        new.type(f"rm -rf validator*; cp -a ../old/backup/validator* . && {damage}")
        assert advice in run(*show, code=1), damage
        run("synod-validator", "key", "restore", "--before-recovery", "--data", new.data, "--node", site.peer.url)
        assert int(re.search(r"last slot (\d+)", run(*show))[1]) > last_slot, damage
        assert [file.parent.name for file in new.data.glob("*/*.key")] == ["keys"]
    new.type("rm -r validator && cp -a ../old/backup/validator .")
    assert "older copy" in run(*show, code=1)


@pytest.fixture(scope="module")
def halted(tmp_path_factory):
    """A network whose only delegate is lost."""
    site = Site(tmp_path_factory.mktemp("halted"))
    try:
        site.found("dpos", validators=1)
        site.old.kill()
        yield site
    finally:
        site.close()


@pytest.fixture
def backup(halted, tmp_path):
    """An outdated data directory with its high-water file."""
    return shutil.copytree(halted.old.folder / "backup", tmp_path / "backup") / "validator"


def test_an_incomplete_restore_blocks_the_directory(halted, backup):
    export = ["protection", "export", backup.parent / "signed.json"]
    serve = ["--listen", f"127.0.0.1:{free_port()}"]
    start = ["run", *serve, "--node", halted.peer.url]
    assert "--before-recovery" in restore(backup, halted.peer.url, code=1)
    (backup / "keys").rename(backup / "founder-keys")
    for command in [export, start, [*start, "--dangerously-accept-protection-loss"], ["signer", *serve], ["key", "activate"]]:
        assert "has not completed" in run("synod-validator", *command, "--data", backup, code=1)
    restore(backup, halted.peer.url, "--before-recovery")
    run("synod-validator", *export, "--data", backup)


def test_a_restore_begun_by_mistake_is_withdrawn(halted, backup):
    show = ["synod-validator", "protection", "show", "--data", backup]
    before = run(*show)
    restore(backup, halted.peer.url, backup / "missing.key", code=1)
    os.remove(re.search("delete (.*) instead", run(*show, code=1))[1])
    assert run(*show) == before


CLOCK_WARNING = {"code": "clock", "message": "This computer's date and time are off; synchronize the clocks"}


@pytest.mark.parametrize("change", [{"time": 2**32 - 1}, {"coded_warnings": [CLOCK_WARNING]}])
def test_a_restore_refuses_a_slow_clock(halted, backup, change):
    class SlowNode(BaseHTTPRequestHandler):
        def do_GET(self):
            body = get(halted.peer.url + self.path).json | (change if self.path == "/v1/chain" else {})
            self.send_response(200)
            self.send_header("Content-Type", "application/json")
            self.end_headers()
            self.wfile.write(json.dumps(body).encode())

    with HTTPServer(("127.0.0.1", 0), SlowNode) as server:
        threading.Thread(target=server.serve_forever).start()
        try:
            assert "synchronize the clocks" in restore(backup, f"http://127.0.0.1:{server.server_port}", "--before-recovery", code=1)
        finally:
            server.shutdown()


def test_a_restore_binds_no_directory_to_a_foreign_chain(halted, tmp_path):
    run("synod-validator", "key", "new", "--founder", "--data", tmp_path / "other", "--passphrase-file", halted.old.folder / "pass")
    refusal = restore(tmp_path / "new", halted.peer.url, "--before-recovery", *tmp_path.glob("other/*/*.key"), code=1)
    assert halted.peer.chain()["chain_id"] in refusal and "is unregistered" in refusal
    assert not (tmp_path / "new/protection.sqlite").exists() and not (tmp_path / "new.high-water").exists()


def test_a_restore_replaces_a_truncated_key_file(halted, backup):
    [good], [file] = halted.old.data.glob("keys/*"), backup.glob("keys/*")
    os.truncate(file, 50)
    assert str(file) in restore(backup, halted.peer.url, code=1)
    for length in (50, good.stat().st_size - 1):
        os.truncate(file, length)
        restore(backup, halted.peer.url, "--before-recovery", good)
        assert file.read_bytes() == good.read_bytes()


@extended
def test_a_delegate_is_restored_after_many_empty_slots(site):
    old, new = site.found("dpos", time=int(time.time()) - 5000, unbonding_blocks=10000)
    site.back_up()
    old.kill()
    site.restore_node()
    new.follow("If finality needs the key")
    for file in re.search("delete (.*) and (.*), and repeat", restore(new.data, new.node, code=1)).groups():
        os.remove(file)
    advice = restore(new.data, new.node)
    assert "Bond a new key now" in advice
    notice = "votes only " + re.search(r"above height \d+", advice)[0]
    new.start_validator()
    wait_for("the notice", lambda: notice in (new.status().get("last_error") or ""))
    assert notice in new.reader.type("synod doctor --validator http://127.0.0.1:9334")[1]
    new.type("curl -fs 127.0.0.1:9334/health/ready && kill $! && wait $!")
    assert notice in (new.folder / "validator.log").read_text()

    # A second delegate is lost, and the removal covers both keys.
    site.stop_others()
    wait_for("one tip", lambda: get(f"{new.node}/v1/chain").json["best_block_hash"] == site.peer.chain()["best_block_hash"])
    new.kill()
    site.peer.stop()
    lost = (site.folder / "data/validators/4").rename(site.folder / "lost")
    removals = " ".join("--remove " + run("synod-validator", "key", "list", "--data", data).split()[2] for data in (lost, new.data))
    new.type(f"synod-node recover --data node --network network.toml {removals} removed.toml && cp removed.toml {site.spec}")
    site.peer.start()
    site.start_others()
    site.advance()
