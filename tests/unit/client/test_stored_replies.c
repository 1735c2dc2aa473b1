/* test_stored_replies.c -- the stored replies of numbered writes: their budget, what a client sees
 * after its record was dropped, and that they do not depend on the node that has the client. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/session.h"
#include "command/admin/retry_store.h"
#include "kv/keyspace/keyspace_limits.h"
#include "kv/keyspace/keyspace_retries.h"
#include "lib/unit.h"
#include "replica/apply/retries.h"
#include "replica/replica_internal.h"
#include "unit/replica/three_nodes.h"

enum { BUDGET = 64 * 1024 };

static uint64_t read_info(struct lab_client *client, const char *field)
{
    const char *line = strstr(ask(client, "INFO memory"), field);
    CU_ASSERT_PTR_NOT_NULL(line);
    return line == NULL ? UINT64_MAX : strtoull(line + strlen(field), NULL, 10);
}

/* Each session stores a reply of 900 bytes. */
static void fill(struct lab_client *client, uint32_t sessions)
{
    (void)ask(client, "SETRANGE long 899 x");
    for (uint32_t i = 0; i < sessions; i++) {
        char words[64];
        (void)snprintf(words, sizeof(words), "CLIENT SESSION filler-%u", i);
        lab_client_say(client, words);
        CU_ASSERT_TRUE(unit_begins(lab_client_ask(client, "GETEX long", 30), ":1\r\n$900\r\n"));
    }
    expect(client, "CLIENT SESSION ''", ":0\r\n");
}

static void open_with_budget(uint64_t seed)
{
    (void)open_three(seed);
    lab_run_for(&lab, 200);
    expect(&clients[0], "QUORUM SET retry-max-memory 65536", "+OK\r\n");
}

/* ---- The budget ---- */

UNIT_TEST(client_stored_replies, the_sessions_that_were_idle_longest_are_dropped)
{
    open_with_budget(91);
    fill(&clients[0], 100);
    uint64_t bytes = read_info(&clients[0], "retry_memory:");
    uint64_t count = read_info(&clients[0], "retry_records:");
    CU_ASSERT(bytes <= BUDGET && bytes > BUDGET - 1100);
    CU_ASSERT_EQUAL(read_info(&clients[0], "retry_max_memory:"), BUDGET);
    CU_ASSERT_EQUAL(read_info(&clients[0], "retry_records_dropped:"), 100 - count);
    expect(&clients[1], "CLIENT SESSION filler-0", ":1\r\n");
    expect(&clients[1], "CLIENT SESSION filler-99", ":2\r\n");
    /* A node that has loaded a snapshot counts the same, and drops the same records. */
    expect(&clients[2], "DEBUG RELOAD", "+OK\r\n");
    CU_ASSERT_EQUAL(read_info(&clients[2], "retry_memory:"), bytes);
    for (uint32_t i = 0; i < 10; i++) {
        (void)ask(&clients[1], "GETEX long");
    }
    CU_ASSERT(read_info(&clients[2], "retry_memory:") <= BUDGET);
    CU_ASSERT_EQUAL(read_info(&clients[2], "retry_memory:"),
                    read_info(&clients[0], "retry_memory:"));
    close_three();
}

UNIT_TEST(client_stored_replies, they_do_not_count_against_maxmemory)
{
    (void)open_three(92);
    expect(&clients[0], "QUORUM SET retry-max-memory 999999", "+OK\r\n");
    fill(&clients[0], 0);
    uint64_t before = keyspace_lasting_bytes(lab.nodes[0].replica->keyspace);
    fill(&clients[0], 100);
    CU_ASSERT(read_info(&clients[0], "retry_memory:") > 90000);
    CU_ASSERT_EQUAL(keyspace_lasting_bytes(lab.nodes[0].replica->keyspace), before);
    /* A lower budget takes effect at once. */
    expect(&clients[0], "QUORUM SET retry-max-memory 65536", "+OK\r\n");
    CU_ASSERT(read_info(&clients[1], "retry_memory:") <= BUDGET);
    CU_ASSERT_EQUAL(keyspace_lasting_bytes(lab.nodes[0].replica->keyspace), before);
    close_three();
}

