/* test_reply_rules.c -- replies, counters and audit lines at the edges of their rules. */
#include "base/limits.h"
#include "command/command_events.h"
#include "replica/service.h"
#include "unit/client/node_states.h"

#define QUEUED "+QUEUED\r\n"

static const char *audit_lines(void)
{
    return unit_text_take(&HOME->audit);
}

UNIT_TEST(reply_rules, exec_answers_after_earlier_commands_and_obeys_silence)
{
    node_states_open_alone();
    node_states_say(0, "SET a 1");
    EXPECT(0, "EXEC", OK "-ERR EXEC without MULTI\r\n");
    EXPECT(0, "CLIENT REPLY SKIP", "");
    EXPECT(0, "EXEC", "");
    EXPECT(0, "CLIENT REPLY OFF", "");
    EXPECT_REPLY(0, "SUBSCRIBE c", "*3\r\n$9\r\nsubscribe...");
    four_close();
}

UNIT_TEST(reply_rules, an_empty_transaction_enters_the_log_only_to_check_a_watch)
{
    node_states_open_alone();
    EXPECT(0, "SET a 1", OK);
    uint64_t index = replica_applied_index(HOME->replica);
    EXPECT(0, "MULTI", OK);
    EXPECT(0, "EXEC", "*0\r\n");
    CU_ASSERT_EQUAL(replica_applied_index(HOME->replica), index);
    EXPECT(0, "WATCH a", OK);
    EXPECT(3, "SET a 2", OK);
    EXPECT(0, "MULTI", OK);
    EXPECT(0, "EXEC", "*-1\r\n");
    four_close();
}

UNIT_TEST(reply_rules, a_key_that_came_and_went_fails_a_watch_without_a_log_entry)
{
    static const char *const cases[][2] = {{"PING", "*-1\r\n"}, {"NOSUCH", "-EXECABORT ..."}};
    for (size_t i = 0; i < 2; i++) {
        node_states_open_alone();
        EXPECT(0, "WATCH a", OK);
        EXPECT(3, "SET a 2", OK);
        EXPECT(3, "DEL a", ":1\r\n");
        EXPECT(0, "MULTI", OK);
        (void)four_ask(0, cases[i][0]);
        uint64_t index = replica_applied_index(HOME->replica);
        EXPECT_REPLY(0, "EXEC", cases[i][1]);
        CU_ASSERT_EQUAL(replica_applied_index(HOME->replica), index);
        four_close();
    }
}

UNIT_TEST(reply_rules, a_transaction_of_a_closed_client_runs_only_its_data_commands)
{
    node_states_open_alone();
    EXPECT(3, "MULTI", OK);
    EXPECT(3, "CLIENT KILL ID 2", QUEUED);
    EXPECT(3, "SET a 1", QUEUED);
    node_states_say(3, "EXEC");
    lab_client_close(CLIENT(3));
    EXPECT_HEARD(0, "");
    EXPECT(0, "GET a", "$1\r\n1\r\n");
    CU_ASSERT_PTR_NOT_NULL(CLIENT(1)->session);
    four_close();
}

UNIT_TEST(reply_rules, a_blocking_pop_of_a_closed_client_gives_back_only_what_it_took)
{
    node_states_open_alone();
    node_states_say(3, "BLPOP l 0");
    lab_client_close(CLIENT(3));
    EXPECT_HEARD(0, "");
    EXPECT(0, "EXISTS l", ":0\r\n");
    four_close();
}

UNIT_TEST(reply_rules, error_codes_are_cut_and_made_printable)
{
    node_states_open_alone();
    EXPECT_REPLY(0, "EVAL return{err='A~\\127:\\32text'} 0", "-A...");
    EXPECT_REPLY(0, "EVAL return{err=('B'):rep(500)..'\\32text'} 0", "-B...");
    EXPECT_REPLY(0, "SET a 1", OK);
    EXPECT_REPLY(0, "PING", "+PONG\r\n");
    const char *stats = four_ask(0, "INFO errorstats");
    EXPECT_TEXT(stats, "...errorstat_A~__:count=1\r\nerrorstat_BBBBBBBB...B:count=1\r\n\r\n");
    CU_ASSERT(node_states_count(stats, "B") < 100);
    EXPECT_REPLY(0, "INFO stats", "...total_error_replies:2\r\n...");
    four_close();
}

