#!/usr/bin/env bash
# Builds the Lightning service, checks it, and plays what its channels must survive on running networks.
# `./test.sh --sweep lightning` runs the checks and one channel.
#
#   services/lightning/test.sh                  everything (about half an hour after the first build)
#   services/lightning/test.sh -k "pow or up"   as pytest selects
#   services/lightning/test.sh -s -k old_state  shows each command that is typed
#
# The other programs are taken from $SYNOD_BIN, else target/release or target/debug, whichever is newer.
set -euo pipefail
cd "$(dirname "$0")"
root=$(cd ../.. && pwd)
target=${CARGO_TARGET_DIR:-$root/target}/lightning
build=(--locked --target-dir "$target")

# Clippy compiles the service: `cargo clippy` would check its 300 dependencies beside building them.
export RUSTC_WORKSPACE_WRAPPER=clippy-driver CLIPPY_ARGS=-Dwarnings
# With the tests, whose dependencies change the features of others: the program alone would rebuild those.
cargo build "${build[@]}" --all-targets
cargo fmt --check
cargo test "${build[@]}"
unset RUSTC_WORKSPACE_WRAPPER CLIPPY_ARGS
export SYNOD_LIGHTNING=$target/debug/synod-lightning
# Where `synod up --lightning` looks when the other programs lie elsewhere.
export PATH=$target/debug:$PATH
"$root/testing/acceptance/run.sh" "$PWD/tests" "$@"
