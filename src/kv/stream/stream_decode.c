/* stream_decode.c -- streams from the bytes of their parts, which are untrusted: see
 * stream_parts.h. A whole stream is its parts one behind the other, each with its number before it
 * (u64).
 */
#include "base/assert.h"
#include "base/limits.h"
#include "base/pause.h"
#include "kv/stream/stream_ids.h"
#include "kv/stream/stream_node_row.h"
#include "kv/stream/stream_parts.h"
#include "kv/stream/stream_rewound.h"

static struct stream_id get_id(struct bytes_reader *reader)
{
    uint64_t ms = bytes_get_varint(reader);
    return (struct stream_id){ms, bytes_get_varint(reader)};
}

static bool get_head(struct stream *stream, struct bytes_reader *reader)
{
    if (stream->container.count > 0) {
        return false;
    }
    stream->head.last_id = get_id(reader);
    stream->head.max_deleted_id = get_id(reader);
    stream->head.entries_added = bytes_get_varint(reader);
    stream->next_number = bytes_get_varint(reader);
    stream->container.count = 1;
    return stream->next_number > 0 && stream->next_number < STREAM_PART_NUMBERS_MAX;
}

static bool get_group(struct stream *stream, uint64_t number, struct bytes_reader *reader)
{
    struct slice name = bytes_get_slice(reader);
    struct stream_id last_id = get_id(reader);
    uint64_t entries_read = bytes_get_varint(reader);
    if (reader->bad || name.size > LIMIT_BULK_BYTES || stream_group_find(stream, name) != NULL) {
        return false;
    }
    struct stream_group *group = stream_add_group(stream, name, number);
    group->last_id = last_id;
    group->entries_read = (int64_t)(entries_read - 1); /* ENTRIESREAD may have said anything */
    return true;
}

static struct stream_group *get_group_number(const struct stream *stream,
                                             struct bytes_reader *reader)
{
    uint64_t number = bytes_get_varint(reader);
    return stream_part_kind(number) == STREAM_PART_GROUP
               ? (struct stream_group *)(void *)stream_find_named(stream, number)
               : NULL;
}

static bool get_consumer(struct stream *stream, uint64_t number, struct bytes_reader *reader)
{
    struct bytes_reader ahead = *reader;
    bool has_active = bytes_get_u8(&ahead) == 0;
    uint64_t active_ms = 0;
    if (has_active) {
        *reader = ahead;
        active_ms = bytes_get_u64(reader);
    }
    struct stream_group *group = get_group_number(stream, reader);
    struct slice name = bytes_get_slice(reader);
    uint64_t seen_ms = bytes_get_u64(reader);
    if (reader->bad || group == NULL || name.size > LIMIT_BULK_BYTES ||
        (has_active && active_ms == seen_ms) || stream_consumer_find(group, name) != NULL) {
        return false;
    }
    struct stream_consumer *consumer = stream_add_consumer(group, name, number);
    consumer->seen_ms = (int64_t)seen_ms;
    consumer->active_ms = (int64_t)(has_active ? active_ms : seen_ms);
    return true;
}

/* Whether a node fits after those that the stream has. The base of the first node bounds nothing
 * (stream_rewound.h). */
static bool can_follow(const struct stream *stream, const struct stream_node *node)
{
    uint32_t count = stream_nodes_count(stream);
    if (stream_id_is_min(node->base)) {
        return false;
    }
    if (count == 0 && node->live == 0) {
        return true;
    }
    if (count > 0) {
        const struct stream_node *previous = stream_node_at(stream, count - 1);
        bool is_bound = count > 1 || previous->live > 0;
        if (stream_node_is_rewound(node) ||
            (is_bound && stream_id_compare(node->base, stream_node_last_id(previous)) <= 0)) {
            return false;
        }
    }
    return stream_id_compare(stream_node_last_id(node), stream->head.last_id) <= 0;
}