UNIT_TEST(reply_rules, operations_per_second_are_sampled_each_second)
{
    node_states_open_alone();
    for (int i = 0; i < 1200; i++) {
        (void)lab_client_ask(CLIENT(0), "PING", 2);
    }
    CU_ASSERT_EQUAL(node_states_number(four_ask(0, "INFO stats"), "instantaneous_ops_per_sec:"),
                    500);
    four_close();
}

UNIT_TEST(reply_rules, a_miss_is_announced_by_key_and_by_event_after_the_read)
{
    node_states_open_alone();
    SET_OPTION(HOME->replica, notify_classes, NOTIFY_KEYSPACE | NOTIFY_KEYEVENT | NOTIFY_KEY_MISS);
    EXPECT_REPLY(3, "PSUBSCRIBE *", "*3...");
    EXPECT(0, "GET a", "$-1\r\n");
    EXPECT_LATER(3, 0, "...__keyspace@0__:a\r\n...keymiss\r\n...__keyevent@0__:keymiss\r\n...");
    four_close();
}

UNIT_TEST(reply_rules, no_touch_holds_for_writes_and_ends_with_them)
{
    node_states_open_alone();
    EXPECT(0, "SET a 1", OK);
    EXPECT(3, "CLIENT NO-TOUCH ON", OK);
    lab_run_for(&four.lab, 5000);
    EXPECT(3, "SETNX a 2", ":0\r\n");
    EXPECT_REPLY(3, "OBJECT IDLETIME a", ":5\r\n");
    four_close();
}

UNIT_TEST(reply_rules, only_a_follower_in_cluster_mode_redirects_and_never_http)
{
    node_states_open_following();
    SET_OPTION(HOME->replica, redirects, true);
    EXPECT(0, "GET a", "$-1\r\n");
    SET_OPTION(HOME->replica, is_cluster, true);
    EXPECT_REPLY(0, "GET a", "-MOVED ...");
    node_states_use_http(3);
    EXPECT(3, "GET a", "_\r\n");
    node_states_say(3, "CLUSTER COUNTKEYSINSLOT 1");
    SET_OPTION(HOME->replica, is_cluster, false); /* a count that has begun is finished */
    EXPECT_HEARD(3, ":0\r\n");
    four_close();
}

UNIT_TEST(reply_rules, a_slot_count_includes_a_write_that_the_node_has_not_applied_yet)
{
    node_states_open_following();
    SET_OPTION(HOME->replica, is_cluster, true);
    lab_network_clog(&four.lab.network, 1, 0, four.lab.now_ms + 60);
    EXPECT_TEXT(lab_client_ask(CLIENT(1), "SET a 1", 30), OK);
    EXPECT(0, "CLUSTER COUNTKEYSINSLOT 15495", ":1\r\n");
    four_close();
}

UNIT_TEST(reply_rules, a_backup_cannot_be_read_before_it_has_begun)
{
    node_states_open_alone();
    EXPECT_REPLY(0, "QUORUM BACKUP READ 0 1", "-ERR this client has begun no backup...");
    four_close();
}

UNIT_TEST(reply_rules, the_audit_log_has_acl_log_only_with_reset)
{
    node_states_open_alone();
    SET_OPTION(HOME->replica, audit_events, AUDIT_ADMIN);
    EXPECT(0, "ACL LOG 5", "*0\r\n");
    EXPECT(3, "CONFIG RESETSTAT", OK);
    (void)audit_lines();
    EXPECT(0, "ACL LOG 5", "*0\r\n");
    lab_client_close(CLIENT(3)); /* it waits for nothing */
    EXPECT_TEXT(audit_lines(), "");
    EXPECT(0, "ACL LOG RESET", OK);
    EXPECT_TEXT(audit_lines(), "...acl|log...");
    four_close();
}

