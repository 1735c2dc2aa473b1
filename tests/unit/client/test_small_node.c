/* test_small_node.c -- clients cannot use up a node's memory with buffers or scripts. */
#include <stdio.h>
#include <string.h>

#include "client/client_memory.h"
#include "client/executor_internal.h"
#include "client/stats/client_stats.h"
#include "lib/unit.h"
#include "replica/resources/memory_guard.h"
#include "unit/replica/three_nodes.h"

/* Under this limit, a node has a capacity of 2 MB, and the data may take 1 MB. */
enum { LIMIT_BYTES = 16 << 20, TEXT_BYTES = 20 * 1000, TRIES_MAX = 200 };

static struct lab_client *open_small(void)
{
    const struct memory_measurement measurement = {PEER_MEMORY_CGROUP, LIMIT_BYTES, LIMIT_BYTES,
                                                   LIMIT_BYTES};
    struct lab_node *leader = open_three(1);
    lab_begin_turn(leader);
    memory_guard_measured(leader->replica, &measurement);
    lab_run_for(&lab, 20);
    return &clients[leader->number];
}

/* Sends two words and a long Lua comment that differs with number. */
static const char *send_text(struct lab_client *client, const char *name, const char *key,
                             int number)
{
    static char text[TEXT_BYTES + 1];
    (void)snprintf(text, sizeof(text), "--%0*d", TEXT_BYTES - 2, number);
    const struct slice arguments[] = {slice_of_string(name), slice_of_string(key),
                                      slice_of_string(text)};
    lab_client_send(client, arguments, 3);
    return lab_client_hear(client, 50);
}

/* Returns how many were taken before the first error, which must be OOM. */
static int send_until_refused(struct lab_client *client, const char *name, const char *key)
{
    for (int i = 0; i < TRIES_MAX; i++) {
        const char *reply = send_text(client, name, key, i);
        if (reply[0] == '-') {
            CU_ASSERT(unit_begins(reply, "-OOM "));
            return i;
        }
    }
    return TRIES_MAX;
}

UNIT_TEST(small_node, a_transaction_is_refused_while_it_is_queued)
{
    struct lab_client *client = open_small();
    expect(client, "MULTI", "+OK\r\n");
    int count = send_until_refused(client, "SET", "a");
    CU_ASSERT(count > 10 && count < 30);
    CU_ASSERT(unit_begins(ask(client, "EXEC"), "-EXECABORT"));
    close_three();
}

UNIT_TEST(small_node, stored_scripts_stop_a_little_beyond_the_safe_limit)
{
    struct lab_client *client = open_small();
    int count = send_until_refused(client, "SCRIPT", "LOAD");
    CU_ASSERT(count > 30 && count < 70);
    expect(client, "EVAL return(1) 0", ":1\r\n");
    expect(client, "SCRIPT FLUSH", "+OK\r\n");
    CU_ASSERT_EQUAL(send_text(client, "SCRIPT", "LOAD", 0)[0], '$');
    close_three();
}

UNIT_TEST(small_node, the_largest_client_is_closed_without_maxmemory_clients)
{
    struct lab_client *client = open_small();
    struct executor *executor = client->session->executor;
    struct lab_client large = {0};
    lab_client_open(&large, client->node, NULL);
    session_note_input(client->session, 400 * 1000, 400 * 1000);
    executor_evict_clients(executor);
    CU_ASSERT_EQUAL(executor->stats->evicted_clients, 0);
    CU_ASSERT_TRUE(session_input_fits(client->session));
    session_note_input(large.session, 700 * 1000, 1200 * 1000);
    CU_ASSERT_FALSE(session_input_fits(large.session));
    executor_evict_clients(executor);
    CU_ASSERT_EQUAL(executor->stats->evicted_clients, 1);
    expect(client, "PING", "+PONG\r\n");
    lab_client_deinit(&large);
    close_three();
}

UNIT_TEST(small_node, a_digest_that_needs_too_large_a_copy_is_refused)
{
    struct lab_client *client = open_small();
    for (int i = 0; i < 30; i++) {
        CU_ASSERT_EQUAL(send_text(client, "RPUSH", "list", i)[0], ':');
        if (i == 10) {
            CU_ASSERT_EQUAL(ask(client, "DEBUG DIGEST")[0], '+');
        }
    }
    CU_ASSERT(unit_begins(ask(client, "DEBUG DIGEST"), "-OOM "));
    CU_ASSERT(unit_begins(ask(client, "DEBUG DIGEST-VALUE list"), "*1\r\n-OOM "));
    close_three();
}

UNIT_TEST(small_node, a_script_that_deletes_first_cannot_add_data_for_ever)
{
    struct lab_client *client = open_small();
    const char *script =
        "EVAL redis.call('DEL','a')return(redis.call('RPUSH','q',('x'):rep(9000))) 0";
    int count = 0;
    while (count < TRIES_MAX && ask(client, script)[0] == ':') {
        count++;
    }
    CU_ASSERT(count > 60 && count < 140);
    CU_ASSERT(unit_begins(ask(client, script), "-OOM "));
    expect(client, "EVAL return(redis.call('DEL','q')) 0", ":1\r\n");
    expect(client, script, ":1\r\n");
    close_three();
}

UNIT_TEST(small_node, pending_entries_of_consumer_groups_stop_at_the_safe_limit)
{
    struct lab_client *client = open_small();
    const char *fill = "EVAL for\ti=1,2000\tdo\tredis.call('XADD','x',i,'f',1)end 0";
    CU_ASSERT_STRING_EQUAL(lab_client_ask(client, fill, 5000), "$-1\r\n");
    const char *reply = "";
    char words[64];
    for (int i = 0; i < 40; i++) {
        (void)snprintf(words, sizeof(words), "XGROUP CREATE x g%d 0", i);
        expect(client, words, "+OK\r\n");
    }
    for (int i = 0; i < 40 && reply[0] != '-'; i++) {
        (void)snprintf(words, sizeof(words), "XREADGROUP GROUP g%d c STREAMS x >", i);
        reply = ask(client, words);
    }
    CU_ASSERT(unit_begins(reply, "-OOM "));
    close_three();
}

UNIT_TEST(small_node, limits_the_memory_of_scripts_on_all_nodes)
{
    struct lab_client *client = open_small();
    const char *const names[] = {"EVAL", "EVAL_RO"};
    for (size_t i = 0; i < 2; i++) {
        char words[128];
        (void)snprintf(words, sizeof(words), "%s return#('x'):rep(200000) 0", names[i]);
        expect(client, words, ":200000\r\n");
        (void)snprintf(words, sizeof(words), "%s return#('x'):rep(9000000) 0", names[i]);
        CU_ASSERT(unit_begins(ask(client, words), "-ERR "));
    }
    close_three();
}
