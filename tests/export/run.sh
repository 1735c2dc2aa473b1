#!/usr/bin/env bash
# run.sh -- data out of Quorum by Redis's replication: redis-cli --rdb, and servers of Redis's that are
# replicas of a leader and of a follower while all nodes are written to. At last the whole way: a Redis
# that is written to moves in, and out again into another.
#
#     tests/export/run.sh build/release        the directory with quorum and quorumctl
#
# SEED and STEPS (of each node's client) choose what is written, KEYS how many move.
set -uo pipefail
build=$(cd "${1:?the directory with quorum is missing}" && pwd) || exit 1
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/lib/shell.sh
. tests/lib/shell.sh
for variable in $(compgen -e | grep '^QUORUM_'); do unset "$variable"; done

mirrored=$PWD/tests/export/mirrored.py
seed=${SEED:-$RANDOM}
steps=${STEPS:-1500}
keys=${KEYS:-12000}
echo "SEED=$seed STEPS=$steps KEYS=$keys"
directory=$(mktemp -d) || exit 1
pids=()
end() { kill -KILL "$@" && wait "$@"; } 2>/dev/null # processes
stop() {
    kill -KILL "${pids[@]}" 2>/dev/null
    wait 2>/dev/null
    rm -rf "$directory"
}
trap stop EXIT
trap 'exit 130' INT TERM
cd "$directory" || exit 1

find_free_ports 12
redis=("${free_ports[@]:6:3}")
copies=("${free_ports[@]:9:3}")
peers="n0=localhost:${free_ports[0]},n1=localhost:${free_ports[1]},n2=localhost:${free_ports[2]}"
start_node() { # number
    "$build/quorum" --id "n$1" --peers "$peers" --data "data$1" --logfile "log$1" \
        --port "${free_ports[$1]}" --http "${free_ports[$1 + 3]}" --redis "${redis[$1]}" &
    pids[$1]=$!
}
start_copy() { # number, node
    redis-server --port "${copies[$1]}" --save '' --dir . --dbfilename "copy$1.rdb" --logfile "copy$1" \
        --enable-debug-command yes --replicaof 127.0.0.1 "${redis[$2]}" &
    pids[$1 + 3]=$!
}
ask() { timeout 15 redis-cli -p "$@" 2>&1; } # port, command...
field() { ask "$1" INFO | sed -n "s/^$2:\([^\r]*\).*/\1/p"; } # port, name
write() { timeout 120 "$mirrored" write "$seed/$1" "$2" "${redis[@]}"; } # part, steps
tee_to() { "${@:2}" 2>&1 | tee -a "$1"; } # file, command...
is_up() { [ "$(field "$1" master_link_status)" = up ]; }
has_all() { [ "$(field "$1" cluster_level_behind)" = '' ] && [ "$(ask "$1" EVAL 'return 1' 0)" = 1 ]; }
for node in 0 1 2; do start_node $node; done
for node in 0 1 2; do check "node $node serves" wait_until 30 has_all "${redis[node]}"; done
leader=0
for node in 0 1 2; do [ "$(field "${redis[node]}" raft_role)" = leader ] && leader=$node; done
follower=$(((leader + 1) % 3))

echo '== all data'
check 'all nodes are written to' write 1 $((steps / 4))
ask "${redis[0]}" FUNCTION LOAD $'#!lua name=greetings\nredis.register_function("greet", function() return 1 end)'
# Of more elements than one row of a snapshot has.
ask "${redis[0]}" EVAL 'for i = 1, 3000 do redis.call("HSET", "large:h", i, i) redis.call("RPUSH", "large:l", i)
    redis.call("XADD", "large:x", i .. "-1", "n", i) redis.call("ZADD", "large:z", i, i) end' 0
