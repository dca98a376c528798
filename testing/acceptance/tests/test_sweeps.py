"""The list of sweeps matches the checkout, and test.sh passes the scale and the seed on."""

import dataclasses
import fnmatch
import os
import re
import shutil
import subprocess
import sys

import pytest

from network import PATIENCE_S, ROOT

sys.path.append(str(ROOT / "testing"))
from runner import catalog, job, sweeps  # noqa: E402

SWEEPS = sweeps.read()


def run(*command, **options):
    return subprocess.run(command, cwd=ROOT, capture_output=True, text=True, timeout=PATIENCE_S, **options)


@pytest.fixture
def result_of(tmp_path, monkeypatch):
    """Runs a sweep with this command."""
    monkeypatch.setenv("CARGO_TARGET_DIR", str(tmp_path))
    return lambda command, scale="1", seed=None: job.run(sweeps.Sweep("new", "", "", command, "").job(scale, seed))


@pytest.fixture(scope="module")
def files():
    if not (ROOT / ".git").exists():
        pytest.skip("this is not a git checkout")
    return run("git", "ls-files", "--cached", "--others", "--exclude-standard").stdout.splitlines()


def test_every_guarded_path_exists(files):
    jobs = [it.job("1", None) for it in SWEEPS.values()] + catalog.WRITTEN + catalog.acceptance_jobs([])[0]
    prefixes = {path for it in jobs for path in it.paths}
    assert prefixes and [it for it in prefixes if not fnmatch.filter(files, f"{it}*")] == []


def test_every_command_names_files_that_exist_and_variables_that_a_test_reads(files):
    commands = " ".join(it.command for it in SWEEPS.values())
    assert {f"testing/acceptance/tests/{it}" for it in re.findall(r"test_\w+\.py", commands)} - set(files) == set()
    read = run("git", "grep", "--untracked", "-ohE", '"SYNOD_[A-Z_]+"', "--", "*.py", "*.rs").stdout.replace('"', "").split()
    assert set(re.findall(r"(SYNOD_\w+)=", commands)) - set(read) == set()


def test_the_list_has_each_name_once():
    names = [line.split()[0] for line in run("./test.sh", "--sweep").stdout.splitlines()]
    assert "restarts" in names and names == re.findall(r"^sweep (\S+)", (ROOT / "testing/sweeps.sh").read_text(), re.MULTILINE)


@pytest.mark.parametrize(
    "options,received",
    [("", "1 5"), ("--scale 10 --seed 500", "500 50"), ("--seed=08 --scale=.4", "8 2"), ("--scale 0.001 --seed 0", "0 1")],
)
def test_the_scale_and_the_seed_reach_the_test(options, received, tmp_path):
    shutil.copytree(ROOT / "testing/runner", tmp_path / "testing/runner")
    for name in "test.sh", "testing/commands.sh", "testing/sweeps.sh":
        shutil.copy(ROOT / name, tmp_path / name)
    (tmp_path / "testing/install.sh").symlink_to(shutil.which("true"))
    with open(tmp_path / "testing/commands.sh", "a") as commands:
        commands.write("cargo() { :; }; acceptance() { sh -c 'echo got $SYNOD_RESTART_FIRST_SEED $SYNOD_RESTART_SEEDS'; }\n")
    done = run(tmp_path / "test.sh", "--sweep", "restarts", *options.split(), env=os.environ | {"CARGO_TARGET_DIR": str(tmp_path)})
    assert done.returncode == 0 and f"got {received}\n" in done.stdout


def test_in_the_queue_a_sweep_has_its_scale_and_one_seed(result_of, monkeypatch):
    manual = sweeps.Sweep("manual", "", "", "echo $(scaled 50) $seed ${given_seed:-$RANDOM}", "")
    monkeypatch.setattr(sweeps, "read", lambda: {"manual": manual, "joined": dataclasses.replace(manual, scale_in_queue="0.2")})
    assert [job.run(it).output for it in sweeps.in_queue()] == ["10 1 1\n"]


