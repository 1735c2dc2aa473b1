/* stream.c -- the entries of streams: see stream.h, and stream_internal.h for the whole. */
#include "kv/stream/stream.h"

#include "base/assert.h"
#include "kv/part_cache.h"
#include "kv/stream/stream_cold.h"
#include "kv/stream/stream_node_row.h"
#include "kv/stream/stream_parts.h"

/* From this many nodes on, the slack of the last one is too small a share of a stream to matter. */
enum { SLACK_NODES_MIN = 8 };

uint64_t stream_entries_count(const struct container *container)
{
    return stream_head(stream_of_const(container))->length;
}

uint64_t stream_unwatched_index(const struct container *container)
{
    return stream_of_const(container)->unwatched_index;
}

void stream_set_unwatched_index(struct container *container, uint64_t index)
{
    stream_of(container)->unwatched_index = index;
}

const struct stream_head *stream_head(const struct stream *stream)
{
    return &stream->head;
}

struct stream_id stream_first_id(const struct stream *stream)
{
    for (uint32_t i = 0; i < stream_nodes_count(stream); i++) {
        if (stream_node_at(stream, i)->live > 0) {
            return stream_node_first_id(stream_node_at(stream, i));
        }
    }
    return STREAM_ID_MIN;
}

struct stream_id stream_top_id(const struct stream *stream)
{
    for (uint32_t i = stream_nodes_count(stream); i-- > 0;) {
        if (stream_node_at(stream, i)->live > 0) {
            return stream_node_last_id(stream_node_at(stream, i));
        }
    }
    return STREAM_ID_MIN;
}

uint32_t stream_nodes_count(const struct stream *stream)
{
    return pointer_list_count(&stream->nodes);
}

uint32_t stream_node_of(const struct stream *stream, struct stream_id id)
{
    uint32_t first = 0;
    uint32_t end = stream_nodes_count(stream);
    while (end - first > 1) {
        uint32_t middle = first + (end - first) / 2;
        if (stream_id_compare(stream_node_at(stream, middle)->base, id) <= 0) {
            first = middle;
        } else {
            end = middle;
        }
    }
    return first;
}

/* Whether a node is cold, and has no entry from first to last. */
static bool is_cold_outside(const struct stream_node *node, struct stream_id first,
                            struct stream_id last)
{
    return node->is_cold && (stream_id_compare(stream_node_first_id(node), last) > 0 ||
                             stream_id_compare(stream_node_last_id(node), first) < 0);
}

/* Returns the position of an entry's node, and sets its offset there. UINT32_MAX: there is none. */
static uint32_t locate(const struct stream *stream, struct stream_id id, uint32_t *offset,
                       struct stream_entry *out)
{
    const uint32_t position = stream_node_of(stream, id);
    return stream_nodes_count(stream) > 0 &&
                   !is_cold_outside(stream_node_at(stream, position), id, id) &&
                   stream_node_find(stream_read_node(stream, position, NULL), id, offset, out)
               ? position
               : UINT32_MAX;
}

bool stream_find(const struct stream *stream, struct stream_id id, struct stream_entry *out)
{
    struct stream_entry entry;
    return locate(stream, id, &(uint32_t){0}, out == NULL ? &entry : out) != UINT32_MAX;
}

bool stream_may_have(const struct stream *stream, struct stream_id id)
{
    const struct stream_node *node =
        stream_has_cold(stream) ? stream_node_at(stream, stream_node_of(stream, id)) : NULL;
    return node != NULL && node->is_cold ? !is_cold_outside(node, id, id)
                                         : stream_find(stream, id, NULL);
}

uint64_t stream_estimate(const struct stream *stream, struct stream_id first, struct stream_id last)
{
    if (stream_nodes_count(stream) == 0 || stream_id_compare(first, last) > 0) {
        return 0;
    }
    uint64_t nodes_count =
        (uint64_t)stream_node_of(stream, last) - stream_node_of(stream, first) + 1;
    return stream->head.length * nodes_count / stream_nodes_count(stream);
}

/* ---- Walks ---- */

/* Notes for a walk backwards where the last of the node's first count_max entries lie, up to the
 * last ID. */
