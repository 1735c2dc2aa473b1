/* test_forward_sweeps.c -- what may happen to a pop while it holds its pop locks (run_sweep.h). */
#include "client/executor_internal.h"
#include "client/forward/forward.h"
#include "lib/unit_text.h"
#include "replica/call/call_restore.h"
#include "replica/call/lock_report.h"
#include "unit/client/forward/forward_lab.h"
#include "wire/shard/shard_replacement.h"

static struct lab_client worker;

/* The worker's node is the only one of shard 0, which has the key b. */
static void open_with(const char *commands)
{
    forward_lab_open(1);
    lab_client_open(&worker, shard_lab_leader(0), NULL);
    (void)forward_lab_ask(shard_lab_client(1), commands);
    forward_lab_expect_idle();
    for (uint32_t i = 0; i < FORWARD_HABITS; i++) {
        executor_of(shard_lab_leader(0)->replica)->forwarder->pop_contentions[i].has_rivals = true;
    }
}

/* The pop gets its locks, but its decision is lost until forward_lab_heal. */
static void hold_sweep(const char *pop)
{
    lab_client_say(&worker, pop);
    forward_lab_run_to_lock(2);
    forward_lab_lose_calls(0, 1u << CALL_RUN);
    EXPECT_TEXT(lab_client_hear(&worker, 50), "");
    EXPECT_TEXT(lab_client_ask(shard_lab_client(2), "EXISTS c", 50), ":0\r\n");
}

static void expect_in_reply(const char *text)
{
    forward_lab_heal();
    CU_ASSERT_PTR_NOT_NULL(strstr(lab_client_hear(&worker, 2000), text));
}

static void close_all(void)
{
    lab_client_deinit(&worker);
    forward_lab_close();
}

UNIT_TEST(forward_sweeps, an_expired_key_is_passed_and_a_count_takes_from_one_key)
{
    open_with("ZADD a 1 old;ZADD {c}2 1 x 2 y;ZADD {a}2 1 z;PEXPIRE a 500");
    (void)forward_lab_ask(&worker, "HELLO 3");
    hold_sweep("ZMPOP 5 c a a {c}2 {a}2 MIN COUNT 3");
    shard_lab_run(500);
    expect_in_reply("{c}2\r\n*2\r\n");
    forward_lab_expect(&worker, "EXISTS a {c}2;ZCARD {a}2", ":0 :1");
    close_all();
}

UNIT_TEST(forward_sweeps, a_wrong_type_counts_only_if_the_earlier_keys_are_empty)
{
    open_with("RPUSH a job1 job2;SET {c}2 text");
    forward_lab_expect(&worker, "BLPOP c a {c}2 0", "*2 $1 a $4 job1");
    forward_lab_expect_idle();
    hold_sweep("BLPOP c a {c}2 0");
    forward_lab_expect(shard_lab_client(1), "BLPOP a 0", "*2 $1 a $4 job2");
    expect_in_reply("-WRONGTYPE");
    close_all();
}

UNIT_TEST(forward_sweeps, a_job_returns_after_a_hang_up_or_an_unknown_outcome)
{
    for (int hangs_up = 0; hangs_up < 2; hangs_up++) {
        open_with("RPUSH a job1 job2");
        hold_sweep("BLPOP c a 0");
        if (hangs_up) {
            lab_client_deinit(&worker);
            lab_client_open(&worker, shard_lab_leader(0), NULL);
        } else {
            forward_lab_heal();
            forward_lab_lose_answers(0);
            CU_ASSERT_PTR_NOT_NULL(strstr(lab_client_hear(&worker, 20000), "-UNKNOWN"));
            forward_lab_expect(shard_lab_client(2), "LLEN a", ":1");
        }
        forward_lab_heal();
        shard_lab_run(4000);
        forward_lab_expect(&worker, "LRANGE a 0 -1", "*2 $4 job1 $4 job2");
        close_all();
    }
}

