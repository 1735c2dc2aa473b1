/* shard_summary.c -- see shard_summary.h. */
#include "wire/shard/shard_summary.h"

#include "wire/shard/shard_mark.h"

struct shard_step shard_summary_encode(const struct shard_summary *summary)
{
    return (struct shard_step){.type = STEP_SUMMARY,
                               .index = summary->index,
                               .definitions = summary->definitions,
                               .chunk = summary->level,
                               .time_ms = summary->clock_ms,
                               .token = (uint64_t)summary->epoch_ms,
                               .bytes = summary->rows};
}

bool shard_summary_read(const struct raft_entry *entry, struct shard_summary *out)
{
    struct shard_step step;
    if (!shard_mark_read_step(entry, &step) || step.type != STEP_SUMMARY) {
        return false;
    }
    *out = (struct shard_summary){.index = step.index,
                                  .definitions = step.definitions,
                                  .level = (uint32_t)step.chunk,
                                  .clock_ms = step.time_ms,
                                  .epoch_ms = (int64_t)step.token,
                                  .rows = step.bytes};
    return true;
}

bool shard_summary_read_state(const struct shard_summary *summary, struct shard_state *out)
{
    struct bytes_reader reader = bytes_reader_of(summary->rows);
    const struct slice key = bytes_get_slice(&reader);
    const struct slice value = bytes_get_slice(&reader);
    while (!reader.bad && bytes_left(&reader) > 0) {
        (void)bytes_get_slice(&reader);
        (void)bytes_get_slice(&reader);
    }
    return !reader.bad && slice_equals(key, SHARD_STATE_ROW) &&
           shard_state_decode(value, out) == RESULT_OK;
}