UNIT_TEST(reply_rules, the_audit_log_cuts_a_value_back_by_at_most_three_bytes)
{
    node_states_open_alone();
    SET_OPTION(HOME->replica, audit_events, AUDIT_WRITES);
    EXPECT(0, exchanges_padded("SET a ", 'x', 125, "\x80\x80\x80\x80\x80\x80"), OK);
    EXPECT_TEXT(audit_lines(), "...\"more_bytes\":3}...");
    EXPECT(0, exchanges_padded("SET a ", 'x', 125, "\xf0\x9f\x98\x80"), OK);
    EXPECT_TEXT(audit_lines(), "...x\",\"more_bytes\":4}...");
    four_close();
}

UNIT_TEST(reply_rules, wrong_passwords_are_audited_only_up_to_the_limit_for_strangers)
{
    for (int stays_on = 0; stays_on < 2; stays_on++) {
        node_states_open_alone();
        SET_OPTION(HOME->replica, audit_events, AUDIT_DENIED);
        lab_run_for(&four.lab, 1000 - lab_node_ms(HOME) % 1000);
        for (int i = 0; i < LIMIT_AUDIT_STRANGERS + 2; i++) {
            EXPECT_TEXT(lab_client_ask(CLIENT(0), "AUTH nobody stale", 1), "-WRONGPASS...");
        }
        CU_ASSERT_EQUAL(node_states_count(audit_lines(), "\n"), LIMIT_AUDIT_STRANGERS);
        SET_OPTION(HOME->replica, audit_events, stays_on ? AUDIT_DENIED : 0);
        lab_run_for(&four.lab, 3000);
        EXPECT(0, "PING", "+PONG\r\n");
        EXPECT_TEXT(audit_lines(), stays_on ? "...\"dropped\":2,..." : "");
        four_close();
    }
}

UNIT_TEST(reply_rules, a_write_waits_only_behind_a_read_of_a_whole_large_value)
{
    static const struct {
        const char *read;
        bool is_large;
    } cases[] = {
        {"LRANGE l 0 -1", true},       {"LRANGE l 0 0", false}, {"ZRANGEBYLEX z - +", true},
        {"ZRANGEBYLEX z - [a", false}, {"LINDEX l 0", false},   {"LRANGE l 5 -1", false},
        {"ZRANGEBYLEX z [y +", false}, {"LLEN l", false},       {"GET s", true},
        {"GET none", false},
    };
    node_states_open_alone();
    EXPECT(0, exchanges_padded("RPUSH l a ", 'x', 5000, ""), ":2\r\n");
    EXPECT(0, exchanges_padded("ZADD z 0 ", 'x', 5000, ""), ":1\r\n");
    EXPECT(0, exchanges_padded("SET s ", 'x', 5000, ""), OK);
    EXPECT(0, "COPY s GET", ":1\r\n"); /* a command's name is not a key */
    session_set_output_bounds(CLIENT(0)->session, 1000, 0);
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        lab_client_say(CLIENT(0), cases[i].read);
        node_states_say(0, "SET a 1");
        CU_ASSERT_EQUAL(CLIENT(0)->is_stalled, cases[i].is_large);
        EXPECT_LATER(0, 100, "..." OK);
    }
    four_close();
}

UNIT_TEST(reply_rules, a_quiet_feed_reports_its_position_every_15_seconds)
{
    node_states_open_alone();
    SET_OPTION(HOME->replica, changes_log_bytes, 1 << 20);
    EXPECT_TEXT(lab_client_ask(CLIENT(3), "QUORUM CHANGES", 14999), "*3\r\n$8\r\nposition...");
    EXPECT_LATER(3, 1, "*3\r\n$8\r\nposition...");
    EXPECT_REPLY(3, "GET a", "-ERR Can't execute 'get'...");
    four_close();
}

