/* stream_group.c -- consumer groups: see stream_group.h. What is pending is in stream_pending.c. */
#include "kv/stream/stream_group.h"

#include "base/assert.h"
#include "base/hash.h"
#include "kv/stream/stream_ids.h"
#include "kv/stream/stream_internal.h"
#include "kv/stream/stream_parts.h"

/* ---- Names ---- */

/* Where a name is, or belongs, in a list in the order of names. */
struct name_place {
    uint32_t position;
    bool is_found;
};

typedef struct slice name_getter(const void *named);

static struct slice group_name(const void *group)
{
    return stream_group_name(group);
}

static struct slice consumer_name(const void *consumer)
{
    return stream_consumer_name(consumer);
}

static struct name_place place_of_name(const struct pointer_list *list, name_getter *name_of,
                                       struct slice name)
{
    struct name_place place = {0};
    uint32_t end = pointer_list_count(list);
    while (place.position < end && !place.is_found) {
        uint32_t middle = place.position + (end - place.position) / 2;
        int order = slice_compare(name_of(pointer_list_at(list, middle)), name);
        if (order < 0) {
            place.position = middle + 1;
        } else if (order > 0) {
            end = middle;
        } else {
            place = (struct name_place){middle, true};
        }
    }
    return place;
}

static struct name_place place_of_group(const struct stream *stream, struct slice name)
{
    return stream->groups == NULL ? (struct name_place){0}
                                  : place_of_name(&stream->groups->by_name, group_name, name);
}

struct stream_name_slot stream_name_slot_of(struct stream_part *part)
{
    if (stream_part_kind(part->number) == STREAM_PART_GROUP) {
        struct stream *stream = ((struct stream_group *)(void *)part)->stream;
        return (struct stream_name_slot){&stream->groups->by_name,
                                         place_of_group(stream, group_name(part)).position};
    }
    struct pointer_list *list = &stream_consumer_group((const void *)part)->consumers;
    return (struct stream_name_slot){
        list, place_of_name(list, consumer_name, consumer_name(part)).position};
}

struct stream_part *stream_find_named(const struct stream *stream, uint64_t number)
{
    if (stream->groups == NULL) {
        return NULL;
    }
    const struct pointer_list *named = &stream->groups->named;
    uint32_t place = stream_part_place(named, number);
    struct stream_part *part =
        place == pointer_list_count(named) ? NULL : pointer_list_at(named, place);
    return part != NULL && part->number == number ? part : NULL;
}

static size_t named_size(enum stream_part_kind kind, size_t name_size)
{
    return kind == STREAM_PART_GROUP ? stream_group_size(name_size)
                                     : stream_consumer_size(name_size);
}

static void add_named(struct stream *stream, enum stream_part_kind kind, struct stream_part *part,
                      uint64_t number, size_t name_size)
{
    struct pointer_list *named = &stream->groups->named;
    stream_part_add(stream, kind, part, number);
    pointer_list_insert(named, stream_part_place(named, part->number), part,
                        &stream->container.bytes);
    stream->container.bytes += cell_size(named_size(kind, name_size));
    stream->container.count++;
    stream_log_added(stream, part);
}

/* Frees a group or consumer that holds nothing any more. */
static void drop_named(struct stream *stream, struct stream_part *part, uint32_t name_size)
{
    struct pointer_list *named = &stream->groups->named;
    struct stream_name_slot slot = stream_name_slot_of(part);
    size_t size = named_size(stream_part_kind(part->number), name_size);
    stream_log_named(stream, part, true);
    stream_part_touch(stream, part);
    stream_part_remove(stream, part);
    pointer_list_remove(slot.list, slot.position, &stream->container.bytes);
    pointer_list_remove(named, stream_part_place(named, part->number), &stream->container.bytes);
    stream->container.text_bytes -= name_size;
    stream->container.bytes -= cell_size(size);
    stream->container.count--;
    cell_free(part, size);
}

/* ---- Groups ---- */

