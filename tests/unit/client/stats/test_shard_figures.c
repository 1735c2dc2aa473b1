/* test_shard_figures.c -- what INFO, the metrics, readiness and the change feed say about shards.
 */
#include <stdio.h>
#include <string.h>

#include "client/executor_internal.h"
#include "client/forward/forward.h"
#include "client/stats/metrics.h"
#include "lib/set_option.h"
#include "lib/unit.h"
#include "lib/unit_text.h"
#include "replica/members/health.h"
#include "unit/replica/shard_lab.h"

static const char *info(uint32_t site)
{
    return shard_lab_ask(site, "INFO cluster");
}

static const char *metrics(uint32_t site)
{
    struct buf out = {0};
    metrics_write(executor_of(shard_lab_leader(site)->replica), &out);
    const char *text = unit_text_take(&out);
    buf_deinit(&out);
    return text;
}

#define EXPECT_LINE(text, line) CU_ASSERT_PTR_NOT_NULL(strstr(text, "\n" line))

UNIT_TEST(shard_figures, an_unsharded_cluster_reports_nothing)
{
    shard_lab_open(1, 1);
    CU_ASSERT_PTR_NULL(strstr(info(0), "shard"));
    CU_ASSERT_PTR_NULL(strstr(metrics(0), "quorum_shard"));
    shard_lab_close();
}

UNIT_TEST(shard_figures, a_move_is_shown_while_it_runs_and_counted_when_it_ends)
{
    shard_lab_open(2, 1);
    shard_lab_expect(0, "SET a 1", "+OK");
    shard_lab_lose_steps(1U << STEP_ACCEPT);
    (void)shard_lab_begin_move("15000-15999", 1);
    shard_lab_run_to_phase(0, MOVE_FROZEN);
    EXPECT_LINE(info(0), "shard_slots_owned:16384\r\nshard_slots_frozen:1000\r");
    EXPECT_LINE(info(1), "shard_slots_importing:1000\r");
    EXPECT_LINE(info(1), "shard_move:number=1,from=0,to=1,slots=1000,phase=frozen,keys=1,sent=1\r");
    EXPECT_LINE(metrics(0), "quorum_shard_slots_frozen 1000\n");
    EXPECT_LINE(metrics(1), "quorum_shard_move 1\n");
    shard_lab_lose_steps(0);
    CU_ASSERT_EQUAL(shard_lab_settle(), MOVE_DONE);
    EXPECT_LINE(info(0), "shard_slots_owned:15384\r\nshard_slots_frozen:0\r");
    EXPECT_LINE(info(1), "shard_number:1\r\nshard_slots_owned:1000\r");
    EXPECT_LINE(info(1), "shard_moves_completed:1\r\nshard_moves_rolled_back:0\r");
    CU_ASSERT_PTR_NULL(strstr(info(1), "shard_move:"));
    EXPECT_LINE(metrics(0), "quorum_shard_moves_total{outcome=\"done\"} 1\n");

    shard_lab_expect(0, "GET a", "-MOVED");
    shard_lab_expect(0, "CONFIG RESETSTAT", "+OK");
    shard_lab_expect(0, "SET a 2", "-MOVED");
    EXPECT_LINE(info(0), "shard_redirects:2\r");
    EXPECT_LINE(metrics(0), "quorum_shard_redirects_total 2\n");
    shard_lab_close();
}

UNIT_TEST(shard_figures, each_counter_of_scripts_has_its_field_and_metric)
{
    shard_lab_open(2, 1);
    executor_of(shard_lab_leader(0)->replica)->forwarder->figures =
        (struct forward_figures){.escapes = 1,
                                 .script_restarts = 2,
                                 .script_rounds = 3,
                                 .shard_locks = 4,
                                 .cluster_locks = 5};
    EXPECT_LINE(info(0), "shard_escapes:1\r");
    EXPECT_LINE(metrics(0), "quorum_shard_escapes_total 1\n");
    EXPECT_LINE(info(0), "shard_script_restarts:2\r");
    EXPECT_LINE(metrics(0), "quorum_shard_script_restarts_total 2\n");
    EXPECT_LINE(info(0), "shard_script_rounds:3\r");
    EXPECT_LINE(metrics(0), "quorum_shard_script_rounds_total 3\n");
    EXPECT_LINE(info(0), "shard_whole_shard_locks:4\r");
    EXPECT_LINE(metrics(0), "quorum_shard_whole_shard_locks_total 4\n");
    EXPECT_LINE(info(0), "shard_whole_cluster_locks:5\r");
    EXPECT_LINE(metrics(0), "quorum_shard_whole_cluster_locks_total 5\n");
    shard_lab_close();
}

