/* stream_node_row.c -- a node of a stream to and from its stored bytes: see stream_node_row.h. */
#include "kv/stream/stream_node_row.h"

#include "base/limits.h"

/* ---- Encoding ---- */

static uint8_t *put_slice(uint8_t *at, struct slice text)
{
    at = stream_varint_put(at, text.size);
    if (text.size > 0) {
        memcpy(at, text.bytes, text.size);
    }
    return at + text.size;
}

/* Writes the numbers of an entry but its size, and returns where its slices go. */
static uint8_t *begin_entry(uint8_t *start, const struct stream_node *node, struct stream_id id,
                            uint32_t own_pairs_count)
{
    uint8_t *at = stream_varint_put(start + 1, id.ms - node->base.ms);
    return stream_varint_put(stream_varint_put(at, id.seq), own_pairs_count);
}

static uint8_t *put_size_before(uint8_t *start, uint8_t *end)
{
    return stream_varint_put_before(start, end, (uint64_t)(end - start) - 1);
}

struct slice stream_node_encode_entry(const struct stream_node *node,
                                      const struct stream_new_entry *entry, bool begins_node,
                                      uint8_t *start)
{
    size_t texts_count = (size_t)entry->pairs_count * 2;
    uint8_t *entry_start = start;
    if (begins_node) {
        entry_start = stream_varint_put(start, entry->pairs_count);
        for (size_t i = 0; i < texts_count; i += 2) {
            entry_start = put_slice(entry_start, entry->texts[i]);
        }
    }
    uint8_t *at =
        begin_entry(entry_start, node, entry->id, entry->has_own_fields ? entry->pairs_count : 0);
    size_t step = entry->has_own_fields ? 1 : 2;
    for (size_t i = step - 1; i < texts_count; i += step) {
        at = put_slice(at, entry->texts[i]);
    }
    return slice_of(start, (size_t)(put_size_before(entry_start, at) - start));
}

static uint8_t *put_tokens(uint8_t *at, const uint8_t *token, const uint8_t *end)
{
    struct element_scratch scratch;
    while (token < end) {
        at = put_slice(at, stream_take_text(&token, &scratch));
    }
    return at;
}

/* Reserves room for some numbers and for the slices of count tokens that have size bytes. */
static uint8_t *reserve(struct buf *out, size_t size, size_t count)
{
    return buf_reserve(out, 4 * STREAM_VARINT_BYTES_MAX + size + count * NUMBER_INT64_BYTES);
}

static void put_contents(const struct stream_node *node, struct buf *out)
{
    const uint8_t *fields = node->bytes;
    uint64_t fields_count = stream_varint_take(&fields);
    uint32_t offset = node->entries_offset;
    uint8_t *start = reserve(out, offset, fields_count);
    uint8_t *at = put_tokens(stream_varint_put(start, fields_count), fields, node->bytes + offset);
    buf_commit(out, (size_t)(at - start));
    struct stream_entry entry;
    while (stream_node_next(node, &offset, &entry)) {
        const uint8_t *end = node->bytes + offset;
        start = reserve(out, (size_t)(end - entry.at), (size_t)entry.pairs_count * 2);
        at = begin_entry(start, node, entry.id, entry.fields == NULL ? entry.pairs_count : 0);
        buf_commit(out, (size_t)(put_size_before(start, put_tokens(at, entry.at, end)) - start));
    }
}

void stream_node_encode(const struct stream_node *node, struct buf *out)
{
    struct stream_id last_added = stream_node_last_added(node);
    bytes_put_varint(out, node->base.ms);
    bytes_put_varint(out, node->base.seq);
    bytes_put_varint(out, last_added.ms);
    bytes_put_varint(out, last_added.seq);
    bytes_put_varint(out, node->added);
    bytes_put_varint(out, node->listpack_size);
    size_t start = buf_size(out);
    put_contents(node, out);
    uint8_t size[STREAM_VARINT_BYTES_MAX];
    buf_insert(out, start, size, (size_t)(stream_varint_put(size, buf_size(out) - start) - size));
}

/* ---- Decoding ---- */

