/* term_store.h -- the inside of a term index, for the matcher. */
#ifndef QUORUM_SEARCH_TERMS_TERM_STORE_H
#define QUORUM_SEARCH_TERMS_TERM_STORE_H

#include "search/schema.h"
#include "search/terms/postings.h"
#include "search/terms/stems.h"

enum { DOC_FREQUENCY_MAX = (1 << 24) - 1 };

/* Frequencies are weighted by their fields, and saturate. */
struct doc_terms {
    uint32_t length;                 /* the sum of the frequencies of all words */
    unsigned highest_frequency : 24; /* of one word */
    unsigned language : 7;
    unsigned is_held : 1; /* it has been added, and no sweep has removed it yet */
};

struct term_index {
    const struct schema *schema;
    struct search_memory *memory;
    /* The postings of each TAG field at its position, and those of all TEXT fields after them. */
    struct postings *postings;
    struct stems stems;
    struct term_tree stop_words; /* the schema's own, folded */
    struct occurrence_format format;
    uint32_t *frequencies;    /* of the format */
    text_mask stemmed_fields; /* those without NOSTEM */
    uint32_t languages;       /* a bit for each language that has stems */
    struct doc_terms *docs;
    uint32_t docs_capacity;
    uint32_t docs_count; /* without the removed ones */
    uint32_t held_count;
    uint64_t total_length; /* without the removed documents */
    uint64_t terms_count;
    uint64_t records_count;
};

static inline struct postings *term_index_words(const struct term_index *index)
{
    return &index->postings[index->schema->fields_count];
}

#endif
