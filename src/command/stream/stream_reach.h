/* stream_reach.h -- which entries of a stream a command will read or change.
 *
 * This is found without loading a node, so that cold nodes can be ordered before the command runs,
 * and so that the rules of command/command_values.h can weigh it. It is deterministic. It may name
 * too few entries, which the command then loads while it runs.
 */
#ifndef QUORUM_COMMAND_STREAM_STREAM_REACH_H
#define QUORUM_COMMAND_STREAM_STREAM_REACH_H

#include "command/command.h"
#include "kv/stream/stream.h"

enum stream_reach {
    STREAM_REACH_NONE,
    STREAM_REACH_READS,
    STREAM_REACH_DELETES, /* Each range is one ID. */
    STREAM_REACH_TRIMS,   /* The range is one ID in the node that is cut. */
    STREAM_REACH_WHOLE,   /* It copies the stream. */
};

enum stream_reach command_stream_reach(const struct command *command);

/* False ends the visit. */
typedef bool stream_range_visitor(void *context, const struct stream *stream,
                                  const struct stream_range *range);

/* Whether a command takes entries from where the previous one has stopped (struct entry_counts). */
static inline bool command_takes_entries(const struct command *command)
{
    return command->id == COMMAND_XREADGROUP || command->id == COMMAND_XADD;
}

/* Visits the ranges of the stream whose key is that argument. It uses only the keyspace, command
 * and arguments of the context, and visits nothing for arguments that are malformed. */
void command_visit_stream(const struct command_context *context, uint32_t key,
                          const struct stream *stream, stream_range_visitor *visit,
                          void *visit_context);

/* Orders the cold nodes of those ranges. */
void command_want_stream(const struct command_context *context, uint32_t key,
                         const struct stream *stream, struct value_request *request);

#endif
