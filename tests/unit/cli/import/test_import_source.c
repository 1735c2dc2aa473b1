/* test_import_source.c -- the replication link and the client connection to a running server. */
#include "cli/import/import_source.h"

#include <sys/socket.h>
#include <unistd.h>

#include "cli/import/import_control.h"
#include "unit/cli/import/import_lab.h"

#define CONFIGURE "REPLCONF capa eof capa psync2;REPLCONF version 9.0.0;"
#define SYNC CONFIGURE "PSYNC ? -1;"
#define OFFER "=+FULLRESYNC one 100|"
#define FIRST(reply) ON(SOURCE, "PSYNC...", reply, .times = 1)
#define AGAIN "The full sync was interrupted; trying again.\n"
#define COMPLAINT(text) "quorumctl: the source, 127.0.0.1:...: " text "..."

static struct import_source *const source = &import_lab.feed.source;

static const char *take_spooled(struct import_spool *spool)
{
    struct buf bytes = {0};
    CU_ASSERT(import_spool_take(spool, &bytes));
    return unit_text_take(&bytes);
}

struct row {
    struct import_rule rules[3];
    const char *errors;
    const char *log;
    const char *data; /* NULL: the sync fails */
    const char *password;
    bool is_down;
    uint32_t full_syncs; /* so far */
};

static void begin(const struct row *row)
{
    import_lab_begin();
    IMPORT_LAB_ADD(row->rules);
    import_lab_set_source("data", "");
    source->node = row->is_down ? import_lab.down : source->node;
    source->node.password = row->password;
    source->full_syncs = row->full_syncs;
    source->synced_ms = import_now_ms() - 600000;
    unit_capture_begin();
}

static void end(const struct row *row)
{
    EXPECT_TEXT(unit_capture_end().errors, row->errors);
    EXPECT_TEXT(import_lab_log(SOURCE), row->log);
    import_lab_end();
}

#define GIVES(...) .errors = __VA_ARGS__

static const struct row syncs[] = {
    {{FIRST("=\n\n+FULLRESYNC one 100|\n$1|d")}, GIVES("", SYNC, "d")},
    {{FIRST(OFFER "$EOF:{40}|data{40}")}, GIVES("", SYNC, "data")},
    {{FIRST(OFFER "$EOF:{39}|data{39}")}, GIVES(AGAIN, SYNC SYNC, "data")},
    {{FIRST(OFFER "$EOF:{40}|data{39}CLOSE")}, GIVES(AGAIN, SYNC SYNC, "data")},
    {{FIRST(OFFER "$6|CLOSE")}, GIVES(AGAIN, SYNC SYNC, "data")},
    {{FIRST(OFFER "CLOSE")}, GIVES(AGAIN, SYNC SYNC, "data")},
    {{FIRST(OFFER "*1|d")}, GIVES(AGAIN, SYNC SYNC, "data")},
    {{FIRST(OFFER "$z|d")}, GIVES(AGAIN, SYNC SYNC, "data")},
    {{FIRST(OFFER "{512}")}, GIVES(AGAIN, SYNC SYNC, "data")},
    {{FIRST(OFFER "CLOSE"), FIRST("CLOSE")}, GIVES(AGAIN, SYNC SYNC SYNC, "data")},
    {{FIRST("-LOADING now")}, GIVES("", SYNC SYNC, "data")},
    {{ON(SOURCE, "REPLCONF capa...", "-BUSY now", .times = 1)},
     GIVES("", "REPLCONF capa eof capa psync2;" SYNC, "data")},
    {{ON(SOURCE, "REPLCONF...", "-ERR Unrecognized REPLCONF option")}, GIVES("", SYNC, "data")},
    {GIVES("", SYNC, "data"), .full_syncs = 9},
    {GIVES(COMPLAINT("too many full syncs in a row were needed; raise"), ""), .full_syncs = 10},
    {{FIRST("CLOSE")}, GIVES(COMPLAINT("it closed the connection"), SYNC)},
    {{FIRST("+FULLRESYNC one")}, GIVES(COMPLAINT("FULLRESYNC one"), SYNC)},
    {{FIRST("-ERR unknown command")},
     GIVES(COMPLAINT("ERR unknown command; hosted servers"), SYNC)},
    {{ON(SOURCE, "PSYNC...", "-LOADING now", .takes_ms = 29875)},
     GIVES(COMPLAINT("LOADING now"), SYNC SYNC)},
    {{FIRST(OFFER "CLOSE"), FIRST("-NOPERM no")}, GIVES(AGAIN COMPLAINT("NOPERM no"), SYNC SYNC)},
    {{FIRST(OFFER "CLOSE"), ON(SOURCE, "REPLCONF version...", "-NOPERM no", .skip = 1, .times = 1)},
     GIVES(AGAIN COMPLAINT("NOPERM no"), SYNC CONFIGURE)},
    {{FIRST(OFFER "CLOSE"), ON(SOURCE, "REPLCONF version...", "CLOSE", .skip = 1, .times = 1)},
     GIVES(AGAIN, SYNC CONFIGURE SYNC, "data")},
    {{FIRST(OFFER "CLOSE"), ON(SOURCE, "AUTH...", "-WRONGPASS no", .skip = 1, .times = 1)},
     GIVES(AGAIN COMPLAINT("WRONGPASS no; put the password"), "AUTH p;" SYNC "AUTH p;"),
     .password = "p"},
    {GIVES(COMPLAINT("Connection refused; check that it is running"), ""), .is_down = true},
};

