/* test_log_files.c -- a log that lies in several files: written once each, and gone as a whole. */
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/unit.h"
#include "storage/file/file_copy.h"
#include "storage/log/log_store_internal.h"
#include "storage/offline/offline.h"
#include "storage/sqlite/sqlite_file.h"
#include "unit/storage/fixture.h"

enum {
    WAL_BYTES = 32 * 1024, /* so that a file is full with 128 KB */
    PAYLOAD_BYTES = 6000,
    ENTRIES = 200, /* of several files */
    POLL_MICROSECONDS = 500,
    POLLS_MAX = 60000,
};

static struct blob *payload_of(uint64_t index, uint64_t term)
{
    struct blob *payload = blob_create(PAYLOAD_BYTES);
    memset(payload->bytes, (int)('a' + (index + term) % 26), payload->size);
    return payload;
}

/* Writes entries from an index on, cutting off what was there. */
static void write_from(struct fixture *fixture, uint64_t index, uint64_t upto_index)
{
    for (; index <= upto_index; index++) {
        struct blob *payload = payload_of(index, fixture->term);
        struct raft_entry entry = {
            .index = index, .term = fixture->term, .type = RAFT_ENTRY_COMMAND, .payload = payload};
        struct raft_persist persist = {
            .id = ++fixture->persist_id,
            .hard_state_changed = true,
            .hard_state = {.term = fixture->term},
            .truncate_from = index <= fixture->last_index ? index : 0,
            .entries = &entry,
            .entries_count = 1,
        };
        log_store_submit(fixture->store, &persist);
        fixture->last_index = index;
        blob_release(payload);
        fixture_wait(fixture);
    }
}

static bool is_right(const struct raft_entry *entry, uint64_t index)
{
    struct blob *payload = payload_of(index, entry->term);
    bool fits =
        entry->index == index && slice_equals(blob_slice(entry->payload), blob_slice(payload));
    blob_release(payload);
    return fits;
}

/* Whether the log was found whole from behind base_index to last_index. */
static bool holds(const struct fixture *fixture, uint64_t base_index, uint64_t last_index)
{
    const struct log_recovery *recovery = &fixture->recovery;
    bool fits =
        recovery->base_index == base_index && recovery->entries_count == last_index - base_index;
    for (uint64_t i = 0; i < recovery->entries_count && fits; i++) {
        fits = is_right(&recovery->entries[i], base_index + 1 + i);
    }
    return fits;
}

static bool exists(const struct fixture *fixture, const char *name)
{
    return fixture_file_size(fixture, name) >= 0;
}

/* Waits until the store's thread has removed a file. */
static bool goes_away(const struct fixture *fixture, const char *name)
{
    for (int i = 0; i < POLLS_MAX && exists(fixture, name); i++) {
        (void)usleep(POLL_MICROSECONDS);
    }
    return !exists(fixture, name);
}

static void open_filled(struct fixture *fixture)
{
    fixture_init(fixture);
    fixture->options.wal_bytes_max = WAL_BYTES;
    CU_ASSERT_EQUAL_FATAL(fixture_open(fixture), RESULT_OK);
    write_from(fixture, 1, ENTRIES);
}

/* Leaves the files of a process that was killed. */
static void fill_and_die(struct fixture *fixture)
{
    if (fixture_open(fixture) != RESULT_OK) {
        _exit(1);
    }
    write_from(fixture, 1, ENTRIES);
    _exit(0);
}

static void prepare_killed(struct fixture *fixture)
{
    char messages[1024];
    fixture_init(fixture);
    fixture->options.wal_bytes_max = WAL_BYTES;
    CU_ASSERT_EQUAL_FATAL(fixture_in_child(fixture, fill_and_die, messages, sizeof(messages)), 0);
    CU_ASSERT_FATAL(exists(fixture, "raft.db.4"));
}

