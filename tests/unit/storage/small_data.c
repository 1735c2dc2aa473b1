/* small_data.c -- see small_data.h. */
#include "unit/storage/small_data.h"

#include <ctype.h>
#include <stdio.h>
#include <unistd.h>

#include "lib/unit.h"
#include "storage/log/kept_log.h"
#include "storage/offline/offline.h"
#include "storage/state/state_files.h"
#include "storage/state/state_merge.h"
#include "unit/storage/call_faults.h"

enum { PATHS = 8, TEXT_BYTES = 1024, LARGE_BYTES = STATE_DB_PART_BYTES + 100 };

const char *small_path(const struct fixture *fixture, const char *name)
{
    static char paths[PATHS][FIXTURE_PATH_BYTES + 64];
    static unsigned next;
    char *path = paths[next++ % PATHS];
    (void)snprintf(path, sizeof(paths[0]), "%s/%s", fixture->directory, name);
    return path;
}

bool small_exists(const struct fixture *fixture, const char *name)
{
    return access(small_path(fixture, name), F_OK) == 0;
}

void small_write_text(const struct fixture *fixture, const char *name, const char *text)
{
    FILE *file = fopen(small_path(fixture, name), "w");
    CU_ASSERT_PTR_NOT_NULL_FATAL(file);
    CU_ASSERT(fputs(text, file) >= 0);
    CU_ASSERT_EQUAL(fclose(file), 0);
}

const char *small_read_text(const struct fixture *fixture, const char *name)
{
    static char text[TEXT_BYTES];
    FILE *file = fopen(small_path(fixture, name), "r");
    if (file == NULL) {
        return "(no file)";
    }
    text[fread(text, 1, sizeof(text) - 1, file)] = '\0';
    (void)fclose(file);
    return text;
}

/* ---- States ---- */

struct state_store_options small_owner(const struct fixture *fixture)
{
    return (struct state_store_options){
        .directory = fixture->directory, .node_name = "node-1", .node_id = 11};
}

struct state_meta small_meta(const struct fixture *fixture, uint64_t index)
{
    struct state_meta meta = {.index = index,
                              .term = 1,
                              .configuration = fixture->bootstrap,
                              .next_slot = LIMIT_DATABASES + 1};
    memset(meta.configuration.cluster_id, SMALL_CLUSTER, RAFT_CLUSTER_ID_BYTES);
    for (uint32_t i = 0; i < LIMIT_DATABASES; i++) {
        meta.slots[i] = i + 1;
    }
    return meta;
}

static struct state_row row_of(const char *pair)
{
    static char value[LARGE_BYTES];
    if (pair[1] == '-') {
        return (struct state_row){.slot = 1, .type = STATE_ROW_REMOVED, .key = slice_of(pair, 1)};
    }
    size_t size = isupper((unsigned char)pair[1]) ? sizeof(value) : 1;
    memset(value, pair[1], size);
    return (struct state_row){.slot = 1,
                              .type = STATE_ROW_STRING,
                              .expiry_ms = INT64_MAX,
                              .modified_index = 1,
                              .key = slice_of(pair, 1),
                              .value = slice_of(value, size)};
}

void small_rows(const char *rows, struct buf *out)
{
    for (; *rows != '\0'; rows += 2) {
        struct state_row row = row_of(rows);
        state_row_encode(&row, out);
    }
}

enum result small_state_write(const struct fixture *fixture, const char *name, uint64_t index,
                              const char *rows, uint64_t built_on)
{
    struct state_db db;
    struct state_store_options owner = small_owner(fixture);
    enum result result =
        state_db_create(&db, small_path(fixture, name), &owner, STATE_LAYOUT_ROWS, 0);
    for (; *rows != '\0' && result == RESULT_OK; rows += 2) {
        struct state_row row = row_of(rows);
        result = state_db_add_row(&db, &row);
    }
    if (result != RESULT_OK) {
        state_db_close(&db, false);
        return result;
    }
    struct state_meta meta = small_meta(fixture, built_on);
    uint64_t stamp = state_meta_stamp(&meta);
    meta.index = index;
    return state_db_finish(&db, &meta, built_on == 0 ? NULL : &stamp);
}

