"""Each set of release data is looked up on its own, and a clone always has one. Core's vectors can be downloaded."""

import http.server
import os
import subprocess
import sys
import threading

import pytest

import released
from network import PATIENCE_S, ROOT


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


@pytest.mark.parametrize("release", released.PARTIAL)
def test_a_partial_set_has_no_archive_that_its_tests_leave_out(release):
    archives = {path.name.partition(".")[0] for path in released.file(release, "facts.json").parent.glob("*.tar.*")}
    assert archives == {"pow", "pos", "dpos", "bft", "raft", "paxos", "cold"}


@pytest.mark.parametrize("fault", [None, "busy", "changed", "absent"])
def test_cores_vectors_are_downloaded_whole_or_not_at_all(fault, tmp_path):
    vectors = next((it for it in (released.VECTORS, ROOT / "target/vectors") if (it / "script_tests.json").exists()), None)
    if not vectors:
        pytest.skip("the server needs Bitcoin Core's vectors")
    last_statuses = iter({"busy": [429], "absent": [404]}.get(fault, []))

    class Source(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            is_last = self.path == "/src/bench/data/block413567.raw"
            self.send_response(next(last_statuses, 200) if is_last else 200)
            self.end_headers()
            self.wfile.write((vectors / os.path.basename(self.path)).read_bytes() + (b" " if is_last and fault == "changed" else b""))

    with http.server.HTTPServer(("127.0.0.1", 0), Source) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        command = [ROOT / "testing/vectors.sh", f"http://127.0.0.1:{server.server_port}", tmp_path / "vectors"]
        done = subprocess.run(command, env=os.environ | {"no_proxy": "*"}, capture_output=True, text=True, timeout=PATIENCE_S)
        server.shutdown()
    files = [it for it in tmp_path.rglob("*") if it.is_file()]
    fails = fault in ("changed", "absent")
    assert (done.returncode == 0, len(files)) == ((False, 0) if fails else (True, 11)), done.stderr
    assert not fails or "block413567.raw" in done.stderr
    assert all(it.read_bytes() == (vectors / it.name).read_bytes() for it in files)
