/* test_ctl_restore.c -- quorumctl restore: where --until cuts the log, and what is refused. */
#include <stdio.h>
#include <sys/stat.h>

#include "base/mem.h"
#include "storage/offline/backup_series.h"
#include "unit/cli/command_line.h"
#include "unit/cli/data/stopped_node.h"
#include "wire/shard/shard_mark.h"

#define UNTIL " --id a --log data --until "
#define AT UNTIL "2026-12-21T17:00:"

static void back_up(const char *path, uint64_t index, int64_t ms)
{
    struct state_meta meta = stopped_meta(index, ms);
    stopped_back_up(path, &meta);
}

static void back_up_in_series(uint64_t index, int64_t ms)
{
    char path[128];
    (void)mkdir("series", 0700);
    (void)snprintf(path, sizeof(path), "series/%s",
                   backup_name_of((STOPPED_BEGIN_MS + ms) / 1000, index).text);
    back_up(path, index, ms);
}

/* Entry N, from 2 to last, sets kN at second N. */
static void write_each_second(uint64_t first, uint64_t last)
{
    for (uint64_t index = first; index <= last; index++) {
        char key[32];
        (void)snprintf(key, sizeof(key), "k%d", (int)index);
        stopped_append_set((int64_t)index * 1000, key);
    }
}

UNIT_TEST(ctl_restore, until_a_time_keeps_the_writes_of_exactly_that_time)
{
    static const struct command_line lines[] = {
        {"restore backup before" AT "03.999Z", CTL_OK, "...as of index 3, ...17:00:03.000Z...", ""},
        {"restore backup at" AT "04Z", CTL_OK,
         "Restoring up to 2026-12-21 17:00:04.000Z\nRestored backup (index 2) and the later log "
         "entries in data ...as of "
         "index 6, 2026-12-21 17:00:04.000Z...",
         ""},
        {"restore backup of-backup" AT "02Z", CTL_OK, "...as of index 2, ...17:00:02.000Z...", ""},
        {"restore backup x" AT "01.999Z", CTL_FAILED, "...",
         "...backup was taken at entry 2...after the requested point..."},
        {"restore backup x" AT "04.001Z", CTL_FAILED, "...",
         "...ends at ...04.001Z...--until 7 ..."},
    };
    stopped_create(3);
    write_each_second(2, 4);
    stopped_append_set(4000, "also-4");
    stopped_append(RAFT_ENTRY_NOOP, &(struct buf){0});
    stopped_append_set(4001, "later");
    stopped_close();
    back_up("backup", 2, 2000);
    COMMAND_LINES_CHECK(lines);
    CU_ASSERT(stopped_has_key("at", "k4") && stopped_has_key("at", "also-4"));
    CU_ASSERT(!stopped_has_key("at", "later") && !stopped_has_key("before", "k4"));
    stopped_remove();
}

UNIT_TEST(ctl_restore, until_an_index_needs_that_entry_committed)
{
    static const struct command_line lines[] = {
        {"restore backup x" UNTIL "2", CTL_FAILED, "...",
         "...backup was taken at entry 3...after the requested point..."},
        {"restore backup a" UNTIL "3", CTL_OK,
         "Restoring up to log entry 3\n...as of index 3, ...03.000Z...", ""},
        {"restore backup b" UNTIL "4", CTL_OK, "...as of index 4, ...17:00:04.000Z...", ""},
        {"restore backup c" UNTIL "5", CTL_OK, "...as of index 5, ...17:00:05.000Z...", ""},
        {"restore backup x" UNTIL "6", CTL_NO, "...", "...entry 6 as committed...up to 5:..."},
        {"restore backup x" UNTIL "7", CTL_NO, "...", "...entry 7 as committed...up to 5:..."},
        {"restore backup x" UNTIL "8", CTL_FAILED, "...", "...ends at entry 7, before 8..."},
    };
    stopped_create(2);
    stopped_commit_until(5);
    write_each_second(2, 7);
    stopped_close();
    back_up("backup", 3, 3000);
    COMMAND_LINES_CHECK(lines);
    stopped_remove();
}

UNIT_TEST(ctl_restore, the_whole_log_of_the_only_voter_is_committed)
{
    static const struct command_line lines[] = {
        {"restore backup a" UNTIL "5", CTL_OK, "...as of index 5, ...", ""},
        {"restore backup x" UNTIL "6", CTL_FAILED, "...", "...ends at entry 5, before 6..."},
    };
    stopped_create(1);
    stopped_commit_until(2);
    write_each_second(2, 5);
    stopped_close();
    back_up("backup", 2, 2000);
    COMMAND_LINES_CHECK(lines);
    stopped_remove();
}