uint32_t stream_groups_count(const struct stream *stream)
{
    return stream->groups == NULL ? 0 : pointer_list_count(&stream->groups->by_name);
}

struct stream_group *stream_group_at(const struct stream *stream, uint32_t position)
{
    return pointer_list_at(&stream->groups->by_name, position);
}

struct stream_group *stream_group_find(const struct stream *stream, struct slice name)
{
    struct name_place place = place_of_group(stream, name);
    return place.is_found ? stream_group_at(stream, place.position) : NULL;
}

struct stream_group *stream_add_group(struct stream *stream, struct slice name, uint64_t number)
{
    struct name_place place = place_of_group(stream, name);
    ASSERT(!place.is_found);
    if (stream->groups == NULL) {
        stream->groups = cell_alloc_zeroed(sizeof(*stream->groups));
        stream->container.bytes += cell_size(sizeof(*stream->groups));
    }
    struct stream_group *group = cell_alloc_zeroed(stream_group_size(name.size));
    group->stream = stream;
    group->pending.group = group;
    group->name_size = (uint32_t)name.size;
    memcpy(group->name, name.bytes, name.size);
    pointer_list_insert(&stream->groups->by_name, place.position, group, &stream->container.bytes);
    stream->container.text_bytes += name.size;
    add_named(stream, STREAM_PART_GROUP, &group->part, number, name.size);
    return group;
}

struct stream_group *stream_group_create(struct stream *stream, struct slice name,
                                         struct stream_id last_id, int64_t entries_read)
{
    uint8_t id_bytes[STREAM_ID_BYTES];
    stream_note(stream, CONTAINER_ADD_GROUP, (uint64_t)entries_read, name,
                stream_id_bytes(last_id, id_bytes));
    struct stream_group *group = stream_add_group(stream, name, 0);
    group->last_id = last_id;
    group->entries_read = entries_read;
    return group;
}

/* Frees IDs as long as *elements_left, which falls, allows; true when none is left. */
static bool free_some_ids(struct id_table *table, uint64_t *elements_left)
{
    uint64_t freed = id_table_free_some(table, *elements_left);
    *elements_left -= freed < *elements_left ? freed : *elements_left;
    return table->count == 0;
}

/* Frees what a group holds, and then the group, as far as *elements_left goes; true when it is
 * gone. */
static bool free_some_of_group(struct stream_group *group, uint64_t *elements_left)
{
    struct stream *stream = group->stream;
    /* These go first: a snapshot or the journal may encode them, with their consumers' numbers. */
    stream->container.count -= group->pending.count;
    bool is_empty = free_some_ids(&group->pending, elements_left);
    stream->container.count += group->pending.count;
    if (!is_empty) {
        return false;
    }
    while (stream_consumers_count(group) > 0) {
        uint32_t last = stream_consumers_count(group) - 1;
        struct stream_consumer *consumer = stream_consumer_at(group, last);
        if (!free_some_ids(&consumer->pending, elements_left) || *elements_left == 0) {
            return false;
        }
        drop_named(stream, &consumer->part, consumer->name_size);
        (*elements_left)--;
    }
    if (*elements_left == 0) {
        return false;
    }
    (*elements_left)--;
    drop_named(stream, &group->part, group->name_size);
    if (stream_groups_count(stream) == 0) {
        stream->container.bytes -= cell_size(sizeof(*stream->groups));
        cell_free(stream->groups, sizeof(*stream->groups));
        stream->groups = NULL;
    }
    return true;
}

void stream_group_remove(struct stream_group *group)
{
    stream_note(group->stream, CONTAINER_REMOVE_GROUP, 0, stream_group_name(group),
                slice_of(NULL, 0));
    stream_let_all_go(group->stream);
    uint64_t elements_left = UINT64_MAX;
    bool is_gone = free_some_of_group(group, &elements_left);
    ASSERT(is_gone);
}

