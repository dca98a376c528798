"""The Helm chart renders for each engine, and refuses mistakes with a reason. test_kubernetes.py runs it."""

import re
import subprocess

import pytest
import yaml

from cluster import CHART, PATH, require
from network import SOMEBODY
from programs import has_option

PARTS = {
    "pow": f"miner.enabled=true,payout={SOMEBODY}",
    "pos": f"validators.count=4,payout={SOMEBODY}",
    "dpos": f"validators.count=4,payout={SOMEBODY},explorers.replicas=3,explorers.postgresql=true",
    "bft": "nodes.count=4,nodes.tlsSecret=tls,nodes.peers={http://other:9340}",
    "raft": f"payout={SOMEBODY}",
    "paxos": "nodes.count=3",
}
RAFT = 'image=synod,engine=raft,chainSpec=engine = "raft"'
TESTNET = "image=synod,testnet.enabled=true"


def network(engine):
    return f'image=synod,engine={engine},chainSpec=engine = "{engine}",wallet.names={{shop}},{PARTS[engine]}'


def helm(*words):
    require("helm")
    return subprocess.run(["helm", *words], capture_output=True, text=True, env={"PATH": PATH})


def render(*values):
    """Returns the objects of a release by kind and name."""
    done = helm("template", "synod", CHART, *(f"--set={it}" for it in values))
    assert done.returncode == 0, done.stderr
    return {(it["kind"], it["metadata"]["name"].removeprefix("synod-")): it for it in yaml.safe_load_all(done.stdout)}


def workloads(objects):
    return {name: it["spec"] for (kind, name), it in objects.items() if kind in ("StatefulSet", "Deployment")}


@pytest.mark.parametrize("engine", [*PARTS, "testnet"])
def test_the_chart_is_rendered_for(engine):
    values = TESTNET if engine == "testnet" else network(engine)
    linted = helm("lint", "--strict", CHART, "--set", values)
    assert linted.returncode == 0, linted.stdout
    objects = render(values)
    producers = {"pow": {"miner"}, "pos": {"validator"}, "dpos": {"validator"}}.get(engine, set())
    assert set(workloads(objects)) == ({"testnet"} if engine == "testnet" else {"node", "explorer", "wallet"} | producers)
    assert [name for (kind, name), it in objects.items() if kind == "Secret" or kind == "Service" and "type" in it["spec"]] == []
    for name, workload in workloads(objects).items():
        [container] = workload["template"]["spec"]["containers"]
        command = "synod-node run" if name == "node" else " ".join(container.get("command", []))
        assert [it for it in {arg.split("=")[0] for arg in container.get("args", [])} if not has_option(command, it)] == []
        is_member = name == "node" and engine in ("bft", "raft", "paxos")
        assert ("voting=true" in container["readinessProbe"]["httpGet"]["path"]) == (is_member or name == "validator")
        assert container["livenessProbe"]["httpGet"]["path"] == "/health/live"


@pytest.mark.parametrize(
    "engine,values,needed",
    [
        ("raft", "nodes.count=2", {"node": 2}),
        ("paxos", "nodes.count=3", {"node": 2}),
        ("bft", "nodes.count=3", {"node": 3}),
        ("bft", "nodes.count=4", {"node": 3}),
        ("bft", "nodes.count=1,voters=4", {"node": 0}),
        ("bft", "nodes.count=1,nodes.followers=true", {"node": 0}),
        ("pos", "validators.count=3", {"node": 2, "validator": 3}),
        ("pos", "validators.count=5,voters=3", {"node": 2, "validator": 5}),
        ("pos", "nodes.count=1", {"node": 1, "validator": 3}),
        ("pos", "nodes.count=1,validators.count=1,voters=4", {"node": 0, "validator": 0}),
    ],
)
def test_a_budget_keeps_the_quorum(engine, values, needed):
    objects = render(network(engine), values)
    assert {name: it["spec"]["minAvailable"] for (kind, name), it in objects.items() if kind == "PodDisruptionBudget"} == needed


def test_a_new_chain_spec_restarts_only_the_nodes_and_one_value_stops_all_pods():
    before = workloads(render(network("dpos")))
    after = workloads(render(network("dpos"), 'chainSpec=engine = "dpos"\n[[amendments]]'))
    assert [it for it in before if before[it] != after[it]] == ["node"]
    assert {it["replicas"] for it in workloads(render(network("dpos"), "stopped=true")).values()} == {0}


def test_listing_a_follower_restarts_no_pod():
    keys = ["ab" * 32, "cd" * 32]
    before, after = render(RAFT), render(RAFT, f"nodes.followerKeys={{{','.join(keys)}}}")
    assert workloads(before) == workloads(after)
    assert after["ConfigMap", "spec"]["data"]["followers"].split() == keys
    [setup] = workloads(after)["node"]["template"]["spec"]["initContainers"]
    assert "ln -sf /spec/followers /data/followers" in setup["command"][-1]
    assert render(RAFT, "nodes.followerKeys={}") == render(RAFT, "nodes.followerKeys=null") == before


def test_a_follower_of_a_closed_network_waits_for_its_key():
    for spec, waits in ('engine = "bft"', False), ('engine = "bft"\nclosed = true', True):
        node = workloads(render(network("bft"), f"nodes.followers=true,chainSpec={spec}"))["node"]
        assert ("member.key" in node["template"]["spec"]["initContainers"][0]["command"][-1]) == waits


