"""What earlier releases stored.

The sets named by a version are in `testing/released`. Those named by a commit are in the folder that $SYNOD_VECTORS names,
else in `../shared/vectors` beside the checkout; the tests of an absent one are skipped.
"""

import contextlib
import json
import os
import pathlib
import re
import socket
import subprocess

import pytest

from copied_files import as_disk_snapshot
from network import PATIENCE_S, ROOT

VECTORS = pathlib.Path(os.environ.get("SYNOD_VECTORS") or ROOT.parent / "shared" / "vectors")
COMMITTED = ROOT / "testing" / "released"
# The oldest first. From 0.6.0 on, a release has two sets: one by its commit, and one by its version.
SETS = ["82bae49", "7ddf885", "eaeb0ee3", "6e8a08b9", "4a06b028", "d3c0c8a3", "0.6.0", "9829c410", "0.7.0", "f95d1cf8", "0.8.0"]
SETS += ["64d847f9", "0.9.0", "60f1bf88", "0.10.0", "0.11.0"]
# These have only the archives of the engines, and `cold`.
PARTIAL = ["60f1bf88"]
FOLDERS = {name: COMMITTED / name if "." in name else VECTORS / f"released-{name}" for name in SETS}
FOLDERS["82bae49"] = VECTORS / "released" / "82bae49"
# The oldest set and the four newest. The sweep `released-data` opens every set.
OPENED = SETS if os.environ.get("SYNOD_ALL_RELEASES") else [SETS[0], *SETS[-4:]]
PASSWORD = "fixture passphrase"


def releases(since="82bae49"):
    """The names of a release and of all later ones that this run opens, for `parametrize`."""
    return [name for name in SETS[SETS.index(since) :] if name in OPENED]


def full_releases(since):
    """As `releases`, for a test of an archive that the partial sets lack."""
    return [name for name in releases(since) if name not in PARTIAL]


def file(release, name):
    """The path of a file of a release."""
    path = FOLDERS[release] / name
    if not path.exists():
        is_misspelled = os.environ.get("SYNOD_VECTORS") and not VECTORS.exists()
        stop = pytest.fail if is_misspelled or FOLDERS[release].exists() else pytest.skip
        stop(f"{path} is missing; SYNOD_VECTORS names another folder of vectors")
    return path


def facts(release):
    """What has to come out of a release's files again."""
    return json.loads(file(release, "facts.json").read_text())


def unpack(release, archive, folder, is_copy=False):
    """Copies an archive of a release, with the modes of its files. Unless `is_copy`, its wallets are the originals, as in an upgrade."""
    archive = file(release, f"{archive}.tar.{'xz' if FOLDERS[release].parent == COMMITTED else 'gz'}")
    subprocess.run(["tar", "-xpf", archive, "-C", folder], check=True, timeout=PATIENCE_S)
    if not is_copy:
        as_disk_snapshot(pathlib.Path(folder))


@contextlib.contextmanager
def without_old_peers(data):
    """Lets nodes look for the peers of that time where nobody listens.

    Their ports may be somebody else's by now. Each is exchanged for one that is kept closed.
    """
    with contextlib.ExitStack() as kept:

        def closed(_):
            port = kept.enter_context(socket.socket())
            port.bind(("127.0.0.1", 0))
            return f"127.0.0.1:{port.getsockname()[1]}"

        for book in data.glob("nodes/*/peers.json"):
            book.write_text(re.sub(r"127\.0\.0\.1:\d+", closed, book.read_text()))
        yield
