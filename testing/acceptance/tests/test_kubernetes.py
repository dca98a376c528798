"""docs/kubernetes.md works on a real cluster, while a client pays and pods fail. This is the sweep `kubernetes`."""

import contextlib
import os
import re
import subprocess
import time

import pytest

from cluster import ADDRESS, CHART, PATH, cluster, is_ready, restarts
from cluster_client import Inbox, Payer, Service
from network import PATIENCE_S, ROOT, SOMEBODY, Node, bearer, free_port, get, post, program, wait_for
from postgres_servers import PROGRAMS, Postgres
from shell import Shell

SEED = os.environ.get("SYNOD_KUBERNETES_SEED")
pytestmark = pytest.mark.skipif(not SEED, reason="it takes most of an hour; run ./test.sh --sweep kubernetes")
MANUAL = (ROOT / "docs/kubernetes.md").read_text()


class Operator:
    """Types the manual's blocks for one engine: those that begin like ```sh on=raft,pow."""

    def __init__(self, stack, folder, engine):
        self.engine, self.folder, self.stack = engine, folder / "operator", stack
        for it in self.folder, folder / "cluster":
            it.mkdir()
        self.cluster = stack.enter_context(cluster(folder / "cluster"))
        path = f"{os.path.dirname(program('synod'))}:{PATH}"
        self.shell = Shell(self.folder, self.cluster.environment | {"PATH": path, "CHART": str(CHART), "IMAGE": "synod:1"})
        stack.callback(self.shell.process.kill)

    def type(self, script):
        """Ends at the first command that fails, like `bash -e`, but the shell lives on to show its errors."""
        code, output = self.shell.run(f"block() {{ trap 'trap - ERR; return 1' ERR\n{script}\ntrap - ERR; }}; block", 3 * PATIENCE_S)
        assert code == 0, f"{script}\n{output}"
        return output

    def follow(self, *sections, **variables):
        self.type("\n".join(f"{name}='{value}'" for name, value in variables.items()))
        output = ""
        for section in sections:
            text = re.search(rf"^##+ {section}\n(.*?)(?=^##|\Z)", MANUAL, re.M | re.S)[1]
            blocks = [script for on, script in re.findall(r"^```sh on=(\S+)\n(.*?)^```", text, re.M | re.S) if self.engine in on.split(",")]
            assert blocks, section
            output += "".join(map(self.type, blocks))
        return output

    def service(self, part, port):
        return Service(self.cluster, part, port, (self.folder / f"secrets/{part}.token").read_text().strip())

    def node(self, path, number=0):
        return get(f"{self.cluster.url(f'synod-node-{number}', 9330)}/v1{path}").json

    def lose_volume(self, claim, pod):
        """Deletes a claim, and waits until its pod has come back and waits."""
        self.cluster.kubectl("delete", "persistentvolumeclaim", f"{claim}-{pod}", "--wait=false")
        self.cluster.kubectl("delete", "pod", pod)
        wait_for(f"{pod} to wait", lambda: self.cluster.pods()[pod]["status"]["initContainerStatuses"][0]["state"]["running"])

    def has_never_started(self, pod):
        status = self.cluster.get("pod", pod)["status"]
        return "running" in status["initContainerStatuses"][0]["state"] and "containerID" not in status["containerStatuses"][0]

    @contextlib.contextmanager
    def one_at_a_time(self, *parts):
        """Checks that all pods of these parts are replaced, and that no two of one part are unready together."""
        before = {part: self.cluster.pods(part) for part in parts}
        fields = '{.metadata.name} {.status.conditions[?(@.type=="Ready")].status}{.metadata.deletionTimestamp}{"\\n"}'
        watch = ["kubectl", "get", "pods", "--watch", f"--output=jsonpath={fields}"]
        log = self.folder / "watch.log"
        with log.open("w") as out, subprocess.Popen(watch, env=self.cluster.environment, stdout=out) as watcher:
            try:
                wait_for("the watch", log.read_text)
                yield
            finally:
                watcher.terminate()
        for part, pods in before.items():
            states = {}
            for name, _, state in (line.partition(" ") for line in log.read_text().splitlines()):
                if name in pods:
                    states[name] = state
                    assert sum(it != "True" for it in states.values()) <= 1, states
            assert not uids(pods) & uids(self.cluster.pods(part))


def uids(pods):
    return {it["metadata"]["uid"] for it in pods.values()}


def upgrade(operator, payer):
    with operator.one_at_a_time("node", "validator"):
        operator.follow("Upgrade", IMAGE="synod:2")
    assert {it["spec"]["containers"][0]["image"] for it in operator.cluster.pods().values()} == {"synod:2"}


