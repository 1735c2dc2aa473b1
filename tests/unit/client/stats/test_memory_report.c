/* test_memory_report.c -- MEMORY DOCTOR and MEMORY STATS, and the limits of a small node. */
#include "base/limits.h"
#include "lib/unit_log.h"
#include "replica/resources/memory_guard.h"
#include "unit/client/node_states.h"

enum { MIB = 1024 * 1024 };

static uint64_t startup_bytes;
static uint64_t resident_bytes;

static void get_facts(void *context, struct host_facts *facts)
{
    (void)context;
    *facts = (struct host_facts){.memory_startup_bytes = startup_bytes,
                                 .memory_resident_bytes = resident_bytes};
}

static uint64_t figure(const char *label)
{
    return (uint64_t)node_states_number(four_ask(0, "MEMORY STATS"), label);
}

/* Stores 6 MB, and makes the node use 20 MiB in all. Returns the size of the data. */
static uint64_t open_with_data(void)
{
    node_states_open_alone();
    startup_bytes = 0;
    resident_bytes = 0;
    node_states_host()->get_facts = get_facts;
    EXPECT_REPLY(0, "MEMORY DOCTOR", "...too little data...");
    EXPECT(0, "SETRANGE a 6000000 x", ":6000001\r\n");
    uint64_t bytes = figure("dataset.bytes\r\n:");
    startup_bytes = 20 * MIB - bytes;
    return bytes;
}

#define NOTHING_ODD "$44\r\nNo memory problems were found on this node.\n\r\n"

UNIT_TEST(memory_report, the_doctor_reports_a_process_40_percent_and_40_mb_above_its_data)
{
    static const uint64_t used_and_resident_mib[][2] = {{20, 60}, {200, 280}};
    uint64_t bytes = open_with_data();
    for (size_t i = 0; i < 2; i++) {
        startup_bytes = used_and_resident_mib[i][0] * MIB - bytes;
        resident_bytes = used_and_resident_mib[i][1] * MIB;
        EXPECT_REPLY(0, "MEMORY DOCTOR", NOTHING_ODD);
        resident_bytes++;
        EXPECT_REPLY(0, "MEMORY DOCTOR", "$...\r\nThe process uses...the fragmentation.\n\r\n");
    }
    four_close();
}

UNIT_TEST(memory_report, the_doctor_reports_a_peak_over_150_percent_of_the_present_use)
{
    (void)open_with_data();
    startup_bytes += 10 * MIB;
    CU_ASSERT_EQUAL(figure("peak.allocated\r\n:"), 30 * MIB);
    startup_bytes -= 10 * MIB;
    EXPECT_REPLY(0, "MEMORY DOCTOR", NOTHING_ODD);
    startup_bytes--;
    EXPECT_REPLY(0, "MEMORY DOCTOR", "...far below its peak...new data.\n\r\n");
    four_close();
}

UNIT_TEST(memory_report, the_doctor_reports_clients_over_half_the_size_of_the_data)
{
    uint64_t half = open_with_data() / 2;
    uint64_t room = half - figure("clients.normal\r\n:");
    session_note_input(CLIENT(3)->session, 0, room);
    EXPECT_REPLY(0, "MEMORY DOCTOR", NOTHING_ODD);
    session_note_input(CLIENT(3)->session, 0, room + 1);
    EXPECT_REPLY(0, "MEMORY DOCTOR", "...Client buffers use more...maxmemory-clients.\n\r\n");
    four_close();
}

UNIT_TEST(memory_report, stats_count_the_keys_of_all_client_databases_only)
{
    node_states_open_alone();
    EXPECT(0, "ACL SETUSER u", OK);
    EXPECT_REPLY(0, "SCRIPT LOAD return", "$40...");
    EXPECT(0, "SELECT 15", OK);
    EXPECT(0, "SET a 1", OK);
    CU_ASSERT_EQUAL(figure("keys.count\r\n:"), 1);
    four_close();
}

