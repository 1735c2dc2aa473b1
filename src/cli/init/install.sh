#!/bin/sh
# install.sh -- installs this folder of 'quorumctl init' on its machine, and starts its services.
#
#     sudo ./install.sh                       run it again after each change; it restarts no node
#     sudo ./install.sh --restore [OPTION...]  first restores the archive; options of quorumctl restore
#
# The files go to /etc/quorum-deployment. The service quorum@N runs the node of shard N, with your
# own options in /etc/quorum/N.conf and its data in /var/lib/quorum/N.
#
# machine.env sets REVISION, HOST, ID, SHARDS (those on this machine), SHARDS_COUNT (of the cluster), MEMORY
# (bytes for all nodes; 0: by the machine's), ARCHIVES (whether the archiver runs here) and
# RESTORED_SHARDS (those that begin on this machine after a restore).
# shellcheck disable=SC1091,SC2153 # the variables of machine.env and archive.env
set -eu

source=$(cd "$(dirname "$0")" && pwd -P)
target=/etc/quorum-deployment
units=/etc/systemd/system
. "$source/machine.env"

fail() {
    echo "install.sh: $*" >&2
    exit 1
}

check_machine() {
    [ "$(id -u)" = 0 ] || fail 'run it as root, with sudo'
    [ -d /run/systemd/system ] || fail 'systemd does not run here; see docs/install.md for other ways to run a node'
    for settings in /etc/quorum /usr/local/etc/quorum ''; do
        [ ! -d "$settings" ] || break
    done
    if [ -z "$settings" ] || ! quorumctl=$(command -v quorumctl) || ! getent passwd quorum >/dev/null; then
        fail 'Quorum is not installed; install the package quorum-server first (docs/install.md)'
    fi
    if [ -e $target/machine.env ] && ! grep -qxF "HOST=$HOST" $target/machine.env; then
        fail "this folder is for $HOST, but this machine is $(sed -n 's/^HOST=//p' $target/machine.env); copy the right folder"
    fi
    if [ -e $target/ca.crt ] && ! cmp -s "$source/ca.crt" $target/ca.crt; then
        fail "this machine belongs to another deployment. To give that up, stop its services, and move away $target and its data in /var/lib/quorum"
    fi
    installed=$(sed -n 's/^REVISION=//p' $target/machine.env 2>/dev/null || true)
    if [ "$REVISION" -lt "${installed:-0}" ]; then
        fail "this folder is older than the installed one, and could bring back old passwords. Use the newest; if that is lost, delete $target/machine.env first"
    fi
    for shard in $SHARDS; do
        if [ -e "$settings/$shard.conf" ] && ! grep -qF "include $target/$shard.conf" "$settings/$shard.conf"; then
            fail "$settings/$shard.conf describes another node; stop it, and move that file and its data away"
        fi
    done
    case $HOST in
    *[!0-9.]*) ;;
    *) hostname -I | grep -qwF "$HOST" || echo "install.sh: warning: this folder is for $HOST, which is no address of this machine" >&2 ;;
    esac
}

# A running node reloads its certificate, and must not see half of it.
copy_files() {
    install -d -m 750 -g quorum $target
    for file in "$source"/*; do
        mode=640
        [ "$file" != "$source/install.sh" ] || mode=750
        install -m $mode -g quorum "$file" $target/.new
        mv -f $target/.new "$target/${file##*/}"
    done
    for shard in $SHARDS; do
        [ -e "$settings/$shard.conf" ] ||
            printf '%s\n' "include $target/$shard.conf" '# Your own options go here.' |
            install -m 640 -o quorum -g quorum /dev/stdin "$settings/$shard.conf"
    done
    install -d -m 700 -o quorum -g quorum /var/lib/quorum
}

write_unit() { # service; its lines on standard input
    mkdir -p "$units/$1.service.d"
    { echo '[Service]' && cat; } >"$units/$1.service.d/deployment.conf"
}

