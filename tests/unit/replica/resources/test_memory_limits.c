/* test_memory_limits.c -- the exact limits that follow from the members' memory. */
#include "command/meter.h"
#include "kv/keyspace/keyspace_cost.h"
#include "replica/apply/metering.h"
#include "replica/resources/memory_guard.h"
#include "replica/snapshot/snapshot.h"
#include "unit/replica/lone.h"

#define MB (UINT64_C(1) << 20)

static void report(uint64_t peer, uint64_t capacity_bytes, uint64_t available_bytes)
{
    struct peer_memory memory = {PEER_MEMORY_RAM, 4096 * MB, capacity_bytes, available_bytes};
    lone_receive_info(peer, (struct peer_node_info){.memory = memory});
    memory_guard_turn(lone);
}

/* Returns what the data takes. */
static uint64_t open_with_data(void)
{
    lone_open(3);
    lone_follow(2);
    lone_run("SETRANGE key 9000 x");
    return keyspace_lasting_bytes(lone->keyspace);
}

static bool announces(uint64_t limit_bytes, uint64_t usable_bytes, uint64_t available_bytes)
{
    uint64_t free_bytes =
        available_bytes + usable_bytes / 8 - keyspace_lasting_bytes(lone->keyspace);
    memory_guard_measured(
        lone, &(struct memory_measurement){PEER_MEMORY_RAM, limit_bytes, usable_bytes, free_bytes});
    return lone_take_sent(PEER_MESSAGE_NODE_INFO) > 0;
}

static struct entry_header next_header(void)
{
    struct entry_header header = {0};
    metering_set_limits(lone, &header);
    return header;
}

static uint64_t read_room(void)
{
    struct meter meter;
    replica_meter_read(lone, &meter);
    return meter.host->find_room(meter.host_context);
}

UNIT_TEST(replica_memory_limits, free_memory_is_announced_only_while_it_is_short)
{
    lone_open(3);
    CU_ASSERT_TRUE(announces(1024 * MB, 1000 * MB, 800 * MB));
    CU_ASSERT_FALSE(announces(1024 * MB, 1000 * MB, 700 * MB));
    CU_ASSERT_TRUE(announces(1025 * MB, 1000 * MB, 700 * MB));
    CU_ASSERT_TRUE(announces(1025 * MB, 1024 * MB, 700 * MB));
    uint64_t safe = memory_guard_safe_bytes(&lone->self_info.memory, 0);
    CU_ASSERT_FALSE(announces(1025 * MB, 1024 * MB, safe));
    CU_ASSERT_TRUE(announces(1025 * MB, 1024 * MB, 200 * MB));
    CU_ASSERT_FALSE(announces(1025 * MB, 1024 * MB, 201 * MB - 1));
    CU_ASSERT_TRUE(announces(1025 * MB, 1024 * MB, 700 * MB));
    lone_close();
}

UNIT_TEST(replica_memory_limits, free_memory_counts_if_it_was_measured_and_reported_lately)
{
    lone_open(3);
    const struct memory_guard *guard = memory_guard_of(lone);
    report(2, 100 * MB, 0);
    CU_ASSERT_EQUAL(guard->safe_bytes, 50 * MB);
    report(2, 100 * MB, 50 * MB);
    CU_ASSERT_FALSE(guard->is_short);
    report(2, 100 * MB, 10 * MB);
    report(3, 100 * MB, 10 * MB);
    CU_ASSERT(guard->member == 2 && guard->capacity_member == 2); /* the first of equal ones */
    lone_pass(REPLICA_SILENT_MS_MAX);
    memory_guard_turn(lone);
    CU_ASSERT(guard->is_short && guard->safe_bytes == 10 * MB);
    lone_pass(1);
    memory_guard_turn(lone);
    CU_ASSERT(!guard->is_short && guard->safe_bytes == 50 * MB);
    lone_close();
}

UNIT_TEST(replica_memory_limits, data_is_full_at_the_safe_limit_and_overruns_an_eighth_above_it)
{
    uint64_t data = open_with_data();
    CU_ASSERT_FALSE(memory_guard_is_overrun(lone));
    for (uint64_t safe = data + 1; safe > data * 7 / 8; safe--) {
        report(2, 100 * MB, safe);
        bool is_overrun = data >= safe + safe / 8;
        CU_ASSERT_EQUAL(memory_guard_of(lone)->is_full, safe <= data);
        CU_ASSERT_EQUAL(memory_guard_find_overrun_refusal(lone) != NULL, is_overrun);
        CU_ASSERT_EQUAL(next_header().data_bytes_max == 1, is_overrun);
    }
    lone_close();
}

