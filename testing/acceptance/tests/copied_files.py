"""Copies of a wallet directory that the wallet cannot notice."""

from pathlib import Path


def as_disk_snapshot(directory: Path) -> None:
    """Makes copied files behave like a snapshot of their disk. An empty marker, as a power cut leaves it, shows no copy."""
    for marker in directory.rglob("*.sqlite-mark"):
        marker.write_bytes(b"")
