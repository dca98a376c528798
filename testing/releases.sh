#!/usr/bin/env bash
# Records a release, and checks this checkout against one.
#
#   testing/releases.sh data                              makes testing/released/VERSION with a release's programs, from $SYNOD_BIN
#   testing/releases.sh manual COMMIT [PYTEST ARGUMENTS]  runs the README and the manual of a release in git with today's programs and clients
set -euo pipefail
cd "$(dirname "$0")/.."
target=$(realpath -m "${CARGO_TARGET_DIR:-target}")
SYNOD_BIN=$(realpath -m "${SYNOD_BIN:-$target/debug}")
export SYNOD_BIN

data() {
    testing/acceptance/run.sh --install
    cd testing/acceptance
    PYTHONPATH=tests "${SYNOD_VENV:-.venv}/bin/python" -m release_data
}

# The release's own tests type its pages, because they know the placeholders and the order of those pages.
manual() {
    local release=$target/releases/$1 tests
    rm -rf "$release" && mkdir -p "$release"
    git archive "$1" | tar -x -C "$release" --anchored --exclude=clients
    ln -s "$PWD/clients" "$release/clients"
    tests=$release/testing/acceptance/tests
    PYTHONPATH=$PWD/testing/acceptance/plugins testing/acceptance/run.sh --rootdir "$release" -p upgrade_steps -n 2 --dist load \
        "$tests"/test_docs.py::test_{the_commands_of_a_page_work_one_after_the_other,commands_within_the_text_exist} \
        "$tests"/test_replace_machine.py::test_a_{miner,validator}_replaces_its_machine "$tests/test_export.py" "${@:2}"
}

case "${1:-} ${2:+COMMIT}" in
"data " | "manual COMMIT") "$@" ;;
*) echo "usage: testing/releases.sh data | manual COMMIT [PYTEST ARGUMENTS]" >&2 && exit 2 ;;
esac
