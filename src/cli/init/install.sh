#!/bin/sh
# install.sh -- installs this folder of 'quorumctl init' on its machine, and starts its services.
#
#     sudo ./install.sh                       run it again after each change; it restarts no node
#     sudo ./install.sh --set-aside           stops the services and moves their data aside, before a restore
#     sudo ./install.sh --set-aside SHARD...  stops only these shards, such as 1 2, and moves their data aside
#     sudo ./install.sh --restore [OPTION...]  first restores the archive; options of quorumctl restore
#     sudo ./retire-shard.sh NUMBER           stops the node of a removed shard, and moves its files aside
#
# retire-shard.sh is a copy of this script. It needs no folder, because its machine may have left the deployment.
#
# The files go to /etc/quorum-deployment. The service quorum@N runs the node of shard N, with your
# own options in /etc/quorum/N.conf and its data in /var/lib/quorum/N. If that would replace
# another node that has data, the script changes nothing, and prints how to move the data.
#
# machine.env sets REVISION, HOST, ID, SHARDS (those on this machine), SHARDS_COUNT (of the cluster), MEMORY
# (bytes for all nodes; 0: by the machine's), ARCHIVES (whether the archiver runs here), REMOVED_SHARDS
# and RESTORED_SHARDS (those that begin on this machine after a restore).
# shellcheck disable=SC1091,SC2153 # the variables of machine.env and archive.env
set -eu

source=$(cd "$(dirname "$0")" && pwd -P)
target=/etc/quorum-deployment
units=/etc/systemd/system

fail() {
    echo "${0##*/}: $*" >&2
    exit 1
}

# A node can change its configuration, so root must not write to the directories that it names.
as_node() {
    runuser -u quorum -- "$@"
}

# A reload of systemd is slow, so the callers do only one, at their end.
disable() { # service
    systemctl --quiet --no-reload disable --now "$1"
}

# ---- Nodes that the installation would replace ----

# A deleted file of an installed shard is written again.
is_deployed() { # configuration file
    grep -qs "^[^#]*include $target/${1##*/}" "$1" || { [ ! -e "$1" ] && [ -e "$target/${1##*/}" ]; }
}

read_options() { # configuration file
    options=$(env -i "${quorumctl%ctl}" --print-config "$1" 2>&1)
}

# Undoes the quoting of --print-config.
option() { # pattern of names
    env printf '%b\n' "$(printf '%s\n' "$options" | sed -En "s/^($1) //p" | sed 's/^"\(.*\)"$/\1/')"
}

data_of() { # shard
    if read_options "$settings/$1.conf"; then (cd / && realpath -m "$(option data)"); else echo "/var/lib/quorum/$1"; fi
}

quote() {
    env printf %q "$1"
}

# The file "applying" holds no data. It is mapped into memory, so even reading it can change its mtime.
node_files() { # data directory, action of find...
    (cd "$1" && shift && find -L . -maxdepth 1 -type f ! -name reserve ! -name applying ! -name 'snapshot.copy*' "$@")
}

# Only a replay of the log shows whether keys remain, so this starts a copy of the node without a
# network. That needs no password, and leaves the node alone. Any doubt counts as data, as do files
# of over 256 MB, and other members, without which the copy never becomes ready.
is_empty() ( # data directory, configured ID of its node
    [ -e "$1/raft.db" ] || [ -e "$1/state.db" ] || exit 0
    node_files "$1" -printf '%s\n' | awk '{ sum += $1 } END { exit (sum > 256e6) }' || exit
    copy=$(mktemp -d /tmp/quorum-install.XXXXXX) || exit
    node=
    trap '[ -z "$node" ] || { kill -KILL $node && wait $node; } 2>/dev/null || true; rm -rf "$copy"' EXIT
    trap 'exit 1' HUP INT TERM
    for try in $(seq 10); do
        before=$(node_files "$1" -printf '%p %s %T@\n')
        node_files "$1" -exec cp -t "$copy" {} + && [ "$before" = "$(node_files "$1" -printf '%p %s %T@\n')" ] && break
        [ "$try" != 10 ] && rm -f "$copy"/* && sleep 0.3 || exit
    done
    # The log has no ID if the node was killed while creating it. A damaged copy does not start.
    name=$("$quorumctl" verify "$copy" 2>/dev/null | sed -n 's/^raft.db: node \([^,]*\),.*/\1/p')
    chown -R quorum: "$copy" || exit
    unshare --net setpriv --reuid quorum --regid quorum --clear-groups env -i "${quorumctl%ctl}" --id "${name:-$2}" \
        --data "$copy" --peers '' --bind 0.0.0.0 --unixsocket "$copy/socket" --disk-reserve 0 >/dev/null 2>&1 &
    node=$!
    for try in $(seq 100); do
        env -i "$quorumctl" ping --ready -s "$copy/socket" >/dev/null 2>&1 && break
        [ "$try" != 100 ] && kill -0 $node 2>/dev/null && sleep 0.2 || exit
    done
    # Further lines report search indexes. They are printed, as are errors.
    ! { env -i "$quorumctl" export - -s "$copy/socket" 2>&1 >/dev/null || echo 'The export has failed.'; } |
        grep -v ', 0 keys, 0 function libraries' >&2
)