UNIT_TEST(memory_report, purge_replies_when_the_host_has_finished_or_after_30_seconds)
{
    node_states_open_alone();
    HOME->purges_unfinished = 1;
    node_states_say(0, "MEMORY PURGE");
    EXPECT_LATER(0, 1000, "");
    EXPECT(1, "SET a 1", OK);
    HOME->purges_unfinished = 0;
    EXPECT_LATER(0, 1000, OK);
    CU_ASSERT_EQUAL(HOME->purges, 1);
    HOME->purges_unfinished = 1;
    node_states_say(0, "MEMORY PURGE");
    EXPECT_LATER(0, 29000, "");
    EXPECT_LATER(0, 2000, OK);
    four_close();
}

static bool is_evicted_with(uint64_t input_bytes)
{
    session_note_input(CLIENT(3)->session, 0, input_bytes);
    executor_evict_clients(executor_of(HOME->replica));
    return session_is_evicted(CLIENT(3)->session);
}

UNIT_TEST(memory_report, a_client_is_evicted_when_all_reach_exactly_the_limit)
{
    for (int has_option = 0; has_option < 2; has_option++) {
        node_states_open_alone();
        node_states_limit_memory();
        SET_OPTION(HOME->replica, clients_bytes_max, has_option ? MIB : 0);
        uint64_t limit = has_option ? MIB : memory_guard_clients_bytes_max(HOME->replica);
        uint64_t room = limit - figure("clients.normal\r\n:");
        CU_ASSERT_FALSE(is_evicted_with(room - 1));
        CU_ASSERT_TRUE(is_evicted_with(room));
        four_close();
    }
}

UNIT_TEST(memory_report, without_the_option_clients_under_128_kib_are_spared)
{
    node_states_open_alone();
    node_states_limit_memory();
    EXPECT(0, "CLIENT NO-EVICT ON", OK);
    session_note_input(CLIENT(0)->session, 0, 4 * MIB);
    long long own = node_states_number(four_ask(0, "CLIENT LIST ID 4"), "tot-mem=");
    CU_ASSERT_FALSE(is_evicted_with((uint64_t)(128 * 1024 - own - 1)));
    CU_ASSERT_TRUE(is_evicted_with((uint64_t)(128 * 1024 - own)));
    four_close();
}

UNIT_TEST(memory_report, protected_clients_stay_beyond_the_limit)
{
    node_states_open_alone();
    for (uint32_t i = 0; i < FOUR; i++) {
        EXPECT(i, "CLIENT NO-EVICT ON", OK);
    }
    SET_OPTION(HOME->replica, clients_bytes_max, 1);
    CU_ASSERT_FALSE(is_evicted_with(MIB));
    four_close();
}

UNIT_TEST(memory_report, a_small_node_bounds_input_and_the_default_output_limit)
{
    node_states_open_alone();
    EXPECT(0, "SETRANGE a 599999 x", ":600000\r\n");
    node_states_limit_memory();
    struct session *session = CLIENT(0)->session;
    uint64_t bytes = memory_guard_buffer_bytes_max(HOME->replica);
    session_note_input(session, bytes, 0);
    CU_ASSERT_TRUE(session_input_fits(session));
    session_note_input(session, bytes + 1, 0);
    CU_ASSERT_FALSE(session_input_fits(session));
    for (uint32_t i = 1; i < 3; i++) {
        CLIENT(i)->is_raw = true;
        session_set_output_bounds(CLIENT(i)->session, MIB, i == 1 ? LIMIT_OUTPUT_BYTES : MIB);
        (void)four_ask(i, "GET a");
        CU_ASSERT_EQUAL(session_is_cut(CLIENT(i)->session), i == 1);
    }
    four_close();
}

