/* shard_summary.h -- what a restore needs of a shard whose keys it does not want.
 *
 * When a leader has applied a mark (shard_mark.h), it appends a summary of the state before that
 * mark. A summary changes nothing, and may be missing, for example after a change of leader.
 *
 * It is a STEP_SUMMARY (shard_step.h), from LEVEL_SUMMARIES on. The step's index, definitions and
 * time_ms are index, definitions and clock_ms. Its chunk is the level, and its token the epoch. Its
 * bytes are rows of the keyspace's library, each as a slice with the key and a slice with the
 * value: SHARD_STATE_ROW, the CALL_ROW_RECEIPTS of shard 0 if any, and then every
 * CALL_ROW_DECISION.
 */
#ifndef QUORUM_WIRE_SHARD_SHARD_SUMMARY_H
#define QUORUM_WIRE_SHARD_SHARD_SUMMARY_H

#include "wire/shard/shard_step.h"

enum {
    /* A shard whose rows are larger appends no summary. */
    SHARD_SUMMARY_BYTES_MAX = 256 * 1024,
    /* A shard without changes repeats its summary after this many marks. */
    SHARD_SUMMARY_EVERY_MARKS = 8,
};

struct shard_summary {
    uint64_t index; /* it describes the state after this entry */
    /* Shards with the same value have the same users, functions, loaded scripts, options and search
     * indexes (replica/shard/definitions.h). 0 matches no shard. */
    uint64_t definitions;
    uint32_t level;
    int64_t clock_ms;
    int64_t epoch_ms;
    struct slice rows; /* borrowed */
};

struct shard_step shard_summary_encode(const struct shard_summary *summary);

/* False: the entry is no summary. */
MUST_CHECK bool shard_summary_read(const struct raft_entry *entry, struct shard_summary *out);

/* Decodes the first row. False: the rows are malformed. */
MUST_CHECK bool shard_summary_read_state(const struct shard_summary *summary,
                                         struct shard_state *out);

#endif
