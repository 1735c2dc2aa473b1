/* raft_db_next.c -- from one file of the log to the next, and the end of those that are full.
 *
 * The next file is made ready in time, so that the change costs a commit nothing: its tables, its
 * WAL in full length, and a first transaction, which says whose the WAL is. The last transaction of
 * a file says that the log goes on: until then the next one counts for nothing.
 *
 * A WAL that grows costs twice the flush, for the file system writes down its new length each time.
 * So the WALs of deleted files are reused at their full length. The header is zeroed and flushed
 * before the WAL gets its new name. SQLite then writes a header with 64 new random bits of salt,
 * and accepts only frames that have this salt and continue the header's checksum, so the old frames
 * never count. Without a spare WAL, zeros are written as far as the caller finds them worthwhile.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/mem.h"
#include "base/min_max.h"
#include "storage/file/data_dir.h"
#include "storage/file/file_copy.h"
#include "storage/file/file_ownership.h"
#include "storage/file/storage_fatal.h"
#include "storage/log/kept_log.h"
#include "storage/log/raft_db.h"
#include "storage/sqlite/gather_vfs.h"

enum {
    WAL_HEADER_BYTES = 32,
    FILL_BYTES = 128 * 1024, /* of zeros, in one step */
    PAGE_BYTES = 4096,
    /* In wal_bytes_max: twice a full file. Only a huge transaction makes a longer WAL. */
    REUSED_WAL_FACTOR = 8,
};

enum stage { STAGE_SPARE, STAGE_TABLES, STAGE_WAL, STAGE_CONNECT, STAGE_READY };

struct raft_db_next {
    enum stage stage;
    struct raft_db db; /* the file alone */
    uint32_t wal_bytes_max;
    uint64_t ready_bytes;
    uint32_t steps; /* that are done */
};

/* ---- Files beside SQLite's hands ---- */

/* A full disk is the caller's to handle; after any other failure the process ends. */
static enum result failed(const char *what, const char *path)
{
    if (errno == ENOSPC || errno == EDQUOT) {
        return RESULT_FULL;
    }
    storage_fatal(what, path, strerror(errno),
                  "check the disk and the kernel's messages (dmesg) before starting again");
}

static enum result sync_directory(const struct raft_db *db)
{
    if (data_dir_sync(db->directory) == RESULT_OK) {
        return RESULT_OK;
    }
    storage_fatal("flush", db->directory, "its directory entries may not be on disk",
                  "check the disk and the kernel's messages (dmesg) before starting again");
}

/* Writes zeros to a file, which is made if need be, and flushes it. Page by page: the kernel keeps
 * what came in one call as one large page, of which a small commit then dirties the whole. */
static enum result write_zeros(const char *path, off_t offset, size_t size)
{
    static const uint8_t zeros[PAGE_BYTES];
    int descriptor = open(path, O_WRONLY | O_CREAT | O_CLOEXEC | O_NOFOLLOW, S_IRUSR | S_IWUSR);
    if (descriptor < 0) {
        return failed("open", path);
    }
    enum result result = RESULT_OK;
    for (size_t done = 0; done < size && result == RESULT_OK;) {
        size_t left = size - done;
        ssize_t put =
            pwrite(descriptor, zeros, left < PAGE_BYTES ? left : PAGE_BYTES, offset + (off_t)done);
        if (put < 0 && errno != EINTR) {
            result = failed("write", path);
        }
        done += put > 0 ? (size_t)put : 0;
    }
    if (result == RESULT_OK && fsync(descriptor) != 0) {
        result = failed("flush", path);
    }
    (void)close(descriptor);
    return result;
}

/* Whether a file that is kept has it, too. */
static bool has_other_name(const char *path)
{
    struct stat status;
    return stat(path, &status) == 0 && status.st_nlink > 1;
}

static void remove_file(const char *path)
{
    if (unlink(path) != 0 && errno != ENOENT) {
        (void)failed("remove", path);
    }
}

/* ---- Making the next file ready ---- */

static enum result set_all(struct sqlite_file *file, const struct sqlite_file_pragma *pragmas,
                           size_t count)
{
    enum result result = RESULT_OK;
    for (size_t i = 0; i < count && result == RESULT_OK; i++) {
        result = sqlite_file_set_pragma(file, &pragmas[i]);
    }
    return result;
}

