/* test_shard_replay.c -- state files and backups from snapshots and logs. */
#include <dirent.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "archive/archive_log.h"
#include "archive/archive_snapshot.h"
#include "base/level.h"
#include "base/mem.h"
#include "base/state_meta_convert.h"
#include "cli/archive/archive.h"
#include "cli/archive/archive_shard.h"
#include "cli/data/ctl_reshard.h"
#include "cli/replay/backup_time.h"
#include "cli/replay/shard_replay.h"
#include "lib/unit.h"
#include "replica/snapshot/replicated_state.h"
#include "storage/offline/backup_file.h"
#include "storage/offline/backup_series.h"
#include "unit/cli/command_line.h"
#include "unit/replica/replay/made_log.h"
#include "unit/storage/fixture.h"

static struct fixture fixture;
static struct made_log logs[2];
static char paths[4][2 * FIXTURE_PATH_BYTES];
static uint64_t progress;

enum { FIRST, SECOND, SNAPSHOT, BACKUP };

static void begin(uint32_t shards_count)
{
    fixture_init(&fixture);
    for (uint32_t i = 0; i < 4; i++) {
        (void)snprintf(paths[i], sizeof(paths[i]), "%s/file %u", fixture.directory, i);
    }
    made_log_init(&logs[0], 0, shards_count);
    made_log_init(&logs[1], 1, 2);
}

static void end(void)
{
    made_log_deinit(&logs[0]);
    made_log_deinit(&logs[1]);
    fixture_deinit(&fixture);
}

static void write_snapshot(const struct made_log *log)
{
    struct state_db db;
    struct state_meta meta;
    struct state_row row;
    STATE_META_CONVERT(&meta, &log->meta);
    CU_ASSERT_EQUAL_FATAL(state_db_create(&db, paths[SNAPSHOT],
                                          &(struct state_store_options){.node_name = "n"},
                                          STATE_LAYOUT_ROWS, 0),
                          RESULT_OK);
    for (struct bytes_reader rows = bytes_reader_of(buf_slice(&log->rows));
         bytes_left(&rows) > 0 && state_row_decode(&rows, &row) == RESULT_OK;) {
        CU_ASSERT_EQUAL(state_db_add_row(&db, &row), RESULT_OK);
    }
    CU_ASSERT_EQUAL(state_db_finish(&db, &meta, NULL), RESULT_OK);
}

static enum result rewind_log(void *log)
{
    ((struct made_log *)log)->read_count = 0;
    return RESULT_OK;
}

static void note_progress(void *context, uint64_t bytes)
{
    (void)context;
    progress += bytes;
}

/* The log goes on from where the last replay has left it. */
static enum result replay_into(uint32_t shard, uint64_t last_index, bool can_rewind)
{
    const struct shard_replay replay = {
        .snapshot_path = paths[SNAPSHOT],
        .last_index = last_index,
        .log = {&logs[shard], made_log_next, can_rewind ? rewind_log : NULL},
        .on_progress = note_progress};
    return shard_replay_write(&replay, paths[shard]);
}

static void replay_all(uint32_t shard)
{
    write_snapshot(&logs[shard]);
    logs[shard].read_count = 0;
    CU_ASSERT_EQUAL_FATAL(replay_into(shard, made_log_last(&logs[shard]), false), RESULT_OK);
}

/* "-": there is no such key in database 0. */
static bool has(struct state_db *db, const char *key, const char *expected)
{
    struct buf value = {0};
    const struct state_row wanted = {.slot = db->meta.slots[0], .key = slice_of_string(key)};
    if (state_db_find_row(db, &wanted, &value) == RESULT_NOT_FOUND) {
        buf_append_byte(&value, '-');
    }
    const bool is_equal = slice_equals(buf_slice(&value), slice_of_string(expected));
    buf_deinit(&value);
    return is_equal;
}

static struct ctl_parts *open_parts(uint32_t file)
{
    struct ctl_parts *parts = NULL;
    CU_ASSERT_EQUAL_FATAL(ctl_parts_open(paths[file], &parts), RESULT_OK);
    return parts;
}

static enum result stop_at_part(const struct state_row *row, void *context)
{
    (void)context;
    return row->type == STATE_ROW_PART ? RESULT_CLOSED : RESULT_OK;
}

static bool has_large_value(uint32_t file)
{
    struct ctl_parts *parts = open_parts(file);
    const enum result result = state_db_load(parts->dbs, stop_at_part, NULL);
    ctl_parts_close(parts);
    return result != RESULT_OK;
}

