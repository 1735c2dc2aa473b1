/* disks.c -- disks that are full, and disks that are slow (faults S11, S12, S18).
 *
 * Each node has a small file system of its own. What a node's own disk cannot hold is refused where
 * the client is, with DISKFULL; nothing else stops, and nobody has to be started again.
 */
#include <stdio.h>
#include <string.h>

#include "integration/load.h"
#include "integration/membership.h"
#include "integration/suite.h"
#include "lib/check.h"
#include "lib/disk_faults.h"
#include "lib/http_client.h"
#include "lib/patience.h"
#include "lib/redis_client.h"
#include "lib/small_disk.h"

enum {
    POLL_MS = 20,
    MEBIBYTE = 1024 * 1024,
    DISK_BYTES = 48 * MEBIBYTE,
    FREE_MIN_BYTES = 8 * MEBIBYTE,
};

static const struct load load = {"disk", 1, 2000, 500};

static void start_on_disks(struct cluster *cluster, uint64_t bytes)
{
    small_disk_begin();
    for (uint32_t node = 0; node < cluster->nodes_count; node++) {
        small_disk_mount(cluster->nodes[node].data, bytes);
    }
    cluster_add_option(cluster, "--disk-reserve=4mb");
    cluster_add_option(cluster, "--disk-free-min=8mb");
    cluster_add_option(cluster, "--snapshot-log-bytes=2mb");
    cluster_add_option(cluster, "--wal-max-bytes=1mb");
    /* Who leads is decided by room alone, and not by how busy the machine is. */
    cluster_add_option(cluster, "--election-timeout-min=500");
    cluster_add_option(cluster, "--election-timeout-max=1000");
    cluster_start(cluster);
    load_write(cluster, cluster_wait_leader(cluster), &load);
}

static void start_on_small_disks(struct cluster *cluster)
{
    start_on_disks(cluster, DISK_BYTES);
}

/* ---- Full ---- */

/* A follower also refuses writes while the leader's disk is low. That can be before it has measured
 * its own disk, so only a refusal that names the node shows that the node knows. */
static bool is_refusal_of_own_disk(const redisReply *reply, uint32_t node)
{
    char cause[64];
    (void)snprintf(cause, sizeof(cause), ", node-%u has too little free space", node + 1);
    return reply->type == REDIS_REPLY_ERROR && strncmp(reply->str, "DISKFULL ", 9) == 0 &&
           strstr(reply->str, cause) != NULL;
}

static void wait_write(struct cluster *cluster, uint32_t node, bool is_refused)
{
    redisContext *client = redis_client_open(cluster->nodes[node].redis_port);
    struct patience patience = patience_begin(cluster, PATIENCE_IDLE_MS);
    for (bool is_right = false; !is_right;) {
        redisReply *reply = redis_client_call(client, "SET disk:probe v");
        is_right =
            is_refused ? is_refusal_of_own_disk(reply, node) : reply->type == REDIS_REPLY_STATUS;
        if (!is_right && !patience_lasts(&patience)) {
            FAIL("node-%u answers a write with %s", node + 1, redis_client_show(reply));
        }
        freeReplyObject(reply);
        check_sleep_ms(POLL_MS);
    }
    redisFree(client);
}

/* What a node with a full disk does still: all but take new bytes in. */
static void check_refuses(struct cluster *cluster, uint32_t node)
{
    uint16_t http = cluster->nodes[node].http_port;
    wait_write(cluster, node, true);
    redisContext *client = redis_client_open(cluster->nodes[node].redis_port);
    expect_error(client, "DISKFULL ", "APPEND disk:0 more");
    expect_error(client, "DISKFULL ", "INCR disk:count");
    expect(client, "(nil)", "GET disk:count");
    expect_post_like(http, "/put", "{\"key\":\"disk:http\",\"value\":\"v\"}", 503,
                     "{\"ok\":false,\"error\":\"DISKFULL ");
    expect_get(http, "/get?key=disk:http", 404, "{\"ok\":false,\"error\":\"key not found\"}");
    expect_get(http, "/health", 200, "{\"ok\":true,\"disk\":\"low\"}");
    expect_text(http, "/livez", 200, "ok");
    expect_text(http, "/readyz", 503, "[-]disk failed: disk space is low");
    load_check(cluster, node, &load);
    CHECK(redis_client_integer(client, "DEL disk:probe") >= 0);
    expect(client, "+PONG", "PING");
    expect_post(http, "/delete?key=disk:probe", NULL, 200, "{\"ok\":true}");
    redisFree(client);
}