def test_only_the_peer_port_can_be_exposed():
    services = [it["spec"] for (kind, _), it in render(RAFT, "nodes.expose=LoadBalancer").items() if kind == "Service"]
    assert [[port["port"] for port in it["ports"]] for it in services if "type" in it] == [[9340]] * 3


@pytest.mark.parametrize("empty", ["{}", "null"])
def test_options_for_one_start_can_be_removed(empty):
    """Helm reads {} as a list of one empty text."""
    parts = ("nodes", "validators", "explorers", "wallet", "testnet")
    cleared = ",".join(f"{it}={empty}" for it in ["allowedHosts", *(f"{part}.args" for part in parts)])
    for values in network("pos"), TESTNET:
        assert render(values, cleared) == render(values)


MISTAKES = {
    f"{RAFT},image=": "set image",
    "image=synod": "set engine",
    "image=synod,engine=raft": "the chain spec is missing",
    f"{RAFT},engine=bft": 'chainSpec has no line engine = "bft"',
    f"{RAFT},chainSpec=network.toml": "pass the file's text with --set-file",
    f"{RAFT},wallet.replicas=2": "a wallet has one writer",
    f"{RAFT},wallet.count=2": "a wallet has one writer",
    f"{RAFT},nodes.replicas=2": "a second replica of a key",
    f"{network('pos')},validators.replicas=2": "a second replica of a key",
    f"{TESTNET},testnet.replicas=2": "each replica would be another network",
    f"{RAFT},accessMode=ReadWriteMany": "two machines could use one key",
    f"{RAFT},explorers.replicas=2": "several explorers need explorers.postgresql",
    f"{network('raft')},explorers.replicas=0": "the wallet service needs an explorer",
    f"{RAFT},nodes.count=0": "nodes.count must be 1 or more",
    f"{RAFT},nodes.followers=true": "members to follow",
    f"{network('pow')},nodes.followerKeys={{{'ab' * 32}}}": "nodes.followerKeys needs the engine",
    f"{RAFT},validators.count=1": "validators need the engine pos or dpos",
    f"{RAFT},miner.enabled=true": "a miner needs the engine pow",
    f"{network('pow')},payout=": "set payout",
    f"{TESTNET},engine=raft": "testnet runs a network of its own",
    f"{RAFT},nodes.args={{--accept-older}}": "must not accept a loss of data",
    f"{network('pos')},validators.args={{--dangerously-accept-protection-loss}}": "must not accept a loss of data",
    f"{network('pos')},validators.args={{--high-water,/data/mark}}": "stay on the pod's own volumes",
    f"{RAFT},nodes.args={{--listen=[::]:9330}}": "set ipv6=true",
    f"{TESTNET},ipv6=true,testnet.args={{--listen=[::]:9300}}": "set ipv6=true",
    f"{RAFT},explorers.args={{--database=postgres://db}}": "everyone who can list pods",
    f"{RAFT},explorers.args={{--node=https://carol:secret@other}}": "everyone who can list pods",
    f"{RAFT},explorers.args={{--node=https://token@other}}": "everyone who can list pods",
    f"{RAFT},nodes.args={{--prune 500}}": "--option=value",
    f"{RAFT},nodes.announce=http://example.com:9340": "nodes.announce needs $(POD)",
    # The schema names the value.
    f"{RAFT},engine=Raft": "engine",
    f"{RAFT},token=secret": "token",
    f"{RAFT},nodes.key=00": "key",
    f"{RAFT},nodes.followerKeys={{00}}": "followerKeys",
    f"{RAFT},nodes.count=three": "count",
    f"{RAFT},nodes.peers={{other:9340}}": "peers",
    f"{RAFT},wallet.names={{../shop}}": "names",
}


@pytest.mark.parametrize("values", MISTAKES)
def test_a_mistake_is_refused(values):
    done = helm("template", "synod", CHART, "--set", values)
    assert done.returncode != 0 and MISTAKES[values] in done.stderr, done.stderr
    assert re.search("refusals.yaml|specifications of the schema", done.stderr), done.stderr


def test_a_release_name_must_suit_its_pods_and_services():
    assert helm("template", "a" * 40, CHART, "--set", RAFT).returncode == 0
    assert "more than 40 characters" in helm("template", "a" * 41, CHART, "--set", RAFT).stderr
    for name in "my.net", "1st":
        assert "begin with a letter and have no dot" in helm("template", name, CHART, "--set", RAFT).stderr


def test_each_node_announces_its_own_name():
    for values in "nodes.announce=http://$(POD).example.com:9340", "nodes.count=1,nodes.announce=http://example.com:9340":
        [container] = workloads(render(RAFT, values))["node"]["template"]["spec"]["containers"]
        assert f"--announce={values.split('=')[-1]}" in container["args"]


@pytest.mark.parametrize("values", [network("pow"), network("dpos"), TESTNET], ids=["pow", "dpos", "testnet"])
def test_the_cluster_may_assign_the_user_and_have_only_ipv6(values):
    for workload in workloads(render(values)).values():
        assert workload["template"]["spec"]["securityContext"]["runAsUser"] == 10001
    for name, workload in workloads(render(values, "clusterAssignsUser=true,ipv6=true")).items():
        pod = workload["template"]["spec"]
        assert pod["securityContext"]["runAsNonRoot"]
        assert not {"runAsUser", "runAsGroup", "fsGroup"} & set(pod["securityContext"])
        assert set(re.findall(r"listen=(\[::\]|[\d.]+)", str(pod["containers"]))) == {"[::]"}, name
