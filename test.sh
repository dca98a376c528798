#!/usr/bin/env bash
# Runs the tests. The last line is "N passed, N failed, N skipped".
#
#   ./test.sh                  unit tests, the tests of ledger, mempool and engines, and a payment under each engine; installs nothing
#   ./test.sh --all            also formatting, lints, all other Rust tests, and third-party clients; installs what they need
#   ./test.sh --rest           what --all adds to ./test.sh
#   ./test.sh --quick          --all without Bitcoin Core's code and the acceptance tests (no C++ or Python needed)
#   ./test.sh --changed [REV]  the tests that the changes since REV (default: HEAD) can affect; see testing/affected.sh
#   ./test.sh --extended       beyond --all: earlier releases, more restarts, outages and restores, Lightning, third-party regtest suites, the fuzzer, API documentation, all container profiles
#   ./test.sh --lint-separate  formatting and lints of the separate workspaces that --extended tests
#   ./test.sh --prebuild       builds those workspaces at the lowest priority, and tests nothing
set -uo pipefail
cd "$(dirname "$0")"
source testing/steps.sh

workspace=(--workspace --locked)
with_core=("${workspace[@]}" --features synod-differential/bitcoin-core)
separate=(services/lightning testing/compat testing/fuzz)
# The oldest first.
releases=(82bae49 7ddf885 eaeb0ee3 6e8a08b9 4a06b028 d3c0c8a3)
# The integration tests of a plain run. `network` tests dpos, and `node_core` the permissioned engines.
basic_programs=(ledger mempool pos network node_core payments)
export SYNOD_BIN=${SYNOD_BIN:-${CARGO_TARGET_DIR:-$PWD/target}/debug}
export SYNOD_SELF_CHECKS=1
# A short, seeded run shows that every target builds and starts; it needs no optimization.
fuzzer=(env CARGO_PROFILE_RELEASE_OPT_LEVEL=0 CARGO_PROFILE_RELEASE_DEBUG=false FUZZ_OPTIONS="-seed=1 -runs=200" testing/fuzz/run.sh)