void small_state(const struct fixture *fixture, const char *name, uint64_t index, const char *rows,
                 uint64_t built_on)
{
    CU_ASSERT_EQUAL(small_state_write(fixture, name, index, rows, built_on), RESULT_OK);
}

void small_state_in_three_files(struct fixture *fixture)
{
    small_state(fixture, "state.db", 1, "a1b1cC", 0);
    small_state(fixture, "state.db.1-1", 2, "a2b-d2", 1);
    small_state(fixture, "state.db.2-2", 3, "a3e3", 2);
}

void small_state_with_wal(const struct fixture *fixture, uint64_t index)
{
    struct state_db db;
    struct state_meta meta = small_meta(fixture, index);
    CU_ASSERT(state_db_open_file(&db, small_path(fixture, "state.db")) == RESULT_OK &&
              sqlite_file_configure(&db.file, 0) == RESULT_OK &&
              state_db_put_meta(&db, &meta) == RESULT_OK);
    state_db_close(&db, false);
}

static enum result describe_meta(void *context, const struct state_meta *meta)
{
    buf_append_format(context, "%u:", (unsigned)meta->index);
    return RESULT_OK;
}

static enum result describe_row(const struct state_row *row, void *context)
{
    buf_append_slice(context, row->key);
    buf_append_byte(context, row->value.size == 0 ? '-' : row->value.bytes[0]);
    return RESULT_OK;
}

static enum result describe_directory(const char *directory, struct buf *text)
{
    struct state_files files;
    struct state_merge *merge = NULL;
    const struct state_row *row = NULL;
    enum result result = state_files_open(&files, directory, NULL);
    if (result == RESULT_OK && files.count > 0) {
        (void)describe_meta(text, &files.meta);
        result = state_merge_open(&files, 0, files.count - 1, &merge);
    }
    while (merge != NULL && (result = state_merge_next(merge, &row)) == RESULT_OK && row != NULL) {
        (void)describe_row(row, text);
    }
    state_merge_close(merge);
    state_files_close(&files);
    return result;
}

static enum result describe_file(const char *path, struct buf *text)
{
    struct held_file file;
    struct state_file_reader reader = {text, describe_meta, describe_row};
    enum result result = state_file_hold(path, &file);
    result = result == RESULT_OK ? state_file_read(file, &reader) : result;
    file_ownership_release(file.descriptor);
    return result;
}

static bool take_and_compare(struct buf *text, enum result result, const char *expected)
{
    bool is_equal = result == RESULT_OK && slice_equals(buf_slice(text), slice_of_string(expected));
    buf_deinit(text);
    return is_equal;
}

bool small_state_is(const struct fixture *fixture, const char *name, const char *expected)
{
    struct buf text = {0};
    enum result result = name == NULL ? describe_directory(fixture->directory, &text)
                                      : describe_file(small_path(fixture, name), &text);
    return take_and_compare(&text, result, expected);
}

/* ---- Logs ---- */

enum result small_log_open(struct fixture *fixture, struct raft_db *db)
{
    bool created;
    memset(fixture->bootstrap.cluster_id, SMALL_CLUSTER, RAFT_CLUSTER_ID_BYTES);
    fixture->options.wal_bytes_max = SMALL_WAL_BYTES;
    return raft_db_open(db, &fixture->options, &created);
}