static void collect_offsets(struct stream_walk *walk, const struct stream_node *node,
                            uint32_t count_max)
{
    struct stream_entry entry;
    uint32_t offset = node->entries_offset;
    uint32_t at = offset;
    walk->node = node;
    walk->left = 0;
    while (walk->left < count_max && stream_node_next(node, &offset, &entry) &&
           stream_id_compare(entry.id, walk->last) <= 0) {
        walk->offsets[walk->left++ % STREAM_WALK_OFFSETS] = at;
        at = offset;
    }
    walk->known_from = walk->left > STREAM_WALK_OFFSETS ? walk->left - STREAM_WALK_OFFSETS : 0;
}

/* Opens the node at the walk's position. False: the walk ends there. */
static bool enter(struct stream_walk *walk)
{
    if (walk->position >= stream_nodes_count(walk->stream) ||
        is_cold_outside(stream_node_at(walk->stream, walk->position), walk->first, walk->last)) {
        return false;
    }
    const struct stream_node *node = stream_read_node(walk->stream, walk->position, &walk->reader);
    walk->node = node;
    walk->is_starved = node == NULL;
    if (node != NULL && walk->reader.is_backward) {
        collect_offsets(walk, node, UINT32_MAX);
    } else if (node != NULL) {
        walk->offsets[0] = node->entries_offset;
    }
    return node != NULL;
}

static bool enter_next(struct stream_walk *walk)
{
    walk->position = walk->reader.is_backward ? walk->position - 1 : walk->position + 1;
    return enter(walk);
}

static void begin_walk(struct stream_walk *walk, const struct stream *stream,
                       struct stream_id first, struct stream_id last, struct part_reader reader)
{
    walk->first = first;
    walk->last = last;
    walk->stream = stream;
    walk->reader = reader;
    walk->is_starved = false;
    walk->position = stream_node_of(stream, reader.is_backward ? last : first);
    /* The range may begin in the gap after the entries of a cold node. */
    if (!enter(walk) && (walk->is_starved || !enter_next(walk))) {
        walk->node = NULL;
    } else if (!reader.is_backward) {
        struct stream_entry entry;
        (void)stream_node_find(walk->node, first, &walk->offsets[0], &entry);
    }
}

void stream_walk_begin(struct stream_walk *walk, const struct stream *stream,
                       struct stream_id first, struct stream_id last, bool is_backward)
{
    begin_walk(walk, stream, first, last, (struct part_reader){.is_backward = is_backward});
}

void stream_walk_begin_polling(struct stream_walk *walk, const struct stream *stream,
                               struct stream_id first, enum load_rank rank)
{
    begin_walk(walk, stream, first, STREAM_ID_MAX,
               (struct part_reader){.polls = true, .rank = rank});
}

void stream_walk_begin_last(struct stream_walk *walk, const struct stream *stream)
{
    const struct stream_node *node = stream_node_at(stream, stream_nodes_count(stream) - 1);
    stream_walk_begin(walk, stream, stream_node_first_id(node), STREAM_ID_MAX, false);
}

static bool next_backward(struct stream_walk *walk, struct stream_entry *out)
{
    if (walk->left > 0 && walk->left == walk->known_from) {
        collect_offsets(walk, walk->node, walk->left);
    }
    while (walk->left == 0) {
        if (!enter_next(walk)) {
            return false;
        }
    }
    uint32_t offset = walk->offsets[--walk->left % STREAM_WALK_OFFSETS];
    return stream_node_next(walk->node, &offset, out) &&
           stream_id_compare(out->id, walk->first) >= 0;
}

static bool next_forward(struct stream_walk *walk, struct stream_entry *out)
{
    while (!stream_node_next(walk->node, &walk->offsets[0], out)) {
        if (!enter_next(walk)) {
            return false;
        }
    }
    return stream_id_compare(out->id, walk->last) <= 0;
}

bool stream_walk_next(struct stream_walk *walk, struct stream_entry *out)
{
    if (walk->node != NULL &&
        !(walk->reader.is_backward ? next_backward(walk, out) : next_forward(walk, out))) {
        walk->node = NULL;
    }
    return walk->node != NULL;
}

/* ---- Changes ---- */

static void begin_to_be(struct stream *stream)
{
    if (stream->container.count == 0) {
        stream->container.count = 1;
    }
}

