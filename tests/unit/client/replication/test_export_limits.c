/* test_export_limits.c -- REPLCONF, SYNC and PSYNC at their limits. The RDB file is faked. */
#include <stdio.h>

#include "client/replication/export.h"
#include "client/session_internal.h"
#include "lib/unit_log.h"
#include "replica/replica_internal.h"
#include "unit/client/node_states.h"

#define REFUSED "-ERR Unrecognized REPLCONF option..."
#define FILE_TEXT "<rdb>"
#define SET_A "*3\r\n$3\r\nSET\r\n$1\r\na\r\n$1\r\n1\r\n"
#define PING "*1\r\n$4\r\nPING\r\n"

/* Clients 0 and 3 are on this node. */
#define NODE (&four.lab.nodes[0])

static struct {
    enum rdb_stream_state state; /* that taking returns */
    bool is_refused;
    bool has_mark, has_keys, has_functions;
    bool has_part; /* the next call yields the beginning of the file */
    int open_count;
} file;

static struct lab_client follower; /* a Redis replica */

static struct rdb_stream *begin_file(void *context, const struct rdb_request *request)
{
    file.has_mark = strlen(request->mark) == RDB_MARK_DIGITS;
    file.has_keys = request->has_keys;
    file.has_functions = request->has_functions;
    file.open_count += !file.is_refused;
    return file.is_refused ? NULL : context;
}

static enum rdb_stream_state take_file(void *context, struct rdb_stream *stream, size_t bytes_max,
                                       struct buf *out)
{
    (void)context;
    (void)stream;
    (void)bytes_max;
    if (file.state == RDB_STREAM_ENDED || file.has_part) {
        buf_append_format(out, FILE_TEXT);
    }
    file.has_part = false;
    return file.state;
}

static void end_file(void *context, struct rdb_stream *stream)
{
    (void)context;
    (void)stream;
    file.open_count--;
}

static void open_cluster(void)
{
    (void)four_open(1);
    SET_OPTION(NODE->replica, export_backlog_bytes, 16384);
    SET_OPTION(NODE->replica, export_backlog_seconds, 3600);
    SET_OPTION(NODE->replica, export_ping_seconds, 3600);
    SET_OPTION(NODE->replica, export_timeout_seconds, 60);
    memset(&file, 0, sizeof(file));
    file.state = RDB_STREAM_ENDED;
    struct replica_host *host = (struct replica_host *)(uintptr_t)replica_host(NODE->replica);
    host->rdb_begin = begin_file;
    host->rdb_take = take_file;
    host->rdb_end = end_file;
}

static void close_cluster(void)
{
    lab_client_deinit(&follower);
    four_close();
    CU_ASSERT_EQUAL(file.open_count, 0);
}

/* What the follower receives within a time; newlines that keep it waiting are left out. */
static const char *received(uint64_t ms)
{
    struct buf all = {0};
    for (uint64_t passed = 0; passed < ms && follower.session != NULL; passed += 100) {
        lab_run_for(&four.lab, 100);
        if (follower.session != NULL) {
            lab_begin_turn(NODE);
            session_refill(follower.session);
            buf_append_slice(&all, buf_slice(session_output(follower.session)));
            buf_clear(session_output(follower.session));
            session_touch(follower.session);
        }
    }
    const char *text = unit_text_take(&all);
    return text + strspn(text, "\n");
}

/* Connects the follower again, and sends REPLCONF options (or none) and a command. */
static const char *start(const char *options, const char *command)
{
    lab_client_deinit(&follower);
    lab_client_open(&follower, NODE, NULL);
    if (options != NULL) {
        EXPECT_TEXT(lab_client_ask(&follower, options, 10), OK);
    }
    follower.is_raw = true;
    lab_client_say(&follower, command);
    return received(500);
}

static const char *info(void)
{
    return four_ask(0, "INFO replication");
}

static long long info_number(const char *name)
{
    return strtoll(strstr(info(), name) + strlen(name), NULL, 10);
}

/* Asks to continue the present stream, having received it up to an offset. */
static const char *resume(long long offset)
{
    char command[128];
    (void)snprintf(command, sizeof(command), "PSYNC %.40s %lld",
                   strstr(info(), "export_replid:") + strlen("export_replid:"), offset + 1);
    return start(NULL, command);
}