UNIT_TEST(log_files, a_long_log_is_found_whole)
{
    struct fixture fixture;
    open_filled(&fixture);
    CU_ASSERT(exists(&fixture, "raft.db.4"));
    fixture_reopen(&fixture);
    CU_ASSERT(holds(&fixture, 0, ENTRIES));
    write_from(&fixture, ENTRIES + 1, 2 * ENTRIES);
    fixture_reopen(&fixture);
    CU_ASSERT(holds(&fixture, 0, 2 * ENTRIES));
    fixture_deinit(&fixture);
}

UNIT_TEST(log_files, a_kill_loses_nothing)
{
    struct fixture fixture;
    prepare_killed(&fixture);
    CU_ASSERT_EQUAL_FATAL(fixture_open(&fixture), RESULT_OK);
    CU_ASSERT(holds(&fixture, 0, ENTRIES));
    fixture_deinit(&fixture);
}

/* A power failure may bring them back when a damaged log was moved aside. They are used again, but
 * never one that is in use. */
UNIT_TEST(log_files, wals_of_an_earlier_log_do_no_harm)
{
    static const char *const left[] = {"raft.db.1-wal", "raft.db.7-wal"};
    struct fixture fixture;
    char messages[1024];
    fixture_init(&fixture);
    fixture.options.wal_bytes_max = WAL_BYTES;
    for (size_t i = 0; i < sizeof(left) / sizeof(left[0]); i++) {
        FILE *wal = fopen(fixture_path(&fixture, left[i]), "w");
        CU_ASSERT_PTR_NOT_NULL_FATAL(wal);
        (void)fclose(wal);
    }
    CU_ASSERT_EQUAL(fixture_in_child(&fixture, fill_and_die, messages, sizeof(messages)), 0);
    CU_ASSERT_EQUAL_FATAL(fixture_open(&fixture), RESULT_OK);
    CU_ASSERT(holds(&fixture, 0, ENTRIES));
    fixture_deinit(&fixture);
}

/* Has the store read from an index on, and returns the term of that entry. */
static uint64_t read_back(struct fixture *fixture, uint64_t index)
{
    const struct raft_entry *entries = NULL;
    uint32_t count = 0;
    log_store_read(fixture->store, index);
    for (int i = 0; i < POLLS_MAX && count == 0; i++) {
        (void)usleep(POLL_MICROSECONDS);
        (void)log_store_completed(fixture->store);
        (void)log_store_get_read(fixture->store, &entries, &count);
    }
    CU_ASSERT_FATAL(count > 0);
    for (uint32_t i = 0; i < count; i++) {
        CU_ASSERT(is_right(&entries[i], index + i));
    }
    return entries[0].term;
}

UNIT_TEST(log_files, entries_of_every_file_are_read_back)
{
    struct fixture fixture;
    open_filled(&fixture);
    for (uint64_t index = 1; index <= ENTRIES; index += 7) {
        CU_ASSERT_EQUAL(read_back(&fixture, index), 1);
    }
    fixture_deinit(&fixture);
}

UNIT_TEST(log_files, a_log_of_many_files_needs_few_descriptors)
{
    enum { MANY = 8 * ENTRIES, DESCRIPTORS = 28 };
    struct fixture fixture;
    uint64_t limit = fixture_limit_descriptors(DESCRIPTORS);
    open_filled(&fixture);
    write_from(&fixture, ENTRIES + 1, MANY);
    CU_ASSERT(exists(&fixture, "raft.db.40"));
    for (uint64_t index = 1; index <= MANY; index += 97) {
        CU_ASSERT_EQUAL(read_back(&fixture, index), 1);
    }
    fixture_reopen(&fixture);
    CU_ASSERT(holds(&fixture, 0, MANY));
    fixture.term = 2;
    write_from(&fixture, ENTRIES, ENTRIES + 1); /* truncates into a file that is closed */
    log_store_compact(fixture.store, ENTRIES / 2);
    CU_ASSERT(goes_away(&fixture, "raft.db.1"));
    fixture_reopen(&fixture);
    CU_ASSERT(holds(&fixture, ENTRIES / 2, ENTRIES + 1));
    fixture_deinit(&fixture);
    fixture_restore_descriptors(limit);
}

