"""Runs requests and commands on a copy of a history, and records what each costs."""

import contextlib
import json
import os
import re
import shutil
import subprocess
import time
import urllib.request
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from api_client import Api
from copied_files import as_disk_snapshot
from network import PATIENCE_S, Network, Person, get, program

from .history import NAME, NETWORK_OPTIONS, PASSPHRASE, Service

# With this filter, the service logs the rows that each query returns, and the steps that SQLite takes.
COUNTING_LOG = "info,sqlx::query=debug,sqlite_steps=trace"
# How long the service lets a request read the whole history.
LONGEST_REQUEST_S = 3600


@dataclass
class Cost:
    """What one request or command has done."""

    # The operation id, or the command with its subcommand.
    subject: str
    # Whether it must read the whole history.
    is_whole: bool = False
    cpu_s: float = 0
    # The growth of the service's memory, or the peak of a command.
    peak_mb: float = 0
    rows: int = 0
    steps: int = 0
    # The HTTP status, or the exit code.
    status: int = 0
    warnings: list[str] = field(default_factory=list)
    log: str = ""


def without_numbers(text: str) -> str:
    return re.sub(r"\w*\d\w*", "N", text)


def proc(pid: int, file: str, name: str) -> int:
    return int(re.findall(rf"{name}:\s+(\d+)", Path(f"/proc/{pid}/{file}").read_text())[0])


def cpu_s(pid: int) -> float:
    """Reads the CPU clock of a process, whose id Linux derives from the process id."""
    return time.clock_gettime(~pid << 3 | 2)


