"""Any order of stops and starts ends in a working network: real services on a clock that the test moves.

SYNOD_RESTART_SEEDS is the number of random plans for each engine, and SYNOD_RESTART_FIRST_SEED the first seed.
"""

import contextlib
import os
import random
import re
import shutil
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor

import pytest
from network import PATIENCE_S, SOMEBODY, Network, Node, bearer, get, program, request, wait_for

STAKED = ("pos", "dpos")
FIRST_SEED = int(os.environ.get("SYNOD_RESTART_FIRST_SEED", "1"))
SEEDS = range(FIRST_SEED, FIRST_SEED + int(os.environ.get("SYNOD_RESTART_SEEDS", "1")))
FOUNDERS = (0, 1, 2, 3)
# With stake, this node is on a side of its own, because validators then keep to their own nodes.
SPARE = 4
EPOCH, SLOT_S, COIN = 4, 2, 100_000_000
# How many slots a healed network gets.
MAX_SLOTS = 120


def call(service, path, body=None, method="POST", timeout=PATIENCE_S):
    return request(method, service["url"] + path, body, bearer(service["token"]), timeout)


def allow(seconds, condition):
    """Gives the services time for something that a fault may prevent."""
    deadline, pause = time.monotonic() + seconds, 0.01
    while not condition() and time.monotonic() < deadline:
        time.sleep(pause)
        pause = min(2 * pause, 0.2)


