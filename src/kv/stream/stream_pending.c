/* stream_pending.c -- entries that were delivered and not acknowledged: see stream_group.h. */
#include "base/assert.h"
#include "kv/stream/stream_ids.h"
#include "kv/stream/stream_parts.h"

/* A consumer with at least one in so many of what is pending is removed by a walk over all. */
enum { WALK_SHARE = 16 };

uint64_t stream_group_pending_count(const struct stream_group *group)
{
    return group->pending.count;
}

uint64_t stream_group_released_count(const struct stream_group *group)
{
    return group->released_count;
}

uint64_t stream_consumer_pending_count(const struct stream_consumer *consumer)
{
    return consumer->pending.count;
}

static bool give(const struct stream_pending *pending, struct stream_pending *out)
{
    if (pending != NULL && out != NULL) {
        *out = *pending;
    }
    return pending != NULL;
}

bool stream_pending_find(const struct stream_group *group, struct stream_id id,
                         struct stream_pending *out)
{
    return give(id_table_find(&group->pending, id), out);
}

bool stream_pending_from(const struct stream_group *group, struct stream_id from,
                         struct stream_pending *out)
{
    return give(id_table_from(&group->pending, from), out);
}

bool stream_consumer_pending_from(const struct stream_consumer *consumer, struct stream_id from,
                                  struct stream_pending *out)
{
    const struct stream_id *id = id_table_from(&consumer->pending, from);
    return id != NULL && stream_pending_find(consumer->pending.group, *id, out);
}

bool stream_pending_last(const struct stream_group *group, struct stream_pending *out)
{
    return give(id_table_last(&group->pending), out);
}

bool stream_is_referred_to(const struct stream *stream, struct stream_id id)
{
    for (uint32_t i = 0; i < stream_groups_count(stream); i++) {
        const struct stream_group *group = stream_group_at(stream, i);
        if (stream_id_compare(stream_group_last_id(group), id) < 0 ||
            stream_pending_find(group, id, NULL)) {
            return true;
        }
    }
    return false;
}

/* The numbers of a pending entry as bytes for a note. */
static struct slice numbers_of(const struct stream_pending *pending, uint8_t bytes[32])
{
    (void)stream_id_bytes(pending->id, bytes);
    bytes_set_u64(bytes + STREAM_ID_BYTES, (uint64_t)pending->delivered_ms);
    bytes_set_u64(bytes + STREAM_ID_BYTES + sizeof(uint64_t), pending->deliveries);
    return slice_of(bytes, 32);
}

void stream_pending_attach(struct stream_group *group, const struct stream_pending *pending)
{
    if (pending->consumer == NULL) {
        group->released_count++;
    } else {
        id_table_add(&pending->consumer->pending, &pending->id);
    }
}

void stream_pending_detach(struct stream_group *group, const struct stream_pending *pending)
{
    if (pending->consumer == NULL) {
        group->released_count--;
    } else {
        id_table_remove(&pending->consumer->pending, pending->id);
    }
}

static int64_t next_rank(const struct stream *stream)
{
    return STREAM_RELEASED_FIRST + (int64_t)stream->next_number;
}

void stream_pending_put(struct stream_group *group, const struct stream_pending *pending)
{
    struct stream *stream = group->stream;
    const bool is_released = pending->consumer == NULL;
    ASSERT(is_released ? stream_is_release_rank(pending->delivered_ms)
                       : pending->consumer->pending.group == group);
    uint8_t bytes[32];
    /* Its number tells the consumer, and so the group, as long as it is there. */
    stream_note(stream, CONTAINER_ADD_PENDING,
                is_released ? group->part.number : pending->consumer->part.number,
                numbers_of(pending, bytes), slice_of(NULL, 0));
    /* Ranks come from the counter of part numbers, which must stay above every rank. A slot move
     * brings ranks that this stream never assigned. */
    if (is_released && pending->delivered_ms >= next_rank(stream)) {
        stream_head_touch(stream);
        stream->next_number = (uint64_t)(pending->delivered_ms - STREAM_RELEASED_FIRST) + 1;
    }
    const struct stream_pending *old = id_table_find(&group->pending, pending->id);
    if (old == NULL) {
        id_table_add(&group->pending, pending);
        stream_pending_attach(group, pending);
        stream->container.count++;
        return;
    }
    if (old->consumer != pending->consumer) {
        stream_pending_detach(group, old);
        stream_pending_attach(group, pending);
    }
    struct stream_pending *changed = id_table_change(&group->pending, pending->id);
    *changed = *pending;
}

void stream_pending_release(struct stream_group *group, struct stream_id id, uint64_t deliveries)
{
    stream_pending_put(group,
                       &(struct stream_pending){id, NULL, next_rank(group->stream), deliveries});
}

bool stream_pending_remove(struct stream_group *group, struct stream_id id)
{
    uint8_t id_bytes[STREAM_ID_BYTES];
    const struct stream_pending *pending = id_table_find(&group->pending, id);
    if (pending == NULL) {
        return false;
    }
    stream_note(group->stream, CONTAINER_REMOVE_PENDING, group->part.number,
                stream_id_bytes(id, id_bytes), slice_of(NULL, 0));
    stream_pending_detach(group, pending);
    id_table_remove(&group->pending, id);
    stream_let_go(group->stream, id);
    group->stream->container.count--;
    return true;
}

static struct stream_consumer *noted_consumer(const struct stream *stream, uint64_t number)
{
    return stream_part_kind(number) == STREAM_PART_CONSUMER
               ? (struct stream_consumer *)(void *)stream_find_named(stream, number)
               : NULL;
}

struct stream_pending stream_noted_pending(const struct element_change *change)
{
    struct bytes_reader reader = bytes_reader_of(change->element);
    struct stream_pending pending = {
        .consumer = noted_consumer(stream_of_const(change->container), change->index)};
    pending.id.ms = bytes_get_u64(&reader);
    pending.id.seq = bytes_get_u64(&reader);
    pending.delivered_ms = (int64_t)bytes_get_u64(&reader);
    pending.deliveries = bytes_get_u64(&reader);
    return pending;
}

const struct stream_group *stream_noted_group(const struct stream *stream, uint64_t number)
{
    const struct stream_consumer *consumer = noted_consumer(stream, number);
    return consumer != NULL
               ? consumer->pending.group
               : (const struct stream_group *)(const void *)stream_find_named(stream, number);
}

static bool is_of_consumer(const void *record, const void *context)
{
    const struct stream_pending *pending = record;
    return pending->consumer == context;
}

void stream_pending_remove_all(struct stream_consumer *consumer)
{
    struct id_table *pending = &consumer->pending.group->pending;
    struct id_table *own = &consumer->pending;
    consumer->pending.group->stream->container.count -= own->count;
    stream_let_all_go(consumer->pending.group->stream);
    if (own->count > pending->count / WALK_SHARE) {
        (void)id_table_remove_chosen(pending, is_of_consumer, consumer);
        (void)id_table_free_some(own, UINT64_MAX);
        return;
    }
    for (const struct stream_id *id = id_table_last(own); id != NULL; id = id_table_last(own)) {
        id_table_remove(pending, *id);
        id_table_remove(own, *id);
    }
}