/* The others lead and take writes, all along. */
static void check_others_serve(struct cluster *cluster, uint32_t full)
{
    struct patience patience = patience_begin(cluster, PATIENCE_IDLE_MS);
    while (cluster_wait_leader(cluster) == full) {
        CHECK(patience_lasts(&patience));
        check_sleep_ms(POLL_MS);
    }
    for (uint32_t node = 0; node < cluster->nodes_count; node++) {
        if (node != full) {
            wait_write(cluster, node, false);
        }
    }
}

static void check_membership_works(struct cluster *cluster, uint32_t full)
{
    redisContext *client = redis_client_open(cluster->nodes[full].redis_port);
    CHECK(redis_client_integer(client, "QUORUM ADD node-9 127.0.0.1:%u LEARNER",
                               cluster_free_port()) > 0);
    CHECK(redis_client_integer(client, "QUORUM REMOVE node-9") > 0);
    redisFree(client);
}

void test_nearly_full_disk(struct cluster *cluster)
{
    start_on_small_disks(cluster);
    for (uint32_t i = 0; i < cluster->nodes_count; i++) {
        /* First the leader, wherever that is by then. */
        uint32_t full = i == 0 ? cluster_wait_leader(cluster) : i - 1;
        const char *path = cluster->nodes[full].data;
        small_disk_fill(path, FREE_MIN_BYTES / 2);
        check_refuses(cluster, full);
        check_others_serve(cluster, full);
        check_membership_works(cluster, full);
        small_disk_empty(path);
        wait_write(cluster, full, false);
        load_check(cluster, full, &load);
    }
    cluster_check_agreement(cluster);
}

/* What is only kept of the log's past goes before anything is refused. */
void test_kept_log_gives_way(struct cluster *cluster)
{
    enum { BYTES = 4 * DISK_BYTES, VALUE_BYTES = 100000, WRITES = BYTES / VALUE_BYTES };
    static char value[VALUE_BYTES];
    memset(value, 'v', sizeof(value));
    cluster_add_option(cluster, "--keep-log=7");
    start_on_disks(cluster, BYTES);
    redisContext *client = redis_client_open(cluster->nodes[0].redis_port);
    for (uint32_t i = 0; i < WRITES; i++) {
        expect(client, "+OK", "SET disk:kept:%u %b", i % 20, value, sizeof(value));
    }
    redisFree(client);
    for (uint32_t node = 0; node < cluster->nodes_count; node++) {
        CHECK(cluster_count_in_log(cluster, node,
                                   "has reached a third of the available disk space") > 0);
    }
    load_check(cluster, 0, &load);
    cluster_check_agreement(cluster);
}

/* All of them at once: nobody has room to lead, and still all but new bytes is served. */
void test_all_disks_nearly_full(struct cluster *cluster)
{
    start_on_small_disks(cluster);
    for (uint32_t node = 0; node < cluster->nodes_count; node++) {
        small_disk_fill(cluster->nodes[node].data, FREE_MIN_BYTES / 2);
    }
    for (uint32_t node = 0; node < cluster->nodes_count; node++) {
        check_refuses(cluster, node);
        check_membership_works(cluster, node);
    }
    for (uint32_t node = 0; node < cluster->nodes_count; node++) {
        small_disk_empty(cluster->nodes[node].data);
    }
    for (uint32_t node = 0; node < cluster->nodes_count; node++) {
        wait_write(cluster, node, false);
    }
    load_check(cluster, 0, &load);
    cluster_check_agreement(cluster);
}

/* More entries than a leader sends ahead of what a follower has on its disk. */
static void count_elsewhere(struct cluster *cluster, uint32_t full)
{
    enum { COUNTS = 3000 };
    redisContext *client = redis_client_open(cluster->nodes[(full + 1) % 3].redis_port);
    redisContext *reader = redis_client_open(cluster->nodes[full].redis_port);
    for (int i = 1; i <= COUNTS; i++) {
        CHECK(redis_client_integer(client, "INCR disk:full-%u", full) == i);
        if (i % (COUNTS / 10) == 0) {
            CHECK(redis_client_integer(reader, "EXISTS disk:full-%u", full) == 1);
        }
    }
    expect(reader, "\"3000\"", "GET disk:full-%u", full);
    redisFree(reader);
    redisFree(client);
}

/* Not a byte is left, and entries keep coming from the others. The node has them in memory alone
 * and answers reads; it must neither end nor lose anything, and writes them when there is room
 * again. */
