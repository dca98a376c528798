"""Copies of a wallet directory that the wallet cannot notice."""

import hashlib
import subprocess
from pathlib import Path


def as_disk_snapshot(directory: Path) -> None:
    """Makes copied files behave like a snapshot of their disk. Empty markers show no copy."""
    for marker in directory.rglob("*.sqlite-mark*"):
        marker.write_bytes(b"")


def as_original(directory: Path) -> None:
    """Makes copied files behave like the ones that were written. Each marker (wallet/FORMATS.md) keeps its version, and names itself."""
    for marker in [*directory.rglob("*.sqlite-mark"), *directory.rglob("*.sqlite-mark.synced")]:
        _inode, _born, _directory_born, *version, _hash = marker.read_text().split()
        times = subprocess.check_output(["stat", "--format=%.9W", marker, marker.parent], text=True).split()
        born, directory_born = (int("".join(filter(str.isdigit, it))) for it in times)
        fields = f"{marker.stat().st_ino} {born} {directory_born} {' '.join(version)}"
        marker.write_text(f"{fields} {hashlib.sha256(fields.encode()).hexdigest()}\n")