UNIT_TEST(client_export_limits, replconf_checks_each_option)
{
    static const struct exchange exchanges[] = {
        {"REPLCONF", OK},
        {"REPLCONF capa", "-ERR syntax error\r\n"},
        {"REPLCONF listening-port -1", REFUSED},
        {"REPLCONF listening-port 0", OK},
        {"REPLCONF listening-port 65535", OK},
        {"REPLCONF listening-port 65536", REFUSED},
        {"REPLCONF listening-port x", REFUSED},
        {"REPLCONF capa unknown rdb-only 0", OK},
        {"REPLCONF capa eof rdb-only x", REFUSED ": rdb-only\r\n"},
        {"REPLCONF rdb-filter-only keys", REFUSED},
        {"REPLCONF colour functions", REFUSED ": colour\r\n"},
        {"REPLCONF ack 5", ""},
        {"REPLCONF getack *", ""},
    };
    open_cluster();
    EXCHANGES_CHECK(&four.clients[3], exchanges);
    EXPECT_TEXT(four_ask(3, exchanges_padded("REPLCONF ip-address ", 'h', 63, "")), OK);
    EXPECT_TEXT(four_ask(3, exchanges_padded("REPLCONF ip-address ", 'h', 64, "")), REFUSED);
    EXPECT_TEXT(four_ask(3, "PING"), "+PONG\r\n");
    lab_client_close(&four.clients[3]);
    EXPECT_TEXT(info(), "...export_replicas:0\r\nexport_replid:\r\n...");
    close_cluster();
}

UNIT_TEST(client_export_limits, the_stream_follows_the_file)
{
    open_cluster();
    EXPECT_TEXT(start(NULL, "SYNC"), FILE_TEXT);
    CU_ASSERT(!file.has_mark && file.has_keys && file.has_functions);
    EXPECT(1, "SET a 1", OK);
    EXPECT_TEXT(received(100), "*2\r\n$6\r\nSELECT\r\n$1\r\n0\r\n" SET_A);
    EXPECT(1, "PUBLISH c m", ":0\r\n");
    EXPECT(1, "SPUBLISH c m", ":0\r\n");
    EXPECT_TEXT(received(100), "*3\r\n$7\r\nPUBLISH\r\n$1\r\nc\r\n$1\r\nm\r\n"
                               "*3\r\n$8\r\nSPUBLISH\r\n$1\r\nc\r\n$1\r\nm\r\n");
    EXPECT_TEXT(info(), "...export_replica0:address=10.1.1.1:5000,port=0,state=online,...");
    lab_client_say(&follower, "SYNC");
    lab_client_say(&follower, "PSYNC ? -1");
    (void)received(100);
    EXPECT_TEXT(info(), "...export_replicas:1\r\n...export_full_syncs:1\r\n...");
    close_cluster();
}

UNIT_TEST(client_export_limits, a_file_with_an_end_mark_must_be_acknowledged_first)
{
    open_cluster();
    EXPECT_TEXT(start("REPLCONF capa eof capa psync2 ip-address h listening-port 7", "PSYNC ? -1"),
                "+FULLRESYNC ...\r\n" FILE_TEXT);
    CU_ASSERT(file.has_mark);
    EXPECT(1, "SET a 1", OK);
    EXPECT_TEXT(received(100), "");
    lab_client_say(&follower, "REPLCONF ack 9");
    EXPECT_TEXT(received(100), "..." SET_A);
    lab_client_say(&follower, "REPLCONF ack 0");
    lab_client_say(&follower, "REPLCONF ack -1");
    EXPECT_TEXT(info(), "...address=h,port=7,state=online,offset=9,...");
    close_cluster();
}

UNIT_TEST(client_export_limits, a_client_that_wants_only_the_file_is_closed_after_it)
{
    open_cluster();
    EXPECT_TEXT(start("REPLCONF rdb-only 1 rdb-filter-only functions", "SYNC"), FILE_TEXT);
    CU_ASSERT(!file.has_keys && file.has_functions && follower.session == NULL);
    EXPECT_TEXT(start("REPLCONF rdb-only 1 rdb-filter-only ''", "SYNC"), FILE_TEXT);
    CU_ASSERT(!file.has_keys && !file.has_functions && follower.session == NULL);
    close_cluster();
}

