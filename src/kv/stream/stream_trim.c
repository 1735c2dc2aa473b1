/* stream_trim.c -- the oldest entries of a stream go, with regard to its consumer groups or
 * without: see stream.h.
 */
#include "base/assert.h"
#include "kv/stream/stream_cold.h"
#include "kv/stream/stream_parts.h"
#include "kv/stream/stream_rewound.h"

/* Whether all of a node, as the first one, has to go. By ID its last one tells, also if that is
 * deleted. */
static bool is_trimmed(const struct stream *stream, const struct stream_node *node,
                       const struct stream_trim *trim)
{
    return trim->is_by_id ? stream_id_compare(stream_node_last_added(node), trim->id_min) < 0
                          : stream->head.length - node->live >= trim->length_max;
}

/* Whether a node has an entry below an ID. This needs no load. */
static bool begins_below(const struct stream_node *node, struct stream_id id)
{
    return node->live > 0 && stream_id_compare(stream_node_first_id(node), id) < 0;
}

/* ---- Whoever refers to them ---- */

/* How many entries of the first node, which stays, have to go: by ID that may be all. */
static uint32_t trimmed_of(const struct stream *stream, const struct stream_trim *trim)
{
    if (!trim->is_by_id) {
        return (uint32_t)(stream->head.length - trim->length_max);
    }
    if (!begins_below(stream_node_at(stream, 0), trim->id_min)) {
        return 0;
    }
    const struct stream_node *node = stream_read_node(stream, 0, NULL);
    struct stream_entry entry;
    uint32_t offset = node->entries_offset;
    uint32_t count = 0;
    while (stream_node_next(node, &offset, &entry) &&
           stream_id_compare(entry.id, trim->id_min) < 0) {
        count++;
    }
    return count;
}

static uint64_t trim_all(struct stream *stream, const struct stream_trim *trim)
{
    uint64_t removed = 0;
    uint32_t nodes_count = stream_nodes_count(stream);
    while (stream_nodes_count(stream) > 0 &&
           (trim->is_by_id || stream->head.length > trim->length_max)) {
        uint32_t live = stream_node_at(stream, 0)->live;
        if (trim->removed_max > 0 && removed + live > trim->removed_max) {
            break;
        }
        if (!is_trimmed(stream, stream_node_at(stream, 0), trim)) {
            uint32_t count = trim->is_about ? 0 : trimmed_of(stream, trim);
            if (count > 0) {
                (void)stream_thin_out(stream, 0, stream_warm_node(stream, 0)->entries_offset,
                                      count);
            }
            removed += count;
            break;
        }
        (void)stream_drop_node(stream, 0);
        removed += live;
    }
    if (removed > 0 || stream_nodes_count(stream) < nodes_count) {
        stream_note(stream, CONTAINER_REMOVE_AT, removed, slice_of(NULL, 0), slice_of(NULL, 0));
    }
    return removed;
}

/* Nothing before the first entry is pending any more. */
static void forget_trimmed(struct stream *stream)
{
    struct stream_id first = stream->head.length == 0 ? STREAM_ID_MAX : stream_first_id(stream);
    for (uint32_t i = 0; i < stream_groups_count(stream); i++) {
        struct stream_group *group = stream_group_at(stream, i);
        struct stream_pending pending;
        while (stream_pending_from(group, STREAM_ID_MIN, &pending) &&
               stream_id_compare(pending.id, first) < 0) {
            (void)stream_pending_remove(group, pending.id);
        }
    }
}

/* ---- Only what no group refers to ---- */

/* The first ID that some group has still to read; there is a group. */
static struct stream_id first_unread(const struct stream *stream)
{
    struct stream_id first = STREAM_ID_MAX;
    for (uint32_t i = 0; i < stream_groups_count(stream); i++) {
        struct stream_id last = stream_group_last_id(stream_group_at(stream, i));
        first = stream_id_compare(last, first) < 0 ? last : first;
    }
    (void)stream_id_step_up(&first);
    return first;
}

/* Whether an ID from first to the end of a node is pending; its entry may be deleted. */
static bool has_pending(const struct stream *stream, const struct stream_node *node,
                        struct stream_id first)
{
    for (uint32_t i = 0; i < stream_groups_count(stream); i++) {
        struct stream_pending pending;
        if (stream_pending_from(stream_group_at(stream, i), first, &pending) &&
            stream_id_compare(pending.id, stream_node_last_added(node)) <= 0) {
            return true;
        }
    }
    return false;
}

/* Finds the next entry of a node, from an offset on, that may go: it is before an ID, and no group
 * refers to it. The offset becomes its own. */
static bool find_free(const struct stream *stream, const struct stream_node *node,
                      struct stream_id end, uint32_t *offset, struct stream_entry *out)
{
    uint32_t next = *offset;
    while (stream_node_next(node, &next, out) && stream_id_compare(out->id, end) < 0) {
        if (!stream_is_referred_to(stream, out->id)) {
            return true;
        }
        *offset = next;
    }
    return false;
}