static void read_from_a_cut_file(struct fixture *fixture)
{
    if (fixture_open(fixture) == RESULT_OK) {
        write_from(fixture, 1, 3 * ENTRIES);
        const char *name = "raft.db.1-wal";
        off_t bytes = fixture_file_size(fixture, name);
        if (truncate(fixture_path(fixture, name), bytes / 4) == 0) {
            for (uint64_t index = 1; index <= ENTRIES; index++) {
                (void)read_back(fixture, index);
            }
        }
    }
    _exit(0);
}

UNIT_TEST(log_files, damage_to_a_closed_file_is_noticed_when_it_is_read)
{
    struct fixture fixture;
    char messages[2048];
    fixture_init(&fixture);
    fixture.options.wal_bytes_max = WAL_BYTES;
    CU_ASSERT(fixture_in_child(&fixture, read_from_a_cut_file, messages, sizeof(messages)) != 0);
    CU_ASSERT_PTR_NOT_NULL(strstr(messages, "its last writes are missing"));
    fixture_deinit(&fixture);
}

UNIT_TEST(log_files, a_wal_that_is_being_copied_is_not_reused)
{
    static uint8_t before[WAL_BYTES];
    static uint8_t after[WAL_BYTES];
    struct fixture fixture;
    open_filled(&fixture);
    int reader = open(fixture_path(&fixture, "raft.db.2-wal"), O_RDONLY);
    CU_ASSERT_FATAL(file_read_at(reader, 0, before, sizeof(before)));
    log_store_compact(fixture.store, ENTRIES - 1);
    CU_ASSERT(goes_away(&fixture, "raft.db.3"));
    write_from(&fixture, ENTRIES + 1, 3 * ENTRIES);
    CU_ASSERT_FALSE(exists(&fixture, "raft.db.2-wal"));
    CU_ASSERT(file_read_at(reader, 0, after, sizeof(after)));
    CU_ASSERT_EQUAL(memcmp(before, after, sizeof(before)), 0);
    (void)close(reader);
    fixture_deinit(&fixture);
}

/* Opens the WAL of the third file after it has been reused for a later one. */
static int reuse_a_wal(struct fixture *fixture, off_t *bytes_before)
{
    struct stat before;
    struct stat status = {0};
    char name[32];
    CU_ASSERT_EQUAL_FATAL(stat(fixture_path(fixture, "raft.db.3-wal"), &before), 0);
    *bytes_before = before.st_size;
    log_store_compact(fixture->store, ENTRIES / 2);
    CU_ASSERT(goes_away(fixture, "raft.db.3"));
    while (exists(fixture, "raft.db.3-wal") && fixture->last_index < 3 * ENTRIES) {
        write_from(fixture, fixture->last_index + 1, fixture->last_index + 1);
    }
    write_from(fixture, fixture->last_index + 1, fixture->last_index + 4);
    for (int number = 4; number < ENTRIES && status.st_ino != before.st_ino; number++) {
        (void)snprintf(name, sizeof(name), "raft.db.%d-wal", number);
        (void)stat(fixture_path(fixture, name), &status);
    }
    CU_ASSERT_EQUAL_FATAL(status.st_ino, before.st_ino);
    return open(fixture_path(fixture, name), O_RDONLY);
}

UNIT_TEST(log_files, a_reused_wal_keeps_its_length)
{
    struct fixture fixture;
    off_t bytes = 0;
    open_filled(&fixture);
    int wal = reuse_a_wal(&fixture, &bytes);
    CU_ASSERT(bytes > WAL_BYTES && lseek(wal, 0, SEEK_END) >= bytes);
    (void)close(wal);
    fixture_deinit(&fixture);
}

