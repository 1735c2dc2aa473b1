/* test_due_entries.c -- exactly when a check entry or a snapshot is due, and how a save is paced.
 */
#include "replica/quarantine/divergence.h"
#include "replica/snapshot/snapshot.h"
#include "replica/time/write_time.h"
#include "replica/write/propose.h"
#include "unit/replica/lone.h"

static void open_follower(void)
{
    lone_open(3);
    lone_follow(2);
}

static void report_hash(uint64_t member, uint64_t index, uint64_t hash)
{
    divergence_reported(lone, member, &(struct peer_state_hash){index, hash});
}

/* Has the leader append and apply the check entry that is due in a second. */
static void check(void)
{
    lone_pass(1000);
    CU_ASSERT_TRUE(divergence_is_due(lone));
    propose_entries(lone);
    CU_ASSERT_FALSE(divergence_is_due(lone));
    lone_apply();
}

UNIT_TEST(replica_due_entries, a_check_is_due_on_a_leader_after_a_second_or_1024_changes)
{
    open_follower();
    lone_run("SET a 1");
    CU_ASSERT_EQUAL(divergence_deadline_ms(lone), UINT64_MAX);
    lone_lead();
    lone_pass(999);
    for (uint32_t changes = 1; changes < 1023; changes++) {
        divergence_note_change(lone);
    }
    CU_ASSERT_FALSE(divergence_is_due(lone));
    CU_ASSERT_EQUAL(divergence_deadline_ms(lone), lone->now_ms + 1);
    divergence_note_change(lone);
    CU_ASSERT_TRUE(divergence_is_due(lone));
    lone_close();
}

UNIT_TEST(replica_due_entries, checks_go_on_until_a_majority_agrees_and_nobody_differs)
{
    open_follower();
    lone_lead();
    CU_ASSERT_EQUAL(divergence_deadline_ms(lone), UINT64_MAX);
    lone_run("SET a 1");
    check();
    uint64_t hash = keyspace_state_hash(lone->keyspace);
    report_hash(2, lone->applied_index, hash);
    check();
    uint64_t index = lone->applied_index;
    report_hash(3, index, hash);
    CU_ASSERT_EQUAL(divergence_deadline_ms(lone), UINT64_MAX);
    report_hash(2, index, hash + 1);
    CU_ASSERT_EQUAL(divergence_deadline_ms(lone), lone->now_ms + 1000);
    struct entry_check next;
    report_hash(2, lone_append_words("SET a 2"), hash);
    divergence_fill(lone, &next);
    CU_ASSERT_EQUAL(next.rows_count, 0); /* they are of an entry that is not applied here */
    lone_close();
}

static bool begins_save(void)
{
    (void)snapshot_save_turn(lone, true);
    return lone_take_orders(REPLICA_ORDER_STATE_BEGIN) > 0;
}

UNIT_TEST(replica_due_entries, a_snapshot_begins_when_the_log_reaches_a_limit)
{
    for (uint32_t by_bytes = 0; by_bytes < 2; by_bytes++) {
        open_follower();
        lone_run("SET a 1");
        struct replica_snapshot_options *options = &lone->options.snapshot;
        for (uint64_t more = 2; more-- > 0;) {
            if (by_bytes) {
                options->log_bytes = lone->save->log_bytes - lone->save->saved_log_bytes + more;
            } else {
                options->log_entries = lone->applied_index + more;
            }
            CU_ASSERT_EQUAL(begins_save(), more == 0);
        }
        lone_close();
    }
}

UNIT_TEST(replica_due_entries, a_snapshot_that_found_no_room_is_tried_again_after_a_second)
{
    open_follower();
    snapshot_save_request(lone);
    CU_ASSERT_TRUE(begins_save());
    replica_on_state_given_up(lone);
    while (keyspace_do_housekeeping(lone->keyspace)) {
    }
    snapshot_save_request(lone);
    lone_pass(999);
    CU_ASSERT_FALSE(begins_save());
    lone_pass(1);
    CU_ASSERT_TRUE(begins_save());
    lone_close();
}

static bool takes_step(void)
{
    uint64_t steps = snapshot_save_state(lone)->steps;
    (void)snapshot_save_turn(lone, true);
    return snapshot_save_state(lone)->steps > steps;
}

UNIT_TEST(replica_due_entries, a_paced_snapshot_hurries_once_the_log_has_grown_by_half_its_limit)
{
    for (uint32_t by_bytes = 0; by_bytes < 2; by_bytes++) {
        open_follower();
        struct replica_snapshot_options *options = &lone->options.snapshot;
        lone_run("EVAL for\ti=1,99\tdo\tredis.call('set',i,1)end 0");
        options->step_items = 1;
        options->log_entries = 2;
        CU_ASSERT_TRUE(begins_save());
        uint64_t log_bytes = lone->save->log_bytes;
        lone_run("DEL none");
        options->log_entries = 4;
        options->log_bytes = 2 * (lone->save->log_bytes - log_bytes) + 2;
        CU_ASSERT_FALSE(takes_step());
        options->log_bytes -= by_bytes ? 2 : 0;
        options->log_entries -= by_bytes ? 0 : 2;
        CU_ASSERT_TRUE(takes_step());
        lone->is_state_missing = true;
        CU_ASSERT_FALSE(takes_step());
        lone_close();
    }
}

UNIT_TEST(replica_due_entries, only_a_single_member_gives_a_large_write_more_time)
{
    for (uint32_t members = 1; members <= 2; members++) {
        lone_open(members);
        CU_ASSERT_EQUAL(write_time_find_extra_ms(lone, WRITE_TIME_BYTES_A_MS), members == 1);
        lone_close();
    }
}
