#!/bin/sh
# fetch.sh -- unpacks Debian's arm64 libraries that a node needs, without installing them.
#
#     tests/arm64/fetch.sh build/arm64/root
#
# apt keeps its lists in that directory, so the machine gets no second architecture.
set -eu
mkdir -p "${1:?the directory is missing}"
root=$(cd "$1" && pwd)
# The C library comes with the cross compiler. Of the others the static archives are linked.
set -- libevent-dev liburing-dev libsqlite3-dev libjansson-dev liblua5.1-0-dev lua-cjson-dev \
    lua-bitop-dev libssl-dev libxxhash-dev libcunit1-dev libstemmer-dev
[ "$(cat "$root/complete" 2>/dev/null)" != "$*" ] || exit 0

mkdir -p "$root/apt/lists/partial" "$root/apt/archives/partial"
: >"$root/apt/status"
apt() {
    apt-get -qq -o APT::Architecture=arm64 -o APT::Architectures=arm64 -o APT::Sandbox::User="$(id -un)" \
        -o Dir::State="$root/apt" -o Dir::State::status="$root/apt/status" -o Dir::Cache="$root/apt" \
        -o Acquire::Languages=none "$@"
}
apt update
cd "$root/apt/archives"
apt download "$@"
for package in ./*.deb; do dpkg-deb -x "$package" "$root"; done
find "$root/usr/lib" -name '*.so' -delete
rm -rf "$root/apt"
echo "$*" >"$root/complete"
