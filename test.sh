#!/usr/bin/env bash
# Runs the tests. The last line is "N passed, N failed, N skipped".
#
#   ./test.sh                  unit tests, the tests of ledger, mempool and engines, and a payment under each engine; installs nothing
#   ./test.sh --all            also formatting, lints, all other Rust tests, and third-party clients; installs what they need
#   ./test.sh --rest           what --all adds to ./test.sh, without the tests in testing/long-tests.sh
#   ./test.sh --quick          --all without Bitcoin Core's code and the acceptance tests (no C++ or Python needed)
#   ./test.sh --changed [REV]  the tests that the changes since REV (default: HEAD) can affect; names the sweeps that apply
#   ./test.sh --sweep          lists the sweeps: the long tests of testing/sweeps.sh
#   ./test.sh --sweep NAME     runs one; --scale FACTOR multiplies its size, and --seed NUMBER selects other cases
#   ./test.sh --extended       runs the list of sweeps, and takes the same options
#   ./test.sh --lint           formatting and lints of the workspace
#   ./test.sh --lint-separate  formatting and lints of the separate workspaces that --extended tests
#   ./test.sh --install        installs what --all needs, or with --quick what that needs, and tests nothing
#   ./test.sh --prebuild       builds those workspaces at the lowest priority, and tests nothing
set -uo pipefail
cd "$(dirname "$0")"
source testing/steps.sh
source testing/sweep-runner.sh
source testing/long-tests.sh

workspace=(--workspace --locked)
with_core=("${workspace[@]}" --features synod-differential/bitcoin-core)
separate=(services/lightning testing/compat testing/fuzz)
# The integration tests of a plain run. `network` tests dpos, and `node_core` the permissioned engines.
basic_programs=(ledger mempool pos network node_core payments)
export SYNOD_BIN=${SYNOD_BIN:-${CARGO_TARGET_DIR:-$PWD/target}/debug}
export SYNOD_SELF_CHECKS=1

# A finding ends the run, because its fix would need the tests again.
lints() {
    check "formatting" cargo fmt --all --check || summary
    check "lints" cargo clippy "$@" --all-targets -- -D warnings || summary
    if command -v cargo-deny >/dev/null; then
        check "dependencies" cargo deny --offline --locked check bans licenses sources
    else
        skip "dependencies" "cargo-deny is not installed"
    fi
}

# Nothing can be tested after a failed build.
build() { check "build" cargo build "$@" --bins --tests || summary; }

if command -v cargo-nextest >/dev/null; then
    rust_tests=(cargo nextest run)
else
    rust_tests=(cargo test --no-fail-fast)
fi

documentation_tests() { suite "documentation tests" cargo test "$@" --doc --no-fail-fast; }

workspace_tests() {
    suite "Rust tests" "${rust_tests[@]}" "$@" --tests
    documentation_tests "$@"
}

# Prints the packages whose libraries have no unit tests. `--lib` would compile a test program for each all the same.
without_unit_tests() {
    cargo tree "${workspace[@]}" --depth 0 --prefix none | sed -nE 's/^([^ ]+) [^ ]+ \((.*)\)$/\1 \2/p' |
        while read -r name directory; do
            [ -z "$(sed -n '/^\[lib\]/,/^$/{/^test = false/p;}' "$directory/Cargo.toml")" ] || echo "$name"
        done
}

# Prints Cargo's options for the tests of a plain run.
basic_targets() {
    local untested=($(without_unit_tests))
    echo "${workspace[@]}" "${untested[@]/#/--exclude=}" --lib "${basic_programs[@]/#/--test=}"
}

basic_tests() {
    local targets=($(basic_targets))
    check "build of the basic tests" cargo test --no-run "${targets[@]}" || summary
    suite "basic tests" "${rust_tests[@]}" "${targets[@]}"
}

# Prints Cargo's options for every test program that `basic_tests` leaves out.
remaining_targets() {
    cargo metadata --locked --no-deps --format-version 1 | python3 -c '
import json, sys
for package in json.load(sys.stdin)["packages"]:
    for target in package["targets"]:
        kind, name = target["kind"][0], target["name"]
        if target["test"] and kind != "lib" and not (kind == "test" and name in sys.argv):
            print(f"--{kind}={name}")' "${basic_programs[@]}"
}

# remaining_tests --all | --rest
remaining_tests() {
    local targets missing acceptance_options=(-n 3 --durations=10) rust_options=(--) name
    if [ "$1" = --rest ]; then
        acceptance_options+=("${long_acceptance_tests[@]/#/--deselect=}")
        for name in "${long_rust_tests[@]}"; do rust_options+=(--skip "$name"); done
        skip "long tests" "--rest leaves out those in testing/long-tests.sh; ./test.sh --all runs them"
    fi
    build "${with_core[@]}"
    # Both suites spend much of their time waiting for blocks, so they run side by side.
    in_background suite "acceptance tests" testing/acceptance/run.sh tests "${acceptance_options[@]}"
    # Without Python, the basic tests run again rather than none.
    targets=($(remaining_targets)) || targets=(--tests)
    suite "other Rust tests" "${rust_tests[@]}" "${with_core[@]}" "${targets[@]}" "${rust_options[@]}"
    documentation_tests "${with_core[@]}"
    if missing=$(testing/acceptance/postgres.sh --check 2>&1) || [ -n "${CI:-}" ]; then
        suite "explorer on PostgreSQL" testing/acceptance/postgres.sh "${rust_tests[@]}" "${with_core[@]}" --test explorer
        suite "frozen explorer" testing/acceptance/postgres.sh testing/acceptance/run.sh tests/test_frozen_explorer.py
    else
        skip "explorer on PostgreSQL" "$missing"
    fi
}

