/* filter.c -- see filter.h. */
#include "command/sketch/filter.h"

#include "base/min_max.h"
#include "command/command_events.h"
#include "command/command_undo.h"

enum {
    CHUNK_BYTES_MAX = 16 * 1024 * 1024,
    CHUNK_BYTES_A_STEP = 8,
    /* After this much work, an insertion ends its change so that the meter can pause or stop it. */
    BATCH_STEPS = 50 * 1000,
};

/* ---- Arguments and keys ---- */

bool filter_read_integer(struct command_context *context, uint32_t argument, const char *error,
                         int64_t *out)
{
    return sketch_require(context,
                          argument < context->arguments_count &&
                              number_parse_int64(context->arguments[argument], out),
                          error);
}

uint32_t filter_find_option(const struct command_context *context, uint32_t capacity,
                            const char *word)
{
    for (uint32_t i = capacity + 1; i < context->arguments_count; i++) {
        if (slice_is_word(context->arguments[i], word)) {
            return i;
        }
    }
    return 0;
}

int filter_letter(const struct command_context *context, uint32_t argument, size_t index)
{
    const struct slice word = context->arguments[argument];
    return index < word.size ? word.bytes[index] | ('a' - 'A') : 0;
}

const struct container *filter_peek(struct command_context *context, enum value_type type)
{
    const struct item *item = command_find(context, 1);
    return item != NULL && keyspace_item_type(item) == type
               ? keyspace_item_container(context->keyspace, item)
               : NULL;
}

bool filter_check_absent(struct command_context *context, enum value_type type)
{
    const struct container *container;
    return command_find_container(context, 1, type, &container) &&
           sketch_require(context, container == NULL, "ERR item exists");
}

/* ---- Changes ---- */

struct progress {
    uint32_t next; /* argument */
    bool has_changed;
};

static bool has_items(const struct filter_insertion *insertion, const struct progress *progress)
{
    return progress->next < insertion->context->arguments_count && !insertion->is_over;
}

/* Makes one change, which ends where a layer has to be paid for or after steps_max. */
static void insert_batch(struct filter_insertion *insertion, struct progress *progress,
                         uint64_t steps_max)
{
    struct command_context *context = insertion->context;
    struct keyspace_change change;
    struct container *container = command_change_begin(context, 1, insertion->type, &change);
    if (insertion->growth > 0) {
        insertion->grow(insertion, container);
        insertion->growth = 0;
    }
    uint64_t steps = 0;
    while (has_items(insertion, progress) && insertion->growth == 0 && steps < steps_max) {
        steps += insertion->add(insertion, container, context->arguments[progress->next]);
        progress->next += insertion->growth == 0;
    }
    if (container_as_full(container)->changes > 0) {
        if (progress->has_changed) {
            blocks_tell_command(container, BLOCKS_SAME_COMMAND, NULL, 0);
        } else {
            sketch_tell_verbatim(context, container);
        }
        progress->has_changed = true;
    }
    (void)keyspace_change_end(&change);
    command_charge(context, steps);
}

void filter_insert(struct filter_insertion *insertion)
{
    struct command_context *context = insertion->context;
    struct progress progress = {.next = insertion->first};
    /* A single item asks for its layer before it changes anything. */
    const bool needs_undo = !insertion->is_bounded && context->arguments_count > progress.next + 1;
    const size_t begin = reply_deferred_begin(context->reply);
    struct undo_section undo;
    if (needs_undo) {
        command_undo_begin(&undo, context->keyspace, context->events);
    }
    while (has_items(insertion, &progress)) {
        if (insertion->growth > 0 ? !sketch_may_grow(context, insertion->growth)
                                  : !command_spend(context, 0)) {
            if (needs_undo) {
                command_undo_revert(&undo);
            }
            return;
        }
        insert_batch(insertion, &progress, needs_undo ? BATCH_STEPS : UINT64_MAX);
    }
    if (needs_undo) {
        command_undo_keep(&undo);
    }
    if (insertion->is_array) {
        reply_deferred_array(context->reply, begin, progress.next - insertion->first);
    }
    if (progress.has_changed) {
        command_notify(context, NOTIFY_MODULE, context->command->name, context->arguments[1]);
    }
}

void filter_reserve(struct filter_insertion *insertion)
{
    struct command_context *context = insertion->context;
    if (sketch_may_grow(context, insertion->growth)) {
        struct keyspace_change change;
        struct container *container = command_change_begin(context, 1, insertion->type, &change);
        insertion->grow(insertion, container);
        sketch_end_change(context, &change, container);
        reply_ok(context->reply);
    }
}

/* ---- Chunks ---- */

void filter_reply_chunk(struct command_context *context, const struct container *container,
                        struct filter_span span, int64_t cursor)
{
    const uint64_t size = min_u64(span.size, CHUNK_BYTES_MAX);
    if (!command_spend(context, size / CHUNK_BYTES_A_STEP)) {
        return;
    }
    reply_array(context->reply, 2);
    reply_integer(context->reply, size == 0 ? 0 : cursor + (int64_t)size);
    const size_t begin = reply_bulk_begin(context->reply);
    sketch_append(container, span.offset, size, context->reply->out);
    reply_bulk_end(context->reply, begin);
}

uint64_t filter_chunk_position(const struct command_context *context, int64_t cursor)
{
    const int64_t size = (int64_t)context->arguments[3].size;
    return cursor > size ? (uint64_t)(cursor - size - 1) : UINT64_MAX;
}

void filter_load_chunk(struct command_context *context, enum value_type type, uint64_t offset)
{
    if (!command_spend(context, context->arguments[3].size / CHUNK_BYTES_A_STEP)) {
        return;
    }
    struct keyspace_change change;
    struct container *container = command_change_begin(context, 1, type, &change);
    block_array_write(container, offset, context->arguments[3]);
    sketch_tell_verbatim(context, container);
    sketch_end_change(context, &change, container);
    reply_ok(context->reply);
}
