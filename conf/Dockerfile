# Dockerfile -- the image of a Quorum node. Build from the root of the repository:
#
#     docker build -f conf/Dockerfile -t quorum .
#
# BASE may be any image of Debian 12 or later with apt.
ARG BASE=debian:bookworm-slim

FROM ${BASE} AS build
WORKDIR /src
COPY deps deps
RUN deps/install.sh build
COPY Makefile ./
COPY src src
COPY conf/prometheus/alerts.yml conf/prometheus/
# Variables for make, such as FLAGS_release=-O0.
ARG MAKEFLAGS
RUN make -j"$(nproc)"
# Record the commit from the parts of .git that .dockerignore includes, if .git exists. Makefile is
# listed because COPY needs at least one existing file. This does not detect uncommitted changes.
# To record those too, pass --build-arg COMMIT="$(src/base/version.sh)".
COPY Makefile .gi[t] .git/
ARG COMMIT
RUN make \
    && ldd bin/quorum bin/quorumctl | awk '$2 == "=>" { print $3 }' | sort -u \
        | while read -r library; do dpkg -S "*/$(basename "$library")"; done \
        | cut -d: -f1 | sort -u > bin/packages

FROM ${BASE}
COPY --from=build /src/bin/packages /usr/share/quorum/packages
# The Helm chart sets cluster-wide options with redis-cli. quorumctl verifies S3 with ca-certificates.
RUN apt-get update \
    && xargs apt-get install -y --no-install-recommends redis-tools ca-certificates \
        < /usr/share/quorum/packages \
    && rm -rf /var/lib/apt/lists/* \
    && groupadd --system --gid 999 quorum \
    && useradd --system --uid 999 --gid quorum --home-dir /data --no-create-home quorum \
    && install -d -m 0700 -o quorum -g quorum /data /archive
COPY --from=build /src/bin/quorum /src/bin/quorumctl /usr/local/bin/
COPY conf/docker-entrypoint.sh /usr/local/bin/
COPY conf/quorum.conf /usr/share/quorum/quorum.conf

VOLUME /data
WORKDIR /data
EXPOSE 6379 8001 9001
STOPSIGNAL SIGTERM
# quorumctl reads port, TLS files, QUORUM_USER and password from the environment. See docs/security.md.
HEALTHCHECK --interval=5s --timeout=5s --start-period=300s --retries=6 \
    CMD ["quorumctl", "ping", "--ready"]
ENTRYPOINT ["docker-entrypoint.sh"]
CMD ["quorum"]
