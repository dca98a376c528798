#!/usr/bin/env bash
# Installs what the tests need and this machine lacks; with --quick, only what the Rust tests need.
# A failure here is not fatal: the tests report what is missing.
set -uo pipefail
cd "$(dirname "$0")/.."

lacks() { ! command -v "$@" >/dev/null; }
lacks_browser() { ! lacks node && lacks chromium-headless-shell chromium; }

install_packages() {
    [ $# -eq 0 ] && return
    local as_root=(env DEBIAN_FRONTEND=noninteractive)
    [ "$(id -u)" -eq 0 ] || as_root=(sudo "${as_root[@]}")
    "${as_root[@]}" apt-get update && "${as_root[@]}" apt-get install -y --no-install-recommends "$@" ||
        echo "could not install $*; continuing without"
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
[ -d /usr/lib/postgresql ] || packages+=(postgresql)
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
install_packages "${packages[@]}"
lacks_browser && install_packages chromium
testing/acceptance/run.sh --install
