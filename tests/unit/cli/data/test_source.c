/* test_source.c -- restore, verify and export select the same data from the same sources. */
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "storage/offline/backup_series.h"
#include "unit/cli/command_line.h"
#include "unit/cli/data/stopped_node.h"
#include "unit/cli/process_state.h"

#define AT " --until 2026-12-21T17:00:"
#define OWN "ab000000000000000000000000000000"
#define OTHER "cd000000000000000000000000000000"

/* The time in the name is wrong by an hour, because only that of the data may count. */
static const char *back_up(uint64_t index, uint8_t cluster)
{
    static char path[128];
    struct state_meta meta = stopped_meta(index, (int64_t)index * 1000);
    meta.configuration.cluster_id[0] = cluster;
    (void)snprintf(path, sizeof(path), "series/%s",
                   backup_name_of(meta.clock_ms / 1000 + 3600, index).text);
    stopped_back_up(path, &meta);
    return path;
}

/* Entry N, from 2 to 8, sets kN at second N. The series has backups of the entries 3 and 6. */
static void begin(void)
{
    stopped_create(3);
    for (int64_t index = 2; index <= 8; index++) {
        const char key[] = {'k', (char)('0' + index), '\0'};
        stopped_append_set(index * 1000, key);
    }
    stopped_close();
    CU_ASSERT(mkdir("series", 0700) == 0 && mkdir("temporary", 0700) == 0);
    process_set_variable("TMPDIR", "temporary");
    (void)back_up(3, 0xab);
    (void)back_up(6, 0xab);
}

static void end(void)
{
    process_restore();
    CU_ASSERT_EQUAL(rmdir("temporary"), 0); /* Nothing is left in it. */
    CU_ASSERT_NOT_EQUAL(access("x", F_OK), 0);
    stopped_remove();
}

/* The words of a line follow the source. */
static void check_each_command(const struct command_line *line)
{
    static int runs;
    char target[16] = "x";
    char words[3][256];
    if (line->status == CTL_OK) {
        (void)snprintf(target, sizeof(target), "out-%d", ++runs);
    }
    (void)snprintf(words[0], sizeof(words[0]), "restore %s %s --id a", line->words, target);
    (void)snprintf(words[1], sizeof(words[1]), "export %s.rdb --from %s", target, line->words);
    (void)snprintf(words[2], sizeof(words[2]), "verify %s", line->words);
    for (int i = 0; i < 3; i++) {
        (void)command_line_check(
            &(struct command_line){words[i], line->status, line->out, line->errors});
    }
}

UNIT_TEST(source, all_commands_choose_and_refuse_alike)
{
    static const struct command_line lines[] = {
        {"series" AT "05.999Z", CTL_OK, "Using the backup series/...-3.db\n...", ""},
        {"series" AT "06Z", CTL_OK, "Using the backup series/...-6.db\n...", ""},
        {"series --cluster AB" AT "09Z", CTL_OK, "Using the backup series/...-6.db\n...", ""},
        {"series --log data --until 5", CTL_OK, "Restoring up to log entry 5\n...", ""},
        {"series" AT "02Z", CTL_NO, "", "...no backup that early...17:00:03..."},
        {"series --until 5", CTL_USAGE, "", "...--until takes a time...needs --log..."},
        {"series --log data", CTL_USAGE, "", "...must be used together..."},
        {"series --cluster cd", CTL_FAILED, "", "...has no backup of cluster cd..."},
        {"series --cluster cd --log data --until 5", CTL_FAILED, "", "...cluster of the log..."},
        {"series --encryption-key k", CTL_USAGE, "", "...takes no --encryption-key..."},
        {"archive --log data --until 5", CTL_USAGE, "", "...is an archive...omit --log..."},
        {"file --cluster ab", CTL_USAGE, "", "...takes no --cluster..."},
        {"temporary", CTL_FAILED, "", "...has no series of backups...backup --to..."},
        {"data" AT "05Z", CTL_FAILED, "", "...It is a data directory...--log\n"},
    };
    begin();
    CU_ASSERT(mkdir("archive", 0700) == 0 && mknod("archive/quorum-archive", 0600, 0) == 0);
    for (size_t i = 0; i < sizeof(lines) / sizeof(lines[0]); i++) {
        check_each_command(&lines[i]);
    }
    end();
}

