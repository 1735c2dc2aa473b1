/* keyspace_row.h -- private: encodes an item as a row of a snapshot. */
#ifndef QUORUM_KV_KEYSPACE_KEYSPACE_ROW_H
#define QUORUM_KV_KEYSPACE_KEYSPACE_ROW_H

#include "kv/keyspace/keyspace_internal.h"

/* The buffer for rows encoded ahead is kept up to this size while a snapshot runs. */
enum { IMAGES_KEEP_BYTES = 4 * 1024 * 1024 };

/* Appends the row of an item that is no stub, and marks the item as stored. */
void keyspace_row_encode(const struct database *database, struct item *item, struct buf *out);

#endif
