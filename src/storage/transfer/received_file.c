/* received_file.c -- see received_file.h. */
#include "storage/transfer/received_file.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/hash.h"
#include "base/logger.h"
#include "base/mem.h"
#include "base/min_max.h"
#include "storage/file/data_dir.h"
#include "storage/file/file_copy.h"
#include "storage/state/state_bundle.h"
#include "storage/state/state_db.h"
#include "storage/transfer/snapshot_note.h"

enum { FLUSH_PARTS = 8, FLUSH_BYTES_MAX = 32 * 1024 * 1024, FILE_MODE = 0600 };

static enum result failed(const char *what, const char *path)
{
    bool is_full = errno == ENOSPC || errno == EDQUOT;
    logger_log(LOGGER_WARNING, "cannot %s %s: %s", what, path, strerror(errno));
    return is_full ? RESULT_FULL : RESULT_IO;
}

static char *path_in(const char *directory, const char *name)
{
    char path[PATH_MAX];
    (void)snprintf(path, sizeof(path), "%s/%s", directory, name);
    return mem_copy_string(path);
}

static uint64_t take_hash(struct received_file *file)
{
    const uint64_t hash = file->hash == NULL ? 0 : hash_stream_finish(file->hash);
    file->hash = NULL;
    return hash;
}

void received_file_forget_hash(struct received_file *file)
{
    (void)take_hash(file);
}

static void close_descriptor(struct received_file *file)
{
    received_file_forget_hash(file);
    if (file->descriptor >= 0) {
        (void)close(file->descriptor);
        file->descriptor = -1;
    }
}

/* Goes on behind what is known to be there: what was written later may be damaged. */
static bool take_up(struct received_file *file)
{
    file->kept = snapshot_note_read(file->note_path);
    uint64_t have = file->kept.have;
    if (file->kept.index == 0 || have > file->kept.bytes || state_bundle_bytes(file->path) < have) {
        return false;
    }
    char other[PATH_MAX];
    const char *path = file->path;
    for (uint64_t bytes; (bytes = file_bytes(path)) > 0 && file->begin + bytes < have;) {
        file->begin += bytes;
        path = state_bundle_path(file->path, ++file->number, other);
    }
    if (file->number == 0) { /* Version 0.5.0 does not remove those of an earlier transfer. */
        state_bundle_unlink_changes(file->path);
    }
    file->descriptor = open(path, O_RDWR | O_CLOEXEC | O_NOFOLLOW);
    file->written = have;
    return file->descriptor >= 0 && ftruncate(file->descriptor, (off_t)(have - file->begin)) == 0;
}

void received_file_open(struct received_file *file, const char *directory)
{
    *file = (struct received_file){
        .path = path_in(directory, STATE_FILE_SNAPSHOT "received" STATE_FILE_TEMPORARY),
        .note_path = path_in(directory, STATE_FILE_SNAPSHOT "received.note" STATE_FILE_TEMPORARY),
        .descriptor = -1,
    };
    if (!take_up(file)) {
        received_file_drop(file);
    }
}

void received_file_let_go(struct received_file *file)
{
    snapshot_note_remove(file->note_path);
    file->kept = (struct snapshot_kept){.index = 0};
}

void received_file_drop(struct received_file *file)
{
    close_descriptor(file);
    received_file_let_go(file);
    char journal[PATH_MAX];
    (void)snprintf(journal, sizeof(journal), "%s-journal", file->path);
    (void)unlink(journal);
    state_bundle_unlink_changes(file->path);
    (void)unlink(file->path);
}

void received_file_begin(struct received_file *file, const struct snapshot_kept *name)
{
    received_file_drop(file);
    int flags = O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC | O_NOFOLLOW;
    file->descriptor = open(file->path, flags, FILE_MODE);
    file->write_result = file->descriptor >= 0 ? RESULT_OK : failed("create", file->path);
    file->written = file->begin = file->end = 0;
    file->number = 0;
    file->hash = hash_stream_create(0);
    file->kept = *name;
    file->kept.have = 0;
}

/* Notes what there is once it is on the disk. */
static void flush(struct received_file *file)
{
    if (file->write_result == RESULT_OK && fsync(file->descriptor) != 0) {
        file->write_result = failed("flush", file->path);
    }
    if (file->write_result == RESULT_OK && file->written > file->kept.have) {
        file->kept.have = file->written;
        snapshot_note_write(file->note_path, &file->kept);
    }
}

