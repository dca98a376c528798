"""Requests to the control plane of a network."""

from __future__ import annotations

import json
import urllib.error
import urllib.parse
import urllib.request
from typing import Any, Optional

# A little more than the longest wait of the network itself.
PATIENCE_S = 630


class ControlError(Exception):
    """The network did not do what it was asked for."""

    def __init__(self, status: int, code: str, message: str, hint: Optional[str] = None):
        super().__init__(f"{message} ({code})" + (f" {hint}" if hint else ""))
        self.status, self.code, self.message, self.hint = status, code, message, hint

    def __reduce__(self) -> tuple[Any, ...]:
        # By default, pickle and copy call the class with the formatted message alone.
        return type(self), (self.status, self.code, self.message, self.hint), vars(self)


class _NoRedirects(urllib.request.HTTPRedirectHandler):
    """urllib would send the token on to any scheme and host."""

    def redirect_request(self, *_arguments: Any, **_options: Any) -> None:
        return None


class Control:
    """Sends requests to `/control/v1`."""

    def __init__(self, url: str, token: str):
        self._root = f"{url}/control/v1"
        self._headers = {"Authorization": f"Bearer {token}", "Content-Type": "application/json"}
        # The network is on this machine or near it, whatever proxy the environment names.
        self._opener = urllib.request.build_opener(urllib.request.ProxyHandler({}), _NoRedirects)
        self._arguments = url, token

    def __reduce__(self) -> tuple[Any, ...]:
        # The opener can hold a TLS context, which cannot be pickled.
        return type(self), self._arguments

    def request(
        self, method: str, path: str, body: Any = None, more_s: float = 0, *, query: str = "", timeout_s: float = PATIENCE_S
    ) -> Any:
        """Returns what the network answers; `more_s` is how long the work itself is meant to take.

        Raises ControlError when it refuses, and OSError when it is not there.
        """
        data = None if body is None else json.dumps(body).encode()
        url = f"{self._root}/{urllib.parse.quote(path)}" + (f"?{query}" if query else "")
        message = urllib.request.Request(url, data, self._headers, method=method)
        try:
            with self._opener.open(message, timeout=timeout_s + more_s) as answer:
                text = answer.read()
        except urllib.error.HTTPError as error:
            with error:
                raise _failure(error.code, error.read()) from None
        return json.loads(text) if text else None


def _failure(status: int, text: bytes) -> ControlError:
    try:
        problem = json.loads(text)
        return ControlError(status, problem["code"], problem["detail"], problem.get("hint"))
    except (ValueError, KeyError, TypeError):
        return ControlError(status, "unknown", text.decode(errors="replace"))
