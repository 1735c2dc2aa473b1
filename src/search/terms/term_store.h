/* term_store.h -- the inside of a term index, for the matcher. */
#ifndef QUORUM_SEARCH_TERMS_TERM_STORE_H
#define QUORUM_SEARCH_TERMS_TERM_STORE_H

#include "search/record_array.h"
#include "search/schema.h"
#include "search/terms/postings.h"
#include "search/terms/stems.h"

enum { DOC_FREQUENCY_MAX = (1 << 24) - 1, DOC_LENGTH_MAX = INT32_MAX };

/* Frequencies are weighted by their fields, and saturate. */
struct doc_terms {
    unsigned length : 31;            /* the sum of the frequencies of all words */
    unsigned is_held : 1;            /* it has been added, and no sweep has removed it yet */
    unsigned highest_frequency : 24; /* of one word */
    unsigned language : 5;
    unsigned field_bits : 3; /* of the format when it was added */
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
    bool has_former_formats;  /* some documents were added with fewer field_bits */
    bool lacks_stems;         /* some words were added while no field had stems */
    struct record_array docs; /* struct doc_terms, by number */
    uint32_t docs_count;      /* without the removed ones */
    uint32_t held_count;
    uint64_t total_length; /* without the removed documents */
    uint64_t terms_count;
    uint64_t records_count;
};

static inline struct postings *term_index_words(const struct term_index *index)
{
    return &index->postings[index->schema->fields_count];
}

static inline const struct doc_terms *term_index_doc(const struct term_index *index, uint32_t doc)
{
    return record_array_at(&index->docs, doc);
}

/* The occurrences in the record that a reader is at. */
static inline struct occurrence_reader term_index_occurrences(const struct term_index *index,
                                                              const struct posting_reader *reader)
{
    return occurrence_reader_of(posting_reader_occurrences(reader),
                                index->has_former_formats
                                    ? term_index_doc(index, reader->records.doc)->field_bits
                                    : index->format.field_bits);
}

#endif
