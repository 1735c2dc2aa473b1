/* test_import_compare_keys.c -- how one key is read from both sides, and what is a difference. */
#include "cli/import/import_compare_internal.h"

#include <stdio.h>

#include "unit/cli/import/import_lab.h"

#define IS(type) ON(BOTH, "TYPE k", "+" type)
#define HEAD "TYPE k;PEXPIRETIME k;"
#define VALUE "its value differs in the cluster"
#define TIME "its time to live differs in the cluster"
#define EXTRA "it exists only in the cluster"
#define FIELD_TIME "a field's time to live differs in the cluster"
#define GROUPS "its consumer groups differ in the cluster"
/* The replies of the source and of the cluster. */
#define SIDES(command, there, here) ON(SOURCE, command, there), ON(CLUSTER, command, here)

struct row {
    struct import_rule rules[6];
    const char *why;        /* NULL: no difference */
    const char *source_log; /* without SELECT; NULL: not checked */
    const char *cluster_log;
    bool is_sample;
    bool is_old; /* the source lacks PEXPIRETIME, and its full sync began 500 ms ago */
    bool has_field_times;
    bool has_lost_keys;
    bool fails;
};

#define DIFFERS(...) .why = __VA_ARGS__
#define SAME(...) .source_log = __VA_ARGS__

static void check_log(enum import_side side, const char *pattern)
{
    static const char selection[] = "SELECT 0;";
    struct buf kept = {0};
    for (const char *at = import_lab_log(side); *at != '\0';) {
        size_t size = strcspn(at, ";") + 1;
        buf_append(&kept, at, unit_begins(at, selection) ? 0 : size);
        at += size;
    }
    EXPECT_TEXT(unit_text_take(&kept), pattern == NULL ? "..." : pattern);
}

static void check(const struct row *row)
{
    char expected[128] = "";
    redisReply key = {.type = REDIS_REPLY_STRING, .str = (char[]){"k"}, .len = 1};
    struct comparison comparison = {.live = &import_lab.live,
                                    .feed = &import_lab.feed,
                                    .is_full = !row->is_sample,
                                    .has_expiry_times = !row->is_old,
                                    .has_field_times = row->has_field_times};
    import_lab_begin();
    IMPORT_LAB_ADD(row->rules);
    import_lab.feed.source.needs_full_sync = true; /* so that it opens no link */
    import_lab.live.synced_ms = import_now_ms() - 500;
    if (row->has_lost_keys) {
        unit_capture_begin();
        import_report_lose(&import_lab.report, 0, SLICE_LITERAL("other"), "refused");
        (void)unit_capture_end();
        comparison.named_bytes = buf_size(&import_lab.report.names);
    }
    unit_capture_begin();
    bool is_done = comparison_compare_keys(&comparison, (redisReply *[]){&key}, 1);
    if (row->why != NULL) {
        (void)snprintf(expected, sizeof(expected), "not taken: \"k\" of database 0: %s\n",
                       row->why);
    }
    EXPECT_TEXT(unit_capture_end().errors, row->fails ? "quorumctl: ...NOPERM no..." : expected);
    CU_ASSERT_EQUAL(is_done, !row->fails);
    CU_ASSERT_EQUAL(comparison.different, row->why != NULL);
    check_log(SOURCE, row->source_log);
    check_log(CLUSTER, row->cluster_log);
    import_lab_end();
}

#define LIST(size) IS("list"), ON(BOTH, "LLEN k", size)
#define FIVE "[1-0 []] [2-0 []] [3-0 []] [4-0 []] [5-0 []]"
#define STREAM IS("stream"), ON(BOTH, "XINFO STREAM k", "[last-generated-id 9-0]")
#define SERIES_INFO(source)                                                                        \
    "[totalSamples :2 lastTimestamp :2 retentionTime :0 labels [] sourceKey " source "]"
#define SERIES IS("TSDB-TYPE"), ON(BOTH, "TS.INFO k", SERIES_INFO("nil"))

