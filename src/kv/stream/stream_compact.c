/* stream_compact.c -- moves the cells of a stream for compaction (base/cell.h, container.h).
 *
 * A cursor is one of:
 *
 *     0                      the lists of the stream itself
 *     1 + (place, step)      the group or consumer at a place among the named parts, in the upper
 *                            half; step 0 is its struct, and step n its nth chunk of pending
 * entries AT_NODES + a number    the first node with that part number or a higher one
 *
 * Nodes are found by number, so trimming between two calls skips none.
 */
#include "kv/stream/stream_ids.h"
#include "kv/stream/stream_node.h"
#include "kv/stream/stream_parts.h"

#define AT_NODES (UINT64_C(1) << 63)

/* A struct with more pointers to it stays where it is, so that a step is short. It owns about as
 * much memory as the slab that it may keep alive. */
enum { REFERENCES_MAX = 1024 };

static void spend(uint32_t *budget, uint64_t steps)
{
    *budget -= steps < *budget ? (uint32_t)steps : *budget;
}

struct container *stream_relocate(struct container *container)
{
    uint32_t count = stream_groups_count(stream_of(container));
    if (count > REFERENCES_MAX) {
        return container;
    }
    struct stream *stream = cell_compact(container, sizeof(*stream));
    for (uint32_t i = 0; i < count && &stream->container.head != container; i++) {
        stream_group_at(stream, i)->stream = stream;
    }
    return &stream->container.head;
}

/* Returns the new address of a group. */
static struct stream_group *move_group(struct stream_group *old, uint32_t *budget)
{
    pointer_list_compact(&old->consumers);
    uint32_t consumers_count = stream_consumers_count(old);
    uint32_t chunks_count = id_table_chunks_count(&old->pending);
    if ((uint64_t)consumers_count + chunks_count > REFERENCES_MAX) {
        return old;
    }
    struct stream_group *group = cell_compact(old, stream_group_size(old->name_size));
    if (group == old) {
        return group;
    }
    spend(budget, (uint64_t)consumers_count + chunks_count);
    group->pending.group = group;
    for (uint32_t i = 0; i < consumers_count; i++) {
        stream_consumer_at(group, i)->pending.group = group;
    }
    for (uint32_t i = 0; i < chunks_count; i++) {
        id_table_chunk_at(&group->pending, i)->group = group;
    }
    return group;
}

/* Returns the new address of a consumer. */
static struct stream_consumer *move_consumer(struct stream_consumer *old, uint32_t *budget)
{
    if (old->pending.count > REFERENCES_MAX) {
        return old;
    }
    struct stream_consumer *consumer = cell_compact(old, stream_consumer_size(old->name_size));
    if (consumer == old) {
        return consumer;
    }
    const struct id_table *own = &consumer->pending;
    spend(budget, own->count);
    for (uint32_t i = 0; i < id_table_chunks_count(own); i++) {
        const struct id_chunk *chunk = id_table_chunk_at(own, i);
        for (uint32_t j = 0; j < chunk->count; j++) {
            const struct stream_id *id = id_chunk_at(own, chunk, j);
            struct stream_pending *pending = id_table_find(&own->group->pending, *id);
            pending->consumer = consumer;
        }
    }
    return consumer;
}

static struct id_table *pending_of(struct stream_part *part)
{
    return stream_part_kind(part->number) == STREAM_PART_GROUP
               ? &((struct stream_group *)(void *)part)->pending
               : &((struct stream_consumer *)(void *)part)->pending;
}

static void compact_named(struct stream *stream, uint32_t place, uint32_t *budget)
{
    struct stream_part *old = pointer_list_at(&stream->groups->named, place);
    pointer_list_compact(&pending_of(old)->chunks);
    /* The search by name reads the struct, so it has to come before the move. */
    struct stream_name_slot slot = stream_name_slot_of(old);
    struct stream_part *part = stream_part_kind(old->number) == STREAM_PART_GROUP
                                   ? &move_group((void *)old, budget)->part
                                   : &move_consumer((void *)old, budget)->part;
    pointer_list_set(slot.list, slot.position, part);
    pointer_list_set(&stream->groups->named, place, part);
    stream_part_moved(stream, old, part);
}

static uint64_t compact_groups(struct stream *stream, uint64_t cursor, uint32_t *budget)
{
    uint32_t place = (uint32_t)((cursor - 1) >> 32);
    uint32_t step = (uint32_t)(cursor - 1);
    while (stream->groups != NULL && place < pointer_list_count(&stream->groups->named)) {
        if (*budget == 0) {
            return 1 + ((uint64_t)place << 32 | step);
        }
        spend(budget, 1);
        if (step == 0) {
            compact_named(stream, place, budget);
        }
        struct id_table *table = pending_of(pointer_list_at(&stream->groups->named, place));
        uint32_t chunks_count = id_table_chunks_count(table);
        if (step > 0 && step <= chunks_count) {
            id_table_compact_chunk(table, step - 1);
        }
        step = step < chunks_count ? step + 1 : 0;
        place += step == 0;
    }
    return AT_NODES;
}

static uint64_t compact_nodes(struct stream *stream, uint64_t number, uint32_t *budget)
{
    uint32_t count = pointer_list_count(&stream->nodes);
    for (uint32_t i = stream_part_place(&stream->nodes, number); i < count; i++) {
        struct stream_node *node = stream_node_at(stream, i);
        if (*budget == 0) {
            return AT_NODES + node->part.number;
        }
        spend(budget, 1);
        stream_replace_node(stream, i, cell_compact(node, stream_node_size(node)));
    }
    return 0;
}

uint64_t stream_compact(struct container *container, uint64_t cursor, uint32_t *budget)
{
    struct stream *stream = stream_of(container);
    if (cursor == 0) {
        spend(budget, 1);
        pointer_list_compact(&stream->nodes);
        if (stream->groups != NULL) {
            stream->groups = cell_compact(stream->groups, sizeof(*stream->groups));
            pointer_list_compact(&stream->groups->by_name);
            pointer_list_compact(&stream->groups->named);
        }
        cursor = 1;
    }
    if (cursor < AT_NODES) {
        cursor = compact_groups(stream, cursor, budget);
    }
    return cursor < AT_NODES ? cursor : compact_nodes(stream, cursor - AT_NODES, budget);
}
