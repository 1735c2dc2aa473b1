#!/usr/bin/env bash
# run.sh -- the Debian package in a fresh Debian: installed, used, upgraded, removed, purged. Once
# under systemd, which runs as the first process of a container, and once where there is none.
#
#     tests/package/run.sh [PACKAGE NEXT-PACKAGE]
#
# Without PACKAGE it makes one, without NEXT-PACKAGE the same with a later version. Needs a Docker
# engine, and the package mirror of this machine; without an engine it counts as skipped.
#
# shellcheck disable=SC2016 # what stands in single quotes is for the shell in the container
set -uo pipefail
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/lib/shell.sh
. tests/lib/shell.sh
# shellcheck source=tests/lib/debian_image.sh
. tests/lib/debian_image.sh
# shellcheck source=tests/lib/archived.sh
. tests/lib/archived.sh

docker info >/dev/null 2>&1 || skip 'no Docker engine runs here; deps/install.sh tool installs one'

# ---- Two versions, and a machine ----

first=${1:-}
if [ -z "$first" ]; then
    deps/install.sh build package || give_up 'packages are missing'
    conf/debian/build.sh build/deb || give_up 'make deb'
    first=$(echo build/deb/quorum-server_*.deb)
fi
next=${2:-}
work=$(mktemp -d) || exit 1
if [ -z "$next" ]; then
    next=$work/next.deb
    dpkg-deb -R "$first" "$work/next" || give_up 'the package cannot be read'
    sed -i 's/^Version: .*/&+next/' "$work/next/DEBIAN/control"
    dpkg-deb --root-owner-group -b "$work/next" "$next" >/dev/null || give_up 'dpkg-deb'
fi

if command -v lintian >/dev/null; then
    check 'lintian finds no errors and no warnings' \
        lintian --allow-root --fail-on error,warning --tag-display-limit 0 "$first"
fi

debian_base_image || give_up 'there is no base image'
image=quorum-test-systemd
docker build -q -t "$image" - >/dev/null <<END || give_up 'the image with systemd does not build'
FROM $base_image
RUN apt-get update && apt-get install -y --no-install-recommends systemd redis-tools procps
CMD ["/lib/systemd/systemd"]
END
box=quorum-package-$$
trap 'docker rm -f "$box" >/dev/null 2>&1; rm -rf "$work"' EXIT
trap 'exit 130' INT TERM

start_box() { # docker's options and the command...
    docker rm -f "$box" >/dev/null 2>&1
    docker run --pull never -d --name "$box" "$@" >/dev/null || give_up 'no container starts'
    docker cp -q "$first" "$box:/root/first.deb" || give_up 'docker cp'
    docker cp -q "$next" "$box:/root/next.deb" || give_up 'docker cp'
}
inside() { docker exec "$box" "$@"; }
# Nobody is there who could answer a question.
apt() {
    docker exec -e DEBIAN_FRONTEND=noninteractive "$box" apt-get -q -y -o Dpkg::Use-Pty=0 "$@" \
        </dev/null
}
shell() { inside sh -c "$1"; }
contains() { # text, command...
    local wanted=$1 output
    shift
    output=$("$@" 2>&1)
    [[ $output == *"$wanted"* ]] || { echo "expected: $wanted" && echo "$output" && return 1; }
}

# ---- Under systemd ----

echo '== systemd'
start_box --cgroupns=private --cap-add SYS_ADMIN --security-opt seccomp=unconfined \
    --tmpfs /run --tmpfs /run/lock -e container=docker "$image"
is_up() { contains running inside systemctl is-system-running; }
check 'systemd runs' wait_until 60 is_up

check 'apt installs the package' apt install /root/first.deb
check 'the service runs' prints active inside systemctl is-active quorum
inside systemctl -q is-active quorum || {
    inside journalctl -q --no-pager -u quorum
    give_up 'there is no node to go on with'
}
check 'is enabled' prints enabled inside systemctl is-enabled quorum
says_ready() { contains 'ready: leader' inside systemctl show -P StatusText "$1"; }
check 'and tells systemd how it is' wait_until 30 says_ready quorum
check 'a write' prints OK inside redis-cli SET hello world
check 'it is the user quorum' prints quorum \
    shell 'ps -o user= -p "$(systemctl show -P MainPID quorum)"'
