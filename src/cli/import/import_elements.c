/* import_elements.c -- see import_elements.h. */
#include "cli/import/import_elements.h"

#include <math.h>

#include "base/dump_block.h"
#include "base/dump_stream.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/rdb.h"

/* Texts of a block are borrowed from it, except numbers, which it formats into one small buffer. */
struct text {
    struct slice bytes;
    size_t digits_count; /* above 0: the text is in digits */
    char digits[NUMBER_INT64_BYTES];
};

struct walk {
    struct bytes_reader reader;
    enum rdb_kind kind;
    import_element_visitor *visit;
    void *context;
    struct dump_block block;
    struct buf scratch[2];
    bool has_padding;
    /* For streams: the fields that a node's entries share, followed by the current entry. */
    struct text *texts;
    struct slice *slices;
    uint32_t texts_count;
    uint32_t texts_capacity;
    uint32_t slices_capacity;
};

static struct slice get_text(struct walk *walk, int scratch)
{
    uint64_t room = LIMIT_BULK_BYTES;
    return rdb_get_text(&walk->reader, &walk->scratch[scratch], &room);
}

static void emit(struct walk *walk, const struct import_element *element)
{
    walk->reader.bad = walk->reader.bad || isnan(element->score) || element->expiry_ms < 0 ||
                       !walk->visit(walk->context, element);
}

/* ---- Plain encodings ---- */

static double get_score(struct bytes_reader *reader, uint8_t type)
{
    static const double without_digits[] = {NAN, INFINITY, -INFINITY};
    enum { FIRST_WITHOUT_DIGITS = 253 };
    double score = NAN;
    if (type == RDB_ZSET_2) {
        uint64_t bits = bytes_get_u64(reader);
        memcpy(&score, &bits, sizeof(score));
        return score;
    }
    uint8_t size = bytes_get_u8(reader);
    if (size >= FIRST_WITHOUT_DIGITS) {
        return without_digits[size - FIRST_WITHOUT_DIGITS];
    }
    (void)number_parse_double(bytes_get_bytes(reader, size), &score);
    return score;
}

static void walk_text(struct walk *walk)
{
    struct slice text = get_text(walk, 0);
    emit(walk, &(struct import_element){.texts = &text, .texts_count = 1});
}

static void walk_plain(struct walk *walk, uint8_t type)
{
    struct bytes_reader *reader = &walk->reader;
    uint64_t first_ms = type == RDB_HASH_TIMED ? bytes_get_u64(reader) : 0;
    for (uint64_t left = rdb_get_length(reader); left > 0 && !reader->bad; left--) {
        struct slice texts[2];
        struct import_element element = {.texts = texts, .texts_count = 1};
        uint64_t later = type == RDB_HASH_TIMED ? rdb_get_length(reader) : 0;
        element.expiry_ms = later == 0 ? 0 : (int64_t)(first_ms + later - 1);
        texts[0] = get_text(walk, 0);
        if (walk->kind == RDB_KIND_HASH) {
            texts[element.texts_count++] = get_text(walk, 1);
        } else if (walk->kind == RDB_KIND_ZSET) {
            element.score = get_score(reader, type);
        }
        emit(walk, &element);
    }
}

/* ---- Blocks ---- */

static void begin_block(struct walk *walk, enum dump_block_kind kind)
{
    dump_block_begin(&walk->block, kind, get_text(walk, 0));
    walk->block.takes_padding = true;
}

static void end_block(struct walk *walk)
{
    walk->reader.bad = walk->reader.bad || walk->block.bad;
    walk->has_padding = walk->has_padding || walk->block.has_padding;
}

/* False at the end of the block. */
static bool try_text(struct walk *walk, struct text *out)
{
    out->bytes = slice_of(NULL, 0);
    out->digits_count = 0;
    if (walk->reader.bad || !dump_block_next(&walk->block, &out->bytes)) {
        return false;
    }
    if (out->bytes.bytes == (const uint8_t *)walk->block.scratch) {
        out->digits_count = out->bytes.size;
        memcpy(out->digits, out->bytes.bytes, out->digits_count);
    }
    return true;
}

static struct slice slice_of_text(const struct text *text)
{
    return text->digits_count > 0 ? slice_of(text->digits, text->digits_count) : text->bytes;
}

