"""Brings up private Bitcoin-format networks in tests, and controls them."""

from .answers import (
    LoadReport,
    NetworkNode,
    NetworkSnapshot,
    NetworkTime,
    Reached,
    ReplacedBlocks,
    ServiceStatus,
)
from .control import ControlError
from .network import Network

__all__ = [
    "ControlError",
    "LoadReport",
    "Network",
    "NetworkNode",
    "NetworkSnapshot",
    "NetworkTime",
    "Reached",
    "ReplacedBlocks",
    "ServiceStatus",
]
