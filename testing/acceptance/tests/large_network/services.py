"""Clients that keep their connection, so that a measurement has only the cost of its request."""

import base64
import http.client
import json
import socket
import time
from dataclasses import dataclass
from typing import Any
from urllib.parse import urlsplit

from network import PATIENCE_S, bearer

OK, REFUSED, BUSY = 200, 400, 503
# A service closes a connection that has been idle for five seconds.
MAX_IDLE_S = 2


@dataclass(frozen=True)
class Reply:
    # The HTTP status. An error of JSON-RPC or Electrum is REFUSED.
    status: int
    body: bytes


class Http:
    def __init__(self, endpoint: dict[str, str]) -> None:
        self.connection = http.client.HTTPConnection(urlsplit(endpoint["url"]).netloc, timeout=PATIENCE_S)
        self.headers = bearer(endpoint["token"]) if "token" in endpoint else {}
        self.used_at = time.monotonic()

    def send(self, target: str, body: Any = None) -> Reply:
        if time.monotonic() - self.used_at > MAX_IDLE_S:
            self.connection.close()
        headers = self.headers | {"Content-Type": "text/plain" if isinstance(body, str) else "application/json"}
        data = body if body is None or isinstance(body, str) else json.dumps(body)
        self.connection.request("GET" if body is None else "POST", target, data, headers)
        response = self.connection.getresponse()
        reply = Reply(response.status, response.read())
        self.used_at = time.monotonic()
        return reply

    def json(self, target: str, body: Any = None) -> Any:
        reply = self.send(target, body)
        assert reply.status < 300, (target, reply)
        return json.loads(reply.body)

    def close(self) -> None:
        self.connection.close()


class Rpc:
    def __init__(self, endpoint: dict[str, str]) -> None:
        self.http = Http(endpoint)
        login = base64.b64encode("{user}:{password}".format(**endpoint).encode()).decode()
        self.http.headers = {"Authorization": f"Basic {login}"}

    def send(self, target: str, body: Any = None) -> Reply:
        # In version 1.0 of the protocol, an error has an HTTP status.
        reply = self.http.send("/", {"id": 1, "method": target, "params": body or []})
        return Reply(reply.status if reply.status in (OK, BUSY) else REFUSED, reply.body)

    def result(self, method: str, *parameters: Any) -> Any:
        reply = self.send(method, list(parameters))
        assert reply.status == OK, (method, reply)
        return json.loads(reply.body)["result"]

    def close(self) -> None:
        self.http.close()


class Electrum:
    """Each request has a session of its own, since a session remembers its subscriptions."""

    def __init__(self, endpoint: dict[str, str]) -> None:
        self.address = urlsplit(endpoint["url"]).hostname, urlsplit(endpoint["url"]).port

    def send(self, target: str, body: Any = None) -> Reply:
        with socket.create_connection(self.address, PATIENCE_S) as session, session.makefile("rb") as lines:
            session.sendall(json.dumps({"id": 1, "method": target, "params": body or []}).encode() + b"\n")
            line = next(it for it in lines if b'"id"' in it[:40] + it[-40:])
        return Reply(REFUSED if b'"error"' in line[:40] else OK, line)

    def close(self) -> None:
        pass


Client = Http | Rpc | Electrum
CLIENTS: dict[str, type[Client]] = {"node": Http, "explorer": Http, "rpc": Rpc, "electrum": Electrum}
