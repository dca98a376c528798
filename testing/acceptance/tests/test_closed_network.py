"""A founded network with members admits only them and the listed followers, and no foreign web origin."""

import concurrent.futures
import http.client
import os
import pathlib

import pytest
from founders import Founder, each
from network import PATIENCE_S, SOMEBODY, get, post, wait_for
from test_failover import site  # noqa: F401
from test_replace_machine import extended, run

EARLIER = os.environ.get("SYNOD_EARLIER_BIN")
ENGINES = ["raft", *(pytest.param(it, marks=extended) for it in ("bft", "paxos"))]
FOREIGN = "https://news.example"


class Consortium:
    def __init__(self, folder, stack, engine, *options):
        self.folder, self.stack, self.spec = folder, stack, folder / "network.toml"
        self.members = [self.machine(f"founder-{it}") for it in range(4 if engine == "bft" else 3)]
        keys = each("--member", [it.new_member_key() for it in self.members])
        terms = ["--engine", engine, "--block-time", "1s", "--fee-address", SOMEBODY, *keys, *options]
        run("synod-node", "create-network", "--data", self.members[0].data, *terms, self.spec)

    def machine(self, name):
        machine = Founder(self.folder / name)
        self.stack.callback(machine.kill)
        return machine

    def start(self, machine, *options, peers=None):
        machine.options = each("--peer", [it.url for it in peers or self.members if it is not machine])
        machine.start(self.spec, *options)

    def start_members(self):
        for member in self.members:
            self.start(member)
        grow(self.members)

    def close_spec(self):
        closed = self.folder / "closed.toml"
        closed.write_text("closed = true\n" + self.spec.read_text())
        self.spec = closed

    def vote(self, voters, change):
        before = voters[0].get("/v1/members").json["changes"]
        for voter in voters:
            response = voter.post("/v1/members/changes", change)
            assert response.status == 200 or voter.get("/v1/members").json["changes"] > before, response.text
        wait_for("the change", lambda: all(it.get("/v1/members").json["changes"] > before for it in voters))


def grow(nodes, blocks=2):
    goal = max(143, *(it.chain()["height"] for it in nodes)) + blocks
    wait_for(f"height {goal}", lambda: min(it.chain()["height"] for it in nodes) >= goal)


def list_follower(key, nodes):
    for node in nodes:
        with (node.data / "followers").open("a") as file:
            file.write(f"{key}\n")


def assert_is_cut_off(node, members):
    wait_for("the end of its connections", lambda: node.get("/v1/peers/connections").json["items"] == [])
    grow(members, 1)
    height = node.chain()["height"]
    grow(members, 3)
    assert node.chain()["height"] == height


def websocket_status(url, origin):
    connection = http.client.HTTPConnection(url.removeprefix("http://"), timeout=PATIENCE_S)
    headers = {"Connection": "Upgrade", "Upgrade": "websocket", "Sec-WebSocket-Version": "13", "Sec-WebSocket-Key": "A" * 22 + "=="}
    try:
        connection.request("GET", "/api/v1/ws", headers=headers | {"Origin": origin})
        return connection.getresponse().status
    finally:
        connection.close()


def what_a_page_may_do(origin, node, explorer):
    """Returns whether it may read the node and the explorer, post to each, and open a WebSocket."""
    headers = {"Origin": origin}
    reads = [get(url, headers=headers) for url in (f"{node.url}/v1/chain", f"{explorer.url}/api/address/{SOMEBODY}")]
    posts = [post(url, "00", headers=headers) for url in (f"{node.url}/v1/transactions", f"{explorer.url}/api/tx")]
    may_read = [it.headers.get("Access-Control-Allow-Origin") in ("*", origin) for it in reads]
    return [*may_read, *(it.status != 403 for it in posts), websocket_status(explorer.url, origin) == 101]


def page_may_read_rest(site, node):  # noqa: F811
    rpc = site.start("rpc", "--rest", f"--node={node.url}")
    rpc.wait_ready()
    return "Access-Control-Allow-Origin" in get(f"{rpc.url}/rest/chaininfo.json", headers={"Origin": FOREIGN}).headers


