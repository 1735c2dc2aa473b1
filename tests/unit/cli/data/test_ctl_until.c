/* test_ctl_until.c -- restore --log with a backup of another history, or a killed node's log. */
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/level.h"
#include "storage/offline/backup_series.h"
#include "unit/cli/command_line.h"
#include "unit/cli/data/stopped_node.h"

#define UNTIL " --id a --log data --until "
#define LATER UNTIL "2026-12-21T18:00:00Z"
#define REFUSED "...does not continue...rolled back...use a backup..."

static void back_up(const char *path, uint64_t index, int64_t ms)
{
    const struct state_meta meta = stopped_meta(index, ms);
    stopped_back_up(path, &meta);
}

static void back_up_in_series(int64_t seconds, struct state_meta meta)
{
    char path[128];
    (void)mkdir("series", 0700);
    (void)snprintf(path, sizeof(path), "series/%s", backup_name_of(seconds, meta.index).text);
    stopped_back_up(path, &meta);
}

/* Each entry sets k at the second of its index. */
static void append_sets(int64_t first, int64_t last)
{
    for (int64_t index = first; index <= last; index++) {
        stopped_append_set(index * 1000, "k");
    }
}

UNIT_TEST(ctl_until, a_backup_of_another_history_is_refused)
{
    static const struct command_line lines[] = {
        {"restore earlier x" UNTIL "7", CTL_FAILED, "...", REFUSED},
        {"restore earlier x" UNTIL "3", CTL_FAILED, "...", REFUSED},
        {"restore later x" UNTIL "2026-12-21T17:00:04Z", CTL_FAILED, "...", REFUSED},
        {"restore elected x" UNTIL "7", CTL_FAILED, "...", REFUSED},
        {"restore own a" UNTIL "7", CTL_OK, "...as of index 7,...", ""},
    };
    stopped_create(3);
    append_sets(2, 4);
    stopped_append(RAFT_ENTRY_NOOP, &(struct buf){0});
    stopped_append(RAFT_ENTRY_NOOP, &(struct buf){0});
    append_sets(7, 7);
    stopped_close();
    back_up("earlier", 3, 2999);
    back_up("later", 3, 3001);
    back_up("elected", 6, 3999);
    back_up("own", 6, 4000);
    COMMAND_LINES_CHECK(lines);
    CU_ASSERT_NOT_EQUAL(access("x", F_OK), 0);
    stopped_remove();
}

UNIT_TEST(ctl_until, a_log_that_begins_after_the_backup_must_not_be_older)
{
    static const struct command_line lines[] = {
        {"restore later x" UNTIL "5", CTL_FAILED, "...", REFUSED},
        {"restore own a" UNTIL "5", CTL_OK, "...as of index 5,...", ""},
    };
    stopped_create(3);
    stopped_reset(3);
    append_sets(4, 5);
    stopped_close();
    back_up("later", 3, 4001);
    back_up("own", 3, 4000);
    COMMAND_LINES_CHECK(lines);
    stopped_remove();
}

UNIT_TEST(ctl_until, a_series_gives_the_newest_backup_that_the_log_continues)
{
    stopped_create(3);
    append_sets(2, 6);
    stopped_close();
    struct state_meta of_other_term = stopped_meta(5, 5000);
    of_other_term.term--;
    back_up_in_series(2, stopped_meta(3, 2500));
    back_up_in_series(3, of_other_term);
    (void)command_line_check(&(struct command_line){"restore series x" UNTIL "6", CTL_FAILED, "...",
                                                    "...continues no backup..."});
    back_up_in_series(1, stopped_meta(3, 3000));
    (void)command_line_check(&(struct command_line){"restore series a" UNTIL "6", CTL_OK,
                                                    "...01Z-3.db...", "...-5.db...02Z-3.db..."});
    stopped_remove();
}

/* ---- The end of the log ---- */

static void check_advice(int index)
{
    char advice[64];
    char words[64];
    stopped_close();
    back_up("backup", 2, 2000);
    (void)snprintf(advice, sizeof(advice), "...--until %d to restore all...", index);
    (void)snprintf(words, sizeof(words), "restore backup a" UNTIL "%d", index);
    (void)command_line_check(
        &(struct command_line){"restore backup x" LATER, CTL_FAILED, "...", advice});
    (void)command_line_check(&(struct command_line){words, CTL_OK, "...", ""});
    stopped_remove();
}

