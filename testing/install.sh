#!/usr/bin/env bash
# Installs what the tests need and this machine lacks; with --cluster, what the sweep `kubernetes` adds;
# with --firefox, what the sweep `firefox` adds.
# System packages come from apt-get, after a confirmation on a terminal. Without apt-get, or with SYNOD_NO_PACKAGES=1, they are only listed.
# A failure here is not fatal: the tests report what is missing.
set -uo pipefail
cd "$(dirname "$0")/.."

as_root=(env DEBIAN_FRONTEND=noninteractive)
[ "$(id -u)" -eq 0 ] || as_root=(sudo "${as_root[@]}")
# The packages whose services may still be enabled. An interrupted run leaves it for the next.
unfinished=${CARGO_TARGET_DIR:-target}/new-packages

lacks() { ! command -v "$@" >/dev/null; }
lacks_browser() { lacks chromium-headless-shell chromium; }

# Debian enables and starts the services of a new package. The tests start servers of their own.
disable_new_services() {
    [ -s "$unfinished" ] || return 0
    local file name now=()
    [ ! -d /run/systemd/system ] || now=(--now)
    for file in $(dpkg-query --listfiles $(sort -u "$unfinished") 2>/dev/null | grep -E '^(/etc/init\.d/[^/]+|(/usr)?/lib/systemd/system/[^/@]+\.(service|socket|timer))$'); do
        name=${file##*/}
        if [[ $file == /etc/init.d/* ]]; then
            "${as_root[@]}" invoke-rc.d --quiet "$name" stop
            "${as_root[@]}" update-rc.d "$name" disable
        elif lacks systemctl; then
            "${as_root[@]}" find /etc/systemd/system -type l -name "$name" -delete
        else
            "${as_root[@]}" systemctl --quiet disable "${now[@]}" "$name"
        fi || echo "could not disable the service $name"
    done
    # A package that is only unpacked enables its services when it is configured.
    [ -n "$(dpkg --audit 2>/dev/null)" ] || rm "$unfinished"
}
trap disable_new_services EXIT

install_packages() {
    [ $# -eq 0 ] && return
    local names reply status install=(apt-get install -y --no-install-recommends "$@")
    names=$(sed 's/?exact-name(\([^)]*\))/\1/g' <<<"$*")
    if lacks apt-get || lacks "${as_root[0]}" || [ -n "${SYNOD_NO_PACKAGES:-}" ]; then
        echo "Missing, by their Debian names: $names. Install them, or the tests that need them fail or are skipped."
        return 1
    fi
    echo "The tests need these system packages and their dependencies: $names"
    echo "apt-get installs them as root, and their services are then disabled. SYNOD_NO_PACKAGES=1 skips the installation."
    if [ -t 0 ]; then
        read -r -p "Install them? [y/N] " reply
        [[ $reply == [yY]* ]] || { echo "Not installed; the tests that need them fail or are skipped." && return 1; }
    fi
    mkdir -p "${unfinished%/*}"
    # In the simulation, an upgrade has its old version in brackets.
    "${as_root[@]}" apt-get update &&
        "${install[@]}" --simulate | sed -nE 's/^Inst ([^ ]+) \(.*/\1/p' >>"$unfinished" &&
        "${as_root[@]}" "${install[@]}"
    status=$?
    disable_new_services
    [ $status -eq 0 ] || echo "could not install $names; continuing without"
    return $status
}

# Debian lacks Helm and Kubernetes. install_tools PROGRAM PACKAGE... gets them from conda-forge, if PROGRAM is missing.
install_tools() {
    local prefix=$PWD/testing/acceptance/.tools action=create
    lacks "$1" "$prefix/bin/$1" || return 0
    if lacks micromamba || [ -n "${SYNOD_NO_PACKAGES:-}" ]; then
        echo "Missing, by their names in conda-forge: ${*:2}. Install them or micromamba, or the tests that need them are skipped."
        return
    fi
    [ ! -d "$prefix/conda-meta" ] || action=install
    micromamba $action --yes --quiet --prefix "$prefix" --channel conda-forge "${@:2}" || echo "could not install ${*:2}; continuing without"
}

if [ "${1:-}" = --cluster ]; then
    packages=()
    lacks containerd && packages+=(containerd)
    lacks runc /usr/sbin/runc && packages+=(runc)
    lacks /usr/lib/cni/bridge && packages+=(containernetworking-plugins)
    lacks nft /usr/sbin/nft && packages+=(nftables)
    lacks ip /usr/sbin/ip && packages+=(iproute2)
    install_packages "${packages[@]}"
    # This version is known to work with the containerd of Debian 12.
    install_tools kubelet kubernetes-{server,node,client}=1.34 etcd coredns
    exit
fi

if [ "${1:-}" = --firefox ]; then
    packages=()
    lacks firefox-esr && packages+=(firefox-esr)
    lacks ip /usr/sbin/ip && packages+=(iproute2)
    install_packages "${packages[@]}"
    exit
fi

# Some tests inspect the dependencies of other platforms, which no build here fetches.
cargo fetch --locked || echo "could not fetch all crates; continuing without"

packages=()
lacks cc && packages+=(build-essential)
lacks curl && packages+=(curl)
lacks c++ && packages+=(g++)
python3 -c 'import venv, ensurepip' 2>/dev/null || packages+=(python3 python3-venv)
lacks node && packages+=(nodejs npm)
testing/acceptance/postgres.sh --check 2>/dev/null || packages+=(postgresql)
lacks pgbouncer /usr/sbin/pgbouncer && packages+=(pgbouncer)
lacks java && packages+=(default-jre-headless)
lacks xz && packages+=(xz-utils)
lacks jq && packages+=(jq)
lacks rsync && packages+=(rsync)
lacks age && packages+=(age)
lacks faketime && packages+=(faketime)
lacks strace && packages+=(strace)
lacks openssl && packages+=(openssl)
# As a pattern, like the browser below: not every distribution has it.
lacks electrum && packages+=('?exact-name(electrum)')
# Until they are disabled, these listen on all interfaces or change the firewall, which a developer may not want.
if [ -n "${CI:-}" ]; then
    lacks dockerd && packages+=(docker.io docker-compose iproute2)
    lacks promtool && packages+=(prometheus)
    lacks nginx /usr/sbin/nginx && packages+=(nginx)
fi
# The headless shell is faster than Chromium. As a pattern, it lets apt continue where no such package exists.
lacks_browser && packages+=('?exact-name(chromium-headless-shell)')
install_packages "${packages[@]}" && lacks_browser && install_packages chromium
install_tools helm kubernetes-helm
testing/acceptance/run.sh --install