UNIT_TEST(client_stored_replies, an_operator_frees_them)
{
    (void)open_three(93);
    fill(&clients[0], 5);
    expect(&clients[0], "ACL SETUSER app on nopass ~* +@all -@admin", "+OK\r\n");
    expect(&clients[1], "AUTH app x", "+OK\r\n");
    CU_ASSERT_TRUE(unit_begins(ask(&clients[1], "QUORUM FORGET-SESSIONS"), "-NOPERM "));
    expect(&clients[0], "QUORUM FORGET-SESSIONS", ":5\r\n");
    CU_ASSERT_EQUAL(read_info(&clients[2], "retry_memory:"), 0);
    CU_ASSERT_EQUAL(read_info(&clients[2], "retry_records_dropped:"), 5);
    CU_ASSERT_TRUE(unit_begins(ask(&clients[2], "CLIENT SESSION filler-1 2"), "-FORGOTTEN "));
    expect(&clients[0], "STRLEN long", ":900\r\n");
    close_three();
}

/* Nodes of release 0.2.0 keep every record, so the others must, too. */
UNIT_TEST(client_stored_replies, the_budget_waits_for_its_level)
{
    static const uint8_t reply[900];
    struct keyspace *keyspace = keyspace_create(1);
    struct budgets budgets = budgets_default;
    budgets.retry_bytes_max = BUDGET;
    keyspace_set_budgets(keyspace, &budgets);
    keyspace_set_settings(keyspace, LEVEL_RETRY_BUDGET - 1, 0);
    for (uint32_t i = 0; i < 1000; i++) {
        if (i == 900) {
            retry_store_trim(keyspace);
            CU_ASSERT_EQUAL(keyspace_keys_count(keyspace, KEYSPACE_RETRIES), 900);
            keyspace_set_settings(keyspace, LEVEL_RETRY_BUDGET, 0);
        }
        retry_store_keep(
            keyspace, &(struct retry_id){.id = slice_of(&i, sizeof(i))},
            &(struct retry_answer){.number = 1, .reply = slice_of(reply, sizeof(reply))});
    }
    CU_ASSERT(keyspace_retry_use(keyspace)->bytes <= BUDGET);
    keyspace_destroy(keyspace);
}

/* ---- After a record was dropped ---- */

UNIT_TEST(client_stored_replies, a_session_continues_but_its_earlier_writes_are_not_repeated)
{
    open_with_budget(95);
    expect(&clients[1], "CLIENT SESSION writer", ":1\r\n");
    expect(&clients[1], "INCR n", ":1\r\n");
    fill(&clients[0], 100);
    expect(&clients[1], "INCR n", ":2\r\n");
    expect(&clients[2], "CLIENT SESSION writer 1", ":1\r\n");
    CU_ASSERT_TRUE(unit_begins(ask(&clients[2], "INCR n"), "-FORGOTTEN write 1 "));
    expect(&clients[2], "INCR n", ":2\r\n");
    expect(&clients[2], "INCR n", ":3\r\n");
    /* That was a new write, so no later one is a repetition. */
    CU_ASSERT_EQUAL(ask(&clients[0], "QUORUM FORGET-SESSIONS")[0], ':');
    expect(&clients[2], "INCR n", ":4\r\n");
    close_three();
}

UNIT_TEST(client_stored_replies, a_record_is_dropped_while_its_client_resumes)
{
    (void)open_three(96);
    expect(&clients[1], "CLIENT SESSION writer", ":1\r\n");
    expect(&clients[1], "INCR n", ":1\r\n");
    expect(&clients[1], "INCR n", ":2\r\n");
    expect(&clients[2], "CLIENT SESSION writer 1", ":1\r\n");
    expect(&clients[0], "QUORUM FORGET-SESSIONS", ":1\r\n");
    CU_ASSERT_TRUE(unit_begins(ask(&clients[2], "INCR n"), "-FORGOTTEN write 1 "));
    CU_ASSERT_TRUE(unit_begins(ask(&clients[2], "INCR n"), "-FORGOTTEN write 2 "));
    expect(&clients[2], "CLIENT SESSION writer", ":1\r\n");
    expect(&clients[2], "INCR n", ":3\r\n");
    close_three();
}

