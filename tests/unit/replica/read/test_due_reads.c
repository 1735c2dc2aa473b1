/* test_due_reads.c -- no read sees a key or field after its TTL, however long a commit takes. */
#include <string.h>

#include "kv/keyspace/keyspace_peek.h"
#include "lib/unit.h"
#include "replica/read/due_reads.h"
#include "replica/replica_internal.h"
#include "unit/replica/three_nodes.h"

enum { DISK_MS = 60, TTL_MS = 1000 };

static struct lab_node *open_slow(uint64_t seed)
{
    struct lab_node *leader = open_three(seed);
    expect(&clients[0], "SET lasting 1", "+OK\r\n");
    for (uint32_t i = 0; i < 3; i++) {
        lab.nodes[i].disk.delay_ms_min = DISK_MS;
    }
    return leader;
}

/* Key k and the fields "f" of the hashes h and only expire. Runs until some time after that. */
static void run_to_expiry(struct lab_node *leader, int64_t after_ms)
{
    struct lab_client *client = &clients[leader->number];
    (void)ask(client, "HSET h g 2");
    lab_client_say(client, "SET k 1 PX 1000");
    lab_client_say(client, "HSETEX h PX 1000 FIELDS 1 f 1");
    expect(client, "HSETEX only PX 1000 FIELDS 1 f 1", "+OK\r\n:1\r\n:1\r\n");
    int64_t left_ms = keyspace_next_expiry(leader->replica->keyspace) -
                      log_clock_estimate(&leader->replica->clock, lab_node_ms(leader));
    CU_ASSERT_FATAL(left_ms > 0 && left_ms < TTL_MS);
    lab_run_for(&lab, (uint64_t)(left_ms + after_ms));
}

static const char *const reads[][2] = {
    {"GET k", "$-1\r\n"},
    {"EXISTS lasting k", ":1\r\n"},
    {"PTTL k", ":-2\r\n"},
    {"EXISTS only", ":0\r\n"},
    {"KEYS k", "*0\r\n"},
    {"SCAN 0 MATCH k COUNT 100", "*2\r\n$1\r\n0\r\n*0\r\n"},
    {"EVAL_RO return(redis.call('exists','k')) 0", ":0\r\n"},
    {"HGET h f", "$-1\r\n"},
    {"HLEN h", ":1\r\n"},
    {"HKEYS h", "*1\r\n$1\r\ng\r\n"},
    {"HPTTL h FIELDS 1 f", "*1\r\n:-2\r\n"},
};

UNIT_TEST(due_reads, no_read_on_any_node_sees_what_is_due)
{
    struct lab_node *leader = open_slow(1);
    struct lab_client others[2][3] = {0};
    for (uint32_t i = 0; i < 3; i++) {
        lab_client_open(&others[0][i], &lab.nodes[i], NULL);
        expect(&others[0][i], "READONLY", "+OK\r\n");
        lab_client_open_http(&others[1][i], &lab.nodes[i]);
    }
    for (size_t i = 0; i < sizeof(reads) / sizeof(reads[0]); i++) {
        run_to_expiry(leader, 3);
        for (uint32_t j = 0; j < 3; j++) {
            lab_client_say(&clients[j], reads[i][0]);
            lab_client_say(&others[0][j], reads[i][0]);
            lab_client_say(&others[1][j], reads[i][0]);
        }
        lab_run_for(&lab, DISK_MS + 20);
        for (uint32_t j = 0; j < 3; j++) {
            CU_ASSERT_STRING_EQUAL(lab_client_hear(&clients[j], 0), reads[i][1]);
            CU_ASSERT_STRING_EQUAL(lab_client_hear(&others[0][j], 0), reads[i][1]);
            bool is_null = strcmp(reads[i][1], "$-1\r\n") == 0; /* HTTP sessions use RESP3 */
            CU_ASSERT_STRING_EQUAL(lab_client_hear(&others[1][j], 0),
                                   is_null ? "_\r\n" : reads[i][1]);
        }
    }
    for (uint32_t i = 0; i < 3; i++) {
        lab_client_deinit(&others[0][i]);
        lab_client_deinit(&others[1][i]);
    }
    close_three();
}

UNIT_TEST(due_reads, other_keys_and_fields_do_not_wait_and_a_read_counts_once)
{
    struct lab_node *leader = open_slow(2);
    struct lab_node *follower = lab_follower(&lab);
    struct lab_client *client = &clients[follower->number];
    struct lab_client waiting = {0};
    lab_client_open(&waiting, follower, NULL);
    run_to_expiry(leader, 3);
    lab_client_say(&waiting, "GET k");
    lab_client_say(&waiting, "GET lasting");
    lab_client_say(client, "GET lasting");
    lab_client_say(client, "HGET h g");
    lab_client_say(client, "EVAL_RO return(redis.call('exists','h')) 0");
    CU_ASSERT_STRING_EQUAL(lab_client_hear(client, 20), "$1\r\n1\r\n$1\r\n2\r\n:1\r\n");
    CU_ASSERT_STRING_EQUAL(lab_client_hear(&waiting, 0), "");
    CU_ASSERT_STRING_EQUAL(lab_client_hear(&waiting, DISK_MS), "$-1\r\n$1\r\n1\r\n");
    CU_ASSERT_PTR_NOT_NULL(strstr(ask(client, "INFO commandstats"), "cmdstat_get:calls=3,"));
    CU_ASSERT_PTR_NOT_NULL(strstr(ask(client, "INFO stats"), "hits:4\r\nkeyspace_misses:1\r\n"));
    lab_client_deinit(&waiting);
    close_three();
}