def kill(operator, pods):
    """Kills the programs of pods, and waits until they have been restarted and are ready."""
    for pod in pods.values():
        operator.cluster.signal(pod, "KILL")

    def are_back():
        now = operator.cluster.pods()
        return all(restarts(now[it]) > restarts(pods[it]) and is_ready(now[it]) for it in pods)

    wait_for(f"the restart of {list(pods)}", are_back)


def delete(operator, pods):
    operator.cluster.kubectl("delete", "pods", *pods)
    operator.type("ready")


def each_pod_is_deleted_or_killed(operator, payer):
    for number, (name, pod) in enumerate(operator.cluster.pods().items(), int(SEED)):
        if number % 2:
            delete(operator, [name])
        else:
            kill(operator, {name: pod})


def all_pods_are_killed(operator, payer):
    kill(operator, operator.cluster.pods())


def all_pods_are_deleted(operator, payer):
    before = operator.cluster.url("synod-node-0", 9340)
    delete(operator, operator.cluster.pods())
    assert operator.cluster.url("synod-node-0", 9340) != before


def evictions(operator, payer):
    cluster = operator.cluster
    parts = [it for it in ("node", "validator") if cluster.pods(it)]
    with cluster.cordoned():
        for part in parts:
            wait_for("the first eviction", lambda it=part: cluster.evict(f"synod-{it}-0") == "")
            assert "disruption budget" in cluster.evict(f"synod-{part}-1")
        payer.check()
        # The budget must also hold once the controller has counted again.
        for part in parts:
            assert "disruption budget" in cluster.evict(f"synod-{part}-1")
    operator.type("ready")


def a_paused_validator_blocks_evictions(operator, payer):
    cluster = operator.cluster
    token = cluster.kubectl("exec", "synod-validator-0", "--container=validator", "--", "cat", "/data/token").strip()
    url = cluster.url("synod-validator-0", 9334)
    headers = bearer(token) | {"Host": "synod-validator"}
    assert post(f"{url}/v1/stop", headers=headers).status == 200
    wait_for("the budget", lambda: cluster.get("poddisruptionbudget", "synod-validator")["status"]["disruptionsAllowed"] == 0)
    assert "disruption budget" in cluster.evict("synod-validator-1")
    assert post(f"{url}/v1/start", headers=headers).status == 200
    operator.type("ready")


def a_member_without_a_quorum_is_not_restarted(operator, payer):
    cluster = operator.cluster
    before = cluster.pods()["synod-node-0"]
    with cluster.cordoned():
        cluster.kubectl("delete", "pods", "synod-node-1", "synod-node-2")
        wait_for("the member to be unready", lambda: not is_ready(cluster.pods()["synod-node-0"]))
        # A frozen process is restarted, which takes as long as it would for the member.
        frozen = cluster.pods()["synod-explorer-0"]
        cluster.signal(frozen, "STOP")
        wait_for("the restart of a frozen process", lambda: restarts(cluster.pods()["synod-explorer-0"]) > restarts(frozen))
        assert restarts(cluster.pods()["synod-node-0"]) == restarts(before)
    operator.type("ready")


def a_member_loses_its_volume(operator, payer):
    old = (operator.folder / "member-2.pub").read_text().strip()
    operator.lose_volume("data", "synod-node-2")
    payer.check()
    assert operator.has_never_started("synod-node-2")
    assert operator.type("setup synod-node-2 ls /data").split() == ["lost+found"]
    wait_for("its silence", lambda: [it["key"] for it in operator.node("/members")["members"] if it["role"] == "silent"] == [old])
    assert operator.shell.run("helm test synod")[0] != 0
    assert "synod-node-2" in re.findall(r"^\+ synod .*", operator.cluster.kubectl("logs", "synod-test"), re.M)[-1]
    operator.follow("Replace a member")
    keys = {it.read_text().strip() for it in operator.folder.glob("member-*.pub")}
    assert {it["key"] for it in operator.node("/members")["members"]} == keys and old not in keys


def is_jailed(operator):
    return any(it["state"] == "jailed" for it in operator.node("/validators")["validators"])


def restore_validator(operator):
    assert operator.has_never_started("synod-validator-3")
    operator.follow("Restore a validator")
    metrics = f"{operator.cluster.url('synod-validator-3', 9334)}/metrics"

    def has_sealed():
        return re.search(r'^validator_duties_total\{.*"done".*\} [1-9]', get(metrics).text, re.M)

    wait_for("a block of the restored key, or its jailing", lambda: is_jailed(operator) or has_sealed())
    if is_jailed(operator):
        operator.follow("Renew a jailed delegate")
        wait_for("a block of the renewed key", has_sealed, 3 * PATIENCE_S)
    assert operator.node("/evidence")["evidence"] == []


