/* test_import_batches.c -- the cluster's limits, and batches that it refuses or does not answer. */
#include "base/limits.h"
#include "cli/import/import_check.h"
#include "cli/import/import_load.h"
#include "cli/import/import_target_internal.h"
#include "unit/cli/import/import_lab.h"

#define OPTION(name, value) ON(CLUSTER, "CONFIG GET " name, "[name " value "]")
#define INFO(lines) ON(CLUSTER, "INFO memory raft", "$" lines)
#define FIRST(command, reply) ON(CLUSTER, command, reply, .times = 1)
#define MIB (UINT64_C(1) << 20)

static struct import_target *const target = &import_lab.live.target;

UNIT_TEST(import_batches, the_limits_follow_the_options_and_the_memory_of_the_cluster)
{
    static const struct row {
        struct import_rule rules[2];
        uint64_t whole_max;
        uint64_t memory_max;
        uint64_t write_max; /* 0: that of a single node */
    } rows[] = {
        {{ON(CLUSTER, "CONFIG GET...", "[name 5 more]")}, .whole_max = 32 * MIB},
        {{OPTION("proto...", "many"), ON(CLUSTER, "CONFIG...", "-NOPERM no")},
         .whole_max = 32 * MIB},
        {{ON(CLUSTER, "INFO...", "-NOPERM no")}, .whole_max = 32 * MIB, .write_max = 163838976},
        {{OPTION("command-max-steps", "1000")}, .whole_max = 500},
        {{FIRST("INFO...", "CLOSE"), OPTION("command-max-growth", "1000")}, .whole_max = 500},
        {{INFO("raft_nodes:3|"), OPTION("request-timeout", "1")},
         .whole_max = 7680,
         .write_max = 15360},
        {{INFO("raft_nodes:1|maxmemory:80|")}, .whole_max = MIB + 10, 80},
        {{INFO("raft_nodes:1|memory_safe_limit:80|")}, .whole_max = MIB + 10, 80},
        {{INFO("raft_nodes:1|maxmemory:80|memory_safe_limit:160|")}, .whole_max = MIB + 10, 80},
        {{INFO("raft_nodes:1|maxmemory:160|memory_safe_limit:80|")}, .whole_max = MIB + 10, 80},
    };
    EACH_ROW(row, rows)
    {
        import_lab_begin();
        IMPORT_LAB_ADD(row->rules);
        CU_ASSERT_EQUAL(import_target_open(target), CTL_OK);
        CU_ASSERT_EQUAL(target->bulk_max, LIMIT_BULK_BYTES);
        CU_ASSERT_EQUAL(target->limits.whole_max, row->whole_max);
        CU_ASSERT_EQUAL(target->limits.memory_max, row->memory_max);
        CU_ASSERT(row->write_max == 0 ? target->limits.write_max > LIMIT_BULK_BYTES
                                      : target->limits.write_max == row->write_max);
        import_lab_end();
    }
}

UNIT_TEST(import_batches, a_batch_is_full_by_its_commands_bytes_or_weight)
{
    static const struct row {
        uint64_t part_max;
        const char *command;
        uint32_t count; /* with the SELECT of 23 bytes; each weighs 128 more than its bytes */
        bool is_once;
    } rows[] = {{1, "", 10000, false},
                {0, "", 2000, true},
                {407, "", 3, true},
                {0, "{1048553}", 2, false},
                {0, "{1048552}", 3, false}};
    EACH_ROW(row, rows)
    {
        struct import_target batch = {.is_once = row->is_once, .limits.part_max = row->part_max};
        while (!import_target_is_full(&batch) && batch.commands_count <= row->count) {
            import_lab_put(import_target_add(&batch, 0, NULL), row->command);
        }
        CU_ASSERT_EQUAL(batch.commands_count, row->count);
        import_target_close(&batch);
    }
}

struct row {
    struct import_rule rules[3];
    bool is_once;
    enum ctl_exit status;
    uint64_t taken;
    const char *errors;
    const char *log;
};

#define ALL "SELECT 0;XGROUP A k;XGROUP B;SELECT 1;NEW;"
#define AGAIN(commands)                                                                            \
    "WATCH MARKER;GET MARKER;SELECT 0;PING;MULTI;DEL MARKER;" commands                             \
    "SELECT 0;SET MARKER n EX 3600;EXEC;"
