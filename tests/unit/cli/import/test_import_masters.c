/* test_import_masters.c -- a Redis Cluster as the source: its map, and one master's stream. */
#include "unit/cli/import/import_lab.h"

#define NODE(id, flags, slots)                                                                     \
    id " 127.0.0.1:700" id "@1700" id " " flags " - 0 0 1 connected" slots "\n"
#define OWN(slots) NODE("1", "myself,master", slots)
#define OTHER(slots) NODE("2", "master", slots)
#define STABLE "$" OWN(" 8192-16383") NODE("3", "slave", "") OTHER(" 0-8190 8191")
#define IS_CLUSTER ON(SOURCE, "INFO cluster", "$cluster_enabled:1|")

static struct import_control *const control = &import_lab.feed.control;

UNIT_TEST(import_masters, the_masters_are_found_in_the_order_of_their_slots)
{
    static const struct import_rule rules[] = {IS_CLUSTER, ON(SOURCE, "CLUSTER NODES", STABLE)};
    struct import_masters masters;
    import_lab_begin();
    IMPORT_LAB_ADD(rules);
    import_lab.feed.source.node.password = "secret";
    control->is_quorum = true;
    CU_ASSERT(import_masters_find(control, &masters) && masters.count == 0);
    control->is_quorum = false;
    CU_ASSERT_FATAL(import_masters_find(control, &masters) && masters.count == 2);
    CU_ASSERT(masters.all[0].node.port == 7002 && masters.all[1].node.port == 7001);
    CU_ASSERT_STRING_EQUAL(masters.all[0].node.password, "secret");
    CU_ASSERT_EQUAL(slot_set_count(&masters.all[0].slots), 8192);
    import_masters_free(&masters);
    import_lab_end();
}

UNIT_TEST(import_masters, an_incomplete_or_changed_map_is_refused)
{
    static const struct row {
        const char *at_first;
        const char *later; /* NULL: the first one is refused */
        const char *errors;
    } rows[] = {
        {"-NOPERM no", NULL, "...+cluster|nodes...--single-node\n"},
        {"$1 nonsense\n", NULL, "...CLUSTER NODES..."},
        {"$" OWN(" 1-16383"), NULL, "...slots have no master..."},
        {"$" OWN(" 0-16383 [5->-2]"), NULL, "...let the resharding end..."},
        {STABLE, STABLE, ""},
        {STABLE, "$" OWN(" 8192-16383 [5-<-2]") OTHER(" 0-8191"), "...resharding..."},
        {STABLE, "$" OWN(" 8191-16383") OTHER(" 0-8190"), "...resharding..."},
        {STABLE, "$" OWN(" 0-16383"), "...resharding..."},
        {STABLE, "$" OWN(" 8192-16383") NODE("3", "master", " 0-8191"), "...failover..."},
        {STABLE, "$" NODE("1", "master", " 8192-16383") OTHER(" 0-8191"), "...failover..."},
    };
    EACH_ROW(row, rows)
    {
        const struct import_rule rules[] = {IS_CLUSTER,
                                            ON(SOURCE, "CLUSTER NODES", row->at_first, .times = 1),
                                            ON(SOURCE, "CLUSTER NODES", row->later)};
        struct import_masters masters;
        import_lab_begin();
        IMPORT_LAB_ADD(rules);
        unit_capture_begin();
        bool is_good = import_masters_find(control, &masters) &&
                       import_masters_check(&masters, 1, control, true);
        EXPECT_TEXT(unit_capture_end().errors, row->errors);
        CU_ASSERT_EQUAL(is_good, row->errors[0] == '\0');
        import_masters_free(&masters);
        import_lab_end();
    }
}

/* The master has the slots of the keys a and d, but not that of b, and not slot 0. */
UNIT_TEST(import_masters, a_stream_changes_only_the_keys_of_its_own_slots)
{
    static const struct row {
        const char *changes;
        const char *log;
        const char *errors;
    } rows[] = {
        {"<SET a 1><FLUSHDB><SET d 1>",
         BATCH("SELECT 0;SET a 1;") "SELECT 0;SCAN 0 COUNT 1000;" BATCH("SELECT 0;DEL a;")
             BATCH("SELECT 0;SET d 1;"),
         ""},
        {"<FLUSHALL>", "..." BATCH("SELECT 0;DEL a;") "...SELECT 15;SCAN 0 COUNT 1000;", ""},
        {"<FUNCTION FLUSH><SCRIPT FLUSH>", "", "note: function libraries are taken only...\n"},
        {"<RESTORE-ASKING b 0 x><SET a 1>", "", "...let the resharding end..."},
    };
    EACH_ROW(row, rows)
    {
        struct import_feed *feed = &import_lab.feed;
        struct slot_set slots = {{0}};
        slot_set_add_range(&slots, (struct slot_range){8192, HASH_SLOTS - 1});
        import_lab_begin();
        IMPORT_LAB_ON(CLUSTER, "0> SCAN 0...", "[0 [a b]]");
        import_lab.live.target.is_once = true;
        import_lab.live.target.bulk_max = 99;
        import_report_begin(&import_lab.report, 0);
        import_stream_begin(&feed->stream, 0);
        feed->stream.slots = &slots;
        feed->source.tried_ms = import_now_ms(); /* so that it opens no link */
        CU_ASSERT(import_spool_put(&feed->source.changes, import_lab_bytes(row->changes)));
        unit_capture_begin();
        import_live_take_changes(&import_lab.live, 0);
        EXPECT_TEXT(unit_capture_end().errors, row->errors);
        EXPECT_TEXT(import_lab_log(CLUSTER), row->log);
        CU_ASSERT_EQUAL(feed->source.has_failed, unit_begins(row->changes, "<RESTORE"));
        import_lab_end();
    }
}
