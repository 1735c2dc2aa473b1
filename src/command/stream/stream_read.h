/* stream_read.h -- the arguments of XREAD and XREADGROUP. */
#ifndef QUORUM_COMMAND_STREAM_STREAM_READ_H
#define QUORUM_COMMAND_STREAM_STREAM_READ_H

#include "command/command.h"
#include "command/stream/stream_quota.h"

struct stream_read {
    uint32_t streams;    /* arguments from here on are keys, then as many IDs */
    uint32_t keys_count; /* at least one */
    uint32_t group;      /* where GROUP's name stands, before the consumer's; 0: none */
    uint64_t count_max;  /* entries of each stream, by COUNT or the quota; 0: all */
    int64_t timeout_ms;  /* -1: does not wait; 0: for ever */
    int64_t claim_ms;    /* XREADGROUP also claims what has been idle for so long; -1: nothing */
    bool is_no_ack;
    struct stream_quota quota;
    uint32_t quota_arguments[2]; /* the values of MAXCOUNT and MAXSIZE; 0: not given */
};

/* Reads all but the keys and IDs themselves; false: has replied with the error. A context without
 * a keyspace accepts the options of all feature levels. */
MUST_CHECK bool command_read_stream_options(struct command_context *context,
                                            struct stream_read *out);

/* Reads an ID of XREADGROUP, or replies with an error. ">" gives the greatest ID. */
MUST_CHECK bool command_read_group_place(struct command_context *context, uint32_t argument,
                                         struct stream_id *out);

#endif
