"""Server-sent events of a node, the explorer or a wallet."""

from __future__ import annotations

import contextlib
import http.client
import json
import queue
import socket
import threading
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
        self._is_closed = self._is_reading = False
        self._read_lock = threading.Lock()
        self._data: queue.SimpleQueue[bytes] = queue.SimpleQueue()
        self._connect()

    def _connect(self) -> None:
        self._connection = self._service.connect()
        try:
            self._connection.connect()
            self._socket = self._connection.sock
            self._response = self._service.send(self._connection, "GET", self._path, last_event_id=self._last_id)
            self._socket.settimeout(None)
        except BaseException:
            self._connection.close()
            raise

    def next(self, type: str | None = None, timeout_s: float = 60) -> Event:
        """Returns the next event, or skips to the next one of a type.

        Raises TimeoutError, after which the stream goes on, or ConnectionError if the service or wallet is gone.
        """
        deadline = time.monotonic() + timeout_s
        while True:
            # A response is unusable after a socket timeout, so the read has none, and outlasts this call in a thread.
            if not self._is_reading:
                self._is_reading = True
                threading.Thread(target=lambda: self._data.put(self._read_data()), daemon=True).start()
            try:
                data = self._data.get(timeout=max(deadline - time.monotonic(), 0))
            except queue.Empty:
                raise TimeoutError(f"no {type or 'further'} event within {timeout_s} s") from None
            self._is_reading = False
            if not data:
                self.close()
                raise ConnectionError("the event stream has ended")
            event = json.loads(data)
            if type in (None, event["type"]):
                return cast("Event", event)

    def _read_data(self) -> bytes:
        """Reads the next event, which is one line of JSON; returns nothing at the end of the stream."""
        event_id = None
        with self._read_lock:
            while line := self._read_line():
                if line.startswith(b"id:"):
                    event_id = line[3:].strip().decode()
                elif line.startswith(b"data:") or not line.strip():
                    self._last_id = event_id or self._last_id
                if line.startswith(b"data:") and line[5:].strip():
                    return line[5:]
        return b""

    def _read_line(self) -> bytes:
        """Reads a whole line, from a new connection if the service has restarted."""
        for attempt in range(RECONNECTS + 1):
            with contextlib.suppress(OSError, ControlError, http.client.HTTPException):
                if attempt and not self._is_closed:
                    self._disconnect()
                    self._connect()
                if not self._is_closed and (line := self._response.readline()).endswith(b"\n"):
                    return line
        return b""

    def close(self) -> None:
        """Closes the connection."""
        self._is_closed = True
        with contextlib.suppress(OSError):
            # Ends a read in progress.
            self._socket.shutdown(socket.SHUT_RDWR)
        with self._read_lock:
            self._disconnect()

    def _disconnect(self) -> None:
        self._response.close()
        self._connection.close()

    def __enter__(self) -> EventStream[Event]:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()
