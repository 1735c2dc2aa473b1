/* posting_block.h -- the format of a block of postings. See postings.h.
 *
 * A record begins with a varint: the distance from the previous document, and in two low bits the
 * size of the occurrences. From 3 bytes on, the size follows as a byte. Many occurrences are stored
 * apart; their size is RECORD_LONG, and a pointer stands in for them.
 * A block of TRAILED_BYTES or more ends with its last document and its number of records.
 * The entry of a tail holds only TAIL_MARK and a pointer.
 */
#ifndef QUORUM_SEARCH_TERMS_POSTING_BLOCK_H
#define QUORUM_SEARCH_TERMS_POSTING_BLOCK_H

#include "base/min_max.h"
#include "search/terms/posting_parts.h"
#include "search/terms/term_tree.h"

enum {
    RECORDS_BYTES = 160,   /* a larger block is split */
    GROWTH_BYTES_MAX = 16, /* by one occurrence */
    TAIL_MARK = 4,         /* the head of a first record is lower */

    TRAILED_BYTES = 16,
    TRAILER_BYTES = 5,
    SIZE_FOLLOWS = 3,
    INLINE_OCCURRENCES_BYTES_MAX = 48,
    RECORD_LONG = 255,
};

struct long_occurrences {
    size_t size;
    size_t capacity;
    uint64_t position; /* the last one */
    uint64_t frequency;
    uint8_t bytes[];
};

/* ---- Reading a block ---- */

static inline size_t stored_size(uint32_t size)
{
    return size == RECORD_LONG ? sizeof(void *) : size;
}

/* The reader must not be at its end. */
static inline void take_record(struct record_reader *reader)
{
    const uint64_t head = varint_take(&reader->at);
    reader->doc += (uint32_t)(head >> 2);
    reader->size = head & SIZE_FOLLOWS;
    if (reader->size == SIZE_FOLLOWS) {
        reader->size = *reader->at++;
        reader->at += stored_size(reader->size);
    } else {
        reader->at += reader->size;
    }
}

static inline const uint8_t *stored_bytes(const struct record_reader *reader)
{
    return reader->at - stored_size(reader->size);
}

static inline struct long_occurrences *long_occurrences_at(const uint8_t *stored)
{
    struct long_occurrences *occurrences;
    memcpy((void *)&occurrences, stored, sizeof(void *));
    return occurrences;
}

struct block_summary {
    uint32_t last;
    uint32_t count;
};

struct block_writer {
    uint32_t first;
    struct block_summary summary;
    uint32_t size;
    uint8_t bytes[RECORDS_BYTES + 2 * GROWTH_BYTES_MAX + TRAILER_BYTES];
};

/* The last block of a long list, which has room to grow without a change of the tree. */
struct tail {
    /* The offset of the last record, and the document before it. The offset is 0 if unknown. */
    uint32_t last_offset;
    uint32_t previous_doc;
    union short_term term;
    struct block_writer block;
};

/* NULL: the block is in the tree. */
static inline struct tail *tail_of(const struct term_cursor *block)
{
    struct tail *tail = NULL;
    if (block->value.bytes[0] == TAIL_MARK) {
        memcpy((void *)&tail, block->value.bytes + 1, sizeof(void *));
    }
    return tail;
}

/* It is before the first record. */
static inline struct record_reader records_of(const struct term_cursor *block)
{
    const struct tail *tail = tail_of(block);
    const uint8_t *bytes = tail != NULL ? tail->block.bytes : block->value.bytes;
    const size_t size = tail != NULL                        ? tail->block.size
                        : block->value.size < TRAILED_BYTES ? block->value.size
                                                            : block->value.size - TRAILER_BYTES;
    return (struct record_reader){.at = bytes, .end = bytes + size, .doc = block->key.number};
}

static inline struct block_summary summary_of(const struct term_cursor *block)
{
    if (tail_of(block) != NULL) {
        return tail_of(block)->block.summary;
    }
    struct record_reader reader = records_of(block);
    struct block_summary summary = {0};
    if (block->value.size >= TRAILED_BYTES) {
        memcpy(&summary.last, reader.end, sizeof(summary.last));
        summary.count = reader.end[sizeof(summary.last)];
        return summary;
    }
    for (; reader.at < reader.end; summary.count++) {
        take_record(&reader);
    }
    summary.last = reader.doc;
    return summary;
}

/* ---- Writing a block ---- */

static inline void begin_block(struct block_writer *writer)
{
    writer->first = 0;
    writer->summary = (struct block_summary){0};
    writer->size = 0;
}

static inline void put_bytes(struct block_writer *writer, const uint8_t *bytes, size_t size)
{
    memcpy(writer->bytes + writer->size, bytes, size);
    writer->size += (uint32_t)size;
}

static inline void put_record(struct block_writer *writer, uint32_t doc, const uint8_t *stored,
                              uint32_t size)
{
    if (writer->summary.count++ == 0) {
        writer->first = writer->summary.last = doc;
    }
    const uint64_t head = (uint64_t)(doc - writer->summary.last) << 2 | min_u32(size, SIZE_FOLLOWS);
    writer->size += (uint32_t)varint_write(writer->bytes + writer->size, head);
    if (size >= SIZE_FOLLOWS) {
        writer->bytes[writer->size++] = (uint8_t)size;
    }
    if (size == 1) {
        writer->bytes[writer->size++] = stored[0];
    } else {
        put_bytes(writer, stored, stored_size(size));
    }
    writer->summary.last = doc;
}

static inline void copy_record(struct block_writer *writer, const struct record_reader *reader)
{
    put_record(writer, reader->doc, stored_bytes(reader), reader->size);
}

static inline struct slice end_block(struct block_writer *writer)
{
    if (writer->size < TRAILED_BYTES) {
        return slice_of(writer->bytes, writer->size);
    }
    memcpy(writer->bytes + writer->size, &writer->summary.last, sizeof(writer->summary.last));
    writer->bytes[writer->size + sizeof(writer->summary.last)] = (uint8_t)writer->summary.count;
    return slice_of(writer->bytes, writer->size + TRAILER_BYTES);
}

#endif
