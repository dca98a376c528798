"""The networks of docker-compose.yml in real containers, where Docker is installed and may be started.

Of the profiles by engine a test run tries one; `SYNOD_PROFILES="pos dpos bft raft paxos members.yml"` names others."""

import json
import os
import shutil

import pytest

import testnet_image
from containers import PROJECT, daemon, needs_docker, own_network, programs_of_image, run
from network import ROOT, bearer, get, post, wait_for

# Addresses that are not the faucet's, from BIP173's examples.
ALICE = "bcrt1qw508d6qejxtdg4y5r3zarvary0c5xw7kygt080"
MAIN_NETWORK = "bc1qw508d6qejxtdg4y5r3zarvary0c5xw7kv8f3t4"
TOKEN = "a-token-of-my-own-with-more-than-32-characters"
PASSWORD = "a long passphrase"
# The hundreds of each network's ports.
PORTS = {"pow": 9300, "members": 9400, "pos": 9500, "dpos": 9600, "bft": 9700, "raft": 9800, "paxos": 9900}
PROFILES = os.environ.get("SYNOD_PROFILES", "pos").split()

pytestmark = needs_docker


@pytest.fixture(scope="module")
def docker(tmp_path_factory):
    with own_network(), daemon(tmp_path_factory.mktemp("docker")) as docker:
        docker.build_image()
        # As an editor under Windows saves it.
        docker.put_secret("wallet.token", f"{TOKEN}\r\n")
        docker.put_secret("shop.password", f"{PASSWORD}\n")
        docker.put_secret("till.password", "not the one\n")
        yield docker


@pytest.fixture(scope="module")
def pow_network(docker):
    docker.compose("up", "--detach", "--no-build")
    # `up` has waited for the explorer.
    assert height("pow") >= 0
    if shutil.which("prometheus"):
        # It starts now, so that no test waits for its first round.
        changes = ['ENTRYPOINT ["/bin/prometheus"]', "USER 65534"]
        docker.import_image("prometheus", ["prometheus"], changes=changes, writable=["prometheus"])
        docker.compose("--profile", "monitoring", "up", "--detach", "--no-build", "prometheus")
    docker.exec("wallet", "synod-container", "ready")
    return docker


def url(network, port):
    return f"http://127.0.0.1:{PORTS[network] + port}"


def height(network):
    return int(get(f"{url(network, 32)}/api/blocks/tip/height").text)


def tip(network):
    return get(f"{url(network, 30)}/v1/chain").json


def faucet(network, address):
    answer = post(f"{url(network, 32)}/faucet", {"address": address, "amount": 50_000_000})
    assert answer.status == 200, answer.text
    return answer.json["txid"]


def confirm(network, txid):
    wait_for(f"{txid} in a block", lambda: get(f"{url(network, 32)}/api/tx/{txid}/status").json["confirmed"])


def wallets(path, body=None):
    return post(f"{url('pow', 33)}/v1/wallets{path}", body, headers=bearer(TOKEN))


def pay(name):
    return wallets(f"/{name}/payments", {"recipients": [{"address": ALICE, "amount_sat": 10_000}]})


def paid_by_next_block(network):
    later = tip(network)["height"] + 1
    wait_for("a block", lambda: height(network) >= later)
    api = f"{url(network, 32)}/api"
    coinbase = get(f"{api}/block/{get(f'{api}/block-height/{later}').text}/txs").json[0]
    return coinbase["vout"][0]["scriptpubkey_address"]


def test_the_image_has_all_programs(docker):
    docker("run", "--rm", "synod", "sh", "-ec", ";".join(f"{name} --version" for name in programs_of_image()))


def test_the_image_has_root_certificates(docker):
    docker("run", "--rm", "synod", "grep", "-q", "BEGIN CERTIFICATE", "/etc/ssl/cert.pem")