UNIT_TEST(shard_figures, a_rollback_is_counted_by_its_cause)
{
    shard_lab_open(2, 1);
    shard_lab_lose_steps(1U << STEP_IMPORT);
    CU_ASSERT_EQUAL(shard_lab_move(SHARD_LAB_SLOT_A, 1), MOVE_TIMED_OUT);
    EXPECT_LINE(info(0), "shard_moves_completed:0\r\nshard_moves_rolled_back:1\r");
    EXPECT_LINE(metrics(0), "quorum_shard_moves_total{outcome=\"timed-out\"} 1\n");
    shard_lab_close();
}

UNIT_TEST(shard_figures, silent_shards_are_named)
{
    shard_lab_open(4, 1);
    EXPECT_LINE(info(0), "shard_count:4\r");
    lab_crash(shard_lab_leader(1));
    lab_crash(shard_lab_leader(3));
    shard_lab_run(SHARD_SILENT_MS_MAX + 100);
    EXPECT_LINE(info(2), "shard_unreachable_count:2\r\nshard_unreachable:1,3\r");
    EXPECT_LINE(metrics(2), "quorum_shard_reachable{peer_shard=\"0\"} 1\n"
                            "quorum_shard_reachable{peer_shard=\"1\"} 0\n"
                            "quorum_shard_reachable{peer_shard=\"3\"} 0\n");
    EXPECT_LINE(shard_lab_ask(2, "INFO raft"), "raft_is_ready:yes");
    shard_lab_close();
}

UNIT_TEST(shard_figures, a_shard_is_ready_only_once_it_has_joined)
{
    shard_lab_open(1, 1);
    struct lab_node *first = shard_lab_leader(0);
    struct lab_options options = shard_lab.labs[0]->options;
    options.seed++;
    lab_pause(first);
    (void)shard_lab_add(&options, first);
    EXPECT_LINE(info(1), "shard_standing:joining\r");
    EXPECT_LINE(metrics(1), "quorum_shard_joining 1\n");
    EXPECT_LINE(shard_lab_ask(1, "INFO raft"), "raft_not_ready_reason:member: this node's shard");
    CU_ASSERT_TRUE(replica_is_ready_itself(shard_lab_leader(1)->replica));
    lab_resume(first);
    shard_lab_run(5000);
    EXPECT_LINE(metrics(1), "quorum_shard_joining 0\n");
    EXPECT_LINE(shard_lab_ask(1, "INFO raft"), "raft_is_ready:yes");
    shard_lab_close();
}

static uint32_t count_in(const char *text, const char *part)
{
    uint32_t count = 0;
    for (; (text = strstr(text, part)) != NULL; text++) {
        count++;
    }
    return count;
}

UNIT_TEST(shard_figures, change_feeds_report_a_completed_move_and_not_its_keys)
{
    static struct lab_client readers[2];
    static const char *const events[] = {"slots-removed\r\n:3\r\n", "slots-added\r\n:3\r\n"};
    shard_lab_open(2, 1);
    shard_lab_expect(0, "SET a 1", "+OK");
    for (uint32_t i = 0; i < 2; i++) {
        SET_OPTION(shard_lab_leader(i)->replica, changes_log_bytes, 1 << 20);
        lab_client_open(&readers[i], shard_lab_leader(i), NULL);
        CU_ASSERT_EQUAL(count_in(shard_lab_ask_by(&readers[i], "QUORUM CHANGES"), "position"), 1);
    }
    shard_lab_lose_steps(1U << STEP_ACCEPT);
    CU_ASSERT_EQUAL(shard_lab_move(SHARD_LAB_SLOT_A, 1), MOVE_TIMED_OUT);
    shard_lab_lose_steps(0);
    CU_ASSERT_EQUAL(shard_lab_move(SHARD_LAB_SLOT_A, 1), MOVE_DONE);
    for (uint32_t i = 0; i < 2; i++) {
        const char *heard = lab_client_hear(&readers[i], 100);
        CU_ASSERT_EQUAL(count_in(heard, events[i]), 1);
        CU_ASSERT_EQUAL(count_in(heard, "change\r\n"), LIMIT_DATABASES);
    }
    shard_lab_close();
}
