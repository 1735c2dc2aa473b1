/* test_forward_committed.c -- nothing that happens after a commit changes the result of a share.
 *
 * A restore runs a share right after its commit, so the cluster must come to the same result later.
 */
#include <stdio.h>

#include "client/executor_internal.h"
#include "client/forward/forward.h"
#include "client/session_internal.h"
#include "lib/unit.h"
#include "replica/apply/metering.h"
#include "replica/replica_internal.h"
#include "replica/resources/memory_guard.h"
#include "unit/client/forward/forward_lab.h"

/* Admitted writes may exceed maxmemory by 64 MB. */
#define SET_MAXMEMORY "QUORUM SET maxmemory 10000000"

enum { CLIENTS = 41 };

static struct lab_client clients[CLIENTS];
static struct lab_client *const app = &clients[0];

static void open_clients(void)
{
    forward_lab_open(1);
    shard_lab_expect(0, "ACL SETUSER app on nopass ~* +@all", "+OK");
    for (uint32_t i = 0; i < CLIENTS; i++) {
        lab_client_open(&clients[i], shard_lab_leader(2), NULL);
    }
    forward_lab_expect(app, "AUTH app x", "+OK");
}

static void close_clients(void)
{
    for (uint32_t i = 0; i < CLIENTS; i++) {
        lab_client_deinit(&clients[i]);
    }
    forward_lab_close();
}

static void start(struct lab_client *client, const char *commands)
{
    (void)forward_lab_say(client, commands);
    shard_lab_run(20);
}

static void heal_and_expect(const char *commands, const char *replies)
{
    shard_lab_lose_calls(0);
    shard_lab_run(1500);
    forward_lab_expect(shard_lab_client(0), commands, replies);
}

/* ---- Users and code ---- */

UNIT_TEST(forward_committed, a_change_of_its_user_takes_effect_before_or_after_a_whole_transaction)
{
    static const char *const writes[] = {"INCR b;INCR c", "INCR b;MULTI;INCR c;EXEC",
                                         "MULTI;INCR b;INCR c;FUNCTION FLUSH;EXEC"};
    for (uint32_t i = 0; i < 4 * sizeof(writes) / sizeof(*writes); i++) {
        const bool is_committed = (i & 1) != 0;
        open_clients();
        shard_lab_lose_calls(1u << (is_committed ? CALL_FINISH : CALL_RUN));
        start(app, writes[i / 4]);
        CU_ASSERT(forward_lab_figures().locks > 0);
        CU_ASSERT_EQUAL(forward_lab_figures().decisions, is_committed);
        shard_lab_expect(0, (i & 2) != 0 ? "ACL DELUSER app" : "ACL SETUSER app -incr",
                         (i & 2) != 0 ? ":1" : "+OK");
        heal_and_expect("EXISTS b c", is_committed ? ":2" : ":0");
        close_clients();
    }
}

UNIT_TEST(forward_committed, a_pipeline_of_a_node_with_outdated_users_follows_the_current_ones)
{
    open_clients();
    shard_lab_lose_steps(1u << STEP_DEFINITIONS);
    start(shard_lab_client(0), "ACL SETUSER app -incr");
    const char *replies = forward_lab_ask(app, "SET c 1;INCR b;SET a 1;SET {b}2 1");
    CU_ASSERT(strstr(replies, "+OK\r\n-NOPERM") == replies);
    forward_lab_expect(app, "EXISTS b", ":0");
    shard_lab_lose_steps(0);
    forward_lab_expect(app, "EXISTS a c {b}2", ":3");
    close_clients();
}

UNIT_TEST(forward_committed, a_transaction_changes_definitions_in_its_commit)
{
    open_clients();
    shard_lab_lose_calls(1u << CALL_FINISH);
    start(app, "MULTI;INCR c;ACL SETUSER new;EXEC");
    CU_ASSERT_EQUAL(forward_lab_figures().decisions, 1);
    shard_lab_expect(0, "ACL DELUSER new", ":1");
    heal_and_expect("EXISTS c", ":1");
    close_clients();
}

