/* doc_set.h -- the numbers by which the parts of an index know its documents, and sets of them.
 *
 * Numbers are dense, and begin at 0. A changed document gets a new number. Its old one is dead, but
 * may remain in lists until a sweep has removed it everywhere. Then it is used again, so a part
 * must accept new numbers in any order. They usually ascend.
 */
#ifndef QUORUM_SEARCH_DOC_SET_H
#define QUORUM_SEARCH_DOC_SET_H

#include <stdbool.h>
#include <stdint.h>

#include "search/search_memory.h"

#define DOC_NONE UINT32_MAX

/* A bitmap, whose owner allocates the words. Numbers beyond them are not in the set. */
struct doc_set {
    uint64_t *words;
    uint32_t words_count;
};

static inline bool doc_set_has(const struct doc_set *set, uint32_t doc)
{
    return doc / 64 < set->words_count && (set->words[doc / 64] >> (doc % 64) & 1) != 0;
}

static inline void doc_set_add(struct doc_set *set, uint32_t doc)
{
    set->words[doc / 64] |= (uint64_t)1 << (doc % 64);
}

static inline void doc_set_remove(struct doc_set *set, uint32_t doc)
{
    set->words[doc / 64] &= ~((uint64_t)1 << (doc % 64));
}

/* Lets a set of an index be changed although a view has it. */
static inline void doc_set_own(struct doc_set *set, struct search_memory *memory)
{
    set->words = search_own(memory, set->words, set->words_count * sizeof(uint64_t));
}

/* The lowest member from this number on, or DOC_NONE. */
static inline uint32_t doc_set_next(const struct doc_set *set, uint32_t from)
{
    uint64_t mask = UINT64_MAX << (from % 64);
    for (uint32_t i = from / 64; i < set->words_count; i++, mask = UINT64_MAX) {
        if ((set->words[i] & mask) != 0) {
            return i * 64 + (uint32_t)__builtin_ctzll(set->words[i] & mask);
        }
    }
    return DOC_NONE;
}

#endif