UNIT_TEST(reply_rules, a_feed_passes_many_unwanted_changes_over_several_turns)
{
    node_states_open_alone();
    SET_OPTION(HOME->replica, changes_log_bytes, 4 << 20);
    uint64_t first = replica_applied_index(HOME->replica) + 1;
    node_states_send_keys(0, "MSET", 17000, 5);
    EXPECT_HEARD(0, OK);
    uint64_t turns = HOME->turns;
    node_states_say(3, "QUORUM CHANGES MATCH 16999 FROM %llu", (unsigned long long)first);
    EXPECT_LATER(3, 0, "...position...change...16999\r\n");
    CU_ASSERT(HOME->turns - turns >= 2);
    four_close();
}

UNIT_TEST(reply_rules, a_write_that_returns_more_than_the_output_holds_waits_for_earlier_ones)
{
    static const struct {
        const char *write;
        bool returns_string;
    } cases[] = {{"GETDEL s", true},    {"GETSET s v", true},  {"GETEX s", true},
                 {"SET s v GET", true}, {"SET s v NX", false}, {"APPEND s v", false}};
    node_states_open_alone();
    session_set_output_bounds(CLIENT(0)->session, 1000, 0);
    for (size_t i = 0; i < 2 * sizeof(cases) / sizeof(cases[0]); i++) {
        EXPECT(0, exchanges_padded("SET s ", 'x', 1000 + i % 2, ""), OK);
        node_states_say(0, "SET a 1");
        lab_client_say(CLIENT(0), cases[i / 2].write);
        CU_ASSERT_EQUAL(CLIENT(0)->is_stalled, cases[i / 2].returns_string && i % 2 == 1);
        EXPECT_LATER(0, 10, OK "...");
    }
    four_close();
}

static const char *take_output(uint32_t client)
{
    lab_run_for(&four.lab, 20);
    struct buf *output = session_output(CLIENT(client)->session);
    struct buf copy = {0};
    buf_append_slice(&copy, buf_slice(output));
    buf_clear(output);
    const char *text = unit_text_take(&copy);
    buf_deinit(&copy);
    return text;
}

UNIT_TEST(reply_rules, reads_wait_while_the_output_is_full_unless_a_write_follows)
{
    node_states_open_alone();
    CLIENT(0)->is_raw = true;
    session_set_output_bounds(CLIENT(0)->session, strlen(":0\r\n"), 0);
    for (int i = 0; i < 3; i++) {
        node_states_say(0, "EXISTS a");
    }
    lab_run_for(&four.lab, 20);
    CU_ASSERT_EQUAL(session_unanswered(CLIENT(0)->session), 2);
    node_states_say(0, "SET a 1");
    CU_ASSERT_FALSE(CLIENT(0)->is_stalled);
    EXPECT_TEXT(take_output(0), ":0\r\n:0\r\n:0\r\n" OK);
    four_close();
}

UNIT_TEST(reply_rules, reads_are_not_run_for_a_client_that_is_closed_or_cut)
{
    for (int is_closed = 0; is_closed < 2; is_closed++) {
        node_states_open_alone();
        EXPECT(0, exchanges_padded("SET s ", 'x', 5000, ""), OK);
        CLIENT(3)->is_raw = true;
        session_set_output_bounds(CLIENT(3)->session, 1 << 20, 1000);
        node_states_say(3, "GET s");
        node_states_say(3, "STRLEN s");
        if (is_closed) {
            lab_client_close(CLIENT(3));
        }
        lab_run_for(&four.lab, 20);
        EXPECT_NO_TEXT(four_ask(0, "INFO commandstats"), "...cmdstat_strlen...");
        four_close();
    }
}

