"""Each mode of test.sh, from its command line to its exit status. A small workspace with the real scripts stands for the project."""

import os
import re
import shutil
import signal
import subprocess
import sys

import pytest

from network import PATIENCE_S, ROOT

pytestmark = pytest.mark.skipif(not shutil.which("cargo"), reason="cargo is not installed")

COPIED = ["test.sh", ".config/nextest.toml", "testing/commands.sh", "testing/acceptance/run.sh"]
PACKAGE = '[package]\nname = "{}"\nversion = "0.1.0"\nedition = "2024"\nlicense = "MIT"\n'
MANY = [f"many::case_{it}" for it in range(40)]
REQUIRED = {"unit", "ledger", "service::attack", "service::openapi_is_current", "guarantee", "readme", "types"}
OTHERS = {"alone", "service::an_attack", "service::slow_attack", "other_test", *MANY}


def rust(*names):
    """Tests that log their names, and fail if $BROKEN is their name."""
    macro = """macro_rules! case { ($function:ident, $name:expr) => { #[test] fn $function() {
        use std::io::Write;
        let mut log = std::fs::File::options().append(true).open(std::env::var("RAN").unwrap()).unwrap();
        log.write_all(concat!($name, "\\n").as_bytes()).unwrap();
        assert!(std::env::var("BROKEN").unwrap() != $name, "the cause");
    } } }"""
    modules = {}
    for name in names:
        module, _, function = name.rpartition("::")
        modules[module] = modules.get(module, "") + f'case!({function}, "{name}");'
    return macro + "".join(f"mod {module} {{ {cases} }}" if module else cases for module, cases in modules.items())


FILES = {
    "Cargo.toml": '[workspace]\nresolver = "3"\nmembers = ["toy"]\nexclude = ["services", "testing"]\n',
    "deny.toml": '[licenses]\nallow = ["MIT"]\n',
    "rustfmt.toml": "disable_all_formatting = true\n",
    "toy/Cargo.toml": PACKAGE.format("synod-differential") + "[features]\nbitcoin-core = []\n",
    "toy/src/lib.rs": rust("unit"),
    "toy/tests/ledger.rs": rust("ledger"),
    "toy/tests/large.rs": rust("alone", *MANY, *(it for it in sorted(REQUIRED | OTHERS) if it.startswith("service::")))
    + "#[test] #[ignore] fn by_hand() {}",
    "toy/tests/explorer.rs": "",
    "testing/install.sh": "#!/bin/sh\n",
    "testing/compat/sources.sh": "",
    "testing/sweeps.sh": "sweep joined '' '' 'echo sweep >>$RAN' 1\nsweep manual '' '' false\n",
    "testing/guarantees.md": "| claim | `test_guarantee` |\n",
    "testing/attacks.md": "| C01 | `code` | `toy/tests/large.rs::attack` `toy/tests/large.rs::slow_attack` (slow) |\n",
    "testing/acceptance/postgres.sh": "#!/bin/sh\nexit 1\n",
    "testing/acceptance/tests/test_toy.py": """import os, pytest, time
def case(name):
    with open(os.environ["RAN"], "a") as log: print(name, file=log)
    time.sleep(float(os.environ.get("DELAY", 0)))
    assert os.environ["BROKEN"] != name, "the cause"
def test_guarantee(): case("guarantee")
def test_other(): case("other_test")
def test_the_generated_types_are_up_to_date(): case("types")
@pytest.mark.parametrize("part", ["README.md-readme"])
def test_the_commands_of_a_page_work_one_after_the_other(part): case("readme")
""",
}
for other in "services/lightning", "testing/compat", "testing/fuzz":
    FILES |= {f"{other}/Cargo.toml": PACKAGE.format(os.path.basename(other)) + "[workspace]\n", f"{other}/src/lib.rs": ""}


