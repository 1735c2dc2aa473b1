/* test_log_rows.c -- rows and files of the log that are wrong, and reading single entries. */
#include <errno.h>
#include <unistd.h>

#include "lib/unit.h"
#include "storage/log/log_checksum.h"
#include "storage/offline/offline.h"
#include "unit/storage/call_faults.h"
#include "unit/storage/small_data.h"

static struct fixture fixture;
static struct raft_db db;

static enum result read_log(void)
{
    struct offline_summary summary;
    uint64_t good_index;
    fixture_clear_messages();
    return offline_read_log(fixture.directory, &summary, &good_index, NULL, NULL);
}

/* Changes a file, and leaves an empty WAL beside it. */
static void damage(const char *name, const char *sql)
{
    char wal[32];
    (void)snprintf(wal, sizeof(wal), "%s-wal", name);
    fixture_sql_on(&fixture, name, sql);
    small_write_text(&fixture, wal, "");
}

static const struct {
    const char *name;
    const char *sql;
    enum result result;
    const char *message;
} damages[] = {
    {"raft.db", "UPDATE log SET type = -1", RESULT_CORRUPT, "has type -1 and 1 bytes"},
    {"raft.db", "UPDATE log SET type = 0", RESULT_CORRUPT, "has unknown type 0"},
    {"raft.db", "UPDATE log SET type = 255", RESULT_CORRUPT, "has unknown type 255"},
    {"raft.db", "UPDATE log SET type = 256", RESULT_CORRUPT, "has type 256 and 1 bytes"},
    {"raft.db", "UPDATE meta SET value = 1 WHERE name = 'format_version'", RESULT_VERSION,
     "has format version 1"},
    {"raft.db", "UPDATE meta SET value = value + 1 WHERE name = 'next'", RESULT_CORRUPT,
     "the row next of table meta does not match"},
    {"raft.db", "ALTER TABLE state DROP COLUMN vote", RESULT_CORRUPT,
     "table state is not in Quorum's"},
    {"raft.db.1", "DELETE FROM state", RESULT_CORRUPT, "log file, but its row in table state"},
    {"raft.db.1", "DELETE FROM meta WHERE name = 'file'", RESULT_CORRUPT,
     "first writes are missing"},
    {"raft.db.1", "DELETE FROM meta WHERE name = 'next'", RESULT_CORRUPT,
     "the end of this file is missing"},
    {"raft.db.2", "DELETE FROM state", RESULT_CORRUPT, "(term, vote and log end) is missing"},
};

UNIT_TEST(log_rows, each_kind_of_damage_is_named_once)
{
    for (size_t i = 0; i < sizeof(damages) / sizeof(damages[0]); i++) {
        fixture_init(&fixture);
        small_log(&fixture, strcmp(damages[i].name, "raft.db") == 0 ? "a|b" : "a|b|c");
        damage(damages[i].name, damages[i].sql);
        bool is_named = read_log() == damages[i].result &&
                        fixture_message_has(damages[i].message) &&
                        strchr(fixture_messages(), '\n')[1] == '\0';
        CU_assertImplementation(is_named, __LINE__, damages[i].sql, __FILE__, "", CU_FALSE);
        fixture_deinit(&fixture);
    }
}

/* Replaces the second of two entries of term 2 by one whose checksum and chain are right. */
static enum result read_with(uint64_t term, enum raft_entry_type type)
{
    struct raft_entry entry = {.index = 2, .term = term, .type = type};
    uint64_t first_term;
    uint64_t chain = 0;
    char sql[256];
    fixture_init(&fixture);
    small_log(&fixture, "+ab");
    CU_ASSERT(small_log_open(&fixture, &db) == RESULT_OK &&
              raft_db_read_place(&db, 1, &first_term, &chain) == RESULT_OK);
    raft_db_close(&db, false);
    uint64_t checksum = log_checksum_of(&entry);
    (void)snprintf(sql, sizeof(sql),
                   "REPLACE INTO log (idx, term, type, checksum, chain, payload)"
                   " VALUES (2, %d, %d, %lld, %lld, x'')",
                   (int)term, (int)type, (long long)checksum,
                   (long long)log_checksum_chain(chain, checksum));
    damage("raft.db", sql);
    enum result result = read_log();
    fixture_deinit(&fixture);
    return result;
}

