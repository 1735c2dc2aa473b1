/* ctl_parts.c -- see ctl_parts.h. */
#include "cli/data/ctl_parts.h"

#include <stdio.h>

#include "base/mem.h"
#include "cli/ctl.h"
#include "cli/data/shard_owners.h"
#include "storage/offline/backup_file.h"

#define WANTED_ROW (&(struct state_row){.slot = STATE_ROW_LIBRARY_SLOT, .key = SHARD_STATE_ROW})

/* found: the result of the search for the row. Frees its value. */
static enum result decode_state(const char *path, enum result found, struct buf *value,
                                struct shard_state *out)
{
    shard_state_init(out);
    enum result result = found == RESULT_NOT_FOUND ? RESULT_OK : found;
    if (found == RESULT_OK && buf_size(value) > 0 &&
        (result = shard_state_decode(buf_slice(value), out)) != RESULT_OK) {
        (void)fprintf(stderr,
                      "quorumctl: the slots of a shard in %s cannot be read; use the quorumctl of "
                      "the version that wrote it\n",
                      path);
    }
    buf_deinit(value);
    return result;
}

static enum result settle(const char *path, struct shard_state *states, uint32_t count)
{
    char error[CTL_ERROR_BYTES];
    if (shard_owners_settle(states, count, error)) {
        return RESULT_OK;
    }
    (void)fprintf(stderr,
                  "quorumctl: %s is not a backup of a whole sharded cluster: %s. Use a file that "
                  "quorumctl backup has made of all shards\n",
                  path, error);
    return RESULT_CONFLICT;
}

static void warn_of_slots(const struct slot_set *slots, const char *loss, const char *cause)
{
    if (slot_set_count(slots) > 0) {
        struct buf text = {0};
        slot_set_format(slots, ',', &text);
        (void)fprintf(
            stderr,
            "quorumctl: warning: this data lacks %s the %u slots %.*s. %s lost part of a move. For "
            "complete data, use a backup or a time from before the failure; see docs/recovery.md\n",
            loss, slot_set_count(slots), (int)buf_size(&text), (const char *)buf_slice(&text).bytes,
            cause);
        buf_deinit(&text);
    }
}

/* quorumctl backup refuses a slot conflict, but an archiver keeps saving the writes. */
static enum result settle_set(const char *path, bool is_replayed, struct ctl_parts *parts)
{
    char error[CTL_ERROR_BYTES];
    if (is_replayed) {
        shard_owners_resolve(parts->states, parts->count, &parts->disputed);
    }
    if (!shard_owners_settle_some(parts->states, parts->count, &parts->missing, error)) {
        return settle(path, parts->states, parts->count);
    }
    warn_of_slots(&parts->disputed, "any writes that the former owner still accepted for",
                  "They had two owners, because a recovery");
    warn_of_slots(&parts->missing, "all keys of",
                  is_replayed ? "They had no owner, because a recovery"
                              : "Either --exclude left them out, or a recovery");
    return RESULT_OK;
}

enum result ctl_parts_check_single(const char *path, bool *is_shard)
{
    struct buf value = {0};
    struct shard_state state;
    enum result found = backup_file_find_row(path, WANTED_ROW, &value);
    enum result result = decode_state(path, found, &value, &state);
    *is_shard = state.standing != SHARD_ALONE;
    return result == RESULT_OK ? settle(path, &state, 1) : result;
}

enum result ctl_parts_read_state(struct state_db *db, const char *path, struct shard_state *out)
{
    struct buf value = {0};
    return decode_state(path, state_db_find_row(db, WANTED_ROW, &value), &value, out);
}

static enum result open_next(struct ctl_parts *parts)
{
    uint32_t at = parts->count++;
    struct state_db *db = &parts->dbs[at];
    enum result result = parts->set.count == 0 ? state_db_open_held(db, parts->file)
                                               : backup_set_open_part(&parts->set, at, db);
    return result == RESULT_OK ? ctl_parts_read_state(db, parts->file.path, &parts->states[at])
                               : result;
}

/* point is NULL unless a replay has written the file. */
static enum result open_parts(const char *path, const struct reshard_point *point,
                              struct ctl_parts **out)
{
    struct ctl_parts *parts = mem_alloc_zeroed(1, sizeof(*parts));
    parts->point = point != NULL ? *point : parts->point;
    enum result result = state_file_hold(path, &parts->file);
    bool is_set = false;
    result = result == RESULT_OK ? backup_set_recognize(parts->file, &is_set) : result;
    if (is_set) {
        result = backup_set_read(parts->file, &parts->set);
        result = result == RESULT_OK && point == NULL ? backup_set_verify(&parts->set) : result;
    }
    while (result == RESULT_OK && (parts->count == 0 || parts->count < parts->set.count)) {
        result = open_next(parts);
    }
    if (result == RESULT_OK) {
        result = is_set ? settle_set(path, point != NULL, parts)
                        : settle(path, parts->states, parts->count);
    }
    if (result != RESULT_OK) {
        ctl_parts_close(parts);
        parts = NULL;
    }
    *out = parts;
    return result;
}

enum result ctl_parts_open(const char *path, struct ctl_parts **out)
{
    return open_parts(path, NULL, out);
}

enum result ctl_parts_open_replayed(const char *path, struct reshard_point point,
                                    struct ctl_parts **out)
{
    return open_parts(path, &point, out);
}

void ctl_parts_close(struct ctl_parts *parts)
{
    if (parts == NULL) {
        return;
    }
    for (uint32_t i = 0; i < parts->count; i++) {
        state_db_close(&parts->dbs[i], false);
    }
    file_ownership_release(parts->file.descriptor);
    mem_free(parts);
}