@pytest.fixture(scope="module")
def project(tmp_path_factory):
    folder = tmp_path_factory.mktemp("project")
    shutil.copytree(ROOT / "testing/runner", folder / "testing/runner")
    for name, text in (FILES | {name: (ROOT / name).read_text() for name in COPIED}).items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(re.sub(r"basic_programs=\(.*\)", "basic_programs=(ledger)", text))
        (folder / name).chmod(0o755)
    for manifest in "", "services/lightning", "testing/compat", "testing/fuzz":
        subprocess.run(["cargo", "generate-lockfile", "--offline", "--quiet"], cwd=folder / manifest, check=True)
    return folder


@pytest.fixture
def start(project, tmp_path):
    """Starts test.sh on a new machine."""
    (tmp_path / "ran").touch()
    variables = {"RAN": str(tmp_path / "ran"), "BROKEN": "", "XDG_CACHE_HOME": str(tmp_path), "SYNOD_VENV": sys.prefix, "CI": ""}
    variables = os.environ | variables | {"CARGO_TARGET_DIR": str(project / "target")}
    options = {"cwd": project, "stdout": subprocess.PIPE, "stderr": subprocess.STDOUT, "text": True}
    return lambda line, **given: subprocess.Popen(line.split(), env=variables | given, **options)


@pytest.fixture
def run(start, tmp_path):
    """Returns the output of a command, and the tests that it has run."""

    def run(line, status=0, **given):
        process = start(line, **given)
        output = process.communicate(timeout=PATIENCE_S)[0]
        assert process.returncode == status, output
        return output, (tmp_path / "ran").read_text().split()

    return run


@pytest.mark.parametrize("broken,status,totals", [("", 0, "2 passed, 0 failed"), ("ledger", 1, "1 passed, 1 failed")])
def test_the_plain_run(run, broken, status, totals):
    output, ran = run("./test.sh", status, BROKEN=broken)
    assert output.endswith(f"\n{totals}, 0 skipped\n") and sorted(ran) == ["ledger", "unit"]


def test_without_time_only_the_required_tests_run(run):
    assert sorted(run("./test.sh --for 0")[1]) == sorted(REQUIRED)


def test_all_runs_every_test_but_no_sweep(run):
    output, ran = run("./test.sh --all")
    assert set(ran) == REQUIRED | OTHERS and {it for it in ran if ran.count(it) > 1} == {"guarantee", "readme", "types"}
    assert " 0 did not." in output and "SKIPPED in explorer on PostgreSQL" in output


def test_with_enough_time_the_sweeps_of_the_queue_run_too_and_a_failure_is_shown(run):
    output, ran = run("./test.sh --for 60", 1, BROKEN="many::case_7")
    assert set(ran) == REQUIRED | OTHERS | {"sweep"} and ran.count("many::case_7") == 1
    assert "the cause" in output and re.findall(r"^FAILED: (.*)", output, re.MULTILINE) == ["toy large many"]


@pytest.mark.parametrize(
    "path,text,job",
    [
        ("rustfmt.toml", "", "formatting"),
        ("toy/tests/explorer.rs", "fn unused() {}", "lints"),
        ("testing/compat/src/lib.rs", "fn unused() {}", "lints of the other workspaces"),
        ("testing/guarantees.md", "| claim | `test_renamed` |\n", "test_renamed"),
        ("testing/attacks.md", "| C01 | `toy/tests/large.rs::by_hand` |\n", "by_hand"),
    ],
)
def test_a_finding_or_a_missing_required_test_fails_the_run(project, run, path, text, job):
    (project / path).write_text(text)
    try:
        assert f"\nFAILED: {job}\n" in run("./test.sh --for 0", 1)[0]
    finally:
        (project / path).write_text(FILES[path])


@pytest.mark.parametrize("line,number,status", [("./test.sh", signal.SIGINT, 1), ("nohup ./test.sh", signal.SIGHUP, 0)])
def test_an_interrupted_run_has_not_passed(start, line, number, status):
    with start(f"{line} --for 0", DELAY="1") as process:
        assert any("started  test_toy.py" in it for it in process.stdout)
        process.send_signal(number)
        assert ("NOT RUN: test_toy.py" in process.stdout.read()) == bool(status) and process.wait() == status
