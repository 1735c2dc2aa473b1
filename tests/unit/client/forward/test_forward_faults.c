/* test_forward_faults.c -- forwarded commands and transactions while messages and nodes are lost.
 */
#include <stdio.h>

#include "lib/unit.h"
#include "lib/unit_log.h"
#include "replica/call/recent_slots.h"
#include "replica/quarantine/quarantine.h"
#include "replica/replica_internal.h"
#include "replica/time/patience.h"
#include "unit/client/forward/forward_lab.h"

/* Site 0 drives a transaction whose home is shard 2, and which stays undecided with c locked. */
static struct lab_client *hold_lock(const char *commands)
{
    struct lab_client *client = forward_lab_exclusive_client(0);
    forward_lab_lose_calls(0, 1 << CALL_RUN);
    (void)forward_lab_say(client, commands);
    forward_lab_run_to_lock(1);
    shard_lab_run(10);
    return client;
}

static void restart(struct lab_node *node)
{
    lab_crash(node);
    lab_start(node);
}

UNIT_TEST(forward_faults, a_write_whose_answer_is_lost_with_its_leader_is_done_once)
{
    forward_lab_open(3);
    struct lab_client *client = shard_lab_client(0);
    forward_lab_lose_answers(0);
    lab_client_say(client, "INCR a");
    shard_lab_run(1000);
    CU_ASSERT(forward_lab_count(CALL_RUN) > 1);
    lab_crash(shard_lab_leader(2));
    forward_lab_heal();
    CU_ASSERT_STRING_EQUAL(lab_client_hear(client, 3500), ":1\r\n");
    forward_lab_expect(client, "GET a", "$1 1");
    forward_lab_close();
}

UNIT_TEST(forward_faults, a_write_whose_answer_no_node_has_kept_is_unknown)
{
    forward_lab_open(1);
    struct lab_client *client = shard_lab_client(0);
    forward_lab_lose_answers(0);
    lab_client_say(client, "INCR a");
    shard_lab_run(100);
    shard_lab_expect(2, "SAVE", "+OK");
    restart(shard_lab_leader(2));
    forward_lab_heal();
    CU_ASSERT_NSTRING_EQUAL(lab_client_hear(client, 3000), "-UNKNOWN", 8);
    forward_lab_expect(client, "GET a", "$1 1");
    forward_lab_close();
}

UNIT_TEST(forward_faults, a_shard_that_is_down_holds_up_only_its_own_keys)
{
    forward_lab_open(1);
    struct lab_node *node = shard_lab_leader(2);
    lab_crash(node);
    shard_lab_expect(0, "GET a", "-CLUSTERDOWN shard 2 has no leader");
    shard_lab_expect(0, "MSET a 1 b 1 c 1", "-CLUSTERDOWN shard 2 has no leader");
    CU_ASSERT_EQUAL(forward_lab_count(CALL_LOCK), 0);
    forward_lab_expect(shard_lab_client(0), "MSET b 2 c 2", "+OK");
    lab_start(node);
    forward_lab_expect(shard_lab_client(0), "MGET a b c", "*3 $-1 $1 2 $1 2");
    forward_lab_close();
}

/* Returns the number of errors among the replies that arrive in this time. */
static uint32_t count_errors(struct lab_client *client, uint64_t ms)
{
    uint32_t count = 0;
    shard_lab_run(ms);
    for (const char *at = lab_client_hear(client, 0); (at = strstr(at, "-CLUSTERDOWN")) != NULL;
         at++) {
        count++;
    }
    return count;
}

UNIT_TEST(forward_faults, a_pipeline_waits_only_once_for_a_shard_that_is_down)
{
    static const char *const pairs[] = {"GET a;GET b", "INCR a;INCR c", "MGET a b;INCR b"};
    for (size_t i = 0; i < sizeof(pairs) / sizeof(*pairs); i++) {
        forward_lab_open(1);
        struct lab_client *client = shard_lab_client(0);
        struct lab_node *node = shard_lab_leader(2);
        const uint64_t timeout_ms = replica_options(node->replica)->request_timeout_ms;
        lab_crash(node);
        shard_lab_run(timeout_ms);
        for (uint32_t pair = 0; pair < 10; pair++) {
            (void)forward_lab_say(client, pairs[i]);
        }
        CU_ASSERT_EQUAL(count_errors(client, 3 * timeout_ms / 2), 10);
        /* A new command gets its own timeout, and so survives the rest of the outage. */
        (void)forward_lab_say(client, "GET a");
        CU_ASSERT_EQUAL(count_errors(client, 100), 0);
        lab_start(node);
        CU_ASSERT_STRING_EQUAL(lab_client_hear(client, timeout_ms), "$-1\r\n");
        forward_lab_close();
    }
}

