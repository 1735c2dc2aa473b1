/* log_end.c -- see log_end.h. */
#include "storage/log/log_end.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/bytes.h"
#include "base/logger.h"
#include "storage/file/note_file.h"
#include "storage/file/storage_fatal.h"
#include "storage/log/raft_db.h"

enum { FORMAT_VERSION = 1 };

#define REMEDY_IO "check the disk and the kernel's messages (dmesg) before starting again"

static void path_of(const char *directory, char out[PATH_MAX])
{
    (void)snprintf(out, PATH_MAX, "%s/" LOG_END_NAME, directory);
}

/* ---- Reading ---- */

enum result log_end_read(const char *directory, struct log_end *out)
{
    char path[PATH_MAX];
    struct buf note = {0};
    path_of(directory, path);
    *out = (struct log_end){.disk_id = 0};
    const enum result result = note_file_read(path, &note);
    struct bytes_reader reader = bytes_reader_of(buf_slice(&note));
    if (result == RESULT_IO) {
        logger_log(LOGGER_ERROR, "cannot read %s: %s; " REMEDY_IO, path, strerror(errno));
    } else if (result == RESULT_OK && bytes_get_u64(&reader) == FORMAT_VERSION) {
        out->disk_id = bytes_get_u64(&reader);
        out->incarnation = bytes_get_u64(&reader);
        out->term = bytes_get_u64(&reader);
        out->vote = bytes_get_u64(&reader);
        out->index = bytes_get_u64(&reader);
        out->chain = bytes_get_u64(&reader);
    }
    buf_deinit(&note);
    return result == RESULT_IO ? result : RESULT_OK;
}

static bool is_obsolete(const struct log_end *end, const struct raft_db_state *state)
{
    return end->disk_id != state->disk_id || end->incarnation < state->incarnation ||
           end->term < state->hard_state.term;
}

static enum result take_chain(sqlite3_stmt *row, void *context)
{
    *(uint64_t *)context = (uint64_t)sqlite3_column_int64(row, 4);
    return RESULT_OK;
}

/* Unlike raft_db_read_place, this works in a log that was opened only to be read. */
static enum result read_chain(struct raft_db *db, uint64_t index, uint64_t *chain)
{
    struct raft_db_full *full = raft_db_find_full(db, index);
    struct sqlite_file *file = full == NULL ? &db->file : &full->file;
    enum result result = full == NULL ? RESULT_OK : raft_db_full_open(db, full);
    return result == RESULT_OK ? raft_db_each_row(file, index, index, take_chain, chain) : result;
}

enum result log_end_check(struct raft_db *db, bool *is_short)
{
    const struct raft_db_state *state = &db->state;
    struct log_end end;
    *is_short = false;
    enum result result = log_end_read(db->directory, &end);
    if (result != RESULT_OK || is_obsolete(&end, state)) {
        return result;
    }
    uint64_t chain = end.chain;
    if (chain != 0 && end.index > state->base_index && end.index <= state->last_index) {
        result = read_chain(db, end.index, &chain);
    }
    const char *lost = end.index > state->last_index || chain != end.chain   ? "entries"
                       : end.term > state->hard_state.term                   ? "term"
                       : end.vote != 0 && end.vote != state->hard_state.vote ? "vote"
                       : end.incarnation > state->incarnation                ? "start"
                                                                             : NULL;
    *is_short = result == RESULT_OK && lost != NULL;
    if (*is_short) {
        logger_log(LOGGER_ERROR,
                   "%s is damaged: the Raft log has lost its last %s. It ends at index %" PRIu64
                   " in term %" PRIu64 ", but was durable up to index %" PRIu64 " in term %" PRIu64
                   ". If no other node or backup has the data, accept the loss with 'quorumctl "
                   "recover %s'",
                   db->file.path, lost, state->last_index, state->hard_state.term, end.index,
                   end.term, db->directory);
    }
    return result;
}

/* ---- Writing ---- */

static struct buf *encode(struct raft_db *db, uint64_t index, uint64_t chain)
{
    const struct raft_db_state *state = &db->stored_state;
    const uint64_t numbers[] = {FORMAT_VERSION,
                                state->disk_id,
                                state->incarnation,
                                state->hard_state.term,
                                state->hard_state.vote,
                                index,
                                chain};
    buf_clear(&db->end.note);
    for (size_t i = 0; i < sizeof(numbers) / sizeof(numbers[0]); i++) {
        bytes_put_u64(&db->end.note, numbers[i]);
    }
    return &db->end.note;
}

