/* test_ctl_damaged_log.c -- restore --until and log --key on logs and backups with damage. */
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "storage/offline/backup_series.h"
#include "unit/cli/command_line.h"
#include "unit/cli/data/stopped_node.h"

#define UNTIL " --id a --log data --until "
#define SET_K "db0 \"SET\" \"k\" \"1\"\n"

/* Entries 2 to 6 set k, at the second of their index; entry 7 skips entry 3. */
static void write_log_and_backup(void)
{
    stopped_create(3);
    for (int64_t index = 2; index <= 6; index++) {
        stopped_append_set(index * 1000, "k");
    }
    stopped_append_skip(7000, 3);
    stopped_append_set(8000, "k");
    stopped_close();
    struct state_meta meta = stopped_meta(2, 2000);
    stopped_back_up("backup", &meta);
}

UNIT_TEST(ctl_damaged_log, restore_stops_at_damage_and_says_so)
{
    static const struct command_line lines[] = {
        {"restore backup a" UNTIL "4", CTL_OK, "...as of index 4, ...", "...up to entry 5;..."},
        {"restore backup x" UNTIL "6", CTL_NO, "Restoring up to log entry 6...", "...index 6..."},
    };
    write_log_and_backup();
    stopped_run_sql("UPDATE log SET checksum = 1 WHERE idx = 6");
    COMMAND_LINES_CHECK(lines);
    CU_ASSERT_NOT_EQUAL(access("x", F_OK), 0);
    stopped_remove();
}

UNIT_TEST(ctl_damaged_log, restore_uses_no_entry_after_a_break_in_the_chain)
{
    static const struct command_line lines[] = {
        {"restore backup a" UNTIL "4", CTL_OK, "...as of index 4, ...", ""},
        {"restore backup c" UNTIL "3", CTL_OK, "...as of index 3, ...", ""},
        {"restore backup b" UNTIL "2026-12-21T17:00:07Z", CTL_OK, "...as of index 5, ...", ""},
        {"restore backup x" UNTIL "7", CTL_FAILED, "...", "...entries 6 to 6..."},
    };
    write_log_and_backup();
    stopped_run_sql("UPDATE log SET chain = 1 WHERE idx = 6");
    COMMAND_LINES_CHECK(lines);
    CU_ASSERT(stopped_has_key("c", "k")); /* The SKIP after the break would have undone it. */
    stopped_remove();
}

UNIT_TEST(ctl_damaged_log, the_search_for_a_key_names_the_entries_that_are_missing)
{
    write_log_and_backup();
    stopped_run_sql("DELETE FROM log WHERE idx IN (4, 5)");
    (void)command_line_check(&(struct command_line){"log data --key k", CTL_OK,
                                                    "...\n3 ...\n# ...4 to 5...\n6 ...", ""});
    stopped_remove();
}

UNIT_TEST(ctl_damaged_log, a_damaged_backup_of_a_series_stops_only_a_restore_that_needs_it)
{
    char path[128];
    write_log_and_backup();
    CU_ASSERT_EQUAL(mkdir("series", 0700), 0);
    struct state_meta meta = stopped_meta(5, 5900);
    (void)snprintf(path, sizeof(path), "series/%s", backup_name_of(1, 2).text);
    CU_ASSERT_EQUAL(link("backup", path), 0);
    (void)snprintf(path, sizeof(path), "series/%s", backup_name_of(2, 5).text);
    stopped_back_up(path, &meta);
    CU_ASSERT_EQUAL(truncate(path, 4096), 0);
    meta = stopped_meta(7, 7000); /* This one is newer than its name says. */
    (void)snprintf(path, sizeof(path), "series/%s", backup_name_of(3, 6).text);
    stopped_back_up(path, &meta);
    (void)command_line_check(&(struct command_line){"restore series x" UNTIL "6", CTL_NO,
                                                    "Restoring up to...", "...-5.db..."});
    (void)command_line_check(
        &(struct command_line){"restore series a" UNTIL "4", CTL_OK, "...(index 2)...", ""});
    CU_ASSERT_NOT_EQUAL(access("x", F_OK), 0);
    stopped_remove();
}

UNIT_TEST(ctl_damaged_log, restore_draws_no_conclusion_from_a_log_that_begins_after_a_gap)
{
    static const struct command_line lines[] = {
        {"restore backup x" UNTIL "2026-12-21T17:00:04Z", CTL_FAILED, "...", "...4 to 5..."},
        {"restore backup a" UNTIL "3", CTL_OK, "...as of index 3, ...", ""},
    };
    stopped_create(3);
    stopped_reset(5);
    stopped_append_skip(6000, 3);
    stopped_close();
    struct state_meta meta = stopped_meta(3, 3000);
    stopped_back_up("backup", &meta);
    COMMAND_LINES_CHECK(lines);
    stopped_remove();
}