UNIT_TEST(reply_rules, a_protocol_error_comes_after_earlier_replies)
{
    node_states_open_alone();
    node_states_say(0, "SET a 1");
    executor_protocol_error(executor_of(HOME->replica), CLIENT(0)->session, "Protocol error");
    EXPECT_HEARD(0, OK "-ERR Protocol error\r\n");
    CU_ASSERT_PTR_NULL(CLIENT(0)->session);
    four_close();
}

UNIT_TEST(reply_rules, node_commands_run_inside_a_transaction)
{
    static const char *const cases[][2] = {
        {"BGREWRITEAOF", "...scheduled\r\n"},
        {"ECHO x", "*1\r\n$1\r\nx\r\n"},
        {"LOLWUT other x", "*1\r\n$..."},
    };
    node_states_open_alone();
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        EXPECT(0, "MULTI", OK);
        EXPECT(0, cases[i][0], QUEUED);
        EXPECT_REPLY(0, "EXEC", cases[i][1]);
    }
    four_close();
}

UNIT_TEST(reply_rules, the_first_mistake_in_the_arguments_is_the_only_reply)
{
    static const struct exchange exchanges[] = {
        {"MIGRATE '' 0 a x x COLOUR", "-ERR syntax error\r\n"},
        {"QUORUM RETRY 0", "-ERR not a log index...quarantined node\r\n"},
        {"SHUTDOWN SAVE ABORT", "-ERR syntax error\r\n"},
        {"SCRIPT KILL", "-NOTBUSY ..."},
        {"SCRIPT DEBUG YES", OK},
        {"EVALSHA_RO 0 0", "-ERR Please use EVAL..."},
        {"SCRIPT DEBUG NO", OK},
        {"EVALSHA 0 0", "-NOSCRIPT ..."},
        {"CLIENT REPLY OFF", ""},
        {"CLIENT REPLY OTHER", ""},
        {"PING", ""},
        {"CLIENT REPLY ON", OK},
        {"SHUTDOWN SAVE", ""},
    };
    node_states_open_alone();
    EXCHANGES_CHECK(CLIENT(0), exchanges);
    CU_ASSERT_EQUAL(HOME->shutdowns, 1);
    four_close();
}

UNIT_TEST(reply_rules, the_audit_log_says_how_a_command_came)
{
    node_states_open_alone();
    SET_OPTION(HOME->replica, audit_events, AUDIT_ADMIN | AUDIT_WRITES);
    EXPECT(0, "KEYS *", "*0\r\n");
    EXPECT_TEXT(audit_lines(), "");
    EXPECT(0, "CONFIG RESETSTAT", OK);
    EXPECT_TEXT(audit_lines(), "...\"via\":\"resp\"...");
    EXPECT(0, "ACL SETUSER u on >p +@all", OK);
    EXPECT(3, "AUTH u p", OK);
    lab_client_close(CLIENT(3));
    EXPECT_TEXT(audit_lines(), "...\"login\"...\"logout\"...");
    SET_OPTION(HOME->replica, audit_events, AUDIT_WRITES);
    EXPECT(0, "MIGRATE '' 0 a 0 0", "+NOKEY\r\n");
    EXPECT_TEXT(audit_lines(), "...\"write\"...migrate...");
    for (int i = 0; i < 2 * LIMIT_AUDIT_STRANGERS + 1; i++) {
        node_states_say(0, "SET a 1");
    }
    (void)lab_client_hear(CLIENT(0), 20);
    CU_ASSERT_EQUAL(node_states_count(audit_lines(), "\"set\""), 2 * LIMIT_AUDIT_STRANGERS + 1);
    four_close();
}

UNIT_TEST(reply_rules, a_feed_with_a_pattern_reports_expiry_and_flushes)
{
    node_states_open_alone();
    SET_OPTION(HOME->replica, changes_log_bytes, 1 << 20);
    EXPECT(0, "SET a 1 PX 300", OK);
    EXPECT_REPLY(3, "QUORUM CHANGES MATCH a", "*3...");
    EXPECT_LATER(3, 1000, "...$7\r\nexpired\r\n...");
    EXPECT(0, "MSET a 1 b 1", OK);
    EXPECT(0, "FLUSHALL", OK);
    EXPECT_LATER(3, 0, "...mset...flushall...");
    four_close();
}

