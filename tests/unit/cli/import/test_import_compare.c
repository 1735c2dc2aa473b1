/* test_import_compare.c -- which keys and libraries a cut-over compares. */
#include "cli/import/import_compare.h"

#include "unit/cli/import/import_lab.h"

#define PROBE "INFO;PEXPIRETIME;HPEXPIRETIME;"
#define SCAN(cursor) "SELECT 0;SCAN " cursor " COUNT 250;"
#define ONE_KEY "db0:keys=1|"
#define SAMPLED(count) "Compared " count " random keys: 0 differ.\n"
#define ALL(count, different) "Compared all " count " keys: " different " differ.\n"
#define NUMBERS_DIFFER "The source and the cluster have different numbers of keys, so every..."
#define NO(side, command) ON(side, command, "-NOPERM no")
#define LIB(name, code) "[library_name " name " library_code " code "]"
#define LIBRARIES(side, list) ON(side, "FUNCTION LIST...", list)

struct row {
    const char *info; /* of the source */
    struct import_rule rules[5];
    const char *errors;     /* NULL: one complaint about NOPERM */
    const char *source_log; /* NULL: not checked */
    const char *cluster_log;
    bool is_equal;
    bool verifies_all;
    void (*prepare)(void);
};

#define EQUAL(...) .is_equal = true, .errors = __VA_ARGS__
#define UNEQUAL(...) .errors = __VA_ARGS__

static void check(const struct row *row)
{
    static const struct import_rule one_key[] = {ON(SOURCE, "0> SCAN 0...", "[0 [k]]"),
                                                 ON(CLUSTER, "0> DBSIZE", ":1")};
    struct import_live *live = &import_lab.live;
    import_lab_begin();
    IMPORT_LAB_ADD(row->rules);
    IMPORT_LAB_ADD(one_key);
    import_lab_set_source("", row->info);
    import_lab.feed.source.needs_full_sync = true; /* so that it opens no link */
    live->verifies_all = row->verifies_all;
    if (row->prepare != NULL) {
        unit_capture_begin();
        row->prepare();
        (void)unit_capture_end();
    }
    unit_capture_begin();
    bool is_equal = import_compare(live);
    const char *errors = unit_capture_end().errors;
    CU_ASSERT_EQUAL(is_equal, row->is_equal);
    EXPECT_TEXT(errors, row->errors == NULL ? "quorumctl: ...NOPERM no..." : row->errors);
    CU_ASSERT(row->errors != NULL || !unit_text_matches(errors, "...\n...\n"));
    EXPECT_TEXT(import_lab_log(SOURCE), row->source_log == NULL ? "..." : row->source_log);
    EXPECT_TEXT(import_lab_log(CLUSTER), row->cluster_log == NULL ? "..." : row->cluster_log);
    import_lab_end();
}

static void set_marker(void)
{
    import_lab.live.target.has_marker = true;
    strcpy(import_lab.live.target.marker, "quorumctl:import:1");
}

static void name_marker(void)
{
    strcpy(import_lab.live.target.marker, "quorumctl:import:1");
}

static void lose_replies(void)
{
    import_lab.report.unchecked = 1;
}

static void lose_key(void)
{
    import_report_lose(&import_lab.report, 0, SLICE_LITERAL("k"), "refused");
}

static void allow_eviction(void)
{
    import_lab.live.eviction.nodes[0] =
        (struct import_node_eviction){.is_enabled = true, .keys = 1};
}

static void want_database_0(void)
{
    import_lab.live.target.has_only = true;
}

static void take_library(void)
{
    import_lab.report.libraries = 1;
}

