/* stream_node.c -- the bytes of a stream's node: see stream_node.h. */
#include "kv/stream/stream_node.h"

#include "base/assert.h"
#include "base/limits.h"
#include "base/mem.h"
#include "kv/listpack_size.h"

enum { VARINT_BYTES_MAX = 10 };

static struct bytes_reader reader_at(const struct stream_node *node, uint32_t offset)
{
    return bytes_reader_of(
        slice_of(node->bytes.bytes + node->bytes.head + offset, buf_size(&node->bytes) - offset));
}

static const uint8_t *start_of(const struct stream_node *node)
{
    return node->bytes.bytes + node->bytes.head;
}

struct stream_node *stream_node_create(struct stream_id base, const struct slice *texts,
                                       uint32_t pairs_count)
{
    struct stream_node *node = mem_alloc_zeroed(1, sizeof(*node));
    node->base = base;
    node->fields_count = pairs_count;
    /* There, the numbers of entries and of deleted ones, that of fields, they, and 0. */
    node->listpack_size = LISTPACK_SIZE_EMPTY + 3 * listpack_size_of_integer(0) +
                          listpack_size_of_integer(pairs_count);
    bytes_put_varint(&node->bytes, pairs_count);
    for (uint32_t i = 0; i < pairs_count; i++) {
        bytes_put_slice(&node->bytes, texts[(size_t)i * 2]);
        node->listpack_size += listpack_size_of_text(texts[(size_t)i * 2]);
    }
    node->entries_offset = (uint32_t)buf_size(&node->bytes);
    return node;
}

void stream_node_free(struct stream_node *node)
{
    buf_deinit(&node->bytes);
    mem_free(node);
}

uint64_t stream_node_memory(const struct stream_node *node)
{
    return mem_heap_bytes(sizeof(*node)) + mem_heap_bytes(node->bytes.capacity);
}

static uint32_t at_most(uint64_t limit, uint32_t most)
{
    return limit == 0 || limit > most ? most : (uint32_t)limit;
}

uint32_t stream_node_entries_max(const struct container_limits *limits)
{
    return at_most(limits->stream_entries_max, STREAM_NODE_ENTRIES_MAX);
}

bool stream_node_has_room(const struct stream_node *node, const struct slice *texts,
                          uint32_t pairs_count, const struct container_limits *limits)
{
    uint64_t bytes = node->listpack_size;
    for (size_t i = 0; i < (size_t)pairs_count * 2; i++) {
        bytes += texts[i].size;
    }
    return node->added < stream_node_entries_max(limits) &&
           bytes < at_most(limits->stream_bytes_max, STREAM_NODE_BYTES_MAX);
}

/* Whether an entry has the fields of the node's first one. */
static bool has_same_fields(const struct stream_node *node, const struct slice *texts,
                            uint32_t pairs_count)
{
    struct bytes_reader reader = reader_at(node, 0);
    if (bytes_get_varint(&reader) != pairs_count) {
        return false;
    }
    for (uint32_t i = 0; i < pairs_count; i++) {
        if (!slice_equals(bytes_get_slice(&reader), texts[(size_t)i * 2])) {
            return false;
        }
    }
    return true;
}

/* Puts the size of what follows an offset before it. */
static void put_size_before(struct buf *bytes, size_t start)
{
    uint8_t size[VARINT_BYTES_MAX];
    size_t end = buf_size(bytes);
    bytes_put_varint(bytes, end - start);
    size_t size_bytes = buf_size(bytes) - end;
    uint8_t *at = bytes->bytes + bytes->head + start;
    memcpy(size, at + (end - start), size_bytes);
    memmove(at + size_bytes, at, end - start);
    memcpy(at, size, size_bytes);
}

/* What Redis puts beside the texts of an entry: flags, the ID less the base, the number of pairs
 * unless the fields are the same, and the number of elements. */
static uint64_t numbers_size(const struct stream_node *node, struct stream_id id, bool is_same,
                             uint32_t pairs_count)
{
    uint64_t size = listpack_size_of_integer(0) +
                    listpack_size_of_integer((int64_t)(id.ms - node->base.ms)) +
                    listpack_size_of_integer((int64_t)(id.seq - node->base.seq));
    if (is_same) {
        return size + listpack_size_of_integer((int64_t)pairs_count + 3);
    }
    return size + listpack_size_of_integer(pairs_count) +
           listpack_size_of_integer((int64_t)pairs_count * 2 + 4);
}

