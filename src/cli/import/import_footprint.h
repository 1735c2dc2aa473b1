/* import_footprint.h -- a model of the memory that a key of an RDB file takes in a node.
 *
 * The model repeats the main figures of the keyspace's layout; only a module's value is decoded and
 * measured. tests/estimates compares the model with a real node, and fails when the two drift
 * apart.
 */
#ifndef QUORUM_CLI_IMPORT_IMPORT_FOOTPRINT_H
#define QUORUM_CLI_IMPORT_IMPORT_FOOTPRINT_H

#include "cli/import/import_rdb.h"

struct footprint {
    uint64_t pinned; /* the bytes that always stay in memory; without maxdata, all of them */
    uint64_t whole;  /* the bytes that maxdata counts */
};

/* What the key adds to a node, with the default limits of the packed encodings. All zero for a
 * value that is damaged or has no elements, because that is not imported. */
struct footprint import_footprint(const struct import_rdb_item *item, bool has_maxdata);

#endif
