"""Faults of a machine whose programs keep running: cut links, a full disk and a wrong clock."""

import contextlib
import pathlib
import select
import socket
import socketserver
import subprocess
import threading

from network import PATIENCE_S, ROOT

FAKETIME = next(pathlib.Path("/usr/lib").glob("*/faketime/libfaketimeMT.so.1"), None)


class Link(socketserver.ThreadingTCPServer):
    """Forwards connections to a port on loopback. While it is cut, it closes them."""

    daemon_threads = True

    def __init__(self, url: str) -> None:
        super().__init__(("127.0.0.1", 0), Forwarder)
        self.target = ("127.0.0.1", int(url.rpartition(":")[2]))
        self.url = f"http://127.0.0.1:{self.server_address[1]}"
        self.is_cut = False
        threading.Thread(target=self.serve_forever, args=[0.1], daemon=True).start()

    def close(self) -> None:
        self.shutdown()
        self.server_close()


class Forwarder(socketserver.BaseRequestHandler):
    server: Link

    def handle(self) -> None:
        with contextlib.suppress(OSError), socket.create_connection(self.server.target) as target:
            other = {self.request: target, target: self.request}
            while not self.server.is_cut:
                for source in select.select(list(other), [], [], 0.5)[0]:
                    if not (received := source.recv(65536)):
                        return
                    other[source].sendall(received)


class Disk:
    """The disk of a data directory, for the programs that start with `variables`."""

    def __init__(self, data: pathlib.Path) -> None:
        self.switch, library = data.with_name("disk"), data.with_name("shim.so")
        command = ["cc", "-shared", "-fPIC", "-o", str(library), str(ROOT / "testing/faults/src/shim.c"), "-ldl", "-lpthread"]
        subprocess.run(command, check=True, timeout=PATIENCE_S)
        self.variables = {"LD_PRELOAD": str(library), "SYNOD_FAULT_DIR": str(data), "SYNOD_FAULT_SWITCH": str(self.switch)}

    def fill(self) -> None:
        self.switch.write_text("ENOSPC")

    def free(self) -> None:
        self.switch.unlink()


class Clock:
    """The time of day, for the programs that start with `variables`. They see a change within two seconds."""

    def __init__(self, folder: pathlib.Path) -> None:
        assert FAKETIME, "install libfaketime"
        self.file = folder / "clock"
        self.set_offset(0)
        self.variables = {
            "LD_PRELOAD": str(FAKETIME),
            "FAKETIME_TIMESTAMP_FILE": str(self.file),
            "FAKETIME_CACHE_DURATION": "1",
            "FAKETIME_DONT_FAKE_MONOTONIC": "1",
        }

    def set_offset(self, seconds: int) -> None:
        new = self.file.with_suffix(".new")
        new.write_text(f"{seconds:+}\n")
        new.replace(self.file)
