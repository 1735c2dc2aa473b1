/* backup_set.c -- see backup_set.h. */
#include "storage/offline/backup_set.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/hash.h"
#include "base/logger.h"
#include "base/mem.h"
#include "base/min_max.h"
#include "storage/file/file_copy.h"

static const uint8_t magic[16] = "Quorum shards";

enum {
    FORMAT = 1,
    FIXED_BYTES = sizeof(magic) + 2 * sizeof(uint32_t),
    PART_BYTES = 4 * sizeof(uint64_t),
    HEADER_BYTES_MAX = FIXED_BYTES + LIMIT_SHARDS * PART_BYTES + sizeof(uint64_t),
    PIECE_BYTES = 1024 * 1024,
};

#define REMEDY "copy the file again from its source, or use another backup"

typedef unsigned long long u64;

static uint64_t offset_of(const struct backup_set *set, uint32_t at)
{
    uint64_t offset = FIXED_BYTES + (uint64_t)set->count * PART_BYTES + sizeof(uint64_t);
    for (uint32_t i = 0; i < at; i++) {
        offset += set->parts[i].bytes;
    }
    return offset;
}

/* ---- The header ---- */

void backup_set_encode_header(struct backup_set *set, struct buf *out)
{
    size_t before = buf_size(out);
    buf_append(out, magic, sizeof(magic));
    bytes_put_u32(out, FORMAT);
    bytes_put_u32(out, set->count);
    for (uint32_t i = 0; i < set->count; i++) {
        bytes_put_u64(out, set->parts[i].shard);
        bytes_put_u64(out, set->parts[i].index);
        bytes_put_u64(out, set->parts[i].bytes);
        bytes_put_u64(out, set->parts[i].hash);
    }
    set->bytes = offset_of(set, set->count);
    set->hash = hash_bytes(0, slice_of(buf_slice(out).bytes + before, buf_size(out) - before));
    bytes_put_u64(out, set->hash);
}

static enum result unreadable(struct held_file file)
{
    logger_log(LOGGER_ERROR, "cannot read %s: %s", file.path, strerror(errno));
    return RESULT_IO;
}

/* Fails, with errno, if the file cannot be read. A file that is too short is not a set. */
static bool read_magic(int descriptor, bool *is_set)
{
    uint8_t first[sizeof(magic)];
    bool was_read = file_read_at(descriptor, 0, first, sizeof(first));
    *is_set = was_read && memcmp(first, magic, sizeof(magic)) == 0;
    return was_read || errno == ENODATA;
}

enum result backup_set_recognize(struct held_file file, bool *is_set)
{
    return read_magic(file.descriptor, is_set) ? RESULT_OK : unreadable(file);
}

bool backup_set_is_at(const char *path)
{
    bool is_set = false;
    int descriptor = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    if (descriptor >= 0) {
        (void)read_magic(descriptor, &is_set);
        (void)close(descriptor);
    }
    return is_set;
}

static enum result decode_header(struct slice bytes, struct backup_set *set)
{
    struct bytes_reader reader = bytes_reader_of(bytes);
    (void)bytes_get_bytes(&reader, sizeof(magic));
    uint32_t format = bytes_get_u32(&reader);
    uint32_t count = bytes_get_u32(&reader);
    if (format > FORMAT) {
        logger_log(LOGGER_ERROR,
                   "%s has format version %u, which this quorumctl does not know; use the version "
                   "that wrote it",
                   set->file.path, format);
        return RESULT_VERSION;
    }
    set->count = count <= LIMIT_SHARDS ? count : 0;
    for (uint32_t i = 0; i < set->count; i++) {
        set->parts[i].shard = bytes_get_u64(&reader);
        set->parts[i].index = bytes_get_u64(&reader);
        set->parts[i].bytes = bytes_get_u64(&reader);
        set->parts[i].hash = bytes_get_u64(&reader);
    }
    set->bytes = offset_of(set, set->count);
    set->hash = hash_bytes(0, slice_of(bytes.bytes, bytes.size - bytes_left(&reader)));
    if (bytes_get_u64(&reader) != set->hash || reader.bad || set->count == 0) {
        logger_log(LOGGER_ERROR,
                   "%s is damaged: its list of shards does not match its checksum; " REMEDY,
                   set->file.path);
        return RESULT_CORRUPT;
    }
    return RESULT_OK;
}

enum result backup_set_read(struct held_file file, struct backup_set *out)
{
    uint8_t header[HEADER_BYTES_MAX];
    struct stat status;
    *out = (struct backup_set){.file = file};
    if (fstat(file.descriptor, &status) != 0) {
        return unreadable(file);
    }
    uint64_t size = min_u64((uint64_t)status.st_size, sizeof(header));
    if (!file_read_at(file.descriptor, 0, header, size)) {
        return unreadable(file);
    }
    enum result result = decode_header(slice_of(header, size), out);
    if (result == RESULT_OK && out->bytes != (uint64_t)status.st_size) {
        logger_log(LOGGER_ERROR,
                   "%s is incomplete or damaged: it has %llu bytes, but its %u shards take "
                   "%llu; " REMEDY,
                   file.path, (u64)status.st_size, out->count, (u64)out->bytes);
        result = RESULT_CORRUPT;
    }
    return result;
}

/* ---- The parts ---- */

enum result backup_set_open_part(const struct backup_set *set, uint32_t at, struct state_db *db)
{
    struct still_span span = {offset_of(set, at), set->parts[at].bytes};
    enum result result = state_db_open_held_span(db, set->file, span);
    if (result == RESULT_OK && (db->holds_changes || db->meta.index != set->parts[at].index)) {
        result = sqlite_file_corrupt(&db->file, "the part of shard %llu is not the listed snapshot",
                                     (u64)set->parts[at].shard);
    }
    return result;
}

static enum result check_hash(const struct backup_set *set, uint32_t at)
{
    const struct backup_part *part = &set->parts[at];
    uint8_t *piece = mem_alloc(PIECE_BYTES);
    struct hash_stream *stream = hash_stream_create(0);
    enum result result = RESULT_OK;
    for (uint64_t done = 0; done < part->bytes && result == RESULT_OK; done += PIECE_BYTES) {
        uint64_t size = min_u64(part->bytes - done, PIECE_BYTES);
        if (file_read_at(set->file.descriptor, offset_of(set, at) + done, piece, size)) {
            hash_stream_add(stream, slice_of(piece, size));
        } else {
            result = unreadable(set->file);
        }
    }
    mem_free(piece);
    if (hash_stream_finish(stream) != part->hash && result == RESULT_OK) {
        logger_log(LOGGER_ERROR,
                   "%s is damaged: the part of shard %llu does not match its checksum; " REMEDY,
                   set->file.path, (u64)part->shard);
        result = RESULT_CORRUPT;
    }
    return result;
}

static enum result check_rows(const struct backup_set *set, uint32_t at)
{
    struct state_db db;
    struct state_cursor cursor = {.db = NULL};
    enum result result = backup_set_open_part(set, at, &db);
    if (result == RESULT_OK) {
        result = state_cursor_begin(&cursor, &db);
    }
    while (result == RESULT_OK && cursor.is_at_row) {
        result = state_cursor_next(&cursor);
    }
    state_cursor_end(&cursor);
    state_db_close(&db, false);
    return result;
}

enum result backup_set_verify(const struct backup_set *set)
{
    enum result result = RESULT_OK;
    for (uint32_t i = 0; i < set->count && result == RESULT_OK; i++) {
        result = check_hash(set, i);
        result = result == RESULT_OK ? check_rows(set, i) : result;
    }
    return result;
}