bool stream_free_some_groups(struct stream *stream, uint32_t elements_max)
{
    uint64_t elements_left = elements_max;
    while (stream_groups_count(stream) > 0) {
        struct stream_group *group = stream_group_at(stream, stream_groups_count(stream) - 1);
        if (!free_some_of_group(group, &elements_left)) {
            return false;
        }
    }
    return true;
}

struct slice stream_group_name(const struct stream_group *group)
{
    return slice_of(group->name, group->name_size);
}

struct stream_id stream_group_last_id(const struct stream_group *group)
{
    return group->last_id;
}

int64_t stream_group_entries_read(const struct stream_group *group)
{
    return group->entries_read;
}

void stream_group_set_last_id(struct stream_group *group, struct stream_id last_id,
                              int64_t entries_read)
{
    uint8_t id_bytes[STREAM_ID_BYTES];
    if (stream_id_compare(group->last_id, last_id) == 0 && group->entries_read == entries_read) {
        return;
    }
    stream_note(group->stream, CONTAINER_SET_GROUP, (uint64_t)entries_read,
                stream_group_name(group), stream_id_bytes(last_id, id_bytes));
    stream_log_named(group->stream, &group->part, false);
    stream_part_touch(group->stream, &group->part);
    group->last_id = last_id;
    group->entries_read = entries_read;
}

/* ---- How far a group has read ---- */

/* Whether an entry behind the first one may have been deleted. */
static bool has_holes(const struct stream *stream)
{
    struct stream_id max_deleted_id = stream->head.max_deleted_id;
    return stream->head.length > 0 && !stream_id_is_min(max_deleted_id) &&
           stream_id_compare(max_deleted_id, stream_first_id(stream)) >= 0;
}

/* The same from an ID on, so that counting on would be wrong. */
static bool has_holes_from(const struct stream *stream, struct stream_id id)
{
    return has_holes(stream) && stream_id_compare(id, stream->head.max_deleted_id) <= 0;
}

int64_t stream_entries_up_to(const struct stream *stream, struct stream_id id)
{
    const struct stream_head *head = &stream->head;
    if (head->entries_added == 0) {
        return 0;
    }
    int order_last = stream_id_compare(id, head->last_id);
    if (order_last == 0 || (order_last < 0 && head->length == 0)) {
        return (int64_t)head->entries_added;
    }
    int order_first = stream_id_compare(id, stream_first_id(stream));
    if (order_last > 0 || order_first > 0 || has_holes(stream)) {
        return STREAM_READ_UNKNOWN;
    }
    /* All from the first entry on are there. */
    return (int64_t)(head->entries_added - head->length) + (order_first == 0 ? 1 : 0);
}

/* Whether entries that the group has not read may have been trimmed or deleted. */
static bool may_have_lost_unread(const struct stream_group *group)
{
    const struct stream *stream = group->stream;
    return has_holes_from(stream, group->last_id) ||
           stream_id_compare(group->last_id, stream_first_id(stream)) < 0;
}

void stream_group_advance(struct stream_group *group, struct stream_id id, bool sees_removals)
{
    const struct stream *stream = group->stream;
    int64_t entries_read = group->entries_read;
    /* Recounting at the last entry repairs a counter that an earlier version left too low. */
    bool recounts = sees_removals ? may_have_lost_unread(group) ||
                                        stream_id_compare(id, stream->head.last_id) == 0
                                  : has_holes_from(stream, id);
    if (entries_read != STREAM_READ_UNKNOWN && !recounts) {
        entries_read = (int64_t)((uint64_t)entries_read + 1);
    } else if (stream->head.entries_added > 0) {
        entries_read = stream_entries_up_to(stream, id);
    }
    stream_group_set_last_id(group, id, entries_read);
}

