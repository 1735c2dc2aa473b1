/* dump_stream_write.c -- a stream in the payload of DUMP: see dump.h.
 *
 * Nodes are listpacks under the ID of their first entry. One begins with the numbers of its entries
 * and of those deleted, and the fields of the first one: their number, they, and 0. Each entry is
 *
 *     flags, ms and seq less those of the first one,
 *     ENTRY_SAME_FIELDS: the values; else the number of fields, and each with its value,
 *     the number of elements so far
 *
 * Behind the nodes come the numbers of the stream and its groups, and from RDB_STREAM_4 on its
 * receipts.
 */
#include "base/dump_stream.h"
#include "base/mem.h"
#include "base/min_max.h"
#include "base/pause.h"
#include "base/sort.h"
#include "command/rdb/dump_groups.h"
#include "command/rdb/dump_internal.h"
#include "kv/stream/stream_group.h"

enum {
    BYTE_BITS = 8,
    VERSION_OF_STREAM_4 = 13,
    VERSION_OF_STREAM_5 = 14,
    TEXT_6_BITS_END = 1 << 6,
    TEXT_12_BITS_END = 1 << 12,
    ELEMENT_BYTES_MAX = 16, /* of a number, and of what stands around a text */
};

/* ---- Listpacks ---- */

struct listpack {
    struct buf bytes; /* of its elements */
    uint64_t count;
    bool pads; /* as Redis 7.0 does, which aborts on the short form: dump_block_is_padded */
};

/* Ends an element whose bytes were written into the room that was made for it, with its size again:
 * seven bits a byte, the highest first, all but the first byte marked. */
static void end_element(struct listpack *pack, uint8_t *element, size_t size)
{
    uint8_t *at = element + size;
    uint32_t shift = 0;
    while (size >> shift >= 0x80) {
        shift += 7;
    }
    if (pack->pads && dump_block_is_padded(size)) {
        shift += 7;
    }
    *at++ = (uint8_t)(size >> shift);
    while (shift > 0) {
        shift -= 7;
        *at++ = (uint8_t)(0x80 | ((size >> shift) & 0x7f));
    }
    buf_commit(&pack->bytes, (size_t)(at - element));
    pack->count++;
}

static void put_integer(struct listpack *pack, int64_t integer)
{
    uint8_t *element = buf_reserve(&pack->bytes, ELEMENT_BYTES_MAX);
    size_t size = 1;
    if (integer >= 0 && integer <= INT8_MAX) {
        element[0] = (uint8_t)integer;
    } else if (integer >= INT16_MIN && integer <= INT16_MAX) {
        element[0] = 0xf1;
        element[1] = (uint8_t)integer;
        element[2] = (uint8_t)((uint64_t)integer >> BYTE_BITS);
        size += sizeof(int16_t);
    } else if (integer >= INT32_MIN && integer <= INT32_MAX) {
        element[0] = 0xf3;
        bytes_set_u32(element + 1, (uint32_t)integer);
        size += sizeof(int32_t);
    } else {
        element[0] = 0xf4;
        bytes_set_u64(element + 1, (uint64_t)integer);
        size += sizeof(int64_t);
    }
    end_element(pack, element, size);
}

static void put_string(struct listpack *pack, struct slice text)
{
    uint8_t *element = buf_reserve(&pack->bytes, text.size + ELEMENT_BYTES_MAX);
    size_t size = 1;
    if (text.size < TEXT_6_BITS_END) {
        element[0] = (uint8_t)(0x80 | text.size);
    } else if (text.size < TEXT_12_BITS_END) {
        element[0] = (uint8_t)(0xe0 | (text.size >> BYTE_BITS));
        element[size++] = (uint8_t)text.size;
    } else {
        element[0] = 0xf0;
        bytes_set_u32(element + 1, (uint32_t)text.size);
        size += sizeof(uint32_t);
    }
    if (text.size > 0) {
        memcpy(element + size, text.bytes, text.size);
    }
    end_element(pack, element, size + text.size);
}