/* Counts those of a node, up to count_max. */
static uint64_t count_free(const struct stream *stream, uint32_t position,
                           const struct stream_trim *trim, struct stream_id end, uint64_t count_max)
{
    const struct stream_node *node = stream_node_at(stream, position);
    /* An exact trim of part of such a node stopped earlier versions: it has no result to keep. */
    bool misses = trim->misses_rewound && (trim->is_about || count_max >= node->live);
    bool is_rewound = !misses && position == 0 && stream_node_is_rewound(node);
    if (stream_id_compare(stream_node_last_added(node), end) < 0 &&
        !has_pending(stream, node, is_rewound ? STREAM_ID_MIN : node->base)) {
        return node->live < count_max ? node->live : count_max;
    }
    if (!begins_below(node, end)) {
        return 0;
    }
    node = stream_read_node(stream, position, NULL);
    struct stream_entry entry;
    uint32_t offset = node->entries_offset;
    uint64_t count = 0;
    while (count < count_max && find_free(stream, node, end, &offset, &entry)) {
        (void)stream_node_next(node, &offset, &entry);
        count++;
    }
    return count;
}

/* Removes the first count of them. Returns the ID of the last one, or one behind it in the node. */
static struct stream_id remove_free(struct stream *stream, uint32_t position, struct stream_id end,
                                    uint64_t count)
{
    const struct stream_node *node = stream_node_at(stream, position);
    uint8_t id_bytes[STREAM_ID_BYTES];
    struct stream_entry entry = {.id = stream_node_last_added(node)};
    if (count == node->live) {
        stream_note(stream, CONTAINER_REMOVE_AT, count, stream_id_bytes(node->base, id_bytes),
                    slice_of(NULL, 0));
        (void)stream_drop_node(stream, position);
        return entry.id;
    }
    uint32_t offset = stream_warm_node(stream, position)->entries_offset;
    for (; count > 0; count--) {
        bool is_there = find_free(stream, stream_node_at(stream, position), end, &offset, &entry);
        ASSERT(is_there);
        stream_note(stream, CONTAINER_REMOVE, 0, stream_id_bytes(entry.id, id_bytes),
                    slice_of(NULL, 0));
        offset = stream_thin_out(stream, position, offset, 1);
    }
    return entry.id;
}

static void keep(struct stream *stream, struct stream_node *node)
{
    node->is_kept = true;
    if (stream_id_compare(stream->groups->kept_until, stream_node_last_added(node)) < 0) {
        stream->groups->kept_until = stream_node_last_added(node);
    }
}

void stream_let_go(struct stream *stream, struct stream_id id)
{
    if (stream_nodes_count(stream) > 0 && stream_id_compare(id, stream->groups->kept_until) <= 0) {
        stream_node_at(stream, stream_node_of(stream, id))->is_kept = false;
    }
}

void stream_let_all_go(struct stream *stream)
{
    bool has_kept = !stream_id_is_min(stream->groups->kept_until);
    for (uint32_t i = 0; i < stream_nodes_count(stream) && has_kept; i++) {
        stream_node_at(stream, i)->is_kept = false;
    }
    stream->groups->kept_until = STREAM_ID_MIN;
}

/* Entries went, the last of them with an ID or before it: where others before it stay, that is as
 * if they were deleted one by one. */
static void note_holes(struct stream *stream, struct stream_id last)
{
    if (stream->head.length > 0 && stream_id_compare(stream_first_id(stream), last) < 0 &&
        stream_id_compare(stream->head.max_deleted_id, last) < 0) {
        stream_head_touch(stream);
        stream->head.max_deleted_id = last;
    }
}

/* Much may be pending for long while each XADD trims: so what was found to be that is not looked at
 * again until some of it is acknowledged (is_kept). What is removed does not depend on it, for
 * nodes with nothing to go change nothing here. */
static uint64_t trim_free(struct stream *stream, const struct stream_trim *trim)
{
    struct stream_id end = first_unread(stream);
    struct stream_id last = STREAM_ID_MIN;
    uint64_t removed = 0;
    uint32_t position = 0;
    if (trim->is_by_id && stream_id_compare(trim->id_min, end) < 0) {
        end = trim->id_min;
    }
    while (position < stream_nodes_count(stream) &&
           (trim->is_by_id || stream->head.length > trim->length_max)) {
        struct stream_node *node = stream_node_at(stream, position);
        uint64_t wanted = trim->is_by_id ? UINT64_MAX : stream->head.length - trim->length_max;
        uint64_t count = node->is_kept ? 0 : count_free(stream, position, trim, end, wanted);
        if (count == 0 && stream_id_compare(stream_node_last_added(node), end) >= 0) {
            break;
        }
        if (count == 0) {
            /* The former result for a rewound node varies, so is_kept must not hide it. */
            if (!trim->misses_rewound || position > 0 || !stream_node_is_rewound(node)) {
                keep(stream, node);
            }
            position++;
            continue;
        }
        if ((trim->is_about && !is_trimmed(stream, node, trim)) ||
            (trim->removed_max > 0 && removed + count > trim->removed_max)) {
            break;
        }
        last = remove_free(stream, position, end, count);
        removed += count;
    }
    if (removed > 0) {
        note_holes(stream, last);
    }
    return removed;
}

uint64_t stream_trim(struct stream *stream, const struct stream_trim *trim)
{
    if (trim->references == STREAM_REFERENCES_DECIDE && stream_groups_count(stream) > 0) {
        return trim_free(stream, trim);
    }
    uint64_t removed = trim_all(stream, trim);
    if (removed > 0 && trim->references == STREAM_REFERENCES_GO) {
        forget_trimmed(stream);
    }
    return removed;
}
