"""Runs jobs side by side until a deadline, and reports on them."""

import collections
import concurrent.futures
import re
import time

from .history import History
from .job import FAILURE, Job, Outcome, Result, interrupted, run

# The tests spend about half of their time waiting, and our machines have two cores.
WORKERS = 4
PORTS_OF_A_WORKER = 3000


class Run:
    """The jobs of a run, and the results of those that have started."""

    def __init__(self) -> None:
        self.start = time.monotonic()
        self.results: dict[Job, Result | None] = {}
        self.longest_wait = ""

    def say(self, text: str) -> None:
        print(f"minute {(time.monotonic() - self.start) / 60:4.1f}  {text}\n", end="", flush=True)

    def one_by_one(self, jobs: list[Job]) -> bool:
        """Runs jobs with their output shown. Returns whether all have passed."""
        self.results |= dict.fromkeys(jobs)
        for job in jobs:
            self.say(f"started  {job.name}")
            result = self.results[job] = run(job, is_shown=True)
            if result.outcome is not Outcome.PASSED:
                return False
        return True

    def side_by_side(self, history: History, deadline: float) -> None:
        """Runs the queue. The deadline, on the monotonic clock, does not apply to required jobs."""
        waiting = collections.deque(history.queue())
        self.results |= dict.fromkeys(waiting)

        def work(worker: int) -> None:
            first_port = 20_000 + worker * PORTS_OF_A_WORKER
            while not interrupted.is_set():
                try:
                    job = waiting.popleft()
                except IndexError:
                    return
                start, end = time.monotonic(), float("inf") if job.is_required else deadline
                if start < end:
                    self.say(f"started  {job.name}")
                    result = self.results[job] = run(job, end, {"SYNOD_PORTS": f"{first_port}-{first_port + PORTS_OF_A_WORKER}"})
                    history.note(job, result.outcome)
                    self.say(f"{result.outcome.value:<8} {job.name}, after {time.monotonic() - start:.0f} s")

        with concurrent.futures.ThreadPoolExecutor(WORKERS) as pool:
            list(pool.map(work, range(WORKERS)))
        if waits := [(time.time() - history.records[it.name].waits_since, it.name) for it in self.results if not self.has_run(it)]:
            seconds, name = max(waits)
            self.longest_wait = f" The longest wait is {seconds / 3600:.1f} hours: {name}."

    def has_run(self, job: Job) -> bool:
        return (result := self.results[job]) is not None and result.outcome is not Outcome.STOPPED

    def report(self) -> bool:
        """Prints the summary. Returns whether the run has passed."""
        ran = {job: result for job, result in self.results.items() if result and self.has_run(job)}
        failed = [job for job, result in ran.items() if result.outcome is Outcome.FAILED]
        warned = [it for it in failed if it.is_sweep and not it.is_required]
        print("\n=== result ===")
        for job, result in ran.items():
            for reason in re.findall(r"SKIPPED (\[\d+\] .*|[A-Za-z]\S*: .*)", result.output):
                print(f"SKIPPED in {job.name}: {reason[:200]}")
        for job in failed:
            print(f"\n--- {job.name}; all its output is in {job.log}\n{excerpt(ran[job].output)}")
        for job, stopped in self.results.items():
            if job not in ran and (stopped or job.is_required):
                print(f"NOT RUN: {job.name}")
        for job in failed:
            print(f"FAILED: {job.name}" + ("; the next run requires it, and fails if it fails again" if job in warned else ""))
        self.say(f"{len(ran)} jobs ran, {len(self.results) - len(ran)} did not.{self.longest_wait}")
        totals = [sum(result.totals[column] for job, result in ran.items() if job not in warned) for column in range(3)]
        print("{} passed, {} failed, {} skipped".format(*totals))
        return failed == warned and not interrupted.is_set()


def excerpt(output: str) -> str:
    """The lines that lead up to the first failures, or to the end."""
    lines = output.splitlines()
    ends = [number for number, line in enumerate(lines) if FAILURE.search(line)][:5] or [len(lines) - 1]
    return "\n".join(lines[it][:300] for it in sorted({it for end in ends for it in range(max(end - 40, 0), end + 1)}))