def a_validator_loses_its_high_water_file(operator, payer):
    operator.lose_volume("high-water", "synod-validator-3")
    payer.check()
    restore_validator(operator)
    # The key votes again after as many blocks as the chain has had empty slots, which all the earlier events have added to.
    assert sum("votes_above_height" in it for it in operator.node("/validators")["validators"]) == 1
    assert not is_ready(operator.cluster.pods()["synod-validator-3"])
    assert "disruption budget" in operator.cluster.evict("synod-validator-0")


def a_validator_loses_its_volume(operator, payer):
    operator.lose_volume("data", "synod-validator-3")
    wait_for("the chain to jail the silent key", lambda: is_jailed(operator))
    restore_validator(operator)


def a_node_loses_its_volume(operator, payer):
    operator.cluster.kubectl("delete", "persistentvolumeclaim", "data-synod-node-0", "--wait=false")
    height = operator.node("/chain")["height"]
    delete(operator, ["synod-node-0"])
    wait_for("the node's sync", lambda: operator.node("/chain")["height"] >= height)


class ClusterPostgres(Postgres):
    def start(self):
        with open(self.folder / "data/pg_hba.conf", "a") as rules:
            rules.write("host all all samenet trust\n")
        self.launch(f"{PROGRAMS}/postgres", "-D", self.folder / "data", "-p", str(self.port), "-h", f"127.0.0.1,{ADDRESS}", "-k", "", "-F")


def explorers_scale(operator, payer):
    cluster, explorer = operator.cluster, payer.explorer
    operator.follow("More explorers", DATABASE=ClusterPostgres(operator.stack).url().replace("127.0.0.1", ADDRESS))
    inbox = operator.stack.enter_context(Inbox())
    explorer.json("/v1/webhooks", {"url": inbox.url, "address": SOMEBODY, "format": "events", "confirmations": 1})
    earlier, reads, replicas = len(payer.book) + 1, [], []

    def read(txid):
        # An explorer that is being stopped may not respond, but none may deny the payment.
        responses = [explorer.send(f"/api/tx/{txid}"), *(get(f"{it}/api/tx/{txid}") for it in list(replicas))]
        reads.extend(it.status for it in responses if it)

    payer.after_payment = read
    operator.follow("Scale", REPLICAS=3)
    urls = [cluster.url(it, 9332) for it in cluster.pods("explorer")]
    replicas += urls
    for _ in range(3):
        payer.check()
    # Each request has a new connection, and yet one explorer gets them all.
    for _ in range(20):
        explorer.json("/api/blocks")
    assert sorted('"/api/blocks"' in get(f"{it}/metrics").text for it in urls) == [False, False, True]
    replicas.clear()
    payer.check()
    operator.follow("Scale", REPLICAS=1)
    wait_for("one explorer", lambda: len(cluster.get("pods", "--selector=app.kubernetes.io/component=explorer")["items"]) == 1)
    payer.check()
    payer.after_payment = lambda txid: None
    assert len(reads) > 20 and set(reads) == {200}, reads
    paid = set(list(payer.book.values())[earlier:])
    wait_for("a message for each payment", lambda: inbox.confirmed() >= paid)
    sequences = sorted(inbox.messages)
    assert sequences == list(range(1, len(sequences) + 1))


def a_member_is_added(operator, payer):
    with operator.one_at_a_time("node"):
        operator.follow("Add a member")
    assert len(operator.node("/members")["members"]) == 4
    # Three of four are a quorum only with the new member.
    with operator.cluster.cordoned():
        operator.cluster.kubectl("delete", "pod", "synod-node-1")
        payer.check()
    operator.type("ready")


def a_node_outside_the_cluster_joins_with_tls(operator, payer):
    operator.type(f"""mkdir tls
        new_key='-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes'
        openssl req -x509 $new_key -subj /CN=authority -addext keyUsage=keyCertSign -keyout ca.key -out tls/ca.crt
        openssl req $new_key -subj /CN=node -keyout tls/tls.key | openssl x509 -req -CA tls/ca.crt -CAkey ca.key -out tls/tls.crt \\
            -extfile <(echo 'subjectAltName=DNS:*.synod-node.synod.svc,IP:{ADDRESS}')
        kubectl create secret generic tls --from-file tls
        change --set nodes.tlsSecret=tls,nodes.expose=NodePort
        ready""")
    wait_for("the nodes' connection", lambda: operator.node("/chain")["peer_count"] > 0)
    [port] = operator.cluster.get("service", "synod-node-1")["spec"]["ports"]
    tls = [f"--tls-{it}={operator.folder}/tls/{file}" for it, file in {"cert": "tls.crt", "key": "tls.key", "ca": "ca.crt"}.items()]
    peers = [f"--peer-listen=127.0.0.1:{free_port()}", f"--peer=http://{ADDRESS}:{port['nodePort']}"]
    height, outside = operator.node("/chain")["height"], Node(operator.folder / "outside", operator.folder / "amended.toml", *tls, *peers)
    try:
        wait_for("the outside node's sync", lambda: get(f"{outside.url}/v1/chain").json["height"] > height)
    finally:
        outside.stop()


