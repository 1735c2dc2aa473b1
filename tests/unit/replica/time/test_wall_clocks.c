/* test_wall_clocks.c -- when a node warns that its clock differs, and how it dates entries. */
#include "lib/unit.h"
#include "lib/unit_log.h"
#include "replica/replica_internal.h"
#include "replica/snapshot/replicated_state.h"
#include "replica/time/wall_clocks.h"
#include "unit/replica/three_nodes.h"
#include "wire/entry_payload.h"

#define WARNING "synchronize it (timedatectl"

/* Sets the clock of the first node, and counts the lines with a text during a time. */
static uint32_t count_logged(int64_t offset_ms, uint64_t ms, const char *text)
{
    lab.nodes[0].wall_offset_ms = offset_ms;
    unit_log_keep(LOGGER_NOTICE);
    lab_run_for(&lab, ms);
    return unit_log_count_kept(text);
}

UNIT_TEST(replica_wall_clocks, a_node_warns_once_when_its_clock_is_two_seconds_off)
{
    (void)open_three(1);
    CU_ASSERT_EQUAL(count_logged(0, 20000, "the clock"), 0);
    CU_ASSERT_EQUAL(count_logged(1900, 20000, "the clock"), 0);
    CU_ASSERT_EQUAL(count_logged(-1900, 20000, "the clock"), 0);
    CU_ASSERT_EQUAL(count_logged(2100, 20000, "ms ahead of the clocks"), 1);
    CU_ASSERT_EQUAL(count_logged(2100, 20000, "the clock"), 0);
    CU_ASSERT_EQUAL(count_logged(0, 20000, "agrees with the other nodes again"), 1);
    CU_ASSERT_EQUAL(count_logged(-2100, 20000, "ms behind the clocks"), 1);
    CU_ASSERT_EQUAL(count_logged(-2100, 600000, WARNING), 1); /* and again after ten minutes */
    close_three();
}

UNIT_TEST(replica_wall_clocks, two_nodes_cannot_tell_whose_clock_is_wrong)
{
    (void)open_three(1);
    lab_crash(&lab.nodes[2]);
    CU_ASSERT_EQUAL(count_logged(0, 60000, "the clock"), 0);
    CU_ASSERT_EQUAL(count_logged(1900, 20000, "the clock"), 0);
    CU_ASSERT_EQUAL(count_logged(2100, 20000, "ms apart"), 2);
    close_three();
}

/* Writes at the leader. Returns the date of that entry. */
static int64_t date_write(const struct lab_node *leader)
{
    const struct replica *replica = leader->replica;
    struct entry_header header = {.batches_count = 0};
    expect(&clients[leader->number], "SET a 1", "+OK\r\n");
    for (uint64_t index = replica->status.last_index; header.batches_count == 0; index--) {
        const struct raft_entry *entry = raft_entry_at(replica->raft, index);
        struct bytes_reader reader = bytes_reader_of(blob_slice(entry->payload));
        CU_ASSERT_EQUAL_FATAL(entry_payload_get_header(&reader, &header), RESULT_OK);
    }
    return header.stamp_ms - keyspace_epoch(replica->keyspace) + header.lead_ms;
}

static void check_date(int64_t expected_ms)
{
    const struct lab_node *leader = lab_run_to_leader(&lab, 10000);
    const int64_t sent_ms = LAB_EPOCH_WALL_MS + (int64_t)lab.now_ms;
    const int64_t error_ms = date_write(leader) - sent_ms - expected_ms;
    CU_ASSERT(error_ms >= 0 && error_ms < 20);
}

/* A new leader takes over the log's clock late by the delay of the last leader's messages. */
UNIT_TEST(replica_wall_clocks, slow_links_date_no_write_before_it_was_sent)
{
    struct lab_node *leader = open_three(1);
    for (uint32_t i = 0; i < 3; i++) {
        lab_network_set_distance(&lab.network, i, (i + 1) % 3, 60);
    }
    lab_run_for(&lab, 5000);
    check_date(0);
    lab_crash(leader);
    lab_run_for(&lab, 3000);
    check_date(0);
    close_three();
}

static int64_t exact_wall_us;

static int64_t read_exact_wall(void *context)
{
    (void)context;
    return exact_wall_us;
}

static uint64_t read_half_ms_into_turn(void *context)
{
    const struct lab_node *node = context;
    return node->replica->host.turn_us(context) + 500;
}

/* A write can arrive after the iteration has begun, and in the next millisecond. */
UNIT_TEST(replica_wall_clocks, a_short_iteration_can_reach_into_the_next_millisecond)
{
    static const int64_t cases[][2] = {{600, 1}, {1000, 1}, {1400, 2}, {9000000, 2}};
    struct replica *replica = open_three(1)->replica;
    const struct replica_host host = replica->host;
    const int64_t stamp_ms = replica->wall_ms + keyspace_epoch(replica->keyspace);
    replica->host.wall_us = read_exact_wall;
    replica->host.monotonic_us = read_half_ms_into_turn;
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        exact_wall_us = replica->wall_ms * 1000 + cases[i][0];
        CU_ASSERT_EQUAL(wall_clocks_date(replica, stamp_ms).lead_ms, cases[i][1]);
    }
    replica->host = host;
    close_three();
}

UNIT_TEST(replica_wall_clocks, every_snapshot_has_the_date_of_its_last_write)
{
    struct lab_node *leader = open_three(1);
    leader->wall_offset_ms = 300;
    lab_run_for(&lab, 3000);
    const int64_t dated_ms = date_write(leader);
    lab_run_for(&lab, 3000); /* The checks that follow the write do not count. */
    for (uint32_t i = 0; i < 3; i++) {
        struct replicated_state state;
        expect(&clients[i], "SAVE", "+OK\r\n");
        CU_ASSERT_EQUAL_FATAL(
            replicated_state_decode(lab.nodes[i].state.saved.meta.replica_state, &state),
            RESULT_OK);
        CU_ASSERT_EQUAL(state.written_ms - state.settings.epoch_ms, dated_ms);
    }
    close_three();
}

UNIT_TEST(replica_wall_clocks, the_leaders_clock_dates_a_write_only_if_it_is_slightly_ahead)
{
    static const int64_t cases[][2] = {{-300, 0}, {-9000, 0}, {9000, 0}, {300, 300}};
    struct lab_node *leader = open_three(1);
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        leader->wall_offset_ms = cases[i][0];
        lab_run_for(&lab, 3000);
        check_date(cases[i][1] - 10);
    }
    close_three();
}
