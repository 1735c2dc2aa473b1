/* retained_log.c -- see retained_log.h.
 *
 * The storage layer passes entries to a callback, and a replay asks for them one at a time. So they
 * are read in batches.
 */
#include "cli/data/retained_log.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/mem.h"
#include "cli/replay/shard_replay.h"
#include "wire/entry_decision.h"
#include "wire/entry_skip.h"

enum { BATCH_BYTES = 8 * 1024 * 1024, BATCH_ENTRIES = 16 * 1024 };

struct reading {
    const struct offline_span *span;
    struct offline_past *past;
    struct raft_entry batch[BATCH_ENTRIES];
    uint32_t count;
    uint32_t taken;
    uint64_t bytes;
    uint64_t read_index;   /* of the last entry that was put into a batch */
    bool has_ended;        /* no entry follows this batch */
    uint64_t needed_index; /* of the last entry that the replay got and that affects its result */
    uint64_t warned_index; /* a rewind must not repeat the warnings up to here */
};

static bool is_batch_full(const struct reading *reading)
{
    return reading->count == BATCH_ENTRIES || reading->bytes >= BATCH_BYTES;
}

static enum result add_entry(const struct offline_past_entry *past, void *context)
{
    struct reading *reading = context;
    if (past->entry.index == reading->read_index) {
        return RESULT_OK; /* It is read again only to verify that the next one follows it. */
    }
    /* After a gap, the first decision about a script may be among the missing entries. */
    if (!past->follows || past->entry.index != reading->read_index + 1) {
        return RESULT_CLOSED;
    }
    (void)blob_retain(past->entry.payload);
    reading->batch[reading->count++] = past->entry;
    reading->bytes += raft_entry_bytes(&past->entry);
    reading->read_index++;
    return is_batch_full(reading) ? RESULT_CLOSED : RESULT_OK;
}

static void drop_batch(struct reading *reading)
{
    while (reading->taken < reading->count) {
        blob_release(reading->batch[reading->taken++].payload);
    }
    reading->count = reading->taken = 0;
    reading->bytes = 0;
}

static enum result read_batch(struct reading *reading)
{
    drop_batch(reading);
    const enum result result =
        offline_past_read(reading->past, reading->read_index, add_entry, reading);
    reading->has_ended = !is_batch_full(reading);
    if (result == RESULT_CORRUPT && reading->read_index >= reading->span->until_index) {
        (void)fprintf(stderr,
                      "quorumctl: the log is used only up to entry %" PRIu64
                      "; the damage comes after the restored entries\n",
                      reading->read_index);
        return RESULT_OK;
    }
    return result == RESULT_CLOSED ? RESULT_OK : result;
}

static void warn_if_undone(struct reading *reading, const struct raft_entry *entry)
{
    struct command_position command;
    if (entry->index > reading->warned_index && entry->type == RAFT_ENTRY_COMMAND &&
        entry_skip_find(blob_slice(entry->payload), &command) &&
        command.index <= reading->span->meta->index) {
        reading->warned_index = entry->index;
        (void)fprintf(stderr,
                      "quorumctl: the restored data includes a command of entry %" PRIu64
                      ", which QUORUM SKIP undid later, in entry %" PRIu64
                      "; to leave the command out, restore a backup from before it\n",
                      command.index, entry->index);
    }
}

static enum result next_entry(void *context, struct raft_entry *out)
{
    struct reading *reading = context;
    const enum result result =
        reading->taken == reading->count && !reading->has_ended ? read_batch(reading) : RESULT_OK;
    if (result != RESULT_OK || reading->taken == reading->count) {
        return result == RESULT_OK ? RESULT_CLOSED : result;
    }
    *out = reading->batch[reading->taken++];
    warn_if_undone(reading, out);
    const uint64_t decided = entry_decided_index(out);
    if (decided > reading->span->meta->index && decided <= reading->span->until_index) {
        reading->needed_index = out->index;
    }
    return RESULT_OK;
}

static enum result rewind_log(void *context)
{
    struct reading *reading = context;
    drop_batch(reading);
    reading->read_index = reading->span->meta->index;
    reading->has_ended = false;
    return RESULT_OK;
}

/* A replay may stop early, and the rest of the log may still call for a warning. */
static enum result read_rest(struct reading *reading)
{
    struct raft_entry entry;
    enum result result;
    while ((result = next_entry(reading, &entry)) == RESULT_OK) {
        blob_release(entry.payload);
    }
    return result == RESULT_CLOSED ? RESULT_OK : result;
}

static enum result check_committed(const struct offline_span *span, uint64_t needed_index)
{
    const struct offline_span longer = {span->directory, span->meta, needed_index};
    const enum result result =
        needed_index > span->until_index ? offline_check_span(&longer) : RESULT_OK;
    if (result != RESULT_OK) {
        (void)fprintf(stderr,
                      "quorumctl: entry %" PRIu64
                      " is needed because it decides the outcome of an entry up to %" PRIu64 "\n",
                      needed_index, span->until_index);
    }
    return result;
}

enum result retained_log_replay(const struct offline_span *span, const char *base, const char *path)
{
    struct reading *reading = mem_alloc_zeroed(1, sizeof(*reading));
    const struct shard_replay replay = {.snapshot_path = base,
                                        .last_index = span->until_index,
                                        .log = {reading, next_entry, rewind_log}};
    reading->span = span;
    reading->read_index = span->meta->index;
    enum result result = offline_past_open(span->directory, span->meta->index + 1, &reading->past);
    result = result == RESULT_OK ? shard_replay_write(&replay, path) : result;
    const uint64_t needed_index = reading->needed_index;
    result = result == RESULT_OK ? read_rest(reading) : result;
    drop_batch(reading);
    offline_past_close(reading->past);
    mem_free(reading);
    return result == RESULT_OK ? check_committed(span, needed_index) : result;
}

static enum result pass_idle(const struct offline_past_entry *past, void *context)
{
    uint64_t *index = context;
    const bool is_idle = past->entry.index == *index + 1 && shard_replay_is_idle(&past->entry);
    *index += is_idle;
    return is_idle ? RESULT_OK : RESULT_CLOSED;
}

uint64_t retained_log_skip_idle(const char *directory, uint64_t index)
{
    struct offline_summary summary;
    uint64_t last = index;
    const enum result result = offline_read_past(directory, index + 1, &summary, pass_idle, &last);
    return result == RESULT_OK || result == RESULT_CLOSED ? last : index;
}
