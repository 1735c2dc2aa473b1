/* scripts.c -- a script that does not end costs no leader, and any node can have it end on all; a
 * debugged one is noticed by nobody. */
#include <glob.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>

#include "base/level.h"
#include "integration/suite.h"
#include "lib/check.h"
#include "lib/redis_client.h"

enum { TRIES = 1000, TRY_MS = 10 };

static bool begins(const redisReply *reply, const char *text)
{
    return reply->type == REDIS_REPLY_ERROR && strncmp(reply->str, text, strlen(text)) == 0;
}

/* All nodes have to know each other first. */
static void wait_for_scripts(struct cluster *cluster)
{
    char level[8];
    (void)snprintf(level, sizeof(level), "%d", LEVEL_LATEST);
    for (uint32_t i = 0; i < cluster->nodes_count; i++) {
        cluster_wait_raft_field(cluster, i, "raft_level", level);
    }
}

/* ---- Long ones ---- */

/* Sends a command whose reply is fetched later. */
static void send_script(redisContext *client, const char *text)
{
    int is_written = 0;
    CHECK(redisAppendCommand(client, "EVAL %s 0", text) == REDIS_OK);
    while (is_written == 0) {
        CHECK(redisBufferWrite(client, &is_written) == REDIS_OK);
    }
}

/* Until clients of a node are answered BUSY, or no longer. */
static void wait_until(const struct cluster *cluster, uint32_t node, bool is_wanted)
{
    redisContext *client = redis_client_open(cluster->nodes[node].redis_port);
    bool is_busy = !is_wanted;
    for (uint32_t i = 0; i < TRIES && is_busy != is_wanted; i++) {
        check_sleep_ms(TRY_MS);
        redisReply *reply = redis_client_call(client, "PING");
        is_busy = begins(reply, "BUSY ");
        freeReplyObject(reply);
    }
    CHECK(is_busy == is_wanted);
    redisFree(client);
}

void test_long_scripts(struct cluster *cluster)
{
    cluster_add_option(cluster, "--busy-reply-threshold=100");
    cluster_start(cluster);
    uint32_t leader = cluster_wait_leader(cluster);
    uint64_t term = cluster_get_number(cluster, leader, "raft_term");
    wait_for_scripts(cluster);
    for (uint32_t i = 0; i < cluster->nodes_count; i++) {
        uint32_t other = (i + 1) % cluster->nodes_count;
        redisContext *client = redis_client_open(cluster->nodes[i].redis_port);
        redisContext *killer = redis_client_open(cluster->nodes[other].redis_port);
        send_script(client, "while true do end");
        wait_until(cluster, other, true);
        expect(killer, "+OK", "SCRIPT KILL");
        redisReply *reply = NULL;
        CHECK(redisGetReply(client, (void **)&reply) == REDIS_OK);
        CHECK(begins(reply, "ERR Script killed by user"));
        freeReplyObject(reply);
        redisFree(killer);
        redisFree(client);
        for (uint32_t j = 0; j < cluster->nodes_count; j++) {
            wait_until(cluster, j, false); /* they are at it a little longer */
        }
    }
    CHECK(cluster_get_number(cluster, leader, "raft_term") == term);
    cluster_check_agreement(cluster);
}

/* ---- Debugged ones ---- */

#define STOPPED "[+* Stopped at %u, stop reason = step over, +-> %u   %s]"
#define FIRST "redis.call('set', KEYS[1], 'debugged')"
#define SECOND "return redis.call('get', KEYS[1])"

/* Returns a child of the node that is not reaped yet, or 0. Linux lists children by thread, and the
 * standby thread forks if it runs the loop during a slow write. */
static int find_child(const struct cluster *cluster, uint32_t node)
{
    char pattern[64];
    glob_t lists;
    int child = 0;
    (void)snprintf(pattern, sizeof(pattern), "/proc/%d/task/*/children",
                   (int)cluster->nodes[node].pid);
    CHECK(glob(pattern, 0, NULL, &lists) == 0);
    for (size_t i = 0; i < lists.gl_pathc && child == 0; i++) {
        FILE *file = fopen(lists.gl_pathv[i], "re");
        if (file != NULL) {
            child = fscanf(file, "%d", &child) == 1 ? child : 0;
            (void)fclose(file);
        }
    }
    globfree(&lists);
    return child;
}

static void wait_for_no_child(const struct cluster *cluster, uint32_t node)
{
    for (uint32_t i = 0; i < TRIES && find_child(cluster, node) != 0; i++) {
        check_sleep_ms(TRY_MS);
    }
    CHECK(find_child(cluster, node) == 0);
}

/* A client whose script has stopped before its first line. */
static redisContext *begin(const struct cluster *cluster, uint32_t node, const char *key)
{
    char stopped[256];
    redisContext *author = redis_client_open(cluster->nodes[node].redis_port);
    (void)snprintf(stopped, sizeof(stopped), STOPPED, 1, 1, FIRST);
    expect(author, "+OK", "SCRIPT DEBUG YES");
    expect(author, stopped, "EVAL %s 1 %s", FIRST "\n" SECOND, key);
    CHECK(find_child(cluster, node) != 0);
    return author;
}

void test_debugged_scripts(struct cluster *cluster)
{
    static const char key[] = "debugger:{c}";
    wait_for_scripts(cluster);
    for (uint32_t i = 0; i < cluster->nodes_count; i++) {
        redisContext *other = redis_client_open(cluster->nodes[i].redis_port);
        expect(other, "+OK", "SET %s before", key);
        redisContext *author = begin(cluster, i, key);
        expect(author, "[+<value> {\"debugger:{c}\"}]", "p KEYS");
        expect(author, "[+<redis> get debugger:{c}, +<reply> \"before\"]", "r get %s", key);
        expect(other, "+OK", "SET %s meanwhile", key); /* the node goes on */
        expect(author,
               "[+<redis> set debugger:{c} debugged, +<reply> \"+OK\", "
               "+* Stopped at 2, stop reason = step over, +-> 2   " SECOND "]",
               "s");
        expect(author, "[+<endsession>]", "c");
        redisReply *reply = NULL;
        CHECK(redisGetReply(author, (void **)&reply) == REDIS_OK);
        CHECK(reply->type == REDIS_REPLY_STRING && strcmp(reply->str, "debugged") == 0);
        freeReplyObject(reply);
        redisFree(author);
        expect(other, "\"meanwhile\"", "GET %s", key);
        redisFree(other);
        wait_for_no_child(cluster, i);
        redisFree(begin(cluster, i, key)); /* and leaves */
        wait_for_no_child(cluster, i);
    }
    cluster_check_agreement(cluster);
}

void test_stop_with_debugged_script(struct cluster *cluster)
{
    cluster_start(cluster);
    wait_for_scripts(cluster);
    redisContext *author = begin(cluster, 0, "k");
    int child = find_child(cluster, 0);
    cluster_stop(cluster, 0);
    CHECK(kill(child, 0) != 0);
    redisFree(author);
}
