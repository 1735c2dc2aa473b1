/* shard_replay.c -- one shard's state from its snapshot and its log: see shard_replay.h. */
#include "cli/replay/shard_replay.h"

#include "base/logger.h"
#include "base/mem.h"
#include "cli/replay/replay_file.h"
#include "replica/snapshot/replicated_state.h"
#include "storage/file/file_copy.h"
#include "storage/state/state_bundle.h"
#include "wire/entry_payload.h"
#include "wire/shard/shard_mark.h"

/* An idle shard beside a busy one logs about this many entries a day. They take some 40 MB. */
enum { IDLE_ENTRIES_MAX = 256 * 1024 };

struct reading {
    const struct shard_replay *source;
    struct replay_file *file;
    /* The entries that were read before it was known whether the data has to be loaded. */
    struct raft_entry *ahead;
    uint32_t ahead_count;
    uint32_t ahead_capacity;
    uint32_t ahead_taken;
    bool has_ended;
    bool has_begun;
};

/* What entries that change no data make of a snapshot. */
struct idle_state {
    uint64_t index;
    uint64_t term;
    int64_t clock_ms;
};

static enum result read_entry(struct reading *reading, struct raft_entry *out)
{
    const struct replay_log *log = &reading->source->log;
    const enum result result = reading->has_ended ? RESULT_CLOSED : log->next(log->context, out);
    reading->has_ended = result == RESULT_CLOSED;
    if (result == RESULT_OK) {
        replay_file_note_progress(reading->source, raft_entry_bytes(out));
    }
    return result;
}

/* ---- A log that changes no data ---- */

/* Sets the header if the entry has one. */
static bool is_idle_entry(const struct raft_entry *entry, struct entry_header *header)
{
    struct bytes_reader reader = bytes_reader_of(blob_slice(entry->payload));
    return entry->type == RAFT_ENTRY_NOOP ||
           (entry->type == RAFT_ENTRY_COMMAND &&
            entry_payload_get_header(&reader, header) == RESULT_OK &&
            (header->kind == ENTRY_CHECK || shard_mark_is_for_archive(entry)));
}

bool shard_replay_is_idle(const struct raft_entry *entry)
{
    struct entry_header header;
    return is_idle_entry(entry, &header);
}

static bool follow_idle(struct idle_state *state, const struct raft_entry *entry)
{
    struct entry_header header = {.stamp_ms = state->clock_ms};
    if (!is_idle_entry(entry, &header) || entry->index != state->index + 1 ||
        entry->term < state->term) {
        return false;
    }
    state->index = entry->index;
    state->term = entry->term;
    state->clock_ms = header.stamp_ms > state->clock_ms ? header.stamp_ms : state->clock_ms;
    return true;
}

/* Advances the state up to the first entry that may change data. */
static enum result read_idle(struct reading *reading, struct idle_state *state)
{
    struct state_merge *merge;
    enum result result = replay_file_open(reading->source, &merge);
    const struct state_meta *meta = result == RESULT_OK ? state_merge_meta(merge) : NULL;
    *state = meta == NULL ? (struct idle_state){0, 0, 0}
                          : (struct idle_state){meta->index, meta->term, meta->clock_ms};
    state_merge_close(merge);
    for (bool is_idle = true; is_idle && result == RESULT_OK &&
                              state->index < reading->source->last_index &&
                              reading->ahead_count < IDLE_ENTRIES_MAX;) {
        reading->ahead = mem_grow(reading->ahead, reading->ahead_count, &reading->ahead_capacity,
                                  sizeof(*reading->ahead));
        result = read_entry(reading, &reading->ahead[reading->ahead_count]);
        is_idle =
            result == RESULT_OK && follow_idle(state, &reading->ahead[reading->ahead_count++]);
    }
    return reading->has_ended ? RESULT_OK : result;
}

static void put_idle_state(struct state_meta *meta, const void *context)
{
    const struct idle_state *state = context;
    meta->index = state->index;
    meta->term = state->term;
    meta->clock_ms = state->clock_ms;
}

