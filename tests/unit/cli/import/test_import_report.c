/* test_import_report.c -- what an import prints, and its temporary files. */
#include "cli/import/import_report.h"

#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/import/import_picks.h"
#include "unit/cli/import/import_lab.h"

UNIT_TEST(import_report, twenty_names_are_shown_for_a_reason_and_all_are_counted)
{
    struct import_report report = {.unchecked = 1, .libraries = 2, .scripts = 3};
    char name[16];
    unit_capture_begin();
    for (int i = 1; i <= 21; i++) {
        (void)snprintf(name, sizeof(name), "k%d", i);
        import_report_lose(&report, 0, slice_of_string(name), "why");
    }
    import_report_print(&report);
    struct unit_printed printed = unit_capture_end();
    EXPECT_TEXT(printed.errors,
                "...\"k20\" of database 0: why\nWarning: the cluster's replies to 1 changes...");
    EXPECT_TEXT(printed.out,
                "taken: 0 keys, 2 libraries of functions, 3 scripts\nnot taken: 21\n    21: why\n");
    import_report_clear(&report);
}

UNIT_TEST(import_report, reasons_beyond_the_last_place_are_counted_together)
{
    struct import_report report = {.keys = 0};
    char reason[32];
    unit_capture_begin();
    for (int i = 1; i <= IMPORT_REASONS_MAX + 1; i++) {
        (void)snprintf(reason, sizeof(reason), "reason %d", i);
        import_report_lose(&report, 0, SLICE_LITERAL("k"), reason);
    }
    import_report_print(&report);
    EXPECT_TEXT(unit_capture_end().out, "...    1: reason 31\n    2: other reasons\n");
    import_report_clear(&report);
}

UNIT_TEST(import_report, the_first_mebibyte_of_names_is_remembered)
{
    struct import_report report = {.keys = 0};
    unit_capture_begin();
    import_report_lose(&report, 0, import_lab_bytes("{1048569}"), "why"); /* and 4 bytes */
    import_report_lose(&report, 0, SLICE_LITERAL("k"), "why");
    import_report_lose(&report, 0, SLICE_LITERAL("l"), "why");
    (void)unit_capture_end();
    CU_ASSERT(import_report_has_lost(&report, 0, SLICE_LITERAL("k"), buf_size(&report.names)));
    CU_ASSERT(!import_report_has_lost(&report, 0, SLICE_LITERAL("l"), buf_size(&report.names)));
    import_report_clear(&report);
}

UNIT_TEST(import_report, progress_is_a_line_every_ten_seconds_without_a_terminal)
{
    static const struct row {
        int64_t after_ms;
        uint64_t done, total;
        const char *line;
    } rows[] = {
        {9999, 100, 400, ""},
        {10000, 100, 400, "import: data: 100 bytes of 400 bytes, 25%, 10 bytes/s, 31 s left\n"},
        {10000, 100, 100, "import: data: 100 bytes of 100 bytes, 100%, 10 bytes/s\n"},
        {10000, 100, 0, "import: data: 100 bytes, 10 bytes/s\n"},
        {10000, 0, 400, "import: data: 0 bytes of 400 bytes, 0%, 0 bytes/s\n"},
    };
    fake_clock_start();
    EACH_ROW(row, rows)
    {
        struct import_report report = {.keys = 0};
        import_report_begin(&report, 0);
        fake_clock_advance(row->after_ms);
        unit_capture_begin();
        import_report_progress(&report, "data", row->done, row->total);
        import_report_end_line(&report);
        EXPECT_TEXT(unit_capture_end().errors, row->line);
    }
    fake_clock_stop();
}

UNIT_TEST(import_report, a_message_ends_the_line_of_progress_and_each_note_is_printed_once)
{
    struct import_report report = {.has_line = true};
    unit_capture_begin();
    import_report_note(&report, "one");
    import_report_note(&report, "two");
    import_report_note(&report, "one");
    EXPECT_TEXT(unit_capture_end().errors, "\nnote: one\nnote: two\n");
    import_report_clear(&report);
}

UNIT_TEST(import_picks, later_keys_replace_some_of_the_first_thousand)
{
    static struct import_picks picks;
    uint32_t later = 0;
    for (uint64_t i = 0; i < 20 * IMPORT_PICKS_MAX; i++) {
        import_picks_offer(&picks,
                           &(struct import_rdb_item){.database = i, .key = SLICE_LITERAL("k")});
    }
    CU_ASSERT(picks.count == IMPORT_PICKS_MAX && picks.offered == 20 * IMPORT_PICKS_MAX);
    for (uint32_t i = 0; i < IMPORT_PICKS_MAX; i++) {
        later += picks.all[i].database >= 10 * IMPORT_PICKS_MAX;
    }
    CU_ASSERT(later > 300 && later < 700); /* twelve standard deviations */
    import_picks_free(&picks);
}

UNIT_TEST(import_spool, bytes_come_back_in_pieces_and_the_file_shrinks_when_all_are_taken)
{
    struct import_spool spool;
    struct buf out = {0};
    struct stat status = {.st_size = 1};
    char link[32];
    char target[PATH_MAX] = "";
    CU_ASSERT_FATAL(import_spool_open(&spool));
    int descriptor = spool.descriptor;
    CU_ASSERT(import_spool_put(&spool, import_lab_bytes("{1048576}y")));
    CU_ASSERT(import_spool_take(&spool, &out) && import_spool_size(&spool) == 1);
    CU_ASSERT(import_spool_take(&spool, &out) &&
              slice_equals(buf_slice(&out), import_lab_bytes("{1048576}y")));
    CU_ASSERT(fstat(descriptor, &status) == 0 && status.st_size == 0);
    /* Not st_nlink: FUSE file systems keep a hidden name for a removed file that is open. */
    (void)snprintf(link, sizeof(link), "/proc/self/fd/%d", descriptor);
    CU_ASSERT(readlink(link, target, sizeof(target) - 1) > 0 &&
              strstr(target, " (deleted)") != NULL);
    import_spool_close(&spool);
    CU_ASSERT_EQUAL(fcntl(descriptor, F_GETFD), -1);
    buf_deinit(&out);
}

UNIT_TEST(import_spool, a_file_that_has_lost_its_bytes_is_an_error)
{
    struct import_spool spool;
    struct buf out = {0};
    struct slice mapped;
    CU_ASSERT_FATAL(import_spool_open(&spool));
    CU_ASSERT(import_spool_put(&spool, SLICE_LITERAL("x")) && ftruncate(spool.descriptor, 0) == 0);
    unit_capture_begin();
    CU_ASSERT_FALSE(import_spool_take(&spool, &out));
    import_spool_close(&spool);
    CU_ASSERT_FALSE(import_spool_take(&spool, &out));
    CU_ASSERT_FALSE(import_spool_map(&spool, &mapped));
    EXPECT_TEXT(unit_capture_end().errors,
                "...cannot read a temporary...cannot read...cannot map...");
    buf_deinit(&out);
}