UNIT_TEST(import_source, a_full_sync_is_repeated_until_it_is_whole_or_refused)
{
    EACH_ROW(row, syncs)
    {
        uint64_t offset = 0;
        begin(row);
        enum ctl_exit status = import_source_fetch(source, &import_lab.feed.dump, &offset);
        CU_ASSERT_EQUAL(status, row->data == NULL ? CTL_NO : CTL_OK);
        if (row->data != NULL) {
            CU_ASSERT(offset == 100 && strcmp(source->history, "one") == 0);
            CU_ASSERT_STRING_EQUAL(take_spooled(&import_lab.feed.dump), row->data);
        }
        end(row);
    }
}

UNIT_TEST(import_source, bytes_after_the_data_are_changes_and_old_syncs_do_not_count)
{
    static const struct row row = {{FIRST(OFFER "$4|datamore")}, GIVES("", SYNC), .full_syncs = 10};
    uint64_t offset = 0;
    begin(&row);
    fake_clock_advance(1);
    CU_ASSERT_EQUAL(import_source_fetch(source, &import_lab.feed.dump, &offset), CTL_OK);
    CU_ASSERT_STRING_EQUAL(take_spooled(&import_lab.feed.dump), "data");
    CU_ASSERT_STRING_EQUAL(take_spooled(&source->changes), "more");
    CU_ASSERT_EQUAL(source->received, 104);
    end(&row);
}

UNIT_TEST(import_source, a_temporary_file_that_cannot_be_written_fails_the_import)
{
    static const struct row row = {GIVES("quorumctl: cannot write a temporary file: ...", SYNC)};
    uint64_t offset = 0;
    begin(&row);
    import_spool_close(&import_lab.feed.dump);
    CU_ASSERT_EQUAL(import_source_fetch(source, &import_lab.feed.dump, &offset), CTL_FAILED);
    end(&row);
}

/* ---- The link ---- */

/* Returns the server's end of a link on which both sides have just spoken. */
static int open_link(void)
{
    int ends[2] = {-1, -1};
    CU_ASSERT_EQUAL(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, ends), 0);
    source->context = redisConnectFd(ends[0]);
    source->heard_ms = source->told_ms = import_now_ms();
    source->received = 100;
    source->applied = 7;
    strcpy(source->history, "one");
    return ends[1];
}

static bool is_acknowledged(int server)
{
    char bytes[64] = "";
    return read(server, bytes, sizeof(bytes) - 1) > 0 &&
           strstr(bytes, "ACK\r\n$1\r\n7\r\n") != NULL;
}

static void serve_after(int64_t ms)
{
    fake_clock_advance(ms);
    import_source_serve(source);
}

