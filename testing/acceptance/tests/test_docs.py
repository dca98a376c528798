"""What the documentation tells people to type works as it is written; `reader` says what is filled in."""

import itertools
import re
import shutil

import pytest

import documented
from network import ROOT, SOMEBODY, Node
from programs import has_option, help_of
from reader import LASTING, UP, Reader

# Commands that come too early for somebody who reads without a pause, and the exit codes that the pages print for them.
TOO_EARLY = {
    "stake withdraw": 3,  # nothing is free before the network's unbonding blocks have passed
    "stake renew": 3,  # only a candidate on the bench comes back
    "--branch hot": 5,  # the delays of contracts have not passed
    "--branch heir": 5,
    "--branch sender": 5,
}
# Stories that tell their readers to follow another story first.
FOLLOWS = {"lost-key": "shared-wallet"}


@pytest.fixture
def reader(tmp_path, part):
    reader = Reader(tmp_path, is_installed=part.name not in ("readme", "processes", "tour"))
    try:
        yield reader
        reader.leave()
    finally:
        reader.close()


def type_all(reader, commands):
    printed = ""
    for command in commands:
        if command.text.startswith(("npm ", "node ")) and not shutil.which("npm"):
            pytest.skip("Node.js is not installed")
        if command.text.startswith("age-keygen ") and not shutil.which("age"):
            pytest.skip("age is not installed")
        code, output = reader.type(command.text, command.machine)
        where = f"{command.page}:{command.line}: {command.text}"
        assert code == 0, f"{where}\nended with {code}:\n{output}"
        early = [str(expected) for text, expected in TOO_EARLY.items() if text in command.text]
        assert re.findall(r"^too early: exit code (\d+)$", output, re.M) in ([], early), f"{where}\n{output}"
        printed += output
        if command.output:
            assert documented.shows(command.output, printed), f"{where}\nthe page shows:\n{command.output}the block printed:\n{printed}"
        if command.ends_block:
            printed = ""


def give_node(folder):
    """Makes the data directory `node`, with a short chain of the preset devnet."""
    made = Node(folder / "made", "devnet", "--dev")
    made.mine(12, SOMEBODY)
    assert made.stop() == 0
    (made.folder / "data").rename(folder / "node")


def prepare(reader, section, texts):
    """Brings the reader to where a section begins: with a node or a running network, and coins to stake.

    Wallets of one network are of no use on another, so that one is met on a machine of its own.
    """
    reader.machine = "one"
    if any(text.startswith("synod up") for text in texts):
        return
    if any(text.startswith("synod-node") for text in texts):
        if not (reader.shell.folder / "node").exists():
            give_node(reader.shell.folder)
        return
    wants_stake = any(re.search("synod-validator|synod-wallet stake", text) for text in texts)
    if reader.network and not wants_stake:
        return
    reader.machine = "staking" if wants_stake else "one"
    data = "staking" if wants_stake else ".synod"
    kind = "--engine dpos --slot-time 1s --validators 2" if wants_stake else "--preset regtest"
    before = [f"synod up --data {data} --nodes 1 {kind}"]
    if any("stake bond" in text for text in texts):
        before += ["synod-wallet create staker", "synod-wallet address new"]
        before += [f"synod faucet --data {data} ADDRESS 10btc --wait"] * 2
        before += ["synod-validator key new --data DIR --node URL --passphrase-file FILE"]
    for text in before:
        code, output = reader.type(text)
        assert code == 0, f"{text}\n{output}"


# Lightning is built on its own, and its tests read its page.
PAGES = [page for page in documented.PAGES if page != "docs/lightning.md"]
PARTS = [part for page in documented.PAGES for part in documented.parts(page) if documented.typed_in(part)]


def title(part):
    return f"{part.page}-{part.name}".rstrip("-")


@pytest.mark.parametrize("part", [it for it in PARTS if it.kind in ("story", "sections")], ids=title)
def test_the_commands_of_a_page_work_one_after_the_other(part, reader):
    for name, text in documented.files(part).items():
        (reader.shell.folder / name).write_text(text)
    if part.name in FOLLOWS:
        type_all(reader, documented.typed_in(documented.part(FOLLOWS[part.name])))
    if part.kind == "story":
        return type_all(reader, documented.typed_in(part))
    for section, commands in itertools.groupby(documented.typed_in(part), lambda it: it.section):
        commands = list(commands)
        reader.leave(keep=1)
        prepare(reader, section, [command.text for command in commands])
        type_all(reader, commands)


@pytest.mark.parametrize("part", [it for it in PARTS if it.kind != "untyped"], ids=title)
def test_a_pasted_block_does_not_hang_or_need_ports_that_are_taken(part):
    are_ports_taken = False
    for command in documented.typed_in(part):
        where = f"{part.page}:{command.line}: {command.text}"
        assert command.ends_block or not LASTING.match(command.text), f"{where}\nruns until Ctrl-C, so the next line never starts"
        if re.match(UP, command.text) and "--ports" not in command.text:
            assert not are_ports_taken, f"{where}\nneeds the ports of a network that still runs"
            are_ports_taken = True
        elif command.text.startswith("synod down"):
            are_ports_taken = False


@pytest.mark.parametrize("page", PAGES)
def test_no_command_has_a_comment_for_zsh_to_pass_on(page):
    lines = (ROOT / page).read_text().splitlines()
    assert [it.line for it in documented.typed(page) if re.search(r"\s#\s", lines[it.line - 1])] == []


@pytest.mark.parametrize("page", PAGES)
def test_commands_within_the_text_exist(page):
    for command in documented.named(page):
        words = command.text.split()
        names = list(itertools.takewhile(lambda word: re.fullmatch("[a-z][a-z-]*", word), words))
        # The last ones may be values.
        known = [" ".join(names[:end]) for end in range(len(names), min(len(names), 2) - 1, -1) if help_of(" ".join(names[:end]))]
        assert known, f"{page}:{command.line}: {command.text}"
        for option in re.findall(r"(?<= )--[a-z-]+", command.text):
            assert has_option(known[0], option), f"{page}:{command.line}: {command.text}"


@pytest.mark.parametrize("installed", [["synod", "synod-wallet"], ["synod"]])
def test_a_reader_has_all_commands_but_the_installed_ones_of_synod(tmp_path, monkeypatch, installed):
    system = tmp_path / "bin"
    system.mkdir()
    for name in *installed, "neighbor":
        (system / name).symlink_to(shutil.which("true"))
    monkeypatch.setenv("PATH", str(system), prepend=":")
    reader = Reader(tmp_path, is_installed=False)
    try:
        assert [reader.type(f"command -v {name}")[0] for name in ("synod", "synod-wallet", "neighbor")] == [1, 1, 0]
    finally:
        reader.close()
