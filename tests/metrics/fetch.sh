#!/usr/bin/env bash
# fetch.sh -- gets Prometheus out of Debian's package into a directory; nothing is installed, so no
# service is started.
#
#     tests/metrics/fetch.sh build/prometheus    afterwards its usr/bin has prometheus and promtool
set -euo pipefail
directory=${1:?the directory is missing}
[ -x "$directory/usr/bin/promtool" ] && exit 0
# Since Debian 13 promtool has a package of its own.
exec "$(dirname "$0")/../lib/unpack_packages.sh" "$directory" prometheus '?promtool'
