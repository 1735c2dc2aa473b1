/* replay_backup.c -- a backup from the states of all shards at one point: see shard_replay.h. */
#include "cli/replay/shard_replay.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/hash.h"
#include "base/level.h"
#include "base/logger.h"
#include "base/mem.h"
#include "base/min_max.h"
#include "cli/replay/replay_file.h"
#include "cli/replay/saved_settings.h"
#include "replica/replay/replay_settle.h"
#include "storage/file/file_copy.h"
#include "storage/offline/backup_set.h"
#include "wire/shard/shard_state.h"

enum { PIECE_BYTES = 1024 * 1024, FILE_MODE = 0600 };

struct settling {
    const struct replayed_point *point;
    struct replay_shares shares;
    struct backup_set set;
    bool is_sharded;
    bool has_summaries; /* a shard has their level */
    uint64_t token;     /* the highest fencing token */
    /* Of the shard whose rows are being read. */
    uint32_t shard;
    uint64_t token_offset;
    bool has_shares;
};

static enum result failed(const char *what, const char *path)
{
    const bool is_full = errno == ENOSPC || errno == EDQUOT;
    logger_log(LOGGER_ERROR, "cannot %s %s: %s%s", what, path, strerror(errno),
               is_full ? "; free disk space, or use another disk" : "");
    return is_full ? RESULT_FULL : RESULT_IO;
}

/* ---- Finding the shares ---- */

static enum result read_standing(const struct state_row *row, void *context)
{
    struct settling *settling = context;
    struct shard_state state;
    if (!slice_equals(row->key, SHARD_STATE_ROW)) {
        return RESULT_OK;
    }
    if (shard_state_decode(row->value, &state) != RESULT_OK) {
        logger_log(LOGGER_ERROR, "the slots of a shard cannot be read; use the quorumctl of the "
                                 "cluster's version");
        return RESULT_VERSION;
    }
    settling->shard = state.number;
    settling->token_offset = state.token_offset;
    settling->is_sharded |= state.standing != SHARD_ALONE;
    return RESULT_OK;
}

static enum result read_record(const struct state_row *row, void *context)
{
    struct settling *settling = context;
    return replay_shares_add(&settling->shares, settling->shard, row);
}

static enum result read_lock(const struct state_row *row, void *context)
{
    struct settling *settling = context;
    settling->has_shares =
        settling->has_shares || replay_shares_await(&settling->shares, settling->shard, row);
    return RESULT_OK;
}

static enum result read_records(struct settling *settling, uint32_t at)
{
    struct state_db db;
    struct reshard_settings settings;
    settling->shard = SHARD_FIRST;
    settling->token_offset = 0;
    enum result result = state_db_open_still(&db, settling->point->paths[at]);
    if (result == RESULT_OK) {
        result = state_db_load_library(&db, SHARD_STATE_ROW.bytes[0], read_standing, settling);
    }
    if (result == RESULT_OK) {
        result = state_db_load_library(&db, CALL_ROW_DECISION, read_record, settling);
    }
    if (result == RESULT_OK) {
        result = state_db_load_library(&db, CALL_ROW_RECEIPTS, read_record, settling);
    }
    settling->set.parts[at] = (struct backup_part){settling->shard, db.meta.index, 0, 0};
    settling->token = max_u64(settling->token, db.meta.index + settling->token_offset);
    settling->has_summaries |= reshard_read_settings(db.meta.replica_state, &settings) &&
                               settings.level >= LEVEL_SUMMARIES;
    state_db_close(&db, false);
    return result;
}

static enum result read_locks(struct settling *settling, uint32_t at)
{
    struct state_db db;
    settling->shard = (uint32_t)settling->set.parts[at].shard;
    settling->has_shares = false;
    enum result result = state_db_open_still(&db, settling->point->paths[at]);
    if (result == RESULT_OK) {
        result = state_db_load_library(&db, CALL_ROW_LOCK, read_lock, settling);
    }
    state_db_close(&db, false);
    return result;
}

/* ---- Applying them ---- */

static enum result load_state(void *file, struct replica_restore **out)
{
    return replay_file_load(file, out);
}

static enum result apply_shares(struct settling *settling, uint32_t at)
{
    struct backup_part *part = &settling->set.parts[at];
    const struct shard_replay source = {.snapshot_path = settling->point->paths[at]};
    char settled[PATH_MAX + 16];
    (void)snprintf(settled, sizeof(settled), "%s.settled", source.snapshot_path);
    struct replay_file *file = replay_file_create(&source, settled);
    const struct replay_input input = {.context = file,
                                       .begin = load_state,
                                       .last_index = part->index++,
                                       .store = replay_file_store(file)};
    struct replay *replay = NULL;
    enum result result = replay_run(&input, &replay);
    result = result == RESULT_OK ? replay_settle(replay, &settling->shares) : result;
    if (result == RESULT_OK) {
        result = replay_file_save(file, replay);
    } else {
        replay_destroy(replay);
    }
    replay_file_destroy(file);
    result = result == RESULT_OK ? state_file_put_in_place(settled, source.snapshot_path) : result;
    (void)remove(settled);
    return result;
}