# The files move into a subdirectory, because their directory may be a mount point, or hold shards.
refuse_service() { # service, configuration file, data directory
    port=$(option 'redis|tls-port' | grep -vxm1 0) && address="-p $port" || address="-s $(quote "$(option unixsocket)")"
    kept=$(quote "$3/replaced-$(date +%s)")
    [ "$1" = quorum ] && retire= || retire=" && mv $(quote "$2") $kept"
    fail "the service $1 has data in $3, or cannot be shown to be empty. An empty node would replace it, so nothing was changed.
To move its keys, functions and indexes, stop its clients, and run this as root:

    mkdir -p $kept && systemctl start $1 &&
    for try in \$(seq 120); do quorumctl ping --ready $address && break; sleep 1; done &&
    quorumctl export $kept/keys.rdb $address &&
    systemctl disable --now $1$retire &&
    find $(quote "$3/") -maxdepth 1 ! -type d -exec mv -t $kept {} + &&
    $(quote "$source/install.sh")

When all machines are installed, run:

    quorumctl rebalance --wait-for-shards $SHARDS_COUNT && quorumctl import $kept/keys.rdb

If the node does not start, 'journalctl -u $1' names the cause. If the node needs a password, export REDISCLI_AUTH for the first step.
If you do not need the data, leave out the lines with quorumctl. See docs/install.md."
}

# Prints the data directories that no file need name: those of the service quorum if it is replaced,
# and those of running nodes on the new ports.
find_other_directories() {
    {
        systemctl show --property=MainPID --value quorum
        for port in $new_ports; do
            cat /proc/net/tcp* | awk -v port="$(printf ':%04X$' "$port")" '$2 ~ port && $4 == "0A" { print $10 }'
        done | xargs -I{} find /proc/[0-9]*/fd -lname 'socket:?{}?' | cut -d/ -f3
    } | xargs -I{} find /proc/{}/fd -lname '*/raft.db' -printf '%l\n' | sed 's|/raft.db$||'
    if [ "$replaces_service" = yes ]; then
        echo /var/lib/quorum
        systemctl cat quorum | sed -En 's/^[^#]*(QUORUM_DATA=|--data[= ])"?([^ "]+).*/\2/p'
    fi
} 2>/dev/null

# A node is replaced if it is the service quorum, or if a new node takes its port or its file.
check_other_nodes() {
    new_ports='' new_files='' checked='' replaces_service=yes
    for shard in $SHARDS; do
        if is_deployed "$settings/$shard.conf" && [ -e "$(data_of "$shard")/raft.db" ]; then
            systemctl --quiet is-active quorum || replaces_service=no
        else
            new_ports="$new_ports $((6379 + shard)) $((8001 + shard)) $((8443 + shard)) $((9001 + shard))"
            new_ports="$new_ports $(sed -En 's/^(plain|sentinel)-port //p' "$source/$shard.conf" | xargs)"
            new_files="$new_files $shard.conf"
        fi
    done
    for file in /etc/quorum/*.conf /usr/local/etc/quorum/*.conf; do
        if [ ! -e "$file" ] || is_deployed "$file"; then continue; fi
        service=quorum@$(basename "$file" .conf)
        service=${service%@quorum}
        [ "$service" = quorum ] && is_replaced=$replaces_service || is_replaced=no
        if ! read_options "$file"; then
            # A file without a data directory may be a part that other files include.
            if [ "$is_replaced" = yes ] || { [ -n "$new_ports" ] && grep -Eqi '^\s*(data|dir)\s' "$file"; }; then
                fail "cannot tell whether the node of $file has data, so nothing was changed. Correct that file: $options"
            fi
            continue
        fi
        for used in "${file##*/}" $(option 'redis|tls-port|plain-port|sentinel-port|port|https?|health-port'); do
            case "$new_ports$new_files " in *" $used "*) is_replaced=yes ;; esac
        done
        [ "$is_replaced" = yes ] || continue
        data=$(cd / && realpath -m "$(option data)")
        is_empty "$data" "$(option id)" || refuse_service "$service" "$file" "$data"
        checked=$checked:$data
    done
    find_other_directories | sort -u | while read -r data; do
        case $checked: in *":$data:"*) continue ;; esac
        is_empty "$data" node-1 || fail "a node has data in $data, or cannot be shown to be empty. An empty node would replace it, so nothing was changed.