def recovery(operator, payer):
    operator.type("helm uninstall partner --cascade foreground --wait")
    heights = [int(it) for it in re.findall(r"at height (\d+)", operator.follow("Recover the network"))]
    assert len(heights) == 3, heights
    operator.follow("Start the recovered network", BEST=f"synod-node-{heights.index(max(heights))}")
    assert len(operator.node("/members")["members"]) == 3


def amendment(operator, payer):
    others = uids(operator.cluster.pods()) - uids(operator.cluster.pods("node"))
    with operator.one_at_a_time("node"):
        operator.follow("Amend the terms")
    assert others <= uids(operator.cluster.pods())


def backup(operator, payer):
    operator.follow("Back up")


def reinstallation(operator, payer):
    operator.follow("Uninstall and install again")


def the_wallet_loses_its_volume(operator, wallet):
    operator.lose_volume("data", "synod-wallet-0")
    assert wallet.send("/v1/wallets/shop/balance") is None
    assert operator.has_never_started("synod-wallet-0")
    assert operator.type("setup synod-wallet-0 ls /data").split() == ["lost+found"]
    operator.follow("Restore the wallet")
    assert wallet.json("/v1/wallets/shop/balance")["spendable_sat"] > 0
    order = {"recipients": [{"address": SOMEBODY, "amount_sat": 5000}]}
    assert wallet.send("/v1/wallets/shop/payments", order).json["code"] == "wallet-locked"


COMMON = [backup, upgrade, each_pod_is_deleted_or_killed, all_pods_are_killed, all_pods_are_deleted, evictions, reinstallation]
OF_VALIDATORS = [a_paused_validator_blocks_evictions, a_validator_loses_its_high_water_file, a_validator_loses_its_volume]
EVENTS = {
    "raft": [*COMMON, a_member_without_a_quorum_is_not_restarted, a_member_loses_its_volume, a_member_is_added, recovery, explorers_scale],
    "dpos": [*COMMON, amendment, explorers_scale, *OF_VALIDATORS],
    "pow": [*COMMON, a_node_loses_its_volume, amendment, a_node_outside_the_cluster_joins_with_tls, explorers_scale],
}


@pytest.mark.parametrize("engine", EVENTS)
def test_every_acknowledged_payment_is_made_once(engine, tmp_path):
    if not PROGRAMS:
        pytest.skip("PostgreSQL is not installed")
    with contextlib.ExitStack() as stack:
        operator = Operator(stack, tmp_path, engine)
        operator.cluster.import_synod("synod:1", "synod:2")
        operator.follow("Install", "Keys and chain spec", "A first payment")
        payer = Payer(operator.service("wallet", 9333), operator.service("explorer", 9332))
        stack.callback(payer.stop)
        for event in EVENTS[engine]:
            start, earlier = time.monotonic(), len(payer.waits)
            event(operator, payer)
            payer.check()
            took, longest = time.monotonic() - start, max(payer.waits[earlier:])
            print(f"{engine}: {event.__name__}: {took:.0f} s, longest wait {longest:.1f} s", flush=True)
        payer.stop()
        print(f"{engine}: {len(payer.book)} payments, {payer.repeated} repeated requests, longest wait {max(payer.waits):.1f} s")
        the_wallet_loses_its_volume(operator, payer.wallet)


def test_one_installation_gives_a_test_network_that_outlives_its_pod(tmp_path):
    with contextlib.ExitStack() as stack:
        operator = Operator(stack, tmp_path, "testnet")
        operator.cluster.import_synod("synod:1", target="testnet")
        operator.follow("Install", "A test network")
        testnet = operator.service("testnet", 9300)
        txid = testnet.json("/control/v1/faucet", {"address": SOMEBODY, "amount_sat": 50_000})["txid"]
        assert testnet.send("/control/v1/mine", {"blocks": 1}, {"Authorization": ""}).status == 401
        wait_for("the confirmation", lambda: testnet.json(f"/api/tx/{txid}/status")["confirmed"])
        operator.cluster.kubectl("delete", "pod", "synod-testnet-0")
        assert testnet.json(f"/api/tx/{txid}/status")["confirmed"]
