# compose-shards.yml -- three shards of three nodes on one machine, with one volume per node.
#
#     docker-compose -f conf/compose-shards.yml up -d --build
#     redis-cli -p 7379 SET hello world                     (any Redis client)
#     redis-cli -c -p 6379 GET hello                        (a Redis Cluster client)
#     docker-compose -f conf/compose-shards.yml down        (-v also deletes the data)
#
# The service rebalance spreads the slots evenly and then exits. The nodes have no password, so the
# ports are published on the loopback address only. To use other ports, set REDIS_PORT_1,
# PLAIN_PORT_1, HTTP_PORT_1 and so on. Set any option of conf/quorum.conf as QUORUM_OPTION in
# x-options.
#
# With COMPOSE_PROFILES=archive, an archiver runs too. It writes to a volume, or to the s3:// URL in
# ARCHIVE. See docs/install.md, also for how to restore.

x-image: &image
  image: ${IMAGE:-quorum}
  build:
    context: ..
    dockerfile: conf/Dockerfile
    args:
      BASE: ${BASE:-debian:bookworm-slim}
      COMMIT: ${COMMIT:-}

x-node: &node
  <<: *image
  restart: unless-stopped
  stop_grace_period: 10s

x-options: &options
  # The hosts shard-N-0 to shard-N-2 bootstrap shard N (docker-entrypoint.sh).
  FOUNDERS: "3"
  QUORUM_BOOTSTRAP_NEEDS_ALL: ${RESTORED:-no}
  QUORUM_CLUSTER_ENABLED: "yes"
  QUORUM_PLAIN_PORT: "6380"

# The nodes announce the host's ports, so the archiver uses the host's network.
x-archive-tool: &archive-tool
  <<: *image
  network_mode: host
  healthcheck: {disable: true}
  environment: # passed on from your shell
    - REDISCLI_AUTH
    - AWS_ACCESS_KEY_ID
    - AWS_SECRET_ACCESS_KEY
    - AWS_SESSION_TOKEN
    - AWS_REGION
    - AWS_ENDPOINT_URL