UNIT_TEST(ctl_damaged_log, restore_leaves_a_directory_with_other_files_alone)
{
    write_log_and_backup();
    CU_ASSERT(mkdir("used", 0700) == 0 && mkdir("used/mine", 0700) == 0);
    (void)command_line_check(
        &(struct command_line){"restore backup used --id a", CTL_FAILED, "", "...not empty..."});
    CU_ASSERT(rmdir("used/mine") == 0 && rmdir("used") == 0);
    stopped_remove();
}

/* ---- Entries that pass their checksum and cannot be decoded ---- */

static const uint8_t cut_command[] = {0, 2, 0x7f}; /* its argument is longer than the batch */

static void put_set(struct buf *commands)
{
    const struct slice words[] = {SLICE_LITERAL("SET"), SLICE_LITERAL("k"), SLICE_LITERAL("1")};
    batch_put_command(commands, 0, words, 3);
}

/* A transaction with a SET and a cut command, and after it a SET. */
static void put_cut_transaction(struct buf *commands)
{
    struct buf inner = {0};
    put_set(&inner);
    buf_append(&inner, cut_command, sizeof(cut_command));
    const struct slice words[] = {SLICE_LITERAL("exec"), SLICE_LITERAL(""), buf_slice(&inner)};
    batch_put_command(commands, 0, words, 3);
    put_set(commands);
    buf_deinit(&inner);
}

/* Appends an entry with two batches of these commands, without its last bytes. */
static void append_batches(const struct buf *commands, uint32_t commands_count, size_t cut_bytes)
{
    struct buf payload = {0};
    struct entry_header header = {.batches_count = 2, .stamp_ms = STOPPED_BEGIN_MS};
    entry_payload_set_header(buf_reserve(&payload, ENTRY_PAYLOAD_HEADER_BYTES), &header);
    buf_commit(&payload, ENTRY_PAYLOAD_HEADER_BYTES);
    for (uint32_t i = 0; i < header.batches_count; i++) {
        batch_put_header(&payload, &(struct batch_header){12, 1, i + 1U, commands_count,
                                                          (uint32_t)buf_size(commands)});
        buf_append_slice(&payload, buf_slice(commands));
    }
    buf_truncate(&payload, buf_size(&payload) - cut_bytes);
    stopped_append(RAFT_ENTRY_COMMAND, &payload);
}

UNIT_TEST(ctl_damaged_log, the_search_for_a_key_shows_nothing_after_a_cut_command_or_batch)
{
    static const struct command_line lines[] = {
        {"log data --key k --to 2", CTL_NO, "..." SET_K, "...entry 2 cannot be read..."},
        {"log data --key k --from 3", CTL_NO, "..." SET_K, "...entry 3 cannot be read..."},
    };
    struct buf commands = {0};
    stopped_create(3);
    put_cut_transaction(&commands);
    append_batches(&commands, 2, 0);
    buf_clear(&commands);
    put_set(&commands);
    append_batches(&commands, 1, 1);
    buf_deinit(&commands);
    stopped_close();
    for (size_t i = 0; i < sizeof(lines) / sizeof(lines[0]); i++) {
        EXPECT_NO_TEXT(command_line_check(&lines[i]).out, "...SET...SET...");
    }
    (void)command_line_check(&(struct command_line){
        "log data --from 2 --to 2", CTL_OK,
        "...batch 1: 2 commands\n...\n            " SET_K "        " SET_K "...batch 2...", ""});
    stopped_remove();
}

UNIT_TEST(ctl_damaged_log, the_search_for_a_key_follows_changes_of_membership)
{
    static const struct command_line lines[] = {
        {"log data --key k --to 4", CTL_OK, "...\n2 ... from node-2: ...\n4 ... from new: ...", ""},
        {"log data --key k --from 5", CTL_NO, "...", "...entry 5 cannot be read..."},
    };
    struct buf payload = {0};
    stopped_create(3);
    stopped_append_set(1, "k");
    struct raft_configuration members = stopped_meta(0, 0).configuration;
    (void)snprintf(members.members[1].name, sizeof(members.members[1].name), "new");
    raft_configuration_encode(&members, &payload);
    stopped_append(RAFT_ENTRY_CONFIGURATION, &payload);
    stopped_append_set(2, "k");
    buf_append_byte(&payload, 1);
    stopped_append(RAFT_ENTRY_COMMAND, &payload);
    stopped_close();
    COMMAND_LINES_CHECK(lines);
    stopped_remove();
}

UNIT_TEST(ctl_damaged_log, a_short_command_has_none_of_the_arguments_of_the_one_before)
{
    const struct slice longer[] = {SLICE_LITERAL("MSET"), SLICE_LITERAL("k"), SLICE_LITERAL("k")};
    const struct slice shorter[] = {SLICE_LITERAL("exec")};
    struct buf commands = {0};
    stopped_create(3);
    batch_put_command(&commands, 0, longer, 3);
    batch_put_command(&commands, 0, shorter, 1);
    stopped_append_batch(0, 12, &commands, 2);
    buf_deinit(&commands);
    stopped_close();
    (void)command_line_check(
        &(struct command_line){"log data --key k", CTL_OK, "...\"MSET\" \"k\" \"k\"\n", ""});
    stopped_remove();
}
