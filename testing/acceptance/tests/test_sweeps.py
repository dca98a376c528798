"""The list of sweeps matches the checkout, and test.sh passes the scale and the seed on."""

import fnmatch
import os
import re
import subprocess
import sys

import pytest

from network import PATIENCE_S, ROOT


def run(*command, **options):
    return subprocess.run(command, cwd=ROOT, capture_output=True, text=True, timeout=PATIENCE_S, **options)


def script(text, **options):
    return run("bash", "-uo", "pipefail", "-c", f"source testing/steps.sh; source testing/sweep-runner.sh; {text}", **options)


def column(name):
    return script(f'printf "%s\\n" "${{sweep_{name}[@]}}"').stdout.splitlines()


@pytest.fixture(scope="module")
def files():
    if not (ROOT / ".git").exists():
        pytest.skip("this is not a git checkout")
    return run("git", "ls-files", "--cached", "--others", "--exclude-standard").stdout.splitlines()


def test_every_guarded_path_exists(files):
    prefixes = set(" ".join(column("paths")).split())
    assert prefixes and [it for it in prefixes if not fnmatch.filter(files, f"{it}*")] == []


def test_every_command_names_files_that_exist_and_variables_that_a_test_reads(files):
    commands = " ".join(column("commands"))
    assert {f"testing/acceptance/tests/{it}" for it in re.findall(r"test_\w+\.py", commands)} - set(files) == set()
    read = run("git", "grep", "--untracked", "-ohE", '"SYNOD_[A-Z_]+"', "--", "*.py", "*.rs").stdout.replace('"', "").split()
    assert set(re.findall(r"(SYNOD_\w+)=", commands)) - set(read) == set()


def long_tests(kind):
    return script(f'source testing/long-tests.sh; printf "%s\\n" "${{long_{kind}_tests[@]}}"').stdout.splitlines()


def test_every_long_test_exists(files):
    assert long_tests("acceptance") and long_tests("rust")
    for name in long_tests("acceptance"):
        file, _, test = name.partition("[")[0].partition("::")
        assert f"def {test}" in (ROOT / "testing/acceptance" / file).read_text(), name
    functions = run("git", "grep", "-ohE", "fn [a-z0-9_]+", "--", "*.rs").stdout
    assert [it for it in long_tests("rust") if f"fn {it.split('::')[-1]}" not in functions] == []


def test_ci_keeps_a_test_of_each_guarantee_and_attack():
    options = ["-p", "no:cacheprovider", "--collect-only", "-q", *(f"--deselect={it}" for it in long_tests("acceptance"))]
    # pytest matches --deselect against names that begin at its root directory.
    collected = run(sys.executable, "-m", "pytest", "--rootdir=testing/acceptance", "testing/acceptance/tests", *options).stdout
    kept_python = set(re.findall(r"::(test_\w+)", collected))
    left_out_rust = tuple(it.split("::")[-1] for it in long_tests("rust"))

    def is_kept(test):
        name = test.split("::")[-1]
        return name in kept_python if name.startswith("test_") else not name.startswith(left_out_rust)

    for page in ("guarantees.md", "attacks.md"):
        last_cells = re.findall(r"^\|.*\|(.*`.*)\|$", (ROOT / "testing" / page).read_text(), re.MULTILINE)
        assert last_cells
        assert [it for it in last_cells if not any(map(is_kept, re.findall(r"`(.+?)`", it)))] == []


def test_the_list_has_each_name_once():
    names = [line.split()[0] for line in run("./test.sh", "--sweep").stdout.splitlines()]
    assert "restarts" in names and len(set(names)) == len(names)


@pytest.mark.parametrize(
    "options,received",
    [("", "1 5"), ("--scale 10 --seed 500", "500 50"), ("--seed=08 --scale=.4", "8 2"), ("--scale 0.001 --seed 0", "0 1")],
)
def test_the_scale_and_the_seed_reach_the_test(options, received, tmp_path):
    test = "acceptance() { sh -c 'echo got $SYNOD_RESTART_FIRST_SEED $SYNOD_RESTART_SEEDS'; }"
    done = script(f"{test}; reports={tmp_path}; name_sweep restarts; read_sweep_options {options}; run_sweep $named_sweep")
    assert f"got {received}\n" in done.stdout


