/* test_write_times.c -- a delay shows in the part of a write's time that caused it. */
#include "lib/unit_text.h"
#include "replica/replica_internal.h"
#include "replica/write/write_times.h"
#include "unit/replica/snapshot_lab.h"

enum { DELAY_MS = 40 };

static struct lab lab;
static struct lab_client client;

static void expect_slowest(const struct lab_node *node, enum write_part expected, uint64_t ms)
{
    struct write_sample sample =
        write_times_slowest(node->replica->write_times, node->replica->now_ms);
    uint64_t sum_us = 0;
    for (enum write_part part = 0; part < WRITE_PARTS; part++) {
        sum_us += sample.parts_us[part];
        CU_ASSERT_EQUAL(sample.parts_us[part] >= ms * 1000, part == expected);
    }
    CU_ASSERT_EQUAL(sum_us, sample.total_us);
}

static void write_once(void)
{
    CU_ASSERT_STRING_EQUAL(lab_client_ask(&client, "SET k v", 500), "+OK\r\n");
}

UNIT_TEST(write_times, slow_disks_show_as_log_and_are_forgotten_later)
{
    struct lab_node *leader = snapshot_lab_open_with(&lab, &client, 3, 1);
    for (uint32_t i = 0; i < 3; i++) {
        lab.nodes[i].disk.delay_ms_min = DELAY_MS;
    }
    write_once();
    expect_slowest(leader, WRITE_LOG, DELAY_MS);
    CU_ASSERT_PTR_NOT_NULL(
        strstr(snapshot_lab_ask(leader, "INFO raft", 1), "\r\nslowest_write_log_usec:4"));
    uint64_t later_ms = leader->replica->now_ms + 2 * (uint64_t)WRITE_TIMES_RECENT_MS;
    CU_ASSERT_EQUAL(write_times_slowest(leader->replica->write_times, later_ms).total_us, 0);
    snapshot_lab_close_with(&lab, &client);
}

UNIT_TEST(write_times, slow_links_show_as_replication_on_leader_and_follower)
{
    struct lab_node *leader = snapshot_lab_open_with(&lab, &client, 3, 1);
    struct lab_node *follower = &lab.nodes[(leader->number + 1) % 3];
    lab.network.delay_ms_min = lab.network.delay_ms_max = DELAY_MS / 2;
    write_once();
    expect_slowest(leader, WRITE_REPLICATION, DELAY_MS / 2);
    CU_ASSERT_STRING_EQUAL(snapshot_lab_ask(follower, "SET k w", 500), "+OK\r\n");
    expect_slowest(follower, WRITE_REPLICATION, DELAY_MS / 2);
    snapshot_lab_close_with(&lab, &client);
}

UNIT_TEST(write_times, a_script_that_uses_up_its_share_is_counted)
{
    struct lab_node *leader = snapshot_lab_open_with(&lab, &client, 3, 1);
    leader->replica->options.script_part_steps = 1000;
    uint64_t count = leader->replica->write_times->samples_count;
    const struct slice words[] = {
        SLICE_LITERAL("EVAL"),
        SLICE_LITERAL("redis.call('SET', 'k', 'v') for i = 1, 15000 do end return 1"),
        SLICE_LITERAL("0")};
    lab_client_send(&client, words, 3);
    EXPECT_TEXT(lab_client_hear(&client, 2000), ":1\r\n");
    CU_ASSERT_EQUAL(leader->replica->write_times->samples_count, count + 1);
    snapshot_lab_close_with(&lab, &client);
}

UNIT_TEST(write_times, the_wait_for_the_previous_log_write_shows_as_waiting)
{
    struct lab_node *leader = snapshot_lab_open_with(&lab, &client, 1, 1);
    const struct histogram *waiting = &leader->replica->write_times->parts_us[WRITE_WAITING];
    uint64_t before_us = waiting->sum;
    leader->disk.stalls_until_ms = lab.now_ms + 2 * (uint64_t)DELAY_MS;
    CU_ASSERT_STRING_EQUAL(lab_client_ask(&client, "SET k v", DELAY_MS), "");
    CU_ASSERT_STRING_EQUAL(lab_client_ask(&client, "SET k w", 500), "+OK\r\n+OK\r\n");
    CU_ASSERT(waiting->sum - before_us >= (DELAY_MS - 2) * 1000);
    snapshot_lab_close_with(&lab, &client);
}
