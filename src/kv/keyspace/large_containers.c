/* large_containers.c -- life of large containers, and the walk of a snapshot over them: see
 * large_containers.h. Their rows by way of the keys are in large_containers_restore.c.
 */
#include "kv/keyspace/large_containers.h"

#include "base/assert.h"
#include "base/limits.h"
#include "base/mem.h"
#include "kv/keyspace/garbage.h"
#include "kv/part_cache.h"
#include "kv/types/container_types.h"
#include "kv/types/type_table.h"

/* ---- Life ---- */

void large_containers_init(struct large_containers *large, struct snapshot_window *window,
                           struct garbage *garbage)
{
    *large = (struct large_containers){
        .shared = {.window = window, .next_slot = STATE_ROW_PARTS_SLOT_MIN}, .garbage = garbage};
    list_init(&large->shared.dropped);
    list_init(&large->shared.sweepable);
    part_cache_init(&large->shared.cache);
}

static void release(struct large_containers *large, struct container_parts *parts)
{
    struct full_container *held = container_parts_release(parts);
    if (held != NULL) {
        garbage_add_container(large->garbage, &held->head);
    }
}

void large_containers_deinit(struct large_containers *large)
{
    while (large->shared.first != NULL) {
        release(large, large->shared.first);
    }
    while (!list_is_empty(&large->shared.dropped)) {
        dropped_parts_release(LIST_MEMBER(large->shared.dropped.next, struct dropped_parts, link));
    }
    part_cache_deinit(&large->shared.cache);
    mem_free(large->shared.dead_slots);
    mem_free(large->restored);
    large_containers_init(large, large->shared.window, large->garbage);
}

static bool is_large(const struct large_containers *large, const struct container *container)
{
    const struct parts_operations *operations = container_types[container->type].parts;
    return container_count(container) > LARGE_CONTAINER_ELEMENTS_MIN ||
           container_memory(container) > operations->small_bytes_max ||
           (large->cold_bytes_min != 0 && operations->cold != NULL &&
            container_memory(container) >= large->cold_bytes_min &&
            operations->cold->count(container) > 1);
}

void large_containers_watch(struct large_containers *large, uint32_t database_slot,
                            struct container *container)
{
    struct container_parts *parts = container_parts_of(container);
    if (parts == NULL && !container->is_pack && is_large(large, container)) {
        parts =
            container_parts_create(&large->shared, large->shared.next_slot++, database_slot,
                                   container_as_full(container), &container_types[container->type]);
        parts->modified_index = parts->oldest_index = large->shared.window->applied_index;
        parts->type->parts->begin(parts);
    }
    if (parts != NULL && container_data_bytes(container) > 2 * (uint64_t)LIMIT_COLD_VALUE_BYTES) {
        parts->was_huge = true;
    }
}

void large_containers_unwatch(struct full_container *container)
{
    struct container_parts *parts = container->parts;
    if (parts == NULL || parts->type->parts->is_permanent || !container_parts_is_past(parts)) {
        return;
    }
    const bool is_small = container->count <= LARGE_CONTAINER_ELEMENTS_MIN / 2 &&
                          container->bytes <= parts->type->parts->small_bytes_max / 2;
    if (is_small ||
        (parts->was_huge && container_data_bytes(&container->head) <= LIMIT_COLD_VALUE_BYTES)) {
        (void)container_parts_release(parts);
    }
}

void large_containers_flush(struct large_containers *large, uint32_t database_slot)
{
    struct container_parts *parts = large->shared.first;
    while (parts != NULL) {
        struct container_parts *next = parts->next;
        if (parts->database_slot != database_slot || parts->is_orphan) {
            parts = next;
            continue;
        }
        if (large->shared.window->is_running) {
            /* Also past it: the row of its key is still to be encoded. */
            parts->is_orphan = true;
            large->has_flushed = true;
        } else {
            release(large, parts);
        }
        parts = next;
    }
    for (struct list *link = large->shared.dropped.next; link != &large->shared.dropped;) {
        struct dropped_parts *dropped = LIST_MEMBER(link, struct dropped_parts, link);
        link = link->next;
        if (dropped->database_slot == database_slot) {
            dropped_parts_release(dropped);
        }
    }
}

/* ---- Snapshots ---- */

void large_containers_begin(struct large_containers *large)
{
    large->shared.walk = large->shared.first;
    large->leaving_count = large->shared.dead_count;
    large->leaving_at = 0;
}

/* True when all dead slots are told. */
static bool tell_dead_slots(struct large_containers *large, struct encode_budget *budget)
{
    for (; large->leaving_at < large->leaving_count; large->leaving_at++) {
        if (encode_budget_is_spent(budget)) {
            return false;
        }
        struct state_row row = {.slot = large->shared.dead_slots[large->leaving_at],
                                .type = STATE_ROW_SLOT_REMOVED};
        state_row_encode(&row, budget->out);
        budget->looks++;
    }
    return true;
}

/* Goes on with one of them; true when the walk is past it. */
static bool walk_one(struct container_parts *parts, struct encode_budget *budget)
{
    const struct snapshot_window *window = parts->shared->window;
    bool is_unchanged = parts->modified_index < window->from_index;
    if (!parts->is_walked) {
        budget->looks++;
        parts->is_walked = true;
        parts->type->parts->begin_walk(parts);
    }
    if (!is_unchanged && !parts->type->parts->walk(parts, budget)) {
        return false;
    }
    parts->is_walked = false;
    parts->next_part = 0;
    parts->walked_in = window->number;
    return true;
}

bool large_containers_step(struct large_containers *large, struct encode_budget *budget)
{
    if (!tell_dead_slots(large, budget)) {
        return false;
    }
    while (large->shared.walk != NULL) {
        struct container_parts *parts = large->shared.walk;
        if (encode_budget_is_spent(budget) || !walk_one(parts, budget)) {
            return false;
        }
        large->shared.walk = parts->next;
        if (parts->is_held) {
            release(large, parts);
        }
    }
    return true;
}

static void forget_told_slots(struct large_containers *large)
{
    struct container_parts_shared *shared = &large->shared;
    if (large->leaving_count > 0) {
        shared->dead_count -= large->leaving_count;
        memmove(shared->dead_slots, shared->dead_slots + large->leaving_count,
                shared->dead_count * sizeof(*shared->dead_slots));
    }
}

void large_containers_end(struct large_containers *large, bool is_saved)
{
    struct container_parts_shared *shared = &large->shared;
    ASSERT(!shared->window->is_running);
    ASSERT(!is_saved || (shared->walk == NULL && large->leaving_at == large->leaving_count));
    if (is_saved) {
        forget_told_slots(large);
    }
    large->leaving_count = 0;
    large->leaving_at = 0;
    /* Those of a flushed database are in their places until then, for the rows of their keys. */
    struct container_parts *parts = large->has_flushed ? shared->first : shared->walk;
    while (parts != NULL) {
        struct container_parts *next = parts->next;
        parts->is_walked = false;
        parts->next_part = 0;
        parts->gone_at = 0;
        if (parts->is_orphan) {
            release(large, parts);
        }
        parts = next;
    }
    large->has_flushed = false;
    shared->walk = NULL;
}