def test_a_sweep_has_the_engines_that_other_jobs_leave_out(result_of):
    def engines(command):
        return re.findall(r"test_steps_of_several_callers_add_up\[(\w+)\]", result_of(command).output)

    collect = f"{sys.executable} -m pytest -p no:cacheprovider --collect-only -q -m ci_engines testing/acceptance/tests/test_kit.py"
    assert engines(f"SYNOD_ALL_ENGINES= {collect}") == ["pow", "pos", "paxos"]
    assert engines(collect) == ["pow", "pos", "dpos", "bft", "raft", "paxos"]


@pytest.mark.parametrize(
    "arguments,message",
    [
        ("--sweep restart", 'no sweep named "restart"'),
        ("--sweep restarts 10", "unrecognized arguments: 10"),
        ("--sweep restarts --scale", "--scale: expected one argument"),
        ("--sweep restarts --scale 0", "--scale: needs"),
        ("--sweep restarts --scale 0,5", "--scale: needs"),
        ("--sweep restarts --seed -1", "--seed: needs"),
        ("--all --seed 2", "--seed belongs to --sweep NAME"),
        ("--for soon", "--for: needs a whole number of minutes"),
        ("--for 10 --all", "not allowed with"),
        ("--quick", "one of the arguments --all --for --sweep is required"),
        ("--sweep dead-peers --seed 2", "takes no --seed"),
        ("--sweep dead-peers --scale 2", "takes no --scale"),
        ("--sweep rolling-upgrade", "set SYNOD_EARLIER_BIN to"),
    ],
)
def test_a_mistake_is_refused_before_anything_is_built(arguments, message):
    done = run("./test.sh", *arguments.split(), env=os.environ | {"SYNOD_EARLIER_BIN": ""})
    assert (done.returncode, done.stdout) == (2, "") and message in done.stderr


@pytest.mark.parametrize("arguments", ["--help", "--sweep --help", "--sweep restarts -h", "--for 10 --help"])
def test_help_is_printed_after_any_mode(arguments):
    done = run("./test.sh", *arguments.split())
    assert done.returncode == 0 and "--scale FACTOR" in done.stdout


@pytest.mark.parametrize(
    "command,is_offered",
    [("A=$seed it", True), ("A=$((seed + 1)) it", True), ("A=${given_seed:-2} it", True), ("crate it over_many_seeds", False)],
)
def test_a_seed_is_offered_only_if_the_command_uses_it(command, is_offered):
    assert ("--seed" in sweeps.Sweep("new", "", "", command, "").options) == is_offered


@pytest.mark.parametrize("given,received", [("testing", ROOT / "testing"), ("/usr", "/usr"), ("python3", "python3")])
def test_a_path_in_a_variable_is_valid_in_any_directory(given, received):
    done = run(*job.bash("needs_variable GIVEN it; printenv GIVEN"), env=os.environ | {"GIVEN": given})
    assert done.stdout == f"{received}\n"


@pytest.mark.parametrize(
    "command,totals",
    [("needs_commit 012345; false", (0, 0, 1)), ("needs_variable ABSENT it", (0, 1, 0)), ("crate 2", (2, 0, 0)), ("crate 0", (0, 1, 0))],
)
def test_the_result_of_a_sweep_is_counted(command, totals, result_of):
    assert result_of(f'cargo() {{ echo "test result: ok. $2 passed; 0 failed; 0 ignored"; }}; {command}').totals == totals


@pytest.mark.parametrize(
    "path,named,spared",
    [
        ("crates/consensus/dpos/src/lib.rs", "simulated-faults restarts", "member-kills exchange"),
        ("migrations/wallet/9999_new.sql", "released-data wallet-features", "database-crashes"),
        ("services/explorer/index/src/webhooks/new.rs", "webhook-shop", "themes"),
        ("testing/fuzz-targets/tests/replay.rs", "fuzzer properties", "differential"),
        ("testing/acceptance/tests/test_exchange.py", "exchange", "exchange-accounts"),
    ],
)
def test_a_sweep_guards_its_paths_and_its_tests(path, named, spared):
    guarding = {name for name, it in SWEEPS.items() if any(fnmatch.fnmatch(path, f"{start}*") for start in it.job("1", None).paths)}
    assert guarding >= set(named.split()) and not guarding & set(spared.split())
