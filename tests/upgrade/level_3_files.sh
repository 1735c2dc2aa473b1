#!/usr/bin/env bash
# level_3_files.sh -- the present version reads the files of version 0.2.0 and later: a log in
# several files, a state in several files, a kept log, and a series of backups with differences.
#
#     tests/upgrade/level_3_files.sh OLD NEW        the directories with both versions' programs
set -uo pipefail
cd "$(dirname "$0")/../.." || exit 1
old=${1:?}
new=${2:?}
# shellcheck source=tests/upgrade/versions.sh
. tests/upgrade/versions.sh
options=(--wal-max-bytes=64kb --keep-log=1)
seed=${SEED:-$RANDOM}
series=$directory/series
declare -A digest=()

# Writes random data and all features, and remembers the digest.
write() { # name
    check "$1: data are written" timeout 120 tests/upgrade/fill.py "${redis[node]}" --seed "$((seed++))"
    check "$1: features are used" features write "$1" node
    ask node EVAL "for db = 0, 15 do redis.call('SELECT', db)
        for _, key in ipairs(redis.call('KEYS', '*')) do redis.call('PERSIST', key) end end" 0 >/dev/null
    digest[$1]=$(ask node DEBUG DIGEST)
}

has_format() { # file, query, version
    prints "$3" /usr/bin/python3 -c 'import sqlite3, sys
print(*sqlite3.connect(f"file:{sys.argv[1]}?mode=ro", uri=True).execute(sys.argv[2]).fetchone())' "$1" "$2"
}

# Starts the present version on a directory. It must hold what was written up to the last name.
check_served() { # node, name...
    local name
    start_node "$1" "$new/quorum" "${options[@]}"
    must "$1: the present version serves it" wait_until 60 serves "$1"
    check "$1: it holds the same" prints "${digest[${*: -1}]}" ask "$1" DEBUG DIGEST
    check "$1: from its saved state" have_own_files "$1"
    must "$1: it rises to the latest level" wait_until 20 have_level "$latest" "$1"
    check "$1: it is not taken for a new cluster" keeps_modules "$level" "$1"
    for name in "${@:2}"; do check "$1: it has the features of $name" features check "$name" "$1"; done
    stop_node "$1"
}

restore() { # node, backup, option...
    make_cluster "$1"
    must "$1: it is restored" "$new/quorumctl" restore "$2" "$directory/$1" --id "$1" \
        --raft "localhost:${raft[$1]}" "${@:3}"
}

echo "SEED=$seed"
make_cluster node
start_node node "$old/quorum" "${options[@]}"
must 'the released version serves' wait_until 20 serves node
level=$(supported_level node)
must 'at its highest level' wait_until 20 have_level "$level" node
# The first node of each stream has a base above the last ID. From level 5 on, XSETID refuses that.
if [ "$level" -lt 5 ]; then
    for key in empty refilled; do
        printf '%s\n' "XADD $key 5-0 f v" "XADD $key 6-0 f v" "XDEL $key 6-0" "XTRIM $key MINID 6-0" \
            "XSETID $key 1-0" | redis-cli -p "${redis[node]}" >/dev/null
    done
    check 'a stream is rewound' prints 2-0 ask node XADD refilled 2-0 f v
fi
write first
check 'a series of backups begins' "$old/quorumctl" backup --to "$series" -p "${redis[node]}"
first_backup=$(echo "$series"/*.db)
check 'a key changes' prints OK ask node SET small first
check 'the next backup is made' "$old/quorumctl" backup --to "$series" -p "${redis[node]}"
check 'the first backup is now a difference, of format 3' \
    has_format "$first_backup" 'SELECT format_version FROM identity' 3
write second
second_index=$(info_of node raft_applied_index)
write third
check 'the series continues' "$old/quorumctl" backup --to "$series" -p "${redis[node]}"
check 'a small change is saved' prints $'OK\nOK' redis-cli -p "${redis[node]}" <<<$'SET small change\nSAVE'
write unsaved
stop_node node KILL

cp -r "$directory/node" "$directory/copy"
logs=("$directory"/copy/raft.db.*[0-9])
changes=("$directory"/copy/state.db.*[0-9]-*[0-9])
check 'the log is in several files' test "${#logs[@]}" -gt 1
check 'of format 4' has_format "${logs[0]}" "SELECT value FROM meta WHERE name = 'format_version'" 4
check 'the state has a file of changes' test -s "${changes[0]}"
check 'quorumctl finds the directory sound' "$new/quorumctl" verify "$directory/node"
check 'and prints its log' "$new/quorumctl" log "$directory/node"

restore from-backup "$first_backup"
check_served from-backup first
restore from-series "$series" --until "$second_index" --log "$directory/node"
check_served from-series first second
check_served node first second third unsaved

start_node node "$new/quorum" "${options[@]}"
must 'the node starts again' wait_until 60 serves node
check 'the present version continues the series' \
    "$new/quorumctl" backup --to "$series" --keep 2 -p "${redis[node]}"
backups=("$series"/*.db)
check 'and removes its oldest backup' test "${#backups[@]}" -eq 2 -a ! -e "$first_backup"

# The releases before 0.4.0 build a delta on the backup of another cluster.
mixed=$directory/mixed
restore twin "${backups[1]}"
start_node twin "$new/quorum"
must 'a restored cluster serves' wait_until 60 serves twin
for node in node twin; do
    ask $node SET small $node >/dev/null
    check "$node is backed up into one directory" "$old/quorumctl" backup --to "$mixed" -p "${redis[$node]}"
done
backups=("$mixed"/*.db)
if [ "$level" -lt 5 ]; then
    check 'the first backup needs the second' has_format "${backups[0]}" 'SELECT format_version FROM identity' 3
fi
ask twin SET small later >/dev/null
check 'the second cluster continues' "$new/quorumctl" backup --to "$mixed" --keep 1 -p "${redis[twin]}"
check "the first cluster's backup is still complete" "$new/quorumctl" verify "${backups[0]}"
nodes_end
