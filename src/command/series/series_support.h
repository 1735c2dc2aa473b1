/* series_support.h -- what the handlers of time series have in common.
 *
 * A function that returns false has replied with the error.
 */
#ifndef QUORUM_COMMAND_SERIES_SERIES_SUPPORT_H
#define QUORUM_COMMAND_SERIES_SERIES_SUPPORT_H

#include "command/command_support.h"
#include "command/series/series.h"

/* Replies "ERR TSDB: " and the text unless a condition holds, and returns the condition. */
bool series_require(struct command_context *context, bool condition, const char *text);

/* As series_require, with the error for a wrong number of arguments. */
bool series_require_count(struct command_context *context, bool condition);

/* Opens the series of an item, which may be NULL or of another type. */
MUST_CHECK bool series_of_item(struct command_context *context, const struct item *item,
                               struct series *out);

/* Opens the series of an item without a reply. False: it is NULL, of another type, or damaged. */
MUST_CHECK bool series_open_item(struct keyspace *keyspace, const struct item *item,
                                 struct series *out);

/* Parses a time, and does not reply. */
MUST_CHECK bool series_parse_time(struct slice text, int64_t *out);

/* Reads the two times of a range at an argument, which may be "-" and "+". */
MUST_CHECK bool series_read_times(struct command_context *context, uint32_t at, int64_t *from,
                                  int64_t *to);

/* Encodes a head, and checks its size. */
MUST_CHECK bool series_prepare_head(struct command_context *context, const struct series *series,
                                    struct buf *out);

/* The names of duplicate policies, in lower case. */
extern const char *const duplicate_policy_names[DUPLICATE_POLICIES];

enum { SAMPLE_VALUES_MAX = 16 };

/* Replies with a time and up to SAMPLE_VALUES_MAX values. */
void series_reply_sample(struct reply *reply, int64_t time, const double *values, uint32_t count);

/* The price of such a reply. */
static inline uint64_t series_sample_steps(uint32_t count)
{
    return 10 + (uint64_t)count * 20;
}

/* Replies as TS.GET does. latest has a value if LATEST has found one. */
void series_reply_newest(struct reply *reply, const struct series *series,
                         const struct series_edit *latest);

/* Replies with labels: a map in RESP3, and an array of pairs in RESP2. */
void series_reply_labels(struct reply *reply, struct slice labels);

#endif