def test_the_build_context_has_the_whole_workspace(docker, tmp_path):
    (tmp_path / "Dockerfile").write_text("FROM base\nCOPY . /src\n")
    docker("build", "--tag", "context", "--file", tmp_path / "Dockerfile", ROOT)
    container = docker("create", "context", "/bin/id").strip()
    docker("cp", f"{container}:/src", tmp_path / "src")
    docker("rm", container)
    metadata = json.loads(run("cargo", "metadata", "--locked", "--offline", "--format-version", "1", cwd=tmp_path / "src"))
    assert set(programs_of_image()) <= {target["name"] for package in metadata["packages"] for target in package["targets"]}
    # Programs embed migrations, templates and other files that Cargo does not know of.
    tracked = run("git", "ls-files", "--", ":!docker/secrets", cwd=ROOT).splitlines()
    assert [it for it in tracked if (ROOT / it).exists() and not (tmp_path / "src" / it).exists()] == []
    assert not any((tmp_path / "src" / it).exists() for it in ("target", ".git", "docker/secrets", "testing/acceptance/.venv"))


@pytest.mark.ci_engines()
@pytest.mark.parametrize("engine", ["pow", "raft"])
def test_the_shop_passes_from_its_own_container_against_the_test_network(docker, tmp_path, engine):
    testnet_image.import_shop(docker)
    printed = testnet_image.follow(docker, "Compose", tmp_path, ENGINE=engine)
    assert f"test_a_signed_webhook_reports_the_payment[{engine}] PASSED" in printed
    assert "SKIPPED" not in printed


def test_testcontainers_pays_mines_reorganizes_and_reverts_through_a_mapped_port(docker, tmp_path):
    assert "1 passed" in testnet_image.follow(docker, "Testcontainers", tmp_path, **testnet_image.TESTCONTAINERS)


def test_wallets_made_over_rest_get_coins_and_pay_after_their_service_was_killed(pow_network):
    docker = pow_network
    for name in ("shop", "till"):
        assert wallets("", {"name": name, "passphrase": PASSWORD}).status == 201
        address = docker.exec("wallet", "synod-wallet", "-w", name, "address", "new")
        txid = docker.exec("wallet", "synod", "faucet", "--explorer", "http://explorer:9332", address, "0.5btc")
    confirm("pow", txid)
    docker("kill", docker.container("wallet"))
    docker("start", docker.container("wallet"))
    docker.exec("wallet", "synod-container", "ready")
    # One has its password in a file, the other a wrong one.
    assert pay("shop").status == 201
    assert pay("till").status == 409
    assert "till.password does not unlock" in docker.log("wallet")
    assert wallets("/till/unlock", {"passphrase": PASSWORD}).status == 200
    assert pay("till").status == 201
    shown = docker.compose("logs") + docker("inspect", *docker.containers())
    assert TOKEN not in shown and PASSWORD not in shown


def test_a_node_that_was_disconnected_catches_up(pow_network):
    docker, node = pow_network, pow_network.container("node-2")
    docker("network", "disconnect", f"{PROJECT}_default", node)
    missed = tip("pow")["height"] + 1
    wait_for("a block without node-2", lambda: tip("pow")["height"] >= missed)
    assert height("pow") < missed
    docker("network", "connect", "--alias", "node-2", f"{PROJECT}_default", node)
    wait_for("the explorer, which follows node-2", lambda: height("pow") >= missed)


def test_a_payout_is_kept_until_another_is_named_and_a_wrong_one_is_said(pow_network):
    docker, up = pow_network, ["up", "--detach", "--no-build", "miner"]
    docker.compose(*up, SYNOD_PAYOUT=ALICE)
    assert docker.attempt("docker-compose", *up, SYNOD_PAYOUT=MAIN_NETWORK).returncode != 0
    assert "SYNOD_PAYOUT cannot be paid" in docker.log("volumes-init")
    docker.compose(*up)
    assert paid_by_next_block("pow") == ALICE


