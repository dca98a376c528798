"""Machines on a LAN, on which docs/deployment.md is typed, with its backup and restore in docs/recovery.md.

They are namespaces with their files in memory (../machines/boot.sh), and change neither this machine's network nor its files."""

import contextlib
import glob
import http.client
import json
import os
import pathlib
import re
import shutil
import socket
import ssl
import subprocess

import pytest

from containers import own_network, run
from network import PATIENCE_S, ROOT, Answer, program

GUIDE = "".join((ROOT / page).read_text() for page in ["docs/deployment.md", "docs/recovery.md"])
SYSTEM_PATH = "/usr/sbin:/usr/bin:/sbin:/bin"
TOOLS = ["ip", "unshare", "nsenter", "setpriv", "runuser", "useradd", "openssl", "curl", "nginx", "prometheus", "pg_createcluster"]
ENVIRONMENT = {
    "PATH": f"/run/checkout/testing/acceptance/machines/bin:{SYSTEM_PATH}", "HOME": "/root", "LANG": "C.UTF-8", "SYNOD_SELF_CHECKS": "1",
}
PEER_PORT = 9340


def require(*tools):
    if missing := [it for it in tools if not shutil.which(it, path=SYSTEM_PATH)]:
        pytest.skip(f"not installed: {', '.join(missing)}")


@contextlib.contextmanager
def machines(logs, names=("one", "two", "three")):
    """Boots empty machines, and puts this thread on their LAN. Their logs end up in the folder `logs`."""
    require(*TOOLS)
    if not glob.glob("/usr/lib/postgresql/*/bin/initdb"):
        pytest.skip("Debian's PostgreSQL server is not installed")
    if os.geteuid() != 0:
        pytest.skip("machines with several users need root")
    programs = pathlib.Path(program("synod")).resolve().parent
    if not all(it.stat().st_mode & 0o001 for it in (programs, programs / "synod")):
        pytest.skip(f"the service user may not run the programs in {programs}")
    boot = ["unshare", "--mount", "--ipc", "--pid", "--kill-child", "--mount-proc", ROOT / "testing/acceptance/machines/boot.sh"]
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "stderr": subprocess.PIPE}
    with own_network(), subprocess.Popen([*boot, ROOT, programs, *names], env=ENVIRONMENT, text=True, **pipes) as first:
        if first.stdout.readline() != "booted\n":
            pytest.skip(f"namespaces, bridges or overlays are not available: {first.stderr.read().strip()}")
        lan = Lan(first.pid, list(names))
        try:
            yield lan
        finally:
            for name in names:
                shutil.copytree(lan.path(name, "/var/log"), logs / name, dirs_exist_ok=True)


class Lan:
    def __init__(self, pid, names):
        self.process, self.names = f"/proc/{pid}", names

    def path(self, host, path):
        return pathlib.Path(self.process, "root", f"run/{host}/root{path}")

    def address(self, host):
        return f"192.168.77.{self.names.index(host) + 1}"

    def run(self, host, script):
        """Runs a script as root on a machine, and returns its output."""
        spaces = f"{self.process}/ns"
        enter = ["nsenter", f"--mount={spaces}/mnt", f"--ipc={spaces}/ipc", f"--pid={spaces}/pid_for_children"]
        enter += ["nsenter", f"--net=/run/netns/{host}", "chroot", f"/run/{host}/root"]
        options = {"env": ENVIRONMENT | {"HOSTNAME": host}, "stdin": subprocess.DEVNULL, "umask": 0o022}
        return run(*enter, "bash", "-e", "-o", "pipefail", "-c", script, **options).strip()

    def follow(self, *sections):
        """Types sections of the guide. A block that begins like ```sh on=one,two is for those machines."""
        for section in sections:
            text = re.search(rf"^##+ {section}\n(.*?)(?=^##|\Z)", GUIDE, re.M | re.S)[1]
            for hosts, script in re.findall(r"^```sh on=(\S+)\n(.*?)^```", text, re.M | re.S):
                for host in hosts.split(","):
                    self.run(host, script)

    def enable(self, host, service, **settings):
        """Adds settings to a service's example file, and starts it."""
        with self.path(host, f"/etc/synod/{service}.toml").open("a") as file:
            file.writelines(f"{key} = {json.dumps(value)}\n" for key, value in settings.items())
        self.run(host, f"systemctl enable --now synod-{service}")

    def request(self, host, port, path, body=None, headers=None, method=None, timeout=60):
        """Sends a request, with TLS to nginx's ports. Without a response, the status is 0."""
        with contextlib.closing(http.client.HTTPConnection(host, port)) as connection:
            try:
                connection.sock = socket.create_connection((self.address(host), port), timeout=2)
                connection.sock.settimeout(timeout)
                if port < 9000:
                    context = ssl.create_default_context(cafile=self.path(host, "/etc/synod/ca.pem"))
                    connection.sock = context.wrap_socket(connection.sock, server_hostname=host)
                headers = {"Content-Type": "application/json", **(headers or {})}
                connection.request(method or ("POST" if body else "GET"), path, body and json.dumps(body), headers)
                response = connection.getresponse()
                return Answer(response.status, response.headers, response.read())
            except (OSError, http.client.HTTPException) as error:
                return Answer(0, {}, repr(error).encode())

    def node(self, host, path):
        return self.request(host, 8330, f"/v1{path}", timeout=PATIENCE_S)

    @contextlib.contextmanager
    def killed(self, host):
        """All its processes die, and its ports refuse connections."""
        self.run(host, "systemctl crash")
        yield
        self.run(host, "systemctl boot")

    @contextlib.contextmanager
    def unplugged(self, host):
        """Its packets are lost, and neither side is notified."""
        switch = ["nsenter", f"--net={self.process}/ns/net", "ip", "link", "set", "dev", host]
        run(*switch, "nomaster")
        yield
        run(*switch, "master", "lan")

    @contextlib.contextmanager
    def left_behind(self, host):
        """Its node loses its peers, and still responds to clients."""
        require("iptables")
        self.run(host, f"for rule in {{INPUT,OUTPUT}}' -p tcp '--{{s,d}}port; do iptables -A $rule {PEER_PORT} -j DROP; done")
        yield
        self.run(host, "iptables --flush")