UNIT_TEST(import_source, the_link_is_acknowledged_each_second_and_replaced_after_a_silent_minute)
{
    static const struct row row = {
        {FIRST("-LOADING now"), FIRST("+CONTINUE two")},
        GIVES(
            "The connection to the source was lost; trying again.\nReconnected to the source; ...",
            CONFIGURE "PSYNC one 102;" CONFIGURE "PSYNC one 102;")};
    begin(&row);
    int server = open_link();
    CU_ASSERT_EQUAL(write(server, "x", 1), 1);
    serve_after(999);
    CU_ASSERT(source->received == 101 && !is_acknowledged(server));
    serve_after(1);
    CU_ASSERT(is_acknowledged(server));
    serve_after(59998);
    CU_ASSERT(import_source_descriptor(source) >= 0);
    serve_after(1);
    CU_ASSERT_EQUAL(import_source_descriptor(source), -1);
    import_source_tell(source);
    serve_after(0);
    serve_after(249);
    CU_ASSERT_EQUAL(import_source_descriptor(source), -1);
    serve_after(1);
    CU_ASSERT(import_source_descriptor(source) >= 0 && strcmp(source->history, "two") == 0);
    (void)close(server);
    end(&row);
}

UNIT_TEST(import_source, an_offered_full_sync_is_left_unread_and_given_up_after_two_seconds)
{
    static const struct row row = {GIVES("", "")};
    begin(&row);
    int server = open_link();
    source->is_offered = true;
    import_source_abandon(source);
    CU_ASSERT_EQUAL(write(server, "x", 1), 1);
    import_source_tell(source);
    serve_after(1999);
    CU_ASSERT(source->is_offered && source->received == 100 && !is_acknowledged(server));
    CU_ASSERT_EQUAL(import_source_descriptor(source), -1);
    serve_after(1);
    CU_ASSERT(!source->is_offered && source->context == NULL && source->needs_full_sync);
    (void)close(server);
    end(&row);
}

UNIT_TEST(import_source, changes_that_cannot_be_stored_end_the_link_for_good)
{
    static const struct row row = {GIVES("quorumctl: cannot write a temporary file: ...", "")};
    begin(&row);
    int server = open_link();
    import_spool_close(&source->changes);
    CU_ASSERT_EQUAL(write(server, "x", 1), 1);
    serve_after(0);
    serve_after(1000);
    CU_ASSERT(source->has_failed && source->context == NULL);
    (void)close(server);
    end(&row);
}

/* ---- The client connection ---- */

#define INFO(reply) ON(SOURCE, "INFO", reply)
#define BREAKS(count) ON(SOURCE, "INFO", "CLOSE", .times = (count))

/* Here, data is the replication ID. */
static const struct row states[] = {
    {{INFO("$run_id:old|master_repl_offset:100|")}, GIVES("", "INFO;", "old")},
    {{INFO("$run_id:a|master_replid:b|export_replid:c|export_offset:100|")},
     GIVES("", "INFO;", "c")},
    {{INFO("$master_repl_offset:100|")}, GIVES(COMPLAINT("INFO does not report"), "INFO;")},
    {{INFO("$master_replid:one|")}, GIVES(COMPLAINT("INFO does not report"), "INFO;")},
    {{INFO("$redis_mode:sentinel|")}, GIVES(COMPLAINT("it is a Sentinel; import from"), "INFO;")},
    {{INFO("$run_id:a|master_repl_offset:1|role:slave|")},
     GIVES(COMPLAINT("it is a replica; a pause"), "INFO;")},
    {{INFO(":1")}, GIVES(COMPLAINT("the reply to INFO is not a string"), "INFO;")},
    {{BREAKS(2)}, GIVES("", "INFO;INFO;INFO;", "one")},
    {{BREAKS(3)}, GIVES(COMPLAINT("") "rediss://...", "INFO;INFO;INFO;")},
    {{BREAKS(3)}, GIVES("", "INFO;INFO;INFO;INFO;", "one"), .full_syncs = 1},
    {{ON(SOURCE, "INFO", "-BUSY now", .times = 3)}, GIVES("", "INFO;INFO;INFO;INFO;", "one")},
    {{ON(SOURCE, "INFO", "-BUSY now", .takes_ms = 29900)},
     GIVES(COMPLAINT("BUSY now"), "INFO;INFO;")},
    {{ON(SOURCE, "INFO", "$BUSY now|run_id:a|master_repl_offset:100|")}, GIVES("", "INFO;", "a")},
    {{ON(SOURCE, "AUTH p", "-ERR max number of clients", .times = 1)},
     GIVES("", "AUTH p;AUTH p;INFO;", "one"),
     .password = "p"},
    {{ON(SOURCE, "AUTH p", "CLOSE", .times = 1)}, GIVES(COMPLAINT(""), "AUTH p;"), .password = "p"},
    {{ON(SOURCE, "AUTH p", "CLOSE", .times = 1)},
     GIVES("", "AUTH p;AUTH p;INFO;", "one"),
     .password = "p",
     .full_syncs = 1},
    {{ON(SOURCE, "AUTH p", "-WRONGPASS no", .times = 1)},
     GIVES(COMPLAINT("WRONGPASS"), "AUTH p;"),
     .password = "p",
     .full_syncs = 1},
};

