/* stems.h -- finds the words of an index that have a stem. Stems have no postings of their own.
 *
 * A tree holds each word that differs from its stem, once for each language. A key's text is the
 * stem's size, the stem, the size of what the word shares with it, and the rest of the word. Its
 * number is the language, or STEMMER_SOUNDS.
 */
#ifndef QUORUM_SEARCH_TERMS_STEMS_H
#define QUORUM_SEARCH_TERMS_STEMS_H

#include "search/terms/term_tree.h"
#include "search/words/stemmer.h"

/* Zeroed memory with the tree's .memory is empty. */
struct stems {
    struct term_tree tree;
    struct stemmer stemmer;
    struct buf key;
};

void stems_deinit(struct stems *stems, struct search_work *work);

/* The word may be there already. */
void stems_add(struct stems *stems, struct slice word, uint8_t language, struct search_work *work);

/* The word need not be there. */
void stems_remove(struct stems *stems, struct slice word, uint8_t language,
                  struct search_work *work);

/* Is called for each word, with a bit for each language in which it has the stem. */
typedef void stem_visitor(void *context, struct slice word, uint32_t languages);

void stems_visit(struct term_cursor cursor, struct slice stem, stem_visitor *visit, void *context);

#endif
