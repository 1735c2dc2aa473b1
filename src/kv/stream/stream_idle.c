/* stream_idle.c -- which entries have been pending for longest: see stream_group.h.
 *
 * A group may have much that is pending and little that is idle, and consumers ask again and again.
 * So each chunk of its table notes how old the oldest in it is, until the chunk changes, and those
 * with nothing old enough are passed over.
 */
#include "base/mem.h"
#include "base/sort.h"
#include "kv/stream/stream_ids.h"

struct idle_list {
    struct stream_pending *entries;
    uint32_t count;
    uint32_t capacity;
    bool may_load;
    uint64_t count_max; /* 0: none */
    int64_t end_ms;     /* they were delivered before it; it falls when there are enough */
};

static int compare(const void *a, const void *b)
{
    const struct stream_pending *first = a;
    const struct stream_pending *second = b;
    if (first->delivered_ms != second->delivered_ms) {
        return first->delivered_ms < second->delivered_ms ? -1 : 1;
    }
    return stream_id_compare(first->id, second->id);
}

/* Puts them in order and keeps as many as are wanted. */
static void settle(struct idle_list *list)
{
    if (list->count > 1) {
        sort_stable(list->entries, list->count, sizeof(*list->entries), compare);
    }
    if (list->count_max > 0 && list->count >= list->count_max) {
        list->count = (uint32_t)list->count_max;
        /* Those with the same time that are still to come have greater IDs. */
        list->end_ms = list->entries[list->count - 1].delivered_ms;
    }
}

static void add(struct idle_list *list, const struct stream_pending *pending)
{
    if (list->count_max > 0 && list->count / 2 >= list->count_max) {
        settle(list);
    }
    list->entries = mem_grow(list->entries, list->count, &list->capacity, sizeof(*list->entries));
    list->entries[list->count++] = *pending;
}

static void look_through(struct idle_list *list, const struct stream_group *group,
                         struct id_chunk *chunk)
{
    const int64_t known_ms = chunk->oldest_ms; /* Entries that are older have been deleted. */
    int64_t oldest_ms = INT64_MAX;
    for (uint32_t i = 0; i < chunk->count; i++) {
        const struct stream_pending *pending = id_chunk_at(&group->pending, chunk, i);
        bool is_idle = pending->delivered_ms < list->end_ms;
        if (pending->delivered_ms < known_ms ||
            (is_idle && !(list->may_load ? stream_find(group->stream, pending->id, NULL)
                                         : stream_may_have(group->stream, pending->id)))) {
            continue;
        }
        if (is_idle) {
            add(list, pending);
        }
        if (pending->delivered_ms < oldest_ms) {
            oldest_ms = pending->delivered_ms;
        }
    }
    chunk->oldest_ms = oldest_ms;
}

static uint64_t list_idle(const struct stream_group *group, struct idle_list list,
                          struct stream_pending **out)
{
    const struct id_table *pending = &group->pending;
    if (group->released_count > 0 && list.end_ms < STREAM_RELEASED_END) {
        list.end_ms = STREAM_RELEASED_END; /* No idle time is too long for a released entry. */
    }
    /* What was trimmed may be pending still. */
    uint32_t first = id_table_chunk_of(pending, stream_first_id(group->stream));
    for (uint32_t i = first; i < id_table_chunks_count(pending) && group->stream->head.length > 0;
         i++) {
        struct id_chunk *chunk = id_table_chunk_at(pending, i);
        if (chunk->oldest_ms < list.end_ms) {
            look_through(&list, group, chunk);
        }
    }
    settle(&list);
    *out = list.entries;
    return list.count;
}

uint64_t stream_pending_list_idle(const struct stream_group *group, int64_t end_ms,
                                  uint64_t count_max, struct stream_pending **out)
{
    /* The guess is right if all of its entries exist, and then no other cold node is loaded. */
    const uint64_t count = stream_pending_guess_idle(group, end_ms, count_max, out);
    bool is_right = true;
    for (uint64_t i = 0; i < count && is_right && stream_has_cold(group->stream); i++) {
        is_right = stream_find(group->stream, (*out)[i].id, NULL);
    }
    if (is_right) {
        return count;
    }
    mem_free(*out);
    return list_idle(
        group, (struct idle_list){.may_load = true, .count_max = count_max, .end_ms = end_ms}, out);
}

uint64_t stream_pending_guess_idle(const struct stream_group *group, int64_t end_ms,
                                   uint64_t count_max, struct stream_pending **out)
{
    return list_idle(group, (struct idle_list){.count_max = count_max, .end_ms = end_ms}, out);
}

void stream_forget_deleted(struct stream *stream)
{
    struct id_chunk *chunk = stream->groups == NULL ? NULL : stream->groups->first_chunk;
    for (; chunk != NULL; chunk = chunk->next) {
        chunk->oldest_ms = INT64_MIN;
    }
}

void stream_forget_deleted_between(struct stream *stream, struct stream_id first,
                                   struct stream_id last)
{
    for (uint32_t i = 0; i < stream_groups_count(stream); i++) {
        const struct id_table *pending = &stream_group_at(stream, i)->pending;
        uint32_t end = pending->count == 0 ? 0 : id_table_chunk_of(pending, last) + 1;
        for (uint32_t place = id_table_chunk_of(pending, first); place < end; place++) {
            id_table_chunk_at(pending, place)->oldest_ms = INT64_MIN;
        }
    }
}
