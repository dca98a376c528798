"""The table of docs/ports.md has the default ports of the programs. It reads their sources, since no test may bind a fixed port."""

import re

from network import ROOT

# How the row of each constant begins.
ROWS = {
    "NODE_PORT": "node,",
    "MINER_PORT": "miner",
    "EXPLORER_PORT": "explorer",
    "WALLET_PORT": "wallet service",
    "VALIDATOR_PORT": "validator",
    "ESPLORA_PORT": "Esplora",
    "LIGHTNING_PORT": "Lightning's API",
    "LIGHTNING_PEER_PORT": "Lightning's peers",
    "CONTROL_PORT": "control API",
    "SHARED_PORT": "[shared port]",
    "RPC_PORT": "JSON-RPC of `synod-rpc`",
    "PEER_PORT": "peers of the drop-in",
}


def test_the_table_has_every_default_port_in_the_row_of_its_service():
    sources = "".join((ROOT / it).read_text() for it in ("crates/api/src/lib.rs", "services/rpc/src/config.rs"))
    expected = {int(port): ROWS[name] for name, port in re.findall(r"pub const (\w+_PORT): u16 = (\d+);", sources)}
    interfaces = re.search(r"const PORTS: \[u16; 3\] = \[(.*)\];", (ROOT / "synod/src/up/services/interfaces.rs").read_text())[1]
    expected |= zip(map(int, interfaces.split(",")), ["JSON-RPC of `synod up`", "ZMQ", "Electrum"], strict=True)

    rows = {int(port): text for port, text in re.findall(r"^\| (\d+) \| (.*)", (ROOT / "docs/ports.md").read_text(), re.M)}
    assert {port: text[: len(expected.get(port, text))] for port, text in rows.items()} == expected
