#!/usr/bin/env bash
# unpack_packages.sh -- unpacks Debian packages into a directory. Nothing is installed, so no service
# is started.
#
#     tests/lib/unpack_packages.sh DIRECTORY PACKAGE...
#
# A name that begins with '?' is skipped if this Debian release has no such package.
set -euo pipefail
directory=${1:?the directory is missing}
shift
mkdir -p "$directory"
cd "$directory"
download() {
    local package packages=()
    for package; do
        if [[ $package != \?* ]] || [ -n "$(apt-cache search --names-only "^${package#\?}\$")" ]; then
            packages+=("${package#\?}")
        fi
    done
    apt-get -q -o APT::Sandbox::User=root download "${packages[@]}"
}
# The package lists of a fresh machine are empty.
if ! download "$@" >log 2>&1 && ! { apt-get -q update && download "$@"; } >log 2>&1; then
    echo "cannot get the package $1; see $directory/log" >&2
    exit 1
fi
for package in ./*.deb; do dpkg-deb --extract "$package" .; done
rm ./*.deb