UNIT_TEST(ctl_restore, takes_the_newest_backup_of_a_series_that_is_old_enough)
{
    static const struct command_line lines[] = {
        {"restore series a" UNTIL "5", CTL_OK, "...(index 3)...as of index 5, ...", ""},
        {"restore series b" UNTIL "6", CTL_OK, "...(index 6)...as of index 6, ...", ""},
        {"restore series c" UNTIL "7", CTL_OK, "...(index 6)...as of index 7, ...", ""},
        {"restore series d" AT "05.999Z", CTL_OK, "...(index 3)...as of index 5, ...", ""},
        {"restore series e" AT "06Z", CTL_OK, "...(index 6)...as of index 6, ...", ""},
        {"restore series f" AT "03Z", CTL_OK, "...(index 3)...as of index 3, ...", ""},
        {"restore series x" UNTIL "2", CTL_FAILED, "...", "...old enough...choose a later..."},
        {"restore series x" AT "02.999Z", CTL_FAILED, "...", "...old enough...choose a later..."},
        {"restore empty x" UNTIL "5", CTL_FAILED, "...",
         "...old enough...it contains no backups..."},
    };
    stopped_create(3);
    write_each_second(2, 8);
    stopped_close();
    back_up_in_series(3, 3000);
    back_up_in_series(6, 6000);
    CU_ASSERT_EQUAL(mkdir("empty", 0700), 0);
    COMMAND_LINES_CHECK(lines);
    stopped_remove();
}

UNIT_TEST(ctl_restore, refuses_a_log_that_does_not_continue_the_backup)
{
    static const struct command_line lines[] = {
        {"restore at-5 a" UNTIL "7", CTL_OK, "...as of index 7, ...", ""},
        {"restore at-4 x" UNTIL "7", CTL_FAILED, "...", "...lacks the entries 5 to 5,..."},
        {"restore at-3 x" AT "07Z", CTL_FAILED, "...", "...lacks the entries 4 to 5,..."},
        {"restore at-3 b" UNTIL "3", CTL_OK, "...as of index 3, ...", ""},
        {"restore of-term-2 x" UNTIL "7", CTL_FAILED, "...",
         "...of term 2, but that entry has term 3..."},
        {"restore foreign x" UNTIL "7", CTL_FAILED, "...", "...to a different cluster..."},
    };
    stopped_create(3);
    stopped_reset(5);
    write_each_second(6, 8);
    stopped_close();
    back_up("at-3", 3, 3000);
    back_up("at-4", 4, 4000);
    back_up("at-5", 5, 5000);
    struct state_meta meta = stopped_meta(6, 6000);
    meta.term = 2;
    stopped_back_up("of-term-2", &meta);
    meta = stopped_meta(6, 6000);
    meta.configuration.cluster_id[RAFT_CLUSTER_ID_BYTES - 1] = 1;
    stopped_back_up("foreign", &meta);
    COMMAND_LINES_CHECK(lines);
    stopped_remove();
}

UNIT_TEST(ctl_restore, obeys_later_entries_that_decide_restored_ones)
{
    static const struct command_line lines[] = {
        {"restore backup a" UNTIL "4", CTL_OK, "...as of index 4, ...", ""},
        {"restore backup b" UNTIL "7", CTL_OK, "...as of index 7, ...", ""},
        {"restore backup x" UNTIL "10", CTL_NO, "...", "...entry 11 is needed...up to 10\n"},
    };
    stopped_create(3);
    stopped_commit_until(10);
    write_each_second(2, 5);
    stopped_append_script_end(6000, 2); /* of an entry that the backup has */
    stopped_append_script_end(7000, 4);
    stopped_append_script_end(8000, 5);
    stopped_append_skip(9000, 3);
    write_each_second(10, 10);
    stopped_append_script_end(11000, 10);
    stopped_close();
    back_up("backup", 2, 2000);
    COMMAND_LINES_CHECK(lines);
    CU_ASSERT(!stopped_has_key("a", "k3") && stopped_has_key("a", "k4"));
    CU_ASSERT(!stopped_has_key("a", "k5"));
    CU_ASSERT(!stopped_has_key("b", "k3") && stopped_has_key("b", "k5"));
    stopped_remove();
}

UNIT_TEST(ctl_restore, avoids_a_backup_that_contains_a_skipped_command)
{
    static const struct command_line lines[] = {
        {"restore series a" UNTIL "7", CTL_OK, "...(index 3)...as of index 7, ...",
         "...-5.db is not used: ...command of entry 4, ...undid in entry 6\n..."},
        {"restore at-3 b" UNTIL "7", CTL_OK, "...as of index 7, ...", "...entry 2, ...entry 8;..."},
        {"restore at-6 c" UNTIL "6", CTL_OK, "...as of index 6, ...", "...entry 5, ...entry 7;..."},
        {"restore at-4 x" UNTIL "6", CTL_FAILED, "...",
         "...not used...cannot restore to that point..."},
        {"restore at-4 d" UNTIL "5", CTL_OK, "...as of index 5, ...",
         "...includes a command of entry 4, ...undid later, in entry 6;..."},
        {"restore series x" UNTIL "8", CTL_FAILED, "...", "...no backup predates the skipped..."},
    };
    stopped_create(3);
    write_each_second(2, 5);
    stopped_append_skip(6000, 4);
    stopped_append_skip(7000, 5);
    stopped_append_skip(8000, 2);
    stopped_close();
    back_up_in_series(3, 3000);
    back_up_in_series(4, 4000);
    back_up_in_series(5, 5000);
    back_up("at-3", 3, 3000);
    back_up("at-4", 4, 4000);
    back_up("at-6", 6, 6000);
    COMMAND_LINES_CHECK(lines);
    stopped_remove();
}