UNIT_TEST(ctl_until, the_advice_is_the_last_entry_that_is_known_to_be_committed)
{
    for (uint32_t voters = 1; voters <= 3; voters += 2) {
        stopped_create(voters);
        stopped_commit_until(4);
        append_sets(2, 6);
        check_advice(voters == 1 ? 6 : 4);
    }
}

UNIT_TEST(ctl_until, the_advice_precedes_an_entry_whose_outcome_is_not_committed)
{
    stopped_create(3);
    stopped_commit_until(5);
    append_sets(2, 5);
    stopped_append_skip(6000, 4);
    check_advice(3);
}

/* ---- Times ---- */

static void append_empty(struct entry_header header, int64_t epoch_ms)
{
    struct buf payload = {0};
    header.stamp_ms += STOPPED_BEGIN_MS;
    header.kind = ENTRY_SETTINGS;
    entry_payload_put_settings(
        &payload, &header, &(struct entry_settings){.level = LEVEL_EPOCH, .epoch_ms = epoch_ms});
    stopped_append(RAFT_ENTRY_COMMAND, &payload);
}

UNIT_TEST(ctl_until, an_entry_is_dated_with_its_lead)
{
    static const struct command_line lines[] = {
        {"log data", CTL_OK, "...17:00:04.046...", ""},
        {"restore backup a" UNTIL "2026-12-21T17:00:04.045Z", CTL_OK, "...as of index 3,...", ""},
        {"restore backup b" UNTIL "2026-12-21T17:00:04.046Z", CTL_OK, "...as of index 4,...", ""},
        {"restore late x" UNTIL "2026-12-21T17:00:04.045Z", CTL_FAILED, "...", "...older backup\n"},
    };
    stopped_create(3);
    append_sets(2, 3);
    append_empty((struct entry_header){.stamp_ms = 4000, .lead_ms = 46}, 0);
    append_sets(5, 5);
    stopped_close();
    back_up("backup", 2, 2000);
    back_up("late", 4, 4000);
    COMMAND_LINES_CHECK(lines);
    stopped_remove();
}

/* The check is dated after the time that verify prints for the backup. */
UNIT_TEST(ctl_until, a_backup_that_ends_with_a_check_serves_for_its_own_time)
{
    static const struct command_line lines[] = {
        {"verify series", CTL_OK, "...17:00:04.000...", ""},
        {"restore series a" UNTIL "2026-12-21T17:00:04Z", CTL_OK, "...as of index 4,...", ""},
        {"restore series x" UNTIL "2026-12-21T17:00:03.999Z", CTL_FAILED, "...",
         "...old enough..."},
    };
    struct buf payload = {0};
    stopped_create(3);
    append_sets(2, 3);
    entry_payload_put_check(&payload,
                            &(struct entry_header){.kind = ENTRY_CHECK,
                                                   .stamp_ms = STOPPED_BEGIN_MS + 4000,
                                                   .lead_ms = 46},
                            &(struct entry_check){.index = 0});
    stopped_append(RAFT_ENTRY_COMMAND, &payload);
    append_sets(5, 5);
    stopped_close();
    back_up_in_series(1, stopped_meta(4, 4000));
    COMMAND_LINES_CHECK(lines);
    stopped_remove();
}

/* The clock is set back by 4 s at entry 6, so the entries 4 and 8 both have the second 4. */
UNIT_TEST(ctl_until, the_choices_for_an_ambiguous_time_are_committed)
{
    for (uint32_t voters = 1; voters <= 3; voters += 2) {
        stopped_create(voters);
        stopped_commit_until(7);
        append_sets(2, 5);
        append_empty((struct entry_header){.stamp_ms = 6000}, 4000);
        append_sets(7, 9);
        stopped_close();
        back_up("backup", 2, 2000);
        (void)command_line_check(&(struct command_line){
            "restore backup x" UNTIL "2026-12-21T17:00:04.5Z", CTL_FAILED, "...",
            voters == 1 ? "...--until 4 ...--until 8 ...17:00:04.000Z\n"
                        : "...--until 4 ...--until 7 ...17:00:03.000Z\n...entry 8...committed..."});
        (void)command_line_check(&(struct command_line){voters == 1 ? "restore backup a" UNTIL "8"
                                                                    : "restore backup a" UNTIL "7",
                                                        CTL_OK, "...", ""});
        stopped_remove();
    }
}
