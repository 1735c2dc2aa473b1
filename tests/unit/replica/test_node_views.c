/* test_node_views.c -- what a replica shows to the reads of its clients and to INFO. */
#include "base/redis_version.h"
#include "command/meter.h"
#include "replica/apply/metering.h"
#include "replica/apply/work.h"
#include "replica/figures.h"
#include "replica/members/member_version.h"
#include "replica/settings/settings.h"
#include "replica/snapshot/snapshot.h"
#include "unit/replica/lone.h"

static struct command_context read_context(void)
{
    struct command_context context = {0};
    replica_prepare_read(lone, &context);
    return context;
}

UNIT_TEST(replica_node_views, a_read_answers_as_redis_7_0_only_below_version_7_2)
{
    lone_open(3);
    lone->options.redis_version = REDIS_VERSION_7_0;
    CU_ASSERT_TRUE(read_context().is_redis_7_0);
    lone->options.redis_version = REDIS_VERSION_7_2;
    CU_ASSERT_FALSE(read_context().is_redis_7_0);
    lone_close();
}

UNIT_TEST(replica_node_views, a_read_estimates_the_time_since_the_last_entry)
{
    lone_open(3);
    lone_follow(2);
    lone_run("SET a 1");
    log_clock_heard(&lone->clock, lone->now_ms, LONE_WALL_MS);
    lone_pass(700);
    struct command_context context = read_context();
    CU_ASSERT(context.now_ms == LONE_WALL_MS && context.estimate_ms == LONE_WALL_MS + 700);
    lone_close();
}

UNIT_TEST(replica_node_views, the_entry_of_a_paused_script_is_shown_before_it_is_applied)
{
    lone_open(3);
    lone_follow(2);
    lone->work->looks_max = 1;
    uint64_t index = lone_append_words("EVAL while(1)do\tend 0");
    lone_commit(index);
    (void)lone_turn();
    CU_ASSERT(replica_shown_index(lone) == index && replica_applied_index(lone) == index - 1);
    lone_close();
}

UNIT_TEST(replica_node_views, the_figures_say_whether_a_snapshot_is_being_fetched)
{
    struct replica_figures figures;
    lone_open(3);
    replica_get_figures(lone, &figures);
    CU_ASSERT_FALSE(figures.is_fetching_snapshot);
    snapshot_receive_offer(lone, 2, &(struct peer_snapshot){9, 1, 100, 1});
    replica_get_figures(lone, &figures);
    CU_ASSERT_TRUE(figures.is_fetching_snapshot);
    lone_close();
}

UNIT_TEST(replica_node_views, the_member_that_an_upgrade_waits_for_is_named)
{
    lone_open_with(&(struct lone_setup){.members = 3, .level = LEVEL_LATEST - 1});
    CU_ASSERT_STRING_EQUAL(member_version_awaited(lone), "");
    settings_note_peer(lone, 3, LEVEL_LATEST - 1);
    CU_ASSERT_STRING_EQUAL(member_version_awaited(lone), "node-3");
    lone_close();
}

UNIT_TEST(replica_node_views, a_meter_is_overrun_only_if_its_entry_says_so)
{
    struct meter meter;
    lone_open(3);
    for (uint64_t bytes_max = 0; bytes_max <= 2; bytes_max++) {
        lone->metering->data_bytes_max = bytes_max;
        CU_ASSERT_PTR_NOT_NULL_FATAL(metering_begin(lone, &meter));
        CU_ASSERT_EQUAL(meter.is_overrun, bytes_max == 1);
    }
    lone_close();
}
