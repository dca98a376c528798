#!/usr/bin/env bash
# Installs what the tests need, then runs them. The last line is "N passed, N failed, N skipped".
#
#   ./test.sh              formatting, lints, all Rust tests, and third-party clients against running networks
#   ./test.sh --quick      without Bitcoin Core's code and the acceptance tests (no C++ or Python needed)
#   ./test.sh --extended   the rest: Lightning, third-party regtest suites, the fuzzer, API documentation, all container profiles
#   ./test.sh --prebuild   builds the separate workspaces of --extended at the lowest priority, and tests nothing
set -uo pipefail
cd "$(dirname "$0")"
source testing/steps.sh

workspace=(--workspace --locked)
with_core=("${workspace[@]}" --features synod-referees/bitcoin-core)
export SYNOD_BIN=${SYNOD_BIN:-${CARGO_TARGET_DIR:-$PWD/target}/debug}
# A short, seeded run shows that every target builds and starts; it needs no optimization.
fuzzer=(env CARGO_PROFILE_RELEASE_OPT_LEVEL=0 CARGO_PROFILE_RELEASE_DEBUG=false FUZZ_OPTIONS="-seed=1 -runs=200" testing/fuzz/run.sh)

lints() {
    check "formatting" cargo fmt --all --check
    check "lints" cargo clippy "$@" --all-targets -- -D warnings
    if command -v cargo-deny >/dev/null; then
        check "dependencies" cargo deny --offline --locked check bans licenses sources
    fi
}

case "$*" in
--quick)
    testing/install.sh --quick
    lints "${workspace[@]}"
    suite "Rust tests" cargo test "${workspace[@]}" --no-fail-fast
    ;;
"")
    testing/install.sh
    check "build" cargo build "${with_core[@]}" --all-targets
    # Both suites spend much of their time waiting for blocks, so they run side by side.
    in_background suite "acceptance tests" testing/acceptance/run.sh tests -n 2 --durations=10
    suite "Rust tests" cargo test "${with_core[@]}" --no-fail-fast
    suite "explorer on PostgreSQL" testing/acceptance/postgres.sh cargo test "${with_core[@]}" --test explorer
    lints "${with_core[@]}"
    ;;
--extended)
    testing/install.sh
    check "build" cargo build "${with_core[@]}" --all-targets
    suite "Lightning" services/lightning/test.sh -k "both_sides_close_a_channel and pow or generated_client or test_page"
    in_background suite "container profiles" env SYNOD_PROFILES="dpos bft raft paxos members.yml" \
        testing/acceptance/run.sh tests/test_containers.py -k "profile_of_an_engine or members_run_alone"
    suite "third-party regtest suites" testing/compat/run.sh
    check "fuzzer" "${fuzzer[@]}" 10
    check "API documentation" env RUSTDOCFLAGS="-D warnings" cargo doc "${workspace[@]}" --no-deps --keep-going
    ;;
--prebuild)
    # Cargo locks its cache while it downloads, which must not happen at a low priority.
    for other in services/lightning testing/compat testing/fuzz; do
        cargo fetch --locked --target host-tuple --manifest-path "$other/Cargo.toml"
    done
    nice -n 19 services/lightning/test.sh --build &
    nice -n 19 testing/compat/run.sh --build &
    nice -n 19 "${fuzzer[@]}" --build &
    # What fails here is repeated and reported by --extended.
    wait
    exit
    ;;
*) echo "usage: ./test.sh [--quick | --extended | --prebuild]" >&2 && exit 2 ;;
esac
summary