UNIT_TEST(log_rows, a_row_that_verifies_must_also_make_sense)
{
    CU_ASSERT_EQUAL(read_with(1, RAFT_ENTRY_COMMAND), RESULT_CORRUPT);
    CU_ASSERT(fixture_message_has("index 2 has term 1, after term 2"));
    CU_ASSERT_EQUAL(read_with(3, RAFT_ENTRY_COMMAND), RESULT_CORRUPT);
    CU_ASSERT(fixture_message_has("index 2 has term 3"));
    CU_ASSERT_EQUAL(read_with(2, RAFT_ENTRY_CONFIGURATION), RESULT_CORRUPT);
    CU_ASSERT(fixture_message_has("index 2 is malformed"));
    CU_ASSERT_EQUAL(read_with(2, RAFT_ENTRY_COMMAND), RESULT_CORRUPT);
    CU_ASSERT(fixture_message_has("is not the one that was written last"));
}

/* Reads up to count entries, and returns how many came. */
static uint32_t read_some(uint64_t index, uint32_t count, uint64_t bytes_max)
{
    struct raft_entry entries[8];
    CU_ASSERT_EQUAL(raft_db_read_some(&db, index, bytes_max, entries, &count), RESULT_OK);
    for (uint32_t i = 0; i < count; i++) {
        CU_ASSERT(entries[i].index == index + i &&
                  entries[i].payload->bytes[0] == 'a' + index + i - 1);
        blob_release(entries[i].payload);
    }
    return count;
}

UNIT_TEST(log_rows, a_read_ends_at_the_first_of_its_limits)
{
    struct raft_entry entry = {.payload = blob_copy(SLICE_LITERAL("a"))};
    uint64_t bytes = raft_entry_bytes(&entry);
    blob_release(entry.payload);
    fixture_init(&fixture);
    small_log(&fixture, "a<bc|de|f");
    CU_ASSERT_EQUAL_FATAL(small_log_open(&fixture, &db), RESULT_OK);
    CU_ASSERT_EQUAL(read_some(1, 8, UINT64_MAX), 0);
    CU_ASSERT_EQUAL(read_some(2, 8, UINT64_MAX), 5);
    CU_ASSERT_EQUAL(read_some(7, 8, UINT64_MAX), 0);
    CU_ASSERT_EQUAL(read_some(2, 3, UINT64_MAX), 3);
    CU_ASSERT_EQUAL(read_some(2, 8, 2 * bytes), 2);
    CU_ASSERT_EQUAL(read_some(2, 8, 2 * bytes + 1), 3);
    raft_db_close(&db, false);
    fixture_deinit(&fixture);
}

UNIT_TEST(log_rows, a_row_that_is_damaged_while_the_log_is_open_is_noticed)
{
    struct raft_entry entry;
    uint64_t term;
    uint64_t chain;
    fixture_init(&fixture);
    small_log(&fixture, "abc");
    CU_ASSERT_EQUAL_FATAL(small_log_open(&fixture, &db), RESULT_OK);
    CU_ASSERT_EQUAL(sqlite_file_run(&db.file,
                                    "DELETE FROM log WHERE idx = 1; UPDATE log SET term = 9",
                                    "damage"),
                    RESULT_OK);
    CU_ASSERT_EQUAL(raft_db_read_place(&db, 1, &term, &chain), RESULT_CORRUPT);
    CU_ASSERT(fixture_message_has("index 1 is missing"));
    CU_ASSERT_EQUAL(raft_db_read_entry(&db, 2, &entry), RESULT_CORRUPT);
    CU_ASSERT(fixture_message_has("index 2 does not match its checksum"));
    raft_db_close(&db, false);
    fixture_deinit(&fixture);
}

UNIT_TEST(log_rows, the_full_file_that_was_used_least_recently_is_closed)
{
    fixture_init(&fixture);
    small_log(&fixture, "a|b|c|d|e|f|g|h|i|j|k|l");
    CU_ASSERT_EQUAL_FATAL(small_log_open(&fixture, &db), RESULT_OK);
    CU_ASSERT_EQUAL(read_some(4, 1, 1), 1); /* of file 3, the oldest that is open */
    CU_ASSERT_EQUAL(read_some(2, 1, 1), 1);
    for (uint32_t i = 0; i < db.full_count; i++) {
        CU_ASSERT_EQUAL(db.full[i].file.connection == NULL, i == 2 || i == 4);
    }
    raft_db_close(&db, false);
    fixture_deinit(&fixture);
}