UNIT_TEST(forward_committed, a_numbered_transaction_changes_definitions_in_its_commit_and_runs_once)
{
    static const char *const writes[] = {
        "MULTI;INCR c;ACL SETUSER new;EXEC",
        "MULTI;EVAL return(redis.call('INCR','c')) 1 c;ACL SETUSER new;EXEC",
        "MULTI;EVAL return(redis.call('INCR','c')) 1 a;ACL SETUSER new;EXEC"};
    for (uint32_t i = 0; i < sizeof(writes) / sizeof(*writes); i++) {
        open_clients();
        forward_lab_expect(&clients[1], "CLIENT SESSION s", ":1");
        shard_lab_lose_calls(1u << CALL_FINISH);
        start(&clients[1], writes[i]);
        CU_ASSERT_EQUAL(forward_lab_figures().decisions, 1);
        shard_lab_expect(0, "ACL DELUSER new", ":1");
        (void)forward_lab_ask(&clients[2], "CLIENT SESSION s 1");
        start(&clients[2], writes[i]); /* The number is not stored yet. */
        heal_and_expect("GET c;ACL DELUSER new", "$1 1 :0");
        (void)forward_lab_ask(&clients[3], "CLIENT SESSION s 1");
        forward_lab_expect(&clients[3], writes[i], "+OK +QUEUED +QUEUED *2 :1 +OK");
        /* Earlier versions look for the number in the shard of the first key. */
        (void)forward_lab_ask(&clients[4], "CLIENT SESSION s 1");
        shard_lab_expect_by(&clients[4], i == 2 ? "INCR a" : "INCR c", "-REUSED");
        heal_and_expect("GET c;ACL DELUSER new", "$1 1 :0");
        close_clients();
    }
}

UNIT_TEST(forward_committed, scripts_that_wait_for_a_write_across_shards_commit_together)
{
    open_clients();
    forward_lab_lose_calls(0, 1u << CALL_FINISH);
    start(app, "MSET b 1 c 1");
    for (uint32_t i = 1; i < CLIENTS; i++) {
        (void)forward_lab_say(&clients[i], "EVAL return(redis.call('INCR','c')) 1 c");
    }
    shard_lab_run(20);
    const struct replica *shard = shard_lab_leader(1)->replica;
    const uint64_t index = shard->applied_index;
    heal_and_expect("GET c", "$2 41");
    CU_ASSERT(shard->applied_index - index < 10);
    close_clients();
}

/* Its code can be replaced, and it can be killed. */
UNIT_TEST(forward_committed, a_script_is_not_committed_before_it_has_run)
{
    char call[80];
    open_clients();
    (void)snprintf(call, sizeof(call), "EVALSHA %.40s 1 c",
                   shard_lab_ask(0, "SCRIPT LOAD return(redis.call('INCR','c'))") + 5);
    forward_lab_lose_calls(0, 1u << CALL_FINISH);
    start(&clients[1], "MSET b 1 c 1");
    start(app, call);
    CU_ASSERT_EQUAL(forward_lab_figures().decisions, 1);
    shard_lab_expect(0, "SCRIPT FLUSH", "+OK");
    heal_and_expect("GET c", "$1 1");
    CU_ASSERT_PTR_NOT_NULL(strstr(lab_client_hear(app, 0), "NOSCRIPT"));
    close_clients();
}

/* ---- Limits ---- */

/* Where a pipeline stops can depend on the other commands of its entry. */
UNIT_TEST(forward_committed, a_pipeline_that_has_joined_a_lock_does_not_stop)
{
    open_clients();
    forward_lab_expect(app, "SETRANGE {c}long 300000 x", ":300001");
    forward_lab_lose_calls(0, 1u << CALL_FINISH);
    start(&clients[1], "MSET b 1 c 1");
    start(app, "INCR c;GET {c}long;INCR c");
    CU_ASSERT_EQUAL(forward_lab_figures().decisions, 2);
    lab_pause(shard_lab_leader(2)); /* so that it cannot send the rest again */
    heal_and_expect("GET c", "$1 3");
    lab_resume(&shard_lab.labs[2]->nodes[0]);
    close_clients();
}