UNIT_TEST(forward_faults, an_undecided_transaction_ends_with_its_origin)
{
    forward_lab_open(1);
    (void)hold_lock("MSET a 1 c 1");
    shard_lab_expect(1, "SAVE", "+OK");
    restart(shard_lab_leader(1));
    forward_lab_run_to_lock(1);
    lab_crash(shard_lab_leader(0));
    forward_lab_expect(shard_lab_client(1), "MGET a c", "*2 $-1 $-1");
    CU_ASSERT_EQUAL(forward_lab_figures().recovered, 1);
    forward_lab_close();
}

UNIT_TEST(forward_faults, a_decided_transaction_is_completed_without_its_origin)
{
    forward_lab_open(1);
    struct lab_client *client = forward_lab_exclusive_client(0);
    forward_lab_lose_calls(0, 1 << CALL_FINISH);
    lab_client_say(client, "MSET a 1 c 1");
    shard_lab_run(100);
    CU_ASSERT_EQUAL(forward_lab_figures().decisions, 1);
    lab_crash(shard_lab_leader(0));
    shard_lab_expect(2, "SAVE", "+OK");
    restart(shard_lab_leader(2));
    forward_lab_expect(shard_lab_client(1), "GET c;GET a", "$1 1 $1 1");
    forward_lab_close();
}

UNIT_TEST(forward_faults, the_origin_gets_the_replies_of_a_share_that_the_home_has_finished)
{
    forward_lab_open(1);
    struct lab_client *client = forward_lab_exclusive_client(0);
    forward_lab_lose_calls(0, 1 << CALL_FINISH);
    (void)forward_lab_say(client, "MULTI;INCR a;INCRBY c 5;EXEC");
    (void)lab_client_hear(client, 1500);
    CU_ASSERT_EQUAL(forward_lab_figures().locks, 0);
    forward_lab_heal();
    CU_ASSERT_STRING_EQUAL(lab_client_hear(client, 1500), "*2\r\n:1\r\n:5\r\n");
    forward_lab_close();
}

UNIT_TEST(forward_faults, a_late_decision_is_refused_and_the_command_is_tried_again)
{
    forward_lab_open(1);
    struct lab_client *client = hold_lock("MULTI;INCR a;INCR c;EXEC");
    lab_shards_cut(shard_lab.labs[0], shard_lab.labs[1], true);
    forward_lab_expect(shard_lab_client(1), "INCR c", ":1");
    lab_shards_cut(shard_lab.labs[0], shard_lab.labs[1], false);
    forward_lab_heal();
    CU_ASSERT_PTR_NOT_NULL(strstr(lab_client_hear(client, 2500), "*2\r\n:1\r\n:2\r\n"));
    forward_lab_close();
}

UNIT_TEST(forward_faults, other_commands_wait_for_a_lock)
{
    forward_lab_open(1);
    struct lab_client local;
    (void)hold_lock("MSET a 1 c 1");
    lab_client_open(&local, shard_lab_leader(1), NULL);
    forward_lab_expect(&local, "CLIENT ROUTING SHARD;SET {c}other 1", "+OK +OK");
    lab_client_say(&local, "GET c");
    lab_client_say(shard_lab_client(2), "GET c");
    CU_ASSERT_STRING_EQUAL(lab_client_hear(shard_lab_client(2), 250), "");
    CU_ASSERT_STRING_EQUAL(lab_client_hear(&local, 0), "");
    CU_ASSERT_EQUAL(forward_lab_figures().queued_locks, 2);
    forward_lab_heal();
    CU_ASSERT_STRING_EQUAL(lab_client_hear(shard_lab_client(2), 500), "$1\r\n1\r\n");
    CU_ASSERT_STRING_EQUAL(lab_client_hear(&local, 0), "$1\r\n1\r\n");
    lab_client_deinit(&local);
    forward_lab_close();
}