class Run:
    """A network and a wallet service on a copy of a history."""

    def __init__(self, history: Path, folder: Path, is_counting: bool = False) -> None:
        self.folder, self.is_counting = folder, is_counting
        self.costs: dict[str, Cost] = {}
        for name in "data", "hot":
            shutil.copytree(history / name, folder / name)
        as_disk_snapshot(folder / "hot")
        self.network = Network(folder, *NETWORK_OPTIONS)
        self.person = Person(folder, self.network, PASSPHRASE)
        self.person.environment["SYNOD_WALLET"] = NAME
        self.service: Service | None = None
        self.name = NAME

    def close(self) -> None:
        self.stop()
        self.network.stop()

    def start(self) -> None:
        """Starts the service and opens the wallet."""
        options = ["--log", COUNTING_LOG if self.is_counting else "info", "--unlock", f"{NAME}={self.folder / 'password'}"]
        self.service = Service(self.folder, self.network.api, *options)
        self.api = Api("wallet", {"url": self.service.url, "token": self.service.token})
        self.api.timeout = LONGEST_REQUEST_S
        self.pid = self.service.process.child.pid
        self.api("getBalance", name=NAME)
        opening = Cost("serve", is_whole=True, cpu_s=cpu_s(self.pid), peak_mb=proc(self.pid, "status", "VmRSS") / 1024)
        self.costs.setdefault("serve, until the first balance", opening)
        if self.name != NAME:
            self.api("loadTestWallet", {"alias": self.name})

    def stop(self) -> None:
        if self.service:
            self.service.process.stop()
        self.service = None

    def mine(self, blocks: int = 1) -> None:
        self.network.control.mine(blocks)

    def settle(self) -> None:
        """Mines what is in the mempool, and further blocks until that is final."""
        self.mine()
        height = self.chain()["height"]
        while self.chain()["finalized"]["height"] < height:
            assert self.chain()["height"] < height + 100, "finality has stopped"
            self.mine()

    def chain(self) -> Any:
        return get(f"{self.network.node()}/v1/chain").json

    def prepare(self, operation: str, body: Any = None, /, **parameters: Any) -> Any:
        """Sends a request that is not measured."""
        return self.api(operation, body, **self.with_name(operation, parameters))

    def with_name(self, operation: str, parameters: dict[str, Any]) -> dict[str, Any]:
        return {"name": self.name, **parameters} if "{name}" in self.api.operations[operation]["path"] else parameters

    @contextlib.contextmanager
    def measuring(self, operation: str, case: str, is_whole: bool) -> Iterator[Cost]:
        assert self.service
        cost, described = Cost(operation, is_whole), self.api.operations[operation]
        title = f"{described['method'].upper()} {described['path'].removeprefix('/v1/wallets/{name}') or '/'}"
        # The effects of earlier steps are applied first.
        self.api.send("getBalance", name=self.name)
        Path(f"/proc/{self.pid}/clear_refs").write_text("5")
        memory, read, logged = proc(self.pid, "status", "VmRSS"), proc(self.pid, "io", "rchar"), self.service.log.stat().st_size
        started = cpu_s(self.pid)
        yield cost
        cost.cpu_s = cpu_s(self.pid) - started
        cost.peak_mb = max(proc(self.pid, "status", "VmHWM") - memory, 0) / 1024
        with self.service.log.open() as log:
            log.seek(logged)
            cost.log = log.read()
        cost.rows = sum(map(int, re.findall(r'rows_returned\W+(\d+)', cost.log)))
        cost.steps = sum(map(int, re.findall(r'\bsteps\W+(\d+)', cost.log)))
        first = self.costs.setdefault(f"{title}, {case}" if case else title, cost)
        # Of a repeated request, the least time counts.
        first.cpu_s = min(first.cpu_s, cost.cpu_s)
        # A service keeps a history that it has loaded, which would hide that the next requests need it too.
        database = self.folder / "hot" / f"{self.name}.sqlite"
        has_read_much = "{name}" in described["path"] and proc(self.pid, "io", "rchar") - read > database.stat().st_size / 10
        if has_read_much and not self.is_counting:
            self.restart()

    def restart(self) -> None:
        self.stop()
        self.start()

    def call(self, operation: str, body: Any = None, /, case: str = "", whole: bool = False, status: int = 0, **parameters: Any) -> Any:
        """Measures a request, which must succeed or have the given status. Without a body, it is the document's example."""
        key = parameters.pop("key", None)
        with self.measuring(operation, case, whole) as cost:
            self.api.headers |= {"Idempotency-Key": key} if key else {}
            cost.status, value = self.api.send(operation, body, **self.with_name(operation, parameters))
            self.api.headers.pop("Idempotency-Key", None)
        assert cost.status == status if status else cost.status < 300, (operation, case, cost.status, value)
        if isinstance(value, dict):
            cost.warnings = [without_numbers(it) for it in [value.get("warning"), *value.get("warnings", [])] if it]
        return value

    def subscribe(self, operation: str, whole: bool = False) -> None:
        """Measures the opening of an event stream."""
        with self.measuring(operation, "", whole) as cost:
            url = self.api.url + self.api.operations[operation]["path"].format(name=self.name)
            with urllib.request.urlopen(urllib.request.Request(url, headers=self.api.headers), timeout=PATIENCE_S) as stream:
                cost.status = stream.status

    def command(self, subject: str, *arguments: Any, case: str = "", whole: bool = False, code: int = 0) -> Any:
        """Measures a command, which must end with an exit code. Returns the data of its JSON document."""
        line = [program("synod-wallet"), *subject.split(), *map(str, arguments), "--json", "--yes"]
        with open(self.folder / "stdout", "w+") as stdout, open(self.folder / "stderr", "w+") as stderr:
            child = subprocess.Popen(
                line, stdin=subprocess.DEVNULL, stdout=stdout, stderr=stderr, env=self.person.environment, cwd=self.folder
            )
            _, status, usage = os.wait4(child.pid, 0)
        child.returncode = os.waitstatus_to_exitcode(status)
        output = (self.folder / "stdout").read_text()
        assert child.returncode == code, (line, output[:1000], (self.folder / "stderr").read_text())
        document = json.loads(output.splitlines()[-1] if subject == "record watch" else output)
        cost = Cost(subject, whole, usage.ru_utime + usage.ru_stime, usage.ru_maxrss / 1024, status=code)
        cost.warnings = [without_numbers(it) for it in document.get("warnings", [])]
        self.costs.setdefault(f"{subject}, {case}" if case else subject, cost)
        return document.get("data")