UNIT_TEST(forward_committed, a_pipeline_that_is_too_costly_to_join_a_lock_waits_for_it)
{
    open_clients();
    forward_lab_lose_calls(0, 1u << CALL_FINISH);
    start(&clients[1], "MSET b 1 c 1");
    start(app, "INCR c;SETRANGE {c}long 5000000 x;INCR c");
    CU_ASSERT_EQUAL(forward_lab_figures().queued_locks, 1);
    heal_and_expect("GET c", "$1 3");
    close_clients();
}

UNIT_TEST(forward_committed, a_single_large_write_does_not_join_a_lock)
{
    open_clients();
    forward_lab_lose_calls(0, 1u << CALL_FINISH);
    start(&clients[1], "MSET b 1 c 1");
    start(app, "SETRANGE c 5000000 x");
    CU_ASSERT_EQUAL(forward_lab_figures().queued_locks, 1);
    heal_and_expect("STRLEN c", ":5000001");
    close_clients();
}

/* WATCH makes its locks exclusive. The command gets a key of its own in shard 1. */
static void start_exclusive(uint32_t i, const char *command, const char *rest)
{
    char text[160];
    (void)snprintf(text, sizeof(text), "WATCH {b}%u;MULTI;INCR {b}%u;%s {c}%u %s;EXEC", i, i,
                   command, i, rest);
    (void)forward_lab_say(&clients[i], text);
}

UNIT_TEST(forward_committed, small_transactions_leave_the_free_memory_to_a_large_one)
{
    static const char *const small[][2] = {
        {"INCR", ""}, {"SETBIT", "1000 1"}, {"BITFIELD", "SET u32 #9 2000000000"}, {"BF.ADD", "x"}};
    for (uint32_t kind = 0; kind < sizeof(small) / sizeof(*small); kind++) {
        open_clients();
        shard_lab_expect(0, SET_MAXMEMORY, "+OK");
        shard_lab_lose_calls(1u << CALL_RUN);
        for (uint32_t i = 1; i < CLIENTS; i++) {
            start_exclusive(i, small[kind][0], small[kind][1]);
        }
        shard_lab_run(20);
        start_exclusive(0, "SETRANGE", "3000000 x");
        shard_lab_run(20);
        CU_ASSERT(forward_lab_figures().locks >= CLIENTS);
        heal_and_expect("STRLEN {c}0", ":3000001");
        close_clients();
    }
}

UNIT_TEST(forward_committed, large_transactions_do_not_each_get_all_free_memory)
{
    static const char *const large[][2] = {{"SETRANGE", "30000000 x"},
                                           {"BITFIELD", "SET u8 #30000000 1"},
                                           {"CMS.INITBYDIM", "7500000 1"}};
    for (uint32_t kind = 0; kind < sizeof(large) / sizeof(*large); kind++) {
        open_clients();
        shard_lab_expect(0, SET_MAXMEMORY, "+OK");
        shard_lab_lose_calls(1u << CALL_RUN);
        for (uint32_t i = 0; i < 4; i++) {
            start_exclusive(i, large[kind][0], large[kind][1]);
        }
        shard_lab_run(20);
        heal_and_expect("EXISTS {c}0 {c}1 {c}2 {c}3", ":2");
        close_clients();
    }
}

UNIT_TEST(forward_committed, a_transaction_reserves_only_the_memory_that_it_adds)
{
    static const char *const small[][2] = {{"CMS.INITBYDIM", "10000 1"}, {"JSON.SET", "$..x 1"}};
    for (uint32_t kind = 0; kind < sizeof(small) / sizeof(*small); kind++) {
        open_clients();
        shard_lab_expect(0, SET_MAXMEMORY, "+OK");
        shard_lab_lose_calls(1u << CALL_RUN);
        for (uint32_t i = 1; i < CLIENTS; i++) {
            start_exclusive(i, small[kind][0], small[kind][1]);
        }
        shard_lab_run(20);
        start_exclusive(0, "CMS.INITBYDIM", "1000000 1");
        shard_lab_run(20);
        heal_and_expect("EXISTS {c}0", ":1");
        close_clients();
    }
}

