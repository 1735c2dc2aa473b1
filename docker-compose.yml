# docker-compose.yml -- a three-node cluster on one machine, with one volume per node.
#
#     docker-compose up -d --build         (or: docker compose up -d --build)
#     redis-cli -p 6380 SET hello world
#     curl "http://localhost:8003/get?key=hello"
#     docker-compose down                  (-v also deletes the data)
#
# The nodes have no password, so the ports are published on the loopback address only. Before you
# publish them with PUBLISH=0.0.0.0, set QUORUM_REQUIREPASS, QUORUM_CLUSTER_SECRET and
# QUORUM_CLUSTER_AUTH=required for each node below. To use other ports, set REDIS_PORT_1,
# HTTP_PORT_1, RAFT_PORT_1 and so on. Set any option of conf/quorum.conf as QUORUM_OPTION.
#
# With COMPOSE_PROFILES=archive, an archiver runs too. It writes to a volume, or to the s3:// URL in
# ARCHIVE. See docs/install.md, also for how to restore.

x-image: &image
  image: ${IMAGE:-quorum}
  build:
    context: .
    dockerfile: conf/Dockerfile
    args:
      BASE: ${BASE:-debian:bookworm-slim}
      COMMIT: ${COMMIT:-}

x-node: &node
  <<: *image
  restart: unless-stopped
  stop_grace_period: 10s
  healthcheck:
    test: ["CMD", "quorumctl", "ping", "--ready"]
    interval: 5s
    timeout: 5s
    retries: 6
    start_period: 300s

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
  node-1:
    <<: *node
    hostname: node-1
    environment:
      QUORUM_ID: node-1
      QUORUM_PORT: "9001"
      QUORUM_HTTP: "8001"
      QUORUM_REDIS: "6379"
      QUORUM_PEERS: node-1=node-1:9001,node-2=node-2:9002,node-3=node-3:9003
      QUORUM_BOOTSTRAP_NEEDS_ALL: ${RESTORED:-no}
      QUORUM_ANNOUNCE_HTTP: localhost:${HTTP_PORT_1:-8001}
      QUORUM_ANNOUNCE_REDIS: localhost:${REDIS_PORT_1:-6379}
    ports:
      - "${PUBLISH:-127.0.0.1}:${REDIS_PORT_1:-6379}:6379"
      - "${PUBLISH:-127.0.0.1}:${HTTP_PORT_1:-8001}:8001"
      - "${PUBLISH:-127.0.0.1}:${RAFT_PORT_1:-9001}:9001"
    volumes:
      - node-1:/data

  node-2:
    <<: *node
    hostname: node-2
    environment:
      QUORUM_ID: node-2
      QUORUM_PORT: "9002"
      QUORUM_HTTP: "8002"
      QUORUM_REDIS: "6380"
      QUORUM_PEERS: node-1=node-1:9001,node-2=node-2:9002,node-3=node-3:9003
      QUORUM_BOOTSTRAP_NEEDS_ALL: ${RESTORED:-no}
      QUORUM_ANNOUNCE_HTTP: localhost:${HTTP_PORT_2:-8002}
      QUORUM_ANNOUNCE_REDIS: localhost:${REDIS_PORT_2:-6380}
    ports:
      - "${PUBLISH:-127.0.0.1}:${REDIS_PORT_2:-6380}:6380"
      - "${PUBLISH:-127.0.0.1}:${HTTP_PORT_2:-8002}:8002"
      - "${PUBLISH:-127.0.0.1}:${RAFT_PORT_2:-9002}:9002"
    volumes:
      - node-2:/data

  node-3:
    <<: *node
    hostname: node-3
    environment:
      QUORUM_ID: node-3
      QUORUM_PORT: "9003"
      QUORUM_HTTP: "8003"
      QUORUM_REDIS: "6381"
      QUORUM_PEERS: node-1=node-1:9001,node-2=node-2:9002,node-3=node-3:9003
      QUORUM_BOOTSTRAP_NEEDS_ALL: ${RESTORED:-no}
      QUORUM_ANNOUNCE_HTTP: localhost:${HTTP_PORT_3:-8003}
      QUORUM_ANNOUNCE_REDIS: localhost:${REDIS_PORT_3:-6381}
    ports:
      - "${PUBLISH:-127.0.0.1}:${REDIS_PORT_3:-6381}:6381"
      - "${PUBLISH:-127.0.0.1}:${HTTP_PORT_3:-8003}:8003"
      - "${PUBLISH:-127.0.0.1}:${RAFT_PORT_3:-9003}:9003"
    volumes:
      - node-3:/data

  archiver:
    <<: *archive-tool
    profiles: [archive]
    command: quorumctl backup --follow --to ${ARCHIVE:-/archive} --keep 7 -p ${REDIS_PORT_1:-6379}
    user: quorum
    restart: unless-stopped
    volumes: ["archive:/archive"]
    tmpfs: /data # in place of the anonymous volume of the image

  restore:
    <<: *archive-tool
    profiles: [restore]
    entrypoint: >-
      docker-entrypoint.sh restore ${ARCHIVE:-/archive} --id node-1 --raft node-1:9001
    volumes: ["node-1:/data", "archive:/archive:ro"]

volumes:
  archive:
  node-1:
  node-2:
  node-3:
