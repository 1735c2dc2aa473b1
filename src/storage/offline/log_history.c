/* log_history.c -- see log_history.h.
 *
 * Of an index that several files have the newest counts, as in the log itself. Whether two entries
 * were written one behind the other their chain tells (log_checksum.h): not so where the log was
 * dropped for a snapshot in between.
 */
#include "storage/offline/log_history.h"

#include "base/mem.h"
#include "storage/log/log_checksum.h"
#include "storage/sqlite/gather_vfs.h"

#define REMEDY                                                                                     \
    "the log history in this file cannot be read; move the file away (keep it), or use the log "   \
    "of another node"

/* ---- Opening ---- */

/* Opens a kept file as the one full file of a log. */
static enum result open_kept(const struct log_history *history, uint32_t number, struct raft_db *db)
{
    char path[PATH_MAX];
    *db = (struct raft_db){.directory = mem_copy_string(history->kept.directory), .number = number};
    raft_db_path(db->directory, number, path);
    sqlite_file_init(&db->file, path, REMEDY);
    db->file.vfs = gather_vfs_name();
    enum result result = sqlite_file_open(&db->file);
    if (result == RESULT_OK) {
        result = raft_db_read_owner(db, NULL);
    }
    if (result == RESULT_OK) {
        result = raft_db_load_state(db);
    }
    if (result == RESULT_NOT_FOUND) {
        return sqlite_file_corrupt(&db->file, "its last writes are missing");
    }
    return result == RESULT_OK ? raft_db_keep_full(db) : result;
}

/* A crash may have left one that lies in the log, too. */
static bool is_in_log(const struct log_history *history, uint32_t number)
{
    char path[PATH_MAX];
    raft_db_path(history->kept.directory, number, path);
    bool is_in_log = kept_log_is_same(path, history->db.file.path);
    for (uint32_t i = 0; i < history->db.full_count; i++) {
        char full_path[PATH_MAX];
        raft_db_path(history->db.directory, history->db.full[i].number, full_path);
        is_in_log = is_in_log || kept_log_is_same(path, full_path);
    }
    return is_in_log;
}

static enum result add_kept(struct log_history *history, uint32_t number)
{
    struct raft_db db;
    enum result result = open_kept(history, number, &db);
    if (result == RESULT_OK) {
        history->files[history->files_count++] =
            (struct log_history_file){.number = number,
                                      .after_index = db.full[0].after_index,
                                      .commit_index = db.full[0].commit_index};
    }
    raft_db_close(&db, false);
    return result;
}

/* The least index that the log's own files have. */
static uint64_t begin_of(const struct raft_db *db)
{
    uint64_t after_index = db->state.after_index;
    for (uint32_t i = 0; i < db->full_count; i++) {
        after_index = db->full[i].after_index < after_index ? db->full[i].after_index : after_index;
    }
    return after_index + 1;
}

enum result log_history_open(struct log_history *history, const char *directory,
                             uint64_t from_index)
{
    *history = (struct log_history){.files = NULL};
    enum result result = raft_db_open_as_is(&history->db, directory);
    if (result != RESULT_OK) {
        return result;
    }
    kept_log_open(&history->kept, directory);
    const struct raft_db_numbers *numbers = &history->kept.files;
    history->files = mem_alloc_zeroed(numbers->count + 1, sizeof(history->files[0]));
    uint64_t begin_index = begin_of(&history->db);
    for (uint32_t i = numbers->count; i > 0 && begin_index > from_index && result == RESULT_OK;
         i--) {
        if (is_in_log(history, numbers->numbers[i - 1])) {
            continue;
        }
        result = add_kept(history, numbers->numbers[i - 1]);
        uint64_t after_index =
            result == RESULT_OK ? history->files[history->files_count - 1].after_index : UINT64_MAX;
        begin_index = after_index < begin_index ? after_index + 1 : begin_index;
    }
    return result;
}

void log_history_close(struct log_history *history)
{
    mem_free(history->files);
    kept_log_close(&history->kept);
    raft_db_close(&history->db, false);
}

/* ---- Reading ---- */

struct reading {
    struct sqlite_file *file; /* that is read */
    uint64_t from_index;
    uint64_t commit_index; /* as the file tells that is read */
    uint64_t index;        /* of the last row; 0: none yet */
    uint64_t chain;
    offline_on_past_entry *on_entry;
    void *context;
};

static enum result read_row(sqlite3_stmt *row, void *context)
{
    struct reading *reading = context;
    struct slice payload = sqlite_file_column_bytes(row, 5);
    struct offline_past_entry past = {
        .entry = {.index = (uint64_t)sqlite3_column_int64(row, 0),
                  .term = (uint64_t)sqlite3_column_int64(row, 1),
                  .type = (enum raft_entry_type)sqlite3_column_int64(row, 2),
                  .payload = payload.size == 0 ? NULL : blob_copy(payload)},
        .chain = (uint64_t)sqlite3_column_int64(row, 4),
        .commit_index = reading->commit_index,
    };
    uint64_t checksum = log_checksum_of(&past.entry);
    past.follows =
        reading->index == 0 || (past.entry.index == reading->index + 1 &&
                                past.chain == log_checksum_chain(reading->chain, checksum));
    enum result result = RESULT_OK;
    if ((uint64_t)sqlite3_column_int64(row, 3) != checksum) {
        result = sqlite_file_corrupt(reading->file,
                                     "the log row of index %llu does not match its checksum",
                                     (unsigned long long)past.entry.index);
    }
    if (result == RESULT_OK) {
        reading->index = past.entry.index;
        reading->chain = past.chain;
        result = reading->on_entry(&past, reading->context);
    }
    blob_release(past.entry.payload);
    return result;
}

static enum result read_file(struct reading *reading, struct sqlite_file *file, uint64_t end)
{
    reading->file = file;
    return raft_db_each_row(file, reading->from_index, end, read_row, reading);
}

/* The last index for which a kept file counts. */
static uint64_t end_of_kept(const struct log_history *history, uint32_t at)
{
    uint64_t end = begin_of(&history->db) - 1;
    for (uint32_t i = 0; i < at; i++) {
        end = history->files[i].after_index < end ? history->files[i].after_index : end;
    }
    return end;
}

static enum result read_kept(struct log_history *history, struct reading *reading, uint32_t at)
{
    const uint64_t end = end_of_kept(history, at);
    if (end < reading->from_index) {
        return RESULT_OK;
    }
    struct raft_db db;
    enum result result = open_kept(history, history->files[at].number, &db);
    if (result == RESULT_OK) {
        reading->commit_index = history->files[at].commit_index;
        result = read_file(reading, &db.full[0].file, end);
    }
    raft_db_close(&db, false);
    return result;
}

enum result log_history_read(struct log_history *history, uint64_t from_index,
                             offline_on_past_entry *on_entry, void *context)
{
    struct raft_db *db = &history->db;
    struct reading reading = {.from_index = from_index, .on_entry = on_entry, .context = context};
    enum result result = RESULT_OK;
    for (uint32_t i = history->files_count; i > 0 && result == RESULT_OK; i--) {
        result = read_kept(history, &reading, i - 1);
    }
    for (uint32_t i = 0; i < db->full_count && result == RESULT_OK; i++) {
        reading.commit_index = db->full[i].commit_index;
        result = raft_db_full_open(db, &db->full[i]);
        if (result == RESULT_OK) {
            result = read_file(&reading, &db->full[i].file, raft_db_full_end(db, i));
        }
    }
    reading.commit_index = db->state.commit_index;
    return result == RESULT_OK ? read_file(&reading, &db->file, db->state.last_index) : result;
}