def test_a_new_network_admits_only_members_and_listed_followers(site, tmp_path):  # noqa: F811
    network, application = Consortium(tmp_path, site.stack, "raft"), "http://localhost:5173"
    network.start_members()
    first, follower = network.members[0], network.machine("follower")
    network.start(follower, "--allowed-origin", application, peers=[first])
    grow(network.members)
    assert follower.chain()["height"] == 0
    assert "`synod-node member` prints the key" in follower.get("/v1/peers").json["peers"][0]["last_error"]

    # As Windows PowerShell writes it.
    (first.data / "followers").write_text(f"{follower.new_member_key()}\r\n", encoding="utf-16")
    grow([first, follower])
    explorer = site.start("explorer", "--esplora-listen=127.0.0.1:0", f"--node={follower.url}", f"--allowed-origin={application}")
    explorer.wait_ready()
    assert what_a_page_may_do(FOREIGN, follower, explorer) == [False] * 5
    assert what_a_page_may_do(application, follower, explorer) == [True] * 5
    assert websocket_status(explorer.url, explorer.url) == 101
    assert not page_may_read_rest(site, follower)

    (first.data / "followers").write_text("")
    assert_is_cut_off(follower, network.members)


@pytest.mark.parametrize("engine", ENGINES)
def test_a_member_that_slept_through_the_replacement_of_all_others_catches_up(site, tmp_path, engine):  # noqa: F811
    network = Consortium(tmp_path, site.stack, engine)
    network.start_members()
    sleeper, *awake = network.members
    sleeper.kill()
    founders = list(awake)
    for number, old in enumerate(founders):
        new = network.machine(f"new-{number}")
        list_follower(new.new_member_key(), awake)
        network.start(new, peers=awake)
        for member in awake:
            assert member.post("/v1/peers", {"url": new.url}).status < 300
        grow([*awake, new])
        network.vote(awake, {"joins": new.key, "leaves": old.key})
        awake = [it for it in awake if it is not old] + [new]
    assert_is_cut_off(founders[-1], awake)
    for founder in founders:
        founder.kill()

    network.start(sleeper, peers=awake)
    grow([sleeper, *awake])
    # Its key is still in the `followers` of those that joined before it.
    *others, last = awake
    network.vote([sleeper, *others], {"leaves": last.key})
    assert_is_cut_off(last, [sleeper, *others])


def last_change(node):
    return node.get("/v1/members/history").json["items"][-1]["height"]


@pytest.mark.parametrize("engine", ENGINES)
def test_a_removed_member_gets_no_later_block_while_it_is_still_connected(site, tmp_path, engine):  # noqa: F811
    network = Consortium(tmp_path, site.stack, engine)
    network.start_members()
    # The election after a leader's removal would outlast its connections.
    leader = network.members[0].get("/v1/members").json["leader"]
    *others, removed = sorted(network.members, key=lambda it: it.key != leader)
    network.vote(others, {"leaves": removed.key})
    removal = last_change(others[0])
    with concurrent.futures.ThreadPoolExecutor() as pool:
        assert {it.status for it in pool.map(lambda it: it.mine(3), others)} == {200}
    assert_is_cut_off(removed, others)
    assert removed.chain()["height"] <= removal

    network.vote(others, {"joins": removed.key})
    grow(network.members)


@pytest.mark.parametrize("is_founder", [True, False], ids=["founder", "joined-meanwhile"])
def test_a_follower_that_slept_through_a_removal_passes_no_later_block_on(site, tmp_path, is_founder):  # noqa: F811
    network = Consortium(tmp_path, site.stack, "raft")
    network.start_members()
    auditor, removed = network.machine("auditor"), network.members[2] if is_founder else network.machine("new")
    others = [it for it in network.members if it is not removed]
    list_follower(removed.new_member_key(), [*network.members])
    list_follower(auditor.new_member_key(), [*others, removed])
    list_follower(removed.key, [auditor])
    network.start(removed, peers=[*others, auditor])
    network.start(auditor, peers=[*others, removed])
    grow([*others, removed, auditor])

    auditor.stop_node()
    if not is_founder:
        network.vote(others, {"joins": removed.key})
    network.vote(others, {"leaves": removed.key})
    removal = last_change(others[0])
    assert_is_cut_off(removed, others)
    network.start(auditor, peers=[*others, removed])
    grow([*others, auditor])
    assert_is_cut_off(removed, [*others, auditor])
    assert removed.chain()["height"] <= removal