UNIT_TEST(client_export_limits, a_client_is_closed_when_its_file_fails_or_stalls)
{
    open_cluster();
    file.is_refused = true;
    EXPECT_TEXT(start(NULL, "PSYNC ? -1"), "");
    CU_ASSERT_PTR_NULL(follower.session);
    lab_run_for(&four.lab, 10000);
    file.is_refused = false;
    file.state = RDB_STREAM_FAILED;
    (void)start(NULL, "SYNC");
    CU_ASSERT_PTR_NULL(follower.session);
    lab_run_for(&four.lab, 10000);
    SET_OPTION(NODE->replica, export_timeout_seconds, 2);
    file.state = RDB_STREAM_GOES_ON;
    (void)start(NULL, "SYNC");
    (void)received(5000); /* while the file is prepared, the receiver cannot be late */
    CU_ASSERT_PTR_NOT_NULL_FATAL(follower.session);
    file.has_part = true;
    (void)received(1000);
    EXPECT_TEXT(info(), "...state=send_bulk...");
    (void)received(1500);
    CU_ASSERT_PTR_NULL(follower.session);
    close_cluster();
}

UNIT_TEST(client_export_limits, psync_continues_exactly_within_the_backlog)
{
    open_cluster();
    (void)start(NULL, "SYNC");
    for (int i = 0; i < 8; i++) {
        EXPECT(1, exchanges_padded("SET big ", 'x', 60000, ""), OK);
        (void)received(100);
    }
    EXPECT(1, "SET a 1", OK);
    (void)received(100);
    long long end = info_number("export_offset:");
    long long begin = end - info_number("export_backlog_bytes:");
    CU_ASSERT(begin > 1 && end - begin >= 16384);
    EXPECT_TEXT(resume(end - (long long)strlen(SET_A)), "+CONTINUE ...\r\n" SET_A);
    EXPECT_NO_TEXT(resume(end), "...SET...");
    EXPECT_TEXT(resume(begin), "+CONTINUE ..." SET_A);
    EXPECT_TEXT(info(), "...export_full_syncs:1\r\nexport_partial_syncs:3\r\n...");
    EXPECT_TEXT(resume(begin - 1), "+FULLRESYNC ...");
    EXPECT_TEXT(resume(end + 1), "+FULLRESYNC ...");
    EXPECT_TEXT(resume(-1), "+FULLRESYNC ...");
    char command[64];
    (void)snprintf(command, sizeof(command), "PSYNC other %lld", end + 1);
    EXPECT_TEXT(start(NULL, command), "+FULLRESYNC ...");
    close_cluster();
}

UNIT_TEST(client_export_limits, the_backlog_keeps_what_a_slow_follower_has_not_taken)
{
    open_cluster();
    (void)start(NULL, "SYNC");
    long long offset = info_number("export_offset:");
    for (int i = 0; i < 8; i++) {
        EXPECT(1, exchanges_padded("SET big ", 'x', 60000, ""), OK);
    }
    long long pending = info_number("export_offset:") - offset;
    CU_ASSERT(pending > 8 * 60000 && (long long)export_owes(follower.session) == pending);
    CU_ASSERT_EQUAL(export_owes(four.clients[0].session), 0);
    CU_ASSERT_EQUAL((long long)strlen(received(500)), pending);
    CU_ASSERT(info_number("export_backlog_bytes:") < pending / 2);
    close_cluster();
}

UNIT_TEST(client_export_limits, pings_and_timeouts_follow_their_options)
{
    open_cluster();
    SET_OPTION(NODE->replica, export_ping_seconds, 2);
    SET_OPTION(NODE->replica, export_timeout_seconds, 3);
    SET_OPTION(NODE->replica, export_backlog_seconds, 0);
    EXPECT_TEXT(start(NULL, "PSYNC ? -1"), "+FULLRESYNC ..." FILE_TEXT);
    EXPECT_TEXT(received(4500), PING PING); /* it may be loading the file, and silent */
    lab_client_say(&follower, "REPLCONF ack 1");
    (void)received(2800);
    CU_ASSERT_PTR_NOT_NULL(follower.session);
    (void)received(500);
    CU_ASSERT_PTR_NULL(follower.session);
    long long end = info_number("export_offset:");
    lab_run_for(&four.lab, 5000);
    CU_ASSERT_EQUAL(info_number("export_offset:"), end);
    SET_OPTION(NODE->replica, export_backlog_seconds, 7);
    lab_run_for(&four.lab, 1000);
    EXPECT_NO_TEXT(info(), "...export_replid:\r\n...");
    lab_run_for(&four.lab, 1000);
    EXPECT_TEXT(info(), "...export_replid:\r\n...export_backlog_bytes:0\r\n...");
    EXPECT(1, "SET a 1", OK);
    CU_ASSERT_EQUAL(info_number("export_offset:"), end);
    close_cluster();
}