/* The renewal is in the log before the expiry time, and is committed after it. */
UNIT_TEST(due_reads, a_key_that_is_renewed_in_time_is_never_missing)
{
    struct lab_node *leader = open_slow(3);
    struct lab_client *reader = &clients[lab_follower(&lab)->number];
    run_to_expiry(leader, -10);
    lab_client_say(&clients[leader->number], "PERSIST k");
    lab_client_say(&clients[leader->number], "DEL h only");
    lab_run_for(&lab, 20);
    expect(reader, "GET k", "$1\r\n1\r\n");
    close_three();
}

UNIT_TEST(due_reads, watching_a_key_that_is_due_aborts_nothing)
{
    struct lab_node *leader = open_slow(4);
    struct lab_client *client = &clients[leader->number];
    run_to_expiry(leader, 3);
    expect(client, "WATCH k", "+OK\r\n");
    lab_client_say(client, "MULTI");
    lab_client_say(client, "GET k");
    expect(client, "EXEC", "+OK\r\n+QUEUED\r\n*1\r\n$-1\r\n");
    close_three();
}

UNIT_TEST(due_reads, without_a_commit_a_read_fails_and_a_local_read_is_stale)
{
    struct lab_node *leader = open_slow(5);
    struct lab_client *client = &clients[leader->number];
    struct lab_client *local = &clients[lab_follower(&lab)->number];
    expect(local, "READONLY", "+OK\r\n");
    run_to_expiry(leader, -5);
    for (uint32_t i = 0; i < 3; i++) {
        lab.nodes[i].disk.stalls_until_ms = lab.now_ms + 60000;
    }
    lab_run_for(&lab, 10);
    lab_client_say(client, "GET k");
    CU_ASSERT_STRING_EQUAL(lab_client_ask(local, "GET k", 1100), "$1\r\n1\r\n");
    CU_ASSERT_STRING_EQUAL(lab_client_ask(local, "GET k", 1), "$1\r\n1\r\n");
    CU_ASSERT_PTR_NOT_NULL(strstr(lab_client_hear(client, 5000), "-CLUSTERDOWN"));
    close_three();
}

UNIT_TEST(due_reads, the_reads_of_a_pipeline_time_out_together)
{
    struct lab_node *leader = open_slow(5);
    struct lab_client *client = &clients[leader->number];
    run_to_expiry(leader, -5);
    for (uint32_t i = 1; i < 3; i++) {
        lab.nodes[(leader->number + i) % 3].disk.stalls_until_ms = lab.now_ms + 60000;
    }
    lab_run_for(&lab, 10);
    const uint32_t replies_count = client->replies_count;
    for (uint32_t i = 0; i < 3; i++) {
        lab_client_say(client, "GET k");
    }
    const uint64_t timeout_ms = leader->replica->options.request_timeout_ms;
    CU_ASSERT_STRING_EQUAL(lab_client_hear(client, timeout_ms - 10), "");
    CU_ASSERT_NSTRING_EQUAL(lab_client_hear(client, 20), "-CLUSTERDOWN", 12);
    CU_ASSERT_EQUAL(client->replies_count, replies_count + 3);
    close_three();
}

UNIT_TEST(due_reads, the_wait_for_the_round_counts_toward_the_timeout)
{
    struct lab_node *leader = open_slow(5);
    struct replica *replica = leader->replica;
    run_to_expiry(leader, -5);
    for (uint32_t i = 0; i < 3; i++) {
        lab.nodes[i].disk.stalls_until_ms = lab.now_ms + 1000;
    }
    lab_run_for(&lab, 500);
    struct due_wait wait = {0};
    due_reads_begin(replica, &wait, replica->now_ms - 100, false);
    (void)keyspace_peek(replica->keyspace, 0, SLICE_LITERAL("k"));
    CU_ASSERT_TRUE(due_reads_end(replica, &wait));
    CU_ASSERT_EQUAL(due_reads_state(replica, &wait), DUE_WAITS);
    const uint64_t now_ms = replica->now_ms;
    replica->now_ms = wait.arrived_ms + replica->options.request_timeout_ms;
    CU_ASSERT_EQUAL(due_reads_state(replica, &wait), DUE_OVERDUE);
    replica->now_ms = now_ms;
    close_three();
}

UNIT_TEST(due_reads, a_key_that_expired_while_all_nodes_were_down_is_gone)
{
    open_slow(6);
    expect(&clients[0], "SET k 1 PX 1000", "+OK\r\n");
    for (uint32_t i = 0; i < 3; i++) {
        lab_crash(&lab.nodes[i]);
    }
    lab_run_for(&lab, 5000);
    for (uint32_t i = 0; i < 3; i++) {
        lab_start(&lab.nodes[i]);
        lab_client_reopen(&clients[i], &lab.nodes[i], NULL);
    }
    for (uint32_t i = 0; i < 3; i++) {
        lab_client_say(&clients[i], "GET k");
    }
    for (uint32_t i = 0; i < 3; i++) {
        CU_ASSERT_STRING_EQUAL(lab_client_hear(&clients[i], 2000), "$-1\r\n");
    }
    close_three();
}
