"""A network that is known only by its URL and token, and the lease that gives it to one test."""

from __future__ import annotations

import contextlib
import http.client
import re
import threading
import time
import urllib.parse
from collections.abc import Sequence
from typing import Any

from .control import Control, ControlError

# The time for a response that takes no work. A revert in progress delays it.
CONNECT_TIMEOUT_S = 60
# How long the lease of a killed test keeps other tests out.
LEASE_TTL_MS = 30_000
# One late or lost renewal must not cost the lease.
RENEWALS_PER_TTL = 3
# How long a test waits for a free network, and the pause between two rounds over them.
LEASE_WAIT_S = 600
LEASE_POLL_S = 0.05
# The path of the control plane at a shared port.
SHARED_PATH = "/services/control"


def parse_url(text: str | None, name: str) -> str:
    """Returns a base URL. The error does not repeat the text, which may hold a secret."""
    url = (text or "").strip().rstrip("/")
    with contextlib.suppress(ValueError):
        parts = urllib.parse.urlsplit(url)
        if parts.scheme in ("http", "https") and parts.hostname and parts.port != 0 and not re.search("[^!-~]|[@?#]", url):
            return url
    raise ValueError(f"{name} must have the form http://HOST:PORT, such as http://localhost:9300")


def parse_urls(text: str, name: str) -> list[str]:
    """Returns the base URLs of a list that commas or white space separate."""
    return [parse_url(it, name) for it in text.replace(",", " ").split() or [""]]


def parse_token(text: str | None, name: str) -> str:
    """Returns a token without the white space that a file leaves around it."""
    token = (text or "").strip()
    if not token:
        raise ValueError(f"{name} is missing; it is the token that `synod up` was given in SYNOD_UP_TOKEN or --token-file")
    if re.search("[^ -~]", token):
        raise ValueError(f"{name} must be one line of printable ASCII characters")
    return token


def fetch_endpoints(url: str, token: str, token_name: str) -> dict[str, Any]:
    """Returns the endpoints as the caller reaches them, or raises an error that names the cause."""
    try:
        endpoints = Control(url, token).request("GET", "endpoints", timeout_s=CONNECT_TIMEOUT_S)
    except ControlError as error:
        if error.status == 401:
            hint = "Use the token that `synod up` was given in SYNOD_UP_TOKEN or --token-file."
            raise ControlError(error.status, error.code, f"the network at {url} refuses {token_name}", hint) from None
        if error.status != 404 and error.code != "unknown":
            raise
        endpoints = None
    except OSError as error:
        reason = getattr(error, "reason", error)
        raise ConnectionError(f"cannot reach a network at {url}: {reason}; check that `synod up --listen` runs there") from None
    except (ValueError, http.client.HTTPException):
        endpoints = None
    if not isinstance(endpoints, dict) or "control" not in endpoints:
        raise ConnectionError(f"{url} is not the shared port of a network; use the URL that `synod up --listen` prints")
    return as_reached(endpoints, url)


def as_reached(endpoints: dict[str, Any], url: str) -> dict[str, Any]:
    """Gives the URLs of a shared port the scheme, host and path prefix of the URL from which they were read.

    Behind a proxy, a shared port lists URLs without the proxy's TLS. A token must not follow them.
    """
    control: str = endpoints["control"]["url"]
    inside, outside = control.removesuffix(SHARED_PATH), url.removesuffix(SHARED_PATH)

    def moved(value: Any) -> Any:
        if isinstance(value, dict):
            return {name: moved(it) for name, it in value.items()}
        if isinstance(value, list):
            return [moved(it) for it in value]
        return outside + value.removeprefix(inside) if isinstance(value, str) and value.startswith(inside) else value

    return dict(moved(endpoints)) if control.endswith(SHARED_PATH) else endpoints


def service_as_reached(service: dict[str, Any], control_url: str) -> dict[str, Any]:
    """As `as_reached`, for an entry in a list of nodes or services."""
    if not control_url.endswith(SHARED_PATH):
        return service
    path = "" if service["name"] == "explorer" else f"/services/{service['name']}"
    return {**service, "url": control_url.removesuffix(SHARED_PATH) + path}


class Lease:
    """Has a network reverted and reserved for one test, and renews that in a thread."""

    def __init__(self, control: Control, options: Sequence[str]):
        lease = control.request("POST", "lease", {"options": list(options), "ttl_ms": LEASE_TTL_MS})
        self._control, self._path = control, f"lease/{lease['id']}"
        self._ended = threading.Event()
        threading.Thread(target=self._keep, args=(lease["ttl_ms"] / 1000 / RENEWALS_PER_TTL,), daemon=True).start()

    def _keep(self, interval_s: float) -> None:
        while not self._ended.wait(interval_s):
            # A lost lease stays lost, so the test's own thread notices it later.
            with contextlib.suppress(OSError, ControlError, http.client.HTTPException):
                self._control.request("PUT", self._path, timeout_s=interval_s)

    def check(self) -> None:
        """Raises ControlError if the lease is lost, and ConnectionError if the network is gone. Both end it."""
        try:
            self._request("PUT")
        except ControlError as error:
            if error.code == "lease-lost":
                self._ended.set()
            raise

    def release(self) -> None:
        """Gives the network back. Raises as `check` does, unless that has reported the cause."""
        if not self._ended.is_set():
            self._ended.set()
            self._request("DELETE")

    def _request(self, method: str) -> None:
        try:
            self._control.request(method, self._path, timeout_s=CONNECT_TIMEOUT_S)
        except (OSError, http.client.HTTPException) as error:
            self._ended.set()
            raise ConnectionError(f"the network stopped responding during the test: {getattr(error, 'reason', error)}") from None


def lease_first_free(urls: Sequence[str], token: str, options: Sequence[str]) -> tuple[str, Lease]:
    """Waits until one of the networks is free, and returns its URL and its lease."""
    deadline = time.monotonic() + LEASE_WAIT_S
    controls = {url: Control(url, token) for url in urls}
    while True:
        for url, control in controls.items():
            try:
                return url, Lease(control, options)
            except ControlError as error:
                if error.code != "leased" or (url == urls[-1] and time.monotonic() > deadline):
                    raise
        time.sleep(LEASE_POLL_S)
