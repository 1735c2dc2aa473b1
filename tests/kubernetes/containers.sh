# containers.sh -- an image, a network and a resolver for tests that run pods as containers. To be
# sourced by bash, in the root of the repository.
# shellcheck shell=bash
#
# The network leads nowhere else, and the resolver knows only the names that the test publishes.
# Containers and volumes whose names start with "$tag-" are removed at the end.

# shellcheck source=tests/lib/shell.sh
. tests/lib/shell.sh
# shellcheck source=tests/lib/debian_image.sh
. tests/lib/debian_image.sh

tag=quorum-pods-$$
# shellcheck disable=SC2034 # the tests count it up
next_address=10

# Sets image, or ends the test.
prepare_image() {
    docker info >/dev/null 2>&1 || skip 'no Docker engine runs here; deps/install.sh tool installs one'
    command -v dnsmasq >/dev/null || deps/install.sh tool || give_up 'no dnsmasq'
    quorum_image || give_up 'the image does not build'
}

clean_up() {
    docker ps -aq --filter "name=$tag-" | xargs -r docker rm -f -v >/dev/null 2>&1
    docker volume ls -q --filter "name=$tag-" | xargs -r docker volume rm >/dev/null 2>&1
    [ -z "${resolver:-}" ] || kill "$resolver" 2>/dev/null
    docker network rm "$tag" >/dev/null 2>&1
    rm -rf "$directory"
}

# Creates the network $tag with the addresses $net.*, and $directory with the pods' resolv.conf.
start_network() {
    directory=$(mktemp -d) || exit 1
    chmod 755 "$directory"
    trap clean_up EXIT
    trap 'exit 130' INT TERM

    # This range is set aside for tests of networks.
    for _ in {1..20}; do
        net=198.18.$((RANDOM % 256))
        docker network create --internal --subnet "$net.0/24" "$tag" >/dev/null 2>&1 && break
    done
    docker network inspect "$tag" >/dev/null 2>&1 || give_up 'no network'

    cat >"$directory/resolv.conf" <<END
nameserver $net.1
search default.svc.cluster.local svc.cluster.local cluster.local
options ndots:5
END
    : >"$directory/names"
    dnsmasq --keep-in-foreground --no-resolv --no-hosts --addn-hosts="$directory/names" --pid-file= \
        --listen-address="$net.1" --bind-interfaces --local=/local/ --log-queries --log-facility=- \
        2>"$directory/asked" &
    resolver=$!
}

publish_name() { # name, address
    sed -i "/ $1\$/d" "$directory/names"
    echo "$2 $1" >>"$directory/names"
    kill -HUP "$resolver"
}