struct slice stream_node_append(struct stream_node *node, struct stream_id id,
                                const struct slice *texts, uint32_t pairs_count)
{
    struct buf *bytes = &node->bytes;
    size_t start = buf_size(bytes);
    bool is_same = has_same_fields(node, texts, pairs_count);
    bytes_put_varint(bytes, id.ms - node->base.ms);
    bytes_put_varint(bytes, id.seq);
    bytes_put_varint(bytes, is_same ? 0 : pairs_count);
    for (size_t i = is_same ? 1 : 0; i < (size_t)pairs_count * 2; i += is_same ? 2 : 1) {
        bytes_put_slice(bytes, texts[i]);
        node->listpack_size += listpack_size_of_text(texts[i]);
    }
    node->listpack_size += numbers_size(node, id, is_same, pairs_count);
    ASSERT(buf_size(bytes) <= UINT32_MAX / 2);
    put_size_before(bytes, start);
    node->last_added = id;
    node->live++;
    node->added++;
    return slice_of(start_of(node) + start, buf_size(bytes) - start);
}

void stream_node_close(struct stream_node *node)
{
    struct buf exact = {0};
    buf_append_slice(&exact, buf_slice(&node->bytes));
    buf_deinit(&node->bytes);
    node->bytes = exact;
}

bool stream_node_next(const struct stream_node *node, uint32_t *offset, struct stream_entry *out)
{
    if (*offset == buf_size(&node->bytes)) {
        return false;
    }
    struct bytes_reader reader = reader_at(node, *offset);
    struct slice body = bytes_get_slice(&reader);
    ASSERT(!reader.bad);
    out->begins_node = *offset == node->entries_offset;
    *offset = (uint32_t)(reader.at - start_of(node));
    reader = bytes_reader_of(body);
    out->id.ms = node->base.ms + bytes_get_varint(&reader);
    out->id.seq = bytes_get_varint(&reader);
    uint32_t pairs_count = (uint32_t)bytes_get_varint(&reader);
    out->pairs_count = pairs_count == 0 ? node->fields_count : pairs_count;
    out->pairs_left = out->pairs_count;
    out->at = reader.at;
    out->end = reader.end;
    out->fields = NULL;
    if (pairs_count == 0) {
        reader = reader_at(node, 0);
        (void)bytes_get_varint(&reader);
        out->fields = reader.at;
    }
    return true;
}

/* Reads the slice at *at, which is well-formed and ends before end, and moves *at behind it. */
static struct slice take_slice(const uint8_t **at, const uint8_t *end)
{
    struct bytes_reader reader = bytes_reader_of(slice_of(*at, (size_t)(end - *at)));
    struct slice slice = bytes_get_slice(&reader);
    ASSERT(!reader.bad);
    *at = reader.at;
    return slice;
}

bool stream_entry_next(struct stream_entry *entry, struct slice *field, struct slice *value)
{
    if (entry->pairs_left == 0) {
        return false;
    }
    entry->pairs_left--;
    /* The fields of the node lie before the entry. */
    *field = entry->fields == NULL ? take_slice(&entry->at, entry->end)
                                   : take_slice(&entry->fields, entry->end);
    *value = take_slice(&entry->at, entry->end);
    return true;
}

bool stream_entry_has_fields_of(const struct stream_entry *entry, const struct stream_entry *other)
{
    if (entry->fields != NULL && entry->fields == other->fields) {
        return true; /* those of their node */
    }
    struct stream_entry a = *entry;
    struct stream_entry b = *other;
    struct slice field_a;
    struct slice field_b;
    struct slice value;
    bool is_same = a.pairs_count == b.pairs_count;
    while (is_same && stream_entry_next(&a, &field_a, &value)) {
        is_same = stream_entry_next(&b, &field_b, &value) && slice_equals(field_a, field_b);
    }
    return is_same;
}

bool stream_node_find(const struct stream_node *node, struct stream_id id, uint32_t *offset,
                      struct stream_entry *out)
{
    uint32_t next = node->entries_offset;
    *offset = next;
    while (stream_node_next(node, &next, out)) {
        int order = stream_id_compare(out->id, id);
        if (order >= 0) {
            return order == 0;
        }
        *offset = next;
    }
    return false;
}

