/* geo_search.h -- finds the points within a circle, in a range index of their geohashes.
 *
 * As in Redis, a point counts as the middle of its geohash cell, which is at most 0.4 m away.
 */
#ifndef QUORUM_SEARCH_INDEX_GEO_SEARCH_H
#define QUORUM_SEARCH_INDEX_GEO_SEARCH_H

#include "search/index/range_index.h"

uint64_t geo_search_key(struct geo_point point);

/* Adds the documents to a set, dead ones too. False: the query was stopped. */
MUST_CHECK bool geo_search_find(const struct range_index *index, const struct geo_circle *circle,
                                struct doc_set *out, struct search_work *work);

#endif