UNIT_TEST(client_export_limits, an_announced_address_cannot_add_a_field_to_info)
{
    static const struct exchange exchanges[] = {
        {"REPLCONF ip-address !~", OK},
        {"REPLCONF ip-address a=b", REFUSED},
        {"REPLCONF ip-address a\x7f", REFUSED},
    };
    const struct slice blank[] = {SLICE_LITERAL("REPLCONF"), SLICE_LITERAL("ip-address"),
                                  SLICE_LITERAL("a b")};
    open_cluster();
    lab_client_send(&four.clients[3], blank, 3);
    EXPECT_TEXT(lab_client_hear(&four.clients[3], 10), REFUSED);
    EXCHANGES_CHECK(&four.clients[3], exchanges);
    close_cluster();
}

UNIT_TEST(client_export_limits, an_http_request_cannot_replicate)
{
    open_cluster();
    lab_client_open_http(&follower, NODE);
    EXPECT_TEXT(lab_client_ask(&follower, "SYNC", 10), "-ERR ...");
    EXPECT_TEXT(lab_client_ask(&follower, "PSYNC ? -1", 10), "-ERR ...");
    close_cluster();
}

UNIT_TEST(client_export_limits, a_follower_cannot_change_its_options)
{
    open_cluster();
    (void)start("REPLCONF listening-port 7", "SYNC");
    CU_ASSERT_TRUE(session_is_listener(follower.session));
    lab_client_say(&follower, "REPLCONF listening-port 8");
    EXPECT_TEXT(info(), "...,port=7,...");
    close_cluster();
}

UNIT_TEST(client_export_limits, a_follower_needs_the_right_to_sync_or_to_psync)
{
    static const char *const rules[] = {"ACL SETUSER default -sync", "ACL SETUSER default -psync"};
    for (size_t first = 0; first < 2; first++) {
        open_cluster();
        (void)start(NULL, "SYNC");
        EXPECT(1, rules[first], OK);
        EXPECT(1, "SET a 1", OK);
        EXPECT_TEXT(received(100), "..." SET_A);
        lab_client_say(&four.clients[1], rules[1 - first]);
        lab_client_say(&four.clients[1], "SET b 1");
        EXPECT_NO_TEXT(received(300), "...SET\r\n$1\r\nb...");
        CU_ASSERT_PTR_NULL(follower.session);
        close_cluster();
    }
}

UNIT_TEST(client_export_limits, a_follower_gets_no_more_until_it_has_taken_its_output)
{
    open_cluster();
    (void)start(NULL, "SYNC");
    EXPECT(1, exchanges_padded("SET big ", 'x', 600000, ""), OK);
    session_refill(follower.session);
    uint64_t owed = session_owed_bytes(follower.session);
    CU_ASSERT(owed > 0 && owed < 600000);
    session_refill(follower.session);
    CU_ASSERT_EQUAL(session_owed_bytes(follower.session), owed);
    buf_clear(session_output(follower.session));
    CU_ASSERT_FALSE(executor_has_touched(executor_of(NODE->replica)));
    session_note_taken(follower.session);
    CU_ASSERT_TRUE(executor_has_touched(executor_of(NODE->replica)));
    close_cluster();
}

UNIT_TEST(client_export_limits, nothing_is_kept_for_a_client_that_wants_only_the_file)
{
    open_cluster();
    file.state = RDB_STREAM_GOES_ON;
    (void)start("REPLCONF rdb-only 1", "SYNC");
    EXPECT(1, exchanges_padded("SET big ", 'x', 600000, ""), OK);
    CU_ASSERT_EQUAL(session_owed_bytes(follower.session), 0);
    CU_ASSERT(info_number("export_backlog_bytes:") < 100000);
    close_cluster();
}