UNIT_TEST(client_stored_replies, writes_in_the_pipeline_of_a_failed_resumption_are_refused)
{
    (void)open_three(97);
    expect(&clients[1], "SET n 1", "+OK\r\n");
    lab_client_say(&clients[1], "CLIENT SESSION writer 7");
    const char *replies = ask(&clients[1], "INCR n");
    CU_ASSERT_TRUE(unit_begins(replies, "-FORGOTTEN nothing is known"));
    CU_ASSERT_PTR_NOT_NULL(strstr(replies, "\r\n-FORGOTTEN this write was not run"));
    expect(&clients[1], "GET n", "$1\r\n1\r\n");
    expect(&clients[1], "CLIENT SESSION writer", ":1\r\n");
    expect(&clients[1], "INCR n", ":2\r\n");
    close_three();
}

/* A write that never reached the log is no reason to suspect a dropped record. */
UNIT_TEST(client_stored_replies, a_first_write_that_was_refused_keeps_its_number)
{
    (void)open_three(98);
    lab_run_for(&lab, 200);
    struct lab_client *client = &clients[lab_follower(&lab)->number];
    expect(client, "CLIENT SESSION writer", ":1\r\n");
    lab_isolate(client->node);
    lab_run_for(&lab, 3000);
    CU_ASSERT_TRUE(unit_begins(lab_client_ask(client, "INCR a", 10000), "-CLUSTERDOWN "));
    lab_network_heal(&lab.network);
    lab_run_for(&lab, 3000);
    expect(client, "INCR b", ":1\r\n");
    expect(client, "CLIENT SESSION writer 1", ":1\r\n");
    expect(client, "INCR a", ":1\r\n");
    close_three();
}

/* ---- The same on every node; close_three compares the states ---- */

UNIT_TEST(client_stored_replies, monitor_lines_are_no_part_of_them)
{
    (void)open_three(101);
    expect(&clients[0], "CLIENT SESSION writer", ":1\r\n");
    expect(&clients[0], "MONITOR", "+OK\r\n");
    (void)ask(&clients[0], "MULTI");
    (void)ask(&clients[0], "SCRIPT EXISTS x");
    CU_ASSERT_PTR_NOT_NULL(strstr(ask(&clients[0], "EXEC"), "*1\r\n*1\r\n:0\r\n"));
    close_three();
}

/* The reply is cut only where there is no client, and is then replaced by a short error. */
UNIT_TEST(client_stored_replies, a_long_reply_that_turns_into_an_error)
{
    (void)open_three(102);
    expect(&clients[0], "QUORUM SET command-max-steps 1000000", "+OK\r\n");
    expect(&clients[0], "CLIENT SESSION writer", ":1\r\n");
    /* The steps run out while the result is converted. */
    const char *script = "EVAL local\tt={}for\ti=1,19\tdo\tt={t,t}end\treturn{('x'):rep(5000),t} 0";
    CU_ASSERT_TRUE(unit_begins(lab_client_ask(&clients[0], script, 2000), "-ERR "));
    expect(&clients[1], "CLIENT SESSION writer 1", ":1\r\n");
    CU_ASSERT_TRUE(unit_begins(ask(&clients[1], script), "-ERR The script was ended"));
    close_three();
}