void stream_note(struct stream *stream, enum container_change change, uint64_t index,
                 struct slice element, struct slice value)
{
    begin_to_be(stream);
    container_note(&stream->container, change, index, element, value);
}

/* Adds an entry that a node just got to the digest. The listener is called once it can be found. */
static void mix_entry(struct stream *stream, const struct stream_node *node,
                      const struct stream_new_entry *entry, bool begins_node)
{
    uint8_t id_bytes[STREAM_ID_BYTES];
    struct stream_scratch scratch;
    struct slice stored =
        stream_node_encode_entry(node, entry, begins_node, stream_scratch_begin(&scratch, entry));
    begin_to_be(stream);
    container_mix(&stream->container, CONTAINER_ADD, 0, stream_id_bytes(entry->id, id_bytes),
                  stored);
    stream_scratch_end(&scratch);
}

void stream_insert_node(struct stream *stream, uint32_t position, struct stream_node *node,
                        uint64_t number)
{
    stream_count_node(stream, node, 1);
    stream_part_add(stream, STREAM_PART_NODE, &node->part, number);
    pointer_list_insert(&stream->nodes, position, node, &stream->container.bytes);
    stream_tree_note(stream, position, true);
    stream->head.length += node->live;
    stream->container.count += node->live + 1u;
    stream->container.text_bytes += node->listpack_size;
}

void stream_add_node(struct stream *stream, struct stream_node *node, uint64_t number)
{
    stream_insert_node(stream, stream_nodes_count(stream), node, number);
    stream_log_added(stream, &node->part);
}

uint32_t stream_drop_node(struct stream *stream, uint32_t position)
{
    struct stream_node *node = stream_node_at(stream, position);
    uint32_t elements = node->live + 1u;
    stream_log_node_drop(stream, position);
    if (node->is_cold && stream->container.parts != NULL) {
        cold_parts_note_removed(stream->container.parts, stream_node_facts(node));
    }
    stream_part_touch(stream, &node->part);
    stream->head.length -= node->live;
    stream->container.count -= elements;
    stream->container.text_bytes -= node->listpack_size;
    stream_count_node(stream, node, -1);
    stream_part_remove(stream, &node->part);
    stream_tree_note(stream, position, false);
    pointer_list_remove(&stream->nodes, position, &stream->container.bytes);
    stream_node_free(node);
    return elements;
}

void stream_replace_node(struct stream *stream, uint32_t position, struct stream_node *node)
{
    struct stream_node *old = stream_node_at(stream, position);
    if (node != old) {
        pointer_list_set(&stream->nodes, position, node);
        stream_part_moved(stream, (void *)old, &node->part);
    }
}

static void append_to_node(struct stream *stream, uint32_t position, struct stream_new_entry *entry)
{
    struct stream_node *node = stream_warm_node(stream, position);
    stream_log_node_end(stream, position);
    stream_part_touch(stream, &node->part);
    node->is_kept = false;
    stream_count_node(stream, node, -1);
    stream->container.text_bytes -= node->listpack_size;
    node = stream_node_append(node, entry);
    stream_replace_node(stream, position, node);
    stream->container.text_bytes += node->listpack_size;
    stream_count_node(stream, node, 1);
    mix_entry(stream, node, entry, false);
    stream->head.length++;
    stream->container.count++;
}

static void append_node(struct stream *stream, struct stream_new_entry *entry)
{
    uint32_t count = stream_nodes_count(stream);
    struct stream_node *last = count == 0 ? NULL : stream_node_at(stream, count - 1);
    if (last != NULL && last->has_slack) {
        stream_count_node(stream, last, -1);
        last = stream_node_set_slack(last, false);
        stream_count_node(stream, last, 1);
        stream_replace_node(stream, count - 1, last);
    }
    if (last != NULL && stream->container.parts != NULL && !last->is_cold) {
        stream->container.parts->cold.unsaved_bytes += cold_parts_gain(stream_node_memory(last));
    }
    struct stream_node *node = stream_node_create(entry);
    node = stream_node_append(stream_node_set_slack(node, count >= SLACK_NODES_MIN), entry);
    mix_entry(stream, node, entry, true);
    stream_add_node(stream, node, 0);
}

