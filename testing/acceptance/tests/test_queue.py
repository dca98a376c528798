"""The queue of `./test.sh --for`: its order, its deadline, and what it reports. The jobs here are short commands."""

import re
import subprocess
import sys
import time

import psutil
import pytest

from network import PATIENCE_S, ROOT

sys.path.append(str(ROOT / "testing"))
from runner import catalog, queue  # noqa: E402
from runner.history import History  # noqa: E402
from runner.job import Job, Outcome, run  # noqa: E402

CARGO = "test result: ok. 5 passed; 0 failed; 1 ignored; 0 measured; 0 filtered out; finished in 0.01s"
NEXTEST = "     Summary [  12.345s] 9 tests run: 6 passed (2 slow, 1 leaky), 2 failed, 1 timed out, 4 skipped"
NEVER = float("inf")


class Checkout:
    """A repository, on a machine that has run no job."""

    def __init__(self, folder, capsys):
        self.folder, self.capsys = folder, capsys
        subprocess.run(["git", "init", "--quiet", folder], check=True)
        self.commit("first")

    def commit(self, path):
        (self.folder / path).parent.mkdir(exist_ok=True)
        with open(self.folder / path, "a") as file:
            file.write("a change\n")
        git = ["git", "-C", self.folder, "-c", "user.name=Test", "-c", "user.email=test@example.invalid"]
        subprocess.run([*git, "add", "."], check=True)
        subprocess.run([*git, "commit", "--quiet", "--message", path], check=True)

    def history(self, jobs):
        return History(jobs, self.folder)

    def order(self, jobs):
        return [it.name for it in self.history(jobs).queue()]

    def run(self, jobs, seconds=NEVER):
        """Returns whether the run has passed, and what it has printed."""
        it = queue.Run()
        it.side_by_side(self.history(jobs), time.monotonic() + seconds)
        return it.report(), self.capsys.readouterr().out


@pytest.fixture(autouse=True)
def checkout(tmp_path, monkeypatch, capsys):
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    monkeypatch.setenv("CARGO_TARGET_DIR", str(tmp_path / "target"))
    for name in "PYTEST_XDIST_WORKER", "PYTEST_XDIST_WORKER_COUNT":
        monkeypatch.delenv(name, raising=False)
    return Checkout(tmp_path / "checkout", capsys)


@pytest.fixture
def late(tmp_path, monkeypatch):
    """A file whose creation moves the clock past a deadline of PATIENCE_S, so that no test depends on the machine's speed."""
    clock = time.monotonic
    monkeypatch.setattr(time, "monotonic", lambda: clock() + PATIENCE_S * (tmp_path / "late").exists())
    return tmp_path / "late"


def inner_tests(folder, text):
    """A command that runs these tests as the queue runs a file of acceptance tests."""
    (folder / "test_inner.py").write_text(f"import pytest, time\n{text}")
    return f"PYTHONPATH={ROOT}/{catalog.ACCEPTANCE} testing/acceptance/run.sh --verbose -p conftest {folder}/test_inner.py"


@pytest.mark.parametrize(
    "command,totals",
    [
        (f"echo '{CARGO}'; echo '{CARGO}'", (10, 0, 2)),
        (f"echo '{NEXTEST}'; false", (6, 3, 4)),
        (f"echo 'test a ... SKIPPED a: why'; echo '{CARGO}'", (4, 0, 2)),
        (f"echo '{CARGO}'; kill -KILL $$", (5, 1, 1)),
        ("echo 'running 2 tests'", (0, 1, 0)),
        ("true", (1, 0, 0)),
        ("false", (0, 1, 0)),
        ("skip missing; false", (0, 0, 1)),
    ],
)
def test_the_tests_of_a_job_are_counted(command, totals):
    result = run(Job("unit", command))
    assert (result.totals, result.outcome) == (totals, Outcome.FAILED if totals[1] else Outcome.PASSED)


def test_the_results_of_pytest_are_counted(tmp_path):
    tests = "def test_a(): pass\ndef test_b(): 1/0\ndef test_c(absent): pass\ndef test_d(): pytest.skip('why: none')\n"
    assert run(Job("inner", inner_tests(tmp_path, tests))).totals == (1, 2, 1)


def test_a_failed_test_fails_the_run_without_a_retry_and_the_other_jobs_still_run(checkout, tmp_path):
    jobs = [Job("broken", f"echo the cause | tee -a {tmp_path}/tries; false"), *(Job(f"fine {it}", "true") for it in range(9))]
    has_passed, printed = checkout.run(jobs)
    assert not has_passed and (tmp_path / "tries").read_text() == "the cause\n"
    assert "\nthe cause\n" in printed and "FAILED: broken\n" in printed
    assert printed.endswith("10 jobs ran, 0 did not.\n9 passed, 1 failed, 0 skipped\n")


