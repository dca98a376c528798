"""Short sequences of what people do to a network of `synod up`, on the default ports in a network namespace.

A network whose files are whole and whose ports are free starts, with its own blocks and payments. Any other command names the cause
and a command that works, which the user here runs. After a jump of the clock, the next payment works at once.
By default there are a few sequences. SYNOD_LIFE_SEQUENCES takes that many of the enumeration,
the shortest first, and SYNOD_LIFE_SEED orders those of one length and chooses between two remedies."""

import itertools
import os
import random
import shutil
import socket

import pytest

from containers import own_network
from network import SOMEBODY, wait_for
from projects import REGTEST, advice, is_alive, projects

JUMPS = ["minutes", "days", "years"]
ACTIONS = ["stop", "kill", "start", "copy", "move", "delete", "ports", "spend", "second", *JUMPS]
IN_CI = ["stop second", "copy start", "spend kill", "delete start", "move second", "move spend", "minutes days kill years"]
SEED = int(os.environ.get("SYNOD_LIFE_SEED", "1"))
MAX_LENGTH = 4
OPTIONS = f"{REGTEST} --nodes 2"


def has_effect(sequence):
    """Whether each action has something to act on. A sequence with one that has not is the same as a shorter one."""
    exists = runs = True
    for action in sequence:
        if (action in ("stop", "kill") and not runs) or (action in ("copy", "move", "delete", "spend", *JUMPS) and not exists):
            return False
        exists = action != "delete" and (exists or action in ("start", "ports", "second"))
        runs = action in ("start", "ports", "spend", "second", *JUMPS) or (runs and action == "move")
    return True


def sequences():
    if "SYNOD_LIFE_SEQUENCES" not in os.environ:
        return IN_CI
    found = []
    for length in range(1, MAX_LENGTH + 1):
        possible = [" ".join(it) for it in itertools.product(ACTIONS, repeat=length) if has_effect(it)]
        found += random.Random(SEED).sample(possible, len(possible))
    return found[: int(os.environ["SYNOD_LIFE_SEQUENCES"])]


class User:
    """Acts on the current project, and remembers what each network has confirmed."""

    def __init__(self, create, prefers_other_ports):
        self.create, self.prefers_other_ports = create, prefers_other_ports
        self.confirmed = {}  # The tip and bob's balance, by project.
        self.moved_from = {}  # The former project of each network that was moved while it ran.
        self.vacated = None
        self.has_auto_ports = set()
        self.current = create()
        self.start()

    def follow(self, project, line):
        """Runs a command. If it fails, checks the cause, follows the advice, and repeats it."""
        done = project.attempt(line)
        if done.returncode == 0:
            return
        error, is_up = done.stderr, line.startswith("up")
        if "already in use by" in error:
            [holder] = [it for it in self.confirmed if it.pid and f"{it.directory} (process {it.pid})" in error]
            assert "add --ports auto" in error
            if self.prefers_other_ports:
                self.has_auto_ports.add(project)
                return self.follow(project, f"{line.removesuffix(' --ports default')} --ports auto")
            stopped = holder
        elif "was moved" in error:
            assert project in self.moved_from, error
            stopped = project
        elif "in use by another process" in error:
            assert is_up and project.pid, error
            stopped = project
        else:
            assert "no network is running" in error and not is_up and not project.pid, error
            stopped = None
        assert advice(error), error
        for command in advice(error):
            if command.startswith("up"):
                self.up(project, command if "--detach" in command else f"{command} --detach")
            elif command.startswith("status") and project in self.moved_from:
                # It shows the network, and fails with the cause once a service has noticed the move.
                shown = project.attempt(command)
                assert f"process {project.pid}" in shown.stdout and (shown.returncode == 0 or "was moved" in shown.stderr), shown
            else:
                project.run(command)
            if command.startswith("down"):
                self.has_stopped(stopped)
        done = project.attempt(line)
        if is_up and done.returncode != 0:
            # Another network may have a further port.
            assert "already in use by" in done.stderr and done.stderr != error, done.stderr
            return self.follow(project, line)
        assert done.returncode == 0, (error, done.stderr)

    def has_stopped(self, project):
        project.wait_for_exit()
        self.moved_from.pop(project, None)

    def up(self, project, line):
        self.follow(project, line)
        for moved in [it for it, former in self.moved_from.items() if former is project]:
            # It would write into the new network.
            self.has_stopped(moved)
        if project in self.confirmed:
            self.check(project)

    def check(self, project):
        assert (project.tips(), project.data("balance bob")["confirmed_sat"]) == self.confirmed[project]
        assert project.outside_peers() == set()

    def pay(self, project):
        """Confirms a payment that no other network has, so that a copy and its original diverge."""
        _, balance = self.confirmed.get(project, (None, 100_000_000))
        amount = 10_000 + int(project.folder.name.split()[-1])
        # A new block gives an empty faucet coins again.
        self.follow(project, "mine")
        project.run(f"faucet bob {amount}sat")
        self.confirmed[project] = {project.data("mine")["blocks"][-1]}, balance + amount

    def start(self, options=""):
        self.up(self.current, f"up --detach {OPTIONS}{options}")
        self.pay(self.current)

    def stop(self):
        self.current.run("down")
        self.has_stopped(self.current)

    def kill(self):
        self.current.kill()
        self.has_stopped(self.current)

    def copy(self):
        copy = self.current.copy_to(self.create())
        self.confirmed[copy] = self.confirmed[self.current]
        if self.current in self.has_auto_ports:
            self.has_auto_ports.add(copy)
        self.current = copy

    def move(self):
        old, new = self.current, self.create()
        old.directory.rename(new.directory)
        self.confirmed[new], new.pid, old.pid = self.confirmed.pop(old), old.pid, None
        if new.pid:
            self.moved_from[new] = self.moved_from.pop(old, old)
        self.has_auto_ports = {new if it is old else it for it in self.has_auto_ports}
        self.current, self.vacated = new, old

    def delete(self):
        # The user does not wait for the process.
        project, deleted = self.current, self.create()
        with project.frozen():
            shutil.rmtree(project.directory)
        deleted.pid, project.pid = project.pid, None
        del self.confirmed[project]
        self.moved_from.pop(project, None)
        self.has_auto_ports.discard(project)
        return deleted.wait_for_exit

    def ports(self):
        self.has_auto_ports ^= {self.current}
        self.start(" --ports auto" if self.current in self.has_auto_ports else " --ports default")

    def spend(self):
        project = self.current
        self.follow(project, "mine")
        project.run(f"wallet -w bob send {SOMEBODY} --max --yes")
        self.confirmed[project] = {project.data("mine")["blocks"][-1]}, 0
        self.pay(project)
        project.run(f"wallet -w faucet send {SOMEBODY} --max --yes")

    def minutes(self):
        self.jump("25m", expires=False)

    def days(self):
        self.jump("13d", expires=False)

    def years(self):
        self.jump("1100d", expires=True)

    def jump(self, duration, expires):
        """Moves the clock while a payment waits, and then spends the change of that payment."""
        project = self.current
        self.follow(project, "mine")
        project.run("faucet bob 1000000sat")
        project.run("mine")
        # Amounts of their own, so that no payment looks like an earlier one.
        amount = 200_000 + 1000 * project.data("block")["height"]
        send = f"wallet -w bob send {SOMEBODY} --fee-from-amount --yes --amount"
        project.run(f"{send} {self.confirmed[project][1] + 1_000_000 - 2 * amount}sat")
        jumped = project.attempt(f"time advance {duration}")
        assert jumped.returncode == 0 and ("expires 1 waiting payment" in jumped.stderr) == expires, jumped
        txid = project.data(f"{send} {amount + 100_000}sat")["txid"]
        assert project.data(f"wallet -w bob tx show {txid}")["created_at"] == project.data("time show")["unix"]
        self.confirmed[project] = {project.data("mine")["blocks"][-1]}, amount - 100_000
        self.check(project)

    def second(self):
        self.current, self.vacated = self.vacated or self.create(), None
        self.start()

    def finish(self):
        """Runs all networks side by side. Each in turn gets the longest chain, and none takes another's blocks."""
        self.prefers_other_ports = True
        for project in self.confirmed:
            if project.pid:
                assert is_alive(project.pid), "a network has stopped by itself"
            else:
                self.up(project, "up --detach")
        for count, project in enumerate(self.confirmed, 1):
            self.follow(project, f"mine {10 * count}")
            self.confirmed[project] = {project.data("mine")["blocks"][-1]}, self.confirmed[project][1]
        for project in self.confirmed:
            self.check(project)


