/* term_fixture.h -- a term index with its schema and its set of live documents. */
#ifndef QUORUM_TESTS_UNIT_SEARCH_TERMS_TERM_FIXTURE_H
#define QUORUM_TESTS_UNIT_SEARCH_TERMS_TERM_FIXTURE_H

#include "search/terms/matcher.h"

enum { FIXTURE_DOCS = 1024 };

struct term_fixture {
    struct schema *schema;
    struct search_memory memory;
    struct term_index *index;
    uint64_t live[FIXTURE_DOCS / 64];
    uint32_t live_count;
    struct search_work work;
    struct search_error error;
};

static inline struct doc_set fixture_set(uint64_t words[FIXTURE_DOCS / 64])
{
    return (struct doc_set){words, FIXTURE_DOCS / 64};
}

/* The definition is what follows the index's name in FT.CREATE. */
void term_fixture_open(struct term_fixture *fixture, const char *definition);

/* Checks that all memory is freed. */
void term_fixture_close(struct term_fixture *fixture);

/* A text for each field, with several values divided by \1. NULL: the field is missing. */
void term_fixture_add(struct term_fixture *fixture, uint32_t doc, uint8_t language,
                      const char *const *texts);
void term_fixture_remove(struct term_fixture *fixture, uint32_t doc);

/* Fills in the score of each match, and -1 for other documents. A numeric clause matches the even
 * documents. False: an error, or the query was stopped. */
bool term_fixture_find(struct term_fixture *fixture, const struct query *query, enum scorer scorer,
                       double scores[FIXTURE_DOCS]);

#endif
