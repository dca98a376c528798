"""Fixtures for pytest, which finds them when this package is installed."""

from __future__ import annotations

import pathlib
from typing import Iterator, Sequence

import pytest

from .network import Network


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line("markers", "synod(*options): options of `synod up` for the fixture synod_network")


@pytest.fixture
def synod_options() -> Sequence[str]:
    """Options of `synod up` for `synod_network`; override or parametrize this fixture."""
    return ()


@pytest.fixture
def synod_network(tmp_path: pathlib.Path, request: pytest.FixtureRequest, synod_options: Sequence[str]) -> Iterator[Network]:
    """A network with regtest's rules, where blocks come only when asked for.

    `synod_options` and the marker `synod` each change single defaults.
    """
    folder = tmp_path / "synod"
    folder.mkdir()
    marked = [option for marker in reversed(list(request.node.iter_markers("synod"))) for option in marker.args]
    with Network.up(folder, "--test", *synod_options, *marked) as network:
        yield network