UNIT_TEST(forward_sweeps, a_swap_and_a_move_wait_for_the_pop)
{
    open_with("RPUSH a job1 job2");
    hold_sweep("BLPOP c a 0");
    EXPECT_TEXT(lab_client_ask(shard_lab_client(1), "SWAPDB 0 1", 300), "");
    expect_in_reply("job1");
    EXPECT_TEXT(lab_client_hear(shard_lab_client(1), 1000), "+OK\r\n");
    forward_lab_expect(&worker, "SELECT 1", "+OK");
    forward_lab_expect_idle();
    hold_sweep("BLPOP c a 0");
    (void)shard_lab_begin_move(SHARD_LAB_SLOT_A, 0);
    shard_lab_run_to_phase(2, MOVE_FROZEN);
    expect_in_reply("job2");
    CU_ASSERT_EQUAL(shard_lab_settle(), MOVE_DONE);
    forward_lab_expect(&worker, "LLEN a", ":0");
    close_all();
}

UNIT_TEST(forward_sweeps, a_failed_shard_without_jobs_leaves_no_lock)
{
    static const char *const pops[] = {"BLPOP c a b 0", "BLPOP b c a 0"};
    for (uint32_t i = 0; i < 2; i++) {
        open_with("RPUSH a job1");
        hold_sweep(pops[i]);
        lab_client_deinit(&worker);
        lab_crash(shard_lab_leader(0));
        shard_lab_expect(1, "RPUSH c job2", ":1");
        shard_lab_expect(1, "RPUSH a job3", ":2");
        shard_lab_close();
    }
}

UNIT_TEST(forward_sweeps, an_unexpected_job_in_the_own_shard_is_not_skipped)
{
    open_with("RPUSH a job1;RPUSH b job2;RPUSH {c}2 job3");
    hold_sweep("BLPOP c a b {c}2 0");
    forward_lab_expect(shard_lab_client(1), "BLPOP a 0", "*2 $1 a $4 job1");
    expect_in_reply("job2");
    close_all();
}

/* The lock may also wait for a second lost shard, which is replaced later. */
UNIT_TEST(forward_sweeps, the_replacement_of_a_shard_waits_for_no_pop_lock)
{
    open_with("RPUSH a job1");
    hold_sweep("BLPOP c a 0");
    struct replacement_report report = {0};
    calls_list_waiting(shard_lab_leader(2)->replica, 1, &report);
    CU_ASSERT_EQUAL(buf_size(&report.awaited), 0);
    replacement_report_deinit(&report);
    expect_in_reply("job1");
    close_all();
}

UNIT_TEST(forward_sweeps, the_report_of_a_stuck_lock_names_the_failed_shard)
{
    open_with("RPUSH a job1");
    hold_sweep("BLPOP c a 0");
    lab_crash(shard_lab_leader(2));
    shard_lab_run(15000);
    const struct replica *replica = shard_lab_leader(1)->replica;
    struct lock_report report;
    CU_ASSERT_EQUAL(lock_report_oldest_home(replica), 2);
    CU_ASSERT(lock_report_make(replica, 2, &report));
    CU_ASSERT(!lock_report_make(replica, 1, &report));
    lab_client_deinit(&worker);
    shard_lab_close();
}

/* The push has committed in shard 2, but the source stays absent until its FINISH arrives. */
UNIT_TEST(forward_sweeps, a_move_does_not_pass_an_earlier_lock_on_its_empty_source)
{
    open_with("RPUSH a job");
    struct lab_client *producer = forward_lab_exclusive_client(2);
    forward_lab_lose_calls(2, 1u << CALL_FINISH);
    EXPECT_TEXT(lab_client_ask(producer, "LMOVE a c LEFT LEFT", 100), "");
    forward_lab_expect(&worker, "LLEN a", ":0");
    EXPECT_TEXT(lab_client_ask(&worker, "LMOVE c b LEFT LEFT", 500), "");
    expect_in_reply("job");
    close_all();
}
