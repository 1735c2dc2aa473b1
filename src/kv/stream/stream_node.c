/* stream_node.c -- the bytes of a stream's node in memory: see stream_node.h. */
#include "kv/stream/stream_node.h"

#include "base/assert.h"
#include "kv/listpack_size.h"

enum {
    TAIL_BYTES_MAX = 2 * STREAM_VARINT_BYTES_MAX,
    ENTRY_NUMBERS_BYTES_MAX = 4 * STREAM_VARINT_BYTES_MAX,
    TOKEN_EXTRA_BYTES_MAX = ELEMENT_HEAD_BYTES_MAX,
};

/* ---- Writing ---- */

static uint8_t *put_id(uint8_t *at, struct stream_id base, struct stream_id id)
{
    return stream_varint_put(stream_varint_put(at, id.ms - base.ms), id.seq ^ base.seq);
}

/* Writes the token of a text, and adds what the text would take in Redis to *listpack_size. */
static inline uint8_t *put_token(uint8_t *at, struct slice text, uint64_t *listpack_size)
{
    int64_t integer = 0;
    bool is_integer = element_is_integer(text, &integer);
    *listpack_size +=
        is_integer ? listpack_size_of_integer(integer) : listpack_size_of_string(text.size);
    if (is_integer && integer >= 0 && integer < ELEMENT_TEXT) {
        *at = (uint8_t)integer;
        return at + 1;
    }
    if (!is_integer && text.size > 0 && text.size <= ELEMENT_SHORT_TEXT_BYTES_MAX) {
        *at = (uint8_t)(ELEMENT_TEXT + text.size);
        return (uint8_t *)memcpy(at + 1, text.bytes, text.size) + text.size;
    }
    struct element_token token;
    element_token_of_text(&token, text);
    element_token_write(&token, at);
    return at + element_token_size(&token);
}

/* The same where the size in Redis is known already. */
static uint8_t *put_stored_token(uint8_t *at, struct slice text)
{
    uint64_t listpack_size = 0;
    return put_token(at, text, &listpack_size);
}

/* Writes the numbers of an entry but its size, and returns where its tokens go. */
static uint8_t *begin_entry(uint8_t *start, struct stream_id base,
                            const struct stream_new_entry *entry)
{
    uint8_t *at = put_id(start + 1, base, entry->id);
    return entry->has_own_fields ? stream_varint_put(at, entry->pairs_count) : at;
}

static uint8_t *end_entry(uint8_t *start, uint8_t *end, const struct stream_new_entry *entry)
{
    uint64_t size = (uint64_t)(end - start) - 1;
    return stream_varint_put_before(start, end, size * 2 + entry->has_own_fields);
}

void stream_node_pack_fields(struct buf *out, struct bytes_reader *reader, uint32_t count)
{
    bytes_put_varint(out, count);
    for (uint32_t i = 0; i < count; i++) {
        struct slice name = bytes_get_slice(reader);
        uint8_t *start = buf_reserve(out, name.size + TOKEN_EXTRA_BYTES_MAX);
        buf_commit(out, (size_t)(put_stored_token(start, name) - start));
    }
}

void stream_node_pack_entry(struct buf *out, struct stream_id base,
                            const struct stream_new_entry *entry, struct bytes_reader *reader)
{
    size_t count = (size_t)entry->pairs_count * (entry->has_own_fields ? 2 : 1);
    uint8_t *start = buf_reserve(out, ENTRY_NUMBERS_BYTES_MAX + bytes_left(reader) +
                                          count * TOKEN_EXTRA_BYTES_MAX);
    uint8_t *at = begin_entry(start, base, entry);
    for (size_t i = 0; i < count; i++) {
        at = put_stored_token(at, bytes_get_slice(reader));
    }
    buf_commit(out, (size_t)(end_entry(start, at, entry) - start));
}

struct stream_node *stream_node_assemble(const struct stream_node *header, struct slice bytes,
                                         struct stream_id last_added)
{
    uint8_t tail[TAIL_BYTES_MAX];
    size_t tail_size = (size_t)(put_id(tail, header->base, last_added) - tail);
    ASSERT(bytes.size < UINT32_MAX);
    struct stream_node *node = cell_alloc(stream_node_size_for(header, bytes.size + tail_size));
    memcpy(node, header, offsetof(struct stream_node, bytes));
    node->entries_end = (uint32_t)bytes.size;
    node->tail_size = (uint8_t)tail_size;
    memcpy(node->bytes, bytes.bytes, bytes.size);
    memcpy(node->bytes + bytes.size, tail, tail_size);
    return node;
}