UNIT_TEST(client_export_limits, no_writes_are_kept_for_a_client_that_waits_for_the_file_alone)
{
    open_cluster();
    EXPECT(1, "SET a 1", OK);
    NODE->state.delay_ms_max = 3000;
    (void)start("REPLCONF rdb-only 1", "SYNC");
    EXPECT(1, exchanges_padded("SET big ", 'x', 600000, ""), OK);
    CU_ASSERT_EQUAL(info_number("export_full_syncs:"), 0);
    CU_ASSERT(info_number("export_backlog_bytes:") < 100000);
    EXPECT_TEXT(received(30000), FILE_TEXT);
    CU_ASSERT_EQUAL(NODE->state.copies, 1);
    close_cluster();
}

UNIT_TEST(client_export_limits, a_follower_is_closed_when_its_backlog_does_not_fit_into_memory)
{
    open_cluster();
    file.state = RDB_STREAM_GOES_ON;
    NODE->replica->self_info.memory.capacity_bytes = 1100000; /* 100,000 for the value */
    (void)start(NULL, "SYNC");
    unit_log_keep(LOGGER_WARNING);
    for (int i = 0; i < 8; i++) {
        CU_ASSERT_PTR_NOT_NULL(follower.session);
        EXPECT(1, exchanges_padded("SET big ", 'x', 100000, ""), OK);
    }
    (void)received(100);
    CU_ASSERT_PTR_NULL(follower.session);
    CU_ASSERT_EQUAL(unit_log_count_kept("closed, this node has no memory for the"), 1);
    close_cluster();
}

UNIT_TEST(client_export_limits, any_number_of_followers_get_a_file_one_after_another)
{
    open_cluster();
    (void)start(NULL, "SYNC");
    for (int i = 0; i < EXPORT_MARKS_MAX + 2; i++) {
        lab_run_for(&four.lab, 2000); /* a copy that was just used is not replaced */
        EXPECT(1, "SET a 1", OK);
        EXPECT_TEXT(start(NULL, "SYNC"), FILE_TEXT);
    }
    close_cluster();
}

UNIT_TEST(client_export_limits, followers_are_closed_when_the_state_is_replaced)
{
    open_cluster();
    (void)start(NULL, "SYNC");
    unit_log_keep(LOGGER_NOTICE);
    EXPECT_TEXT(lab_client_ask(&four.clients[0], "DEBUG RELOAD", 1000), OK);
    CU_ASSERT_PTR_NULL(follower.session);
    EXPECT_TEXT(lab_client_ask(&four.clients[0], "DEBUG RELOAD", 1000), OK);
    CU_ASSERT_EQUAL(unit_log_count_kept("data was replaced by a snapshot"), 1);
    EXPECT_TEXT(start(NULL, "SYNC"), FILE_TEXT);
    lab_client_close(&follower);
    unit_log_keep(LOGGER_NOTICE);
    EXPECT_TEXT(lab_client_ask(&four.clients[0], "DEBUG RELOAD", 1000), OK);
    CU_ASSERT_EQUAL(unit_log_count_kept("data was replaced by a snapshot"), 0);
    EXPECT_TEXT(info(), "...export_replid:\r\n...");
    close_cluster();
}

UNIT_TEST(client_export_limits, followers_are_closed_when_a_small_node_cannot_hold_a_change)
{
    open_cluster();
    EXPECT(1, exchanges_padded("SADD s ", 'x', 600000, ""), ":1\r\n");
    node_states_limit_memory();
    (void)start(NULL, "SYNC");
    unit_log_keep(LOGGER_NOTICE);
    EXPECT_REPLY(1, "SPOP s", "$600000\r\n...");
    CU_ASSERT_EQUAL(unit_log_count_kept("one command changed more"), 1);
    CU_ASSERT_PTR_NULL(follower.session);
    close_cluster();
}