static struct slice need_text(struct walk *walk, struct text *text)
{
    walk->reader.bad = !try_text(walk, text);
    return slice_of_text(text);
}

static int64_t need_integer(struct walk *walk)
{
    struct text text;
    int64_t integer = 0;
    struct slice digits = need_text(walk, &text);
    walk->reader.bad = walk->reader.bad || !number_parse_int64(digits, &integer);
    return integer;
}

static void walk_block(struct walk *walk, enum dump_block_kind kind, bool is_timed)
{
    struct text first;
    struct text second;
    begin_block(walk, kind);
    while (try_text(walk, &first)) {
        struct slice texts[2] = {slice_of_text(&first)};
        struct import_element element = {.texts = texts, .texts_count = 1};
        if (walk->kind == RDB_KIND_HASH) {
            texts[element.texts_count++] = need_text(walk, &second);
            element.expiry_ms = is_timed ? need_integer(walk) : 0;
        } else if (walk->kind == RDB_KIND_ZSET &&
                   !number_parse_double(need_text(walk, &second), &element.score)) {
            walk->reader.bad = true;
        }
        emit(walk, &element);
    }
    end_block(walk);
}

static void walk_quicklist(struct walk *walk, uint8_t type)
{
    enum { NODE_PLAIN = 1, NODE_PACKED = 2 };
    struct bytes_reader *reader = &walk->reader;
    for (uint64_t left = rdb_get_length(reader); left > 0 && !reader->bad; left--) {
        uint64_t form = type == RDB_QUICKLIST_2 ? rdb_get_length(reader) : NODE_PACKED;
        if (form == NODE_PLAIN) {
            walk_text(walk);
        } else if (form == NODE_PACKED) {
            walk_block(walk, type == RDB_QUICKLIST ? DUMP_BLOCK_ZIPLIST : DUMP_BLOCK_LISTPACK,
                       false);
        } else {
            reader->bad = true;
        }
    }
}

/* ---- Streams ---- */

/* Reads as many texts as there are pairs, times per_pair. */
static void gather(struct walk *walk, int64_t pairs, int64_t per_pair)
{
    walk->reader.bad = walk->reader.bad || pairs < 1 || pairs > LIMIT_COMMAND_ARGUMENTS;
    for (int64_t i = 0; !walk->reader.bad && i < pairs * per_pair; i++) {
        walk->texts =
            mem_grow(walk->texts, walk->texts_count, &walk->texts_capacity, sizeof(*walk->texts));
        (void)need_text(walk, &walk->texts[walk->texts_count++]);
    }
}

/* Returns whether the entry is live. The first shared_count texts are the node's fields. */
static bool walk_entry(struct walk *walk, struct import_id base, uint32_t shared_count)
{
    int64_t flags = need_integer(walk);
    struct import_element element = {.id.ms = base.ms + (uint64_t)need_integer(walk)};
    element.id.seq = base.seq + (uint64_t)need_integer(walk);
    bool shares = (flags & DUMP_ENTRY_SAME_FIELDS) != 0;
    int64_t pairs = shares ? shared_count : need_integer(walk);
    walk->texts_count = shared_count;
    gather(walk, pairs, shares ? 1 : 2);
    (void)need_integer(walk); /* the entry's length, for walking backwards */
    if (walk->reader.bad || (flags & DUMP_ENTRY_DELETED) != 0) {
        return false;
    }
    for (uint32_t i = 0; i < 2 * pairs; i++) {
        uint32_t at = !shares ? shared_count + i : (i % 2) * shared_count + i / 2;
        walk->slices = mem_grow(walk->slices, i, &walk->slices_capacity, sizeof(*walk->slices));
        walk->slices[element.texts_count++] = slice_of_text(&walk->texts[at]);
    }
    element.texts = walk->slices;
    emit(walk, &element);
    return true;
}

