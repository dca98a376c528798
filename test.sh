#!/usr/bin/env bash
# Installs what the tests need, then runs them. The last line is "N passed, N failed, N skipped".
#
#   ./test.sh                  formatting, lints, all Rust tests, and third-party clients against running networks
#   ./test.sh --quick          without Bitcoin Core's code and the acceptance tests (no C++ or Python needed)
#   ./test.sh --changed [REV]  the tests that the changes since REV (default: HEAD) can affect; see testing/affected.sh
#   ./test.sh --extended       the rest: earlier releases, more restarts, Lightning, third-party regtest suites, the fuzzer, API documentation, all container profiles
#   ./test.sh --lint-separate  formatting and lints of the separate workspaces that --extended tests
#   ./test.sh --prebuild       builds those workspaces at the lowest priority, and tests nothing
set -uo pipefail
cd "$(dirname "$0")"
source testing/steps.sh

workspace=(--workspace --locked)
with_core=("${workspace[@]}" --features synod-differential/bitcoin-core)
separate=(services/lightning testing/compat testing/fuzz)
# The oldest first.
releases=(82bae49 7ddf885 eaeb0ee3 6e8a08b9)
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

workspace_tests() {
    suite "Rust tests" "${rust_tests[@]}" "$@" --tests
    suite "documentation tests" cargo test "$@" --doc --no-fail-fast
}

# The acceptance tests end before the Rust tests, which alone leave the processors partly idle.
acceptance_and_lints() {
    suite "$1" testing/acceptance/run.sh tests -n 2 --durations=10
    lints "${with_core[@]}"
    # The steps have counted their own failures.
    return 0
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
    skip "other tests" "./test.sh runs all acceptance tests and PostgreSQL, and --extended the separate workspaces"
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
    timed "installation" testing/install.sh
    build "${with_core[@]}"
    # Both suites spend much of their time waiting for blocks, so they run side by side.
    in_background acceptance_and_lints "acceptance tests"
    workspace_tests "${with_core[@]}"
    if missing=$(testing/acceptance/postgres.sh --check 2>&1) || [ -n "${CI:-}" ]; then
        suite "explorer on PostgreSQL" testing/acceptance/postgres.sh "${rust_tests[@]}" "${with_core[@]}" --test explorer
    else
        skip "explorer on PostgreSQL" "$missing"
    fi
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
*) echo "usage: ./test.sh [--quick | --changed [REV] | --extended | --lint-separate | --prebuild]" >&2 && exit 2 ;;
esac
summary