UNIT_TEST(import_control, only_a_master_with_a_position_has_a_state)
{
    EACH_ROW(row, states)
    {
        struct import_control control = {.source = source};
        struct import_source_state state;
        begin(row);
        CU_ASSERT_EQUAL(import_control_read_state(&control, &state), row->data != NULL);
        if (row->data != NULL) {
            CU_ASSERT_STRING_EQUAL(state.position.history, row->data);
            CU_ASSERT(state.position.offset == 100 && state.clock_ahead_ms == 0);
        }
        import_control_close(&control);
        end(row);
    }
}

#define NO_PUBSUB ON(SOURCE, "PUBSUB...", "-NOPERM no")
#define CLIENTS(reply) ON(SOURCE, "CLIENT LIST TYPE pubsub", reply)

UNIT_TEST(import_control, a_sentinel_is_found_in_the_client_list_if_pubsub_is_refused)
{
    static const struct row rows[] = {
        {{NO_PUBSUB, CLIENTS("$id=1 name=app")}, GIVES("", "...", "allowed")},
        {{NO_PUBSUB, CLIENTS("$id=1 name=sentinel-1-pubsub")},
         GIVES(COMPLAINT("Sentinel monitors it"), "...")},
        {{NO_PUBSUB, CLIENTS("-NOPERM no")},
         GIVES("Warning: the source refuses...", "...", "allowed")},
        {{NO_PUBSUB, ON(SOURCE, "CLIENT...", "CLOSE", .takes_ms = 60000)},
         GIVES("quorumctl: the source...(--cert and --key)\n", "...")},
        {{ON(SOURCE, "PUBSUB...", "CLOSE", .times = 3)}, GIVES(COMPLAINT(""), "...hello;")},
        {{NO_PUBSUB, ON(SOURCE, "CLIENT...", "CLOSE", .times = 3)},
         GIVES("Warning: ...", "...", "allowed")},
    };
    EACH_ROW(row, rows)
    {
        struct import_control control = {.source = source};
        begin(row);
        CU_ASSERT_EQUAL(import_control_check_sentinel(&control), row->data != NULL);
        import_control_close(&control);
        end(row);
    }
}

UNIT_TEST(import_control, a_source_is_distinct_unless_both_sides_report_the_same_cluster_id)
{
    static const struct row rows[] = {
        {{ON(SOURCE, "INFO raft", "$raft_cluster_id:8|")},
         GIVES("", "...", "raft_cluster_id:7\r\n")},
        {{ON(SOURCE, "INFO raft", ":1")}, GIVES("", "...", "raft_cluster_id:7\r\n")},
        {{ON(SOURCE, "INFO raft", "$raft_cluster_id:|")}, GIVES("", "...", "")},
        {GIVES("", "...", "raft_cluster_id:\r\n")},
        {GIVES(COMPLAINT("Connection refused"), ""), .is_down = true},
    };
    EACH_ROW(row, rows)
    {
        struct import_control control = {.source = source};
        begin(row);
        CU_ASSERT_EQUAL(import_control_check_distinct(&control, row->data == NULL ? "" : row->data),
                        row->data != NULL);
        import_control_close(&control);
        end(row);
    }
}

