/* expiry.c -- TTLs are the same on all nodes, whoever leads, sleeps, restarts or has a wrong clock.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "integration/suite.h"
#include "lib/check.h"
#include "lib/patience.h"
#include "lib/redis_client.h"
#include "lib/wall_clock.h"

enum {
    LONG_MS = 600000,
    /* How far a TTL may be from what this process's own clock says, because the log's clock is
     * slewed. The time that commands take does not count against it. */
    TOLERANCE_MS = 2000,
};

/* Seconds that the clocks of all machines are off, one after the other. */
static const int64_t steps[] = {3600, -7200};

/* Whether a deadline is the one that was given, or the same moment by clocks that were set since:
 * nodes reckon times of day anew once they have heard of each other's clocks. */
static bool is_deadline(int64_t deadline, int64_t given, uint32_t steps_count)
{
    bool is_same = deadline == given;
    for (uint32_t i = 0; i < steps_count && i < sizeof(steps) / sizeof(steps[0]); i++) {
        is_same = is_same || llabs(deadline - given - steps[i] * 1000) <= TOLERANCE_MS;
    }
    return is_same;
}

/* The key expiry:long, which was given LONG_MS at some time between sent_ms and answered_ms. */
struct lasting {
    uint64_t sent_ms, answered_ms;
    int64_t deadline;
};

static struct lasting set_lasting(redisContext *client)
{
    struct lasting key = {.sent_ms = check_now_ms()};
    expect(client, "+OK", "SET expiry:long v PX %d", LONG_MS);
    key.answered_ms = check_now_ms();
    key.deadline = redis_client_integer(client, "PEXPIRETIME expiry:long");
    return key;
}

/* Its PTTL and its deadline are the same on every node. */
static void check_ttl(struct cluster *cluster, struct lasting key, uint32_t steps_count)
{
    for (uint32_t i = 0; i < cluster->nodes_count; i++) {
        if (!cluster_is_serving(cluster, i)) {
            continue;
        }
        redisContext *client = redis_client_open(cluster->nodes[i].redis_port);
        int64_t exact = redis_client_integer(client, "PEXPIRETIME expiry:long");
        if (!is_deadline(exact, key.deadline, steps_count)) {
            FAIL("node-%u has deadline %lld, not %lld", i + 1, (long long)exact,
                 (long long)key.deadline);
        }
        int64_t most = LONG_MS - (int64_t)(check_now_ms() - key.answered_ms);
        int64_t left = redis_client_integer(client, "PTTL expiry:long");
        int64_t least = LONG_MS - (int64_t)(check_now_ms() - key.sent_ms);
        if (left < least - TOLERANCE_MS || left > most + TOLERANCE_MS) {
            FAIL("node-%u gives it %lld ms more, not %lld to %lld", i + 1, (long long)left,
                 (long long)least, (long long)most);
        }
        redisFree(client);
    }
}

static void check_gone(struct cluster *cluster, const char *key)
{
    for (uint32_t i = 0; i < cluster->nodes_count; i++) {
        redisContext *client = redis_client_open(cluster->nodes[i].redis_port);
        int64_t left = redis_client_integer(client, "PTTL %s", key);
        if (left != -2) {
            FAIL("node-%u gives %s %lld ms more, and it should be gone", i + 1, key,
                 (long long)left);
        }
        expect(client, ":0", "EXISTS %s", key);
        expect(client, "(nil)", "GET %s", key);
        redisFree(client);
    }
}

/* A key that is due goes with the next entry of the log, a moment later; from the first reply
 * that says so on, every node says so. */
static void wait_gone(struct cluster *cluster, const char *key)
{
    struct patience patience = patience_begin(cluster, PATIENCE_IDLE_MS);
    redisContext *client = redis_client_open(cluster->nodes[0].redis_port);
    while (redis_client_integer(client, "EXISTS %s", key) == 1) {
        if (!patience_lasts(&patience)) {
            FAIL("%s does not expire", key);
        }
        check_sleep_ms(5);
    }
    redisFree(client);
    check_gone(cluster, key);
}

/* The number of keys in the node's own state, not asking the others: what expires is removed
 * everywhere, and not only hidden. */