void stream_append(struct stream *stream, struct stream_id id, const struct slice *texts,
                   uint32_t pairs_count, const struct container_limits *limits)
{
    ASSERT(pairs_count > 0);
    ASSERT(stream_id_compare(id, stream->head.last_id) > 0);
    uint8_t id_bytes[STREAM_ID_BYTES];
    struct stream_new_entry entry = {.id = id, .texts = texts, .pairs_count = pairs_count};
    for (size_t i = 0; i < (size_t)pairs_count * 2; i++) {
        entry.texts_size += texts[i].size;
    }
    stream_head_touch(stream);
    uint32_t count = stream_nodes_count(stream);
    if (count > 0 && stream_node_has_room(stream_node_at(stream, count - 1), &entry, limits)) {
        append_to_node(stream, count - 1, &entry);
    } else {
        append_node(stream, &entry);
    }
    stream->head.last_id = id;
    stream->head.entries_added++;
    container_tell(&stream->container, CONTAINER_ADD, 0, stream_id_bytes(id, id_bytes),
                   slice_of(NULL, 0));
}

void stream_end_node(struct stream *stream, const struct container_limits *limits)
{
    if (stream_nodes_count(stream) > 0) {
        struct stream_node *node = stream_warm_node(stream, stream_nodes_count(stream) - 1);
        stream_log_node_end(stream, stream_nodes_count(stream) - 1);
        stream_part_touch(stream, &node->part);
        node->added = (uint16_t)stream_node_entries_max(limits);
        stream_note(stream, CONTAINER_END_NODE, 0, slice_of(NULL, 0), slice_of(NULL, 0));
    }
}

uint32_t stream_thin_out(struct stream *stream, uint32_t position, uint32_t offset, uint32_t count)
{
    struct stream_node *node = stream_node_at(stream, position);
    stream_log_node_cut(stream, position, offset, count);
    stream_part_touch(stream, &node->part);
    if (stream->container.parts != NULL) {
        cold_parts_note_edit(stream->container.parts, node->part.number);
    }
    stream_count_node(stream, node, -1);
    node = stream_node_remove(node, offset, count);
    stream_replace_node(stream, position, node);
    if (stream->container.erases && stream_node_has_unused_fields(node)) {
        stream_log_node_fields(stream, position);
        offset -= node->entries_offset;
        node = stream_node_erase_fields(node);
        stream_replace_node(stream, position, node);
        offset += node->entries_offset;
    }
    stream_count_node(stream, node, 1);
    stream->head.length -= count;
    stream->container.count -= count;
    return offset;
}

bool stream_delete(struct stream *stream, struct stream_id id)
{
    struct stream_entry entry;
    uint8_t id_bytes[STREAM_ID_BYTES];
    uint32_t offset = 0;
    const uint32_t position = locate(stream, id, &offset, &entry);
    if (position == UINT32_MAX) {
        return false;
    }
    stream_note(stream, CONTAINER_REMOVE, 0, stream_id_bytes(id, id_bytes), slice_of(NULL, 0));
    if (stream_node_at(stream, position)->live == 1) {
        (void)stream_drop_node(stream, position);
    } else {
        (void)stream_warm_node(stream, position);
        (void)stream_thin_out(stream, position, offset, 1);
    }
    if (stream_id_compare(id, stream->head.max_deleted_id) > 0) {
        stream_head_touch(stream);
        stream->head.max_deleted_id = id;
    }
    return true;
}

void stream_set_head(struct stream *stream, const struct stream_head *head)
{
    uint8_t id_bytes[STREAM_ID_BYTES];
    uint8_t deleted_bytes[STREAM_ID_BYTES];
    stream_head_touch(stream);
    stream_note(stream, CONTAINER_SET, head->entries_added,
                stream_id_bytes(head->last_id, id_bytes),
                stream_id_bytes(head->max_deleted_id, deleted_bytes));
    if (stream_id_compare(head->last_id, stream->head.last_id) < 0) {
        stream_forget_deleted(stream);
    }
    stream->head.last_id = head->last_id;
    stream->head.max_deleted_id = head->max_deleted_id;
    stream->head.entries_added = head->entries_added;
}
