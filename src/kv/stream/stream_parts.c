/* stream_parts.c -- parts of streams as rows: see stream_parts.h. Their bytes are in
 * stream_encode.c, the way back is in stream_decode.c.
 */
#include "kv/stream/stream_parts.h"

#include "base/assert.h"
#include "kv/cold_parts.h"
#include "kv/gone_parts.h"
#include "kv/stream/stream_cold.h"

static void stamp(struct container_parts *parts, struct stream_part *part)
{
    parts->modified_index = parts->shared->window->applied_index;
    part->modified_index = parts->modified_index & INT64_MAX;
}

static void put_part(struct container_parts *parts, struct stream_part *part, struct buf *out)
{
    struct buf bytes = {0};
    struct gone_part row = {.number = part->number, .modified_index = part->modified_index};
    stream_part_encode(stream_of(&parts->container->head), part, &bytes);
    struct slice value = buf_slice(&bytes);
    container_parts_put_row(parts, row, &value, out);
    part->is_stored = true;
    buf_deinit(&bytes);
}

/* Whether the walk is past a part. */
static bool is_walked(const struct container_parts *parts, const struct stream_part *part)
{
    return parts->is_walked &&
           (parts->next_stream_part == NULL || part->number < parts->next_stream_part->number);
}

/* ---- Order ---- */

uint32_t stream_part_place(const struct pointer_list *parts, uint64_t number)
{
    uint32_t first = 0;
    uint32_t end = pointer_list_count(parts);
    while (first < end) {
        uint32_t middle = first + (end - first) / 2;
        const struct stream_part *part = pointer_list_at(parts, middle);
        if (part->number < number) {
            first = middle + 1;
        } else {
            end = middle;
        }
    }
    return first;
}

static struct stream_part *part_behind(const struct pointer_list *parts, uint64_t number)
{
    uint32_t place = stream_part_place(parts, number + 1);
    return place < pointer_list_count(parts) ? pointer_list_at(parts, place) : NULL;
}

/* A part is the first member of its chunk, so these casts keep NULL. */
static struct id_chunk *chunk_of(struct stream_part *part)
{
    return (struct id_chunk *)(void *)part;
}

static struct stream_part *part_of(struct id_chunk *chunk)
{
    return (struct stream_part *)(void *)chunk;
}

/* The next part of the kinds before STREAM_PART_IDMP. */
static struct stream_part *next_before_idmp(const struct stream *stream,
                                            const struct stream_part *part)
{
    const struct stream_groups *groups = stream->groups;
    enum stream_part_kind kind = stream_part_kind(part->number);
    if (kind == STREAM_PART_PENDING) {
        return part_of(((const struct id_chunk *)(const void *)part)->next);
    }
    struct stream_part *next = NULL;
    if (kind < STREAM_PART_NODE && groups != NULL) {
        next = part_behind(&groups->named, part->number);
    }
    if (next == NULL) {
        next = part_behind(&stream->nodes, part->number);
    }
    return next == NULL && groups != NULL ? part_of(groups->first_chunk) : next;
}

struct stream_part *stream_part_next(const struct stream *stream, const struct stream_part *part)
{
    const enum stream_part_kind kind = stream_part_kind(part->number);
    if (kind == STREAM_PART_RECEIPT) {
        return (void *)((const struct kept_receipt *)(const void *)part)->next;
    }
    if (kind == STREAM_PART_IDMP) {
        return (void *)stream->receipts->first;
    }
    struct stream_part *next = next_before_idmp(stream, part);
    return next != NULL ? next : (void *)stream->receipts;
}

struct stream_part *stream_part_last(const struct stream *stream, enum stream_part_kind kind)
{
    if (kind == STREAM_PART_HEAD) {
        return stream->container.parts == NULL ? NULL : &stream->container.parts->stream_head;
    }
    if (kind == STREAM_PART_NODE) {
        uint32_t count = stream_nodes_count(stream);
        return count == 0 ? NULL : &stream_node_at(stream, count - 1)->part;
    }
    if (kind == STREAM_PART_IDMP) {
        return (void *)stream->receipts;
    }
    if (kind == STREAM_PART_RECEIPT) {
        return stream->receipts == NULL ? NULL : (void *)stream->receipts->last;
    }
    if (stream->groups == NULL) {
        return NULL;
    }
    if (kind == STREAM_PART_PENDING) {
        return part_of(stream->groups->last_chunk);
    }
    const struct pointer_list *named = &stream->groups->named;
    uint32_t end = stream_part_place(named, (kind + 1) * STREAM_PART_NUMBERS_MAX);
    struct stream_part *last = end == 0 ? NULL : pointer_list_at(named, end - 1);
    return last != NULL && stream_part_kind(last->number) == kind ? last : NULL;
}

bool stream_part_can_be_last(const struct stream *stream, uint64_t number)
{
    const struct stream_part *last = stream_part_last(stream, stream_part_kind(number));
    return last == NULL || last->number < number;
}

/* ---- Life ---- */

