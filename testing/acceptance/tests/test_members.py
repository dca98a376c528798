"""Networks whose known members decide on each block: BFT, Raft and Paxos, as processes of their own."""

import contextlib
import json
import shutil
import signal
import subprocess
import threading
import time

import pytest

from network import PATIENCE_S, Network, Node, bearer, free_port, get, post, program, request, wait_for

SHOP = "bcrt1q6rz28mcfaxtmd6v789l9rrlrusdprr9pz3cppk"
ELSEWHERE = "bcrt1qw508d6qejxtdg4y5r3zarvary0c5xw7kygt080"
BOOTSTRAP_HEIGHT = 143
MEMBERS = {"bft": 4, "raft": 3, "paxos": 3}


def node_program(*arguments, code=0):
    done = subprocess.run(
        [program("synod-node"), "--log", "error", *map(str, arguments)],
        capture_output=True, text=True, timeout=PATIENCE_S,
    )
    assert done.returncode == code, done.stdout + done.stderr
    return done.stdout.strip() or done.stderr.strip()


def chain(url):
    return get(f"{url}/v1/chain").json


class Consortium:
    """Members on machines of their own, here directories and ports."""

    def __init__(self, folder, engine):
        self.folder, count = folder, MEMBERS[engine]
        folders = [folder / str(index) for index in range(count)]
        keys = [node_program("member", "--data", it / "data") for it in folders]
        members = [word for key in keys for word in ("--member", key)]
        self.spec = folder / "consortium.toml"
        node_program(
            "create-network", "--data", folders[0] / "data", "--engine", engine, *members,
            "--fee-address", SHOP, "--block-time", 1, self.spec,
        )
        ports = [free_port() for _ in folders]
        peers = [word for port in ports for word in ("--peer", f"http://127.0.0.1:{port}")]
        self.nodes = [
            Node(it, self.spec, *peers, port=port) for it, port in zip(folders, ports)
        ]

    def heights(self):
        return [it.chain()["height"] for it in self.nodes if it.process.child.poll() is None]

    def grow(self, blocks):
        goal = max(self.heights()) + blocks
        wait_for(f"height {goal}", lambda: min(self.heights()) >= goal)

    def members(self, node):
        return get(f"{node.url}/v1/members").json

    def leader(self):
        """The member that proposes, once all name the same."""

        def named():
            keys = {self.members(it).get("leader") for it in self.nodes}
            return len(keys) == 1 and keys.pop()

        key = wait_for("a leader", named)
        return next(it for it in self.nodes if self.own_key(it) == key)

    def list_follower(self, key):
        for node in self.nodes:
            (node.folder / "data/followers").write_text(key)

    def own_key(self, node):
        return next(it["key"] for it in self.members(node)["members"] if it["is_self"])

    def agree(self):
        """Compares every block that all have."""
        for height in range(BOOTSTRAP_HEIGHT + 1, min(self.heights()) + 1):
            blocks = {get(f"{it.url}/v1/blocks/at/{height}").json["hash"] for it in self.nodes}
            assert len(blocks) == 1, height


@pytest.mark.parametrize("engine", MEMBERS)
def test_members_on_machines_of_their_own_survive_kills(tmp_path, engine):
    network = Consortium(tmp_path, engine)
    network.grow(2)
    for node in network.nodes[:2]:
        node.kill()
        network.grow(1)
        node.start()
    # All at once, as when the power goes.
    for node in network.nodes:
        node.kill()
    for node in network.nodes:
        node.start()
    network.grow(2)
    height = min(network.heights())
    blocks = {get(f"{it.url}/v1/blocks/at/{height}").json["hash"] for it in network.nodes}
    assert len(blocks) == 1
    assert height > BOOTSTRAP_HEIGHT
    for node in network.nodes:
        assert node.stop() == 0


