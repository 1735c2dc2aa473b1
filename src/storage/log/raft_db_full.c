/* raft_db_full.c -- connections to the log's full files, of which only a few are open at a time.
 *
 * A connection takes two descriptors, and a log may have thousands of files. The least recently
 * used file is therefore closed, and opened again when it is read, for which SQLite reads its whole
 * WAL. raft.db stays open, because it is written once more when it is emptied.
 */
#include "storage/file/page_cache.h"
#include "storage/log/raft_db.h"
#include "storage/sqlite/gather_vfs.h"
#include "storage/sqlite/still_vfs.h"

#include "base/mem.h"

void raft_db_full_close(struct raft_db_full *full)
{
    (void)sqlite3_finalize(full->place_at);
    (void)sqlite3_finalize(full->entry_at);
    full->place_at = NULL;
    full->entry_at = NULL;
    sqlite_file_close(&full->file, false);
}

/* Makes sure that one more file may be open. */
static void close_least_used(struct raft_db *db)
{
    struct raft_db_full *least = NULL;
    uint32_t open_count = 0;
    for (uint32_t i = 0; i < db->full_count; i++) {
        struct raft_db_full *full = &db->full[i];
        if (full->file.connection != NULL && full->number != 0) {
            open_count++;
            least = least == NULL || full->used_at < least->used_at ? full : least;
        }
    }
    if (open_count >= RAFT_DB_FULL_OPEN_MAX) {
        raft_db_full_close(least);
    }
}

static enum result prepare_reads(struct raft_db_full *full)
{
    const char *const sql[] = {raft_db_sql[RAFT_DB_PLACE_AT], raft_db_sql[RAFT_DB_ENTRY_AT]};
    sqlite3_stmt *statements[2] = {NULL, NULL};
    enum result result = sqlite_file_prepare(&full->file, sql, 2, statements);
    full->place_at = statements[0];
    full->entry_at = statements[1];
    return result;
}

enum result raft_db_keep_full(struct raft_db *db)
{
    uint64_t after_index = UINT64_MAX;
    enum result result = raft_db_find_begin(db, &after_index);
    raft_db_finalize(db);
    (void)sqlite3_db_release_memory(db->file.connection);
    close_least_used(db);
    db->full = mem_realloc(db->full, (db->full_count + 1) * sizeof(db->full[0]));
    struct raft_db_full *full = &db->full[db->full_count++];
    *full = (struct raft_db_full){.number = db->number,
                                  .after_index = after_index,
                                  .commit_index = db->state.commit_index,
                                  .bytes = raft_db_bytes(db->directory, db->number),
                                  .used_at = ++db->full_uses};
    sqlite_file_move(&full->file, &db->file);
    (void)sqlite3_wal_hook(full->file.connection, NULL, NULL);
    return result == RESULT_OK ? prepare_reads(full) : result;
}

/* SQLite silently drops everything after a damaged frame of a WAL, which could bring back rows that
 * were overwritten. The file's last transaction wrote the mark, so the mark proves it complete. */
static enum result reopen(const struct raft_db *db, struct raft_db_full *full)
{
    char path[PATH_MAX];
    struct raft_db opened = {.number = full->number};
    struct sqlite_file *file = &opened.file;
    uint32_t goes_on_in = 0;
    raft_db_path(db->directory, full->number, path);
    sqlite_file_init(file, path, RAFT_DB_REMEDY_CORRUPT);
    file->vfs = sqlite_file_has_wal(file) ? gather_vfs_name() : still_vfs_name();
    file->failures_are_fatal = db->file.failures_are_fatal;
    enum result result = sqlite_file_connect(file);
    if (result == RESULT_OK) {
        result = raft_db_load_mark(&opened, RAFT_DB_NEXT, &goes_on_in);
    }
    if (result == RESULT_OK && goes_on_in == 0) {
        result = sqlite_file_corrupt(file, "its last writes are missing");
    }
    sqlite_file_move(&full->file, file);
    return result == RESULT_OK ? prepare_reads(full) : result;
}

enum result raft_db_full_open(struct raft_db *db, struct raft_db_full *full)
{
    full->used_at = ++db->full_uses;
    if (full->file.connection != NULL) {
        return RESULT_OK;
    }
    close_least_used(db);
    enum result result = reopen(db, full);
    if (result != RESULT_OK) {
        raft_db_full_close(full);
    }
    return result;
}

void raft_db_uncache_old_file(struct raft_db *db)
{
    if (db->full_count <= RAFT_DB_CACHED_FILES) {
        return;
    }
    struct raft_db_full *full = &db->full[db->full_count - RAFT_DB_CACHED_FILES - 1];
    if (!full->is_uncached) {
        char path[PATH_MAX];
        raft_db_wal_path(db->directory, full->number, path);
        page_cache_drop(path);
        full->is_uncached = true;
    }
}
