/* sketch_support.h -- what the handlers and codecs of filters and sketches have in common. */
#ifndef QUORUM_COMMAND_SKETCH_SKETCH_SUPPORT_H
#define QUORUM_COMMAND_SKETCH_SKETCH_SUPPORT_H

#include "command/command_support.h"
#include "command/meter.h"
#include "kv/block/block_array.h"

/* Replies with an error unless a condition holds, and returns the condition. */
static inline bool sketch_require(struct command_context *context, bool condition,
                                  const char *error)
{
    if (!condition) {
        reply_error(context->reply, error);
    }
    return condition;
}

/* As sketch_require, with the error for a wrong number of arguments. */
static inline bool sketch_require_count(struct command_context *context, bool condition)
{
    if (!condition) {
        command_refuse_count(context->command, context->reply);
    }
    return condition;
}

/* As sketch_require, with the error for a damaged value. */
static inline bool sketch_require_intact(struct command_context *context, bool condition)
{
    return sketch_require(context, condition,
                          "ERR the value of this key is damaged: delete it, or restore a backup");
}

/* Parses an integer from min to max, and does not reply. */
MUST_CHECK bool sketch_parse_range(struct slice text, uint64_t min, uint64_t max, uint64_t *out);

/* The container at a key argument; NULL after replying with WRONGTYPE or the given error. */
const struct container *sketch_find(struct command_context *context, uint32_t argument,
                                    enum value_type type, const char *missing_error);

/* Ends a change of the first key, and raises the command's event if anything has changed. */
void sketch_end_change(struct command_context *context, struct keyspace_change *change,
                       struct container *container);

/* Pays for appending zeros to a block array, and prepares their memory with pauses. The caller must
 * then append them. bytes is at most BLOCK_ARRAY_BYTES_MAX. */
MUST_CHECK bool sketch_may_grow(const struct command_context *context, uint64_t bytes);

/* Appends a range of a block array to a buffer. */
void sketch_append(const struct container *container, uint64_t offset, uint64_t size,
                   struct buf *out);

/* Reports the running command, with its own arguments, to Redis replicas (blocks_tell_command). */
void sketch_tell_verbatim(const struct command_context *context, const struct container *container);

/* Replies with one name and value of an INFO map. */
void sketch_reply_field(struct reply *reply, const char *name, uint64_t value);

#endif