#define ENDS(exit_status, ...) .status = exit_status, .taken = __VA_ARGS__

static const struct row batches[] = {
    {{ON(CLUSTER, "XGROUP...", "-ERR no"), FIRST("NEW", "-ERR no")},
     ENDS(CTL_OK, 0,
          "not taken: \"k\" of database 0: XGROUP: ERR no\nnot taken: \"B\" of database 0: XGROUP: "
          "ERR no\n"
          "not taken: \"NEW\" of database 1: NEW: ERR no\n",
          ALL)},
    {{FIRST("XGROUP A k", "-TRYAGAIN now")},
     ENDS(CTL_OK, 3, "", "SELECT 0;XGROUP A k;XGROUP B;" ALL)},
    {{FIRST("SELECT 1", "-BUSY now")},
     ENDS(CTL_OK, 3, "", "SELECT 0;XGROUP A k;XGROUP B;SELECT 1;" ALL)},
    {{FIRST("SELECT 1", "-ERR no")}, ENDS(CTL_NO, 0, "...: ERR no\n", "...;SELECT 1;")},
    {{FIRST("NEW", "=?|")}, ENDS(CTL_OK, 3, "", ALL ALL)},
    {{ON(CLUSTER, "NEW", "-TRYAGAIN now", .takes_ms = 30000)},
     ENDS(CTL_NO, 0, "quorumctl: the cluster has accepted no writes for 60 s...", ALL ALL ALL)},
    {{FIRST("XGROUP A k", "-ERR no"), FIRST("NEW", "-ERR no")},
     true,
     ENDS(CTL_OK, 1, "not taken: \"k\"...\nnot taken: \"NEW\"...",
          BATCH(ALL) AGAIN("SELECT 0;XGROUP B;SELECT 1;"))},
    {{FIRST("XGROUP A k", "-ERR no"), FIRST("NEW", "-OOM full")},
     true,
     ENDS(CTL_NO, 0, "...OOM full\n", BATCH(ALL))},
    {{FIRST("MULTI", "-ERR no")}, true, ENDS(CTL_NO, 0, "...: ERR no\n", BATCH(ALL))},
    {{FIRST("MULTI", "-BUSY now")}, true, ENDS(CTL_OK, 3, "", BATCH(ALL) AGAIN(ALL))},
    {{FIRST("EXEC", "-OOM full")}, true, ENDS(CTL_NO, 0, "...OOM full\n", BATCH(ALL))},
    {{FIRST("EXEC", "=*-1|"), FIRST("GET MARKER", "1")},
     true,
     ENDS(CTL_OK, 3, "", BATCH(ALL) "WATCH MARKER;GET MARKER;")},
    {{FIRST("EXEC", "CLOSE"), FIRST("GET MARKER", "-BUSY now"), FIRST("GET MARKER", "2")},
     true,
     ENDS(CTL_OK, 3, "", BATCH(ALL) "WATCH MARKER;GET MARKER;" AGAIN(ALL))},
};

UNIT_TEST(import_batches, a_batch_is_repeated_until_each_command_is_taken_or_named)
{
    EACH_ROW(row, batches)
    {
        uint64_t taken = 0;
        import_lab_begin();
        IMPORT_LAB_ADD(row->rules);
        target->is_once = row->is_once;
        import_lab_put(import_target_add(target, 0, &taken), "<XGROUP A k>");
        import_lab_put(import_target_add(target, 0, &taken), "<XGROUP B>");
        import_lab_put(import_target_add(target, 1, &taken), "<NEW>");
        unit_capture_begin();
        CU_ASSERT_EQUAL(import_target_flush(target), row->status);
        EXPECT_TEXT(unit_capture_end().errors, row->errors);
        EXPECT_TEXT(import_lab_log(CLUSTER), row->log);
        CU_ASSERT_EQUAL(taken, row->taken);
        import_lab_end();
    }
}

#define PAUSE "QUORUM PAUSE-EXPIRY 600000;"

