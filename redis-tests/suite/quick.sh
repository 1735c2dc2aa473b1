#!/usr/bin/env bash
# quick.sh -- what CI runs of Redis's suite: exceptions.txt is checked, and small units run.
#
#     redis-tests/suite/quick.sh build/release build/redis-suite      the build, and the suite's place
#
# The suite is fetched as fetch.sh does it. Where that is not possible its units count as skipped.
set -uo pipefail
cd "$(dirname "$0")/../.." || exit 1
if deps/install.sh suite && redis-tests/suite/fetch.sh "$2" &&
    path=$(redis-tests/reference.sh "$2/../redis-reference"); then
    PATH=$path
    exec redis-tests/suite/suite.py "$1" "$2" --quick --targets follower
fi
echo "skipped: Redis's suite could not be fetched"
line=$(redis-tests/suite/suite.py --check | tee /dev/stderr | tail -n 1)
echo "$line, 1 skipped"
[[ $line == *' 0 failed' ]]