/* Tables, whose they are, and one more word of table meta; no flush but that of the caller. */
static enum result make_tables(const struct raft_db *db, const char *path, enum raft_db_mark mark,
                               uint32_t value)
{
    static const struct sqlite_file_pragma quick[] = {
        {"page_size", "4096", NULL}, {"journal_mode", "OFF", "off"}, {"synchronous", "OFF", "0"}};
    static const struct sqlite_file_pragma lasting[] = {{"journal_mode", "WAL", "wal"}};
    struct raft_db made = {.owner = db->owner, .bootstrap = db->bootstrap};
    sqlite_file_init(&made.file, path, RAFT_DB_REMEDY_CORRUPT);
    made.file.access = SQLITE_FILE_CREATE;
    made.file.failures_are_fatal = true;
    enum result result = sqlite_file_connect(&made.file);
    if (result == RESULT_OK) {
        result = set_all(&made.file, quick, sizeof(quick) / sizeof(quick[0]));
    }
    if (result == RESULT_OK) {
        result = raft_db_create_tables(&made, mark, value);
    }
    if (result == RESULT_OK && mark == RAFT_DB_FILE) { /* It will be written. */
        result = set_all(&made.file, lasting, 1);
    }
    sqlite_file_close(&made.file, true);
    return result;
}

/* Under another name until it is whole. */
static enum result make_file(const struct raft_db *db, uint32_t number, enum raft_db_mark mark,
                             uint32_t value)
{
    char path[PATH_MAX];
    char new_path[PATH_MAX + 8];
    raft_db_path(db->directory, number, path);
    (void)snprintf(new_path, sizeof(new_path), "%s.new", path);
    remove_file(new_path);
    enum result result = make_tables(db, new_path, mark, value);
    if (result == RESULT_OK) {
        result = write_zeros(new_path, 0, 0); /* Flushes it. */
    }
    if (result == RESULT_OK && rename(new_path, path) != 0) {
        result = failed("rename", new_path);
    }
    if (result != RESULT_OK) {
        remove_file(new_path);
        return result;
    }
    return sync_directory(db);
}

/* A WAL of a file that is gone, if there is one, gets the name of the new one's. One that has that
 * name already must be the one, or it would pass for spare while it is in use. */
static enum result take_spare_wal(struct raft_db *db, uint32_t number)
{
    if (db->spare_wals.count == 0) {
        return RESULT_OK;
    }
    char from[PATH_MAX];
    char to[PATH_MAX];
    struct raft_db_numbers *spare = &db->spare_wals;
    bool has_name = raft_db_numbers_remove(spare, number);
    raft_db_wal_path(db->directory, has_name ? number : spare->numbers[--spare->count], from);
    raft_db_wal_path(db->directory, number, to);
    if (!file_ownership_may_reuse(from)) { /* It is being copied, or the kept log has it. */
        remove_file(from);
        return sync_directory(db);
    }
    enum result result = file_bytes(from) == 0 ? RESULT_OK : write_zeros(from, 0, WAL_HEADER_BYTES);
    if (result == RESULT_OK && rename(from, to) != 0 && errno != ENOENT) {
        result = failed("rename", from);
    }
    return result == RESULT_OK ? sync_directory(db) : result;
}

static enum result lengthen_wal(const struct raft_db *db, struct raft_db_next *next)
{
    char path[PATH_MAX];
    raft_db_wal_path(db->directory, next->db.number, path);
    uint64_t bytes = file_bytes(path);
    if (bytes >= next->ready_bytes) {
        next->stage = STAGE_CONNECT;
        return RESULT_OK;
    }
    uint64_t left = next->ready_bytes - bytes;
    return write_zeros(path, (off_t)bytes, left < FILL_BYTES ? (size_t)left : FILL_BYTES);
}

/* SQLite truncates a WAL to this length at its first commit, so a reused one must fit in it. */
static uint64_t wal_limit(const struct raft_db *db, const struct raft_db_next *next)
{
    char path[PATH_MAX];
    raft_db_wal_path(db->directory, next->db.number, path);
    uint64_t bytes = file_bytes(path);
    uint64_t bytes_max = (uint64_t)next->wal_bytes_max * REUSED_WAL_FACTOR;
    bytes = bytes < bytes_max ? bytes : bytes_max;
    return bytes > next->wal_bytes_max ? bytes : next->wal_bytes_max;
}

