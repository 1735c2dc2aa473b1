/* label_merge.h -- makes the reply to a label query, such as TS.MRANGE, from the shards' parts.
 *
 * A part has the shape of the reply, and then records that are sorted by their name and their key.
 * The merge keeps that order, so neither a reply nor its sums depend on the placement of the keys.
 * A handler merges its only part itself. With context->wants_part, it replies with the part as one
 * bulk string instead. Nodes exchange parts, so a change of their format needs a feature level.
 */
#ifndef QUORUM_COMMAND_SERIES_LABEL_MERGE_H
#define QUORUM_COMMAND_SERIES_LABEL_MERGE_H

#include "command/series/bucket.h"
#include "command/series/label_filter.h"

enum label_form {
    LABEL_FORM_NAMES,  /* a set of the records' names */
    LABEL_FORM_SERIES, /* each name is a key, and its body is the rest of its reply */
    LABEL_FORM_GROUPS, /* each name is the value of GROUPBY's label, and its body has samples */
};

struct label_shape {
    enum label_form form;
    struct label_view view;
    /* Only for LABEL_FORM_GROUPS. */
    struct slice group_label;
    enum aggregator reducer;
    bool is_reverse;
    uint64_t count_max;
};

void label_shape_put(struct buf *part, const struct label_shape *shape);

/* The three slices follow each other as bytes_put_slice writes them. */
struct label_record {
    struct slice name;
    struct slice key;  /* only in LABEL_FORM_GROUPS */
    struct slice body; /* a sample is its time and the bits of its value, in 8 bytes each */
};

void label_record_put(struct buf *part, const struct label_record *record);
MUST_CHECK bool label_record_next(struct bytes_reader *part, struct label_record *out);
int label_record_compare(const struct label_record *a, const struct label_record *b);

/* Replies with a map from a word to a list of aggregators, as RESP3 has it. */
void label_reply_aggregators(struct reply *reply, const char *word, const enum aggregator *list,
                             uint32_t count);

struct label_merge;

/* Borrows the bytes of the shards' replies. If one is an error, that is the result. */
struct label_merge *label_merge_create(const struct slice *replies, size_t count);
/* The same for one part that is no reply. */
struct label_merge *label_merge_of_part(struct slice part);
void label_merge_destroy(struct label_merge *merge);

/* Appends a little more of the reply, to which nothing else may be added between the calls. Returns
 * the price of that work (meter.h), or 0 after the reply is complete. */
uint64_t label_merge_step(struct label_merge *merge, struct reply *reply);

/* Replies with pauses, and destroys the merge. The work is charged but never refused, because each
 * shard has paid for the records and labels of the reply. */
void label_merge_finish(struct label_merge *merge, const struct command_context *context);

#endif