UNIT_TEST(log_rows, a_full_file_that_has_lost_its_end_is_refused_each_time)
{
    struct raft_entry entry;
    fixture_init(&fixture);
    small_log(&fixture, "a|b|c");
    CU_ASSERT_EQUAL_FATAL(small_log_open(&fixture, &db), RESULT_OK);
    raft_db_full_close(&db.full[1]);
    damage("raft.db.1", "DELETE FROM meta WHERE name = 'next'");
    CU_ASSERT_EQUAL(raft_db_read_entry(&db, 2, &entry), RESULT_CORRUPT);
    CU_ASSERT_EQUAL(raft_db_read_entry(&db, 2, &entry), RESULT_CORRUPT);
    CU_ASSERT(fixture_message_has("its last writes are missing"));
    raft_db_close(&db, false);
    fixture_deinit(&fixture);
}

UNIT_TEST(log_rows, a_missing_file_is_named)
{
    fixture_init(&fixture);
    small_log(&fixture, "a|b<");
    CU_ASSERT_EQUAL(unlink(small_path(&fixture, "raft.db.1")), 0);
    CU_ASSERT(read_log() == RESULT_CORRUPT && fixture_message_has("raft.db.1 is missing"));
    fixture_deinit(&fixture);
}

UNIT_TEST(log_rows, a_later_file_that_was_used_is_never_removed)
{
    fixture_init(&fixture);
    small_log(&fixture, "a|b");
    damage("raft.db", "DELETE FROM meta WHERE name = 'next'");
    fixture_sql_on(&fixture, "raft.db.1", "SELECT * FROM state"); /* This folds its WAL in. */
    CU_ASSERT(fixture_open(&fixture) == RESULT_CORRUPT &&
              fixture_message_has("the end of this file is missing"));
    CU_ASSERT(small_exists(&fixture, "raft.db.1") && !small_exists(&fixture, "raft.db.1-wal"));
    fixture_deinit(&fixture);
}

UNIT_TEST(log_rows, an_unused_next_file_goes_at_a_start_but_not_when_the_log_is_read)
{
    fixture_init(&fixture);
    small_log(&fixture, "a");
    CU_ASSERT_EQUAL_FATAL(small_log_open(&fixture, &db), RESULT_OK);
    while (!raft_db_has_next(&db)) {
        CU_ASSERT_EQUAL_FATAL(raft_db_prepare_next(&db, SMALL_WAL_BYTES, 0), RESULT_OK);
    }
    raft_db_close(&db, false);
    CU_ASSERT(read_log() == RESULT_OK && small_exists(&fixture, "raft.db.1"));
    CU_ASSERT_EQUAL(small_log_open(&fixture, &db), RESULT_OK);
    CU_ASSERT(!small_exists(&fixture, "raft.db.1") && small_exists(&fixture, "raft.db.1-wal"));
    raft_db_close(&db, true);
    CU_ASSERT_FALSE(small_exists(&fixture, "raft.db.1-wal"));
    fixture_deinit(&fixture);
}

UNIT_TEST(log_rows, a_database_without_tables_is_a_new_log)
{
    fixture_init(&fixture);
    fixture_sql(&fixture, "PRAGMA journal_mode = WAL");
    CU_ASSERT(read_log() == RESULT_CORRUPT && fixture_message_has("it has no tables"));
    CU_ASSERT(fixture_open(&fixture) == RESULT_OK && fixture.recovery.created);
    fixture_deinit(&fixture);
}

