"""The image `testnet`, in the sweep `testnet-image`. test_containers.py runs Compose and Testcontainers against it."""

import base64
import json
import os
import shlex
import socket
import tarfile

import pytest
import yaml
from synod_client import Network

import documented
from containers import daemon, needs_docker, own_network
from network import ROOT, SOMEBODY, get, post, program, wait_for
from testnet_image import follow, shell

TOKEN = "a-token-of-my-own-with-more-than-32-characters"
PASSWORD = "a-password-of-my-own-with-more-than-32-characters"
URL = "http://127.0.0.1:9300"
LOCKED_DOWN = ["--read-only", "--cap-drop=ALL", "--security-opt=no-new-privileges", "--ipc=none"]

pytestmark = [needs_docker, pytest.mark.skipif(not os.environ.get("SYNOD_TESTNET_IMAGE"), reason="the sweep testnet-image runs it")]


@pytest.fixture(scope="module")
def built(tmp_path_factory):
    with own_network(), daemon(tmp_path_factory.mktemp("docker")) as docker:
        docker.build_image()
        yield docker


@pytest.fixture
def docker(built):
    yield built
    built.remove("")


def state(docker):
    return json.loads(docker("inspect", "--type=container", "synod"))[0]["State"]


def log(docker):
    done = docker.attempt("docker", "logs", "synod")
    return done.stdout + done.stderr


def wait_until_healthy(docker):
    wait_for("the health check", lambda: state(docker)["Health"]["Status"] != "starting")
    assert state(docker)["Health"]["Status"] == "healthy", log(docker)


def start(docker, *options, arguments=(), **variables):
    options += tuple(f"--env={name}={value}" for name, value in variables.items())
    docker("run", "--detach", "--name=synod", "--publish=9300:9300", *LOCKED_DOWN, *options, "synod-testnet", *arguments)


def stop(docker):
    docker("stop", "--time=120", "synod")
    assert state(docker)["ExitCode"] == 0, log(docker)


def test_a_build_without_a_target_starts_no_network(docker):
    config = json.loads(docker("image", "inspect", "synod"))[0]["Config"]
    assert config["Cmd"] == ["synod", "--help"] and config["User"] == "10001:10001"
    assert "SYNOD_WALLET_DIR=/data/wallets" in config["Env"]
    assert not any(map(config.get, ["Entrypoint", "Healthcheck", "Volumes", "ExposedPorts"]))


@pytest.mark.parametrize("engine", ["pow", "pos", "dpos", "bft", "raft", "paxos"])
def test_a_healthy_container_pays_logs_no_secret_and_leaves_nothing_after_sigterm(docker, engine):
    start(docker, f"--volume={engine}:/data", SYNOD_UP_OPTIONS=f"--engine {engine}")
    wait_until_healthy(docker)
    assert post(f"{URL}/faucet", {"address": SOMEBODY, "amount": 50_000}).status == 200
    assert docker("exec", "synod", "id", "-u") == "10001\n"
    token = docker("exec", "synod", "sh", "-ec", 'eval "$(synod env)"; echo "$SYNOD_TOKEN"').strip()
    assert len(Network.connect(URL, token).mine()) == 1
    stop(docker)
    assert token not in log(docker) and "key=" not in log(docker)
    assert docker("run", "--rm", f"--volume={engine}:/data", "synod", "sh", "-c", "echo /data/*/*") == "/data/*/*\n"


def test_given_secrets_work_at_the_fixed_ports(docker):
    start(docker, SYNOD_UP_TOKEN=TOKEN, SYNOD_UP_RPC_PASSWORD=PASSWORD)
    wait_until_healthy(docker)
    height = Network.connect(URL, TOKEN).explorer.height()
    login = {"Authorization": "Basic " + base64.b64encode(f"synod:{PASSWORD}".encode()).decode()}
    assert post(f"{URL}/services/rpc", {"id": 1, "method": "getblockcount"}, headers=login).json["result"] == height
    address = docker("inspect", "--type=container", "--format={{.NetworkSettings.IPAddress}}", "synod").strip()
    with socket.create_connection((address, 9329)) as electrum:
        electrum.sendall(b'{"id": 1, "method": "blockchain.headers.subscribe", "params": []}\n')
        assert json.loads(electrum.makefile().readline())["result"]["height"] == height
    with socket.create_connection((address, 9338)) as zmq:
        # The first byte of ZMTP's greeting.
        assert zmq.recv(1) == b"\xff"
    assert TOKEN not in log(docker) and PASSWORD not in log(docker)