bool stream_group_lag(const struct stream_group *group, bool sees_removals, uint64_t *out)
{
    const struct stream *stream = group->stream;
    int64_t entries_read = group->entries_read;
    if (stream->head.entries_added == 0 || (sees_removals && stream->head.length == 0)) {
        *out = 0;
        return true;
    }
    bool recounts =
        sees_removals ? may_have_lost_unread(group) : has_holes_from(stream, group->last_id);
    if (entries_read == STREAM_READ_UNKNOWN || recounts) {
        entries_read = stream_entries_up_to(stream, group->last_id);
    }
    if (entries_read == STREAM_READ_UNKNOWN) {
        return false;
    }
    *out = stream->head.entries_added - (uint64_t)entries_read;
    return true;
}

/* ---- Consumers ---- */

uint32_t stream_consumers_count(const struct stream_group *group)
{
    return pointer_list_count(&group->consumers);
}

struct stream_consumer *stream_consumer_at(const struct stream_group *group, uint32_t position)
{
    return pointer_list_at(&group->consumers, position);
}

struct stream_consumer *stream_consumer_find(const struct stream_group *group, struct slice name)
{
    struct name_place place = place_of_name(&group->consumers, consumer_name, name);
    return place.is_found ? stream_consumer_at(group, place.position) : NULL;
}

struct stream_consumer *stream_add_consumer(struct stream_group *group, struct slice name,
                                            uint64_t number)
{
    struct stream *stream = group->stream;
    struct name_place place = place_of_name(&group->consumers, consumer_name, name);
    ASSERT(!place.is_found);
    struct stream_consumer *consumer = cell_alloc_zeroed(stream_consumer_size(name.size));
    consumer->pending.group = group;
    consumer->name_size = (uint32_t)name.size;
    memcpy(consumer->name, name.bytes, name.size);
    pointer_list_insert(&group->consumers, place.position, consumer, &stream->container.bytes);
    stream->container.text_bytes += name.size;
    add_named(stream, STREAM_PART_CONSUMER, &consumer->part, number, name.size);
    return consumer;
}

struct stream_consumer *stream_consumer_create(struct stream_group *group, struct slice name,
                                               int64_t seen_ms)
{
    stream_note(group->stream, CONTAINER_ADD_CONSUMER, (uint64_t)seen_ms, stream_group_name(group),
                name);
    struct stream_consumer *consumer = stream_add_consumer(group, name, 0);
    consumer->seen_ms = seen_ms;
    consumer->active_ms = seen_ms;
    return consumer;
}

void stream_consumer_remove(struct stream_consumer *consumer)
{
    struct stream_group *group = consumer->pending.group;
    struct stream *stream = group->stream;
    struct slice name = stream_consumer_name(consumer);
    stream_note(stream, CONTAINER_REMOVE_CONSUMER, 0, stream_group_name(group), name);
    stream_pending_remove_all(consumer);
    drop_named(stream, &consumer->part, consumer->name_size);
}

struct slice stream_consumer_name(const struct stream_consumer *consumer)
{
    return slice_of(consumer->name, consumer->name_size);
}

struct stream_group *stream_consumer_group(const struct stream_consumer *consumer)
{
    return consumer->pending.group;
}

int64_t stream_consumer_seen_ms(const struct stream_consumer *consumer)
{
    return consumer->seen_ms;
}

int64_t stream_consumer_active_ms(const struct stream_consumer *consumer)
{
    return consumer->active_ms;
}

void stream_consumer_set_times(struct stream_consumer *consumer, int64_t seen_ms, int64_t active_ms)
{
    struct stream_group *group = consumer->pending.group;
    if (consumer->seen_ms == seen_ms && consumer->active_ms == active_ms) {
        return;
    }
    /* With equal times, the state hash must be that of versions that had only one. */
    uint64_t noted =
        active_ms == seen_ms ? (uint64_t)seen_ms : hash_mix((uint64_t)seen_ms, (uint64_t)active_ms);
    stream_note(group->stream, CONTAINER_SET_CONSUMER, noted, stream_group_name(group),
                stream_consumer_name(consumer));
    stream_log_named(group->stream, &consumer->part, false);
    stream_part_touch(group->stream, &consumer->part);
    consumer->seen_ms = seen_ms;
    consumer->active_ms = active_ms;
}