UNIT_TEST(memory_report, far_beyond_the_safe_limit_only_small_scripts_and_users_are_stored)
{
    enum { SMALL = 16 * 1024, SETUSER_BYTES = sizeof("ACLSETUSERu>") - 1 + 4 * sizeof(uint64_t) };
    node_states_open_alone();
    EXPECT(0, "SETRANGE a 1400000 x", ":1400001\r\n");
    node_states_limit_memory();
    EXPECT_REPLY(0, "SCRIPT LOAD return", "-OOM ...");
    EXPECT_REPLY(0, exchanges_padded("EVAL ", '-', SMALL, " 0"), "$-1\r\n");
    EXPECT_REPLY(0, exchanges_padded("EVAL ", '-', SMALL + 1, " 0"), "-OOM ...");
    EXPECT_REPLY(0, exchanges_padded("ACL SETUSER u >", 'p', SMALL - SETUSER_BYTES, ""), OK);
    EXPECT_REPLY(0, exchanges_padded("ACL SETUSER u >", 'p', SMALL - SETUSER_BYTES + 1, ""),
                 "-OOM ...");
    EXPECT_REPLY(0, exchanges_padded("DEL ", 'k', SMALL + 1, ""), ":0\r\n");
    four_close();
}

UNIT_TEST(memory_report, a_small_node_refuses_large_writes_but_not_large_reads)
{
    node_states_open_alone();
    node_states_limit_memory();
    EXPECT_REPLY(0, exchanges_padded("GET ", 'k', MIB, ""), "$-1\r\n");
    EXPECT_REPLY(0, exchanges_padded("EVAL ", '-', MIB, " 0"), "-OOM ...");
    SET_OPTION(HOME->replica, bulk_bytes_max, MIB);
    EXPECT_REPLY(0, "SETRANGE a 2000000 x", "-ERR string exceeds ...");
    four_close();
}

static uint32_t subscribe_and_fill(const char *command)
{
    node_states_open_alone();
    EXPECT_NO_TEXT(four_ask(3, command), "-...");
    node_states_limit_memory();
    session_note_input(CLIENT(2)->session, 0, 4 * MIB);
    unit_log_keep(LOGGER_NOTICE);
    (void)four_ask(0, "PUBLISH c small");
    CU_ASSERT_PTR_NOT_NULL(CLIENT(3)->session);
    (void)four_ask(0, exchanges_padded("PUBLISH c ", 'x', 20000, ""));
    CU_ASSERT_PTR_NULL(CLIENT(3)->session);
    uint32_t lines = unit_log_count_kept("closing the connections of listening clients");
    four_close();
    return lines;
}

UNIT_TEST(memory_report, without_memory_a_listener_is_closed_for_a_large_message_only)
{
    CU_ASSERT_EQUAL(subscribe_and_fill("SUBSCRIBE c"), 1);
    CU_ASSERT_EQUAL(subscribe_and_fill("MONITOR"), 1);
}

UNIT_TEST(memory_report, messages_count_toward_the_memory_of_clients)
{
    node_states_open_alone();
    EXPECT_REPLY(3, "SUBSCRIBE c", "*3...");
    uint64_t before = figure("clients.normal\r\n:");
    EXPECT(0, exchanges_padded("PUBLISH c ", 'x', 100000, ""), ":1\r\n");
    CU_ASSERT(figure("clients.normal\r\n:") > before + 90000);
    four_close();
}

UNIT_TEST(memory_report, large_replies_are_spread_over_turns)
{
    node_states_open_alone();
    EXPECT(0, "SETRANGE a 4194291 x", ":4194292\r\n"); /* the reply has LIMIT_TURN_READ_BYTES */
    uint64_t turns[2];
    for (uint32_t readers = 1; readers <= 2; readers++) {
        uint64_t before = HOME->turns;
        for (uint32_t i = 0; i < readers; i++) {
            node_states_say(i, "GET a");
        }
        lab_run_for(&four.lab, 0);
        CU_ASSERT_EQUAL(buf_size(&CLIENT(readers - 1)->replies), LIMIT_TURN_READ_BYTES);
        turns[readers - 1] = HOME->turns - before;
    }
    CU_ASSERT(turns[1] > turns[0]);
    four_close();
}

UNIT_TEST(memory_report, a_small_node_makes_no_digest_of_a_large_value)
{
    node_states_open_alone();
    EXPECT(0, "SETRANGE a 599999 x", ":600000\r\n");
    node_states_limit_memory();
    EXPECT_REPLY(0, "DEBUG DIGEST-VALUE a", "*1\r\n-OOM ...");
    four_close();
}