static const struct row extents[] = {
    {ONE_KEY, EQUAL(SAMPLED("1"),
                    PROBE SCAN("0") "SELECT 0;TYPE k;SELECT 0;PEXPIRETIME k;"
                                    "SELECT 0;STRLEN k;SELECT 0;GETRANGE k 0 65535;",
                    "...SELECT 15;DBSIZE;SELECT 0;TYPE k;...65535;")},
    {ONE_KEY, {ON(CLUSTER, "0> DBSIZE", ":2")}, EQUAL(SAMPLED("1")), .prepare = set_marker},
    {ONE_KEY "db1:keys=1|", EQUAL(SAMPLED("1")), .prepare = want_database_0},
    {ONE_KEY "db15:keys=1|", EQUAL(NUMBERS_DIFFER ALL("1", "0"))},
    {ONE_KEY, EQUAL("Some replies from the cluster were lost, so..." ALL("1", "0")),
     .prepare = lose_replies},
    {"db0:keys=2|", {ON(CLUSTER, "TYPE k", "+none")}, EQUAL(SAMPLED("1")), .prepare = lose_key},
    {ONE_KEY,
     {ON(CLUSTER, "INFO", "$evicted_keys:1|")},
     EQUAL(SAMPLED("1")),
     .prepare = allow_eviction},
    {ONE_KEY,
     {ON(CLUSTER, "INFO", "$evicted_keys:2|")},
     EQUAL("The cluster may have evicted keys..." ALL("1", "0")),
     .prepare = allow_eviction},
    {ONE_KEY, EQUAL("The cluster may have evicted keys..." ALL("1", "0")),
     .prepare = allow_eviction},
    {ONE_KEY, {ON(SOURCE, "SCAN 0...", "[5 [k l]]")}, EQUAL(SAMPLED("1"), "...65535;")},
    {ONE_KEY,
     {ON(SOURCE, "SCAN 0...", "[5 [k l]]"), ON(SOURCE, "SCAN 5...", "[0 [m]]")},
     EQUAL(ALL("3", "0")),
     .verifies_all = true},
    {"db0:keys=2|db1:keys=1999|",
     {ON(CLUSTER, "0> DBSIZE", ":2"), ON(CLUSTER, "1> DBSIZE", ":1999"),
      ON(SOURCE, "0> SCAN 0...", "[0 [k l]]")},
     EQUAL(SAMPLED("1"))},
    {"db0:keys=1|db1:keys=999|",
     {ON(CLUSTER, "1> DBSIZE", ":999"), ON(SOURCE, "0> SCAN 0...", "[0 [k l]]")},
     EQUAL(SAMPLED("1"))},
    {ONE_KEY,
     {ON(SOURCE, "PEXPIRETIME", "-ERR unknown command"), ON(SOURCE, "PTTL k", ":-1")},
     EQUAL(SAMPLED("1"), "...;PTTL k;...")},
    {ONE_KEY,
     {ON(SOURCE, "PEXPIRETIME", ":1"), ON(SOURCE, "HPEXPIRETIME", ":1"),
      ON(SOURCE, "PTTL k", ":-1")},
     EQUAL(SAMPLED("1"), "...;PTTL k;...")},
    {ONE_KEY,
     {ON(BOTH, "TYPE k", "+hash"), ON(SOURCE, "HSCAN...", "[0 []]")},
     EQUAL(SAMPLED("1"), "...COUNT 10;")},
    {ONE_KEY,
     {ON(BOTH, "TYPE k", "+hash"), ON(SOURCE, "HSCAN...", "[0 []]"),
      ON(SOURCE, "HPEXPIRETIME", "-ERR wrong number of arguments")},
     EQUAL(SAMPLED("1"), "...;PING;")},
};

UNIT_TEST(import_compare, a_sample_is_enough_only_if_nothing_suggests_a_loss)
{
    EACH_ROW(row, extents)
    {
        check(row);
    }
}

#define FULL .verifies_all = true
#define EXTRA(key, database)                                                                       \
    "not taken: \"" key "\" of database " database ": it exists only in the cluster\n"

static const struct row findings[] = {
    {ONE_KEY,
     {ON(CLUSTER, "0> SCAN 0...", "[5 [quorumctl:import:1 k]]"),
      ON(CLUSTER, "0> SCAN 5...", "[0 [k x]]"), ON(SOURCE, "EXISTS x", ":0"),
      ON(SOURCE, "TYPE x", "+none")},
     UNEQUAL(
         EXTRA("x", "0") ALL("1", "1"),
         "...;EXISTS k;EXISTS x;SELECT 0;TYPE x;SELECT 0;EXISTS x;FUNCTION LIST WITHCODE;FT._LIST;",
         "...SELECT 15;SCAN 0 COUNT 250;"),
     FULL,
     .prepare = set_marker},
    {"",
     {ON(CLUSTER, "0> SCAN...", "[0 [quorumctl:import:1 x]]"),
      ON(CLUSTER, "15> SCAN...", "[0 [quorumctl:import:1]]")},
     UNEQUAL(EXTRA("x", "0") EXTRA("quorumctl:import:1", "15") ALL("0", "2"),
             PROBE "FUNCTION LIST WITHCODE;FT._LIST;"),
     FULL,
     .prepare = set_marker},
    {"",
     {ON(CLUSTER, "0> SCAN...", "[0 [quorumctl:import:1]]")},
     UNEQUAL("..." ALL("0", "1")),
     FULL,
     .prepare = name_marker},
    {"",
     {ON(CLUSTER, "1> SCAN...", "[0 [k]]")},
     UNEQUAL(EXTRA("k", "1") ALL("0", "1")),
     FULL,
     .prepare = lose_key},
    {"",
     {LIBRARIES(SOURCE, "[" LIB("a", "1") " " LIB("b", "2") " [library_name c] []]"),
      LIBRARIES(CLUSTER, "[[] " LIB("b", "3") " " LIB("a", "1") "]")},
     UNEQUAL("not taken: \"b\" of database 0: the function library is missing or differs in the "
             "cluster\n"
             "not taken: \"c\"...\n" ALL("0", "2")),
     FULL},
    {"", {NO(SOURCE, "FUNCTION...")}, EQUAL(ALL("0", "0")), FULL},
    {"", EQUAL(ALL("0", "0")), FULL, .prepare = take_library},
    {"",
     {NO(SOURCE, "FUNCTION...")},
     EQUAL("Function libraries were not compared: NOPERM no\n" ALL("0", "0")),
     FULL,
     .prepare = take_library},
};