UNIT_TEST(import_batches, the_expiry_pause_is_retried_and_renewed_after_a_minute)
{
    static const struct import_rule rules[] = {FIRST("QUORUM...", "-BUSY now"),
                                               FIRST("QUORUM...", "CLOSE")};
    import_lab_begin();
    IMPORT_LAB_ADD(rules);
    CU_ASSERT_EQUAL(import_target_pause_expiry(target), CTL_OK);
    fake_clock_advance(60000);
    CU_ASSERT_EQUAL(import_target_keep_paused(target), CTL_OK);
    EXPECT_TEXT(import_lab_log(CLUSTER), PAUSE PAUSE PAUSE);
    fake_clock_advance(1);
    CU_ASSERT_EQUAL(import_target_keep_paused(target), CTL_OK);
    EXPECT_TEXT(import_lab_log(CLUSTER), PAUSE);
    fake_clock_advance(600000);
    import_lab_put(import_target_add(target, 0, NULL), "<DEL k>");
    unit_capture_begin();
    CU_ASSERT_EQUAL(import_target_flush(target), CTL_NO);
    EXPECT_TEXT(unit_capture_end().errors, "...may have expired in the cluster...");
    EXPECT_TEXT(import_lab_log(CLUSTER), PAUSE);
    import_lab_end();
}

UNIT_TEST(import_batches, a_cluster_that_is_down_or_foreign_is_reported_and_not_emptied)
{
    import_lab_begin();
    IMPORT_LAB_ON(CLUSTER, "INFO...", "$role:master|");
    struct import_target down = {.node = &import_lab.down,
                                 .report = &import_lab.report,
                                 .is_paused = true,
                                 .has_marker = true};
    uint64_t evicted = 1;
    unit_capture_begin();
    CU_ASSERT_EQUAL(import_target_open(&down), CTL_NO);
    CU_ASSERT_EQUAL(import_target_empty(target), CTL_NO);
    import_target_close(&down);
    EXPECT_TEXT(unit_capture_end().errors,
                "...Connection refused; start the node...\n...not a Quorum node...-p\n");
    EXPECT_TEXT(import_lab_log(CLUSTER), "...INFO memory raft;");
    static const struct import_eviction before = {{{true, 0, "a"}}};
    CU_ASSERT_FALSE(import_eviction_count(&down, &before, &evicted));
    CU_ASSERT_EQUAL(evicted, 0);
    import_lab_end();
}

UNIT_TEST(import_batches, a_query_is_repeated_after_a_temporary_error_in_any_reply)
{
    static const struct import_rule rules[] = {FIRST("GET a", "-BUSY now"), FIRST("GET a", "CLOSE"),
                                               ON(CLUSTER, "GET a", "$OOM is a value"),
                                               ON(CLUSTER, "GET b", "-WRONGTYPE no")};
    struct import_pipeline query = {.count = 0};
    import_lab_begin();
    IMPORT_LAB_ADD(rules);
    (void)import_pipeline_ask(&query, "GET", SLICE_LITERAL("a"));
    (void)import_pipeline_ask(&query, "GET", SLICE_LITERAL("b"));
    CU_ASSERT_EQUAL(import_target_query(target, &query), CTL_OK);
    EXPECT_TEXT(import_lab_log(CLUSTER), "GET a;GET b;GET a;GET a;GET b;");
    import_pipeline_clear(&query);
    import_lab_end();
}

UNIT_TEST(import_batches, only_a_well_formed_redirect_is_followed)
{
    static const struct row {
        const char *error;
        int port;
    } rows[] = {{"MOVED 1 :65535", 65535},
                {"MOVED 1 :65536", 1},
                {"MOVED 1 :x", 1},
                {"MOVED 1 host", 1},
                {"ASK 1 :2", 1}};
    EACH_ROW(row, rows)
    {
        struct import_target cluster = {.node = &(struct ctl_target){.host = "given", .port = 1}};
        import_target_choose_node(&cluster, row->error);
        CU_ASSERT_EQUAL(import_target_node(&cluster)->port, row->port);
        CU_ASSERT_STRING_EQUAL(import_target_node(&cluster)->host, "given");
    }
}

