/* keyspace_labeled.h -- the keys whose type has labels (container_type.h), which queries scan.
 *
 * Each database keeps their names in a sorted set. It is derived from the keys, and is not stored.
 */
#ifndef QUORUM_KV_KEYSPACE_KEYSPACE_LABELED_H
#define QUORUM_KV_KEYSPACE_KEYSPACE_LABELED_H

#include "kv/keyspace/keyspace.h"

/* Visits these keys in the order of their bytes, until the visitor returns false. It omits the keys
 * that are due or hidden, counts as no use, and may pause (base/pause.h). */
void keyspace_for_each_labeled(struct keyspace *keyspace, uint32_t database,
                               bool (*visit)(const struct item *item, void *context),
                               void *context);

#endif
