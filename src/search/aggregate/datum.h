/* datum.h -- the values of expressions and of the rows of FT.AGGREGATE. */
#ifndef QUORUM_SEARCH_AGGREGATE_DATUM_H
#define QUORUM_SEARCH_AGGREGATE_DATUM_H

#include "base/bytes.h"
#include "base/number.h"
#include "search/aggregate/datum_store.h"

/* No pipeline nests arrays deeper than this. */
enum { DATUM_DEPTH_MAX = 34 };

enum datum_kind { DATUM_MISSING, DATUM_NULL, DATUM_NUMBER, DATUM_TEXT, DATUM_ARRAY };

/* It borrows its text or items. */
struct datum {
    enum datum_kind kind;
    union {
        double number;
        struct slice text;
        struct {
            const struct datum *items;
            uint32_t count;
        } array;
    };
};

static inline struct datum datum_of_number(double number)
{
    return (struct datum){.kind = DATUM_NUMBER, .number = number};
}

static inline struct datum datum_of_text(struct slice text)
{
    return (struct datum){.kind = DATUM_TEXT, .text = text};
}

static inline struct datum datum_of_array(const struct datum *items, uint32_t count)
{
    return (struct datum){.kind = DATUM_ARRAY, .array = {items, count}};
}

bool datum_is_true(const struct datum *datum);

/* False: it is neither a number nor the text of one. */
MUST_CHECK bool datum_to_number(const struct datum *datum, double *out, struct search_work *work);

/* As datum_to_number, but an empty text is 0, as in the steps of RediSearch's aggregations. */
MUST_CHECK bool datum_to_operand(const struct datum *datum, double *out, struct search_work *work);

typedef bool datum_converter(const struct datum *datum, double *out, struct search_work *work);

/* Writes an integer with all its digits, and any other number with 12. Returns that text. */
struct slice datum_format_number(double number, char out[NUMBER_DOUBLE_BYTES]);

/* A total order: by kind, and then by value. NaN comes after all other numbers. */
int datum_compare(const struct datum *a, const struct datum *b, struct search_work *work);

/* If the ranks of two values differ, they are in the order of datum_compare. A rank is below 2^63.
 */
uint64_t datum_rank(const struct datum *datum);

/* Equal values have equal hashes, on every machine. */
uint64_t datum_hash(uint64_t seed, const struct datum *datum, struct search_work *work);

/* The bytes that datum_copy needs. */
size_t datum_copy_bytes(const struct datum *items, uint32_t count, struct search_work *work);

/* Copies values with all that they borrow into memory that is aligned to 8. */
struct datum *datum_copy(void *memory, const struct datum *items, uint32_t count,
                         struct search_work *work);

/* Each of these appends to out. False: the work was stopped. Equal values have equal bytes. */
MUST_CHECK bool datum_put(struct buf *out, const struct datum *datum, struct search_work *work);
MUST_CHECK bool datum_put_count(struct buf *out, uint64_t count, struct search_work *work);
MUST_CHECK bool datum_put_slice(struct buf *out, struct slice bytes, struct search_work *work);

/* Reads the bytes of datum_put. Texts borrow from the reader, and arrays are put in the store.
 * False: the reader is bad, or the work was stopped. */
MUST_CHECK bool datum_get(struct bytes_reader *reader, struct datum *out, struct datum_store *store,
                          struct search_work *work);

#endif
