#!/usr/bin/env bash
# Installs what the tests need and this machine lacks; with --quick, only what the Rust tests need.
# System packages come from apt-get. Without it, or with SYNOD_NO_PACKAGES=1, they are only listed.
# A failure here is not fatal: the tests report what is missing.
set -uo pipefail
cd "$(dirname "$0")/.."

lacks() { ! command -v "$@" >/dev/null; }
lacks_browser() { lacks chromium-headless-shell chromium; }

install_packages() {
    [ $# -eq 0 ] && return
    local names as_root=(env DEBIAN_FRONTEND=noninteractive)
    names=$(sed 's/?exact-name(\([^)]*\))/\1/g' <<<"$*")
    [ "$(id -u)" -eq 0 ] || as_root=(sudo "${as_root[@]}")
    if lacks apt-get || lacks "${as_root[0]}" || [ -n "${SYNOD_NO_PACKAGES:-}" ]; then
        echo "Missing, by their Debian names: $names. Install them, or the tests that need them fail or are skipped."
        return 1
    fi
    echo "Installing with apt-get, as root: $names (SYNOD_NO_PACKAGES=1 prevents this)"
    "${as_root[@]}" apt-get update && "${as_root[@]}" apt-get install -y --no-install-recommends "$@" && return
    echo "could not install $names; continuing without"
    return 1
}

# Some tests inspect the dependencies of other platforms, which no build here fetches.
cargo fetch --locked || echo "could not fetch all crates; continuing without"

packages=()
lacks cc && packages+=(build-essential)
lacks curl && packages+=(curl)
if [ "${1:-}" = --quick ]; then
    install_packages "${packages[@]}"
    exit
fi

lacks c++ && packages+=(g++)
python3 -c 'import venv, ensurepip' 2>/dev/null || packages+=(python3 python3-venv)
lacks node && packages+=(nodejs npm)
testing/acceptance/postgres.sh --check 2>/dev/null || packages+=(postgresql)
lacks strace && packages+=(strace)
lacks openssl && packages+=(openssl)
# As a pattern, like the browser below: not every distribution has it.
lacks electrum && packages+=('?exact-name(electrum)')
# These start system services, which a developer's own machine may not want.
if [ -n "${CI:-}" ]; then
    lacks dockerd && packages+=(docker.io docker-compose iproute2)
    lacks promtool && packages+=(prometheus)
    lacks nginx /usr/sbin/nginx && packages+=(nginx)
fi
# The headless shell is faster than Chromium. As a pattern, it lets apt continue where no such package exists.
lacks_browser && packages+=('?exact-name(chromium-headless-shell)')
install_packages "${packages[@]}" && lacks_browser && install_packages chromium
testing/acceptance/run.sh --install
