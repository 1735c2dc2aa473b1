#!/usr/bin/env bash
# check_config.sh -- quorum --check-config refuses what a start refuses, and changes nothing.
#
#     tests/tls/check_config.sh build/release        the directory with quorum
set -uo pipefail
build=$(cd "${1:?the directory with quorum is missing}" && pwd) || exit 1
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh
# shellcheck source=tests/tls/certificates.sh
. tests/tls/certificates.sh
cd "$directory" || exit 1

make_authority ca && make_certificate node ca 90 && make_certificate other ca 90 &&
    make_certificate short ca 3 && make_certificate server ca 90 $'DNS:localhost\nextendedKeyUsage=serverAuth' ||
    give_up 'openssl makes no certificates'
find_free_ports 4
node=("$build/quorum" --peers '' --data new/data --disk-reserve 0 --port "${free_ports[0]}"
    --http "${free_ports[1]}" --redis "${free_ports[2]}")
tls=(--tls-port "${free_ports[3]}" --tls-cert-file node.crt --tls-key-file node.key --tls-ca-cert-file ca.crt)

# Runs the check, which must exit with this status, print the pattern and leave all files alone.
verdict() { # status, pattern, flags
    local before output status
    before=$(find . -printf '%p %m %s %T@\n')
    output=$("${node[@]}" "${@:3}" --check-config 2>&1)
    status=$?
    echo "$output"
    [ $status -eq "$1" ] && grep -Eq -- "$2" <<<"$output" &&
        { [ $status -eq 0 ] || ! grep -q 'configuration ok' <<<"$output"; } &&
        [ "$before" = "$(find . -printf '%p %m %s %T@\n')" ]
}
both_refuse() { # pattern, flags
    verdict 1 "$@" || return
    timeout 60 "${node[@]}" "${@:2}"
    [ $? -eq 1 ] && rm -rf new
}

echo 'user app on >secret ~* +@all' >good.acl
echo 'user app on >secret ~* +@reed' >typo.acl
head -c -100 ca.crt >cut.crt
mkdir -m 755 empty open && touch open/file
mkdir -m 700 restoring && touch restoring/restoring
ln -s nowhere dangling

echo '== accepted'
check 'a good configuration' verdict 0 '^configuration ok' "${tls[@]}" --aclfile good.acl --logfile log
check 'files in the data directory that a start creates' verdict 0 '^configuration ok' \
    --pidfile new/data/pid --audit-log "$PWD/new/audit.log"
check 'an empty directory that a start closes to others' verdict 0 '^configuration ok' --data empty
check 'a certificate that expires soon, with a warning' verdict 0 '^warning: .*short.crt.* expires on' \
    "${tls[@]}" --tls-cert-file short.crt --tls-key-file short.key
check 'one without clientAuth, with a warning' verdict 0 '^warning: .*does not allow clientAuth' \
    "${tls[@]}" --tls-cert-file server.crt --tls-key-file server.key --tls-replication yes

echo '== refused, as by a start'
check 'tls-port without a certificate' both_refuse 'there is no certificate' --tls-port "${free_ports[3]}"
check 'links without one' both_refuse 'there is no certificate' --tls-replication yes
check 'a missing key' both_refuse "'none' cannot be read" "${tls[@]}" --tls-key-file none
check 'a wrong key' both_refuse 'is not the key of the certificate' "${tls[@]}" --tls-key-file other.key
check 'a truncated CA' both_refuse 'damaged or truncated' "${tls[@]}" --tls-ca-cert-file cut.crt
check 'unknown ciphers' both_refuse 'tls-ciphers' "${tls[@]}" --tls-ciphers none-such
check 'a missing aclfile' both_refuse 'none.acl' --aclfile none.acl
check 'a mistake in the aclfile' both_refuse 'typo.acl:1' --aclfile typo.acl
check 'a logfile without its directory' both_refuse 'cannot write logfile' --logfile new/data/log
check 'a directory as logfile' both_refuse 'Is a directory' --logfile empty
check 'a file as data directory' both_refuse 'Not a directory' --data ca.crt
check 'a file above it' both_refuse 'Not a directory' --data ca.crt/data
check 'a dangling link' both_refuse 'dangling' --data dangling
check 'a path that is too long' both_refuse 'shorter path' --data "new/$(printf '%0250d/%0250d' 0 0)"
check 'data that is open to others' both_refuse 'open to other users' --data open
check 'an unfinished restore' both_refuse 'restore again' --data restoring
check 'an address twice' both_refuse '^bind: ' --bind 127.0.0.1 127.0.0.1
check 'a peer address twice' both_refuse '^raft-bind: ' --raft-bind 127.0.0.1 127.0.0.1
check 'a port twice' both_refuse 'http and health-port' --health-port "${free_ports[1]}"

echo '== refused, for the node could not write them'
check 'audit-log' verdict 1 'cannot write audit-log' --audit-log new/data/deeper/audit.log
check 'pidfile' verdict 1 'cannot write pidfile' --pidfile ne/pid
checks_end
