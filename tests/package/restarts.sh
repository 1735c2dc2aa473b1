#!/usr/bin/env bash
# restarts.sh -- how the package's postinst restarts nodes on an upgrade, with a mock of systemd.
# run.sh upgrades real nodes under the real systemd.
set -uo pipefail
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/lib/shell.sh
. tests/lib/shell.sh

root=$(mktemp -d) || exit 1
trap 'rm -rf "$root"' EXIT
mkdir -p "$root/run/systemd/system"

# The mocks are functions. A unit has a file with its state, and one with the outcome of a restart.
{
    cat <<'END'
getent() { :; }
systemctl() {
    for last; do :; done
    case $* in
    *is-active*) [ "$(cat "$last")" != down ] ;;
    show*) [ "$(cat "$last")" = ready ] && echo 'ready: leader' || echo 'not ready: leader' ;;
    list-units*) printf '%s loaded\n' quorum@*.service ;;
    esac
}
restart() {
    printf '%s ' "${1%.service}" >>events
    cp "$1.next" "$1"
    [ "$(cat "$1")" != down ]
}
try_restart() { [ ! -e "$1" ] || printf 'archiver ' >>events; }
sleep() {
    for slow in $(grep -lx slow ./*.service); do
        printf 'waited ' >>events
        echo ready >"$slow"
    done
}
END
    sed -e "s|/run/|$root/run/|g; s|/etc/|$root/etc/|g" -e 's/deb-systemd-invoke restart/restart/' \
        -e 's/deb-systemd-invoke try-restart/try_restart/' \
        -e 's/^WAIT_SECONDS=.*/WAIT_SECONDS=3/' \
        -e 's/^#DEBHELPER#$/restart quorum.service || true/' conf/debian/postinst
} >"$root/postinst"

nodes() { # for quorum, quorum@b and quorum@c: STATE:STATE-AFTER-A-RESTART
    local unit
    rm -f "$root/run/quorum-server.restarting"
    for unit in quorum quorum@b quorum@c; do
        echo "${1%:*}" >"$root/$unit.service"
        echo "${1#*:}" >"$root/$unit.service.next"
        shift
    done
}

upgrade() { # prints the restarts and the exit status
    : >"$root/events"
    (cd "$root" && sh postinst configure 0.3.0 >output 2>&1)
    local status=$?
    echo "$(cat "$root/events")$status"
}

nodes ready:slow ready:slow ready:slow
check 'each node is ready before the next restarts' \
    prints 'quorum waited quorum@b waited quorum@c waited 0' upgrade
check 'no marker is left' test ! -e "$root/run/quorum-server.restarting"

nodes down:down running:running ready:ready
check 'nodes that were not ready are not awaited' prints 'quorum quorum@b quorum@c 0' upgrade
nodes ready:ready down:down ready:ready
check 'a node that was down may stay down' prints 'quorum quorum@b quorum@c 0' upgrade

nodes ready:down ready:ready ready:ready
check 'a failure of quorum.service stops the upgrade' prints 'quorum 1' upgrade
nodes ready:ready running:down ready:ready
check 'a running node that does not start stops it' prints 'quorum quorum@b 1' upgrade
nodes ready:ready ready:running ready:ready
check 'a node that does not become ready stops it' prints 'quorum quorum@b 1' upgrade
check 'the error names the node' has 'quorum@b.service is not ready' cat "$root/output"
check 'a second run restarts no healthy node' prints 'quorum@b 1' upgrade
echo slow >"$root/quorum@b.service.next"
check 'it continues once the node works' prints 'quorum@b waited quorum quorum@c 0' upgrade

touch "$root/quorum-archive.service"
nodes ready:ready ready:ready ready:ready
check 'the archiver restarts after the nodes' prints 'quorum quorum@b quorum@c archiver 0' upgrade
checks_end
