"""What `cargo install` builds brings up a network, far from the checkout. Each way is a whole build."""

import json
import os
import re
import subprocess

import pytest

from network import PATIENCE_S, ROOT

pytestmark = pytest.mark.skipif(not os.environ.get("SYNOD_INSTALL"), reason="builds for many minutes; set SYNOD_INSTALL=1")


@pytest.mark.parametrize("page", ["docs/testing.md", "README.md", "docs/introduction.md"])
def test_the_installed_program_brings_up_a_network(page, tmp_path):
    line = re.search(r"cargo install [^`#\n]+", (ROOT / page).read_text())[0].replace('"file://$PWD"', ROOT.as_uri())
    subprocess.run([*line.split(), "--root", tmp_path], cwd=ROOT, check=True)

    def synod(*arguments):
        command = [tmp_path / "bin" / "synod", *arguments, "--json"]
        done = subprocess.run(command, cwd=tmp_path, capture_output=True, timeout=PATIENCE_S)
        assert done.returncode == 0, done
        return json.loads(done.stdout)

    synod("up", "--detach", "--ports", "auto")
    try:
        assert len(synod("mine", "2")["data"]["blocks"]) == 2
        assert all(client["works"] for client in synod("doctor")["data"]["clients"])
    finally:
        synod("down")
