"""Runs one job, and ends all its processes."""

import contextlib
import dataclasses
import enum
import os
import pathlib
import re
import signal
import subprocess
import sys
import threading
import time
import uuid

ROOT = pathlib.Path(__file__).resolve().parents[2]
# What Cargo, nextest and the acceptance tests print as soon as a test has failed.
FAILURE = re.compile(r"(^|\.\.\. )FAILED\b|^ +FAIL \[", re.MULTILINE)
# After SIGINT, pytest stops its networks and containers.
CLEANUP_S = 20
interrupted = threading.Event()


@dataclasses.dataclass(frozen=True)
class Job:
    """A Bash command, and the paths that it guards: prefixes in which * matches any text."""

    name: str
    command: str
    paths: tuple[str, ...] = ()
    is_required: bool = False
    is_sweep: bool = False
    max_s: int = 3600
    # Tests wait up to five minutes for a condition, so a job that is silent for fifteen has hung.
    max_silence_s: int = 900

    @property
    def log(self) -> pathlib.Path:
        return ROOT / (os.environ.get("CARGO_TARGET_DIR") or "target") / "reports" / ("-".join(re.findall(r"\w+", self.name)) + ".log")


class Outcome(enum.Enum):
    PASSED = "passed"
    FAILED = "FAILED"
    STOPPED = "not run"


@dataclasses.dataclass(frozen=True)
class Result:
    outcome: Outcome
    output: str
    # The tests that passed, failed and were skipped.
    totals: tuple[int, ...]


def bash(command: str) -> list[str]:
    """The arguments that run a command with the functions and variables of testing/commands.sh and testing/sweeps.sh."""
    return ["bash", "-uo", "pipefail", "-c", f"source testing/commands.sh; sweep() {{ :; }}; source testing/sweeps.sh; {command}"]


def output_of(command: str) -> str:
    return subprocess.run(bash(command), cwd=ROOT, stdout=subprocess.PIPE, text=True, check=True, start_new_session=True).stdout


def run(job: Job, deadline: float = float("inf"), variables: dict[str, str] | None = None, is_shown: bool = False) -> Result:
    """Runs a job until it ends or hangs, or until `deadline` on the monotonic clock."""
    job.log.parent.mkdir(parents=True, exist_ok=True)
    mark = uuid.uuid4().hex
    environment = os.environ | {"SYNOD_JOB": mark, "CARGO_TERM_COLOR": "never"} | (variables or {})
    with job.log.open("wb") as log, job.log.open(errors="replace") as reader:
        process = subprocess.Popen(
            bash(job.command), cwd=ROOT, env=environment, stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True
        )
        try:
            output, status = "", None
            start = heard = time.monotonic()
            while status is None and time.monotonic() < deadline and not interrupted.is_set():
                with contextlib.suppress(subprocess.TimeoutExpired):
                    status = process.wait(0.5)
                if new := reader.read():
                    output, heard = output + new, time.monotonic()
                    print(new if is_shown else "", end="", flush=True)
                if status is None and time.monotonic() > min(start + job.max_s, heard + job.max_silence_s):
                    running = "".join(f"    {line}\n" for line in processes(mark).values())
                    output, status = f"{output}\nStill running:\n{running}FAILED: timeout after {time.monotonic() - start:.0f} s\n", 1
            output += reader.read()
        finally:
            # What the job prints from here on is caused by the signals, and is no result.
            end(process, mark)
    if status is None and not FAILURE.search(output):
        return Result(Outcome.STOPPED, output, (0, 0, 0))
    count = bash(f"totals {int(status != 0)}")
    totals = subprocess.run(count, cwd=ROOT, input=output, stdout=subprocess.PIPE, text=True, start_new_session=True)
    return Result(Outcome.FAILED if totals.returncode else Outcome.PASSED, output, tuple(map(int, totals.stdout.split()[::2])))


def processes(mark: str) -> dict[int, str]:
    """The command lines of a job's processes by their ids, also of those that have detached themselves. It takes Linux's /proc."""
    found = {}
    for folder in pathlib.Path("/proc").glob("[0-9]*") if sys.platform == "linux" else ():
        with contextlib.suppress(OSError):
            if f"SYNOD_JOB={mark}".encode() in (folder / "environ").read_bytes():
                # A test may have cleared the environment of a child.
                children = [it for task in folder.glob("task/*/children") for it in task.read_text().split()]
                for pid in folder.name, *children:
                    found[int(pid)] = pathlib.Path("/proc", pid, "cmdline").read_text(errors="replace").replace("\0", " ")[:250]
    return found


def end(process: subprocess.Popen[bytes], mark: str) -> None:
    before = processes(mark)
    with contextlib.suppress(OSError, subprocess.TimeoutExpired):
        os.killpg(process.pid, signal.SIGINT)
        process.wait(CLEANUP_S)
    # A negative id is that of a process group.
    for pid in *before, *processes(mark), -process.pid:
        with contextlib.suppress(OSError):
            os.kill(pid, signal.SIGKILL)
    process.wait()
