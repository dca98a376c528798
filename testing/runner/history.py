"""What this machine remembers of each job, and the order that follows from it. It never changes a test's result."""

import dataclasses
import fnmatch
import functools
import hashlib
import json
import os
import pathlib
import subprocess
import time
import urllib.parse

from .job import ROOT, Job, Outcome

# A job that has never passed here is compared with the state so many commits ago.
RECENT_COMMITS = 50
# So many commits touch the paths of half the sweeps, which would leave no time for the tests that have waited longest.
MAX_NEAR_SWEEPS = 4


@dataclasses.dataclass
class Record:
    # When the job last ran to its end, or was first seen.
    waits_since: float
    # Its place in the queue: the same, or the time of a second stop in a row.
    last_turn: float
    passed_at_commit: str = ""
    has_failed: bool = False
    was_stopped: bool = False


class History:
    def __init__(self, jobs: list[Job], checkout: pathlib.Path = ROOT) -> None:
        self.folder = pathlib.Path(os.environ.get("XDG_CACHE_HOME") or pathlib.Path.home() / ".cache", "synod-ci", "jobs")
        self.folder.mkdir(parents=True, exist_ok=True)
        self.checkout, self.jobs = checkout, jobs
        self.commits = self.git("rev-list", "--first-parent", f"--max-count={RECENT_COMMITS + 1}", "HEAD") or [""]
        self.changed_since = functools.cache(self.find_changes)
        self.records: dict[str, Record] = {}
        now = time.time()
        for job in jobs:
            try:
                self.records[job.name] = Record(**json.loads(self.file(job).read_text()))
            except (FileNotFoundError, ValueError, TypeError):
                self.save(job, Record(now, now))

    def git(self, *arguments: str) -> list[str] | None:
        done = subprocess.run(["git", "-c", "core.quotePath=false", *arguments], cwd=self.checkout, capture_output=True, text=True)
        return None if done.returncode else done.stdout.splitlines()

    def file(self, job: Job) -> pathlib.Path:
        return self.folder / f"{urllib.parse.quote_plus(job.name)}.json"

    def save(self, job: Job, record: Record) -> None:
        self.records[job.name] = record
        self.file(job).write_text(json.dumps(dataclasses.asdict(record)))

    def find_changes(self, commit: str) -> list[str]:
        """The paths that differ from a commit, or from the oldest recent one if the checkout lacks it."""
        changed = self.git("diff", "--name-only", "--no-renames", commit, "--") if commit else None
        if changed is None:
            changed = self.git("diff", "--name-only", "--no-renames", self.commits[-1], "--")
        return (changed or []) + (self.git("ls-files", "--others", "--exclude-standard") or [])

    def is_near(self, job: Job) -> bool:
        changed = self.changed_since(self.records[job.name].passed_at_commit)
        return any(fnmatch.filter(changed, f"{path}*") for path in job.paths)

    def queue(self) -> list[Job]:
        """The jobs in their order. A sweep that has failed is required."""

        def place(job: Job) -> tuple[float, bytes]:
            return self.records[job.name].last_turn, hashlib.sha256(f"{self.commits[0]} {job.name}".encode()).digest()

        waiting = sorted(self.jobs, key=place)
        failed = [it for it in waiting if self.records[it.name].has_failed]
        required = [it for it in self.jobs if it.is_required] + [dataclasses.replace(it, is_required=True) for it in failed if it.is_sweep]
        near = list(filter(self.is_near, waiting))
        further_sweeps = [it for it in near if it.is_sweep][MAX_NEAR_SWEEPS:]
        queue: dict[str, Job] = {}
        for job in required + failed + [it for it in near if it not in further_sweeps] + waiting:
            queue.setdefault(job.name, job)
        return list(queue.values())

    def note(self, job: Job, outcome: Outcome) -> None:
        """A stopped job keeps its place once, so that it starts early in the next run. One that never fits then blocks no other."""
        old, now = self.records[job.name], time.time()
        if outcome is Outcome.STOPPED:
            new = dataclasses.replace(old, last_turn=now if old.was_stopped else old.last_turn, was_stopped=not old.was_stopped)
        elif outcome is Outcome.FAILED:
            new = Record(now, now, old.passed_at_commit, has_failed=True)
        else:
            new = Record(now, now, self.commits[0])
        self.save(job, new)