# Without a limit, each node would count on all of the machine's memory.
limit_memory() {
    total=$MEMORY
    [ "$total" != 0 ] || total=$(($(awk '/^MemTotal:/ { print $2 }' /proc/meminfo) * 1024 * 9 / 10))
    share=$((total / $(echo "$SHARDS" | wc -w)))
    for shard in $SHARDS; do
        former=$(sed -n 's/^MemoryMax=//p' "$units/quorum@$shard.service.d/deployment.conf" 2>/dev/null || true)
        process=$(systemctl show --property=MainPID --value "quorum@$shard")
        used=$(awk '/^RssAnon:/ { print $2 }' "/proc/$process/status" 2>/dev/null || true)
        if [ $share -lt "${former:-0}" ] && [ $((${used:-0} * 1024 * 2)) -gt $share ]; then
            echo "install.sh: quorum@$shard uses too much memory for its new share, and keeps its limit. Run $target/install.sh again after the rebalance" >&2
        else
            echo "MemoryMax=$share" | write_unit "quorum@$shard"
        fi
    done
}

prepare_archiver() {
    . $target/archive.env
    case $ARCHIVE in
    /*)
        [ -d "$ARCHIVE" ] || install -d -m 700 -o quorum -g quorum "$ARCHIVE"
        runuser -u quorum -- test -w "$ARCHIVE" || fail "the user quorum cannot write the archive; run: chown quorum: $ARCHIVE"
        ;;
    esac
    {
        echo "EnvironmentFile=$target/archive.env"
        echo 'ExecStart='
        echo "ExecStart=$quorumctl backup --follow --to \${ARCHIVE} --encryption-key $target/archive.key \$OPTIONS"
        case $ARCHIVE in /*) echo "ReadWritePaths=$ARCHIVE" ;; esac
    } | write_unit quorum-archive
}

# No shard gets its name before all are restored, so a failed restore can be run again.
restore() { # options...
    [ -e $target/archive.env ] || fail 'this deployment has no archive; see docs/recovery.md for backup files'
    for shard in $SHARDS; do
        if systemctl --quiet is-active "quorum@$shard" || [ -n "$(ls -A "/var/lib/quorum/$shard" 2>/dev/null)" ]; then
            fail "/var/lib/quorum/$shard is in use or has data. On all machines, first run: systemctl stop quorum-archive 'quorum@*'; mv -T /var/lib/quorum /var/lib/quorum.$(date +%s)"
        fi
    done
    case $HOST in *:*) host="[$HOST]" ;; *) host=$HOST ;; esac
    for shard in $RESTORED_SHARDS; do
        draft=/var/lib/quorum/$shard.restoring
        [ ! -e "$draft/raft.db" ] || rm -r "$draft"
        place=--shard=$shard/$SHARDS_COUNT
        [ "$SHARDS_COUNT" != 1 ] || place=
        # Its advice on starting a node does not apply here.
        output=$(set -a && . $target/archive.env && cd / && runuser -u quorum -- "$quorumctl" restore "$ARCHIVE" "$draft" \
            --id "$ID" --raft "$host:$((9001 + shard))" --redis "$host:$((6379 + shard))" \
            --encryption-key $target/archive.key ${place:+"$place"} "$@") || fail 'nothing was restored'
        echo "$output" | sed '/^$/,$d; s/ of the new cluster .*/./'
    done
    for shard in $RESTORED_SHARDS; do
        mv -T "/var/lib/quorum/$shard.restoring" "/var/lib/quorum/$shard"
    done
}

start_services() {
    systemctl daemon-reload
    # The package's single node uses the ports of shard 0. Its data stays where it is.
    systemctl --quiet disable --now quorum
    for shard in $SHARDS; do
        output=$(cd / && runuser -u quorum -- "${quorumctl%ctl}" --check-config "$settings/$shard.conf" 2>&1) || fail "$output"
        systemctl --quiet enable "quorum@$shard"
        systemctl reload-or-restart "quorum@$shard" || fail "see journalctl -u quorum@$shard"
    done
    if [ "$ARCHIVES" = yes ]; then
        systemctl --quiet enable quorum-archive
        systemctl restart quorum-archive
    fi
}

[ $# = 0 ] || [ "$1" = --restore ] || fail 'the only option is --restore, followed by options of quorumctl restore'
check_machine
copy_files
limit_memory
[ "$ARCHIVES" = no ] || prepare_archiver
[ $# = 0 ] || { shift && restore "$@"; }
start_services
echo "$HOST runs its nodes. 'sudo quorumctl status' shows the cluster."
