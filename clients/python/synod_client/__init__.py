"""Brings up private Bitcoin-format networks in tests, and controls them."""

from .answers import (
    DoubleSpent,
    LoadReport,
    NetworkNode,
    NetworkSnapshot,
    NetworkTime,
    Reached,
    ReplacedBlocks,
    ServiceStatus,
)
from .control import ControlError
from .events import EventStream
from .explorer import Explorer
from .inbox import Inbox, WebhookMessage
from .network import Network
from .wallet import WALLET_PASSPHRASE, Wallet

__all__ = [
    "ControlError",
    "DoubleSpent",
    "EventStream",
    "Explorer",
    "Inbox",
    "LoadReport",
    "Network",
    "NetworkNode",
    "NetworkSnapshot",
    "NetworkTime",
    "Reached",
    "ReplacedBlocks",
    "ServiceStatus",
    "WALLET_PASSPHRASE",
    "Wallet",
    "WebhookMessage",
]
