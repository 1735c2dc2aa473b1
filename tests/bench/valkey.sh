#!/usr/bin/env bash
# valkey.sh -- unpacks Valkey and its libraries from a newer Debian suite, and prints a program that runs it.
#
#     tests/bench/valkey.sh DIRECTORY [SUITE]
#
# The suite is sid by default, and comes from this machine's own package source. Nothing is installed.
# Delete the directory to get a newer version.
set -euo pipefail
# shellcheck source=tests/lib/debian_image.sh
. "$(dirname "$0")/../lib/debian_image.sh"
home=$(realpath -m "${1:?the directory is missing}")
suite=${2:-sid}

private_apt() {
    apt-get -qq -o Dir::State="$home/apt" -o Dir::State::status=/dev/null -o Dir::Cache="$home/apt" \
        -o Dir::Etc::SourceList="$home/apt/sources.list" -o Dir::Etc::SourceParts=- -o Debug::NoLocking=1 "$@"
}

unpack() {
    mkdir -p "$home"/apt/{lists,archives}/partial
    echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $(debian_mirror) $suite main" >"$home/apt/sources.list"
    private_apt update
    private_apt install --download-only --no-install-recommends valkey-server
    for package in "$home"/apt/archives/*.deb; do
        dpkg-deb --extract "$package" "$home/root"
    done
    rm -rf "$home/apt"
    # The suite's own loader needs no chroot, and keeps the process ID for the measurements.
    local loader=("$home"/root/usr/lib/*/ld-linux-*.so.*)
    printf '#!/usr/bin/env bash\nexec %q --library-path %q %q "$@"\n' \
        "${loader[0]}" "${loader[0]%/*}" "$home/root/usr/bin/valkey-server" >"$home/valkey-server"
    chmod +x "$home/valkey-server"
}

if [ ! -x "$home/valkey-server" ]; then
    trap 'echo "valkey.sh: cannot get Valkey from Debian $suite. Set BASELINE to a server program, such as redis-server" >&2' EXIT
    unpack >&2
    trap - EXIT
fi
echo "$home/valkey-server"
