#!/usr/bin/env bash
# run.sh -- an arm64 node, run by qemu, keeps the same state as amd64 nodes; 'make test-arm64'.
#
#     tests/arm64/run.sh build/release build/arm64     the directories of the amd64 and arm64 programs
#
# The unit tests of scripts have recorded step counts and results, which must hold on arm64 too. Then
# a mixed cluster gets the random commands and scripts of side-by-side: COUNT on each connection, from
# SEED on. It also gets random commands for JSON and the sketches (redis-tests/module_types.py).
set -uo pipefail
cd "$(dirname "$0")/../.." || exit 1
native=${1:?the directory with quorum is missing}
foreign=${2:?the directory for arm64 is missing}
# shellcheck source=tests/lib/shell.sh
. tests/lib/shell.sh

[ "$(uname -m)" = x86_64 ] || skip 'this machine is not amd64'
tests/arm64/build.sh "$foreign" || give_up 'the programs for arm64 cannot be built'
foreign=$(cd "$foreign" && pwd)
export QEMU_LD_PREFIX=/usr/aarch64-linux-gnu

echo '== Unit tests of scripts on arm64'
counted 900 qemu-aarch64 "$foreign/unit-script"

echo '== Unit tests of the NEON distance kernels'
counted 300 qemu-aarch64 "$foreign/unit-search" vector_kernel vector_element

echo '== Two amd64 nodes and one arm64 node'
printf '#!/bin/sh\nexec qemu-aarch64 "%s" "$@"\n' "$foreign/quorum" >"$foreign/emulated-quorum"
chmod +x "$foreign/emulated-quorum"
THIRD_QUORUM=$foreign/emulated-quorum COUNT=${COUNT:-5000} \
    counted 3600 redis-tests/run.sh "$native" side-by-side
checks_end