def test_a_job_that_the_deadline_stops_has_not_run_and_leaves_no_process(checkout, tmp_path, late, monkeypatch):
    monkeypatch.setattr("runner.job.CLEANUP_S", 1)
    detach = f"setsid env -i sleep 901 & echo $! >>{tmp_path}/pids; (setsid sleep 902 & echo $! >>{tmp_path}/pids)"
    slow = Job("slow", f"trap '' INT; {detach}; echo '{CARGO}'; touch {late}; sleep 903")
    has_passed, printed = checkout.run([slow], PATIENCE_S)
    assert has_passed and "NOT RUN: slow\n" in printed
    assert printed.endswith("0 jobs ran, 1 did not. The longest wait is 0.0 hours: slow.\n0 passed, 0 failed, 0 skipped\n")
    pids = set(map(int, (tmp_path / "pids").read_text().split()))
    left = [it for it in psutil.process_iter() if it.pid in pids]
    assert len(pids) == 2 and [it for it in psutil.wait_procs(left, timeout=10)[1] if it.status() != psutil.STATUS_ZOMBIE] == []


@pytest.mark.parametrize("line", ["test a::b ... FAILED", "FAILED", "        FAIL [   0.1s] synod-node a"], ids=["cargo", "own", "nextest"])
def test_the_deadline_hides_no_failure_of_a_rust_test(checkout, line, late):
    has_passed, printed = checkout.run([Job("slow", f"echo '{line}'; touch {late}; sleep 900")], PATIENCE_S)
    assert not has_passed and "FAILED: slow\n" in printed


@pytest.mark.parametrize("first,outcome", [("assert 1 == 2", Outcome.FAILED), ("pass", Outcome.STOPPED)])
def test_a_stopped_acceptance_file_fails_only_if_a_test_had_failed(tmp_path, late, first, outcome):
    # The failure of the second test's cleanup is caused by the stop.
    tests = f"def test_first(): {first}\n@pytest.fixture\ndef fragile():\n    yield\n    open('{tmp_path}/cleaned', 'w')\n    1/0\n"
    tests += f"def test_slow(fragile): open('{late}', 'w'); time.sleep(900)\n"
    result = run(Job("inner", inner_tests(tmp_path, tests)), time.monotonic() + PATIENCE_S)
    assert (tmp_path / "cleaned").exists()
    assert result.outcome is outcome and ("assert 1 == 2" in result.output) == (outcome is Outcome.FAILED)


def test_required_jobs_run_after_the_deadline(checkout):
    required = [Job(f"required {it}", "sleep 1", is_required=True) for it in range(queue.WORKERS + 1)]
    has_passed, printed = checkout.run([Job("other", "false"), *required], seconds=0)
    assert has_passed and "5 jobs ran, 1 did not." in printed and printed.endswith("\n5 passed, 0 failed, 0 skipped\n")


def test_no_run_passes_without_a_job_that_has_failed(checkout):
    jobs = [Job("broken", "false")]
    assert not checkout.run(jobs)[0]
    checkout.history(jobs).note(jobs[0], Outcome.STOPPED)
    assert not checkout.run(jobs, seconds=0)[0]


def test_the_summary_names_the_longest_wait(checkout, monkeypatch):
    with monkeypatch.context() as earlier:
        earlier.setattr(time, "time", lambda now=time.time: now() - 2 * 3600)
        checkout.history([Job("old", "true")])
    assert "2 did not. The longest wait is 2.0 hours: old." in checkout.run([Job("young", "true"), Job("old", "true")], seconds=0)[1]


def test_a_failed_preparation_ends_the_run(capsys):
    it = queue.Run()
    assert not it.one_by_one([Job("lints", "false", is_required=True), Job("build", "true", is_required=True)])
    assert not it.report() and "NOT RUN: build\nFAILED: lints\n" in capsys.readouterr().out


@pytest.mark.parametrize("meanwhile,limit", [("true", "max_silence_s"), ("while sleep 0.1; do echo waiting; done", "max_s")])
def test_a_job_that_hangs_fails_and_names_what_was_running(late, meanwhile, limit):
    command = f"sleep 904 & until grep -q ^sleep /proc/$!/cmdline; do :; done; touch {late}; {meanwhile}; wait"
    result = run(Job("hung", command, **{limit: 200}))
    assert result.outcome is Outcome.FAILED and "\n    sleep 904" in result.output


def test_jobs_that_run_together_have_their_own_ports(checkout, tmp_path):
    show = f"cd {catalog.ACCEPTANCE} && {sys.executable} -c 'import network; print(*network.own_ports())' >{tmp_path}/ports.$$"
    wait = f"until [ $(ls {tmp_path}/ports.* | wc -l) = {queue.WORKERS} ]; do sleep 0.1; done"
    assert checkout.run([Job(str(it), f"{show} && {wait}") for it in range(queue.WORKERS)], PATIENCE_S)[0]
    ports = [port for file in tmp_path.glob("ports.*") for port in file.read_text().split()]
    assert len(ports) == len(set(ports)) == 12_000


