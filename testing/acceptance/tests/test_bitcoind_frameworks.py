"""The unmodified test frameworks of Bitcoin Core and Core Lightning run the tests in `frameworks/` against our `bitcoind`.

Each has its own process, because both change the logging, and Core's also the environment and the event loop."""

import contextlib
import os
import pathlib
import random
import socket
import subprocess
import sys

import pytest

from drop_in import LOGIN, bitcoind
from network import PATIENCE_S, program

SCRIPTS = pathlib.Path(__file__).parent / "frameworks"
MAX_NODES = 3
# Core's framework puts a node's RPC port this far above its peer port.
RPC_PORT_OFFSET = 5000


@pytest.fixture(scope="module")
def build(tmp_path_factory):
    """A directory laid out like a build of Core."""
    folder = tmp_path_factory.mktemp("build")
    subprocess.run([program("synod"), "compat", "link", folder / "src"], check=True, capture_output=True)
    (folder / "config.ini").write_text(
        f"[environment]\nBUILDDIR={folder}\nEXEEXT=\nPACKAGE_BUGREPORT=\n[components]\nENABLE_CLI=1\nENABLE_WALLET=1\nUSE_SQLITE=1\n"
    )
    return folder


def first_free_port():
    """Finds consecutive free ports for all nodes, below those of the other tests."""
    for first in random.sample(range(11_000, 13_000), 100):
        with contextlib.suppress(OSError):
            for port in range(first, first + MAX_NODES):
                for offset in (0, RPC_PORT_OFFSET):
                    socket.create_server(("127.0.0.1", port + offset)).close()
            return first
    raise AssertionError("no free ports")


def run_python(*arguments, **variables):
    result = subprocess.run([sys.executable, *arguments], env=os.environ | variables, capture_output=True, text=True, timeout=PATIENCE_S)
    assert result.returncode == 0, result.stdout + result.stderr


@pytest.mark.parametrize("name", ["peers", "chain", "wallet"])
def test_cores_framework(name, build, tmp_path):
    options = [f"--configfile={build}/config.ini", f"--cachedir={build}/cache", f"--tmpdir={tmp_path}/nodes"]
    options += ["--portseed=0", "--randomseed=1", "--timeout-factor=2"]
    run_python(SCRIPTS / f"core_{name}.py", *options, TEST_RUNNER_PORT_MIN=str(first_free_port()))
    assert not list((build / "cache").rglob("*token")), "copies of the cached chain would share a secret"


def test_core_lightnings_fixture_reorganizes(build, tmp_path):
    options = ["--noconftest", "-p", "no:cacheprovider", "-p", "pyln.testing.fixtures"]
    variables = {"PATH": f"{build}/src:{os.environ['PATH']}", "TEST_DIR": str(tmp_path), "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}
    run_python("-m", "pytest", *options, SCRIPTS / "pyln_reorg.py", **variables)


@pytest.mark.skipif("SYNOD_SPECTER" not in os.environ, reason="set SYNOD_SPECTER to a Python 3.10 with cryptoadvance.specter 2.1.11")
def test_specter_receives_pays_and_bumps(tmp_path):
    with bitcoind(tmp_path, *LOGIN.split(), "-keypool=20") as node:
        command = [os.environ["SYNOD_SPECTER"], SCRIPTS / "specter_wallets.py", tmp_path / "specter", str(node.port)]
        subprocess.run(command, env={"HOME": str(tmp_path), "PATH": os.environ["PATH"]}, check=True, timeout=PATIENCE_S)