static enum result copy_snapshot(const struct shard_replay *source, const struct idle_state *state,
                                 const char *path)
{
    bool is_merged;
    enum result result = state_bundle_merge(source->snapshot_path, path, &is_merged);
    result = result == RESULT_OK && !is_merged ? file_copy(source->snapshot_path, path) : result;
    replay_file_note_progress(source, 2 * file_bytes(path)); /* as if loaded and written */
    return result == RESULT_OK ? replay_file_change_meta(path, put_idle_state, state) : result;
}

/* ---- Any other log ---- */

static enum result next_entry(void *context, struct raft_entry *out)
{
    struct reading *reading = context;
    if (reading->ahead_taken == reading->ahead_count) {
        return read_entry(reading, out);
    }
    *out = reading->ahead[reading->ahead_taken++];
    return RESULT_OK;
}

static enum result rewind_log(struct reading *reading)
{
    const struct replay_log *log = &reading->source->log;
    if (log->rewind == NULL) {
        logger_log(LOGGER_ERROR,
                   "QUORUM SKIP undid a command long after it had run; restore a point before the "
                   "SKIP, or one after the next snapshot");
        return RESULT_CONFLICT;
    }
    reading->has_ended = false;
    return log->rewind(log->context);
}

static enum result begin(void *context, struct replica_restore **out)
{
    struct reading *reading = context;
    const enum result result = reading->has_begun ? rewind_log(reading) : RESULT_OK;
    reading->has_begun = true;
    return result == RESULT_OK ? replay_file_load(reading->file, out) : result;
}

static enum result replay_log(struct reading *reading, const char *path)
{
    reading->file = replay_file_create(reading->source, path);
    const struct replay_input input = {.context = reading,
                                       .begin = begin,
                                       .next = next_entry,
                                       .last_index = reading->source->last_index,
                                       .store = replay_file_store(reading->file)};
    struct replay *replay = NULL;
    enum result result = replay_run(&input, &replay);
    result = result == RESULT_OK ? replay_file_save(reading->file, replay) : result;
    replay_file_destroy(reading->file);
    return result;
}

enum result shard_replay_write(const struct shard_replay *replay, const char *path)
{
    struct reading reading = {.source = replay};
    struct idle_state idle;
    enum result result = read_idle(&reading, &idle);
    if (result == RESULT_OK) {
        result = idle.index == replay->last_index ? copy_snapshot(replay, &idle, path)
                                                  : replay_log(&reading, path);
    }
    while (reading.ahead_taken < reading.ahead_count) {
        blob_release(reading.ahead[reading.ahead_taken++].payload);
    }
    mem_free(reading.ahead);
    return result;
}

enum result shard_replay_write_summary(const struct shard_summary *summary, const char *path)
{
    static const struct state_store_options owner = {.node_name = "backup"};
    struct state_db db;
    struct buf settings = {0};
    struct bytes_reader reader = bytes_reader_of(summary->rows);
    enum result result = state_db_create(&db, path, &owner, STATE_LAYOUT_ROWS, summary->rows.size);
    while (result == RESULT_OK && !reader.bad && bytes_left(&reader) > 0) {
        struct state_row row = {
            .slot = STATE_ROW_LIBRARY_SLOT, .type = STATE_ROW_STRING, .expiry_ms = STATE_ROW_NEVER};
        row.key = bytes_get_slice(&reader);
        row.value = bytes_get_slice(&reader);
        result = state_db_add_row(&db, &row);
    }
    const struct replicated_state state = {
        .settings = {.level = summary->level, .epoch_ms = summary->epoch_ms}};
    replicated_state_encode(&state, &settings);
    const struct state_meta meta = {.index = summary->index,
                                    .clock_ms = summary->clock_ms,
                                    .replica_state = buf_slice(&settings)};
    result = result == RESULT_OK ? state_db_finish(&db, &meta, NULL) : result;
    state_db_close(&db, false);
    buf_deinit(&settings);
    return result;
}