static int count_spare_wals(const struct fixture *fixture)
{
    int count = 0;
    for (int number = 1; number < ENTRIES; number++) {
        char name[32];
        (void)snprintf(name, sizeof(name), "raft.db.%d", number);
        bool has_file = exists(fixture, name);
        (void)snprintf(name, sizeof(name), "raft.db.%d-wal", number);
        count += !has_file && exists(fixture, name);
    }
    return count;
}

UNIT_TEST(log_files, spare_wals_go_when_the_load_ends_or_space_is_short_or_data_was_deleted)
{
    enum { LOAD_ENDS, IS_SHORT, IS_DELETED };
    for (int cause = LOAD_ENDS; cause <= IS_DELETED; cause++) {
        int kept = cause == LOAD_ENDS ? RAFT_DB_SPARE_WALS : 0;
        struct fixture fixture;
        open_filled(&fixture);
        write_from(&fixture, ENTRIES + 1, 2 * ENTRIES);
        (void)log_store_keep(fixture.store, 0, false);
        log_store_compact(fixture.store, 2 * ENTRIES - 1);
        CU_ASSERT(goes_away(&fixture, "raft.db.12") && count_spare_wals(&fixture) >= 11);
        for (int second = 0; second < (cause == LOAD_ENDS ? 2 * SPARES_WINDOW : 1); second++) {
            (void)log_store_keep(fixture.store, 0, cause == IS_SHORT);
        }
        if (cause == IS_DELETED) {
            log_store_drop_spares(fixture.store);
        }
        for (int i = 0; i < POLLS_MAX && count_spare_wals(&fixture) > kept; i++) {
            (void)usleep(POLL_MICROSECONDS);
        }
        CU_ASSERT(count_spare_wals(&fixture) <= kept);
        fixture_deinit(&fixture);
    }
}

static uint64_t last_index_before_kill;

static void reuse_wals_and_die(struct fixture *fixture)
{
    if (fixture_open(fixture) != RESULT_OK) {
        _exit(1);
    }
    write_from(fixture, 1, ENTRIES / 2);
    log_store_compact(fixture->store, ENTRIES / 2 - 1);
    (void)goes_away(fixture, "raft.db.3");
    write_from(fixture, ENTRIES / 2 + 1, last_index_before_kill);
    _exit(0);
}

/* The kills fall at the start, in the middle and at the end of a reused WAL. */
UNIT_TEST(log_files, old_frames_in_a_reused_wal_are_ignored_after_a_kill)
{
    for (uint64_t more = 20; more < 32; more += 2) {
        struct fixture fixture;
        char messages[1024];
        fixture_init(&fixture);
        fixture.options.wal_bytes_max = WAL_BYTES;
        last_index_before_kill = ENTRIES / 2 + more;
        CU_ASSERT_EQUAL(fixture_in_child(&fixture, reuse_wals_and_die, messages, sizeof(messages)),
                        0);
        CU_ASSERT_EQUAL_FATAL(fixture_open(&fixture), RESULT_OK);
        CU_ASSERT(holds(&fixture, ENTRIES / 2 - 1, last_index_before_kill));
        fixture_deinit(&fixture);
    }
}

/* A full file still has the rows that a truncation has cut off. */
UNIT_TEST(log_files, what_was_cut_off_is_not_read_back)
{
    struct fixture fixture;
    open_filled(&fixture);
    fixture.term = 2;
    write_from(&fixture, 50, 52);
    CU_ASSERT_EQUAL(read_back(&fixture, 49), 1);
    CU_ASSERT_EQUAL(read_back(&fixture, 50), 2);
    fixture_deinit(&fixture);
}

