# debian_image.sh -- an image of a fresh Debian for tests that run containers. To be sourced by bash.
# shellcheck shell=bash
#
# Where no debian:bookworm-slim is at hand, it is made with debootstrap from the package sources
# that this machine uses itself, and kept (quorum-test-base) for the next run.

# "repository release component" of each Debian source of this machine.
debian_sources() {
    # shellcheck disable=SC2016 # apt's own placeholders
    apt-get indextargets --format '$(ORIGIN) $(REPO_URI) $(RELEASE) $(COMPONENT)' \
        'Created-By: Packages' | sed -n 's/^Debian //p' | sort -u
}

# The repository of this machine's own release.
debian_mirror() {
    debian_sources | awk -v name="$(. /etc/os-release && echo "$VERSION_CODENAME")" \
        '$2 == name && $3 == "main" && !found++ { print $1 }'
}

make_debian_image() { # name, and a codename unless it is this machine's
    local own codename mirror root
    own=$(. /etc/os-release && echo "$VERSION_CODENAME")
    codename=${2:-$own}
    mirror=$(debian_mirror)
    [ -n "$mirror" ] || {
        echo "there is no package source for $codename on this machine"
        return 1
    }
    command -v debootstrap >/dev/null || deps/install.sh tool || return 1
    root=$(mktemp -d) || return 1
    echo "== making a base image of $codename with debootstrap"
    debootstrap --variant=minbase "$codename" "$root" "$mirror" >"$root.log" 2>&1 || {
        tail -n 20 "$root.log"
        return 1
    }
    # With the security updates, as the machine itself has them.
    debian_sources | sed "s/^/deb /; s/ $own/ $codename/" >"$root/etc/apt/sources.list"
    # As Debian's own images do: a layer that is being built needs no fsync.
    echo force-unsafe-io >"$root/etc/dpkg/dpkg.cfg.d/unsafe-io"
    tar -C "$root" -c . | docker import - "$1" >/dev/null || return 1
    rm -rf --one-file-system "$root" "$root.log"
}

# Sets base_image: $BASE if it is set, else the first that there is.
# shellcheck disable=SC2120 # the codename is optional
debian_base_image() { # codename
    base_image=${BASE:-debian:${1:-bookworm}-slim}
    [ -n "${BASE:-}" ] && return
    docker image inspect "$base_image" >/dev/null 2>&1 && return
    base_image=quorum-test-base${1:+-$1}
    mkdir -p build && (
        flock 9 # two tests may want it at once
        docker image inspect "$base_image" >/dev/null 2>&1 || make_debian_image "$base_image" "${1:-}"
    ) 9>build/image.lock
}

# Runs what builds the image of this name, one build at a time. The image that had the name before
# would only take space.
replace_image() { # name, command...
    local name=$1 old
    shift
    old=$(docker image inspect --format '{{.Id}}' "$name" 2>/dev/null)
    flock build/image.lock "$@" || return 1
    if [ -n "$old" ] && [ "$old" != "$(docker image inspect --format '{{.Id}}' "$name")" ]; then
        docker image rm "$old" >/dev/null 2>&1
    fi
    return 0
}

# Runs what builds conf/Dockerfile on $base_image with $COMMIT as the image of this name. The stage
# that compiles stays, for the next build finds its layers there; it gets a name, too, or each change
# of the sources would leave another one behind.
build_image() { # name, command...
    replace_image "$@" &&
        replace_image "$1-build" docker build -q -f conf/Dockerfile --target build \
            --build-arg "BASE=$base_image" --build-arg "COMMIT=$COMMIT" -t "$1-build" . >/dev/null
}

# Whether PROGRAMS names a directory with built programs, and the base image can run them.
can_copy_programs() {
    [ -n "${PROGRAMS:-}" ] &&
        [ "$(docker run --rm --network none "$base_image" grep VERSION_CODENAME /etc/os-release)" = \
            "$(grep VERSION_CODENAME /etc/os-release)" ]
}

# Builds only the last stage of conf/Dockerfile, with the programs of $PROGRAMS. That saves minutes.
copy_into_image() { # name
    local context status=0
    context=$(mktemp -d) && mkdir "$context/bin" && cp -r conf "$context" &&
        cp "$PROGRAMS"/{quorum,quorumctl} "$context/bin" || return 1
    ldd "$context"/bin/* | awk '$2 == "=>" { sub(".*/", "*/", $3); print $3 }' | sort -u |
        xargs dpkg -S | cut -d: -f1 | sort -u | grep -v -e -cross >"$context/bin/packages"
    sed '/ AS build$/,/^FROM/{/^FROM [^ ]*$/!d}; s|--from=build /src/||; s| /src/bin/| bin/|' \
        conf/Dockerfile >"$context/Dockerfile"
    replace_image "$1" docker build -q --build-arg "BASE=$base_image" -t "$1" "$context" || status=1
    rm -rf "$context"
    return $status
}

# Sets image: $IMAGE if it is set, or else one that is built from conf/Dockerfile.
quorum_image() {
    image=${IMAGE:-quorum-test}
    [ -z "${IMAGE:-}" ] || return 0
    debian_base_image || return 1
    echo "== building the image on $base_image"
    if can_copy_programs; then
        image=quorum-test-copied
        copy_into_image "$image"
        return
    fi
    COMMIT=$(src/base/version.sh)
    build_image "$image" docker build -q -f conf/Dockerfile --build-arg "BASE=$base_image" \
        --build-arg "COMMIT=$COMMIT" -t "$image" .
}
