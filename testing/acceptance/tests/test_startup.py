"""Failed starts, and the permissions of what a start creates."""

import os
import socket
import subprocess

import pytest

from drop_in import bitcoind
from network import PATIENCE_S, Network, program


def failure_of(name, *arguments, code=1):
    command = [program(name), *arguments]
    environment = os.environ | {"SYNOD_LOG": "error"}
    done = subprocess.run(command, env=environment, capture_output=True, text=True, timeout=PATIENCE_S, check=False)
    assert done.returncode == code, done.stderr
    [line] = done.stderr.splitlines()
    return line


def test_a_node_does_not_start_without_its_peer_port(tmp_path):
    with socket.create_server(("127.0.0.1", 0)) as taken:
        address = f"127.0.0.1:{taken.getsockname()[1]}"
        error = failure_of("synod-node", "run", "--data", tmp_path, "--listen", "127.0.0.1:0", "--peer-listen", address)
    assert address in error


@pytest.mark.parametrize("engine", ["pow", "pos", "raft"])
def test_a_bad_label_file_stops_the_services_that_have_started(tmp_path, engine):
    data, labels = tmp_path / "data", tmp_path / "labels"
    labels.write_text("junk\n")
    error = failure_of("synod", "up", "--ports", "auto", "--engine", engine, "--data", data, "--labels", labels)
    assert str(labels) in error
    # A node that stops in order empties its write-ahead log.
    assert list(data.glob("nodes/*/node.sqlite"))
    assert not [log for log in data.glob("nodes/*/*-wal") if log.stat().st_size]


def test_a_failed_restart_reports_that_the_snapshot_was_saved(tmp_path):
    network, data = Network(tmp_path, "--nodes", "1"), tmp_path / "data"
    try:
        (data / "miner/token").chmod(0o644)
        error = failure_of("synod", "snapshot", "save", "first", "--data", data, code=3)
    finally:
        network.stop()
    assert (data / "snapshots/first").is_dir()
    assert "took effect" in error
    assert "miner/token" in error


@pytest.fixture
def usual_umask():
    previous = os.umask(0o022)
    yield
    os.umask(previous)


@pytest.mark.parametrize(("engine", "producers"), [("pow", "miner"), ("pos", "validators")])
def test_service_directories_and_webhook_secrets_are_private(tmp_path, usual_umask, engine, producers):
    network = Network(tmp_path, "--engine", engine)
    try:
        names = [producers, "wallet", "explorer/explorer.sqlite", "explorer/explorer.sqlite-wal"]
        assert [name for name in names if (tmp_path / "data" / name).stat().st_mode & 0o077] == []
    finally:
        network.stop()


def test_the_log_of_bitcoind_is_private(tmp_path, usual_umask):
    with bitcoind(tmp_path):
        assert (tmp_path / "regtest/debug.log").stat().st_mode & 0o077 == 0