UNIT_TEST(reply_rules, a_feed_produces_little_for_a_client_that_does_not_read)
{
    node_states_open_alone();
    SET_OPTION(HOME->replica, changes_log_bytes, 1 << 20);
    EXPECT_REPLY(3, "QUORUM CHANGES MATCH 00*", "*3...");
    lab_client_slow_down(CLIENT(3));
    CLIENT(3)->is_raw = true;
    node_states_send_keys(0, "MSET", 5000, 5);
    lab_run_for(&four.lab, 20);
    CU_ASSERT(buf_size(session_output(CLIENT(3)->session)) < 17 * 1024);
    uint32_t changes = 0;
    for (int i = 0; i < 10; i++) {
        changes += node_states_count(take_output(3), "mset");
        lab_begin_turn(HOME);
    }
    CU_ASSERT_EQUAL(changes, 1000);
    four_close();
}

UNIT_TEST(reply_rules, only_enabled_classes_of_events_are_published)
{
    node_states_open_alone();
    SET_OPTION(HOME->replica, notify_classes, NOTIFY_KEYEVENT | NOTIFY_NEW);
    EXPECT(2, "BLPOP l 0", "");
    EXPECT_REPLY(3, "PSUBSCRIBE *", "*3...");
    EXPECT(0, "ACL SETUSER u", OK);
    EXPECT(0, "RPUSH l x", ":1\r\n");
    CU_ASSERT_EQUAL(node_states_count(lab_client_hear(CLIENT(3), 0), "pmessage"), 1);
    four_close();
}

UNIT_TEST(reply_rules, a_write_is_refused_from_the_first_millisecond_over_the_request_timeout)
{
    enum { MS_BYTES = 16 * 1024, FRAME_BYTES = sizeof("SETa") - 1 + 3 * sizeof(uint64_t) };
    node_states_open_leading();
    SET_OPTION(HOME->replica, request_timeout_ms, 50);
    EXPECT(0, exchanges_padded("SET a ", 'x', 51 * MS_BYTES - FRAME_BYTES - 1, ""), OK);
    EXPECT_REPLY(0, exchanges_padded("SET a ", 'x', 51 * MS_BYTES - FRAME_BYTES, ""),
                 "-ERR this write is so large...");
    four_close();
}

UNIT_TEST(reply_rules, a_local_read_is_answered_at_once_up_to_the_present_index)
{
    node_states_open_following();
    EXPECT(0, "READONLY", OK);
    node_states_say(0, "CLIENT INDEX %llu",
                    (unsigned long long)replica_applied_index(HOME->replica));
    EXPECT_TEXT(lab_client_ask(CLIENT(0), "EXISTS a", 0), OK ":0\r\n");
    four_close();
}

UNIT_TEST(reply_rules, a_watch_of_more_than_a_megabyte_of_keys_is_refused)
{
    node_states_open_alone();
    node_states_send_keys(0, "WATCH", 1024, 1024);
    EXPECT_LATER(0, 10, "-ERR too many keys are watched\r\n");
    node_states_send_keys(0, "WATCH", 512, 1024);
    EXPECT_LATER(0, 10, OK);
    four_close();
}

UNIT_TEST(reply_rules, a_command_after_exec_sees_the_database_that_the_transaction_selected)
{
    static const char *const pipeline[] = {"SET a 1", "MULTI", "SELECT 1", "EXEC", "EXISTS a"};
    node_states_open_alone();
    for (size_t i = 0; i < sizeof(pipeline) / sizeof(pipeline[0]); i++) {
        lab_client_say(CLIENT(0), pipeline[i]);
    }
    EXPECT_HEARD(0, OK OK QUEUED "*1\r\n" OK ":0\r\n");
    four_close();
}