UNIT_TEST(import_compare, a_full_comparison_finds_extra_keys_and_changed_libraries)
{
    EACH_ROW(row, findings)
    {
        check(row);
    }
}

static void fail_source(void)
{
    import_lab.feed.source.has_failed = true;
}

static void age_expiry_pause(void)
{
    import_lab.live.target.is_paused = true;
}

static const struct row failures[] = {
    {ONE_KEY, {NO(SOURCE, "INFO")}, UNEQUAL(NULL, "INFO;", "")},
    {ONE_KEY,
     {ON(SOURCE, "PEXPIRETIME", "CLOSE", .takes_ms = 60000)},
     UNEQUAL("quorumctl: the source...", NULL, "")},
    {ONE_KEY, {NO(CLUSTER, "DBSIZE")}, UNEQUAL(NULL, PROBE)},
    {ONE_KEY "db1:keys=1|", {NO(SOURCE, "SCAN...")}, UNEQUAL(NULL, PROBE SCAN("0"), ""), FULL},
    {ONE_KEY,
     {ON(SOURCE, "SCAN 0...", "[5 [k]]"), NO(SOURCE, "TYPE k")},
     UNEQUAL(NULL, "...TYPE k;"),
     FULL},
    {"", {NO(CLUSTER, "SCAN...")}, UNEQUAL(NULL, PROBE, SCAN("0")), FULL},
    {ONE_KEY,
     {ON(CLUSTER, "SCAN 0...", "[5 [x]]"), NO(SOURCE, "EXISTS x")},
     UNEQUAL(NULL, "...EXISTS x;", "..." SCAN("0")),
     FULL},
    {ONE_KEY,
     {ON(CLUSTER, "0> SCAN 0...", "[0 [x]]"), ON(SOURCE, "EXISTS x", ":0"), NO(SOURCE, "TYPE x")},
     FULL},
    {"", {LIBRARIES(SOURCE, "[" LIB("a", "1") "]"), NO(CLUSTER, "FUNCTION...")}, FULL},
    {"",
     {ON(SOURCE, "FUNCTION...", "CLOSE", .takes_ms = 60000)},
     UNEQUAL("quorumctl: the source..."),
     FULL,
     .prepare = take_library},
    {ONE_KEY,
     {ON(SOURCE, "SCAN...", "CLOSE", .takes_ms = 60000)},
     UNEQUAL("quorumctl: the source..."),
     FULL},
    {"",
     {ON(CLUSTER, "SCAN...", "-ERR no")},
     UNEQUAL("quorumctl: SCAN failed on the cluster: ERR no\n"),
     FULL},
    {ONE_KEY,
     {ON(SOURCE, "SCAN...", "[:0 []]")},
     UNEQUAL("quorumctl: SCAN failed on the source: unexpected reply\n"),
     FULL},
    {ONE_KEY, UNEQUAL("", PROBE, ""), FULL, .prepare = fail_source},
    {ONE_KEY, {NO(CLUSTER, "QUORUM...")}, UNEQUAL(NULL, PROBE), .prepare = age_expiry_pause},
};

UNIT_TEST(import_compare, a_comparison_that_cannot_finish_fails_at_once)
{
    EACH_ROW(row, failures)
    {
        check(row);
    }
}

UNIT_TEST(import_compare, only_a_sample_gives_up_after_a_hundred_empty_pages)
{
#define EMPTY_PAGES(count)                                                                         \
    ON(SOURCE, "SCAN...", "[5 []]", .times = (count)), ON(SOURCE, "SCAN...", "[0 [k]]")
    static const struct row rows[] = {
        {ONE_KEY, {EMPTY_PAGES(99)}, EQUAL(SAMPLED("1"))},
        {ONE_KEY, {EMPTY_PAGES(100)}, EQUAL(SAMPLED("0"))},
        {ONE_KEY, {EMPTY_PAGES(100)}, EQUAL(ALL("1", "0")), FULL},
    };
    EACH_ROW(row, rows)
    {
        check(row);
    }
}