/* A mark lets the replay apply the entries before it, once it has read 256 entries. */
static void append_mark(int64_t ms, uint64_t applied_index)
{
    struct buf bytes = {0};
    struct buf payload = {0};
    const struct entry_header header = {.kind = ENTRY_SHARD, .stamp_ms = STOPPED_BEGIN_MS + ms};
    const struct shard_step step = shard_mark_encode(
        &(struct shard_mark){.number = 1, .applied_index = applied_index}, &bytes);
    entry_payload_set_header(buf_reserve(&payload, ENTRY_PAYLOAD_HEADER_BYTES), &header);
    buf_commit(&payload, ENTRY_PAYLOAD_HEADER_BYTES);
    shard_step_encode(&step, &payload);
    stopped_append(RAFT_ENTRY_COMMAND, &payload);
    buf_deinit(&bytes);
}

/* The large value ends a batch of the reader, and the SKIP comes after its command has run. */
UNIT_TEST(ctl_restore, reads_a_log_in_batches_and_again_for_a_late_skip)
{
    enum { VALUE_BYTES = 8 << 20 };
    struct buf commands = {0};
    uint8_t *value = mem_alloc_zeroed(1, VALUE_BYTES);
    const struct slice words[] = {SLICE_LITERAL("SET"), SLICE_LITERAL("large"),
                                  slice_of(value, VALUE_BYTES)};
    batch_put_command(&commands, 0, words, 3);
    stopped_create(3);
    write_each_second(2, 4);
    append_mark(4000, 4);
    stopped_append_batch(5000, 12, &commands, 1);
    write_each_second(7, 260);
    stopped_append_skip(261000, 3);
    write_each_second(262, 262);
    stopped_close();
    back_up("backup", 2, 2000);
    (void)command_line_check(
        &(struct command_line){"restore backup a" UNTIL "262", CTL_OK, "...index 262,...", ""});
    CU_ASSERT(!stopped_has_key("a", "k3") && stopped_has_key("a", "k4"));
    CU_ASSERT(stopped_has_key("a", "large") && stopped_has_key("a", "k262"));
    stopped_remove();
    buf_deinit(&commands);
    mem_free(value);
}

#define NAME_63 "n23456789012345678901234567890123456789012345678901234567890123"

UNIT_TEST(ctl_restore, refuses_bad_arguments_and_unreadable_entries)
{
    static const struct command_line lines[] = {
        {"restore backup x", CTL_USAGE, "", "...--id NAME is missing..."},
        {"restore backup x --id a/b", CTL_USAGE, "", "...--id takes 1 to 63..."},
        {"restore backup x --id " NAME_63 "4", CTL_USAGE, "", "...--id takes 1 to 63..."},
        {"restore backup x --id a --until 2", CTL_USAGE, "", "...must be used together..."},
        {"restore backup x --id a --log data", CTL_USAGE, "", "...must be used together..."},
        {"restore backup x" UNTIL "soon", CTL_USAGE, "", "...--until takes a time..."},
        {"restore backup x --id a --log none --until 2", CTL_FAILED, "", "...none..."},
        {"restore none x" UNTIL "2", CTL_FAILED, "Restoring up to log entry 2\n", "...none..."},
        {"restore none x --id a", CTL_FAILED, "", "...none..."},
        {"restore backup data --id a", CTL_FAILED, "", "...data is not empty..."},
        {"restore backup backup --id a", CTL_FAILED, "", "...Not a directory\n"},
        {"restore backup x" UNTIL "4", CTL_NO, "Restoring up to log entry 4\n",
         "...entry 4 cannot be read..."},
        {"restore backup x --id " NAME_63 " --raft h:1", CTL_OK,
         "Restored backup into x: data as of index 2, 2026-12-21 17:00:02.000Z.\n...--port 1 "
         "--http 8001 --redis 6379 ...",
         ""},
    };
    struct buf garbage = {0};
    stopped_create(3);
    write_each_second(2, 3);
    buf_append_byte(&garbage, 1);
    stopped_append(RAFT_ENTRY_COMMAND, &garbage);
    stopped_close();
    back_up("backup", 2, 2000);
    COMMAND_LINES_CHECK(lines);
    stopped_remove();
}