/* The first transaction makes the WAL that of this file. */
static enum result connect_next(struct raft_db *db, struct raft_db_next *next)
{
    struct raft_db *new = &next->db;
    char path[PATH_MAX];
    raft_db_path(db->directory, new->number, path);
    sqlite_file_init(&new->file, path, RAFT_DB_REMEDY_CORRUPT);
    new->file.vfs = gather_vfs_name();
    new->file.failures_are_fatal = true;
    enum result result = sqlite_file_connect(&new->file);
    if (result == RESULT_OK) {
        result = sqlite_file_configure_new(&new->file, wal_limit(db, next));
    }
    if (result == RESULT_OK) {
        result =
            sqlite_file_prepare(&new->file, raft_db_sql, RAFT_DB_STATEMENTS_COUNT, new->statements);
    }
    if (result == RESULT_OK) {
        result = raft_db_begin(new);
    }
    if (result == RESULT_OK) {
        result = raft_db_put_mark(new, RAFT_DB_FILE, new->number);
    }
    if (result == RESULT_OK && db->promise_ms > 0) {
        result = raft_db_put_mark(new, RAFT_DB_PROMISE, db->promise_ms);
    }
    if (result == RESULT_OK) {
        result = sqlite_file_step(&new->file, new->statements[RAFT_DB_COMMIT], "flush");
    }
    next->stage = STAGE_READY;
    /* SQLite flushes the name of a new WAL, too, but says nothing if that fails. */
    return result == RESULT_OK ? sync_directory(db) : result;
}

static enum result step(struct raft_db *db, struct raft_db_next *next)
{
    enum result result = RESULT_OK;
    next->steps++;
    switch (next->stage) {
    case STAGE_SPARE:
        result = take_spare_wal(db, next->db.number);
        next->stage = STAGE_TABLES;
        break;
    case STAGE_TABLES:
        result = make_file(db, next->db.number, RAFT_DB_FILE, 0);
        next->stage = STAGE_WAL;
        break;
    case STAGE_WAL:
        result = lengthen_wal(db, next);
        break;
    case STAGE_CONNECT:
        result = connect_next(db, next);
        break;
    case STAGE_READY:
        break;
    }
    return result;
}

void raft_db_finalize(struct raft_db *db)
{
    for (int i = 0; i < RAFT_DB_STATEMENTS_COUNT; i++) {
        (void)sqlite3_finalize(db->statements[i]);
        db->statements[i] = NULL;
    }
}

/* What was made of it counts for nothing yet. */
static void drop_next(struct raft_db *db, bool removes_files)
{
    char path[PATH_MAX];
    struct raft_db_next *next = db->next;
    raft_db_finalize(&next->db);
    sqlite_file_close(&next->db.file, false);
    if (removes_files) {
        raft_db_path(db->directory, next->db.number, path);
        remove_file(path);
        raft_db_wal_path(db->directory, next->db.number, path);
        remove_file(path);
    }
    mem_free(next);
    db->next = NULL;
}

uint64_t raft_db_commit_bytes(const struct raft_db *db)
{
    return db->wal_commits == 0 ? 0 : sqlite_file_wal_bytes(&db->file) / db->wal_commits;
}

enum result raft_db_prepare_next(struct raft_db *db, uint32_t wal_bytes_max, uint64_t ready_bytes)
{
    if (db->next == NULL) {
        db->next = mem_alloc_zeroed(1, sizeof(*db->next));
        db->next->db.number = db->number + 1;
        db->next->wal_bytes_max = wal_bytes_max;
    }
    db->next->ready_bytes = ready_bytes;
    enum result result = step(db, db->next);
    if (result != RESULT_OK) {
        drop_next(db, true);
    }
    return result;
}

uint32_t raft_db_next_percent(const struct raft_db *db)
{
    const struct raft_db_next *next = db->next;
    if (next == NULL) {
        return 0;
    }
    /* Steps that filled more of the WAL than is wanted now do not count. */
    const uint64_t steps = STAGE_READY + 1 + next->ready_bytes / FILL_BYTES;
    return (uint32_t)(min_u64(next->steps, next->stage + next->ready_bytes / FILL_BYTES) * 100 /
                      steps);
}

bool raft_db_has_next(const struct raft_db *db)
{
    return db->next != NULL && db->next->stage == STAGE_READY;
}

/* ---- The change ---- */

enum result raft_db_end_file(struct raft_db *db)
{
    ASSERT(raft_db_has_next(db));
    db->is_row_wanted = true;
    enum result result = raft_db_put_mark(db, RAFT_DB_NEXT, db->next->db.number);
    if (result == RESULT_OK && db->format_version != RAFT_DB_FORMAT_IN_FILES) {
        result = raft_db_put_identity(db, RAFT_DB_FORMAT_IN_FILES);
    }
    return result;
}

