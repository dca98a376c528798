"""Runs a network whose directory is kept, and writes down what it reported."""

import contextlib
import json
from collections.abc import Iterator
from pathlib import Path

from network import Network, Person, free_port


@contextlib.contextmanager
def kept_network(directory: Path, *options: str) -> Iterator[Network]:
    """Starts the network in `directory`, or resumes it."""
    data = directory.with_name("data")
    if directory.exists():
        directory.rename(data)
    network = Network(directory.parent, *options)
    try:
        yield network
    finally:
        assert network.stop() == 0
    data.rename(directory)


def fund(network: Network, person: Person, wallet: str) -> str:
    return network.faucet(person.hot("-w", wallet, "address", "new").strip(), 30_000_000)


def absent_receiver() -> str:
    """The URL of a webhook whose events stay undelivered."""
    return f"http://127.0.0.1:{free_port()}/"


def only(document: dict, *names: str) -> dict:
    return {name: document.get(name) for name in names}


def save(folder: Path, name: str, *lines: object) -> None:
    """Writes files/NAME, with a line for each text or JSON document."""
    (folder / "files").mkdir(exist_ok=True)
    texts = (line.strip() if isinstance(line, str) else json.dumps(line) for line in lines)
    (folder / "files" / name).write_text("".join(f"{text}\n" for text in texts), "utf-8")
