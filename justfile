# `just` lists these; `just ci` is what continuous integration runs.
default:
    @just --list

# The queue of lints, tests and sweeps, on the last commit.
ci:
    .ci/run

# One crate's tests, with the dependencies that test.sh has built: `just test synod-node --lib`.
test CRATE *ARGS:
    cargo test-crate {{CRATE}} {{ARGS}}

# Formats, applies lints' suggestions, regenerates the OpenAPI documents and the reference.
fix:
    cargo clippy --workspace --all-targets --fix --allow-dirty --allow-staged
    cargo fmt --all
    SYNOD_UPDATE_OPENAPI=1 cargo test --workspace openapi
    SYNOD_UPDATE_REFERENCE=1 testing/acceptance/run.sh tests/test_reference.py
    testing/acceptance/.venv/bin/python clients/generate.py

# Records the missing examples of the OpenAPI documents, and again those of the given operation ids.
examples IDS="1":
    cargo build
    SYNOD_ALL_ENGINES=1 SYNOD_UPDATE_EXAMPLES={{IDS}} testing/acceptance/run.sh tests/test_api_responses.py -n 0

# Brings up a network: three nodes, miner, explorer, wallet.
up *ARGS:
    cargo run -- up {{ARGS}}

# Takes the README's screenshots; needs Node.js and Chromium.
pictures chromium=env_var_or_default("SYNOD_CHROMIUM", "/usr/bin/chromium-headless-shell"):
    cargo build --bin synod
    testing/acceptance/run.sh --install
    node testing/acceptance/node/pictures.js target/debug/synod {{chromium}} docs/images

# Benchmarks, beside the code.
bench *ARGS:
    cargo bench --workspace {{ARGS}}