def test_a_sweep_has_the_engines_that_ci_leaves_out(tmp_path):
    def engines(text):
        done = script(text, env=os.environ | {"SYNOD_ALL_ENGINES": "", "CARGO_TARGET_DIR": str(tmp_path)})
        return re.findall(r"test_steps_of_several_callers_add_up\[(\w+)\]", done.stdout)

    collect = f"{sys.executable} -m pytest -p no:cacheprovider --collect-only -q -m ci_engines testing/acceptance/tests/test_kit.py"
    assert engines(collect) == ["pow", "pos", "paxos"]
    assert engines(f"sweep new '' '' '{collect}'; run_sweep -1") == ["pow", "pos", "dpos", "bft", "raft", "paxos"]


@pytest.mark.parametrize(
    "arguments,message",
    [
        ("--sweep restart", 'no sweep named "restart"'),
        ("--sweep restarts 10", 'unexpected argument "10"'),
        ("--sweep restarts --scale", "--scale needs"),
        ("--sweep restarts --scale 0", "--scale needs"),
        ("--sweep restarts --scale 0,5", "--scale needs"),
        ("--extended --seed -1", "--seed needs"),
        ("--sweep dead-peers --seed 2", "takes no --seed"),
        ("--sweep dead-peers --scale 2", "takes no --scale"),
        ("--sweep rolling-upgrade", "set SYNOD_EARLIER_BIN to"),
    ],
)
def test_a_mistake_is_refused_before_anything_is_built(arguments, message):
    done = run("./test.sh", *arguments.split(), env=os.environ | {"SYNOD_EARLIER_BIN": ""})
    assert (done.returncode, done.stdout) == (2, "") and message in done.stderr


@pytest.mark.parametrize("arguments", ["--help", "--sweep --help", "--sweep restarts -h", "--extended --help"])
def test_help_is_printed_after_any_mode(arguments):
    done = run("./test.sh", *arguments.split())
    assert done.returncode == 0 and "--scale FACTOR" in done.stdout


@pytest.mark.parametrize(
    "command,is_offered",
    [("A=$seed it", True), ("A=$((seed + 1)) it", True), ("A=${given_seed:-2} it", True), ("crate it over_many_seeds", False)],
)
def test_a_seed_is_offered_only_if_the_command_uses_it(command, is_offered):
    assert ("--seed" in script(f"sweep new '' '' '{command}'; options_of -1").stdout) == is_offered


@pytest.mark.parametrize("given,received", [("testing", ROOT / "testing"), ("/usr", "/usr"), ("python3", "python3")])
def test_a_path_in_a_variable_is_valid_in_any_directory(given, received):
    done = script("needs_variable GIVEN it; printenv GIVEN", env=os.environ | {"GIVEN": given})
    assert done.stdout == f"{received}\n"


@pytest.mark.parametrize(
    "command,result",
    [
        ("as_one_test true", "1 passed, 0 failed, 0 skipped"),
        ("as_one_test false", "0 passed, 1 failed, 0 skipped"),
        ("needs_name; false", "0 passed, 0 failed, 1 skipped"),
        ("needs_variable ABSENT it; false", "0 passed, 0 failed, 1 skipped"),
        ("named_sweep=0; needs_variable ABSENT it", "0 passed, 1 failed, 0 skipped"),
        ("crate 2", "2 passed, 0 failed, 0 skipped"),
        ("crate 0", "0 passed, 1 failed, 0 skipped"),
    ],
)
def test_the_result_of_a_sweep_is_counted(command, result, tmp_path):
    cargo = 'cargo() { echo "test result: ok. $2 passed; 0 failed; 0 ignored"; }'
    text = f"{cargo}; sweep new '' '' '{command}'; run_sweep -1; summary"
    assert script(text, env=os.environ | {"CARGO_TARGET_DIR": str(tmp_path)}).stdout.splitlines()[-1] == result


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
def test_a_change_names_the_sweeps_that_guard_it(path, named, spared):
    sweeps = set(re.findall(r"^sweep (.*)", run("testing/affected.sh", input=f"{path}\n").stdout, re.M))
    assert sweeps >= set(named.split()) and not sweeps & set(spared.split())
