"""Fixtures for pytest, which finds them when this package is installed."""

from __future__ import annotations

import contextlib
import os
import pathlib
from typing import Iterator, Sequence

import pytest

from .control import ControlError
from .network import Network
from .remote import fetch_endpoints, lease_first_free, parse_token, parse_urls
from .reuse import NetworkPool

URL_VARIABLE = "SYNOD_TEST_NETWORK"
TOKEN_VARIABLE = "SYNOD_REMOTE_TOKEN"
_POOL = pytest.StashKey[NetworkPool]()


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line("markers", "synod(*options): options of `synod up` for the fixture synod_network")


@pytest.hookimpl(trylast=True)
def pytest_runtest_call(item: pytest.Item) -> None:
    """Fails a test that has passed without its lease. After an error in the teardown alone, pytest would count it as passed."""
    if lease := getattr(item, "_synod_lease", None):
        with _reported():
            lease.check()


@pytest.fixture
def synod_options() -> Sequence[str]:
    """Options of `synod up` for `synod_network`; override or parametrize this fixture."""
    return ()


@pytest.fixture(scope="session")
def synod_remote_engine() -> str | None:
    """The engine of the first network that SYNOD_TEST_NETWORK names, or None without that variable."""
    with _reported():
        remote = _remote()
        return str(fetch_endpoints(remote[0][0], remote[1], TOKEN_VARIABLE)["engine"]) if remote else None


@pytest.fixture
def synod_network(tmp_path: pathlib.Path, request: pytest.FixtureRequest, synod_options: Sequence[str]) -> Iterator[Network]:
    """A network with regtest's rules, where blocks come only when asked for.

    `synod_options` and the marker `synod` each change single defaults. With SYNOD_TEST_NETWORK it is the first of those networks
    that is free, reverted and leased to this test; it must have these options.
    """
    marked = [option for marker in reversed(list(request.node.iter_markers("synod"))) for option in marker.args]
    with _reported():
        remote = _remote()
    if remote:
        yield from _leased(*remote, [str(it) for it in (*synod_options, *marked)], request.node)
        return
    options = [os.fspath(it) if isinstance(it, os.PathLike) else str(it) for it in (*synod_options, *marked)]
    with _pool(request).network(tmp_path / "synod", options) as network:
        yield network


def _pool(request: pytest.FixtureRequest) -> NetworkPool:
    """The networks of this session, which stop at its end."""
    session = request.session
    if _POOL not in session.stash:
        folders: pytest.TempPathFactory = request.getfixturevalue("tmp_path_factory")
        session.stash[_POOL] = NetworkPool(lambda: folders.mktemp("synod"))
        session.addfinalizer(session.stash[_POOL].close)
    return session.stash[_POOL]


def _remote() -> tuple[list[str], str] | None:
    """The URLs and the token of the shared networks, if there are any."""
    if not os.environ.get(URL_VARIABLE):
        return None
    return parse_urls(os.environ[URL_VARIABLE], URL_VARIABLE), parse_token(os.environ.get(TOKEN_VARIABLE), TOKEN_VARIABLE)


def _leased(urls: Sequence[str], token: str, options: Sequence[str], item: pytest.Item) -> Iterator[Network]:
    with _reported(), contextlib.ExitStack() as stack:
        # This request names the cause if the URL or token is wrong. The revert then outdates its response.
        for url in urls:
            fetch_endpoints(url, token, TOKEN_VARIABLE)
        url, lease = lease_first_free(urls, token, options)
        stack.callback(lease.release)
        item._synod_lease = lease  # type: ignore[attr-defined]
        stack.callback(delattr, item, "_synod_lease")
        yield Network(fetch_endpoints(url, token, TOKEN_VARIABLE), is_remote=True, is_leased=True)


@contextlib.contextmanager
def _reported() -> Iterator[None]:
    """Reports a problem with the shared network without a traceback, in which pytest would show the token."""
    try:
        yield
    except (ControlError, OSError, ValueError) as error:
        raise pytest.fail.Exception(f"cannot use {URL_VARIABLE}: {error}", pytrace=False) from None
