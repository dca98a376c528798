"""`synod up` with rich wallets, behind a proxy, and beside a validator of the user."""

import base64
import re
import subprocess
import time

import pytest

from network import PATIENCE_S, SOMEBODY, free_port, get, post, wait_for
from projects import projects

COIN = 100_000_000


@pytest.fixture
def project(tmp_path):
    with projects(tmp_path) as create:
        project = create()
        yield project
        project.run("down", code=None)


# At height H the rewards of blocks 1 to H - 99 can be spent: 50 coins each, and 25 from block 150 on. One more block confirms.
@pytest.mark.parametrize("coins, height", [([99], 102), ([100], 103), ([60, 60], 103), ([7500], 252)])
def test_a_test_network_mines_only_the_blocks_that_its_wallets_need(coins, height, project):
    project.up("--test --nodes 1 " + " ".join(f"--wallet w{index}={amount}btc" for index, amount in enumerate(coins)))
    assert [project.data(f"balance w{index}")["confirmed_sat"] for index in range(len(coins))] == [it * COIN for it in coins]
    assert project.data("block")["height"] == height


def test_more_than_the_chain_can_pay_is_refused_before_any_block_is_mined(project):
    error = project.run("up --detach --test --no-ephemeral --nodes 1 --wallet alice=15000btc", code=1)
    assert "it can get 149" in error and "smaller amounts" in error
    project.up("--ports auto --mine manual --nodes 1 --wallet alice=1btc")
    assert (project.data("block")["height"], project.data("balance alice")["confirmed_sat"]) == (102, COIN)


@pytest.mark.parametrize("engine", ["pow", "pos"])
def test_every_service_accepts_the_allowed_hosts_and_no_other(engine, project):
    (project.folder / "up.toml").write_text('allowed-host = ["class.test", "team.test"]')
    options = "--allowed-host class.test --allowed-host team.test" if engine == "pow" else "--config up.toml --validators 1"
    ends = project.up(f"--test --nodes 1 --engine {engine} {options}").endpoints
    services = [*ends["nodes"], ends.get("miner") or ends["validators"][0], ends["explorer"], ends["wallet"], ends["control"]]
    login = base64.b64encode(f"{ends['rpc']['user']}:{ends['rpc']['password']}".encode()).decode()
    for host, status in ("class.test", 200), ("team.test:8443", 200), ("other.test", 421):
        for url in [it["url"] for it in services] + [ends["explorer"]["esplora_root"]]:
            assert get(f"{url}/health/live", headers={"Host": host}).status == status, url
        call = {"method": "getblockcount", "params": [], "id": 1}
        assert post(ends["rpc"]["url"], call, headers={"Host": host, "Authorization": f"Basic {login}"}).status == status
    assert "one host name" in project.run("up --allowed-host https://class.test", code=2)


def test_mine_warns_of_the_users_validator_and_doctor_names_a_remedy_that_works(project):
    project.up("--ports auto --engine pos --nodes 1 --validators 1 --slot-time 1s --wallet alice=20btc")
    node, listen = project.nodes[0], f"127.0.0.1:{free_port()}"
    (project.folder / "pass").chmod(0o600)
    created = project.run(f"synod-validator key new --data own --node {node} --passphrase-file pass")
    key = dict(line.split(None, 1) for line in created.splitlines())
    bond = project.run(f"wallet -w alice stake bond 10btc --delegate {key['key']} --anchor {key['anchor']} --yes")
    project.run(f"wait --tx {bond}")
    options = f"--node {node} --node-token-file .synod/nodes/1/token --listen {listen} --payout {SOMEBODY} --passphrase-file pass"
    validator = project.start(f"synod-validator run --data own {options}", stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)

    def phase():
        return get(f"http://{listen}/v1/status").json["phase"]

    try:
        wait_for("the validator to start", lambda: phase() in ("watching", "active"))
        assert "outside" not in project.attempt("doctor").stderr
        assert re.search(f"moves the network's clock.*{key['delegate']}", project.attempt("mine 2").stderr)
        assert "moves the network's clock" in project.attempt("time advance 3s").stderr
        wait_for("the validator to refuse", lambda: phase() == "clock-refused")
        assert "`synod doctor`" in get(f"http://{listen}/v1/status").text
        assert f"cannot sign for {key['delegate']}" in project.attempt("doctor").stderr
        report = project.attempt(f"doctor --validator http://{listen}").stdout
        assert "`synod mine`" in report and "NTP" not in report

        project.run("down")
        time.sleep(int(re.search(r"wait (\d+) s", report)[1]))
        (project.directory / "clock").unlink()
        project.up()
        wait_for("the validator to trust the clock", lambda: phase() in ("watching", "active"))
        project.run(f"wait --height {project.data('block')['height'] + 1}")
    finally:
        validator.kill()
        validator.wait(PATIENCE_S)