@pytest.mark.parametrize("engine", MEMBERS)
def test_too_few_members_decide_nothing_and_go_on_when_the_others_return(tmp_path, engine):
    network = Consortium(tmp_path, engine)
    network.grow(1)
    # One more than may fail.
    for node in network.nodes[:2]:
        node.kill()
    killed = time.time()
    time.sleep(4)
    # What was decided before may arrive at any time; the time of a block is a second ahead at most.
    for node in network.nodes[2:]:
        assert node.chain()["time"] <= killed + 1
    for node in network.nodes[:2]:
        node.start()
    network.grow(2)
    network.agree()
    for node in network.nodes:
        assert node.stop() == 0


def test_a_member_without_a_quorum_reports_the_halt_until_the_others_return(tmp_path):
    network = Consortium(tmp_path, "raft")
    network.grow(1)
    *others, last = network.nodes
    wait_for("the end of its first sync", lambda: last.chain()["warnings"] == [])
    for node in others:
        node.kill()
    [warning] = wait_for("a warning", lambda: last.chain()["warnings"])
    assert "overdue" in warning and "1 of 3 members are reachable" in warning
    assert "synod_deciding_overdue_seconds 0\n" not in get(f"{last.url}/metrics").text
    for node in others:
        node.start()
    network.grow(1)
    assert last.chain()["warnings"] == []
    for node in network.nodes:
        assert node.stop() == 0


@pytest.mark.parametrize("engine", ["bft", "raft"])
def test_a_change_that_leaves_no_live_quorum_is_refused_unless_forced(tmp_path, engine):
    network = Consortium(tmp_path, engine)
    network.grow(1)
    *live, down = network.nodes
    down.kill()
    absent = {"joins": node_program("member", "--data", tmp_path / "absent")}

    def approve(query):
        return post(f"{live[0].url}/v1/members/changes{query}", absent, headers=bearer(live[0].token))

    refused = approve("")
    assert (refused.status, refused.json["code"]) == (409, "no-live-quorum")
    assert network.members(live[0])["proposed"] == []
    assert approve("?force=true").json["proposed"][0]["joins"] == absent["joins"]
    for node in live:
        assert node.stop() == 0


@contextlib.contextmanager
def slowed_down(node, runs_s=0.1, rests_s=0.4):
    """Lets a process run for a moment, again and again, as on a machine that has far too much to do."""
    child, is_over = node.process.child, threading.Event()

    def rhythm():
        while not is_over.wait(runs_s):
            child.send_signal(signal.SIGSTOP)
            time.sleep(rests_s)
            child.send_signal(signal.SIGCONT)

    thread = threading.Thread(target=rhythm)
    thread.start()
    try:
        yield
    finally:
        is_over.set()
        thread.join()


@pytest.mark.parametrize("engine", MEMBERS)
def test_a_slow_member_holds_nobody_up_and_keeps_up(tmp_path, engine):
    network = Consortium(tmp_path, engine)
    network.grow(1)
    slow = network.leader()
    with slowed_down(slow):
        # All of them, the slow one too.
        network.grow(4)
    network.agree()
    for node in network.nodes:
        assert node.stop() == 0


@pytest.mark.parametrize("engine", MEMBERS)
def test_members_that_propose_at_the_same_time_settle(tmp_path, engine):
    """A leader that stood still wakes up beside the one that took its place, and proposes too."""
    network = Consortium(tmp_path, engine)
    network.grow(1)
    for _ in range(3):
        leader = network.leader()
        key = network.own_key(leader)
        others = [it for it in network.nodes if it is not leader]
        leader.process.child.send_signal(signal.SIGSTOP)
        goal = max(it.chain()["height"] for it in others) + 1
        wait_for("a block without the leader", lambda: min(it.chain()["height"] for it in others) > goal)
        if engine != "bft":
            wait_for("another leader", lambda: network.members(others[0]).get("leader") not in (None, key))
        leader.process.child.send_signal(signal.SIGCONT)
        network.grow(1)
    network.agree()
    for node in network.nodes:
        assert node.stop() == 0


