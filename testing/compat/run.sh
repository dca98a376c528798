#!/usr/bin/env bash
# Runs third-party code against Synod's `bitcoind` and `electrs`:
#
#   strict::      the crate `bitcoind`; `corepc-types` reads the result of every method and rejects unknown fields
#   electrs::     the crate `electrsd`
#   bdk::         the tests that `bdk_bitcoind_rpc` and `bdk_electrum` ship, unchanged
#   electrumx::   ElectrumX indexes the chain, and its responses are compared with ours
#
#   testing/compat/run.sh [TEST ARGUMENTS]
#
# `synod` is taken from $SYNOD_BIN, else from target/debug. No program is downloaded. The output is that of `cargo test`.
set -euo pipefail
cd "$(dirname "$0")"

# As `--skip NAME`, each with its reason in a comment.
expected_failures=()

venv=$PWD/.venv
if ! cmp --silent requirements.txt "$venv/requirements.txt"; then
    python3 -m venv "$venv"
    "$venv/bin/pip" install --quiet --no-compile --disable-pip-version-check --requirement requirements.txt
    cp requirements.txt "$venv/requirements.txt"
fi

source ./sources.sh

programs=$(mktemp -d)
trap 'rm -rf "$programs"' EXIT
"${SYNOD_BIN:-../../target/debug}/synod" compat link "$programs"
unset ELECTRS_EXEC
export BITCOIND_EXE=$programs/bitcoind ELECTRS_EXE=$programs/electrs ELECTRUMX_EXE=$venv/bin/electrumx_server
cargo test --locked -- "${expected_failures[@]}" "$@"
