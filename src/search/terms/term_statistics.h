/* term_statistics.h -- what the scores of one query depend on besides a document itself.
 *
 * Each shard counts its own documents, and all shards then score with the sums. A term is known by
 * a 64-bit hash. Beyond STATISTICS_TERMS_MAX terms, each shard uses its own counts.
 *
 * Bytes, all u64: the documents, their total length, the number of terms, and then a hash table
 * with linear probing. Each of its cells has a term and its documents, or two zeros.
 */
#ifndef QUORUM_SEARCH_TERMS_TERM_STATISTICS_H
#define QUORUM_SEARCH_TERMS_TERM_STATISTICS_H

#include "base/buf.h"
#include "search/search_work.h"

enum { STATISTICS_TERMS_MAX = 64 * 1024 };

struct index_totals {
    uint64_t documents;
    uint64_t length;
};

/* Begins the statistics in an empty buffer. */
void term_statistics_begin(struct buf *statistics, struct index_totals totals);

/* Sets the number of documents that contain a term. */
void term_statistics_put(struct buf *statistics, uint64_t term, uint64_t documents,
                         struct search_work *work);

/* Adds a shard's statistics to the sums, which may be empty. False: they are malformed. */
MUST_CHECK bool term_statistics_add(struct buf *sums, struct slice statistics,
                                    struct search_work *work);

/* These two return zeros for what is unknown, and for empty or malformed statistics. */
struct index_totals term_statistics_totals(struct slice statistics);
uint64_t term_statistics_find(struct slice statistics, uint64_t term);

#endif
