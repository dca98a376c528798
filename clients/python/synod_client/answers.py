"""What `/control/v1` answers; names and fields are those of its OpenAPI document."""

from __future__ import annotations

from dataclasses import dataclass, fields
from typing import Any, List, Mapping, Optional, Type, TypeVar

T = TypeVar("T")


def read(kind: Type[T], body: Mapping[str, Any]) -> T:
    """Reads an answer; fields of a newer network are left out, and missing ones are None."""
    return kind(**{field.name: body.get(field.name) for field in fields(kind)})  # type: ignore[arg-type]


@dataclass(frozen=True)
class ServiceStatus:
    """A service of a network."""

    name: str
    url: str
    height: Optional[int]
    best_block_hash: Optional[str]
    #: Why it does not answer.
    error: Optional[str]


@dataclass(frozen=True)
class NetworkNode:
    """A node of a network."""

    name: str
    url: str
    #: `running`, `paused` or `stopped`.
    state: str
    #: Nodes of the same side reach each other.
    side: int
    #: How much later everything arrives that it sends and gets.
    delay_ms: int
    #: Of a hundred messages, how many are lost, and the connection with each.
    drop_percent: int


@dataclass(frozen=True)
class Reached:
    """What was waited for."""

    height: Optional[int]
    hash: Optional[str]
    txid: Optional[str]
    confirmations: Optional[int]
    block_hash: Optional[str]
    left_out: Optional[List[str]] = None


@dataclass(frozen=True)
class DoubleSpent:
    """The result of a double spend."""

    txid: str
    replaced_by: str
    wallet: str
    #: The reorganization, if the payment was confirmed.
    reorg: Optional[ReplacedBlocks]
    #: The payment's descendants, which are lost with it.
    dropped: List[str]


@dataclass(frozen=True)
class ReplacedBlocks:
    """A branch that took the place of another."""

    fork_height: int
    replaced: List[str]
    blocks: List[str]
    #: Payments that are unconfirmed again.
    unconfirmed: List[str]


@dataclass(frozen=True)
class NetworkTime:
    """The time of a network."""

    unix: int
    utc: str
    is_fixed: bool


@dataclass(frozen=True)
class NetworkSnapshot:
    """One moment of a whole network."""

    name: str
    saved: int
    height: int
    best_block_hash: str


@dataclass(frozen=True)
class LoadReport:
    """What became of the payments of a load."""

    wanted: int
    accepted: int
    #: How many were not accepted, by the code of the reason.
    refused: Mapping[str, int]
    seconds: float
    per_second: float
    p50_ms: float
    p99_ms: float
    blocks: int
    unconfirmed: int