/* The bundle stays in one file if an earlier version began to store it that way, or if a numbered
 * name would be too long for SQLite. */
static void find_end(struct received_file *file)
{
    enum { NUMBERED_PATH_BYTES_MAX = 480 };
    uint8_t head[STATE_BUNDLE_HEAD_BYTES];
    char path[PATH_MAX];
    if (!file_read_at(file->descriptor, 0, head, sizeof(head))) {
        file->write_result = failed("read", file->path);
        return;
    }
    file->end = file->begin + state_bundle_file_bytes(head);
    const char *resolved = realpath(file->path, path) != NULL ? path : file->path;
    if (file->end < file->written || strlen(resolved) > NUMBERED_PATH_BYTES_MAX) {
        file->end = UINT64_MAX;
    }
}

/* After a restart, the next file may exist with bytes that were never flushed. */
static void begin_next_file(struct received_file *file)
{
    char other[PATH_MAX];
    if (fsync(file->descriptor) != 0) {
        file->write_result = failed("flush", file->path);
        return;
    }
    (void)close(file->descriptor);
    const char *path = state_bundle_path(file->path, ++file->number, other);
    (void)unlink(path);
    file->descriptor = open(path, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC | O_NOFOLLOW, FILE_MODE);
    file->write_result =
        file->descriptor >= 0 ? data_dir_sync_parent(path) : failed("create", path);
    file->begin = file->written;
    file->end = 0;
}

/* Returns how many of the bytes it has written. It stops after a file's header and at its end. */
static size_t write_some(struct received_file *file, const uint8_t *bytes, size_t size)
{
    const uint64_t stop = file->end == 0 ? file->begin + STATE_BUNDLE_HEAD_BYTES : file->end;
    if (file->written >= stop) {
        if (file->end == 0) {
            find_end(file);
        } else {
            begin_next_file(file);
        }
        return 0;
    }
    const ssize_t put = pwrite(file->descriptor, bytes, min_u64(size, stop - file->written),
                               (off_t)(file->written - file->begin));
    if (put < 0) {
        file->write_result = errno == EINTR ? RESULT_OK : failed("write", file->path);
        return 0;
    }
    file->written += (uint64_t)put;
    return (size_t)put;
}

void received_file_write(struct received_file *file, struct slice bytes)
{
    for (size_t done = 0; done < bytes.size && file->write_result == RESULT_OK;) {
        done += write_some(file, bytes.bytes + done, bytes.size - done);
    }
    if (file->hash != NULL) {
        hash_stream_add(file->hash, bytes);
    }
    uint64_t part = file->kept.bytes / FLUSH_PARTS;
    if (file->written - file->kept.have >= (part < FLUSH_BYTES_MAX ? part : FLUSH_BYTES_MAX)) {
        flush(file);
    }
}

enum result received_file_finish(struct received_file *file, uint64_t bytes, uint64_t hash)
{
    if (file->descriptor < 0) {
        return file->write_result == RESULT_OK ? RESULT_NOT_FOUND : file->write_result;
    }
    flush(file);
    const bool reads_back = file->hash == NULL;
    uint64_t found_bytes = file->written;
    uint64_t found_hash = take_hash(file);
    close_descriptor(file);
    enum result result = file->write_result;
    if (result == RESULT_OK && reads_back) {
        result = state_bundle_hash(file->path, &found_bytes, &found_hash);
    }
    if (result == RESULT_OK && (found_bytes != bytes || found_hash != hash)) {
        logger_log(LOGGER_WARNING,
                   "the received snapshot differs from the one that was sent: %llu bytes with hash "
                   "%016llx instead of %llu with hash %016llx; discarding it",
                   (unsigned long long)found_bytes, (unsigned long long)found_hash,
                   (unsigned long long)bytes, (unsigned long long)hash);
        result = RESULT_CORRUPT;
    }
    return result;
}

void received_file_close(struct received_file *file)
{
    if (file->descriptor >= 0) {
        flush(file);
    }
    if (file->kept.have == 0) {
        received_file_drop(file);
    }
    close_descriptor(file);
    mem_free(file->path);
    mem_free(file->note_path);
}
