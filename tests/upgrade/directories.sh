#!/usr/bin/env bash
# directories.sh -- what the released version has written, the present one opens whole: directories
# after a clean stop and after kill -9 amid writes, saved or not, of one node and of three; backups.
#
#     tests/upgrade/directories.sh OLD NEW        the directories with both versions' programs
set -uo pipefail
cd "$(dirname "$0")/../.." || exit 1
old=${1:?}
new=${2:?}
# shellcheck source=tests/upgrade/versions.sh
. tests/upgrade/versions.sh
seed=${SEED:-$RANDOM}

fill() { # node, option...
    timeout 120 tests/upgrade/fill.py "${redis[$1]}" --seed "$((seed++))" "${@:2}"
}

is_saved() {
    [ "$(ask "$1" SAVE)" = OK ]
}

# Kills nodes while one of them is written to. Sets acknowledged to what the writer knows.
kill_amid_writes() { # node...
    local node
    fill "$1" --endless >"$directory/acknowledged" 2>&1 &
    local writer=$! before
    before=$(ask "$1" GET acknowledged)
    wait_until 30 has_grown "$1" $((before + 50))
    for node in "$@"; do kill -KILL "${pids[$node]}"; done
    for node in "$@"; do await_end "$node"; done
    wait $writer
    acknowledged=$(<"$directory/acknowledged")
}

has_grown() { # node, to
    [ "$(ask "$1" GET acknowledged)" -ge "$2" ]
}

# One more may have been done without its client's hearing of it.
has_acknowledged() { # node
    local value
    value=$(ask "$1" GET acknowledged)
    echo "acknowledged: $acknowledged; there: $value"
    [ "$acknowledged" -gt 0 ] && { [ "$value" -eq "$acknowledged" ] ||
        [ "$value" -eq $((acknowledged + 1)) ]; }
}

digest_of() {
    ask "$1" DEBUG DIGEST
}

# Opens a copy with the released version, the directory itself with the present one.
check_opened() { # node, what was done
    local digest
    cp -r "$directory/$1" "$directory/copy"
    mv "$directory/$1" "$directory/original" && mv "$directory/copy" "$directory/$1"
    start_node "$1" "$old/quorum"
    must "$2: the released version opens it" wait_until 30 serves "$1"
    digest=$(digest_of "$1")
    stop_node "$1"
    rm -rf "${directory:?}/$1" && mv "$directory/original" "$directory/$1"
    check "$2: quorumctl finds it sound" "$new/quorumctl" verify "$directory/$1"
    start_node "$1" "$new/quorum"
    must "$2: the present version opens it" wait_until 30 serves "$1"
    check "$2: it holds the same" prints "$digest" digest_of "$1"
    check "$2: with all that was acknowledged" has_acknowledged "$1"
    stop_node "$1"
}

check_directory() { # node, never | before | at-the-end, clean | killed
    local what="saved $2, $3"
    make_cluster "$1"
    start_nodes "$old/quorum" "$1"
    acknowledged=$(fill "$1")
    if [ "$2" != never ]; then check "$what: it is saved" is_saved "$1"; fi
    if [ "$2" = before ]; then
        acknowledged=$(fill "$1")
        check "$what: a backup is made" \
            "$old/quorumctl" backup "$directory/$1.backup" -p "${redis[$1]}"
        digest_at_backup=$(digest_of "$1")
    fi
    if [ "$3" = killed ]; then kill_amid_writes "$1"; else stop_node "$1"; fi
    check_opened "$1" "$what"
}

check_backup() { # of which node
    make_cluster restored
    check 'its backup is restored' "$new/quorumctl" restore "$directory/$1.backup" \
        "$directory/restored" --id restored --raft "localhost:${raft[restored]}"
    start_node restored "$new/quorum"
    must 'and served' wait_until 30 serves restored
    check 'with the same in it' prints "$digest_at_backup" digest_of restored
    stop_node restored
}

check_three() { # clean | killed
    local nodes=("$1-0" "$1-1" "$1-2") node
    make_cluster "${nodes[@]}"
    start_nodes "$old/quorum" "${nodes[@]}"
    acknowledged=$(fill "${nodes[0]}")
    check "three nodes, $1: one has saved" is_saved "${nodes[1]}"
    acknowledged=$(fill "${nodes[2]}")
    if [ "$1" = killed ]; then
        kill_amid_writes "${nodes[@]}"
    else
        for node in "${nodes[@]}"; do stop_node "$node"; done
    fi
    for node in "${nodes[@]}"; do start_node "$node" "$new/quorum"; done
    for node in "${nodes[@]}"; do
        must "three nodes, $1: $node serves" wait_until 30 serves "$node"
        check "three nodes, $1: $node has all that was acknowledged" has_acknowledged "$node"
    done
    check "three nodes, $1: they hold the same" wait_until 15 same_state "${nodes[@]}"
    check "three nodes, $1: each from its own files" have_own_files "${nodes[@]}"
    for node in "${nodes[@]}"; do stop_node "$node"; done
}

echo "SEED=$seed"
check_directory unsaved never clean
check_directory unsaved-killed never killed
check_directory saved at-the-end clean
check_directory saved-log-behind before clean
check_directory saved-killed before killed
check_backup saved-killed
check_three clean
check_three killed
nodes_end