static struct ctl_parts *back_up(uint32_t count, uint64_t identity)
{
    const char *const states[] = {paths[FIRST], paths[SECOND]};
    for (uint32_t i = 0; i < count; i++) {
        replay_all(i);
    }
    CU_ASSERT_EQUAL_FATAL(
        shard_replay_write_backup(&(struct replayed_point){states, count, identity, NULL},
                                  paths[BACKUP]),
        RESULT_OK);
    return open_parts(BACKUP);
}

static uint32_t count_files(void)
{
    uint32_t count = 0;
    DIR *directory = opendir(fixture.directory);
    CU_ASSERT_PTR_NOT_NULL_FATAL(directory);
    for (const struct dirent *entry; (entry = readdir(directory)) != NULL;) {
        count += entry->d_name[0] != '.';
    }
    (void)closedir(directory);
    return count;
}

UNIT_TEST(shard_replay, merges_the_changes_with_the_snapshot)
{
    begin(0);
    (void)made_log_command(&logs[0], "MSET kept x changed x removed x");
    (void)made_log_command(&logs[0],
                           "EVAL for\ti=1,9000\tdo\tredis.call('sadd','set',i..'x')end 0");
    replay_all(0);
    CU_ASSERT(has_large_value(FIRST));
    CU_ASSERT_EQUAL(rename(paths[FIRST], paths[SNAPSHOT]), 0);
    (void)made_log_mark(&logs[0], 0);
    (void)made_log_command(&logs[0], "MSET changed y added y");
    const uint64_t last_index = made_log_command(&logs[0], "DEL removed set");
    (void)made_log_command(&logs[0], "DEL kept");
    progress = 0;
    CU_ASSERT_EQUAL(replay_into(0, last_index, false), RESULT_OK);
    struct ctl_parts *parts = open_parts(FIRST);
    CU_ASSERT(has(parts->dbs, "kept", "x") && has(parts->dbs, "changed", "y"));
    CU_ASSERT(has(parts->dbs, "removed", "-") && has(parts->dbs, "added", "y"));
    CU_ASSERT_EQUAL(parts->dbs[0].meta.index, last_index);
    CU_ASSERT_FALSE(has_large_value(FIRST));
    CU_ASSERT(progress > 40000);
    CU_ASSERT_EQUAL(count_files(), 2);
    ctl_parts_close(parts);
    end();
}

UNIT_TEST(shard_replay, copies_the_snapshot_if_no_data_changes)
{
    uint8_t replica_state[STATE_REPLICA_STATE_BYTES_MAX];
    struct state_meta meta;
    begin(0);
    (void)made_log_mark(&logs[0], 0);
    (void)made_log_check(&logs[0], 0, 0);
    replay_all(0);
    CU_ASSERT_EQUAL(backup_file_verify(paths[FIRST], &meta, replica_state), RESULT_OK);
    CU_ASSERT_EQUAL(meta.index, made_log_last(&logs[0]));
    CU_ASSERT_EQUAL(meta.clock_ms, logs[0].clock_ms);
    CU_ASSERT_EQUAL(meta.state_hash, logs[0].meta.state_hash); /* the mark was not applied */

    logs[0].read_count = 0;
    CU_ASSERT_EQUAL(replay_into(0, made_log_last(&logs[0]) + 1, false), RESULT_CORRUPT);
    end();
}

UNIT_TEST(shard_replay, reads_the_log_again_after_a_late_skip)
{
    begin(0);
    const uint64_t index = made_log_command(&logs[0], "SET undone x");
    for (uint32_t i = 0; i < 300; i++) {
        (void)made_log_mark(&logs[0], index);
    }
    const uint64_t last_index = made_log_skip(&logs[0], index);
    write_snapshot(&logs[0]);
    CU_ASSERT_EQUAL(replay_into(0, last_index, false), RESULT_CONFLICT);
    logs[0].read_count = 0;
    CU_ASSERT_EQUAL(replay_into(0, last_index, true), RESULT_OK);
    struct ctl_parts *parts = open_parts(FIRST);
    CU_ASSERT(has(parts->dbs, "undone", "-"));
    ctl_parts_close(parts);
    end();
}

