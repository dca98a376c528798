"""Networks that the pytest fixture reverts for the next test, which is faster than starting one."""

from __future__ import annotations

import contextlib
import copy
import http.client
import os
import pathlib
import time
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass

from .answers import NetworkSnapshot
from .control import ControlError
from .network import Network

# With these options a network mines only on request, reads no file, and has no fixed port.
REUSABLE_OPTIONS = frozenset({"--engine", "--nodes", "--validators", "--wallet", "--no-fees", "--seed"})
# One for each engine.
MAX_NETWORKS = 6
# The first blocks keep their times, and a stopped clock goes back to them. So a network is replaced at this age.
MAX_AGE_S = 60
# The snapshot that a lease reverts to.
FIRST_STATE = "before-first-lease"

# The options and the environment of a network.
_Key = tuple[tuple[str, ...], frozenset[tuple[str, str]]]


class _RevertedNetwork(Network):
    """One test's handle to a network that outlives it."""

    def snapshots(self) -> list[NetworkSnapshot]:
        return [it for it in super().snapshots() if it.name != FIRST_STATE]


@dataclass
class _Kept:
    network: Network
    folder: pathlib.Path
    started: float

    def revert(self) -> bool:
        """Returns whether the network is in its first state again. A test may have stopped it, or given it an outside peer."""
        control, process = self.network._control, self.network._process
        if process is None or process.poll() is not None:
            return False
        try:
            lease = control.request("POST", "lease", {})
            control.request("DELETE", f"lease/{lease['id']}")
        except (ControlError, OSError, http.client.HTTPException):
            return False
        return True


class NetworkPool:
    """Gives each test a network in the state of a new one. Tests take turns; each worker process has its own pool."""

    def __init__(self, new_folder: Callable[[], pathlib.Path]):
        self._new_folder = new_folder
        self._seen: set[_Key] = set()
        # The one that was used last comes last.
        self._kept: dict[_Key, _Kept] = {}

    @contextlib.contextmanager
    def network(self, folder: pathlib.Path, options: Sequence[str]) -> Iterator[Network]:
        """Provides a network of `synod up --test` with more options. Its log and data directory are found in `folder`."""
        key = tuple(options), frozenset(it for it in os.environ.items() if it[0] != "PYTEST_CURRENT_TEST")
        # The first snapshot and revert pay off only for options that recur.
        is_reused = key in self._seen and all(it.partition("=")[0] in REUSABLE_OPTIONS for it in options if it.startswith("-"))
        self._seen.add(key)
        for old in [key for key, kept in self._kept.items() if time.monotonic() - kept.started > MAX_AGE_S]:
            self._stop(old)
        if not is_reused:
            with Network.up(folder, "--test", *options) as network:
                yield network
            return
        kept = self._take(key, options)
        folder.symlink_to(kept.folder, target_is_directory=True)
        yield _RevertedNetwork(copy.deepcopy(kept.network.endpoints), kept.network._process)

    def close(self) -> None:
        """Stops all networks."""
        with contextlib.ExitStack() as stack:
            for key in self._kept:
                stack.callback(self._stop, key)

    def _take(self, key: _Key, options: Sequence[str]) -> _Kept:
        if key in self._kept:
            self._kept[key] = self._kept.pop(key)
            if self._kept[key].revert():
                return self._kept[key]
            self._stop(key)
        if len(self._kept) == MAX_NETWORKS:
            self._stop(next(iter(self._kept)))
        folder = self._new_folder()
        self._kept[key] = kept = _Kept(Network.up(folder, "--test", *options), folder, time.monotonic())
        if not kept.revert():
            self._stop(key)
            raise RuntimeError(f"the network cannot save its first state: {(folder / 'up.log').read_text()}")
        return kept

    def _stop(self, key: _Key) -> None:
        self._kept.pop(key).network.stop()