/* No meter makes the error whole again, so no node may store it. */
UNIT_TEST(client_stored_replies, a_long_reply_that_turns_into_an_error_below_the_level_of_budgets)
{
    (void)open_three_with(&(struct lab_options){.nodes_count = 3, .seed = 104, .outdated = 1});
    lab_client_deinit(&clients[0]);
    lab.nodes[0].level = LEVEL_BUDGETS - 1;
    lab_crash(&lab.nodes[0]);
    lab_start(&lab.nodes[0]);
    lab_run_for(&lab, 2000);
    lab_client_open(&clients[0], &lab.nodes[0], NULL);
    CU_ASSERT_EQUAL(keyspace_level(lab.nodes[0].replica->keyspace), LEVEL_BUDGETS - 1);
    /* Searches spend nearly all of the 500 million steps, and the result's maps the rest. */
    const char *script = "EVAL local\ts,t=('x'):rep(2^23),1\t"
                         "for\ti=1,474\tdo\ts:find('y',1,true)end\t"
                         "for\ti=1,22\tdo\tt={map={t,t}}end\treturn{s:sub(1,5000),t} 0";
    expect(&clients[1], "CLIENT SESSION writer", ":1\r\n");
    CU_ASSERT_TRUE(unit_begins(lab_client_ask(&clients[1], script, 20000), "-ERR "));
    CU_ASSERT(lab.nodes[1].replica->retries->reply.longest >= 5000);
    CU_ASSERT_EQUAL(read_info(&clients[1], "retry_memory:"),
                    read_info(&clients[2], "retry_memory:"));
    close_three();
}

UNIT_TEST(client_stored_replies, the_limit_and_silence_of_the_client_do_not_matter)
{
    (void)open_three(103);
    (void)ask(&clients[0], "SETRANGE long 899 x");
    expect(&clients[0], "CLIENT SESSION limited", ":1\r\n");
    session_set_output_bounds(clients[0].session, SIZE_MAX, 100);
    lab_client_say(&clients[0], "GETEX long");
    expect(&clients[1], "CLIENT SESSION silent", ":1\r\n");
    (void)ask(&clients[1], "HELLO 3");
    expect(&clients[1], "CLIENT REPLY OFF", "");
    expect(&clients[1], "ZADD set INCR 1.5 a", "");
    CU_ASSERT(clients[0].session == NULL || session_is_cut(clients[0].session));
    expect(&clients[2], "CLIENT SESSION limited 1", ":1\r\n");
    CU_ASSERT_TRUE(unit_begins(ask(&clients[2], "GETEX long"), "$900\r\n"));
    expect(&clients[2], "CLIENT SESSION silent 1", ":1\r\n");
    expect(&clients[2], "ZADD set INCR 1.5 a", "$3\r\n1.5\r\n");
    close_three();
}

UNIT_TEST(client_stored_replies, a_transaction_may_change_the_protocol)
{
    (void)open_three(104);
    expect(&clients[0], "CLIENT SESSION writer", ":1\r\n");
    static const char *const commands[] = {"MULTI", "GET a", "HELLO 3", "GET a", "PING"};
    for (size_t i = 0; i < sizeof(commands) / sizeof(commands[0]); i++) {
        CU_ASSERT_EQUAL(ask(&clients[0], commands[i])[0], '+');
    }
    const char *reply = ask(&clients[0], "EXEC");
    CU_ASSERT_TRUE(unit_begins(reply, "*4\r\n$-1\r\n%"));
    CU_ASSERT_PTR_NOT_NULL(strstr(reply, "\r\n_\r\n+PONG\r\n"));
    close_three();
}

UNIT_TEST(client_stored_replies, nodes_without_the_client_do_not_build_a_long_reply)
{
    (void)open_three(105);
    (void)ask(&clients[0], "EVAL for\ti=1,300\tdo\tredis.call('rpush','l',i)end 0");
    expect(&clients[0], "CLIENT SESSION writer", ":1\r\n");
    lab_client_say(&clients[0], "MULTI");
    for (uint32_t i = 0; i < 30; i++) {
        lab_client_say(&clients[0], "LRANGE l 0 -1");
    }
    CU_ASSERT(strlen(ask(&clients[0], "EXEC")) > 70000);
    CU_ASSERT(lab.nodes[1].replica->retries->text.capacity < 16 * 1024);
    close_three();
}