/* Archives the snapshot, and each entry but the lost one as a segment. */
static void put_archive(const struct made_log *log, const struct archive_source *source,
                        const struct archive_group *group, uint64_t lost_index)
{
    struct archive archive;
    struct buf bytes = {0};
    CU_ASSERT_FATAL(archive_open(&archive, source, NULL));
    archive.cluster = group->id;

    write_snapshot(log);
    FILE *file = fopen(paths[SNAPSHOT], "re");
    CU_ASSERT_PTR_NOT_NULL_FATAL(file);
    for (int byte; (byte = getc(file)) != EOF;) {
        buf_append_byte(&bytes, (uint8_t)byte);
    }
    (void)fclose(file);
    struct archive_tree tree = archive_tree_of(&archive, ARCHIVE_FILES, group);
    struct archive_object object = {.key = 1, .detail = buf_size(&bytes)};
    struct archive_snapshot snapshot = {.index = MADE_SNAPSHOT_INDEX, .set = 1};
    CU_ASSERT(archive_tree_put(&tree, &object, buf_slice(&bytes)));
    archive_snapshot_add(&snapshot, object);
    CU_ASSERT(archive_snapshot_put(&archive, group, &snapshot));
    mem_free(snapshot.files);

    tree = archive_tree_of(&archive, ARCHIVE_LOG, group);
    for (const struct raft_entry *entry = log->entries; entry < log->entries + log->count;
         entry++) {
        const struct archive_span span = {.first = entry->index, .last = entry->index};
        buf_truncate(&bytes, 0);
        archive_segment_put_head(&archive, group, &span, &bytes);
        entry_run_put(&bytes, entry);
        bytes_put_u64(&bytes, span.last_checksum);
        object = (struct archive_object){.key = span.last, .detail = span.first};
        CU_ASSERT(entry->index == lost_index ||
                  archive_tree_put(&tree, &object, buf_slice(&bytes)));
    }
    buf_deinit(&bytes);
    archive_close(&archive);
}

UNIT_TEST(shard_replay, an_archived_state_needs_the_log_only_until_a_leader_has_applied_it)
{
    const struct archive_source source = {.location = fixture.directory};
    struct archive_group group = {0, {{1}}};
    begin(0);
    const uint64_t first = made_log_command(&logs[0], "SET kept x");
    const uint64_t cut = made_log_command(&logs[0], "SET undone x");
    (void)made_log_mark(&logs[0], first);
    (void)made_log_skip(&logs[0], cut);
    (void)made_log_mark(&logs[0], cut);
    const uint64_t lost = made_log_command(&logs[0], "DEL kept");
    (void)made_log_mark(&logs[0], lost);
    put_archive(&logs[0], &source, &group, lost);
    struct archived_shard shard = {.relatives = {&group, 1, 1}, .until.index = cut};
    CU_ASSERT_EQUAL_FATAL(archived_shard_fetch(&source, &shard, paths[FIRST]), CTL_OK);
    struct ctl_parts *parts = open_parts(FIRST);
    CU_ASSERT(has(parts->dbs, "kept", "x") && has(parts->dbs, "undone", "-"));
    ctl_parts_close(parts);
    end();
}

UNIT_TEST(shard_replay, backs_up_whole_transactions)
{
    begin(2);
    const uint64_t lock = made_log_lock(&logs[1], "a", NULL);
    (void)made_log_lock(&logs[1], "{a}open", "SET {a}open x");
    (void)made_log_commit(&logs[0], &(struct made_commit){"SET b x", lock, "SET a y", 0});
    struct ctl_parts *parts = back_up(2, 1);
    CU_ASSERT_EQUAL(parts->set.count, 2);
    CU_ASSERT(has(&parts->dbs[0], "b", "x") && has(&parts->dbs[1], "a", "y"));
    CU_ASSERT(has(&parts->dbs[1], "{a}open", "-"));
    CU_ASSERT_EQUAL(parts->dbs[0].meta.index, made_log_last(&logs[0])); /* it was not loaded */
    CU_ASSERT_EQUAL(count_files(), 2);
    ctl_parts_close(parts);
    end();
}

UNIT_TEST(shard_replay, backs_up_one_shard_as_a_set_and_an_unsharded_cluster_as_a_file)
{
    for (uint32_t shards_count = 0; shards_count <= 1; shards_count++) {
        begin(shards_count);
        (void)made_log_command(&logs[0], "SET a x");
        struct ctl_parts *parts = back_up(1, 1);
        CU_ASSERT_EQUAL(parts->set.count, shards_count);
        CU_ASSERT(has(parts->dbs, "a", "x"));
        ctl_parts_close(parts);
        end();
    }
}

UNIT_TEST(shard_replay, writes_no_backup_from_a_damaged_state)
{
    const char *const states[] = {paths[FIRST]};
    struct stat status;
    begin(0);
    (void)made_log_command(&logs[0], "SET a x");
    replay_all(0);
    CU_ASSERT_EQUAL(truncate(paths[FIRST], 100), 0);
    CU_ASSERT_NOT_EQUAL(
        shard_replay_write_backup(&(struct replayed_point){states, 1, 1, NULL}, paths[BACKUP]),
        RESULT_OK);
    CU_ASSERT_NOT_EQUAL(stat(paths[BACKUP], &status), 0);
    end();
}