UNIT_TEST(import_batches, only_batches_that_ran_once_are_counted_in_the_marker)
{
    static const struct import_rule rules[] = {ON(CLUSTER, "EXEC", "CLOSE", .skip = 1, .times = 1),
                                               FIRST("GET MARKER", "2")};
    import_lab_begin();
    IMPORT_LAB_ADD(rules);
    for (int i = 0; i < 3; i++) {
        target->is_once = i > 0;
        CU_ASSERT_EQUAL(import_target_flush(target), CTL_OK);
        import_lab_put(import_target_add(target, 0, NULL), "<INCR k>");
        CU_ASSERT_EQUAL(import_target_flush(target), CTL_OK);
    }
    EXPECT_TEXT(import_lab_log(CLUSTER), "...EXEC;WATCH MARKER;GET MARKER;");
    import_lab_end();
}

UNIT_TEST(import_batches, a_refused_marker_ends_the_import)
{
    import_lab_begin();
    IMPORT_LAB_ON(CLUSTER, "SELECT 0", "-ERR no", .skip = 1, .times = 1);
    target->is_once = true;
    import_lab_put(import_target_add(target, 1, NULL), "<INCR k>");
    unit_capture_begin();
    CU_ASSERT_EQUAL(import_target_flush(target), CTL_NO);
    EXPECT_TEXT(unit_capture_end().errors, "quorumctl: ...: ERR no\n");
    import_lab_end();
}

static int no_descriptor(void *context)
{
    (void)context;
    return -1;
}

static void count_call(void *context)
{
    ++*(int *)context;
}

/* An RDB file with so many keys. The caller frees it. */
static struct buf make_dump(int keys)
{
    struct buf file = {0};
    import_lab_put(&file, "REDIS0004");
    for (int i = 0; i < keys; i++) {
        import_lab_put(&file, KEY("k"));
    }
    import_lab_put(&file, "\xff");
    return file;
}

UNIT_TEST(import_batches, the_source_is_served_during_a_long_check_a_retry_and_a_batch)
{
    int calls = 0;
    const struct import_other source = {no_descriptor, count_call, &calls};
    struct buf file = make_dump(1024);
    import_lab_begin();
    IMPORT_LAB_ON(CLUSTER, "FLUSHALL", "CLOSE", .times = 1);
    CU_ASSERT_EQUAL(import_target_open(target), CTL_OK);
    target->other = &source;
    CU_ASSERT_EQUAL(import_check(target, &(struct import_content){.dump = buf_slice(&file)}, 1),
                    CTL_OK);
    CU_ASSERT_EQUAL(calls, 3);
    import_lab_put(import_target_add(target, 0, NULL), "<DEL k>");
    CU_ASSERT(import_target_flush(target) == CTL_OK && calls > 3);
    import_lab_end();
    buf_deinit(&file);
}

UNIT_TEST(import_batches, a_check_of_a_cluster_that_stays_down_fails)
{
    import_lab_begin();
    target->node = &import_lab.down;
    unit_capture_begin();
    CU_ASSERT_EQUAL(import_check(target, NULL, 0), CTL_NO);
    EXPECT_TEXT(unit_capture_end().errors,
                "...Connection refused; start the node...\nThe input could not be checked...");
    import_lab_end();
}

UNIT_TEST(import_batches, a_large_file_is_sent_in_batches_with_progress_until_one_fails)
{
    static const struct import_rule rules[] = {ON(CLUSTER, "RESTORE a...", .takes_ms = 10000),
                                               ON(CLUSTER, "RESTORE b...", "-OOM full")};
    import_lab_begin();
    IMPORT_LAB_ADD(rules);
    CU_ASSERT_EQUAL(import_target_open(target), CTL_OK);
    import_report_begin(&import_lab.report, 0);
#define LARGE(key) "~\1" key "\x80~\x10~~{1048576}"
    struct slice file = import_lab_bytes(DUMP(LARGE("a") LARGE("b") KEY("c") MODULE_KEY));
    unit_capture_begin();
    CU_ASSERT_EQUAL(import_load(target, file, NULL, 0, file.size), CTL_NO);
    EXPECT_TEXT(unit_capture_end().errors, "import: data: 1.0 MiB of 2.0 MiB...OOM full\n");
    EXPECT_TEXT(import_lab_log(CLUSTER),
                "...ABSTTL;SELECT 0;RESTORE b 0 {1048592} REPLACE ABSTTL;");
    CU_ASSERT_EQUAL(import_lab.report.keys, 1);
    import_lab_end();
}