UNIT_TEST(source, a_replayed_log_is_an_ordinary_backup)
{
    static const struct command_line lines[] = {
        {"export a.rdb --from series --log data --until 5", CTL_OK, "..., 3 keys,...", ""},
        {"verify series --log data --until 5", CTL_OK,
         "...snapshot of index 5,...\nthis point of series/...-3.db is sound\n", ""},
        {"restore series a --id a --log data --until 8 --shard 0/2", CTL_OK, "...0-8191...", ""},
        {"restore series b --id a --log data --until 8 --shard 1/2", CTL_OK, "...8192-...", ""},
        {"log series", CTL_FAILED, "", "...Backups have no log\n"},
    };
    begin();
    COMMAND_LINES_CHECK(lines);
    CU_ASSERT(stopped_has_key("a", "k7") != stopped_has_key("b", "k7"));
    CU_ASSERT(stopped_has_key("a", "k8") != stopped_has_key("b", "k8"));
    end();
}

/* Version 0.4.0 exported such a series, and replayed a log on it, but did not restore it. */
UNIT_TEST(source, several_clusters_need_a_choice_only_where_none_was_made_before)
{
    static const struct command_line lines[] = {
        {"restore series x --id a", CTL_FAILED, "",
         "...Choose one:\n    --cluster " OTHER " ...-7.db\n    --cluster " OWN " ...-6.db\n"},
        {"restore series a --id a --cluster ab", CTL_OK, "...as of index 6,...", ""},
        {"restore series b --id a --cluster cd", CTL_OK, "...as of index 7,...", ""},
        {"restore series c --id a --log data --until 8", CTL_OK, "...(index 6)...",
         "...skipping..."},
        {"export a.rdb --from series", CTL_OK, "...-7.db\n...",
         "...warning: ...--cluster " OWN "..."},
        {"export b.rdb --from series --cluster ab", CTL_OK, "...-6.db\n...", ""},
        {"verify series", CTL_OK, "..." OWN "..." OTHER "...\n3 of 3 backups in series are sound\n",
         ""},
        {"verify series --cluster cd", CTL_OK, "...\n1 of 1 backups in series are sound\n", ""},
    };
    begin();
    (void)back_up(7, 0xcd);
    COMMAND_LINES_CHECK(lines);
    end();
}

UNIT_TEST(source, a_damaged_backup_is_reported_and_never_passed_over)
{
    static const struct command_line lines[] = {
        {"restore series x --id a", CTL_NO, "...-7.db\n", "...-7.db..."},
        {"restore series x --id a --cluster ab", CTL_NO, "...-7.db\n", "...-7.db..."},
        {"restore series a --id a" AT "06Z", CTL_OK, "...as of index 6,...", "..."},
        {"verify series", CTL_NO, "...\n2 of 4 backups in series are sound\n",
         "...-4.db cannot be restored\n...-7.db cannot be restored\n"},
    };
    begin();
    CU_ASSERT_EQUAL(truncate(back_up(4, 0xab), 4096), 0);
    CU_ASSERT_EQUAL(truncate(back_up(7, 0xab), 4096), 0);
    COMMAND_LINES_CHECK(lines);
    end();
}

static void back_up_dated(uint64_t index, int64_t ms, int64_t name_ms)
{
    char path[128];
    const struct state_meta meta = stopped_meta(index, ms);
    (void)snprintf(path, sizeof(path), "dated/%s",
                   backup_name_of((STOPPED_BEGIN_MS + name_ms) / 1000, index).text);
    stopped_back_up(path, &meta);
}

/* The backups are taken at the seconds 10 to 50. The nodes' clock is right only at 20 and 40. */
UNIT_TEST(source, misdated_backups_of_a_series_are_not_skipped_silently)
{
    static const struct command_line lines[] = {
        {"dated" AT "15Z", CTL_NO, "", "...no backup that early...17:00:20..."},
        {"dated" AT "25Z", CTL_OK, "...-3.db\n...", "...older data is dated...18:00:10..."},
        {"dated" AT "35Z", CTL_OK, "...-3.db\n...", "...next backup is dated...18:00:30..."},
        {"dated" AT "55Z", CTL_OK, "...-5.db\n...", "...-6.db was taken before that time..."},
    };
    begin();
    CU_ASSERT_EQUAL(mkdir("dated", 0700), 0);
    for (int64_t i = 1; i <= 5; i++) {
        back_up_dated((uint64_t)i + 1, i * 10000 + i % 2 * 3600000, i * 10000);
    }
    for (size_t i = 0; i < sizeof(lines) / sizeof(lines[0]); i++) {
        check_each_command(&lines[i]);
    }
    end();
}