struct stream_node *stream_node_create(const struct stream_new_entry *entry)
{
    struct stream_scratch scratch;
    uint8_t *start = stream_scratch_begin(&scratch, entry);
    uint8_t *at = stream_varint_put(start, entry->pairs_count);
    /* In Redis: the numbers of entries, of deleted ones and of fields, the fields, and 0. */
    uint64_t listpack_size = LISTPACK_SIZE_EMPTY + 3 * listpack_size_of_integer(0) +
                             listpack_size_of_integer(entry->pairs_count);
    for (size_t i = 0; i < entry->pairs_count; i++) {
        at = put_token(at, entry->texts[i * 2], &listpack_size);
    }
    ASSERT(listpack_size <= UINT32_MAX);
    const struct stream_node header = {.base = entry->id,
                                       .entries_offset = (uint32_t)(at - start),
                                       .listpack_size = (uint32_t)listpack_size};
    struct stream_node *node =
        stream_node_assemble(&header, slice_of(start, header.entries_offset), entry->id);
    stream_scratch_end(&scratch);
    return node;
}

void stream_node_free(struct stream_node *node)
{
    cell_free(node, stream_node_size(node));
}

struct stream_node *stream_node_set_slack(struct stream_node *node, bool has_slack)
{
    size_t size = stream_node_size(node);
    node->has_slack = has_slack;
    return cell_resize(node, size, stream_node_size(node));
}

static uint32_t at_most(uint64_t limit, uint32_t most)
{
    return limit == 0 || limit > most ? most : (uint32_t)limit;
}

uint32_t stream_node_entries_max(const struct container_limits *limits)
{
    return at_most(limits->stream_entries_max, STREAM_NODE_ENTRIES_MAX);
}

bool stream_node_has_room(const struct stream_node *node, const struct stream_new_entry *entry,
                          const struct container_limits *limits)
{
    return node->added < stream_node_entries_max(limits) &&
           node->listpack_size + entry->texts_size <
               at_most(limits->stream_bytes_max, STREAM_NODE_BYTES_MAX);
}

static bool has_shared_fields(const struct stream_node *node, const struct stream_new_entry *entry)
{
    struct element_scratch scratch;
    const uint8_t *at = node->bytes;
    if (stream_varint_take(&at) != entry->pairs_count) {
        return false;
    }
    for (size_t i = 0; i < entry->pairs_count; i++) {
        if (!slice_equals(stream_take_text(&at, &scratch), entry->texts[i * 2])) {
            return false;
        }
    }
    return true;
}

/* What Redis puts beside the texts of an entry: flags, the ID less the base, the number of pairs
 * unless the fields are the same, and the number of elements. */
static uint64_t numbers_size(const struct stream_node *node, const struct stream_new_entry *entry)
{
    uint64_t size = listpack_size_of_integer(0) +
                    listpack_size_of_integer((int64_t)(entry->id.ms - node->base.ms)) +
                    listpack_size_of_integer((int64_t)(entry->id.seq - node->base.seq));
    if (!entry->has_own_fields) {
        return size + listpack_size_of_integer((int64_t)entry->pairs_count + 3);
    }
    return size + listpack_size_of_integer(entry->pairs_count) +
           listpack_size_of_integer((int64_t)entry->pairs_count * 2 + 4);
}

struct stream_node *stream_node_append(struct stream_node *node, struct stream_new_entry *entry)
{
    struct stream_scratch scratch;
    entry->has_own_fields = !has_shared_fields(node, entry);
    uint64_t listpack_size = node->listpack_size + numbers_size(node, entry);
    uint8_t *start = stream_scratch_begin(&scratch, entry);
    uint8_t *at = begin_entry(start, node->base, entry);
    size_t step = entry->has_own_fields ? 1 : 2;
    for (size_t i = step - 1; i < (size_t)entry->pairs_count * 2; i += step) {
        at = put_token(at, entry->texts[i], &listpack_size);
    }
    uint8_t *tail = end_entry(start, at, entry);
    size_t size = (size_t)(put_id(tail, node->base, entry->id) - start);
    ASSERT(node->entries_end + size < UINT32_MAX && listpack_size <= UINT32_MAX);
    size_t cell_bytes = stream_node_size_for(node, node->entries_end + size);
    if (cell_bytes != stream_node_size(node)) {
        node = cell_resize(node, stream_node_size(node), cell_bytes);
    }
    memcpy(node->bytes + node->entries_end, start, size);
    node->entries_end += (uint32_t)(tail - start);
    node->tail_size = (uint8_t)(start + size - tail);
    node->listpack_size = (uint32_t)listpack_size;
    node->live++;
    node->added++;
    stream_scratch_end(&scratch);
    return node;
}

struct stream_node *stream_node_remove(struct stream_node *node, uint32_t offset, uint32_t count)
{
    ASSERT(count <= node->live);
    struct stream_entry entry;
    uint32_t end = offset;
    for (uint32_t i = 0; i < count; i++) {
        bool is_there = stream_node_next(node, &end, &entry);
        ASSERT(is_there);
    }
    size_t size = stream_node_size(node);
    memmove(node->bytes + offset, node->bytes + end,
            (size_t)node->entries_end - end + node->tail_size);
    node->entries_end -= end - offset;
    node->live = (uint16_t)(node->live - count);
    return cell_resize(node, size, stream_node_size(node));
}

