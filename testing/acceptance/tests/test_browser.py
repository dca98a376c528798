"""Every page of the explorer in headless Chromium: wide and narrow, light, dark and with high contrast.

Most pages are checked in two of these combinations, and with SYNOD_ALL_THEMES=1 in all.
With SYNOD_PICTURES=FOLDER the pages are drawn there, to be looked at.
"""

import concurrent.futures
import contextlib
import gzip
import json
import os
import shutil
import subprocess

import pytest

import browsed
import outside
from network import PATIENCE_S, get, program

# The greatest size of a page as browsers load it.
MAX_PAGE = 30_000
SITES = [browsed.Busy, browsed.Empty, browsed.Sealed, browsed.Members]


def find_chromium():
    names = ("chromium-headless-shell", "chromium", "chromium-browser", "google-chrome")
    return os.environ.get("SYNOD_CHROMIUM") or next(filter(None, map(shutil.which, names)), None)


reason = outside.missing_node() or ("" if find_chromium() else "chromium is not installed, nor named in SYNOD_CHROMIUM")
pytestmark = pytest.mark.skipif(bool(reason), reason=reason)


def test_a_user_stops_the_raft_leader_sees_the_election_pays_and_sees_finality():
    command = ["node", "operate.js", program("synod"), find_chromium()]
    done = subprocess.run(command, capture_output=True, text=True, cwd=outside.NODE, timeout=2 * PATIENCE_S)
    assert done.returncode == 0, done.stderr


@pytest.fixture(scope="module")
def sites(tmp_path_factory):
    """All networks at once: most of their start is waiting."""
    with contextlib.ExitStack() as stack, concurrent.futures.ThreadPoolExecutor() as pool:
        starts = [pool.submit(site, tmp_path_factory.mktemp(site.name)) for site in SITES]
        for start in starts:
            if not start.exception():
                stack.callback(start.result().stop)
        running = [start.result() for start in starts]
        list(pool.map(lambda site: site.live(), running))
        yield running


@pytest.fixture(scope="module")
def found(sites):
    """What the browser found wrong, by site."""
    task = {
        "chromium": find_chromium(),
        "pictures": os.environ.get("SYNOD_PICTURES"),
        "allThemes": bool(os.environ.get("SYNOD_ALL_THEMES") or os.environ.get("SYNOD_PICTURES")),
        "sites": [{"name": site.name, "url": site.url, "pages": site.pages} for site in sites],
        # A block comes every second there.
        "tabs": {"url": f"{sites[SITES.index(browsed.Sealed)].url}/finality", "count": 20},
    }
    done = subprocess.run(
        ["node", "browser.js"], input=json.dumps(task), capture_output=True, text=True, cwd=outside.NODE,
        timeout=4 * PATIENCE_S,
    )
    assert done.returncode == 0, done.stderr
    return [json.loads(line) for line in done.stdout.splitlines()]


@pytest.mark.parametrize("name", [site.name for site in SITES])
def test_pages_are_clean_at_any_width_and_in_any_theme(found, name):
    pages = [page for page in found if page["site"] == name]
    assert pages
    faults = [f"{page['path']}: {fault}" for page in pages for fault in page["faults"]]
    assert not faults, "\n".join(faults)


def test_twenty_tabs_load_and_stay_live(found):
    assert [page["faults"] for page in found if page["site"] == "tabs"] == [[]]


def test_pages_are_small(sites):
    busy = sites[0]
    sizes = {}
    for page in busy.pages:
        answer = get(busy.url + page["path"], headers={"Accept-Encoding": "gzip"})
        # What says that there is nothing is a few lines.
        if answer.status != 404:
            assert answer.headers["Content-Encoding"] == "gzip", page["path"]
            assert gzip.decompress(answer.body)
        sizes[page["path"]] = len(answer.body)
    assert all(size <= MAX_PAGE for size in sizes.values()), sizes
