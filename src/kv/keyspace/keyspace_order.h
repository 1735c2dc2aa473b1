/* keyspace_order.h -- the order of keyspace_scan_alike, for keys that were found in another way. */
#ifndef QUORUM_KV_KEYSPACE_KEYSPACE_ORDER_H
#define QUORUM_KV_KEYSPACE_KEYSPACE_ORDER_H

#include "kv/keyspace/keyspace.h"

/* How many calls of keyspace_scan_alike a whole database takes. */
uint64_t keyspace_cells_count(const struct keyspace *keyspace, uint32_t database);

/* Visits some items of a database in the order in which those calls would. */
void keyspace_visit_alike(const struct keyspace *keyspace, uint32_t database, struct slice pointers,
                          keyspace_visitor *visit, void *context);

#endif