# A build of the workspace compiles only what has changed; the selection saves the time of the tests.
changed_tests() {
    local base paths affected packages files name git=(git -c core.quotePath=false)
    base=$(git rev-parse --quiet --verify --end-of-options "$1^{commit}") || { echo "--changed: $1 is not a commit" >&2 && exit 2; }
    paths=$("${git[@]}" diff --name-only --no-renames "$base" -- && "${git[@]}" ls-files --others --exclude-standard) || exit 2
    affected=$(testing/affected.sh <<<"$paths") || exit 2
    packages=($(sed -n 's/^crate /--package=/p' <<<"$affected"))
    files=($(sed -n 's/^acceptance //p' <<<"$affected"))
    echo "Affected by the changes since $1:" && echo "${affected:-nothing}"
    [ -n "$affected" ] || { skip "all tests" "nothing has changed" && return; }
    timed "installation" testing/install.sh
    lints "${with_core[@]}"
    build "${with_core[@]}"
    if [ ${#packages[@]} -gt 0 ]; then
        # `cargo test --doc` needs a library with examples, and synod-client has no other tests.
        packages+=(--package=synod-features --package=synod-client --locked)
        [[ $affected != *synod-differential* ]] || packages+=(--features synod-differential/bitcoin-core)
        workspace_tests "${packages[@]}"
    fi
    [ ${#files[@]} -eq 0 ] || suite "acceptance tests" testing/acceptance/run.sh "${files[@]}" -n 2 --durations=10
    skip "other tests" "./test.sh --all runs all acceptance tests and PostgreSQL"
    for name in $(sed -n 's/^sweep //p' <<<"$affected"); do
        skip "sweep $name" "it guards a changed file; run ./test.sh --sweep $name"
    done
}

# sweeps INDEX...
sweeps() {
    local index hours
    timed "installation" testing/install.sh
    check "build" cargo build "${with_core[@]}" --bins || summary
    hours=$(scaled 4)
    SYNOD_STEP_TIMEOUT=${SYNOD_STEP_TIMEOUT:-$((hours * 3600))}
    for index; do run_sweep "$index"; done
}

usage() { sed -n '2,/^set /s/^# \{0,1\}//p' test.sh; }

[[ ${1:-} != --sweep=* ]] || set -- --sweep "${1#*=}" "${@:2}"
case "$*" in
-h | --help | *" -h" | *" --help") usage && exit ;;
--changed | "--changed ${2:-}") changed_tests "${2:-HEAD}" ;;
--quick)
    timed "installation" testing/install.sh --quick
    lints "${workspace[@]}"
    build "${workspace[@]}"
    workspace_tests "${workspace[@]}"
    ;;
"")
    basic_tests
    summary "Left out: the other integration tests (services, wallets, storage, scripts, simulator), documentation tests, lints,
Bitcoin Core's code, third-party clients, browsers and PostgreSQL. ./test.sh --all runs them too, and installs system packages."
    ;;
--all | --rest)
    timed "installation" testing/install.sh
    lints "${with_core[@]}"
    [ "$1" = --rest ] || basic_tests
    remaining_tests "$1"
    ;;
--lint)
    timed "installation" testing/install.sh --quick
    if command -v c++ >/dev/null; then lints "${with_core[@]}"; else lints "${workspace[@]}"; fi
    ;;
--lint-separate)
    source testing/compat/sources.sh
    # In one directory, the dependencies that they share are checked once.
    target=${CARGO_TARGET_DIR:-$PWD/target}/separate
    # No C code is run, so it needs no optimization.
    export CFLAGS="${CFLAGS:-} -O0"
    # The fuzzer's one source file is linted with the main workspace.
    check "lock file of testing/fuzz" cargo tree --locked --depth 0 --manifest-path testing/fuzz/Cargo.toml
    for other in services/lightning testing/compat; do
        # Cargo reads a workspace's own .cargo/config.toml only from inside it.
        pushd "$other" >/dev/null
        check "formatting of $other" cargo fmt --check
        check "lints of $other" cargo clippy --locked --target-dir "$target" --all-targets -- -D warnings
        popd >/dev/null
    done
    ;;
--install | "--install --quick")
    timed "installation" testing/install.sh "${@:2}"
    [ ! -s "$results/timeouts" ]
    exit
    ;;
--sweep) list_sweeps && exit ;;
"--sweep "*)
    name_sweep "${2:-}"
    read_sweep_options "${@:3}"
    check_named_sweep
    sweeps "$named_sweep"
    ;;
--extended | "--extended "*)
    read_sweep_options "${@:2}"
    sweeps "${!sweep_names[@]}"
    ;;
--prebuild)
    # Cargo locks its cache while it downloads, which must not happen at a low priority.
    for other in "${separate[@]}"; do
        cargo fetch --locked --target host-tuple --manifest-path "$other/Cargo.toml"
    done
    nice -n 19 services/lightning/test.sh --build &
    nice -n 19 testing/compat/run.sh --build &
    nice -n 19 "${fuzzer[@]}" --build &
    # What fails here is repeated and reported by --extended.
    wait
    exit
    ;;
*) usage >&2 && exit 2 ;;
esac
summary
