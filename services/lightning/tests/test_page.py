"""What docs/lightning.md tells people to type works as it is written, and prints what it says."""

import os
import re
import subprocess

import pytest
from documented import ROOT, named, typed
from network import free_port
from nodes import lightning_program
from reader import Reader

PAGE = "docs/lightning.md"


class LightningReader(Reader):
    """Somebody who has built `synod-lightning`, and runs a node of his own on free ports."""

    def __init__(self, folder):
        super().__init__(folder)
        programs = os.path.dirname(lightning_program())
        self.shell.run(f"export PATH={programs}:$PATH")
        self.shell.run(f"export SYNOD_LIGHTNING_LISTEN={self.ports['listen']}")
        self.shell.run(f"export SYNOD_LIGHTNING_PEER_LISTEN=127.0.0.1:{free_port()}")

    def meet(self, network):
        super().meet(network)
        self.shell.run(f"export SYNOD_LIGHTNING_EXPLORER={network.pages}")

    def start(self, text):
        started = super().start(text)
        # Other commands of the program ask the running one, so it is not stopped for them.
        log, *_ = self.lasting[-1]
        self.lasting[-1] = (log, text, None)
        return started

    def fill_in(self, text):
        if "CHANNEL" in text:
            self.known["CHANNEL"] = self.channel(re.search(r"--data \S+", text)[0])
        text = super().fill_in(text)
        if "NODE_ID@HOST:PORT" in text:
            _, address = self.shell.run("synod-lightning --data .synod/lightning/3 node")
            text = text.replace("NODE_ID@HOST:PORT", address.strip())
        return text

    def channel(self, data):
        """The first usable channel that a node shows."""
        _, shown = self.shell.run(f"synod-lightning {data} channels")
        return re.search(r"^(\w+) .* ready$", shown, re.M)[1]


@pytest.fixture
def reader(tmp_path):
    reader = LightningReader(tmp_path)
    try:
        yield reader
        reader.leave()
    finally:
        reader.close()


def promised(line):
    """The exit code and the text that the comment of a command names; `...` stands for anything."""
    _, _, comment = (ROOT / PAGE).read_text().splitlines()[line - 1].partition(" # ")
    code = re.search(r"exit code (\d+)", comment)
    text = re.search(r'"(.*)"', comment)
    parts = text[1].split("...") if text else []
    return int(code[1]) if code else 0, ".*".join(map(re.escape, parts))


def test_the_commands_of_the_page_work_one_after_the_other(reader):
    for command in typed(PAGE):
        code, text = promised(command.line)
        where = f"{PAGE}:{command.line}: {command.text}"
        ended, output = reader.type(command.text)
        assert ended == code and re.search(text, output), f"{where}\nended with {ended}:\n{output}"
        print(f"$ {command.text}\n{output.rstrip()}")


def help_of(name):
    done = subprocess.run([lightning_program(), name, "--help"], capture_output=True, text=True, check=False)
    return done.stdout if done.returncode == 0 else ""


def test_commands_within_the_text_exist():
    rows = re.findall(r"^\| (`.*?) \|", (ROOT / PAGE).read_text(), re.M)
    texts = [text for row in rows for text in re.findall("`(.*?)`", row)]
    texts += [command.text.removeprefix("synod-lightning ") for command in named(PAGE) if "synod-lightning" in command.text]
    assert len(texts) > 10
    for text in texts:
        found = help_of(text.split()[0])
        assert found, text
        for option in re.findall(r"--[a-z-]+", text):
            assert f"{option} " in found or f"{option}\n" in found, text
