# What test.sh and the commands of jobs and sweeps have in common. Each is run in the root of the checkout, after this file.

export SYNOD_BIN=${SYNOD_BIN:-${CARGO_TARGET_DIR:-$PWD/target}/debug}
export SYNOD_SELF_CHECKS=1
with_core=(--workspace --locked --features synod-differential/bitcoin-core)
# The integration tests of a plain ./test.sh. `network` tests dpos, and `node_core` the permissioned engines.
basic_programs=(ledger mempool pos network node_core payments)
if command -v cargo-nextest >/dev/null; then
    rust_tests=(cargo nextest run)
else
    rust_tests=(cargo test --no-fail-fast)
fi

# Prints Cargo's options for a plain ./test.sh. `--lib` would also compile a test program for each library that has no unit tests.
basic_targets() {
    echo --workspace --locked --lib "${basic_programs[@]/#/--test=}"
    cargo tree --workspace --locked --depth 0 --prefix none | sed -nE 's/^([^ ]+) [^ ]+ \((.*)\)$/\1 \2/p' |
        while read -r name directory; do
            [ -z "$(sed -n '/^\[lib\]/,/^$/{/^test = false/p;}' "$directory/Cargo.toml")" ] || echo "--exclude=$name"
        done
}

# totals STATUS <OUTPUT: adds up what Cargo, nextest and pytest report, and fails if a test or the command has.
# A command without such a report counts as one test. A test that skips itself (see testing/prerequisites) is reported as passed.
totals() {
    awk -v status="$1" '
        /SKIPPED [A-Za-z][^ ]*: / { p--; s++ }
        /^running [0-9]+ test/ { has_started = 1 }
        /^test result:|^ +Summary \[|^=+ [0-9].* in [0-9.]+s/ {
            is_reported = 1
            for (i = 2; i <= NF; i++) {
                if ($i ~ /^passed/) p += $(i - 1)
                if ($i ~ /^(failed|timed|exec|error)/) f += $(i - 1)
                if ($i ~ /^(skipped|ignored)/) s += $(i - 1)
            }
        }
        END {
            # A test that ends its program hides the later ones.
            if (has_started && !is_reported) status = 1
            if (!is_reported && !status) p++
            if (status && !f) f++
            printf "%d passed, %d failed, %d skipped\n", p, f, s
            exit f > 0
        }'
}

# skip REASON: ends the job, which counts as skipped.
skip() { echo "SKIPPED job: $1" && exit; }

# scaled SIZE [MINIMUM]
scaled() { LC_ALL=C awk -v size="$1" -v least="${2:-1}" -v scale="$scale" 'BEGIN { size *= scale; printf "%.0f\n", size < least ? least : size }'; }
acceptance() { testing/acceptance/run.sh -s "${@/#test_/tests/test_}"; }

# Cargo succeeds if a filter matches no test, for example after a rename.
crate() (
    output=$(mktemp)
    trap 'rm "$output"' EXIT
    cargo test-crate "$@" | tee "$output" || exit
    grep -q '^test result: ok\. [1-9]' "$output" || { echo "no test has run" && exit 1; }
)

# Cargo reads a workspace's own .cargo/config.toml only from inside it. In one target folder, shared dependencies are checked once.
lint_workspace() (
    target=${CARGO_TARGET_DIR:-$PWD/target}/separate
    # No C code is run, so it needs no optimization.
    cd "$1" && cargo fmt --check && CFLAGS="${CFLAGS:-} -O0" cargo clippy --locked --target-dir "$target" --all-targets -- -D warnings
)

needs_variable() {
    [ -n "${!1:-}" ] || { echo "set $1 to $2" >&2 && exit 2; }
    # The tests run in other directories.
    [[ ${!1} == /* || ! -e ${!1} ]] || export "$1=$PWD/${!1}"
}
needs_commit() { git cat-file -e "$1" 2>/dev/null || skip "this checkout lacks the commit $1"; }
needs_open_files() { [ "$(ulimit -Sn)" -ge "$1" ] || ulimit -Sn "$1" 2>/dev/null || skip "the hard limit of open files is below $1"; }
# Continuous integration must have a server.
with_postgres() {
    missing=$(testing/acceptance/postgres.sh --check 2>&1) || [ -n "${CI:-}" ] || skip "$missing"
    testing/acceptance/postgres.sh "$@"
}
