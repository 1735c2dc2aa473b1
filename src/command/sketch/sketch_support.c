/* sketch_support.c -- see sketch_support.h. */
#include "command/sketch/sketch_support.h"

#include "command/command_events.h"

bool sketch_parse_range(struct slice text, uint64_t min, uint64_t max, uint64_t *out)
{
    return number_parse_uint64(text, out) && *out >= min && *out <= max;
}

const struct container *sketch_find(struct command_context *context, uint32_t argument,
                                    enum value_type type, const char *missing_error)
{
    const struct container *container = NULL;
    if (command_find_container(context, argument, type, &container)) {
        (void)sketch_require(context, container != NULL, missing_error);
    }
    return container;
}

void sketch_end_change(struct command_context *context, struct keyspace_change *change,
                       struct container *container)
{
    const bool has_changed = container_as_full(container)->changes > 0;
    (void)keyspace_change_end(change);
    if (has_changed) {
        command_notify(context, NOTIFY_MODULE, context->command->name, context->arguments[1]);
    }
}

bool sketch_may_grow(const struct command_context *context, uint64_t bytes)
{
    /* New blocks cost page faults and hashing, and each counts as a little more than its bytes. */
    enum { BYTES_A_STEP = 4, BLOCK_OVERHEAD_BYTES = 32 };
    enum { BLOCK_STEPS = BLOCK_ARRAY_BLOCK_BYTES / BYTES_A_STEP };
    const uint64_t blocks = bytes / BLOCK_ARRAY_BLOCK_BYTES + 1;
    uint64_t steps = bytes / BYTES_A_STEP;
    if (!command_may_reserve(context, bytes + blocks * BLOCK_OVERHEAD_BYTES, steps)) {
        return false;
    }
    /* The first and the last block may be partial. Work that will be refused is not begun. */
    const bool is_affordable = context->meter != NULL && steps <= meter_steps_left(context->meter);
    bool is_paid = true;
    for (uint64_t i = 2; i < blocks && is_affordable && is_paid; i++, steps -= BLOCK_STEPS) {
        blocks_prepare_zeros();
        is_paid = command_spend(context, BLOCK_STEPS);
    }
    if (!is_paid || !command_spend(context, steps)) {
        blocks_drop_prepared();
        return false;
    }
    return true;
}

void sketch_append(const struct container *container, uint64_t offset, uint64_t size,
                   struct buf *out)
{
    block_array_read(container, offset, buf_reserve(out, size), size);
    buf_commit(out, size);
}

void sketch_tell_verbatim(const struct command_context *context, const struct container *container)
{
    if (container_as_full_const(container)->changes > 0) {
        blocks_tell_command(container, context->command->name, context->arguments + 2,
                            context->arguments_count - 2);
    }
}

void sketch_reply_field(struct reply *reply, const char *name, uint64_t value)
{
    reply_status(reply, name);
    reply_integer(reply, (int64_t)value);
}