UNIT_TEST(log_rows, only_the_exact_names_of_files_count)
{
    static const char *const names[] = {"raft.db",    "raft.db-wal",   "raft.db.0",
                                        "raft.db.01", "raft.db.2.new", "raft.db.7",
                                        "raft.db.3",  "raft.db.3-wal", "raft.db.5-wal"};
    struct raft_db_numbers files = {0};
    struct raft_db_numbers wals = {0};
    fixture_init(&fixture);
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        small_write_text(&fixture, names[i], "");
    }
    CU_ASSERT_EQUAL(raft_db_find_files(fixture.directory, &files, &wals), RESULT_OK);
    CU_ASSERT(files.count == 2 && files.numbers[0] == 3 && files.numbers[1] == 7);
    CU_ASSERT(wals.count == 1 && wals.numbers[0] == 5);
    CU_ASSERT(!raft_db_numbers_remove(&files, 5) && raft_db_numbers_remove(&files, 7));
    CU_ASSERT(raft_db_numbers_has(&files, 3) && !raft_db_numbers_has(&files, 7));
    raft_db_numbers_deinit(&files);
    raft_db_numbers_deinit(&wals);
    fixture_deinit(&fixture);
}

UNIT_TEST(log_rows, a_spare_wal_that_is_gone_is_not_missed)
{
    fixture_init(&fixture);
    small_write_text(&fixture, "raft.db.9-wal", "frames");
    CU_ASSERT_EQUAL_FATAL(small_log_open(&fixture, &db), RESULT_OK);
    call_faults_arm((struct call_fault){.calls = "rename", .error = ENOENT});
    CU_ASSERT_EQUAL(small_log_next_file(&db, 0), RESULT_OK);
    (void)call_faults_off();
    raft_db_close(&db, false);
    fixture_deinit(&fixture);
}

UNIT_TEST(log_rows, compacting_raises_the_commit_index_and_never_lowers_it)
{
    fixture_init(&fixture);
    small_log(&fixture, "abc!de");
    CU_ASSERT_EQUAL_FATAL(small_log_open(&fixture, &db), RESULT_OK);
    CU_ASSERT(raft_db_begin(&db) == RESULT_OK && raft_db_compact(&db, 2) == RESULT_OK);
    CU_ASSERT_EQUAL(db.state.commit_index, 3);
    call_faults_arm((struct call_fault){.calls = "step", .error = EIO});
    CU_ASSERT(raft_db_compact(&db, 4) == RESULT_IO && db.state.commit_index == 3);
    (void)call_faults_off();
    CU_ASSERT(raft_db_compact(&db, 5) == RESULT_OK && db.state.commit_index == 5);
    raft_db_close(&db, false);
    fixture_deinit(&fixture);
}

UNIT_TEST(log_rows, a_checkpoint_of_a_file_without_wal_is_refused)
{
    struct sqlite_file file;
    fixture_init(&fixture);
    fixture_sql(&fixture, "CREATE TABLE a (b)");
    sqlite_file_init(&file, small_path(&fixture, "raft.db"), "remedy");
    CU_ASSERT_EQUAL(sqlite_file_connect(&file), RESULT_OK);
    CU_ASSERT_EQUAL(sqlite_file_checkpoint(&file, SQLITE_CHECKPOINT_TRUNCATE), RESULT_CORRUPT);
    CU_ASSERT(fixture_message_has("it is not in write-ahead log mode"));
    struct sqlite_file_pragma unknown = {"no_such_setting", "1", "1"};
    CU_ASSERT_EQUAL(sqlite_file_set_pragma(&file, &unknown), RESULT_IO);
    CU_ASSERT(fixture_message_has("reads '' and must be '1'"));
    sqlite_file_close(&file, false);
    fixture_deinit(&fixture);
}

static void write_in_files(unsigned count)
{
    for (unsigned i = 0; i < count; i++) {
        CU_ASSERT_EQUAL(small_log_put(&fixture, &db, 0, "a"), RESULT_OK);
        CU_ASSERT_EQUAL(small_log_next_file(&db, 0), RESULT_OK);
    }
}

UNIT_TEST(log_rows, a_few_wals_of_old_files_stay_for_reuse_unless_they_have_another_name)
{
    fixture_init(&fixture);
    CU_ASSERT_EQUAL_FATAL(small_log_open(&fixture, &db), RESULT_OK);
    write_in_files(9);
    CU_ASSERT_EQUAL(link(small_path(&fixture, "raft.db.1-wal"), small_path(&fixture, "other")), 0);
    CU_ASSERT_EQUAL(small_log_compact(&db, 9), RESULT_OK);
    raft_db_close(&db, false);
    for (unsigned number = 1; number <= 8; number++) {
        char name[32];
        (void)snprintf(name, sizeof(name), "raft.db.%u-wal", number);
        CU_ASSERT_EQUAL(small_exists(&fixture, name), number >= 2 && number <= 7);
    }
    CU_ASSERT(read_log() == RESULT_OK && !small_exists(&fixture, "raft.db-wal"));
    fixture_deinit(&fixture);
}