UNIT_TEST(forward_faults, a_locked_key_does_not_expire_for_its_transaction)
{
    forward_lab_open(1);
    forward_lab_expect(shard_lab_client(0), "SET c 5 PX 100;SET {c}other 1 PX 100;WATCH c",
                       "+OK +OK +OK");
    struct lab_client *client = hold_lock("MULTI;INCR a;INCR c;PERSIST c;EXEC");
    shard_lab_run(200);
    forward_lab_expect(shard_lab_client(1), "GET {c}other", "$-1");
    forward_lab_heal();
    CU_ASSERT_PTR_NOT_NULL(strstr(lab_client_hear(client, 500), "*3\r\n:1\r\n:6\r\n:1\r\n"));
    forward_lab_expect(client, "GET c;DBSIZE", "$1 6 :2");
    forward_lab_close();
}

UNIT_TEST(forward_faults, a_move_waits_for_the_locks_in_its_slots)
{
    forward_lab_open(1);
    struct lab_client *client = hold_lock("MSET a 1 c 1");
    shard_lab_expect(1, "QUORUM MOVE-SLOTS 7365 0", ":3");
    shard_lab_run_to_phase(1, MOVE_FROZEN);
    shard_lab_run(200);
    CU_ASSERT_EQUAL(shard_lab_state(0)->move.phase, MOVE_IMPORTING);
    forward_lab_heal();
    CU_ASSERT_EQUAL(shard_lab_settle(), MOVE_DONE);
    CU_ASSERT_STRING_EQUAL(lab_client_hear(client, 0), "+OK\r\n");
    forward_lab_expect(client, "CLIENT ROUTING SHARD;GET c", "+OK $1 1");
    forward_lab_close();
}

UNIT_TEST(forward_faults, a_full_shard_refuses_the_whole_transaction)
{
    forward_lab_open(1);
    struct lab_client *client = shard_lab_client(0);
    struct lab_node *full = shard_lab_leader(1);
    forward_lab_expect(client, "SET c 1", "+OK");
    lab_begin_turn(full);
    replica_set_disk_state(full->replica, REPLICA_DISK_LOW);
    shard_lab_expect(0, "MSET a 2 c 2", "-DISKFULL");
    shard_lab_expect(0, "EVAL redis.call('SET','a',2) 2 a c", "-DISKFULL");
    shard_lab_expect(0, "EVAL return(redis.call('DEL','a')) 2 a c", ":0");
    const struct slice words[] = {SLICE_LITERAL("EVAL"),
                                  SLICE_LITERAL("#!lua flags=no-writes\nreturn 1"),
                                  SLICE_LITERAL("2"), SLICE_LITERAL("a"), SLICE_LITERAL("c")};
    lab_client_send(client, words, 5);
    CU_ASSERT_STRING_EQUAL(lab_client_hear(client, 200), ":1\r\n");
    (void)forward_lab_ask(client, "MULTI;SET a 2;SET c 2");
    shard_lab_expect(0, "EXEC", "-EXECABORT Transaction discarded because of: DISKFULL");
    const char *replies = forward_lab_ask(client, "SET b 3;SET c 3;GET c;DEL c;MGET a b");
    CU_ASSERT_NSTRING_EQUAL(replies, "+OK\r\n-DISKFULL", 14);
    CU_ASSERT_PTR_NOT_NULL(strstr(replies, "\r\n$1\r\n1\r\n:1\r\n*2\r\n$-1\r\n$1\r\n3\r\n"));
    forward_lab_close();
}

UNIT_TEST(forward_faults, a_shard_above_maxmemory_takes_a_large_value_that_only_moves)
{
    forward_lab_open(1);
    struct lab_client *client = shard_lab_client(0);
    forward_lab_expect(client, "SETRANGE a 299999 x;SETRANGE {c}filler 2999999 x",
                       ":300000 :3000000");
    forward_lab_expect(client, "QUORUM SET maxmemory 2000000", "+OK");
    shard_lab_run(500);
    shard_lab_expect(0, "SET c 1", "-OOM");
    forward_lab_expect(client, "RENAME a c;STRLEN c", "+OK :300000");
    forward_lab_close();
}

static struct buf copies;

static bool copy_message(struct lab_node *from, struct lab_node *to, struct slice message)
{
    if (from->lab->options.site == 0 && to->lab->options.site == 1) {
        bytes_put_slice(&copies, message);
    }
    return true;
}