UNIT_TEST(replica_memory_limits, a_change_is_logged_at_most_every_ten_seconds)
{
    uint64_t data = open_with_data();
    ASSERT_LOGS(report(2, 100 * MB, data + 1), "memory:", 0);
    ASSERT_LOGS(report(2, 100 * MB, data), "writes that need memory are refused", 1);
    lone_pass(9999);
    ASSERT_LOGS(report(2, 100 * MB, data + 1), "memory:", 0);
    lone_pass(1);
    ASSERT_LOGS(report(2, 100 * MB, data + 1), "writes resume", 1);
    lone_close();
}

UNIT_TEST(replica_memory_limits, a_refusal_suggests_maxmemory_only_if_that_allows_more)
{
    char text[MEMORY_GUARD_TEXT_BYTES];
    (void)open_with_data();
    for (uint64_t maxmemory = 1599; maxmemory <= 1600; maxmemory++) {
        lone->self_info.memory_bytes_max = maxmemory;
        report(2, 1700, 0);
        memory_guard_describe_full(lone, text, sizeof(text));
        CU_ASSERT_EQUAL(strstr(text, "or set maxmemory") != NULL, maxmemory < 1600);
    }
    lone_close();
}

UNIT_TEST(replica_memory_limits, a_write_may_take_a_quarter_of_the_room_and_a_read_half)
{
    uint64_t data = open_with_data();
    CU_ASSERT_EQUAL(read_room(), UINT64_MAX);
    report(2, data + 8 * MB, 0);
    CU_ASSERT_PTR_NULL(memory_guard_find_size_refusal(lone, 2 * MB));
    CU_ASSERT_PTR_NOT_NULL(memory_guard_find_size_refusal(lone, 2 * MB + 1));
    CU_ASSERT_EQUAL(read_room(), 4 * MB);
    report(2, data - 1, 0); /* the reserve lends a quarter of the capacity, if memory is free */
    CU_ASSERT_EQUAL(read_room(), (data - 1) / 4 / 2);
    report(2, data - 1, data / 2);
    CU_ASSERT_EQUAL(read_room(), 0);
    lone_close();
}

UNIT_TEST(replica_memory_limits, entries_carry_the_tightest_limits_from_their_level_on)
{
    struct meter meter;
    lone_open(3);
    CU_ASSERT_EQUAL(next_header().data_bytes_max, 0);
    uint64_t base =
        keyspace_data_bytes(lone->keyspace) + 2 - keyspace_lasting_bytes(lone->keyspace);
    lone->options.memory.bytes_max = 100 * MB;
    CU_ASSERT_EQUAL(next_header().data_bytes_max, base + 164 * MB);
    lone->options.memory.bytes_max = 400 * MB;
    CU_ASSERT_EQUAL(next_header().data_bytes_max, base + 500 * MB);
    report(2, 4 * (uint64_t)LIMIT_BULK_BYTES, 0);
    CU_ASSERT_EQUAL(next_header().string_bytes_max, 0);
    report(2, 4 * (uint64_t)LIMIT_BULK_BYTES - 1, 0);
    CU_ASSERT_EQUAL(next_header().string_bytes_max, LIMIT_BULK_BYTES / 2);
    CU_ASSERT_PTR_NOT_NULL(metering_begin(lone, &meter));
    lone_close();
    lone_open_with(&(struct lone_setup){.members = 3, .level = LEVEL_BUDGETS - 1});
    report(2, 100 * MB, 0);
    CU_ASSERT_EQUAL(next_header().data_bytes_max, 0);
    CU_ASSERT_PTR_NULL(metering_begin(lone, &meter));
    lone_close();
}

UNIT_TEST(replica_memory_limits, much_work_since_the_last_snapshot_asks_for_another)
{
    enum { STEPS = 500 * 1000 * 1000 };
    lone_open(3);
    metering_note_steps(lone, STEPS - 1);
    snapshot_save_start_from(lone, 1, 1);
    metering_note_steps(lone, STEPS - 1);
    CU_ASSERT_FALSE(snapshot_save_is_running(snapshot_save_state(lone)));
    metering_note_steps(lone, 1);
    CU_ASSERT_TRUE(snapshot_save_is_running(snapshot_save_state(lone)));
    lone_close();
}
