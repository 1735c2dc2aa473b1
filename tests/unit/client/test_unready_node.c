/* test_unready_node.c -- what a node answers that is new, cut off, no member or without a state. */
#include "unit/client/node_states.h"

#define DOWN "-CLUSTERDOWN ..."
#define NO_DATA "-NOMASTERLINK ..."
#define NO_STATE "-CLUSTERDOWN This node has lost its state..."

static void set_timeout(void)
{
    SET_OPTION(HOME->replica, request_timeout_ms, 300);
}

static void open_cut_off(void)
{
    node_states_open_following();
    set_timeout();
    lab_isolate(HOME);
}

UNIT_TEST(unready_node, without_a_state_it_has_nothing_to_copy)
{
    static const struct exchange exchanges[] = {
        {"DEBUG RELOAD", NO_STATE},
        {"QUORUM BACKUP BEGIN", NO_STATE},
        {"CLUSTER COUNTKEYSINSLOT 1", NO_STATE},
        {"CLUSTER COUNTKEYSINSLOT -1", "-ERR Invalid slot\r\n"},
        {"SAVE", NO_STATE},
        {"BGREWRITEAOF", NO_STATE},
        {"BGSAVE", NO_STATE},
        {"SYNC", NO_DATA},
        {"PSYNC ? -1", NO_DATA},
    };
    node_states_open_without_state();
    SET_OPTION(HOME->replica, is_cluster, true);
    SET_OPTION(HOME->replica, password, SLICE_LITERAL("pw"));
    node_states_say(0, "AUTH pw");
    EXPECT_LATER(0, 600, OK);
    EXCHANGES_CHECK(CLIENT(0), exchanges);
    four_close();
}

UNIT_TEST(unready_node, a_new_node_has_nothing_to_copy_or_describe)
{
    static const struct exchange exchanges[] = {
        {"DEBUG RELOAD", DOWN},  {"QUORUM BACKUP BEGIN", DOWN},
        {"CLUSTER SLOTS", DOWN}, {"ASKING", OK},
        {"SYNC", NO_DATA},       {"PSYNC ? -1", NO_DATA},
    };
    node_states_open_new();
    SET_OPTION(HOME->replica, is_cluster, true);
    SET_OPTION(HOME->replica, password, SLICE_LITERAL("pw"));
    node_states_say(0, "AUTH pw");
    EXPECT_LATER(0, 600, OK);
    EXCHANGES_CHECK(CLIENT(0), exchanges);
    four_close();
}

UNIT_TEST(unready_node, a_new_node_answers_local_commands_at_once)
{
    static const struct exchange exchanges[] = {
        {"READONLY", OK},
        {"GET a", "-LOADING ..."},
        {"CONFIG SET slowlog-max-len 5", OK},
        {"CONFIG SET slowlog-max-len 5 maxmemory", "-ERR ..."},
    };
    node_states_open_new();
    EXCHANGES_CHECK(CLIENT(0), exchanges);
    four_close();
}

UNIT_TEST(unready_node, a_local_read_with_an_index_waits_for_the_first_data)
{
    node_states_open_new();
    EXPECT_TEXT(lab_client_ask(CLIENT(1), "SET a 1", 500), OK);
    EXPECT(0, "READONLY", OK);
    node_states_say(0, "CLIENT INDEX %u", (unsigned)session_answered_index(CLIENT(1)->session));
    node_states_say(0, "GET a");
    EXPECT_LATER(0, 100, OK);
    lab_network_heal(&four.lab.network);
    EXPECT_LATER(0, 1500, "$1\r\n1\r\n");
    four_close();
}

UNIT_TEST(unready_node, a_pipeline_waits_for_the_first_leader_only_once_within_a_second)
{
    for (uint64_t pause_ms = 999; pause_ms <= 1000; pause_ms++) {
        node_states_open_new();
        set_timeout();
        node_states_say(0, "SET a 1");
        CU_ASSERT_EQUAL(node_states_time_reply(0, 1000), 300);
        EXPECT_LATER(0, pause_ms, DOWN);
        node_states_say(0, "SET a 1");
        CU_ASSERT_EQUAL(node_states_time_reply(0, 1000), pause_ms == 999 ? 0 : 300);
        EXPECT_LATER(0, 0, DOWN);
        four_close();
    }
}

