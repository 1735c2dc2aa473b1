#!/usr/bin/env bash
# run.sh -- a node reads its configuration file again for SIGHUP: what changes is in force for its
# clients, and a broken file changes nothing. Its log goes on in a new file when the old one is gone.
#
#     tests/reload/run.sh build/release        the directory with quorum
set -uo pipefail
quorum=$(cd "${1:?the directory with quorum is missing}" && pwd)/quorum || exit 1
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh

file=$directory/quorum.conf
log=$directory/quorum.log

find_free_ports 5
redis_port=${free_ports[2]}
write_file() { # lines beside those that a start needs
    {
        printf '%s\n' 'id a' 'peers ""' "data $directory/data" "logfile $log" \
            "port ${free_ports[0]}" "http ${free_ports[1]}" "redis $redis_port"
        printf '%s\n' "$@"
    } >"$file"
}
ask() { # password, or "" to give none, command...
    timeout 15 redis-cli ${1:+--no-auth-warning -a "$1"} -p "$redis_port" "${@:2}" 2>&1
}
value_of() { # password, option
    ask "$1" CONFIG GET "$2" | tail -n 1
}
says() { grep -q -- "$1" "$log"; }
reload() { # what the log must say then
    : >"$log"
    kill -HUP "${pids[a]}"
    wait_until 30 says "$1"
}

write_file 'requirepass first' 'log-memory-bytes 100mb' 'slowlog-max-len 7'
start() { launch a "$quorum" "$file" --maxclients 50; }
start
serves() { [ "$(ask "$1" PING)" = PONG ]; }
check 'the node serves' wait_until 30 serves first

echo '== a changed file'
ask first CONFIG SET slowlog-max-len 9 >/dev/null
ask first CONFIG SET log-memory-bytes 200mb >/dev/null
write_file 'requirepass second' 'log-memory-bytes 300mb' 'slowlog-max-len 7' 'maxclients 60' 'http-timeout 5'
check 'is read again' reload 'options changed: 2, waiting for a restart: 1'
check 'the log names what changed' says 'log-memory-bytes 314572800 .*, was 209715200$'
check 'and what needs a restart' says 'http-timeout 5 .*this change needs a restart'
check 'but no password' eval '! says second'
check 'the new password counts' serves second
check 'the old one no more' eval '! serves first'
check 'over HTTP, too' prints 200 curl -s -o /dev/null -w '%{http_code}' -u :second \
    "http://localhost:${free_ports[1]}/status"
check 'the new value is in force' prints 314572800 value_of second log-memory-bytes
check 'what the file left as it was is as CONFIG SET made it' prints 9 value_of second slowlog-max-len
check 'a flag wins' prints 50 value_of second maxclients

echo '== an option of the cluster'
write_file 'requirepass second' 'log-memory-bytes 300mb' 'maxmemory 400mb' 'slowlog-max-len 7' \
    'maxclients 60' 'http-timeout 5'
check 'is not taken from a file' reload 'ignoring the local values of cluster-wide options: .*maxmemory 419430400 .* is 0; to change them'
check 'and stays as it was' prints 0 value_of second maxmemory

echo '== a broken file'
write_file 'log-memory-bytes 1mb' 'requirepas third'
check 'is named with the line and a remedy' reload "did you mean 'requirepass'"
check 'where it is' says "at line 9 of $file"
check 'nothing has changed' prints 314572800 value_of second log-memory-bytes
: >"$file"
check 'an emptied one is no better' reload 'now contains no options'
check 'the password holds' eval '! serves ""'
write_file 'log-memory-bytes 300mb' 'slowlog-max-len 7' 'http-timeout 5'
check 'a lost line does not take it away' reload 'requirepass was removed'
check 'it is still needed' eval '! serves "" && serves second'
write_file 'log-memory-bytes 300mb' 'requirepass ""'
check 'a line that says so does' reload 'requirepass \*\*\*\*\*\*\*\*'
check 'and all are served' serves ''

echo '== where clients connect'
tcp_port() { ask '' INFO server | sed -n 's/^tcp_port:\([0-9]*\).*/\1/p'; }
exec {client}<>"/dev/tcp/127.0.0.1/$redis_port"
is_still_served() {
    printf 'PING\r\n' >&"$client" && read -r -t 10 answer <&"$client" && [ "$answer" = $'+PONG\r' ]
}
redis_port=${free_ports[3]}
write_file 'requirepass ""'
check 'another port in the file' reload 'redis on port'
check 'serves' prints "$redis_port" tcp_port
check 'its clients stay' is_still_served
ask '' CONFIG SET port "${free_ports[2]}" >/dev/null
redis_port=${free_ports[2]}
check 'so does one that CONFIG SET has given' prints "$redis_port" tcp_port
is_recorded() { curl -s "http://localhost:${free_ports[1]}/cluster/members" | grep -q ":$redis_port"; }
check 'HTTP knows it' wait_until 10 is_recorded # the new address goes through the Raft log
launch stranger python3 -m http.server --bind 127.0.0.1 "${free_ports[4]}"
wait_until 10 curl -s "http://127.0.0.1:${free_ports[4]}/"
check 'a port that is taken is refused' grep -q 'Unable to listen on this port' \
    <(ask '' CONFIG SET slowlog-max-len 3 port "${free_ports[4]}")
check 'and nothing changes' prints 128 value_of '' slowlog-max-len
stop_node stranger
ask '' CONFIG SET bind '*' >/dev/null
check 'other addresses, too' serves ''
check 'for HTTP as well' prints 200 curl -s -o /dev/null -w '%{http_code}' "http://127.0.0.2:${free_ports[1]}/livez"
check 'the clients are still there' is_still_served
exec {client}>&-

echo '== the log file'
mv "$log" "$log.1"
ask '' CONFIG SET hz 5 >/dev/null # which is logged
check 'one that was moved away is followed by a new one' wait_until 10 test -s "$log"
rm "$log"
kill -HUP "${pids[a]}"
check 'for SIGHUP, too' wait_until 10 test -s "$log"
check 'the node is the same' kill -0 "${pids[a]}"

echo '== users in a file'
stop_node a
echo 'user default on nopass ~* &* +@all' >"$directory/users.acl"
write_file "aclfile $directory/users.acl"
start
wait_until 30 prints PONG ask '' PING
# Clients that ask for it and are gone before it is written.
python3 - "$redis_port" <<'END'
import socket, struct, sys, time
for i in range(50):
    client = socket.create_connection(("127.0.0.1", int(sys.argv[1])))
    client.sendall(b"ACL SAVE\r\n")
    time.sleep(0.0002 * (i % 5))
    client.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
    client.close()
END
check 'can be saved, whoever else began to and left' wait_until 10 prints OK ask '' ACL SAVE

echo '== the signal at a start'
# From its first line in the log on; before, it ends any program.
survives_starts() {
    for _ in 1 2 3 4 5; do
        stop_node a KILL
        : >"$log"
        start
        until says ' node a, '; do kill -0 "${pids[a]}" || return 1; done
        until says 'ready in'; do kill -HUP "${pids[a]}" || return 1; done
    done
}
survives_starts
check 'does not end the node' test $? -eq 0
nodes_end
