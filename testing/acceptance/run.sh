#!/usr/bin/env bash
# Runs the acceptance tests: outside clients and real processes over real HTTP.
#
#   testing/acceptance/run.sh [PYTEST ARGUMENTS]
#   testing/acceptance/run.sh tests -n 2          two files of tests at a time
#   testing/acceptance/run.sh --install           only installs the clients
#
# The programs are taken from $SYNOD_BIN, else target/release or target/debug, whichever is
# newer. Everything runs on loopback, in temporary folders. Where Node.js 18 or later and npm are not installed, the
# tests that need them are skipped.
set -uo pipefail
cd "$(dirname "$0")"

# Many images of Python set this. Every client that a test starts would compile all of its libraries again.
unset PYTHONDONTWRITEBYTECODE
export SYNOD_SELF_CHECKS=1

venv=${SYNOD_VENV:-.venv}
install() {
    # A copy of the list shows what is installed.
    if ! cmp --silent requirements.txt "$venv/requirements.txt" || ! "$venv/bin/python" -c 'import pytest'; then
        echo "Installing the Python packages of testing/acceptance/requirements.txt into its $venv"
        python3 -m venv "$venv" && "$venv/bin/pip" install --quiet --no-compile --disable-pip-version-check --requirement requirements.txt || exit 1
        cp requirements.txt "$venv/requirements.txt"
    fi
    if command -v node >/dev/null && command -v npm >/dev/null &&
        ! cmp --silent node/package-lock.json node/node_modules/installed.json; then
        echo "Installing the npm packages of testing/acceptance/node into its node_modules"
        (cd node && npm ci --engine-strict --ignore-scripts --no-audit --no-fund --loglevel=error &&
            cp package-lock.json node_modules/installed.json) ||
            echo "could not install testing/acceptance/node; going on without it" >&2
    fi
}
# Jobs run side by side, so test.sh installs before them.
[ -n "${SYNOD_JOB:-}" ] || install
[ "${1:-}" != --install ] || exit 0

# By default, pytest would delete the files of a failed test once three more jobs have started.
exec "$venv/bin/python" -m pytest -p no:cacheprovider -o tmp_path_retention_policy=failed -o tmp_path_retention_count=1000 \
    -r sfE --dist loadfile "${@:-tests}"