UNIT_TEST(import_control, a_pause_is_renewed_each_second)
{
    static const struct row row = {
        {ON(SOURCE, "CLIENT UNPAUSE", "CLOSE", .takes_ms = 60000)},
        GIVES("...The source may still be paused...", "CLIENT PAUSE 10000 WRITE;CLIENT UNPAUSE;")};
    struct import_control control = {.source = source};
    begin(&row);
    CU_ASSERT(import_control_keep_paused(&control) && import_control_pause(&control));
    fake_clock_advance(999);
    CU_ASSERT(import_control_keep_paused(&control));
    EXPECT_TEXT(import_lab_log(SOURCE), "CLIENT PAUSE 10000 WRITE;");
    fake_clock_advance(1);
    CU_ASSERT(import_control_keep_paused(&control));
    import_control_unpause(&control);
    import_control_close(&control);
    end(&row);
}

/* ---- Applying changes ---- */

static void apply(int server, const char *changes)
{
    struct slice bytes = import_lab_bytes(changes);
    CU_ASSERT_EQUAL(write(server, bytes.bytes, bytes.size), (ssize_t)bytes.size);
    import_live_take_changes(&import_lab.live, 0);
}

UNIT_TEST(import_changes, a_batch_ends_when_it_is_full_but_never_within_a_transaction)
{
    struct import_live *live = &import_lab.live;
    struct import_position position = {.history = "one"};
    import_lab_begin();
    int server = open_link();
    import_stream_begin(&import_lab.feed.stream, 0);
    import_report_begin(&import_lab.report, 0);
    live->target.is_once = true;
    live->target.bulk_max = 99;
    live->target.limits.part_max = 400; /* two commands */
    apply(server, "<DEL a><DEL b><DEL c>");
    EXPECT_TEXT(import_lab_log(CLUSTER), BATCH("SELECT 0;DEL a;DEL b;") BATCH("SELECT 0;DEL c;"));
    apply(server, "<MULTI><DEL a><DEL b><DEL c>");
    EXPECT_TEXT(import_lab_log(CLUSTER), "");
    CU_ASSERT_EQUAL(source->applied, 60);
    apply(server, "<EXEC><REPLCONF GETACK *>");
    EXPECT_TEXT(import_lab_log(CLUSTER), BATCH("SELECT 0;DEL a;DEL b;DEL c;"));
    char answer[64] = "";
    CU_ASSERT(read(server, answer, sizeof(answer) - 1) > 0);
    EXPECT_TEXT(answer, "...ACK\r\n$3\r\n186\r\n");
    IMPORT_LAB_ON(CLUSTER, "DEL a", "-OOM full", .times = 1);
    unit_capture_begin();
    CU_ASSERT(import_feed_has_applied(&import_lab.feed, &position));
    apply(server, "<DEL a><DEL b><DEL c>");
    EXPECT_TEXT(unit_capture_end().errors, "...OOM full\n");
    EXPECT_TEXT(import_lab_log(CLUSTER), BATCH("SELECT 0;DEL a;DEL b;"));
    CU_ASSERT(source->applied == 186 && !import_feed_has_applied(&import_lab.feed, &position));
    (void)close(server);
    import_lab_end();
}

UNIT_TEST(import_changes, nothing_is_applied_after_a_gap_or_a_failure)
{
    struct import_live *live = &import_lab.live;
    for (int has_failed = 0; has_failed <= 1; has_failed++) {
        import_lab_begin();
        source->has_failed = has_failed;
        source->needs_full_sync = !has_failed;
        CU_ASSERT(import_spool_put(&source->changes, import_lab_bytes("<DEL a>")));
        import_live_take_changes(live, 100);
        CU_ASSERT(import_spool_size(&source->changes) > 0 && fake_clock_elapsed_ms() == 0);
        CU_ASSERT_FALSE(
            import_feed_has_applied(&import_lab.feed, &(struct import_position){.offset = 0}));
        import_lab_end();
    }
}
