/* posting_parts.h -- occurrences, short terms and records. See postings.h. */
#ifndef QUORUM_SEARCH_TERMS_POSTING_PARTS_H
#define QUORUM_SEARCH_TERMS_POSTING_PARTS_H

#include "base/slice.h"
#include "search/terms/varint.h"

/* An occurrence is one varint. Its low bits are the field's text_id, and the others are the
 * distance from the previous position. */
struct occurrence_format {
    unsigned field_bits;
    const uint32_t *frequencies; /* what one occurrence counts, for each text_id */
};

/* It begins before the first occurrence. */
struct occurrence_reader {
    const uint8_t *at;
    const uint8_t *end;
    uint64_t position;
    uint32_t field;
    unsigned field_bits;
};

static inline struct occurrence_reader occurrence_reader_of(struct slice occurrences,
                                                            unsigned field_bits)
{
    return (struct occurrence_reader){.at = occurrences.bytes,
                                      .end = occurrences.bytes + occurrences.size,
                                      .field_bits = field_bits};
}

static inline bool occurrence_next(struct occurrence_reader *reader)
{
    if (reader->at == reader->end) {
        return false;
    }
    const uint64_t code = varint_take(&reader->at);
    reader->position += code >> reader->field_bits;
    reader->field = (uint32_t)code & ((1u << reader->field_bits) - 1);
    return true;
}

enum { SHORT_TERM_BYTES_MAX = 23 };

/* A term that is padded with zeros, and then its size. It is hashed and compared without loops. */
union short_term {
    uint8_t bytes[SHORT_TERM_BYTES_MAX + 1];
    uint64_t words[3];
};

/* The records of one block. */
struct record_reader {
    const uint8_t *at;
    const uint8_t *end;
    uint32_t doc;
    uint32_t size; /* of the current record's occurrences, which end at .at, or RECORD_LONG */
};

#endif
