/* memory.c -- without maxmemory, nodes with different memory limits refuse writes and stay up. */
#include <string.h>
#include <sys/resource.h>

#include "integration/suite.h"
#include "lib/check.h"
#include "lib/patience.h"
#include "lib/redis_client.h"

enum {
    MB = 1024 * 1024,
    SMALL_NODE = 1,
    SMALL_MB = 192,
    LARGE_MB = 1024,
    PIPELINE_BYTES = 4 * MB,
    COMMAND_BYTES = 48, /* about, without the value */
    POLL_MS = 20,
};

static char value[MB];

/* The node inherits the limit that this process has meanwhile. */
static void launch_all(struct cluster *cluster)
{
    struct rlimit own;
    CHECK(getrlimit(RLIMIT_DATA, &own) == 0);
    for (uint32_t i = 0; i < cluster->nodes_count; i++) {
        struct rlimit limit = {(rlim_t)(i == SMALL_NODE ? SMALL_MB : LARGE_MB) * MB, own.rlim_max};
        CHECK(setrlimit(RLIMIT_DATA, &limit) == 0);
        cluster_launch(cluster, i);
    }
    CHECK(setrlimit(RLIMIT_DATA, &own) == 0);
    for (uint32_t i = 0; i < cluster->nodes_count; i++) {
        cluster_wait_answer(cluster, i);
        cluster_wait_served(cluster, i);
    }
}

/* Pipelines a command, which takes a number and a value, until it is refused. */
static void fill(struct cluster *cluster, const char *format, size_t value_bytes)
{
    redisContext *client = redis_client_open(cluster->nodes[0].redis_port);
    int count = (int)(PIPELINE_BYTES / (value_bytes + COMMAND_BYTES));
    bool is_refused = false;
    for (int sent = 0; !is_refused; sent += count) {
        CHECK(sent / count < SMALL_MB * MB / PIPELINE_BYTES);
        for (int i = 0; i < count; i++) {
            CHECK(redisAppendCommand(client, format, sent + i, value, value_bytes) == REDIS_OK);
        }
        for (int i = 0; i < count; i++) {
            redisReply *reply = NULL;
            CHECK(redisGetReply(client, (void **)&reply) == REDIS_OK);
            if (reply->type == REDIS_REPLY_ERROR && strncmp(reply->str, "OOM ", 4) == 0) {
                CHECK(strstr(reply->str, "node-2 has a memory limit of 192 MB") != NULL);
                is_refused = true;
            }
            freeReplyObject(reply);
        }
    }
    expect(client, "[\"maxmemory\", \"0\"]", "CONFIG GET maxmemory");
    redisFree(client);
    for (uint32_t i = 0; i < cluster->nodes_count; i++) {
        cluster_wait_served(cluster, i);
    }
}

/* Afterwards the small node can hold as much as at first. */
static void flush(struct cluster *cluster, uint64_t safe_bytes)
{
    redisContext *client = redis_client_open(cluster->nodes[0].redis_port);
    expect(client, "+OK", "FLUSHALL");
    struct patience patience = patience_begin(cluster, PATIENCE_IDLE_MS);
    while (cluster_get_number(cluster, 0, "memory_safe_limit") < safe_bytes ||
           cluster_get_number(cluster, 0, "used_memory_dataset") > MB) {
        CHECK(patience_lasts(&patience));
        check_sleep_ms(POLL_MS);
    }
    expect(client, "+OK", "SET again 1");
    redisFree(client);
}

void test_smallest_member_limits_the_data(struct cluster *cluster)
{
#ifdef __SANITIZE_ADDRESS__
    check_skip("AddressSanitizer does not run under RLIMIT_DATA");
#endif
    cluster_add_option(cluster, "--election-timeout-min=1000");
    cluster_add_option(cluster, "--election-timeout-max=2000");
    launch_all(cluster);
    uint64_t safe_bytes = cluster_get_number(cluster, SMALL_NODE, "memory_safe_limit");
    CHECK(safe_bytes > SMALL_MB * MB / 8);
    fill(cluster, "SET key:%d %b", 400);
    flush(cluster, safe_bytes);
    fill(cluster, "HSET hash field:%d %b", 400);
    flush(cluster, safe_bytes);
    fill(cluster, "SET key:%d %b", MB);
    cluster_kill_all(cluster);
    launch_all(cluster);
    cluster_check_agreement(cluster);
}
