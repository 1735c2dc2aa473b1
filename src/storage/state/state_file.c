/* state_file.c -- state files as files: given a second name, verified, put in place, removed.
 *
 * A file at its final name is whole: it is written under a temporary name (STATE_FILE_TEMPORARY),
 * flushed, renamed, and the directory flushed. What a crash leaves under a temporary name is
 * removed when the store is opened.
 */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/hash.h"
#include "base/logger.h"
#include "base/mem.h"
#include "storage/file/data_dir.h"
#include "storage/file/file_copy.h"
#include "storage/state/state_db.h"
#include "storage/state/state_store.h"

enum {
    PATH_BYTES = 4096,
    BESIDE_BYTES = PATH_BYTES + 16,
    HASH_PIECE_BYTES = 1024 * 1024,
};

static enum result failed(const char *what, const char *path)
{
    logger_log(LOGGER_ERROR, "cannot %s %s: %s", what, path, strerror(errno));
    return RESULT_IO;
}

enum result state_file_remove(const char *path)
{
    int descriptor = open(path, O_RDWR | O_CLOEXEC | O_NOFOLLOW);
    enum result result = unlink(path) == 0 || errno == ENOENT ? RESULT_OK : failed("remove", path);
    file_ownership_release(descriptor);
    return result;
}

/* What had the name before is given back bit by bit, too. */
enum result state_file_put_in_place(const char *from, const char *to)
{
    int old = open(to, O_RDWR | O_CLOEXEC | O_NOFOLLOW);
    enum result result = rename(from, to) != 0 ? failed("rename", from) : data_dir_sync_parent(to);
    if (result == RESULT_OK) {
        file_ownership_release(old);
    } else if (old >= 0) {
        (void)close(old);
    }
    return result;
}

static bool exists(const char *path)
{
    struct stat status;
    return lstat(path, &status) == 0;
}

void state_file_clean(const char *directory)
{
    DIR *stream = opendir(directory);
    if (stream == NULL) {
        return; /* Opening the store in it says why. */
    }
    for (struct dirent *entry = readdir(stream); entry != NULL; entry = readdir(stream)) {
        struct slice end = slice_of_string(entry->d_name + 1); /* The suffix alone is no name. */
        bool is_temporary = slice_ends_with(end, STATE_FILE_TEMPORARY) ||
                            slice_ends_with(end, STATE_FILE_TEMPORARY "-journal");
        if (is_temporary &&
            strncmp(entry->d_name, STATE_FILE_SNAPSHOT, strlen(STATE_FILE_SNAPSHOT)) != 0) {
            (void)unlinkat(dirfd(stream), entry->d_name, 0);
        }
    }
    (void)closedir(stream);
}

/* ---- Hash ---- */

static enum result hash_open_file(int descriptor, const char *path, struct hash_stream *stream,
                                  uint64_t *bytes)
{
    uint8_t *piece = mem_alloc(HASH_PIECE_BYTES);
    enum result result = RESULT_OK;
    uint64_t size = 0;
    for (;;) {
        ssize_t got = read(descriptor, piece, HASH_PIECE_BYTES);
        if (got < 0 && errno == EINTR) {
            continue;
        }
        if (got <= 0) {
            result = got == 0 ? RESULT_OK : failed("read", path);
            break;
        }
        hash_stream_add(stream, slice_of(piece, (size_t)got));
        size += (uint64_t)got;
    }
    mem_free(piece);
    *bytes = size;
    return result;
}

enum result state_file_hash(const char *path, uint64_t *bytes, uint64_t *hash)
{
    int descriptor = open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
    if (descriptor < 0) {
        return failed("open", path);
    }
    uint64_t size = 0;
    struct hash_stream *stream = hash_stream_create(0);
    enum result result = hash_open_file(descriptor, path, stream, &size);
    uint64_t value = hash_stream_finish(stream);
    (void)close(descriptor);
    if (result == RESULT_OK) {
        *bytes = size;
        *hash = value;
    }
    return result;
}

/* ---- Copy ---- */

/* A name that may not be durable must not stay: it would make the next try fail. */
static enum result remove_on_failure(enum result result, const char *path)
{
    if (result != RESULT_OK) {
        (void)unlink(path);
    }
    return result;
}

