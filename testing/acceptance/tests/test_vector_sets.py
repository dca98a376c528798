"""Each set of release data is looked up on its own, and a clone always has one."""

import os
import subprocess
import sys

import pytest

import released
from network import PATIENCE_S


@pytest.mark.parametrize(
    "present,release,outcome",
    [
        ("vectors", "0.6.0", "found"),
        ("vectors", "d3c0c8a3", "Skipped"),
        ("vectors/released/82bae49", "d3c0c8a3", "Skipped"),
        ("vectors/released-d3c0c8a3", "d3c0c8a3", "Failed"),
        ("misspelled", "d3c0c8a3", "Failed"),
    ],
)
def test_an_absent_set_is_skipped_and_an_incomplete_one_fails(present, release, outcome, tmp_path):
    (tmp_path / present).mkdir(parents=True)
    command = [sys.executable, "-c", f"import released; released.facts('{release}'); exit('found')"]
    variables = os.environ | {"SYNOD_VECTORS": str(tmp_path / "vectors")}
    done = subprocess.run(command, cwd=os.path.dirname(__file__), env=variables, capture_output=True, text=True, timeout=PATIENCE_S)
    assert done.stderr.splitlines()[-1].startswith(outcome), done.stderr


def test_every_committed_set_is_listed_and_the_two_newest_are_opened():
    versions = sorted((path.name for path in released.COMMITTED.iterdir()), key=lambda name: list(map(int, name.split("."))))
    assert [name for name in released.SETS if "." in name] == versions
    assert {"82bae49", *versions[-2:]} <= set(released.releases())
