"""Starts the drop-in `bitcoind`, and calls it."""

import base64
import contextlib
import json
import os
import select
import signal
import subprocess

from network import PATIENCE_S, free_port, get, post, program

LOGIN = "-rpcuser=user -rpcpassword=pass"


class RpcError(Exception):
    pass


class Client:
    """Any other attribute is a JSON-RPC method."""

    def __init__(self, folder, port, login, path="/"):
        self.folder, self.port, self.login, self.path = folder, port, login, path

    def wallet(self, name):
        return Client(self.folder, self.port, self.login, f"/wallet/{name}")

    def new_wallet(self, name, **options):
        self.createwallet(name, **options)
        return self.wallet(name)

    def rest(self, resource):
        return get(f"http://127.0.0.1:{self.port}/rest/{resource}")

    def request(self, method, params):
        body = json.dumps({"jsonrpc": "2.0", "id": 1, "method": method, "params": params})
        authorization = "Basic " + base64.b64encode(self.login.encode()).decode()
        return post(f"http://127.0.0.1:{self.port}{self.path}", body, headers={"Authorization": authorization})

    def __getattr__(self, method):
        if method.startswith("_"):
            raise AttributeError(method)

        def call(*args, **named):
            response = self.request(method, {"args": args, **named} if named else args).json
            if "error" in response:
                raise RpcError("{code} {message}".format(**response["error"]))
            return response["result"]

        return call


def kill(pid):
    """Returns when the daemon has exited; it holds its directory's lock until then."""
    with contextlib.suppress(ProcessLookupError), open(os.pidfd_open(pid), "rb", buffering=0) as process:
        os.kill(pid, signal.SIGKILL)
        exited, _, _ = select.select([process], [], [], PATIENCE_S)
        assert exited, f"process {pid} is still running"


@contextlib.contextmanager
def bitcoind(folder, *flags):
    subprocess.run([program("synod"), "compat", "link", folder / "bin"], check=True, capture_output=True)
    port = free_port()
    command = [folder / "bin/bitcoind", "-regtest", f"-datadir={folder}", f"-rpcport={port}", *flags, "-daemonwait"]
    started = subprocess.run(command, capture_output=True, text=True, timeout=PATIENCE_S)
    assert started.returncode == 0, started.stderr
    pid = int((folder / "regtest/bitcoind.pid").read_text())
    try:
        cookie = folder / "regtest/.cookie"
        yield Client(folder, port, cookie.read_text() if cookie.exists() else "user:pass")
    finally:
        kill(pid)
