/* dump_walk.c -- see dump_walk.h. dump_times.c describes hashes whose fields expire. */
#include "command/rdb/dump_walk.h"

#include <math.h>

#include "command/rdb/dump_internal.h"

enum {
    /* Lengths of a score as text that stand for what has no digits. */
    SCORE_NAN = 253,
    SCORE_PLUS_INFINITY = 254,
    SCORE_MINUS_INFINITY = 255,
    /* Nodes of a quicklist of version 2. */
    NODE_PLAIN = 1,
    NODE_PACKED = 2,
};

struct walk {
    struct dump_reader *reader;
    const struct dump_visitor *visitor;
    uint8_t type;
    enum rdb_kind kind;
    struct buf scratch[2];
};

struct slice dump_decode_text(struct dump_reader *reader, struct bytes_reader *bytes,
                              struct buf *scratch)
{
    uint64_t own_room = reader->room;
    struct slice text =
        rdb_get_text(bytes, scratch, reader->is_room_each ? &own_room : &reader->room);
    reader->bad = reader->bad || bytes->bad;
    return text;
}

static void emit(const struct walk *walk, const struct dump_element *element)
{
    struct dump_reader *reader = walk->reader;
    reader->bad = reader->bad || reader->bytes.bad || isnan(element->score) ||
                  element->expiry_ms < 0 ||
                  !walk->visitor->element(walk->visitor->context, element);
}

/* ---- Plain encodings ---- */

/* A score in the form of RDB_ZSET. */
static double get_score_text(struct dump_reader *reader)
{
    uint8_t size = bytes_get_u8(&reader->bytes);
    double score = 0;
    switch (size) {
    case SCORE_NAN:
        return NAN;
    case SCORE_PLUS_INFINITY:
        return INFINITY;
    case SCORE_MINUS_INFINITY:
        return -INFINITY;
    default:
        if (!number_parse_double(bytes_get_bytes(&reader->bytes, size), &score)) {
            reader->bad = true;
        }
        return score;
    }
}

static double get_score_bits(struct dump_reader *reader)
{
    uint64_t bits = bytes_get_u64(&reader->bytes);
    double score = 0;
    memcpy(&score, &bits, sizeof(score));
    return score;
}

static void walk_text(struct walk *walk)
{
    struct slice text = dump_get_text(walk->reader, &walk->scratch[0]);
    emit(walk, &(struct dump_element){.texts = &text, .texts_count = 1});
}

/* Returns -1 for a time that is out of range. */
static int64_t get_expiry(struct dump_reader *reader, uint64_t first_ms)
{
    const uint64_t later = dump_get_length(reader);
    int64_t unix_ms = 0;
    return later > 0 && __builtin_add_overflow(first_ms, later - 1, &unix_ms) ? -1 : unix_ms;
}

static void walk_plain(struct walk *walk)
{
    struct dump_reader *reader = walk->reader;
    const bool is_timed = walk->type == RDB_HASH_TIMED;
    const uint64_t first_ms = is_timed ? bytes_get_u64(&reader->bytes) : 0;
    for (uint64_t left = dump_get_length(reader); left > 0 && !reader->bad; left--) {
        struct slice texts[2];
        struct dump_element element = {.texts = texts, .texts_count = 1};
        element.expiry_ms = is_timed ? get_expiry(reader, first_ms) : 0;
        texts[0] = dump_get_text(reader, &walk->scratch[0]);
        if (walk->kind == RDB_KIND_HASH) {
            texts[element.texts_count++] = dump_get_text(reader, &walk->scratch[1]);
        } else if (walk->kind == RDB_KIND_ZSET) {
            element.score =
                walk->type == RDB_ZSET ? get_score_text(reader) : get_score_bits(reader);
        }
        emit(walk, &element);
    }
}

/* ---- Blocks ---- */