@pytest.mark.parametrize("options, is_kept", [("", False), ("--no-ephemeral", True)])
def test_a_restart_keeps_the_chain_only_on_request(docker, options, is_kept):
    start(docker, SYNOD_UP_TOKEN=TOKEN, SYNOD_UP_OPTIONS=options)
    wait_until_healthy(docker)
    for end in (stop, lambda docker: docker("kill", "synod")):
        [block] = Network.connect(URL, TOKEN).mine()
        end(docker)
        docker("start", "synod")
        wait_until_healthy(docker)
        assert get(f"{URL}/api/block/{block}").status == (200 if is_kept else 404)


def test_sigterm_during_the_start_is_not_lost(docker):
    start(docker, SYNOD_UP_OPTIONS="--engine pos")
    docker("stop", "--time=60", "synod")
    assert state(docker)["ExitCode"] in (0, 143), log(docker)


def test_options_may_span_lines_repeat_the_defaults_and_follow_the_image(docker):
    options = "--test --ports auto\r\n--listen=0.0.0.0:9300\n\t--nodes 1\n"
    start(docker, arguments=["--wallet", "shop=1btc", "--seed", "two words"], SYNOD_UP_OPTIONS=options, SYNOD_UP_TOKEN=TOKEN)
    wait_until_healthy(docker)
    network = Network.connect(URL, TOKEN)
    assert len(network.nodes()) == 1 and network.wallet("shop").balance()["total_sat"] == 100_000_000


@pytest.mark.parametrize("options, cause", [("--seed 'two words'", "takes no quotes"), ("--knots 3", "--knots")])
def test_wrong_options_end_the_container_and_name_the_cause(docker, options, cause):
    start(docker, SYNOD_UP_OPTIONS=options)
    assert docker("wait", "synod") == "2\n" and cause in log(docker)


def test_commands_control_the_container_as_the_page_says(docker, tmp_path):
    follow(docker, "The image", tmp_path)
    balance = json.loads(docker("exec", "synod", "synod", "wallet", "-w", "shop", "balance", "--json"))
    assert balance["data"]["total_sat"] == 150_000_000


def test_the_settings_of_the_github_job_let_the_shop_receive_webhooks(docker):
    text = documented.files(documented.part("remote"))["test.yml"].replace("${{ secrets.TESTNET_TOKEN }}", TOKEN)
    job = yaml.safe_load(text)["jobs"]["test"]
    service = job["services"]["synod"]
    assert service["ports"] == ["9300:9300"]
    start(docker, *shlex.split(service["options"]), **service["env"])
    wait_until_healthy(docker)
    command = job["steps"][-1]["run"].removeprefix("venv/bin/")
    printed = shell(docker, f"{command} --verbose -p no:cacheprovider", ROOT, **job["env"])
    assert "test_a_signed_webhook_reports_the_payment[pow] PASSED" in printed


@pytest.mark.parametrize("image", ["synod", "synod-testnet"])
def test_the_release_workflow_pays_with_an_image(docker, tmp_path, image):
    assert "\ntrue\n" in shell(docker, f"{ROOT}/.github/pay.sh {image}", tmp_path, TMPDIR=str(tmp_path))


def test_the_release_workflow_pays_with_an_archive(docker, tmp_path):
    with tarfile.open(tmp_path / "synod.tar.gz", "w:gz", compresslevel=0, dereference=True) as archive:
        archive.add(program("synod"), "synod-only/bin/synod")
    assert "\ntrue\n" in shell(docker, f"{ROOT}/.github/pay.sh synod.tar.gz", tmp_path, TMPDIR=str(tmp_path))
