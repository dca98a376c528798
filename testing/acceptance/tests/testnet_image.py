"""Follows the sections of docs/remote.md that need Docker, with the daemon of containers.py."""

import importlib.metadata
import os
import pathlib
import re
import shlex
import subprocess
import sys
import sysconfig

import documented
from network import PATIENCE_S, ROOT, program

# There is no registry for the reaper's image. Within a container, Testcontainers would bypass the mapped port.
TESTCONTAINERS = {
    "TESTCONTAINERS_RYUK_DISABLED": "true",
    "TESTCONTAINERS_CONNECTION_MODE": "docker_host",
    "TESTCONTAINERS_HOST_OVERRIDE": "localhost",
}
# The tests' own Python has many plugins, which only take time to load.
PYTEST = {"PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1", "PYTEST_PLUGINS": "synod_client.fixtures"}


def follow(docker, heading, folder, **variables):
    """Saves the page's files in a folder, and types a section's commands there. Returns what they print."""
    for name, text in documented.files(documented.part("remote")).items():
        (folder / name).write_text(text)
    section = documented.text_of(documented.part("remote")).split(f"\n## {heading}\n")[1].split("\n## ")[0]
    # `Docker.build_image` has built the image from the tested programs.
    blocks = [it for it in re.findall(r"^```sh\n(.*?)^```", section, re.M | re.S) if not it.startswith("docker build")]
    return shell(docker, "".join(blocks).replace("docker compose", "docker-compose"), folder, **variables)


def shell(docker, commands, folder, **variables):
    """Runs commands, which must all succeed, for a user who has Docker, pytest and the programs."""
    path = [os.path.dirname(sys.executable), os.path.dirname(program("synod")), os.environ["PATH"]]
    environment = docker.environment | PYTEST | {"PATH": ":".join(path), "COMPOSE_PROJECT_NAME": "shop"} | variables
    done = subprocess.run(
        ["bash", "-ec", commands], cwd=folder, env=environment, timeout=PATIENCE_S, text=True,
        stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
    )
    assert done.returncode == 0, done.stdout
    return done.stdout


def import_shop(docker):
    """Makes the image `shop-tests`: this Python, pytest, the client and examples/shop, but no program of Synod."""
    if docker("images", "--quiet", "shop-tests"):
        return
    python, library = os.path.realpath(sys.executable), pathlib.Path(sysconfig.get_path("stdlib"))
    unused = re.compile(r"site-packages|test|idlelib|ensurepip|lib2to3|config-.*|__pycache__")
    parts = [it for it in library.iterdir() if it.exists() and not unused.fullmatch(it.name)]
    parts += library.glob(f"__pycache__/*.{sys.implementation.cache_tag}.pyc")
    files = {str(it)[1:]: it for it in parts} | {"bin/python3": python}
    for name in ("pytest", "iniconfig", "packaging", "pluggy", "pygments"):
        package = importlib.metadata.distribution(name)
        files |= {f"packages/{it}": package.locate_file(it) for it in {it.parts[0] for it in package.files} - {"..", "__pycache__"}}
    files["packages/synod_client"] = ROOT / "clients/python/synod_client"
    files |= {f"shop/{it}": ROOT / "examples/shop" / it for it in ("pytest.ini", "shop.py", "tests")}
    variables = PYTEST | {"PYTHONHOME": sys.base_prefix, "PYTHONPATH": "/packages"}
    changes = ["WORKDIR /shop", *(f"ENV {name}={shlex.quote(value)}" for name, value in variables.items())]
    linked = [python, *library.glob("lib-dynload/*.so")]
    docker.import_image("shop-tests", [], linked, changes, writable=["tmp"], more_files=files)
