/* rule.h -- a compaction rule in the head of its source series, and how a write updates it.
 *
 * A rule aggregates the newest samples in an open bucket. The first sample of a later bucket closes
 * it, and its result becomes a sample of the destination. After a late sample or a deletion, the
 * affected buckets are computed again from their samples.
 */
#ifndef QUORUM_COMMAND_SERIES_RULE_H
#define QUORUM_COMMAND_SERIES_RULE_H

#include "command/series/bucket.h"

struct rule {
    struct slice destination; /* borrowed */
    struct bucket_grid grid;
    int64_t open_time; /* the first time of the open bucket; -1: there is none */
    struct bucket bucket;
    /* The open bucket without its newest sample, which counters often replace. RDB files lack it.
     */
    bool has_earlier;
    struct bucket earlier;
};

/* Reads the next rule of series.rules. False: there is none, or it is damaged. */
MUST_CHECK bool rule_next(struct bytes_reader *rules, struct rule *out);

/* Appends a rule. Its size depends only on its destination, grid and aggregator. */
void rule_put(struct buf *rules, const struct rule *rule);

/* Finds the rule for a destination. */
MUST_CHECK bool rule_find(const struct series *source, struct slice destination, struct rule *out);

/* The sample that the open bucket would become now. False: it has no samples. */
MUST_CHECK bool rule_open_sample(const struct rule *rule, struct sample *out);

/* The edits of the destination that follow from one edit of the source. */
struct compactions {
    struct series_edit edits[5];
    uint32_t count;
};

/* Updates a rule for the edit of a cursor, which is about to be applied to the source. The cursor
 * shows all stored samples, and horizon is that of the source. False: the edit would need samples
 * that retention may have dropped. */
MUST_CHECK bool rule_follow(struct rule *rule, struct series_cursor *edited, int64_t horizon,
                            struct compactions *out);

#endif
