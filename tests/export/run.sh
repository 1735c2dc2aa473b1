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
# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh

mirrored=$PWD/tests/export/mirrored.py
seed=${SEED:-$RANDOM}
steps=${STEPS:-1500}
keys=${KEYS:-12000}
echo "SEED=$seed STEPS=$steps KEYS=$keys"
cd "$directory" || exit 1

make_cluster n0 n1 n2
start_redis() { # name, option...
    find_free_ports 1
    redis[$1]=${free_ports[0]}
    launch "$1" redis-server --port "${redis[$1]}" --save '' --dir . --dbfilename "$1.rdb" "${@:2}"
}
start_copy() { start_redis "$1" --enable-debug-command yes --replicaof 127.0.0.1 "${redis[$2]}"; } # name, node
write() { timeout 120 "$mirrored" write "$seed/$1" "$2" "${redis[n0]}" "${redis[n1]}" "${redis[n2]}"; } # part, steps
tee_to() { "${@:2}" 2>&1 | tee -a "$1"; } # file, command...
is_up() { [ "$(info_of "$1" master_link_status)" = up ]; }
has_all() { [ "$(info_of "$1" cluster_level_behind)" = '' ] && [ "$(ask "$1" EVAL 'return 1' 0)" = 1 ]; }
for node in n0 n1 n2; do start_node $node "$build/quorum"; done
for node in n0 n1 n2; do check "$node serves" wait_until 30 has_all $node; done
leader=n0
for node in n0 n1 n2; do leads $node && leader=$node; done
follower=n$(((${leader#n} + 1) % 3))

echo '== all data'
check 'all nodes are written to' write 1 $((steps / 4))
ask n0 FUNCTION LOAD $'#!lua name=greetings\nredis.register_function("greet", function() return 1 end)'
# Of more elements than one row of a snapshot has.
ask n0 EVAL 'for i = 1, 3000 do redis.call("HSET", "large:h", i, i) redis.call("RPUSH", "large:l", i)
    redis.call("XADD", "large:x", i .. "-1", "n", i) redis.call("ZADD", "large:z", i, i) end' 0
# Redis 7.0 pads the listpack length after a value of this size.
ask n0 EVAL 'redis.call("XADD", "padded:x", "*", "f", string.rep("x", 16378), "g", 1)' 0
check 'redis-cli --rdb gets a file' timeout 30 redis-cli -p "${redis[$follower]}" --rdb dump.rdb
check 'that Redis takes for sound' redis-check-rdb dump.rdb
start_redis dump
check 'and that holds what the cluster does' "$mirrored" compare "${redis[$leader]}" "${redis[dump]}"

echo '== replicas'
write 2 "$steps" &
writer=$!
start_copy copy0 $leader
start_copy copy1 $follower
check 'the leader has a replica' wait_until 20 is_up copy0
check 'a follower has one' wait_until 20 is_up copy1
wait $writer
check 'the writers succeed meanwhile' test $? -eq 0
check 'streams are rewound and refilled' "$mirrored" streams "$seed" $((steps / 2)) "${redis[$leader]}"
check 'that of the leader holds the same' "$mirrored" compare "${redis[$leader]}" "${redis[copy0]}"
check 'that of the follower holds the same' "$mirrored" compare "${redis[$follower]}" "${redis[copy1]}"
check 'and was told nothing that it refused' prints 0 grep -c 'sending an error to its master' copy1.log

echo '== a broken link'
ask $leader CLIENT KILL TYPE replica
check 'the writers succeed' write 3 $((steps / 20))
check 'the replica holds the same' "$mirrored" compare "${redis[$leader]}" "${redis[copy0]}"
check 'for it went on where it was' prints 1 info_of $leader export_partial_syncs

echo '== a node that dies'
stop_node $follower KILL
ask $leader SET written meanwhile
start_node $follower "$build/quorum"
check 'its replica comes back whole' "$mirrored" compare "${redis[$leader]}" "${redis[copy1]}"

echo '== a receiver that has to wait'
check 'is sent newlines, and is not closed' "$(dirname "$mirrored")/waiting.py" "$build"

echo '== in, and out again'
for name in dump copy0 copy1; do stop_node $name KILL; done
ask n0 FLUSHALL
ask n0 FUNCTION FLUSH
start_redis old --repl-diskless-sync-delay 0
old=${redis[old]}
check 'a Redis runs' wait_until 20 prints PONG ask old PING
check 'and is filled' "$mirrored" fill "$old" "$keys"
filled=$(info_of old rdb_changes_since_last_save)
is_written_to() { [ "$(info_of old rdb_changes_since_last_save)" -gt "$filled" ]; }
launch writer "$mirrored" write-on "$seed/old" "$old" # the cut-over makes it wait
check 'and written to' wait_until 20 is_written_to
check 'it moves in' tee_to import timeout 600 "$build/quorumctl" import "redis://127.0.0.1:$old" \
    --cut-over -p "${redis[n0]}"
kill -KILL "${pids[writer]}" 2>/dev/null
await_end writer
writer_status=$?
# If the comparison is long, the paused writer times out before it is killed.
was_writing() { [ $writer_status -eq 137 ] || grep -q 'timed out' writer.log || { cat writer.log && false; }; }
check 'its writer ran until the pause' was_writing
cat import
check 'with the changes made meanwhile' grep -q 'taken: .* changes' import
check 'the cluster holds the same' tee_to same "$mirrored" compare-told "$old" "${redis[$follower]}"
start_copy copy0 $follower
is_fetched() { wait_until 120 is_up copy0 || { tail copy0.log && false; }; }
check 'another Redis fetches it' is_fetched
check 'and holds what the first does' tee_to same "$mirrored" compare-told "$old" "${redis[copy0]}"
cat same
check 'of which none was lost before' test "$(cut -d ' ' -f 1 same | tail -1)" -ge "$keys"
nodes_end