UNIT_TEST(forward_faults, late_copies_of_a_transaction_lock_and_change_nothing)
{
    forward_lab_open(1);
    shard_lab.filter = copy_message;
    forward_lab_expect(shard_lab_client(0), "MULTI;INCR a;INCR c;EXEC",
                       "+OK +QUEUED +QUEUED *2 :1 :1");
    shard_lab.filter = NULL;
    struct lab_node *node = shard_lab_leader(1);
    for (struct bytes_reader reader = bytes_reader_of(buf_slice(&copies));
         bytes_left(&reader) > 0;) {
        lab_begin_turn(node);
        replica_on_shard_message(node->replica, bytes_get_slice(&reader));
        shard_lab_run(20);
        CU_ASSERT_EQUAL(forward_lab_figures().locks, 0);
    }
    forward_lab_expect(shard_lab_client(0), "MGET a c", "*2 $1 1 $1 1");
    buf_deinit(&copies);
    forward_lab_close();
}

/* Its keys would be swapped on the source, and once more on the target. */
UNIT_TEST(forward_faults, a_shard_accepts_no_slots_until_it_has_done_its_part_of_a_swap)
{
    struct lab_client client = {0};
    forward_lab_open(1);
    shard_lab_expect(0, "SET b 1", "+OK");
    forward_lab_lose_calls(0, 1 << CALL_FINISH);
    lab_client_open(&client, shard_lab_leader(0), NULL);
    lab_client_say(&client, "SWAPDB 0 1");
    shard_lab_run(100);
    CU_ASSERT_EQUAL(shard_lab_move(SHARD_LAB_SLOT_B, 1), MOVE_FLUSHED);
    forward_lab_heal();
    forward_lab_expect(shard_lab_client(0), "GET b;SELECT 1;GET b", "$-1 +OK $1 1");
    lab_client_deinit(&client);
    forward_lab_close();
}

UNIT_TEST(forward_faults, a_forwarded_command_that_crashes_its_node_is_quarantined)
{
    forward_lab_open(1);
    struct lab_node *node = shard_lab_leader(2);
    unit_log_keep(LOGGER_ERROR);
    node->disk.death.fatal_word = "fatal";
    restart(node);
    lab_client_say(shard_lab_client(0), "EVAL redis.call('set',KEYS[1],'fatal') 1 a");
    for (int i = 0; i < 50; i++) {
        shard_lab_run(100);
        if (node->replica == NULL) {
            lab_start(node);
        }
    }
    CU_ASSERT_PTR_NOT_NULL_FATAL(node->replica);
    const struct quarantined_command *command = replica_quarantined(node->replica);
    CU_ASSERT_PTR_NOT_NULL_FATAL(command);
    CU_ASSERT_STRING_EQUAL(command->name, "eval");
    char words[64];
    (void)snprintf(words, sizeof(words), "QUORUM SKIP %llu",
                   (unsigned long long)command->position.index);
    shard_lab_expect(2, words, "+OK");
    forward_lab_expect(shard_lab_client(1), "INCR a", ":1");
    forward_lab_close();
}

UNIT_TEST(forward_faults, a_leader_announces_that_a_forwarded_command_will_take_long)
{
    forward_lab_open(3);
    struct lab_client *client = shard_lab_client(0);
    const struct replica *leader = shard_lab_leader(2)->replica;
    forward_lab_expect(client, "SETRANGE a 8000000 x", ":8000001");
    shard_lab_run(3000);
    uint64_t bytes = leader->patience->bytes;
    forward_lab_expect(client, "BITOP OR {a}copy a a a", ":8000001");
    CU_ASSERT(leader->patience->bytes > bytes);
    forward_lab_close();
}

static unsigned long long info_field(uint32_t site, const char *name)
{
    const char *field = strstr(shard_lab_ask(site, "INFO cluster"), name);
    CU_ASSERT_PTR_NOT_NULL_FATAL(field);
    return strtoull(field + strlen(name), NULL, 10);
}

