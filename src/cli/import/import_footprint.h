/* import_footprint.h -- a model of the memory that a key of an RDB file takes in a node.
 *
 * The model repeats the main figures of the keyspace's layout; only a module's value is decoded and
 * measured. tests/estimates compares the model with a real node, and fails when the two drift
 * apart.
 */
#ifndef QUORUM_CLI_IMPORT_IMPORT_FOOTPRINT_H
#define QUORUM_CLI_IMPORT_IMPORT_FOOTPRINT_H

#include "cli/import/import_rdb.h"

/* The bytes that the key adds to used_memory, with the default limits of the packed encodings.
 * Returns 0 for a value that is damaged or has no elements, because that is not imported.
 * *droppable: the part of that which can be cold (maxdata). */
uint64_t import_footprint(const struct import_rdb_item *item, uint64_t *droppable);

#endif