services:
  shard-0-0:
    <<: *node
    hostname: shard-0-0
    environment:
      <<: *options
      QUORUM_ANNOUNCE_REDIS: localhost:${REDIS_PORT_1:-6379}
      QUORUM_ANNOUNCE_HTTP: localhost:${HTTP_PORT_1:-8001}
    ports:
      - "127.0.0.1:${REDIS_PORT_1:-6379}:6379"
      - "127.0.0.1:${PLAIN_PORT_1:-7379}:6380"
      - "127.0.0.1:${HTTP_PORT_1:-8001}:8001"
    volumes: ["shard-0-0:/data"]

  shard-0-1:
    <<: *node
    hostname: shard-0-1
    environment:
      <<: *options
      QUORUM_ANNOUNCE_REDIS: localhost:${REDIS_PORT_2:-6380}
      QUORUM_ANNOUNCE_HTTP: localhost:${HTTP_PORT_2:-8002}
    ports:
      - "127.0.0.1:${REDIS_PORT_2:-6380}:6379"
      - "127.0.0.1:${PLAIN_PORT_2:-7380}:6380"
      - "127.0.0.1:${HTTP_PORT_2:-8002}:8001"
    volumes: ["shard-0-1:/data"]

  shard-0-2:
    <<: *node
    hostname: shard-0-2
    environment:
      <<: *options
      QUORUM_ANNOUNCE_REDIS: localhost:${REDIS_PORT_3:-6381}
      QUORUM_ANNOUNCE_HTTP: localhost:${HTTP_PORT_3:-8003}
    ports:
      - "127.0.0.1:${REDIS_PORT_3:-6381}:6379"
      - "127.0.0.1:${PLAIN_PORT_3:-7381}:6380"
      - "127.0.0.1:${HTTP_PORT_3:-8003}:8001"
    volumes: ["shard-0-2:/data"]

  # Each shard registers through the previous one, so that its number matches its name.
  shard-1-0:
    <<: *node
    hostname: shard-1-0
    environment:
      <<: *options
      QUORUM_SHARD_OF: shard-0-0:9001
      QUORUM_ANNOUNCE_REDIS: localhost:${REDIS_PORT_4:-6382}
      QUORUM_ANNOUNCE_HTTP: localhost:${HTTP_PORT_4:-8004}
    ports:
      - "127.0.0.1:${REDIS_PORT_4:-6382}:6379"
      - "127.0.0.1:${PLAIN_PORT_4:-7382}:6380"
      - "127.0.0.1:${HTTP_PORT_4:-8004}:8001"
    volumes: ["shard-1-0:/data"]

  shard-1-1:
    <<: *node
    hostname: shard-1-1
    environment:
      <<: *options
      QUORUM_SHARD_OF: shard-0-0:9001
      QUORUM_ANNOUNCE_REDIS: localhost:${REDIS_PORT_5:-6383}
      QUORUM_ANNOUNCE_HTTP: localhost:${HTTP_PORT_5:-8005}
    ports:
      - "127.0.0.1:${REDIS_PORT_5:-6383}:6379"
      - "127.0.0.1:${PLAIN_PORT_5:-7383}:6380"
      - "127.0.0.1:${HTTP_PORT_5:-8005}:8001"
    volumes: ["shard-1-1:/data"]

  shard-1-2:
    <<: *node
    hostname: shard-1-2
    environment:
      <<: *options
      QUORUM_SHARD_OF: shard-0-0:9001
      QUORUM_ANNOUNCE_REDIS: localhost:${REDIS_PORT_6:-6384}
      QUORUM_ANNOUNCE_HTTP: localhost:${HTTP_PORT_6:-8006}
    ports:
      - "127.0.0.1:${REDIS_PORT_6:-6384}:6379"
      - "127.0.0.1:${PLAIN_PORT_6:-7384}:6380"
      - "127.0.0.1:${HTTP_PORT_6:-8006}:8001"
    volumes: ["shard-1-2:/data"]

  shard-2-0:
    <<: *node
    hostname: shard-2-0
    environment:
      <<: *options
      QUORUM_SHARD_OF: shard-1-0:9001
      QUORUM_ANNOUNCE_REDIS: localhost:${REDIS_PORT_7:-6385}
      QUORUM_ANNOUNCE_HTTP: localhost:${HTTP_PORT_7:-8007}
    ports:
      - "127.0.0.1:${REDIS_PORT_7:-6385}:6379"
      - "127.0.0.1:${PLAIN_PORT_7:-7385}:6380"
      - "127.0.0.1:${HTTP_PORT_7:-8007}:8001"
    volumes: ["shard-2-0:/data"]

  shard-2-1:
    <<: *node
    hostname: shard-2-1
    environment:
      <<: *options
      QUORUM_SHARD_OF: shard-1-0:9001
      QUORUM_ANNOUNCE_REDIS: localhost:${REDIS_PORT_8:-6386}
      QUORUM_ANNOUNCE_HTTP: localhost:${HTTP_PORT_8:-8008}
    ports:
      - "127.0.0.1:${REDIS_PORT_8:-6386}:6379"
      - "127.0.0.1:${PLAIN_PORT_8:-7386}:6380"
      - "127.0.0.1:${HTTP_PORT_8:-8008}:8001"
    volumes: ["shard-2-1:/data"]

  shard-2-2:
    <<: *node
    hostname: shard-2-2
    environment:
      <<: *options
      QUORUM_SHARD_OF: shard-1-0:9001
      QUORUM_ANNOUNCE_REDIS: localhost:${REDIS_PORT_9:-6387}
      QUORUM_ANNOUNCE_HTTP: localhost:${HTTP_PORT_9:-8009}
    ports:
      - "127.0.0.1:${REDIS_PORT_9:-6387}:6379"
      - "127.0.0.1:${PLAIN_PORT_9:-7387}:6380"
      - "127.0.0.1:${HTTP_PORT_9:-8009}:8001"
    volumes: ["shard-2-2:/data"]

  rebalance:
    <<: *image
    command: [quorumctl, rebalance, -h, shard-0-0, --wait-for-shards, "3"]
    depends_on: [shard-0-0]
    restart: on-failure
    healthcheck: {disable: true}
    tmpfs: /data # in place of the anonymous volume of the image

  archiver:
    <<: *archive-tool
    profiles: [archive]
    command: quorumctl backup --follow --to ${ARCHIVE:-/archive} --keep 7 -p ${REDIS_PORT_1:-6379}
    user: quorum
    restart: unless-stopped
    volumes: ["archive:/archive"]
    tmpfs: /data # in place of the anonymous volume of the image

  restore-0:
    <<: *archive-tool
    profiles: [restore]
    entrypoint: >-
      docker-entrypoint.sh restore ${ARCHIVE:-/archive} --id shard-0-0 --raft shard-0-0:9001
      --shard 0/3
    volumes: ["shard-0-0:/data", "archive:/archive:ro"]

  restore-1:
    <<: *archive-tool
    profiles: [restore]
    entrypoint: >-
      docker-entrypoint.sh restore ${ARCHIVE:-/archive} --id shard-1-0 --raft shard-1-0:9001
      --shard 1/3
    volumes: ["shard-1-0:/data", "archive:/archive:ro"]

  restore-2:
    <<: *archive-tool
    profiles: [restore]
    entrypoint: >-
      docker-entrypoint.sh restore ${ARCHIVE:-/archive} --id shard-2-0 --raft shard-2-0:9001
      --shard 2/3
    volumes: ["shard-2-0:/data", "archive:/archive:ro"]

volumes:
  archive:
  shard-0-0:
  shard-0-1:
  shard-0-2:
  shard-1-0:
  shard-1-1:
  shard-1-2:
  shard-2-0:
  shard-2-1:
  shard-2-2:
