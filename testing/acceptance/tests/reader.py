"""Somebody who types what the documentation says.

Each line goes into the shell as it is written, right after the one before. As under `bash -e`, each has to succeed. Nothing is waited
for and no option is added, except:

* **Ports.** Networks come up on free ports (`synod up --ports auto`); `localhost:9330` and the other ports of the
  documentation stand for theirs, any other port for a free one. Wallets are told where the explorer is.
* **Placeholders** in capitals stand for what was printed last (`ADDRESS`, `TXID`, `KEY`, ...) or for a file.
* **Passwords** of wallets are in a file.
* **Machines.** `cold$` and `hot$` have a home each; files in the working directory travel.
* **Builds.** A stand-in for `cargo` links the programs under test into `target/debug`, or with `--release` into `target/release`.
"""

import json
import os
import pathlib
import re
import shlex
import subprocess
import urllib.parse

from network import PATIENCE_S, ROOT, SOMEBODY, Services, free_port, get, program, wait_for
from shell import Shell

# Commands that last until Ctrl-C.
UP = "(synod|cargo run --) up"
LASTING = re.compile(rf"(?!.*&$)({UP}(?!.* --detach)|synod-node run|synod-lightning run|synod-validator (run|signer)|synod-wallet serve)")
HASH = r"[0-9a-f]{64}"
CARGO = """#!/bin/sh -e
case "$2" in --release) built=target/release ;; *) built=target/debug ;; esac
mkdir -p $built
[ "$1" = run ] || exec ln -sf {programs}/synod {programs}/synod-* $built
ln -sf {programs}/synod $built
shift 2
exec $built/synod "$@"
"""


