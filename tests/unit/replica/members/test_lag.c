/* test_lag.c -- readiness and failure tolerance while a member is slow and the writes continue. */
#include "replica/members/lag.h"

#include <stdlib.h>
#include <string.h>

#include "lib/unit.h"
#include "lib/unit_text.h"
#include "raft/raft_internal.h"
#include "replica/members/announce.h"
#include "replica/members/health.h"
#include "replica/replica_internal.h"
#include "replica/snapshot/snapshot.h"
#include "unit/replica/lone.h"
#include "unit/replica/snapshot_lab.h"
#include "unit/replica/three_nodes.h"

enum { STEP_MS = 100, LOAD_BYTES_PER_MS = 100 };
enum bottleneck { LINK, DISK, BOTTLENECKS };

static struct lab_node *leader;
static struct lab_node *slow;
static uint64_t load_factor; /* 1 or 10 */
static uint32_t changes[3];  /* of each node's readiness */

static const char *reasons_of(const struct lab_node *node)
{
    static char text[HEALTH_TEXT_BYTES];
    replica_describe_health(node->replica, text);
    return text;
}

static bool is_ready(const struct lab_node *node)
{
    return reasons_of(node)[0] == '\0';
}

static void begin(void)
{
    leader = open_three(2);
    load_factor = 1;
    slow = lab_follower(&lab);
    lab_run_for(&lab, 1000);
    memset(changes, 0, sizeof(changes));
}

/* The slow node can handle this percentage of the load; 0: any load. */
static void limit(enum bottleneck bottleneck, uint64_t percent)
{
    const uint64_t rate = LOAD_BYTES_PER_MS * percent / 100;
    lab.network.bytes_per_ms = bottleneck == LINK ? rate : 0;
    slow->disk.bytes_per_ms = bottleneck == DISK ? rate : 0;
}

static void write_for(uint64_t ms)
{
    static const char value[LOAD_BYTES_PER_MS * STEP_MS];
    const struct slice words[] = {SLICE_LITERAL("SET"), SLICE_LITERAL("k"),
                                  slice_of(value, sizeof(value))};
    for (uint64_t at_ms = 0; at_ms < ms; at_ms += 10) {
        if (at_ms % (STEP_MS / load_factor) == 0) {
            lab_client_send(&clients[leader->number], words, 3);
        }
        /* Only the link to the slow node builds up a queue. */
        lab.network.free_us[leader->number][3 - leader->number - slow->number] = 0;
        lab_run_for(&lab, 10);
        for (uint32_t i = 0; i < 3; i++) {
            changes[i] += is_ready(&lab.nodes[i]) != (changes[i] % 2 == 0);
        }
    }
}

static uint64_t write_until_ready(void)
{
    uint64_t ms = 0;
    for (; !is_ready(slow) && ms < 100000; ms += STEP_MS) {
        write_for(STEP_MS);
    }
    const struct replica *replica = slow->replica;
    CU_ASSERT(replica->applied_index + 3000 / STEP_MS > leader->replica->commit_index);
    CU_ASSERT(replica->status.persisted_index + 3000 / STEP_MS > leader->replica->commit_index);
    return ms;
}

static bool is_known_as_behind(void)
{
    return lag_is_member_behind(leader->replica, lab_id(slow->number));
}

UNIT_TEST(lag, a_slow_follower_is_unready_once_and_until_it_has_caught_up)
{
    for (enum bottleneck bottleneck = 0; bottleneck < BOTTLENECKS; bottleneck++) {
        begin();
        limit(bottleneck, 75);
        write_for(5000);
        CU_ASSERT_EQUAL(changes[slow->number], 0);
        write_for(15000);
        EXPECT_TEXT(reasons_of(slow), "applied: this node is ... behind, and is not gaining");
        CU_ASSERT_TRUE(is_known_as_behind());
        limit(bottleneck, 150);
        write_for(16000);
        EXPECT_TEXT(reasons_of(slow), "... behind, with about ... s left");
        (void)write_until_ready();
        write_for(5000);
        CU_ASSERT_FALSE(is_known_as_behind());
        CU_ASSERT_EQUAL(changes[0] + changes[1] + changes[2], 2);
        close_three();
    }
}

UNIT_TEST(lag, a_backlog_beyond_request_timeout_ends_readiness_within_three_probes)
{
    for (enum bottleneck bottleneck = 0; bottleneck < BOTTLENECKS; bottleneck++) {
        for (uint64_t percent = 10; percent <= 70; percent += 10) {
            begin();
            load_factor = 10;
            limit(bottleneck, percent * load_factor);
            uint64_t ms = 0;
            for (; !lag_report(slow->replica).is_behind && ms < 20000; ms += STEP_MS) {
                write_for(STEP_MS);
            }
            const uint64_t too_long_at_ms = 5000 * percent / (100 - percent);
            CU_ASSERT(ms <= too_long_at_ms + 1500);
            write_for(2000);
            CU_ASSERT_EQUAL(changes[0] + changes[1] + changes[2], 1);
            close_three();
        }
    }
}

UNIT_TEST(lag, a_short_stall_without_a_backlog_leaves_a_follower_ready)
{
    begin();
    slow->disk.stalls_until_ms = lab.now_ms + 2200;
    write_for(5000);
    CU_ASSERT_EQUAL(changes[slow->number], 0);
    close_three();
}

