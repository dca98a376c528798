"""Lists the jobs: those that are written here, and one for each file of tests."""

import ast
import collections
import json
import pathlib
import re
import shlex

from .job import ROOT, Job, output_of

ACCEPTANCE = "testing/acceptance/tests"
BUILD = 'cargo build "${with_core[@]}" --bins --tests'
# One after the other, because they lock the same target folder. A failure ends the run, since its fix needs the tests again.
PREPARATION = [
    Job("formatting", "cargo fmt --all --check", is_required=True),
    Job("lints", 'cargo clippy "${with_core[@]}" --all-targets -- -D warnings', is_required=True),
    Job("build", BUILD, is_required=True),
]

# Beside the tests of guarantees and attacks: the README's commands, the generated files, stored data, and the checks of the workspace.
REQUIRED_TESTS = [
    "test_the_commands_of_a_page_work_one_after_the_other[README.md-readme]",
    "test_the_generated_types_are_up_to_date",
]
REQUIRED_RUST_TESTS = re.compile(r"openapi|migrat|upgrade|earlier_(release|schema)|^(workspace|build|input)::")
REQUIRED_FILES = re.compile(r"test_(lint|reference|releases|released_\w+)\.py")
# The paths that acceptance files guard besides themselves, by the start of their names.
GUARDED = {
    "test_api_|test_.*client|test_kit|test_exchange": "clients/ examples/ openapi/",
    "test_docs|test_export|test_tour": "README docs/",
    "test_shards": "examples/shards/",
    "test_chart": "packaging/helm/",
    "test_machines": "packaging/",
    "test_container": "Dockerfile .dockerignore docker",
    "test_queue|test_sweeps|test_ci|test_modes": "test.sh .ci/ testing/*.sh testing/runner/",
}
# A Rust program with more tests has a job for each of its modules.
MAX_TESTS_OF_A_PROGRAM = 40


def rust(target: str, tests: list[str]) -> str:
    return f'cargo test "${{with_core[@]}}" --no-fail-fast {target} -- --test-threads=1 --no-capture --exact {shlex.join(tests)}'


def pytest(*tests: str) -> str:
    return f"testing/acceptance/run.sh --verbose {shlex.join(f'tests/{it}' for it in tests)}"


EXPLORER = ("services/explorer/index/", "migrations/explorer", "testing/acceptance/postgres.sh")
WRITTEN = [
    Job("./test.sh", "./test.sh", is_required=True),
    Job(
        "lints of the other workspaces",
        # The fuzzer's one source file is linted with the main workspace.
        "cargo tree --locked --depth 0 --manifest-path testing/fuzz/Cargo.toml && source testing/compat/sources.sh"
        " && lint_workspace services/lightning && lint_workspace testing/compat",
        is_required=True,
    ),
    Job(
        "dependencies",
        'command -v cargo-deny || skip "cargo-deny is not installed"; cargo deny --offline --locked check bans licenses sources',
        is_required=True,
    ),
    Job("documentation tests", 'cargo test "${with_core[@]}" --doc --no-fail-fast', ("crates/", "clients/rust/", "wallet/core/")),
    Job("explorer on PostgreSQL", 'with_postgres cargo test "${with_core[@]}" --test explorer -- --test-threads=2', EXPLORER),
    Job("frozen explorer", f"with_postgres {pytest('test_frozen_explorer.py')}", EXPLORER),
]


def required_tests() -> list[str]:
    """The tests that the tables of guarantees and attacks name, unless "(slow)" follows the name."""
    pages = "".join((ROOT / "testing" / page).read_text() for page in ("guarantees.md", "attacks.md"))
    cells = re.findall(r"^\|.*\|(.*)\|$", pages, re.MULTILINE)
    named = [name for cell in cells for name, is_slow in re.findall(r"`(?:[^`]*\.(?:rs|py)::)?([^`]+)`( \(slow\))?", cell) if not is_slow]
    return list(dict.fromkeys(named + REQUIRED_TESTS))


def acceptance_jobs(required: list[str]) -> tuple[list[Job], set[str]]:
    """The jobs of the acceptance tests, and the required tests among them."""
    jobs, found = [], set()
    for file in sorted((ROOT / ACCEPTANCE).glob("test_*.py")):
        functions = [it for it in ast.parse(file.read_text()).body if isinstance(it, ast.FunctionDef)]
        bodies = {it.name: ast.unparse(it) for it in functions if it.name.startswith("test_")}
        named = [it for it in required if it.partition("[")[0] in bodies]
        found.update(named)
        named += [name for name, body in bodies.items() if re.search(r"released\.unpack\(", body)]
        is_required = bool(REQUIRED_FILES.fullmatch(file.name))
        if named and not is_required:
            jobs.append(Job(f"{file.name}, required tests", pytest(*(f"{file.name}::{it}" for it in named)), is_required=True))
        # The whole file, because its tests may share a network.
        guarded = [path for start, paths in GUARDED.items() if re.match(start, file.name) for path in paths.split()]
        jobs.append(Job(file.name, pytest(file.name), (f"{ACCEPTANCE}/{file.name}", *guarded), is_required))
    return jobs, found


def tests_of(program: str, *options: str) -> list[str]:
    return re.findall(r"^(.*): test$", output_of(shlex.join([program, "--list", *options])), re.MULTILINE)


def rust_jobs(required: list[str]) -> tuple[list[Job], set[str]]:
    """The jobs of the built test programs, except those that ./test.sh runs, and the required tests among all programs."""
    basic = output_of('echo "${basic_programs[@]}"').split()
    jobs, found = [], set()
    for message in map(json.loads, output_of(f"{BUILD} --quiet --message-format=json").splitlines()):
        if not message.get("executable") or not message["profile"]["test"]:
            continue
        kind, program = message["target"]["kind"][0], message["target"]["name"]
        crate = pathlib.Path(message["manifest_path"]).parent.relative_to(ROOT)
        tests, ignored = (tests_of(message["executable"], *options) for options in ([], ["--ignored"]))
        parts = collections.defaultdict(list)
        for test in tests:
            names = {it for it in required if f"::{test}".endswith(f"::{it}")}
            found |= set() if test in ignored else names
            module = test.rpartition("::")[0].split("::")[0] if len(tests) > MAX_TESTS_OF_A_PROGRAM else ""
            parts[None if names or REQUIRED_RUST_TESTS.search(test) else module].append(test)
        for part, selected in parts.items() if kind != "lib" and program not in basic else ():
            name = f"{crate} {program}" + (", required tests" if part is None else f" {part}".rstrip())
            paths = (f"{crate}/src/", f"{crate}/tests/{program}" + (f"/{part}" if part else ""))
            jobs.append(Job(name, rust(f"--{kind}={program}", selected), paths, is_required=part is None))
    return jobs, found


def tests() -> list[Job]:
    """Every job but the sweeps. It needs the build."""
    required = required_tests()
    (python, in_python), (programs, in_programs) = acceptance_jobs(required), rust_jobs(required)
    missing = set(required) - in_python - in_programs
    complaints = [Job(it, "echo this required test does not exist, or is ignored; false", is_required=True) for it in missing]
    return complaints + WRITTEN + python + programs
