"""A webhook receiver for tests."""

from __future__ import annotations

import ipaddress
import json
import os
import queue
import re
import socket
import threading
import time
from dataclasses import dataclass
from http.server import BaseHTTPRequestHandler
from socketserver import TCPServer
from typing import TYPE_CHECKING, Any

from .control import ControlError

if TYPE_CHECKING:
    from .explorer import Explorer
    from .wallet import Wallet


@dataclass(frozen=True)
class WebhookMessage:
    """A message as it was posted."""

    #: Such as `payment.confirmed`.
    type: str
    #: The payment or block.
    data: dict[str, Any]
    #: With lowercase names, such as `webhook-signature`.
    headers: dict[str, str]
    #: The signed bytes.
    body: bytes


def _choose_host(given: str | None, is_remote: bool) -> str:
    """Returns the name or IP address at which the network reaches the test."""
    # The variable's host may be unknown to a network that the same suite starts on this machine.
    host = (given or (os.environ.get("SYNOD_INBOX_HOST", "") if is_remote else "")).strip()
    if not host and is_remote:
        raise ValueError(
            "a network that is attached by URL needs the host at which it reaches this test: pass `host` or set SYNOD_INBOX_HOST, "
            "such as to the name of the test's container, host.docker.internal, or 127.0.0.1 if no container separates them"
        )
    host = re.sub(r"^\[(.*)]$", r"\1", host or "127.0.0.1")
    try:
        is_valid = not ipaddress.ip_address(host).is_unspecified
    except ValueError:
        is_valid = re.fullmatch(r"[\w.-]+", host, re.ASCII) is not None
    if not is_valid:
        raise ValueError(f'`host` or SYNOD_INBOX_HOST must be a name or IP address of this test, without scheme or port, not "{host}"')
    return host


def _listen_address(host: str) -> str:
    """Any host but loopback may be translated on its way, so the inbox cannot tell on which interface messages arrive."""
    return {"localhost": "127.0.0.1", "127.0.0.1": "127.0.0.1", "::1": "::1"}.get(host, "::" if ":" in host else "0.0.0.0")


class Inbox:
    """Receives the messages of one webhook on a free port: on loopback, unless another host is given.

    Close it, or use it in a `with` statement.
    """

    def __init__(self, explorer: Explorer | Wallet, subscription: dict[str, Any], host: str | None = None):
        host = _choose_host(host, explorer.is_remote)
        is_ipv6 = ":" in host
        messages: queue.SimpleQueue[WebhookMessage] = queue.SimpleQueue()

        class Handler(BaseHTTPRequestHandler):
            timeout = 15

            def do_POST(self) -> None:
                body = self.rfile.read(int(self.headers["Content-Length"]))
                self.send_response(204)
                self.end_headers()
                event = json.loads(body)
                messages.put(WebhookMessage(event["type"], event["data"], {k.lower(): v for k, v in self.headers.items()}, body))

            def log_message(self, *_: Any) -> None:
                pass

        class Server(TCPServer):
            address_family = socket.AF_INET6 if is_ipv6 else socket.AF_INET

        self._explorer, self._messages = explorer, messages
        self._server = Server((_listen_address(host), 0), Handler)
        threading.Thread(target=self._server.serve_forever, args=(0.02,), daemon=True).start()
        port = self._server.server_address[1]
        url = f"http://[{host}]:{port}" if is_ipv6 else f"http://{host}:{port}"
        try:
            webhook = explorer.add_webhook(url, **subscription)
        except BaseException:
            self._stop()
            raise
        self._id = webhook["id"]
        #: The key of the signatures, `whsec_...`.
        self.secret = str(webhook["secret"])

    def next(self, type: str | None = None, timeout_s: float = 60) -> WebhookMessage:
        """Returns the next message, or skips to the next one of a type. Raises TimeoutError."""
        deadline = time.monotonic() + timeout_s
        while True:
            try:
                message = self._messages.get(timeout=max(deadline - time.monotonic(), 0))
            except queue.Empty:
                raise TimeoutError(f"no {type or 'further'} message within {timeout_s} s") from None
            if type in (None, message.type):
                return message

    def close(self) -> None:
        """Removes the webhook and stops listening."""
        try:
            self._explorer.remove_webhook(self._id)
        except ControlError as error:
            # A revert removes the webhooks and wallets that are newer than its snapshot.
            if error.code not in ("not-found", "wallet-not-found"):
                raise
        finally:
            self._stop()

    def _stop(self) -> None:
        self._server.shutdown()
        self._server.server_close()

    def __enter__(self) -> Inbox:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()