def test_a_node_stays_closed_until_its_spec_says_otherwise(site, tmp_path):  # noqa: F811
    network = Consortium(tmp_path, site.stack, "raft")
    member, outsider = network.members[0], network.machine("outsider")
    silent, opened = tmp_path / "silent.toml", tmp_path / "opened.toml"
    silent.write_text(network.spec.read_text().replace("closed = true\n", ""))
    opened.write_text(network.spec.read_text().replace("closed = true", "closed = false"))

    def is_closed_and_warns():
        codes = [it["code"] for it in member.chain().get("coded_warnings", [])]
        return member.get("/v1/chain/parameters").json.get("is_closed", False), "stays_closed" in codes

    # Each of these stores the spec that it is given.
    run("synod-node", "export", "--data", member.data, "--network", silent, tmp_path / "blocks.dat")
    for options in [], ["--reindex"], []:
        member.start(silent, *options)
        assert is_closed_and_warns() == (True, True)
    wait_for("the warning", lambda: "stays closed" in (member.folder / "node.log").read_text())
    outsider.start(silent, "--peer", member.url)
    wait_for("the refusal", lambda: outsider.get("/v1/peers").json["peers"][0]["last_error"])
    assert outsider.chain()["height"] == 0

    member.start(network.spec)
    assert is_closed_and_warns() == (True, False)
    for spec in opened, silent:
        member.start(spec)
        assert is_closed_and_warns() == (False, False)
    wait_for("the ledger", lambda: outsider.chain()["height"] > 0)


def test_a_public_network_is_open_and_closes_one_node_at_a_time(site, tmp_path):  # noqa: F811
    network = Consortium(tmp_path, site.stack, "raft", "--public")
    network.start_members()
    (first, second, third), outsider = network.members, network.machine("outsider")
    network.start(outsider)
    grow([first, outsider])
    explorer, chain_id = site.explorer(first), first.chain()["chain_id"]
    assert what_a_page_may_do(FOREIGN, first, explorer) == [True] * 5
    assert page_may_read_rest(site, first)

    network.close_spec()
    for member, other in (first, second), (second, third), (third, first):
        member.stop_node()
        grow([it for it in network.members if it is not member], 1)
        network.start(member, peers=[*network.members, outsider])
        grow([member, other], 1)
    assert_is_cut_off(outsider, network.members)
    assert what_a_page_may_do(FOREIGN, first, explorer) == [False] * 5
    assert first.chain()["chain_id"] == chain_id

    # A member that is down does not reopen the others.
    third.stop_node()
    network.start(first, peers=[second, outsider])
    assert_is_cut_off(outsider, [first, second])


@pytest.mark.skipif(not EARLIER, reason="SYNOD_EARLIER_BIN is not set")
@pytest.mark.parametrize("engine", ["raft", "bft", "paxos"])
def test_a_network_keeps_its_quorum_while_each_node_is_upgraded_and_closed(site, tmp_path, engine):  # noqa: F811
    earlier = pathlib.Path(EARLIER) / "synod-node"
    with pytest.MonkeyPatch.context() as patch:
        for module in "founders", "test_replace_machine":
            patch.setattr(f"{module}.program", lambda _: earlier)
        network = Consortium(tmp_path, site.stack, engine, "--public")
        network.start_members()
        outsider = network.machine("outsider")
        network.start(outsider)
    grow([*network.members, outsider])
    network.close_spec()
    for member in network.members:
        member.stop_node()
        grow([it for it in network.members if it is not member])
        network.start(member, peers=[*network.members, outsider])
        grow(network.members)
    assert_is_cut_off(outsider, network.members)