static const struct row pages[] = {
    {{ON(BOTH, "STRLEN k", ":65536")},
     SAME(HEAD "STRLEN k;GETRANGE k 0 65535;"),
     .has_field_times = true},
    {{ON(BOTH, "STRLEN k", ":1048577")}, SAME("...;GETRANGE k 1048576 1114111;")},
    {{ON(BOTH, "STRLEN k", ":1048577")}, SAME("...;GETRANGE k 983040 1048575;"), .is_sample = true},
    {{LIST(":10")}, SAME(HEAD "LLEN k;LRANGE k 0 9;", HEAD "LLEN k;LRANGE k 0 9;")},
    {{LIST(":9999")},
     SAME(HEAD "LLEN k;LRANGE k 0 9;LRANGE k 10 49;LRANGE k 50 209;LRANGE k 210 849;"
               "LRANGE k 850 1849;"),
     .is_sample = true},
    {{LIST(":11"), ON(BOTH, "LRANGE k 0 9", "[[{65535}] {65536}]")}, SAME("...;LRANGE k 10 14;")},
    {{LIST(":11"), ON(BOTH, "LRANGE k 0 9", "[{330000}]")}, SAME("...;LRANGE k 10 11;")},
    {{IS("zset"), SIDES("ZRANGE...", "[a 0.10000000000000001 b 2]", "[a 0.1 b 2]")},
     SAME(HEAD "ZCARD k;ZRANGE k 0 9 WITHSCORES;")},
    {{IS("set"), ON(SOURCE, "SSCAN k 0...", "[7 []]"), ON(SOURCE, "SSCAN k 7...", "[0 [a b]]"),
      ON(CLUSTER, "SMISMEMBER...", "[:1 :1]")},
     SAME(HEAD "SCARD k;SSCAN k 0 COUNT 10;SSCAN k 7 COUNT 40;",
          HEAD "SCARD k;PING;SMISMEMBER k a b;")},
    {{IS("hash"), ON(SOURCE, "HSCAN...", "[0 [a 1 b 2]]"), ON(CLUSTER, "HMGET...", "[1 2]")},
     SAME(HEAD "HLEN k;HSCAN k 0 COUNT 10;", HEAD "HLEN k;HMGET k a b;")},
    {{IS("hash"), ON(SOURCE, "HSCAN...", "[0 [a 1 b 2]]"), ON(CLUSTER, "HMGET...", "[1 2]"),
      SIDES("HPEXPIRETIME...", "[:5 :-2]", "[:5 :6]")},
     SAME("...COUNT 10;HPEXPIRETIME k FIELDS 2 a b;",
          "...HMGET k a b;HPEXPIRETIME k FIELDS 2 a b;"),
     .has_field_times = true},
    {{STREAM, ON(BOTH, "XRANGE k -...", "[" FIVE " " FIVE "]"),
      ON(BOTH, "XRANGE...", "[" FIVE "]")},
     SAME(HEAD
          "XLEN k;XRANGE k - + COUNT 10;XRANGE k 5-0 + COUNT 40;XINFO STREAM k;XINFO GROUPS k;")},
    {{STREAM, ON(BOTH, "XRANGE k -...", "[" FIVE " a b c d []]")},
     SAME(HEAD "XLEN k;XRANGE k - + COUNT 10;"),
     .is_sample = true},
    {{IS("ReJSON-RL"), SIDES("JSON.GET k", "$[1e+16]", "$[1e16]")},
     SAME(HEAD "EXISTS k;JSON.GET k;", HEAD "MEMORY USAGE k;JSON.GET k;")},
    {{IS("ReJSON-RL"), ON(CLUSTER, "MEMORY...", ":1048577")},
     SAME(HEAD "EXISTS k;"),
     .is_sample = true},
    {{IS("TDIS-TYPE"), SIDES("TDIGEST.INFO k", "[Compression :9 Observations :2 Capacity :1]",
                             "[Compression :9 Observations :2 Capacity :2]")},
     SAME(HEAD "TDIGEST.INFO k;")},
    {{SERIES, SIDES("TS.RANGE...", "[[:1 5E-1] [:2 NaN]]", "[[:1 0.5] [:2 nan]]")},
     SAME(HEAD "TS.INFO k;TS.RANGE k - + COUNT 1000;")},
    {{IS("module")}, SAME("TYPE k;"), .has_lost_keys = true},
};