def test_a_member_that_says_two_things_at_once_breaks_nothing(tmp_path):
    """Two processes have the key of one member, and each votes and proposes as it likes."""
    network = Consortium(tmp_path, "bft")
    network.grow(1)
    twin = tmp_path / "twin" / "data"
    twin.mkdir(parents=True, mode=0o700)
    shutil.copy2(tmp_path / "0" / "data" / "member.key", twin)
    peers = [word for it in network.nodes for word in ("--peer", it.url)]
    other = Node(tmp_path / "twin", network.spec, *peers, "--payout", ELSEWHERE)
    honest = network.nodes[1:]

    def contradictions():
        lists = [get(f"{it.url}/v1/members").json["members"] for it in honest]
        return sum(member["contradictions"] for members in lists for member in members)

    wait_for("a contradiction", contradictions)
    network.grow(4)
    for height in range(BOOTSTRAP_HEIGHT + 1, min(network.heights()) + 1):
        blocks = {get(f"{it.url}/v1/blocks/at/{height}").json["hash"] for it in honest}
        assert len(blocks) == 1, height
    for node in [*network.nodes, other]:
        assert node.stop() == 0


def test_a_member_joins_and_another_leaves(tmp_path):
    network = Consortium(tmp_path, "raft")
    network.grow(1)
    key = node_program("member", "--data", tmp_path / "new" / "data")
    network.list_follower(key)
    peers = [word for it in network.nodes for word in ("--peer", it.url)]
    joining = Node(tmp_path / "new", network.spec, *peers)
    leaving = get(f"{network.nodes[0].url}/v1/members").json
    leaving = next(it["key"] for it in leaving["members"] if it["is_self"])
    change = {"joins": key, "leaves": leaving}

    def approve(node):
        return post(f"{node.url}/v1/members/changes", change, headers=bearer(node.token))

    assert approve(joining).json["code"] == "not-a-member"
    first = approve(network.nodes[1])
    assert first.json["proposed"][0]["approvals"], first.text
    time.sleep(1.5)
    assert get(f"{joining.url}/v1/members").json["changes"] == 0
    approve(network.nodes[2])
    wait_for("the change", lambda: get(f"{joining.url}/v1/members").json["changes"] == 1)
    network.nodes[0].kill()
    network.nodes = [*network.nodes[1:], joining]
    network.grow(3)
    for node in network.nodes:
        assert node.stop() == 0


def test_a_repeated_recovery_discards_the_approvals_of_the_former_members(tmp_path):
    network = Consortium(tmp_path, "raft")
    network.grow(1)
    survivor, *lost = network.nodes
    first, second = map(network.own_key, lost)
    for node in lost:
        node.kill()

    def remove(key):
        assert survivor.stop() == 0
        options = ["--data", survivor.folder / "data", "--network", network.spec, "--remove", key]
        node_program("recover", *options, tmp_path / "recovered.toml")
        (tmp_path / "recovered.toml").replace(network.spec)
        survivor.start()

    try:
        # One of two members is no quorum, so this change stays pending.
        remove(first)
        change = {"leaves": second, "joins": node_program("member", "--data", tmp_path / "new")}
        approved = post(f"{survivor.url}/v1/members/changes?force=true", change, headers=bearer(survivor.token))
        assert approved.json["proposed"], approved.text
        height = survivor.chain()["height"]
        remove(second)
        assert network.members(survivor)["proposed"] == []
        wait_for("a block", lambda: survivor.chain()["height"] > height)
    finally:
        survivor.kill()


def test_synod_members_names_a_key_that_the_nodes_lists_lack(tmp_path):
    network = Network(tmp_path, "--engine", "raft")
    try:
        keys = [it["key"] for it in get(f"{network.node()}/v1/members").json["members"]]
        network.stop()
        spec = tmp_path / "data/network.toml"
        spec.write_text(f"members = {json.dumps(keys)}\n{spec.read_text()}")
        network.start()
        key = node_program("member", "--data", tmp_path / "new")
        command = [program("synod"), "members", "add", key, "--force", "--json", "--data", tmp_path / "data"]
        [warning] = json.loads(subprocess.check_output(command, timeout=PATIENCE_S))["warnings"]
        assert key in warning and "`followers`" in warning
    finally:
        network.stop()