/* For file systems that know no second names. */
static enum result copy_whole(const char *from, const char *to)
{
    char temporary[PATH_BYTES + 8];
    (void)snprintf(temporary, sizeof(temporary), "%s" STATE_FILE_TEMPORARY, to);
    enum result result = file_copy(from, temporary);
    if (result == RESULT_OK) {
        result = remove_on_failure(state_file_put_in_place(temporary, to), to);
    }
    if (result != RESULT_OK) {
        (void)unlink(temporary);
    }
    return result;
}

enum result state_file_link(const char *from, const char *to)
{
    if (exists(to)) {
        logger_log(LOGGER_ERROR, "cannot copy %s to %s, which exists", from, to);
        return RESULT_EXISTS;
    }
    if (link(from, to) == 0) {
        return remove_on_failure(data_dir_sync_parent(to), to);
    }
    bool knows_links = errno != EPERM && errno != EOPNOTSUPP && errno != EXDEV && errno != EMLINK &&
                       errno != ENOSYS;
    return knows_links ? failed("create a hard link to a state file at", to) : copy_whole(from, to);
}

/* ---- Verify ---- */

static enum result accept_row(const struct state_row *row, void *context)
{
    (void)row;
    (void)context;
    return RESULT_OK;
}

enum result state_file_check_alone(const char *path)
{
    static const char *const suffixes[] = {"-wal", "-journal"};
    struct stat status;
    if (lstat(path, &status) != 0) {
        return failed("examine", path);
    }
    for (size_t i = 0; i < sizeof(suffixes) / sizeof(suffixes[0]); i++) {
        char beside[BESIDE_BYTES];
        (void)snprintf(beside, sizeof(beside), "%s%s", path, suffixes[i]);
        if (stat(beside, &status) == 0 && status.st_size > 0) {
            logger_log(LOGGER_ERROR, "%s exists: its database file was not closed cleanly", beside);
            return RESULT_CORRUPT;
        }
    }
    return RESULT_OK;
}

enum result state_file_hold(const char *path, struct held_file *out)
{
    *out = (struct held_file){-1, path};
    enum result result = state_file_check_alone(path);
    if (result != RESULT_OK) {
        return result;
    }
    out->descriptor = file_ownership_open(path);
    return out->descriptor >= 0 ? RESULT_OK : failed("open", path);
}

enum result state_file_verify_held(struct held_file file, struct state_meta *meta,
                                   uint8_t *replica_state)
{
    struct state_db db;
    enum result result = state_db_open_held(&db, file);
    if (result == RESULT_OK && db.holds_changes) {
        result =
            sqlite_file_corrupt(&db.file, "it holds only incremental changes, not a full snapshot");
    }
    if (result == RESULT_OK) {
        result = state_db_load(&db, accept_row, NULL);
    }
    if (result == RESULT_OK) {
        state_meta_copy(&db.meta, meta, replica_state);
    }
    state_db_close(&db, true);
    return result;
}

enum result state_file_verify(const char *path, struct state_meta *meta, uint8_t *replica_state)
{
    struct held_file file;
    enum result result = state_file_hold(path, &file);
    if (result == RESULT_OK) {
        result = state_file_verify_held(file, meta, replica_state);
    }
    file_ownership_release(file.descriptor);
    return result;
}

/* ---- Read ---- */

/* letter: of the wanted rows of the library; NULL: all rows are wanted. */
static enum result read_file(struct held_file file, const uint8_t *letter,
                             const struct state_file_reader *reader)
{
    struct state_db db;
    enum result result = state_db_open_held(&db, file);
    if (result == RESULT_OK) {
        result = reader->on_meta(reader->context, &db.meta);
    }
    if (result == RESULT_OK) {
        result = letter == NULL
                     ? state_db_load(&db, reader->on_row, reader->context)
                     : state_db_load_library(&db, *letter, reader->on_row, reader->context);
    }
    state_db_close(&db, true);
    return result;
}

enum result state_file_read(struct held_file file, const struct state_file_reader *reader)
{
    return read_file(file, NULL, reader);
}

enum result state_file_read_library(struct held_file file, uint8_t letter,
                                    const struct state_file_reader *reader)
{
    return read_file(file, &letter, reader);
}