To move the data, run 'quorumctl export FILE' while that node runs, stop it, and move its files away. After the installation, run 'quorumctl import FILE'. See docs/install.md."
    done
}

# The package's single node uses the ports of shard 0. A client may have written since the check.
stop_single_node() {
    if systemctl --quiet is-active quorum; then
        systemctl stop quorum
        (check_other_nodes) || { systemctl start quorum && exit 1; }
    fi
    disable quorum
}

# ---- The installation ----

cluster_secret() { # folder
    grep -hs '^cluster-secret ' "$1"/*.conf | sort -u
}

# Version 0.5.0 installed no ID, and any one of its secrets may have changed since.
is_same_deployment() {
    if [ -e $target/id ]; then
        cmp -s "$source/id" $target/id
    else
        cmp -s "$source/ca.crt" $target/ca.crt || cmp -s "$source/node.key" $target/node.key ||
            [ "$(cluster_secret "$source")" = "$(cluster_secret $target)" ]
    fi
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
}

check_folder() {
    if [ -e $target/machine.env ] && ! grep -qxF "HOST=$HOST" $target/machine.env; then
        fail "this folder is for $HOST, but this machine is $(sed -n 's/^HOST=//p' $target/machine.env); copy the right folder"
    fi
    if [ -e $target/ca.crt ] && ! is_same_deployment; then
        fail "this machine belongs to another deployment. To give that up, stop its services, and move away $target and its data in /var/lib/quorum. To keep its keys, run 'quorumctl export FILE' before that, and 'quorumctl import FILE' after the installation"
    fi
    installed=$(sed -n 's/^REVISION=//p' $target/machine.env 2>/dev/null || true)
    if [ "$REVISION" -lt "${installed:-0}" ]; then
        fail "this folder is older than the installed one, and could bring back old passwords. Use the newest; if that is lost, delete $target/machine.env first"
    fi
    [ -e "$source/node.crt" ] || [ -e $target/node.crt ] || fail "this folder has no certificate; 'quorumctl init' issues one, or prints what it needs"
}

check_nodes() {
    check_other_nodes
    for shard in $SHARDS; do
        if [ -e "$settings/$shard.conf" ] && ! is_deployed "$settings/$shard.conf"; then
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
    # Clients of the Unix socket are in the group quorum, and must not read the passwords. Version 0.5.0
    # allowed that, so its installations stay open until the operator closes them.
    [ -d $target ] || find "$settings/" -maxdepth 0 -user quorum -group quorum -exec chmod go-rwx {} +
    install -d -m 750 -g quorum $target
    is_open=$(find $target/ -name profile -perm -g=r)
    for file in "$source"/*; do
        case $file in
        *.sh) owner=root mode=750 ;;
        *.crt) owner=root mode=640 ;;
        *.env) owner=root mode=600 ;; # Root executes these files.
        *) owner=quorum mode=600 ;;
        esac
        [ -z "$is_open" ] || [ $mode != 600 ] || owner=root mode=640
        install -m $mode -o $owner -g quorum "$file" $target/.new
        mv -f $target/.new "$target/${file##*/}"
    done
    for shard in $SHARDS; do
        [ -e "$settings/$shard.conf" ] ||
            printf '%s\n' "include $target/$shard.conf" '# Your own options go here.' |
            install -m 640 -o quorum -g quorum /dev/stdin "$settings/$shard.conf"
        ! mountpoint -q "/var/lib/quorum/$shard" || install -d -m 700 -o quorum -g quorum "/var/lib/quorum/$shard"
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
        as_node test -w "$ARCHIVE" || fail "the user quorum cannot write the archive; run: chown quorum: $ARCHIVE"
        ;;
    esac
    {
        echo "EnvironmentFile=$target/archive.env"
        echo 'ExecStart='
        echo "ExecStart=$quorumctl backup --follow --to \${ARCHIVE} --encryption-key $target/archive.key \$OPTIONS"
        case $ARCHIVE in /*) echo "ReadWritePaths=$ARCHIVE" ;; esac
    } | write_unit quorum-archive
}

# The running archiver's variables include those of your own files and units.
try_archive() (
    set -a && . $target/archive.env && cd /
    process=$(systemctl show --property=MainPID --value quorum-archive)
    while IFS= read -r line; do
        [ -z "$line" ] || export "${line?}"
    done <<END
$(grep -zsiE '^(AWS_|SSL_CERT_|[a-z]+_proxy)\w*=' "/proc/$process/environ" | tr -d '\n' | tr '\0' '\n')
END
    # Status 2 comes from an earlier version of quorumctl.
    output=$(as_node "$quorumctl" backup --follow --dry-run --to "$ARCHIVE" --encryption-key $target/archive.key 2>&1) ||
        [ $? = 2 ] || fail "the nodes run, but this machine ARCHIVES NOTHING: ${output#quorumctl: }
The settings for S3 are in the deployment's secrets/aws.env. After a change, run 'quorumctl init', and install the folders again."
)

# ---- Other machines ----

# Prints nothing if the node does not respond.
cluster_of() { # host, shard
    env -i "$quorumctl" status --json --profile $target/profile -h "$1" -p $((6379 + $2)) 2>/dev/null |
        sed -n 's/^  "cluster_id": "\(.*\)".*/id:\1/p'
}

