/* sketch_support.h -- what the handlers and codecs of filters and sketches have in common. */
#ifndef QUORUM_COMMAND_SKETCH_SKETCH_SUPPORT_H
#define QUORUM_COMMAND_SKETCH_SKETCH_SUPPORT_H

#include "command/command_support.h"
#include "command/meter.h"
#include "kv/block/block_array.h"

/* Pays for appending zeros to a block array; bytes is at most BLOCK_ARRAY_BYTES_MAX. */
MUST_CHECK bool sketch_may_grow(const struct command_context *context, uint64_t bytes);

/* Appends a range of a block array to a buffer. */
void sketch_append(const struct container *container, uint64_t offset, uint64_t size,
                   struct buf *out);

/* Reports the running command, with its own arguments, to Redis replicas (blocks_tell_command). */
void sketch_tell_verbatim(const struct command_context *context, const struct container *container);

/* Replies with one name and value of an INFO map. */
void sketch_reply_field(struct reply *reply, const char *name, uint64_t value);

#endif