struct stream_id stream_node_last_id(const struct stream_node *node)
{
    struct stream_entry entry = {.id = node->base};
    uint32_t offset = node->entries_offset;
    while (stream_node_next(node, &offset, &entry)) {
    }
    return entry.id;
}

void stream_node_remove(struct stream_node *node, uint32_t offset, uint32_t count)
{
    ASSERT(count <= node->live);
    struct stream_entry entry;
    uint32_t end = offset;
    for (uint32_t i = 0; i < count; i++) {
        bool is_there = stream_node_next(node, &end, &entry);
        ASSERT(is_there);
    }
    size_t size = buf_size(&node->bytes);
    uint8_t *bytes = node->bytes.bytes + node->bytes.head;
    memmove(bytes + offset, bytes + end, size - end);
    buf_truncate(&node->bytes, size - (end - offset));
    node->live -= count;
}

/* ---- As a part ---- */

void stream_node_encode(const struct stream_node *node, struct buf *out)
{
    bytes_put_varint(out, node->base.ms);
    bytes_put_varint(out, node->base.seq);
    bytes_put_varint(out, node->last_added.ms);
    bytes_put_varint(out, node->last_added.seq);
    bytes_put_varint(out, node->added);
    bytes_put_varint(out, node->listpack_size);
    bytes_put_slice(out, buf_slice(&node->bytes));
}

/* Passes over slices; the reader is bad when there are not so many, or one is too large. */
static void skip_slices(struct bytes_reader *reader, uint64_t count)
{
    if (count > LIMIT_COMMAND_ARGUMENTS) {
        reader->bad = true;
    }
    for (uint64_t i = 0; i < count && !reader->bad; i++) {
        reader->bad = bytes_get_slice(reader).size > LIMIT_BULK_BYTES || reader->bad;
    }
}

/* Checks an entry behind the one with the ID *last, which it overwrites. */
static bool check_entry(const struct stream_node *node, struct slice body, struct stream_id *last)
{
    struct bytes_reader reader = bytes_reader_of(body);
    uint64_t ms = bytes_get_varint(&reader);
    struct stream_id id = {node->base.ms + ms, bytes_get_varint(&reader)};
    uint64_t pairs_count = bytes_get_varint(&reader);
    skip_slices(&reader, pairs_count == 0 ? node->fields_count : pairs_count * 2);
    /* The first entry may be below the base, which wraps ms around: see stream_rewound.h. */
    bool is_behind = node->live == 0 || stream_id_compare(id, *last) > 0;
    *last = id;
    return !reader.bad && bytes_left(&reader) == 0 && pairs_count <= LIMIT_COMMAND_ARGUMENTS &&
           is_behind;
}

/* Finds out what the bytes hold; false when they are damaged. */
static bool check_bytes(struct stream_node *node)
{
    struct bytes_reader reader = bytes_reader_of(buf_slice(&node->bytes));
    uint64_t fields_count = bytes_get_varint(&reader);
    skip_slices(&reader, fields_count);
    if (reader.bad || fields_count == 0) {
        return false;
    }
    node->fields_count = (uint32_t)fields_count;
    node->entries_offset = (uint32_t)(reader.at - start_of(node));
    struct stream_id last = node->base;
    while (bytes_left(&reader) > 0) {
        struct slice body = bytes_get_slice(&reader);
        if (reader.bad || !check_entry(node, body, &last)) {
            return false;
        }
        node->live++;
    }
    return node->added > 0 && node->live <= node->added;
}

struct stream_node *stream_node_decode(struct bytes_reader *reader)
{
    struct stream_node *node = mem_alloc_zeroed(1, sizeof(*node));
    node->base.ms = bytes_get_varint(reader);
    node->base.seq = bytes_get_varint(reader);
    node->last_added.ms = bytes_get_varint(reader);
    node->last_added.seq = bytes_get_varint(reader);
    uint64_t added = bytes_get_varint(reader);
    node->listpack_size = bytes_get_varint(reader);
    struct slice bytes = bytes_get_slice(reader);
    if (!reader->bad && added <= STREAM_NODE_ENTRIES_MAX && node->listpack_size <= UINT32_MAX &&
        bytes.size <= UINT32_MAX / 2) {
        node->added = (uint32_t)added;
        buf_append_slice(&node->bytes, bytes);
        if (check_bytes(node)) {
            return node;
        }
    }
    stream_node_free(node);
    return NULL;
}