static void walk_node(struct walk *walk)
{
    struct bytes_reader key = bytes_reader_of(get_text(walk, 1));
    struct import_id base = import_id_read(&key);
    begin_block(walk, DUMP_BLOCK_LISTPACK);
    int64_t live = need_integer(walk);
    int64_t deleted = need_integer(walk);
    walk->texts_count = 0;
    gather(walk, need_integer(walk), 1);
    uint32_t shared_count = walk->texts_count;
    (void)need_integer(walk); /* the end of the shared fields */
    while (!walk->reader.bad && (live > 0 || deleted > 0)) {
        int64_t *count = walk_entry(walk, base, shared_count) ? &live : &deleted;
        walk->reader.bad = walk->reader.bad || *count <= 0;
        *count -= *count > 0;
    }
    struct text extra;
    walk->reader.bad = try_text(walk, &extra) || walk->reader.bad || key.bad;
    end_block(walk);
}

/* ---- Any value ---- */

static void walk_value(struct walk *walk, uint8_t type)
{
    switch (type) {
    case RDB_STRING:
        walk_text(walk);
        break;
    case RDB_QUICKLIST:
    case RDB_QUICKLIST_2:
        walk_quicklist(walk, type);
        break;
    case RDB_STREAM:
    case RDB_STREAM_2:
    case RDB_STREAM_3:
        for (uint64_t left = rdb_get_length(&walk->reader); left > 0 && !walk->reader.bad; left--) {
            walk_node(walk);
        }
        break;
    case RDB_HASH_TIMED_LISTPACK:
        (void)bytes_get_u64(&walk->reader);
        walk_block(walk, DUMP_BLOCK_LISTPACK, true);
        break;
    case RDB_HASH_LISTPACK:
    case RDB_SET_LISTPACK:
    case RDB_ZSET_LISTPACK:
        walk_block(walk, DUMP_BLOCK_LISTPACK, false);
        break;
    case RDB_HASH_ZIPLIST:
    case RDB_LIST_ZIPLIST:
    case RDB_ZSET_ZIPLIST:
        walk_block(walk, DUMP_BLOCK_ZIPLIST, false);
        break;
    case RDB_HASH_ZIPMAP:
    case RDB_SET_INTSET:
        walk_block(walk, type == RDB_SET_INTSET ? DUMP_BLOCK_INTSET : DUMP_BLOCK_ZIPMAP, false);
        break;
    default:
        walk_plain(walk, type);
    }
}

static bool run(struct walk *walk, uint8_t type, struct slice value)
{
    walk->reader = bytes_reader_of(value);
    walk->kind = rdb_kind_of(type);
    walk_value(walk, type);
    buf_deinit(&walk->scratch[0]);
    buf_deinit(&walk->scratch[1]);
    mem_free(walk->texts);
    mem_free(walk->slices);
    return !walk->reader.bad;
}

bool import_elements_visit(uint8_t type, struct slice value, import_element_visitor *visit,
                           void *context)
{
    struct walk walk = {.visit = visit, .context = context};
    return run(&walk, type, value);
}

/* ---- Sizes ---- */

uint64_t import_element_weight(const struct import_element *element)
{
    uint64_t weight = element->expiry_ms == 0 ? 0 : import_text_weight(element->texts[0].size);
    for (uint32_t i = 0; i < element->texts_count; i++) {
        weight += import_text_weight(element->texts[i].size);
    }
    return weight;
}

static bool add_size(void *context, const struct import_element *element)
{
    struct import_size *size = context;
    uint64_t weight = import_element_weight(element);
    size->may_vanish = element->expiry_ms != 0 && (size->elements == 0 || size->may_vanish);
    size->elements++;
    size->weight += weight;
    size->weight_max = weight > size->weight_max ? weight : size->weight_max;
    for (uint32_t i = 0; i < element->texts_count; i++) {
        size_t bytes = element->texts[i].size;
        size->text_max = bytes > size->text_max ? bytes : size->text_max;
    }
    return true;
}

bool import_elements_measure(uint8_t type, struct slice value, struct import_size *out)
{
    enum { GROUP_WEIGHT_A_BYTE = 3 }; /* a pending entry has 41 bytes in a file */
    struct walk walk = {.visit = add_size, .context = out};
    *out = (struct import_size){.elements = 0};
    bool is_good = run(&walk, type, value);
    out->weight += bytes_left(&walk.reader) * GROUP_WEIGHT_A_BYTE;
    out->has_padding = walk.has_padding;
    return is_good;
}