lints() {
    check "formatting" cargo fmt --all --check
    check "lints" cargo clippy "$@" --all-targets -- -D warnings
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

# The acceptance tests end before the Rust tests, which alone leave the processors partly idle.
acceptance_and_lints() {
    suite "$1" testing/acceptance/run.sh tests -n 2 --durations=10
    lints "${with_core[@]}"
    # The steps have counted their own failures.
    return 0
}

# Prints the packages whose libraries have no unit tests. `--lib` would compile a test program for each all the same.
without_unit_tests() {
    cargo tree "${workspace[@]}" --depth 0 --prefix none | sed -nE 's/^([^ ]+) [^ ]+ \((.*)\)$/\1 \2/p' |
        while read -r name directory; do
            [ -z "$(sed -n '/^\[lib\]/,/^$/{/^test = false/p;}' "$directory/Cargo.toml")" ] || echo "$name"
        done
}

basic_tests() {
    local untested=($(without_unit_tests))
    local targets=("${workspace[@]}" "${untested[@]/#/--exclude=}" --lib "${basic_programs[@]/#/--test=}")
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

remaining_tests() {
    local targets missing
    build "${with_core[@]}"
    # Both suites spend much of their time waiting for blocks, so they run side by side.
    in_background acceptance_and_lints "acceptance tests"
    # Without Python, the basic tests run again rather than none.
    targets=($(remaining_targets)) || targets=(--tests)
    suite "other Rust tests" "${rust_tests[@]}" "${with_core[@]}" "${targets[@]}"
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
    local base paths affected packages files git=(git -c core.quotePath=false)
    base=$(git rev-parse --quiet --verify --end-of-options "$1^{commit}") || { echo "--changed: $1 is not a commit" >&2 && exit 2; }
    paths=$("${git[@]}" diff --name-only --no-renames "$base" -- && "${git[@]}" ls-files --others --exclude-standard) || exit 2
    affected=$(testing/affected.sh <<<"$paths") || exit 2
    packages=($(sed -n 's/^crate /--package=/p' <<<"$affected"))
    files=($(sed -n 's/^acceptance //p' <<<"$affected"))
    echo "Affected by the changes since $1:" && echo "${affected:-nothing}"
    [ -n "$affected" ] || { skip "all tests" "nothing has changed" && return; }
    timed "installation" testing/install.sh
    build "${with_core[@]}"
    if [ ${#packages[@]} -gt 0 ]; then
        # `cargo test --doc` needs a library with examples, and synod-client has no other tests.
        packages+=(--package=synod-features --package=synod-client --locked)
        [[ $affected != *synod-differential* ]] || packages+=(--features synod-differential/bitcoin-core)
        workspace_tests "${packages[@]}"
        lints "${with_core[@]}"
    fi
    [ ${#files[@]} -eq 0 ] || suite "acceptance tests" testing/acceptance/run.sh "${files[@]}" -n 2 --durations=10
    skip "other tests" "./test.sh --all runs all acceptance tests and PostgreSQL, and --extended the separate workspaces"
}

case "$*" in
--changed | "--changed ${2:-}") changed_tests "${2:-HEAD}" ;;
--quick)
    timed "installation" testing/install.sh --quick
    build "${workspace[@]}"
    workspace_tests "${workspace[@]}"
    lints "${workspace[@]}"
    ;;
"")
    basic_tests
    summary "Left out: the other integration tests (services, wallets, storage, scripts, simulator), documentation tests, lints,
Bitcoin Core's code, third-party clients, browsers and PostgreSQL. ./test.sh --all runs them too, and installs system packages."
    ;;
--all | --rest)
    timed "installation" testing/install.sh
    [ "$1" = --rest ] || basic_tests
    remaining_tests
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
--extended)
    timed "installation" testing/install.sh
    build "${with_core[@]}"
    suite "Lightning" services/lightning/test.sh -k "both_sides_close_a_channel and pow or generated_client or test_page"
    in_background suite "container profiles" env SYNOD_PROFILES="dpos bft raft paxos members.yml" \
        testing/acceptance/run.sh tests/test_containers.py -k "profile_of_an_engine or members_run_alone"
    suite "third-party regtest suites" testing/compat/run.sh
    if git cat-file -e "${releases[0]}" 2>/dev/null; then
        check "public Rust crates against every release" testing/releases.sh crates "${releases[@]}"
        suite "acceptance tests of ${releases[-1]}" testing/releases.sh acceptance "${releases[-1]}"
        suite "Rust client of ${releases[-1]}" testing/releases.sh client "${releases[-1]}"
    else
        skip "earlier releases" "this checkout lacks their commits"
    fi
    suite "random restarts" env SYNOD_RESTART_SEEDS=5 testing/acceptance/run.sh tests/test_restarts.py -k random
    suite "operators' mistakes" env SYNOD_OPERATOR_SEEDS=2 testing/acceptance/run.sh tests/test_operator_mistakes.py -k random -n 2 --dist load
    suite "leaked key, idle explorer, long reindexes" env SYNOD_OPERATOR_SEEDS=1 testing/acceptance/postgres.sh testing/acceptance/run.sh tests/test_{leaked_key,frozen_explorer,reindex_guard}.py -k "leaked or idle or pruned or rival"
    suite "restores of a wallet's files" env SYNOD_EXCHANGE_VOLUMES=1 SYNOD_EXCHANGE_SECONDS=60 testing/acceptance/run.sh tests/test_exchange_accounts.py
    suite "combinations of wallet features" env SYNOD_FEATURE_MINUTES=15 testing/acceptance/run.sh tests/test_exchange_features.py -k search
    suite "recovery procedures" env SYNOD_RECOVERIES=1 testing/acceptance/run.sh tests/test_replace_machine.py tests/test_recovery_procedures.py -n 2
    suite "outages of machines" env SYNOD_OUTAGE_SECONDS=20 testing/acceptance/run.sh tests/test_machines.py -s
    suite "dead peers" env SYNOD_DEAD_PEERS=1 testing/acceptance/run.sh tests/test_peer_discovery.py -k dead
    if ulimit -Sn 16500 2>/dev/null; then
        suite "many open pages" env SYNOD_OPEN_PAGES=2000 testing/acceptance/run.sh tests/test_http_settings.py -k open_pages
    else
        skip "many open pages" "the hard limit of open files is below 16,500"
    fi
    suite "payments in a loop" env SYNOD_LOOP_PAYMENTS=200 testing/acceptance/run.sh tests/test_busy_wallet.py -k curl
    suite "a large sweep" env SYNOD_SWEEP_COINS=12000 testing/acceptance/run.sh tests/test_treasury.py -k sweep
    suite "a long sync" env SYNOD_SYNC_BLOCKS=20000 testing/acceptance/run.sh tests/test_standalone_nodes.py -k in_proportion
    suite "a large backup" env SYNOD_BACKUP_CUSTOMERS=100000 testing/acceptance/run.sh tests/test_large_backup.py
    check "fuzzer" "${fuzzer[@]}" 10
    check "API documentation" env RUSTDOCFLAGS="-D warnings" cargo doc "${workspace[@]}" --no-deps --keep-going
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
*) echo "usage: ./test.sh [--all | --rest | --quick | --changed [REV] | --extended | --lint-separate | --prebuild]" >&2 && exit 2 ;;
esac
summary