UNIT_TEST(import_compare_keys, equal_values_are_read_in_bounded_pages)
{
    EACH_ROW(row, pages)
    {
        check(row);
    }
}

#define LISTS(there, here)                                                                         \
    {                                                                                              \
        IS("list"), SIDES("LRANGE...", there, here)                                                \
    }
#define ZSETS(there, here)                                                                         \
    {                                                                                              \
        IS("zset"), SIDES("ZRANGE...", there, here)                                                \
    }
#define SETS(page, found)                                                                          \
    {                                                                                              \
        IS("set"), ON(SOURCE, "SSCAN...", page), ON(CLUSTER, "SMIS...", found)                     \
    }
#define HASH(found)                                                                                \
    IS("hash"), ON(SOURCE, "HSCAN...", "[0 [a 1 b 2]]"), ON(CLUSTER, "HMGET...", found)
#define TIMES(there, here)                                                                         \
    {HASH("[1 2]"), SIDES("HPEXPIRETIME...", there, here)}, .has_field_times = true
#define GROUP(name, id, pending) "[name " name " last-delivered-id " id " pending :" pending "]"
#define GROUP_G GROUP("g", "1-0", "0")
#define STREAMS(there, here)                                                                       \
    {                                                                                              \
        STREAM, SIDES("XINFO GROUPS k", there, here)                                               \
    }

static const struct row differences[] = {
    {{ON(CLUSTER, "TYPE k", "+none")},
     DIFFERS("it is missing in the cluster", "TYPE k;EXISTS k;", "TYPE k;PEXPIRETIME k;")},
    {{ON(CLUSTER, "TYPE k", "+list")}, DIFFERS("its type differs in the cluster")},
    {{IS("ReJSON-RL"), SIDES("JSON.GET k", "$[1]", "$[1.0]")}, DIFFERS(VALUE)},
    {{IS("CMSk-TYPE"),
      SIDES("CMS.INFO k", "[width :9 depth :2 count :1]", "[width :9 depth :2 count :0]")},
     DIFFERS("its parameters or its count differ in the cluster")},
    {{ON(SOURCE, "TS.INFO k", SERIES_INFO("raw")), SERIES},
     DIFFERS("its parameters or its count differ in the cluster")},
    {{SERIES, SIDES("TS.RANGE...", "[[:1 1]]", "[[:1 2]]")},
     DIFFERS("its samples differ in the cluster")},
    {{SERIES, SIDES("TS.RANGE...", "[[:1 1]]", "[[:2 1]]")},
     DIFFERS("its samples differ in the cluster")},
    {{IS("module")}, DIFFERS("its type is not supported")},
    {{ON(SOURCE, "TYPE k", "+none")}, DIFFERS(EXTRA)},
    {{ON(CLUSTER, "STRLEN k", ":2")}, DIFFERS("its size differs in the cluster")},
    {{ON(CLUSTER, "GETRANGE...", "w")}, DIFFERS(VALUE)},
    {{ON(BOTH, "GETRANGE...", "-WRONGTYPE no")}, DIFFERS(VALUE)},
    {LISTS("[a b]", "[x b]"), DIFFERS(VALUE)},
    {LISTS("[a]", "[a b]"), DIFFERS(VALUE)},
    {LISTS("[nil]", "[[]]"), DIFFERS(VALUE)},
    {ZSETS("[a 1 b 2]", "[a 3 b 2]"), DIFFERS(VALUE)},
    {ZSETS("[a 1 b 2]", "[a 1 c 2]"), DIFFERS(VALUE)},
    {ZSETS("[a 1]", "[a 1 b 2]"), DIFFERS(VALUE)},
    {ZSETS("[a nil]", "[a 1]"), DIFFERS(VALUE)},
    {ZSETS("[a 1]", "[a nil]"), DIFFERS(VALUE)},
    {ZSETS("[]", "-ERR no"), DIFFERS(VALUE)},
    {SETS("[0 [a b]]", "[:0 :1]"), DIFFERS(VALUE)},
    {SETS("[0 [a b]]", "[:1]"), DIFFERS(VALUE)},
    {SETS("-WRONGTYPE no", "[]"), DIFFERS(VALUE)},
    {SETS("[nil []]", "[]"), DIFFERS(VALUE)},
    {{HASH("[nil 2]")}, DIFFERS(VALUE)},
    {TIMES("[:5 :6]", "[:4 :6]"), DIFFERS(FIELD_TIME)},
    {TIMES("[:5]", "[:5 :6]"), DIFFERS(FIELD_TIME)},
    {TIMES("[]", "-ERR no"), DIFFERS(FIELD_TIME)},
    {{ON(CLUSTER, "XINFO STREAM k", "[last-generated-id 8-0]"), STREAM},
     DIFFERS("its last stream ID differs in the cluster")},
    {{ON(CLUSTER, "XINFO STREAM k", "[]"), STREAM},
     DIFFERS("its last stream ID differs in the cluster")},
    {{ON(SOURCE, "XINFO STREAM k", "[]"), STREAM},
     DIFFERS("its last stream ID differs in the cluster")},
    {STREAMS("[" GROUP_G "]", "[" GROUP_G "]"), SAME(NULL)},
    {STREAMS("[" GROUP_G " " GROUP_G "]", "[" GROUP("h", "1-0", "0") " " GROUP_G "]"),
     DIFFERS(GROUPS)},
    {STREAMS("[" GROUP_G "]", "[" GROUP("g", "2-0", "0") "]"), DIFFERS(GROUPS)},
    {STREAMS("[" GROUP_G "]", "[" GROUP("g", "1-0", "1") "]"), DIFFERS(GROUPS)},
    {STREAMS("[]", "[" GROUP_G "]"), DIFFERS(GROUPS)},
    {STREAMS("[]", "-ERR no"), DIFFERS(GROUPS)},
    {{ON(SOURCE, "TYPE k", "-NOPERM no")}, SAME("TYPE k;", ""), .fails = true},
    {{ON(CLUSTER, "STRLEN k", "-NOPERM no")}, SAME(HEAD "STRLEN k;"), .fails = true},
};