bool stream_node_has_unused_fields(const struct stream_node *node)
{
    const struct slice empty_name = SLICE_LITERAL("");
    bool is_unused = !has_shared_fields(
        node, &(struct stream_new_entry){.texts = &empty_name, .pairs_count = 1});
    struct stream_entry entry;
    uint32_t offset = node->entries_offset;
    while (is_unused && stream_node_next(node, &offset, &entry)) {
        is_unused = entry.fields == NULL;
    }
    return is_unused;
}

struct stream_node *stream_node_erase_fields(struct stream_node *node)
{
    struct buf bytes = {0};
    struct bytes_reader empty_name = bytes_reader_of(SLICE_LITERAL("\0"));
    stream_node_pack_fields(&bytes, &empty_name, 1);
    struct stream_node header;
    memcpy(&header, node, offsetof(struct stream_node, bytes));
    header.entries_offset = (uint32_t)buf_size(&bytes);
    buf_append(&bytes, node->bytes + node->entries_offset,
               node->entries_end - node->entries_offset);
    struct stream_node *erased =
        stream_node_assemble(&header, buf_slice(&bytes), stream_node_last_added(node));
    buf_deinit(&bytes);
    stream_node_free(node);
    return erased;
}

/* ---- Reading ---- */

static inline struct stream_id take_id(const uint8_t **at, struct stream_id base)
{
    uint64_t ms = base.ms + stream_varint_take(at);
    return (struct stream_id){ms, base.seq ^ stream_varint_take(at)};
}

struct stream_id stream_node_last_added(const struct stream_node *node)
{
    const uint8_t *at = node->bytes + node->entries_end;
    return take_id(&at, node->base);
}

bool stream_node_next(const struct stream_node *node, uint32_t *offset, struct stream_entry *out)
{
    if (*offset == node->entries_end) {
        ASSERT(!node->is_cold);
        return false;
    }
    const uint8_t *at = node->bytes + *offset;
    uint64_t head = stream_varint_take(&at);
    out->begins_node = *offset == node->entries_offset;
    *offset = (uint32_t)((size_t)(at - node->bytes) + head / 2);
    out->id = take_id(&at, node->base);
    const uint8_t *fields = head % 2 == 0 ? node->bytes : NULL;
    out->pairs_count =
        (uint32_t)(fields != NULL ? stream_varint_take(&fields) : stream_varint_take(&at));
    out->pairs_left = out->pairs_count;
    out->fields = fields;
    out->at = at;
    return true;
}

bool stream_entry_next(struct stream_entry *entry, struct slice *field, struct slice *value)
{
    if (entry->pairs_left == 0) {
        return false;
    }
    entry->pairs_left--;
    *field =
        stream_take_text(entry->fields == NULL ? &entry->at : &entry->fields, &entry->field_text);
    *value = stream_take_text(&entry->at, &entry->value_text);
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
    const uint8_t *end = node->bytes + node->entries_end;
    const uint8_t *entry = node->bytes + node->entries_offset;
    while (entry < end) {
        const uint8_t *at = entry;
        uint64_t size = stream_varint_take(&at) / 2;
        const uint8_t *next = at + size;
        if (stream_id_compare(take_id(&at, node->base), id) >= 0) {
            break;
        }
        entry = next;
    }
    *offset = (uint32_t)(entry - node->bytes);
    uint32_t next_offset = *offset;
    return stream_node_next(node, &next_offset, out) && stream_id_compare(out->id, id) == 0;
}

/* An entry and a stub both begin with a size and an ID. */
static struct stream_id take_first_id(const struct stream_node *node, const uint8_t **at)
{
    (void)stream_varint_take(at);
    return take_id(at, node->base);
}

struct stream_id stream_node_first_id(const struct stream_node *node)
{
    ASSERT(node->live > 0);
    const uint8_t *at = node->bytes + (node->is_cold ? 0 : node->entries_offset);
    return take_first_id(node, &at);
}

struct stream_id stream_node_last_id(const struct stream_node *node)
{
    if (node->is_cold) {
        const uint8_t *at = node->bytes;
        (void)take_first_id(node, &at);
        return take_id(&at, node->base);
    }
    struct stream_entry entry = {.id = node->base};
    uint32_t offset = node->entries_offset;
    while (stream_node_next(node, &offset, &entry)) {
    }
    return entry.id;
}

struct stream_node *stream_node_make_stub(const struct stream_node *node)
{
    uint8_t bytes[5 * STREAM_VARINT_BYTES_MAX];
    uint8_t *end = stream_varint_put(bytes, stream_node_memory(node));
    end = put_id(end, node->base, stream_node_first_id(node));
    end = put_id(end, node->base, stream_node_last_id(node));
    struct stream_node header;
    memcpy(&header, node, offsetof(struct stream_node, bytes));
    header.entries_offset = (uint32_t)(end - bytes);
    header.has_slack = false;
    header.is_cold = true;
    return stream_node_assemble(&header, slice_of(bytes, header.entries_offset),
                                stream_node_last_added(node));
}
