"""A pytest plugin that records the CPU time of each test, with the programs that it starts, for the summary of test.sh."""

import contextlib
import os
import threading
import time

import psutil
import pytest

SAMPLE_INTERVAL_S = 1
OWNER = "ACCEPTANCE_WORKER_PID"


class CpuTime:
    """Appends lines of "SECONDS DETACHED_SECONDS FILE", in which the first figure includes the second.

    The system reports the time of a child when it ends. It never reports that of a detached process, such as
    `synod up --detach`, so those are sampled, and up to a second of each is missed.
    """

    def __init__(self, log):
        self.log = log
        self.detached = {}
        os.environ[OWNER] = str(os.getpid())
        threading.Thread(target=self.sample, daemon=True).start()

    def sample(self):
        ours = known = previous = set()
        while True:
            running = set(psutil.pids())
            ours = (ours & running) | set(filter(is_ours, running - known))
            # A new process is examined twice, because its environment cannot be read while it starts a program.
            known = running & previous
            previous = running
            for pid in ours:
                with contextlib.suppress(psutil.Error):
                    process = psutil.Process(pid)
                    if process.ppid() not in ours and psutil.Process() not in process.parents():
                        self.detached = self.detached | {process: sum(process.cpu_times()[:4])}
            time.sleep(SAMPLE_INTERVAL_S)

    def seconds(self):
        detached = sum(self.detached.values())
        return sum(os.times()[:4]) + detached, detached

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_protocol(self, item):
        before = self.seconds()
        try:
            return (yield)
        finally:
            total, detached = (end - start for start, end in zip(before, self.seconds(), strict=True))
            with open(self.log, "a") as log:
                log.write(f"{total:.2f} {detached:.2f} {item.path.name}\n")


def is_ours(pid):
    try:
        return psutil.Process(pid).environ().get(OWNER) == str(os.getpid())
    except psutil.Error:
        return False
