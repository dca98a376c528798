"""Server-sent events of a node, the explorer or a wallet."""

from __future__ import annotations

import contextlib
import http.client
import json
import socket
import time
from typing import Generic, TypeVar, cast

from .control import ControlError
from .service import Service

Event = TypeVar("Event")

# Attempts to resume a stream. A revert may reset the first new connection.
RECONNECTS = 3


class EventStream(Generic[Event]):
    """The events since it was opened, in order, also across snapshots. Close it, or use it in a `with` statement."""

    def __init__(self, service: Service, path: str):
        self._service, self._path = service, path
        self._last_id: str | None = None
        self._is_closed = False
        self._connect()

    def _connect(self, timeout_s: float | None = None) -> None:
        self._connection = self._service.connect()
        self._connection.timeout = timeout_s or self._connection.timeout
        try:
            self._connection.connect()
            self._socket = self._connection.sock
            self._response = self._service.send(self._connection, "GET", self._path, last_event_id=self._last_id)
        except BaseException:
            self._connection.close()
            raise

    def next(self, type: str | None = None, timeout_s: float = 60) -> Event:
        """Returns the next event, or skips to the next one of a type.

        Raises TimeoutError, which closes the stream, or ConnectionError if the service or wallet is gone.
        """
        deadline = time.monotonic() + timeout_s
        event_id = None
        while True:
            try:
                line = self._read_line(deadline)
            except socket.timeout:  # noqa: UP041 (an alias of TimeoutError only since Python 3.10)
                self.close()
                raise TimeoutError(f"no {type or 'further'} event within {timeout_s} s") from None
            if line.startswith(b"id:"):
                event_id = line[3:].strip().decode()
            elif line.startswith(b"data:") or not line.strip():
                self._last_id = event_id or self._last_id
            # Each event is one line of JSON.
            if line.startswith(b"data:") and line[5:].strip():
                event = json.loads(line[5:])
                if type in (None, event["type"]):
                    return cast("Event", event)

    def _read_line(self, deadline: float) -> bytes:
        """Reads a whole line, from a new connection if the service has restarted."""
        for attempt in range(0 if self._is_closed else RECONNECTS + 1):
            timeout_s = max(deadline - time.monotonic(), 0.001)
            with contextlib.suppress(ConnectionError, ControlError, http.client.HTTPException):
                if attempt:
                    self._disconnect()
                    self._connect(timeout_s)
                self._socket.settimeout(timeout_s)
                line = self._response.readline()
                if line.endswith(b"\n"):
                    return line
        self.close()
        raise ConnectionError("the event stream has ended")

    def close(self) -> None:
        """Closes the connection."""
        self._is_closed = True
        self._disconnect()

    def _disconnect(self) -> None:
        self._response.close()
        self._connection.close()

    def __enter__(self) -> EventStream[Event]:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()
