#!/bin/sh
# build.sh -- builds a node and the unit tests of scripts and search for arm64, with a cross compiler.
#
#     tests/arm64/build.sh build/arm64        from the root
set -eu
build=${1:?the directory is missing}
tests/arm64/fetch.sh "$build/root"
root=$(cd "$build/root" && pwd)
triple=aarch64-linux-gnu
CPPFLAGS="-isystem $root/usr/include -isystem $root/usr/include/$triple" MAKEFLAGS='' \
    make --no-print-directory -s -j"${JOBS:-$(nproc)}" MODE=release BUILD="$build" \
    CC="$triple-gcc -B$root/usr/lib/$triple" OBJCOPY=$triple-objcopy FLAGS_release=-O1 LTO=0 \
    "$build/quorum" "$build/unit-script" "$build/unit-search"