UNIT_TEST(forward_committed, other_writes_leave_reserved_memory_alone)
{
    static const char *const writes[] = {"SETRANGE c 40000000 x",
                                         "EVAL redis.call('SETRANGE','c',40000000,'x') 1 c",
                                         "EVAL redis.call('SETRANGE','c',40000000,'x') 2 a c",
                                         "MULTI;INCR a;SETRANGE c 40000000 x;EXEC"};
    open_clients();
    shard_lab_expect(0, SET_MAXMEMORY, "+OK");
    shard_lab_lose_calls(1u << CALL_FINISH);
    start_exclusive(0, "SETRANGE", "40000000 x");
    shard_lab_run(20);
    for (uint32_t i = 0; i < sizeof(writes) / sizeof(*writes); i++) {
        start(&clients[i + 1], writes[i]);
    }
    heal_and_expect("STRLEN {c}0;STRLEN c", ":40000001 :0");
    close_clients();
}

/* The values are too large to be lent, so their shard tries the writes. */
UNIT_TEST(forward_committed, scripts_across_shards_do_not_each_get_all_free_memory)
{
    for (uint32_t is_home = 0; is_home <= 1; is_home++) {
        open_clients();
        shard_lab_expect(0, SET_MAXMEMORY, "+OK");
        forward_lab_expect(app, "SETRANGE {c}0 99999 x;SETRANGE {c}1 99999 x", ":100000 :100000");
        shard_lab_lose_calls(1u << CALL_RUN);
        for (uint32_t i = 0; i < 2; i++) {
            char text[160];
            (void)snprintf(text, sizeof(text),
                           "EVAL redis.call('SETRANGE','{c}%u',40000000,'x') 2 {%c}%u {%c}%u", i,
                           "bc"[is_home], i, "cb"[is_home], i);
            start(&clients[i], text);
        }
        heal_and_expect("STRLEN {c}0;STRLEN {c}1", ":40000001 :100000");
        close_clients();
    }
}

UNIT_TEST(forward_committed, nobody_sees_the_dry_run_that_measures_a_share)
{
    open_clients();
    shard_lab_expect(0, SET_MAXMEMORY, "+OK");
    forward_lab_expect(&clients[1], "SET c x;WATCH c", "+OK +OK");
    start(&clients[2], "BLPOP {c}list 0");
    forward_lab_expect(app, "WATCH b;SET b 1;MULTI;INCR b;SETRANGE c 99999 x;RPUSH {c}list x;EXEC",
                       "+OK +OK +OK +QUEUED +QUEUED +QUEUED *-1");
    forward_lab_expect(&clients[1], "MULTI;INCR b;APPEND c y;SETBIT c 0 0;GET c;EXEC",
                       "+OK +QUEUED +QUEUED +QUEUED +QUEUED *4 :2 :2 :0 $2 xy");
    CU_ASSERT_STRING_EQUAL(lab_client_hear(&clients[2], 0), "");
    close_clients();
}

/* ---- With maxdata, a transaction runs whole or not at all ---- */

/* One copy of the large value fits into command-max-growth, and two do not. */
#define GROW "SETRANGE c 1500000 x"
#define COPIES "COPY c {c}1;COPY c {c}2;EXEC"
#define REFUSAL "-EXECABORT Transaction discarded because of: OOM"

static void open_with_maxdata(void)
{
    open_clients();
    shard_lab_expect(0, "QUORUM SET maxdata 1000000000", "+OK");
    shard_lab_expect(0, "QUORUM SET command-max-growth 2000000", "+OK");
    shard_lab_run(200);
}

static void expect_refusal_and_close(void)
{
    heal_and_expect("EXISTS {b}1 {c}1 {c}2", ":0");
    CU_ASSERT_PTR_NOT_NULL(strstr(lab_client_hear(app, 0), REFUSAL));
    close_clients();
}

UNIT_TEST(forward_committed, a_transaction_is_refused_whole_if_its_source_grows_while_it_waits)
{
    static const char *const writes[] = {"MULTI;INCR {b}1;" COPIES, "MULTI;" COPIES,
                                         "WATCH {b}1;MULTI;INCR {b}1;" COPIES};
    for (uint32_t i = 0; i < sizeof(writes) / sizeof(*writes); i++) {
        open_with_maxdata();
        shard_lab_lose_calls(1u << CALL_FINISH);
        start(&clients[1], "INCR b;" GROW);
        CU_ASSERT_EQUAL(forward_lab_figures().decisions, 1);
        start(app, writes[i]);
        expect_refusal_and_close();
    }
}