UNIT_TEST(import_compare_keys, every_kind_of_difference_is_named)
{
    EACH_ROW(row, differences)
    {
        check(row);
    }
}

/* The clock shows 1000000000000. */
#define OLD(left, time)                                                                            \
    {ON(SOURCE, "PTTL k", left), ON(CLUSTER, "PEXPIRETIME k", time)}, .is_old = true
#define GONE(time)                                                                                 \
    {                                                                                              \
        ON(SOURCE, "TYPE k", "+none"), ON(SOURCE, "EXISTS k", ":0"),                               \
            ON(CLUSTER, "PEXPIRETIME k", time)                                                     \
    }

static const struct row times[] = {
    {{SIDES("PEXPIRETIME k", ":5", ":6")}, DIFFERS(TIME)},
    {{ON(BOTH, "PEXPIRETIME k", ":5")}, SAME(NULL)},
    {OLD(":-1", ":-1"), SAME("TYPE k;PTTL k;...", HEAD "...")},
    {OLD(":-1", ":1000000000000"), DIFFERS(TIME)},
    {OLD(":5000", ":-1"), DIFFERS(TIME)},
    {OLD(":0", ":1000000000000")},
    {OLD(":5000", ":1000000004000")},
    {OLD(":5000", ":1000000003999"), DIFFERS(TIME)},
    {OLD(":5000", ":1000000006500")},
    {OLD(":5000", ":1000000006501"), DIFFERS(TIME)},
    {GONE(":-2"), SAME(NULL)},
    {GONE(":0"), SAME(NULL)},
    {GONE(":1000000001000"), SAME(NULL)},
    {GONE(":1000000001001"), DIFFERS(EXTRA)},
    {GONE(":-1"), DIFFERS(EXTRA)},
    {GONE("-ERR no"), DIFFERS(EXTRA)},
};

UNIT_TEST(import_compare_keys, times_may_differ_only_by_the_lag_or_because_the_key_is_due)
{
    EACH_ROW(row, times)
    {
        check(row);
    }
}