UNIT_TEST(client_export_limits, a_message_that_is_denied_in_the_log_is_not_passed_on)
{
    open_cluster();
    (void)start(NULL, "SYNC");
    lab_client_say(&four.clients[1], "ACL SETUSER default resetchannels");
    EXPECT_TEXT(four_ask(1, "PUBLISH c m"), OK "-NOPERM...");
    EXPECT_NO_TEXT(received(100), "...PUBLISH...");
    close_cluster();
}

/* Gives the node a turn in each millisecond, and the follower all that there is. */
static size_t tick(uint64_t ms)
{
    for (uint64_t i = 0; i < ms && follower.session != NULL; i++) {
        lab_run_for(&four.lab, 1);
        lab_begin_turn(NODE);
        lab_run_for(&four.lab, 0);
    }
    if (follower.session == NULL) {
        return 0;
    }
    session_refill(follower.session);
    return buf_size(session_output(follower.session));
}

UNIT_TEST(client_export_limits, timers_end_in_their_last_millisecond)
{
    open_cluster();
    SET_OPTION(NODE->replica, export_ping_seconds, 1);
    SET_OPTION(NODE->replica, export_timeout_seconds, 2);
    file.state = RDB_STREAM_GOES_ON;
    lab_client_open(&follower, NODE, NULL);
    follower.is_raw = true;
    follower.session->is_local_reader = true; /* so that SYNC begins without a read round */
    lab_client_say(&follower, "SYNC");
    lab_run_for(&four.lab, 0);
    CU_ASSERT_EQUAL(tick(999), 0);
    CU_ASSERT_EQUAL(session_owed_bytes(follower.session), 0);
    CU_ASSERT_EQUAL(tick(1), 1); /* a newline */
    CU_ASSERT_EQUAL(session_owed_bytes(follower.session), strlen(PING));
    file.state = RDB_STREAM_ENDED;
    (void)tick(1);
    lab_client_say(&follower, "REPLCONF ack 1");
    (void)tick(1999);
    CU_ASSERT_PTR_NOT_NULL(follower.session);
    (void)tick(1);
    CU_ASSERT_PTR_NULL(follower.session);
    close_cluster();
}

UNIT_TEST(client_export_limits, a_follower_cannot_write)
{
    open_cluster();
    (void)start(NULL, "SYNC");
    lab_client_say(&follower, "SET a 1");
    (void)received(100);
    EXPECT(1, "EXISTS a", ":0\r\n");
    close_cluster();
}

UNIT_TEST(client_export_limits, a_follower_owes_nothing_before_the_stream_begins)
{
    open_cluster();
    (void)start(NULL, "SYNC");
    EXPECT(1, "SET a 1", OK);
    lab_client_say(&four.clients[3], "SYNC");
    CU_ASSERT_EQUAL(session_owed_bytes(four.clients[3].session), 0);
    lab_client_close(&four.clients[3]);
    close_cluster();
}

UNIT_TEST(client_export_limits, a_top_k_sketch_is_sent_whole_only_after_its_additions_pause)
{
    open_cluster();
    EXPECT(1, "TOPK.RESERVE top 2 1 1 0.99999", OK);
    (void)start(NULL, "SYNC");
    EXPECT_REPLY(1, "TOPK.INCRBY top a 20", "*1...");
    EXPECT_TEXT(info(), "...export_inexact_keys:0\r\n...");
    for (int i = 0; i < 3; i++) {
        EXPECT_REPLY(1, "TOPK.ADD top b", "*1...");
        EXPECT_TEXT(received(3000), "...topk.add\r\n$3\r\ntop\r\n$1\r\nb\r\n");
    }
    EXPECT_TEXT(info(), "...export_inexact_keys:1\r\n...");
    EXPECT(1, "RENAME top new", OK);
    EXPECT(1, "MOVE new 3", ":1\r\n");
    EXPECT_TEXT(received(6000), "...SELECT\r\n$1\r\n3\r\n*6\r\n$7\r\nRESTORE\r\n$3\r\nnew\r\n...");
    EXPECT_TEXT(info(), "...export_inexact_keys:0\r\n...");

    /* A slow writer does not get the whole sketch for each addition. */
    EXPECT(1, "SELECT 3", OK);
    EXPECT_REPLY(1, "TOPK.ADD new b", "*1...");
    EXPECT_NO_TEXT(received(50000), "...RESTORE...");
    EXPECT_TEXT(received(11000), "...RESTORE...");
    close_cluster();
}
