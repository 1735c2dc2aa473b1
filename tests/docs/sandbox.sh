#!/usr/bin/env bash
# sandbox.sh -- gives the examples of one page a machine of their own, with a local cluster.
#
#     unshare --net --pid --fork --mount-proc tests/docs/sandbox.sh BUILD SCRATCH
#
# Runs SCRATCH/steps.sh, which examples.py has written, in SCRATCH/home.
set -eo pipefail
if [ $$ != 1 ] || [ ! -d "$2" ]; then
    echo "sandbox.sh mounts over /etc and /var, so it runs only under unshare. Use examples.py" >&2
    exit 2
fi
_scratch=$2
REPO=$(cd "$(dirname "$0")/../.." && pwd)
export REPO

ip link set lo up
for _i in 1 2 3 4 5 6 7 8 9; do ip address add "10.0.0.$_i/32" dev lo; done
# A copy of /etc, so that a page can write /etc/quorum. Another user's copy lacks the secret files.
cp -a /etc "$_scratch/etc" 2>/dev/null || true
rm -rf "$_scratch/etc/quorum"
mkdir -p "$_scratch"/{etc/quorum,home/bin,wrappers}
mount --bind "$_scratch/etc" /etc
for _directory in /var/lib /var/log /var/backups; do mount -t tmpfs tmpfs "$_directory"; done
cd "$_scratch/home"
ln -s "$1/quorum" "$1/quorumctl" bin/

# Errors fail a step, unless the page shows them. redis-cli prints as on a terminal, except into
# a pipe or a variable.
cat >"$_scratch/wrappers/redis-cli" <<END
#!/bin/bash
[ /dev/stdout -ef "\$STEP_OUTPUT" ] && set -- --no-raw "\$@"
[ -n "\$STEP_SHOWS_OUTPUT" ] || set -- -e "\$@"
exec $(command -v redis-cli) "\$@"
END
cat >"$_scratch/wrappers/curl" <<END
#!/bin/bash
[ -n "\$STEP_SHOWS_OUTPUT" ] || set -- --fail "\$@"
exec $(command -v curl) --no-progress-meter "\$@"
END
chmod +x "$_scratch"/wrappers/*
export HOME=$PWD PATH=$_scratch/wrappers:$PWD/bin:$PATH

# ---- For hidden steps ----

wait_until() { # command...
    local end=$((SECONDS + 60))
    until "$@" >/dev/null 2>&1; do
        [ "$SECONDS" -lt "$end" ] || { "$@"; return; }
        sleep 0.05
    done
}

_nodes=()
_launch() { # number, flags...
    (cd "$_scratch/home" && exec quorum "--id=node-$1" "${@:2}") >>"$_scratch/node-$1.log" 2>&1 &
    _nodes[$1]=$!
}

start_node() { # number, flags...
    _launch "$@"
    wait_until curl --fail "http://localhost:800$1/livez"
}

stop_node() { # number
    kill "${_nodes[$1]}" 2>/dev/null || true
    wait "${_nodes[$1]}" || true
    unset "_nodes[$1]"
}

stop_cluster() {
    local number
    for number in "${!_nodes[@]}"; do stop_node "$number"; done
}

for _i in 1 2 3; do _launch "$_i"; done
for _i in 6379 6380 6381; do wait_until redis-cli -p "$_i" EVAL 'return 1' 0; done
for _i in 8001 8002 8003; do wait_until curl "http://localhost:$_i/readyz"; done
# shellcheck disable=SC1091
. "$_scratch/steps.sh"