static void check_sizes(struct cluster *cluster, const char *size)
{
    cluster_check_agreement(cluster);
    for (uint32_t i = 0; i < cluster->nodes_count; i++) {
        redisContext *client = redis_client_open(cluster->nodes[i].redis_port);
        expect(client, "+OK", "READONLY");
        expect(client, size, "DBSIZE");
        redisFree(client);
    }
}

void test_expiry_is_the_same_everywhere(struct cluster *cluster)
{
    cluster_start(cluster);
    uint32_t leader = cluster_wait_leader(cluster);
    uint32_t follower = cluster_other(cluster, leader);
    redisContext *client = redis_client_open(cluster->nodes[follower].redis_port);
    struct lasting key = set_lasting(client);
    check_ttl(cluster, key, 0);
    expect(client, "+OK", "SET expiry:short v PX 1500");
    CHECK(redis_client_integer(client, "EXISTS expiry:short") == 1 ||
          check_now_ms() >= key.sent_ms + 1500);

    /* Another leader, within the life of the short one. */
    cluster_kill(cluster, leader);
    (void)cluster_wait_leader(cluster);
    check_ttl(cluster, key, 0);
    cluster_restart(cluster, leader);
    wait_gone(cluster, "expiry:short");
    CHECK(check_now_ms() >= key.sent_ms + 1500);
    check_sizes(cluster, ":1");

    /* Down while a key falls due: it is gone when they are back. */
    expect(client, "+OK", "SET expiry:short v PX 1000");
    redisFree(client);
    cluster_kill_all(cluster);
    check_sleep_ms(1000);
    cluster_start(cluster);
    wait_gone(cluster, "expiry:short");
    check_ttl(cluster, key, 0);
    check_sizes(cluster, ":1");
}

/* Returns false if the machine was so slow that the counter had expired before its INCR. */
static bool count_during_a_pause(struct cluster *cluster, uint32_t life_ms)
{
    enum { MARGIN_MS = 500 };
    uint32_t leader = cluster_wait_leader(cluster);
    uint32_t sleeper = cluster_other(cluster, leader);
    redisContext *client = redis_client_open(cluster->nodes[leader].redis_port);
    uint64_t sent_ms = check_now_ms();
    expect(client, "+OK", "SET expiry:counter 5 PX %u", life_ms);
    cluster_check_agreement(cluster);
    cluster_pause(cluster, sleeper);
    int64_t count = redis_client_integer(client, "INCR expiry:counter");
    CHECK(count == 6 || (count == 1 && check_now_ms() >= sent_ms + life_ms));
    check_sleep_ms(life_ms + MARGIN_MS);
    cluster_resume(cluster, sleeper);
    redisFree(client);
    return count == 6;
}

/* The divergence of RedisRaft: a counter falls due while a follower sleeps over its last INCR. */
void test_expiry_while_a_follower_sleeps(struct cluster *cluster)
{
    cluster_start(cluster);
    for (uint32_t life_ms = 1000; !count_during_a_pause(cluster, life_ms);) {
        life_ms *= 2;
    }
    wait_gone(cluster, "expiry:counter");
    check_sizes(cluster, ":0");
}

/* ---- A wall clock that jumps ---- */

void test_stepped_wall_clock(struct cluster *cluster)
{
    wall_clock_prepare(cluster);
    cluster_start(cluster);
    uint32_t leader = cluster_wait_leader(cluster);
    redisContext *client = redis_client_open(cluster->nodes[leader].redis_port);
    struct lasting key = set_lasting(client);
    for (uint32_t i = 0; i < 2; i++) {
        redisReply *before = redis_client_call(client, "TIME");
        wall_clock_set(cluster, steps[i]);
        redisReply *after = redis_client_call(client, "TIME");
        CHECK(llabs(atoll(after->element[0]->str) - atoll(before->element[0]->str)) > 3000);
        freeReplyObject(before);
        freeReplyObject(after);
        expect(client, "+OK", "SET expiry:any v");
        check_ttl(cluster, key, i + 1);
        redisFree(client);
        cluster_kill(cluster, leader);
        uint32_t next = cluster_wait_leader(cluster);
        check_ttl(cluster, key, i + 1);
        cluster_restart(cluster, leader);
        check_ttl(cluster, key, i + 1);
        leader = next;
        client = redis_client_open(cluster->nodes[leader].redis_port);
    }
    redisFree(client);
    cluster_check_agreement(cluster);
}