class Cluster:
    """Four nodes, each with its own validator or member key. The public methods are the steps of a plan."""

    def __init__(self, folder, engine, *more):
        self.engine, self.data, self.finals = engine, folder / "data", {}
        options = ["--engine", engine, "--mine", "manual", "--seed", "restarts"]
        if engine in STAKED:
            options += ["--nodes", "5", "--validators", "4", "--slot-time", f"{SLOT_S}s", "--wallet", "bob=40btc"]
        else:
            options += ["--nodes", "4"]
        options += {"pos": ["--epoch-slots", str(EPOCH)], "pow": ["--preset", "regtest"]}.get(engine, [])
        self.network = Network(folder, *options, *more)

    def _control(self, method, path, body=None):
        response = call(self.network.endpoints["control"], f"/control/v1/{path}", body, method)
        assert response.status == 200, response.text
        return response.json

    def _read(self, at, path="/v1/chain"):
        return get(self.network.node(at) + path).json

    def _is_connected(self, at, side):
        if self._read(at)["peer_count"] < len(self.running.intersection(side)) - 1:
            return False
        validators = self.network.endpoints.get("validators", [])[at : at + 1]
        return all(get(f"{it['url']}/v1/status").json["node"] == self.network.node(at) for it in validators)

    def _request_all(self, path, body):
        """A node that cannot make the block keeps the request open."""

        def send(at):
            with contextlib.suppress(TimeoutError):
                call(self.network.endpoints["nodes"][at], path, body, timeout=1)

        with ThreadPoolExecutor() as pool:
            list(pool.map(send, self.running))

    def _slot(self, skipped=0):
        if self.engine in STAKED:
            now = self._read(min(self.running), "/dev/v1/time")["unix"]
            self._request_all("/dev/v1/slot", {"unix": now + skipped * SLOT_S})
        elif self.engine == "pow":
            for side in filter(None, map(self.running.intersection, self.sides)):
                call(self.network.endpoints["nodes"][min(side)], "/dev/v1/mine", {"blocks": 1, "payout": SOMEBODY})
        else:
            self._request_all("/dev/v1/decide", {"height": max(self._read(at)["height"] for at in self.running) + 1})
        chains = {}

        def has_one_tip_per_side():
            chains.update({at: self._read(at) for at in self.running})
            return all(len({chains[at]["best_block_hash"] for at in self.running & side}) <= 1 for side in self.sides)

        allow(0.3, has_one_tip_per_side)
        for chain in chains.values():
            if final := chain["finalized"]:
                assert self.finals.setdefault(final["height"], final["hash"]) == final["hash"]

    def begin(self):
        self.running = set(FOUNDERS)
        if self.engine in STAKED:
            self.stop(SPARE)
        self.split(*FOUNDERS)

    def run(self, slots):
        allow(4, lambda: all(self._is_connected(at, side) for side in self.sides for at in self.running & side))
        for _ in range(slots if self.running else 0):
            self._slot()

    def stop(self, *nodes, at_once=False):
        for at in nodes:
            self._control("PUT", f"nodes/node-{at + 1}/state", {"state": "stopped", "at_once": at_once})
            self.running.discard(at)

    def kill(self, *nodes):
        self.stop(*nodes, at_once=True)

    def start(self, *nodes):
        for at in nodes:
            self._control("PUT", f"nodes/node-{at + 1}/state", {"state": "running"})
            self.running.add(at)

    def split(self, *side):
        self.sides = [nodes for nodes in (set(side), set(FOUNDERS) - set(side)) if nodes]
        if len(self.sides) == 1 and self.engine not in STAKED:
            self._control("DELETE", "partition")
        else:
            self._control("PUT", "partition", {"sides": [[f"node-{at + 1}" for at in it] for it in self.sides]})

    def delegate(self, seat):
        """The wallet service may refuse while its node is down or has lost blocks."""
        key = get(f"{self.network.endpoints['validators'][seat]['url']}/v1/status").json["keys"][0]
        body = {"delegate": key["delegate"], "amount_sat": 12 * COIN}
        response = call(self.network.endpoints["wallet"], "/v1/wallets/bob/stake/delegate", body)
        print(response.status, response.text[:200])

    def idle_epoch(self, is_voting):
        """After the votes of an epoch, the next one has no block: all validators are paused, or only its proposer."""
        self.start(*FOUNDERS)
        self.run(1)
        while (page := self._read(0, "/v1/validators"))["slot"] % EPOCH != 2:
            self._slot()
        turn = next(it for it in page.get("turns") or page["schedule"] if it["slot"] == page["slot"] + EPOCH)
        for validator in self.network.endpoints["validators"]:
            if not is_voting or get(f"{validator['url']}/v1/status").json["keys"][0]["delegate"] == turn["delegate"]:
                call(validator, "/v1/stop")
        self._slot(skipped=EPOCH - 1)

    def outage(self, seconds, is_crash=False, meanwhile=lambda: None):
        """Ends the process of all services, and starts it after some time."""
        self.start(min(self.running, default=0))
        clock = self._read(min(self.running), "/dev/v1/time")
        if is_crash:
            self.network.process.kill()
        else:
            assert self.network.stop() == 0
        meanwhile()
        later = clock["unix"] + seconds
        (self.data / "clock").write_text(str(later) if clock["is_fixed"] else f"ahead {max(0, later - int(time.time()))}")
        self.network.start()
        self.begin()

    def suspend(self, seconds):
        """All services stand still, and then find their timers expired."""
        self.network.process.suspend(seconds)

    def back_up(self, *nodes):
        for at in nodes:
            self.stop(at)
            shutil.copytree(self.data / f"nodes/{at + 1}", self.data.parent / f"backups/{at + 1}")
            self.start(at)

    def _recover(self, *options):
        spec, recovered = self.data / "network.toml", self.data.parent / "recovered.toml"
        command = [program("synod-node"), "recover", "--data", self.data / "nodes/1", "--network", spec]
        done = subprocess.run([*command, *options, recovered], capture_output=True, text=True, timeout=PATIENCE_S)
        assert done.returncode == 0, done.stderr
        recovered.replace(spec)

    def amend(self, blocks):
        """The nodes restart with seven seats and the recommended terms, from some blocks above the highest tip."""
        self.start(*FOUNDERS)
        height = max(self._read(at)["height"] for at in FOUNDERS) + blocks
        spec, amended = self.data / "network.toml", self.data.parent / "amended.toml"
        options = ["--network", spec, "--height", str(height), "--terms", "recommended,seats=7,reward_interval_blocks=3"]
        subprocess.run([program("synod-node"), "amend", *options, amended], check=True, timeout=PATIENCE_S)
        self.outage(2, meanwhile=lambda: amended.replace(spec))

    def restore(self):
        """All nodes return to their backups and lose final blocks. Validators keep their slashing protection."""

        def replace():
            for backup in (self.data.parent / "backups").iterdir():
                shutil.rmtree(self.data / "nodes" / backup.name)
                backup.rename(self.data / "nodes" / backup.name)
            if self.engine not in STAKED:
                self._recover("--keep-members")

        self.outage(20, meanwhile=replace)
        height = self._read(0)["height"]
        assert height < max(self.finals)
        self.finals = {at: block for at, block in self.finals.items() if at <= height}

    def follow_doctor(self):
        """Runs until the first validator refuses a duty, and then does what the report says."""
        url = self.network.endpoints["validators"][0]["url"]
        for _ in range(MAX_SLOTS):
            self.run(1)
            if get(f"{url}/v1/status").json["refused"]:
                break
        code, report = doctor("--validator", url)
        option = "--resume-finality" if self.engine == "pos" else "--resume-sealing"
        assert code != 0 and f"recover {option}" in report, report

        def recover():
            if self.engine == "dpos":
                with pytest.raises(AssertionError, match="cannot have passed height"):
                    self._recover(option, "4000000000")
            self._recover(option, *re.findall(r"sealed before, but (\d+) was", report))

        self.outage(20, meanwhile=recover)

    def alone(self, at, slots):
        """One node stops first, starts first, and runs alone until its branch is the longest or the slots are over."""
        others = [other for other in FOUNDERS if other != at]
        self.start(*others)
        self.stop(at)
        fork = self._read(others[0])["height"]
        for _ in range(slots // 4):
            self.run(1)
            if self._settled(self._read(others[0])) > fork:
                break
        height = self._read(others[0])["height"]
        self.stop(*others)
        self.start(at)
        for _ in range(slots):
            if self._read(at)["height"] > height:
                break
            self.run(1)
        self.start(*others)

    def _settled(self, chain):
        return chain["height"] if self.engine == "pow" else (chain["finalized"] or {"height": 0})["height"]

    def _converge(self, urls):
        def chains():
            return (get(f"{url}/v1/chain").json for url in urls)

        def has_one_tip():
            return len({chain["best_block_hash"] for chain in chains()}) == 1

        height = max(chain["height"] for chain in chains())
        self.run(0)
        for _ in range(MAX_SLOTS):
            self._slot()
            if all(self._settled(chain) > height for chain in chains()):
                # A late block can leave two tips of one height, and only the next block decides between them.
                allow(4, has_one_tip)
                if has_one_tip():
                    return
        states = [(it["height"], it["best_block_hash"][:8], self._settled(it), it["initial_sync"], it["warnings"]) for it in chains()]
        pytest.fail(f"no common tip past height {height}; height, tip, final, syncing, warnings: {states}")

    def check(self):
        """All founders make progress, and then a new node does; no final block is lost and no key is accused."""
        self.start(*FOUNDERS)
        self.split(*FOUNDERS)
        urls = [self.network.node(at) for at in FOUNDERS]
        self._converge(urls)
        urls.append(self._control("POST", "nodes")["nodes"][-1]["url"])
        self._converge(urls)
        headers = get(f"{urls[-1]}/v1/chain/headers?from={min(self.finals, default=0)}&limit=1000").json["items"]
        assert self.finals.items() <= {header["height"]: header["hash"] for header in headers}.items()
        if self.engine in STAKED:
            assert [get(f"{url}/v1/evidence").json["evidence"] for url in urls] == [[]] * len(urls)

    def check_proof(self):
        """The explorer's proof for the block before the tip verifies against another node."""
        node = self.network.node(1)
        txid = self._read(0, f"/v1/blocks/at/{self._read(0)['height'] - 1}")["transactions"][0]
        self.network.wait_confirmed(txid)
        proof = get(f"{self.network.pages}/v1/transactions/{txid}/proof").body
        command = [program("synod-node"), "check-payment", "-", "--network", self.data / "network.toml", "--node", node]
        command.append("--require-confirmations=1")
        subprocess.run(command, input=proof, check=True, timeout=PATIENCE_S)


def random_plan(engine, seed):
    draw = random.Random(f"{engine} {seed}")
    is_staked = engine in STAKED
    plan = []
    if is_staked and seed % 2 == 0:
        plan += [("run", 2), ("amend", 3), ("split", 0, 1), ("delegate", 0), ("run", 3 * EPOCH), ("split", *FOUNDERS)]
    for _ in range(4):
        nodes = draw.sample(FOUNDERS, draw.randint(1, 4))
        outage = ("outage", draw.choice([2, 6, 20, 3600, 21 * 86_400]), draw.random() < 0.5)
        faults = [
            [(draw.choice(["stop", "kill"]), *nodes)],
            [("kill", *nodes), ("start", *draw.sample(FOUNDERS, 3))],
            [("split", *nodes), *[("delegate", nodes[0])] * is_staked],
            [outage],
        ]
        if is_staked:
            faults.append([("alone", nodes[0], 100)])
        if engine == "pos":
            faults.append([("idle_epoch", draw.random() < 0.5), outage])
        plan += [("run", draw.randint(1, 3 * EPOCH if is_staked else 2)), *draw.choice(faults)]
    plan.append(("run", draw.randint(0, 2)))
    plan.insert(draw.randint(1, len(plan)), ("suspend", draw.choice([1, 3, 12])))
    return plan


def play(folder, engine, plan, *afterwards):
    # A plan with an amendment begins without the terms that it adopts.
    is_amended = any(step[0] == "amend" for step in plan)
    cluster = Cluster(folder, engine, *["--terms", "none"] * is_amended)
    try:
        for step, *arguments in [("begin",), *plan, ("check",), *afterwards]:
            print(step, *arguments)
            getattr(cluster, step)(*arguments)
    finally:
        cluster.network.process.kill()


@pytest.mark.ci_engines("dpos", "bft")
@pytest.mark.parametrize("engine", ["pow", *STAKED, "bft", "raft", "paxos"])
@pytest.mark.parametrize("seed", SEEDS)
def test_random_stops_and_starts_end_in_a_working_network(tmp_path, engine, seed):
    play(tmp_path, engine, random_plan(engine, seed), ("check_proof",))


@pytest.mark.parametrize("engine", STAKED)
def test_a_node_that_sealed_alone_does_not_halt_the_majority(tmp_path, engine):
    play(tmp_path, engine, [("run", 4), ("alone", 3, 200)])


@pytest.mark.parametrize("is_voting", [False, True])
def test_votes_that_no_block_carries_survive_an_outage(tmp_path, is_voting):
    play(tmp_path, "pos", [("run", 8), ("idle_epoch", is_voting), ("outage", 2)])


def test_resuming_finality_by_a_recovery_accuses_no_key(tmp_path):
    def recover():
        spec, recovered = tmp_path / "data/network.toml", tmp_path / "recovered.toml"
        options = ["--data", tmp_path / "data/nodes/1", "--network", spec, "--resume-finality", recovered]
        subprocess.run([program("synod-node"), "recover", *options], check=True, timeout=PATIENCE_S)
        assert "justified_epoch" in recovered.read_text()
        recovered.replace(spec)

    play(tmp_path, "pos", [("run", 6), ("stop", 1, 2, 3), ("run", 12), ("outage", 60, False, recover)])


@pytest.mark.ci_engines("dpos", "paxos")
@pytest.mark.parametrize("engine", [*STAKED, "bft", "raft", "paxos"])
def test_a_network_continues_after_all_nodes_are_restored_from_backups(tmp_path, engine):
    is_staked = engine in STAKED
    plan = [("run", 2), ("back_up", 2, 3), ("run", 2), ("back_up", 0, 1), ("run", 16 if is_staked else 3), ("restore",)]
    play(tmp_path, engine, plan + [("follow_doctor",)] * is_staked)


@pytest.mark.parametrize("engine", STAKED)
def test_a_node_that_was_down_writes_the_same_snapshot(tmp_path, engine):
    options = ["--epoch-slots", str(EPOCH)] if engine == "pos" else []
    network = Network(tmp_path, "--engine", engine, "--nodes", "2", "--validators", "1", "--mine", "manual", *options)

    def set_state(state):
        assert call(network.endpoints["control"], "/control/v1/nodes/node-2/state", {"state": state}, "PUT").status == 200

    def final(at):
        return get(f"{network.node(at)}/v1/chain").json["finalized"]

    def snapshot(number):
        file = tmp_path / f"{number}.snapshot"
        command = [program("synod-node"), "snapshot", "write", "--data", tmp_path / f"data/nodes/{number}", file]
        return subprocess.check_output(command, text=True, timeout=PATIENCE_S)

    try:
        set_state("stopped")
        network.control.mine(3 * EPOCH)
        set_state("running")
        wait_for("one final block", lambda: final(0) == final(1))
    finally:
        network.stop()
    entry = snapshot(1)
    assert "engine_state" in entry and snapshot(2) == entry


def doctor(*options):
    done = subprocess.run([program("synod"), "doctor", *options], capture_output=True, text=True, timeout=PATIENCE_S)
    return done.returncode, done.stdout + done.stderr


def test_doctor_names_the_cause_and_the_remedy(tmp_path):
    network = Network(tmp_path, "--engine", "pos", "--nodes", "1", "--validators", "1", "--mine", "manual")
    [validator] = network.endpoints["validators"]
    services = ["--node", network.node(), "--validator", validator["url"]]

    try:
        assert doctor(*services)[0] == 0
        call(validator, "/v1/stop")
        code, text = doctor(*services)
        assert code != 0 and "It is paused; resume it" in text
        assert "It is paused; resume it" in doctor("--data", tmp_path / "data")[1]
        wait_for("the metric", lambda: 'validator_phase{phase="paused"} 1' in get(f"{validator['url']}/metrics").text)
    finally:
        network.stop()


def test_doctor_passes_a_node_with_stake_rules_version_1(tmp_path):
    (tmp_path / "old.toml").write_text('base = "sealed"\n[pos]\nrules_version = 1\n')
    node = Node(tmp_path, tmp_path / "old.toml", "--trust-checkpoint", "tip")
    try:
        assert "stake rules version 1" in node.chain()["warnings"][0]
        assert doctor("--node", node.url)[0] == 0
    finally:
        node.stop()


def test_doctor_reports_a_validator_whose_duties_fail_until_one_succeeds(tmp_path):
    network = Network(tmp_path, "--engine", "dpos", "--nodes", "1", "--validators", "1", "--mine", "manual")
    url, unsent = network.endpoints["validators"][0]["url"], tmp_path / "data/validators/1/unsent"
    try:
        shutil.rmtree(unsent, ignore_errors=True)
        unsent.touch()
        with ThreadPoolExecutor() as pool:
            mined = pool.submit(call, network.endpoints["control"], "/control/v1/mine", {"blocks": 1})
            wait_for("the failure", lambda: get(f"{url}/v1/status").json["last_error"])
            code, text = doctor("--validator", url)
            unsent.unlink()
        assert code != 0 and "Its last duty failed: cannot store the block" in text
        assert mined.result().status == 200
        wait_for("a clean report", lambda: doctor("--validator", url)[0] == 0)
    finally:
        network.stop()
