#!/usr/bin/env bash
# fetch.sh -- gets Redis's own test suite out of Debian's source package into a directory.
#
#     redis-tests/suite/fetch.sh build/redis-suite      afterwards build/redis-suite/redis/runtest is there
#
# The version is that of the redis-server 7.0 that is installed, or Debian 12's: suites of other
# versions expect other behaviour.
set -euo pipefail
# shellcheck source=redis-tests/debian_12.sh
. "$(dirname "$0")/../debian_12.sh"
directory=${1:?the directory is missing}
mkdir -p "$directory"
directory=$(cd "$directory" && pwd)
exec 9>"$directory/lock" # several runs of the suite may start at once
flock 9
[ -x "$directory/redis/runtest" ] && exit 0

work=$directory/fetch
rm -rf "$work"
mkdir -p "$work/package"
version=$(dpkg-query -W -f '${source:Version}' redis-server 2>/dev/null) || version=''
case $version in *:7.0.*) source=redis=$version ;; *) source=redis ;; esac
{ debian_12_lists "$work" deb-src &&
    (cd "$work/package" && apt-get "${apt_options[@]}" --download-only source "$source"); } >"$work/log" 2>&1 || {
    echo "cannot get the source package $source; see $work/log" >&2
    exit 1
}
rm -rf "$directory/redis"
dpkg-source --no-check -x "$work"/package/*.dsc "$directory/redis" >>"$work/log" 2>&1 || {
    echo "cannot unpack the source package $source; see $work/log" >&2
    exit 1
}
rm -rf "$work"