@pytest.fixture
def create(tmp_path):
    with own_network(), projects(tmp_path) as create:
        yield create


@pytest.mark.parametrize("sequence", sequences())
def test_a_network_starts_with_its_payments_or_names_a_command_that_works(sequence, create):
    user = User(create, prefers_other_ports=random.Random(f"{SEED} {sequence}").random() < 0.5)
    waits = [getattr(user, action)() for action in sequence.split()]
    user.finish()
    for wait in filter(None, waits):
        wait()


def test_a_port_error_names_the_network_or_the_program_that_has_the_port(create):
    first, second = create().up(f"{REGTEST} --nodes 1"), create()
    error = second.run(f"up --detach {REGTEST} --nodes 1", code=1)
    assert f"the network in {first.directory} (process {first.pid})" in error
    second.run(advice(error)[0])
    first.wait_for_exit()
    with socket.create_server(("127.0.0.1", 9332)):
        assert f"(process {os.getpid()})" in second.run("up --detach", code=1)


def test_a_deleted_network_leaves_the_files_of_its_successor_alone(create):
    project, old = create().up(f"{REGTEST} --nodes 1"), create()
    with project.frozen():
        shutil.rmtree(project.directory)
        error = project.run(f"up --detach {REGTEST} --nodes 1", code=1)
        assert f"{project.directory} was deleted" in error and f"`kill -9 {project.pid}`" in error
        old.pid = project.pid
        # Stands for the files of a new network that a graceful stop would replace or remove.
        (project.directory / "nodes/1").mkdir(parents=True)
        (project.directory / "control.sock").touch()
        before = sorted(project.directory.rglob("*"))
    old.wait_for_exit()
    assert sorted(project.directory.rglob("*")) == before


def test_a_moved_network_runs_on_and_writes_nothing_at_its_former_path(create):
    former, moved = create().up(f"{REGTEST} --nodes 1"), create()
    former.directory.rename(moved.directory)
    for line in "snapshot save before", "node add", "node stop node-1":
        assert f"`synod down --data '{moved.directory}'`" in moved.run(line, code=5)
    assert "was moved" in wait_for("the wallets to miss their files", lambda: moved.attempt("status").stderr)
    assert is_alive(former.pid)
    moved.run("down")
    assert not former.directory.exists()


def test_a_deleted_ephemeral_network_frees_its_memory(create):
    project = create().up("--test --nodes 1")
    files = (project.directory / "ephemeral-network").resolve()
    shutil.rmtree(project.directory)
    project.wait_for_exit()
    assert not files.exists() and not project.directory.exists()