# Redis 7.0 pads the listpack length after a value of this size.
ask "${redis[0]}" EVAL 'redis.call("XADD", "padded:x", "*", "f", string.rep("x", 16378), "g", 1)' 0
check 'redis-cli --rdb gets a file' timeout 30 redis-cli -p "${redis[follower]}" --rdb dump.rdb
check 'that Redis takes for sound' redis-check-rdb dump.rdb
redis-server --port "${copies[2]}" --save '' --dir . --dbfilename dump.rdb --logfile copy2 &
pids[5]=$!
check 'and that holds what the cluster does' "$mirrored" compare "${redis[leader]}" "${copies[2]}"

echo '== replicas'
write 2 "$steps" &
writer=$!
start_copy 0 $leader
start_copy 1 $follower
check 'the leader has a replica' wait_until 20 is_up "${copies[0]}"
check 'a follower has one' wait_until 20 is_up "${copies[1]}"
wait $writer
check 'the writers succeed meanwhile' test $? -eq 0
check 'streams are rewound and refilled' "$mirrored" streams "$seed" $((steps / 2)) "${redis[leader]}"
check 'that of the leader holds the same' "$mirrored" compare "${redis[leader]}" "${copies[0]}"
check 'that of the follower holds the same' "$mirrored" compare "${redis[follower]}" "${copies[1]}"
check 'and was told nothing that it refused' prints 0 grep -c 'sending an error to its master' copy1

echo '== a broken link'
ask "${redis[leader]}" CLIENT KILL TYPE replica
check 'the writers succeed' write 3 $((steps / 20))
check 'the replica holds the same' "$mirrored" compare "${redis[leader]}" "${copies[0]}"
check 'for it went on where it was' prints 1 field "${redis[leader]}" export_partial_syncs

echo '== a node that dies'
end "${pids[follower]}"
ask "${redis[leader]}" SET written meanwhile
start_node "$follower"
check 'its replica comes back whole' "$mirrored" compare "${redis[leader]}" "${copies[1]}"

echo '== a receiver that has to wait'
check 'is sent newlines, and is not closed' "$(dirname "$mirrored")/waiting.py" "$build"

echo '== in, and out again'
end "${pids[@]:3}"
ask "${redis[0]}" FLUSHALL
ask "${redis[0]}" FUNCTION FLUSH
old=${copies[2]}
redis-server --port "$old" --save '' --dir . --dbfilename old.rdb --logfile old \
    --repl-diskless-sync-delay 0 &
pids[5]=$!
check 'a Redis runs' wait_until 20 prints PONG ask "$old" PING
check 'and is filled' "$mirrored" fill "$old" "$keys"
filled=$(field "$old" rdb_changes_since_last_save)
is_written_to() { [ "$(field "$old" rdb_changes_since_last_save)" -gt "$filled" ]; }
"$mirrored" write-on "$seed/old" "$old" 2>write-on & # the cut-over makes it wait
pids[4]=$!
check 'and written to' wait_until 20 is_written_to
check 'it moves in' tee_to import timeout 600 "$build/quorumctl" import "redis://127.0.0.1:$old" \
    --cut-over -p "${redis[0]}"
end "${pids[4]}"
writer_status=$?
# If the comparison is long, the paused writer times out before it is killed.
was_writing() { [ $writer_status -eq 137 ] || grep -q 'timed out' write-on || { cat write-on && false; }; }
check 'its writer ran until the pause' was_writing
cat import
check 'with the changes made meanwhile' grep -q 'taken: .* changes' import
check 'the cluster holds the same' tee_to same "$mirrored" compare-told "$old" "${redis[follower]}"
find_free_ports 1 # another test may have taken the first replica's port meanwhile
copies[0]=${free_ports[0]}
start_copy 0 "$follower"
is_fetched() { wait_until 120 is_up "${copies[0]}" || { tail copy0 && false; }; }
check 'another Redis fetches it' is_fetched
check 'and holds what the first does' tee_to same "$mirrored" compare-told "$old" "${copies[0]}"
cat same
check 'of which none was lost before' test "$(cut -d ' ' -f 1 same | tail -1)" -ge "$keys"
checks_end