static bool get_node(struct stream *stream, uint64_t number, struct bytes_reader *reader)
{
    struct stream_node *node = stream_node_decode(reader);
    if (node == NULL) {
        return false;
    }
    if (!can_follow(stream, node)) {
        stream_node_free(node);
        return false;
    }
    stream_add_node(stream, node, number);
    return true;
}

/* The next one of a chunk, behind the one with the ID last (the first one: 0-0). */
static bool get_pending(const struct stream_group *group, struct stream_id last,
                        struct bytes_reader *reader, struct stream_pending *out)
{
    uint64_t ms = bytes_get_varint(reader);
    out->id.ms = last.ms + ms;
    out->id.seq = bytes_get_varint(reader);
    uint64_t consumer = bytes_get_varint(reader);
    out->delivered_ms = (int64_t)bytes_get_u64(reader);
    out->deliveries = bytes_get_varint(reader);
    out->consumer =
        stream_part_kind(consumer) == STREAM_PART_CONSUMER
            ? (struct stream_consumer *)(void *)stream_find_named(group->stream, consumer)
            : NULL;
    const bool is_released = consumer == 0 && stream_is_release_rank(out->delivered_ms);
    return !reader->bad && ms <= UINT64_MAX - last.ms && stream_id_compare(out->id, last) > 0 &&
           (is_released || (out->consumer != NULL && out->consumer->pending.group == group));
}

static bool get_chunk(struct stream *stream, uint64_t number, struct bytes_reader *reader)
{
    struct stream_pending records[ID_CHUNK_RECORDS_MAX];
    struct stream_group *group = get_group_number(stream, reader);
    uint64_t count = bytes_get_varint(reader);
    if (reader->bad || group == NULL || count == 0 || count > ID_CHUNK_RECORDS_MAX) {
        return false;
    }
    struct stream_id last = STREAM_ID_MIN;
    for (uint32_t i = 0; i < count; i++) {
        if (!get_pending(group, last, reader, &records[i])) {
            return false;
        }
        last = records[i].id;
    }
    if (!id_table_add_chunk(&group->pending, records, (uint32_t)count, number)) {
        return false;
    }
    for (uint32_t i = 0; i < count; i++) {
        stream_pending_attach(group, &records[i]);
    }
    stream->container.count += count;
    return true;
}

static bool get_idmp(struct stream *stream, uint64_t number, struct bytes_reader *reader)
{
    const struct stream_idmp idmp = stream_idmp_decode(reader);
    if (reader->bad || number % STREAM_PART_NUMBERS_MAX != 0) {
        return false;
    }
    stream_add_idmp(stream);
    stream->receipts->idmp = idmp;
    return true;
}

static bool get_receipt(struct stream *stream, uint64_t number, struct bytes_reader *reader)
{
    const struct stream_receipt receipt = stream_receipt_decode(reader);
    if (reader->bad || stream->receipts == NULL || stream_find_kept(stream, &receipt) != NULL) {
        return false;
    }
    (void)stream_add_kept(stream, &receipt, number, stream->receipts->last);
    return true;
}

enum result stream_part_decode(struct stream *stream, uint64_t number, struct bytes_reader *reader)
{
    enum stream_part_kind kind = stream_part_kind(number);
    bool is_good = false;
    if (number == 0) {
        is_good = get_head(stream, reader);
    } else if (kind > STREAM_PART_HEAD && kind < STREAM_PART_KINDS && stream->container.count > 0 &&
               number % STREAM_PART_NUMBERS_MAX < stream->next_number &&
               stream_part_can_be_last(stream, number)) {
        static bool (*const get[])(struct stream *, uint64_t, struct bytes_reader *) = {
            [STREAM_PART_GROUP] = get_group, [STREAM_PART_CONSUMER] = get_consumer,
            [STREAM_PART_NODE] = get_node,   [STREAM_PART_PENDING] = get_chunk,
            [STREAM_PART_IDMP] = get_idmp,   [STREAM_PART_RECEIPT] = get_receipt,
        };
        is_good = get[kind](stream, number, reader);
    }
    return is_good && !reader->bad ? RESULT_OK : RESULT_CORRUPT;
}

