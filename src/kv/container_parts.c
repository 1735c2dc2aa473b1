/* container_parts.c -- what all large containers do alike: see container_parts.h. */
#include "kv/container_parts.h"

#include "base/assert.h"
#include "base/mem.h"

/* ---- Life ---- */

struct container_parts *container_parts_create(struct container_parts_shared *shared, uint32_t slot,
                                               uint32_t database_slot,
                                               struct full_container *container,
                                               const struct container_type *type)
{
    struct container_parts *parts = mem_alloc_zeroed(1, sizeof(*parts));
    parts->shared = shared;
    parts->container = container;
    parts->type = type;
    parts->slot = slot;
    parts->database_slot = database_slot;
    /* What the running snapshot needs of it lies in the row of its key. */
    parts->walked_in = shared->window->number;
    parts->next = shared->first;
    if (shared->first != NULL) {
        shared->first->previous = parts;
    }
    shared->first = parts;
    shared->bytes += sizeof(*parts);
    container->parts = parts;
    return parts;
}

static void add_dead_slot(struct container_parts_shared *shared, uint32_t slot)
{
    shared->dead_slots = mem_grow(shared->dead_slots, shared->dead_count, &shared->dead_capacity,
                                  sizeof(*shared->dead_slots));
    shared->dead_slots[shared->dead_count++] = slot;
}

struct full_container *container_parts_release(struct container_parts *parts)
{
    struct container_parts_shared *shared = parts->shared;
    struct full_container *container = parts->container;
    struct full_container *held = parts->is_held ? container : NULL;
    if (parts->is_stored) {
        add_dead_slot(shared, parts->slot);
    }
    if (shared->walk == parts) {
        shared->walk = parts->next;
    }
    *(parts->previous == NULL ? &shared->first : &parts->previous->next) = parts->next;
    if (parts->next != NULL) {
        parts->next->previous = parts->previous;
    }
    shared->bytes -= sizeof(*parts) + parts->modified_capacity * sizeof(*parts->modified) +
                     parts->gone_capacity * sizeof(*parts->gone) +
                     (parts->is_held ? container->bytes : 0);
    container->parts = NULL;
    mem_free(parts->modified);
    mem_free(parts->gone);
    mem_free(parts);
    return held;
}

bool container_parts_is_past(const struct container_parts *parts)
{
    const struct snapshot_window *window = parts->shared->window;
    return !window->is_running || parts->walked_in == window->number;
}

bool container_parts_leave(struct full_container *container)
{
    struct container_parts *parts = container->parts;
    ASSERT(!parts->is_held);
    if (container_parts_is_past(parts)) {
        (void)container_parts_release(parts);
        return false;
    }
    parts->is_orphan = true;
    parts->is_held = true;
    parts->shared->bytes += container->bytes;
    return true;
}

void container_parts_moved(const struct container *container, uint32_t database_slot)
{
    struct container_parts *parts = container_parts_of(container);
    if (parts != NULL) {
        parts->database_slot = database_slot;
    }
}

/* ---- Rows ---- */

bool container_parts_is_wanted(const struct container_parts *parts, uint64_t modified_index)
{
    return snapshot_window_has(parts->shared->window, modified_index) &&
           !container_parts_is_past(parts);
}

void container_parts_put_row(struct container_parts *parts, struct gone_part part,
                             const struct slice *elements, struct buf *out)
{
    uint8_t key[sizeof(uint64_t)];
    bytes_set_u64_big_endian(key, part.number);
    struct state_row row = {.slot = parts->slot,
                            .type = elements == NULL ? STATE_ROW_REMOVED : STATE_ROW_PART,
                            .expiry_ms = STATE_ROW_NEVER,
                            .modified_index = part.modified_index,
                            .key = slice_of(key, sizeof(key))};
    if (elements != NULL) {
        row.value = *elements;
    }
    state_row_encode(&row, out);
    parts->is_stored = true;
}

void container_parts_renew_slot(struct container_parts *parts)
{
    if (parts->is_stored) {
        add_dead_slot(parts->shared, parts->slot);
    }
    parts->slot = parts->shared->next_slot++;
    parts->is_stored = false;
}