def test_the_order_is_required_failed_near_and_longest_wait(checkout):
    names = ["newest", "oldest", "middle", "near", "failed", "required"]
    jobs = {it: Job(it, "true", (f"{it}/",), is_required=it == "required") for it in names}
    history = checkout.history(list(jobs.values()))
    for name in "oldest", "middle", "newest", "near", "failed", "required":
        history.note(jobs[name], Outcome.FAILED if name == "failed" else Outcome.PASSED)
    checkout.commit("near/file")
    assert checkout.order(list(jobs.values())) == ["required", "failed", "near", "oldest", "middle", "newest"]
    assert checkout.run([jobs["near"]])[0] and checkout.run([jobs["failed"]])[0]
    assert checkout.order(list(jobs.values())) == ["required", "oldest", "middle", "newest", "near", "failed"]


@pytest.mark.parametrize("record", ["", "[]", '{"waits_since": 1, "last_turn": 9e99, "passed_at_commit": "0123456789abcdef"}'])
def test_without_a_usable_record_the_recent_commits_count_as_the_change(checkout, record):
    jobs = [Job(str(it), "true", (f"{it}/",)) for it in range(30)]
    checkout.history(jobs).file(jobs[7]).write_text(record)
    checkout.commit("7/file")
    assert checkout.order(jobs)[0] == "7"


def test_near_jobs_take_turns_with_the_others_and_near_sweeps_follow_near_tests(checkout):
    jobs = [Job("near sweep", "", ("src/",), is_sweep=True), Job("old", ""), Job("near test", "", ("new",)), Job("young", "")]
    for job in jobs:
        checkout.history([job])
    checkout.commit("src/file")
    (checkout.folder / "new and untracked").touch()
    assert checkout.order(jobs) == ["near test", "old", "near sweep", "young"]


def test_a_new_machine_starts_at_a_place_that_depends_on_the_commit(checkout, monkeypatch, tmp_path):
    def order_on(machine):
        monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / machine))
        return checkout.order([Job(str(it), "true") for it in range(30)])

    first = order_on("one")
    assert order_on("two") == first
    checkout.commit("other")
    assert order_on("three") != first


def test_every_job_has_its_turn_although_those_near_the_change_never_fit(checkout):
    jobs = [Job(str(it), "true", ("src/",) if it < 4 else ()) for it in range(20)]
    endless, finished = jobs[:4], set()
    checkout.commit("src/file")
    # Each run has time for four jobs, of which two are not near the change.
    for _ in range(8):
        history = checkout.history(jobs)
        for job in history.queue()[:4]:
            history.note(job, Outcome.STOPPED if job in endless else Outcome.PASSED)
            finished.add(job)
    assert finished == set(jobs)


def test_a_job_that_was_stopped_goes_first_and_its_wait_goes_on(checkout):
    jobs = [Job(str(it), "true") for it in range(5)]
    history = checkout.history(jobs)
    first, *others = history.queue()
    since = history.records[first.name].waits_since
    history.note(first, Outcome.STOPPED)
    assert checkout.order(jobs)[0] == first.name
    history.note(first, Outcome.STOPPED)
    assert checkout.order(jobs)[-1] == first.name and checkout.history(jobs).records[first.name].waits_since == since


@pytest.mark.parametrize("second", ["true", "false"])
def test_the_first_failure_of_a_sweep_makes_it_required_and_a_second_fails_the_run(checkout, second):
    has_passed, printed = checkout.run([Job("sweep new", "false", is_sweep=True)])
    assert has_passed and "FAILED: sweep new; the next run requires it" in printed
    assert printed.endswith("\n0 passed, 0 failed, 0 skipped\n")
    has_passed, printed = checkout.run([Job("sweep new", second, is_sweep=True)], seconds=0)
    assert has_passed == (second == "true") and "1 jobs ran" in printed
    assert checkout.history([Job("sweep new", "", is_sweep=True)]).queue()[0].is_required == (second == "false")


def test_each_guarantee_and_attack_has_a_required_test():
    required = catalog.required_tests()
    for page in "guarantees.md", "attacks.md":
        cells = re.findall(r"^\|.*\|(.*`.*)\|$", (ROOT / "testing" / page).read_text(), re.MULTILINE)
        assert cells and [cell for cell in cells if not any(f"{name}`" in cell for name in required)] == []


def test_every_acceptance_file_is_a_job_and_those_of_stored_data_are_required():
    jobs, found = catalog.acceptance_jobs(["test_the_generated_types_are_up_to_date", "test_absent"])
    required = {it.name for it in jobs if it.is_required}
    assert {it.name for it in (ROOT / catalog.ACCEPTANCE).glob("test_*.py")} <= {it.name for it in jobs}
    assert required >= {"test_releases.py", "test_released_terms.py", "test_lint.py", "test_client_services.py, required tests"}
    # test_modes.py has that test only in a string.
    assert "test_wallet_database.py, required tests" in required and "test_modes.py, required tests" not in required
    assert "test_client_services.py" not in required and found == {"test_the_generated_types_are_up_to_date"}
