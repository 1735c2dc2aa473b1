/* cold_parts.c -- finds the parts to drop and to save, without a walk over all: see cold_parts.h.
 */
#include "kv/cold_parts.h"

#include "base/min_max.h"
#include "kv/container_parts.h"

static const struct cold_operations *operations_of(const struct container_parts *parts)
{
    return parts->type->parts->cold;
}

static bool is_saved(const struct container_parts *parts, uint64_t modified_index)
{
    return modified_index < parts->shared->window->from_index;
}

static bool has_edits(const struct container_parts *parts)
{
    return parts->cold.edited_last != 0 && !is_saved(parts, parts->cold.edited_index);
}

void cold_parts_note_edit(struct container_parts *parts, uint64_t number)
{
    struct cold_parts *cold = &parts->cold;
    const bool has_others = has_edits(parts);
    cold->edited_first = has_others ? min_u64(cold->edited_first, number) : number;
    cold->edited_last = has_others ? max_u64(cold->edited_last, number) : number;
    cold->edited_index = parts->shared->window->applied_index;
}

void cold_parts_note_hot(struct container_parts *parts, struct part_facts part)
{
    parts->cold.unsaved_bytes += cold_parts_gain(part.bytes);
    if (part.number < parts->cold.swept_number) {
        bytes_put_u64(&parts->cold.skipped, part.number);
    }
}

void cold_parts_note_removed(struct container_parts *parts, struct part_facts part)
{
    parts->cold.removed_bytes = cold_parts_removed_bytes(parts) + part.bytes;
    parts->cold.removed_index = parts->shared->window->applied_index;
}

bool cold_parts_exist(const struct container_parts *parts)
{
    return parts != NULL && parts->cold.cold_count > 0;
}

uint64_t cold_parts_removed_bytes(const struct container_parts *parts)
{
    return parts != NULL && parts->cold.removed_index == parts->shared->window->applied_index
               ? parts->cold.removed_bytes
               : 0;
}

uint64_t cold_parts_loose_bytes(const struct container_parts *parts)
{
    const struct container *container = &parts->container->head;
    if (parts->cold.hot_bytes == 0) {
        return 0;
    }
    const struct part_facts last =
        operations_of(parts)->facts(container, operations_of(parts)->count(container) - 1);
    return parts->cold.hot_bytes - (last.is_cold ? 0 : cold_parts_gain(last.bytes));
}

/* Returns false if the part has to be looked at again. */
static bool try_drop(struct container_parts *parts, uint32_t position, struct part_facts part)
{
    struct container *container = &parts->container->head;
    if (part.is_cold || cold_parts_gain(part.bytes) == 0) {
        return true;
    }
    if (!is_saved(parts, part.modified_index) ||
        position + 1 == operations_of(parts)->count(container)) {
        return false;
    }
    operations_of(parts)->drop(container, position);
    return true;
}

static void drop_skipped(struct container_parts *parts, uint32_t looks_max)
{
    const struct cold_operations *operations = operations_of(parts);
    const struct container *container = &parts->container->head;
    struct buf *skipped = &parts->cold.skipped;
    for (uint64_t i = min_u64(buf_size(skipped) / sizeof(uint64_t), looks_max); i > 0; i--) {
        const uint64_t number = bytes_read_u64(buf_slice(skipped).bytes);
        const uint32_t position = operations->find(container, number);
        buf_consume(skipped, sizeof(uint64_t));
        if (number < parts->cold.swept_number && position < operations->count(container)) {
            const struct part_facts part = operations->facts(container, position);
            if (part.number == number && !try_drop(parts, position, part)) {
                bytes_put_u64(skipped, number);
            }
        }
    }
    if (buf_size(skipped) == 0) {
        buf_deinit(skipped);
    }
}

void cold_parts_drop_some(struct container_parts *parts, uint32_t looks_max)
{
    const struct cold_operations *operations = operations_of(parts);
    const struct container *container = &parts->container->head;
    struct cold_parts *cold = &parts->cold;
    drop_skipped(parts, looks_max);
    uint32_t position = operations->find(container, cold->swept_number);
    for (; position + 1 < operations->count(container) && looks_max > 0; position++) {
        const struct part_facts part = operations->facts(container, position);
        looks_max -= part.bytes > 0;
        if (!try_drop(parts, position, part)) {
            if (!has_edits(parts) || part.number > cold->edited_last) {
                return; /* All later parts are unsaved too. */
            }
            bytes_put_u64(&cold->skipped, part.number);
        }
        cold->swept_number = part.number + 1;
    }
}

/* On either side of the edited range, the unsaved parts come after the saved ones. */
uint32_t cold_parts_skip_saved(const struct container_parts *parts, uint32_t position)
{
    const struct cold_operations *operations = operations_of(parts);
    const struct container *container = &parts->container->head;
    const uint64_t number = operations->facts(container, position).number;
    uint32_t first = position + 1;
    uint32_t end = operations->count(container);
    if (has_edits(parts) && number <= parts->cold.edited_last) {
        end = max_u32(operations->find(container, parts->cold.edited_first), first);
    }
    while (first < end) {
        const uint32_t middle = first + (end - first) / 2;
        if (is_saved(parts, operations->facts(container, middle).modified_index)) {
            first = middle + 1;
        } else {
            end = middle;
        }
    }
    return first;
}