/* The hash of a restored cluster may begin with any value. */
static void put_identity(struct state_meta *meta, const void *context)
{
    meta->state_hash = ((const struct replayed_point *)context)->identity;
}

static enum result settle(struct settling *settling)
{
    const struct replayed_point *point = settling->point;
    enum result result = RESULT_OK;
    for (uint32_t i = 0; i < point->count && result == RESULT_OK; i++) {
        result = read_records(settling, i);
    }
    for (uint32_t i = 0; i < point->count && result == RESULT_OK; i++) {
        result = read_locks(settling, i);
        result = result == RESULT_OK && settling->has_shares ? apply_shares(settling, i) : result;
        if (result == RESULT_OK) {
            result = replay_file_change_meta(point->paths[i], put_identity, point);
        }
    }
    return result;
}

/* ---- The file ---- */

/* Removes the part's own file afterwards, so that the disk holds the data only once. */
static enum result append_part(const char *from, struct backup_part *part, FILE *out,
                               const char *path)
{
    struct held_file file;
    struct hash_stream *hash = hash_stream_create(0);
    uint8_t *piece = mem_alloc(PIECE_BYTES);
    enum result result = state_file_hold(from, &file);
    part->bytes = file_bytes(from);
    for (uint64_t done = 0; done < part->bytes && result == RESULT_OK; done += PIECE_BYTES) {
        const size_t size = min_u64(part->bytes - done, PIECE_BYTES);
        if (!file_read_at(file.descriptor, done, piece, size)) {
            result = failed("read", from);
        } else if (fwrite(piece, size, 1, out) != 1) {
            result = failed("write", path);
        } else {
            hash_stream_add(hash, slice_of(piece, size));
        }
    }
    part->hash = hash_stream_finish(hash);
    mem_free(piece);
    file_ownership_release(file.descriptor);
    (void)remove(from);
    return result;
}

static enum result write_header(struct backup_set *set, FILE *out, const char *path)
{
    struct buf header = {0};
    backup_set_encode_header(set, &header);
    const bool is_written = fseek(out, 0, SEEK_SET) == 0 &&
                            fwrite(buf_slice(&header).bytes, buf_size(&header), 1, out) == 1 &&
                            fflush(out) == 0;
    const enum result result = is_written ? RESULT_OK : failed("write", path);
    buf_deinit(&header);
    return result;
}

/* The header is written again once the hashes of the parts are known. */
static enum result write_set(struct settling *settling, const char *path)
{
    struct backup_set *set = &settling->set;
    const int descriptor = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, FILE_MODE);
    FILE *out = descriptor < 0 ? NULL : fdopen(descriptor, "w");
    if (out == NULL) {
        const enum result result = failed("create", path);
        file_ownership_release(descriptor);
        return result;
    }
    enum result result = write_header(set, out, path);
    for (uint32_t i = 0; i < set->count && result == RESULT_OK; i++) {
        result = append_part(settling->point->paths[i], &set->parts[i], out, path);
    }
    result = result == RESULT_OK ? write_header(set, out, path) : result;
    result = result == RESULT_OK && fsync(descriptor) != 0 ? failed("flush", path) : result;
    return fclose(out) != 0 && result == RESULT_OK ? failed("write", path) : result;
}

enum result shard_replay_write_backup(const struct replayed_point *point, const char *path)
{
    ASSERT(point->count > 0 && point->count <= LIMIT_SHARDS);
    struct settling settling = {.point = point, .set.count = point->count};
    enum result result = settle(&settling);
    replay_shares_deinit(&settling.shares);
    if (result != RESULT_OK) {
        return result;
    }
    /* Applying shares takes one more index. Earlier points keep the cluster ID and the index that
     * version 0.4.0 gives them. */
    if (point->for_shards != NULL && settling.has_summaries) {
        point->for_shards->index = settling.token + 1;
        point->for_shards->identity = hash_mix(point->identity, settling.token) | 1;
    }
    if (settling.is_sharded || point->count > 1) {
        return write_set(&settling, path);
    }
    return rename(point->paths[0], path) == 0 ? RESULT_OK : file_copy(point->paths[0], path);
}