/* SQLite opens a WAL with the first read, and before that reports a checkpoint that did nothing. */
UNIT_TEST(log_files, a_checkpoint_before_any_read_empties_the_wal)
{
    struct fixture fixture;
    struct sqlite_file file;
    prepare_killed(&fixture);
    CU_ASSERT(fixture_file_size(&fixture, "raft.db.2-wal") > 0);
    sqlite_file_init(&file, fixture_path(&fixture, "raft.db.2"), "it is a test's");
    CU_ASSERT_EQUAL_FATAL(sqlite_file_connect(&file), RESULT_OK);
    CU_ASSERT_EQUAL(sqlite_file_checkpoint(&file, SQLITE_CHECKPOINT_TRUNCATE), RESULT_OK);
    CU_ASSERT_EQUAL(fixture_file_size(&fixture, "raft.db.2-wal"), 0);
    sqlite_file_close(&file, false);
    fixture_deinit(&fixture);
}

/* Large rows stay where they were written: nothing is copied from a WAL into its database. */
UNIT_TEST(log_files, large_entries_are_written_once)
{
    enum { LARGE_BYTES = 40 * 1024, COUNT = 60, LONG_WAL_BYTES = 4 * WAL_BYTES };
    struct fixture fixture;
    struct log_store_stats stats;
    fixture_init(&fixture);
    fixture.options.wal_bytes_max = LONG_WAL_BYTES;
    CU_ASSERT_EQUAL_FATAL(fixture_open(&fixture), RESULT_OK);
    struct blob *payload = blob_create(LARGE_BYTES);
    memset(payload->bytes, 'l', payload->size);
    for (uint64_t index = 1; index <= COUNT; index++) {
        struct raft_entry entry = {.index = index, .type = RAFT_ENTRY_COMMAND, .payload = payload};
        struct raft_persist persist = {
            .id = ++fixture.persist_id, .entries = &entry, .entries_count = 1};
        log_store_submit(fixture.store, &persist);
        fixture_wait(&fixture);
    }
    blob_release(payload);
    log_store_get_stats(fixture.store, &stats);
    CU_ASSERT_EQUAL(stats.checkpoints, 0);
    CU_ASSERT(fixture_file_size(&fixture, "raft.db.1") < LONG_WAL_BYTES);
    CU_ASSERT(fixture_file_size(&fixture, "raft.db.1-wal") > LARGE_BYTES);
    fixture_deinit(&fixture);
}

UNIT_TEST(log_files, files_that_the_log_begins_behind_go)
{
    struct fixture fixture;
    open_filled(&fixture);
    log_store_compact(fixture.store, ENTRIES - 1);
    CU_ASSERT(goes_away(&fixture, "raft.db-wal"));
    CU_ASSERT(goes_away(&fixture, "raft.db.1"));
    CU_ASSERT(goes_away(&fixture, "raft.db.2"));
    CU_ASSERT(fixture_file_size(&fixture, "raft.db") < WAL_BYTES);
    fixture_reopen(&fixture);
    CU_ASSERT(holds(&fixture, ENTRIES - 1, ENTRIES));
    /* What is written then goes into WALs that were used before. */
    write_from(&fixture, ENTRIES + 1, 3 * ENTRIES);
    log_store_compact(fixture.store, 2 * ENTRIES);
    write_from(&fixture, 3 * ENTRIES + 1, 4 * ENTRIES);
    fixture_reopen(&fixture);
    CU_ASSERT(holds(&fixture, 2 * ENTRIES, 4 * ENTRIES));
    fixture_deinit(&fixture);
}

/* Another leader's entries take the place of many that were not committed. */
UNIT_TEST(log_files, a_truncation_may_reach_into_full_files)
{
    struct fixture fixture;
    open_filled(&fixture);
    fixture.term = 2;
    write_from(&fixture, 50, 50);
    fixture_reopen(&fixture);
    CU_ASSERT(holds(&fixture, 0, 50));
    CU_ASSERT_EQUAL(fixture.recovery.entries[49].term, 2);
    CU_ASSERT_EQUAL(fixture.recovery.entries[48].term, 1);
    write_from(&fixture, 51, 2 * ENTRIES);
    fixture.term = 3;
    write_from(&fixture, 40, 41);
    log_store_compact(fixture.store, 40); /* It was another one before. */
    write_from(&fixture, 42, 42);
    fixture_reopen(&fixture);
    CU_ASSERT(holds(&fixture, 40, 42));
    CU_ASSERT_EQUAL(fixture.recovery.entries[0].term, 3);
    write_from(&fixture, 43, ENTRIES);
    fixture_reopen(&fixture);
    CU_ASSERT(holds(&fixture, 40, ENTRIES));
    fixture_deinit(&fixture);
}