def test_a_changed_devnet_needs_no_build_and_another_chain_is_refused_with_the_way_out(pow_network):
    docker, file = pow_network, pow_network.checkout / "docker" / "devnet.toml"
    init, text = ["docker", "start", "--attach", docker.container("volumes-init")], file.read_text()
    file.write_text(text.replace("1_767_225_600", "1_767_225_601"))
    refused = docker.attempt(*init)
    assert refused.returncode != 0 and "down --volumes" in refused.stderr
    file.write_text(f"# The same chain.\n{text}")
    assert docker.attempt(*init).returncode == 0
    assert "The same chain" in docker.exec("node-1", "cat", "/spec/network.toml")


@pytest.mark.skipif(not shutil.which("prometheus"), reason="Prometheus is not installed")
def test_prometheus_reaches_every_service_that_runs_and_has_the_rules(pow_network):
    def answering():
        targets = get("http://127.0.0.1:9090/api/v1/targets").json["data"]["activeTargets"]
        return {it["labels"]["instance"].split(":")[0] for it in targets if it["health"] == "up"}

    wait_for("all targets", lambda: answering() == {"node-1", "node-2", "miner", "explorer", "wallet"})
    assert "ServiceDown" in get("http://127.0.0.1:9090/api/v1/rules").text


def test_both_networks_run_side_by_side_and_members_go_on_without_one(pow_network):
    docker = pow_network
    docker.compose("--profile", "members", "up", "--detach", "--no-build", "members")
    docker.exec("members-wallet", "synod-container", "ready")
    assert height("pow") > 0
    docker("kill", docker.container("member-3"))
    confirm("members", faucet("members", ALICE))
    docker("start", docker.container("member-3"))
    docker.exec("members-wallet", "synod-container", "ready")
    status = get(f"{url('members', 30)}/v1/members").json
    assert (status["engine"], len(status["members"])) == ("raft", 3)
    assert paid_by_next_block("members") != ALICE
    docker.compose("--profile", "members", "up", "--detach", "--no-build", "members", SYNOD_PAYOUT=ALICE)
    docker.exec("members-wallet", "synod-container", "ready")
    assert paid_by_next_block("members") == ALICE
    docker.remove("member")


def test_grafana_gets_a_password_that_it_alone_reads(docker):
    docker.compose("--profile", "monitoring", "run", "--rm", "grafana-init")
    read = ["docker", "run", "--rm", "--volume", f"{PROJECT}_grafana:/grafana", "--user"]
    assert len(docker.attempt(*read, "472", "synod", "cat", "/grafana/admin.secret").stdout) == 64
    assert docker.attempt(*read, "473", "synod", "cat", "/grafana/admin.secret").returncode != 0


@pytest.mark.parametrize("engine", [it for it in PROFILES if it in PORTS])
def test_the_profile_of_an_engine_pays_also_without_one_of_those_who_make_blocks(docker, engine):
    docker.remove("")
    assert "the network is ready" in docker.compose("--profile", engine, "run", "--rm", engine)
    # The services of other networks were not asked for.
    assert docker.containers() == docker.containers(f"name={PROJECT}[-_]({engine}|image)")
    assert tip(engine)["engine"] == engine
    docker("kill", docker.container(f"{engine}-validator-3" if engine.endswith("pos") else f"{engine}-3"))
    confirm(engine, faucet(engine, ALICE))


@pytest.mark.skipif("members.yml" not in PROFILES, reason="SYNOD_PROFILES does not name members.yml")
def test_members_run_alone_on_the_ports_of_the_documentation(docker):
    docker.remove("")
    docker.compose("-p", "alone", "-f", "docker/members.yml", "up", "--detach", "--no-build", SYNOD_ENGINE="paxos")
    docker.exec("wallet", "synod-container", "ready")
    assert tip("pow")["engine"] == "paxos"
    confirm("pow", faucet("pow", ALICE))
