"""Measures every read of the node, the explorer and JSON-RPC on a small network and on a large one."""
