/* synonyms.h -- the synonyms of one index, as bytes that are searched without being decoded.
 *
 * The bytes are replicated state: the number of synonyms (u32), the offset of each (u32) in the
 * order of their words, the same in the order of their groups, and then the synonyms in the order
 * in which they were added. Each is a folded word and the name of its group, as by bytes_put_slice.
 */
#ifndef QUORUM_SEARCH_WORDS_SYNONYMS_H
#define QUORUM_SEARCH_WORDS_SYNONYMS_H

#include "base/bytes.h"
#include "search/search_arguments.h"

/* The bytes that a synonym takes besides its word and group, at least. */
enum { SYNONYM_OVERHEAD_BYTES = 10 };

struct synonym {
    struct slice word;
    struct slice group;
};

/* The other text of a synonym breaks ties. */
enum synonym_order { SYNONYMS_BY_WORD, SYNONYMS_BY_GROUP, SYNONYM_ORDERS };

/* It borrows the bytes. */
struct synonyms {
    uint32_t count;
    const uint8_t *offsets[SYNONYM_ORDERS];
    struct slice added; /* for synonyms_take */
};

/* Any bytes are safe to read. Empty ones have no synonyms. */
struct synonyms synonyms_of(struct slice bytes);

/* Takes the next synonym off a reader of synonyms.added. */
struct synonym synonyms_take(struct bytes_reader *added);

/* The rank has to be below the count. */
struct synonym synonyms_at(const struct synonyms *synonyms, enum synonym_order order,
                           uint32_t rank);

struct synonym_range {
    uint32_t first;
    uint32_t end;
};

/* The ranks of the synonyms with this word, or of those with this group. */
struct synonym_range synonyms_find(const struct synonyms *synonyms, enum synonym_order order,
                                   struct slice text);

/* Appends the bytes of these synonyms with further words in a group. It folds those words. */
void synonyms_add(const struct synonyms *synonyms, struct slice group, struct text_list words,
                  struct buf *out);

#endif
