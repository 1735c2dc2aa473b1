/* state_copy.c -- see state_copy.h. */
#include "storage/state/state_copy.h"

#include "base/hash.h"
#include "base/min_max.h"
#include "storage/state/state_bundle.h"
#include "storage/state/state_merge.h"

enum { STEP_BYTES = 8 * 1024 * 1024, ROW_STEP_BYTES = 256 };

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

enum result state_copy_step(struct state_copy *copy)
{
    enum result result;
    if (copy->unverified != NULL) {
        result = verify_some(copy);
    } else {
        uint64_t bytes = min_u64(copy->bytes - copy->hashed_bytes, STEP_BYTES);
        result = state_bundle_hash(copy->path, (struct still_span){copy->hashed_bytes, bytes},
                                   copy->stream);
        copy->hashed_bytes += bytes;
    }
    bool goes_on = result == RESULT_OK && copy->hashed_bytes < copy->bytes;
    return goes_on ? RESULT_BUSY : end(copy, result);
}