/* ---- Entries ---- */

/* The node that is being written. */
struct node {
    struct stream_id base;
    struct stream_entry first; /* tells the fields */
    struct listpack entries;
    int64_t entries_count;
};

static void put_raw_id(struct buf *out, struct stream_id id)
{
    pause_after(PAUSE_ELEMENT_BYTES);
    uint8_t bytes[DUMP_STREAM_ID_BYTES];
    bytes_set_u64_big_endian(bytes, id.ms);
    bytes_set_u64_big_endian(bytes + sizeof(uint64_t), id.seq);
    buf_append(out, bytes, sizeof(bytes));
}

static void put_entry(struct node *node, struct stream_entry entry)
{
    struct listpack *pack = &node->entries;
    uint64_t before = pack->count;
    bool is_same = stream_entry_has_fields_of(&entry, &node->first);
    struct slice field;
    struct slice value;
    put_integer(pack, is_same ? DUMP_ENTRY_SAME_FIELDS : 0);
    put_integer(pack, (int64_t)(entry.id.ms - node->base.ms));
    put_integer(pack, (int64_t)(entry.id.seq - node->base.seq));
    if (!is_same) {
        put_integer(pack, entry.pairs_count);
    }
    while (stream_entry_next(&entry, &field, &value)) {
        if (!is_same) {
            put_string(pack, field);
        }
        put_string(pack, value);
    }
    put_integer(pack, (int64_t)(pack->count - before));
    node->entries_count++;
}

static void put_node(struct buf *out, struct node *node)
{
    struct listpack pack = {.pads = node->entries.pads};
    struct slice field;
    struct slice value;
    put_integer(&pack, node->entries_count);
    put_integer(&pack, 0);
    put_integer(&pack, node->first.pairs_count);
    while (stream_entry_next(&node->first, &field, &value)) {
        put_string(&pack, field);
    }
    put_integer(&pack, 0);
    uint64_t count = pack.count + node->entries.count;
    uint64_t size =
        buf_size(&pack.bytes) + buf_size(&node->entries.bytes) + DUMP_LISTPACK_HEADER_BYTES + 1;
    rdb_put_length(out, DUMP_STREAM_ID_BYTES);
    put_raw_id(out, node->base);
    rdb_put_length(out, size);
    bytes_put_u32(out, (uint32_t)size);
    bytes_put_u16(out, count < UINT16_MAX ? (uint16_t)count : UINT16_MAX);
    buf_append_slice(out, buf_slice(&pack.bytes));
    pause_append(out, buf_slice(&node->entries.bytes));
    bytes_put_u8(out, UINT8_MAX);
    buf_deinit(&pack.bytes);
    buf_clear(&node->entries.bytes);
    node->entries.count = 0;
    node->entries_count = 0;
}

/* Returns the number of nodes written. A node whose entries are all trimmed is left out. */
static uint64_t put_entries(struct buf *out, struct stream_walk *walk, bool pads)
{
    uint64_t nodes_count = 0;
    struct node node = {.entries.pads = pads};
    struct stream_entry entry;
    while (stream_walk_next(walk, &entry)) {
        if (entry.begins_node) {
            if (node.entries_count > 0) {
                put_node(out, &node);
            }
            nodes_count++;
            node.base = entry.id;
            node.first = entry;
        }
        put_entry(&node, entry);
        pause_after(PAUSE_ELEMENT_BYTES);
    }
    if (node.entries_count > 0) {
        put_node(out, &node);
    }
    buf_deinit(&node.entries.bytes);
    return nodes_count;
}

/* ---- Groups ---- */

static void put_id(struct buf *out, struct stream_id id)
{
    rdb_put_length(out, id.ms);
    rdb_put_length(out, id.seq);
}