void raft_db_go_on(struct raft_db *db)
{
    ASSERT(raft_db_has_next(db));
    struct raft_db_next *next = db->next;
    enum result result = raft_db_keep_full(db);
    ASSERT(result == RESULT_OK); /* Failures are fatal. */
    db->number = next->db.number;
    sqlite_file_move(&db->file, &next->db.file);
    memcpy(db->statements, next->db.statements, sizeof(db->statements));
    mem_free(next);
    db->next = NULL;
    db->format_version = RAFT_DB_FORMAT_IN_FILES;
    db->row_bytes = 0;
    db->wal_commits = 0;
    db->is_row_wanted = true;
    db->has_row = false;
    db->state.after_index = db->state.last_index;
    db->stored_state = db->state;
}

static uint32_t spares_max(const struct raft_db *db)
{
    return db->keeps_no_spares ? 0 : RAFT_DB_SPARE_WALS + db->extra_spares;
}

/* ---- The end of full files ---- */

static void keep_wal(struct raft_db *db, uint32_t number)
{
    char path[PATH_MAX];
    raft_db_wal_path(db->directory, number, path);
    if (db->spare_wals.count < spares_max(db) && !has_other_name(path)) {
        raft_db_numbers_add(&db->spare_wals, number);
    } else {
        remove_file(path);
    }
}

bool raft_db_remove_extra_spare(struct raft_db *db)
{
    char path[PATH_MAX];
    struct raft_db_numbers *spare = &db->spare_wals;
    if (db->is_releasing) {
        db->releasing = file_ownership_release_some(db->releasing);
    } else if (spare->count > spares_max(db)) {
        raft_db_wal_path(db->directory, spare->numbers[--spare->count], path);
        db->releasing = open(path, O_RDWR | O_CLOEXEC | O_NOFOLLOW);
        remove_file(path);
    } else {
        return false;
    }
    db->is_releasing = db->releasing >= 0;
    return true;
}

/* Of the oldest full file. */
static void keep_file(struct raft_db *db, uint32_t number)
{
    uint64_t last_index = raft_db_full_end(db, 0);
    if (db->kept != NULL && last_index > db->kept->needed_after) {
        kept_log_take_needed(db->kept, db->directory, number, last_index);
    } else if (db->kept != NULL) {
        kept_log_take(db->kept, db->directory, number);
    }
}

/* raft.db stays, and says that the log goes on; its WAL may only go once it says so without it. */
static enum result empty_first(struct raft_db *db, struct raft_db_full *first)
{
    char path[PATH_MAX];
    raft_db_wal_path(db->directory, 0, path);
    enum result result = sqlite_file_checkpoint(&first->file, SQLITE_CHECKPOINT_TRUNCATE);
    if (result == RESULT_OK) {
        result = write_zeros(path, 0, 0); /* Flushed: it may not come back beside the new file. */
    }
    if (result != RESULT_OK) {
        return result;
    }
    keep_file(db, 0);
    result = make_file(db, 0, RAFT_DB_NEXT, db->full_count > 1 ? db->full[1].number : db->number);
    if (result == RESULT_OK) {
        raft_db_full_close(first);
        remove_file(path);
    }
    return result;
}

static enum result remove_one(struct raft_db *db, struct raft_db_full *full)
{
    if (full->number == 0) {
        return empty_first(db, full);
    }
    char path[PATH_MAX];
    raft_db_full_close(full);
    keep_file(db, full->number);
    raft_db_path(db->directory, full->number, path);
    remove_file(path);
    enum result result = sync_directory(db);
    keep_wal(db, full->number);
    return result;
}

bool raft_db_has_old_file(const struct raft_db *db)
{
    /* While the file being written has no state row, that of the one before it counts. */
    return db->has_row && db->full_count > 0 &&
           raft_db_full_end(db, 0) <= db->stored_state.base_index;
}

enum result raft_db_remove_old_file(struct raft_db *db)
{
    enum result result = remove_one(db, &db->full[0]);
    if (result == RESULT_OK) {
        db->full_count--;
        memmove(db->full, db->full + 1, db->full_count * sizeof(db->full[0]));
    }
    return result;
}

void raft_db_close_others(struct raft_db *db, bool is_clean)
{
    char path[PATH_MAX];
    for (uint32_t i = 0; i < db->full_count; i++) {
        raft_db_full_close(&db->full[i]);
    }
    mem_free(db->full);
    if (db->is_releasing) {
        (void)close(db->releasing);
    }
    if (db->next != NULL) {
        drop_next(db, is_clean);
    }
    for (uint32_t i = 0; i < db->spare_wals.count && is_clean; i++) {
        raft_db_wal_path(db->directory, db->spare_wals.numbers[i], path);
        remove_file(path);
    }
    raft_db_numbers_deinit(&db->spare_wals);
}
