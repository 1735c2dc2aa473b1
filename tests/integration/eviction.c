/* eviction.c -- maxmemory on real nodes: refused or evicted, all nodes hold the same keys. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "integration/suite.h"
#include "lib/check.h"
#include "lib/patience.h"
#include "lib/redis_client.h"

enum {
    LIMIT_BYTES = 1000000,
    VALUE_BYTES = 16000,
    /* Keys that never expire, a fifth of what there is room for, and twice that room of others. */
    LASTING_KEYS = 12,
    KEYS = 140,
    POLL_MS = 20,
};

static char value[VALUE_BYTES + 1];

static void set_limit(struct cluster *cluster, const char *policy, int bytes)
{
    for (uint32_t i = 0; i < cluster->nodes_count; i++) {
        redisContext *client = redis_client_open(cluster->nodes[i].redis_port);
        expect(client, "+OK", "CONFIG SET maxmemory-policy %s maxmemory %d", policy, bytes);
        redisFree(client);
    }
}

/* What counts against the limit. */
static uint64_t used_bytes(struct cluster *cluster, uint32_t node)
{
    return cluster_get_number(cluster, node, "used_memory") -
           cluster_get_number(cluster, node, "mem_not_counted_for_evict");
}

static void fill(redisContext *client, int from, int to, bool is_volatile)
{
    for (int i = from; i < to; i++) {
        expect(client, "+OK", is_volatile ? "SET evict:%d %s EX 10000" : "SET evict:%d %s", i,
               value);
    }
}

static int64_t count_lasting(redisContext *client)
{
    char words[LASTING_KEYS * 16] = "EXISTS";
    for (int i = 0; i < LASTING_KEYS; i++) {
        size_t size = strlen(words);
        (void)snprintf(words + size, sizeof(words) - size, " evict:%d", i);
    }
    return redis_client_integer(client, words);
}

/* Every node ends close below the limit, with the same keys. */
static void check_kept(struct cluster *cluster, const char *policy)
{
    struct patience patience = patience_begin(cluster, PATIENCE_IDLE_MS);
    for (uint32_t i = 0; i < cluster->nodes_count; i++) {
        while (used_bytes(cluster, i) > LIMIT_BYTES) {
            if (!patience_lasts(&patience)) {
                FAIL("%s: node-%u stays above the limit", policy, i + 1);
            }
            check_sleep_ms(POLL_MS);
        }
        CHECK(used_bytes(cluster, i) > LIMIT_BYTES * 8 / 10);
    }
    cluster_check_agreement(cluster);
}

/* The leader changes in the middle: the next one goes on. */
static void check_policy(struct cluster *cluster, const char *policy, bool is_killed)
{
    set_limit(cluster, policy, LIMIT_BYTES);
    uint32_t leader = cluster_wait_leader(cluster);
    uint32_t follower = cluster_other(cluster, leader);
    redisContext *client = redis_client_open(cluster->nodes[follower].redis_port);
    expect(client, "+OK", "FLUSHALL");
    fill(client, 0, LASTING_KEYS, false);
    fill(client, LASTING_KEYS, KEYS / 2, true);
    if (is_killed) {
        cluster_kill(cluster, leader);
    } else {
        expect(client, "+OK", "QUORUM TRANSFER %s", cluster->nodes[follower].name);
    }
    fill(client, KEYS / 2, KEYS, true);
    CHECK(cluster_get_number(cluster, follower, "evicted_keys") > 0);
    if (is_killed) {
        cluster_restart(cluster, leader);
        set_limit(cluster, policy, LIMIT_BYTES);
    }
    check_kept(cluster, policy);
    if (strncmp(policy, "volatile-", 9) == 0) {
        CHECK(count_lasting(client) == LASTING_KEYS);
    }
    redisFree(client);
}

void test_eviction_is_the_same_everywhere(struct cluster *cluster)
{
    static const char *const policies[] = {"volatile-lru",  "volatile-lfu", "volatile-random",
                                           "volatile-ttl",  "allkeys-lru",  "allkeys-lfu",
                                           "allkeys-random"};
    memset(value, 'v', VALUE_BYTES);
    cluster_start(cluster);
    for (size_t i = 0; i < sizeof(policies) / sizeof(policies[0]); i++) {
        check_policy(cluster, policies[i], i % 4 == 0);
    }
}

void test_without_eviction_writes_are_refused(struct cluster *cluster)
{
    static const char oom[] = "OOM command not allowed when used memory > 'maxmemory'.";
    memset(value, 'v', VALUE_BYTES);
    cluster_add_option(cluster, "--maxmemory=1000kb");
    cluster_start(cluster);
    uint32_t leader = cluster_wait_leader(cluster);
    uint32_t follower = cluster_other(cluster, leader);
    redisContext *client = redis_client_open(cluster->nodes[follower].redis_port);
    expect(client, "[\"maxmemory\", \"1024000\"]", "CONFIG GET maxmemory");
    int count = 0;
    redisReply *reply = NULL;
    do {
        freeReplyObject(reply);
        reply = redis_client_call(client, "SET evict:%d %s", count, value);
    } while (reply->type == REDIS_REPLY_STATUS && ++count < KEYS);
    CHECK(reply->type == REDIS_REPLY_ERROR);
    CHECK(strcmp(reply->str, oom) == 0);
    freeReplyObject(reply);
    CHECK(used_bytes(cluster, follower) > 1024000);
    CHECK(used_bytes(cluster, follower) < 1024000 + 2 * VALUE_BYTES);
    redisContext *other = redis_client_open(cluster->nodes[leader].redis_port);
    expect_error(other, oom, "APPEND evict:0 more");
    expect(other, ":1", "DEL evict:0");
    expect(other, ":1", "DEL evict:1");
    expect(other, "+OK", "SET evict:0 again");
    expect(client, "\"again\"", "GET evict:0");
    CHECK(cluster_get_number(cluster, leader, "evicted_keys") == 0);
    redisFree(other);
    redisFree(client);
    cluster_check_agreement(cluster);
}