/* Appends the IDs of one consumer. */
static void put_owned(struct buf *out, const struct stream_consumer *consumer)
{
    struct stream_pending pending = {.id = STREAM_ID_MIN};
    for (bool is_more = true;
         is_more && stream_consumer_pending_from(consumer, pending.id, &pending);
         is_more = stream_id_step_up(&pending.id)) {
        put_raw_id(out, pending.id);
    }
}

static void put_consumer_head(struct buf *out, const struct stream_consumer *consumer, uint8_t type)
{
    rdb_put_text(out, stream_consumer_name(consumer));
    bytes_put_u64(out, (uint64_t)stream_consumer_seen_ms(consumer));
    if (type >= RDB_STREAM_3) {
        bytes_put_u64(out, (uint64_t)stream_consumer_active_ms(consumer));
    }
}

static int compare_ranks(const void *one, const void *other)
{
    const int64_t first = ((const struct stream_pending *)one)->delivered_ms;
    const int64_t second = ((const struct stream_pending *)other)->delivered_ms;
    return (first > second) - (first < second);
}

/* Appends the pending entries of a group, and the IDs of the released ones to released. */
static void put_pending(struct buf *out, const struct stream_group *group, struct buf *released)
{
    struct stream_pending *ranked =
        mem_alloc((stream_group_released_count(group) + 1) * sizeof(*ranked));
    size_t count = 0;
    struct stream_pending pending = {.id = STREAM_ID_MIN};
    rdb_put_length(out, stream_group_pending_count(group));
    for (bool is_more = true; is_more && stream_pending_from(group, pending.id, &pending);
         is_more = stream_id_step_up(&pending.id)) {
        put_raw_id(out, pending.id);
        bytes_put_u64(out, pending.consumer == NULL ? 0 : (uint64_t)pending.delivered_ms);
        rdb_put_length(out, pending.deliveries);
        if (pending.consumer == NULL) {
            ranked[count++] = pending;
        }
    }
    sort_stable(ranked, count, sizeof(*ranked), compare_ranks);
    for (size_t i = 0; i < count; i++) {
        put_raw_id(released, ranked[i].id);
    }
    mem_free(ranked);
}

/* Before RDB_STREAM_5, the consumer "" owns the released entries. It is first by name. */
static void put_group(struct buf *out, const struct stream_group *group, uint8_t type)
{
    const uint64_t adopted = type < RDB_STREAM_5 ? stream_group_released_count(group) : 0;
    const bool adds_owner = adopted > 0 && stream_consumer_find(group, SLICE_LITERAL("")) == NULL;
    struct buf released = {0};
    rdb_put_text(out, stream_group_name(group));
    put_id(out, stream_group_last_id(group));
    rdb_put_length(out, (uint64_t)stream_group_entries_read(group));
    put_pending(out, group, &released);
    rdb_put_length(out, (uint64_t)stream_consumers_count(group) + adds_owner);
    if (adds_owner) {
        rdb_put_text(out, SLICE_LITERAL(""));
        bytes_put_u64(out, 0);
        rdb_put_length(out, adopted);
        pause_append(out, buf_slice(&released));
    }
    for (uint32_t i = 0; i < stream_consumers_count(group); i++) {
        const struct stream_consumer *consumer = stream_consumer_at(group, i);
        const bool adopts = i == 0 && adopted > 0 && !adds_owner;
        put_consumer_head(out, consumer, type);
        rdb_put_length(out, stream_consumer_pending_count(consumer) + (adopts ? adopted : 0));
        put_owned(out, consumer);
        if (adopts) {
            pause_append(out, buf_slice(&released));
        }
    }
    if (type >= RDB_STREAM_5) {
        rdb_put_length(out, stream_group_released_count(group));
        pause_append(out, buf_slice(&released));
    }
    buf_deinit(&released);
}

/* ---- Receipts ---- */

struct producers {
    struct buf bytes;
    uint64_t count;
};

static void put_producer(void *context, struct slice name, uint64_t count)
{
    struct producers *producers = context;
    rdb_put_text(&producers->bytes, name);
    rdb_put_length(&producers->bytes, count);
    producers->count++;
}

