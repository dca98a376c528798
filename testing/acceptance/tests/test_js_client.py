"""The JavaScript client of clients/js, by its own tests for node's runner."""

import os
import shutil
import subprocess

import pytest

from network import PATIENCE_S, ROOT, program


@pytest.mark.skipif(shutil.which("npm") is None, reason="Node.js is not installed")
def test_the_clients_own_tests_pass():
    done = subprocess.run(
        ["npm", "test"], cwd=ROOT / "clients" / "js", capture_output=True, text=True,
        env={**os.environ, "SYNOD_BIN": os.path.dirname(program("synod"))}, timeout=PATIENCE_S,
    )
    assert done.returncode == 0, done.stdout + done.stderr
    assert "pass 10\n" in done.stdout, done.stdout
