/* postings.h -- for each term of a tree, the ascending list of the documents that contain it.
 *
 * A list is cut into small blocks. Each block is an entry of the tree, whose key is the term and
 * the block's first document. So the tree also does the skipping, a change rewrites one block, and
 * a rare term is one short entry. A record is a document with the term's occurrences in it.
 */
#ifndef QUORUM_SEARCH_TERMS_POSTINGS_H
#define QUORUM_SEARCH_TERMS_POSTINGS_H

#include "search/doc_set.h"
#include "search/terms/posting_parts.h"
#include "search/terms/term_tree.h"

/* ---- Changes ---- */

/* Zeroed memory with the tree's .memory is empty. */
struct postings {
    struct term_tree tree;
    /* The last blocks of long lists are also found by the hash of their term. */
    struct tail **slots;
    uint32_t slots_count;
    uint32_t tails_count;
};

struct posting {
    struct slice term;
    union short_term copy;
    uint32_t doc;
    const struct occurrence_format *format; /* NULL: a tag, which has no occurrences */
    uint64_t position;                      /* not below that of the previous occurrence */
    uint32_t field;
    struct term_position hint; /* from postings_prefetch; any value gives the same result */
};

/* Sets the term of a zeroed posting. True: it is short, and the posting has its own copy. */
static inline bool posting_set_term(struct posting *posting, struct slice term)
{
    posting->term = term;
    if (term.size > 0 && term.size <= SHORT_TERM_BYTES_MAX) {
        posting->term.bytes = memcpy(posting->copy.bytes, term.bytes, term.size);
    }
    posting->copy.bytes[SHORT_TERM_BYTES_MAX] =
        term.size <= SHORT_TERM_BYTES_MAX ? (uint8_t)term.size : UINT8_MAX;
    return term.size <= SHORT_TERM_BYTES_MAX;
}

/* Prepares the addition of some postings, so that their cache misses overlap. */
enum { POSTINGS_BATCH_MAX = 16 };
void postings_prefetch(const struct postings *postings, struct posting *batch, size_t count,
                       struct search_work *work);

struct posting_effect {
    bool is_new_term;
    bool is_new_record;
    uint64_t frequency; /* of the term in the document, so far */
};

struct posting_effect postings_add(struct postings *postings, const struct posting *posting,
                                   struct search_work *work);

struct postings_sweep {
    const struct doc_set *dead;
    /* Is called before the last block of a term is removed. It must not change this tree. */
    void (*forget_term)(void *context, struct slice term, struct search_work *work);
    void *context;
    uint64_t records; /* counts the removed ones */
};

/* Removes the dead documents from the cursor's block, and advances the cursor. */
void postings_sweep_block(struct postings *postings, struct term_cursor *cursor,
                          struct postings_sweep *sweep);

void postings_deinit(struct postings *postings, struct search_work *work);

/* ---- Reading ---- */

/* The records of one term, dead ones included. */
struct posting_reader {
    struct record_reader records; /* its .doc is DOC_NONE at the end */
    uint32_t block_last;          /* no document of the block is above it */
    struct term_cursor block;
};

/* Goes to the first record of the term whose first block is at the cursor. */
void posting_reader_open(struct posting_reader *reader, const struct term_cursor *first);

/* Advances to the first record from this document on, and returns its document. */
uint32_t posting_reader_seek(struct posting_reader *reader, uint32_t doc);

struct slice posting_reader_occurrences(const struct posting_reader *reader);

/* Counts the records of the term whose first block is at the cursor: those of a set, or all if it
 * is NULL, which is much faster. */
uint32_t postings_count(const struct term_cursor *first, const struct doc_set *docs);

#endif