static enum result put_entry(struct fixture *fixture, struct raft_db *db, uint64_t from_index,
                             char text)
{
    struct buf payload = {0};
    if (text == '#') {
        raft_configuration_encode(&fixture->bootstrap, &payload);
    } else {
        buf_append_byte(&payload, (uint8_t)text);
    }
    struct raft_entry entry = {.index = from_index != 0 ? from_index : db->state.last_index + 1,
                               .term = fixture->term,
                               .type = text == '#' ? RAFT_ENTRY_CONFIGURATION : RAFT_ENTRY_COMMAND,
                               .payload = blob_copy(buf_slice(&payload))};
    struct raft_persist persist = {.hard_state_changed = true,
                                   .hard_state = {.term = fixture->term},
                                   .truncate_from = from_index,
                                   .entries = &entry,
                                   .entries_count = 1};
    enum result result = raft_db_put_unit(db, &persist);
    blob_release(entry.payload);
    buf_deinit(&payload);
    return result;
}

enum result small_log_put(struct fixture *fixture, struct raft_db *db, uint64_t from_index,
                          const char *entries)
{
    enum result result = raft_db_begin(db);
    for (size_t i = 0; entries[i] != '\0' && result == RESULT_OK; i++) {
        result = put_entry(fixture, db, i == 0 ? from_index : 0, entries[i]);
    }
    db->is_row_wanted = true;
    return result == RESULT_OK ? raft_db_commit(db) : result;
}

enum result small_log_next_file(struct raft_db *db, uint64_t ready_bytes)
{
    enum result result = RESULT_OK;
    while (result == RESULT_OK && !raft_db_has_next(db)) {
        result = raft_db_prepare_next(db, SMALL_WAL_BYTES, ready_bytes);
    }
    result = result == RESULT_OK ? raft_db_begin(db) : result;
    result = result == RESULT_OK ? raft_db_end_file(db) : result;
    result = result == RESULT_OK ? raft_db_commit(db) : result;
    if (result == RESULT_OK) {
        bool was_on = call_faults_off(); /* It asserts that failures are fatal. */
        raft_db_go_on(db);
        if (was_on) {
            call_faults_on();
        }
    }
    return result;
}

static enum result commit_up_to(struct raft_db *db, uint64_t index, bool compacts)
{
    struct raft_persist persist = {.commit_index = index};
    enum result result = raft_db_begin(db);
    db->is_row_wanted = true;
    result = result == RESULT_OK ? raft_db_put_unit(db, &persist) : result;
    result = result == RESULT_OK && compacts ? raft_db_compact(db, index) : result;
    return result == RESULT_OK ? raft_db_commit(db) : result;
}

enum result small_log_compact(struct raft_db *db, uint64_t index)
{
    enum result result = commit_up_to(db, index, true);
    while (result == RESULT_OK && raft_db_has_old_file(db)) {
        result = raft_db_remove_old_file(db);
    }
    return result;
}

void small_log(struct fixture *fixture, const char *script)
{
    struct raft_db db;
    struct kept_log kept;
    enum result result = small_log_open(fixture, &db);
    kept_log_open(&kept, fixture->directory);
    kept.is_on = true;
    db.kept = &kept;
    for (; *script != '\0' && result == RESULT_OK; script++) {
        if (*script == '|') {
            result = small_log_next_file(&db, 0);
        } else if (*script == '!') {
            result = commit_up_to(&db, db.state.last_index, false);
        } else if (*script == '<') {
            result = small_log_compact(&db, db.state.last_index);
        } else if (*script == '+') {
            fixture->term++;
        } else {
            result = small_log_put(fixture, &db, 0, (const char[]){*script, '\0'});
        }
    }
    CU_ASSERT_EQUAL(result, RESULT_OK);
    raft_db_close(&db, false);
    kept_log_close(&kept);
}

static enum result describe_entry(const struct raft_entry *entry, void *context)
{
    bool is_configuration = entry->type == RAFT_ENTRY_CONFIGURATION;
    buf_append_byte(context, is_configuration ? '#' : entry->payload->bytes[0]);
    return RESULT_OK;
}

bool small_log_is(const char *directory, const char *expected)
{
    struct buf text = {0};
    struct offline_summary summary;
    uint64_t good_index;
    enum result result = offline_read_log(directory, &summary, &good_index, describe_entry, &text);
    return take_and_compare(&text, result, expected);
}
