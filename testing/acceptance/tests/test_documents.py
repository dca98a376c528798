"""What the services answer is what their OpenAPI documents say, for requests that schemathesis makes of them."""

import concurrent.futures
import pathlib
import subprocess
import sys

import pytest

from network import Network, bearer

CHECKS = "not_a_server_error,status_code_conformance,content_type_conformance,response_schema_conformance"
# Routes that make a node connect to an address of the request, that wait, that mine for minutes, or that need HWI.
# Webhooks would post to addresses that are made up.
NOT_ASKED = (
    r"/p2p/|/v1/signers|/v1/peers|/webhooks|events|/api/state|/api/changes|/api/v1/ws|/v1/duties|/mining/template"
    r"|/v1/mine$|/dev/v1/(mine|time)$|/control/v1/(load|wait)$"
)
SCHEMATHESIS = pathlib.Path(sys.executable).with_name("schemathesis")


@pytest.fixture
def regtest(tmp_path, monkeypatch):
    # Without HWI, a valid request for a wallet's signer gets 501. This one finds no device.
    (tmp_path / "hwi").write_text("#!/bin/sh\necho '{\"error\": \"no such device\", \"code\": -3}'\n")
    (tmp_path / "hwi").chmod(0o755)
    monkeypatch.setenv("PATH", str(tmp_path), prepend=":")
    network = Network(tmp_path, "--preset", "regtest", "--nodes", "1")
    yield network
    assert network.stop() == 0


def ask(folder, service, left_out="importLabels"):
    """Runs schemathesis against a service; returns what it found."""
    headers = [f"{name}: {value}" for name, value in bearer(service.get("token", "none")).items()]
    arguments = [
        SCHEMATHESIS, "run", f"{service['url']}/openapi.json", "--header", *headers, "--phases", "fuzzing",
        "--max-examples", "4", "--generation-deterministic", "--checks", CHECKS,
        "--exclude-path-regex", NOT_ASKED, "--exclude-operation-id", left_out, "--warnings", "off", "--no-color",
        # How fast a busy machine makes up requests says nothing of the service.
        "--suppress-health-check", "too_slow",
        # Signing a message for a foreign address derives 20,000 keys, which is slow in a debug build.
        "--request-timeout", "120",
    ]
    done = subprocess.run(arguments, cwd=folder, capture_output=True, text=True)
    return "" if done.returncode == 0 else done.stdout + done.stderr


def test_answers_are_as_documented(regtest, tmp_path):
    endpoints = regtest.endpoints
    services = [endpoints["nodes"][0], endpoints["miner"], endpoints["explorer"], endpoints["wallet"]]
    with concurrent.futures.ThreadPoolExecutor(len(services)) as pool:
        found = list(pool.map(lambda service: ask(tmp_path, service), services))
    assert not any(found), "\n".join(found)


def test_a_validator_answers_as_documented(tmp_path):
    sealed = Network(tmp_path, "--engine", "pos", "--slot-time", "1s", "--nodes", "1")
    found = ask(tmp_path, sealed.endpoints["validators"][0])
    assert sealed.stop() == 0
    assert not found, found


def test_the_control_plane_answers_as_documented(regtest, tmp_path):
    found = ask(tmp_path, regtest.endpoints["control"], left_out="stopNetwork")
    assert not found, found
