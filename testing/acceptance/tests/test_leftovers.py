"""Networks of tests leave no process, port or file behind, however many there are."""

import concurrent.futures
import os
import pathlib
import urllib.parse

import pytest
import synod_client

from network import SOMEBODY

IN_A_ROW = int(os.environ.get("SYNOD_NETWORKS_IN_A_ROW", "5"))


def listening():
    """Port and number of each socket of this machine that listens."""
    rows = [line.split() for line in pathlib.Path("/proc/net/tcp").read_text().splitlines()[1:]]
    return {(int(row[1].split(":")[1], 16), row[9]) for row in rows if row[3] == "0A"}


def use(folder):
    """Brings a network up, pays and stops it; returns the sockets that it listened on."""
    folder.mkdir()
    with synod_client.Network.up(folder, "--preset", "regtest", "--nodes", "1", "--mine", "manual") as network:
        txid = network.faucet(SOMEBODY, 9000)
        network.mine()
        assert network.wait(txid=txid).confirmations == 1
        ends = network.endpoints
        urls = [it.url for it in network.status()] + [ends["control"]["url"], ends["explorer"]["esplora_root"]]
        ports = {urllib.parse.urlsplit(url).port for url in urls}
        return {(port, inode) for port, inode in listening() if port in ports}


def processes_in(folder):
    found = []
    for process in pathlib.Path("/proc").glob("[0-9]*"):
        try:
            if bytes(folder) in (process / "cmdline").read_bytes():
                found.append(process.name)
        except OSError:
            pass  # It has ended meanwhile.
    return found


@pytest.mark.parametrize("networks, at_once", [(IN_A_ROW, 1), (10, 10)])
def test_nothing_is_left(networks, at_once, tmp_path, monkeypatch):
    elsewhere = tmp_path / "elsewhere"
    elsewhere.mkdir()
    monkeypatch.chdir(elsewhere)
    for variable in ["HOME", "TMPDIR"]:
        monkeypatch.setenv(variable, str(elsewhere))

    with concurrent.futures.ThreadPoolExecutor(at_once) as pool:
        used = list(pool.map(use, [tmp_path / str(number) for number in range(networks)]))
    # Another program may have one of the ports by now, but not its socket.
    assert all(used) and set().union(*used).isdisjoint(listening())
    assert processes_in(tmp_path) == []
    assert list(elsewhere.iterdir()) == []
    assert list(tmp_path.rglob("*.sock")) == []
