"""The commands that control a network: typed as docs/network.md has them, and nothing is left behind."""

import json
import pathlib
import urllib.error

import pytest

import documented
from network import get, wait_for
from reader import Reader

PAGE = "docs/network.md"
SECTION = "Make things go wrong"


@pytest.fixture
def reader(tmp_path):
    reader = Reader(tmp_path)
    try:
        yield reader
    finally:
        reader.close()


def has_ended(process):
    try:
        state = pathlib.Path(f"/proc/{process}/stat").read_text()
    except FileNotFoundError:
        return True
    # Its parent may still have to take note of its end.
    return state.rpartition(")")[2].split()[0] in "ZX"


def test_the_section_works_as_it_is_written_and_leaves_no_process_behind(reader):
    commands = [command for command in documented.typed(PAGE) if command.section == SECTION]
    assert commands[0].text.startswith("synod up --detach") and commands[-1].text == "synod down"
    process = None
    for command in commands:
        code, output = reader.type(command.text)
        assert code == 0, f"{PAGE}:{command.line}: {command.text}\n{output}"
        if process is None:
            node = reader.network.node()
            code, output = reader.shell.run("synod status --json")
            assert code == 0, output
            process = json.loads(output)["data"]["process"]
    with pytest.raises(urllib.error.URLError):
        get(f"{node}/health/live")
    wait_for("the network's process to end", lambda: has_ended(process))
    code, output = reader.shell.run("synod status")
    assert code == 3 and "synod up" in output, output