UNIT_TEST(lag, a_follower_that_was_away_is_not_ready_before_it_has_caught_up)
{
    for (uint32_t i = 0; i < 2 * BOTTLENECKS; i++) {
        begin();
        (i % 2 == 0 ? lab_crash : lab_isolate)(slow);
        write_for(6000);
        limit(i / 2, 150);
        lab_network_heal(&lab.network);
        if (slow->replica == NULL) {
            lab_network_drop_for(&lab.network, slow->number);
            lab_start(slow);
        }
        CU_ASSERT(write_until_ready() > 6000);
        close_three();
    }
}

UNIT_TEST(lag, the_time_left_is_estimated_even_after_more_probes_than_fit)
{
    begin();
    lab_isolate(slow);
    write_for(70000);
    limit(DISK, 200);
    lab_network_heal(&lab.network);
    write_for(34000);
    CU_ASSERT_EQUAL(slow->replica->lag->probes_count, LAG_PROBES_MAX);
    CU_ASSERT(lag_report(slow->replica).ms > 33000);
    write_for(15000); /* past the large appends of the backlog, which make progress uneven */
    EXPECT_TEXT(reasons_of(slow), "... entries behind, with about ... s left");
    const int64_t seconds = lag_report(slow->replica).seconds_left;
    /* The estimate runs to a lag of 0, and the node is ready a little earlier. */
    CU_ASSERT(llabs((int64_t)write_until_ready() / 1000 - seconds) <= 4);
    CU_ASSERT_EQUAL(lag_report(slow->replica).seconds_left, 0);
    close_three();
}

UNIT_TEST(lag, a_snapshot_shows_its_progress)
{
    leader = snapshot_lab_open_with(&lab, &clients[0], 3, 3);
    leader->state.padding_bytes = 8000000;
    slow = snapshot_lab_leave_behind(&lab, &clients[0]);
    lab.network.bytes_per_ms = 1000;
    lab_network_heal(&lab.network);
    for (int i = 0; i < 300 && lag_report(slow->replica).snapshot_percent < 50; i++) {
        lab_run_for(&lab, STEP_MS);
    }
    EXPECT_TEXT(reasons_of(slow),
                "...fetched from another node: 5... % has arrived, with about ...");
    CU_ASSERT_TRUE(is_known_as_behind());
    for (int i = 0; i < 30000 && slow->replica->receive->phase != RECEIVE_VERIFYING; i++) {
        lab_run_for(&lab, 1);
    }
    slow->state.operations[0].due_ms += 10000;
    for (uint64_t i = 1; i <= 41; i++) {
        replica_note_verified_bytes(slow->replica, i * 100000);
        lab_run_for(&lab, 100);
    }
    EXPECT_TEXT(reasons_of(slow), "...100 % has arrived, and 51 % is verified, with about ...");
    snapshot_lab_close_with(&lab, &clients[0]);
}

UNIT_TEST(lag, a_leader_is_behind_only_while_another_voter_is_not)
{
    begin();
    leader->disk.stalls_until_ms = lab.now_ms + 60000;
    write_for(5000);
    EXPECT_TEXT(reasons_of(leader), "applied: this node is ...");
    CU_ASSERT_EQUAL(changes[0] + changes[1] + changes[2], 1);
    close_three();
}

UNIT_TEST(lag, overloaded_disks_leave_no_node_behind)
{
    begin();
    for (uint32_t i = 0; i < 3; i++) {
        lab.nodes[i].disk.bytes_per_ms = LOAD_BYTES_PER_MS / 2;
    }
    write_for(20000);
    CU_ASSERT_EQUAL(changes[0] + changes[1] + changes[2], 0);
    close_three();
}

UNIT_TEST(lag, slow_applying_counts_only_if_another_voter_is_faster)
{
    for (uint64_t is_shared = 0; is_shared < 2; is_shared++) {
        lone_open(3);
        lone_lead();
        const uint64_t index = lone_append_words("SET k v");
        lone_commit(index);
        for (uint64_t ms = 0; ms < 10000; ms += STEP_MS) {
            lone_pass(STEP_MS);
            lone_acknowledge(2, index);
            announce_received(lone, 2, &(struct peer_node_info){.lag_ms = is_shared * ms});
            lag_turn(lone);
        }
        CU_ASSERT(lone->status.persisted_index == index && lone->self_info.lag_ms > 9000);
        CU_ASSERT_EQUAL(lag_report(lone).is_behind, !is_shared);
        lone_apply();
        lag_turn(lone);
        CU_ASSERT_FALSE(lag_report(lone).is_behind);
        lone_close();
    }
}

UNIT_TEST(lag, an_idle_cluster_is_never_behind)
{
    begin();
    for (int i = 0; i < 3000; i++) {
        lab_run_for(&lab, 10);
        CU_ASSERT_FATAL(is_ready(slow) && is_ready(leader) && !is_known_as_behind());
    }
    /* The leader does not take the probes for clients, so it may still delay this node's entries.
     */
    CU_ASSERT_EQUAL(
        raft_progress_find(leader->replica->raft, lab_id(slow->number))->attended_until_ms, 0);
    close_three();
}
