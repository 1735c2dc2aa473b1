#!/usr/bin/env bash
# run.sh -- runs 'make cluster' and 'make test' on a minimal Debian, as an ordinary user with sudo.
#
#     tests/portable/run.sh CODENAME gcc|clang clone|archive
#
# The container gets the last commit, as a shallow clone or from 'git archive'.
set -uo pipefail
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/lib/shell.sh
. tests/lib/shell.sh
# shellcheck source=tests/lib/debian_image.sh
. tests/lib/debian_image.sh
codename=$1 compiler=$2 form=$3

docker info >/dev/null 2>&1 || skip 'no Docker engine runs here; deps/install.sh tool installs one'
git rev-parse HEAD >/dev/null 2>&1 || skip 'these sources are not in a git repository'
debian_base_image "$codename" || give_up 'there is no base image'
work=$(mktemp -d) || exit 1
box=quorum-portable-$$
trap 'docker rm -fv "$box" >/dev/null 2>&1; rm -rf "$work"' EXIT
trap 'exit 130' INT TERM

packages='make sudo'
[ "$compiler" = gcc ] || packages+=" $compiler"
if [ "$form" = clone ]; then
    packages+=' git'
    git clone -q --depth 1 "file://$PWD" "$work/quorum"
else
    git archive --prefix=quorum/ HEAD | tar -x -C "$work"
fi || give_up 'the sources cannot be copied'
# Volumes are faster than the container's own file system.
docker run --pull never --init -d --name "$box" -v /home -v /tmp "$base_image" sleep 6000 >/dev/null &&
    docker cp -q "$work/quorum" "$box:/home/" &&
    docker exec "$box" sh -ec "apt-get update; apt-get install -y --no-install-recommends $packages
        useradd -m user; chown -R user /home/quorum
        echo 'user ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/user" >/dev/null ||
    give_up 'the container cannot be prepared'

as_user() { docker exec -u user -w /home/quorum -e "CC=$compiler" "$box" bash -ec "$1"; }
# shellcheck disable=SC2016 # for the shell in the container
as_user 'set -m; make cluster &
    until [ "$(redis-cli -p 6379 SET hello world 2>&1)" = OK ]; do kill -0 $!; sleep 1; done
    [ "$(redis-cli -p 6381 GET hello)" = world ]
    curl -fsS "http://localhost:8002/get?key=hello" | grep world
    kill -INT -$!; wait' || give_up "make cluster does not serve the README's examples"
as_user 'make test'
