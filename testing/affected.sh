#!/usr/bin/env bash
# Reads changed paths, one per line, and prints the tests to run as lines of "crate NAME", "acceptance FILE" and "sweep NAME".
#
# A crate's sources select it and its dependents. Nearly all of them also reach the acceptance tests, which are left to
# the full run; those are selected by their own files, the clients and the documentation.
set -euo pipefail
cd "$(dirname "$0")/.."
source testing/sweep-runner.sh

tree() { cargo tree --locked --workspace --prefix none "$@" | awk 'NF { print "crate " $1 }'; }

# Prints the name of the crate that contains a path, if any.
crate_of() {
    local directory=$1
    until directory=$(dirname -- "$directory") && [ -f "$directory/Cargo.toml" ]; do :; done
    sed -n '/^\[package\]/,/^$/s/^name = "\(.*\)"/\1/p' "./$directory/Cargo.toml"
}

# Prints the Rust files that read a file or its directory, such as a migration or a page of the manual.
readers_of() {
    local name=$1
    [[ $name != migrations/*/* ]] || name=$(cut -d / -f 1,2 <<<"$name")
    git grep -lF "../$name" -- '*.rs' || true
}

select_crates() {
    local crate
    case $1 in
    services/lightning/* | testing/compat/* | testing/fuzz/*) return ;;
    Cargo.toml | Cargo.lock | rust-toolchain.toml | clippy.toml | .cargo/* | .config/* | openapi/*) echo workspace && return ;;
    esac
    crate=$(crate_of "$1")
    if [ -z "$crate" ]; then
        for reader in $(readers_of "$1"); do select_crates "$reader"; done
    elif [[ $1 == */tests/* || $1 == */tests.rs || $1 == */benches/* ]]; then
        echo "crate $crate"
    else
        echo "dependents $crate"
    fi
}

select_acceptance() {
    local names=()
    case $1 in
    testing/acceptance/tests/test_*.py) [ ! -f "$1" ] || names=("$(basename "$1" .py)") ;;
    # Every acceptance test uses the Python client.
    testing/acceptance/* | clients/python/*) names=('test_*') ;;
    examples/shards/*) names=(test_shards) ;;
    clients/* | examples/* | openapi/*) names=('test_api_*' 'test_*client*' test_kit test_exchange test_reference) ;;
    README*.md | docs/*) names=(test_docs test_reference test_export) ;;
    *.md | book.toml) names=(test_reference) ;;
    testing/released/*) names=('test_release*') ;;
    packaging/helm/*) names=(test_chart) ;;
    packaging/*) names=('test_machines*') ;;
    Dockerfile | .dockerignore | docker*) names=('test_container*') ;;
    test.sh | testing/*.sh) names=(test_steps test_sweeps) ;;
    esac
    [[ ! $1 =~ \.(py|[cm]?js)$ ]] || names+=(test_lint)
    for name in "${names[@]}"; do
        (cd testing/acceptance && printf 'acceptance %s\n' tests/$name.py)
    done
}

while read -r path; do
    [ -n "$path" ] || continue
    # It checks the layout of the whole repository.
    echo "crate xtask"
    select_crates "$path"
    select_acceptance "$path"
    sweeps_guarding "$path" | sed 's/^/sweep /'
done | sort -u | while read -r kind name; do
    case $kind in
    workspace) tree --depth 0 ;;
    dependents) tree --invert "$name" ;;
    *) echo "$kind $name" ;;
    esac
done | sort -u