enum result stream_parts_restore(struct container_parts *parts, uint64_t number,
                                 const struct state_row *row)
{
    struct stream *stream = stream_of(&parts->container->head);
    if (stream_add_row(stream, row) != RESULT_OK) {
        return RESULT_CORRUPT;
    }
    struct stream_part *part = stream_part_last(stream, stream_part_kind(number));
    part->modified_index = row->modified_index & INT64_MAX;
    part->is_stored = true;
    return RESULT_OK;
}

bool stream_row_has_entries(const struct state_row *row)
{
    return row->key.size == sizeof(uint64_t) &&
           stream_part_kind(bytes_read_u64_big_endian(row->key.bytes)) == STREAM_PART_NODE &&
           stream_node_row_has_entries(row->value);
}

enum result stream_add_row(struct stream *stream, const struct state_row *row)
{
    struct bytes_reader reader = bytes_reader_of(row->value);
    const bool is_sound = row->type == STATE_ROW_PART && row->key.size == sizeof(uint64_t) &&
                          stream_part_decode(stream, bytes_read_u64_big_endian(row->key.bytes),
                                             &reader) == RESULT_OK &&
                          bytes_left(&reader) == 0;
    return is_sound ? RESULT_OK : RESULT_CORRUPT;
}

/* ---- As a container ---- */

static struct container *create(uint64_t hash_seed)
{
    (void)hash_seed;
    struct stream *stream = cell_alloc_zeroed(sizeof(*stream));
    stream->container.head.type = VALUE_TYPE_STREAM;
    stream->container.head.encoding = VALUE_ENCODING_STREAM;
    stream->container.bytes = cell_size(sizeof(*stream));
    stream->next_number = 1;
    return &stream->container.head;
}

static void encode(const struct container *container, uint64_t first, uint64_t end, struct buf *out)
{
    const struct stream *stream = stream_of_const(container);
    ASSERT(first == 0 && end == container_count(container));
    const struct stream_part head = {.number = 0};
    for (const struct stream_part *part = &head; part != NULL;
         part = stream_part_next(stream, part)) {
        const size_t begin = buf_size(out);
        bytes_put_u64(out, part->number);
        stream_part_encode(stream, part, out);
        pause_after(PAUSE_ELEMENT_BYTES + buf_size(out) - begin);
    }
}

static enum result decode(struct container *container, struct bytes_reader *reader, uint64_t count)
{
    struct stream *stream = stream_of(container);
    while (bytes_left(reader) > 0) {
        const uint8_t *start = reader->at;
        uint64_t number = bytes_get_u64(reader);
        if (stream_part_decode(stream, number, reader) != RESULT_OK ||
            container_count(container) > count) {
            return RESULT_CORRUPT;
        }
        container_note(container_as_full(container), CONTAINER_ADD, 0,
                       slice_of(start, (size_t)(reader->at - start)), slice_of(NULL, 0));
    }
    return RESULT_OK;
}

static bool free_some(struct container *container, uint32_t elements_max)
{
    struct stream *stream = stream_of(container);
    uint32_t freed = 0;
    while (stream_nodes_count(stream) > 0) {
        if (freed >= elements_max) {
            return false;
        }
        freed += stream_drop_node(stream, 0);
    }
    for (; stream_receipts_count(stream) > 0; freed++) {
        if (freed >= elements_max) {
            return false;
        }
        stream_drop_kept(stream, stream->receipts->first);
    }
    if (stream->receipts != NULL) {
        stream_drop_idmp(stream);
    }
    if (!stream_free_some_groups(stream, elements_max)) {
        return false;
    }
    cell_free(stream, sizeof(*stream));
    return true;
}

const struct container_operations stream_operations = {
    .create = create,
    .encode = encode,
    .decode = decode,
    .free_some = free_some,
    .relocate = stream_relocate,
    .compact = stream_compact,
};