void test_full_disk(struct cluster *cluster)
{
    /* The last node's own files take about 30 MB. Without the ballast, it must have room again. */
    enum { ROUNDS = 3, BYTES = DISK_BYTES + 24 * MEBIBYTE };
    start_on_disks(cluster, BYTES);
    for (uint32_t full = 0; full < cluster->nodes_count; full++) {
        const char *path = cluster->nodes[full].data;
        pid_t pid = cluster->nodes[full].pid;
        struct load meanwhile = {"meanwhile", full, 1000, 2000};
        struct patience patience = patience_begin(cluster, PATIENCE_IDLE_MS);
        do { /* A running snapshot or merge can free space before the leader sees a low disk. */
            CHECK(patience_lasts(&patience));
            small_disk_fill(path, 0);
            check_sleep_ms(POLL_MS);
        } while (cluster_wait_leader(cluster) == full);
        check_others_serve(cluster, full);
        for (uint32_t round = 0; round < ROUNDS; round++) {
            meanwhile.generation = full * ROUNDS + round;
            load_write(cluster, (full + 1) % 3, &meanwhile);
            small_disk_fill(path, 0); /* what it gave up of its own goes too */
            load_check(cluster, full, &meanwhile);
        }
        count_elsewhere(cluster, full);
        check_others_serve(cluster, full);
        small_disk_empty(path);
        wait_write(cluster, full, false);
        cluster_check_agreement(cluster);
        load_check(cluster, full, &meanwhile);
        CHECK(cluster->nodes[full].pid == pid);
    }
    for (uint32_t node = 0; node < cluster->nodes_count; node++) {
        cluster_kill(cluster, node);
        cluster_restart(cluster, node);
    }
    (void)cluster_wait_leader(cluster);
    load_check(cluster, 0, &load);
    cluster_check_agreement(cluster);
}

/* A node that is started on a full disk waits for room, or says so; it does not lose anything. */
void test_start_on_full_disk(struct cluster *cluster)
{
    start_on_small_disks(cluster);
    uint32_t full = cluster_other(cluster, cluster_wait_leader(cluster));
    const char *path = cluster->nodes[full].data;
    cluster_kill(cluster, full);
    small_disk_fill(path, 0);
    cluster_restart(cluster, full);
    load_check(cluster, full, &load);
    wait_write(cluster, full, true);
    small_disk_empty(path);
    wait_write(cluster, full, false);
    cluster_check_agreement(cluster);
}

/* ---- Slow ---- */

void test_slow_disk(struct cluster *cluster)
{
    enum { TERMS_MAX = 6 };
    disk_faults_prepare(cluster);
    cluster_start(cluster);
    uint32_t slow = cluster_wait_leader(cluster);
    uint64_t term = cluster_get_number(cluster, slow, "raft_term");
    redisContext *client =
        redis_client_open(cluster->nodes[cluster_other(cluster, slow)].redis_port);
    expect(client, ":1", "INCR slow");
    disk_faults_slow(cluster, slow, 2500);
    uint64_t begun_ms = check_now_ms();
    struct patience patience = patience_begin(cluster, PATIENCE_IDLE_MS);
    int64_t count = 1;
    do { /* Each must be answered, be it late. */
        CHECK(redis_client_integer(client, "INCR slow") == ++count);
        CHECK(patience_lasts(&patience));
    } while (cluster_wait_leader(cluster) == slow);
    check_note("leadership handed over after %llu ms",
               (unsigned long long)(check_now_ms() - begun_ms));
    uint64_t quick_ms = check_now_ms();
    for (int i = 0; i < 100; i++) {
        CHECK(redis_client_integer(client, "INCR slow") == ++count);
    }
    check_note("then 100 writes in %llu ms", (unsigned long long)(check_now_ms() - quick_ms));
    /* It stays where it is, slow as the one may be. */
    uint32_t leader = cluster_wait_leader(cluster);
    CHECK(leader != slow);
    CHECK(cluster_get_number(cluster, leader, "raft_term") <= term + TERMS_MAX);
    disk_faults_slow(cluster, slow, 0);
    redisFree(client);
    cluster_check_agreement(cluster);
}

/* The error can only come while the write hangs: afterwards, the reply would be its result. */
void test_hung_disks(struct cluster *cluster)
{
    disk_faults_prepare(cluster);
    cluster_start(cluster);
    uint32_t leader = cluster_wait_leader(cluster);
    redisContext *client = redis_client_open(cluster->nodes[leader].redis_port);
    for (int64_t count = 1; count <= 100; count++) {
        CHECK(redis_client_integer(client, "INCR hung") == count);
    }
    expect(client, "+OK", "CONFIG SET request-timeout 1500");
    for (uint32_t i = 0; i < cluster->nodes_count; i++) {
        disk_faults_slow(cluster, i, 600 * 1000);
    }
    redisReply *reply = redisCommand(client, "INCR hung");
    CHECK(reply != NULL && reply->type == REDIS_REPLY_ERROR);
    freeReplyObject(reply);
    expect(client, "+OK", "READONLY");
    expect(client, "\"100\"", "GET hung");
    redisFree(client);
    cluster_kill_all(cluster);
}
