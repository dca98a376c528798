"""A webhook receiver for tests."""

from __future__ import annotations

import json
import queue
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


class Inbox:
    """Receives the messages of one webhook on a free loopback port. Close it, or use it in a `with` statement."""

    def __init__(self, explorer: Explorer | Wallet, address: str | None, confirmations: int | None):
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

        self._explorer, self._messages = explorer, messages
        self._server = TCPServer(("127.0.0.1", 0), Handler)
        threading.Thread(target=self._server.serve_forever, args=(0.02,), daemon=True).start()
        url = f"http://127.0.0.1:{self._server.server_address[1]}"
        options: dict[str, Any] = {} if address is None else {"address": address}
        try:
            webhook = explorer.add_webhook(url, confirmations=confirmations, **options)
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
            # A revert removes the webhooks that are newer than its snapshot.
            if error.code != "not-found":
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