static struct buf *encode_last(struct raft_db *db)
{
    return encode(db, db->stored_state.last_index, db->stored_state.last_chain);
}

static bool is_disk_full(void)
{
    return errno == ENOSPC || errno == EDQUOT;
}

enum result log_end_open(struct raft_db *db)
{
    char path[PATH_MAX];
    path_of(db->directory, path);
    if (note_file_write(path, encode_last(db))) {
        db->end.descriptor = open(path, O_WRONLY | O_CLOEXEC | O_NOFOLLOW);
        db->end.is_open = db->end.descriptor >= 0;
    }
    if (db->end.is_open) {
        return RESULT_OK;
    }
    const bool is_full = is_disk_full();
    logger_log(LOGGER_ERROR, "cannot write %s: %s; %s", path, strerror(errno),
               is_full ? "free up space on that file system" : REMEDY_IO);
    return is_full ? RESULT_FULL : RESULT_IO;
}

void log_end_close(struct raft_db *db)
{
    if (db->end.is_open) {
        (void)close(db->end.descriptor);
    }
    buf_deinit(&db->end.note);
}

/* A copy-on-write file system needs space even to overwrite a file. */
static enum result check_call(const struct raft_db *db, bool is_done, const char *what)
{
    if (is_done || is_disk_full()) {
        return is_done ? RESULT_OK : RESULT_FULL;
    }
    char path[PATH_MAX];
    path_of(db->directory, path);
    storage_fatal(what, path, strerror(errno), REMEDY_IO);
}

static enum result put(struct raft_db *db, struct buf *note)
{
    return check_call(db, !db->end.is_open || note_file_put(db->end.descriptor, note), "write");
}

static enum result flush(struct raft_db *db)
{
    return check_call(db, !db->end.is_open || fdatasync(db->end.descriptor) == 0, "flush");
}

void log_end_raise(struct raft_db *db)
{
    (void)put(db, encode_last(db));
}

void log_end_flush(struct raft_db *db)
{
    (void)flush(db);
}

enum result log_end_lower(struct raft_db *db)
{
    const enum result result = put(db, encode(db, db->stored_state.commit_index, 0));
    return result == RESULT_OK ? flush(db) : result;
}

/* ---- The members ---- */

static uint64_t read_members(const char *directory, struct raft_configuration *out, uint64_t *term)
{
    char path[PATH_MAX];
    struct buf note = {0};
    uint64_t index = 0;
    (void)snprintf(path, sizeof(path), "%s/" LOG_MEMBERS_NAME, directory);
    const enum result result = note_file_read(path, &note);
    struct bytes_reader reader = bytes_reader_of(buf_slice(&note));
    if (result == RESULT_OK && bytes_get_u64(&reader) == FORMAT_VERSION) {
        index = bytes_get_u64(&reader);
        index = raft_configuration_decode(bytes_get_slice(&reader), out) == RESULT_OK ? index : 0;
    }
    *term = bytes_get_u64(&reader);
    buf_deinit(&note);
    return index;
}

/* A node that fetches its log again receives entries that are older than its copy. */
static bool has_newer_members(const struct raft_db *db, const struct raft_entry *entry)
{
    struct raft_configuration copy;
    uint64_t term;
    return read_members(db->directory, &copy, &term) > entry->index && term >= entry->term &&
           memcmp(copy.cluster_id, db->state.cluster_id, RAFT_CLUSTER_ID_BYTES) == 0;
}

enum result log_end_write_members(struct raft_db *db, const struct raft_entry *entry)
{
    char path[PATH_MAX];
    struct buf *note = &db->end.note;
    (void)snprintf(path, sizeof(path), "%s/" LOG_MEMBERS_NAME, db->directory);
    buf_clear(note);
    bytes_put_u64(note, FORMAT_VERSION);
    bytes_put_u64(note, entry->index);
    bytes_put_slice(note, blob_slice(entry->payload));
    bytes_put_u64(note, entry->term);
    if (!db->end.is_open || has_newer_members(db, entry) || note_file_write(path, note) ||
        is_disk_full()) {
        return RESULT_OK;
    }
    if (db->file.failures_are_fatal) {
        storage_fatal("write", path, strerror(errno), REMEDY_IO);
    }
    logger_log(LOGGER_ERROR, "cannot write %s: %s; " REMEDY_IO, path, strerror(errno));
    return RESULT_IO;
}

uint64_t log_end_read_members(const char *directory, struct raft_configuration *out)
{
    uint64_t term;
    return read_members(directory, out, &term);
}