UNIT_TEST(log_rows, an_old_file_stays_until_the_next_one_has_a_state_row)
{
    fixture_init(&fixture);
    CU_ASSERT_EQUAL_FATAL(small_log_open(&fixture, &db), RESULT_OK);
    CU_ASSERT_EQUAL(small_log_put(&fixture, &db, 0, "a"), RESULT_OK);
    CU_ASSERT_EQUAL(small_log_compact(&db, 1), RESULT_OK);
    call_faults_arm((struct call_fault){.calls = "fsync"});
    CU_ASSERT_EQUAL(small_log_next_file(&db, 0), RESULT_OK);
    CU_ASSERT_EQUAL(call_faults_report()->calls, 3); /* the file, its name, the name of its WAL */
    CU_ASSERT_FALSE(raft_db_has_old_file(&db));
    CU_ASSERT(small_log_put(&fixture, &db, 0, "b") == RESULT_OK && raft_db_has_old_file(&db));
    call_faults_arm((struct call_fault){.calls = "fsync"});
    CU_ASSERT_EQUAL(raft_db_remove_old_file(&db), RESULT_OK);
    CU_ASSERT_EQUAL(call_faults_report()->calls, 3); /* the emptied WAL, the new file, its name */
    raft_db_close(&db, false);
    fixture_deinit(&fixture);
}

UNIT_TEST(log_rows, a_file_that_is_missing_between_two_others_is_named)
{
    fixture_init(&fixture);
    CU_ASSERT(read_log() == RESULT_NOT_FOUND && !small_exists(&fixture, "raft.db"));
    small_log(&fixture, "a|b|c");
    CU_ASSERT_EQUAL(unlink(small_path(&fixture, "raft.db.1")), 0);
    CU_ASSERT(read_log() == RESULT_CORRUPT && fixture_message_has("raft.db.1 is missing"));
    fixture_deinit(&fixture);
}

UNIT_TEST(log_rows, a_full_file_whose_wal_was_folded_in_is_whole)
{
    fixture_init(&fixture);
    CU_ASSERT_EQUAL_FATAL(small_log_open(&fixture, &db), RESULT_OK);
    db.state.running = true;
    write_in_files(1);
    raft_db_close(&db, false);
    fixture_sql(&fixture, "SELECT * FROM state");
    CU_ASSERT(!small_exists(&fixture, "raft.db-wal") && small_log_is(fixture.directory, "a"));
    fixture_deinit(&fixture);
}

UNIT_TEST(log_rows, a_log_without_any_row_still_needs_its_state_row)
{
    fixture_init(&fixture);
    small_log(&fixture, "");
    damage("raft.db", "DELETE FROM state");
    CU_ASSERT(read_log() == RESULT_CORRUPT && fixture_message_has("log end) is missing"));
    CU_ASSERT(small_exists(&fixture, "raft.db-wal")); /* Reading leaves an empty one there. */
    fixture_deinit(&fixture);
}

UNIT_TEST(log_rows, the_next_file_is_never_more_than_prepared_when_its_wal_may_be_shorter)
{
    fixture_init(&fixture);
    small_log(&fixture, "a");
    CU_ASSERT_EQUAL_FATAL(small_log_open(&fixture, &db), RESULT_OK);
    for (int step = 0; !raft_db_has_next(&db); step++) {
        CU_ASSERT(raft_db_next_percent(&db) < 100);
        const uint64_t ready_bytes = step < 8 ? SMALL_WAL_BYTES : 0;
        CU_ASSERT_EQUAL_FATAL(raft_db_prepare_next(&db, SMALL_WAL_BYTES, ready_bytes), RESULT_OK);
    }
    raft_db_close(&db, true);
    fixture_deinit(&fixture);
}