/* Has the neighbours of a chunk point at it. */
static void link_chunk(struct stream_groups *groups, struct id_chunk *chunk)
{
    *(chunk->previous == NULL ? &groups->first_chunk : &chunk->previous->next) = chunk;
    *(chunk->next == NULL ? &groups->last_chunk : &chunk->next->previous) = chunk;
}

static void unlink_chunk(struct stream_groups *groups, const struct id_chunk *chunk)
{
    *(chunk->previous == NULL ? &groups->first_chunk : &chunk->previous->next) = chunk->next;
    *(chunk->next == NULL ? &groups->last_chunk : &chunk->next->previous) = chunk->previous;
}

void stream_part_add(struct stream *stream, enum stream_part_kind kind, struct stream_part *part,
                     uint64_t number)
{
    if (number == 0) {
        stream_head_touch(stream);
        number = (uint64_t)kind * STREAM_PART_NUMBERS_MAX + stream->next_number++;
        ASSERT(stream_part_can_be_last(stream, number));
    }
    *part = (struct stream_part){.number = number};
    if (kind == STREAM_PART_PENDING) {
        chunk_of(part)->previous = stream->groups->last_chunk;
        chunk_of(part)->next = NULL;
        link_chunk(stream->groups, chunk_of(part));
    }
    if (stream->container.parts != NULL) {
        stamp(stream->container.parts, part);
    }
}

void stream_part_revive(struct stream *stream, struct stream_part *part)
{
    struct container_parts *parts = stream->container.parts;
    if (parts != NULL && parts->gone_count > 0 &&
        parts->gone[parts->gone_count - 1].number == part->number) {
        gone_parts_drop(parts, parts->gone_count - 1);
        part->is_stored = true;
    }
}

void stream_part_relink(struct stream *stream, struct id_chunk *chunk, struct id_chunk *previous)
{
    unlink_chunk(stream->groups, chunk);
    chunk->previous = previous;
    chunk->next = previous == NULL ? stream->groups->first_chunk : previous->next;
    link_chunk(stream->groups, chunk);
}

void stream_part_moved(struct stream *stream, const struct stream_part *old,
                       struct stream_part *part)
{
    struct container_parts *parts = stream->container.parts;
    if (parts != NULL && parts->next_stream_part == old) {
        parts->next_stream_part = part;
    }
    if (stream_part_kind(part->number) == STREAM_PART_PENDING) {
        link_chunk(stream->groups, chunk_of(part));
    }
}

void stream_part_touch(struct stream *stream, struct stream_part *part)
{
    struct container_parts *parts = stream->container.parts;
    if (parts == NULL) {
        return;
    }
    if (container_parts_is_wanted(parts, part->modified_index) && !is_walked(parts, part)) {
        put_part(parts, part, &parts->shared->window->images);
    }
    stamp(parts, part);
}

void stream_part_remove(struct stream *stream, struct stream_part *part)
{
    struct container_parts *parts = stream->container.parts;
    if (parts != NULL && parts->next_stream_part == part) {
        parts->next_stream_part = stream_part_next(stream, part);
    }
    if (stream_part_kind(part->number) == STREAM_PART_PENDING) {
        unlink_chunk(stream->groups, chunk_of(part));
    }
    if (parts != NULL && part->is_stored) {
        gone_parts_add(parts, part->number, part->modified_index);
    }
}

static void begin(struct container_parts *parts)
{
    const struct stream *stream = stream_of(&parts->container->head);
    for (struct stream_part *part = &parts->stream_head; part != NULL;
         part = stream_part_next(stream, part)) {
        part->is_stored = false;
        stamp(parts, part);
    }
    for (uint32_t i = 0; i < stream_nodes_count(stream); i++) {
        cold_parts_count(&parts->cold, stream_node_facts(stream_node_at(stream, i)), 1);
    }
    parts->cold.unsaved_bytes = cold_parts_loose_bytes(parts);
}

/* ---- The walk ---- */

static void begin_walk(struct container_parts *parts)
{
    gone_parts_begin_walk(parts);
    parts->next_stream_part = &parts->stream_head;
}

static bool walk(struct container_parts *parts, struct encode_budget *budget)
{
    gone_parts_walk(parts, budget);
    const struct stream *stream = stream_of(&parts->container->head);
    for (; parts->next_stream_part != NULL && !encode_budget_is_spent(budget); budget->looks++) {
        struct stream_part *part = parts->next_stream_part;
        if (container_parts_is_wanted(parts, part->modified_index)) {
            put_part(parts, part, budget->out);
        } else if (stream_part_kind(part->number) == STREAM_PART_NODE &&
                   part->modified_index < parts->shared->window->from_index) {
            const uint32_t position = stream_part_place(&stream->nodes, part->number);
            part = &stream_node_at(stream, cold_parts_skip_saved(parts, position) - 1)->part;
        }
        parts->next_stream_part = stream_part_next(stream, part);
    }
    return parts->gone_at == 0 && parts->next_stream_part == NULL;
}

const struct parts_operations stream_parts = {.begin = begin,
                                              .begin_walk = begin_walk,
                                              .walk = walk,
                                              .restore = stream_parts_restore,
                                              .cold = &stream_cold,
                                              .small_bytes_max = LARGE_CONTAINER_BYTES_MIN,
                                              .is_permanent = true};
