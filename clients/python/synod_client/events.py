"""Server-sent events of a node, the explorer or a wallet."""

from __future__ import annotations

import json
import socket
import time
from typing import Generic, TypeVar, cast

from .service import Service

Event = TypeVar("Event")


class EventStream(Generic[Event]):
    """The events since it was opened, in order. Close it, or use it in a `with` statement."""

    def __init__(self, service: Service, path: str):
        self._connection = service.connect()
        try:
            self._connection.connect()
            self._socket = self._connection.sock
            self._response = service.send(self._connection, "GET", path)
        except BaseException:
            self._connection.close()
            raise

    def next(self, type: str | None = None, timeout_s: float = 60) -> Event:
        """Returns the next event, or skips to the next one of a type.

        Raises TimeoutError, which closes the stream, or ConnectionError if the service closed it.
        """
        deadline = time.monotonic() + timeout_s
        while True:
            try:
                self._socket.settimeout(max(deadline - time.monotonic(), 0.001))
                line = self._response.readline()
            except socket.timeout:  # noqa: UP041 (an alias of TimeoutError only since Python 3.10)
                self.close()
                raise TimeoutError(f"no {type or 'further'} event within {timeout_s} s") from None
            if not line:
                raise ConnectionError("the event stream has ended")
            # Each event is one line of JSON.
            if line.startswith(b"data:") and line[5:].strip():
                event = json.loads(line[5:])
                if type in (None, event["type"]):
                    return cast("Event", event)

    def close(self) -> None:
        """Closes the connection."""
        self._response.close()
        self._connection.close()

    def __enter__(self) -> EventStream[Event]:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()
