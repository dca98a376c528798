"""The defaults and warnings of `create-network` and `amend`."""

import re
import subprocess
import tomllib

import pytest
from network import PATIENCE_S, Network, program


def tool(*arguments):
    return subprocess.run([program("synod-node"), *arguments], capture_output=True, text=True, timeout=PATIENCE_S, check=True)


def test_mined_networks_that_are_founded_alike_have_different_chain_ids(tmp_path):
    # The time in the spec has whole seconds, so some of these share it.
    printed = [tool("create-network", "--engine=pow", tmp_path / f"{number}.toml").stdout for number in range(5)]
    assert len({re.search("[0-9a-f]{64}", it)[0] for it in printed}) == 5


def test_the_recommended_gap_is_the_half_life(tmp_path):
    for terms, expected in [("recommended", 1800), ("recommended,half_life_s=900", 900)]:
        file = tmp_path / f"{expected}.toml"
        assert "warning" not in tool("create-network", "--engine=pow", "--terms", terms, file).stderr
        assert tomllib.loads(file.read_text())["amendments"][0]["max_gap_s"] == expected


def test_a_founder_without_the_recommended_terms_is_told_the_cost(tmp_path):
    printed = tool("create-network", "--engine=pow", tmp_path / "network.toml").stderr
    assert re.search("warning: without --terms recommended, .* outage", printed)


@pytest.mark.parametrize("option, value", [("--network", "base.toml"), ("--activation", "segwit@7")])
def test_a_founder_is_told_which_options_have_no_effect(tmp_path, monkeypatch, option, value):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "base.toml").write_text('base = "devnet"\ncoinbase_maturity = 5\n')
    assert "ignores" not in tool("create-network", "--engine=pow", "plain.toml").stderr
    printed = tool("create-network", "--engine=pow", option, value, "network.toml").stderr
    assert re.search(f"warning: create-network ignores {option}, .* only from --engine, .*--block-time", printed)


def test_adding_seats_without_the_jail_term_is_warned_of(tmp_path):
    spec = tmp_path / "network.toml"
    spec.write_text('base = "sealed"\nengine = "dpos"\n[dpos]\nrules_version = 3\nseats = 4\n')
    for terms, warns in [("seats=7", True), ("seats=7,recommended", False), ("seats=3", False)]:
        printed = tool("amend", "--network", spec, "--height=500", "--terms", terms, tmp_path / terms).stderr
        assert ("add jail_outliers_only" in printed) == warns


@pytest.mark.parametrize("engine, former", [("dpos", "jail_outliers_only"), ("pos", "misses_use_age")])
def test_the_terms_that_0_7_0_recommended_still_count_as_recommended(tmp_path, engine, former):
    options = ["--mine", "manual", "--engine", engine, "--nodes", "1", "--validators", "1", "--slot-time", "2s", "--terms"]
    for terms in f"reward_interval_blocks=43200,{former}", "recommended":
        assert Network(tmp_path, *options, terms).stop() == 0
    with pytest.raises(AssertionError, match="--terms is fixed"):
        Network(tmp_path, *options, "recommended,orderly_turnover").stop()


def test_the_terms_that_0_8_0_recommended_still_count_as_recommended(tmp_path):
    options = ["--mine", "manual", "--engine", "dpos", "--nodes", "1", "--validators", "1", "--slot-time", "2s", "--terms"]
    for terms in "reward_interval_blocks=43200,jail_outliers_only,orderly_turnover", "recommended":
        assert Network(tmp_path, *options, terms).stop() == 0
    with pytest.raises(AssertionError, match="--terms is fixed"):
        Network(tmp_path, *options, "recommended,handover_needs_votes").stop()


def test_the_terms_that_0_6_0_recommended_still_count_as_recommended(tmp_path):
    options = ["--mine", "manual", "--engine", "dpos", "--nodes", "1", "--validators", "1", "--slot-time", "2s", "--terms"]
    for terms in "reward_interval_blocks=43200", "recommended":
        assert Network(tmp_path, *options, terms).stop() == 0
    for terms in "recommended,jail_outliers_only", "reward_interval_blocks=5":
        with pytest.raises(AssertionError, match="--terms is fixed"):
            Network(tmp_path, *options, terms).stop()