UNIT_TEST(forward_committed, a_transaction_is_refused_whole_if_its_pipeline_grows_its_source)
{
    for (uint32_t spans = 0; spans <= 1; spans++) {
        open_with_maxdata();
        start(app, spans ? GROW ";MULTI;INCR {b}1;" COPIES : "INCR b;" GROW ";MULTI;" COPIES);
        expect_refusal_and_close();
    }
}

UNIT_TEST(forward_committed, a_transaction_is_refused_whole_if_it_queues_together_with_scripts)
{
    for (uint32_t sorts = 0; sorts <= 1; sorts++) {
        open_with_maxdata();
        forward_lab_expect(app, "SETRANGE b 1500000 x", ":1500001");
        (void)forward_lab_say(&clients[1], sorts ? "SORT {b}x STORE {b}y" : "EVAL return 1 {b}x");
        (void)forward_lab_say(app, "MULTI;INCR {c}1;COPY b {b}1;COPY b {b}2;EXEC");
        for (uint32_t i = 0; i < 2; i++) { /* as after a conflict with a shared lock */
            struct forward_tries *tries = &clients[i].session->forwarding->tries;
            tries->must_queue = tries->must_share = true;
        }
        expect_refusal_and_close();
    }
}

/* Each shard has its own command-max-growth. */
UNIT_TEST(forward_committed, a_pipeline_does_not_lower_the_limits_of_its_transactions)
{
    open_with_maxdata();
    start(app, "INCR a;INCR a;MULTI;SETRANGE b 1500000 x;" GROW ";EXEC;INCR a;INCR a");
    heal_and_expect("EXISTS b c;GET a", ":2 $1 4");
    start(app, "INCR a;INCR a;MULTI;INCR {b}1;" COPIES ";INCR a;INCR a");
    heal_and_expect("GET a", "$1 8");
    expect_refusal_and_close();
}

/* COPY adds nothing while its target exists. */
UNIT_TEST(forward_committed, a_transaction_stays_whole_if_a_key_expires_after_its_lock)
{
    for (uint32_t is_renewed = 0; is_renewed <= 1; is_renewed++) {
        open_with_maxdata();
        forward_lab_expect(app, GROW ";SET {c}2 x PX 200", ":1500001 +OK");
        shard_lab_lose_calls(1u << CALL_RUN);
        if (is_renewed) { /* The lock in shard 2 is granted after the expiry. */
            start(&clients[1], "WATCH b;MULTI;INCR b;INCR a;EXEC");
        }
        start(app, "MULTI;INCR {b}1;INCR a;" COPIES);
        shard_lab_run(300);
        heal_and_expect("EXISTS {b}1 {c}1 {c}2", is_renewed ? ":0" : ":2");
        CU_ASSERT_PTR_NOT_NULL(strstr(lab_client_hear(app, 0), is_renewed ? REFUSAL : ":0\r\n"));
        close_clients();
    }
}

/* The stored sets are too large unless SPOP takes the large member. */
UNIT_TEST(forward_committed, a_dry_run_draws_the_random_numbers_of_its_share)
{
    open_with_maxdata();
    for (uint32_t i = 0; i < 24; i++) {
        shard_lab_expect(0, "FLUSHALL", "+OK");
        shard_lab_expect(0, "EVAL return(redis.call('SADD','c','x',('y'):rep(800000))) 1 c", ":2");
        (void)forward_lab_ask(app, i % 2 == 0 ? "MULTI;INCR b;SPOP c" : "MULTI;SPOP c;INCR b");
        (void)forward_lab_ask(app, "COPY c {c}3;" COPIES);
        const char *count = forward_lab_ask(app, "EXISTS b {c}1 {c}2 {c}3");
        CU_ASSERT(strcmp(count, ":0\r\n") == 0 || strcmp(count, ":4\r\n") == 0);
    }
    close_clients();
}