UNIT_TEST(forward_faults, info_and_the_slow_log_show_transactions_conflicts_and_locks)
{
    forward_lab_open(1);
    shard_lab_expect(0, "CONFIG SET slowlog-log-slower-than 0", "+OK");
    struct lab_client *client = hold_lock("MULTI;INCR a;INCR c;EXEC");
    lab_client_say(shard_lab_client(2), "GET c");
    shard_lab_run(200);
    CU_ASSERT_EQUAL(info_field(1, "shard_locks:"), 1);
    CU_ASSERT_EQUAL(info_field(1, "shard_queued_locks:"), 1);
    CU_ASSERT(info_field(1, "shard_oldest_lock_ms:") >= 200);
    forward_lab_heal();
    (void)lab_client_hear(client, 500);
    CU_ASSERT_STRING_EQUAL(lab_client_hear(shard_lab_client(2), 0), "$1\r\n1\r\n");
    CU_ASSERT_EQUAL(info_field(1, "shard_oldest_lock_ms:"), 0);
    CU_ASSERT_EQUAL(info_field(0, "shard_transactions:"), 1);
    CU_ASSERT(info_field(2, "shard_conflicts:") > 0);
    CU_ASSERT_PTR_NOT_NULL(
        strstr(shard_lab_ask(0, "SLOWLOG GET"), "exec\r\n$21\r\n(shards: 2, tries: 1)\r\n"));
    forward_lab_close();
}

/* Returns whether the first write of a new session has met the lock of a transaction in the log. */
static bool meets_lock_in_log(struct lab_client *local, uint32_t delay_ms)
{
    char words[64];
    (void)snprintf(words, sizeof(words), "CLIENT SESSION late%u", delay_ms);
    forward_lab_expect(local, words, ":1");
    shard_lab_run(2 * (uint64_t)RECENT_SLOTS_MS); /* or the write would queue */
    lab_client_say(shard_lab_client(0), "MSET a 1 c 1");
    shard_lab_run(delay_ms);
    bool is_refused = strncmp(forward_lab_ask(local, "INCR c"), "-TRYAGAIN", 9) == 0;
    CU_ASSERT_STRING_EQUAL(lab_client_hear(shard_lab_client(0), 1000), "+OK\r\n");
    return is_refused;
}

UNIT_TEST(forward_faults, a_first_numbered_write_that_met_a_lock_can_be_sent_again)
{
    struct lab_client local;
    char words[64];
    uint32_t delay_ms = 0;
    forward_lab_open(3);
    lab_client_open(&local, shard_lab_leader(1), NULL);
    forward_lab_expect(&local, "CLIENT ROUTING SHARD", "+OK");
    while (!meets_lock_in_log(&local, delay_ms)) {
        CU_ASSERT_FATAL(++delay_ms < 30);
    }
    (void)snprintf(words, sizeof(words), "INCR c;CLIENT SESSION late%u 1;INCR c;INCR c", delay_ms);
    forward_lab_expect(&local, words, ":2 :1 :3 :2");
    lab_client_deinit(&local);
    forward_lab_close();
}

UNIT_TEST(forward_faults, a_move_keeps_the_stored_reply_of_a_transaction)
{
    static const char writes[] = "MULTI;INCR a;INCR c;EXEC";
    forward_lab_open(1);
    struct lab_client *client = shard_lab_client(0);
    forward_lab_expect(client, "CLIENT SESSION me", ":1");
    forward_lab_lose_calls(0, 1 << CALL_KEEP);
    (void)forward_lab_say(client, writes);
    shard_lab_run(100);
    shard_lab_expect(2, "QUORUM MOVE-SLOTS 15000 1", ":3"); /* copies the record without a reply */
    CU_ASSERT_EQUAL(shard_lab_settle(), MOVE_DONE);
    forward_lab_heal();
    shard_lab_run(1000);
    CU_ASSERT_PTR_NOT_NULL(strstr(lab_client_hear(client, 0), "*2\r\n:1\r\n:1\r\n"));
    CU_ASSERT_EQUAL(shard_lab_move(SHARD_LAB_SLOT_A, 1), MOVE_DONE);
    forward_lab_expect(client, "CLIENT SESSION me 1", ":1");
    forward_lab_expect(client, writes, "+OK +QUEUED +QUEUED *2 :1 :1");
    forward_lab_close();
}