# Whether the node is empty, or in the cluster of another machine that restores its shard.
follows_restore() { # shard
    first=$(sed -En 's/^(peers [^=]*=|join )([^,]*):[0-9]+(,.*)?$/\2/p' "$target/$1.conf" | tr -d '[]')
    [ "$first" != "$HOST" ] && own=$(cluster_of "$HOST" "$1") && [ -n "$own" ] &&
        { echo "$own" | grep -qx 'id:0*' || [ "$own" = "$(cluster_of "$first" "$1")" ]; }
}

# ---- Restoring ----

# A data directory may be a mount point, so it is never moved. It holds these other directories too.
find_data() { # data directory, action of find...
    [ ! -d "$1" ] || (cd "$1" && shift && find . -mindepth 1 -maxdepth 1 ! -name lost+found ! -name restoring \
        ! -name 'replaced-*' ! -name '[0-9]' ! -name '[0-9][0-9]' "$@")
}

make_directory() { # directory in a data directory
    (cd / && umask 077 && as_node mkdir -p "$1") ||
        fail "the user quorum cannot write ${1%/*}. If that is the right data directory, run: install -d -m 700 -o quorum -g quorum $(quote "${1%/*}")"
}

move_aside() { # data directory, tests of find...
    [ -n "$(find_data "$@")" ] || return 0
    kept=$1/replaced-$(date +%s.%N)
    make_directory "$kept"
    find_data "$@" -exec runuser -u quorum -- mv -t "$kept" {} +
    echo "The old data is in $kept. Delete it when you no longer need it."
}

set_shard_aside() { # shard
    [ ! -e "$settings/$1.conf" ] || read_options "$settings/$1.conf" || fail "$options"
    disable "quorum@$1"
    move_aside "$(data_of "$1")"
}

# The services are disabled, so that a reboot starts no empty cluster.
set_aside() { # shards... (default: all)
    for shard; do
        case $shard in '' | *[!0-9]*) fail "--set-aside takes the numbers of shards, such as 0, but got '$shard'" ;; esac
        case " $SHARDS " in *" $shard "*) ;; *) echo "This machine has no node of shard $shard." ;; esac
    done
    [ $# != 0 ] || disable quorum-archive
    for shard in $SHARDS; do
        case " ${*:-$shard} " in *" $shard "*) ;; *) continue ;; esac
        ! is_deployed "$settings/$shard.conf" || set_shard_aside "$shard"
    done
    # Version 0.5.0 left the files of the package's single node there.
    [ ! -e $target/machine.env ] || systemctl --quiet is-active quorum || move_aside /var/lib/quorum ! -xtype d
    systemctl daemon-reload
}

# No shard gets its files before all are restored, so a failed restore can be run again.
restore() { # options...
    [ -e $target/archive.env ] || fail 'this deployment has no archive; see docs/recovery.md for backup files'
    for shard in $SHARDS; do
        read_options "$settings/$shard.conf" || fail "$options"
        data=$(data_of "$shard")
        if systemctl --quiet is-active "quorum@$shard" || [ -n "$(find_data "$data")" ]; then
            follows_restore "$shard" || fail "$data is in use or has data, so nothing was restored here.
If this machine already has the restored data, run install.sh without options. Otherwise, first run install.sh --set-aside on each machine that has the old data, including any standby."
            echo "Nothing is restored here for shard $shard, whose running node gets its data from $first."
        fi
    done
    if "$quorumctl" restore --help | grep -qe --passwords; then
        set -- --passwords $target/passwords "$@"
    else
        echo 'install.sh: warning: this version of quorumctl restores the archived passwords; upgrade the package to keep the present ones' >&2
    fi
    case $HOST in *:*) host="[$HOST]" ;; *) host=$HOST ;; esac
    for shard in $RESTORED_SHARDS; do
        draft=$(data_of "$shard")/restoring
        [ ! -e "$draft/raft.db" ] || as_node rm -r "$draft"
        make_directory "$draft"
        position=$shard
        for removed in $REMOVED_SHARDS; do position=$((position - (removed < shard))); done
        place=--shard=$position/$SHARDS_COUNT
        [ "$SHARDS_COUNT" != 1 ] || place=
        # Its advice on starting a node does not apply here.
        output=$(set -a && . $target/archive.env && cd / && as_node "$quorumctl" restore "$ARCHIVE" "$draft" \
            --id "$ID" --raft "$host:$((9001 + shard))" --redis "$host:$((6379 + shard))" \
            --encryption-key $target/archive.key ${place:+"$place"} "$@") || fail 'nothing was restored'
        echo "$output" | sed '/^$/,$d; s/ of the new cluster .*/./'
    done
    for shard in $RESTORED_SHARDS; do
        data=$(data_of "$shard")
        find_data "$data/restoring" -exec runuser -u quorum -- mv -t "$data" {} +
        as_node rmdir "$data/restoring"
        sync "$data"
    done
}

# ---- Retiring a shard ----

# A running node learns of its removal within seconds. For a stopped one, the cluster is asked.
is_removed() { # shard
    if systemctl --quiet is-active "quorum@$1"; then
        systemctl show --property=StatusText "quorum@$1" | grep -q 'shard was removed'
    else
        listed=$(env -i "$quorumctl" shards --json --profile $target/profile 2>/dev/null) &&
            ! echo "$listed" | grep -q "\"raft\": \".*:$((9001 + $1))\""
    fi
}

# A later shard with the same number then starts empty.
retire() { # shard
    [ -e "$target/$1.conf" ] || { echo "This machine has no node of shard $1." && return; }
    for try in $(seq 20); do
        is_removed "$1" && break
        [ "$try" != 20 ] || fail "shard $1 may still be in use, so nothing was changed. First run 'quorumctl shard drain' and 'quorumctl shard remove', and check that 'quorumctl shards' succeeds"
        sleep 1
    done
    set_shard_aside "$1"
    [ ! -e "$settings/$1.conf" ] || mv -T "$settings/$1.conf" "$settings/$1.conf.removed"
    rm -f "$target/$1.conf" "$units/quorum@$1.service.d/deployment.conf"
    ls $target/[0-9]*.conf >/dev/null 2>&1 || disable quorum-archive
    systemctl daemon-reload
}

# ---- Starting ----

start_services() {
    for shard in $SHARDS; do
        output=$(cd / && as_node "${quorumctl%ctl}" --check-config "$settings/$shard.conf" 2>&1) || fail "$output"
        systemctl --quiet --no-reload enable "quorum@$shard"
    done
    if [ "$ARCHIVES" = yes ]; then
        systemctl --quiet --no-reload enable quorum-archive
    elif [ -e $units/quorum-archive.service.d/deployment.conf ]; then
        disable quorum-archive
    fi
    systemctl daemon-reload
    for shard in $SHARDS; do
        systemctl reload-or-restart "quorum@$shard" || fail "see journalctl -u quorum@$shard"
    done
    [ "$ARCHIVES" = no ] || systemctl restart quorum-archive
}

if [ "${0##*/}" = retire-shard.sh ]; then
    check_machine
    retire "${1:?give the number of the removed shard}"
    exit
fi
. "$source/machine.env"
action=${1:-}
case $#$action in
0 | "$#--set-aside" | "$#--restore") ;;
*) fail 'the options are --set-aside [SHARD...], or --restore followed by options of quorumctl restore' ;;
esac
check_machine
check_folder
if [ "$action" = --set-aside ]; then
    shift
    set_aside "$@"
    exit
fi
check_nodes
stop_single_node
copy_files
limit_memory
[ "$ARCHIVES" = no ] || prepare_archiver
[ $# = 0 ] || { shift && restore "$@"; }
start_services
[ "$ARCHIVES" = no ] || try_archive
echo "$HOST runs its nodes. 'sudo quorumctl status' shows the cluster."