UNIT_TEST(log_files, a_reset_leaves_none_of_them)
{
    struct fixture fixture;
    open_filled(&fixture);
    log_store_reset(fixture.store, 50, 1);
    CU_ASSERT(goes_away(&fixture, "raft.db.1"));
    fixture.last_index = 50;
    write_from(&fixture, 51, 52);
    fixture_reopen(&fixture);
    CU_ASSERT(holds(&fixture, 50, 52));
    fixture_deinit(&fixture);
}

/* ---- Damage ---- */

static bool refuses(struct fixture *fixture, const char *part)
{
    return fixture_open(fixture) == RESULT_CORRUPT && fixture_message_has(part) &&
           fixture_message_has("restore it from its peers");
}

UNIT_TEST(log_files, a_missing_file_is_noticed)
{
    static const struct {
        const char *name;
        const char *message;
    } cases[] = {
        {"raft.db", "raft.db is damaged: the file is missing"},
        {"raft.db.1", "raft.db.1 is missing, but the Raft log continues in it"},
        {"raft.db.3", "raft.db.3 is missing, but the Raft log continues in it"},
        {"raft.db-wal", "the node did not stop cleanly"},
        {"raft.db.1-wal", "raft.db.1 is damaged: the node did not stop cleanly"},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct fixture fixture;
        prepare_killed(&fixture);
        CU_ASSERT_EQUAL(unlink(fixture_path(&fixture, cases[i].name)), 0);
        CU_ASSERT(refuses(&fixture, cases[i].message));
        CU_ASSERT(refuses(&fixture, cases[i].message)); /* Nor has looking hidden it. */
        if (!fixture_message_has(cases[i].message)) {
            (void)fprintf(stderr, "%s: %s\n", cases[i].name, fixture_messages());
        }
        fixture_deinit(&fixture);
    }
}

/* The WAL of one file beside another: all in it verifies. */
UNIT_TEST(log_files, a_wal_of_another_file_is_noticed)
{
    struct fixture fixture;
    char from[FIXTURE_PATH_BYTES + 64];
    prepare_killed(&fixture);
    (void)snprintf(from, sizeof(from), "%s", fixture_path(&fixture, "raft.db.1-wal"));
    CU_ASSERT_EQUAL(rename(from, fixture_path(&fixture, "raft.db.2-wal")), 0);
    CU_ASSERT(refuses(&fixture, "raft.db.1 is damaged"));
    CU_ASSERT_EQUAL(rename(fixture_path(&fixture, "raft.db.3-wal"), from), 0);
    CU_ASSERT(
        refuses(&fixture, "raft.db.1 is damaged: it holds data that belongs to another log file"));
    fixture_deinit(&fixture);
}

/* A file that forgot that the log goes on would hide all that came behind it. */
UNIT_TEST(log_files, a_lost_end_in_the_middle_is_noticed)
{
    struct fixture fixture;
    open_filled(&fixture);
    fixture_close(&fixture);
    fixture_sql_on(&fixture, "raft.db.1", "DELETE FROM meta WHERE name = 'next'");
    FILE *wal = fopen(fixture_path(&fixture, "raft.db.1-wal"), "w"); /* SQL has folded it in. */
    CU_ASSERT_PTR_NOT_NULL_FATAL(wal);
    (void)fclose(wal);
    CU_ASSERT(refuses(&fixture, "the log continues in file number 2, but the end of this file"));
    fixture_deinit(&fixture);
}

