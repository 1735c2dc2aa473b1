/* container_parts.c -- what all large containers do alike: see container_parts.h. */
#include "kv/container_parts.h"

#include "base/assert.h"
#include "base/mem.h"
#include "base/min_max.h"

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
    list_init(&parts->cold.link);
    list_init(&parts->cold.pages);
    list_init(&parts->cold.runs);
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
    if (shared->warmed == parts) {
        shared->warmed = parts->next;
    }
    *(parts->previous == NULL ? &shared->first : &parts->previous->next) = parts->next;
    if (parts->next != NULL) {
        parts->next->previous = parts->previous;
    }
    shared->bytes -= sizeof(*parts) + parts->modified_capacity * sizeof(*parts->modified) +
                     parts->gone_capacity * sizeof(*parts->gone) +
                     (parts->is_held ? container->bytes : 0);
    container->parts = NULL;
    if (shared->cache.forget != NULL) {
        shared->cache.forget(parts);
    }
    list_remove(&parts->cold.link);
    buf_deinit(&parts->cold.skipped);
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

/* ---- Dropping and loading ---- */

struct dropped_parts *dropped_parts_create(const struct dropped_parts *model)
{
    struct dropped_parts *dropped = mem_alloc(sizeof(*dropped));
    *dropped = *model;
    list_push_back(&dropped->shared->dropped, &dropped->link);
    dropped->shared->bytes += sizeof(*dropped);
    return dropped;
}

struct dropped_parts *container_parts_drop(struct container_parts *parts)
{
    const struct full_container *container = parts->container;
    ASSERT(parts->is_stored && !parts->is_orphan);
    struct dropped_parts *dropped =
        dropped_parts_create(&(struct dropped_parts){.shared = parts->shared,
                                                     .slot = parts->slot,
                                                     .database_slot = parts->database_slot,
                                                     .modified_index = parts->modified_index,
                                                     .oldest_index = parts->oldest_index,
                                                     .count = (uint32_t)container->count,
                                                     .memory_bytes = (uint32_t)container->bytes,
                                                     .encoding = container->head.encoding});
    parts->is_stored = false;
    (void)container_parts_release(parts);
    return dropped;
}

static void unlink_dropped(struct dropped_parts *dropped)
{
    list_remove(&dropped->link);
    dropped->shared->bytes -= sizeof(*dropped);
    dropped->shared = NULL;
}

void dropped_parts_release(struct dropped_parts *dropped)
{
    add_dead_slot(dropped->shared, dropped->slot);
    unlink_dropped(dropped);
}

void dropped_parts_free(struct dropped_parts *dropped, bool is_loaded)
{
    if (dropped != NULL && dropped->shared != NULL) {
        (is_loaded ? unlink_dropped : dropped_parts_release)(dropped);
    }
    mem_free(dropped);
}

struct container_parts *dropped_parts_begin_load(const struct dropped_parts *dropped,
                                                 struct container *container,
                                                 const struct container_type *type, uint64_t count)
{
    struct container_parts *parts = container_parts_create(
        dropped->shared, dropped->slot, dropped->database_slot, container_as_full(container), type);
    parts->modified_index = dropped->modified_index;
    parts->oldest_index = UINT64_MAX;
    parts->awaited = count;
    parts->awaited_encoding = dropped->encoding;
    return parts;
}

enum result container_parts_load(struct container_parts *parts, const struct state_row *row)
{
    struct full_container *container = parts->container;
    const uint64_t before = container->count;
    const uint64_t modified_index = parts->modified_index; /* Adding elements overwrites it. */
    if (row->type != STATE_ROW_PART || row->key.size != sizeof(uint64_t) ||
        parts->type->parts->restore(parts, bytes_read_u64_big_endian(row->key.bytes), row) !=
            RESULT_OK ||
        container->count - before > parts->awaited) {
        return RESULT_CORRUPT;
    }
    parts->awaited -= container->count - before;
    parts->modified_index = max_u64(modified_index, row->modified_index);
    parts->oldest_index = min_u64(parts->oldest_index, row->modified_index);
    if (parts->awaited == 0) {
        container->head.encoding = parts->awaited_encoding;
    }
    return RESULT_OK;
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