static void put_receipt(void *context, const struct stream_receipt *receipt)
{
    struct producers *producers = context;
    rdb_put_text(&producers->bytes, receipt->name);
    put_id(&producers->bytes, receipt->id);
}

static void put_receipts(struct buf *out, const struct stream *stream)
{
    struct producers producers = {0};
    struct buf count = {0};
    stream_receipts_visit(stream, 0,
                          &(struct stream_receipts_visitor){put_producer, put_receipt, &producers});
    rdb_put_length(&count, producers.count);
    pause_insert(&producers.bytes, 0, buf_slice(&count));
    dump_put_receipts(out, stream_idmp(stream) != NULL ? stream_idmp(stream) : &DUMP_IDMP_UNUSED,
                      buf_slice(&producers.bytes));
    buf_deinit(&count);
    buf_deinit(&producers.bytes);
}

/* ---- Whole streams ---- */

void dump_put_stream_node(struct buf *out, const struct stream *stream)
{
    struct stream_walk walk;
    stream_walk_begin_last(&walk, stream);
    (void)put_entries(out, &walk, true);
}

static void put_end(struct buf *out, const struct stream *stream, uint8_t type)
{
    const struct stream_head *head = stream_head(stream);
    rdb_put_length(out, head->length);
    put_id(out, head->last_id);
    put_id(out, stream_first_id(stream));
    put_id(out, head->max_deleted_id);
    rdb_put_length(out, head->entries_added);
    rdb_put_length(out, stream_groups_count(stream));
    for (uint32_t i = 0; i < stream_groups_count(stream); i++) {
        put_group(out, stream_group_at(stream, i), type);
    }
    if (type >= RDB_STREAM_4) {
        put_receipts(out, stream);
    }
}

void dump_put_stream_end(struct buf *out, const struct stream *stream)
{
    put_end(out, stream, RDB_STREAM_2);
}

static void put_stream(struct buf *out, const struct container *container, uint8_t type,
                       bool is_former)
{
    const struct stream *stream = stream_of_const(container);
    /* About what it needs: a buffer of many megabytes that grows in steps costs as much again. */
    (void)buf_reserve(out, max_u64(container_memory(container), container_text_bytes(container)));
    size_t begin = buf_size(out);
    struct stream_walk walk;
    stream_walk_begin(&walk, stream, STREAM_ID_MIN, STREAM_ID_MAX, false);
    uint64_t nodes_count = put_entries(out, &walk, !is_former);
    struct buf count = {0};
    rdb_put_length(&count, is_former ? stream_nodes_count(stream) : nodes_count);
    pause_insert(out, begin, buf_slice(&count));
    buf_deinit(&count);
    put_end(out, stream, type);
}

void dump_put_stream(struct buf *out, const struct container *container)
{
    put_stream(out, container, RDB_STREAM_2, false);
}

bool dump_write_later_stream(const struct container *container, struct buf *out)
{
    const struct stream *stream = stream_of_const(container);
    bool has_released = false;
    for (uint32_t i = 0; i < stream_groups_count(stream); i++) {
        has_released |= stream_group_released_count(stream_group_at(stream, i)) > 0;
    }
    if (!has_released && stream_idmp(stream) == NULL) {
        return false;
    }
    const size_t begin = buf_size(out);
    const uint8_t type = has_released ? RDB_STREAM_5 : RDB_STREAM_4;
    bytes_put_u8(out, type);
    put_stream(out, container, type, false);
    dump_put_footer_of(out, begin, has_released ? VERSION_OF_STREAM_5 : VERSION_OF_STREAM_4);
    return true;
}

void dump_write_former_stream(const struct value *value, struct buf *out)
{
    size_t begin = buf_size(out);
    bytes_put_u8(out, (uint8_t)dump_plain_type(value));
    put_stream(out, value->container, RDB_STREAM_2, true);
    dump_put_footer(out, begin);
}
