/* dump_entries.c -- walks the entries of a stream: see dump_walk.h, and dump_stream_write.c for the
 * format.
 */
#include "base/dump_stream.h"
#include "base/mem.h"
#include "base/pause.h"
#include "command/rdb/dump_groups.h"
#include "command/rdb/dump_internal.h"

/* ---- Texts that are gathered for an entry ---- */

struct texts {
    struct buf bytes;
    struct slice *slices; /* with their sizes alone until point_texts */
    uint32_t count;
    uint32_t capacity;
};

static void clear_texts(struct texts *texts)
{
    buf_clear(&texts->bytes);
    texts->count = 0;
}

static void add_text(struct texts *texts, struct slice text)
{
    texts->slices = mem_grow(texts->slices, texts->count, &texts->capacity, sizeof(*texts->slices));
    texts->slices[texts->count++] = slice_of(NULL, text.size);
    buf_append_slice(&texts->bytes, text);
}

static void point_texts(struct texts *texts)
{
    const uint8_t *at = buf_slice(&texts->bytes).bytes;
    for (uint32_t i = 0; i < texts->count && at != NULL; i++) {
        texts->slices[i].bytes = at;
        at += texts->slices[i].size;
    }
}

static void free_texts(struct texts *texts)
{
    buf_deinit(&texts->bytes);
    mem_free(texts->slices);
}

/* ---- Nodes ---- */

struct node_reader {
    struct dump_reader *reader;
    const struct dump_visitor *visitor;
    struct dump_block block;
    struct stream_id base;
    struct texts fields; /* of the first entry */
    struct texts texts;  /* of the one being read */
    int64_t live;
    int64_t deleted;
};

static struct slice next_text(struct node_reader *node)
{
    struct slice text = slice_of(NULL, 0);
    if (!dump_block_next(&node->block, &text)) {
        node->reader->bad = true;
    }
    pause_after(PAUSE_NUMBER_BYTES + text.size);
    return text;
}

static int64_t next_integer(struct node_reader *node)
{
    int64_t integer = 0;
    if (!number_parse_int64(next_text(node), &integer)) {
        node->reader->bad = true;
    }
    return integer;
}

/* A number of pairs, at least one. */
static uint32_t next_pairs_count(struct node_reader *node)
{
    int64_t count = next_integer(node);
    if (count < 1 || count > LIMIT_COMMAND_ARGUMENTS) {
        node->reader->bad = true;
        return 0;
    }
    return (uint32_t)count;
}

/* Nothing of deleted entries is kept: they may be many and small, and share large fields. */
static void take_text(struct node_reader *node, bool is_deleted, struct slice text)
{
    if (!is_deleted) {
        add_text(&node->texts, text);
    }
}

static void read_entry(struct node_reader *node)
{
    uint64_t before = node->block.done;
    int64_t flags = next_integer(node);
    uint64_t ms = (uint64_t)next_integer(node);
    uint64_t seq = (uint64_t)next_integer(node);
    bool is_same = (flags & DUMP_ENTRY_SAME_FIELDS) != 0;
    bool is_deleted = (flags & DUMP_ENTRY_DELETED) != 0;
    uint32_t pairs_count = is_same ? node->fields.count : next_pairs_count(node);
    clear_texts(&node->texts);
    for (uint32_t i = 0; i < pairs_count && !node->reader->bad; i++) {
        take_text(node, is_deleted, is_same ? node->fields.slices[i] : next_text(node));
        take_text(node, is_deleted, next_text(node));
    }
    uint64_t elements = node->block.done - before;
    bool is_counted = next_integer(node) == (int64_t)elements;
    if (node->reader->bad || !is_counted) {
        node->reader->bad = true;
    } else if (is_deleted) {
        node->deleted--;
    } else {
        node->live--;
        point_texts(&node->texts);
        const struct dump_element element = {.texts = node->texts.slices,
                                             .texts_count = node->texts.count,
                                             .id = {node->base.ms + ms, node->base.seq + seq}};
        node->reader->bad = !node->visitor->element(node->visitor->context, &element);
    }
}

static void read_node(struct node_reader *node, struct slice bytes)
{
    dump_begin_block(node->reader, &node->block, DUMP_BLOCK_LISTPACK, bytes);
    node->live = next_integer(node);
    node->deleted = next_integer(node);
    uint32_t fields_count = next_pairs_count(node);
    clear_texts(&node->fields);
    for (uint32_t i = 0; i < fields_count && !node->reader->bad; i++) {
        add_text(&node->fields, next_text(node));
    }
    point_texts(&node->fields);
    if (next_integer(node) != 0 || node->live < 0 || node->deleted < 0) {
        node->reader->bad = true;
    }
    if (node->visitor->node != NULL) {
        node->visitor->node(node->visitor->context, buf_size(&node->fields.bytes));
    }
    while (!node->reader->bad && (node->live > 0 || node->deleted > 0)) {
        read_entry(node);
    }
    struct slice none;
    node->reader->bad = node->reader->bad || node->live != 0 || node->deleted != 0 ||
                        dump_block_next(&node->block, &none);
    dump_end_block(node->reader, &node->block);
}

void dump_walk_entries(struct dump_reader *reader, const struct dump_visitor *visitor)
{
    struct node_reader node = {.reader = reader, .visitor = visitor};
    struct buf key = {0};
    struct buf scratch = {0};
    uint64_t count = dump_get_length(reader);
    for (uint64_t i = 0; i < count && !reader->bad; i++) {
        struct slice raw = dump_get_text(reader, &key);
        struct slice bytes = dump_get_text(reader, &scratch);
        if (reader->bad || reader->bytes.bad || raw.size != DUMP_STREAM_ID_BYTES) {
            reader->bad = true;
            break;
        }
        struct bytes_reader id = bytes_reader_of(raw);
        node.base = dump_get_raw_id(&id);
        read_node(&node, bytes);
    }
    free_texts(&node.fields);
    free_texts(&node.texts);
    buf_deinit(&key);
    buf_deinit(&scratch);
}
