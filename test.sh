#!/usr/bin/env bash
# Installs what the tests need and runs them all: formatting, lints, unit and black-box
# tests, referees that judge the same as ours, and outside clients against a running
# network.
#
#   ./test.sh            everything
#   ./test.sh --quick    without referees and acceptance tests (no C++ or Python needed)
set -uo pipefail
cd "$(dirname "$0")"

quick=false
[ "${1:-}" = "--quick" ] && quick=true
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT

section() { printf '\n=== %s (minute %d) ===\n' "$1" $((SECONDS / 60)); }

# Adds to the tests that passed and those that failed; also from the background.
count() { echo "$1 $2" >>"$folder/counts"; }

# Counts a step without a test runner as one test.
step() {
    local name=$1
    shift
    section "$name"
    if "$@"; then count 1 0; else
        count 0 1
        printf 'FAILED: %s\n' "$name"
    fi
}

# Runs a test runner, and adds up what it prints in the words of cargo or of acceptance/run.sh.
tests() {
    section "$1"
    shift
    local log status passed failed
    log=$(mktemp -p "$folder")
    "$@" 2>&1 | tee "$log"
    status=${PIPESTATUS[0]}
    read -r passed failed < <(awk '
        /^test result:/ { p += $4; f += $6 }
        /^[0-9]+ passed, [0-9]+ failed$/ { p += $1; f += $3 }
        END { print p + 0, f + 0 }' "$log")
    [ "$status" -ne 0 ] && [ "$failed" -eq 0 ] && failed=1
    count "$passed" "$failed"
}

# Runs a function in the background; `show` waits for it and prints what it has printed.
declare -A started
start() {
    "$1" >"$folder/$1.log" 2>&1 </dev/null &
    started[$1]=$!
}
show() {
    wait "${started[$1]}" || count 0 1
    cat "$folder/$1.log"
}

lints() {
    step "formatting" cargo fmt --all --check
    step "lints" nice -n 19 cargo clippy --workspace --all-targets --locked -- -D warnings
    # The tests hold licences and sources against deny.toml as well; this looks at more.
    if command -v cargo-deny >/dev/null; then
        step "dependencies" cargo deny --offline --locked check bans licenses sources
    fi
}

# Random spends, blocks and addresses, judged by Bitcoin Core's own code and by rust-bitcoin
# beside ours. REFEREE_ROUNDS multiplies the number of cases; 1 takes about two minutes on two
# cores, most of them for the build. Its own lock file follows our crates' by itself.
referee_tests() {
    export REFEREE_ROUNDS=${REFEREE_ROUNDS:-1}
    CARGO_TARGET_DIR=${REFEREE_TARGET_DIR:-$PWD/acceptance/target} tests "referees, $REFEREE_ROUNDS round(s)" \
        nice -n 19 cargo test --no-fail-fast --manifest-path acceptance/consensus/Cargo.toml
}

referees_and_lints() {
    referee_tests
    lints
}

# The explorer's own tests once more, with its index in PostgreSQL.
postgres_tests() {
    tests "explorer on PostgreSQL" acceptance/postgres.sh cargo test --no-fail-fast --workspace --locked --test explorer
}

acceptance_tests() {
    # The programs are those that cargo has just built for the black-box tests: every package
    # with a program has one.
    SYNOD_BIN=${SYNOD_BIN:-${CARGO_TARGET_DIR:-$PWD/target}/debug} tests "acceptance" acceptance/run.sh tests --durations=10
}

# What a machine with Rust alone may lack: a C compiler for SQLite and libsecp256k1 (the
# wallet's), a C++ compiler for Bitcoin Core's code, Python with venv for the outside clients,
# PostgreSQL, where Node.js can drive it a browser, and for CI Docker and Prometheus.
install_packages() {
    local missing=()
    command -v cc >/dev/null || missing+=(build-essential)
    command -v curl >/dev/null || missing+=(curl)
    if ! $quick; then
        command -v c++ >/dev/null || missing+=(g++)
        python3 -c 'import venv, ensurepip' 2>/dev/null || missing+=(python3 python3-venv)
        [ -d /usr/lib/postgresql ] || missing+=(postgresql)
        # These two would start system services, which a machine of one's own may not want.
        if [ -n "${CI:-}" ]; then
            command -v dockerd >/dev/null || missing+=(docker.io docker-compose iproute2)
            command -v promtool >/dev/null || missing+=(prometheus)
        fi
        ! command -v node >/dev/null || command -v chromium >/dev/null || missing+=(chromium)
    fi
    [ ${#missing[@]} -eq 0 ] && return 0
    local sudo=()
    [ "$(id -u)" -eq 0 ] || sudo=(sudo)
    "${sudo[@]}" apt-get update && "${sudo[@]}" apt-get install -y --no-install-recommends "${missing[@]}"
}

section "packages"
install_packages || echo "could not install packages; going on with what is there"
# Some tests look at what would be built on other platforms, whose crates no build here fetches.
cargo fetch --locked || echo "could not fetch all crates; going on with what is there"

step "build" cargo test --workspace --locked --no-run
# Tests spend much of their time waiting for blocks and disks. So two sets of them run side by side, and what only
# computes takes the time that they leave.
$quick || start acceptance_tests
$quick || postgres_tests
$quick || start referees_and_lints
tests "cargo test" cargo test --no-fail-fast --workspace --locked
if $quick; then lints; else
    show acceptance_tests
    show referees_and_lints
fi

section "result"
awk '{ p += $1; f += $2 } END { printf "%d passed, %d failed\n", p, f; exit f > 0 }' "$folder/counts"
