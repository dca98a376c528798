"""What the operators of a founded network see and do routinely: `synod doctor`, restarts, restores and metrics.

SYNOD_RECOVERIES=1 runs all cases.
"""

import re

import pytest
from founders import TOLERATES_ONE
from network import Network, Process, free_port, get, program, wait_for
from test_operator_mistakes import founded
from test_replace_machine import extended, restore
from test_restarts import STAKED, call, doctor


def metric(url, name):
    """Returns the value of a series, or None."""
    found = re.search(rf"^{re.escape(name)} (\S+)", get(f"{url}/metrics").text, re.M)
    return found and float(found[1])


def listed(founder):
    page = founder.get("/v1/validators").json
    return next(it for it in page["validators"] if it["delegate"] == founder.key)


@pytest.mark.ci_engines("pos", "paxos")
@pytest.mark.parametrize("engine", TOLERATES_ONE)
def test_doctor_passes_a_healthy_founded_network(tmp_path, engine):
    with founded(tmp_path, engine, 2 if engine == "paxos" else 1) as network:
        founder, listen = network.all[0], f"127.0.0.1:{free_port()}"
        options = ["--data", tmp_path / "explorer", "--node", founder.url, "--listen", listen, "--esplora-listen", "127.0.0.1:0"]
        explorer = Process([program("synod-explorer"), *options], tmp_path / "explorer.log")

        def check(height):
            wait_for("the index", lambda: get(f"http://{listen}/api/block-height/{height}").status == 200)
            code, report = doctor(f"http://{listen}")
            assert code == 0 and "BDK" in report, report
            code, report = doctor("--node", founder.url, *["--validator", founder.validator_url] * (engine in STAKED))
            assert code == 0, report

        try:
            if engine == "pow":
                check(0)
                founder.mine(3)
            # With stake, the first two blocks are the bootstrap.
            check(3 if engine in ["pow", *STAKED] else 1)
        finally:
            explorer.kill()


def test_a_restart_with_spare_seats_jails_no_delegate_and_shows_in_its_missed_slots(tmp_path):
    with founded(tmp_path, "dpos", 2, "--seats", 101) as network:
        network.settle()
        founder = network.all[1]
        founder.validator.stop()
        founder.start_validator(watches=True)
        wait_for("the watch", lambda: founder.status()["phase"] != "waiting-for-node")
        before = listed(founder)["missed"]
        wait_for("a seal", lambda: founder.status()["sealed"])
        # Twelve misses jail.
        missed = listed(founder)["missed"]
        assert missed >= 2 and missed - before < 12
        series = f'validator_missed_slots{{key="{founder.status()["keys"][0]["key"]}"}}'
        wait_for("the metric", lambda: metric(founder.validator_url, series) == listed(founder)["missed"])


@pytest.mark.ci_engines("dpos")
@pytest.mark.parametrize("engine", STAKED)
def test_doctor_names_a_fast_clock_and_the_wait_after_a_restart(tmp_path, engine):
    with founded(tmp_path, engine, 2) as network:
        alice, bob = network.all
        wait_for("blocks of both", lambda: alice.status()["sealed"] and bob.status()["sealed"])
        network.sign_with_fast_clock(bob, 8 * 3600 + 1800)
        wait_for("a refusal, and the report", lambda: bob.status()["refused"] and "future" in str(bob.status()["last_error"]))
        code, report = doctor("--validator", bob.validator_url)
        assert code != 0 and re.search(r"clock is fast.* 8 h [23]\d min", report) and "recover" not in report, report
        assert bob.status()["sealed"] == bob.status()["voted"] == 0
        assert get(f"{bob.validator_url}/health/ready").status == 503
        wait_for("the metric", lambda: metric(bob.validator_url, "validator_signing") == 0)


@extended
@pytest.mark.parametrize("engine", STAKED)
def test_a_key_is_restored_after_one_seat_has_grown_to_nine(tmp_path, engine):
    with founded(tmp_path, engine, 9, "--seats", 1, "--terms", "none") as network:
        network.amend("seats=9", late=[])
        lost = network.all[0]
        wait_for("a block of each", lambda: all(it.status()["sealed"] for it in network.all))
        network.settle()
        network.settle()
        lost.validator.kill()
        assert "is restored" in restore(tmp_path / "new", lost.url, *lost.keys.glob("keys/*.key"))


@pytest.mark.parametrize("engine", STAKED)
def test_a_node_counts_the_validators_that_finality_can_spare(tmp_path, engine):
    options = ["--engine", engine, "--nodes", "1", "--validators", "4", "--slot-time", "1s", "--ephemeral"]
    network = Network(tmp_path, *options, *["--epoch-slots", "4"] * (engine == "pos"))

    def voters():
        return [metric(network.node(), f"synod_finality_voters_{name}") for name in ("offline", "spare")]

    try:
        wait_for("a validator to spare", lambda: voters() == [0, 1])
        for validator, expected in zip(network.endpoints["validators"][:2], ([1, 0], [2, -1]), strict=True):
            call(validator, "/v1/stop")
            wait_for(f"offline and spare to be {expected}", lambda it=expected: voters() == it)
    finally:
        network.stop()
