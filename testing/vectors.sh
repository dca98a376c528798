#!/usr/bin/env bash
# Downloads the test vectors of Bitcoin Core 28.1 (MIT license) into target/vectors, where the tests find them.
#
#   testing/vectors.sh [URL [FOLDER]]   URL is the root of a copy of Core's source
set -euo pipefail
[[ ${1:-} != -* ]] || { echo "usage: testing/vectors.sh [URL [FOLDER]]" >&2 && exit 2; }
source=${1:-https://raw.githubusercontent.com/bitcoin/bitcoin/v28.1}
folder=${2:-$(dirname "$0")/../target/vectors}

# The tests take a folder for a whole set, so the files get there only after all are checked.
mkdir -p "$folder"
partial=$(mktemp -d "$folder.XXXXXX")
trap 'rm -r "$partial"' EXIT
while read -r hash path; do
    curl --fail --silent --show-error --location --retry 3 --max-time 120 --max-filesize 10M --output "$partial/${path##*/}" "$source/$path" ||
        { echo "error: cannot download $source/$path" >&2 && exit 1; }
    found=$(openssl dgst -sha256 -r "$partial/${path##*/}")
    [ "${found%% *}" = "$hash" ] || { echo "error: $source/$path has the SHA-256 ${found%% *}, not $hash" >&2 && exit 1; }
done <<END
195d1ae4c1701ffa4e4b0ac14ba2b451da0e73fb22292656cd0f2196a78010db src/test/data/script_tests.json
a85d479081d6fd93188377e27fdfa099fa1a6aefdae565d0f473003c855d1e90 src/test/data/tx_valid.json
0c02ce44ff3a880458f9569a25589315a07f924fcaadac828613d4615776ca52 src/test/data/tx_invalid.json
52cf23c2076e7f129c71d5508631d3e5ae3be1b1cb0585c0e23bbb4bb373e924 src/test/data/sighash.json
73006fdb9d8337117bf330c1900974a1242f2e61fd6a1b77217328dbc4b72025 src/test/data/base58_encode_decode.json
cb4978dd01e4d39300597706b131f6c0105ce1fa4c6e8fb20750d09d2ff7370e src/test/data/key_io_valid.json
c3ca74ddad7c01faaca7c26063537feb73ff2be03eb7fc83a42a655d2979261d src/test/data/key_io_invalid.json
d9049756f744e561b882a8eff507582fb7cd74ed9cf5542bdac58257449ee2a2 src/test/data/blockfilters.json
403e19fb81dd1f31e745699216308f61fb403774b2aafa87b631b8f7c042d37f src/test/data/bip341_wallet_vectors.json
df34388d7f1795fcc1727544c506a95eee186e5d0a42b4d66108a7fbe9235fcd test/functional/test_framework/bip340_test_vectors.csv
71964cee18c58675784846d498944b35daa41e36b6f65a7e8feb291def924cce src/bench/data/block413567.raw
END
mv "$partial"/* "$folder"
echo "Bitcoin Core's vectors are in $folder"