static struct shard_id find_restored_id(uint64_t identity)
{
    struct ctl_parts *parts = back_up(2, identity);
    const struct shard_id id = ctl_reshard_cluster(parts, 3);
    ctl_parts_close(parts);
    return id;
}

UNIT_TEST(shard_replay, gives_one_cluster_id_to_all_restores_of_a_point)
{
    begin(2);
    (void)made_log_command(&logs[1], "SET a x");
    const struct shard_id first = find_restored_id(1);
    const struct shard_id of_other_point = find_restored_id(2);
    /* The snapshot of another node. */
    logs[1].meta.slots[0] = logs[1].meta.next_slot++;
    const struct shard_id again = find_restored_id(1);
    CU_ASSERT(shard_id_equals(&first, &again));
    CU_ASSERT_FALSE(shard_id_equals(&first, &of_other_point));
    end();
}

/* ---- The time of a backup. The log's clock begins at 22:13:20. ---- */

/* Each %s in the words is the directory of the fixture. */
static void check_command(const char *words, enum ctl_exit status, const char *out)
{
    struct buf line = {0};
    for (const char *at; (at = strstr(words, "%s")) != NULL; words = at + 2) {
        buf_append_format(&line, "%.*s%s", (int)(at - words), words, fixture.directory);
    }
    buf_append(&line, words, strlen(words) + 1);
    (void)command_line_check(
        &(struct command_line){(const char *)buf_slice(&line).bytes, status, out, "..."});
    buf_deinit(&line);
}

static void add_to_series(uint32_t shards_count)
{
    char path[4 * FIXTURE_PATH_BYTES];
    ctl_parts_close(back_up(shards_count, 1));
    (void)mkdir(fixture_path(&fixture, "series"), 0700);
    (void)snprintf(path, sizeof(path), "%s/series/%s", fixture.directory,
                   backup_name_of(1, made_log_last(&logs[shards_count - 1])).text);
    CU_ASSERT_EQUAL(rename(paths[BACKUP], path), 0);
}

UNIT_TEST(shard_replay, a_backup_is_not_dated_before_a_write_that_it_has)
{
    for (uint32_t count = 1; count <= 2; count++) {
        struct made_log *log = &logs[count - 1];
        begin(count == 1 ? 0 : count);
        (void)made_log_command(log, "SET a early");
        add_to_series(count);
        log->lead_ms = 96;
        (void)made_log_command(log, "SET a late");
        add_to_series(count);
        check_command("restore %s/series %s/a --id a --until 2023-11-14T22:13:20.097Z", CTL_OK,
                      "...22:13:20.001...");
        check_command("restore %s/series %s/b --id a --until 2023-11-14T22:13:20.098Z", CTL_OK,
                      "...22:13:20.098...");
        check_command("verify %s/series", CTL_OK, "...22:13:20.098...");
        check_command("verify %s/b", CTL_OK, "...22:13:20.098...");
        end();
    }
}

UNIT_TEST(shard_replay, a_state_keeps_the_date_of_its_last_write_when_it_is_loaded)
{
    struct backup_time time;
    begin(0);
    logs[0].lead_ms = 96;
    (void)made_log_command(&logs[0], "SET a x");
    const int64_t dated_ms = logs[0].clock_ms + logs[0].lead_ms;
    replay_all(0);
    CU_ASSERT_EQUAL(rename(paths[FIRST], paths[SNAPSHOT]), 0);
    logs[0].lead_ms = 0;
    CU_ASSERT_EQUAL(replay_into(0, made_log_command(&logs[0], "SET b x"), false), RESULT_OK);
    CU_ASSERT_EQUAL(backup_time_read(paths[FIRST], &time), RESULT_OK);
    CU_ASSERT_EQUAL(time.time_ms, dated_ms);
    CU_ASSERT_EQUAL(time.epoch_ms, 0);
    end();
}

UNIT_TEST(shard_replay, a_restore_into_shards_prints_the_time_without_the_epoch)
{
    begin(0);
    buf_clear(&logs[0].replica_state);
    replicated_state_encode(&(struct replicated_state){.settings = {LEVEL_LATEST, 5000, .json = 0}},
                            &logs[0].replica_state);
    logs[0].meta.replica_state = buf_slice(&logs[0].replica_state);
    add_to_series(1);
    check_command("restore %s/series %s/a --id a --shard 0/2", CTL_OK, "...22:13:15...");
    end();
}
