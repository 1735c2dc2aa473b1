/* stream_cold.c -- see stream_cold.h, and stream.h for the ranges. */
#include "kv/stream/stream_cold.h"

#include "base/min_max.h"
#include "kv/part_cache.h"
#include "kv/stream/stream_node_row.h"
#include "kv/stream/stream_parts.h"

/* A stream that is trimmed with every XADD soon needs the nodes after its first one. */
enum { EDGE_BYTES = 32 * 1024 };

/* ---- Operations ---- */

static uint32_t count(const struct container *container)
{
    return stream_nodes_count(stream_of_const(container));
}

static uint32_t find(const struct container *container, uint64_t number)
{
    return stream_part_place(&stream_of_const(container)->nodes, number);
}

static struct part_facts facts(const struct container *container, uint32_t position)
{
    return stream_node_facts(stream_node_at(stream_of_const(container), position));
}

static void exchange(struct container *container, uint32_t position, void *cell)
{
    struct stream *stream = stream_of(container);
    struct stream_node *old = stream_node_at(stream, position);
    struct stream_node *node = cell;
    node->part = old->part;
    node->is_kept = old->is_kept;
    stream_count_node(stream, old, -1);
    stream_replace_node(stream, position, node);
    stream_count_node(stream, node, 1);
    stream_node_free(old);
}

static void drop(struct container *container, uint32_t position)
{
    exchange(container, position,
             stream_node_make_stub(stream_node_at(stream_of(container), position)));
}

struct stream_node *stream_decode_stub(const struct stream_node *stub, struct slice row)
{
    struct bytes_reader reader = bytes_reader_of(row);
    struct stream_node *node = stream_node_decode(&reader);
    if (node != NULL && (node->live != stub->live || node->listpack_size != stub->listpack_size ||
                         stream_id_compare(node->base, stub->base) != 0)) {
        stream_node_free(node);
        return NULL;
    }
    return node;
}

static void *decode(const struct container *container, uint32_t position, struct slice row,
                    size_t *cell_bytes)
{
    struct stream_node *node =
        stream_decode_stub(stream_node_at(stream_of_const(container), position), row);
    *cell_bytes = node == NULL ? 0 : stream_node_size(node);
    return node;
}

const struct cold_operations stream_cold = {count, find, facts, drop, decode, exchange};

void stream_drop_last_entries(struct stream *stream)
{
    drop(&stream->container.head, stream_nodes_count(stream) - 1);
}

/* ---- Reading ---- */

const struct stream_node *stream_read_cold(const struct stream *stream, uint32_t position,
                                           struct part_reader *reader)
{
    const struct stream_logging logging = stream_log_suspend();
    const struct stream_node *node = part_cache_read(
        stream->container.parts, position, reader != NULL ? reader : &(struct part_reader){0});
    stream_log_resume(logging);
    return node;
}

struct stream_node *stream_warm_node(struct stream *stream, uint32_t position)
{
    if (stream_node_at(stream, position)->is_cold) {
        struct part_reader reader = {.reads_ahead = position == 0,
                                     .streak_bytes = position == 0 ? EDGE_BYTES : 0};
        const struct stream_logging logging = stream_log_suspend();
        (void)part_cache_warm(stream->container.parts, position, &reader);
        stream_log_resume(logging);
    }
    return stream_node_at(stream, position);
}

/* ---- Ranges ---- */

bool stream_has_cold(const struct stream *stream)
{
    return cold_parts_exist(stream->container.parts);
}

/* The nodes from first to before end. */
struct node_span {
    uint32_t first;
    uint32_t end;
    uint64_t bytes; /* of their entries in the range, if those have the average size of a node's */
};

/* Counts a node's entries in the range. A node that is partly inside counts as 1. */
static uint32_t count_inside(const struct stream_node *node, const struct stream_range *range)
{
    if (node->live == 0) {
        return 0;
    }
    const struct stream_id first = stream_node_first_id(node);
    if (stream_id_compare(first, range->last) > 0) {
        return 0;
    }
    if (stream_id_compare(first, range->first) >= 0 &&
        stream_id_compare(stream_node_last_added(node), range->last) <= 0) {
        return node->live;
    }
    return stream_id_compare(stream_node_last_id(node), range->first) >= 0;
}

/* Finds the nodes that a walk over the range would read, or only the cold ones among them, until
 * they exceed bytes_max. */
static struct node_span find_span(const struct stream *stream, const struct stream_range *range,
                                  uint64_t bytes_max, bool wants_cold)
{
    struct node_span span = {.first = UINT32_MAX};
    if (stream_nodes_count(stream) == 0 || stream_id_compare(range->first, range->last) > 0) {
        return span;
    }
    const uint32_t low = stream_node_of(stream, range->first);
    if (wants_cold && stream_node_facts(stream_node_at(stream, low)).number >=
                          stream->container.parts->cold.cold_end) {
        return span;
    }
    const uint32_t high = stream_node_of(stream, range->last);
    uint64_t left = range->count_max == 0 ? UINT64_MAX : range->count_max;
    for (uint32_t i = 0; i <= high - low && left > 0 && span.bytes <= bytes_max; i++) {
        const uint32_t position = range->is_backward ? high - i : low + i;
        const struct stream_node *node = stream_node_at(stream, position);
        const uint64_t inside = min_u64(count_inside(node, range), left);
        left -= inside;
        if (inside > 0 && (node->is_cold || !wants_cold)) {
            span.first = min_u32(span.first, position);
            span.end = max_u32(span.end, position + 1);
            span.bytes += node->listpack_size * inside / node->live;
        }
    }
    return span;
}

uint64_t stream_range_bytes(const struct stream *stream, const struct stream_range *range,
                            uint64_t bytes_max)
{
    return find_span(stream, range, bytes_max, false).bytes;
}

void stream_want(const struct stream *stream, const struct stream_range *range,
                 struct value_request *request)
{
    if (stream_has_cold(stream)) {
        struct container_parts *parts = stream->container.parts;
        const uint64_t left = minus_u64(part_cache_want_bytes_max(parts), request->parts_bytes);
        const struct node_span span = find_span(stream, range, left, true);
        request->is_partial |= span.bytes > left;
        if (left > 0) {
            part_cache_want(parts, span.first, span.end, request);
        }
    }
}

uint64_t stream_node_bytes_at(const struct stream *stream, struct stream_id id,
                              struct stream_id *base)
{
    const struct stream_node *node = stream_node_at(stream, stream_node_of(stream, id));
    *base = node->base;
    return node->listpack_size;
}

bool stream_find_edge(const struct stream *stream, const struct stream_trim *trim, uint64_t added,
                      struct stream_id *out)
{
    if (trim->is_about || stream->head.length == 0) {
        return false;
    }
    if (trim->is_by_id) {
        const struct stream_node *node =
            stream_node_at(stream, stream_node_of(stream, trim->id_min));
        *out = node->live == 0 ? STREAM_ID_MAX : stream_node_first_id(node);
        return stream_id_compare(*out, trim->id_min) < 0 &&
               stream_id_compare(stream_node_last_added(node), trim->id_min) >= 0;
    }
    uint64_t excess = minus_u64(stream->head.length + added, trim->length_max);
    for (uint32_t i = 0; i < stream_nodes_count(stream) && excess > 0; i++) {
        const struct stream_node *node = stream_node_at(stream, i);
        if (excess < node->live) {
            *out = stream_node_first_id(node);
            return true;
        }
        excess -= node->live;
    }
    return false;
}