UNIT_TEST(unready_node, early_listeners_are_closed_if_the_cluster_demands_a_login)
{
    static const char *const listeners[] = {"MONITOR", "CLIENT TRACKING ON", "SUBSCRIBE news"};
    static const char *const rules[] = {">pw", "off"};
    for (size_t i = 0; i < 6; i++) {
        node_states_open_new();
        node_states_say(1, "ACL SETUSER default %s", rules[i % 2]);
        EXPECT_LATER(1, 500, OK);
        EXPECT_NO_TEXT(four_ask(0, listeners[i / 2]), "-...");
        lab_network_heal(&four.lab.network);
        lab_run_for(&four.lab, 1500);
        CU_ASSERT_PTR_NULL(CLIENT(0)->session);
        EXPECT_REPLY(3, "GET a", "-NOAUTH ...");
        four_close();
    }
}

UNIT_TEST(unready_node, commands_that_need_a_quorum_fail_without_one)
{
    static const char *const commands[] = {
        "CLUSTER COUNTKEYSINSLOT 1",
        "QUORUM CHANGES FROM 1000",
        "XREAD BLOCK 0 STREAMS s 0",
        "CLIENT SESSION id",
    };
    for (size_t i = 0; i < sizeof(commands) / sizeof(commands[0]); i++) {
        open_cut_off();
        SET_OPTION(HOME->replica, is_cluster, true);
        SET_OPTION(HOME->replica, changes_log_bytes, 1 << 20);
        EXPECT_TEXT(lab_client_ask(CLIENT(0), commands[i], 1000), DOWN);
        EXPECT(0, "PING", "+PONG\r\n");
        four_close();
    }
}

UNIT_TEST(unready_node, a_blocking_write_that_fails_does_not_block)
{
    open_cut_off();
    lab_run_for(&four.lab, 1000);
    EXPECT_TEXT(lab_client_ask(CLIENT(0), "BLPOP l 0", 1000), DOWN);
    EXPECT(0, "PING", "+PONG\r\n");
    four_close();
}

UNIT_TEST(unready_node, failures_are_silent_after_client_reply_off)
{
    open_cut_off();
    node_states_say(0, "CLIENT REPLY OFF");
    node_states_say(0, "GET a");
    node_states_say(0, "SET a 1");
    EXPECT_TEXT(lab_client_ask(CLIENT(0), "CLIENT REPLY ON", 3000), OK);
    four_close();
}

UNIT_TEST(unready_node, writes_pipelined_after_a_failed_session_are_not_run)
{
    static const char *const commands[] = {"SET a 1", "MIGRATE '' 0 a 0 0"};
    for (size_t i = 0; i < 4; i++) {
        open_cut_off();
        node_states_say(0, "CLIENT SESSION id");
        if (i < 2) { /* the write has arrived, and is not parsed yet */
            session_note_input(CLIENT(0)->session, 10, 100);
            EXPECT_LATER(0, 1000, DOWN);
        }
        EXPECT_TEXT(lab_client_ask(CLIENT(0), commands[i % 2], 1000),
                    "...-FORGOTTEN this write was not run...");
        four_close();
    }
}

UNIT_TEST(unready_node, an_unconfirmed_transaction_is_audited_as_a_write)
{
    static const uint32_t events[] = {AUDIT_WRITES, AUDIT_ADMIN, AUDIT_DENIED};
    for (size_t i = 0; i < 3; i++) {
        open_cut_off();
        SET_OPTION(HOME->replica, audit_events, events[i]);
        node_states_say(0, "MULTI");
        node_states_say(0, "SET a 1");
        EXPECT_TEXT(lab_client_ask(CLIENT(0), "EXEC", 3000), OK "+QUEUED\r\n-...");
        EXPECT_TEXT(unit_text_take(&HOME->audit), i < 2 ? "\"event\":\"write\"...\"exec\"..." : "");
        four_close();
    }
}

UNIT_TEST(unready_node, a_node_that_is_cut_off_shows_its_last_leader_as_failed)
{
    open_cut_off();
    SET_OPTION(HOME->replica, is_cluster, true);
    lab_run_for(&four.lab, 2000);
    EXPECT_REPLY(0, "CLUSTER NODES", "... 10.0.0.2:6379@9000 master,fail ... 0-16383\n...");
    EXPECT_REPLY(0, "CLUSTER LINKS", "*0\r\n");
    four_close();
}

UNIT_TEST(unready_node, a_removed_node_has_no_id_and_no_slots)
{
    node_states_open_following();
    SET_OPTION(HOME->replica, is_cluster, true);
    EXPECT_TEXT(lab_client_ask(CLIENT(1), "QUORUM REMOVE node-1", 500), ":...");
    lab_isolate(HOME);
    lab_run_for(&four.lab, 3000);
    EXPECT_REPLY(0, "CLUSTER MYID", "-ERR This node is not a member of a cluster\r\n");
    EXPECT_REPLY(0, "CLUSTER SLOTS", DOWN);
    EXPECT_REPLY(0, "CLUSTER NODES", "... master,fail - 0 0 ...");
    EXPECT_REPLY(0, "CLUSTER REPLICAS x", "-ERR No master has the id x...");
    four_close();
}

