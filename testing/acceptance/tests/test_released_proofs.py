"""A payee keeps a proof for years, so the proofs of earlier releases still verify."""

import subprocess

import pytest

import released
from network import PATIENCE_S, SOMEBODY, program

PROVEN, REFUSED, NEEDS_NODE = 0, 1, 3


@pytest.mark.parametrize("engine,result", [("bft", PROVEN), ("raft", PROVEN), ("paxos", PROVEN), ("pow", NEEDS_NODE)])
@pytest.mark.parametrize("release", released.full_releases("9829c410"))
def test_a_stored_proof_shows_its_amount_and_no_more(release, engine, result, tmp_path):
    released.unpack(release, "proofs", tmp_path)
    for amount, code in ("0.1btc", result), ("0.2btc", REFUSED):
        command = [program("synod-node"), "check-payment", f"{engine}.json", f"--network={engine}.toml", f"--expect={SOMEBODY}={amount}"]
        done = subprocess.run(command, cwd=tmp_path / "files", capture_output=True, text=True, timeout=PATIENCE_S)
        assert done.returncode == code, done