/* A block formats all its numbers into one buffer, so a number is moved to digits. */
static struct slice keep(const struct dump_block *block, struct slice text,
                         char digits[NUMBER_INT64_BYTES])
{
    return text.bytes == (const uint8_t *)block->scratch
               ? slice_of(memcpy(digits, text.bytes, text.size), text.size)
               : text;
}

static void walk_block(struct walk *walk, enum dump_block_kind kind)
{
    struct dump_reader *reader = walk->reader;
    struct dump_block block;
    struct slice text;
    char digits[2][NUMBER_INT64_BYTES];
    dump_begin_block(reader, &block, kind, dump_get_text(reader, &walk->scratch[0]));
    while (!reader->bad && dump_block_next(&block, &text)) {
        struct slice texts[2] = {keep(&block, text, digits[0])};
        struct dump_element element = {.texts = texts, .texts_count = 1};
        if (walk->kind == RDB_KIND_ZSET) {
            reader->bad =
                !dump_block_next(&block, &text) || !number_parse_double(text, &element.score);
        } else if (walk->kind == RDB_KIND_HASH) {
            reader->bad = !dump_block_next(&block, &text);
            texts[element.texts_count++] = reader->bad ? text : keep(&block, text, digits[1]);
        }
        if (walk->type == RDB_HASH_TIMED_LISTPACK && !reader->bad) {
            reader->bad =
                !dump_block_next(&block, &text) || !number_parse_int64(text, &element.expiry_ms);
        }
        emit(walk, &element);
    }
    dump_end_block(reader, &block);
}

static void walk_quicklist(struct walk *walk)
{
    struct dump_reader *reader = walk->reader;
    const bool is_second = walk->type == RDB_QUICKLIST_2;
    for (uint64_t left = dump_get_length(reader); left > 0 && !reader->bad; left--) {
        uint64_t form = is_second ? dump_get_length(reader) : NODE_PACKED;
        if (form == NODE_PLAIN) {
            walk_text(walk);
        } else if (form == NODE_PACKED) {
            walk_block(walk, is_second ? DUMP_BLOCK_LISTPACK : DUMP_BLOCK_ZIPLIST);
        } else {
            reader->bad = true;
        }
    }
}

/* ---- Any value ---- */

void dump_walk(struct dump_reader *reader, uint8_t type, const struct dump_visitor *visitor)
{
    struct walk walk = {
        .reader = reader, .visitor = visitor, .type = type, .kind = rdb_kind_of(type)};
    switch (type) {
    case RDB_STRING:
        walk_text(&walk);
        break;
    case RDB_QUICKLIST:
    case RDB_QUICKLIST_2:
        walk_quicklist(&walk);
        break;
    case RDB_STREAM:
    case RDB_STREAM_2:
    case RDB_STREAM_3:
    case RDB_STREAM_4:
    case RDB_STREAM_5:
        dump_walk_entries(reader, visitor);
        break;
    case RDB_HASH_TIMED_LISTPACK:
        (void)bytes_get_u64(&reader->bytes);
        walk_block(&walk, DUMP_BLOCK_LISTPACK);
        break;
    case RDB_HASH_LISTPACK:
    case RDB_SET_LISTPACK:
    case RDB_ZSET_LISTPACK:
        walk_block(&walk, DUMP_BLOCK_LISTPACK);
        break;
    case RDB_HASH_ZIPLIST:
    case RDB_LIST_ZIPLIST:
    case RDB_ZSET_ZIPLIST:
        walk_block(&walk, DUMP_BLOCK_ZIPLIST);
        break;
    case RDB_HASH_ZIPMAP:
        walk_block(&walk, DUMP_BLOCK_ZIPMAP);
        break;
    case RDB_SET_INTSET:
        walk_block(&walk, DUMP_BLOCK_INTSET);
        break;
    default:
        walk_plain(&walk);
    }
    buf_deinit(&walk.scratch[0]);
    buf_deinit(&walk.scratch[1]);
}
