/* distance_map.h -- the distances that one vector clause of a query has found, by document. */
#ifndef QUORUM_SEARCH_INDEX_DISTANCE_MAP_H
#define QUORUM_SEARCH_INDEX_DISTANCE_MAP_H

#include "search/vector/vector_index.h"

/* Zeroed memory is empty. */
struct distance_map {
    struct neighbor *cells;
    uint64_t count;
};

/* Replaces the contents. False: the query was stopped, and the map may only be freed. */
MUST_CHECK bool distance_map_fill(struct distance_map *map, const struct neighbors *neighbors,
                                  struct search_work *work);
void distance_map_deinit(struct distance_map *map, struct search_work *work);

/* NaN: the clause has not found the document. */
double distance_map_get(const struct distance_map *map, uint32_t doc);

#endif
