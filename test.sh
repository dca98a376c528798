#!/usr/bin/env bash
# Runs the tests. The last line is "N passed, N failed, N skipped".
#
#   ./test.sh                  unit tests, the tests of ledger, mempool and engines, and a payment under each engine; installs nothing
#   ./test.sh --all            formatting, lints and every test, but no sweep; installs what they need
#   ./test.sh --for MINUTES    the required jobs, and then other tests and sweeps until the time is up; installs the same
#   ./test.sh --sweep          lists the sweeps: the long tests of testing/sweeps.sh
#   ./test.sh --sweep NAME     runs one; --scale FACTOR multiplies its size, and --seed NUMBER selects other cases
set -uo pipefail
cd "$(dirname "$0")"

case " $* " in
*" -h "* | *" --help "*) exec sed -n '2,/^set /s/^# \{0,1\}//p' test.sh ;;
esac
if [ $# -gt 0 ]; then
    command -v python3 >/dev/null || testing/install.sh
    cd testing && exec python3 -m runner "$@"
fi

source testing/commands.sh
log=$(mktemp) skips=$(mktemp)
trap 'rm -f "$log" "$skips"' EXIT
CARGO_TERM_COLOR=never SYNOD_SKIP_LOG=$skips "${rust_tests[@]}" $(basic_targets) 2>&1 | tee "$log"
status=$?
tee -a "$log" <"$skips"
echo "Left out: the other integration tests (services, wallets, storage, scripts, simulator), documentation tests, lints,
Bitcoin Core's code, third-party clients, browsers and PostgreSQL. ./test.sh --all runs them too, and installs system packages."
totals "$status" <"$log"
