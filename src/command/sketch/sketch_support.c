/* sketch_support.c -- see sketch_support.h. */
#include "command/sketch/sketch_support.h"

bool sketch_may_grow(const struct command_context *context, uint64_t bytes)
{
    /* New blocks cost page faults and hashing, and each counts as a little more than its bytes. */
    enum { BYTES_A_STEP = 4, BLOCK_OVERHEAD_BYTES = 32 };
    const uint64_t blocks = bytes / BLOCK_ARRAY_BLOCK_BYTES + 1;
    return command_may_grow(context, bytes + blocks * BLOCK_OVERHEAD_BYTES) &&
           command_spend(context, bytes / BYTES_A_STEP);
}

void sketch_append(const struct container *container, uint64_t offset, uint64_t size,
                   struct buf *out)
{
    block_array_read(container, offset, buf_reserve(out, size), size);
    buf_commit(out, size);
}

void sketch_tell_verbatim(const struct command_context *context, const struct container *container)
{
    blocks_tell_command(container, context->command->name, context->arguments + 2,
                        context->arguments_count - 2);
}

void sketch_reply_field(struct reply *reply, const char *name, uint64_t value)
{
    reply_status(reply, name);
    reply_integer(reply, (int64_t)value);
}