class Reader:
    """Types commands and remembers what they print."""

    def __init__(self, folder, is_installed=True):
        listen = f"127.0.0.1:{free_port()}"
        self.shell = Shell(folder, environment(folder, listen, is_installed))
        self.machine = "one"
        self.network = None
        # The file that each lasting command prints to, its program, and the network that it is.
        self.lasting = []
        self.ports = {"listen": listen}
        self.known = {"ADDRESS": SOMEBODY, "DIR": "place", "VOUT": "1"}

    def type(self, text, machine=None):
        """Types a command; returns its exit code and what it printed."""
        home = self.shell.folder / "homes" / (machine or self.machine)
        home.mkdir(parents=True, exist_ok=True)
        self.shell.run(f"export HOME={home}")
        text = self.fill_in(text)
        for log, name, _ in list(self.lasting):
            # It holds the files that the next command of its program needs.
            if name != "synod" and name == text.split()[0]:
                self.stop(log)
        if LASTING.match(text):
            return self.start(text)
        # A comparison computes for minutes in a debug build.
        code, output = self.shell.run(text, PATIENCE_S * (5 if text.startswith("synod compare") else 1))
        if code == 0:
            self.learn(text, output)
        return code, output

    def fill_in(self, text):
        """Puts values in the place of ports and placeholders."""
        text = re.sub(r"\b(localhost|127\.0\.0\.1):(\d+)", lambda it: self.port(it[2]), text)
        text = text.replace("--listen ADDR", f"--listen {self.ports['listen']}")
        text = text.replace("--node-token-file FILE", "--node-token-file node.token")
        text = text.replace("--passphrase-file FILE", "--passphrase-file password")
        if spent := re.search("stake (unbond|renew|redelegate)", text):
            kind = "vote" if spent[1] == "redelegate" else "bond"
            text = re.sub("TXID:(VOUT|1)", lambda _: self.known[kind], text)
        if "stake redelegate" in text:
            text = text.replace("KEY", self.another_delegate())
        if re.match(UP, text) and "--ports" not in text:
            text += " --ports auto"
        names = "|".join(self.known)
        return re.sub(rf"(?<![\w$-])({names}|FILE)\b", lambda it: self.known.get(it[1], "file"), text)

    def port(self, number):
        if number not in self.ports:
            self.ports[number] = f"127.0.0.1:{free_port()}"
        return self.ports[number]

    def learn(self, text, output):
        """Remembers what placeholders stand for from now on."""
        if text.startswith("synod up"):
            self.meet(self.network_of(text))
        elif text.startswith("synod down"):
            self.network = None
        for line in output.splitlines():
            for name, value in re.findall(rf"^(key|anchor) +({HASH})$", line):
                self.known[name.upper()] = value
                self.known["HEX" if name == "anchor" else name.upper()] = value
            # What `stake status` lists.
            if stake := re.match(rf"({HASH}:\d+) .* (bond|vote) ", line):
                self.known[stake[2]] = stake[1]
            if re.fullmatch(r"bcrt1\w+", line):
                self.known["ADDRESS"] = line
            if re.fullmatch(HASH, line):
                self.known["TXID"] = line

    def another_delegate(self):
        """One of the delegates that the network began with."""
        return get(f"{self.network.pages}/v1/validators").json["validators"][0]["delegate"]

    def start(self, text):
        """Types a command that lasts, and waits until it answers."""
        name = "synod" if re.match(UP, text) else text.split()[0]
        log = self.shell.start(text)
        self.lasting.append((log, name, None))
        if name == "synod":
            self.follow(text, log)
        else:
            listen = re.search(r"--listen (\S+)", text)
            live = f"http://{listen[1] if listen else self.ports['listen']}/health/live"
            wait_for(text, lambda: self.check_running(log) and get(live).status == 200)
        return 0, log.read_text()

    def check_running(self, log):
        assert self.shell.is_running(log), log.read_text()
        return True

    def follow(self, text, log):
        """Takes the network that comes up for the one that is meant from now on."""
        # Printed after the file with its endpoints is written.
        wait_for(text, lambda: self.check_running(log) and "Ctrl-C" in log.read_text())
        network = self.network_of(text)
        self.lasting[-1] = (log, "synod", network)
        self.meet(network)

    def network_of(self, text):
        """The network that a command has brought up."""
        place = re.search(r"--data (\S+)", text)
        file = self.shell.folder / (place[1] if place else ".synod") / "endpoints.json"
        return Services(json.loads(file.read_text()))

    def meet(self, network):
        self.network = network
        ends = network.endpoints
        first = ends["validators"][0] if ends["validators"] else ends.get("miner", ends["nodes"][0])
        urls = {
            "9330": network.node(), "9332": network.pages, "9333": ends["wallet"]["url"],
            "9334": first["url"], "9331": first["url"], "9335": network.esplora_root,
            "9339": ends["control"]["url"],
        }
        self.ports.update({port: urllib.parse.urlsplit(url).netloc for port, url in urls.items()})
        self.known["URL"] = network.node()
        (self.shell.folder / "node.token").write_text(ends["nodes"][0]["token"])
        self.shell.run(f"export SYNOD_EXPLORER={network.api}")

    def stop(self, log):
        self.lasting = [it for it in self.lasting if it[0] != log]
        assert self.shell.stop(log) == 0, log.read_text()

    def leave(self, keep=0):
        """Presses Ctrl-C on all that lasts but the first ones, the last first."""
        while len(self.lasting) > keep:
            self.stop(self.lasting[-1][0])
        if self.lasting and self.lasting[0][2]:
            self.meet(self.lasting[0][2])

    def close(self):
        """Ends the shell and all that it has started, also networks that go on without it."""
        for socket in list(self.shell.folder.rglob("control.sock")):
            # The shell may be busy with the command that failed.
            subprocess.run([program("synod"), "down", "--data", socket.parent], capture_output=True, check=False)
        self.shell.close()


def environment(folder, listen, is_installed):
    """What a reader's machine has: cargo, a password file, a free port to listen on, and perhaps the programs."""
    password = folder / "password"
    password.write_text("a long passphrase\n")
    password.chmod(0o600)
    tools = folder / "tools"
    tools.mkdir()
    programs = os.path.dirname(program("synod"))
    cargo = tools / "cargo"
    cargo.write_text(CARGO.format(programs=shlex.quote(programs)))
    cargo.chmod(0o755)
    others = [without_synod(it, tools / f"path-{index}") for index, it in enumerate(os.environ["PATH"].split(":"))]
    return {
        "PATH": ":".join([str(tools), *([programs] if is_installed else []), *others]),
        "CHECKOUT": str(ROOT),
        # Most modules that pip would compile are never imported.
        "PIP_COMPILE": "0",
        "PIP_DISABLE_PIP_VERSION_CHECK": "1",
        "SYNOD_WALLET_PASSWORD_FILE": str(password),
        "SYNOD_NODE_LISTEN": listen,
        "SYNOD_VALIDATOR_LISTEN": listen,
    }


def without_synod(directory, spare):
    """Returns a directory with the same commands but Synod's. The Debian package puts those beside `bash`."""
    folder = pathlib.Path(directory).absolute()
    if not any(folder.glob("synod*")):
        return directory
    spare.mkdir()
    for command in folder.iterdir():
        if not command.name.startswith("synod"):
            (spare / command.name).symlink_to(command)
    return str(spare)