UNIT_TEST(unready_node, a_second_skip_is_refused_while_one_is_under_way)
{
    open_cut_off();
    node_states_say(0, "QUORUM SKIP 5");
    EXPECT_REPLY(3, "QUORUM SKIP 6", "-CHANGING ...");
    four_close();
}

UNIT_TEST(unready_node, a_read_waits_exactly_the_request_timeout_for_its_index)
{
    node_states_open_alone();
    set_timeout();
    EXPECT_REPLY(0, "CLIENT INDEX 1 2", "-ERR ...");
    EXPECT(0, "CLIENT INDEX 1000", OK);
    node_states_say(0, "GET a");
    CU_ASSERT_EQUAL(node_states_time_reply(0, 1000), 300);
    EXPECT_LATER(0, 0, "-ERR the Raft log has no entry 1000, ...");
    four_close();
}

UNIT_TEST(unready_node, a_login_waits_for_a_quorum_until_it_has_failed_once_without_a_leader)
{
    node_states_open_following();
    EXPECT(0, "ACL SETUSER u on >p", OK);
    lab_isolate(HOME);
    lab_run_for(&four.lab, 1000);
    node_states_say(0, "AUTH u p");
    CU_ASSERT_EQUAL(node_states_time_reply(0, 1000), 500);
    node_states_say(3, "AUTH u p");
    CU_ASSERT_EQUAL(node_states_time_reply(3, 1000), 0);
    EXPECT_LATER(3, 0, OK);
    four_close();
}

UNIT_TEST(unready_node, waitaof_waits_for_the_local_disk_only_if_asked_to)
{
    node_states_open_following();
    HOME->disk.stalls_until_ms = four.lab.now_ms + 450;
    EXPECT(0, "SET a 1", OK);
    EXPECT_REPLY(0, "WAITAOF 0 0 0", "*2\r\n:0\r\n...");
    EXPECT(0, "WAITAOF 1 0 0", "");
    EXPECT_LATER(0, 500, "*2\r\n:1\r\n...");
    four_close();
}

UNIT_TEST(unready_node, a_new_node_delays_a_numbered_write_until_it_has_the_level_for_it)
{
    node_states_open_new();
    SET_OPTION(HOME->replica, password, SLICE_LITERAL("pw"));
    const struct session_options options = {.kind = SESSION_HTTP,
                                            .owner = CLIENT(3),
                                            .address = "",
                                            .local_address = "",
                                            .user = SLICE_LITERAL("default"),
                                            .retry_id = SLICE_LITERAL("id")};
    session_close(CLIENT(3)->session);
    CLIENT(3)->session = session_open(executor_of(HOME->replica), &options);
    EXPECT(3, "SET a 1", "");
    lab_network_heal(&four.lab.network);
    EXPECT_LATER(3, 2000, OK);
    four_close();
}

UNIT_TEST(unready_node, an_early_subscriber_stays_if_the_cluster_demands_no_login)
{
    node_states_open_new();
    EXPECT_REPLY(0, "SUBSCRIBE news", "*3...");
    lab_network_heal(&four.lab.network);
    lab_run_for(&four.lab, 1500);
    CU_ASSERT_PTR_NOT_NULL(CLIENT(0)->session);
    four_close();
}

UNIT_TEST(unready_node, a_login_with_requirepass_outlasts_the_arrival_of_the_users)
{
    node_states_open_new();
    EXPECT_TEXT(lab_client_ask(CLIENT(1), "ACL SETUSER default >pw", 500), OK);
    SET_OPTION(HOME->replica, password, SLICE_LITERAL("own"));
    EXPECT_TEXT(lab_client_ask(CLIENT(0), "AUTH own", 600), OK);
    lab_network_heal(&four.lab.network);
    lab_run_for(&four.lab, 1500);
    EXPECT(0, "GET a", "$-1\r\n");
    EXPECT_REPLY(3, "GET a", "-NOAUTH ...");
    four_close();
}

UNIT_TEST(unready_node, a_local_reader_still_needs_a_quorum_to_begin_a_session)
{
    open_cut_off();
    EXPECT(0, "READONLY", OK);
    EXPECT_TEXT(lab_client_ask(CLIENT(0), "CLIENT SESSION id", 1000), DOWN);
    four_close();
}
