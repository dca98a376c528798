import os

import pytest

from engine_selection import is_left_to_sweeps
from network import Network, program

# Where the Python client finds the programs.
os.environ.setdefault("SYNOD_BIN", os.path.dirname(program("synod")))


@pytest.fixture(scope="module")
def devnet(tmp_path_factory):
    """A network as `synod up` brings it up, shared by the tests of a module."""
    network = Network(tmp_path_factory.mktemp("devnet"))
    yield network
    assert network.stop() == 0


def pytest_configure(config):
    config.addinivalue_line("markers", "ci_engines(*engines): without SYNOD_ALL_ENGINES, the only stake and member engines of a test")


def pytest_collection_modifyitems(config, items):
    config.hook.pytest_deselected(items=list(filter(is_left_to_sweeps, items)))
    items[:] = [item for item in items if not is_left_to_sweeps(item)]


def pytest_runtest_logreport(report):
    """Reports a failure at once, because the deadline of a run may stop its job before pytest's summary."""
    if report.failed and "SYNOD_JOB" in os.environ and "PYTEST_XDIST_WORKER" not in os.environ:
        print(f"\n{report.longreprtext}\nFAILED {report.nodeid}", flush=True)