/* ---- Versions and tools ---- */

/* Version 0.1.0 reads a log that never left raft.db, and refuses any other. */
UNIT_TEST(log_files, the_format_changes_with_the_second_file)
{
    struct fixture fixture;
    fixture_init(&fixture);
    fixture.options.wal_bytes_max = WAL_BYTES;
    CU_ASSERT_EQUAL_FATAL(fixture_open(&fixture), RESULT_OK);
    write_from(&fixture, 1, 3);
    fixture_close(&fixture);
    static const char check[] = "CREATE TABLE check_version (n CHECK (n = %d));"
                                "INSERT INTO check_version SELECT value FROM meta"
                                " WHERE name = 'format_version'; DROP TABLE check_version";
    char sql[sizeof(check) + 8];
    (void)snprintf(sql, sizeof(sql), check, 3);
    fixture_sql(&fixture, sql);
    CU_ASSERT_EQUAL_FATAL(fixture_open(&fixture), RESULT_OK);
    write_from(&fixture, 4, ENTRIES);
    fixture_close(&fixture);
    (void)snprintf(sql, sizeof(sql), check, 4);
    fixture_sql(&fixture, sql);
    CU_ASSERT_EQUAL_FATAL(fixture_open(&fixture), RESULT_OK);
    CU_ASSERT(holds(&fixture, 0, ENTRIES));
    fixture_deinit(&fixture);
}

/* So that a node may go back to that version while its cluster is one of both. */
UNIT_TEST(log_files, it_stays_in_one_file_until_it_may_not)
{
    struct fixture fixture;
    fixture_init(&fixture);
    fixture.options.wal_bytes_max = WAL_BYTES;
    fixture.options.is_in_one_file = true;
    CU_ASSERT_EQUAL_FATAL(fixture_open(&fixture), RESULT_OK);
    write_from(&fixture, 1, ENTRIES);
    CU_ASSERT_FALSE(exists(&fixture, "raft.db.1"));
    CU_ASSERT(fixture_file_size(&fixture, "raft.db-wal") < 4 * WAL_BYTES);
    log_store_use_files(fixture.store);
    write_from(&fixture, ENTRIES + 1, 2 * ENTRIES);
    CU_ASSERT(exists(&fixture, "raft.db.4"));
    fixture_reopen(&fixture); /* One that lies in several goes on in them. */
    write_from(&fixture, 2 * ENTRIES + 1, 3 * ENTRIES);
    CU_ASSERT(exists(&fixture, "raft.db.12"));
    fixture_reopen(&fixture);
    CU_ASSERT(holds(&fixture, 0, 3 * ENTRIES));
    fixture_deinit(&fixture);
}

static enum result count_entry(const struct raft_entry *entry, void *context)
{
    uint64_t *count = context;
    return is_right(entry, ++*count) ? RESULT_OK : RESULT_CORRUPT;
}

UNIT_TEST(log_files, a_log_at_rest_is_read_without_a_change)
{
    struct fixture fixture;
    struct offline_summary summary;
    uint64_t good_index = 0;
    uint64_t count = 0;
    prepare_killed(&fixture);
    off_t wal_bytes = fixture_file_size(&fixture, "raft.db.2-wal");
    CU_ASSERT_EQUAL(offline_read_log(fixture.directory, &summary, &good_index, count_entry, &count),
                    RESULT_OK);
    CU_ASSERT_EQUAL(count, ENTRIES);
    CU_ASSERT_EQUAL(good_index, ENTRIES);
    CU_ASSERT_EQUAL(summary.last_index, ENTRIES);
    CU_ASSERT_EQUAL(fixture_file_size(&fixture, "raft.db.2-wal"), wal_bytes);
    CU_ASSERT_EQUAL_FATAL(fixture_open(&fixture), RESULT_OK);
    CU_ASSERT(holds(&fixture, 0, ENTRIES));
    fixture_deinit(&fixture);
}