UNIT_TEST(forward_committed, a_write_gets_the_reserved_memory_of_a_transaction_that_aborts)
{
    static const char *const writes[] = {"SETRANGE c 40000000 x",
                                         "EVAL redis.call('SETRANGE','c',40000000,'x') 1 c",
                                         "EVAL redis.call('SETRANGE','c',40000000,'x') 2 a c",
                                         "MULTI;INCR a;SETRANGE c 40000000 x;EXEC",
                                         "WATCH a;MULTI;INCR a;SETRANGE c 40000000 x;EXEC",
                                         "EVAL redis.pcall('SETRANGE','c',40000000,'x') 1 g",
                                         "MULTI;INCR g;SETRANGE c 40000000 x;EXEC",
                                         "INCR g;MULTI;SETRANGE c 40000000 x;EXEC"};
    for (uint32_t i = 0; i < sizeof(writes) / sizeof(*writes); i++) {
        open_clients();
        shard_lab_expect(0, SET_MAXMEMORY, "+OK");
        forward_lab_expect(app, "WATCH b;INCR b", "+OK :1");
        forward_lab_lose_calls(2, 1u << CALL_UNLOCK);
        start_exclusive(0, "SETRANGE", "40000000 x");
        shard_lab_run(20);
        CU_ASSERT_EQUAL(forward_lab_figures().locks, 1);
        start(shard_lab_client(i % 2), writes[i]);
        forward_lab_heal();
        shard_lab_run(3000);
        forward_lab_expect(&clients[1], "STRLEN {c}0;STRLEN c", ":0 :40000001");
        close_clients();
    }
}

/* The second batch has a transaction that is refused. That must not affect the others, nor keep its
 * client out of the third batch. */
UNIT_TEST(forward_committed, transactions_that_may_add_much_to_the_same_keys_commit_together)
{
    open_with_maxdata();
    forward_lab_expect(app, GROW, ":1500001");
    const struct replica *shard = shard_lab_leader(1)->replica;
    for (uint32_t batch = 0; batch < 3; batch++) {
        const uint64_t index = shard->applied_index;
        for (uint32_t i = 0; i < CLIENTS; i++) {
            (void)forward_lab_say(&clients[i],
                                  batch == 1 && i == CLIENTS / 2
                                      ? "MULTI;INCR b;INCR {c}n;" COPIES
                                      : "MULTI;INCR b;INCR {c}n;COPY {c}n {c}m REPLACE;EXEC");
        }
        shard_lab_run(1000);
        CU_ASSERT(batch == 1 || shard->applied_index - index < CLIENTS / 2);
        CU_ASSERT_EQUAL(strstr(lab_client_hear(&clients[CLIENTS / 2], 0), REFUSAL) != NULL,
                        batch == 1);
        CU_ASSERT(clients[CLIENTS / 2].session->forwarding->lent_limit > 0);
    }
    heal_and_expect("MGET b {c}m;EXISTS {c}1 {c}2", "*2 $3 122 $3 122 :0");
    close_clients();
}

/* A committed share cannot be refused, so it would stop a node whose memory has been filled. */
UNIT_TEST(forward_committed, small_writes_leave_the_memory_that_a_committed_share_needs)
{
    enum { BYTES = 128 << 20 };
    static const char *const beginnings[] = {"WATCH b;MULTI;INCR b", "MULTI;INCR b", "MULTI;INCR b",
                                             "MULTI;INCR b"};
    for (uint32_t kind = 0; kind < sizeof(beginnings) / sizeof(*beginnings); kind++) {
        char text[80];
        open_clients();
        struct lab_node *node = shard_lab_leader(1);
        lab_begin_turn(node);
        memory_guard_measured(
            node->replica, &(struct memory_measurement){PEER_MEMORY_CGROUP, BYTES, BYTES, BYTES});
        shard_lab_lose_calls(1u << CALL_FINISH);
        shard_lab_run(20);
        const struct memory_guard *guard = memory_guard_of(node->replica);
        start(app, beginnings[kind]);
        if (kind == 3) { /* This sketch no longer fits when the share gets its dry run. */
            (void)snprintf(text, sizeof(text), "CMS.INITBYDIM {c}0 %u 1",
                           (uint32_t)(guard->full_bytes / 100 * 24));
            (void)forward_lab_say(app, text);
        }
        for (uint32_t i = 0; kind < 3 && i < guard->full_bytes / 2000000; i++) {
            (void)snprintf(text, sizeof(text),
                           kind < 2 ? "SETRANGE {c}%u 1000000 x" : "CMS.INITBYDIM {c}%u 250000 1",
                           i);
            (void)forward_lab_say(app, text);
        }
        start(app, "EXEC");
        shard_lab_run(1100);
        const char *reply = ":";
        for (uint32_t i = 0; reply[0] == ':'; i++) {
            (void)snprintf(text, sizeof(text), "SETRANGE {c}small%u 16000 x", i);
            reply = shard_lab_ask(1, text);
        }
        CU_ASSERT_PTR_NOT_NULL(strstr(reply, "has reserved"));
        heal_and_expect("EXISTS {c}0", ":1");
        CU_ASSERT(guard->data_bytes < guard->full_bytes + guard->full_bytes / 4);
        close_clients();
    }
}

