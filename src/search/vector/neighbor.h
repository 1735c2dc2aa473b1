/* neighbor.h -- a document and its distance from a query's vector. */
#ifndef QUORUM_SEARCH_VECTOR_NEIGHBOR_H
#define QUORUM_SEARCH_VECTOR_NEIGHBOR_H

#include <stdint.h>

struct neighbor {
    uint32_t doc;
    double distance;
};

#endif
