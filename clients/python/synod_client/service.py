"""HTTP requests to one service of a network."""

from __future__ import annotations

import contextlib
import http.client
import io
import json
import urllib.parse
from collections.abc import Iterator, Mapping
from typing import Any

from .control import PATIENCE_S as TIMEOUT_S
from .control import _failure


def segment(text: str) -> str:
    """Escapes text as one segment of a path."""
    return urllib.parse.quote(text, safe="")


class Service:
    """Sends requests to the routes below a URL."""

    def __init__(self, url: str, token: str | None = None):
        self.url = url
        self._headers = {"Authorization": f"Bearer {token}"} if token else {}

    def connect(self) -> http.client.HTTPConnection:
        """Returns a new connection. It ignores proxy variables, as the network is on this machine or near it."""
        url = urllib.parse.urlsplit(self.url)
        connection = http.client.HTTPSConnection if url.scheme == "https" else http.client.HTTPConnection
        return connection(url.netloc, timeout=TIMEOUT_S)

    def send(
        self,
        connection: http.client.HTTPConnection,
        method: str,
        path: str,
        body: Any = None,
        idempotency_key: str | None = None,
        last_event_id: str | None = None,
        *,
        headers: Mapping[str, str] | None = None,
    ) -> http.client.HTTPResponse:
        """Sends a request, and returns its unread response unless that is an error. A binary file as the body is streamed."""
        is_text = isinstance(body, str)
        headers = {**self._headers, "Content-Type": "text/plain" if is_text else "application/json", **(headers or {})}
        if idempotency_key is not None:
            headers["Idempotency-Key"] = idempotency_key
        if last_event_id is not None:
            headers["Last-Event-ID"] = last_event_id
        data = body if body is None or isinstance(body, io.BufferedReader) else (body if is_text else json.dumps(body)).encode()
        try:
            connection.request(method, urllib.parse.urlsplit(self.url).path + path, data, headers)
        except (BrokenPipeError, ConnectionResetError):
            # A service that refuses a file closes the connection early; its response says why.
            if connection.sock is None or not isinstance(data, io.BufferedReader):
                raise
        response = connection.getresponse()
        if response.status >= 300:
            raise _failure(response.status, response.read())
        return response

    def call(self, method: str, path: str, body: Any = None, idempotency_key: str | None = None) -> Any:
        """Calls any route, and returns its JSON or text.

        Raises ControlError if the service refuses, and OSError if it is unreachable.
        """
        with contextlib.closing(self.connect()) as connection:
            try:
                response = self.send(connection, method, path, body, idempotency_key)
            except ConnectionResetError:
                # A snapshot closes a connection that was accepted just before it.
                if method != "GET":
                    raise
                connection.close()
                response = self.send(connection, method, path)
            text = response.read().decode()
        if not text:
            return None
        return json.loads(text) if "json" in response.getheader("Content-Type", "") else text

    def items(self, path: str) -> Iterator[Any]:
        """Yields the items of all pages of a list."""
        query = ""
        while True:
            page = self.call("GET", path + query)
            yield from page["items"]
            if page.get("next_cursor") is None:
                return
            query = ("&" if "?" in path else "?") + "cursor=" + segment(page["next_cursor"])
