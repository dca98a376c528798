#!/usr/bin/env bash
# Runs a command beside a PostgreSQL server of its own, which is gone afterwards. Tests that see its address in
# SYNOD_POSTGRES keep the explorer's index there, each in a database of its own.
#
#   testing/acceptance/postgres.sh cargo test-crate synod-explorer --test explorer
#   testing/acceptance/postgres.sh --check     only checks that a server is installed
#   testing/acceptance/postgres.sh --programs  prints the directory of its programs
set -euo pipefail

# Prints the directories in which the server's programs may be. Debian keeps them off the PATH.
candidates() {
    ! command -v initdb >/dev/null || dirname "$(command -v initdb)"
    ! command -v pg_config >/dev/null || pg_config --bindir 2>/dev/null || true
    printf '%s\n' /usr/lib/postgresql/*/bin | sort -rV
}
while read -r programs; do
    [ ! -x "$programs/initdb" ] || [ ! -x "$programs/pg_ctl" ] || break
done <<<"$(candidates)"
if [ -z "$programs" ]; then
    echo "no PostgreSQL server found; install it, or put its initdb on the PATH" >&2
    exit 1
fi
[ "${1:-}" != --check ] || exit 0
[ "${1:-}" != --programs ] || exec dirname "$(readlink -f "$programs/initdb")"

folder=$(mktemp -d)
# The server does not run as root.
as=()
if [ "$(id -u)" -eq 0 ]; then
    user=$(id -un postgres 2>/dev/null || echo nobody)
    as=(runuser -u "$user" --)
    chown "$user" "$folder"
fi
server() { (cd "$folder" && "${as[@]}" "$programs/$1" --pgdata "$folder/data" "${@:2}" >>"$folder/log" 2>&1); }
started=
end() {
    [ -n "$started" ] || { echo "PostgreSQL in $programs did not start:" && cat "$folder/log"; } >&2 || true
    server pg_ctl --mode immediate stop || true
    # One by one, the files of 300 databases take minutes on a disk that discards what is freed.
    printf '%s\0' "$folder"/data/base/* | xargs -0 -P 16 -n 2 rm -rf
    rm -rf "$folder"
}
trap end EXIT

server initdb --username synod --auth trust --no-sync
# The server offers TLS with a self-signed certificate, whose path is in SYNOD_POSTGRES_CERTIFICATE.
(cd "$folder/data" && "${as[@]}" openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=synod \
    -addext subjectAltName=IP:127.0.0.1,DNS:db.invalid -keyout server.key -out server.crt 2>>"$folder/log")
port=$(python3 -c 'import socket; s = socket.socket(); s.bind(("127.0.0.1", 0)); print(s.getsockname()[1])')
options="-c listen_addresses=127.0.0.1 -c port=$port -c unix_socket_directories=$folder -c fsync=off -c max_connections=400 -c ssl=on"
server pg_ctl --wait --options "$options" start
started=yes
SYNOD_POSTGRES_CERTIFICATE="$folder/data/server.crt" SYNOD_POSTGRES="postgres://synod@127.0.0.1:$port" "$@"