UNIT_TEST(forward_committed, only_large_writes_wait_for_reserved_memory_and_they_retry_rarely)
{
    static const char *const small[] = {"SETBIT c 1 1", "JSON.SET {c}j $ 1",
                                        "MULTI;INCR {c}n;COPY c {c}copy;EXEC",
                                        "EVAL return(redis.call('INCR',KEYS[1])) 1 {c}n"};
    open_clients();
    shard_lab_expect(0, SET_MAXMEMORY, "+OK");
    forward_lab_lose_calls(2, 1u << CALL_FINISH);
    start(app, "MULTI;INCR b;SETRANGE g 40000000 x;EXEC");
    shard_lab_run(20);
    const struct replica *shard = shard_lab_leader(1)->replica;
    for (uint32_t i = 0; i < sizeof(small) / sizeof(*small); i++) {
        CU_ASSERT_PTR_NULL(strchr(forward_lab_ask(&clients[1], small[i]), '-'));
        CU_ASSERT_EQUAL(clients[1].session->executor->forwarder->figures.conflicts, 0);
    }
    forward_lab_expect(&clients[1], "GET {c}n", "$1 2");
    start(&clients[1], "SETRANGE c 40000000 x");
    shard_lab_run(200);
    const uint64_t index = shard->applied_index;
    shard_lab_run(500);
    CU_ASSERT_STRING_EQUAL(lab_client_hear(&clients[1], 0), "");
    CU_ASSERT(shard->applied_index - index < 30);
    forward_lab_heal();
    heal_and_expect("STRLEN g", ":40000001");
    close_clients();
}

/* Each write of a pipeline has its own command-max-growth, and those of a transaction share one. */
UNIT_TEST(forward_committed, a_budget_does_not_make_a_shared_lock_reserve_all_memory)
{
#define SKETCHES "INCR b;CMS.INITBYDIM {c}1 375000 1;CMS.INITBYDIM {c}2 375000 1;INCR b"
    for (uint32_t i = 0; i < 4; i++) {
        const uint32_t count = i % 2 + 1;
        open_clients();
        shard_lab_expect(0, SET_MAXMEMORY, "+OK");
        shard_lab_expect(0, "QUORUM SET command-max-growth 2000000", "+OK");
        shard_lab_lose_calls(1u << CALL_FINISH);
        start(app, count == 1 ? "MULTI;" SKETCHES ";EXEC" : SKETCHES);
        if (i >= 2) { /* The share keeps the budget of its grant. */
            shard_lab_expect(0, "QUORUM SET command-max-growth 9000000", "+OK");
        }
        forward_lab_expect(shard_lab_client(1), GROW ";COPY c {c}3;COPY c {c}4;COPY c {c}5",
                           ":1500001 :1 :1 :1");
        shard_lab_expect(1, "DEL c", ":1");
        CU_ASSERT_EQUAL(shard_lab_leader(1)->replica->metering->reserved_bytes / 1500000, count);
        heal_and_expect("EXISTS {c}1 {c}2", count == 1 ? ":1" : ":2");
        close_clients();
    }
}