/* Skips slices. The reader becomes bad if there are too few, or if one is too large. */
static void skip_slices(struct bytes_reader *reader, uint64_t count)
{
    if (count > LIMIT_COMMAND_ARGUMENTS) {
        reader->bad = true;
    }
    for (uint64_t i = 0; i < count && !reader->bad; i++) {
        reader->bad = bytes_get_slice(reader).size > LIMIT_BULK_BYTES || reader->bad;
    }
}

/* Checks and packs an entry that follows the one with the ID *last, which it overwrites. */
static bool get_entry(const struct stream_node *header, struct slice body, uint64_t fields_count,
                      struct stream_id *last, struct buf *out)
{
    struct bytes_reader reader = bytes_reader_of(body);
    uint64_t ms = bytes_get_varint(&reader);
    struct stream_id id = {header->base.ms + ms, bytes_get_varint(&reader)};
    uint64_t pairs_count = bytes_get_varint(&reader);
    struct bytes_reader texts = reader;
    skip_slices(&reader, pairs_count == 0 ? fields_count : pairs_count * 2);
    /* The first entry may be below the base, which wraps ms around: see stream_rewound.h. */
    bool is_behind = header->live == 0 || stream_id_compare(id, *last) > 0;
    *last = id;
    if (reader.bad || bytes_left(&reader) > 0 || pairs_count > LIMIT_COMMAND_ARGUMENTS ||
        !is_behind) {
        return false;
    }
    const struct stream_new_entry entry = {
        .id = id,
        .pairs_count = (uint32_t)(pairs_count == 0 ? fields_count : pairs_count),
        .has_own_fields = pairs_count > 0};
    stream_node_pack_entry(out, header->base, &entry, &texts);
    return true;
}

/* Packs the fields and entries into out, and counts them in header. False if they are damaged. */
static bool get_contents(struct stream_node *header, struct slice bytes, struct buf *out)
{
    struct bytes_reader reader = bytes_reader_of(bytes);
    uint64_t fields_count = bytes_get_varint(&reader);
    struct bytes_reader fields = reader;
    skip_slices(&reader, fields_count);
    if (reader.bad || fields_count == 0) {
        return false;
    }
    stream_node_pack_fields(out, &fields, (uint32_t)fields_count);
    header->entries_offset = (uint32_t)buf_size(out);
    struct stream_id last = header->base;
    while (bytes_left(&reader) > 0) {
        struct slice body = bytes_get_slice(&reader);
        if (reader.bad || header->live == header->added ||
            !get_entry(header, body, fields_count, &last, out)) {
            return false;
        }
        header->live++;
    }
    return true;
}

struct stream_node *stream_node_decode(struct bytes_reader *reader)
{
    struct stream_node header = {.base.ms = bytes_get_varint(reader)};
    header.base.seq = bytes_get_varint(reader);
    struct stream_id last_added = {.ms = bytes_get_varint(reader)};
    last_added.seq = bytes_get_varint(reader);
    uint64_t added = bytes_get_varint(reader);
    uint64_t listpack_size = bytes_get_varint(reader);
    struct slice bytes = bytes_get_slice(reader);
    if (reader->bad || added == 0 || added > STREAM_NODE_ENTRIES_MAX ||
        listpack_size > UINT32_MAX || bytes.size > UINT32_MAX / 2) {
        return NULL;
    }
    header.added = (uint16_t)added;
    header.listpack_size = (uint32_t)listpack_size;
    struct buf packed = {0};
    struct stream_node *node = get_contents(&header, bytes, &packed)
                                   ? stream_node_assemble(&header, buf_slice(&packed), last_added)
                                   : NULL;
    buf_deinit(&packed);
    return node;
}

bool stream_node_row_has_entries(struct slice bytes)
{
    enum { HEADER_NUMBERS = 6 };
    struct bytes_reader reader = bytes_reader_of(bytes);
    for (uint32_t i = 0; i < HEADER_NUMBERS; i++) {
        (void)bytes_get_varint(&reader);
    }
    reader = bytes_reader_of(bytes_get_slice(&reader));
    skip_slices(&reader, bytes_get_varint(&reader));
    return !reader.bad && bytes_left(&reader) > 0;
}