@pytest.fixture(scope="module", params=MEMBERS)
def quick(request, tmp_path_factory):
    """A network as `synod up` brings it up, shared by the tests below. They come last, because it runs until the file ends."""
    network = Network(tmp_path_factory.mktemp(request.param), "--engine", request.param)
    network.engine = request.param
    yield network
    assert network.stop() == 0


def test_a_payment_is_final_as_soon_as_it_is_in_a_block(quick):
    node = quick.node()
    before = chain(node)["height"]
    txid = quick.faucet(SHOP, 70_000)
    quick.wait_confirmed(txid)
    after = chain(node)
    assert after["finalized"] == {"height": after["height"], "hash": after["best_block_hash"]}
    # A block comes because of the payment, not for the time that has passed.
    assert after["height"] - before <= 2
    status = get(f"{quick.api}/tx/{txid}/status").json
    assert status["confirmed"]


def test_members_say_who_leads_and_how_far_they_are(quick):
    quick.wait_confirmed(quick.faucet(SHOP, 70_001))
    count = MEMBERS[quick.engine]
    for index in range(count):
        status = get(f"{quick.node(index)}/v1/members").json
        assert len(status["members"]) == count
        assert [it["is_self"] for it in status["members"]].count(True) == 1
        assert status["tolerated"] == 1 and status["tolerates_lies"] == (quick.engine == "bft")

    def hears_all(index):
        get(f"{quick.node(index)}/v1/members")
        metrics = get(f"{quick.node(index)}/metrics").text
        assert f"synod_deciding_members {count}\n" in metrics
        return "synod_deciding_members_silent 0\n" in metrics

    control = quick.endpoints["control"]["url"]
    assert get(f"{control}/control/v1/members").json["engine"] == quick.engine
    wait_for("somebody who hears all members", lambda: any(map(hears_all, range(count))))
    page = get(f"{quick.pages}/members")
    assert page.text.index('id="members"') < page.text.index('id="glance"')
    assert page.status == 200 and status["members"][0]["key"] in page.text and ">node-1<" in page.text
    refused = post(f"{quick.node()}/v1/members/changes", {"joins": "ff" * 32})
    assert refused.status == 401


def test_a_certificate_is_checked_without_any_node(quick, tmp_path):
    quick.wait_confirmed(quick.faucet(SHOP, 70_002))
    node = quick.node()
    spec = quick.folder / "data" / "network.toml"
    block = chain(node)["best_block_hash"]

    def proof():
        answer = get(f"{node}/v1/blocks/{block}/finality").json
        return answer["proof"] and answer

    answer = wait_for("the members' signatures", proof)
    file = tmp_path / "proof.json"
    file.write_text(json.dumps(answer))
    assert "is final" in node_program("check-finality", "--network", spec, file)
    wrong = dict(answer, hash="00" * 32)
    file.write_text(json.dumps(wrong))
    assert "do not lead" in node_program("check-finality", "--network", spec, file, code=1)
    # One byte of a signature.
    changed = answer["proof"][:-2] + ("00" if answer["proof"][-2:] != "00" else "01")
    file.write_text(json.dumps(dict(answer, proof=changed)))
    assert "signature" in node_program("check-finality", "--network", spec, file, code=1)


def test_bitcoins_own_rules_accept_every_block(quick, tmp_path):
    """The preset regtest accepts what Bitcoin Core does, and nothing else."""
    quick.wait_confirmed(quick.faucet(SHOP, 70_003))
    regtest = Node(tmp_path, "regtest")
    height = chain(quick.node())["height"]
    for number in range(1, height + 1):
        name = get(f"{quick.node()}/v1/blocks/at/{number}").json["hash"]
        block = get(f"{quick.node()}/v1/blocks/{name}/raw")
        answer = request(
            "POST", f"{regtest.url}/v1/blocks", block.body,
            {"content-type": "application/octet-stream"},
        )
        assert answer.json["status"] == "active", answer.text
    assert regtest.chain()["best_block_hash"] == get(f"{quick.node()}/v1/blocks/at/{height}").json["hash"]
    assert regtest.stop() == 0