check 'what it writes is for nobody else' prints '700 quorum' inside stat -c '%a %U' /var/lib/quorum
check 'nor is its configuration' prints '640 quorum' \
    inside stat -c '%a %U' /etc/quorum/quorum.conf
check 'the sandbox lets it see how much memory there is' has 'the limit is [0-9]{1,8} MB' \
    inside journalctl -q -u quorum
check 'replies go through io_uring' contains io_uring:1 inside redis-cli INFO server

shell 'echo "loglevel verbose" >>/etc/quorum/quorum.conf'
check 'systemctl reload' inside systemctl reload quorum
check 'has it read its configuration' contains verbose inside redis-cli CONFIG GET loglevel
inside redis-cli CONFIG SET maxmemory 1gb >/dev/null
check 'CONFIG REWRITE' prints OK inside redis-cli CONFIG REWRITE
check 'writes into the configuration' shell 'grep -q "^maxmemory 1" /etc/quorum/quorum.conf'

for node in b:1 c:2; do
    name=${node%:*} digit=${node#*:}
    shell "printf '%s\n' 'id $name' 'data /var/lib/quorum/$name' 'join localhost:9001' \
        'port 901$digit' 'http 801$digit' 'redis 638$digit' >/etc/quorum/$name.conf"
    check "a further node, quorum@$name" inside systemctl enable --now "quorum@$name"
done
all_vote() { prints 3 shell 'quorumctl members | grep -c voter'; }
check 'joins the first' wait_until 60 all_vote

echo '== the archiver'
check 'it is not enabled' prints disabled inside systemctl is-enabled quorum-archive
check 'and does not run' prints inactive inside systemctl is-active quorum-archive
check 'only root reads its settings' prints '600 root' inside stat -c '%a %U' /etc/quorum/archive.env
check 'it gets a user with a password' prints OK inside redis-cli ACL SETUSER archiver on '>its secret' '+@all'
shell 'printf "%s\n" QUORUM_USER=archiver "REDISCLI_AUTH=its secret" >>/etc/quorum/archive.env'
check 'it starts' inside systemctl enable --now quorum-archive
check 'and archives a write' wait_until 60 is_archived "$box" world /var/lib/quorum-archive
# The archiver follows the leader, which may be any node by now.
check 'as that user' contains user=archiver shell 'for port in 6379 6381 6382; do redis-cli -p $port CLIENT LIST; done'

echo '== an upgrade'
# Which process each node is, by when it was started.
starts() { shell 'for node in quorum quorum@b quorum@c quorum-archive; do
    journalctl -q -o cat -u "$node" | grep -c "^Started "; done | tr "\n" " "'; }
check 'each service was started once' prints '1 1 1 1 ' starts
docker exec -d "$box" sh -c 'n=0
    until [ -e /root/enough ]; do
        redis-cli -p 6382 INCR visits 2>/dev/null | grep -q "^[0-9]" && n=$((n + 1))
    done
    echo $n >/root/written'
check 'apt installs the next version' apt install /root/next.deb
check 'each was restarted once' prints '2 2 2 2 ' starts
for port in 6379 6381 6382; do
    check "the data are there, on $port" wait_until 30 \
        prints world inside redis-cli -p $port GET hello
done
inside touch /root/enough
check 'a client has written all the time' wait_until 30 inside test -s /root/written
check 'and every write that it was told of is there' \
    shell 'read -r written </root/written && [ "$written" -gt 0 ] &&
        [ "$(redis-cli GET visits)" -ge "$written" ]'
check 'so are changes of the configuration' contains verbose inside redis-cli CONFIG GET loglevel
check 'a write after the upgrade' prints OK inside redis-cli SET later after-the-upgrade
check 'is archived' wait_until 60 is_archived "$box" after-the-upgrade /var/lib/quorum-archive

echo '== an upgrade in which a node does not come back'
shell 'echo "no-such-option 1" >>/etc/quorum/b.conf'
check 'apt names the node' contains 'quorum@b.service did not start' apt install --reinstall /root/next.deb
check 'the services after it were not restarted' has '^3 2 2 2 $' starts
shell 'sed -i /no-such-option/d /etc/quorum/b.conf'
check 'dpkg continues after the repair' inside dpkg --configure quorum-server
# systemd itself may have started the repaired node once more.
check 'and restarts them' has '^4 [34] 3 3 $' starts

echo '== removed and installed again'
check 'apt remove' apt remove quorum-server
check 'no node and no archiver is left' prints '' inside pgrep quorum
check 'the data stay' inside test -f /var/lib/quorum/raft.db
check 'the configuration, too' inside test -f /etc/quorum/quorum.conf
check 'apt install' apt install /root/next.deb
inside systemctl stop quorum-archive
check 'it has its data' wait_until 60 prints world inside redis-cli GET hello

echo '== one shard per core'
check 'the other nodes are turned off' inside systemctl disable --now quorum quorum@b quorum@c
# By hand, and each shard has only this machine's node.
check 'the shards are configured' shell 'cd /etc/quorum && echo "cluster-enabled yes" >common.conf &&
    for n in 0 1 2; do
        printf "%s\n" "include common.conf" "id a$n" "peers a$n=127.0.0.1:$((9001 + n))" \
            "data /var/lib/quorum/$n" "port $((9001 + n))" "http $((8001 + n))" "redis $((6379 + n))" >$n.conf
        [ $n = 0 ] || echo "shard-of 127.0.0.1:$((9000 + n))" >>$n.conf
    done &&
    chown quorum: *.conf && chmod 640 *.conf && mkdir /etc/systemd/system/quorum@.service.d &&
    printf "[Service]\nMemoryMax=1G\n" >/etc/systemd/system/quorum@.service.d/memory.conf &&
    systemctl daemon-reload'
check 'quorum@0 to quorum@2 start' inside systemctl enable --now quorum@{0..2}
check 'the slots are spread' inside timeout 120 quorumctl rebalance --wait-for-shards 3
check 'a cluster client writes' prints OK inside redis-cli -c SET foo bar
for n in 0 1 2; do
    check "quorum@$n is shard $n" prints $n shell "redis-cli -p $((6379 + n)) QUORUM SHARDS | sed -n 2p"
    check 'and has its own data' inside test -f /var/lib/quorum/$n/raft.db
    # In a container, systemd may be unable to enforce the limit.
    check 'and is configured with a memory limit' prints 1073741824 \
        inside systemctl show -P MemoryMax quorum@$n
done
check 'apt installs the package again' apt install --reinstall /root/next.deb
check 'the shards have their data' wait_until 60 prints bar inside redis-cli -c -p 6380 GET foo
check 'no upgrade starts a stopped archiver' prints inactive inside systemctl is-active quorum-archive
inside rm -r /etc/systemd/system/quorum@.service.d

echo '== purged'
check 'apt purge' apt purge quorum-server
check 'the archive stays, for root only' prints '700 root' inside stat -c '%a %U' /var/lib/quorum-archive
inside rm -r /var/lib/quorum-archive
check 'nothing else is left' prints '' shell \
    'find / -xdev -path /root -prune -o -name "*quorum*" -print | grep -v /var/log/journal'
check 'nor its user' prints '' shell 'getent passwd quorum'

# ---- Without systemd ----

echo '== no service manager'
start_box "$base_image" sleep infinity
inside apt-get -q update >/dev/null
shell 'printf "#!/bin/sh\nexit 101\n" >/usr/sbin/policy-rc.d && chmod +x /usr/sbin/policy-rc.d'
check 'apt installs the package' apt install --no-install-recommends /root/first.deb redis-tools
inside setpriv --reuid quorum --regid quorum --clear-groups \
    quorum /etc/quorum/quorum.conf >/dev/null 2>&1 &
check 'a node runs with its configuration' wait_until 60 inside quorumctl ping --ready
check 'and takes a write' prints OK inside redis-cli SET hello world
inside redis-cli SHUTDOWN >/dev/null 2>&1
wait
check 'apt purge' apt purge quorum-server
check 'the data are gone' inside test ! -e /var/lib/quorum
checks_end
