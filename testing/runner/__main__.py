"""Reads the options of test.sh."""

import argparse
import dataclasses
import re
import signal
import subprocess
import sys
from collections.abc import Callable

from . import catalog, sweeps
from .history import History
from .job import CLEANUP_S, ROOT, Job, bash, interrupted
from .queue import Run

parser = argparse.ArgumentParser(prog="./test.sh", add_help=False, allow_abbrev=False)


def matching(pattern: str, expected: str) -> Callable[[str], str]:
    def check(text: str) -> str:
        if not re.fullmatch(pattern, text, re.ASCII):
            raise argparse.ArgumentTypeError(f"needs {expected}")
        return text

    return check


modes = parser.add_mutually_exclusive_group(required=True)
modes.add_argument("--all", action="store_true")
modes.add_argument("--for", dest="minutes", type=matching(r"\d+", "a whole number of minutes"))
modes.add_argument("--sweep", metavar="NAME", nargs="?", const="")
parser.add_argument("--scale", type=matching(r"(?=.*[1-9])\d{0,4}(\.\d+)?", "a factor above 0 and below 10000, such as 10 or 0.1"))
parser.add_argument("--seed", type=matching(r"\d{1,9}", "a whole number of at most nine digits"))


def named_sweep(options: argparse.Namespace) -> Job | None:
    """Refuses a mistake here, so that it is found before the build."""
    sweep = sweeps.read().get(options.sweep)
    if options.sweep and not sweep:
        parser.error(f'there is no sweep named "{options.sweep}"; ./test.sh --sweep lists them')
    for option in "scale", "seed":
        if getattr(options, option) and not (sweep and f"--{option}" in sweep.options):
            parser.error(f"the sweep {sweep.name} takes no --{option}" if sweep else f"--{option} belongs to --sweep NAME")
    if not sweep:
        return None
    if sweep.command.startswith("needs_variable") and subprocess.run(bash(sweep.command.split(";")[0]), cwd=ROOT).returncode:
        sys.exit(2)
    job = sweep.job(options.scale or "1", options.seed and int(options.seed))
    seconds = int(max(4 * float(options.scale or 1), 1) * 3600)
    return dataclasses.replace(job, is_required=True, max_s=seconds, max_silence_s=seconds)


def main() -> int:
    options, run = parser.parse_args(), Run()
    sweep = named_sweep(options)
    if options.sweep == "":
        print(*sweeps.read().values(), sep="\n")
        return 0
    # Not a job, because it may ask on the terminal. The tests report what is missing.
    subprocess.run([ROOT / "testing/install.sh"], timeout=3600)
    is_under_nohup = signal.getsignal(signal.SIGHUP) is signal.SIG_IGN
    for number in [signal.SIGINT, signal.SIGTERM] + ([] if is_under_nohup else [signal.SIGHUP]):
        signal.signal(number, lambda *_: interrupted.set())
    if sweep:
        run.one_by_one([Job("build", 'cargo build "${with_core[@]}" --bins', is_required=True), sweep])
    elif run.one_by_one(catalog.PREPARATION):
        jobs = catalog.tests() + ([] if options.all else sweeps.in_queue())
        seconds = float("inf") if options.all else int(options.minutes) * 60 - 2 * CLEANUP_S
        run.side_by_side(History(jobs), run.start + seconds)
    return 0 if run.report() else 1


sys.exit(main())