UNIT_TEST(forward_faults, a_spent_budget_does_not_stop_half_of_a_command)
{
    forward_lab_open(1);
    struct lab_client *client = shard_lab_client(0);
    forward_lab_expect(client, "CONFIG SET command-max-steps 1000000;MSET {a}x 1 {c}x 1",
                       "+OK +OK");
    (void)forward_lab_ask(client, "MULTI;EVAL while(1)do\tend 1 c;MSET a 1 c 1;DEL {a}x {c}x;EXEC");
    forward_lab_expect(client, "EXISTS a c;EXISTS {a}x {c}x", ":0 :2");
    forward_lab_close();
}

UNIT_TEST(forward_faults, watch_notices_a_key_that_has_come_and_expired_but_is_not_removed_yet)
{
    forward_lab_open(1);
    struct lab_client *client = shard_lab_client(2);
    (void)hold_lock("MSET a 1 c 1"); /* keys that expire from now on stay in the table */
    forward_lab_expect(client, "SET {c}old 1 PX 5", "+OK");
    shard_lab_run(20);
    forward_lab_expect(client, "WATCH {c}old;MULTI;SET b 1;EXEC", "+OK +OK +QUEUED *1 +OK");
    forward_lab_expect(client, "WATCH {c}new;SET {c}new 1 PX 5", "+OK +OK");
    shard_lab_run(20);
    forward_lab_expect(client, "MULTI;SET b 2;EXEC", "+OK +QUEUED *-1");
    forward_lab_close();
}

/* A chunk that is on its way has keys from before the flush. */
UNIT_TEST(forward_faults, a_flush_of_all_shards_rolls_a_move_back)
{
    forward_lab_open(1);
    struct lab_client *client = shard_lab_client(2);
    forward_lab_expect(client, "SETRANGE b 9000000 x", ":9000001"); /* too large for one chunk */
    shard_lab_lose_steps(1 << STEP_DATA);
    (void)shard_lab_begin_move(SHARD_LAB_SLOT_B, 1);
    shard_lab_run_to_phase(1, MOVE_IMPORTING);
    shard_lab_run(20);
    CU_ASSERT_EQUAL(shard_lab_state(0)->move.phase, MOVE_EXPORTING);
    forward_lab_expect(client, "FLUSHALL", "+OK");
    shard_lab_lose_steps(0);
    CU_ASSERT_EQUAL(shard_lab_settle(), MOVE_FLUSHED);
    forward_lab_expect(client, "DBSIZE", ":0");
    forward_lab_close();
}

/* Shard 0 keeps its part of the session, which is write 1. Shard 2 drops writes 2 and 3. */
UNIT_TEST(forward_faults, a_write_whose_record_one_shard_has_dropped_does_not_run_again)
{
    enum { RESTART, MOVE_OUT, MOVE_IN, WRITE_ON, RESUME_FIRST, CASES };
    for (int next = 0; next < CASES; next++) {
        forward_lab_open(1);
        struct lab_client *client = shard_lab_client(1);
        forward_lab_expect(client, "CLIENT SESSION me;INCR b;INCR a;INCR a", ":1 :1 :1 :2");
        if (next == RESUME_FIRST) {
            forward_lab_expect(client, "CLIENT SESSION me 2", ":2");
        }
        forward_lab_expect(shard_lab_client(2), "CLIENT ROUTING SHARD;QUORUM FORGET-SESSIONS",
                           "+OK :1");
        if (next == RESTART) {
            shard_lab_expect(2, "SAVE", "+OK");
            restart(shard_lab_leader(2));
        } else if (next == WRITE_ON) {
            forward_lab_expect(client, "INCR {a}other", ":1");
        } else if (next != RESUME_FIRST) {
            CU_ASSERT_EQUAL(next == MOVE_OUT ? shard_lab_move(SHARD_LAB_SLOT_A, 0)
                                             : shard_lab_move(SHARD_LAB_SLOT_B, 2),
                            MOVE_DONE);
        }
        if (next != RESUME_FIRST) {
            forward_lab_expect(client, "CLIENT SESSION me 2", ":2");
        }
        shard_lab_expect_by(client, "INCR a", "-FORGOTTEN");
        shard_lab_expect_by(client, "INCR a", "-FORGOTTEN");
        forward_lab_expect(client, "GET a", "$1 2");
        /* Shard 1 has dropped nothing, so it knows that this write is new. */
        forward_lab_expect(client, "CLIENT SESSION me 5;INCR c", ":5 :1");
        forward_lab_close();
    }
}
