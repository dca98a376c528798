"""What this machine remembers of each job, and the order that follows from it. It never changes a test's result."""

import dataclasses
import fnmatch
import functools
import hashlib
import itertools
import json
import os
import pathlib
import subprocess
import threading
import time
import urllib.parse

from .job import ROOT, Job, Outcome

# A job that has never passed here is compared with the state so many commits ago.
RECENT_COMMITS = 50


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
        partial = self.folder / f"{os.getpid()}-{threading.get_ident()}"
        partial.write_text(json.dumps(dataclasses.asdict(record)))
        partial.replace(self.file(job))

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
        """The jobs in their order. One that has failed is required, so that no run passes without it."""

        def place(job: Job) -> tuple[float, bytes]:
            return self.records[job.name].last_turn, hashlib.sha256(f"{self.commits[0]} {job.name}".encode()).digest()

        waiting = sorted((it for it in self.jobs if not it.is_required), key=place)
        failed = [dataclasses.replace(it, is_required=True) for it in waiting if self.records[it.name].has_failed]
        optional = [it for it in waiting if not self.records[it.name].has_failed]
        near = sorted(filter(self.is_near, optional), key=lambda it: it.is_sweep)
        # In turns, because a large change is near more jobs than a run has time for.
        others = itertools.chain(*itertools.zip_longest(near, itertools.filterfalse(self.is_near, optional)))
        return [it for it in self.jobs if it.is_required] + failed + list(filter(None, others))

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
