"""A model of a synchronously replicated volume: when its machine is lost, only what was synced survives.

That includes directory entries. A synced file is lost unless its directory was synced too, and a deleted one can come back.
Files and directories keep their inodes and birth times, as on a block device.
"""

import os
import pathlib
import shutil
import stat
import subprocess

from network import PATIENCE_S, ROOT


class ReplicatedVolume:
    """Holds the directories `names` of a folder, for the programs that start with `variables`."""

    def __init__(self, folder: pathlib.Path, *names: str) -> None:
        self.folder, self.names, self.replica = folder.resolve(), names, folder / "replica"
        self.replica.mkdir()
        library = folder / "replica.so"
        command = ["cc", "-shared", "-fPIC", "-o", str(library), str(ROOT / "testing/faults/src/replica.c"), "-ldl"]
        subprocess.run(command, check=True, timeout=PATIENCE_S)
        self.variables = {"LD_PRELOAD": str(library), "SYNOD_VOLUME": str(self.folder), "SYNOD_REPLICA": str(self.replica)}

    def sync(self, *paths: pathlib.Path) -> None:
        subprocess.run(["sync", *paths], env=os.environ | self.variables, check=True, timeout=PATIENCE_S)

    def fail_over(self) -> None:
        """Replaces the directories by what the replica has. Their programs must have ended."""
        built: dict[int, pathlib.Path] = {}
        for name in self.names:
            self.pin_directory(self.folder / name)
        for inode, mode, name in self.entries(self.folder.stat().st_ino):
            if name in self.names:
                self.build(self.folder / name, inode, mode, built)
        shutil.rmtree(self.replica)
        self.replica.mkdir()
        self.sync(self.folder, *built.values())

    def pin_directory(self, path: pathlib.Path) -> None:
        """Empties a directory, and moves it to where the library keeps its links to the files."""
        for entry in path.iterdir():
            if entry.is_dir():
                self.pin_directory(entry)
            else:
                entry.unlink()
        path.rename(self.replica / f"{path.stat().st_ino}.pin")

    def synced(self, inode: int) -> bytes:
        record = self.replica / str(inode)
        return record.read_bytes() if record.exists() else b""

    def entries(self, inode: int) -> list[tuple[int, int, str]]:
        lines = (line.split(" ", 2) for line in self.synced(inode).decode().splitlines())
        return [(int(number), int(mode), name) for number, mode, name in lines if name not in (".", "..")]

    def build(self, path: pathlib.Path, inode: int, mode: int, built: dict[int, pathlib.Path]) -> None:
        pin = self.replica / f"{inode}.pin"
        if stat.S_ISREG(mode):
            built[inode] = path
            os.link(pin, path)
            path.write_bytes(self.synced(inode))
        elif stat.S_ISDIR(mode):
            built[inode] = path
            if pin.is_dir():
                pin.rename(path)
            else:
                path.mkdir(stat.S_IMODE(mode))
            for child, child_mode, name in self.entries(inode):
                self.build(path / name, child, child_mode, built)
