/* state_bundle_copy.c -- struct state_copy: see state_bundle.h. */
#include "storage/state/state_bundle.h"

#include <errno.h>
#include <string.h>

#include "base/hash.h"
#include "base/logger.h"
#include "base/mem.h"
#include "base/min_max.h"
#include "storage/state/state_merge.h"

enum { STEP_BYTES = 8 * 1024 * 1024, PIECE_BYTES = 1024 * 1024, ROW_STEP_BYTES = 256 };

static enum result end(struct state_copy *copy, enum result result)
{
    state_merge_close(copy->unverified);
    copy->unverified = NULL;
    copy->hash = hash_stream_finish(copy->stream);
    copy->stream = NULL;
    if (result != RESULT_OK) {
        state_bundle_remove(copy->path);
    }
    return result;
}

enum result state_copy_begin(struct state_copy *copy, const struct state_files *files,
                             const char *path, bool verifies)
{
    *copy = (struct state_copy){.path = path};
    enum result result = state_bundle_link(files, path);
    if (result != RESULT_OK) {
        return result;
    }
    copy->bytes = state_bundle_bytes(path);
    copy->stream = hash_stream_create(0);
    result = verifies ? state_merge_open(files, 0, 0, &copy->unverified) : RESULT_OK;
    return result == RESULT_OK ? RESULT_BUSY : end(copy, result);
}

static enum result verify_some(struct state_copy *copy)
{
    for (uint64_t bytes = 0; bytes < STEP_BYTES;) {
        const struct state_row *row = NULL;
        enum result result = state_merge_next(copy->unverified, &row);
        if (result != RESULT_OK || row == NULL) {
            state_merge_close(copy->unverified);
            copy->unverified = NULL;
            return result;
        }
        bytes += row->key.size + row->value.size + ROW_STEP_BYTES;
    }
    return RESULT_OK;
}

static enum result hash_some(struct state_copy *copy)
{
    struct state_bundle *bundle = state_bundle_open(copy->path);
    uint8_t *piece = mem_alloc(PIECE_BYTES);
    const uint64_t end_bytes = min_u64(copy->hashed_bytes + STEP_BYTES, copy->bytes);
    bool is_read = bundle != NULL;
    while (is_read && copy->hashed_bytes < end_bytes) {
        uint64_t size = min_u64(end_bytes - copy->hashed_bytes, PIECE_BYTES);
        is_read = state_bundle_read(bundle, copy->hashed_bytes, piece, size);
        hash_stream_add(copy->stream, slice_of(piece, is_read ? size : 0));
        copy->hashed_bytes += size;
    }
    if (!is_read) {
        logger_log(LOGGER_ERROR, "cannot read %s: %s", copy->path, strerror(errno));
    }
    mem_free(piece);
    state_bundle_close(bundle);
    return is_read ? RESULT_OK : RESULT_IO;
}

enum result state_copy_step(struct state_copy *copy)
{
    enum result result = copy->unverified != NULL ? verify_some(copy) : hash_some(copy);
    bool goes_on = result == RESULT_OK && copy->hashed_bytes < copy->bytes;
    return goes_on ? RESULT_BUSY : end(copy, result);
}

enum result state_bundle_hash(const char *path, uint64_t *bytes, uint64_t *hash)
{
    struct state_copy copy = {
        .path = path, .stream = hash_stream_create(0), .bytes = state_bundle_bytes(path)};
    enum result result;
    do {
        result = hash_some(&copy);
    } while (result == RESULT_OK && copy.hashed_bytes < copy.bytes);
    *bytes = copy.bytes;
    *hash = hash_stream_finish(copy.stream);
    return result;
}
