# Sourced before this workspace is compiled: names the directories from which it includes BDK's tests.

# Prints the directory to which Cargo has unpacked a crate.
source_of() {
    cargo metadata --locked --format-version 1 --manifest-path "$(dirname "${BASH_SOURCE[0]}")/Cargo.toml" | python3 -c '
import json, os, sys
print(*(os.path.dirname(it["manifest_path"]) for it in json.load(sys.stdin)["packages"] if it["name"] == sys.argv[1]))' "$1"
}
BDK_BITCOIND_RPC=$(source_of bdk_bitcoind_rpc)
BDK_ELECTRUM=$(source_of bdk_electrum)
export BDK_BITCOIND_RPC BDK_ELECTRUM
